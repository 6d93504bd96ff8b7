//! Hosts that lose contact with the brokers. Seen alone, each of those brokers would seem to be down.

use std::net::IpAddr;

use super::drops::{DroppedData, Drops};
use super::joining::MAX_PAUSE;
use super::{Outage, may_be_one_broker};
use crate::analysis::cluster::Cluster;
use crate::analysis::findings::views::availability::{Availability, FailedConnects};
use crate::capture::{Endpoint, Period, SECOND, Side, Time};

pub struct CutOff {
    pub host: IpAddr,
    /// In ascending order.
    pub listeners: Vec<Endpoint>,
    pub period: Period,
    /// The time at which the host reached one of the listeners again.
    pub back: Option<Time>,
    pub drops: Vec<DroppedData>,
    pub failed: FailedConnects,
    /// Whether data on its established connections got no ACK, even if too little was retransmitted for `drops`.
    pub has_stuck_connections: bool,
}

impl CutOff {
    /// Whether packets of the host were captured on their way to one broker, where the capture has those of other
    /// hosts too. Then they have left the host, and can have reached the broker's.
    pub fn has_reached_capture_point(&self) -> bool {
        let has_sent =
            self.failed.attempts.count > 0 || self.drops.iter().any(|dropped| dropped.sender == Side::Client);
        has_sent && self.listeners.iter().all(|at| at.address == self.listeners[0].address)
    }
}

/// An outage in which only one host lost packets.
struct Loss {
    host: IpAddr,
    period: Period,
    index: usize,
}

/// Takes the signs of cut-off hosts out of the outages.
pub fn extract(
    outages: &mut Vec<Outage>,
    drops: &Drops,
    availability: &Availability,
    cluster: &Cluster,
) -> Vec<CutOff> {
    let mut losses = Vec::new();
    for (index, outage) in outages.iter().enumerate() {
        if outage.has_worked(availability)
            && let Some((host, period)) = loss_of_one_host(outage, drops)
        {
            losses.push(Loss { host, period, index });
        }
    }
    losses.sort_by_key(|loss| (loss.host, loss.period.start));
    let mut cut_offs = Vec::new();
    let mut is_taken = vec![false; outages.len()];
    for together in losses.chunk_by(|a, b| a.host == b.host && b.period.start - a.period.end <= MAX_PAUSE) {
        let cut_off = join(together, outages, drops);
        let CutOff { host, listeners, .. } = &cut_off;
        let are_others_served = together
            .iter()
            .map(|loss| &outages[loss.index])
            .any(|outage| outage.is_partial() && availability.is_seen_beyond(outage.listeners[0], *host));
        let has_several_brokers = listeners.iter().any(|at| !may_be_one_broker(*at, listeners[0], cluster));
        let has_both_signs =
            (!cut_off.drops.is_empty() || cut_off.has_stuck_connections) && cut_off.failed.attempts.count > 0;
        let is_uninterrupted =
            cut_off.back.is_none_or(|back| together.iter().all(|loss| loss.period.start < back));
        if are_others_served && is_uninterrupted && (has_several_brokers || has_both_signs) {
            together.iter().for_each(|loss| is_taken[loss.index] = true);
            cut_offs.push(cut_off);
        }
    }
    let mut is_taken = is_taken.into_iter();
    outages.retain(|_| is_taken.next() == Some(false));
    cut_offs
}

/// The host and the time, if an outage shows only that no packet of one host got through.
fn loss_of_one_host(outage: &Outage, drops: &Drops) -> Option<(IpAddr, Period)> {
    let [host] = outage.hosts()[..] else { return None };
    let may_be_mtu = outage.drops.iter().any(DroppedData::may_be_mtu);
    if may_be_mtu || !outage.connects.iter().all(|(_, failed)| failed.is_unanswered()) {
        return None;
    }
    let attempts = outage.connects.iter().filter_map(|(_, failed)| failed.attempts.times);
    let period = attempts
        .chain(outage.drops.iter().filter_map(|dropped| dropped.connections.times))
        .reduce(Period::hull)?;
    // TCP doubles its timeout with each retransmission, so the second half can be after the return.
    let middle = period.start + period.duration() / 2;
    let has_contact = |at: &Endpoint| {
        drops.next_contact((host, *at), period.start + SECOND).is_some_and(|time| time < middle)
    };
    (!outage.listeners.iter().any(has_contact)).then_some((host, period))
}

/// There is at least one loss.
fn join(losses: &[Loss], outages: &[Outage], drops: &Drops) -> CutOff {
    let Loss { host, period, .. } = losses[0];
    let own = || losses.iter().map(|loss| &outages[loss.index]);
    let mut listeners = Vec::from_iter(own().flat_map(|outage| outage.listeners.iter().copied()));
    listeners.sort_unstable();
    listeners.dedup();
    let around = Period::new(period.start - MAX_PAUSE, period.end);
    CutOff {
        host,
        has_stuck_connections: listeners.iter().any(|at| drops.lacks_acknowledgment((host, *at), around)),
        period: losses.iter().map(|loss| loss.period).fold(period, Period::hull),
        back: listeners.iter().filter_map(|at| drops.next_contact((host, *at), period.start + SECOND)).min(),
        listeners,
        drops: own().flat_map(|outage| outage.drops.iter().cloned()).collect(),
        failed: FailedConnects::sum(own().flat_map(|outage| &outage.connects).map(|(_, failed)| failed)),
    }
}

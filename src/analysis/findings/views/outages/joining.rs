//! Joins the signs of one broker and one time to an outage.
//!
//! Answers are not joined. Several brokers can share an address, and a firewall can block a single port, so one
//! listener that answers says nothing about another.

use std::net::IpAddr;

use foldhash::HashMap;

use super::drops::{DroppedData, Drops};
use super::silences::Silences;
use super::{Outage, may_be_one_broker};
use crate::analysis::cluster::{Cluster, NodeKey};
use crate::analysis::findings::views::availability::Availability;
use crate::capture::{Duration, Period, SECOND, Time};

/// The time by which the listeners of one broker can fail apart.
const SKEW: Duration = Duration::from_secs(2);
/// The longest time between two signs of one outage. It is the default of `request.timeout.ms`.
pub(super) const MAX_PAUSE: Duration = Duration::from_secs(30);
/// The number of the latest outages at an address that a sign can belong to.
const RECENT: usize = 16;

/// An outage that further signs can join.
struct Growing {
    outage: Outage,
    signs: Period,
    /// From the last answer before the signs to the first one after them.
    quiet: Period,
}

/// The outages of a capture. Silences without proof are among them.
pub fn find(
    silences: &Silences,
    drops: &Drops,
    availability: &Availability,
    cluster: &Cluster,
) -> Vec<Outage> {
    let mut alone = Vec::new();
    let mut joinable = Vec::new();
    for outage in single_signs(silences, drops, availability, cluster) {
        match times(&outage, availability, cluster) {
            Some((signs, quiet)) => joinable.push(Growing { outage, signs, quiet }),
            None => alone.push(outage),
        }
    }
    joinable.sort_by_key(|sign| sign.signs.start);
    let mut joined: Vec<Growing> = Vec::new();
    let mut by_address: HashMap<IpAddr, Vec<usize>> = HashMap::default();
    let mut by_node: HashMap<NodeKey, usize> = HashMap::default();
    for sign in joinable {
        let node = sign.outage.node;
        let at_address = by_address.entry(sign.outage.listeners[0].address).or_default();
        let recent = at_address.iter().rev().take(RECENT).chain(node.and_then(|node| by_node.get(&node)));
        let index =
            recent.copied().find(|index| joined[*index].accepts(&sign, cluster)).unwrap_or(joined.len());
        match joined.get_mut(index) {
            Some(known) => known.add(sign),
            None => {
                at_address.push(index);
                joined.push(sign);
            }
        }
        by_node.extend(node.map(|node| (node, index)));
    }
    alone.retain(|sign| {
        let Some(dropped) = sign.drops.first() else { return true };
        let mut at_address = by_address.get(&dropped.route.1.address).into_iter().flatten();
        !at_address.any(|index| joined[*index].absorb(dropped))
    });
    joined.into_iter().map(|outage| outage.finish(silences)).chain(alone).collect()
}

/// An outage for each sign.
fn single_signs(
    silences: &Silences,
    drops: &Drops,
    availability: &Availability,
    cluster: &Cluster,
) -> Vec<Outage> {
    let at = |listener| Outage {
        listeners: vec![listener],
        node: cluster.node_key_at(listener),
        is_missing: false,
        silence: None,
        drops: Vec::new(),
        connects: Vec::new(),
    };
    let mut all = Vec::new();
    for silence in silences.finish(cluster) {
        let listener = silence.listener;
        all.push(Outage { silence: Some(silence), ..at(listener) });
    }
    for dropped in drops.finish(availability) {
        let listener = dropped.route.1;
        all.push(Outage { drops: vec![dropped], ..at(listener) });
    }
    for (listener, uptime) in availability.iter() {
        for failed in &uptime.failed_connects {
            all.push(Outage { connects: vec![(listener, failed.clone())], ..at(listener) });
        }
    }
    all
}

/// The times of a single sign, and the quiet around it. `None` if it is no sign of a whole broker.
fn times(sign: &Outage, availability: &Availability, cluster: &Cluster) -> Option<(Period, Period)> {
    let listener = sign.listeners[0];
    let uptime = availability.at(listener);
    let quiet_around = |start: Time, end: Time| match uptime {
        Some(uptime) => Period::covering(uptime.answers.previous(start), uptime.answers.next(end)),
        None => Period::covering(None, None),
    };
    if sign.is_partial() {
        None
    } else if let Some(silence) = &sign.silence {
        Some((silence.period, quiet_around(silence.period.start, silence.period.end)))
    } else if let Some(dropped) = sign.drops.first() {
        let signs = dropped.connections.times?;
        Some((signs, quiet_around(signs.start + SECOND, signs.end)))
    } else {
        let (_, failed) = sign.connects.first()?;
        let signs = failed.attempts.times?;
        let is_broker = uptime?.is_kafka_port || cluster.is_broker(listener);
        (is_broker && failed.is_outage()).then(|| (signs, quiet_around(signs.start, signs.end)))
    }
}

impl Growing {
    /// Whether a later sign is of the same broker, and neither has an answer during the other.
    fn accepts(&self, next: &Growing, cluster: &Cluster) -> bool {
        let signs = self.signs.hull(next.signs);
        let quiet = self.quiet.intersection(next.quiet);
        // TCP doubles its timeout with each retransmission, so it can notice a return that much later.
        let backoff = quiet.end.min(signs.end) - signs.start;
        // A client still waits after its last retransmission, until it gives up the connection.
        let given_up =
            self.outage.drops.iter().filter_map(|dropped| dropped.lost.end.or(cluster.last_packet()));
        let last_sign = given_up.fold(self.signs.end, Time::max);
        let is_same_time = quiet.start <= signs.start + SKEW
            && next.signs.start < quiet.end
            && signs.end - backoff.max(SKEW) <= quiet.end
            && next.signs.start - last_sign <= MAX_PAUSE;
        is_same_time
            && self
                .outage
                .listeners
                .iter()
                .all(|own| may_be_one_broker(*own, next.outage.listeners[0], cluster))
    }

    /// Takes over data that was dropped at the same time as SYNs, even if the broker answered before or after.
    /// Returns whether it has done so.
    fn absorb(&mut self, dropped: &DroppedData) -> bool {
        let Some(times) = dropped.connections.times else { return false };
        let is_blocked = self.outage.connects.iter().any(|(_, failed)| !failed.is_refused());
        let belongs = is_blocked
            && dropped.large.is_none()
            && times.overlaps(self.signs)
            && self.outage.listeners.contains(&dropped.route.1);
        if belongs {
            let mut part = DroppedData { is_partial: false, ..dropped.clone() };
            part.connections.times = Some(times.intersection(self.signs));
            self.outage.drops.push(part);
        }
        belongs
    }

    fn add(&mut self, next: Growing) {
        self.signs = self.signs.hull(next.signs);
        self.quiet = self.quiet.intersection(next.quiet);
        let Outage { listeners, node, silence, drops, connects, .. } = next.outage;
        let own = &mut self.outage;
        if let Err(place) = own.listeners.binary_search(&listeners[0]) {
            own.listeners.insert(place, listeners[0]);
        }
        own.node = own.node.or(node);
        own.drops.extend(drops);
        own.connects.extend(connects);
        match (&mut own.silence, silence) {
            (Some(known), Some(more)) => known.merge(&more),
            (known @ None, more) => *known = more,
            (Some(_), None) => {}
        }
    }

    fn finish(mut self, silences: &Silences) -> Outage {
        if let Some(silence) = &mut self.outage.silence {
            silences.weigh(silence, &self.outage.listeners);
            if silence.period.overlaps(self.quiet) {
                silence.period = silence.period.intersection(self.quiet);
            }
        }
        self.outage.connects.sort_by_key(|(listener, _)| *listener);
        self.outage.drops.sort_by_key(|dropped| dropped.route);
        self.outage
    }
}

//! Outages: the times in which a broker did not serve its clients, each from its first sign and over all listeners.
//!
//! | Sign | Source | Rule, if the outage has no sign further down |
//! |---|---|---|
//! | Clients wait, and get no data | `silences` | `broker-frozen` |
//! | TCP gets no ACKs | `drops` | `black-hole` |
//! | Attempts to connect fail | [`Availability`] | `broker-down`, or `broker-unreachable` if it has never worked |
//!
//! Signs that only one host has, while others are served, are not outages but `cut_offs`.

pub mod cut_offs;
pub mod drops;
mod joining;
pub mod silences;
#[cfg(test)]
mod tests;

use std::net::IpAddr;

use drops::DroppedData;
pub use joining::find;
use silences::Silence;

use super::availability::{Availability, FailedConnects};
use crate::analysis::cluster::{Cluster, NodeKey};
use crate::analysis::coverage::View;
use crate::analysis::findings::diagnosis::Key;
use crate::capture::{Duration, Endpoint, Period, SECOND, Side, Time};

pub struct Outage {
    /// The endpoints with signs, in ascending order. There is at least one.
    pub listeners: Vec<Endpoint>,
    pub node: Option<NodeKey>,
    /// Whether its broker is [missing from the cluster](super::absences). If no Metadata response has the address of
    /// that broker, `node` is inferred.
    pub is_missing: bool,
    pub silence: Option<Silence>,
    pub drops: Vec<DroppedData>,
    pub connects: Vec<(Endpoint, FailedConnects)>,
}

/// The strongest sign of an outage.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Symptom {
    Silence,
    DroppedData,
    FailedConnects,
}

impl Outage {
    pub fn symptom(&self) -> Symptom {
        if !self.connects.is_empty() {
            Symptom::FailedConnects
        } else if !self.drops.is_empty() {
            Symptom::DroppedData
        } else {
            Symptom::Silence
        }
    }

    /// From the first time at which the broker owed an answer to the last.
    pub fn period(&self) -> Option<Period> {
        let attempts = self.connects.iter().filter_map(|(_, failed)| failed.attempts.times);
        attempts.chain(self.waiting()).reduce(Period::hull)
    }

    /// The time in which clients waited on established connections.
    pub fn waiting(&self) -> Option<Period> {
        let overdue =
            self.silence.iter().filter(|silence| silence.is_overdue()).map(|silence| silence.period);
        let dropped = self.dropped_from(Side::Client).filter_map(|dropped| dropped.connections.times);
        overdue.chain(dropped).reduce(Period::hull)
    }

    /// Its start, if the broker had worked and never responded again.
    pub fn final_silence(&self, availability: &Availability) -> Option<Time> {
        let start = self.period()?.start;
        // Responses can still be on their way when the first request is lost.
        let is_final = self.listeners.iter().all(|at| availability.last_answer(*at) <= Some(start + SECOND));
        (is_final && !self.is_partial() && self.has_worked(availability)).then_some(start)
    }

    /// The silence if it proves the outage by itself, with the length that the capture shows without a gap.
    pub fn proven_silence(&self, cluster: &Cluster) -> Option<(&Silence, Duration)> {
        let silence = self.silence.as_ref().filter(|silence| silence.is_proven())?;
        let Period { start, end } = silence.period;
        let length = cluster.coverage().longest_observed(
            View::from(silence.listener).responses().timing(),
            start,
            end,
        );
        (length >= silence.minimum()).then_some((silence, length))
    }

    pub fn dropped_from(&self, sender: Side) -> impl Iterator<Item = &DroppedData> {
        self.drops.iter().filter(move |dropped| dropped.sender == sender)
    }

    /// Whether TCP shows that packets did not reach the broker's host.
    pub fn has_lost_packets(&self) -> bool {
        !self.drops.is_empty()
            || self
                .silence
                .as_ref()
                .is_some_and(|silence| silence.is_retransmitted || silence.is_acknowledged_late)
    }

    /// Whether the broker kept serving other connections of the listener.
    pub fn is_partial(&self) -> bool {
        self.connects.iter().any(|(_, failed)| failed.is_partial)
            || self.drops.iter().any(|dropped| dropped.is_partial)
    }

    /// Whether one of the listeners has answered at any time, or had an established connection.
    pub fn has_worked(&self, availability: &Availability) -> bool {
        self.waiting().is_some() || self.listeners.iter().any(|listener| availability.has_answered(*listener))
    }

    /// The addresses of the affected clients, in ascending order.
    pub fn hosts(&self) -> Vec<IpAddr> {
        let mut hosts = Vec::from_iter(self.drops.iter().map(|dropped| dropped.route.0));
        hosts.extend(self.silence.iter().flat_map(|silence| &silence.hosts));
        hosts.extend(self.connects.iter().flat_map(|(_, failed)| &failed.callers));
        hosts.sort_unstable();
        hosts.dedup();
        hosts
    }

    /// The listeners and the node of the broker.
    pub fn keys(&self) -> impl Iterator<Item = Key> {
        self.listeners.iter().copied().map(Key::Broker).chain(self.node.map(Key::Node))
    }
}

/// Whether two endpoints are listeners of one broker. Without their nodes, only their addresses can tell.
pub fn may_be_one_broker(one: Endpoint, other: Endpoint, cluster: &Cluster) -> bool {
    match cluster.node_key_at(one).zip(cluster.node_key_at(other)) {
        Some((one, other)) => one == other,
        None => one.address == other.address,
    }
}

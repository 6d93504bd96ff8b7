//! Attempts to connect that failed, joined into one event for each outage of a broker.

use std::collections::BTreeSet;
use std::net::IpAddr;

use super::event::Event;
use crate::analysis::cluster::NodeKey;
use crate::analysis::events::Sent;
use crate::analysis::names::listed;
use crate::capture::{Duration, Endpoint, Period, Time};

/// The longest pause within an outage. Clients give up an attempt after at most 30 s, and then try again.
pub(super) const MAX_PAUSE: Duration = Duration::from_secs(60);
/// The maximum number of hosts and of endpoints that are kept of an outage.
const MAX_KEPT: usize = 64;

/// A connection that failed before it could carry a request.
pub(super) struct FailedAttempt {
    pub connection: u64,
    pub host: IpAddr,
    pub broker: Endpoint,
    pub node: Option<NodeKey>,
    pub reason: String,
    /// Whether TCP did not connect. Otherwise the broker runs, and can serve other clients meanwhile.
    pub is_unreachable: bool,
    pub time: Option<Time>,
}

pub(super) struct Outage {
    first: FailedAttempt,
    hosts: BTreeSet<IpAddr>,
    endpoints: Vec<Endpoint>,
    reasons: BTreeSet<String>,
    count: u64,
    pub times: Option<Period>,
    /// The latest connection that failed, and the first after it that worked.
    last_failed: u64,
    recovered: Option<u64>,
}

impl Outage {
    pub fn new(first: FailedAttempt) -> Outage {
        Outage {
            hosts: BTreeSet::from([first.host]),
            endpoints: vec![first.broker],
            reasons: BTreeSet::from([first.reason.clone()]),
            count: 1,
            times: first.time.map(Period::at),
            last_failed: first.connection,
            recovered: None,
            first,
        }
    }

    /// Whether an attempt belongs to it. A failure can become known long after the broker is back.
    pub fn includes(&self, attempt: &FailedAttempt) -> bool {
        let is_same_node = attempt.node.is_some() && attempt.node == self.first.node;
        let is_same_failure = if attempt.is_unreachable {
            self.first.is_unreachable
        } else {
            attempt.reason == self.first.reason
        };
        let is_near = self.times.zip(attempt.time).is_none_or(|(times, time)| {
            Period::new(times.start - MAX_PAUSE, times.end + MAX_PAUSE).contains(time)
        });
        (is_same_node || self.endpoints.contains(&attempt.broker))
            && is_same_failure
            && is_near
            && self.recovered.is_none_or(|recovered| attempt.connection < recovered)
    }

    pub fn add(&mut self, attempt: FailedAttempt) {
        self.count += 1;
        Period::extend(&mut self.times, attempt.time);
        self.last_failed = self.last_failed.max(attempt.connection);
        self.first.node = self.first.node.or(attempt.node);
        self.reasons.insert(attempt.reason);
        if self.hosts.len() < MAX_KEPT {
            self.hosts.insert(attempt.host);
        }
        if self.endpoints.len() < MAX_KEPT && !self.endpoints.contains(&attempt.broker) {
            self.endpoints.push(attempt.broker);
        }
    }

    /// Ends it if one of its hosts has connected again.
    pub fn add_response(&mut self, response: &Sent) {
        let [from, broker] = response.ends;
        if self.first.is_unreachable
            && self.recovered.is_none()
            && response.connection > self.last_failed
            && self.hosts.contains(&from.address)
            && self.endpoints.contains(&broker)
        {
            self.recovered = Some(response.connection);
        }
    }

    pub fn is_over(&self) -> bool {
        self.recovered.is_some()
    }

    pub fn event(self) -> Event {
        let client = match self.hosts.len() {
            1 => format!("a client at {}", self.first.host),
            MAX_KEPT => format!("clients on at least {MAX_KEPT} hosts"),
            _ => format!("clients at {}", listed(&self.hosts)),
        };
        let node = self.first.node.map(|node| format!("broker {} at ", node.id)).unwrap_or_default();
        let reasons = Vec::from_iter(self.reasons).join(" or ");
        let text = format!("could not connect to {node}{}: {reasons}", listed(&self.endpoints));
        Event { client, text, count: self.count, times: self.times, ..Event::default() }.with_count()
    }
}

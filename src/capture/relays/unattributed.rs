//! The traffic on a relay's side of the brokers that has no known origin. Any of it can be the copy of a request that
//! seems to have none.

use std::collections::HashMap;

use super::RelayEnds;
use super::exchanges::PATIENCE;
use super::routes::Caller;
use crate::capture::{ClosedConnection, Gap, GapKind, Side, Time};
use crate::support::budget::{Budget, Table};

/// The requests of connections, in brief.
#[derive(Clone, Copy, Default)]
pub struct RequestTrace {
    /// A bit for each API key. Keys that share one only make it say "possible" more often.
    apis: u128,
    latest: u64,
}

impl RequestTrace {
    pub fn add(&mut self, api: Option<i16>, number: u64) {
        self.apis |= bit(api);
        self.latest = number;
    }

    fn may_have(self, api: Option<i16>, after: u64) -> bool {
        self.apis & bit(api) != 0 && self.latest > after
    }
}

fn bit(api: Option<i16>) -> u128 {
    api.map_or(u128::MAX, |key| 1 << (key & 127))
}

#[derive(Default)]
struct CallerTraffic {
    /// The requests of its connections that are no second legs.
    requests: RequestTrace,
    /// Whether some connection has gaps, or was not decrypted or not decoded.
    is_unreadable: bool,
    /// The last time that the backend refused or ended a connection.
    lost_at: Option<Time>,
}

pub struct Unattributed {
    /// The traffic of all connections, since a relay can show itself late.
    callers: Table<Caller, CallerTraffic>,
    /// By API, the number of the latest request of a second leg whose origin is uncertain, and of one without an origin.
    uncertain: HashMap<Option<i16>, u64>,
    added: HashMap<Option<i16>, u64>,
    /// Whether whole connections can be missing.
    is_blind: bool,
}

/// What the connections from relays that lead to none of their own endpoints have had.
pub struct BrokerSide {
    requests: RequestTrace,
    is_unreadable: bool,
    lost_at: Option<Time>,
}

impl Unattributed {
    pub fn new(budget: &Budget) -> Unattributed {
        Unattributed {
            // Most captures have no relay, so their results do not depend on this memory.
            callers: Budget::new(budget.bytes() / 16).table("the connections of a relay"),
            uncertain: HashMap::new(),
            added: HashMap::new(),
            is_blind: false,
        }
    }

    pub fn add_uncertain(&mut self, api: Option<i16>, number: u64) {
        self.uncertain.insert(api, number);
    }

    pub fn add_added(&mut self, api: Option<i16>, number: u64) {
        self.added.insert(api, number);
    }

    /// Whether a second leg has had a request of an API after a message, and its origin is uncertain.
    pub fn has_uncertain(&self, api: Option<i16>, after: u64) -> bool {
        self.uncertain.get(&api).is_some_and(|latest| *latest > after)
    }

    /// Adds the requests of a connection that is no second leg.
    pub fn add_requests(&mut self, caller: Caller, requests: RequestTrace) {
        self.update(caller, |traffic| {
            traffic.requests.apis |= requests.apis;
            traffic.requests.latest = traffic.requests.latest.max(requests.latest);
        });
    }

    pub fn add_gap(&mut self, gap: &Gap) {
        match gap {
            Gap::Connection(gap) if gap.kind == GapKind::Beginning => {}
            Gap::Connection(gap) if gap.kind != GapKind::OmittedElsewhere => {
                let caller = Caller { source: gap.client.address, backend: gap.broker };
                self.update(caller, |traffic| traffic.is_unreadable = true);
            }
            Gap::Connection(_) | Gap::Blackout(_) => self.is_blind = true,
        }
    }

    /// Adds the end of a connection. `was_seen` is whether any of its messages were added.
    pub fn add_closed(&mut self, closed: &ClosedConnection, was_seen: bool) {
        let is_unreadable = closed.hides_messages() || closed.missing > 0 || closed.is_kafka && !was_seen;
        let lost_at = if closed.failure.is_some() {
            closed.ended_at().or(closed.first.time)
        } else if closed.end.is_some_and(|end| end.by == Side::Broker) {
            closed.ended_at()
        } else {
            None
        };
        if is_unreadable || lost_at.is_some() {
            self.update(Caller { source: closed.client.address, backend: closed.broker }, |traffic| {
                traffic.is_unreadable |= is_unreadable;
                traffic.lost_at = traffic.lost_at.max(lost_at);
            });
        }
    }

    /// Sums up the connections, once all have been added.
    pub fn broker_side(&self, relays: &RelayEnds) -> BrokerSide {
        let mut all =
            BrokerSide { requests: RequestTrace::default(), is_unreadable: self.is_blind, lost_at: None };
        for (caller, traffic) in self.callers.iter() {
            // A sidecar connects over loopback to the endpoint at which it takes the clients of other hosts.
            let is_to_sidecar_backend = caller.source.is_loopback() && !caller.backend.address.is_loopback();
            if relays.sources.contains(&caller.source)
                && (!relays.fronts.contains(&caller.backend) || is_to_sidecar_backend)
            {
                all.requests.apis |= traffic.requests.apis;
                all.requests.latest = all.requests.latest.max(traffic.requests.latest);
                all.is_unreadable |= traffic.is_unreadable;
                all.lost_at = all.lost_at.max(traffic.lost_at);
            }
        }
        all
    }

    /// Whether some request without a known origin can be a copy of the request with a number.
    pub fn may_have_copy(&self, side: &BrokerSide, api: Option<i16>, request: u64) -> bool {
        side.requests.may_have(api, request)
            || self.has_uncertain(api, request)
            || self.added.get(&api).is_some_and(|latest| *latest > request)
    }

    fn update(&mut self, caller: Caller, change: impl FnOnce(&mut CallerTraffic)) {
        match self.callers.get_or_default(&caller) {
            Some(traffic) => change(traffic),
            None => self.is_blind = true,
        }
    }
}

impl BrokerSide {
    /// Whether the capture shows all that relays have sent to brokers, and they lost no broker from about a time on.
    pub fn is_intact_since(&self, time: Option<Time>) -> bool {
        !self.is_unreadable && self.lost_at.is_none_or(|lost| Some(lost + PATIENCE) < time)
    }
}

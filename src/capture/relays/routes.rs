//! The ways through relays: what their addresses say, and what all their connections have shown.

use std::collections::{BTreeSet, HashSet};
use std::net::IpAddr;

use super::FirstLeg;
use super::comparison::Comparison;
use crate::capture::Endpoint;
use crate::support::budget::{Budget, HeapSize, Table};

pub const NO_ROOM: &str = "relayed exchanges may have been counted twice";

/// The number of connections that suggest a relay whose legs have no address in common.
const MIN_SUGGESTIVE: u64 = 3;

/// The way of connections through a relay.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct RelayRoute {
    /// The endpoint at which the relay listens.
    pub front: Endpoint,
    pub caller: Caller,
    pub kind: RouteKind,
}

/// What the connections from one address to one endpoint share. For a relay, they are the second legs to a backend.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Caller {
    pub source: IpAddr,
    pub backend: Endpoint,
}

/// What the addresses of two legs say.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum RouteKind {
    /// The second leg begins where the first one ends, and the client is on another host.
    Chained,
    /// The legs lead to different endpoints, and nothing else connects them.
    Unchained,
    /// Both legs lead to one endpoint, but only the second one comes from loopback.
    Sidecar,
    /// Both legs lead to one endpoint, as the connections of replicas do. Equal reads prove nothing.
    LikeReplicas,
}

impl HeapSize for RelayRoute {}
impl HeapSize for Caller {}

impl Caller {
    pub fn of(connection: FirstLeg) -> Caller {
        Caller { source: connection.client.address, backend: connection.relay }
    }
}

impl RelayRoute {
    pub fn new(first: FirstLeg, caller: Caller) -> RelayRoute {
        let FirstLeg { client, relay: front, .. } = first;
        let kind = if front != caller.backend {
            let is_chained = caller.source == front.address && client.address != front.address;
            if is_chained { RouteKind::Chained } else { RouteKind::Unchained }
        } else if caller.source.is_loopback() && !client.address.is_loopback() {
            RouteKind::Sidecar
        } else {
            RouteKind::LikeReplicas
        };
        RelayRoute { front, caller, kind }
    }

    pub fn is_like_replicas(&self) -> bool {
        self.kind == RouteKind::LikeReplicas
    }

    /// Whether its addresses say enough to pair messages that are not equal: the second leg begins on the relay's host.
    pub fn admits_changes(&self) -> bool {
        self.kind == RouteKind::Sidecar
            || !self.is_like_replicas() && self.caller.source == self.front.address
    }

    /// Whether another route of its caller is of the same relay. The port for the bootstrap has only short connections,
    /// which prove nothing by themselves.
    fn is_beside(&self, other: &RelayRoute) -> bool {
        use RouteKind::{Chained, Unchained};
        let is_alike = self.kind == other.kind
            || matches!((self.kind, other.kind), (Chained | Unchained, Chained | Unchained));
        self.front.address == other.front.address && is_alike
    }
}

/// What is known about routes, across connections.
pub struct Routes {
    /// The routes of the pairs so far, with their numbers of connections.
    paired: Table<RelayRoute, u64>,
    /// The routes on which connections are being compared.
    compared: Table<RelayRoute, Support>,
    callers: Table<Caller, Calls>,
    /// The endpoints that connections lead to, any of which can be a relay's.
    endpoints: Table<Endpoint, Reached>,
    /// The client addresses that are probably those of relays.
    sources: Table<IpAddr, ()>,
}

/// The connections to an endpoint.
#[derive(Default)]
struct Reached {
    /// The number of those that have no second leg.
    unpaired: u32,
    /// Whether one has a second leg on a route that admits changes.
    admits_changes: bool,
}

#[derive(Default)]
struct Support {
    comparisons: u32,
    /// Those of them that are likely to end in a pair.
    witnesses: u32,
    /// Those that would be a proof outside a fleet.
    strong: u32,
}

/// The connections of a [`Caller`].
#[derive(Default)]
struct Calls {
    connections: u64,
    /// Those that were paired before any of their messages counted.
    paired_in_time: u64,
    /// Those with messages that counted although they may be repeated.
    undecided: u64,
    /// Those of the undecided ones that have been just like second legs, and the route of the first.
    suggestive: u64,
    suggested: Option<RelayRoute>,
    has_pair: bool,
    /// Whether one was decided early for lack of memory. Its evidence is then lost for the others too.
    has_early_decision: bool,
    proven: Vec<RelayRoute>,
}

/// The result of comparing a connection with first legs.
pub struct Pair {
    pub first: FirstLeg,
    pub route: RelayRoute,
    /// Whether the evidence also holds for the other connections of the route.
    pub proves_route: bool,
}

impl Routes {
    pub fn new(budget: &Budget) -> Routes {
        Routes {
            paired: budget.table(NO_ROOM),
            compared: budget.table(NO_ROOM),
            callers: budget.table(NO_ROOM),
            endpoints: budget.table(NO_ROOM),
            sources: budget.table(NO_ROOM),
        }
    }

    pub fn add_connection(&mut self, caller: Caller) {
        if let Some(calls) = self.callers.get_or_default(&caller) {
            calls.connections += 1;
        }
        self.add_unpaired(caller.backend);
    }

    /// Notes that a connection to an endpoint has no second leg, or no longer has one.
    pub fn add_unpaired(&mut self, front: Endpoint) {
        if let Some(reached) = self.endpoints.get_or_default(&front) {
            reached.unpaired = reached.unpaired.saturating_add(1);
        }
    }

    /// Adds a pair. `is_in_time` is whether no message of the second leg has counted.
    pub fn add_pair(&mut self, pair: &Pair, is_in_time: bool) {
        let route = pair.route;
        self.add_source(route.caller.source);
        if let Some(count) = self.paired.get_or_default(&route) {
            *count += 1;
        }
        if let Some(reached) = self.endpoints.get_mut(&route.front) {
            reached.unpaired = reached.unpaired.saturating_sub(1);
            reached.admits_changes |= route.admits_changes();
        }
        let Some(calls) = self.callers.get_mut(&route.caller) else { return };
        calls.has_pair = true;
        calls.paired_in_time += u64::from(is_in_time);
        if pair.proves_route && !calls.proven.iter().any(|proven| proven.is_beside(&route)) {
            calls.proven.push(route);
        }
    }

    pub fn add_undecided(&mut self, caller: Caller) {
        if let Some(calls) = self.callers.get_mut(&caller) {
            calls.undecided += 1;
        }
    }

    pub fn add_suggestive(&mut self, route: RelayRoute) {
        if let Some(calls) = self.callers.get_mut(&route.caller) {
            calls.suggestive += 1;
            calls.suggested.get_or_insert(route);
        }
    }

    pub fn add_early_decision(&mut self, caller: Caller) {
        if let Some(calls) = self.callers.get_mut(&caller) {
            calls.has_early_decision = true;
        }
    }

    /// Whether exchanges of a relay may have counted twice for lack of memory.
    pub fn is_incomplete(&self) -> bool {
        self.callers.iter().any(|(_, calls)| calls.has_early_decision && calls.undecided() > 0)
    }

    /// Notes that an address is probably that of a relay.
    pub fn add_source(&mut self, source: IpAddr) {
        self.sources.insert(source, ());
    }

    pub fn begin_comparison(&mut self, route: RelayRoute) {
        if let Some(support) = self.compared.get_or_default(&route) {
            support.comparisons += 1;
        }
    }

    /// Notes that a comparison is now likely to end in a pair.
    pub fn add_witness(&mut self, route: RelayRoute) {
        if let Some(support) = self.compared.get_mut(&route) {
            support.witnesses += 1;
        }
    }

    /// Notes that a comparison would now be a proof outside a fleet.
    pub fn add_strong(&mut self, route: RelayRoute) {
        if let Some(support) = self.compared.get_mut(&route) {
            support.strong += 1;
        }
    }

    pub fn end_comparison(&mut self, comparison: &Comparison) {
        let Some(support) = self.compared.get_mut(&comparison.route) else { return };
        support.comparisons -= 1;
        support.witnesses = support.witnesses.saturating_sub(comparison.is_witness().into());
        support.strong = support.strong.saturating_sub(comparison.is_strong().into());
        if support.comparisons == 0 {
            self.compared.remove(&comparison.route);
        }
    }

    /// The number of comparisons on a route that would be a proof outside a fleet.
    pub fn strong_on(&self, route: &RelayRoute) -> u32 {
        self.compared.get(route).map_or(0, |support| support.strong)
    }

    pub fn is_source(&self, address: IpAddr) -> bool {
        self.sources.get(&address).is_some()
    }

    /// Whether a caller has a proven route.
    #[inline]
    pub fn is_relay(&self, caller: Caller) -> bool {
        !self.paired.is_empty() && self.callers.get(&caller).is_some_and(|calls| !calls.proven.is_empty())
    }

    /// Whether a route is proven, and has a first leg left for another second leg. Without one, a connection is that of
    /// a client on the relay's host.
    pub fn is_proven(&self, route: &RelayRoute) -> bool {
        let Some(calls) = self.callers.get(&route.caller) else { return false };
        calls.proven.iter().any(|proven| proven.is_beside(route)) && self.has_unpaired(route.front)
    }

    /// Whether a route is proven, or some connection is likely to prove it.
    pub fn is_likely(&self, route: &RelayRoute) -> bool {
        let has_witness = self.compared.get(route).is_some_and(|support| support.witnesses > 0);
        self.is_proven(route) || has_witness && self.has_unpaired(route.front)
    }

    /// Whether a route is proven, or some connection can still prove it.
    pub fn is_possible(&self, route: &RelayRoute) -> bool {
        self.is_proven(route) || self.compared.get(route).is_some()
    }

    /// The note for a result that has each exchange once. `None` if there is no relay.
    pub fn note_on_counts(&self) -> Option<String> {
        let connections = match self.paired.iter().map(|(_, count)| count).sum::<u64>() {
            1 => "1 connection,".to_owned(),
            count => format!("{count} connections, such as"),
        };
        let exception = match self.undecided() {
            0 => String::new(),
            1 => ", except on 1 undecided connection, whose exchanges may be counted twice".to_owned(),
            count => {
                format!(", except on {count} undecided connections, whose exchanges may be counted twice")
            }
        };
        let (example, _) = self.paired.iter().next()?;
        Some(format!(
            "{} {connections} from {} to {}; each exchange is counted once, for the real client{exception}",
            self.relays_forward(),
            example.front,
            example.caller.backend
        ))
    }

    /// The note for a result in which no legs were paired, if some connections are probably second legs.
    pub fn note_on_doubts(&self, is_possible: impl Fn(&RelayRoute) -> bool) -> Option<String> {
        let doubts =
            self.callers.iter().filter_map(|(_, calls)| Some((calls.likely_route()?, calls.suggestive)));
        let doubts = Vec::from_iter(doubts.filter(|(route, _)| is_possible(route)));
        let (example, _) = doubts.first()?;
        let connections = match doubts.iter().map(|(_, count)| count).sum::<u64>() {
            1 => "1 connection".to_owned(),
            count => format!("{count} connections"),
        };
        Some(format!(
            "a relay at {} may forward {connections} to {}, with too few exchanges to be sure; if so, these \
             exchanges are counted twice",
            example.front, example.caller.backend
        ))
    }

    /// The number of connections of known relays whose exchanges may have been counted twice.
    fn undecided(&self) -> u64 {
        let undecided = self.callers.iter().map(|(_, calls)| calls.undecided()).sum::<u64>();
        // Any unpaired connection from a relay can be the second leg of an unpaired one to it.
        let routes =
            || self.paired.iter().map(|(route, _)| route).filter(|route| route.front != route.caller.backend);
        let fronts: HashSet<_> = routes().map(|route| route.front).collect();
        let sources: HashSet<_> = routes().map(|route| route.caller.source).collect();
        let backends: HashSet<_> = routes().map(|route| route.caller.backend).collect();
        let first_legs = fronts
            .iter()
            .filter_map(|front| self.endpoints.get(front))
            .map(|to| u64::from(to.unpaired))
            .sum::<u64>();
        let of_relays = self
            .callers
            .iter()
            .filter(|(caller, _)| sources.contains(&caller.source) && backends.contains(&caller.backend));
        let second_legs = of_relays.map(|(_, calls)| calls.connections.saturating_sub(calls.paired_in_time));
        let likely = self.callers.iter().filter(|(_, calls)| calls.likely_route().is_some());
        undecided.max(first_legs.min(second_legs.sum())).max(likely.map(|(_, calls)| calls.suggestive).sum())
    }

    /// The note for rows that have both legs. `None` if there is no relay.
    pub fn note_on_rows(&self) -> Option<String> {
        let (example, _) = self.paired.iter().next()?;
        Some(format!(
            "{} connections, such as from {} to {}; both legs (client to relay, relay to broker) have \
             rows, so a record that appears once on each leg is not a duplicate (see the columns broker \
             and client_address)",
            self.relays_forward(),
            example.front,
            example.caller.backend
        ))
    }

    /// Whether some connection to an endpoint has no second leg.
    pub fn has_unpaired(&self, front: Endpoint) -> bool {
        self.endpoints.get(&front).is_some_and(|reached| reached.unpaired > 0)
    }

    /// Whether a relay that can change messages is known to listen at an endpoint.
    #[inline]
    pub fn may_change_at(&self, front: Endpoint) -> bool {
        !self.paired.is_empty() && self.endpoints.get(&front).is_some_and(|reached| reached.admits_changes)
    }

    /// The beginning of a note, which names the relays.
    fn relays_forward(&self) -> String {
        /// The number of addresses that are named.
        const NAMED: usize = 3;
        let addresses: BTreeSet<_> = self.paired.iter().map(|(route, _)| route.front.address).collect();
        let named = Vec::from_iter(addresses.iter().take(NAMED).map(ToString::to_string)).join(", ");
        match addresses.len() {
            1 => format!("a relay at {named} forwards"),
            count @ ..=NAMED => format!("{count} relays at {named} forward"),
            count => format!("{count} relays at {named} and elsewhere forward"),
        }
    }
}

impl Calls {
    /// The route that its short connections suggest. Unless the addresses say the same, most of them must, since
    /// replicas can send the same at the same time by chance.
    fn likely_route(&self) -> Option<RelayRoute> {
        let needed = if self.suggested?.admits_changes() { 1 } else { MIN_SUGGESTIVE };
        let are_most = self.suggestive >= needed && self.suggestive * 2 > self.connections;
        self.suggested.filter(|route| route.kind == RouteKind::Chained || are_most)
    }

    /// The number of connections of a relay whose exchanges may have been counted twice.
    fn undecided(&self) -> u64 {
        // Before the proof of such a route, nothing was a reason to compare its connections.
        let is_like_replicas = self.proven.iter().any(RelayRoute::is_like_replicas);
        if is_like_replicas || self.has_pair && self.has_early_decision {
            self.connections.saturating_sub(self.paired_in_time)
        } else if self.proven.is_empty() {
            0
        } else {
            self.undecided
        }
    }
}

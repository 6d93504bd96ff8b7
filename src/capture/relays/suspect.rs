//! A connection that may be a second leg, with the first legs that it may repeat.

use super::FirstLeg;
use super::changed::OpenRequests;
use super::comparison::{Comparison, EXCEPTIONS, FEW};
use super::recent::{Fingerprint, RecentMessages};
use super::routes::{Caller, Pair, RelayRoute, Routes};
use super::servers::Servers;
use crate::capture::{Message, Time};

/// The number of first legs that a connection is compared with.
pub const MAX_COMPARISONS: usize = 8;
/// The number of routes on which it is followed without a first leg.
const MAX_CROWDS: usize = 4;
/// The number of fitting exchanges after which a proof is not to be expected, as in a capture without responses.
const ENOUGH: u32 = 32;

pub struct Suspect {
    pub caller: Caller,
    pub comparisons: Vec<Comparison>,
    crowds: Vec<Crowd>,
    /// Whether its messages wait for the decision. Otherwise they count as original, until there is new evidence.
    pub is_in_doubt: bool,
    pub deadline: Option<Time>,
    /// Whether the capture may have begun between the two legs of its request. Then only the response has a twin.
    pub may_lack_twin: bool,
}

/// Equal clients of one endpoint, any of which can be the first leg. They are too many to compare each, or a comparison
/// would prove nothing. So a crowd never proves a route, and only follows what other connections prove.
struct Crowd {
    route: RelayRoute,
    /// The connection with the latest twin.
    first: FirstLeg,
    /// The numbers of exchanges with and without a twin.
    fitting: u32,
    exceptions: i32,
}

/// The evidence that a pair needs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Standard {
    Proof,
    /// That for a connection which has no more to show.
    Likelihood,
}

impl Suspect {
    /// The most memory that it takes without its comparisons, in bytes.
    pub const MEMORY: usize = size_of::<Suspect>() + MAX_CROWDS * size_of::<Crowd>();

    pub fn new(caller: Caller) -> Suspect {
        Suspect {
            caller,
            comparisons: Vec::new(),
            crowds: Vec::new(),
            is_in_doubt: false,
            deadline: None,
            may_lack_twin: false,
        }
    }

    /// Begins to follow the clients of a route, unless it does, or follows enough others.
    pub fn join_crowd(&mut self, first: FirstLeg, exceptions: i32) {
        let route = RelayRoute::new(first, self.caller);
        if self.crowds.len() < MAX_CROWDS && self.crowds.iter().all(|crowd| crowd.route != route) {
            self.crowds.push(Crowd { route, first, fitting: 0, exceptions });
        }
    }

    pub fn add_request(
        &mut self,
        request: &Message<'_>,
        fingerprint: Fingerprint,
        recent: &RecentMessages,
        open: &OpenRequests,
    ) {
        for comparison in &mut self.comparisons {
            let twin = recent.twin_on(comparison.first, fingerprint).map(|twin| twin.number);
            comparison.add_request(request, fingerprint, twin, open);
        }
        for crowd in &mut self.crowds {
            let twin = recent.leg_with_twin(request.connection, crowd.first, fingerprint).or_else(|| {
                if crowd.route.admits_changes() { open.leg_with_origin(request, crowd.first) } else { None }
            });
            match twin {
                Some(first) => {
                    crowd.first = first;
                    crowd.fitting += 1;
                }
                None => crowd.exceptions += 1,
            }
        }
    }

    /// Notes that one of its responses has a twin, whose request the capture lacks.
    pub fn add_twin_response(&mut self, first: FirstLeg) {
        if let Some(comparison) = self.comparison(first.connection) {
            comparison.fitting += 1;
        }
        let route = RelayRoute::new(first, self.caller);
        if let Some(crowd) = self.crowds.iter_mut().find(|crowd| crowd.route == route) {
            // Many clients can have a twin of the same response.
            crowd.fitting = crowd.fitting.max(1);
        }
    }

    /// Notes that the capture lacks some of its messages.
    pub fn add_gap(&mut self) {
        self.comparisons.iter_mut().for_each(Comparison::add_gap);
        for crowd in &mut self.crowds {
            crowd.exceptions -= 1;
        }
    }

    /// Drops the first legs that are ruled out, and returns the comparisons with them.
    pub fn drop_failed(&mut self, servers: &Servers) -> Vec<Comparison> {
        self.crowds.retain(|crowd| {
            crowd.fitting > 0 && crowd.exceptions <= EXCEPTIONS && !servers.rule_out(&crowd.route)
        });
        self.comparisons
            .extract_if(.., |comparison| !comparison.is_possible() || servers.rule_out(&comparison.route))
            .collect()
    }

    /// Drops the first legs of relays that change messages, except for one, and returns the comparisons with them.
    pub fn drop_others(&mut self, first: FirstLeg) -> Vec<Comparison> {
        let is_other =
            |comparison: &mut Comparison| comparison.first != first && comparison.route.admits_changes();
        self.comparisons.extract_if(.., is_other).collect()
    }

    pub fn comparison(&mut self, first: u64) -> Option<&mut Comparison> {
        self.comparisons.iter_mut().find(|comparison| comparison.first.connection == first)
    }

    /// Whether it has no possible first leg.
    pub fn is_cleared(&self) -> bool {
        self.comparisons.is_empty() && self.crowds.is_empty()
    }

    /// Whether more exchanges would not help.
    pub fn has_shown_enough(&self) -> bool {
        self.comparisons.iter().any(|comparison| comparison.fitting >= ENOUGH && !comparison.awaits_proof())
            || self.crowds.iter().any(|crowd| crowd.fitting >= ENOUGH)
    }

    /// Whether it has a possible first leg whose addresses are not those of a replica.
    pub fn has_plausible_route(&self) -> bool {
        self.comparisons.iter().any(|comparison| !comparison.route.is_like_replicas())
            || self.crowds.iter().any(|crowd| !crowd.route.is_like_replicas())
    }

    /// Whether such a route can still be proven.
    pub fn is_worth_waiting_for(&self, routes: &Routes) -> bool {
        self.comparisons.iter().any(|comparison| !comparison.route.is_like_replicas())
            || (self.crowds.iter())
                .any(|crowd| !crowd.route.is_like_replicas() && routes.is_possible(&crowd.route))
    }

    /// The number of strong comparisons that other connections have on the route of a strong one.
    fn strong_others(&self, comparison: &Comparison, routes: &Routes) -> u32 {
        if !comparison.is_strong() {
            return 0;
        }
        let own = self.comparisons.iter().filter(|own| own.route == comparison.route && own.is_strong());
        routes.strong_on(&comparison.route).saturating_sub(own.count() as u32)
    }

    /// The best first leg that meets a standard. `is_taken` says whether one has a second leg already.
    pub fn best_pair(
        &self,
        standard: Standard,
        routes: &Routes,
        is_taken: impl Fn(FirstLeg) -> bool,
    ) -> Option<Pair> {
        // A replica on the relay's host fits as well as a second leg, but there is only one for each first leg.
        let has_first_leg = |comparison: &&Comparison| {
            comparison.is_distinctive() || routes.has_unpaired(comparison.route.front)
        };
        // Clients that connect at once get the same responses, and the first of them to get these need not be the one.
        let doubts = |comparison: &Comparison| (comparison.has_other_client, is_taken(comparison.first));
        let least = self.comparisons.iter().map(doubts).min();
        let rivals = self.comparisons.iter().filter(|comparison| Some(doubts(comparison)) == least);
        let fitting = rivals.filter(has_first_leg).filter(|comparison| match standard {
            Standard::Proof => comparison
                .is_proven(routes.is_proven(&comparison.route), self.strong_others(comparison, routes)),
            Standard::Likelihood => comparison.is_likely(routes.is_proven(&comparison.route)),
        });
        // Of equally good ones, the first has the nearest number.
        if let Some(best) = fitting.rev().max_by_key(|comparison| comparison.strength()) {
            return Some(Pair { first: best.first, route: best.route, proves_route: best.proves_route() });
        }
        let crowd = self.crowds.iter().find(|crowd| match standard {
            Standard::Proof => crowd.fitting >= FEW && routes.is_proven(&crowd.route),
            Standard::Likelihood => routes.is_likely(&crowd.route),
        })?;
        Some(Pair { first: crowd.first, route: crowd.route, proves_route: true })
    }
}

//! Decides which leg each connection is, from its messages in the order of the capture.

use std::collections::{BTreeSet, VecDeque};
use std::net::IpAddr;

use super::changed::{Clue, OpenRequest, OpenRequests};
use super::comparison::{Comparison, EXCEPTIONS, is_bootstrap, is_login};
use super::content::Content;
use super::recent::{Fingerprint, RecentMessage, RecentMessages, as_first_leg};
use super::routes::{Caller, NO_ROOM, RelayRoute, Routes};
use super::servers::Servers;
use super::suspect::{MAX_COMPARISONS, Standard, Suspect};
use super::{FirstLeg, Leg, LegUse};
use crate::capture::{Duration, Gap, GapKind, Identity, Message, Time, elapsed};
use crate::protocol::api_keys::PRODUCE;
use crate::protocol::schema::Direction;
use crate::support::budget::{Budget, Table};

/// The time for which a connection stays in doubt, if it has too few exchanges for a proof.
const PATIENCE: Duration = Duration::from_secs(30);
/// The time within which a relay passes on a message, once it is connected to its backend.
const FORWARDING: Duration = Duration::from_millis(100);
/// The number of messages within which a relay that is in a capture from its start has shown itself.
const START: u64 = 1024;
/// The number of consecutive requests without a twin that ends a pair.
const ESTRANGED: u8 = EXCEPTIONS as u8 + 1;
/// The number of exchanges for which a connection is new. A relay can begin with a few of its own on either leg.
const NEW: u8 = 6;

/// Pairs the legs of relays.
pub struct Pairing {
    connections: Table<u64, PairedConnection>,
    requests: RecentMessages,
    open: OpenRequests,
    /// The responses of suspects whose requests the capture lacks on one leg or both.
    responses: RecentMessages,
    /// Each possible first leg with the connections that are compared with it.
    compared: BTreeSet<(u64, u64)>,
    routes: Routes,
    servers: Servers,
    /// The connections that were to be forgotten while they were in doubt.
    lingering: VecDeque<u64>,
    /// The times of the first and of the latest message.
    start: Option<Time>,
    now: Option<Time>,
    /// The number of the latest message.
    messages: u64,
}

#[derive(Default)]
struct PairedConnection {
    state: State,
    /// The numbers of exchanges and of Produce requests that it has begun. After the first few, only a proven route
    /// is a reason to consider further first legs.
    exchanges: u8,
    writes: u8,
    has_gap: bool,
    is_closed: bool,
    /// Whether another connection has been compared with it.
    may_be_first_leg: bool,
    has_second_leg: bool,
    /// Whether that can be the second leg of a relay that changes messages.
    may_be_changed: bool,
    /// The number of its latest request among the open ones.
    last_followed: u64,
    /// Whether some of its messages have counted as original.
    has_counted: bool,
    /// Whether those may be repeated.
    is_undecided: bool,
}

#[derive(Default)]
enum State {
    #[default]
    Original,
    Suspect(Box<Suspect>),
    Second(Box<SecondLeg>),
}

struct SecondLeg {
    first: FirstLeg,
    /// The number of its latest requests that had no twin.
    lone_requests: u8,
}

/// The reasons to look for new first legs of a request's connection.
#[derive(Clone, Copy)]
struct Occasion {
    /// The number of exchanges that the connection has begun before.
    earlier: i32,
    /// Whether the request is one of its first Produce requests.
    is_early_write: bool,
    /// Whether other connections have proven that its client is a relay.
    is_from_relay: bool,
}

impl Occasion {
    fn is_early(self) -> bool {
        self.earlier <= EXCEPTIONS
    }

    fn has_reason(self) -> bool {
        self.is_early() || self.is_early_write || self.is_from_relay
    }
}

impl Pairing {
    pub fn new(budget: &Budget) -> Pairing {
        Pairing {
            connections: budget.table(NO_ROOM),
            requests: RecentMessages::new(budget),
            open: OpenRequests::default(),
            responses: RecentMessages::new(budget),
            compared: BTreeSet::new(),
            routes: Routes::new(budget),
            servers: Servers::new(budget),
            lingering: VecDeque::new(),
            start: None,
            now: None,
            messages: 0,
        }
    }

    /// Adds a message, and returns what its connection is by now.
    pub fn add_message(&mut self, message: &Message<'_>) -> Leg {
        self.now = self.now.max(message.last.time);
        self.start = self.start.or(self.now);
        self.messages = message.number;
        let Some(row) = self.connections.index_or_insert_with(&message.connection, || {
            self.routes.add_connection(Caller::of(as_first_leg(message)));
            (message.connection, PairedConnection::default())
        }) else {
            return Leg::Original;
        };
        match (message.identity, message.direction) {
            (Identity::Token, _) => {}
            (Identity::Response(request), _) => {
                self.add_response(row, message, request.number, request.api_key)
            }
            (_, Direction::Response) => self.add_unmatched_response(row, message),
            (_, Direction::Request) => self.add_request(row, message),
        }
        self.leg_at(row)
    }

    pub fn add_gap(&mut self, gap: &Gap) {
        let Gap::Connection(gap) = gap else { return };
        if gap.kind != GapKind::Messages {
            return;
        }
        for second in self.compared_with(gap.connection) {
            if let Some(comparison) =
                self.suspect(second).and_then(|second| second.comparison(gap.connection))
            {
                comparison.add_gap();
            }
        }
        let Some(connection) = self.connections.get_mut(&gap.connection) else { return };
        connection.has_gap = true;
        match &mut connection.state {
            State::Suspect(suspect) => suspect.add_gap(),
            // Lost packets may be the reason why it was not paired.
            State::Original => connection.exchanges = 0,
            State::Second(_) => {}
        }
    }

    /// Notes that a connection has ended, so that its unanswered requests have no more twins.
    pub fn close(&mut self, number: u64) {
        if let Some(connection) = self.connections.get_mut(&number) {
            connection.is_closed = true;
        }
    }

    /// Drops a connection about which nothing more will be asked. One in doubt stays until it is decided, since its first
    /// leg can still rule it out.
    pub fn forget(&mut self, number: u64) {
        self.lingering.push_back(number);
        while let Some(&first) = self.lingering.front()
            && self.leg(first) != Leg::InDoubt
        {
            self.lingering.pop_front();
            self.set_state(first, State::Original);
            self.connections.remove(&first);
        }
    }

    /// What a connection is. A doubt that has lasted long enough is decided.
    pub fn leg(&mut self, number: u64) -> Leg {
        self.connections.index(&number).map_or(Leg::Original, |row| self.leg_at(row))
    }

    /// Ends the doubt about a connection with the evidence so far.
    pub fn decide(&mut self, number: u64) -> Leg {
        self.drop_failed(number);
        if !self.pair_if(number, Standard::Likelihood) {
            self.leave_undecided(number);
            match self.suspect(number) {
                Some(suspect) if suspect.is_cleared() => self.set_state(number, State::Original),
                Some(suspect) => suspect.is_in_doubt = false,
                None => {}
            }
        }
        self.leg(number)
    }

    /// Like [`Pairing::decide`], for a connection whose messages have no more memory to wait in.
    pub fn decide_early(&mut self, number: u64) -> Leg {
        if let Some(suspect) = suspect_in(&mut self.connections, number) {
            self.routes.add_early_decision(suspect.caller);
        }
        self.decide(number)
    }

    /// Decides the remaining doubts. Returns the note that names the relays, if there are any.
    pub fn finish(&mut self, purpose: LegUse) -> Option<String> {
        for number in Vec::from_iter(self.connections.iter().map(|(number, _)| *number)) {
            if self.leg(number) == Leg::InDoubt {
                self.decide(number);
            }
        }
        if self.routes.is_incomplete() {
            self.connections.account().budget().report(NO_ROOM);
        }
        match purpose {
            LegUse::CountOnce | LegUse::ClientOnly => self
                .routes
                .note_on_counts()
                .or_else(|| self.routes.note_on_doubts(|route| !self.servers.rule_out(route))),
            LegUse::KeepBoth => self.routes.note_on_rows(),
        }
    }

    #[inline]
    fn leg_at(&mut self, row: usize) -> Leg {
        let (&number, connection) = self.connections.at(row);
        match &connection.state {
            State::Second(second) => Leg::Second(second.first),
            State::Suspect(suspect) if suspect.is_in_doubt => {
                if self.now <= suspect.deadline && self.is_worth_waiting_for(suspect) {
                    Leg::InDoubt
                } else {
                    self.decide(number)
                }
            }
            State::Original | State::Suspect(_) => {
                self.connections.at_mut(row).has_counted = true;
                Leg::Original
            }
        }
    }

    fn add_request(&mut self, row: usize, request: &Message<'_>) {
        let fingerprint = Fingerprint::of(request);
        let caller = Caller::of(as_first_leg(request));
        let is_write = request.heading.api_key == Some(PRODUCE);
        let connection = self.connections.at_mut(row);
        let occasion = Occasion {
            earlier: connection.exchanges.into(),
            is_early_write: is_write && i32::from(connection.writes) <= EXCEPTIONS,
            is_from_relay: self.routes.is_relay(caller),
        };
        let is_new = connection.exchanges < NEW;
        if is_new || connection.may_be_changed || self.routes.may_change_at(request.to) {
            connection.last_followed = request.number;
            self.open.add(request, is_new);
        }
        // A relay can log in by itself, and its connection is then as new as before.
        connection.exchanges = connection.exchanges.saturating_add((!is_login(request)).into());
        connection.writes = connection.writes.saturating_add(is_write.into());
        match connection.state {
            State::Original if !occasion.has_reason() && !is_new => {}
            State::Original | State::Suspect(_) => self.compare_request(request, fingerprint, occasion),
            State::Second(_) => self.verify_pair(row, request, fingerprint),
        }
        let is_at_start = || elapsed(self.start, self.now).is_some_and(|age| age <= FORWARDING);
        if occasion.earlier == 0
            && is_at_start()
            && request.expects_response()
            && let Some(suspect) = self.await_twin(request.connection, caller, PATIENCE)
        {
            suspect.may_lack_twin = true;
        }
        self.requests.add(request, fingerprint);
    }

    /// Adds a request to the comparisons of its connection, which can begin with it.
    fn compare_request(&mut self, request: &Message<'_>, fingerprint: Fingerprint, occasion: Occasion) {
        let number = request.connection;
        if occasion.has_reason() {
            self.find_first_legs(request, fingerprint, occasion);
        }
        let has_candidates = self.suspect(number).is_some_and(|suspect| suspect.has_plausible_route());
        let is_new = occasion.earlier < NEW.into();
        if request.summary.record_bytes > 0 && (is_new || has_candidates || occasion.is_early_write) {
            self.find_origin_of_records(request, occasion);
        }
        if is_new && self.suspect(number).is_none_or(|suspect| !suspect.has_plausible_route()) {
            self.find_changed_first_legs(request, occasion);
        }
        let deadline = self.after(PATIENCE);
        let Some(suspect) = suspect_in(&mut self.connections, number) else { return };
        suspect.add_request(request, fingerprint, &self.requests, &self.open);
        // Whether it is worth the wait is asked with its leg.
        if !suspect.is_in_doubt {
            suspect.is_in_doubt = true;
            suspect.deadline = deadline;
        }
        self.weigh(number);
    }

    /// Begins the comparisons with the connections that have a twin of a request, unless addresses or times rule them out.
    fn find_first_legs(&mut self, request: &Message<'_>, fingerprint: Fingerprint, occasion: Occasion) {
        let own = as_first_leg(request);
        let caller = Caller::of(own);
        let may_be_relay = self.may_be_relay(caller.source);
        // A relay may have to connect to its backend first.
        let may_be_slow = may_be_relay || request.heading.api_key.is_some_and(is_bootstrap);
        let exceptions = occasion.earlier.min(EXCEPTIONS);
        for twin in self.requests.twins(own, fingerprint, may_be_relay || occasion.is_early_write) {
            let route = RelayRoute::new(twin.leg, caller);
            if self.connections.get(&twin.leg.connection).is_none_or(|first| first.is_closed)
                || self.servers.rule_out(&route)
            {
                continue;
            }
            if occasion.is_from_relay && self.routes.is_proven(&route) {
                self.consider(own.connection, twin.leg, route, exceptions);
            } else if !route.is_like_replicas() {
                let is_prompt = elapsed(twin.time, request.last.time) <= Some(FORWARDING);
                if occasion.is_early() && (is_prompt || may_be_slow || caller.source == route.front.address) {
                    self.consider(own.connection, twin.leg, route, exceptions);
                }
            } else if occasion.is_early_write {
                self.consider(own.connection, twin.leg, route, 0);
            } else if occasion.is_early() && may_be_relay {
                self.join_crowd(own.connection, twin.leg, caller, exceptions);
            }
        }
    }

    /// Compares a connection with the one whose open request has the same records, and no longer with any other.
    fn find_origin_of_records(&mut self, request: &Message<'_>, occasion: Occasion) {
        let own = as_first_leg(request);
        let [origin] = self.origins(request, Clue::Content(Content::of(request)))[..] else { return };
        if let Some(suspect) = self.suspect(own.connection) {
            let others = suspect.drop_others(origin.leg);
            self.end_comparisons(own.connection, &others);
        }
        let route = RelayRoute::new(origin.leg, Caller::of(own));
        self.consider(own.connection, origin.leg, route, occasion.earlier.min(EXCEPTIONS));
    }

    /// Begins the comparisons with the connections that have just sent the content of a request to its host, or else
    /// a request of the same API.
    fn find_changed_first_legs(&mut self, request: &Message<'_>, occasion: Occasion) {
        let (own, content) = (as_first_leg(request), Content::of(request));
        let is_prompt = |open: &OpenRequest| elapsed(open.time, request.last.time) <= Some(FORWARDING);
        // A relay may have to connect to its backend first.
        let may_be_slow = occasion.earlier == 0 && self.routes.is_source(own.client.address);
        let mut origins = self.origins(request, Clue::Content(content));
        origins.retain(|open| may_be_slow || is_prompt(open));
        if origins.is_empty() {
            origins = self.origins(request, Clue::Api);
            origins.retain(is_prompt);
        }
        origins.sort_by_key(|open| open.content.client_id != content.client_id);
        // One more than can be compared makes it join their crowd.
        for origin in origins.into_iter().take(MAX_COMPARISONS + 1) {
            let route = RelayRoute::new(origin.leg, Caller::of(own));
            self.consider(own.connection, origin.leg, route, occasion.earlier.min(EXCEPTIONS));
        }
    }

    /// The open requests with a clue of which a relay that changes messages can have made this one.
    fn origins(&self, request: &Message<'_>, clue: Clue) -> Vec<OpenRequest> {
        let own = as_first_leg(request);
        let find = |receiver| self.open.find(receiver, request.heading.api_key, clue, own.connection);
        let mut found = find(own.client.address);
        // A sidecar listens at the address of its broker.
        if own.client.address.is_loopback() && own.relay.address != own.client.address {
            found.extend(find(own.relay.address));
        }
        found.retain(|open| {
            let route = RelayRoute::new(open.leg, Caller::of(own));
            route.admits_changes() && !self.servers.rule_out(&route)
        });
        found.dedup_by_key(|open| open.leg.connection);
        found.into_iter().copied().collect()
    }

    fn add_response(&mut self, row: usize, response: &Message<'_>, request: u64, api: i16) {
        self.requests.close(request);
        self.servers.add_response(response, api);
        let (&number, connection) = self.connections.at(row);
        let may_be_first_leg = connection.may_be_first_leg;
        if request <= connection.last_followed {
            self.open.close(number, request);
        }
        if matches!(connection.state, State::Suspect(_)) {
            self.add_second_response(response, request);
        }
        if !may_be_first_leg {
            return;
        }
        for second in self.compared_with(number) {
            let suspect = suspect_in(&mut self.connections, second);
            let Some(comparison) = suspect.and_then(|suspect| suspect.comparison(number)) else { continue };
            let (was_witness, was_strong) = (comparison.is_witness(), comparison.is_strong());
            comparison.add_first_response(request, api, response, &self.requests);
            if comparison.is_witness() && !was_witness {
                self.routes.add_witness(comparison.route);
            }
            if comparison.is_strong() && !was_strong {
                self.routes.add_strong(comparison.route);
            }
            if comparison.is_promising() {
                self.routes.add_source(comparison.route.caller.source);
            }
            self.weigh(second);
        }
    }

    fn add_second_response(&mut self, response: &Message<'_>, request: u64) {
        let deadline = self.after(FORWARDING);
        let Some(suspect) = suspect_in(&mut self.connections, response.connection) else { return };
        let fingerprint = Fingerprint::of(response);
        for comparison in &mut suspect.comparisons {
            comparison.add_second_response(request, response, fingerprint, &self.requests);
        }
        if std::mem::take(&mut suspect.may_lack_twin) {
            if suspect.is_cleared() {
                suspect.deadline = deadline;
            }
            self.responses.add(response, fingerprint);
        }
    }

    /// Such a response comes first on the second leg, so its connection is in doubt before there is any twin.
    fn add_unmatched_response(&mut self, row: usize, response: &Message<'_>) {
        let own = as_first_leg(response);
        let caller = Caller::of(own);
        self.responses.forget_before(self.now.map(|now| now - FORWARDING));
        if !self.responses.is_empty() {
            let twins = self.responses.twins(own, Fingerprint::of(response), true);
            self.find_second_legs(own, &twins);
        }
        let may_be_relay = self.may_be_relay(caller.source);
        let connection = self.connections.at_mut(row);
        if may_be_relay && connection.exchanges == 0 && matches!(connection.state, State::Original) {
            connection.exchanges = 1;
            self.await_twin(own.connection, caller, FORWARDING);
        }
        if self.suspect(own.connection).is_some() {
            self.responses.add(response, Fingerprint::of(response));
        }
    }

    /// Compares the suspects that have a twin of a response with the connection of that response.
    fn find_second_legs(&mut self, first: FirstLeg, twins: &[RecentMessage]) {
        let route_to = |twin: &RecentMessage| RelayRoute::new(first, Caller::of(twin.leg));
        let plausible = Vec::from_iter(twins.iter().filter(|twin| !route_to(twin).is_like_replicas()));
        let is_crowded = plausible.len() > MAX_COMPARISONS;
        if is_crowded {
            // The search finds only some of them. Each response takes one away, so that the others have their turn.
            self.responses.close(plausible[0].number);
        }
        for twin in twins {
            let second = twin.leg.connection;
            let route = route_to(twin);
            if self.suspect(second).is_none() {
                continue;
            }
            if is_crowded || route.is_like_replicas() {
                self.join_crowd(second, first, route.caller, 0);
            }
            if !route.is_like_replicas() {
                self.consider(second, first, route, 0);
            }
            if let Some(suspect) = self.suspect(second) {
                suspect.add_twin_response(first);
            }
            self.weigh(second);
        }
    }

    /// Puts a connection in doubt until its response can have shown up on a first leg.
    fn await_twin(&mut self, number: u64, caller: Caller, wait: Duration) -> Option<&mut Suspect> {
        let deadline = self.after(wait);
        let suspect = self.make_suspect(number, caller)?;
        suspect.is_in_doubt = true;
        suspect.deadline = deadline;
        Some(suspect)
    }

    /// Begins a comparison with a first leg, unless there is one. If there are enough others, joins its crowd instead.
    fn consider(&mut self, second: u64, first: FirstLeg, route: RelayRoute, exceptions: i32) {
        if self.compared.contains(&(first.connection, second)) {
            return;
        }
        let count = self.suspect(second).map_or(0, |suspect| suspect.comparisons.len());
        if count == MAX_COMPARISONS {
            return self.join_crowd(second, first, route.caller, exceptions);
        }
        if !self.connections.account().take(Comparison::MEMORY) {
            return;
        }
        let Some(suspect) = self.suspect_with_twin(second, route.caller) else {
            return self.connections.account().release(Comparison::MEMORY);
        };
        let comparison = Comparison::new(first, route, exceptions);
        let is_promising = comparison.is_promising();
        suspect.comparisons.push(comparison);
        self.compared.insert((first.connection, second));
        self.routes.begin_comparison(route);
        if is_promising {
            self.routes.add_source(route.caller.source);
        }
        if let Some(first) = self.connections.get_mut(&first.connection) {
            first.may_be_first_leg = true;
            first.may_be_changed |= route.admits_changes();
        }
    }

    fn join_crowd(&mut self, second: u64, first: FirstLeg, caller: Caller, exceptions: i32) {
        if let Some(suspect) = self.suspect_with_twin(second, caller) {
            suspect.join_crowd(first, exceptions);
        }
    }

    /// Makes a connection a suspect that has the time to show more than one twin.
    fn suspect_with_twin(&mut self, number: u64, caller: Caller) -> Option<&mut Suspect> {
        let deadline = self.after(PATIENCE);
        let suspect = self.make_suspect(number, caller)?;
        if suspect.is_cleared() {
            suspect.deadline = deadline;
        }
        Some(suspect)
    }

    /// Makes a connection a suspect, unless it is one. Returns `None` if it is a second leg, or there is no room.
    fn make_suspect(&mut self, number: u64, caller: Caller) -> Option<&mut Suspect> {
        let is_original = matches!(self.connections.get(&number)?.state, State::Original);
        if is_original && self.connections.account().take(Suspect::MEMORY) {
            self.set_state(number, State::Suspect(Box::new(Suspect::new(caller))));
        }
        self.suspect(number)
    }

    /// Whether a client is suspect enough to wait for weak evidence. Among many replicas, some connection always has such
    /// evidence, and waiting means copying every message; `MAKE=--mixed benches/captures.sh` shows it.
    fn may_be_relay(&self, source: IpAddr) -> bool {
        self.messages <= START || self.routes.is_source(source)
    }

    fn is_worth_waiting_for(&self, suspect: &Suspect) -> bool {
        self.may_be_relay(suspect.caller.source) || suspect.is_worth_waiting_for(&self.routes)
    }

    /// Ends the comparisons that have failed, and decides the connection if they allow it.
    fn weigh(&mut self, number: u64) {
        self.drop_failed(number);
        let Some(suspect) = self.suspect(number) else { return };
        let is_cleared = suspect.is_cleared();
        let has_shown_enough = suspect.has_shown_enough();
        let standard = if has_shown_enough { Standard::Likelihood } else { Standard::Proof };
        if !self.pair_if(number, standard) && (is_cleared || has_shown_enough) {
            self.leave_undecided(number);
            self.set_state(number, State::Original);
        }
    }

    fn drop_failed(&mut self, number: u64) {
        let Some(suspect) = suspect_in(&mut self.connections, number) else { return };
        let failed = suspect.drop_failed(&self.servers);
        self.end_comparisons(number, &failed);
    }

    /// Pairs a connection with the best first leg that meets a standard. Returns whether there is one.
    fn pair_if(&mut self, number: u64, standard: Standard) -> bool {
        let Some(State::Suspect(suspect)) = self.connections.get(&number).map(|connection| &connection.state)
        else {
            return false;
        };
        let is_taken = |first: FirstLeg| {
            self.connections.get(&first.connection).is_some_and(|first| first.has_second_leg)
        };
        let Some(pair) = suspect.best_pair(standard, &self.routes, is_taken) else { return false };
        if let Some(first) = self.connections.get_mut(&pair.first.connection) {
            first.has_second_leg = true;
        }
        let Some(connection) = self.connections.get_mut(&number) else { return false };
        self.routes.add_pair(&pair, !connection.has_counted);
        if connection.has_counted && !std::mem::replace(&mut connection.is_undecided, true) {
            self.routes.add_undecided(pair.route.caller);
        }
        self.set_state(number, State::Second(Box::new(SecondLeg { first: pair.first, lone_requests: 0 })));
        true
    }

    /// Notes that the messages of a suspect count, for the case that its route is proven later.
    fn leave_undecided(&mut self, number: u64) {
        let Some(connection) = self.connections.get_mut(&number) else { return };
        if let State::Suspect(suspect) = &connection.state
            && suspect.has_plausible_route()
            && !std::mem::replace(&mut connection.is_undecided, true)
        {
            self.routes.add_undecided(suspect.caller);
            if let Some(comparison) = suspect.comparisons.iter().find(|comparison| comparison.is_suggestive())
            {
                self.routes.add_suggestive(comparison.route);
            }
        }
    }

    /// Checks a request of a second leg, so that a wrong pair cannot hide a connection for good.
    fn verify_pair(&mut self, row: usize, request: &Message<'_>, fingerprint: Fingerprint) {
        let (&number, connection) = self.connections.at(row);
        let State::Second(second) = &connection.state else { return };
        let first = second.first;
        // Replicas behind one relay can be mixed up while they send the same.
        let twin = self.requests.leg_with_twin(number, first, fingerprint).or_else(|| {
            let admits_changes = RelayRoute::new(first, Caller::of(as_first_leg(request))).admits_changes();
            if admits_changes { self.open.leg_with_origin(request, first) } else { None }
        });
        let may_be_missing = self.connections.get(&first.connection).is_some_and(|first| first.has_gap);
        let connection = self.connections.at_mut(row);
        let State::Second(second) = &mut connection.state else { return };
        match twin {
            Some(first) => **second = SecondLeg { first, lone_requests: 0 },
            None if may_be_missing => {}
            None => second.lone_requests += 1,
        }
        if second.lone_requests == ESTRANGED {
            connection.state = State::Original;
            connection.exchanges = 0;
            self.routes.add_unpaired(first.relay);
        }
    }

    fn set_state(&mut self, number: u64, state: State) {
        let Some(connection) = self.connections.get_mut(&number) else { return };
        if let State::Suspect(suspect) = std::mem::replace(&mut connection.state, state) {
            self.connections.account().release(Suspect::MEMORY);
            self.end_comparisons(number, &suspect.comparisons);
        }
    }

    fn end_comparisons(&mut self, second: u64, comparisons: &[Comparison]) {
        for comparison in comparisons {
            self.compared.remove(&(comparison.first.connection, second));
            self.routes.end_comparison(comparison);
            self.connections.account().release(Comparison::MEMORY);
        }
    }

    fn suspect(&mut self, number: u64) -> Option<&mut Suspect> {
        suspect_in(&mut self.connections, number)
    }

    fn compared_with(&self, first: u64) -> Vec<u64> {
        self.compared.range((first, 0)..=(first, u64::MAX)).map(|(_, second)| *second).collect()
    }

    fn after(&self, wait: Duration) -> Option<Time> {
        self.now.map(|now| now + wait)
    }
}

fn suspect_in(connections: &mut Table<u64, PairedConnection>, number: u64) -> Option<&mut Suspect> {
    match &mut connections.get_mut(&number)?.state {
        State::Suspect(suspect) => Some(suspect),
        State::Original | State::Second(_) => None,
    }
}

//! Pairs the messages on the two legs of a relay, and says what has become of each.
//!
//! Replicas send equal requests, so their legs can be mixed up. Equal requests are interchangeable, though. A copy goes
//! to any client that waits with its content, and a client that gets a response takes over any copy that has one.

use std::collections::BTreeMap;

use super::content::{Content, key_of};
use super::exchanges::{Attribution, Doubt, Ending, Exchanges, Reported};
use super::lookup::{Fit, Lookup, RequestPlace};
use super::outcomes::Rejection;
use super::recent::as_first_leg;
use super::routes::Caller;
use super::unattributed::{BrokerSide, Unattributed};
use super::{FirstLeg, RelayEnds};
use crate::capture::{
    CaptureNote, ClosedConnection, Duration, Endpoint, Gap, Gaps, Identity, Message, Side, Time,
};
use crate::support::budget::{Budget, Table};

const NO_ROOM: &str = "some messages of a relay were not paired";
/// The most held reports that unattributed traffic can refute. Any capture has some, with or without a relay.
const MAX_DOUBTFUL: usize = 10_000;
/// The most requests of second legs that wait for a response.
const MAX_UNANSWERED: usize = 1 << 16;

/// What a relay has done. `T` is what the caller keeps of a message.
///
/// No message is in two reports, apart from [`Relayed::HidesRejection`]. Nothing certain can be said of one that is in
/// none.
pub enum Relayed<T> {
    /// It has passed on a request or a response, changed or not.
    Passed {
        /// The message that it received.
        received: T,
        /// The one that it made of it.
        sent: T,
        /// The time between their last bytes.
        delay: Option<Duration>,
        /// Whether it is a write that was passed on after a later one of its connection.
        is_overtaken: bool,
        /// Whether it is a response that has lost the correlation id of its request on the way.
        has_wrong_id: bool,
    },
    /// It has sent a request again, although the earlier copy had not failed.
    Twice {
        /// The numbers of the client's request and of the earlier copy.
        earlier: [u64; 2],
        /// The later copy.
        sent: T,
    },
    /// It has sent a request again after an error, or after the connection of the earlier copy had ended.
    Resent(T),
    /// It has sent a further request for one that it had received.
    Split(T),
    /// It has sent a request of its own.
    Added(T),
    /// It has received the response to a request of the last four kinds, or to an attempt that it then repeated.
    Absorbed,
    /// It has answered a request that it has not passed on as such.
    Answered {
        /// The client's request.
        request: T,
        /// Whether its response was selected.
        has_selected_response: bool,
    },
    /// It has answered a request that it has passed on, without waiting for the broker.
    MadeUp(T),
    /// It has received the broker's response after that.
    Superseded,
    /// It has neither passed on nor answered a request, or has kept a response from the client.
    Dropped(T),
    /// It had received a message when the client left or the capture ended, or only did so afterwards.
    InTransit,
    /// It has acknowledged a write although the brokers have rejected every attempt.
    HidesRejection {
        /// The API key of the write.
        api: Option<i16>,
        /// The last rejection.
        rejection: Rejection,
        /// The number of its response to the client.
        acknowledgment: u64,
        /// The time of that response.
        time: Option<Time>,
    },
}

/// What the user of an [`Audit`] keeps of a message.
pub trait KeptMessage: Sized {
    /// The most reports that are held until the end of the capture.
    const MAX_HELD: usize = usize::MAX;

    /// Reduces a report that is to be held to what will be needed of it, if anything.
    fn held(found: Relayed<Self>) -> Option<Relayed<Self>> {
        Some(found)
    }
}

/// Follows the messages of a sink that [counts once](super::LegUse::CountOnce).
///
/// Each report is final. One that rests on the absence of a message is held until the end of the capture, and is left out
/// if a gap can hide that message.
pub struct Audit<T> {
    connections: Table<u64, Exchanges<T>>,
    /// The first leg that each second leg had last.
    second_legs: Table<u64, u64>,
    /// The first leg for each unanswered request of a second leg, by the numbers of its connection and of itself.
    unanswered: BTreeMap<(u64, u64), u64>,
    /// The requests to relays that have no copy yet, and those whose copy has its response.
    waiting: Lookup,
    responded: Lookup,
    unattributed: Unattributed,
    reports: Vec<Reported<T>>,
    relays: RelayEnds,
    gaps: Gaps,
    /// The reports that wait for the end of the capture, and the number of those with a [`Doubt`].
    held: Vec<Reported<T>>,
    doubtful: usize,
    /// The number of such reports about relays that had no room.
    unjudged: u64,
    now: Option<Time>,
}

impl<T: KeptMessage> Audit<T> {
    /// Begins without messages.
    pub fn new(budget: &Budget) -> Audit<T> {
        Audit {
            connections: budget.table(NO_ROOM).with_value_heap(Exchanges::<T>::MEMORY),
            second_legs: budget.table(NO_ROOM),
            unanswered: BTreeMap::new(),
            waiting: Lookup::new(budget),
            responded: Lookup::new(budget),
            unattributed: Unattributed::new(budget),
            reports: Vec::new(),
            relays: RelayEnds::default(),
            gaps: Gaps::default(),
            held: Vec::new(),
            doubtful: 0,
            unjudged: 0,
            now: None,
        }
    }

    /// Adds a message. `keep` is only called if it can be a relay's. An exchange is reported if a message of it is selected.
    pub fn add(
        &mut self,
        message: &Message<'_>,
        is_selected: bool,
        keep: impl FnOnce() -> T,
    ) -> Vec<Reported<T>> {
        self.now = self.now.max(message.last.time);
        self.gaps.add_message(message);
        let is_request = matches!(message.identity, Identity::Request);
        match (message.first_leg, message.response_to) {
            (None, _) if is_request => self.add_request(message, is_selected, keep),
            (None, Some(request)) => self.add_response(message, request, is_selected, keep),
            (Some(&first), _) if is_request => self.add_copy(message, first, is_selected, keep()),
            (Some(&first), Some(copy)) => self.add_response_to_copy(message, first, copy, is_selected, keep),
            (Some(&first), None) => self.add_relay(first, as_first_leg(message)),
            (None, None) => {}
        }
        self.deliver()
    }

    /// The addresses of the relays that have shown themselves.
    pub fn relays(&self) -> &RelayEnds {
        &self.relays
    }

    /// Whether the capture lacks something of a connection.
    pub fn has_gaps_in(&self, connection: u64) -> bool {
        self.gaps.are_in(connection, None)
    }

    /// Whether a message is on a connection to or from a relay that has shown itself.
    pub(crate) fn is_relayed(&self, message: &Message<'_>) -> bool {
        message.first_leg.is_some() || self.is_front(message.ends()[1])
    }

    /// Whether a relay that has shown itself listens at an endpoint.
    pub(crate) fn is_front(&self, endpoint: Endpoint) -> bool {
        self.relays.fronts.contains(&endpoint)
    }

    /// The number of messages that a relay may have dropped or answered, and that were too many to report.
    pub(crate) fn unjudged(&self) -> u64 {
        self.unjudged
    }

    /// The first leg on which a relay has sent a response to a request that it has not passed on.
    pub(crate) fn has_answered_alone(&self, response: &Message<'_>) -> Option<FirstLeg> {
        self.connections.get(&response.connection)?.has_kept(response.response_to?)
    }

    /// Notes that messages are missing.
    pub fn add_gap(&mut self, gap: &Gap) {
        self.gaps.add_gap(gap);
        self.unattributed.add_gap(gap);
        if let Gap::Connection(gap) = gap
            && let Some(connection) = self.connections.get_or_default(&gap.connection)
        {
            connection.is_doubtful = true;
        }
    }

    /// Adds a note about the capture.
    pub fn add_note(&mut self, note: &CaptureNote) {
        self.gaps.add_note(note);
    }

    /// Ends a connection.
    pub fn close(&mut self, closed: &ClosedConnection) -> Vec<Reported<T>> {
        self.gaps.add_closed(closed);
        let number = closed.number;
        self.now = self.now.max(closed.ended_at());
        let is_second_leg = self.second_legs.remove(&number).is_some();
        while let Some((&(_, copy), &first)) = self.unanswered.range((number, 0)..=(number, u64::MAX)).next()
        {
            self.unanswered.remove(&(number, copy));
            self.connections.get_mut(&first).into_iter().for_each(|first| first.fail(copy));
        }
        self.unattributed.add_closed(closed, is_second_leg || self.connections.get(&number).is_some());
        let Some(connection) = self.connections.get_mut(&number) else { return Vec::new() };
        connection.ending =
            closed.end.map(|end| Ending { time: closed.ended_at(), is_by_relay: end.by == Side::Broker });
        // A relay can still pass on what a client has sent before it hung up, so only the end of the capture settles that.
        let is_open = closed.end.is_none() && connection.is_busy();
        if is_open || connection.awaits_copy() && self.is_front(closed.broker) {
            return Vec::new();
        }
        self.connections.remove(&number).into_iter().for_each(|connection| self.end(connection));
        self.deliver()
    }

    /// Ends the remaining connections, and adds the held reports that nothing has refuted.
    pub fn finish(&mut self) -> Vec<Reported<T>> {
        self.connections.take().into_iter().for_each(|(_, connection)| self.end(connection));
        let mut reports = self.deliver();
        let side = self.unattributed.broker_side(&self.relays);
        let held = std::mem::take(&mut self.held);
        reports.extend(held.into_iter().filter(|report| self.is_certain(report, &side)));
        reports
    }

    /// Whether the capture would have the message whose absence a report rests on.
    fn is_certain(&self, report: &Reported<T>, side: &BrokerSide) -> bool {
        let Reported { first, second, doubt, since, .. } = *report;
        let has_gap = |leg| self.gaps.are_in(leg, since);
        if has_gap(first.connection) || second.is_some_and(has_gap) {
            return false;
        }
        let Some(Doubt { api, request }) = doubt else { return true };
        let is_seen = second.is_some() || self.is_front(first.relay) && side.is_intact_since(since);
        is_seen && !self.unattributed.may_have_copy(side, api, request)
    }

    fn end(&mut self, connection: Exchanges<T>) {
        if let Some(ends) = connection.ends {
            self.unattributed.add_requests(Caller::of(ends), connection.trace);
        }
        connection.end(self.now, &mut self.reports);
    }

    /// Takes the new reports whose messages are all in the capture, and holds the others.
    #[inline]
    fn deliver(&mut self) -> Vec<Reported<T>> {
        let mut reports = Vec::new();
        for report in std::mem::take(&mut self.reports) {
            match report.found {
                Relayed::Passed { .. } | Relayed::Twice { .. } | Relayed::Resent(_) => reports.push(report),
                _ => self.hold(report),
            }
        }
        reports
    }

    fn hold(&mut self, report: Reported<T>) {
        let Some(found) = T::held(report.found) else { return };
        let has_room = match report.doubt {
            Some(_) => self.doubtful < MAX_DOUBTFUL,
            None => self.held.len() - self.doubtful < T::MAX_HELD,
        };
        if has_room {
            self.doubtful += usize::from(report.doubt.is_some());
            self.held.push(Reported { found, ..report });
        } else if self.is_front(report.first.relay) {
            self.unjudged += 1;
        }
    }

    fn add_request(&mut self, request: &Message<'_>, is_selected: bool, keep: impl FnOnce() -> T) {
        let is_to_relay = self.is_front(request.to);
        let Some(connection) = self.connections.get_or_default(&request.connection) else { return };
        connection.add_request(request, is_to_relay, is_selected, keep);
        if is_to_relay {
            self.index(RequestPlace { number: request.number, connection: request.connection });
        }
    }

    fn add_response(
        &mut self,
        response: &Message<'_>,
        request: u64,
        is_selected: bool,
        keep: impl FnOnce() -> T,
    ) {
        let mut may_be_from_elsewhere = false;
        if self.is_front(response.from) {
            self.take_over_copy(RequestPlace { number: request, connection: response.connection }, response);
            may_be_from_elsewhere = self.unattributed.has_uncertain(response.heading.api_key, request);
        }
        if let Some(connection) = self.connections.get_mut(&response.connection) {
            connection.add_response(response, may_be_from_elsewhere, is_selected, keep, &mut self.reports);
        }
    }

    fn add_copy(&mut self, copy: &Message<'_>, likely: FirstLeg, is_selected: bool, sent: T) {
        self.add_legs(copy, likely);
        let (api, content) = (copy.heading.api_key, Content::of(copy));
        let first = self.leg_of_origin(copy, content, likely);
        if first != likely.connection {
            self.mix([first, likely.connection]);
        }
        // It can be a changed request of a replica.
        let has_rival = content.records.is_none()
            && self.find_waiting(key_of((likely.relay, api, content.client_id)), first, None).is_some();
        let Some(connection) = self.connections.get_mut(&first) else { return };
        match connection.add_copy(copy, content, has_rival, is_selected, sent, &mut self.reports) {
            Attribution::Known => {}
            Attribution::Added => self.unattributed.add_added(api, copy.number),
            Attribution::Uncertain => self.unattributed.add_uncertain(api, copy.number),
        }
        connection.settle(&mut self.reports);
        if copy.expects_response() {
            if self.unanswered.len() == MAX_UNANSWERED {
                self.unanswered.pop_first();
            }
            self.unanswered.insert((copy.connection, copy.number), first);
        }
    }

    fn add_response_to_copy(
        &mut self,
        response: &Message<'_>,
        likely: FirstLeg,
        copy: u64,
        is_selected: bool,
        keep: impl FnOnce() -> T,
    ) {
        self.add_legs(response, likely);
        let Some(first) = self.unanswered.remove(&(response.connection, copy)) else { return };
        match self.connections.get_mut(&first) {
            Some(connection) => {
                let request =
                    connection.add_response_to_copy(response, copy, is_selected, keep, &mut self.reports);
                request.into_iter().for_each(|number| self.index(RequestPlace { number, connection: first }));
            }
            None if is_selected => {
                self.reports.push(Reported::new(likely, Some(response.connection), Relayed::InTransit));
            }
            None => {}
        }
    }

    /// Notes that the connection of a message is a second leg.
    fn add_legs(&mut self, message: &Message<'_>, first: FirstLeg) {
        let second = as_first_leg(message);
        let before = self.second_legs.get(&second.connection).copied();
        if before == Some(first.connection) && self.connections.get(&second.connection).is_none() {
            return;
        }
        self.second_legs.insert(second.connection, first.connection);
        // Its earlier messages have counted as those of a client.
        let earlier = self.connections.remove(&second.connection);
        if let Some(connection) = self.connections.get_or_default(&first.connection) {
            connection.ends = Some(first);
            connection.second = Some(second.connection);
            if let Some(earlier) = earlier {
                self.unattributed.add_requests(Caller::of(second), earlier.trace);
                connection.add_earlier_copies(earlier, &mut self.reports);
            }
        }
        if let Some(before) = before.filter(|before| *before != first.connection) {
            self.mix([before, first.connection]);
        }
        self.add_relay(first, second);
    }

    fn add_relay(&mut self, first: FirstLeg, second: FirstLeg) {
        self.relays.sources.insert(second.client.address);
        self.relays.brokers.insert(second.relay);
        if self.relays.fronts.insert(first.relay) {
            let to_relay =
                |connection: &&Exchanges<T>| connection.ends.is_some_and(|ends| ends.relay == first.relay);
            let clients = self.connections.iter().map(|(_, connection)| connection).filter(to_relay);
            for place in Vec::from_iter(clients.flat_map(Exchanges::places)) {
                self.index(place);
            }
        }
    }

    fn mix(&mut self, first_legs: [u64; 2]) {
        for number in first_legs {
            self.connections.get_mut(&number).into_iter().for_each(|connection| connection.is_mixed = true);
        }
    }

    /// The first leg that waits with the content of a copy: the `likely` one, unless only another one does.
    fn leg_of_origin(&mut self, copy: &Message<'_>, content: Content, likely: FirstLeg) -> u64 {
        if self.connections.get(&likely.connection).is_some_and(|first| first.waits_with(copy, content)) {
            return likely.connection;
        }
        let replicas = key_of((likely.relay, copy.heading.api_key, content.client_id));
        let mut parts = [Some(content.body), content.records].into_iter().flatten();
        let id = copy.heading.correlation_id;
        let found = parts.find_map(|part| self.find_waiting(key_of((replicas, part)), likely.connection, id));
        found.map_or(likely.connection, |place| place.connection)
    }

    /// A request without a copy on another connection than `own`, if possible with a correlation id.
    fn find_waiting(&mut self, key: u64, own: u64, id: Option<i32>) -> Option<RequestPlace> {
        self.waiting.find(key, |place| {
            let exchange =
                self.connections.get(&place.connection).and_then(|first| first.unanswered(place.number));
            match exchange {
                Some(exchange) if exchange.has_copy() => Fit::Stale,
                Some(_) if place.connection == own => Fit::Unfit,
                Some(exchange) if id.is_none() || exchange.correlation_id == id => Fit::Best,
                Some(_) => Fit::Possible,
                None => Fit::Stale,
            }
        })
    }

    /// Lets a request change its copy for that of an equal one, if that explains the client's response better.
    fn take_over_copy(&mut self, own: RequestPlace, response: &Message<'_>) {
        let Some(exchange) =
            self.connections.get(&own.connection).and_then(|first| first.unanswered(own.number))
        else {
            return;
        };
        let (body, own_body) = (Content::of(response).body, exchange.broker_response());
        if own_body == Some(body) {
            return;
        }
        let equals = key_of((exchange.replicas(response.from), exchange.content.body));
        let mut find = |key, body: Option<u64>| {
            self.responded.find(key, |place| {
                let exchange =
                    self.connections.get(&place.connection).and_then(|first| first.unanswered(place.number));
                match exchange.and_then(|exchange| exchange.broker_response()) {
                    Some(found) if body.is_some_and(|body| body != found) => Fit::Stale,
                    Some(_) if place.connection == own.connection => Fit::Unfit,
                    Some(_) => Fit::Best,
                    None => Fit::Stale,
                }
            })
        };
        let mut found = find(key_of((equals, body)), Some(body));
        if found.is_none() && own_body.is_none() {
            found = find(equals, None);
        }
        let Some(other) = found else { return };
        // After three swaps with a placeholder, each has what the other had.
        let mut held = Default::default();
        for place in [own, other, own] {
            let Some(connection) = self.connections.get_mut(&place.connection) else { return };
            for copy in connection.swap_forwarding(place.number, &mut held) {
                self.unanswered.entry(copy).and_modify(|first| *first = place.connection);
            }
        }
        self.index(other);
    }

    /// Makes a request to a relay available to the searches that its state calls for.
    fn index(&mut self, place: RequestPlace) {
        let Some(connection) = self.connections.get(&place.connection) else { return };
        let (Some(ends), Some(exchange)) = (connection.ends, connection.unanswered(place.number)) else {
            return;
        };
        let replicas = exchange.replicas(ends.relay);
        let equals = key_of((replicas, exchange.content.body));
        if let Some(body) = exchange.broker_response() {
            self.responded.add(equals, place);
            self.responded.add(key_of((equals, body)), place);
        } else if !exchange.has_copy() {
            self.waiting.add(equals, place);
            // Records identify a write. Without them, a changed request can be any of its client and API.
            self.waiting
                .add(exchange.content.records.map_or(replicas, |records| key_of((replicas, records))), place);
        }
    }
}

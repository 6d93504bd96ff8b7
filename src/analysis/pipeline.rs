//! Takes messages and connections through events to the state.
//!
//! [`Events`] keeps each request until its outcome is known, updates the [`Cluster`], and passes the events to
//! a function. Statistics, findings and stories read only these two.

use std::collections::VecDeque;

use super::cluster::{ClientKey, Cluster, Placement};
use super::events::flows::Flows;
use super::events::reading::Reading;
use super::events::scan::{self, Scanner};
use super::events::{
    Closed, Details, Event, Exchange, Membership, Outcome, RoundTrip, Sent, Stamp, refusals,
};
use super::terms::ClientRef;
use super::{Api, TlsParameters};
use crate::capture::tcp::CloseReason;
use crate::capture::tls::Suite;
use crate::capture::walk::Walk;
use crate::capture::{
    CaptureNote, ClosedConnection, Gap, Identity, Message, Reread, Segment, TlsNote, TopicNames,
};
use crate::protocol::api_keys::{
    API_VERSIONS, DESCRIBE_CLUSTER, FETCH, METADATA, SASL_AUTHENTICATE, SASL_HANDSHAKE,
};
use crate::protocol::layout::{Catalogue, Marks};
use crate::protocol::schema::Direction;
use crate::support::budget::{Account, Budget, Share, Table};

/// A function that receives events.
pub type Observer<'o> = &'o mut dyn FnMut(&Event<'_>, &Cluster);

const FORGOTTEN: &str = "some responses were analyzed without their requests";
/// The number of pending requests beyond which a connection probably lacks its responses in the capture.
const PIPELINED: usize = 16;
/// The memory in which one message is read even if the tables are full, in bytes.
const MIN_ROOM: usize = 1 << 20;

/// Turns the messages, notes, segments and connections of a capture into events.
pub struct Events<'c> {
    scanner: Scanner<'c>,
    cluster: Cluster,
    connections: Table<u64, Connection>,
    /// What only some connections have.
    extras: Table<u64, Extra>,
    /// The clients of the connections that have more than one.
    shared: Table<(u64, ClientKey), ()>,
    flows: Flows,
    budget: Budget,
    pending: Account,
    pending_memory: usize,
    /// Whether a request was given up for lack of memory.
    has_forgotten: bool,
    is_repeating: bool,
    /// An empty queue for the next request.
    spare: Option<Box<Pending>>,
}

#[derive(Default)]
struct Connection {
    /// The client of the last message, and of the last selected one.
    client: ClientKey,
    selected: Option<ClientKey>,
    placement: Placement,
    /// `None` while it is empty, as it is for most of 100,000 connections.
    pending: Option<Box<Pending>>,
}

/// The requests that wait for their responses, in order, each with its memory.
#[derive(Default)]
struct Pending(VecDeque<(Box<Exchange>, usize)>);

#[derive(Default)]
struct Extra {
    tls: Option<TlsParameters>,
    /// The subject of the client's certificate, until a request names the client.
    subject: Option<String>,
    /// Its keys in [`Events::shared`].
    clients: Vec<ClientKey>,
}

impl<'c> Events<'c> {
    pub fn new(catalogue: &'c Catalogue, budget: &Budget) -> Events<'c> {
        let account = || budget.account(Share::Tables, "some connections were not analyzed");
        Events {
            scanner: Scanner::new(catalogue),
            cluster: Cluster::new(budget),
            connections: Table::new(account()),
            extras: Table::new(account()),
            shared: Table::new(account()),
            flows: Flows::new(budget),
            budget: budget.clone(),
            pending: budget.account(Share::Tables, FORGOTTEN),
            pending_memory: 0,
            has_forgotten: false,
            is_repeating: false,
            spare: None,
        }
    }

    /// What is known about the cluster so far.
    pub fn cluster(&self) -> &Cluster {
        &self.cluster
    }

    /// Asks for the capture again if events had other keys than they would have with what is known by now.
    pub fn reread(&mut self, step: Reread) -> bool {
        match step {
            Reread::Offer { is_end: true, .. } => self.is_repeating = self.cluster.settle(),
            Reread::Offer { .. } => self.is_repeating = self.cluster.has_wrong_keys(),
            Reread::Rewound => {
                let new = Events { is_repeating: true, ..Events::new(self.scanner.catalogue, &self.budget) };
                let earlier = std::mem::replace(self, new);
                self.cluster.foresee(earlier.cluster);
            }
            Reread::CaughtUp => self.is_repeating = false,
        }
        self.is_repeating
    }

    /// Whether messages and notes come in another reading too. What does not depend on keys needs them only once.
    pub fn is_repeating(&self) -> bool {
        self.is_repeating
    }

    /// Uses the names of topic ids only from the message on that states them, as a filter does.
    pub fn keep_topic_ids(&mut self) {
        self.cluster.keep_topic_ids();
    }

    /// Adds a message. Those that a filter has not selected are needed too: they explain the others.
    pub fn message(
        &mut self,
        message: &Message<'_>,
        names: &TopicNames,
        is_selected: bool,
        emit: Observer<'_>,
    ) {
        let sent = self.sent(message, is_selected);
        if self.cluster.has_unnamed_topics() && message.tree.names_topics() {
            scan::sections(self.scanner.catalogue, message, |tree| {
                let found = Walk::new(tree, tree.data(message.frame.bytes), Marks::TOPIC_ID);
                for id in found.filter_map(|id| id.bytes.try_into().ok()) {
                    self.cluster.learn_name(sent.cluster, id, names);
                }
            });
        }
        emit(&Event::Sent(&sent), &self.cluster);
        match (message.identity, sent.api) {
            (Identity::Request, Api::Known { key, version }) => {
                self.request(Box::new(Exchange::new(&sent, key, version)), message, names, emit);
            }
            (Identity::Response(request), _) => match self.take(sent.connection, request.number) {
                Some(mut exchange) => {
                    self.cluster.rename(&mut exchange.details);
                    self.response(&mut exchange, sent.stamp, message, names);
                    emit(&Event::Completed(&exchange, message.frame.bytes), &self.cluster);
                }
                None if self.has_forgotten => self.budget.report(FORGOTTEN),
                // The request had acks=0, and is complete.
                None => {}
            },
            (Identity::Unmatched(candidates), Api::Identified { key, version }) => {
                let is_only = || sent.stamp.is_whole && candidates.iter().all(|other| other.api_key == key);
                if key == FETCH && message.summary.records > 0 || key == METADATA && is_only() {
                    let mut exchange = Exchange::new(&sent, key, version);
                    self.response(&mut exchange, sent.stamp, message, names);
                    emit(&Event::Unmatched(&exchange, message.frame.bytes), &self.cluster);
                }
            }
            _ => {}
        }
    }

    /// Adds a note about the capture.
    pub fn note(&mut self, note: &CaptureNote, emit: Observer<'_>) {
        match note {
            CaptureNote::Unanswered { connection, request, reason, ended, may_be_missing, .. } => {
                let Some(mut exchange) = self.take(*connection, request.number) else { return };
                let outcome = match (ended, reason) {
                    _ if *may_be_missing => Outcome::Unknown,
                    (None, CloseReason::EndOfCapture) => Outcome::Pending,
                    (None, CloseReason::Dropped | CloseReason::Reused) => Outcome::Unknown,
                    _ => Outcome::Unanswered(*ended),
                };
                self.complete(&mut exchange, outcome, emit);
            }
            CaptureNote::Tls { connection, hello, .. } => {
                let Some(extra) = self.extras.get_or_default(connection) else { return };
                let tls = extra.tls.get_or_insert_default();
                if !hello.is_client {
                    tls.version = hello.versions.first().copied().unwrap_or_default();
                    tls.suite = Some(Suite::new(hello.suite));
                }
            }
            CaptureNote::Decryption { connection, note, .. } => {
                let TlsNote::Established(parameters, _) = &**note else { return };
                let Some(extra) = self.extras.get_or_default(connection) else { return };
                extra.tls = Some(TlsParameters { version: parameters.version, suite: parameters.suite });
                let certificate = parameters.client_certificate.as_ref();
                extra.subject = certificate.map(|certificate| super::names::short(&certificate.subject));
            }
            _ => {}
        }
    }

    /// Adds a TCP segment. Without segments, the [`Flow`]s of connections are empty.
    pub fn segment(&mut self, segment: &Segment<'_>) {
        self.cluster.advance(segment.time);
        self.flows.add(segment);
    }

    /// Adds what a connection lacks.
    pub fn gap(&mut self, gap: &Gap) {
        let client = self.connections.get(&gap.connection).map(|connection| connection.client);
        self.cluster.coverage.add_gap(gap, client);
    }

    /// Adds a connection at its end.
    pub fn closed(&mut self, connection: &ClosedConnection, emit: Observer<'_>) {
        let number = connection.number;
        while self.give_up(number, Outcome::Unknown, emit) {}
        let (state, extra) =
            (self.connections.remove(&number), self.extras.remove(&number).unwrap_or_default());
        for client in extra.clients {
            self.shared.remove(&(number, client));
        }
        let (flows, round_trip) = self.flows.take(connection.client, connection.broker);
        let is_selected = state.as_ref().is_some_and(|state| state.selected.is_some());
        let client = state.map(|state| state.client);
        self.cluster.close(number, client);
        let closed = Closed { connection, client, is_selected, flows, round_trip, tls: extra.tls };
        self.cluster.coverage.add_closed(connection);
        emit(&Event::Closed(&closed), &self.cluster);
        self.cluster.coverage.forget(number);
    }

    /// Completes the requests that still wait, if reading has stopped before the end of the capture.
    pub fn finish(&mut self, emit: Observer<'_>) {
        let open: Vec<u64> = self.connections.iter().map(|(number, _)| *number).collect();
        for number in open {
            while self.give_up(number, Outcome::Pending, emit) {}
        }
        self.cluster.settle();
    }

    fn sent(&mut self, message: &Message<'_>, is_selected: bool) -> Sent {
        let (number, api, ends) = (message.connection, Api::of(message), message.ends());
        self.cluster.add_message(message.first.time, message.last.time);
        let mut untracked = Connection::default();
        let connection = self.connections.get_or_default(&number).unwrap_or(&mut untracked);
        let sender = ClientRef::of(message);
        let client = self.cluster.client_key(sender, connection.client);
        let is_new = std::mem::replace(&mut connection.client, client) != client;
        let before = if is_selected { connection.selected.replace(client) } else { Some(client) };
        if is_new {
            connection.placement = self.cluster.clusters.enter(client, ends[1]);
        }
        let is_sasl = matches!(api, Api::Token | Api::Known { key: SASL_HANDSHAKE | SASL_AUTHENTICATE, .. });
        let is_bootstrap =
            is_sasl || matches!(api, Api::Known { key: API_VERSIONS | METADATA | DESCRIBE_CLUSTER, .. });
        let cluster = self.cluster.clusters.serve(connection.placement, is_bootstrap);
        if is_new {
            self.cluster.add_broker(ends[1]);
            self.cluster.coverage.add_client(number, ends, client);
            if let Some(subject) = self.extras.get_mut(&number).and_then(|extra| extra.subject.take()) {
                self.cluster.set_principal(client, &subject, false);
            }
        }
        if is_sasl
            && message.direction == Direction::Request
            && let Some(name) = scan::user_name(message)
        {
            self.cluster.set_principal(client, &name, true);
        }
        let is_complete = message.missing == 0 && message.not_kept == 0 && message.interrupted_by.is_none();
        let stamp = Stamp {
            number: message.number,
            time: message.last.time,
            size: u32::try_from(message.size).unwrap_or(u32::MAX),
            is_selected,
            is_whole: is_complete && scan::is_reliable(message),
            has_error: message.summary.error.is_some() || is_complete && message.is_malformed(),
            // In truncated messages, everything that can be secret is hidden.
            has_secrets: !is_sasl
                && is_complete
                && message.tree.root_layout().is_some_and(|layout| layout.is_sensitive)
                && message.tree.holds_secret(0),
        };
        Sent {
            connection: number,
            client,
            cluster,
            ends,
            api,
            direction: message.direction,
            stamp,
            began: message.first.time,
            latency: message.latency,
            error: message
                .summary
                .error
                .as_ref()
                .filter(|_| scan::is_reliable(message))
                .map(|error| error.code as i16),
            is_encrypted: message.is_encrypted,
            may_be_encrypted: message.may_be_encrypted,
            is_unnamed: sender.is_unnamed(message),
            is_first: before.is_none(),
            is_first_of_client: before
                .is_none_or(|before| before != client && self.share(number, before, client)),
        }
    }

    /// Notes that a connection changes from one client to another. Returns whether that one is new to it.
    #[cold]
    fn share(&mut self, connection: u64, before: ClientKey, client: ClientKey) -> bool {
        if self.shared.get(&(connection, before)).is_none()
            && let Some(extra) = self.extras.get_or_default(&connection)
            && self.shared.insert((connection, before), ())
        {
            extra.clients.push(before);
        }
        self.shared.get(&(connection, client)).is_none()
    }

    fn request(
        &mut self,
        mut exchange: Box<Exchange>,
        message: &Message<'_>,
        names: &TopicNames,
        emit: Observer<'_>,
    ) {
        // A request of an unknown version has no fields.
        if !scan::is_reliable(message) || message.tree.root_layout().is_none() {
            exchange.details = Details::Other(Vec::new());
        }
        let memory = size_of::<(Exchange, Membership)>() + self.read(&mut exchange, message, names);
        if !exchange.request.is_whole {
            exchange.details.drop_truncated_request();
        }
        let number = exchange.connection;
        let in_flight =
            self.connections.get(&number).and_then(|connection| Some(connection.pending.as_ref()?.0.len()));
        exchange.in_flight = in_flight.unwrap_or(0) as u32;
        self.cluster.add_request(&exchange);
        emit(&Event::Requested(&exchange, message.frame.bytes), &self.cluster);
        if !message.heading.answered {
            return self.complete(&mut exchange, Outcome::NotExpected, emit);
        }
        // In a capture of one direction, requests would otherwise displace everything else. Giving one up is
        // only a loss if its response arrives after all, and is reported then.
        let share = self.budget.limit(Share::Tables);
        if in_flight >= Some(PIPELINED) && self.pending_memory > share / 16 {
            self.has_forgotten |= self.give_up(number, Outcome::Unknown, emit);
        }
        match self.connections.get_mut(&number) {
            Some(connection) if self.pending_memory <= share / 2 && self.pending.try_take(memory) => {
                self.pending_memory += memory;
                let new =
                    || self.spare.take().unwrap_or_else(|| Box::new(Pending(VecDeque::with_capacity(1))));
                connection.pending.get_or_insert_with(new).0.push_back((exchange, memory));
            }
            _ => {
                self.has_forgotten = true;
                self.complete(&mut exchange, Outcome::Unknown, emit);
            }
        }
    }

    fn response(&mut self, exchange: &mut Exchange, stamp: Stamp, message: &Message<'_>, names: &TopicNames) {
        exchange.response = Some(stamp);
        exchange.round_trip = self.flows.round_trip(exchange.from, exchange.broker);
        exchange.outcome = if scan::is_reliable(message) { Outcome::Answered } else { Outcome::Malformed };
        if exchange.outcome == Outcome::Answered {
            self.read(exchange, message, names);
        }
        if !exchange.last().is_whole {
            exchange.drop_truncated_response();
        }
        if let Details::Metadata(_) = exchange.details
            && let Some(connection) = self.connections.get_mut(&exchange.connection)
        {
            self.cluster.clusters.pin(&mut connection.placement);
        }
        self.cluster.add_outcome(exchange, message.frame.bytes);
    }

    /// Adds the facts of a message to its exchange. Returns their memory.
    fn read(&mut self, exchange: &mut Exchange, message: &Message<'_>, names: &TopicNames) -> usize {
        let (summary, is_response) = (message.summary, exchange.response.is_some());
        let room = self.budget.available(Share::Tables).max(MIN_ROOM);
        let mut reading = Reading::new(&mut self.cluster, exchange, names, room);
        if exchange.groups.is_empty() {
            exchange.names_groups = !is_response;
            for name in summary.groups.iter() {
                let group = reading.group_named(name);
                reading.push(&mut exchange.groups, group);
            }
        }
        if let Details::Other(topics) = &mut exchange.details
            && !is_response
            && exchange.request.is_whole
        {
            for name in summary.topics.iter() {
                let topic = reading.topic_named(name);
                reading.push(topics, topic);
            }
        }
        // Metadata says which cluster its topics belong to. Otherwise errors come first, in case the room runs out.
        let is_metadata = matches!(exchange.details, Details::Metadata(_));
        if is_metadata {
            self.scanner.facts(message, |fact, value| reading.add(exchange, fact, value));
            if exchange.response.is_some_and(|response| response.is_whole) {
                reading.locate(exchange);
            }
        }
        if is_response && summary.error.is_some() {
            exchange.errors = refusals::refusals(self.scanner.catalogue, message, names, &mut reading);
        }
        if !is_metadata {
            self.scanner.facts(message, |fact, value| reading.add(exchange, fact, value));
        }
        if !reading.has_room() {
            self.budget.report("some messages were only analyzed in part");
            exchange.response.as_mut().unwrap_or(&mut exchange.request).is_whole = false;
        }
        reading.memory
    }

    /// Takes a pending request by its number.
    fn take(&mut self, connection: u64, request: u64) -> Option<Box<Exchange>> {
        let queue = &mut self.connections.get_mut(&connection)?.pending;
        let pending = &mut queue.as_mut()?.0;
        let place = pending.binary_search_by_key(&request, |(exchange, _)| exchange.request.number).ok()?;
        let (exchange, memory) = pending.remove(place)?;
        if pending.is_empty() {
            self.spare = queue.take();
        }
        self.pending.release(memory);
        self.pending_memory -= memory;
        Some(exchange)
    }

    /// Completes the oldest request of a connection. Returns whether there was one.
    fn give_up(&mut self, connection: u64, outcome: Outcome, emit: Observer<'_>) -> bool {
        let oldest =
            self.connections.get(&connection).and_then(|connection| connection.pending.as_ref()?.0.front());
        let number = oldest.map(|(exchange, _)| exchange.request.number);
        let Some(mut exchange) = number.and_then(|number| self.take(connection, number)) else {
            return false;
        };
        self.complete(&mut exchange, outcome, emit);
        true
    }

    /// Completes a request without a response.
    fn complete(&mut self, exchange: &mut Exchange, outcome: Outcome, emit: Observer<'_>) {
        exchange.outcome = outcome;
        self.cluster.rename(&mut exchange.details);
        self.cluster.add_outcome(exchange, &[]);
        emit(&Event::Completed(exchange, &[]), &self.cluster);
    }
}

impl Exchange {
    fn new(sent: &Sent, api: i16, version: i16) -> Exchange {
        Exchange {
            connection: sent.connection,
            client: sent.client,
            cluster: sent.cluster,
            from: sent.ends[0],
            broker: sent.ends[1],
            api,
            version,
            is_encrypted: sent.is_encrypted,
            may_be_encrypted: sent.may_be_encrypted,
            in_flight: 0,
            round_trip: RoundTrip::default(),
            request: sent.stamp,
            response: None,
            outcome: Outcome::Pending,
            throttle_ms: 0,
            errors: Vec::new(),
            node_endpoints: Vec::new(),
            groups: Vec::new(),
            names_groups: false,
            transactional_id: None,
            details: Details::of(api),
        }
    }
}

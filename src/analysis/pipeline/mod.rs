//! Takes messages and connections through events to the state.
//!
//! [`Events`] reads each message at once, and keeps each request until its outcome is known. What it has read goes
//! through the `backlog`, then updates the [`Cluster`] and the [`Ledger`], and is passed on as an event. Statistics,
//! findings and stories read only these three, each as the receiver of an [`EventSink`].

mod backlog;
mod deferred;
mod exchanges;
mod greetings;
mod inference;
mod legs;
mod name_pairs;
mod naming;
mod period;
mod renames;
mod sink;
mod step;

use std::sync::LazyLock;

pub use backlog::Patience;
pub(super) use legs::Counting;

pub(super) use sink::{EventReceiver, EventSink, forward_to_event_sink};

use super::cluster::{ClientKey, Cluster, Placement};
use super::events::exposure::Exposure;
use super::events::flows::Flows;
use super::events::scan::{self, Scanner};
use super::events::undecrypted::UndecryptedConnections;
use super::events::{Greeting, Legs, Outcome, Sent, Stamp, refusals};
use super::ledger::Ledger;
use super::terms::ClientRef;
use super::{Api, TlsParameters};
use crate::capture::tcp::CloseReason;
use crate::capture::{
    CaptureNote, ClosedConnection, ConnectionGap, Gap, GapKind, Identity, Message, Period, Segment, Side,
    Time, TopicNames,
};
use crate::inspect::walk::Walk;
use crate::protocol::api_keys::{FETCH, METADATA, SASL_AUTHENTICATE, SASL_HANDSHAKE, SHARE_FETCH};
use crate::protocol::layout::{Catalogue, Marks};
use crate::support::budget::{Account, Budget, Share, Table};
use backlog::Backlog;
use exchanges::Pending;
use name_pairs::NamePairs;
use step::{Ended, Labeled, Stage, Step};

type Observer<'o> = &'o mut dyn EventReceiver;

static NO_NAMES: LazyLock<TopicNames> = LazyLock::new(TopicNames::default);

const FORGOTTEN: &str = "some responses were analyzed without their requests";

/// Turns the messages, notes, segments and connections of a capture into events.
pub struct Events<'c> {
    scanner: Scanner<'c>,
    backlog: Backlog,
    connections: Table<u64, Connection>,
    /// What only some connections have.
    extras: Table<u64, Extra>,
    /// The clients of the connections that have more than one.
    shared: Table<(u64, ClientKey), ()>,
    /// The connections that are legs of a relay.
    legs: Table<u64, Legs>,
    /// `None` until a relay has shown itself.
    name_pairs: Option<Box<NamePairs>>,
    flows: Flows,
    undecrypted: UndecryptedConnections,
    /// The topics of the filter. The errors of others do not count for a message.
    topics: Vec<String>,
    budget: Budget,
    pending: Account,
    pending_memory: usize,
    /// Whether a request was given up for lack of memory.
    has_forgotten: bool,
    /// An empty queue for the next request.
    spare: Option<Box<Pending>>,
}

#[derive(Default)]
struct Connection {
    /// The client of the last message, and of the last selected one.
    client: ClientKey,
    selected: Option<ClientKey>,
    /// That of the last message that is not repeated.
    counted: ClientKey,
    placement: Placement,
    /// `None` while it is empty, as it is for most of 100,000 connections.
    pending: Option<Box<Pending>>,
}

#[derive(Default)]
struct Extra {
    tls: Option<TlsParameters>,
    greeting: Greeting,
    /// The nonce of the broker in a SCRAM login, until the client repeats it.
    nonce: Option<Vec<u8>>,
    /// Its keys in [`Events::shared`].
    clients: Vec<ClientKey>,
}

impl<'c> Events<'c> {
    fn new(catalogue: &'c Catalogue, patience: Patience, budget: &Budget) -> Events<'c> {
        let account = || budget.account(Share::Tables, "some connections were not analyzed");
        Events {
            scanner: Scanner::new(catalogue),
            backlog: Backlog::new(patience, budget),
            connections: Table::new(account()),
            extras: Table::new(account()),
            shared: Table::new(account()),
            legs: Table::new(account()),
            name_pairs: None,
            flows: Flows::new(budget),
            undecrypted: UndecryptedConnections::new(budget),
            topics: Vec::new(),
            budget: budget.clone(),
            pending: budget.account(Share::Tables, FORGOTTEN),
            pending_memory: 0,
            has_forgotten: false,
            spare: None,
        }
    }

    /// What is known about the cluster by the events so far.
    pub fn cluster(&self) -> &Cluster {
        &self.backlog.cluster
    }

    pub fn ledger(&self) -> &Ledger {
        &self.backlog.ledger
    }

    /// Whether no message so far can be missing or cut, including those whose events still wait.
    pub fn is_whole(&self) -> bool {
        self.backlog.is_whole(&self.budget)
    }

    /// Sets the memory for events that wait, in bytes.
    pub fn limit_backlog(&mut self, bytes: usize) {
        self.backlog.limit = bytes;
    }

    /// Lets only errors of these topics, and errors without a topic, count for a message. An empty list has all topics.
    pub fn count_errors_of(&mut self, topics: &[String]) {
        self.topics = topics.to_vec();
    }

    /// Adds a message. Those that a filter has not selected are needed too: they explain the others. Returns its
    /// client.
    fn message(
        &mut self,
        message: &Message<'_>,
        names: &TopicNames,
        counting: Counting,
        emit: Observer<'_>,
    ) -> ClientKey {
        if message.first_leg.is_some() || self.name_pairs.is_some() {
            let pairs = self.name_pairs.get_or_insert_with(|| Box::new(NamePairs::new(&self.budget)));
            pairs.add(message, &mut self.backlog.labels, &mut self.backlog.renames);
        }
        let (sent, placement) = self.sent(message, names, counting, emit);
        // A relay can rename topics, and an id keeps the first name that it gets.
        let names = if counting.is_repeated && message.tree.names_topics() { &*NO_NAMES } else { names };
        let new = |key, version| Labeled {
            is_repeated: counting.is_repeated,
            ..Labeled::new(&sent, key, version, placement)
        };
        match (message.identity, sent.api) {
            (Identity::Request, Api::Known { key, version }) => {
                self.request(new(key, version), message, names, emit);
            }
            (Identity::Response(request), _) => match self.take(sent.connection, request.number) {
                Some(mut labeled) => {
                    labeled.is_repeated |= counting.is_repeated;
                    self.response(labeled, sent.stamp, message, names, emit);
                }
                None if self.has_forgotten => self.lose_response(&sent, request.end, emit),
                // The request had acks=0, and is complete.
                None => {}
            },
            (Identity::Unmatched(candidates), Api::Identified { key, version }) => {
                let is_only = || sent.stamp.is_whole && candidates.iter().all(|other| other.api_key == key);
                if matches!(key, FETCH | SHARE_FETCH) && message.summary.records > 0
                    || key == METADATA && is_only()
                {
                    let labeled = Labeled { stage: Stage::Unmatched, ..new(key, version) };
                    self.response(labeled, sent.stamp, message, names, emit);
                }
            }
            _ => {}
        }
        sent.client
    }

    /// Adds a message after the period. Like one that a relay repeats, it only shows that its sender is up.
    fn message_outside(&mut self, message: &Message<'_>, names: &TopicNames, emit: Observer<'_>) {
        self.sent(
            message,
            names,
            Counting { is_selected: false, matches_filter: false, matches_content: false, is_repeated: true },
            emit,
        );
    }

    /// Adds a note about the capture. Returns whether it is about a request that brokers hold on purpose, and that
    /// was not overdue when the capture ended.
    fn note(&mut self, note: &CaptureNote, emit: Observer<'_>) -> bool {
        let is_waiting = self.add_unanswered(note, emit);
        // As an event, it keeps its place among the others.
        self.backlog.push(Step::Note(Box::new(note.clone())), emit);
        is_waiting
    }

    fn add_unanswered(&mut self, note: &CaptureNote, emit: Observer<'_>) -> bool {
        let CaptureNote::Unanswered {
            connection, request, reason, ended, may_be_missing, watched_until, ..
        } = note
        else {
            self.add_greeting_note(note);
            return false;
        };
        let Some(mut labeled) = self.take(*connection, request.number) else { return false };
        labeled.exchange.outcome = match (ended, reason) {
            _ if *may_be_missing => Outcome::Unknown,
            (None, CloseReason::EndOfCapture) => Outcome::Pending,
            (None, CloseReason::Dropped | CloseReason::Reused) => Outcome::Unknown,
            _ => Outcome::Unanswered(*ended),
        };
        labeled.exchange.watched_until = *watched_until;
        let is_waiting = labeled.exchange.is_waiting(self.backlog.times);
        self.backlog.push(Step::Exchange(labeled), emit);
        is_waiting
    }

    /// Adds a TCP segment. Without segments, the [`SegmentCounts`](super::events::SegmentCounts) of connections are empty.
    fn segment(&mut self, segment: &Segment<'_>, emit: Observer<'_>) {
        Period::extend(&mut self.backlog.times, segment.time);
        let classified = self.flows.add(segment, |slow| self.backlog.push(Step::SlowAck(slow), emit));
        self.undecrypted
            .add(segment, classified, &mut |activity| self.backlog.push(Step::Undecrypted(activity), emit));
        if segment.window == 0 && !segment.rst && !segment.syn {
            self.backlog.push(Step::FullWindow(segment.with_payload(&[])), emit);
        }
    }

    /// Adds what the capture lacks.
    fn gap(&mut self, gap: &Gap, emit: Observer<'_>) {
        if let Some(pairs) = &mut self.name_pairs {
            pairs.add_gap(gap);
        }
        let client = match gap {
            // Coverage gets the connection at its end, when no secrets can follow.
            Gap::Connection(first) if first.kind == GapKind::Undecrypted => {
                if emit.needs_undecrypted() {
                    let earlier = self.flows.so_far(first.client, first.broker);
                    self.undecrypted.begin(first, earlier, &mut |activity| {
                        self.backlog.push(Step::Undecrypted(activity), emit)
                    });
                }
                return;
            }
            Gap::Connection(gap) => self.connections.get(&gap.connection).map(|connection| connection.client),
            Gap::Blackout(_) => None,
        };
        self.backlog.push(Step::Gap(*gap, client), emit);
    }

    /// Passes on the remaining events. Requests still wait if reading has stopped before the end of the capture.
    fn finish(&mut self, emit: Observer<'_>) {
        let open: Vec<u64> = self.connections.iter().map(|(number, _)| *number).collect();
        for number in open {
            while let Some(labeled) = self.take_oldest(number) {
                self.complete(labeled, Outcome::Pending, emit);
            }
        }
        self.backlog.finish(emit);
    }

    /// Passes on a response whose request was given up as a gap. Its facts are as missing as those of a lost packet.
    #[cold]
    fn lose_response(&mut self, response: &Sent, requested: Option<Time>, emit: Observer<'_>) {
        self.budget.report(FORGOTTEN);
        let gap = ConnectionGap {
            kind: GapKind::Messages,
            period: Period::covering(requested, response.stamp.time),
            connection: response.connection,
            client: response.ends[0],
            broker: response.ends[1],
            sender: Some(Side::Broker),
            is_kafka: true,
        };
        self.backlog.push(Step::Gap(Gap::Connection(gap), Some(response.client)), emit);
    }

    /// Ends a connection. `stage` is that for its remaining requests.
    fn end(&mut self, connection: &ClosedConnection, stage: Stage, emit: Observer<'_>) {
        let number = connection.number;
        if let Some(pairs) = &mut self.name_pairs {
            pairs.close(connection, &self.backlog.labels, &mut self.backlog.renames);
        }
        while let Some(labeled) = self.take_oldest(number) {
            self.complete(Labeled { stage, ..labeled }, Outcome::Unknown, emit);
        }
        let state = self.connections.remove(&number);
        let extra = self.extras.remove(&number).unwrap_or_default();
        for client in extra.clients {
            self.shared.remove(&(number, client));
        }
        let (flows, round_trip) = self.flows.take(connection.client, connection.broker);
        let now = self.backlog.times.map(|times| times.end);
        self.undecrypted.end([connection.client, connection.broker], now, &mut |activity| {
            self.backlog.push(Step::Undecrypted(activity), emit)
        });
        let legs = self.legs.remove(&number).unwrap_or_default();
        let ended = Ended {
            connection: connection.clone(),
            client: if legs.is_repeated { None } else { state.as_ref().map(|state| state.client) },
            legs,
            is_selected: state.is_some_and(|state| state.selected.is_some()),
            is_skipped: stage == Stage::Skipped,
            flows,
            round_trip,
            tls: extra.tls,
            greeting: extra.greeting,
        };
        self.backlog.push(Step::Ended(Box::new(ended)), emit);
    }

    /// Passes on the names that a message states for topic ids that were in use before.
    #[cold]
    fn learn_names(&mut self, message: &Message<'_>, names: &TopicNames, emit: Observer<'_>) {
        scan::sections(self.scanner.catalogue, message, |tree| {
            let found = Walk::new(tree, tree.data(message.frame.bytes), Marks::TOPIC_ID);
            for id in found.filter_map(|id| id.bytes.try_into().ok()) {
                if let Some(tie) = self.backlog.labels.late_tie(id, names) {
                    self.backlog.push(Step::Named(tie), emit);
                }
            }
        });
    }

    /// Passes on that a message was sent. Returns that event, and the placement of the message.
    fn sent(
        &mut self,
        message: &Message<'_>,
        names: &TopicNames,
        counting: Counting,
        emit: Observer<'_>,
    ) -> (Sent, Placement) {
        let Counting { is_selected, matches_filter, matches_content, is_repeated } = counting;
        let is_of_client = message.first_leg.is_none() || !is_repeated;
        if self.backlog.labels.has_unnamed_ids() && message.tree.names_topics() && is_of_client {
            self.learn_names(message, names, emit);
        }
        let (number, api, ends) = (message.connection, Api::of(message), message.ends());
        let cluster = &mut self.backlog.cluster;
        let mut untracked = Connection::default();
        let connection = self.connections.get_or_default(&number).unwrap_or(&mut untracked);
        let sender = ClientRef::of(message);
        let client = cluster.client_key(sender, connection.client);
        connection.client = client;
        let is_new_client = !is_repeated && std::mem::replace(&mut connection.counted, client) != client;
        let before = if is_selected { connection.selected.replace(client) } else { Some(client) };
        if is_new_client {
            connection.placement = cluster.clusters.enter(client, ends[1]);
            self.undecrypted.end(ends, None, &mut |_| {});
        }
        let placement = cluster.clusters.current(connection.placement);
        if is_new_client && let Some(name) = self.certificate_subject(number) {
            self.backlog.push(Step::Principal { client, name, is_user: false }, emit);
        }
        let is_sasl = matches!(api, Api::Token | Api::Known { key: SASL_HANDSHAKE | SASL_AUTHENTICATE, .. });
        if is_sasl && let Some(name) = self.add_token(message) {
            self.backlog.push(Step::Principal { client, name, is_user: true }, emit);
        }
        let is_complete = message.is_complete();
        let error = refusals::first_code(self.scanner.catalogue, message, names, &self.topics);
        // In truncated messages, everything that can be secret is hidden.
        let is_sensitive = message.tree.root_layout().is_some_and(|layout| layout.is_sensitive);
        let exposure = if is_sensitive && is_complete && !is_sasl {
            Exposure::of(message.tree, message.frame.bytes)
        } else {
            Exposure::None
        };
        let stamp = Stamp {
            number: message.number,
            time: message.last.time,
            size: u32::try_from(message.size).unwrap_or(u32::MAX),
            is_selected,
            matches_filter: matches_filter && is_selected,
            matches_content,
            is_whole: is_complete && scan::is_reliable(message),
            has_error: error.is_some() || message.counts_as_malformed(),
            has_secrets: exposure != Exposure::None,
            exposes_secret: exposure == Exposure::Certain,
        };
        let is_first_of_client =
            before.is_none_or(|before| before != client && self.share(number, before, client));
        let closing = if is_first_of_client && !is_repeated {
            self.flows.assign(ends, client)
        } else {
            Default::default()
        };
        let sent = Sent {
            connection: number,
            client,
            ends,
            api,
            direction: message.direction,
            stamp,
            began: message.first.time,
            latency: message.latency,
            error: if scan::is_reliable(message) { error } else { None },
            is_encrypted: message.is_encrypted,
            may_be_encrypted: message.may_be_encrypted,
            is_unnamed: sender.is_unnamed(message),
            is_first: before.is_none(),
            is_first_of_client,
            closing,
        };
        let step = if is_repeated { Step::Repeated(sent) } else { Step::Sent { sent, is_new_client } };
        self.backlog.push(step, emit);
        (sent, placement)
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
}

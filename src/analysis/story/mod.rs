//! Stories: what happened to a connection, a group, a topic or a client, in sentences.
//!
//! [`Story`] takes the messages one by one, and passes on [`Event`]s in time order. A request and its response are
//! one event. What clients do all the time, such as heartbeats, is folded.

mod answers;
mod applications;
mod deadlines;
mod event;
mod histories;
mod names;
mod narrator;
mod outages;
mod partitions;
mod selection;
mod sentences;
mod subjects;
#[cfg(test)]
mod tests;

use std::hash::Hash;
use std::io;
use std::net::IpAddr;
use std::time::Instant;

use super::applications::Ties;
use super::cluster::{ClientKey, Cluster, GroupKey, TopicKey};
use super::connections::{ConnectionHistories, ConnectionHistory};
use super::events::{self, Details, Exchange, MemberAction, Membership, Outcome, Stamp};
use super::ledger::{Ledger, LedgerEntry, Move};
use super::omissions::Omissions;
use super::pipeline::{Counting, EventReceiver, EventSink, Patience, forward_to_event_sink};
use super::waits::{Wait, Waits};
use super::{Api, Protocol};
use crate::capture::tcp::Opening;
use crate::capture::{
    CaptureNote, ClosedConnection, Duration, Endpoint, Message, NeededNames, Needs, Note, Period, Reach,
    Side, Sink, Time, TopicNames,
};
use crate::protocol::api_keys::{FETCH, SASL_AUTHENTICATE};
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::Direction;
use crate::query::Filter;
use crate::query::expression::Basis;
use crate::query::reader::report_encrypted;
use crate::support::budget::{Budget, HeapSize, Table};
use answers::{KnownTopic, digest};
pub use event::Event;
use event::{Routine, Step};
use names::{Name, Names};
use narrator::Narrator;
use outages::FailedAttempt;
pub use selection::Selection;
use sentences::{Sentences, plain, routine};

/// The time from which a wait is unusually long, beyond what a long poll or a quota explains.
const LONG_WAIT: Duration = Duration::from_secs(1);

/// Tells what happened in a capture.
pub struct Story<'c, A> {
    sink: EventSink<'c, Telling<'c, A>>,
}

/// Gets the events of a story as soon as they are complete.
pub trait Audience {
    /// Receives an event. `start` is the time of the first message, selected or not.
    fn event(&mut self, event: &Event, start: Option<Time>) -> io::Result<()>;

    /// Receives the notes about the capture that are not part of the story.
    fn note(&mut self, _note: &Note) -> io::Result<()> {
        Ok(())
    }

    /// Called whenever a stream has brought something new.
    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

struct Telling<'c, A> {
    teller: Teller<'c>,
    audience: A,
    start: Option<Time>,
    /// The filter for the time of events.
    period: Filter,
    /// The filter without its groups, if it has any.
    any_group: Option<Filter>,
    basis: Basis<'c>,
    has_messages: bool,
}

struct Teller<'c> {
    catalogue: &'c Catalogue,
    selection: Selection,
    narrator: Narrator,
    /// The client of each connection in the story.
    connections: Table<u64, Name>,
    /// The time of the SYN of each connection that is not yet in the story, if that was captured.
    opened: Table<u64, Option<Time>>,
    hosts: Table<IpAddr, ()>,
    names: Names,
    /// The last generation of each group.
    generations: Table<Option<GroupKey>, Option<i32>>,
    omissions: Omissions,
    histories: ConnectionHistories,
    waits: Waits,
    known_topics: Table<(ClientKey, TopicKey), KnownTopic>,
    /// The topics that clients read for the selected groups.
    subscriptions: Table<(ClientKey, TopicKey), ()>,
    /// The clients that have taken part in one of those groups.
    members: Table<ClientKey, ()>,
    /// Whether the current message would match the filter if it named one of its groups. Fetch, ListOffsets and
    /// Metadata never do, but tell where the members read.
    lacks_group: bool,
    ties: Ties,
    /// The producers and restore consumers that were introduced as parts of the selected groups' applications.
    introduced: Table<ClientKey, ()>,
}

fn table<K: Hash + Eq + HeapSize, V>(budget: &Budget) -> Table<K, V> {
    budget.table("the timeline may omit connections or mix up clients")
}

fn broker_of(exchange: &Exchange, cluster: &Cluster) -> String {
    match cluster.node_at(exchange.broker) {
        Some(node) => format!("broker {node}"),
        None => exchange.broker.to_string(),
    }
}

fn throttling(exchange: &Exchange, cluster: &Cluster) -> Option<Step> {
    (exchange.throttle_ms > 0).then(|| Step {
        throttle: Some(Duration::from_millis(exchange.throttle_ms.into())),
        ..routine(Routine::Throttle, broker_of(exchange, cluster))
    })
}

/// Updates the last generation of a group. Returns the new one if the exchange of a member shows that it began.
fn advance(known: &mut Option<i32>, member: &Membership) -> Option<i32> {
    let before = *known;
    *known = before.max(member.generation).max(member.sent_generation);
    // A static member that is restarted takes the place of its predecessor without a rebalance (KIP-345).
    let may_be_rejoin = before.is_none() && member.is_new && member.member.instance_id.is_some();
    if member.action != MemberAction::Joins || may_be_rejoin {
        return None;
    }
    member.generation.filter(|generation| *generation > before.unwrap_or(0))
}

fn has_whole_answer(exchange: &Exchange) -> bool {
    exchange.outcome == Outcome::Answered && exchange.last().is_whole
}

impl<'c, A: Audience> Story<'c, A> {
    /// Creates a story about the selected messages, for a reader with this filter.
    pub fn new(
        catalogue: &'c Catalogue,
        filter: &Filter,
        selection: Selection,
        budget: &Budget,
        audience: A,
    ) -> Self {
        let teller = Teller {
            catalogue,
            selection,
            narrator: Narrator::default(),
            connections: table(budget),
            opened: table(budget),
            hosts: table(budget),
            names: Names::new(budget),
            generations: table(budget),
            omissions: Omissions::new(budget),
            histories: ConnectionHistories::new(budget),
            waits: Waits::new(budget),
            known_topics: table(budget),
            subscriptions: table(budget),
            members: table(budget),
            lacks_group: false,
            ties: Ties::new(budget),
            introduced: table(budget),
        };
        // The story selects the topics within a message itself.
        let any_group = (!filter.groups.is_empty()).then(|| Filter {
            groups: Vec::new(),
            topics: Vec::new(),
            ..filter.clone()
        });
        let basis = Basis::new(catalogue, budget);
        let telling = Telling {
            teller,
            audience,
            start: None,
            period: filter.scope(),
            any_group,
            basis,
            has_messages: false,
        };
        Story { sink: EventSink::new(catalogue, filter, Patience::None, budget, telling) }
    }

    /// Whether any message matches the filter, which does not have the ids of producers.
    pub fn has_messages(&self) -> bool {
        self.sink.receiver.has_messages
    }

    /// Notes about records that the story of a topic lacks.
    pub fn notes(&self) -> Vec<String> {
        let teller = &self.sink.receiver.teller;
        teller.omissions.notes(&teller.selection.topics, self.sink.events.cluster())
    }

    /// Passes on the remaining events, and returns the audience.
    pub fn finish(self) -> (A, io::Result<()>) {
        let mut telling = self.sink.receiver;
        let mut result = Ok(());
        while result.is_ok()
            && let Some(event) = telling.teller.narrator.take_first()
        {
            result = telling.tell(&event);
        }
        (telling.audience, result)
    }
}

impl<A: Audience> Sink for Story<'_, A> {
    forward_to_event_sink!();
}

impl<A: Audience> Telling<'_, A> {
    /// Passes on an event, unless it lies outside of the period.
    fn tell(&mut self, event: &Event) -> io::Result<()> {
        let place = |time| self.period.compare_with_period(time, time);
        if event.times.is_some_and(|times| place(times.end).is_lt() || place(times.start).is_gt()) {
            return Ok(());
        }
        self.audience.event(event, self.start)
    }

    fn pass_on(&mut self) -> io::Result<()> {
        while let Some(event) = self.teller.narrator.take() {
            self.tell(&event)?;
        }
        Ok(())
    }
}

impl<A: Audience> EventReceiver for Telling<'_, A> {
    fn needs(&self, usual: Needs) -> Needs {
        Needs {
            names: usual.names.map(|names| NeededNames { reach: Reach::Near, ..names }),
            is_prompt: true,
            ..usual
        }
    }

    fn event(&mut self, event: &events::Event<'_>, cluster: &Cluster, ledger: &Ledger) {
        self.start = cluster.start();
        self.teller.event(event, cluster, ledger);
        if let events::Event::Closed(closed) = event {
            if self.teller.selection.is_by_producer() {
                report_encrypted(closed.connection, &self.basis.budget);
            }
            // If this fails, so does passing on the events that are still held back.
            _ = self.pass_on();
        }
    }

    fn admits(&mut self, message: &Message<'_>, names: &TopicNames, is_selected: bool) -> bool {
        self.has_messages |= is_selected;
        self.teller.lacks_group = !is_selected
            && !self.teller.selection.is_by_producer()
            && self
                .any_group
                .as_ref()
                .is_some_and(|filter| filter.wants(&filter.row(message, self.basis.with(names))));
        true
    }

    fn read(&mut self, _: &Message<'_>, _: ClientKey, _: Counting) -> io::Result<()> {
        self.teller.lacks_group = false;
        self.pass_on()
    }

    /// A connection becomes part of the story with its first message.
    fn opened(&mut self, number: u64, opening: &Opening) {
        if self.teller.selection.connections && opening.client_is_known {
            self.teller.opened.insert(number, opening.packet.time);
        }
    }

    /// Requests without a response are part of the story.
    fn shows(&mut self, note: &CaptureNote, _: bool) -> bool {
        !matches!(note, CaptureNote::Unanswered { .. })
    }

    fn note(&mut self, note: &Note) -> io::Result<()> {
        self.audience.note(note)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.audience.flush()
    }

    fn tick(&mut self) -> io::Result<()> {
        let overdue = self.teller.narrator.take_overdue(Instant::now());
        for event in &overdue {
            self.tell(event)?;
        }
        if overdue.is_empty() { Ok(()) } else { self.audience.flush() }
    }

    /// Segments have the times of handshakes.
    fn needs_segments(&self) -> bool {
        self.teller.selection.connections
    }
}

impl Teller<'_> {
    fn event(&mut self, event: &events::Event<'_>, cluster: &Cluster, ledger: &Ledger) {
        use events::Event::{Closed, Completed, Requested, Sent, Skipped, Unmatched};
        if !self.selection.topics.is_empty() {
            self.omissions.event(event, cluster);
        }
        if !self.selection.groups.is_empty() {
            self.ties.event(event, cluster, ledger);
        }
        if let Requested(exchange, _) | Completed(exchange, _) = event {
            self.moves(exchange, cluster, ledger);
        }
        if let Some(history) = self.histories.event(event, cluster)
            && let Closed(_) = event
        {
            self.closed(&history, cluster);
        }
        let wait = self.waits.event(event, cluster);
        match event {
            Sent(sent) if sent.direction == Direction::Response => self.narrator.add_response(sent),
            Closed(closed) | Skipped(closed) => _ = self.opened.remove(&closed.connection.number),
            Sent(sent)
                if (sent.api, sent.direction) == (Api::Token, Direction::Request)
                    && sent.stamp.is_selected
                    && !self.selection.is_by_producer() =>
            {
                let name = self.connect(sent.connection, sent.client, sent.ends, sent.began, cluster);
                let client = self.names.text(name, cluster);
                self.narrator.add(self.placed(
                    plain("sent a SASL token"),
                    &client,
                    SASL_AUTHENTICATE,
                    [sent.stamp; 2],
                ));
            }
            Requested(exchange, _) if self.selection.wants(exchange, cluster) => {
                _ = self.name(exchange, cluster)
            }
            Completed(exchange, _) if self.selection.wants(exchange, cluster) => {
                self.subscribe(exchange, cluster);
                let name = self.name(exchange, cluster);
                let client = self.names.text(name, cluster);
                if let Some(wait) =
                    wait.filter(|wait| wait.excess >= LONG_WAIT && exchange.response.is_some())
                {
                    self.waited(wait, exchange, &client, cluster);
                }
                self.completed(exchange, &client, cluster);
            }
            Completed(exchange, _) if self.lacks_group => {
                self.answered_member(exchange, cluster);
                self.tell_of_application(exchange, cluster, ledger);
            }
            // The next request of the connection has the client id.
            Unmatched(exchange, _) if self.selection.wants(exchange, cluster) => {
                let name = self.names.name(exchange.client, exchange.from, cluster);
                self.completed(exchange, &self.names.text(name, cluster), cluster);
            }
            _ => {}
        }
        if let Completed(exchange, _) | Unmatched(exchange, _) = event {
            self.tell_changes(exchange, cluster);
        }
    }

    /// Tells where a reader starts or jumps to.
    fn moves(&mut self, exchange: &Exchange, cluster: &Cluster, ledger: &Ledger) {
        let Teller { selection, lacks_group, .. } = &*self;
        let moves = ledger.news().iter().filter_map(|entry| {
            let LedgerEntry::Moved(key, step) = entry else { return None };
            let account = ledger.account(*key);
            let is_member =
                ledger.reader_of(account).group().is_some_and(|group| selection.has_group(group, cluster));
            (*lacks_group && is_member || selection.wants(exchange, cluster))
                .then_some((account.partition, step))
        });
        // A request also reveals where the response before it began, if the capture lacks the request of that.
        let is_early = |step: &Move| exchange.api == FETCH && step.request.number < exchange.request.number;
        let (early, own): (Vec<_>, Vec<_>) = moves.partition(|(_, step)| is_early(step));
        let response = early.first().map(|(_, step)| Exchange { request: step.request, ..exchange.clone() });
        let sentences = Sentences { exchange, api: "", cluster, selection };
        let [early, own] = [early, own].map(|moves| sentences.moves(moves.into_iter()));
        if let Some(response) = response {
            self.tell(early, &response, cluster);
        }
        self.tell(own, exchange, cluster);
    }

    /// Notes the topics that a member of a selected group reads.
    fn subscribe(&mut self, exchange: &Exchange, cluster: &Cluster) {
        let topics: Vec<TopicKey> = match &exchange.details {
            _ if self.selection.groups.is_empty() => return,
            Details::Membership(facts) if !facts.is_removal => {
                self.members.insert(exchange.client, ());
                facts.member.subscription.clone().unwrap_or_default()
            }
            // Monitoring tools read the offsets of a group too.
            Details::CommittedOffsets(_) if self.members.get(&exchange.client).is_none() => return,
            Details::Commit(offsets) | Details::CommittedOffsets(offsets) => {
                let rows =
                    offsets.partitions.iter().filter(|row| self.selection.has_group(row.group, cluster));
                rows.map(|row| row.partition.topic).collect()
            }
            _ => return,
        };
        for topic in topics {
            self.subscriptions.insert((exchange.client, topic), ());
        }
    }

    /// Tells what a member of a selected group learns about its topics.
    fn answered_member(&mut self, exchange: &Exchange, cluster: &Cluster) {
        let sentences = Sentences { exchange, api: "", cluster, selection: &self.selection };
        let is_read =
            |topic| sentences.wants(topic) && self.subscriptions.get(&(exchange.client, topic)).is_some();
        let step = match &exchange.details {
            _ if !has_whole_answer(exchange) => None,
            Details::Metadata(metadata) => sentences.metadata(metadata, &mut self.known_topics, is_read),
            Details::ListOffsets(list) if list.partitions.iter().any(|row| is_read(row.partition.topic)) => {
                sentences.listed_offsets(list)
            }
            _ => None,
        };
        self.tell(step, exchange, cluster);
        if self.members.get(&exchange.client).is_some() {
            self.tell(throttling(exchange, cluster), exchange, cluster);
        }
    }

    /// Adds steps of an exchange, whose connection need not be part of the story.
    fn tell(&mut self, steps: impl IntoIterator<Item = Step>, exchange: &Exchange, cluster: &Cluster) {
        for step in steps {
            let name = match self.selection.wants(exchange, cluster) {
                true => self.name(exchange, cluster),
                false => self.names.name(exchange.client, exchange.from, cluster),
            };
            let client = self.names.text(name, cluster);
            self.narrator.add(self.placed(step, &client, exchange.api, [exchange.request, exchange.last()]));
        }
    }

    /// Tells of a connection with its first message. Returns the name of its client.
    fn connect(
        &mut self,
        number: u64,
        client: ClientKey,
        [from, to]: [Endpoint; 2],
        time: Option<Time>,
        cluster: &Cluster,
    ) -> Name {
        if let Some(name) = self.connections.get(&number) {
            return *name;
        }
        let name = self.names.name(client, from, cluster);
        self.hosts.insert(from.address, ());
        if self.connections.insert(number, name) && self.selection.connections {
            let client = self.names.text(name, cluster);
            if let Some(opened) = self.opened.remove(&number) {
                self.narrator.add(Step::of(
                    &client,
                    format!("opened connection {number} from {from} to {to}"),
                    opened,
                ));
            } else if !to.address.is_unspecified() || to.port != 0 {
                // Frames outside of captures have no connection to tell of.
                let text = format!(
                    "used connection {number} from {from} to {to}, whose start is not in the capture"
                );
                self.narrator.add(Step::of(&client, text, time));
            }
        }
        name
    }

    fn name(&mut self, exchange: &Exchange, cluster: &Cluster) -> Name {
        let Exchange { connection, client, from, broker, .. } = *exchange;
        let name = self.connect(connection, client, [from, broker], exchange.last().time, cluster);
        let name =
            self.names.tell_apart(name, exchange, cluster, |other| self.connections.get(&other).is_some());
        self.connections.insert(connection, name);
        name
    }

    /// Gives a step its client and its messages.
    fn placed(&self, mut step: Step, client: &str, api: i16, [first, last]: [Stamp; 2]) -> Step {
        client.clone_into(&mut step.event.client);
        step.event.api = self.catalogue.api_name(api).into_owned();
        step.event.messages = Some([first.number, last.number]);
        step.event.times = last.time.map(Period::at);
        step
    }

    fn waited(&mut self, wait: Wait, exchange: &Exchange, client: &str, cluster: &Cluster) {
        let messages = [exchange.request, exchange.last()];
        let mut step =
            self.placed(routine(Routine::Wait, broker_of(exchange, cluster)), client, exchange.api, messages);
        step.event.times = Some(wait.period);
        self.narrator.add(step);
    }

    fn completed(&mut self, exchange: &Exchange, client: &str, cluster: &Cluster) {
        let (api, mut last) = (self.catalogue.api_name(exchange.api), exchange.last());
        let text = match exchange.outcome {
            Outcome::Answered | Outcome::Malformed | Outcome::NotExpected => {
                for step in
                    self.answered(exchange, &api, cluster).into_iter().chain(throttling(exchange, cluster))
                {
                    self.narrator.add(self.placed(step, client, exchange.api, [exchange.request, last]));
                }
                return;
            }
            Outcome::Pending
                if matches!(exchange.details, Details::Fetch(_)) && exchange.is_waiting(cluster.times()) =>
            {
                return;
            }
            Outcome::Pending => {
                let broker = broker_of(exchange, cluster);
                let pending = Routine::Pending { broker: digest([&broker].into_iter()) };
                let mut step = self.placed(routine(pending, broker), client, exchange.api, [last; 2]);
                if step.event.times.is_some() {
                    Period::extend(&mut step.event.times, exchange.watched_until.or(cluster.last_packet()));
                }
                return self.narrator.add(step);
            }
            Outcome::Unknown => format!("sent {api}, whose response is missing from the capture"),
            Outcome::Unanswered(None) => format!("got no response to {api}"),
            Outcome::Unanswered(Some(ended)) => {
                last.time = last.time.map(|sent| sent + Duration::from_nanos(ended.after.unwrap_or(0)));
                format!("got no response to {api}: {ended}")
            }
        };
        self.narrator.add(self.placed(plain(text), client, exchange.api, [last; 2]));
    }

    fn answered(&mut self, exchange: &Exchange, api: &str, cluster: &Cluster) -> Vec<Step> {
        let sentences = Sentences { exchange, api, cluster, selection: &self.selection };
        match &exchange.details {
            Details::Metadata(metadata) if has_whole_answer(exchange) => {
                if let Some(news) = sentences.metadata(metadata, &mut self.known_topics, |_| true) {
                    return std::iter::once(news).chain(sentences.refusals()).collect();
                }
            }
            _ if !exchange.succeeded() => {}
            Details::Membership(member) if member.protocol == Protocol::Classic => {
                if let Some(known) = self.generations.get_or_default(&exchange.group())
                    && let Some(generation) = advance(known, member)
                {
                    let text = format!("began generation {generation} of {}", sentences.group());
                    self.narrator.add(Step::of("the coordinator", text, exchange.last().time));
                }
            }
            _ if exchange.api == SASL_AUTHENTICATE => {
                if let Some(login) = self.histories.login_of(exchange.connection) {
                    return Vec::from_iter(histories::token(login).map(plain));
                }
            }
            _ => {}
        }
        sentences.steps()
    }

    fn closed(&mut self, history: &ConnectionHistory<'_>, cluster: &Cluster) {
        let closed = history.closed;
        let ClosedConnection { number, client: from, broker, end, first, .. } = *closed.connection;
        // Without a request there is no client id, so it can be any client on the host.
        if (self.selection.all_failures || self.hosts.get(&from.address).is_some())
            && let Some(reason) = closed.failure(cluster.is_broker(broker))
        {
            self.narrator.add_failure(FailedAttempt {
                connection: number,
                host: from.address,
                broker,
                node: cluster.node_key_at(broker),
                reason,
                is_unreachable: closed.connection.failure.is_some(),
                time: first.time,
            });
        }
        if let Some(name) = self.connections.remove(&number)
            && self.selection.connections
        {
            let start = match end.map(|end| end.by) {
                Some(Side::Client) => format!("closed connection {number}"),
                Some(Side::Broker) => format!("lost connection {number}, which the broker side closed"),
                // Only what tells it from other connections is worth a line then.
                None if history.tls.is_some() || history.login.is_some() => {
                    format!("still had connection {number}")
                }
                None => return,
            };
            let text = start + &histories::connection(history);
            let time = closed.time().or(cluster.last_packet());
            self.narrator.add(Step::of(&self.names.text(name, cluster), text, time));
        }
    }
}

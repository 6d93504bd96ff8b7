//! Reads requests and responses into exchanges, and keeps those that wait for a response.

use std::borrow::Cow;
use std::collections::VecDeque;

use super::step::{Labeled, Stage, Step};
use super::{Events, Observer};
use crate::analysis::cluster::{ClusterKey, Placement};
use crate::analysis::events::reading::Reading;
use crate::analysis::events::{
    Challenge, Details, Exchange, Membership, Outcome, RoundTrip, Sent, Stamp, Status, Transfer, refusals,
    scan,
};
use crate::capture::{Message, TopicNames};
use crate::protocol::api_keys::{LIST_PARTITION_REASSIGNMENTS, METADATA, SASL_AUTHENTICATE};
use crate::support::budget::Share;

/// The number of pending requests beyond which a connection probably lacks its responses in the capture.
const PIPELINED: usize = 16;
/// The memory in which one message is read even if the tables are full, in bytes.
const MIN_ROOM: usize = 1 << 20;

/// The requests of a connection that wait for their responses, in order.
pub(super) struct Pending(VecDeque<Labeled<'static>>);

impl Pending {
    fn insert(&mut self, labeled: Labeled<'static>) {
        // A request that has waited for a filter on its response can come after later ones.
        let number = labeled.exchange.request.number;
        let place = self.0.partition_point(|earlier| earlier.exchange.request.number < number);
        self.0.insert(place, labeled);
    }
}

impl Events<'_> {
    /// Reads a request, and keeps it until its outcome is known.
    pub(super) fn request(
        &mut self,
        mut labeled: Labeled<'static>,
        message: &Message<'_>,
        names: &TopicNames,
        emit: Observer<'_>,
    ) {
        // A request of an unknown version has no fields.
        if !scan::is_reliable(message) || message.tree.root_layout().is_none() {
            labeled.exchange.details = Details::Other(Vec::new());
        }
        self.read(&mut labeled, message, names);
        let exchange = &mut labeled.exchange;
        exchange.request_transfer = self.transfer(message);
        // With acks=0, no response tells a lost packet from a snap length, which is far more common.
        let has_hole = message.missing > 0 && message.heading.answered;
        exchange.is_request_undelivered = message.interrupted_by.is_some() || message.is_unfinished;
        exchange.is_request_partial = exchange.is_request_undelivered || has_hole;
        exchange.request_end = self.flows.position(exchange.from, exchange.broker);
        if !exchange.request.is_whole {
            exchange.details.drop_truncated_request(exchange.version);
        }
        let number = exchange.connection;
        let in_flight =
            self.connections.get(&number).and_then(|connection| Some(connection.pending.as_ref()?.0.len()));
        exchange.in_flight = in_flight.unwrap_or(0) as u32;
        // The original keeps its labels, by which the response is matched with it.
        let requested = Labeled {
            stage: Stage::Requested,
            exchange: exchange.clone(),
            frame: Cow::Borrowed(message.frame.bytes),
            ..labeled
        };
        self.backlog.push(Step::Exchange(requested), emit);
        if !message.heading.answered {
            return self.complete(labeled, Outcome::NotExpected, emit);
        }
        // In a capture of one direction, requests would otherwise displace everything else. Giving one up is
        // only a loss if its response arrives after all, and is reported then.
        let share = self.budget.limit(Share::Tables);
        if in_flight >= Some(PIPELINED)
            && self.pending_memory > share / 16
            && let Some(oldest) = self.take_oldest(number)
        {
            self.has_forgotten = true;
            self.complete(oldest, Outcome::Unknown, emit);
        }
        match self.connections.get_mut(&number) {
            Some(connection) if self.pending_memory <= share / 2 && self.pending.try_take(labeled.memory) => {
                self.pending_memory += labeled.memory;
                let new =
                    || self.spare.take().unwrap_or_else(|| Box::new(Pending(VecDeque::with_capacity(1))));
                connection.pending.get_or_insert_with(new).insert(labeled);
            }
            _ => {
                self.has_forgotten = true;
                self.complete(labeled, Outcome::Unknown, emit);
            }
        }
    }

    /// Reads the response of an exchange.
    pub(super) fn response<'m>(
        &mut self,
        mut labeled: Labeled<'m>,
        stamp: Stamp,
        message: &Message<'m>,
        names: &TopicNames,
        emit: Observer<'_>,
    ) {
        let exchange = &mut labeled.exchange;
        exchange.response = Some(stamp);
        exchange.is_request_undelivered = false;
        exchange.response_transfer = self.transfer(message);
        exchange.round_trip = self.flows.round_trip(exchange.from, exchange.broker);
        exchange.outcome = if scan::is_reliable(message) { Outcome::Answered } else { Outcome::Malformed };
        if exchange.outcome == Outcome::Answered {
            self.read(&mut labeled, message, names);
        }
        if !labeled.exchange.last().is_whole {
            labeled.exchange.drop_truncated_response();
        }
        if message.is_unfinished || message.interrupted_by.is_some() {
            labeled.exchange.details.drop_undelivered_records();
        }
        if !labeled.is_repeated {
            self.locate(&mut labeled);
        }
        labeled.frame = Cow::Borrowed(message.frame.bytes);
        self.backlog.push(Step::Exchange(labeled), emit);
    }

    fn transfer(&self, message: &Message<'_>) -> Transfer {
        let (first, last) = (message.first.time, message.last.time);
        if first == last {
            return Transfer::default();
        }
        Transfer::new(first, last, self.flows.last_full_window(message.to, message.from))
    }

    /// Adds what a response says about the clusters of endpoints. This cannot wait, since other steps wait for it.
    fn locate(&mut self, labeled: &mut Labeled<'_>) {
        let exchange = &*labeled.exchange;
        let clusters = &mut self.backlog.cluster.clusters;
        match &exchange.details {
            Details::Metadata(metadata) => {
                // A truncated Metadata response has all of its brokers or none.
                let has_brokers =
                    exchange.last().is_whole || exchange.api == METADATA && !metadata.brokers.is_empty();
                if has_brokers && let Some(key) = clusters.describe(exchange, metadata) {
                    labeled.placement = Placement::Cluster(key);
                }
                // Behind a load balancer, the endpoint can lead the next connection to another cluster.
                if let Some(connection) = self.connections.get_mut(&exchange.connection) {
                    connection.placement = clusters.current(connection.placement);
                }
            }
            Details::Coordinators(all) => {
                for found in all.iter().filter(|one| one.key_type == 0 && one.status == Status::Succeeded) {
                    if let Some(endpoint) = found.node.endpoint() {
                        clusters.enter(exchange.client, endpoint);
                    }
                }
            }
            _ => {}
        }
    }

    /// Adds the facts of a message to its exchange.
    fn read(&mut self, labeled: &mut Labeled<'_>, message: &Message<'_>, names: &TopicNames) {
        let exchange = &mut *labeled.exchange;
        let (summary, is_response) = (message.summary, exchange.response.is_some());
        let room = self.budget.available(Share::Tables).max(MIN_ROOM);
        let mut reading = Reading::new(&mut self.backlog.labels, exchange, labeled.placement, names, room);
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
        // Errors come first, in case the room runs out.
        if is_response && summary.error.is_some() {
            exchange.errors =
                refusals::refusals(self.scanner.catalogue, message, names, exchange.api, &mut reading);
        }
        if is_response && exchange.api == SASL_AUTHENTICATE {
            exchange.challenge = scan::challenge(message);
        }
        self.scanner.facts(message, |fact, value| reading.add(exchange, fact, value));
        if !reading.has_room() {
            self.budget.report("some messages were only analyzed in part");
            exchange.response.as_mut().unwrap_or(&mut exchange.request).is_whole = false;
        }
        labeled.memory += reading.memory;
    }

    /// Whether a selected request waits for this response.
    pub(super) fn has_selected_request(&self, response: &Message<'_>) -> bool {
        let connection = self.connections.get(&response.connection);
        let pending = connection.and_then(|connection| connection.pending.as_ref());
        let mut requests = pending.into_iter().flat_map(|all| &all.0).map(|labeled| labeled.exchange.request);
        requests.any(|request| Some(request.number) == response.response_to && request.is_selected)
    }

    /// Takes a pending request by its number, and adds whether it has reached the broker so far.
    pub(super) fn take(&mut self, connection: u64, request: u64) -> Option<Labeled<'static>> {
        let queue = &mut self.connections.get_mut(&connection)?.pending;
        let pending = &mut queue.as_mut()?.0;
        let place = pending.binary_search_by_key(&request, |labeled| labeled.exchange.request.number).ok()?;
        let mut labeled = pending.remove(place)?;
        if pending.is_empty() {
            self.spare = queue.take();
        }
        self.pending.release(labeled.memory);
        self.pending_memory -= labeled.memory;
        let Exchange { from, broker, request_end, .. } = *labeled.exchange;
        labeled.exchange.is_request_undelivered |=
            request_end.is_some_and(|end| self.flows.lacks_acknowledgment(from, broker, end));
        Some(labeled)
    }

    pub(super) fn take_oldest(&mut self, connection: u64) -> Option<Labeled<'static>> {
        let oldest = self.connections.get(&connection)?.pending.as_ref()?.0.front()?;
        self.take(connection, oldest.exchange.request.number)
    }

    /// Completes a request without a response.
    pub(super) fn complete(&mut self, mut labeled: Labeled<'_>, outcome: Outcome, emit: Observer<'_>) {
        labeled.exchange.outcome = outcome;
        self.backlog.push(Step::Exchange(labeled), emit);
    }
}

impl Labeled<'static> {
    /// An exchange that begins with a message, as it will be passed on once it is completed.
    pub fn new(sent: &Sent, api: i16, version: i16, placement: Placement) -> Labeled<'static> {
        Labeled {
            stage: Stage::Completed,
            is_repeated: false,
            exchange: Box::new(Exchange::new(sent, api, version)),
            placement,
            frame: Cow::Borrowed(&[]),
            memory: size_of::<(Exchange, Membership)>(),
        }
    }
}

impl Exchange {
    fn new(sent: &Sent, api: i16, version: i16) -> Exchange {
        Exchange {
            connection: sent.connection,
            client: sent.client,
            cluster: ClusterKey::OTHERS,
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
            is_request_partial: false,
            is_request_undelivered: false,
            request_end: None,
            request_transfer: Transfer::default(),
            response_transfer: Transfer::default(),
            outcome: Outcome::Pending,
            watched_until: None,
            throttle_ms: 0,
            session_lifetime_ms: None,
            challenge: Challenge::Empty,
            errors: Vec::new(),
            node_endpoints: Vec::new(),
            statements: Vec::new(),
            asks_for_all_reassignments: api == LIST_PARTITION_REASSIGNMENTS,
            groups: Vec::new(),
            names_groups: false,
            transactional_id: None,
            details: Details::of(api),
        }
    }
}

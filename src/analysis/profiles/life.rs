//! The steps of a client, from its first connection to its last.

use crate::analysis::Api;
use crate::analysis::cluster::{Cluster, GroupKey, NodeKey, PartitionKey, TopicKey};
use crate::analysis::events::{Closed, Details, Exchange, MemberAction, Membership, Outcome, Sent, Stamp};
use crate::analysis::names::counted;
use crate::capture::{Duration, Period, Side, Time};
use crate::protocol::api_keys::{
    API_VERSIONS, END_TXN, GET_TELEMETRY_SUBSCRIPTIONS, INIT_PRODUCER_ID, METADATA, PUSH_TELEMETRY,
    SASL_AUTHENTICATE,
};
use crate::protocol::error_codes::{
    CONCURRENT_TRANSACTIONS, COORDINATOR_LOAD_IN_PROGRESS, MEMBER_ID_REQUIRED, REBALANCE_IN_PROGRESS,
};

/// A request that takes this long holds its client up, even if it succeeds.
const OVERDUE: Duration = Duration::from_secs(5);
/// The errors that are part of an ordinary start.
const ROUTINE: [i16; 4] =
    [MEMBER_ID_REQUIRED, REBALANCE_IN_PROGRESS, COORDINATOR_LOAD_IN_PROGRESS, CONCURRENT_TRANSACTIONS];

/// The part that a client plays.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub enum ClientRole {
    /// It sends records, or asks for a producer id.
    Producer,
    /// It fetches records, or is a member of a group.
    Consumer,
    /// It does both.
    ProducerAndConsumer,
    /// A broker that fetches as a follower.
    Replica,
    /// A tool, a probe, or a client that has not begun its work.
    #[default]
    Other,
}

/// The state of a client at the end of the capture.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub enum ClientEnd {
    /// The capture does not show the end of all its connections.
    #[default]
    Connected,
    /// It left its group.
    LeftGroup,
    /// It closed its connections.
    Closed,
    /// It closed its connections while it was a member of a group.
    ClosedWithoutLeaving,
    /// The broker closed its last connection.
    ClosedByBroker,
}

impl ClientRole {
    /// The role in words.
    pub fn name(self) -> &'static str {
        match self {
            ClientRole::Producer => "producer",
            ClientRole::Consumer => "consumer",
            ClientRole::ProducerAndConsumer => "producer and consumer",
            ClientRole::Replica => "replica",
            ClientRole::Other => "other",
        }
    }
}

impl ClientEnd {
    /// The state in words.
    pub fn name(self) -> &'static str {
        match self {
            ClientEnd::Connected => "stayed connected",
            ClientEnd::LeftGroup => "left its group",
            ClientEnd::Closed => "closed its connections",
            ClientEnd::ClosedWithoutLeaving => "closed its connections without leaving its group",
            ClientEnd::ClosedByBroker => "was disconnected by the broker",
        }
    }
}

/// The requests of one kind.
#[derive(Clone, Default)]
pub(in crate::analysis) struct Work {
    pub requests: u64,
    pub records: u64,
    /// The time of the last request.
    pub last: Option<Time>,
}

#[derive(Clone, Copy)]
pub(in crate::analysis) struct Assignment {
    pub response: Stamp,
    pub first: PartitionKey,
    pub count: usize,
}

/// The Produce requests whose responses the client did not wait for, since the last one that it did.
#[derive(Clone, Copy)]
pub(in crate::analysis) struct Abandoned {
    pub request: Stamp,
    pub records: u64,
}

/// What the first request with records, offsets or an identity says about the process that sends it.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum Start {
    #[default]
    Undecided,
    /// It asks for a producer id, or joins without a member id.
    Anew,
    /// It has a producer id or a member id from before.
    Resumed,
    /// It uses neither.
    Anonymous,
}

impl Start {
    fn of(exchange: &Exchange) -> Start {
        match &exchange.details {
            Details::Transaction(_) if exchange.api == INIT_PRODUCER_ID => Start::Anew,
            Details::Membership(member) if member.is_new => Start::Anew,
            Details::Transaction(_) | Details::Membership(_) => Start::Resumed,
            Details::Commit(offsets) if !offsets.member_id.is_empty() => Start::Resumed,
            Details::Produce(_) if exchange.details.producer().is_some() => Start::Resumed,
            Details::Produce(_) | Details::Fetch(_) | Details::Commit(_) => Start::Anonymous,
            _ => Start::Undecided,
        }
    }
}

#[derive(Clone, Default)]
pub(in crate::analysis) struct Life {
    pub(super) start: Start,
    /// Whether a filter or a limit has left out some of its messages.
    pub is_partial: bool,
    pub first: Stamp,
    /// Whether its first message asks for versions or metadata, as on a new connection.
    pub(super) is_first_greeting: bool,
    /// Its last message.
    pub last: Stamp,
    pub requests: u64,
    pub connections: u64,
    pub(super) newest_connection: u64,
    ended_connections: u64,
    last_end: Option<(Time, Side)>,
    /// The first topic that it asked for by name, or subscribed to.
    pub topic: Option<TopicKey>,
    pub group: Option<GroupKey>,
    /// The last group coordinator that it has looked up.
    pub coordinator: Option<NodeKey>,
    pub has_producer_id: bool,
    pub has_asked_to_join: bool,
    /// Whether a coordinator has sent it an assignment, even an empty one.
    pub has_joined: bool,
    is_member: bool,
    has_left: bool,
    /// Whether it has left only for a while, as a static member.
    pub has_paused: bool,
    is_replica: bool,
    /// Whether it has sent requests that tools send, or has looked up offsets.
    pub has_other_requests: bool,
    pub was_refused: bool,
    /// The last time at which a request had failed or was still overdue, and the oldest request that is still pending.
    last_failure: Option<Time>,
    pending_since: Option<Time>,
    /// The end of the last wait that a quota has imposed.
    pub throttled_until: Option<Time>,
    pub assignment: Option<Assignment>,
    pub produced: Work,
    pub fetched: Work,
    pub committed: Work,
    /// The most requests that waited for a response on the connection of a Produce request, including itself.
    pub most_in_flight: u32,
    pub transactions: u64,
    /// The number of records since it last ended a transaction.
    pub records_in_transaction: u64,
    /// The time up to which it had a Fetch request at a broker.
    pub fetched_until: Option<Time>,
    /// The time of the first response with records for it.
    pub first_records: Option<Time>,
    pub last_records: Option<Time>,
    /// Whether the last response with records left none behind in its partitions.
    pub has_reached_end: bool,
    /// The time of the last commit that a transaction made for it, which can be that of another client.
    pub committed_in_transaction: Option<Time>,
    /// Whether it has an instance id, and so does not leave its group when it is closed (KIP-345).
    pub is_static: bool,
    /// The time of the last commit that moved an offset forward.
    pub advanced: Option<Time>,
    abandoned: Option<Abandoned>,
    /// The last answered Produce request, and the earliest time at which a reaction to its response can show.
    answered: Option<(Abandoned, Time)>,
}

impl Assignment {
    /// Its partitions in a sentence.
    pub fn name(&self, cluster: &Cluster) -> String {
        let first = cluster.partition_name(self.first);
        if self.count == 1 {
            first
        } else {
            format!("{first} and {}", counted(self.count - 1, "more partition"))
        }
    }
}

impl Work {
    fn add(&mut self, exchange: &Exchange, records: u64) {
        self.requests += 1;
        self.records = self.records.saturating_add(records);
        self.last = self.last.max(exchange.request.time);
    }
}

impl Life {
    pub fn role(&self) -> ClientRole {
        let produces = self.produced.requests > 0 || self.has_producer_id;
        match (produces, self.fetched.requests > 0 || self.is_member || self.has_left) {
            _ if self.is_replica => ClientRole::Replica,
            (true, true) => ClientRole::ProducerAndConsumer,
            (true, false) => ClientRole::Producer,
            (false, true) => ClientRole::Consumer,
            (false, false) => ClientRole::Other,
        }
    }

    /// The end of its last connection, if all have ended.
    pub fn ended_at(&self) -> Option<Time> {
        self.last_end.filter(|_| self.ended_connections >= self.connections).map(|(time, _)| time)
    }

    pub fn end(&self) -> ClientEnd {
        if self.has_left { ClientEnd::LeftGroup } else { self.end_of_connections() }
    }

    pub fn end_of_connections(&self) -> ClientEnd {
        match self.ended_at().and(self.last_end) {
            None => ClientEnd::Connected,
            Some((_, Side::Broker)) => ClientEnd::ClosedByBroker,
            Some(_) if self.is_member => ClientEnd::ClosedWithoutLeaving,
            Some(_) => ClientEnd::Closed,
        }
    }

    /// The last records of a client that has ended, if it cannot have seen their acknowledgment.
    pub fn abandoned(&self) -> Option<Abandoned> {
        let end = self.ended_at()?;
        let answered = self.answered.map(|(sent, _)| sent.request.number);
        let unanswered = self.abandoned.filter(|sent| Some(sent.request.number) > answered);
        unanswered.or(self.answered.filter(|(_, seen)| end < *seen).map(|(sent, _)| sent))
    }

    /// Whether it has sent or fetched records, or has committed any.
    pub fn has_worked(&self) -> bool {
        self.produced.requests + self.fetched.requests + self.committed.records > 0
    }

    /// Whether it has worked, and has left neither records without a response nor a transaction open.
    pub(super) fn has_finished(&self) -> bool {
        self.has_worked() && self.records_in_transaction == 0 && self.abandoned().is_none()
    }

    /// Whether it has closed all its connections, and not just the one with which it found the brokers. The end
    /// of `closing` of them has not been added yet.
    pub(super) fn may_be_over(&self, closing: u64) -> bool {
        let is_by_client = closing > 0 || matches!(self.last_end, Some((_, Side::Client)));
        self.open_connections() <= closing && is_by_client && self.start != Start::Undecided
    }

    /// Ends the connections that its client is closing. Returns their number.
    pub(super) fn hang_up(&mut self, time: Option<Time>) -> u64 {
        let open = self.open_connections();
        if open > 0 {
            self.ended_connections = self.connections;
            self.last_end = time.map(|time| (time, Side::Client));
        }
        open
    }

    fn open_connections(&self) -> u64 {
        self.connections.saturating_sub(self.ended_connections)
    }

    pub(super) fn connected(&mut self, sent: &Sent) {
        if self.connections == 0 {
            self.first = sent.stamp;
            self.is_first_greeting = matches!(sent.api, Api::Known { key: API_VERSIONS | METADATA, .. });
        }
        self.connections += 1;
        self.newest_connection = self.newest_connection.max(sent.connection);
    }

    pub(super) fn closed(&mut self, closed: &Closed<'_>) {
        let Some((time, end)) = closed.time().zip(closed.connection.end) else { return };
        self.ended_connections += 1;
        if self.last_end.is_none_or(|(last, _)| last <= time) {
            self.last_end = Some((time, end.by));
        }
    }

    pub(super) fn completed(&mut self, exchange: &Exchange, records: u64) {
        self.requests += 1;
        if self.start == Start::Undecided {
            self.start = Start::of(exchange);
        }
        if exchange.last().number > self.last.number {
            self.last = exchange.last();
        }
        match &exchange.details {
            // Clients try the newest version first, and expect a refusal.
            Details::Versions(_) => return,
            Details::Produce(_) => self.sent_records(exchange, records),
            Details::Fetch(fetch) => {
                self.fetched.add(exchange, records);
                self.is_replica |= fetch.replica.is_some();
                if records > 0 {
                    self.last_records = exchange.last().time;
                    self.first_records = self.first_records.or(self.last_records);
                    let mut rows = fetch.partitions.iter().filter(|row| row.delivered > 0);
                    self.has_reached_end = rows.all(|row| row.next_offset >= row.high_watermark);
                }
                let wait = if exchange.outcome == Outcome::Pending { Duration::MAX } else { Duration::ZERO };
                self.fetched_until = self.fetched_until.max(exchange.last().time.map(|time| time + wait));
            }
            Details::Commit(_) => {
                self.committed.add(exchange, records);
                self.group = exchange.group().or(self.group);
                self.advanced = self.advanced.max(exchange.request.time.filter(|_| records > 0));
            }
            Details::Metadata(metadata) if !metadata.is_for_all_topics => {
                self.topic = self.topic.or(metadata.topics.first().map(|one| one.topic));
            }
            Details::Coordinators(all) => {
                if let Some(found) = all.iter().find(|one| one.key_type == 0) {
                    self.coordinator = Some(NodeKey { cluster: exchange.cluster, id: found.node.id });
                }
            }
            Details::Membership(member) if !member.is_removal => self.member(exchange, member),
            Details::Transaction(_) if exchange.api == END_TXN => {
                self.transactions += u64::from(exchange.succeeded());
                self.records_in_transaction = 0;
            }
            Details::Transaction(_) => self.has_producer_id |= exchange.api == INIT_PRODUCER_ID,
            Details::Metadata(_) | Details::Handshake(_) => {}
            _ if matches!(exchange.api, SASL_AUTHENTICATE | GET_TELEMETRY_SUBSCRIPTIONS | PUSH_TELEMETRY) => {
            }
            _ => self.has_other_requests = true,
        }
        if exchange.throttle_ms > 0 {
            let wait = Duration::from_millis(exchange.throttle_ms.into());
            self.throttled_until = self.throttled_until.max(exchange.last().time.map(|time| time + wait));
        }
        self.add_outcome(exchange);
        self.was_refused =
            self.was_refused || exchange.errors.iter().any(|error| !ROUTINE.contains(&error.code));
    }

    fn add_outcome(&mut self, exchange: &Exchange) {
        let sent = exchange.request.time;
        let failed_at = match exchange.outcome {
            Outcome::NotExpected => return,
            Outcome::Answered if exchange.errors.is_empty() && exchange.latency() < Some(OVERDUE) => return,
            Outcome::Pending => {
                self.pending_since = self.pending_since.into_iter().chain(sent).min();
                return;
            }
            Outcome::Unanswered(Some(end)) => {
                sent.map(|sent| sent + Duration::from_nanos(end.after.unwrap_or(0)))
            }
            _ => exchange.last().time,
        };
        self.last_failure = self.last_failure.max(failed_at);
    }

    /// The time up to `end` in which all of its requests succeeded, if there were any.
    pub fn success_until(&self, end: Option<Time>) -> Option<Period> {
        let period = Period::new(self.last_failure.or(self.first.time)?, end?);
        let is_waiting = self.pending_since.is_some_and(|since| period.end - since >= OVERDUE);
        (!is_waiting && !self.is_partial && self.last.time > Some(period.start)).then_some(period)
    }

    fn sent_records(&mut self, exchange: &Exchange, records: u64) {
        /// A client that closes later than this has given up on a slow broker.
        const AT_ONCE: Duration = Duration::from_millis(250);
        self.produced.add(exchange, records);
        self.most_in_flight = self.most_in_flight.max(exchange.in_flight.saturating_add(1));
        if exchange.transactional_id.is_some() {
            self.records_in_transaction += records;
        }
        let sent = Abandoned { request: exchange.request, records };
        match (exchange.outcome, exchange.response.and_then(|response| response.time)) {
            (Outcome::Unanswered(Some(end)), _)
                if end.by == Side::Client
                    && end.after.is_none_or(|wait| Duration::from_nanos(wait) < AT_ONCE) =>
            {
                let records = records + self.abandoned.map_or(0, |earlier| earlier.records);
                self.abandoned = Some(Abandoned { records, ..sent });
            }
            (_, Some(time)) => {
                let leg = exchange.round_trip.client_leg().filter(|_| exchange.round_trip.is_exact);
                (self.abandoned, self.answered) = (None, Some((sent, time + leg.unwrap_or_default() / 2)));
            }
            _ => {}
        }
    }

    fn member(&mut self, exchange: &Exchange, member: &Membership) {
        self.group = exchange.group().or(self.group);
        self.is_static |= member.member.instance_id.is_some();
        self.has_asked_to_join |= member.action == MemberAction::Joins;
        // A request without a response can be completed after the one with which the member left.
        if member.action == MemberAction::Leaves || exchange.response.is_some() || !self.has_left {
            self.has_left = member.action == MemberAction::Leaves;
            self.has_paused = member.is_pause();
            self.is_member = !self.has_left;
        }
        self.topic = member.member.subscription.iter().flatten().next().copied().or(self.topic);
        if !exchange.succeeded() || self.has_left {
            return;
        }
        self.has_joined |= member.action != MemberAction::Joins;
        if let Some(partitions) = &member.member.assignment {
            let (response, count) = (exchange.last(), partitions.len());
            self.assignment = partitions.first().map(|first| Assignment { response, first: *first, count });
        }
    }
}

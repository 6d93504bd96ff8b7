//! Transactional ids, their open transactions, and the offsets that these will commit.

use super::{ClientKey, Cluster, ClusterKey, GroupKey, Known, PartitionKey, TransactionKey, UNKNOWN, table};
use crate::analysis::events::{
    Details, Exchange, Producer, Stamp, Status, TransactionAction, TransactionStep,
};
use crate::capture::{Duration, Time, elapsed};
use crate::protocol::api_keys::{END_TXN, INIT_PRODUCER_ID};
use crate::support::budget::Table;

/// The default of transaction.timeout.ms.
const DEFAULT_TIMEOUT_MS: i32 = 60_000;
/// From this version on, each transaction has an epoch of its own (KIP-890).
const END_TXN_BUMPS_EPOCH: i16 = 5;

/// The state of a transactional id.
#[derive(Debug)]
pub struct Transaction {
    pub producer: Option<Producer>,
    pub timeout_ms: Option<i32>,
    /// The first request of the open transaction.
    pub open: Option<Stamp>,
    /// The first offset of the open transaction in each of its partitions.
    pub first_offsets: Table<PartitionKey, i64>,
    /// The last request that belongs to a transaction.
    pub last_write: Option<Write>,
    /// The longest time between two writes of the open transaction.
    pause: Duration,
    /// The number of transactions that have ended, and the longest of them.
    ended: u64,
    pub longest: Option<LongestTransaction>,
    /// The last transaction that is known to have been aborted after its timeout.
    timed_out: Option<Stamp>,
    /// Whether the open transaction has an EndTxn request with an unknown result.
    is_ending: bool,
    /// The producer in the response to the last EndTxn request.
    successor: Option<Producer>,
    /// The number of the last message that ended a transaction by its markers.
    marked: u64,
    /// Whether a producer has asked to start since the last write. The abort markers precede its success.
    pub(super) is_restarting: bool,
    offsets: Table<(GroupKey, PartitionKey), i64>,
}

#[derive(Debug)]
pub struct LongestTransaction {
    /// The time until the capture showed its end.
    length: Duration,
    pub first_offsets: Table<PartitionKey, i64>,
    pub activity: TransactionActivity,
}

/// What tells a hanging transaction from a long one.
#[derive(Clone, Copy, Debug)]
pub struct TransactionActivity {
    pub last_write: Write,
    /// The longest time between two of its writes.
    pub pause: Duration,
    /// The length of the producer's longest earlier transaction.
    pub usual: Option<Duration>,
}

/// A request in a transaction, with the time of its response.
#[derive(Clone, Copy, Debug)]
pub struct Write {
    pub client: ClientKey,
    pub time: Option<Time>,
}

/// The state of a transaction for which neither EndTxn nor a marker was seen.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Fate {
    Open,
    /// The coordinator has aborted it after its timeout.
    TimedOut,
    /// It has ended in an unknown way, or the capture lacks packets in which it may have.
    Unknown,
}

/// A transaction that has ended.
#[derive(Clone, Copy, Debug)]
pub(in crate::analysis) struct Ended {
    /// Its first request, if that was captured.
    pub began: Option<Stamp>,
    /// Whether it is certain to have lasted from then until now. A missed EndTxn joins two transactions.
    pub has_duration: bool,
    pub key: TransactionKey,
    /// `None` if it is unknown: its producer started again, or continues with another epoch.
    pub is_commit: Option<bool>,
    /// Whether its producer started again.
    pub is_abandoned: bool,
}

impl Transaction {
    /// The activity of the open transaction.
    pub fn activity(&self) -> Option<TransactionActivity> {
        // Unless the producer starts in the capture, its first transaction can have begun long before.
        let has_whole = self.ended > 1 || self.timeout_ms.is_some();
        let usual = if has_whole { self.longest.as_ref().map(|longest| longest.length) } else { None };
        Some(TransactionActivity { last_write: self.last_write?, pause: self.pause, usual })
    }

    /// The age of the open transaction when a last stable offset last showed it.
    pub fn last_seen_age(&self, cluster: &Cluster) -> Option<Duration> {
        let seen = self.first_offsets.iter().filter_map(|(partition, first)| {
            cluster.last_stable_offset(*partition).filter(|stable| stable.value == *first)?.time
        });
        elapsed(self.open?.time, seen.max())
    }

    /// The age that the open transaction is known to have reached.
    pub fn age(&self, cluster: &Cluster) -> Option<Duration> {
        let began = self.open?.time;
        let seen = self.last_seen_age(cluster);
        // Only traffic to the coordinator shows that there was no EndTxn.
        let has_coordinator = self.successor.is_some() || self.timeout_ms.is_some();
        if !has_coordinator
            || self.fate(cluster) != Some(Fate::Open)
            || !cluster.coverage().has_all_messages(self.writer()?, began, None::<Time>)
        {
            return seen;
        }
        // The coordinator aborts it after its timeout, mostly without a trace in the capture.
        seen.max(elapsed(began, cluster.last_packet()).min(Some(self.timeout())))
    }

    pub fn timeout(&self) -> Duration {
        Duration::from_millis(self.timeout_ms.unwrap_or(DEFAULT_TIMEOUT_MS).into())
    }

    /// The client that has last written in a transaction, if any has.
    pub fn writer(&self) -> Option<ClientKey> {
        self.last_write.map(|write| write.client)
    }

    /// The fate of the open transaction, if there is one.
    pub fn fate(&self, cluster: &Cluster) -> Option<Fate> {
        self.open?;
        let passed = self.first_offsets.iter().filter_map(|(partition, first)| {
            cluster.last_stable_offset(*partition).filter(|stable| stable.value > *first)
        });
        let Write { client, time } = self.last_write?;
        Some(match passed.map(|stable| stable.time).min() {
            Some(time) if self.has_expired(time, cluster) => Fate::TimedOut,
            None if !self.is_ending && cluster.coverage().has_all_messages(client, time, None::<Time>) => {
                Fate::Open
            }
            _ => Fate::Unknown,
        })
    }

    /// The first request of the last transaction that the coordinator has aborted after its timeout.
    pub fn timed_out(&self, cluster: &Cluster) -> Option<Stamp> {
        self.open.filter(|_| self.fate(cluster) == Some(Fate::TimedOut)).or(self.timed_out)
    }

    /// Whether the open transaction had outlasted its timeout at a time, and its producer had not tried to end it.
    /// The timeout is only known from a request to the coordinator, so EndTxn would be in the capture too.
    fn has_expired(&self, time: Option<Time>, cluster: &Cluster) -> bool {
        let (Some(began), Some(time), Some(timeout_ms)) =
            (self.open.and_then(|open| open.time), time, self.timeout_ms)
        else {
            return false;
        };
        (time - began).as_millis() >= timeout_ms.into()
            && !self.is_ending
            && self.writer().is_some_and(|client| cluster.coverage().has_all_messages(client, began, time))
    }
}

impl Cluster {
    pub fn transactional_id(&self, key: TransactionKey) -> &str {
        self.transactions.name(key.0).map_or(UNKNOWN, |scoped| &scoped.name)
    }

    pub fn transaction(&self, key: TransactionKey) -> Option<&Transaction> {
        self.transactions.get(key.0)
    }

    pub fn transactions(&self) -> impl Iterator<Item = (TransactionKey, &Transaction)> {
        self.transactions.iter().map(|(key, transaction)| (TransactionKey(key), transaction))
    }

    /// The transactional id that has a producer id.
    pub fn transaction_of(&self, cluster: ClusterKey, producer_id: i64) -> Option<TransactionKey> {
        self.producers.get(&(cluster, producer_id)).copied()
    }

    /// The transactions whose end the last completed exchange showed.
    pub(in crate::analysis) fn ended(&self) -> &[Ended] {
        &self.ended
    }

    pub(in crate::analysis) fn transaction_named(&mut self, cluster: ClusterKey, id: &str) -> TransactionKey {
        let new = || {
            let (first_offsets, offsets) = (table(&self.budget), table(&self.budget));
            Transaction {
                producer: None,
                timeout_ms: None,
                open: None,
                first_offsets,
                last_write: None,
                pause: Duration::ZERO,
                ended: 0,
                longest: None,
                timed_out: None,
                is_ending: false,
                successor: None,
                marked: 0,
                is_restarting: false,
                offsets,
            }
        };
        TransactionKey(self.transactions.scoped_key(cluster, id, new))
    }

    pub(super) fn add_to_transactions(&mut self, exchange: &Exchange) {
        self.ended.clear();
        match (&exchange.details, exchange.transactional_id) {
            (Details::Produce(produce), Some(key)) => {
                for row in produce.partitions.iter().filter(|row| row.status == Status::Succeeded) {
                    if let Some((state, offset)) = self.begin(key, exchange).zip(row.base_offset) {
                        state.first_offsets.get_or_insert_with(&row.partition, || (row.partition, offset));
                    }
                }
            }
            (Details::Commit(offsets), Some(key)) => {
                for row in offsets.partitions.iter().filter(|row| row.status == Status::Succeeded) {
                    if let Some((state, offset)) = self.begin(key, exchange).zip(row.offset) {
                        state.offsets.insert((row.group, row.partition), offset);
                    }
                }
            }
            (Details::Transaction(steps), _) if exchange.succeeded() && exchange.request.is_whole => {
                steps.iter().for_each(|step| self.add_step(step, exchange));
            }
            (_, Some(key)) if exchange.api == END_TXN && exchange.errors.is_empty() => {
                if exchange.succeeded() && self.transaction(key).is_some_and(|state| state.open.is_some()) {
                    self.end(key, None, exchange);
                } else if let Some(state) = self.transactions.get_mut(key.0) {
                    state.is_ending = state.open.is_some_and(|open| open.number < exchange.request.number);
                }
            }
            // EndTxn goes to the coordinator, which need not be in the capture.
            (Details::Fetch(fetch), _) => {
                for row in &fetch.partitions {
                    for marker in &row.markers {
                        if let Some(key) = self.transaction_of(exchange.cluster, marker.producer_id)
                            && let Some(state) = self.transaction(key)
                            && state
                                .first_offsets
                                .get(&row.partition)
                                .is_some_and(|first| *first < marker.offset)
                        {
                            self.end(key, Some(marker.is_commit), exchange);
                        }
                    }
                }
            }
            _ => {}
        }
    }

    fn add_step(&mut self, step: &TransactionStep, exchange: &Exchange) {
        let Some(key) =
            exchange.transactional_id.or_else(|| self.transaction_of(exchange.cluster, step.producer?.id))
        else {
            return;
        };
        let Some(state) = self.transactions.get_mut(key.0) else { return };
        let request = exchange.request.number;
        match step.action {
            TransactionAction::Initializes => {
                if state.open.is_some() {
                    self.end(key, None, exchange);
                }
                if let Some(state) = self.transactions.get_mut(key.0) {
                    state.timeout_ms = step.timeout_ms;
                }
                self.set_producer(key, step.producer);
            }
            TransactionAction::Ends => {
                let before = std::mem::replace(&mut state.successor, step.producer);
                let is_retry = exchange.version >= END_TXN_BUMPS_EPOCH
                    && state.open.is_none()
                    && before.is_some()
                    && before == step.producer;
                // Its markers can overtake the response.
                if state.marked < request && !is_retry {
                    self.end(key, Some(step.is_commit), exchange);
                }
                self.set_producer(key, step.producer);
            }
            TransactionAction::Marks if state.open.is_some_and(|open| open.number < request) => {
                self.end(key, Some(step.is_commit), exchange);
            }
            _ if exchange.transactional_id.is_some() => _ = self.begin(key, exchange),
            _ => {}
        }
    }

    fn set_producer(&mut self, key: TransactionKey, producer: Option<Producer>) {
        if let Some((state, producer)) = self.transactions.get_mut(key.0).zip(producer)
            && state.producer.replace(producer) != Some(producer)
        {
            self.producers.insert((self.cluster_of_transaction(key), producer.id), key);
        }
    }

    /// Opens a transaction unless one is open. Since KIP-890, any write does that.
    fn begin(&mut self, key: TransactionKey, exchange: &Exchange) -> Option<&mut Transaction> {
        let (state, producer) = (self.transaction(key)?, exchange.details.producer());
        let is_next =
            state.is_ending || state.producer.zip(producer).is_some_and(|(known, new)| known != new);
        if state.open.is_some() && is_next {
            self.end(key, None, exchange);
        }
        self.set_producer(key, producer);
        let state = self.transactions.get_mut(key.0)?;
        state.is_restarting = false;
        let pause = elapsed(state.last_write.and_then(|write| write.time), exchange.request.time);
        state.pause =
            if state.open.is_some() { state.pause.max(pause.unwrap_or_default()) } else { Duration::ZERO };
        state.last_write = Some(Write { client: exchange.client, time: exchange.last().time });
        state.open.get_or_insert(exchange.request);
        Some(state)
    }

    fn end(&mut self, key: TransactionKey, is_commit: Option<bool>, exchange: &Exchange) {
        let Some(state) = self.transaction(key) else { return };
        let now = exchange.last().time;
        let fate = if is_commit.is_none() && exchange.api != END_TXN { state.fate(self) } else { None };
        let is_abort_marker = is_commit == Some(false) && exchange.transactional_id.is_none();
        let has_timed_out = !state.is_restarting
            && (fate == Some(Fate::TimedOut) || is_abort_marker && state.has_expired(now, self));
        let is_observed =
            |from| state.writer().is_some_and(|client| self.coverage().has_all_messages(client, from, now));
        let is_abandoned = (exchange.api == INIT_PRODUCER_ID || state.is_restarting && is_abort_marker)
            && !state.is_ending
            && is_observed(state.last_write.and_then(|write| write.time));
        let is_commit = if has_timed_out { Some(false) } else { is_commit };
        let has_duration =
            fate.is_none() && !state.is_ending && state.open.is_some_and(|open| is_observed(open.time));
        let Some(state) = self.transactions.get_mut(key.0) else { return };
        let began = state.open.take();
        self.ended.push(Ended { key, began, has_duration, is_commit, is_abandoned });
        state.timed_out = began.filter(|_| has_timed_out).or(state.timed_out);
        state.is_ending = false;
        if let Some((length, activity)) =
            elapsed(began.and_then(|began| began.time), now).zip(state.activity())
        {
            state.ended += 1;
            if state.longest.as_ref().is_none_or(|longest| longest.length < length) {
                let first_offsets = std::mem::replace(&mut state.first_offsets, table(&self.budget));
                state.longest = Some(LongestTransaction { length, first_offsets, activity });
            }
        }
        state.first_offsets.take();
        if exchange.transactional_id.is_none() {
            state.marked = exchange.last().number;
        }
        for ((group, partition), offset) in state.offsets.take() {
            if is_commit == Some(true) {
                self.commit(group, partition, Some(Known::new(offset, exchange.last())));
            }
        }
    }
}

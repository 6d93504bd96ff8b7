//! Transactional ids, their open transactions, and the offsets that these will commit.

use super::{Cluster, ClusterKey, GroupKey, Known, PartitionKey, TransactionKey, UNKNOWN, table};
use crate::analysis::api_keys::INIT_PRODUCER_ID;
use crate::analysis::events::{
    Details, Exchange, Producer, Stamp, Status, TransactionAction, TransactionStep,
};
use crate::budget::Table;

/// The state of a transactional id.
#[derive(Debug)]
pub struct Transaction {
    pub producer: Option<Producer>,
    pub timeout_ms: Option<i32>,
    /// The first request of the open transaction.
    pub open: Option<Stamp>,
    /// The first offset of the open transaction in each of its partitions.
    pub first_offsets: Table<PartitionKey, i64>,

    /// The number of the last message that ended a transaction by its markers.
    marked: u64,
    /// Whether a producer has asked to start since the last write. The abort markers precede its success.
    pub(super) is_restarting: bool,
    offsets: Table<(GroupKey, PartitionKey), i64>,
}

/// A transaction that has ended.
#[derive(Clone, Copy, Debug)]
pub(in crate::analysis) struct Ended {
    /// Its first request, if that was captured.
    pub began: Option<Stamp>,
    pub key: TransactionKey,
    /// `None` if it is unknown: its producer started again, or continues with another epoch.
    pub is_commit: Option<bool>,
    /// Whether its producer started again.
    pub is_abandoned: bool,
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

    pub(super) fn transaction_named(&mut self, cluster: ClusterKey, id: &str) -> TransactionKey {
        let new = || {
            let (first_offsets, offsets) = (table(&self.budget), table(&self.budget));
            Transaction {
                producer: None,
                timeout_ms: None,
                open: None,
                first_offsets,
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
                state.timeout_ms = step.timeout_ms;
                if state.open.is_some() {
                    self.end(key, None, exchange);
                }
                self.set_producer(key, step.producer);
            }
            TransactionAction::Ends => {
                // Its markers can overtake the response.
                if state.marked < request {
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
        if state.open.is_some() && state.producer.zip(producer).is_some_and(|(known, new)| known != new) {
            self.end(key, None, exchange);
        }
        self.set_producer(key, producer);
        let state = self.transactions.get_mut(key.0)?;
        state.is_restarting = false;
        state.open.get_or_insert(exchange.request);
        Some(state)
    }

    fn end(&mut self, key: TransactionKey, is_commit: Option<bool>, exchange: &Exchange) {
        let Some(state) = self.transactions.get_mut(key.0) else { return };
        let is_abandoned = exchange.api == INIT_PRODUCER_ID
            || state.is_restarting && is_commit == Some(false) && exchange.transactional_id.is_none();
        let is_commit = is_commit.filter(|_| !is_abandoned);
        self.ended.push(Ended { key, began: state.open.take(), is_commit, is_abandoned });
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

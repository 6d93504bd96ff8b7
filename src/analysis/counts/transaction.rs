//! The counts of a transactional id.

use super::Counter;
use crate::analysis::Table;
use crate::analysis::cluster::{Cluster, Fate, TransactionKey};
use crate::analysis::events::{Details, Event, Exchange, TransactionAction};
use crate::analysis::ledger::Ledger;
use crate::analysis::rows::{Counts, RowLimit, Rows};
use crate::capture::Duration;
use crate::protocol::api_keys::INIT_PRODUCER_ID;
use crate::support::budget::Budget;

/// The counts of a transactional id.
#[derive(Default, Debug)]
#[non_exhaustive]
pub struct TransactionCounts {
    /// The cluster, if the capture has several: its id, or else the address of a broker.
    pub cluster: Option<String>,
    /// The last producer id and its epoch.
    pub producer: Option<[i64; 2]>,
    /// The number of times that a producer has started with it.
    pub starts: u64,
    /// The number of committed transactions.
    pub committed: u64,
    /// The number of transactions that were aborted, by their producer or by the coordinator.
    pub aborted: u64,
    /// The number of transactions that were still open at the end, or when the producer started again if no abort marker
    /// follows.
    pub open: u64,
    /// The number of transactions whose outcome the capture does not show.
    pub unknown: u64,
    /// The duration of the longest transaction, in nanoseconds: from its first request to the one that ends it.
    /// An open transaction counts with the age that it is known to have reached.
    pub longest: Option<i64>,
    /// The number of records that were not refused.
    pub records: u64,
    /// The size of their record batches, in bytes.
    pub bytes: u64,
    /// The number of responses with an error code.
    pub errors: u64,
}

impl Counts for TransactionCounts {
    fn merge(&mut self, other: &TransactionCounts) {
        self.starts += other.starts;
        self.committed += other.committed;
        self.aborted += other.aborted;
        self.open += other.open;
        self.unknown += other.unknown;
        self.longest = self.longest.max(other.longest);
        self.records += other.records;
        self.bytes += other.bytes;
        self.errors += other.errors;
    }

    fn rank(&self) -> impl Ord {
        [self.committed + self.aborted + self.open, self.records]
    }

    fn errors(&self) -> u64 {
        self.errors
    }
}

/// Counts the transactions of each transactional id.
pub(super) struct Transactions(Rows<TransactionKey, TransactionCounts>);

impl Transactions {
    pub fn new(budget: &Budget) -> Transactions {
        Transactions(Rows::new(budget))
    }

    /// The coordinator aborts what a producer has left open when it starts again. A consumer gets the marker later.
    fn add_late_markers(&mut self, exchange: &Exchange, cluster: &Cluster) {
        let mut producers = Vec::new();
        match &exchange.details {
            Details::Fetch(fetch) => {
                let markers = fetch.partitions.iter().flat_map(|row| &row.markers);
                producers.extend(markers.filter(|marker| !marker.is_commit).map(|marker| marker.producer_id));
            }
            Details::Transaction(steps) => {
                let aborts =
                    steps.iter().filter(|step| step.action == TransactionAction::Marks && !step.is_commit);
                producers.extend(aborts.filter_map(|step| step.producer).map(|producer| producer.id));
            }
            _ => {}
        }
        for key in producers.into_iter().filter_map(|id| cluster.transaction_of(exchange.cluster, id)) {
            if let Some(counts) = self.0.table.get_mut(&key)
                && counts.open > 0
            {
                counts.open -= 1;
                counts.aborted += 1;
            }
        }
    }
}

impl Counter for Transactions {
    fn event(&mut self, event: &Event<'_>, cluster: &Cluster) {
        let (Event::Completed(exchange, _) | Event::Unmatched(exchange, _)) = event else { return };
        self.add_late_markers(exchange, cluster);
        let key = exchange.transactional_id.filter(|_| exchange.is_selected());
        for ended in cluster
            .ended()
            .iter()
            .filter(|ended| key.is_some() || ended.began.is_some_and(|began| began.is_selected))
        {
            let counts = self.0.counts(&ended.key);
            match ended.is_commit {
                Some(true) => counts.committed += 1,
                Some(false) => counts.aborted += 1,
                None if ended.is_abandoned => counts.open += 1,
                None => counts.unknown += 1,
            }
            let end =
                if let Details::Fetch(_) = exchange.details { exchange.last() } else { exchange.request };
            let times = ended
                .is_commit
                .and(ended.began)
                .filter(|_| ended.has_duration)
                .and_then(|began| began.time.zip(end.time));
            counts.longest = counts.longest.max(times.map(|(begin, end)| (end - begin).as_nanos()));
        }
        let Some(counts) = key.map(|key| self.0.counts(&key)) else { return };
        counts.errors += u64::from(exchange.has_counted_error());
        counts.starts += u64::from(exchange.api == INIT_PRODUCER_ID && exchange.succeeded());
        if let Some(producer) = exchange.details.producer()
            && (exchange.succeeded() || counts.producer.is_none())
        {
            counts.producer = Some([producer.id, producer.epoch.into()]);
        }
        if let Details::Produce(produce) = &exchange.details {
            for row in produce.partitions.iter().filter(|row| exchange.may_have_written(row)) {
                counts.records += row.sent.records;
                counts.bytes += row.sent.bytes;
            }
        }
    }

    fn finish(&mut self, top: &mut RowLimit, cluster: &Cluster, _: &Ledger) -> Table {
        Table::TransactionalIds(self.0.take(top, |key, counts| {
            counts.cluster = cluster.cluster_label(cluster.cluster_of_transaction(*key));
            let transaction = cluster.transaction(*key)?;
            counts.longest = counts.longest.max(transaction.age(cluster).map(Duration::as_nanos));
            match transaction.fate(cluster) {
                Some(Fate::Open) => counts.open += 1,
                Some(Fate::TimedOut) => counts.aborted += 1,
                Some(Fate::Unknown) => counts.unknown += 1,
                None => {}
            }
            Some(cluster.transactional_id(*key).to_owned())
        }))
    }
}

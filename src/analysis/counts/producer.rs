//! The counts of a producer id.

use super::Counter;
use crate::analysis::Table;
use crate::analysis::cluster::{Cluster, ClusterKey, TransactionKey};
use crate::analysis::events::{Details, Event, Exchange, Producer};
use crate::analysis::ledger::Ledger;
use crate::analysis::rows::{Counts, RowLimit, Rows};
use crate::analysis::users::{UserSets, Users};
use crate::protocol::api_keys::{END_TXN, INIT_PRODUCER_ID};
use crate::support::budget::Budget;

/// The counts of a producer id.
#[derive(Default, Debug)]
pub struct ProducerCounts {
    /// The cluster, if the capture has several: its id, or else the address of a broker.
    pub cluster: Option<String>,
    /// The last epoch.
    pub epoch: i64,
    /// The transactional id, if a request names it.
    pub transactional_id: Option<String>,
    /// The clients that use it. Not known for the sum of several rows.
    pub clients: Users,
    /// The number of record batches that were not refused.
    pub batches: u64,
    /// The number of their records.
    pub records: u64,
    /// The size of the record batches, in bytes.
    pub bytes: u64,
    /// The number of responses with an error code.
    pub errors: u64,
    transaction: Option<TransactionKey>,
}

impl Counts for ProducerCounts {
    fn merge(&mut self, other: &ProducerCounts) {
        self.batches += other.batches;
        self.records += other.records;
        self.bytes += other.bytes;
        self.errors += other.errors;
    }

    fn rank(&self) -> impl Ord {
        [self.bytes, self.records]
    }

    fn errors(&self) -> u64 {
        self.errors
    }
}

/// Counts the record batches of each producer id. Producers that are not idempotent have none.
pub(super) struct Producers {
    rows: Rows<(ClusterKey, i64), ProducerCounts>,
    users: UserSets<(ClusterKey, i64)>,
}

impl Producers {
    pub fn new(budget: &Budget) -> Producers {
        Producers { rows: Rows::new(budget), users: UserSets::new(budget) }
    }

    fn counts(&mut self, Producer { id, epoch }: Producer, exchange: &Exchange) -> &mut ProducerCounts {
        let id = (exchange.cluster, id);
        let counts = self.rows.counts(&id);
        counts.epoch = counts.epoch.max(epoch.into());
        counts.transaction = counts.transaction.or(exchange.transactional_id);
        self.users.add(&mut counts.clients, id, exchange.client, true);
        counts
    }
}

impl Counter for Producers {
    fn event(&mut self, event: &Event<'_>, _: &Cluster) {
        let Event::Completed(exchange, _) = event else { return };
        let Some(producer) = exchange.details.producer().filter(|_| exchange.is_selected()) else { return };
        if let Details::Produce(produce) = &exchange.details {
            self.counts(producer, exchange).errors += u64::from(exchange.has_counted_error());
            for row in produce.partitions.iter().filter(|row| exchange.may_have_written(row)) {
                let Some(producer) = row.batch.and_then(|batch| batch.producer) else { continue };
                let counts = self.counts(producer, exchange);
                counts.batches += u64::from(row.sent.count);
                counts.records += row.sent.records;
                counts.bytes += row.sent.bytes;
            }
        } else if matches!(exchange.api, INIT_PRODUCER_ID | END_TXN) && exchange.succeeded() {
            // Responses to EndTxn can begin a new epoch (KIP-890).
            self.counts(producer, exchange);
        }
    }

    fn finish(&mut self, top: &mut RowLimit, cluster: &Cluster, _: &Ledger) -> Table {
        self.users.count(&mut self.rows, |counts| &mut counts.clients, |id| *id, cluster);
        let mut rows = self.rows.take(top, |(scope, id), counts| {
            counts.cluster = cluster.cluster_label(*scope);
            Some(*id)
        });
        for counts in rows.iter_mut().map(|row| &mut row.counts) {
            counts.transactional_id = counts.transaction.map(|key| cluster.transactional_id(key).to_owned());
        }
        Table::ProducerIds(rows)
    }
}

//! The counts of topics and partitions: who produces and fetches their records.

use std::hash::Hash;

use super::{Counter, RecordCounts};
use crate::analysis::Table;
use crate::analysis::cluster::{Cluster, PartitionKey, TopicKey};
use crate::analysis::events::{Details, Event, Exchange, Fetch, Fetched, Outcome, Produce, Produced, Status};
use crate::analysis::ledger::{Ledger, Recount};
use crate::analysis::rows::{Counts, RowLimit, Rows};
use crate::analysis::users::UserSets;
use crate::protocol::api_keys::SHARE_ACKNOWLEDGE;
use crate::protocol::schema::error_codes::Appended;
use crate::query::Filter;
use crate::support::budget::{Budget, HeapSize};

/// A row of the table of topics or of partitions.
pub(super) trait TrafficRow: Counts + Send {
    type Key: Copy + Hash + Eq + HeapSize + Send;

    /// The row in which a partition is counted.
    fn key(partition: PartitionKey) -> Self::Key;

    /// The key of a row once the names of topic ids are known.
    fn canonical(key: Self::Key, cluster: &Cluster) -> Self::Key;

    /// The partitions for which a Fetch request is counted.
    fn named_by(fetch: &Fetch) -> impl Iterator<Item = PartitionKey>;

    fn traffic(&mut self) -> &mut Traffic;

    /// Adds the batches of a partition in a Produce request.
    fn add_sent(&mut self, produce: &Produce, row: &Produced, frame: &[u8]);

    /// Adds the batches of a partition in a Fetch response.
    fn add_received(&mut self, row: &Fetched, frame: &[u8]);

    /// Observes a fetch that is known to be a consumer's.
    fn see_consumer(&mut self, _: &Exchange, _: &Fetch, _: &Fetched) {}

    /// Takes the first `top` rows.
    fn table(rows: &mut Rows<Self::Key, Self>, top: &mut RowLimit, cluster: &Cluster) -> Table;
}

/// The counts that topics and partitions have in common.
#[derive(Default)]
pub(super) struct Traffic {
    pub cluster: Option<String>,
    pub is_name_inferred: bool,
    pub produced: RecordCounts,
    pub fetched: RecordCounts,
    pub errors: u64,
    /// The last request that was counted. A request can name many partitions of a topic.
    last_request: u64,
    /// The last request that was counted as an error.
    last_failed: u64,
}

impl Traffic {
    pub fn merge(&mut self, other: &Traffic) {
        self.errors += other.errors;
        self.produced.merge(&other.produced);
        self.fetched.merge(&other.fetched);
    }

    /// Adds what is known about the topic at the end of the capture.
    pub fn label(&mut self, topic: TopicKey, cluster: &Cluster) {
        self.cluster = cluster.cluster_label(cluster.cluster_of_topic(topic));
        self.is_name_inferred = cluster.topic(topic).is_some_and(|topic| topic.is_inferred);
    }

    /// Returns 1 the first time that it is called for a request.
    fn new_request(&mut self, exchange: &Exchange) -> u64 {
        u64::from(
            std::mem::replace(&mut self.last_request, exchange.request.number) != exchange.request.number,
        )
    }

    fn add_status(&mut self, status: Status, exchange: &Exchange) {
        let has_failed = status.code().is_some()
            || exchange.outcome == Outcome::Malformed
            || exchange.errors.first().is_some_and(|error| error.topic.is_none());
        if has_failed && exchange.last().is_selected && self.last_failed != exchange.request.number {
            self.last_failed = exchange.request.number;
            self.errors += 1;
        }
    }
}

/// Counts the records of each topic or of each partition.
pub(super) struct TrafficCounter<R: TrafficRow> {
    wanted: Vec<String>,
    rows: Rows<R::Key, R>,
    producers: UserSets<R::Key>,
    consumers: UserSets<R::Key>,
}

impl<R: TrafficRow> TrafficCounter<R> {
    pub fn new(filter: &Filter, budget: &Budget) -> Self {
        TrafficCounter {
            wanted: filter.topics.clone(),
            rows: Rows::new(budget),
            producers: UserSets::new(budget),
            consumers: UserSets::new(budget),
        }
    }

    fn key(&self, partition: PartitionKey, cluster: &Cluster) -> Option<R::Key> {
        let is_wanted = cluster.is_topic_selected(&self.wanted, partition.topic);
        is_wanted.then_some(R::key(partition))
    }

    fn add_sent(&mut self, exchange: &Exchange, produce: &Produce, frame: &[u8], cluster: &Cluster) {
        for row in &produce.partitions {
            let Some(key) = self.key(row.partition, cluster) else { continue };
            let table_row = self.rows.counts(&key);
            table_row.add_sent(produce, row, frame);
            let counts = table_row.traffic();
            counts.produced.requests += counts.new_request(exchange);
            self.producers.add(&mut counts.produced.clients, key, exchange.client, true);
        }
    }

    fn add_produced(&mut self, exchange: &Exchange, produce: &Produce, cluster: &Cluster) {
        for row in &produce.partitions {
            let Some(key) = self.key(row.partition, cluster) else { continue };
            let counts = self.rows.counts(&key).traffic();
            counts.add_status(row.status, exchange);
            match row.status {
                Status::Refused(code) if Appended::despite(code) == Appended::Never => {
                    counts.produced.refused += row.sent.records
                }
                Status::Refused(_) => counts.produced.unconfirmed += row.sent.records,
                Status::Unknown if exchange.lacks_outcome() => {
                    counts.produced.unconfirmed += row.sent.records
                }
                _ if exchange.request.is_selected => counts.produced.records += row.sent.records,
                _ => {}
            }
        }
    }

    fn add_asked(&mut self, exchange: &Exchange, fetch: &Fetch, cluster: &Cluster) {
        for partition in R::named_by(fetch) {
            let Some(key) = self.key(partition, cluster) else { continue };
            let counts = self.rows.counts(&key).traffic();
            counts.fetched.requests += counts.new_request(exchange);
            self.consumers.add(&mut counts.fetched.clients, key, exchange.client, true);
        }
    }

    fn add_fetched(&mut self, exchange: &Exchange, fetch: &Fetch, frame: &[u8], cluster: &Cluster) {
        let has_request = exchange.response != Some(exchange.request);
        for row in &fetch.partitions {
            let Some(key) = self.key(row.partition, cluster) else { continue };
            let table_row = self.rows.counts(&key);
            let counts = table_row.traffic();
            counts.add_status(row.status, exchange);
            if !(row.is_requested && exchange.request.is_selected) {
                self.consumers.add(&mut counts.fetched.clients, key, exchange.client, has_request);
            }

            if !exchange.last().is_selected {
                continue;
            }
            if row.status.code().is_some() {
                // The request can show that the reader has used a part of the response before.
                if row.account.is_some() {
                    counts.fetched.add_deliveries(row);
                }
                continue;
            }
            table_row.add_received(row, frame);
            let counts = table_row.traffic();
            if fetch.replica.is_some() {
                counts.fetched.replicated += row.delivered;
                continue;
            }
            // Only a request tells a follower from a consumer. The ledger recounts these if a later one does.
            if !has_request {
                counts.fetched.unconfirmed += row.delivered;
                continue;
            }
            counts.fetched.add_deliveries(row);
            table_row.see_consumer(exchange, fetch, row);
        }
    }
}

impl<R: TrafficRow> Counter for TrafficCounter<R> {
    fn event(&mut self, event: &Event<'_>, cluster: &Cluster) {
        match *event {
            Event::Requested(exchange, frame) if exchange.is_selected() => match &exchange.details {
                Details::Produce(produce) => self.add_sent(exchange, produce, frame, cluster),
                Details::Fetch(fetch) if exchange.api != SHARE_ACKNOWLEDGE => {
                    self.add_asked(exchange, fetch, cluster)
                }
                _ => {}
            },
            Event::Completed(exchange, frame) | Event::Unmatched(exchange, frame)
                if exchange.is_selected() =>
            {
                match &exchange.details {
                    Details::Produce(produce) => self.add_produced(exchange, produce, cluster),
                    Details::Fetch(fetch) => self.add_fetched(exchange, fetch, frame, cluster),
                    _ => {}
                }
            }
            _ => {}
        }
    }

    fn recount(&mut self, recount: &Recount, cluster: &Cluster) {
        let Some(key) = self.key(recount.partition, cluster) else { return };
        let fetched = &mut self.rows.counts(&key).traffic().fetched;
        fetched.unconfirmed = fetched.unconfirmed.saturating_sub(recount.confirmed + recount.replicated);
        fetched.replicated += recount.replicated;
        fetched.records += recount.confirmed;
        // A filter can have left out some of the responses.
        let repeated = recount.repeated.min(fetched.records);
        fetched.records -= repeated;
        fetched.repeated += repeated;
    }

    fn finish(&mut self, top: &mut RowLimit, cluster: &Cluster, _: &Ledger) -> Table {
        let rename = |key: &R::Key| R::canonical(*key, cluster);
        self.rows.rename(rename);
        self.producers.count(&mut self.rows, |row| &mut row.traffic().produced.clients, rename, cluster);
        self.consumers.count(&mut self.rows, |row| &mut row.traffic().fetched.clients, rename, cluster);
        R::table(&mut self.rows, top, cluster)
    }
}

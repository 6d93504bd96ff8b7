//! The table of topics.

use std::cmp::Reverse;

use super::RecordCounts;
use super::traffic::{Traffic, TrafficRow};
use crate::analysis::cluster::{Cluster, PartitionKey, TopicKey};
use crate::analysis::events::{Fetch, Fetched, Produce, Produced};
use crate::analysis::rows::{Counts, RowLimit, Rows};
use crate::analysis::{Row, Table};

/// The counts of a topic.
#[derive(Default, Debug)]
#[non_exhaustive]
pub struct TopicCounts {
    /// The cluster, if the capture has several: its id, or else the address of a broker.
    pub cluster: Option<String>,
    /// Whether the topic id was tied to the name by inference.
    pub is_name_inferred: bool,
    /// What producers send.
    pub produced: RecordCounts,
    /// What consumers and followers fetch.
    pub fetched: RecordCounts,
    /// The number of responses that are malformed or have an error code for the topic.
    pub errors: u64,
}

/// The counts of a topic while the capture is read.
#[derive(Default)]
pub(super) struct TopicRow {
    traffic: Traffic,
}

impl TopicRow {
    fn into_counts(self) -> TopicCounts {
        let Traffic { cluster, is_name_inferred, produced, fetched, errors, .. } = self.traffic;
        TopicCounts { cluster, is_name_inferred, produced, fetched, errors }
    }
}

impl Counts for TopicCounts {
    fn merge(&mut self, other: &TopicCounts) {
        self.errors += other.errors;
        self.produced.merge(&other.produced);
        self.fetched.merge(&other.fetched);
    }
}

impl Counts for TopicRow {
    fn merge(&mut self, other: &TopicRow) {
        self.traffic.merge(&other.traffic);
    }

    fn rank(&self) -> impl Ord {
        let Traffic { produced, fetched, .. } = &self.traffic;
        [produced.bytes + fetched.bytes, produced.requests + fetched.requests]
    }

    fn errors(&self) -> u64 {
        self.traffic.errors
    }
}

impl TrafficRow for TopicRow {
    type Key = TopicKey;

    fn key(partition: PartitionKey) -> TopicKey {
        partition.topic
    }

    fn canonical(key: TopicKey, cluster: &Cluster) -> TopicKey {
        cluster.canonical(key)
    }

    fn named_by(fetch: &Fetch) -> impl Iterator<Item = PartitionKey> {
        fetch.partitions.iter().map(|row| row.partition).chain(fetch.forgotten.iter().copied())
    }

    fn traffic(&mut self) -> &mut Traffic {
        &mut self.traffic
    }

    fn add_sent(&mut self, _: &Produce, row: &Produced, _: &[u8]) {
        self.traffic.produced.add(&row.sent, None);
    }

    fn add_received(&mut self, row: &Fetched, _: &[u8]) {
        self.traffic.fetched.add(&row.received, None);
    }

    fn table(rows: &mut Rows<TopicKey, Self>, top: &mut RowLimit, cluster: &Cluster) -> Table {
        let mut rows = rows.take(top, |key, row| {
            row.traffic.label(*key, cluster);
            (*key != TopicKey::OTHERS).then(|| cluster.topic_name(*key).to_owned())
        });
        // The rank also keeps topics that are only fetched from, but no column shows it.
        rows[..top.for_errors.start].sort_by_key(|row| Reverse(row.counts.traffic.produced.bytes));
        Table::Topics(
            rows.into_iter().map(|row| Row { key: row.key, counts: row.counts.into_counts() }).collect(),
        )
    }
}

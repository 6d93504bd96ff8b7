//! The table of partitions.

use super::RecordCounts;
use super::traffic::{Traffic, TrafficRow};
use crate::analysis::cluster::{Cluster, Lag, PartitionKey, TopicKey};
use crate::analysis::events::{Exchange, Fetch, Fetched, Produce, Produced};
use crate::analysis::rows::{Counts, RowLimit, Rows};
use crate::analysis::{Row, Table};

/// A partition of a topic.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug)]
pub struct Partition {
    /// The name of the topic, or its id if the name is unknown.
    pub topic: String,
    /// The number of the partition.
    pub index: i64,
}

impl Partition {
    pub(super) fn of(key: PartitionKey, cluster: &Cluster) -> Partition {
        Partition { topic: cluster.topic_name(key.topic).to_owned(), index: key.index.into() }
    }
}

/// The counts of a partition.
#[derive(Default, Debug)]
pub struct PartitionCounts {
    /// The cluster, if the capture has several: its id, or else the address of a broker.
    pub cluster: Option<String>,
    /// Whether the topic id was tied to the name by inference.
    pub is_name_inferred: bool,
    /// What producers send.
    pub produced: RecordCounts,
    /// What consumers and followers fetch.
    pub fetched: RecordCounts,
    /// The number of responses that are malformed or have an error code for the partition.
    pub errors: u64,
    /// The last high watermark, if the partition was fetched.
    pub high_watermark: Option<i64>,
    /// The lag of the consumer that fetched last, from the end of what it has fetched.
    pub lag: Option<Lag>,
    /// The values of `acks`: bit 0 for -1 (all), bit 1 for 0, bit 2 for 1.
    acks: u8,
}

impl PartitionCounts {
    /// The values of `acks` in Produce requests.
    pub fn acks(&self) -> impl Iterator<Item = i64> {
        (-1..=1).filter(|acks| self.acks & 1 << (acks + 1) != 0)
    }
}

/// The counts of a partition while the capture is read.
#[derive(Default)]
pub(super) struct PartitionRow {
    traffic: Traffic,
    acks: u8,
    /// The end of what a consumer has fetched last.
    position: Option<i64>,
    high_watermark: Option<i64>,
    lag: Option<Lag>,
}

impl PartitionRow {
    fn into_counts(self) -> PartitionCounts {
        let PartitionRow { traffic, acks, high_watermark, lag, .. } = self;
        let Traffic { cluster, is_name_inferred, produced, fetched, errors, .. } = traffic;
        PartitionCounts { cluster, is_name_inferred, produced, fetched, errors, high_watermark, lag, acks }
    }
}

impl Counts for PartitionCounts {
    fn merge(&mut self, other: &PartitionCounts) {
        self.errors += other.errors;
        self.produced.merge(&other.produced);
        self.fetched.merge(&other.fetched);
        self.acks |= other.acks;
    }
}

impl Counts for PartitionRow {
    fn merge(&mut self, other: &PartitionRow) {
        self.traffic.merge(&other.traffic);
        self.acks |= other.acks;
        self.position = self.position.or(other.position);
        self.high_watermark = self.high_watermark.or(other.high_watermark);
    }

    fn rank(&self) -> impl Ord {
        let Traffic { produced, fetched, .. } = &self.traffic;
        [produced.bytes + fetched.bytes, produced.requests + fetched.requests]
    }

    fn errors(&self) -> u64 {
        self.traffic.errors
    }
}

impl TrafficRow for PartitionRow {
    type Key = PartitionKey;

    fn key(partition: PartitionKey) -> PartitionKey {
        partition
    }

    fn canonical(key: PartitionKey, cluster: &Cluster) -> PartitionKey {
        cluster.canonical_partition(key)
    }

    fn named_by(fetch: &Fetch) -> impl Iterator<Item = PartitionKey> {
        fetch.partitions.iter().map(|row| row.partition)
    }

    fn traffic(&mut self) -> &mut Traffic {
        &mut self.traffic
    }

    fn add_sent(&mut self, produce: &Produce, row: &Produced, frame: &[u8]) {
        self.traffic.produced.add(&row.sent, frame.get(row.place.clone()));
        if let Some(acks @ -1..=1) = produce.acks {
            self.acks |= 1 << (acks + 1);
        }
    }

    fn add_received(&mut self, row: &Fetched, frame: &[u8]) {
        self.high_watermark = row.high_watermark.or(self.high_watermark);
        self.traffic.fetched.add(&row.received, frame.get(row.place.clone()));
    }

    fn see_consumer(&mut self, exchange: &Exchange, fetch: &Fetch, row: &Fetched) {
        // A request without a response is reported late, and later ones know better.
        if !fetch.is_share && (exchange.response.is_some() || self.position.is_none()) {
            self.position = row.offset.max(row.next_offset).or(self.position);
        }
    }

    fn table(rows: &mut Rows<PartitionKey, Self>, top: &mut RowLimit, cluster: &Cluster) -> Table {
        let mut rows = rows.take(top, |key, row| {
            row.traffic.label(key.topic, cluster);
            row.lag = row.position.and_then(|offset| cluster.lag_at(*key, offset));
            let was_fetched = row.high_watermark.is_some() || row.lag.is_some();
            if was_fetched {
                row.high_watermark = cluster.high_watermark(*key).map(|known| known.value);
            }
            (key.topic != TopicKey::OTHERS).then(|| Partition::of(*key, cluster))
        });
        if let Some(Row { key: None, counts }) = rows.last_mut() {
            counts.high_watermark = None;
        }
        Table::Partitions(
            rows.into_iter().map(|row| Row { key: row.key, counts: row.counts.into_counts() }).collect(),
        )
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::testing::{counted, records};
    use crate::analysis::{Table, TableKind};
    use crate::protocol::layout::value::Value;

    #[test]
    fn consumers_lag_behind_the_high_watermark() {
        let lag = |offset: i64, watermark: i64, is_empty: bool| {
            let mut talk = counted(TableKind::Partition);
            let request = [
                ("ReplicaId", Value::Int(-1)),
                ("Topics.Topic", Value::from("orders")),
                ("Topics.Partitions.Partition", Value::Int(3)),
                ("Topics.Partitions.FetchOffset", Value::Int(offset)),
            ];
            let batch = records(4, 10, |batch| batch.base_offset = 5);
            let response = [
                ("Responses.Topic", Value::from("orders")),
                ("Responses.Partitions.PartitionIndex", Value::Int(3)),
                ("Responses.Partitions.HighWatermark", Value::Int(watermark)),
                ("Responses.Partitions.Records", if is_empty { Value::Bytes(Vec::new()) } else { batch }),
            ];
            talk.exchange(50000, ("Fetch", 11), 1, &request, &response);
            let Table::Partitions(rows) = talk.table() else { panic!("another table") };
            let key = rows[0].key.as_ref().map(|partition| (&*partition.topic, partition.index));
            assert_eq!((rows.len(), key), (1, Some(("orders", 3))));
            rows[0].counts.lag.map(|lag| lag.records)
        };
        // Batches are sent whole, so they can begin before the offset.
        assert_eq!([lag(5, 20, false), lag(7, 20, false), lag(5, 9, false)], [Some(11), Some(11), Some(0)]);
        assert_eq!([lag(9, 9, true), lag(5, 9, true), lag(5, -1, true)], [Some(0), Some(4), None]);
    }
}

//! The counts of topics and partitions: who produces and fetches their records.

use super::{Counter, RecordCounts};
use crate::analysis::cluster::{Cluster, Lag, PartitionKey, TopicKey};
use crate::analysis::events::{Details, Event, Exchange, Fetch, Outcome, Produce, Status};
use crate::analysis::ledger::{Ledger, Recount};
use crate::analysis::rows::{Counts, Rows};
use crate::analysis::users::UserSets;
use crate::analysis::{Row, Table, is_selected};
use crate::capture::Filter;
use crate::protocol::api_keys::SHARE_ACKNOWLEDGE;
use crate::support::budget::Budget;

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
    position: Option<i64>,
    /// The last requests that were counted, and counted as errors. One can name many partitions of a topic.
    last: [u64; 2],
    is_topic: bool,
}

impl PartitionCounts {
    /// The values of `acks` in Produce requests.
    pub fn acks(&self) -> impl Iterator<Item = i64> {
        (-1..=1).filter(|acks| self.acks & 1 << (acks + 1) != 0)
    }

    /// Returns 1 the first time that it is called for a request.
    fn new_request(&mut self, exchange: &Exchange) -> u64 {
        u64::from(std::mem::replace(&mut self.last[0], exchange.request.number) != exchange.request.number)
    }

    fn add_status(&mut self, status: Status, exchange: &Exchange) {
        let has_failed = status.code().is_some()
            || exchange.outcome == Outcome::Malformed
            || exchange.errors.first().is_some_and(|error| error.topic.is_none());
        if has_failed && exchange.last().is_selected && self.last[1] != exchange.request.number {
            self.last[1] = exchange.request.number;
            self.errors += 1;
        }
    }
}

impl Counts for PartitionCounts {
    fn merge(&mut self, other: &PartitionCounts) {
        self.errors += other.errors;
        self.produced.merge(&other.produced);
        self.fetched.merge(&other.fetched);
        self.acks |= other.acks;
        self.position = self.position.or(other.position);
        self.high_watermark = self.high_watermark.or(other.high_watermark);
    }

    fn rank(&self) -> [u64; 2] {
        let PartitionCounts { produced, fetched, .. } = self;
        let requests = produced.requests + fetched.requests;
        match self.is_topic {
            true => [requests, produced.transferred + fetched.transferred],
            false => [produced.bytes + fetched.bytes, requests],
        }
    }
}

/// Counts the records of each partition, or of each topic as if it had a single one.
pub(super) struct Partitions {
    is_by_topic: bool,
    wanted: Vec<String>,
    rows: Rows<PartitionKey, PartitionCounts>,
    producers: UserSets<PartitionKey>,
    consumers: UserSets<PartitionKey>,
}

impl Partitions {
    pub fn new(is_by_topic: bool, filter: &Filter, budget: &Budget) -> Partitions {
        let (producers, consumers) = (UserSets::new(budget), UserSets::new(budget));
        Partitions {
            is_by_topic,
            wanted: filter.topics.clone(),
            rows: Rows::new(budget),
            producers,
            consumers,
        }
    }

    fn key(&self, partition: PartitionKey, cluster: &Cluster) -> Option<PartitionKey> {
        let index = if self.is_by_topic { 0 } else { partition.index };
        let is_wanted =
            self.wanted.is_empty() || is_selected(&self.wanted, cluster.topic_name(partition.topic));
        is_wanted.then_some(PartitionKey { index, ..partition })
    }

    fn add_sent(&mut self, exchange: &Exchange, produce: &Produce, frame: &[u8], cluster: &Cluster) {
        for row in &produce.partitions {
            let Some(key) = self.key(row.partition, cluster) else { continue };
            let counts = self.rows.counts(&key);
            counts.produced.requests += counts.new_request(exchange);
            counts.produced.add(&row.sent, frame.get(row.place.clone()).filter(|_| !self.is_by_topic));
            if let Some(acks @ -1..=1) = produce.acks {
                counts.acks |= 1 << (acks + 1);
            }
            self.producers.add(&mut counts.produced.clients, key, exchange.client, true);
        }
    }

    fn add_produced(&mut self, exchange: &Exchange, produce: &Produce, cluster: &Cluster) {
        for row in &produce.partitions {
            let Some(key) = self.key(row.partition, cluster) else { continue };
            let counts = self.rows.counts(&key);
            counts.add_status(row.status, exchange);
            match row.status {
                Status::Refused(_) => counts.produced.refused += row.sent.records,
                Status::Unknown if exchange.lacks_outcome() => {
                    counts.produced.unconfirmed += row.sent.records
                }
                _ if exchange.request.is_selected => counts.produced.records += row.sent.records,
                _ => {}
            }
        }
    }

    fn add_asked(&mut self, exchange: &Exchange, fetch: &Fetch, cluster: &Cluster) {
        let forgotten = if self.is_by_topic { &fetch.forgotten[..] } else { &[] };
        for partition in fetch.partitions.iter().map(|row| &row.partition).chain(forgotten) {
            let Some(key) = self.key(*partition, cluster) else { continue };
            let counts = self.rows.counts(&key);
            counts.fetched.requests += counts.new_request(exchange);
            self.consumers.add(&mut counts.fetched.clients, key, exchange.client, true);
        }
    }

    fn add_fetched(&mut self, exchange: &Exchange, fetch: &Fetch, frame: &[u8], cluster: &Cluster) {
        let has_request = exchange.response != Some(exchange.request);
        for row in &fetch.partitions {
            let Some(key) = self.key(row.partition, cluster) else { continue };
            let counts = self.rows.counts(&key);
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
            counts.high_watermark = row.high_watermark.or(counts.high_watermark);
            counts.fetched.add(&row.received, frame.get(row.place.clone()).filter(|_| !self.is_by_topic));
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
            // A request without a response is reported late, and later ones know better.
            if !fetch.is_share && (exchange.response.is_some() || counts.position.is_none()) {
                counts.position = row.offset.max(row.next_offset).or(counts.position);
            }
        }
    }
}

impl Counter for Partitions {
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
        let fetched = &mut self.rows.counts(&key).fetched;
        fetched.unconfirmed = fetched.unconfirmed.saturating_sub(recount.confirmed + recount.replicated);
        fetched.replicated += recount.replicated;
        fetched.records += recount.confirmed;
        // A filter can have left out some of the responses.
        let repeated = recount.repeated.min(fetched.records);
        fetched.records -= repeated;
        fetched.repeated += repeated;
    }

    fn finish(&mut self, top: usize, cluster: &Cluster, _: &Ledger) -> Table {
        let rename = |key: &PartitionKey| cluster.canonical_partition(*key);
        self.rows.rename(rename);
        self.producers.count(&mut self.rows, |counts| &mut counts.produced.clients, rename, cluster);
        self.consumers.count(&mut self.rows, |counts| &mut counts.fetched.clients, rename, cluster);
        let mut rows = self.rows.take(top, |key, counts| {
            counts.cluster = cluster.cluster_label(cluster.cluster_of_topic(key.topic));
            counts.is_name_inferred = cluster.topic(key.topic).is_some_and(|topic| topic.is_inferred);
            counts.is_topic = self.is_by_topic;
            counts.lag = counts.position.and_then(|offset| cluster.lag_at(*key, offset));
            let was_fetched = counts.high_watermark.is_some() || counts.lag.is_some();
            counts.high_watermark =
                cluster.high_watermark(*key).filter(|_| was_fetched).map(|known| known.value);
            (key.topic != TopicKey::OTHERS).then(|| Partition::of(*key, cluster))
        });
        if let Some(Row { key: None, counts }) = rows.last_mut() {
            counts.high_watermark = None;
        }
        if !self.is_by_topic {
            return Table::Partitions(rows);
        }
        let topics = rows.into_iter().map(|Row { key, counts }| {
            let PartitionCounts { cluster, is_name_inferred, produced, fetched, errors, .. } = counts;
            Row {
                key: key.map(|partition| partition.topic),
                counts: TopicCounts { cluster, is_name_inferred, produced, fetched, errors },
            }
        });
        Table::Topics(topics.collect())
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

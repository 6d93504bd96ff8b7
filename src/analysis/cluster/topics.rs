//! Topics with their names and ids, and the replicas and offsets of their partitions.

use super::naming::{NamedKey, Scoped};
use super::{Cluster, ClusterKey, Known, Named, PartitionHistory, PartitionKey, TopicKey, UNKNOWN, table};
use crate::analysis::events::{Details, Exchange, Listed, Replicas, Status, TopicMetadata};
use crate::capture::Time;
use crate::inspect::topic_names::parse_topic_id;
use crate::support::budget::{Budget, Table};

#[derive(Default, Debug)]
pub struct Topic {
    /// Whether its name is known. Otherwise its id stands for it.
    pub is_named: bool,
    /// Whether no message states that its id and its name belong together, but its records or offsets show it.
    pub is_inferred: bool,
    /// The newest id.
    pub id: Option<[u8; 16]>,
    pub partition_count: Option<u32>,
    /// One more than the highest partition with records.
    pub(super) used_partitions: u32,
    /// The number of times that it got another id, with which its offsets begin again.
    pub incarnation: u32,
    /// The time until which an id counted for it by mistake, or its own id did not.
    pub(super) mixed_until: Option<Time>,
    /// The key of its id, if both that and its name were in use before they were tied; and the reverse.
    pub(super) former: Option<TopicKey>,
    pub(super) renamed: Option<TopicKey>,
}

#[derive(Default)]
pub(super) struct Partition {
    pub history: PartitionHistory,
    pub high_watermark: Option<Known<i64>>,
    pub last_stable_offset: Option<Known<i64>>,
    /// A connection whose fetch session has it. Responses that omit it confirm its offsets.
    pub watcher: u64,
}

pub(super) struct Topics {
    pub named: Named<Scoped, Topic>,
    pub ids: Table<(ClusterKey, [u8; 16]), TopicKey>,
    pub partitions: Table<PartitionKey, Partition>,
}

impl Topics {
    pub fn new(budget: &Budget) -> Topics {
        let named = Named::new(budget, "some topics are counted together");
        Topics { named, ids: table(budget), partitions: table(budget) }
    }

    fn partition(&mut self, key: PartitionKey) -> Option<&mut Partition> {
        (key.topic != TopicKey::OTHERS).then(|| self.partitions.get_or_default(&key))?
    }
}

impl Cluster {
    /// The one key of a topic whose id and name were both in use before they were tied. That only happens if
    /// events could not wait for the name.
    pub fn canonical(&self, key: TopicKey) -> TopicKey {
        self.topics.named.get(key.0).and_then(|topic| topic.renamed).unwrap_or(key)
    }

    pub fn topic(&self, key: TopicKey) -> Option<&Topic> {
        self.topics.named.get(self.canonical(key).0)
    }

    /// The name of a topic, or its id if the name is unknown.
    pub fn topic_name(&self, key: TopicKey) -> &str {
        self.topics.named.name(self.canonical(key).0).map_or(UNKNOWN, |scoped| &scoped.name)
    }

    /// The name of a topic, which says so if it is inferred.
    pub fn marked_topic_name(&self, key: TopicKey) -> String {
        let is_inferred = self.topic(self.canonical(key)).is_some_and(|topic| topic.is_inferred);
        format!("{}{}", self.topic_name(key), if is_inferred { " (inferred)" } else { "" })
    }

    /// Whether a filter selects a topic, by its name or by its id. An empty one selects all.
    pub fn is_topic_selected(&self, wanted: &[String], key: TopicKey) -> bool {
        let id = || self.topic(self.canonical(key))?.id;
        let is_it = |wanted: &String| {
            wanted == self.topic_name(key)
                || self.is_other_name(NamedKey::Topic(self.canonical(key)), wanted)
                || parse_topic_id(wanted).is_some_and(|wanted| Some(wanted) == id())
        };
        wanted.is_empty() || wanted.iter().any(is_it)
    }

    /// The name of a partition, such as `orders-3`.
    pub fn partition_name(&self, key: PartitionKey) -> String {
        format!("{}-{}", self.topic_name(key.topic), key.index)
    }

    /// The replicas of a partition, as they were last listed.
    pub fn replicas(&self, key: PartitionKey) -> Option<&Replicas> {
        self.states(key).find_map(|state| Some(&state.history.listings().next_back()?.replicas))
    }

    /// The high watermark by the last response to Fetch, ListOffsets, or Produce with acks=all.
    pub fn high_watermark(&self, key: PartitionKey) -> Option<Known<i64>> {
        self.states(key).find_map(|state| Some(self.confirmed(state.high_watermark?, state.watcher)))
    }

    pub fn last_stable_offset(&self, key: PartitionKey) -> Option<Known<i64>> {
        self.states(key).find_map(|state| Some(self.confirmed(state.last_stable_offset?, state.watcher)))
    }

    /// The key of a partition by the name of its topic; see [`Cluster::canonical`].
    pub fn canonical_partition(&self, key: PartitionKey) -> PartitionKey {
        PartitionKey { topic: self.canonical(key.topic), ..key }
    }

    /// The key that a partition had before the name of its topic was known.
    pub(in crate::analysis) fn former(&self, key: PartitionKey) -> Option<PartitionKey> {
        Some(PartitionKey { topic: self.topic(key.topic)?.former?, ..key })
    }

    pub(super) fn states(&self, key: PartitionKey) -> impl Iterator<Item = &Partition> {
        let keys = [Some(self.canonical_partition(key)), self.former(key)];
        keys.into_iter().filter_map(|key| self.topics.partitions.get(&key?))
    }

    pub(super) fn add_to_topics(&mut self, exchange: &Exchange) {
        let known = |offset: Option<i64>| offset.map(|offset| Known::new(offset, exchange.last()));
        if let Details::Produce(produce) = &exchange.details {
            for row in produce.partitions.iter().filter(|row| row.status == Status::Succeeded) {
                if let Some(topic) = self.topics.named.get_mut(row.partition.topic.0) {
                    topic.used_partitions = topic.used_partitions.max(row.partition.index.max(0) as u32 + 1);
                }
            }
        }
        match &exchange.details {
            Details::Metadata(metadata) => metadata.topics.iter().for_each(|topic| self.add_metadata(topic)),
            Details::Fetch(fetch) if !fetch.is_share => {
                let node = self.node_at(exchange.broker);
                for row in fetch.partitions.iter().filter(|row| row.status == Status::Succeeded) {
                    let leader = self
                        .history(row.partition)
                        .and_then(|history| history.periods().last()?.replicas.leader);
                    let is_follower = node.zip(leader).is_some_and(|(node, leader)| node != leader);
                    let Some(state) = self.topics.partition(row.partition) else { continue };
                    // A follower learns of the high watermark later than the clients of the leader.
                    if is_follower && row.high_watermark < state.high_watermark.map(|known| known.value) {
                        continue;
                    }
                    state.high_watermark = known(row.high_watermark).or(state.high_watermark);
                    state.last_stable_offset = known(row.last_stable_offset).or(state.last_stable_offset);
                    state.watcher = exchange.connection;
                }
            }
            Details::Produce(produce) if produce.acks == Some(-1) => {
                for row in produce.partitions.iter().filter(|row| row.status == Status::Succeeded) {
                    let end = row.base_offset.map(|base| base.saturating_add_unsigned(row.sent.records));
                    // A repeated batch is answered with its first offset.
                    if end > self.high_watermark(row.partition).map(|known| known.value)
                        && let Some(state) = self.topics.partition(row.partition)
                    {
                        state.high_watermark = known(end);
                    }
                }
            }
            Details::ListOffsets(list) if !list.is_replica => {
                for row in list.partitions.iter().filter(|row| row.timestamp == Listed::LATEST) {
                    let offset = known(row.offset).filter(|_| row.status == Status::Succeeded);
                    match offset.and_then(|_| self.topics.partition(row.partition)) {
                        Some(state) if list.is_read_committed => state.last_stable_offset = offset,
                        Some(state) => state.high_watermark = offset,
                        None => {}
                    }
                }
            }
            _ => {}
        }
    }

    fn add_metadata(&mut self, metadata: &TopicMetadata) {
        let TopicMetadata { topic, status: Status::Succeeded, partitions, .. } = metadata else { return };
        let Some(known) = self.topics.named.get_mut(topic.0) else { return };
        known.partition_count = Some(partitions.len() as u32);
    }
}

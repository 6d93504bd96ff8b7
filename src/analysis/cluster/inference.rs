//! Names for topic ids in a capture without Metadata.
//!
//! Newer Fetch and Produce requests have only ids, while older ones and commits have only names. Two clues tie them:
//! the same batch at the same place under both, and a consumer that commits under a name what it fetched under an id.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use super::naming::LateName;
use super::{ClientKey, Cluster, ClusterKey, PartitionKey, TopicKey, table};
use crate::analysis::events::{Details, Exchange, Status, batches};
use crate::support::budget::{Budget, HeapSize, Table};

/// The number of batches of a topic that are kept.
const BATCHES: u8 = 16;

pub(super) struct Clues {
    pub are_wanted: bool,
    batches: Table<Fingerprint, Sighting>,
    /// The offsets that clients fetched by id and committed by name.
    fetched: Table<(ClientKey, PartitionKey), RangeInclusive<i64>>,
    committed: Table<(ClientKey, PartitionKey), RangeInclusive<i64>>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Fingerprint {
    cluster: ClusterKey,
    partition: i32,
    offset: i64,
    crc: u32,
}

impl HeapSize for Fingerprint {}

/// The topics under which a batch was seen.
#[derive(Default)]
struct Sighting {
    by_id: Option<TopicKey>,
    by_name: Option<TopicKey>,
    /// Whether there were more: a producer can write the same batch to several topics.
    is_ambiguous: bool,
}

/// A topic that is known by id, and one that is known by name.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Tie {
    id: TopicKey,
    name: TopicKey,
}

/// The offsets of a client by topic and partition.
type Offsets = BTreeMap<TopicKey, BTreeMap<i32, RangeInclusive<i64>>>;

impl Clues {
    pub fn new(budget: &Budget) -> Clues {
        Clues { are_wanted: true, batches: table(budget), fetched: table(budget), committed: table(budget) }
    }
}

fn include(
    table: &mut Table<(ClientKey, PartitionKey), RangeInclusive<i64>>,
    key: (ClientKey, PartitionKey),
    offset: i64,
) {
    if let Some(range) = table.get_or_insert_with(&key, || (key, offset..=offset)) {
        *range = offset.min(*range.start())..=offset.max(*range.end());
    }
}

impl Cluster {
    fn lacks_name(&self, key: TopicKey) -> bool {
        self.topic(key).is_some_and(|topic| !topic.is_named)
    }

    fn lacks_id(&self, key: TopicKey) -> bool {
        self.topic(key).is_some_and(|topic| topic.id.is_none())
    }

    /// Whether the batches of a topic can be a clue, now or when an id appears.
    fn wants_batches(&self, key: TopicKey) -> bool {
        self.topic(key).is_some_and(|topic| {
            !topic.is_named || topic.id.is_none() && (topic.clues < BATCHES || self.has_unnamed_topics())
        })
    }

    pub(super) fn add_clues(&mut self, exchange: &Exchange, frame: &[u8]) {
        match &exchange.details {
            _ if !self.clues.are_wanted => {}
            Details::Produce(produce) => {
                for row in produce.partitions.iter().filter(|row| row.status == Status::Succeeded) {
                    if self.wants_batches(row.partition.topic)
                        && let Some((batch, offset)) = row.batch.zip(row.base_offset)
                    {
                        self.add_batch(row.partition, offset, batch.crc);
                    }
                }
            }
            Details::Fetch(fetch) => {
                for row in &fetch.partitions {
                    if !self.wants_batches(row.partition.topic) {
                        continue;
                    }
                    // The markers of a transaction are the same in all of its topics.
                    let all = batches(frame.get(row.place.clone()).unwrap_or_default());
                    for (batch, _) in all.filter(|(batch, _)| !batch.is_control) {
                        self.add_batch(row.partition, batch.base_offset, batch.crc);
                    }
                    if self.lacks_name(row.partition.topic) {
                        // A session names no offsets while nothing arrives, but then its consumer has all that it may get.
                        let end =
                            if fetch.is_read_committed { row.last_stable_offset } else { row.high_watermark };
                        let reached = end.filter(|_| row.offset.is_none() && row.place.is_empty());
                        for offset in [row.offset, row.next_offset, reached].into_iter().flatten() {
                            include(&mut self.clues.fetched, (exchange.client, row.partition), offset);
                        }
                    }
                }
            }
            Details::Commit(commit) if self.has_unnamed_topics() => {
                for row in &commit.partitions {
                    if let Some(offset) = row.offset.filter(|_| self.lacks_id(row.partition.topic)) {
                        include(&mut self.clues.committed, (exchange.client, row.partition), offset);
                    }
                }
            }
            _ => {}
        }
    }

    fn add_batch(&mut self, PartitionKey { topic: key, index }: PartitionKey, offset: i64, crc: u32) {
        let batch = Fingerprint { cluster: self.cluster_of_topic(key), partition: index, offset, crc };
        let Some(topic) = self.topics.named.get_mut(key.0) else { return };
        if topic.clues < BATCHES {
            topic.clues += 1;
            self.clues.batches.get_or_default(&batch);
        }
        if let Some(seen) = self.clues.batches.get_mut(&batch) {
            let first = if topic.is_named { &mut seen.by_name } else { &mut seen.by_id };
            seen.is_ambiguous |= *first.get_or_insert(key) != key;
        }
    }

    pub(super) fn infer_names(&mut self) {
        let seen = self.clues.batches.take().into_iter().filter(|(_, seen)| !seen.is_ambiguous);
        self.tie(seen.filter_map(|(_, seen)| Some(Tie { id: seen.by_id?, name: seen.by_name? })).collect());

        let [fetched, committed] = [self.clues.fetched.take(), self.clues.committed.take()].map(|rows| {
            let mut clients: BTreeMap<_, Offsets> = BTreeMap::new();
            for ((client, PartitionKey { topic, index }), range) in rows {
                if self.lacks_name(topic) || self.lacks_id(topic) {
                    let offsets = clients.entry((client, self.cluster_of_topic(topic))).or_default();
                    offsets.entry(topic).or_default().insert(index, range);
                }
            }
            clients
        });
        let both = fetched.iter().filter_map(|(client, fetched)| Some((fetched, committed.get(client)?)));
        self.tie(both.flat_map(|(fetched, committed)| ties_by_offsets(fetched, committed)).collect());
    }

    /// Names the ids that have one candidate, of which they are the only one in turn.
    fn tie(&mut self, ties: BTreeSet<Tie>) {
        let mut candidates: BTreeMap<TopicKey, usize> = BTreeMap::new();
        for topic in ties.iter().flat_map(|tie| [tie.id, tie.name]) {
            *candidates.entry(topic).or_default() += 1;
        }
        for Tie { id, name } in ties {
            if candidates[&id] == 1 && candidates[&name] == 1 && self.lacks_name(id) && self.lacks_id(name) {
                self.name_topic(id, LateName { name: self.topic_name(name).to_owned(), is_inferred: true });
            }
        }
    }
}

/// The topics of a consumer whose commits lie among the offsets that it fetched. If it has only one, they may also lie
/// before them, as those of a slow consumer do.
fn ties_by_offsets(fetched: &Offsets, committed: &Offsets) -> Vec<Tie> {
    /// The number of pairs beyond which comparing takes long, and offsets agree by chance.
    const MAX_PAIRS: usize = 10_000;
    let pairs = fetched.len().saturating_mul(committed.len());
    let mut ties = Vec::new();
    for (id, fetched) in fetched.iter().filter(|_| pairs <= MAX_PAIRS) {
        for (name, committed) in committed {
            let mut common = committed
                .iter()
                .filter_map(|(index, commits)| Some((fetched.get(index)?, commits)))
                .peekable();
            if common.peek().is_some()
                && common.all(|(got, commits)| {
                    commits.start() <= got.end() && (pairs == 1 || commits.end() >= got.start())
                })
            {
                ties.push(Tie { id: *id, name: *name });
            }
        }
    }
    ties
}

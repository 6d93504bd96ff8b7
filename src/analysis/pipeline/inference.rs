//! Names for topic ids in a capture without Metadata.
//!
//! Newer Fetch and Produce requests have only ids, while older ones and commits have only names. Two clues tie them:
//! the same batch at the same place under both, and a consumer that commits under a name what it fetched under an id.
//! Clues are collected before exchanges have keys, so the topics here are labels.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::Hash;
use std::ops::RangeInclusive;

use super::step::Labeled;
use crate::analysis::cluster::{ClientKey, ClusterKey, Clusters, PartitionKey, Placement, TopicKey};
use crate::analysis::events::labels::{Labels, Tie};
use crate::analysis::events::{Details, Fetch, Fetched, Status, batches};
use crate::support::budget::{Budget, HeapSize, Table};

/// The number of batches of a topic that are kept. If none of them appears under both the id and the name,
/// this clue is missed.
const BATCHES: u8 = 16;
/// The number of pairs of a consumer's topics beyond which comparing takes long, and offsets agree by chance.
const MAX_PAIRS: usize = 10_000;

pub(super) struct Clues {
    /// The first batches of each topic, and their number.
    batches: Table<Fingerprint, ()>,
    kept: Table<Mention, u8>,
    /// The topics under which these batches were seen.
    sightings: Table<(Fingerprint, Mention), ()>,
    /// The offsets that clients fetched by id and committed by name.
    fetched: Table<Consumption, Span>,
    committed: Table<Consumption, Span>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Fingerprint {
    partition: i32,
    offset: i64,
    crc: u32,
}

/// A topic at a broker.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Mention {
    placement: Placement,
    topic: TopicKey,
}

/// A partition that a client reads.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Consumption {
    client: ClientKey,
    placement: Placement,
    partition: PartitionKey,
}

struct Span {
    offsets: RangeInclusive<i64>,
    /// Whether a request has stated one of them.
    is_requested: bool,
}

impl HeapSize for Fingerprint {}
impl HeapSize for Mention {}
impl HeapSize for Consumption {}

/// The offsets of a client by topic and partition.
type Offsets = BTreeMap<TopicKey, BTreeMap<i32, RangeInclusive<i64>>>;

/// A tie that a clue suggests.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Candidate {
    cluster: ClusterKey,
    tie: Tie,
}

impl Clues {
    pub fn new(budget: &Budget) -> Clues {
        Clues {
            batches: table(budget),
            kept: table(budget),
            sightings: table(budget),
            fetched: table(budget),
            committed: table(budget),
        }
    }

    /// Adds an exchange with its outcome.
    pub fn add(&mut self, labeled: &Labeled<'_>, labels: &Labels) {
        let placement = labeled.placement;
        let consumption = |partition| Consumption { client: labeled.exchange.client, placement, partition };
        match &labeled.exchange.details {
            Details::Produce(produce) => {
                for row in produce.partitions.iter().filter(|row| row.status == Status::Succeeded) {
                    let mention = Mention { placement, topic: row.partition.topic };
                    if self.wants_batches(mention, labels)
                        && let Some((batch, offset)) = row.batch.zip(row.base_offset)
                    {
                        self.add_batch(
                            mention,
                            Fingerprint { partition: row.partition.index, offset, crc: batch.crc },
                        );
                    }
                }
            }
            Details::Fetch(fetch) => {
                for row in &fetch.partitions {
                    let records = labeled.frame.get(row.place.clone()).unwrap_or_default();
                    let mention = Mention { placement, topic: row.partition.topic };
                    if !records.is_empty() && self.wants_batches(mention, labels) {
                        self.add_fetched_batches(mention, row.partition.index, records);
                    }
                    if labels.lacks_name(row.partition.topic) {
                        self.add_fetched_offsets(consumption(row.partition), fetch, row, records);
                    }
                }
            }
            Details::Commit(commit) if labels.has_unnamed_ids() => {
                for row in &commit.partitions {
                    if let Some(offset) = row.offset
                        && labels.is_name(row.partition.topic)
                    {
                        include(&mut self.committed, consumption(row.partition), offset, true);
                    }
                }
            }
            _ => {}
        }
    }

    /// Names the ids for which the clues leave one name. Returns their labels.
    pub fn infer_names(&self, labels: &mut Labels, clusters: &Clusters) -> Vec<TopicKey> {
        let mut named = Vec::new();
        // Batches are the stronger clue, and the names that they take are no candidates for the offsets.
        for find in [Clues::candidates_by_batches, Clues::candidates_by_offsets] {
            let candidates = find(self, &Untied::new(labels, clusters));
            for tie in unrivaled(&candidates) {
                labels.infer(tie);
                named.push(tie.id);
            }
        }
        named
    }

    /// Whether the batches of a topic can be a clue, now or when an id appears.
    fn wants_batches(&self, mention: Mention, labels: &Labels) -> bool {
        if !labels.is_name(mention.topic) {
            return labels.lacks_name(mention.topic);
        }
        labels.has_unnamed_ids() || self.kept.get(&mention).is_none_or(|kept| *kept < BATCHES)
    }

    fn add_batch(&mut self, mention: Mention, batch: Fingerprint) {
        if let Some(kept) = self.kept.get_or_default(&mention)
            && *kept < BATCHES
        {
            *kept += 1;
            self.batches.insert(batch, ());
        }
        if self.batches.get(&batch).is_some() {
            self.sightings.insert((batch, mention), ());
        }
    }

    fn add_fetched_batches(&mut self, mention: Mention, partition: i32, records: &[u8]) {
        for (batch, _) in batches(records) {
            // The markers of a transaction are the same in all of its topics.
            if !batch.is_control {
                self.add_batch(mention, Fingerprint { partition, offset: batch.base_offset, crc: batch.crc });
            }
        }
    }

    fn add_fetched_offsets(&mut self, key: Consumption, fetch: &Fetch, row: &Fetched, records: &[u8]) {
        if let Some(offset) = row.offset {
            include(&mut self.fetched, key, offset, true);
        }
        if let Some((last, _)) = batches(records).take(row.received.count as usize).last() {
            include(&mut self.fetched, key, last.end_offset, false);
        }
        // A session names no offsets while nothing arrives, but then its consumer has all that it may get.
        let end = if fetch.is_read_committed { row.last_stable_offset } else { row.high_watermark };
        if let Some(end) = end
            && records.is_empty()
            && self.fetched.get(&key).is_none_or(|span| !span.is_requested)
        {
            include(&mut self.fetched, key, end, false);
        }
    }

    fn candidates_by_batches(&self, untied: &Untied<'_>) -> BTreeSet<Candidate> {
        let mut topics: BTreeMap<(ClusterKey, Fingerprint), BTreeSet<TopicKey>> = BTreeMap::new();
        for ((batch, mention), ()) in self.sightings.iter() {
            if let Some(cluster) = untied.cluster_of(mention.topic, mention.placement) {
                topics.entry((cluster, *batch)).or_default().insert(mention.topic);
            }
        }
        let mut candidates = BTreeSet::new();
        for ((cluster, _), topics) in topics {
            let (names, ids): (Vec<_>, Vec<_>) =
                topics.iter().partition(|topic| untied.labels.is_name(**topic));
            // A producer can write the same batch to several topics.
            if let (&[id], &[name]) = (&ids[..], &names[..]) {
                candidates.insert(Candidate { cluster, tie: Tie { id, name } });
            }
        }
        candidates
    }

    fn candidates_by_offsets(&self, untied: &Untied<'_>) -> BTreeSet<Candidate> {
        let committed = untied.offsets_by_client(&self.committed);
        let mut candidates = BTreeSet::new();
        for ((client, cluster), fetched) in untied.offsets_by_client(&self.fetched) {
            if let Some(committed) = committed.get(&(client, cluster)) {
                for tie in ties_by_offsets(&fetched, committed) {
                    candidates.insert(Candidate { cluster, tie });
                }
            }
        }
        candidates
    }
}

/// The ids without a name, and the names without an id.
struct Untied<'u> {
    labels: &'u Labels,
    clusters: &'u Clusters,
    names_with_id: BTreeSet<(ClusterKey, TopicKey)>,
}

impl<'u> Untied<'u> {
    fn new(labels: &'u Labels, clusters: &'u Clusters) -> Untied<'u> {
        let mut names_with_id = BTreeSet::new();
        for (_, id) in labels.topics.iter() {
            if let Some(name) = id.name {
                names_with_id.insert((clusters.presumed(id.placement), name));
            }
        }
        Untied { labels, clusters, names_with_id }
    }

    /// The cluster of a topic, if the topic is untied.
    fn cluster_of(&self, topic: TopicKey, placement: Placement) -> Option<ClusterKey> {
        let cluster = self.clusters.presumed(placement);
        let lacks_id = self.labels.is_name(topic) && !self.names_with_id.contains(&(cluster, topic));
        (lacks_id || self.labels.lacks_name(topic)).then_some(cluster)
    }

    fn offsets_by_client(
        &self,
        spans: &Table<Consumption, Span>,
    ) -> BTreeMap<(ClientKey, ClusterKey), Offsets> {
        let mut clients: BTreeMap<_, Offsets> = BTreeMap::new();
        for (Consumption { client, placement, partition }, Span { offsets, .. }) in spans.iter() {
            let Some(cluster) = self.cluster_of(partition.topic, *placement) else { continue };
            let partitions =
                clients.entry((*client, cluster)).or_default().entry(partition.topic).or_default();
            let all = partitions.entry(partition.index).or_insert_with(|| offsets.clone());
            *all = *all.start().min(offsets.start())..=*all.end().max(offsets.end());
        }
        clients
    }
}

fn table<K: Hash + Eq + HeapSize, V>(budget: &Budget) -> Table<K, V> {
    budget.table("some clues to the names of topic ids were left out")
}

fn include(spans: &mut Table<Consumption, Span>, key: Consumption, offset: i64, is_requested: bool) {
    if let Some(span) =
        spans.get_or_insert_with(&key, || (key, Span { offsets: offset..=offset, is_requested }))
    {
        span.offsets = offset.min(*span.offsets.start())..=offset.max(*span.offsets.end());
        span.is_requested |= is_requested;
    }
}

/// The ties of the ids that have one candidate, of which they are the only one in turn.
fn unrivaled(candidates: &BTreeSet<Candidate>) -> Vec<Tie> {
    let mut of_id: BTreeMap<TopicKey, usize> = BTreeMap::new();
    let mut of_name: BTreeMap<(ClusterKey, TopicKey), usize> = BTreeMap::new();
    for Candidate { cluster, tie } in candidates {
        *of_id.entry(tie.id).or_default() += 1;
        *of_name.entry((*cluster, tie.name)).or_default() += 1;
    }
    let is_alone = |one: &&Candidate| of_id[&one.tie.id] == 1 && of_name[&(one.cluster, one.tie.name)] == 1;
    candidates.iter().filter(is_alone).map(|one| one.tie).collect()
}

/// The topics of a consumer whose commits lie among the offsets that it fetched. If it has only one, they may also lie
/// before them, as those of a slow consumer do.
fn ties_by_offsets(fetched: &Offsets, committed: &Offsets) -> Vec<Tie> {
    let pairs = fetched.len().saturating_mul(committed.len());
    let mut ties = Vec::new();
    if pairs > MAX_PAIRS {
        return ties;
    }
    for (id, fetched) in fetched {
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

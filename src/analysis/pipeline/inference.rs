//! Names for topic ids in a capture without Metadata.
//!
//! Newer Fetch and Produce requests have only ids, while older ones and commits have only names. Two clues tie them:
//! the same batch at the same place under both, and a consumer that commits under a name what it fetched under an id.
//! The same batch also ties two listeners of a cluster that has not stated its id on both.
//! Clues are collected before exchanges have keys, so the topics here are labels.

mod agreement;
mod offsets;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::hash::Hash;

use super::step::Labeled;
use crate::analysis::cluster::{ClusterKey, Clusters, Placement, TopicKey};
use crate::analysis::events::labels::{Labels, Tie};
use crate::analysis::events::{Details, Status, batches};
use crate::support::budget::{Account, Budget, HeapSize, Share, Table};
use offsets::OffsetClues;

/// The number of batches of a topic that are kept. If none of them appears under both the id and the name,
/// this clue is missed.
const BATCHES: u16 = 16;
/// That number while a listener's cluster is in doubt. The two listeners can have begun at different times, and a
/// consumer can get a batch before its producer gets the offset.
const BATCHES_IN_DOUBT: u16 = 1024;

pub(super) struct Clues {
    /// The first batches of each topic, and their number.
    batches: Table<Fingerprint, ()>,
    kept: Table<Mention, u16>,
    max_kept: u16,
    /// The topics under which these batches were seen, and whether they were written there.
    sightings: Table<(Fingerprint, Mention), bool>,
    offsets: OffsetClues,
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

impl HeapSize for Fingerprint {}
impl HeapSize for Mention {}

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
            max_kept: BATCHES,
            sightings: table(budget),
            offsets: OffsetClues::new(budget),
        }
    }

    /// Adds an exchange with its outcome.
    pub fn add(&mut self, labeled: &Labeled<'_>, labels: &Labels, clusters: &Clusters) {
        self.max_kept = if clusters.has_undecided_listeners() { BATCHES_IN_DOUBT } else { BATCHES };
        let placement = labeled.placement;
        let client = labeled.exchange.client;
        match &labeled.exchange.details {
            Details::Produce(produce) => {
                for row in produce.partitions.iter().filter(|row| row.status == Status::Succeeded) {
                    let mention = Mention { placement, topic: row.partition.topic };
                    if self.wants_batches(mention, labels)
                        && let Some((batch, offset)) = row.batch.zip(row.base_offset)
                    {
                        let batch = Fingerprint { partition: row.partition.index, offset, crc: batch.crc };
                        self.add_batch(mention, batch, true);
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
                    if fetch.replica.is_none() && labels.lacks_stated_name(row.partition.topic) {
                        self.offsets.add_fetched(client, fetch, row, records);
                    }
                }
            }
            Details::Commit(commit) if labels.has_unnamed_ids() => {
                for row in &commit.partitions {
                    if let Some(offset) = row.offset
                        && labels.is_name(row.partition.topic)
                    {
                        let name = Mention { placement, topic: row.partition.topic };
                        self.offsets.add_commit(client, name, row.partition.index, offset);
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

    /// Tells the clusters which of them show the same batch at the same offset of a partition.
    pub fn compare_clusters(&self, labels: &Labels, clusters: &mut Clusters) {
        if !clusters.are_several() {
            return;
        }
        let mut seen: BTreeMap<(TopicKey, Fingerprint), BTreeMap<ClusterKey, bool>> = BTreeMap::new();
        for ((batch, mention), is_written) in self.sightings.iter() {
            let name = labels.topic(mention.topic).and_then(|(_, label)| label.name).unwrap_or(mention.topic);
            let cluster = clusters.presumed(mention.placement);
            *seen.entry((name, *batch)).or_default().entry(cluster).or_default() |= is_written;
        }
        // An application that writes each batch to two new clusters gets the same offsets from both.
        for sides in
            seen.values().filter(|sides| sides.values().filter(|is_written| **is_written).count() < 2)
        {
            for (a, b) in sides.keys().zip(sides.keys().skip(1)) {
                clusters.add_common_batch(*a, *b);
            }
        }
    }

    /// Whether the batches of a topic can be a clue, now or when an id or a listener appears.
    fn wants_batches(&self, mention: Mention, labels: &Labels) -> bool {
        let can_tie_id = if labels.is_name(mention.topic) {
            labels.has_unnamed_ids()
        } else {
            labels.lacks_name(mention.topic)
        };
        can_tie_id || self.kept.get(&mention).is_none_or(|kept| *kept < self.max_kept)
    }

    fn add_batch(&mut self, mention: Mention, batch: Fingerprint, is_written: bool) {
        if let Some(kept) = self.kept.get_or_default(&mention)
            && *kept < self.max_kept
        {
            *kept += 1;
            self.batches.insert(batch, ());
        }
        if self.batches.get(&batch).is_some()
            && let Some(was_written) = self.sightings.get_or_default(&(batch, mention))
        {
            *was_written |= is_written;
        }
    }

    fn add_fetched_batches(&mut self, mention: Mention, partition: i32, records: &[u8]) {
        for (batch, _) in batches(records) {
            // The markers of a transaction are the same in all of its topics.
            if !batch.is_control {
                let batch = Fingerprint { partition, offset: batch.base_offset, crc: batch.crc };
                self.add_batch(mention, batch, false);
            }
        }
    }

    fn candidates_by_batches(&self, untied: &Untied<'_>) -> BTreeSet<Candidate> {
        let mut topics: BTreeMap<(ClusterKey, Fingerprint), BTreeSet<TopicKey>> = BTreeMap::new();
        for ((batch, mention), _) in self.sightings.iter() {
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
        let mut candidates = BTreeSet::new();
        for ((_, cluster), consumer) in self.offsets.consumers(untied) {
            for tie in consumer.ties() {
                if untied.labels.lacks_name(tie.id) && !untied.names_with_id.contains(&(cluster, tie.name)) {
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
    /// Those of them whose id a message has stated.
    stated_names: BTreeSet<(ClusterKey, TopicKey)>,
}

impl<'u> Untied<'u> {
    fn new(labels: &'u Labels, clusters: &'u Clusters) -> Untied<'u> {
        let mut names_with_id = BTreeSet::new();
        let mut stated_names = BTreeSet::new();
        for (_, id) in labels.topics.iter() {
            if let Some(name) = id.name {
                names_with_id.insert((clusters.presumed(id.placement), name));
                if !id.is_inferred {
                    stated_names.insert((clusters.presumed(id.placement), name));
                }
            }
        }
        Untied { labels, clusters, names_with_id, stated_names }
    }

    /// The cluster of a topic, if the topic is untied.
    fn cluster_of(&self, topic: TopicKey, placement: Placement) -> Option<ClusterKey> {
        let cluster = self.clusters.presumed(placement);
        let lacks_id = self.labels.is_name(topic) && !self.names_with_id.contains(&(cluster, topic));
        (lacks_id || self.labels.lacks_name(topic)).then_some(cluster)
    }

    /// The cluster of an id, unless a message has stated its name. An id with an inferred name still is a rival.
    fn cluster_of_id(&self, id: TopicKey) -> Option<ClusterKey> {
        let (_, label) = self.labels.topic(id)?;
        self.labels.lacks_stated_name(id).then(|| self.clusters.presumed(label.placement))
    }

    /// The cluster of a name, unless a message has stated its id.
    fn cluster_of_name(&self, name: Mention) -> Option<ClusterKey> {
        let cluster = self.clusters.presumed(name.placement);
        (!self.stated_names.contains(&(cluster, name.topic))).then_some(cluster)
    }
}

fn account(budget: &Budget) -> Account {
    budget.account(Share::Tables, "some clues to the names of topic ids were left out")
}

fn table<K: Hash + Eq + HeapSize, V>(budget: &Budget) -> Table<K, V> {
    Table::new(account(budget))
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

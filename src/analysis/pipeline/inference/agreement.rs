//! Decides which names the offsets of one consumer give to its topic ids.
//!
//! A name fits an id if nearly all of its commits equal the positions of that id. Among many idle or equally loaded
//! topics, some fit by chance. So a pair counts only if neither side fits anything else, and if the consumer's other
//! topics pair up too. They do not if it lags or commits within batches, and then nothing is named.

use std::collections::{BTreeMap, BTreeSet};

use crate::analysis::cluster::TopicKey;
use crate::analysis::events::labels::Tie;

/// A name fits with this many equal commits for each that differs.
const EQUAL_PER_UNEQUAL: usize = 3;
/// A consumer's offsets are trusted with this many pairs for each topic that should have one, but has none.
const PAIRS_PER_UNPAIRED: usize = 3;
/// The number of different equal offsets from which a pair does not need the support of idle or ambiguous topics.
const CONVINCING_OFFSETS: usize = 4;
/// The number of offsets by which the commits of a single topic may trail its position. Beyond it, the id more likely
/// belongs to another topic.
const MAX_LAG: i64 = 100_000;

/// The ids and names of a client, as far as no message ties them.
#[derive(Default)]
pub(super) struct Consumer {
    /// The highest position of each id in each partition.
    fetched: BTreeMap<TopicKey, BTreeMap<i32, i64>>,
    committed: BTreeMap<TopicKey, BTreeMap<i32, Commits>>,
    agreements: BTreeMap<Tie, Agreement>,
}

/// Those of a partition.
struct Commits {
    lowest: i64,
    highest: i64,
    /// The number of those that can tell ids apart.
    telling: usize,
}

/// The commits of a name that equal the positions of an id.
#[derive(Default)]
struct Agreement {
    commits: usize,
    /// Equally loaded partitions agree together, so each offset counts once.
    offsets: BTreeSet<i64>,
}

impl Consumer {
    pub fn add_fetched(&mut self, id: TopicKey, partition: i32, highest: i64) {
        self.fetched.entry(id).or_default().insert(partition, highest);
    }

    /// Adds a commit with the ids that were at its offset, or with `None` if that says nothing.
    pub fn add_commit(&mut self, name: TopicKey, partition: i32, offset: i64, equal: Option<&[TopicKey]>) {
        let partitions = self.committed.entry(name).or_default();
        let commits =
            partitions.entry(partition).or_insert(Commits { lowest: offset, highest: offset, telling: 0 });
        commits.lowest = commits.lowest.min(offset);
        commits.highest = commits.highest.max(offset);
        let Some(equal) = equal else { return };
        commits.telling += 1;
        for id in equal {
            let agreement = self.agreements.entry(Tie { id: *id, name }).or_default();
            agreement.commits += 1;
            agreement.offsets.insert(offset);
        }
    }

    /// The pairs that its offsets show.
    pub fn ties(&self) -> Vec<Tie> {
        if let Some(tie) = self.only_topic() {
            return vec![tie];
        }
        let fits = Vec::from_iter(self.agreements.keys().copied().filter(|tie| self.fits(*tie)));
        let of_id = count_each(fits.iter().map(|tie| tie.id));
        let of_name = count_each(fits.iter().map(|tie| tie.name));
        let mut pairs = fits;
        pairs.retain(|tie| of_id[&tie.id] == 1 && of_name[&tie.name] == 1);

        let topics = self.fetched.len().max(self.committed.len());
        if pairs.len() >= PAIRS_PER_UNPAIRED * (topics - pairs.len()) {
            return pairs;
        }
        // An idle topic can be only fetched, or only committed. What is left on both sides should have paired up.
        let is_telling =
            |partitions: &&BTreeMap<i32, Commits>| partitions.values().any(|commits| commits.telling > 0);
        let telling_names = self.committed.values().filter(is_telling).count();
        let unfit = (self.fetched.len() - of_id.len()).min(telling_names - of_name.len());
        pairs.retain(|tie| self.agreements[tie].offsets.len() >= CONVINCING_OFFSETS);
        if pairs.len() >= PAIRS_PER_UNPAIRED * unfit { pairs } else { Vec::new() }
    }

    fn fits(&self, tie: Tie) -> bool {
        let Some(fetched) = self.fetched.get(&tie.id) else { return false };
        let common =
            self.committed[&tie.name].iter().filter(|(partition, _)| fetched.contains_key(partition));
        let compared: usize = common.map(|(_, commits)| commits.telling).sum();
        let equal = self.agreements[&tie].commits;
        equal >= EQUAL_PER_UNEQUAL * compared.saturating_sub(equal)
    }

    /// The pair of a consumer with a single topic. It needs no equal offsets, so the consumer may lag somewhat.
    fn only_topic(&self) -> Option<Tie> {
        if self.fetched.len() != 1 || self.committed.len() != 1 {
            return None;
        }
        let (id, fetched) = self.fetched.first_key_value()?;
        let (name, committed) = self.committed.first_key_value()?;
        let mut has_common_partition = false;
        for (partition, commits) in committed {
            let Some(highest) = fetched.get(partition) else { continue };
            if commits.lowest > *highest || highest.saturating_sub(commits.highest) > MAX_LAG {
                return None;
            }
            has_common_partition = true;
        }
        has_common_partition.then_some(Tie { id: *id, name: *name })
    }
}

fn count_each(topics: impl Iterator<Item = TopicKey>) -> BTreeMap<TopicKey, usize> {
    let mut counts = BTreeMap::new();
    for topic in topics {
        *counts.entry(topic).or_default() += 1;
    }
    counts
}

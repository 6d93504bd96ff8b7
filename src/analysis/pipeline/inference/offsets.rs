//! The offsets that consumers fetch by id and commit by name.
//!
//! A consumer commits an offset at which one of its last Fetch responses for that partition ended. So each commit is
//! compared with the recent positions of all ids that the client fetches, and keeps the ids that were at its offset.

use std::collections::{BTreeMap, VecDeque};

use super::agreement::Consumer;
use super::{Mention, Untied, table};
use crate::analysis::cluster::{ClientKey, ClusterKey, TopicKey};
use crate::analysis::events::{Fetch, Fetched, batches};
use crate::support::budget::{Account, Budget, Table};

/// The number of positions that a commit can have. A consumer fetches ahead of its application.
const RECENT: usize = 4;
/// The number of different commits of a partition that are compared.
const COMMITS: usize = 8;
/// A commit that equals the positions of more ids says nothing about any of them.
const MAX_EQUAL: usize = 8;
/// The number of a client's ids beyond which comparing takes long. None of them is named by its offsets.
const MAX_IDS: usize = 1000;
/// The memory for an id, for a name and for a commit in a [`Lane`], in bytes.
const ENTRY_MEMORY: usize = 160;

pub(super) struct OffsetClues {
    lanes: Table<(ClientKey, i32), Lane>,
    account: Account,
    /// Whether anything was left out. It can be the rival of an id or a name, so that the rest proves nothing.
    is_incomplete: bool,
}

/// The partitions with one index, in all topics of a client.
#[derive(Default)]
struct Lane {
    fetched: BTreeMap<TopicKey, Positions>,
    committed: Vec<CommitHistory>,
}

/// The offsets up to which a partition was fetched.
struct Positions {
    highest: i64,
    recent: VecDeque<i64>,
    /// Whether a request has stated one of them.
    is_requested: bool,
}

struct CommitHistory {
    name: Mention,
    commits: Vec<Commit>,
}

struct Commit {
    offset: i64,
    /// The ids that had the offset as a recent position; at most one more than [`MAX_EQUAL`].
    equal: Vec<TopicKey>,
}

impl OffsetClues {
    pub fn new(budget: &Budget) -> OffsetClues {
        OffsetClues { lanes: table(budget), account: super::account(budget), is_incomplete: false }
    }

    /// Adds a partition of a Fetch exchange whose topic id has no stated name.
    pub fn add_fetched(&mut self, client: ClientKey, fetch: &Fetch, row: &Fetched, records: &[u8]) {
        let whole = || batches(records).take(row.received.count as usize).map(|(batch, _)| batch);
        let start = row.offset.or_else(|| Some(whole().next()?.base_offset));
        let log_end = if fetch.is_read_committed { row.last_stable_offset } else { row.high_watermark };
        let Some(first) = start.or(log_end) else { return };
        let Some(positions) = self.positions(client, row, first) else { return };
        positions.is_requested |= row.offset.is_some();
        if let Some(start) = start {
            positions.add(start);
        }
        if let Some(last) = whole().last() {
            positions.add(last.end_offset);
        }
        // A session names no offsets while nothing arrives, but then its consumer has all that it may get.
        if let Some(end) = log_end
            && records.is_empty()
            && !positions.is_requested
        {
            positions.add(end);
        }
    }

    fn positions(&mut self, client: ClientKey, row: &Fetched, first: i64) -> Option<&mut Positions> {
        let Some(lane) = self.lanes.get_or_default(&(client, row.partition.index)) else {
            self.is_incomplete = true;
            return None;
        };
        let id = row.partition.topic;
        if !lane.fetched.contains_key(&id) {
            if lane.fetched.len() > MAX_IDS {
                return None;
            }
            if !self.account.take(ENTRY_MEMORY) {
                self.is_incomplete = true;
                return None;
            }
            let recent = VecDeque::with_capacity(RECENT);
            lane.fetched.insert(id, Positions { highest: first, recent, is_requested: false });
            // A commit can precede the first Fetch response for its partition.
            for commit in lane.committed.iter_mut().filter_map(|history| history.commits.last_mut()) {
                if commit.offset == first && commit.equal.len() <= MAX_EQUAL {
                    commit.equal.push(id);
                }
            }
        }
        lane.fetched.get_mut(&id)
    }

    /// Adds the offset that a client commits for a partition.
    pub fn add_commit(&mut self, client: ClientKey, name: Mention, partition: i32, offset: i64) {
        let Some(lane) = self.lanes.get_or_default(&(client, partition)) else {
            self.is_incomplete = true;
            return;
        };
        let known = lane.committed.iter().position(|history| history.name == name);
        let commits = known.map_or(&[][..], |place| &lane.committed[place].commits);
        let is_repeated = commits.last().is_some_and(|last| last.offset == offset);
        if is_repeated || commits.len() == COMMITS || lane.is_too_wide() {
            return;
        }
        if !self.account.take(ENTRY_MEMORY) {
            self.is_incomplete = true;
            return;
        }
        let equal = lane.fetched.iter().filter(|(_, positions)| positions.recent.contains(&offset));
        let commit = Commit { offset, equal: equal.map(|(id, _)| *id).take(MAX_EQUAL + 1).collect() };
        match known {
            Some(place) => lane.committed[place].commits.push(commit),
            None => lane.committed.push(CommitHistory { name, commits: vec![commit] }),
        }
    }

    /// What each client has fetched and committed in each cluster.
    pub fn consumers(&self, untied: &Untied<'_>) -> BTreeMap<(ClientKey, ClusterKey), Consumer> {
        let mut consumers: BTreeMap<_, Consumer> = BTreeMap::new();
        if self.is_incomplete {
            return consumers;
        }
        for (&(client, partition), lane) in self.lanes.iter() {
            for (id, positions) in &lane.fetched {
                let Some(cluster) = untied.cluster_of_id(*id) else { continue };
                consumers.entry((client, cluster)).or_default().add_fetched(
                    *id,
                    partition,
                    positions.highest,
                );
            }
            for CommitHistory { name, commits } in &lane.committed {
                let Some(cluster) = untied.cluster_of_name(*name) else { continue };
                let consumer = consumers.entry((client, cluster)).or_default();
                for Commit { offset, equal } in commits {
                    // Every partition begins at 0.
                    let is_telling = *offset > 0 && equal.len() <= MAX_EQUAL;
                    let equal = if is_telling { Some(&equal[..]) } else { None };
                    consumer.add_commit(name.topic, partition, *offset, equal);
                }
            }
        }
        for ((client, _), _) in self.lanes.iter().filter(|(_, lane)| lane.is_too_wide()) {
            consumers.retain(|(own, _), _| own != client);
        }
        consumers
    }
}

impl Lane {
    fn is_too_wide(&self) -> bool {
        self.fetched.len() > MAX_IDS || self.committed.len() > MAX_IDS
    }
}

impl Positions {
    fn add(&mut self, offset: i64) {
        self.highest = self.highest.max(offset);
        if self.recent.contains(&offset) {
            return;
        }
        if self.recent.len() == RECENT {
            self.recent.pop_front();
        }
        self.recent.push_back(offset);
    }
}

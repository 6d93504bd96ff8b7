//! The table of partitions for the groups that a filter names: their committed offsets, lag and consumers.

use foldhash::HashMap;

use super::partition::PartitionRow;
use super::traffic::TrafficCounter;
use super::{Counter, Partition};
use crate::analysis::cluster::{ClientKey, Cluster, GroupKey, Lag, PartitionKey};
use crate::analysis::events::{Details, Event, Status};
use crate::analysis::ledger::Ledger;
use crate::analysis::rows::{Counts, RowLimit, Top, account};
use crate::analysis::{Protocol, Table};
use crate::query::Filter;
use crate::support::budget::{self, Budget};

/// A partition that a group consumes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub struct GroupPartition {
    /// The group.
    pub group: String,
    /// The partition.
    pub partition: Partition,
    /// The cluster, if the capture has several.
    pub cluster: Option<String>,
}

/// How far a group is in a partition at the end of the capture.
#[derive(Default, Debug)]
#[non_exhaustive]
pub struct CommitCounts {
    /// The last committed offset.
    pub committed: Option<i64>,
    /// The last high watermark.
    pub high_watermark: Option<i64>,
    /// Its part of the group's lag. It is at least 0 if one of the two offsets is unknown.
    pub lag: Option<Lag>,
    /// The id of the member that has the partition.
    pub member_id: Option<String>,
    /// The client id or the address of that member.
    pub consumer: Option<String>,
}

impl Counts for CommitCounts {
    fn merge(&mut self, other: &CommitCounts) {
        self.lag = [self.lag, other.lag].into_iter().flatten().reduce(Lag::plus);
    }

    fn rank(&self) -> impl Ord {
        self.lag.map(|lag| lag.records)
    }
}

/// A member of a group.
#[derive(Clone, Copy)]
struct Owner<'c> {
    id: &'c str,
    client: Option<ClientKey>,
}

pub(super) struct Commits {
    wanted: Vec<String>,
    topics: Vec<String>,
    groups: budget::Table<GroupKey, ()>,
    /// The client that has committed last. A capture without a rebalance has no assignments.
    committers: budget::Table<(GroupKey, PartitionKey), ClientKey>,
    /// Share groups commit nothing, but their fetches name them.
    traffic: TrafficCounter<PartitionRow>,
}

impl Commits {
    pub fn new(filter: &Filter, budget: &Budget) -> Commits {
        Commits {
            wanted: filter.groups.clone(),
            topics: filter.topics.clone(),
            groups: budget::Table::new(account(budget)),
            committers: budget::Table::new(account(budget)),
            traffic: TrafficCounter::new(filter, budget),
        }
    }

    /// The members that have the selected partitions at the end of the capture.
    fn owners<'c>(&self, group: GroupKey, cluster: &'c Cluster) -> HashMap<PartitionKey, Owner<'c>> {
        let mut owners = HashMap::default();
        // A client can have several members, and then the committer's id is unknown.
        let mut without_assignment: HashMap<ClientKey, &str> = HashMap::default();
        for (id, member) in cluster.remaining_members(group) {
            for partition in member.assignment.iter().flatten() {
                owners.insert(cluster.canonical_partition(*partition), Owner { id, client: member.client });
            }
            if let (None, Some(client)) = (&member.assignment, member.client) {
                without_assignment.entry(client).and_modify(|known| *known = "").or_insert(id);
            }
        }
        for ((own, partition), client) in self.committers.iter() {
            if *own == group
                && let Some(id) = without_assignment.get(client)
            {
                owners
                    .entry(cluster.canonical_partition(*partition))
                    .or_insert(Owner { id, client: Some(*client) });
            }
        }
        owners.retain(|partition, _| cluster.is_topic_selected(&self.topics, partition.topic));
        owners
    }

    fn add_rows(&self, rows: &mut Top<'_, GroupPartition, CommitCounts>, key: GroupKey, cluster: &Cluster) {
        let Some(group) = cluster.group(key).filter(|group| group.protocol != Some(Protocol::Share)) else {
            return;
        };
        let mut add = |partition: PartitionKey, owner: Option<Owner<'_>>, unknown_lag: Option<Lag>| {
            let committed = group.commits.get(&partition).map(|known| known.value);
            let counts = CommitCounts {
                committed,
                high_watermark: cluster.high_watermark(partition).map(|known| known.value),
                lag: committed.and_then(|offset| cluster.lag_at(partition, offset)).or(unknown_lag),
                member_id: owner.map(|owner| owner.id.to_owned()).filter(|id| !id.is_empty()),
                consumer: owner.and_then(|owner| owner.client).map(|client| cluster.client_name(client)),
            };
            let name = GroupPartition {
                group: cluster.group_name(key).to_owned(),
                partition: Partition::of(partition, cluster),
                cluster: cluster.cluster_label(cluster.cluster_of_group(key)),
            };
            rows.add(name, counts);
        };
        let mut owners = self.owners(key, cluster);
        let at_least_zero = cluster.lag(key, &self.topics).map(|_| Lag { is_old: true, ..Lag::default() });
        let committed = group.commits.iter().map(|(partition, _)| *partition);
        let committed =
            committed.filter(|partition| cluster.is_topic_selected(&self.topics, partition.topic));
        let others =
            cluster.uncovered(group, &self.topics).filter(|partition| group.commits.get(partition).is_none());
        for partition in committed.chain(others) {
            add(partition, owners.remove(&cluster.canonical_partition(partition)), at_least_zero);
        }
        let mut only_assigned = Vec::from_iter(owners);
        only_assigned.sort_unstable_by_key(|(partition, _)| *partition);
        for (partition, owner) in only_assigned {
            add(partition, Some(owner), None);
        }
    }
}

impl Counter for Commits {
    fn event(&mut self, event: &Event<'_>, cluster: &Cluster) {
        self.traffic.event(event, cluster);
        let Event::Completed(exchange, _) = event else { return };
        if !exchange.is_selected() {
            return;
        }
        for group in &exchange.groups {
            if self.wanted.is_empty() || cluster.is_group_among(&self.wanted, *group) {
                self.groups.get_or_default(group);
            }
        }
        if let Details::Commit(offsets) = &exchange.details {
            let committer = cluster.consumer_of_commit(exchange);
            for row in offsets.partitions.iter().filter(|row| row.status == Status::Succeeded) {
                self.committers.insert((row.group, cluster.canonical_partition(row.partition)), committer);
            }
        }
    }

    fn finish(&mut self, top: &mut RowLimit, cluster: &Cluster, ledger: &Ledger) -> Table {
        let mut rows = Top::new(top);
        for (group, ()) in self.groups.iter() {
            self.add_rows(&mut rows, *group, cluster);
        }
        let rows = rows.finish();
        if rows.is_empty() {
            let traffic = self.traffic.finish(top, cluster, ledger);
            if !traffic.is_empty() {
                return traffic;
            }
        }
        Table::Commits(rows)
    }
}

//! The counts of a group: its members, rebalances, commits and lag.

use super::{Counter, Partition};
use crate::analysis::cluster::{Cluster, GroupKey, Lag, TransactionKey};
use crate::analysis::events::{Details, Event, Exchange, MemberAction, Outcome, Stamp, Status};
use crate::analysis::ledger::Ledger;
use crate::analysis::rows::{Counts, RowLimit, Rows, account};
use crate::analysis::{Protocol, Rebalances, Row, Table};
use crate::protocol::api_keys::OFFSET_FETCH;
use crate::protocol::layout::Marks;
use crate::query::{Filter, expression};
use crate::support::budget::{self, Budget};

/// The counts of a group.
#[derive(Default, Debug)]
#[non_exhaustive]
pub struct GroupCounts {
    /// The cluster, if the capture has several: its id, or else the address of a broker.
    pub cluster: Option<String>,
    /// The number of messages: requests that name the group, and their responses.
    pub messages: u64,
    /// The number of malformed ones and of those with an error code.
    pub errors: u64,
    /// The protocol, if a member has joined or sent a heartbeat.
    pub protocol: Option<Protocol>,
    /// The highest number of members at the same time.
    pub members: u64,
    /// The number of members at the end of the capture. If the session timeout is unknown, a silent member counts for
    /// 45 s, or for 6 s if it has closed its connection.
    pub members_at_end: u64,
    /// The rebalances.
    pub rebalances: Rebalances,
    /// The number of heartbeats.
    pub heartbeats: u64,
    /// The number of requests that commit offsets, unless they were refused. Those in a transaction count
    /// when it commits.
    pub commits: u64,
    /// The lag of the committed offsets, where the high watermarks are known. Not known for the sum of several
    /// rows.
    pub lag: Option<Lag>,
    /// The last committed offsets, by partition.
    pub offsets: Vec<CommittedOffset>,
}

/// The offset that a group has committed for a partition.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct CommittedOffset {
    /// The partition.
    pub partition: Partition,
    /// The offset of the next record to consume.
    pub offset: i64,
    /// Its lag, if the high watermark is known.
    pub lag: Option<Lag>,
}

impl Counts for GroupCounts {
    fn merge(&mut self, other: &GroupCounts) {
        self.messages += other.messages;
        self.errors += other.errors;
        self.members += other.members;
        self.members_at_end += other.members_at_end;
        self.rebalances.merge(&other.rebalances);
        self.heartbeats += other.heartbeats;
        self.commits += other.commits;
    }

    fn rank(&self) -> impl Ord {
        [self.messages, self.errors]
    }

    fn errors(&self) -> u64 {
        self.errors
    }
}

pub(super) struct Groups {
    rows: Rows<GroupKey, GroupCounts>,
    wanted: Vec<String>,
    /// The topics of the filter, and the groups that messages name together with one of them.
    topics: Vec<String>,
    of_topics: budget::Table<String, ()>,
    /// The groups of the commits in open transactions, with the number of requests.
    uncommitted: budget::Table<TransactionKey, budget::Table<GroupKey, u64>>,
    budget: Budget,
}

impl Groups {
    pub fn new(filter: &Filter, budget: &Budget) -> Groups {
        let uncommitted = budget::Table::new(account(budget));
        Groups {
            rows: Rows::new(budget),
            wanted: filter.groups.clone(),
            topics: filter.topics.clone(),
            of_topics: budget::Table::new(account(budget)),
            uncommitted,
            budget: budget.clone(),
        }
    }

    fn add(&mut self, group: GroupKey, exchange: &Exchange) {
        let counts = self.rows.counts(&group);
        let is_own = exchange.errors.is_empty()
            || exchange.errors.iter().any(|error| error.group.is_none_or(|named| named == group));
        let response = exchange.response.map(|stamp| Stamp { has_error: stamp.has_error && is_own, ..stamp });
        let request = Some(exchange.request).filter(|_| exchange.names_groups);
        for stamp in [request, response].iter().flatten().filter(|stamp| stamp.is_selected) {
            counts.messages += 1;
            counts.errors += u64::from(stamp.has_error);
        }
        match &exchange.details {
            Details::Membership(member) => {
                counts.protocol = Some(member.protocol);
                counts.heartbeats += u64::from(member.action == MemberAction::Heartbeat);
                counts.rebalances.add(exchange, member);
            }
            Details::Commit(_) if matches!(exchange.outcome, Outcome::Unanswered(_)) => {}
            Details::Commit(offsets)
                if exchange.errors.is_empty() && !exchange.lacks_outcome()
                    || offsets.partitions.iter().any(|row| row.status == Status::Succeeded) =>
            {
                counts.commits += u64::from(exchange.transactional_id.is_none());
                if let Some(id) = exchange.transactional_id
                    && let Some(groups) = self
                        .uncommitted
                        .get_or_insert_with(&id, || (id, budget::Table::new(account(&self.budget))))
                    && let Some(commits) = groups.get_or_default(&group)
                {
                    *commits += 1;
                }
            }
            _ => {}
        }
    }
}

impl Counter for Groups {
    fn see_groups(&mut self, message: &expression::Row<'_>) {
        let names = message.context.names;
        if self.topics.is_empty() || !message.any_topic(&mut |topic| message.is_among(topic, &self.topics)) {
            return;
        }
        // A monitor asks each group about each topic. Only the answer shows whether the group uses it.
        let is_question =
            message.message.is_some_and(|message| message.heading.api_key == Some(OFFSET_FETCH));
        message.any_place(Marks::TOPIC | Marks::TOPIC_ID | Marks::PARTITION, &mut |row| {
            if let (Some(at), Some(group)) = (row.place, row.group())
                && at.place.topic.is_some()
                && at.place.is_among(&self.topics, names)
                && (!is_question || at.partition().offset >= Some(0) || at.place.has_error)
            {
                self.of_topics.get_or_default(group);
            }
            false
        });
    }

    fn event(&mut self, event: &Event<'_>, cluster: &Cluster) {
        let Event::Completed(exchange, _) = event else { return };
        for ended in cluster.ended() {
            let is_commit = ended.is_commit == Some(true);
            let Some(groups) = self.uncommitted.remove(&ended.key).filter(|_| is_commit) else { continue };
            for (group, commits) in groups.iter() {
                self.rows.counts(group).commits += commits;
            }
        }
        for group in exchange.groups.iter().filter(|_| exchange.is_selected()) {
            if self.wanted.is_empty() || cluster.is_group_among(&self.wanted, *group) {
                self.add(*group, exchange);
            }
        }
    }

    fn finish(&mut self, top: &mut RowLimit, cluster: &Cluster, _: &Ledger) -> Table {
        if !self.topics.is_empty() {
            self.rows.table.retain(|key, _| self.of_topics.get(cluster.group_name(*key)).is_some());
        }
        let rows = self.rows.take(top, |key, counts| {
            let group = cluster.group(*key)?;
            counts.cluster = cluster.cluster_label(cluster.cluster_of_group(*key));
            counts.members = group.most_members as u64;
            counts.members_at_end = cluster.remaining_members(*key).count() as u64;
            Some((cluster.group_name(*key), *key))
        });
        let complete = |Row { key, mut counts }: Row<(&str, GroupKey), GroupCounts>| {
            counts.lag = key.and_then(|(_, key)| cluster.lag(key, &self.topics));
            let commits = key
                .and_then(|(_, key)| cluster.group(key))
                .into_iter()
                .flat_map(|group| group.commits.iter())
                .filter(|(partition, _)| cluster.is_topic_selected(&self.topics, partition.topic));
            counts.offsets.extend(commits.map(|(partition, known)| CommittedOffset {
                partition: Partition::of(*partition, cluster),
                offset: known.value,
                lag: cluster.lag_at(*partition, known.value),
            }));
            counts.offsets.sort_by(|a, b| a.partition.cmp(&b.partition));
            Row { key: key.map(|(name, _)| name.to_owned()), counts }
        };
        Table::Groups(rows.into_iter().map(complete).collect())
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::testing::counted;
    use crate::analysis::{Table, TableKind};
    use crate::protocol::layout::value::{Struct, Value};

    /// The number of rebalances and the longest one in milliseconds. Heartbeats are a second apart and take 10 ms.
    /// Each has the port of the member, the epochs of the request and the response, and the number of
    /// partitions in the response.
    fn rebalances(api: &str, instance: Option<&str>, beats: &[(u16, [i64; 2], Option<i64>)]) -> (u64, i64) {
        let mut talk = counted(TableKind::Group);
        let structure = |fields| Value::Struct(Struct { fields, ..Struct::default() });
        for (port, [asked, answered], partitions) in beats {
            let mut request = vec![("GroupId", Value::from("billing")), ("MemberEpoch", Value::Int(*asked))];
            request.push(("MemberId", Value::from(&*port.to_string())));
            if api == "ConsumerGroupHeartbeat" {
                request.push(("InstanceId", instance.map_or(Value::Null, Value::from)));
            }
            let assignment = partitions.map_or(Value::Null, |count| {
                let numbers = (0..count).map(Value::Int).collect();
                let topic = structure(vec![Value::Uuid([1; 16]), Value::Array(numbers)]);
                structure(vec![Value::Array(vec![topic])])
            });
            let response = [("MemberEpoch", Value::Int(*answered)), ("Assignment", assignment)];
            talk.exchange(*port, (api, 1), 10, &request, &response);
            talk.wait(990);
        }
        let Table::Groups(rows) = talk.table() else { panic!("another table") };
        let found = &rows[0].counts.rebalances;
        (found.count, found.longest / 1_000_000)
    }

    #[test]
    fn partitions_that_a_member_has_already_are_no_rebalance() {
        let api = "ConsumerGroupHeartbeat";
        let joins = (50000, [0, 2], Some(5));
        assert_eq!(rebalances(api, None, &[joins, (50000, [2, 2], Some(5))]), (1, 10));
        // Another member joins, and gets two of them.
        let joined = [joins, (50001, [0, 3], Some(0)), (50000, [2, 2], Some(3)), (50000, [2, 3], None)];
        assert_eq!(rebalances(api, None, &joined), (2, 1010));
        assert_eq!(rebalances(api, None, &[&joined[..], &[(50001, [3, 3], Some(2))]].concat()), (2, 3010));
        // The capture begins later.
        assert_eq!(rebalances(api, None, &[(50000, [2, 2], Some(5)), (50000, [2, 2], None)]), (0, 0));
        // A share group has no members that wait for others.
        let shared = [joins, (50001, [0, 3], Some(2)), (50000, [2, 3], Some(3)), (50000, [3, 4], Some(5))];
        assert_eq!(rebalances("ShareGroupHeartbeat", None, &shared), (3, 1010));
    }

    #[test]
    fn members_leave_and_return() {
        let api = "ConsumerGroupHeartbeat";
        let returns = |left: i64, epoch: i64, partitions: i64| {
            let joins = (50000, [0, 2], Some(partitions));
            [joins, (50000, [left, left], None), (50000, [0, epoch], Some(partitions))]
        };
        // The group is empty in between.
        assert_eq!(rebalances(api, None, &returns(-1, 4, 5)), (2, 10));
        assert_eq!(rebalances(api, None, &returns(-1, 4, 0)), (2, 10));
        // A static member returns to its partitions. Long after it, the epoch changes.
        for partitions in [0, 5] {
            let returned = [&returns(-2, 2, partitions)[..], &[(50000, [2, 3], Some(6))]].concat();
            assert_eq!(rebalances(api, Some("till-1"), &returned), (2, 10));
        }
    }
}

//! Groups: whom their coordinators list, their committed offsets and their lag.

use std::collections::BTreeSet;

use foldhash::HashSet;

use super::{
    ClientKey, Cluster, ClusterKey, GroupKey, Known, PartitionKey, TopicKey, UNKNOWN, replace, table,
};
use crate::analysis::Protocol;
use crate::analysis::events::{Details, Exchange, MemberAction, MemberFacts, Membership, Outcome, Status};
use crate::analysis::names::short;
use crate::capture::{Duration, Time, elapsed};
use crate::protocol::error_codes::{FENCED_INSTANCE_ID, REBALANCE_IN_PROGRESS, UNKNOWN_MEMBER_ID};
use crate::support::budget::{Account, HeapSize, Table};

/// The time between two searches for members whose session has expired.
const SWEEP_INTERVAL: Duration = Duration::from_secs(1);
/// The default of `session.timeout.ms`, and of the broker's timeouts for the newer protocols.
const SESSION_TIMEOUT_MS: i32 = 45_000;
/// The age from which on a high watermark is old. Consumers that keep up get one twice a second.
const OLD: Duration = Duration::from_secs(10);
/// Without Metadata, an index up to this is taken as proof that the partitions before it exist.
const MAX_INDEX: u32 = 10_000;
/// The answers to someone who is not a member.
const NO_MEMBER: [i16; 2] = [UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID];

#[derive(Debug)]
pub struct Group {
    pub protocol: Option<Protocol>,
    /// `consumer`, `connect` and so on; empty if it is unknown.
    pub protocol_type: String,
    /// Empty if it is unknown.
    pub assignor: String,
    /// The last generation, or the highest member epoch.
    pub generation: Option<i32>,
    pub coordinator: Option<i32>,
    /// The current members by their ids.
    pub members: Table<String, ListedMember>,
    /// The highest number of members at the same time.
    pub most_members: usize,
    pub commits: Table<PartitionKey, Known<i64>>,
    /// When members were last checked for expired sessions.
    checked: Option<Time>,
    /// When the newest member appeared, and the number of members that were seen since. These overlapped in time
    /// even if the capture lacks the end of others.
    newest: Option<Time>,
    seen_since: usize,
}

/// What the coordinator knows under a member id.
#[derive(Default, Debug)]
pub struct ListedMember {
    /// `None` if it is only known from the leader's list.
    pub client: Option<ClientKey>,
    pub instance_id: Option<String>,
    pub subscription: Option<Vec<TopicKey>>,
    pub has_pattern: bool,
    pub assignment: Option<Vec<PartitionKey>>,
    pub session_timeout_ms: Option<i32>,
    pub rebalance_timeout_ms: Option<i32>,
    /// The time of its last exchange.
    pub seen: Option<Time>,
    /// The number of its partitions or tasks.
    assigned: Option<usize>,
}

/// The distance between offsets and the high watermarks of their partitions.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub struct Lag {
    /// The number of offsets, as Kafka's tools report it. It includes markers and compacted records.
    pub records: u64,
    /// The time from the oldest of the high watermarks to the last message of the capture, in nanoseconds.
    pub age: Option<i64>,
    /// Whether a high watermark is old or missing, so that the lag can be higher.
    pub is_old: bool,
    /// The number of partitions that it covers.
    pub partitions: u32,
    /// The number of other partitions of their topics, unless they are known to be empty.
    pub uncovered: u32,
}

impl Lag {
    /// The lag of the partitions of both.
    pub(in crate::analysis) fn plus(self, other: Lag) -> Lag {
        Lag {
            records: self.records.saturating_add(other.records),
            age: self.age.max(other.age),
            is_old: self.is_old || other.is_old,
            partitions: self.partitions + other.partitions,
            uncovered: self.uncovered + other.uncovered,
        }
    }
}

fn list_memory<T>(list: &Option<Vec<T>>) -> usize {
    list.as_deref().map_or(0, size_of_val)
}

impl ListedMember {
    fn memory(&self) -> usize {
        self.instance_id.heap_size() + list_memory(&self.subscription) + list_memory(&self.assignment)
    }

    fn is_expired(&self, now: Option<Time>) -> bool {
        let timeout = Duration::from_millis(self.session_timeout_ms.unwrap_or(SESSION_TIMEOUT_MS).into());
        elapsed(self.seen, now).is_some_and(|silence| silence > timeout)
    }
}

impl Group {
    /// Whether a partition can be assigned to a client. A rebalance in the capture would have shown the assignments.
    pub fn may_assign(&self, partition: PartitionKey, client: ClientKey) -> bool {
        let members = || self.members.iter().map(|(_, member)| member);
        let mut own = members().filter(|member| member.client == Some(client));
        members().all(|member| member.assignment.is_none())
            || own.any(|member| member.assignment.iter().flatten().any(|one| *one == partition))
    }

    pub(super) fn remove_if(&mut self, account: &mut Account, is_gone: impl Fn(&str, &ListedMember) -> bool) {
        self.members.retain(|id, member| {
            let is_gone = is_gone(id, member);
            if is_gone {
                account.release(member.memory());
            }
            !is_gone
        });
    }

    /// Removes a member by its id, or else by its instance id.
    fn remove(&mut self, facts: &MemberFacts, account: &mut Account) {
        match self.members.remove(&facts.id) {
            Some(member) => account.release(member.memory()),
            None if facts.id.is_empty() => self.remove_instance(facts, account),
            None => {}
        }
    }

    fn remove_instance(&mut self, facts: &MemberFacts, account: &mut Account) {
        if facts.instance_id.is_some() {
            self.remove_if(account, |id, member| member.instance_id == facts.instance_id && id != facts.id);
        }
    }

    fn update(&mut self, facts: &MemberFacts, account: &mut Account) -> Option<&mut ListedMember> {
        let member = self.members.get_or_default(Some(&*facts.id).filter(|id| !id.is_empty())?)?;
        member.has_pattern |= facts.has_pattern;
        if facts.instance_id.is_some() && member.instance_id.is_none() {
            replace(account, &mut member.instance_id, facts.instance_id.clone(), HeapSize::heap_size);
        }
        if facts.subscription.is_some() {
            replace(account, &mut member.subscription, facts.subscription.clone(), list_memory);
        }
        if facts.assignment.is_some() {
            replace(account, &mut member.assignment, facts.assignment.clone(), list_memory);
        }
        Some(member)
    }

    /// Adds a request that the coordinator has accepted. Returns what the member was assigned before.
    fn accept(
        &mut self,
        exchange: &Exchange,
        facts: &Membership,
        is_observed: bool,
        account: &mut Account,
    ) -> Option<usize> {
        let now = exchange.last().time;
        self.protocol = Some(facts.protocol);
        if facts.action == MemberAction::Leaves {
            facts.members.iter().chain([&facts.member]).for_each(|member| self.remove(member, account));
            return None;
        }
        for (known, new) in
            [(&mut self.protocol_type, &facts.protocol_type), (&mut self.assignor, &facts.assignor)]
        {
            if !new.is_empty() {
                replace(account, known, short(new), String::len);
            }
        }
        if facts.action == MemberAction::Joins {
            self.remove_instance(&facts.member, account);
            if facts.protocol == Protocol::Classic && facts.generation != self.generation {
                // Each member of a new generation gets a response like this one.
                self.remove_if(account, |_, _| true);
                self.generation = facts.generation;
            }
        }
        if facts.protocol == Protocol::Classic && facts.sent_generation > self.generation {
            // The capture lacks the rebalance, which any of the others can have ended with.
            self.remove_if(account, |_, _| true);
        }
        if facts.protocol == Protocol::Consumer
            && let Some(partitions) = &facts.member.assignment
        {
            // The coordinator hands a partition on only once its owner has given it up, or is no longer a member.
            let taken: HashSet<&PartitionKey> = partitions.iter().collect();
            self.remove_if(account, |id, member| {
                id != facts.member.id && member.assignment.iter().flatten().any(|owned| taken.contains(owned))
            });
        }
        self.generation = self.generation.max(facts.generation.or(facts.sent_generation));
        if !facts.members.is_empty() && exchange.request.is_whole {
            if facts.action == MemberAction::Joins {
                let listed: HashSet<&str> = facts.members.iter().map(|member| &*member.id).collect();
                self.remove_if(account, |id, _| id != facts.member.id && !listed.contains(id));
            }
            facts.members.iter().for_each(|member| _ = self.update(member, account));
        }
        let count = self.members.len();
        let member = self.update(&facts.member, account)?;
        let seen = member.seen;
        (member.client, member.seen) = (Some(exchange.client), now);
        member.session_timeout_ms = facts.session_timeout_ms.or(member.session_timeout_ms);
        member.rebalance_timeout_ms = facts.rebalance_timeout_ms.or(member.rebalance_timeout_ms);
        let before = member.assigned;
        member.assigned = facts.assigned().or(before).or(facts.is_new.then_some(0));
        let is_due = elapsed(self.checked, now).is_none_or(|age| age >= SWEEP_INTERVAL);
        if self.members.len() > count && is_due && now.is_some() {
            self.checked = now;
            self.remove_if(account, |_, member| member.is_expired(now));
        }
        match seen {
            None => (self.newest, self.seen_since) = (now, 1),
            Some(_) => self.seen_since += usize::from(seen < self.newest),
        }
        let certain = if is_observed { self.members.len() } else { self.seen_since.max(facts.members.len()) };
        self.most_members = self.most_members.max(certain);
        before
    }
}

impl Cluster {
    pub fn group_name(&self, key: GroupKey) -> &str {
        self.groups.name(key.0).map_or(UNKNOWN, |scoped| &scoped.name)
    }

    pub fn group(&self, key: GroupKey) -> Option<&Group> {
        self.groups.get(key.0)
    }

    /// The members of a group, without those whose sessions have expired or that have disconnected for good.
    pub fn remaining_members(&self, key: GroupKey) -> impl Iterator<Item = (&String, &ListedMember)> {
        let members = self.group(key).into_iter().flat_map(|group| group.members.iter());
        members.filter(move |(id, member)| !member.is_expired(self.now) && !self.has_lost_member(key, id))
    }

    /// The lag of a group in some topics, or in all if none is given. `None` if no partition has both a committed offset
    /// and a high watermark.
    pub fn lag(&self, group: GroupKey, topics: &[String]) -> Option<Lag> {
        let group = self.group(group)?;
        let commits =
            group.commits.iter().filter(|(partition, _)| self.is_topic_selected(topics, partition.topic));
        let mut lags = commits.map(|(partition, offset)| self.lag_at(*partition, offset.value));
        let sum = lags.clone().flatten().reduce(Lag::plus)?;
        let uncovered = self.uncovered(group, topics).count() as u32;
        Some(Lag { uncovered, is_old: sum.is_old || lags.any(|lag| lag.is_none()), ..sum })
    }

    /// The partitions that such a lag leaves out although it has their topics, unless they are known to be empty.
    pub fn uncovered(&self, group: &Group, topics: &[String]) -> impl Iterator<Item = PartitionKey> {
        let commits =
            group.commits.iter().filter(|(partition, _)| self.is_topic_selected(topics, partition.topic));
        let topics = BTreeSet::from_iter(commits.map(|(partition, _)| self.canonical(partition.topic)));
        let partitions = topics.into_iter().flat_map(|topic| {
            let count = self.topic(topic).map_or(0, |known| {
                known.partition_count.unwrap_or(0).max(known.used_partitions.min(MAX_INDEX))
            });
            (0..count as i32).map(move |index| PartitionKey { topic, index })
        });
        partitions.filter(|key| {
            self.high_watermark(*key).is_none_or(|end| end.value > 0 && group.commits.get(key).is_none())
        })
    }

    /// The lag of an offset in a partition.
    pub fn lag_at(&self, partition: PartitionKey, offset: i64) -> Option<Lag> {
        let end = self.high_watermark(partition)?;
        let age = elapsed(end.time, self.now);
        let records = end.value.saturating_sub(offset).max(0) as u64;
        let is_old = age.is_some_and(|age| age > OLD) || offset > end.value;
        Some(Lag { records, age: age.map(Duration::as_nanos), is_old, partitions: 1, uncovered: 0 })
    }

    pub(in crate::analysis) fn group_named(&mut self, cluster: ClusterKey, name: &str) -> GroupKey {
        let new = || Group {
            protocol: None,
            protocol_type: String::new(),
            assignor: String::new(),
            generation: None,
            coordinator: None,
            members: table(&self.budget),
            most_members: 0,
            commits: table(&self.budget),
            checked: None,
            newest: None,
            seen_since: 0,
        };
        GroupKey(self.groups.scoped_key(cluster, name, new))
    }

    /// Sets or removes a committed offset.
    pub(super) fn commit(&mut self, group: GroupKey, partition: PartitionKey, offset: Option<Known<i64>>) {
        let (partition, former) = (self.canonical_partition(partition), self.former(partition));
        let group = self.groups.get_mut(group.0).filter(|_| partition.topic != TopicKey::OTHERS);
        let Some(Group { commits, .. }) = group else { return };
        if let Some(former) = former {
            commits.remove(&former);
        }
        match offset {
            Some(offset) => _ = commits.insert(partition, offset),
            None => _ = commits.remove(&partition),
        }
    }

    pub(super) fn add_to_groups(&mut self, exchange: &mut Exchange) {
        match &exchange.details {
            Details::Commit(offsets) | Details::CommittedOffsets(offsets) if offsets.producer.is_none() => {
                for row in offsets.partitions.iter().filter(|row| row.status == Status::Succeeded) {
                    let offset = row.offset.map(|offset| Known::new(offset, exchange.last()));
                    self.commit(row.group, row.partition, offset);
                }
            }
            Details::Coordinators(all) => {
                for found in all.iter().filter(|one| one.key_type == 0 && one.status == Status::Succeeded) {
                    let key = self.group_named(exchange.cluster, &found.key);
                    if let Some(group) = self.groups.get_mut(key.0) {
                        group.coordinator = Some(found.node.id);
                    }
                }
            }
            Details::Membership(facts) => {
                let Some(group) = exchange.group().and_then(|key| self.groups.get_mut(key.0)) else { return };
                let is_accepted = match (exchange.status(), facts.action) {
                    (Status::Succeeded, _) => true,
                    (Status::Refused(_), MemberAction::Leaves) if facts.members.len() > 1 => {
                        for member in &facts.members {
                            if matches!(
                                member.departure,
                                Status::Succeeded | Status::Refused(UNKNOWN_MEMBER_ID)
                            ) {
                                group.remove(member, &mut self.owned);
                            }
                        }
                        return;
                    }
                    (Status::Refused(REBALANCE_IN_PROGRESS), MemberAction::Heartbeat) => true,
                    (Status::Refused(code), _) if NO_MEMBER.contains(&code) => {
                        return group.remove(&facts.member, &mut self.owned);
                    }
                    // Clients that close do not wait for the response.
                    (Status::Unknown, MemberAction::Leaves) => true,
                    // A capture of the requests alone still shows who is a member.
                    (Status::Unknown, MemberAction::Heartbeat) => {
                        matches!(exchange.outcome, Outcome::Unknown | Outcome::Pending)
                            && facts.sent_generation >= group.generation
                    }
                    _ => false,
                };
                let before = if is_accepted {
                    group.accept(exchange, facts, self.coverage.is_whole(exchange.broker), &mut self.owned)
                } else {
                    None
                };
                if let Details::Membership(facts) = &mut exchange.details {
                    facts.assigned_before = before;
                }
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::testing::counted;
    use crate::analysis::{Table, TableKind};
    use crate::protocol::layout::value::Value;

    /// The lag of a group that has committed an offset, if two partitions have a high watermark.
    fn lag(api: (&str, i16), offset: i64, watermark: i64) -> Option<u64> {
        let mut talk = counted(TableKind::Group);
        let group = ("GroupId", Value::from("billing"));
        let offsets = [
            ("Topics.Name", Value::from("orders")),
            ("Topics.Partitions.PartitionIndex", Value::Int(0)),
            ("Topics.Partitions.CommittedOffset", Value::Int(offset)),
        ];
        match api.0 {
            "OffsetCommit" => {
                let mut request = vec![group];
                request.extend(offsets);
                talk.exchange(50000, api, 1, &request, &request[1..3]);
            }
            _ => talk.exchange(50000, api, 1, &[group], &offsets),
        }
        for partition in [0, 1] {
            let response = [
                ("Responses.Topic", Value::from("orders")),
                ("Responses.Partitions.PartitionIndex", Value::Int(partition)),
                ("Responses.Partitions.HighWatermark", Value::Int(watermark)),
            ];
            talk.exchange(50001, ("Fetch", 11), 1, &[], &response);
        }
        let Table::Groups(rows) = talk.table() else { panic!("another table") };
        assert_eq!((rows.len(), rows[0].key.as_deref()), (1, Some("billing")));
        rows[0].counts.lag.map(|lag| lag.records)
    }

    #[test]
    fn groups_lag_behind_the_high_watermarks_of_their_partitions() {
        assert_eq!(lag(("OffsetCommit", 7), 30, 100), Some(70));
        assert_eq!(lag(("OffsetFetch", 5), 30, 100), Some(70));
        // The high watermark is older than the offset.
        assert_eq!(lag(("OffsetCommit", 7), 110, 100), Some(0));
        assert_eq!(lag(("OffsetFetch", 5), -1, 100), None);
        assert_eq!(lag(("OffsetCommit", 7), 30, -1), None);
    }
}

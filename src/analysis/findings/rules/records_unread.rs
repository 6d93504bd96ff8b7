//! Partitions that a consumer does not read.

use std::collections::{BTreeMap, BTreeSet};

use super::prelude::*;
use crate::analysis::ledger::Log;

pub(super) static KIND: Kind = Kind {
    id: "records-unread",
    severity: Warning,
    title: "Some partitions are not consumed",
    when: when! {
        any_of: [
            "A consumer fetches only some partitions of a topic for 5 s. At least 10 records arrive in the other \
             partitions, which are not assigned to any member of its group.",
        ],
        severity: "Warning if the whole group's assignment was captured. Otherwise info, since other \
                   consumers may be outside the capture. The text then gives it one line, and JSON has the details.",
    },
    why: "Unless another consumer fetches these records, they are not processed. Lag metrics miss partitions \
          without a committed offset.",
    action: "Check who owns these partitions with `kafka-consumer-groups.sh --describe`. Other hosts or \
             applications with the same group.id take a share of them.",
    reference: "Kafka documentation, metadata.max.age.ms",
    explains: &[],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::tables(&[TableKind::Ledger]).and_fields("BaseOffset,HighWatermark,FetchOffset"),
};

const RECORDS: u64 = 10;
const UNREAD: Duration = Duration::from_secs(5);

/// The request with which the leader of each group has sent the current assignment.
pub(super) struct State(Rows<GroupKey, Stamp, 0>);

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(Rows::new(budget))
    }

    fn member(&mut self, exchange: &Exchange, group: GroupKey, member: &Membership, _: &Cluster) {
        match member.action {
            MemberAction::Syncs
                if !member.members.is_empty() && exchange.succeeded() && exchange.request.is_whole =>
            {
                self.0.set(group, exchange.request)
            }
            MemberAction::Joins => _ = self.0.remove(group),
            _ => {}
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let Report { cluster, ledger, .. } = *report;
    let mut written: BTreeMap<TopicKey, Vec<(PartitionKey, &Log)>> = BTreeMap::new();
    for (partition, log) in ledger.logs().filter(|(_, log)| log.records > 0) {
        written.entry(partition.topic).or_default().push((partition, log));
    }
    // A group can read thousands of topics.
    let mut assignments: BTreeMap<Option<GroupKey>, BTreeSet<PartitionKey>> = BTreeMap::new();
    for found in report.readings() {
        let group = found.reader.group().and_then(|key| cluster.group(key));
        let members = || group.into_iter().flat_map(|group| group.members.iter().map(|(_, member)| member));
        let assigned = assignments.entry(found.reader.group()).or_insert_with(|| {
            members().flat_map(|member| member.assignment.iter().flatten().copied()).collect()
        });
        let last = found.parts.iter().filter_map(|(account, ())| ledger.last_fetch(account)).max();
        let began = found.parts.iter().filter_map(|(account, ())| account.start?.request.time).min();
        let client = found.parts[0].0.client;
        // A consumer whose group is unknown can be a member of any.
        let may_be_own = |other: Reader| other == found.reader || other.group().is_none() || group.is_none();
        let is_unread = |(partition, log): &&(PartitionKey, &Log)| {
            !assigned.contains(partition)
                && !ledger.may_be_read_elsewhere(*partition, cluster)
                && !log.accounts.iter().any(|key| may_be_own(ledger.reader_of(ledger.account(*key))))
                && log.growth.is_some_and(|[first, _]| {
                    cluster.coverage().longest_observed(client, first.time.max(began), last) >= UNREAD
                })
        };
        let mut unread = Vec::from_iter(written.get(&found.topic).into_iter().flatten().filter(is_unread));
        let records: u64 = unread.iter().map(|(_, log)| log.records).sum();
        if records < RECORDS || began.is_none() {
            continue;
        }
        unread.sort_by_key(|(partition, _)| *partition);
        let indexes = Vec::from_iter(unread.iter().map(|(partition, _)| partition.index));
        let mut evidence = Evidence::default();
        for [first, last] in unread.iter().filter_map(|(_, log)| log.growth) {
            evidence.add(first);
            evidence.extend_to(last.time);
        }
        let read = Vec::from_iter(found.parts.iter().map(|(account, ())| account.partition.index));
        let named =
            |all: &[i32]| format!("partition{} {}", if all.len() > 1 { "s" } else { "" }, listed(all));
        let detail = format!(
            "Did not fetch the {records} records produced to {} of topic {}.",
            named(&indexes),
            cluster.topic_name(found.topic)
        );
        let plan = found.reader.group().and_then(|group| state.0.get(group));
        let is_certain = plan.is_some_and(|plan| cluster.coverage().is_complete(client, plan.time, last))
            && members().next().is_some()
            && members().all(|member| member.assignment.is_some());
        let are_new = indexes.first() > read.last();
        let brief = format!(
            "{} of {} not consumed in the capture",
            capitalized(named(&indexes)),
            cluster.topic_name(found.topic)
        );
        let finding = report
            .add_imbalance(&KIND, &found, &evidence, detail)
            .and(format!("Fetched only {}.", named(&read)))
            .fact("unreadPartitions", indexes)
            .fact("records", records as i64)
            .with_toll(records, "not fetched");
        if is_certain {
            finding.and("No member of the group is assigned the unread partitions.");
        } else {
            finding
                .and("Other consumers may be running outside the capture.")
                .rate(Info, true)
                .in_brief(brief);
            finding.is_aside = true;
        }
        if found.reader.group().is_some() {
            finding.advise(if is_certain && are_new {
                "Set auto.offset.reset=earliest first, or the records already in those partitions are \
                 skipped. Then restart a member or reduce metadata.max.age.ms, so that the group discovers \
                 new partitions sooner."
            } else {
                KIND.action
            });
        } else {
            // It can be a member of a group whose coordinator was not captured.
            finding.advise(
                "Check whether another consumer reads these partitions. If none does and the application \
                 assigns partitions manually, add them, starting from the earliest offset.",
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn a_partition_without_a_reader() {
        let talk = |partition, rounds| {
            checked().repeat(rounds, 1000, |talk, _| {
                talk.produce_to(50001, partition, records(10, 1, |_| {}));
                talk.fetch(10, 0, 10, &[]);
            })
        };
        talk(1, 7).assert_cause(
            "records-unread",
            Info,
            "70 records produced to partition 1 of topic orders. Fetched only partition 0. Other consumers may",
        );
        assert_eq!([talk(0, 7).found(), talk(1, 3).found()], [[], []]);
    }

    #[test]
    fn without_the_assignment_the_advice_changes_nothing() {
        let names_the_tool = |commits: bool| {
            let talk = checked().repeat(7, 1000, |talk, _| {
                talk.produce_to(50001, 1, records(10, 1, |_| {}));
                talk.fetch(10, 0, 10, &[]);
                if commits {
                    talk.commit(10);
                }
            });
            let action = talk.action("records-unread");
            assert!(!action.contains("auto.offset.reset"), "{action}");
            action.contains("--describe")
        };
        assert_eq!([true, false].map(names_the_tool), [true, false]);
    }
}

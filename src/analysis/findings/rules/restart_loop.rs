//! Consumer is in a restart loop.

mod leaving;

use std::cmp::Reverse;
use std::ops::Range;

pub(super) use leaving::groups_that_never_commit;
use leaving::{leaves_at_one_record, leaves_without_commit};

use super::consumer_stopped::{remedy, unproven_codec};
use super::prelude::*;
use crate::analysis::applications::{Run, successions};
use crate::analysis::findings::Finding;
use crate::analysis::processes::REACTION;
use crate::analysis::profiles::{Change, ClientEnd, RunOutline};
use crate::analysis::settings::streams::StreamsId;

pub(super) static KIND: Kind = Kind {
    id: "restart-loop",
    severity: Warning,
    title: "Consumer is in a restart loop",
    when: when! {
        any_of: [
            "A group member stops without leaving the group and is replaced, twice within 5 minutes. Static members \
             and Kafka Streams are expected to commit instead.",
            "As often, a member leaves the group without committing the records it received. If the group has no \
             committed offset, the member must leave at the same record each time.",
        ],
        severity: "Always a warning.",
    },
    why: "Each restart interrupts consumption and can trigger a rebalance. Uncommitted records are redelivered.",
    action: "Check the application log and exit status for signs of a crash loop, such as an exception or an \
             out-of-memory kill.",
    reference: "Kafka documentation, detecting consumer failures",
    explains: &[
        (Link::Group, &[Id::SlowRebalance, Id::RebalanceLoop, Id::IdleMembers, Id::ConsumerStopped]),
        (
            Link::Group,
            &[Id::RecordsRepeated, Id::NoCommits, Id::CommitsStopped, Id::GrowingLag, Id::RecordsLate],
        ),
        (Link::Client, &[Id::MemberVanished, Id::UnfinishedWork, Id::ConnectionChurn]),
        (Link::Transaction, &[Id::TransactionOpen, Id::TransactionsAborted]),
    ],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::tables(&[TableKind::Connection, TableKind::Ledger]).and_fields("MemberId,FetchOffset"),
};

/// A deployment replaces each process once, so one more abrupt end makes a loop.
const ENDS: usize = 2;
const SHORT_RUN: Duration = Duration::from_secs(300);

const CRASH_LOOP: &str = "A crash loop. The application fails on these records after every restart.";
const CHECK_RECORDS: &str = "Check the application log for an error on these records.";

pub(super) fn report(report: &mut Report<'_>) {
    let never_commit = groups_that_never_commit(report);
    for (group, line) in successions(report.profiles) {
        if never_commit.contains(&group) {
            continue;
        }
        let may_have_failed =
            |run: &Run| ends_abruptly(run, report.cluster) || leaves_without_commit(&run.outline);
        let Some(core) = find_loop(&line, may_have_failed) else { continue };
        let stuck = stuck_accounts(group, &line[core.start], report.ledger);
        let runs = &line[widen(core, &line, &stuck)];
        if runs.iter().all(|run| report.cluster.coverage().is_whole(run.client)) {
            describe(group, runs, &stuck, report);
        }
    }
}

/// The partitions whose records are redelivered, and whose commit has not moved since a run ended. The one with the most
/// redeliveries comes first.
fn stuck_accounts<'l>(group: GroupKey, first: &Run, ledger: &'l Ledger) -> Vec<&'l ReaderAccount> {
    let mut stuck = Vec::from_iter(ledger.accounts().filter(|account| {
        account.tally.repeated > 0
            && ledger.reader_of(account) == Reader::Group(group)
            && stuck_since(account) <= first.outline.ended_at
    }));
    stuck.sort_by_key(|account| (Reverse(account.tally.repeated), account.partition));
    stuck
}

fn stuck_since(account: &ReaderAccount) -> Option<Time> {
    account.claimed?.since
}

/// Adds the neighboring runs that end at once while a partition is stuck. They can look orderly, because they commit
/// other partitions before they fail.
fn widen(core: Range<usize>, line: &[Run], stuck: &[&ReaderAccount]) -> Range<usize> {
    let belongs = |run: &&Run| {
        // The run that has worked its way up to the offset is not part of the loop yet.
        let began = run.outline.first_records.or(run.outline.ended_at);
        ends_at_once(&run.outline) && stuck.iter().any(|account| stuck_since(account) <= began)
    };
    let before = line[..core.start].iter().rev().take_while(belongs).count();
    let after = line[core.end..].iter().take_while(belongs).count();
    core.start - before..core.end + after
}

/// The longest stretch of runs that have failed, if enough of them were replaced. Its last run need not be.
fn find_loop(line: &[Run], has_failed: impl Fn(&Run) -> bool) -> Option<Range<usize>> {
    let mut longest = 0..0;
    let mut start = 0;
    for (index, run) in line.iter().enumerate() {
        if !has_failed(run) {
            start = index + 1;
            continue;
        }
        if lifetime(&run.outline).is_none_or(|time| time > SHORT_RUN) {
            start = index;
        }
        let stretch = start..index + 1;
        let replaced = stretch.len() - usize::from(index + 1 == line.len());
        if replaced >= ENDS && stretch.len() > longest.len() {
            longest = stretch;
        }
    }
    (!longest.is_empty()).then_some(longest)
}

fn ends_abruptly(Run { client, outline }: &Run, cluster: &Cluster) -> bool {
    if outline.ended_at.is_none() {
        return false;
    }
    match outline.end {
        // These never leave, but they commit when they are closed.
        ClientEnd::ClosedWithoutLeaving
            if outline.is_static || StreamsId::of(cluster.client(*client)).is_some() =>
        {
            outline.last_records > outline.last_commit
                && elapsed(outline.last_commit, outline.ended_at).is_none_or(|time| time > REACTION)
        }
        ClientEnd::ClosedWithoutLeaving => true,
        _ => false,
    }
}

fn lifetime(run: &RunOutline) -> Option<Duration> {
    elapsed(run.started_at(), run.ended_at)
}

fn describe(group: GroupKey, runs: &[Run], stuck: &[&ReaderAccount], report: &mut Report<'_>) {
    let cluster = report.cluster;
    let Some(last) = runs.last() else { return };
    let mut evidence = Evidence::default();
    for run in runs {
        evidence.add(run.outline.last);
        evidence.extend_to(run.outline.ended_at);
    }
    let names = std::collections::BTreeSet::from_iter(runs.iter().map(|run| cluster.client_name(run.client)));
    let noun = if names.len() == 1 { "Client" } else { "Clients" };
    let (ends, duration) = (runs.len(), evidence.duration());
    let has_left = |run: &Run| run.outline.end == ClientEnd::LeftGroup;
    let were_rejected = runs.iter().all(|run| run.outline.was_rejected);
    let (stopped, stops) = if were_rejected || runs.iter().any(has_left) {
        ("stopped", "stops")
    } else {
        ("stopped abruptly", "abrupt stops")
    };
    let detail = format!("{noun} {} {stopped} {ends} times in {duration}.", listed(&names));
    let has_advanced = runs.iter().any(|run| run.outline.has_advanced);
    let have_all_fetched = runs.iter().all(|run| run.outline.first_records.is_some());
    let is_blocked = runs.iter().all(|run| ends_at_once(&run.outline))
        && (!stuck.is_empty() || have_all_fetched && !has_advanced);
    let obstacle = if is_blocked { find_obstacle(last.client, stuck, report) } else { None };
    let is_at_one_record = leaves_at_one_record(runs, report);
    let application = report.applications.iter().find(|one| one.reader == Reader::Group(group));
    let end = report.end();
    let finding = report
        .add(&KIND, group, &evidence, detail)
        .in_brief(format!("Restart loop, {ends} {stops} in {duration}"))
        .with_figure(ends)
        .lacks_cause(KIND.action)
        .may_begin_at(runs[0].outline.started_at())
        // The capture can end before the next round does.
        .lasts_until(end)
        .involves(runs.iter().map(|run| Key::Client(run.client)))
        .fact("clients", listed(names))
        .fact("ends", ends as i64)
        .fact("durationMs", duration.as_millis());
    if let Some(application) = application {
        finding.involves(application.clients.iter().copied().map(Key::Client));
        finding.involves(application.transactional_ids.iter().copied().map(Key::Transaction));
    }
    if were_rejected {
        finding
            .and("Each run got an error, and none got an assignment.")
            .because("The application stops when it cannot join its group.", "Fix the cause of that error.")
            .unless_explained();
        return;
    }
    if runs.iter().all(has_left) {
        finding.and("Each run left the group.");
    }
    let Some(Obstacle { partition, change, since }) = obstacle else {
        if !stuck.is_empty() && runs.iter().all(|run| leaves_without_commit(&run.outline)) {
            explain_leaving(finding, is_at_one_record);
        }
        return;
    };
    let which = if have_all_fetched { "" } else { " that got records" };
    let name = cluster.partition_name(partition);
    finding
        .and(format!("Each run{which} ended right after receiving its first records from {name}."))
        .and(if has_advanced {
            "No run advanced the committed offset of that partition."
        } else {
            "No run advanced the committed offset."
        })
        // The run that met them first can have ended in good order.
        .may_begin_at(since)
        .involves([Key::Partition(partition)])
        .fact("topic", cluster.topic_name(partition.topic))
        .fact("examplePartition", partition.index)
        .because(CRASH_LOOP, CHECK_RECORDS);
    let novelty = change.map_or(String::new(), |change| format!(", which include its first {change}"));
    finding.clue = Some(format!(
        "Each run of the consumer{which} ended right after receiving records from {name}{novelty}."
    ));
    if let Some(change) = change {
        finding.and(format!("These records include the consumer's first {change}."));
        finding.action = format!("{} {}", finding.action, remedy(change));
    }
}

/// States the cause if runs work for a while, and then leave without a commit.
fn explain_leaving(finding: &mut Finding, is_at_one_record: bool) {
    let clue = if is_at_one_record {
        finding.because(CRASH_LOOP, CHECK_RECORDS);
        "The last runs left the group after the same records, without a commit."
    } else {
        finding.because(
            "The application never commits, or fails before its commit. Each run then reads the records again.",
            "Check the application log for an error. If there is none, commit after processing and before closing.",
        );
        "No run committed the records that it received."
    };
    finding.and(clue).clue = Some(clue.to_owned());
}

/// Whether a run ends right after its first records, or right after its start if it gets none.
fn ends_at_once(run: &RunOutline) -> bool {
    elapsed(run.first_records.or(run.started_at()), run.ended_at).is_some_and(|time| time <= REACTION)
}

/// The records that a consumer does not get past.
struct Obstacle {
    partition: PartitionKey,
    /// What may be wrong with them.
    change: Option<Change>,
    /// The time of their first delivery, if they differ from those before.
    since: Option<Time>,
}

fn find_obstacle(client: ClientKey, stuck: &[&ReaderAccount], report: &Report<'_>) -> Option<Obstacle> {
    let life = &report.profiles.of(client)?.life;
    let own = report.profiles.read().filter(|(reader, ..)| *reader == client);
    let (_, _, read) = own.max_by_key(|(_, _, read)| read.last.response.number)?;
    // The last records can be those of a partition that moves on.
    let may_be_stuck = |partition: PartitionKey| {
        stuck.is_empty()
            || stuck.iter().any(|account| report.named(account.partition) == report.named(partition))
    };
    Some(match read.last_novelties().find(|novelty| may_be_stuck(novelty.partition)) {
        Some(novelty) => Obstacle {
            partition: novelty.partition,
            change: Some(novelty.change),
            since: novelty.response.time,
        },
        None if may_be_stuck(read.last.partition) => {
            Obstacle { partition: read.last.partition, change: unproven_codec(read, life), since: None }
        }
        None => Obstacle { partition: stuck.first()?.partition, change: None, since: None },
    })
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;
    use crate::analysis::profiles::tests::batch;

    /// A process joins, and gets a compressed record.
    fn start(talk: &mut Talk, number: u16) {
        let port = 51000 + number;
        let member = text("MemberId", &format!("member-{number}"));
        talk.metadata(port, "10.0.0.2", &[]);
        let joined = [member, int("GenerationId", i64::from(number) + 1)];
        talk.group(port, ("JoinGroup", 5), &[text("MemberId", "")], &joined);
        let request = [int("ReplicaId", -1), text("Topics.Topic", "orders")];
        let response = [
            text("Responses.Topic", "orders"),
            int("Responses.Partitions.HighWatermark", 1),
            ("Responses.Partitions.Records", batch(0, 2, None, Some(b"{}"))),
        ];
        talk.exchange(port, ("Fetch", 11), 1, &request, &response);
    }

    /// A process starts, works for a time, and ends.
    fn run(talk: &mut Talk, number: u16, work: i64, leaves: bool) {
        let port = 51000 + number;
        let member = text("MemberId", &format!("member-{number}"));
        start(talk, number);
        talk.wait(work);
        if leaves {
            let topic = text("Topics.Name", "orders");
            talk.group(port, ("OffsetCommit", 7), std::slice::from_ref(&topic), std::slice::from_ref(&topic));
            talk.group(port, ("LeaveGroup", 1), &[member], &[]);
        }
        talk.close(port, true);
    }

    fn restarts(runs: u16, work: i64, leaves: bool) -> Talk {
        checked().repeat(runs, 3000, |talk, number| run(talk, number, work, leaves))
    }

    fn is_found(talk: Talk) -> bool {
        talk.found().iter().any(|(id, _)| *id == "restart-loop")
    }

    #[test]
    fn a_loop_is_one_cause_and_names_the_codec_only_if_it_ends_at_once() {
        restarts(3, 10, false).assert_cause(
            "restart-loop",
            Warning,
            "the consumer's first batch compressed with snappy",
        );
        let action = restarts(3, 8000, false).action("restart-loop");
        assert!(action.starts_with("The capture does not show the cause"), "{action}");
    }

    #[test]
    fn streams_ends_in_good_order_if_its_producer_has_committed() {
        let runs = |commits: bool| {
            checked().repeat(3, 3000, |talk, number| {
                talk.client_id = "job-StreamThread-1-consumer";
                start(talk, number);
                if commits {
                    talk.client_id = "job-StreamThread-1-producer";
                    let member = text("MemberId", &format!("member-{number}"));
                    let request = [text("Topics.Name", "orders"), text("TransactionalId", "job-1"), member];
                    talk.group(52000, ("TxnOffsetCommit", 3), &request, &request[..1]);
                }
                talk.close(51000 + number, true);
            })
        };
        assert!(is_found(runs(false)) && !is_found(runs(true)));
    }

    #[test]
    fn one_restart_an_orderly_job_and_long_runs_are_no_loop() {
        assert!(!is_found(restarts(2, 10, false)));
        assert!(!is_found(restarts(5, 10, true)));
        assert!(!is_found(restarts(3, 400_000, false)));
    }

    #[test]
    fn restarts_after_a_rejected_join_follow_from_it() {
        let talk = checked().repeat(5, 4000, |talk, number| {
            talk.metadata(51000 + number, "10.0.0.2", &[]);
            talk.group(51000 + number, ("JoinGroup", 5), &[text("MemberId", "")], &[int("ErrorCode", 23)]);
            talk.close(51000 + number, true);
        });
        let findings = talk.findings();
        let restarts = findings.iter().find(|found| found.kind.id == "restart-loop").unwrap();
        assert_eq!((findings[0].kind.id, restarts.cause), ("no-common-assignor", Some(0)));
        assert!(!restarts.detail.contains("abrupt"), "{}", restarts.detail);
    }

    #[test]
    fn a_run_is_over_before_the_end_of_its_connection_is_final() {
        let talk = checked().repeat(3, 100, |talk, number| {
            start(talk, number);
            talk.wait(4000);
            talk.reset(51000 + number, true);
        });
        talk.assert_cause("restart-loop", Warning, "stopped abruptly 3 times");
    }

    #[test]
    fn a_stuck_consumer_gets_the_cause_that_its_restarts_show() {
        let stuck = |work| {
            let talk = checked().repeat(6, 3000, |talk, number| {
                let offsets = [text("Topics.Name", "orders"), int("Topics.Partitions.CommittedOffset", 0)];
                talk.metadata(51000 + number, "10.0.0.2", &[]);
                talk.group(51000 + number, ("OffsetFetch", 5), &offsets[..1], &offsets);
                run(talk, number, work, false);
            });
            talk.findings().into_iter().find(|found| found.kind.id == "consumer-stuck").unwrap()
        };
        let (at_once, later) = (stuck(10), stuck(8000));
        assert!(at_once.detail.contains("snappy. Likely cause: A crash loop."), "{}", at_once.detail);
        assert!(at_once.action.contains("Install the codec") && later.is_unexplained);
    }

    #[test]
    fn runs_that_commit_another_partition_belong_to_the_loop_of_a_stuck_one() {
        let mut committed = 0;
        let talk = checked().repeat(7, 3000, |talk, number| {
            let port = 51000 + number;
            let topic = text("Topics.Name", "orders");
            talk.metadata(port, "10.0.0.2", &[]);
            let offsets = [topic.clone(), int("Topics.Partitions.CommittedOffset", 0)];
            talk.group(port, ("OffsetFetch", 5), &offsets[..1], &offsets);
            start(talk, number);
            let request = [
                int("ReplicaId", -1),
                text("Topics.Topic", "orders"),
                int("Topics.Partitions.Partition", 1),
                int("Topics.Partitions.FetchOffset", committed),
            ];
            let response = [
                text("Responses.Topic", "orders"),
                int("Responses.Partitions.PartitionIndex", 1),
                int("Responses.Partitions.HighWatermark", committed + 1),
                ("Responses.Partitions.Records", records(1, 1, |batch| batch.base_offset = committed)),
            ];
            talk.exchange(port, ("Fetch", 11), 1, &request, &response);
            if number % 4 == 0 {
                committed += 1;
                let commit = [
                    topic,
                    int("Topics.Partitions.PartitionIndex", 1),
                    int("Topics.Partitions.CommittedOffset", committed),
                ];
                talk.group(port, ("OffsetCommit", 7), &commit, &commit[..2]);
            }
            talk.group(port, ("LeaveGroup", 1), &[text("MemberId", &format!("member-{number}"))], &[]);
            talk.close(port, true);
        });
        let (_, detail) = talk.details().into_iter().find(|(id, _)| *id == "restart-loop").unwrap();
        assert!(detail.contains("7 times") && detail.contains("records from orders-0."), "{detail}");
    }
}

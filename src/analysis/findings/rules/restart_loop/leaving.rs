//! Runs that leave their group without a commit. An exception often closes the consumer on its way out, so they can
//! have failed on a record. But the application can also just never commit.

use std::collections::{BTreeMap, BTreeSet};

use super::super::prelude::*;
use super::{ends_abruptly, ends_at_once, find_loop, find_obstacle};
use crate::analysis::applications::{Run, successions};
use crate::analysis::profiles::{ClientEnd, RunOutline};

/// A run that goes on for this long at the end of the log is taken to have processed its records.
const IDLE: Duration = SECOND;

pub(super) fn leaves_without_commit(run: &RunOutline) -> bool {
    run.end == ClientEnd::LeftGroup
        && run.ended_at.is_some()
        && run.first_records.is_some()
        && run.last_commit.is_none()
}

/// The groups without any commit whose runs end in good order. They start over for that reason alone.
pub fn groups_that_never_commit(report: &Report<'_>) -> BTreeSet<GroupKey> {
    let Report { cluster, ledger, profiles, .. } = *report;
    let mut lines: BTreeMap<GroupKey, Vec<Vec<Run>>> = BTreeMap::new();
    for (group, line) in successions(profiles) {
        lines.entry(group).or_default().push(line);
    }
    for account in ledger.accounts().filter(|one| one.has_tried_to_commit || one.claimed.is_some()) {
        if let Some(group) = ledger.reader_of(account).group() {
            lines.remove(&group);
        }
    }
    let fails = |line: &Vec<Run>| {
        find_loop(line, |run| ends_abruptly(run, cluster)).is_some() || leaves_at_one_record(line, report)
    };
    lines.retain(|_, all| {
        all.iter().flatten().any(|run| leaves_without_commit(&run.outline)) && !all.iter().any(fails)
    });
    lines.into_keys().collect()
}

/// Whether the records seem to decide when runs leave.
pub(super) fn leaves_at_one_record(line: &[Run], report: &Report<'_>) -> bool {
    let left = Vec::from_iter(line.iter().filter(|run| leaves_without_commit(&run.outline)));
    // The first run can have begun before the capture, or before the record was written.
    let [.., before, last] = left[..] else { return false };
    let obstacle = find_obstacle(last.client, &[], report);
    let may_be_unreadable = obstacle.as_ref().is_some_and(|obstacle| obstacle.change.is_some());
    let differs_from_others = obstacle.is_some_and(|obstacle| obstacle.since.is_some());
    // Clients fetch ahead, so in a growing log each run gets more records than the one before.
    let is_same_place = before.outline.records == last.outline.records
        || may_be_unreadable && ends_at_once(&before.outline) && ends_at_once(&last.outline);
    is_same_place && (differs_from_others || !has_idled(&last.outline))
}

fn has_idled(run: &RunOutline) -> bool {
    run.has_reached_end && elapsed(run.last_records, run.ended_at).is_some_and(|time| time >= IDLE)
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    /// What one run finds and does.
    #[derive(Clone, Copy)]
    struct Job {
        /// The group's offset at the start, or -1.
        committed: i64,
        /// The offset after its records, and the end of the log.
        received: i64,
        end: i64,
        work_ms: i64,
        commits: bool,
    }

    const NEVER_COMMITS: Job = Job { committed: -1, received: 30, end: 30, work_ms: 8000, commits: false };

    fn runs(count: u16, job: impl Fn(i64) -> Job) -> Talk {
        checked().repeat(count, 3000, |talk, number| {
            let Job { committed, received, end, work_ms, commits } = job(number.into());
            let (port, start) = (51000 + number, committed.max(0));
            let member = text("MemberId", &format!("member-{number}"));
            let topic = text("Topics.Name", "orders");
            let offset = |value| [topic.clone(), int("Topics.Partitions.CommittedOffset", value)];
            talk.metadata(port, "10.0.0.2", &[]);
            let joined = [member.clone(), int("GenerationId", 2 * i64::from(number) + 1)];
            talk.group(port, ("JoinGroup", 5), &[text("MemberId", "")], &joined);
            talk.group(port, ("OffsetFetch", 5), &offset(0)[..1], &offset(committed));
            let earliest = [int("ReplicaId", -1), topic.clone(), int("Topics.Partitions.Timestamp", -2)];
            talk.exchange(
                port,
                ("ListOffsets", 5),
                1,
                &earliest,
                &[topic.clone(), int("Topics.Partitions.Offset", 0)],
            );
            let request = [
                int("ReplicaId", -1),
                text("Topics.Topic", "orders"),
                int("Topics.Partitions.FetchOffset", start),
            ];
            let batch = records((received - start) as usize, 1, |batch| batch.base_offset = start);
            let response = [
                text("Responses.Topic", "orders"),
                int("Responses.Partitions.HighWatermark", end),
                ("Responses.Partitions.Records", batch),
            ];
            talk.exchange(port, ("Fetch", 11), 1, &request, &response);
            talk.wait(work_ms);
            if commits {
                talk.group(port, ("OffsetCommit", 7), &offset(received), &offset(0)[..1]);
            }
            talk.group(port, ("LeaveGroup", 1), &[member], &[]);
            talk.close(port, true);
        })
    }

    /// The first finding, which must be serious. None may speak of an abrupt stop.
    #[track_caller]
    fn first(talk: Talk) -> (&'static str, String) {
        let findings = talk.findings();
        assert!(findings.iter().all(|found| !found.detail.contains("abrupt")), "{findings:?}");
        assert!(findings[0].severity > Info, "{findings:?}");
        (findings[0].kind.id, findings[0].detail.clone())
    }

    #[test]
    fn a_consumer_that_leaves_and_never_commits_reads_everything_again() {
        for (count, growth, work_ms) in [(3, 0, 8000), (7, 0, 1200), (7, 10, 8000), (7, 10, 100)] {
            let job = |run: i64| Job {
                received: 30 + growth * run,
                end: 30 + growth * run,
                work_ms,
                ..NEVER_COMMITS
            };
            let (id, detail) = first(runs(count, job));
            assert!(id == "records-repeated" && detail.contains("not even when it leaves"), "{id}: {detail}");
            assert!(
                runs(count, job)
                    .found()
                    .iter()
                    .all(|(id, _)| !["restart-loop", "consumer-stuck"].contains(id))
            );
        }
    }

    #[test]
    fn a_job_that_commits_is_healthy() {
        let job = |run: i64| {
            let end = 30 * (run + 1);
            Job { committed: 30 * run, received: end, end, commits: true, ..NEVER_COMMITS }
        };
        let causes = runs(7, job).causes();
        assert!(causes.iter().all(|(_, severity)| *severity == Info), "{causes:?}");
    }

    #[test]
    fn a_consumer_that_leaves_at_the_same_record_fails_on_it() {
        let at_once = Job { work_ms: 10, ..NEVER_COMMITS };
        for job in [at_once, Job { committed: 23, ..at_once }, Job { end: 900, ..NEVER_COMMITS }] {
            for (count, expected) in [(3, "restart-loop"), (7, "consumer-stuck")] {
                let (id, detail) = first(runs(count, |_| job));
                assert!(id == expected && detail.contains("fails on these records"), "{id}: {detail}");
            }
        }
    }

    #[test]
    fn an_old_commit_leaves_both_causes_open() {
        let (id, detail) = first(runs(3, |_| Job { committed: 5, ..NEVER_COMMITS }));
        assert!(id == "restart-loop" && detail.contains("never commits, or fails"), "{id}: {detail}");
    }
}

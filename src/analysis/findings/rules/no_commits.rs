//! Group consumes without committing.

use super::prelude::*;
use crate::analysis::findings::tools::members::coordinators_seen_until;

pub(super) static KIND: Kind = Kind {
    id: "no-commits",
    severity: Info,
    title: "Group consumes without committing",
    when: when! {
        any_of: [
            "A group receives at least 20 records from a topic, and fetches for 15 s without committing. \
             The capture must include all traffic to the group's coordinator.",
        ],
        severity: "Always info.",
    },
    why: "After a restart or rebalance, records are redelivered or skipped, unless offsets are stored \
          elsewhere.",
    action: "If enable.auto.commit is off, commit after processing. A crash then redelivers only the \
             records since the last commit.",
    reference: "Kafka documentation, enable.auto.commit",
    explains: &[],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::tables(&[TableKind::Ledger]).and_fields("CommittedOffset,FetchOffset,HighWatermark"),
};

const RECORDS: u64 = 20;
/// Three times the usual interval of automatic commits.
const SILENCE: Duration = Duration::from_secs(15);

pub(super) fn report(report: &mut Report<'_>) {
    let cluster = report.cluster;
    let seen_until = coordinators_seen_until(cluster);
    for found in report.readings() {
        let records = found.sum(|account, ()| account.tally.delivered);
        let (account, ()) = found.parts[0];
        let Some(group) = found.reader.group() else { continue };
        if records < RECORDS {
            continue;
        }
        let Some(start) = account.start else { continue };
        let last = found.parts.iter().filter_map(|(account, ())| report.ledger.last_fetch(account)).max();
        let Some(observed) = elapsed(start.request.time, last) else { continue };
        let has_tried = found.parts.iter().any(|(account, ())| account.has_tried_to_commit);
        let shows_coordinator = match seen_until.get(&group) {
            Some(until) => *until >= last,
            // Its members have left, or were sent elsewhere.
            None => report.profiles.of(account.client).is_none_or(|profile| !profile.life.was_refused),
        };
        // Commits by name cannot be told from those for other topics if only the id is known.
        if observed >= SILENCE
            && !has_tried
            && shows_coordinator
            && cluster.coverage().is_complete(account.client, start.request.time, last)
            && cluster.topic(found.topic).is_some_and(|topic| topic.is_named)
        {
            let mut evidence = Evidence::of_move(&start);
            evidence.extend_to(last);
            let detail = format!(
                "Fetched {records} records from {}, but sent no commit in {observed}.",
                found.place(cluster)
            );
            // What happens after its first commit was due is not why it sends none.
            let first_due = start.request.time.map(|time| time + SILENCE / 2);
            report
                .add_imbalance(&KIND, &found, &evidence, detail)
                .may_begin_at(first_due)
                .in_brief(format!("{records} records fetched without a commit"))
                .with_figure(records)
                .fact("records", i64::try_from(records).unwrap_or(i64::MAX))
                .fact("durationMs", observed.as_millis());
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn only_a_group_is_expected_to_commit() {
        let found = |is_member: bool, commits: bool| {
            let talk = checked().repeat(10, 2000, |talk, round| {
                let end = i64::from(round + 1) * 5;
                talk.fetch(end - 5, 5, end, &[]);
                if is_member {
                    talk.heartbeat(0);
                }
                if commits {
                    talk.commit(end);
                }
            });
            talk.found()
        };
        assert_eq!(found(true, false), [("no-commits", 1)]);
        assert_eq!([found(true, true), found(false, false)], [[], []]);
    }

    #[test]
    fn commits_can_go_to_a_coordinator_outside_the_capture() {
        const NOT_COORDINATOR: i64 = 16;
        let is_found = |last_heartbeat: u16, error: i64| {
            let talk = checked().repeat(10, 2000, |talk, round| {
                let end = i64::from(round + 1) * 5;
                talk.fetch(end - 5, 5, end, &[]);
                if round <= last_heartbeat {
                    talk.heartbeat(if round == last_heartbeat { error } else { 0 });
                }
            });
            talk.found().contains(&("no-commits", 1))
        };
        assert_eq!([is_found(8, 0), is_found(1, 0), is_found(1, NOT_COORDINATOR)], [true, false, false]);
    }
}

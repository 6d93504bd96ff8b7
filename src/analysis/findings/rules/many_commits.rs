//! Offsets committed for almost every record.

use super::prelude::*;
use crate::analysis::profiles::{Activity, Rounds};

pub(super) static KIND: Kind = Kind {
    id: "many-commits",
    severity: Info,
    title: "Offsets committed for almost every record",
    when: when! {
        any_of: [
            "A consumer commits after every one or two records. It sends 500 commits, at ten or more per \
             second.",
            "A consumer sends 60 such commits and spends half its time waiting for the responses.",
        ],
        severity: "Always info.",
    },
    why: "Each commit costs a request and a write to __consumer_offsets.",
    action: "Commit every few seconds, after processing. A crash then redelivers the records since the \
             last commit, so processing must tolerate duplicates.",
    reference: "Kafka documentation, auto.commit.interval.ms",
    explains: &[],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::tables(&[TableKind::Api]),
};

const COMMITS: u64 = 500;
const LIMITING_COMMITS: u64 = 60;
const LIMITING_TIME: Duration = Duration::from_secs(2);

/// Whether a consumer spends half of its time waiting for commits. Then far fewer of them matter.
fn holds_up_consumer(rounds: &Rounds) -> bool {
    let is_long = elapsed(rounds.first.time, rounds.last).is_some_and(|time| time >= LIMITING_TIME);
    rounds.is_limiting() && is_long && rounds.count >= LIMITING_COMMITS
}

pub(super) fn report(report: &mut Report<'_>) {
    for (client, rounds) in report.profiles.paced_by(Activity::Committing) {
        let is_too_often = rounds.count >= COMMITS || holds_up_consumer(&rounds);
        if rounds.records_each() > 2.0 || !is_too_often {
            continue;
        }
        let detail = format!(
            "Sent {} OffsetCommit requests, averaging {:.1} records per commit.",
            rounds.count,
            rounds.records_each()
        );
        let finding = report
            .add_rounds(&KIND, client, &rounds, detail)
            .fact("records", i64::try_from(rounds.records).unwrap_or(i64::MAX));
        if rounds.records == 0 {
            finding.advise("Commit only when an offset has changed.");
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn a_commit_for_each_record() {
        let found = |count, records_each: i64, interval| {
            checked()
                .repeat(count, interval, |talk, number| talk.commit(records_each * i64::from(number)))
                .found()
        };
        assert_eq!(found(500, 1, 20), [("many-commits", 500)]);
        assert_eq!(found(500, 10, 20), []);
        assert_eq!(found(500, 1, 200), []);
        assert_eq!(found(400, 1, 20), []);
    }
}

//! A group's committed offset keeps it from new records.

use super::prelude::*;
use crate::analysis::findings::tools::imbalances::Imbalance;

pub(super) static KIND: Kind = Kind {
    id: "offset-beyond-end",
    severity: Warning,
    title: "Committed offset is beyond the end of the log",
    when: when! {
        any_of: [
            "A group's last commit for a partition is beyond the end of its log, and records that are acknowledged \
             later get lower offsets. No consumer of the group goes back to read them.",
        ],
        severity: "Always a warning.",
    },
    why: "The group gets none of the records below that offset, unless its position is reset to the earliest offset. \
          A reset to the latest offset skips them too.",
    action: "Stop the group, and reset its offsets for this topic to earliest, which redelivers what it has read \
             from this log. Look for a recreated topic or truncation.",
    reference: "Kafka documentation, consumer position",
    explains: &[(Link::Group, &[Id::RecordsUnread, Id::ConsumerStopped, Id::TopicDropped])],
    harm: Harm::Records,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::tables(&[TableKind::Ledger]).and_fields("CommittedOffset,BaseOffset"),
};

/// A commit and the acknowledgment of its last record can cross.
const SETTLED: Duration = Duration::from_secs(1);

/// A committed offset, and the lower end of its log.
#[derive(Clone, Copy)]
pub(super) struct Stranded {
    commit: Stamp,
    committed: i64,
    end: i64,
    /// The last time that the log grew.
    last_growth: Option<Time>,
}

/// The groups whose offsets keep them from the new records of a topic.
pub(super) fn stranded<'r>(report: &Report<'r>) -> Vec<Imbalance<'r, Stranded>> {
    let Report { ledger, cluster, .. } = *report;
    let of_account = |account: &ReaderAccount| {
        let log = ledger.log(account.partition)?;
        let (committed, end) =
            account.stored_offset().zip(log.end).filter(|(committed, end)| committed > end)?;
        let (commit, [_, last_growth]) = account.committed_by.zip(log.growth)?;
        let mut readers = log.accounts.iter().map(|key| ledger.account(*key));
        let has_gone_back =
            readers.any(|other| other.client == account.client && other.position.is_some_and(|at| at <= end));
        let is_written_later = log.records > 0 && elapsed(commit.time, last_growth.time) >= Some(SETTLED);
        // An inferred name can join the offsets of two topics, and a gap can hide a reset.
        let is_certain = cluster.topic(account.partition.topic).is_some_and(|topic| !topic.is_inferred)
            && cluster.coverage().has_all_messages(account.client, commit.time, None);
        (is_written_later && is_certain && !has_gone_back).then_some((
            account.key,
            (),
            Stranded { commit, committed, end, last_growth: last_growth.time },
        ))
    };
    report.imbalances(ledger.accounts().filter_map(of_account)).into_iter().map(|((), found)| found).collect()
}

/// `Group packer committed offset 817 for orders-0, beyond the end of its log at 31.`
pub(super) fn sentence(found: &Imbalance<'_, Stranded>, cluster: &Cluster) -> String {
    let (account, Stranded { committed, end, .. }) = found.parts[0];
    format!(
        "{} committed offset {committed} for {}, beyond the end of its log at {end}.",
        capitalized(found.reader.name(cluster)),
        cluster.partition_name(account.partition)
    )
}

pub(super) fn report(report: &mut Report<'_>) {
    let cluster = report.cluster;
    for found in stranded(report) {
        let mut evidence = Evidence::default();
        found.parts.iter().for_each(|(_, stranded)| evidence.add(stranded.commit));
        report
            .add_imbalance(&KIND, &found, &evidence, sentence(&found, cluster))
            .and("Later writes got lower offsets, and the group did not fetch them.")
            .in_brief("Offsets beyond the end of the log")
            .confirmed_at(found.parts.iter().filter_map(|(_, stranded)| stranded.last_growth).max())
            .fact("committed", found.parts[0].1.committed);
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn a_commit_is_beyond_the_end_until_the_log_reaches_it_or_the_group_goes_back() {
        let written_from = |first: u16| {
            let mut talk = checked();
            talk.commit(800);
            talk.repeat(4, 1000, |talk, step| {
                let id = talk.send_records(50001, &[]);
                talk.confirm(
                    50001,
                    id,
                    &[int("Responses.PartitionResponses.BaseOffset", (first + step).into())],
                );
            })
        };
        written_from(10).assert_cause("offset-beyond-end", Warning, "committed offset 800");
        assert_eq!(written_from(800).found(), []);
        let mut reset = written_from(10);
        reset.commit(12);
        assert!(reset.found().iter().all(|(id, _)| *id != "offset-beyond-end"));
    }
}

//! Consumer skips records.

mod left_out;

use left_out::LeftOut;

use super::prelude::*;

pub(super) static KIND: Kind = Kind {
    id: "records-skipped",
    severity: Warning,
    title: "Consumer skips records",
    when: when! {
        any_of: [
            "A consumer skips at least 5 offsets of a topic and never returns to them. Resets after \
             OFFSET_OUT_OF_RANGE are reported as offset-out-of-range.",
            "A group without committed offsets starts at the end of the log, skipping at least 100 offsets. The \
             threshold drops to 5 offsets if the group skips at least half as many records as it then consumes.",
            "Fetch responses leave out records that were acknowledged in the capture, have no keys, and are neither \
             aborted nor deleted. Beyond the first 16 MiB of compressed records, keys are read only in partitions \
             that already lack a record.",
        ],
        severity: "Info for a new group or a seek. Warning if the skip looks accidental, as when a group \
                   restarts without committed offsets, or if the broker leaves records out.",
    },
    why: "The application never sees these records, and neither errors nor lag reveal the gap.",
    action: "Look for a seek in the application. To recover the records, stop the group and reset its \
             offsets, which redelivers everything consumed since.",
    reference: "Kafka documentation, auto.offset.reset",
    explains: &[(Link::Group, &[Id::NoCommits])],
    harm: Harm::Records,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::tables(&[TableKind::Ledger])
        .and_fields("FetchOffset,CommittedOffset,Offset,LogStartOffset"),
};

const SKIPPED: u64 = 5;
const HEAD_START: u64 = 100;

pub(super) struct State {
    /// The longest jump of each account, and whether it went to the high watermark.
    jumps: Rows<AccountKey, (Move, bool), 0>,
    left_out: LeftOut,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Cause {
    NewGroup,
    RestartWithoutCommit,
    CommitAhead,
    /// The client saw that its commit was below the start of the log.
    CommitDeleted,
    SeekToEnd,
    Seek,
}

fn distance(step: &Move) -> i64 {
    step.from.map_or(0, |from| step.to.saturating_sub(from))
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State { jumps: Rows::new(budget), left_out: LeftOut::new(budget) }
    }

    fn requested(&mut self, exchange: &Exchange, frame: &[u8], _: &Cluster) {
        self.left_out.requested(exchange, frame);
    }

    fn completed(&mut self, _: &Exchange, _: &Turn, cluster: &Cluster) {
        self.left_out.end_transactions(cluster);
    }

    fn produced(&mut self, exchange: &Exchange, produce: &Produce, _: &Cluster) {
        self.left_out.produced(exchange, produce);
    }

    fn booked(&mut self, entry: &LedgerEntry, exchange: &Exchange, ledger: &Ledger) {
        if let LedgerEntry::Delivered(key, delivery) = entry {
            self.left_out.delivered(ledger.account(*key), delivery, exchange);
        }
        // A reset after OFFSET_OUT_OF_RANGE has its own rule.
        if let LedgerEntry::Moved(key, step) = entry
            && (step.skipped > 0 || step.lacks_commit && step.reason == StartReason::End)
            && !step.was_out_of_range
            && self.jumps.get(*key).is_none_or(|(known, _)| distance(known) < distance(step))
        {
            self.jumps.set(*key, (*step, ledger.account(*key).high_watermark == Some(step.to)));
        }
    }
}

fn cause(step: &Move, account: &ReaderAccount) -> Cause {
    let deleted = step.unrequested().map_or(0, |offsets| account.exceptions().deleted.count_within(offsets));
    match step.reason {
        _ if deleted > 0 => Cause::CommitDeleted,
        StartReason::End if step.lacks_commit && step.skipped == 0 => Cause::NewGroup,
        StartReason::End if step.lacks_commit => Cause::RestartWithoutCommit,
        StartReason::End => Cause::SeekToEnd,
        StartReason::Committed => Cause::CommitAhead,
        _ => Cause::Seek,
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let Report { cluster, ledger, .. } = *report;
    state.left_out.report(report);
    let jumps = state.jumps.iter().filter(|(key, _)| ledger.account(*key).exceptions().skipped.count() > 0);
    for (cause, found) in
        report.imbalances(jumps.map(|(key, jump)| (key, cause(&jump.0, ledger.account(key)), jump)))
    {
        let offsets = |account: &ReaderAccount| {
            let mut offsets = account.exceptions().skipped.clone();
            // What precedes a new group is not due to a later jump.
            if let Some(start) = account.start.filter(|start| start.lacks_commit && cause != Cause::NewGroup)
            {
                offsets.remove(i64::MIN..start.to);
            }
            offsets
        };
        let skipped = found.sum(|account, _| offsets(account).count());
        // A producer that starts with a new group is a few records ahead of it.
        let is_head_start = cause == Cause::NewGroup
            && skipped < HEAD_START.min(found.sum(|account, _| account.tally.delivered) / 2);
        if skipped < SKIPPED || is_head_start {
            continue;
        }
        let place = found.place(cluster);
        let (account, (step, is_high_watermark)) = found.parts[0];
        let how = match cause {
            Cause::NewGroup => {
                "The group had no committed offset and started at the end of the log.".to_owned()
            }
            Cause::RestartWithoutCommit => {
                "The consumer restarted at the end of the log, with no committed offset.".to_owned()
            }
            Cause::CommitAhead => {
                "The consumer resumed at a committed offset beyond what it had fetched.".to_owned()
            }
            Cause::CommitDeleted => {
                "The committed offset was below the start of the log, and the consumer resumed at the end."
                    .to_owned()
            }
            Cause::SeekToEnd => "The consumer looked up the end of the log and jumped there.".to_owned(),
            Cause::Seek if step.reason == StartReason::Timestamp => {
                "The consumer looked up an offset by timestamp and jumped there.".to_owned()
            }
            Cause::Seek => format!("The consumer jumped ahead to offset {}.", step.to),
        };
        let ranges = found
            .parts
            .iter()
            .map(|(one, _)| format!("{} of partition {}", offsets(one), one.partition.index));
        let detail = format!("Skipped {skipped} offsets in {place} ({}).", listed(ranges));
        let finding =
            report.add_imbalance(&KIND, &found, &found.evidence(|(step, _)| Evidence::of_move(step)), detail);
        finding
            .and(how)
            .in_brief(format!("{skipped} offsets skipped"))
            .with_figure(skipped)
            .fact("skipped", skipped as i64)
            .fact("offset", step.to);
        match cause {
            Cause::NewGroup => finding.rate(Info, true).because(
                "The consumer's offset reset policy is \"latest\".",
                "Set auto.offset.reset=earliest if new groups should consume existing records. If this group \
                 has already committed, stop it and reset its offsets, which redelivers everything consumed \
                 since.",
            ),
            Cause::RestartWithoutCommit => finding.advise(
                "Commit offsets after processing. Before the first commit, auto.offset.reset=earliest \
                 prevents such gaps, but redelivers the whole topic.",
            ),
            Cause::CommitAhead => {
                finding.advise("Commit the offset of the last processed record plus one, and no higher.")
            }
            Cause::CommitDeleted => finding.rate(Info, true).because(
                "The consumer's offset reset policy is \"latest\".",
                super::records_deleted::RECOVERY,
            ),
            Cause::Seek if step.reason == StartReason::Chosen && *is_high_watermark => {
                // It can have asked before the capture began, but not for each of several jumps.
                let is_midstream = account.start.is_some_and(|start| start.reason == StartReason::Unknown);
                finding.rate(Info, is_midstream && offsets(account).ranges().len() < 2);
                finding
                    .and("That offset was the high watermark, but the capture shows no lookup of it.")
                    .because(
                        "Either the application seeks, or the client library mistakes the high watermark for \
                         its next offset.",
                        "Look for a seek in the application. If there is none, upgrade the client library. \
                         To recover the records, reset the offsets, which redelivers everything consumed \
                         since.",
                    )
            }
            Cause::SeekToEnd | Cause::Seek => finding.rate(Info, true),
        };
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;
    use crate::support::budget::{Budget, Share};

    #[test]
    fn a_new_group_at_the_end() {
        let talk = |timestamp, offset| {
            let mut talk = checked();
            talk.look_up(-1);
            talk.list_offset(timestamp, offset);
            talk.fetch(offset, 0, 600, &[int("Responses.Partitions.LogStartOffset", 0)]);
            talk
        };
        talk(-1, 600).assert_cause(
            "records-skipped",
            Info,
            "Skipped 600 offsets in orders-0 (0-599 of partition 0). The group had no committed offset and \
             started at the end",
        );
        assert_eq!(talk(-2, 0).found(), []);
    }

    #[test]
    fn an_earlier_answer_explains_a_seek() {
        let mut talk = checked();
        talk.list_offset(-2, 0);
        talk.fetch(0, 10, 500, &[]);
        talk.list_offset(-1, 500);
        talk.fetch(10, 10, 500, &[]);
        talk.fetch(500, 0, 500, &[]);
        talk.assert_cause("records-skipped", Info, "looked up the end of the log");
    }

    #[test]
    fn a_response_that_memory_did_not_suffice_for_is_no_jump() {
        let talk = |is_full: bool, count| {
            let budget = Budget::default();
            let mut talk = checked_within(&budget);
            // Events wait until the cluster is known.
            talk.metadata(50100, "10.0.0.2", &[]);
            talk.fetch(0, 20, 500, &[]);
            let mut others = budget.account(Share::Tables, "others");
            if is_full {
                assert!(others.take(budget.available(Share::Tables)));
            }
            talk.fetch(20, count, 500, &[]);
            drop(others);
            (0..3).for_each(|_| talk.fetch(100, 0, 500, &[]));
            talk
        };
        assert_eq!(talk(true, 80).found(), []);
        assert_eq!(talk(false, 10).causes(), [("records-skipped", Info)]);
    }

    #[test]
    fn a_jump_needs_coverage() {
        let talk = |next, is_missed| {
            let mut talk = checked();
            talk.fetch(0, 20, 500, &[]);
            if is_missed {
                talk.lose(50100, true, 90);
                talk.lose(50100, false, 900);
            }
            (0..3).for_each(|_| talk.fetch(next, 0, 500, &[]));
            talk
        };
        talk(500, false).assert_cause(
            "records-skipped",
            Warning,
            "Skipped 480 offsets in orders-0 (20-499 of partition 0)",
        );
        assert_eq!(talk(100, false).causes(), [("records-skipped", Info)]);
        assert_eq!([talk(20, false).found(), talk(500, true).found()], [[], []]);
    }

    /// A consumer gets offsets 0-9 and a part of a batch with 10 to 29, whose whole records end at 22.
    fn after_a_cut_batch(next: i64) -> Talk {
        let batch = |base, count| match records(count, 100, |batch| batch.base_offset = base) {
            Value::Bytes(bytes) => bytes,
            _ => unreachable!("batches are bytes"),
        };
        let part = batch(10, 12).len() + 50;
        let field = [&batch(0, 10), &batch(10, 20)[..part]].concat();
        let mut talk = checked();
        talk.look_up(0);
        talk.fetch(0, 0, 30, &[("Responses.Partitions.Records", Value::Bytes(field))]);
        talk.commit(next.min(22));
        talk.fetch(next, 0, 30, &[("Responses.Partitions.Records", Value::Bytes(batch(10, 20)))]);
        talk
    }

    #[test]
    fn the_whole_records_of_a_cut_batch_can_be_read() {
        for next in [10, 22] {
            let found = after_a_cut_batch(next).finish().findings();
            assert!(found.list.is_empty(), "{:?}", found.list);
            assert!(found.summary.concat().contains("received 30 records"), "{:?}", found.summary);
        }
        after_a_cut_batch(28).assert_cause("records-skipped", Info, "to offset 28");
    }

    #[test]
    fn a_jump_beyond_the_log_skips_nothing() {
        let is_found = |error: i64| {
            let mut talk = checked();
            talk.fetch(0, 10, 10, &[]);
            talk.fetch(50, 0, 50, &[int("Responses.Partitions.ErrorCode", error)]);
            if error != 0 {
                talk.fetch(0, 10, 10, &[]);
            }
            talk.found().iter().any(|(id, _)| *id == "records-skipped")
        };
        assert_eq!([0, 1].map(is_found), [true, false]);
    }

    #[test]
    fn another_leader_can_have_delivered_the_records() {
        let is_found = |terms: &[(i64, i64)]| {
            let mut talk = checked();
            talk.replicas((1, 0), &[1, 2], &[1, 2], &[]);
            talk.fetch(0, 10, 10, &[]);
            for term in terms {
                talk.replicas(*term, &[1, 2], &[1, 2], &[]);
            }
            talk.fetch(50, 5, 55, &[]);
            talk.found().iter().any(|(id, _)| *id == "records-skipped")
        };
        assert!(is_found(&[]) && is_found(&[(1, 1)]));
        assert!(!is_found(&[(2, 1), (1, 2)]) && !is_found(&[(1, 2)]));
    }

    #[test]
    fn a_request_without_a_response_explains_a_jump() {
        let is_found = |has_lone_request| {
            let mut talk = checked();
            talk.fetch(0, 20, 500, &[]);
            if has_lone_request {
                talk.request(
                    50100,
                    "Fetch",
                    11,
                    &[int("ReplicaId", -1), int("SessionEpoch", 1), ("Topics", Value::Array(vec![]))],
                );
            }
            (0..3).for_each(|_| talk.fetch(500, 0, 500, &[]));
            talk.found().iter().any(|(id, _)| *id == "records-skipped")
        };
        assert_eq!([false, true].map(is_found), [true, false]);
    }
}

//! Members that resume beyond deleted offsets without asking for them, so that no OFFSET_OUT_OF_RANGE shows the loss.

use super::super::prelude::*;
use super::{DELETED, KIND, ON_REQUEST};
use crate::analysis::findings::tools::imbalances::Imbalance;
use crate::analysis::ledger::OffsetRanges;

pub struct State(Rows<AccountKey, Resumptions, 128>);

/// The moves of a reader from its committed offset to an end of the log.
struct Resumptions {
    first: Move,
    client: ClientKey,
    unrequested: OffsetRanges,
}

/// What such moves have left out in a partition.
pub struct Loss {
    first: Move,
    deleted: OffsetRanges,
    readable: OffsetRanges,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(Rows::new(budget))
    }

    fn booked(&mut self, entry: &LedgerEntry, exchange: &Exchange, _: &Ledger) {
        let LedgerEntry::Moved(key, step) = entry else { return };
        let Some(offsets) = step.unrequested() else { return };
        let new =
            || Resumptions { first: *step, client: exchange.client, unrequested: OffsetRanges::default() };
        if let Some(all) = self.0.at_or(*key, new) {
            all.unrequested.insert(offsets);
        }
    }
}

impl State {
    /// The groups that have lost enough offsets of a topic.
    pub fn losses<'r>(&self, report: &Report<'r>) -> Vec<Imbalance<'r, Loss>> {
        let mut losses = Vec::new();
        for (key, all) in self.0.iter() {
            let exceptions = report.ledger.account(key).exceptions();
            let deleted = common(&exceptions.deleted, &all.unrequested);
            // Others, such as Flink, keep their offsets elsewhere, and their commits can be outdated.
            let is_member = report.profiles.of(all.client).is_some_and(|profile| profile.life.has_joined);
            if is_member && deleted.count() > 0 {
                let readable = common(&exceptions.skipped, &all.unrequested);
                losses.push((key, (), Loss { first: all.first, deleted, readable }));
            }
        }
        // A group that has read everything commits the offset of the last transaction's marker.
        let certain = |loss: &Loss| if loss.deleted.count() > 1 { loss.deleted.count() } else { 0 };
        let all = report.imbalances(losses).into_iter().map(|((), found)| found);
        all.filter(|found| found.sum(|_, loss| certain(loss)) >= DELETED).collect()
    }
}

fn common(offsets: &OffsetRanges, others: &OffsetRanges) -> OffsetRanges {
    let mut both = OffsetRanges::default();
    others
        .ranges()
        .iter()
        .flat_map(|range| offsets.within(range.clone()))
        .for_each(|range| both.insert(range));
    both
}

pub fn describe(found: &Imbalance<'_, Loss>, report: &mut Report<'_>) {
    let Report { cluster, ledger, .. } = *report;
    let ranges = |of: fn(&Loss) -> &OffsetRanges| {
        let parts = found.parts.iter().filter(|(_, loss)| of(loss).count() > 0);
        listed(parts.map(|(account, loss)| format!("{} of partition {}", of(loss), account.partition.index)))
    };
    let deleted = found.sum(|_, loss| loss.deleted.count());
    let readable = found.sum(|_, loss| loss.readable.count());
    let evidence = found.evidence(|loss| Evidence::of_move(&loss.first));
    let detail = format!(
        "{deleted} offsets in {} were deleted before the group received them ({}).",
        found.place(cluster),
        ranges(|loss| &loss.deleted)
    );
    let end = if found.parts[0].1.first.reason == StartReason::End { "end" } else { "start" };
    let finding = report
        .add_imbalance(&KIND, found, &evidence, detail)
        .and("The committed offset was below the start of the log.")
        .and(format!("The consumer resumed at the {end} of the log, and got no error."))
        .in_brief(format!("{deleted} offsets deleted unread"))
        .with_figure(deleted)
        .does_not_explain(&[Id::OffsetOutOfRange])
        .known("records", i64::try_from(deleted).ok())
        .known("skipped", i64::try_from(readable).ok());
    match ledger.deletion(found.topic).filter(|deletion| deletion.first.time <= evidence.first()) {
        Some(deletion) => finding
            .and(format!("Client {}.", deletion.describe(cluster)))
            .because("DeleteRecords removed the records before the group had consumed them.", ON_REQUEST),
        None => finding.infer("Retention deleted the records while the group was stopped or lagging."),
    };
    if readable > 0 {
        finding.and(format!(
            "The consumer also skipped {} that the log still had ({}).",
            counted(readable, "offset"),
            ranges(|loss| &loss.readable)
        ));
        finding.action = format!("{} {RECOVERY}", finding.action);
    }
}

/// The advice for a group that has also skipped readable records.
pub const RECOVERY: &str = "With auto.offset.reset=earliest, the consumer skips only the deleted records. To recover the \
                            others, stop the group and reset its offsets, which redelivers everything consumed since.";

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    /// A consumer looks up its commit and both ends of a log with the offsets 27 to 43, and fetches from `offset`.
    fn resume(mut talk: Talk, committed: i64, offset: i64) -> Talk {
        talk.look_up(committed);
        talk.list_offset(-1, 44);
        talk.list_offset(-2, 27);
        talk.fetch(offset, 44 - offset as usize, 44, &[int("Responses.Partitions.LogStartOffset", -1)]);
        talk
    }

    fn member() -> Talk {
        let mut talk = checked();
        talk.assign(Some("orders"));
        talk
    }

    #[test]
    fn deleted_and_readable_offsets_are_counted_separately() {
        let deleted =
            "14 offsets in orders-0 were deleted before the group received them (13-26 of partition 0)";
        for offset in [27, 44] {
            resume(member(), 13, offset).assert_cause("records-deleted", Warning, deleted);
        }
        resume(member(), 13, 44).assert_cause("records-deleted", Warning, "also skipped 17 offsets");
        assert!(!resume(member(), 13, 27).details()[0].1.contains("also skipped"));
    }

    #[test]
    fn five_offsets_are_a_loss_and_fewer_are_still_no_seek() {
        resume(member(), 22, 44).assert_cause("records-deleted", Warning, "5 offsets");
        resume(member(), 23, 44).assert_cause("records-skipped", Info, "below the start of the log");
        assert!(!resume(member(), 23, 44).action("records-skipped").contains("seek"));
        assert_eq!(resume(member(), 23, 27).found(), []);
    }

    #[test]
    fn offsets_that_were_received_or_never_due_are_no_loss() {
        let mut has_read = member();
        has_read.look_up(13);
        has_read.fetch(13, 14, 27, &[]);
        assert_eq!(resume(has_read, 13, 27).found(), []);
        assert_eq!(resume(member(), 30, 30).found(), []);
        assert_eq!(resume(member(), -1, 27).found(), []);
        assert_eq!(resume(checked(), 13, 27).found(), []);
    }
}

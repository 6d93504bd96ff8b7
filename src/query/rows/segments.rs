//! From log segments to rows of records.

use std::io;

use super::NOT_DECODED;
use super::divider::{Divider, each_record};
use super::sections::max_decompressed;
use super::stream::{InputPiece, RowReceiver, Rows, pass_first_timestamp};
use super::table::Table;
use crate::capture::TopicNames;
use crate::input::log::{LogPart, OpenLog, PartKind};
use crate::protocol::layout::Node;
use crate::protocol::tree::{Limits, Tree};
use crate::query::expression::{LoggedBatch, Row};

use crate::support::budget::Share;

/// A part of a log segment that lacks rows, or can have wrong ones.
pub enum SegmentDamage<'d> {
    /// The rest cannot be read. The error names the file.
    Unreadable(&'d io::Error),
    /// The diagnostics of this tree say what is malformed.
    Malformed(&'d Tree),
}

impl Rows<'_> {
    /// Passes on the records of a log segment. Each batch counts as a message. `complain` receives what is
    /// malformed or unreadable.
    ///
    /// # Errors
    /// If `out` fails.
    pub fn segment(
        &mut self,
        log: &mut OpenLog<'_>,
        complain: &mut dyn FnMut(SegmentDamage<'_>),
        out: &mut dyn RowReceiver,
    ) -> io::Result<()> {
        let budget = &self.basis.budget;
        let Divider { selection, counts, .. } = &mut self.divider;
        let nodes = budget.limit(Share::Tables) / size_of::<Node>();
        log.decoder.limits = Limits { nodes, decompressed: max_decompressed(budget), ..Limits::default() };
        let file = log.file;
        let names = TopicNames::default();
        let context = self.basis.with(&names);
        let json = selection.json_of_records(context);
        loop {
            let next = log.next_part().inspect_err(|error| complain(SegmentDamage::Unreadable(error)));
            let Ok(Some(LogPart { part, number, bytes: batch, tree, is_aborted, .. })) = next else {
                return Ok(());
            };
            if !tree.is_sound() {
                complain(SegmentDamage::Malformed(tree));
            }
            if part.kind != PartKind::Tree {
                continue;
            }
            if tree.is_limited() || !tree.folds().is_empty() {
                budget.report(NOT_DECODED);
            }
            counts.messages += 1;
            out.see_input(InputPiece::Batch { file, bytes: batch, is_first: number == 1 })?;
            let topic = file.topic.as_deref();
            let mut place =
                LoggedBatch { bytes: batch, topic, partition: file.partition, is_aborted }.place(tree);
            place.json = Some(&json);
            let row = Row { number: Some(number), ..Row::without_message(context) }.at(&place);
            self.has_first_timestamp = self.has_first_timestamp || pass_first_timestamp(&row, out);
            let query = selection.query(Table::Records);
            if query.is_some_and(|query| !query.batch_matches(&row)) {
                continue;
            }
            let shown = query.and_then(|query| query.records_of_batch(&row));
            out.rows(&row, &mut |receive| {
                each_record(&row, &mut |row| {
                    let Some(record) = row.record else { return Ok(()) };
                    let is_shown =
                        shown.as_ref().is_none_or(|shown| shown.binary_search(&record.decoded.index).is_ok());
                    if is_shown && counts.admit(selection, row, true) {
                        receive(Table::Records, row)?;
                    }
                    Ok(())
                })
            })?;
        }
    }
}

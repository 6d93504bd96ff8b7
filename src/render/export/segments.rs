//! From log segments to rows of records.

use std::io::{self, Read};

use super::identity::id_of_segment;
use super::message_rows::{each_record, json_of_records};
use super::rows::{NOT_DECODED, Origin, RowReceiver, Rows};
use super::table::Table;
use crate::capture::TopicNames;
use crate::input::log::{LogFile, PartKind};
use crate::protocol::decode::Decoder;
use crate::protocol::layout::Node;
use crate::protocol::tree::{Limits, Tree};
use crate::query::expression::{Context, LoggedBatch, Row};
use crate::render::message::diagnostics::malformed_texts;
use crate::support::budget::Share;

impl Rows<'_> {
    /// Passes on the records of a log segment. Each batch counts as a message. `complain` receives what is
    /// malformed or unreadable.
    ///
    /// # Errors
    /// If `out` fails.
    pub fn segment(
        &mut self,
        file: &LogFile,
        read: &mut dyn Read,
        complain: &mut dyn FnMut(&str),
        out: &mut dyn RowReceiver,
    ) -> io::Result<()> {
        let mut decoder = Decoder::new(self.catalogue);
        let nodes = self.budget.limit(Share::Tables) / size_of::<Node>();
        decoder.limits = Limits { nodes, decompressed: self.max_decompressed(), ..Limits::default() };
        let mut segment = file.segment(read, &mut decoder);
        segment.find_aborted(file, &self.budget);
        let names = TopicNames::default();
        let context = Context { catalogue: self.catalogue, budget: &self.budget, names: &names };
        let json = json_of_records(context, self.show_secrets);
        let (mut tree, mut id, mut number) = (Tree::new(), None, 0);
        self.segments += 1;
        loop {
            let part =
                segment.next_part(&mut decoder, &mut tree).inspect_err(|error| complain(&error.to_string()));
            let Ok(Some(part)) = part else { return Ok(()) };
            malformed_texts(&tree).iter().for_each(|text| complain(text));
            if part.kind != PartKind::Tree {
                continue;
            }
            if tree.is_limited() || !tree.folds().is_empty() {
                self.budget.report(NOT_DECODED);
            }
            number += 1;
            self.counts.messages += 1;
            let batch = segment.bytes();
            let id = &*id.get_or_insert_with(|| id_of_segment(file, batch, &self.options));
            let topic = file.topic.as_deref();
            let is_aborted = segment.is_aborted;
            let mut place =
                LoggedBatch { bytes: batch, topic, partition: file.partition, is_aborted }.place(&tree);
            place.json = Some(&json);
            let row = Row { number: Some(number), ..Row::without_message(context) }.at(&place);
            let query = self.selection.query(Table::Records);
            if query.is_some_and(|query| !query.batch_matches(&row)) {
                continue;
            }
            let shown = query.and_then(|query| query.records_of_batch(&row));
            let origin = Origin {
                segment: self.segments,
                number,
                time: None,
                is_private: self.show_secrets,
                id: &|| id.clone(),
                row: &row,
            };
            self.cells.with_common(id, &row, |common| {
                each_record(&row, &mut |row| {
                    let Some(record) = row.record else { return Ok(()) };
                    let is_shown =
                        shown.as_ref().is_none_or(|shown| shown.binary_search(&record.decoded.index).is_ok());
                    if !is_shown || !self.counts.admit(&self.selection, true, record.batch.is_aborted()) {
                        return Ok(());
                    }
                    self.cells.with_own(Table::Records, row, |own| {
                        out.row(&Origin { row, ..origin }, Table::Records, common, own)
                    })
                })
            })?;
        }
    }
}

//! The rows of one message.

use std::collections::BTreeMap;
use std::io;

use super::cells::Cells;
use super::outcome::Outcomes;
use super::record_json::RecordJson;
use super::rows::{Origin, RowReceiver};
use super::selection::{RowCounts, RowSelection};
use super::table::{Cell, Table};
use crate::capture::Message;
use crate::protocol::decode::records::DecodedRecord;
use crate::protocol::decode::{Decoder, Interpretation};
use crate::protocol::layout::{Catalogue, Marks};
use crate::protocol::tree::{Limits, Tree};
use crate::query::RowFilter;
use crate::query::expression::row::RowPlace;
use crate::query::expression::{Context, Query, Row};
use crate::support::budget::Budget;

/// The maximum number of tree nodes in memory for the records of a message, 16 bytes each. Larger messages are
/// decoded section by section.
const NODES: usize = 256 << 10;

/// Decodes messages again of which not all of the wanted fields are in memory.
pub(super) struct Sections<'c> {
    decoder: Decoder<'c>,
    tree: Tree,
}

impl<'c> Sections<'c> {
    pub fn new(catalogue: &'c Catalogue) -> Sections<'c> {
        Sections { decoder: Decoder::new(catalogue), tree: Tree::new() }
    }

    /// Passes on each section of a message. `decompressed` is the maximum size of a decompressed batch.
    pub fn each(
        &mut self,
        message: &Message<'_>,
        records: bool,
        decompressed: usize,
        mut visit: impl FnMut(&Tree) -> io::Result<()>,
    ) -> io::Result<()> {
        if !records && message.tree.is_only_section() {
            return visit(message.tree);
        }
        self.decode(message, Limits { nodes: NODES, decompressed, records, ..*message.tree.limits() });
        loop {
            visit(&self.tree)?;
            if !self.decoder.next_section(message.frame, &mut self.tree) {
                return Ok(());
            }
        }
    }

    /// A message with its records in one tree, so that no partition is split between sections. What does not fit is
    /// reported.
    fn undivided(&mut self, message: &Message<'_>, decompressed: usize, budget: &Budget) -> &Tree {
        let nodes = Limits::default().nodes;
        self.decode(
            message,
            Limits { nodes, decompressed, records: true, ..*message.tree.limits() }.undivided(budget),
        );
        self.tree.report_limits(budget);
        self.tree.report_sections(budget);
        &self.tree
    }

    fn decode(&mut self, message: &Message<'_>, limits: Limits) {
        self.decoder.limits = limits;
        let interpretation = Interpretation::of(message.frame, message.heading, message.tree);
        self.decoder.interpreted(message.frame, &interpretation, &mut self.tree);
    }

    /// The last section that was decoded.
    pub fn last(&self) -> &Tree {
        &self.tree
    }
}

/// Passes on the rows of a message.
pub(super) struct MessageRows<'r> {
    pub message: &'r Message<'r>,
    /// It has the whole message as its row.
    pub origin: Origin<'r>,
    pub common: &'r [Cell<'r>],
    pub cells: &'r Cells,
    pub selection: &'r RowSelection,
    pub show_secrets: bool,
    pub max_decompressed: usize,
    pub counts: &'r mut RowCounts,
    pub out: &'r mut dyn RowReceiver,
}

impl MessageRows<'_> {
    /// The row of the message itself.
    pub fn message(&mut self) -> io::Result<()> {
        let row = self.origin.row;
        // A strict selection also gets messages of which only some rows match.
        let query = self.selection.query(Table::Messages).filter(|_| self.selection.is_strict);
        self.add(Table::Messages, row, query.is_none_or(|query| query.matches(row)))
    }

    /// The rows of the table of partitions or of errors.
    pub fn places(&mut self, table: Table, sections: &mut Sections<'_>) -> io::Result<()> {
        let message = self.message;
        let filter = self.selection.rows_of(table, self.message);
        let by_records = self.matches_by_records(table, &filter, sections)?;
        let marks = if table == Table::Errors {
            Marks::ERROR_CODE
        } else {
            Marks::PARTITION | Marks::LISTED_PARTITION
        };
        let whole = self.origin.row;
        let max_decompressed = self.max_decompressed;
        let needs_records = self.selection.has_records_in_partitions && message.summary.record_bytes > 0;
        let mut add_rows = |tree: &Tree| {
            each_place(whole, tree, marks, &mut |place| {
                let row = whole.at(&place);
                let start = tree.nodes[place.place.structure].start();
                self.add(table, &row, by_records.get(&start).copied().unwrap_or_else(|| filter.wants(&row)))
            })
        };
        if needs_records {
            add_rows(sections.undivided(message, max_decompressed, whole.context.budget))
        } else {
            sections.each(message, false, max_decompressed, add_rows)
        }
    }

    /// Whether any record of a partition matches, by the offset of its structure in the frame. It is empty unless the
    /// filter looks at records.
    fn matches_by_records(
        &self,
        table: Table,
        filter: &RowFilter<'_>,
        sections: &mut Sections<'_>,
    ) -> io::Result<BTreeMap<u32, bool>> {
        let whole = self.origin.row;
        let mut found = BTreeMap::new();
        if self.message.summary.record_bytes == 0
            || !self.selection.query(table).is_some_and(Query::compares_records)
        {
            return Ok(found);
        }
        sections.each(self.message, true, self.max_decompressed, |tree| {
            each_place(whole, tree, Marks::RECORDS, &mut |place| {
                whole.at(&place).any_record(&mut |record| {
                    let has_match: &mut bool =
                        found.entry(tree.nodes[place.place.structure].start()).or_default();
                    *has_match = *has_match || filter.wants(record);
                    *has_match
                });
                Ok(())
            })
        })?;
        Ok(found)
    }

    /// The rows of the table of records.
    pub fn records(&mut self, outcomes: &Outcomes, sections: &mut Sections<'_>) -> io::Result<()> {
        let message = self.message;
        let whole = self.origin.row;
        let selection = self.selection;
        let filter = selection.rows_of(Table::Records, message);
        let json = json_of_records(whole.context, self.show_secrets);
        // Conditions for the parts of records always apply to each of them.
        let query = selection.filter.query.as_ref().filter(|_| !selection.is_strict);
        sections.each(message, true, self.max_decompressed, |tree| {
            each_place(whole, tree, Marks::RECORDS, &mut |place| {
                let mut place = place;
                place.outcome = outcomes.at(&place.place);
                place.json = Some(&json);
                let written = self.counts.written;
                each_record(&whole.at(&place), &mut |record| {
                    if query.is_some_and(|query| !query.shows(record)) {
                        self.counts.rejected += 1;
                        return Ok(());
                    }
                    self.add(Table::Records, record, filter.wants(record))
                })?;
                if place.outcome.is_refused() == Some(true) {
                    self.counts.refused += self.counts.written - written;
                }
                Ok(())
            })
        })
    }

    /// Counts a row, and passes it on unless it is left out.
    fn add(&mut self, table: Table, row: &Row<'_>, matches: bool) -> io::Result<()> {
        let is_aborted = row.batch.map_or(Some(false), |batch| batch.is_aborted());
        if !self.counts.admit(self.selection, matches, is_aborted) {
            return Ok(());
        }
        self.cells
            .with_own(table, row, |own| self.out.row(&Origin { row, ..self.origin }, table, self.common, own))
    }
}

/// What converts the records at a place to JSON.
pub(super) fn json_of_records(
    context: Context<'_>,
    show_secrets: bool,
) -> impl Fn(&RowPlace<'_>, &DecodedRecord<'_>) -> [Option<String>; 2] {
    let json = RecordJson { catalogue: context.catalogue, show_secrets, budget: context.budget };
    move |at, record| json.of(at.tree, at.data, record.index, at.place.topic.as_deref())
}

/// Visits the nodes with some marks in a section of a message, until that fails.
fn each_place(
    whole: &Row<'_>,
    tree: &Tree,
    marks: Marks,
    visit: &mut dyn FnMut(RowPlace<'_>) -> io::Result<()>,
) -> io::Result<()> {
    let Some(Message { frame, direction, .. }) = whole.message else { return Ok(()) };
    let mut result = Ok(());
    whole.any_place_in(tree, frame.bytes, *direction, marks, &mut |place| {
        result = visit(place);
        result.is_err()
    });
    result
}

/// Visits the records in a row, until that fails.
pub(super) fn each_record(
    row: &Row<'_>,
    visit: &mut dyn FnMut(&Row<'_>) -> io::Result<()>,
) -> io::Result<()> {
    let mut result = Ok(());
    row.any_record(&mut |record| {
        result = visit(record);
        result.is_err()
    });
    result
}

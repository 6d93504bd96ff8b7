//! The rows of one message.

use std::collections::BTreeMap;
use std::io;

use super::NOT_DECODED;
use super::filter::RowFilter;
use super::grouping::Grain;
use super::outcome::Outcomes;
use super::sections::Sections;
use super::selection::{RowCounts, RowSelection};
use super::table::Table;
use crate::capture::Message;
use crate::inspect::walk::subjects;
use crate::protocol::layout::{Kind, Marks};
use crate::protocol::tree::Tree;
use crate::query::expression::row::{Outcome, RowPlace, SharedValues};
use crate::query::expression::{Basis, Query, Row};

/// Receives rows, until it fails.
pub(crate) type Receive<'r> = &'r mut dyn FnMut(&Row<'_>) -> io::Result<()>;

/// Divides messages into the rows that a selection wants.
pub(crate) struct Divider<'c> {
    pub selection: RowSelection,
    pub counts: RowCounts,
    sections: Sections<'c>,
}

impl<'c> Divider<'c> {
    pub fn new(basis: &Basis<'c>, selection: RowSelection) -> Divider<'c> {
        Divider {
            selection,
            counts: RowCounts::default(),
            sections: Sections::new(basis.catalogue, &basis.budget),
        }
    }

    /// Passes on the rows that a whole message has at a grain.
    pub fn divide(
        &mut self,
        whole: &Row<'_>,
        grain: Grain,
        outcomes: &Outcomes,
        receive: Receive<'_>,
    ) -> io::Result<()> {
        let shared = SharedValues::default();
        let whole = &Row { shared: Some(&shared), ..*whole };
        let Some(message) = whole.message.filter(|message| has_rows(message, grain)) else { return Ok(()) };
        match grain {
            Grain::Messages => self.message(whole, receive),
            Grain::Errors | Grain::Subjects | Grain::Partitions => {
                self.places(message, whole, grain, receive)
            }
            Grain::Batches => self.batches(message, whole, outcomes, receive),
            Grain::Records => self.records(message, whole, outcomes, receive),
        }
    }

    /// Whether a message has any record that the selection wants. If not, its records count as left out.
    pub(super) fn has_wanted_record(&mut self, whole: &Row<'_>, outcomes: &Outcomes) -> bool {
        let before = self.counts;
        // This receiver does not fail.
        _ = self.divide(whole, Grain::Records, outcomes, &mut |_| Ok(()));
        let has_any = self.counts.written > before.written;
        if has_any {
            self.counts = before;
        }
        has_any
    }

    fn message(&mut self, whole: &Row<'_>, receive: Receive<'_>) -> io::Result<()> {
        // A strict selection also gets messages of which only some rows match.
        let query = self.selection.query(Table::Messages);
        let matches = !self.selection.is_strict || query.is_none_or(|query| query.matches(whole));
        if self.counts.admit(&self.selection, whole, matches) { receive(whole) } else { Ok(()) }
    }

    fn places(
        &mut self,
        message: &Message<'_>,
        whole: &Row<'_>,
        grain: Grain,
        receive: Receive<'_>,
    ) -> io::Result<()> {
        let Divider { selection, counts, sections } = self;
        let table = if grain == Grain::Errors { Table::Errors } else { Table::Partitions };
        let filter = selection.rows_of(table, message);
        let has_records = message.summary.record_bytes > 0;
        let mut by_records = BTreeMap::new();
        if has_records && selection.query(table).is_some_and(Query::compares_records) {
            sections.each(message, true, |tree| match_by_records(whole, tree, &filter, &mut by_records))?;
        }
        let mut has_places = false;
        let mut add_rows = |tree: &Tree| {
            each_place(whole, tree, grain, &mut |place| {
                has_places = true;
                let row = whole.at(&place);
                let start = tree.nodes[place.place.structure].start();
                let matches = by_records.get(&start).copied().unwrap_or_else(|| filter.wants(&row));
                if counts.admit(selection, &row, matches) { receive(&row) } else { Ok(()) }
            })
        };
        if has_records && selection.has_records_in_partitions {
            add_rows(sections.undivided(message))?;
        } else {
            sections.each(message, false, add_rows)?;
        }
        if grain == Grain::Subjects && !has_places && counts.admit(selection, whole, filter.wants(whole)) {
            receive(whole)?;
        }
        Ok(())
    }

    fn batches(
        &mut self,
        message: &Message<'_>,
        whole: &Row<'_>,
        outcomes: &Outcomes,
        receive: Receive<'_>,
    ) -> io::Result<()> {
        let Divider { selection, counts, sections } = self;
        let filter = selection.rows_of(Table::Records, message);
        sections.each(message, selection.has_records_in_partitions, |tree| {
            each_place(whole, tree, Grain::Batches, &mut |mut place| {
                place.outcome = outcomes.at(&place.place);
                let mut result = Ok(());
                whole.at(&place).any_batch(false, &mut |batch| {
                    if counts.admit(selection, batch, filter.wants(batch)) {
                        result = receive(batch);
                    }
                    result.is_err()
                });
                result
            })
        })
    }

    fn records(
        &mut self,
        message: &Message<'_>,
        whole: &Row<'_>,
        outcomes: &Outcomes,
        receive: Receive<'_>,
    ) -> io::Result<()> {
        let Divider { selection, counts, sections } = self;
        let filter = selection.rows_of(Table::Records, message);
        let json = selection.json_of_records(whole.context);
        // Conditions for the parts of records always apply to each of them.
        let query = if selection.is_strict { None } else { selection.filter.query.as_ref() };
        let mut numbering = Numbering::default();
        sections.each(message, true, |tree| {
            each_place(whole, tree, Grain::Records, &mut |place| {
                let mut place = place;
                place.outcome = outcomes.at(&place.place);
                place.json = Some(&json);
                let written = counts.written;
                each_record(&whole.at(&place), &mut |record| {
                    if let Outcome::StoredFrom(first) = place.outcome {
                        let earlier = numbering.next(&place, record);
                        place.assigned_offset.set(earlier.and_then(|earlier| first.checked_add(earlier)));
                    }
                    if query.is_some_and(|query| !query.shows(record)) {
                        counts.rejected += 1;
                    } else if counts.admit(selection, record, filter.wants(record)) {
                        receive(record)?;
                    }
                    Ok(())
                })?;
                if place.outcome.is_refused() == Some(true) {
                    counts.refused += counts.written - written;
                }
                Ok(())
            })
        })?;
        if sections.last().is_limited() {
            counts.limited += 1;
            whole.context.budget.report(NOT_DECODED);
        } else if !sections.last().is_sound() && message.tree.is_sound() {
            counts.damaged += 1;
        }
        Ok(())
    }
}

/// Counts the records of each partition, across its batches and the sections of its message. The broker numbers them
/// in this way, whatever offsets the producer has written.
#[derive(Default)]
struct Numbering {
    /// The offsets in the frame of the last record's field and of its batch.
    field: u32,
    batch: Option<u32>,
    /// `None` if some of the records so far may not have been decoded.
    records: Option<i64>,
}

impl Numbering {
    /// The number of records before the next one in its partition.
    fn next(&mut self, place: &RowPlace<'_>, record: &Row<'_>) -> Option<i64> {
        let (tree, batch) = (place.tree, record.batch?);
        let field = tree.nodes[place.node].start();
        let is_complete = || tree.is_sound() && !tree.is_limited();
        if std::mem::replace(&mut self.field, field) != field {
            let first = tree.children(place.node).find(|child| tree.nodes[*child].kind() == Kind::Batch);
            self.records = if first == Some(batch.node) || is_complete() { Some(0) } else { None };
        } else if self.batch != Some(batch.start()) && !is_complete() {
            self.records = None;
        }
        self.batch = Some(batch.start());
        let earlier = self.records?;
        self.records = Some(earlier + 1);
        Some(earlier)
    }
}

/// Whether a message can have rows at a grain.
pub(super) fn has_rows(message: &Message<'_>, grain: Grain) -> bool {
    match grain {
        Grain::Messages | Grain::Subjects => true,
        Grain::Errors => message.summary.error.is_some(),
        Grain::Partitions => !message.summary.topics.is_empty(),
        Grain::Batches | Grain::Records => message.summary.record_bytes > 0,
    }
}

/// Notes whether any record of each partition matches, by the offset of the partition in the frame.
fn match_by_records(
    whole: &Row<'_>,
    tree: &Tree,
    filter: &RowFilter<'_>,
    found: &mut BTreeMap<u32, bool>,
) -> io::Result<()> {
    each_place(whole, tree, Grain::Records, &mut |place| {
        whole.at(&place).any_record(&mut |record| {
            let has_match = found.entry(tree.nodes[place.place.structure].start()).or_default();
            *has_match = *has_match || filter.wants(record);
            *has_match
        });
        Ok(())
    })
}

/// Visits the places that are or have the rows of a grain in a section of a message, until that fails.
fn each_place(
    whole: &Row<'_>,
    tree: &Tree,
    grain: Grain,
    visit: &mut dyn FnMut(RowPlace<'_>) -> io::Result<()>,
) -> io::Result<()> {
    let Some(&Message { frame, direction, identity, .. }) = whole.message else { return Ok(()) };
    let mut result = Ok(());
    let mut fails = |place: RowPlace<'_>| {
        result = visit(place);
        result.is_err()
    };
    let mut marked = |marks| whole.any_place_in(tree, frame.bytes, direction, marks, &mut fails);
    match grain {
        Grain::Messages => false,
        Grain::Errors => marked(Marks::ERROR_CODE),
        // The subjects would have an error code that is only a guess.
        Grain::Subjects if identity.has_doubtful_error() => false,
        Grain::Subjects => whole.any_found_in(
            tree,
            frame.bytes,
            direction,
            subjects(tree, tree.data(frame.bytes)),
            &mut fails,
        ),
        Grain::Partitions => marked(Marks::PARTITION | Marks::LISTED_PARTITION),
        Grain::Batches | Grain::Records => marked(Marks::RECORDS),
    };
    result
}

/// Visits the records in a row, until that fails.
pub(super) fn each_record(row: &Row<'_>, visit: Receive<'_>) -> io::Result<()> {
    let mut result = Ok(());
    row.any_record(&mut |record| {
        result = visit(record);
        result.is_err()
    });
    result
}

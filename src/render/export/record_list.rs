//! The list of records in any of its forms, and that of partitions.

use std::io::{self, Write};

use super::cell_rows::{CellReceiver, Origin};
use super::cells::Cell;
use super::lines::{Integrity, RecordLines};
use super::text::members;
use crate::query::expression::Order;
use crate::query::rows::{InputPiece, Table};
use crate::render::Theme;
use crate::render::json_writer::JsonText;
use crate::render::lists::{Aligned, Chosen, ListOutput};
use crate::support::budget::Budget;

/// What the line of a record has.
pub enum RecordForm {
    /// What a format says. The default format also has the added columns.
    Lines(Box<RecordLines>, Chosen),
    /// The columns of the table as JSON, and the added ones.
    Json {
        /// As for [`Table::columns`].
        has_schemas: bool,
        /// The added columns.
        added: Chosen,
    },
    /// Only these columns.
    Fields(Chosen),
}

/// Writes a line for each record or partition.
pub struct RecordList<W> {
    form: RecordForm,
    out: ListOutput<W>,
    /// The cells of the added columns.
    added: Vec<u8>,
}

impl<W: Write> RecordList<W> {
    /// Starts the list.
    pub fn new(form: RecordForm, out: W, theme: Theme, order: Order, budget: &Budget) -> RecordList<W> {
        let mut out = ListOutput::new(out, order, budget);
        match &form {
            RecordForm::Lines(lines, added) => {
                // Only a terminal gets a header and columns.
                let is_aligned = theme.width().is_some();
                out.table = lines
                    .headings(added.headings())
                    .map(|headings| Aligned::new(headings, theme, is_aligned));
            }
            RecordForm::Json { .. } => {}
            RecordForm::Fields(chosen) => chosen.begin(&mut out, theme),
        }
        RecordList { form, out, added: Vec::new() }
    }

    /// Writes the lines that have waited for the end.
    ///
    /// # Errors
    /// If the output cannot be written to.
    pub fn finish(&mut self) -> io::Result<()> {
        self.out.finish()
    }
}

impl<W: Write> CellReceiver for RecordList<W> {
    fn row(
        &mut self,
        origin: &Origin<'_>,
        table: Table,
        common: &[Cell<'_>],
        own: &[Cell<'_>],
    ) -> io::Result<()> {
        let row = origin.row;
        self.out.add(row, |line| match &mut self.form {
            RecordForm::Lines(lines, added) => {
                lines.start_at(origin.first_timestamp);
                self.added.clear();
                added.cells(&mut self.added, row);
                let integrity = match row.record {
                    Some(record) if record.batch.is_damaged() => Integrity::Damaged,
                    Some(record) if record.is_truncated() => Integrity::Truncated,
                    _ => Integrity::Sound,
                };
                let assigned_offset = row.place.and_then(|place| place.assigned_offset.get());
                line.extend_from_slice(lines.record(common, own, &self.added, integrity, assigned_offset));
                Ok(())
            }
            RecordForm::Json { has_schemas, added } => {
                let mut json = JsonText::new(line);
                json.open(b'{')?;
                let cells = table.present(*has_schemas, common.iter().chain(own));
                members(&mut json, cells.zip(table.columns(*has_schemas)))?;
                added.add_to(&mut json, row)?;
                json.close(b'}')?;
                json.end_line()
            }
            RecordForm::Fields(chosen) => chosen.line(line, row),
        })
    }

    fn needs_cells(&self) -> bool {
        !matches!(self.form, RecordForm::Fields(_))
    }

    fn pause(&mut self) -> io::Result<()> {
        self.out.flush()
    }
}

impl<R: CellReceiver + ?Sized> CellReceiver for &mut R {
    fn see_input(&mut self, piece: InputPiece<'_>) -> io::Result<()> {
        (**self).see_input(piece)
    }

    fn row(
        &mut self,
        origin: &Origin<'_>,
        table: Table,
        common: &[Cell<'_>],
        own: &[Cell<'_>],
    ) -> io::Result<()> {
        (**self).row(origin, table, common, own)
    }

    fn needs_cells(&self) -> bool {
        (**self).needs_cells()
    }

    fn pause(&mut self) -> io::Result<()> {
        (**self).pause()
    }
}

//! From rows to their cells, with the ids by which a data set knows them.

use std::borrow::Cow;
use std::io;

use super::cells::{Cell, Cells};
use super::identity::{id_of, id_of_segment};
use crate::capture::{Message, Time};
use crate::query::expression::Row;
use crate::query::rows::{EachRow, GROUP_ID, InputPiece, RowReceiver, Table};

/// The message of a capture, or the batch of a log segment, that a row comes from.
#[derive(Clone, Copy)]
pub struct Origin<'o> {
    /// The number of the segment, from 1; 0 for captures.
    pub(crate) segment: u64,
    pub(crate) number: u64,
    pub(crate) time: Option<Time>,
    /// The timestamp of the first record of the input.
    pub(super) first_timestamp: Option<Time>,
    /// Whether the row can have secrets or decrypted data.
    pub(crate) is_private: bool,
    /// The name of a file that begins with it.
    pub(crate) id: &'o dyn Fn() -> String,
    /// The row itself, from which further columns can be read.
    pub(super) row: &'o Row<'o>,
}

/// Receives rows as cells.
pub trait CellReceiver {
    /// Sees each piece of the input, selected or not.
    ///
    /// # Errors
    /// If it cannot take this input.
    fn see_input(&mut self, _piece: InputPiece<'_>) -> io::Result<()> {
        Ok(())
    }

    /// Receives a row of a table: the cells that all tables have, then those of this table.
    ///
    /// # Errors
    /// If it cannot be written.
    fn row(
        &mut self,
        origin: &Origin<'_>,
        table: Table,
        common: &[Cell<'_>],
        own: &[Cell<'_>],
    ) -> io::Result<()>;

    /// Whether it uses the cells. Otherwise it gets none, and reads its own columns from the origin.
    fn needs_cells(&self) -> bool {
        true
    }

    /// Called when a live capture pauses.
    ///
    /// # Errors
    /// If the output cannot be written to.
    fn pause(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Passes on the cells of rows.
pub struct CellRows<R> {
    out: R,
    cells: Cells,
    shows_secrets: bool,
    options: String,
    /// The id of the first message, or that of the current log segment.
    capture_id: String,
    /// The number of log segments so far.
    segments: u64,
    first_timestamp: Option<Time>,
}

impl<R> CellRows<R> {
    /// `options` stands for the selection of messages, and makes the ids of exports with other options differ.
    pub fn new(out: R, shows_secrets: bool, options: String) -> CellRows<R> {
        CellRows {
            out,
            cells: Cells::new(shows_secrets),
            shows_secrets,
            options,
            capture_id: String::new(),
            segments: 0,
            first_timestamp: None,
        }
    }
}

impl<R: CellReceiver> RowReceiver for CellRows<R> {
    fn see_message(&mut self, message: &Message<'_>) {
        if self.capture_id.is_empty() {
            self.capture_id = id_of(message, &self.options);
        }
    }

    fn see_input(&mut self, piece: InputPiece<'_>) -> io::Result<()> {
        if let InputPiece::Batch { file, bytes, is_first: true } = piece {
            self.segments += 1;
            self.capture_id = id_of_segment(file, bytes, &self.options);
        }
        self.out.see_input(piece)
    }

    fn see_first_timestamp(&mut self, timestamp: Time) {
        self.first_timestamp = Some(timestamp);
    }

    fn rows(&mut self, whole: &Row<'_>, each: EachRow<'_>) -> io::Result<()> {
        let origin = Origin {
            segment: self.segments,
            number: whole.number.unwrap_or_default(),
            time: whole.message.and_then(|message| message.first.time),
            first_timestamp: self.first_timestamp,
            is_private: self.shows_secrets || whole.message.is_some_and(|message| message.is_encrypted),
            id: &|| {
                whole.message.map_or_else(|| self.capture_id.clone(), |message| id_of(message, &self.options))
            },
            row: whole,
        };
        if !self.out.needs_cells() {
            return each(&mut |table, row| self.out.row(&Origin { row, ..origin }, table, &[], &[]));
        }
        let has_several_groups = whole.message.is_some_and(|message| message.summary.groups.len() > 1);
        self.cells.with_common(&self.capture_id, whole, |common| {
            each(&mut |table, row| {
                let mut common = Cow::Borrowed(common);
                if has_several_groups && let Some(group) = row.group() {
                    common.to_mut()[GROUP_ID] = Cell::Text(group);
                }
                self.cells
                    .with_own(table, row, |own| self.out.row(&Origin { row, ..origin }, table, &common, own))
            })
        })
    }

    fn pause(&mut self) -> io::Result<()> {
        self.out.pause()
    }
}

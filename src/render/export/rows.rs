//! From messages to rows.

use std::io;

use super::cells::Cells;
use super::identity::id_of;
use super::message_rows::{MessageRows, Sections};
use super::outcome::Outcomes;
use super::selection::{RowCounts, RowSelection};
use super::table::{Cell, Table};
use super::waiting::{Waiting, WaitingMessage};
use crate::capture::{Message, Time, TopicNames};
use crate::protocol::api_keys::PRODUCE;
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::Direction;
use crate::query::expression::row::Outcome;
use crate::query::expression::{Context, Row};
use crate::support::budget::{Budget, Share};

/// What is incomplete if records exceed the budget.
pub(super) const NOT_DECODED: &str = "some records are too large to be decoded";

/// The message of a capture, or the batch of a log segment, that a row comes from.
#[derive(Clone, Copy)]
pub struct Origin<'o> {
    /// The number of the segment, from 1; 0 for captures.
    pub(super) segment: u64,
    pub(super) number: u64,
    pub(super) time: Option<Time>,
    /// Whether the row can have secrets or decrypted data.
    pub(super) is_private: bool,
    /// The name of a file that begins with it.
    pub(super) id: &'o dyn Fn() -> String,
    /// The row itself, from which further columns can be read.
    pub(super) row: &'o Row<'o>,
}

/// Receives rows.
pub trait RowReceiver {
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

    /// Called when a live capture pauses.
    ///
    /// # Errors
    /// If the output cannot be written to.
    fn pause(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Converts messages to rows.
pub struct Rows<'c> {
    pub(super) catalogue: &'c Catalogue,
    pub(super) budget: Budget,
    /// The number of log segments so far.
    pub(super) segments: u64,
    /// The number of messages whose records are malformed, so that rows can be missing.
    pub damaged: u64,
    tables: Vec<Table>,
    pub(super) show_secrets: bool,
    pub(super) selection: RowSelection,
    /// What has become of the rows so far.
    pub counts: RowCounts,
    pub(super) options: String,
    /// The id of the first message.
    capture_id: Option<String>,
    pub(super) cells: Cells,
    sections: Sections<'c>,
    /// `None` if records do not wait for responses.
    waiting: Option<Waiting>,
}

impl<'c> Rows<'c> {
    /// Creates the rows of some tables. `options` stands for the selection of messages, and makes the ids of
    /// exports with other options differ.
    pub fn new(catalogue: &'c Catalogue, tables: &[Table], show_secrets: bool, options: String) -> Rows<'c> {
        Rows {
            catalogue,
            budget: Budget::default(),
            segments: 0,
            damaged: 0,
            tables: tables.to_vec(),
            show_secrets,
            selection: RowSelection::default(),
            counts: RowCounts::default(),
            options,
            capture_id: None,
            cells: Cells::new(show_secrets),
            sections: Sections::new(catalogue),
            waiting: None,
        }
    }

    /// Selects among the rows of each message.
    pub fn with_selection(self, selection: RowSelection) -> Rows<'c> {
        Rows { selection, ..self }
    }

    /// Decodes records within a budget, and reports those that exceed it.
    pub fn with_budget(self, budget: &Budget) -> Rows<'c> {
        Rows { budget: budget.clone(), ..self }
    }

    /// Lets the records of Produce requests wait for the responses, which say whether they were refused. The caller
    /// must then also call [`Rows::see`], [`Rows::close`] and [`Rows::finish`].
    pub fn with_responses(self) -> Rows<'c> {
        Rows { waiting: Some(Waiting::default()), ..self }
    }

    /// Whether records wait for a response.
    pub fn is_waiting(&self) -> bool {
        self.waiting.as_ref().is_some_and(|waiting| !waiting.is_empty())
    }

    /// The maximum size of a decompressed batch.
    pub(super) fn max_decompressed(&self) -> usize {
        self.budget.bytes() / 16
    }

    /// Passes on the rows of a message.
    ///
    /// # Errors
    /// If `out` fails.
    pub fn message(
        &mut self,
        message: &Message<'_>,
        names: &TopicNames,
        out: &mut dyn RowReceiver,
    ) -> io::Result<()> {
        self.counts.messages += 1;
        let has_records = message.summary.record_bytes > 0 && self.tables.contains(&Table::Records);
        let is_request = message.direction == Direction::Request;
        let outcomes = Outcomes::all(if is_request { Outcome::Unknown } else { Outcome::Stored });
        let expects_response =
            is_request && message.heading.api_key == Some(PRODUCE) && message.heading.answered;
        let must_wait = has_records && self.waiting.is_some() && (expects_response || self.is_waiting());
        if !must_wait {
            return self.convert(message, names, Step::All(&outcomes), out);
        }
        let Some(room) = self.budget.limit(Share::Buffers).checked_sub(Waiting::memory_for(message)) else {
            self.make_room(0, out)?;
            self.counts.given_up += u64::from(expects_response);
            return self.convert(message, names, Step::All(&outcomes), out);
        };
        self.make_room(room, out)?;
        self.convert(message, names, Step::WithoutRecords, out)?;
        if let Some(waiting) = &mut self.waiting {
            waiting.push(message, names, if expects_response { None } else { Some(outcomes) });
        }
        self.release(None, out)
    }

    /// Looks at a message, whether it is selected or not, and passes on the records that have waited for it.
    ///
    /// # Errors
    /// If `out` fails.
    pub fn see(
        &mut self,
        message: &Message<'_>,
        names: &TopicNames,
        out: &mut dyn RowReceiver,
    ) -> io::Result<()> {
        if let Some(waiting) = &mut self.waiting {
            waiting.see(message, names);
        }
        if let Some(request) = message.response_to
            && self.waiting.as_ref().is_some_and(|waiting| waiting.awaits(message.connection, request))
        {
            let outcomes = self.outcomes(message, names)?;
            if let Some(waiting) = &mut self.waiting {
                waiting.decide(message.connection, request, outcomes);
            }
        }
        self.release(message.last.time, out)
    }

    /// Passes on the records that have waited for a connection which has ended.
    ///
    /// # Errors
    /// If `out` fails.
    pub fn close(&mut self, connection: u64, out: &mut dyn RowReceiver) -> io::Result<()> {
        if let Some(waiting) = &mut self.waiting {
            waiting.close(connection);
        }
        self.release(None, out)
    }

    /// Passes on the records that still wait at the end of the input.
    ///
    /// # Errors
    /// If `out` fails.
    pub fn finish(&mut self, out: &mut dyn RowReceiver) -> io::Result<()> {
        while let Some(mut message) = self.waiting.as_mut().and_then(Waiting::pop) {
            message.outcomes.get_or_insert_with(|| Outcomes::all(Outcome::Unknown));
            self.pass_on(message, out)?;
        }
        Ok(())
    }

    /// What a Produce response says about the records of its request.
    fn outcomes(&mut self, response: &Message<'_>, names: &TopicNames) -> io::Result<Outcomes> {
        let is_whole = response.missing + response.not_kept == 0 && response.tree.is_sound();
        let mut outcomes = Outcomes::all(if is_whole { Outcome::Stored } else { Outcome::Unknown });
        // The error codes of a malformed response can be any bytes.
        if response.summary.error.is_none() || response.is_malformed() {
            return Ok(outcomes);
        }
        self.sections.each(response, false, self.max_decompressed(), |tree| {
            outcomes.add_errors(tree, tree.data(response.frame.bytes), names);
            Ok(())
        })?;
        Ok(outcomes)
    }

    /// Passes on the first messages, as far as they need not wait any longer.
    fn release(&mut self, now: Option<Time>, out: &mut dyn RowReceiver) -> io::Result<()> {
        while let Some(message) = self.waiting.as_mut().and_then(|waiting| waiting.pop_ready(now)) {
            self.pass_on(message, out)?;
        }
        Ok(())
    }

    /// Passes on the first messages, until the others take at most this number of bytes.
    fn make_room(&mut self, bytes: usize, out: &mut dyn RowReceiver) -> io::Result<()> {
        while let Some(message) =
            self.waiting.as_mut().filter(|waiting| waiting.memory() > bytes).and_then(Waiting::pop)
        {
            self.pass_on(message, out)?;
        }
        Ok(())
    }

    /// Passes on the records of a message that has waited.
    fn pass_on(&mut self, mut waited: WaitingMessage, out: &mut dyn RowReceiver) -> io::Result<()> {
        self.counts.given_up += u64::from(waited.outcomes.is_none());
        let outcomes = waited.outcomes.unwrap_or_else(|| Outcomes::all(Outcome::Unknown));
        let Some(names) = self.waiting.as_mut().and_then(|waiting| waiting.names.take()) else {
            return Ok(());
        };
        let result = self.convert(&waited.held.message(), &names, Step::Records(&outcomes), out);
        if let Some(waiting) = &mut self.waiting {
            waiting.names = Some(names);
        }
        result
    }

    /// Passes on some of the rows of a message.
    fn convert(
        &mut self,
        message: &Message<'_>,
        names: &TopicNames,
        step: Step<'_>,
        out: &mut dyn RowReceiver,
    ) -> io::Result<()> {
        let has = |table| self.tables.contains(&table) && step.includes(table);
        let has_message = has(Table::Messages);
        // Most messages have none of these.
        let summary = message.summary;
        let errors = summary.error.is_some() && has(Table::Errors);
        let partitions = !summary.topics.is_empty() && has(Table::Partitions);
        let records = summary.record_bytes > 0 && has(Table::Records);
        let max_decompressed = self.max_decompressed();
        let capture_id = self.capture_id.get_or_insert_with(|| id_of(message, &self.options));
        if !(has_message || errors || partitions || records) {
            return Ok(());
        }
        let context = Context { catalogue: self.catalogue, budget: &self.budget, names };
        let row = self.selection.filter.row(message, context);
        let origin = Origin {
            segment: 0,
            number: message.number,
            time: message.first.time,
            is_private: message.is_encrypted || self.show_secrets,
            id: &|| id_of(message, &self.options),
            row: &row,
        };
        self.cells.with_common(capture_id, &row, |common| {
            let mut rows = MessageRows {
                message,
                origin,
                common,
                cells: &self.cells,
                selection: &self.selection,
                show_secrets: self.show_secrets,
                max_decompressed,
                counts: &mut self.counts,
                out,
            };
            if has_message {
                rows.message()?;
            }
            if errors {
                rows.places(Table::Errors, &mut self.sections)?;
            }
            if partitions {
                rows.places(Table::Partitions, &mut self.sections)?;
            }
            if let (Step::All(outcomes) | Step::Records(outcomes), true) = (step, records) {
                rows.records(outcomes, &mut self.sections)?;
                let last = self.sections.last();
                if last.is_limited() {
                    self.budget.report(NOT_DECODED);
                } else if !last.is_sound() && message.tree.is_sound() {
                    self.damaged += 1;
                }
            }
            Ok(())
        })
    }
}

/// The rows of a message that are made at one time.
#[derive(Clone, Copy)]
enum Step<'s> {
    All(&'s Outcomes),
    /// The records have to wait.
    WithoutRecords,
    /// The records have waited.
    Records(&'s Outcomes),
}

impl Step<'_> {
    fn includes(self, table: Table) -> bool {
        match self {
            Step::All(_) => true,
            Step::WithoutRecords => table != Table::Records,
            Step::Records(_) => table == Table::Records,
        }
    }
}

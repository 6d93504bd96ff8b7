//! The rows of all messages of an input, in their order.

use std::io;

use super::divider::{Divider, has_rows};
use super::grouping::Grain;
use super::outcome::Outcomes;
use super::selection::{RowCounts, RowSelection};
use super::table::Table;
use crate::capture::{
    Duration, Message, OwnedMessage, RequestId, RequestQueue, Time, TopicNames, elapsed, queued_memory,
};
use crate::input::log::LogFile;
use crate::protocol::api_keys::PRODUCE;
use crate::protocol::schema::Direction;
use crate::query::expression::row::Outcome;
use crate::query::expression::vocabulary::Property;
use crate::query::expression::{Basis, Datum, Row};
use crate::support::budget::Share;

/// The maximum wait for a response in a stream, in the time of the capture. Clients give up after 30 seconds by default.
const MAX_WAIT: Duration = Duration::from_secs(60);

/// Passes some rows, each with its table, to a function.
pub type EachRow<'e> = &'e mut dyn FnMut(&mut dyn FnMut(Table, &Row<'_>) -> io::Result<()>) -> io::Result<()>;

/// What rows are made of.
#[derive(Clone, Copy)]
pub enum InputPiece<'p> {
    /// A message of a capture, or a frame.
    Message(&'p Message<'p>),
    /// A batch of a log segment.
    Batch {
        /// The segment.
        file: &'p LogFile,
        /// The batch.
        bytes: &'p [u8],
        /// Whether the segment begins with it.
        is_first: bool,
    },
}

impl InputPiece<'_> {
    /// The kind of error with which a receiver declines a piece and all later ones, but still takes the rows before it.
    pub const NO_MORE: io::ErrorKind = io::ErrorKind::AlreadyExists;
}

/// Receives rows.
pub trait RowReceiver {
    /// Sees each selected message, whether it has rows or not.
    fn see_message(&mut self, _message: &Message<'_>) {}

    /// Sees each piece of the input, selected or not.
    ///
    /// # Errors
    /// If it cannot take this input.
    fn see_input(&mut self, _piece: InputPiece<'_>) -> io::Result<()> {
        Ok(())
    }

    /// Sees the timestamp of the first record of the input, selected or not.
    fn see_first_timestamp(&mut self, _timestamp: Time) {}

    /// Receives the rows of a whole message, or of a batch of a log segment.
    ///
    /// # Errors
    /// If they cannot be written.
    fn rows(&mut self, whole: &Row<'_>, each: EachRow<'_>) -> io::Result<()>;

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
    pub(super) basis: Basis<'c>,
    pub(super) divider: Divider<'c>,
    tables: Vec<Table>,
    waits_for_responses: bool,
    /// Whether the input is a stream, whose output must not stall.
    is_live: bool,
    /// Produce requests until their responses have come, and the messages after them, so that the order stays the same.
    waiting: RequestQueue<WaitingMessage>,
    /// The place in that queue up to which the filter has been asked about the outcomes.
    last_filtered: u64,
    /// Whether the receiver has got the timestamp of the first record.
    pub(super) has_first_timestamp: bool,
}

/// A message whose records are not passed on yet.
struct WaitingMessage {
    held: Box<OwnedMessage>,
    /// `None` while a response can still come.
    outcomes: Option<Outcomes>,
}

impl<'c> Rows<'c> {
    /// Creates the rows of some tables.
    pub fn new(basis: Basis<'c>, tables: &[Table], selection: RowSelection) -> Rows<'c> {
        let mut ordered = vec![Table::Messages, Table::Errors, Table::Partitions, Table::Records];
        ordered.retain(|table| tables.contains(table));
        Rows {
            divider: Divider::new(&basis, selection),
            basis,
            tables: ordered,
            waits_for_responses: false,
            is_live: false,
            waiting: RequestQueue::default(),
            last_filtered: 0,
            has_first_timestamp: false,
        }
    }

    /// What has become of the rows so far.
    pub fn counts(&self) -> RowCounts {
        self.divider.counts
    }

    /// Lets the records of Produce requests wait for the responses, which say whether they were refused. The caller
    /// must then also call [`Rows::see`], [`Rows::close`] and [`Rows::finish`].
    pub fn with_responses(self, is_live: bool) -> Rows<'c> {
        Rows { waits_for_responses: true, is_live, ..self }
    }

    /// Whether records wait for a response.
    pub fn is_waiting(&self) -> bool {
        !self.waiting.is_empty()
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
        self.divider.counts.messages += 1;
        out.see_message(message);
        let has_records = message.summary.record_bytes > 0 && self.tables.contains(&Table::Records);
        let is_request = message.direction == Direction::Request;
        let outcomes = Outcomes::without_response(message);
        let expects_response =
            is_request && message.heading.api_key == Some(PRODUCE) && message.heading.answered;
        let must_wait = has_records && self.waits_for_responses && (expects_response || self.is_waiting());
        if !must_wait {
            return self.convert(message, names, Step::All, &outcomes, out);
        }
        let memory = queued_memory(message);
        let Some(room) = self.basis.budget.limit(Share::Buffers).checked_sub(memory) else {
            self.make_room(0, out)?;
            self.divider.counts.given_up += u64::from(expects_response);
            return self.convert(message, names, Step::All, &outcomes, out);
        };
        self.make_room(room, out)?;
        self.convert(message, names, Step::WithoutRecords, &outcomes, out)?;
        let held = Box::new(OwnedMessage::of(message));
        if expects_response {
            self.waiting.push(WaitingMessage { held, outcomes: None }, memory, Some(RequestId::of(message)));
        } else {
            self.waiting.push(WaitingMessage { held, outcomes: Some(outcomes) }, memory, None);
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
        out.see_input(InputPiece::Message(message))?;
        if !self.has_first_timestamp && message.summary.record_bytes > 0 {
            self.has_first_timestamp = pass_first_timestamp(&Row::of(message, self.basis.with(names)), out);
        }
        if self.waits_for_responses {
            self.waiting.follow_names(message, names);
        }
        if let Some(request) = RequestId::answered_by(message)
            && self.waiting.awaits(request)
        {
            let response = Row::of(message, self.basis.with(names));
            let outcomes = Outcomes::in_response(&response, self.divider.selection.needs_assigned_offsets);
            self.decide(request, outcomes);
            self.release(message.last.time, out)?;
            return self.make_room(self.basis.budget.limit(Share::Buffers), out);
        }
        self.release(message.last.time, out)
    }

    /// Passes on the records that have waited for a connection which has ended.
    ///
    /// # Errors
    /// If `out` fails.
    pub fn close(&mut self, connection: u64, out: &mut dyn RowReceiver) -> io::Result<()> {
        for request in self.waiting.held_among(RequestId::all_of(connection)) {
            self.decide(request, Outcomes::all(Outcome::Unknown));
        }
        self.release(None, out)
    }

    /// Passes on the records that still wait at the end of the input.
    ///
    /// # Errors
    /// If `out` fails.
    pub fn finish(&mut self, out: &mut dyn RowReceiver) -> io::Result<()> {
        while let Some(mut message) = self.waiting.pop() {
            message.outcomes.get_or_insert_with(|| Outcomes::all(Outcome::Unknown));
            self.pass_on(message, out)?;
        }
        Ok(())
    }

    /// Ends the wait of a request, if it still waits.
    fn decide(&mut self, request: RequestId, outcomes: Outcomes) {
        if let Some(waiting) = self.waiting.settle(request, outcomes.memory()) {
            waiting.outcomes = Some(outcomes);
        }
    }

    /// Passes on the first messages, as far as their outcomes are known or they have waited too long.
    fn release(&mut self, now: Option<Time>, out: &mut dyn RowReceiver) -> io::Result<()> {
        loop {
            if let Some((_, first)) = self.waiting.first_waiting() {
                let is_overdue = self.is_live && elapsed(first.held.facts().last.time, now) > Some(MAX_WAIT);
                if !is_overdue {
                    return Ok(());
                }
            }
            let Some(message) = self.waiting.pop() else { return Ok(()) };
            self.pass_on(message, out)?;
        }
    }

    /// Passes on the first messages, until the others take at most this number of bytes.
    fn make_room(&mut self, bytes: usize, out: &mut dyn RowReceiver) -> io::Result<()> {
        // A filter on outcomes lets all writes in, and usually wants few of them.
        if self.waiting.memory() > bytes && self.divider.selection.filter.query.is_some() {
            self.drop_unwanted();
        }
        while self.waiting.memory() > bytes
            && let Some(message) = self.waiting.pop()
        {
            self.pass_on(message, out)?;
        }
        Ok(())
    }

    /// Removes the waiting messages with known outcomes that the filter does not want. None is asked about twice.
    fn drop_unwanted(&mut self) {
        let Some(names) = self.waiting.names.take() else { return };
        self.last_filtered = self.waiting.retain_after(self.last_filtered, |waiting| {
            let Some(outcomes) = &waiting.outcomes else { return true };
            let message = waiting.held.message();
            let whole = self.divider.selection.filter.row(&message, self.basis.with(&names));
            self.divider.has_wanted_record(&whole, outcomes)
        });
        self.waiting.names = Some(names);
    }

    /// Passes on the records of a message that has waited.
    fn pass_on(&mut self, mut waited: WaitingMessage, out: &mut dyn RowReceiver) -> io::Result<()> {
        self.divider.counts.given_up += u64::from(waited.outcomes.is_none());
        let outcomes = waited.outcomes.unwrap_or_else(|| Outcomes::all(Outcome::Unknown));
        let names = self.waiting.names.take().unwrap_or_default();
        let result = self.convert(&waited.held.message(), &names, Step::Records, &outcomes, out);
        self.waiting.names = Some(names);
        result
    }

    /// Passes on some of the rows of a message.
    fn convert(
        &mut self,
        message: &Message<'_>,
        names: &TopicNames,
        step: Step,
        outcomes: &Outcomes,
        out: &mut dyn RowReceiver,
    ) -> io::Result<()> {
        let is_due = |table: &&Table| step.includes(**table) && has_rows(message, Grain::of(**table));
        let mut tables = self.tables.iter().filter(is_due).peekable();
        if tables.peek().is_none() {
            return Ok(());
        }
        let whole = self.divider.selection.filter.row(message, self.basis.with(names));
        out.rows(&whole, &mut |receive| {
            tables.try_for_each(|&table| {
                self.divider.divide(&whole, Grain::of(table), outcomes, &mut |row| receive(table, row))
            })
        })
    }
}

/// Passes on the first timestamp among the records in a row. Returns whether there is one.
pub(super) fn pass_first_timestamp(row: &Row<'_>, out: &mut dyn RowReceiver) -> bool {
    let Some(timestamp) = Property::named("record.timestamp") else { return false };
    row.any_record(&mut |record| {
        let Datum::Integer(milliseconds @ 0..) = timestamp.single(record, false) else { return false };
        let Some(nanoseconds) = milliseconds.checked_mul(1_000_000) else { return false };
        out.see_first_timestamp(Time(nanoseconds));
        true
    })
}

/// The rows of a message that are made at one time.
#[derive(Clone, Copy)]
enum Step {
    All,
    /// The records have to wait.
    WithoutRecords,
    /// The records have waited.
    Records,
}

impl Step {
    fn includes(self, table: Table) -> bool {
        match self {
            Step::All => true,
            Step::WithoutRecords => table != Table::Records,
            Step::Records => table == Table::Records,
        }
    }
}

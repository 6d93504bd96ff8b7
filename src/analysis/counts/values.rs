//! The counts of each value of a name or a path, such as `acks`. An exchange counts under the values of both halves.
//!
//! Each message is read into a `half`. When an exchange is complete, each of its values gets its `shares`.

mod half;
mod shares;

use crate::analysis::rows::{Counts, Rows, account};
use crate::analysis::{Latencies, Row as TableRow};
use crate::capture::TopicNames;
use crate::protocol::schema::Direction;
use crate::query::expression::vocabulary::Level;
use crate::query::expression::{Column, Row, Type};
use crate::support::budget::{self, Account, Budget};
use half::{Half, HalfReader, named};

/// The table of a name or a path.
#[derive(Debug)]
pub struct ValueTable {
    /// The name as it was written.
    pub name: String,
    /// Whether the values belong to parts of messages, such as partitions, batches or records.
    pub is_of_parts: bool,
    /// The keys are values as JSON text. That of what has no value is `null`.
    pub rows: Vec<TableRow<String, ValueCounts>>,
}

impl ValueTable {
    pub(in crate::analysis) fn new(column: &Column, rows: Vec<TableRow<String, ValueCounts>>) -> ValueTable {
        let is_of_parts = column.portion_level() != Level::Message;
        ValueTable { name: column.name().to_owned(), is_of_parts, rows }
    }
}

/// The counts of a value.
#[derive(Default, Debug)]
pub struct ValueCounts {
    /// The number of requests.
    pub requests: u64,
    /// The number of responses.
    pub responses: u64,
    /// The size of these whole messages, in bytes.
    pub bytes: u64,
    /// The number of records in the partitions, batches or records with the value.
    pub records: u64,
    /// The size of their batches, or of single records without compression, in bytes.
    pub record_bytes: u64,
    /// The number of malformed messages and of messages with an error code for what has the value.
    pub errors: u64,
    /// The latencies of responses.
    pub latencies: Latencies,
}

impl Counts for ValueCounts {
    fn merge(&mut self, other: &ValueCounts) {
        self.requests += other.requests;
        self.responses += other.responses;
        self.bytes += other.bytes;
        self.records += other.records;
        self.record_bytes += other.record_bytes;
        self.errors += other.errors;
        self.latencies.merge(&other.latencies);
    }

    fn rank(&self) -> impl Ord {
        [self.records, self.record_bytes, self.requests, self.responses]
    }

    fn errors(&self) -> u64 {
        self.errors
    }
}

pub(super) struct ValueCounter {
    column: Column,
    /// The topics of the filter.
    topics: Vec<String>,
    rows: Rows<Box<str>, ValueCounts>,
    /// The requests whose responses can still come, by their numbers.
    requests: budget::Table<u64, Half>,
    /// The names of topic ids, if the values are topics. They can become known after an id was counted.
    names: Option<TopicNames>,
    latencies: Account,
}

impl ValueCounter {
    pub fn new(column: Column, topics: &[String], budget: &Budget) -> ValueCounter {
        ValueCounter {
            column,
            topics: topics.to_vec(),
            rows: Rows::new(budget),
            requests: budget::Table::new(account(budget)),
            names: None,
            latencies: account(budget),
        }
    }

    /// Receives every message. One that is not selected still gives its values to its other half.
    pub fn message(&mut self, row: &Row<'_>, is_selected: bool) {
        let Some(message) = row.message else { return };
        if self.column.value_type() == Type::Topic {
            let known = self.names.get_or_insert_with(|| row.context.names.clone());
            known.follow(row.context.names, message.tree, message.tree.data(message.frame.bytes));
        }
        let request = message.response_to.and_then(|number| self.take_request(number)).unwrap_or_default();
        if !is_selected && request.counted.is_none() && !message.expects_response() {
            return;
        }
        let own = HalfReader { column: &self.column, row, topics: &self.topics }.read(message, is_selected);
        if message.expects_response()
            && self.requests.account().take(own.memory())
            && let Some(waiting) = self.requests.get_or_default(&message.number)
        {
            *waiting = own;
            return;
        }
        self.add([request, own]);
    }

    fn take_request(&mut self, number: u64) -> Option<Half> {
        let request = self.requests.remove(&number)?;
        self.requests.account().release(request.memory());
        Some(request)
    }

    fn add(&mut self, mut halves: [Half; 2]) {
        if halves.iter().all(|half| half.counted.is_none()) {
            return;
        }
        if let Some(names) = &self.names {
            halves.iter_mut().for_each(|half| half.name_topics(names));
        }
        for (value, share) in shares::shares(&halves, self.column.portion_level()) {
            let counts = self.rows.counts(&value.into());
            counts.records += share.records;
            counts.record_bytes += share.bytes;
            for (half, has_error) in halves.iter().zip(share.has_error) {
                let Some(counted) = half.counted else { continue };
                match counted.direction {
                    Direction::Request => counts.requests += 1,
                    Direction::Response => counts.responses += 1,
                }
                counts.bytes += counted.bytes;
                counts.errors += u64::from(has_error);
                if let Some(latency) = counted.latency {
                    counts.latencies.add_within(latency, &mut self.latencies);
                }
            }
        }
    }

    pub fn finish(mut self, top: usize) -> ValueTable {
        for (_, request) in self.requests.take() {
            self.add([request, Half::default()]);
        }
        if let Some(names) = &self.names {
            self.rows.rename(|value| named(value, names).into());
        }
        ValueTable::new(&self.column, self.rows.take(top, |value, _| Some(value.to_string())))
    }
}

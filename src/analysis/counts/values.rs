//! The counts of each value of a name or a path, such as `acks`. An exchange counts under the values of both halves.

use crate::analysis::rows::{Counts, Rows, account};
use crate::analysis::{Latencies, Row as TableRow};
use crate::capture::query::{Column, Datum, Row, Type};
use crate::capture::{Message, TopicNames};
use crate::protocol::schema::Direction;
use crate::render::lists::value_as_json;
use crate::support::budget::{self, Account, Budget};

/// The table of a name or a path.
#[derive(Debug)]
pub struct ValueTable {
    /// The name as it was written.
    pub name: String,
    /// The keys are values as JSON text. That of exchanges without a value is `null`.
    pub rows: Vec<TableRow<String, ValueCounts>>,
}

/// The counts of a value.
#[derive(Default, Debug)]
pub struct ValueCounts {
    /// The number of requests.
    pub requests: u64,
    /// The number of responses.
    pub responses: u64,
    /// The size of all messages, in bytes.
    pub bytes: u64,
    /// The number of malformed messages and of messages with an error code.
    pub errors: u64,
    /// The latencies of responses.
    pub latencies: Latencies,
}

impl Counts for ValueCounts {
    fn merge(&mut self, other: &ValueCounts) {
        self.requests += other.requests;
        self.responses += other.responses;
        self.bytes += other.bytes;
        self.errors += other.errors;
        self.latencies.merge(&other.latencies);
    }

    fn rank(&self) -> [u64; 2] {
        [self.requests, self.responses]
    }

    fn errors(&self) -> u64 {
        self.errors
    }
}

/// One half of an exchange.
#[derive(Default)]
struct Half {
    values: Vec<String>,
    /// `None` if the filter leaves it out.
    counted: Option<Counted>,
}

#[derive(Clone, Copy)]
struct Counted {
    direction: Direction,
    bytes: u64,
    has_error: bool,
    latency: Option<i64>,
}

/// The key of the exchanges without a value.
const NO_VALUE: &str = "null";
/// An estimate of the memory for the values of a request, in bytes.
const VALUES: usize = 256;

pub(super) struct ValueCounter {
    column: Column,
    rows: Rows<String, ValueCounts>,
    /// The requests whose responses can still come, by their numbers.
    requests: budget::Table<u64, Half>,
    /// The names of topic ids, if the values are topics. They can become known after an id was counted.
    names: Option<TopicNames>,
    histograms: Account,
}

impl ValueCounter {
    pub fn new(column: Column, budget: &Budget) -> ValueCounter {
        let requests = budget::Table::new(account(budget)).with_value_heap(VALUES);
        ValueCounter { column, rows: Rows::new(budget), requests, names: None, histograms: account(budget) }
    }

    /// Receives every message. One that is not selected still gives its values to its other half.
    pub fn message(&mut self, row: &Row<'_>, is_selected: bool) {
        let Some(message) = row.message else { return };
        if self.column.value_type() == Type::Topic {
            let known = self.names.get_or_insert_with(|| row.context.names.clone());
            known.follow(row.context.names, message.tree, message.tree.data(message.frame.bytes));
        }
        let own = Half { values: self.values(row), counted: is_selected.then(|| Counted::of(message)) };
        if message.expects_response()
            && let Some(waiting) = self.requests.get_or_default(&message.number)
        {
            *waiting = own;
            return;
        }
        let request = message.response_to.and_then(|number| self.requests.remove(&number));
        self.add(request.unwrap_or_default(), own);
    }

    fn values(&self, row: &Row<'_>) -> Vec<String> {
        let mut values = Vec::new();
        self.column.read(row, &mut |value| {
            if value.datum.is_present() && value.datum != Datum::Null {
                let text = value_as_json(value, &self.column, row.context.catalogue);
                // The records of a message often have the same value.
                if values.last() != Some(&text) {
                    values.push(text);
                }
            }
            false
        });
        values
    }

    fn add(&mut self, request: Half, response: Half) {
        let mut values = [request.values, response.values].concat();
        values.iter_mut().for_each(|value| *value = named(value, self.names.as_ref()));
        values.sort_unstable();
        values.dedup();
        if values.is_empty() {
            values.push(NO_VALUE.to_owned());
        }
        for counted in [request.counted, response.counted].into_iter().flatten() {
            for value in &values {
                let counts = self.rows.counts(value);
                match counted.direction {
                    Direction::Request => counts.requests += 1,
                    Direction::Response => counts.responses += 1,
                }
                counts.bytes += counted.bytes;
                counts.errors += u64::from(counted.has_error);
                if let Some(latency) = counted.latency {
                    counts.latencies.add_within(latency, &mut self.histograms);
                }
            }
        }
    }

    pub fn finish(mut self, top: usize) -> ValueTable {
        for (_, request) in self.requests.take() {
            self.add(request, Half::default());
        }
        self.rows.rename(|value| named(value, self.names.as_ref()));
        ValueTable {
            name: self.column.name().to_owned(),
            rows: self.rows.take(top, |value, _| Some(value.clone())),
        }
    }
}

impl Counted {
    fn of(message: &Message<'_>) -> Counted {
        Counted {
            direction: message.direction,
            bytes: message.size,
            has_error: message.summary.error.is_some() || message.is_malformed(),
            latency: message.latency.map(|latency| latency.last),
        }
    }
}

/// A value as JSON text, with the name of a topic in the place of its id.
fn named(value: &str, names: Option<&TopicNames>) -> String {
    let id = value.trim_matches('"');
    match names.map(|names| names.resolve(id)) {
        Some(name) if name != id => serde_json::Value::from(name).to_string(),
        _ => value.to_owned(),
    }
}

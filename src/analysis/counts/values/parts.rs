//! A table of partitions, batches or records.
//!
//! A message counts under the keys of its matching rows. Only one half of an exchange has records, so the other half
//! counts under their keys too. That gives produced records their errors and latencies.

use std::cell::OnceCell;

use super::sums::{Addition, KeyId, Sums};
use crate::capture::{KeptColumn, Message};
use crate::protocol::schema::Direction;
use crate::query::Filter;
use crate::query::expression::vocabulary::Level;
use crate::query::expression::{Basis, Column, Row};
use crate::query::rows::{Divider, Grain, Outcomes, RowSelection};
use crate::render::lists::record_as_json;

/// A request or a response.
#[derive(Clone, Copy)]
pub(super) struct Half<'h> {
    pub message: &'h Message<'h>,
    pub is_selected: bool,
}

pub(super) struct PartCounter<'c> {
    sums: Sums,
    divider: Divider<'c>,
    /// The key of the rows without any value.
    no_values: KeyId,
    /// Whether the filter searches for a text, which can be in a record as well as in a row that has no records.
    searches_records: bool,
}

/// The keys under which a message counts. They can repeat.
#[derive(Default)]
struct MessageKeys {
    all: Vec<KeyId>,
    failed: Vec<KeyId>,
}

impl MessageKeys {
    fn add(&mut self, keys: &[KeyId], has_error: bool) {
        self.all.extend(keys);
        if has_error {
            self.failed.extend(keys);
        }
    }
}

/// The keys of the halves of an exchange.
#[derive(Default)]
struct ExchangeKeys {
    halves: [MessageKeys; 2],
    /// Whether a row without any value has records or an error.
    needs_no_values: bool,
}

impl<'c> PartCounter<'c> {
    pub fn new(mut sums: Sums, filter: &Filter, basis: &Basis<'c>) -> PartCounter<'c> {
        let grouping = &sums.grouping;
        // A path can lead to the key or the value of a message of magic 0 or 1, which is a batch.
        let needs_records = |key: &Column| key.is_in_batches() && (grouping.is_listed || !key.is_property());
        let selection = RowSelection {
            filter: filter.clone(),
            is_strict: true,
            has_records_in_partitions: grouping.keys.iter().any(needs_records),
            to_json: Some(record_as_json),
            ..RowSelection::default()
        };
        let searches_records =
            !grouping.is_listed && grouping.grain != Grain::Records && filter.searches_text();
        PartCounter {
            no_values: sums.key_without_values(),
            sums,
            divider: Divider::new(basis, selection),
            searches_records,
        }
    }

    /// Counts a request and its response, or a single message. `rows` are these whole messages.
    pub fn exchange(&mut self, halves: &[Half<'_>], rows: &[Row<'_>]) {
        let mut keys = ExchangeKeys::default();
        for (side, half) in halves.iter().enumerate() {
            if half.is_selected {
                self.count_rows(half.message, side, rows, &mut keys);
            }
        }
        // Nearly every exchange has something without a value, such as the partitions that did not fail.
        let has_values = keys.halves.iter().flat_map(|half| &half.all).any(|key| *key != self.no_values);
        let drops_no_values = !self.sums.grouping.is_listed && has_values && !keys.needs_no_values;
        for (half, mut own) in halves.iter().zip(keys.halves) {
            if drops_no_values {
                own.all.retain(|key| *key != self.no_values);
            }
            self.sums.add(&mut own.all, Addition::of(half.message));
            self.sums.add(
                if half.message.counts_as_malformed() { &mut own.all } else { &mut own.failed },
                Addition::Error,
            );
        }
    }

    fn count_rows(&mut self, message: &Message<'_>, side: usize, rows: &[Row<'_>], keys: &mut ExchangeKeys) {
        let other = rows.get(1 - side);
        let has_records = message.summary.record_bytes > 0;
        let outcomes = match other {
            Some(response) if has_records && message.direction == Direction::Request => {
                Outcomes::in_response(response, false)
            }
            _ => Outcomes::without_response(message),
        };
        let filter = &self.divider.selection.filter;
        let is_allowed = |other: &Row<'_>| {
            filter.options_want(other)
                && filter.query.as_ref().is_none_or(|query| query.allows_other_half(other))
        };
        let grain = self.sums.grouping.grain;
        let mut reader = RowReader {
            side,
            other,
            counts_other: has_records && other.is_some_and(is_allowed),
            of_other: vec![OnceCell::new(); self.sums.grouping.keys.len()],
            level: self.sums.grouping.level(),
            last_batch: None,
            no_values: self.no_values,
            sums: &mut self.sums,
            keys,
        };
        let grains = if self.searches_records { &[Grain::Records, grain][..] } else { &[grain] };
        for &grain in grains {
            // This receiver does not fail.
            _ = self.divider.divide(&rows[side], grain, &outcomes, &mut |row| {
                let has_records = || row.place.is_some_and(|at| at.partition().has_records());
                match grain {
                    Grain::Partitions if reader.sums.grouping.is_listed => reader.add_listed_partition(row),
                    Grain::Partitions | Grain::Subjects if self.searches_records && has_records() => {}
                    _ => reader.add(row),
                }
                Ok(())
            });
        }
    }

    pub fn finish(mut self) -> Sums {
        self.sums.damaged = self.divider.counts.damaged;
        self.sums
    }
}

/// Counts the rows of one message.
struct RowReader<'r> {
    sums: &'r mut Sums,
    keys: &'r mut ExchangeKeys,
    /// The place of the message in its exchange.
    side: usize,
    other: Option<&'r Row<'r>>,
    /// Whether the other half counts under the keys of batches and records.
    counts_other: bool,
    /// The values of each name in the other half, once a row has needed them.
    of_other: Vec<OnceCell<KeptColumn>>,
    /// The finest level among the keys.
    level: Level,
    /// The offset of the last row's batch.
    last_batch: Option<u32>,
    no_values: KeyId,
}

impl RowReader<'_> {
    /// A partition has the keys of all its records, but each key gets only its own records.
    fn add_listed_partition(&mut self, partition: &Row<'_>) {
        self.counts_other = false;
        let start = self.keys.halves[self.side].all.len();
        let level = self.level;
        let mut add = |row: &Row<'_>| {
            self.add(row);
            false
        };
        match level {
            Level::Record => _ = partition.any_record(&mut add),
            Level::Batch => _ = partition.any_batch(true, &mut add),
            Level::Message | Level::Partition => {}
        }
        if self.keys.halves[self.side].all.len() == start {
            self.add(partition);
        }
        self.sums.add_listed_row(&self.keys.halves[self.side].all[start..]);
    }

    fn add(&mut self, row: &Row<'_>) {
        let batch = row.batch.map(|batch| batch.start());
        let has_same_keys = self.level < Level::Record && batch.is_some() && batch == self.last_batch;
        self.last_batch = batch;
        if has_same_keys {
            self.sums.add_records(row);
            return;
        }
        self.find_keys(row);
        let bytes = self.sums.add_records(row);
        let has_error = row.has_error();
        let found = &self.sums.keys;
        self.keys.needs_no_values |= *found == [self.no_values] && (bytes > 0 || has_error);
        self.keys.halves[self.side].add(found, has_error);
        if self.counts_other
            && let Some(batch) = row.batch
        {
            self.keys.halves[1 - self.side].add(found, batch.place.outcome.error_code().is_some());
        }
    }

    fn find_keys(&mut self, row: &Row<'_>) {
        let Sums { grouping, values, .. } = &mut *self.sums;
        for (place, key) in grouping.keys.iter().enumerate() {
            let has_value = values.add(place, key, row.context, |accept| key.read(row, accept));
            let is_joined = key.excludes(row) || !has_value && !grouping.is_listed && !key.is_in_batches();
            if is_joined
                && let Some(other) = self.other
                && !key.excludes(other)
            {
                let kept = self.of_other[place].get_or_init(|| other.keep(key, true));
                values.add(place, key, row.context, |accept| key.read_joined(kept, row, accept));
                // Nothing says which of them go with the other values of the row.
                if grouping.keys.len() > 1 && !key.excludes(row) {
                    values.keep_only_one(place);
                }
            }
        }
        self.sums.find_keys(row.context);
    }
}

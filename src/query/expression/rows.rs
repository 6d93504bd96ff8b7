//! Expressions for the rows of a message: its records, partitions and error codes.
//!
//! For a row, `topic` and `partition` are its own, and a path leads only through the array elements and the batch that
//! contain it. In the other half of its exchange, it has the values of the same partition. What is the same for all rows is evaluated once.

use std::cell::RefCell;

use super::Query;
use super::condition::{Check, Condition};
use super::row::Row;
use super::text;
use super::vocabulary::Level;
use crate::inspect::values::{Datum, Value};
use crate::protocol::layout::Marks;

/// An expression for the rows of one message.
pub(crate) struct RowQuery<'q> {
    condition: &'q Condition,
    known: RefCell<Vec<KnownResult>>,
}

/// The last result of a check that several rows share.
struct KnownResult {
    check: *const Check,
    /// The offset of the batch that it holds for; `None` for the whole message.
    batch: Option<u32>,
    result: bool,
}

impl Query {
    /// Makes it match all messages that can have a matching row: `!(partition == 1)` is false for a message with
    /// the partitions 0 and 1, but true for some of its records.
    #[must_use]
    pub fn for_rows(self) -> Query {
        Query { is_for_rows: true, ..self }
    }

    /// Whether it comes from [`Query::for_rows`].
    pub(crate) fn is_for_rows(&self) -> bool {
        self.is_for_rows
    }

    /// Whether a message that [matches](Query::matches) also does so as a whole.
    pub(crate) fn also_matches_whole(&self, message: &Row<'_>) -> bool {
        !self.is_for_rows || self.condition.is_true(message)
    }

    /// Whether the conditions on single messages allow a message, given that the other half of its exchange has a matching
    /// row.
    pub(crate) fn allows_other_half(&self, message: &Row<'_>) -> bool {
        let is_decided_there =
            |check: &Check, _| check.has_values_of_rows(message) || check.column.is_of_a_half();
        self.condition.can_be(true, &message.on_trial(), &is_decided_there)
    }

    /// The finest level among its conditions on rows. A text can be at any level, and does not count.
    pub(crate) fn level(&self) -> Level {
        let checks =
            self.condition.checks().into_iter().filter(|check| !check.all && !check.column.is_text());
        checks.map(|check| check.column.level()).max().unwrap_or(Level::Message)
    }

    /// Whether it can be true for one row of a message and false for another.
    pub(crate) fn depends_on_row(&self) -> bool {
        self.condition.checks().into_iter().any(Check::depends_on_row)
    }

    /// Whether it negates a condition on rows. Then a row can match although its message does not.
    pub fn negates_rows(&self) -> bool {
        self.condition.negates_rows()
    }

    /// Whether its result can differ between the records of a partition.
    pub fn compares_records(&self) -> bool {
        self.condition.compares_records()
    }

    /// Starts on the rows of a message.
    pub(crate) fn for_one_message(&self) -> RowQuery<'_> {
        RowQuery { condition: &self.condition, known: RefCell::default() }
    }
}

impl RowQuery<'_> {
    pub fn is_true(&self, row: &Row<'_>) -> bool {
        self.condition.holds(row, &|check, row| {
            if check.all || !check.column.differs_in(row) {
                return self.once(check, None, || check.is_true(&row.whole()));
            }
            match row.batch {
                _ if !check.column.is_text() => check.is_true(row),
                Some(batch) => {
                    self.once(check, Some(batch.start()), || text::any_around(check, row))
                        || check.is_true(row)
                }
                None => text::any_around(check, row),
            }
        })
    }

    fn once(&self, check: &Check, batch: Option<u32>, evaluate: impl FnOnce() -> bool) -> bool {
        let mut all = self.known.borrow_mut();
        if let Some(known) = all.iter().find(|known| std::ptr::eq(known.check, check) && known.batch == batch)
        {
            return known.result;
        }
        let result = evaluate();
        all.retain(|known| !std::ptr::eq(known.check, check));
        all.push(KnownResult { check, batch, result });
        result
    }
}

impl Condition {
    fn negates_rows(&self) -> bool {
        match self {
            Condition::Or(parts) | Condition::And(parts) | Condition::SameRecord(parts) => {
                parts.iter().any(Condition::negates_rows)
            }
            Condition::SameRow(part) => part.negates_rows(),
            Condition::Not(part) => part.checks().into_iter().any(Check::depends_on_row),
            Condition::Check(_) => false,
        }
    }

    fn compares_records(&self) -> bool {
        self.checks().into_iter().any(|check| check.depends_on_row() && check.column.is_in_batches())
    }

    /// Whether it is true for a record in a row, or for a partition. One with records matches only through them.
    pub(super) fn is_true_for_a_part(&self, row: &Row<'_>) -> bool {
        let query = RowQuery { condition: self, known: RefCell::default() };
        if row.batch.is_some() {
            return query.is_true(row);
        }
        let compares_records = self.compares_records();
        let mut is_matching_partition = |row: &Row<'_>| {
            let Some(at) = row.place else { return false };
            let has_records = || row.message.is_none() || at.partition().has_records();
            at.place.partition.is_some() && !(compares_records && has_records()) && query.is_true(row)
        };
        row.any_place(Marks::PARTITION | Marks::LISTED_PARTITION, &mut is_matching_partition)
            || compares_records && row.any_record(&mut |record| query.is_true(record))
    }
}

impl Check {
    /// Whether it can have a result for some row, although it has the other one for the whole message. Mostly, what is
    /// false for a message is false for each row.
    pub(super) fn can_differ_in_rows(&self, result: bool, message: &Row<'_>) -> bool {
        let no_error = Value { datum: Datum::Integer(0), value_type: self.column.value_type() };
        let can_become_true = || {
            self.has_null()
                || self.excludes_errors() && self.accepts(no_error, message)
                || self.column.is_property_named("own_group")
                || self.column.can_be_deeper_in_rows(message)
        };
        self.has_values_of_rows(message) && (!result || can_become_true()) || self.column.is_only_in_rows()
    }

    fn has_values_of_rows(&self, message: &Row<'_>) -> bool {
        self.depends_on_row()
            || !self.all && (self.column.names_groups() || self.column.can_be_nested_in(message))
    }
}

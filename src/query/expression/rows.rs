//! Expressions for the rows of a message: its records, partitions and error codes.
//!
//! For a row, `topic` and `partition` are its own, and a path leads only through the array elements and the batch that
//! contain it. In the other half of its exchange, it has the values of the same partition. What is the same for all rows is evaluated once.

use std::cell::RefCell;

use super::Query;
use super::condition::Check;
use super::row::Row;

/// An expression for the rows of one message.
pub(crate) struct RowQuery<'q> {
    query: &'q Query,
    /// The results of the checks that have been evaluated for the whole message.
    of_message: RefCell<Vec<(*const Check, bool)>>,
}

impl Query {
    /// Makes it match all messages that can have a matching row: `!(partition == 1)` is false for a message with
    /// the partitions 0 and 1, but true for some of its records.
    #[must_use]
    pub fn for_rows(self) -> Query {
        Query { is_for_rows: true, ..self }
    }

    /// Whether it can be true for one row of a message and false for another.
    pub(crate) fn depends_on_row(&self) -> bool {
        self.condition.checks().into_iter().any(Check::depends_on_row)
    }

    /// Whether its result can differ between the records of a partition.
    pub(crate) fn compares_records(&self) -> bool {
        let checks = self.condition.checks();
        checks.into_iter().any(|check| check.depends_on_row() && check.column.is_in_batches())
    }

    /// Starts on the rows of a message.
    pub(crate) fn for_one_message(&self) -> RowQuery<'_> {
        RowQuery { query: self, of_message: RefCell::default() }
    }
}

impl RowQuery<'_> {
    pub fn is_true(&self, row: &Row<'_>) -> bool {
        self.query.condition.holds(row, &|check, row| {
            if !check.all && check.column.differs_in(row) {
                return check.is_true(row);
            }
            let known =
                self.of_message.borrow().iter().find(|(known, _)| std::ptr::eq(*known, check)).copied();
            known.map(|(_, result)| result).unwrap_or_else(|| {
                let result = check.is_true(&row.whole());
                self.of_message.borrow_mut().push((check, result));
                result
            })
        })
    }
}

impl Check {
    /// Whether it can have a result for some row, although it has the other one for the whole message. Mostly, what is
    /// false for a message is false for each row.
    pub(super) fn can_differ_in_rows(&self, result: bool) -> bool {
        let has_values_of_rows = self.depends_on_row() || !self.all && self.column.is("group");
        let can_become_true = self.has_null() || self.excludes_errors();
        has_values_of_rows && (!result || can_become_true) || self.column.is_only_in_rows()
    }
}

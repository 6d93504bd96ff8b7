//! The ways in which a matching message can be more than an expression asks for.

use super::Query;
use super::condition::{Check, Condition};
use super::row::Row;
use super::vocabulary::Level;

impl Query {
    /// Whether a condition is true for some of the topics or partitions of a message, and false for others.
    pub(crate) fn divides(&self, row: &Row<'_>) -> bool {
        self.condition.checks().into_iter().any(|check| {
            // A message with an error nearly always has a code of 0 too.
            let is_of_rows = check.depends_on_row()
                && check.column.level() < Level::Record
                && !check.column.is_property_named("error");
            is_of_rows && has_result(check, false, row) && has_result(check, true, row)
        })
    }

    /// Whether it is a negation that is true only because a message lacks its fields, as `!error` is for a request.
    pub(crate) fn is_vacuous(&self, row: &Row<'_>) -> bool {
        let lacks_field = |check: &Check| {
            let is_field = check.column.needs_fields() && check.column.half().is_none();
            is_field
                && check.column.level() < Level::Record
                && !check.has_null()
                && !check.column.read(row, &mut |value| value.datum.is_present())
        };
        matches!(self.condition, Condition::Not(_)) && self.condition.checks().into_iter().all(lacks_field)
    }
}

/// Whether a column has a value for which its comparison has this result.
fn has_result(check: &Check, result: bool, row: &Row<'_>) -> bool {
    check.column.read(row, &mut |value| value.datum.is_present() && check.accepts(value, row) == result)
}

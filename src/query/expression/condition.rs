//! Conditions: comparisons whose names have been resolved, and their combinations.

use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, PoisonError, RwLock};

use super::column::Column;
use super::is_null;
use super::matcher::Matcher;
use super::row::Row;
use super::syntax::{Comparison, Operator};
use super::vocabulary::Level;
use crate::inspect::values::{Datum, Type, Value};

/// An expression. The syntax limits the depth of the recursions over it.
#[derive(Clone)]
pub(super) enum Condition {
    Or(Vec<Condition>),
    And(Vec<Condition>),
    Not(Box<Condition>),
    /// All of them must be true for one record.
    SameRecord(Vec<Condition>),
    /// It must be true for one partition or record.
    SameRow(Box<Condition>),
    Check(Arc<Check>),
}

/// A comparison of a column with values, of which one must match.
pub(super) struct Check {
    pub column: Column,
    /// Where the expression names it.
    pub place: Range<usize>,
    /// Whether all values of the column must match, instead of any.
    pub all: bool,
    pub comparison: Comparison,
    /// The comparisons for values of the column's own type.
    pub matchers: Vec<Matcher>,
    /// Those for the other types that a path has turned out to have. Values that cannot be compared have none.
    other_matchers: RwLock<Vec<(Type, Vec<Matcher>)>>,
    /// Whether each of the matchers has accepted a value of a selected message.
    pub was_found: Vec<AtomicBool>,
}

/// Evaluates a check for a row.
pub(super) type Decide<'d> = &'d dyn Fn(&Check, &Row<'_>) -> bool;

impl Condition {
    /// The conjunction of conditions. Those for records must be true for the same record. Negated ones join others:
    /// alone, they mean that there is no such record.
    pub fn all_of(parts: Vec<Condition>) -> Condition {
        let allows_negations = parts.iter().any(|part| part.is_for_one_record(false));
        let (of_records, mut others): (Vec<_>, Vec<_>) =
            parts.into_iter().partition(|part| part.is_for_one_record(allows_negations));
        if !of_records.is_empty() {
            others.push(Condition::SameRecord(of_records));
        }
        Condition::And(others)
    }

    /// Whether all of its checks are about parts of a record.
    fn is_for_one_record(&self, allows_negations: bool) -> bool {
        match self {
            Condition::Or(parts) | Condition::And(parts) => {
                parts.iter().all(|part| part.is_for_one_record(allows_negations))
            }
            Condition::Not(part) => allows_negations && part.is_for_one_record(true),
            Condition::SameRecord(_) => true,
            Condition::SameRow(_) => false,
            Condition::Check(check) => check.is_for_records() && !check.column.is_text(),
        }
    }

    /// All checks in order.
    pub fn checks(&self) -> Vec<&Check> {
        match self {
            Condition::Or(parts) | Condition::And(parts) | Condition::SameRecord(parts) => {
                parts.iter().flat_map(Condition::checks).collect()
            }
            Condition::Not(part) | Condition::SameRow(part) => part.checks(),
            Condition::Check(check) => vec![check],
        }
    }

    /// The relative time that it takes to evaluate.
    pub fn cost(&self) -> u8 {
        self.checks().into_iter().map(Check::cost).max().unwrap_or(0)
    }

    pub fn is_true(&self, row: &Row<'_>) -> bool {
        self.holds(row, &Check::is_true)
    }

    /// Whether it is true, given the results of its checks.
    pub fn holds(&self, row: &Row<'_>, decide: Decide<'_>) -> bool {
        match self {
            Condition::Or(parts) => parts.iter().any(|part| part.holds(row, decide)),
            Condition::And(parts) => parts.iter().all(|part| part.holds(row, decide)),
            Condition::Not(part) => !part.holds(row, decide),
            Condition::SameRecord(parts) => {
                row.any_record(&mut |record| parts.iter().all(|part| part.holds(record, decide)))
            }
            Condition::SameRow(part) => part.is_true_for_a_part(row),
            Condition::Check(check) => decide(check, row),
        }
    }

    /// Whether it can have the `wanted` result. `is_open` says whether a check can have a result although it does not
    /// have it for this row.
    pub fn can_be(&self, wanted: bool, row: &Row<'_>, is_open: &dyn Fn(&Check, bool) -> bool) -> bool {
        match (self, wanted) {
            (Condition::Or(parts), true) | (Condition::And(parts), false) => {
                parts.iter().any(|part| part.can_be(wanted, row, is_open))
            }
            (Condition::Or(parts) | Condition::And(parts), _) => {
                parts.iter().all(|part| part.can_be(wanted, row, is_open))
            }
            (Condition::Not(part), _) => part.can_be(!wanted, row, is_open),
            (Condition::SameRecord(_) | Condition::SameRow(_) | Condition::Check(_), _) => {
                self.checks().into_iter().any(|check| is_open(check, wanted)) || self.is_true(row) == wanted
            }
        }
    }
}

impl Check {
    pub fn new(
        column: Column,
        place: Range<usize>,
        all: bool,
        comparison: Comparison,
        matchers: Vec<Matcher>,
    ) -> Check {
        let was_found = matchers.iter().map(|_| AtomicBool::new(false)).collect();
        Check { column, place, all, comparison, matchers, other_matchers: RwLock::default(), was_found }
    }

    fn cost(&self) -> u8 {
        match self.column.level() {
            Level::Record => 4 + u8::from(self.column.is_text()),
            Level::Batch => 3,
            _ if self.column.needs_fields() => 2,
            _ => u8::from(self.column.needs_summaries()),
        }
    }

    /// Whether its result can differ between the rows of a message. `all(…)` is always about the whole message.
    pub fn depends_on_row(&self) -> bool {
        !self.all && self.column.differs_by_partition()
    }

    /// Whether its result can differ between the records of a batch.
    pub fn is_for_records(&self) -> bool {
        !self.all && self.column.level() == Level::Record
    }

    /// Whether it compares topics with a name or a pattern, and not only with ids.
    pub fn compares_topic_names(&self) -> bool {
        self.column.names_topics() && self.matchers.iter().any(Matcher::is_for_topic_name)
    }

    /// Whether it does so, or compares them with what looks like an id, which can be a name too.
    pub fn may_compare_topic_names(&self) -> bool {
        self.compares_topic_names() || self.topic_ids().next().is_some()
    }

    /// The ids with which it compares the names of topics.
    pub fn topic_ids(&self) -> impl Iterator<Item = [u8; 16]> {
        self.matchers.iter().flat_map(Matcher::topic_ids)
    }

    /// Whether it asks for the absence of a value.
    pub fn has_null(&self) -> bool {
        self.comparison.values.iter().any(is_null)
    }

    /// Whether it asks for an error other than some. Nearly every message with an error has a code of 0 too, which
    /// differs from all of them.
    pub fn excludes_errors(&self) -> bool {
        !self.all && self.comparison.operator == Operator::NotEqual && self.column.is_property_named("error")
    }

    /// Whether a code other than 0 matches, or 0 does and there is no other code.
    fn has_other_error(&self, row: &Row<'_>) -> bool {
        let mut has_error = false;
        let mut accepts_zero = false;
        let accepts_error = self.column.read(row, &mut |value| {
            if value.datum == Datum::Integer(0) {
                accepts_zero = accepts_zero || self.accepts(value, row);
                return false;
            }
            has_error |= value.datum.is_present();
            self.accepts(value, row)
        });
        accepts_error || accepts_zero && !has_error
    }

    pub fn is_true(&self, row: &Row<'_>) -> bool {
        if self.excludes_errors() {
            return self.has_other_error(row);
        }
        if !self.all {
            return self.column.read(row, &mut |value| self.accepts(value, row));
        }
        let mut has_value = false;
        let has_other = self.column.read(&row.whole(), &mut |value| {
            if matches!(value.datum, Datum::Undecoded { .. }) {
                return false;
            }
            has_value = true;
            !self.accepts(value, row)
        });
        has_value && !has_other
    }

    /// Whether one value of the column matches.
    pub fn accepts(&self, Value { datum, value_type }: Value<'_>, row: &Row<'_>) -> bool {
        let any = |matchers: &[Matcher]| matchers.iter().any(|matcher| matcher.accepts(datum, row));
        if value_type == self.column.value_type() {
            return any(&self.matchers);
        }
        let known = self.other_matchers.read().unwrap_or_else(PoisonError::into_inner);
        if let Some((_, matchers)) = known.iter().find(|(other, _)| *other == value_type) {
            return any(matchers);
        }
        drop(known);
        let matchers = value_type.matchers(row.context.catalogue, "", &self.comparison).unwrap_or_default();
        let result = any(&matchers);
        self.other_matchers.write().unwrap_or_else(PoisonError::into_inner).push((value_type, matchers));
        result
    }

    /// Notes which of the values of the comparison a row has.
    pub fn look_for_values(&self, row: &Row<'_>) {
        let is_complete = || self.was_found.iter().all(|was_found| was_found.load(Relaxed));
        if is_complete() {
            return;
        }
        self.column.read(row, &mut |value| {
            for (matcher, was_found) in self.matchers.iter().zip(&self.was_found) {
                // Which value of the comparison it is cannot be told for a value of another type.
                let is_found = match value.value_type == self.column.value_type() {
                    true => matcher.accepts(value.datum, row),
                    false => self.accepts(value, row),
                };
                was_found.fetch_or(is_found, Relaxed);
            }
            is_complete()
        });
    }
}

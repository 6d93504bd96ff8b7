//! What the columns of a question found in the input. It explains an empty or incomplete result.

use std::sync::atomic::{AtomicU16, Ordering::Relaxed};

use super::Query;
use super::column::Column;
use super::condition::{Check, Condition};
use super::row::Row;
use super::syntax::Operator;
use crate::inspect::topic_names::GIVE_NAMES;
use crate::inspect::values::{Datum, Type, Unit};

/// What happened to a column at least once.
#[derive(Clone, Copy)]
pub(super) enum Fact {
    Evaluated,
    HadValue,
    /// A property did not apply.
    WasAbsent,
    /// A key or value has a schema id, but was not decoded. For a search, any binary one counts.
    LackedSchema,
    /// A message that was searched for a text has a topic id without a name.
    LackedTopicName,
    /// A key or value has no schema id, and is not JSON.
    WasOpaque,
    WasSecret,
    /// The user has not asked for the column.
    IsUsual,
    /// A message had a list of values that does not line up with that of another column.
    WasMisaligned,
    /// A record lacked the header or the field.
    WasNotInRecord,
    /// A note has said what to ask instead.
    IsExplained,
    /// A cell for one value was left empty, since it had several.
    HadTooMany,
    /// It was -1 in a row with an error.
    HadPlaceholder,
    /// The top of a sorted result has its smallest numbers, and larger ones were left out.
    ShowedSmallest,
}

/// The facts about a column, which threads share.
#[derive(Default)]
pub(super) struct Observed(AtomicU16);

impl Observed {
    pub fn begin(&self) {
        self.add(Fact::Evaluated);
    }

    #[inline]
    pub fn see(&self, datum: Datum<'_>) {
        self.add(match datum {
            Datum::Absent => Fact::WasAbsent,
            Datum::Undecoded { has_schema_id: true } => Fact::LackedSchema,
            Datum::Undecoded { has_schema_id: false } => Fact::WasOpaque,
            Datum::Hidden { .. } => Fact::WasSecret,
            _ => Fact::HadValue,
        });
    }

    #[inline]
    pub fn add(&self, fact: Fact) {
        if !self.has(fact) {
            self.0.fetch_or(1 << fact as u8, Relaxed);
        }
    }

    #[inline]
    pub fn has(&self, fact: Fact) -> bool {
        self.0.load(Relaxed) & (1 << fact as u8) != 0
    }

    fn has_any(&self, facts: &[Fact]) -> bool {
        facts.iter().any(|fact| self.has(*fact))
    }

    /// Whether it was read, and had nothing.
    fn is_absent(&self) -> bool {
        self.has(Fact::Evaluated) && !self.has_any(&[Fact::HadValue, Fact::LackedSchema, Fact::WasSecret])
    }
}

const GIVE_SCHEMAS: &str = "provide the schemas with --schema-registry, --value-schema or --key-schema";
const NO_OFFSET_YET: &str = "records in requests have no offset yet; use response.BaseOffset for the \
                             offset that the broker gave to the first record of their batch";

impl Column {
    /// Marks a column that the user has not asked for. That it has no values is no surprise.
    #[must_use]
    pub fn usual(self) -> Column {
        self.observed().add(Fact::IsUsual);
        self
    }

    /// Marks a column that needs no further note.
    pub fn set_explained(&self) {
        self.observed().add(Fact::IsExplained);
    }

    /// Whether the user has asked for it, and no note has said what to ask instead.
    pub(crate) fn needs_notes(&self) -> bool {
        !self.observed().has_any(&[Fact::IsUsual, Fact::IsExplained])
    }

    /// Whether it is a field that has been -1 in a row with an error.
    pub(crate) fn had_placeholder(&self) -> bool {
        !self.is_property() && self.observed().has(Fact::HadPlaceholder)
    }

    /// Notes that `--top` has cut off a result that is sorted by its numbers, without `--reverse`.
    pub(crate) fn set_cut_off(&self) {
        // Nobody is surprised that the earliest rows come first.
        let is_chronological =
            matches!(self.value_type(), Type::Integer(Unit::CaptureTime | Unit::Date(_), _))
                || self.is("number")
                || self.is("elapsed");
        if !self.is_quantity() && !is_chronological && self.value_type() != Type::Bool {
            self.observed().add(Fact::ShowedSmallest);
        }
    }

    /// A note if the top of a result has its smallest numbers.
    pub fn note_on_order(&self) -> Option<String> {
        let note =
            || format!("these rows have the smallest values of {}; --reverse shows the largest", self.name());
        self.observed().has(Fact::ShowedSmallest).then(note)
    }

    /// Whether it is the offset of records, and has been read from one that has none yet.
    fn lacked_offset(&self) -> bool {
        self.is("record.offset") && self.observed().has(Fact::WasAbsent)
    }

    /// Notes it if the columns of a message's line have lists of different lengths, so that nobody can tell which values
    /// belong together. `counts` has the number of values of each.
    pub(crate) fn compare_lists(columns: &[Column], counts: &[usize]) {
        let mut first = None;
        for (column, &count) in columns.iter().zip(counts) {
            // All partitions belong to the only topic.
            let is_list = count > usize::from(column.names_topics()) && column.differs_by_partition();
            if is_list && !column.observed().has(Fact::IsUsual) && *first.get_or_insert(count) != count {
                column.observed().add(Fact::WasMisaligned);
            }
        }
    }

    /// Whether that has happened to this column.
    pub fn was_misaligned(&self) -> bool {
        self.observed().has(Fact::WasMisaligned)
    }

    /// A note on values that are missing from what was printed, sorted or counted.
    pub fn note(&self) -> Option<String> {
        let observed = self.observed();
        let name = self.name();
        if observed.has(Fact::LackedSchema) {
            return Some(format!(
                "some records have a schema id but no usable schema, so {name} is unknown for them; {GIVE_SCHEMAS}"
            ));
        }
        if self.lacks_values() && self.lacked_offset() {
            return Some(NO_OFFSET_YET.to_owned());
        }
        if self.lacks_values() {
            return Some(format!("no value was found for {name} in the selected input"));
        }
        if let Some(nested) = self.nested()
            && observed.has(Fact::HadTooMany)
        {
            let paths = self.listed(&nested.with_several_values());
            return Some(format!(
                "{name} is left empty where it has several values; to print them, use {paths}"
            ));
        }
        self.note_on_other_paths()
    }

    /// Whether the user has asked for it, and no row has had a value. That nothing has failed is an answer.
    pub fn lacks_values(&self) -> bool {
        self.observed().is_absent() && self.needs_notes() && !self.is_about_errors()
    }

    /// Whether a cell cannot have this number of values. Programs rely on a single one for a top-level field, also where
    /// its name is found in an array.
    pub(crate) fn has_too_many(&self, count: usize) -> bool {
        let has_too_many = count > 1 && self.nested().is_some() && !self.has_several(false);
        if has_too_many {
            self.observed().add(Fact::HadTooMany);
        }
        has_too_many
    }

    fn note_on_other_paths(&self) -> Option<String> {
        let paths = self.nested()?.shadowed();
        if paths.is_empty() {
            return None;
        }
        Some(format!(
            "{} means the least deeply nested field of that name; some messages also have {}",
            self.name(),
            self.listed(&paths)
        ))
    }

    /// Paths as the user would write them in its place.
    fn listed(&self, paths: &[String]) -> String {
        let half = self.half().map_or_else(String::new, |half| format!("{}.", half.word()));
        Vec::from_iter(paths.iter().map(|path| format!("{half}{path}"))).join(", ")
    }
}

impl Query {
    /// Whether it has been true for any message or batch.
    pub fn has_matched(&self) -> bool {
        self.has_matched.load(Relaxed)
    }

    /// A note on values that could not be compared, so that matches may be missing. A search for a text reads the strings
    /// of any record, so it is only in doubt if it has found nothing.
    pub fn unsearched(&self) -> Option<String> {
        let lacked = |fact| {
            self.names(|check| {
                check.column.observed().has(fact) && !(check.column.is_text() && self.has_matched())
            })
        };
        if let Some(names) = lacked(Fact::LackedSchema) {
            return Some(if names == "text" {
                format!(
                    "some records are binary and have no usable schema, so only their strings were searched; {GIVE_SCHEMAS}"
                )
            } else {
                format!(
                    "some records have a schema id but no usable schema, and were not searched for {names}; {GIVE_SCHEMAS}"
                )
            });
        }
        lacked(Fact::LackedTopicName)?;
        Some(format!(
            "the input has no name for some topic ids, so those names were not searched; {GIVE_NAMES}"
        ))
    }

    /// Notes on the fields that have one of its names, but were not compared.
    pub(crate) fn other_paths(&self) -> Vec<String> {
        let mut notes = Vec::from_iter(self.columns().iter().filter_map(Column::note_on_other_paths));
        notes.dedup();
        notes
    }

    /// Notes on conditions that had nothing to compare, for an empty result.
    pub fn absences(&self) -> Vec<String> {
        let with = |fact| self.names(|check| check.column.observed().has(fact));
        // A comparison with null has its answer where a property is absent.
        let is_answered = |check: &Check| check.has_null() && check.column.observed().has(Fact::WasAbsent);
        let absent = self.names(|check| {
            check.column.observed().is_absent() && !is_answered(check) && !check.column.lacked_offset()
        });
        let lacked_offset = self.names(|check| check.column.lacked_offset());
        let not_null = self.condition.checks().into_iter().find(|check| {
            check.has_null()
                && check.comparison.operator == Operator::Equal
                && check.column.observed().has(Fact::WasNotInRecord)
        });
        let notes = [
not_null.map(|check| {
let name = &self.text[check.place.clone()];
format!("{name} is absent from some records, which is not the same as null; !{name} selects these records, \
         and also those where it is null, 0 or false")
}),
            absent.map(|names| format!("no value was found for {names}, so any comparison with it is false")),
            with(Fact::WasOpaque).map(|names| {
                format!(
                    "some records are not JSON, and were not searched for {names}; provide their schema with \
                     --value-schema or --key-schema"
                )
            }),
            with(Fact::WasSecret).map(|names| match &*names {
                "text" => "some values in the input are secret, and filters never match secrets".to_owned(),
                _ => format!("{names} can be a secret, and filters never match secrets"),
            }),
            lacked_offset.map(|_| NO_OFFSET_YET.to_owned()),
        ];
        notes.into_iter().flatten().collect()
    }

    /// Notes which of the alternatives in the expression a selected message has.
    pub(crate) fn look_for_alternatives(&self, row: &Row<'_>) {
        self.alternatives.iter().for_each(|check| check.look_for_values(row));
    }

    /// The alternatives that no selected message has had, such as `topic == "order"`.
    pub(crate) fn missing_alternatives(&self) -> Vec<String> {
        let mut missing = Vec::new();
        for check in self.alternatives.iter() {
            for (value, was_found) in check.comparison.values.iter().zip(&check.was_found) {
                if let (Some(text), false) = (self.text.get(value.place.clone()), was_found.load(Relaxed)) {
                    missing.push(format!("{} == {text}", check.column.name()));
                }
            }
        }
        missing
    }

    /// Whether none of its conditions had anything to look at.
    pub(crate) fn found_nothing(&self) -> bool {
        let had_something = [Fact::HadValue, Fact::LackedSchema, Fact::WasOpaque, Fact::WasSecret];
        self.names(|check| check.column.observed().has_any(&had_something) || check.has_null()).is_none()
    }

    /// The names that it compares, separated by commas.
    pub(crate) fn subject(&self) -> String {
        self.names(|_| true).unwrap_or_default()
    }

    fn names(&self, is_wanted: impl Fn(&Check) -> bool) -> Option<String> {
        let mut names = Vec::new();
        for check in self.condition.checks() {
            if is_wanted(check) && !names.contains(&check.column.name()) {
                names.push(check.column.name());
            }
        }
        (!names.is_empty()).then(|| names.join(", "))
    }
}

impl Condition {
    /// Adds the checks that offer alternatives for one name: `a in (1, 2)` and `a == 1 || a == 2`. A misspelled one
    /// would go unnoticed as long as another matches.
    pub(super) fn add_alternatives(&self, found: &mut Vec<std::sync::Arc<Check>>) {
        let equality = |condition: &Condition| match condition {
            Condition::Check(check) if check.comparison.operator == Operator::Equal => Some(check.clone()),
            _ => None,
        };
        match self {
            Condition::And(parts) | Condition::SameRecord(parts) => {
                parts.iter().for_each(|part| part.add_alternatives(found));
            }
            Condition::Or(parts) => {
                for part in parts {
                    let has_sibling = |own: &Check| {
                        parts
                            .iter()
                            .filter_map(equality)
                            .filter(|other| other.column.means_the_same(&own.column))
                            .count()
                            > 1
                    };
                    match equality(part) {
                        Some(check) if has_sibling(&check) => found.push(check),
                        _ => part.add_alternatives(found),
                    }
                }
            }
            Condition::Not(_) | Condition::SameRow(_) => {}
            Condition::Check(_) => found.extend(equality(self).filter(|check| check.matchers.len() > 1)),
        }
    }
}

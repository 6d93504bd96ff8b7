//! Questions about messages: the names that users type, and the expressions that compare them, such as
//! `api == Produce && topics.partitions.errorCode != 0`.
//!
//! ```text
//! name or path  --resolve-->  column  --read a row-->  values  -->  filter, print, sort, group
//! ```
//!
//! A name is a row of the `vocabulary`, or a `path` of fields. Either becomes a [`Column`] (`names`), which is read
//! from a [`Row`]: a message, or one of its partitions, error codes, batches or records. An expression is parsed
//! (`syntax`), and its comparisons become conditions on columns (`resolve`, `condition`). These also say which
//! records to show (`shown`). Tables apply an expression to each row (`rows`).

mod advice;
mod borrowed;
mod breadth;
mod column;
mod condition;
mod decoded;
mod error;
mod foregone;
mod matcher;
mod moment;
mod names;
mod observed;
mod occurrence;
mod of_field;
mod order;
mod other_half;
mod path;
#[cfg(test)]
mod record_tests;
mod resolve;
pub(crate) mod row;
mod rows;
mod shown;
mod syntax;
#[cfg(test)]
mod tests;
mod text;
mod types;
pub mod vocabulary;

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

pub use crate::inspect::values::Values;
pub(crate) use crate::inspect::values::{Datum, Type, Unit, Value};
pub use column::Column;
pub use error::QueryError;
pub use moment::{Moment, TypedTime};
pub use names::{Names, TableNames};
pub use of_field::{Equality, NoCondition, conditions_for};
pub(crate) use order::SortKey;
pub use order::{Order, Rank, Sorter};
pub use row::{Basis, Context, Row};
pub(crate) use rows::RowQuery;
pub use shown::LoggedBatch;
pub use text::{Search, TextMatch};
pub(crate) use text::{any_in_node, has_offsets, position};

use self::condition::{Check, Condition};
use self::syntax::{Literal, Operator};
use self::vocabulary::Level;
use crate::capture::TopicNames;
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::Direction;

/// An expression that selects messages.
///
/// Two queries are equal if their expressions have the same text.
#[derive(Clone)]
pub struct Query {
    text: Arc<str>,
    notes: Arc<[String]>,
    condition: Condition,
    /// See [`Query::for_rows`].
    is_for_rows: bool,
    has_matched: Arc<AtomicBool>,
    /// The condition for the records to show of a message. `None` for all.
    shown: Option<Condition>,
    /// See [`Condition::add_alternatives`].
    alternatives: Arc<[Arc<Check>]>,
    /// The expression as each of several tables understands it.
    readings: Arc<[(&'static str, Query)]>,
}

impl Query {
    /// Parses an expression for messages, and looks up its names.
    ///
    /// # Errors
    /// If the syntax is wrong, a field is unknown, or a value does not have the type of its field.
    pub fn parse(text: &str, catalogue: &Catalogue) -> Result<Query, QueryError> {
        Names::new(catalogue).query(text)
    }

    fn new(text: &str, condition: Condition, notes: Vec<String>) -> Query {
        let mut alternatives = Vec::new();
        condition.add_alternatives(&mut alternatives);
        Query {
            text: text.into(),
            notes: notes.into(),
            is_for_rows: false,
            has_matched: Arc::default(),
            shown: shown::records(&condition),
            alternatives: alternatives.into(),
            readings: Arc::new([]),
            condition,
        }
    }

    /// One expression as several tables understand it. It is true if it is for any of them. There must be some.
    fn any_of(readings: Vec<(&'static str, Query)>) -> Query {
        let mut distinct: Vec<&Query> = Vec::new();
        for (_, query) in &readings {
            let is_same = |other: &&Query| {
                let columns = other.columns();
                query.columns().iter().all(|own| columns.iter().any(|other| own.means_the_same(other)))
            };
            if !distinct.iter().any(is_same) {
                distinct.push(query);
            }
        }
        let mut whole = distinct[0].clone();
        if distinct.len() > 1 {
            whole.condition = Condition::Or(distinct.iter().map(|query| query.condition.clone()).collect());
            whole.alternatives = Arc::new([]);
        }
        Query { readings: readings.into(), ..whole }
    }

    /// The expression as a table understands it.
    pub(crate) fn in_table(&self, table: &str) -> &Query {
        self.readings.iter().find(|(name, _)| *name == table).map_or(self, |(_, query)| query)
    }

    /// Notes on parts of the expression that may not mean what the user thinks.
    pub fn notes(&self) -> &[String] {
        &self.notes
    }

    /// The columns that it compares.
    pub fn columns(&self) -> Vec<Column> {
        self.condition.checks().into_iter().map(|check| check.column.clone()).collect()
    }

    /// The APIs that it requires of a message. Empty if it does not say.
    pub(crate) fn apis(&self) -> Vec<i16> {
        let is_on_api = |part: &Query| match &part.condition {
            Condition::Check(check) if check.column.is("api") || check.column.is("api_key") => {
                check.matchers.iter().map(|matcher| i16::try_from(matcher.only_integer()?).ok()).collect()
            }
            _ => None,
        };
        self.parts().iter().find_map(is_on_api).unwrap_or_default()
    }

    /// The direction that it requires of a message, if it says so plainly.
    pub(crate) fn direction(&self) -> Option<Direction> {
        let requires = |part: &Query, word: &str| {
            let Condition::Check(check) = &part.condition else { return false };
            let [value] = &check.comparison.values[..] else { return false };
            let (Literal::Word(text) | Literal::Text(text)) = &value.literal else { return false };
            check.comparison.operator == Operator::Equal
                && (check.column.is(word) && text == "true" || check.column.is("direction") && text == word)
        };
        let parts = self.parts();
        let is_required = |direction: &Direction| parts.iter().any(|part| requires(part, direction.word()));
        [Direction::Request, Direction::Response].into_iter().find(is_required)
    }

    /// Its text, with other names for some of its columns.
    pub fn renamed<'n>(&self, new_name: impl Fn(&Column) -> Option<&'n str>) -> String {
        let mut checks = self.condition.checks();
        checks.sort_by_key(|check| check.place.start);
        checks.dedup_by_key(|check| check.place.start);
        let mut text = self.text.to_string();
        for check in checks.into_iter().rev() {
            if let Some(name) = new_name(&check.column) {
                text.replace_range(check.place.clone(), name);
            }
        }
        text
    }

    /// Whether all conditions are about records or their batches.
    pub fn is_about_records(&self) -> bool {
        self.columns().iter().all(|column| column.level() >= Level::Batch)
    }

    /// Whether a log segment has all that it asks about.
    pub fn fits_segments(&self) -> bool {
        let of_folder = ["topic", "partition", "partition.topic", "partition.index"];
        self.columns()
            .iter()
            .all(|column| column.level() >= Level::Batch || of_folder.iter().any(|name| column.is(name)))
    }

    /// The conditions that must all be true for a message, in the order of their evaluation.
    pub(crate) fn parts(&self) -> Vec<Query> {
        let part = |condition: &Condition| Query {
            condition: condition.clone(),
            has_matched: Arc::default(),
            ..self.clone()
        };
        match &self.condition {
            Condition::And(parts) => parts.iter().map(part).collect(),
            _ => vec![self.clone()],
        }
    }

    /// Remembers a result for [`Query::has_matched`].
    fn noted(&self, matches: bool) -> bool {
        if matches {
            self.has_matched.store(true, Relaxed);
        }
        matches
    }

    /// Whether a message matches.
    pub fn matches(&self, row: &Row<'_>) -> bool {
        self.noted(match self.is_for_rows {
            true => self.condition.can_be(true, row, &|check, result| check.can_differ_in_rows(result, row)),
            false => self.condition.is_true(row),
        })
    }

    /// Whether it compares topics with names, which a message with only an id may or may not have.
    pub(crate) fn compares_topic_names(&self) -> bool {
        self.condition.checks().into_iter().any(Check::compares_topic_names)
    }

    /// Whether a message can match, whatever the names of its topics are.
    pub(crate) fn may_match_by_topic(&self, row: &Row<'_>) -> bool {
        self.may_match_despite(row, Check::may_compare_topic_names)
    }

    /// Whether a message can match, whatever the ids of its topics are.
    pub(crate) fn may_match_by_topic_id(&self, row: &Row<'_>) -> bool {
        self.may_match_despite(row, |check| check.topic_ids().next().is_some())
    }

    /// Whether a message can match once its topic ids have names. Records are not read to find that out: their schemas can
    /// depend on the name.
    pub(crate) fn may_match_with_names(&self, row: &Row<'_>) -> bool {
        self.may_match_despite(row, |check| check.column.names_topics() || check.column.is_in_batches())
    }

    /// Whether a request can match, whatever its latency is.
    pub(crate) fn may_match_if_slow(&self, row: &Row<'_>) -> bool {
        self.may_match_despite(row, |check| check.column.is_latency())
    }

    /// Whether a message that is cut off can match, whatever the rest of its fields and records is.
    pub(crate) fn may_match_in_rest(&self, row: &Row<'_>) -> bool {
        self.may_match_despite(row, |check| check.column.is_in_batches() || check.column.needs_fields())
    }

    fn may_match_despite(&self, row: &Row<'_>, is_undecided: fn(&Check) -> bool) -> bool {
        self.condition.can_be(true, row, &|check, result| {
            is_undecided(check) || self.is_for_rows && check.can_differ_in_rows(result, row)
        })
    }

    /// The ids with which it compares the names of topics.
    pub(crate) fn topic_ids(&self) -> Vec<[u8; 16]> {
        self.condition.checks().into_iter().flat_map(Check::topic_ids).collect()
    }

    /// Whether one of its comparisons has another result for the name of a topic than for its id.
    pub(crate) fn tells_apart(&self, id: &[u8], context: Context<'_>) -> bool {
        let unnamed = TopicNames::default();
        let accepts = |check: &Check, names: &TopicNames| {
            let text = names.name_or_id(id);
            let value_type = check.column.value_type();
            let datum = if value_type == Type::TopicId { Datum::Bytes(id) } else { Datum::text(&text) };
            check.accepts(Value { datum, value_type }, &Row::without_message(Context { names, ..context }))
        };
        let mut checks = self.condition.checks().into_iter();
        checks.any(|check| {
            check.may_compare_topic_names() && accepts(check, context.names) != accepts(check, &unnamed)
        })
    }

    /// Whether its text has this text, such as the id of a topic.
    pub(crate) fn mentions(&self, text: &str) -> bool {
        self.text.contains(text)
    }

    /// Whether a request can match, whatever becomes of it.
    pub(crate) fn may_match(&self, row: &Row<'_>) -> bool {
        self.condition.can_be(true, row, &|check, result| {
            check.column.waits_for_response() || self.is_for_rows && check.can_differ_in_rows(result, row)
        })
    }
}

impl PartialEq for Query {
    fn eq(&self, other: &Query) -> bool {
        self.text == other.text
    }
}

impl Eq for Query {}

impl fmt::Debug for Query {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Query").field(&self.text).finish()
    }
}

fn is_null(value: &syntax::Value) -> bool {
    matches!(&value.literal, Literal::Word(word) if word == "null")
}

//! The keys of a row: each combination of its values, as a line of JSON for each name.

use std::ops::Range;

use crate::capture::TopicNames;
use crate::inspect::values::Accept;
use crate::query::expression::{Column, Context, Datum, Type};
use crate::render::lists::{ListFormat, ListValues};

/// Stands between the values of a key. JSON escapes it within them.
pub(in crate::analysis) const SEPARATOR: &str = "\n";
const NO_VALUE: &str = "null";
/// The maximum number of keys of one row. A few long arrays have billions of combinations.
const MAX_COMBINATIONS: usize = 1 << 20;

/// The values of one row. Its memory is reused for the next.
pub(super) struct RowKeys {
    writer: ListValues,
    texts: Vec<u8>,
    /// The places of the values in `texts`, for each name.
    values: Vec<Vec<Range<usize>>>,
    key: String,
    /// See [`ValueTable::has_crossed_values`](super::ValueTable::has_crossed_values).
    pub has_crossed_values: bool,
}

impl RowKeys {
    pub fn new(names: usize) -> RowKeys {
        RowKeys {
            writer: ListValues::new(ListFormat::Json, false),
            texts: Vec::new(),
            values: vec![Vec::new(); names],
            key: String::new(),
            has_crossed_values: false,
        }
    }

    /// Adds the values that `read` passes on to the name at a place. Returns whether the name has any.
    pub fn add(
        &mut self,
        place: usize,
        column: &Column,
        context: Context<'_>,
        read: impl FnOnce(Accept<'_>) -> bool,
    ) -> bool {
        read(&mut |value| {
            if value.datum.is_present() && value.datum != Datum::Null {
                let start = self.texts.len();
                self.writer.json(&mut self.texts, value, column, context.catalogue);
                self.values[place].push(start..self.texts.len());
            }
            false
        });
        !self.values[place].is_empty()
    }

    /// Removes the values of the name at a place, unless they are all the same.
    pub fn keep_only_one(&mut self, place: usize) {
        let own = &mut self.values[place];
        if own.iter().any(|range| self.texts[range.clone()] != self.texts[own[0].clone()]) {
            own.clear();
        }
    }

    /// Passes on each key once, and starts on the next row.
    pub fn drain(&mut self, context: Context<'_>, mut receive: impl FnMut(&str)) {
        let RowKeys { texts, values, key, .. } = self;
        let text = |range: &Range<usize>| str::from_utf8(&texts[range.clone()]).unwrap_or(NO_VALUE);
        let mut combinations: usize = 1;
        for own in values.iter_mut().filter(|own| own.len() > 1) {
            own.sort_unstable_by_key(text);
            own.dedup_by_key(|range| text(range));
            self.has_crossed_values |= combinations > 1 && own.len() > 1;
            combinations = combinations.saturating_mul(own.len());
        }
        if combinations > MAX_COMBINATIONS {
            context.budget.report_fixed_limit("some rows have more than a million combinations of values");
        }
        for mut choice in 0..combinations.min(MAX_COMBINATIONS) {
            key.clear();
            for own in values.iter() {
                if !key.is_empty() {
                    key.push_str(SEPARATOR);
                }
                match &own[..] {
                    [] => key.push_str(NO_VALUE),
                    [only] => key.push_str(text(only)),
                    several => {
                        key.push_str(text(&several[choice % several.len()]));
                        choice /= several.len();
                    }
                }
            }
            receive(key);
        }
        texts.clear();
        values.iter_mut().for_each(Vec::clear);
    }
}

/// The key of a row without any value.
pub(super) fn without_values(names: usize) -> String {
    vec![NO_VALUE; names].join(SEPARATOR)
}

/// A key with the names of topics in the place of their ids.
pub(super) fn named(key: &str, columns: &[Column], names: &TopicNames) -> String {
    let values = key.split(SEPARATOR).zip(columns).map(|(value, column)| {
        let id = value.trim_matches('"');
        match names.resolve(id) {
            name if name != id && column.value_type() == Type::Topic => {
                serde_json::Value::from(name).to_string()
            }
            _ => value.to_owned(),
        }
    });
    Vec::from_iter(values).join(SEPARATOR)
}

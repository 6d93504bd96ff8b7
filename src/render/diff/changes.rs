//! The differences of one pair or of many. What repeats is shown a few times, and then counted.

use std::collections::{HashMap, HashSet};
use std::ops::Range;

use super::bytes::Messages;
use super::lines::Lines;
use super::rows::Row;
use crate::inspect::diff::{Comparison, Difference, Note};
use crate::render::theme::Role;

/// The number of different values that are shown for one field. Times and offsets differ anew in each message.
pub(super) const VALUES_SHOWN: usize = 5;
/// The number of messages that a line names.
const NUMBERS_SHOWN: usize = 5;

pub(super) struct Changes {
    rows: Vec<CountedRow>,
    /// The indices of the rows of each field.
    fields: HashMap<FieldKey, Vec<usize>>,
    values_shown: usize,
    full_values: bool,
}

pub(super) struct CountedRow {
    row: Row,
    is_per_run: bool,
    pub is_in_record: bool,
    /// The labels on its path, which tell one topic or broker from another.
    labels: Vec<String>,
    pub same: Occurrences,
    /// The differences of its field with values that no row shows.
    pub others: Occurrences,
}

/// What makes two differences those of the same field.
#[derive(PartialEq, Eq, Hash)]
struct FieldKey {
    message: String,
    sign: char,
    names: Vec<String>,
    is_per_run: bool,
}

/// How often something was found, and the first messages with it.
#[derive(Default)]
pub(super) struct Occurrences {
    pub count: usize,
    numbers: Vec<u64>,
    has_more_numbers: bool,
}

impl Changes {
    pub fn new(values_shown: usize, full_values: bool) -> Changes {
        Changes { rows: Vec::new(), fields: HashMap::new(), values_shown, full_values }
    }

    /// Adds the differences of a pair of messages with a name. Returns the indices of the new rows.
    pub fn add(&mut self, message: &str, comparison: &Comparison, messages: &Messages<'_>) -> Range<usize> {
        let first_new = self.rows.len();
        for difference in &comparison.differences {
            self.add_difference(message, difference, messages);
        }
        first_new..self.rows.len()
    }

    fn add_difference(&mut self, message: &str, difference: &Difference, messages: &Messages<'_>) {
        let (row, number) = (Row::of(difference, messages), messages.views[0].number);
        let (steps, is_per_run) = (difference.labeled_path.steps(), difference.is_per_run);
        // A field that a version lacks is missing from all elements alike.
        let is_of_version = matches!(difference.note, Some(Note::NotInVersion(_)));
        let labels = steps.iter().filter_map(|step| step.label().filter(|_| !is_of_version));
        let labels = Vec::from_iter(labels.map(str::to_owned));
        // These are the same field in all APIs.
        let message = if matches!(&*difference.path, "client_id" | "correlation_id") { "" } else { message };
        let names = steps.iter().map(|step| step.name.to_owned()).collect();
        let key = FieldKey { message: message.to_owned(), sign: row.sign, names, is_per_run };
        let known = self.fields.entry(key).or_default();
        // Long values are shortened, so their texts can be equal although the bytes that differ are not.
        let is_same = |other: &CountedRow| {
            let mut excerpts = other.row.bytes.iter().flatten().zip(row.bytes.iter().flatten());
            (&other.labels, &other.row.values) == (&labels, &row.values)
                && excerpts.all(|(one, other)| one.content == other.content)
        };
        if let Some(same) = known.iter().find(|index| is_same(&self.rows[**index])) {
            self.rows[*same].same.add(number);
        } else if let Some(last) = known.get(self.values_shown - 1) {
            self.rows[*last].others.add(number);
        } else {
            known.push(self.rows.len());
            let is_in_record = steps.iter().any(|step| step.name == "Record");
            let (mut same, others) = (Occurrences::default(), Occurrences::default());
            same.add(number);
            self.rows.push(CountedRow { row, is_per_run, is_in_record, labels, same, others });
        }
    }

    /// Whether one of some rows is more than what any two runs differ in.
    pub fn has_ordinary(&self, rows: Range<usize>) -> bool {
        self.rows[rows].iter().any(|row| !row.is_per_run)
    }

    pub fn all(&self) -> Range<usize> {
        0..self.rows.len()
    }

    /// Writes rows below the headings of their structures.
    pub fn write(
        &self,
        lines: &mut Lines<'_>,
        rows: Range<usize>,
        with_per_run: bool,
        footnotes: &dyn Fn(&CountedRow) -> Vec<String>,
    ) {
        let mut rows = Vec::from_iter(self.rows[rows].iter().filter(|row| with_per_run || !row.is_per_run));
        // The fields of the message itself have no heading, so they come first.
        let mut ranks = HashMap::from([("", 0)]);
        for counted in &rows {
            let next = ranks.len();
            ranks.entry(&counted.row.place).or_insert(next);
        }
        rows.sort_by_key(|counted| ranks[&*counted.row.place]);
        for of_place in rows.chunk_by(|one, other| one.row.place == other.row.place) {
            if !of_place[0].row.place.is_empty() {
                lines.sentence(Role::Location, &of_place[0].row.place);
            }
            of_place
                .iter()
                .for_each(|counted| counted.row.write(lines, footnotes(counted), self.full_values));
        }
    }

    /// Writes the first values of each field in which any two runs differ.
    pub fn write_per_run(&self, lines: &mut Lines<'_>) {
        let mut seen = HashSet::new();
        let rows = self.rows.iter().filter(|counted| counted.is_per_run && seen.insert(&counted.row.name));
        let items = rows.map(|CountedRow { row, .. }| format!("{} {}", row.name, row.values.join(" -> ")));
        lines.list("differ in any two runs", &Vec::from_iter(items));
    }
}

impl Occurrences {
    pub fn of(count: usize, examples: &[u64]) -> Occurrences {
        let mut found = Occurrences::default();
        examples.iter().for_each(|number| found.add(*number));
        Occurrences { count, has_more_numbers: count > found.numbers.len(), ..found }
    }

    pub fn add(&mut self, number: u64) {
        self.count += 1;
        if let Err(place) = self.numbers.binary_search(&number) {
            self.numbers.insert(place, number);
            self.has_more_numbers |= self.numbers.len() > NUMBERS_SHOWN;
            self.numbers.truncate(NUMBERS_SHOWN);
        }
    }

    /// `frame 3`, or `frames 3, 5, 9`.
    pub fn messages(&self, noun: &str) -> String {
        let numbers = Vec::from_iter(self.numbers.iter().map(u64::to_string)).join(", ");
        let plural = if self.numbers.len() > 1 { "s" } else { "" };
        format!("{noun}{plural} {numbers}{}", if self.has_more_numbers { ", …" } else { "" })
    }
}

//! A comparison of two conversations as text. A difference is shown with the first pair that has it, and counted in
//! the others.

use std::collections::{HashMap, HashSet};
use std::io::{self, Write};

use super::bytes::Messages;
use super::rows::{Row, write_rows};
use super::text::{closing_lines, encoding_line, letter};
use crate::inspect::diff::{Comparison, Encoding, Which};
use crate::render::View;
use crate::render::text::{count, string};
use crate::render::theme::{Role, Text, Theme};
use crate::support::escape;

/// The number of different values that are shown for one field. Times and offsets differ anew in each message.
const VALUES_SHOWN: usize = 5;
/// The number of messages that a line names.
const NUMBERS_SHOWN: usize = 5;

/// The differences of two conversations. Its views need the numbers of their messages.
pub struct Report<'r> {
    /// What a message is called: `frame` or `message`.
    noun: &'static str,
    full_values: bool,
    theme: &'r Theme,
    sections: Vec<Section>,
    rows: Vec<CountedRow>,
    fields: HashMap<FieldKey, FieldRows>,
    /// The encodings that have been shown, each with the name of its message.
    encodings: HashSet<(String, Encoding, Which)>,
    /// The messages without a partner, by their side and their name with the version.
    unpaired: Vec<(Which, String, Occurrences)>,
}

/// The numbers of messages in a comparison.
#[derive(Clone, Copy, Default)]
pub struct Totals {
    /// The pairs that were compared.
    pub pairs: usize,
    /// Those that have a difference, or a malformed message.
    pub differing: usize,
    /// The messages that only a has, and those that only b has.
    pub unpaired: [usize; 2],
}

/// A pair with differences that no earlier one has.
struct Section {
    heading: String,
    /// Indices in [`Report::rows`].
    rows: Vec<usize>,
    end: Text,
}

struct CountedRow {
    row: Row,
    same: Occurrences,
    /// The differences of its field with values that no row shows.
    others: Occurrences,
}

/// What makes two differences those of the same field.
#[derive(PartialEq, Eq, Hash)]
struct FieldKey {
    message: String,
    sign: char,
    path: String,
}

/// The rows of one field, as indices in [`Report::rows`].
type FieldRows = Vec<usize>;

/// How often something was found, and the first messages with it.
#[derive(Default)]
struct Occurrences {
    count: usize,
    numbers: Vec<u64>,
    has_more_numbers: bool,
}

impl<'r> Report<'r> {
    /// Starts without messages. `noun` is what they are called.
    pub fn new(noun: &'static str, full_values: bool, theme: &'r Theme) -> Report<'r> {
        Report {
            noun,
            full_values,
            theme,
            sections: Vec::new(),
            rows: Vec::new(),
            fields: HashMap::new(),
            encodings: HashSet::new(),
            unpaired: Vec::new(),
        }
    }

    /// Adds the differences of a pair.
    pub fn add_pair(&mut self, a: View<'_>, b: View<'_>, comparison: &Comparison) {
        let (theme, noun) = (self.theme, self.noun);
        let messages = Messages::new([a, b], self.full_values);
        let first_new = self.rows.len();
        for difference in &comparison.differences {
            self.add_row(Row::of(difference, &messages, theme), a);
        }
        let rows = Vec::from_iter(first_new..self.rows.len());
        let mut end = Text::new();
        if !rows.is_empty() {
            for line in closing_lines(comparison) {
                theme.paint(&mut end, Role::Doc, &line);
                end.push(b'\n');
            }
        }
        for difference in &comparison.encodings {
            if self.encodings.insert((name(a).to_owned(), difference.encoding, difference.which)) {
                encoding_line(&mut end, difference, [a.tree, b.tree], theme);
            }
        }
        if rows.is_empty() && end.is_empty() {
            return;
        }
        let mut subject = name_and_version(a);
        if let Some(version) = b.heading.api_version
            && a.heading.api_version != Some(version)
        {
            subject.push_str(&format!(" / v{version}"));
        }
        let heading = format!("{subject}: {noun} {} of a, {noun} {} of b", a.number, b.number);
        self.sections.push(Section { heading, rows, end });
    }

    /// Adds a message that the other side lacks.
    pub fn add_unpaired(&mut self, which: Which, view: View<'_>) {
        let name = name_and_version(view);
        let known = self.unpaired.iter().position(|known| known.0 == which && known.1 == name);
        let place = known.unwrap_or_else(|| {
            self.unpaired.push((which, name, Occurrences::default()));
            self.unpaired.len() - 1
        });
        self.unpaired[place].2.add(view.number);
    }

    /// Writes the differences and the messages without a partner.
    ///
    /// # Errors
    /// If `out` cannot be written to.
    pub fn write(mut self, out: &mut dyn Write) -> io::Result<()> {
        let (theme, noun) = (self.theme, self.noun);
        for CountedRow { row, same, others } in &mut self.rows {
            if same.count > 1 {
                row.footnotes.push(format!("{} times, in {} of a", same.count, same.messages(noun)));
            }
            if others.count > 0 {
                let (count, messages) = (others.count, others.messages(noun));
                row.footnotes
                    .push(format!("{count} more with other values, in {messages} of a (see --format json)"));
            }
        }
        let mut text = Text::new();
        for Section { heading, rows, end } in &self.sections {
            theme.paint(&mut text, Role::Heading, heading);
            text.push(b'\n');
            write_rows(&mut text, &Vec::from_iter(rows.iter().map(|row| &self.rows[*row].row)), theme);
            text.copy(end, 0..end.len());
            text.push(b'\n');
        }
        self.unpaired.sort_by_key(|(which, ..)| *which);
        for (which, name, found) in &self.unpaired {
            let (sign, role) = if *which == Which::A { ('-', Role::Removed) } else { ('+', Role::Added) };
            theme.paint(&mut text, role, &format!("{sign} only in {}: {name}", letter(*which)));
            let times = if found.count > 1 { format!("{} times, ", found.count) } else { String::new() };
            text.extend_from_slice(format!(", {times}{}\n", found.messages(noun)).as_bytes());
        }
        if !self.unpaired.is_empty() {
            text.push(b'\n');
        }
        theme.write(out, &text)
    }

    fn add_row(&mut self, row: Row, a: View<'_>) {
        // These are the same field in all APIs.
        let is_common = matches!(row.path.as_str(), "client_id" | "correlation_id");
        let message = if is_common { String::new() } else { name(a).to_owned() };
        let key = FieldKey { message, sign: row.sign, path: without_positions(&row.path) };
        let known = self.fields.entry(key).or_default();
        // Long values are shortened, so their texts can be equal although the bytes that differ are not.
        let is_same = |other: &Row| {
            let mut excerpts = other.bytes.iter().flatten().zip(row.bytes.iter().flatten());
            other.value == row.value && excerpts.all(|(one, other)| one.content == other.content)
        };
        if let Some(same) = known.iter().find(|index| is_same(&self.rows[**index].row)) {
            self.rows[*same].same.add(a.number);
        } else if let Some(last) = known.get(VALUES_SHOWN - 1) {
            self.rows[*last].others.add(a.number);
        } else {
            known.push(self.rows.len());
            let mut same = Occurrences::default();
            same.add(a.number);
            self.rows.push(CountedRow { row, same, others: Occurrences::default() });
        }
    }
}

/// Writes the names of the two sides, each with its number of messages.
///
/// # Errors
/// If `out` cannot be written to.
pub fn write_sides(
    out: &mut dyn Write,
    sides: [(&str, usize); 2],
    noun: &str,
    theme: &Theme,
) -> io::Result<()> {
    let mut text = Text::new();
    for (letter, (name, messages)) in ["a", "b"].into_iter().zip(sides) {
        let messages = string(|text| count(text, messages as u64, noun));
        theme.paint(&mut text, Role::Heading, &format!("{letter}: {}, {messages}", escape::line(name)));
        text.push(b'\n');
    }
    text.push(b'\n');
    theme.write(out, &text)
}

impl Totals {
    /// Writes its [text](Totals::text) as a line.
    ///
    /// # Errors
    /// If `out` cannot be written to.
    pub fn write(&self, out: &mut dyn Write, noun: &str, theme: &Theme) -> io::Result<()> {
        let mut text = Text::new();
        theme.paint(&mut text, Role::Heading, &self.text(noun));
        text.push(b'\n');
        theme.write(out, &text)
    }

    /// `12 pairs compared: 11 equal, 1 different; 2 messages only in b`.
    pub fn text(&self, noun: &str) -> String {
        let counted = |number: usize, noun: &str| string(|text| count(text, number as u64, noun));
        let pairs = counted(self.pairs, "pair");
        let mut line = match (self.pairs - self.differing, self.differing) {
            (0, 0) => "nothing was compared".to_owned(),
            (equal, 0) => format!("{pairs} compared: {equal} equal"),
            (0, differing) => format!("{pairs} compared: {differing} different"),
            (equal, differing) => format!("{pairs} compared: {equal} equal, {differing} different"),
        };
        for (letter, unpaired) in ["a", "b"].into_iter().zip(self.unpaired) {
            if unpaired > 0 {
                line.push_str(&format!("; {} only in {letter}", counted(unpaired, noun)));
            }
        }
        line
    }
}

impl Occurrences {
    fn add(&mut self, number: u64) {
        self.count += 1;
        if self.numbers.last() == Some(&number) {
            return;
        }
        if self.numbers.len() < NUMBERS_SHOWN {
            self.numbers.push(number);
        } else {
            self.has_more_numbers = true;
        }
    }

    /// `frame 3`, or `frames 3, 5, 9`.
    fn messages(&self, noun: &str) -> String {
        let numbers = Vec::from_iter(self.numbers.iter().map(u64::to_string)).join(", ");
        let plural = if self.numbers.len() > 1 { "s" } else { "" };
        format!("{noun}{plural} {numbers}{}", if self.has_more_numbers { ", …" } else { "" })
    }
}

fn name<'v>(view: View<'v>) -> &'v str {
    &view.tree.field_of(&view.tree.nodes[0]).name
}

fn name_and_version(view: View<'_>) -> String {
    match view.heading.api_version {
        Some(version) => format!("{} v{version}", name(view)),
        None => name(view).to_owned(),
    }
}

/// Removes the positions of elements from a path. Labels stay, since they make it another field.
fn without_positions(path: &str) -> String {
    let is_position = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'/');
    let parts = path.split('[').map(|part| match part.split_once(']') {
        Some((inside, _)) if is_position(inside) => &part[inside.len()..],
        _ => part,
    });
    Vec::from_iter(parts).join("[")
}

//! A comparison of two conversations as text. A difference is shown with the first pair that has it, and counted in
//! the others.

use std::collections::HashSet;
use std::io::{self, Write};
use std::ops::Range;

use super::bytes::Messages;
use super::changes::{Changes, CountedRow, Occurrences, VALUES_SHOWN};
use super::lines::Lines;
use super::text::{letter, write_consequences, write_encoding, write_side};
use crate::inspect::diff::{Comparison, Encoding, Which};
use crate::render::View;
use crate::render::text::{count, string};
use crate::render::theme::{Role, Text, Theme};

/// The differences of two conversations. Its views need the numbers of their messages.
pub struct Report<'r> {
    /// What a message is called: `frame` or `message`.
    noun: &'static str,
    /// Whether the sides are the legs of a relay, so that no difference is one between runs.
    is_of_relay: bool,
    full_values: bool,
    theme: &'r Theme,
    sections: Vec<Section>,
    changes: Changes,
    /// The encodings that have been shown, each with the name of its message.
    encodings: HashSet<(String, Encoding, Which)>,
    remarks: Vec<Remark>,
}

/// The numbers of messages in a comparison.
#[derive(Clone, Copy, Default)]
pub struct Totals {
    /// The pairs that were compared.
    pub pairs: usize,
    /// Those that have a difference, or a malformed message.
    pub differing: usize,
    /// Those of them that differ only in what a relay changes routinely.
    pub routine: usize,
    /// The pairs that have no other flaw than an exception to a relay's mapping. They do not count as differing.
    pub exceptions: usize,
    /// The messages that only a has, and those that only b has.
    pub unpaired: [usize; 2],
    /// The requests that have another place on their connection.
    pub moved: usize,
}

/// A pair with differences that no earlier one has.
struct Section {
    heading: String,
    rows: Range<usize>,
    consequences: Text,
    encodings: Text,
}

/// Something about whole messages, such as that they have no partners.
struct Remark {
    /// The only side that has them.
    side: Option<Which>,
    words: String,
    found: Occurrences,
}

impl<'r> Report<'r> {
    /// Starts without messages. `noun` is what they are called.
    pub fn new(noun: &'static str, full_values: bool, theme: &'r Theme) -> Report<'r> {
        Report {
            noun,
            is_of_relay: false,
            full_values,
            theme,
            sections: Vec::new(),
            changes: Changes::new(VALUES_SHOWN, full_values),
            encodings: HashSet::new(),
            remarks: Vec::new(),
        }
    }

    /// The same for what a relay has received and passed on. Each kind of change is shown once.
    pub fn of_relay(full_values: bool, theme: &'r Theme) -> Report<'r> {
        Report {
            is_of_relay: true,
            changes: Changes::new(1, full_values),
            ..Report::new("message", full_values, theme)
        }
    }

    /// Adds the differences of a pair.
    pub fn add_pair(&mut self, a: View<'_>, b: View<'_>, comparison: &Comparison) {
        let rows = self.changes.add(name(a), comparison, &Messages::new([a, b], self.full_values));
        let mut encodings = Lines::new(self.theme);
        for difference in &comparison.encodings {
            if self.encodings.insert((name(a).to_owned(), difference.encoding, difference.which)) {
                write_encoding(&mut encodings, difference);
            }
        }
        if rows.is_empty() && encodings.text.is_empty() {
            return;
        }
        let mut consequences = Lines::new(self.theme);
        write_consequences(&mut consequences, comparison);
        let mut subject = name_and_version(a);
        if let Some(version) = b.heading.api_version
            && a.heading.api_version != Some(version)
        {
            subject.push_str(&format!(" / v{version}"));
        }
        let heading = format!("{subject}: {0} {1} of a, {0} {2} of b", self.noun, a.number, b.number);
        self.sections.push(Section {
            heading,
            rows,
            consequences: consequences.text,
            encodings: encodings.text,
        });
    }

    /// Adds a message that the other side lacks. `fate` says what has become of it.
    pub fn add_unpaired(&mut self, which: Which, view: View<'_>, fate: Option<&str>) {
        let fate = fate.map_or_else(|| format!("only in {}", letter(which)), str::to_owned);
        self.add_remark(Some(which), format!("{fate}: {}", name_and_version(view)), view.number);
    }

    /// Adds something about the message with a number. Equal words are shown once, with their count.
    pub fn add_remark(&mut self, side: Option<Which>, words: String, number: u64) {
        let place = self.remarks.iter().position(|known| known.words == words).unwrap_or_else(|| {
            self.remarks.push(Remark { side, words, found: Occurrences::default() });
            self.remarks.len() - 1
        });
        self.remarks[place].found.add(number);
    }

    /// Adds something that `count` messages of a have in common, with the numbers of some.
    pub(super) fn add_counted_remark(&mut self, words: String, count: usize, examples: &[u64]) {
        self.remarks.push(Remark { side: None, words, found: Occurrences::of(count, examples) });
    }

    /// Whether it has nothing to write.
    pub fn is_empty(&self) -> bool {
        self.sections.is_empty() && self.remarks.is_empty()
    }

    /// Writes the differences and the messages without a partner.
    ///
    /// # Errors
    /// If `out` cannot be written to.
    pub fn write(mut self, out: &mut dyn Write) -> io::Result<()> {
        let (noun, mut lines) = (self.noun, Lines::new(self.theme));
        let has_ordinary = self.changes.has_ordinary(self.changes.all()) || !self.remarks.is_empty();
        let with_per_run = self.is_of_relay || !has_ordinary;
        for Section { heading, rows, consequences, encodings } in &self.sections {
            let has_rows = with_per_run && !rows.is_empty() || self.changes.has_ordinary(rows.clone());
            if !has_rows && encodings.is_empty() {
                continue;
            }
            lines.sentence(Role::Heading, heading);
            if has_rows {
                self.changes.write(&mut lines, rows.clone(), with_per_run, &|row| repeats(row, noun));
                lines.text.copy(consequences, 0..consequences.len());
            }
            lines.text.copy(encodings, 0..encodings.len());
            lines.end_paragraph();
        }
        self.remarks.sort_by_key(|remark| remark.side);
        for Remark { side, words, found } in &self.remarks {
            let (sign, role) = match side {
                None => ('~', Role::Note),
                Some(Which::A) => ('-', Role::Removed),
                Some(Which::B) => ('+', Role::Added),
            };
            let times = if found.count > 1 { format!("{} times, ", found.count) } else { String::new() };
            let of_a = if side.is_none() { " of a" } else { "" };
            lines.sentence(role, &format!("{sign} {words}, {times}{}{of_a}", found.messages(noun)));
        }
        lines.end_paragraph();
        if !with_per_run {
            self.changes.write_per_run(&mut lines);
        }
        self.theme.write(out, &lines.text)
    }
}

/// Says in which messages a field differs besides its row.
fn repeats(CountedRow { same, others, .. }: &CountedRow, noun: &str) -> Vec<String> {
    let same = (same.count > 1).then(|| format!("{} times, in {} of a", same.count, same.messages(noun)));
    let others = (others.count > 0)
        .then(|| format!("{} more with other values, in {} of a", others.count, others.messages(noun)));
    same.into_iter().chain(others).collect()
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
    let mut lines = Lines::new(theme);
    for (letter, (name, messages)) in ["a", "b"].into_iter().zip(sides) {
        write_side(&mut lines, letter, name, &string(|text| count(text, messages as u64, noun)));
    }
    lines.end_paragraph();
    theme.write(out, &lines.text)
}

/// Writes the lines with which a comparison ends.
///
/// # Errors
/// If `out` cannot be written to.
pub fn write_closing(out: &mut dyn Write, sentences: &[String], theme: &Theme) -> io::Result<()> {
    let mut lines = Lines::new(theme);
    sentences.iter().for_each(|words| lines.sentence(Role::Heading, words));
    theme.write(out, &lines.text)
}

impl Totals {
    /// `12 pairs compared: 11 equal, 1 different; 2 messages only in b`.
    pub fn text(&self, noun: &str) -> String {
        let counted = |number: usize, noun: &str| string(|text| count(text, number as u64, noun));
        let pairs = counted(self.pairs, "pair");
        let kinds = [
            (self.pairs - self.differing - self.exceptions, "equal"),
            (self.routine, "with routine changes"),
            (self.exceptions, "with exceptions"),
            (self.differing - self.routine, "different"),
        ];
        let kinds =
            kinds.iter().filter(|(number, _)| *number > 0).map(|(number, kind)| format!("{number} {kind}"));
        let mut line = match self.pairs {
            0 => "nothing was compared".to_owned(),
            _ => format!("{pairs} compared: {}", Vec::from_iter(kinds).join(", ")),
        };
        for (letter, unpaired) in ["a", "b"].into_iter().zip(self.unpaired) {
            if unpaired > 0 {
                line.push_str(&format!("; {} only in {letter}", counted(unpaired, noun)));
            }
        }
        if self.moved > 0 {
            line.push_str(&format!("; {} in another order", counted(self.moved, "request")));
        }
        line
    }
}

fn name<'v>(view: View<'v>) -> &'v str {
    &view.tree.field_of(&view.tree.nodes[0]).name
}

/// `ProduceRequest v9`.
pub fn name_and_version(view: View<'_>) -> String {
    match view.heading.api_version {
        Some(version) => format!("{} v{version}", name(view)),
        None => name(view).to_owned(),
    }
}

//! The parts of a path, and their comparison with names and with printed paths.

use std::ops::Range;

use crate::protocol::layout::Field;
use crate::protocol::schema::spelling::bare;

/// A path to a field, such as `topics[0].name`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Path {
    pub(crate) parts: Vec<Part>,
}

/// A name in a path.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Part {
    /// The name as it is written.
    pub name: String,
    /// The name for comparisons, in which case, hyphens and underscores do not matter.
    pub bare: String,
    /// The index of an array element; `None` for any.
    pub index: Option<usize>,
    /// What is in brackets in place of an index, such as the name of a topic in a comparison.
    pub label: Option<String>,
    /// Where it is in its text.
    pub place: Range<usize>,
}

/// How much of a printed path a path has. More is better.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Fit {
    /// The last name, and some of the others in their order.
    Some,
    /// The last names.
    End,
    /// All names.
    Whole,
}

impl Path {
    /// Splits a text at its dots. Any text is a path, since schemas and labels can have any names.
    pub fn parse(text: &str) -> Path {
        Path {
            parts: split(text).into_iter().map(|place| Part::parse(&text[place.clone()], place)).collect(),
        }
    }

    /// The last name as it is written.
    pub fn last_name(&self) -> &str {
        self.parts.last().map_or("", |part| &part.name)
    }

    /// The path as it is written, without indices.
    pub(crate) fn text(&self) -> String {
        self.parts.iter().map(|part| &*part.name).collect::<Vec<_>>().join(".")
    }

    pub(crate) fn place(&self) -> Range<usize> {
        let place = |part: Option<&Part>| part.map_or(0..0, |part| part.place.clone());
        place(self.parts.first()).start..place(self.parts.last()).end
    }

    /// Compares it with the path of a node as a view prints it. `None` if it does not name that node.
    pub(crate) fn fit(&self, printed: &str) -> Option<Fit> {
        let mut steps = split(printed).into_iter().rev().map(|place| &printed[place]);
        let (last, before) = self.parts.split_last()?;
        if !last.matches(steps.next()?) {
            return None;
        }
        let mut skipped = 0;
        for part in before.iter().rev() {
            skipped += steps.position(|step| part.matches(step))?;
        }
        Some(match (skipped, steps.next()) {
            (0, None) => Fit::Whole,
            (0, Some(_)) => Fit::End,
            _ => Fit::Some,
        })
    }
}

impl Part {
    pub fn new(name: &str, index: Option<usize>, place: Range<usize>) -> Part {
        Part { name: name.to_owned(), bare: bare(name), index, label: None, place }
    }

    /// Reads a name, and the index or the label after it.
    pub fn parse(text: &str, place: Range<usize>) -> Part {
        let (name, element) = name_and_element(text);
        let mut part = Part::new(name, element.and_then(|element| element.parse().ok()), place);
        if part.index.is_none() {
            part.label = element.map(str::to_owned);
        }
        part
    }

    /// Whether it is this name. This is asked for many fields of each message, so it allocates nothing.
    pub fn is(&self, name: &str) -> bool {
        let letters = name.bytes().filter(|letter| !matches!(letter, b'_' | b'-' | b' '));
        letters.map(|letter| letter.to_ascii_lowercase()).eq(self.bare.bytes())
    }

    /// Whether it is a name that a field has in every API, such as `partitions`.
    pub fn is_alias_of(&self, field: &Field) -> bool {
        field.other_names.iter().any(|name| self.is(name))
    }

    /// Whether it stands for a part of a printed path.
    fn matches(&self, printed: &str) -> bool {
        let (name, element) = name_and_element(printed);
        // The records of the older formats are messages.
        let is_record =
            |name: &str| name.eq_ignore_ascii_case("record") || name.eq_ignore_ascii_case("message");
        let has_name = self.is(name) || is_record(&self.bare) && is_record(name);
        // The first of several fields with the same name is printed without an index.
        has_name
            && self.index.is_none_or(|index| element.unwrap_or("0").parse() == Ok(index))
            && self.label.as_deref().is_none_or(|label| element == Some(label))
    }
}

/// The places of the parts of a path. Dots in brackets and in quotes separate nothing.
fn split(text: &str) -> Vec<Range<usize>> {
    let mut places = Vec::new();
    let mut start = 0;
    let mut closing = None;
    for (at, letter) in text.bytes().enumerate() {
        match (closing, letter) {
            (Some(end), _) if letter == end => closing = None,
            (None, b'[') => closing = Some(b']'),
            (None, b'"' | b'\'') if at == start => closing = Some(letter),
            (None, b'.') => {
                places.push(start..at);
                start = at + 1;
            }
            _ => {}
        }
    }
    places.push(start..text.len());
    places
}

/// The name in a part of a path without its quotes, and what follows it in brackets.
fn name_and_element(part: &str) -> (&str, Option<&str>) {
    let (name, element) = part.strip_suffix(']').and_then(|part| part.split_once('[')).unzip();
    (name.unwrap_or(part).trim_matches(['"', '\'']), element)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_fits_a_printed_one_by_degrees() {
        let fit = |path| Path::parse(path).fit("Topics[eu.orders].Partitions[2].ErrorCode");
        assert_eq!(fit("topics.partitions.error_code"), Some(Fit::Whole));
        assert_eq!(fit("TOPICS[eu.orders].'partitions'[2].errorCode[0]"), Some(Fit::Whole));
        assert_eq!(fit("Partitions.error-code"), Some(Fit::End));
        assert_eq!(fit("Topics.ErrorCode"), Some(Fit::Some));
        for other in ["", ".", "Code", "Partitions", "Partitions[1].ErrorCode", "Topics[EU.orders].ErrorCode"]
        {
            assert_eq!(fit(other), None, "{other}");
        }
        assert_eq!(fit("Partitions.Topics.ErrorCode"), None);
    }
}

//! A comparison of two messages as text: a line for each difference with its bytes, and the number of equal fields.

use std::collections::HashSet;
use std::io::{self, Write};

use super::bytes::Messages;
use super::changes::{Changes, CountedRow, VALUES_SHOWN};
use super::lines::{Lines, place};
use crate::inspect::diff::{Change, Comparison, Encoding, EncodingDifference, Which};
use crate::render::View;
use crate::render::message::element_key::ElementKey;
use crate::render::message::page::title;
use crate::render::text::{count, string};
use crate::render::theme::{Role, Text, Theme};
use crate::support::escape;

/// One of the two messages.
#[derive(Clone, Copy)]
pub struct Side<'s> {
    /// The description of its source.
    pub name: &'s str,
    /// The message.
    pub view: View<'s>,
}

/// Writes a comparison.
///
/// ```text
/// Topics["orders"], partition 0
///   ~ LeaderId = 1 -> 2
///       a 003f  00 00 00 01
///       b 003f  00 00 00 02
/// ```
///
/// # Errors
/// If `out` cannot be written to.
pub fn write_diff(
    out: &mut dyn Write,
    a: Side<'_>,
    b: Side<'_>,
    comparison: &Comparison,
    full_values: bool,
    theme: &Theme,
) -> io::Result<()> {
    let mut lines = Lines::new(theme);
    for (letter, side) in [("a", a), ("b", b)] {
        write_side(&mut lines, letter, side.name, &title(side.view));
    }
    lines.end_paragraph();
    let messages = Messages::new([a.view, b.view], full_values);
    let mut changes = Changes::new(VALUES_SHOWN, full_values);
    let rows = changes.add("", comparison, &messages);
    let has_ordinary = changes.has_ordinary(rows.clone());
    changes.write(&mut lines, rows, !has_ordinary, &repeats);
    lines.end_paragraph();
    write_consequences(&mut lines, comparison);
    if has_ordinary {
        changes.write_per_run(&mut lines);
    }
    lines.sentence(Role::Heading, &summary(comparison, &messages));
    if !comparison.encodings.is_empty() {
        lines.end_paragraph();
        lines.sentence(Role::Heading, "encoding:");
    }
    comparison.encodings.iter().for_each(|difference| write_encoding(&mut lines, difference));
    theme.write(out, &lines.text)
}

/// Writes the name of a side and what it is, which gets a line of its own if that is needed.
pub(super) fn write_side(lines: &mut Lines<'_>, letter: &str, name: &str, what: &str) {
    let name = format!("{letter}: {}", escape::line(name));
    let both = format!("{name}, {what}");
    if lines.fits(&both) {
        return lines.sentence(Role::Heading, &both);
    }
    lines.sentence(Role::Heading, &name);
    lines.sentence(Role::Heading, &format!("   {what}"));
}

/// Says how often a field differs besides its row.
fn repeats(row: &CountedRow) -> Vec<String> {
    let noun = if row.is_in_record { "more record" } else { "more place" };
    let counted = |number: usize| string(|text| count(text, number as u64, noun));
    let same = (row.same.count > 1).then(|| format!("and so in {}", counted(row.same.count - 1)));
    let others =
        (row.others.count > 0).then(|| format!("and {} with other values", counted(row.others.count)));
    same.into_iter().chain(others).collect()
}

/// Writes the mistakes of malformed messages, which come before their comparison.
///
/// # Errors
/// If `out` cannot be written to.
pub fn write_causes(out: &mut dyn Write, causes: &[String], theme: &Theme) -> io::Result<()> {
    let mut text = Text::new();
    for cause in causes {
        theme.paint(&mut text, Role::Diagnostic, &escape::line(cause));
        text.push(b'\n');
    }
    if !causes.is_empty() {
        text.push(b'\n');
    }
    theme.write(out, &text)
}

/// Writes the consequences of the differences, and which records are equal in spite of them.
pub(super) fn write_consequences(lines: &mut Lines<'_>, comparison: &Comparison) {
    let mut seen = HashSet::new();
    let names = comparison.consequences.iter().map(|consequence| short_name(&consequence.path));
    lines.list("so these differ too", &Vec::from_iter(names.filter(|name| seen.insert(name.clone()))));
    for equal in &comparison.equal_records {
        let mut steps = equal.labeled_path.steps();
        steps.retain(|step| step.name != "Records");
        let place = if steps.is_empty() { "each input".to_owned() } else { place(&steps) };
        lines.sentence(Role::Doc, &format!("the records are equal: {} in {place}", equal.count));
    }
}

/// The last name of a path. That of a length or a count follows the name of its field.
fn short_name(path: &str) -> String {
    let mut names = path.rsplit('.').map(|name| name.split('[').next().unwrap_or(name));
    match (names.next().unwrap_or(path), names.next()) {
        (last @ ("length" | "count" | "size"), Some(field)) => format!("{field}.{last}"),
        (last, _) => last.to_owned(),
    }
}

/// `  b has overlong varints: 2 fields, first GroupId`.
pub(super) fn write_encoding(lines: &mut Lines<'_>, difference: &EncodingDifference) {
    let EncodingDifference { encoding, which, count, labeled_path, .. } = difference;
    let what = match encoding {
        Encoding::CompactLength => "compact instead of fixed lengths",
        Encoding::TaggedFields => "tagged fields",
        Encoding::TaggedValue => "tagged instead of regular fields",
        Encoding::WiderInteger => "wider integers",
        Encoding::OverlongVarint => "overlong varints",
    };
    let noun = if *encoding == Encoding::TaggedFields { "struct" } else { "field" };
    let counted = if *count == 1 { format!("1 {noun},") } else { format!("{count} {noun}s, first") };
    let first = place(&labeled_path.steps());
    lines.sentence(Role::Note, &format!("  {} has {what}: {counted} {first}", letter(*which)));
}

/// The name of a message in the output.
pub(super) fn letter(which: Which) -> &'static str {
    match which {
        Which::A => "a",
        Which::B => "b",
    }
}

/// The label of an element in the paths of the text: its key, unless that differs between the messages.
pub fn label(change: Change, a: View<'_>, b: View<'_>) -> Option<String> {
    let key = |view, element| ElementKey::of(view, element).map(|key| key.text);
    match change {
        Change::Value(x, y) | Change::Order(x, y) => {
            let in_a = key(a, x);
            if in_a == key(b, y) { in_a } else { None }
        }
        Change::OnlyA(x) => key(a, x),
        Change::OnlyB(y) => key(b, y),
    }
}

/// `41 fields equal, 3 changed, 1 only in a, 2 only in b`, without zero counts.
fn summary(comparison: &Comparison, messages: &Messages<'_>) -> String {
    let equal = comparison.equal;
    let fields = if equal == 1 { "1 field" } else { &format!("{equal} fields") };
    if comparison.is_of_fetched_records && comparison.is_equal() {
        return match comparison.equal_records[..] {
            [] => "the request has no records to compare".to_owned(),
            _ => "all produced records were fetched, and are equal".to_owned(),
        };
    }
    if comparison.is_equal() && comparison.ignored == 0 && !comparison.has_misread_fields {
        return match messages.first_difference_in_content().or(messages.first_difference()) {
            _ if comparison.corrected.is_some() => format!("all {fields} are equal after the correction"),
            None if comparison.has_stray_bytes => {
                format!("all {fields} are equal, but there are stray bytes")
            }
            None => format!("all {fields} and all bytes are equal"),
            Some(_) if !comparison.encodings.is_empty() => {
                format!("all {fields} are equal, but encoded differently")
            }
            Some(at) => format!(
                "all {fields} are equal; bytes differ from {at:#06x} on, in the encoding of sizes, lengths or tags"
            ),
        };
    }
    let (changed, only_a, only_b) = comparison.counts();
    if comparison.is_of_fetched_records && equal + changed == 0 {
        return "the response has none of the produced records".to_owned();
    }
    let mut text = format!("{fields} equal");
    for (number, state) in
        [(changed, "changed"), (only_a, "only in a"), (only_b, "only in b"), (comparison.ignored, "ignored")]
    {
        if number > 0 {
            text.push_str(&format!(", {number} {state}"));
        }
    }
    if comparison.has_misread_fields {
        text.push_str("; what could not be read correctly is not compared");
    }
    text
}

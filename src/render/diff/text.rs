//! A comparison of two messages as text: a line for each difference with its bytes, and the number of equal fields.

use std::collections::HashSet;
use std::io::{self, Write};

use super::bytes::Messages;
use super::rows::{Row, place, write_rows};
use crate::inspect::diff::{Change, Comparison, Encoding, EncodingDifference, Which};
use crate::protocol::tree::Tree;
use crate::render::View;
use crate::render::message::element_key::ElementKey;
use crate::render::message::page::title;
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
/// ~ correlation_id = 7 -> 8 [0x0004, 4B] / [0x0004, 4B] unique to each request
///     a 0004  00 00 00 07
///     b 0004  00 00 00 08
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
    let mut text = Text::new();
    for (letter, side) in [("a", a), ("b", b)] {
        theme.paint(&mut text, Role::Heading, &format!("{letter}: {}, {}", side.name, title(side.view)));
        text.push(b'\n');
    }
    text.push(b'\n');
    let messages = Messages::new([a.view, b.view], full_values);
    let rows = Vec::from_iter(comparison.differences.iter().map(|found| Row::of(found, &messages, theme)));
    write_rows(&mut text, &Vec::from_iter(&rows), theme);
    for line in closing_lines(comparison) {
        theme.paint(&mut text, Role::Doc, &line);
        text.push(b'\n');
    }
    if !rows.is_empty() {
        text.push(b'\n');
    }
    theme.paint(&mut text, Role::Heading, &summary(comparison, &messages));
    text.push(b'\n');
    if !comparison.encodings.is_empty() {
        text.push(b'\n');
        theme.paint(&mut text, Role::Heading, "encoding:");
        text.push(b'\n');
    }
    for difference in &comparison.encodings {
        encoding_line(&mut text, difference, [a.view.tree, b.view.tree], theme);
    }
    theme.write(out, &text)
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

/// The lines after the differences: their consequences, and which records are equal in spite of them.
pub(super) fn closing_lines(comparison: &Comparison) -> Vec<String> {
    let mut lines = Vec::new();
    let mut seen = HashSet::new();
    let names = comparison.consequences.iter().map(|consequence| short_name(&consequence.path));
    let names = Vec::from_iter(names.filter(|name| seen.insert(name.clone())));
    if !names.is_empty() {
        lines.push(format!("  so these differ too: {}", names.join(", ")));
    }
    for equal in &comparison.equal_records {
        let place = if equal.path.is_empty() { "each input" } else { &equal.labeled_path };
        lines.push(format!("  the records are equal: {} in {place}", equal.count));
    }
    lines
}

/// The last name of a path. That of a length or a count follows the name of its field.
fn short_name(path: &str) -> String {
    let mut names = path.rsplit('.').map(|name| name.split('[').next().unwrap_or(name));
    match (names.next().unwrap_or(path), names.next()) {
        (last @ ("length" | "count" | "size"), Some(field)) => format!("{field}.{last}"),
        (last, _) => last.to_owned(),
    }
}

/// `  b has overlong varints: 2 fields, first GroupId [0x0012, 8B] / [0x0012, 9B]`.
pub(super) fn encoding_line(
    text: &mut Text,
    difference: &EncodingDifference,
    trees: [&Tree; 2],
    theme: &Theme,
) {
    let EncodingDifference { encoding, which, count, labeled_path, nodes, .. } = difference;
    let what = match encoding {
        Encoding::CompactLength => "compact instead of fixed lengths",
        Encoding::TaggedFields => "tagged fields",
        Encoding::TaggedValue => "tagged instead of regular fields",
        Encoding::WiderInteger => "wider integers",
        Encoding::OverlongVarint => "overlong varints",
    };
    let noun = if *encoding == Encoding::TaggedFields { "struct" } else { "field" };
    let counted = if *count == 1 { format!("1 {noun},") } else { format!("{count} {noun}s, first") };
    text.extend_from_slice(format!("  {} has {what}: {counted} ", letter(*which)).as_bytes());
    theme.paint(text, Role::Note, labeled_path);
    for (separator, tree, node) in [(" ", trees[0], nodes[0]), (" / ", trees[1], nodes[1])] {
        text.extend_from_slice(separator.as_bytes());
        place(text, tree, node.map(|node| tree.nodes[node]), theme);
    }
    text.push(b'\n');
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
    if comparison.is_equal() && comparison.ignored == 0 && !comparison.has_misread_fields {
        return match messages.first_difference_in_content().or(messages.first_difference()) {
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

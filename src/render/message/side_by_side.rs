//! Two messages whole, side by side and aligned by field, as text or as a picture.
//!
//! ```text
//!                        a: HeartbeatRequest v3   b: HeartbeatRequest v4
//! +  tagged_fields                                00                       0
//! ~ GroupId              00 04|73 68 6f 70        05|73 68 6f 70           "shop"
//!   GenerationId         00 00 00 03              00 00 00 03              3
//! ```
//!
//! A row begins with `~` if its sides differ, with `-` if only a has it, and with `+` if only b has it, unless it is
//! ignored. Secrets are compared by their real bytes, but each is marked only as a whole.

mod row_pairs;

use std::collections::HashSet;
use std::io::{self, Write};
use std::ops::Range;

use super::field_bytes::{FieldBytes, ROW};
use super::field_rows::{FieldRow, RowKind, name_role};
use super::page::{self, title};
use super::repair::Block;
use super::svg::write_lines;
use crate::inspect::diff::Comparison;
use crate::protocol::layout::Flags;
use crate::render::fit::{append_truncated, columns, pad, wrap};
use crate::render::theme::{Role, Sink, Text, Theme};
use crate::render::{Options, View};
use crate::support::budget::Budget;
use row_pairs::{RowPair, RowPairs};

/// The width of text in a pipe or a file, and of a picture.
const PIPE_COLUMNS: usize = 80;
const PICTURE_COLUMNS: usize = 112;
/// The columns before a name.
const MARKER: usize = 2;
/// The widths beyond which the column of names does not grow, and below which that of values does not shrink.
const MOST_NAME: usize = 32;
const LEAST_VALUE: usize = 7;
/// The deepest indent of a name, in columns.
const MOST_INDENT: usize = 12;
const LABELS: [&str; 2] = ["a", "b"];

/// The memory that pairing the row of a node takes, in bytes.
pub const MEMORY_PER_NODE: usize = 128;

/// One of the two messages.
#[derive(Clone, Copy)]
pub struct NamedView<'v> {
    /// Where it is from, such as the name of its file. It can be empty.
    pub name: &'v str,
    /// The message. If it has a diagnosis, the output begins with the cause.
    pub view: View<'v>,
}

/// Writes both messages with their titles, for the width of the theme's terminal, or else for 80 columns.
///
/// # Errors
/// If `out` cannot be written to.
pub fn write_text(
    out: &mut dyn Write,
    a: NamedView<'_>,
    b: NamedView<'_>,
    comparison: &Comparison,
    options: &Options,
    theme: &Theme,
) -> io::Result<()> {
    let width = theme.width().unwrap_or(PIPE_COLUMNS);
    draw(&mut |text| theme.write(out, text), [a, b], comparison, &Options { width, ..*options }, theme)
}

/// Writes both messages as a picture in SVG. If it has to omit lines, that is reported to `budget`.
///
/// # Errors
/// If `out` cannot be written to.
pub fn write_svg(
    out: &mut dyn Write,
    a: NamedView<'_>,
    b: NamedView<'_>,
    comparison: &Comparison,
    options: &Options,
    budget: &Budget,
) -> io::Result<()> {
    let options = Options { width: PICTURE_COLUMNS, ..*options };
    let title = format!("{} and {}", page::name(a.view), page::name(b.view));
    write_lines(out, &title, budget, |sink| draw(sink, [a, b], comparison, &options, &Theme::for_pictures()))
}

fn draw(
    sink: Sink<'_>,
    messages: [NamedView<'_>; 2],
    comparison: &Comparison,
    options: &Options,
    theme: &Theme,
) -> io::Result<()> {
    let options = &Options { by_section: false, ..*options };
    let pairs = RowPairs::new(messages.map(|message| message.view), options, comparison);
    let mut writer = PairWriter {
        sides: messages.map(|message| FieldBytes::new(message.view, theme)),
        layout: Layout::measure(pairs.widest_name(), options.width),
        options,
        theme,
        text: Text::new(),
    };
    writer.titles(messages);
    sink(&writer.text)?;
    // A suspected secret can span several rows, whose markers would say where in it the sides differ.
    let mut differing_secrets = HashSet::new();
    if writer.sides.iter().any(|side| !side.hidden.is_empty()) {
        pairs.try_for_each(|pair| {
            if writer.differs(pair) {
                differing_secrets.extend(writer.secrets(pair));
            }
            Ok(())
        })?;
    }
    pairs.try_for_each(|pair| {
        let has_differing_secret = writer.secrets(pair).any(|secret| differing_secrets.contains(&secret));
        writer.text.clear();
        writer.pair(pair, has_differing_secret || writer.differs(pair));
        sink(&writer.text)
    })
}

/// The places of the columns.
#[derive(Clone, Copy)]
struct Layout {
    bytes_per_row: usize,
    /// The columns of the bytes of a and of b.
    bytes: [usize; 2],
    value: usize,
}

impl Layout {
    fn measure(widest_name: usize, width: usize) -> Layout {
        let bytes_per_row = if width < PIPE_COLUMNS { ROW / 2 } else { ROW };
        let side = 3 * bytes_per_row + 1;
        let names = widest_name.min(MOST_NAME);
        let first = (MARKER + names + 2).min(width.saturating_sub(2 * side + LEAST_VALUE)).max(MARKER);
        Layout { bytes_per_row, bytes: [first, first + side], value: first + 2 * side }
    }
}

/// A secret of one of the messages.
#[derive(PartialEq, Eq, Hash)]
struct SecretId {
    side: usize,
    number: usize,
}

struct PairWriter<'w> {
    sides: [FieldBytes<'w>; 2],
    layout: Layout,
    options: &'w Options,
    theme: &'w Theme,
    text: Text,
}

impl PairWriter<'_> {
    /// Writes the causes of flaws, the titles, and the headings of the columns.
    fn titles(&mut self, messages: [NamedView<'_>; 2]) {
        for (label, message) in LABELS.iter().zip(messages) {
            if let Some(block) = Block::of(message.view) {
                self.sentence(Role::Diagnostic, &format!("{label}: {}", block.summary()));
            }
        }
        for (label, NamedView { name, view }) in LABELS.iter().zip(messages) {
            let separator = if name.is_empty() { "" } else { ": " };
            self.sentence(Role::Heading, &format!("{label}: {name}{separator}{}", title(view)));
        }
        self.text.push(b'\n');
        let mut headings =
            [0, 1].map(|side| format!("{}: {}", LABELS[side], page::name(messages[side].view)));
        let room = self.layout.bytes[1] - self.layout.bytes[0];
        if headings.iter().any(|heading| columns(heading.as_bytes()) >= room) {
            headings = LABELS.map(str::to_owned);
        }
        let mut line = Text::new();
        for (heading, column) in headings.iter().zip(self.layout.bytes) {
            pad(&mut line, column);
            self.theme.paint(&mut line, Role::Heading, heading);
        }
        self.end_line(&mut line);
    }

    fn sentence(&mut self, role: Role, words: &str) {
        let mut line = Text::new();
        self.theme.paint(&mut line, role, words);
        self.end_line(&mut line);
    }

    /// Moves a line to the text, in several parts if it is too long.
    fn end_line(&mut self, line: &mut Text) {
        if line.len() > self.options.width {
            let mut indent = Text::new();
            pad(&mut indent, MARKER + line.iter().take_while(|byte| **byte == b' ').count().max(MARKER));
            wrap(line, 0, self.options.width, &indent);
        }
        self.text.copy(line, 0..line.len());
        self.text.push(b'\n');
        line.clear();
    }

    fn bytes(&self, side: usize, range: &Range<u32>) -> &[u8] {
        self.sides[side].view.data().slice(range.start as usize..range.end as usize)
    }

    fn differs(&self, pair: &RowPair<'_>) -> bool {
        if pair.is_ignored {
            return false;
        }
        let [Some(a), Some(b)] = pair.rows else { return true };
        self.bytes(0, &a.bytes) != self.bytes(1, &b.bytes) || a.value != b.value || self.is_renamed(a, b)
    }

    /// Whether the names differ in more than the position of an element, as those of two versions of a header do.
    fn is_renamed(&self, a: &FieldRow, b: &FieldRow) -> bool {
        a.name != b.name && !self.sides[0].view.tree.nodes[a.line.node].flags().contains(Flags::ELEMENT)
    }

    /// The secrets that have bytes in these rows.
    fn secrets(&self, pair: &RowPair<'_>) -> impl Iterator<Item = SecretId> {
        present(pair).flat_map(|(side, row)| {
            self.sides[side].hidden.secrets_in(&row.bytes).map(move |number| SecretId { side, number })
        })
    }

    fn pair(&mut self, pair: &RowPair<'_>, differs: bool) {
        let mut line = self.name(pair, differs);
        let has_bytes = present(pair).any(|(_, row)| !row.bytes.is_empty());
        if has_bytes && columns(&line) >= self.layout.bytes[0] {
            self.end_line(&mut line);
        }
        let mut values = self.values(pair);
        let is_field = present(pair).any(|(_, row)| row.kind == RowKind::Field);
        let marked =
            if differs && self.theme.is_colored() { self.differing_bytes(pair) } else { [None, None] };
        let value_columns = values.first().map_or(0, |value| columns(value));
        let longest = present(pair).map(|(_, row)| row.bytes.len()).max().unwrap_or(0);
        for skipped in (0..longest.max(1)).step_by(self.layout.bytes_per_row) {
            for (side, row) in present(pair).filter(|(_, row)| skipped < row.bytes.len()) {
                pad(&mut line, self.layout.bytes[side]);
                self.hex(&mut line, side, row, skipped, marked[side].as_deref());
            }
            if let [value] = &values[..] {
                let column = (columns(&line) + 2).max(if is_field { self.layout.value } else { 0 });
                if column + value_columns <= self.options.width {
                    pad(&mut line, column);
                    line.copy(value, 0..value.len());
                    values.clear();
                }
            }
            // Without bytes, a long value can take their place.
            if has_bytes || values.is_empty() || columns(&line) >= self.layout.bytes[0] {
                self.end_line(&mut line);
            }
        }
        // A long value gets its own row, below the bytes that it is about.
        if let [value] = &mut values[..] {
            // Otherwise a number could pass for a byte.
            *value = self.labeled("= ", value);
        }
        for value in &values {
            let below_b = self.layout.bytes[1];
            let is_below_b = pair.rows[0].is_none() && below_b + columns(value) <= self.options.width;
            let column = self.layout.bytes[usize::from(is_below_b)];
            pad(&mut line, column);
            let room =
                if self.options.full_values { usize::MAX } else { self.options.width.saturating_sub(column) };
            append_truncated(&mut line, value, room);
            self.end_line(&mut line);
        }
    }

    /// The marker and the name.
    fn name(&self, pair: &RowPair<'_>, differs: bool) -> Text {
        let mut line = Text::with_capacity(2 * PIPE_COLUMNS);
        match pair.rows {
            _ if pair.is_ignored => {}
            [_, None] => self.theme.paint(&mut line, Role::Removed, "-"),
            [None, _] => self.theme.paint(&mut line, Role::Added, "+"),
            _ if differs => self.theme.paint(&mut line, Role::Note, "~"),
            _ => {}
        }
        pad(&mut line, MARKER + pair.indent.min(MOST_INDENT));
        let Some((side, row)) = present(pair).next() else { return line };
        let name = match pair.rows {
            [Some(a), Some(b)] if self.is_renamed(a, b) => &format!("{} -> {}", a.name, b.name),
            _ => &row.name,
        };
        self.theme.paint(&mut line, name_role(self.sides[side].view, &row.line), name);
        line
    }

    /// The values in one text if that fits below the bytes, and otherwise in one for each side.
    fn values(&mut self, pair: &RowPair<'_>) -> Vec<Text> {
        let mut values = Vec::new();
        let mut has_remark = false;
        for (side, row) in present(pair) {
            let mut value = Text::new();
            row.paint_value(&mut value, self.sides[side].view, self.theme);
            if let Some((emphasis, words)) = self.sides[side].remark(row.bytes.clone()) {
                value.push(b' ');
                self.theme.paint(&mut value, emphasis.of_value(), words);
                has_remark = true;
            }
            values.push(value);
        }
        values.retain(|value| !value.is_empty());
        values.dedup_by(|b, a| **a == **b);
        let [a, b] = &values[..] else { return values };
        let mut both = a.clone();
        both.extend_from_slice(b" -> ");
        both.copy(b, 0..b.len());
        if !has_remark && self.layout.bytes[0] + "= ".len() + columns(&both) <= self.options.width {
            return vec![both];
        }
        vec![self.labeled("a: ", a), self.labeled("b: ", b)]
    }

    fn labeled(&self, label: &str, value: &Text) -> Text {
        let mut text = Text::new();
        self.theme.paint(&mut text, Role::Location, label);
        text.copy(value, 0..value.len());
        text
    }

    /// For each byte of each side, whether it differs. `None` if a side hides something.
    fn differing_bytes(&self, pair: &RowPair<'_>) -> [Option<Vec<bool>>; 2] {
        if pair.is_ignored || self.secrets(pair).next().is_some() {
            return [None, None];
        }
        let [Some(a), Some(b)] = pair.rows else {
            return pair.rows.map(|row| Some(vec![true; row?.bytes.len()]));
        };
        // A length is compared with a length, and content with content, even if the lengths take different room.
        let [parts_of_a, parts_of_b] = [(0, a), (1, b)].map(|(side, row)| {
            let FieldBytes { view, hidden, .. } = &self.sides[side];
            let content = row.content(*view, hidden).unwrap_or(row.bytes.end);
            [row.bytes.start..content, content..row.bytes.end].map(|part| self.bytes(side, &part))
        });
        [(parts_of_a, parts_of_b), (parts_of_b, parts_of_a)]
            .map(|(own, other)| Some([differences(own[0], other[0]), differences(own[1], other[1])].concat()))
    }

    /// Writes one line of the bytes of a row, after the `skipped` ones.
    fn hex(&self, line: &mut Text, side: usize, row: &FieldRow, skipped: usize, marked: Option<&[bool]>) {
        let bytes = &self.sides[side];
        let start = row.bytes.start + skipped as u32;
        let end = row.bytes.end.min(start + self.layout.bytes_per_row as u32);
        let region = Role::Region(row.line.region);
        bytes.hex(line, start..end, row.content(bytes.view, &bytes.hidden), |at| {
            let differs =
                marked.and_then(|marked| marked.get((at - row.bytes.start) as usize)) == Some(&true);
            match bytes.role(at, row.line.region) {
                _ if bytes.hidden.contains(at as usize) => region,
                role if role == region && differs => Role::ChangedBytes,
                role => role,
            }
        });
    }
}

/// The rows of a pair, each with the number of its side.
fn present<'r>(pair: &RowPair<'r>) -> impl Iterator<Item = (usize, &'r FieldRow)> + use<'r> {
    pair.rows.into_iter().enumerate().filter_map(|(side, row)| Some((side, row?)))
}

/// For each of the `own` bytes, whether it differs. With unequal lengths, those are the bytes between the common start
/// and the common end.
fn differences(own: &[u8], other: &[u8]) -> Vec<bool> {
    if own.len() == other.len() {
        return own.iter().zip(other).map(|(own, other)| own != other).collect();
    }
    let start = own.iter().zip(other).take_while(|(own, other)| own == other).count();
    let rests = own[start..].iter().rev().zip(other[start..].iter().rev());
    let end = own.len() - rests.take_while(|(own, other)| own == other).count();
    (0..own.len()).map(|at| (start..end).contains(&at)).collect()
}

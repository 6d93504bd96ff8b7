//! The bytes of a message as a figure for a slide: rows of sixteen bytes, with a labeled box around each field.
//!
//! The seven rows of a message of 100 bytes fill a slide with the ratio 16:9.

use std::ops::Range;

use maud::{Markup, html};

use super::{Drawing, MARGIN, label};
use crate::protocol::layout::{Flags, Kind};
use crate::render::message::emphasis::Emphasis;
use crate::render::message::hidden_bytes::HiddenBytes;
use crate::render::message::html::class;
use crate::render::message::html::escape::Escaped;
use crate::render::message::region::Region;
use crate::render::message::tree::parts::{Line, Lines};
use crate::render::{Options, View};
use crate::support::value_text::ValueText;

pub const STYLE: &str = include_str!("figure.css");
/// Explains why the label of a length can differ from its byte.
const ABOUT_LENGTHS: &str = "Length n is encoded as n+1 if compact, and as 2n in a record.";
/// Bytes per row.
const ROW: usize = 16;
/// The widths of a byte and of the column with the offsets, in pixels.
const CELL: usize = 82;
const OFFSETS: usize = 56;
/// The heights of the line with the bytes, of a line of a label, and of the space between rows.
const HEX_LINE: usize = 36;
const LABEL_LINE: usize = 16;
const ROW_GAP: usize = 8;
/// The space between a label and the sides of its box.
const PADDING: usize = 3;
/// The width of an average letter of the legend. Fonts differ, so this is that of a wide one.
const LETTER: usize = 8;
/// The baseline of the legend, and the top of the first row.
const LEGEND_Y: usize = 68;
const TOP: usize = 84;

/// A field with bytes of its own, or the length prefix of one.
struct Field {
    bytes: Range<usize>,
    region: Region,
    name: String,
    value: ValueText,
    /// Whether it is the length of the string or the bytes after it.
    is_prefix: bool,
}

/// The part of a field that is in one row.
struct FieldBox<'f> {
    field: &'f Field,
    bytes: Range<usize>,
    label: Vec<String>,
}

/// Draws at most `max_rows` rows.
pub fn draw(view: View<'_>, max_rows: usize) -> Drawing {
    let all_rows = view.frame.bytes.len().div_ceil(ROW);
    let end = view.frame.bytes.len().min(max_rows.saturating_mul(ROW));
    let hidden = HiddenBytes::of(view);
    let fields = fields(view, &hidden, end);
    let mut parts = legend(&fields);
    let mut y = TOP;
    for start in (0..end).step_by(ROW) {
        let row = start..end.min(start + ROW);
        let first = fields.partition_point(|field| field.bytes.end <= row.start);
        let in_row = fields[first..].iter().take_while(|field| field.bytes.start < row.end);
        let boxes = Vec::from_iter(in_row.map(|field| FieldBox::new(field, start / ROW)));
        let label_lines = boxes.iter().map(|one| one.label.len()).max().unwrap_or(0);
        let height = HEX_LINE + label_lines * LABEL_LINE + 4;
        let offset = view.tree.origin + start as u64;
        parts.push(html! { text.dim x=(MARGIN) y=(y + 25) { (format!("{offset:04x}")) } });
        parts.extend(boxes.iter().map(|one| one.draw(y, height)));
        parts.extend(row.map(|at| byte(view, &hidden, at, y)));
        y += height + ROW_GAP;
    }
    let left_out = all_rows.saturating_sub(max_rows);
    if left_out > 0 {
        y += LABEL_LINE;
        parts.push(
            html! { text x=(MARGIN) y=(y) { "... " (left_out) " more lines (--format html shows all)" } },
        );
    }
    Drawing { parts, width: left(0) + ROW * CELL + MARGIN, height: y + MARGIN - ROW_GAP, left_out }
}

/// The fields that begin before `end`, in the order of their bytes.
fn fields(view: View<'_>, hidden: &HiddenBytes, end: usize) -> Vec<Field> {
    let options = Options::default();
    let mut fields = Vec::new();
    // The names of the current line's ancestors.
    let mut names: Vec<String> = Vec::new();
    for line in Lines::new(view, &options, None) {
        names.truncate(line.depth);
        let name = name(view, &line, names.last().map_or("", String::as_str));
        names.push(name.clone());
        let mut bytes = line.bytes.start as usize..line.bytes.end as usize;
        if !line.leaf || bytes.is_empty() || !view.tree.nodes[line.node].is_in_frame() {
            continue;
        }
        if bytes.start >= end {
            break;
        }
        let (node, region) = (&view.tree.nodes[line.node], line.region);
        if matches!(node.kind(), Kind::String | Kind::Bytes | Kind::VarintBytes)
            && !hidden.contains(bytes.start)
        {
            // An empty value is only its prefix.
            let content = node.content(view.data());
            if !content.is_empty() {
                let (name, value) = (format!("{name} length"), ValueText::of(&content.len().to_string()));
                fields.push(Field {
                    bytes: bytes.start..content.start,
                    region,
                    name,
                    value,
                    is_prefix: true,
                });
                bytes = content;
            }
        }
        fields.push(Field { bytes, region, name, value: value(view, &line), is_prefix: false });
    }
    fields
}

/// The value of a line. Like the prefix of a string, a compact length has the length that it means.
fn value(view: View<'_>, line: &Line) -> ValueText {
    let node = &view.tree.nodes[line.node];
    if node.kind() != Kind::Length || !node.flags().contains(Flags::COMPACT) || view.hides(node) {
        let mut value = line.value.clone();
        value.remove_encoding();
        return value;
    }
    let length = node.uvarint(view.data()).checked_sub(1);
    ValueText::of(&length.map_or_else(|| "null".to_owned(), |length| length.to_string()))
}

/// The name of a line. The figure has no tree, so a length or an element says what it belongs to.
fn name(view: View<'_>, line: &Line, parent: &str) -> String {
    match line.index {
        _ if view.tree.nodes[line.node].kind() == Kind::Raw => line.title(),
        Some(index) if line.leaf => format!("{parent}[{index}]"),
        None if matches!(&*line.name, "length" | "count" | "present") => format!("{parent} {}", line.name),
        _ => line.indexed_name(),
    }
}

/// The left edge of the byte at an offset.
fn left(offset: usize) -> usize {
    MARGIN + OFFSETS + offset % ROW * CELL
}

impl Field {
    /// Its bytes in a row.
    fn part_in(&self, row: usize) -> Range<usize> {
        self.bytes.start.max(row * ROW)..self.bytes.end.min((row + 1) * ROW)
    }

    /// The first of its widest parts, which gets the label. No later row has more of it than the second.
    fn widest_part(&self) -> Range<usize> {
        let row = self.bytes.start / ROW;
        let (first, second) = (self.part_in(row), self.part_in(row + 1));
        if second.len() > first.len() { second } else { first }
    }
}

impl<'f> FieldBox<'f> {
    fn new(field: &'f Field, row: usize) -> FieldBox<'f> {
        let bytes = field.part_in(row);
        let (widest, room) = (field.widest_part(), room(&bytes));
        if bytes == widest {
            let name = if field.is_prefix { "length" } else { &field.name };
            return FieldBox { field, bytes, label: label::lines(name, &field.value, room) };
        }
        let name = &field.name;
        let mark =
            if bytes.start < widest.start { format!("{name}\u{2026}") } else { format!("\u{2026}{name}") };
        let mark = if label::width(&mark) <= room { mark } else { "\u{2026}".to_owned() };
        FieldBox { field, bytes, label: vec![mark] }
    }

    fn draw(&self, y: usize, height: usize) -> Markup {
        let Field { region, name, is_prefix, .. } = self.field;
        let (x, width, room) = (left(self.bytes.start), self.bytes.len() * CELL, room(&self.bytes));
        html! {
            g {
                title { (Escaped(name)) }
                rect.mark.field.(class(*region)).prefix[*is_prefix] x=(x) y=(y) width=(width) height=(height) {}
                @for (index, line) in self.label.iter().enumerate() {
                    // A line that nearly fills its box gets a fixed length, so that it fits in a wider font too.
                    @let length = Some(label::width(line)).filter(|length| length * 5 > room * 4);
                    text.label x=(x + width / 2) y=(y + HEX_LINE + 12 + index * LABEL_LINE)
                        textLength=[length.map(|length| length.min(room))]
                        lengthAdjust=[length.map(|_| "spacingAndGlyphs")] { (Escaped(line)) }
                }
            }
        }
    }
}

/// The width for the label of some bytes, in pixels.
fn room(bytes: &Range<usize>) -> usize {
    bytes.len() * CELL - 2 * PADDING
}

/// A byte in hex, with the marks of a mistake or a repair.
fn byte(view: View<'_>, hidden: &HiddenBytes, at: usize, y: usize) -> Markup {
    let class_of = |emphasis| match emphasis {
        Emphasis::Wrong => Some("wrong"),
        Emphasis::Changed => Some("changed"),
        Emphasis::Misread => None,
    };
    let mark = view.marks.at(at as u32).and_then(class_of);
    let gap_before = view.marks.before(at as u32).and_then(class_of);
    let is_last = at + 1 == view.frame.bytes.len();
    let gap_after = if is_last { view.marks.before(at as u32 + 1).and_then(class_of) } else { None };
    let digits = if hidden.contains(at) { "**".to_owned() } else { format!("{:02x}", view.frame.bytes[at]) };
    let x = left(at);
    html! {
        @if let Some(class) = mark { rect.mark.(class) x=(x + 16) y=(y + 3) width=(CELL - 32) height=(HEX_LINE - 5) {} }
        @for (class, edge) in [(gap_before, x), (gap_after, x + CELL)] {
            @if let Some(class) = class { rect.mark.(class) x=(edge - 5) y=(y) width="10" height=(HEX_LINE) {} }
        }
        text.hex.marked[mark.is_some()] x=(x + CELL / 2) y=(y + 28) { (digits) }
    }
}

/// The names of the regions that the fields have.
fn legend(fields: &[Field]) -> Vec<Markup> {
    let mut parts = Vec::new();
    let mut x = left(0);
    for region in Region::ALL {
        if fields.iter().any(|field| field.region == region) {
            let width = (region.name().len() + 3) * LETTER;
            parts.push(html! {
                rect.mark.(class(region)) x=(x) y=(LEGEND_Y - 17) width=(width) height="24" {}
                text.label x=(x + width / 2) y=(LEGEND_Y) { (region.name()) }
            });
            x += width + 2 * LETTER;
        }
    }
    parts.push(html! { text.label.dim.aside x=(left(0) + ROW * CELL) y=(LEGEND_Y) { (ABOUT_LENGTHS) } });
    parts
}

//! The bytes of a message as a figure for a slide: rows of sixteen bytes, with a labeled box around each field.
//!
//! The seven rows of a message of 100 bytes fill a slide with the ratio 16:9.

use std::ops::Range;

use maud::{Markup, html};

use super::{Drawing, MARGIN, label};
use crate::protocol::codec::hex;
use crate::protocol::layout::{Flags, Kind, builtin};
use crate::protocol::tree::Buffer;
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
/// The width of the column with the offsets, in pixels.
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

/// The width of a byte on a slide, and on paper, where narrower cells make the labels larger.
const SLIDE_CELL: usize = 82;
const PAPER_CELL: usize = 66;
/// The heights of the room for a pencil: to write a byte, and the name and the value of a field.
const ROOM_FOR_BYTES: usize = 48;
const ROOM_FOR_LABELS: usize = 88;

/// What a figure leaves for its reader to fill in.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Blank {
    /// Nothing.
    Nothing,
    /// The fields. The cells are plain, since boxes and colors would give away where each field ends.
    Labels,
    /// The bytes, except those that cannot be worked out by hand.
    Bytes,
}

/// A field with bytes of its own, or the length prefix of one.
struct Field {
    /// The places of its bytes, counted from the first of the figure.
    bytes: Range<usize>,
    region: Region,
    name: String,
    value: ValueText,
    /// Whether it is the length of the string or the bytes after it.
    is_prefix: bool,
    /// Whether a figure with blank bytes has those of this field.
    is_given: bool,
}

/// The part of a field that is in one row.
struct FieldBox<'f> {
    field: &'f Field,
    bytes: Range<usize>,
    label: Vec<String>,
}

/// Draws at most `max_rows` rows.
pub fn draw(view: View<'_>, max_rows: usize) -> Drawing {
    let extent = view.extent();
    let all_rows = extent.len().div_ceil(ROW);
    let len = extent.len().min(max_rows.saturating_mul(ROW));
    let figure = Figure::new(view, extent.start..extent.start + len, Blank::Nothing, SLIDE_CELL);
    let (mut parts, mut y) = figure.with_legend();
    let left_out = all_rows.saturating_sub(max_rows);
    if left_out > 0 {
        y += LABEL_LINE;
        parts.push(
            html! { text x=(MARGIN) y=(y) { "... " (left_out) " more lines (--format html shows all)" } },
        );
    }
    Drawing { parts, width: figure.right() + MARGIN, height: y + MARGIN - ROW_GAP, left_out }
}

/// Draws the bytes in `extent` for a page in HTML. Each row is a picture of its own, so that the sheet of paper can end
/// after any of them.
pub fn draw_rows(view: View<'_>, extent: Range<usize>, blank: Blank) -> Markup {
    let figure = Figure::new(view, extent, blank, PAPER_CELL);
    let row = |number| {
        let mut parts = Vec::new();
        let height = figure.row(&mut parts, number, ROW_GAP / 2);
        figure.picture(&parts, 0..height + ROW_GAP)
    };
    html! { @for number in 0..figure.rows() { (row(number)) } }
}

/// The names and values that a figure has for a student, without the lengths of strings.
pub fn values(view: View<'_>) -> Vec<(String, ValueText)> {
    let fields = Figure::new(view, view.extent(), Blank::Bytes, PAPER_CELL).fields;
    fields
        .into_iter()
        .filter(|field| !field.is_prefix && !field.value.is_empty())
        .map(|field| (field.name, field.value))
        .collect()
}

/// Draws a whole figure for a page in HTML, at most `max_ratio` times as high as it is wide. A long message gets wider
/// cells, with which the page shows everything smaller.
pub fn draw_within(view: View<'_>, max_ratio: f64) -> Markup {
    let mut figure = Figure::new(view, view.extent(), Blank::Nothing, PAPER_CELL);
    loop {
        let (parts, bottom) = figure.with_legend();
        let lines = LEGEND_Y - 20..bottom;
        if lines.len() as f64 <= max_ratio * (figure.right() - MARGIN) as f64 {
            return figure.picture(&parts, lines);
        }
        figure.cell += 4;
    }
}

struct Figure<'v> {
    view: View<'v>,
    hidden: HiddenBytes,
    /// The offsets of its bytes, as nodes have them.
    extent: Range<usize>,
    /// In the order of their bytes.
    fields: Vec<Field>,
    blank: Blank,
    /// The width of a byte.
    cell: usize,
}

impl<'v> Figure<'v> {
    fn new(view: View<'v>, extent: Range<usize>, blank: Blank, cell: usize) -> Figure<'v> {
        let mut figure =
            Figure { view, hidden: HiddenBytes::of(view), extent, fields: Vec::new(), blank, cell };
        if blank != Blank::Labels {
            figure.add_fields();
        }
        figure
    }

    fn add_fields(&mut self) {
        let view = self.view;
        // The depths and the names of the current line's ancestors.
        let mut ancestors: Vec<(usize, String)> = Vec::new();
        let around_part = view.part.and_then(|part| view.tree.ancestors(part).next());
        let outer_name = around_part.map_or("", |parent| &view.tree.field_of(&view.tree.nodes[parent]).name);
        // Whoever has to write the bytes needs all of a value.
        let options = Options { full_values: self.blank == Blank::Bytes, ..Options::default() };
        for line in Lines::new(view, &options, None) {
            ancestors.retain(|(depth, _)| *depth < line.depth);
            let name = name(view, &line, ancestors.last().map_or(outer_name, |(_, name)| name));
            ancestors.push((line.depth, name.clone()));
            // What is decompressed from its bytes has other offsets.
            if line.leaf && !line.bytes.is_empty() && self.extent.contains(&(line.bytes.start as usize)) {
                self.add_field(&line, name);
            }
            if self.fields.last().is_some_and(|last| last.bytes.end >= self.extent.len()) {
                return;
            }
        }
    }

    fn add_field(&mut self, line: &Line, name: String) {
        let (node, region) = (&self.view.tree.nodes[line.node], line.region);
        let mut bytes = line.bytes.start as usize..line.bytes.end as usize;
        let first = self.extent.start;
        if matches!(node.kind(), Kind::String | Kind::Bytes | Kind::VarintBytes)
            && !self.hidden.contains(bytes.start)
        {
            // An empty value is only its prefix.
            let content = node.content(self.view.data());
            if !content.is_empty() {
                self.fields.push(Field {
                    bytes: bytes.start - first..content.start - first,
                    region,
                    name: format!("{name} length"),
                    value: ValueText::of(&content.len().to_string()),
                    is_prefix: true,
                    is_given: false,
                });
                bytes = content;
            }
        }
        let bytes = bytes.start - first..bytes.end - first;
        let is_given = self.blank == Blank::Bytes && is_given(self.view, line.node);
        let value = match node.kind() {
            _ if is_given => ValueText::default(),
            // Base64 is not what is to be practiced.
            Kind::Uuid if self.blank == Blank::Bytes => {
                ValueText::of(&format!("0x{}", hex::digits(node.bytes(self.view.data()))))
            }
            _ => value(self.view, line),
        };
        self.fields.push(Field { bytes, region, name, value, is_prefix: false, is_given });
    }

    fn rows(&self) -> usize {
        self.extent.len().div_ceil(ROW)
    }

    /// Draws the legend and all rows. Also returns the place of a further row.
    fn with_legend(&self) -> (Vec<Markup>, usize) {
        let mut parts = self.legend();
        let mut y = TOP;
        for number in 0..self.rows() {
            y += self.row(&mut parts, number, y) + ROW_GAP;
        }
        (parts, y)
    }

    /// An element for HTML with the parts between two heights, and without margins.
    fn picture(&self, parts: &[Markup], heights: Range<usize>) -> Markup {
        // The outlines of the boxes reach beyond them.
        let view_box = format!("{MARGIN} {} {} {}", heights.start, self.right() + 2 - MARGIN, heights.len());
        html! { svg viewBox=(view_box) { @for part in parts { (part) } } "\n" }
    }

    /// Draws the row with a number, from `y` down. Returns its height.
    fn row(&self, parts: &mut Vec<Markup>, number: usize, y: usize) -> usize {
        let row = number * ROW..self.extent.len().min((number + 1) * ROW);
        let first = self.fields.partition_point(|field| field.bytes.end <= row.start);
        let in_row = self.fields[first..].iter().take_while(|field| field.bytes.start < row.end);
        let boxes = Vec::from_iter(in_row.map(|field| FieldBox::new(field, number, self.cell)));
        let label_lines = boxes.iter().map(|one| one.label.len()).max().unwrap_or(0);
        // A label must not touch the outline of its cells.
        let (cell_height, hex_line) = match self.blank {
            Blank::Bytes => (ROOM_FOR_BYTES, ROOM_FOR_BYTES + 2 * PADDING),
            Blank::Nothing | Blank::Labels => (HEX_LINE, HEX_LINE),
        };
        let labels = if self.blank == Blank::Labels { ROOM_FOR_LABELS } else { label_lines * LABEL_LINE + 4 };
        let height = hex_line + labels;
        parts.push(html! { text.dim x=(MARGIN) y=(y + 25) { (self.offset(row.start)) } });
        parts.extend(boxes.iter().map(|one| self.field_box(one, y, height, hex_line)));
        for place in row {
            if self.blank != Blank::Nothing {
                parts.push(
                    html! { rect.cell x=(self.left(place)) y=(y) width=(self.cell) height=(cell_height) {} },
                );
            }
            if self.blank != Blank::Bytes
                || boxes.iter().any(|one| one.field.is_given && one.bytes.contains(&place))
            {
                parts.push(self.byte(place, y + (cell_height - HEX_LINE) / 2));
            }
        }
        height
    }

    /// The offset of the byte at a place of the figure. The column has no room for the codec of decompressed bytes.
    fn offset(&self, place: usize) -> String {
        let at = (self.extent.start + place) as u32;
        let offset = match self.view.tree.buffer_at(at) {
            Some(buffer) => buffer.place_of(at).into(),
            None => self.view.tree.origin + u64::from(at),
        };
        format!("{offset:04x}")
    }

    /// The byte at a place in hex, with the marks of a mistake or a repair.
    fn byte(&self, place: usize, y: usize) -> Markup {
        let class_of = |emphasis| match emphasis {
            Emphasis::Wrong => Some("wrong"),
            Emphasis::Changed => Some("changed"),
            Emphasis::Misread => None,
        };
        let (marks, at) = (self.view.marks, self.extent.start + place);
        let mark = marks.at(at as u32).and_then(class_of);
        let gap_before = marks.before(at as u32).and_then(class_of);
        let gap_after =
            if at + 1 == self.extent.end { marks.before(at as u32 + 1).and_then(class_of) } else { None };
        let digits = if self.hidden.contains(at) {
            "**".to_owned()
        } else {
            hex::digits(self.view.data().slice(at..at + 1))
        };
        let x = self.left(place);
        html! {
            @if let Some(class) = mark { rect.mark.(class) x=(x + 16) y=(y + 3) width=(self.cell - 32) height=(HEX_LINE - 5) {} }
            @for (class, edge) in [(gap_before, x), (gap_after, x + self.cell)] {
                @if let Some(class) = class { rect.mark.(class) x=(edge - 5) y=(y) width="10" height=(HEX_LINE) {} }
            }
            text.hex.marked[mark.is_some()] x=(x + self.cell / 2) y=(y + 28) { (digits) }
        }
    }

    /// The box of a field in a row, with its label below the line for the bytes.
    fn field_box(
        &self,
        FieldBox { field, bytes, label }: &FieldBox<'_>,
        y: usize,
        height: usize,
        hex_line: usize,
    ) -> Markup {
        let (x, width, room) = (self.left(bytes.start), bytes.len() * self.cell, room(bytes, self.cell));
        let class = if self.blank == Blank::Nothing { class(field.region) } else { "plain" };
        html! {
            g {
                title { (Escaped(&field.name)) }
                rect.mark.field.(class).prefix[field.is_prefix] x=(x) y=(y) width=(width) height=(height) {}
                @for (index, line) in label.iter().enumerate() {
                    // A line that nearly fills its box gets a fixed length, so that it fits in a wider font too.
                    @let length = Some(label::width(line)).filter(|length| length * 5 > room * 4);
                    text.label x=(x + width / 2) y=(y + hex_line + 12 + index * LABEL_LINE)
                        textLength=[length.map(|length| length.min(room))]
                        lengthAdjust=[length.map(|_| "spacingAndGlyphs")] { (Escaped(line)) }
                }
            }
        }
    }

    /// The left edge of the byte at a place.
    fn left(&self, place: usize) -> usize {
        MARGIN + OFFSETS + place % ROW * self.cell
    }

    /// The right edge of a row.
    fn right(&self) -> usize {
        self.left(0) + ROW * self.cell
    }

    /// The names of the regions that the fields have.
    fn legend(&self) -> Vec<Markup> {
        let mut parts = Vec::new();
        let mut x = self.left(0);
        for region in Region::ALL {
            if self.fields.iter().any(|field| field.region == region) {
                let width = (region.name().len() + 3) * LETTER;
                parts.push(html! {
                    rect.mark.(class(region)) x=(x) y=(LEGEND_Y - 17) width=(width) height="24" {}
                    text.label x=(x + width / 2) y=(LEGEND_Y) { (region.name()) }
                });
                x += width + 2 * LETTER;
            }
        }
        if self.cell >= SLIDE_CELL || x + label::width(ABOUT_LENGTHS) <= self.right() {
            parts.push(html! { text.label.dim.aside x=(self.right()) y=(LEGEND_Y) { (ABOUT_LENGTHS) } });
        }
        parts
    }
}

/// Whether the bytes of a node cannot be worked out by hand: a checksum, compressed data, a float, or Protocol Buffers.
fn is_given(view: View<'_>, index: usize) -> bool {
    let node = &view.tree.nodes[index];
    let is_compressed = |buffer: &Buffer| {
        let compressed = &view.tree.nodes[buffer.node as usize];
        (compressed.start()..compressed.stop()).contains(&node.start())
    };
    node.is_builtin(builtin::CRC_32C)
        || node.is_builtin(builtin::CRC_32)
        || matches!(node.kind(), Kind::Float | Kind::LittleFloat | Kind::Protobuf | Kind::ProtobufTag)
        || view.tree.buffers.iter().any(is_compressed)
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
    fn new(field: &'f Field, row: usize, cell: usize) -> FieldBox<'f> {
        let bytes = field.part_in(row);
        let (widest, room) = (field.widest_part(), room(&bytes, cell));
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
}

/// The width for the label of some bytes, in pixels.
fn room(bytes: &Range<usize>, cell: usize) -> usize {
    bytes.len() * cell - 2 * PADDING
}

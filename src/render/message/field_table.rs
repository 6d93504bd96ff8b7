//! The table view, which is also the annotated one on a terminal: offset, bytes, name and value, and of type and doc where they fit.
//!
//! ```text
//! 0023  02                       TopicData             1 element
//! 0024  07|6f 72 64 65 72 73       Name                "orders"
//! ```
//!
//! It cannot be read back. `input/text/field_table.rs` recognizes it by these columns, and refuses it.

use std::borrow::Cow;
use std::cell::Cell;
use std::io;

use super::emphasis::Emphasis;
use super::field_bytes::{FieldBytes, ROW, margin, shown_len};
use super::field_rows::{FieldRow, FieldRows, RowKind, name_role};
use super::tree::{FLUSH_AT, Piece};
use crate::render::fit::{append_truncated, columns, pad, pad_from, wrap};
use crate::render::theme::{Role, Sink, Text, Theme};
use crate::render::{Docs, Options, View, shortened};

/// The number of rows that decide the widths of the columns. A large message is not kept in memory for that.
const MEASURED_ROWS: usize = 500;
/// The columns between two cells, and those of a level of the indent.
const GAP: usize = 2;
/// The width of the column of bytes, with its gap.
const BYTES: usize = 3 * ROW - 1 + GAP;
/// Names leave this much room for values: an int64 with a short meaning, or a uuid.
const LEAST_VALUE: usize = 26;
/// The widths beyond which a column does not grow. That of values is enough for a timestamp with its date.
const MOST_NAME: usize = 36;
const MOST_VALUE: usize = 40;
const MOST_TYPE: usize = 20;
/// Less of a doc says nothing.
const LEAST_DOC: usize = 32;
/// A truncated value keeps its first word up to this width, which is that of the longest number.
const FIRST_WORD: usize = 20;
/// A long name is not shortened to less.
const LEAST_NAME: usize = 12;

thread_local! {
    /// The memory of the last message. Most messages have few rows, so that growing it anew would take much of their time.
    /// Values in full can be too large to keep.
    static SPARE: Cell<(Vec<FieldRow>, Cells)> = Cell::default();
}

/// The text to the right of the bytes of a row, and the parts that it is made from.
#[derive(Default)]
struct Cells {
    text: Text,
    /// The indent of further lines.
    below: Text,
    value: Text,
    mark: Text,
}

/// Passes the rows of a message, of a section of it, or of a piece of a log file to a sink.
pub fn draw(
    sink: Sink<'_>,
    view: View<'_>,
    options: &Options,
    theme: &Theme,
    piece: Option<Piece>,
) -> io::Result<()> {
    let margin = margin(view);
    let mut table = Table {
        view,
        options,
        theme,
        sink,
        bytes: FieldBytes::new(view, theme),
        margin,
        room: options.width.saturating_sub(margin + BYTES).max(LEAST_VALUE),
        text: Text::with_capacity(FLUSH_AT / 4),
    };
    let mut rows = FieldRows::new(view, options, piece);
    let (mut waiting, mut cells) = SPARE.take();
    let mut layout = None;
    while let shown @ [_, ..] = read_shown(&mut rows, &mut waiting) {
        let layout = *layout.get_or_insert_with(|| table.measure(shown));
        shown.iter().try_for_each(|row| table.row(row, &mut cells, layout))?;
    }
    if !options.full_values {
        SPARE.set((waiting, cells));
    }
    (table.sink)(&table.text)
}

/// Reads as many rows as are measured, into the memory of earlier ones.
fn read_shown<'m>(rows: &mut FieldRows<'_>, memory: &'m mut Vec<FieldRow>) -> &'m [FieldRow] {
    let mut count = 0;
    while count < MEASURED_ROWS {
        if count == memory.len() {
            memory.push(FieldRow::default());
        }
        if !rows.read(&mut memory[count]) {
            break;
        }
        count += usize::from(memory[count].kind != RowKind::Implied);
    }
    &memory[..count]
}

/// Where the columns begin, counted from that of the names.
#[derive(Clone, Copy)]
struct ColumnStarts {
    value: usize,
    type_name: Option<usize>,
    doc: Option<usize>,
}

struct Table<'t> {
    view: View<'t>,
    options: &'t Options,
    theme: &'t Theme,
    sink: Sink<'t>,
    bytes: FieldBytes<'t>,
    /// The column of the first byte.
    margin: usize,
    /// The columns to the right of the bytes.
    room: usize,
    text: Text,
}

impl Table<'_> {
    fn measure(&self, rows: &[FieldRow]) -> ColumnStarts {
        let widest = |width: &dyn Fn(&FieldRow) -> usize| {
            rows.iter().filter(|row| row.kind == RowKind::Field).map(width).max().unwrap_or(0)
        };
        let names = widest(&|row| self.indent(row) + columns(row.name.as_bytes())).min(MOST_NAME);
        let values = widest(&|row| columns(row.value.as_bytes())).min(MOST_VALUE);
        let types = widest(&|row| columns(row.type_name(self.view).as_bytes())).min(MOST_TYPE);
        let value = (names + GAP).min(self.room - values.min(LEAST_VALUE));
        let type_name = value + values + GAP;
        let doc = type_name + types + GAP;
        let has_docs = self.options.docs == Docs::Short && doc + LEAST_DOC <= self.room;
        ColumnStarts {
            value,
            type_name: (type_name + types <= self.room).then_some(type_name),
            doc: has_docs.then_some(doc),
        }
    }

    fn indent(&self, row: &FieldRow) -> usize {
        (GAP * row.indent).min((self.room - LEAST_VALUE) / GAP * GAP)
    }

    /// Writes as many lines as the bytes or the text of a row need.
    fn row(&mut self, row: &FieldRow, cells: &mut Cells, layout: ColumnStarts) -> io::Result<()> {
        let remark = self.bytes.remark(row.bytes.clone());
        self.cells(cells, row, remark, layout);
        let cells = &cells.text;
        let content = row.content(self.view, &self.bytes.hidden);
        let end = row.bytes.start + shown_len(row.bytes.len(), self.options.full_values) as u32;
        let mut starts = (row.bytes.start..end).step_by(ROW);
        let mut lines_of_cells = cells.rows();
        loop {
            let start = starts.next();
            let line_of_cells = lines_of_cells.next();
            if start.is_none() && line_of_cells.is_none() {
                return Ok(());
            }
            let (begin, text) = (self.text.len(), &mut self.text);
            if let Some(start) = start {
                // Only the first line has an offset, which shows where a field begins.
                if start == row.bytes.start {
                    self.bytes.offset(text, start);
                }
                pad_from(text, begin, self.margin);
                let stop = end.min(start + ROW as u32);
                self.bytes.hex(text, start..stop, content, |at| self.bytes.role(at, row.line.region));
                if stop == end && end < row.bytes.end {
                    text.extend_from_slice(" \u{2026}".as_bytes());
                }
            }
            if let Some(line_of_cells) = line_of_cells {
                pad_from(text, begin, self.margin + BYTES);
                text.copy(cells, line_of_cells);
            }
            self.text.push(b'\n');
            if self.text.len() >= FLUSH_AT {
                (self.sink)(&self.text)?;
                self.text.clear();
            }
        }
    }

    /// Writes the text to the right of the bytes. It is one line, unless something is wanted in full or a mark is long.
    fn cells(
        &self,
        cells: &mut Cells,
        row: &FieldRow,
        remark: Option<(Emphasis, &str)>,
        layout: ColumnStarts,
    ) {
        let Cells { text, below, value, mark } = cells;
        [&mut *text, value, mark].into_iter().for_each(Text::clear);
        below.resize(self.indent(row) + GAP, b' ');
        text.resize(self.indent(row), b' ');
        self.theme.paint(text, name_role(self.view, &row.line), &self.name(row));

        if let Some((emphasis, words)) = remark {
            mark.push(b' ');
            self.theme.paint(mark, emphasis.of_value(), words);
        }
        let column = if row.kind == RowKind::Field { layout.value } else { 0 };
        row.paint_value(value, self.view, self.theme);
        self.value(text, value, mark, column);
        if row.kind == RowKind::Field {
            self.cell(text, value, layout.type_name, row.type_name(self.view), layout.doc);
        }
        self.cell(text, value, layout.doc, &row.line.summary, None);
        wrap(text, 0, self.room, below);

        let doc = if self.options.docs == Docs::Full { row.line.long_remark() } else { Cow::Borrowed("") };
        if !doc.is_empty() && *doc != *row.value {
            text.push(b'\n');
            let begin = text.len();
            text.copy(below, 0..below.len());
            self.theme.paint(text, Role::Doc, &doc);
            wrap(text, begin, self.room, below);
        }
    }

    /// The name, shortened if it would leave no room for the value.
    fn name<'r>(&self, row: &'r FieldRow) -> Cow<'r, str> {
        if row.value.is_empty() || self.options.full_values {
            return Cow::Borrowed(&row.name);
        }
        let room = self.room - self.indent(row) - GAP;
        // No character has more columns than bytes.
        if row.name.len() + row.value.len() + GAP <= room {
            return Cow::Borrowed(&row.name);
        }
        let is_too_long = columns(row.name.as_bytes()) + columns(row.value.as_bytes()) > room;
        match row.line.index {
            // The key of an element says more than its type.
            Some(index) if row.kind == RowKind::Heading && is_too_long => Cow::Owned(format!("[{index}]")),
            _ => shortened(&row.name, room.saturating_sub(least_width(row.value.as_bytes())).max(LEAST_NAME)),
        }
    }

    /// Appends a value and its mark to a name. It leaves its column if that saves it from being truncated.
    fn value(&self, text: &mut Text, value: &Text, mark: &Text, column: usize) {
        if value.is_empty() {
            return text.copy(mark, 0..mark.len());
        }
        let name = columns(text);
        let after_name = name + GAP;
        let column = if name < column { column } else { after_name };
        let room = self.room.saturating_sub(columns(mark));
        let has_match = || value.runs(0..value.len()).any(|(role, _)| role == Some(Role::Match));
        match room.checked_sub(columns(value)) {
            Some(last_start) if last_start >= after_name.min(column) => {
                pad(text, column.min(last_start));
                text.copy(value, 0..value.len());
            }
            _ if self.options.full_values || has_match() => {
                pad(text, after_name);
                text.copy(value, 0..value.len());
            }
            _ => {
                let least = least_width(value);
                let start = column.min(room.saturating_sub(least).max(after_name));
                pad(text, start);
                append_truncated(text, value, room.saturating_sub(start).max(least));
            }
        }
        text.copy(mark, 0..mark.len());
    }

    /// Appends a type or a doc, if the table has its column and no long value has taken it. `next` is the column after it,
    /// and `cell` is overwritten.
    fn cell(
        &self,
        text: &mut Text,
        cell: &mut Text,
        column: Option<usize>,
        words: &str,
        next: Option<usize>,
    ) {
        let Some(column) = column else { return };
        if words.is_empty() || columns(text) + GAP > column {
            return;
        }
        cell.clear();
        self.theme.paint(cell, Role::Doc, words);
        pad(text, column);
        append_truncated(text, cell, next.map_or(self.room, |next| next - GAP) - column);
    }
}

/// The columns that a value needs for its first word, a space and an ellipsis.
fn least_width(value: &[u8]) -> usize {
    let first_word = value.split(|byte| *byte == b' ').next().unwrap_or_default();
    columns(value).min(columns(first_word).min(FIRST_WORD) + 2)
}

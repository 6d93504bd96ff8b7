//! The lines of records as a terminal shows them: in columns, below a header.

use std::io::{self, Write};

use crate::render::fit::columns;
use crate::render::message::region::Region;
use crate::render::message::value_roles::marked;
use crate::render::theme::{Role, Text, Theme};

/// A column of the table.
struct RecordColumn {
    title: &'static str,
    role: Option<Role>,
    is_number: bool,
    is_searched: bool,
    /// The greatest width to which its cells are padded. A single long key must not push all values aside.
    widest: usize,
}

const COLUMNS: [RecordColumn; 6] = [
    RecordColumn { title: "#", role: Some(Role::Location), is_number: true, is_searched: false, widest: 20 },
    RecordColumn {
        title: "time",
        role: Some(Role::Location),
        is_number: false,
        is_searched: false,
        widest: 30,
    },
    RecordColumn { title: "partition", role: None, is_number: false, is_searched: false, widest: 60 },
    RecordColumn { title: "offset", role: None, is_number: true, is_searched: false, widest: 20 },
    RecordColumn {
        title: "key",
        role: Some(Role::Region(Region::Record)),
        is_number: false,
        is_searched: true,
        widest: 40,
    },
    RecordColumn { title: "value, headers", role: None, is_number: false, is_searched: true, widest: 0 },
];

/// The number of rows that are held back, so that their columns have the same widths.
const HELD_ROWS: usize = 200;
/// The maximum size of these rows in bytes.
const HELD_BYTES: usize = 1 << 20;

/// Writes rows of escaped text. Without a terminal, they only get colors.
pub(super) struct RecordTable {
    theme: Theme,
    is_aligned: bool,
    has_header: bool,
    widths: [usize; COLUMNS.len()],
    rows: Vec<Vec<String>>,
    held_bytes: usize,
}

impl RecordTable {
    /// Returns `None` if the theme has neither colors nor a terminal.
    pub fn new(theme: Theme) -> Option<RecordTable> {
        if !theme.changes_text() {
            return None;
        }
        Some(RecordTable {
            is_aligned: theme.width().is_some(),
            theme,
            has_header: false,
            widths: COLUMNS.map(|column| column.title.len()),
            rows: Vec::new(),
            held_bytes: 0,
        })
    }

    /// Adds a row with a cell for each column.
    pub fn push(&mut self, out: &mut dyn Write, row: Vec<String>) -> io::Result<()> {
        for ((cell, column), width) in row.iter().zip(&COLUMNS).zip(&mut self.widths) {
            let needed = columns(cell.as_bytes());
            if needed <= column.widest {
                *width = needed.max(*width);
            }
            self.held_bytes += cell.len();
        }
        self.rows.push(row);
        if self.rows.len() < HELD_ROWS && self.held_bytes < HELD_BYTES {
            return Ok(());
        }
        self.flush(out)
    }

    /// Writes the rows that were held back.
    pub fn flush(&mut self, out: &mut dyn Write) -> io::Result<()> {
        let mut text = Text::new();
        if self.is_aligned && !self.has_header && !self.rows.is_empty() {
            self.has_header = true;
            for (index, column) in COLUMNS.iter().enumerate() {
                self.cell(&mut text, index, column.title, Some(Role::Heading));
            }
        }
        for row in std::mem::take(&mut self.rows) {
            for (index, cell) in row.iter().enumerate() {
                self.cell(&mut text, index, cell, COLUMNS[index].role);
            }
        }
        self.held_bytes = 0;
        self.theme.write(out, &text)
    }

    /// Writes a cell, and the space or the line break after it.
    fn cell(&self, text: &mut Text, index: usize, cell: &str, role: Option<Role>) {
        let is_last = index + 1 == COLUMNS.len();
        let mut padding = String::new();
        if self.is_aligned && !is_last {
            padding = " ".repeat(self.widths[index].saturating_sub(columns(cell.as_bytes())));
        }
        let (before, after) = if COLUMNS[index].is_number { (&*padding, "") } else { ("", &*padding) };
        text.extend_from_slice(before.as_bytes());
        let search = if COLUMNS[index].is_searched && role != Some(Role::Heading) {
            self.theme.search()
        } else {
            None
        };
        self.theme.paint_spans(text, &marked(cell, role, search));
        text.extend_from_slice(after.as_bytes());
        text.push(if is_last { b'\n' } else { b' ' });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn written(theme: Theme, rows: &[&str]) -> String {
        let (mut table, mut out) = (RecordTable::new(theme).unwrap(), Vec::new());
        for row in rows {
            table.push(&mut out, row.splitn(6, ' ').map(str::to_owned).collect()).unwrap();
        }
        table.flush(&mut out).unwrap();
        table.flush(&mut out).unwrap();
        String::from_utf8(out).unwrap()
    }

    #[test]
    fn a_terminal_gets_a_header_and_columns() {
        let long = format!("#13 2.5 orders-0 9 {} x", "k".repeat(41));
        let rows = ["#3 0.5 orders-0 7 日本 a b", "#12 1.5 payments-10 1234567 null c", &long];
        let expected = [
            "  # time partition    offset key  value, headers",
            " #3 0.5  orders-0          7 日本 a b",
            "#12 1.5  payments-10 1234567 null c",
            &format!("#13 2.5  orders-0          9 {} x", "k".repeat(41)),
        ];
        let terminal = Theme::plain().fitted(Some(80));
        assert_eq!(Vec::from_iter(written(terminal.clone(), &rows).lines()), expected);
        assert_eq!(written(terminal, &[]), "");
    }

    #[test]
    fn a_pipe_gets_neither() {
        assert!(RecordTable::new(Theme::plain()).is_none());
        let colored = written(Theme::colored(), &["#3 0.5 orders-0 7 k v"]);
        assert!(colored.lines().count() == 1 && colored.contains(" orders-0 7 "), "{colored}");
    }
}

//! Lines of cells as a table: in columns, below a header.

use crate::render::fit::columns;
use crate::render::message::value_roles::split_at_matches;
use crate::render::theme::{Role, Text, Theme};

/// What separates the cells of a line. They must be escaped, so that they cannot contain it.
pub(crate) const SEPARATOR: u8 = b'\t';

/// The number of rows that are held back, so that their columns have the same widths.
const HELD_ROWS: usize = 200;
/// The maximum size of these rows in bytes.
const HELD_BYTES: usize = 1 << 20;

/// A column of the table.
pub(crate) struct Heading {
    pub title: String,
    pub role: Option<Role>,
    pub is_number: bool,
    pub is_searched: bool,
    /// The greatest width to which its cells are padded. A single long key must not push all values aside.
    pub widest: usize,
}

impl Heading {
    /// A column of plain text.
    pub fn new(title: &str, widest: usize) -> Heading {
        Heading { title: title.to_owned(), role: None, is_number: false, is_searched: false, widest }
    }
}

/// Lays out lines of cells.
pub(crate) struct Aligned {
    headings: Vec<Heading>,
    theme: Theme,
    /// Whether it has a header and columns. Otherwise the cells only get colors.
    is_aligned: bool,
    has_header: bool,
    widths: Vec<usize>,
    /// The cells that are held back, and the end and the width of each.
    held: Vec<u8>,
    cells: Vec<(usize, usize)>,
}

impl Aligned {
    pub fn new(headings: Vec<Heading>, theme: Theme, is_aligned: bool) -> Aligned {
        let widths = headings.iter().map(|heading| columns(heading.title.as_bytes())).collect();
        Aligned {
            headings,
            theme,
            is_aligned,
            has_header: false,
            widths,
            held: Vec::new(),
            cells: Vec::new(),
        }
    }

    /// Takes the line that begins at `start` out of a text. Appends the lines that are no longer held back.
    pub fn take_line(&mut self, text: &mut Vec<u8>, start: usize) {
        let Some(line) = text[start..].strip_suffix(b"\n") else { return };
        let mut cells = line.splitn(self.headings.len(), |byte| *byte == SEPARATOR);
        for (heading, width) in self.headings.iter().zip(&mut self.widths) {
            let cell = cells.next().unwrap_or_default();
            let needed = if !self.is_aligned || cell.is_ascii() { cell.len() } else { columns(cell) };
            if needed <= heading.widest {
                *width = needed.max(*width);
            }
            self.held.extend_from_slice(cell);
            self.cells.push((self.held.len(), needed));
        }
        text.truncate(start);
        if self.cells.len() >= HELD_ROWS * self.headings.len() || self.held.len() >= HELD_BYTES {
            self.flush(text);
        }
    }

    /// Appends the lines that were held back.
    pub fn flush(&mut self, out: &mut Vec<u8>) {
        let needs_header = self.is_aligned && !self.has_header && !self.cells.is_empty();
        self.has_header |= needs_header;
        self.theme.append(out, |text| {
            for (index, Heading { title, .. }) in
                self.headings.iter().enumerate().take_while(|_| needs_header)
            {
                self.cell(text, index, title.as_bytes(), columns(title.as_bytes()), Some(Role::Heading));
            }
            let mut start = 0;
            for ((end, width), index) in self.cells.iter().zip((0..self.headings.len()).cycle()) {
                self.cell(text, index, &self.held[start..*end], *width, self.headings[index].role);
                start = *end;
            }
        });
        self.held.clear();
        self.cells.clear();
    }

    /// Writes a cell that takes `width` columns, and the space or the line break after it.
    fn cell(&self, text: &mut Text, index: usize, cell: &[u8], width: usize, role: Option<Role>) {
        let heading = &self.headings[index];
        let is_last = index + 1 == self.headings.len();
        let padding = if self.is_aligned { self.widths[index].saturating_sub(width) } else { 0 };
        let pad = |text: &mut Text| {
            let end = text.len() + padding;
            text.resize(end, b' ');
        };
        if heading.is_number {
            pad(text);
        }
        if self.theme.changes_text() {
            let search =
                if heading.is_searched && role != Some(Role::Heading) { self.theme.search() } else { None };
            let paint = |role: Option<Role>, piece: &str| self.theme.paint_span(text, role, piece);
            split_at_matches(&String::from_utf8_lossy(cell), role, search, paint);
        } else {
            text.extend_from_slice(cell);
        }
        if !heading.is_number && !is_last {
            pad(text);
        }
        text.push(if is_last { b'\n' } else { b' ' });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn written(theme: Theme, is_aligned: bool, rows: &[&str]) -> String {
        let number = Heading { is_number: true, role: Some(Role::Location), ..Heading::new("#", 20) };
        let headings =
            vec![number, Heading::new("partition", 60), Heading::new("key", 40), Heading::new("value", 0)];
        let mut table = Aligned::new(headings, theme, is_aligned);
        let mut out = Vec::new();
        for row in rows {
            let start = out.len();
            out.extend(row.replacen(' ', "\t", 3).bytes().chain(*b"\n"));
            table.take_line(&mut out, start);
        }
        table.flush(&mut out);
        table.flush(&mut out);
        String::from_utf8(out).unwrap()
    }

    #[test]
    fn a_terminal_gets_a_header_and_columns() {
        let long = format!("#13 orders-0 {} x", "k".repeat(41));
        let rows = ["#3 orders-0 日本 a b", "#12 payments-10 null c", &long];
        let expected = [
            "  # partition   key  value",
            " #3 orders-0    日本 a b",
            "#12 payments-10 null c",
            &format!("#13 orders-0    {} x", "k".repeat(41)),
        ];
        let terminal = Theme::plain().fitted(Some(80));
        assert_eq!(Vec::from_iter(written(terminal.clone(), true, &rows).lines()), expected);
        assert_eq!(written(terminal, true, &[]), "");
    }

    #[test]
    fn a_pipe_gets_neither() {
        assert_eq!(
            written(Theme::plain(), false, &["#3 orders-0 k v", "#12 a k v"]),
            "#3 orders-0 k v\n#12 a k v\n"
        );
        let colored = written(Theme::colored(), false, &["#3 orders-0 k v"]);
        assert!(colored.lines().count() == 1 && colored.contains(" orders-0 k "), "{colored}");
    }
}

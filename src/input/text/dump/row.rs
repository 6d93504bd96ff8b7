//! Rows of a dump within other text: after a log prefix, in a table, or in debugger output.
//!
//! The end of the bytes cannot be determined from a single row, as the characters after them may look like
//! hex. A row therefore lists the possible ends, and the offset of the next row selects one.

use super::cells::{CHARACTER_WIDTH, Cell, Notation};
use super::margin::Margin;
use super::shown::is_picture_after;
use crate::input::text::place::Piece;

/// The common layout of the rows of a dump.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Shape {
    notation: Notation,
    is_prefixed: bool,
    is_marked: bool,
}

/// The parts of a row.
#[derive(Clone, Copy, Debug)]
pub(super) struct Row<'a> {
    pub(super) margin: Margin<'a>,
    pub(super) notation: Notation,
    /// The text from the first cell on.
    pub(super) body: Piece<'a>,
    /// The maximum number of bytes in the row, apart from spaces at the end of a row of characters.
    pub(super) most: usize,
    /// The column at which its last cell ends.
    cells_end: usize,
}

/// The characters used as vertical lines in tables.
pub(super) const BARS: [char; 4] = ['|', '│', '┊', '¦'];

impl<'a> Row<'a> {
    /// Finds the [evident](Row::evident) row in a line.
    pub(super) fn of(line: Piece<'a>) -> Option<Row<'a>> {
        Margin::all(line).find_map(Row::evident)
    }

    /// Reads a row that needs no other to be recognized, since signs or spaces set off its offset.
    pub(super) fn evident(margin: Margin<'a>) -> Option<Row<'a>> {
        let Margin { is_prefixed, is_marked, rest, .. } = margin;
        let body = rest.trim_start();
        if body.text.chars().all(|c| c == ' ' || BARS.contains(&c)) {
            return margin.may_be_final.then_some(Row::empty(margin, Notation::Hex, body));
        }
        let gap = body.at - rest.at;
        if gap == 0 {
            return None;
        }
        if is_prefixed && is_marked && rest.text.starts_with('\t') && !body.text.starts_with("0x") {
            return Some(Row::new(margin, Notation::Tabbed, body)).filter(|row| row.most > 0);
        }
        // An offset without punctuation is only accepted with the white space that dump tools print.
        let width = margin.width();
        let is_single = Notation::Hex.cells(body).next()?.size() == 1;
        let is_spaced = (width >= 6 && !margin.is_behind) || (width >= 4 && gap >= 2);
        let is_address = is_prefixed && width >= 8 && gap >= 2;
        if !(is_marked || is_address || (is_single && is_spaced)) {
            return None;
        }
        // Without as many characters after them, `00000010` may also be hex.
        let bits = Row::new(margin, Notation::Bits, body);
        let has_bits = (1..=bits.most).contains(&bits.after_cells().text.trim().len());
        Some(if has_bits { bits } else { Row::new(margin, Notation::Hex, body) })
    }

    /// Reads a row in a notation that only the offsets of its neighbors can confirm.
    pub(super) fn in_notation(margin: Margin<'a>, notation: Notation) -> Option<Row<'a>> {
        let rest = margin.rest;
        if rest.text.trim().is_empty() {
            return Some(Row { most: 0, ..Row::new(margin, notation, rest) });
        }
        if !rest.text.starts_with(char::is_whitespace) {
            return None;
        }
        let row = match notation {
            // The cells have their places, since a space is a byte too.
            Notation::Characters => {
                let row = Row::new(margin, notation, rest);
                Row { most: rest.text[..row.cells_end].trim_end_matches(' ').len() / CHARACTER_WIDTH, ..row }
            }
            _ => Row::new(margin, notation, rest.trim_start()),
        };
        let after = row.after_cells().text;
        let is_complete = match notation {
            Notation::Hex => row.most > 0,
            _ => after.trim().is_empty() || after.trim_start().starts_with('>'),
        };
        is_complete.then_some(row)
    }

    /// Reads it as bits if it has any. Below other rows of bits, it needs no characters to show that.
    pub(super) fn or_bits(self) -> Row<'a> {
        let bits = Row::new(self.margin, Notation::Bits, self.body);
        if bits.most > 0 { bits } else { self }
    }

    fn new(margin: Margin<'a>, notation: Notation, body: Piece<'a>) -> Row<'a> {
        let mut row = Row::empty(margin, notation, body);
        (row.most, row.cells_end) = row.ends().last().unwrap_or_default();
        row
    }

    fn empty(margin: Margin<'a>, notation: Notation, body: Piece<'a>) -> Row<'a> {
        Row { margin, notation, body, most: 0, cells_end: 0 }
    }

    fn cells(&self) -> impl Iterator<Item = Cell<'a>> + use<'a> {
        self.notation.cells(self.body)
    }

    fn after_cells(&self) -> Piece<'a> {
        self.after(self.cells_end)
    }

    pub(super) fn shape(&self) -> Shape {
        Shape {
            notation: self.notation,
            is_prefixed: self.margin.is_prefixed,
            is_marked: self.margin.is_marked,
        }
    }

    /// Whether the offset differs from the bytes as tools make it differ: by a sign, a wide space or a width that no
    /// field has. In `00000000 00 12`, all digits may be bytes.
    pub(super) fn is_set_off(&self) -> bool {
        self.margin.is_marked
            || self.margin.is_prefixed
            || self.body.at - self.margin.offset.end() > 1
            || matches!(self.margin.width(), 6 | 7)
    }

    /// Whether the row can have a column of characters that looks like its cells.
    pub(super) fn may_show(&self) -> bool {
        self.notation == Notation::Hex && !self.has_prefixed_words()
    }

    /// Whether it has words such as `0x0012`, which debuggers print in the byte order of the machine.
    pub(super) fn has_prefixed_words(&self) -> bool {
        self.body.text.starts_with("0x") && self.cell_size() > 1
    }

    /// The number of bytes in its first cell. Several may be in little-endian order.
    pub(super) fn cell_size(&self) -> usize {
        self.cells().next().map_or(1, |cell| cell.size())
    }

    /// The number of bytes that its text has, with the spaces at the end of a row of characters.
    pub(super) fn written(&self) -> usize {
        if self.notation == Notation::Characters { self.cells().count() } else { self.most }
    }

    /// Whether the end of a row of characters shows that no editor has removed spaces from it.
    pub(super) fn is_untrimmed(&self) -> bool {
        self.written() > self.most || !self.after_cells().text.trim().is_empty()
    }

    /// Returns the possible ends of the bytes: the number of bytes, and the column relative to the first
    /// byte.
    pub(super) fn ends(&self) -> impl Iterator<Item = (usize, usize)> + use<'a> {
        let start = self.body.at;
        let mut count = 0;
        self.cells().map(move |cell| {
            count += cell.size();
            (count, cell.end - start)
        })
    }

    /// Returns the first of the [ends](Row::ends) with at least `count` bytes.
    pub(super) fn end_at(&self, count: usize) -> Option<(usize, usize)> {
        if count > 0 && count == self.most && self.notation != Notation::Characters {
            return Some((count, self.cells_end));
        }
        self.ends().find(|(found, _)| *found >= count)
    }

    /// Returns the column where its cells end, if it can have `count` bytes before the `next` row.
    pub(super) fn end_before(&self, next: &Row<'_>, count: usize) -> Option<usize> {
        let (found, end) = self.end_at(count)?;
        if found > count {
            return (next.most == 0 && self.is_padded(count)).then_some(end);
        }
        (count == self.most || self.is_apart(end) || is_picture_after(self, count, end)).then_some(end)
    }

    /// Whether it can have `count` bytes and then zeros that fill its last word, as the last row of od has.
    pub(super) fn is_padded(&self, count: usize) -> bool {
        let Some(last) = self.cells().last() else { return false };
        let padding = self.most.saturating_sub(count);
        if !(1..last.size()).contains(&padding) {
            return false;
        }
        let mut word = Vec::new();
        last.push(&mut word);
        let zeros = vec![0; padding];
        word.starts_with(&zeros) || word.ends_with(&zeros)
    }

    /// Whether the text after a column is separated by as much white space as a column of characters.
    pub(super) fn is_apart(&self, column: usize) -> bool {
        let rest = self.after(column).text;
        !self.has_wide_spaces()
            && (rest.starts_with("  ") || rest.trim_start().starts_with(BARS) || rest.starts_with(" >"))
    }

    /// Whether wide spaces are between its cells, as between numbers and the words of `hexdump -x`.
    pub(super) fn has_wide_spaces(&self) -> bool {
        match self.notation {
            Notation::Octal(_) | Notation::Decimal(_) => true,
            _ => {
                self.margin.width() == 7 && self.margin.rest.text.starts_with("    ") && self.cell_size() == 2
            }
        }
    }

    /// Returns the text after a column of the row.
    pub(super) fn after(&self, column: usize) -> Piece<'a> {
        self.body.skip(column)
    }

    /// Appends the first `count` bytes. `turned` says that cells are in little-endian order.
    pub(super) fn push(&self, count: usize, turned: bool, bytes: &mut Vec<u8>) {
        let end = bytes.len() + count;
        bytes.reserve(count);
        let mut cells = self.cells();
        while bytes.len() < end
            && let Some(cell) = cells.next()
        {
            let start = bytes.len();
            cell.push(bytes);
            if turned {
                bytes[start..].reverse();
            }
        }
        // This removes the padding of a word, or restores the spaces at the end of a row of characters.
        bytes.resize(end, b' ');
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(line: &str) -> Option<(&str, usize, Vec<u8>)> {
        let row = Row::of(Piece::whole(line))?;
        let mut bytes = Vec::new();
        row.push(row.most, false, &mut bytes);
        Some((row.margin.offset.text, row.margin.indent, bytes))
    }

    #[test]
    fn rows_in_all_kinds_of_text() {
        for (line, offset, indent, bytes) in [
            ("00000000  00 23  |.#|", "00000000", 0, &[0, 0x23][..]),
            ("\t0x0010:  0023 00  .#.", "0010", 1, &[0, 0x23, 0]),
            ("[tester::#NH4] 0010 | 00 23 | .#", "0010", 0, &[0, 0x23]),
            ("|00000010| 00 23                |.#              |", "00000010", 0, &[0, 0x23]),
            ("│00000010│ 00 23 ┊ 00          │⋄#┊⋄│", "00000010", 0, &[0, 0x23, 0]),
            ("12:00:01.123 DEBUG a.b.C - 00000010: 00 23  .#", "00000010", 0, &[0, 0x23]),
            ("0x7ffe320 <buf+8>:\t0x00\t0x23", "7ffe320", 0, &[0, 0x23]),
            ("0x7ffe320:\t0\t-1\t046\t35 '#'\t00000011", "7ffe320", 0, &[0, 255, 38, 35, 3]),
            ("00000031", "00000031", 0, &[]),
        ] {
            assert_eq!(row(line), Some((offset, indent, bytes.to_vec())), "{line}");
        }
        for line in ["", "hello", "00 23", "in 2024 10 20 people", "12:00:01 10 20", "0x12 + 3", "| a | b |"]
        {
            assert_eq!(row(line), None, "{line}");
        }
    }

    #[test]
    fn ends_are_columns() {
        let row = Row::of(Piece::whole("  0000  00 23  ab")).unwrap();
        assert_eq!(row.ends().collect::<Vec<_>>(), [(1, 2), (2, 5), (3, 9)]);
    }
}

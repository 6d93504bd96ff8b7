//! A few rows of hex with marks under some bytes, as a compiler quotes a line of source code.

use std::collections::BTreeSet;
use std::ops::Range;

use textwrap::core::Word;

use crate::render::fit::columns;
use crate::render::text::hex_byte;
use crate::render::theme::{Role, Text, Theme};
use crate::support::escape;

/// Bytes per row, and the columns of each with the space before it.
const ROW: usize = 16;
const CELL: usize = 3;
/// The maximum number of rows.
const MAX_ROWS: usize = 3;

/// Bytes to quote.
pub(super) struct Excerpt<'e> {
    pub bytes: &'e [u8],
    /// The codec from which they were decompressed.
    pub codec: Option<&'static str>,
    /// The bytes that may be secret.
    pub hidden: Vec<Range<usize>>,
    /// The bytes to mark, each with its sign. An empty range is marked in the gap before its offset.
    pub marked: Vec<(Range<usize>, u8)>,
    /// The number of ranges at the start of `marked` whose rows are shown. Others are marked if they are in these.
    pub wanted: usize,
    /// The role of the marks.
    pub role: Role,
    /// The words for the first range.
    pub label: String,
}

/// Lines with a gutter for offsets.
pub(super) struct Sheet<'s> {
    pub text: Text,
    pub theme: &'s Theme,
    pub width: usize,
    /// The columns of an offset.
    pub gutter: usize,
}

impl Excerpt<'_> {
    /// The columns of its offsets.
    pub fn gutter(&self) -> usize {
        self.offset(self.rows().last().map_or(0, |row| row * ROW)).len()
    }

    fn offset(&self, at: usize) -> String {
        match self.codec {
            Some(codec) => format!("{codec}+{at:04x}"),
            None => format!("{at:04x}"),
        }
    }

    /// The row of a byte. A gap at the very end is in the last one.
    fn row_of(&self, at: usize) -> usize {
        at.min(self.bytes.len().saturating_sub(1)) / ROW
    }

    fn rows_of(&self, range: &Range<usize>) -> [usize; 2] {
        [self.row_of(range.start), self.row_of(range.end.saturating_sub(1).max(range.start))]
    }

    fn rows(&self) -> Vec<usize> {
        let ends = self.marked.iter().take(self.wanted).flat_map(|(range, _)| self.rows_of(range));
        BTreeSet::from_iter(ends).into_iter().take(MAX_ROWS).collect()
    }

    /// The signs under the cells of a row.
    fn signs(&self, row: usize) -> Vec<u8> {
        let first = row * ROW;
        let mut signs = [b' '; CELL * ROW + 1];
        for (range, sign) in &self.marked {
            let [first_row, last_row] = self.rows_of(range);
            if !(first_row..=last_row).contains(&row) {
                continue;
            }
            let start = CELL * (range.start.clamp(first, first + ROW) - first);
            let end = CELL * (range.end.clamp(first, first + ROW) - first);
            if start == end {
                signs[start] = *sign;
            } else {
                signs[start + 1..end].fill(*sign);
            }
        }
        signs.trim_ascii_end().to_vec()
    }

    fn byte(&self, at: usize) -> Option<u8> {
        if self.hidden.iter().any(|hidden| hidden.contains(&at)) { None } else { Some(self.bytes[at]) }
    }
}

impl Sheet<'_> {
    /// Writes a line that begins with a word such as `error:`, and continues it below its text.
    pub fn paragraph(
        &mut self,
        indent: usize,
        (role, lead): (Role, &str),
        words: &str,
        emphasis: Option<Role>,
    ) {
        let hanging = indent + lead.len() + 1;
        self.pad(indent);
        self.theme.paint(&mut self.text, role, lead);
        for (number, line) in wrapped(words, self.width.saturating_sub(hanging)).iter().enumerate() {
            self.pad(if number == 0 { 1 } else { hanging });
            match emphasis {
                Some(role) => self.theme.paint(&mut self.text, role, line),
                None => self.text.extend_from_slice(line.as_bytes()),
            }
            self.text.push(b'\n');
        }
    }

    /// Writes a line that has only the gutter.
    pub fn spacer(&mut self) {
        self.margin("");
        self.text.push(b'\n');
    }

    /// Writes the rows of an excerpt.
    pub fn quote(&mut self, excerpt: &Excerpt<'_>) {
        let rows = excerpt.rows();
        for (number, row) in rows.iter().enumerate() {
            if number > 0 && rows[number - 1] + 1 < *row {
                self.margin("...");
                self.text.push(b'\n');
            }
            let signs = excerpt.signs(*row);
            self.row(excerpt, *row, &signs);
            self.margin("");
            let first = signs.len() - signs.trim_ascii_start().len();
            self.pad(first);
            self.theme.paint(&mut self.text, excerpt.role, &String::from_utf8_lossy(&signs[first..]));
            if number + 1 == rows.len() && !excerpt.label.is_empty() {
                self.label(excerpt, first..signs.len());
            }
            self.text.push(b'\n');
        }
    }

    fn row(&mut self, excerpt: &Excerpt<'_>, row: usize, signs: &[u8]) {
        let offsets = row * ROW..excerpt.bytes.len().min((row + 1) * ROW);
        self.margin(&excerpt.offset(offsets.start));
        for (column, at) in offsets.clone().enumerate() {
            let is_marked = signs.get(CELL * column + 1).is_some_and(|sign| *sign != b' ');
            self.text.push(b' ');
            if is_marked {
                self.theme.begin(&mut self.text, excerpt.role);
            }
            match excerpt.byte(at) {
                Some(byte) => hex_byte(&mut self.text, byte),
                None => self.text.extend_from_slice(b"**"),
            }
            if is_marked {
                self.theme.end(&mut self.text, excerpt.role);
            }
        }
        if self.room() >= CELL * ROW + 2 + ROW && !offsets.is_empty() {
            self.pad(CELL * (ROW - offsets.len()) + 2);
            let letters = offsets.map(|at| match excerpt.byte(at) {
                Some(byte @ b' '..=b'~') => char::from(byte),
                Some(_) => '.',
                None => '*',
            });
            self.theme.paint(&mut self.text, Role::Location, &String::from_iter(letters));
        }
        self.text.push(b'\n');
    }

    /// Writes the label after the signs in some columns, or below them if it does not fit there.
    fn label(&mut self, excerpt: &Excerpt<'_>, signs: Range<usize>) {
        let needed = columns(excerpt.label.as_bytes());
        if signs.end + 1 + needed <= self.room() {
            self.pad(1);
            return self.theme.paint(&mut self.text, excerpt.role, &excerpt.label);
        }
        let indent = signs.start.min(self.room().saturating_sub(needed)).max(1);
        for line in wrapped(&excerpt.label, self.room().saturating_sub(indent)) {
            self.text.push(b'\n');
            self.margin("");
            self.pad(indent);
            self.theme.paint(&mut self.text, excerpt.role, &line);
        }
    }

    /// The columns after the gutter.
    fn room(&self) -> usize {
        self.width.saturating_sub(self.gutter + " |".len())
    }

    fn margin(&mut self, offset: &str) {
        self.theme.paint(&mut self.text, Role::Location, &format!("{offset:>0$} |", self.gutter));
    }

    fn pad(&mut self, count: usize) {
        self.text.extend(std::iter::repeat_n(b' ', count));
    }
}

/// The words of a line. A long path has one for each of its names.
fn words_of(line: &str) -> Box<dyn Iterator<Item = Word<'_>> + '_> {
    const LONG: usize = 48;
    let parts = line.split_inclusive(' ').flat_map(|word| {
        let is_long = word.len() > LONG;
        word.split_inclusive(move |letter: char| is_long && letter == '.')
    });
    Box::new(parts.map(Word::from))
}

/// Escapes a text, and breaks it between words.
pub fn wrapped(words: &str, width: usize) -> Vec<String> {
    /// Narrower lines would have single words.
    const LEAST: usize = 20;
    let options = textwrap::Options::new(width.max(LEAST))
        .break_words(false)
        .word_splitter(textwrap::WordSplitter::NoHyphenation)
        .word_separator(textwrap::WordSeparator::Custom(words_of));
    textwrap::wrap(&escape::line(words), options).into_iter().map(String::from).collect()
}

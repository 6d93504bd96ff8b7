//! Dumps within other text: titles, log prefixes, tables, several dumps, both directions of a connection.
//!
//! Rows are assigned to dumps by their offsets. A row belongs to the dump that ends at its offset; a row at
//! offset 0 begins a new dump. Other lines are skipped, unless an offset shows that bytes are missing there.
//! The two directions of a connection, as printed by tshark and Wireshark, differ in their indentation.

use super::cells::Notation;
use super::format::{Format, PlacedRow, first_row};
use super::margin::MAX_PREFIX;
use super::row::{Row, Shape};
use super::section::{Beginning, Certainty, CharacterColumn, Section, choose_byte_orders};
use super::shown::{alone, fills_characters, has_characters, order, stranger};
use crate::input::text::REPEAT_LIMIT;
use crate::input::text::limits::TextLimits;
use crate::input::text::packets::time;
use crate::input::text::place::{Piece, PlacedError};

/// Greater offsets are addresses in memory.
pub(super) const MIN_ADDRESS: u64 = 1 << 20;

/// The numbers in labels do not advance by the bytes of rows this long.
const UNLIKE_LABELS: u64 = 8;

/// An offset at this distance from the end of a dump belongs to something else. A nearer one shows a missing row.
const FAR: u64 = 1 << 16;

/// The minimum number of digits that sets an offset apart from a count or an index in other text.
const MIN_OFFSET_DIGITS: usize = 4;

/// All dumps of a text.
#[derive(Debug, Default)]
pub struct Table {
    pub(super) sections: Vec<Section>,
    /// The chunks in text order.
    pub(super) chunks: Vec<Chunk>,
    /// The number of bytes of the text that belong to rows.
    pub(super) covered: usize,
}

/// Rows of one dump without those of another in between.
#[derive(Debug)]
pub(super) struct Chunk {
    /// The index of the dump.
    pub section: usize,
    /// The number of bytes.
    pub length: usize,
}

/// Finds the dumps in a text. Returns `None` if there are none.
pub fn read(text: &str, limits: TextLimits) -> Result<Option<Table>, PlacedError> {
    let mut reader = Reader::default();
    let whole = Piece::whole(text);
    for line in whole.lines() {
        reader.line(line, below(line, whole))?;
        limits.check_values(reader.table.sections.len(), line.at)?;
    }
    while !reader.streams.is_empty() {
        reader.close(0, None)?;
    }
    let mut table = reader.table;
    let untrimmed = table.sections.iter().filter(|section| section.is_usable() && section.is_untrimmed);
    if let Some(at) = untrimmed.filter_map(|section| section.restored).min() {
        return Err(PlacedError::new(at, "expected more characters in this row, as the next offset shows"));
    }
    choose_byte_orders(&mut table.sections)?;
    Ok(table.sections.iter().any(Section::is_usable).then_some(table))
}

/// The number of bytes in the rows that continue another one, up to the first error. The text may end anywhere.
pub fn continued(text: &str) -> usize {
    let mut reader = Reader::default();
    let whole = Piece::whole(text);
    _ = whole.lines().try_for_each(|line| reader.line(line, below(line, whole)));
    reader.continued
}

/// The text after a line.
fn below<'a>(line: Piece<'a>, whole: Piece<'a>) -> Piece<'a> {
    let rest = whole.skip(line.end());
    rest.skip(rest.text.bytes().position(|byte| byte == b'\n').map_or(rest.text.len(), |end| end + 1))
}

/// The maximum number of interleaved dumps, which differ in their indentation. A further one ends the oldest.
const MAX_STREAMS: usize = 8;

/// A dump whose last row is still open, as its length depends on the next row.
struct Stream<'a> {
    section: usize,
    chunk: usize,
    row: Row<'a>,
    offset: u64,
    format: Format,
    /// The position of a `*` after the last row.
    star: Option<usize>,
    /// The number of bytes in the row if no other row follows. Computed on first use.
    count: Option<usize>,
}

impl<'a> Stream<'a> {
    /// Reads a line as a row in the format of this dump. `evident` is the row that the line has by itself.
    fn row_in(&self, line: Piece<'a>, evident: Option<Row<'a>>) -> Option<PlacedRow<'a>> {
        let format = self.format;
        if format.notation.is_some() {
            return format.row(self.row.margin.like_in(line)?);
        }
        let evident = evident.or_else(|| self.final_offset_behind_prefix(line));
        let row = if self.row.notation == Notation::Bits { evident?.or_bits() } else { evident? };
        Some(PlacedRow { row, offset: row.margin.value(format.base)?, format })
    }

    /// A number alone after other text only ends a dump whose rows have such text too.
    fn final_offset_behind_prefix(&self, line: Piece<'a>) -> Option<Row<'a>> {
        let own = self.row.margin;
        if !own.is_behind || own.is_marked || own.width() < 6 {
            return None;
        }
        let margin = own.like_in(line).filter(|margin| own.has_prefix_like(margin.prefix))?;
        Row::in_notation(margin, Notation::Hex).filter(|row| row.most == 0)
    }
}

/// The text between two rows.
#[derive(Default)]
struct Gap {
    /// The time of the first line that has one.
    time: Option<u64>,
    /// The position of a line such as `...`.
    elision: Option<usize>,
    /// The position of an offset of 0 in a line that is not a row.
    start: Option<usize>,
    lines: GapLines,
}

/// The lines between two rows. The greatest of them counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
enum GapLines {
    /// The rows are adjacent.
    #[default]
    None,
    /// Any lines, even empty ones.
    Text,
    /// A line with a command prompt.
    Prompt,
}

impl Gap {
    /// Whether a row at `offset` after this gap shows another variable in a debugger than the dump that ends at `end`.
    fn precedes_other_variable(&self, offset: u64, end: u64) -> bool {
        offset >= MIN_ADDRESS
            && match self.lines {
                GapLines::None => false,
                // A missing row cannot explain a lower address.
                GapLines::Text => offset < end,
                GapLines::Prompt => true,
            }
    }
}

/// The look of a first row, by which a short dump is recognized after a long one.
#[derive(Clone, Copy, PartialEq)]
struct RowStyle {
    shape: Shape,
    offset_digits: usize,
}

impl RowStyle {
    fn of(row: &Row<'_>) -> RowStyle {
        RowStyle { shape: row.shape(), offset_digits: row.margin.width() }
    }
}

/// The offset of a row that does not continue the dump above it.
#[derive(Clone, Copy)]
struct NextOffset {
    value: u64,
    /// Its position in the text.
    at: usize,
}

#[derive(Default)]
struct Reader<'a> {
    /// The number of bytes added by `*` lines.
    repeated: u64,
    /// The number of bytes of the text in rows that continue another one.
    continued: usize,
    /// The style of the last dump whose first row is unmistakable.
    style: Option<RowStyle>,
    table: Table,
    streams: Vec<Stream<'a>>,
    gap: Gap,
}

impl<'a> Reader<'a> {
    /// Reads a line. `below` is the text after it.
    fn line(&mut self, line: Piece<'a>, below: Piece<'a>) -> Result<(), PlacedError> {
        let has_evident_rows = self.streams.iter().any(|stream| stream.format.notation.is_none());
        let evident = if has_evident_rows { Row::of(line) } else { None };
        let row_of = |(index, stream): (usize, &Stream<'a>)| Some((index, stream.row_in(line, evident)?));
        // The newest dump comes first, since the end of its row can look like the row of an older one.
        let mut rows = self.streams.iter().enumerate().rev().filter_map(row_of);
        let aligned =
            rows.find(|(index, next)| next.row.margin.indent == self.streams[*index].row.margin.indent);
        // A paste often lacks the indentation of its first line.
        let candidate = aligned.or_else(|| self.streams.iter().enumerate().next_back().and_then(row_of));
        if let Some((index, next)) = candidate
            && self.joins(index, &next.row, next.offset)?
        {
            self.table.covered += line.text.len();
            self.continued += line.text.len();
            self.gap = Gap::default();
            return Ok(());
        }
        let mut first = first_row(line, below);
        if let Some((index, next @ PlacedRow { row, offset, .. })) = aligned {
            self.check_end(index, &row, offset)?;
            // A row in another notation that does not continue the dump is a number in other text.
            if row.most == 0 || (row.shape() != self.streams[index].row.shape() && offset != 0) {
                return self.other(line);
            }
            // Plain hex after a dump can begin with zeros.
            if first.is_none() && offset == 0 {
                return self.other(line);
            }
            self.close(index, Some(NextOffset { value: offset, at: row.margin.offset.at }))?;
            first = first.or(Some(next));
        }
        let Some(first) = first else { return self.other(line) };
        self.begin(line, first)
    }

    /// Begins a dump, which ends any other at its indentation.
    fn begin(&mut self, line: Piece<'a>, first: PlacedRow<'a>) -> Result<(), PlacedError> {
        let PlacedRow { row, offset, format } = first;
        let is_certain = format.notation.is_some() || (row.is_set_off() && has_characters(&row));
        if offset > 0
            && is_certain
            && let Some(start) = self.gap.start
        {
            let message = "expected bytes after the offset, as in the following rows";
            return Err(PlacedError::new(start, message));
        }
        let is_replaced = |stream: &Stream<'_>| stream.row.margin.indent == row.margin.indent;
        if let Some(index) = self.streams.iter().position(is_replaced) {
            // A damaged row may be valid in another notation.
            self.broken_row(line.trim())?;
            self.close(index, None)?;
        }
        if self.streams.len() == MAX_STREAMS {
            self.close(0, None)?;
        }
        self.table.covered += line.text.len();
        self.open(first);
        Ok(())
    }

    /// Returns an error at the final offset of a dump if rows are missing before it.
    fn check_end(&mut self, index: usize, row: &Row<'a>, offset: u64) -> Result<(), PlacedError> {
        let end = self.streams[index].offset.saturating_add(self.last_count(index) as u64);
        let near = (1..FAR).contains(&offset.saturating_sub(end)) && self.gap.elision.is_none();
        let same = row.margin.width() == self.streams[index].row.margin.width();
        if row.most > 0 || !near || !same || self.streams[index].star.is_some() {
            return Ok(());
        }
        let message = format!(
            "the previous row ends at {end:#x}, but the next offset does not match; is a line missing?"
        );
        Err(PlacedError::new(row.margin.offset.at, message))
    }

    fn other(&mut self, line: Piece<'a>) -> Result<(), PlacedError> {
        let trimmed = line.trim();
        self.gap.lines = self.gap.lines.max(GapLines::Text);
        if let Some(stream) = self.streams.last_mut()
            && let Some(star) = stream.row.margin.star_in(line)
        {
            stream.star = Some(star);
            return Ok(());
        }
        if is_elision(trimmed.text) {
            self.gap.elision.get_or_insert(trimmed.at);
        } else if !trimmed.text.is_empty() {
            self.broken_row(trimmed)?;
            if trimmed.text.starts_with(['(', '$', '>', '#']) || trimmed.text.contains("> ") {
                self.gap.lines = GapLines::Prompt;
            }
            self.gap.time = self.gap.time.or_else(|| time(trimmed));
        }
        Ok(())
    }

    /// Returns an error for a line that begins with the next offset of a dump but is not a row.
    fn broken_row(&mut self, line: Piece<'a>) -> Result<(), PlacedError> {
        // An offset at the end of a line is the end of the dump.
        for word in line.words().take(MAX_PREFIX).filter(|word| word.end() < line.end()) {
            let digits = word.text.trim_matches(['|', '│', ':']).trim_start_matches("0x");
            if digits.len() < MIN_OFFSET_DIGITS {
                continue;
            }
            for index in 0..self.streams.len() {
                let Stream { row, offset, format, .. } = self.streams[index];
                if digits.len() != row.margin.width() || !(row.is_set_off() || format.notation.is_some()) {
                    continue;
                }
                let end = offset.saturating_add(self.full_count(index) as u64);
                if u64::from_str_radix(digits, format.base) == Ok(end) {
                    let cells = if row.notation == Notation::Hex { "in hex" } else { "as in the rows above" };
                    return Err(PlacedError::new(
                        word.end(),
                        format!("expected bytes {cells} after the offset"),
                    ));
                }
            }
            if digits.bytes().all(|digit| digit == b'0') {
                self.gap.start.get_or_insert(word.end());
            }
        }
        Ok(())
    }

    /// Whether the row continues the open row of a stream. If so, the length of the open row is determined.
    fn joins(&mut self, index: usize, row: &Row<'a>, offset: u64) -> Result<bool, PlacedError> {
        let stream = &self.streams[index];
        let Some(step) = offset.checked_sub(stream.offset).filter(|step| *step > 0) else {
            return Ok(false);
        };
        if let Some(star) = stream.star {
            return self.repeat(index, row, offset, star);
        }
        let count = step as usize;
        let Some(column) = stream.format.end_before(&stream.row, row, count) else {
            return Ok(false);
        };
        self.settle(index, count, Some(column));
        self.advance(index, *row, offset);
        Ok(true)
    }

    /// Repeats the last row until the offset of the next one.
    fn repeat(&mut self, index: usize, row: &Row<'a>, offset: u64, star: usize) -> Result<bool, PlacedError> {
        let count = self.full_count(index);
        let end = self.streams[index].offset.saturating_add(count as u64);
        let missing = offset.saturating_sub(end);
        // BusyBox also prints a `*` for no rows, before a last one that begins like the one above.
        let agrees =
            if row.most == 0 { missing > 0 } else { offset >= end && missing.is_multiple_of(count as u64) };
        if count == 0 || !agrees {
            return Err(PlacedError::new(
                star,
                "the offset after `*` does not agree with the rows before it",
            ));
        }
        self.repeated = self.repeated.saturating_add(missing);
        if self.repeated > REPEAT_LIMIT {
            return Err(PlacedError::new(star, "repeated rows exceed 64 MiB"));
        }
        self.settle(index, count, None);
        let stream = &self.streams[index];
        self.table.sections[stream.section].repeat(count, missing as usize);
        self.table.chunks[stream.chunk].length += missing as usize;
        self.advance(index, *row, offset);
        Ok(true)
    }

    /// Makes a row the open row of its stream.
    fn advance(&mut self, index: usize, row: Row<'a>, offset: u64) {
        let section = self.streams[index].section;
        let step = offset - self.streams[index].offset;
        let dump = &mut self.table.sections[section];
        // Rows of one byte are the elements of an array in a debugger, with their indices.
        if step > 1 {
            dump.certainty = Certainty::Confirmed;
        }
        if step >= UNLIKE_LABELS && dump.beginning == Beginning::MaybeLabel {
            dump.beginning = Beginning::Plain;
        }
        dump.end = row.body.end();
        let chunk = self.chunk(section);
        let format = self.streams[index].format;
        self.streams[index] = Stream { section, chunk, row, offset, format, star: None, count: None };
    }

    /// Returns the index of the last chunk if it belongs to the section, or else of a new one.
    fn chunk(&mut self, section: usize) -> usize {
        if self.table.chunks.last().is_none_or(|last| last.section != section) {
            self.table.chunks.push(Chunk { section, length: 0 });
        }
        self.table.chunks.len() - 1
    }

    /// Adds a dump with its first row.
    fn open(&mut self, first: PlacedRow<'a>) {
        let PlacedRow { row, offset, format } = first;
        let section = self.table.sections.len();
        self.table.sections.push(Section {
            time: self.gap.time,
            certainty: self.certainty(&first),
            beginning: self.beginning(&first),
            ..Section::new(&row, offset, format)
        });
        if is_unmistakable(&first) {
            self.style = Some(RowStyle::of(&row));
        }
        self.gap = Gap::default();
        let chunk = self.chunk(section);
        self.streams.push(Stream { section, chunk, row, offset, format, star: None, count: None });
    }

    /// Whether a first row alone confirms its dump.
    fn certainty(&self, first: &PlacedRow<'a>) -> Certainty {
        let PlacedRow { row, offset, format } = first;
        if is_unmistakable(first) || format.notation.is_some() || fills_characters(row) {
            return Certainty::Confirmed;
        }
        // A shorter dump counts if it has the style of an earlier one, or a dot for each of its bytes.
        let has_known_style = self.style == Some(RowStyle::of(row));
        let has_dots = row.body.text.trim_end_matches([' ', '|']).ends_with(&".".repeat(row.most));
        if *offset == 0 && row.margin.width() >= MIN_OFFSET_DIGITS && (has_known_style || has_dots) {
            Certainty::Confirmed
        } else {
            Certainty::Doubtful
        }
    }

    fn beginning(&self, PlacedRow { row, offset, .. }: &PlacedRow<'a>) -> Beginning {
        if self.gap.elision.is_some() && *offset != 0 && !self.table.sections.is_empty() {
            Beginning::AfterOmission
        } else if row.margin.is_behind && (1..MIN_ADDRESS).contains(offset) && !fills_characters(row) {
            Beginning::MaybeLabel
        } else {
            Beginning::Plain
        }
    }

    /// Ends the stream if the next row does not continue it. Returns an error if that row shows that another
    /// one is missing.
    fn close(&mut self, index: usize, next: Option<NextOffset>) -> Result<(), PlacedError> {
        let count = self.last_count(index);
        self.settle(index, count, None);
        let stream = self.streams.remove(index);
        let section = &mut self.table.sections[stream.section];
        let end = stream.offset.saturating_add(count as u64);
        let is_first =
            stream.offset == 0 && stream.row.margin.width() >= MIN_OFFSET_DIGITS && stream.row.is_set_off();
        let is_confirmed = section.certainty == Certainty::Confirmed;
        if (is_confirmed || is_first)
            && let Some(at) = stranger(&stream.row, count)
        {
            return Err(PlacedError::new(at, "expected a byte in hex"));
        }
        if let Some(at) = stream.star {
            section.cut = Some(at);
        }
        // An offset of 0 begins another dump, and says as little about this one as the end of the text.
        let Some(next) = next.filter(|next| next.value != 0) else {
            section.cut = section.cut.or(self.gap.elision);
            return Ok(());
        };
        if let Some(elision) = self.gap.elision {
            section.cut = Some(elision);
            return Ok(());
        }
        let is_unrelated =
            next.value.abs_diff(end) > FAR || self.gap.precedes_other_variable(next.value, end);
        if is_confirmed && !is_unrelated {
            return Err(unexpected_offset(next, end, stream.format));
        }
        Ok(())
    }

    /// Appends the first `count` bytes of the open row.
    fn settle(&mut self, index: usize, count: usize, end: Option<usize>) {
        let stream = &self.streams[index];
        let section = &mut self.table.sections[stream.section];
        let before = section.bytes.len();
        stream.row.push(count, false, &mut section.bytes);
        if stream.row.notation == Notation::Characters {
            section.is_untrimmed |= stream.row.is_untrimmed();
            if count > stream.row.written() {
                section.restored.get_or_insert(stream.row.body.end());
            }
        }
        if let Some(words) = &mut section.words {
            stream.row.push(count, true, &mut words.turned);
            words.order += order(&stream.row, &section.bytes[before..], &words.turned[before..]);
        }
        self.table.chunks[stream.chunk].length += count;
        let Some(end) = end else { return };
        let shown = stream.row.after(end).trim_start();
        let column = if shown.text.is_empty() { None } else { Some(shown.at - stream.row.body.at) };
        section.characters = section.characters.with_row(column);
    }

    /// The number of bytes in the open row if no offset follows.
    fn last_count(&mut self, index: usize) -> usize {
        let stream = &mut self.streams[index];
        let (row, section) = (stream.row, &self.table.sections[stream.section]);
        *stream.count.get_or_insert_with(|| match section.characters {
            _ if row.notation == Notation::Characters => row.most,
            CharacterColumn::At(column) => {
                // The column of characters may begin with a space, so the bytes must end well before it.
                let ends = row.ends().take_while(|(_, end)| *end < column);
                let (count, end) = ends.last().unwrap_or((0, 0));
                let padded = count > 0 && !row.after(end).text.trim().is_empty();
                if padded { count } else { alone(&row) }
            }
            CharacterColumn::Absent => row.most,
            CharacterColumn::Unknown => alone(&row),
        })
    }

    /// The number of bytes in the open row if it is known not to be the last.
    fn full_count(&mut self, index: usize) -> usize {
        let Stream { row, format, .. } = self.streams[index];
        if row.notation == Notation::Characters { format.full_length(&row) } else { self.last_count(index) }
    }
}

/// Whether a first row has an offset of 0, an address or characters, and several bytes. That is rare in other text.
fn is_unmistakable(PlacedRow { row, offset, .. }: &PlacedRow<'_>) -> bool {
    row.most >= 4 && row.is_set_off() && (*offset == 0 || *offset >= MIN_ADDRESS || has_characters(row))
}

/// The error for a row that does not begin at `end`, where the previous one ends.
fn unexpected_offset(next: NextOffset, end: u64, format: Format) -> PlacedError {
    let guess = if next.value > end {
        "is a line missing?"
    } else {
        "is there a duplicate line, or one with too many bytes?"
    };
    let show = |offset: u64| match format.base {
        8 => format!("{offset:04o}"),
        10 => format!("{offset:04}"),
        _ => format!("{offset:04x}"),
    };
    let (end, found) = (show(end), show(next.value));
    let message = format!("expected offset {end}, the end of the previous row, found {found}; {guess}");
    PlacedError::new(next.at, message)
}

/// Whether a line marks an omission.
fn is_elision(line: &str) -> bool {
    let dots = line.contains("...") || line.contains('…');
    let only = line.chars().all(|c| matches!(c, '.' | '…' | '[' | ']' | '(' | ')' | '<' | '>' | ' ' | '|'));
    let said = ["truncated", "omitted", "snip", " more "].iter().any(|word| line.contains(word));
    (dots && only) || (line.len() < 80 && said && (dots || line.starts_with(['[', '(', '<'])))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<Option<Table>, PlacedError> {
        super::read(text, TextLimits::default())
    }

    fn dumps(text: &str) -> Vec<Vec<u8>> {
        let table = read(text).unwrap_or_else(|error| panic!("{text}\n{error:?}"));
        let sections = table.map(|table| table.sections).unwrap_or_default();
        sections
            .into_iter()
            .filter(|section| section.certainty == Certainty::Confirmed)
            .map(|section| section.bytes)
            .collect()
    }

    #[test]
    fn titles_and_prefixes_are_skipped() {
        let text = "[t] Hexdump of sent request:\n[t] Idx  | Hex | ASCII\n[t] 0000 | 00 00 00 07 61 62 | ....ab\n\
                    [t] 0006 | 63 64 20 61 62          | cd ab\n[t]\n[t] received:\n[t] 0000 | 00 00 00 04 00 | .....\n";
        assert_eq!(dumps(text), [b"\0\0\0\x07abcd ab".to_vec(), vec![0, 0, 0, 4, 0]]);
    }

    #[test]
    fn characters_that_look_like_hex() {
        // The end of the bytes is determined by the next offset in the first row, and by the column of
        // characters in the last row.
        let text = "x:\n0000  30 30 20 31  00 1\n0004  61 62        ab\n";
        assert_eq!(dumps(text), [b"00 1ab".to_vec()]);
        assert_eq!(dumps("x:\n0000  61 62 20 63 64  ab cd\n"), [b"ab cd".to_vec()]);
    }

    #[test]
    fn a_missing_row_is_an_error() {
        let text = "title\n0000  00 00 00 00\n0008  00 00 00 00\n000c  00 00\n";
        let error = read(text).unwrap_err();
        assert!(text[error.at..].starts_with("0008") && error.message.contains("missing"), "{error:?}");
        let text = "title\n0000  00 00 00 00\n0004  00 00 00 00\n0008  0g 00 00 00\n000c  00 00\n";
        let error = read(text).unwrap_err();
        assert!(text[error.at..].starts_with("  0g"), "{error:?}");
    }

    #[test]
    fn what_is_left_out_ends_a_dump() {
        let text = "t\n0000  00 00 00 09\n0004  00 00 00 00\n...\n0010  00 00 00 00\n";
        let table = read(text).unwrap().unwrap();
        assert_eq!(table.sections[0].bytes, [0, 0, 0, 9, 0, 0, 0, 0]);
        assert_eq!(table.sections[0].cut, Some(text.find("...").unwrap()));
    }

    #[test]
    fn other_text_has_no_dumps() {
        for text in
            ["", "hello", "in 2024: 10 people\n", "error 1234: 42 items\n12:00 00 00\n", "# 1. a\n- b"]
        {
            assert!(dumps(text).is_empty(), "{text}");
        }
    }
}

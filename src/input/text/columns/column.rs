//! Finds the columns of a text.
//!
//! Each position at which a message seems to begin proposes a column. The proposals are tried from the left: all
//! lines of that shape are read there, and the column stands if that gives messages.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::cell::{Cell, Notation, is_count, is_only_hex};
use super::position::{self, Shape, fields, positions};
use super::start::{is_code, is_within_bytes, start_of_message};
use super::{Origin, streams};
use crate::input::text::lex::{hex, is_binary_data, with_error_left_out};
use crate::input::text::limits::TextLimits;
use crate::input::text::place::{Piece, PlacedError};
use crate::input::text::unsized_lines;
use crate::input::text::unwrap::is_unix_time;
use crate::input::text::wholeness::{frames, has_request_header};

/// Each proposal takes a pass over the text. The lines of further ones are left to the lexer.
const MAX_PROPOSALS: usize = 64;

/// The length of an int64. Ids and counters of that length can look like the start of a message.
pub const SHORT_ID: usize = 8;

/// The length of a UUID or a trace id.
pub const LONG_ID: usize = 16;

/// The rows of all columns.
#[derive(Default)]
pub struct Table<'a> {
    /// In the order of the text, at most one for each line.
    pub rows: Vec<Row<'a>>,
    pub damaged: Vec<Damaged>,
    /// The indexes of the lines that have something like bytes in a column, but do not look like its rows.
    pub strangers: Vec<usize>,
}

/// A line with its bytes.
pub struct Row<'a> {
    /// The index of its line.
    pub line: usize,
    /// The index of its column.
    pub column: usize,
    pub notation: Notation,
    /// The text before the bytes. For a line that has only bytes, it is from the entry that the line belongs to.
    pub prefix: &'a str,
    pub label: &'a str,
    pub cell: Cell<'a>,
    /// Whether it is known to be a valid message without a size field, which is never joined to other rows.
    pub is_message: bool,
}

/// A word in a column that is not in the notation of the column.
pub struct Damaged {
    /// The index of its line.
    pub line: usize,
    pub place: Range<usize>,
    pub note: PlacedError,
}

impl<'a> Table<'a> {
    /// The row in the line with an index.
    pub fn row_in(&self, line: usize) -> Option<&Row<'a>> {
        Some(&self.rows[self.rows.binary_search_by_key(&line, |row| row.line).ok()?])
    }

    /// Marks the rows that are valid messages without a size field. Returns whether there are any.
    pub fn mark_messages(&mut self) -> bool {
        let are_messages = self.valid_rows();
        for (row, is_message) in self.rows.iter_mut().zip(&are_messages) {
            row.is_message = *is_message;
        }
        are_messages.contains(&true)
    }

    fn has_only_messages(&self) -> bool {
        !self.rows.is_empty() && !self.valid_rows().contains(&false)
    }

    fn valid_rows(&self) -> Vec<bool> {
        unsized_lines::are_messages(&Vec::from_iter(self.rows.iter().map(|row| &row.cell.bytes[..])))
    }
}

impl Row<'_> {
    /// Whether more bytes seem to follow the cell, after a damaged one or in a notation that is not known here.
    pub fn may_go_on(&self) -> bool {
        let width = fields(self.cell.piece.text).next().map_or(0, str::len);
        let is_alike = |field: &&str| field.len() == width && hex::is_group(field.trim_start_matches("0x"));
        let next = || fields(self.cell.tail).take(4);
        let has_more = next().filter(is_alike).count() > 1
            || next().take(2).any(|field| is_alike(&field) && !is_count(field));
        self.notation.is_hex() && !self.cell.is_cut && has_more
    }

    /// Whether a field right before the bytes can be the offset of a row in a dump.
    pub fn may_have_offset(&self) -> bool {
        let is_offset = |field: &str| {
            let number = field.trim_matches(|c: char| !c.is_ascii_alphanumeric());
            let digits = number.trim_start_matches("0x").trim_end_matches('h');
            digits.len() >= 3 && digits.bytes().all(|byte| byte.is_ascii_hexdigit()) && !is_unix_time(digits)
        };
        fields(self.prefix).rev().take(2).any(is_offset)
    }
}

/// What tells the lines of a statement from others that happen to have the same shape: `sent 12 requests`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Look<'a> {
    label: &'a str,
    has_tail: bool,
}

/// The looks of the lines that begin a message, by the shape and the notation of the position.
type Proposals<'a> = BTreeMap<(Shape, Notation), BTreeSet<Look<'a>>>;

/// Finds the columns. There are none if the rows exceed the limits.
pub fn find(text: &str, origin: Origin, limits: TextLimits) -> Table<'_> {
    let mut table = Table::default();
    let proposals = proposals(text, origin);
    let count = text.bytes().filter(|byte| *byte == b'\n').count() + 1;
    if proposals.is_empty() || !limits.room().take_lines(count) {
        return table;
    }
    // A line is replaced by `None` once a column has it.
    let mut lines = Vec::from_iter(Piece::whole(text).lines().map(Some));
    for (column, ((shape, notation), looks)) in proposals.iter().take(MAX_PROPOSALS).enumerate() {
        let mut proposal = Proposal { column, shape: *shape, looks: looks.clone(), origin };
        proposal.add_looks_of_faulty(&lines, *notation);
        let Some(found) = proposal.best(&lines, *notation) else { continue };
        for row in &found.rows {
            lines[row.line] = None;
        }
        table.rows.extend(found.rows);
        table.damaged.extend(found.damaged);
        table.strangers.extend(found.strangers);
    }
    table.rows.sort_by_key(|row| row.line);
    // A later column may have read the line.
    table.damaged.retain(|damaged| lines[damaged.line].is_some());
    table.strangers.retain(|line| lines[*line].is_some());
    table
}

fn proposals(text: &str, origin: Origin) -> Proposals<'_> {
    /// Reading more cells of a long line would take quadratic time.
    const MAX_IN_LINE: usize = 4;
    let mut proposals = Proposals::new();
    for line in Piece::whole(text).lines() {
        let starts = positions(line).filter_map(|position| start_of_message(position, origin));
        for (position, notation, cell) in starts.take(MAX_IN_LINE) {
            let look = Look { label: position.label(), has_tail: cell.has_tail() };
            proposals.entry((position.shape, notation)).or_default().insert(look);
            if has_request_header(&cell.bytes) || frames(&cell.bytes).whole > 0 {
                break;
            }
        }
    }
    proposals
}

/// A column that may exist.
struct Proposal<'a> {
    column: usize,
    shape: Shape,
    looks: BTreeSet<Look<'a>>,
    origin: Origin,
}

impl<'a> Proposal<'a> {
    /// Adds the looks of lines that clearly have bytes, but no start of a message. All messages of one side may have
    /// the same mistake, or raw bytes may have hit the only start.
    fn add_looks_of_faulty(&mut self, lines: &[Option<Piece<'a>>], notation: Notation) {
        let mut hit_label = None;
        for position in lines.iter().flatten().filter_map(|line| position::find(*line, self.shape)) {
            let Some(cell) = notation.read(position.rest).filter(|cell| !cell.is_hit()) else {
                if position.rest.text.contains('\u{fffd}') {
                    hit_label = Some(position.label());
                }
                continue;
            };
            // Offsets and trace ids are padded.
            let is_data = is_binary_data(&cell.bytes) && !cell.bytes.starts_with(&[0; 4]);
            if cell.bytes.len() > SHORT_ID && (is_data || hit_label == Some(position.label())) {
                self.looks.insert(Look { label: position.label(), has_tail: cell.has_tail() });
            }
        }
    }

    /// The rows in the way that gives the most complete frames, unless they are no messages.
    fn best(&self, lines: &[Option<Piece<'a>>], likely: Notation) -> Option<Table<'a>> {
        let mut best = self.read(lines, likely, false);
        let mut messages = streams::in_column(&best.rows);
        let mut others = Vec::from_iter(likely.rivals().iter().map(|rival| (*rival, false)));
        // Without size fields, a rival could only have more complete frames by chance.
        if !others.is_empty() && !messages.iter().all(|message| message.is_whole) && best.has_only_messages()
        {
            others.clear();
        }
        // The size and the rest of a message may have different labels, and so may its pieces.
        if !best.strangers.is_empty() && self.origin == Origin::Log {
            others.push((likely, true));
        }
        for (notation, with_strangers) in others {
            let other = self.read(lines, notation, with_strangers);
            // In a single row, a count cannot be told from a byte that the size field does not include.
            let leaves_words_out = notation != Notation::Groups && notation != likely;
            if leaves_words_out && !has_counts(&other.rows) {
                continue;
            }
            let other_messages = streams::in_column(&other.rows);
            let is_better = if takes_counts_for_bytes(&other.rows, &best.rows) {
                false
            } else {
                takes_counts_for_bytes(&best.rows, &other.rows)
                    || streams::whole_bytes(&other_messages) > streams::whole_bytes(&messages)
            };
            if is_better {
                (best, messages) = (other, other_messages);
            }
        }
        // Raw bytes may have spoiled most of the frames.
        let is_hit = lines.iter().flatten().any(|line| line.text.contains('\u{fffd}'));
        if are_messages(&best.rows, &messages, is_hit) { Some(best) } else { None }
    }

    fn read(&self, lines: &[Option<Piece<'a>>], notation: Notation, with_strangers: bool) -> Table<'a> {
        let mut table = Table::default();
        // The last line that has more than hex.
        let mut title = "";
        for (index, line) in lines.iter().enumerate() {
            let Some(line) = *line else { continue };
            let row = |prefix, label, cell| Row {
                line: index,
                column: self.column,
                notation,
                prefix,
                label,
                cell,
                is_message: false,
            };
            let is_bare = is_only_hex(line.text);
            if !is_bare {
                title = line.text;
            }
            // A long entry goes on in the following lines.
            if let Some(last) = table.rows.last()
                && last.line + 1 == index
                && is_bare
                && notation.is_hex()
                && !last.cell.has_tail()
                && let Some(cell) = whole_line(line)
            {
                table.rows.push(row(last.prefix, last.label, cell));
                continue;
            }
            let Some(position) = position::find(line, self.shape) else { continue };
            let label = position.label();
            let Some(cell) = notation.read(position.rest) else {
                if self.looks.iter().any(|look| look.label == label) {
                    table.damaged.extend(damaged(index, position.rest, notation));
                }
                continue;
            };
            let has_look = |has_tail| self.looks.contains(&Look { label, has_tail });
            let is_known =
                has_look(cell.has_tail()) || (has_look(!cell.has_tail()) && !may_be_number(notation, &cell));
            if is_code(&position, &cell, self.origin) || is_within_bytes(&position, notation) {
                table.strangers.push(index);
            } else if is_known || with_strangers {
                table.rows.push(row(if is_bare { title } else { position.prefix }, label, cell));
            } else {
                table.strangers.push(index);
            }
        }
        table
    }
}

/// Whether a cell can be a number in the sentence of another statement.
fn may_be_number(notation: Notation, cell: &Cell<'_>) -> bool {
    /// The digits of a 64-bit number.
    const LONGEST: usize = 20;
    notation != Notation::GroupsAndCount && cell.piece.text.len() <= LONGEST
}

/// The cell of a line that has only hex.
fn whole_line(line: Piece<'_>) -> Option<Cell<'_>> {
    let cells =
        [Notation::Groups, Notation::Word].into_iter().filter_map(|notation| notation.read(line.trim()));
    cells.into_iter().find(|cell| cell.tail.is_empty())
}

/// Whether several rows each have a decimal number right after their bytes.
fn has_counts(rows: &[Row<'_>]) -> bool {
    rows.len() > 1 && rows.iter().all(has_count)
}

fn has_count(row: &Row<'_>) -> bool {
    fields(row.cell.tail).next().is_some_and(is_count)
}

/// Whether rows include some of the numbers that follow the bytes of all `other` rows with the same unit, such as
/// `14 ms` but not `7 ms`. Size fields cannot decide this, since those digits can make up for a lost piece.
fn takes_counts_for_bytes(rows: &[Row<'_>], other: &[Row<'_>]) -> bool {
    fn unit<'a>(row: &Row<'a>) -> Option<&'a str> {
        fields(row.cell.tail).nth(1)
    }
    let has_one_unit = has_counts(other) && other.iter().all(|row| unit(row) == unit(&other[0]));
    has_one_unit && rows.iter().any(has_count) && !has_counts(rows)
}

/// Whether rows are more than ids and counters that begin with zeros.
fn are_messages(rows: &[Row<'_>], messages: &[streams::Message], is_hit: bool) -> bool {
    let widest = rows.iter().map(|row| row.cell.bytes.len()).max().unwrap_or(0);
    let length: usize = rows.iter().map(|row| row.cell.bytes.len()).sum();
    let is_long_response = |bytes: &[u8]| {
        widest > SHORT_ID
            && bytes.len() > LONG_ID
            && bytes.starts_with(&[0, 0])
            && streams::may_begin_message(bytes)
    };
    let enough = if is_hit { SHORT_ID } else { length.div_ceil(2) };
    let mut all = messages.iter().map(|message| &message.found.bytes);
    all.any(|bytes| has_request_header(bytes) || is_long_response(bytes))
        || (widest >= SHORT_ID && streams::whole_bytes(messages) >= enough)
}

/// The note for a long word where a line should have bytes.
fn damaged(line: usize, rest: Piece<'_>, notation: Notation) -> Option<Damaged> {
    /// Shorter words are the text of another statement.
    const SHORTEST: usize = 16;
    let word = rest.words().next()?;
    let is_alike = match notation {
        Notation::Word => word.text.bytes().filter(u8::is_ascii_hexdigit).count() * 8 >= word.text.len() * 7,
        Notation::Base64 => word.text.contains("AA") || word.text.ends_with('='),
        _ => false,
    };
    if word.text.len() < SHORTEST || !is_alike {
        return None;
    }
    let error = if notation == Notation::Word { hex::decode(word).err() } else { None };
    let error = error.unwrap_or_else(|| PlacedError::new(word.at, format!("expected {}", notation.name())));
    Some(Damaged { line, place: word.at..word.end(), note: with_error_left_out(&error) })
}

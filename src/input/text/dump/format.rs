//! Finds the format of a dump from its first rows.
//!
//! No tool is known by name. All dumps have rows of equal shape whose offsets advance by their number of bytes,
//! so the format is the notation of the cells and the base of the offsets in which that holds for most rows.

use super::cells::Notation;
use super::margin::Margin;
use super::row::Row;
use super::shown::fills_characters;
use crate::input::text::place::Piece;

/// The notations that a row does not show by itself. On a tie, the first counts.
const NOTATIONS: [Notation; 8] = [
    Notation::Hex,
    Notation::Octal(1),
    Notation::Octal(2),
    Notation::Octal(4),
    Notation::Decimal(1),
    Notation::Characters,
    Notation::Decimal(2),
    Notation::Decimal(4),
];

/// How the rows of a dump are read.
#[derive(Clone, Copy, Debug)]
pub(super) struct Format {
    /// The base of the offsets.
    pub base: u32,
    /// The notation that the offsets have confirmed. `None` if each row is [evident](Row::evident).
    pub notation: Option<Notation>,
    /// The number of bytes in each row of characters but the last. A row does not show it, since editors remove
    /// the spaces at its end.
    characters: usize,
}

/// A row with its offset.
#[derive(Clone, Copy)]
pub(super) struct PlacedRow<'a> {
    pub row: Row<'a>,
    pub offset: u64,
    pub format: Format,
}

/// A margin below the first one of a dump.
struct Follower<'a> {
    margin: Margin<'a>,
    /// Whether a `*` stands for rows before it.
    follows_star: bool,
}

/// How well the offsets of some rows agree with their bytes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
struct Agreement {
    score: usize,
    /// The number of rows that end where the next one begins.
    rows: usize,
}

impl Format {
    /// Reads the row after a margin.
    pub fn row(self, margin: Margin<'_>) -> Option<PlacedRow<'_>> {
        let row = match self.notation {
            Some(notation) => Row::in_notation(margin, notation)?,
            None => Row::evident(margin)?,
        };
        Some(PlacedRow { row, offset: margin.value(self.base)?, format: self })
    }

    /// The number of bytes in a row that is not the last.
    pub fn full_length(self, row: &Row<'_>) -> usize {
        if row.notation == Notation::Characters { self.characters } else { row.most }
    }

    /// Returns the column where the cells of a row end, if it can have `count` bytes before the `next` row.
    pub fn end_before(self, row: &Row<'_>, next: &Row<'_>, count: usize) -> Option<usize> {
        if row.notation != Notation::Characters {
            return row.end_before(next, count);
        }
        let is_last = next.most == 0 && count < self.characters;
        (count >= row.most && (count == self.characters || is_last)).then_some(row.body.text.len())
    }
}

/// Reads a line as the first row of a dump. `below` is the text after it.
pub(super) fn first_row<'a>(line: Piece<'a>, below: Piece<'a>) -> Option<PlacedRow<'a>> {
    Margin::all(line).find_map(|margin| best_reading(margin, below))
}

fn best_reading<'a>(margin: Margin<'a>, below: Piece<'a>) -> Option<PlacedRow<'a>> {
    if !margin.rest.text.starts_with(char::is_whitespace) {
        return None;
    }
    // Offsets of seven digits are those of od, which are octal, or of hexdump.
    let bases: &[u32] = match margin.width() {
        _ if margin.is_prefixed => &[16],
        7 => &[8, 16, 10],
        _ => &[16, 10],
    };
    let mut followers = None;
    let mut best: Option<(Agreement, PlacedRow<'a>)> = None;
    for notation in [None].into_iter().chain(NOTATIONS.map(Some)) {
        let Some(first) =
            Format { base: 16, notation, characters: 0 }.row(margin).filter(|first| first.row.most > 0)
        else {
            continue;
        };
        let followers = followers.get_or_insert_with(|| followers_of(margin, below));
        if followers.first().is_some_and(|next| is_size_field(margin) && is_size_field(next.margin)) {
            return None;
        }
        for &base in bases {
            let Some(offset) = margin.value(base) else { continue };
            let mut first = PlacedRow { offset, format: Format { base, notation, characters: 0 }, ..first };
            if notation == Some(Notation::Characters) {
                first.format.characters = characters_in_row(first, followers);
            }
            let agreement = agreement(first, followers);
            if best.is_none_or(|(other, _)| agreement > other) && is_confirmed(first, agreement) {
                best = Some((agreement, first));
            }
        }
    }
    best.map(|(_, first)| first)
}

/// Whether a word is the size of the bytes after it. That holds for the second row of a dump, but for no two rows.
fn is_size_field(margin: Margin<'_>) -> bool {
    margin.width() == 8
        && !margin.is_marked
        && Row::in_notation(margin, Notation::Hex)
            .is_some_and(|row| margin.value(16) == Some(row.most as u64))
}

/// Finds the length of the rows of characters. It is the smallest step between them, as a lost row makes a larger
/// one.
fn characters_in_row(first: PlacedRow<'_>, followers: &[Follower<'_>]) -> usize {
    /// What od and hexdump print unless they are told otherwise.
    const USUAL: usize = 16;
    let mut longest = first.row.written();
    let mut smallest_step = usize::MAX;
    let mut last = first;
    for follower in followers {
        let Some(next) = first.format.row(follower.margin) else { break };
        longest = longest.max(next.row.written());
        // The step to the final offset can be shorter than a row.
        if !follower.follows_star && next.row.most > 0 {
            let step = usize::try_from(next.offset.saturating_sub(last.offset)).unwrap_or(usize::MAX);
            smallest_step = smallest_step.min(step);
        }
        last = next;
    }
    // Rows that are repeated are full.
    if smallest_step == usize::MAX && followers.iter().any(|follower| follower.follows_star) {
        return longest;
    }
    smallest_step.clamp(longest, longest.max(USUAL))
}

/// The margins of the same shape in the next lines, as long as their offsets ascend.
fn followers_of<'a>(first: Margin<'a>, below: Piece<'a>) -> Vec<Follower<'a>> {
    /// With one byte in each row, hex and decimal differ only after ten rows.
    const ROWS: usize = 12;
    /// Blank lines, and a second notation for each row, as in `od -tx1 -c`.
    const BETWEEN: usize = 3;
    /// No tool prints longer rows.
    const LONGEST_ROW: u64 = 0x1000;
    let mut followers: Vec<Follower<'a>> = Vec::new();
    let mut follows_star = false;
    let mut between = 0;
    for line in below.lines() {
        let last = followers.last().map_or(first, |last| last.margin);
        let Some(margin) = last.like_in(line) else {
            follows_star |= last.star_in(line).is_some();
            between += 1;
            if between > BETWEEN {
                break;
            }
            continue;
        };
        let advances = |base| match (last.value(base), margin.value(base)) {
            (Some(start), Some(next)) => next > start && (follows_star || next - start <= LONGEST_ROW),
            _ => false,
        };
        if followers.len() == ROWS || ![16, 10, 8].into_iter().any(advances) {
            break;
        }
        followers.push(Follower { margin, follows_star });
        follows_star = false;
        between = 0;
    }
    followers
}

fn agreement(first: PlacedRow<'_>, followers: &[Follower<'_>]) -> Agreement {
    let mut agreement = Agreement::default();
    let mut last = first;
    for follower in followers {
        let Some(next) = first.format.row(follower.margin) else { break };
        let Some(step) = next.offset.checked_sub(last.offset).and_then(|step| usize::try_from(step).ok())
        else {
            break;
        };
        agreement.score += if follower.follows_star {
            usize::from(step.is_multiple_of(first.format.full_length(&last.row)))
        } else if step == last.row.most
            || step == last.row.written()
            || (next.row.most == 0 && last.row.is_padded(step))
        {
            3
        } else if first.format.end_before(&last.row, &next.row, step).is_some() {
            1
        } else {
            break;
        };
        agreement.rows += usize::from(!follower.follows_star);
        last = next;
    }
    agreement
}

/// Whether a reading of a row is more likely than that its offset is bytes too, or a number in other text.
fn is_confirmed(first: PlacedRow<'_>, agreement: Agreement) -> bool {
    /// In shorter rows, fields that count up look like offsets.
    const SHORTEST: usize = 8;
    /// A usual row has as many words of four bytes.
    const FEWEST_CELLS: usize = 4;
    let PlacedRow { row, offset, format } = first;
    let width = row.margin.width();
    if format.notation.is_none() {
        return true;
    }
    // Six digits are an octal word.
    if !row.cell_size().is_power_of_two() {
        return false;
    }
    // No field has six or seven digits. But the offsets of records have, with a few numbers after each.
    if matches!(width, 6 | 7) && !row.margin.is_marked {
        let length = format.full_length(&row);
        let is_long = length >= SHORTEST && row.ends().count() >= FEWEST_CELLS;
        let needed = if offset.is_multiple_of(length as u64) { 1 } else { 2 };
        if (offset == 0 && (width == 7 || agreement.rows > 0)) || (is_long && agreement.rows >= needed) {
            return true;
        }
    }
    if row.notation != Notation::Hex || width < 4 {
        return false;
    }
    let may_be_field = !row.is_set_off() && (offset > 0 || width == 2 * row.cell_size());
    let needed = if may_be_field { 2 } else { 1 };
    row.most >= SHORTEST && (agreement.rows >= needed || fills_characters(&row))
}

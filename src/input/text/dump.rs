//! Dumps: rows of bytes with offsets, as `xxd`, `hexdump`, `od`, tcpdump, debuggers and libraries print them.
//!
//! Every row must begin where the previous one ends. This tells offsets from bytes, finds the end of the bytes
//! before the column of characters, and detects lines that were lost in a paste.
//!
//! | Module | Question |
//! |---|---|
//! | `margin` | Which word of a line can be an offset? |
//! | `cells` | Which bytes does a cell stand for? |
//! | `row`, `shown` | Where can the bytes of a row end, and what do its characters say? |
//! | `format` | In which notation and base do the offsets advance by the number of bytes? |
//! | `table` | Which rows belong to one dump, and is one missing? |
//! | `section` | In which order are the bytes of words? |
//!
//! | In the dump | Result |
//! |---|---|
//! | a missing, repeated or damaged row | an error with the line number |
//! | a first offset above 0 | a note that the start is missing, unless the bytes are whole frames or the offset is an address |
//! | a row of `od -c` that is too short | filled with spaces, with a note, since editors remove trailing spaces; an error if other rows still end in spaces |
//! | words, as from plain `hexdump` | the byte order is inferred from the character column or the size field; an error if neither shows it |

mod cells;
mod format;
pub(super) mod listing;
mod margin;
mod row;
mod section;
mod shown;
pub(super) mod table;
#[cfg(test)]
mod tests;

use std::ops::Range;

use self::cells::Notation;
use self::margin::Margin;
use self::row::Row;
use self::section::{Beginning, Section};
pub(super) use self::shown::is_picture;
use self::table::{Chunk, MIN_ADDRESS, Table};
use super::decoded::Found;
use super::directions::Directions;
use super::limits::TextLimits;
use super::packets::link_type;
use super::place::{Piece, PlacedError};
use super::wholeness::is_whole;

/// The dumps of a text.
#[derive(Default)]
pub(super) struct Dumps {
    pub found: Vec<Found>,
    /// The text with spaces in place of the dumps. Empty if nothing else in it can matter.
    pub rest: String,
    /// The text before, between and after the dumps.
    pub other_lines: String,
    /// Whether they are only a few lines in a long text, such as examples in a manual.
    pub are_few: bool,
}

/// Finds the dumps in a text. Returns `None` if there are none.
///
/// # Errors
/// If a row is damaged or missing.
pub(super) fn read(text: &str, limits: TextLimits) -> Result<Option<Dumps>, PlacedError> {
    let Some(table) = table::read(text, limits)? else { return Ok(None) };
    let places = places(&table);
    let other_lines = outside(text, &places);
    // The text around packets describes them.
    if table.sections.iter().any(|section| link_type(&section.bytes).is_some()) {
        return Ok(Some(Dumps { found: sections(table), other_lines, ..Dumps::default() }));
    }
    let rest = without_rows(text, &places);
    let are_few = table.covered * 16 < text.len();
    let restored = restored_spaces(&table);
    let mut found =
        if table.chunks.len() > table.sections.len() { interleaved(text, &table) } else { sections(table) };
    if let Some(first) = found.first_mut() {
        first.remarks.extend(restored);
    }
    Ok(Some(Dumps { found, rest, other_lines, are_few }))
}

/// Whether a short text has a dump, sound or damaged.
pub(super) fn is_in(text: &str) -> bool {
    text.contains("0000") && !matches!(table::read(text, TextLimits::default()), Ok(None))
}

/// Whether the numbers at the start of lines are the offsets of dumps.
pub(super) enum Offsets {
    None,
    /// They advance by the bytes of their rows, or are all zero.
    Consistent,
    /// They seem to be offsets, but a row is damaged or missing.
    Inconsistent,
}

pub(super) fn offsets(text: &str, limits: TextLimits) -> Offsets {
    match table::read(text, limits) {
        Err(_) => Offsets::Inconsistent,
        Ok(None) => Offsets::None,
        Ok(Some(table)) => {
            let usable = || table.sections.iter().filter(|section| section.is_usable());
            let has_rows = usable().any(|section| text[section.at..section.end].contains('\n'));
            if has_rows || table.sections.iter().all(|section| section.start == 0) {
                Offsets::Consistent
            } else {
                Offsets::Inconsistent
            }
        }
    }
}

/// Whether the start of a text consists of dumps with their titles, such as those of short packets.
pub(super) fn fills(start: &str) -> bool {
    table::continued(start) * 4 >= start.len()
}

/// Whether a line is a row that shows its bytes as characters, among which quotes and backslashes mean nothing.
pub(super) fn is_row_with_characters(line: &str) -> bool {
    const FEWEST: usize = 8;
    let long_row = |margin, notation| Row::in_notation(margin, notation).filter(|row| row.most >= FEWEST);
    Margin::all(Piece::whole(line)).any(|margin| {
        long_row(margin, Notation::Characters).is_some()
            || long_row(margin, Notation::Hex).is_some_and(|row| shown::has_characters(&row))
    })
}

/// A note for each dump of characters that has got spaces which are not in the text.
fn restored_spaces(table: &Table) -> Vec<PlacedError> {
    let message = "this row is shorter than the offsets imply; short rows are padded with spaces, which an editor \
                   may have stripped";
    let usable = table.sections.iter().filter(|section| section.is_usable());
    usable.filter_map(|section| Some(PlacedError::new(section.restored?, message))).collect()
}

fn sections(table: Table) -> Vec<Found> {
    let mut all = Vec::new();
    for section in
        table.sections.into_iter().filter(|section| section.is_usable() && !section.bytes.is_empty())
    {
        let mut remarks = Vec::new();
        // Whole frames were selected from a packet or a file.
        if (1..MIN_ADDRESS).contains(&section.start) && !is_whole(&section.bytes) {
            let start = section.start;
            let message =
                format!("this dump starts at offset {start:#x}, so it lacks the first {start} bytes");
            remarks.push(PlacedError::new(section.at, message));
        }
        all.push(Found {
            end: section.end,
            notation: section.notation,
            cut: section.cut,
            time: section.time,
            may_continue: true,
            // A segment has at most 2 GiB. Larger numbers are addresses.
            starts_late: (1..1 << 31).contains(&section.start),
            remarks,
            ..Found::new(section.at, section.bytes)
        });
    }
    all
}

/// The messages of dumps whose rows alternate, as the two directions of a connection do.
fn interleaved(text: &str, table: &Table) -> Vec<Found> {
    let mut directions = Directions::default();
    let mut done = vec![0; table.sections.len()];
    for &Chunk { section, length } in &table.chunks {
        let bytes = &table.sections[section].bytes[done[section]..][..length];
        done[section] += length;
        if table.sections[section].is_usable() {
            directions.push(section, bytes);
        }
    }
    Found::of_directions(text, &directions)
}

/// The places of the dumps in their text. They ascend and do not overlap.
fn places(table: &Table) -> Vec<Range<usize>> {
    let mut places: Vec<Range<usize>> = Vec::new();
    let is_dump = |section: &&Section| section.is_usable() || section.beginning == Beginning::AfterOmission;
    for section in table.sections.iter().filter(is_dump) {
        let start = section.at.max(places.last().map_or(0, |last| last.end));
        if section.end > start {
            places.push(start..section.end);
        }
    }
    places
}

fn outside(text: &str, places: &[Range<usize>]) -> String {
    let mut outside = String::new();
    let mut end = 0;
    for place in places {
        outside.push_str(&text[end..place.start]);
        end = place.end;
    }
    outside + &text[end..]
}

/// Replaces the dumps of a text with spaces, so that all positions remain the same.
fn without_rows(text: &str, places: &[Range<usize>]) -> String {
    let mut rest = String::with_capacity(text.len());
    for place in places {
        rest.push_str(&text[rest.len()..place.start]);
        // The sign keeps the text before the dump apart from the text after it.
        rest.push('!');
        rest.push_str(&" ".repeat(place.len() - 1));
    }
    rest.push_str(&text[rest.len()..]);
    rest
}

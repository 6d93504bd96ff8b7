//! Logs whose lines have bytes among other fields.
//!
//! ```text
//! 1772619072 conn=6f000a1c-00e2-4b7d-9a00-3c5e7d21f0b4 tx 16 0000002600000004 12 ms
//! ```
//!
//! Times, ids and counts are valid hex, and a piece of a message can have only decimal digits, so the looks of a
//! word say little. But the lines that one statement writes have their bytes at the same position. A position at
//! which messages begin is a column, and each line of that shape has its bytes there and nowhere else.
//!
//! | Module | Question |
//! |---|---|
//! | `position` | Where in a line can bytes begin, and which lines have the same shape up to there? |
//! | `cell` | Which bytes are at a position, in a given notation? |
//! | `start` | Does a message begin at a position? |
//! | `column` | Which positions are columns, and which lines belong to them? |
//! | `streams` | Which rows are the pieces of one message? |
//! | `gaps` | Which pieces follow a damaged line? |
//! | `outside` | Does the rest of the text have bytes too? |
//!
//! Source code, dumps and annotated fields are left to their own readers.

mod cell;
mod column;
mod gaps;
mod outside;
mod position;
mod start;
mod streams;
#[cfg(test)]
mod tests;

use self::column::Row;
use super::decoded::Found;
use super::dump::{self, Offsets};
use super::lex::hex;
use super::limits::TextLimits;
use super::place::PlacedError;
use super::unwrap::is_entry;
use super::wholeness::is_whole;

/// What the prefixes of its lines say about a text.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Origin {
    /// A program has written it, line by line. Most of its lines may be about something else.
    Log,
    /// It may also be prose or code, so a column needs several rows and must have all the bytes.
    Unknown,
}

impl Origin {
    /// Judges a text that still has its prefixes.
    pub fn of(text: &str) -> Origin {
        const SAMPLE: usize = 1000;
        // Stack traces and the rows below a title have no prefixes.
        let lines = Vec::from_iter(text.lines().take(SAMPLE).filter(|line| !cell::is_only_hex(line)));
        let entries = lines.iter().filter(|line| is_entry(line)).count();
        if entries > 0 && entries * 4 >= lines.len() { Origin::Log } else { Origin::Unknown }
    }
}

/// Returns the messages of a text whose bytes are in columns, or `None` for any other text.
///
/// # Errors
/// If the text exceeds the limits, or all its bytes follow a damaged line.
pub(super) fn read(
    text: &str,
    origin: Origin,
    limits: TextLimits,
) -> Result<Option<Vec<Found>>, PlacedError> {
    // Plain hex can be long, and any of its words can look like a time.
    if hex::plain(text).is_some_and(|bytes| is_whole(&bytes)) {
        return Ok(None);
    }
    let mut table = column::find(text, origin, limits);
    let fewest_rows = if origin == Origin::Log { 1 } else { 2 };
    if table.rows.len() < fewest_rows || (origin == Origin::Unknown && !table.strangers.is_empty()) {
        return Ok(None);
    }
    if is_expression(text, &table.rows) {
        return Ok(None);
    }
    let mut messages = streams::across_columns(&table.rows);
    let are_whole = messages.iter().all(|message| message.is_whole);
    if !are_whole && table.mark_messages() {
        messages = streams::across_columns(&table.rows);
    }
    if table.rows.iter().any(Row::may_have_offset) {
        match dump::offsets(text, limits) {
            Offsets::None => {}
            // Times and counters are taken for offsets that do not fit.
            Offsets::Inconsistent if are_whole => {}
            Offsets::Inconsistent | Offsets::Consistent => return Ok(None),
        }
    }
    let Some(outside) = outside::read(text, origin, &table, &messages, limits)? else { return Ok(None) };
    let rests = if are_whole { Vec::new() } else { gaps::leave_out_rests(text, &table, &mut messages) };
    let mut all = Vec::from_iter(messages.into_iter().map(|message| message.found));
    all.extend(outside.found);
    limits.check_values(all.len(), text.len())?;
    all.sort_by_key(|found| found.at);
    let mut notes = table.damaged.into_iter().map(|damaged| damaged.note).chain(outside.notes).chain(rests);
    let Some(first) = all.first_mut() else { return notes.next().map_or(Ok(None), Err) };
    first.notes.extend(notes);
    Ok(Some(all))
}

/// Whether the lines of rows stand between round brackets, as strings do that Python or C joins without an operator.
fn is_expression(text: &str, rows: &[Row<'_>]) -> bool {
    let (Some(first), Some(last)) = (rows.first(), rows.last()) else { return false };
    let before = text[..first.cell.piece.at].rsplit_once('\n').map_or("", |(lines, _)| lines);
    let after = text[last.cell.piece.end()..].trim_start_matches(['"', '\'']);
    before.trim_end().ends_with('(') && after.trim_start().starts_with(')')
}

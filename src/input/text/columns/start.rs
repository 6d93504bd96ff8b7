//! The positions at which a message seems to begin.

use super::cell::{Cell, Notation, is_count, is_only_hex, word};
use super::position::Position;
use super::{Origin, streams};
use crate::input::text::lex::hex;
use crate::input::text::unwrap::is_unix_time;
use crate::input::text::wholeness::{frames, has_request_header, is_whole};

/// Reads the cell at a position if a message seems to begin there.
pub fn start_of_message(
    position: Position<'_>,
    origin: Origin,
) -> Option<(Position<'_>, Notation, Cell<'_>)> {
    let notation = Notation::at(&position)?;
    let is_alone = position.shape.fields == 0 && position.label().is_empty();
    if (is_alone && (origin == Origin::Unknown || !notation.is_hex())) || is_within_bytes(&position, notation)
    {
        return None;
    }
    let cell = notation.read(position.rest)?;
    // The number may be a size field in another encoding.
    let follows_number = position.prefix.split_whitespace().next_back().is_some_and(|last| {
        hex::is_group(last) && !is_unix_time(last) && position.prefix.ends_with(' ') && last.len() <= 8
    });
    // Without fields before it, the number may be the offset of a dump.
    let has_fields = !is_only_hex(position.rest.text);
    if is_alone && has_fields && !has_request_header(&cell.bytes) && !is_whole(&cell.bytes) {
        return None;
    }
    let has_size = cell.bytes.starts_with(&[0, 0]) || frames(&cell.bytes).whole > 0;
    if !streams::may_begin_message(&cell.bytes) || (follows_number && !has_size) {
        return None;
    }
    if is_code(&position, &cell, origin) { None } else { Some((position, notation, cell)) }
}

/// Whether the words before a position are bytes in the same notation, rather than fields.
pub fn is_within_bytes(position: &Position<'_>, notation: Notation) -> bool {
    /// A thread and a length can both have two digits.
    const MOST_COUNTS: usize = 2;
    match notation {
        Notation::List => !position.prefix.trim_end().ends_with(['[', '{', '(', '<']),
        Notation::Groups => {
            let width = word(position.rest.text).len();
            let words = position.prefix.rsplit([' ', '\t', ',']).filter(|word| !word.is_empty());
            for (index, before) in words.enumerate() {
                let value = without_label(before);
                if value.len() != width || !hex::is_group(value.trim_start_matches("0x")) {
                    break;
                }
                if index == MOST_COUNTS || !is_count(value) {
                    return true;
                }
            }
            false
        }
        _ => false,
    }
}

/// The end of a word such as `data=00`, `data:00` or `[00`.
fn without_label(word: &str) -> &str {
    let value = word.rsplit(['=', '[', '{', '(', '<', '>', '"', '\'']).next().unwrap_or_default();
    match value.rsplit_once(':') {
        Some((label, value)) if label.ends_with(char::is_alphabetic) => value,
        _ => value,
    }
}

/// Whether a cell is a value in source code, which may go on or be changed.
pub fn is_code(position: &Position<'_>, cell: &Cell<'_>, origin: Origin) -> bool {
    let tail = cell.tail.trim_start_matches(['"', '\'', ']', '}', ')']);
    let has_method = tail.strip_prefix('.').is_some_and(|name| name.starts_with(char::is_alphabetic));
    let has_operator = ["+ ", "* ", "++ ", "<> "].iter().any(|sign| tail.trim_start().starts_with(sign));
    if has_method || has_operator || tail.starts_with('[') || tail.trim() == "+" {
        return true;
    }
    if origin == Origin::Log {
        return false;
    }
    let prefix = position.prefix.trim_start();
    let is_in_call = prefix.matches('(').count() > prefix.matches(')').count();
    // Hex without quotes or brackets is no code.
    let is_plain_hex = prefix.ends_with(' ') && is_only_hex(cell.piece.text);
    let is_assigned = prefix.contains("= ") && !is_plain_hex;
    let is_comment = ["#", "//", "/*", "*", "--", "%"]
        .iter()
        .any(|mark| prefix.strip_prefix(mark).is_some_and(|rest| rest.starts_with(' ')));
    is_in_call || is_comment || is_assigned || tail.trim_end().ends_with([',', ';', '\\'])
}

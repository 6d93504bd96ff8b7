//! The errors for texts that are not in an accepted encoding.

use std::collections::BTreeSet;

use super::place::{PlacedError, TextErrorKind};
use super::wholeness::is_whole;
use super::{Content, Decoded, TextError};
use crate::support::text_file::{self, ACCEPTED_ENCODINGS, InvalidText};

/// What a byte that is not UTF-8 has become.
const STRAY: char = char::REPLACEMENT_CHARACTER;

/// Refuses UTF-16 without a byte order mark.
pub(super) fn check_mark(input: &[u8]) -> Result<(), TextError> {
    if text_file::lacks_mark(input) {
        return Err(TextError::new(input, PlacedError::new(0, InvalidText { line: 1 }.to_string())));
    }
    Ok(())
}

/// Blames the encoding where a byte that is not UTF-8 has damaged a message. Elsewhere, such bytes do no harm. `text` is
/// the decoded input, and `result` what was read in it.
pub(super) fn check_stray_bytes(
    input: &[u8],
    text: &str,
    result: Result<Decoded, TextError>,
) -> Result<Decoded, TextError> {
    if !text.contains(STRAY) || text_file::decode(input).is_ok() {
        return result;
    }
    let lines = Vec::from_iter(text.split('\n'));
    let fault = match &result {
        Err(error) if error.is_without_bytes() => {
            let found = (1..=lines.len()).find_map(|line| stray_after_bytes(line, &lines));
            found.map(|fault| TextError { kind: TextErrorKind::NoBytes, ..fault })
        }
        Err(error) => stray_at(error, &lines).or_else(|| stray_after_bytes(error.line, &lines)),
        Ok(Decoded { content, notes, .. }) => {
            let dumps = if let Content::Dumps(dumps) = content { &dumps[..] } else { &[] };
            let noted = notes.iter().filter(|note| note.is_loss).find_map(|note| stray_at(note, &lines));
            let incomplete = dumps.iter().filter(|dump| !is_whole(&dump.bytes));
            let ends = BTreeSet::from_iter(incomplete.map(|dump| dump.last_line));
            noted.or_else(|| ends.into_iter().find_map(|line| stray_after_bytes(line, &lines)))
        }
    };
    if let Some(fault) = fault {
        return Err(fault);
    }
    // A client's log goes on after a damaged line. Its note points at the start of the bytes.
    let mut decoded = result?;
    for note in decoded.notes.iter_mut().filter(|note| note.is_loss) {
        if lines.get(note.line - 1).is_some_and(|line| line.chars().skip(note.column).any(|c| c == STRAY)) {
            note.message += &format!("; this line has a byte that is not UTF-8, so {ACCEPTED_ENCODINGS}");
        }
    }
    Ok(decoded)
}

/// The error for a stray byte at the position of another fault, or just before it. One elsewhere in its line, as in the
/// name of a thread, is not the cause.
fn stray_at(fault: &TextError, lines: &[&str]) -> Option<TextError> {
    let line = lines.get(fault.line - 1)?;
    let mut near = line.char_indices().take(fault.column).skip(fault.column.saturating_sub(2));
    let (at, _) = near.find(|(_, c)| *c == STRAY)?;
    Some(stray_error(fault.line, line, at))
}

/// The error for hex or base64 that ends at a stray byte in the line with this number. The rest would pass for a comment.
fn stray_after_bytes(number: usize, lines: &[&str]) -> Option<TextError> {
    let line = lines.get(number.checked_sub(1)?)?;
    // A word such as `caf` is hex too, but every message has zeros.
    let has_zeros = line.contains("00");
    let is_hex =
        |word: &str| has_zeros && word.len() >= 2 && word.bytes().all(|byte| byte.is_ascii_hexdigit());
    let follows_bytes = |at: &usize| {
        let word =
            line[..*at].trim_end().rsplit(|c: char| !c.is_ascii_alphanumeric() && !"+/".contains(c)).next();
        word.is_some_and(|word| word.starts_with("AA") || is_hex(word))
    };
    let at = line.match_indices(STRAY).map(|(at, _)| at).find(follows_bytes)?;
    Some(stray_error(number, line, at))
}

fn stray_error(number: usize, line: &str, at: usize) -> TextError {
    let message = format!("the message has a byte that is not UTF-8; {ACCEPTED_ENCODINGS}");
    TextError { line: number, ..TextError::new(line.as_bytes(), PlacedError::new(at, message)) }
}

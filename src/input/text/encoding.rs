//! The errors for texts that are not in an accepted encoding.

use super::place::{PlacedError, TextErrorKind};
use super::wholeness::is_whole;
use super::{Content, Decoded, Dump, TextError};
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
        Err(error) => is_beside_stray(error, &lines).then(|| error.clone()),
        Ok(Decoded { content, notes, .. }) => {
            let dumps = if let Content::Dumps(dumps) = content { &dumps[..] } else { &[] };
            let noted = notes.iter().find(|note| is_beside_stray(note, &lines)).cloned();
            noted.or_else(|| dumps.iter().find_map(|dump| ended_by_stray(dump, &lines)))
        }
    };
    let Some(fault) = fault else { return result };
    let message =
        format!("{}; this line has a byte that is not UTF-8, so {ACCEPTED_ENCODINGS}", fault.message);
    Err(TextError { message, ..fault })
}

fn is_beside_stray(fault: &TextError, lines: &[&str]) -> bool {
    let is_about_bytes =
        fault.is_loss && matches!(fault.kind, TextErrorKind::Other | TextErrorKind::LikeBytes);
    is_about_bytes && lines.get(fault.line - 1).is_some_and(|line| line.contains(STRAY))
}

/// The error for hex or base64 that ends at a stray byte before its frame is complete. The rest would pass for a comment.
fn ended_by_stray(dump: &Dump, lines: &[&str]) -> Option<TextError> {
    if is_whole(&dump.bytes) {
        return None;
    }
    let line = lines.get(dump.last_line.checked_sub(1)?)?;
    let follows_bytes = |at: &usize| {
        let word =
            line[..*at].trim_end().rsplit(|c: char| !c.is_ascii_alphanumeric() && !"+/".contains(c)).next();
        word.is_some_and(|word| {
            word.starts_with("AA") || (word.len() >= 2 && word.bytes().all(|byte| byte.is_ascii_hexdigit()))
        })
    };
    let at = line.match_indices(STRAY).map(|(at, _)| at).find(follows_bytes)?;
    let error = TextError::new(
        line.as_bytes(),
        PlacedError::new(at, "the bytes end here, before their message is complete"),
    );
    Some(TextError { line: dump.last_line, ..error })
}

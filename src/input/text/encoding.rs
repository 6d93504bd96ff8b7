//! The errors for texts that are not in an accepted encoding.

use super::place::{PlacedError, TextErrorKind};
use super::{Decoded, TextError};
use crate::support::text_file::{self, ACCEPTED_ENCODINGS, InvalidText};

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
    let faults = match &result {
        Ok(decoded) => &decoded.notes[..],
        Err(error) => std::slice::from_ref(error),
    };
    if faults.is_empty() || text_file::decode(input).is_ok() {
        return result;
    }
    let has_stray = Vec::from_iter(text.split('\n').map(|line| line.contains(char::REPLACEMENT_CHARACTER)));
    let is_due_to_stray = |fault: &&TextError| {
        let is_about_bytes = matches!(fault.kind, TextErrorKind::Other | TextErrorKind::LikeBytes);
        is_about_bytes && fault.is_loss && has_stray.get(fault.line - 1) == Some(&true)
    };
    match faults.iter().find(is_due_to_stray) {
        Some(fault) => {
            let message =
                format!("{}; this line has a byte that is not UTF-8, so {ACCEPTED_ENCODINGS}", fault.message);
            Err(TextError { message, ..fault.clone() })
        }
        None => result,
    }
}

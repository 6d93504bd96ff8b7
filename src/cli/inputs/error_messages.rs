//! Error messages that were given in place of bytes.

use crate::cli::account::RunAccount;
use kdissect::input::text::TextError;
use kdissect::inspect::error_text::ErrorText;
use kdissect::protocol::schema::Definitions;
use kdissect::support::text_file::{self, InvalidText};

/// Reads the error messages in a text.
///
/// # Errors
/// If its encoding is not supported.
pub fn read(text: &[u8]) -> Result<ErrorText, InvalidText> {
    Ok(ErrorText::read(&Definitions::embedded(), &text_file::plain(&text_file::decode_lossy(text)?)))
}

/// Looks for error messages in a text that could not be read as bytes. Returns the error to report.
pub fn explain_later(name: &str, text: &[u8], error: TextError, account: &RunAccount) -> TextError {
    // Searching so much text would delay the error by many seconds.
    if error.is_limit() {
        return error;
    }
    let Ok(read) = read(text) else { return error };
    // The other errors about logs already say how to record the bytes.
    let lacks_next_step = read.has_complaint && error.is_without_bytes();
    if read.explanations.is_empty() && !lacks_next_step {
        return error;
    }
    account.add_error_text(name, read);
    error.before_explanation()
}

//! Error messages that were given in place of bytes. Each command reports such an input in its own way, so the
//! explanation waits for the end of the run.

use std::sync::{Mutex, PoisonError};

use crate::cli::arguments::settings;
use crate::cli::terminal::streams::write_error;
use kdissect::input::text::TextError;
use kdissect::inspect::error_text::ErrorText;
use kdissect::protocol::schema::Definitions;
use kdissect::render::Theme;
use kdissect::render::catalogue::errors::explained;
use kdissect::support::text_file;

/// With the names of their inputs, in order.
static PENDING: Mutex<Vec<(String, ErrorText)>> = Mutex::new(Vec::new());

/// Reads the error messages in a text of any encoding.
pub fn read(text: &[u8]) -> ErrorText {
    ErrorText::read(&Definitions::embedded(), &text_file::plain(&text_file::decode_lossy(text)))
}

/// Looks for error messages in a text that could not be read as bytes. Returns the error to report.
pub fn explain_later(name: &str, text: &[u8], error: TextError) -> TextError {
    let read = read(text);
    // The other errors about logs already say how to record the bytes.
    let lacks_next_step = read.has_complaint && error.is_without_bytes();
    if read.explanations.is_empty() && !lacks_next_step {
        return error;
    }
    say_later(name, read);
    error.before_explanation()
}

/// Keeps an explanation for [`say_pending`].
pub fn say_later(name: &str, read: ErrorText) {
    let mut pending = PENDING.lock().unwrap_or_else(PoisonError::into_inner);
    // A command may read an input twice.
    if pending.iter().all(|(known, _)| known != name) {
        pending.push((name.to_owned(), read));
    }
}

/// Prints the explanations to standard error.
pub fn say_pending() {
    let pending = PENDING.lock().unwrap_or_else(PoisonError::into_inner);
    for (name, read) in pending.iter() {
        if pending.len() > 1 {
            write_error(&format!("\n{name}:"));
        }
        write_error(&format!("\n{}", explained(read, settings::width(), &Theme::plain())));
    }
}

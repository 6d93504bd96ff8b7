//! Bytes written as text: hex, dumps, source code, logs and the output of tests.
//!
//! ```text
//! text  --unwrap-->  lines  --columns, dump, lex-->  runs of bytes
//! ```
//!
//! [`read`] takes off the comments of source code and what was put around the text, reads the columns of a log and
//! the rows that have offsets, and lexes the rest. Whatever could be a byte, in or between the runs that are read, is
//! used or gets a note. The start of a long text chooses one of these readers (`long`).
//!
//! # Interpretation
//!
//! - `00 00 00 12` is hex. `[0 0 0 18]`, `[0, 0, 0, 18]` and `0, 0, 0, 18` are decimal, as brackets and
//!   commas denote a list. A list is hex without `0x` only if one of its numbers has a letter, or if all have
//!   two digits and one begins with zero, as printed by Rust's `{:02x?}`.
//! - The offsets of a dump are hex, octal or decimal, depending on the lengths of its rows.
//! - Where languages differ (octal or decimal after a backslash, the bytes of `\u00e9`), a string is read as in the
//!   [`language`] that it is typical of, unless only another one gives complete frames.

mod assertion;
mod beside;
mod columns;
mod decoded;
mod directions;
mod dump;
mod encoding;
mod excerpts;
mod exports;
mod field_table;
pub mod language;
mod lex;
mod limits;
mod logs;
mod long;
mod markers;
mod packets;
mod place;
mod plain;
mod printouts;
mod quotes;
mod reading;
#[cfg(test)]
mod tests;
#[cfg(test)]
mod tool_tests;
mod unsized_lines;
mod unwrap;
mod wholeness;

use std::borrow::Cow;
use std::fmt;

use crate::support::budget::Budget;
use crate::support::text_file;
pub use decoded::{Content, Decoded, Dump, HEX, concatenate, join};
use limits::TextLimits;
pub use logs::NO_SOCKETS;
use place::{Piece, PlacedError, TextErrorKind};

/// The maximum number of bytes that repetitions may add to a text. A few characters could request any number of
/// bytes, and frames that brokers accept by default are much smaller.
const REPEAT_LIMIT: u64 = 64 << 20;

/// An error in a text that represents bytes.
///
/// The message quotes only a few characters of the text, and none that a terminal would interpret.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TextError {
    line: usize,
    column: usize,
    message: String,
    kind: TextErrorKind,
    /// Whether bytes are missing or left out. Some notes on logs only explain.
    is_loss: bool,
}

impl TextError {
    /// Returns the expected and the actual content, without the position.
    pub fn message(&self) -> &str {
        &self.message
    }

    /// Whether nothing in the text resembles bytes.
    pub fn is_without_bytes(&self) -> bool {
        self.kind == TextErrorKind::NoBytes
    }

    /// Whether the text is too large to be read.
    pub fn is_limit(&self) -> bool {
        self.kind == TextErrorKind::Limit
    }

    /// Shortens the error for a text whose error messages are explained below it. That explanation has its own
    /// command for recording, and the first words of a log may be a secret.
    #[must_use]
    pub fn before_explanation(self) -> TextError {
        let message = match self.kind {
            TextErrorKind::NoBytes => reading::NO_BYTES.to_owned(),
            TextErrorKind::LogWithoutBytes { log, has_payloads } => {
                log.message(has_payloads, "as shown below")
            }
            TextErrorKind::LikeBytes | TextErrorKind::Limit | TextErrorKind::Other => return self,
        };
        TextError { message, ..self }
    }

    /// Whether it names a log that has no whole messages.
    pub fn names_log(&self) -> bool {
        matches!(self.kind, TextErrorKind::LogWithoutBytes { .. })
    }

    fn new(text: &[u8], error: PlacedError) -> TextError {
        let (line, column) = place::line_and_column(text, error.at);
        TextError { line, column, message: error.message, kind: error.kind, is_loss: true }
    }
}

impl fmt::Display for TextError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}, column {}: {}", self.line, self.column, self.message)
    }
}

impl std::error::Error for TextError {}

/// Reads an input that may be text. Returns `None` for binary data, which is to be used unchanged.
///
/// Text may be in any notation and have several dumps, surrounded by other content: titles, log prefixes,
/// comments, code. Packets with their IP headers are converted to a capture. The run time is linear in the
/// length of the input.
///
/// # Errors
///
/// If the text does not represent bytes, or has an error, with its position. Never panics.
pub fn read(input: &[u8]) -> Result<Option<Decoded>, TextError> {
    read_within(input, &Budget::default())
}

/// Reads a text as [`read`] does, with another memory budget than the default.
///
/// # Errors
///
/// The same as for [`read`], and if the text has more lines or values than fit the budget.
pub fn read_within(input: &[u8], budget: &Budget) -> Result<Option<Decoded>, TextError> {
    read_with(input, budget, reading::read)
}

/// Reads a text as [`read`] does, except that the strings and lists in a few lines of a log stay as they are.
///
/// # Errors
///
/// The same as for [`read`].
pub fn read_bytes(input: &[u8], budget: &Budget) -> Result<Option<Decoded>, TextError> {
    read_with(input, budget, reading::read_bytes)
}

/// Reads a text as [`read_bytes`] does, if its messages have no size fields. A line that is a valid message is a dump of
/// its own.
///
/// # Errors
///
/// The same as for [`read`].
pub fn read_unsized(input: &[u8], budget: &Budget) -> Result<Option<Decoded>, TextError> {
    read_with(input, budget, reading::read_unsized)
}

fn read_with(
    input: &[u8],
    budget: &Budget,
    read: fn(&str, TextLimits) -> Result<Decoded, TextError>,
) -> Result<Option<Decoded>, TextError> {
    encoding::check_mark(input)?;
    match plain::text(input) {
        Some(text) if !text.is_empty() => {
            let text = with_line_feeds(text);
            field_table::refuse(&text)?;
            let result = printouts::name(&text, read(&text, TextLimits::of(budget)));
            encoding::check_stray_bytes(input, &text, result).map(Some)
        }
        _ => Ok(None),
    }
}

/// Whether a text is the log of strace or of a program that uses Kafka, with or without bytes. `head` may be
/// only its start: if `is_whole` is false, any log counts, since the lines of a client may follow.
pub fn is_log(head: &[u8], is_whole: bool) -> bool {
    plain::text(head).map(with_line_feeds).is_some_and(|text| {
        (!is_whole && logs::is_like_log(&text))
            || logs::read(&text, TextLimits::default()).is_some()
            || logs::without_bytes(&text).is_some()
    })
}

/// A capture without packets.
pub fn empty_capture() -> Vec<u8> {
    packets::empty_capture()
}

/// Reads a text as [`read`] does, except that even an excerpt of a log becomes a capture.
///
/// # Errors
///
/// The same as for [`read`].
pub fn read_packets(input: &[u8], budget: &Budget) -> Result<Option<Decoded>, TextError> {
    read_with(input, budget, reading::read_packets)
}

/// Converts line breaks that are only carriage returns. Positions in the text do not change.
fn with_line_feeds(text: Cow<'_, str>) -> Cow<'_, str> {
    if text.contains('\n') || !text.contains('\r') {
        return text;
    }
    Cow::Owned(text.replace('\r', "\n"))
}

/// Whether an input is text, whether or not it represents bytes. The last character may be incomplete.
pub fn is_text(input: &[u8]) -> bool {
    text_file::lacks_mark(input) || (!input.is_empty() && plain::text(input).is_some())
}

/// Reads the argument of `--hex`, as [`read`] does.
///
/// # Errors
///
/// The same as for [`read`], and for empty text. Never panics.
pub fn read_argument(text: &str) -> Result<Decoded, TextError> {
    match read(text.as_bytes())? {
        Some(decoded) => Ok(decoded),
        // An argument is never binary data, so its first control character is an error.
        None => {
            let bytes = lex::hex::decode(Piece::whole(text));
            bytes.map(Decoded::of_bytes).map_err(|error| TextError::new(text.as_bytes(), error))
        }
    }
}

/// Decodes the argument of `--base64`: the standard or the URL-safe alphabet, with or without padding. White
/// space is skipped.
///
/// # Errors
///
/// For a character of neither alphabet, invalid padding, a last group that is too short or has excess bits,
/// and empty text. Never panics.
pub fn decode_base64(text: &str) -> Result<Vec<u8>, TextError> {
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    lex::base64::decode(text).map_err(|error| TextError::new(text.as_bytes(), error))
}

//! The table of `--view table`, which `--view annotated` shows on a terminal, or for two messages. Its values would be read as bytes, and it
//! can omit some, so it is refused.
//!
//! ```text
//!                                RequestHeader v2
//! 0004  00 00                      request_api_key     0 (Produce)
//! ```

use super::TextError;
use super::place::{Piece, PlacedError};

const ADVICE: &str = "this is a table of --view table or --view annotated, which cannot be read back; use the original input, or \
                      write the annotated view of one input to a file or a pipe";
/// The columns from the first byte of a row to a name without an indent, or to the bytes of a second message.
const NAME_COLUMN: usize = 25;
/// The number of lines in which a table has to show itself.
const FIRST_LINES: usize = 1000;

/// Fails if a text has rows of the table.
pub(super) fn refuse(text: &str) -> Result<(), TextError> {
    let mut follows_heading = false;
    for line in Piece::whole(text).lines().take(FIRST_LINES) {
        let row = line.text.trim_start_matches([' ', '\t', '>']).trim_end();
        // A chat or a web page may have collapsed the spaces, which leaves only the headings to go by.
        let is_row = |cells| has_columns(cells) || follows_heading && has_first_field(cells);
        if after_offset(row).is_some_and(is_row) || is_heading_of_two(row) {
            return Err(TextError::new(text.as_bytes(), PlacedError::new(line.at, ADVICE)));
        }
        follows_heading =
            ["RequestHeader v", "ResponseHeader v", "RecordBatch v"].iter().any(|name| row.starts_with(name));
    }
    Ok(())
}

/// The rest of a row that begins with an offset, such as `0004` or `lz4+0004`.
fn after_offset(row: &str) -> Option<&str> {
    let (offset, cells) = row.split_once(' ')?;
    let digits = offset.rsplit('+').next()?;
    (digits.len() >= 4 && digits.bytes().all(|digit| digit.is_ascii_hexdigit())).then_some(cells.trim_start())
}

/// Whether bytes are followed by a name and a value, each in its column.
fn has_columns(cells: &str) -> bool {
    let Some((bytes, rest)) = cells.split_at_checked(NAME_COLUMN) else { return false };
    let Some((name, _)) = rest.trim_start().split_once("  ") else { return false };
    let mut words = bytes.trim_end().split([' ', '|']).filter(|word| !word.is_empty());
    let count = words.clone().count();
    let is_name = name.starts_with(char::is_alphabetic) && !name.split(' ').any(is_byte);
    // The column of characters in a dump is no longer than its bytes are many.
    bytes.ends_with(' ')
        && words.all(is_byte)
        && is_name
        && rest.trim_start().len() > count
        && !rest.contains("# ")
}

/// Whether bytes are followed by the first field of a header or a batch.
fn has_first_field(cells: &str) -> bool {
    let name = cells.split_whitespace().find(|word| !is_byte(word));
    matches!(name, Some("request_api_key" | "correlation_id" | "baseOffset"))
}

/// Whether a line has the headings above the bytes of two messages.
fn is_heading_of_two(row: &str) -> bool {
    let Some((a, b)) = row.split_at_checked(NAME_COLUMN) else { return false };
    let is_heading = |text: &str, label: &str| match text.trim_end().strip_prefix(label) {
        Some(name) => name.is_empty() || name.contains("Request v") || name.contains("Response v"),
        None => false,
    };
    is_heading(a, "a") && is_heading(b, "b")
}

fn is_byte(word: &str) -> bool {
    word == "**" || word.len() == 2 && word.bytes().all(|digit| digit.is_ascii_hexdigit())
}

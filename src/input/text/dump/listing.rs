//! The text of `--view annotated`: rows with an offset and bytes, and comments after `#`.
//!
//! ```text
//! # HeartbeatRequest v4
//! 0000  00 00 00 32  # size int32 = 50
//! ```

use crate::input::text::REPEAT_LIMIT;
use crate::input::text::decoded::Found;
use crate::input::text::limits::TextLimits;
use crate::input::text::place::{Piece, PlacedError};

/// Returns the bytes of each frame or file, or `None` for other text.
pub fn read(text: &str, limits: TextLimits) -> Result<Option<Vec<Found>>, PlacedError> {
    if !is_listing(text) {
        return Ok(None);
    }
    let (mut found, mut repeated) = (Vec::<Found>::new(), 0_u64);
    // Decompressed bytes follow from the compressed ones.
    for row in lines(text).filter_map(Row::of).filter(|row| !row.is_decompressed) {
        let end = found.last().map_or(0, |last| last.bytes.len());
        if row.offset == 0 {
            found.push(Found {
                notation: "annotated text",
                may_continue: true,
                ..Found::new(row.at, Vec::new())
            });
            limits.check_values(found.len(), row.at)?;
        }
        let Some(Found { bytes, end: last_row, .. }) =
            found.last_mut().filter(|last| last.bytes.len() == row.offset)
        else {
            let message = format!("expected offset {end:04x}, found {:04x}; is a line missing?", row.offset);
            return Err(PlacedError::new(row.at, message));
        };
        *last_row = row.at;
        let mut words = row.bytes.words();
        while let Some(word) = words.next() {
            let fail = |message: &str| PlacedError::new(word.at, message);
            match (word.text, bytes.last().copied()) {
                ("**", _) => return Err(fail("a secret is hidden here; write the text with --show-secrets")),
                ("…" | "...", _) => return Err(fail(OMITTED)),
                ("*", Some(last)) => {
                    let count = words.next().and_then(|count| count.text.parse::<u64>().ok()?.checked_sub(1));
                    let more = count.ok_or_else(|| fail("expected a number of bytes after `*`"))?;
                    repeated = repeated.saturating_add(more);
                    if repeated > REPEAT_LIMIT {
                        return Err(fail(&format!("repeated bytes exceed {} MiB", REPEAT_LIMIT >> 20)));
                    }
                    bytes.resize(bytes.len() + more as usize, last);
                }
                (digits, _) => bytes.push(byte(digits).ok_or_else(|| fail("expected a byte in hex"))?),
            }
        }
    }
    Ok(Some(found))
}

const OMITTED: &str = "bytes are omitted here; write the text with --full-values, and without --max-elements, \
                       --max-depth, --records and --where";

/// Whether all lines are rows, and the first is at offset 0 and has a comment.
fn is_listing(text: &str) -> bool {
    let mut rows = lines(text).map(Row::of);
    let is_first = |row: Row<'_>| {
        let is_byte = |word: Piece<'_>| byte(word.text).is_some() || word.text == "**";
        let mut words = row.bytes.words().take_while(|word| word.text != "*" && word.text != "…");
        // In the dumps of other tools, `#` can be among the characters after a full row.
        let has_comment = text[row.bytes.end()..].trim_start().starts_with("# ");
        // In `0000 00 0e # size`, all digits are bytes.
        let has_offset = row.offset == 0 && row.bytes.text.chars().take(2).all(char::is_whitespace);
        has_offset && has_comment && row.bytes.words().count() <= 9 && words.all(is_byte)
    };
    rows.next().flatten().is_some_and(is_first) && rows.all(|row| row.is_some())
}

/// The lines without comments, and without the Markdown around them.
fn lines(text: &str) -> impl Iterator<Item = Piece<'_>> {
    let is_fence = |line: Piece<'_>| line.text.trim_start().starts_with("```");
    let mut is_inside = !text.contains('`') || !Piece::whole(text).lines().any(is_fence);
    Piece::whole(text).lines().filter_map(move |line| {
        is_inside ^= is_fence(line);
        let content = line.split(line.text.find('#').unwrap_or(line.text.len())).0.trim();
        (is_inside && !is_fence(line) && !content.text.is_empty()).then_some(content)
    })
}

fn byte(digits: &str) -> Option<u8> {
    u8::from_str_radix(digits, 16).ok().filter(|_| digits.len() == 2 && !digits.starts_with('+'))
}

struct Row<'a> {
    at: usize,
    offset: usize,
    is_decompressed: bool,
    bytes: Piece<'a>,
}

impl<'a> Row<'a> {
    fn of(line: Piece<'a>) -> Option<Row<'a>> {
        let (place, bytes) = line.split(line.text.find(char::is_whitespace)?);
        let digits = place.text.rsplit('+').next().filter(|digits| digits.len() >= 4)?;
        let offset = usize::from_str_radix(digits, 16).ok()?;
        Some(Row { at: line.at, offset, is_decompressed: place.text.contains('+'), bytes })
    }
}

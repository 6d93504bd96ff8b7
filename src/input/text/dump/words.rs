//! The output of `od` and `hexdump` in their other formats: words, octal and decimal numbers, characters.
//!
//! The byte order of words depends on the machine and is not part of the output. The size field resolves it:
//! in one of the two orders the bytes are complete frames. Single bytes are confirmed by their offsets alone.

use super::base::number;
use crate::input::text::lex::hex;
use crate::input::text::place::{Piece, PlacedError};
use crate::input::text::wholeness::is_whole;

/// The notation of the values in a row.
#[derive(Clone, Copy, PartialEq)]
struct Form {
    base: u32,
    /// The number of digits per value, if it is fixed.
    digits: Option<usize>,
    /// The number of bytes per value.
    bytes: usize,
}

/// `od -b`, `od -tu1` and `-td1`, `od`, `hexdump -d`, `hexdump` and `od -x`, `od -tx4`, `od -tx8`.
const FORMS: [Form; 7] = [
    Form { base: 8, digits: Some(3), bytes: 1 },
    Form { base: 10, digits: None, bytes: 1 },
    Form { base: 8, digits: Some(6), bytes: 2 },
    Form { base: 10, digits: Some(5), bytes: 2 },
    Form { base: 16, digits: Some(4), bytes: 2 },
    Form { base: 16, digits: Some(8), bytes: 4 },
    Form { base: 16, digits: Some(16), bytes: 8 },
];

/// Returns the bytes of a dump of such values, if the text has no other content.
///
/// # Errors
/// If the text begins like one, but has a mistake, or has words that are no complete frames.
pub(super) fn read(text: &str) -> Result<Option<Vec<u8>>, PlacedError> {
    let mut lines = Piece::whole(text).trim().lines();
    let mut words = lines.next().into_iter().flat_map(Piece::words);
    let (Some(offset), Some(value)) = (words.next(), words.next()) else { return Ok(None) };
    // Offsets of an even width may be bytes, unless the next row confirms them.
    let is_offset = offset.text.len() == 7 || (matches!(offset.text.len(), 6 | 8) && lines.next().is_some());
    let is_hex =
        value.text.len() == 2 && words.take(4).all(|word| hex::is_group(word.text) && word.text.len() == 2);
    if !is_offset
        || !offset.text.bytes().all(|byte| byte.is_ascii_digit())
        || (is_hex && hex::is_group(value.text))
    {
        return Ok(None);
    }
    // hexdump prints offsets in hex, od in octal.
    let bases = [16, 8, 10];
    let characters = |stripped| bases.into_iter().find_map(|base| cells(text, base, stripped));
    let bytes = characters(false).or_else(|| characters(true)).or_else(|| {
        FORMS.into_iter().find_map(|form| bases.into_iter().find_map(|base| values(text, base, form)))
    });
    match bytes {
        None if offset.text == "0000000" && value.text.len() > 3 => Err(unknown_order(value.at)),
        None if offset.text == "0000000" && !is_hex && value.text.len() != 2 => {
            Err(PlacedError::new(0, "the rows of this dump are not contiguous, or contain an invalid value"))
        }
        bytes => Ok(bytes),
    }
}

/// The error for words that are no complete frames in either order.
pub(super) fn unknown_order(at: usize) -> PlacedError {
    let message = "expected single bytes in hex, found words, whose byte order depends on the machine; use \
                   `hexdump -C`, `od -tx1` or `xxd`";
    PlacedError::new(at, message)
}

/// Returns the rows of a dump: the offset, the rest of the line, and the next offset.
fn rows(text: &str, base: u32) -> impl Iterator<Item = Option<(usize, Piece<'_>)>> {
    let mut start = None;
    let lines = Piece::whole(text).lines().filter(|line| !line.text.trim().is_empty());
    lines.map(move |line| {
        let word = line.words().next()?;
        let offset = number(word, base)?;
        let first = *start.get_or_insert(offset);
        Some((offset.checked_sub(first)? as usize, line.skip(word.end() - line.at)))
    })
}

fn values(text: &str, base: u32, form: Form) -> Option<Vec<u8>> {
    let (mut bytes, mut end) = (Vec::new(), None);
    for row in rows(text, base) {
        let (offset, rest) = row?;
        let is_last = rest.text.trim().is_empty();
        // The last word may be padded; the final offset determines how many of its bytes are valid.
        if end.is_some() || offset > bytes.len() || (offset < bytes.len() && !is_last) {
            return None;
        }
        end = is_last.then_some(offset);
        for word in rest.words() {
            push(word.text, form, &mut bytes)?;
        }
    }
    if form.bytes == 1 {
        return Some(bytes).filter(|bytes| end.is_none_or(|end| end == bytes.len()) && bytes.len() > 1);
    }
    let end = end.unwrap_or(bytes.len());
    let swapped: Vec<u8> = bytes.chunks(form.bytes).flat_map(|word| word.iter().rev()).copied().collect();
    [swapped, bytes].into_iter().map(|bytes| bytes[..end].to_vec()).find(|bytes| is_whole(bytes))
}

/// Appends a value in big-endian order.
fn push(word: &str, form: Form, bytes: &mut Vec<u8>) -> Option<()> {
    let digits = word.strip_prefix('-').unwrap_or(word);
    let is_padded = digits.len() > 1 && digits.starts_with('0');
    if form.digits.map_or(is_padded, |count| count != word.len()) {
        return None;
    }
    let value = u64::from_str_radix(digits, form.base).ok()?;
    if form.bytes == 1 && word.len() > digits.len() {
        bytes.push(u8::try_from(value).ok().filter(|value| *value <= 128)?.wrapping_neg());
        return Some(());
    }
    let wide = value.to_be_bytes();
    let (zero, used) = wide.split_at(8 - form.bytes);
    zero.iter().all(|byte| *byte == 0).then(|| bytes.extend(used))
}

/// Reads characters in cells of four columns, as `od -c` and `hexdump -c` print them. `stripped` says that an
/// editor may have removed trailing spaces, some of which are bytes.
fn cells(text: &str, base: u32, stripped: bool) -> Option<Vec<u8>> {
    let mut bytes = Vec::new();
    let (mut escaped, mut start) = (false, 0);
    for row in rows(text, base) {
        let (offset, rest) = row?;
        // hexdump pads its last row.
        let fits = match bytes.get(offset..) {
            Some(more) => more.len() < 16 && more.iter().all(|byte| *byte == b' '),
            None => stripped && offset - start <= 16,
        };
        if !fits || !rest.text.is_ascii() {
            return None;
        }
        bytes.resize(offset, b' ');
        start = offset;
        for cell in rest.text.as_bytes().chunks(4) {
            let cell = str::from_utf8(cell).ok()?.strip_prefix(' ')?;
            let shown = cell.trim_start();
            escaped |= shown.starts_with('\\');
            bytes.push(match shown.as_bytes() {
                [] => b' ',
                [byte] => *byte,
                [b'\\', name] => match name {
                    b'0' => 0,
                    b'a' => 7,
                    b'b' => 8,
                    b't' => b'\t',
                    b'n' => b'\n',
                    b'v' => 0x0b,
                    b'f' => 0x0c,
                    b'r' => b'\r',
                    _ => return None,
                },
                [_, _, _] => u8::from_str_radix(shown, 8).ok()?,
                _ => return None,
            });
        }
    }
    escaped.then_some(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_size_field_tells_the_order() {
        let frame = vec![0, 0, 0, 5, 1, 2, 3, 4, 5];
        for text in [
            "0000000 0000 0500 0201 0403 0005\n0000009\n",
            "0000000 0000 0005 0102 0304 0500\n0000011\n",
            "0000000 05000000 04030201 00000005\n0000011\n",
            "0000000 000000 002400 001001 002003 000005\n0000011\n",
        ] {
            assert_eq!(read(text), Ok(Some(frame.clone())), "{text}");
        }
        assert!(read("0000000 0000 0600 0201 0403 0005\n0000009\n").is_err());
    }

    #[test]
    fn single_bytes_are_counted_by_the_offsets() {
        for text in [
            "0000000 000 000 001 377\n0000004 012\n0000005\n",
            "0000000    0    0    1   -1\n0000004   10\n0000005\n",
            "0000000   0   0   1 255\n0000004  10\n",
            "0000000  \\0  \\0 001 377\n0000004  \\n\n0000005\n",
        ] {
            assert_eq!(read(text), Ok(Some(vec![0, 0, 1, 255, 10])), "{text}");
        }
        assert!(read("0000000   0   0   1\n0000004  10\n").is_err());
    }
}

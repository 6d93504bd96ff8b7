//! Strings and bytes of a message as text: quoted, escaped, in hex, and shortened if long.

use std::ops::Range;

use super::text::{SPACE_AND_HEX, compose, count, hex_byte, put};
use crate::support::escape;
use crate::support::value_text::{ValuePart, ValueSink};

/// The number of bytes that are checked together, without a branch for each.
const CHUNK: usize = 64;

/// Whether all bytes are printable characters of ASCII.
pub(crate) fn are_plain(bytes: &[u8]) -> bool {
    let is_other = |byte: &u8| u8::from(!matches!(byte, b' '..=b'~'));
    bytes.chunks(CHUNK).all(|chunk| chunk.iter().fold(0, |any, byte| any | is_other(byte)) == 0)
}

/// The number of characters to show of a long string.
const STRING_CUT: usize = 64;
/// The maximum length of a string that is shown in full.
pub(crate) const STRING_WHOLE: usize = 80;

/// Appends a quoted string. Control characters, non-printable characters and invalid UTF-8 are escaped.
/// Unless `full`, a long string is cut and its length appended.
pub fn quoted(out: &mut impl ValueSink, bytes: &[u8], full: bool) {
    quote(out, bytes, full, false);
}

/// Appends a quoted string. `is_plain` is whether all of it is known to be printable ASCII.
fn quote(out: &mut impl ValueSink, bytes: &[u8], full: bool, is_plain: bool) {
    let cut = shown_len(bytes, full);
    out.part(ValuePart::Quoted, |out| {
        escaped(out, &bytes[..cut], is_plain);
        if cut < bytes.len() {
            out.extend_from_slice("…".as_bytes());
        }
    });
    if cut < bytes.len() {
        out.part(ValuePart::Plain, |out| {
            out.extend_from_slice(b" of ");
            count(out, bytes.len() as u64, "byte");
        });
    }
}

/// The number of bytes of a text that are shown.
#[inline]
pub(crate) fn shown_len(bytes: &[u8], full: bool) -> usize {
    if full || bytes.len() <= STRING_WHOLE { bytes.len() } else { char_boundary(bytes, STRING_CUT) }
}

/// Returns the largest index up to `most` that does not split a UTF-8 character.
pub(crate) fn char_boundary(bytes: &[u8], most: usize) -> usize {
    let is_boundary = |at: &usize| bytes.get(*at).is_none_or(|byte| byte & 0xc0 != 0x80);
    (most.saturating_sub(3)..=most).rev().find(is_boundary).unwrap_or(most)
}

/// Returns bytes as they stand between the quotes of a string.
pub(crate) fn escaped_text(bytes: &[u8]) -> String {
    super::text::string(|out| escaped(out, bytes, false))
}

/// Appends bytes as they stand between quotes. `is_plain` is whether they are known to be printable ASCII.
pub(crate) fn escaped(out: &mut Vec<u8>, mut bytes: &[u8], is_plain: bool) {
    // Nearly all strings are plain text; JSON has quotes to escape.
    while !bytes.is_empty() {
        let (chunk, rest) = bytes.split_at(bytes.len().min(CHUNK));
        if !is_plain && !are_plain(chunk) {
            break;
        }
        plain(out, chunk);
        bytes = rest;
    }
    let mut piece = String::new();
    for chunk in bytes.utf8_chunks() {
        for letter in chunk.valid().chars() {
            if matches!(letter, '"' | '\\') {
                out.push(b'\\');
            }
            piece.clear();
            escape::push(&mut piece, letter);
            out.extend_from_slice(piece.as_bytes());
        }
        for byte in chunk.invalid() {
            out.extend_from_slice(b"\\x");
            hex_byte(out, *byte);
        }
    }
}

/// Copying this number of bytes is as fast as copying one.
const RUN: usize = 16;

/// Appends a chunk of plain text, with escapes where necessary.
fn plain(out: &mut Vec<u8>, chunk: &[u8]) {
    // All characters to escape are found at once, since there may be many.
    let mut padded = [0; CHUNK + RUN];
    padded[..chunk.len()].copy_from_slice(chunk);
    let words = padded[..CHUNK].as_chunks().0.iter().rev();
    let mut marks = words.fold(0, |marks, word| marks << 8 | to_be_escaped(u64::from_le_bytes(*word)));
    if marks == 0 {
        return out.extend_from_slice(chunk);
    }
    compose::<{ 2 * CHUNK + RUN }>(out, |text| {
        let (mut from, mut at) = (0, 0);
        while marks != 0 {
            let next = marks.trailing_zeros() as usize;
            at = copy(text, at, &padded, from..next);
            at = put(text, at, *b"\\");
            from = next;
            marks &= marks - 1;
        }
        copy(text, at, &padded, from..chunk.len())
    });
}

/// Copies a range of a chunk to `text` at the index `at`. Returns the index after it.
#[inline]
fn copy(
    text: &mut [u8; 2 * CHUNK + RUN],
    at: usize,
    chunk: &[u8; CHUNK + RUN],
    range: Range<usize>,
) -> usize {
    if range.len() <= RUN {
        // The remainders show the compiler that the indices are in range.
        text[at % (2 * CHUNK)..][..RUN].copy_from_slice(&chunk[range.start % CHUNK..][..RUN]);
    } else {
        text[at..][..range.len()].copy_from_slice(&chunk[range.clone()]);
    }
    at + range.len()
}

/// Returns the positions of the bytes that must be escaped among eight plain bytes. The lowest bit is for the
/// lowest byte.
#[inline]
fn to_be_escaped(word: u64) -> u64 {
    const ONES: u64 = u64::MAX / 0xff;
    // Plain bytes do not use the highest bit. After the addition it shows whether a byte differs.
    let differs = |byte: u8| (word ^ (ONES * u64::from(byte))) + ONES * 0x7f;
    let same = !(differs(b'"') & differs(b'\\')) >> 7 & ONES;
    // The highest byte of the product has bit i from byte i.
    same.wrapping_mul(0x0102_0408_1020_4080) >> 56
}

/// The number of bytes to show of a long value.
const BYTES_CUT: usize = 16;
/// The maximum length of a value that is shown in full.
const BYTES_WHOLE: usize = 20;

/// Appends the number of bytes, the bytes in hex and, if all of them are printable, the text. Unless `full`,
/// a long value is cut.
pub(crate) fn byte_string(out: &mut impl ValueSink, bytes: &[u8], full: bool) {
    out.part(ValuePart::Size, |out| count(out, bytes.len() as u64, "byte"));
    let cut = if full || bytes.len() <= BYTES_WHOLE { bytes.len() } else { BYTES_CUT };
    out.part(ValuePart::Hex, |out| {
        for chunk in bytes[..cut].chunks(BYTES_WHOLE) {
            compose::<{ 3 * BYTES_WHOLE + 1 }>(out, |text| {
                // Each byte writes one byte too many, which the next one overwrites.
                chunk.iter().fold(0, |at, byte| put(text, at, SPACE_AND_HEX[usize::from(*byte)]) - 1)
            });
        }
        if cut < bytes.len() {
            out.extend_from_slice(" …".as_bytes());
        }
    });
    let printable = |text: &str| text.chars().all(escape::is_printed);
    let is_plain = are_plain(bytes);
    if !bytes.is_empty() && (is_plain || str::from_utf8(bytes).is_ok_and(printable)) {
        out.plain(" ");
        quote(out, bytes, full, is_plain);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::support::text::tests::text;

    #[test]
    fn strings_are_escaped() {
        for (bytes, expected) in [
            (&b""[..], r#""""#),
            (b"orders", r#""orders""#),
            (b"a\"b\\c'd", r#""a\"b\\c'd""#),
            (b"a\tb\nc\x00\x1b[31m", r#""a\tb\nc\0\u{1b}[31m""#),
            (b"ok \xff\xfe", r#""ok \xff\xfe""#),
            ("für α\u{202e}x".as_bytes(), r#""für α\u{202e}x""#),
        ] {
            assert_eq!(text(|out| quoted(out, bytes, false)), expected);
        }
    }

    #[test]
    fn plain_text_of_any_length_is_escaped_byte_by_byte() {
        let seed = fastrand::u64(..);
        let mut rng = fastrand::Rng::with_seed(seed);
        for round in 0..20_000 {
            // The number of characters to escape varies from none to many.
            let signs = if round % 2 == 0 {
                &b"abc,:{}\"\\"[..]
            } else {
                b"abcdefghijklmnopqrstuvwxyz 0123456789~\""
            };
            let bytes: Vec<u8> = (0..rng.usize(..200)).map(|_| signs[rng.usize(..signs.len())]).collect();
            let plain = String::from_utf8(bytes.clone()).unwrap();
            let expected = format!("\"{}\"", plain.replace('\\', "\\\\").replace('"', "\\\""));
            assert_eq!(text(|out| quoted(out, &bytes, true)), expected, "seed {seed}");
        }
    }

    #[test]
    fn long_strings_are_cut_between_characters_and_their_length_appended() {
        let eighty = "x".repeat(80);
        assert_eq!(text(|out| quoted(out, eighty.as_bytes(), false)), format!("\"{eighty}\""));
        let long = format!("{}é{}", "x".repeat(63), "y".repeat(40));
        assert_eq!(
            text(|out| quoted(out, long.as_bytes(), false)),
            format!("\"{}…\" of 105 bytes", "x".repeat(63))
        );
        assert_eq!(text(|out| quoted(out, long.as_bytes(), true)), format!("\"{long}\""));
        // Without any valid UTF-8, the text is cut anyway.
        assert!(text(|out| quoted(out, &[0x80; 100], false)).ends_with("…\" of 100 bytes"));
    }

    #[test]
    fn bytes_show_as_hex_and_as_text_if_they_are_that() {
        assert_eq!(text(|out| byte_string(out, b"", false)), "0 bytes");
        assert_eq!(text(|out| byte_string(out, &[0xfe], false)), "1 byte fe");
        assert_eq!(text(|out| byte_string(out, b"hi!", false)), "3 bytes 68 69 21 \"hi!\"");
        assert_eq!(text(|out| byte_string(out, b"a\0b", false)), "3 bytes 61 00 62");
        assert_eq!(text(|out| byte_string(out, &[7; 21], false)), format!("21 bytes{} …", " 07".repeat(16)));
        assert_eq!(text(|out| byte_string(out, &[7; 21], true)), format!("21 bytes{}", " 07".repeat(21)));
    }
}

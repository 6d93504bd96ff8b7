//! UTF-8, and UTF-16 with a byte order mark.

use std::borrow::Cow;

use encoding_rs::{Encoding, UTF_8};

/// The advice for a text in any other encoding.
pub const ACCEPTED_ENCODINGS: &str = "save the file as UTF-8, or as UTF-16 with a byte order mark";

/// A text that is not in an accepted encoding.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("unsupported text encoding; {ACCEPTED_ENCODINGS}")]
pub struct InvalidText {
    /// The line of the first invalid character, from 1.
    pub line: usize,
}

/// Decodes a text, without its byte order mark.
///
/// # Errors
/// If it has an invalid character, or [lacks its mark](lacks_mark).
pub fn decode(bytes: &[u8]) -> Result<Cow<'_, str>, InvalidText> {
    check_mark(bytes)?;
    let (text, _, has_errors) = UTF_8.decode(bytes);
    if has_errors {
        let valid = text.split(char::REPLACEMENT_CHARACTER).next().unwrap_or_default();
        return Err(InvalidText { line: valid.split('\n').count() });
    }
    Ok(text)
}

/// Decodes a text and replaces invalid characters. Schemas in a legacy encoding have them only in their docs.
///
/// # Errors
/// If it [lacks its mark](lacks_mark).
pub fn decode_lossy(bytes: &[u8]) -> Result<Cow<'_, str>, InvalidText> {
    check_mark(bytes)?;
    Ok(UTF_8.decode(bytes).0)
}

/// Whether bytes begin with the byte order mark of UTF-16.
pub fn is_utf16(bytes: &[u8]) -> bool {
    Encoding::for_bom(bytes).is_some_and(|(encoding, _)| encoding != UTF_8)
}

/// Whether bytes begin like a text in UTF-16 without a byte order mark. It is refused, since it is also valid UTF-8 and
/// would be misread, or be dumped as binary data with its passwords.
pub fn lacks_mark(bytes: &[u8]) -> bool {
    /// The numbers of characters that are needed, and that are examined.
    const SHORTEST: usize = 8;
    const START: usize = 32;
    let pairs = bytes[..bytes.len().min(2 * START)].as_chunks().0;
    let is_mostly_text = |unit: fn([u8; 2]) -> u16| {
        let ascii = pairs
            .iter()
            .filter(|pair| matches!(unit(**pair), 0x09 | 0x0a | 0x0d | 0x1b | 0x20..=0x7e | 0xa0));
        4 * ascii.count() >= 3 * pairs.len()
    };
    pairs.len() >= SHORTEST
        && Encoding::for_bom(bytes).is_none()
        && !pairs.contains(&[0, 0])
        && (is_mostly_text(u16::from_le_bytes) || is_mostly_text(u16::from_be_bytes))
}

fn check_mark(bytes: &[u8]) -> Result<(), InvalidText> {
    if lacks_mark(bytes) { Err(InvalidText { line: 1 }) } else { Ok(()) }
}

/// Converts offsets in `text`, which was decoded from `bytes` and possibly cleaned up, to offsets in `bytes`. The
/// byte order mark counts as a part of the first character.
pub fn to_file_offsets(bytes: &[u8], text: &str, mut offsets: Vec<&mut usize>) {
    let (original, encoding, _) = UTF_8.decode(bytes);
    let mut characters = text.chars().zip(original.chars());
    let (mut in_text, mut in_file) = (0, Encoding::for_bom(bytes).map_or(0, |(_, length)| length));
    offsets.sort_unstable();
    for offset in offsets.into_iter().filter(|offset| **offset > 0) {
        while in_text < *offset
            && let Some((cleaned, original)) = characters.next()
        {
            in_text += cleaned.len_utf8();
            in_file += if encoding == UTF_8 { original.len_utf8() } else { 2 * original.len_utf16() };
        }
        *offset = in_file;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invalid_characters_have_a_line() {
        for bytes in [&b"a\n\xe9"[..], b"\xff\xfe\n\0a", b"\xfe\xff\0\n\xd8\0\0a"] {
            assert_eq!(decode(bytes), Err(InvalidText { line: 2 }), "{bytes:?}");
        }
    }

    #[test]
    fn utf16_needs_its_mark() {
        for unit in [u16::to_le_bytes, u16::to_be_bytes] {
            let encode = |text: &str| Vec::from_iter(text.encode_utf16().flat_map(unit));
            assert_eq!(decode(&encode("\u{feff}❯ größe = 1\n")).as_deref(), Ok("❯ größe = 1\n"));
            assert_eq!(decode(&encode("❯ größe = 12345\n")), Err(InvalidText { line: 1 }));
            assert_eq!(decode_lossy(&encode("a = 12345\n")), Err(InvalidText { line: 1 }));
        }
        assert!(!lacks_mark(b"\0\0\0\x40\0\x20\0\x0a\0\x21\0\x22\0\x23\0\x24\0\x25"));
        assert!(!lacks_mark(b"a text in UTF-8 of some length"));
    }

    #[test]
    fn offsets_are_those_of_the_file() {
        for (bytes, expected) in
            [(&b"\xef\xbb\xbfa\xc2\xa0b"[..], [7, 0, 6]), (b"\xff\xfea\0\xa0\0b\0", [8, 0, 6])]
        {
            let mut offsets = [3, 0, 2];
            to_file_offsets(bytes, "a b", offsets.iter_mut().collect());
            assert_eq!(offsets, expected);
        }
    }
}

//! UTF-8 and UTF-16.

use std::borrow::Cow;
use std::char::DecodeUtf16Error;
use std::fmt;

/// Bytes that are neither UTF-8 nor UTF-16.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct InvalidText {
    /// The line of the first invalid character, from 1.
    pub line: usize,
}

impl fmt::Display for InvalidText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("invalid character; save the file as UTF-8")
    }
}

/// Decodes a text, without its byte order mark.
///
/// # Errors
/// If it has an invalid character.
pub fn decode(bytes: &[u8]) -> Result<Cow<'_, str>, InvalidText> {
    let after = |valid: &[u8]| InvalidText { line: valid.split(|byte| *byte == b'\n').count() };
    let (encoding, bytes) = Encoding::detect(bytes);
    if encoding == Encoding::Utf8 {
        return str::from_utf8(bytes)
            .map(Cow::Borrowed)
            .map_err(|error| after(&bytes[..error.valid_up_to()]));
    }
    let text: String = encoding.utf16(bytes).map_while(Result::ok).collect();
    let is_whole = 2 * text.encode_utf16().count() == bytes.len();
    if is_whole { Ok(text.into()) } else { Err(after(text.as_bytes())) }
}

/// Decodes a text and replaces invalid characters. Schemas in a legacy encoding have them only in their docs.
pub fn decode_lossy(bytes: &[u8]) -> Cow<'_, str> {
    let (encoding, bytes) = Encoding::detect(bytes);
    encoding.lossy(bytes)
}

/// Whether a text begins like UTF-16.
pub fn is_utf16(bytes: &[u8]) -> bool {
    Encoding::detect(bytes).0 != Encoding::Utf8
}

/// Converts offsets in `text`, which was decoded from `bytes` and possibly cleaned up, to offsets in `bytes`. The
/// byte order mark counts as a part of the first character.
pub fn to_file_offsets(bytes: &[u8], text: &str, mut offsets: Vec<&mut usize>) {
    let (encoding, content) = Encoding::detect(bytes);
    let original = encoding.lossy(content);
    let mut characters = text.chars().zip(original.chars());
    let (mut in_text, mut in_file) = (0, bytes.len() - content.len());
    offsets.sort_unstable();
    for offset in offsets.into_iter().filter(|offset| **offset > 0) {
        while in_text < *offset
            && let Some((cleaned, original)) = characters.next()
        {
            in_text += cleaned.len_utf8();
            in_file +=
                if encoding == Encoding::Utf8 { original.len_utf8() } else { 2 * original.len_utf16() };
        }
        *offset = in_file;
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Encoding {
    Utf8,
    Utf16Le,
    Utf16Be,
}

impl Encoding {
    /// The number of bytes that [`Encoding::detect`] looks at.
    pub const HEAD: usize = 4;

    /// Returns the encoding, and the bytes after the byte order mark.
    pub fn detect(bytes: &[u8]) -> (Encoding, &[u8]) {
        match bytes {
            [0xef, 0xbb, 0xbf, rest @ ..] => (Encoding::Utf8, rest),
            [0xff, 0xfe, rest @ ..] => (Encoding::Utf16Le, rest),
            [0xfe, 0xff, rest @ ..] => (Encoding::Utf16Be, rest),
            // All formats begin with ASCII.
            [b'\t'..=b'~', 0, b'\t'..=b'~', 0, ..] => (Encoding::Utf16Le, bytes),
            [0, b'\t'..=b'~', 0, b'\t'..=b'~', ..] => (Encoding::Utf16Be, bytes),
            _ => (Encoding::Utf8, bytes),
        }
    }

    pub fn lossy(self, bytes: &[u8]) -> Cow<'_, str> {
        match self {
            Encoding::Utf8 => String::from_utf8_lossy(bytes),
            _ => self.utf16(bytes).map(|c| c.unwrap_or(char::REPLACEMENT_CHARACTER)).collect(),
        }
    }

    /// The number of bytes at the end that begin an incomplete character.
    pub fn incomplete(self, bytes: &[u8]) -> usize {
        match (self, bytes) {
            (Encoding::Utf8, [.., 0xc0..=0xff]) => 1,
            (Encoding::Utf8, [.., 0xe0..=0xff, 0x80..=0xbf]) => 2,
            (Encoding::Utf8, [.., 0xf0..=0xff, 0x80..=0xbf, 0x80..=0xbf]) => 3,
            (Encoding::Utf8, _) => 0,
            _ => {
                bytes.len() % 2
                    + 2 * usize::from(matches!(self.units(bytes).next_back(), Some(0xd800..=0xdbff)))
            }
        }
    }

    fn units(self, bytes: &[u8]) -> impl DoubleEndedIterator<Item = u16> {
        let unit = if self == Encoding::Utf16Le { u16::from_le_bytes } else { u16::from_be_bytes };
        bytes.as_chunks().0.iter().copied().map(unit)
    }

    fn utf16(self, bytes: &[u8]) -> impl Iterator<Item = Result<char, DecodeUtf16Error>> {
        char::decode_utf16(self.units(bytes))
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

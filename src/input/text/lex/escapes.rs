//! The content of strings from source code, debuggers and logs, in any language.

use crate::input::text::language::{Dialect, Digits, Wide};
use crate::input::text::place::{Piece, PlacedError};

/// The bytes of a string.
#[derive(Default, Debug)]
pub struct Unescaped {
    pub bytes: Vec<u8>,
    /// The number of escapes that give a byte by its value.
    pub numeric: usize,
    /// The first backslash that does not begin a valid escape.
    pub error: Option<PlacedError>,
    /// Whether the bytes may differ in another dialect.
    pub is_ambiguous: bool,
}

/// Decodes the text between the quotes of a string. Line breaks are skipped, as a terminal may have added them
/// anywhere, even within an escape.
pub fn unescape(content: Piece<'_>, dialect: Dialect) -> Unescaped {
    let mut text = String::with_capacity(content.text.len());
    let mut is_continued = false;
    for line in content.lines() {
        // Rust skips the indentation after a backslash. C does not, but there it is hardly ever intended.
        let line_text = if is_continued { line.text.trim_start() } else { line.text };
        let backslashes = line_text.bytes().rev().take_while(|byte| *byte == b'\\').count();
        let after = &content.text[line.end() - content.at..];
        is_continued =
            backslashes % 2 == 1 && !after.is_empty() && !is_numeric(after.trim_start_matches(['\r', '\n']));
        text.push_str(&line_text[..line_text.len() - usize::from(is_continued)]);
    }
    let mut string = Unescaped::default();
    let mut rest = Piece { at: content.at, text: &text };
    while let Some(backslash) = rest.text.find('\\') {
        string.characters(&rest.text[..backslash], dialect);
        rest = rest.skip(backslash + 1);
        match string.escape(rest.text, dialect) {
            Some(length) => rest = rest.skip(length),
            None => {
                let message = "expected an escape such as `\\x0e` after this backslash";
                string.error.get_or_insert(PlacedError::new(rest.at - 1, message));
            }
        }
    }
    string.characters(rest.text, dialect);
    string
}

/// Whether the text after a backslash begins with the number of a byte in hex, or with a zero.
pub fn is_numeric(text: &str) -> bool {
    match text.as_bytes() {
        [b'x', high, low, ..] | [b'u', b'0', high, low, ..] => {
            high.is_ascii_hexdigit() && low.is_ascii_hexdigit()
        }
        [b'0', ..] => true,
        _ => false,
    }
}

/// Names of control characters in Haskell's strings. Longer names precede their prefixes.
const NAMES: [(&str, u8); 34] = [
    ("NUL", 0),
    ("SOH", 1),
    ("STX", 2),
    ("ETX", 3),
    ("EOT", 4),
    ("ENQ", 5),
    ("ACK", 6),
    ("BEL", 7),
    ("DLE", 16),
    ("DC1", 17),
    ("DC2", 18),
    ("DC3", 19),
    ("DC4", 20),
    ("NAK", 21),
    ("SYN", 22),
    ("ETB", 23),
    ("CAN", 24),
    ("SUB", 26),
    ("ESC", 27),
    ("DEL", 127),
    ("BS", 8),
    ("HT", 9),
    ("LF", 10),
    ("VT", 11),
    ("FF", 12),
    ("CR", 13),
    ("SO", 14),
    ("SI", 15),
    ("EM", 25),
    ("FS", 28),
    ("GS", 29),
    ("RS", 30),
    ("US", 31),
    ("SP", 32),
];

impl Unescaped {
    fn characters(&mut self, text: &str, dialect: Dialect) {
        if text.is_ascii() {
            self.bytes.extend_from_slice(text.as_bytes());
        } else {
            text.chars().for_each(|c| self.character(c, dialect.wide == Wide::Byte));
        }
    }

    /// Appends a character as one byte or as UTF-8.
    fn character(&mut self, c: char, is_single: bool) {
        self.is_ambiguous |= !c.is_ascii();
        match u8::try_from(c) {
            Ok(byte) if is_single => self.bytes.push(byte),
            _ => self.bytes.extend_from_slice(c.encode_utf8(&mut [0; 4]).as_bytes()),
        }
    }

    /// Reads the escape after a backslash, and returns its length.
    fn escape(&mut self, text: &str, dialect: Dialect) -> Option<usize> {
        if text.starts_with(|c: char| c.is_ascii_uppercase())
            && let Some((name, byte)) = NAMES.iter().find(|(name, _)| text.starts_with(name))
        {
            self.numeric += 1;
            self.bytes.push(*byte);
            return Some(name.len());
        }
        let byte = match text.as_bytes() {
            [b'x', b'{', ..] | [b'u' | b'U', ..] => return self.unicode(text, dialect),
            [b'x', ..] => return Some(1 + self.number(&text[1..], 16, 2)?),
            [b'0'..=b'9', ..] => return self.digits(text, dialect),
            [b'^', c @ b'@'..=b'_', ..] => {
                self.bytes.push(c - b'@');
                return Some(2);
            }
            // Haskell ends a number so.
            [b'&', ..] => return Some(1),
            [b'n', ..] => b'\n',
            [b'r', ..] => b'\r',
            [b't', ..] => b'\t',
            [b'a', ..] => 7,
            [b'b', ..] => 8,
            [b'v', ..] => 0x0b,
            [b'f', ..] => 0x0c,
            [b'e', ..] => 0x1b,
            [b's', ..] => b' ',
            [b'd', ..] => 0x7f,
            [c, ..] if c.is_ascii_punctuation() => *c,
            _ => return None,
        };
        self.bytes.push(byte);
        Some(1)
    }

    /// Reads up to `most` digits as a byte.
    fn number(&mut self, digits: &str, base: u32, most: usize) -> Option<usize> {
        let width = digits.bytes().take(most).take_while(|byte| char::from(*byte).is_digit(base)).count();
        self.bytes.push(u8::from_str_radix(&digits[..width], base).ok()?);
        self.numeric += 1;
        Some(width)
    }

    fn digits(&mut self, text: &str, dialect: Dialect) -> Option<usize> {
        let width = text.bytes().take(3).take_while(u8::is_ascii_digit).count();
        // One octal digit is the same in all dialects.
        self.is_ambiguous |= width > 1 && text[..width] != *"000";
        match dialect.digits {
            Digits::Octal => self.number(text, 8, 3),
            Digits::Decimal => self.number(text, 10, 3),
            Digits::Zero => self.number(text, 8, 1),
        }
    }

    /// Reads `u00e9`, `U000000e9` or `u{e9}`.
    fn unicode(&mut self, text: &str, dialect: Dialect) -> Option<usize> {
        let has_braces = text[1..].starts_with('{');
        let start = 1 + usize::from(has_braces);
        let most = if has_braces || text.starts_with('U') { 8 } else { 4 };
        let end = start + text[start..].bytes().take(most).take_while(u8::is_ascii_hexdigit).count();
        let is_complete = if has_braces { text[end..].starts_with('}') } else { end - start == most };
        if !is_complete {
            return None;
        }
        let c = char::from_u32(u32::from_str_radix(&text[start..end], 16).ok()?)?;
        self.numeric += 1;
        self.character(c, dialect.wide != Wide::Utf8);
        Some(end + usize::from(has_braces))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::input::text::language::COMMON;

    fn read(text: &str, dialect: Dialect) -> Vec<u8> {
        unescape(Piece::whole(text), dialect).bytes
    }

    #[test]
    fn escapes_of_many_languages() {
        for (text, bytes) in [
            (r"\x00\x12ab", &b"\0\x12ab"[..]),
            (r"\u0000\u0012\u00ff", b"\0\x12\xff"),
            (r"\u{0}\u{12}", b"\0\x12"),
            (r"\000\022\0067\7", b"\0\x12\x067\x07"),
            (r"\n\r\t\a\b\v\f\e\\\'", b"\n\r\t\x07\x08\x0b\x0c\x1b\\'"),
            (r"\NUL\DC2\SOH\SO\DELa\US", b"\0\x12\x01\x0e\x7fa\x1f"),
            (r"\x00\\x12", b"\0\\x12"),
            ("\\x00\\\n   a\\x1\n2\\\nx13", b"\0a\x12\x13"),
        ] {
            assert_eq!(read(text, COMMON), bytes, "{text}");
        }
    }

    #[test]
    fn dialects() {
        let with = |digits, wide| Dialect { digits, wide, ..COMMON };
        assert_eq!(read(r"\018\255\&1", with(Digits::Decimal, Wide::Mixed)), [18, 255, b'1']);
        assert_eq!(read(r"\04\x12", with(Digits::Zero, Wide::Mixed)), [0, b'4', 0x12]);
        assert_eq!(read(r"\u00e9", with(Digits::Octal, Wide::Utf8)), [0xc3, 0xa9]);
        assert_eq!(read("\\0é", with(Digits::Octal, Wide::Byte)), [0, 0xe9]);
        assert_eq!(read("\\0é", with(Digits::Octal, Wide::Mixed)), [0, 0xc3, 0xa9]);
        assert!(unescape(Piece::whole(r"\012"), COMMON).is_ambiguous);
        assert!(!unescape(Piece::whole(r"\x12\000\0ab"), COMMON).is_ambiguous);
    }
}

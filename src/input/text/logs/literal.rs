//! The strings in which Python and strace print bytes. Both write only ASCII, with the escapes of C.

use crate::input::text::unwrap::Line;

/// What loggers and collectors put in place of the middle of a long line.
const ELISIONS: [&str; 4] = ["...", "truncated", "TRUNCATED", "omitted"];

/// A string, as far as it can be read.
pub(super) struct Literal<'t> {
    pub bytes: Vec<u8>,
    /// The text after the closing quote. `None` if the string is cut or damaged.
    pub rest: Option<&'t str>,
    /// The number of bytes before the first place that may have been changed, if there is one.
    pub doubtful_from: Option<usize>,
}

impl<'t> Literal<'t> {
    /// Reads the string that a text begins with. `guessed_at` is the position of a line break that was
    /// removed.
    pub fn read(text: &'t str, guessed_at: Option<usize>) -> Option<Literal<'t>> {
        let quote = *text.as_bytes().first().filter(|quote| matches!(quote, b'\'' | b'"'))?;
        let mut bytes = Vec::new();
        let mut at = 1;
        let mut escaped = 0;
        let mut doubtful_from = None;
        while let Some((byte, length)) = next_byte(&text.as_bytes()[at..], quote) {
            let is_elision =
                || ELISIONS.iter().any(|mark| text.as_bytes()[at..].starts_with(mark.as_bytes()));
            let is_guessed = guessed_at.is_some_and(|guessed| guessed <= at);
            if doubtful_from.is_none() && (is_guessed || is_elision()) {
                // The mark can begin earlier, as in `[800 characters omitted]`.
                doubtful_from = Some(escaped);
            }
            bytes.push(byte);
            at += length;
            // An octal escape at the end may lack digits.
            if length > 1 && (length == 4 || text.as_bytes().get(at).is_some_and(|next| *next == b'\\')) {
                escaped = bytes.len();
            }
        }
        let rest = text.get(at..).and_then(|rest| rest.strip_prefix(char::from(quote)));
        let mut literal = Literal { bytes, rest, doubtful_from };
        if rest.is_none() {
            // A remark such as `[cut]` may follow the last escape.
            literal.bytes.truncate(doubtful_from.unwrap_or(escaped));
        }
        Some(literal)
    }
}

/// The position of a guessed line break within `part`, which is a slice of the line.
pub(super) fn guessed_in(line: &Line<'_>, part: &str) -> Option<usize> {
    let start = part.as_ptr().addr().checked_sub(line.text.as_ptr().addr())?;
    line.guessed_at.map(|at| at.saturating_sub(start))
}

/// The next byte of a string, and the length of its text.
fn next_byte(text: &[u8], quote: u8) -> Option<(u8, usize)> {
    let number = |digits: &[u8], radix| u8::from_str_radix(str::from_utf8(digits).ok()?, radix).ok();
    Some(match text {
        [b'\\', b'x', high, low, ..] if high.is_ascii_hexdigit() => (number(&[*high, *low], 16)?, 4),
        [b'\\', b'0'..=b'7', more @ ..] => {
            let length = 2 + more.iter().take(2).take_while(|digit| matches!(digit, b'0'..=b'7')).count();
            (number(&text[1..length], 8)?, length)
        }
        [b'\\', sign @ (b'\\' | b'\'' | b'"'), ..] => (*sign, 2),
        [b'\\', sign, ..] => (b"\t\n\x0b\x0c\r"[b"tnvfr".iter().position(|known| known == sign)?], 2),
        [byte @ b' '..=b'~', ..] if *byte != quote && *byte != b'\\' => (*byte, 1),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_certain_bytes_are_kept_of_a_damaged_string() {
        for (text, bytes, rest) in [
            (r#"'\x00a\n\'"' end"#, &b"\0a\n'\""[..], Some(" end")),
            (r#""\0\22\377b", 4"#, b"\0\x12\xffb", Some(", 4")),
            (r"'\x00\x01\x0", b"\0\x01", None),
            (r#""\0\1\2"#, b"\0\x01", None),
            (r"'\x00ab [cut]", b"\0", None),
            (r"'\x00a…\x01'", b"\0", None),
            (r"'\x00 (9 omitted) \x01\x0", b"\0", None),
        ] {
            let literal = Literal::read(text, None).unwrap();
            assert_eq!((&literal.bytes[..], literal.rest), (bytes, rest), "{text}");
        }
    }
}

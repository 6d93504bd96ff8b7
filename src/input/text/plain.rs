//! Distinguishes text from binary data, and removes additions of terminals and editors.

use std::borrow::Cow;

use super::limits::TextLimits;
use super::{dump, logs};
use crate::support::text_file;

/// Returns the input as text, or `None` for binary data.
///
/// Data with control characters other than white space is binary: every Kafka frame of less than 144 MiB has
/// one in its size field, and so have SASL tokens with a size field. Terminal colors, UTF-16 with a byte
/// order mark (as written by PowerShell's `>`) and single Latin-1 characters do not make a text binary. Neither
/// do control characters in a log or in the output of a test.
pub(super) fn text(input: &[u8]) -> Option<Cow<'_, str>> {
    if let Some(text) = utf16(input) {
        return Some(Cow::Owned(text));
    }
    without_controls(input).or_else(|| output_with_controls(input).map(Cow::Owned))
}

const ESCAPE: u8 = 0x1b;

fn is_control(byte: &u8) -> bool {
    *byte < 0x20 && !matches!(*byte, b'\t' | b'\n' | 0x0c | b'\r' | ESCAPE)
}

/// Reads the output of a program that also prints raw bytes: testify in its diff of strings, or an application
/// next to its log, its trace or a dump. Each control character becomes U+FFFD, so that no dump continues across it.
fn output_with_controls(input: &[u8]) -> Option<String> {
    /// No message, batch or capture begins with so many characters.
    const START: usize = 16;
    const SIZE_FIELD: usize = 4;
    /// Rotation by truncating leaves zeros at the start of a file. Shorter runs can be fields.
    const HOLE: usize = 64;
    let zeros = input.iter().take_while(|byte| **byte == 0).count();
    let input = if zeros >= HOLE { &input[zeros..] } else { input };
    let is_plain_until = |end: usize| input.get(..end).is_some_and(|start| !start.iter().any(is_control));
    if !is_plain_until(SIZE_FIELD) {
        return None;
    }
    let text = String::from_utf8_lossy(input);
    let is_of_program =
        is_plain_until(START) && (text.contains("--- Expected") || logs::may_be_of_client(&text));
    if !is_of_program && !has_stray_controls(input) {
        return None;
    }
    let mut pieces = text.split(char::from(ESCAPE));
    let first = pieces.next();
    let others = pieces.map(|piece| color_length(piece.as_bytes()).map_or(piece, |length| &piece[length..]));
    let is_replaced = |c: char| u8::try_from(c).is_ok_and(|byte| is_control(&byte));
    Some(first.into_iter().chain(others).map(|piece| piece.replace(is_replaced, "\u{fffd}")).collect())
}

/// Whether an input is a trace or a dump, apart from a few control characters.
fn has_stray_controls(input: &[u8]) -> bool {
    /// Commands decide by this many bytes what an input is.
    const HEAD: usize = 1 << 16;
    let head = &input[..input.len().min(HEAD)];
    if head.iter().filter(|byte| is_control(byte)).count() * 64 > head.len() {
        return false;
    }
    let head = String::from_utf8_lossy(head);
    logs::read(&head, TextLimits::default()).is_some() || dump::is_in(&head)
}

fn without_controls(input: &[u8]) -> Option<Cow<'_, str>> {
    if input.iter().any(is_control) {
        return None;
    }
    let input = match input.contains(&ESCAPE) {
        true => Cow::Owned(without_colors(input)?),
        false => Cow::Borrowed(input),
    };
    let input = match input {
        Cow::Borrowed(input) => match str::from_utf8(input) {
            Ok(text) => return Some(Cow::Borrowed(text.strip_prefix('\u{feff}').unwrap_or(text))),
            Err(_) => input.to_vec(),
        },
        Cow::Owned(input) => input,
    };
    match String::from_utf8(input) {
        Ok(text) => Some(Cow::Owned(text)),
        Err(error) => latin1(error.as_bytes()).map(Cow::Owned),
    }
}

/// Decodes UTF-16. The last character may be incomplete.
fn utf16(input: &[u8]) -> Option<String> {
    let text = text_file::is_utf16(input).then(|| text_file::decode(&input[..input.len() & !1]).ok())??;
    // Without a byte order mark, only a longer text in ASCII is distinct from a frame.
    let is_certain = !input[0].is_ascii() || (text.is_ascii() && text.len() >= 16);
    let is_text = |c: char| !c.is_control() || c.is_whitespace();
    (is_certain && !text.is_empty() && text.chars().all(is_text)).then(|| text.into_owned())
}

/// Removes color sequences such as `ESC [ … m`. Returns `None` if there is another escape sequence.
fn without_colors(input: &[u8]) -> Option<Vec<u8>> {
    let mut plain = Vec::with_capacity(input.len());
    let mut rest = input;
    while let Some(escape) = rest.iter().position(|byte| *byte == 0x1b) {
        plain.extend_from_slice(&rest[..escape]);
        rest = &rest[escape + 1..];
        rest = &rest[color_length(rest)?..];
    }
    plain.extend_from_slice(rest);
    Some(plain)
}

/// The length of the sequence after an escape character, if it begins with `[`.
fn color_length(rest: &[u8]) -> Option<usize> {
    Some(rest.strip_prefix(b"[")?.iter().take(20).position(|byte| (b'@'..=b'~').contains(byte))? + 2)
}

/// Decodes text that is ASCII except for a few characters, each of which is taken as Latin-1.
fn latin1(input: &[u8]) -> Option<String> {
    const SHORTEST: usize = 32;
    let others = input.iter().filter(|byte| !byte.is_ascii()).count();
    (input.len() >= SHORTEST && others * 16 <= input.len())
        .then(|| input.iter().map(|byte| char::from(*byte)).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn binary_is_none() {
        for input in [
            &b"\0\0\0\x04abcd"[..],
            b"\xff\xd8\xff\xe0 JFIF",
            b"abc\x01",
            b"\x1b]0;title\x07",
            b"\xff\xfe\0\0",
        ] {
            assert_eq!(text(input), None, "{input:?}");
        }
    }

    #[test]
    fn what_editors_and_terminals_add() {
        for input in [
            &b"00 23"[..],
            b"\xef\xbb\xbf00 23",
            b"\x1b[32m00\x1b[0m 23",
            b"\xff\xfe0\x000\0 \x002\x003\0",
            b"\xfe\xff\x000\x000\0 \x002\x003",
        ] {
            assert_eq!(text(input).as_deref(), Some("00 23"), "{input:?}");
        }
        assert_eq!(text(b"00 23 // gr\xf6\xdfer than it may seem").unwrap().chars().nth(11), Some('ö'));
    }
}

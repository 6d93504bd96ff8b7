//! Distinguishes text from binary data.
//!
//! Binary data is shown as a hex dump, and a text may have passwords in any form. So a text must stay a text,
//! whatever a terminal, a crash or a raw record key has put into it.

mod terminal;

use std::borrow::Cow;

use encoding_rs::UTF_8;

use self::terminal::{is_control, is_stray};
use super::decoded::{Content, Dump};
use super::limits::TextLimits;
use super::reading;
use super::wholeness::is_whole;
use crate::protocol::decode::payload::token_sender;
use crate::support::text_file;

/// Commands decide by this many bytes what an input is.
const HEAD: usize = 1 << 16;

/// Hardly any random data has so many printable bytes in a row.
const SHORTEST_TEXT: usize = 24;

/// A raw key has no more control characters, even if it is a UUID. The headers around a record have.
const FEW_CONTROLS: usize = 16;

/// The shortest run of zeros that is a hole, as a crash or rotation by truncating leaves it. Shorter ones can be fields.
const HOLE: usize = 16;

/// Returns the input as text, [as a terminal shows it](terminal::shown), or `None` for binary data.
///
/// Text may be in UTF-8, or in UTF-16 as PowerShell's `>` writes it. Other bytes become U+FFFD.
pub(super) fn text(input: &[u8]) -> Option<Cow<'_, str>> {
    match utf16(input) {
        Some(text) => of_bytes(text.as_bytes()).map(|text| Cow::Owned(text.into_owned())),
        None => of_bytes(input),
    }
}

fn of_bytes(input: &[u8]) -> Option<Cow<'_, str>> {
    if !input.iter().copied().any(is_control)
        && let Ok(text) = str::from_utf8(input)
    {
        return Some(Cow::Borrowed(text.strip_prefix('\u{feff}').unwrap_or(text)));
    }
    let content = trim_holes(input);
    if !is_text(&content[..content.len().min(HEAD)]) {
        return None;
    }
    Some(Cow::Owned(terminal::shown(&UTF_8.decode_with_bom_removal(content).0)))
}

/// Replaces each hole with a space, unless the zeros are more likely the fields of a message.
fn without_holes(input: &[u8]) -> Vec<u8> {
    if input.starts_with(&[0]) || input.iter().filter(|byte| **byte != 0).count() < SHORTEST_TEXT {
        return input.to_vec();
    }
    let mut filled = Vec::new();
    for run in input.chunk_by(|one, other| (*one == 0) == (*other == 0)) {
        if run[0] != 0 || run.len() < HOLE {
            filled.extend_from_slice(run);
        } else {
            filled.push(b' ');
        }
    }
    filled
}

/// Removes the holes at the start and at the end.
fn trim_holes(input: &[u8]) -> &[u8] {
    let leading = input.iter().take_while(|byte| **byte == 0).count();
    let rest = if leading >= HOLE { &input[leading..] } else { input };
    let trailing = rest.iter().rev().take_while(|byte| **byte == 0).count();
    let rest = if trailing >= HOLE { &rest[..rest.len() - trailing] } else { rest };
    if rest.len() >= SHORTEST_TEXT { rest } else { input }
}

/// Whether the start of an input is text, although it has control characters or is not UTF-8.
fn is_text(head: &[u8]) -> bool {
    const PCAPNG: &[u8] = b"\n\r\r\n";
    // Captures in pcapng and tar archives begin with text.
    if head.starts_with(PCAPNG) || head.get(257..262) == Some(b"ustar") {
        return false;
    }
    let head = terminal::without_sequences(&without_holes(head));
    if !begins_as_text(&head) {
        return false;
    }
    is_typed(&head) || has_early_line(&head) || is_one_line(&head) || has_written_message(&head)
}

/// Whether an input does not begin with binary fields. Messages, batches and captures have a control character in
/// their first four bytes, and more in their headers. A text may begin with a short raw key.
fn begins_as_text(head: &[u8]) -> bool {
    const SIZE_FIELD: usize = 4;
    const KEY: usize = 8;
    const HEADER: usize = 24;
    if head.is_empty() {
        return false;
    }
    let has_controls = |bytes: &[u8]| bytes.iter().copied().any(is_stray);
    if !has_controls(&head[..head.len().min(SIZE_FIELD)]) {
        return true;
    }
    head.get(KEY..HEADER).is_some_and(|header| !has_controls(header)) && !is_whole(head)
}

/// Whether an input has only what a keyboard and a terminal produce.
fn is_typed(head: &[u8]) -> bool {
    let is_decodable = str::from_utf8(head).is_ok() || is_mostly_ascii(head);
    // A bell or a backspace is also the length of a short string.
    let is_short_field = head.len() < SHORTEST_TEXT && head.iter().copied().any(is_control);
    is_decodable && !is_short_field && !head.iter().copied().any(is_stray)
}

/// Whether a line of text comes after only a few control characters. The strings of a message can have lines too, but
/// these follow many binary fields. SASL tokens have no lines.
fn has_early_line(head: &[u8]) -> bool {
    first_stretches(head.trim_ascii_end()).any(|text| text.contains(['\n', '\r']))
}

/// Whether an input has words or hex, and only a few control characters in all.
fn is_one_line(head: &[u8]) -> bool {
    let is_written = |text: &str| {
        text.matches(' ').count() >= 2 || text.trim_end().bytes().all(|byte| byte.is_ascii_hexdigit())
    };
    // A message without its size field can have a sentence after a few binary fields.
    head[0] != 0
        && head.iter().filter(|byte| is_stray(**byte)).count() <= FEW_CONTROLS
        && first_stretches(head).any(is_written)
        && token_sender(head.trim_ascii_end()).is_none()
}

/// The long stretches of text between the first few control characters.
fn first_stretches(head: &[u8]) -> impl Iterator<Item = &str> {
    let stretches = head.split(|byte| is_stray(*byte)).take(FEW_CONTROLS + 1);
    stretches
        .flat_map(<[u8]>::utf8_chunks)
        .map(|chunk| chunk.valid())
        .filter(|text| text.len() >= SHORTEST_TEXT)
}

/// Whether a text has the start of a message in any notation.
fn has_written_message(head: &[u8]) -> bool {
    /// A size field and a request header.
    const SHORTEST: usize = 14;
    let is_message = |dump: &Dump| {
        !dump.needs_guess() || (dump.bytes.len() >= SHORTEST && dump.bytes.starts_with(&[0, 0]))
    };
    let text = terminal::shown(&String::from_utf8_lossy(head));
    reading::read(&text, TextLimits::default()).is_ok_and(|decoded| match decoded.content {
        Content::Dumps(dumps) => dumps.iter().any(is_message),
        Content::Capture(_) => true,
    })
}

/// Decodes UTF-16. The last character may be incomplete.
fn utf16(input: &[u8]) -> Option<Cow<'_, str>> {
    if !text_file::is_utf16(input) {
        return None;
    }
    text_file::decode(&input[..input.len() & !1]).ok().filter(|text| !text.is_empty())
}

/// Whether bytes are ASCII except for a few, and for the no-break spaces of a web page that was saved on Windows.
fn is_mostly_ascii(input: &[u8]) -> bool {
    const SHORTEST: usize = 32;
    let others = input.iter().filter(|byte| !byte.is_ascii() && **byte != 0xa0).count();
    input.len() >= SHORTEST && others * 16 <= input.len()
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
            b"\x08billing\x07member",
            b"a-rather-long-authorization-id\0a-user\0and-a-password-of-some-length\n",
            b"\0\0\0\x27\0\0\0\x07\0\x3a\0\x1fAuthentication failed:\nno user.",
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
        assert_eq!(
            text(b"00 23 // gr\xf6\xdfer than it may seem").unwrap().chars().nth(11),
            Some('\u{fffd}')
        );
    }
}

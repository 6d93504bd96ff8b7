//! Slices of text with their positions, and errors with a position.

use super::logs::KnownLog;
use crate::protocol::decode::payload;

/// An error at a byte of the text. [`super::TextError`] converts the position to line and column.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct PlacedError {
    pub(super) at: usize,
    pub(super) message: String,
    pub(super) kind: TextErrorKind,
}

/// The errors that callers treat differently.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum TextErrorKind {
    /// Nothing in the text resembles bytes.
    NoBytes,
    LogWithoutBytes {
        log: &'static KnownLog,
        has_payloads: bool,
    },
    /// The text is a printout of fields, some of which resemble bytes.
    LikeBytes,
    /// The text exceeds the memory budget, or is too long to be read in part.
    Limit,
    Other,
}

impl PlacedError {
    pub(super) fn new(at: usize, message: impl Into<String>) -> PlacedError {
        PlacedError { at, message: message.into(), kind: TextErrorKind::Other }
    }
}

/// Returns the line and the column, both counted from 1, of the byte at `at`. The column counts characters.
pub(super) fn line_and_column(text: &[u8], at: usize) -> (usize, usize) {
    let before = &text[..at.min(text.len())];
    let line = before.iter().filter(|byte| **byte == b'\n').count() + 1;
    let begin = before.iter().rposition(|byte| *byte == b'\n').map_or(0, |newline| newline + 1);
    // The first byte of a UTF-8 character is the one that is not a continuation byte.
    let column = before[begin..].iter().filter(|byte| **byte & 0xc0 != 0x80).count() + 1;
    (line, column)
}

/// Converts ascending positions to lines and columns in a single pass over the text.
pub(super) struct Places<'a> {
    text: &'a [u8],
    at: usize,
    line: usize,
    column: usize,
}

impl<'a> Places<'a> {
    pub(super) fn new(text: &'a [u8]) -> Places<'a> {
        Places { text, at: 0, line: 1, column: 1 }
    }

    /// Returns the same as [`line_and_column`]. For a position before the last one, the last result is
    /// returned.
    pub(super) fn of(&mut self, at: usize) -> (usize, usize) {
        let at = at.clamp(self.at, self.text.len());
        for byte in &self.text[self.at..at] {
            if *byte == b'\n' {
                (self.line, self.column) = (self.line + 1, 1);
            } else {
                self.column += usize::from(*byte & 0xc0 != 0x80);
            }
        }
        self.at = at;
        (self.line, self.column)
    }
}

/// A slice of the text with its byte offset.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) struct Piece<'a> {
    pub(super) at: usize,
    pub(super) text: &'a str,
}

impl<'a> Piece<'a> {
    /// The whole text.
    pub(super) fn whole(text: &'a str) -> Piece<'a> {
        Piece { at: 0, text }
    }

    /// The offset of its end.
    pub(super) fn end(self) -> usize {
        self.at + self.text.len()
    }

    /// Splits the piece after `length` bytes. `length` must come from a search in this piece.
    pub(super) fn split(self, length: usize) -> (Piece<'a>, Piece<'a>) {
        let (head, tail) = self.text.split_at(length);
        (Piece { at: self.at, text: head }, Piece { at: self.at + length, text: tail })
    }

    /// Returns the piece without its first `length` bytes. `length` must come from a search in this piece.
    pub(super) fn skip(self, length: usize) -> Piece<'a> {
        self.split(length).1
    }

    pub(super) fn trim_start(self) -> Piece<'a> {
        self.skip(self.text.len() - self.text.trim_start().len())
    }

    pub(super) fn trim(self) -> Piece<'a> {
        let start = self.trim_start();
        Piece { at: start.at, text: start.text.trim_end() }
    }

    /// Returns the lines, without their line breaks.
    pub(super) fn lines(self) -> impl Iterator<Item = Piece<'a>> {
        let mut next = self.at;
        self.text.split('\n').map(move |line| {
            let at = next;
            next += line.len() + 1;
            Piece { at, text: line.strip_suffix('\r').unwrap_or(line) }
        })
    }

    /// Returns the parts separated by white space.
    pub(super) fn words(self) -> impl Iterator<Item = Piece<'a>> {
        self.between(char::is_whitespace)
    }

    /// Returns the non-empty parts between separators.
    pub(super) fn between(self, separator: impl Fn(char) -> bool) -> impl Iterator<Item = Piece<'a>> {
        self.parts(separator).filter(|part| !part.text.is_empty())
    }

    /// Returns the parts between separators, including empty ones.
    pub(super) fn parts(self, separator: impl Fn(char) -> bool) -> impl Iterator<Item = Piece<'a>> {
        let mut rest = Some(self);
        std::iter::from_fn(move || {
            let left = rest?;
            let found = left.text.char_indices().find(|(_, c)| separator(*c));
            let Some((end, c)) = found else {
                rest = None;
                return Some(left);
            };
            let (part, tail) = left.split(end);
            rest = Some(tail.skip(c.len_utf8()));
            Some(part)
        })
    }

    /// Describes the first character for an error message.
    pub(super) fn first(self) -> String {
        self.text.chars().next().map_or_else(|| "the end".to_string(), show_char)
    }

    /// Returns the piece for an error message: shortened if it is long, and only described if it may contain
    /// a secret.
    pub(super) fn show(self) -> String {
        const LONGEST: usize = 24;
        /// The hex digits of eight bytes, whose meaning is unknown.
        const DATA: usize = 16;
        let is_data = self.text.chars().take(LONGEST).filter(char::is_ascii_hexdigit).count() >= DATA;
        if is_data || payload::may_have_secret(self.text.as_bytes()) {
            let noun = if self.text.contains(' ') { "string" } else { "word" };
            return format!("a {noun} of {} characters", self.text.chars().count());
        }
        let mut shown: String = self.text.chars().take(LONGEST).map(printable).collect();
        if self.text.chars().nth(LONGEST).is_some() {
            shown.push('…');
        }
        format!("`{shown}`")
    }
}

/// Returns a character for an error message.
pub(super) fn show_char(c: char) -> String {
    match c {
        '\n' | '\r' => "the end of the line".to_string(),
        ' ' => "a space".to_string(),
        '\t' => "a tab".to_string(),
        _ if printable(c) == c => format!("`{c}`"),
        _ => format!("the character U+{:04X}", u32::from(c)),
    }
}

/// Returns the character, or a replacement if a terminal would interpret or hide it.
fn printable(c: char) -> char {
    if c.is_whitespace() {
        return ' ';
    }
    // `escape_debug` also escapes quotes and backslashes, so ASCII is checked separately.
    let shown = c.is_ascii_graphic() || (!c.is_ascii() && c.escape_debug().len() == 1);
    if shown { c } else { '\u{fffd}' }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn places_count_lines_and_characters() {
        let text = "é00\r\nab\n\u{1f980}c";
        assert_eq!(line_and_column(text.as_bytes(), 0), (1, 1));
        assert_eq!(line_and_column(text.as_bytes(), 2), (1, 2));
        let crab = text.find('c').unwrap();
        assert_eq!(line_and_column(text.as_bytes(), crab), (3, 2));
        assert_eq!(line_and_column(text.as_bytes(), 1000), (3, 3));
    }

    #[test]
    fn places_in_their_order() {
        let text = b"ab\ncd ef\ngh";
        let mut places = Places::new(text);
        for at in [1, 4, 6, 6, 11] {
            assert_eq!(places.of(at), line_and_column(text, at), "{at}");
        }
    }

    #[test]
    fn pieces_know_where_they_are() {
        let text = "  ab\t c\r\nd,, e";
        let words: Vec<_> = Piece::whole(text).words().map(|word| (word.at, word.text)).collect();
        assert_eq!(words, [(2, "ab"), (6, "c"), (9, "d,,"), (13, "e")]);
        let lines: Vec<_> = Piece::whole(text).lines().map(|line| (line.at, line.text)).collect();
        assert_eq!(lines, [(0, "  ab\t c"), (9, "d,, e")]);
        let trimmed = Piece::whole(text).trim();
        assert_eq!((trimmed.at, trimmed.end()), (2, text.len()));
    }

    #[test]
    fn messages_carry_no_terminal_codes() {
        assert_eq!(show_char('\u{1b}'), "the character U+001B");
        assert_eq!(show_char('\u{202e}'), "the character U+202E");
        assert_eq!(show_char('"'), "`\"`");
        assert_eq!(show_char('é'), "`é`");
        assert_eq!(Piece::whole("\u{1b}[31m").show(), "`\u{fffd}[31m`");
        assert_eq!(Piece::whole(&"x".repeat(99)).show().chars().count(), 27);
    }
}

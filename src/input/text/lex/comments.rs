//! The comments in source code. They can have times, offsets, hex and labels such as `expected:`, which other steps would
//! take for the signs of a log, a dump or a failed test.
//!
//! Those end each value with its line, whereas the commas and operators of code tie lines together. So the comments
//! between such lines are removed before any other step sees them.

use std::borrow::Cow;
use std::ops::Range;

use super::runs::{self, Evidence};
use super::scanner;
use super::tokens::{Comments, Kind, Tokens};
use super::trivia::{block_comment, line_comment};
use crate::input::text::limits::TextLimits;
use crate::input::text::place::Piece;

/// Code must begin within this many bytes, so that a long log is not lexed in vain.
const HEAD: usize = 64 << 10;

/// Replaces the comments of lists and strings that go on over several lines with spaces. All positions remain the same.
pub fn without_comments_of_code(text: &str, limits: TextLimits) -> Cow<'_, str> {
    let head_len = (0..=HEAD.min(text.len())).rfind(|end| text.is_char_boundary(*end)).unwrap_or(0);
    let mut values = tied_lines(&text[..head_len], limits);
    if values.is_empty() {
        return Cow::Borrowed(text);
    }
    if head_len < text.len() {
        values = tied_lines(text, limits);
    }
    let mut result = String::new();
    let mut values = values.iter().peekable();
    let mut gap_start = 0;
    let mut follows_omission = false;
    for token in Tokens::new(Piece::whole(text), Comments::Skipped).map(Some).chain([None]) {
        let gap_end = token.map_or(text.len(), |token| token.piece.at);
        while values.next_if(|value| value.end < gap_start).is_some() {}
        let Some(value) = values.peek() else { break };
        // Tests say in a comment how much they omit.
        if gap_end >= value.start && !follows_omission {
            for comment in
                comments_in(text, gap_start..gap_end).take_while(|comment| comment.start < value.end)
            {
                result.push_str(&text[result.len()..comment.start]);
                result.extend(text[comment].bytes().map(|byte| if byte == b'\n' { '\n' } else { ' ' }));
            }
        }
        gap_start = token.map_or(text.len(), |token| token.piece.end());
        follows_omission = token.is_some_and(|token| token.kind == Kind::Omission);
    }
    if result.is_empty() {
        return Cow::Borrowed(text);
    }
    result.push_str(&text[result.len()..]);
    Cow::Owned(result)
}

/// The places of the bytes that syntax ties together over several lines, each up to the end of its last line.
fn tied_lines(text: &str, limits: TextLimits) -> Vec<Range<usize>> {
    let literals = scanner::scan(text, Comments::Skipped, None, limits).literals;
    let mut places = Vec::new();
    for run in runs::join(literals, false) {
        let start = run.found.at;
        let end = run.found.end;
        let has_several_lines = text.get(start..end).is_some_and(|value| value.contains('\n'));
        if has_several_lines && !run.has_rows && run.evidence() >= Evidence::Written {
            places.push(start..text[end..].find('\n').map_or(text.len(), |len| end + len));
        }
    }
    places
}

/// The places of the comments between two tokens.
fn comments_in(text: &str, mut gap: Range<usize>) -> impl Iterator<Item = Range<usize>> {
    std::iter::from_fn(move || {
        let comment = gap.clone().find_map(|at| {
            let rest =
                text.get(at..gap.end).filter(|rest| rest.starts_with(|c: char| c.is_ascii_punctuation()))?;
            let before = text[..at].chars().next_back();
            if line_comment(rest, before).is_some() {
                return Some(at..at + rest.find('\n').unwrap_or(rest.len()));
            }
            let [open, close] = block_comment(rest, before)?;
            let len = rest[open.len()..].find(close).map_or(0, |len| len + close.len());
            Some(at..at + open.len() + len)
        })?;
        gap.start = comment.end;
        Some(comment)
    })
}

//! Finds the ends of strings, with and without quotes.

use super::escapes::is_numeric;
use super::trivia::name;

/// The extent of a string in quotes.
pub struct Quoted<'a> {
    pub content: &'a str,
    /// The length including the quotes.
    pub length: usize,
    pub is_closed: bool,
}

/// Finds the end of the string at the start of the text, which is a quote.
///
/// A string ends with its line unless it has escapes: those are wrapped by terminals and cut by logs. Otherwise a
/// quote without a partner is an apostrophe, or encloses lines that can be read as they are. The error is the
/// length that was searched.
pub fn quoted(text: &str) -> Result<Quoted<'_>, usize> {
    let bytes = text.as_bytes();
    let quote = bytes[0];
    let width = if bytes.starts_with(&[quote; 3]) { 3 } else { 1 };
    let mut has_escapes = false;
    let mut at = width;
    while let Some(byte) = bytes.get(at) {
        match byte {
            b'\\' => {
                has_escapes |= is_numeric(&text[at + 1..]);
                at += if bytes[at + 1..].starts_with(b"\r\n") { 2 } else { 1 };
            }
            b'\n' if !(has_escapes && continues(&text[at + 1..], quote)) => break,
            _ if bytes[at..].starts_with(&bytes[..width]) => {
                return Ok(Quoted { content: &text[width..at], length: at + width, is_closed: true });
            }
            _ => {}
        }
        at += 1;
    }
    let end = at.min(text.len());
    if !has_escapes {
        return Err(end);
    }
    Ok(Quoted { content: text[width..end].trim_end_matches('\r'), length: end, is_closed: false })
}

/// Whether a line is the rest of a wrapped string, rather than the start of something else.
fn continues(rest: &str, quote: u8) -> bool {
    let line = first_line(rest);
    match line.bytes().position(|byte| byte == quote) {
        Some(at) => !line[at + 1..].starts_with('\\') || line[..at].ends_with('\\'),
        None => line.contains('\\'),
    }
}

/// The length of the escapes without quotes at the start of the text, if there are any.
///
/// In a line of their own, spaces are bytes. After other text, as in a log or a command, the escapes end with the
/// last word that has one.
pub fn bare(text: &str, starts_line: bool) -> Option<usize> {
    let is_escape =
        |text: &str| text.strip_prefix("\\\\").or_else(|| text.strip_prefix('\\')).is_some_and(is_numeric);
    let has_escape = is_escape(text) || starts_line && is_escape(&text[name(text).len()..]);
    if !has_escape {
        return None;
    }
    let mut line = first_line(text);
    let mut end = line.len();
    if !starts_line {
        let last = line.rfind('\\').unwrap_or(0);
        end = line[last..].find([' ', '\t', '|']).map_or(line.len(), |length| last + length);
    }
    let mut is_wrapped = end == line.len();
    while is_wrapped && let Some(rest) = text[end..].trim_start_matches('\r').strip_prefix('\n') {
        /// A shorter line was not wrapped.
        const NARROWEST: usize = 60;
        let next = first_line(rest);
        let has_escapes = next.split_whitespace().next().is_some_and(|word| word.contains('\\'));
        let is_tail = line.len() >= NARROWEST && !next.is_empty() && !next.contains([' ', '`', '\'', '"']);
        if has_escapes || is_tail {
            end = text.len() - rest.len() + next.len();
        }
        is_wrapped = has_escapes;
        line = next;
    }
    Some(text[..end].trim_end_matches(['”', '’', '`']).len())
}

fn first_line(text: &str) -> &str {
    text.lines().next().unwrap_or_default()
}

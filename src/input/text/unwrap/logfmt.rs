//! Logs with pairs of names and values: `level=debug msg="…"`.

use super::head;
use super::record::{self, Field};
use super::truncated_json::ValidStart;
use crate::input::text::limits::Room;

/// Whether a line begins with a pair of a name and a value, and has a message in quotes.
pub(super) fn is_logfmt(text: &str) -> bool {
    let is_of_name = |c: char| c.is_ascii_alphanumeric() || "_.@".contains(c);
    let is_message = |(at, _): (usize, &str)| {
        let name = text[..at].rsplit(' ').next().unwrap_or_default();
        record::is_message_name(name) && text[at + 1..].starts_with(['"', '\''])
    };
    let rest = text.trim_start_matches(is_of_name);
    rest.len() < text.len() && rest.starts_with('=') && head(text).match_indices('=').skip(1).any(is_message)
}

/// Reads the pairs that a line begins with. Returns them and the rest of the line.
pub(super) fn pairs<'t>(mut rest: &'t str, room: &mut Room) -> (Vec<Field>, &'t str) {
    let mut fields = Vec::new();
    while let Some((name, value)) = rest.trim_start().split_once('=')
        && !name.contains(' ')
        && room.take_fields(1, name.len())
    {
        let length = match value.chars().next() {
            Some('"' | '\'') => quoted_length(value),
            Some('[') => value.find(']').map(|end| end + 1),
            _ => value.find(' '),
        };
        let literal;
        (literal, rest) = value.split_at(length.unwrap_or(value.len()));
        let text = as_json(literal, length.is_some()).and_then(|json| record::text_in(&json));
        fields.push(Field { path: name.to_owned(), literal: literal.trim_end().to_owned(), text });
    }
    (fields, rest)
}

/// A string in the notation of JSON. Python's loggers use single quotes.
fn as_json(literal: &str, has_end: bool) -> Option<String> {
    let content = literal.strip_prefix(['"', '\''])?;
    let content = if has_end { &content[..content.len() - 1] } else { content };
    let json = if literal.starts_with('\'') {
        format!("\"{}", content.replace("\\'", "'").replace('"', "\\\""))
    } else {
        format!("\"{content}")
    };
    Some(ValidStart::of(&json)?.json.into_owned())
}

/// The length of the string that a text begins with, if it has its end.
pub(super) fn quoted_length(text: &str) -> Option<usize> {
    let bytes = text.as_bytes();
    let quote = *bytes.first().filter(|quote| matches!(quote, b'"' | b'\''))?;
    let mut at = 1;
    while *bytes.get(at)? != quote {
        at += if bytes[at] == b'\\' { 2 } else { 1 };
    }
    Some(at + 1)
}

//! Makes JSON of its valid start, since log services and terminals cut lines.

use std::borrow::Cow;

use serde::de::IgnoredAny;
use serde_json::Deserializer;

use crate::support::text_file::outside_strings;

/// The JSON value that a text begins with.
pub(super) struct ValidStart<'t> {
    /// The start of the text, and what closes its strings, arrays and objects.
    pub json: Cow<'t, str>,
    /// The length of the text that it stands for. That is all of a text which is truncated.
    pub length: usize,
    pub is_complete: bool,
}

impl<'t> ValidStart<'t> {
    pub fn of(text: &'t str) -> Option<ValidStart<'t>> {
        let mut values = Deserializer::from_str(text).into_iter::<IgnoredAny>();
        let Err(error) = values.next()? else {
            let length = values.byte_offset();
            return Some(ValidStart { json: text[..length].into(), length, is_complete: true });
        };
        if let Some(json) = with_last_value(text) {
            return Some(ValidStart { json: json.into(), length: text.len(), is_complete: false });
        }
        if error.is_eof() {
            let json = closed(&text[..start_of_item(text, text.len())?], "")?;
            return Some(ValidStart { json: json.into(), length: text.len(), is_complete: false });
        }
        let lines_before: usize = text.split_inclusive('\n').take(error.line() - 1).map(str::len).sum();
        let length = start_of_item(text, (lines_before + error.column().saturating_sub(1)).min(text.len()))?;
        Some(ValidStart { json: closed(&text[..length], "")?.into(), length, is_complete: false })
    }
}

/// Closes a text that ends within a value.
fn with_last_value(text: &str) -> Option<String> {
    if let Some(json) = ["\"", "", "0"].into_iter().find_map(|end| closed(text, end)) {
        return Some(json);
    }
    let (before, escape) = text.rsplit_once('\\')?;
    let is_partial = escape.is_empty() || (escape.starts_with('u') && escape.len() < "u0000".len());
    if is_partial { closed(before, "\"") } else { None }
}

/// Appends an end and the missing brackets, if that makes a text valid.
fn closed(text: &str, end: &str) -> Option<String> {
    let mut brackets = Vec::new();
    for (_, byte) in outside_strings(text.as_bytes()) {
        match byte {
            b'{' => brackets.push('}'),
            b'[' => brackets.push(']'),
            b'}' | b']' => _ = brackets.pop(),
            _ => {}
        }
    }
    let mut json = [text, end].concat();
    json.extend(brackets.iter().rev());
    serde_json::from_str::<IgnoredAny>(&json).is_ok().then_some(json)
}

/// Where the member or the element at a position begins, with its comma. A list of numbers counts as one, so that a list in
/// another notation stays whole.
fn start_of_item(text: &str, position: usize) -> Option<usize> {
    let is_before_item =
        |at: usize| text[at + 1..].trim_start().chars().next().is_none_or(|c| "\"{[}".contains(c));
    let marks = outside_strings(&text.as_bytes()[..position]);
    let (at, mark) = marks.filter(|(at, byte)| b",{[".contains(byte) && is_before_item(*at)).last()?;
    Some(if mark == b',' { at } else { at + 1 })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_start_of_a_document_is_closed() {
        let text = r#"{"a": [{"b": "c\u00e9\\ ü\"", "d": [1, -2.5, 3], "e": true}, {}], "f": null}"#;
        for (end, _) in text.char_indices().skip(1) {
            let start = ValidStart::of(&text[..end]).unwrap_or_else(|| panic!("{}", &text[..end]));
            assert_eq!((start.length, start.is_complete), (end, false));
        }
        for (text, json) in [
            (r#"{"a": "b c"#, r#"{"a": "b c"}"#),
            (r#"{"a": "b\u00"#, r#"{"a": "b"}"#),
            (r#"{"a": [1, 2"#, r#"{"a": [1, 2]}"#),
            (r#"{"a": "b\n", "c"#, r#"{"a": "b\n"}"#),
        ] {
            assert_eq!(ValidStart::of(text).unwrap().json, json);
        }
    }

    #[test]
    fn an_invalid_member_is_left_whole() {
        for (text, rest) in [
            (r#"{"a": 1} b"#, " b"),
            (r#"{"a": 1, "b": [0 0 14]}"#, r#", "b": [0 0 14]}"#),
            ("{\"a\": 1,\n\"b\": \"\\x00\"}", ",\n\"b\": \"\\x00\"}"),
        ] {
            let start = ValidStart::of(text).unwrap();
            assert_eq!((&*start.json, &text[start.length..]), (r#"{"a": 1}"#, rest));
        }
    }
}

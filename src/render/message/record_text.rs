//! Bytes that are text, such as most keys and values. The byte layout has their hex digits, so the tree does not.

use serde::de::IgnoredAny;

use crate::render::quoted::{are_plain, escaped, shown_len};
use crate::support::escape;
use crate::support::value_text::{ValuePart, ValueSink};

/// How bytes were written.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TextForm {
    Quoted,
    /// JSON delimits itself, so on one line it needs neither quotes nor backslashes.
    Json,
}

/// Appends bytes as text, unless they have invisible characters. Unless `full`, a long text is truncated.
pub fn write(out: &mut impl ValueSink, bytes: &[u8], full: bool) -> Option<TextForm> {
    let is_plain = are_plain(bytes);
    if !is_plain {
        for letter in str::from_utf8(bytes).ok()?.chars() {
            if !escape::is_printed(letter) && !matches!(letter, '\n' | '\r' | '\t') {
                return None;
            }
        }
    }
    // A lone line feed is more likely the number 10.
    if bytes.trim_ascii().is_empty() {
        return None;
    }
    let shown = &bytes[..shown_len(bytes, full)];
    let mut ellipsis = "";
    if shown.len() < bytes.len() {
        ellipsis = "…";
        out.set_truncated();
    }
    // Many encoders end each document with a line feed.
    let line = bytes.strip_suffix(b"\n").unwrap_or(bytes);
    if (is_plain || !line.iter().any(u8::is_ascii_control)) && is_json(line) {
        let (json, line_feed) = shown.split_at(line.len().min(shown.len()));
        out.part(ValuePart::Plain, |out| {
            out.extend_from_slice(json);
            escaped(out, line_feed, false);
            out.extend_from_slice(ellipsis.as_bytes());
        });
        return Some(TextForm::Json);
    }
    out.part(ValuePart::Quoted, |out| {
        escaped(out, shown, is_plain);
        out.extend_from_slice(ellipsis.as_bytes());
    });
    Some(TextForm::Quoted)
}

/// Whether a text in UTF-8 is a JSON object or array. A separate number or word is not recognized, as it can be anything.
fn is_json(text: &[u8]) -> bool {
    matches!(text, [b'{', .., b'}'] | [b'[', .., b']']) && serde_json::from_slice::<IgnoredAny>(text).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_that_looks_like_json_is_not_json() {
        let is_json = |bytes: &[u8]| matches!(write(&mut Vec::new(), bytes, true), Some(TextForm::Json));
        let deep = "[".repeat(1000) + &"]".repeat(1000);
        for text in ["{\"a\": [1, null]}", "[]", "{\"\\u00fc\": 1e3}", "{\"ü\":1}", &deep] {
            assert!(is_json(text.as_bytes()), "{text}");
        }
        for text in
            [&b"{a}"[..], b"{", b"", b"12", b"\"a\"", b"[1,]", b"{\"a\":1} {}", b"{\"\x8d\":1}", b"[01]"]
        {
            assert!(!is_json(text), "{text:?}");
        }
    }

    fn shown(bytes: &[u8]) -> Option<String> {
        let mut out = Vec::new();
        write(&mut out, bytes, false).map(|_| String::from_utf8(out).unwrap())
    }

    #[test]
    fn only_json_on_one_line_has_no_quotes() {
        for (text, expected) in
            [(r#"{"a":"b"}"#, r#"{"a":"b"}"#), ("[1,\n2]", r#""[1,\n2]""#), (r#"{"a":"#, r#""{\"a\":""#)]
        {
            assert_eq!(shown(text.as_bytes()).unwrap(), expected);
        }
        assert_eq!(shown(b"[\"a\"]\n").unwrap(), r#"["a"]\n"#);
        assert!(shown("日".repeat(40).as_bytes()).unwrap().ends_with("日…\""));
    }

    #[test]
    fn other_data_keeps_its_hex_digits() {
        let invisible = ["[\"\u{202e}\"]", "\u{feff}{}"].map(str::as_bytes);
        for bytes in [&b""[..], b"\n", b"\0\0\0A", b"\xff", b"\x1b[2J"].into_iter().chain(invisible) {
            assert_eq!(shown(bytes), None, "{bytes:?}");
        }
    }
}

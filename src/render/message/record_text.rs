//! Keys, values and headers of records that are text. A terminal shows them without their hex digits.

use super::json_form::json_form;
use crate::protocol::layout::{Field, Kind, Node, builtin};
use crate::render::quoted::{escaped_text, shown_len};
use crate::render::text::count;
use crate::support::escape;

/// The byte order mark in UTF-8. It is invisible, and many JSON parsers reject it.
pub const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();

/// Whether a node has bytes that only the application can interpret.
pub fn is_record_data(node: &Node, field: &Field) -> bool {
    match node.kind() {
        Kind::VarintBytes => &*field.type_name != "string",
        Kind::Bytes => node.is_builtin(builtin::KEY) || node.is_builtin(builtin::VALUE),
        _ => false,
    }
}

/// The note after the hex digits of record data. `is_plain` is whether it is known to be printable ASCII.
#[inline]
pub fn form(bytes: &[u8], is_plain: bool) -> Option<&'static str> {
    if bytes.starts_with(BYTE_ORDER_MARK) {
        Some("starts with a byte order mark")
    } else {
        json_form(bytes, is_plain)
    }
}

/// Appends record data as text, followed by its size and its form. Returns `false` if it is not text.
pub fn write(out: &mut Vec<u8>, bytes: &[u8], full: bool) -> bool {
    let content = bytes.strip_prefix(BYTE_ORDER_MARK).unwrap_or(bytes);
    let Ok(text) = str::from_utf8(content) else { return false };
    let is_text =
        text.chars().all(|letter| escape::is_printed(letter) || matches!(letter, '\n' | '\r' | '\t'));
    // A lone line feed is more likely the number 10.
    if !is_text || text.trim().is_empty() {
        return false;
    }
    let shown = &text[..shown_len(content, full)];
    let ellipsis = if shown.len() < text.len() { "…" } else { "" };
    // JSON delimits itself, so it needs neither quotes nor backslashes.
    let written = if json_form(text.trim_end_matches(['\r', '\n']).as_bytes(), false).is_some() {
        format!("{}{ellipsis} (", escape::line(shown))
    } else {
        format!("\"{}{ellipsis}\" (", escaped_text(shown.as_bytes()))
    };
    out.extend_from_slice(written.as_bytes());
    count(out, bytes.len() as u64, "byte");
    if let Some(form) = form(bytes, false) {
        out.extend_from_slice(b", ");
        out.extend_from_slice(form.as_bytes());
    }
    out.push(b')');
    true
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(bytes: &[u8]) -> Option<String> {
        let mut out = Vec::new();
        write(&mut out, bytes, false).then(|| String::from_utf8(out).unwrap())
    }

    #[test]
    fn text_comes_first_and_json_has_no_backslashes() {
        for (text, expected) in [
            (r#"{"a":"b"}"#, r#"{"a":"b"} (9 bytes, JSON object)"#),
            ("[1,\n2]", r"[1,\n2] (6 bytes, JSON array)"),
            (r#"{"a":"#, r#""{\"a\":" (5 bytes)"#),
            ("\u{feff}{}", "{} (5 bytes, starts with a byte order mark)"),
        ] {
            assert_eq!(shown(text.as_bytes()).unwrap(), expected);
        }
        assert!(shown("日".repeat(40).as_bytes()).unwrap().ends_with("日…\" (120 bytes)"));
    }

    #[test]
    fn other_data_keeps_its_hex_digits() {
        for bytes in [&b""[..], b"\n", b"\0\0\0A", b"\xff", b"\x1b[2J", "[\"\u{202e}\"]".as_bytes()] {
            assert_eq!(shown(bytes), None, "{bytes:?}");
        }
    }
}

//! Escapes untrusted text for output: control characters, overrides of the writing direction, and invisible
//! characters.
//!
//! Such characters can manipulate a terminal, reorder text, or hide parts of it. All text from the input,
//! file names, definitions or arguments must be escaped with this module before it is printed. There are
//! three notations: `\u{202e}` for people, `\u202e` in JSON, and `\xff` for a byte that is not valid UTF-8.

mod shell;
mod terminal;

use std::borrow::Cow;
use std::fmt::Write as _;
use std::io::{self, Write};
use std::path::Path;

pub use shell::{posix_word, shell_word, windows_word};
pub use terminal::TerminalFilter;

/// Whether a character is printed without escaping: letters, digits, symbols, emoji, and the ASCII space.
///
/// Other spaces are escaped, since they cannot be distinguished visually.
#[inline]
pub(crate) fn is_printed(letter: char) -> bool {
    match letter {
        ' '..='~' => true,
        // Fast path for the letters of many languages.
        '\u{ae}'..='\u{2ff}'
        | '\u{400}'..='\u{52f}'
        | '\u{3041}'..='\u{3096}'
        | '\u{4e00}'..='\u{9fff}'
        | '\u{ac00}'..='\u{d7a3}' => true,
        _ => is_printed_by_unicode(letter),
    }
}

fn is_printed_by_unicode(letter: char) -> bool {
    match letter {
        // Invisible letters and marks.
        '\u{34f}'
        | '\u{115f}'..='\u{1160}'
        | '\u{17b4}'..='\u{17b5}'
        | '\u{180b}'..='\u{180f}'
        | '\u{3164}'
        | '\u{fe00}'..='\u{fe0d}'
        | '\u{ffa0}'
        | '\u{e0100}'..='\u{e01ef}' => return false,
        // Variation selectors, which determine whether a character is displayed as an emoji.
        '\u{fe0e}' | '\u{fe0f}' => return true,
        _ => {}
    }
    // The standard library escapes unprintable characters, but also accents without a preceding letter.
    let mut text = *b"a\0\0\0\0";
    let len = 1 + letter.encode_utf8(&mut text[1..]).len();
    str::from_utf8(&text[..len]).is_ok_and(|text| text.escape_debug().nth(1) == Some(letter))
}

/// Whether a text consists of printable ASCII only, so that nothing needs to be escaped.
#[inline]
pub(crate) fn is_plain(text: &[u8]) -> bool {
    all_bytes(text, |byte| matches!(byte, b' '..=b'~'))
}

/// Whether all bytes satisfy a condition. They are checked in groups, which is faster than individually.
#[inline(always)]
fn all_bytes(bytes: &[u8], is_so: impl Fn(u8) -> bool) -> bool {
    let fits = |bytes: &[u8]| bytes.iter().fold(true, |fits, byte| fits & is_so(*byte));
    match bytes.last_chunk::<8>() {
        // The last group may overlap with the previous one.
        Some(last) => bytes.as_chunks::<8>().0.iter().fold(fits(last), |all, group| all & fits(group)),
        None => fits(bytes),
    }
}

/// Appends a character, which is escaped if it is not printable.
pub fn push(out: &mut String, letter: char) {
    if is_printed(letter) {
        return out.push(letter);
    }
    match letter {
        '\0' => out.push_str("\\0"),
        '\t' => out.push_str("\\t"),
        '\r' => out.push_str("\\r"),
        '\n' => out.push_str("\\n"),
        // Writing to a string does not fail.
        _ => write!(out, "{}", letter.escape_unicode()).unwrap_or(()),
    }
}

/// Escapes text for a single line of output, including line breaks and tabs.
///
/// ```
/// use kdissect::support::escape;
/// assert_eq!(escape::line("Größe 日本 🎉"), "Größe 日本 🎉");
/// assert_eq!(escape::line("a\u{1b}[31mb\n\u{202e}c"), "a\\u{1b}[31mb\\n\\u{202e}c");
/// ```
pub fn line(text: &str) -> Cow<'_, str> {
    escaped(text, false)
}

/// Escapes text of several lines. Line breaks and tabs are kept.
pub fn lines(text: &str) -> Cow<'_, str> {
    escaped(text, true)
}

fn escaped(text: &str, has_lines: bool) -> Cow<'_, str> {
    let stays = |letter: char| is_printed(letter) || has_lines && matches!(letter, '\n' | '\t');
    if is_plain(text.as_bytes()) || text.chars().all(stays) {
        return Cow::Borrowed(text);
    }
    let mut out = String::with_capacity(text.len() + 16);
    for letter in text.chars() {
        if stays(letter) { out.push(letter) } else { push(&mut out, letter) }
    }
    Cow::Owned(out)
}

/// Quotes an argument or a value for a message. Quotes and backslashes are escaped as well.
pub fn quoted(text: &str) -> String {
    let mut out = String::with_capacity(text.len() + 2);
    out.push('"');
    for letter in text.chars() {
        if matches!(letter, '"' | '\\') {
            out.push('\\');
        }
        push(&mut out, letter);
    }
    out.push('"');
    out
}

/// Converts a file name to text. Only bytes that are not valid UTF-8 are escaped, so that the result can be
/// escaped again for JSON.
pub fn file_name(path: &Path) -> String {
    let mut out = String::new();
    for chunk in path.as_os_str().as_encoded_bytes().utf8_chunks() {
        out.push_str(chunk.valid());
        // Writing to a string does not fail.
        chunk.invalid().iter().for_each(|byte| write!(out, "\\x{byte:02x}").unwrap_or(()));
    }
    out
}

/// Escapes JSON by replacing each character that is not printable with `\u`. The result is JSON
/// with the same value.
pub fn json(text: &str) -> Cow<'_, str> {
    // Outside strings, JSON contains only whitespace and printable characters, so no parser is needed.
    let stays = |letter: char| is_printed(letter) || matches!(letter, '\n' | '\t' | '\r');
    if is_plain(text.as_bytes()) || text.chars().all(stays) {
        return Cow::Borrowed(text);
    }
    let mut out = String::with_capacity(text.len() + 16);
    for letter in text.chars() {
        if stays(letter) { out.push(letter) } else { push_json(&mut out, letter) }
    }
    Cow::Owned(out)
}

fn push_json(out: &mut String, letter: char) {
    for unit in letter.encode_utf16(&mut [0; 2]) {
        // Writing to a string does not fail.
        write!(out, "\\u{unit:04x}").unwrap_or(());
    }
}

/// Writes a value as escaped JSON.
///
/// # Errors
/// Returns an error if writing to `out` fails, or if the value cannot be represented in JSON.
pub fn write_json(out: impl Write, value: &(impl serde::Serialize + ?Sized)) -> io::Result<()> {
    Ok(value.serialize(&mut serde_json::Serializer::with_formatter(out, Formatter))?)
}

/// Whether a text needs no escaping in a JSON string.
#[inline(always)]
pub(crate) fn is_plain_json(text: &str) -> bool {
    all_bytes(text.as_bytes(), |byte| matches!(byte, b' '..=b'~') & (byte != b'"') & (byte != b'\\'))
}

/// Writes a string like [`write_json`], with a fast path for strings without special characters.
///
/// # Errors
/// Returns an error if writing to `out` fails.
#[inline]
pub(crate) fn write_json_string(mut out: impl Write, text: &str) -> io::Result<()> {
    if !is_plain_json(text) {
        return write_json(out, text);
    }
    out.write_all(b"\"")?;
    out.write_all(text.as_bytes())?;
    out.write_all(b"\"")
}

/// Compact JSON whose strings are escaped.
struct Formatter;

impl serde_json::ser::Formatter for Formatter {
    fn write_string_fragment<W: ?Sized + Write>(&mut self, writer: &mut W, fragment: &str) -> io::Result<()> {
        writer.write_all(json(fragment).as_bytes())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Characters that control a terminal, reorder text, or are invisible.
    fn harmful() -> impl Iterator<Item = char> {
        let ranges = [
            '\0'..='\x1f',
            '\x7f'..='\u{9f}',
            '\u{200b}'..='\u{200f}',
            '\u{2028}'..='\u{202e}',
            '\u{2060}'..='\u{206f}',
            '\u{e0000}'..='\u{e007f}',
        ];
        let others = ['\u{ad}', '\u{61c}', '\u{180e}', '\u{feff}', '\u{fff9}', '\u{3164}', '\u{e0100}'];
        ranges.into_iter().flatten().chain(others)
    }

    #[test]
    fn harmful_characters_are_escaped_in_every_notation() {
        for letter in harmful() {
            let text = format!("a{letter}b");
            assert!(!is_printed(letter), "{letter:?}");
            for escaped in [line(&text).into_owned(), quoted(&text)] {
                assert!(escaped.chars().all(is_printed) && escaped.contains("a\\"), "{escaped}");
            }
            let is_break = matches!(letter, '\n' | '\t');
            assert_eq!(lines(&text) == text, is_break, "{letter:?}");
            let mut written = Vec::new();
            write_json(&mut written, &text).unwrap();
            let mut string = Vec::new();
            write_json_string(&mut string, &text).unwrap();
            assert_eq!(string, written);
            let written = String::from_utf8(written).unwrap();
            assert!(written.chars().all(is_printed), "{written}");
            assert_eq!(serde_json::from_str::<String>(&written).unwrap(), text);
        }
    }

    #[test]
    fn normal_text_is_not_changed() {
        for text in [
            "",
            "orders-1",
            "C:\\logs\\a \"b\"",
            "Größe",
            "日本語 한국어",
            "Ёлка Ωμέγα",
            "e\u{301}",
            "🎉 ❤\u{fe0f} 👍🏽 🇩🇪",
        ] {
            assert_eq!((line(text), lines(text), json(text)), (text.into(), text.into(), text.into()));
            let mut written = Vec::new();
            write_json_string(&mut written, text).unwrap();
            assert_eq!(String::from_utf8(written).unwrap(), serde_json::to_string(text).unwrap());
        }
        assert_eq!(lines("{\n\t\"a\": 1\n}"), "{\n\t\"a\": 1\n}");
    }

    #[test]
    fn escaped_json_has_the_same_value() {
        let value = serde_json::json!({ "a\u{202e}": ["\u{1b}[31m", "\u{9b}", "\u{e0041}", "é\"\\\n"] });
        let pretty = serde_json::to_string_pretty(&value).unwrap();
        let escaped = json(&pretty);
        assert!(escaped.chars().all(|letter| is_printed(letter) || letter == '\n'), "{escaped}");
        assert_eq!(serde_json::from_str::<serde_json::Value>(&escaped).unwrap(), value);
    }

    #[cfg(unix)]
    #[test]
    fn file_names_that_are_not_utf8_remain_distinct() {
        use std::os::unix::ffi::OsStrExt;
        let path = Path::new(std::ffi::OsStr::from_bytes(b"a\xff\xc3.bin"));
        assert_eq!(file_name(path), "a\\xff\\xc3.bin");
    }
}

//! Bytes as terminals and editors show them: `^@^@^@&` by `cat -v` and vim, `<00><00><00>&` by less.
//!
//! Any text can be read in this notation, so it must begin with a zero byte, as frames, headers and most bodies do.

use crate::input::text::wholeness::is_whole;

/// Returns the bytes of a text in this notation.
pub fn read(text: &str) -> Option<Vec<u8>> {
    if !text.is_ascii() || !(text.starts_with("^@") || text.starts_with("<00>")) {
        return None;
    }
    let mut bytes = Vec::with_capacity(text.len());
    let mut rest = text;
    while let Some(c) = rest.chars().next() {
        let (byte, length) = shown(rest).unwrap_or((c as u8, c.len_utf8()));
        bytes.push(byte);
        rest = &rest[length..];
    }
    // The editor or the shell may have appended a line break.
    if bytes.ends_with(b"\n") && !is_whole(&bytes) {
        bytes.pop();
    }
    Some(bytes)
}

/// Returns the byte that the notation at the start of the text represents, and the length of the notation.
/// `None` if the byte is shown as itself.
fn shown(text: &str) -> Option<(u8, usize)> {
    match text.as_bytes() {
        [b'M', b'-', b'^', c @ b'@'..=b'_', ..] => Some((c - b'@' + 128, 4)),
        [b'M', b'-', b'^', b'?', ..] => Some((255, 4)),
        [b'M', b'-', c @ b' '..=b'~', ..] => Some((c + 128, 3)),
        [b'^', b'?', ..] => Some((127, 2)),
        [b'^', c @ b'@'..=b'_', ..] => Some((c - b'@', 2)),
        [b'<', _, _, b'>', ..] => Some((u8::from_str_radix(text.get(1..3)?, 16).ok()?, 4)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_terminals_show() {
        let frame = Some(vec![0, 0, 0, 6, 0, b'a', 127, 128, 255, 0xe9]);
        assert_eq!(read("^@^@^@^F^@a^?M-^@M-^?M-i\n"), frame);
        assert_eq!(read("<00><00><00><06><00>a<7F><80><FF><E9>"), frame);
        assert_eq!(read("^@^R^@a\n"), Some(vec![0, 0x12, 0, b'a']));
        assert_eq!(read("hello"), None);
    }
}

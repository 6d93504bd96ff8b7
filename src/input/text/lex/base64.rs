//! Base64.

use base64::engine::general_purpose::STANDARD_NO_PAD;
use base64::{DecodeError, Engine as _};

use crate::input::text::place::{PlacedError, show_char};

/// The name of the notation.
pub const NAME: &str = "base64";

/// Decodes the standard and the URL-safe alphabet, with or without padding.
pub fn decode(text: &str) -> Result<Vec<u8>, PlacedError> {
    let (symbols, last) = symbols(text)?;
    STANDARD_NO_PAD.decode(symbols).map_err(|error| {
        let message = match error {
            DecodeError::InvalidLastSymbol { .. } => {
                "the last character has excess bits; is the text truncated?"
            }
            _ => "the last group has a single character, but a byte needs two; is the text truncated?",
        };
        PlacedError::new(last, message)
    })
}

/// Decodes base64 whose end is missing, up to its last complete group.
pub fn decode_start(text: &str) -> Option<Vec<u8>> {
    let (symbols, _) = symbols(text).ok()?;
    STANDARD_NO_PAD.decode(&symbols[..symbols.len() / 4 * 4]).ok()
}

/// The length of the base64 at the start of a text. It continues on the next lines if it is wrapped: all lines
/// but the last have the same length.
pub fn length(text: &str) -> usize {
    /// Shorter lines are not wrapped.
    const NARROWEST: usize = 32;
    let width = word_length(text);
    let mut end = width;
    let mut last = width;
    while last == width && width >= NARROWEST && !text[..end].ends_with('=') {
        let Some(next) = text[end..].trim_start_matches('\r').strip_prefix('\n') else { break };
        let next = next.trim_start_matches([' ', '\t']);
        last = word_length(next);
        let ends_line = next[last..].is_empty() || next[last..].starts_with(['\r', '\n', '"', '\'', '`']);
        if last == 0 || last > width || !ends_line || !width.is_multiple_of(4) {
            break;
        }
        end = text.len() - next.len() + last;
    }
    end
}

fn word_length(text: &str) -> usize {
    let symbols =
        text.bytes().take_while(|byte| byte.is_ascii_alphanumeric() || b"+/_-".contains(byte)).count();
    symbols + text[symbols..].bytes().take(2).take_while(|byte| *byte == b'=').count()
}

/// Returns the characters without white space and padding, in the standard alphabet, and the position of the
/// last one.
fn symbols(text: &str) -> Result<(Vec<u8>, usize), PlacedError> {
    let mut symbols = Vec::with_capacity(text.len());
    let mut padding: Option<usize> = None;
    let (mut pads, mut last) = (0, 0);
    for (at, c) in text.char_indices().filter(|(_, c)| !c.is_whitespace()) {
        let symbol = match c {
            '=' => {
                padding.get_or_insert(at);
                pads += 1;
                continue;
            }
            '-' => b'+',
            '_' => b'/',
            'A'..='Z' | 'a'..='z' | '0'..='9' | '+' | '/' => c as u8,
            _ => {
                let message = format!("expected a base64 character, found {}", show_char(c));
                return Err(PlacedError::new(at, message));
            }
        };
        if padding.is_some() {
            let message = format!("expected only `=` after `=`, found {}", show_char(c));
            return Err(PlacedError::new(at, message));
        }
        symbols.push(symbol);
        last = at;
    }
    if symbols.is_empty() {
        return Err(PlacedError::new(0, "expected base64, found nothing"));
    }
    match padding {
        Some(at) if pads > 2 || (symbols.len() + pads) % 4 != 0 => Err(PlacedError::new(
            at,
            "invalid padding: expected a whole group of four characters, or no padding",
        )),
        _ => Ok((symbols, last)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_alphabets_with_and_without_padding() {
        for text in ["AAAADgBB+/8=", "AAAADgBB-_8=", "AAAADgBB-_8", " AAAA\r\nDgBB\n+/8 = \n", "AAAADgBB+_8"]
        {
            assert_eq!(decode(text).unwrap(), [0, 0, 0, 0x0e, 0, 0x41, 0xfb, 0xff], "{text:?}");
        }
        assert_eq!(decode("AA==").unwrap(), [0]);
    }

    #[test]
    fn faults_are_placed() {
        for (text, at, word) in [
            ("AAAA*AAA", 4, "`*`"),
            ("AA==AA", 4, "after `=`"),
            ("AAAADgB=", 6, "excess bits"),
            ("AA=", 2, "padding"),
            ("AAA===", 3, "padding"),
            ("AAAAA", 4, "single character"),
            ("AAAADh", 5, "excess bits"),
            ("", 0, "found nothing"),
            ("==", 0, "found nothing"),
            ("\"AAAA\"", 0, "`\"`"),
        ] {
            let error = decode(text).unwrap_err();
            assert_eq!(error.at, at, "{text:?}: {}", error.message);
            assert!(error.message.contains(word), "{text:?}: {}", error.message);
        }
    }
}

//! Hex digits: two per byte, in groups with optional separators.

use super::widths::Widths;
use crate::input::text::place::{Piece, PlacedError};

/// Decodes groups of whole bytes. Each may have the prefix `0x`.
pub fn decode(text: Piece<'_>) -> Result<Vec<u8>, PlacedError> {
    let mut bytes = Vec::with_capacity(text.text.len() / 2);
    for group in text.between(is_separator) {
        let has_prefix =
            group.text.len() > 2 && (group.text.starts_with("0x") || group.text.starts_with("0X"));
        push_group(if has_prefix { group.skip(2) } else { group }, &mut bytes)?;
    }
    if bytes.is_empty() {
        return Err(PlacedError::new(text.end(), "expected hex digits, found nothing"));
    }
    Ok(bytes)
}

/// Decodes a text that has nothing but groups of hex and white space. Large inputs are of this kind, and need no
/// tokens (the benchmark `growth` has them).
pub fn plain(text: &str) -> Option<Vec<u8>> {
    // Such base64 has no other letters by chance.
    if text.trim_start().starts_with("AAAA") {
        return None;
    }
    let mut bytes = Vec::new();
    let mut widths = Widths::default();
    for group in text.split_ascii_whitespace() {
        widths.add(group, bytes.len());
        push_group(Piece::whole(group), &mut bytes).ok()?;
    }
    if bytes.is_empty() { None } else { Some(widths.correct(bytes)) }
}

/// Appends the bytes of a group of hex digits.
pub fn push_group(group: Piece<'_>, bytes: &mut Vec<u8>) -> Result<(), PlacedError> {
    if let Some(bad) = group.text.bytes().position(|byte| digit(byte).is_none()) {
        let found = group.skip(bad);
        return Err(PlacedError::new(found.at, format!("expected a hex digit, found {}", found.first())));
    }
    if group.text.len() % 2 == 1 {
        return Err(odd(group));
    }
    push_digits(group.text, bytes);
    Ok(())
}

/// Appends the bytes of digits that have been checked.
#[inline]
pub fn push_digits(digits: &str, bytes: &mut Vec<u8>) {
    for pair in digits.as_bytes().chunks_exact(2) {
        bytes.push(digit(pair[0]).unwrap_or(0) << 4 | digit(pair[1]).unwrap_or(0));
    }
}

/// The value of a hex digit. Letters and numerals alternate at random, which makes a table faster than comparisons.
#[inline]
pub fn digit(byte: u8) -> Option<u8> {
    static VALUES: [Option<u8>; 256] = {
        let mut values = [None; 256];
        let mut value = 0;
        while value < 16 {
            values[b"0123456789abcdef"[value] as usize] = Some(value as u8);
            values[b"0123456789ABCDEF"[value] as usize] = Some(value as u8);
            value += 1;
        }
        values
    };
    VALUES[usize::from(byte)]
}

/// The error for a group with an odd number of digits.
pub fn odd(group: Piece<'_>) -> PlacedError {
    let message = match group.text.len() {
        1 => "expected two hex digits for a byte, found one".to_owned(),
        digits => format!("expected an even number of hex digits, found {digits}"),
    };
    PlacedError::new(group.end() - 1, message)
}

/// Whether a word consists of whole bytes in hex.
pub fn is_group(word: &str) -> bool {
    !word.is_empty() && word.len().is_multiple_of(2) && word.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Whether a text is several bytes with a space between them. Hashes and ids have none, and decimal numbers have
/// neither letters nor leading zeros.
pub fn is_spaced(text: &str) -> bool {
    let is_only_hex = |word: &str| word.starts_with('0') || word.contains(char::is_alphabetic);
    text.trim().contains(' ')
        && text.split_whitespace().all(|word| word.len() == 2 && is_group(word))
        && text.split_whitespace().any(is_only_hex)
}

pub fn is_separator(c: char) -> bool {
    c.is_whitespace() || matches!(c, ':' | '-' | ',' | '_')
}

//! HMACs, keys and opaque tokens have no format. Where no layout says what bytes are, these are known by a length that is
//! followed by as many random bytes or characters.

use std::ops::{Range, RangeInclusive};

/// The lengths of keys, from 128 bits to the output of SHA-512.
const LENGTHS: RangeInclusive<usize> = 16..=64;
/// The length of a UUID in base64, such as a cluster id or a member id.
const UUID_TEXT: usize = 22;
/// The length of the output of SHA-1.
const MIN_BINARY: usize = 20;
/// Fewer bytes of a truncated key cannot be told from other data.
const MIN_JUDGED: usize = 4;
/// This many characters in a row are text rather than the bytes of numbers.
const TEXT_BEFORE: usize = 3;

/// Returns the ranges of the keys whose lengths are in the first `len` bytes of an input. They are in ascending order, do
/// not overlap, and can extend beyond the input.
pub(crate) fn key_ranges(input: &[u8], len: usize) -> Vec<Range<usize>> {
    let mut ranges: Vec<Range<usize>> = Vec::new();
    for start in 1..=len.min(input.len()) {
        let number = usize::from(input[start - 1]);
        let is_fixed = start < 2 || input[start - 2] == 0;
        let is_uuid = is_fixed && number == UUID_TEXT && input[start..].iter().take(UUID_TEXT).all(is_base64);
        // A character in the middle of a text is not the length of what follows it.
        let is_in_text = start >= TEXT_BEFORE && input[start - TEXT_BEFORE..start].iter().all(is_printable);
        if is_uuid {
            continue;
        }
        let compact = number.saturating_sub(1);
        let is_key = |len: &usize| {
            let bytes = &input[start..input.len().min(start + len)];
            is_key(bytes, *len) && !(is_in_text && bytes.iter().all(is_printable))
        };
        let Some(len) = is_fixed.then_some(number).into_iter().chain([compact]).find(is_key) else {
            continue;
        };
        match ranges.last_mut() {
            Some(last) if last.end >= start => last.end = last.end.max(start + len),
            _ => ranges.push(start..start + len),
        }
    }
    ranges
}

/// Judges the bytes that the input has of a value of this length.
fn is_key(bytes: &[u8], len: usize) -> bool {
    if bytes.len() < MIN_JUDGED || len < *LENGTHS.start() {
        return false;
    }
    let has_key_len = LENGTHS.contains(&len) && len != UUID_TEXT;
    // A topic id is 16 random bytes, and the last bytes of any input can look like the start of a key.
    let may_be_binary = len >= MIN_BINARY && (bytes.len() >= MIN_BINARY || matches!(len, 32 | 64));
    has_key_len && (is_random_text(bytes) || may_be_binary && is_random_binary(bytes))
        || is_like_plain_token(bytes)
}

/// Other tokens have a mark in any of their parts. A damaged PLAIN token is only a zero, and then text.
fn is_like_plain_token(bytes: &[u8]) -> bool {
    let mut controls = bytes.iter().filter(|byte| byte.is_ascii_control());
    bytes.len() >= *LENGTHS.start()
        && bytes[0] == 0
        && bytes[1].is_ascii_alphabetic()
        && controls.nth(3).is_none()
}

/// Names keep to one case for several letters. Base64 changes between the cases and digits at most characters.
fn is_random_text(text: &[u8]) -> bool {
    if !text.iter().all(is_base64) || !text.iter().any(u8::is_ascii_uppercase) {
        return false;
    }
    let class = |byte: u8| (byte.is_ascii_lowercase(), byte.is_ascii_uppercase());
    let changes = text.windows(2).filter(|pair| class(pair[0]) != class(pair[1])).count();
    let is_too_short_to_tell = text.len() < *LENGTHS.start();
    is_too_short_to_tell || text.iter().any(u8::is_ascii_lowercase) && 3 * changes >= text.len() - 1
}

fn is_base64(byte: &u8) -> bool {
    byte.is_ascii_alphanumeric() || b"+/=-_".contains(byte)
}

fn is_printable(byte: &u8) -> bool {
    matches!(byte, b' '..=b'~')
}

/// Numbers have runs of 0x00 or 0xff, and text has words, and few bytes with the high bit.
fn is_random_binary(bytes: &[u8]) -> bool {
    !bytes.windows(3).any(|three| three == [0; 3] || three == [0xff; 3])
        && 4 * bytes.iter().filter(|byte| !byte.is_ascii()).count() >= bytes.len()
        && str::from_utf8(bytes).is_err()
        && !bytes.windows(6).any(|word| word.iter().all(u8::is_ascii_lowercase))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hides(prefix: &[u8], value: &[u8]) -> bool {
        let input = [prefix, value, &[0; 4]].concat();
        let ranges = key_ranges(&input, input.len());
        (prefix.len()..prefix.len() + value.len()).all(|at| ranges.iter().any(|range| range.contains(&at)))
    }

    #[test]
    fn hmacs_are_keys_and_names_and_numbers_are_not() {
        let mut rng = fastrand::Rng::with_seed(1);
        for _ in 0..1000 {
            let hmac = Vec::from_iter((0..64).map(|_| rng.u8(..)));
            assert!(hides(&[0, 0, 0, 64], &hmac) && hides(&[65], &hmac), "{hmac:?}");
        }
        for value in
            ["kafka-1.shop.example", "OrderServiceConsumer", "MkU3OEVBNTcwNTJENDM2Qk", "größenänderungen"]
        {
            assert!(!hides(&[0, value.len() as u8], value.as_bytes()), "{value}");
        }
        for id in
            ["MkU3OEVBNTcwNTJENDM2Qk", "app-1-MkU3OEVBNTcwNTJENDM2Qk-MkU3OEVBNTcwNTJENDM2Qk-and a long tail"]
        {
            let input = [&[0, id.len() as u8], id.as_bytes(), &[0; 4]].concat();
            assert!(key_ranges(&input, input.len()).is_empty(), "{id}");
        }
        assert!(!hides(&[0, 0, 0, 32], &Vec::from_iter((200_i32..208).flat_map(i32::to_be_bytes))));
    }
}

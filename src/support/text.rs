//! Numbers, hex and counts as text. They are appended to a buffer without `std::fmt`, which is too slow for
//! trees of millions of nodes.

/// Appends a number in decimal.
#[inline]
pub fn decimal<N: itoa::Integer>(out: &mut Vec<u8>, number: N) {
    out.extend_from_slice(itoa::Buffer::new().format(number).as_bytes());
}

const HEX: &[u8; 16] = b"0123456789abcdef";

/// Appends a number in hex with at least `digits` digits.
#[inline]
pub fn hex(out: &mut Vec<u8>, number: u64, digits: u32) {
    let needed = (64 - number.leading_zeros()).div_ceil(4).max(digits).min(16) as usize;
    compose::<16>(out, |text| {
        for (place, written) in text[..needed].iter_mut().rev().enumerate() {
            *written = HEX[(number >> (4 * place)) as usize & 15];
        }
        needed
    });
}

/// The maximum number of digits of a u64.
pub(crate) const MAX_DIGITS: usize = 20;

/// The four hex digits of a number.
#[inline]
pub(crate) fn hex_digits(number: u16) -> [u8; 4] {
    let [high, low] = number.to_be_bytes();
    let (high, low) = (SPACE_AND_HEX[usize::from(high)], SPACE_AND_HEX[usize::from(low)]);
    [high[1], high[2], low[1], low[2]]
}

/// Writes a number in decimal to `text` at the index `at`. Returns the index after it.
#[inline(always)]
pub(crate) fn put_decimal(text: &mut [u8], at: usize, number: u64) -> usize {
    let digit = |divisor: u16| b'0' + (number as u16 / divisor % 10) as u8;
    match number {
        0..10 => put(text, at, [digit(1)]),
        10..100 => put(text, at, [digit(10), digit(1)]),
        100..1000 => put(text, at, [digit(100), digit(10), digit(1)]),
        1000..10_000 => put(text, at, [digit(1000), digit(100), digit(10), digit(1)]),
        _ => {
            let mut buffer = itoa::Buffer::new();
            let digits = buffer.format(number).as_bytes();
            text[at..][..digits.len()].copy_from_slice(digits);
            at + digits.len()
        }
    }
}

/// Appends the text that `write` puts into a buffer of `N` bytes; it returns the length used. For a text of
/// several parts, the capacity of `out` is therefore checked only once.
#[inline]
pub(crate) fn compose<const N: usize>(out: &mut Vec<u8>, write: impl FnOnce(&mut [u8; N]) -> usize) {
    let before = out.len();
    out.extend_from_slice(&[0; N]);
    let len = out[before..].first_chunk_mut().map_or(0, write);
    out.truncate(before + len);
}

/// Writes bytes to `text` at the index `at`. Returns the index after them.
#[inline]
pub(crate) fn put<const N: usize>(text: &mut [u8], at: usize, bytes: [u8; N]) -> usize {
    text[at..][..N].copy_from_slice(&bytes);
    at + N
}

/// A space and two hex digits for each byte, padded to four bytes, which are copied as fast as one.
pub(crate) const SPACE_AND_HEX: [[u8; 4]; 256] = {
    let (mut texts, mut byte) = ([[b' '; 4]; 256], 0);
    while byte < 256 {
        texts[byte][1] = HEX[byte >> 4];
        texts[byte][2] = HEX[byte & 15];
        byte += 1;
    }
    texts
};

/// Appends the two hex digits of a byte.
#[inline]
pub(crate) fn hex_byte(out: &mut Vec<u8>, byte: u8) {
    out.extend_from_slice(&[HEX[usize::from(byte >> 4)], HEX[usize::from(byte & 15)]]);
}

/// The maximum length of a counted word.
const LONGEST_NOUN: usize = 32;

/// Appends `1 byte`, `2 bytes`.
pub fn count(out: &mut Vec<u8>, number: u64, noun: &str) {
    debug_assert!(noun.len() <= LONGEST_NOUN);
    compose::<{ MAX_DIGITS + LONGEST_NOUN + 2 }>(out, |text| {
        let at = put_decimal(text, 0, number);
        let at = put(text, at, *b" ");
        let noun = &noun.as_bytes()[..noun.len().min(LONGEST_NOUN)];
        text[at..][..noun.len()].copy_from_slice(noun);
        let at = at + noun.len();
        if number == 1 { at } else { put(text, at, *b"s") }
    });
}

/// The text that `write` appends to an empty buffer.
pub fn string(write: impl FnOnce(&mut Vec<u8>)) -> String {
    // Long enough for the heading of a message.
    let mut text = Vec::with_capacity(256);
    write(&mut text);
    String::from_utf8(text).unwrap_or_else(|error| String::from_utf8_lossy(error.as_bytes()).into_owned())
}

/// Appends texts with commas between them.
pub struct CommaList<'o> {
    out: &'o mut Vec<u8>,
    is_empty: bool,
}

impl CommaList<'_> {
    /// Begins an empty list.
    pub fn new(out: &mut Vec<u8>) -> CommaList<'_> {
        CommaList { out, is_empty: true }
    }

    /// Begins the next text, which the caller appends.
    #[inline]
    pub fn item(&mut self) -> &mut Vec<u8> {
        if !std::mem::take(&mut self.is_empty) {
            self.out.extend_from_slice(b", ");
        }
        self.out
    }

    /// Lets `write` append the next text, and takes that back if it returns `false`.
    #[inline]
    pub fn item_if(&mut self, write: impl FnOnce(&mut Vec<u8>) -> bool) {
        let (end, was_empty) = (self.out.len(), self.is_empty);
        if !write(self.item()) {
            self.out.truncate(end);
            self.is_empty = was_empty;
        }
    }

    /// The length of the buffer so far.
    pub fn end(&self) -> usize {
        self.out.len()
    }

    /// Appends a text.
    pub fn text(&mut self, text: &str) {
        self.item().extend_from_slice(text.as_bytes());
    }
}

/// Formats a number of bytes: `1 byte`, `2 bytes`.
pub(crate) fn bytes_counted(number: u64) -> String {
    if number == 1 { "1 byte".to_owned() } else { format!("{number} bytes") }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// Returns the text that `write` appends to an empty buffer.
    pub fn text(write: impl Fn(&mut Vec<u8>)) -> String {
        let mut out = Vec::new();
        write(&mut out);
        String::from_utf8(out).unwrap()
    }

    #[test]
    fn hex_has_as_many_digits_as_it_needs() {
        for (number, expected) in [
            (0, "0000"),
            (0x2a, "002a"),
            (0xffff, "ffff"),
            (0x10000, "10000"),
            (0x1_0000_0000, "100000000"),
            (u64::MAX, "ffffffffffffffff"),
        ] {
            assert_eq!(text(|out| hex(out, number, 4)), expected);
        }
    }

    #[test]
    fn decimals_of_any_length() {
        for number in [0, 9, 10, 99, 100, 999, 1000, 9999, 10_000, 65_536, u64::MAX] {
            let written =
                text(|out| compose(out, |text: &mut [u8; MAX_DIGITS]| put_decimal(text, 0, number)));
            assert_eq!(written, number.to_string());
        }
        assert_eq!(
            [0, 1, 2, 12_345].map(|number| text(|out| count(out, number, "byte"))),
            ["0 bytes", "1 byte", "2 bytes", "12345 bytes"]
        );
    }
}

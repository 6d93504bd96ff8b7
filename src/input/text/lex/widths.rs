//! Groups of eight hex digits that stand for one byte: bits, and negative bytes that were printed as an int.

use crate::input::text::wholeness::is_whole;

/// The widths of groups of hex, as far as they show that a group of eight digits stands for one byte.
#[derive(Default, Debug)]
pub struct Widths {
    /// The number of groups of one or two digits that a signed byte can have without its sign being extended.
    positive_bytes: usize,
    /// Whether any of them has one digit.
    is_unpadded: bool,
    /// The offsets of the groups that can be a negative byte as an int, such as `ffffffc8`.
    extended: Vec<usize>,
    /// The number of groups of eight digits that are all 0 or 1.
    binary: usize,
    others: usize,
}

impl Widths {
    /// Counts a group whose bytes begin at `offset`.
    pub fn add(&mut self, group: &str, offset: usize) {
        match (group.len(), u32::from_str_radix(group, 16)) {
            (width @ 1..=2, Ok(0..0x80)) => {
                self.positive_bytes += 1;
                self.is_unpadded |= width == 1;
            }
            (8, Ok(0xffff_ff80..)) if self.others == 0 => self.extended.push(offset),
            (8, Ok(value)) if value & !0x1111_1111 == 0 => self.binary += 1,
            _ => self.others += 1,
        }
    }

    /// Counts bytes that are no group of hex.
    pub fn add_other(&mut self) {
        self.others += 1;
    }

    /// Returns what the groups stand for, given their `bytes` as hex.
    pub fn correct(&self, bytes: Vec<u8>) -> Vec<u8> {
        /// Fewer groups may be fields.
        const FEWEST: usize = 8;
        if self.others > 0 {
            bytes
        } else if self.binary >= FEWEST && self.positive_bytes == 0 && self.extended.is_empty() {
            of_bits(&bytes).unwrap_or(bytes)
        } else if self.positive_bytes >= FEWEST && self.binary == 0 && !self.extended.is_empty() {
            self.without_sign_extension(bytes)
        } else {
            bytes
        }
    }

    /// Java's `toHexString` and C's `%x` print a negative byte as an int. But people also write -1 in one group.
    fn without_sign_extension(&self, wide: Vec<u8>) -> Vec<u8> {
        let mut narrow = Vec::with_capacity(wide.len());
        let mut done = 0;
        for offset in &self.extended {
            narrow.extend(&wide[done..*offset]);
            done = offset + 3;
        }
        narrow.extend(&wide[done..]);
        let is_unusual_int = self.extended.iter().any(|offset| wide[offset + 3] < 0xfe);
        if is_whole(&narrow) || (!is_whole(&wide) && (self.is_unpadded || is_unusual_int)) {
            narrow
        } else {
            wide
        }
    }
}

/// Reads hex digits that are all 0 or 1 as bits, unless they are more likely a few small int32s.
fn of_bits(hex: &[u8]) -> Option<Vec<u8>> {
    let byte = |digits: &[u8]| digits.iter().fold(0, |byte, pair| byte << 2 | pair >> 3 | pair & 1);
    let bytes = Vec::from_iter(hex.chunks(4).map(byte));
    (is_whole(&bytes) || bytes.iter().filter(|byte| **byte > 3).count() >= 2).then_some(bytes)
}

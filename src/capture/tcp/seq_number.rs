//! Sequence numbers, which wrap around (RFC 9293, section 3.4).

use std::cmp::Ordering;
use std::ops::{Add, Sub};

/// A sequence or acknowledgment number. Of two numbers, the greater is the one that is less than 2³¹ ahead.
///
/// That order is not transitive around the whole circle, so the type is not `Ord`. No operation panics.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
pub struct SeqNumber(pub u32);

impl SeqNumber {
    /// The number of steps forward from `start`, even if the way back is shorter.
    #[inline]
    pub fn steps_from(self, start: SeqNumber) -> u32 {
        self.0.wrapping_sub(start.0)
    }
}

impl Add<u32> for SeqNumber {
    type Output = SeqNumber;

    #[inline]
    fn add(self, bytes: u32) -> SeqNumber {
        SeqNumber(self.0.wrapping_add(bytes))
    }
}

impl Sub<u32> for SeqNumber {
    type Output = SeqNumber;

    #[inline]
    fn sub(self, bytes: u32) -> SeqNumber {
        SeqNumber(self.0.wrapping_sub(bytes))
    }
}

impl Sub for SeqNumber {
    type Output = i32;

    /// The shortest distance, which is negative if `other` is ahead.
    #[inline]
    fn sub(self, other: SeqNumber) -> i32 {
        self.steps_from(other).cast_signed()
    }
}

impl PartialOrd for SeqNumber {
    #[inline]
    fn partial_cmp(&self, other: &SeqNumber) -> Option<Ordering> {
        match *self - *other {
            // Each is as far ahead of the other as it is behind.
            i32::MIN => None,
            distance => Some(distance.cmp(&0)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn order_and_distance_are_the_same_anywhere_on_the_circle() {
        for start in [0, 1, (1 << 31) - 1, 1 << 31, u32::MAX].map(SeqNumber) {
            for distance in [1, 1448, i32::MAX] {
                let later = start + distance.cast_unsigned();
                assert_eq!(start.partial_cmp(&later), Some(Ordering::Less));
                assert_eq!(later.partial_cmp(&start), Some(Ordering::Greater));
                assert_eq!([later - start, start - later], [distance, -distance]);
                assert_eq!(later - distance.cast_unsigned(), start);
            }
            assert_eq!(start.partial_cmp(&(start + (1 << 31))), None);
            assert_eq!((start - 1).steps_from(start), u32::MAX);
        }
    }
}

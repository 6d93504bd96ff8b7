//! Packets that Netfilter has logged: family, version and group, then attributes in the byte order of the host.

use nom::Parser;
use nom::number::complete::{be_i64, le_u16};

use crate::capture::{Duration, Time};

const NFULA_TIMESTAMP: u16 = 3;
const NFULA_PAYLOAD: u16 = 9;
/// The length of the header, and of that of an attribute, in bytes.
const HEADER: usize = 4;
/// The maximum distance of a timestamp from the time of delivery. Some are those of another clock.
const MAX_DELAY: Duration = Duration::from_secs(3600);

/// The offset of the IP packet.
///
/// # Errors
/// Returns the offset at which the data ends without one.
pub(in crate::capture) fn payload(data: &[u8]) -> Result<usize, usize> {
    attribute(data, NFULA_PAYLOAD)
}

/// The time at which the kernel saw a packet. It delivers packets in batches, by default up to a second later, and
/// the file has the time of delivery.
#[inline(never)]
pub(super) fn time(data: &[u8], delivered: Option<Time>) -> Option<Time> {
    let is_plausible = |own: &Time| delivered.is_none_or(|delivered| (delivered - *own).abs() <= MAX_DELAY);
    timestamp(data).filter(is_plausible).or(delivered)
}

fn timestamp(data: &[u8]) -> Option<Time> {
    let value = data.get(attribute(data, NFULA_TIMESTAMP).ok()?..)?;
    let (_, (seconds, microseconds)) = (be_i64::<_, ()>, be_i64).parse(value).ok()?;
    seconds.checked_mul(1_000_000)?.checked_add(microseconds)?.checked_mul(1000).map(Time)
}

/// The offset of the value of an attribute, or else that of the first one which is not there.
fn attribute(data: &[u8], wanted: u16) -> Result<usize, usize> {
    let (mut at, mut is_big_endian) = (HEADER, None);
    loop {
        let header = (le_u16::<_, ()>, le_u16).parse(data.get(at..).ok_or(at)?);
        let (_, (mut length, mut kind)) = header.map_err(|_| at)?;
        // Types are small numbers.
        if *is_big_endian.get_or_insert(kind > 0xff) {
            (length, kind) = (length.swap_bytes(), kind.swap_bytes());
        }
        if kind == wanted {
            return Ok(at + HEADER);
        }
        at += usize::from(length).max(HEADER).next_multiple_of(4);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_plausible_timestamp_replaces_the_time_of_delivery() {
        let delivered = Some(Time(1_700_000_001_000_000_000));
        for header in [[20, 0, 3, 0], [0, 20, 0, 3]] {
            let packet = |seconds: i64| {
                [&[2, 0, 0, 1][..], &header, &seconds.to_be_bytes(), &7i64.to_be_bytes()].concat()
            };
            let whole = packet(1_700_000_000);
            assert_eq!(time(&whole, delivered), Some(Time(1_700_000_000_000_007_000)));
            assert!((0..whole.len()).all(|length| time(&whole[..length], delivered) == delivered));
            assert!(
                [0, 86_400, i64::MAX].iter().all(|&seconds| time(&packet(seconds), delivered) == delivered)
            );
        }
    }
}

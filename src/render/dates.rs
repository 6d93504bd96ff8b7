//! Timestamps as dates, in UTC.

use jiff::Timestamp;
use jiff::fmt::temporal::DateTimePrinter;

pub use crate::protocol::codec::dates::{nanoseconds, timestamp};

/// Appends the result of [`timestamp`]. Returns whether there is one.
pub fn append_timestamp(out: &mut Vec<u8>, milliseconds: i64) -> bool {
    // RFC 3339 has no negative years, and jiff would pad them to six digits.
    if milliseconds < 0 {
        return timestamp(milliseconds).inspect(|date| out.extend_from_slice(date.as_bytes())).is_some();
    }
    Timestamp::from_millisecond(milliseconds).is_ok_and(|time| append(out, time, 3))
}

/// Whether a time after 1970 is within the range of dates.
pub fn has_date(milliseconds: i64) -> bool {
    Timestamp::from_millisecond(milliseconds).is_ok()
}

/// Appends nanoseconds since 1970 as a date and time in UTC. The seconds have `digits` decimal digits, at most nine.
pub fn append_nanoseconds(out: &mut Vec<u8>, nanoseconds: i64, digits: u8) {
    // All such times are within the range of dates.
    append(out, Timestamp::from_nanosecond(nanoseconds.into()).unwrap_or_default(), digits);
}

fn append(out: &mut Vec<u8>, time: Timestamp, digits: u8) -> bool {
    DateTimePrinter::new().precision(Some(digits)).print_timestamp(&time, out).is_ok()
}

/// Any milliseconds since 1970 as a date and time in UTC, with six decimal digits. The year can have more than four.
pub fn distant_date(milliseconds: i64) -> String {
    /// The calendar repeats after 400 years.
    const CYCLE: i64 = 146_097 * 86_400_000;
    let near = timestamp(milliseconds.rem_euclid(CYCLE)).unwrap_or_default();
    let (year, rest) = near.split_once('-').unwrap_or_default();
    let year = year.parse().unwrap_or(0) + 400 * milliseconds.div_euclid(CYCLE);
    format!("{year:04}-{}000Z", rest.trim_end_matches('Z'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timestamps_are_in_utc_with_milliseconds() {
        assert_eq!(timestamp(1_700_000_000_000).as_deref(), Some("2023-11-14T22:13:20.000Z"));
        assert_eq!(timestamp(1).as_deref(), Some("1970-01-01T00:00:00.001Z"));
        assert_eq!(timestamp(i64::MAX), None);
    }

    #[test]
    fn appended_dates_are_those_of_timestamp() {
        let first = -377_705_023_201_000;
        let last = 253_402_207_200_999;
        let mut times = vec![0, 1, -1, i64::MAX, i64::MIN, first, first - 1, last, last + 1];
        times.extend([1_700_000_000_000, 1_700_000_000_001, 1_700_000_039_999, 1_700_000_040_000]);
        let mut rng = fastrand::Rng::with_seed(7);
        times.extend((0..1000).map(|_| rng.i64(first..last)));
        times.extend((0..1000).map(|_| 1_700_000_000_000 + rng.i64(-200_000..200_000)));
        for time in times {
            let mut text = Vec::new();
            let is_date = append_timestamp(&mut text, time);
            let expected = timestamp(time);
            assert_eq!(is_date.then_some(String::from_utf8(text).unwrap()), expected, "{time}, seed 7");
        }
    }

    #[test]
    fn appended_nanoseconds_are_truncated_to_their_digits() {
        let mut times =
            vec![0, 1, -1, i64::MAX, i64::MIN, 1_700_000_039_999_999_999, 1_700_000_040_000_000_000];
        let mut rng = fastrand::Rng::with_seed(7);
        times.extend((0..1000).map(|_| rng.i64(..)));
        for time in times {
            let (expected, mut text) = (nanoseconds(time).unwrap(), Vec::new());
            append_nanoseconds(&mut text, time, 9);
            assert_eq!(String::from_utf8(text).unwrap(), expected, "{time}, seed 7");
            let mut short = Vec::new();
            append_nanoseconds(&mut short, time, 6);
            assert_eq!(String::from_utf8(short).unwrap(), format!("{}Z", &expected[..expected.len() - 4]));
        }
    }
}

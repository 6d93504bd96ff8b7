//! Timestamps as dates, in UTC.

pub use crate::protocol::codec::dates::{nanoseconds, timestamp};

const MINUTE: i64 = 60_000;

/// Formats times that are mostly in the same minute, such as those of records. Only the part after the minute
/// is formatted each time.
#[derive(Clone, Default, Debug)]
pub struct Dates {
    /// The minute of the last time, counted from 1970, and the start of its date; empty for none.
    minute: i64,
    beginning: Vec<u8>,
}

impl Dates {
    /// Appends the result of [`timestamp`]. Returns whether there is one.
    pub fn append(&mut self, out: &mut Vec<u8>, milliseconds: i64) -> bool {
        if !self.begin(milliseconds.div_euclid(MINUTE)) {
            // The first and the last minute are incomplete.
            let date = timestamp(milliseconds);
            out.extend_from_slice(date.as_deref().unwrap_or_default().as_bytes());
            return date.is_some();
        }
        let within = milliseconds.rem_euclid(MINUTE) as u32;
        let digit = |divisor: u32| b'0' + (within / divisor % 10) as u8;
        let rest = [digit(10_000), digit(1000), b'.', digit(100), digit(10), digit(1), b'Z'];
        out.extend_from_slice(&self.beginning);
        out.extend_from_slice(&rest);
        true
    }

    /// Appends nanoseconds since 1970 as a date and time in UTC. The seconds have `digits` decimal digits, at
    /// most nine.
    pub fn append_nanoseconds(&mut self, out: &mut Vec<u8>, nanoseconds: i64, digits: usize) {
        const SECOND: i64 = 1_000_000_000;
        // All such times are within the range of dates.
        self.begin(nanoseconds.div_euclid(60 * SECOND));
        let within = nanoseconds.rem_euclid(60 * SECOND) as u64;
        let (second, mut fraction) = (within / SECOND as u64, (within % SECOND as u64) as u32);
        let mut rest = *b"00.000000000Z";
        rest[0] += (second / 10) as u8;
        rest[1] += (second % 10) as u8;
        for digit in rest[3..12].iter_mut().rev() {
            *digit += (fraction % 10) as u8;
            fraction /= 10;
        }
        rest[3 + digits] = b'Z';
        out.extend_from_slice(&self.beginning);
        out.extend_from_slice(&rest[..4 + digits]);
    }

    /// Formats the beginning of the dates of a minute, unless it is that of the last one. Returns `false` if not
    /// all of its dates are valid.
    #[inline]
    fn begin(&mut self, minute: i64) -> bool {
        if minute != self.minute || self.beginning.is_empty() {
            self.minute = minute;
            self.beginning.clear();
            let begin = minute.checked_mul(MINUTE);
            let end = begin.and_then(|begin| begin.checked_add(MINUTE - 1)).and_then(timestamp);
            let (Some(date), Some(_)) = (begin.and_then(timestamp), end) else { return false };
            // Up to the colon before the seconds.
            self.beginning.extend_from_slice(&date.as_bytes()[..date.len() - "00.000Z".len()]);
        }
        true
    }
}

/// Any milliseconds since 1970 as a date and time in UTC, with six decimal digits. The year can have more than four.
pub fn distant_date(milliseconds: i64) -> String {
    /// The calendar repeats after 400 years.
    const CYCLE: i64 = 146_097 * 24 * 60 * MINUTE;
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
    fn dates_one_after_the_other_are_those_of_each_alone() {
        let first = -377_705_023_201_000;
        let last = 253_402_207_200_999;
        let mut times = vec![0, 1, -1, i64::MAX, i64::MIN, first, first - 1, last, last + 1];
        times.extend([1_700_000_000_000, 1_700_000_000_001, 1_700_000_039_999, 1_700_000_040_000]);
        let mut rng = fastrand::Rng::with_seed(7);
        times.extend((0..1000).map(|_| rng.i64(first..last)));
        times.extend((0..1000).map(|_| 1_700_000_000_000 + rng.i64(-200_000..200_000)));
        let mut dates = Dates::default();
        for time in times {
            let mut text = Vec::new();
            let is_date = dates.append(&mut text, time);
            let expected = timestamp(time);
            assert_eq!(is_date.then_some(String::from_utf8(text).unwrap()), expected, "{time}, seed 7");
        }
    }
    #[test]
    fn nanoseconds_in_any_order() {
        let mut times =
            vec![0, 1, -1, i64::MAX, i64::MIN, 1_700_000_039_999_999_999, 1_700_000_040_000_000_000];
        let mut rng = fastrand::Rng::with_seed(7);
        times.extend((0..1000).map(|_| rng.i64(..)));
        let mut dates = Dates::default();
        for time in times {
            let (expected, mut text) = (nanoseconds(time).unwrap(), Vec::new());
            dates.append_nanoseconds(&mut text, time, 9);
            assert_eq!(String::from_utf8(text).unwrap(), expected, "{time}, seed 7");
            let mut short = Vec::new();
            dates.append_nanoseconds(&mut short, time, 6);
            assert_eq!(String::from_utf8(short).unwrap(), format!("{}Z", &expected[..expected.len() - 4]));
        }
    }
}

//! Times, durations and periods.
//!
//! The times of a capture can be anything, and the clocks of two interfaces can differ. So a duration can be negative,
//! and all arithmetic saturates. A time that the input lacks is `None`, and so is whatever would follow from it.

use std::fmt;
use std::iter::Sum;
use std::ops::{Add, AddAssign, Div, Mul, Sub};

use serde::{Deserialize, Serialize};

/// A point in time, in nanoseconds since 1970-01-01T00:00:00Z.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Time(pub i64);

/// The difference of two times. It is displayed with a suitable unit, and as 0 if it is negative.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug)]
pub struct Duration(i64);

/// The time from a start to an end, including both.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Period {
    /// The first moment.
    pub start: Time,
    /// The last moment.
    pub end: Time,
}

/// One second.
pub const SECOND: Duration = Duration::from_secs(1);

/// The time from `start` to `end`, if both are known.
#[inline]
pub fn elapsed(start: impl Into<Option<Time>>, end: impl Into<Option<Time>>) -> Option<Duration> {
    Some(end.into()? - start.into()?)
}

/// Formats a number of nanoseconds with a suitable unit: `850 us`, `1.2 ms`, `3.45 s`.
pub fn duration(nanoseconds: i64) -> String {
    let nanoseconds = nanoseconds.max(0) as f64;
    match nanoseconds {
        ..1e6 => format!("{:.0} us", nanoseconds / 1e3),
        ..1e9 => format!("{:.1} ms", nanoseconds / 1e6),
        _ => format!("{:.2} s", nanoseconds / 1e9),
    }
}

/// A duration that can be years, such as the age of a record, with a unit that suits it.
pub fn long_duration(nanoseconds: u64) -> String {
    const HOUR: f64 = 3600.0;
    const DAY: f64 = 24.0 * HOUR;
    const YEAR: f64 = 365.25 * DAY;
    let seconds = nanoseconds as f64 / 1e9;
    match seconds {
        ..HOUR => duration(nanoseconds.cast_signed()),
        ..DAY => format!("{:.1} h", seconds / HOUR),
        ..YEAR => format!("{:.1} days", seconds / DAY),
        _ => format!("{:.1} years", seconds / YEAR),
    }
}

impl Time {
    /// The time of a timestamp of Kafka.
    pub const fn from_millis(milliseconds: i64) -> Time {
        Time(milliseconds.saturating_mul(1_000_000))
    }

    /// This time, if it can be compared with those of other clocks. Times of day, as in `strace -tt`, and times since
    /// a start have no date, and so fall into 1970.
    pub(crate) fn dated(self) -> Option<Time> {
        const END_OF_1970: Time = Time::from_millis(365 * 86_400_000);
        (self >= END_OF_1970).then_some(self)
    }

    /// The whole milliseconds since 1970, as in the timestamps of Kafka.
    pub const fn as_millis(self) -> i64 {
        self.0 / 1_000_000
    }

    /// The whole seconds since 1970.
    pub const fn as_secs(self) -> i64 {
        self.0 / 1_000_000_000
    }
}

impl Duration {
    /// No time at all.
    pub const ZERO: Duration = Duration(0);
    /// The longest duration.
    pub const MAX: Duration = Duration(i64::MAX);

    /// A number of nanoseconds.
    pub const fn from_nanos(nanoseconds: i64) -> Duration {
        Duration(nanoseconds)
    }

    /// A number of microseconds.
    pub const fn from_micros(microseconds: i64) -> Duration {
        Duration(microseconds.saturating_mul(1000))
    }

    /// A number of milliseconds.
    pub const fn from_millis(milliseconds: i64) -> Duration {
        Duration(milliseconds.saturating_mul(1_000_000))
    }

    /// A number of seconds.
    pub const fn from_secs(seconds: i64) -> Duration {
        Duration(seconds.saturating_mul(1_000_000_000))
    }

    /// The number of nanoseconds.
    pub const fn as_nanos(self) -> i64 {
        self.0
    }

    /// The number of whole milliseconds.
    pub const fn as_millis(self) -> i64 {
        self.0 / 1_000_000
    }

    /// The number of seconds with their fraction.
    pub fn as_secs_f64(self) -> f64 {
        self.0 as f64 / 1e9
    }

    /// The same length without a sign.
    pub const fn abs(self) -> Duration {
        Duration(self.0.saturating_abs())
    }

    /// A multiple or a part of it, rounded towards zero.
    pub fn scaled(self, factor: f64) -> Duration {
        Duration((self.0 as f64 * factor) as i64)
    }

    /// Its share of another duration, which counts as at least a nanosecond.
    pub fn share_of(self, whole: Duration) -> f64 {
        self.0 as f64 / whole.0.max(1) as f64
    }

    /// The rate of an amount that took this long, which counts as at least a nanosecond.
    pub fn per_second(self, amount: f64) -> f64 {
        amount * 1e9 / self.0.max(1) as f64
    }
}

impl Period {
    /// The period with these ends. They are not put in order.
    pub const fn new(start: Time, end: Time) -> Period {
        Period { start, end }
    }

    /// A single moment.
    pub const fn at(time: Time) -> Period {
        Period { start: time, end: time }
    }

    /// The period between two times, in either order. It is open at an end whose time is unknown.
    pub fn covering(start: Option<Time>, end: Option<Time>) -> Period {
        let start = start.unwrap_or(Time(i64::MIN));
        let end = end.unwrap_or(Time(i64::MAX));
        Period { start: start.min(end), end: start.max(end) }
    }

    /// The time from its start to its end.
    #[inline]
    pub fn duration(self) -> Duration {
        self.end - self.start
    }

    /// Whether a time is one of its ends, or between them.
    pub fn contains(self, time: Time) -> bool {
        self.start <= time && time <= self.end
    }

    /// Whether it shares a moment with another period.
    pub fn overlaps(self, other: Period) -> bool {
        self.start <= other.end && other.start <= self.end
    }

    /// The part that it shares with another period. Its duration is negative if there is none.
    pub fn intersection(self, other: Period) -> Period {
        Period { start: self.start.max(other.start), end: self.end.min(other.end) }
    }

    /// The shortest period that includes both.
    #[inline]
    pub fn hull(self, other: Period) -> Period {
        Period { start: self.start.min(other.start), end: self.end.max(other.end) }
    }

    /// Extends a period so that it includes a time, if that is known.
    #[inline]
    pub fn extend(period: &mut Option<Period>, time: Option<Time>) {
        if let Some(moment) = time.map(Period::at) {
            *period = Some(period.unwrap_or(moment).hull(moment));
        }
    }
}

impl fmt::Display for Duration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&duration(self.0))
    }
}

impl Sub for Time {
    type Output = Duration;

    #[inline]
    fn sub(self, earlier: Time) -> Duration {
        Duration(self.0.saturating_sub(earlier.0))
    }
}

impl Add<Duration> for Time {
    type Output = Time;

    #[inline]
    fn add(self, duration: Duration) -> Time {
        Time(self.0.saturating_add(duration.0))
    }
}

impl Sub<Duration> for Time {
    type Output = Time;

    #[inline]
    fn sub(self, duration: Duration) -> Time {
        Time(self.0.saturating_sub(duration.0))
    }
}

impl Add for Duration {
    type Output = Duration;

    #[inline]
    fn add(self, other: Duration) -> Duration {
        Duration(self.0.saturating_add(other.0))
    }
}

impl Sub for Duration {
    type Output = Duration;

    #[inline]
    fn sub(self, other: Duration) -> Duration {
        Duration(self.0.saturating_sub(other.0))
    }
}

impl Mul<i64> for Duration {
    type Output = Duration;

    #[inline]
    fn mul(self, factor: i64) -> Duration {
        Duration(self.0.saturating_mul(factor))
    }
}

impl Div<i64> for Duration {
    type Output = Duration;

    #[inline]
    fn div(self, divisor: i64) -> Duration {
        Duration(self.0.saturating_div(divisor))
    }
}

impl AddAssign for Duration {
    #[inline]
    fn add_assign(&mut self, other: Duration) {
        *self = *self + other;
    }
}

impl Sum for Duration {
    fn sum<I: Iterator<Item = Duration>>(all: I) -> Duration {
        all.fold(Duration::ZERO, Add::add)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_time_gives_no_duration() {
        assert_eq!(elapsed(Time(5), Time(2)), Some(Duration::from_nanos(-3)));
        assert_eq!([elapsed(None, Time(2)), elapsed(Time(5), None)], [None; 2]);
    }

    #[test]
    fn arithmetic_saturates() {
        assert_eq!(Period::covering(None, None).duration(), Duration::MAX);
        assert_eq!(Time(1) + Duration::from_millis(i64::MAX) * 2, Time(i64::MAX));
        assert_eq!([Duration::MAX; 2].into_iter().sum::<Duration>(), Duration::MAX);
    }

    #[test]
    fn periods_include_their_ends() {
        let period = Period::new(Time(2), Time(4));
        for (time, is_in) in [(1, false), (2, true), (4, true), (5, false)] {
            assert_eq!(period.contains(Time(time)), is_in);
            assert_eq!(period.overlaps(Period::at(Time(time))), is_in);
        }
    }
}

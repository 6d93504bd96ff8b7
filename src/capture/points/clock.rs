//! The offset of one clock from another, from the times that both give to the same segments.
//!
//! The difference of the two times is the offset plus the delay in one direction, and minus the delay in the other. So
//! the offset lies between the closest differences of the two directions. As in NTP (RFC 5905, section 8), the middle
//! is taken, which is exact if the shortest delays are equal. Nothing in the packets can show whether they are.

use crate::capture::{Duration, Period, Time};

/// A clock that seems to gain or lose more than this has been set, or the delays have changed. NTP corrects clocks by
/// up to 500 ppm.
const MAX_DRIFT: f64 = 2e-3;
/// The number of segments in one direction that it takes to estimate a drift.
const MIN_FOR_DRIFT: usize = 15;
/// Without timestamps, a segment can be taken for its retransmission. So one in this many of the closest is ignored.
const OUTLIERS: usize = 50;
/// A round trip that is shorter than this can be an effect of rounded times.
const RESOLUTION: Duration = Duration::from_micros(3);

/// The clock of a capture point, relative to the one whose times are shown.
#[derive(Clone, Copy, PartialEq, Default, Debug)]
pub(in crate::capture) struct Clock {
    /// The time by which it is ahead when it shows `origin`.
    offset: Duration,
    origin: i64,
    /// The time that it gains in each unit of time.
    drift: f64,
}

/// A segment that two points have.
#[derive(Clone, Copy)]
pub(super) struct Reading {
    /// Its time at the second point.
    pub time: Time,
    /// That time less the one at the first point.
    pub difference: Duration,
    pub has_timestamp: bool,
}

/// The readings for the two directions between two hosts.
#[derive(Default)]
pub(super) struct Readings {
    pub forward: Vec<Reading>,
    pub backward: Vec<Reading>,
}

/// How exactly an offset is known.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Accuracy {
    /// Within this time: half of the shortest round trip.
    Within(Duration),
    /// It includes the delay of the only direction that both points have.
    OneDirection,
    /// No offset fits all segments, since it varies by at least this time.
    Unsteady(Duration),
}

impl Clock {
    /// Converts one of its times to the clock that is shown.
    pub fn correct(self, time: Time) -> Time {
        time - self.offset_at(time)
    }

    pub(super) fn correct_period(self, period: Period) -> Period {
        Period::new(self.correct(period.start), self.correct(period.end))
    }

    pub(super) fn offset_at(self, time: Time) -> Duration {
        self.offset + (time - Time(self.origin)).scaled(self.drift)
    }
}

impl Readings {
    /// Greater for readings that give a better estimate.
    pub fn weight(&self) -> (usize, usize) {
        (self.forward.len().min(self.backward.len()), self.forward.len() + self.backward.len())
    }

    /// Whether forward segments pass the first point before the second. `None` if there is no delay between the two.
    pub fn is_first_upstream(&self) -> Option<bool> {
        let round_trip = median(&self.forward)?.difference - median(&self.backward)?.difference;
        (round_trip.abs() >= RESOLUTION).then_some(round_trip > Duration::ZERO)
    }

    /// The clock of the second point. `None` without any reading.
    pub fn estimate(mut self) -> Option<(Clock, Accuracy)> {
        let origin = self.forward.iter().chain(&self.backward).map(|reading| reading.time).min()?.0;
        let mut clock = Clock { offset: Duration::ZERO, origin, drift: self.drift() };
        for reading in self.forward.iter_mut().chain(&mut self.backward) {
            reading.difference = reading.difference - clock.offset_at(reading.time);
        }
        let (mut outward, mut inward) = match self.is_first_upstream() {
            Some(false) => (self.backward, self.forward),
            _ => (self.forward, self.backward),
        };
        outward.sort_unstable_by_key(|reading| reading.difference);
        inward.sort_unstable_by_key(|reading| std::cmp::Reverse(reading.difference));
        let (Some(most), Some(least)) = (closest(&outward), closest(&inward)) else {
            clock.offset = median(&outward).or(median(&inward))?.difference;
            return Some((clock, Accuracy::OneDirection));
        };
        let round_trip = most - least;
        clock.offset = least + round_trip / 2;
        if round_trip < Duration::ZERO {
            return Some((clock, Accuracy::Unsteady(round_trip.abs())));
        }
        Some((clock, Accuracy::Within(round_trip / 2)))
    }

    /// A drift changes the differences of both directions alike. A delay that grows or shrinks changes only one of
    /// them, or both in opposite ways. So the smaller change is the drift, unless the other mirrors it.
    fn drift(&self) -> f64 {
        let (Some(one), Some(other)) = (slope(&self.forward), slope(&self.backward)) else { return 0.0 };
        let (smaller, greater) = if one.abs() < other.abs() { (one, other) } else { (other, one) };
        let is_mirrored = smaller * greater < 0.0 && smaller.abs() > greater.abs() / 4.0;
        if is_mirrored || smaller.abs() > MAX_DRIFT { 0.0 } else { smaller }
    }
}

/// The change of the differences in each unit of time, from the first third of the readings to the last.
fn slope(readings: &[Reading]) -> Option<f64> {
    if readings.len() < MIN_FOR_DRIFT {
        return None;
    }
    let mut readings = readings.to_vec();
    readings.sort_unstable_by_key(|reading| reading.time);
    let third = readings.len() / 3;
    let early = median(&readings[..third])?;
    let late = median(&readings[readings.len() - third..])?;
    Some((late.difference - early.difference).share_of(late.time - early.time))
}

/// The reading with the median difference.
fn median(readings: &[Reading]) -> Option<Reading> {
    let mut readings = readings.to_vec();
    readings.sort_unstable_by_key(|reading| (reading.difference, reading.time));
    readings.get(readings.len() / 2).copied()
}

/// The first difference of sorted readings that can be trusted.
fn closest(sorted: &[Reading]) -> Option<Duration> {
    let ignored =
        sorted.iter().take(sorted.len() / OUTLIERS).take_while(|reading| !reading.has_timestamp).count();
    Some(sorted.get(ignored)?.difference)
}

//! Messages, errors and latencies over time.

mod buckets;
mod series;

use std::cmp::Reverse;
use std::collections::BTreeMap;

pub(crate) use buckets::Buckets;
pub(crate) use series::Interval;
pub(super) use series::Series;

use super::events::Event;
use super::terms::Api;
use crate::capture::{Period, Time};

/// The key of messages without a known API.
const NO_API: u32 = u32::MAX;

/// Collects counts of messages by interval.
pub struct Timeline {
    /// The interval that was asked for, in nanoseconds.
    wanted: i64,
    series: Series<IntervalCounts>,
}

/// The counts of the messages that begin in an interval.
#[derive(Clone, Default, Debug)]
pub struct IntervalCounts {
    /// The number of messages.
    pub messages: u64,
    /// Their size, in bytes.
    pub bytes: u64,
    /// The number of malformed ones and of those with an error code.
    pub errors: u64,
    /// The latencies of responses up to their last byte.
    pub latencies: Buckets,
}

impl Interval for IntervalCounts {
    fn merge(&mut self, other: &IntervalCounts) {
        self.messages += other.messages;
        self.bytes += other.bytes;
        self.errors += other.errors;
        self.latencies.merge(&other.latencies);
    }

    fn memory(&self) -> usize {
        self.latencies.memory()
    }
}

/// Counts in order of time. Intervals without messages are left out.
pub struct Track<C> {
    /// The length of an interval, in nanoseconds.
    pub interval: i64,
    /// The number of the interval since 1970, and its counts.
    pub intervals: Vec<(i64, C)>,
}

/// The counts of a capture over time.
pub struct OverTime {
    /// The length of an interval, in nanoseconds. Intervals begin at its multiples since 1970.
    pub interval: i64,
    /// The length that was asked for. Intervals are longer if there would be too many.
    pub wanted: i64,
    /// All messages.
    pub total: Track<IntervalCounts>,
    /// The messages of each API, by its key; `None` for those of all others. The most frequent is first.
    pub apis: Vec<(Option<i16>, Track<IntervalCounts>)>,
}

impl Timeline {
    /// Creates a timeline with intervals of this length in nanoseconds. They are doubled whenever they take
    /// more than `max_memory` bytes.
    pub fn new(interval: i64, max_memory: usize) -> Timeline {
        Timeline { wanted: interval, series: Series::new(interval, max_memory) }
    }

    /// Counts the messages that match the filter. Those without a time are left out.
    pub fn event(&mut self, event: &Event<'_>) {
        let Event::Sent(message) = event else { return };
        let Some(time) = message.began.filter(|_| message.stamp.is_selected) else { return };
        let key = match message.api {
            Api::Known { key, .. } | Api::Identified { key, .. } => u32::from(key.cast_unsigned()),
            Api::Token | Api::Unidentified => NO_API,
        };
        self.series.change(time, key, |counts| {
            counts.messages += 1;
            counts.bytes += u64::from(message.stamp.size);
            counts.errors += u64::from(message.stamp.has_error);
            if let Some(latency) = message.latency {
                counts.latencies.add(latency.last);
            }
        });
    }

    /// Returns the counts, with those of at most `top` APIs.
    pub fn finish(mut self, top: usize) -> OverTime {
        let interval = self.series.interval;
        let keys = self.series.take();
        let total = Track::sum(interval, keys.values());
        let mut apis: Vec<(u32, Vec<(i64, IntervalCounts)>)> = keys.into_iter().collect();
        let count =
            |intervals: &[(i64, IntervalCounts)]| intervals.iter().map(|(_, counts)| counts.messages).sum();
        apis.sort_by_cached_key(|(key, intervals)| (*key == NO_API, Reverse::<u64>(count(intervals)), *key));
        let known = apis.iter().take_while(|(key, _)| *key != NO_API).count();
        let others = apis.split_off(top.min(known));
        let mut apis: Vec<_> = apis
            .into_iter()
            .map(|(key, intervals)| (Some((key as u16).cast_signed()), Track { interval, intervals }))
            .collect();
        if !others.is_empty() {
            apis.push((None, Track::sum(interval, others.iter().map(|(_, intervals)| intervals))));
        }
        OverTime { interval, wanted: self.wanted, total, apis }
    }
}

impl<C: Interval> Track<C> {
    /// The sum of several.
    pub(super) fn sum<'c>(interval: i64, tracks: impl Iterator<Item = &'c Vec<(i64, C)>>) -> Track<C>
    where
        C: 'c,
    {
        let mut sum: BTreeMap<i64, C> = BTreeMap::new();
        for (number, counts) in tracks.flatten() {
            sum.entry(*number).or_default().merge(counts);
        }
        Track { interval, intervals: sum.into_iter().collect() }
    }

    /// The sum of all intervals.
    pub fn all(&self) -> C {
        let mut all = C::default();
        self.intervals.iter().for_each(|(_, counts)| all.merge(counts));
        all
    }

    /// The counts for the columns of a chart.
    pub fn columns(&self, axis: &Axis) -> Vec<C> {
        let mut columns: Vec<C> = (0..axis.columns).map(|_| C::default()).collect();
        for (number, counts) in &self.intervals {
            let column = axis.column(Time(number.saturating_mul(self.interval)));
            if let Some(column) = column.and_then(|column| columns.get_mut(column)) {
                column.merge(counts);
            }
        }
        columns
    }
}

/// The columns of a chart.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Axis {
    /// The time at which the first column begins.
    pub start: Time,
    /// The length of a column, in nanoseconds.
    pub length: i64,
    /// The number of columns.
    pub columns: usize,
}

impl Axis {
    /// Divides the time of a period into at most `columns` columns, each of one or more intervals.
    pub fn new(period: Period, interval: i64, columns: usize) -> Axis {
        let [first, last] =
            [period.start, period.end].map(|time| i128::from(time.0.div_euclid(interval.max(1))));
        let span = (last - first + 1).max(1);
        let merged = (span as u128).div_ceil(columns.max(1) as u128);
        let columns = (span as u128).div_ceil(merged) as usize;
        let nanoseconds = |intervals: i128| {
            i64::try_from(intervals * i128::from(interval)).unwrap_or(if intervals < 0 {
                i64::MIN
            } else {
                i64::MAX
            })
        };
        Axis { start: Time(nanoseconds(first)), length: nanoseconds(merged as i128), columns }
    }

    /// The column of a time after the start.
    pub fn column(&self, time: Time) -> Option<usize> {
        let since = i128::from(time.0) - i128::from(self.start.0);
        usize::try_from(since.div_euclid(i128::from(self.length))).ok()
    }
}

impl OverTime {
    /// The axis of a chart with at most `columns` columns; `None` without messages.
    pub(crate) fn axis(&self, columns: usize) -> Option<Axis> {
        let (first, _) = self.total.intervals.first()?;
        let (last, _) = self.total.intervals.last()?;
        let time = |number: i64| Time(number.saturating_mul(self.interval));
        Some(Axis::new(Period::new(time(*first), time(*last)), self.interval, columns))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn track(interval: i64, times: &[i64]) -> Track<u64> {
        let mut series = Series::<u64>::new(interval, usize::MAX);
        times.iter().for_each(|time| series.change(Time(*time), 0, |count| *count += 1));
        Track { interval, intervals: series.take().remove(&0).unwrap_or_default() }
    }

    #[test]
    fn columns_have_one_or_more_intervals() {
        let axis = Axis::new(Period::new(Time(25), Time(64)), 10, 80);
        assert_eq!(axis, Axis { start: Time(20), length: 10, columns: 5 });
        assert_eq!(track(10, &[25, 29, 41, 64]).columns(&axis), [2, 0, 1, 0, 1]);
        let axis = Axis::new(Period::new(Time(25), Time(64)), 10, 2);
        assert_eq!(axis, Axis { start: Time(20), length: 30, columns: 2 });
        assert_eq!(track(10, &[25, 29, 41, 64]).columns(&axis), [3, 1]);
        // A track can have shorter intervals than another one in the same chart.
        assert_eq!(track(5, &[25, 29, 41, 64]).columns(&axis), [3, 1]);
    }

    #[test]
    fn times_can_be_centuries_apart() {
        let axis = Axis::new(Period::new(Time(i64::MIN), Time(i64::MAX)), 1, 100);
        assert_eq!((axis.columns, axis.start), (100, Time(i64::MIN)));
        assert_eq!(axis.column(Time(i64::MAX)), Some(99));
    }
}

//! Times, periods and samples in constant memory. Durations are in nanoseconds.

use crate::capture::Time;

pub(super) const MILLISECOND: i64 = 1_000_000;
pub(super) const SECOND: i64 = 1000 * MILLISECOND;

/// The time from `start` to `end`; 0 if one of them is unknown.
pub(super) fn between(start: impl Into<Option<Time>>, end: impl Into<Option<Time>>) -> i64 {
    start.into().zip(end.into()).map_or(0, |(start, end)| end.0.saturating_sub(start.0))
}

/// A time moved by a duration.
pub(super) fn after(time: Time, duration: i64) -> Time {
    Time(time.0.saturating_add(duration))
}

/// The periods in which something happened at least once per [`Periods::GAP`], in order.
#[derive(Default, Debug)]
pub(super) struct Periods(Vec<[Time; 2]>);

impl Periods {
    const GAP: i64 = SECOND;
    /// Beyond this number, the closest periods become one. The longest pauses and the latest ones remain.
    const KEPT: usize = 64;
    const LATEST: usize = 8;

    /// Adds a time. Connections can end in another order than they began.
    pub fn add(&mut self, time: Option<Time>) {
        let Some(time) = time else { return };
        let place = self.0.iter().rposition(|[start, _]| *start <= time).map_or(0, |place| place + 1);
        match self.0[..place].last_mut() {
            Some([_, end]) if between(*end, time) <= Self::GAP => *end = time.max(*end),
            _ => self.0.insert(place, [time, time]),
        }
        let pause = |place: &usize| between(self.0[place - 1][1], self.0[*place][0]);
        if self.0.len() == Self::KEPT
            && let Some(place) = (1..Self::KEPT - Self::LATEST).min_by_key(pause)
        {
            self.0[place - 1][1] = self.0.remove(place)[1];
        }
    }

    pub fn iter(&self) -> impl DoubleEndedIterator<Item = [Time; 2]> {
        self.0.iter().copied()
    }

    pub fn last(&self) -> Option<Time> {
        self.0.last().map(|[_, end]| *end)
    }

    /// The first time that it happened from `time` on.
    pub fn next(&self, time: Time) -> Option<Time> {
        self.iter().find(|[_, end]| *end >= time).map(|[start, _]| start.max(time))
    }

    /// The last time that it happened up to `time`.
    pub fn previous(&self, time: Time) -> Option<Time> {
        self.iter().rfind(|[start, _]| *start <= time).map(|[_, end]| end.min(time))
    }

    /// Whether it happened between two times.
    pub fn overlaps(&self, [start, end]: [Time; 2]) -> bool {
        self.next(start).is_some_and(|time| time <= end)
    }

    /// The longest time within a period in which it did not happen.
    pub fn longest_pause(&self, [start, end]: [Time; 2]) -> [Time; 2] {
        let starts = std::iter::once(start).chain(self.iter().map(|[_, end]| end.max(start)));
        let ends = self.iter().map(|[start, _]| start.min(end)).chain([end]);
        starts.zip(ends).max_by_key(|(from, to)| between(*from, *to)).map_or([start, end], Into::into)
    }
}

/// An offset over time: the first value, the last one, and evenly spread ones in between.
#[derive(Clone, Default, Debug)]
pub(super) struct Samples {
    points: Vec<(Time, i64)>,
    step: i64,
}

impl Samples {
    const KEPT: usize = 16;

    /// Samples with all of these points, which are in the order of time.
    pub fn of(points: Vec<(Time, i64)>) -> Samples {
        Samples { points, step: 0 }
    }

    pub fn add(&mut self, time: Option<Time>, value: i64) {
        let Some(time) = time.filter(|time| self.points.last().is_none_or(|last| last.0 <= *time)) else {
            return;
        };
        if matches!(self.points[..], [.., before, last] if between(before.0, last.0) < self.step) {
            self.points.pop();
        } else if self.points.len() == Self::KEPT {
            self.step = between(self.points[0].0, time) / (Self::KEPT as i64 / 2);
            self.points = self.points.iter().copied().step_by(2).collect();
        }
        self.points.push((time, value));
    }

    pub fn points(&self) -> &[(Time, i64)] {
        &self.points
    }

    /// The times of the first and the last value.
    pub fn times(&self) -> Option<[Time; 2]> {
        Some([self.points.first()?.0, self.points.last()?.0])
    }

    /// The value at a time, interpolated. Outside of the samples it is the nearest one.
    pub fn at(&self, time: Time) -> f64 {
        let (earlier, later) = self.points.split_at(self.points.partition_point(|point| point.0 <= time));
        match (earlier.last(), later.first()) {
            (Some(a), Some(b)) => {
                a.1 as f64 + (b.1 as f64 - a.1 as f64) * between(a.0, time) as f64 / between(a.0, b.0) as f64
            }
            (a, b) => a.or(b).map_or(0.0, |point| point.1 as f64),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(second: i64) -> Time {
        Time(second * SECOND)
    }

    #[test]
    fn the_longest_pause_outlasts_many_short_ones() {
        let mut periods = Periods::default();
        (0..500).filter(|step| !(11..20).contains(step)).for_each(|step| periods.add(Some(at(step * 2))));
        assert_eq!(periods.longest_pause([at(0), at(999)]), [at(20), at(40)]);
        assert!(!periods.overlaps([at(21), at(39)]) && periods.0.len() < Periods::KEPT);
        periods.add(Some(at(25)));
        assert_eq!((periods.next(at(21)), periods.previous(at(39))), (Some(at(25)), Some(at(25))));
    }

    #[test]
    fn samples_keep_the_shape() {
        let mut samples = Samples::default();
        (0..=1000).for_each(|second| samples.add(Some(at(second)), second.min(500)));
        assert_eq!((samples.at(at(100)), samples.at(at(900)), samples.at(at(2000))), (100.0, 500.0, 500.0));
        assert!(samples.points.len() <= Samples::KEPT && samples.times() == Some([at(0), at(1000)]));
    }
}

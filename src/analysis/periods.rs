//! Times and periods in constant memory. Durations are in nanoseconds.

use super::intervals::Intervals;
use crate::capture::{Stretch, Time};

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
pub(super) struct Periods(Intervals<Stretch>);

impl Periods {
    const GAP: i64 = SECOND;
    /// Beyond this number, the closest periods become one. The longest pauses and the latest ones remain.
    const KEPT: usize = 64;
    const LATEST: usize = 8;

    /// Adds a time. Connections can end in another order than they began.
    pub fn add(&mut self, time: Option<Time>) {
        let Some(time) = time else { return };
        let continued = self.previous(time).filter(|before| between(*before, time) <= Self::GAP);
        self.0.insert(Stretch { from: continued.unwrap_or(time), to: time });
        if self.0.all().len() == Self::KEPT {
            let pauses = self.0.spaces().enumerate().take(Self::KEPT - Self::LATEST - 1);
            let shortest = pauses.min_by_key(|(_, width)| *width).map(|(index, _)| index);
            self.0.close_spaces(|index, _| Some(index) == shortest);
        }
    }

    pub fn iter(&self) -> impl DoubleEndedIterator<Item = [Time; 2]> {
        self.0.all().iter().map(|period| [period.from, period.to])
    }

    pub fn last(&self) -> Option<Time> {
        self.0.all().last().map(|period| period.to)
    }

    /// The first time that it happened from `time` on.
    pub fn next(&self, time: Time) -> Option<Time> {
        self.iter().find(|[_, end]| *end >= time).map(|[start, _]| start.max(time))
    }

    /// The last time that it happened up to `time`.
    pub fn previous(&self, time: Time) -> Option<Time> {
        self.period_before(time).map(|[_, end]| end.min(time))
    }

    /// The last period that began up to `time`.
    pub fn period_before(&self, time: Time) -> Option<[Time; 2]> {
        self.iter().rfind(|[start, _]| *start <= time)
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
        assert!(!periods.overlaps([at(21), at(39)]) && periods.iter().count() < Periods::KEPT);
        periods.add(Some(at(25)));
        assert_eq!((periods.next(at(21)), periods.previous(at(39))), (Some(at(25)), Some(at(25))));
    }
}

//! Times and periods in constant memory. Durations are in nanoseconds.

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
        assert!(!periods.overlaps([at(21), at(39)]) && periods.0.len() < Periods::KEPT);
        periods.add(Some(at(25)));
        assert_eq!((periods.next(at(21)), periods.previous(at(39))), (Some(at(25)), Some(at(25))));
    }
}

//! The times at which something happened, in constant memory.

use super::Intervals;
use crate::capture::{Duration, Period, Time};

/// The periods in which something happened at least once per [`Periods::GAP`], in order.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Periods(Intervals<Period>);

impl Periods {
    const GAP: Duration = Duration::from_secs(1);
    /// Beyond this number, the closest periods become one. The longest pauses and the latest ones remain.
    const KEPT: usize = 64;
    const LATEST: usize = 8;

    /// Adds a time. Connections can end in another order than they began.
    pub fn add(&mut self, time: Option<Time>) {
        self.add_within(time, Self::GAP);
    }

    /// Adds a time, which continues a period only after a pause of at most `gap`.
    pub fn add_within(&mut self, time: Option<Time>, gap: Duration) {
        if let Some(time) = time {
            self.insert(Period::at(time), gap);
        }
    }

    /// Adds something that has lasted for a time.
    pub fn add_period(&mut self, period: Period) {
        self.insert(period, Self::GAP);
    }

    fn insert(&mut self, Period { start, end }: Period, gap: Duration) {
        let continued = self.previous(start).filter(|before| start - *before <= gap);
        self.0.insert(Period { start: continued.unwrap_or(start), end: end.max(start) });
        if self.0.all().len() == Self::KEPT {
            let pauses = self.0.spaces().enumerate().take(Self::KEPT - Self::LATEST - 1);
            let shortest = pauses.min_by_key(|(_, width)| *width).map(|(index, _)| index);
            self.0.close_spaces(|index, _| Some(index) == shortest);
        }
    }

    pub fn iter(&self) -> impl DoubleEndedIterator<Item = Period> {
        self.0.all().iter().copied()
    }

    pub fn last(&self) -> Option<Time> {
        self.0.all().last().map(|period| period.end)
    }

    /// The first time that it happened from `time` on.
    pub fn next(&self, time: Time) -> Option<Time> {
        self.iter().find(|period| period.end >= time).map(|period| period.start.max(time))
    }

    /// The last time that it happened up to `time`.
    pub fn previous(&self, time: Time) -> Option<Time> {
        self.period_before(time).map(|period| period.end.min(time))
    }

    /// The last period that began up to `time`.
    pub fn period_before(&self, time: Time) -> Option<Period> {
        self.iter().rfind(|period| period.start <= time)
    }

    /// Whether it happened between two times.
    pub fn overlaps(&self, Period { start, end }: Period) -> bool {
        self.next(start).is_some_and(|time| time <= end)
    }

    /// The longest time within a period in which it did not happen.
    pub fn longest_pause(&self, Period { start, end }: Period) -> Period {
        let starts = std::iter::once(start).chain(self.iter().map(|period| period.end.max(start)));
        let ends = self.iter().map(|period| period.start.min(end)).chain([end]);
        let pauses = starts.zip(ends).map(|(start, end)| Period { start, end });
        pauses.max_by_key(|pause| pause.duration()).unwrap_or(Period { start, end })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(second: i64) -> Time {
        Time(0) + Duration::from_secs(second)
    }

    #[test]
    fn the_longest_pause_outlasts_many_short_ones() {
        let mut periods = Periods::default();
        (0..500).filter(|step| !(11..20).contains(step)).for_each(|step| periods.add(Some(at(step * 2))));
        assert_eq!(periods.longest_pause(Period::new(at(0), at(999))), Period::new(at(20), at(40)));
        assert!(!periods.overlaps(Period::new(at(21), at(39))) && periods.iter().count() < Periods::KEPT);
        periods.add(Some(at(25)));
        assert_eq!((periods.next(at(21)), periods.previous(at(39))), (Some(at(25)), Some(at(25))));
    }
}

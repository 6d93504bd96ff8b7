//! Sets of offsets in bounded memory.

use std::fmt;
use std::ops::Range;

use super::Intervals;
use crate::support::budget::Account;

/// The number of ranges that are listed. Beyond it, the lowest ones are only counted.
const KEPT: usize = 32;

/// A set of offsets. It is displayed with inclusive ends: `0-19, 25`.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct OffsetRanges {
    listed: Intervals<Range<i64>>,
    unlisted: u64,
    /// The number of ranges beyond [`KEPT`] for which memory was paid.
    extra: usize,
}

/// The number of offsets in a range.
pub fn length(range: &Range<i64>) -> u64 {
    if range.is_empty() { 0 } else { range.end.abs_diff(range.start) }
}

impl OffsetRanges {
    pub(in crate::analysis) const EMPTY: OffsetRanges =
        OffsetRanges { listed: Intervals::EMPTY, unlisted: 0, extra: 0 };

    /// The listed ranges, in ascending order. A table lists the highest 32.
    pub fn ranges(&self) -> &[Range<i64>] {
        self.listed.all()
    }

    /// The number of offsets, including those before the listed ranges.
    pub fn count(&self) -> u64 {
        self.ranges().iter().map(length).fold(self.unlisted, u64::saturating_add)
    }

    /// The number of offsets before the listed ranges.
    pub fn unlisted(&self) -> u64 {
        self.unlisted
    }

    pub(in crate::analysis) fn of(range: Range<i64>) -> OffsetRanges {
        let mut set = OffsetRanges::EMPTY;
        set.insert(range);
        set
    }

    /// Counts the offsets of another partition.
    pub(in crate::analysis) fn add_count(&mut self, other: &OffsetRanges) {
        self.unlisted = self.unlisted.saturating_add(other.count());
    }

    pub(in crate::analysis) fn end(&self) -> Option<i64> {
        self.ranges().last().map(|last| last.end)
    }

    /// Its parts within a range.
    pub(in crate::analysis) fn within(
        &self,
        Range { start, end }: Range<i64>,
    ) -> impl Iterator<Item = Range<i64>> {
        let later = &self.ranges()[self.ranges().partition_point(|range| range.end <= start)..];
        later
            .iter()
            .map(move |range| range.start.max(start)..range.end.min(end))
            .take_while(|part| !part.is_empty())
    }

    pub(in crate::analysis) fn count_within(&self, range: Range<i64>) -> u64 {
        self.within(range).map(|part| length(&part)).sum()
    }

    pub(in crate::analysis) fn insert(&mut self, new: Range<i64>) {
        if !new.is_empty() {
            self.listed.insert(new);
            self.abridge();
        }
    }

    pub(in crate::analysis) fn remove(&mut self, old: Range<i64>) {
        self.listed.remove(old);
        self.abridge();
    }

    /// Whether some of the offsets that are only counted can be this one or higher.
    pub(in crate::analysis) fn may_have_unlisted_from(&self, offset: i64) -> bool {
        self.unlisted > 0 && self.ranges().first().is_none_or(|first| offset < first.start)
    }

    /// Moves the listed offsets of another set from an offset on to this one.
    pub(in crate::analysis) fn take_from(&mut self, other: &mut OffsetRanges, offset: i64) {
        other.within(offset..i64::MAX).for_each(|range| self.insert(range));
        other.remove(offset..i64::MAX);
    }

    /// Removes all offsets that another set has or may have.
    pub(in crate::analysis) fn subtract(&mut self, other: &OffsetRanges) {
        if let Some(first) = other.ranges().first().filter(|_| other.unlisted > 0) {
            self.remove(i64::MIN..first.start);
        }
        let Some(start) = self.ranges().first().map(|first| first.start) else { return };
        other.within(start..self.end().unwrap_or(start)).for_each(|range| self.remove(range));
    }

    /// Makes room for another range if the budget allows, so that none becomes unlisted.
    pub(in crate::analysis) fn make_room(&mut self, memory: &mut Account) {
        let room = KEPT + self.extra;
        if self.ranges().len() == room && memory.take(room * size_of::<Range<i64>>()) {
            self.extra += room;
        }
    }

    /// A copy with no more ranges than tables list.
    pub(in crate::analysis) fn abridged(&self) -> OffsetRanges {
        let (lower, highest) = self.ranges().split_at(self.ranges().len().saturating_sub(KEPT));
        let mut copy = OffsetRanges::EMPTY;
        copy.unlisted = lower.iter().map(length).fold(self.unlisted, u64::saturating_add);
        highest.iter().for_each(|range| copy.insert(range.clone()));
        copy
    }

    fn abridge(&mut self) {
        if self.ranges().len() > KEPT + self.extra {
            self.unlisted = self.unlisted.saturating_add(length(&self.listed.remove_first()));
        }
    }
}

impl fmt::Display for OffsetRanges {
    /// More than three ranges are given by their number of offsets.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.ranges() {
            _ if self.unlisted > 0 => write!(f, "{} offsets", self.count()),
            [first, _, _, .., last] => write!(f, "{} of {}-{}", self.count(), first.start, last.end - 1),
            few => few.iter().zip(["", ", ", ", "]).try_for_each(|(range, separator)| match length(range) {
                1 => write!(f, "{separator}{}", range.start),
                _ => write!(f, "{separator}{}-{}", range.start, range.end - 1),
            }),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn ranges_are_a_set() {
        let (mut random, mut set, mut model) =
            (fastrand::Rng::with_seed(1), OffsetRanges::EMPTY, BTreeSet::new());
        for _ in 0..2000 {
            let start = random.i64(0..50);
            let range = start..start + random.i64(-1..8);
            assert_eq!(
                set.count_within(range.clone()),
                model.iter().filter(|one| range.contains(*one)).count() as u64
            );
            if random.bool() {
                model.extend(range.clone());
                set.insert(range);
            } else {
                model.retain(|offset| !range.contains(offset));
                set.remove(range);
            }
            assert!(set.ranges().iter().cloned().flatten().eq(model.iter().copied()));
            assert!(set.ranges().windows(2).all(|pair| pair[0].end < pair[1].start));
        }
    }

    #[test]
    fn many_ranges_keep_their_count() {
        let mut set = OffsetRanges::EMPTY;
        let texts = Vec::from_iter((0..100).map(|step| {
            set.insert(step * 3..step * 3 + 2);
            set.to_string()
        }));
        assert_eq!([&texts[1], &texts[3], &texts[99]], ["0-1, 3-4", "8 of 0-10", "200 offsets"]);
        assert_eq!(set.ranges().len(), KEPT);
    }
}

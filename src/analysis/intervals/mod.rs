//! Offsets and times in bounded memory. The sets are all [`Intervals`], and differ in what they give up when they
//! have too many.
//!
//! | Type | Holds | When it is full |
//! |---|---|---|
//! | [`OffsetRanges`] | offsets | The lowest ones are only counted. |
//! | [`Periods`] | the times at which something happened | The shortest pause is closed. |
//! | [`Bursts`] | the same, with how much happened | The shortest pause is closed. |
//! | [`Gaps`] | the times that a capture lacks | The shorter half of the spaces is closed. |
//! | [`Samples`] | an offset over time | Every second point is dropped. |

mod bursts;
mod gaps;
mod offset_ranges;
mod periods;
mod samples;

use std::ops::Range;

pub(super) use bursts::{Burst, Bursts};
pub(super) use gaps::Gaps;
pub use offset_ranges::OffsetRanges;
pub(super) use offset_ranges::length;
pub(super) use periods::Periods;
pub(super) use samples::Samples;

use crate::capture::{Period, Time};

/// An interval of offsets or of times.
trait Interval: Clone {
    fn new(start: i64, end: i64) -> Self;
    fn start(&self) -> i64;
    fn end(&self) -> i64;
}

impl Interval for Range<i64> {
    fn new(start: i64, end: i64) -> Self {
        start..end
    }

    fn start(&self) -> i64 {
        self.start
    }

    fn end(&self) -> i64 {
        self.end
    }
}

impl Interval for Period {
    fn new(start: i64, end: i64) -> Self {
        Period { start: Time(start), end: Time(end) }
    }

    fn start(&self) -> i64 {
        self.start.0
    }

    fn end(&self) -> i64 {
        self.end.0
    }
}

/// Intervals in ascending order, none of which touches another.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Intervals<I>(Vec<I>);

impl<I> Default for Intervals<I> {
    fn default() -> Self {
        Intervals::EMPTY
    }
}

impl<I> Intervals<I> {
    pub const EMPTY: Intervals<I> = Intervals(Vec::new());
}

impl<I: Interval> Intervals<I> {
    pub fn all(&self) -> &[I] {
        &self.0
    }

    /// The intervals that overlap or touch another one.
    pub fn touching(&self, other: &I) -> &[I] {
        &self.0[self.places_touching(other)]
    }

    /// Adds an interval, and joins it with those that it touches.
    pub fn insert(&mut self, new: I) {
        match self.0.last_mut() {
            // Mostly the last one grows.
            Some(last) if last.end() == new.start() => return *last = I::new(last.start(), new.end()),
            Some(_) => {}
            // Most sets never get a second one.
            None => self.0.reserve_exact(1),
        }
        let places = self.places_touching(&new);
        let touched = &self.0[places.clone()];
        let start = touched.first().map_or(new.start(), |first| first.start().min(new.start()));
        let end = touched.last().map_or(new.end(), |last| last.end().max(new.end()));
        self.0.splice(places, [I::new(start, end)]);
    }

    /// The widths of the spaces between the intervals, in order.
    pub fn spaces(&self) -> impl Iterator<Item = u64> {
        self.0.windows(2).map(|pair| pair[1].start().abs_diff(pair[0].end()))
    }

    /// Joins the neighbors of each space for whose index and width `is_closed` is true.
    pub fn close_spaces(&mut self, is_closed: impl Fn(usize, u64) -> bool) {
        let mut index = 0;
        self.0.dedup_by(|after, before| {
            let is_joined = is_closed(index, after.start().abs_diff(before.end()));
            if is_joined {
                *before = I::new(before.start(), after.end());
            }
            index += 1;
            is_joined
        });
    }

    /// Removes the lowest interval. Panics if there is none.
    pub fn remove_first(&mut self) -> I {
        self.0.remove(0)
    }

    /// The number of intervals that fit without more memory.
    pub fn capacity(&self) -> usize {
        self.0.capacity()
    }

    pub fn reserve(&mut self, more: usize) {
        self.0.reserve_exact(more);
    }

    fn places_touching(&self, other: &I) -> Range<usize> {
        let first = self.0.partition_point(|old| old.end() < other.start());
        first..self.0.partition_point(|old| old.start() <= other.end())
    }
}

impl Intervals<Range<i64>> {
    /// Takes a range out of the set.
    pub fn remove(&mut self, old: Range<i64>) {
        let first = self.0.partition_point(|range| range.end <= old.start);
        let end = self.0.partition_point(|range| range.start < old.end);
        if first < end && !old.is_empty() {
            let rest = [self.0[first].start..old.start, old.end..self.0[end - 1].end];
            self.0.splice(first..end, rest.into_iter().filter(|part| !part.is_empty()));
        }
    }
}

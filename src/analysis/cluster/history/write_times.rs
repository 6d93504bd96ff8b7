//! The times at which the offsets of a log were written, in constant memory.

use crate::capture::{Duration, Time};

/// The number of writes at which some are dropped.
const KEPT: usize = 64;
/// Of the writes within this time, only the first and the last are kept.
const RESOLUTION: Duration = Duration::from_millis(50);

#[derive(Clone, Copy)]
struct TimedOffset {
    offset: i64,
    time: Time,
}

/// Writes in the order of their offsets. Those at which the rate changes are kept longest.
#[derive(Default)]
pub(super) struct WriteTimes(Vec<TimedOffset>);

impl WriteTimes {
    /// Adds the base offset of a batch.
    pub fn add(&mut self, offset: i64, time: Option<Time>) {
        let Some(time) = time else { return };
        match self.0[..] {
            [.., last] if offset <= last.offset => return,
            [.., before, _] if time - before.time < RESOLUTION => _ = self.0.pop(),
            _ if self.0.len() == KEPT => self.thin_out(),
            _ => {}
        }
        self.0.push(TimedOffset { offset, time });
    }

    /// The time of a write. If it was dropped, its neighbors give an estimate.
    pub fn at(&self, offset: i64) -> Option<Time> {
        let (earlier, later) = self.0.split_at(self.0.partition_point(|write| write.offset <= offset));
        match (earlier.last(), later.first()) {
            (Some(before), Some(after)) => Some(interpolate(*before, *after, offset)),
            (before, after) => before.or(after).map(|write| write.time),
        }
    }

    pub fn memory(&self) -> usize {
        self.0.capacity() * size_of::<TimedOffset>()
    }

    /// Drops the quarter of the writes whose neighbors predict them best. No two of them are adjacent.
    fn thin_out(&mut self) {
        let error = |index: &usize| {
            let TimedOffset { offset, time } = self.0[*index];
            interpolate(self.0[index - 1], self.0[index + 1], offset).0.abs_diff(time.0)
        };
        let mut dropped = Vec::from_iter((1..KEPT - 1).step_by(2));
        dropped.sort_by_cached_key(error);
        dropped.truncate(KEPT / 4);
        dropped.sort_unstable();
        for index in dropped.into_iter().rev() {
            self.0.remove(index);
        }
    }
}

fn interpolate(before: TimedOffset, after: TimedOffset, offset: i64) -> Time {
    let share = offset.abs_diff(before.offset) as f64 / after.offset.abs_diff(before.offset) as f64;
    before.time + (after.time - before.time).scaled(share)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_pauses_of_a_long_series_remain() {
        // Five writes per second, and a pause of a minute after each 700.
        let time = |number: i64| Time::from_millis(number * 200 + number / 700 * 60_000);
        let mut times = WriteTimes::default();
        (0..5000).for_each(|number| times.add(number * 3, Some(time(number))));
        assert!(times.0.len() <= KEPT);
        for number in 0..5000 {
            let error = times.at(number * 3).unwrap() - time(number);
            assert!(error.as_millis().abs() <= 1, "{number}: {error}");
        }
    }
}

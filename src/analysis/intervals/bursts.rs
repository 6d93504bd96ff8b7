//! The times of occurrences that are a finding only if there are enough of them.
//!
//! Neighbors are joined, the closest first, until they are enough. From then on, they bridge only pauses that are like
//! their own. So a thin series stays whole, while a dense one does not take in a stray occurrence before or after it.

use crate::capture::{Duration, Period, SECOND, Time};

/// A pause that never separates two occurrences.
const BRIEF: Duration = SECOND;
/// Occurrences that are enough bridge a pause of this many times their own longest one.
const TOLERANCE: i64 = 3;

/// Occurrences that follow each other.
#[derive(Clone, Copy, Debug)]
pub struct Burst {
    period: Period,
    longest_pause: Duration,
    /// The sum of their weights, such as a count or a delay.
    pub total: i64,
    /// The greatest value that one of them had.
    pub peak: i64,
}

impl Burst {
    pub fn new(period: Period, weight: i64, peak: i64) -> Burst {
        Burst { period, longest_pause: Duration::ZERO, total: weight, peak }
    }
}

/// Bursts in the order of time.
#[derive(Clone, Default, Debug)]
pub struct Bursts(Vec<Burst>);

impl Bursts {
    /// At this number, the closest two become one.
    const KEPT: usize = 16;
    /// The most memory that it allocates, in bytes.
    pub const MEMORY: usize = Self::KEPT * size_of::<Burst>();

    pub fn add(&mut self, burst: Burst) {
        let place = self.0.partition_point(|known| known.period.start <= burst.period.start);
        self.0.insert(place, burst);
        while let Some(index) = self.closest(|_, _| true)
            && (self.pause_after(index) <= BRIEF || self.0.len() == Self::KEPT)
        {
            self.join(index);
        }
    }

    pub fn merge(&mut self, other: &Bursts) {
        other.0.iter().for_each(|burst| self.add(*burst));
    }

    /// Takes back a weight from the latest burst.
    pub fn take_back(&mut self, weight: i64) {
        if let Some(last) = self.0.last_mut() {
            last.total = (last.total - weight).max(0);
        }
    }

    pub fn forget_since(&mut self, time: Time) {
        self.0.retain(|burst| burst.period.start < time);
    }

    /// The periods whose occurrences are enough by themselves.
    pub fn sufficient(&self, is_enough: impl Fn(&Burst) -> bool) -> Vec<Period> {
        let mut all = self.clone();
        let may_join = |pair: &[Burst], pause: Duration| {
            let own = pair.iter().filter(|burst| is_enough(burst)).map(|burst| burst.longest_pause).max();
            own.is_none_or(|own| pause / TOLERANCE <= own)
        };
        while let Some(index) = all.closest(may_join) {
            all.join(index);
        }
        all.0.iter().filter(|burst| is_enough(burst)).map(|burst| burst.period).collect()
    }

    /// The index before the shortest pause, among the neighbors that meet a condition.
    fn closest(&self, may_join: impl Fn(&[Burst], Duration) -> bool) -> Option<usize> {
        (0..self.0.len().saturating_sub(1))
            .filter(|index| may_join(&self.0[*index..index + 2], self.pause_after(*index)))
            .min_by_key(|index| self.pause_after(*index))
    }

    fn pause_after(&self, index: usize) -> Duration {
        self.0[index + 1].period.start - self.0[index].period.end
    }

    fn join(&mut self, index: usize) {
        let pause = self.pause_after(index);
        let later = self.0.remove(index + 1);
        let own = &mut self.0[index];
        own.period = own.period.hull(later.period);
        own.longest_pause = own.longest_pause.max(later.longest_pause).max(pause);
        own.total = own.total.saturating_add(later.total);
        own.peak = own.peak.max(later.peak);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The first and the last second of the periods that have ten occurrences.
    fn sufficient(seconds: impl IntoIterator<Item = i64>) -> Vec<[i64; 2]> {
        let mut bursts = Bursts::default();
        for second in seconds {
            bursts.add(Burst::new(Period::at(Time(0) + SECOND * second), 1, 0));
        }
        let periods = bursts.sufficient(|burst| burst.total >= 10);
        periods.iter().map(|period| [period.start.as_secs(), period.end.as_secs()]).collect()
    }

    #[test]
    fn a_dense_series_leaves_out_stray_occurrences() {
        assert_eq!(sufficient((50..70).chain([10, 20, 30, 40, 80])), [[50, 69]]);
        assert_eq!(sufficient((0..10).chain([30]).chain(50..60)), [[0, 9], [50, 59]]);
        assert!(sufficient(0..9).is_empty());
    }

    #[test]
    fn a_thin_series_stays_whole() {
        let thin = |count: i64| (0..count).map(|step| step * 10 + step % 3);
        assert_eq!(sufficient(thin(13).chain([400])), [[0, 120]]);
        assert_eq!(sufficient(thin(1000)), [[0, 9990]]);
        assert_eq!(sufficient(thin(13).chain(140..190)), [[0, 189]]);
    }
}

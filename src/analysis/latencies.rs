//! Percentiles of latencies.

use hdrhistogram::Histogram;

use crate::capture::Latency;
use crate::support::budget::Account;

/// The shortest and the longest latency that are distinguished from others, in nanoseconds: 1 µs and 1 h.
const RANGE: (u64, u64) = (1_000, 3_600_000_000_000);
/// The number of significant digits: percentiles are at most 1 % too high.
const DIGITS: u8 = 2;
/// The memory of a histogram with this range and precision, in bytes.
const HISTOGRAM: usize = 14 << 10;

/// Latencies of responses, and their parts.
#[derive(Default, Debug)]
pub struct ResponseLatencies {
    /// Those of responses whose last byte arrived with the first, as most do. They are only counted once.
    at_once: Latencies,
    /// Those of the others up to the last byte, up to the first byte, and between them.
    others: [Latencies; 3],
}

impl ResponseLatencies {
    pub(super) fn add(&mut self, latency: Latency, account: &mut Account) {
        let Latency { first, last } = latency;
        if first == last {
            return self.at_once.add_within(last, account);
        }
        let parts = [last, first, last.saturating_sub(first)];
        self.others.iter_mut().zip(parts).for_each(|(latencies, part)| latencies.add_within(part, account));
    }

    pub(super) fn merge(&mut self, other: &ResponseLatencies) {
        self.at_once.merge(&other.at_once);
        self.others.iter_mut().zip(&other.others).for_each(|(own, other)| own.merge(other));
    }

    /// The latencies up to the last byte of the response.
    pub fn last_byte(&self) -> Latencies {
        self.all(0, |all| all.merge(&self.at_once))
    }

    /// The part of the latencies up to the first byte of the response: the time of the broker, and one round trip
    /// unless the capture was made at the broker.
    pub fn first_byte(&self) -> Latencies {
        self.all(1, |all| all.merge(&self.at_once))
    }

    /// The rest of the latencies, from the first to the last byte of the response.
    pub fn transfer(&self) -> Latencies {
        self.all(2, |all| all.add_zeros(&self.at_once))
    }

    fn all(&self, part: usize, add: impl FnOnce(&mut Latencies)) -> Latencies {
        let mut all = Latencies::default();
        all.merge(&self.others[part]);
        add(&mut all);
        all
    }
}

/// Latencies of responses, in bounded memory.
#[derive(Default, Debug)]
pub struct Latencies {
    /// Created for the first latency.
    histogram: Option<Histogram<u32>>,
    max: u64,
}

impl Latencies {
    /// Adds a latency in nanoseconds, if there is room for the histogram.
    pub(super) fn add_within(&mut self, latency: i64, account: &mut Account) {
        if self.histogram.is_some() || account.take(HISTOGRAM) {
            self.add(latency);
        }
    }

    fn add(&mut self, latency: i64) {
        // The clocks of two interfaces can differ.
        let latency = u64::try_from(latency).unwrap_or(0);
        if let Some(histogram) = self.histogram() {
            histogram.saturating_record(latency);
            self.max = self.max.max(latency);
        }
    }

    /// Adds a latency of 0 for each of `others`.
    fn add_zeros(&mut self, others: &Latencies) {
        if let Some(others) = &others.histogram
            && let Some(histogram) = self.histogram()
        {
            histogram.saturating_record_n(0, u32::try_from(others.len()).unwrap_or(u32::MAX));
        }
    }

    pub(super) fn merge(&mut self, other: &Latencies) {
        if let Some(others) = &other.histogram
            && let Some(histogram) = self.histogram()
        {
            // Both have the same range.
            let result = histogram.add(others);
            debug_assert!(result.is_ok());
            self.max = self.max.max(other.max);
        }
    }

    fn histogram(&mut self) -> Option<&mut Histogram<u32>> {
        if self.histogram.is_none() {
            self.histogram = Histogram::new_with_bounds(RANGE.0, RANGE.1, DIGITS).ok();
        }
        self.histogram.as_mut()
    }

    /// The latency that the given percentage of responses did not exceed, in nanoseconds; `None` without
    /// responses.
    pub fn percentile(&self, percentage: f64) -> Option<u64> {
        self.histogram.as_ref().map(|known| known.value_at_percentile(percentage).min(self.max))
    }

    /// The longest latency, in nanoseconds; `None` without responses.
    pub fn max(&self) -> Option<u64> {
        self.histogram.as_ref().map(|_| self.max)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles_are_at_most_one_percent_too_high() {
        let (mut even, mut odd) = (Latencies::default(), Latencies::default());
        assert_eq!((even.percentile(50.0), even.max()), (None, None));
        for latency in 1..=1000 {
            if latency % 2 == 0 { &mut even } else { &mut odd }.add(latency * 1_000_000);
        }
        even.merge(&odd);
        for (percentage, exact) in [(50.0, 500_000_000), (95.0, 950_000_000), (99.0, 990_000_000)] {
            let found = even.percentile(percentage).unwrap();
            assert!((exact..=exact / 100 * 101).contains(&found), "{percentage}: {found}");
        }
        assert_eq!((even.percentile(100.0), even.max()), (Some(1_000_000_000), Some(1_000_000_000)));
    }

    #[test]
    fn latencies_out_of_range_are_kept_as_the_maximum() {
        let mut latencies = Latencies::default();
        latencies.add(-5);
        assert_eq!((latencies.percentile(50.0), latencies.max()), (Some(0), Some(0)));
        latencies.add(i64::MAX);
        assert_eq!(latencies.max(), Some(i64::MAX as u64));
    }
}

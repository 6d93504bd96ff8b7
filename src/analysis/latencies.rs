//! Percentiles of latencies.

use std::sync::LazyLock;

use hdrhistogram::Histogram;

use crate::capture::Latency;
use crate::support::budget::Account;

/// The shortest and the longest latency that are distinguished from others, in nanoseconds: 1 µs and 1 h.
const RANGE: (u64, u64) = (1_000, 3_600_000_000_000);
/// The number of significant digits: percentiles are at most 1 % too high.
const DIGITS: u8 = 2;
/// The memory of a histogram with this range and precision, in bytes.
const HISTOGRAM: usize = 14 << 10;
/// The maximum number of latencies in a list. Twice as many would take more memory than a histogram.
const MAX_LISTED: usize = 1024;
/// The bytes that an allocator needs for a list besides its content.
const LIST_OVERHEAD: usize = 24;

/// A histogram without latencies.
static EMPTY: LazyLock<Histogram<u32>> = LazyLock::new(|| {
    Histogram::new_with_bounds(RANGE.0, RANGE.1, DIGITS).expect("the bounds are constants, and are tested")
});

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
pub struct Latencies(Store);

/// A table can have a million rows, most of them with one latency or a few.
#[derive(Default, Debug)]
enum Store {
    #[default]
    Empty,
    One(u64),
    /// In ascending order, so that the order of their arrival leaves no trace, as in a histogram.
    Listed(Vec<u64>),
    Counted(Box<Counted>),
}

#[derive(Debug)]
struct Counted {
    histogram: Histogram<u32>,
    max: u64,
}

impl Latencies {
    /// Adds a latency in nanoseconds, if there is room for it.
    pub(super) fn add_within(&mut self, latency: i64, account: &mut Account) {
        let growth = self.growth();
        if growth == 0 || account.take(growth) {
            // The clocks of two interfaces can differ.
            self.add(u64::try_from(latency).unwrap_or(0));
        }
    }

    /// The additional memory that one more latency takes, in bytes.
    fn growth(&self) -> usize {
        match &self.0 {
            Store::One(_) => LIST_OVERHEAD + 2 * size_of::<u64>(),
            Store::Listed(all) if all.len() == MAX_LISTED => HISTOGRAM - size_of_val(&all[..]),
            Store::Listed(all) if all.len() == all.capacity() => size_of_val(&all[..]),
            Store::Empty | Store::Listed(_) | Store::Counted(_) => 0,
        }
    }

    fn add(&mut self, latency: u64) {
        match &mut self.0 {
            Store::Empty => self.0 = Store::One(latency),
            Store::One(first) => self.0 = Store::Listed(vec![latency.min(*first), latency.max(*first)]),
            Store::Listed(all) if all.len() < MAX_LISTED => {
                all.insert(all.partition_point(|other| *other <= latency), latency);
            }
            Store::Listed(_) | Store::Counted(_) => self.change_histogram(|counted| counted.add(latency)),
        }
    }

    /// Adds a latency of 0 for each of `others`.
    fn add_zeros(&mut self, others: &Latencies) {
        match &others.0 {
            Store::Counted(others) => {
                let count = u32::try_from(others.histogram.len()).unwrap_or(u32::MAX);
                self.change_histogram(|counted| counted.histogram.saturating_record_n(0, count));
            }
            _ => others.listed().iter().for_each(|_| self.add(0)),
        }
    }

    pub(super) fn merge(&mut self, other: &Latencies) {
        match &other.0 {
            Store::Counted(others) => self.change_histogram(|counted| {
                // Both have the same range.
                let result = counted.histogram.add(&others.histogram);
                debug_assert!(result.is_ok());
                counted.max = counted.max.max(others.max);
            }),
            _ => other.listed().iter().for_each(|latency| self.add(*latency)),
        }
    }

    /// The latencies that are not in a histogram.
    fn listed(&self) -> &[u64] {
        match &self.0 {
            Store::One(latency) => std::slice::from_ref(latency),
            Store::Listed(all) => all,
            Store::Empty | Store::Counted(_) => &[],
        }
    }

    /// Changes the histogram, which is made from the listed latencies if there is none yet.
    fn change_histogram(&mut self, change: impl FnOnce(&mut Counted)) {
        if let Store::Counted(counted) = &mut self.0 {
            return change(counted);
        }
        let mut counted = Box::new(Counted { histogram: EMPTY.clone(), max: 0 });
        self.listed().iter().for_each(|latency| counted.add(*latency));
        change(&mut counted);
        self.0 = Store::Counted(counted);
    }

    /// The latency that the given percentage of responses did not exceed, in nanoseconds; `None` without
    /// responses.
    pub fn percentile(&self, percentage: f64) -> Option<u64> {
        let max = self.max()?;
        if let Store::Counted(counted) = &self.0 {
            return Some(counted.histogram.value_at_percentile(percentage).min(max));
        }
        let all = self.listed();
        let rank = ((percentage / 100.0 * all.len() as f64).ceil() as usize).clamp(1, all.len());
        // It is rounded as in a histogram, so that rows with few and with many latencies can be compared.
        Some(EMPTY.highest_equivalent(all[rank - 1]).min(max))
    }

    /// The longest latency, in nanoseconds; `None` without responses.
    pub fn max(&self) -> Option<u64> {
        match &self.0 {
            Store::Counted(counted) => Some(counted.max),
            _ => self.listed().last().copied(),
        }
    }
}

impl Counted {
    fn add(&mut self, latency: u64) {
        self.histogram.saturating_record(latency);
        self.max = self.max.max(latency);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::support::budget::{Budget, Share};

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
        let mut account = Budget::default().account(Share::Tables, "latencies");
        let mut latencies = Latencies::default();
        latencies.add_within(-5, &mut account);
        assert_eq!((latencies.percentile(50.0), latencies.max()), (Some(0), Some(0)));
        latencies.add_within(i64::MAX, &mut account);
        assert_eq!(latencies.max(), Some(i64::MAX as u64));
        assert_eq!(latencies.percentile(100.0), latencies.max());
    }

    #[test]
    fn a_list_has_the_percentiles_of_a_histogram() {
        let mut random = fastrand::Rng::with_seed(crate::support::testing::seed());
        for count in (1..40).chain([MAX_LISTED, MAX_LISTED + 1, 3 * MAX_LISTED]) {
            let mut parts = [Latencies::default(), Latencies::default()];
            let mut counted = Latencies::default();
            for _ in 0..count {
                let latency = random.u64(..RANGE.1) >> random.u32(..32);
                parts[random.usize(..2)].add(latency);
                counted.change_histogram(|counted| counted.add(latency));
            }
            let [mut merged, other] = parts;
            merged.merge(&other);
            assert_eq!(merged.listed().is_empty(), count > MAX_LISTED);
            assert_eq!(merged.max(), counted.max());
            for percentage in [1.0, 50.0, 95.0, 99.0, 100.0] {
                assert_eq!(merged.percentile(percentage), counted.percentile(percentage), "{count}");
            }
        }
    }

    #[test]
    fn only_many_latencies_take_the_memory_of_a_histogram() {
        let memory = |count: i64| {
            let budget = Budget::default();
            let mut account = budget.account(Share::Tables, "latencies");
            let mut latencies = Latencies::default();
            (0..count).for_each(|latency| latencies.add_within(latency, &mut account));
            budget.limit(Share::Tables) - budget.available(Share::Tables)
        };
        assert_eq!([1, 2, 4, 5].map(memory), [0, 40, 56, 88]);
        assert_eq!([2000, 9000].map(memory), [HISTOGRAM + LIST_OVERHEAD; 2]);
    }
}

//! How long records take from one stage to the next.

use std::ops::Range;

use crate::analysis::cluster::ClientKey;
use crate::capture::{Duration, Time};

/// The times that records took for one stage of their way.
#[derive(Clone, Copy, Default, Debug)]
pub struct Delays {
    records: u64,
    sum: f64,
    max: u64,
}

impl Delays {
    /// The average over the records, in nanoseconds; `None` if no record was measured.
    pub fn mean(&self) -> Option<u64> {
        (self.records > 0).then(|| ((self.sum / self.records as f64) as u64).min(self.max))
    }

    /// The longest one, in nanoseconds.
    pub fn max(&self) -> Option<u64> {
        (self.records > 0).then_some(self.max)
    }

    pub(super) fn add(&mut self, delay: Duration, records: u64) {
        self.add_spread(delay, delay, records);
    }

    /// Adds records whose delays are spread evenly between two values.
    pub(super) fn add_spread(&mut self, a: Duration, b: Duration, records: u64) {
        let [a, b] = [a, b].map(|delay| delay.as_nanos().max(0) as u64);
        self.merge(&Delays { records, sum: a.midpoint(b) as f64 * records as f64, max: a.max(b) });
    }

    pub(in crate::analysis) fn merge(&mut self, other: &Delays) {
        self.records = self.records.saturating_add(other.records);
        self.sum += other.sum;
        self.max = self.max.max(other.max);
    }
}

impl<'d> std::iter::Sum<&'d Delays> for Delays {
    fn sum<I: Iterator<Item = &'d Delays>>(all: I) -> Delays {
        let mut sum = Delays::default();
        all.for_each(|one| sum.merge(one));
        sum
    }
}

/// The time since the timestamp of a record.
pub(super) fn age(timestamp_ms: i64, now: Option<Time>) -> Option<Duration> {
    if timestamp_ms <= 0 {
        return None;
    }
    now?.dated()?.0.checked_sub(timestamp_ms.checked_mul(1_000_000)?).map(Duration::from_nanos)
}

/// The time at which a record reached a stage.
#[derive(Clone, Copy, Debug)]
pub(super) struct Mark {
    pub offset: i64,
    pub time: Time,
    pub client: ClientKey,
    /// The number of records that it stands for.
    pub records: u32,
}

/// A sample of the records that wait for the next stage: the newest ones, and evenly spread older ones.
#[derive(Default, Debug)]
pub(super) struct Marks(Vec<Mark>);

impl Marks {
    const KEPT: usize = 16;
    const NEWEST: usize = 4;

    pub fn is_full(&self) -> bool {
        self.0.len() == Self::KEPT
    }

    pub fn push(&mut self, mark: Mark) {
        let weight = |index: &usize| self.0[index - 1].records.saturating_add(self.0[*index].records);
        if self.is_full()
            && let Some(index) = (1..Self::KEPT - Self::NEWEST).min_by_key(weight)
        {
            self.0[index - 1].records = weight(&index);
            self.0.remove(index);
        }
        self.0.reserve_exact(usize::from(self.0.is_empty()));
        self.0.push(mark);
    }

    pub fn within(&self, offsets: Range<i64>) -> impl Iterator<Item = &Mark> {
        self.0.iter().filter(move |mark| offsets.contains(&mark.offset))
    }

    pub fn remove_before(&mut self, offset: i64) {
        self.0.retain(|mark| mark.offset >= offset);
    }
}

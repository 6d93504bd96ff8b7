//! A set of times in bounded memory.

use super::Intervals;
use crate::capture::Period;
use crate::support::budget::Account;

/// The maximum number of periods in a set. Beyond it, the closest gaps merge, so the time between them counts
/// as not observed. That can hide a finding, but cannot cause one.
const MAX_GAPS: usize = 4096;

/// Periods in order, without overlap. If there is no room for one more, the closest ones are joined, so the set
/// never loses a time.
#[derive(Default)]
pub struct Gaps(Intervals<Period>);

impl Gaps {
    /// The number of periods for which there is always room.
    pub const FREE: usize = 2;

    /// Adds a period. `account` pays for more memory, if there is one.
    pub fn add(&mut self, new: Period, account: Option<&mut Account>) {
        let count = self.all().len();
        if count == self.0.capacity() {
            let is_paid = || account.is_some_and(|account| account.try_take(size_of_val(self.0.all())));
            if count == 0 || count < MAX_GAPS && is_paid() {
                self.0.reserve(count.max(Self::FREE));
            } else {
                self.halve();
            }
        }
        self.0.insert(new);
    }

    /// The periods that share a time with another one.
    pub fn within(&self, period: Period) -> &[Period] {
        self.0.touching(&period)
    }

    pub fn all(&self) -> &[Period] {
        self.0.all()
    }

    /// The memory that an account has paid for, in bytes.
    pub fn paid(&self) -> usize {
        self.0.capacity().saturating_sub(Self::FREE) * size_of::<Period>()
    }

    /// Closes the shorter half of the spaces between the periods, of which there are at least two.
    fn halve(&mut self) {
        let mut spaces: Vec<u64> = self.0.spaces().collect();
        let middle = (spaces.len() - 1) / 2;
        let median = *spaces.select_nth_unstable(middle).1;
        self.0.close_spaces(|_, width| width <= median);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::capture::Time;
    use crate::support::budget::{Budget, Share};

    #[test]
    fn a_set_is_exact_with_memory_and_loses_no_time_without() {
        let mut random = fastrand::Rng::with_seed(1);
        let mut account = Budget::default().account(Share::Tables, "");
        let (mut exact, mut small, mut expected) = (Gaps::default(), Gaps::default(), [false; 1000]);
        for round in 0..200 {
            let from = random.usize(..990);
            let to = from + random.usize(..10);
            expected[from..=to].fill(true);
            let period = Period { start: Time(from as i64), end: Time(to as i64) };
            exact.add(period, Some(&mut account));
            small.add(period, (round < 8).then_some(&mut account));
        }
        assert!(small.all().len() <= 8 && exact.all().len() > 8);
        for (time, is_in) in (0..).zip(expected) {
            let has = |set: &Gaps| !set.within(Period::at(Time(time))).is_empty();
            assert_eq!(has(&exact), is_in);
            assert!(has(&small) || !is_in);
        }
    }
}

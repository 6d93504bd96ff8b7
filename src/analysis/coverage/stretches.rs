//! A set of times in bounded memory.

use crate::analysis::intervals::Intervals;
use crate::capture::Stretch;
use crate::support::budget::Account;

/// The maximum number of stretches in a set.
const MAX_STRETCHES: usize = 4096;

/// Stretches in order, without overlap. If there is no room for one more, the closest ones are joined, so the set
/// never loses a time.
#[derive(Default)]
pub(super) struct Stretches(Intervals<Stretch>);

impl Stretches {
    /// The number of stretches for which there is always room.
    pub const FREE: usize = 2;

    /// Adds a stretch. `account` pays for more memory, if there is one.
    pub fn add(&mut self, new: Stretch, account: Option<&mut Account>) {
        let count = self.all().len();
        if count == self.0.capacity() {
            let is_paid = || account.is_some_and(|account| account.try_take(size_of_val(self.0.all())));
            if count == 0 || count < MAX_STRETCHES && is_paid() {
                self.0.reserve(count.max(Self::FREE));
            } else {
                self.halve();
            }
        }
        self.0.insert(new);
    }

    /// The stretches that share a time with another one.
    pub fn within(&self, stretch: Stretch) -> &[Stretch] {
        self.0.touching(&stretch)
    }

    pub fn all(&self) -> &[Stretch] {
        self.0.all()
    }

    /// The memory that an account has paid for, in bytes.
    pub fn paid(&self) -> usize {
        self.0.capacity().saturating_sub(Self::FREE) * size_of::<Stretch>()
    }

    /// Closes the shorter half of the spaces between the stretches, of which there are at least two.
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
        let (mut exact, mut small, mut expected) =
            (Stretches::default(), Stretches::default(), [false; 1000]);
        for round in 0..200 {
            let from = random.usize(..990);
            let to = from + random.usize(..10);
            expected[from..=to].fill(true);
            let stretch = Stretch { from: Time(from as i64), to: Time(to as i64) };
            exact.add(stretch, Some(&mut account));
            small.add(stretch, (round < 8).then_some(&mut account));
        }
        assert!(small.all().len() <= 8 && exact.all().len() > 8);
        for (time, is_in) in (0..).zip(expected) {
            let has = |set: &Stretches| !set.within(Stretch::at(Some(Time(time)))).is_empty();
            assert_eq!(has(&exact), is_in);
            assert!(has(&small) || !is_in);
        }
    }
}

//! Sweeps that take long without optimization. `cargo test` tries a sample of their cases, and
//! `cargo test -- --ignored` all the others.

use std::cell::{Cell, RefCell};

/// The sample has one in this many cases.
const ONE_IN: u32 = 16;

/// Which of the cases of a sweep are tried.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Portion {
    Sample,
    Rest,
}

/// Assigns each case to a portion. It does so at random, since nested loops would resonate with a fixed step.
/// The first case is always in the sample, so that no seed leaves that empty.
pub struct Sweep {
    portion: Portion,
    random: RefCell<fastrand::Rng>,
    is_first: Cell<bool>,
}

impl Sweep {
    pub fn new(portion: Portion) -> Sweep {
        Sweep {
            portion,
            random: RefCell::new(fastrand::Rng::with_seed(super::seed())),
            is_first: Cell::new(true),
        }
    }

    /// Returns the cases that belong to this portion. Both portions must make the same calls, so loops over the
    /// results must not be nested.
    pub fn of<T>(&self, cases: impl IntoIterator<Item = T>) -> Vec<T> {
        let mut random = self.random.borrow_mut();
        let mut chosen = Vec::new();
        for case in cases {
            let is_first = self.is_first.replace(false);
            let portion = if random.u32(..ONE_IN) == 0 || is_first { Portion::Sample } else { Portion::Rest };
            if portion == self.portion {
                chosen.push(case);
            }
        }
        chosen
    }

    /// Returns a generator for random cases. Each portion has its own, or else one would repeat the cases of
    /// the other.
    pub fn generator(&self) -> fastrand::Rng {
        match self.portion {
            Portion::Sample => fastrand::Rng::with_seed(super::seed()),
            Portion::Rest => fastrand::Rng::with_seed(!super::seed()),
        }
    }

    /// Returns a name for a file or folder that the other portion does not use, as both can run at the same
    /// time.
    pub fn own_name(&self, name: &str) -> String {
        format!("{name}-{:?}", self.portion)
    }
}

/// Makes the two tests of a function that takes a [`Sweep`].
macro_rules! sweep_tests {
    ($name:ident) => {
        mod $name {
            use $crate::common::sweep::{Portion, Sweep};

            #[test]
            fn in_a_sample() {
                super::$name(&Sweep::new(Portion::Sample));
            }

            #[test]
            #[ignore = "slow"]
            fn in_the_other_cases() {
                super::$name(&Sweep::new(Portion::Rest));
            }
        }
    };
}
pub(crate) use sweep_tests;

#[test]
fn each_case_is_in_exactly_one_portion() {
    let [sample, rest] = [Portion::Sample, Portion::Rest].map(|portion| {
        let sweep = Sweep::new(portion);
        [sweep.of(0..300), sweep.of(300..800)].concat()
    });
    assert!((25..75).contains(&sample.len()), "{}", sample.len());
    assert_eq!(sample[0], 0);
    let mut all = [sample, rest].concat();
    all.sort_unstable();
    assert_eq!(all, Vec::from_iter(0..800));
}

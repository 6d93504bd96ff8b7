//! Sweeps that take long without optimization. `cargo test` tries a sample of their cases, and
//! `cargo test -- --ignored` all the others. Sweeps with too many cases even for that are [thinned](thinning).

use std::cell::{Cell, RefCell};

use super::misses;

/// The sample has one in this many cases, unless the sweep says otherwise.
pub const ONE_IN: u32 = 16;

/// Returns `one_in`, the factor by which a sweep reduces its cases, or 1 with `KDISSECT_EXHAUSTIVE=1`.
pub fn thinning(one_in: u32) -> u32 {
    if std::env::var("KDISSECT_EXHAUSTIVE").is_ok_and(|value| value == "1") { 1 } else { one_in }
}

/// Which of the cases of a sweep are tried.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Portion {
    Sample,
    Rest,
    /// Both of the others, for a sweep that judges its cases together.
    Whole,
}

/// Assigns each case to a portion. It does so at random, since nested loops would resonate with a fixed step.
/// The first case is always in the sample, so that no seed leaves that empty.
pub struct Sweep {
    portion: Portion,
    one_in: u32,
    random: RefCell<fastrand::Rng>,
    is_first: Cell<bool>,
}

impl Sweep {
    pub fn new(portion: Portion, one_in: u32) -> Sweep {
        Sweep {
            portion,
            one_in,
            random: RefCell::new(fastrand::Rng::with_seed(super::seed())),
            is_first: Cell::new(true),
        }
    }

    pub fn whole() -> Sweep {
        Sweep::new(Portion::Whole, 1)
    }

    /// Whether it has all cases. A sample is too small for a floor.
    pub fn is_whole(&self) -> bool {
        self.portion == Portion::Whole
    }

    /// Assigns the next case, and returns whether it belongs to this portion.
    pub fn takes_next(&self) -> bool {
        let is_first = self.is_first.replace(false);
        let is_in_sample = self.random.borrow_mut().u32(..self.one_in) == 0 || is_first;
        match self.portion {
            Portion::Sample => is_in_sample,
            Portion::Rest => !is_in_sample,
            Portion::Whole => true,
        }
    }

    /// Returns the cases that belong to this portion. Both portions must make the same calls, so loops over the
    /// results must not be nested.
    pub fn of<T>(&self, cases: impl IntoIterator<Item = T>) -> Vec<T> {
        let mut cases = Vec::from_iter(cases);
        cases.retain(|_| self.takes_next());
        cases
    }

    /// Like [`Sweep::of`], for cases that are first [thinned](thinning) to one in `one_in`. The seed decides which.
    pub fn thinned<T>(&self, one_in: u32, cases: impl IntoIterator<Item = T>) -> Vec<T> {
        let mut cases = Vec::from_iter(cases);
        self.random.borrow_mut().shuffle(&mut cases);
        cases.truncate(cases.len().div_ceil(thinning(one_in) as usize));
        self.of(cases)
    }

    /// Returns a generator for random cases. Each portion has its own, or else one would repeat the cases of
    /// the other.
    pub fn generator(&self) -> fastrand::Rng {
        match self.portion {
            Portion::Sample | Portion::Whole => fastrand::Rng::with_seed(super::seed()),
            Portion::Rest => fastrand::Rng::with_seed(!super::seed()),
        }
    }

    /// Checks the misses against the list of the whole sweep. A sample must have none that the list lacks.
    #[track_caller]
    pub fn assert_known(&self, list: &str, missed: &[String]) {
        if self.is_whole() {
            misses::assert_known(list, missed);
        } else {
            misses::assert_listed(list, missed);
        }
    }

    /// Like [`Sweep::assert_known`], for cases that depend on the seed.
    #[track_caller]
    pub fn assert_known_for_default_seed(&self, list: &str, missed: &[String]) {
        if super::seed() == super::DEFAULT_SEED {
            self.assert_known(list, missed);
        }
    }

    /// Returns a name for a file or folder that the other portion does not use, as both can run at the same
    /// time.
    pub fn own_name(&self, name: &str) -> String {
        format!("{name}-{:?}", self.portion)
    }
}

/// Makes the two tests of a function that takes a [`Sweep`]. `one_in` sets the share of the cases in the sample.
macro_rules! sweep_tests {
    ($name:ident) => {
        $crate::common::sweep::sweep_tests!($name, one_in = $crate::common::sweep::ONE_IN);
    };
    ($name:ident, one_in = $one_in:expr) => {
        $crate::common::sweep::sweep_tests!(@tests $name, $one_in, in_the_other_cases: Rest);
    };
    (@tests $name:ident, $one_in:expr, $slow_test:ident: $portion:ident) => {
        mod $name {
            use $crate::common::sweep::{Portion, Sweep};

            #[test]
            fn in_a_sample() {
                super::$name(&Sweep::new(Portion::Sample, $one_in));
            }

            #[test]
            #[ignore = "slow"]
            fn $slow_test() {
                super::$name(&Sweep::new(Portion::$portion, $one_in));
            }
        }
    };
}
pub(crate) use sweep_tests;

/// Like [`sweep_tests`], for a function with a floor or a miss list. These need all cases in one test.
macro_rules! scored_sweep_tests {
    ($name:ident, one_in = $one_in:expr) => {
        $crate::common::sweep::sweep_tests!(@tests $name, $one_in, in_all_cases: Whole);
    };
}
pub(crate) use scored_sweep_tests;

#[test]
fn each_case_is_in_exactly_one_portion() {
    let [sample, rest] = [Portion::Sample, Portion::Rest].map(|portion| {
        let sweep = Sweep::new(portion, ONE_IN);
        [sweep.of(0..300), sweep.of(300..800)].concat()
    });
    assert!((25..75).contains(&sample.len()), "{}", sample.len());
    assert_eq!(sample[0], 0);
    let mut all = [sample, rest].concat();
    all.sort_unstable();
    assert_eq!(all, Vec::from_iter(0..800));
}

#[test]
fn both_portions_are_thinned_alike() {
    let portions = [Portion::Sample, Portion::Rest].map(|portion| Sweep::new(portion, 4).thinned(10, 0..800));
    let count = 800 / thinning(10) as usize;
    assert_eq!(portions.concat().len(), count);
    assert_eq!(std::collections::BTreeSet::from_iter(portions.concat()).len(), count);
}

//! Sweeps that take long without optimization. Each change tries a sample of their cases, and
//! `.ci/run long` all the others. Sweeps with too many cases even for that are [thinned](thinning).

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
#[derive(Clone)]
pub struct Sweep {
    portion: Portion,
    one_in: u32,
    random: RefCell<fastrand::Rng>,
    /// The number of cases that were assigned.
    cases: Cell<usize>,
    thinned_by: u32,
    seed: u64,
}

impl Sweep {
    pub fn new(portion: Portion, one_in: u32) -> Sweep {
        let seed = super::seed();
        Sweep {
            portion,
            one_in,
            random: RefCell::new(fastrand::Rng::with_seed(seed)),
            cases: Cell::new(0),
            thinned_by: 1,
            seed,
        }
    }

    pub fn whole() -> Sweep {
        Sweep::new(Portion::Whole, 1)
    }

    /// Keeps only about one in `factor` of the cases, unless the run is [exhaustive](thinning).
    ///
    /// A part of a scored sweep is judged by its miss list alone. So it stays whole with another seed, for which there
    /// is no list, and while the list is rewritten.
    pub fn thinned_by(self, factor: u32) -> Sweep {
        let has_list = self.seed == super::DEFAULT_SEED && !misses::is_overwriting();
        let stays_whole = self.portion == Portion::Whole && !has_list;
        Sweep { thinned_by: if stays_whole { 1 } else { thinning(factor) }, ..self }
    }

    /// Whether it has all cases. A part is too small for a floor.
    pub fn is_whole(&self) -> bool {
        self.portion == Portion::Whole && self.thinned_by == 1
    }

    /// Assigns the next case, and returns whether it belongs to this portion.
    pub fn takes_next(&self) -> bool {
        self.is_next_in_portion() && self.remains(&self.cases.get().to_string())
    }

    /// Like [`Sweep::takes_next`], for a case that can share its name in a miss list with others. These are thinned
    /// together, so that a new miss cannot pass for a known one that was left out.
    pub fn takes_named(&self, case: &str) -> bool {
        self.is_next_in_portion() && self.remains(case)
    }

    /// Whether a case remains after the thinning. Only its name and the seed decide.
    fn remains(&self, case: &str) -> bool {
        let seed = self.seed ^ u64::from(crc32fast::hash(case.as_bytes()));
        fastrand::Rng::with_seed(seed).u32(..self.thinned_by) == 0
    }

    fn is_next_in_portion(&self) -> bool {
        let is_first = self.cases.replace(self.cases.get() + 1) == 0;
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

    /// Checks the misses against the list of the whole sweep. A part must have none that the list lacks.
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

/// Makes the two tests of a function that takes a [`Sweep`]. `one_in` sets the share of the cases in the sample, and
/// `thinned_by` [thins](Sweep::thinned_by) the other test. An `#[ignore]` before the name applies to the sample.
macro_rules! sweep_tests {
    ($(#[$ignore:meta])? $name:ident) => {
        $crate::common::sweep::sweep_tests!($(#[$ignore])? $name, one_in = $crate::common::sweep::ONE_IN);
    };
    ($(#[$ignore:meta])? $name:ident, one_in = $one_in:expr $(, thinned_by = $factor:expr)?) => {
        $crate::common::sweep::sweep_tests!(
            @tests $(#[$ignore])? $name, $one_in, in_the_other_cases: Rest $(, $factor)?
        );
    };
    (@tests $(#[$ignore:meta])? $name:ident, $one_in:expr, $slow_test:ident: $portion:ident $(, $factor:expr)?) => {
        mod $name {
            use $crate::common::sweep::{Portion, Sweep};

            #[test]
            $(#[$ignore])?
            fn in_a_sample() {
                super::$name(&Sweep::new(Portion::Sample, $one_in));
            }

            #[test]
            #[ignore = "slow"]
            fn $slow_test() {
                super::$name(&Sweep::new(Portion::$portion, $one_in)$(.thinned_by($factor))?);
            }
        }
    };
}
pub(crate) use sweep_tests;

/// Like [`sweep_tests`], for a function with a floor or a miss list. These need all cases in one test. A sweep with a
/// floor but no miss list must not be thinned, since nothing would judge its part.
macro_rules! scored_sweep_tests {
    ($(#[$ignore:meta])? $name:ident, one_in = $one_in:expr $(, thinned_by = $factor:expr)?) => {
        $crate::common::sweep::sweep_tests!(@tests $(#[$ignore])? $name, $one_in, in_all_cases: Whole $(, $factor)?);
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

#[test]
fn a_thinned_sweep_keeps_its_share_and_all_cases_of_a_name() {
    let sweep = Sweep::new(Portion::Rest, u32::MAX).thinned_by(4);
    let share = 4000 / thinning(4) as usize;
    assert!(sweep.of(0..4000).len().abs_diff(share) < 200);
    let taken = || Vec::from_iter((0..4000).filter(|case| sweep.takes_named(&format!("case {case}"))));
    assert!(taken().len().abs_diff(share) < 200);
    assert_eq!(taken(), taken());
}

//! The valid bytes around a mistake do not keep it from being found.

use super::grown::{Grown, recipes};
use super::other_content::diagnosis;
use crate::common;
use crate::common::sweep::{Sweep, scored_sweep_tests};

fn is_found(grown: &Grown) -> bool {
    let repair = diagnosis(grown.message, &grown.faulty).and_then(|found| found.repair.ok());
    repair.is_some_and(|repair| repair.repaired.bytes == grown.valid)
}

fn a_mistake_is_found_at_the_default_batch_size(sweep: &Sweep) {
    let recipes = sweep.of(recipes(common::seed()));
    let mut missed = Vec::new();
    for recipe in &recipes {
        let large = recipe(16 << 10);
        if !is_found(&large) && is_found(&recipe(0)) {
            missed.push(large.name);
        }
    }
    sweep.assert_known_for_default_seed("repairs/sizes", &missed);
    assert!(missed.len() <= 4, "{missed:#?}");
}
scored_sweep_tests!(a_mistake_is_found_at_the_default_batch_size, one_in = 40);

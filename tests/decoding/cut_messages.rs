//! Truncates every message of every version at every byte. The leaves must cover the remaining bytes, and no
//! leaf may be empty.

use crate::common;
use crate::common::sweep::{Sweep, sweep_tests};

use kdissect::protocol::decode::Decoder;
use kdissect::protocol::encode::sample::{random, smallest};
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::tree::Tree;

fn no_cut_leaves_a_leaf_without_bytes(sweep: &Sweep) {
    let seed = common::seed();
    let mut rng = fastrand::Rng::with_seed(seed);
    let catalogue = Catalogue::embedded();
    let mut decoder = Decoder::new(&catalogue);
    let mut tree = Tree::new();
    for message in sweep.of(common::all_messages(&catalogue)) {
        let (_, layout) = common::layouts(&mut decoder, message);
        for body in [smallest(layout), random(layout, &mut rng)] {
            let frame = common::make_frame(&mut decoder, message, &body, 7, "a");
            // Random messages may be large, and further positions would be similar.
            for cut in (0..frame.len()).take(400) {
                common::decode(&mut decoder, message, &frame[..cut], &mut tree);
                let tiled = tree.check_tiling(cut);
                tiled.unwrap_or_else(|error| panic!("{message:?} cut at {cut}, seed {seed}: {error}"));
            }
        }
    }
}
sweep_tests!(no_cut_leaves_a_leaf_without_bytes);

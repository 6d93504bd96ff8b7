//! A capture that names a topic id late is read again, and nothing counts twice.
//!
//! It is made by `cargo run --example make_capture -- 1M FILE --seed 1 --mixed`.

use serde_json::Value as Json;

use crate::common::program::{Run, kdissect};

#[test]
fn a_second_reading_changes_no_total_and_repeats_no_note() {
    let capture = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/analysis/late_names.pcap.zst");
    let stats = ["stats", "--format", "json", "--by", "api,broker", "--interval", "1s"];
    let (twice, once) = (
        kdissect(stats).arg(capture).run(),
        kdissect(stats).arg("-").run_with(&std::fs::read(capture).unwrap()),
    );
    assert_eq!(twice.errors, once.errors);
    let [twice, once] = [twice, once].map(|ran| serde_json::from_slice::<Json>(&ran.bytes).unwrap());
    assert_eq!((&twice["apis"], &twice["timeline"]), (&once["apis"], &once["timeline"]));
    // The first offer to start again comes after 2048 messages.
    assert!(twice["brokers"][0]["requests"].as_u64() > Some(1100));
}

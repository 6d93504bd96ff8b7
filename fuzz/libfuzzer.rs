//! Runs one of the functions in `tests/fuzz/entries/` under libFuzzer. `fuzz/run.sh` builds and starts it.

#![no_main]

#[path = "../tests/fuzz/entries/mod.rs"]
mod entries;
#[path = "../tests/fuzz/seeds.rs"]
mod seeds;

use std::path::Path;
use std::sync::LazyLock;

const REPOSITORY: &str = env!("CARGO_MANIFEST_DIR");

static ENTRY: LazyLock<String> =
    LazyLock::new(|| std::env::var("KDISSECT_FUZZ").expect("KDISSECT_FUZZ names the function"));

/// Writes the initial inputs to the directory in `KDISSECT_FUZZ_SEEDS`, if that is set.
fn write_seeds() {
    let Some(folder) = std::env::var_os("KDISSECT_FUZZ_SEEDS") else { return };
    for (number, seed) in seeds::of(&ENTRY, &mut fastrand::Rng::with_seed(1)).iter().enumerate() {
        let path = Path::new(&folder).join(format!("seed-{number}"));
        std::fs::write(&path, seed).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    }
}

libfuzzer_sys::fuzz_target!(init: write_seeds(), |input: &[u8]| entries::run(&ENTRY, input));

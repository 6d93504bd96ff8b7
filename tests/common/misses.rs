//! Exact lists of the cases that a heuristic is known to miss. With a floor in percent alone, one failure
//! could replace another.
//!
//! Each list is a file in `tests/misses` with a line for each case. A test without a file must miss nothing.
//! `TRYCMD=overwrite` rewrites the files, so tests also keep a floor, which limits what can be accepted that
//! way.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

/// Checks that the missed cases, in any order, are exactly those in `tests/misses/{list}.txt`.
#[track_caller]
pub fn assert_known(list: &str, missed: &[String]) {
    let path = path_of(list);
    let found = listing(missed);
    if is_overwriting() {
        overwrite(&path, &found);
    }
    let known = read(&path);
    let changes = changes(&known, &found);
    assert!(
        changes.is_empty(),
        "the misses differ from {}; to accept them, run this test with TRYCMD=overwrite\n{}",
        path.display(),
        changes.join("\n")
    );
}

/// Checks the misses of a test whose cases depend on [`super::seed`]. The list is that of the default seed,
/// so with another one, only the floor of the test applies.
#[track_caller]
pub fn assert_known_for_default_seed(list: &str, missed: &[String]) {
    if super::seed() == super::DEFAULT_SEED {
        assert_known(list, missed);
    }
}

/// Checks that the misses of a sample are in the list of all cases. Only the test of all cases rewrites that list.
#[track_caller]
pub fn assert_listed(list: &str, missed: &[String]) {
    let path = path_of(list);
    let new = unlisted(&read(&path), missed);
    assert!(new.is_empty(), "new misses that {} lacks: {new:#?}", path.display());
}

pub fn is_overwriting() -> bool {
    std::env::var("TRYCMD").is_ok_and(|mode| mode == "overwrite")
}

fn path_of(list: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/misses/{list}.txt"))
}

fn read(path: &Path) -> String {
    if path.exists() { fs::read_to_string(path).unwrap() } else { String::new() }
}

/// Returns the cases that are missed more often than a listing says.
fn unlisted<'m>(known: &str, missed: &'m [String]) -> Vec<&'m str> {
    let mut allowed = BTreeMap::<&str, usize>::new();
    for line in known.lines() {
        let counted = line.strip_suffix(" times)").and_then(|line| line.rsplit_once(" ("));
        let (case, count) = counted.unwrap_or((line, "1"));
        allowed.insert(case, count.parse().unwrap());
    }
    let mut new = Vec::new();
    for case in missed {
        match allowed.get_mut(case.as_str()) {
            Some(left) if *left > 0 => *left -= 1,
            _ => new.push(case.as_str()),
        }
    }
    new
}

/// Returns a sorted line for each case. Cases with the same name share one, which counts them.
fn listing(missed: &[String]) -> String {
    let mut counts = BTreeMap::<&str, usize>::new();
    for case in missed {
        assert!(!case.is_empty() && !case.contains('\n'), "the name of a case must be one line: {case:?}");
        *counts.entry(case).or_default() += 1;
    }
    let line =
        |(case, count)| if count == 1 { format!("{case}\n") } else { format!("{case} ({count} times)\n") };
    counts.into_iter().map(line).collect()
}

/// Describes each line that only one of two listings has.
fn changes(known: &str, found: &str) -> Vec<String> {
    let known = BTreeSet::from_iter(known.lines());
    let found = BTreeSet::from_iter(found.lines());
    let new = found.difference(&known).map(|case| format!("new miss: {case}"));
    let obsolete = known.difference(&found).map(|case| format!("no longer missed: {case}"));
    new.chain(obsolete).collect()
}

fn overwrite(path: &Path, listing: &str) {
    if !listing.is_empty() {
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, listing).unwrap();
    } else if path.exists() {
        fs::remove_file(path).unwrap();
    }
}

#[test]
fn one_miss_cannot_replace_another() {
    let compare = |missed: &[&str]| {
        let missed = Vec::from_iter(missed.iter().copied().map(String::from));
        changes("Fetch\nProduce (2 times)\n", &listing(&missed))
    };
    assert!(compare(&["Produce", "Fetch", "Produce"]).is_empty());
    assert_eq!(
        compare(&["Produce", "Metadata", "Produce"]),
        ["new miss: Metadata", "no longer missed: Fetch"]
    );
    assert_eq!(compare(&["Produce", "Produce"]), ["no longer missed: Fetch"]);
    assert_eq!(compare(&["Produce", "Fetch"]), ["new miss: Produce", "no longer missed: Produce (2 times)"]);
}

#[test]
fn a_sample_may_lack_a_miss_but_not_add_one() {
    let missed = ["Produce", "Produce", "Produce", "Metadata"].map(String::from);
    assert!(unlisted("Fetch\nProduce (2 times)\n", &missed[..2]).is_empty());
    assert_eq!(unlisted("Fetch\nProduce (2 times)\n", &missed), ["Produce", "Metadata"]);
}

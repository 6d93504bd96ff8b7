//! `--replace` deletes only rows that the new export has again, and one command doubles no rows.

use std::fs;

use super::earlier_inputs::{DataSet, STEP};
use crate::common::conversation::produce;
use crate::common::program::{Run, kdissect};
use crate::common::seed;
use crate::common::sweep::{Sweep, sweep_tests};

const FIRST_SEGMENT: &str = "00000000000000000000.log";

/// Also has files of frames, and a partition as it grows, is compacted and loses its first segment.
fn with_all_inputs() -> DataSet {
    let set = DataSet::new();
    set.capture("sparse", 9092, [9, 12, 13, 14, 15].map(|step| step * STEP));
    for (name, ids) in [("x", 1..3), ("x2", 1..5), ("y", 11..14), ("y2", 11..16)] {
        set.frames(name, ids);
    }
    for (name, offsets) in [
        ("mon/t-0/0", &[0, 1, 2, 3][..]),
        ("tue/t-0/0", &[0, 1, 2, 3, 4, 5]),
        ("tue/t-0/6", &[6, 7]),
        ("compacted/t-0/0", &[0, 3, 4, 5, 6, 7]),
        ("retained/t-0/6", &[6, 7, 8]),
        ("cleaning/t-0/0", &[1, 3]),
        ("mon/t-1/0", &[0, 1]),
    ] {
        set.segment(name, offsets.iter().copied());
    }
    let deleted = set.path(&format!("cleaning/t-0/{FIRST_SEGMENT}.deleted"));
    fs::copy(set.path(&format!("mon/t-0/{FIRST_SEGMENT}")), deleted).unwrap();
    set
}

/// The inputs of each kind, and filters for them.
const KINDS: [(&[&str], &[&str]); 3] = [
    (
        &[
            "a", "b", "c", "c2", "a c", "a b", "b c2", "abc", "sparse", "other", "c other", "<a", "<abc",
            "<c2",
        ],
        &["--to 30m", "--from 30m", "--first 3", "--connection 2", "--grep 8000", "--topic typo"],
    ),
    (
        &["x", "x2", "y", "y2", "x y", "x2 y", "y x2", "x x2", "y2 y", "x x"],
        &["--message 3-", "--first 3", "--grep e-1"],
    ),
    (
        &[
            "mon/t-0",
            "tue/t-0",
            "compacted/t-0",
            "retained/t-0",
            "cleaning/t-0",
            "mon/t-1 tue/t-0",
            "mon/t-0 tue/t-0",
        ],
        &["--where record.offset<3", "--where record.offset>1"],
    ),
];

fn no_order_of_exports_loses_or_doubles_a_row(sweep: &Sweep) {
    for case in sweep.of(0..90) {
        let mut random = fastrand::Rng::with_seed(seed().wrapping_add(case));
        let (inputs, filters) = KINDS[case as usize % KINDS.len()];
        let usual = *random.choice(filters).unwrap();
        let set = with_all_inputs();
        let mut history = Vec::new();
        for _ in 0..6 {
            let input = *random.choice(inputs).unwrap();
            let other = *random.choice(filters).unwrap();
            let filter = random.choice(["", "", usual, usual, other]).unwrap();
            let wider = random.choice(["", "", "--whole-messages"]).unwrap();
            let replace = random.choice(["", "--replace"]).unwrap();
            let line =
                Vec::from_iter(format!("{input} {filter} {wider} {replace}").split_whitespace()).join(" ");
            history.push(line.clone());
            // This also fails for a row that is there twice.
            let before = set.values();
            let ran = set.export(&line);
            let between = set.values();
            if ran.status == 2 && replace.is_empty() && !input.starts_with('<') {
                let replaced = set.export(&format!("{line} --replace"));
                let is_advised = ran.errors.contains("pass --replace");
                assert_eq!(
                    replaced.status == 0,
                    is_advised,
                    "{history:?}: {}{}",
                    ran.errors,
                    replaced.errors
                );
                if !is_advised && ran.errors.contains("leave out") {
                    let named = ran.errors.split_once("doubled by ").unwrap().1.split_once(':').unwrap().0;
                    let rest = Vec::from_iter(
                        line.split(' ').filter(|word| named.split(", ").all(|name| name != *word)),
                    );
                    // A refusal names the segments of a directory.
                    if !input.contains('/') {
                        assert_eq!(set.export(&rest.join(" ")).status, 0, "{history:?}: {}", ran.errors);
                    }
                }
            }
            assert!(
                before.is_subset(&between) && between.is_subset(&set.values()),
                "{history:?}: {}",
                ran.errors
            );
        }
    }
}
sweep_tests!(no_order_of_exports_loses_or_doubles_a_row);

#[test]
fn another_filter_replaces_nothing_and_is_not_advised_to() {
    let set = DataSet::new();
    set.expect(&[("c --from 30m", 0, 2)]);
    for line in ["c --to 50m", "c2 --first 7", "b c --from 30m"] {
        let said = set.expect(&[(&format!("{line} --replace"), 2, 2), (line, 2, 2)]);
        assert!(said.contains("a new directory") && !said.contains("--replace"), "{line}: {said}");
    }
    for (line, before, after) in [("c2 --from 30m --exact-values", 2, 4), ("b c2", 4, 10)] {
        assert!(set.expect(&[(line, 2, before)]).contains("pass --replace"), "{line}");
        set.expect(&[(&format!("{line} --replace"), 0, after)]);
    }
}

#[test]
fn a_filter_by_numbers_replaces_only_if_they_stay() {
    let said =
        DataSet::new().expect(&[("a --connection 2", 0, 1), ("a other --connection 2 --replace", 2, 1)]);
    assert!(said.contains("by numbers"), "{said}");
    DataSet::new().expect(&[("a --message 3-", 0, 2), ("a b --message 3- --replace", 0, 6)]);
    with_all_inputs().expect(&[("x y --message 1,3", 0, 2), ("x2 y --message 1,3 --replace", 2, 2)]);
}

#[test]
fn whole_messages_widen_a_filter_also_in_a_record_without_its_hash() {
    for has_hash in [true, false] {
        let set = DataSet::new();
        set.expect(&[("c --from 30m", 0, 2)]);
        set.edit_records(|record| record.retain(|key, _| has_hash || key != "filters"));
        set.expect(&[("c2 --from 10m --replace", 2, 2), ("c2 --from 30m --whole-messages --replace", 0, 4)]);
        set.expect(&[("c2 b --from 30m --replace", 2, 4)]);
    }
    // A message fails this condition if any of its rows does.
    let negated = "--where !(partition==7)";
    DataSet::new().expect(&[
        (&format!("c {negated}"), 0, 4),
        (&format!("c2 {negated} --whole-messages --replace"), 2, 4),
    ]);
}

#[test]
fn a_longer_capture_without_some_earlier_messages_replaces_nothing() {
    with_all_inputs().expect(&[("c", 0, 4), ("sparse --replace", 2, 4), ("c2 --replace", 0, 6)]);
}

#[test]
fn a_segment_replaces_only_its_own_start() {
    let set = with_all_inputs();
    let said = set.expect(&[("mon/t-0", 0, 4), ("compacted/t-0 --replace", 2, 4), ("compacted/t-0", 2, 4)]);
    assert!(said.contains("a new directory") && !said.contains("--replace"), "{said}");
    set.expect(&[("tue/t-0 --replace", 0, 8)]);

    let set = with_all_inputs();
    set.expect(&[("mon/t-0", 0, 4)]);
    set.edit_records(|record| _ = record["inputExtents"][0].as_object_mut().unwrap().remove("frames"));
    let said = set.expect(&[("mon/t-0", 0, 4), ("tue/t-0 --replace", 2, 4)]);
    assert!(said.contains("without a checksum"), "{said}");

    // The broker is writing the last batch.
    let set = with_all_inputs();
    let path = set.path(&format!("mon/t-0/{FIRST_SEGMENT}"));
    let bytes = fs::read(&path).unwrap();
    fs::write(&path, &bytes[..bytes.len() - 30]).unwrap();
    set.expect(&[("mon/t-0", 1, 3), ("tue/t-0 --replace", 0, 8)]);
}

#[test]
fn a_file_of_frames_is_refused_beside_one_that_starts_with_it() {
    let set = with_all_inputs();
    for line in ["x x2", "x2 y x"] {
        assert!(set.expect(&[(line, 2, 0)]).contains("by x: it is the start of x2"), "{line}");
    }
    set.frames("long", 1..1100);
    set.frames("longer", 1..1200);
    assert!(set.expect(&[("longer long", 2, 0)]).contains("by long: it begins with the same messages"));
    set.expect(&[("x x", 2, 0), ("<x x2", 2, 0)]);

    let first = fs::read(set.path("x")).unwrap();
    fs::write(set.path("forked"), [first.clone(), produce(9, 0, &["other"])].concat()).unwrap();
    assert_eq!(set.export("x2 forked").status, 0);

    let set = with_all_inputs();
    let flows = [1, 2].map(|port| format!("010.000.000.001.4000{port}-010.000.000.002.09092"));
    fs::write(set.path(&flows[0]), first).unwrap();
    fs::copy(set.path("x2"), set.path(&flows[1])).unwrap();
    assert_eq!(set.export(&flows.join(" ")).status, 0);
}

#[test]
fn a_deleted_segment_is_skipped_only_if_a_live_one_has_its_offsets() {
    let set = with_all_inputs();
    let both = format!("cleaning/t-0/{FIRST_SEGMENT} cleaning/t-0/{FIRST_SEGMENT}.deleted");
    let said = set.expect(&[(&both, 2, 0), ("cleaning/t-0", 0, 2)]);
    assert_eq!(said.matches(".log.deleted: note: skipped").count(), 1, "{said}");
    let listed = kdissect(["list", "-f", "%o"]).arg(set.path("cleaning/t-0")).run();
    assert_eq!((listed.status, listed.text().lines().count()), (0, 2));

    let set = with_all_inputs();
    let first = set.path(&format!("tue/t-0/{FIRST_SEGMENT}"));
    fs::rename(&first, first.with_extension("log.deleted")).unwrap();
    assert!(!set.expect(&[("tue/t-0", 0, 8)]).contains("skipped"));
}

#[test]
fn segments_outside_of_their_directories_are_replicas_only_with_the_same_batch() {
    let set = DataSet::new();
    for (name, offsets) in
        [("one/0", 0..6), ("two/0", 0..4), ("copy/one/2", 2..4), ("t-0/0", 0..3), ("copy/t-0/1", 1..2)]
    {
        set.segment(name, offsets);
    }
    fs::rename(set.path("copy/t-0"), set.path("loose")).unwrap();
    for line in ["one copy/one", "copy/one one", "one one", "t-0 loose", "loose t-0"] {
        assert!(set.expect(&[(line, 2, 0)]).contains("has records of"), "{line}");
    }
    set.expect(&[("one two t-0", 0, 13), ("one two t-0", 0, 13)]);
}

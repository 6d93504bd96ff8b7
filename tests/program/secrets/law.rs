//! The law of the mask: if other bytes under it give the same reading, diagnosis and mask, the output is the same.

use std::ops::Range;

use kdissect::capture::diagnosis::Hints;
use kdissect::input::conversation::Wanted;
use kdissect::input::frame_stream::FrameStream;
use kdissect::input::frames::Frames;
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::layout::Kind;
use kdissect::protocol::tree::Tree;

use super::messages::{oldest_and_newest, planted};
use crate::common::mistakes::{Mistake, fields};
use crate::common::program::{Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};
use crate::common::{self, catalogue};

/// What an input is taken for, without its values.
#[derive(PartialEq, Default)]
struct Reading {
    structure: String,
    mask: Vec<Range<usize>>,
    has_checksum: bool,
}

fn reading(input: &[u8]) -> Reading {
    let (mut decoder, mut tree) = (Decoder::new(catalogue()), Tree::new());
    let mut stream = FrameStream::in_memory(input);
    let mut frames = Frames::new(Wanted::Any).with_parts();
    let mut reading = Reading::default();
    let mut start = 0;
    while let Some((found, _)) = frames.read(&mut stream, &mut decoder, &mut tree).unwrap() {
        let errors = Vec::from_iter(tree.diagnostics.iter().map(|found| std::mem::discriminant(&found.kind)));
        let others =
            Vec::from_iter(found.reason.candidates().iter().map(|other| (other.api_key, other.version)));
        let notes = found.notes(catalogue(), false);
        reading.structure += &format!("{:?} {errors:?} {others:?} {notes:?}", tree.nodes);
        let diagnosis = Hints::default().diagnose_frame(catalogue(), &found.suspect(&tree), found.is_unsized);
        for repair in diagnosis.iter().flat_map(|diagnosis| diagnosis.suggestions()) {
            let edits = Vec::from_iter(repair.edits.iter().map(|edit| (&edit.written, &edit.meant)));
            let paths = Vec::from_iter(repair.faults.iter().map(|fault| &fault.path));
            reading.structure +=
                &format!("{edits:?} {paths:?} {} {:?}", repair.is_sure, repair.hidden(false));
        }
        let mask = tree.secret_ranges(found.frame.bytes).into_iter();
        reading.mask.extend(mask.map(|range| start + range.start..start + range.end));
        reading.has_checksum |= tree.nodes.iter().any(|node| node.kind() == Kind::Batch);
        start += found.frame.bytes.len();
    }
    reading
}

/// The input with other letters under its mask.
fn with_other_secrets(input: &[u8], mask: &[Range<usize>]) -> Vec<u8> {
    let mut other = input.to_vec();
    for at in mask.iter().cloned().flatten() {
        if matches!(other[at], b'A'..=b'Y' | b'a'..=b'y') {
            other[at] += 1;
        }
    }
    other
}

fn no_output_depends_on_masked_bytes(sweep: &Sweep) {
    let mut random = fastrand::Rng::with_seed(common::seed());
    let (mut decoder, mut tree) = (Decoder::new(catalogue()), Tree::new());
    let mut inputs = Vec::new();
    for planted in oldest_and_newest(planted(&mut decoder, false)) {
        common::decode(&mut decoder, planted.message, &planted.frame, &mut tree);
        for node in fields(&tree) {
            for mistake in Mistake::ALL.into_iter().filter(|mistake| mistake.applies_to(&node)) {
                let frame = mistake.apply(&planted.frame, &node, &mut random);
                let before = if random.bool() { &planted.before[..] } else { &[] };
                let name = format!("{}, {mistake:?} at {}", planted.name, node.start());
                inputs.push((name, [before, &frame].concat()));
            }
        }
    }
    let mut compared = 0;
    for (name, input) in sweep.of(inputs) {
        let read = reading(&input);
        let other = with_other_secrets(&input, &read.mask);
        if other == input || read.has_checksum || reading(&other) != read {
            continue;
        }
        compared += 1;
        for options in ["--full-values", "--format json", "--repair=guess --view annotated"] {
            let [one, two] = [&input, &other].map(|input| {
                let ran = kdissect(options.split(' ')).arg("-").run_with(input);
                format!("{}{}", ran.text(), ran.errors)
            });
            let differing = one.lines().zip(two.lines()).find(|(one, two)| one != two);
            assert_eq!(differing, None, "{name}, {options}: {input:02x?}");
        }
    }
    assert!(compared > 0);
}
sweep_tests!(
    #[ignore = "takes seconds"]
    no_output_depends_on_masked_bytes,
    one_in = 1000,
    thinned_by = 8
);

#[test]
fn the_length_of_a_token_is_diagnosed_and_only_the_token_is_hidden() {
    let login = b"\0\0\0\x21\0\x24\0\x02\0\0\0\x07\0\x04shop\0\x10\0ann\0Zq7xWv9Kj3R\0";
    let ran = kdissect(["-"]).run_with(login);
    let all = format!("{}{}", ran.text(), ran.errors);
    assert!(all.contains("SaslAuthenticateRequest") && all.contains("the length of AuthBytes"), "{all}");
    assert!(
        all.contains("\"shop\"") && all.contains("10 00 61 6e 6e 00 ** **") && !all.contains("Zq7x"),
        "{all}"
    );
    assert!(kdissect(["--show-secrets", "-"]).run_with(login).text().contains("Zq7x"));
}

#[test]
fn bytes_that_begin_within_a_token_are_hidden() {
    let ran = kdissect(["--full-values", "-"]).run_with(b"Wv9Kj3RyZq7x5Tm8\x01\x01\0\0\0\x06\0\0\0\x07\0\0");
    let all = format!("{}{}", ran.text(), ran.errors);
    assert!(all.contains("** ** 01 01") || all.contains("01 01 00 00 00 06"), "{all}");
    assert!(!all.contains("Wv9K") && !all.contains("5a 71") && !all.contains("1467365707"), "{all}");
}

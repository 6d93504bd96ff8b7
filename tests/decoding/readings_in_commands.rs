//! Every command that takes frames reads the same bytes as the same thing.

use std::fs;

use crate::common;
use crate::common::program::{Ran, Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};

fn sample(name: &str) -> Vec<u8> {
    fs::read(common::samples().join(name)).unwrap()
}

fn run(arguments: &str, input: &[u8]) -> Ran {
    kdissect(arguments.split_whitespace()).arg("-").run_with(input)
}

fn hex(bytes: &[u8]) -> Vec<u8> {
    kdissect::protocol::codec::hex::digits(bytes).into_bytes()
}

fn check_list_and_diff_take_what_the_main_command_takes(sweep: &Sweep) {
    let frame = sample("metadata_request_v12.bin");
    let body = &frame[15 + usize::from(frame[13])..];
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("a.txt");
    for (options, bytes, note) in sweep.of([
        ("", &frame[4..], Some("missing size field")),
        ("--no-size", &frame[4..], None),
        ("--body --api Metadata --api-version 12", body, None),
        ("", body, Some("not a frame; shown as the request body of Metadata")),
    ]) {
        fs::write(&path, hex(bytes)).unwrap();
        let longer = hex(&[bytes, b"\x07"].concat());
        let diff = || {
            let mut diff = kdissect(format!("diff {options}").split_whitespace());
            diff.arg(&path).arg("-").run_with(&hex(bytes))
        };
        let [check, list] =
            ["check", "list"].map(|command| run(&format!("{command} {options}"), &hex(bytes)));
        assert!(list.text().contains("Metadata v1"), "{options}: {list:?}");
        let mut runs = vec![check, list, diff()];
        // To `diff`, a missing size field is a mistake.
        if note == Some("missing size field") {
            let ran = runs.pop().unwrap();
            assert!(ran.status == 1 && ran.text().contains("error: the size field is missing"), "{ran:?}");
        }
        for ran in runs {
            let all = ran.text().to_owned() + &ran.errors;
            assert_eq!(ran.status, 0, "{options}: {all}");
            assert!(note.map_or(!all.contains("note"), |note| all.contains(note)), "{options}: {all}");
        }
        // Too little shows what this body is if it does not end with the input.
        if options.is_empty() && bytes == body {
            continue;
        }
        let [check, list] = ["check", "list"].map(|command| run(&format!("{command} {options}"), &longer));
        assert!(check.text().contains("1 byte left after the body"), "{options}: {check:?}");
        assert!(list.status == 1 && list.text().contains("Metadata v1"), "{options}: {list:?}");
    }
}
sweep_tests!(
    #[ignore = "takes seconds"]
    check_list_and_diff_take_what_the_main_command_takes
);

fn a_damaged_batch_is_a_batch_for_every_command(sweep: &Sweep) {
    let segment = sample("orders-0/00000000000000000000.log");
    let mut batch =
        segment[..12 + u32::from_be_bytes(*segment[8..].first_chunk().unwrap()) as usize].to_vec();
    // Kafka would not write this record count, so it is not detected as a segment.
    batch[60] += 9;
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("a.txt");
    fs::write(&path, hex(&segment[..batch.len()])).unwrap();
    for start in sweep.of([0, 8, 12]) {
        let text = hex(&batch[start..]);
        let diff = kdissect(["diff"]).arg(&path).arg("-").run_with(&text);
        // It names the mistake, and not the checksum that only reveals it.
        let all = diff.text().to_owned() + &diff.errors;
        assert!(
            diff.status == 1 && all.contains("recordCount") && !all.contains("Response"),
            "{start}: {all}"
        );
        for ran in [run("--view tree", &text), run("check", &text), run("list", &text)] {
            let all = String::from_utf8_lossy(&ran.bytes).into_owned() + &ran.errors;
            assert!(
                ran.status == 1 && all.contains("checksum") && !all.contains("Response"),
                "{start}: {all}"
            );
        }
    }
}
sweep_tests!(
    #[ignore = "takes seconds"]
    a_damaged_batch_is_a_batch_for_every_command
);

#[test]
fn compressed_data_is_named_and_not_guessed_to_be_a_message() {
    for codec in kdissect::protocol::compression::Codec::ALL {
        let ran = run("--view tree", &hex(&codec.compress(b"ripe pears, ripe plums")));
        let (_, name) = ran.errors.split_once("look like").expect(&ran.errors);
        assert!(ran.status == 1 && name.contains(codec.name()), "{}", ran.errors);
        assert!(ran.text().lines().any(|line| line.starts_with("UnknownMessage")), "{ran:?}");
    }
}

#[test]
fn an_empty_input_is_an_error_whatever_it_is_said_to_be() {
    for command in ["check", "list"] {
        for options in ["--no-size", "--body --api Metadata --api-version 12"] {
            let ran = run(&format!("{command} {options}"), b"");
            assert!(ran.status == 2 && ran.errors.contains("empty input"), "{command} {options}: {ran:?}");
        }
    }
}

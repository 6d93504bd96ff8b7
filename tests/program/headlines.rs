//! The first line of a diagnosis says the mistake, and nothing says it in other words.

use kdissect::protocol::codec::hex::digits;

use crate::common::program::{Ran, Run, kdissect};
use crate::common::samples;

const WRONG_LENGTH: &str = "0000001d000c00000000000100026d6500106f72646572730000000700036d2d31";

fn sample(name: &str) -> Vec<u8> {
    std::fs::read(samples().join(name)).unwrap()
}

fn run(bytes: &[u8]) -> Ran {
    kdissect(["-"]).run_with(bytes)
}

/// The headline, whose lines are joined.
fn headline(ran: &Ran) -> String {
    let start = ran.text().find("error: ").unwrap_or_else(|| panic!("{ran:?}"));
    let text = ran.text()[start..].split_once("-->").unwrap().0;
    Vec::from_iter(text.split_whitespace()).join(" ")
}

#[test]
fn standard_error_repeats_the_headline() {
    let valid = sample("end_txn_request_v4.bin");
    for at in (3..valid.len()).step_by(4) {
        let mut flawed = valid.clone();
        flawed[at] ^= 0x20;
        let ran = run(&flawed);
        if ran.status == 1 {
            assert_eq!(ran.errors.matches(&headline(&ran)).count(), 1, "{}: {ran:?}", digits(&flawed));
        }
    }
    assert_eq!(run(&valid).errors, "");
}

#[test]
fn every_form_has_the_same_wording() {
    for command in ["--view=tree", "--view=annotated", "--format=json", "--format=html", "--repair", "check"]
    {
        let ran = kdissect([command, "--hex", WRONG_LENGTH]).run();
        let all = format!("{}{}", ran.text(), ran.errors);
        assert!(all.contains("should be 6") && !all.contains("should probably be"), "{command}: {all}");
    }
}

#[test]
#[ignore = "slow"]
fn a_truncated_frame_is_called_that() {
    let valid = sample("metadata_request_v12.bin");
    for len in (4..valid.len() - 4).step_by(5) {
        let line = headline(&run(&valid[..len]));
        let numbers = format!("after {} of the 77 bytes", len - 4);
        assert!(line.contains("truncated") && line.contains(&numbers), "{len}: {line}");
    }
    assert!(!kdissect(["--hex", WRONG_LENGTH]).run().text().contains("truncated"));
}

#[test]
fn an_unknown_key_or_version_is_marked_at_its_field() {
    for (name, at, value, cause, place) in [
        ("metadata_request_v12.bin", 5, 200, "unknown API key 200", "request_api_key at 0x0004"),
        ("metadata_request_v12.bin", 7, 99, "unknown Metadata version 99", "request_api_version at 0x0006"),
        ("produce_request_v11.bin", 7, 14, "unknown Produce version 14", "request_api_version at 0x0006"),
    ] {
        let mut frame = sample(name);
        frame[at] = value;
        let ran = run(&frame);
        let marks = format!("| {}^^^^^\n", "   ".repeat(at - 1));
        assert!(headline(&ran).contains(cause), "{}", ran.text());
        assert!(ran.text().contains(place) && ran.text().contains(&marks), "{}", ran.text());
    }
}

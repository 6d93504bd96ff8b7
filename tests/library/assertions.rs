//! The strict assertion fails where `kdissect check` does.

use std::fs;
use std::panic::{AssertUnwindSafe, catch_unwind};

use kdissect::{Dissector, Message, dissect};

use crate::common::conversation::{produce, produced};
use crate::common::program::{Run, kdissect};
use crate::common::{files, shared};

fn passes(message: &Message) -> bool {
    catch_unwind(AssertUnwindSafe(|| message.assert_valid())).is_ok()
}

#[test]
fn a_guess_is_sound_but_not_valid() {
    let response = produced(70, &[6]);
    let guessed = dissect(&response).unwrap();
    guessed.assert_sound();
    assert!(guessed.is_guess() && !passes(&guessed));
    assert!(passes(&Dissector::default().response(&response, "Produce", 9).unwrap()));
    assert!(!passes(&Dissector::default().response(&response, "Produce", 8).unwrap()));
    for (id, is_valid) in [(70, true), (900_000, false)] {
        let mut dissector = Dissector::default();
        dissector.dissect(&produce(id, -1, &["cup"])).unwrap().assert_valid();
        assert_eq!(passes(&dissector.dissect(&response).unwrap()), is_valid);
    }
}

#[test]
fn a_forbidden_value_is_sound_but_not_valid() {
    let message = dissect(&produce(70, 2, &["cup"])).unwrap();
    message.assert_sound();
    assert!(!message.is_guess() && !passes(&message));
    assert_eq!(Vec::from_iter(message.diagnostics().filter_map(|found| found.rule())), ["acks"]);

    let valid = produce(70, 1, &["cup"]);
    let truncated = dissect(&valid[..valid.len() - 9]).unwrap();
    assert!(!passes(&truncated) && truncated.diagnostics().all(|found| found.rule().is_none()));
    assert!(!passes(&dissect(&valid[4..]).unwrap()), "it lacks its size");
}

#[test]
fn the_size_field_must_count_all_bytes() {
    for size in 5..=7 {
        let message = Dissector::default().response(&[0, 0, 0, size, 0, 0, 0, 42, 0, 0], "Heartbeat", 0);
        assert_eq!(passes(&message.unwrap()), size == 6);
    }
}

#[test]
fn the_debug_output_of_nodes_hides_secrets() {
    let message = dissect(b"\0\0\0\x21\0\x24\0\0\0\0\0\x01\0\x02me\0\0\0\x11\0potter\0wet-clay!").unwrap();
    let text = format!("{:?}", Vec::from_iter(message.root().descendants()));
    assert!(text.contains("potter") && text.contains("(hidden)") && !text.contains("wet-clay"), "{text}");
    assert!(message.root().descendants().any(|node| node.value().to_string().contains("wet-clay")));
}

/// Compares the assertion with the command, for a request or for the response of an API. Returns whether it passes.
fn agrees_with_check(name: &str, bytes: &[u8], response: Option<(&str, i16)>) -> bool {
    let mut check = kdissect(["check", "--fail-on", "error", "-"]);
    let message = match response {
        Some((api, version)) => {
            check.args(["--response", "--api", api, "--api-version", &version.to_string()]);
            Dissector::default().response(bytes, api, version)
        }
        None => dissect(bytes),
    };
    let ran = check.run_with(bytes);
    // The command excuses a missing size field, since logs leave it out.
    let is_accepted =
        ran.status == 0 && !ran.errors.contains("size field") && !ran.errors.contains("not a frame");
    assert_eq!(
        message.is_ok_and(|message| passes(&message)),
        is_accepted,
        "{name}: {}{}",
        ran.text(),
        ran.errors
    );
    is_accepted
}

#[test]
#[ignore = "needs ../shared"]
fn the_assertion_fails_for_the_mistakes_of_other_programs() {
    let mut failed = 0;
    for line in fs::read_to_string(shared("corpus/mistakes.jsonl")).unwrap().lines() {
        let case: serde_json::Value = serde_json::from_str(line).unwrap();
        let bytes = |key: &str| {
            let digits = case[key].as_str().unwrap_or_default();
            Vec::from_iter(
                (0..digits.len()).step_by(2).map(|at| u8::from_str_radix(&digits[at..at + 2], 16).unwrap()),
            )
        };
        let name = case["id"].to_string();
        let is_accepted = if bytes("response").is_empty() {
            agrees_with_check(&name, &bytes("request"), None)
        } else {
            let request = dissect(&bytes("request")).unwrap();
            let api = request.api_key().unwrap().to_string();
            // A broker answers ApiVersions of an unknown version in version 0.
            let version = request
                .api_version()
                .filter(|version| Dissector::default().sample_response(&api, *version).is_ok());
            agrees_with_check(&name, &bytes("response"), Some((&api, version.unwrap_or(0))))
        };
        failed += usize::from(!is_accepted);
    }
    println!("{failed} failed");
    assert!(failed > 140, "{failed}");
}

#[test]
#[ignore = "needs ../shared"]
fn the_assertion_passes_for_real_frames() {
    let mut passed = 0;
    for path in files(&shared("corpus/frames"), "bin") {
        let name = path.file_stem().unwrap().to_str().unwrap();
        let version = |rest: &str| rest.split('_').next().unwrap().parse().unwrap();
        let response = name.split_once("_response_v").map(|(api, rest)| (api, version(rest)));
        passed += usize::from(agrees_with_check(name, &fs::read(&path).unwrap(), response));
    }
    println!("{passed} passed");
    assert!(passed > 20, "{passed}");
}

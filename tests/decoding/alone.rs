//! A valid response is valid and readable without its request, also with an error and its message.

use fastrand::Rng;
use kdissect::protocol::codec::hex::digits;
use kdissect::protocol::encode::realistic;
use kdissect::protocol::schema::Direction::Response;
use kdissect::{Dissector, Message};
use serde_json::Value;

use crate::common::program::{Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};
use crate::common::{self, catalogue};

const WORDS: &str = "the request for topic orders-7 on broker 2 was denied, since retention.ms 12 is below the limit (see the policy).";

fn sentence(random: &mut Rng, words: usize) -> String {
    let all = Vec::from_iter(WORDS.split(' '));
    Vec::from_iter((0..words).map(|_| all[random.usize(..all.len())])).join(" ")
}

/// Sets all error codes and error messages.
fn fail(value: &mut Value, code: i16, text: &str) {
    match value {
        Value::Array(elements) => elements.iter_mut().for_each(|element| fail(element, code, text)),
        Value::Object(members) => {
            for (name, member) in members {
                match name.as_str() {
                    "errorCode" => *member = code.into(),
                    "errorMessage" => *member = text.into(),
                    _ => fail(member, code, text),
                }
            }
        }
        _ => {}
    }
}

fn hides(message: &Message) -> bool {
    message.root().descendants().any(|node| node.is_secret())
}

fn responses_of_all_versions_are_valid_and_readable(sweep: &Sweep) {
    let (mut dissector, mut random) = (Dissector::default(), sweep.generator());
    let mut responses = common::all_messages(catalogue());
    responses.retain(|(direction, ..)| *direction == Response);
    let mut broken = Vec::new();
    for (_, key, version) in sweep.of(responses) {
        let api = catalogue().api_name(key).into_owned();
        let plain = realistic::frame(catalogue(), Response, key, version, common::seed()).unwrap().unwrap();
        let known = dissector.response(&plain, &api, version).unwrap();
        if plain.len() <= 8 || hides(&known) {
            continue;
        }
        let mut json: Value = serde_json::from_str(&known.to_json()).unwrap();
        json.as_object_mut().unwrap().remove("size");
        let mut frames = vec![plain];
        for words in [2, 8, 45, 200] {
            fail(&mut json, random.i16(1..=100), &sentence(&mut random, words));
            frames.push(dissector.encode(&json.to_string()).unwrap());
        }
        for frame in frames {
            // ApiVersions has another layout with one error code.
            if dissector.response(&frame, &api, version).unwrap().is_malformed() {
                continue;
            }
            let guessed = dissector.dissect(&frame).unwrap();
            if guessed.is_malformed() || hides(&guessed) {
                broken.push(format!("{api} v{version} as {}: {}", guessed.name(), digits(&frame)));
            }
        }
    }
    assert!(broken.is_empty(), "{}", broken.join("\n"));
}
sweep_tests!(responses_of_all_versions_are_valid_and_readable);

fn refusal(text: &str) -> Vec<u8> {
    let body = serde_json::json!({"results": [{"errorCode": 31, "errorMessage": text}]});
    let message = serde_json::json!({"direction": "response", "apiName": "CreateAcls", "apiVersion": 2, "correlationId": 7, "body": body});
    Dissector::default().encode(&message.to_string()).unwrap()
}

#[test]
#[ignore = "takes seconds"]
fn a_refusal_with_a_mistake_is_still_malformed() {
    let mut frame = refusal("The principal may not alter the access control lists of this cluster.");
    assert_eq!(kdissect(["-"]).run_with(&frame).status, 0);
    frame.pop();
    frame[3] -= 1;
    assert_eq!(kdissect(["-"]).run_with(&frame).status, 1);
}

#[test]
fn an_error_message_shows_up_to_the_secret_that_it_quotes() {
    let frame = refusal("Cannot parse the setting password=Zq7xWv9k of this principal");
    for view in ["tree", "bytes", "annotated", "compact"] {
        let shown = kdissect(["--view", view, "-"]).run_with(&frame).ok();
        assert!(shown.contains("parse") && !shown.contains("Zq7x") && !shown.contains("5a 71"), "{shown}");
    }
    let shown = kdissect(["--show-secrets", "--full-values", "--view", "tree", "-"]).run_with(&frame).ok();
    assert!(shown.contains("Zq7xWv9k") && !shown.contains("hidden"), "{shown}");
}

#[test]
fn a_batch_whose_start_is_guessed_shows_its_values_only_with_a_right_checksum() {
    let batch = serde_json::json!({"records": [{"timestamp": 1_700_000_000_000_i64, "value": "Zq7xWv9k"}]});
    let mut bytes = Vec::new();
    let entry = kdissect::input::json_records::entry_from_json(&batch, "").unwrap();
    kdissect::protocol::encode::records::encode(&entry, &mut bytes).unwrap();
    let shows = |bytes: &[u8]| kdissect(["-"]).run_with(&bytes[8..]).text().contains("Zq7x");
    assert!(shows(&bytes));
    bytes[17] ^= 0x55;
    assert!(!shows(&bytes));
}

//! Lists of records say what the broker has made of them.

use std::fs;

use serde_json::json;

use crate::common::conversation::{Conversation, frame, produce, produced};
use crate::common::program::{Ran, Run, kdissect};

const NOT_LEADER: i16 = 6;
const TIMED_OUT: i16 = 7;
const TOO_LARGE: i16 = 10;

/// Two producers with the same correlation ids, whose responses come in another order than their requests.
fn producers() -> Conversation {
    let mut talk = Conversation::default();
    talk.connect(1);
    talk.connect(2);
    talk.send(1, &produce(1, -1, &["kept", "large"]));
    talk.send(2, &produce(1, -1, &["moved"]));
    talk.answer(2, &produced(1, &[NOT_LEADER]));
    talk.send(2, &produce(2, -1, &["slow"]));
    talk.answer(2, &produced(2, &[TIMED_OUT]));
    talk.answer(1, &produced(1, &[0, TOO_LARGE]));
    talk.send(1, &produce(2, 0, &["fired"]));
    talk.send(2, &produce(3, -1, &["open"]));
    talk
}

/// Runs a command on a file, and checks that a pipe gives the same.
fn run(talk: &Conversation, arguments: &[&str]) -> Ran {
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, talk.file()).unwrap();
    let ran = kdissect(arguments).arg(file.path()).run();
    assert_eq!(ran.text(), kdissect(arguments).run_with(&talk.file()).text());
    ran
}

fn values(ran: Ran) -> Vec<String> {
    ran.ok().lines().map(|line| line.split_once(" null ").unwrap().1.to_owned()).collect()
}

#[test]
fn only_refused_records_are_called_so() {
    let expected = [
        "kept",
        "large (rejected: MESSAGE_TOO_LARGE)",
        "moved (outcome unknown: NOT_LEADER_OR_FOLLOWER)",
        "slow (outcome unknown: REQUEST_TIMED_OUT)",
        "fired (outcome unknown)",
        "open (outcome unknown)",
    ];
    assert_eq!(values(run(&producers(), &["list", "--records"])), expected);
    // The responses match none of these.
    for (filter, rows) in [
        (&["--requests"][..], 0..6),
        (&["--message", "2"], 2..3),
        (&["--first", "1"], 0..2),
        (&["--grep", "large"], 1..2),
        (&["--where", "acks == -1 && partition == 1"], 1..2),
    ] {
        assert_eq!(
            values(run(&producers(), &[&["list", "--records"], filter].concat())),
            expected[rows],
            "{filter:?}"
        );
    }
}

#[test]
fn every_form_has_the_marks() {
    let talk = producers();
    let marked = run(&talk, &["list", "-f", "%s=%e"]);
    assert!(!marked.errors.contains("rejected"), "{}", marked.errors);
    assert!(marked.ok().starts_with("kept=\nlarge=refused: MESSAGE_TOO_LARGE\n"));
    let plain = run(&talk, &["list", "-f", "%s"]);
    assert!(plain.errors.contains("rejected some of the records (1)"), "{}", plain.errors);
    assert_eq!(plain.ok(), "kept\nlarge\nmoved\nslow\nfired\nopen\n");
    for arguments in
        [["list", "--records", "--format=json"], ["export", "--tables=records", "--format=ndjson"]]
    {
        let rows = run(&talk, &arguments).json_lines();
        let column = |name: &str| Vec::from_iter(rows.iter().map(|row| row[name].to_string())).join(" ");
        assert_eq!(column("is_refused"), "false true null null null null");
        assert_eq!(column("produce_error_code"), "null 10 6 7 null null");
    }
}

#[test]
fn a_response_that_is_cut_or_late_confirms_nothing() {
    let mut talk = Conversation::default();
    talk.connect(1);
    talk.connect(2);
    talk.send(1, &produce(1, -1, &["late"]));
    talk.now += 61_000;
    talk.send(2, &produce(1, -1, &["cut"]));
    talk.answer(1, &produced(1, &[0]));
    talk.answer(2, &produced(1, &[TOO_LARGE])[..20]);
    // Only a pipe limits the time.
    let ran = kdissect(["list", "--records"]).run_with(&talk.file());
    assert!(ran.errors.contains("Produce requests (1) is unknown"), "{}", ran.errors);
    assert_eq!(values(ran), ["late (outcome unknown)", "cut (outcome unknown)"]);
    // A frame on its own has no response to miss.
    assert_eq!(values(kdissect(["list", "--records"]).run_with(&produce(1, -1, &["alone"]))), ["alone"]);
}

#[test]
fn control_records_have_names() {
    let control = |key| json!({"attributes": {"isControl": true}, "records": [{"timestamp": 1, "key": {"base64": key}}]});
    // The types 0, 1, 2, 3 and 99.
    let types = ["AAAAAA==", "AAAAAQ==", "AAAAAg==", "AAAAAw==", "AAAAYw=="];
    let plain = json!({"records": [{"timestamp": 1, "key": {"base64": "AAAAAg=="}}]});
    let batches = Vec::from_iter(types.into_iter().map(control).chain([plain]));
    let topics = json!([{"topic": "orders", "partitions": [{"records": batches}]}]);
    let request = frame("request", "Fetch", 1, json!({}));
    let frames = [request, frame("response", "Fetch", 1, json!({"responses": topics}))].concat();
    let ran = kdissect(["list", "--records"]).run_with(&frames);
    let keys = Vec::from_iter(ran.text().lines().map(|line| line.split(' ').nth(4).unwrap()));
    assert_eq!(keys, ["ABORT", "COMMIT", "LEADER_CHANGE", "SNAPSHOT_HEADER", "TYPE_99", r"\0\0\0\u{2}"]);
    let rows = kdissect(["list", "--records", "--format=json"]).run_with(&frames).json_lines();
    assert!(rows[2]["control_type"] == "leader change" && rows[5]["control_type"].is_null());
}

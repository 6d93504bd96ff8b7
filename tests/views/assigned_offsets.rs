//! Lists of records have the offsets that responses have given to written ones.

use serde_json::{Value, json};

use crate::common::conversation::{Conversation, frame};
use crate::common::program::{Run, kdissect};

fn batch(values: &[&str]) -> Value {
    json!({"records": Value::from_iter(values.iter().map(|value| json!({"value": value})))})
}

fn request(id: i32, partitions: &[Value]) -> Vec<u8> {
    let partitions =
        partitions.iter().enumerate().map(|(index, batches)| json!({"index": index, "records": batches}));
    let topics = json!([{"name": "orders", "partitionData": Value::from_iter(partitions)}]);
    frame("request", "Produce", id, json!({"acks": 1, "topicData": topics}))
}

/// The first request has two batches in a partition, a rejected one, and one whose offset is -1. The second one has
/// no response.
fn capture() -> Vec<u8> {
    let mut talk = Conversation::default();
    talk.connect(1);
    let first = json!([batch(&["a", "b"]), batch(&["c"])]);
    talk.send(
        1,
        &request(1, &[first, json!([batch(&["d"])]), json!([batch(&["e"])]), json!([batch(&["f"])])]),
    );
    let partitions = json!([
        {"index": 3, "baseOffset": 90}, {"index": 2, "baseOffset": -1},
        {"index": 1, "errorCode": 10, "baseOffset": 5}, {"index": 0, "baseOffset": 70},
    ]);
    let topics = json!([{"name": "orders", "partitionResponses": partitions}]);
    talk.answer(1, &frame("response", "Produce", 1, json!({"responses": topics})));
    talk.send(1, &request(2, &[json!([batch(&["g"])])]));
    talk.file()
}

fn offsets(options: &[&str], capture: &[u8]) -> Vec<String> {
    let text = kdissect(["list", "--records", "-"]).args(options).run_with(capture).ok();
    text.lines().map(|line| line.split(' ').nth(3).unwrap().to_owned()).collect()
}

#[test]
fn only_acknowledged_records_have_an_offset() {
    assert_eq!(offsets(&[], &capture()), ["70", "71", "72", "?", "?", "90", "?"]);
    // Records that are left out keep their offsets.
    assert_eq!(offsets(&["--requests", "--where", "value == c"], &capture()), ["72"]);
}

#[test]
fn formats_for_programs_and_filters_have_no_such_offset() {
    let run = |options: &[&str]| kdissect(["list", "--records", "-"]).args(options).run_with(&capture());
    assert_eq!(run(&["-f", "%o"]).ok(), "-1\n".repeat(7));
    let rows = run(&["--format", "json"]).json_lines();
    assert!(rows.len() == 7 && rows.iter().all(|row| row["log_offset"].is_null()));
    assert!(!run(&["--where", "offset == 71"]).text().contains("orders-0"));
}

//! The line that says what a message is about.

mod data;
mod judge;
mod kinds;

use std::collections::BTreeMap;

use kdissect::Dissector;
use serde_json::{Value, json};

use crate::common::program::{Run, kdissect};
use crate::common::samples;

/// The lines of the messages in a sample, by their numbers.
fn lines(file: &str, options: &[&str]) -> BTreeMap<u64, String> {
    let rows =
        kdissect(["list", "--format", "json"]).args(options).arg(samples().join(file)).run().json_lines();
    rows.iter()
        .map(|row| (row["number"].as_u64().unwrap(), row["about"].as_str().unwrap().to_owned()))
        .collect()
}

/// The line of a response with this body, without its last `cut` bytes.
fn response(api: &str, version: i16, body: Value, cut: usize) -> String {
    let frame = |direction: &str, body: Value| {
        let message = json!({"direction": direction, "apiName": api, "apiVersion": version, "correlationId": 1, "body": body});
        Dissector::default().encode(&message.to_string()).unwrap()
    };
    let request = frame("request", if api == "Produce" { json!({"acks": 1}) } else { json!({}) });
    let frames = [request, frame("response", body)].concat();
    let rows =
        kdissect(["list", "--format", "json", "-"]).run_with(&frames[..frames.len() - cut]).json_lines();
    rows[1]["about"].as_str().unwrap().to_owned()
}

#[test]
fn real_conversations_can_be_retold() {
    let captures: [(&str, &[(u64, &str)]); 4] = [
        (
            "transactions",
            &[
                (1, "apache-kafka-java 4.4.0"),
                (3, "no topics, only brokers"),
                (9, "transactional id payments"),
                (10, "broker 1 at 127.0.0.1:19092"),
                (12, "producer 17 epoch 0"),
                (14, "orders 0-4, broker 1 at 127.0.0.1:19092"),
                (19, "group payments, countries-0@12, transactional id payments"),
                (25, "orders-0, 2 records in 216 bytes, transactional id payments"),
                (29, "commit, transactional id payments, producer 17 epoch 0"),
                (41, "abort, transactional id payments, producer 17 epoch 1"),
                (53, "orders-0@2, read_committed"),
                (54, "orders-0@2, 1 record and 2 transaction markers in 342 bytes, high watermark 5"),
                (56, "closes its session"),
                (57, "no records"),
            ],
        ),
        (
            "classic_group",
            &[
                (11, "group billing-cooperative, countries orders"),
                (12, "generation 1, cooperative-sticky, leader of 1 member"),
                (13, "group billing-cooperative, generation 1, assigns to 1 member"),
                (14, "assigned countries 0-1, orders 0-4"),
                (19, "orders 0-4, countries 0-1, all at earliest"),
                (25, "unchanged, session epoch 1"),
                (47, "assigned no partitions"),
                (52, "forgets orders 2-4, session epoch 2"),
                (95, "group billing-cooperative, \"the consumer is being closed\""),
            ],
        ),
        (
            "errors",
            &[
                (32, "MESSAGE_TOO_LARGE for countries-0"),
                (39, "orders-0, 1 record in 239 bytes, acks=0, no response expected"),
            ],
        ),
        ("sasl_scram", &[(5, "SCRAM client-first-message, user alice"), (6, "SCRAM server-first-message")]),
    ];
    for (capture, expected) in captures {
        let lines = lines(&format!("captures/java_{capture}.pcap"), &[]);
        for (number, line) in expected {
            assert_eq!(lines[number], *line, "{capture} {number}");
        }
    }
}

fn produced(topics: usize, partitions: &[i32], offset: impl Fn(i32) -> i64) -> Value {
    let partitions =
        Vec::from_iter(partitions.iter().map(|index| json!({"index": index, "baseOffset": offset(*index)})));
    let topics =
        (0..topics).map(|topic| json!({"name": format!("t{topic}"), "partitionResponses": partitions}));
    json!({"responses": Vec::from_iter(topics)})
}

#[test]
#[ignore = "slow"]
fn partitions_are_spelled_out_then_joined_to_ranges_then_counted() {
    let line = |topics, partitions: &[i32], offset: fn(i32) -> i64| {
        response("Produce", 9, produced(topics, partitions, offset), 0)
    };
    assert_eq!(line(1, &[2, 0, 1], i64::from), "t0-2@2 t0-0@0 t0-1@1");
    assert_eq!(line(1, &[4, 0, 2, 3], i64::from), "t0 0,2-4");
    assert_eq!(line(3, &[0, 1, 2, 3], |_| 0), "t0 0-3, t1 0-3, t2 0-3, all at 0");
    assert_eq!(line(4, &[7], |_| 5), "4 partitions in 4 topics (t0, …), all at 5");
    assert_eq!(line(1, &Vec::from_iter(0..13), i64::from), "13 partitions of t0");
}

#[test]
#[ignore = "slow"]
fn only_what_is_known_to_have_succeeded_is_ok() {
    let commit = |codes: [i16; 2], cut| {
        let partitions = [0, 1].map(|index| json!({"partitionIndex": index, "errorCode": codes[index]}));
        response("OffsetCommit", 3, json!({"topics": [{"name": "orders", "partitions": partitions}]}), cut)
    };
    assert_eq!(commit([0, 0], 0), "ok for orders 0-1");
    assert_eq!(commit([0, 22], 0), "ok for orders-0, ILLEGAL_GENERATION for orders-1");
    assert_eq!(commit([22, 22], 0), "ILLEGAL_GENERATION for orders-0 and 1 more error");
    // The second error code is missing.
    assert_eq!(commit([0, 22], 2), "ok for orders-0, malformed");
}

#[test]
#[ignore = "slow"]
fn damage_and_errors_are_no_absence() {
    let fetch = |code: i16, cut| {
        let partitions = json!([{"partitionIndex": 0, "errorCode": code, "records": []}]);
        response("Fetch", 11, json!({"responses": [{"topic": "orders", "partitions": partitions}]}), cut)
    };
    assert_eq!(fetch(0, 0), "no records");
    assert_eq!(fetch(6, 0), "NOT_LEADER_OR_FOLLOWER for orders-0");
    assert_eq!(fetch(0, 3), "malformed");
    let keys = Vec::from_iter((0..5).map(|key| json!({"apiKey": key, "minVersion": 0, "maxVersion": 1})));
    assert_eq!(response("ApiVersions", 0, json!({"apiKeys": keys}), 0), "5 APIs");
    assert_eq!(response("ApiVersions", 0, json!({"apiKeys": keys}), 6), "at least 4 APIs, malformed");
}

#[test]
fn a_batch_names_its_keys_only_if_there_are_several() {
    let found = |key: &str, code: i16| json!({"key": key, "nodeId": 3, "host": "::1", "port": 9092, "errorCode": code});
    let line = |coordinators: Value| response("FindCoordinator", 4, json!({"coordinators": coordinators}), 0);
    assert_eq!(line(json!([found("a", 0)])), "broker 3 at [::1]:9092");
    assert_eq!(
        line(json!([found("a b\n", 0), found("c", 0)])),
        "\"a b\\n\": broker 3 at [::1]:9092; c: broker 3 at [::1]:9092"
    );
    assert_eq!(
        line(json!([found("a", 15), found("c", 0)])),
        "c: broker 3 at [::1]:9092, COORDINATOR_NOT_AVAILABLE for key a"
    );
}

#[test]
#[ignore = "slow"]
fn a_message_that_is_decoded_in_sections_is_counted_as_a_whole() {
    let body = produced(3, &Vec::from_iter(0..9000), |_| 0);
    assert_eq!(response("Produce", 9, body, 0), "27000 partitions in 3 topics (t0, …), all at 0");
}

#[test]
fn secrets_are_left_out_even_if_they_are_shown_elsewhere() {
    let file = "captures/java_sasl_plain.pcap";
    let shown = lines(file, &["--show-secrets"]);
    assert!(shown.values().any(|line| line == "PLAIN message, user alice"), "{shown:?}");
    assert_eq!(shown, lines(file, &[]));
}

#[test]
fn the_line_is_the_same_in_text_json_and_fields() {
    let file = "captures/java_errors.pcap";
    let list = |options: &[&str]| kdissect(["list"]).args(options).arg(samples().join(file)).run().ok();
    let (text, fields) = (list(&[]), list(&["--fields", "about", "--format", "json"]));
    assert!(text.lines().next().unwrap().ends_with("latency about"));
    let rows = text.lines().skip(1).filter(|row| !row.starts_with("note:"));
    let lines = lines(file, &[]);
    assert_eq!(fields.lines().count(), lines.len());
    for ((line, row), field) in lines.values().zip(rows).zip(fields.lines()) {
        assert!(row.ends_with(line), "{row}");
        let field: Value = serde_json::from_str(field).unwrap();
        assert_eq!(field["about"].as_str().unwrap_or_default(), line);
    }
}

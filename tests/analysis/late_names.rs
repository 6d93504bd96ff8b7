//! A capture that names a topic id late gives the same through a pipe as from a file, within the memory budget.
//!
//! `late_names.pcap.zst` is made by `cargo run --example make_capture -- 1M FILE --seed 1 --mixed`.

use kdissect::Dissector;
use serde_json::{Value, json};

use crate::common::conversation::{Conversation, produce, produced};
use crate::common::program::{Run, kdissect};

#[test]
#[ignore = "slow"]
fn all_records_of_a_topic_are_under_its_name() {
    let capture = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/analysis/late_names.pcap.zst");
    let stats = ["stats", "--format", "json", "--by", "api,broker,topic,ledger", "--interval", "1s"];
    let file = kdissect(stats).arg(capture).run();
    let pipe = kdissect(stats).arg("-").run_with(&std::fs::read(capture).unwrap());
    assert_eq!(file.errors, pipe.errors);
    assert_eq!(file.json(), pipe.json());
    assert!(pipe.json()["brokers"][0]["requests"].as_u64() > Some(1100));
    assert!(!pipe.errors.contains("topic id"), "{}", pipe.errors);
}

/// Writes to `orders` by its id and by its name, which a Metadata response ties at the end.
fn named_at_the_end() -> Vec<u8> {
    const ID: &str = "AQEBAQEBAQEBAQEBAQEBAQ";
    let frame = |direction: &str, api: &str, id: i32, body: Value| {
        let message = json!({
            "direction": direction, "apiName": api, "apiVersion": 13, "correlationId": id, "body": body,
        });
        Dissector::default().encode(&message.to_string()).unwrap()
    };
    let mut talk = Conversation::default();
    talk.connect(40_000);
    talk.send(40_000, &produce(0, 1, &["by name"]));
    talk.answer(40_000, &produced(0, &[0]));
    for id in 1..40 {
        let records =
            json!([{"records": [{"timestamp": 1_700_000_000_000_i64, "value": "x".repeat(50_000)}]}]);
        let topics = json!([{"topicId": ID, "partitionData": [{"index": 0, "records": records}]}]);
        talk.send(
            40_000,
            &frame("request", "Produce", id, json!({"acks": -1, "timeoutMs": 1, "topicData": topics})),
        );
        let topics = json!([{"topicId": ID, "partitionResponses": [{"index": 0, "baseOffset": id}]}]);
        talk.answer(40_000, &frame("response", "Produce", id, json!({"responses": topics})));
    }
    talk.send(40_000, &frame("request", "Metadata", 40, json!({"topics": null})));
    talk.answer(
        40_000,
        &frame("response", "Metadata", 40, json!({"topics": [{"name": "orders", "topicId": ID}]})),
    );
    talk.file()
}

#[test]
fn only_a_pipe_needs_memory_to_wait_for_a_name() {
    let capture = named_at_the_end();
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, &capture).unwrap();
    for command in ["stats", "check"] {
        let arguments = [command, "--format", "json", "--max-memory", "32M"];
        let of_file = kdissect(arguments).arg(file.path()).run();
        assert!(!of_file.errors.contains("--max-memory"), "{}", of_file.errors);
        assert!(!of_file.text().contains("AQEBAQ"), "{}", of_file.text());
        let of_pipe = kdissect(arguments).arg("-").run_with(&capture);
        assert!(of_pipe.errors.contains("before their topic or cluster was known"), "{}", of_pipe.errors);
    }
}

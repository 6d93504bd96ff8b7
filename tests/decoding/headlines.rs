//! The first lines name the cause, and an input has one framing.

use serde_json::{Value, json};

use crate::common::conversation::frame;
use crate::common::program::{Ran, Run, kdissect};

const TIME: i64 = 1_700_000_000_000;

fn batch(timestamp: i64) -> Value {
    json!({"records": [{"timestamp": timestamp, "value": "lamp"}]})
}

fn produce(batches: &[Value]) -> Vec<u8> {
    let topics = json!([{"name": "orders", "partitionData": [{"index": 0, "records": batches}]}]);
    frame("request", "Produce", 1, json!({"acks": -1, "timeoutMs": 30_000, "topicData": topics}))
}

fn first_line(frame: &[u8]) -> String {
    kdissect(["-"]).run_with(frame).text().lines().next().unwrap().to_owned()
}

fn all_output(ran: &Ran) -> String {
    format!("{}{}", ran.text(), ran.errors)
}

#[test]
fn a_rule_that_the_batches_break_comes_first() {
    assert!(first_line(&produce(&[batch(TIME)])).starts_with("ProduceRequest v9"));
    let line = first_line(&produce(&[batch(TIME), batch(TIME)]));
    assert!(line.starts_with("warning: ") && line.contains("exactly one batch"), "{line}");
}

#[test]
fn a_timestamp_in_another_unit_is_named_at_its_field() {
    for (timestamp, unit) in [(TIME / 1000, "like seconds"), (TIME * 1000, "like microseconds")] {
        for arguments in [&["--view", "tree", "-"][..], &["--records", "batches", "-"], &["check", "-"]] {
            let text =
                crate::common::folded(kdissect(arguments).run_with(&produce(&[batch(timestamp)])).text());
            assert!(text.contains(unit) && text.contains("baseTimestamp at"), "{text}");
        }
    }
    for timestamp in [0, 1000, TIME] {
        assert!(
            kdissect(["check", "-"]).run_with(&produce(&[batch(timestamp)])).ok().contains("no findings")
        );
    }
}

#[test]
fn the_wrong_algorithm_of_a_checksum_is_in_the_headline() {
    let mut frame = produce(&[batch(TIME)]);
    // The batch has 72 bytes, and three counts of tagged fields follow it.
    let (crc, end) = (frame.len() - 3 - 72 + 17, frame.len() - 3);
    let ieee = crc32fast::hash(&frame[crc + 4..end]);
    frame[crc..crc + 4].copy_from_slice(&ieee.to_be_bytes());
    let ran = kdissect(["-"]).run_with(&frame);
    assert!(first_line(&frame).contains("it is a CRC-32 (IEEE)"), "{}", ran.text());
    assert!(!all_output(&ran).contains("change the size field"), "{}", ran.text());
}

#[test]
fn a_missing_tag_byte_of_the_header_is_named_with_the_new_size() {
    let mut frame = produce(&[batch(TIME)]);
    let size = frame.len() - 4;
    frame.remove(18);
    frame[3] -= 1;
    let text = kdissect(["-"]).run_with(&frame).text().to_owned();
    assert!(first_line(&frame).contains("the tagged_fields byte of request header v2"), "{text}");
    assert!(text.contains(&format!("and change the size field to {size}\n")), "{text}");
}

#[test]
fn missing_size_fields_are_named_once() {
    let line = |id| {
        let request = frame("request", "Metadata", id, json!({"topics": [{"name": "orders"}]}));
        format!("request number {id}: {}\n", kdissect::protocol::codec::hex::digits(&request[4..]))
    };
    let text = String::from_iter((1..=5).map(line));
    for command in [&["-"][..], &["list", "-"], &["check", "-"]] {
        let ran = kdissect(command).run_with(text.as_bytes());
        let output = all_output(&ran);
        let count = |text: &str| {
            text.matches("missing size field").count() + text.matches("size field is missing").count()
        };
        assert!(count(&ran.errors) <= 1 && count(ran.text()) <= 1 && count(&output) > 0, "{output}");
        assert!(!output.contains("frames are malformed"), "{output}");
    }
}

#[test]
fn bytes_from_the_middle_of_a_message_have_no_size_field() {
    let shown = |heading: &str| {
        all_output(&kdissect(["-"]).run_with(format!("{heading}\n00 00 00 00 00\n").as_bytes()))
    };
    assert!(shown("Hex (bytes 27-31)").contains("only a part of a message"));
    assert!(!shown("Hex (bytes 27-31)").contains("invalid frame size"));
    assert!(shown("Hex (bytes 0-4)").contains("invalid frame size"));
}

#[test]
fn a_body_after_the_tag_byte_of_its_header_is_not_blamed() {
    let body = ["--body", "--request", "--api", "ApiVersions", "--api-version", "3", "--hex"];
    let shown = |hex| all_output(&kdissect(body).arg(hex).run());
    assert!(shown("00 05 6b696c6e 04 312e30 00").contains("tagged_fields byte of the header"));
    assert!(!shown("00 04 6b696c6e 04 312e30 00").contains("byte of the header"));
}

#[test]
fn a_misread_error_code_is_named() {
    for (number, name, how) in
        [("1536", "NOT_LEADER_OR_FOLLOWER", "swapped"), ("65535", "UNKNOWN_SERVER_ERROR", "unsigned")]
    {
        let ran = kdissect(["errors", number]).run();
        assert!(ran.status == 0 && ran.text().contains(name) && ran.errors.contains(how), "{ran:?}");
    }
    assert_eq!(kdissect(["errors", "1537"]).run().status, 2);
    assert_eq!(kdissect(["errors", "6"]).run().errors, "");
}

#[test]
fn a_lookup_by_time_that_misses_messages_of_magic_0_is_a_finding() {
    let encode = |direction: &str, api: &str, id: i32, body: Value| {
        let message = json!({"direction": direction, "apiName": api, "apiVersion": 1, "correlationId": id, "body": body});
        kdissect::Dissector::default().encode(&message.to_string()).unwrap()
    };
    let is_found = |timestamp: i64, offset: i64| {
        let records = json!([{"magic": 0, "value": "lamp"}]);
        let topics = json!([{"name": "orders", "partitionData": [{"index": 0, "records": records}]}]);
        let listed = |partition: Value| json!({"topics": [{"name": "orders", "partitions": [partition]}]});
        let mut conversation = crate::common::conversation::Conversation::default();
        conversation.connect(40_000);
        conversation.send(40_000, &encode("request", "Produce", 1, json!({"acks": 0, "topicData": topics})));
        conversation
            .send(40_000, &encode("request", "ListOffsets", 2, listed(json!({"timestamp": timestamp}))));
        conversation.answer(40_000, &encode("response", "ListOffsets", 2, listed(json!({"offset": offset}))));
        kdissect(["check", "-"]).run_with(&conversation.file()).text().contains("no-timestamps")
    };
    assert_eq!([is_found(TIME, -1), is_found(TIME, 0), is_found(-1, -1)], [true, false, false]);
}

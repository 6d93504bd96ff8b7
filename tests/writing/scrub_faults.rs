//! The filler of `kdissect scrub` makes no message look worse than it was.

use serde_json::json;

use crate::common::conversation::{Conversation, frame, produce, produced};
use crate::common::program::{Run, kdissect};
use crate::common::{self, catalogue};
use kdissect::inspect::diagnostics::malformed_texts;
use kdissect::inspect::scrub::Scrubber;
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::encode::realistic;
use kdissect::protocol::schema::Direction;
use kdissect::protocol::tree::Tree;

/// Scrubs a request, checks that it keeps its faults, and returns the copy.
fn scrub_alike(key: i16, version: i16, frame: &[u8]) -> Vec<u8> {
    let (mut decoder, mut tree, mut out) = (Decoder::new(catalogue()), Tree::new(), Vec::new());
    let message = (Direction::Request, key, version);
    common::decode(&mut decoder, message, frame, &mut tree);
    let before = malformed_texts(&tree);
    assert!(!before.is_empty());
    assert!(
        Scrubber::new(b"a key that is always the same", &Default::default()).message(frame, &tree, &mut out)
    );
    common::decode(&mut decoder, message, &out, &mut tree);
    assert_eq!(malformed_texts(&tree), before, "{} bytes", frame.len());
    out
}

#[test]
#[ignore = "slow"]
fn a_request_with_an_extra_zero_gets_no_other_fault() {
    for (direction, key, version) in common::all_messages(catalogue()) {
        if direction == Direction::Request {
            let mut frame = realistic::frame(catalogue(), direction, key, version, 0).unwrap().unwrap();
            frame.push(0);
            let size = frame.len() as u32 - 4;
            frame[..4].copy_from_slice(&size.to_be_bytes());
            scrub_alike(key, version, &frame);
        }
    }
}

#[test]
fn a_batch_stays_valid_whatever_follows_its_request() {
    let mut frame = [&produce(1, -1, &["QQQQ"])[..], b"QQQQ"].concat();
    frame[3] += 4;
    assert!(!scrub_alike(0, 9, &frame).windows(2).any(|bytes| bytes == b"QQ"));
}

#[test]
fn a_misread_request_does_not_get_acks_0() {
    let blames_broker = |request: &[u8]| {
        let mut talk = Conversation::default();
        talk.connect(50000);
        talk.send(50000, request);
        talk.answer(50000, &produced(1, &[0]));
        let scrubbed = kdissect(["scrub", "-"]).run_with(&talk.file()).bytes;
        kdissect(["check", "-"]).run_with(&scrubbed).text().contains("response-to-acks-0")
    };
    assert!(blames_broker(&produce(1, 0, &["a"])));
    // Text is where the transactional id should be, and then where Acks should be.
    assert!(!blames_broker(b"\0\0\0\x16\0\0\0\x09\0\0\0\x01\0\0\0billing-app"));
    assert!(!blames_broker(b"\0\0\0\x13\0\0\0\x09\0\0\0\x01\0\0\0\0billing"));
}

#[test]
fn a_truncated_record_is_not_malformed_and_shows_no_content() {
    let record = json!({
        "timestamp": 1_700_000_000_000_i64,
        "key": "QQQQ",
        "value": "Q".repeat(70),
        "headers": [{"key": "QQQ", "value": "QQQ"}],
    });
    let partitions = json!([{"index": 0, "records": [{"records": [record, record]}]}]);
    let whole = frame(
        "request",
        "Produce",
        1,
        json!({"topicData": [{"name": "orders", "partitionData": partitions}]}),
    );
    let first = whole.windows(4).position(|bytes| bytes == b"QQQQ").unwrap();
    let last = whole.iter().rposition(|byte| *byte == b'Q').unwrap();
    for len in first - 6..=last {
        assert!(!scrub_alike(0, 9, &whole[..len])[first - 6..].contains(&b'Q'), "{len}");
    }
}

#[test]
fn equal_filler_is_a_retry_only_after_a_failure() {
    let finds_retry = |second: &str, is_closed: bool| {
        let mut talk = Conversation::default();
        talk.connect(50000);
        talk.send(50000, &produce(1, 1, &["order-1"]));
        talk.now += 30;
        if is_closed {
            talk.close(50000);
        }
        talk.connect(50001);
        talk.send(50001, &produce(1, 1, &[second]));
        talk.answer(50001, &produced(1, &[0]));
        let scrubbed = kdissect(["scrub", "-"]).run_with(&talk.file()).bytes;
        [talk.file(), scrubbed]
            .map(|file| kdissect(["check", "-"]).run_with(&file).text().contains("retry-duplicates"))
    };
    assert_eq!(finds_retry("order-1", true), [true; 2]);
    assert_eq!(finds_retry("order-2", false), [false; 2]);
}

#[test]
fn a_batch_that_cannot_keep_its_size_truncates_its_message() {
    let mut truncated = 0;
    // Filler saves a few bytes here, which LZ4 cannot pad, and contents this short cannot take noise.
    for count in 1..8 {
        let record = |index: u8| {
            let text = char::from(b'A' + index).to_string();
            json!({"timestamp": 1_700_000_000_000_i64, "key": text, "value": text.repeat(2)})
        };
        let batch =
            json!({"attributes": {"compression": "lz4"}, "records": Vec::from_iter((0..count).map(record))});
        let topics = json!([{"name": "orders", "partitionData": [{"index": 0, "records": [batch]}]}]);
        let mut talk = Conversation::default();
        talk.connect(50000);
        talk.send(50000, &frame("request", "Produce", 1, json!({"acks": 1, "topicData": topics})));
        talk.answer(50000, &produced(1, &[0]));
        let scrubbed = kdissect(["scrub", "-"]).run_with(&talk.file());
        let is_truncated = kdissect(["list", "-"]).run_with(&scrubbed.bytes).text().contains("truncated");
        assert_eq!(scrubbed.errors.contains("1 message truncated at a batch"), is_truncated);
        let checked = kdissect(["check", "-"]).run_with(&scrubbed.bytes);
        assert!(!checked.text().contains("error:"), "{}", checked.text());
        truncated += u8::from(is_truncated);
    }
    assert!((1..7).contains(&truncated), "{truncated}");
}

//! One direction of a connection that was saved from the middle of a message.

use kdissect::Dissector;
use kdissect::protocol::codec::hex::digits;
use serde_json::json;

use super::anywhere::{Piece, pieces, run, sample};
use crate::common::batches::produce_body;
use crate::common::hostile;
use crate::common::messages::exchange_of_each_version;
use crate::common::mistakes::sized;
use crate::common::sweep::{Sweep, sweep_tests};

/// A Fetch v11 response of a session, with the records of one partition if there are any.
fn fetched(id: i32, records: &[u8]) -> Vec<u8> {
    let start = [&id.to_be_bytes()[..], b"\0\0\0\0\0\0\x2b\x91\xc4\xe7"].concat();
    if records.is_empty() {
        return sized(&[&start[..], &[0; 4]].concat());
    }
    let partition = [&[0; 6][..], &9_i64.to_be_bytes(), &9_i64.to_be_bytes(), &[0; 12], &[0xff; 4]].concat();
    sized(&[&start[..], b"\0\0\0\x01\0\x06orders\0\0\0\x01", &partition, &sized(records)].concat())
}

fn first_batch() -> Vec<u8> {
    let segment = sample("orders-0/00000000000000000000.log");
    let len = u32::from_be_bytes(segment[8..12].try_into().unwrap());
    segment[..12 + len as usize].to_vec()
}

fn the_rest_of_a_message_is_skipped(sweep: &Sweep) {
    let mut random = sweep.generator();
    let next = sample("metadata_request_v12.bin");
    let mut misses = Vec::new();
    for exchange in sweep.of(exchange_of_each_version()) {
        for frame in [&exchange.request, &exchange.response] {
            // With more of its start, it is a message that lacks a part of its header. A few bytes can be anything.
            let Some(start) = random.choice(13..frame.len().saturating_sub(12)) else { continue };
            // A few fields can be valid as some payload.
            if pieces(&frame[start..], true) == [Piece::Valid(frame.len() - start)] {
                continue;
            }
            let input = [&frame[start..], &next, &next].concat();
            let found = pieces(&input, true);
            if found
                != [Piece::Skipped(frame.len() - start), Piece::Valid(next.len()), Piece::Valid(next.len())]
            {
                misses.push(format!("{found:?} in {}", digits(&frame[start..])));
            }
        }
    }
    assert!(misses.is_empty(), "{misses:#?}");
}
sweep_tests!(the_rest_of_a_message_is_skipped);

#[test]
fn the_end_of_a_long_text_is_no_response() {
    let text =
        json!(Vec::from_iter((0..900).map(|number| json!({"order": number, "country": "DE"})))).to_string();
    let next = hostile::request(0, 3, "till", &produce_body(&first_batch()));
    for start in 0..3 {
        let input = [&text.as_bytes()[start..], &[0], &next].concat();
        assert_eq!(pieces(&input, true), [Piece::Skipped(text.len() - start + 1), Piece::Valid(next.len())]);
    }
}

#[test]
fn empty_fetch_responses_are_found() {
    for ids in [[41, 42, 43, 44], [41, 43, 44, 47], [0x7000_0001, 0x7000_0002, 0x7000_0003, 0x7000_0004]] {
        let stream = ids.map(|id| fetched(id, b"")).concat();
        let len = stream.len() / 4;
        for start in [9, 15] {
            let expected =
                [Piece::Skipped(len - start), Piece::Valid(len), Piece::Valid(len), Piece::Valid(len)];
            assert_eq!(pieces(&stream[start..], true), expected, "{ids:?} from {start}");
        }
    }
}

#[test]
fn batches_among_frames_are_no_segment() {
    let batch = first_batch();
    let responses = [fetched(21, &batch), fetched(22, b""), fetched(23, b"")].concat();
    for before in [&batch[40..], &batch] {
        let ran = run("list", &[before, &responses].concat());
        assert_eq!((ran.status, ran.text().matches("← Fetch").count()), (1, 3), "{}", ran.errors);
    }
    assert!(!run("list", &batch.repeat(2)).text().contains("Fetch"));
}

#[test]
#[ignore = "slow"]
fn commands_search_beyond_the_first_megabyte() {
    let frame = sample("metadata_request_v12.bin");
    let other = b"\x9c\x11\xf3\x17".repeat(270_000);
    let ran = run("list", &[&other[..], &frame, &frame].concat());
    assert_eq!((ran.status, ran.text().matches("→ Metadata").count()), (1, 2), "{}", ran.errors);
    assert_eq!(run("list", &other).status, 2);
}

#[test]
fn marks_between_valid_frames_take_no_search_for_mistakes() {
    let body = json!({"clientSoftwareName": "toy-client", "clientSoftwareVersion": "0.3.1"});
    let request = |id: i32| {
        let message = json!({"direction": "request", "apiName": "ApiVersions", "apiVersion": 3, "correlationId": id, "clientId": "till", "body": body});
        [&b">>> "[..], &Dissector::default().encode(&message.to_string()).unwrap()].concat()
    };
    // Only a repair could show these names otherwise, and one that drops text is a guess.
    let ran = run("--view tree --docs none", &[1, 2, 3].map(request).concat());
    assert_eq!((ran.status, ran.text().matches("\"toy-client\"").count()), (1, 3), "{}", ran.text());
}

#[test]
fn a_truncated_response_with_the_next_id_keeps_its_size_field() {
    let whole = [fetched(11, &first_batch()), fetched(12, b"")].concat();
    let last = sized(&[&13_i32.to_be_bytes()[..], &[0; 68]].concat());
    for len in [12, 20] {
        let ran = run("list", &[&whole, &last[..len]].concat());
        assert_eq!(ran.status, 1, "{ran:?}");
        assert!(!ran.text().contains("missing size field"), "{ran:?}");
    }
    assert_eq!(run("list", &whole).status, 0);
}

#[test]
fn a_stream_with_a_malformed_start_and_a_truncated_end_is_no_file_of_batches() {
    let batch = first_batch();
    let malformed = sized(b"\0\0\0\x01\0\x23\x01\0\x12\0\0\0\x02\0\0\0\0");
    let stream = [malformed, fetched(2, &batch), fetched(3, &batch), fetched(4, &batch)].concat();
    let ran = run("list", &stream[..stream.len() - 20]);
    assert!(ran.text().matches("← Fetch").count() >= 2 && !ran.text().contains("not a frame"), "{ran:?}");
}

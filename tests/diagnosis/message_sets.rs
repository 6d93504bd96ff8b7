//! `check` leaves out the nodes of records, but sees what the tree sees in compressed sets of magic 0 and 1.

use kdissect::protocol::compression::Codec;

use crate::common::batches::old_message;
use crate::common::conversation::Conversation;
use crate::common::mistakes::sized;
use crate::common::program::{Run, kdissect};

fn with_value(offset: i64, magic: u8, attributes: u8, value: &[u8]) -> Vec<u8> {
    old_message(offset, magic, attributes, &[&[0xff; 4][..], &sized(value)].concat())
}

fn compressed(magic: u8, set: &[u8]) -> Vec<u8> {
    with_value(0, magic, 1, &Codec::Gzip.compress(set))
}

/// The Produce v2 request with a set, and the Fetch v2 request with a response that has it.
fn exchanges(set: &[u8]) -> [Vec<Vec<u8>>; 2] {
    let request = |key: u8, body: &[&[u8]]| {
        sized(&[&[0, key, 0, 2], &b"\0\0\0\x07\0\x04kiln"[..], &body.concat()].concat())
    };
    let partition = b"\0\0\0\x01\0\x06orders\0\0\0\x01\0\0\0\0";
    let produce = request(0, &[b"\0\x01\0\0\x75\x30", partition, &sized(set)]);
    let fetch = request(1, &[b"\xff\xff\xff\xff\0\0\x01\xf4\0\0\0\x01", partition, &[0; 8], b"\0\x10\0\0"]);
    let start = b"\0\0\0\x07\0\0\0\0";
    let fetched = sized(&[&start[..], partition, &[0; 2], &1_i64.to_be_bytes(), &sized(set)].concat());
    [vec![produce], vec![fetch, fetched]]
}

#[test]
#[ignore = "slow"]
fn faults_in_compressed_sets_are_findings() {
    for magic in [0, 1] {
        let valid = with_value(0, magic, 0, b"cup");
        let mut damaged = valid.clone();
        *damaged.last_mut().unwrap() ^= 1;
        for (set, finding) in [
            (valid.clone(), None),
            (compressed(magic, &valid), Some("malformed-message")),
            (damaged, Some("malformed-message")),
            (valid[..valid.len() - 1].to_vec(), Some("malformed-message")),
            (with_value(0, magic, 6, b"cup"), Some("malformed-message")),
            (with_value(0, 1 - magic, 0, b"cup"), Some("invalid-message")),
        ] {
            for frames in exchanges(&compressed(magic, &set)) {
                let mut talk = Conversation::default();
                talk.connect(40_000);
                talk.send(40_000, &frames[0]);
                frames.iter().skip(1).for_each(|response| talk.answer(40_000, response));
                for input in [frames.concat(), talk.file()] {
                    let ran = kdissect(["check", "-"]).run_with(&input);
                    let found = ["malformed-message", "invalid-message"]
                        .into_iter()
                        .find(|id| ran.text().contains(id));
                    assert_eq!(
                        found,
                        finding,
                        "magic {magic}, {} frames, {set:02x?}: {}",
                        frames.len(),
                        ran.text()
                    );
                }
            }
        }
    }
}

#[test]
fn a_set_that_is_compressed_twice_has_no_repair() {
    let [_, frames] = exchanges(&compressed(1, &compressed(1, &with_value(0, 1, 0, b"cup"))));
    let ran = kdissect(["--repair", "-"]).run_with(&frames.concat());
    assert!(ran.errors.contains("not repaired"), "{}", ran.errors);
}

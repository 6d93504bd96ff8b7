//! The causes of wrong checksums.

use std::fs;

use kdissect::inspect::diagnostics::malformed_texts;
use kdissect::protocol::decode::records::Ending;
use kdissect::protocol::decode::{Decoder, Frame};
use kdissect::protocol::layout::Kind;
use kdissect::protocol::tree::Tree;

use crate::common::{self, catalogue};

const NO_CAUSE: &str = "the data was modified or damaged";

/// The first batch or message of a real Produce request.
fn entry(client: &str) -> Vec<u8> {
    let bytes = fs::read(common::samples().join(format!("clients/{client}_produce_none.bin"))).unwrap();
    let (frame, mut tree) = (Frame::split(&bytes).0, Tree::new());
    Decoder::new(catalogue()).request(frame, &mut tree);
    tree.nodes.iter().find(|node| node.kind() == Kind::Batch).unwrap().bytes(frame.bytes).to_vec()
}

/// The text after the two checksums.
fn cause(entry: &[u8]) -> String {
    let mut tree = Tree::new();
    common::entries(entry, Ending::Whole, &mut tree);
    let texts = malformed_texts(&tree);
    let text = texts.iter().find(|text| text.contains("checksum mismatch")).unwrap();
    text.split_once("; ").unwrap().1.to_owned()
}

fn with(entry: &[u8], at: usize, bytes: &[u8]) -> Vec<u8> {
    [&entry[..at], bytes, &entry[at + bytes.len()..]].concat()
}

#[track_caller]
fn assert_cause(entry: &[u8], expected: &str) {
    assert!(cause(entry).contains(expected), "{expected}: {}", cause(entry));
}

#[test]
fn mistakes_in_the_calculation_are_named() {
    let (batch, message) = (entry("java"), entry("java_0_10"));
    let (right, blank) = (crc32c::crc32c(&batch[21..]), with(&batch, 17, &[0; 4]));
    for (crc, expected) in [
        (0, "never filled in"),
        (right.swap_bytes(), "little-endian"),
        (!right, "final XOR"),
        (crc32fast::hash(&batch[21..]), "it is a CRC-32 (IEEE), but must be a CRC-32C"),
        (crc32c::crc32c(&blank), "starts 21 bytes too early"),
        (crc32c::crc32c(&[&batch[16..17], &batch[21..]].concat()), "starts 5 bytes too early"),
        (crc32c::crc32c(&batch[61..]), "starts 40 bytes too late"),
        (crc32c::crc32c(&batch[21..batch.len() - 3]), "ends 3 bytes too early"),
        (crc32fast::hash(&blank[12..]), "CRC-32C (Castagnoli), and it covers the wrong range"),
    ] {
        assert_cause(&with(&batch, 17, &crc.to_be_bytes()), expected);
    }
    for (crc, expected) in [
        (crc32c::crc32c(&message[16..]), "it is a CRC-32C (Castagnoli), but must be a CRC-32 "),
        (crc32fast::hash(&message[17..]), "starts 1 byte too late: it must cover everything from magic"),
    ] {
        assert_cause(&with(&message, 12, &crc.to_be_bytes()), expected);
    }
}

#[test]
fn changes_after_the_calculation_are_named() {
    let sealed = |batch: Vec<u8>| with(&batch, 17, &crc32c::crc32c(&batch[21..]).to_be_bytes());
    let batch = sealed(with(&entry("java"), 43, &[0xff; 14]));
    assert_cause(&with(&batch, 22, &[8]), "matches attributes 0: timestampType was changed");
    assert_cause(&with(&batch, 22, &[16]), "isTransactional was changed");
    assert_cause(&with(&batch, 43, &[0; 14]), "producerId, producerEpoch and baseSequence -1");
    assert_cause(&with(&sealed(with(&batch, 53, &[0, 0, 0, 9])), 53, &[0, 0, 1, 2]), "baseSequence 9:");
    assert_cause(&with(&sealed(with(&batch, 51, &[0, 3])), 51, &[0, 4]), "producerEpoch 3:");
    assert_cause(&with(&sealed(with(&batch, 35, &[0; 8])), 35, &batch[35..43]), "maxTimestamp 0:");
    let time = |after: i64| (1_700_000_000_000 + after).to_be_bytes();
    let timed = sealed(with(&batch, 27, &[time(0), time(25)].concat()));
    assert_cause(&with(&timed, 35, &time(900_000)), "maxTimestamp 1700000000025:");
    assert_cause(&with(&timed, 27, &time(900_000)), "baseTimestamp 1700000000000:");
    assert_cause(&with(&batch, 70, &[!batch[70]]), "one byte, 53 bytes after");
    assert_cause(&with(&entry("java_0_10"), 17, &[8]), "timestampType was changed");
}

#[test]
fn random_damage_has_no_cause() {
    let mut random = fastrand::Rng::with_seed(common::seed());
    for (entry, at) in [(entry("java"), 17), (entry("java_0_10"), 12)] {
        let causes = (0..200).filter(|_| cause(&with(&entry, at, &random.u32(..).to_be_bytes())) != NO_CAUSE);
        assert!(causes.count() <= 1);
    }
}

//! Batches, records and message sets.

use kdissect::protocol::encode::record_values::{
    Batch, Header, Message, MessageValue, Record, Records, RecordsEntry,
};
use kdissect::protocol::encode::records::encode;

use super::measure::{Case, case};
use super::messages::{array, request, string};
use crate::batches;

/// Returns a batch with records, compressed according to the attributes.
pub fn batch(base_offset: i64, attributes: i16, records: Vec<Record>) -> RecordsEntry {
    RecordsEntry::Batch(Batch { base_offset, attributes, ..batches::batch(records) })
}

/// Returns records with ascending offsets and short values.
pub fn small_records(count: usize) -> Vec<Record> {
    let record =
        |offset| Record { offset_delta: offset, value: Some(b"value".to_vec()), ..Record::default() };
    (0..count as i32).map(record).collect()
}

/// Returns the bytes of entries.
pub fn bytes(entries: impl IntoIterator<Item = RecordsEntry>) -> Vec<u8> {
    let mut bytes = Vec::new();
    entries.into_iter().for_each(|entry| encode(&entry, &mut bytes).unwrap());
    bytes
}

/// Returns a Produce request v3 with entries for one partition.
fn produce(entries: impl IntoIterator<Item = RecordsEntry>) -> Vec<u8> {
    produce_bytes(&bytes(entries))
}

fn produce_bytes(records: &[u8]) -> Vec<u8> {
    let records = [&(records.len() as u32).to_be_bytes(), records].concat();
    let partition = |_| [vec![0; 4], records.clone()].concat();
    let topics = array(1, |_| [string("orders"), array(1, partition)].concat());
    request(0, 3, 7, false, &[vec![0xff, 0xff, 0, 1, 0, 0, 0, 9], topics].concat())
}

fn message(offset: usize, attributes: i8, value: MessageValue) -> RecordsEntry {
    let timestamp = Some(1_700_000_000_000);
    RecordsEntry::Message(Message {
        offset: offset as i64,
        crc: None,
        attributes,
        timestamp,
        key: None,
        value,
    })
}

fn small_message(offset: usize) -> RecordsEntry {
    message(offset, 0, MessageValue::Bytes(Some(b"value".to_vec())))
}

fn message_set(count: usize) -> Vec<u8> {
    produce([message(count - 1, 1, MessageValue::Set((0..count).map(small_message).collect()))])
}

/// Returns a zstd batch whose records are zeros, each of which is malformed.
fn zeros(count: usize) -> Vec<u8> {
    let RecordsEntry::Batch(batch) = batch(0, 4, Vec::new()) else { unreachable!() };
    let records = Records::Compressed(zstd::encode_all(&vec![0; count][..], 1).unwrap());
    produce([RecordsEntry::Batch(Batch { records, record_count: Some(count as i32), ..batch })])
}

fn headers(count: usize) -> Vec<u8> {
    let header = |index| Header { key: format!("h{index}").into_bytes(), value: None };
    let record = Record { headers: (0..count).map(header).collect(), ..Record::default() };
    produce([batch(0, 0, vec![record])])
}

pub fn cases() -> Vec<Case> {
    vec![
        case!("records", [], "a.bin", |n| produce([batch(0, 0, small_records(n))])),
        case!("records as JSON", ["--format", "json"], "a.bin", |n| produce([batch(0, 0, small_records(n))])),
        case!("batches", [], "a.bin", |n| produce((0..n).map(|at| batch(at as i64, 0, small_records(1))))),
        case!("batches as JSON", ["--format", "json"], "a.bin", |n| {
            produce((0..n).map(|at| batch(at as i64, 0, small_records(1))))
        }),
        case!("compressed records", [], "a.bin", |n| produce([batch(0, 4, small_records(n))])),
        case!("records in small sections", ["--max-nodes", "300"], "a.bin", |n| produce([batch(
            0,
            0,
            small_records(n)
        )])),
        case!("compressed records in small sections", ["--max-nodes", "300"], "a.bin", |n| produce([batch(
            0,
            4,
            small_records(n)
        )])),
        case!("compressed batches", [], "a.bin", |n| {
            produce((0..n).map(|at| batch(at as i64, 4, small_records(1))))
        }),
        case!("compressed batches as JSON", ["--format", "json"], "a.bin", |n| {
            produce((0..n).map(|at| batch(at as i64, 2, small_records(1))))
        }),
        case!("zeros in a compressed batch", [], "a.bin", zeros),
        case!("zeros in a compressed batch as JSON", ["--format", "json"], "a.bin", zeros),
        case!("batches that are not shown", ["--records", "none"], "a.bin", |n| {
            produce((0..n).map(|at| batch(at as i64, 0, small_records(1))))
        }),
        case!("headers", [], "a.bin", headers),
        case!("headers as JSON", ["--format", "json"], "a.bin", headers),
        case!("messages of magic 1", [], "a.bin", |n| produce((0..n).map(small_message))),
        case!("a compressed message set", [], "a.bin", message_set),
        case!("a compressed message set in small sections", ["--max-nodes", "300"], "a.bin", message_set),
        case!("batches in small sections", ["--max-nodes", "300"], "a.bin", |n| {
            produce((0..n).map(|at| batch(at as i64, 0, small_records(1))))
        }),
        case!("transactional batches in small sections", ["--max-nodes", "300"], "a.bin", |n| {
            produce((0..n).map(|at| batch(at as i64, 0x10, small_records(1))))
        }),
        case!("a compressed message set as JSON", ["--format", "json"], "a.bin", message_set),
        case!("compressed message sets", [], "a.bin", |n| {
            produce((0..n).map(|at| message(at, 1, MessageValue::Set(vec![small_message(0)]))))
        }),
        case!("batches with wrong checksums", [], "a.bin", wrong_checksums),
        case!("batches with wrong checksums as nodes", ["--format", "nodes"], "a.bin", wrong_checksums),
        case!("compressed batches as nodes", ["--format", "nodes"], "a.bin", |n| {
            produce((0..n).map(|at| batch(at as i64, 4, small_records(1))))
        }),
        case!("a compressed message set as nodes", ["--format", "nodes"], "a.bin", message_set),
    ]
}

fn wrong_checksums(count: usize) -> Vec<u8> {
    let mut batches = bytes((0..count).map(|at| batch(at as i64, 0, small_records(1))));
    let each = batches.len() / count;
    (0..count).for_each(|at| batches[at * each + 17] ^= 1);
    produce_bytes(&batches)
}

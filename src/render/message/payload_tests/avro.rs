//! Tests of Avro values.

use super::{any_change_is_tiled, cursor, tree_text};
use crate::protocol::decode::payload::avro::value;
use crate::protocol::layout::record_schemas::AvroSchema;
use crate::protocol::tree::Tree;

/// Returns the tree of a value without offsets and docs, one line for each node.
fn shown(schema: &str, bytes: &[u8]) -> Vec<String> {
    let schema = AvroSchema::read(schema, &|_| None).unwrap();
    let walk = |bytes: &[u8], tree: &mut Tree| {
        let mut cursor = cursor(bytes, tree);
        cursor.in_payload = true;
        let layout = cursor.add_layout(&schema.layout).unwrap();
        value(&mut cursor, &schema, layout);
        true
    };
    if bytes.len() > 1 {
        any_change_is_tiled(&bytes[..bytes.len().min(64)], walk);
    }
    let text = tree_text(bytes, walk);
    let line = |line: &str| {
        let line = line.trim_start_matches(['|', ' ', '+', '-']);
        line.split_once(" [0x").map_or(line, |(value, _)| value).to_owned()
    };
    text.lines().map(line).collect()
}

fn record(fields: &str) -> String {
    format!(r#"{{"type":"record","name":"R","fields":[{fields}]}}"#)
}

#[test]
fn arrays_have_blocks_with_or_without_a_size() {
    let schema = r#"{"type":"array","items":"int"}"#;
    assert_eq!(
        shown(schema, &[0x03, 0x04, 0x02, 0x04, 0x02, 0x06, 0x00]),
        [
            "[]int = 3 elements",
            "count long = -2",
            "size long = 2",
            "int[0] int = 1",
            "int[1] int = 2",
            "count long = 1",
            "int[2] int = 3",
            "count long = 0",
        ]
    );
}

#[test]
fn errors_say_what_was_expected_and_keep_what_comes_before() {
    let last = |schema: &str, bytes: &[u8]| {
        shown(schema, bytes).iter().rev().take(2).rev().cloned().collect::<Vec<_>>()
    };
    let text = record(r#"{"name":"a","type":"int"},{"name":"b","type":"string"}"#);
    assert_eq!(
        shown(&text, b"\x02\x0aabc"),
        [
            "R = struct",
            "a int = 1",
            "note: b string: length 5 exceeds the 3 bytes left in the input",
            "undecoded bytes = 4 bytes 0a 61 62 63",
        ]
    );
    assert_eq!(
        last(r#"["null","int"]"#, &[0x04, 0x02]),
        [
            "note: [null, int] has no number 2 in the schema, which ends at 1",
            "undecoded bytes = 2 bytes 04 02"
        ]
    );
    assert_eq!(
        last(r#"{"type":"enum","name":"E","symbols":["A"]}"#, &[0x01]),
        ["note: E has no number -1 in the schema, which ends at 0", "undecoded bytes = 1 byte 01"]
    );
    assert_eq!(
        last(r#""int""#, &[0x80, 0x80, 0x80, 0x80, 0x20]),
        ["note: int exceeds 32 bits", "undecoded bytes = 5 bytes 80 80 80 80 20"]
    );
    assert_eq!(last(r#""bytes""#, &[0x01]), ["note: the length is negative", "undecoded bytes = 1 byte 01"]);
    assert_eq!(
        last(r#""double""#, &[1, 2, 3]),
        ["note: double needs 8 bytes, only 3 left in the input", "undecoded bytes = 3 bytes 01 02 03"]
    );
    assert_eq!(
        last(r#""int""#, &[0x02, 0x07]),
        ["note: 1 byte left after the last field", "rest of the payload = 1 byte 07"]
    );
}

#[test]
fn hostile_values_and_schemas_take_little_work() {
    // An array of 2^60 elements.
    let count = [0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x20];
    let empty = record(r#"{"name":"a","type":"null"}"#);
    for items in ["\"null\"", &empty] {
        let lines = shown(&format!(r#"{{"type":"array","items":{items}}}"#), &[&count[..], &[0]].concat());
        assert_eq!(lines[2], "note: 1152921504606846976 elements without bytes, not shown");
        assert_eq!(lines.len(), 4);
    }
    let lines = shown(r#"{"type":"map","values":"null"}"#, &count);
    assert!(lines[2].starts_with("note: count 1152921504606846976 needs at least"), "{lines:?}");
    // A list that is longer than the maximum depth.
    let list = record(r#"{"name":"next","type":["null","R"]}"#);
    let lines = shown(&list, &[0x02; 100_000]);
    assert_eq!(lines[lines.len() - 2], "note: nested deeper than 64 levels; not decoded");
    // A record that contains itself, and therefore has no end.
    let lines = shown(&record(r#"{"name":"a","type":"R"},{"name":"b","type":"R"}"#), &[0]);
    assert!(lines.len() < 100, "{}", lines.len());
    // Each record contains the previous one twice, and the first one has no bytes.
    let mut schema = record("").replace("\"R\"", "\"R0\"");
    for level in 1..30 {
        let fields = format!(r#"{{"name":"a","type":{schema}}},{{"name":"b","type":"R{}"}}"#, level - 1);
        schema = record(&fields).replace("\"R\"", &format!("\"R{level}\""));
    }
    assert_eq!(shown(&schema, &[]).len(), 1);
}

#[test]
fn invalid_schemas_are_refused() {
    let error = |schema: &str| AvroSchema::read(schema, &|_| None).unwrap_err();
    assert_eq!(error(r#""Money""#), "no type \"Money\"");
    assert_eq!(error(&record(r#"{"name":"a","type":"Money"}"#)), "R.a: no type \"Money\"");
    assert_eq!(error(&record(r#"{"name":"a"}"#)), "R.a: no type");
    assert_eq!(error(r#"{"type":"array"}"#), "an array without \"items\"");
    assert_eq!(error(r#"[["null"]]"#), "a union directly within a union");
    assert_eq!(error("7"), "a type is neither a name, an object nor an array");
    assert!(error("{").starts_with("not valid JSON"));
    let nested = format!("{}\"int\"{}", "{\"type\":".repeat(100), "}".repeat(100));
    assert_eq!(error(&nested), "types are nested deeper than 64 levels");
    // Schemas that refer to each other without end.
    let find = |name: &str| {
        let number: u32 = name[1..].parse().ok()?;
        Some(format!(
            r#"{{"type":"record","name":"{name}","fields":[{{"name":"a","type":"R{}"}}]}}"#,
            number + 1
        ))
    };
    assert!(AvroSchema::read(r#""R0""#, &find).unwrap_err().contains("deeper than 64 levels"));
}

//! Tests of schema ids before values and in headers.

use super::{any_change_is_tiled, cursor, tree_text};
use crate::protocol::decode::payload::schema_registry::*;
use crate::protocol::decode::receiver::Receiver;
use crate::protocol::layout::{Flags, Kind, NodeType, builtin};
use crate::protocol::tree::Tree;

/// Creates the parent node for the leaves that `walk` adds, as the caller does.
fn within(bytes: &[u8], tree: &mut Tree, walk: impl Fn(&mut Tree) -> bool) -> bool {
    let mark = tree.open(NodeType::new(Kind::Struct, Flags::empty(), builtin::VALUE), 0);
    let found = walk(tree);
    if found {
        tree.close(mark, bytes.len());
    } else {
        tree.nodes.clear();
    }
    found
}

fn value_walk(bytes: &[u8], tree: &mut Tree) -> bool {
    within(bytes, tree, |tree| is_prefixed(bytes) && value(&mut cursor(bytes, tree), None))
}

fn header_walk(bytes: &[u8], tree: &mut Tree) -> bool {
    within(bytes, tree, |tree| header(b"__value_schema_id", &mut cursor(bytes, tree)))
}

fn shown(bytes: &[u8], walk: fn(&[u8], &mut Tree) -> bool) -> Vec<String> {
    any_change_is_tiled(bytes, walk);
    let text = tree_text(bytes, walk);
    text.lines().skip(1).map(|line| line.trim_start_matches("+-- ").to_owned()).collect()
}

#[test]
fn values_have_an_id_before_them() {
    assert_eq!(
        shown(b"\0\0\x01\x86\xa1{\"id\": 7}", value_walk),
        [
            "magic int8 = 0 [0x0000, 1B] 0 before an id of Confluent's Schema Registry, 1 before a GUID",
            "schemaId int32 = 100001 [0x0001, 4B] number of the schema in the registry",
            "payload = \"{\\\"id\\\": 7}\" [0x0005, 9B] data serialized with the schema",
        ]
    );
    let lines = shown(b"\0\0\0\0\x07\x02\x0aalice", value_walk);
    assert_eq!(
        lines[2],
        "payload = 7 bytes 02 0a 61 6c 69 63 65 [0x0005, 7B] data serialized with the schema"
    );
}

#[test]
fn numbers_and_texts_have_none() {
    for value in [
        &b""[..],
        b"\0\0\0\x07",
        b"\0\0\0\0\x07",
        // A time in milliseconds, and other eight-byte numbers.
        b"\0\0\x01\x8b\xcf\xe5\x68\0",
        b"\0\0\0\0\0\0\0\x2a",
        b"\0\0\0\0\0\0\0\0\0",
        b"\0\x01\0\0\x07abc",
        b"\x01\0\0\0\x07abc",
        b"\0\xff\xff\xff\xff\xffabc",
        b"plain text",
    ] {
        assert!(!is_prefixed(value), "{value:02x?}");
    }
}

#[test]
fn headers_have_an_id_or_a_guid() {
    let guid = b"\x01\x89\x79\x1c\x1a\x2b\x3c\x4d\x5e\x6f\x70\x81\x92\xa3\xb4\xc5\xd6";
    assert_eq!(
        shown(guid, header_walk)[1],
        "schemaGuid guid = 89791c1a-2b3c-4d5e-6f70-8192a3b4c5d6 [0x0001, 16B] globally unique id of the schema"
    );
    let indexes = [&guid[..], &[0x04, 0x02, 0x00]].concat();
    let lines = shown(&indexes, header_walk);
    assert!(lines[2].starts_with("messageIndexes varint = 2 ["), "{lines:?}");
    assert!(lines[3].starts_with("index varint = 1 ["), "{lines:?}");
    assert!(lines[4].starts_with("index varint = 0 ["), "{lines:?}");
    assert_eq!(shown(b"\0\0\0\0\x07\0", header_walk).len(), 3);
    let no = |bytes: &[u8]| !header_walk(bytes, &mut Tree::new());
    assert!(no(b"\0\0\0\0\x07\x02") && no(b"\0\0\0\0\x07\x00\x00") && no(b"\x02\0\0\0\x07") && no(b""));
    assert!(!header(b"trace-id", &mut cursor(guid, &mut Tree::new())));
}

//! Every kind of text file gives the same result in every accepted encoding, and names these if it has another.

use std::fs;

use super::serializers::produce;
use crate::common;
use crate::common::program::{Run, kdissect};

const ACCEPTED: &str = "UTF-8, or as UTF-16 with a byte order mark";

/// A text as editors, shells and chats change it.
fn variants(text: &str) -> Vec<(&'static str, Vec<u8>)> {
    let utf16 = |text: &str, unit: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(unit).collect();
    let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    let mut quotes = ['“', '”'].into_iter().cycle();
    let smart: String = text.chars().map(|c| if c == '"' { quotes.next().unwrap() } else { c }).collect();
    vec![
        ("UTF-16LE", utf16(&windows, u16::to_le_bytes)),
        ("UTF-16BE", utf16(&windows, u16::to_be_bytes)),
        ("mark and CRLF", windows.into()),
        ("CR", text.replace('\n', "\r").into()),
        ("blank lines", format!("\n{}", text.replace('\n', " \n\n")).into()),
        ("no-break spaces", text.replace(' ', "\u{a0}").into()),
        ("smart quotes", smart.into()),
        ("fence", format!("```text\n{text}\n```\n").into()),
    ]
}

/// Checks that the output has `expected` and does not change, except for positions in the text.
fn check(name: &str, text: &str, arguments: &str, input: &[u8], expected: &str) {
    let folder = tempfile::tempdir().unwrap();
    let places = regex::bytes::Regex::new(r"(?-u)\[0x\w+, \w+\]").unwrap();
    let run = |bytes: &[u8]| {
        fs::write(folder.path().join(name), bytes).unwrap();
        let ran = kdissect(arguments.replace("{}", name).split(' ')).current_dir(&folder).run_with(input);
        (ran.status, String::from_utf8_lossy(&places.replace_all(&ran.bytes, b"")).into_owned(), ran.errors)
    };
    let original = run(text.as_bytes());
    assert!(original.0 == 0 && original.1.contains(expected), "{name}: {original:?}");
    for (variant, bytes) in variants(text) {
        assert_eq!(run(&bytes), original, "{name}, {variant}");
    }
    for unit in [u16::to_le_bytes, u16::to_be_bytes] {
        let (status, output, errors) = run(&Vec::from_iter(text.encode_utf16().flat_map(unit)));
        let all = common::folded(&format!("{output}{errors}"));
        assert!(all.contains(ACCEPTED) && !output.contains(expected), "{name} without a mark: {all}");
        // A capture is still listed without its keys.
        assert!(status != 0 || name.ends_with(".keys"), "{name} without a mark");
    }
}

#[test]
#[ignore = "slow"]
fn schemas_of_records() {
    let (avro, protobuf) = (produce(&[b"\0\0\0\0\x07\x08Oslo"]), produce(&[b"\0\0\0\0\x07\0\x0a\x04Oslo"]));
    let avsc = "// a city's name\n{\"type\": \"string\"}\n";
    let proto = "// a city's name\nsyntax = \"proto3\";\nmessage City { string name = 1; }\n";
    for arguments in ["--format json --value-schema {} -", "--format json --schema-registry . -"] {
        check("7.AVSC", avsc, arguments, &avro, ":\"Oslo\"");
        check("7.Proto", proto, arguments, &protobuf, ":\"Oslo\"");
    }
    let listing = "[\n{\"id\": 7, \"schema\": \"\\\"string\\\"\"}\n]\n";
    check("all.json", listing, "--format json --schema-registry {} -", &avro, ":\"Oslo\"");
}

#[test]
#[ignore = "slow"]
fn definitions_and_messages() {
    let definition = r#"{"apiKey": 900, "type": "request", "name": "ThingRequest", "validVersions": "0",
        "flexibleVersions": "none", "fields": [{"name": "Weight", "type": "int8", "versions": "0+"}]}"#;
    let frame = b"\0\0\0\x0b\x03\x84\0\0\0\0\0\x01\xff\xff\x05";
    check("Thing.JSON", definition, "--schemas . -", frame, "Weight int8 = 5");
    let message = fs::read_to_string("samples/json/heartbeat_response_v4.json").unwrap();
    check("message.json", &message, "encode --hex {}", b"", "00 1b 00");
    for text in [
        "00 00 00 0a 00 12 00 00\n00 00 00 07 ff ff\n",
        "# A frame\n0000  00 00 00 0a 00 12 00 00  # start\n0008  00 00 00 07 ff ff\n",
    ] {
        check("frame.txt", text, "{}", b"", "correlation_id int32 = 7");
    }
}

#[test]
#[ignore = "slow"]
fn files_of_a_broker() {
    for (name, text) in [
        ("leader-epoch-checkpoint", "0\n2\n0 0\n3 1042\n"),
        ("replication-offset-checkpoint", "0\n1\norders 0 1042\n"),
        ("meta.properties", "version=1\nnode.id = 1042\n"),
        ("partition.metadata", "version: 0\ntopic_id: 1042ZMhjTG6WQp5XIrWCLQ"),
        ("quorum-state", "{\"leaderId\": 1,\n\"leaderEpoch\": 1042}"),
    ] {
        check(name, text, "{}", b"", "1042");
    }
}

#[test]
fn a_byte_that_is_not_utf8_is_an_error_only_inside_the_message() {
    let frame = |client: &[u8]| {
        [br"b'\x00\x00\x00\x0e\x00\x12\x00\x00\x00\x00\x00\x07\x00\x04", client, b"'\n"].concat()
    };
    let beside = [b"10:00:03 INFO gr\xf6\xdfe\n10:00:04 DEBUG sending ", &frame(b"cafe")[..]].concat();
    let ran = kdissect(["-"]).run_with(&beside);
    assert_eq!((ran.status, &*ran.errors), (0, ""));
    assert!(String::from_utf8_lossy(&ran.bytes).contains("\"cafe\""));
    for inside in [
        &frame(b"caf\xe9")[..],
        b"00 00 00 0e 00 12 00 00 00 00 00 07 00 04 63 \xe9 66 65\n",
        b"10:00:03 DEBUG sent 0000000e0012000000000007000463\xe96665\n",
        b"10:00:03 DEBUG sent 0000000e00120000000000070004636\xe916665\n",
        b"10:00:03 DEBUG sent AAAADgASAAAAAAAHAARj\xe9YWZl\n",
    ] {
        let ran = kdissect(["-"]).run_with(inside);
        assert!(ran.status == 2 && ran.bytes.is_empty(), "{}", ran.errors);
        assert!(common::folded(&ran.errors).contains(ACCEPTED), "{}", ran.errors);
    }
}

#[test]
fn a_truncated_line_is_not_blamed_on_a_stray_byte_in_its_prefix() {
    let log = |thread: &[u8]| {
        let line = |bytes: &[u8]| [b"10:00:04 DEBUG [", thread, b"] sent ", bytes, b"\n"].concat();
        [line(b"0000000e0012000000000007000463616665"), line(b"0000000e00120000000000080004...")].concat()
    };
    let [stray, clean] =
        [&b"T\xe2che-1"[..], b"Tache-1"].map(|thread| kdissect(["list", "-"]).run_with(&log(thread)));
    assert!(clean.status == 1 && clean.text().contains("ApiVersions"), "{}", clean.errors);
    assert_eq!((stray.status, &stray.bytes, &stray.errors), (1, &clean.bytes, &clean.errors));
}

#[test]
fn utf16_without_a_mark_is_not_dumped() {
    let bytes = Vec::from_iter("sasl.password=correct-horse\n".encode_utf16().flat_map(u16::to_le_bytes));
    for arguments in [&["-"][..], &["--no-size", "-"], &["list", "-"], &["errors", "-"], &["encode", "-"]] {
        let ran = kdissect(arguments).run_with(&bytes);
        assert!(ran.status != 0 && ran.bytes.is_empty(), "{arguments:?}");
        assert!(common::folded(&ran.errors).contains(ACCEPTED), "{arguments:?}: {}", ran.errors);
    }
}

#[test]
fn key_logs() {
    let keys = fs::read_to_string("samples/captures/kafkajs_tls.keys").unwrap();
    let capture = fs::read("samples/captures/kafkajs_tls.pcap").unwrap();
    check("tls.keys", &keys, "list --keylog {} -", &capture, "Produce");
}

#[test]
fn only_checkpoints_may_be_empty() {
    let folder = tempfile::tempdir().unwrap();
    for (name, status) in
        [("cleaner-offset-checkpoint", 0), ("leader-epoch-checkpoint", 0), ("meta.properties", 1)]
    {
        fs::write(folder.path().join(name), "").unwrap();
        assert_eq!(kdissect([folder.path().join(name)]).run().status, status, "{name}");
    }
}

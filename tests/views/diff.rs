//! Tests of `kdissect diff`, with its complete output.

mod alignment;
mod conversations;
mod glance;
mod laws;
mod meant;
mod records;

use crate::common::program::{Ran, Run};
use crate::common::sweep::{Sweep, sweep_tests};
use crate::common::{self, program};

use std::fs;
use std::path::{Path, PathBuf};

use kdissect::inspect::diff::{Side, compare};
use kdissect::protocol::codec::hex::digits;
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::encode::sample::random;
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::layout::value::{Struct, TaggedValue, Value};
use kdissect::protocol::schema::Direction;
use kdissect::protocol::tree::Tree;
use kdissect::values;
use serde_json::{Value as Json, json};

use common::{all_messages, decode, make_frame, samples, seed};

const METADATA: i16 = 3;
const FETCH: i16 = 1;

/// Creates a folder for the frames of a test.
fn folder(test: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("diff").join(test);
    fs::create_dir_all(&folder).unwrap();
    folder
}

/// Runs `kdissect diff`. Returns standard output, standard error and the exit status.
fn diff(folder: &Path, arguments: &[&str]) -> (String, String, i32) {
    let output = program::kdissect(["diff"]).current_dir(folder).args(arguments).output().unwrap();
    let utf8 = |bytes: Vec<u8>| String::from_utf8(bytes).unwrap();
    (utf8(output.stdout), utf8(output.stderr), output.status.code().unwrap())
}

/// Compares two inputs, which are named `a` and `b`.
fn run(a: &[u8], b: &[u8], options: &[&str]) -> Ran {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("a"), a).unwrap();
    fs::write(folder.path().join("b"), b).unwrap();
    program::kdissect(["diff", "a", "b"]).args(options).current_dir(folder.path()).run()
}

/// Compares two frames and checks the complete output.
fn expect(test: &str, (a, b): (&[u8], &[u8]), arguments: &[&str], expected: &str, status: i32) {
    let folder = folder(test);
    fs::write(folder.join("a.bin"), a).unwrap();
    fs::write(folder.join("b.bin"), b).unwrap();
    let (printed, complaints, code) = diff(&folder, &[arguments, &["a.bin", "b.bin"]].concat());
    assert_eq!(printed, expected.trim_start());
    assert_eq!((complaints.as_str(), code), ("", status));
}

fn structs(elements: Vec<Vec<Value>>) -> Value {
    elements.into_iter().map(Struct::from).collect()
}

/// Encodes a Metadata response of v9 or v12 with a broker for each port and a topic for each name and leader.
fn metadata(version: i16, ports: &[i64], topics: &[(&str, i64)], correlation_id: i32) -> Vec<u8> {
    let brokers = ports
        .iter()
        .map(|port| values![port % 10, format!("broker-{}", port % 10), *port, Value::Null])
        .collect();
    let topics = topics
        .iter()
        .map(|(name, leader)| {
            let replicas = Value::from_iter([1, 2, 3]);
            let partition = values![0, 0, *leader, 4, replicas.clone(), replicas, Value::Array(Vec::new())];
            let mut topic = values![0, *name];
            topic.extend((version >= 10).then_some(Value::Uuid([7; 16])));
            topic.extend([Value::Bool(false), structs(vec![partition]), Value::from(i64::from(i32::MIN))]);
            topic
        })
        .collect();
    let mut fields = values![0, structs(brokers), "cluster", 1, structs(topics)];
    fields.extend((version < 11).then_some(Value::from(i64::from(i32::MIN))));
    let catalogue = Catalogue::embedded();
    let message = (Direction::Response, METADATA, version);
    make_frame(&mut Decoder::new(&catalogue), message, &Struct::from(fields), correlation_id, "")
}

/// Encodes a Fetch response v16 without topics, with the nodes of leaders.
fn fetch(nodes: Option<&[i64]>) -> Vec<u8> {
    let nodes = nodes.map(|nodes| {
        let node = |id: &i64| values![*id, "broker", 9092, Value::Null];
        (0, TaggedValue::Known(structs(nodes.iter().map(node).collect())))
    });
    let body = Struct { fields: values![0, 0, 0, Value::Array(vec![])], tagged: nodes.into_iter().collect() };
    let catalogue = Catalogue::embedded();
    make_frame(&mut Decoder::new(&catalogue), (Direction::Response, FETCH, 16), &body, 5, "")
}

const METADATA_V9: [&str; 5] = ["--response", "--api", "Metadata", "--api-version", "9"];
const FETCH_V16: [&str; 5] = ["--response", "--api", "Fetch", "--api-version", "16"];

#[test]
fn equal_frames() {
    let frame = fs::read(samples().join("describe_transactions_request_v0.bin")).unwrap();
    let expected = "\
a: a.bin
   DescribeTransactionsRequest v0, request header v2, 18 bytes on the wire
b: b.bin
   DescribeTransactionsRequest v0, request header v2, 18 bytes on the wire

all 5 fields and all bytes are equal
";
    expect("equal", (&frame, &frame), &[], expected, 0);
}

#[test]
fn one_changed_value() {
    let a = metadata(9, &[9091, 9092], &[("orders", 1), ("payments", 2)], 7);
    let b = metadata(9, &[9091, 9092], &[("orders", 1), ("payments", 3)], 7);
    let expected = "\
a: a.bin, MetadataResponse v9, response header v1, 188 bytes on the wire
b: b.bin, MetadataResponse v9, response header v1, 188 bytes on the wire

Topics[\"payments\"], partition 0
  ~ LeaderId = 2 -> 3
      a 008e  00 00 00 02
      b 008e  00 00 00 03

42 fields equal, 1 changed
";
    expect("value", (&a, &b), &METADATA_V9, expected, 1);
}

#[test]
fn different_versions() {
    let a = metadata(9, &[9091], &[("orders", 1)], 7);
    let b = metadata(12, &[9091], &[("orders", 1)], 8);
    let arguments = [&METADATA_V9[..], &["--api-version-b", "12"]].concat();
    let expected = "\
a: a.bin, MetadataResponse v9, response header v1, 109 bytes on the wire
b: b.bin, MetadataResponse v12, response header v1, 121 bytes on the wire

  - ClusterAuthorizedOperations = -2147483648 (not provided), not a field of v12
      a 0068  80 00 00 00
Topics[\"orders\"]
  + TopicId = BwcHBwcHBwcHBwcHBwcHBw, not a field of v9
      b 0037  07 07 07 07 07 07 07 07 07 07 07 07 07 07 07 07

so these differ too: size
differ in any two runs: correlation_id 7 -> 8
22 fields equal, 1 changed, 1 only in a, 1 only in b
";
    expect("versions", (&a, &b), &arguments, expected, 1);
}

#[test]
fn an_element_in_the_middle_with_map_keys() {
    let a = metadata(9, &[9091, 9093], &[("orders", 1), ("refunds", 1)], 7);
    let b = metadata(9, &[9091, 9092, 9093], &[("orders", 1), ("payments", 1), ("refunds", 3)], 7);
    let expected = "\
a: a.bin, MetadataResponse v9, response header v1, 187 bytes on the wire
b: b.bin, MetadataResponse v9, response header v1, 266 bytes on the wire

  + Brokers[broker 2]
      b 0021  00 00 00 02 09 62 72 6f 6b 65 72 2d 32 00 00 23 …
  + Topics[\"payments\"]
      b 008e  00 00 09 70 61 79 6d 65 6e 74 73 00 02 00 00 00 …
Topics[\"refunds\"], partition 0
  ~ LeaderId = 1 -> 3
      a 008d  00 00 00 01
      b 00dc  00 00 00 03

so these differ too: size, Brokers.length, Topics.length
42 fields equal, 1 changed, 2 only in b
";
    expect("element", (&a, &b), &METADATA_V9, expected, 1);
}

#[test]
fn a_tagged_field_in_one_only() {
    let expected = "\
a: a.bin, FetchResponse v16, response header v1, 21 bytes on the wire
b: b.bin, FetchResponse v16, response header v1, 58 bytes on the wire

  + NodeEndpoints = 2 elements, tag omitted in a
      b 0017  03|00 00 00 01 07 62 72 6f 6b 65 72 00 00 23 84 00 …

so these differ too: size, tagged_fields
5 fields equal, 1 only in b
";
    expect("tagged", (&fetch(None), &fetch(Some(&[1, 2]))), &FETCH_V16, expected, 1);
}

#[test]
fn responses_are_known_by_themselves() {
    let a = metadata(9, &[9091], &[("orders", 1)], 7);
    let b = metadata(9, &[9091], &[("orders", 2)], 7);
    let expected = "\
a: a.bin, MetadataResponse v9, response header v1, 109 bytes on the wire
b: b.bin, MetadataResponse v9, response header v1, 109 bytes on the wire

Topics[\"orders\"], partition 0
  ~ LeaderId = 1 -> 2
      a 003f  00 00 00 01
      b 003f  00 00 00 02

23 fields equal, 1 changed
";
    expect("lone", (&a, &b), &[], expected, 1);
}

#[test]
fn elements_in_another_order() {
    let a = metadata(9, &[9091, 9092], &[("orders", 1)], 7);
    let b = metadata(9, &[9092, 9091], &[("orders", 1)], 7);
    let expected = "\
a: a.bin, MetadataResponse v9, response header v1, 128 bytes on the wire
b: b.bin, MetadataResponse v9, response header v1, 128 bytes on the wire

  ~ Brokers = different order, [0] in a is [1] in b: struct (NodeId = 1)

28 fields equal, 1 changed
";
    expect("order", (&a, &b), &METADATA_V9, expected, 1);
}

/// SaslAuthenticate v0: error code, error message, auth bytes.
fn sasl(token: &[u8], error_message: Option<&str>) -> Vec<u8> {
    let fields = values![0, error_message, token.to_vec()];
    let catalogue = Catalogue::embedded();
    make_frame(&mut Decoder::new(&catalogue), (Direction::Response, 36, 0), &Struct::from(fields), 1, "")
}

#[test]
fn bytes_say_where_they_begin_to_differ() {
    let arguments = ["--response", "--api", "36", "--api-version", "0", "--show-secrets"];
    let expected = "\
a: a.bin, SaslAuthenticateResponse v0, response header v0, 21 bytes on the wire
b: b.bin, SaslAuthenticateResponse v0, response header v0, 20 bytes on the wire

  ~ ErrorMessage = \"no\" -> null
      a 000a  00 02|6e 6f
      b 000a  ff ff
AuthBytes
  ~ token = 3 bytes 01 02 03 -> 4 bytes 01 ff 03 04
      a 0012  01 02 03
      b 0010  01 ff 03 04

so these differ too: size, AuthBytes.length
2 fields equal, 2 changed
";
    let (a, b) = (sasl(&[1, 2, 3], Some("no")), sasl(&[1, 0xff, 3, 4], None));
    expect("bytes", (&a, &b), &arguments, expected, 1);
    let (printed, _, _) = {
        let folder = folder("bytes_end");
        fs::write(folder.join("a.bin"), sasl(&[1, 2, 3], None)).unwrap();
        fs::write(folder.join("b.bin"), sasl(&[1, 2], None)).unwrap();
        diff(&folder, &[&arguments[..], &["--format=json", "a.bin", "b.bin"]].concat())
    };
    assert!(printed.contains("equal up to 0x0012, where b ends\""), "{printed}");
}

#[test]
fn fields_can_be_ignored() {
    let a = metadata(9, &[9091], &[("orders", 1)], 7);
    let b = metadata(9, &[9091], &[("orders", 2)], 8);
    let arguments = [&METADATA_V9[..], &["--ignore", "correlation_id", "--ignore", "Topics"]].concat();
    let expected = "\
a: a.bin, MetadataResponse v9, response header v1, 109 bytes on the wire
b: b.bin, MetadataResponse v9, response header v1, 109 bytes on the wire

8 fields equal, 2 ignored
";
    expect("ignored", (&a, &b), &arguments, expected, 0);
}

#[test]
fn a_path_is_ignored_with_keys_or_with_indices() {
    let folder = folder("ignored_paths");
    fs::write(folder.join("a.bin"), metadata(9, &[9091], &[("orders", 1)], 7)).unwrap();
    fs::write(folder.join("b.bin"), metadata(9, &[9091], &[("orders", 2)], 7)).unwrap();
    for (path, status) in [
        ("Topics[0].Partitions[0].LeaderId", 0),
        ("Topics[\"orders\"].Partitions[partition 0].LeaderId", 0),
        ("Topics[\"payments\"].Partitions[partition 0].LeaderId", 1),
    ] {
        assert_eq!(diff(&folder, &["--ignore", path, "a.bin", "b.bin"]).2, status, "{path}");
    }
}

#[test]
fn paired_elements_with_different_keys_keep_their_index() {
    let request = |topic: &str| {
        let message = json!({"direction": "request", "apiName": "Metadata", "apiVersion": 1, "clientId": "me",
            "body": {"topics": [{"name": topic}]}});
        kdissect::Dissector::default().encode(&message.to_string()).unwrap()
    };
    let folder = folder("other_keys");
    fs::write(folder.join("a.bin"), request("orders")).unwrap();
    fs::write(folder.join("b.bin"), request("refunds")).unwrap();
    let (printed, ..) = diff(&folder, &["a.bin", "b.bin"]);
    assert!(printed.contains("\nTopics[0]\n  ~ Name = \"orders\""), "{printed}");
}

#[test]
fn a_topic_id_in_a_capture_is_labeled_by_its_name() {
    let (printed, ..) = diff(&samples(), &["--message", "31,135", "captures/java_errors.pcap"]);
    assert!(
        printed.contains("- TopicData[\"countries\"]") && printed.contains("+ TopicData[\"orders\"]"),
        "{printed}"
    );
    let (json, ..) = diff(&samples(), &["--message", "31,135", "--format=json", "captures/java_errors.pcap"]);
    assert!(json.contains("\"TopicData[0]\"") && !json.contains("countries"), "{json}");
}

#[test]
fn equal_fields_may_be_written_otherwise() {
    let a = fetch(None);
    // The number of topics, 1 for none, as a varint that is longer than necessary.
    let mut b = a.clone();
    b.splice(19..20, [0x81, 0x00]);
    b[3] += 1;
    let expected = "\
a: a.bin, FetchResponse v16, response header v1, 21 bytes on the wire
b: b.bin, FetchResponse v16, response header v1, 22 bytes on the wire

all 5 fields are equal, but encoded differently

encoding:
  b has overlong varints: 1 field, Responses
";
    expect("spelling", (&a, &b), &FETCH_V16, expected, 0);
}

/// What the text says about the encodings of two frames in hex.
fn encodings(a: &str, b: &str, arguments: &[&str]) -> Vec<String> {
    let (printed, ..) = diff(&samples(), &[arguments, &["--hex", a, "--hex", b]].concat());
    let unwrapped = printed.replace("\n    ", " ");
    let lines = unwrapped.lines().skip_while(|line| *line != "encoding:").skip(1);
    lines.map(|line| line.trim().to_owned()).collect()
}

#[test]
fn each_kind_of_encoding_has_its_first_field_and_its_count() {
    let v3 = "00000016 000c 0003 00000001 0000 0001 67 00000007 0001 6d ffff";
    let v4 = "00000015 000c 0004 00000001 0000 00 02 67 00000007 02 6d 00 00";
    let flexible = |side: char| {
        [
            format!("{side} has compact instead of fixed lengths: 3 fields, first GroupId"),
            format!("{side} has tagged fields: 2 structs, first RequestHeader.tagged_fields"),
        ]
    };
    assert_eq!(encodings(v3, v4, &[]), flexible('b'));
    assert_eq!(encodings(v4, v3, &[]), flexible('a'));
    // The length of MemberId, and the count of tagged fields.
    let overlong = "00000018 000c 0004 00000001 0000 00 02 67 00000007 828000 6d 00 8000";
    assert_eq!(encodings(v4, overlong, &[]), ["b has overlong varints: 2 fields, first MemberId"]);
    assert_eq!(
        encodings(v4, overlong, &["--ignore", "MemberId"]),
        ["b has overlong varints: 1 field, tagged_fields"]
    );
    assert!(encodings(overlong, overlong, &[]).is_empty());
    // A length of 128 needs its two bytes.
    let long = format!("00000095 000c 0004 00000001 0000 00 8101 {} 00000007 02 6d 00 00", "67".repeat(128));
    assert!(encodings(v4, &long, &[]).is_empty());
    let (json, _, status) = diff(&samples(), &["--format=json", "--hex", v4, "--hex", overlong]);
    let expected = json!([{ "kind": "overlongVarint", "in": "b", "count": 2, "path": "MemberId" }]);
    assert_eq!((&serde_json::from_str::<Json>(&json).unwrap()["encodings"], status), (&expected, 0));
}

#[test]
fn wider_integers_and_fields_that_become_tagged_are_encodings() {
    let folder = folder("wider");
    let fields = json!([
        { "name": "Level", "type": "int16", "versions": "0" },
        { "name": "Level", "type": "int32", "versions": "1+" },
        { "name": "Mark", "type": "int8", "versions": "0" },
        { "name": "Mark", "type": "int8", "versions": "1+", "taggedVersions": "1+", "tag": 0 },
    ]);
    let definition = json!({ "apiKey": 999, "type": "request", "name": "GaugeRequest", "validVersions": "0-1",
        "flexibleVersions": "0+", "fields": fields });
    fs::write(folder.join("GaugeRequest.json"), definition.to_string()).unwrap();
    let v0 = "0000000f 03e7 0000 00000001 0000 00 0005 07 00";
    let v1 = "00000013 03e7 0001 00000001 0000 00 00000005 01 00 01 07";
    assert_eq!(
        encodings(v0, v1, &["--schemas", folder.to_str().unwrap()]),
        ["b has tagged instead of regular fields: 1 field, Mark", "b has wider integers: 1 field, Level"]
    );
}

#[test]
fn an_overlong_varint_in_a_record_is_named() {
    // Produce v3 with one record, which has this offset delta.
    let produce = |delta: &[u8]| {
        let record = [&[2 * (5 + delta.len() as u8), 0, 0], delta, &[1, 1, 0]].concat();
        let covered = [&[0; 22][..], &[0xff; 14], &[0, 0, 0, 1], &record].concat();
        let batch = format!(
            "{:016x}{:08x}0000000002{:08x}{}",
            0,
            covered.len() + 9,
            crc32c::crc32c(&covered),
            digits(&covered)
        );
        let content = format!(
            "00000003000000010000ffff000100000000000000010001740000000100000000{:08x}{batch}",
            batch.len() / 2
        );
        format!("{:08x}{content}", content.len() / 2)
    };
    let path = "TopicData[\"t\"], partition 0, Record[0], offsetDelta";
    assert_eq!(
        encodings(&produce(&[0]), &produce(&[0x80, 0]), &[]),
        [format!("b has overlong varints: 1 field, {path}")]
    );
}

#[test]
fn a_malformed_frame_gets_the_cause_that_the_program_gives_it() {
    let good = "00000019 0012 0003 00000001 0004 74657374 00 05 6a617661 04 312e30 00";
    let bad = "00000018 0012 0003 00000001 0004 74657374 05 6a617661 04 312e30 00";
    let alone = program::kdissect(["--hex", bad]).run();
    let cause = alone.text().lines().next().unwrap().strip_prefix("error: ").unwrap();
    let (printed, errors, status) = diff(&samples(), &["--hex", good, "--hex", bad]);
    assert!(status == 1 && errors.is_empty() && printed.matches(cause).count() == 1, "{printed}{errors}");
    assert!(!printed.contains("encoding:") && !printed.contains("not a field"), "{printed}");
}

/// Responses of a conversation are identified by their requests.
#[test]
fn a_frame_of_several_is_chosen() {
    let folder = folder("several");
    fs::copy(samples().join("conversation.bin"), folder.join("a.bin")).unwrap();
    let (printed, complaints, code) = diff(&folder, &["--frame", "6", "a.bin", "a.bin"]);
    let expected = "\
note: a.bin has 6 frames; comparing frame 6 (see --frame)
note: a.bin has 6 frames; comparing frame 6 (see --frame)
a: a.bin, MetadataResponse v1, response header v0, 63 bytes on the wire
b: a.bin, MetadataResponse v1, response header v0, 63 bytes on the wire

all 10 fields and all bytes are equal
";
    assert_eq!((printed.as_str(), complaints.as_str(), code), (expected, "", 0));
    let (_, complaints, code) = diff(&folder, &["--frame", "1,3", "a.bin", "a.bin"]);
    assert!(code == 2 && complaints.contains("different APIs, with the keys 18 and 12"), "{complaints}");
}

#[test]
fn json_has_all_that_the_text_has() {
    let folder = folder("json");
    fs::write(folder.join("a.bin"), metadata(9, &[9091], &[("orders", 1)], 7)).unwrap();
    fs::write(folder.join("b.bin"), metadata(12, &[9091], &[("orders", 1)], 8)).unwrap();
    let arguments = [&METADATA_V9[..], &["--api-version-b", "12", "--format", "json", "a.bin", "b.bin"]];
    let (printed, complaints, code) = diff(&folder, &arguments.concat());
    assert_eq!((complaints.as_str(), code), ("", 1));
    let printed: serde_json::Value = serde_json::from_str(&printed).unwrap();
    let message = |input: &str, version: i16, bytes: usize| {
        serde_json::json!({ "input": input, "message": "MetadataResponse", "apiKey": 3, "apiVersion": version,
            "headerVersion": 1, "bytes": bytes, "malformed": false })
    };
    let expected = serde_json::json!({
        "a": message("a.bin", 9, 109),
        "b": message("b.bin", 12, 121),
        "notes": [],
        "equal": 22, "changed": 1, "onlyInA": 1, "onlyInB": 1, "ignored": 0,
        "firstDifferingOffset": 3,
        "consequences": [
            { "path": "size", "a": { "value": "105", "offset": 0, "length": 4 }, "b": { "value": "117", "offset": 0, "length": 4 } },
        ],
        "differences": [
            { "path": "correlation_id", "change": "changed", "remark": "unique to each request",
              "a": { "value": "7", "offset": 4, "length": 4 }, "b": { "value": "8", "offset": 4, "length": 4 } },
            { "path": "Topics[0].TopicId", "change": "onlyInB", "remark": "not a field of v9",
              "a": null, "b": { "value": "BwcHBwcHBwcHBwcHBwcHBw", "offset": 55, "length": 16 } },
            { "path": "ClusterAuthorizedOperations", "change": "onlyInA", "remark": "not a field of v12",
              "a": { "value": "-2147483648 (not provided)", "offset": 104, "length": 4 }, "b": null },
        ],
    });
    assert_eq!(printed, expected);
}

#[test]
fn records_are_compared_by_field_if_there_are_schemas() {
    let frame = |compression: &str, values: &[&str]| {
        let record = |value: &&str| json!({"timestamp": 1, "key": "k", "value": value, "headers": []});
        let records: Vec<Json> = values.iter().map(record).collect();
        let batch = json!({"attributes": {"compression": compression}, "records": records});
        let message = json!({"direction": "request", "apiName": "Produce", "apiVersion": 9, "clientId": "me",
            "body": {"topicData": [{"name": "orders", "partitionData": [{"records": [batch]}]}]}});
        kdissect::Dissector::default().encode(&message.to_string()).unwrap()
    };
    let folder = folder("schemas");
    let schema = json!({"type": "record", "name": "Order", "fields": [
        {"name": "id", "type": "int"}, {"name": "currency", "type": "string"}]});
    fs::write(folder.join("order.avsc"), schema.to_string()).unwrap();
    // The id, the length of the text, and the text.
    fs::write(folder.join("a.bin"), frame("lz4", &["\x02\x06EUR", "\x04\x06EUR", "\x06\x06EUR"])).unwrap();
    fs::write(folder.join("b.bin"), frame("lz4", &["\x02\x06USD", "\x06\x06EUR"])).unwrap();
    fs::write(folder.join("c.bin"), frame("none", &["\x02\x06USD", "\x06\x06EUR"])).unwrap();
    let differences = |files: [&str; 2], more: &[&str]| -> Vec<String> {
        let (text, _, status) = diff(&folder, &[&["--format", "json"], &files[..], more].concat());
        assert_eq!(status, 1);
        let json: Json = serde_json::from_str(&text).unwrap();
        let value =
            |difference: &Json, side: &str| difference[side]["value"].as_str().unwrap_or("-").to_owned();
        let difference = |one: &Json| {
            let path = one["path"].as_str().unwrap().trim_start_matches("TopicData[0].PartitionData[0].");
            format!("{path}: {} / {}", value(one, "a"), value(one, "b"))
        };
        json["differences"].as_array().unwrap().iter().map(difference).collect()
    };
    let schema = ["--value-schema", "order.avsc"];
    let expected = [
        "Records.RecordBatch.Record[0].value.currency: \"EUR\" (varint len=3) / \"USD\" (varint len=3)",
        "Records.RecordBatch.Record[1]: record (key = \"k\") / -",
    ];
    assert_eq!(differences(["a.bin", "b.bin"], &schema), expected);
    // Without a schema, the value is the deepest field.
    assert!(differences(["a.bin", "b.bin"], &[])[0].starts_with("Records.RecordBatch.Record[0].value: "));
    let codec = "Records.RecordBatch.attributes.compression: 3 (lz4) / 0 (none)";
    assert_eq!(differences(["b.bin", "c.bin"], &schema), [codec]);
}

#[test]
#[ignore = "slow"]
fn what_cannot_be_compared_is_refused() {
    let folder = folder("refused");
    fs::write(folder.join("fetch.bin"), fetch(None)).unwrap();
    fs::write(folder.join("empty.bin"), []).unwrap();
    let sample = |name: &str| samples().join(name).to_str().unwrap().to_owned();
    let (request, response) =
        (sample("describe_transactions_request_v0.bin"), sample("describe_transactions_response_v0.bin"));
    let join_group = sample("join_group_request_v5.bin");
    for (arguments, complaint) in [
        (vec![&*request, &*response], "a request cannot be compared with a response"),
        (vec![&*request, &*join_group], "different APIs, with the keys 65 and 11"),
        (vec![&*request], "expected two inputs to compare, found 1"),
        (vec!["-", "-"], "only be used for one"),
        (vec![&*request, "empty.bin"], "empty.bin: empty input"),
        (vec![&*request, "absent.bin"], "absent.bin"),
        (vec!["--frame", "2", &*request, &*request], "no frame 2: the input has 1 frame"),
        (vec!["--frame", "0", &*request, &*request], "expected a number"),
        (vec!["--api-version-b", "3", &*request, &*request], "--api-version"),
    ] {
        let (printed, complaints, code) = diff(&folder, &arguments);
        assert_eq!((printed.as_str(), code), ("", 2), "{arguments:?}");
        assert!(complaints.contains(complaint), "{arguments:?}: {complaints}");
    }
}

#[test]
#[ignore = "slow"]
fn a_broken_frame_is_compared_as_far_as_it_goes() {
    let whole = samples().join("metadata_response_v12.bin");
    let broken = samples().join("metadata_response_v12_wrong_count.bin");
    let (printed, complaints, code) =
        diff(&folder("broken"), &[whole.to_str().unwrap(), broken.to_str().unwrap()]);
    assert_eq!(code, 1);
    assert!(printed.contains("\n  ~ Topics = 1 element -> 100 elements\n"), "{printed}");
    assert!(printed.contains(" fields equal, 1 changed") && !printed.contains("only in"), "{printed}");
    assert!(
        printed.lines().next().unwrap().contains("Topics at 0x0065") && complaints.is_empty(),
        "{printed}"
    );
}

/// Every message is equal to itself, and the differences between two messages are symmetric.
#[test]
fn comparing_is_even_handed() {
    let catalogue = Catalogue::embedded();
    let mut decoder = Decoder::new(&catalogue);
    let mut rng = fastrand::Rng::with_seed(seed());
    let mut before: Option<((Direction, i16), Vec<u8>, i16)> = None;
    for message in all_messages(&catalogue) {
        let (direction, key, version) = message;
        let layout = decoder.catalogue().body_layout(direction, key, version).unwrap();
        let frame = make_frame(&mut decoder, message, &random(layout, &mut rng), 3, "client");
        let mut tree = Tree::new();
        let heading = decode(&mut decoder, message, &frame, &mut tree);
        let side = Side { tree: &tree, data: tree.data(&frame), heading: &heading };
        let itself = compare(side, side, &[]).unwrap();
        assert!(itself.is_equal() && itself.equal > 0, "{message:?} {:?}", itself.differences);
        if let Some((_, other_frame, other_version)) =
            before.filter(|(before, _, _)| *before == (direction, key))
        {
            let mut other_tree = Tree::new();
            let other = (direction, key, other_version);
            let other_heading = decode(&mut decoder, other, &other_frame, &mut other_tree);
            let other_side =
                Side { tree: &other_tree, data: other_tree.data(&other_frame), heading: &other_heading };
            let (there, back) =
                (compare(side, other_side, &[]).unwrap(), compare(other_side, side, &[]).unwrap());
            let (changed, only_a, only_b) = there.counts();
            assert_eq!(
                (changed, only_b, only_a, there.equal),
                (back.counts().0, back.counts().1, back.counts().2, back.equal),
                "{message:?}"
            );
        }
        before = Some(((direction, key), frame, version));
    }
}

/// Comparing truncated frames does not panic.
fn cut_frames_are_compared_too(sweep: &Sweep) {
    let catalogue = Catalogue::embedded();
    let mut decoder = Decoder::new(&catalogue);
    let mut rng = fastrand::Rng::with_seed(seed());
    for message in sweep.of(all_messages(&catalogue)) {
        let layout = decoder.catalogue().body_layout(message.0, message.1, message.2).unwrap();
        let frame = make_frame(&mut decoder, message, &random(layout, &mut rng), 3, "client");
        let (mut tree, mut cut_tree) = (Tree::new(), Tree::new());
        let heading = decode(&mut decoder, message, &frame, &mut tree);
        let side = Side { tree: &tree, data: tree.data(&frame), heading: &heading };
        for _ in 0..5 {
            let cut = &frame[..rng.usize(8..frame.len())];
            let cut_heading = decode(&mut decoder, message, cut, &mut cut_tree);
            let cut_side = Side { tree: &cut_tree, data: cut_tree.data(cut), heading: &cut_heading };
            compare(side, cut_side, &[]).unwrap();
            compare(cut_side, side, &[]).unwrap();
        }
    }
}
sweep_tests!(cut_frames_are_compared_too);

#[test]
fn bodies_and_one_text_with_two_frames() {
    let [a, b] = ["0001670000000100016d", "0001670000000200016d"];
    let frame = |body| format!("00000017000c0000000000010003776562{body}");
    let (frames, bodies) =
        (format!("expected: {}\nactual: {}\n", frame(a), frame(b)), format!("expected: {a}\nactual: {b}\n"));
    let body = ["--body", "--api", "Heartbeat", "--api-version", "0"];
    for arguments in [
        vec!["--hex", &frames],
        vec!["--hex", &(frame(a) + &frame(b))],
        [&body[..], &["--hex", a, "--hex", b]].concat(),
        [&body[..], &["--hex", &bodies]].concat(),
    ] {
        let (printed, errors, status) = diff(Path::new("."), &arguments);
        assert!(
            printed.contains("~ GenerationId = 1 -> 2") && status == 1,
            "{arguments:?}: {printed}{errors}"
        );
    }
    assert_eq!(diff(Path::new("."), &["--hex", &frame(a).repeat(2)]).2, 0);
    assert_eq!(diff(Path::new("."), &["--hex", &frame(a).repeat(3)]).2, 2);
}

#[test]
#[ignore = "slow"]
fn messages_of_captures() {
    let (folder, file) = (crate::common::samples().join("captures"), "java_errors.pcap");
    let (printed, _, status) = diff(&folder, &["--message", "14,12", file]);
    assert!(
        printed.contains("a: java_errors.pcap, message 14\n")
            && printed.contains("runs: correlation_id 6 -> 5"),
        "{printed}"
    );
    assert_eq!((status, diff(&folder, &["--message", "12", file, file]).2), (1, 0));
    for (arguments, error) in [
        (&["--message", "1-3", file][..], "one for each side"),
        (&["--message", "1", file], "two different numbers"),
        (&["--message", "1,143", file], "no message 143: the capture has 142"),
    ] {
        let (_, errors, status) = diff(&folder, arguments);
        assert!(status == 2 && errors.contains(error), "{errors}");
    }
}

#[test]
fn a_changed_count_or_length_is_shown_if_it_makes_a_message_malformed() {
    let sound = b"\0\0\0\x15\0\x03\0\x01\0\0\0\x01\0\x01c\0\0\0\x01\0\x04figs";
    let folder = folder("counts");
    fs::write(folder.join("a.bin"), sound).unwrap();
    for (at, byte, expected) in [(18, 9, "~ Topics = 1 element -> 9 elements"), (20, 7, "-> length 7")] {
        let mut malformed = sound.to_vec();
        malformed[at] = byte;
        fs::write(folder.join("b.bin"), malformed).unwrap();
        let printed = common::folded(&diff(&folder, &["--request", "a.bin", "b.bin"]).0);
        assert!(printed.contains(expected), "{printed}");
    }
    // Between valid messages, the elements say it all.
    fs::write(folder.join("b.bin"), b"\0\0\0\x0f\0\x03\0\x01\0\0\0\x01\0\x01c\0\0\0\0").unwrap();
    let printed = diff(&folder, &["a.bin", "b.bin"]).0;
    assert!(printed.contains("- Topics[\"figs\"]") && !printed.contains('~'), "{printed}");
}

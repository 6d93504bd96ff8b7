//! Kafka's rules for messages: where their notes appear, and where they must not.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use serde_json::{Value, json};

use super::verdicts::recorded;
use crate::common::program::{Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};
use crate::common::{self, catalogue};
use kdissect::protocol::compression::Codec;
use kdissect::protocol::decode::{Decoder, Frame};
use kdissect::protocol::layout::{Kind, NodeType};
use kdissect::protocol::schema::Direction::{self, Request, Response};
use kdissect::protocol::schema::conformance::Rule;
use kdissect::protocol::tree::{Limits, Tree};

type Message = (Direction, i16, i16);

fn encode((direction, key, version): Message, body: Value) -> Vec<u8> {
    let message = json!({"direction": direction.word(), "apiKey": key, "apiVersion": version, "body": body});
    kdissect::Dissector::default().encode(&message.to_string()).unwrap()
}

/// The ids of the violated rules, and the other nodes, of all sections.
fn decode(message: Message, frame: &[u8], limits: Limits) -> (Vec<&'static str>, Vec<NodeType>) {
    let (mut decoder, mut tree, mut ids, mut nodes) =
        (Decoder::new(catalogue()), Tree::new(), vec![], vec![]);
    decoder.limits = limits;
    common::decode(&mut decoder, message, frame, &mut tree);
    loop {
        tree.check_tiling(frame.len()).unwrap();
        ids.extend(tree.violations().map(|(_, violation)| &*violation.rule.id));
        let fields = tree.nodes[tree.section()].iter().filter(|node| node.kind() != Kind::Diagnostic);
        nodes.extend(fields.map(|node| node.node_type()));
        if !decoder.next_section(Frame::split(frame).0, &mut tree) {
            return (ids, nodes);
        }
    }
}

fn with_rules() -> Limits {
    Limits { rules: true, ..Limits::default() }
}

fn produce(acks: i16, batch: &Value) -> Value {
    json!({"acks": acks, "topicData": [{"name": "orders", "partitionData": [{"records": [batch]}]}]})
}

fn fetched(batches: &[&Value]) -> Value {
    json!({"responses": [{"topic": "orders", "partitions": [{"records": batches}]}]})
}

#[test]
#[ignore = "slow"]
fn each_rule_is_violated_by_a_test() {
    let compacted = json!({"baseOffset": 7, "lastOffsetDelta": 5, "records": [{"offsetDelta": 3}]});
    let crowded = json!({"lastOffsetDelta": 0, "records": [{"offsetDelta": 0}, {"offsetDelta": 0}]});
    let stamped =
        json!({"attributes": {"timestampType": "logAppendTime"}, "maxTimestamp": -1, "records": [{}]});
    let now = 1_770_000_000_000_i64;
    let absolute = json!({"baseTimestamp": now, "maxTimestamp": now, "records": [{"timestampDelta": now}]});
    let in_seconds = json!({"baseTimestamp": now / 1000, "maxTimestamp": now / 1000, "records": [{}]});
    let range = json!([{"partitions": [{"acknowledgementBatches": [{"firstOffset": 1, "lastOffset": 0}]}]}]);
    let cases: [(Message, Value, &[&str]); _] = [
        ((Request, 0, 9), produce(1, &compacted), &["base-offset", "last-offset-delta", "offset-delta"]),
        ((Request, 0, 9), produce(1, &stamped), &["timestamp-type"]),
        ((Request, 0, 9), produce(1, &absolute), &["timestamp-delta"]),
        ((Request, 0, 9), produce(1, &in_seconds), &["timestamp-seconds"]),
        ((Request, 0, 3), produce(1, &json!({"magic": 1})), &["magic"]),
        ((Request, 0, 2), produce(1, &json!({"magic": 1})), &[]),
        ((Response, 1, 4), fetched(&[&compacted]), &[]),
        ((Response, 1, 3), fetched(&[&compacted]), &["fetched-magic"]),
        ((Response, 1, 4), fetched(&[&compacted, &crowded]), &["offset-order", "fetched-offsets"]),
        ((Request, 3, 10), json!({"topics": [{"name": null}]}), &["topic-id-version"]),
        ((Response, 3, 1), json!({"brokers": [{"port": 9092}, {"port": 0}]}), &["broker-ids", "broker-port"]),
        ((Response, 10, 1), json!({"errorCode": 15, "port": -1}), &[]),
        ((Response, 18, 0), json!({"apiKeys": [{"minVersion": 4, "maxVersion": 0}]}), &["version-range"]),
        (
            (Request, 78, 1),
            json!({"groupId": "g", "memberId": "m", "shareSessionEpoch": 1, "topics": range}),
            &["acknowledged-range"],
        ),
    ];
    // These are in `log_directories`.
    let mut seen = BTreeSet::from(["offset-index", "time-index", "transaction-index"]);
    seen.extend(["offset-overflow", "segment-overlap", "epoch-order"]);
    // This one is in `repairs`.
    seen.insert("inner-offsets");
    for (message, body, expected) in cases {
        assert_eq!(decode(message, &encode(message, body), with_rules()).0, expected);
        seen.extend(expected);
    }
    for verdict in recorded() {
        seen.extend(decode((Request, 0, 0), &verdict.frame, Limits { records: false, ..with_rules() }).0);
    }
    assert_eq!(seen, Rule::all().iter().map(|rule| &*rule.id).collect());
}

/// A message of magic 0 or 1 with a codec and a value.
fn old_message(magic: u8, codec: u8, value: &[u8]) -> Vec<u8> {
    let timestamp = &1_700_000_000_000_i64.to_be_bytes()[..8 * usize::from(magic)];
    let length = (value.len() as u32).to_be_bytes();
    let covered = [&[magic, codec], timestamp, &[0xff; 4], &length, value].concat();
    let size = (covered.len() as u32 + 4).to_be_bytes();
    [&[0; 8][..], &size, &crc32fast::hash(&covered).to_be_bytes(), &covered].concat()
}

#[test]
fn old_messages_need_independent_lz4_blocks() {
    // The flags, and the header checksum: the standard one, and that of clients before KIP-57.
    let (independent, linked, with_old_checksum) =
        ([0x60, 0x40, 0x82], [0x40, 0x40, 0xc0], [0x60, 0x40, 0x1a]);
    for (magic, header, is_refused) in [
        (0, independent, false),
        (1, independent, false),
        (0, linked, true),
        (1, linked, true),
        (0, with_old_checksum, false),
        (1, with_old_checksum, true),
    ] {
        let mut packed = Codec::Lz4.compress(&old_message(magic, 0, b"parcel"));
        packed[4..7].copy_from_slice(&header);
        let records = old_message(magic, Codec::Lz4.number(), &packed);
        let partition = &b"\0\0\0\x01\0\x06orders\0\0\0\x01\0\0\0\0"[..];
        let records = [&(records.len() as u32).to_be_bytes()[..], &records].concat();
        let produce = [b"\0\0\0\x02\0\0\0\x01\0\0\0\x01\0\0\x75\x30", partition, &records].concat();
        let fetch = [b"\0\0\0\x01\0\0\0\0", partition, &[0; 10], &records].concat();
        for (message, content) in [((Request, 0, 2), produce), ((Response, 1, 2), fetch)] {
            let frame = [&(content.len() as u32).to_be_bytes()[..], &content].concat();
            for records in [false, true] {
                let found = decode(message, &frame, Limits { records, ..with_rules() }).0;
                let expected: &[&str] = if is_refused { &["lz4-header"] } else { &[] };
                assert_eq!(found, expected, "{message:?}, magic {magic}, {header:x?}");
            }
        }
    }
}

#[test]
fn notes_change_nothing_else_in_any_section() {
    let message = (Request, 19, 7);
    let topic = |index| json!({"name": format!("a/{index}"), "numPartitions": 0, "replicationFactor": 1});
    let frame = encode(message, json!({"topics": Vec::from_iter((0..30).map(topic))}));
    let expected = (["topic-name", "topic-size"].repeat(30), decode(message, &frame, Limits::default()).1);
    for nodes in 20..60 {
        assert_eq!(decode(message, &frame, Limits { nodes, ..with_rules() }), expected, "{nodes}");
    }
}

#[test]
#[ignore = "slow"]
fn requests_with_notes_come_back_from_json() {
    let dissector = kdissect::Dissector::default();
    let mut count = 0;
    for verdict in recorded().iter().filter(|verdict| verdict.frame.len() < 1000).step_by(5) {
        let message = kdissect::dissect(&verdict.frame).unwrap();
        let json = message.to_json();
        // Secrets are hidden, and compressed bytes are made anew.
        if json.contains("; found ")
            && !message.is_malformed()
            && !verdict.line.contains("Scram")
            && (!json.contains("compression") || json.contains("\"none\""))
        {
            assert_eq!(dissector.encode(&json).unwrap(), verdict.frame, "{}", verdict.line);
            count += 1;
        }
    }
    assert!(count > 150, "{count}");
}

#[test]
fn a_violation_is_a_note_at_its_field_in_every_format() {
    let batch = json!({"baseOffset": 7, "records": [{"value": "v"}]});
    let shown = |format, acks| {
        kdissect(["--request", "--format", format, "-"])
            .run_with(&encode((Request, 0, 9), produce(acks, &batch)))
            .ok()
    };
    let note = "the baseOffset of a produced batch must be 0; found 7; Kafka answers INVALID_RECORD";
    for format in ["text", "json", "nodes", "markdown", "asciidoc", "html"] {
        assert!(shown(format, 1).split_once("base-offset").unwrap().1.contains(note), "{format}");
    }
    let page = shown("text", 0);
    let after = page.lines().skip_while(|line| !line.contains("baseOffset int64 = 7")).nth(1).unwrap();
    assert!(after.contains("found 7; Kafka closes the connection (acks=0)"), "{after}");
}

/// The findings for a frame, each with its severity, id and text.
fn findings(frame: &[u8]) -> Vec<String> {
    let report = kdissect(["check", "--format", "json", "-"]).run_with(frame).json();
    let text =
        |found: &Value| format!("{} {} {} {}", found["severity"], found["id"], found["detail"], found["why"]);
    report["findings"].as_array().unwrap().iter().map(|found| text(found).replace('"', "")).collect()
}

fn with_extra(mut frame: Vec<u8>, extra: &[u8]) -> Vec<u8> {
    frame.extend(extra);
    let size = frame.len() as u32 - 4;
    frame[..4].copy_from_slice(&size.to_be_bytes());
    frame
}

#[test]
#[ignore = "slow"]
fn extra_bytes_are_an_error_only_if_they_come_from_another_version() {
    let partitions = [0, 1, 2].map(|index| json!({"partitionIndex": index, "committedOffset": 10}));
    let body = json!({"groupId": "billing", "topics": [{"name": "orders", "partitions": partitions}]});
    let mut shifted = encode((Request, 8, 6), body.clone());
    shifted[7] = 5;
    let [found] = &findings(&shifted)[..] else { panic!("one finding") };
    assert!(found.starts_with("error malformed-message") && !found.contains("ignores"), "{found}");

    // librdkafka asks for all topics with four zeros instead of one.
    let all_topics = encode((Request, 3, 12), json!({"topics": null, "allowAutoTopicCreation": false}));
    for frame in [with_extra(encode((Request, 8, 5), body), &[0; 5]), with_extra(all_topics, &[1, 0, 0])] {
        let [found] = &findings(&frame)[..] else { panic!("one finding") };
        assert!(found.starts_with("info malformed-message") && found.contains("ignores"), "{found}");
        assert!(!found.contains("cannot read"), "{found}");
    }
}

#[test]
fn a_refusal_of_api_versions_must_have_the_layout_of_v0() {
    let request =
        encode((Request, 18, 3), json!({"clientSoftwareName": "shop", "clientSoftwareVersion": "1"}));
    for version in 0..=3 {
        let apis = json!({"apiKeys": [{"apiKey": 18, "minVersion": 0, "maxVersion": 2}]});
        let mut response = encode((Response, 18, version), apis);
        response[9] = 35;
        let found = findings(&[request.clone(), response].concat()).concat();
        assert_eq!(found.contains("must have the layout of v0"), version > 0, "{found}");
        assert!(!found.contains("was requested"), "{found}");
    }
}

#[test]
fn a_commit_after_leaving_the_group_is_no_fault_of_a_captured_client() {
    let commit = json!({"generationIdOrMemberEpoch": 1, "topics": [{"name": "orders", "partitions": [{}]}]});
    assert!(findings(&encode((Request, 8, 9), commit)).concat().contains("[commit-generation]"));
    let capture = "tests/kafka/incidents/captures/stuck/poll_interval.librdkafka.pcap.zst";
    let has_rule =
        |arguments: &[&str]| kdissect(arguments).arg(capture).run().text().contains("[commit-generation]");
    assert!(
        has_rule(&["--api", "OffsetCommit", "--format", "json"]) && !has_rule(&["check", "--format", "json"])
    );
}

#[test]
fn removed_versions_are_found_in_frames() {
    let of = |version| findings(&encode((Request, 1, version), json!({}))).concat();
    assert!(of(3).starts_with("warning removed-version The request uses Fetch v3"), "{}", of(3));
    assert_eq!(of(4), "");
}

fn real_clients_and_brokers_violate_no_rule(sweep: &Sweep) {
    for folder in ["captures", "clients"] {
        let folder = common::samples().join(folder);
        let files = ["pcap", "pcapng", "bin"].map(|kind| common::files(&folder, kind)).concat();
        assert!(files.len() > 20, "{}", folder.display());
        for file in sweep.of(files) {
            let mut command = kdissect(["--format", "json"]);
            let keys = file.with_extension("keys");
            if keys.exists() {
                command.arg("--keylog").arg(keys);
            }
            let ran = command.arg(&file).run();
            assert!(!ran.bytes.is_empty(), "{file:?}: {}", ran.errors);
            assert_eq!(ran.text().lines().find(|line| line.contains("; found ")), None, "{file:?}");
        }
    }
}
sweep_tests!(real_clients_and_brokers_violate_no_rule);

/// `TRYCMD=overwrite` writes the list.
#[test]
fn the_docs_list_all_rules() {
    const HEADING: &str = "| Rule | Requirement | Result of a violation |\n|---|---|---|\n";
    let path = Path::new("docs/reference/rules.md");
    let page = fs::read_to_string(path).unwrap();
    let mut expected = page.split_once(HEADING).unwrap().0.to_owned() + HEADING;
    for rule in Rule::all() {
        let others = rule.checks.iter().filter_map(|check| Some(format!(", {}", check.outcome.as_ref()?.0)));
        let others = String::from_iter(BTreeSet::from_iter(others));
        let kind = if rule.is_tolerated { " (warning)" } else { "" };
        expected += &format!("| `{}`{kind} | {} | {}{others} |\n", rule.id, rule.requires, rule.outcome.0);
    }
    match std::env::var("TRYCMD").as_deref() {
        Ok("overwrite") => fs::write(path, expected).unwrap(),
        _ => assert_eq!(page, expected),
    }
}

//! `--view compact`, and the fields of `--fields body`.

use crate::common::program::{Ran, Run, kdissect};
use crate::common::samples;

fn run(arguments: &[&str]) -> Ran {
    kdissect(arguments).current_dir(samples()).run()
}

fn compact(arguments: &[&str]) -> String {
    run(&[&["--view", "compact"], arguments].concat()).ok()
}

/// The words of a text, however its lines are broken.
fn words(text: &str) -> String {
    Vec::from_iter(text.split_whitespace()).join(" ")
}

#[test]
fn structures_have_their_offsets_and_keys() {
    let text = words(&compact(&["metadata_response_v12.bin"]));
    for row in [
        "0x0004 ResponseHeader: correlation_id = 5",
        "0x002f Brokers[broker 2]: Host = \"broker-2.example\", Port = 9092, Rack = null",
        "0x0066 Topics[\"orders\"]: ErrorCode = 0,",
        "0x00c1 Partitions[partition 2]: ErrorCode = 5 (LEADER_NOT_AVAILABLE), LeaderId = -1",
    ] {
        assert!(text.contains(row), "{row}: {text}");
    }
    assert!(!text.contains("PartitionIndex") && !text.contains("length") && !text.contains("size"), "{text}");
}

#[test]
fn a_partition_is_not_labeled_by_its_position() {
    let text = compact(&["--message", "50", "captures/kafkajs_codecs.pcap"]);
    let labels = text.split("Partitions[").skip(1).map(|rest| rest.split_once(']').unwrap().0);
    assert_eq!(
        Vec::from_iter(labels),
        ["partition 1", "partition 4", "partition 0", "partition 3", "partition 2"]
    );
}

#[test]
fn a_topic_id_is_labeled_by_its_name() {
    let text = compact(&["--message", "31", "captures/java_errors.pcap"]);
    assert!(text.contains("TopicData[\"countries\"]: TopicId = eaQsvaI_QlKO85lAd83EIw"), "{text}");
    let nameless = compact(&["fetch_request_v17.bin"]);
    assert!(nameless.contains("Topics[") && !nameless.contains("Topics[\""), "{nameless}");
}

#[test]
fn a_batch_is_one_line() {
    let text = compact(&["fetch_response_v11_records.bin"]);
    let batches =
        text.lines().map(words).filter(|line| line.contains("RecordBatch") || line.contains("Message:"));
    let expected = [
        "0x004c RecordBatch: offsets 41-43, 2 records, 93 bytes",
        "0x00a9 RecordBatch: offsets 44-45, 2 records, 86 bytes",
        "0x0129 Message: offset 7, 37 bytes",
        "0x014e Message: offset 8, 41 bytes",
        "0x01a1 RecordBatch: offset 46, 1 record, 78 bytes, control: commit",
    ];
    assert_eq!(Vec::from_iter(batches), expected);
    assert!(text.contains("note: partial batch") && !text.contains("order-1"), "{text}");

    let log = compact(&["payments-0/00000000000000000004.log"]);
    let expected = "\
0x00f6 RecordBatch: offset 7, 1 record, 89 bytes, transactional
0x014f RecordBatch: offset 8, 1 record, 89 bytes, aborted
";
    assert!(log.contains(expected), "{log}");
    let compressed = compact(&["--message", "23", "captures/kafka_python_codecs.pcap"]);
    assert!(compressed.ends_with("RecordBatch: offsets 0-3, 4 records, 254 bytes, gzip\n"), "{compressed}");
}

#[test]
fn tags_are_shown_by_their_names() {
    for view in [["--view", "compact"], ["--fields", "body"]] {
        let text = words(&run(&[&view[..], &["fetch_request_v12_tagged.bin"]].concat()).ok());
        let tags = "ClusterId = \"kd1ssectSampleCluster0\", tag 77 (unknown) = 2 bytes ca fe";
        assert!(text.contains(tags) && !text.contains("tag =") && !text.contains("size ="), "{text}");
    }
    assert!(run(&["--fields", "tag", "fetch_request_v12_tagged.bin"]).ok().contains("tag = 77"));
}

#[test]
#[ignore = "slow"]
fn a_malformed_message_keeps_its_diagnosis_and_its_rest() {
    let ran = run(&["--view", "compact", "metadata_response_v12_wrong_count.bin"]);
    assert_eq!(ran.status, 1);
    for part in [
        "error: the count of Topics at 0x0065 is 100",
        "!! MetadataResponse",
        "Topics[\"orders\"]: ErrorCode = 0",
        "Topics[1]: undecoded bytes = 1 byte 00",
    ] {
        assert!(ran.text().contains(part), "{}", ran.text());
    }
}

#[test]
fn a_payload_hides_its_secret() {
    let token = ["--payload", "sasl-token", "--base64", "AGFsaWNlAGFsaWNlLXNlY3JldA=="];
    let text = compact(&token);
    assert!(text.contains("authcid = \"alice\"") && !text.contains("alice-secret"), "{text}");
    assert!(compact(&[&token[..], &["--show-secrets"]].concat()).contains("alice-secret"));
}

#[test]
fn options_that_it_cannot_follow_are_errors() {
    let frame = "end_txn_request_v4.bin";
    for option in ["--format=markdown", "--format=svg", "--max-depth=1", "--max-elements=1", "--records=none"]
    {
        let ran = run(&["--view", "compact", option, frame]);
        assert!(ran.status == 2 && ran.errors.contains("--view compact cannot"), "{option}: {}", ran.errors);
    }
    assert_eq!(compact(&["--format=json", frame]), run(&["--format=json", frame]).ok());
    assert!(run(&["-h"]).ok().contains("compact"));
}

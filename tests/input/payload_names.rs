//! Each name of `--payload list`, on bytes that Kafka or its clients wrote.

use std::fs;

use kdissect::protocol::codec::hex;
use kdissect::protocol::schema::payload_names;
use regex::Regex;

use crate::common::program::{Run, kdissect};

const METADATA_LOG: &str = "tests/kafka/recorded/__cluster_metadata-0/00000000000000000000.log";
const SNAPSHOT: &str = "tests/kafka/recorded/__cluster_metadata-0/00000000000000000108-0000000001.checkpoint";
const PAYMENTS: &str = "tests/kafka/recorded/payments-0/00000000000000000004";

/// The content of the first field of a file whose line in the tree has a text.
fn field(path: &str, text: &str) -> Vec<u8> {
    let tree = kdissect(["--view", "tree", "--docs", "none", "--show-secrets", path]).run().ok();
    let place = Regex::new(r"\[0x([0-9a-f]+), ([0-9]+)B\]").unwrap();
    let mut lines = tree.lines().skip_while(|line| !line.contains(text));
    let mut range = || {
        let found = place.captures(lines.next().unwrap_or_else(|| panic!("{path} has no {text}"))).unwrap();
        let start = usize::from_str_radix(&found[1], 16).unwrap();
        start..start + found[2].parse::<usize>().unwrap()
    };
    let (whole, length) = (range(), range());
    let start = if text.starts_with("Record[") { whole.start } else { length.end };
    fs::read(path).unwrap()[start..whole.end].to_vec()
}

fn scram_token() -> Vec<u8> {
    let login = fs::read("samples/clients/java_sasl_scram.bin").unwrap();
    let start = login.windows(5).position(|bytes| bytes == b"n,,n=").unwrap();
    login[start..][..usize::from(login[start - 1] - 1)].to_vec()
}

/// Real bytes for a name, and a text that their tree has.
fn real(name: &str) -> (Vec<u8>, &'static str) {
    let sent = |file: &str, text: &'static str| (field(&format!("samples/clients/{file}.bin"), text), text);
    let stored = |topic: &str, text: &'static str| {
        (field(&format!("tests/kafka/recorded/{topic}-0/00000000000000000000.log"), text), text)
    };
    let file = |extension: &str| fs::read(format!("{PAYMENTS}.{extension}")).unwrap();
    let digits = |text: &str| hex::parse(text.as_bytes()).unwrap();
    match name {
        "subscription" => sent("java_join_group_range", "ConsumerProtocolSubscription"),
        "assignment" => sent("librdkafka_sync_group_range", "ConsumerProtocolAssignment"),
        "connect-metadata" => sent("connect_join_group_sessioned", "ConnectProtocolMetadata"),
        "connect-assignment" => sent("connect_sync_group_eager", "ConnectProtocolAssignment"),
        "sticky-user-data" => sent("java_join_group_sticky", "StickyAssignorUserData"),
        "cooperative-sticky-user-data" => {
            sent("java_join_group_cooperative_sticky", "CooperativeStickyUserData")
        }
        "streams-subscription" => sent("streams_join_group", "SubscriptionInfoData"),
        "streams-assignment" => sent("streams_sync_group", "StreamsAssignmentInfo"),
        "principal" => sent("broker_envelope_alter_configs", "DefaultPrincipalData"),
        "sasl-token" => (scram_token(), "SCRAM client-first-message"),
        "metrics" => (sent("java_push_telemetry_none", "Metrics bytes").0, "MetricsData"),
        "records" => (sent("java_produce_none", "Records records").0, "order-1001"),
        "record" => (sent("java_produce_none", "Record[0]").0, "order-1001"),
        "consumer-offsets-key" => stored("__consumer_offsets", "OffsetCommitKey"),
        "consumer-offsets-value" => stored("__consumer_offsets", "OffsetCommitValue"),
        "transaction-state-key" => stored("__transaction_state", "TransactionLogKey"),
        "transaction-state-value" => stored("__transaction_state", "TransactionLogValue"),
        "share-group-state-key" => stored("__share_group_state", "ShareSnapshotKey"),
        "share-group-state-value" => stored("__share_group_state", "ShareSnapshotValue"),
        "metadata-record" => stored("__cluster_metadata", "FeatureLevelRecord"),
        "leader-change" => stored("__cluster_metadata", "LeaderChangeMessage"),
        "kraft-version" => stored("__cluster_metadata", "KRaftVersionRecord"),
        "voters" => stored("__cluster_metadata", "VotersRecord"),
        "control-record-key" => (field(METADATA_LOG, "ControlRecordType"), "Type int16 = 2"),
        "end-txn-marker" => (field(&format!("{PAYMENTS}.log"), "EndTxnMarker"), "CoordinatorEpoch"),
        "snapshot-header" => (field(SNAPSHOT, "SnapshotHeaderRecord"), "LastContainedLogTimestamp"),
        "snapshot-footer" => (field(SNAPSHOT, "SnapshotFooterRecord"), "SnapshotFooterRecord"),
        "offset-index-entry" => (file("index")[..8].to_vec(), "= 246"),
        "time-index-entry" => (file("timeindex")[..12].to_vec(), "int32 = 2"),
        "producer-snapshot" => (file("snapshot"), "int64 = 10"),
        // No recording has these two. Kafka 4.4 wrote them, with RemoteLogMetadataSerde and TopicPartitionMetadata.
        "remote-log-record" => (digits(REMOTE_SEGMENT), "int32 = 4096"),
        "streams-commit-metadata" => (digits(STREAMS_COMMIT), "\"window\""),
        _ => panic!("no real bytes for {name}"),
    }
}

const REMOTE_SEGMENT: &str = "010000076f7264657273112233445566478899aabbccddeeff0100000000000102030405064708990a0b\
    0c0d0e0f100000000000000000000000000000000063000000010000018bcfe568000000018bcfe57b88\
    020000000000000000000000000000001000000000";
const STREAMS_COMMIT: &str = "020000018bcfe56800000000010000000677696e646f770000018bcfe56be8";

#[test]
#[ignore = "slow"]
fn real_bytes_are_valid_under_their_name_and_need_no_repair() {
    for name in payload_names().iter().map(|known| known.name.as_str()) {
        let (bytes, text) = real(name);
        let run = |options: &[&str], bytes: &[u8]| {
            kdissect([&["--payload", name, "--show-secrets", "-"], options].concat()).run_with(bytes)
        };
        let shown = run(&["--view", "tree"], &bytes);
        assert!(shown.status == 0 && shown.text().contains(text), "{name}: {shown:?}");
        assert_eq!(run(&["--repair=guess", "--format", "raw"], &bytes).bytes, bytes, "{name}");
        // A token has no length of its own.
        assert!(name == "sasl-token" || run(&[], &bytes[..bytes.len() - 1]).status == 1, "{name}");
    }
}

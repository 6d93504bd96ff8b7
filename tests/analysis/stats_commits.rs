//! `stats --by partition --group` has the parts of a group's lag.

use serde_json::{Value, json};

use crate::common::conversation::{Conversation, produce, produced};
use crate::common::program::{Ran, Run, kdissect};
use crate::common::samples;

/// A capture that begins after the rebalance. `billing` commits two of three partitions, and an admin sets `audit`.
fn capture() -> Vec<u8> {
    let mut talk = Conversation::default();
    let beat = json!({"groupId": "billing", "generationId": 4, "memberId": "m-1"});
    talk.exchange((1, "till"), ("Heartbeat", 3), beat, json!({}));
    for (client, group, offsets) in [((1, "till"), "billing", [30, 95]), ((2, "admin"), "audit", [1, 2])] {
        let topics = |partitions: [Value; 2]| json!([{"name": "orders", "partitions": partitions}]);
        let commits = [0, 1].map(|index| json!({"partitionIndex": index, "committedOffset": offsets[index]}));
        let response = json!({"topics": topics([0, 1].map(|index| json!({"partitionIndex": index})))});
        talk.exchange(
            client,
            ("OffsetCommit", 7),
            json!({"groupId": group, "topics": topics(commits)}),
            response,
        );
    }
    let partitions = [0, 1, 2].map(|index| json!({"partitionIndex": index, "highWatermark": 100}));
    let response = json!({"responses": [{"topic": "orders", "partitions": partitions}]});
    talk.connect(3);
    talk.send(3, &produce(1, 1, &["a", "b", "c"]));
    talk.answer(3, &produced(1, &[0; 3]));
    talk.exchange((4, "other"), ("Fetch", 11), json!({"replicaId": -1}), response);
    talk.file()
}

fn stats(options: &str) -> Ran {
    kdissect(["stats", "-"]).args(options.split(' ')).run_with(&capture())
}

#[test]
fn each_partition_has_its_commit_its_lag_and_its_consumer() {
    let text = stats("--by partition,group --group billing").ok();
    let lines = Vec::from_iter(text.lines().map(|line| Vec::from_iter(line.split_whitespace()).join(" ")));
    let expected = [
        "By partition (lag counts from the committed offset)",
        "partition group committed log end lag consumer",
        "orders-0 billing 30 100 70 till",
        "orders-1 billing 95 100 5 till",
        "orders-2 billing 100 >=0",
        "",
    ];
    assert_eq!(lines[2..8], expected);
    assert!(text.contains(">=75 (2 of 3 partitions)"), "{text}");
    // Whoever sets the offsets of a group without being a member does not consume it.
    let tables = stats("--by partition --group audit --format json").json();
    assert_eq!(tables["partitions"][0]["lagRecords"], 99);
    assert_eq!(tables["partitions"][0]["consumer"], Value::Null);
}

#[test]
fn the_other_rows_keep_their_lag() {
    let tables = stats("--by partition --group billing --sort committed --top 1 --format json").json();
    let [first, others] = &tables["partitions"].as_array().unwrap()[..] else { panic!("{tables}") };
    assert_eq!([&first["lagRecords"], &first["lagIsLowerBound"]], [&json!(5), &json!(false)]);
    assert_eq!([&others["lagRecords"], &others["lagIsLowerBound"]], [&json!(70), &json!(true)]);
}

#[test]
fn recorded_groups_agree_with_their_sums_and_share_groups_keep_their_traffic() {
    let tables = |file: &str, group: &str| {
        let options = ["stats", "--by", "partition,group", "--format", "json", "--group", group];
        kdissect(options).arg(samples().join("captures").join(file)).run().json()
    };
    let consumed = tables("java_consumer_group.pcap", "billing");
    let lags = Vec::from_iter(
        consumed["partitions"].as_array().unwrap().iter().map(|row| row["lagRecords"].as_u64().unwrap()),
    );
    assert_eq!((lags.len(), Some(lags.iter().sum())), (7, consumed["groups"][0]["lagRecords"].as_u64()));
    let shared = tables("java_share_group.pcap", "packing");
    assert!(shared["partitions"][0]["fetched"]["records"].as_u64() > Some(0), "{shared}");
}

#[test]
fn a_heading_of_another_table_is_refused_with_the_name_of_that_table() {
    assert!(stats("--by client --sort p99").errors.contains("no such heading; use --by client+api;"));
    assert!(stats("--by client+api --sort p99").ok().contains("till"));
    assert!(stats("--by partition --sort committed").errors.contains("no such heading; use --by ledger;"));
    assert!(!stats("--by client --sort p98").errors.contains("use --by"));
}

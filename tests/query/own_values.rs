//! Rows in the situations that the comparison with SQL does not generate: truncated, late, or joined by their producer.

use serde_json::{Value, json};

use super::production::{PORT, Traffic, three_writes};
use super::{ask, csv, listed};
use crate::common::conversation::{Conversation, produce, produced};

#[test]
fn markers_are_joined_by_their_producer() {
    let asked = |id| json!({"producerId": id, "topics": [{"name": "orders", "partitionIndexes": [0]}]});
    let result = |id, code| json!({"producerId": id, "topics": [{"name": "orders", "partitions": [{"errorCode": code}]}]});
    let mut traffic = Traffic::new();
    traffic.exchange(
        "WriteTxnMarkers",
        1,
        json!({"markers": [asked(7), asked(8)]}),
        json!({"markers": [result(8, 6), result(7, 0)]}),
    );
    let rows =
        csv("list --partitions --requests --fields markers.producerId,response.error", &traffic.talk.file());
    assert_eq!(rows, "7, 8,NOT_LEADER_OR_FOLLOWER");
}

#[test]
fn a_forgotten_partition_has_no_fetch_offset() {
    let topics = json!([{"topic": "orders", "partitions": [{"fetchOffset": 5}]}]);
    let mut traffic = Traffic::new();
    traffic.exchange(
        "Fetch",
        11,
        json!({"topics": topics, "forgottenTopicsData": [{"topic": "stock", "partitions": [1]}]}),
        json!({}),
    );
    assert_eq!(
        csv("list --partitions --fields topic,topics.partitions.fetchOffset", &traffic.talk.file()),
        "orders,5 stock,"
    );
}

#[test]
fn records_that_were_cut_off_have_no_number() {
    let mut talk = Conversation::default();
    talk.connect(PORT);
    let request = produce(1, 1, &["cup"]);
    talk.send(PORT, &request);
    let last = talk.packets.pop().unwrap();
    let length = last.data.len() - 50;
    talk.packets.push(last.cut(length));
    talk.answer(PORT, &produced(1, &[0]));
    let capture = talk.file();
    assert_eq!(csv("list --partitions --requests --fields partition,records,batches", &capture), "0,,");
    assert_eq!(listed("records == 0", &capture), [2]);
    assert_eq!(ask("list --requests --format json", &capture).json()["summary"]["records"], 0);
    assert_eq!(ask("export --requests --format ndjson", &capture).json()["records"], 0);
}

#[test]
#[ignore = "slow"]
fn any_has_the_names_of_rows_and_rejects_other_arrays() {
    let capture = three_writes().talk.file();
    assert_eq!(listed("any(topic == orders && records == 1)", &capture), [1]);
    assert_eq!(listed("any(topic == stock && key == a)", &capture), [1]);
    assert_eq!(listed("topic == stock && partition == 1", &capture), [1, 2]);
    assert_eq!(
        listed("any(topic == stock && (partition == 1 || records == 3 || key == b))", &capture),
        [0; 0]
    );
    assert_eq!(csv("list --records --where any(topic==orders&&partition==1) --fields key", &capture), "'=b");
    assert_eq!(ask("list --where any(brokers.port==1)", &capture).status, 0);
    let ran = ask("list --where any(brokers.port==1&&brokers.nodeId==1)", &capture);
    assert!(ran.status == 2 && ran.errors.contains("brokers.port is in another array"), "{ran:?}");
}

#[test]
fn accepted_writes_do_not_wait_behind_a_late_failure() {
    let mut talk = Conversation::default();
    talk.connect(PORT);
    talk.connect(PORT + 1);
    talk.send(PORT, &produce(1, -1, &["late"]));
    let [mut request, mut response] = [produce(0, -1, &[&"x".repeat(50_000)]), produced(0, &[0])];
    // This is twice the memory for waiting messages.
    for id in 0..80 {
        request[11] = id;
        response[7] = id;
        talk.send(PORT + 1, &request);
        talk.answer(PORT + 1, &response);
    }
    talk.answer(PORT, &produced(1, &[10]));
    for options in ["--partitions --requests --where response.error", "--records --where is_refused"] {
        let ran =
            ask(&format!("list --max-memory 64M --fields number --format json {options}"), &talk.file());
        assert_eq!(
            (ran.status, Value::from(ran.json_lines())),
            (0, json!([{"number": 1}])),
            "{}",
            ran.errors
        );
    }
}

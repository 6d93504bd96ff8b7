//! `stats --by NAME` charges each value with its own records and errors, in exchanges with several topics.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use crate::common;
use crate::common::conversation::{Conversation, frame};
use crate::common::program::{Ran, Run, kdissect};

const TOPICS: [&str; 3] = ["orders", "images", "audit"];
const CODES: [(i16, Option<&str>); 4] =
    [(0, None), (0, None), (6, Some("NOT_LEADER_OR_FOLLOWER")), (10, Some("MESSAGE_TOO_LARGE"))];
/// The sizes of the header of a batch, and of a record besides its key and its value, in bytes.
const BATCH_HEADER: u64 = 61;
const RECORD_OVERHEAD: u64 = 7;

/// A partition of a Produce exchange, with one batch.
struct Written {
    exchange: usize,
    topic: &'static str,
    index: i32,
    producer: i64,
    keys: Vec<Option<&'static str>>,
    code: i16,
    error: Option<&'static str>,
}

/// The records, the record bytes, and the exchanges with errors of a value.
type Expected = BTreeMap<String, (u64, u64, BTreeSet<usize>)>;

fn record_size(key: Option<&str>) -> u64 {
    RECORD_OVERHEAD + key.unwrap_or_default().len() as u64 + 1
}

/// Exchanges with some partitions of some topics, whose responses have another order.
fn generated(random: &mut fastrand::Rng) -> (Vec<u8>, Vec<Written>) {
    let mut talk = Conversation::default();
    let mut all = Vec::new();
    talk.connect(40_000);
    for exchange in 0..25 {
        let mut sent = Vec::new();
        let mut answered = Vec::new();
        for topic in random.choose_multiple(TOPICS, 1 + exchange % 3) {
            let mut data = Vec::new();
            let mut responses = Vec::new();
            for index in random.choose_multiple(0..4, 1 + exchange % 4) {
                let key = |_| [Some("a"), Some("bb"), Some("ccc"), None][random.usize(..4)];
                let keys = Vec::from_iter((0..=(exchange + index as usize) % 5).map(key));
                let (code, error) = CODES[random.usize(..4)];
                let producer = random.i64(1..4);
                let record = |key| json!({"timestamp": 1_700_000_000_000_i64, "key": key, "value": "v"});
                let batch =
                    json!({"producerId": producer, "records": Vec::from_iter(keys.iter().map(record))});
                data.push(json!({"index": index, "records": [batch]}));
                responses.push(json!({"index": index, "errorCode": code}));
                all.push(Written { exchange, topic, index, producer, keys, code, error });
            }
            random.shuffle(&mut responses);
            sent.push(json!({"name": topic, "partitionData": data}));
            answered.push(json!({"name": topic, "partitionResponses": responses}));
        }
        random.shuffle(&mut answered);
        let id = exchange as i32;
        talk.send(
            40_000,
            &frame("request", "Produce", id, json!({"acks": 1, "timeoutMs": 1, "topicData": sent})),
        );
        talk.answer(40_000, &frame("response", "Produce", id, json!({"responses": answered})));
    }
    (talk.file(), all)
}

fn stats(options: &[&str], capture: &[u8]) -> Ran {
    kdissect(["stats"]).args(options).arg("-").run_with(capture)
}

fn expected(name: &str, all: &[&Written]) -> Expected {
    let mut expected = Expected::new();
    for one in all {
        let mut add = |value: Value, records: u64, bytes: u64| {
            let row = expected.entry(value.to_string()).or_default();
            row.0 += records;
            row.1 += bytes;
            if one.code != 0 {
                row.2.insert(one.exchange);
            }
        };
        let value = match name {
            "record.key" | "request.record.key" => {
                one.keys.iter().for_each(|key| add(json!(key), 1, record_size(*key)));
                continue;
            }
            "partition.topic" | "topics.name" => json!(one.topic),
            "partition.index" | "topicData.partitionData.index" => json!(one.index),
            "batch.producer_id" => json!(one.producer),
            "error" | "response.error" | "error.name" => json!(one.error),
            _ => panic!("{name}"),
        };
        let bytes: u64 = one.keys.iter().map(|key| record_size(*key)).sum();
        add(value, one.keys.len() as u64, BATCH_HEADER + bytes);
    }
    expected
}

#[test]
fn each_value_has_its_own_records_bytes_and_errors() {
    let (capture, all) = generated(&mut fastrand::Rng::with_seed(common::seed()));
    let names = "record.key,request.record.key,batch.producer_id,partition.topic,topics.name,partition.index,\
                 topicData.partitionData.index,error,response.error,error.name";
    for filter in [&[][..], &["--topic", "orders"]] {
        let tables = stats(&[&["--format", "json", "--by", names], filter].concat(), &capture).json();
        let selected = Vec::from_iter(all.iter().filter(|one| filter.is_empty() || one.topic == "orders"));
        for name in names.split(',') {
            let rows = tables["values"][name].as_array().unwrap();
            let counts =
                |row: &Value| ["records", "recordBytes", "errors"].map(|key| row[key].as_u64().unwrap());
            let found = BTreeMap::from_iter(rows.iter().map(|row| (row["value"].to_string(), counts(row))));
            let expected = expected(name, &selected).into_iter();
            let expected = expected.map(|(value, row)| (value, [row.0, row.1, row.2.len() as u64]));
            assert_eq!(found, expected.collect(), "{name} {filter:?}");
            assert!(rows.iter().rev().is_sorted_by_key(|row| counts(row)[0]), "{name}");
            assert!(rows.iter().all(|row| row["bytes"].is_u64() && row["latencyNanoseconds"].is_object()));
        }
    }
}

#[test]
fn errors_of_other_topics_count_in_no_table() {
    let (capture, all) = generated(&mut fastrand::Rng::with_seed(common::seed()));
    for filter in [&[][..], &["--topic", "orders"]] {
        let options = ["--format", "json", "--by", "api,client,broker,acks", "--interval", "1h"];
        let tables = stats(&[&options, filter].concat(), &capture).json();
        let failed = |is_it: &dyn Fn(i16) -> bool| {
            let selected = all.iter().filter(|one| filter.is_empty() || one.topic == "orders");
            BTreeSet::from_iter(selected.filter(|one| is_it(one.code)).map(|one| one.exchange)).len()
        };
        let timeline = &tables["timeline"]["intervals"];
        for table in
            [&tables["apis"], &tables["clients"], &tables["brokers"], &tables["values"]["acks"], timeline]
        {
            assert_eq!(table[0]["errors"], failed(&|code| code != 0), "{table} {filter:?}");
        }
        for error in tables["apis"][0]["errorCodes"].as_array().unwrap() {
            assert_eq!(error["count"], failed(&|code| error["code"] == code), "{filter:?}");
        }
    }
}

#[test]
fn a_value_outside_of_partitions_has_the_errors_of_its_own_topic() {
    let mut talk = Conversation::default();
    talk.connect(40_000);
    let asked = json!({"topics": [{"name": "orders"}, {"name": "missing"}]});
    talk.send(40_000, &frame("request", "Metadata", 1, asked));
    let orders = json!({"name": "orders", "partitions": [{"partitionIndex": 0}]});
    let topics = json!([{"name": "missing", "errorCode": 3}, orders]);
    let brokers = json!([{"nodeId": 1, "host": "kafka", "port": 9092}]);
    talk.answer(40_000, &frame("response", "Metadata", 1, json!({"brokers": brokers, "topics": topics})));
    let errors = |options: &[&str]| {
        let tables = stats(&[&["--format", "json", "--by"], options].concat(), &talk.file()).json();
        let rows = tables["values"][options[0]].as_array().unwrap();
        Value::from_iter(rows.iter().map(|row| json!([row["value"], row["errors"]])))
    };
    assert_eq!(errors(&["topics.name"]), json!([["missing", 1], ["orders", 0]]));
    assert_eq!(errors(&["request.topics.name"]), json!([["missing", 1], ["orders", 0]]));
    assert_eq!(errors(&["topics.name", "--topic", "orders"]), json!([["orders", 0]]));
    assert_eq!(errors(&["error"]), json!([["UNKNOWN_TOPIC_OR_PARTITION", 1]]));
    assert_eq!(errors(&["error", "--topic", "orders"]), json!([[null, 0]]));
    assert_eq!(errors(&["brokers.host"]), json!([["kafka", 1]]));
}

#[test]
fn the_error_of_a_group_is_not_charged_to_other_groups() {
    let mut talk = Conversation::default();
    talk.connect(40_000);
    let group = |name, code, offset| {
        let partitions = json!([{"partitionIndex": 0, "committedOffset": offset}]);
        json!({"groupId": name, "errorCode": code, "topics": [{"name": "orders", "partitions": partitions}]})
    };
    let asked = json!({"groups": [{"groupId": "a"}, {"groupId": "b"}]});
    talk.send(40_000, &frame("request", "OffsetFetch", 1, asked));
    talk.answer(
        40_000,
        &frame("response", "OffsetFetch", 1, json!({"groups": [group("a", 16, 5), group("b", 0, 7)]})),
    );
    let name = "topics.partitions.committedOffset";
    let tables = stats(&["--format", "json", "--by", name], &talk.file()).json();
    let rows = tables["values"][name].as_array().unwrap();
    let errors =
        BTreeMap::from_iter(rows.iter().map(|row| (row["value"].to_string(), row["errors"].clone())));
    assert_eq!(json!(errors), json!({"5": 1, "7": 0}));
}

#[test]
fn text_has_the_size_of_whole_messages_only_for_their_own_names() {
    let (capture, _) = generated(&mut fastrand::Rng::with_seed(common::seed()));
    let titles = |name| {
        let text = stats(&["--by", name, "--sort", "bytes"], &capture).ok();
        Vec::from_iter(text.lines().nth(3).unwrap().split_whitespace()).join(" ")
    };
    assert_eq!(titles("acks"), "value requests responses bytes p50 p95 p99 max errors");
    assert_eq!(titles("record.key"), "value records record bytes errors requests responses p50 p95 p99 max");
    let sorted = stats(&["--by", "record.key", "--sort", "bytes", "--format", "json"], &capture).json();
    let rows = sorted["values"]["record.key"].as_array().unwrap();
    assert!(rows.iter().rev().is_sorted_by_key(|row| row["recordBytes"].as_u64()));
}

#[test]
#[ignore = "slow"]
fn a_sixteenth_of_a_million_keys_fit_a_sixteenth_of_the_memory_for_tables() {
    let mut talk = Conversation::default();
    talk.connect(40_000);
    for id in 0..125 {
        let record = |key| json!({"timestamp": 1_700_000_000_000_i64, "key": format!("customer-{id}-{key}")});
        let data = json!([{"index": 0, "records": [{"records": Vec::from_iter((0..500).map(record))}]}]);
        let body =
            json!({"acks": 1, "timeoutMs": 1, "topicData": [{"name": "orders", "partitionData": data}]});
        talk.send(40_000, &frame("request", "Produce", id, body));
        talk.answer(40_000, &common::conversation::produced(id, &[0]));
    }
    // 32 MB of each budget are reserved.
    let with = |memory| stats(&["--by", "record.key", "--max-memory", memory], &talk.file());
    assert_eq!(with("94M").status, 0);
    assert!(with("64M").errors.contains("some table rows or values are missing"));
}

#[test]
fn the_only_failing_topic_is_shown_unless_another_order_is_asked_for() {
    let mut talk = Conversation::default();
    talk.connect(40_000);
    let topic = |size: usize| {
        let records = json!([{"records": [{"timestamp": 1_700_000_000_000_i64, "value": "v".repeat(size)}]}]);
        json!({"name": format!("t{size}"), "partitionData": [{"index": 0, "records": records}]})
    };
    let outcome = |size: usize| {
        let code = if size == 2 { 87 } else { 0 };
        json!({"name": format!("t{size}"), "partitionResponses": [{"index": 0, "errorCode": code}]})
    };
    let body = json!({"acks": 1, "timeoutMs": 1, "topicData": Vec::from_iter((1..=9).map(topic))});
    talk.send(40_000, &frame("request", "Produce", 1, body));
    talk.answer(
        40_000,
        &frame("response", "Produce", 1, json!({"responses": Vec::from_iter((1..=9).map(outcome))})),
    );
    let shown = |options: &[&str]| {
        let arguments = [&["--by", "topic,partition", "--top", "3", "--format", "json"], options].concat();
        let tables = stats(&arguments, &talk.file()).json();
        ["topics", "partitions"].map(|key| {
            Value::from_iter(tables[key].as_array().unwrap().iter().map(|row| row["topic"].clone()))
        })
    };
    assert_eq!(shown(&[]).to_vec(), vec![json!(["t9", "t8", "t2", null]); 2]);
    assert_eq!(shown(&["--sort", "bytes"]).to_vec(), vec![json!(["t9", "t8", "t7", null]); 2]);
}

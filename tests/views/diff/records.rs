//! `diff` within batches, old message sets and payloads, and with malformed messages and secrets.

use serde_json::{Value, json};

use super::run;
use crate::common::batches::{old_message, produce_body};
use crate::common::conversation::frame;
use crate::common::folded;

const BODY: [&str; 5] = ["--body", "--api", "Produce", "--api-version", "3"];

/// A Produce request with batches of these values.
pub fn produce(codec: &str, batches: &[&[&str]]) -> Vec<u8> {
    let record = |value: &&str| json!({"timestamp": 1_700_000_000_000_i64, "key": "k", "value": value});
    let batch = |values: &&[&str]| {
        let records = Vec::from_iter(values.iter().map(record));
        json!({"attributes": {"compression": codec}, "records": records})
    };
    let partition = json!({"index": 0, "records": Vec::from_iter(batches.iter().map(batch))});
    frame(
        "request",
        "Produce",
        1,
        json!({"acks": 1, "topicData": [{"name": "t", "partitionData": [partition]}]}),
    )
}

/// The kinds and the paths below `key` in the JSON of a comparison, without the path of the partition.
fn paths(json: &Value, key: &str) -> Vec<String> {
    let entry = |entry: &Value| {
        let path = entry["path"].as_str().unwrap().trim_start_matches("TopicData[0].PartitionData[0].");
        entry["change"].as_str().map_or(path.to_owned(), |change| format!("{change} {path}"))
    };
    json[key].as_array().map_or(Vec::new(), |entries| entries.iter().map(entry).collect())
}

fn compared(a: &[u8], b: &[u8], options: &[&str]) -> Value {
    let ran = run(a, b, &[options, &["--format=json"]].concat());
    assert_eq!(ran.status, 1, "{}", ran.errors);
    ran.json()
}

#[test]
fn a_value_is_named_with_its_bytes_and_its_consequences() {
    let (a, b) = (produce("none", &[&["new", "paid"]]), produce("none", &[&["new", "pail"]]));
    let expected = "Record[1]
  ~ value = \"paid\" -> \"pail\"
      a 0071  08|70 61 69 64
      b 0071  08|70 61 69 6c

so these differ too: crc
";
    let ran = run(&a, &b, &[]);
    assert!(ran.status == 1 && ran.text().contains(expected), "{}", ran.text());
    assert!(!ran.text().contains("records are equal"));
}

#[test]
fn compressed_records_are_entered() {
    for codec in ["gzip", "snappy", "lz4", "zstd"] {
        let (a, b) = (produce(codec, &[&["x", "x", "x"]]), produce(codec, &[&["longer", "x", "x"]]));
        let json = compared(&a, &b, &[]);
        assert_eq!(paths(&json, "differences"), ["changed Records.RecordBatch.Record[0].value"]);
        assert_eq!(json["differences"][0]["a"]["compression"], codec);
        let consequences = paths(&json, "consequences");
        assert!(consequences.contains(&"Records.RecordBatch.crc".to_owned()), "{consequences:?}");
        assert_eq!(run(&a, &b, &["--ignore", "value"]).status, 0);
    }
}

#[test]
fn other_packing_is_a_change_with_equal_records() {
    let a = produce("none", &[&["p", "q", "r"]]);
    for (b, change) in [
        (produce("zstd", &[&["p", "q", "r"]]), "changed Records.RecordBatch.attributes.compression"),
        (produce("none", &[&["p"], &["q", "r"]]), "changed Records"),
    ] {
        assert_eq!(paths(&compared(&a, &b, &[]), "differences"), [change]);
        assert!(run(&a, &b, &[]).text().contains("the records are equal: 3 in "));
    }
    let json = compared(&a, &produce("none", &[&["p"], &["q", "s"]]), &[]);
    assert_eq!(paths(&json, "differences"), ["changed Records", "changed Records.Record[2].value"]);
    assert!(json.get("equalRecords").is_none());
}

#[test]
fn records_and_batches_are_moved_added_and_removed() {
    let a = produce("lz4", &[&["p", "q", "r"]]);
    for (batches, expected) in [
        (&[&["q", "r", "p"][..]][..], "order Records.RecordBatch.Record"),
        (&[&["q", "r"]], "onlyInA Records.RecordBatch.Record[0]"),
        (&[&["o"], &["p", "q", "r"]], "onlyInB Records.RecordBatch[0]"),
    ] {
        assert_eq!(paths(&compared(&a, &produce("lz4", batches), &[]), "differences"), [expected]);
    }
}

#[test]
fn old_message_sets_are_entered() {
    let message = |offset, value: &[u8]| {
        old_message(offset, 1, 0, &[&[0xff; 4], &(value.len() as u32).to_be_bytes()[..], value].concat())
    };
    let set = |last: &[u8]| [message(0, b"p"), message(1, last)].concat();
    let wrapped = |last| {
        let packed = snap::raw::Encoder::new().compress_vec(&set(last)).unwrap();
        old_message(1, 1, 2, &[&[0xff; 4], &(packed.len() as u32).to_be_bytes()[..], &packed].concat())
    };
    let found = |a: &[u8], b: &[u8]| compared(&produce_body(a), &produce_body(b), &BODY);
    assert_eq!(paths(&found(&set(b"q"), &set(b"r")), "differences"), ["changed Records.Message[1].value"]);
    assert_eq!(
        paths(&found(&wrapped(b"q"), &wrapped(b"r")), "differences"),
        ["changed Records.Message.value.Message[1].value"]
    );
    assert!(found(&set(b"q"), &wrapped(b"q")).get("equalRecords").is_some());
}

#[test]
fn a_wrong_checksum_is_a_change() {
    let a = produce("none", &[&["paid"]]);
    let mut b = a.clone();
    // The checksum follows the leader epoch and the magic byte.
    b[a.windows(5).position(|bytes| bytes == b"\xff\xff\xff\xff\x02").unwrap() + 5] ^= 1;
    let json = compared(&a, &b, &[]);
    assert_eq!(paths(&json, "differences"), ["changed Records.RecordBatch.crc"]);
    assert!(json.get("consequences").is_none());
}

fn metadata(topics: &[&str]) -> Vec<u8> {
    let topics = Vec::from_iter(topics.iter().map(|name| json!({"name": name})));
    frame("request", "Metadata", 1, json!({"topics": topics, "allowAutoTopicCreation": true}))
}

#[test]
fn elements_without_a_declared_key_are_reordered() {
    let json = compared(&metadata(&["figs", "plums"]), &metadata(&["plums", "figs"]), &[]);
    assert_eq!(paths(&json, "differences"), ["order Topics"]);
}

#[test]
fn the_bytes_of_two_true_bools_differ() {
    let a = metadata(&["figs"]);
    let mut b = a.clone();
    b[a.len() - 4] = 2;
    let text = folded(run(&a, &b, &[]).text());
    assert!(text.contains("true -> true a 001a 01 b 001a 02"), "{text}");
}

#[test]
fn a_mistake_comes_first_and_without_what_was_misread() {
    let a = metadata(&["figs", "plums"]);
    let mut without_tags = a.clone();
    without_tags.remove(18);
    without_tags[3] -= 1;
    for (b, cause) in [(&without_tags[..], "is missing"), (&a[..a.len() - 8], "b: ")] {
        let ran = run(&a, b, &[]);
        let text = ran.text();
        assert!(
            text.lines().next().unwrap().contains(cause) && ran.errors.is_empty(),
            "{text}{}",
            ran.errors
        );
        assert!(
            ran.status == 1 && !text.lines().any(|line| line.trim_start().starts_with(['~', '-', '+'])),
            "{text}"
        );
    }
}

#[test]
fn secrets_only_differ() {
    let token = |password: &str| {
        let token = format!("\0ann\0{password}");
        let content =
            [b"\0\x24\0\x01\0\0\0\x01\0\0", &(token.len() as u32).to_be_bytes()[..], token.as_bytes()]
                .concat();
        [&(content.len() as u32).to_be_bytes()[..], &content].concat()
    };
    let a = token("hunter22");
    for options in [&[][..], &["--format=json"], &["--view=annotated"]] {
        let [early, late] = ["Xunter22", "hunter2X"].map(|password| run(&a, &token(password), options));
        assert!(early.status == 1 && early == late, "{}\n{}", early.text(), late.text());
        assert!(!early.text().contains("75 6e 74") && !early.text().contains("unter"), "{}", early.text());
    }
    let offset = compared(&a, &token("hunter2X"), &[])["firstDifferingOffset"].as_u64().unwrap();
    assert!(offset < a.len() as u64 - 8);
    assert_eq!(run(&a, &a, &[]).status, 0);
}

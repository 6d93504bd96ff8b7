//! Different values stay different, and no figure is false.

use std::collections::BTreeSet;

use super::*;
use crate::common::commands::outputs;

#[test]
fn different_keys_stay_different_in_all_rows() {
    let mut place = Workplace::new();
    let mut keys =
        BTreeSet::from(["@ann".to_owned(), "'@ann".to_owned(), "\"=a".to_owned(), "'\"=a".to_owned()]);
    keys.extend(
        (0..60)
            .map(|_| String::from_iter((0..3).map(|_| place.random.choice(['\'', '@', '=', 'a']).unwrap()))),
    );
    let records = Vec::from_iter(keys.iter().map(|key| json!({"key": key})));
    place.write("in.pcap", capture(&[produce(1, &[("parcels", records.into())])]));
    let has_rows = |output: &&crate::common::commands::Output| match output.command {
        "list" => output.arguments.contains(&"--records"),
        command => command == "export" && output.arguments.contains(&"records"),
    };
    for output in outputs().iter().filter(has_rows) {
        let columns: &[&str] = if output.command == "list" { &["--fields", "key"] } else { &[] };
        let text = place.run(&[&output.arguments[..], columns, &["in.pcap"]].concat()).ok();
        let lines = Vec::from_iter(text.lines());
        assert!(
            lines.len() >= keys.len() && BTreeSet::from_iter(&lines).len() == lines.len(),
            "{output:?}: {text}"
        );
    }
}

#[test]
fn scrub_keeps_names_apart_and_the_words_of_kafka_as_they_are() {
    let mut place = Workplace::new();
    let letters = ['a', 'x', 'é', 'ж', 'я', '語', '🙂'];
    let names = BTreeSet::from_iter(
        (0..40).map(|_| String::from_iter((0..2).map(|_| place.random.choice(letters).unwrap()))),
    );
    let mut talk = Conversation::default();
    talk.exchange(
        (40_000, "kiln"),
        ("SaslHandshake", 1),
        json!({"mechanism": "PLAIN"}),
        json!({"mechanisms": ["OAUTHBEARER", "HOMEMADE"]}),
    );
    for name in &names {
        talk.exchange((40_001, "kiln"), ("Heartbeat", 4), json!({"groupId": name}), json!({}));
    }
    place.write("in.pcap", talk.file());
    place.run(&["scrub", "in.pcap", "-o", "out"]).ok();
    assert!(contains(&place.read("out"), "OAUTHBEARER") && !contains(&place.read("out"), "HOMEMADE"));
    let text = place
        .run(&["list", "--api", "Heartbeat", "--requests", "--fields", "group", "--format", "json", "out"])
        .ok();
    assert_eq!(BTreeSet::from_iter(text.lines()).len(), names.len());
}

#[test]
fn large_ids_and_distant_timestamps_are_exact() {
    let mut place = Workplace::new();
    let id = place.random.u64(1 << 63..u64::MAX);
    let record =
        |id: u64, timestamp: i64| json!({"timestamp": timestamp, "value": json!({"id": id}).to_string()});
    let records = json!([record(id, TIME * 1000), record(id + 1, TIME * 1_000_000)]);
    place.write("in.pcap", capture(&[produce(1, &[("parcels", records)])]));
    let condition = format!("record.value.id == {id}");
    let found = place.run(&["list", "-f", "%T %s", "--where", &condition, "in.pcap"]).ok();
    assert_eq!(found, format!("1700000000000000 {{\"id\":{id}}}\n"));
    let rows = place.run(&["export", "--format", "ndjson", "--tables", "records", "in.pcap"]).json_lines();
    assert_eq!(rows[0]["timestamp"], "55840-11-08T22:13:20.000000Z");
    let parquet = |more: &[&str]| place.run(&[&["export", "in.pcap", "-o"], more].concat()).status;
    assert_eq!([parquet(&["one", "--where", &condition]), parquet(&["both"])], [0, 1]);
}

#[test]
fn a_filter_changes_no_relative_time() {
    let place = Workplace::new();
    let record = |number: i32, key| {
        produce(number, &[("parcels", json!([{"timestamp": TIME + i64::from(number) * 1000, "value": key}]))])
    };
    let requests = [record(1, "a"), record(2, "b")];
    place.write("in.pcap", capture(&requests));
    place.write("in.bin", requests.concat());
    place.write("in.log", segment(&["a", "b"]));
    for file in ["in.pcap", "in.bin", "in.log"] {
        let times = |more: &[&str]| {
            place.run(&[&["list", "-f", "%d", "--time", "relative", file], more].concat()).ok()
        };
        let last = times(&["--where", "record.value == 'b'"]);
        assert!(times(&[]).ends_with(&last) && last.starts_with("1."), "{file}: {last}");
    }
}

#[test]
fn an_index_entry_is_old_only_if_a_truncation_explains_it() {
    let place = Workplace::new();
    place.write("parcels-0/00000000000000000000.log", segment(&["a", "b", "c"]));
    let size = segment(&["a"]).len() as i32;
    let status = |entries: &[[i32; 2]]| {
        let bytes =
            Vec::from_iter(entries.iter().flatten().chain(&[0; 8]).flat_map(|number| number.to_be_bytes()));
        place.write("parcels-0/00000000000000000000.index", bytes);
        place.run(&["check", "--fail-on", "warning", "parcels-0"]).status
    };
    assert_eq!(status(&[[1, size], [7, 9000], [8, 9900]]), 0);
    assert_eq!(status(&[[1, size], [7, -9000]]), 1);
    assert_eq!(status(&[[1, size + 1], [2, 2 * size]]), 1);
}

#[test]
fn an_edit_of_a_decoded_value_is_not_ignored_silently() {
    let encode = |topic: &str, version: i32| {
        let decoded =
            json!({"name": "GroupMetadataKey", "version": 0, "fields": {"group": format!("g{version}")}});
        let records = json!([{"records": [{"key": "\0\u{2}\0\u{2}g1", "decodedKey": decoded}]}]);
        let body =
            json!({"acks": 1, "topicData": [{"name": topic, "partitionData": [{"records": records}]}]});
        let message = json!({"direction": "request", "apiName": "Produce", "apiVersion": 9, "body": body});
        let ran = kdissect(["encode"]).run_with(message.to_string().as_bytes());
        (ran.status, ran.errors.contains("ignored"), ran.errors.contains("contradicts"))
    };
    assert_eq!(encode("__consumer_offsets", 1), (0, false, false));
    assert_eq!(encode("__consumer_offsets", 2), (1, false, true));
    assert_eq!(encode("parcels", 2), (0, true, false));
}

#[test]
fn a_data_set_has_one_set_of_columns() {
    let place = Workplace::new();
    place.write("in.pcap", capture(&[produce(1, &[("parcels", json!([{"value": "\0"}]))])]));
    place.write("int.avsc", "\"int\"");
    for format in ["parquet", "csv", "ndjson"] {
        let export = |more: &[&str]| {
            place.run(&[&["export", "--format", format, "-o", format, "in.pcap"], more].concat())
        };
        export(&[]).ok();
        let ran = export(&["--value-schema", "int.avsc", "--host-name", "other"]);
        assert!(ran.status == 2 && ran.errors.contains("new directory"), "{}", ran.errors);
    }
}

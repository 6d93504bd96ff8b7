//! A filter by topic name, for messages that have only the id and precede the message with the name.

use std::fs;

use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use kdissect::capture::Segment;
use serde_json::json;

use super::wire::{Wire, request, response};
use crate::common::capture_files::{Captured, Order, Pcap, pcap};
use crate::common::packets::{Layer, TcpSegment, link_type, wrap};
use crate::common::program::{Ran, Run, kdissect};
use crate::common::samples;

const ORDERS: &str = "b3JkZXJzLW9yZGVycy0wMQ";
const NEW_ORDERS: &str = "b3JkZXJzLW9yZGVycy0wMg";
const PAYMENTS: &str = "cGF5bWVudHMtcGF5bWVudA";

/// A Fetch of one topic, whose response has a record with this value.
fn fetch(id: i32, topic_id: &str, value: &str) -> [Vec<u8>; 2] {
    let records = json!([{"records": [{"value": {"base64": STANDARD.encode(value)}}]}]);
    let partitions = json!([{"partitionIndex": 0, "records": records}]);
    let api = ("Fetch", 13);
    [
        request(api, id, json!({"topics": [{"topicId": topic_id, "partitions": [{"partition": 0}]}]})),
        response(api, id, json!({"responses": [{"topicId": topic_id, "partitions": partitions}]})),
    ]
}

fn metadata(id: i32, name: &str, topic_id: &str) -> [Vec<u8>; 2] {
    let api = ("Metadata", 12);
    [
        request(api, id, json!({"topics": null})),
        response(api, id, json!({"topics": [{"name": name, "topicId": topic_id}]})),
    ]
}

/// Each topic is fetched before it is named, and `orders` is then created again.
fn capture() -> Vec<u8> {
    let wire = Wire::open()
        .exchange(fetch(1, ORDERS, "early order"))
        .exchange(fetch(2, PAYMENTS, "early payment"))
        .exchange(metadata(3, "orders", ORDERS))
        .exchange(fetch(4, ORDERS, "late order"))
        .exchange(fetch(5, NEW_ORDERS, "new order"))
        .exchange(metadata(6, "orders", NEW_ORDERS))
        .exchange(metadata(7, "payments", PAYMENTS));
    file_of(&wire)
}

fn file_of(wire: &Wire) -> Vec<u8> {
    let mut packets = Vec::new();
    for ((segment, payload), number) in wire.segments.iter().zip(0..) {
        let segment = TcpSegment::read(&Segment { payload, ..*segment });
        packets.push(Captured::whole(number * 1_000_000, wrap(&segment, &[Layer::Raw, Layer::Ip])));
    }
    pcap(&packets, Order::Little, Pcap::Nanoseconds, link_type(Layer::Raw))
}

fn list_file(options: &str) -> Ran {
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, capture()).unwrap();
    kdissect(["list"]).args(options.split(' ')).arg(file.path()).run()
}

fn list_pipe(options: &str) -> Ran {
    kdissect(["list", "-"]).args(options.split(' ')).run_with(&capture())
}

/// The numbers of the listed messages.
fn numbers(ran: &Ran) -> Vec<u64> {
    ran.text().lines().filter_map(|line| line.split_whitespace().next()?.parse().ok()).collect()
}

#[test]
fn a_file_has_the_messages_and_records_before_the_name() {
    let ran = list_file("--topic orders");
    assert_eq!(numbers(&ran), [1, 2, 6, 7, 8, 9, 10, 12]);
    assert_eq!((ran.status, ran.errors.as_str()), (0, ""));
    assert_eq!(
        list_file("--topic orders -f %t:%s;").ok().replace('\n', ""),
        "orders:early order;orders:late order;orders:new order;"
    );
}

#[test]
fn an_id_selects_the_same_messages_as_its_name() {
    assert_eq!(numbers(&list_file(&format!("--topic {PAYMENTS}"))), [3, 4, 14]);
    assert_eq!(numbers(&list_file("--topic payments")), [3, 4, 14]);
}

#[test]
fn a_pipe_says_which_ids_it_has_missed() {
    let ran = list_pipe("--topic orders");
    assert_eq!(numbers(&ran), [6, 7, 8, 12]);
    for (id, is_named) in [(ORDERS, true), (NEW_ORDERS, true), (PAYMENTS, false)] {
        assert_eq!(ran.errors.contains(&format!("--topic={id}")), is_named, "{}", ran.errors);
    }
    // The advice works.
    let advised = list_pipe(&format!("--topic orders --topic={ORDERS} --topic={NEW_ORDERS}"));
    assert_eq!(numbers(&advised), numbers(&list_file("--topic orders")));
    assert_eq!(advised.errors, "");
    // These messages would not have matched under their name either.
    assert_eq!(list_pipe("--topic orders --api Metadata").errors, "");
}

#[test]
#[ignore = "slow"]
fn a_pipe_with_too_many_unnamed_ids_is_incomplete() {
    let capture = |count: u128| {
        let topic = |number: u128| json!({"topicId": URL_SAFE_NO_PAD.encode((1 << 100 | number).to_be_bytes()), "partitions": []});
        let topics = Vec::from_iter((0..count).map(topic));
        let mut wire = Wire::open().exchange(metadata(1, "orders", ORDERS));
        for (topics, id) in topics.chunks(2000).zip(2..) {
            wire = wire.client(&request(("Fetch", 13), id, json!({"topics": topics})));
        }
        file_of(&wire)
    };
    let list = || kdissect(["list", "--topic", "orders"]);
    for (count, is_incomplete) in [(10_000, false), (10_001, true)] {
        let ran = list().arg("-").run_with(&capture(count));
        assert_eq!(ran.errors.contains("incomplete: --topic"), is_incomplete, "{}", ran.errors);
        // Any id without a name may be that of the topic.
        assert_eq!(ran.status, 1);
    }
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, capture(10_001)).unwrap();
    let ran = list().arg(file.path()).run();
    assert!(ran.status == 1 && !ran.errors.contains("incomplete: --topic"), "{}", ran.errors);
}

#[test]
fn a_key_log_serves_both_readings_and_its_damage_is_reported_once() {
    let capture = samples().join("captures/java_tls_suites.pcap");
    let mut keys = fs::read(capture.with_extension("keys")).unwrap();
    keys.extend(b"CLIENT_RANDOM 00\n");
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, keys).unwrap();
    let list = || {
        let mut command = kdissect(["list", "--topic", "orders", "--keylog"]);
        command.arg(file.path());
        command
    };
    let from_file = list().arg(&capture).run();
    assert!(!numbers(&from_file).is_empty(), "{}", from_file.errors);
    assert_eq!(from_file.text().matches("skipped: expected").count(), 1, "{}", from_file.text());
    let from_pipe = list().arg("-").run_with(&fs::read(&capture).unwrap());
    assert_eq!((from_file.text(), &from_file.errors), (from_pipe.text(), &from_pipe.errors));
}

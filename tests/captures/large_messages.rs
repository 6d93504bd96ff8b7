//! Summaries have all names and records of a message, or the budget says that they do not.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use kdissect::capture::{Settings, Side};
use kdissect::protocol::encode::record_values::{Record, RecordsEntry};
use kdissect::protocol::encode::records::encode;
use kdissect::protocol::tree::Limits;
use kdissect::support::budget::Budget;
use serde_json::{Value as Json, json};

use super::wire::{Wire, heartbeat, request, response};
use crate::common::batches::batch;

#[test]
fn summaries_do_not_depend_on_sections() {
    let partition = json!({"records": [{"records": [{"value": "a"}, {"value": "b"}, {"value": "c"}]}]});
    // Some topics occur twice.
    let topic = |number| json!({"name": format!("topic-{}", number % 500), "partitionData": [partition]});
    let wire = Wire::open().client(&request(
        ("Produce", 9),
        1,
        json!({"topicData": Json::from_iter((0..600).map(topic))}),
    ));
    let whole = wire.read().summaries;
    assert_eq!((whole[0].topics.len(), whole[0].records), (500, 1800));
    for (nodes, records) in [(101, true), (101, false), (997, true)] {
        let settings =
            Settings { limits: Limits { nodes, records, ..Limits::default() }, ..Settings::default() };
        assert!(wire.read_with(settings.clone()).summaries == whole, "{nodes} {records}");
        assert_eq!(settings.budget.incomplete(), []);
    }
    let budget = Budget::new(1 << 20);
    assert!(
        wire.read_with(Settings { budget: budget.clone(), ..Settings::default() }).summaries[0].more_topics
    );
    assert_eq!(budget.incomplete().len(), 1);
}

#[test]
fn a_large_response_without_its_request_has_the_records_of_its_complete_batches() {
    let mut entry = Vec::new();
    encode(
        &RecordsEntry::Batch(batch(vec![Record { value: Some(vec![b'v'; 10_000]), ..Record::default() }])),
        &mut entry,
    )
    .unwrap();
    let records = STANDARD.encode([&entry.repeat(40), &entry[..100]].concat());
    let fetched = response(
        ("Fetch", 11),
        9,
        json!({"responses": [{"topic": "orders", "partitions": [{"records": records}]}]}),
    );
    let found = Wire::joined(9092).exchange(heartbeat(1)).pieces(Side::Broker, &fetched, 60_000).read();
    assert_eq!(
        (&found.summaries[2].topics[..], found.summaries[2].records),
        (&["orders".to_owned()][..], 40)
    );
}

#[test]
fn requests_that_are_given_up_only_matter_if_they_are_answered() {
    let requests = (0..300).fold(Wire::open(), |wire, id| wire.client(&heartbeat(id)[0]));
    for (wire, is_complete) in [(requests.clone(), true), (requests.broker(&heartbeat(0)[1]), false)] {
        let budget = Budget::new(1 << 20);
        let text = wire.read_with(Settings { budget: budget.clone(), ..Settings::default() }).text();
        assert_eq!(
            (text.matches("has no response").count(), budget.incomplete().is_empty()),
            (300, is_complete)
        );
        assert!(!text.contains("wrong-correlation-id"));
    }
}

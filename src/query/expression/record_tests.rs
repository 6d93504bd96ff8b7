//! Conditions for the parts of records.

use std::fs;
use std::path::Path;
use std::sync::LazyLock;

use super::Query;
use super::tests::matches;
use crate::protocol::decode::{Decoder, Frame};
use crate::protocol::layout::Catalogue;
use crate::protocol::layout::record_schemas::{GivenSchema, RecordSchema, RecordSchemas};
use crate::protocol::schema::registry::Registry;
use crate::protocol::tree::{Limits, Tree};

static CATALOGUE: LazyLock<Catalogue> = LazyLock::new(|| {
    let schema = RecordSchema::read(Path::new("samples/schemas/shipment.proto"), None).unwrap();
    let given = GivenSchema { topic: Some("shipments".to_owned()), is_key: false, schema };
    let mut registry = Registry::default();
    registry.add_path(Path::new("samples/schemas/schemas.json")).unwrap();
    let mut catalogue = Catalogue::embedded();
    catalogue.set_record_schemas(RecordSchemas::default().with_registry(registry).with_given(vec![given]));
    catalogue
});

/// A Produce request (v3) with the batches of these topics.
fn produce(topics: &[(&str, &[u8])]) -> Vec<u8> {
    let mut content = b"\0\0\0\x03\0\0\0\x07\xff\xff\xff\xff\0\x01\0\0\0\0".to_vec();
    content.extend((topics.len() as u32).to_be_bytes());
    for (name, records) in topics {
        content.extend((name.len() as u16).to_be_bytes());
        content.extend(name.as_bytes());
        content.extend(b"\0\0\0\x01\0\0\0\0");
        content.extend((records.len() as u32).to_be_bytes());
        content.extend(*records);
    }
    [&(content.len() as u32).to_be_bytes(), &content[..]].concat()
}

/// Whether an expression is true for a message, if its records are in memory, and if they are not.
fn is_true(text: &str, message: &[u8], is_request: bool) -> bool {
    let query = Query::parse(text, &CATALOGUE).unwrap();
    let limits = [
        Limits::default(),
        Limits { records: false, ..Limits::default() },
        Limits { nodes: 60, ..Limits::default() },
    ];
    let results = limits.map(|limits| {
        let mut tree = Tree::new();
        let frame = Frame { bytes: message, sized: true };
        let mut decoder = Decoder::new(&CATALOGUE);
        decoder.limits = limits;
        let heading = match is_request {
            true => decoder.request(frame, &mut tree),
            false => decoder.response(frame, 1, 11, &mut tree),
        };
        matches(&query, &CATALOGUE, frame, heading, &mut tree)
    });
    assert_eq!(results, [results[0]; 3], "{text}");
    results[0]
}

#[test]
fn records_are_selected_by_their_parts() {
    let response = fs::read("samples/fetch_response_v11_records.bin").unwrap();
    for (text, expected) in [
        ("record.key == 'order-2'", true),
        ("record.key == 'order-4'", false),
        ("record.key == null", true),
        ("record.value == 'shipped'", true),
        ("all(record.value ~ 'paid|shipped')", false),
        // Of a batch, and of messages of magic 0 and 1.
        ("record.offset == 43", true),
        ("record.offset == 42", false),
        ("record.offset in (7, 8)", true),
        ("record.timestamp == 2023-11-14T22:13:20.012Z", true),
        ("record.timestamp == 1699913600000", true),
        ("record.timestamp == 2023-11-14T22:13:20.013Z", false),
        ("record.headers.source == 'web'", false),
        ("record.value.status == 'paid'", false),
    ] {
        assert_eq!(is_true(text, &response, false), expected, "{text}");
    }
    // The broker replaces the offsets in requests.
    let orders = fs::read("samples/orders-0/00000000000000000000.log").unwrap();
    assert!(!is_true("record.offset >= 0", &produce(&[("orders", &orders)]), true));
}

#[test]
fn fields_of_values_are_known_by_their_schemas() {
    let [orders, shipments] = ["orders", "shipments"]
        .map(|topic| fs::read(format!("samples/{topic}-0/00000000000000000000.log")).unwrap());
    let request = produce(&[("orders", &orders), ("shipments", &shipments)]);
    for (text, expected) in [
        // Avro, with a schema id.
        ("record.value.id == 1001", true),
        ("record.value.id > 2000", false),
        ("record.value.status == PAID || record.value.status == 'PLACED'", true),
        ("record.value.status in (SHIPPED, LOST)", false),
        ("record.value.total.amount == 59.90", true),
        ("record.value.total.amount > 59.90", false),
        ("record.value.total.amount == '59.90'", true),
        ("record.value.total.amount == '59.9'", false),
        ("record.value.placedAt >= 2023-11-14T22:13:20Z", true),
        ("record.value.placedAt > 2030-01-01T00:00:00Z", false),
        ("record.value.placedAt ~ '^2023-11-14T'", true),
        ("record.value.total == null", false),
        ("record.value.items.product == 'lamp'", true),
        ("record.value.items[0].product == 'lamp'", true),
        ("record.value.items[7].product != 'lamp'", false),
        ("record.value.coupon == null", true),
        ("record.value.coupon ~ '^AUT'", true),
        // Protocol Buffers, with a schema for the topic.
        ("record.value.orderId == 1001", true),
        ("record.value.status == SENT", true),
        ("record.value.stops.city == 'Ulm' && record.value.stops[0].weight == 2.5", true),
        ("record.value.items.lamp == 2", true),
        ("record.value.items.lamp == 3 || record.value.items.table == 2", false),
        ("record.value.shelves == -1 && record.value.shelves[0] == 3", true),
        ("record.value.shelves[1] == 3", false),
        // Of one record.
        ("record.key == 'customer-7' && record.value.status == PLACED", true),
        ("record.key == 'customer-7' && record.value.status == PAID", false),
        ("record.key == 'customer-7' && (record.value.status == PAID || record.value.id == 1001)", true),
        ("record.key == 'customer-7' && !(record.value.status == PAID)", true),
        ("record.key == 'customer-8' && !(record.value.status == PAID)", false),
        ("!(record.value.status == PAID) && api == Produce", false),
        ("all(record.value.id > 1000) && record.value.status == SENT", true),
    ] {
        assert_eq!(is_true(text, &request, true), expected, "{text}");
    }
}

//! Records of internal topics in the JSON format of the dump tool.

use kdissect::protocol::layout::{Catalogue, Kind, builtin};
use kdissect::protocol::schema::{MessageKind, Topic};
use kdissect::render::message::json::payload::write_payload;
use serde_json::{Value as Json, json};

use super::dump::Content;
use super::ours::Reader;

/// Returns the key and the value of a record, given their nodes.
pub fn content(reader: &Reader<'_>, topic: Topic, key: usize, value: usize) -> Content {
    if topic == Topic::ClusterMetadata {
        let key =
            reader.content(key).map(|key| panic!("a metadata record with a key of {} bytes", key.len()));
        return Content::Internal { key, value: reader.content(value).map(|_| metadata(reader, value)) };
    }
    let kind = reader.int(key, builtin::RECORD_TYPE).to_string();
    let key = json!({"type": kind, "data": fields(reader, key)});
    let value = match reader.content(value) {
        None => "<DELETE>".into(),
        Some(_) => {
            let version = reader.int(value, builtin::PAYLOAD_VERSION).to_string();
            json!({"version": version, "data": coordinator_value(reader, value)})
        }
    };
    Content::Internal { key: Some(key), value: Some(value) }
}

/// Returns the fields of a payload, all of which must have been decoded.
pub fn fields(reader: &Reader<'_>, node: usize) -> Json {
    let mut out = Vec::new();
    let whole = write_payload(&mut out, reader.tree, reader.data, node, true).unwrap();
    assert!(whole, "not all of it was decoded: {}", String::from_utf8_lossy(&out));
    serde_json::from_slice(&out).unwrap()
}

fn metadata(reader: &Reader<'_>, value: usize) -> Json {
    let uvarint = |field| reader.tree.nodes[reader.find(value, field).unwrap()].uvarint(reader.data);
    json!({
        "type": metadata_type(uvarint(builtin::METADATA_TYPE)),
        "version": uvarint(builtin::METADATA_VERSION),
        "data": fields(reader, value),
    })
}

/// Returns the name of a metadata record type in Kafka's enumeration: `NO_OP_RECORD` for `NoOpRecord`.
fn metadata_type(number: u32) -> String {
    let catalogue = Catalogue::embedded();
    // The records of tiered storage have the same numbers in another enumeration.
    let mut definitions = catalogue.definitions().iter().filter(|known| !known.name.starts_with("Remote"));
    let definition = definitions.find(|definition| {
        definition.kind == MessageKind::Metadata && definition.api_key.map(i64::from) == Some(number.into())
    });
    let mut name = String::new();
    for letter in definition.unwrap().name.chars() {
        if letter.is_uppercase() && !name.is_empty() {
            name.push('_');
        }
        name.extend(letter.to_uppercase());
    }
    name
}

/// Returns the value of a coordinator record. For two types of records, the tool prints more than Kafka's
/// converters.
fn coordinator_value(reader: &Reader<'_>, value: usize) -> Json {
    let mut data = fields(reader, value);
    name_status(reader, value, &mut data);
    if data["protocolType"] == "consumer" {
        decode_members(reader, value, &mut data);
    }
    data
}

/// Replaces the number of a transaction's status by its name, as the tool does.
fn name_status(reader: &Reader<'_>, value: usize, data: &mut Json) {
    let tree = reader.tree;
    let name = |index: usize| tree.field_of(&tree.nodes[index]).json_name();
    if let Some(status) = tree.children(value).find(|child| name(*child) == "transactionStatus") {
        let status = &tree.nodes[status];
        let meaning = tree.field_of(status).meaning.unwrap();
        data["transactionStatus"] = meaning.name(status.int(reader.data)).into();
    }
}

/// Replaces the bytes of subscriptions and assignments of group members by their fields, as the tool does.
fn decode_members(reader: &Reader<'_>, value: usize, data: &mut Json) {
    let tree = reader.tree;
    let is_member_field = |index: &usize| {
        let node = &tree.nodes[*index];
        node.kind() == Kind::Payload
            && matches!(tree.field_of(node).json_name(), "subscription" | "assignment")
    };
    let mut payloads = (value + 1..tree.end(value)).filter(is_member_field);
    for member in data["members"].as_array_mut().into_iter().flatten() {
        for name in ["subscription", "assignment"] {
            if member[name].as_str().is_some_and(|base64| !base64.is_empty()) {
                member[name] = fields(reader, payloads.next().unwrap());
            }
        }
    }
    assert_eq!(payloads.next(), None);
}

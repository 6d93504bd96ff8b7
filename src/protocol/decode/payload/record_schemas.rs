//! Keys and values of records for which the user provides a schema.

use super::framing::Framing;
use super::{avro, protobuf, schema_registry};
use crate::protocol::decode::cursor::{Cursor, Scope};
use crate::protocol::decode::receiver::{Probe, Receiver};
use crate::protocol::layout::record_schemas::avro::RAW_BYTES;
use crate::protocol::layout::record_schemas::protobuf::ProtobufSchema;
use crate::protocol::layout::record_schemas::{RecordSchema, RecordSchemas, TopicSchemas};
use crate::protocol::layout::{Catalogue, Flags, Kind, LayoutId, NodeType, builtin};
use crate::protocol::tree::DiagnosticKind;

pub(super) const TOO_DEEP: &str = "some keys or values are nested too deeply to be decoded in full";

/// What the data is, where the schema alone does not say.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Root {
    /// A message of Protocol Buffers, by its index in the schema.
    Message(usize),
    /// The same if the indexes of the message can also mean another one that matches as well.
    Likely(usize),
    /// A message that the schema does not have.
    Missing,
    /// Avro's `bytes` without a length.
    RawBytes,
}

/// How a key or value is decoded.
pub(crate) enum Form<'c> {
    /// With a schema that it does not name.
    Bare(&'c RecordSchema),
    /// With a schema id before it. The schema is that of the id, or, if that is unknown, the one given here.
    Prefixed(Option<&'c RecordSchema>),
}

/// Determines how to decode the key or value of a user's record; `None` if there is no schema for it.
pub(crate) fn form<'c>(
    schemas: &'c RecordSchemas,
    of_topic: TopicSchemas<'c>,
    field: u16,
    content: &[u8],
) -> Option<Form<'c>> {
    let given = if field == builtin::KEY { of_topic.key } else { of_topic.value };
    // The beginning of a value can look like a header.
    let header =
        Framing::parse(content).ok().filter(|_| !given.is_some_and(|schema| fits(schema, None, content)));
    let is_framed = header.is_some_and(|(data, framing)| {
        let registered = schemas.with_id(framing.id());
        let is_distinct = match framing {
            Framing::Confluent(_) => schema_registry::is_prefixed(content),
            // Small integers look the same.
            Framing::Apicurio(_) => registered.is_some() && !content.len().is_multiple_of(4),
            Framing::ConfluentGuid(_) => registered.is_some(),
            // Its ids are UUIDs of version 4.
            Framing::Glue { version, has_zlib } => {
                registered.is_some() || version[6] >> 4 == 4 || (has_zlib && data.starts_with(&[0x78]))
            }
            Framing::SingleObject(_) => true,
        };
        is_distinct
            || registered.and_then(Result::ok).or(given).is_some_and(|schema| {
                let start = schema_registry::start(framing, schema, data, None);
                start.is_ok_and(|start| fits(schema, start.root, &data[start.len()..]))
            })
    });
    if is_framed { Some(Form::Prefixed(given)) } else { given.map(Form::Bare) }
}

/// Decodes all remaining bytes with a schema. Returns `false` and consumes nothing if the bytes are JSON, if their
/// type is unknown, or if payloads are not decoded.
pub(crate) fn decode<R: Receiver>(
    cursor: &mut Cursor<'_, R>,
    schema: &RecordSchema,
    root: Option<Root>,
) -> bool {
    let Some(layout) = schema.layout().filter(|_| cursor.receiver.tree().is_some()) else { return false };
    cursor.in_payload = true;
    let note = |cursor: &mut Cursor<'_, R>, reason| {
        cursor.report(builtin::PAYLOAD_BYTES, cursor.pos(), DiagnosticKind::Encoding { reason });
    };
    match (schema, root) {
        // Apicurio can write Avro's JSON encoding after an id, and nothing else says so.
        (RecordSchema::Avro(_), None) if cursor.rest.starts_with(b"{\"") && is_json(cursor.rest) => {
            note(cursor, "the data is JSON, not binary Avro");
            return false;
        }
        (RecordSchema::Protobuf(_, None), Some(Root::Missing)) => {
            note(cursor, "the headers do not name a message of the schema");
            report_mismatch(cursor, schema, root);
            return false;
        }
        (RecordSchema::Protobuf(_, None), Some(Root::Likely(_))) => {
            note(cursor, "the indexes mean another message if they count the entries of maps, as in Python");
        }
        _ => {}
    }
    let Some(layout) = cursor.add_layout(layout) else {
        report_limit(cursor, "a message has values of too many schemas, so some were not decoded");
        return false;
    };
    let before = cursor.receiver.tree().map_or(0, |tree| tree.diagnostics.len());
    decode_in(cursor, schema, root, layout);
    let added = cursor.receiver.tree().and_then(|tree| tree.diagnostics.get(before..)).unwrap_or_default();
    if added
        .iter()
        .any(|found| !matches!(found.kind, DiagnosticKind::TooDeep { .. } | DiagnosticKind::NoBytes { .. }))
    {
        report_mismatch(cursor, schema, root);
    }
    true
}

/// The index of the message that a value is.
fn message_of(schema: &ProtobufSchema, chosen: Option<usize>, root: Option<Root>) -> usize {
    match (chosen, root) {
        (Some(message), _) | (_, Some(Root::Message(message) | Root::Likely(message))) => message,
        _ => schema.top[0],
    }
}

/// Records that a value does not match its schema, since most output formats have no place for the note.
pub(super) fn report_mismatch<R: Receiver>(
    cursor: &Cursor<'_, R>,
    schema: &RecordSchema,
    root: Option<Root>,
) {
    let name: &str = match (schema, root) {
        (RecordSchema::Protobuf(schema, None), Some(Root::Missing)) => {
            &format!("a message of the file with {}", schema.layout.name)
        }
        (RecordSchema::Protobuf(schema, chosen), _) => {
            &schema.layout.fields[usize::from(schema.messages[message_of(schema, *chosen, root)].root)]
                .type_name
        }
        (RecordSchema::Avro(schema), _) => &schema.layout.name,
        (RecordSchema::Json, _) => "JSON",
    };
    if let Some(schemas) = cursor.scope.catalogue.and_then(Catalogue::record_schemas) {
        schemas.report_mismatch(name);
    }
}

fn is_json(bytes: &[u8]) -> bool {
    serde_json::from_slice::<serde::de::IgnoredAny>(bytes).is_ok()
}

fn decode_in<R: Receiver>(
    cursor: &mut Cursor<'_, R>,
    schema: &RecordSchema,
    root: Option<Root>,
    layout: LayoutId,
) {
    match schema {
        RecordSchema::Avro(_) if root == Some(Root::RawBytes) => {
            cursor.leaf(
                NodeType::new(Kind::Scalar, Flags::empty(), RAW_BYTES).in_layout(layout),
                cursor.left(),
            );
        }
        RecordSchema::Avro(schema) => avro::value(cursor, schema, layout),
        RecordSchema::Protobuf(schema, chosen) => {
            protobuf::message(cursor, schema, layout, message_of(schema, *chosen, root));
        }
        RecordSchema::Json => {}
    }
}

/// Whether a schema matches all bytes, without diagnostics.
pub(super) fn fits(schema: &RecordSchema, root: Option<Root>, bytes: &[u8]) -> bool {
    if matches!(schema, RecordSchema::Json) {
        return is_json(bytes);
    }
    let mut probe = Probe::default();
    let mut cursor = Cursor::new(bytes, 0, &Scope::FIELDS, &mut probe);
    decode_in(&mut cursor, schema, root, LayoutId::FIRST);
    cursor.left() == 0 && probe.diagnostics == 0
}

/// Records that a value is not decoded in full.
pub(super) fn report_limit<R: Receiver>(cursor: &Cursor<'_, R>, what: &'static str) {
    if let Some(schemas) = cursor.scope.catalogue.and_then(Catalogue::record_schemas) {
        schemas.report_limit(what);
    }
}

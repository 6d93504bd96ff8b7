//! The content of a record's key or value.

use super::internal;
use crate::protocol::codec::primitive;
use crate::protocol::decode::cursor::{Cursor, Stopped};
use crate::protocol::decode::fields::{FieldDecoder, Route};
use crate::protocol::decode::payload::record_schemas::{self, Form};
use crate::protocol::decode::payload::schema_registry::{self, Stated};
use crate::protocol::decode::payload::{self, Reading};
use crate::protocol::decode::receiver::Receiver;
use crate::protocol::layout::record_schemas::RecordSchemas;
use crate::protocol::layout::{Catalogue, Flags, Kind, NodeType, builtin};
use crate::protocol::schema::Topic;
use crate::protocol::tree::Limit;

/// The encoding of the length prefix of a key or value.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Prefix {
    Varint,
    Int32,
}

/// Finds the schema of the key or value at the start of `rest` in the headers of its record.
fn stated_in_headers<'c>(schemas: &'c RecordSchemas, field: u16, rest: &[u8]) -> Option<Stated<'c>> {
    match field {
        builtin::KEY => schema_registry::stated_in_headers(schemas, schema_registry::KEY_HEADER, rest, 2),
        _ => schema_registry::stated_in_headers(schemas, schema_registry::VALUE_HEADER, rest, 1),
    }
}

/// Decodes the key and value of a record, according to their definitions if the topic has any.
pub(super) fn key_and_value<R: Receiver>(cursor: &mut Cursor<'_, R>, prefix: Prefix) -> Result<(), Stopped> {
    let Some(topic) = cursor.topic.filter(|topic| *topic != Topic::ConnectConfigs) else {
        let key = content(cursor, prefix);
        user_bytes(cursor, builtin::KEY, prefix, key)?;
        let value = content(cursor, prefix);
        if internal::may_be(cursor, key, value) {
            return internal::value(cursor, prefix, key, value);
        }
        return user_bytes(cursor, builtin::VALUE, prefix, value);
    };
    let key = content(cursor, prefix);
    if let Some(key) = key.filter(|_| topic.is_sensitive()) {
        // Records of the metadata log have no keys, so this must be something else.
        secret(cursor, builtin::KEY, prefix, key)?;
        cursor.is_sensitive = true;
        return match content(cursor, prefix) {
            Some(value) => secret(cursor, builtin::VALUE, prefix, value),
            None => plain(cursor, builtin::VALUE, prefix),
        };
    }
    let key = key.and_then(|key| payload::key(topic, key, cursor));
    let (reading, record) = key.map_or((None, None), |(reading, record)| (Some(reading), record));
    bytes_or(cursor, builtin::KEY, prefix, reading)?;
    let value = content(cursor, prefix);
    let reading = value.and_then(|value| payload::value(topic, record, value, cursor));
    match value.filter(|_| reading.is_none() && topic.is_sensitive()) {
        Some(value) => secret(cursor, builtin::VALUE, prefix, value),
        None => bytes_or(cursor, builtin::VALUE, prefix, reading),
    }
}

/// Decodes the key or value of a record in a user topic. It may have a schema id, and the user may provide its
/// schema.
pub(super) fn user_bytes<R: Receiver>(
    cursor: &mut Cursor<'_, R>,
    field: u16,
    prefix: Prefix,
    content: Option<&[u8]>,
) -> Result<(), Stopped> {
    if let Some(schemas) = cursor.scope.catalogue.and_then(Catalogue::record_schemas)
        && let Some(content) = content
    {
        if prefix == Prefix::Varint
            && let Some(stated) = stated_in_headers(schemas, field, cursor.rest)
        {
            let given = cursor.scope.schemas;
            let given = if field == builtin::KEY { given.key } else { given.value };
            let (schema, message) = match stated {
                Stated::Known(schema, message) => (Some(schema), message),
                Stated::Named(schema) => {
                    return within(cursor, field, prefix, |cursor| schema_registry::named(cursor, schema));
                }
                Stated::Unknown => match given {
                    Some(schema) if schema_registry::names_message(schema, content) => {
                        return within(cursor, field, prefix, |cursor| {
                            schema_registry::named(cursor, schema)
                        });
                    }
                    _ => (given, None),
                },
            };
            return match schema.filter(|schema| schema.layout().is_some()) {
                Some(schema) => {
                    within(cursor, field, prefix, |cursor| record_schemas::decode(cursor, schema, message))
                }
                None => plain(cursor, field, prefix),
            };
        }
        return match record_schemas::form(schemas, cursor.scope.schemas, field, content) {
            Some(Form::Bare(schema)) => {
                within(cursor, field, prefix, |cursor| record_schemas::decode(cursor, schema, None))
            }
            Some(Form::Prefixed(schema)) => {
                within(cursor, field, prefix, |cursor| schema_registry::value(cursor, schema))
            }
            None => plain(cursor, field, prefix),
        };
    }
    match content.filter(|content| schema_registry::is_prefixed(content)) {
        Some(_) if cursor.scope.catalogue.is_some() => {
            within(cursor, field, prefix, |cursor| schema_registry::value(cursor, None))
        }
        _ => plain(cursor, field, prefix),
    }
}

/// Decodes the value of a header with the given key.
pub(super) fn header_value<R: Receiver>(cursor: &mut Cursor<'_, R>, key: &[u8]) -> Result<(), Stopped> {
    let value = content(cursor, Prefix::Varint);
    match value.filter(|value| schema_registry::is_header(key, value)) {
        Some(_) if cursor.scope.catalogue.is_some() => {
            within(cursor, builtin::HEADER_VALUE, Prefix::Varint, |cursor| {
                schema_registry::header(key, cursor)
            })
        }
        _ => plain(cursor, builtin::HEADER_VALUE, Prefix::Varint),
    }
}

/// Decodes complete bytes with `read`, or emits them as a raw leaf if `read` returns `false`.
fn within<R: Receiver>(
    cursor: &mut Cursor<'_, R>,
    field: u16,
    prefix: Prefix,
    read: impl FnOnce(&mut Cursor<'_, R>) -> bool,
) -> Result<(), Stopped> {
    cursor.node(NodeType::new(Kind::Payload, Flags::empty(), field), |cursor| {
        let len = length(cursor, prefix)?;
        let mut inner = cursor.sub(len, Limit::Value { length: len as u32 });
        if !read(&mut inner) && inner.left() > 0 {
            inner.leaf(NodeType::new(Kind::Raw, Flags::empty(), builtin::PAYLOAD_BYTES), inner.left());
        }
        Ok(())
    })
}

/// Decodes a length prefix into a leaf.
fn length<R: Receiver>(cursor: &mut Cursor<'_, R>, prefix: Prefix) -> Result<usize, Stopped> {
    Ok(match prefix {
        Prefix::Varint => usize::try_from(cursor.varint(builtin::VARINT_LENGTH)?).unwrap_or(0),
        Prefix::Int32 => {
            let bytes = cursor.fixed(Kind::Length, builtin::INT32_LENGTH, 4)?;
            primitive::uint32(bytes).map_or(0, |(_, length)| length as usize)
        }
    })
}

/// Emits bytes as a single leaf.
pub(super) fn plain<R: Receiver>(
    cursor: &mut Cursor<'_, R>,
    field: u16,
    prefix: Prefix,
) -> Result<(), Stopped> {
    match prefix {
        Prefix::Varint => cursor.varint_bytes(field),
        Prefix::Int32 => cursor.int32_bytes(field),
    }
}

/// Emits secret bytes as a single leaf. `content` is the complete content.
pub(super) fn secret<R: Receiver>(
    cursor: &mut Cursor<'_, R>,
    field: u16,
    prefix: Prefix,
    content: &[u8],
) -> Result<(), Stopped> {
    let kind = match prefix {
        Prefix::Varint => Kind::VarintBytes,
        Prefix::Int32 => Kind::Bytes,
    };
    if let Some(tree) = cursor.receiver.tree() {
        tree.sensitive_records += 1;
    }
    cursor.leaf(NodeType::new(kind, Flags::SECRET, field), prefix_len(cursor.rest, prefix) + content.len());
    Ok(())
}

/// The size of the length prefix.
fn prefix_len(bytes: &[u8], prefix: Prefix) -> usize {
    match prefix {
        Prefix::Varint => primitive::varint(bytes).map_or(0, |(rest, _)| bytes.len() - rest.len()),
        Prefix::Int32 => 4,
    }
}

/// Returns the content of the next key or value if it is complete.
fn content<'b, R: Receiver>(cursor: &Cursor<'b, R>, prefix: Prefix) -> Option<&'b [u8]> {
    let content = match prefix {
        Prefix::Varint => primitive::varint_bytes(cursor.rest),
        Prefix::Int32 => primitive::nullable_bytes(cursor.rest),
    };
    primitive::parsed(content)?.filter(|content| !content.is_empty())
}

/// Decodes complete bytes according to `reading`, if there is one.
pub(super) fn bytes_or<R: Receiver>(
    cursor: &mut Cursor<'_, R>,
    field: u16,
    prefix: Prefix,
    reading: Option<Reading<'_>>,
) -> Result<(), Stopped> {
    let Some(reading) = reading else { return plain(cursor, field, prefix) };
    cursor.node(NodeType::new(Kind::Payload, Flags::empty(), field), |cursor| {
        let len = length(cursor, prefix)?;
        let mut inner = cursor.sub(len, Limit::Value { length: len as u32 });
        let is_sensitive = inner.is_sensitive;
        (inner.in_payload, inner.is_sensitive) = (true, false);
        let first = inner.receiver.tree().map_or(0, |tree| tree.nodes.len());
        let mut fields = FieldDecoder::new(inner);
        reading.decode(&mut fields);
        let Cursor { is_sensitive: has_secrets, receiver, .. } = fields.cursor;
        if let Some(tree) = receiver.tree() {
            tree.sensitive_records += u32::from(has_secrets);
            if has_secrets || is_sensitive {
                tree.conceal_misfit_from(first);
            }
        }
        Ok(())
    })
}

/// Decodes complete bytes with a zigzag varint length prefix as a structure. Errors in it do not affect the
/// next field.
pub(super) fn bytes<R: Receiver>(
    cursor: &mut Cursor<'_, R>,
    field: u16,
    route: &Route<'_>,
) -> Result<(), Stopped> {
    cursor.node(NodeType::new(Kind::Struct, Flags::empty(), field), |cursor| {
        let length = cursor.varint(builtin::VARINT_LENGTH)?;
        let len = usize::try_from(length).unwrap_or(0);
        let mut inner = cursor.sub(len, Limit::Value { length: len as u32 });
        (inner.is_cut, inner.is_sensitive) = (false, false);
        let mut fields = FieldDecoder::new(inner);
        if fields.message(route).is_ok() {
            fields.cursor.surplus(builtin::RECORD_REST);
        }
        Ok(())
    })
}

//! Scalars of Protocol Buffers messages and Avro values, as text.

use super::value::note;
use crate::protocol::codec::protobuf;
use crate::protocol::codec::scalar::Scalar;
use crate::protocol::layout::{Field, Node};
use crate::protocol::tree::Data;
use crate::render::quoted::{byte_string, quoted};
use crate::render::text::decimal;

/// Appends a value.
fn scalar(out: &mut Vec<u8>, value: Scalar<'_>, full: bool) {
    match value {
        Scalar::Null => out.extend_from_slice(b"null"),
        Scalar::Bool(value) => out.extend_from_slice(if value { b"true" } else { b"false" }),
        Scalar::Int(number) => decimal(out, number),
        Scalar::Uint(number) => decimal(out, number),
        Scalar::Float(number) => out.extend_from_slice(format!("{number:?}").as_bytes()),
        Scalar::Text(bytes) => quoted(out, bytes, full),
        Scalar::Bytes(bytes) => byte_string(out, bytes, full),
    }
}

/// Appends the meaning of a value according to its schema.
fn meaning(out: &mut Vec<u8>, field: &Field, value: Scalar<'_>) {
    note(out, field.detail.as_ref().and_then(|detail| detail.meaning(value)).as_deref());
}

/// Appends a field of a Protocol Buffers message. `words` appends the built-in meaning of a number.
pub(super) fn protobuf_field(
    out: &mut Vec<u8>,
    node: &Node,
    field: &Field,
    data: Data<'_>,
    full: bool,
    words: impl FnOnce(&mut Vec<u8>, i64),
) {
    let Some((number, encoded)) = protobuf::field(node.bytes(data)) else { return };
    let value = encoded.typed(&field.type_name);
    scalar(out, value, full);
    match value {
        Scalar::Int(value) => words(out, value),
        Scalar::Uint(value) => _ = i64::try_from(value).map(|value| words(out, value)),
        _ => {}
    }
    meaning(out, field, value);
    let length = if let protobuf::Value::Bytes(bytes) = encoded { Some(bytes.len() as u64) } else { None };
    field_number(out, number, length);
}

/// Appends the number of a field, and the length of its value.
pub(super) fn field_number(out: &mut Vec<u8>, number: u32, length: Option<u64>) {
    out.extend_from_slice(b" (field ");
    decimal(out, number);
    if let Some(length) = length {
        out.extend_from_slice(b", len=");
        decimal(out, length);
    }
    out.push(b')');
}

/// Appends a scalar whose encoding is given by its field.
pub(super) fn typed_scalar(out: &mut Vec<u8>, node: &Node, field: &Field, data: Data<'_>, full: bool) {
    let Some(detail) = &field.detail else { return };
    let Some(parts) = detail.read(node.bytes(data)) else { return };
    scalar(out, parts.value, full);
    meaning(out, field, parts.value);
    let content = if let Scalar::Text(bytes) | Scalar::Bytes(bytes) = parts.value { bytes.len() } else { 0 };
    let has_length =
        matches!(parts.value, Scalar::Text(_) | Scalar::Bytes(_)) && content < parts.encoded.len();
    let length = has_length.then(|| format!("varint len={content}"));
    let branch = parts.branch.map(|(branch, _)| format!("branch {branch}"));
    let encoding: Vec<String> = branch.into_iter().chain(length).collect();
    note(out, Some(encoding.join(", ")).filter(|text| !text.is_empty()).as_deref());
}

//! Scalars of Protocol Buffers messages and Avro values, as text.

use super::value::{note, number};
use crate::protocol::codec::protobuf;
use crate::protocol::codec::scalar::Scalar;
use crate::protocol::layout::{Field, Node};
use crate::protocol::tree::Data;
use crate::render::quoted::{byte_string, quoted};
use crate::render::text::decimal;
use crate::support::value_text::{ValuePart, ValueSink};

/// Appends a value.
fn scalar(out: &mut impl ValueSink, value: Scalar<'_>, full: bool) {
    match value {
        Scalar::Null => out.plain("null"),
        Scalar::Bool(value) => out.plain(if value { "true" } else { "false" }),
        Scalar::Int(value) => number(out, value),
        Scalar::Uint(value) => number(out, value),
        Scalar::Float(number) => out.plain(&format!("{number:?}")),
        Scalar::Text(bytes) => quoted(out, bytes, full),
        Scalar::Bytes(bytes) => byte_string(out, bytes, full),
    }
}

/// Appends the meaning of a value according to its schema.
fn meaning(out: &mut impl ValueSink, field: &Field, value: Scalar<'_>) {
    note(out, field.detail.as_ref().and_then(|detail| detail.meaning(value)).as_deref());
}

/// Appends a field of a Protocol Buffers message. `words` appends the built-in meaning of a number.
pub(super) fn protobuf_field<S: ValueSink>(
    out: &mut S,
    node: &Node,
    field: &Field,
    data: Data<'_>,
    full: bool,
    words: impl FnOnce(&mut S, i64),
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
pub(super) fn field_number(out: &mut impl ValueSink, number: u32, length: Option<u64>) {
    out.part(place_or_encoding(length.is_some()), |out| {
        out.extend_from_slice(b"field ");
        decimal(out, number);
        if let Some(length) = length {
            out.extend_from_slice(b", len=");
            decimal(out, length);
        }
    });
}

/// Views that leave out lengths still show the number of a field or of a branch that has none.
fn place_or_encoding(has_length: bool) -> ValuePart {
    if has_length { ValuePart::Encoding } else { ValuePart::Meaning }
}

/// Appends a scalar whose encoding is given by its field.
pub(super) fn typed_scalar(out: &mut impl ValueSink, node: &Node, field: &Field, data: Data<'_>, full: bool) {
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
    if !encoding.is_empty() {
        out.part(place_or_encoding(has_length), |out| out.extend_from_slice(encoding.join(", ").as_bytes()));
    }
}

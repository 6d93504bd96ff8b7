//! The value of a node, as text.

use std::net::IpAddr;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;

use super::record_text::{self, TextForm};
use super::scalar::{field_number, protobuf_field, typed_scalar};
use crate::protocol::codec::primitive;
use crate::protocol::codec::protobuf::{Head, Wire};
use crate::protocol::decode::frame::BYTE_ORDER_MARK;
use crate::protocol::decode::payload::StreamsCommit;
use crate::protocol::layout::compiled::Entity;
use crate::protocol::layout::{Catalogue, Field, Flags, Kind, Node};
use crate::protocol::schema::{Meaning, MeaningKind, Topic};
use crate::protocol::tree::Data;
use crate::render::View;
use crate::render::dates::{nanoseconds, timestamp};
use crate::render::quoted::{byte_string, quoted};
use crate::render::text::{MAX_DIGITS, compose, count, decimal, hex_byte, put, put_decimal};
use crate::support::escape;
use crate::support::value_text::{ValuePart, ValueSink};

/// Appends the value of a node with its meaning and encoding: the text between `=` and the location.
///
/// Containers and diagnostics have no value. `data` is that of the view, or at least the part that contains
/// the node.
pub fn value(
    out: &mut impl ValueSink,
    view: &View<'_>,
    data: Data<'_>,
    node: &Node,
    field: &Field,
    full: bool,
) {
    let catalogue = view.catalogue;
    if node.is_secret() && !view.show_secrets && !matches!(node.kind(), Kind::NullString | Kind::NullBytes) {
        let start = view.tree.shown_start(node, data);
        if !start.is_empty() {
            quoted(out, start, full);
            out.plain(" + ");
        }
        return hidden(out, node.secret_content(data).len() - start.len());
    }
    match node.kind() {
        Kind::Bool => {
            let truth = node.int(data) != 0;
            out.plain(if truth { "true" } else { "false" });
            meaning(out, field, truth.into(), catalogue);
        }
        Kind::LittleUint => {
            let int = node.int(data);
            number(out, int as u64);
            meaning(out, field, int, catalogue);
        }
        Kind::Int | Kind::Uint | Kind::Varint | Kind::Bits | Kind::LittleInt => {
            let int = node.int(data);
            number(out, int);
            meaning(out, field, int, catalogue);
        }
        Kind::TaggedFields => number(out, node.uvarint(data)),
        Kind::Uvarint => number(out, primitive::uvarlong(node.bytes(data)).map_or(0, |(_, value)| value)),
        Kind::Protobuf => {
            protobuf_field(out, node, field, data, full, |out, number| {
                meaning(out, field, number, catalogue)
            });
        }
        Kind::Scalar => typed_scalar(out, node, field, data, full),
        Kind::ProtobufTag => protobuf_tag(out, node.bytes(data)),
        Kind::Float | Kind::LittleFloat => out.plain(&format!("{:?}", node.float(data))),
        Kind::Uuid if field.type_name == "guid" => {
            out.part(ValuePart::Plain, |out| guid(out, node.bytes(data)));
            let schemas = view.catalogue.record_schemas();
            note(out, schemas.and_then(|schemas| schemas.describe_guid(node.bytes(data))).as_deref());
        }
        Kind::Uuid => {
            out.part(ValuePart::Plain, |out| uuid(out, node.bytes(data)));
            if field.entity == Some(Entity::TopicId) {
                let id = node.bytes(data);
                let name = view.names.and_then(|names| names.name(id));
                note(out, name.or_else(|| Topic::of_id(id).map(Topic::name)).map(escape::line).as_deref());
            }
        }
        Kind::String => {
            let content = node.content(data);
            quoted(out, data.slice(content.clone()), full);
            if field.meaning.is_some_and(|meaning| meaning.kind == MeaningKind::CommitMetadata) {
                commit_metadata(out, data.slice(content.clone()));
            }
            encoding(out, node, b"int16", content.len() as i64);
        }
        Kind::Bytes if field.meaning.is_some_and(|meaning| meaning.kind == MeaningKind::IpAddress) => {
            let bytes = data.slice(node.content(data));
            byte_string(out, bytes, full);
            note(out, address(bytes).map(|address| address.to_string()).as_deref());
            encoding(out, node, b"int32", bytes.len() as i64);
        }
        Kind::Bytes => bytes_field(out, node, b"int32", data.slice(node.content(data)), full),
        Kind::VarintBytes if &*field.type_name == "string" => {
            let bytes = data.slice(node.content(data));
            quoted(out, bytes, full);
            encoding(out, node, b"varint", bytes.len() as i64);
        }
        Kind::VarintBytes => bytes_field(out, node, b"varint", data.slice(node.content(data)), full),
        Kind::NullVarintBytes => {
            out.plain("null");
            encoding(out, node, b"varint", -1);
        }
        Kind::NullString => {
            out.plain("null");
            encoding(out, node, b"int16", -1);
        }
        Kind::NullBytes => {
            out.plain("null");
            encoding(out, node, b"int32", -1);
        }
        Kind::Length => {
            number(out, node.raw_length(data));
            if node.flags().contains(Flags::COMPACT) {
                out.part(ValuePart::Encoding, |out| out.extend_from_slice(b"compact, n+1"));
            }
        }
        Kind::Text => quoted(out, node.bytes(data), full),
        Kind::Raw => byte_string(out, node.bytes(data), full),
        Kind::Struct => out.plain("struct"),
        Kind::NullStruct | Kind::NullRecords => out.plain("null"),
        Kind::NullArray => {
            out.plain("null");
            note(out, field.absence.and_then(|absence| absence.null.as_deref()));
        }
        // The caller appends the count, which requires the tree.
        Kind::Array | Kind::Records | Kind::Payload => {}
        Kind::Message
        | Kind::Frame
        | Kind::Header
        | Kind::Body
        | Kind::Tag
        | Kind::UnknownTag
        | Kind::Batch
        | Kind::Record
        | Kind::Folded
        | Kind::Diagnostic => {}
    }
}

/// Appends a field of bytes with its length prefix, whose type is `fixed` unless it is compact.
fn bytes_field<const N: usize>(
    out: &mut impl ValueSink,
    node: &Node,
    fixed: &[u8; N],
    bytes: &[u8],
    full: bool,
) {
    let form = record_text::write(out, bytes, full);
    if form.is_none() {
        byte_string(out, bytes, full);
        note(out, bytes.starts_with(BYTE_ORDER_MARK).then_some("starts with a byte order mark"));
    }
    out.part(ValuePart::Encoding, |out| {
        if form == Some(TextForm::Json) {
            out.extend_from_slice(b"JSON, ");
        }
        length_prefix(out, node, fixed, bytes.len() as i64);
    });
}

/// Appends an integer.
#[inline]
pub(super) fn number(out: &mut impl ValueSink, number: impl itoa::Integer) {
    out.part(ValuePart::Plain, |out| decimal(out, number));
}

/// Appends the tag and the length before a message or an array.
fn protobuf_tag(out: &mut impl ValueSink, bytes: &[u8]) {
    if let (Ok(head), Ok((_, tag))) = (Head::read(bytes), primitive::uvarlong(bytes)) {
        number(out, tag);
        field_number(out, head.number, Some(head.value_len).filter(|_| head.wire == Wire::Bytes));
    }
}

/// Parses an IP address in the format of Java's `InetAddress`.
fn address(bytes: &[u8]) -> Option<IpAddr> {
    <[u8; 4]>::try_from(bytes)
        .map(IpAddr::from)
        .ok()
        .or_else(|| <[u8; 16]>::try_from(bytes).map(IpAddr::from).ok())
}

/// Appends the times in the offset metadata committed by Kafka Streams.
fn commit_metadata(out: &mut impl ValueSink, metadata: &[u8]) {
    let Some(commit) = StreamsCommit::read(metadata) else { return };
    let date = |time: i64| timestamp(time).unwrap_or_else(|| time.to_string());
    let mut text =
        format!("Kafka Streams: partition time {}", commit.partition_time.map_or("none".to_owned(), date));
    for (name, time) in &commit.processors {
        text.push_str(&format!(", {} {}", escape::line(name), date(*time)));
    }
    note(out, Some(&text));
}

/// Appends the replacement of a secret.
pub fn hidden(out: &mut impl ValueSink, len: usize) {
    out.part(ValuePart::Plain, |out| {
        out.extend_from_slice(b"(hidden, ");
        count(out, len as u64, "byte");
        out.push(b')');
    });
}

/// Appends a uuid as Kafka prints it: base64 for URLs, without padding.
pub fn uuid(out: &mut Vec<u8>, bytes: &[u8]) {
    let mut text = [0; 22];
    let length = URL_SAFE_NO_PAD.encode_slice(bytes, &mut text).unwrap_or(0);
    out.extend_from_slice(&text[..length]);
}

/// Appends a uuid in the usual format: 32 hex digits with hyphens.
fn guid(out: &mut Vec<u8>, bytes: &[u8]) {
    for (index, byte) in bytes.iter().enumerate() {
        if matches!(index, 4 | 6 | 8 | 10) {
            out.push(b'-');
        }
        hex_byte(out, *byte);
    }
}

/// Appends the encoding of the length of a string or bytes; -1 for null.
#[inline]
fn encoding<const N: usize>(out: &mut impl ValueSink, node: &Node, fixed: &[u8; N], length: i64) {
    out.part(ValuePart::Encoding, |out| length_prefix(out, node, fixed, length));
}

fn length_prefix<const N: usize>(out: &mut Vec<u8>, node: &Node, fixed: &[u8; N], length: i64) {
    let is_compact = node.flags().contains(Flags::COMPACT);
    compose::<{ MAX_DIGITS + 32 }>(out, |text| {
        let (at, number) = match (is_compact, u64::try_from(length)) {
            (true, _) => (put(text, 0, *b"compact, len+1="), (length + 1) as u64),
            (false, length) => {
                let at = put(text, 0, *fixed);
                let at = put(text, at, *b" len=");
                (if length.is_ok() { at } else { put(text, at, *b"-") }, length.unwrap_or(1))
            }
        };
        put_decimal(text, at, number)
    });
}

/// Appends a text in parentheses, if there is one.
pub fn note(out: &mut impl ValueSink, text: Option<&str>) {
    if let Some(text) = text {
        out.part(ValuePart::Meaning, |out| out.extend_from_slice(text.as_bytes()));
    }
}

/// Appends the meaning of a number in parentheses, if it has one.
#[inline]
fn meaning(out: &mut impl ValueSink, field: &Field, number: i64, catalogue: &Catalogue) {
    if let Some(meaning) = field.meaning {
        words(out, meaning, number, catalogue);
    }
}

fn words(out: &mut impl ValueSink, meaning: &Meaning, number: i64, catalogue: &Catalogue) {
    if meaning.is_unnamed(number) {
        return;
    }
    if let Some(name) = meaning.name(number) {
        return note(out, Some(name));
    }
    match meaning.kind {
        MeaningKind::Names if meaning.strict => note(out, Some("unknown")),
        MeaningKind::Names => {}
        MeaningKind::ApiKeys => {
            let api = i16::try_from(number).ok().and_then(|key| catalogue.api(key));
            note(out, Some(api.map_or("unknown", |api| &api.name)));
        }
        MeaningKind::SchemaIds => {
            let schemas = catalogue.record_schemas();
            note(out, schemas.and_then(|schemas| schemas.describe(number)).as_deref());
        }
        // Numbers are neither.
        MeaningKind::IpAddress | MeaningKind::CommitMetadata => {}
        MeaningKind::Timestamp => note(out, timestamp(number).as_deref()),
        MeaningKind::Nanoseconds => note(out, nanoseconds(number).as_deref()),
        MeaningKind::Bits => {
            let names: Vec<String> = meaning
                .set_bits(number)
                .map(|(bit, name)| name.map_or_else(|| format!("bit {bit}"), str::to_owned))
                .collect();
            note(out, Some(if names.is_empty() { "none" } else { "" }).filter(|text| !text.is_empty()));
            if !names.is_empty() {
                note(out, Some(&names.join(", ")));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::schema::Meanings;

    #[test]
    fn numbers_say_what_they_mean() {
        let catalogue = Catalogue::embedded();
        for (name, number, expected) in [
            ("error", 0, ""),
            ("error", 3, " (UNKNOWN_TOPIC_OR_PARTITION)"),
            ("error", 999, " (unknown)"),
            ("acks", -1, " (all in-sync replicas)"),
            ("apiKey", 65, " (DescribeTransactions)"),
            ("apiKey", 1000, " (unknown)"),
            ("timestamp", 0, ""),
            ("timestamp", -1, " (none)"),
            ("timestamp", 1_700_000_000_000, " (2023-11-14T22:13:20.000Z)"),
            ("timestamp", i64::MAX, ""),
            ("unixNano", 0, ""),
            ("unixNano", 1_700_000_000_123_456_789, " (2023-11-14T22:13:20.123456789Z)"),
            ("authorizedOperations", 0x108, " (READ, DESCRIBE)"),
            ("authorizedOperations", 0, " (none)"),
            ("authorizedOperations", -2_147_483_648, " (not provided)"),
            ("leaderId", 5, ""),
            ("leaderId", -1, " (no leader)"),
        ] {
            let mut out = Vec::new();
            words(&mut out, Meanings::get().named(name).unwrap(), number, &catalogue);
            assert_eq!(String::from_utf8(out).unwrap(), expected, "{name} {number}");
        }
    }
}

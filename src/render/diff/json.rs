//! A comparison of two messages as JSON, for programs.

use std::io::{self, Write};

use serde::Serialize;

use super::bytes::Messages;
use super::rows::note_text;
use super::text::{Side, letter};
use super::values::value_text;
use crate::inspect::diff::{Change, Comparison, Difference, Encoding, EncodingDifference, Which};
use crate::render::View;
use crate::support::escape;

/// The JSON object of a comparison.
#[derive(Serialize, Default)]
#[serde(rename_all = "camelCase")]
struct Json<'j> {
    /// The first message; null if the second has no partner.
    a: Option<Message<'j>>,
    /// The second message; null if the first has no partner.
    b: Option<Message<'j>>,
    /// Notes on how the two messages were selected.
    notes: &'j [String],
    /// The number of equal fields.
    equal: usize,
    /// The number of changed fields.
    changed: usize,
    /// The number of fields only in the first message.
    only_in_a: usize,
    /// The number of fields only in the second message.
    only_in_b: usize,
    /// The number of ignored fields.
    ignored: usize,
    /// The first offset at which the frames differ; null if they are equal to the last byte.
    first_differing_offset: Option<usize>,
    /// The differences.
    differences: Vec<JsonDifference<'j>>,
    /// The lengths and checksums that follow from the differences; omitted if there are none.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    consequences: Vec<JsonConsequence<'j>>,
    /// The paths of records that are equal in spite of their codec or batches; omitted if there are none.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    equal_records: Vec<&'j str>,
    /// The ways in which the encodings differ; omitted if there are none.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    encodings: Vec<JsonEncoding<'j>>,
    /// The exception to a relay's mapping, on a line without messages; otherwise omitted.
    #[serde(skip_serializing_if = "Option::is_none")]
    exception: Option<Exception<'j>>,
}

/// A value that does not follow a relay's mapping.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Exception<'j> {
    /// `topic`, `group`, `transactional id`, `address` or `correlation id`.
    pub kind: &'static str,
    /// An endpoint of the relay that has it.
    pub listener: String,
    /// The text on the client's leg.
    pub at_client: &'j str,
    /// The text on the broker's leg.
    pub at_broker: &'j str,
    /// The number of messages that have it.
    pub count: usize,
    /// The numbers of some of them, as the relay received them.
    pub messages: Vec<u64>,
}

/// A value that follows from a difference.
#[derive(Serialize)]
struct JsonConsequence<'j> {
    /// The path of the field.
    path: &'j str,
    /// The field in the first message; null if it does not have it.
    a: Option<Place>,
    /// The field in the second message; null if it does not have it.
    b: Option<Place>,
}

/// A way in which the encodings differ.
#[derive(Serialize)]
struct JsonEncoding<'j> {
    /// What one message has, and the other does not.
    kind: &'static str,
    /// That message: `a` or `b`.
    #[serde(rename = "in")]
    which: &'static str,
    /// The number of fields.
    count: usize,
    /// The path of the first field.
    path: &'j str,
}

/// One of the messages.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Message<'j> {
    /// The name of the input.
    input: &'j str,
    /// Its name, such as `MetadataResponse`.
    message: String,
    /// The API key.
    api_key: Option<i16>,
    /// The version.
    api_version: Option<i16>,
    /// The version of its header.
    header_version: Option<i16>,
    /// The size of the frame in bytes.
    bytes: usize,
    /// Whether something in it is malformed.
    malformed: bool,
}

/// A difference.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct JsonDifference<'j> {
    /// The path of the field.
    path: &'j str,
    /// `changed`, `order`, `onlyInA` or `onlyInB`.
    change: &'static str,
    /// The field in the first message; null if it does not have it.
    a: Option<Place>,
    /// The field in the second message; null if it does not have it.
    b: Option<Place>,
    /// A note on the difference; null if there is none.
    #[serde(rename = "remark")]
    note: Option<String>,
}

/// A field of a message.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Place {
    /// Its value, as the tree shows it.
    value: String,
    /// The codec, if it is in decompressed data.
    #[serde(skip_serializing_if = "Option::is_none")]
    compression: Option<&'static str>,
    /// The offset of its first byte, in the frame or in the decompressed data.
    offset: u64,
    /// The number of bytes it covers.
    length: u32,
}

/// Writes a comparison as one JSON object on a line. With `full_values`, long values are not shortened.
///
/// # Errors
/// If `out` cannot be written to.
pub fn write_diff(
    out: &mut dyn Write,
    a: Side<'_>,
    b: Side<'_>,
    comparison: &Comparison,
    notes: &[String],
    full_values: bool,
) -> io::Result<()> {
    let (changed, only_in_a, only_in_b) = comparison.counts();
    let messages = Messages::new([a.view, b.view], full_values);
    let consequences = comparison.consequences.iter().map(|consequence| {
        let [a, b] = places(consequence.change, &messages);
        JsonConsequence { path: &consequence.path, a, b }
    });
    let compared = |side, which: Which| {
        let message = message(side);
        Message { malformed: message.malformed || comparison.corrected == Some(which), ..message }
    };
    let json = Json {
        a: Some(compared(a, Which::A)),
        b: Some(compared(b, Which::B)),
        notes,
        equal: comparison.equal,
        changed,
        only_in_a,
        only_in_b,
        ignored: comparison.ignored,
        first_differing_offset: messages.first_difference(),
        differences: comparison.differences.iter().map(|difference| entry(difference, &messages)).collect(),
        consequences: consequences.collect(),
        equal_records: comparison.equal_records.iter().map(|equal| equal.path.as_str()).collect(),
        encodings: comparison.encodings.iter().map(encoding).collect(),
        exception: None,
    };
    write_line(out, &json)
}

/// Writes a message of a conversation that the other side lacks, with the keys of a comparison.
///
/// # Errors
/// If `out` cannot be written to.
pub fn write_unpaired(out: &mut dyn Write, which: Which, side: Side<'_>, notes: &[String]) -> io::Result<()> {
    let json = match which {
        Which::A => Json { a: Some(message(side)), only_in_a: 1, notes, ..Json::default() },
        Which::B => Json { b: Some(message(side)), only_in_b: 1, notes, ..Json::default() },
    };
    write_line(out, &json)
}

/// Writes two requests that have different places on their connections, with the keys of a comparison.
///
/// # Errors
/// If `out` cannot be written to.
pub fn write_moved(out: &mut dyn Write, a: Side<'_>, b: Side<'_>, notes: &[String]) -> io::Result<()> {
    let differences = vec![JsonDifference { path: "", change: "order", a: None, b: None, note: None }];
    write_line(
        out,
        &Json { a: Some(message(a)), b: Some(message(b)), notes, changed: 1, differences, ..Json::default() },
    )
}

/// Writes an exception to a relay's mapping, with the keys of a comparison.
pub(super) fn write_exception(
    out: &mut dyn Write,
    exception: Exception<'_>,
    notes: &[String],
) -> io::Result<()> {
    write_line(out, &Json { notes, exception: Some(exception), ..Json::default() })
}

fn write_line(out: &mut dyn Write, json: &Json<'_>) -> io::Result<()> {
    escape::write_json(&mut *out, json)?;
    out.write_all(b"\n")
}

fn encoding(difference: &EncodingDifference) -> JsonEncoding<'_> {
    let kind = match difference.encoding {
        Encoding::CompactLength => "compactLength",
        Encoding::TaggedFields => "taggedFields",
        Encoding::TaggedValue => "taggedValue",
        Encoding::WiderInteger => "widerInteger",
        Encoding::OverlongVarint => "overlongVarint",
    };
    JsonEncoding { kind, which: letter(difference.which), count: difference.count, path: &difference.path }
}

fn message(side: Side<'_>) -> Message<'_> {
    let View { tree, frame, heading, .. } = side.view;
    Message {
        input: side.name,
        message: tree.field_of(&tree.nodes[0]).name.to_string(),
        api_key: heading.api_key,
        api_version: heading.api_version,
        header_version: heading.header_version,
        bytes: frame.bytes.len(),
        malformed: !tree.is_sound(),
    }
}

fn entry<'j>(difference: &'j Difference, messages: &Messages<'_>) -> JsonDifference<'j> {
    let change = match difference.change {
        Change::Value(..) => "changed",
        Change::Order(..) => "order",
        Change::OnlyA(_) => "onlyInA",
        Change::OnlyB(_) => "onlyInB",
    };
    let [a, b] = places(difference.change, messages);
    JsonDifference { path: &difference.path, change, a, b, note: note_text(difference, messages) }
}

fn places(change: Change, messages: &Messages<'_>) -> [Option<Place>; 2] {
    [0, 1].map(|side| {
        let (view, index) = (messages.views[side], change.nodes()[side]?);
        let node = &view.tree.nodes[index];
        let buffer = view.tree.buffer_at(node.start());
        let offset = buffer.map_or(node.start().into(), |buffer| buffer.place_of(node.start()).into());
        let compression = buffer.map(|buffer| buffer.codec);
        let value = value_text(view, index, messages.full_values);
        Some(Place { value, compression, offset, length: node.len() })
    })
}

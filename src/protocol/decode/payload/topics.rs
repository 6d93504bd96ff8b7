//! The records of Kafka's internal topics: the types of keys, and the definitions of keys and values.

use super::reading::{Reading, fits};
use crate::protocol::codec::primitive;
use crate::protocol::decode::cursor::Cursor;
use crate::protocol::decode::receiver::Receiver;
use crate::protocol::layout::{Catalogue, Kind, Node, builtin};
use crate::protocol::schema::Topic;
use crate::protocol::tree::Tree;

/// Returns how to decode the key of a record, and the base name of the record's definitions (without `Key` or
/// `Value`). Returns `None` for an unknown key.
pub(crate) fn key<'b, R: Receiver>(
    topic: Topic,
    key: &[u8],
    cursor: &mut Cursor<'b, R>,
) -> Option<(Reading<'b>, Option<&'static str>)> {
    if topic == Topic::RemoteLogMetadata {
        return None;
    }
    let (_, number) = primitive::int16(key).ok()?;
    let types = cursor.scope.catalogue?.record_types();
    let Some(record) = types.key(topic, number) else {
        let reading = Reading::Unknown { field: builtin::RECORD_TYPE, known: types.numbers(topic) };
        return Some((reading, None));
    };
    let known = cursor.layout(&format!("{record}Key"), 0)?;
    Some((Reading::Prefixed { field: builtin::RECORD_TYPE, known }, Some(record)))
}

/// Returns how to decode the value of a record, given the base name of its definitions.
pub(crate) fn value<'b, R: Receiver>(
    topic: Topic,
    record: Option<&str>,
    value: &[u8],
    cursor: &mut Cursor<'b, R>,
) -> Option<Reading<'b>> {
    if topic.has_typed_values() {
        return metadata(topic, value, cursor);
    }
    let name = format!("{}Value", record?);
    let (_, version) = primitive::int16(value).ok()?;
    versioned(&name, version, cursor)
}

/// Returns how to decode a definition after an int16 version.
pub(super) fn versioned<'b, R: Receiver>(
    name: &str,
    version: i16,
    cursor: &mut Cursor<'b, R>,
) -> Option<Reading<'b>> {
    let field = builtin::PAYLOAD_VERSION;
    if let Some(known) = cursor.layout(name, version) {
        return Some(Reading::Prefixed { field, known });
    }
    Some(Reading::Unknown { field, known: cursor.scope.catalogue?.versions(name) })
}

/// Reads the uvarints before a record of the metadata log: frame version, type and version
/// (`MetadataRecordSerde`). Returns the type, the version and the remaining bytes.
pub(super) fn metadata_numbers(value: &[u8]) -> Option<(i16, i16, &[u8])> {
    let (rest, _) = primitive::uvarint(value).ok().filter(|(_, frame)| *frame == 1)?;
    let (rest, number) = primitive::uvarint(rest).ok()?;
    let (rest, version) = primitive::uvarint(rest).ok()?;
    Some((i16::try_from(number).ok()?, i16::try_from(version).ok()?, rest))
}

/// Returns how to decode a record of the metadata log or of tiered storage.
fn metadata<'b, R: Receiver>(topic: Topic, value: &[u8], cursor: &mut Cursor<'b, R>) -> Option<Reading<'b>> {
    let (number, version, _) = metadata_numbers(value)?;
    let types = cursor.scope.catalogue?.record_types();
    let known = types.metadata(topic, number).and_then(|name| cursor.layout(name, version));
    // An unknown record may contain anything.
    let is_sensitive = topic.is_sensitive() && (known.is_none() || types.is_sensitive(number));
    Some(Reading::Metadata { known, is_sensitive })
}

/// Whether bytes are a record of the metadata log, exactly and without diagnostics.
pub(crate) fn is_metadata_record(value: &[u8], catalogue: &Catalogue) -> bool {
    let Some((number, version, record)) = metadata_numbers(value) else { return false };
    let name = catalogue.record_types().metadata(Topic::ClusterMetadata, number);
    let layout = name.and_then(|name| catalogue.layout(name, version));
    layout.is_some_and(|layout| fits(layout, record))
}

/// Whether a tree decoded from `bytes` contains records of the metadata log. None of these has a key, and
/// each value matches a definition exactly.
pub(crate) fn is_metadata_log(tree: &Tree, bytes: &[u8], catalogue: &Catalogue) -> bool {
    /// Shorter values can match by chance.
    const MIN_LEN: usize = 8;
    let nodes = || tree.nodes.iter().filter(|node| node.kind() != Kind::Diagnostic);
    let has_key = nodes().any(|node| node.is_builtin(builtin::KEY) && node.kind() != Kind::NullVarintBytes);
    let fits = |node: &Node| {
        let content = match node.kind() {
            Kind::VarintBytes if node.is_in_frame() => &bytes[node.content(bytes)],
            // Records that can carry secrets have already been recognized.
            Kind::Payload => return Some(0),
            _ => return None,
        };
        is_metadata_record(content, catalogue).then_some(content.len())
    };
    let sizes: Option<Vec<usize>> =
        nodes().filter(|node| node.is_builtin(builtin::VALUE)).map(fits).collect();
    !has_key && sizes.is_some_and(|sizes| sizes.iter().sum::<usize>() >= MIN_LEN)
}

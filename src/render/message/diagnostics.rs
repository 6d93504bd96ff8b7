//! Diagnostics as text: the field, its offset, the expected and the actual value, and the limit that applies.

use std::cell::OnceCell;

use super::checksum::cause_text;
use super::tree::{Place, offset};
use crate::protocol::layout::{Flags, Kind, Layout};
use crate::protocol::tree::{self, Diagnostic, DiagnosticKind, FieldPath, Limit, Severity, Tree};
use crate::render::text::bytes_counted;

/// The text of a note, without path and offset: notes are shown at the field that they are about. `node` is
/// the index of the diagnostic's node.
pub fn note_text(tree: &Tree, node: usize) -> Option<String> {
    let diagnostic = tree.diagnostic(node)?;
    let (text, field) = (message(tree, diagnostic), tree.field(diagnostic.layout, diagnostic.field));
    // A value of a user's schema ends at an error, so that there is no line for the field.
    let is_missing = field.detail.is_some() && !field.name.is_empty() && diagnostic.kind.is_error_of_value();
    Some(if is_missing { format!("{}: {text}", field.label()) } else { text })
}

/// The texts of all malformed fields of a message, in byte order.
pub fn malformed_texts(tree: &Tree) -> Vec<String> {
    let malformed = tree.diagnostics.iter().filter(|diagnostic| diagnostic.severity() == Severity::Malformed);
    let mut texts = DiagnosticTexts::new(tree);
    malformed.filter_map(|diagnostic| texts.of(diagnostic.node as usize)).collect()
}

/// Formats the diagnostics of a tree with their paths.
///
/// Each path depends on the number of elements before it, and a message can have as many diagnostics as
/// bytes. Diagnostics requested in tree order take a single pass over the tree.
pub struct DiagnosticTexts<'t> {
    tree: &'t Tree,
    place: Place,
    /// The layout of the message's body, looked up on first use.
    body: OnceCell<Option<&'t Layout>>,
}

impl<'t> DiagnosticTexts<'t> {
    /// Starts at the root of a tree.
    pub fn new(tree: &'t Tree) -> DiagnosticTexts<'t> {
        DiagnosticTexts::from(tree, Place::first())
    }

    /// Starts at a place in a tree.
    pub fn from(tree: &'t Tree, place: Place) -> DiagnosticTexts<'t> {
        DiagnosticTexts { tree, place, body: OnceCell::new() }
    }

    /// The path, offset and text of the diagnostic at `node`. `None` if that node is not a diagnostic.
    pub fn of(&mut self, node: usize) -> Option<String> {
        let diagnostic = self.tree.diagnostic(node)?;
        if node < self.place.node() {
            self.place = Place::first();
        }
        self.place.go_to(self.tree, node);
        let path = self.path(diagnostic);
        let mut at = Vec::new();
        offset(&mut at, self.tree, diagnostic.offset);
        let at = String::from_utf8_lossy(&at);
        Some(format!("{path} at {at}: {}", message(self.tree, diagnostic)))
    }

    /// The path of the field that a diagnostic at the current place is about: message name and version, then
    /// the field names from the message down.
    fn path(&self, diagnostic: &Diagnostic) -> String {
        let tree = self.tree;
        let mut path = FieldPath::new();
        let mut title = String::new();
        let ancestors = &self.place.ancestors;
        for ((_, elements), (index, _)) in ancestors.iter().zip(ancestors.iter().skip(1)) {
            let node = &tree.nodes[*index];
            if matches!(node.kind(), Kind::Header | Kind::Body) {
                let version = tree.layout(node.layout()).map_or(0, |layout| layout.version);
                title = format!("{} v{version}", tree.field_of(node).name);
            }
            // The elements up to this place include the one that it lies in.
            path.child(tree, node, elements - usize::from(node.flags().contains(Flags::ELEMENT)));
        }
        // If the diagnostic is about the container itself, the path already ends with it.
        let subject = tree.field(diagnostic.layout, diagnostic.field);
        let parent = ancestors.last().map_or(0, |(parent, _)| *parent);
        let container = &tree.nodes[parent];
        // A tag is the exception: its name is added with its value.
        if container.kind() == Kind::Tag {
            path.name(&tree.field_of(container).name);
        }
        let named = (container.layout(), container.field()) == (diagnostic.layout, diagnostic.field)
            && parent > 0
            && container.kind() != Kind::TaggedFields;
        match diagnostic.element {
            Some(element) if !(named && container.flags().contains(Flags::ELEMENT)) => path.element(element),
            None if !named && !subject.name.is_empty() => path.name(&subject.name),
            _ => {}
        }
        if title.is_empty() {
            // A diagnostic outside header and body is still about this message.
            let body =
                || tree.children(0).map(|child| &tree.nodes[child]).find(|node| node.kind() == Kind::Body);
            if let Some(layout) = self.body.get_or_init(|| tree.layout(body()?.layout())) {
                title = format!("{} v{}", layout.name, layout.version);
            }
        }
        let path = path.as_str();
        match (title.is_empty(), path.is_empty()) {
            (true, _) => path.to_owned(),
            (false, true) => title,
            (false, false) => format!("{title}: {path}"),
        }
    }
}

fn message(tree: &Tree, diagnostic: &Diagnostic) -> String {
    let field = tree.field(diagnostic.layout, diagnostic.field);
    let type_name = if field.type_name.is_empty() { "value" } else { &field.type_name };
    use DiagnosticKind::*;
    match &diagnostic.kind {
        Violation(tree::Violation { rule, found, outcome }) => {
            format!("[{}] {}; found {found}; {outcome}", rule.id, rule.requires)
        }
        Short { wanted, found, limit } => {
            format!(
                "{type_name} needs {}, only {found} left in {}",
                bytes_counted(*wanted),
                limit_text(*limit)
            )
        }
        LongVarint if type_name == "varlong" => "varlong exceeds 10 bytes or 64 bits".to_owned(),
        LongVarint => "varint exceeds 5 bytes or 32 bits".to_owned(),
        Length { stated, found, limit } => {
            format!("length {stated} exceeds the {} left in {}", bytes_counted(*found), limit_text(*limit))
        }
        Count { stated, wanted, found, limit } => format!(
            "count {stated} needs at least {}, only {found} left in {}",
            bytes_counted(*wanted),
            limit_text(*limit)
        ),
        NegativeLength { value: -1 } => "length -1 is for null, which is not valid here".to_owned(),
        NegativeLength { value } => format!("invalid length {value}; the minimum is -1, for null"),
        NullNotAllowed { version } => format!("null is not allowed in version {version}"),
        Presence { value, null } => {
            format!("invalid presence byte {value} before a struct; expected 1, or {null} for null")
        }
        BoolByte { value } => format!("bool byte is {value}, expected 0 or 1; treated as true"),
        TagOrder { tag, before } if tag == before => format!("duplicate tag {tag}"),
        TagOrder { tag, before } => {
            format!("tag {tag} follows tag {before}; tags should be in ascending order")
        }
        ForeignTag { tag, versions, version } => {
            format!("tag {tag} is defined in versions {versions}, not in version {version}")
        }
        TagRest { tag, bytes } => format!("{} left after the value of tag {tag}", bytes_counted(*bytes)),
        BadSize { size, instead: Some(instead), .. } => {
            format!("not a Kafka frame: the bytes look like {instead} (size field {size})")
        }
        BadSize { size, least, instead: None } => {
            format!("invalid frame size {size}; the minimum is {least}")
        }
        Cut { size, found } => {
            format!("frame size is {size}, but the input has only {}", bytes_counted(*found))
        }
        Trailing { bytes } => format!("{} left after the body", bytes_counted(*bytes)),
        Padding { bytes, reason } => format!("{} left after the body: {reason}", bytes_counted(*bytes)),
        StrayToken => "unexpected SASL token without a header, as sent after SaslHandshake v0; after v1, \
                       tokens are sent in SaslAuthenticate requests"
            .to_owned(),
        Unrecognized => "not a known request, and no response matches all bytes".to_owned(),
        UnknownApi { key } => format!("unknown API key {key}; body not decoded"),
        UnknownVersion { api, version, known } => {
            format!("unknown {api} version {version} (known versions: {known}); body not decoded")
        }
        Downgraded { asked, got, reason } => {
            format!("response version is {got}, not the requested {asked}: {reason}")
        }
        Unanswered { reason } => (*reason).to_owned(),
        Unaligned { reason } => format!("records not decoded: {reason}"),
        Checksum { stored, computed, cause } => {
            format!(
                "checksum mismatch: stored {stored:#010x}, computed {computed:#010x}; {}",
                cause_text(*cause)
            )
        }
        Outside { bytes } => format!("{} outside of record batches; not decoded", bytes_counted(*bytes)),
        Aborted => "aborted transaction: read_committed consumers skip the records of this batch".to_owned(),
        Unchecked => "checksum not verified: some of the bytes it covers are missing".to_owned(),
        PartialBatch { stated: None, found, .. } => {
            format!("partial batch: records end after {} of its first fields", bytes_counted(*found))
        }
        PartialBatch { stated: Some(stated), found, usual } => {
            let why = if *usual { "; the broker cut the response at the requested size limit" } else { "" };
            format!("partial batch: {found} of {} present{why}", bytes_counted(*stated))
        }
        BatchLength { length, least } => format!("invalid batch length {length}; the minimum is {least}"),
        Magic { magic } => format!("unknown magic {magic}, expected 0, 1 or 2; not decoded"),
        Codec { codec } => {
            format!("unknown compression codec {codec}, expected 0 to 4; records not decoded")
        }
        TooLarge { codec, compressed, limit: 0 } => format!(
            "{} of {codec} data not decompressed: the limit for this message is reached (see --max-decompressed)",
            bytes_counted(*compressed)
        ),
        TooLarge { codec, compressed, limit } => format!(
            "{} of {codec} data not decompressed: the output exceeds {}, at least {} times the input \
             (see --max-decompressed)",
            bytes_counted(*compressed),
            bytes_counted(*limit),
            limit / compressed.max(&1)
        ),
        Unsupported { codec, reason } => format!("{codec} data not decompressed: requires {reason}"),
        Corrupt { codec, reason } => format!("corrupt {codec} data: {reason}"),
        CompressedEnds { codec } => format!("corrupt {codec} data: unexpected end"),
        Lz4HeaderChecksum { stored, computed, old: true } => format!(
            "LZ4 frame header checksum is {stored:#04x}, not {computed:#04x}, as written by Kafka clients before 0.10"
        ),
        Lz4HeaderChecksum { stored, computed, old: false } => {
            format!("LZ4 frame header checksum is {stored:#04x}, expected {computed:#04x}")
        }
        Lz4Checksum { covers, stored, computed } => {
            format!("LZ4 frame {covers} checksum is {stored:#010x}, expected {computed:#010x}")
        }
        XerialVersion => "unusual versions in the snappy-java header, expected 1 and 1".to_owned(),
        MixedMagic { outer, inner } => {
            format!("message with magic {inner} in a compressed set with magic {outer}")
        }
        UnknownPayload { version, known } => {
            format!("unknown version {version} (known versions: {known}); the rest is not decoded")
        }
        UnfitPayload => "no matching definition or version; not decoded".to_owned(),
        UnknownRecord => "unknown record type or version; not decoded".to_owned(),
        NestedCompression => {
            "compressed message in a compressed set, which is invalid; not decoded".to_owned()
        }
        RecordCount { stated, .. } if *stated < 0 => format!("invalid record count {stated}"),
        RecordCount { stated, found } => {
            format!("record count is {stated}, but the batch ends after {found}")
        }
        NoRecords { malformed } => {
            format!("the last {malformed} records are all malformed; the rest is not decoded")
        }
        LastOffset { stated, found } => {
            format!("offsetDelta {found} of the record exceeds the batch's lastOffsetDelta {stated}")
        }
        BatchTooLong { length, most } => {
            format!("batch length {length} exceeds the supported maximum {most}")
        }
        WrongBatchLength { length, right: Some(right) } => {
            format!("batch length is {length}, expected {right}; with that length, the checksum is valid")
        }
        WrongBatchLength { length, right: None } => {
            format!("batch length {length} does not lead to the next intact batch")
        }
        Damaged { bytes, first, next } => {
            let lost = match *first {
                Some(first) if first >= *next => "no offsets are lost".to_owned(),
                Some(first) if first == next - 1 => format!("offset {first} is lost"),
                Some(first) => format!("offsets {first} to {} are lost", next - 1),
                None => format!("any offsets before {next} are lost"),
            };
            let end = tree.origin + bytes;
            format!(
                "damaged range of {}; {lost}; continuing with the batch at {end:#06x}",
                bytes_counted(*bytes)
            )
        }
        RedpandaSegment => "not a Kafka log segment: this is the disk format of Redpanda".to_owned(),
        BeforeBaseOffset { offset, file } => {
            format!("batch starts at offset {offset}, before the base offset {file} in the file name")
        }
        OffsetBack { offset, before } => {
            format!("batch starts at offset {offset}, but the previous one ends at {before}")
        }
        NotAscending { value, before } => {
            format!("{value} follows {before}; index entries must be in ascending order")
        }
        UnknownFileVersion { version, known } => {
            format!("unknown version {version}, expected {known}; the rest is not decoded")
        }
        HeaderCount { value } => format!("invalid header count {value}"),
        Rest { bytes } => format!("{} left after the last field", bytes_counted(*bytes)),
        Encoding { reason } => (*reason).to_owned(),
        Choice { number, count } => {
            format!(
                "{type_name} has no number {number} in the schema, which ends at {}",
                i64::from(*count) - 1
            )
        }
        NoBytes { count } => format!("{count} elements without bytes, not shown"),
        WireType { wire } => {
            format!("unexpected wire type {wire} for {}; treated as an unknown field", field.label())
        }
        TooDeep { levels } => format!("nested deeper than {levels} levels; not decoded"),
        Concealed { .. } => "invalid value; details are hidden because it may contain a secret".to_owned(),
        HeaderException { version, reason } => format!("header v{version}: {reason}"),
    }
}

/// The range of bytes that a field must not exceed, with its size.
fn limit_text(limit: Limit) -> String {
    match limit {
        Limit::Frame { size } => format!("the frame (size {size})"),
        Limit::Cut { size } => format!("the input, which ends inside the frame (size {size})"),
        Limit::Input => "the input".to_owned(),
        Limit::Batch { length } => format!("the batch (length {length})"),
        Limit::Decompressed { bytes } => format!("the decompressed data (size {bytes})"),
        Limit::Record { length } => format!("the record (length {length})"),
        Limit::Value { length } => format!("the value (length {length})"),
        Limit::Field { length } => format!("the message (length {length})"),
        Limit::Tag { tag, size } => format!("tag {tag} (size {size})"),
    }
}

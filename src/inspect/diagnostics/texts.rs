//! The text of each kind of diagnostic, without the path and the offset.

use super::checksum::cause_text;
use super::corrections::correction_text;
use crate::protocol::tree::{Diagnostic, DiagnosticKind, Limit, Tree, Violation};
use crate::support::clauses::{Clauses, clauses};
use crate::support::text::bytes_counted;

/// Says what was found, and what was expected or what follows from it.
///
/// It is a single table, so that the compiler finds a kind without a text. The rows are ordered from a single value to
/// a whole file. A kind whose wording depends on its values has a function below.
pub(super) fn text_of(tree: &Tree, diagnostic: &Diagnostic) -> Clauses {
    use DiagnosticKind as Kind;

    if diagnostic.is_hidden {
        return without_numbers(&diagnostic.kind);
    }
    let field = tree.field(diagnostic.layout, diagnostic.field);
    let type_name = if field.type_name.is_empty() { "value" } else { &field.type_name };
    match diagnostic.kind {
        // Values, lengths and counts.
        Kind::Short { wanted, found, limit } => {
            format!("{type_name} needs {}", shortage(wanted, found, limit)).into()
        }
        Kind::Count { stated, wanted, found, limit } => {
            format!("count {stated} needs at least {}", shortage(wanted, found, limit)).into()
        }
        Kind::Length { stated, found, limit } => {
            format!("length {stated} exceeds the {} left in {}", bytes_counted(found), limit_text(limit))
                .into()
        }
        Kind::NegativeLength { value } => negative_length(value),
        Kind::LongVarint => long_varint(type_name).into(),
        Kind::NullNotAllowed { version } => clauses!["null is not allowed in version {version}"],
        Kind::Presence { value, null } => {
            clauses!["invalid presence byte {value} before a struct", "expected 1, or {null} for null"]
        }
        Kind::BoolByte { value } => clauses!["bool byte is {value}, expected 0 or 1", "treated as true"],
        Kind::Violation(Violation { rule, ref found, ref outcome }) => {
            let (id, requires) = (&rule.id, &rule.requires);
            clauses!["[{id}] {requires}", "found {found}", "{outcome}"]
        }
        Kind::Repaired(ref correction) => correction_text(correction).into(),

        // Tagged fields.
        Kind::TagOrder { tag, before } => tag_order(tag, before),
        Kind::ForeignTag { tag, versions, version } => {
            clauses!["tag {tag} is defined in versions {versions}, not in version {version}"]
        }
        Kind::TagRest { tag, bytes } => {
            format!("{} left after the value of tag {tag}", bytes_counted(bytes)).into()
        }

        // The frame.
        Kind::BadSize { size, least, instead } => bad_size(size, least, instead),
        Kind::Cut { size, found } => {
            format!("frame size is {size}, but the input has only {}", bytes_counted(found)).into()
        }
        Kind::SizeTwice => "the size field is written twice".into(),
        Kind::Uncounted { size, found } => {
            format!("frame size is {size}, but the message has {}", bytes_counted(found)).into()
        }
        Kind::Trailing { bytes } => format!("{} left after the body", bytes_counted(bytes)).into(),
        Kind::Padding { bytes, reason } => {
            format!("{} left after the body: {reason}", bytes_counted(bytes)).into()
        }

        // The API and the version.
        Kind::RegistryValue { schema_id } => clauses![
            "not a frame",
            "it looks like a record value with the Schema Registry prefix, for schema id {schema_id}"
        ],
        Kind::Unrecognized => "not a known request, and no response matches all bytes".into(),
        Kind::UnknownApi { key } => clauses!["unknown API key {key}", "body not decoded"],
        Kind::UnknownVersion { ref api, version, known, is_probe } => {
            let text =
                clauses!["unknown {api} version {version} (known versions: {known})", "body not decoded"];
            if is_probe {
                text.and("this is a legal probe, which brokers answer with UNSUPPORTED_VERSION")
            } else {
                text
            }
        }
        Kind::Downgraded { asked, got, reason } => {
            clauses!["response version is {got}, not the requested {asked}: {reason}"]
        }
        Kind::HeaderException { version, reason } => clauses!["header v{version}: {reason}"],
        Kind::Unanswered { reason } => reason.into(),
        Kind::StrayToken => clauses![
            "unexpected SASL token without a header, as sent after SaslHandshake v0",
            "after v1, tokens are sent in SaslAuthenticate requests"
        ],

        // Record batches and message sets.
        Kind::Unaligned { reason } => clauses!["records not decoded: {reason}"],
        Kind::Outside { bytes } => {
            let size = bytes_counted(bytes);
            clauses!["{size} outside of record batches", "not decoded"]
        }
        Kind::PartialBatch { stated, found, usual } => partial_batch(stated, found, usual),
        Kind::BatchLength { length, least } => {
            clauses!["invalid batch length {length}", "the minimum is {least}"]
        }
        Kind::Magic { magic } => clauses!["unknown magic {magic}, expected 0, 1 or 2", "not decoded"],
        Kind::Checksum { stored, computed, cause } => {
            let cause = cause_text(cause);
            clauses!["checksum mismatch: stored {stored:#010x}, computed {computed:#010x}", "{cause}"]
        }
        Kind::Unchecked => "checksum not verified: some of the bytes it covers are missing".into(),
        Kind::Aborted => {
            "aborted transaction: read_committed consumers skip the records of this batch".into()
        }

        // Compression.
        Kind::Codec { codec } => {
            clauses!["unknown compression codec {codec}, expected 0 to 4", "records not decoded"]
        }
        Kind::TooLarge { codec, compressed, limit } => too_large(codec, compressed, limit).into(),
        Kind::Unsupported { codec, reason } => clauses!["{codec} data not decompressed: requires {reason}"],
        Kind::Corrupt { codec, reason } => clauses!["corrupt {codec} data: {reason}"],
        Kind::CompressedEnds { codec } => clauses!["corrupt {codec} data: unexpected end"],
        Kind::Lz4HeaderChecksum { stored, computed, old } => {
            lz4_header_checksum(stored, computed, old).into()
        }
        Kind::Lz4Checksum { covers, stored, computed } => {
            clauses!["LZ4 frame {covers} checksum is {stored:#010x}, expected {computed:#010x}"]
        }
        Kind::XerialVersion => "unusual versions in the snappy-java header, expected 1 and 1".into(),
        Kind::MixedMagic { outer, inner } => {
            clauses!["message with magic {inner} in a compressed set with magic {outer}"]
        }
        Kind::NestedCompression => {
            clauses!["compressed message in a compressed set, which is invalid", "not decoded"]
        }

        // Records.
        Kind::ShortMarker => clauses![
            "the transaction marker lacks its value of 6 bytes (version and coordinator epoch)",
            "clients that read the value fail"
        ],
        Kind::RecordCount { stated, found } => record_count(stated, found).into(),
        Kind::NoRecords { malformed } => {
            clauses!["the last {malformed} records are all malformed", "the rest is not decoded"]
        }
        Kind::LastOffset { stated, found } => {
            clauses!["offsetDelta {found} of the record exceeds the batch's lastOffsetDelta {stated}"]
        }
        Kind::HeaderCount { value } => clauses!["invalid header count {value}"],
        Kind::Rest { bytes } => format!("{} left after the last field", bytes_counted(bytes)).into(),

        // Payloads, and values with a schema of the user.
        Kind::UnknownPayload { version, known } => {
            clauses!["unknown version {version} (known versions: {known})", "the rest is not decoded"]
        }
        Kind::UnfitVersion { version, known } => clauses![
            "unknown version {version} (known versions: {known}), and the fields after it fit none",
            "the version may be missing"
        ],
        Kind::UnfitPayload => clauses!["no matching definition or version", "not decoded"],
        Kind::UnknownRecord => clauses!["unknown record type or version", "not decoded"],
        Kind::Encoding { reason } => reason.into(),
        Kind::Choice { number, count } => {
            let last = i64::from(count) - 1;
            clauses!["{type_name} has no number {number} in the schema, which ends at {last}"]
        }
        Kind::NoBytes { count } => clauses!["{count} elements without bytes, not shown"],
        Kind::WireType { wire } => {
            let label = field.label();
            clauses!["unexpected wire type {wire} for {label}", "treated as an unknown field"]
        }
        Kind::TooDeep { levels } => clauses!["nested deeper than {levels} levels", "not decoded"],

        // The files of a broker.
        Kind::BatchTooLong { length, most } => {
            clauses!["batch length {length} exceeds the supported maximum {most}"]
        }
        Kind::WrongBatchLength { length, right } => wrong_batch_length(length, right),
        Kind::Damaged { bytes, first, next } => {
            let size = bytes_counted(bytes);
            let lost = lost_offsets(first, next);
            let end = tree.origin + bytes;
            clauses!["damaged range of {size}", "{lost}", "continuing with the batch at {end:#06x}"]
        }
        Kind::RedpandaSegment => "not a Kafka log segment: this is the disk format of Redpanda".into(),
        Kind::BeforeBaseOffset { offset, file } => {
            clauses!["batch starts at offset {offset}, before the base offset {file} in the file name"]
        }
        Kind::OffsetBack { offset, before } => {
            clauses!["batch starts at offset {offset}, but the previous one ends at {before}"]
        }
        Kind::NotAscending { value, before } => {
            clauses!["{value} follows {before}", "index entries must be in ascending order"]
        }
        Kind::OldEntries { count } => {
            let entries = if count == 1 { "1 old entry".to_owned() } else { format!("{count} old entries") };
            clauses![
                "{entries} from here on, probably from before a truncation",
                "the broker ignores old entries in a preallocated index, and overwrites them later"
            ]
        }
        Kind::UnknownFileVersion { version, known } => {
            clauses!["unknown version {version}, expected {known}", "the rest is not decoded"]
        }
    }
}

/// The bytes that are needed, those that are left, and what ends them.
fn shortage(wanted: u64, found: u64, limit: Limit) -> String {
    format!("{}, only {found} left in {}", bytes_counted(wanted), limit_text(limit))
}

/// The text of a diagnostic whose numbers may be bytes of a secret.
fn without_numbers(kind: &DiagnosticKind) -> Clauses {
    use DiagnosticKind as Kind;

    let text = match kind {
        Kind::BadSize { instead: Some(other), .. } => {
            return clauses!["not a Kafka frame: the bytes look like {other}"];
        }
        Kind::BadSize { .. } | Kind::Cut { .. } | Kind::Uncounted { .. } | Kind::SizeTwice => {
            "invalid frame size"
        }
        Kind::UnknownApi { .. } | Kind::UnknownVersion { .. } => "unknown API key or version",
        Kind::Short { limit, .. } | Kind::Length { limit, .. } | Kind::Count { limit, .. } => match limit {
            Limit::Cut { .. } => "more bytes are needed, but the frame is truncated",
            _ => "more bytes are needed than are left",
        },
        Kind::TagOrder { .. } => "tags should be in ascending order",
        _ => "invalid value",
    };
    clauses!["{text}", "the number is hidden because it may be part of a secret"]
}

/// The range of bytes that a field must not exceed, with its size.
fn limit_text(limit: Limit) -> String {
    match limit {
        Limit::Frame { size } => format!("the frame (size {size})"),
        Limit::Cut { size } => format!("the truncated frame (its size field says {size})"),
        Limit::Input => "the input".to_owned(),
        Limit::Batch { length } => format!("the batch (length {length})"),
        Limit::Decompressed { bytes } => format!("the decompressed data (size {bytes})"),
        Limit::Record { length } => format!("the record (length {length})"),
        Limit::Value { length } => format!("the value (length {length})"),
        Limit::Field { length } => format!("the message (length {length})"),
        Limit::Tag { tag, size } => format!("tag {tag} (size {size})"),
    }
}

fn negative_length(length: i64) -> Clauses {
    if length == -1 {
        "length -1 means null, which is not valid here".into()
    } else {
        clauses!["invalid length {length}", "the minimum is -1, for null"]
    }
}

fn long_varint(type_name: &str) -> String {
    if type_name == "varlong" {
        "varlong exceeds 10 bytes or 64 bits".to_owned()
    } else {
        "varint exceeds 5 bytes or 32 bits".to_owned()
    }
}

fn tag_order(tag: u32, before: u32) -> Clauses {
    if tag == before {
        clauses!["duplicate tag {tag}"]
    } else {
        clauses!["tag {tag} follows tag {before}", "tags should be in ascending order"]
    }
}

/// `other_format` is what the bytes look like, if that is known.
fn bad_size(size: i32, least: u32, other_format: Option<&str>) -> Clauses {
    match other_format {
        Some(other) => clauses!["not a Kafka frame: the bytes look like {other} (size field {size})"],
        None => clauses!["invalid frame size {size}", "the minimum is {least}"],
    }
}

/// `stated` is the size of the whole batch, if its length field is present.
fn partial_batch(stated: Option<u64>, found: u64, is_cut_by_broker: bool) -> Clauses {
    let Some(stated) = stated else {
        return format!("partial batch: records end after {} of its first fields", bytes_counted(found))
            .into();
    };
    let size = bytes_counted(stated);
    let text = clauses!["partial batch: {found} of {size} present"];
    if is_cut_by_broker {
        text.and("the broker truncated the response at the requested size limit")
    } else {
        text
    }
}

/// `limit` is 0 if earlier batches have used up what the whole message may decompress.
fn too_large(codec: &str, compressed: u64, limit: u64) -> String {
    let why = if limit == 0 {
        "the limit for this message is reached".to_owned()
    } else {
        let ratio = limit / compressed.max(1);
        format!("the output exceeds {}, at least {ratio} times the input", bytes_counted(limit))
    };
    format!("{} of {codec} data not decompressed: {why} (see --max-decompressed)", bytes_counted(compressed))
}

fn lz4_header_checksum(stored: u8, computed: u8, is_of_old_client: bool) -> String {
    let found = format!("LZ4 frame header checksum is {stored:#04x}");
    if is_of_old_client {
        format!("{found}, not {computed:#04x}, as written by Kafka clients before 0.10")
    } else {
        format!("{found}, expected {computed:#04x}")
    }
}

fn record_count(stated: i32, found: u32) -> String {
    if stated < 0 {
        format!("invalid record count {stated}")
    } else {
        format!("record count is {stated}, but the batch ends after {found}")
    }
}

/// `right` is the length with which the checksum is valid, if there is one.
fn wrong_batch_length(length: i32, right: Option<u32>) -> Clauses {
    match right {
        Some(right) => {
            clauses!["batch length is {length}, expected {right}", "with that length, the checksum is valid"]
        }
        None => clauses!["batch length {length} does not lead to the next intact batch"],
    }
}

/// `first` is the offset that the damaged range should begin with, if known, and `next` that of the batch after it.
fn lost_offsets(first: Option<i64>, next: i64) -> String {
    match first {
        None => format!("any offsets before {next} are lost"),
        Some(first) if first >= next => "no offsets are lost".to_owned(),
        Some(first) if first == next - 1 => format!("offset {first} is lost"),
        Some(first) => format!("offsets {first} to {} are lost", next - 1),
    }
}

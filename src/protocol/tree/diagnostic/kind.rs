//! The kinds of diagnostics, with the values that their texts need.

use super::{Limit, Violation};
use crate::protocol::compression::Oddity;
use crate::protocol::schema::Versions;

/// The kind of a diagnostic.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum DiagnosticKind {
    /// A violation of a rule beyond the layout.
    Violation(Violation),
    /// A value needs more bytes than are left.
    Short {
        /// The minimum number of bytes that it needs.
        wanted: u64,
        /// The number of bytes left.
        found: u64,
        /// The boundary that limits them.
        limit: Limit,
    },
    /// A varint is too long or has too many bits.
    LongVarint,
    /// A length exceeds the bytes that are left.
    Length {
        /// The stated length in bytes.
        stated: u64,
        /// The number of bytes left after it.
        found: u64,
        /// The boundary that limits them.
        limit: Limit,
    },
    /// A count exceeds the number of elements that fit into the bytes that are left.
    Count {
        /// The stated count.
        stated: u64,
        /// The minimum number of bytes for that many elements.
        wanted: u64,
        /// The number of bytes left after it.
        found: u64,
        /// The boundary that limits them.
        limit: Limit,
    },
    /// A length or count is less than -1.
    NegativeLength {
        /// The length or count.
        value: i64,
    },
    /// A null value that this version does not allow.
    NullNotAllowed {
        /// The version of the message.
        version: i16,
    },
    /// The presence marker of a nullable structure is neither 1 nor the marker for null.
    Presence {
        /// The byte.
        value: i8,
        /// The marker for null.
        null: i8,
    },
    /// The byte of a bool is neither 0 nor 1.
    BoolByte {
        /// The byte.
        value: u8,
    },
    /// Tags are not in strictly ascending order.
    TagOrder {
        /// The tag.
        tag: u32,
        /// The previous tag.
        before: u32,
    },
    /// A tag that the definition has in other versions only.
    ForeignTag {
        /// The tag.
        tag: u32,
        /// The versions that have the tag.
        versions: Versions,
        /// The version of the message.
        version: i16,
    },
    /// A tagged field has bytes left after its value.
    TagRest {
        /// The tag.
        tag: u32,
        /// The number of bytes left.
        bytes: u64,
    },
    /// A size field with an invalid value.
    BadSize {
        /// The value.
        size: i32,
        /// The minimum size of a header in bytes.
        least: u32,
        /// A description of what the bytes look like instead.
        instead: Option<&'static str>,
    },
    /// The frame is truncated, but all available bytes could be decoded.
    Cut {
        /// The value of the size field.
        size: u32,
        /// The number of bytes that follow it.
        found: u64,
    },
    /// The message is complete, but its size field does not count all of it.
    Uncounted {
        /// The value of the size field.
        size: u32,
        /// The number of bytes that follow it.
        found: u64,
    },
    /// A second size field precedes the header.
    SizeTwice,
    /// Bytes follow the body.
    Trailing {
        /// The number of bytes.
        bytes: u64,
    },
    /// Padding after the body that some clients are known to send.
    Padding {
        /// The number of bytes.
        bytes: u64,
        /// The clients that send it.
        reason: &'static str,
    },
    /// A frame that is neither a valid request nor matches any response.
    Unrecognized,
    /// Unrecognized bytes that begin with the prefix of the Schema Registry.
    RegistryValue {
        /// The id in the prefix.
        schema_id: u32,
    },
    /// A SASL token without a header, although tokens were negotiated to be sent in requests.
    StrayToken,
    /// An API key without a definition.
    UnknownApi {
        /// The key.
        key: i16,
    },
    /// An API version without a definition.
    UnknownVersion {
        /// The API.
        api: String,
        /// The version.
        version: i16,
        /// The known versions.
        known: Versions,
        /// Whether it is a request that brokers answer in any version, to say which ones they support.
        is_probe: bool,
    },
    /// A response in a different version than its request.
    Downgraded {
        /// The requested version.
        asked: i16,
        /// The version of the response.
        got: i16,
        /// The reason.
        reason: &'static str,
    },
    /// A request that has no response.
    Unanswered {
        /// The reason.
        reason: &'static str,
    },
    /// Records that may start at any position in a batch, and are shown as raw bytes.
    Unaligned {
        /// The reason.
        reason: &'static str,
    },
    /// A checksum mismatch.
    Checksum {
        /// The stored checksum.
        stored: u32,
        /// The computed checksum.
        computed: u32,
        /// The one mistake or change that explains the difference, if there is one.
        cause: Option<super::ChecksumCause>,
    },
    /// Bytes among record batches that belong to none of them.
    Outside {
        /// The number of bytes.
        bytes: u64,
    },
    /// A checksum that cannot be verified because the bytes are truncated.
    Unchecked,
    /// A batch of a transaction that was aborted.
    Aborted,
    /// The records field ends within a batch.
    PartialBatch {
        /// The stated size of the batch in bytes, including offset and length; `None` if the length itself is
        /// truncated.
        stated: Option<u64>,
        /// The number of available bytes.
        found: u64,
        /// Whether this is normal. A broker fills a response up to the requested limit, which may truncate
        /// the last batch.
        usual: bool,
    },
    /// An invalid length of a batch or message.
    BatchLength {
        /// The stated length.
        length: i32,
        /// The minimum length of a batch or message in bytes.
        least: u32,
    },
    /// An unknown record format.
    Magic {
        /// The magic byte.
        magic: i8,
    },
    /// An unknown compression codec.
    Codec {
        /// The number of the codec.
        codec: u8,
    },
    /// Decompression would exceed the limit.
    TooLarge {
        /// The codec.
        codec: &'static str,
        /// The size of the compressed bytes.
        compressed: u64,
        /// The maximum number of decompressed bytes.
        limit: u64,
    },
    /// The compressed bytes need a feature that this program does not support.
    Unsupported {
        /// The codec.
        codec: &'static str,
        /// The missing feature.
        reason: &'static str,
    },
    /// The compressed bytes are corrupt.
    Corrupt {
        /// The codec.
        codec: &'static str,
        /// A description of the error.
        reason: &'static str,
    },
    /// The compressed bytes are truncated.
    CompressedEnds {
        /// The codec.
        codec: &'static str,
    },
    /// The header checksum of an LZ4 frame does not match.
    Lz4HeaderChecksum {
        /// The stored checksum.
        stored: u8,
        /// The computed checksum.
        computed: u8,
        /// Whether the stored value is the incorrect checksum that Kafka clients before 0.10 wrote.
        old: bool,
    },
    /// A checksum in an LZ4 frame does not match.
    Lz4Checksum {
        /// The part that it covers: block or content.
        covers: &'static str,
        /// The stored checksum.
        stored: u32,
        /// The computed checksum.
        computed: u32,
    },
    /// Unusual version numbers in snappy-java's framing.
    XerialVersion,
    /// A message in a compressed set has a different format than the message that contains the set.
    MixedMagic {
        /// The magic byte of the outer message.
        outer: i8,
        /// The magic byte of the inner message.
        inner: i8,
    },
    /// A message in a compressed message set is itself compressed.
    NestedCompression,
    /// The value of a transaction marker is null, or too short for a version and the coordinator epoch.
    ShortMarker,
    /// A batch has fewer records than its count says, or the count is negative.
    RecordCount {
        /// The stated count.
        stated: i32,
        /// The actual number of records.
        found: u32,
    },
    /// Several consecutive records of a batch are malformed, so that the rest is not decoded as records.
    NoRecords {
        /// The number of malformed records.
        malformed: u32,
    },
    /// The last offset of a batch is less than that of one of its records.
    LastOffset {
        /// The value of lastOffsetDelta.
        stated: i32,
        /// The offsetDelta of that record.
        found: i32,
    },
    /// The length of a batch exceeds the maximum that is read.
    BatchTooLong {
        /// The stated length.
        length: i32,
        /// The maximum length in bytes.
        most: u32,
    },
    /// The length of a batch does not lead to its end.
    WrongBatchLength {
        /// The stated length.
        length: i32,
        /// The length with which its checksum is valid, if there is one.
        right: Option<u32>,
    },
    /// A part of a log file was skipped, up to the next batch with a valid checksum.
    Damaged {
        /// Its length.
        bytes: u64,
        /// The offset that was expected at its start, if known.
        first: Option<i64>,
        /// The offset of the batch after it.
        next: i64,
    },
    /// A log segment in the disk format of Redpanda.
    RedpandaSegment,
    /// A batch in a log file starts before the offset in the file's name.
    BeforeBaseOffset {
        /// The baseOffset of the batch.
        offset: i64,
        /// The offset in the file's name.
        file: i64,
    },
    /// A batch in a log file does not start after the end of the previous batch.
    OffsetBack {
        /// The baseOffset of the batch.
        offset: i64,
        /// The last offset of the previous batch.
        before: i64,
    },
    /// Index entries are not in strictly ascending order.
    NotAscending {
        /// The value of the entry.
        value: i64,
        /// The value of the previous entry.
        before: i64,
    },
    /// The first of the entries that a truncation has left in a preallocated index.
    OldEntries {
        /// Their number.
        count: u64,
    },
    /// An unknown version of a structure in a file.
    UnknownFileVersion {
        /// The version.
        version: i16,
        /// The known version.
        known: i16,
    },
    /// A negative number of headers.
    HeaderCount {
        /// The number.
        value: i32,
    },
    /// Bytes are left after the last field of a record, batch or message.
    Rest {
        /// The number of bytes.
        bytes: u64,
    },
    /// A payload of an unknown version, or a record of an unknown type.
    UnknownPayload {
        /// The stated version or type.
        version: i32,
        /// The known versions or types.
        known: Versions,
    },
    /// A payload of an unknown version without the fields that all versions have.
    UnfitVersion {
        /// The stated version.
        version: i16,
        /// The known versions.
        known: Versions,
    },
    /// Embedded bytes, given alone, do not match any possible definition.
    UnfitPayload,
    /// A metadata record of an unknown type or version.
    UnknownRecord,
    /// The number of a union's branch or of an enum's symbol that the schema does not have.
    Choice {
        /// The number.
        number: i64,
        /// The number of branches or symbols in the schema.
        count: u32,
    },
    /// Elements of an array that have no bytes. They are not shown.
    NoBytes {
        /// The number of elements.
        count: u64,
    },
    /// A value with an invalid encoding.
    Encoding {
        /// A description of the valid encoding.
        reason: &'static str,
    },
    /// A field of a Protocol Buffers message has an unexpected wire type.
    WireType {
        /// The wire type.
        wire: &'static str,
    },
    /// Messages are nested more deeply than is shown.
    TooDeep {
        /// The maximum number of levels.
        levels: u32,
    },
    /// A field of a repaired message that differs from what was written.
    Repaired(Box<super::Correction>),
    /// A header version that is an exception to the usual rule.
    HeaderException {
        /// The header's version.
        version: i16,
        /// The reason.
        reason: &'static str,
    },
}

impl From<Oddity> for DiagnosticKind {
    fn from(oddity: Oddity) -> DiagnosticKind {
        match oddity {
            Oddity::Padding { bytes } => {
                let found = if bytes == 1 { "1 more byte".to_owned() } else { format!("{bytes} more bytes") };
                DiagnosticKind::Violation(super::Violation::of("compressed-padding", found))
            }
            Oddity::XerialVersion => DiagnosticKind::XerialVersion,
            Oddity::Lz4HeaderChecksum { stored, computed, old } => {
                DiagnosticKind::Lz4HeaderChecksum { stored, computed, old }
            }
            Oddity::Lz4Checksum { covers, stored, computed } => {
                DiagnosticKind::Lz4Checksum { covers, stored, computed }
            }
        }
    }
}

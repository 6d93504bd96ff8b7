//! The bugs of a sender in batches and payloads, and what a hint must say about each.

/// What a message needs for a bug to show.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Stage {
    Batch,
    Compressed,
    /// Messages of magic 1.
    Message,
    Subscription,
    Assignment,
    /// Records of `__consumer_offsets`.
    Commit,
}

/// Whether the bytes of a faulty sender still determine those of a sound one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Information {
    Kept,
    /// A value is gone, or another sender with another bug writes the same bytes.
    Lost,
}

pub struct KnownBug {
    pub bug: Bug,
    pub stage: Stage,
    pub information: Information,
    /// The phrases with which a hint names it.
    pub phrases: &'static [&'static str],
}

macro_rules! bugs {
    ($($bug:ident: $stage:ident, $information:ident, $phrases:expr;)*) => {
        #[derive(Clone, Copy, PartialEq, Eq, Debug)]
        pub enum Bug { $($bug),* }

        pub const BUGS: &[KnownBug] = &[$(KnownBug {
            bug: Bug::$bug,
            stage: Stage::$stage,
            information: Information::$information,
            phrases: &$phrases,
        }),*];
    };
}

bugs! {
    NoZigzag: Batch, Kept, ["unsigned varint instead of a zigzag"];
    RecordLengthUnsigned: Batch, Kept, ["length of a record", "unsigned varint"];
    RecordLengthInt32: Batch, Kept, ["length of a record", "int32"];
    RecordLengthMissing: Batch, Kept, ["length of a record", "missing"];
    RecordLengthWithItself: Batch, Kept, ["length of a record", "includes itself"];
    RecordLengthWithoutHeaders: Batch, Kept, ["length of a record", "but should"];
    RecordAttributesMissing: Batch, Kept, ["attributes", "missing"];
    RecordAttributesInt16: Batch, Kept, ["attributes", "2 bytes instead of 1"];
    TimestampDeltaInt64: Batch, Kept, ["timestampDelta", "int64"];
    AbsoluteTimestamp: Batch, Kept, ["timestampDelta", "absolute"];
    OffsetDeltaInt32: Batch, Kept, ["offsetDelta", "int32"];
    OffsetDeltaMissing: Batch, Kept, ["offsetDelta", "missing"];
    LengthsCompact: Batch, Kept, ["key", "compact"];
    LengthsInt32: Batch, Kept, ["key", "int32"];
    KeyAndValueInt32: Batch, Kept, ["key", "int32"];
    NullAsInt32: Batch, Kept, ["length of the", "ff ff ff ff"];
    LengthsInCharacters: Batch, Kept, ["characters"];
    HeaderCountInt32: Batch, Kept, ["count of the headers", "int32"];
    HeaderCountCompact: Batch, Kept, ["count of the headers", "compact"];
    HeaderCountMissing: Batch, Kept, ["count of the headers", "missing"];
    HeaderCountOnlyIfAny: Batch, Kept, ["count of the headers", "missing"];
    NullForNoHeaders: Batch, Kept, ["count of the headers", "null"];
    HeaderKeyInt16: Batch, Kept, ["key of a header", "int16"];
    BatchLengthOfWholeBatch: Batch, Kept, ["batchLength", "includes baseOffset and itself"];
    BatchLengthAfterCrc: Batch, Kept, ["batchLength", "leaves out partitionLeaderEpoch to crc"];
    BatchLengthIsCount: Batch, Kept, ["batchLength", "counts the records"];
    BatchLengthUnset: Batch, Kept, ["batchLength", "never filled in"];
    BatchLengthInt64: Batch, Kept, ["batchLength", "int64"];
    BatchLittleEndian: Batch, Kept, ["little-endian"];
    LeaderEpochMissing: Batch, Kept, ["partitionLeaderEpoch", "missing"];
    CrcBeforeMagic: Batch, Kept, ["crc", "too early", "magic"];
    CrcIeee: Batch, Kept, ["crc", "miscalculated"];
    BatchAttributesInt8: Batch, Kept, ["attributes", "1 byte instead of 2"];
    LastOffsetDeltaIsCount: Batch, Kept, ["lastOffsetDelta", "but should"];
    MaxTimestampMissing: Batch, Lost, ["maxTimestamp", "missing"];
    ProducerFieldsMissing: Batch, Lost, ["producerId", "missing"];
    ProducerEpochInt32: Batch, Kept, ["producerEpoch", "4 bytes instead of 2"];
    CountVarint: Batch, Kept, ["recordCount", "varint"];
    CountInt16: Batch, Kept, ["recordCount", "int16"];
    CountUnset: Batch, Kept, ["recordCount", "but should"];

    CountCompressed: Compressed, Kept, ["recordCount", "compressed"];
    CodecNotInAttributes: Compressed, Kept, ["attributes", "no compression"];
    OtherCodecInAttributes: Compressed, Kept, ["attributes", "but the records are"];
    ZlibForGzip: Compressed, Kept, ["zlib"];
    Lz4WithoutFrame: Compressed, Kept, ["LZ4 block"];

    MessageTimestampMissing: Message, Lost, ["timestamp", "missing"];
    MessageAttributesInt16: Message, Kept, ["attributes", "2 bytes instead of 1"];
    MessageKeyInt16: Message, Kept, ["key", "int16"];
    MessageSizeWithoutCrc: Message, Kept, ["messageSize", "leaves out crc"];
    MessageCrc32c: Message, Kept, ["crc", "miscalculated"];

    VersionMissing: Subscription, Lost, ["version", "missing"];
    VersionInt32: Subscription, Kept, ["version", "4 bytes instead of 2"];
    CompactSubscription: Subscription, Kept, ["compact"];
    TopicLengthInt32: Subscription, Kept, ["element of Topics", "int32"];
    TopicsCountedInBytes: Subscription, Kept, ["count of Topics", "bytes"];
    UserDataLengthInt16: Subscription, Kept, ["UserData", "int16"];
    OwnedPartitionsMissing: Subscription, Lost, ["OwnedPartitions", "missing"];
    PayloadLengthWithoutVersion: Subscription, Kept, ["length of Metadata", "but should"];

    UserDataMissing: Assignment, Kept, ["UserData", "missing"];
    PartitionCountInt16: Assignment, Kept, ["count of Partitions", "int16"];
    PartitionsInt64: Assignment, Kept, ["element of Partitions", "8 bytes instead of 4"];

    CommitPartitionInt16: Commit, Kept, ["partition", "2 bytes instead of 4"];
    CommitMetadataInt32: Commit, Kept, ["metadata", "int32"];
}

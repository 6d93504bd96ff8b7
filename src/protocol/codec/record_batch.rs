//! Record batches: their header, the offsets of fields, and the bits of the attributes. The names are those in
//! Kafka's `Records`, `DefaultRecordBatch` and `LegacyRecord`.
//!
//! Batches (magic 2) and messages (magic 0 and 1) have a common start: an offset, a length, and the magic
//! byte as the 17th byte. Both are called entries here.

use nom::Parser;
use nom::bytes::complete::take;
use nom::combinator::{map_opt, verify};

use super::legacy_message::message_header;
use super::primitive::{Parsed, int8, int16, int32, int64, parsed, uint32};

/// The fields of a batch before its records.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct BatchHeader {
    /// The offset that the deltas of the records are added to.
    pub base_offset: i64,
    /// The number of bytes after this field.
    pub batch_length: i32,
    /// The epoch of the leader that appended it.
    pub partition_leader_epoch: i32,
    /// The format: 2.
    pub magic: i8,
    /// The CRC-32C of the bytes after this field.
    pub crc: u32,
    /// The codec and the flags.
    pub attributes: i16,
    /// The offset delta of the last record, even if compaction removed it.
    pub last_offset_delta: i32,
    /// The timestamp that the deltas of the records are added to.
    pub base_timestamp: i64,
    /// The greatest timestamp of its records.
    pub max_timestamp: i64,
    /// The idempotent producer, or -1.
    pub producer_id: i64,
    /// The epoch of that producer, or -1.
    pub producer_epoch: i16,
    /// The sequence number of the first record, or -1.
    pub base_sequence: i32,
    /// The number of records.
    pub record_count: i32,
}

/// The fields of a batch before its records.
#[inline]
pub fn batch_header(input: &[u8]) -> Parsed<'_, BatchHeader> {
    let (input, base_offset) = int64(input)?;
    let (input, batch_length) = int32(input)?;
    let (input, partition_leader_epoch) = int32(input)?;
    let (input, magic) = verify(int8, |magic| *magic == 2).parse(input)?;
    let (input, crc) = uint32(input)?;
    let (input, attributes) = int16(input)?;
    let (input, last_offset_delta) = int32(input)?;
    let (input, base_timestamp) = int64(input)?;
    let (input, max_timestamp) = int64(input)?;
    let (input, producer_id) = int64(input)?;
    let (input, producer_epoch) = int16(input)?;
    let (input, base_sequence) = int32(input)?;
    let (input, record_count) = int32(input)?;
    Ok((
        input,
        BatchHeader {
            base_offset,
            batch_length,
            partition_leader_epoch,
            magic,
            crc,
            attributes,
            last_offset_delta,
            base_timestamp,
            max_timestamp,
            producer_id,
            producer_epoch,
            base_sequence,
            record_count,
        },
    ))
}

/// The start of an entry in any format: its offset, and the number of bytes that follow.
#[inline]
pub(crate) fn entry_start(input: &[u8]) -> Parsed<'_, (i64, i32)> {
    (int64, int32).parse(input)
}

/// A complete entry in any format. Returns all of its bytes.
#[inline]
pub fn entry(input: &[u8]) -> Parsed<'_, &[u8]> {
    let (_, length) = map_opt(entry_start, |(_, length)| usize::try_from(length).ok()).parse(input)?;
    take(LOG_OVERHEAD + length).parse(input)
}

/// Whether the entry at the start of `input` has the right checksum. `None` if it is incomplete or its format is
/// unknown.
pub fn has_valid_checksum(input: &[u8]) -> Option<bool> {
    let entry = parsed(entry(input))?;
    match parsed(batch_header(entry)) {
        Some(batch) => Some(batch.crc == crc32c::crc32c(&entry[ATTRIBUTES_OFFSET..])),
        None => Some(parsed(message_header(entry))?.crc == crc32fast::hash(&entry[MAGIC_OFFSET..])),
    }
}

/// 2000-01-01 to 2100-01-01 in milliseconds. Timestamps outside this range are unlikely.
pub(crate) const LIKELY_TIMES: std::ops::Range<i64> = 946_684_800_000..4_102_444_800_000;

/// Whether a timestampDelta is itself a time since 1970, so that its record lies decades after the `max_timestamp` of
/// its batch. A smaller excess does no harm, since a broker calculates that field anew.
pub(crate) fn is_absolute_timestamp(base_timestamp: i64, max_timestamp: i64, delta: i64) -> bool {
    let earliest = LIKELY_TIMES.start;
    base_timestamp >= earliest
        && delta >= earliest
        && base_timestamp.saturating_add(delta - earliest) >= max_timestamp
}

/// The length (int32) of an entry in any format: the number of bytes after this field.
pub(crate) const SIZE_OFFSET: usize = 8;
/// The size of an entry up to and including its length field.
pub(crate) const LOG_OVERHEAD: usize = 12;
/// The magic byte (int8) of an entry, which gives its format.
pub(crate) const MAGIC_OFFSET: usize = 16;

/// partitionLeaderEpoch (int32) of a batch.
pub(crate) const PARTITION_LEADER_EPOCH_OFFSET: usize = 12;
/// The CRC-32C (uint32) of a batch. It covers the bytes from [`ATTRIBUTES_OFFSET`] on.
pub(crate) const CRC_OFFSET: usize = 17;
/// The attributes (int16) of a batch.
pub(crate) const ATTRIBUTES_OFFSET: usize = 21;
/// lastOffsetDelta (int32) of a batch.
pub(crate) const LAST_OFFSET_DELTA_OFFSET: usize = 23;
/// baseTimestamp (int64) of a batch.
pub(crate) const BASE_TIMESTAMP_OFFSET: usize = 27;
/// maxTimestamp (int64) of a batch.
pub(crate) const MAX_TIMESTAMP_OFFSET: usize = 35;
/// The number of records (int32) of a batch.
pub(crate) const RECORDS_COUNT_OFFSET: usize = 57;
/// The size of a batch before its records.
pub(crate) const RECORD_BATCH_OVERHEAD: usize = 61;

/// The CRC-32 (uint32) of a message. It covers the bytes from [`MAGIC_OFFSET`] on.
pub(crate) const MESSAGE_CRC_OFFSET: usize = 12;
/// The key (int32 length, bytes) of a message of magic 0.
pub(crate) const MESSAGE_KEY_OFFSET_V0: usize = 18;
/// The key (int32 length, bytes) of a message of magic 1.
pub(crate) const MESSAGE_KEY_OFFSET_V1: usize = 26;

/// The minimum lengths (as in [`SIZE_OFFSET`]) of an entry, indexed by magic.
pub(crate) const SMALLEST_SIZES: [u32; 3] = [14, 22, (RECORD_BATCH_OVERHEAD - LOG_OVERHEAD) as u32];

/// The bits for the codec in the attributes.
pub(crate) const COMPRESSION_CODEC_MASK: i16 = 0x07;
/// The bit for the timestamp type in the attributes: whether the broker set the timestamps. Not in magic 0.
pub(crate) const TIMESTAMP_TYPE_MASK: i16 = 0x08;
/// The bit for batches that belong to a transaction.
pub(crate) const TRANSACTIONAL_FLAG_MASK: i16 = 0x10;
/// The bit for batches of control records.
pub(crate) const CONTROL_FLAG_MASK: i16 = 0x20;
/// The bit for batches whose baseTimestamp is a delete horizon (KIP-534).
pub(crate) const DELETE_HORIZON_FLAG_MASK: i16 = 0x40;

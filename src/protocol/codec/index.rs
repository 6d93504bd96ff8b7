//! The entries of the indexes beside a log segment. Relative offsets count from the offset in the file's name.

use super::primitive::{Parsed, int16, int32, int64};

/// An entry of an `.index` file.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct OffsetEntry {
    /// An offset in the batch at the position, or in a later one.
    pub relative_offset: i32,
    /// The position of a batch in the segment.
    pub position: i32,
}

/// An entry of an offset index.
#[inline]
pub fn offset_entry(input: &[u8]) -> Parsed<'_, OffsetEntry> {
    let (input, relative_offset) = int32(input)?;
    let (input, position) = int32(input)?;
    Ok((input, OffsetEntry { relative_offset, position }))
}

/// An entry of a `.timeindex` file.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TimeEntry {
    /// The greatest timestamp in the segment so far.
    pub timestamp: i64,
    /// An offset in the batch with that timestamp.
    pub relative_offset: i32,
}

/// An entry of a time index.
#[inline]
pub fn time_entry(input: &[u8]) -> Parsed<'_, TimeEntry> {
    let (input, timestamp) = int64(input)?;
    let (input, relative_offset) = int32(input)?;
    Ok((input, TimeEntry { timestamp, relative_offset }))
}

/// An entry of a `.txnindex` file.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct AbortedTxn {
    /// The version of the entry.
    pub version: i16,
    /// The producer.
    pub producer_id: i64,
    /// The offset of the transaction's first record.
    pub first_offset: i64,
    /// The offset of its abort marker.
    pub last_offset: i64,
    /// The last stable offset after the abort.
    pub last_stable_offset: i64,
}

/// An entry of a transaction index.
#[inline]
pub fn aborted_txn(input: &[u8]) -> Parsed<'_, AbortedTxn> {
    let (input, version) = int16(input)?;
    let (input, producer_id) = int64(input)?;
    let (input, first_offset) = int64(input)?;
    let (input, last_offset) = int64(input)?;
    let (input, last_stable_offset) = int64(input)?;
    Ok((input, AbortedTxn { version, producer_id, first_offset, last_offset, last_stable_offset }))
}

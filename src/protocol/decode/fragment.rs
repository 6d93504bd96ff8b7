//! The edges of bytes that were cut out of a message: a length before them, or other fields around batches.

use std::ops::Range;

use super::cursor::{COMPACT_LENGTH, Cursor, INT32_LENGTH};
use super::receiver::Receiver;
use super::records::{self, Ending};
use crate::protocol::codec::primitive::{self, parsed};
use crate::protocol::codec::record_batch::{
    LOG_OVERHEAD, MAGIC_OFFSET, MESSAGE_KEY_OFFSET_V0, MESSAGE_KEY_OFFSET_V1, SMALLEST_SIZES, entry,
    entry_start, has_valid_checksum,
};
use crate::protocol::layout::{Flags, Kind, NodeType, builtin};
use crate::protocol::tree::DiagnosticKind;

/// A search for a checksum reads at most this many times the bytes of its input. Each byte could be the start of an
/// entry that extends to the end.
const MAX_PASSES: usize = 16;

/// Returns the type and the size of a length at the start of `bytes` that counts all bytes after it.
pub(crate) fn length_prefix(bytes: &[u8]) -> Option<(NodeType, usize)> {
    let varint = NodeType::new(Kind::Varint, Flags::empty(), builtin::VARINT_LENGTH);
    let lengths = [
        primitive::int32(bytes).ok().map(|(rest, length)| (INT32_LENGTH, rest, i64::from(length))),
        primitive::uvarint(bytes).ok().map(|(rest, length)| (COMPACT_LENGTH, rest, i64::from(length) - 1)),
        primitive::varint(bytes).ok().map(|(rest, length)| (varint, rest, i64::from(length))),
    ];
    let mut lengths = lengths.into_iter().flatten();
    let (node_type, rest, _) =
        lengths.find(|(_, rest, length)| *length > 0 && *length == rest.len() as i64)?;
    Some((node_type, bytes.len() - rest.len()))
}

/// Returns the complete entry at the start of `bytes`, if its length and magic byte are possible.
fn whole_entry(bytes: &[u8]) -> Option<&[u8]> {
    let smallest = *SMALLEST_SIZES.get(usize::from(*bytes.get(MAGIC_OFFSET)?))?;
    parsed(entry(bytes)).filter(|entry| entry.len() >= LOG_OVERHEAD + smallest as usize)
}

/// Returns the total size of the complete entries at the start of `bytes`.
pub fn whole_entries(bytes: &[u8]) -> usize {
    let mut end = 0;
    while let Some(entry) = whole_entry(&bytes[end..]) {
        end += entry.len();
    }
    end
}

/// Returns the offset of the first batch or message that has a valid checksum.
pub(crate) fn find_entry(bytes: &[u8]) -> Option<usize> {
    find_entry_within(bytes, &mut bytes.len().saturating_mul(MAX_PASSES))
}

/// Returns the ranges of the runs of entries that begin with a valid checksum, in ascending order.
pub(crate) fn entry_runs(bytes: &[u8]) -> Vec<Range<usize>> {
    let mut work = bytes.len().saturating_mul(MAX_PASSES);
    let mut runs = Vec::new();
    let mut end = 0;
    while let Some(skipped) = find_entry_within(&bytes[end..], &mut work) {
        let start = end + skipped;
        end = start + whole_entries(&bytes[start..]);
        runs.push(start..end);
    }
    runs
}

/// `work` is the number of bytes that may still be read for checksums.
fn find_entry_within(bytes: &[u8], work: &mut usize) -> Option<usize> {
    (0..bytes.len()).find(|at| {
        let Some(entry) = whole_entry(&bytes[*at..]).filter(|entry| entry.len() <= *work) else {
            return false;
        };
        *work -= entry.len();
        has_valid_checksum(entry) == Some(true)
    })
}

/// Returns the entries of a records field that is given with its length.
pub(crate) fn records_after_length(bytes: &[u8]) -> Option<&[u8]> {
    let records = &bytes[length_prefix(bytes)?.1..];
    // A wrong checksum is a reason to look at a batch.
    let is_entry = |entry: &[u8]| entry[MAGIC_OFFSET] == 2 || has_key_and_value(entry);
    let are_entries = whole_entries(records) == records.len() && whole_entry(records).is_some_and(is_entry);
    (are_entries || has_valid_checksum(records) == Some(true)).then_some(records)
}

/// Whether the key and the value of a message of magic 0 or 1 add up to its length. The value may be cut.
pub(crate) fn has_key_and_value(message: &[u8]) -> bool {
    fn content_len(bytes: &[u8]) -> Option<usize> {
        match parsed(primitive::int32(bytes))? {
            -1 => Some(0),
            length => usize::try_from(length).ok(),
        }
    }
    let key = if message[MAGIC_OFFSET] == 0 { MESSAGE_KEY_OFFSET_V0 } else { MESSAGE_KEY_OFFSET_V1 };
    let after =
        |at: usize| (at + 4).checked_add(content_len(message.get(at..)?)?).filter(|end| *end < 1 << 31);
    let stated = parsed(entry_start(message)).and_then(|(_, length)| usize::try_from(length).ok());
    stated.is_some_and(|length| after(key).and_then(after) == Some(LOG_OVERHEAD + length))
}

/// Decodes all remaining bytes as the entries of a records field. If they begin with other data, decodes the entries
/// that their checksums reveal.
pub(super) fn records<R: Receiver>(cursor: &mut Cursor<'_, R>, ending: Ending) {
    let mut work = cursor.left().saturating_mul(MAX_PASSES);
    let first = find_entry_within(cursor.rest, &mut work);
    // Damaged entries can precede it.
    let Some(mut next) = first.filter(|first| whole_entries(&cursor.rest[..*first]) < *first) else {
        return records::entries(cursor, ending);
    };
    loop {
        outside(cursor, next);
        if cursor.left() == 0 {
            return;
        }
        let outer = cursor.narrow(whole_entries(cursor.rest), cursor.limit);
        records::entries(cursor, Ending::Whole);
        cursor.widen(outer);
        next = find_entry_within(cursor.rest, &mut work).unwrap_or(cursor.left());
    }
}

/// Reports and emits bytes that belong to no entry.
fn outside<R: Receiver>(cursor: &mut Cursor<'_, R>, len: usize) {
    if len > 0 {
        cursor.report(builtin::UNDECODED, cursor.pos(), DiagnosticKind::Outside { bytes: len as u64 });
        cursor.raw(builtin::UNDECODED, len);
    }
}

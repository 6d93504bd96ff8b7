//! The true extent of a batch or message whose length is wrong: the one for which its checksum is valid.

use super::Ending;
use super::checksum::checksum_of;
use crate::protocol::codec::legacy_message::message;
use crate::protocol::codec::primitive::{parsed, uint32};
use crate::protocol::codec::record_batch::{
    ATTRIBUTES_OFFSET, LOG_OVERHEAD, MAGIC_OFFSET, RECORD_BATCH_OVERHEAD, RECORDS_COUNT_OFFSET,
    has_valid_checksum,
};
use crate::protocol::decode::fragment::has_key_and_value;

/// The maximum number of places in a batch that are tried as its end. Its records can contain what looks like batches,
/// and each try lets a wrong end pass once in 2^31 times.
const MAX_ENDS: usize = 64;
/// A batch that a broker has cut is shorter than this, unless its producer has raised the limits far. The bytes of a
/// shorter one are not searched for an earlier end, which would slow down most Fetch responses.
const LONGEST_CUT: usize = 1 << 24;

/// Returns the length of the entry at the start of `bytes` if its checksum proves that this is not the `stated` one.
#[inline]
pub(super) fn other_length(bytes: &[u8], stated: i32, ending: Ending) -> Option<u32> {
    let end = usize::try_from(stated).map_or(usize::MAX, |stated| stated + LOG_OVERHEAD);
    let is_confirmed = match *bytes.get(MAGIC_OFFSET)? {
        2 => {
            end == bytes.len()
                || end >= RECORD_BATCH_OVERHEAD && bytes.get(end..).is_some_and(begins_like_batch)
        }
        0 | 1 => has_key_and_value(bytes),
        _ => return None,
    };
    if is_confirmed { None } else { unconfirmed_length(bytes, end, ending) }
}

#[cold]
fn unconfirmed_length(bytes: &[u8], end: usize, ending: Ending) -> Option<u32> {
    let may_be_cut = ending != Ending::Whole && (bytes.len()..LONGEST_CUT).contains(&end);
    if bytes[MAGIC_OFFSET] == 2 && may_be_cut {
        return first_valid_end(bytes, [bytes.len()]);
    }
    if has_valid_checksum(bytes) == Some(true) {
        return None;
    }
    length_by_checksum(bytes).filter(|length| *length as usize + LOG_OVERHEAD != end)
}

/// Returns the length for which the checksum of the entry at the start of `bytes` is valid, whatever it states. The
/// entry must end with the bytes, or before another one.
pub(crate) fn length_by_checksum(bytes: &[u8]) -> Option<u32> {
    if *bytes.get(MAGIC_OFFSET)? != 2 {
        let (rest, _) = message(bytes).ok()?;
        return first_valid_end(bytes, [bytes.len() - rest.len()]);
    }
    // Only batches that a search can stop at may start one, so that a field is not read once for each of them.
    if !begins_like_batch(bytes) {
        return None;
    }
    let inner = (RECORD_BATCH_OVERHEAD..bytes.len()).filter(|at| begins_like_batch(&bytes[*at..]));
    first_valid_end(bytes, inner.chain([bytes.len()]).take(MAX_ENDS))
}

/// Returns the length for the first of some ascending offsets up to which the checksum of an entry is valid.
fn first_valid_end(bytes: &[u8], ends: impl IntoIterator<Item = usize>) -> Option<u32> {
    let (crc, at) = checksum_of(bytes[MAGIC_OFFSET]);
    let stored = parsed(uint32(bytes.get(at..)?))?;
    let least = if bytes[MAGIC_OFFSET] == 2 { RECORD_BATCH_OVERHEAD } else { MAGIC_OFFSET };
    let mut start = at + 4;
    let mut sum = 0;
    for end in ends.into_iter().filter(|end| *end >= least) {
        sum = crc.append(sum, &bytes[start..end]);
        // A sender whose length is little-endian has such a checksum too, which is reported in its turn.
        if sum == stored || sum == stored.swap_bytes() {
            return i32::try_from(end - LOG_OVERHEAD).ok().map(i32::cast_unsigned);
        }
        start = end;
    }
    None
}

/// Whether bytes have the magic of a batch, and the zeros that the high bytes of its attributes and its count are.
#[inline]
fn begins_like_batch(bytes: &[u8]) -> bool {
    let is_zero = |at: usize| bytes.get(at).is_none_or(|byte| *byte == 0);
    bytes.get(MAGIC_OFFSET) == Some(&2) && is_zero(ATTRIBUTES_OFFSET) && is_zero(RECORDS_COUNT_OFFSET)
}

//! The readings of bytes as record batches or messages of the old formats. Both are called entries.
//!
//! The scorer weighs few of their fields, since a valid checksum says more. Without one, entries must still compete
//! with readings whose values all count, and the weights here make up for that. They are estimates, not measurements:
//! each names the weight in `evidence` that it is comparable to. `tests/decoding/fragments.rs` shows their effect.

use std::borrow::Cow;

use super::reading::{EntryStart, Flaw, LENGTH, Reading, SizeField, Subject};
use crate::inspect::mask::runs::{keys, runs};
use crate::inspect::mask::signs::{Signs, secrets_of_others};
use crate::inspect::matching::evidence::{BIT, Fit, entries_fit};
use crate::protocol::codec::primitive::int32;
use crate::protocol::codec::record_batch::{
    ATTRIBUTES_OFFSET, LOG_OVERHEAD, MAGIC_OFFSET, SIZE_OFFSET, SMALLEST_SIZES, batch_header, entry_start,
};
use crate::protocol::compression::Compression;
use crate::protocol::decode::fragment::{find_entry, has_key_and_value, length_prefix, whole_entries};
use crate::protocol::layout::Catalogue;

/// The numbers of bytes that are cut off an entry: up to its length, after that, up to its magic byte, and after that.
const LACKING: [usize; 4] = [SIZE_OFFSET, LOG_OVERHEAD, MAGIC_OFFSET, MAGIC_OFFSET + 1];
/// The number of bytes from the magic byte to the end of the key's length, in a message of magic 0.
const MAGIC_TO_KEY: usize = 1 + 1 + 4;

/// The evidence from a key and a value that fill their message. That takes three int32 lengths that agree, of the
/// message, the key and the value, and `length_bits` gives such a length up to 30 bits.
const KEY_AND_VALUE: i32 = 88 * BIT;
/// The evidence from each byte of a compressed message. Its value is not weighed as text, while another reading gets up
/// to 2.75 bits for each of these bytes from `letter`.
const COMPRESSED_BYTE: i32 = 3 * BIT;
/// The maximum number of such bytes that count, since the scorer limits the letters of a text too.
const MAX_COMPRESSED: usize = 256;
/// The evidence from a batch that is as long as it says. It stands for the two timestamps of its header, to each of
/// which `number_bits` would give 34 bits in a message.
const WHOLE_BATCH: i32 = 64 * BIT;
/// The evidence against other data around entries. Their place is not explained, so it costs about what `length_bits`
/// gives the int32 length of a short field, which would explain it.
const AMONG: i32 = 22 * BIT;
/// The evidence against each byte that is made up for an entry without its beginning. These are mostly an offset of 0
/// and an epoch of -1, for which `number_bits` gives a little over 7 bits per byte, so this takes that back.
const MADE_UP_BYTE: i32 = 7 * BIT;
/// The evidence without zeros that a batch needs beyond a significant fit, if neither its checksum nor its length
/// confirms it. It is that of a few likely numbers, like `FEW_VALUES` in `reading`.
const MIN_STRUCTURE: i32 = 28 * BIT;

impl EntryStart {
    /// The entries in an input, from the first byte of the first one. If that is lacking, its offset becomes 0 and its
    /// leader epoch -1.
    pub(super) fn entries(self, input: &[u8]) -> Cow<'_, [u8]> {
        match self {
            EntryStart::First => Cow::Borrowed(input),
            EntryStart::AfterLength(at) | EntryStart::Among(at) => Cow::Borrowed(&input[at..]),
            EntryStart::Before(lacking) => {
                let length = (input.len() + lacking).saturating_sub(LOG_OVERHEAD) as u32;
                let start = [&[0; SIZE_OFFSET][..], &length.to_be_bytes(), &[0xff; 4], &[2]].concat();
                Cow::Owned([&start[..lacking], input].concat())
            }
        }
    }
}

/// The places at which an entry seems to begin. This takes little time compared with weighing it.
pub(super) fn starts(input: &[u8]) -> Vec<EntryStart> {
    let mut starts = vec![EntryStart::First];
    if let Some((_, len)) = length_prefix(input) {
        starts.push(EntryStart::AfterLength(len));
    } else if is_cut_after_length(input) {
        starts.push(EntryStart::AfterLength(4));
    }
    starts.extend(LACKING.map(EntryStart::Before));
    starts.retain(|start| has_shape(&start.entries(input), *start));
    if let Some(at @ 1..) = find_entry(input)
        && !starts.contains(&EntryStart::AfterLength(at))
    {
        starts.push(EntryStart::Among(at));
    }
    starts
}

/// Whether the input begins with the int32 length of a records field that it lacks the end of.
fn is_cut_after_length(input: &[u8]) -> bool {
    let Ok((rest, size)) = int32(input) else { return false };
    let Ok((_, (_, length))) = entry_start(rest) else { return false };
    i64::from(size) > rest.len() as i64 && i64::from(size) >= i64::from(length) + LOG_OVERHEAD as i64
}

/// Whether bytes begin with an offset, a length, a magic byte and attributes that an entry can have.
fn has_shape(bytes: &[u8], start: EntryStart) -> bool {
    let Ok((_, (offset, length))) = entry_start(bytes) else { return false };
    let attributes = match bytes.get(MAGIC_OFFSET..) {
        Some([0 | 1, attributes, ..]) => *attributes >> 4,
        Some([2, ..]) => bytes.get(ATTRIBUTES_OFFSET).copied().unwrap_or(0),
        _ => return false,
    };
    let least = SMALLEST_SIZES[usize::from(bytes[MAGIC_OFFSET])];
    if offset < -1 || i64::from(length) < i64::from(least) || attributes != 0 {
        return false;
    }
    bytes[MAGIC_OFFSET] == 2 || has_own_length(start) || has_key_and_value(bytes)
}

/// Whether the length of the first entry is in the input. One that was made up confirms nothing.
fn has_own_length(start: EntryStart) -> bool {
    !matches!(start, EntryStart::Before(LOG_OVERHEAD..))
}

/// Weighs the entries from the [`starts`] of an input.
pub(super) fn readings(catalogue: &Catalogue, input: &[u8], starts: &[EntryStart]) -> Vec<Reading> {
    let mut found: Vec<Reading> = Vec::new();
    for start in starts {
        // An entry among other bytes can be inside another one, if that is hardly compressed.
        if !matches!(start, EntryStart::Among(_)) || !found.iter().any(|reading| reading.is_credible) {
            found.extend(reading(catalogue, input, *start));
        }
    }
    found.retain(|reading| {
        reading.fit.is_verified || !reading.is_credible || !is_frame_with_secret(catalogue, reading, input)
    });
    found
}

/// A frame with a wrong header can pass for an entry without its beginning. A config, a token or a key speaks against that.
fn is_frame_with_secret(catalogue: &Catalogue, reading: &Reading, input: &[u8]) -> bool {
    let Subject::Entries(start @ EntryStart::Before(_)) = reading.subject else { return false };
    let signs = Signs::of(input, std::slice::from_ref(&(0..input.len())));
    let has_any = || {
        signs.first_certain.or(signs.first_likely).is_some()
            || !keys(input, 0..input.len()).is_empty()
            || !secrets_of_others(catalogue, input, i32::MIN).is_empty()
    };
    match start.entries(input)[MAGIC_OFFSET..] {
        // The magic byte and the attributes are those of a small correlation id, or an error code of 0.
        [0, 0, ..] => has_any(),
        // Only the size of a frame and one byte say that this is a batch.
        [2, ..] => !has_values(reading.fit) && (has_any() || has_text_as_time(&start.entries(input))),
        // Other entries can be compressed, and are then as random as a key.
        _ => signs.first_certain.is_some(),
    }
}

/// Whether the header of a batch has text where a timestamp belongs. The summary of a segment would show it as a number.
fn has_text_as_time(batch: &[u8]) -> bool {
    let is_text = |time: i64| !runs(&time.to_be_bytes(), 0..size_of::<i64>()).is_empty();
    batch_header(batch)
        .is_ok_and(|(_, header)| is_text(header.base_timestamp) || is_text(header.max_timestamp))
}

/// Whether the values of a batch confirm it, such as its timestamps.
fn has_values(fit: Fit) -> bool {
    Fit { structure: fit.structure - MIN_STRUCTURE, ..fit }.is_significant()
}

fn reading(catalogue: &Catalogue, input: &[u8], start: EntryStart) -> Option<Reading> {
    let all = start.entries(input);
    let whole = whole_entries(&all);
    let bytes = if let EntryStart::Among(_) = start { &all[..whole] } else { &all };
    let mut fit = entries_fit(catalogue, bytes)?;
    let is_old = bytes[MAGIC_OFFSET] < 2;
    // Hardly any message has an empty key. With one, it has the layout of a SyncGroup response without an error.
    let has_content = bytes[MAGIC_OFFSET..].iter().take(MAGIC_TO_KEY).any(|byte| *byte != 0);
    let is_filled = is_old && has_content && has_key_and_value(bytes);
    // The magic byte is the only sign of a batch without a valid checksum, so it must not be made up.
    let has_magic = !matches!(start, EntryStart::Before(MAGIC_OFFSET..));
    let is_batch = !is_old && (has_values(fit) || has_own_length(start) && whole == bytes.len());
    let is_credible = fit.is_verified || has_magic && (is_filled || is_batch);
    // Entries among other bytes must not outweigh a body that has the same entries, and explains those bytes too.
    if is_filled && !matches!(start, EntryStart::Among(_)) {
        fit.evidence += KEY_AND_VALUE;
        if Compression::of(bytes[MAGIC_OFFSET + 1].into()) != Compression::None {
            fit.evidence += bytes.len().min(MAX_COMPRESSED) as i32 * COMPRESSED_BYTE;
        }
    } else if !is_old && whole > 0 {
        fit.evidence += WHOLE_BATCH;
    }
    let around = match start {
        EntryStart::First => 0,
        EntryStart::AfterLength(len) => len as i32 * LENGTH,
        EntryStart::Among(_) => -AMONG,
        EntryStart::Before(lacking) => -(lacking as i32) * MADE_UP_BYTE,
    };
    let flaw = match bytes.len() - whole {
        0 if fit.is_verified => Flaw::None,
        0 => Flaw::Inside,
        // The length of the entry says that it is cut.
        _ => Flaw::Cut,
    };
    let reading = Reading::new(Subject::Entries(start), SizeField::Missing, flaw, fit).plus(around);
    Some(Reading { is_credible, ..reading })
}

//! Detects segments by their content. A false positive is worse than a miss, so several properties must
//! match.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use super::facts::EntryFacts;
use super::segment::MAX_BATCH_LENGTH;
use crate::protocol::codec::primitive::uint32;
use crate::protocol::codec::record_batch::*;
use crate::protocol::decode::fragment::{find_entry, whole_entries};
use crate::protocol::decode::frame::MIN_REQUEST_SIZE;

/// The number of bytes at the start of an input that [`is_segment`] examines.
pub const HEAD: usize = 1 << 16;

/// Whether bytes begin with a batch or message and cannot be the start of a frame. The first [`HEAD`] bytes
/// are sufficient.
pub fn is_segment(head: &[u8]) -> bool {
    let Some((facts, _)) = plausible_entry(head) else { return is_of_redpanda(head) };
    // The upper half of the base offset is at the position of a frame's size field. A value of zero is not a
    // valid size.
    let is_no_frame = facts.base_offset >> 32 < i64::from(MIN_REQUEST_SIZE);
    is_no_frame && facts.magic == 2 || has_valid_checksum(head) == Some(true)
}

/// The offset of the entry within which some entries end, unless it looks complete apart from its length.
pub fn cut_entry(bytes: &[u8]) -> Option<usize> {
    let at = whole_entries(bytes);
    let rest = &bytes[at..];
    if rest.len() < RECORD_BATCH_OVERHEAD {
        let is_padding = rest.len() >= LOG_OVERHEAD && rest.iter().all(|byte| *byte == 0);
        return (!rest.is_empty() && !is_padding).then_some(at);
    }
    // A checksum of 0 is from a batch that was written by hand.
    let is_complete = batch_header(rest)
        .is_ok_and(|(_, batch)| [0, crc32c::crc32c(&rest[ATTRIBUTES_OFFSET..])].contains(&batch.crc));
    (entry_size(rest)? > rest.len() && !is_complete && find_entry(rest).is_none()).then_some(at)
}

/// Whether bytes are the first fields of a batch, and too few for [`is_segment`].
pub fn is_start_of_batch(bytes: &[u8]) -> bool {
    let lengths = SMALLEST_SIZES[2]..=MAX_BATCH_LENGTH;
    let has_length =
        entry_start(bytes).is_ok_and(|(_, (_, length))| lengths.contains(&length.cast_unsigned()));
    (MAGIC_OFFSET..RECORD_BATCH_OVERHEAD).contains(&bytes.len())
        && bytes.starts_with(&[0; 4])
        && has_length
        && bytes.get(MAGIC_OFFSET).map_or(bytes[LOG_OVERHEAD..].starts_with(&[0; 2]), |magic| *magic == 2)
}

/// The size of the batch or message at the start of `head`, if Kafka could have written its fixed fields.
pub(crate) fn entry_size(head: &[u8]) -> Option<usize> {
    plausible_entry(head).map(|(_, size)| size)
}

/// The fixed fields and the size of the entry at the start of `head`, if Kafka could have written these fields.
pub(super) fn plausible_entry(head: &[u8]) -> Option<(EntryFacts, usize)> {
    let (_, (offset, length)) = entry_start(head).ok()?;
    let least = *SMALLEST_SIZES.get(usize::from(*head.get(MAGIC_OFFSET)?))?;
    if offset < 0 || !(least..=MAX_BATCH_LENGTH).contains(&length.cast_unsigned()) {
        return None;
    }
    let facts = EntryFacts::of(head)?;
    let is_likely = match batch_header(head) {
        // A batch has no epoch below -1, no attributes that Kafka never sets, and no more records than offsets.
        Ok((_, batch)) => {
            batch.partition_leader_epoch >= -1
                && batch.attributes & !0x7f == 0
                && batch.last_offset_delta >= 0
                && (0..=batch.last_offset_delta.saturating_add(1)).contains(&batch.record_count)
        }
        Err(_) => facts.attributes & !0x0f == 0,
    };
    (is_likely && facts.codec() <= 4).then_some((facts, LOG_OVERHEAD + length as usize))
}

/// Whether bytes begin with a batch as Redpanda stores it: a little-endian header that starts with its own checksum.
pub fn is_of_redpanda(head: &[u8]) -> bool {
    let header = head.get(..RECORD_BATCH_OVERHEAD).and_then(|header| uint32(header).ok());
    header.is_some_and(|(covered, crc)| crc.swap_bytes() == crc32c::crc32c(covered))
}

/// Whether a directory has a segment of Redpanda, which keeps these in `NAMESPACE/TOPIC/PARTITION_REVISION`.
pub fn has_redpanda_segment(folder: &Path) -> bool {
    const MAX_DEPTH: usize = 4;
    /// The directory may be any other, and large.
    const MAX_ENTRIES: usize = 10_000;
    let mut open = vec![(folder.to_owned(), 0)];
    for _ in 0..MAX_ENTRIES {
        let Some((path, depth)) = open.pop() else { break };
        if path.is_file() && path.extension().is_some_and(|extension| extension == "log") {
            let mut head = [0; RECORD_BATCH_OVERHEAD];
            if File::open(&path).and_then(|mut file| file.read_exact(&mut head)).is_ok()
                && is_of_redpanda(&head)
            {
                return true;
            }
        } else if depth <= MAX_DEPTH
            && let Ok(entries) = path.read_dir()
        {
            open.extend(entries.flatten().take(MAX_ENTRIES).map(|entry| (entry.path(), depth + 1)));
        }
    }
    false
}

//! Replacing the keys, values and headers of records. All lengths, offsets and timestamps stay.

use super::{FILLER, UNFINISHED};
use crate::protocol::codec::primitive::{parsed, varlong};
use crate::protocol::codec::{legacy_message, record, record_batch as batch};
use crate::protocol::compression::{Codec, Compression, DecompressError};
use crate::support::budget::{Budget, Share};

/// The number of attempts to compress records to the same length.
const ATTEMPTS: usize = 12;
/// The first contents of a compressed batch can begin with the last of these letters, to adjust its compressed size.
const NOISE: &[u8; ATTEMPTS - 1] = b"lkjihgfedcb";
/// Shorter contents get no noise, since they could not be told from real ones.
const MIN_NOISY: usize = 3;

/// Whether a key or a value looks like the filler that replaces it. Equal filler does not mean equal originals.
pub(crate) fn is_filler(content: &[u8]) -> bool {
    let start = content.iter().rposition(|byte| *byte != FILLER).map_or(0, |last| last + 1);
    if start < content.len() {
        NOISE.ends_with(&content[..start])
    } else {
        start >= MIN_NOISY && NOISE.windows(start).any(|noise| noise == content)
    }
}

/// Writes a record batch or a message (magic 0 and 1) to `out`, which has the same length and consists of
/// zeros. Returns `false` if its records stay zero.
pub(super) fn entry(bytes: &[u8], out: &mut [u8], budget: &Budget) -> bool {
    any_entry(bytes, out, &mut 0, Some(budget))
}

/// The length of the header of a compressed batch or message that has a valid checksum.
pub(super) fn compressed_header_len(bytes: &[u8]) -> Option<usize> {
    let (attributes, head) = match parsed(batch::batch_header(bytes)) {
        Some(header) => (header.attributes, batch::RECORD_BATCH_OVERHEAD),
        None => {
            (parsed(legacy_message::message(bytes))?.header.attributes.into(), batch::MESSAGE_KEY_OFFSET_V0)
        }
    };
    let is_compressed = matches!(Compression::of(attributes), Compression::With(_));
    (is_compressed && batch::has_valid_checksum(bytes)?).then_some(head)
}

/// The first contents get `noise` bytes of [`NOISE`]. Without a budget, the entry must not be compressed.
fn any_entry(bytes: &[u8], out: &mut [u8], noise: &mut usize, budget: Option<&Budget>) -> bool {
    let (crc_at, head) = match bytes.get(batch::MAGIC_OFFSET) {
        Some(0) => (batch::MESSAGE_CRC_OFFSET, batch::MESSAGE_KEY_OFFSET_V0),
        Some(1) => (batch::MESSAGE_CRC_OFFSET, batch::MESSAGE_KEY_OFFSET_V1),
        Some(2) => (batch::CRC_OFFSET, batch::RECORD_BATCH_OVERHEAD),
        _ => return false,
    };
    let copied = head.min(bytes.len());
    out[..copied].copy_from_slice(&bytes[..copied]);
    let Some(is_valid) = batch::has_valid_checksum(bytes) else {
        // The last batch of a response can be truncated. Some clients use its whole records, so those keep their layout.
        if let Some(header) = parsed(batch::batch_header(bytes))
            && matches!(Compression::of(header.attributes), Compression::None)
        {
            let mut rest = &bytes[head..];
            while let Ok((after, _)) = record::record(rest) {
                rest = after;
            }
            let whole = head..bytes.len() - rest.len();
            let is_control = header.attributes & batch::CONTROL_FLAG_MASK != 0;
            if records(&bytes[whole.clone()], &mut out[whole], noise, is_control).is_none() {
                out[head..].fill(0);
            } else {
                truncated_record(rest, same_place(rest, bytes, out));
            }
        }
        return true;
    };
    let header = parsed(batch::batch_header(bytes));
    let replaced = match header {
        _ if !is_valid => None,
        Some(header) => {
            let is_control = header.attributes & batch::CONTROL_FLAG_MASK != 0;
            let replace =
                |from: &[u8], to: &mut [u8], noise: &mut usize| records(from, to, noise, is_control);
            match (Compression::of(header.attributes), budget) {
                (Compression::None, _) => replace(&bytes[head..], &mut out[head..], noise),
                (Compression::With(codec), Some(budget)) => {
                    compressed(codec, &bytes[head..], &mut out[head..], budget, replace)
                }
                _ => None,
            }
        }
        None => message(bytes, out, noise, budget),
    };
    if replaced.is_none() {
        out[head..].fill(0);
    }
    let covered = &out[crc_at + 4..];
    let checksum = if header.is_some() { crc32c::crc32c(covered) } else { crc32fast::hash(covered) };
    // A wrong checksum stays wrong.
    out[crc_at..crc_at + 4].copy_from_slice(&if is_valid { checksum } else { !checksum }.to_be_bytes());
    replaced.is_some()
}

/// Replaces the content of compressed bytes, if the result can be compressed to the same length.
fn compressed(
    codec: Codec,
    from: &[u8],
    to: &mut [u8],
    budget: &Budget,
    replace: impl Fn(&[u8], &mut [u8], &mut usize) -> Option<()>,
) -> Option<()> {
    if from.is_empty() {
        return Some(());
    }
    let mut plain = Vec::new();
    if let Some(error) = codec.decompress(from, budget.limit(Share::Tables) / 3, &mut plain).error {
        if error == DecompressError::TooLarge {
            budget.report("the records of very large batches were left out");
        }
        return None;
    }
    let mut replaced = vec![0; plain.len()];
    for attempt in 0..ATTEMPTS {
        replace(&plain, &mut replaced, &mut { attempt })?;
        if let Some(compressed) = codec.compress_to(&replaced, to.len(), from) {
            to.copy_from_slice(&compressed);
            return Some(());
        }
    }
    None
}

/// Replaces the key and value of a message of magic 0 or 1, or the messages in its value.
fn message(from: &[u8], to: &mut [u8], noise: &mut usize, budget: Option<&Budget>) -> Option<()> {
    let Ok(([], message)) = legacy_message::message(from) else { return None };
    to.copy_from_slice(from);
    for content in [message.key, message.value].into_iter().flatten() {
        fill(same_place(content, from, to), noise);
    }
    match Compression::of(message.header.attributes.into()) {
        Compression::None => Some(()),
        Compression::With(codec) => {
            compressed(codec, message.value?, same_place(message.value?, from, to), budget?, message_set)
        }
        Compression::Unknown(_) => None,
    }
}

fn message_set(from: &[u8], to: &mut [u8], noise: &mut usize) -> Option<()> {
    let mut rest = from;
    while !rest.is_empty() {
        let (after, entry) = batch::entry(rest).ok()?;
        any_entry(entry, same_place(entry, from, to), noise, None).then_some(())?;
        rest = after;
    }
    Some(())
}

/// Replaces the keys, values and headers of the records of a batch. The parser accounts for every other byte.
fn records(from: &[u8], to: &mut [u8], noise: &mut usize, is_control: bool) -> Option<()> {
    to.copy_from_slice(from);
    let mut rest = from;
    while !rest.is_empty() {
        let (after, record) = record::record(rest).ok()?;
        let contents = match (record.key, record.value) {
            (key, value) if !is_control => [key, value],
            // The end marker of a transaction stays, and the type of other control records.
            (Some([0, 0, 0, 0 | 1]), Some([_, _, _, _, _, _])) => [None, None],
            (Some([_, _, _, _]), value) => [None, value],
            _ => return None,
        };
        let headers = record.headers().flat_map(|(key, value)| [Some(key), value]);
        for content in contents.into_iter().chain(headers).flatten() {
            fill(same_place(content, from, to), noise);
        }
        rest = after;
    }
    Some(())
}

/// Writes the start of a record, with its numbers and lengths. Zeros would be a malformed record.
fn truncated_record(from: &[u8], to: &mut [u8]) {
    /// Positions among the varints of a record. From the key on, all but the count of the headers are lengths.
    const KEY: usize = 4;
    const HEADER_COUNT: usize = 6;
    let length = match varlong(from) {
        Ok((rest @ ([] | [0, ..]), length)) if length > rest.len() as i64 => length,
        Err(_) if from.len() < size_of::<i32>() => 0,
        // It is malformed, so its numbers can be text.
        _ => return,
    };
    let mut rest = from;
    for position in 0.. {
        let Ok((after, number)) = varlong(rest) else {
            return same_place(rest, from, to).fill(UNFINISHED);
        };
        if position >= KEY && !(-1..length).contains(&number) {
            return to.fill(0);
        }
        let encoded = &rest[..rest.len() - after.len()];
        same_place(encoded, from, to).copy_from_slice(encoded);
        let is_length = position >= KEY && position != HEADER_COUNT;
        let content;
        (content, rest) =
            after.split_at(if is_length { number.clamp(0, after.len() as i64) as usize } else { 0 });
        same_place(content, from, to).fill(FILLER);
    }
}

/// The bytes of `to` that are where `part` is in `from`.
fn same_place<'t>(part: &[u8], from: &[u8], to: &'t mut [u8]) -> &'t mut [u8] {
    &mut to[nom::Offset::offset(from, part)..][..part.len()]
}

fn fill(content: &mut [u8], noise: &mut usize) {
    content.fill(FILLER);
    let count = if content.len() < MIN_NOISY { 0 } else { content.len().min(*noise) };
    content[..count].copy_from_slice(&NOISE[NOISE.len() - *noise..][..count]);
    *noise -= count;
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A message of magic 1.
    fn message(codec: Option<Codec>, key: &[u8], value: &[u8]) -> Vec<u8> {
        let mut covered = vec![1, codec.map_or(0, Codec::number)];
        covered.extend(1_700_000_000_000_i64.to_be_bytes());
        for bytes in [key, value] {
            covered.extend((bytes.len() as i32).to_be_bytes());
            covered.extend(bytes);
        }
        let mut message = 7_i64.to_be_bytes().to_vec();
        message.extend((covered.len() as u32 + 4).to_be_bytes());
        message.extend(crc32fast::hash(&covered).to_be_bytes());
        message.extend(covered);
        message
    }

    fn scrubbed(bytes: &[u8]) -> (Vec<u8>, u64) {
        let mut out = vec![0; bytes.len()];
        let lost = u64::from(!entry(bytes, &mut out, &Budget::default()));
        (out, lost)
    }

    #[test]
    fn messages_are_replaced_in_compressed_sets_too() {
        let set =
            [message(None, b"secret", b"secret value 1"), message(None, b"", b"secret value 22")].concat();
        let expected =
            [message(None, b"xxxxxx", b"xxxxxxxxxxxxxx"), message(None, b"", b"xxxxxxxxxxxxxxx")].concat();
        assert_eq!(scrubbed(&message(None, b"secret", b"secret value 1")).0, expected[..54]);
        for codec in Codec::ALL {
            let (out, lost) = scrubbed(&message(Some(codec), b"", &codec.compress(&set)));
            assert_eq!(lost, 0, "{codec:?}");
            let mut plain = Vec::new();
            assert!(codec.decompress(&out[34..], 1000, &mut plain).error.is_none(), "{codec:?}");
            assert_eq!(plain.len(), expected.len());
            let has_secret = |bytes: &[u8]| bytes.windows(6).any(|window| window == b"secret");
            assert!(!has_secret(&plain) && !has_secret(&out), "{codec:?}");
            assert_eq!(out[12..16], crc32fast::hash(&out[16..]).to_be_bytes(), "{codec:?}");
        }
    }

    #[test]
    fn damaged_records_become_zeros_and_their_checksum_stays_wrong() {
        let mut bytes = message(None, b"secret", b"secret value");
        bytes[40] ^= 1;
        let (out, lost) = scrubbed(&bytes);
        assert_eq!((lost, &out[..12]), (1, &bytes[..12]));
        assert!(out[26..].iter().all(|byte| *byte == 0));
        assert_ne!(out[12..16], crc32fast::hash(&out[16..]).to_be_bytes());
        let (out, lost) = scrubbed(&bytes[..bytes.len() - 1]);
        assert!(lost == 0 && out[26..].iter().all(|byte| *byte == 0));
    }

    #[test]
    fn filler_is_recognized_with_any_noise() {
        for noise in 0..ATTEMPTS {
            let mut content = *b"customer-123456";
            assert!(!is_filler(&content));
            for len in 1..=content.len() {
                fill(&mut content[..len], &mut { noise });
                assert!(is_filler(&content[..len]), "{noise} {len}");
            }
        }
        assert!(!is_filler(b"") && !is_filler(b"b") && !is_filler(b"tax"));
    }
}

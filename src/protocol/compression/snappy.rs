//! Snappy, in two formats. librdkafka and franz-go write a single raw block. Kafka's own client uses the
//! framing of snappy-java ("xerial"): a magic number of eight bytes, two version numbers, then chunks, each
//! with a length prefix and a block.

use snap::raw::{Decoder, Encoder, decompress_len};

use super::{DecompressError, Oddity, Outcome, Part, PartKind};
use crate::protocol::codec::primitive::uint32;

const MAGIC: &[u8; 8] = b"\x82SNAPPY\0";
/// The size of the magic number, the version and the oldest compatible version.
const HEADER: usize = 16;
/// The chunk size of snappy-java in bytes.
const CHUNK: usize = 32 << 10;
/// The maximum compression ratio. A copy of up to 64 bytes takes up three.
const MAX_RATIO: usize = 64;

pub(super) fn decompress(
    input: &[u8],
    limit: usize,
    out: &mut Vec<u8>,
    outcome: &mut Outcome,
) -> Result<(), DecompressError> {
    // A raw block may start with the same byte, so the whole magic number is required.
    let Some(header) = input.first_chunk::<HEADER>().filter(|_| input.starts_with(MAGIC)) else {
        return block(input, 0, limit, out);
    };
    let parts = &mut outcome.parts;
    parts.push(Part { kind: PartKind::Magic, len: MAGIC.len() });
    parts.push(Part { kind: PartKind::Version, len: 4 });
    parts.push(Part { kind: PartKind::CompatibleVersion, len: 4 });
    if header[8..] != [0, 0, 0, 1, 0, 0, 0, 1] {
        outcome.oddities.push((MAGIC.len(), Oddity::XerialVersion));
    }
    let (mut at, before) = (HEADER, out.len());
    while at < input.len() {
        let length = match uint32(&input[at..]) {
            Ok((_, length)) => length,
            Err(_) if at == HEADER => return Err(DecompressError::Ends),
            // snappy-java takes an incomplete length for the end.
            Err(_) => {
                outcome.pad(input, at);
                break;
            }
        };
        let length = length as usize;
        if length == 0 {
            return Err(DecompressError::Corrupt { at, reason: "a chunk cannot be empty" });
        }
        outcome.parts.push(Part { kind: PartKind::ChunkLength, len: 4 });
        at += 4;
        let Some(chunk) = input[at..].get(..length) else { return Err(DecompressError::Ends) };
        outcome.parts.push(Part { kind: PartKind::Chunk, len: length });
        block(chunk, at, limit - (out.len() - before), out)?;
        at += length;
    }
    Ok(())
}

/// Decompresses the block at an offset of the input.
fn block(input: &[u8], at: usize, limit: usize, out: &mut Vec<u8>) -> Result<(), DecompressError> {
    let corrupt = |_| DecompressError::Corrupt { at, reason: "invalid snappy block" };
    let len = decompress_len(input).map_err(corrupt)?;
    if len > input.len().saturating_mul(MAX_RATIO) {
        return Err(DecompressError::Corrupt { at, reason: "implausible decompressed size" });
    }
    if len > limit {
        return Err(DecompressError::TooLarge);
    }
    let before = out.len();
    out.resize(before + len, 0);
    let result = Decoder::new().decompress(input, &mut out[before..]);
    if result.is_err() {
        out.truncate(before);
    }
    result.map(|_| ()).map_err(corrupt)
}

pub(super) fn compress(input: &[u8]) -> Vec<u8> {
    let mut out = MAGIC.to_vec();
    out.extend([0, 0, 0, 1, 0, 0, 0, 1]);
    for chunk in input.chunks(CHUNK) {
        // A chunk is short enough for a block.
        let block = Encoder::new().compress_vec(chunk).unwrap_or_default();
        out.extend((block.len() as u32).to_be_bytes());
        out.extend(block);
    }
    out
}

/// Compresses to exactly `len` bytes, with the framing of `like`. Some of the first bytes are not compressed,
/// and have longer length fields than necessary.
pub(super) fn compress_to(input: &[u8], len: usize, like: &[u8]) -> Option<Vec<u8>> {
    let mut out = Vec::with_capacity(len);
    if like.starts_with(MAGIC) {
        out.extend(MAGIC);
        out.extend([0, 0, 0, 1, 0, 0, 0, 1]);
        out.extend((len.checked_sub(HEADER + 4)? as u32).to_be_bytes());
    }
    let mut left = input.len();
    while left >= 0x80 {
        out.push(left as u8 | 0x80);
        left >>= 7;
    }
    out.push(left as u8);
    let room = len.checked_sub(out.len())?;
    // References go back at most to the beginning of the compressed part.
    let elements = |from: usize| {
        let mut block = Encoder::new().compress_vec(&input[from..]).unwrap_or_default();
        let length = block.iter().position(|byte| *byte < 0x80).map_or(0, |last| last + 1);
        block.drain(..length);
        block
    };
    let size = |plain: usize| literal_head(plain) + plain + elements(plain).len();
    if size(0) > room {
        return None;
    }
    let (mut plain, mut above) = (0, input.len() + 1);
    while plain + 1 < above {
        let middle = plain.midpoint(above);
        if size(middle) <= room { plain = middle } else { above = middle }
    }
    let mut padding = room - size(plain);
    let mut literals = &input[..plain];
    while !literals.is_empty() {
        // The head of a literal has up to five bytes.
        let is_enough = padding <= 5 - literal_head(literals.len());
        let (literal, rest) = literals.split_at(if is_enough { literals.len() } else { 1 });
        let before = literal_head(literals.len());
        let needed = literal_head(literal.len()) + literal_head(rest.len());
        // Another literal needs another head.
        padding = (padding + before).checked_sub(needed)?;
        let wider = padding.min(5 - literal_head(literal.len()));
        padding -= wider;
        let head = literal_head(literal.len()) + wider;
        let length = (literal.len() - 1) as u32;
        match head {
            1 => out.push((length as u8) << 2),
            _ => {
                out.push((58 + head as u8) << 2);
                out.extend(&length.to_le_bytes()[..head - 1]);
            }
        }
        out.extend(literal);
        literals = rest;
    }
    out.extend(elements(plain));
    (out.len() == len).then_some(out)
}

/// The minimum length of the head of a literal.
fn literal_head(len: usize) -> usize {
    match len {
        0 => 0,
        1..=60 => 1,
        61..=0x100 => 2,
        0x101..=0x1_0000 => 3,
        0x1_0001..=0x100_0000 => 4,
        _ => 5,
    }
}

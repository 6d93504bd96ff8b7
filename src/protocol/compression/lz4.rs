//! LZ4 frames: a header with a checksum, blocks, and an optional checksum of the content.
//!
//! Kafka clients before 0.10 computed the header checksum from the magic number on instead of from the bytes
//! after it (KIP-57). Kafka does not verify the content checksum, so wrong ones can go unnoticed. Both
//! mismatches are reported, but the data is decompressed nevertheless.

use std::io::Write;

use lz4_flex::block::{DecompressError as BlockError, decompress_into, decompress_into_with_dict};
use lz4_flex::frame::{BlockMode, BlockSize, FrameEncoder, FrameInfo};
use twox_hash::XxHash32;

use super::{DecompressError, Oddity, Outcome};

const MAGIC: u32 = 0x184d_2204;
/// The magic numbers of skippable frames, which contain user data after their length.
const SKIPPABLE: std::ops::RangeInclusive<u32> = 0x184d_2a50..=0x184d_2a5f;
/// The bit in a block's length that marks uncompressed blocks.
const UNCOMPRESSED: u32 = 1 << 31;
/// The usual maximum ratio between decompressed and compressed size of a block.
const USUAL_RATIO: usize = 8;
/// The maximum distance of back references in bytes.
const WINDOW: usize = 64 << 10;
/// The refusal of a header whose checksum is not the standard one.
const OTHER_CHECKSUM: &str = "another checksum";

pub(super) fn decompress(
    input: &[u8],
    limit: usize,
    out: &mut Vec<u8>,
    outcome: &mut Outcome,
) -> Result<(), DecompressError> {
    let mut frames = Frames { input, at: 0, limit: out.len() + limit };
    while frames.at < input.len() {
        let (start, len) = (frames.at, out.len());
        match frames.frame(out, outcome) {
            // Kafka stops after the first frame.
            Err(DecompressError::Ends | DecompressError::Corrupt { .. }) if start > 0 && out.len() == len => {
                outcome.pad(input, start);
                break;
            }
            result => result?,
        }
    }
    Ok(())
}

/// A reason why Kafka cannot read LZ4 data that other libraries can.
pub(crate) enum Lz4Refusal {
    /// It refuses this in the header of the first frame.
    Header(&'static str),
    /// It stops at the end of the first frame, which is at this offset.
    SecondFrame(usize),
}

/// Checks the framing of a batch's LZ4 data, without decompressing it. Corrupt data is not reported.
pub(crate) fn lz4_refusal(input: &[u8]) -> Option<Lz4Refusal> {
    let (mut frames, mut outcome) = (Frames { input, at: 0, limit: 0 }, Outcome::default());
    let refuse = |found| Some(Lz4Refusal::Header(found));
    let magic = frames.u32().ok()?;
    if magic != MAGIC {
        return refuse("a skippable frame").filter(|_| SKIPPABLE.contains(&magic));
    }
    let header = match frames.header(0, &mut outcome) {
        Err(DecompressError::Unsupported(found)) => return refuse(found),
        Ok(header) if header.linked => return refuse("linked blocks"),
        Ok(header) if header.has_reserved_bits => return refuse("reserved bits"),
        Ok(_) if !outcome.oddities.is_empty() => return refuse(OTHER_CHECKSUM),
        header => header.ok()?,
    };
    while let length @ 1.. = frames.u32().ok()? {
        frames.take((length & !UNCOMPRESSED) as usize + 4 * usize::from(header.block_checksums)).ok()?;
    }
    frames.take(4 * usize::from(header.content_checksum)).ok()?;
    let end = frames.at;
    let has_more =
        frames.u32().ok()? == MAGIC && frames.header(0, &mut outcome).is_ok() && frames.u32().ok()? != 0;
    has_more.then_some(Lz4Refusal::SecondFrame(end))
}

/// What Kafka refuses in the LZ4 header of a message of magic 0 or 1. It has one reader for all formats, which skips
/// only the header checksum of magic 0 (KIP-57).
pub(crate) fn lz4_refusal_in_message(input: &[u8], magic: i8) -> Option<&'static str> {
    match lz4_refusal(input)? {
        Lz4Refusal::Header(OTHER_CHECKSUM) if magic == 0 => None,
        Lz4Refusal::Header(found) => Some(found),
        Lz4Refusal::SecondFrame(_) => None,
    }
}

/// A position in a sequence of frames.
struct Frames<'i> {
    input: &'i [u8],
    at: usize,
    /// The maximum length of the output.
    limit: usize,
}

/// The header of a frame.
struct Header {
    linked: bool,
    has_reserved_bits: bool,
    block_checksums: bool,
    content_size: Option<u64>,
    content_checksum: bool,
    /// The maximum size of a block.
    max_size: usize,
}

impl<'i> Frames<'i> {
    fn take(&mut self, len: usize) -> Result<&'i [u8], DecompressError> {
        let taken = self.input[self.at..].get(..len).ok_or(DecompressError::Ends)?;
        self.at += len;
        Ok(taken)
    }

    fn u32(&mut self) -> Result<u32, DecompressError> {
        let bytes = self.take(4)?;
        Ok(bytes.iter().rev().fold(0, |number, byte| number << 8 | u32::from(*byte)))
    }

    fn frame(&mut self, out: &mut Vec<u8>, outcome: &mut Outcome) -> Result<(), DecompressError> {
        let start = self.at;
        let magic = self.u32()?;
        if SKIPPABLE.contains(&magic) {
            let len = self.u32()?;
            return self.take(len as usize).map(|_| ());
        }
        if magic != MAGIC {
            return Err(DecompressError::Corrupt { at: start, reason: "not an LZ4 frame" });
        }
        let header = self.header(start, outcome)?;
        let begin = out.len();
        loop {
            let at = self.at;
            let length = self.u32()?;
            if length == 0 {
                break;
            }
            let size = (length & !UNCOMPRESSED) as usize;
            if size > header.max_size {
                return Err(DecompressError::Corrupt {
                    at,
                    reason: "block exceeds the maximum size in the frame header",
                });
            }
            let block = self.take(size)?;
            if header.block_checksums {
                let at = self.at;
                let (stored, computed) = (self.u32()?, XxHash32::oneshot(0, block));
                if stored != computed {
                    outcome.oddities.push((at, Oddity::Lz4Checksum { covers: "block", stored, computed }));
                }
            }
            self.block(block, length & UNCOMPRESSED != 0, &header, begin, out).map_err(|error| {
                error.unwrap_or(DecompressError::Corrupt { at, reason: "invalid LZ4 block" })
            })?;
        }
        let content = &out[begin..];
        if header.content_size.is_some_and(|size| size != content.len() as u64) {
            return Err(DecompressError::Corrupt {
                at: start,
                reason: "content size does not match the frame header",
            });
        }
        if header.content_checksum {
            let at = self.at;
            let (stored, computed) = (self.u32()?, XxHash32::oneshot(0, content));
            if stored != computed {
                outcome.oddities.push((at, Oddity::Lz4Checksum { covers: "content", stored, computed }));
            }
        }
        Ok(())
    }

    fn header(&mut self, start: usize, outcome: &mut Outcome) -> Result<Header, DecompressError> {
        let at = self.at;
        let [flags, sizes] = *self.take(2)? else { return Err(DecompressError::Ends) };
        let has = |bit: u8| flags & bit != 0;
        if flags >> 6 != 1 {
            return Err(DecompressError::Corrupt { at, reason: "unsupported frame version" });
        }
        let max_size = match sizes >> 4 & 7 {
            size @ 4..=7 => 1usize << (2 * size + 8),
            _ => {
                return Err(DecompressError::Corrupt { at: at + 1, reason: "invalid block size" });
            }
        };
        let content_size = if has(8) {
            let bytes = self.take(8)?;
            Some(bytes.iter().rev().fold(0, |number, byte| number << 8 | u64::from(*byte)))
        } else {
            None
        };
        if has(1) {
            return Err(DecompressError::Unsupported("an external dictionary"));
        }
        let checksum = |from: usize| (XxHash32::oneshot(0, &self.input[from..self.at]) >> 8) as u8;
        let (computed, old) = (checksum(at), checksum(start));
        let place = self.at;
        let stored = self.take(1)?[0];
        if stored != computed {
            let oddity = Oddity::Lz4HeaderChecksum { stored, computed, old: stored == old };
            outcome.oddities.push((place, oddity));
        }
        Ok(Header {
            linked: !has(32),
            has_reserved_bits: has(2) || sizes & 0x8f != 0,
            block_checksums: has(16),
            content_size,
            content_checksum: has(4),
            max_size,
        })
    }

    /// Decompresses a block and appends it to `out`. `begin` is the start of the frame's content. An error of
    /// `None` means that the block is invalid.
    fn block(
        &self,
        block: &[u8],
        uncompressed: bool,
        header: &Header,
        begin: usize,
        out: &mut Vec<u8>,
    ) -> Result<(), Option<DecompressError>> {
        let before = out.len();
        if uncompressed {
            if before + block.len() > self.limit {
                return Err(Some(DecompressError::TooLarge));
            }
            out.extend_from_slice(block);
            return Ok(());
        }
        // A byte can represent at most 255 additional ones.
        let max_size = header.max_size.min(block.len().saturating_mul(256));
        let allowed = max_size.min(self.limit - before);
        // The buffer must be zeroed first, and this size is usually sufficient.
        let mut room = allowed.min(block.len().saturating_mul(USUAL_RATIO));
        loop {
            out.resize(before + room, 0);
            let (earlier, place) = out.split_at_mut(before);
            let window = if header.linked { begin.max(before.saturating_sub(WINDOW)) } else { before };
            let result = match &earlier[window..] {
                [] => decompress_into(block, place),
                window => decompress_into_with_dict(block, place, window),
            };
            out.truncate(before + result.as_ref().map_or(0, |len| *len));
            match result {
                Ok(_) => return Ok(()),
                Err(BlockError::OutputTooSmall { .. }) if room < allowed => room = allowed,
                // The block may fit a larger buffer, but that would exceed the limit.
                Err(BlockError::OutputTooSmall { .. }) if room < max_size => {
                    return Err(Some(DecompressError::TooLarge));
                }
                Err(_) => return Err(None),
            }
        }
    }
}

pub(super) fn compress(input: &[u8]) -> Vec<u8> {
    let info = FrameInfo::new().block_size(BlockSize::Max64KB).block_mode(BlockMode::Independent);
    let mut encoder = FrameEncoder::with_frame_info(info, Vec::new());
    // Writing to memory does not fail.
    let written = encoder.write_all(input).is_ok();
    if written { encoder.finish().unwrap_or_default() } else { Vec::new() }
}

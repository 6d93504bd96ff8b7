//! The codecs of record batches and message sets (Kafka's `CompressionType`), each with the framing that
//! Kafka clients use. The decompressed size is limited, regardless of the size that the data states.

mod exact;
mod gzip;
mod lz4;
mod packing;
mod snappy;
#[cfg(test)]
mod tests;
mod zstd;

use std::io::Read;

pub(crate) use lz4::{Lz4Refusal, lz4_refusal, lz4_refusal_in_message};
pub use packing::Packing;

use crate::protocol::codec::record_batch::COMPRESSION_CODEC_MASK;

/// A compression codec.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Codec {
    /// One or more gzip members (RFC 1952).
    Gzip,
    /// Snappy, either a raw block or with the framing of snappy-java.
    Snappy,
    /// LZ4 frames.
    Lz4,
    /// Zstandard frames (RFC 8878), since Kafka 2.1 (KIP-110).
    Zstd,
}

impl Codec {
    /// All codecs, ordered by number. The first number is 1.
    pub const ALL: [Codec; 4] = [Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd];

    /// Returns the codec with this number in the attributes, or `None` if it is unknown.
    pub fn numbered(number: u8) -> Option<Codec> {
        Codec::ALL.get(usize::from(number).checked_sub(1)?).copied()
    }

    /// Its number in the attributes.
    pub fn number(self) -> u8 {
        self as u8 + 1
    }

    /// Its name.
    pub fn name(self) -> &'static str {
        match self {
            Codec::Gzip => "gzip",
            Codec::Snappy => "snappy",
            Codec::Lz4 => "lz4",
            Codec::Zstd => "zstd",
        }
    }

    /// Decompresses `input` and appends at most `limit` bytes to `out`. After an error, `out` contains what
    /// was decompressed before it.
    pub(crate) fn decompress(self, input: &[u8], limit: usize, out: &mut Vec<u8>) -> Outcome {
        let mut outcome = Outcome::default();
        let before = out.len();
        let mut result = self.decompress_in_steps(usize::MAX, input, limit, out, &mut outcome);
        if matches!(
            (self, result),
            (Codec::Gzip | Codec::Zstd, Err(DecompressError::Corrupt { .. } | DecompressError::Ends))
        ) {
            // The output of the step that fails is lost. Repeating with short steps of constant length
            // recovers most of it, and always the same amount.
            out.truncate(before);
            result = self.decompress_in_steps(SHORT_STEP, input, limit, out, &mut outcome);
        }
        outcome.error = result.err();
        outcome
    }

    fn decompress_in_steps(
        self,
        step: usize,
        input: &[u8],
        limit: usize,
        out: &mut Vec<u8>,
        outcome: &mut Outcome,
    ) -> Result<(), DecompressError> {
        match self {
            Codec::Gzip => gzip::decompress(input, step, limit, out, outcome),
            Codec::Snappy => snappy::decompress(input, limit, out, outcome),
            Codec::Lz4 => lz4::decompress(input, limit, out, outcome),
            Codec::Zstd => zstd::decompress(input, step, limit, out),
        }
    }

    /// Compresses bytes in one piece, like Kafka's own client.
    pub fn compress(self, input: &[u8]) -> Vec<u8> {
        match self {
            Codec::Gzip => gzip::compress(input),
            Codec::Snappy => snappy::compress(input),
            Codec::Lz4 => lz4::compress(input),
            Codec::Zstd => zstd::compress(input),
        }
    }
}

/// The compression according to the attributes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Compression {
    /// Not compressed.
    None,
    /// Compressed with a known codec.
    With(Codec),
    /// Compressed with an unknown codec of this number.
    Unknown(u8),
}

impl Compression {
    /// Reads the compression from the attributes.
    pub fn of(attributes: i16) -> Compression {
        match (attributes & COMPRESSION_CODEC_MASK) as u8 {
            0 => Compression::None,
            number => Codec::numbered(number).map_or(Compression::Unknown(number), Compression::With),
        }
    }
}

/// The result of decompression, apart from the output.
#[derive(Default, Debug)]
pub struct Outcome {
    /// The parts of the framing, if it is shown; otherwise empty.
    pub(crate) parts: Vec<Part>,
    /// Irregularities that did not prevent decompression, with their offsets in the input.
    pub oddities: Vec<(usize, Oddity)>,
    /// The error that ended decompression early, if any.
    pub error: Option<DecompressError>,
}

impl Outcome {
    /// The number of bytes after the compressed data that Kafka ignores, if there are any.
    pub(crate) fn padding(&self) -> Option<usize> {
        match self.oddities.last() {
            Some((_, Oddity::Padding { bytes })) => Some(*bytes),
            _ => None,
        }
    }

    /// The outcome for input that is known to be cut off. What looks like padding is then the start of more data.
    pub(crate) fn cut_off(mut self) -> Outcome {
        if self.padding().is_some() {
            self.oddities.pop();
            self.error = Some(DecompressError::Ends);
        }
        self
    }

    /// Notes that the input is ignored from an offset on.
    fn pad(&mut self, input: &[u8], at: usize) {
        self.oddities.push((at, Oddity::Padding { bytes: input.len() - at }));
    }
}

/// A part of snappy-java's framing.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum PartKind {
    /// The magic number (8 bytes).
    Magic,
    /// The version, an int32.
    Version,
    /// The oldest compatible version, an int32.
    CompatibleVersion,
    /// The length of a chunk, an int32.
    ChunkLength,
    /// A chunk.
    Chunk,
}

/// A part of a framing and its length.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Part {
    /// The kind of part.
    pub kind: PartKind,
    /// The length in bytes.
    pub len: usize,
}

/// An irregularity in compressed bytes that does not prevent decompression.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Oddity {
    /// Bytes after the compressed data, which Kafka ignores.
    Padding {
        /// Their number.
        bytes: usize,
    },
    /// Unusual version numbers in snappy-java's framing.
    XerialVersion,
    /// The header checksum of an LZ4 frame does not match.
    Lz4HeaderChecksum {
        /// The stored checksum.
        stored: u8,
        /// The computed checksum.
        computed: u8,
        /// Whether the stored value is the incorrect checksum that Kafka clients before 0.10 wrote (KIP-57).
        old: bool,
    },
    /// The block or content checksum of an LZ4 frame does not match.
    Lz4Checksum {
        /// The part that it covers: `block` or `content`.
        covers: &'static str,
        /// The stored checksum.
        stored: u32,
        /// The computed checksum.
        computed: u32,
    },
}

/// The error that ended decompression early.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DecompressError {
    /// The output would exceed the limit.
    TooLarge,
    /// The data needs a feature that this program does not support.
    Unsupported(&'static str),
    /// The input is truncated.
    Ends,
    /// The input is corrupt.
    Corrupt {
        /// The offset of the error in the input.
        at: usize,
        /// A description of the error.
        reason: &'static str,
    },
}

/// The output size of a step when decompressing corrupt input, in bytes.
const SHORT_STEP: usize = 64;
/// The minimum growth of the output in bytes.
const GROWTH: usize = 4 << 10;

/// Reads all data into `out` up to a limit, in steps of a maximum length.
fn read_up_to(
    mut source: impl Read,
    step: usize,
    limit: usize,
    out: &mut Vec<u8>,
) -> std::io::Result<Result<(), DecompressError>> {
    // One byte beyond the limit shows that it is exceeded.
    let (before, max_len) = (out.len(), out.len() + limit + 1);
    let mut len = before;
    let result = loop {
        if len == max_len {
            break Ok(Err(DecompressError::TooLarge));
        }
        if len == out.len() {
            // Double the length, but do not exceed what can be needed. A reused buffer may have a much larger
            // capacity, and filling it with zeros would take longer than decompression.
            let more = (len - before).max(GROWTH).min(max_len - len);
            out.reserve_exact(more);
            out.resize(len + more, 0);
        }
        let end = out.len().min(len.saturating_add(step));
        match source.read(&mut out[len..end]) {
            Ok(0) => break Ok(Ok(())),
            Ok(read) => len += read,
            Err(error) if error.kind() == std::io::ErrorKind::Interrupted => {}
            Err(error) => break Err(error),
        }
    };
    out.truncate(len);
    result
}

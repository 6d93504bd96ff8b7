//! The forms in which senders compress records: Kafka's, and the ones that libraries offer next to them.

use std::io::Read;

use super::{Codec, DecompressError, lz4_refusal, read_up_to};

/// The maximum ratio of an LZ4 block.
const LZ4_RATIO: usize = 255;

/// A format of compressed data.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Packing {
    /// One that Kafka reads.
    Kafka(Codec),
    /// Deflate with the header and trailer of zlib (RFC 1950).
    Zlib,
    /// Deflate alone (RFC 1951).
    Deflate,
    /// An LZ4 block without a frame.
    Lz4Block,
    /// LZ4 frames with an option or a header checksum that Kafka refuses in a batch, or more than one.
    Lz4Refused,
    /// The framing that snappy's own specification describes.
    SnappyStream,
}

impl Packing {
    pub(crate) const ALL: [Packing; 9] = [
        Packing::Kafka(Codec::Gzip),
        Packing::Kafka(Codec::Snappy),
        Packing::Kafka(Codec::Lz4),
        Packing::Kafka(Codec::Zstd),
        Packing::Zlib,
        Packing::Deflate,
        Packing::Lz4Block,
        Packing::Lz4Refused,
        Packing::SnappyStream,
    ];

    /// The codec of Kafka that has the same algorithm.
    pub(crate) fn codec(self) -> Codec {
        match self {
            Packing::Kafka(codec) => codec,
            Packing::Zlib | Packing::Deflate => Codec::Gzip,
            Packing::Lz4Block | Packing::Lz4Refused => Codec::Lz4,
            Packing::SnappyStream => Codec::Snappy,
        }
    }

    /// What data in this format is called.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Packing::Kafka(Codec::Gzip) => "gzip data",
            Packing::Kafka(Codec::Snappy) => "snappy data",
            Packing::Kafka(Codec::Lz4) => "an LZ4 frame",
            Packing::Kafka(Codec::Zstd) => "zstd data",
            Packing::Zlib => "a zlib stream",
            Packing::Deflate => "deflate data without a gzip header",
            Packing::Lz4Block => "an LZ4 block without a frame",
            Packing::Lz4Refused => "LZ4 frames that Kafka does not read",
            Packing::SnappyStream => "a framed snappy stream (sNaPpY)",
        }
    }

    /// Decompresses all of `input` into at most `limit` bytes of `out`, which must be empty.
    pub(crate) fn unpack(self, input: &[u8], limit: usize, out: &mut Vec<u8>) -> Result<(), DecompressError> {
        let corrupt = DecompressError::Corrupt { at: 0, reason: "not in this format" };
        let mut rest = input;
        let mut read =
            |source: &mut dyn Read| read_up_to(source, usize::MAX, limit, out).map_err(|_| corrupt)?;
        match self {
            Packing::Lz4Refused if lz4_refusal(input).is_none() => return Err(corrupt),
            Packing::Kafka(_) | Packing::Lz4Refused => {
                return self.codec().decompress(input, limit, out).error.map_or(Ok(()), Err);
            }
            Packing::Zlib => read(&mut flate2::bufread::ZlibDecoder::new(&mut rest))?,
            Packing::Deflate => read(&mut flate2::bufread::DeflateDecoder::new(&mut rest))?,
            Packing::SnappyStream => read(&mut snap::read::FrameDecoder::new(&mut rest))?,
            Packing::Lz4Block => {
                // A block does not state its size.
                let size = input.len().saturating_mul(LZ4_RATIO).min(limit);
                *out = lz4_flex::block::decompress(input, size).map_err(|_| corrupt)?;
                return Ok(());
            }
        }
        if rest.is_empty() { Ok(()) } else { Err(corrupt) }
    }
}

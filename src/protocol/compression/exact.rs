//! Compression to a given length, for data that replaces other data in place.

use std::io::Write;

use flate2::Compression;
use flate2::write::GzEncoder;

use super::{Codec, snappy};

/// The magic number of a skippable frame, which LZ4 and Zstandard have in common.
const SKIPPABLE: [u8; 4] = 0x184d_2a50_u32.to_le_bytes();
/// The length of a skippable frame without content.
const SKIPPABLE_HEAD: usize = 8;

impl Codec {
    /// Compresses bytes to exactly `len` bytes. `like` is compressed data whose framing to use. Returns
    /// `None` if the result would be longer, or cannot be padded to the length.
    pub fn compress_to(self, input: &[u8], len: usize, like: &[u8]) -> Option<Vec<u8>> {
        match self {
            Codec::Gzip => gzip(input, len),
            Codec::Snappy => snappy::compress_to(input, len, like),
            Codec::Lz4 => with_skippable_frame(self.compress(input), len),
            Codec::Zstd => {
                // A stream of unknown length would get tables of 80 MB at the highest level.
                let mut results =
                    [3, 19].into_iter().filter_map(|level| zstd::bulk::compress(input, level).ok());
                results.find_map(|compressed| with_skippable_frame(compressed, len))
            }
        }
    }
}

/// Pads the header with a comment, and adds empty members if that is not enough.
fn gzip(input: &[u8], len: usize) -> Option<Vec<u8>> {
    /// The length of added members. Comments have up to 65535 bytes.
    const MEMBER: usize = 60_000;
    const HEADER: usize = 10;
    const FCOMMENT: u8 = 1 << 4;
    let compress = |input: &[u8]| {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::best());
        encoder.write_all(input).and_then(|()| encoder.finish()).ok()
    };
    let pad = |mut member: Vec<u8>, len: usize| {
        if let padding @ 1.. = len - member.len() {
            member[3] |= FCOMMENT;
            // A zero byte ends the comment.
            member.splice(HEADER..HEADER, std::iter::repeat_n(b' ', padding - 1).chain([0]));
        }
        member
    };
    let first = compress(input)?;
    let added = len.checked_sub(first.len())? / MEMBER;
    let mut out = pad(first, len - added * MEMBER);
    if added > 0 {
        out.extend(pad(compress(&[])?, MEMBER).repeat(added));
    }
    Some(out)
}

fn with_skippable_frame(mut compressed: Vec<u8>, len: usize) -> Option<Vec<u8>> {
    let padding = len.checked_sub(compressed.len())?;
    if padding > 0 {
        let content = padding.checked_sub(SKIPPABLE_HEAD)?;
        compressed.extend(SKIPPABLE);
        compressed.extend((content as u32).to_le_bytes());
        compressed.resize(len, 0);
    }
    Some(compressed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn data_is_padded_to_any_length() {
        let input: Vec<u8> = (0..2000_u32).flat_map(|number| (number / 7 * 31).to_be_bytes()).collect();
        let raw = snap::raw::Encoder::new().compress_vec(&input).unwrap();
        for codec in Codec::ALL {
            let shortest = codec.compress(&input);
            let likes =
                if codec == Codec::Snappy { vec![shortest.clone(), raw.clone()] } else { vec![vec![]] };
            for like in likes {
                let mut found = 0;
                for more in (0..20).chain([300, 70_000]) {
                    let len = shortest.len() + more;
                    let Some(compressed) = codec.compress_to(&input, len, &like) else { continue };
                    found += 1;
                    let mut out = Vec::new();
                    let outcome = codec.decompress(&compressed, 1 << 20, &mut out);
                    assert_eq!((compressed.len(), outcome.error), (len, None), "{codec:?} {more}");
                    assert!(out == input && outcome.oddities.is_empty(), "{codec:?} {more}");
                }
                assert!(found >= 11, "{codec:?} {found}");
                assert_eq!(codec.compress_to(&input, 20, &like), None, "{codec:?}");
            }
        }
    }
}

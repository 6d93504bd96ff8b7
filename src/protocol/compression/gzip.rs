//! Gzip with any number of members. Like Java, it ignores what follows them.

use std::io::{ErrorKind, Write};

use flate2::Compression;
use flate2::bufread::GzDecoder;
use flate2::write::GzEncoder;

use super::{DecompressError, Outcome, read_up_to};

pub(super) fn decompress(
    input: &[u8],
    step: usize,
    limit: usize,
    out: &mut Vec<u8>,
    outcome: &mut Outcome,
) -> Result<(), DecompressError> {
    let (mut rest, before) = (input, out.len());
    while !rest.is_empty() {
        let start = input.len() - rest.len();
        let mut decoder = GzDecoder::new(rest);
        if start > 0 && (decoder.header().is_none() || decoder.get_ref().is_empty()) {
            outcome.pad(input, start);
            break;
        }
        match read_up_to(&mut decoder, step, limit - (out.len() - before), out) {
            Ok(result) => result?,
            Err(error) if error.kind() == ErrorKind::UnexpectedEof => return Err(DecompressError::Ends),
            Err(error) => {
                let at = input.len() - decoder.get_ref().len();
                let (at, reason) = match error.to_string() {
                    text if text.contains("header") => (start, "not a gzip header"),
                    text if text.contains("checksum") => (at, "CRC-32 or length mismatch at the end"),
                    _ => (at, "invalid deflate data"),
                };
                return Err(DecompressError::Corrupt { at, reason });
            }
        }
        rest = decoder.into_inner();
    }
    Ok(())
}

pub(super) fn compress(input: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
    // Writing to memory does not fail.
    let written = encoder.write_all(input).and_then(|()| encoder.finish());
    written.unwrap_or_default()
}

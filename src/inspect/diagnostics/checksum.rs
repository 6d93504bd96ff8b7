//! The cause of a wrong checksum, as text.

use crate::protocol::codec::record_batch::{
    COMPRESSION_CODEC_MASK, CONTROL_FLAG_MASK, DELETE_HORIZON_FLAG_MASK, TIMESTAMP_TYPE_MASK,
    TRANSACTIONAL_FLAG_MASK,
};
use crate::protocol::layout::LayoutId;
use crate::protocol::tree::{ChecksumCause, Crc, Tree};
use crate::support::text::bytes_counted;

const STALE: &str = "changed after the checksum was calculated";

/// The clause after the stored and the computed checksum.
pub(crate) fn cause_text(cause: Option<ChecksumCause>) -> String {
    match cause {
        None => "the data was modified or damaged".to_owned(),
        Some(ChecksumCause::Unset) => "the checksum was never filled in".to_owned(),
        Some(ChecksumCause::LittleEndian) => "it is little-endian, but must be big-endian".to_owned(),
        Some(ChecksumCause::Inverted) => {
            "its bits are inverted: the final XOR of the CRC is missing".to_owned()
        }
        Some(ChecksumCause::Calculation { used, needed, extra, short }) => {
            calculation([used, needed], extra, short)
        }
        Some(ChecksumCause::Attributes { was, now }) => {
            format!("it matches attributes {was}: {} {STALE}", changed_attribute(was ^ now))
        }
        Some(ChecksumCause::Producer { was }) => {
            format!("it matches producerId, producerEpoch and baseSequence {was}: they were {STALE}")
        }
        Some(ChecksumCause::Field { field, was }) => {
            let name = Tree::new().field(LayoutId::BUILTIN, field).name.clone();
            format!("it matches {name} {was}: that field was {STALE}")
        }
        Some(ChecksumCause::Byte { after }) => {
            format!("one byte, {after} bytes after this offset, was {STALE}")
        }
    }
}

fn calculation([used, needed]: [Crc; 2], extra: i8, short: u32) -> String {
    let name = |crc| if crc == Crc::Ieee { "CRC-32 (IEEE)" } else { "CRC-32C (Castagnoli)" };
    let algorithm =
        (used != needed).then(|| format!("it is a {}, but must be a {}", name(used), name(needed)));
    let error = match (extra, short) {
        (0, 0) => None,
        (0, _) => Some(format!("ends {} too early", bytes_counted(short.into()))),
        (1.., _) => Some(format!("starts {} too early", bytes_counted(extra.unsigned_abs().into()))),
        _ => Some(format!("starts {} too late", bytes_counted(extra.unsigned_abs().into()))),
    };
    let first = if needed == Crc::Ieee { "magic" } else { "attributes" };
    let range = error.map(|error| {
        format!("it covers the wrong range, which {error}: it must cover everything from {first} to the end")
    });
    Vec::from_iter(algorithm.into_iter().chain(range)).join(", and ")
}

/// The subject and verb for these changed bits of the attributes.
fn changed_attribute(bits: i16) -> &'static str {
    match bits {
        TIMESTAMP_TYPE_MASK => "timestampType was",
        TRANSACTIONAL_FLAG_MASK => "isTransactional was",
        CONTROL_FLAG_MASK => "isControl was",
        DELETE_HORIZON_FLAG_MASK => "hasDeleteHorizon was",
        _ if bits & !COMPRESSION_CODEC_MASK == 0 => "compression was",
        _ => "they were",
    }
}

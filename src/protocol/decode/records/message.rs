//! Messages with magic 0 (Kafka 0.8) and 1 (Kafka 0.10, KIP-32). Each is a single record, or contains a
//! compressed message set in its value.

use super::attributes::{self, Compression, attributes};
use super::batch::check;
use super::compressed::compressed;
use super::inside::{self, Prefix};
use super::{Fixed, Format};
use crate::protocol::codec::primitive;
use crate::protocol::codec::record_batch::{MAGIC_OFFSET, SMALLEST_SIZES};
use crate::protocol::compression::Codec;
use crate::protocol::decode::cursor::{Cursor, INT32_LENGTH, Stopped};
use crate::protocol::decode::receiver::Receiver;
use crate::protocol::layout::{Flags, Kind, NodeType, builtin};
use crate::protocol::tree::{DiagnosticKind, Limit};

/// The fields before the attributes. The checksum covers only the last of them.
const BEFORE_ATTRIBUTES: [Fixed; 4] = [
    (Kind::Int, builtin::MESSAGE_OFFSET, 8),
    (Kind::Int, builtin::MESSAGE_SIZE, 4),
    (Kind::Uint, builtin::CRC_32, 4),
    (Kind::Int, builtin::MAGIC, 1),
];

/// The smallest message has magic 0 and neither key nor value.
pub(super) const FORMAT: Format = (builtin::MESSAGE, SMALLEST_SIZES[0]);

/// Decodes a message as far as possible.
pub(super) fn fields<R: Receiver>(cursor: &mut Cursor<'_, R>) -> Result<(), Stopped> {
    let entry = cursor.rest;
    let covered = entry.get(MAGIC_OFFSET..).unwrap_or_default();
    // The magic byte is available, otherwise the format would be unknown.
    let magic = covered.first().copied().unwrap_or(0);
    for (kind, field, len) in BEFORE_ATTRIBUTES {
        let bytes = cursor.fixed(kind, field, len)?;
        if field == builtin::CRC_32 {
            check(cursor, field, entry, bytes, || crc32fast::hash(covered));
        }
    }
    // Magic 0 has no timestamps, and therefore no timestamp type.
    let bits = &attributes::OF_MESSAGE[..if magic == 0 { 1 } else { 2 }];
    let compression = attributes(cursor, builtin::MESSAGE_ATTRIBUTES, 1, bits)?.compression;
    if magic == 1 {
        cursor.fixed(Kind::Int, builtin::MESSAGE_TIMESTAMP, 8)?;
    }
    if compression == Compression::None {
        return inside::key_and_value(cursor, Prefix::Int32);
    }
    cursor.int32_bytes(builtin::KEY)?;
    match compression {
        Compression::None => Ok(()),
        Compression::With(codec) => message_set(cursor, codec, magic),
        Compression::Unknown(codec) => {
            cursor.report(builtin::VALUE, cursor.pos(), DiagnosticKind::Codec { codec });
            cursor.int32_bytes(builtin::VALUE)
        }
    }
}

/// Decodes a value that is a compressed message set.
fn message_set<R: Receiver>(cursor: &mut Cursor<'_, R>, codec: Codec, magic: u8) -> Result<(), Stopped> {
    let length = primitive::int32(cursor.rest).map(|(rest, length)| (rest.len(), usize::try_from(length)));
    let Ok((found, Ok(length @ 1..))) = length else { return cursor.int32_bytes(builtin::VALUE) };
    if length > found && !cursor.is_cut {
        return cursor.int32_bytes(builtin::VALUE);
    }
    if cursor.in_set {
        cursor.report(builtin::VALUE, cursor.pos(), DiagnosticKind::NestedCompression);
        return cursor.int32_bytes(builtin::VALUE);
    }
    cursor.node(NodeType::new(Kind::Payload, Flags::empty(), builtin::VALUE), |cursor| {
        cursor.leaf(INT32_LENGTH, 4);
        let mut value = cursor.sub(length, Limit::Value { length: length as u32 });
        compressed(&mut value, codec, |inner| {
            inner.in_set = true;
            let first = inner.pos();
            while !inner.rest.is_empty() {
                if inner.skip(0, first)?.is_none() {
                    super::entry_of_set(inner, magic);
                }
            }
            Ok(())
        });
        value.undecoded(builtin::BATCH_REST);
    });
    Ok(())
}

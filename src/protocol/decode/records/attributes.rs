//! The attributes of a batch or message: bit fields that determine how the rest is decoded.

pub(super) use crate::protocol::compression::Compression;
use crate::protocol::decode::cursor::{Cursor, Stopped};
use crate::protocol::decode::receiver::Receiver;
use crate::protocol::layout::{Flags, Kind, NodeType, builtin};

/// The bit fields in the attributes of a batch.
pub(crate) const OF_BATCH: &[u16] = &[
    builtin::COMPRESSION,
    builtin::TIMESTAMP_TYPE,
    builtin::IS_TRANSACTIONAL,
    builtin::IS_CONTROL,
    builtin::HAS_DELETE_HORIZON,
];
/// The bit fields in the attributes of a message with magic 1. Magic 0 has only the first one.
pub(crate) const OF_MESSAGE: &[u16] = &[builtin::COMPRESSION, builtin::TIMESTAMP_TYPE];

/// The attributes that affect decoding.
#[derive(Clone, Copy)]
pub(super) struct Attributes {
    pub compression: Compression,
    /// Whether the records are control records. Only batches can contain these.
    pub control: bool,
}

impl Attributes {
    /// The attributes with this last byte, which has all relevant bits.
    pub fn of(lowest: u8, bits: &[u16]) -> Attributes {
        let value = |field| builtin::bits_of(field, lowest.into());
        let compression = Compression::of(lowest.into());
        let control = bits.contains(&builtin::IS_CONTROL) && value(builtin::IS_CONTROL) == 1;
        Attributes { compression, control }
    }
}

/// Decodes attributes of `len` bytes, with a child for each of `bits`.
pub(super) fn attributes<R: Receiver>(
    cursor: &mut Cursor<'_, R>,
    field: u16,
    len: usize,
    bits: &[u16],
) -> Result<Attributes, Stopped> {
    let start = cursor.pos();
    // The attributes are a node with children, not a leaf.
    let Some(lowest) = cursor.rest.get(..len).and_then(|bytes| bytes.last().copied()) else {
        return cursor
            .fixed(Kind::Int, field, len)
            .map(|_| Attributes { compression: Compression::None, control: false });
    };
    cursor.node(NodeType::new(Kind::Int, Flags::empty(), field), |cursor| {
        for bit in bits {
            cursor.receiver.leaf(NodeType::new(Kind::Bits, Flags::empty(), *bit), start, len);
        }
        cursor.rest = &cursor.rest[len..];
    });
    Ok(Attributes::of(lowest, bits))
}

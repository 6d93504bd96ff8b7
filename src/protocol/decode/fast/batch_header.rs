//! The fields of a record batch before its records, which have the same nodes in each batch.

use crate::protocol::codec::record_batch::{
    ATTRIBUTES_OFFSET, BASE_TIMESTAMP_OFFSET, BatchHeader, CRC_OFFSET, LAST_OFFSET_DELTA_OFFSET,
    MAGIC_OFFSET, MAX_TIMESTAMP_OFFSET, PARTITION_LEADER_EPOCH_OFFSET, RECORDS_COUNT_OFFSET, SIZE_OFFSET,
    batch_header,
};
use crate::protocol::decode::cursor::Cursor;
use crate::protocol::decode::receiver::Receiver;
use crate::protocol::layout::{Flags, Kind, LayoutId, Node, NodeType, builtin};

/// The nodes, with offsets from the start of the batch.
pub const NODES: [Node; 18] = [
    field(0, 8, Kind::Int, builtin::BASE_OFFSET),
    field(SIZE_OFFSET, 4, Kind::Int, builtin::BATCH_LENGTH),
    field(PARTITION_LEADER_EPOCH_OFFSET, 4, Kind::Int, builtin::PARTITION_LEADER_EPOCH),
    field(MAGIC_OFFSET, 1, Kind::Int, builtin::MAGIC),
    field(CRC_OFFSET, 4, Kind::Uint, builtin::CRC_32C),
    Node::new(ATTRIBUTES_OFFSET, 2, 6, NodeType::new(Kind::Int, Flags::empty(), builtin::ATTRIBUTES)),
    field(ATTRIBUTES_OFFSET, 2, Kind::Bits, builtin::COMPRESSION),
    field(ATTRIBUTES_OFFSET, 2, Kind::Bits, builtin::TIMESTAMP_TYPE),
    field(ATTRIBUTES_OFFSET, 2, Kind::Bits, builtin::IS_TRANSACTIONAL),
    field(ATTRIBUTES_OFFSET, 2, Kind::Bits, builtin::IS_CONTROL),
    field(ATTRIBUTES_OFFSET, 2, Kind::Bits, builtin::HAS_DELETE_HORIZON),
    field(LAST_OFFSET_DELTA_OFFSET, 4, Kind::Int, builtin::LAST_OFFSET_DELTA),
    field(BASE_TIMESTAMP_OFFSET, 8, Kind::Int, builtin::BASE_TIMESTAMP),
    field(MAX_TIMESTAMP_OFFSET, 8, Kind::Int, builtin::MAX_TIMESTAMP),
    field(43, 8, Kind::Int, builtin::PRODUCER_ID),
    field(51, 2, Kind::Int, builtin::PRODUCER_EPOCH),
    field(53, 4, Kind::Int, builtin::BASE_SEQUENCE),
    field(RECORDS_COUNT_OFFSET, 4, Kind::Int, builtin::RECORD_COUNT),
];

const fn field(start: usize, len: usize, kind: Kind, field: u16) -> Node {
    Node::new(start, len, 1, NodeType::new(kind, Flags::empty(), field))
}

/// Decodes the fields of a complete batch before its records. `None` if it is truncated, if
/// its checksum is invalid, or if not all nodes are needed.
#[inline]
pub fn all_fields<R: Receiver>(cursor: &mut Cursor<'_, R>) -> Option<BatchHeader> {
    let (start, batch, is_cut) = (cursor.pos(), cursor.rest, cursor.is_cut);
    let (records, header) = batch_header(batch).ok()?;
    let tree = cursor
        .receiver
        .tree()
        .filter(|tree| cursor.scope.fast_paths && !is_cut && tree.has_room(NODES.len()))?;
    if header.crc != crc32c::crc32c(&batch[ATTRIBUTES_OFFSET..]) {
        return None;
    }
    tree.run(&NODES, LayoutId::BUILTIN, start);
    cursor.rest = records;
    Some(header)
}

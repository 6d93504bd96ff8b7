//! The base values of a batch, which the offsets and timestamps of its records are relative to.

use crate::protocol::codec::primitive::{int64, parsed};
use crate::protocol::layout::{Kind, Node, builtin};
use crate::protocol::tree::{Data, Tree};

/// Converts the deltas in a batch to offsets and timestamps.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RecordBase {
    /// `baseOffset`: an offset in the partition's log.
    pub offset: i64,
    /// `baseTimestamp`: milliseconds since 1970-01-01T00:00:00Z; -1 for none.
    pub timestamp: i64,
    /// `maxTimestamp` if it applies to every record. With log append time, the deltas are meaningless.
    pub append_time: Option<i64>,
    /// `recordCount`.
    pub records: i64,
}

impl RecordBase {
    /// Reads the base values of the batch at a node. Returns `None` if it is not a batch, or if its first
    /// fields are incomplete.
    pub fn of<'d>(tree: &Tree, batch: usize, data: impl Into<Data<'d>>) -> Option<RecordBase> {
        let data = data.into();
        if tree.nodes[batch].kind() != Kind::Batch {
            return None;
        }
        let mut base = RecordBase { offset: 0, timestamp: 0, append_time: None, records: 0 };
        let (mut append_time, mut complete) = (false, false);
        // The first fields may be interspersed with bit fields and diagnostics. The records follow them.
        for node in
            tree.nodes[batch + 1..tree.end(batch)].iter().take_while(|node| node.kind() != Kind::Record)
        {
            let is = |field| node.is_builtin(field) && node.kind() != Kind::Diagnostic;
            if is(builtin::BASE_OFFSET) {
                base.offset = node.int(data);
            } else if is(builtin::BASE_TIMESTAMP) {
                base.timestamp = node.int(data);
            } else if is(builtin::TIMESTAMP_TYPE) {
                append_time = node.int(data) == 1;
            } else if is(builtin::MAX_TIMESTAMP) {
                base.append_time = append_time.then(|| node.int(data));
                complete = true;
            } else if is(builtin::RECORD_COUNT) {
                base.records = node.int(data);
            }
        }
        complete.then_some(base)
    }

    /// Returns the offset of the record with this `offsetDelta`, or `None` if it overflows.
    pub fn offset_of<'d>(&self, record: &Node, data: impl Into<Data<'d>>) -> Option<i64> {
        self.offset.checked_add(record.int(data))
    }

    /// Returns the timestamp of the record with this `timestampDelta`, or `None` if it has none.
    pub fn timestamp_of<'d>(&self, record: &Node, data: impl Into<Data<'d>>) -> Option<i64> {
        match self.append_time {
            Some(time) => Some(time),
            None => self.timestamp.checked_add(record.int(data)),
        }
        .filter(|timestamp| *timestamp >= 0)
    }
}

/// Converts the offsets and timestamps in a compressed message set to absolute ones.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SetBase {
    /// The value that is added to each offset. It is 0 for magic 0. For magic 1 (KIP-31), it is the offset of
    /// the outer message, which is that of the last inner message, minus the relative offset of the last
    /// inner message. Producers do not know the offset and set both to the same value.
    pub offset: i64,
    /// The timestamp of the outer message, if it applies to every inner message.
    pub append_time: Option<i64>,
}

impl SetBase {
    /// Reads the base values for the message set in the value of a message. Returns `None` if there is no
    /// such set.
    pub fn of(tree: &Tree, wrapper: usize, data: Data<'_>) -> Option<SetBase> {
        if !tree.nodes[wrapper].is_builtin(builtin::MESSAGE) {
            return None;
        }
        let value = tree.children(wrapper).find(|child| tree.nodes[*child].kind() == Kind::Payload)?;
        let compressed = tree.children(value).find(|child| tree.buffer_of(*child).is_some())?;
        // The start of the last message, which may not be in memory.
        let begin = |child: usize| match tree.fold(child) {
            Some(fold) => fold.last_batch,
            None => {
                Some(&tree.nodes[child]).filter(|node| node.kind() == Kind::Batch).map(|node| node.start())
            }
        };
        let last = tree.children(compressed).filter_map(begin).last()? as usize;
        let read = |message: usize, field: u16| {
            let mut fields = tree.nodes[message..tree.end(message)].iter();
            fields
                .find(|node| node.is_builtin(field) && node.kind() != Kind::Diagnostic)
                .map(|node| node.int(data))
        };
        // The first field of a message is its offset.
        let last = parsed(int64(data.slice(last..last + 8)))?;
        let outer = read(wrapper, builtin::MESSAGE_OFFSET)?;
        let relative = read(wrapper, builtin::MAGIC) == Some(1) && outer != 0;
        let append_time = read(wrapper, builtin::TIMESTAMP_TYPE) == Some(1);
        Some(SetBase {
            offset: if relative { outer.wrapping_sub(last) } else { 0 },
            append_time: read(wrapper, builtin::MESSAGE_TIMESTAMP).filter(|_| append_time),
        })
    }

    /// Returns the absolute offset of an inner message, given its offset field.
    pub fn offset_of<'d>(&self, offset: &Node, data: impl Into<Data<'d>>) -> i64 {
        self.offset.wrapping_add(offset.int(data))
    }
}

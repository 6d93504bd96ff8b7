//! The part that a record batch plays in a transaction (KIP-98).

use super::primitive::parsed;
use super::record::{control_key, record};
use super::record_batch::{CONTROL_FLAG_MASK, TRANSACTIONAL_FLAG_MASK, batch_header};

/// The types of control records that end a transaction.
const ABORT: i16 = 0;
const COMMIT: i16 = 1;

/// A batch of a transaction.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TransactionalBatch {
    pub producer_id: i64,
    pub offset: i64,
    /// `None` for a batch of data.
    pub marker: Option<Marker>,
}

/// The end of a transaction.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Marker {
    Abort,
    Commit,
    /// Its record is cut off, or was removed by compaction.
    Unreadable,
}

impl TransactionalBatch {
    /// Reads the batch at the start of `bytes`, which can be truncated. `None` if it is not transactional.
    pub fn of(bytes: &[u8]) -> Option<TransactionalBatch> {
        let (records, header) = batch_header(bytes).ok()?;
        if header.attributes & TRANSACTIONAL_FLAG_MASK == 0 {
            return None;
        }
        let marker = (header.attributes & CONTROL_FLAG_MASK != 0).then(|| {
            let first = parsed(record(records)).filter(|_| header.record_count > 0);
            match first.and_then(|record| parsed(control_key(record.key?))) {
                Some(ABORT) => Marker::Abort,
                Some(COMMIT) => Marker::Commit,
                _ => Marker::Unreadable,
            }
        });
        Some(TransactionalBatch { producer_id: header.producer_id, offset: header.base_offset, marker })
    }
}

impl Marker {
    /// Whether it aborts the transaction, if that is known.
    pub fn aborts(self) -> Option<bool> {
        match self {
            Marker::Abort => Some(true),
            Marker::Commit => Some(false),
            Marker::Unreadable => None,
        }
    }
}

//! The fixed fields of a batch or message, read directly from its bytes. Used for totals over many batches,
//! and to detect segments.

use crate::protocol::codec::legacy_message::message_header;
use crate::protocol::codec::primitive::parsed;
use crate::protocol::codec::record_batch::*;

/// The fixed fields of an entry of a segment: a batch of magic 2, or a message of magic 0 or 1.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct EntryFacts {
    /// The format.
    pub magic: u8,
    /// baseOffset, or the offset of a message.
    pub base_offset: i64,
    /// The last offset.
    pub last_offset: i64,
    /// The attributes.
    pub attributes: i16,
    /// recordCount; `None` for a message, which may contain a compressed message set.
    pub records: Option<i32>,
    /// The timestamp of the first record, if known.
    pub first_timestamp: Option<i64>,
    /// The maximum timestamp, or the timestamp of the message.
    pub max_timestamp: Option<i64>,
}

impl EntryFacts {
    /// Reads the entry at the start of `bytes`. Returns `None` if its fixed fields are incomplete or its
    /// format is unknown.
    pub fn of(bytes: &[u8]) -> Option<EntryFacts> {
        if let Ok((_, batch)) = batch_header(bytes) {
            // With log append time, the field has the producer's timestamp; with a delete horizon, it has the
            // horizon.
            let is_of_record = batch.attributes & (TIMESTAMP_TYPE_MASK | DELETE_HORIZON_FLAG_MASK) == 0;
            return Some(EntryFacts {
                magic: 2,
                base_offset: batch.base_offset,
                last_offset: batch.base_offset.saturating_add(batch.last_offset_delta.into()),
                attributes: batch.attributes,
                records: Some(batch.record_count),
                first_timestamp: is_of_record.then_some(batch.base_timestamp),
                max_timestamp: Some(batch.max_timestamp),
            });
        }
        let message = parsed(message_header(bytes))?;
        Some(EntryFacts {
            magic: message.magic as u8,
            base_offset: message.offset,
            last_offset: message.offset,
            attributes: (message.attributes as u8).into(),
            records: None,
            first_timestamp: message.timestamp,
            max_timestamp: message.timestamp,
        })
    }

    fn has(&self, flag: i16) -> bool {
        self.attributes & flag != 0
    }

    /// Returns the number of the codec.
    pub fn codec(&self) -> u8 {
        (self.attributes & COMPRESSION_CODEC_MASK) as u8
    }

    /// Whether it belongs to a transaction.
    pub fn is_transactional(&self) -> bool {
        self.magic == 2 && self.has(TRANSACTIONAL_FLAG_MASK)
    }

    /// Whether its records are control records.
    pub fn is_control(&self) -> bool {
        self.magic == 2 && self.has(CONTROL_FLAG_MASK)
    }
}

//! The batches that a broker remembers of an idempotent producer.
//!
//! A broker recognizes a retry by its producer id, epoch and sequence numbers alone. It answers with the offset of the
//! first attempt, and stores nothing.

use super::super::prelude::*;
use super::REMEMBERED;
use crate::protocol::batches::{Batch, Producer};

/// The number of batches that are kept of all producers that share a client and a partition. Producer ids come and
/// go, so they get no rows of their own.
const MAX_BATCHES: usize = 16 * REMEMBERED;
/// The end of `maxTimestamp` in a batch, in bytes.
const TIMESTAMPS_END: usize = 43;

/// The last acknowledged batches of each client and partition, the oldest first.
pub struct Acknowledged(Rows<(ClientKey, PartitionKey), Vec<Stored>, { REMEMBERED * size_of::<Stored>() }>);

/// An acknowledged batch.
#[derive(Clone, Copy)]
pub struct Stored {
    pub producer: Producer,
    pub sequence: i32,
    pub records: u32,
    pub offset: Option<i64>,
    /// The number of its response.
    pub message: u64,
    pub crc: u32,
    timestamps: [i64; 2],
    connection: u64,
}

impl Stored {
    pub fn of(exchange: &Exchange, batch: &Batch, offset: Option<i64>) -> Option<Stored> {
        Some(Stored {
            producer: batch.producer?,
            sequence: batch.base_sequence,
            records: batch.records,
            offset,
            message: exchange.last().number,
            crc: batch.crc,
            timestamps: [batch.base_timestamp, batch.max_timestamp],
            connection: exchange.connection,
        })
    }

    /// Whether this batch of `size` bytes can be a retry of an earlier one. A retry that is compressed anew has another
    /// checksum, but the same timestamps.
    pub fn may_repeat(&self, earlier: &Stored, size: u32) -> bool {
        // A client that reconnects can have missed the response, and some set the timestamps for each attempt.
        self.crc == earlier.crc
            || self.timestamps == earlier.timestamps
            || self.connection != earlier.connection && self.differs_only_in_timestamps(earlier, size)
    }

    /// A CRC is linear, so the difference between two checksums follows from the bytes that differ and their place.
    fn differs_only_in_timestamps(&self, other: &Stored, size: u32) -> bool {
        let crc = |batch: &Stored| crc32c::crc32c(batch.timestamps.map(i64::to_be_bytes).as_flattened());
        let rest = (size as usize).saturating_sub(TIMESTAMPS_END);
        crc32c::crc32c_combine(crc(self) ^ crc(other), 0, rest) == self.crc ^ other.crc
    }
}

impl Acknowledged {
    pub fn new(budget: &Budget) -> Acknowledged {
        Acknowledged(Rows::new(budget))
    }

    /// Adds a batch, or returns the earlier one that the broker took it for.
    pub fn add(&mut self, key: (ClientKey, PartitionKey), new: Stored) -> Option<Stored> {
        let batches = self.0.at_or(key, || Vec::with_capacity(REMEMBERED))?;
        let mut own = 0;
        let mut oldest = 0;
        for (index, known) in batches.iter().enumerate().rev() {
            if known.producer.id != new.producer.id {
                continue;
            }
            if known.sequence == new.sequence
                && known.producer == new.producer
                && known.offset == new.offset
                && new.offset.is_some()
            {
                return Some(*known);
            }
            own += 1;
            oldest = index;
        }
        if own == REMEMBERED {
            batches.remove(oldest);
        } else if batches.len() == MAX_BATCHES {
            batches.remove(0);
        } else if batches.len() == batches.capacity() {
            self.grow(key, new);
            return None;
        }
        batches.push(new);
        None
    }

    #[cold]
    fn grow(&mut self, key: (ClientKey, PartitionKey), new: Stored) {
        if self.0.charge(REMEMBERED * size_of::<Stored>())
            && let Some(batches) = self.0.get_mut(key)
        {
            batches.reserve_exact(REMEMBERED);
            batches.push(new);
        }
    }

    /// The last batch of a producer id in one epoch.
    pub fn last(&self, key: (ClientKey, PartitionKey), producer: Producer) -> Option<&Stored> {
        self.0.get(key)?.iter().rfind(|known| known.producer == producer)
    }

    pub fn forget(&mut self, key: (ClientKey, PartitionKey), producer: Producer) {
        if let Some(batches) = self.0.get_mut(key) {
            batches.retain(|known| known.producer != producer);
        }
    }
}

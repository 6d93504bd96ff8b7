//! The batches that a broker remembers of an idempotent producer.
//!
//! A broker recognizes a retry by its producer id, epoch and sequence numbers alone. It answers with the offset of the
//! first attempt, and stores nothing.

use super::super::prelude::*;
use super::REMEMBERED;
use super::contents::{Contents, Digest};
use crate::protocol::batches::{Batch, Producer};

/// The number of batches that are kept of all producers that share a client and a partition. Producer ids come and
/// go, so they get no rows of their own.
const MAX_BATCHES: usize = 16 * REMEMBERED;
const TOO_MANY: &str =
    "reused sequence numbers may be missed where more than 16 producers of one client write to a partition";

pub struct Acknowledged {
    /// The last acknowledged batches of each client and partition, the oldest first.
    batches: Rows<(ClientKey, PartitionKey), Vec<Stored>, { REMEMBERED * size_of::<Stored>() }>,
    budget: Budget,
}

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
    /// `None` if it is truncated, or has not been decompressed.
    pub digest: Option<Digest>,
}

impl Stored {
    pub fn of(
        exchange: &Exchange,
        batch: &Batch,
        offset: Option<i64>,
        digest: Option<Digest>,
    ) -> Option<Stored> {
        Some(Stored {
            producer: batch.producer?,
            sequence: batch.base_sequence,
            records: batch.records,
            offset,
            message: exchange.last().number,
            crc: batch.crc,
            digest,
        })
    }

    /// Whether a later batch is proven to have other records than this one. Fills in the digests that this takes.
    #[cold]
    fn differs_from(&mut self, later: &mut Stored, contents: &Contents) -> bool {
        if self.crc == later.crc {
            return false;
        }
        later.digest = later.digest.or_else(|| contents.decompress(later.crc));
        if self.records != later.records {
            return true;
        }
        // If these records are unknown, the later ones stand in for them: the broker has not stored two different sets.
        self.digest = self.digest.or_else(|| contents.decompress(self.crc)).or(later.digest);
        later.digest.is_some() && later.digest != self.digest
    }
}

impl Acknowledged {
    pub fn new(budget: &Budget) -> Acknowledged {
        Acknowledged { batches: Rows::new(budget), budget: budget.clone() }
    }

    /// Adds a batch. If the broker took it for an earlier one that has other records, returns that one instead.
    pub fn add(
        &mut self,
        key: (ClientKey, PartitionKey),
        new: &mut Stored,
        contents: &Contents,
    ) -> Option<Stored> {
        let batches = self.batches.at_or(key, || Vec::with_capacity(REMEMBERED))?;
        let mut own = 0;
        let mut oldest = 0;
        for (index, known) in batches.iter_mut().enumerate().rev() {
            if known.producer.id != new.producer.id {
                continue;
            }
            if known.sequence == new.sequence
                && known.producer == new.producer
                && known.offset == new.offset
                && new.offset.is_some()
            {
                return known.differs_from(new, contents).then_some(*known);
            }
            own += 1;
            oldest = index;
        }
        if own == REMEMBERED {
            batches.remove(oldest);
        } else if batches.len() == MAX_BATCHES {
            batches.remove(0);
            self.budget.report_fixed_limit(TOO_MANY);
        } else if batches.len() == batches.capacity() {
            self.grow(key, *new);
            return None;
        }
        batches.push(*new);
        None
    }

    #[cold]
    fn grow(&mut self, key: (ClientKey, PartitionKey), new: Stored) {
        if self.batches.charge(REMEMBERED * size_of::<Stored>())
            && let Some(batches) = self.batches.get_mut(key)
        {
            batches.reserve_exact(REMEMBERED);
            batches.push(new);
        }
    }

    /// The last batch of a producer id in one epoch.
    pub fn last(&self, key: (ClientKey, PartitionKey), producer: Producer) -> Option<&Stored> {
        self.batches.get(key)?.iter().rfind(|known| known.producer == producer)
    }

    pub fn forget(&mut self, key: (ClientKey, PartitionKey), producer: Producer) {
        if let Some(batches) = self.batches.get_mut(key) {
            batches.retain(|known| known.producer != producer);
        }
    }
}

//! Tells the retries of idempotent producers from their new batches.

use crate::analysis::events::{Batch, Producer};

/// The number of idempotent producers whose retries are recognized. For further ones, an offset that is
/// acknowledged twice could be a retry or a truncation, so the result is incomplete.
const PRODUCERS: usize = 1024;

/// Whether a batch was acknowledged before.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Novelty {
    New,
    Retry,
    /// Its producer can be one of those that were forgotten.
    Unknown,
}

#[derive(Default)]
pub(super) struct Sequences {
    latest: Vec<Sequence>,
    has_forgotten: bool,
}

/// The last batch that was acknowledged to an idempotent producer.
struct Sequence {
    producer: Producer,
    base: i32,
}

impl Sequence {
    /// Sequence numbers go on at 0 after the highest int32. A retry is never half of that range behind.
    fn follows(&self, earlier: &Sequence) -> bool {
        if self.producer.epoch != earlier.producer.epoch {
            return self.producer.epoch > earlier.producer.epoch;
        }
        let distance = self.base.wrapping_sub(earlier.base) & i32::MAX;
        (1..=i32::MAX / 2).contains(&distance)
    }
}

impl Sequences {
    pub fn memory(&self) -> usize {
        size_of_val(&self.latest[..])
    }

    /// Adds an acknowledged batch.
    pub fn add(&mut self, batch: &Batch) -> Novelty {
        let Some(producer) = batch.producer else { return Novelty::New };
        let sequence = Sequence { producer, base: batch.base_sequence };
        if let Some(known) = self.latest.iter_mut().rfind(|known| known.producer.id == producer.id) {
            if !sequence.follows(known) {
                return Novelty::Retry;
            }
            *known = sequence;
            return Novelty::New;
        }
        let novelty = if self.has_forgotten { Novelty::Unknown } else { Novelty::New };
        if self.latest.len() == PRODUCERS {
            self.latest.remove(0);
            self.has_forgotten = true;
        }
        self.latest.reserve_exact(1);
        self.latest.push(sequence);
        novelty
    }
}

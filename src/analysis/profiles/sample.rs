//! The choice of the batches whose records are read. Light traffic is read completely.

use crate::analysis::events::{Batches, Stamp};
use crate::capture::{Duration, Time, elapsed};

/// The largest decompressed batch that is read.
pub(super) const MAX_BATCH: usize = 1 << 20;
/// The bytes that can be read at once for a client, and for all together.
const CLIENT_BURST: i64 = 256 << 10;
const TOTAL_BURST: i64 = 2 << 20;
/// Beyond that, one of this many bytes is read, and some for the time that passes.
const THINNING: i64 = 512;
const TIME_PER_BYTE: Duration = Duration::from_nanos(1_000_000 / 16);
/// The cost of opening a batch, in bytes.
const BATCH_COST: i64 = 128;

/// A leaky bucket of bytes.
#[derive(Default)]
pub(super) struct Allowance {
    used: i64,
    time: Option<Time>,
}

pub(super) struct Sampler<'a> {
    client: &'a mut Allowance,
    total: &'a mut Allowance,
}

impl Allowance {
    fn refill(&mut self, message: Stamp) {
        let earned = elapsed(self.time, message.time)
            .map_or(0, |time| time.as_nanos().max(0) / TIME_PER_BYTE.as_nanos());
        self.used = (self.used - earned - i64::from(message.size) / THINNING).max(0);
        self.time = self.time.max(message.time);
    }
}

impl<'a> Sampler<'a> {
    pub fn new(client: &'a mut Allowance, total: &'a mut Allowance, message: Stamp) -> Sampler<'a> {
        client.refill(message);
        total.refill(message);
        Sampler { client, total }
    }

    /// Whether these batches are part of the sample.
    pub fn takes(&mut self, batches: &Batches) -> bool {
        let is_taken = self.client.used < CLIENT_BURST && self.total.used < TOTAL_BURST;
        if is_taken {
            let cost = batches.bytes as i64 + BATCH_COST * i64::from(batches.count);
            self.client.used += cost;
            self.total.used += cost;
        }
        is_taken
    }
}

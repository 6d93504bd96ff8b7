//! What is unusual about the sampled records of a topic: copies, null values and timestamps.

use std::hash::BuildHasher;

use crate::analysis::cluster::ClientKey;
use crate::analysis::events::{Exchange, Stamp};
use crate::capture::Time;
use crate::support::budget::Account;

/// The number of recent values of a topic that are remembered, and of topics for which that is done.
const SLOTS: usize = 1024;
pub(super) const COMPARED_TOPICS: usize = 256;
/// Shorter values are often equal by chance, as states and measurements are.
const DISTINCTIVE: usize = 16;
/// A value that comes this often is a constant of the application, or goes round in a loop.
const CONSTANT: u8 = 5;
/// A timestamp is in seconds if it would then be at most this far from the time of capture.
const NEAR_SECONDS: u64 = 30 * 86_400;

/// Records with something in common.
#[derive(Clone, Copy, Default)]
pub(in crate::analysis) struct Marked {
    pub records: u64,
    /// The requests with the first and with the last one.
    pub first: Stamp,
    pub last: Stamp,
}

impl Marked {
    fn add(&mut self, request: Stamp) {
        if self.records == 0 {
            self.first = request;
        }
        self.records += 1;
        self.last = request;
    }
}

/// The records of one producer.
#[derive(Default)]
pub(in crate::analysis) struct Content {
    pub nulls: u64,
    /// The null values since the last other one.
    pub last_nulls: Marked,
    pub in_seconds: Marked,
    /// Those that are older than an earlier one with their key.
    pub backward: Marked,
    /// Those with the key and the value of an earlier record of any producer, and the number of their different values.
    pub copies: Marked,
    pub copied_values: u64,
    /// The number of those copies whose value keeps coming.
    pub constants: u64,
    /// The request with the original of the first copy.
    pub original: u64,
    /// The number of copies whose original another client has sent.
    pub copies_of_others: u64,
}

/// The recent values of a topic. Each has one slot, by its hash, and replaces the one that was there.
#[derive(Default)]
pub(super) struct Recent(Vec<Slot>);

#[derive(Clone, Copy, Default)]
struct Slot {
    hash: u32,
    count: u8,
    client: ClientKey,
    request: u64,
}

impl Content {
    pub(super) fn add(&mut self, value: Option<&[u8]>, timestamp_ms: i64, request: Stamp) {
        if value.is_none() {
            self.nulls += 1;
            self.last_nulls.add(request);
        } else {
            self.last_nulls.records = 0;
        }
        let now = request.time.and_then(Time::dated).map(Time::as_secs);
        if now.is_some_and(|now| now.abs_diff(timestamp_ms) <= NEAR_SECONDS) {
            self.in_seconds.add(request);
        }
    }

    pub(super) fn add_backward(&mut self, request: Stamp) {
        self.backward.add(request);
    }

    pub(super) fn compare(
        &mut self,
        key: Option<&[u8]>,
        value: &[u8],
        exchange: &Exchange,
        recent: &mut Recent,
        account: &mut Account,
    ) {
        let Exchange { client, request, .. } = *exchange;
        if value.len() < DISTINCTIVE || recent.0.is_empty() && !account.take(SLOTS * size_of::<Slot>()) {
            return;
        }
        recent.0.resize(SLOTS, Slot::default());
        let hash = foldhash::quality::FixedState::default().hash_one((key, value));
        let (slot, hash) = (&mut recent.0[hash as usize % SLOTS], (hash >> 32) as u32);
        if slot.count == 0 || slot.hash != hash {
            *slot = Slot { hash, count: 1, client, request: request.number };
            return;
        }
        if self.copies.records == 0 {
            self.original = slot.request;
        }
        slot.count = slot.count.saturating_add(1);
        self.copies.add(request);
        self.copies_of_others += u64::from(slot.client != client);
        self.copied_values += u64::from(slot.count == 2);
        self.constants += u64::from(slot.count >= CONSTANT);
    }
}

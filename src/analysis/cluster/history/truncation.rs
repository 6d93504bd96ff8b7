//! What a log has lost, and what shows it.
//!
//! A record that was acknowledged or committed must stay at its offset. kdissect concludes that the log was
//! truncated if:
//!
//! - OffsetForLeaderEpoch, or `DivergingEpoch` in a Fetch response, says that the epoch ends before that offset.
//!   Only this gives the exact point of the truncation.
//! - The same offset is acknowledged again, for another batch.
//! - The offset is fetched with a higher leader epoch than before, or from a later leader with a lower one.
//! - The end of the log falls below the offset, after an error or an election.
//!
//! Two clusters can have a topic of the same name. So unless Metadata has identified both brokers, conflicting
//! offsets at two brokers count as a truncation only after an error, an election or the loss of an in-sync
//! replica.

use std::ops::Range;

use crate::analysis::cluster::ClientKey;
use crate::analysis::events::Stamp;
use crate::analysis::intervals::OffsetRanges;
use crate::capture::{Endpoint, Period};

/// The number of clients that a truncation names.
const CLIENTS: usize = 8;

/// Records that are gone from a log.
#[derive(Clone, Debug)]
pub struct Truncation {
    /// The first offset that is known to have lost its record, and the end that the log had.
    pub offset: i64,
    pub end: i64,
    /// The lost offsets that were acknowledged to producers, and those that consumers had got.
    pub acknowledged: OffsetRanges,
    pub delivered: OffsetRanges,
    /// The times of the first and the last lost write. After many writes, the first is an estimate.
    pub writes: Option<Period>,
    /// Whether acknowledgments or deliveries that are too old to be kept can be lost too.
    pub has_uncounted: bool,
    /// Whether any of them was below the high watermark, which only rises when the whole ISR has a record.
    pub was_committed: bool,
    /// Whether any was acknowledged with acks=all.
    pub had_acks_all: bool,
    pub producers: Vec<ClientKey>,
    /// The broker that acknowledged or delivered them last, and the one that shows the loss.
    pub old: Server,
    pub new: Server,
    /// Whether the old broker went on acknowledging records after another had become the leader.
    pub has_two_leaders: bool,
    /// Whether a broker had said that the partition does not exist.
    pub was_missing: bool,
    /// The last message with the old records, and the first that shows the loss.
    pub before: Stamp,
    pub shown: Stamp,
    pub sign: Sign,
}

/// Offsets that have just turned out to have lost their records.
#[derive(Clone, Debug)]
pub struct Cut {
    pub offsets: Range<i64>,
    /// The offsets at which the successor had already acknowledged or delivered its own records, which stay.
    pub rewritten: OffsetRanges,
    pub redelivered: OffsetRanges,
}

impl Cut {
    pub fn without(&self, kept: &OffsetRanges) -> OffsetRanges {
        let mut gone = OffsetRanges::of(self.offsets.clone());
        gone.subtract(kept);
        gone
    }

    /// The end of the log after the cut, as far as it is known.
    pub fn log_end(&self) -> i64 {
        self.rewritten.end().max(self.redelivered.end()).unwrap_or(self.offsets.start)
    }
}

/// A broker in its role for a partition.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Server {
    pub endpoint: Endpoint,
    pub node: Option<i32>,
}

/// What shows a truncation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Sign {
    /// The leader says where an epoch ends (KIP-320). Only this gives the first lost offset for certain.
    EpochEnd,
    /// An offset is acknowledged for another batch.
    Acknowledgment,
    /// An offset is fetched with another leader epoch.
    Batch,
    /// The end of the log is lower than before.
    LowerEnd,
}

impl Truncation {
    /// Adds a message that had the old records up to `end`.
    pub(super) fn include(&mut self, end: i64, message: Stamp, server: Server) {
        self.end = self.end.max(end);
        if self.before.is_before(message) {
            self.before = message;
            self.old = server;
        }
    }

    pub(super) fn merge(&mut self, mut other: Truncation) {
        if other.offset <= self.offset && other.sign == Sign::EpochEnd {
            self.sign = other.sign;
        }
        self.offset = self.offset.min(other.offset);
        self.end = self.end.max(other.end);
        self.acknowledged.take_from(&mut other.acknowledged, i64::MIN);
        self.delivered.take_from(&mut other.delivered, i64::MIN);
        self.writes = self.writes.into_iter().chain(other.writes).reduce(Period::hull);
        self.has_uncounted |= other.has_uncounted;
        self.was_committed |= other.was_committed;
        self.had_acks_all |= other.had_acks_all;
        other.producers.into_iter().for_each(|client| note_client(&mut self.producers, client));
    }
}

pub(super) fn note_client(clients: &mut Vec<ClientKey>, client: ClientKey) {
    if clients.len() < CLIENTS && !clients.contains(&client) {
        clients.push(client);
    }
}

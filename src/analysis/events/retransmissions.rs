//! Tells retransmissions from packets that were captured twice or out of order, and finds episodes of loss.
//!
//! A packet that only the capturer missed is never sent again, so it does not count.

use super::flows::Occurrences;
use crate::capture::tcp::SeqNumber;
use crate::capture::{Duration, Time};

/// A segment that comes within this time after a later one can be reordered or captured twice.
const REORDERED: Duration = Duration::from_millis(3);
/// The number of duplicate acknowledgments that causes a fast retransmission (RFC 5681, section 3.2).
const DUPLICATE_THRESHOLD: u8 = 3;
/// The minimum number of retransmissions in an episode of loss.
const MIN_LOST: u64 = 10;
/// An episode ends once it has more segments than this for each retransmission, or for `MIN_LOST` of them.
const SEGMENTS_PER_LOSS: u64 = 100;

/// A segment whose data is not beyond all earlier data. `now` is in nanoseconds.
pub(super) struct OldSegment {
    pub sequence: SeqNumber,
    pub now: i64,
    /// The time since the sender's last new data.
    pub since_new: Duration,
    /// The distance from the highest acknowledgment to its first byte. Negative if it is acknowledged.
    pub beyond_acknowledged: i32,
    /// How often that acknowledgment has come while more data was outstanding.
    pub partial_acknowledgments: u8,
    /// The number of the sender's segments so far.
    pub segments: u32,
    /// 0 if it is unknown.
    pub round_trip: Duration,
}

/// The state for one sender.
#[derive(Default)]
pub(super) struct Retransmissions {
    /// The number of segments that were captured twice or out of order.
    copies: u32,
    last: Option<Seen>,
    last_dsack: Option<Seen>,
    /// The last segment whose predecessor had not been captured, and the start of the data that was missing.
    after_gap: Option<(Seen, SeqNumber)>,
    episode: Occurrences,
    /// The number of segments before the episode.
    episode_start: u32,
    earlier_episodes: Occurrences,
}

#[derive(Clone, Copy)]
struct Seen {
    sequence: SeqNumber,
    time: i64,
}

impl Seen {
    fn is_copy_of(self, earlier: Option<Seen>) -> bool {
        earlier.is_some_and(|earlier| {
            earlier.sequence == self.sequence && Time(self.time) - Time(earlier.time) <= REORDERED
        })
    }
}

impl Retransmissions {
    /// Notes that the data from `expected` up to a new segment has not been captured.
    pub fn gap(&mut self, expected: SeqNumber, sequence: SeqNumber, now: i64) {
        self.after_gap = Some((Seen { sequence, time: now }, expected));
    }

    /// Adds a segment. Returns whether it is a retransmission.
    pub fn add(&mut self, old: &OldSegment, time: Option<Time>) -> bool {
        let seen = Seen { sequence: old.sequence, time: old.now };
        let is_doubled = self.is_doubled(old.segments);
        // With SACK, senders do not wait for duplicates (RFC 8985). In a doubled capture, only duplicates are proof.
        let is_asked_for = match is_doubled {
            true => old.beyond_acknowledged == 0 && old.partial_acknowledgments >= 2 * DUPLICATE_THRESHOLD,
            false => old.beyond_acknowledged >= 0 && old.partial_acknowledgments > 0,
        };
        // The sender cannot react to a loss in much less than a round trip.
        let is_overtaken = self.after_gap.is_some_and(|(later, start)| {
            old.sequence.steps_from(start) < later.sequence.steps_from(start)
                && Time(old.now) - Time(later.time) < old.round_trip / 2
        });
        let is_again = old.since_new > REORDERED || is_asked_for;
        if !is_again || is_overtaken || is_doubled && seen.is_copy_of(self.last) {
            self.copies = self.copies.saturating_add(1);
            return false;
        }
        self.last = Some(seen);
        let segments = old.segments.saturating_sub(self.copies);
        let length = u64::from(segments.saturating_sub(self.episode_start));
        if self.episode.count == 0 || length > SEGMENTS_PER_LOSS * MIN_LOST.max(self.episode.count + 1) {
            self.earlier_episodes = self.lost();
            (self.episode, self.episode_start) = (Occurrences::default(), segments);
        }
        self.episode.add(time);
        true
    }

    /// Adds a D-SACK of the receiver. Returns `false` for a copy of the previous one.
    pub fn dsack(&mut self, acknowledgment: SeqNumber, now: i64, segments: u32) -> bool {
        let seen = Seen { sequence: acknowledgment, time: now };
        if seen.is_copy_of(self.last_dsack.take()) && self.is_doubled(segments) {
            return false;
        }
        self.last_dsack = Some(seen);
        self.episode.count = self.episode.count.saturating_sub(1);
        true
    }

    /// The retransmissions in all episodes of loss.
    pub fn lost(&self) -> Occurrences {
        let mut all = self.earlier_episodes;
        if self.episode.count >= MIN_LOST {
            all.merge(self.episode);
        }
        all
    }

    /// Whether the capture has most packets twice, as on a bridge or a mirror port.
    fn is_doubled(&self, segments: u32) -> bool {
        self.copies > segments / 4
    }
}

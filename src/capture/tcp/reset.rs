//! Whether the peers have ignored a reset. They do if it is forged, or its sequence number is not the next one.
//!
//! Data that was in flight can follow any reset. But once that is acknowledged, both sides still had the connection.

use super::{Flow, SeqNumber};
use crate::capture::{Duration, Segment, Time, elapsed};

/// The time in which data is acknowledged or reset again, with room for a delayed acknowledgment on a long path.
const REPLY_TIME: Duration = Duration::from_secs(1);

/// A reset, and what has followed it.
pub(super) struct Reset {
    flow: Flow,
    sequence: SeqNumber,
    /// The first SYN or new data of each direction since then.
    later: [Option<SeqNumber>; 2],
    /// The time of the first of these.
    went_on_at: Option<Time>,
}

impl Reset {
    pub fn new(flow: Flow, segment: &Segment<'_>) -> Reset {
        Reset { flow, sequence: segment.sequence, later: [None; 2], went_on_at: None }
    }

    /// Whether something has followed it so recently that the reply can still come.
    pub fn awaits_reply(&self, now: Option<Time>) -> bool {
        elapsed(self.went_on_at, now).is_some_and(|time| time.abs() < REPLY_TIME)
    }

    /// Adds a later segment, and returns whether the connection has gone on.
    pub fn is_refuted_by(&mut self, flow: Flow, segment: &Segment<'_>, has_new_data: bool) -> bool {
        if segment.rst {
            self.later = [None; 2];
            self.went_on_at = None;
            return false;
        }
        // A reset can overtake the last data of its sender.
        let was_sent_before = flow == self.flow && segment.sequence < self.sequence;
        if (segment.syn || has_new_data) && !was_sent_before {
            self.later[flow].get_or_insert(segment.sequence);
            self.went_on_at = self.went_on_at.or(segment.time);
        }
        self.later[!flow].is_some() && segment.acknowledgment > self.later[!flow]
    }
}

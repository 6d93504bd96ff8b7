//! Whether the peers have ignored a reset. They do if it is forged, or its sequence number is not the next one.
//!
//! Data that was in flight can follow any reset. But once that is acknowledged, both sides still had the connection.

use super::{Flow, SeqNumber};
use crate::capture::Segment;

/// A reset, and what has followed it.
pub(super) struct Reset {
    flow: Flow,
    sequence: SeqNumber,
    /// The first SYN or new data of each direction since then.
    later: [Option<SeqNumber>; 2],
}

impl Reset {
    pub fn new(flow: Flow, segment: &Segment<'_>) -> Reset {
        Reset { flow, sequence: segment.sequence, later: [None; 2] }
    }

    /// Adds a later segment, and returns whether the connection has gone on.
    pub fn is_refuted_by(&mut self, flow: Flow, segment: &Segment<'_>, has_new_data: bool) -> bool {
        if segment.rst {
            self.later = [None; 2];
            return false;
        }
        // A reset can overtake the last data of its sender.
        let was_sent_before = flow == self.flow && segment.sequence < self.sequence;
        if (segment.syn || has_new_data) && !was_sent_before {
            self.later[flow].get_or_insert(segment.sequence);
        }
        self.later[!flow].is_some() && segment.acknowledgment > self.later[!flow]
    }
}

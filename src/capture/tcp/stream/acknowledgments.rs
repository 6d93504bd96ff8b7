//! The acknowledgments of the other side. They show what was sent, also if the capture lacks it.
//!
//! FIN takes a sequence number. So an acknowledgment of one more than was delivered is probably that of a FIN, and
//! only two or more are taken for missing data.

use super::window::MAX_AHEAD;
use super::{Stream, StreamContext};
use crate::capture::Time;
use crate::capture::tcp::SeqNumber;

impl Stream {
    /// Processes an acknowledgment.
    #[inline]
    pub fn acknowledge(&mut self, acknowledgment: SeqNumber, cx: &mut StreamContext<'_>) {
        if self.is_unknown() {
            self.acknowledge_before_data(acknowledgment, cx);
            if self.is_unknown() {
                return;
            }
        }
        let position = self.position(acknowledgment);
        let is_new = self.acknowledged < Some(position);
        if is_new && position <= self.next + MAX_AHEAD {
            self.acknowledged = Some(position);
            if position > self.next {
                self.gaps.acknowledged_at = cx.packet.time;
            }
        }
        if !self.has_started() || self.has_undelivered() || self.lacks_acknowledged_data() {
            self.advance(cx);
        }
    }

    /// Processes an acknowledgment if nothing follows from it: it is for delivered data, and the stream lacks nothing.
    /// Otherwise returns `false`.
    #[inline]
    pub fn acknowledge_delivered(&mut self, acknowledgment: SeqNumber) -> bool {
        let position = self.position(acknowledgment);
        if !self.lacks_nothing() || position > self.next {
            return false;
        }
        self.acknowledged = self.acknowledged.max(Some(position));
        true
    }

    /// Whether the other side has acknowledged a sequence number.
    pub fn has_acknowledged(&self, sequence: SeqNumber) -> bool {
        if self.is_unknown() {
            return self.hints.acknowledgment > Some(sequence);
        }
        self.acknowledged > Some(self.position(sequence))
    }

    /// Whether the other side may have data that has not been delivered yet.
    #[inline]
    pub fn is_behind(&self) -> bool {
        if self.is_finished {
            return false;
        }
        let delivered = if self.fin == Some(self.next) { self.next + 1 } else { self.next };
        !self.buffer.is_empty() || self.acknowledged > Some(delivered)
    }

    /// Whether an acknowledgment is that of a FIN which is not in the capture.
    pub fn lacks_fin(&self, acknowledgment: SeqNumber) -> bool {
        let data_end = self.buffer.end().unwrap_or(self.next);
        self.has_started() && self.fin.is_none() && self.position(acknowledgment) == data_end + 1
    }

    /// The time at which a FIN that is not in the capture was acknowledged. Before the connection is closed, it can be
    /// a byte of data that is still to come.
    pub fn missed_fin(&self) -> Option<Time> {
        if self.fin.is_none() && self.acknowledged == Some(self.next + 1) {
            self.gaps.acknowledged_at
        } else {
            None
        }
    }

    /// Whether an acknowledgment shows that a stream without any segment so far has advanced.
    pub fn has_advanced_unseen(&self, acknowledgment: SeqNumber) -> bool {
        self.hints.acknowledgment.is_some_and(|before| before != acknowledgment)
    }

    /// Whether the stream is in order, and has delivered all that the other side has acknowledged.
    #[inline]
    pub(super) fn lacks_nothing(&self) -> bool {
        self.is_in_order() && self.acknowledged <= Some(self.next)
    }

    /// Whether the other side has acknowledged data that is missing.
    #[inline]
    pub(super) fn lacks_acknowledged_data(&self) -> bool {
        self.fin.is_none() && self.acknowledged > Some(self.next + 1)
    }

    pub fn has_delivered(&self) -> bool {
        self.has_started() && self.next > self.origin
    }

    pub fn has_retransmitted(&self) -> bool {
        self.retransmitted_until.is_some()
    }

    /// Whether the last data was neither acknowledged nor retransmitted.
    pub(super) fn has_unacknowledged_end(&self) -> bool {
        self.acknowledged.is_some_and(|end| end < self.next && self.retransmitted_until <= Some(end))
    }
}

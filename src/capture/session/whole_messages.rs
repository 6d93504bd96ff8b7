//! The usual case: a segment that is exactly one message of a connection known to be Kafka.
//!
//! Such segments need no buffers, and nothing else waits for them. They are processed without the steps in between,
//! with the same result.

use super::{Messages, Sink, StreamHandler};
use crate::capture::connection::{Connection, FrameData, Side};
use crate::capture::tcp::{PacketRef, StreamPosition};
use crate::protocol::decode::Frame;

impl StreamHandler<'_, '_> {
    /// Processes data if it is exactly one message. Otherwise returns `false`.
    #[inline]
    pub(super) fn whole_message(
        &mut self,
        position: StreamPosition,
        bytes: &[u8],
        packet: PacketRef,
    ) -> bool {
        if !self.messages.settings.short_cuts || !self.messages.events.is_empty() || self.output.is_done() {
            return false;
        }
        let Some(mut conn) = self.messages.connections.take(position.connection) else { return false };
        let is_whole = conn.take_whole(position, bytes);
        if is_whole {
            self.messages.whole_message(&mut conn, position, bytes, packet, self.output);
        }
        self.messages.connections.put(position.connection, conn);
        is_whole
    }
}

impl Messages<'_> {
    #[inline]
    fn whole_message(
        &mut self,
        conn: &mut Connection,
        position: StreamPosition,
        bytes: &[u8],
        packet: PacketRef,
        output: &mut dyn Sink,
    ) {
        let (size, first, last) = (bytes.len() as u64, packet, packet);
        let data = FrameData { bytes, size, missing: 0, not_kept: 0, is_cut: false, first, last };
        // Only the pending requests change.
        let before = conn.request_memory();
        self.frame(&data, conn, position.flow, output);
        let after = conn.request_memory();
        conn.counted = conn.counted - before + after;
        self.held = self.held - before + after;
    }
}

impl Connection {
    /// Whether data is exactly one message that nothing has to wait for. If so, it counts as received.
    #[inline]
    fn take_whole(&mut self, position: StreamPosition, bytes: &[u8]) -> bool {
        let (flow, side) = (position.flow, self.side(position.flow));
        let is_next = self.is_undisturbed()
            && match side {
                Side::Client => !self.exchange.expects_tokens() && !self.is_searching(flow.other()),
                Side::Broker => {
                    !self.exchange.expects_token_responses() && !self.must_wait(Frame { bytes, sized: true })
                }
            };
        let is_whole = is_next && self.framer_takes_whole(flow, bytes);
        if is_whole {
            self.received += bytes.len();
            self.has_late_requests = position.is_ahead && side == Side::Broker;
        }
        is_whole
    }
}

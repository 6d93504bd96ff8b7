//! The usual case: a segment that is exactly one message of a connection known to be Kafka.
//!
//! Such segments need no buffers, and nothing else waits for them. They are processed without the steps in between,
//! with the same result.

use super::{SessionState, Sink, StreamHandler};
use crate::capture::connection::{FrameExtent, SessionConnection, Side};
use crate::capture::tcp::{PacketRef, StreamPosition};
use crate::protocol::decode::{Frame, Placement};

impl StreamHandler<'_, '_> {
    /// Processes data if it is exactly one message. Otherwise returns `false`.
    #[inline]
    pub(super) fn whole_message(
        &mut self,
        position: StreamPosition,
        bytes: &[u8],
        packet: PacketRef,
    ) -> bool {
        if !self.state.settings.short_cuts || !self.state.waits.events.is_empty() || self.output.is_done() {
            return false;
        }
        let Some(mut conn) = self.state.connections.take(position.connection) else { return false };
        let is_whole = conn.take_whole(position, bytes);
        if is_whole {
            self.state.whole_message(&mut conn, position, bytes, packet, self.output);
        }
        self.state.connections.put(position.connection, conn);
        is_whole
    }
}

impl SessionState<'_> {
    #[inline]
    fn whole_message(
        &mut self,
        conn: &mut SessionConnection,
        position: StreamPosition,
        bytes: &[u8],
        packet: PacketRef,
        output: &mut dyn Sink,
    ) {
        let size = bytes.len() as u64;
        let extent = FrameExtent {
            size,
            placement: Placement::ALONE,
            missing: 0,
            not_kept: 0,
            is_cut: false,
            first: packet,
            last: packet,
            other_packets: Box::default(),
        };
        // Of the connection's memory, only that for pending requests changes.
        let before = conn.request_memory();
        self.frame(bytes, &extent, conn, position.flow, output);
        let after = conn.request_memory();
        conn.counted_memory = conn.counted_memory - before + after;
        self.memory.held = self.memory.held - before + after;
    }
}

impl SessionConnection {
    /// Whether data is exactly one message that nothing has to wait for. If so, it counts as received.
    #[inline]
    fn take_whole(&mut self, position: StreamPosition, bytes: &[u8]) -> bool {
        let flow = position.flow;
        let side = self.side(flow);
        let is_next = self.is_undisturbed()
            && !self.splitter.distrusts(side.sends())
            && !self.flows[!flow].may_end_with_turn()
            && match side {
                Side::Client => {
                    let responses = &self.flows[!flow];
                    !self.exchange.expects_tokens() && !responses.is_searching()
                }
                Side::Broker => {
                    !self.exchange.expects_token_responses() && !self.must_wait(Frame { bytes, sized: true })
                }
            };
        let is_whole = is_next && self.flows[flow].take_whole(bytes);
        if is_whole {
            self.judging.receive(bytes.len());
            self.doubts.has_late_requests = position.is_ahead && side == Side::Broker;
        }
        is_whole
    }
}

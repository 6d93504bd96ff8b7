//! The memory of all connections together.
//!
//! At the budget, memory is freed in the order of what that costs: first buffers that are empty, then the unfinished
//! messages of idle connections, and last these connections themselves. Each loss is reported.

use super::recognition::Reason;
use super::{Session, SessionState, Sink, StreamHandler, Wait};
use crate::capture::connection::{ReleaseCondition, SessionConnection, Side};
use crate::capture::dropped::Loss;
use crate::capture::tcp::{CloseReason, ConnectionId, Flow};
use crate::support::budget::Share;

/// The number of bytes kept of an incomplete message. They contain the topics of most messages.
const KEPT: usize = 4 << 10;

impl SessionState<'_> {
    /// Records that something was dropped.
    pub(super) fn lose(&mut self, loss: Loss) {
        self.memory.dropped.add(loss, &self.settings.budget);
    }

    /// Records that reassembly reached its limit and skipped a gap.
    pub(super) fn skipped_early(&mut self, conn: &mut SessionConnection, flow: Flow) {
        if !conn.flows[!flow].has_begun {
            // Without acknowledgments, every wait for a packet that the capture lacks ends like this. It is only a loss
            // if the packet still comes.
            conn.doubts.has_skipped_early = true;
        } else if !conn.is_foreign() {
            self.lose(Loss::Gap);
        }
    }

    /// Reports the oldest request of a connection as unanswered if there are very many, as in a capture of one
    /// direction. It is only a loss if a response still comes.
    #[inline]
    pub(super) fn limit_requests(&mut self, conn: &mut SessionConnection, output: &mut dyn Sink) {
        let bytes_each = if conn.flows[conn.broker_flow()].has_begun { 4 << 10 } else { 64 << 10 };
        if conn.exchange.waiting() > (self.settings.budget.bytes() / bytes_each).max(16)
            && let Some(request) = conn.exchange.pop_overtaken().or_else(|| conn.exchange.pop())
        {
            conn.request_infos.release(&request.info);
            conn.doubts.has_given_up = true;
            output.see_note(&self.unanswered_note(conn, request, CloseReason::Dropped, None));
        }
    }

    /// Puts a connection back into the table and updates the total memory.
    #[inline]
    pub(super) fn put(&mut self, id: ConnectionId, mut connection: Box<SessionConnection>) {
        let memory = connection.memory();
        self.memory.held = self.memory.held - connection.counted_memory + memory;
        connection.counted_memory = memory;
        self.connections.put(id, connection);
    }
}

impl Session<'_> {
    /// Frees memory if the connections exceed their limit.
    #[inline]
    pub(super) fn limit_memory(&mut self, output: &mut dyn Sink) {
        if self.memory() > self.limit() {
            self.free_memory(output);
        }
    }

    /// The memory for the connections, in bytes.
    #[inline]
    fn memory(&self) -> usize {
        let state = &self.state;
        self.tcp.memory() + state.memory.held + state.waits.events.memory() + state.translations.memory()
    }

    /// The memory that TLS secrets and tables leave for the connections, but never none, in bytes.
    #[inline]
    fn limit(&self) -> usize {
        let budget = &self.state.settings.budget;
        budget.available(Share::Connections).max(budget.limit(Share::Connections) / 8)
    }

    /// Whether an eighth of the limit is free. That much is freed at a time, so that the cost per packet does not
    /// depend on the number of connections.
    fn has_room(&self) -> bool {
        self.memory() <= self.limit() / 8 * 7
    }

    #[cold]
    fn free_memory(&mut self, output: &mut dyn Sink) {
        self.pause(output);
        self.free_spare_buffers();
        if !self.has_room() {
            self.tcp.forget_closed();
            self.state.translations.prune(&self.tcp);
        }
        self.drop_buffered_data(output);
        while !self.has_room() && self.tcp.has_open() {
            let mut handler = StreamHandler { state: &mut self.state, output };
            self.tcp.drop_idle(&mut handler);
            handler.process_events(Wait::No);
            self.state.translations.prune(&self.tcp);
        }
    }

    fn free_spare_buffers(&mut self) {
        for (_, id) in self.tcp.by_idle_time() {
            if let Some(mut conn) = self.state.connections.take(id) {
                conn.flows.free_spare_buffers();
                self.state.put(id, conn);
            }
        }
    }

    /// Drops the data of connections until there is room, starting with the one idle for longest.
    fn drop_buffered_data(&mut self, output: &mut dyn Sink) {
        let connections = self.tcp.by_idle_time();
        let kept_of_last = self.limit() / 8 * 3;
        for (index, (key, id)) in connections.iter().enumerate() {
            if self.has_room() {
                return;
            }
            let mut handler = StreamHandler { state: &mut self.state, output };
            self.tcp.skip_gaps(*key, &mut handler);
            // A single connection that takes nearly all memory has a large message in progress.
            let is_last = index + 1 == connections.len();
            handler.free_memory(*id, if is_last { kept_of_last } else { KEPT });
            handler.process_events(Wait::No);
        }
    }
}

impl StreamHandler<'_, '_> {
    /// Drops the data of a connection, except for the first `kept` bytes of an incomplete message.
    pub(super) fn free_memory(&mut self, connection: ConnectionId, kept: usize) {
        let Some(mut conn) = self.state.connections.take(connection) else { return };
        let is_held = conn.recognition.as_ref().is_some_and(|recognition| recognition.is_holding());
        self.conclude(&mut conn, Reason::Memory);
        if is_held && !conn.is_recognized() {
            self.state.lose(Loss::Search);
        }
        if !conn.deferred.is_empty() {
            self.state.lose(Loss::Request);
        }
        for flow in Flow::BOTH {
            if let Some(mut framer) = conn.take_framer(flow) {
                // A message that loses its end is reported when it is decoded.
                if framer.free_memory(kept) && framer.is_searching() {
                    self.state.lose(Loss::Search);
                }
                conn.put_framer(flow, framer);
            }
            if conn.side(flow) == Side::Broker {
                self.state.release(&mut conn, ReleaseCondition::All, self.output);
            }
        }
        conn.encryption.forget_partial_hellos();
        for _ in 0..conn.request_infos.drop_all(&mut conn.exchange) {
            self.state.lose(Loss::Details);
        }
        self.state.put(connection, conn);
    }
}

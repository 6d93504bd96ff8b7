//! The memory of all connections together.
//!
//! Idle connections are suspended long before the budget is reached, which loses nothing. Data is only dropped at the
//! budget, and that is reported.

use std::collections::BTreeSet;

use super::messages::unanswered_note;
use super::{Connection, Flow, Messages, Reason, Session, Sink, StreamHandler, SuspendedConnection, Wait};
use crate::capture::connection::{ReleaseCondition, Side};
use crate::capture::dropped::Loss;
use crate::capture::tcp::{CloseReason, ConnectionId, Key};
use crate::support::budget::Share;

/// The number of bytes kept of an incomplete message. They contain the topics of most messages.
const KEPT: usize = 4 << 10;

/// The memory for connections below which none is suspended, in bytes. It suffices for some 10,000.
const UNSUSPENDED: usize = 18 << 20;

impl Messages<'_> {
    /// Records that something was dropped.
    pub(super) fn lose(&mut self, loss: Loss) {
        self.dropped.add(loss, &self.settings.budget);
    }

    /// Records that reassembly reached its limit and skipped a gap.
    pub(super) fn skipped_early(&mut self, conn: &mut Connection, flow: Flow) {
        if !conn.has_begun(flow.other()) {
            // Without acknowledgments, every wait for a packet that the capture lacks ends like this. It is only a loss
            // if the packet still comes.
            conn.has_skipped_early = true;
        } else if !conn.is_foreign() {
            self.lose(Loss::Gap);
        }
    }

    /// Reports the oldest request of a connection as unanswered if there are very many, as in a capture of one
    /// direction. It is only a loss if a response still comes.
    #[inline]
    pub(super) fn limit_requests(&mut self, conn: &mut Connection, client: Flow, output: &mut dyn Sink) {
        let bytes_each = if conn.has_begun(client.other()) { 4 << 10 } else { 64 << 10 };
        if conn.exchange.waiting() > (self.settings.budget.bytes() / bytes_each).max(16)
            && let Some(request) = conn.exchange.pop_overtaken().or_else(|| conn.exchange.pop())
        {
            conn.forget(&request.info);
            conn.has_given_up = true;
            output.see_note(&unanswered_note(
                self.catalogue,
                conn,
                client,
                request,
                (CloseReason::Dropped, None),
            ));
        }
    }

    /// Puts a connection back into the table and updates the total memory.
    #[inline]
    pub(super) fn put(&mut self, id: ConnectionId, mut connection: Box<Connection>) {
        let memory = connection.memory();
        self.held = self.held - connection.counted + memory;
        connection.counted = memory;
        self.connections.put(id, connection);
    }

    /// Removes a connection if it is between two messages. Returns what must be kept.
    fn suspend(&mut self, id: ConnectionId) -> Option<SuspendedConnection> {
        self.connections.get_mut(id).filter(|conn| conn.is_idle())?;
        let conn = self.connections.take(id)?;
        self.connections.remove(id);
        self.held -= conn.counted;
        Some(conn.suspend())
    }
}

impl Session<'_> {
    /// Reduces the memory for a connection until it is used again, if it is between two messages.
    pub(super) fn suspend(&mut self, key: &Key, id: ConnectionId) {
        self.tcp.suspend(key, || self.messages.suspend(id));
    }

    /// Suspends connections and drops data as necessary.
    #[inline]
    pub(super) fn limit_memory(&mut self, output: &mut dyn Sink) {
        // Large messages can keep the memory high. It then has to grow by a quarter before the next attempt.
        let next_attempt = |active: usize| UNSUSPENDED.max(active + active / 4);
        self.suspend_at = self.suspend_at.clamp(UNSUSPENDED, next_attempt(self.active_memory()));
        if self.active_memory() > self.suspend_at {
            self.suspend_while(|session| session.active_memory() > UNSUSPENDED / 4 * 3);
            self.suspend_at = next_attempt(self.active_memory());
        }
        if self.exceeds(8) {
            self.free_memory(output);
        }
    }

    /// The memory for the connections that are not suspended, in bytes.
    #[inline]
    fn active_memory(&self) -> usize {
        self.tcp.memory() + self.messages.held + self.messages.events.memory()
    }

    /// The memory that TLS secrets and tables leave for the connections, but never none, in bytes.
    #[inline]
    fn limit(&self) -> usize {
        let budget = &self.messages.settings.budget;
        budget.available(Share::Connections).max(budget.limit(Share::Connections) / 8)
    }

    /// Whether the connections take more than this number of eighths of their limit.
    #[inline]
    fn exceeds(&self, eighths: usize) -> bool {
        let idle = self.tcp.suspended_memory() + self.messages.translations.memory();
        self.active_memory() + idle > self.limit() / 8 * eighths
    }

    /// Suspends connections, starting with the one idle for longest.
    #[cold]
    fn suspend_while(&mut self, is_needed: impl Fn(&Self) -> bool) {
        let waiting: BTreeSet<ConnectionId> = self.messages.events.connections().collect();
        for (key, id) in self.tcp.by_idle_time() {
            if !is_needed(self) {
                return;
            }
            if !waiting.contains(&id) {
                self.suspend(&key, id);
            }
        }
    }

    /// Suspends the connections idle for longest. If that is not enough, drops their data, and then the
    /// connections themselves. An eighth of the limit is freed at a time, so that the cost per packet does not
    /// depend on the number of connections.
    #[cold]
    fn free_memory(&mut self, output: &mut dyn Sink) {
        self.pause(output);
        self.suspend_while(|session| session.exceeds(7));
        if self.exceeds(7) {
            self.tcp.forget_closed();
            self.messages.translations.prune(&self.tcp);
        }
        let (idle, most) = (self.tcp.by_idle_time(), self.limit() / 8 * 3);
        for (key, id) in &idle {
            if !self.exceeds(7) {
                return;
            }
            let mut handler = StreamHandler { messages: &mut self.messages, output };
            self.tcp.skip_gaps(*key, &mut handler);
            // A single connection that takes nearly all memory has a large message in progress.
            let is_last = idle.last().is_some_and(|(_, last)| last == id);
            handler.free_memory(*id, if is_last { most } else { KEPT });
            handler.process_events(Wait::No);
        }
        while self.exceeds(7) && self.tcp.has_open() {
            let mut handler = StreamHandler { messages: &mut self.messages, output };
            self.tcp.drop_idle(&mut handler);
            handler.process_events(Wait::No);
            self.messages.translations.prune(&self.tcp);
        }
    }
}

impl StreamHandler<'_, '_> {
    /// Drops the data of a connection, except for the first `kept` bytes of an incomplete message.
    pub(super) fn free_memory(&mut self, connection: ConnectionId, kept: usize) {
        let Some(mut conn) = self.messages.connections.take(connection) else { return };
        let is_held = conn.recognition.as_ref().is_some_and(|recognition| recognition.is_holding());
        self.conclude(&mut conn, Reason::Memory);
        if is_held && !conn.is_recognized() {
            self.messages.lose(Loss::Search);
        }
        if conn.has_deferred() {
            self.messages.lose(Loss::Request);
        }
        for flow in [Flow::Forward, Flow::Backward] {
            if let Some(mut framer) = conn.take_framer(flow) {
                // A message that loses its end is reported when it is decoded.
                if framer.free_memory(kept) && framer.is_searching() {
                    self.messages.lose(Loss::Search);
                }
                conn.put_framer(flow, framer);
            }
            if conn.side(flow) == Side::Broker {
                self.messages.release(&mut conn, flow, ReleaseCondition::All, self.output);
            }
        }
        conn.forget_hellos();
        (0..conn.forget_infos()).for_each(|_| self.messages.lose(Loss::Details));
        self.messages.put(connection, conn);
    }
}

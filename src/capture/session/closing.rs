//! The end of a connection: its last messages, and the notes about how it went.

use super::StreamHandler;
use super::tls::tls_end;
use crate::capture::connection::{ReleaseCondition, SessionConnection};
use crate::capture::dropped::Loss;
use crate::capture::tcp::{CloseReason, ConnectionId};
use crate::capture::{CaptureNote, ClosedConnection, ConnectionNote, RefusedTunnel};

impl StreamHandler<'_, '_> {
    /// Removes a connection that was taken from the table, after all of its events.
    pub(super) fn close_connection(&mut self, mut conn: Box<SessionConnection>, reason: CloseReason) {
        self.state.connections.remove(ConnectionId(conn.number));
        self.state.memory.held -= conn.counted_memory;
        if reason == CloseReason::Dropped {
            self.state.lose(Loss::Connection);
        }
        // The requests come first, so that the last responses find them.
        for flow in [conn.client_flow(), conn.broker_flow()] {
            self.with_framer(&mut conn, flow, |framer, frames| framer.end(frames));
        }
        self.state.release(&mut conn, ReleaseCondition::All, self.output);
        // The responses and the end of the connection can have fallen into a blackout.
        let last_asked = conn.exchange.pending().last().and_then(|request| request.end);
        if conn.end.is_none() && self.state.flaws.silences.has_blackout_since(last_asked) {
            conn.doubts.lacks_response = true;
        }

        let is_for_broker = self.is_meant_for_broker(&conn);
        let mut closed = conn.closed(is_for_broker || self.state.brokers.is_expected_at(conn.broker()));
        closed.watched_until = self.state.flaws.early_ends.get(&[closed.client, closed.broker]).copied();
        if conn.had_only_other_data() && !(closed.is_encrypted && closed.is_kafka_port) {
            self.state.foreign_connections += 1;
        }
        if closed.is_kafka_port {
            self.state.flaws.missing.add_connection(conn.number, conn.lacks_so_far());
        }
        if self.state.current.count == 0 {
            self.state.other_traffic.add(conn.other_kind());
        }
        self.report_failed_setup(&conn, &closed, is_for_broker);
        self.report_tls_outcome(&conn, &closed);
        self.report_unanswered(&mut conn, reason);
        self.output.see_closed(&closed);
    }

    /// Whether the server, or the one that the client has asked a proxy for, is expected to be a broker.
    pub(super) fn leads_to_broker(&self, conn: &SessionConnection) -> bool {
        let brokers = &self.state.brokers;
        match conn.proxy.tunnel_server() {
            Some(server) => brokers.is_expected_behind(conn.broker(), server, &self.state.settings.ports),
            None => conn.is_forced || brokers.is_expected_at(conn.broker()),
        }
    }

    /// Whether a connection leads to a broker, unless it is an open tunnel, whose content speaks for itself.
    pub(super) fn is_meant_for_broker(&self, conn: &SessionConnection) -> bool {
        let is_readable = conn.proxy_refusal().is_none() && !conn.encryption.is_used;
        let is_open_tunnel = is_readable && conn.proxy.tunnel_server().is_some();
        !is_open_tunnel && self.leads_to_broker(conn)
    }

    /// Says why a connection to a broker had no message, if TCP or a proxy shows it.
    fn report_failed_setup(
        &mut self,
        conn: &SessionConnection,
        closed: &ClosedConnection,
        is_for_broker: bool,
    ) {
        if let Some(reply) = closed.proxy_refusal {
            let server = conn.proxy.tunnel_server().map(str::to_owned);
            let tunnel = RefusedTunnel { server, reply, time: closed.first.time, is_for_broker };
            self.output.see_note(&conn.note(ConnectionNote::TunnelRefused(tunnel)));
        } else if closed.is_kafka_port && !conn.has_frames {
            if let Some(failure) = closed.failure {
                self.output.see_note(&conn.note(ConnectionNote::Failed(failure)));
            }
            // Otherwise this note precedes the first message.
            if let Some(note) = conn.preamble_note() {
                self.output.see_note(&note);
            }
        }
    }

    fn report_tls_outcome(&mut self, conn: &SessionConnection, closed: &ClosedConnection) {
        let end = tls_end(conn);
        // An irregular end has the alerts that were decrypted, and so says more than the handshake.
        if let Some(failure) = closed.failed_handshake
            && end.as_ref().is_none_or(CaptureNote::is_regular_tls)
        {
            self.output.see_note(&conn.note(ConnectionNote::HandshakeFailed(failure)));
        }
        if let Some(end) = end {
            self.output.see_note(&end);
        }
        if let Some(hello) = conn.unanswered_hello() {
            let (from, to) = conn.endpoints(hello.flow);
            let ended = conn.ended(hello.packet.time);
            self.output.see_note(&CaptureNote::HelloUnanswered { connection: conn.number, from, to, ended });
        }
    }

    fn report_unanswered(&mut self, conn: &mut SessionConnection, reason: CloseReason) {
        self.state.report_overtaken(conn, self.output);
        while let Some(request) = conn.exchange.pop() {
            let ended = conn.ended(request.end);
            self.output.see_note(&self.state.unanswered_note(conn, request, reason, ended));
        }
    }
}

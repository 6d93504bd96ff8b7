//! Processing the events of connections, either at once or in the order of the queue.

use super::event_queue::{Event, Queued, Wait};
use super::messages::unanswered_note;
use super::tls::tls_end;
use super::{Messages, Sink, StreamHandler};
use crate::capture::connection::{Connection, FinOrRst, ReleaseCondition, Side};
use crate::capture::dropped::Loss;
use crate::capture::note::CaptureNote;
use crate::capture::recognition::{ReleasedSegment, Urgency};
use crate::capture::tcp::{CloseReason, ConnectionId, Flow, PacketRef, StreamPosition, TcpNote};
use crate::capture::{ConnectionNote, GapKind, RefusedTunnel, Stretch};

impl Messages<'_> {
    /// Whether an event can be processed, or does not need to wait.
    fn is_ready(&mut self, Queued { connection, event, .. }: &Queued) -> bool {
        let Some(conn) = self.connections.get_mut(*connection) else { return true };
        match event {
            Event::Held => conn.is_recognized() || conn.backlog.has_next() || conn.backlog.was_postponed(),
            Event::Joined(flow) => conn.has_begun(*flow),
            Event::Waiting { flow, since } => conn.waits_since[flow.index()] != *since || conn.is_foreign(),
            _ => true,
        }
    }

    /// Advances the current packet, and releases the responses that are due.
    fn advance_to(&mut self, packet: u64, output: &mut dyn Sink) {
        while let Some((due, _)) = self.response_waits.front().copied()
            && due < packet
        {
            self.packets = self.packets.max(due);
            self.release_overdue(output);
        }
        self.packets = self.packets.max(packet);
    }
}

impl StreamHandler<'_, '_> {
    /// Processes an event after all earlier ones.
    pub(super) fn enqueue_event(&mut self, connection: ConnectionId, packet: u64, event: Event) {
        if self.messages.events.is_empty() {
            return self.process_event(connection, event);
        }
        self.messages.events.add(Queued { connection, packet, event });
        if self.messages.events.is_full() {
            self.process_events(Wait::Until(self.messages.read));
        }
    }

    /// Reports a note after all earlier events.
    pub(super) fn report(&mut self, note: CaptureNote) {
        if self.messages.events.is_empty() {
            self.output.see_note(&note);
            return;
        }
        let (connection, packet) = (ConnectionId(0), self.messages.read);
        self.messages.events.add(Queued { connection, packet, event: Event::Note(Box::new(note)) });
    }

    /// Processes the queued events that are due.
    #[cold]
    pub(super) fn process_events(&mut self, wait: Wait) {
        let messages = &mut *self.messages;
        let mut events = std::mem::take(&mut messages.events);
        while let Some(next) = events.next(wait, |next, is_overdue| {
            self.messages.is_ready(next) || is_overdue && !self.is_promising(next)
        }) {
            self.messages.advance_to(next.packet, self.output);
            if matches!(next.event, Event::Held) && wait != Wait::No {
                self.decide(next.connection, Urgency::Blocking);
            }
            self.process_event(next.connection, next.event);
        }
        if events.is_empty() {
            self.messages.advance_to(self.messages.read, self.output);
        }
        self.messages.events = events;
    }

    /// Whether an event is worth a longer wait. The short responses of old versions say too little by themselves, and the
    /// next request can take seconds.
    fn is_promising(&mut self, queued: &Queued) -> bool {
        if matches!(queued.event, Event::Waiting { .. }) {
            return true;
        }
        matches!(queued.event, Event::Held)
            && self.decide(queued.connection, Urgency::Blocking)
            && self
                .messages
                .connections
                .get_mut(queued.connection)
                .and_then(|conn| conn.recognition.as_ref())
                .is_some_and(|recognition| recognition.awaits_other_side())
    }

    fn process_event(&mut self, connection: ConnectionId, event: Event) {
        match event {
            Event::Note(note) => {
                self.output.see_note(&note);
                return;
            }
            Event::FinOrRst(flow, flag, packet) => {
                if let Some(conn) = self.messages.connections.get_mut(connection) {
                    conn.end.get_or_insert(FinOrRst { flow, flag, packet });
                }
                return;
            }
            _ => {}
        }
        let Some(mut conn) = self.messages.connections.take(connection) else { return };
        match event {
            Event::Held => match conn.backlog.next() {
                Some(released) => self.process_released(&mut conn, &released),
                None if conn.is_recognized() => {}
                None => conn.backlog.postpone(),
            },
            Event::Data(position, bytes, packet) => self.process_data(&mut conn, position, &bytes, packet),
            Event::Gap(position, length, stretch) => self.process_gap(&mut conn, position, length, stretch),
            Event::Unacknowledged(flow, sent) => self.process_unacknowledged(&mut conn, flow, sent),
            Event::NotCaptured(flow, until) => {
                let stretch = Stretch::new(conn.opening().packet.time, until);
                self.messages.report_gap(&conn, flow, GapKind::Messages, stretch, self.output);
            }
            // Responses can wait for their requests until the connection is closed.
            Event::End(position) if conn.is_recognized() && conn.side(position.flow) == Side::Client => {
                self.with_framer(&mut conn, position.flow, |framer, side| framer.end(side));
            }
            Event::TcpNote(flow, note, packet) if !conn.is_foreign() => {
                if matches!(note, TcpNote::Late { .. }) && conn.has_skipped_early {
                    self.messages.lose(Loss::Gap);
                }
                let (from, to) = conn.endpoints(flow);
                self.output.see_note(&CaptureNote::Tcp { connection: conn.number, from, to, note, packet });
            }
            Event::Close(reason) => return self.close(conn, reason),
            Event::Joined(_)
            | Event::Waiting { .. }
            | Event::FinOrRst(..)
            | Event::End(_)
            | Event::TcpNote(..)
            | Event::Note(_) => {}
        }
        self.messages.put(connection, conn);
    }

    /// Processes data of a recognized connection.
    pub(super) fn process_data(
        &mut self,
        conn: &mut Connection,
        position: StreamPosition,
        bytes: &[u8],
        packet: PacketRef,
    ) {
        if conn.wants_data() {
            if let Some(response) = conn.foreign_response(position.flow, bytes) {
                let ((from, to), connection, packet) =
                    (conn.endpoints(position.flow), conn.number, packet.number);
                self.output.see_note(&CaptureNote::ForeignResponse {
                    connection,
                    from,
                    to,
                    response,
                    packet,
                });
            }
            if let Some(hello) = read_hello(conn, position.flow, bytes, packet) {
                self.output.see_note(&hello);
            }
            conn.before_data(position.flow, position.is_ahead, packet);
            self.take(conn, position.flow, bytes, packet);
        }
        conn.has_data[position.flow.index()] = true;
    }

    /// Processes data that was buffered for recognition.
    pub(super) fn process_released(&mut self, conn: &mut Connection, released: &ReleasedSegment) {
        let ReleasedSegment { flow, packet, is_ahead, skipped, ref bytes } = *released;
        conn.before_data(flow, is_ahead, packet);
        if let Some(length) = skipped {
            self.with_framer(conn, flow, |framer, _| framer.skip(length, packet));
            if bytes.is_empty() {
                return;
            }
            self.with_framer(conn, flow, |framer, side| framer.align(side));
        }
        self.feed(conn, flow, bytes, packet);
    }

    fn close(&mut self, mut conn: Box<Connection>, reason: CloseReason) {
        self.messages.connections.remove(ConnectionId(conn.number));
        self.messages.held -= conn.counted;
        if reason == CloseReason::Dropped {
            self.messages.lose(Loss::Connection);
        }
        let broker = if conn.side(Flow::Forward) == Side::Broker { Flow::Forward } else { Flow::Backward };
        for flow in [broker.other(), broker] {
            self.with_framer(&mut conn, flow, |framer, side| framer.end(side));
        }
        self.messages.release(&mut conn, broker, ReleaseCondition::All, self.output);
        // TLS connections have a note of their own.
        if (conn.is_foreign() || conn.has_only_preamble() && !conn.is_encrypted)
            && !conn.has_hello()
            && !conn.has_frames
        {
            self.messages.foreign_connections += 1;
        }
        // The responses and the end of the connection can have fallen into a blackout.
        let asked = conn.exchange.pending().last().and_then(|request| request.end);
        conn.lacks_response |= conn.end.is_none() && self.messages.silences.has_blackout_since(asked);
        let Messages { brokers, settings, .. } = &*self.messages;
        let is_for_broker = match conn.tunnel_server() {
            // The content of an open tunnel speaks for itself.
            Some(_) if conn.proxy_refusal().is_none() && !conn.is_encrypted => false,
            Some(server) => brokers.is_expected_behind(conn.broker(), server, &settings.ports),
            None => conn.is_forced || brokers.is_expected_at(conn.broker()),
        };
        let closed = conn.closed(broker, is_for_broker || brokers.is_expected_at(conn.broker()));
        if let Some(reply) = closed.proxy_refusal {
            let server = conn.tunnel_server().map(str::to_owned);
            let tunnel = RefusedTunnel { server, reply, time: closed.first.time, is_for_broker };
            self.output.see_note(&conn.note(ConnectionNote::TunnelRefused(tunnel)));
        } else if closed.is_kafka_port && !conn.has_frames {
            let failure = closed.failure.map(|failure| conn.note(ConnectionNote::Failed(failure)));
            failure.iter().chain(&conn.preamble_note()).for_each(|note| _ = self.output.see_note(note));
        }
        let end = tls_end(&conn);
        // The note about the end has the alerts that were decrypted.
        let failure =
            closed.failed_handshake.filter(|_| end.as_ref().is_none_or(CaptureNote::is_regular_tls));
        let failure = failure.map(|failure| conn.note(ConnectionNote::HandshakeFailed(failure)));
        failure.iter().chain(&end).for_each(|note| _ = self.output.see_note(note));
        if let Some((flow, packet)) = conn.unanswered_hello() {
            let ((from, to), ended) = (conn.endpoints(flow), conn.ended(packet.time));
            self.output.see_note(&CaptureNote::HelloUnanswered { connection: conn.number, from, to, ended });
        }
        self.messages.report_overtaken(&mut conn, broker.other(), self.output);
        while let Some(request) = conn.exchange.pop() {
            let ended = conn.ended(request.end);
            self.output.see_note(&unanswered_note(
                self.messages.catalogue,
                &conn,
                broker.other(),
                request,
                (reason, ended),
            ));
        }
        self.output.see_closed(&closed);
    }
}

/// Detects TLS. Returns a note once the hello is complete.
pub(super) fn read_hello(
    conn: &mut Connection,
    flow: Flow,
    bytes: &[u8],
    packet: PacketRef,
) -> Option<CaptureNote> {
    let hello = conn.read_hello(flow, bytes)?;
    if hello.is_client {
        conn.hello = Some((flow, packet));
    }
    let (from, to) = conn.endpoints(flow);
    Some(CaptureNote::Tls { connection: conn.number, from, to, hello })
}

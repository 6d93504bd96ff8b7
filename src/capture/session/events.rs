//! Processing the events of connections, either at once or in the order of the queue.

use super::event_queue::{Event, Queued, Wait};
use super::{SessionState, Sink, StreamHandler};
use crate::capture::connection::{FinOrRst, SessionConnection, Side};
use crate::capture::dropped::Loss;
use crate::capture::missing::Lack;
use crate::capture::note::CaptureNote;
use crate::capture::recognition::{ReleasedSegment, Urgency};
use crate::capture::tcp::{ConnectionId, EndFlag, PacketRef, StreamPosition, TcpNote};
use crate::capture::{GapKind, Period};

impl SessionState<'_> {
    /// Whether an event can be processed, or does not need to wait.
    fn is_ready(&mut self, Queued { connection, event, .. }: &Queued) -> bool {
        let Some(conn) = self.connections.get_mut(*connection) else { return true };
        match event {
            Event::Held => conn.is_recognized() || conn.backlog.has_next() || conn.backlog.was_postponed(),
            Event::Joined(flow) => conn.flows[*flow].has_begun,
            Event::Waiting { flow, since } => {
                conn.flows[*flow].waits_since != Some(*since) || conn.is_foreign()
            }
            _ => true,
        }
    }

    /// Advances the current packet, and releases the responses that are due.
    fn advance_to(&mut self, packet: u64, output: &mut dyn Sink) {
        while let Some(wait) = self.waits.responses.front().copied()
            && wait.due < packet
        {
            self.progress.processed = self.progress.processed.max(wait.due);
            self.release_overdue(output);
        }
        self.progress.processed = self.progress.processed.max(packet);
    }
}

impl StreamHandler<'_, '_> {
    /// Processes an event after all earlier ones.
    pub(super) fn enqueue_event(&mut self, connection: ConnectionId, event: Event) {
        if self.state.waits.events.is_empty() {
            return self.process_event(connection, event);
        }
        self.state.waits.events.add(Queued { connection, packet: self.state.progress.read, event });
        if self.state.waits.events.is_full() {
            self.process_events(Wait::Until(self.state.progress.read));
        }
    }

    /// Reports a note after all earlier events.
    pub(super) fn report(&mut self, note: CaptureNote) {
        if self.state.waits.events.is_empty() {
            self.output.see_note(&note);
            return;
        }
        // No connection has this number.
        let connection = ConnectionId(0);
        let packet = self.state.progress.read;
        self.state.waits.events.add(Queued { connection, packet, event: Event::Note(Box::new(note)) });
    }

    /// Processes the queued events that are due.
    #[cold]
    pub(super) fn process_events(&mut self, wait: Wait) {
        let mut events = std::mem::take(&mut self.state.waits.events);
        while let Some(next) = events.next(wait, |next, is_overdue| {
            self.state.is_ready(next) || is_overdue && !self.is_promising(next)
        }) {
            self.state.advance_to(next.packet, self.output);
            if matches!(next.event, Event::Held) && wait != Wait::No {
                self.decide(next.connection, Urgency::Blocking);
            }
            self.process_event(next.connection, next.event);
        }
        if events.is_empty() {
            self.state.advance_to(self.state.progress.read, self.output);
        }
        self.state.waits.events = events;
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
                .state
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
                if let Some(conn) = self.state.connections.get_mut(connection) {
                    conn.end.get_or_insert(FinOrRst { flow, flag, packet });
                }
                return;
            }
            _ => {}
        }
        let Some(mut conn) = self.state.connections.take(connection) else { return };
        match event {
            Event::Held => match conn.backlog.next() {
                Some(released) => self.process_released(&mut conn, &released),
                None if conn.is_recognized() => {}
                None => conn.backlog.postpone(),
            },
            Event::Data(position, bytes, packet) => self.process_data(&mut conn, position, &bytes, packet),
            Event::Gap(position, length, period) => self.process_gap(&mut conn, position, length, period),
            Event::ResetIgnored => conn.end = conn.end.filter(|end| end.flag == EndFlag::Fin),
            Event::RecordsMissed(flow) => conn.flows[flow].lacks_records = true,
            Event::Unacknowledged(flow, sent) => self.process_unacknowledged(&mut conn, flow, sent),
            Event::NotCaptured(flow, until) => {
                conn.flows[flow].has_unseen |= !conn.is_foreign();
                let period = Period::covering(conn.opening.packet.time, until);
                self.state.report_gap(&conn, flow, GapKind::Messages, period, self.output);
            }
            Event::End(StreamPosition { flow, .. }) => {
                conn.flows[flow].is_finished = true;
                // Responses can wait for their requests until the connection is closed.
                if conn.is_recognized() && conn.side(flow) == Side::Client {
                    self.with_framer(&mut conn, flow, |framer, frames| framer.end(frames));
                }
            }
            Event::TcpNote(flow, note, packet) if !conn.is_foreign() => {
                match note {
                    TcpNote::Late { .. } if conn.doubts.has_skipped_early => self.state.lose(Loss::Gap),
                    TcpNote::Late { .. } => self.state.settings.budget.report_limit(
                        "TCP segments that were captured far out of order were ignored",
                        "see the notes",
                    ),
                    TcpNote::OutOfWindow { length: 1.. }
                    | TcpNote::AfterEnd { .. }
                    | TcpNote::BeforeStart { .. } => {
                        conn.lacks.add(Lack::Ignored);
                        let period = Period::covering(packet.time, packet.time);
                        self.state.report_gap(&conn, flow, GapKind::Messages, period, self.output);
                    }
                    TcpNote::OutOfWindow { .. } | TcpNote::Conflict { .. } => {}
                }
                let (from, to) = conn.endpoints(flow);
                self.output.see_note(&CaptureNote::Tcp { connection: conn.number, from, to, note, packet });
            }
            Event::Close(reason) => return self.close_connection(conn, reason),
            Event::Joined(_)
            | Event::Waiting { .. }
            | Event::FinOrRst(..)
            | Event::TcpNote(..)
            | Event::Note(_) => {}
        }
        self.state.put(connection, conn);
    }

    /// Processes data of a recognized connection.
    pub(super) fn process_data(
        &mut self,
        conn: &mut SessionConnection,
        position: StreamPosition,
        bytes: &[u8],
        packet: PacketRef,
    ) {
        if conn.wants_data() {
            if let Some(response) = conn.foreign_response(position.flow, bytes) {
                let (from, to) = conn.endpoints(position.flow);
                self.output.see_note(&CaptureNote::ForeignResponse {
                    connection: conn.number,
                    from,
                    to,
                    response,
                    packet: packet.number,
                });
            }
            if let Some(hello) = self.state.read_hello(conn, position.flow, bytes, packet) {
                self.output.see_note(&hello);
            }
            conn.before_data(position.flow, position.is_ahead, packet);
            self.take(conn, position.flow, bytes, packet);
        }
        conn.flows[position.flow].has_data = true;
    }

    /// Processes data that was buffered for recognition.
    pub(super) fn process_released(&mut self, conn: &mut SessionConnection, released: &ReleasedSegment) {
        let ReleasedSegment { flow, packet, is_ahead, skipped, ref bytes } = *released;
        conn.before_data(flow, is_ahead, packet);
        if let Some(length) = skipped {
            self.with_framer(conn, flow, |framer, _| framer.skip(length, packet));
            if bytes.is_empty() {
                return;
            }
            self.with_framer(conn, flow, |framer, frames| framer.align(frames));
        }
        self.feed(conn, flow, bytes, packet);
    }
}

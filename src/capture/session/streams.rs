//! From the byte streams of TCP reassembly to the framers of their connections.

use super::event_queue::{Event, Queued, Wait};
use super::frames::FrameHandler;
use super::recognition::Reason;
use super::tls::UNKNOWN_LENGTH;
use super::{SessionState, Sink};
use crate::capture::connection::SessionConnection;
use crate::capture::framing::{FrameLimits, Framer, are_frames};
use crate::capture::tcp::{
    Beginning, CloseReason, ConnectionId, EndFlag, Flow, GapReason, Opening, PacketRef, Receiver,
    StreamPosition, Tcp, TcpNote,
};
use crate::capture::{CaptureNote, ConnectFailure, Duration, GapKind, Period, Segment, Time, elapsed};
use crate::input::made_up::TlsMark;

/// The time after which a client repeats its SYN.
const SYN_TIMEOUT: Duration = Duration::from_secs(1);
/// The number of connections from which on they get small buffers.
const MANY_CONNECTIONS: usize = 64;

/// Receives the streams of all connections.
pub(super) struct StreamHandler<'f, 'c> {
    pub state: &'f mut SessionState<'c>,
    pub output: &'f mut dyn Sink,
}

impl Receiver for StreamHandler<'_, '_> {
    fn open(&mut self, connection: ConnectionId, opening: &Opening) {
        let mut conn = SessionConnection::new(connection.0, *opening, |end| self.state.brokers.contains(end));
        let ports = &self.state.settings.ports;
        if let Some(client) =
            Flow::BOTH.into_iter().find(|flow| ports.contains(&conn.endpoints(*flow).1.port))
        {
            conn.set_client(client);
            conn.is_forced = true;
        }
        self.state.put(connection, Box::new(conn));
        self.output.connection(connection.0, opening);
    }

    fn marked(&mut self, connection: ConnectionId, mark: TlsMark) {
        if let Some(conn) = self.state.connections.get_mut(connection) {
            conn.opening.tls_mark = Some(mark);
        }
    }

    fn joined(&mut self, connection: ConnectionId, flow: Flow) {
        let packet = self.state.progress.read;
        self.state.waits.events.add(Queued { connection, packet, event: Event::Joined(flow) });
    }

    fn begin(&mut self, connection: ConnectionId, flow: Flow, beginning: Beginning) {
        // With few connections, each can keep a buffer for a response of the usual size.
        let limits = if self.state.connections.len() < MANY_CONNECTIONS {
            FrameLimits { reused: 256 << 10, ..FrameLimits::default() }
        } else {
            FrameLimits::for_many()
        };
        if let Some(mut conn) = self.state.connections.take(connection) {
            conn.begin(flow, beginning, limits);
            self.state.put(connection, conn);
        }
    }

    fn data(&mut self, position: StreamPosition, bytes: &[u8], packet: PacketRef) {
        if !self.whole_message(position, bytes, packet) {
            self.partial_data(position, bytes, packet);
        }
    }

    fn gap(&mut self, position: StreamPosition, length: u64, reason: GapReason, mut period: Period) {
        let Some(mut conn) = self.state.connections.take(position.connection) else { return };
        period.end = self.state.progress.time.map_or(period.end, |now| now.clamp(period.start, period.end));
        self.stream_gap(&mut conn, position, length, reason, period);
        self.state.put(position.connection, conn);
    }

    fn waiting(&mut self, connection: ConnectionId, flow: Flow, is_waiting: bool) {
        self.set_waiting(connection, flow, is_waiting);
    }

    fn buffered(&mut self, connection: ConnectionId, flow: Flow, bytes: &[u8]) {
        let Some(mut conn) = self.state.connections.take(connection) else { return };
        self.recognize_beyond_gap(&mut conn, flow, bytes);
        self.state.put(connection, conn);
    }

    fn unacknowledged(&mut self, connection: ConnectionId, flow: Flow, sent: Time) {
        self.enqueue_event(connection, Event::Unacknowledged(flow, sent));
    }

    fn not_captured(&mut self, connection: ConnectionId, flow: Flow) {
        self.state.flaws.has_missed = true;
        self.enqueue_event(connection, Event::NotCaptured(flow, self.state.progress.time));
    }

    fn silent(&mut self, connection: ConnectionId, flow: Flow) {
        if let Some(conn) = self.state.connections.get_mut(connection) {
            conn.flows[flow].is_silent = true;
        }
    }

    fn is_beginning(&self, data: &[u8]) -> bool {
        are_frames(data)
    }

    fn fin_or_rst(&mut self, connection: ConnectionId, flow: Flow, flag: EndFlag, packet: PacketRef) {
        self.enqueue_event(connection, Event::FinOrRst(flow, flag, packet));
    }

    fn out_of_time_order(&mut self, connection: ConnectionId, segment: &Segment<'_>, later: Option<Time>) {
        self.state.set_out_of_order(connection, segment, later, self.output);
    }

    fn reset_ignored(&mut self, connection: ConnectionId) {
        self.enqueue_event(connection, Event::ResetIgnored);
    }

    fn end(&mut self, position: StreamPosition) {
        self.end_tls(position);
        self.enqueue_event(position.connection, Event::End(position));
    }

    fn never_established(&mut self, connection: ConnectionId, is_refused: bool) {
        let Some(conn) = self.state.connections.get_mut(connection) else { return };
        let waited = elapsed(conn.opening.packet.time, self.state.progress.time);
        if is_refused {
            conn.failure = Some(ConnectFailure::Refused);
        } else if waited >= Some(SYN_TIMEOUT) {
            conn.failure = Some(ConnectFailure::Unanswered);
        }
    }

    fn close(&mut self, connection: ConnectionId, reason: CloseReason) {
        let Some(mut conn) = self.state.connections.take(connection) else { return };
        self.finish_tls(&mut conn, connection);
        self.conclude(&mut conn, Reason::End);
        self.state.put(connection, conn);
        self.enqueue_event(connection, Event::Close(reason));
    }

    fn after_close(&mut self, connection: ConnectionId, _: Flow, segment: &Segment<'_>, length: u64) {
        let (from, to) = (segment.source, segment.destination);
        if self.state.brokers.contains(&from) || self.state.brokers.contains(&to) {
            self.state.ignore_after_close(connection.0, segment, self.output);
            let note = TcpNote::AfterEnd { length };
            self.report(CaptureNote::Tcp {
                connection: connection.0,
                from,
                to,
                note,
                packet: segment.packet_ref(),
            });
        }
    }

    fn note(&mut self, connection: ConnectionId, flow: Flow, note: TcpNote, packet: PacketRef) {
        self.enqueue_event(connection, Event::TcpNote(flow, note, packet));
    }
}

impl StreamHandler<'_, '_> {
    /// Passes a segment to reassembly, and processes the waits that end with it.
    #[inline]
    pub(super) fn segment(&mut self, segment: &Segment<'_>, tcp: &mut Tcp) {
        self.state.progress.time = segment.time;
        self.state.flaws.silences.packet(segment.time);
        let is_snapped = segment.snap_length > 0 && segment.payload.len() < segment.length as usize;
        if is_snapped && !self.state.flaws.has_snap_length {
            self.state.flaws.has_snap_length = true;
            self.report(CaptureNote::SnapLength { packet: segment.packet, length: segment.snap_length });
        }
        let translated;
        let segment = match self.state.translations.original(segment, tcp) {
            // Reassembly ignores the copy, unless the original is missing.
            Some([source, destination]) => {
                translated = Segment { source, destination, ..*segment };
                &translated
            }
            // It would look like a retransmission, or make its neighbors look so.
            None if segment.hop == Segment::OTHER_POINT => segment,
            None => {
                Period::extend(&mut self.state.progress.times, segment.time);
                self.output.see_segment(segment);
                segment
            }
        };
        let connections = tcp.connections();
        tcp.segment(segment, self);
        if tcp.connections() > connections {
            self.state.translations.opened(segment);
        }
        if !self.state.waits.undecided.is_empty() {
            self.decide_overdue();
        }
        if !self.state.waits.events.is_empty() {
            if self.state.waits.events.is_half_full() {
                tcp.skip_missed(self);
            }
            self.process_events(Wait::Until(self.state.progress.read));
        }
    }

    /// Processes data that is not exactly one message.
    #[inline(never)]
    fn partial_data(&mut self, position: StreamPosition, bytes: &[u8], packet: PacketRef) {
        let Some(mut conn) = self.state.connections.take(position.connection) else { return };
        let bytes = &*conn.read_beginning(position, bytes);
        if conn.encryption.take_http_offer() && !self.leads_to_broker(&conn) {
            conn.set_https();
        }
        if !bytes.is_empty() && !self.tls_data(&mut conn, position, bytes, packet) {
            self.plain_data(&mut conn, position, bytes, packet);
        }
        if let Some(time) = packet.time
            && conn.encryption.begins_undecrypted_data()
        {
            self.state.report_gap(&conn, position.flow, GapKind::Undecrypted, Period::at(time), self.output);
        }
        self.state.put(position.connection, conn);
        if self.state.waits.events.is_full() {
            self.process_events(Wait::Until(self.state.progress.read));
        }
    }

    /// Processes data that is not encrypted, or was decrypted.
    pub(super) fn plain_data(
        &mut self,
        conn: &mut SessionConnection,
        position: StreamPosition,
        bytes: &[u8],
        packet: PacketRef,
    ) {
        if !conn.is_recognized() && self.hold(conn, position, bytes, packet) {
            conn.flows[position.flow].has_data = true;
        } else if self.state.waits.events.is_empty() || !conn.wants_data() {
            self.process_data(conn, position, bytes, packet);
        } else {
            let event = Event::Data(position, bytes.into(), packet);
            self.state.waits.events.add(Queued {
                connection: position.connection,
                packet: packet.number,
                event,
            });
        }
    }

    /// Passes data to the framer of its direction.
    pub(super) fn feed(&mut self, conn: &mut SessionConnection, flow: Flow, bytes: &[u8], packet: PacketRef) {
        conn.judging.receive(bytes.len());
        self.state.progress.framed_at = packet.time;
        conn.flows[flow].fed_at = packet.time;
        conn.flows[flow].lacks_records = false;
        if conn.flows[!flow].may_end_with_turn() {
            self.end_turn(conn, !flow);
        }
        // After a gap, a segment that is a plausible message says more than the size fields before it.
        if conn.flows.any_has_gap()
            && conn.flows[flow].is_unsure()
            && are_frames(bytes)
            && self.is_message(conn, flow, bytes)
        {
            self.with_framer(conn, flow, |framer, frames| framer.realign(frames));
        }
        self.with_framer(conn, flow, |framer, frames| framer.data(bytes, packet, frames));
    }

    /// Deals with the incomplete frame of a direction when the other side begins to send.
    fn end_turn(&mut self, conn: &mut SessionConnection, flow: Flow) {
        // Data that is missing or late is no pause of its sender.
        if conn.flows[flow].lacks_records {
            // A request must precede its response, so it cannot wait for the length of the gap.
            self.with_framer(conn, flow, |framer, frames| framer.gap(UNKNOWN_LENGTH, frames));
        } else if conn.flows[flow].waits_since.is_none()
            && !conn.doubts.has_late_requests
            && !conn.doubts.is_out_of_order
        {
            self.with_framer(conn, flow, |framer, frames| framer.end_turn(frames));
        }
    }

    /// Lets the framer of a direction work. The frames that it finds are processed at once.
    pub(super) fn with_framer(
        &mut self,
        conn: &mut SessionConnection,
        flow: Flow,
        work: impl FnOnce(&mut Framer, &mut FrameHandler<'_, '_>),
    ) {
        let Some(mut framer) = conn.take_framer(flow) else { return };
        let mut frames =
            FrameHandler { state: &mut *self.state, output: &mut *self.output, conn: &mut *conn, flow };
        work(&mut framer, &mut frames);
        conn.put_framer(flow, framer);
    }
}

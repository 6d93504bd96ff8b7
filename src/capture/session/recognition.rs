//! Recognition of connections, and processing of the data buffered for it.

use super::event_queue::{Event, Queued};
use super::state::UndecidedConnection;
use super::{SessionState, StreamHandler};
use crate::capture::connection::SessionConnection;
use crate::capture::framing::{Plausibility, are_frames, boundary};
use crate::capture::recognition::{Recognition, ReleasedSegment, Urgency, Verdict, is_plausible};
use crate::capture::tcp::{ConnectionId, Flow, PacketRef, StreamPosition};
use crate::capture::{Endpoint, Side};
use crate::input::conversation::response_id;
use crate::protocol::decode::Frame;

/// The number of packets after which less evidence is sufficient.
const RECOGNITION_WAIT: u64 = 8;

/// The reason to decide whether a connection is Kafka.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Reason {
    /// Data is missing.
    Gap,
    /// The memory limit was reached.
    Memory,
    /// No more data arrives.
    End,
}

impl StreamHandler<'_, '_> {
    /// Passes data to the framer. If the stream was joined midway, checks whether it begins with a message.
    pub(super) fn take(&mut self, conn: &mut SessionConnection, flow: Flow, bytes: &[u8], packet: PacketRef) {
        if conn.flows[flow].is_midway() && self.is_message(conn, flow, bytes) {
            self.with_framer(conn, flow, |framer, frames| framer.align(frames));
        }
        self.feed(conn, flow, bytes, packet);
    }

    /// Buffers data until the connection is recognized. Returns `false` if it can be processed at once.
    pub(super) fn hold(
        &mut self,
        conn: &mut SessionConnection,
        position: StreamPosition,
        bytes: &[u8],
        packet: PacketRef,
    ) -> bool {
        if let Some(hello) = self.state.read_hello(conn, position.flow, bytes, packet) {
            self.report(hello);
        }
        // TLS data is not buffered.
        let Some(mut recognition) = conn.recognition.take() else { return true };
        if recognition.is_certain(position.flow, bytes, &self.state.current.decoder) {
            conn.set_client(position.flow);
            self.state.brokers.insert(conn.broker());
            return false;
        }
        if recognition.is_from_broker(position.flow, bytes) {
            conn.set_client(!position.flow);
            return false;
        }
        let now = self.state.progress.read;
        if !recognition.is_holding() {
            let due = now + RECOGNITION_WAIT;
            self.state.waits.undecided.insert(UndecidedConnection {
                due,
                connection: position.connection,
                since: now,
            });
        }
        let verdict = recognition.data(position, bytes, packet, &mut self.state.current.decoder);
        let verdict = self.reconsider(conn, &mut recognition, verdict);
        let is_full = recognition.is_full();
        if conn.backlog.was_postponed() && self.state.waits.events.is_empty() {
            conn.backlog.postpone();
        } else {
            let connection = position.connection;
            let packet = packet.number;
            self.state.waits.events.add(Queued { connection, packet, event: Event::Held });
        }
        self.settle(conn, recognition, verdict);
        if is_full {
            self.conclude(conn, Reason::Memory);
        }
        true
    }

    /// Recognizes a connection whose first request is missing by a later one, which waits behind the gap.
    pub(super) fn recognize_beyond_gap(&mut self, conn: &mut SessionConnection, flow: Flow, bytes: &[u8]) {
        let is_client = conn.opening.client_is_known && flow == Flow::Forward;
        if is_client
            && !conn.is_recognized()
            && are_frames(bytes)
            && boundary::request(self.state.catalogue, None, bytes) == Plausibility::Certain
            && let Some(recognition) = conn.recognition.take()
        {
            self.settle(conn, recognition, Verdict::Kafka(flow));
        }
    }

    /// Decides about connections that have had buffered data for a while, so that their messages are not
    /// delayed too long.
    #[cold]
    pub(super) fn decide_overdue(&mut self) {
        let now = self.state.progress.read;
        while let Some(undecided) = self.state.waits.undecided.first().copied()
            && undecided.due <= now
        {
            self.state.waits.undecided.pop_first();
            if self.decide(undecided.connection, Urgency::Idle) {
                // Another connection can show that one of the endpoints is a broker.
                let due = now + 2 * (now - undecided.since);
                self.state.waits.undecided.insert(UndecidedConnection { due, ..undecided });
            }
        }
    }

    /// Decides whether a connection is Kafka if there is enough evidence. Returns whether it is still
    /// unknown.
    pub(super) fn decide(&mut self, connection: ConnectionId, urgency: Urgency) -> bool {
        let Some(mut conn) = self.state.connections.take(connection) else { return false };
        let holding = conn.recognition.take_if(|recognition| recognition.is_holding());
        let was_holding = holding.is_some();
        if let Some(mut recognition) = holding {
            let is_broker = |end: &Endpoint| self.state.brokers.contains(end);
            let verdict = recognition.verdict_so_far(
                &conn.opening,
                is_broker,
                urgency,
                &mut self.state.current.decoder,
            );
            let verdict = self.reconsider(&conn, &mut recognition, verdict);
            self.settle(&mut conn, recognition, verdict);
        }
        let is_open = was_holding && !conn.is_recognized();
        self.state.put(connection, conn);
        is_open
    }

    /// Whether data whose predecessor is missing begins with a message.
    pub(super) fn is_message(&mut self, conn: &SessionConnection, flow: Flow, bytes: &[u8]) -> bool {
        let is_response = conn.side(flow) == Side::Broker;
        let frame = Frame::split(bytes).0;
        if is_response && response_id(frame).is_some_and(|id| conn.exchange.expects(id)) {
            return true;
        }
        are_frames(bytes) && is_plausible(&mut self.state.current.decoder, frame, is_response)
    }

    /// Decides whether a connection is Kafka with the data that there is.
    pub(super) fn conclude(&mut self, conn: &mut SessionConnection, reason: Reason) {
        let Some(mut recognition) = conn.recognition.take_if(|recognition| recognition.is_holding()) else {
            return;
        };
        let has_ended = reason == Reason::End;
        recognition.is_picked = has_ended && self.state.progress.read == 1;
        let is_broker = |end: &Endpoint| self.state.brokers.contains(end);
        let mut verdict = recognition.conclude(&conn.opening, is_broker, &mut self.state.current.decoder);
        if verdict == Verdict::Undecided && has_ended {
            verdict = Verdict::Foreign;
        }
        if !matches!(verdict, Verdict::Kafka(_))
            && let Some(client) = self.faulty_client(conn, &mut recognition, verdict, has_ended)
        {
            verdict = Verdict::Kafka(client);
        }
        if verdict == Verdict::Undecided {
            // Later data can be more conclusive.
            self.release(conn, recognition.forget());
        }
        self.settle(conn, recognition, verdict);
    }

    /// Discards the data buffered so far, which does not belong to a message.
    pub(super) fn forget(&mut self, conn: &mut SessionConnection) {
        if let Some(mut recognition) = conn.recognition.take_if(|recognition| recognition.is_holding()) {
            self.release(conn, recognition.forget());
            conn.recognition = Some(recognition);
        }
    }

    fn settle(&mut self, conn: &mut SessionConnection, recognition: Box<Recognition>, verdict: Verdict) {
        let client = match verdict {
            Verdict::Undecided => return conn.recognition = Some(recognition),
            Verdict::Foreign => return conn.set_foreign(),
            Verdict::Kafka(client) => client,
        };
        conn.set_client(client);
        self.state.brokers.insert(conn.broker());
        self.release(conn, recognition.release(client));
    }

    /// Takes back the verdict that an open connection is of another protocol, if a mistake explains its data or still may.
    fn reconsider(
        &mut self,
        conn: &SessionConnection,
        recognition: &mut Recognition,
        verdict: Verdict,
    ) -> Verdict {
        if verdict != Verdict::Foreign {
            return verdict;
        }
        match self.faulty_client(conn, recognition, verdict, false) {
            Some(client) => Verdict::Kafka(client),
            None if recognition.awaits_rest_of_request(self.state.catalogue) => Verdict::Undecided,
            None => Verdict::Foreign,
        }
    }

    /// The direction whose data is the mistake of a Kafka client, although the `verdict` would give it up.
    fn faulty_client(
        &mut self,
        conn: &SessionConnection,
        recognition: &mut Recognition,
        verdict: Verdict,
        has_ended: bool,
    ) -> Option<Flow> {
        if verdict == Verdict::Foreign && self.has_request_for_broker(conn, recognition) {
            return Some(Flow::Forward);
        }
        let SessionState { first_requests, brokers, settings, catalogue, .. } = &mut *self.state;
        recognition.find_faulty_client(has_ended, catalogue, |flow, bytes| {
            let receiver = conn.endpoints(flow).1;
            // A proxy that has carried Kafka can carry anything.
            let is_for_broker = match conn.proxy.tunnel_server() {
                Some(server) => brokers.is_expected_behind(receiver, server, &settings.ports),
                None => brokers.is_expected_at(receiver),
            };
            first_requests.is_request(catalogue, bytes, is_for_broker, &settings.budget)
        })
    }

    /// Whether data that fits no request is meant as one, since it is sent to a broker.
    fn has_request_for_broker(&self, conn: &SessionConnection, recognition: &Recognition) -> bool {
        let brokers = &self.state.brokers;
        // A proxy that has carried Kafka can carry anything.
        if conn.proxy.tunnel_server().is_some() {
            return self.is_meant_for_broker(conn) && recognition.has_absurd_request(false);
        }
        brokers.is_expected_at(conn.broker())
            && recognition.has_absurd_request(brokers.contains(&conn.broker()))
    }

    /// Adds recognized segments to the backlog, and processes the overdue ones.
    fn release(&mut self, conn: &mut SessionConnection, segments: Vec<ReleasedSegment>) {
        conn.backlog.extend(segments);
        while let Some(released) = conn.backlog.next_overdue() {
            self.process_released(conn, &released);
        }
    }
}

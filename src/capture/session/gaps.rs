//! Missing data: waiting for it, going on without it, and saying when it was sent.

use super::event_queue::{Event, Queued};
use super::recognition::Reason;
use super::{SessionState, Sink, StreamHandler};
use crate::capture::connection::SessionConnection;
use crate::capture::missing::{Lack, Lacks};
use crate::capture::tcp::{ConnectionId, Flow, GapReason, StreamPosition};
use crate::capture::{
    ConnectionGap, Duration, Gap, GapKind, MarkedOmission, Missing, Omission, Period, Segment, Side, Time,
};

/// The time within which data is acknowledged or repeated (RFC 6298).
const RETRANSMISSION_TIMEOUT: Duration = Duration::from_secs(1);

impl SessionState<'_> {
    /// Tells the output that a direction lacks data.
    pub(super) fn report_gap(
        &self,
        conn: &SessionConnection,
        flow: Flow,
        kind: GapKind,
        period: Period,
        output: &mut dyn Sink,
    ) {
        if conn.is_foreign() && kind != GapKind::Undecrypted {
            return;
        }
        let side = conn.side(flow);
        let (client, broker) = conn.endpoints(conn.client_flow());
        let sender = (conn.is_recognized() || conn.opening.client_is_known).then_some(side);
        let is_kafka = self.may_be_kafka(conn);
        let gap = ConnectionGap { kind, period, connection: conn.number, client, broker, sender, is_kafka };
        output.see_gap(&Gap::Connection(gap));
    }

    /// Tells the output that a partial copy omits messages.
    pub(super) fn omit(&mut self, connection: ConnectionId, marked: &MarkedOmission, output: &mut dyn Sink) {
        let MarkedOmission { omission, client, broker, time, .. } = *marked;
        let Some(conn) = self.connections.get_mut(connection) else { return };
        if conn.doubts.may_lack_anything {
            return;
        }
        conn.lacks.add(Lack::Omitted);
        let (kind, period) = (omission.kind(), omission.period);
        let gap = ConnectionGap {
            kind,
            period,
            connection: conn.number,
            client,
            broker,
            sender: None,
            is_kafka: true,
        };
        output.see_gap(&Gap::Connection(gap));
        if kind == GapKind::Omitted {
            conn.doubts.has_omissions = true;
            conn.doubts.may_lack_anything = omission == Omission::ANYWHERE;
            // The marks follow the first message of the connection.
            if time.is_none_or(|time| period.start < time) {
                output.see_gap(&Gap::Connection(ConnectionGap { kind: GapKind::Beginning, ..gap }));
            }
        }
    }

    /// Records that a segment of a closed connection to a broker has data that is ignored.
    pub(super) fn ignore_after_close(
        &mut self,
        connection: u64,
        segment: &Segment<'_>,
        output: &mut dyn Sink,
    ) {
        let (client, broker, sender) = if self.brokers.contains(&segment.destination) {
            (segment.source, segment.destination, Side::Client)
        } else {
            (segment.destination, segment.source, Side::Broker)
        };
        let mut lacks = Lacks::default();
        lacks.add(Lack::Ignored);
        self.flaws.missing.add_connection(connection, lacks);
        output.see_gap(&Gap::Connection(ConnectionGap {
            kind: GapKind::Messages,
            period: Period::covering(segment.time, segment.time),
            connection,
            client,
            broker,
            sender: Some(sender),
            is_kafka: true,
        }));
    }

    /// Records that the directions of a connection are out of time order. That also holds for its queued events.
    pub(super) fn set_out_of_order(
        &mut self,
        connection: ConnectionId,
        segment: &Segment<'_>,
        later: Option<Time>,
        output: &mut dyn Sink,
    ) {
        if let Some(mut conn) = self.connections.take(connection) {
            conn.doubts.is_out_of_order = true;
            conn.lacks.add(Lack::OutOfOrder);
            // To the analysis, a message that comes too late is as good as missing.
            for flow in Flow::BOTH {
                self.report_gap(
                    &conn,
                    flow,
                    GapKind::Messages,
                    Period::covering(segment.time, later),
                    output,
                );
            }
            self.put(connection, conn);
        } else if self.brokers.contains(&segment.source) || self.brokers.contains(&segment.destination) {
            let mut lacks = Lacks::default();
            lacks.add(Lack::OutOfOrder);
            self.flaws.missing.add_connection(connection.0, lacks);
        }
    }

    /// What the capture lacks so far. Connections are still open if reading has stopped early.
    pub(super) fn missing(&self) -> Missing {
        let mut missing = self.flaws.missing.clone();
        for conn in self.connections.iter().filter(|conn| self.may_be_kafka(conn)) {
            missing.add_connection(conn.number, conn.lacks_so_far());
        }
        missing
    }

    fn may_be_kafka(&self, conn: &SessionConnection) -> bool {
        conn.has_frames || conn.is_forced || self.brokers.is_expected_at(conn.broker())
    }
}

impl StreamHandler<'_, '_> {
    /// Holds later events back while a stream waits for data, so that the messages behind a gap keep their places.
    pub(super) fn set_waiting(&mut self, connection: ConnectionId, flow: Flow, is_waiting: bool) {
        let packet = self.state.progress.read;
        let Some(conn) = self.state.connections.get_mut(connection) else { return };
        conn.flows[flow].waits_since = is_waiting.then_some(packet);
        if is_waiting && !conn.is_foreign() {
            self.state.waits.events.add(Queued {
                connection,
                packet,
                event: Event::Waiting { flow, since: packet },
            });
        }
    }

    /// Processes a gap in a TCP stream.
    pub(super) fn stream_gap(
        &mut self,
        conn: &mut SessionConnection,
        position: StreamPosition,
        length: u64,
        reason: GapReason,
        period: Period,
    ) {
        let StreamPosition { connection, flow, .. } = position;
        conn.missing += length;
        if !conn.is_foreign() {
            conn.lacks.add(if matches!(reason, GapReason::Truncated(_)) {
                Lack::Truncated
            } else {
                Lack::Missed
            });
        }
        conn.lose_beginning();
        conn.flows[flow].has_final_gap |= reason == GapReason::End;
        if reason == GapReason::Limit {
            self.state.skipped_early(conn, flow);
        }
        if !matches!(reason, GapReason::Truncated(_)) {
            self.state.flaws.has_missed = true;
            conn.flows[flow].skipped_at = self.state.progress.read;
            self.state.waits.events.let_overtake(connection);
            if let Some(blackout) = self.state.flaws.silences.blackout(connection, flow, period) {
                self.state.flaws.missing.add_pause();
                self.output.see_gap(&Gap::Blackout(blackout));
            }
        }
        let Some(tls) = &mut conn.encryption.tls else {
            return self.plain_gap(conn, position, length, period);
        };
        tls.gap(flow, length);
        if self.state.waits.events.is_empty() {
            conn.flows[flow].lacks_records = true;
        } else {
            self.state.waits.events.add(Queued { connection, packet: 0, event: Event::RecordsMissed(flow) });
        }
        conn.flows[flow].has_gap = true;
        conn.doubts.lacks_response |= conn.side(flow) == Side::Broker;
        self.state.report_gap(conn, flow, GapKind::Messages, period, self.output);
    }

    /// Processes a gap in data that is not encrypted, or was decrypted, after all earlier events.
    pub(super) fn plain_gap(
        &mut self,
        conn: &mut SessionConnection,
        position: StreamPosition,
        length: u64,
        period: Period,
    ) {
        // What the other side has sent stays usable.
        if conn.recognition.as_ref().is_some_and(|recognition| recognition.holds(position.flow)) {
            self.conclude(conn, Reason::Gap);
        }
        if let Some(recognition) = &mut conn.recognition {
            recognition.lose_alignment(position.flow);
        }
        if self.state.waits.events.is_empty() {
            return self.process_gap(conn, position, length, period);
        }
        // The data after the gap can belong to an earlier packet than the last one.
        let event = Event::Gap(position, length, period);
        self.state.waits.events.add(Queued { connection: position.connection, packet: 0, event });
    }

    /// A request that was not repeated has been acknowledged, possibly by its response. If the capture has missed
    /// nothing else, it has more likely left out the segments without data.
    pub(super) fn process_unacknowledged(&mut self, conn: &mut SessionConnection, flow: Flow, sent: Time) {
        let due = sent + RETRANSMISSION_TIMEOUT;
        let is_asking = conn.side(flow) == Side::Client && conn.exchange.waiting() > 0 && conn.end.is_none();
        if self.state.flaws.has_missed && is_asking && self.state.progress.time >= Some(due) {
            conn.doubts.lacks_response = true;
            conn.lacks.add(Lack::Missed);
            self.state.report_gap(
                conn,
                !flow,
                GapKind::Messages,
                Period { start: sent, end: due },
                self.output,
            );
        }
    }

    /// Passes a gap to the framer.
    pub(super) fn process_gap(
        &mut self,
        conn: &mut SessionConnection,
        position: StreamPosition,
        length: u64,
        period: Period,
    ) {
        let flow = position.flow;
        let kind = if conn.is_within_body(flow, length) { GapKind::Cut } else { GapKind::Messages };
        self.state.report_gap(conn, flow, kind, period, self.output);
        conn.flows[flow].has_gap = true;
        let is_broker = conn.side(flow) == Side::Broker;
        conn.doubts.lacks_response |= is_broker;
        self.with_framer(conn, flow, |framer, frames| framer.gap(length, frames));
        // The gap can have more than the end of the response that the framer has just passed on.
        conn.doubts.lacks_response |= is_broker && kind == GapKind::Messages;
    }
}

//! A TCP connection: its two streams, and the segments that belong to it.

use super::limits::Limits;
use super::receiver::{CloseReason, ConnectionId, EndFlag, Flow, PacketRef, Receiver, TcpNote};
use super::recent::RecentBytes;
use super::reset::Reset;
use super::stream::{Stream, StreamContext};
use crate::capture::tcp::SeqNumber;
use crate::capture::{Duration, Endpoint, Segment, Serial, Time, elapsed};

/// Ordinary captures are out of time order by less than this, since several processors handle their packets.
const MAX_JITTER: Duration = Duration::from_millis(1);
/// The time without any reply that shows a peer to be unreachable. A packet that is captured twice has no such pause.
const MIN_UNREACHABLE: Duration = Duration::from_secs(1);

/// The relation of a segment to the connection with the same endpoints.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Belongs {
    /// It belongs to the connection.
    Yes,
    /// It begins a new connection.
    No,
    /// Its sequence number is out of the window.
    OutOfWindow,
    /// It clears away a half-open connection between the same endpoints.
    ToEarlier,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Open,
    /// Closed by RST or FIN. Segments that were in flight can still follow.
    Finishing(CloseReason),
    Closed,
    /// Closed by a reset that then turned out to be ignored. The next data is read as a new connection.
    ClosedInError,
}

/// How far the handshake has come.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Setup {
    /// There was nothing but the SYN of the client.
    Connecting,
    /// The reply to that was RST.
    Refused,
    Over,
}

/// The two streams of a connection, and how far it has been opened and closed.
// The fields that each segment needs are adjacent.
#[repr(C)]
pub(super) struct TcpConnection {
    streams: [Stream; 2],
    pub id: ConnectionId,
    /// The number of its last segment, counted over all connections.
    pub last: u64,
    /// The number of its segments.
    segments: u64,
    from: Endpoint,
    /// That of its first segment.
    first_serial: Serial,
    state: State,
    setup: Setup,
    /// Whether segments of each direction were captured.
    is_captured: [bool; 2],
    /// Whether acknowledgments have shown segments of a direction before any of it was captured.
    has_unseen: bool,
    /// Whether it is in the list of connections whose gaps are to be skipped.
    pub is_due: bool,
    /// For each direction, the sequence number after the last segment that was out of the window.
    out_of_window: [Option<SeqNumber>; 2],
    /// The time of the last segment of each direction, apart from those that only continued their streams.
    last_times: [Option<Time>; 2],
    /// The reset that has ended it.
    reset: Option<Box<Reset>>,
}

/// The state that the streams of all connections share.
pub(super) struct Shared<'c> {
    pub receiver: &'c mut dyn Receiver,
    pub limits: &'c Limits,
    pub held: &'c mut usize,
    pub recent: &'c mut RecentBytes,
}

impl Shared<'_> {
    /// The context for a stream whose other direction is not behind.
    #[inline]
    fn context(
        &mut self,
        connection: ConnectionId,
        flow: Flow,
        segments: u64,
        packet: PacketRef,
    ) -> StreamContext<'_> {
        StreamContext {
            receiver: self.receiver,
            limits: self.limits,
            held: self.held,
            recent: self.recent,
            connection,
            flow,
            is_ahead: false,
            segments,
            packet,
        }
    }
}

impl TcpConnection {
    pub fn new(id: ConnectionId, from: Endpoint, first_serial: Serial) -> TcpConnection {
        let streams = [Stream::new(), Stream::new()];
        TcpConnection {
            id,
            last: 0,
            from,
            first_serial,
            streams,
            state: State::Open,
            setup: Setup::Connecting,
            segments: 0,
            is_captured: [false; 2],
            has_unseen: false,
            is_due: false,
            out_of_window: [None; 2],
            last_times: [None; 2],
            reset: None,
        }
    }

    pub fn flow(&self, segment: &Segment<'_>) -> Flow {
        if segment.source == self.from { Flow::Forward } else { Flow::Backward }
    }

    pub fn is_closed(&self) -> bool {
        matches!(self.state, State::Closed | State::ClosedInError)
    }

    /// Determines whether a segment belongs to this connection.
    pub fn belongs(&mut self, segment: &Segment<'_>) -> Belongs {
        let flow = self.flow(segment);
        let stream = &self.streams[flow];
        let other = &self.streams[!flow];
        if segment.syn {
            let fits_other = match segment.acknowledgment {
                Some(next) => other.accepts_syn(next - 1) || other.has_sent(next),
                // Before this SYN, the other side can only have sent the SYN-ACK.
                None => !stream.is_unknown() || other.is_unknown() || other.has_syn(),
            };
            // Windows repeats a SYN that was refused, but with another serial than a second recording of it has.
            let is_copy = segment.serial == self.first_serial && segment.serial != Serial::Unknown;
            if is_copy && self.setup == Setup::Refused && stream.accepts_syn(segment.sequence) {
                return Belongs::ToEarlier;
            }
            let fits = stream.accepts_syn(segment.sequence) && fits_other && self.setup != Setup::Refused;
            return if fits { Belongs::Yes } else { Belongs::No };
        }
        if !has_data(segment) {
            if self.ends_half_open(segment) {
                return Belongs::ToEarlier;
            }
            let far = (segment.fin || segment.rst) && stream.is_out_of_window(segment);
            return if far { Belongs::OutOfWindow } else { Belongs::Yes };
        }
        if self.state == State::ClosedInError {
            return Belongs::No;
        }
        if self.state != State::Open || stream.is_finished() {
            return if stream.was_in_flight(segment) { Belongs::Yes } else { Belongs::No };
        }
        if !stream.is_out_of_window(segment) {
            return Belongs::Yes;
        }
        // A single invalid sequence number must not end the connection. Two segments of one direction that agree
        // begin a new one, also with a response between them.
        let expected = self.out_of_window[flow].replace(segment.sequence + segment.length);
        if expected == Some(segment.sequence) { Belongs::No } else { Belongs::OutOfWindow }
    }

    /// A server that still has an old connection answers a SYN with an ACK of that. The client resets it, and repeats
    /// its SYN (RFC 9293, section 3.5.1).
    fn ends_half_open(&self, segment: &Segment<'_>) -> bool {
        let is_foreign = |number| !self.streams[Flow::Forward].has_sent(number);
        self.setup == Setup::Connecting
            && match self.flow(segment) {
                Flow::Forward => {
                    segment.rst && segment.acknowledgment.is_none() && is_foreign(segment.sequence)
                }
                Flow::Backward => {
                    !segment.rst && !segment.fin && segment.acknowledgment.is_some_and(is_foreign)
                }
            }
    }

    /// Whether the reply to data that has followed a reset is still due. It will show if the peers ignore the reset.
    pub fn awaits_verdict_on_reset(&self, now: Option<Time>) -> bool {
        self.reset.as_ref().is_some_and(|reset| reset.awaits_reply(now))
    }

    /// Takes back a reset if a segment shows that the peers have ignored it. Returns whether it has done so.
    #[inline]
    pub fn review_reset(&mut self, segment: &Segment<'_>, receiver: &mut dyn Receiver) -> bool {
        let flow = self.flow(segment);
        let Some(reset) = &mut self.reset else { return false };
        let stream = &self.streams[flow];
        let is_new = stream.undelivered(segment) > 0 && !stream.has_acknowledged(segment.sequence);
        if stream.is_out_of_window(segment) || !reset.is_refuted_by(flow, segment, is_new) {
            return false;
        }
        self.reset = None;
        if self.is_closed() {
            self.state = State::ClosedInError;
        } else {
            self.state = State::Open;
            receiver.reset_ignored(self.id);
        }
        true
    }

    /// Processes a segment that only continues its stream, if nothing is buffered or missing in either direction.
    /// Most segments are such, and need none of the other steps. Otherwise returns `false`.
    #[inline]
    pub fn continue_with(&mut self, segment: &Segment<'_>, mut shared: Shared<'_>) -> bool {
        let flow = self.flow(segment);
        let [forward, backward] = &mut self.streams;
        let (own, other) = if flow == Flow::Forward { (forward, backward) } else { (backward, forward) };
        let is_usual = self.state == State::Open
            && !(segment.syn || segment.fin || segment.rst)
            && own.is_continued_by(segment)
            && segment.acknowledgment.is_some_and(|next| other.acknowledge_delivered(next));
        if !is_usual {
            return false;
        }
        self.segments += 1;
        self.is_captured[flow] = true;
        let packet = segment.packet_ref();
        let mut cx = shared.context(self.id, flow, self.segments, packet);
        own.deliver(segment.payload, packet, &mut cx);
        true
    }

    /// Processes a segment of this connection. Returns whether the connection is possibly complete.
    #[inline]
    pub fn segment(&mut self, segment: &Segment<'_>, mut shared: Shared<'_>) -> bool {
        self.segments += 1;
        let flow = self.flow(segment);
        let packet = segment.packet_ref();
        let id = self.id;
        let mut cx = shared.context(id, !flow, self.segments, packet);
        self.last_times[flow] = segment.time;
        if self.is_written_late(flow, segment) {
            cx.receiver.out_of_time_order(id, segment, self.last_times[!flow]);
        }
        if self.is_closed() {
            let length = self.streams[flow].undelivered(segment);
            if length > 0 && has_data(segment) {
                cx.receiver.after_close(id, flow, segment, length);
            }
            return false;
        }
        if self.setup == Setup::Connecting && (!segment.syn || segment.acknowledgment.is_some()) {
            let is_reply = flow == Flow::Backward
                && segment.acknowledgment.is_some_and(|next| self.streams[Flow::Forward].has_sent(next));
            self.setup = if segment.rst && is_reply { Setup::Refused } else { Setup::Over };
        }
        if segment.fin || segment.rst {
            let other = !flow;
            if self.is_captured[other]
                && segment.acknowledgment.is_some_and(|next| self.streams[other].lacks_fin(next))
            {
                // A half close can have been acknowledged long before.
                let time = self.streams[other].missed_fin().or(packet.time);
                cx.receiver.fin_or_rst(id, other, EndFlag::Fin, PacketRef { time, ..packet });
            }
            let flag = if segment.rst { EndFlag::Reset } else { EndFlag::Fin };
            cx.receiver.fin_or_rst(id, flow, flag, packet);
        }
        self.is_captured[flow] = true;
        let is_other_captured = self.is_captured[!flow];
        let [forward, backward] = &mut self.streams;
        let (own, other) = if flow == Flow::Forward { (forward, backward) } else { (backward, forward) };
        cx.is_ahead = own.is_behind();
        // A reset that has nothing to acknowledge has the number 0.
        let acknowledgment = segment.acknowledgment.filter(|next| !segment.rst || *next != SeqNumber(0));
        if !is_other_captured {
            self.has_unseen |=
                acknowledgment.is_some_and(|next| own.has_syn() || other.has_advanced_unseen(next));
            if self.has_unseen {
                cx.receiver.not_captured(id, !flow);
            }
            // Brokers never speak first, so all that the client can acknowledge by then is the SYN-ACK.
            if let Some(next) =
                segment.acknowledgment.filter(|_| !segment.rst && own.begins_at(segment.sequence))
            {
                other.imply_syn(next);
            }
        }
        // The data that the sender has acknowledged precedes the data that it sends.
        match acknowledgment {
            // A SYN-ACK has the initial sequence number of the other side, whose SYN can be missing.
            Some(next) if segment.syn => other.syn(next - 1, &mut cx),
            Some(next) => other.acknowledge(next, &mut cx),
            None => {}
        }
        if has_data(segment)
            && let Some(next) = segment.acknowledgment
        {
            other.expect_reply_at(next, packet.time);
        }
        other.tick(&mut cx);
        cx.flow = flow;
        cx.is_ahead = is_other_captured && other.is_behind();
        if segment.syn {
            own.syn(segment.sequence, &mut cx);
        } else if segment.length == 0 {
            own.begin_as_implied(&mut cx);
        }
        if !is_other_captured {
            own.skip_old_gaps(segment, &mut cx);
        }
        // The payload of RST is a diagnostic text, not data (RFC 9293, section 3.5.3).
        if !segment.rst {
            own.segment(segment, &mut cx);
        }
        own.tick(&mut cx);
        if segment.rst && self.state == State::Open {
            self.state = State::Finishing(CloseReason::Reset(flow));
            self.reset = Some(Box::new(Reset::new(flow, segment)));
            return true;
        }
        self.may_have_ended()
    }

    /// Whether the file has a segment after later ones of the other direction. Times alone do not show that, since a
    /// clock can step back. But nothing is acknowledged before it is sent.
    #[inline]
    fn is_written_late(&self, flow: Flow, segment: &Segment<'_>) -> bool {
        let stream = &self.streams[flow];
        // A connection that has been answered before its SYN can be short, but is too far ahead for jitter.
        let is_answered =
            segment.syn && segment.acknowledgment.is_none() && self.streams[!flow].has_delivered();
        let jitter = if is_answered { Duration::ZERO } else { MAX_JITTER };
        elapsed(segment.time, self.last_times[!flow]) > Some(jitter)
            && stream.has_acknowledged(segment.sequence)
            && if segment.syn { !self.is_captured[flow] } else { stream.undelivered(segment) > 0 }
    }

    /// Whether a gap is to be skipped even if the connection has no more segments.
    #[inline]
    pub fn has_evidence(&self) -> bool {
        self.streams.iter().any(Stream::has_evidence)
    }

    /// Skips the gaps for which there was evidence by packet `until`. `now` is the current packet. Returns whether the
    /// connection is possibly complete.
    pub fn skip_missed(&mut self, until: u64, now: PacketRef, mut shared: Shared<'_>) -> bool {
        self.each_stream(&mut shared, |stream, cx| {
            cx.packet = now;
            stream.skip_missed(until, cx);
        });
        self.may_have_ended()
    }

    fn may_have_ended(&mut self) -> bool {
        if self.state != State::Open {
            return self.is_complete();
        }
        let finished = self.streams.iter().any(Stream::is_finished);
        if finished {
            let both = self.streams.iter().all(|stream| stream.is_finished() || stream.is_unknown());
            if both {
                self.state = State::Finishing(CloseReason::Finished);
            }
        }
        self.state != State::Open
    }

    /// Whether the connection is still considered closed. If only one side was captured and sent FIN, the
    /// connection reopens when the other side appears.
    pub fn is_finishing(&mut self) -> bool {
        let are_known = !self.streams.iter().any(Stream::is_unknown);
        if self.state == State::Finishing(CloseReason::Finished) && are_known && !self.is_complete() {
            self.state = State::Open;
        }
        matches!(self.state, State::Finishing(_))
    }

    /// Whether both sides have sent FIN and all data before it, or there can be none.
    pub fn is_complete(&self) -> bool {
        self.setup == Setup::Refused || self.streams.iter().all(Stream::is_finished)
    }

    /// Reports a segment that is out of the window.
    pub fn note_out_of_window(&self, segment: &Segment<'_>, receiver: &mut dyn Receiver) {
        let packet = segment.packet_ref();
        let length = if has_data(segment) { u64::from(segment.length) } else { 0 };
        receiver.note(self.id, self.flow(segment), TcpNote::OutOfWindow { length }, packet);
    }

    /// Delivers the buffered data and closes the connection. `reason` is used unless a FIN or RST has given
    /// another one.
    pub fn close(&mut self, reason: CloseReason, mut shared: Shared<'_>) {
        let reason = match self.state {
            State::Open => reason,
            State::Finishing(reason) => reason,
            State::Closed | State::ClosedInError => return,
        };
        self.state = State::Closed;
        self.each_stream(&mut shared, Stream::flush);
        let receiver = shared.receiver;
        for flow in Flow::BOTH {
            if self.streams[flow].is_silent() || self.is_unreachable(flow) {
                receiver.silent(self.id, flow);
            }
            if self.has_unseen && !self.is_captured[flow] {
                receiver.not_captured(self.id, flow);
            }
            if self.is_captured[flow]
                && let time @ Some(_) = self.streams[flow].missed_fin()
            {
                receiver.fin_or_rst(self.id, flow, EndFlag::Fin, PacketRef::new(0, time));
            }
        }
        if self.setup != Setup::Over {
            receiver.never_established(self.id, self.setup == Setup::Refused);
        }
        receiver.close(self.id, reason);
    }

    /// Whether a direction has no segment because the other side got none either, as from a host that was gone before
    /// the capture. That side then retransmits, and its acknowledgments stand still.
    fn is_unreachable(&self, flow: Flow) -> bool {
        !self.is_captured[flow]
            && !self.has_unseen
            && self.streams[!flow].has_retransmitted()
            && elapsed(self.streams[flow].awaited_since(), self.last_times[!flow]) >= Some(MIN_UNREACHABLE)
    }

    /// Skips all gaps that it is waiting for.
    pub fn skip_gaps(&mut self, mut shared: Shared<'_>) {
        self.each_stream(&mut shared, Stream::skip_gaps);
    }

    /// Calls `work` with each stream. The data delivered there has the packets of its own segments.
    fn each_stream(&mut self, shared: &mut Shared<'_>, work: impl Fn(&mut Stream, &mut StreamContext<'_>)) {
        for flow in Flow::BOTH {
            let mut cx = shared.context(self.id, flow, self.segments, PacketRef::new(0, None));
            let other = !flow;
            cx.is_ahead = self.is_captured[other] && self.streams[other].is_behind();
            work(&mut self.streams[flow], &mut cx);
        }
    }
}

/// Whether a segment has data for the stream.
pub(super) fn has_data(segment: &Segment<'_>) -> bool {
    !segment.rst && (segment.length > 0 || !segment.payload.is_empty())
}

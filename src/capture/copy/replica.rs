//! New packets for the connections of a capture, with what happened around their messages: how they began and
//! ended, acknowledgments, retransmissions, keepalives, full windows and gaps. No byte of the original packets is
//! copied.

use std::collections::VecDeque;
use std::io::Write;

use foldhash::HashMap;

use super::original_tcp::{OriginalTcp, Signal};
use super::plan::CopyPlan;
use super::stand_ins;
use super::synthetic::{EVERYTHING, Flag, SyntheticPackets};
use crate::capture::connection::FinOrRst;
use crate::capture::tcp::{ConnectionId, Flow, Key, Opening, PacketRef};
use crate::capture::tls::PlainReceiver;
use crate::capture::{
    CaptureNote, ClosedConnection, ConnectionNote, Endpoint, Gap, GapKind, Identity, Message, Omission,
    Period, Preamble, Segment, Side, Time, TlsNote,
};
use crate::protocol::schema::Direction;

/// The number of packets that wait for earlier messages. With more, they are written before those.
const MAX_WAITING: usize = 1 << 16;
/// The length of a gap between messages: that of the shortest response. The true length is often unknown.
const GAP: u64 = 8;
/// The number of gaps that can wait in a direction. Beyond it, the last one grows. The same holds for omissions.
const MAX_GAPS: usize = 256;

/// Writes the messages of a capture in connections like the original ones. It needs each segment before the
/// connection or the message that follows from it.
pub struct Replica<W: Write> {
    /// The output.
    pub packets: SyntheticPackets<W>,
    /// The last connection between two endpoints.
    ids: HashMap<Key, ConnectionId>,
    originals: HashMap<ConnectionId, Original>,
    /// The last segment. It can still turn out to begin a new connection.
    current: Option<Segment<'static>>,
    /// The segments that are still to be copied. Messages can arrive much later than their segments.
    waiting: VecDeque<(ConnectionId, Signal)>,
    /// `None` unless only selected messages are copied.
    plan: Option<CopyPlan>,
    /// The time after which nothing is copied.
    end: Option<Time>,
    /// The endpoints of the connection that was closed last, if the copy has its data and not its end.
    unended: Option<Key>,
}

/// An open connection of the capture.
struct Original {
    /// The endpoint that sends forward.
    from: Endpoint,
    has_handshake: bool,
    /// Whether one of its messages was left out.
    has_left_out: bool,
    /// Where a partial copy omits messages, and the number of those periods that have their marks.
    omissions: Vec<Omission>,
    marked: usize,
    last_message: Option<WrittenMessage>,
    tcp: OriginalTcp,
    /// The version and the cipher suite of TLS.
    tls: Option<(u16, u16)>,
    /// The progress of each direction of the copy.
    copies: [CopiedFlow; 2],
}

/// The place of a message in the copy.
#[derive(Clone, Copy)]
struct WrittenMessage {
    flow: Flow,
    sender: Side,
    packet: PacketRef,
}

/// A direction of a new connection. It needs a gap wherever it lacks messages, or else their absence would be blamed on
/// the sender.
#[derive(Default)]
struct CopiedFlow {
    progress: Progress,
    /// The gaps that are still to be written. One can be reported before earlier messages.
    gaps: Vec<Period>,
    /// Whether its last message is omitted.
    is_omitting: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Default)]
enum Progress {
    #[default]
    Start,
    WithinMessage,
    AfterMessage,
}

impl CopiedFlow {
    fn add_gap(&mut self, period: Period) {
        match self.gaps.get_mut(MAX_GAPS - 1) {
            Some(last) => *last = last.hull(period),
            None => self.gaps.push(period),
        }
    }

    /// Whether a gap belongs before a packet with this time. Without a time, all gaps do. A gap starts with the last
    /// packet that its sender sent before it, so each later packet that `is_own` must show it.
    fn take_gap(&mut self, time: Option<Time>, is_own: bool) -> bool {
        let waiting = self.gaps.len();
        let is_due = |gap: &Period| time.is_none_or(|time| gap.end <= time || is_own && gap.start < time);
        if self.progress != Progress::WithinMessage {
            self.gaps.retain(|gap| !is_due(gap));
        }
        self.gaps.len() < waiting
    }
}

impl Original {
    fn flow(&self, sender: Endpoint) -> Flow {
        if sender == self.from { Flow::Forward } else { Flow::Backward }
    }

    /// Whether a packet can be about a message that is omitted.
    fn is_omitting(&self, flow: Flow, time: Option<Time>) -> bool {
        let is_within = |omission: &Omission| {
            !omission.is_elsewhere && time.is_some_and(|time| omission.period.contains(time))
        };
        self.copies[flow].is_omitting || self.omissions.iter().any(is_within)
    }
}

/// The number of packets of a message besides its first and its last.
fn middle_packets(message: &Message<'_>) -> usize {
    message.other_packets.iter().map(|run| (run.end - run.start) as usize).sum()
}

impl<W: Write> Replica<W> {
    /// Begins a file that a command of kdissect writes. With a `plan`, the file has only selected messages.
    pub fn new(out: W, command: &str, plan: Option<CopyPlan>) -> Replica<W> {
        let mut packets = SyntheticPackets::new(out).of_command(command);
        if plan.as_ref().is_some_and(CopyPlan::is_partial) {
            packets.mark_as_partial();
        }
        let end = plan.as_ref().and_then(CopyPlan::end);
        let (ids, originals, current, waiting) = Default::default();
        Replica { packets, ids, originals, current, waiting, plan, end, unended: None }
    }

    /// Sees the next segment of the capture.
    pub fn segment(&mut self, segment: &Segment<'_>) {
        self.write_before(if self.waiting.len() < MAX_WAITING {
            0
        } else {
            self.waiting[0].1.packet.number + 1
        });
        if !self.is_after_end(segment.time) {
            self.current = Some(segment.with_payload(&[]));
        }
    }

    /// Adds a connection unless the plan omits it. It can get other endpoints.
    pub fn open(&mut self, number: u64, opening: &Opening, [from, to]: [Endpoint; 2]) {
        if self.plan.as_ref().is_some_and(|plan| !plan.has_connection(number)) {
            return;
        }
        let id = ConnectionId(number);
        let key = Key::between(&opening.from, &opening.to);
        self.ids.insert(key, id);
        self.originals.insert(
            id,
            Original {
                from: opening.from,
                has_handshake: opening.client_is_known,
                has_left_out: false,
                omissions: self.plan.as_ref().map(|plan| plan.omissions(number)).unwrap_or_default(),
                marked: 0,
                last_message: None,
                tcp: OriginalTcp::default(),
                tls: None,
                copies: Default::default(),
            },
        );
        self.packets.open(id, &Opening { from, to, client_is_known: false, ..*opening });
        if self.current.is_none_or(|first| !first.has_invented_acks) {
            self.packets.use_real_acks(id);
        }
        // Without a handshake or an end between them, a reader ignores one segment in each direction before it believes
        // that the ports were reused. That must not be a message.
        if self.unended.take() == Some(key) && !opening.client_is_known {
            Flow::BOTH
                .into_iter()
                .for_each(|flow| self.packets.data(id, flow, &[0; 2], opening.packet, true));
        }
    }

    /// Writes a message, which must have the new endpoints, with `bytes` in place of its own. Its last packet gets the
    /// comment.
    pub fn message(&mut self, message: &Message<'_>, bytes: &[u8], comment: &str) {
        let id = ConnectionId(message.connection);
        self.write_before(message.first.number + 1);
        let flow = self.packets.connect(message);
        self.skip_gaps(id, flow, message.first.time);
        let lacks_request = matches!(message.identity, Identity::Unmatched(_) | Identity::Unidentified)
            && message.direction == Direction::Response
            && !message.is_unsolicited;
        if lacks_request {
            self.skip_request(id, !flow);
        }
        // With fewer packets, the share of retransmissions would rise.
        let middle = middle_packets(message);
        let mut written = self.packets.begin_message(message, flow, bytes, middle);
        self.set_progress(id, flow, Progress::WithinMessage);
        self.write_before(message.last.number + 1);
        written += self.packets.continue_message(message, flow, &bytes[written..], middle);
        self.packets.end_message(message, bytes, (flow, written), comment);
        self.set_progress(id, flow, Progress::AfterMessage);
        if let Some(original) = self.originals.get_mut(&id) {
            let sender = if message.from == message.ends()[0] { Side::Client } else { Side::Broker };
            original.copies[flow].is_omitting = false;
            original.last_message = Some(WrittenMessage { flow, sender, packet: message.last });
            self.mark_omissions(id);
        }
    }

    /// Sees a message that the plan omits, with its original endpoints.
    pub fn omit(&mut self, message: &Message<'_>) {
        self.write_before(message.first.number);
        if let Some(original) = self.originals.get_mut(&ConnectionId(message.connection)) {
            let flow = original.flow(message.from);
            original.copies[flow].is_omitting = true;
        }
    }

    /// Leaves a gap in place of a message, which must have the original endpoints.
    pub fn leave_out(&mut self, message: &Message<'_>) {
        let Some(original) = self.originals.get_mut(&ConnectionId(message.connection)) else { return };
        original.has_left_out = true;
        let flow = original.flow(message.from);
        let copy = &mut original.copies[flow];
        // A connection that was joined midway is known to lack its first messages.
        if original.has_handshake || copy.progress != Progress::Start {
            copy.add_gap(Period::covering(message.first.time, message.last.time));
        }
    }

    /// Whether an open connection is copied.
    pub fn has_connection(&self, connection: u64) -> bool {
        self.originals.contains_key(&ConnectionId(connection))
    }

    /// Whether a message of a connection was [left out](Replica::leave_out).
    pub fn has_left_out(&self, connection: u64) -> bool {
        self.originals.get(&ConnectionId(connection)).is_some_and(|original| original.has_left_out)
    }

    /// Leaves a gap where the capture has one. Gaps within a message are written with that message.
    pub fn gap(&mut self, gap: &Gap) {
        let Gap::Connection(gap) = gap else { return };
        if self.is_after_end(Some(gap.period.start)) {
            return;
        }
        let id = ConnectionId(gap.connection);
        let Some(original) = self.originals.get_mut(&id) else { return };
        if matches!(gap.kind, GapKind::Omitted | GapKind::OmittedElsewhere) {
            let is_elsewhere = gap.kind == GapKind::OmittedElsewhere;
            match original.omissions.len() {
                ..MAX_GAPS => original.omissions.push(Omission { is_elsewhere, period: gap.period }),
                MAX_GAPS => original.omissions.push(Omission::ANYWHERE),
                _ => {}
            }
            return self.mark_omissions(id);
        }
        for (side, sender) in [(Side::Client, gap.client), (Side::Broker, gap.broker)] {
            if gap.kind == GapKind::Messages && gap.sender.is_none_or(|known| known == side) {
                let flow = original.flow(sender);
                original.copies[flow].add_gap(gap.period);
            }
        }
    }

    /// Writes a stand-in for data that a note describes.
    pub fn note(&mut self, note: &CaptureNote) {
        match note {
            CaptureNote::ForeignResponse { connection, from, response, .. } => {
                self.first_data(*connection, *from, &stand_ins::response(response));
            }
            CaptureNote::Tls { connection, from, hello, .. } => {
                let version = hello.versions.first().copied().unwrap_or_default();
                self.first_data(*connection, *from, &stand_ins::hello(hello.is_client, version, hello.suite));
            }
            CaptureNote::Decryption { connection, note, .. } => {
                if let TlsNote::Established(parameters, _) = &**note
                    && let Some(original) = self.originals.get_mut(&ConnectionId(*connection))
                {
                    original.tls = parameters.suite.map(|suite| (parameters.version, suite.id));
                }
            }
            CaptureNote::Connection { connection, from, note, .. }
                if matches!(**note, ConnectionNote::Preamble(Preamble::Proxy { .. }))
                    && !self.packets.has_data(ConnectionId(*connection)) =>
            {
                self.first_data(*connection, *from, stand_ins::PROXY_HEADER);
            }
            _ => {}
        }
    }

    /// Writes the end of a connection.
    pub fn close(&mut self, connection: &ClosedConnection) {
        let (id, ends) = (ConnectionId(connection.number), [connection.client, connection.broker]);
        if !self.originals.contains_key(&id) {
            return self.packets.forget(id);
        }
        // A SYN that ends a connection belongs to the next one.
        let is_reused = self
            .originals
            .get(&id)
            .is_some_and(|original| Flow::BOTH.iter().any(|flow| original.tcp.data(*flow).is_some()));
        let next = self.current.take_if(|segment| segment.syn && (is_reused || connection.end.is_some()));
        self.write_before(0);
        if let Some(&Original { tcp: OriginalTcp { last, .. }, tls, .. }) = self.originals.get(&id) {
            if connection.is_encrypted && connection.has_handshake && !self.packets.has_data(id) {
                self.first_data(id.0, connection.client, &stand_ins::hello(true, 0x0303, 0));
                if let Some((version, suite)) = tls {
                    self.first_data(id.0, connection.broker, &stand_ins::hello(false, version, suite));
                }
            }
            self.write_before(last.map_or(0, |last| last.number + 1));
        }
        self.current = next;
        let Some(original) = self.originals.remove(&id) else { return };
        let key = Key::between(&connection.client, &connection.broker);
        if self.ids.get(&key) == Some(&id) {
            self.ids.remove(&key);
        }
        let flow = |side: Side| original.flow(ends[side]);
        for (side, bytes) in stand_ins::last_records(connection) {
            if let Some([_, last]) = original.tcp.data(flow(side)) {
                self.packets.data(id, flow(side), &bytes, last, true);
            }
        }
        if connection.may_lack_response
            && !original.copies[flow(Side::Client)].is_omitting
            && let Some([_, last]) = original.tcp.data(flow(Side::Client))
        {
            self.packets.final_gap(id, flow(Side::Broker), connection.missing.max(GAP), last);
        }
        for flow in Flow::BOTH {
            if !original.copies[flow].gaps.is_empty()
                && let Some(last) = original.tcp.last
            {
                self.packets.final_gap(id, flow, GAP, last);
            }
        }
        if let Some(end) = connection.end
            && !self.is_after_end(connection.ended_at())
        {
            let packet =
                PacketRef { time: connection.ended_at().or(connection.first.time), ..connection.first };
            let first = FinOrRst { flow: flow(end.by), flag: end.flag, packet };
            self.packets.write_end(id, first, &original.tcp.ends);
        } else if self.packets.has_data(id) {
            self.unended = Some(key);
        }
        self.packets.forget(id);
    }

    fn is_after_end(&self, time: Option<Time>) -> bool {
        self.end.is_some() && time > self.end
    }

    /// Writes the marks that are still missing. They follow a message, since an empty segment opens no connection.
    fn mark_omissions(&mut self, id: ConnectionId) {
        let Some(original) = self.originals.get_mut(&id) else { return };
        let Some(WrittenMessage { flow, sender, packet }) = original.last_message else { return };
        for omission in &original.omissions[original.marked..] {
            self.packets.control(id, flow, Flag::Omits(*omission, sender), packet);
        }
        original.marked = original.omissions.len();
    }

    fn set_progress(&mut self, id: ConnectionId, flow: Flow, progress: Progress) {
        if let Some(original) = self.originals.get_mut(&id) {
            original.copies[flow].progress = progress;
        }
    }

    /// Skips the sequence numbers of the gaps before a packet, which will show them. Returns whether there were any.
    fn skip_gaps(&mut self, id: ConnectionId, sender: Flow, time: Option<Time>) -> bool {
        let Some(original) = self.originals.get_mut(&id) else { return false };
        let mut has_skipped = false;
        for flow in Flow::BOTH {
            if original.copies[flow].take_gap(time, flow == sender) {
                self.packets.gap(id, flow, Some(GAP));
                has_skipped = true;
            }
        }
        has_skipped
    }

    /// Skips the sequence numbers of a request that the capture lacks, or else its response would seem to be unsolicited.
    /// The period of its gap can end after that response.
    fn skip_request(&mut self, id: ConnectionId, client: Flow) {
        if let Some(original) = self.originals.get_mut(&id)
            && original.has_handshake
            && original.copies[client].progress != Progress::WithinMessage
        {
            original.copies[client].gaps.clear();
            self.packets.gap(id, client, Some(GAP));
            self.packets.receive_before(id, !client, EVERYTHING);
        }
    }

    /// Writes bytes at the time of the first data of a sender.
    fn first_data(&mut self, connection: u64, sender: Endpoint, bytes: &[u8]) {
        self.write_before(0);
        let id = ConnectionId(connection);
        let Some(original) = self.originals.get(&id) else { return };
        let flow = original.flow(sender);
        if let Some([first, _]) = original.tcp.data(flow) {
            self.write_before(first.number + 1);
            self.packets.data(id, flow, bytes, first, true);
        }
    }

    /// Writes the waiting packets before the one with this number.
    fn write_before(&mut self, number: u64) {
        if let Some(segment) = self.current.take()
            && let Some(id) = self.ids.get(&Key::between(&segment.source, &segment.destination))
            && let Some(original) = self.originals.get_mut(id)
        {
            let signal = original.tcp.see(original.flow(segment.source), &segment);
            self.waiting.push_back((*id, signal));
        }
        while let Some(&(id, signal)) = self.waiting.front().filter(|(_, next)| next.packet.number < number) {
            self.waiting.pop_front();
            self.write(id, signal);
        }
    }

    fn write(&mut self, id: ConnectionId, Signal { flow, packet, flag, received_before }: Signal) {
        if let Some(number) = received_before {
            self.packets.receive_before(id, flow, number);
        }
        let is_omitting =
            self.originals.get(&id).is_some_and(|original| original.is_omitting(flow, packet.time));
        let mut flag = match flag {
            Some(Flag::Syn) => Flag::Syn,
            // It can still be the first packet to acknowledge a message of the copy.
            _ if is_omitting => Flag::Acknowledgment,
            Some(flag) => flag,
            None => return,
        };
        if flag == Flag::Acknowledgment {
            // A stand-in for the first data can still follow, and would not be recognized after a gap.
            if self.packets.has_data(id) && self.skip_gaps(id, flow, packet.time) {
                flag = Flag::None;
            } else if received_before.is_none() {
                // A window update would look like a delayed ACK of data that the copy has written late.
                return;
            }
        }
        self.packets.control(id, flow, flag, packet);
    }
}

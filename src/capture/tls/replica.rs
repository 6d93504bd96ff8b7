//! New packets for the connections of a capture, with what happened around their messages: how they began and
//! ended, acknowledgments, retransmissions and full windows. No byte of the original packets is copied.

use std::collections::VecDeque;
use std::io::Write;

use foldhash::HashMap;

use super::stand_ins;
use super::streams::PlainReceiver;
use super::synthetic::{Flag, SyntheticPackets};
use crate::capture::tcp::{ConnectionId, Flow, Key, Opening, PacketRef};
use crate::capture::{
    CaptureNote, ClosedConnection, ConnectionNote, Duration, Endpoint, Message, Preamble, Segment, Side,
    TlsNote, elapsed,
};

/// The number of packets that wait for earlier messages. With more, they are written before those.
const MAX_WAITING: usize = 1 << 16;
/// Old data within this time after new data was reordered or captured twice, not sent again.
const REORDERED: Duration = Duration::from_millis(3);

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
    /// Packets without new data. Messages can arrive much later than their segments.
    waiting: VecDeque<(ConnectionId, Flow, Flag, PacketRef)>,
}

/// An open connection of the capture.
struct Original {
    /// The endpoint that sends forward.
    from: Endpoint,
    /// The number of its last packet.
    last: Option<u64>,
    /// For each direction: the sequence number after its last data, and its first and last packet with data.
    next: [Option<u32>; 2],
    data: [Option<[PacketRef; 2]>; 2],
    /// The version and the cipher suite of TLS.
    tls: Option<(u16, u16)>,
}

impl Original {
    fn flow(&self, sender: Endpoint) -> Flow {
        if sender == self.from { Flow::Forward } else { Flow::Backward }
    }

    /// The packet that stands for a segment, unless it has new data or says nothing.
    fn see(&mut self, segment: &Segment<'_>, packet: PacketRef) -> Option<Flag> {
        let (own, is_first) = (self.flow(segment.source).index(), self.last.replace(packet.number).is_none());
        let end = segment.sequence.wrapping_add(segment.length + u32::from(segment.syn));
        let is_new = self.next[own].is_none_or(|next| end.wrapping_sub(next).cast_signed() > 0);
        if segment.syn || is_new && segment.length > 0 {
            self.next[own] = Some(end);
        }
        if is_new && segment.length > 0 {
            self.data[own].get_or_insert([packet; 2])[1] = packet;
        }
        let before = self.data[own].and_then(|[_, last]| last.time);
        let is_late = elapsed(before, packet.time).is_some_and(|pause| pause.abs() > REORDERED);
        let numbers = segment.acknowledgment.zip(self.next[1 - own]);
        let has_all = numbers.is_some_and(|(number, next)| number.wrapping_sub(next).cast_signed() >= 0);
        Some(match segment {
            Segment { syn: true, .. } => Flag::Syn,
            _ if is_first => Flag::None,
            Segment { rst: true, .. } | Segment { fin: true, length: 0, .. } => return None,
            Segment { length: 2.., .. } if !is_new && is_late => Flag::Repeated,
            Segment { window: 0, .. } => Flag::FullWindow,
            Segment { dsack: true, .. } => Flag::Dsack,
            Segment { length: 0, .. } if has_all => Flag::Acknowledgment,
            _ => return None,
        })
    }
}

impl<W: Write> Replica<W> {
    /// Begins a file.
    pub fn new(out: W) -> Replica<W> {
        let (ids, originals, current, waiting) = Default::default();
        Replica { packets: SyntheticPackets::new(out), ids, originals, current, waiting }
    }

    /// Sees the next segment of the capture.
    pub fn segment(&mut self, segment: &Segment<'_>) {
        self.write_before(if self.waiting.len() < MAX_WAITING { 0 } else { self.waiting[0].3.number + 1 });
        self.current = Some(segment.with_payload(&[]));
    }

    /// Adds a connection, which gets other endpoints.
    pub fn open(&mut self, number: u64, opening: &Opening, [from, to]: [Endpoint; 2]) {
        let id = ConnectionId(number);
        self.ids.insert(Key::between(&opening.from, &opening.to), id);
        self.originals.insert(
            id,
            Original { from: opening.from, last: None, next: [None; 2], data: [None; 2], tls: None },
        );
        self.packets.open(id, &Opening { from, to, client_is_known: false, ..*opening });
        if self.current.is_none_or(|first| !first.has_invented_acks) {
            self.packets.use_real_acks(id);
        }
    }

    /// Writes a message, which must have the new endpoints, with `bytes` in place of its own.
    pub fn message(&mut self, message: &Message<'_>, bytes: &[u8]) {
        self.write_before(message.first.number + 1);
        let written = self.packets.begin_message(message, bytes);
        self.write_before(message.last.number + 1);
        self.packets.end_message(message, bytes, written, "");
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
        // A SYN that ends a connection belongs to the next one.
        let is_reused =
            self.originals.get(&id).is_some_and(|original| original.data.iter().any(Option::is_some));
        let next = self.current.take_if(|segment| segment.syn && (is_reused || connection.end.is_some()));
        self.write_before(0);
        if let Some(&Original { last, tls, .. }) = self.originals.get(&id) {
            if connection.is_encrypted && connection.has_handshake && !self.packets.has_data(id) {
                self.first_data(id.0, ends[0], &stand_ins::hello(true, 0x0303, 0));
                if let Some((version, suite)) = tls {
                    self.first_data(id.0, ends[1], &stand_ins::hello(false, version, suite));
                }
            }
            self.write_before(last.map_or(0, |last| last + 1));
        }
        self.current = next;
        let Some(original) = self.originals.remove(&id) else { return };
        let key = Key::between(&ends[0], &ends[1]);
        if self.ids.get(&key) == Some(&id) {
            self.ids.remove(&key);
        }
        let flow = |side: Side| original.flow(ends[side as usize]);
        for (side, bytes) in stand_ins::last_records(connection) {
            if let Some([_, last]) = original.data[flow(side).index()] {
                self.packets.data(id, flow(side), &bytes, last, true);
            }
        }
        if connection.may_lack_response
            && let Some([_, last]) = original.data[flow(Side::Client).index()]
        {
            self.packets.gap(id, flow(Side::Broker), Some(connection.missing.max(8)));
            self.packets.control(id, flow(Side::Client), Flag::None, last);
        }
        let time = connection.ended_at().or(connection.first.time);
        self.packets.end(
            id,
            connection.end.map(|end| (flow(end.by), end.flag)),
            PacketRef { time, ..connection.first },
        );
    }

    /// Writes bytes at the time of the first data of a sender.
    fn first_data(&mut self, connection: u64, sender: Endpoint, bytes: &[u8]) {
        self.write_before(0);
        let id = ConnectionId(connection);
        let Some(original) = self.originals.get(&id) else { return };
        let flow = original.flow(sender);
        if let Some([first, _]) = original.data[flow.index()] {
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
            let packet = segment.packet_ref();
            let flag = original.see(&segment, packet);
            self.waiting.extend(flag.map(|flag| (*id, original.flow(segment.source), flag, packet)));
        }
        while let Some(&(id, flow, flag, packet)) = self.waiting.front().filter(|next| next.3.number < number)
        {
            self.waiting.pop_front();
            self.packets.control(id, flow, flag, packet);
        }
    }
}

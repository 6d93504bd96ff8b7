//! Decrypted streams as TCP packets, for programs that have no secrets.

use std::io::{self, Write};
use std::net::SocketAddr;

use foldhash::HashMap;

use super::in_flight::InFlight;
use super::waiting_comments::WaitingComments;
use crate::capture::connection::FinOrRst;
use crate::capture::file::{Comments, PacketWriter};
use crate::capture::tcp::{ConnectionId, EndFlag, Flow, Opening, PacketRef, SeqNumber};
use crate::capture::tls::PlainReceiver;
use crate::capture::{Message, Omission, Packet, Side};
use crate::input::made_up::{self, Content, Flags, LINKTYPE_RAW, RETRANSMISSION, TlsMark};

/// The maximum length of the data of a packet. A TLS record has at most 16 KiB.
const MAX_DATA: usize = 32 << 10;
/// The maximum length of the first packet of a message: that of a segment on most networks.
const MAX_FIRST: usize = 1448;
/// The number of sequence numbers to skip for a gap of unknown length. It is longer than usual messages, so
/// that the next one is searched for.
const UNKNOWN_GAP: u32 = 1 << 24;
/// The step between initial sequence numbers: 2³² divided by the golden ratio, which spreads them most evenly. If a
/// port is reused, the second connection would otherwise look like a retransmission of the first.
const SEQUENCE_STEP: u32 = 0x9e37_79b9;
/// The number of bytes that a retransmission repeats. A single one would be a keepalive.
const TAIL: usize = 2;
/// A packet number after all others.
pub(super) const EVERYTHING: u64 = u64::MAX;

/// Writes decrypted streams as TCP packets with valid checksums and the original endpoints. The time of a
/// packet is that of the original packet with the last byte of the TLS record.
pub struct SyntheticPackets<W: Write> {
    writer: PacketWriter<W>,
    connections: HashMap<ConnectionId, Connection>,
    /// The initial sequence number of the next connection.
    next_initial: SeqNumber,
    buffer: Vec<u8>,
    /// The comment of the next packet.
    comment: String,
    original_comments: WaitingComments,
    /// The first error.
    error: Option<io::Error>,
}

struct Connection {
    /// Its sides are the indexes of the directions.
    tcp: made_up::Connection,
    initial_sequence: SeqNumber,
    has_data: [bool; 2],
    has_handshake: bool,
    /// For each direction: the last acknowledgment that it has sent, and its last bytes.
    acknowledged: [SeqNumber; 2],
    tails: [Option<Tail>; 2],
    /// For each direction: its unacknowledged data, and the first original packet that its sender has not received.
    in_flight: [InFlight; 2],
    received_before: [u64; 2],
}

/// The last bytes of a direction.
#[derive(Clone, Copy)]
enum Tail {
    Captured([u8; TAIL]),
    Truncated,
}

impl Connection {
    /// The acknowledgment number for the next segment of a direction.
    fn acknowledgment(&mut self, flow: Flow) -> SeqNumber {
        self.in_flight[!flow].sequence_from(self.received_before[flow]).unwrap_or(self.next(!flow))
    }

    fn next(&self, flow: Flow) -> SeqNumber {
        SeqNumber(self.tcp.next[flow])
    }

    fn continue_at(&mut self, flow: Flow, sequence: SeqNumber) {
        self.tcp.next[flow] = sequence.0;
    }
}

/// The flags of a segment without data.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Flag {
    None,
    /// No flag, and no segment unless there is something new to acknowledge.
    Acknowledgment,
    /// The last bytes again.
    Repeated,
    /// A report that the last bytes were received twice.
    Dsack,
    FullWindow,
    Keepalive,
    Syn,
    Fin,
    Reset,
    /// No flag, but this number of bytes that were not captured.
    Truncated(u16),
    /// No flag, but a mark of a partial copy, sent by this side.
    Omits(Omission, Side),
}

impl From<EndFlag> for Flag {
    fn from(flag: EndFlag) -> Flag {
        match flag {
            EndFlag::Fin => Flag::Fin,
            EndFlag::Reset => Flag::Reset,
        }
    }
}

impl<W: Write> SyntheticPackets<W> {
    /// Creates a file without packets.
    pub fn new(out: W) -> SyntheticPackets<W> {
        SyntheticPackets {
            writer: PacketWriter::new(out),
            connections: HashMap::default(),
            next_initial: SeqNumber(0),
            buffer: Vec::new(),
            comment: String::new(),
            original_comments: WaitingComments::default(),
            error: None,
        }
    }

    /// Names the command of kdissect that writes the file.
    #[must_use]
    pub fn of_command(self, command: &str) -> SyntheticPackets<W> {
        SyntheticPackets { writer: self.writer.of_command(command), ..self }
    }

    /// Tells the people who open the file that it omits messages.
    pub(super) fn mark_as_partial(&mut self) {
        self.writer.comment_on_capture(&[crate::capture::file::PARTIAL_COPY.to_vec()]);
    }

    /// Keeps the comments of an original packet for the first packet that replaces it.
    pub fn keep_comments(&mut self, packet: u64, comments: &Comments) {
        self.writer.comment_on_capture(&comments.on_capture);
        self.original_comments.add(packet, &comments.on_packet);
    }

    /// The number of those comments that no packet has got.
    pub fn omitted_comments(&self) -> usize {
        self.original_comments.left_over
    }

    /// Prepares the connection of a message, and returns the direction of the message.
    pub(super) fn connect(&mut self, message: &Message<'_>) -> Flow {
        let id = ConnectionId(message.connection);
        let [client, broker] = message.ends();
        let tls_mark = match message.is_encrypted {
            true => Some(TlsMark::Used),
            false => message.may_be_encrypted.then_some(TlsMark::Possible),
        };
        if let Some(connection) = self.connections.get_mut(&id) {
            // Its SYN was written before the handshake of TLS was seen.
            connection.tcp.tls_mark = tls_mark;
        } else {
            let packet = message.first;
            self.open(id, &Opening { from: client, to: broker, client_is_known: true, tls_mark, packet });
        }
        let is_forward = self.connections[&id].tcp.ends[Flow::Forward] == SocketAddr::from(message.from);
        if is_forward { Flow::Forward } else { Flow::Backward }
    }

    /// Writes the first packet of a message that had several, and leaves room for a number of `middle` packets. Returns
    /// the number of its bytes.
    pub(super) fn begin_message(
        &mut self,
        message: &Message<'_>,
        flow: Flow,
        bytes: &[u8],
        middle: usize,
    ) -> usize {
        let is_divided = message.first.number != message.last.number;
        // Each further packet needs a byte.
        let others = middle.min(bytes.len() / 2) + 1;
        let first = if is_divided { bytes.len().saturating_sub(others).min(MAX_FIRST) } else { 0 };
        self.data(ConnectionId(message.connection), flow, &bytes[..first], message.first, true);
        first
    }

    /// Writes the start of the `rest` of a message in `count` packets. Returns the number of their bytes.
    pub(super) fn continue_message(
        &mut self,
        message: &Message<'_>,
        flow: Flow,
        rest: &[u8],
        count: usize,
    ) -> usize {
        let length = rest.len() / (count + 1);
        for piece in rest[..count * length].chunks(length.max(1)) {
            self.data(ConnectionId(message.connection), flow, piece, message.last, true);
        }
        count * length
    }

    /// Writes the other packets. The last one has the comment. Bytes that are missing at the end are in truncated packets.
    pub(super) fn end_message(
        &mut self,
        message: &Message<'_>,
        bytes: &[u8],
        (flow, first): (Flow, usize),
        comment: &str,
    ) {
        let (id, rest) = (ConnectionId(message.connection), &bytes[first..]);
        let last = rest.len().saturating_sub(1) / MAX_DATA * MAX_DATA;
        self.data(id, flow, &rest[..last], message.last, true);
        comment.clone_into(&mut self.comment);
        self.data(id, flow, &rest[last..], message.last, true);
        self.comment.clear();
        let mut missing = message.size.saturating_sub(bytes.len() as u64);
        while missing > 0 && message.interrupted_by.is_none() {
            let part = missing.min(MAX_DATA as u64);
            self.segment(id, flow, Flag::Truncated(part as u16), &[], message.last);
            missing -= part;
        }
    }

    /// Reports the first error since the last call.
    ///
    /// # Errors
    /// Returns an error if a part of the output could not be written.
    pub fn check(&mut self) -> io::Result<()> {
        self.error.take().map_or(Ok(()), Err)
    }

    /// Flushes the output and returns it.
    ///
    /// # Errors
    /// Returns an error if a part of the output could not be written.
    pub fn finish(mut self) -> io::Result<W> {
        self.check()?;
        self.writer.finish()
    }

    /// Notes that the acknowledgments of a connection will have the times of real ones.
    pub(super) fn use_real_acks(&mut self, id: ConnectionId) {
        if let Some(connection) = self.connections.get_mut(&id) {
            connection.tcp.has_invented_acks = false;
        }
    }

    /// Lets the next segments of a direction acknowledge only the data of the original packets before this one.
    pub(super) fn receive_before(&mut self, id: ConnectionId, flow: Flow, packet: u64) {
        if let Some(connection) = self.connections.get_mut(&id) {
            connection.received_before[flow] = packet;
        }
    }

    /// Whether a connection is open and has data.
    pub fn has_data(&self, id: ConnectionId) -> bool {
        self.connections.get(&id).is_some_and(|connection| connection.has_data != [false; 2])
    }

    /// Writes the first FIN or RST, and the one that was `seen` to complete a half close. A host that is cut off or
    /// frozen sends none.
    pub(super) fn write_end(&mut self, id: ConnectionId, first: FinOrRst, seen: &[FinOrRst]) {
        self.control(id, first.flow, first.flag.into(), first.packet);
        let second = seen.iter().skip_while(|end| (end.flow, end.flag) != (first.flow, first.flag)).nth(1);
        if first.flag == EndFlag::Fin
            && let Some(second) = second
        {
            self.control(id, second.flow, second.flag.into(), second.packet);
            if second.flag == EndFlag::Fin {
                self.control(id, first.flow, Flag::Acknowledgment, second.packet);
            }
        }
    }

    /// Frees the state of a connection that gets no more packets.
    pub fn forget(&mut self, id: ConnectionId) {
        self.connections.remove(&id);
    }

    /// Writes a gap that no data follows, so that only an acknowledgment can show it.
    pub(super) fn final_gap(&mut self, id: ConnectionId, flow: Flow, length: u64, packet: PacketRef) {
        self.gap(id, flow, Some(length));
        self.receive_before(id, !flow, EVERYTHING);
        self.segment(id, !flow, Flag::None, &[], packet);
    }

    /// Writes a segment without new data.
    pub(super) fn control(&mut self, id: ConnectionId, flow: Flow, flag: Flag, packet: PacketRef) {
        let Some(connection) = self.connections.get_mut(&id) else { return };
        let acknowledgment = connection.acknowledgment(flow);
        match (flag, connection.tails[flow]) {
            (Flag::Acknowledgment, _) if connection.acknowledged[flow] == acknowledgment => {}
            (Flag::Keepalive, _) if !connection.has_data[flow] => {}
            (Flag::Keepalive, _) => {
                connection.continue_at(flow, connection.next(flow) - 1);
                self.segment(id, flow, flag, &[], packet);
            }
            (Flag::Repeated, None) => {}
            (Flag::Repeated, Some(tail)) => {
                connection.continue_at(flow, connection.next(flow) - TAIL as u32);
                let data: &[u8] = match &tail {
                    Tail::Captured(bytes) => bytes,
                    Tail::Truncated => &[],
                };
                self.segment(id, flow, flag, data, packet);
            }
            (Flag::Syn, _) if connection.has_data[flow] => {}
            (Flag::Syn, _) => {
                connection.continue_at(flow, connection.initial_sequence);
                self.segment(id, flow, flag, &[], packet);
            }
            _ => self.segment(id, flow, flag, &[], packet),
        }
    }

    fn segment(&mut self, id: ConnectionId, flow: Flow, flag: Flag, data: &[u8], packet: PacketRef) {
        let Some(connection) = self.connections.get_mut(&id) else { return };
        let missing = match flag {
            Flag::Truncated(missing) => missing,
            Flag::Repeated => (TAIL - data.len()) as u16,
            _ => 0,
        };
        if !data.is_empty() || missing > 0 || matches!(flag, Flag::Syn | Flag::Fin) {
            let tail = &mut connection.tails[flow];
            *tail = match (*tail, data) {
                _ if missing > 0 => Some(Tail::Truncated),
                (Some(Tail::Captured([_, last])), [only]) => Some(Tail::Captured([last, *only])),
                _ => data.last_chunk().copied().map(Tail::Captured),
            };
        }
        let flags = match (flag, flow) {
            (Flag::Syn, Flow::Forward) => Flags::Syn,
            (Flag::Syn, Flow::Backward) => Flags::SynAck,
            (Flag::Fin, _) => Flags::Fin,
            (Flag::Reset, _) => Flags::Reset,
            _ => Flags::Ack,
        };
        let end = if flags == Flags::Syn { SeqNumber(0) } else { connection.acknowledgment(flow) };
        connection.acknowledged[flow] = end;
        let options = match flag {
            Flag::Dsack => sack_option(end - TAIL as u32, end),
            Flag::Repeated => RETRANSMISSION.to_vec(),
            Flag::Omits(omission, sender) => omission.option(sender, packet.time),
            _ => Vec::new(),
        };
        let content = Content {
            flags,
            data,
            missing,
            is_window_full: flag == Flag::FullWindow,
            options: &options,
            acknowledgment: Some(end.0),
        };
        let start = connection.next(flow);
        let result = connection.tcp.send(flow as usize, content, &mut self.buffer).and_then(|()| {
            let packet = Packet {
                number: packet.number,
                time: packet.time,
                link_type: LINKTYPE_RAW,
                data: &self.buffer,
                original_length: self.buffer.len() as u32 + u32::from(missing),
            };
            self.writer.comment_on_packet(&self.original_comments.take(packet.number));
            self.writer.packet_with_comment(&packet, &self.comment)
        });
        if flag == Flag::Keepalive {
            // It has taken the sequence number of the last byte.
            connection.continue_at(flow, connection.next(flow) + 1);
        } else if flag != Flag::Repeated && (!data.is_empty() || missing > 0) {
            let sent = start..connection.next(flow);
            connection.in_flight[flow].add(packet.number, sent);
        }
        if let (Err(error), None) = (result, &self.error) {
            self.error = Some(error);
        }
    }
}

/// A selective acknowledgment of one block (RFC 2018).
fn sack_option(left: SeqNumber, right: SeqNumber) -> Vec<u8> {
    const KIND_AND_LENGTH: [u8; 2] = [5, 10];
    [&KIND_AND_LENGTH[..], &left.0.to_be_bytes(), &right.0.to_be_bytes()].concat()
}

impl<W: Write> PlainReceiver for SyntheticPackets<W> {
    fn open(&mut self, id: ConnectionId, opening: &Opening) {
        let ends = [opening.from, opening.to].map(SocketAddr::from);
        let initial_sequence = self.next_initial;
        self.next_initial = initial_sequence + SEQUENCE_STEP;
        let tcp = made_up::Connection {
            ends,
            next: [initial_sequence.0; 2],
            tls_mark: opening.tls_mark,
            has_invented_acks: true,
            has_checksums: true,
        };
        self.connections.insert(
            id,
            Connection {
                tcp,
                initial_sequence,
                has_data: [false; 2],
                has_handshake: opening.client_is_known,
                acknowledged: Default::default(),
                tails: [None; 2],
                in_flight: Default::default(),
                received_before: [EVERYTHING; 2],
            },
        );
        // Without SYN, it shows that the connection was joined midway.
        if opening.client_is_known {
            self.segment(id, Flow::Forward, Flag::Syn, &[], opening.packet);
            self.segment(id, Flow::Backward, Flag::Syn, &[], opening.packet);
            self.segment(id, Flow::Forward, Flag::None, &[], opening.packet);
        }
    }

    fn data(&mut self, id: ConnectionId, flow: Flow, bytes: &[u8], packet: PacketRef, is_aligned: bool) {
        let Some(connection) = self.connections.get_mut(&id) else { return };
        let is_first = !std::mem::replace(&mut connection.has_data[flow], true);
        if is_first && !is_aligned && connection.has_handshake {
            self.gap(id, flow, None);
        }
        for data in bytes.chunks(MAX_DATA) {
            self.segment(id, flow, Flag::None, data, packet);
        }
    }

    fn gap(&mut self, id: ConnectionId, flow: Flow, length: Option<u64>) {
        if let Some(connection) = self.connections.get_mut(&id) {
            let length = length.and_then(|length| u32::try_from(length).ok()).unwrap_or(UNKNOWN_GAP);
            connection.tails[flow] = None;
            connection.continue_at(flow, connection.next(flow) + length.min(UNKNOWN_GAP));
        }
    }

    fn failed_attempt(&mut self, id: ConnectionId, opening: &Opening, refusal: Option<PacketRef>) {
        self.open(id, &Opening { client_is_known: false, ..*opening });
        self.segment(id, Flow::Forward, Flag::Syn, &[], opening.packet);
        if let Some(packet) = refusal {
            self.segment(id, Flow::Backward, Flag::Reset, &[], packet);
        }
        self.forget(id);
    }

    fn close(&mut self, id: ConnectionId, ends: &[FinOrRst], last: PacketRef) {
        if ends.first().is_none_or(|end| end.flag == EndFlag::Reset) {
            // Without a FIN, only these show a final gap, and for how long the connection was observed.
            for flow in Flow::BOTH {
                self.control(id, flow, Flag::Acknowledgment, last);
            }
        }
        if let Some(&first) = ends.first() {
            self.write_end(id, first, ends);
        }
        self.forget(id);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::capture::Endpoint;
    use crate::capture::{Layers, PacketReader, Time};
    use etherparse::{NetSlice, SlicedPacket, TransportSlice};

    #[test]
    fn streams_become_segments_with_valid_checksums() {
        for (client, server) in [("10.0.0.1", "10.0.0.2"), ("fd00::1", "fd00::2")] {
            let end = |address: &str, port| Endpoint { address: address.parse().unwrap(), port };
            let at = |time| PacketRef::new(1, Some(Time(time)));
            let (from, to) = (end(client, 40_000), end(server, 9093));
            let id = ConnectionId(7);
            let mut packets = SyntheticPackets::new(Vec::new());
            packets.open(id, &Opening { from, to, client_is_known: true, tls_mark: None, packet: at(10) });
            packets.data(id, Flow::Forward, b"request", at(20), true);
            packets.gap(id, Flow::Backward, Some(100));
            packets.data(id, Flow::Backward, b"odd", at(30), true);
            let ends = Flow::BOTH.map(|flow| FinOrRst { flow, flag: EndFlag::Fin, packet: at(40) });
            packets.close(id, &ends, at(40));
            let file = packets.finish().unwrap();

            let (mut reader, mut layers) = (PacketReader::new(&file[..]), Layers::new());
            let mut found = Vec::new();
            while let Some(packet) = reader.next_packet() {
                let packet = packet.unwrap();
                let sliced = SlicedPacket::from_ip(packet.data).unwrap();
                let Some(TransportSlice::Tcp(tcp)) = sliced.transport else { panic!("{sliced:?}") };
                let checksum = match sliced.net.unwrap() {
                    NetSlice::Ipv4(ip) => {
                        let header = ip.header().to_header();
                        assert_eq!(header.header_checksum, header.calc_header_checksum());
                        tcp.to_header().calc_checksum_ipv4(&header, tcp.payload()).unwrap()
                    }
                    NetSlice::Ipv6(ip) => {
                        tcp.to_header().calc_checksum_ipv6(&ip.header().to_header(), tcp.payload()).unwrap()
                    }
                    other => panic!("{other:?}"),
                };
                assert_eq!(tcp.checksum(), checksum);
                let segment = layers.segment(&packet).unwrap().unwrap();
                if !segment.payload.is_empty() {
                    let time = segment.time.unwrap().0;
                    found.push((segment.source, segment.sequence.0, time, segment.payload.to_vec()));
                }
            }
            // The SYN of each side takes a sequence number.
            let expected = [(from, 1, 20, b"request".to_vec()), (to, 101, 30, b"odd".to_vec())];
            assert_eq!(found, expected);
        }
    }
}

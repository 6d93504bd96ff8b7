//! Captures without some of their packets.

use std::fs;
use std::net::SocketAddr;
use std::path::Path;

use kdissect::capture::{Layers, Message, PacketReader, Session, Settings, Sink, TopicNames};
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::schema::Direction;
use kdissect::protocol::tree::Limits;

use super::capture_files::{Captured, Order, Pcap, pcap};
use super::packets::{Layer, TcpSegment, link_type, wrap};

/// A packet of a capture.
#[derive(Clone)]
pub struct Sent {
    pub segment: TcpSegment,
    captured: usize,
    pub time: i64,
}

/// A message. Packets are numbered from 0 in the complete capture.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FoundMessage {
    pub from: SocketAddr,
    pub to: SocketAddr,
    pub is_request: bool,
    pub api: Option<(i16, i16)>,
    pub correlation_id: Option<i32>,
    pub client_id: Option<String>,
    pub size: u64,
    pub missing: u64,
    pub first: usize,
    pub last: usize,
}

impl FoundMessage {
    /// The fields that identify the message.
    pub fn place(&self) -> (SocketAddr, SocketAddr, usize, usize, u64, Option<i32>) {
        (
            self.from,
            self.to,
            self.first,
            self.last,
            self.size,
            self.correlation_id.filter(|_| self.is_request),
        )
    }
}

#[derive(Default)]
struct Collected {
    messages: Vec<FoundMessage>,
    /// The numbers of the packets that were kept.
    packets: Vec<usize>,
}

impl Sink for Collected {
    fn message(&mut self, message: &mut Message<'_>, _: &TopicNames) -> std::io::Result<()> {
        let heading = message.heading;
        let packet = |packet: kdissect::capture::tcp::PacketRef| self.packets[packet.number as usize - 1];
        self.messages.push(FoundMessage {
            from: (message.from.address, message.from.port).into(),
            to: (message.to.address, message.to.port).into(),
            is_request: message.direction == Direction::Request,
            api: heading.api_key.zip(heading.api_version),
            correlation_id: heading.correlation_id,
            client_id: message
                .client_id
                .filter(|_| message.direction == Direction::Request)
                .map(str::to_owned),
            size: message.size,
            missing: message.missing,
            first: packet(message.first),
            last: packet(message.last),
        });
        Ok(())
    }
}

/// Reads the segments of a capture.
pub fn read(path: &Path) -> Vec<Sent> {
    let file = fs::read(path).unwrap();
    let (mut reader, mut layers) = (PacketReader::new(&file[..]), Layers::new());
    let mut sent = Vec::new();
    while let Some(packet) = reader.next_packet() {
        if let Ok(Some(segment)) = layers.segment(&packet.unwrap()) {
            let (captured, time) = (segment.payload.len(), segment.time.unwrap().0);
            sent.push(Sent { segment: TcpSegment::read(&segment), captured, time });
        }
    }
    sent
}

/// The messages in the selected packets.
pub fn collect(
    catalogue: &Catalogue,
    sent: &[Sent],
    is_there: impl Fn(usize, &Sent) -> bool,
) -> Vec<FoundMessage> {
    collect_with(catalogue, b"", sent, is_there)
}

/// The messages in the selected packets, decrypted with a key log.
pub fn collect_with(
    catalogue: &Catalogue,
    keys: &[u8],
    sent: &[Sent],
    is_there: impl Fn(usize, &Sent) -> bool,
) -> Vec<FoundMessage> {
    let mut collected = Collected::default();
    let mut packets = Vec::new();
    for (index, each) in sent.iter().enumerate().filter(|(index, each)| is_there(*index, each)) {
        let packet = Captured::whole(each.time, wrap(&each.segment, &[Layer::Raw, Layer::Ip]));
        let length = packet.data.len() - (each.segment.payload.len() - each.captured);
        packets.push(packet.cut(length));
        collected.packets.push(index);
    }
    let file = pcap(&packets, Order::Little, Pcap::Nanoseconds, link_type(Layer::Raw));
    let limits = Limits { records: false, ..Limits::default() };
    let mut session = Session::new(catalogue, Settings { limits, ..Settings::default() });
    if !keys.is_empty() {
        session.add_secrets("", keys, &mut collected);
    }
    let mut reader = PacketReader::new(&file[..]);
    while let Some(packet) = reader.next_packet() {
        session.packet(&packet.unwrap(), &mut collected);
    }
    session.finish(&mut collected);
    collected.messages
}

/// Creates a connection in which both sides send data in turns, starting with the client. `with_handshake`
/// adds SYN and SYN-ACK.
pub fn connection(turns: &[Vec<u8>], port: u16, with_handshake: bool) -> Vec<Sent> {
    let client = TcpSegment { sequence: 1000, acknowledgment: Some(5000), ..TcpSegment::v4(b"") };
    let client = TcpSegment { destination: (client.destination.ip(), port).into(), ..client };
    let (source, destination) = (client.destination, client.source);
    let broker =
        TcpSegment { source, destination, sequence: 5000, acknowledgment: Some(1000), ..client.clone() };
    let mut sides = [client, broker];
    let mut segments = Vec::new();
    if with_handshake {
        let [client, broker] = sides.clone();
        let acknowledgment = Some(client.sequence);
        segments.push(TcpSegment {
            syn: true,
            sequence: client.sequence - 1,
            acknowledgment: None,
            ..client
        });
        segments.push(TcpSegment { syn: true, sequence: broker.sequence - 1, acknowledgment, ..broker });
    }
    for (index, payload) in turns.iter().enumerate() {
        let [from, to] = [index % 2, 1 - index % 2];
        segments.push(TcpSegment { payload: payload.clone(), ..sides[from].clone() });
        sides[from].sequence += payload.len() as u32;
        sides[to].acknowledgment = Some(sides[from].sequence);
    }
    let sent = |(index, segment): (usize, TcpSegment)| {
        let captured = segment.payload.len();
        Sent { segment, captured, time: 1_700_000_000_000_000_000 + index as i64 * 1_000_000 }
    };
    segments.into_iter().enumerate().map(sent).collect()
}

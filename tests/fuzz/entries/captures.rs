//! Interprets any bytes as a capture, and as packets of any link type. Segments must not have more data than
//! on the wire, and every byte of a message must be covered by exactly one leaf.

use kdissect::capture::file::is_capture;
use kdissect::capture::tcp::SeqNumber;
use kdissect::capture::{
    CaptureNote, Endpoint, Layers, Message, Packet, PacketReader, Segment, Session, Settings, Sink, Time,
    TopicNames,
};
use kdissect::query::expression::{Context, Row};
use kdissect::render::Theme;
use kdissect::render::capture::clock::{Clock, TimeForm};
use kdissect::render::capture::list::List;
use kdissect::support::budget::Budget;

use super::{CATALOGUE, MAX_DECOMPRESSED, output};

struct Checked {
    list: List<'static>,
    line: Vec<u8>,
}

impl Sink for Checked {
    fn message(&mut self, message: &mut Message<'_>, names: &TopicNames) -> std::io::Result<()> {
        message.tree.check_tiling(message.frame.bytes.len()).unwrap();
        self.line.clear();
        let context = Context { catalogue: &CATALOGUE, budget: &Budget::default(), names };
        self.list.message(&mut self.line, &Row::of(message, context));
        output::check(&self.line);
        Ok(())
    }

    fn see_note(&mut self, note: &CaptureNote) -> bool {
        output::check(note.to_string().as_bytes());
        true
    }
}

fn segment(layers: &mut Layers, packet: &Packet<'_>) {
    if let Ok(Some(segment)) = layers.segment(packet) {
        assert!(segment.payload.len() <= segment.length as usize);
        assert_eq!(segment.packet, packet.number);
    }
}

/// Interprets the bytes as the turns of one connection, each with its side and its length in the first byte. This reaches
/// preambles, handshakes and the rules of a conversation, which random changes of packets rarely do.
fn turns(mut input: &[u8], mut session: Session<'_>, checked: &mut Checked) {
    const OPENINGS: [&[u8]; 6] = [
        b"PROXY ",
        b"\r\n\r\n\0\r\nQUIT\n",
        b"CONNECT ",
        b"\x05\x01\0",
        b"\x16\x03\x01\0\x04\x01\0\0\0",
        b"\0\0\0\x0c\0\x12\0\0\0\0\0\0\0\x02me",
    ];
    let ends = [50_000, 9092].map(|port| Endpoint { address: [127, 0, 0, 1].into(), port });
    let (mut next, mut packet) = ([0u32; 2], 0);
    let mut send = |side: usize, syn: bool, payload: &[u8]| {
        packet += 1;
        let segment = Segment {
            packet,
            in_file: Default::default(),
            time: None,
            source: ends[side],
            destination: ends[1 - side],
            sequence: SeqNumber(next[side]),
            acknowledgment: (packet > 1).then_some(SeqNumber(next[1 - side])),
            syn,
            fin: false,
            rst: false,
            window: 1,
            dsack: false,
            tls_mark: None,
            has_invented_acks: false,
            is_marked_retransmission: false,
            serial: Default::default(),
            hop: 0,
            snap_length: 0,
            payload,
            length: payload.len() as u32,
        };
        next[side] += segment.length + u32::from(syn);
        session.segment(&segment, checked);
    };
    send(0, true, b"");
    send(1, true, b"");
    send(0, false, OPENINGS[input.len() % OPENINGS.len()]);
    while let Some((first, rest)) = input.split_first() {
        let (payload, rest) = rest.split_at(rest.len().min(usize::from(first >> 1)));
        send(usize::from(first & 1), false, payload);
        input = rest;
    }
    session.finish(checked);
}

pub fn check(input: &[u8]) {
    is_capture(input);
    let (mut reader, mut layers) = (PacketReader::new(input), Layers::new());
    let mut settings = Settings::default();
    settings.limits.decompressed = MAX_DECOMPRESSED;
    let mut session = Session::new(&CATALOGUE, settings.clone());
    let list = List::new(&CATALOGUE, Clock::new(TimeForm::Absolute), Theme::plain());
    let mut checked = Checked { list, line: Vec::new() };
    let mut number = 0;
    while let Some(packet) = reader.next_packet() {
        if let Ok(packet) = packet {
            assert!(packet.number > number);
            assert!(packet.data.len() <= packet.original_length as usize);
            number = packet.number;
            segment(&mut layers, &packet);
            session.packet(&packet, &mut checked);
        }
        reader.take_notes().for_each(|note| output::check(note.to_string().as_bytes()));
    }
    session.finish(&mut checked);
    turns(&input[..input.len().min(2048)], Session::new(&CATALOGUE, settings), &mut checked);
    // Without a file format: a sequence of length, link type and packet.
    let mut layers = Layers::new();
    let mut rest = input;
    let mut number = 0;
    while let Some(([length, high, low], data)) = rest.split_first_chunk() {
        let (data, after) = data.split_at(data.len().min(usize::from(*length)));
        number += 1;
        let link_type = u16::from_be_bytes([*high, *low]);
        let time = Some(Time(number as i64 * 1_000_000_000));
        segment(&mut layers, &Packet { number, time, link_type, data, original_length: data.len() as u32 });
        rest = after;
    }
    layers.finish();
    layers.take_notes().for_each(|note| output::check(note.to_string().as_bytes()));
}

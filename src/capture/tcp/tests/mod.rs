//! Tests of reassembly, and their helpers: a receiver that records everything, and short ways to create
//! segments.

mod model;
mod rules;

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};

use super::*;
use crate::capture::Endpoint;
use crate::capture::Period;

/// The output for one direction. Missing bytes are `None`.
#[derive(Default)]
pub struct Output {
    pub bytes: Vec<Option<u8>>,
    pub gaps: Vec<(u64, u64, GapReason)>,
    pub beginning: Option<Beginning>,
    pub ended: bool,
    pub packets: Vec<u64>,
}

impl Output {
    /// The bytes as text, with a dot for each missing one.
    pub fn text(&self) -> String {
        self.bytes.iter().map(|byte| byte.map_or('.', char::from)).collect()
    }
}

/// Records everything, and checks that positions are consecutive.
#[derive(Default)]
pub struct Recorder {
    pub streams: BTreeMap<(ConnectionId, Flow), Output>,
    pub openings: Vec<(ConnectionId, Opening)>,
    pub closings: Vec<(ConnectionId, CloseReason)>,
    pub notes: Vec<(Flow, TcpNote)>,
}

impl Recorder {
    fn at(&mut self, position: StreamPosition) -> &mut Output {
        assert!(self.closings.iter().all(|(id, _)| *id != position.connection), "after the end");
        let output = self.streams.entry((position.connection, position.flow)).or_default();
        assert!(output.beginning.is_some() && !output.ended);
        assert_eq!(output.bytes.len() as u64, position.offset);
        output
    }

    pub fn text(&self, connection: u64, flow: Flow) -> String {
        self.streams.get(&(ConnectionId(connection), flow)).map_or(String::new(), Output::text)
    }
}

impl Receiver for Recorder {
    fn open(&mut self, connection: ConnectionId, opening: &Opening) {
        self.openings.push((connection, *opening));
    }

    fn begin(&mut self, connection: ConnectionId, flow: Flow, beginning: Beginning) {
        let output = self.streams.entry((connection, flow)).or_default();
        assert_eq!(output.beginning.replace(beginning), None);
    }

    fn data(&mut self, position: StreamPosition, bytes: &[u8], packet: PacketRef) {
        assert!(!bytes.is_empty());
        let output = self.at(position);
        output.bytes.extend(bytes.iter().map(|byte| Some(*byte)));
        output.packets.push(packet.number);
    }

    fn gap(&mut self, position: StreamPosition, length: u64, reason: GapReason, _: Period) {
        assert!(length > 0);
        let output = self.at(position);
        output.bytes.extend(vec![None; length as usize]);
        output.gaps.push((position.offset, length, reason));
    }

    fn end(&mut self, position: StreamPosition) {
        self.at(position).ended = true;
    }

    fn close(&mut self, connection: ConnectionId, reason: CloseReason) {
        self.closings.push((connection, reason));
    }

    fn note(&mut self, _: ConnectionId, flow: Flow, note: TcpNote, _: PacketRef) {
        self.notes.push((flow, note));
    }
}

pub fn endpoint(port: u16) -> Endpoint {
    Endpoint { address: IpAddr::V4(Ipv4Addr::LOCALHOST), port }
}

/// A segment from the client, port 50000, to the broker, port 9092.
pub fn request(sequence: u32, payload: &[u8]) -> Segment<'_> {
    Segment { sequence: SeqNumber(sequence), ..Segment::between(endpoint(50000), endpoint(9092), payload) }
}

/// A segment in the other direction.
pub fn response(sequence: u32, payload: &[u8]) -> Segment<'_> {
    Segment { source: endpoint(9092), destination: endpoint(50000), ..request(sequence, payload) }
}

/// An acknowledgment of the client's data.
pub fn acknowledge(next: u32) -> Segment<'static> {
    Segment { acknowledgment: Some(SeqNumber(next)), ..response(9000, b"") }
}

pub fn syn(segment: Segment<'_>) -> Segment<'_> {
    Segment { syn: true, ..segment }
}

pub fn fin(segment: Segment<'_>) -> Segment<'_> {
    Segment { fin: true, ..segment }
}

pub fn rst(segment: Segment<'_>) -> Segment<'_> {
    Segment { rst: true, ..segment }
}

/// Reassembles segments numbered from 1. Acknowledged gaps are skipped without waiting.
pub fn reassemble(segments: &[Segment<'_>]) -> Recorder {
    let limits = Limits { gap_wait: 0, ..Limits::default() };
    reassemble_with(limits, segments)
}

pub fn reassemble_with(limits: Limits, segments: &[Segment<'_>]) -> Recorder {
    let mut tcp = Tcp::new(limits);
    let mut recorder = Recorder::default();
    for (index, segment) in segments.iter().enumerate() {
        tcp.segment(&Segment { packet: index as u64 + 1, ..*segment }, &mut recorder);
        let most = limits.total_bytes.min(limits.stream_bytes * 2 * recorder.openings.len().max(1));
        assert!(tcp.held <= most, "{} bytes wait", tcp.held);
    }
    tcp.finish(&mut recorder);
    assert_eq!(tcp.held, 0);
    assert_eq!(recorder.openings.len(), recorder.closings.len());
    recorder
}

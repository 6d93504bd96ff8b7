//! Measures TCP reassembly, and finding frames in a stream.
//!
//! ```text
//! cargo bench --bench streams
//! ```

use std::net::{IpAddr, Ipv4Addr};
use std::time::{Duration, Instant};

use kdissect::capture::framing::{
    CapturedFrame, Foreign, FrameLimits, FrameReceiver, Framer, Plausibility, Skipped,
};
use kdissect::capture::tcp::SeqNumber;
use kdissect::capture::tcp::{
    Beginning, CloseReason, ConnectionId, GapReason, Limits, Opening, PacketRef, Receiver, StreamPosition,
    Tcp,
};
use kdissect::capture::{Endpoint, Period, Segment, Time};

const ROUNDS: usize = 3;

fn main() {
    for (connections, length) in [(1, 100), (1, 1448), (100, 1448), (10_000, 1448), (1, 65_000)] {
        reassembly(connections, length);
    }
    for (length, piece) in [(100, 104), (1000, 1004), (1000, 1448), (10_000, 1448), (100_000, 65_000)] {
        framing(length, piece);
    }
}

/// Returns the best time of several rounds.
fn best(mut work: impl FnMut() -> Duration) -> f64 {
    (0..ROUNDS).map(|_| work()).min().unwrap_or_default().as_nanos() as f64
}

/// Counts the bytes of the output.
struct Count(u64);

impl Receiver for Count {
    fn open(&mut self, _: ConnectionId, _: &Opening) {}
    fn data(&mut self, _: StreamPosition, bytes: &[u8], _: PacketRef) {
        self.0 += bytes.len() as u64;
    }
    fn gap(&mut self, _: StreamPosition, _: u64, _: GapReason, _: Period) {}
    fn close(&mut self, _: ConnectionId, _: CloseReason) {}
}

fn endpoint(host: u8, port: u16) -> Endpoint {
    Endpoint { address: IpAddr::V4(Ipv4Addr::new(10, 0, 0, host)), port }
}

/// Reassembles segments in order, alternating between a number of connections.
fn reassembly(connections: u32, length: u32) {
    const SEGMENTS: u32 = 2_000_000;
    let payload = vec![7; length as usize];
    let segment = |connection: u32, sequence: u32| Segment {
        packet: 1,
        in_file: Default::default(),
        time: Some(Time(0)),
        source: endpoint(2, connection as u16 + 1),
        destination: endpoint(1, 9092),
        sequence: SeqNumber(sequence),
        acknowledgment: Some(SeqNumber(1)),
        syn: false,
        fin: false,
        rst: false,
        window: 512,
        dsack: false,
        tls_mark: None,
        has_invented_acks: false,
        is_marked_retransmission: false,
        serial: Default::default(),
        hop: 0,
        snap_length: 0,
        payload: &payload,
        length,
    };
    let taken = best(|| {
        let (mut tcp, mut count) = (Tcp::new(Limits::default()), Count(0));
        for connection in 0..connections {
            let syn = Segment {
                acknowledgment: None,
                syn: true,
                payload: &[],
                length: 0,
                ..segment(connection, u32::MAX)
            };
            tcp.segment(&syn, &mut count);
        }
        let start = Instant::now();
        for index in 0..SEGMENTS {
            let sequence = (index / connections).wrapping_mul(length);
            tcp.segment(&segment(index % connections, sequence), &mut count);
        }
        let taken = start.elapsed();
        assert_eq!(count.0, u64::from(SEGMENTS) * u64::from(length));
        taken
    });
    let each = taken / f64::from(SEGMENTS);
    println!("reassembly: {connections} connections, segments of {length} bytes: {each:.1} ns each");
}

impl FrameReceiver for Count {
    fn judge(&self, _: &[u8]) -> Plausibility {
        Plausibility::Certain
    }
    fn frame(&mut self, frame: &CapturedFrame<'_>) {
        self.0 += frame.known() as u64;
    }
    fn skipped(&mut self, _: &Skipped<'_>) {}
    fn foreign(&mut self, _: &Foreign<'_>) {}
}

/// Finds frames of a fixed length in pieces of another length.
fn framing(length: usize, piece: usize) {
    const BYTES: usize = 1 << 30;
    let frame = [&(length as u32).to_be_bytes()[..], &vec![7; length]].concat();
    let stream = frame.repeat((1 << 20) / length);
    let rounds = BYTES / stream.len();
    let packet = PacketRef::new(1, None);
    let taken = best(|| {
        let mut framer = Framer::new(FrameLimits::default(), Beginning::Handshake);
        let mut count = Count(0);
        let start = Instant::now();
        for _ in 0..rounds {
            for piece in stream.chunks(piece) {
                framer.data(piece, packet, &mut count);
            }
        }
        let taken = start.elapsed();
        assert_eq!(count.0, (rounds * stream.len()) as u64);
        taken
    });
    let total = (rounds * stream.len()) as f64;
    let (each, speed) = (taken * frame.len() as f64 / total, total / taken);
    println!("framing: frames of {length} bytes in pieces of {piece}: {each:.1} ns each, {speed:.1} GB/s");
}

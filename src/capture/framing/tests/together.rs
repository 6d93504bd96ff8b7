//! Reassembly and framing combined: from segments to frames.

use std::net::{IpAddr, Ipv4Addr};

use super::*;
use crate::capture::tcp::{
    CloseReason, ConnectionId, GapReason, Limits, Opening, Receiver, SeqNumber, StreamPosition, Tcp,
};
use crate::capture::{Endpoint, Period, Segment};
use crate::support::testing::seed;

/// Splits the stream of one direction into frames.
struct Joined {
    framer: Framer,
    out: Recorder,
}

impl Receiver for Joined {
    fn open(&mut self, _: ConnectionId, _: &Opening) {}
    fn data(&mut self, position: StreamPosition, bytes: &[u8], packet: PacketRef) {
        assert_eq!(position.offset, self.framer.position());
        self.framer.data(bytes, packet, &mut self.out);
    }
    fn gap(&mut self, _: StreamPosition, length: u64, _: GapReason, _: Period) {
        self.framer.gap(length, &mut self.out);
    }
    fn close(&mut self, _: ConnectionId, _: CloseReason) {
        self.framer.end(&mut self.out);
    }
}

#[test]
fn lost_and_truncated_packets_lose_only_their_frames() {
    let mut rng = fastrand::Rng::with_seed(seed());
    for _ in 0..200 {
        let mut stream = Vec::new();
        let mut begins = vec![0];
        for id in 0..rng.i32(1..60) {
            let body = vec![rng.u8(..); rng.usize(0..3000)];
            stream.extend(request(0, 3, id, "client", &body));
            begins.push(stream.len());
        }
        let end = |port| Endpoint { address: IpAddr::V4(Ipv4Addr::LOCALHOST), port };
        let first = rng.u32(..);
        let mut segments = Vec::new();
        let mut known = vec![false; stream.len()];
        let mut at = 0;
        while at < stream.len() {
            let length = rng.usize(1..1460).min(stream.len() - at);
            let captured = if rng.u8(..) < 20 { rng.usize(0..=length) } else { length };
            if rng.u8(..) > 10 {
                known[at..at + captured].fill(true);
                segments.push(Segment {
                    packet: segments.len() as u64 + 1,
                    sequence: SeqNumber(first) + at as u32,
                    length: length as u32,
                    ..Segment::between(end(50000), end(9092), &stream[at..at + captured])
                });
            }
            at += length;
        }
        for index in 4..segments.len() {
            if rng.bool() {
                segments.swap(index - 1, index);
            }
        }
        let mut joined = Joined {
            framer: Framer::new(FrameLimits::default(), Beginning::Handshake),
            out: Recorder::requests(),
        };
        let mut tcp = Tcp::new(Limits::default());
        let Some(begin) = segments.first() else { continue };
        // SYN gives the position of the first frame, even if its bytes are missing.
        let syn = Segment { sequence: SeqNumber(first) - 1, syn: true, payload: b"", length: 0, ..*begin };
        tcp.segment(&syn, &mut joined);
        for segment in &segments {
            tcp.segment(segment, &mut joined);
        }
        tcp.finish(&mut joined);
        let whole = begins.windows(2).filter(|ends| known[ends[0]..ends[1]].iter().all(|known| *known));
        let expected: Vec<_> = whole.map(|ends| ends[0] as u64).collect();
        assert_eq!(joined.out.whole(), expected);
    }
}

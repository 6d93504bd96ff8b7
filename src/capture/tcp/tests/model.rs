//! Random captures compared with a simple model: the data sent, without what was not captured.

use super::*;
use crate::capture::Period;
use crate::support::testing::seed;
use fastrand::Rng;

/// A segment that owns its bytes.
#[derive(Clone)]
struct Sent {
    flow: Flow,
    /// The offset in the stream.
    at: usize,
    bytes: Vec<u8>,
    /// The length on the wire.
    length: usize,
    /// The number of bytes of the other stream that the sender has acknowledged.
    got: usize,
    syn: bool,
    fin: bool,
    rst: bool,
}

/// The properties of a random capture.
#[derive(Clone, Copy, Debug)]
struct Conditions {
    handshake: bool,
    reordered: bool,
    repeated: bool,
    lost: bool,
    cut: bool,
    one_way: bool,
    reset: bool,
}

/// The maximum number of places by which a segment is reordered.
const DISTANCE: usize = 6;

fn conversation(rng: &mut Rng, streams: &[Vec<u8>; 2], conditions: Conditions) -> Vec<Sent> {
    let mut sent = Vec::new();
    let mut at = [0, 0];
    let plain = |flow, at, got| Sent {
        flow,
        at,
        bytes: Vec::new(),
        length: 0,
        got,
        syn: false,
        fin: false,
        rst: false,
    };
    if conditions.handshake {
        sent.push(Sent { syn: true, ..plain(Flow::Forward, 0, 0) });
        sent.push(Sent { syn: true, ..plain(Flow::Backward, 0, 0) });
    }
    while at[0] < streams[0].len() || at[1] < streams[1].len() {
        let flow = if rng.bool() { Flow::Forward } else { Flow::Backward };
        let (mine, other) = (flow, !flow);
        let length = rng.usize(0..=300).min(streams[mine].len() - at[mine]);
        let bytes = streams[mine][at[mine]..at[mine] + length].to_vec();
        sent.push(Sent { bytes, length, ..plain(flow, at[mine], at[other]) });
        at[mine] += length;
        // Not after the last byte, since the wait for gaps is limited.
        if conditions.repeated && rng.u8(..) < 80 && at[mine] < streams[mine].len() {
            // A retransmission with other boundaries, sometimes with different data.
            let from = at[mine].saturating_sub(rng.usize(0..600));
            let length = rng.usize(0..600).min(at[mine] - from);
            let mut bytes = streams[mine][from..from + length].to_vec();
            if rng.u8(..) < 60 && !bytes.is_empty() {
                bytes.fill_with(|| rng.u8(..));
            }
            sent.push(Sent { bytes, length, ..plain(flow, from, at[other]) });
        }
    }
    if conditions.reset {
        sent.push(Sent { rst: true, ..plain(Flow::Forward, at[0], at[1]) });
    } else {
        sent.push(Sent { fin: true, ..plain(Flow::Forward, at[0], at[1]) });
        sent.push(Sent { fin: true, ..plain(Flow::Backward, at[1], at[0]) });
    }
    sent
}

/// The segments that are captured.
fn capture(rng: &mut Rng, mut sent: Vec<Sent>, conditions: Conditions) -> Vec<Sent> {
    if conditions.lost {
        // The beginning is kept: without SYN, a retransmission would define the start of the stream.
        sent.retain(|segment| segment.at < 600 || rng.u8(..) > 20);
    }
    if conditions.cut {
        for segment in &mut sent {
            let longest = rng.usize(20..300);
            segment.bytes.truncate(longest);
        }
    }
    if conditions.one_way {
        sent.retain(|segment| segment.flow == Flow::Forward);
    }
    // The start of a stream without SYN has tests of its own.
    if conditions.reordered && conditions.handshake {
        let mut moved: Vec<_> = sent.drain(2.min(sent.len())..).enumerate().collect();
        moved.sort_by_cached_key(|(index, _)| index + rng.usize(0..DISTANCE));
        sent.extend(moved.into_iter().map(|(_, segment)| segment));
    }
    sent
}

/// The expected output: the first copy of each byte, or `None`, and whether it can be missing although it was
/// captured, since truncated packets are not waited for.
fn model(captured: &[Sent], flow: Flow, length: usize) -> (Vec<Option<u8>>, Vec<bool>) {
    let mut bytes = vec![None; length];
    let mut cut = vec![false; length];
    for segment in captured.iter().filter(|segment| segment.flow == flow) {
        for (index, byte) in segment.bytes.iter().enumerate() {
            bytes[segment.at + index].get_or_insert(*byte);
        }
        cut[segment.at + segment.bytes.len()..segment.at + segment.length].fill(true);
    }
    (bytes, cut)
}

fn check(rng: &mut Rng, conditions: Conditions) {
    let stream = |rng: &mut Rng| (0..rng.usize(0..20_000)).map(|_| rng.u8(..)).collect::<Vec<u8>>();
    let streams = [stream(rng), stream(rng)];
    // Most sequence numbers wrap.
    let begin = [0, 1].map(|_| if rng.u8(..) < 200 { u32::MAX - rng.u32(0..20_000) } else { rng.u32(..) });
    let sent = conversation(rng, &streams, conditions);
    let captured = capture(rng, sent, conditions);
    let segments: Vec<Segment<'_>> = captured
        .iter()
        .map(|sent| {
            let (mine, other) = (sent.flow, !sent.flow);
            let is_first = sent.syn && sent.flow == Flow::Forward;
            Segment {
                sequence: SeqNumber(begin[mine]) + sent.at as u32 - u32::from(sent.syn),
                acknowledgment: (!is_first).then(|| SeqNumber(begin[other]) + sent.got as u32),
                syn: sent.syn,
                fin: sent.fin,
                rst: sent.rst,
                length: sent.length as u32,
                ..match sent.flow {
                    Flow::Forward => request(0, &sent.bytes),
                    Flow::Backward => response(0, &sent.bytes),
                }
            }
        })
        .collect();
    let out = reassemble_with(Limits::default(), &segments);
    assert!(out.openings.len() <= 1, "{conditions:?}");
    for flow in [Flow::Forward, Flow::Backward] {
        let (expected, cut) = model(&captured, flow, streams[flow].len());
        let client_side = out.openings.first().is_none_or(|(_, opening)| opening.from.port == 50000);
        let name = if client_side { flow } else { !flow };
        let found = out.streams.get(&(ConnectionId(1), name));
        let found = found.map_or(&[][..], |output| &output.bytes[..]);
        // Without SYN the stream begins with the first captured byte.
        let mine = captured.iter().filter(|segment| segment.flow == flow && segment.length > 0);
        let first = if conditions.handshake { 0 } else { mine.map(|segment| segment.at).min().unwrap_or(0) };
        for (index, byte) in expected.iter().enumerate().skip(first) {
            let byte_found = found.get(index - first).copied().flatten();
            let unsure = cut[index] && byte_found.is_none();
            assert!(
                byte_found == *byte || unsure,
                "{conditions:?} {flow:?} {index}: {byte_found:?}, not {byte:?}"
            );
        }
        assert!(found.len() <= expected.len() - first.min(expected.len()));
    }
    if !conditions.repeated && !conditions.lost {
        assert_eq!(out.notes, [], "{conditions:?}");
    }
}

#[test]
fn reassembly_matches_the_model_in_a_sample() {
    compare_with_the_model(60);
}

#[test]
#[ignore = "slow"]
fn reassembly_matches_the_model() {
    compare_with_the_model(600);
}

fn compare_with_the_model(rounds: usize) {
    let mut rng = Rng::with_seed(seed());
    for _ in 0..rounds {
        let conditions = Conditions {
            handshake: rng.u8(..) < 160,
            reordered: rng.bool(),
            repeated: rng.bool(),
            lost: rng.bool(),
            cut: rng.u8(..) < 60,
            one_way: rng.u8(..) < 60,
            reset: rng.u8(..) < 60,
        };
        check(&mut rng, conditions);
    }
}

#[test]
fn random_segments_do_not_panic() {
    let mut rng = Rng::with_seed(seed());
    let bytes = [7; 3000];
    for _ in 0..300 {
        let limits = Limits {
            stream_bytes: 20_000,
            total_bytes: 30_000,
            stream_segments: 20,
            connections: 3,
            closed: 3,
            gap_wait: rng.u64(0..5),
            start_wait: rng.u32(0..5),
        };
        let near = rng.u32(..);
        let segments: Vec<Segment<'_>> = (0..rng.usize(1..300))
            .map(|_| {
                let port = rng.u16(1..5);
                let length = if rng.bool() { rng.usize(0..5) } else { rng.usize(0..3000) };
                let number = |rng: &mut Rng| match rng.u8(..) {
                    0..5 => rng.u32(..),
                    _ => near.wrapping_add(rng.u32(0..8000)),
                };
                let (source, destination) = match rng.bool() {
                    true => (endpoint(port), endpoint(9092)),
                    false => (endpoint(9092), endpoint(port)),
                };
                Segment {
                    source,
                    destination,
                    acknowledgment: rng.bool().then(|| SeqNumber(number(&mut rng))),
                    syn: rng.u8(..) < 5,
                    fin: rng.u8(..) < 5,
                    rst: rng.u8(..) < 5,
                    length: if rng.u8(..) < 20 { rng.u32(0..5000) } else { length as u32 },
                    ..request(number(&mut rng), &bytes[..length])
                }
            })
            .collect();
        let mut tcp = Tcp::new(limits);
        let mut recorder = Places::default();
        for segment in &segments {
            tcp.segment(segment, &mut recorder);
            assert!(tcp.held <= limits.total_bytes && tcp.open <= limits.connections);
        }
        tcp.finish(&mut recorder);
        assert_eq!((tcp.held, tcp.open), (0, 0));
        assert!(recorder.open.is_empty());
    }
}

/// Checks that positions are consecutive. Gaps can be too long to record.
#[derive(Default)]
struct Places {
    open: BTreeMap<ConnectionId, [u64; 2]>,
}

impl Receiver for Places {
    fn open(&mut self, connection: ConnectionId, _: &Opening) {
        assert_eq!(self.open.insert(connection, [0, 0]), None);
    }
    fn data(&mut self, position: StreamPosition, bytes: &[u8], _: PacketRef) {
        let next = &mut self.open.get_mut(&position.connection).unwrap()[position.flow];
        assert_eq!(position.offset, *next);
        *next += bytes.len() as u64;
    }
    fn gap(&mut self, position: StreamPosition, length: u64, _: GapReason, _: Period) {
        let next = &mut self.open.get_mut(&position.connection).unwrap()[position.flow];
        assert_eq!(position.offset, *next);
        *next += length;
    }
    fn close(&mut self, connection: ConnectionId, _: CloseReason) {
        assert!(self.open.remove(&connection).is_some());
    }
}

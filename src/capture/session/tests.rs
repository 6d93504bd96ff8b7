//! Tests of suspended connections.

use std::fs;
use std::net::Ipv4Addr;
use std::path::Path;

use super::*;
use crate::capture::ClosedConnection;
use crate::capture::PacketReader;
use crate::capture::Sink;

/// Collects what a capture contains, as text.
#[derive(Default)]
struct Collected(Vec<String>);

impl Sink for Collected {
    fn message(&mut self, message: &mut Message<'_>, _: &TopicNames) -> std::io::Result<()> {
        let Message { number, connection, from, to, first, last, size, missing, heading, .. } = message;
        let Message { identity, response_to, is_unsolicited, client_id, latency, summary, .. } = message;
        self.0.push(format!(
            "{number} {connection} {from} {to} {first:?} {last:?} {size} {missing} {heading:?} {identity:?} \
             {response_to:?} {is_unsolicited} {client_id:?} {latency:?} {summary:?}"
        ));
        Ok(())
    }

    fn see_note(&mut self, note: &CaptureNote) -> bool {
        self.0.push(format!("{note:?}"));
        true
    }

    fn see_closed(&mut self, connection: &ClosedConnection) {
        self.0.push(format!("{connection:?}"));
    }
}

/// Removes the memory of each request, since it depends on what requests share.
fn without_memory(text: &str) -> String {
    let mut parts = text.split(", memory: ");
    let first = parts.next().unwrap_or_default().to_owned();
    parts.fold(first, |text, part| text + part.trim_start_matches(|digit: char| digit.is_ascii_digit()))
}

/// Reads a capture. All connections that are between two messages are suspended after each packet, or none.
/// Returns the output and the number of packets after which any was.
fn read(catalogue: &Catalogue, capture: &[u8], has_suspensions: bool) -> (Vec<String>, usize) {
    let settings = Settings { kept_summaries: KeptSummaries::All, ..Settings::default() };
    let (mut session, mut output) = (Session::new(catalogue, settings), Collected::default());
    let mut packets = PacketReader::new(capture);
    let mut suspended = 0;
    while let Some(packet) = packets.next_packet() {
        session.packet(&packet.unwrap(), &mut output);
        // Events that wait for a connection need it.
        if has_suspensions && session.messages.events.is_empty() {
            for (key, id) in session.tcp.by_idle_time() {
                session.suspend(&key, id);
            }
            suspended += usize::from(session.tcp.has_suspended());
        }
    }
    session.finish(&mut output);
    assert_eq!((session.messages.held, session.tcp.suspended_memory()), (0, 0));
    (output.0, suspended)
}

#[test]
fn suspended_connections_have_the_same_messages() {
    let catalogue = Catalogue::embedded();
    let samples = Path::new(env!("CARGO_MANIFEST_DIR")).join("samples/captures");
    let mut suspended = 0;
    for entry in fs::read_dir(samples).unwrap() {
        let path = entry.unwrap().path();
        let Some("pcap") = path.extension().and_then(|extension| extension.to_str()) else { continue };
        let capture = fs::read(&path).unwrap();
        let (expected, none) = read(&catalogue, &capture, false);
        let (found, packets) = read(&catalogue, &capture, true);
        assert_eq!(none, 0);
        suspended += packets;
        for (found, expected) in found.iter().zip(&expected) {
            assert_eq!(without_memory(found), without_memory(expected), "{}", path.display());
        }
        assert_eq!(found.len(), expected.len(), "{}", path.display());
    }
    assert!(suspended > 1000, "{suspended}");
}

#[test]
fn idle_connections_are_dropped_if_they_do_not_fit() {
    #[derive(Default)]
    struct Count(u64, Vec<Dropped>);

    impl Sink for Count {
        fn message(&mut self, _: &mut Message<'_>, _: &TopicNames) -> std::io::Result<()> {
            self.0 += 1;
            Ok(())
        }

        fn see_note(&mut self, note: &CaptureNote) -> bool {
            if let CaptureNote::Dropped(dropped) = note {
                self.1.push(*dropped);
            }
            true
        }
    }

    // Heartbeat v0.
    let request = b"\0\0\0\x18\0\x0c\0\0\0\0\0\x01\0\x02me\0\x02ab\0\0\0\x01\0\x02cd";
    let end = |host: u32, port| Endpoint { address: Ipv4Addr::from_bits(host).into(), port };
    for (memory, has_room) in [(700_000, false), (7_000_000, true)] {
        let budget = Budget::new(memory);
        let settings = Settings { budget: budget.clone(), ..Settings::default() };
        let catalogue = Catalogue::embedded();
        let (mut session, mut output) = (Session::new(&catalogue, settings), Count::default());
        for host in 0..4000u32 {
            let first = Segment {
                packet: 2 * u64::from(host) + 1,
                time: None,
                source: end(host, 50_000),
                destination: end(u32::MAX, 9092),
                sequence: 0,
                acknowledgment: None,
                syn: true,
                fin: false,
                rst: false,
                window: 0,
                dsack: false,
                tls_mark: None,
                hop: 0,
                snap_length: 0,
                payload: &[],
                length: 0,
            };
            session.segment(&first, &mut output);
            let (packet, length) = (first.packet + 1, request.len() as u32);
            session.segment(
                &Segment { packet, sequence: 1, syn: false, payload: request, length, ..first },
                &mut output,
            );
        }
        session.finish(&mut output);
        assert_eq!(output.0, 4000);
        let connections: u64 = output.1.iter().map(|dropped| dropped.connections).sum();
        assert_eq!(connections == 0, has_room, "{connections} dropped");
        assert_eq!(budget.incomplete().is_empty(), has_room);
    }
}

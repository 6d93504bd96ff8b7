//! Tests of the memory for connections.

use std::net::Ipv4Addr;

use super::*;
use crate::capture::{Endpoint, Message, Sink};
use crate::support::budget::Budget;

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
    for (memory, has_room) in [(4_000_000, false), (40_000_000, true)] {
        let budget = Budget::new(memory);
        let settings = Settings { budget: budget.clone(), ..Settings::default() };
        let catalogue = Catalogue::embedded();
        let (mut session, mut output) = (Session::new(&catalogue, settings), Count::default());
        for host in 0..4000u32 {
            let first = Segment {
                packet: 2 * u64::from(host) + 1,
                syn: true,
                window: 0,
                ..Segment::between(end(host, 50_000), end(u32::MAX, 9092), &[])
            };
            session.segment(&first, &mut output);
            let (packet, length) = (first.packet + 1, request.len() as u32);
            session.segment(
                &Segment { packet, sequence: first.end(), syn: false, payload: request, length, ..first },
                &mut output,
            );
        }
        session.finish(&mut output);
        assert_eq!((output.0, session.state.memory.held), (4000, 0));
        let connections: u64 = output.1.iter().map(|dropped| dropped.connections).sum();
        assert_eq!(connections == 0, has_room, "{connections} dropped");
        assert_eq!(budget.incomplete().is_empty(), has_room);
    }
}

//! Zeros outside of the messages of a connection. In a file they are padding, but on a connection the peer must read them.

use super::Conformance;
use super::faults::{FaultDetail, FaultPlace, FaultSender};
use super::kinds::ZEROS;
use crate::analysis::events::Closed;
use crate::analysis::findings::tools::rows::Rows;
use crate::capture::framing::SkipReason;
use crate::capture::tcp::PacketRef;
use crate::capture::{CaptureNote, Endpoint, Side};
use crate::support::budget::Budget;

/// The first run of zeros from each sender, by connection. A note can come long after the last message of its
/// connection, so only the end of the connection tells its client.
pub(super) struct SentZeros(Rows<(u64, Endpoint), ZeroRun, 0>);

struct ZeroRun {
    length: u64,
    packet: PacketRef,
}

impl SentZeros {
    pub fn new(budget: &Budget) -> SentZeros {
        SentZeros(Rows::new(budget))
    }

    pub fn note(&mut self, note: &CaptureNote) {
        if let CaptureNote::Skipped {
            connection, from, length, packet, reason: SkipReason::Padding, ..
        } = *note
        {
            self.0.at_or((connection, from), || ZeroRun { length, packet });
        }
    }
}

impl Conformance<'_> {
    /// Adds a fault for each side that has sent zeros on a connection.
    pub(in crate::analysis::findings) fn add_zeros(&mut self, closed: &Closed<'_>) {
        let connection = closed.connection;
        for (side, from) in [(Side::Client, connection.client), (Side::Broker, connection.broker)] {
            let Some(ZeroRun { length, packet }) = self.zeros.0.remove((connection.number, from)) else {
                continue;
            };
            // Without a client, it has no Kafka messages, or they count on the other leg of a relay.
            let Some(client) = closed.client else { continue };
            let place = match side {
                Side::Client => FaultPlace::of(FaultSender::Client(client, connection.broker)),
                Side::Broker => {
                    FaultPlace { receiver: Some(client), ..FaultPlace::of(FaultSender::Broker(from)) }
                }
            };
            let place = FaultPlace { time: packet.time, ..place };
            self.add(place, &ZEROS, ZEROS.severity, FaultDetail::Zeros, || {
                format!(
                    "The {} sent {length} zeros that belong to no message (connection {}, packet {}).",
                    side.word(),
                    connection.number,
                    packet.number
                )
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;
    use crate::protocol::schema::Direction;

    /// The subjects and details of the findings, if two messages of one client are followed by these numbers of zeros.
    fn found(after_request: usize, after_response: usize) -> Vec<String> {
        let mut talk = checked();
        talk.heartbeat(0);
        for (direction, zeros) in [(Direction::Request, after_request), (Direction::Response, after_response)]
        {
            let frame = talk.frame(direction, "Heartbeat", 3, &[], 77);
            talk.send(50000, direction == Direction::Request, &[frame, vec![0; zeros]].concat());
        }
        talk.client_id = "search";
        talk.ping(50001);
        talk.findings().iter().map(|found| format!("{}: {}", found.subject, found.detail)).collect()
    }

    #[test]
    fn the_sender_of_zeros_is_named() {
        for zeros in [12, 238, 4096] {
            for (found, start) in [
                (found(zeros, 0), "client order-service at 10.0.0.1: The client"),
                (found(0, zeros), "broker at 10.0.0.2:9092: The broker"),
            ] {
                assert!(
                    found.len() == 1 && found[0].starts_with(&format!("{start} sent {zeros} zeros")),
                    "{found:?}"
                );
            }
        }
        assert_eq!(found(0, 0), [""; 0]);
    }
}

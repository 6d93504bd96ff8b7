//! The packets of some of the connections of a capture.

use std::collections::HashMap;

use foldhash::fast::RandomState;

use super::tcp::{Key, Opening};
use super::{Endpoint, Segment};

/// Selects connections while a capture is read. Each connection takes about 100 bytes.
#[derive(Default, Debug)]
pub struct Selection {
    /// The connections by number, from 1.
    connections: Vec<Connection>,
    /// The number of the last connection between two endpoints.
    last: HashMap<Key, u64, RandomState>,
}

#[derive(Clone, Copy, Debug)]
struct Connection {
    key: Key,
    /// The numbers of its packets. Other connections can have packets among them.
    packets: (u64, u64),
    is_selected: bool,
}

/// Recognizes the packets of selected connections.
#[derive(Debug)]
pub struct SelectedConnections {
    /// The first packet of each connection between two endpoints, and the one after its last, in ascending
    /// order.
    packets: HashMap<Key, Vec<(u64, u64)>, RandomState>,
}

impl Selection {
    /// Adds the next connection of the capture.
    pub fn open(&mut self, opening: &Opening) {
        let key = Key::between(&opening.from, &opening.to);
        let first = opening.packet.number;
        self.connections.push(Connection { key, packets: (first, u64::MAX), is_selected: false });
        let before = self.last.insert(key, self.connections.len() as u64);
        if let Some(before) = before.and_then(|before| self.connection(before)) {
            before.packets.1 = first;
        }
    }

    /// Selects the connection with a number.
    pub fn select(&mut self, number: u64) {
        if let Some(connection) = self.connection(number) {
            connection.is_selected = true;
        }
    }

    fn connection(&mut self, number: u64) -> Option<&mut Connection> {
        self.connections.get_mut(usize::try_from(number).ok()?.checked_sub(1)?)
    }

    /// Returns the selected connections.
    pub fn finish(self) -> SelectedConnections {
        let mut packets: HashMap<Key, Vec<(u64, u64)>, RandomState> = HashMap::default();
        for connection in self.connections.iter().filter(|connection| connection.is_selected) {
            packets.entry(connection.key).or_default().push(connection.packets);
        }
        SelectedConnections { packets }
    }
}

impl SelectedConnections {
    /// Whether a segment belongs to one of the connections.
    pub fn has(&self, segment: &Segment<'_>) -> bool {
        self.has_packet(&segment.source, &segment.destination, segment.packet)
    }

    /// Whether a packet between two endpoints belongs to one of the connections.
    pub fn has_packet(&self, from: &Endpoint, to: &Endpoint, number: u64) -> bool {
        let Some(packets) = self.packets.get(&Key::between(from, to)) else { return false };
        let after = packets.partition_point(|(first, _)| *first <= number);
        after.checked_sub(1).is_some_and(|last| number < packets[last].1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::capture::tcp::PacketRef;

    #[test]
    fn connections_of_the_same_endpoints_are_distinguished() {
        let end = |port| Endpoint { address: [127, 0, 0, 1].into(), port };
        let mut selection = Selection::default();
        for (port, packet) in [(1000, 1), (2000, 3), (1000, 10), (1000, 20)] {
            let packet = PacketRef::new(packet, None);
            selection.open(&Opening {
                from: end(port),
                to: end(9092),
                client_is_known: true,
                tls_mark: None,
                packet,
            });
        }
        selection.select(1);
        selection.select(4);
        selection.select(5);
        let selected = selection.finish();
        let has = |port, packet| selected.has_packet(&end(9092), &end(port), packet);
        assert_eq!(
            [0, 1, 9, 10, 19, 20, 30].map(|packet| has(1000, packet)),
            [false, true, true, false, false, true, true]
        );
        assert!(!has(2000, 5));
    }
}

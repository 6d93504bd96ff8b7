//! FINs that precede all data of their connections.
//!
//! A connection that is idle from the start of a capture first shows with its FIN. A client that has not noticed the
//! FIN still sends its next request, and gets a reset. Without the FIN, that looks like a silently dropped connection.

use std::collections::HashMap;

use foldhash::fast::RandomState;

use super::{Key, PacketRef};
use crate::capture::tcp::SeqNumber;
use crate::capture::{Endpoint, Segment};

/// The number of FINs that are remembered. When it is reached, the older half is forgotten.
const REMEMBERED: usize = 4096;

#[derive(Default)]
pub(super) struct EarlyFins(HashMap<Key, EarlyFin, RandomState>);

struct EarlyFin {
    sender: Endpoint,
    sequence: SeqNumber,
    packet: PacketRef,
}

impl EarlyFins {
    /// Adds a FIN of an unknown connection.
    pub fn add(&mut self, key: Key, fin: &Segment<'_>) {
        if self.0.len() == REMEMBERED {
            let mut packets: Vec<u64> = self.0.values().map(|fin| fin.packet.number).collect();
            let median = *packets.select_nth_unstable(REMEMBERED / 2).1;
            self.0.retain(|_, fin| fin.packet.number > median);
        }
        let early = EarlyFin { sender: fin.source, sequence: fin.sequence, packet: fin.packet_ref() };
        self.0.entry(key).or_insert(early);
    }

    /// The packet with which the other side had ended the connection that a segment opens.
    pub fn take(&mut self, key: &Key, first: &Segment<'_>) -> Option<PacketRef> {
        let fin = self.0.remove(key)?;
        // The FIN itself counts as a byte, which need not have been acknowledged yet.
        let is_of_connection = first.acknowledgment?.steps_from(fin.sequence) <= 1;
        (fin.sender == first.destination && !first.syn && is_of_connection).then_some(fin.packet)
    }
}

//! The packets of a direction that wait for an acknowledgment. A connection and its copy have different sequence
//! numbers, so an acknowledgment is translated by way of the number of the first packet that it does not cover.

use std::collections::VecDeque;
use std::ops::Range;

use crate::capture::tcp::SeqNumber;

/// The number of packets that are remembered. Older ones count as received.
const MAX_PACKETS: usize = 64;

#[derive(Default)]
pub(super) struct InFlight {
    /// The numbers of the original packets, with their sequence numbers.
    packets: VecDeque<(u64, Range<SeqNumber>)>,
}

impl InFlight {
    pub fn add(&mut self, packet: u64, sequences: Range<SeqNumber>) {
        match self.packets.back_mut() {
            Some((last, known)) if *last == packet => known.end = sequences.end,
            _ => {
                if self.packets.len() == MAX_PACKETS {
                    self.packets.pop_front();
                }
                self.packets.push_back((packet, sequences));
            }
        }
    }

    /// Forgets the packets that an acknowledgment covers, and returns the number of the next one.
    pub fn packet_after(&mut self, acknowledgment: SeqNumber) -> Option<u64> {
        while acknowledgment >= self.packets.front()?.1.end {
            self.packets.pop_front();
        }
        self.packets.front().map(|(packet, _)| *packet)
    }

    /// Forgets the packets before one, and returns the sequence number of the first data that remains.
    pub fn sequence_from(&mut self, packet: u64) -> Option<SeqNumber> {
        while self.packets.front()?.0 < packet {
            self.packets.pop_front();
        }
        self.packets.front().map(|(_, sequences)| sequences.start)
    }
}

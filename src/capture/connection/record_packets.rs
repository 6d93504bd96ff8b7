//! The packets of TLS records. A record is decrypted when its last packet arrives, so framing only knows that one.

use std::collections::VecDeque;
use std::ops::Range;

use super::FrameExtent;
use crate::capture::packet_runs::PacketRuns;

/// The maximum number of runs that wait for the end of their message. The oldest ones are dropped.
/// `frame.number` then misses the earliest packets of the message.
const MAX_WAITING: usize = 1 << 16;

/// The packets before the last one of each record of a direction, until its messages are complete.
#[derive(Default)]
pub struct RecordPackets(VecDeque<EarlierRun>);

struct EarlierRun {
    packets: Range<u64>,
    /// The last packet of their record.
    last: u64,
}

impl RecordPackets {
    /// Adds a record that ends in the packet `last`.
    pub fn add(&mut self, earlier: &[Range<u64>], last: u64) {
        self.0.extend(earlier.iter().map(|packets| EarlierRun { packets: packets.clone(), last }));
        self.0.drain(..self.0.len().saturating_sub(MAX_WAITING));
    }

    /// Adds the packets of its records to the next frame.
    pub fn complete(&mut self, frame: &mut FrameExtent) {
        if self.0.is_empty() {
            return;
        }
        let lowest = frame.first.number.min(frame.last.number);
        let highest = frame.first.number.max(frame.last.number);
        let mut all = PacketRuns::default();
        for run in self.0.iter().take_while(|run| run.last <= highest).filter(|run| run.last >= lowest) {
            all.add_run(run.packets.clone());
        }
        for run in &frame.other_packets {
            all.add_run(run.clone());
        }
        frame.other_packets = all.runs().into();
        // The last record can also have the next frame.
        while self.0.front().is_some_and(|run| run.last < highest) {
            self.0.pop_front();
        }
    }

    /// The allocated memory, in bytes.
    #[inline]
    pub(super) fn memory(&self) -> usize {
        self.0.capacity() * size_of::<EarlierRun>()
    }
}

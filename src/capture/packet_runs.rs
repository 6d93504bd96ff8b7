//! The packets that a message has bytes in. Those of other connections can be between them.
//!
//! If a file has a segment twice, the first copy counts; if it is fragmented, the last fragment. With TLS, a message has
//! all packets of its records, and those of any record that ends in one of its packets. With captures from both ends,
//! only the capture from which the connection is read counts.

use std::ops::Range;

/// The maximum number of runs of a message. With the usual segments of 1,448 bytes, this suffices for 90 MiB.
/// Beyond it, `frame.number` also matches packets between the later runs.
const MAX_RUNS: usize = 1 << 16;

/// Numbers of packets, as runs of consecutive ones.
#[derive(Clone, Default, Debug)]
pub(super) struct PacketRuns(Vec<Range<u64>>);

impl PacketRuns {
    #[inline]
    pub fn add(&mut self, number: u64) {
        self.add_run(number..number + 1);
    }

    /// Beyond the maximum number of runs, the last one grows, and so includes other packets.
    #[inline]
    pub fn add_run(&mut self, run: Range<u64>) {
        let is_full = self.0.len() >= MAX_RUNS;
        match self.0.last_mut() {
            Some(last) if is_full || run.start <= last.end && last.start <= run.end => {
                *last = last.start.min(run.start)..last.end.max(run.end);
            }
            _ => self.0.push(run),
        }
    }

    #[inline]
    pub fn runs(&self) -> &[Range<u64>] {
        &self.0
    }

    /// Removes all packets. The memory for a few stays allocated.
    #[inline]
    pub fn clear(&mut self) {
        self.0.clear();
        self.0.shrink_to(16);
    }

    /// Frees memory by joining all runs, with the other packets between them.
    pub fn join(&mut self) {
        let whole = self.0.drain(..).reduce(|all, run| all.start.min(run.start)..all.end.max(run.end));
        self.0 = Vec::from_iter(whole);
    }

    /// The allocated memory, in bytes.
    #[inline]
    pub fn memory(&self) -> usize {
        self.0.capacity() * size_of::<Range<u64>>()
    }
}

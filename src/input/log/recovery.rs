//! Finds the next intact batch in a damaged segment, in time linear in the size of the segment.

use std::io::{self, Read};

use super::content::plausible_entry;
use super::window::Window;
use super::{EntryFacts, MAX_BATCH_LENGTH};
use crate::protocol::codec::record_batch::{LOG_OVERHEAD, RECORD_BATCH_OVERHEAD, has_valid_checksum};

/// The number of bytes that are searched at a time: about the size of the largest batch by default.
pub(super) const STEP: usize = 1 << 20;

/// What is known about a segment from the batches so far.
pub(super) struct Recovery {
    /// The offsets after the last two intact batches. No checksum covers them, so one may be wrong.
    ends: [Option<i64>; 2],
    /// Whether the last intact entry had magic 2.
    has_batches: bool,
    /// The position up to which there is no intact batch.
    searched: u64,
    /// The total size of the supposed batches whose checksum was wrong.
    wasted: u64,
}

impl Recovery {
    pub fn new(base_offset: Option<i64>) -> Recovery {
        Recovery { ends: [base_offset; 2], has_batches: false, searched: 0, wasted: 0 }
    }

    /// The offset after the last intact batch.
    pub fn next_offset(&self) -> Option<i64> {
        self.ends[1]
    }

    /// Takes note of an intact entry.
    pub fn pass(&mut self, facts: &EntryFacts) {
        self.ends = [self.ends[1], facts.last_offset.checked_add(1)];
        self.has_batches = facts.magic == 2;
    }

    /// Whether the `len` bytes from `at` in the window are an entry with a valid checksum.
    pub fn verify(&mut self, window: &mut Window<impl Read>, at: usize, len: usize) -> io::Result<bool> {
        // Each wrong length could cover most of the file. Those take at most half of what remains of an allowance
        // that grows with the position, so that batches of the usual size are still verified.
        let allowance = 4 * u64::from(MAX_BATCH_LENGTH) + 8 * (window.pos() + at as u64);
        if len as u64 > allowance.saturating_sub(self.wasted) / 2 {
            return Ok(false);
        }
        let bytes = &window.peek(at + len)?[at..];
        let is_valid = has_valid_checksum(bytes) == Some(true);
        if !is_valid {
            self.wasted += len.min(bytes.len()) as u64;
        }
        Ok(is_valid)
    }

    /// Finds the first intact entry that starts before `end` in the window. Returns its place and its offset.
    /// `lost` is the least number of offsets before it.
    pub fn find(
        &mut self,
        window: &mut Window<impl Read>,
        end: usize,
        lost: i64,
    ) -> io::Result<Option<(usize, i64)>> {
        // The value of a record can be a batch too, but hardly one whose offset continues this log.
        let least = self.ends[0].min(self.ends[1]).unwrap_or(0).saturating_add(lost);
        for at in self.searched.saturating_sub(window.pos()) as usize..end {
            let Some(head) =
                window.peek(at + RECORD_BATCH_OVERHEAD)?.get(at..).filter(|head| head.len() > LOG_OVERHEAD)
            else {
                break;
            };
            if let Some((facts, len)) = plausible_entry(head)
                && facts.base_offset >= least
                // Any few zeros look like the start of an old message.
                && (facts.magic == 2 || !self.has_batches && len <= STEP)
                && self.verify(window, at, len)?
            {
                return Ok(Some((at, facts.base_offset)));
            }
        }
        self.searched = self.searched.max(window.pos() + end as u64);
        Ok(None)
    }
}

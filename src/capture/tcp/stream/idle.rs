//! The compact form of a stream of which nothing is buffered or missing.

use serde::{Deserialize, Serialize};

use super::super::recent::Slot;
use super::{Start, Stream};
use crate::capture::Time;

/// A stream between two segments.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(in crate::capture::tcp) struct IdleStream {
    /// The number of bytes so far, including gaps.
    length: u64,
    /// The next sequence number. Without any segment so far, the one acknowledged by the other side.
    next: u32,
    beginning: IdleBeginning,
    complete_at: Option<Time>,
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum IdleBeginning {
    /// There was no segment and no acknowledgment.
    Unknown,
    /// There was no segment, but an acknowledgment.
    Acknowledged,
    Midway,
    Syn,
}

impl Stream {
    /// The compact form of the stream. `None` if data is buffered or missing, or if it has ended. Gaps that
    /// were skipped long ago are forgotten, so that their data would no longer be reported as late.
    pub(crate) fn idle(&self) -> Option<IdleStream> {
        if self.is_unknown() {
            let beginning = match self.acknowledged_sequence {
                Some(_) => IdleBeginning::Acknowledged,
                None => IdleBeginning::Unknown,
            };
            return Some(IdleStream {
                length: 0,
                next: self.acknowledged_sequence.unwrap_or(0),
                beginning,
                complete_at: None,
            });
        }
        self.is_complete().then(|| IdleStream {
            length: (self.next - self.origin) as u64,
            next: self.zero.wrapping_add(self.next as u32),
            beginning: if self.syn.is_some() { IdleBeginning::Syn } else { IdleBeginning::Midway },
            complete_at: self.complete_at,
        })
    }

    /// Restores a stream.
    pub(crate) fn resume(idle: IdleStream) -> Stream {
        let IdleStream { length, next, beginning, complete_at } = idle;
        let zero = next.wrapping_sub(length as u32);
        let stream = Stream::new();
        match beginning {
            IdleBeginning::Unknown => stream,
            IdleBeginning::Acknowledged => Stream { acknowledged_sequence: Some(next), ..stream },
            IdleBeginning::Midway | IdleBeginning::Syn => Stream {
                start: Start::Settled,
                zero,
                complete_at,
                syn: (beginning == IdleBeginning::Syn).then_some(zero.wrapping_sub(1)),
                next: length as i64,
                // Positions are different now, so the bytes kept for comparison no longer apply.
                recent: Slot::NONE,
                ..stream
            },
        }
    }
}

//! Episodes of packet loss: times in which a sender retransmits often.

use super::flows::Occurrences;
use crate::analysis::intervals::{Burst, Bursts};
use crate::capture::{Period, Time};

/// The minimum number of retransmissions in an episode of loss.
const MIN_LOST: u64 = 10;
/// An episode ends once it has more segments than this for each retransmission, or for `MIN_LOST` of them.
const SEGMENTS_PER_LOSS: u64 = 100;

/// The episodes of one sender.
#[derive(Default)]
pub(super) struct LossEpisodes {
    current: Occurrences,
    /// The number of segments before the current episode.
    start: u32,
    earlier: Occurrences,
    /// The times of the retransmissions in the earlier episodes, and of the current ones.
    pub bursts: Bursts,
}

impl LossEpisodes {
    /// Adds a retransmission. The sender has sent this number of `segments` so far.
    pub fn add(&mut self, segments: u32, time: Option<Time>) {
        let length = u64::from(segments.saturating_sub(self.start));
        if self.current.count == 0 || length > SEGMENTS_PER_LOSS * MIN_LOST.max(self.current.count + 1) {
            if let Some(times) = self.current.times
                && self.current.count < MIN_LOST
            {
                self.bursts.forget_since(times.start);
            }
            self.earlier = self.lost();
            self.current = Occurrences::default();
            self.start = segments;
        }
        self.current.add(time);
        if let Some(time) = time {
            self.bursts.add(Burst::new(Period::at(time), 1, 0));
        }
    }

    /// Takes back a retransmission of data that had arrived.
    pub fn remove_spurious(&mut self) {
        self.current.count = self.current.count.saturating_sub(1);
        self.bursts.take_back(1);
    }

    /// The retransmissions in all episodes.
    pub fn lost(&self) -> Occurrences {
        let mut all = self.earlier;
        if self.current.count >= MIN_LOST {
            all.merge(self.current);
        }
        all
    }
}

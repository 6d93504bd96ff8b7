//! How long the lines of a live story can wait by the clock. The times in a capture stand still while its pipe is quiet.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

/// The time between two looks at the lines.
const STEP: Duration = Duration::from_millis(100);
/// The wait of a finished line for earlier ones. With the steps, it stays below the 2 s that the manual promises.
const FINISHED: Duration = Duration::from_millis(1400);
/// The wait of a line that can still grow, such as that of heartbeats.
const GROWING: Duration = Duration::from_secs(10);

/// The number of lines that had begun at recent moments, the oldest first.
#[derive(Default)]
pub(super) struct Deadlines(VecDeque<(Instant, u64)>);

/// The serial numbers up to which lines have waited long enough.
#[derive(Clone, Copy)]
pub(super) struct Overdue {
    pub finished: u64,
    pub growing: u64,
}

impl Deadlines {
    /// Notes that this number of lines have begun by now. Returns `None` if it has just been asked.
    pub fn advance(&mut self, now: Instant, lines: u64) -> Option<Overdue> {
        if self.0.back().is_some_and(|(last, _)| now - *last < STEP) {
            return None;
        }
        self.0.push_back((now, lines));
        while self.0.get(1).is_some_and(|(second, _)| now - *second >= GROWING) {
            self.0.pop_front();
        }
        let begun_before =
            |wait| self.0.iter().rfind(|(then, _)| now - *then >= wait).map_or(0, |(_, lines)| *lines);
        Some(Overdue { finished: begun_before(FINISHED), growing: begun_before(GROWING) })
    }
}

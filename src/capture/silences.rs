//! Times without any packet: either nothing was sent, or nothing was captured.

use std::collections::VecDeque;

use super::tcp::{ConnectionId, Flow};
use super::{Duration, Period, Time};

/// The minimum length of a silence.
const MIN_LENGTH: Duration = Duration::from_millis(250);
/// The number of silences that are remembered. A blackout shows with the first packets after it.
const REMEMBERED: usize = 64;
/// The number of streams that are remembered for each. One connection is enough to show a blackout.
const STREAMS: usize = 64;

/// The recent silences of a capture.
#[derive(Default)]
pub(super) struct Silences {
    latest: Option<Time>,
    recent: VecDeque<Silence>,
    /// The start of the last blackout.
    last_blackout: Option<Time>,
}

struct Silence {
    period: Period,
    /// The streams that lack data which can have been sent during it.
    streams: Vec<(ConnectionId, Flow)>,
}

impl Silences {
    /// Adds the time of a packet.
    #[inline]
    pub fn packet(&mut self, time: Option<Time>) {
        if let Some((start, end)) = self.latest.zip(time)
            && end - start >= MIN_LENGTH
        {
            if self.recent.len() == REMEMBERED {
                self.recent.pop_front();
            }
            self.recent.push_back(Silence { period: Period { start, end }, streams: Vec::new() });
        }
        self.latest = self.latest.max(time);
    }

    /// Adds a gap. Returns the longest silence within it if the other direction has a gap there too. A single
    /// packet that was missed on a quiet connection is not a blackout.
    pub fn blackout(&mut self, connection: ConnectionId, flow: Flow, gap: Period) -> Option<Period> {
        let since = self.recent.iter_mut().rev().take_while(|silence| silence.period.start >= gap.start);
        let within = since.filter(|silence| silence.period.end <= gap.end);
        let silence = within.max_by_key(|silence| silence.period.duration())?;
        if silence.streams.contains(&(connection, !flow)) {
            self.last_blackout = self.last_blackout.max(Some(silence.period.start));
            return Some(silence.period);
        }
        if silence.streams.len() < STREAMS {
            silence.streams.push((connection, flow));
        }
        None
    }

    /// Whether a blackout has begun at a time or later.
    pub fn has_blackout_since(&self, time: Option<Time>) -> bool {
        time.is_some() && self.last_blackout >= time
    }
}

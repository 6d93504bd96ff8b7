//! Times without any packet: either nothing was sent, or nothing was captured.

use std::collections::VecDeque;

use super::tcp::{ConnectionId, Flow};
use super::{Stretch, Time};

/// The minimum length of a silence, in nanoseconds.
const MIN_LENGTH: i64 = 250_000_000;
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
    stretch: Stretch,
    /// The streams that lack data which can have been sent during it.
    streams: Vec<(ConnectionId, Flow)>,
}

impl Silences {
    /// Adds the time of a packet.
    #[inline]
    pub fn packet(&mut self, time: Option<Time>) {
        if let Some((from, to)) = self.latest.zip(time)
            && to.0.saturating_sub(from.0) >= MIN_LENGTH
        {
            if self.recent.len() == REMEMBERED {
                self.recent.pop_front();
            }
            self.recent.push_back(Silence { stretch: Stretch { from, to }, streams: Vec::new() });
        }
        self.latest = self.latest.max(time);
    }

    /// Adds a gap. Returns the longest silence within it if the other direction has a gap there too. A single
    /// packet that was missed on a quiet connection is not a blackout.
    pub fn blackout(&mut self, connection: ConnectionId, flow: Flow, gap: Stretch) -> Option<Stretch> {
        let since = self.recent.iter_mut().rev().take_while(|silence| silence.stretch.from >= gap.from);
        let within = since.filter(|silence| silence.stretch.to <= gap.to);
        let silence = within.max_by_key(|silence| silence.stretch.length())?;
        if silence.streams.contains(&(connection, flow.other())) {
            self.last_blackout = self.last_blackout.max(Some(silence.stretch.from));
            return Some(silence.stretch);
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

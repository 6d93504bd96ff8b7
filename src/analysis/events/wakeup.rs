//! The first segment after a silence, and whether the other side still knew the connection. TCP shows this without
//! any message, so also under TLS and for keepalives.

use crate::capture::tcp::Flow;
use crate::capture::{Duration, Period, SECOND, Segment, Time};

/// The silence after which a connection is idle.
pub const IDLE: Duration = Duration::from_secs(5);
/// The size of an encrypted TLS alert, at most. A side that sends one is closing, and a reset is a usual reply.
const ALERT: u32 = 31;

/// The use of an idle connection, after which the other side sent nothing, or only a reset.
#[derive(Clone, Copy, Debug)]
pub struct Wakeup {
    /// The time without any segment before it.
    pub silence: Period,
    /// Whether more than keepalives were sent.
    pub has_data: bool,
    /// Whether a reset came as the reply to a segment.
    pub is_reset: bool,
    flow: Flow,
}

/// The state for one connection.
#[derive(Default)]
pub(super) struct WakeupWatch {
    /// The time of the last segment in nanoseconds, with 0 for none.
    last: i64,
    unanswered: Option<Wakeup>,
}

impl WakeupWatch {
    /// Adds a segment of a side. `is_waiting` is whether earlier data of that side is unacknowledged: the pause
    /// before a retransmission is no idle time.
    #[inline]
    pub fn add(&mut self, segment: &Segment<'_>, flow: Flow, is_waiting: bool) {
        let Some(now) = segment.time else { return };
        let last = Time(std::mem::replace(&mut self.last, now.0));
        let has_data = segment.length > ALERT;
        let is_closing = segment.fin || segment.rst;
        match &mut self.unanswered {
            Some(wakeup) if wakeup.is_reset => {}
            Some(wakeup) if wakeup.flow == flow => {
                wakeup.has_data |= has_data;
                if is_closing && now - wakeup.silence.end < SECOND {
                    self.unanswered = None;
                }
            }
            Some(wakeup) if segment.rst => wakeup.is_reset = now - last < SECOND,
            Some(_) => self.unanswered = None,
            None => {
                let was_idle = now - last >= IDLE && last.0 != 0 && !is_waiting;
                let is_keepalive = segment.length <= 1 && !segment.syn;
                if was_idle && !is_closing && (has_data || is_keepalive) {
                    let silence = Period::new(last, now);
                    self.unanswered = Some(Wakeup { silence, has_data, is_reset: false, flow });
                }
            }
        }
    }

    pub fn unanswered(&self, flow: Flow) -> Option<Wakeup> {
        self.unanswered.filter(|wakeup| wakeup.flow == flow)
    }
}

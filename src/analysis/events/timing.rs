//! Where the time of an exchange went: into the transfer of its two messages, or into the wait between them.

use super::Exchange;
use crate::capture::{Duration, Period, Time, elapsed};

/// A host acknowledges data within 200 ms, however busy or paused the receiving process is.
const LATE_ACKNOWLEDGMENT: Duration = Duration::from_millis(250);

/// The parts of the time from the first byte of a request to the last byte of its response.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Timing {
    pub request: Transfer,
    /// From the last byte of the request to the first byte of the response. It is the time of the
    /// broker, and one round trip from the capturer to the broker.
    pub waiting: Duration,
    /// The part of `waiting` in which TCP had not acknowledged the request, if no delayed acknowledgment explains it.
    /// The broker has no share in that time. Always 0 unless segments are added.
    pub unacknowledged: Duration,
    pub response: Transfer,
}

/// The way of one message past the capturer.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Transfer {
    /// From its first byte to its last captured one.
    pub duration: Duration,
    /// Whether the receiver announced a full window meanwhile. The duration is then that of a receiver that does not
    /// read, such as a Java consumer between two polls. Always `false` unless segments are added.
    pub is_held_by_receiver: bool,
}

impl Timing {
    /// The time that the network took for the transfer of both messages.
    pub fn on_wire(&self) -> Duration {
        self.request.on_wire() + self.response.on_wire()
    }
}

impl Transfer {
    /// The transfer between two packets. `full_window` is the last time at which the receiver announced one.
    pub(in crate::analysis) fn new(
        first: Option<Time>,
        last: Option<Time>,
        full_window: Option<Time>,
    ) -> Transfer {
        // Packets can be out of order.
        let duration = elapsed(first, last).unwrap_or_default().max(Duration::ZERO);
        Transfer { duration, is_held_by_receiver: duration > Duration::ZERO && full_window >= first }
    }

    /// The duration if it is the network's, and otherwise 0.
    pub fn on_wire(&self) -> Duration {
        if self.is_held_by_receiver { Duration::ZERO } else { self.duration }
    }
}

impl Exchange {
    /// `None` without a response or without times. `waiting` and the duration of the response add up to the
    /// [latency](Exchange::latency).
    pub fn timing(&self) -> Option<Timing> {
        let latency = self.latency()?;
        let duration = self.response_transfer.duration.min(latency);
        let response = Transfer { duration, ..self.response_transfer };
        let waiting = latency - duration;
        let acknowledgment = self.round_trip.latest_broker_leg().unwrap_or_default().min(waiting);
        // A receiver with a full window does not acknowledge new data either.
        let is_late = acknowledgment >= LATE_ACKNOWLEDGMENT && !self.request_transfer.is_held_by_receiver;
        let unacknowledged = if is_late { acknowledgment } else { Duration::ZERO };
        Some(Timing { request: self.request_transfer, waiting, unacknowledged, response })
    }

    /// The times of the last byte of the request and of the first byte of the response.
    pub fn waiting_times(&self) -> Option<Period> {
        let sent = self.times()?.start;
        Some(Period::new(sent, sent + self.timing()?.waiting))
    }
}

//! Round trips, from the time between data and its acknowledgment.
//!
//! A capturer sees two legs: to the broker and back, and to the client and back. Their sum is the round trip,
//! wherever the capturer is.

use crate::capture::Duration;
use crate::capture::tcp::SeqNumber;

use std::num::NonZeroU32;

/// The shortest legs of a connection so far.
#[derive(Clone, Copy, Default, Debug)]
pub struct RoundTrip {
    /// In microseconds.
    pub(super) to_client: Option<NonZeroU32>,
    pub(super) to_broker: Option<NonZeroU32>,
    pub(super) latest_to_broker: Option<NonZeroU32>,
    /// Whether the handshake was captured. Later acknowledgments can wait for data, so they give upper bounds.
    pub is_exact: bool,
}

impl RoundTrip {
    /// The time from the capturer to the client and back.
    pub fn client_leg(&self) -> Option<Duration> {
        self.to_client.map(leg)
    }

    /// The time from the capturer to the broker and back.
    pub fn broker_leg(&self) -> Option<Duration> {
        self.to_broker.map(leg)
    }

    /// The time that the broker's host took to acknowledge the latest data. `None` if the capture
    /// may have only the segments with data, whose acknowledgments wait for the broker itself.
    pub fn latest_broker_leg(&self) -> Option<Duration> {
        self.latest_to_broker.map(leg)
    }

    /// The sum of both legs.
    pub fn total(&self) -> Option<Duration> {
        Some(self.client_leg()? + self.broker_leg()?)
    }

    /// Fits legs that were measured after the handshake to the round trip of the handshake. Both can include a wait for
    /// data, so the shorter is the more accurate.
    pub(super) fn with_total(mut self, total: Duration) -> RoundTrip {
        let (Some(to_client), Some(to_broker)) = (self.to_client, self.to_broker) else { return self };
        let Ok(total @ 2..) = u32::try_from(total.as_nanos() / 1000) else { return self };
        let shorter = to_client.min(to_broker).get().min(total / 2);
        let longer = total - shorter;
        self.to_client = NonZeroU32::new(if to_client < to_broker { shorter } else { longer });
        self.to_broker = NonZeroU32::new(if to_client < to_broker { longer } else { shorter });
        self
    }
}

pub(super) fn leg(microseconds: NonZeroU32) -> Duration {
    Duration::from_micros(microseconds.get().into())
}

/// Times one segment of a sender at a time, as TCP itself does (RFC 6298).
#[derive(Default)]
pub(super) struct Stopwatch {
    /// The sequence number after the timed segment.
    end: SeqNumber,
    /// Its time in microseconds, which wrap around.
    started: Option<NonZeroU32>,
    pub shortest: Option<NonZeroU32>,
    pub latest: Option<NonZeroU32>,
}

impl Stopwatch {
    /// Notes new data. `now` is in nanoseconds, and 0 if unknown.
    pub fn sent(&mut self, end: SeqNumber, now: i64) {
        if self.started.is_none() {
            (self.end, self.started) = (end, NonZeroU32::new((now / 1000) as u32));
        }
    }

    /// The latest measurement, or the time of the running one if that is longer already.
    pub fn current(&self, now: i64) -> Duration {
        let running =
            self.started.map_or(0, |started| ((now / 1000) as u32).wrapping_sub(started.get()) as i32);
        Duration::from_micros(running.into()).max(self.latest.map_or(Duration::ZERO, leg))
    }

    /// Returns the time of the timed segment, if this acknowledges it.
    pub fn acknowledged(&mut self, number: SeqNumber, now: i64) -> Option<Duration> {
        let is_reached = number >= self.end;
        let started = self.started.take_if(|_| is_reached)?;
        // The clocks of two interfaces can differ, which makes the time negative.
        let time = u32::try_from(((now / 1000) as u32).wrapping_sub(started.get()) as i32).ok()?;
        self.latest = NonZeroU32::new(time);
        self.shortest = NonZeroU32::new(time.clamp(1, self.shortest.map_or(u32::MAX, NonZeroU32::get)));
        self.latest.map(leg)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn data_in_flight_and_delayed_acknowledgments_do_not_change_a_leg() {
        let mut watch = Stopwatch::default();
        for millisecond in 100..300_u32 {
            let now = i64::from(millisecond) * 1_000_000;
            watch.sent(SeqNumber(millisecond), now);
            watch.acknowledged(SeqNumber(millisecond) - if millisecond < 200 { 25 } else { 65 }, now);
            assert_eq!(watch.shortest.map(leg), (millisecond >= 125).then_some(Duration::from_millis(25)));
        }
    }
}

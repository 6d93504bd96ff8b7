//! Recognizes a packet that was recorded a second time, however much later.
//!
//! `mergecap` puts the captures of both ends into one file, where a network delay and the offset of two clocks lie between
//! the copies of a packet. A retransmission is a new packet, with a later TCP timestamp or IP id than all before it. A
//! copy is not.

use crate::capture::{Duration, Serial, Time};

/// The time for which a sender's timestamp can stay the same. Most clocks tick each millisecond.
const TICK: Duration = Duration::from_millis(4);
/// The largest step between the IP ids of one connection if its sender counts packets. Others choose them at random.
const MAX_ID_STEP: u16 = 4096;

/// The latest serial of one sender.
#[derive(Clone, Copy, Default)]
pub(super) struct Serials {
    latest: Serial,
    /// The time at which it was first seen, in nanoseconds.
    since: i64,
    /// The number of consecutive IP ids that were a small step ahead.
    steps: u8,
}

impl Serials {
    /// Adds the next segment of the sender. Returns whether it was sent no later than one that was seen a while ago.
    #[inline]
    pub fn is_old(&mut self, serial: Serial, now: Time) -> bool {
        match (self.latest, serial) {
            (_, Serial::Unknown) => return false,
            (latest, _) if latest == serial => return now - Time(self.since) > TICK && self.can_differ(),
            (Serial::Timestamp(latest), Serial::Timestamp(own))
                if own.wrapping_sub(latest).cast_signed() < 0 =>
            {
                return true;
            }
            (Serial::IpId(latest), Serial::IpId(own)) if own.wrapping_sub(latest) <= MAX_ID_STEP => {
                self.steps = self.steps.saturating_add(1);
            }
            (Serial::IpId(latest), Serial::IpId(own))
                if self.steps > 0 && latest.wrapping_sub(own) <= MAX_ID_STEP =>
            {
                return true;
            }
            _ => self.steps = 0,
        }
        self.latest = serial;
        self.since = now.0;
        false
    }

    /// Some senders give all packets the same IP id.
    fn can_differ(&self) -> bool {
        self.steps > 0 || matches!(self.latest, Serial::Timestamp(_))
    }
}

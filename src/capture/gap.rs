//! What a capture lacks, and when.

use super::{Endpoint, Side, Time};

/// A stretch of time, including both ends.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Stretch {
    /// The start.
    pub from: Time,
    /// The end.
    pub to: Time,
}

impl Stretch {
    /// The stretch between two times, in either order. It is open at an end whose time is unknown.
    pub fn new(from: Option<Time>, to: Option<Time>) -> Stretch {
        let (from, to) = (from.unwrap_or(Time(i64::MIN)), to.unwrap_or(Time(i64::MAX)));
        Stretch { from: from.min(to), to: from.max(to) }
    }

    /// A single moment.
    pub fn at(time: Option<Time>) -> Stretch {
        Stretch::new(time, time)
    }

    /// The length in nanoseconds.
    pub fn length(self) -> i64 {
        self.to.0.saturating_sub(self.from.0)
    }
}

/// Data of a connection that the capture lacks.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Gap {
    /// What is missing.
    pub kind: GapKind,
    /// The data was sent at some time in this stretch.
    pub stretch: Stretch,
    /// The number of the connection.
    pub connection: u64,
    /// The client. It is a guess unless the connection is known to be Kafka's.
    pub client: Endpoint,
    /// The other endpoint.
    pub broker: Endpoint,
    /// The sender of the data. `None` if it can be either side.
    pub sender: Option<Side>,
    /// Whether the connection has had Kafka messages, or a broker is expected at its endpoint.
    pub is_kafka: bool,
}

/// What a [`Gap`] costs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum GapKind {
    /// A part of one message, whose header was captured.
    Cut,
    /// Any number of messages.
    Messages,
    /// The messages before the connection was joined.
    Beginning,
    /// The capture has no packets at all, although both sides sent data. Whole connections can be missing.
    Blackout,
}

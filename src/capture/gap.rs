//! What a capture lacks, and when.

use super::{Endpoint, Period, Side};

/// Traffic that the capture lacks.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Gap {
    /// Data of one connection.
    Connection(ConnectionGap),
    /// Nothing was captured, since the capture tool paused or no file covers the time. Whole connections can be missing.
    Blackout(Period),
}

/// Data of a connection that the capture lacks.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ConnectionGap {
    /// What is missing.
    pub kind: GapKind,
    /// The data was sent at some time in this period.
    pub period: Period,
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

/// What a [`ConnectionGap`] costs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum GapKind {
    /// A part of one message, whose header was captured.
    Cut,
    /// Any number of messages.
    Messages,
    /// Whole exchanges that a partial copy omits. A copy says so in advance.
    Omitted,
    /// Connections of other clients that the same partial copy omits.
    OmittedElsewhere,
    /// The messages before the connection was joined.
    Beginning,
    /// The content of TLS records, but not their times. A session reports only the first such data of a connection,
    /// and a live capture can still get its secrets.
    Undecrypted,
}

//! What a capture lacks, and when.

use std::collections::BTreeMap;

use super::framing::SkipReason;
use super::{CaptureNote, ClosedConnection, Endpoint, Message, Note, Period, Side, Time};

/// The number of connections whose gaps are kept apart. Those of further ones count for all.
const MAX_CONNECTIONS: usize = 1 << 16;
const EARLIEST: Time = Time(i64::MIN);
const LATEST: Time = Time(i64::MAX);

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

/// Where a capture lacks messages or parts of them, or has not decrypted them.
#[derive(Default)]
pub struct Gaps {
    /// The end of the last gap of each connection.
    connections: BTreeMap<u64, Time>,
    /// The end of the last gap that can have messages of any connection.
    common: Option<Time>,
}

impl Gaps {
    /// Whether a connection can lack something from a time on. `None` is the start of the capture.
    pub fn are_in(&self, connection: u64, since: Option<Time>) -> bool {
        let end = self.common.max(self.connections.get(&connection).copied());
        end.is_some() && end >= since
    }

    /// Whether any connection can lack something.
    pub fn are_anywhere(&self) -> bool {
        self.common.is_some() || !self.connections.is_empty()
    }

    /// Whether a connection has a gap of its own.
    pub fn has_connection(&self, connection: u64) -> bool {
        self.connections.contains_key(&connection)
    }

    /// Drops the gaps of a connection that does not matter.
    pub fn forget(&mut self, connection: u64) {
        self.connections.remove(&connection);
    }

    /// Adds a message, which is a gap if it is truncated.
    pub fn add_message(&mut self, message: &Message<'_>) {
        if message.missing + message.not_kept > 0 {
            self.add(message.connection, message.last.time.unwrap_or(LATEST));
        }
    }

    /// Adds the text of a note. An error of the whole capture can affect any connection.
    pub fn add_text(&mut self, note: &Note) {
        if note.is_error && note.connection.is_none() {
            self.common = Some(LATEST);
        }
    }

    /// Adds a note, which is a gap if it is about skipped bytes.
    pub fn add_note(&mut self, note: &CaptureNote) {
        let CaptureNote::Skipped { connection, reason, .. } = *note else { return };
        match reason {
            // These come before the first message, or with a gap that has their time.
            SkipReason::Midway | SkipReason::Gap => self.add(connection, EARLIEST),
            SkipReason::BadSize | SkipReason::Padding => self.add(connection, LATEST),
        }
    }

    /// Adds the end of a connection.
    pub fn add_closed(&mut self, closed: &ClosedConnection) {
        let has_unplaced_gap =
            closed.is_kafka && closed.missing > 0 && !self.are_in(closed.number, closed.first.time);
        if closed.is_encrypted && !closed.is_kafka && !closed.is_kafka_port {
            self.forget(closed.number);
        } else if closed.hides_messages() || has_unplaced_gap {
            self.add(closed.number, LATEST);
        }
    }

    /// Adds a gap.
    pub fn add_gap(&mut self, gap: &Gap) {
        match gap {
            // Any capture begins at some point.
            Gap::Connection(gap) if gap.kind == GapKind::Beginning => {}
            Gap::Connection(gap) if gap.kind == GapKind::OmittedElsewhere => self.common = Some(LATEST),
            Gap::Connection(gap) if gap.kind == GapKind::Undecrypted => self.add(gap.connection, LATEST),
            Gap::Connection(gap) => self.add(gap.connection, gap.period.end),
            Gap::Blackout(period) => self.common = self.common.max(Some(period.end)),
        }
    }

    fn add(&mut self, connection: u64, end: Time) {
        if self.connections.len() < MAX_CONNECTIONS || self.has_connection(connection) {
            let known = self.connections.entry(connection).or_insert(end);
            *known = end.max(*known);
        } else {
            self.common = self.common.max(Some(end));
        }
    }
}

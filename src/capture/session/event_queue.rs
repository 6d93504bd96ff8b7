//! The queue of events that wait for a connection to be recognized, or for missing data.
//!
//! If a capture begins within a connection, its data is buffered until it is recognized. Later events of all
//! connections are queued, so that messages come in order of their last bytes. The queue is bounded, since a
//! connection of another protocol may never be conclusive.

use std::collections::VecDeque;

use crate::capture::note::CaptureNote;
use crate::capture::tcp::{CloseReason, ConnectionId, EndFlag, Flow, PacketRef, StreamPosition, TcpNote};
use crate::capture::{Period, Time};

/// An event of a connection, or a note.
pub(super) enum Event {
    /// The first data of a direction is delayed, since earlier data can still arrive.
    Joined(Flow),
    /// Data was buffered for recognition.
    Held,
    /// Data of a recognized connection.
    Data(StreamPosition, Box<[u8]>, PacketRef),
    /// Missing data.
    Gap(StreamPosition, u64, Period),
    /// Missing TLS records. The gap in their data follows once its length is known.
    RecordsMissed(Flow),
    /// A direction has waited for missing data since a packet.
    Waiting { flow: Flow, since: u64 },
    /// The last data of a direction, sent at this time, was neither acknowledged nor repeated.
    Unacknowledged(Flow, Time),
    /// A direction has not been captured up to a time.
    NotCaptured(Flow, Option<Time>),
    /// A segment with FIN or RST.
    FinOrRst(Flow, EndFlag, PacketRef),
    /// The connection goes on after RST.
    ResetIgnored,
    /// The end of a stream.
    End(StreamPosition),
    /// The end of the connection.
    Close(CloseReason),
    /// A note about a segment.
    TcpNote(Flow, TcpNote, PacketRef),
    /// A note that may not belong to a connection.
    Note(Box<CaptureNote>),
}

/// A queued event.
pub(super) struct Queued {
    pub connection: ConnectionId,
    /// The number of the packet that caused it.
    pub packet: u64,
    pub event: Event,
}

/// The number of packets that events wait for a connection of which nothing is expected.
const MAX_PACKETS: u64 = 64;
/// The maximum amount of queued data, in bytes. Beyond these limits, messages are out of order, but none is lost.
const MAX_BYTES: usize = 4 << 20;
/// The maximum number of events. Adding one can require a comparison with all others.
const MAX_EVENTS: usize = 16 << 10;

/// Whether events wait for earlier ones that cannot be processed yet.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Wait {
    /// Within the limits. The value is the number of the current packet.
    Until(u64),
    /// Not at all.
    No,
}

/// The queued events, in order.
#[derive(Default)]
pub(super) struct EventQueue {
    events: VecDeque<Queued>,
    /// The amount of data in the events, in bytes.
    bytes: usize,
    /// The connection that is delivering what it had buffered behind a gap.
    overtaking: Option<ConnectionId>,
}

impl EventQueue {
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.events.is_empty()
    }

    /// The memory that it takes, in bytes.
    #[inline]
    pub fn memory(&self) -> usize {
        self.bytes + self.events.capacity() * size_of::<Queued>()
    }

    /// Whether a limit is exceeded.
    pub fn is_full(&self) -> bool {
        self.bytes > MAX_BYTES || self.events.len() > MAX_EVENTS
    }

    /// Whether it is time to end the waits that can be ended.
    pub fn is_half_full(&self) -> bool {
        self.bytes > MAX_BYTES / 2 || self.events.len() > MAX_EVENTS / 2
    }

    /// Lets the data that a connection adds now precede the later packets of its other direction. Other late data
    /// does not, since the order of packets then says nothing about that of requests and responses.
    pub fn let_overtake(&mut self, connection: ConnectionId) {
        self.overtaking = Some(connection).filter(|_| !self.is_empty());
    }

    /// Adds an event after those of earlier packets and after earlier events of the same stream.
    pub fn add(&mut self, mut queued: Queued) {
        self.bytes += queued.event.length();
        let opposite =
            queued.event.flow().filter(|_| self.overtaking == Some(queued.connection)).map(|flow| !flow);
        let is_before = |other: &Queued| {
            other.packet <= queued.packet
                || other.connection == queued.connection
                    && other.event.is_of_stream()
                    && (opposite.is_none() || other.event.flow() != opposite)
        };
        let position = self.events.iter().rposition(is_before).map_or(0, |before| before + 1);
        if let Some(before) = position.checked_sub(1).and_then(|before| self.events.get(before)) {
            queued.packet = queued.packet.max(before.packet);
        }
        self.events.insert(position, queued);
    }

    /// Removes the next event that is due. `is_ready` returns whether an event can be processed, and is told whether it
    /// has waited for long.
    pub fn next(&mut self, wait: Wait, is_ready: impl FnOnce(&Queued, bool) -> bool) -> Option<Queued> {
        self.overtaking = None;
        let first = self.events.front()?;
        if let Wait::Until(packet) = wait
            && !self.is_full()
            && !is_ready(first, packet.saturating_sub(first.packet) >= MAX_PACKETS)
        {
            return None;
        }
        let next = self.events.pop_front()?;
        self.bytes -= next.event.length();
        if self.events.is_empty() {
            self.events = VecDeque::new();
        }
        Some(next)
    }
}

impl Event {
    /// Whether later events of the connection must follow it.
    fn is_of_stream(&self) -> bool {
        !matches!(self, Event::FinOrRst(..) | Event::NotCaptured(..) | Event::TcpNote(..) | Event::Note(_))
    }

    /// The direction, if the event only depends on earlier ones of that direction.
    fn flow(&self) -> Option<Flow> {
        match self {
            Event::Data(position, ..) | Event::Gap(position, ..) | Event::End(position) => {
                Some(position.flow)
            }
            Event::Joined(flow) | Event::RecordsMissed(flow) | Event::Waiting { flow, .. } => Some(*flow),
            _ => None,
        }
    }

    fn length(&self) -> usize {
        match self {
            Event::Data(_, bytes, _) => bytes.len(),
            Event::Note(_) => size_of::<CaptureNote>(),
            _ => 0,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn held(connection: u64, packet: u64) -> Queued {
        Queued { connection: ConnectionId(connection), packet, event: Event::Held }
    }

    fn data(connection: u64, packet: u64, length: usize) -> Queued {
        let connection = ConnectionId(connection);
        let position = StreamPosition { connection, flow: Flow::Forward, offset: 0, is_ahead: false };
        let event = Event::Data(position, vec![0; length].into(), PacketRef::new(packet, None));
        Queued { connection, packet, event }
    }

    /// The packets of the events that are due if the connections in `known` are recognized.
    fn packets(queue: &mut EventQueue, wait: Wait, known: &[u64]) -> Vec<u64> {
        let is_ready = |queued: &Queued, is_overdue| {
            is_overdue || !matches!(queued.event, Event::Held) || known.contains(&queued.connection.0)
        };
        let next = || queue.next(wait, is_ready);
        std::iter::from_fn(next).map(|next| next.packet).collect()
    }

    #[test]
    fn events_wait_for_held_bytes_before_them() {
        let mut queue = EventQueue::default();
        for queued in [data(3, 1, 9), held(1, 2), data(3, 3, 9), held(2, 4), data(3, 5, 9), held(1, 6)] {
            queue.add(queued);
        }
        assert_eq!(packets(&mut queue, Wait::Until(6), &[2]), [1]);
        assert_eq!(packets(&mut queue, Wait::Until(6), &[1]), [2, 3]);
        assert!(packets(&mut queue, Wait::Until(6), &[1]).is_empty());
        assert_eq!(packets(&mut queue, Wait::Until(6), &[1, 2]), [4, 5, 6]);
        assert!(queue.is_empty());
        assert_eq!(queue.memory(), 0);
    }

    #[test]
    fn late_events_come_in_their_place() {
        let mut queue = EventQueue::default();
        for queued in [held(1, 1), data(2, 2, 9), data(3, 4, 9), data(2, 6, 9)] {
            queue.add(queued);
        }
        queue.add(data(4, 3, 9));
        // The order within a connection is kept.
        queue.add(data(3, 2, 8));
        queue.add(data(5, 0, 9));
        let next = || queue.next(Wait::No, |_, _| true);
        let found: Vec<_> = std::iter::from_fn(next).map(|next| (next.connection.0, next.packet)).collect();
        assert_eq!(found, [(5, 0), (1, 1), (2, 2), (4, 3), (3, 4), (3, 4), (2, 6)]);
    }

    #[test]
    fn no_event_waits_for_more_packets_than_the_limit() {
        let mut queue = EventQueue::default();
        for queued in [held(1, 1), data(2, 2, 9), held(1, 9), data(2, 10, 9)] {
            queue.add(queued);
        }
        assert!(packets(&mut queue, Wait::Until(MAX_PACKETS), &[]).is_empty());
        assert_eq!(packets(&mut queue, Wait::Until(MAX_PACKETS + 1), &[]), [1, 2]);
        assert_eq!(packets(&mut queue, Wait::No, &[]), [9, 10]);
    }

    #[test]
    fn memory_is_bounded() {
        let mut queue = EventQueue::default();
        queue.add(held(1, 1));
        queue.add(data(2, 2, MAX_BYTES / 2));
        assert!(!queue.is_full());
        assert!(packets(&mut queue, Wait::Until(2), &[]).is_empty());
        queue.add(held(1, 3));
        queue.add(data(2, 4, MAX_BYTES / 2 + 1));
        assert!(queue.is_full());
        // The remaining events are within the limit.
        assert_eq!(packets(&mut queue, Wait::Until(4), &[]), [1, 2]);
        assert!(!queue.is_full());
    }
}

//! What a segment is to its sender: new data, a retransmission or a keepalive, or old data that only the network or the
//! capture has reordered or duplicated.
//!
//! Reassembly does not need to know, so only the analysis and `scrub` keep a [`Classifier`] for each connection.

use super::serials::Serials;
use super::{Flow, SeqNumber};
use crate::capture::{Duration, Segment, Time};

/// A segment that comes within this time after a later one can be reordered or captured twice.
const REORDERED: Duration = Duration::from_millis(3);
/// The number of duplicate acknowledgments that causes a fast retransmission (RFC 5681, section 3.2).
const DUPLICATE_THRESHOLD: u8 = 3;

#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(crate) enum SegmentKind {
    /// It has only flags, an acknowledgment or a window.
    #[default]
    Control,
    /// It advances the stream by this number of bytes, including any that were not captured before it.
    New(u32),
    Retransmitted,
    /// A later segment has overtaken it.
    Reordered,
    /// It was sent once, and captured again.
    Duplicate,
    /// It repeats the last sequence number of an idle connection (RFC 9293, section 3.8.4).
    Keepalive,
}

/// A segment in the light of the earlier ones.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct Classified {
    pub kind: SegmentKind,
    /// Whether its sender has sent some of its data before. A sender can add new data to a retransmission.
    pub is_retransmission: bool,
    /// The number of bytes that it is the first to acknowledge. The first acknowledgment of all has 0.
    pub newly_acknowledged: Option<u32>,
    /// Whether its sequence number shows data that has been neither captured nor acknowledged.
    pub follows_unseen: bool,
    /// Whether it is the first to acknowledge data that has not been captured.
    pub acknowledges_unseen: bool,
    /// Whether it reports data as received twice, and is no duplicate of such a report.
    pub is_dsack: bool,
    /// Whether its serial shows that it was recorded before. It then says nothing about the connection.
    pub is_late_copy: bool,
}

/// How far one direction has come. There can be 100,000 connections, so an unknown time is 0 rather than `None`.
#[derive(Clone, Copy, Default)]
pub(crate) struct SendState {
    /// The time of the last new data, or before that of the SYN, in nanoseconds.
    pub advanced: i64,
    /// The sequence number after that.
    pub next: Option<SeqNumber>,
    /// The highest acknowledgment of the other side.
    pub acknowledged: Option<SeqNumber>,
    /// The number of segments with data.
    pub segments: u32,
    /// How often the highest acknowledgment has come while more data was outstanding.
    partial_acknowledgments: u8,
    /// Whether the last new data was a single byte, with which a sender probes a full window.
    was_probe: bool,
    pub is_unacknowledged: bool,
    /// Whether it has sent the first SYN, and nothing since.
    pub is_opening: bool,
}

/// The state of one connection.
#[derive(Default)]
pub(crate) struct Classifier {
    pub senders: [SendState; 2],
    /// That of the handshake, or 0.
    pub round_trip: Duration,
    serials: [Serials; 2],
    disorder: Option<Box<[Disorder; 2]>>,
}

/// The state of a direction that has had old data or a gap, as few have.
#[derive(Default)]
struct Disorder {
    /// The number of segments that were reordered or duplicated.
    copies: u32,
    last_retransmission: Option<Sighting>,
    last_dsack: Option<Sighting>,
    last_hole: Option<Hole>,
}

#[derive(Clone, Copy)]
struct Sighting {
    sequence: SeqNumber,
    time: Time,
}

/// Data that had not been captured when the segment after it was.
#[derive(Clone, Copy)]
struct Hole {
    start: SeqNumber,
    end: Sighting,
}

impl Classifier {
    /// The memory that a connection with old data or a gap allocates, in bytes.
    pub const DISORDER_MEMORY: usize = size_of::<[Disorder; 2]>();

    /// Adds the next segment of the connection.
    #[inline]
    pub fn classify(&mut self, flow: Flow, segment: &Segment<'_>) -> Classified {
        let now = segment.time.unwrap_or(Time(0));
        if self.serials[flow].is_old(segment.serial, now) && self.has_nothing_new(flow, segment) {
            return Classified { kind: SegmentKind::Duplicate, is_late_copy: true, ..Classified::default() };
        }
        let follows_unseen = self.senders[flow].reached().is_some_and(|reached| segment.sequence > reached);
        let mut classified = Classified { follows_unseen, ..Classified::default() };
        if let Some(number) = segment.acknowledgment
            && !segment.rst
        {
            let other = &mut self.senders[!flow];
            // A FIN takes one number.
            classified.acknowledges_unseen = other.reached().is_some_and(|reached| number > reached + 1);
            classified.newly_acknowledged = other.acknowledge(number, segment.length == 0);
            if segment.dsack
                && let Some(disorder) = &mut self.disorder
            {
                classified.is_dsack =
                    disorder[!flow].add_dsack(Sighting { sequence: number, time: now }, other);
            }
        }
        let begins_with_old = self.begins_with_old_data(flow, segment);
        classified.kind = self.kind(flow, segment, now);
        classified.is_retransmission = match classified.kind {
            SegmentKind::New(_) => begins_with_old,
            kind => kind == SegmentKind::Retransmitted,
        };
        classified
    }

    /// Whether the data and the acknowledgment of a segment are known. A packet that was overtaken has an old serial too.
    fn has_nothing_new(&self, flow: Flow, segment: &Segment<'_>) -> bool {
        let hole = self.disorder.as_ref().and_then(|disorder| disorder[flow].last_hole);
        let fills_hole = segment.length > 0 && hole.is_some_and(|hole| hole.contains(segment.sequence));
        let end = segment.sequence + segment.length + u32::from(segment.syn);
        Some(end) <= self.senders[flow].next
            && segment.acknowledgment <= self.senders[!flow].acknowledged
            && !(fills_hole || segment.fin || segment.rst)
    }

    /// Whether a segment begins with data that was sent before, other than the byte of a window probe.
    #[inline]
    fn begins_with_old_data(&self, flow: Flow, segment: &Segment<'_>) -> bool {
        let own = &self.senders[flow];
        // A capture that has each packet twice can have it in two segmentations.
        let is_doubled = || self.disorder.as_ref().is_some_and(|disorder| disorder[flow].is_doubled(own));
        own.segments > 0 && Some(segment.sequence + u32::from(own.was_probe)) < own.next && !is_doubled()
    }

    /// The number of segments with data in a direction, without those that were reordered or duplicated.
    pub fn transmissions(&self, flow: Flow) -> u32 {
        let copies = self.disorder.as_ref().map_or(0, |disorder| disorder[flow].copies);
        self.senders[flow].segments.saturating_sub(copies)
    }

    #[inline]
    fn kind(&mut self, flow: Flow, segment: &Segment<'_>, now: Time) -> SegmentKind {
        let own = &mut self.senders[flow];
        if segment.syn {
            own.open(segment, now);
            return SegmentKind::Control;
        }
        let pause = now - Time(own.advanced);
        if std::mem::take(&mut own.is_opening) && !segment.rst {
            self.round_trip = pause;
        }
        let Segment { sequence, length, .. } = *segment;
        let seen = Sighting { sequence, time: now };
        let expected = own.next.unwrap_or(sequence);
        let end = sequence + length;
        own.segments = own.segments.saturating_add(u32::from(length > 0));
        if length > 0 && end > expected {
            own.next = Some(end);
            own.was_probe = length == 1;
            own.advanced = now.0;
            // A file can have the acknowledgment first.
            own.is_unacknowledged = own.acknowledged.is_none_or(|number| number < end);
            if sequence > expected {
                self.disorder.get_or_insert_default()[flow].last_hole =
                    Some(Hole { start: expected, end: seen });
            }
            SegmentKind::New(end.steps_from(expected))
        } else if length > 1 {
            let disorder = &mut self.disorder.get_or_insert_default()[flow];
            if segment.is_marked_retransmission {
                return SegmentKind::Retransmitted;
            }
            disorder.add_old(seen, own, self.round_trip)
        } else if sequence + 1 == expected && own.segments > 0 && pause > REORDERED {
            SegmentKind::Keepalive
        } else {
            SegmentKind::Control
        }
    }
}

impl SendState {
    /// Whether the other side has replied to the outstanding data, but without acknowledging all of it.
    pub fn is_partly_acknowledged(&self) -> bool {
        self.partial_acknowledgments > 0
    }

    fn open(&mut self, syn: &Segment<'_>, now: Time) {
        // What was acknowledged between two SYNs can belong to an earlier connection.
        if self.next.replace(syn.sequence + 1).is_some() {
            self.acknowledged.take_if(|number| *number != syn.end());
        }
        self.advanced = now.0;
        self.is_opening = syn.acknowledgment.is_none();
    }

    /// The sequence number that the sender is known to have reached.
    #[inline]
    fn reached(&self) -> Option<SeqNumber> {
        if self.acknowledged > self.next { self.acknowledged } else { self.next }
    }

    /// Returns [`Classified::newly_acknowledged`]. A segment `is_bare` if it has no data.
    #[inline]
    fn acknowledge(&mut self, number: SeqNumber, is_bare: bool) -> Option<u32> {
        self.is_unacknowledged &= Some(number) < self.next;
        let mut bytes = None;
        if Some(number) > self.acknowledged {
            bytes = Some(number.steps_from(self.acknowledged.unwrap_or(number)));
            self.acknowledged = Some(number);
            self.partial_acknowledgments = 0;
        }
        if self.is_unacknowledged && is_bare {
            self.partial_acknowledgments = self.partial_acknowledgments.saturating_add(1);
        }
        bytes
    }
}

impl Disorder {
    /// Adds a segment whose data is not beyond all earlier data.
    fn add_old(&mut self, seen: Sighting, sender: &SendState, round_trip: Duration) -> SegmentKind {
        let is_doubled = self.is_doubled(sender);
        let partial = sender.partial_acknowledgments;
        // With SACK, senders do not wait for duplicates (RFC 8985). In a doubled capture, only duplicates are proof.
        let is_asked_for = if is_doubled {
            Some(seen.sequence) == sender.acknowledged && partial >= 2 * DUPLICATE_THRESHOLD
        } else {
            Some(seen.sequence) >= sender.acknowledged && partial > 0
        };
        let is_late = seen.time - Time(sender.advanced) > REORDERED;
        let hole = self.last_hole.filter(|hole| hole.contains(seen.sequence));
        // The sender cannot react to a loss in much less than a round trip.
        let is_overtaken = hole.is_some_and(|hole| seen.time - hole.end.time < round_trip / 2);
        let is_copy = is_doubled && seen.is_copy_of(self.last_retransmission);
        if (is_late || is_asked_for) && !is_overtaken && !is_copy {
            self.last_retransmission = Some(seen);
            return SegmentKind::Retransmitted;
        }
        self.copies = self.copies.saturating_add(1);
        if hole.is_some() && !is_copy { SegmentKind::Reordered } else { SegmentKind::Duplicate }
    }

    /// Adds a D-SACK of the receiver. Returns `false` for a copy of the previous one.
    fn add_dsack(&mut self, seen: Sighting, sender: &SendState) -> bool {
        if seen.is_copy_of(self.last_dsack.take()) && self.is_doubled(sender) {
            return false;
        }
        self.last_dsack = Some(seen);
        true
    }

    /// Whether the capture has most packets twice, as on a bridge or a mirror port.
    fn is_doubled(&self, sender: &SendState) -> bool {
        self.copies > sender.segments / 4
    }
}

impl Hole {
    fn contains(self, sequence: SeqNumber) -> bool {
        (self.start..self.end.sequence).contains(&sequence)
    }
}

impl Sighting {
    fn is_copy_of(self, earlier: Option<Sighting>) -> bool {
        earlier
            .is_some_and(|earlier| earlier.sequence == self.sequence && self.time - earlier.time <= REORDERED)
    }
}

#[cfg(test)]
mod tests {
    use super::SegmentKind::{Control, Duplicate, Keepalive, New, Reordered, Retransmitted};
    use super::*;
    use crate::capture::tcp::tests::request;

    #[test]
    fn each_kind_is_recognized_across_the_wraparound() {
        let mut classifier = Classifier::default();
        for (microseconds, offset, length, kind) in [
            (10, 0, 100, New(100)),
            (20, 0, 100, Duplicate),
            (30, 200, 100, New(200)),
            (40, 100, 100, Reordered),
            (200_000, 200, 100, Retransmitted),
            (300_000, 300, 0, Control),
            (9_000_000, 299, 0, Keepalive),
            (9_500_000, 299, 1, Keepalive),
        ] {
            let time = Some(Time(microseconds * 1000));
            let segment = Segment { time, sequence: SeqNumber(offset) - 150, length, ..request(0, b"") };
            assert_eq!(classifier.classify(Flow::Forward, &segment).kind, kind, "at {microseconds}");
        }
    }
}

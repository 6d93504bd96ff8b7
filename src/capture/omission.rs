//! The marks with which a partial copy says where it omits messages.
//!
//! A mark is a TCP option of the kind for experiments (RFC 6994), in a segment without data. Unlike a comment on the
//! file, it stays with its connection when captures are merged or converted. Unlike a gap in the sequence numbers, it
//! leaves no doubt about where the next message begins. Its experiment id is not registered, and is only used in files.
//!
//! A display filter can remove the marks, and `editcap -t` can move the packets away from the times in them. Such a copy
//! is read like one without marks: messages can be missing anywhere.

use nom::Parser;
use nom::bytes::complete::tag;
use nom::number::complete::{be_i64, be_u8};

use super::file::Comments;
use super::layers::tcp::TcpSegment;
use super::{Duration, Endpoint, GapKind, Period, Segment, Serial, Side, Time};
use crate::input::made_up::LINKTYPE_RAW;

/// The kind, the length and the name of the option. Its scope, its sender and two times follow.
const START: &[u8] = b"\xfe\x18kd:O";
const LENGTH: usize = 24;
const OWN_CONNECTION: u8 = b'c';
const OTHER_CONNECTIONS: u8 = b'o';
/// The distance between a mark and its period from which a rewritten file is taken to be shifted, if the mark has no
/// [check](check_of_time). Time zones differ by more.
const MAX_DISTANCE: Duration = Duration::from_secs(25 * 60);

/// A period in which a partial copy omits messages.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Omission {
    /// Whether they are those of other clients' connections, which the copy lacks entirely.
    pub is_elsewhere: bool,
    pub period: Period,
}

/// An omission, and the connection that has its mark.
#[derive(Clone, Copy, Debug)]
pub struct MarkedOmission {
    pub omission: Omission,
    pub client: Endpoint,
    pub broker: Endpoint,
    /// The time of the mark.
    pub time: Option<Time>,
    /// The [check](check_of_time) of the time at which it was written. The marks of version 1 have 0.
    check: u8,
}

impl Omission {
    /// Messages of the connection itself can be missing at any time.
    pub(super) const ANYWHERE: Omission =
        Omission { is_elsewhere: false, period: Period::new(Time(i64::MIN), Time(i64::MAX)) };

    pub(super) fn kind(self) -> GapKind {
        if self.is_elsewhere { GapKind::OmittedElsewhere } else { GapKind::Omitted }
    }

    /// The TCP option for a segment of this sender and time.
    pub(super) fn option(self, sender: Side, time: Option<Time>) -> Vec<u8> {
        let scope = if self.is_elsewhere { OTHER_CONNECTIONS } else { OWN_CONNECTION };
        let Period { start, end } = self.period;
        [
            START,
            &[scope, check_of_time(time) << 1 | sender as u8],
            &start.0.to_be_bytes(),
            &end.0.to_be_bytes(),
        ]
        .concat()
    }
}

impl MarkedOmission {
    /// The mark in the options of a segment. It is the last option.
    #[inline]
    pub(super) fn find(options: &[u8], segment: &Segment<'_>) -> Option<MarkedOmission> {
        let option = &options.last_chunk::<LENGTH>()?[..];
        let (_, (_, scope, sender, start, end)) =
            (tag::<_, _, ()>(START), be_u8, be_u8, be_i64, be_i64).parse(option).ok()?;
        let period = Period::covering(Some(Time(start)), Some(Time(end)));
        let omission = Omission { is_elsewhere: scope == OTHER_CONNECTIONS, period };
        let side = if sender & 1 == Side::Client as u8 { Side::Client } else { Side::Broker };
        Some(MarkedOmission { check: sender >> 1, ..MarkedOmission::new(omission, segment, side) })
    }

    /// What a segment stands for in a copy that does not say where it omits messages. All connections of such a copy
    /// begin with a made-up handshake, but an excerpt of it has only the ports to tell the client by.
    pub(super) fn anywhere(segment: &Segment<'_>) -> MarkedOmission {
        let is_from_client = if segment.syn {
            segment.acknowledgment.is_none()
        } else {
            segment.source.port > segment.destination.port
        };
        MarkedOmission::new(
            Omission::ANYWHERE,
            segment,
            if is_from_client { Side::Client } else { Side::Broker },
        )
    }

    fn new(omission: Omission, segment: &Segment<'_>, sender: Side) -> MarkedOmission {
        let (client, broker) = match sender {
            Side::Client => (segment.source, segment.destination),
            Side::Broker => (segment.destination, segment.source),
        };
        MarkedOmission { omission, client, broker, time: segment.time, check: 0 }
    }

    /// Whether its packet has another time than when it was written.
    fn is_shifted(&self) -> bool {
        if self.check != 0 {
            return self.check != check_of_time(self.time);
        }
        let Period { start, end } = self.omission.period;
        self.time.is_some_and(|time| start > time + MAX_DISTANCE || end < time - MAX_DISTANCE)
    }
}

/// Seven bits of a time, which share a byte with the sender. They are never 0, and the modulus is prime, so that no round
/// shift leaves them as they are.
fn check_of_time(time: Option<Time>) -> u8 {
    time.map_or(0, |time| time.0.div_euclid(1_000_000).rem_euclid(127) as u8 + 1)
}

/// What the marks of a file are worth.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum Marks {
    /// They say where messages are omitted, if any are.
    #[default]
    Valid,
    /// Another tool has rewritten the partial copy, and no acknowledgment has shown yet that its empty segments are left.
    InDoubt,
    /// Those segments are left, but may have other times.
    Rewritten,
    /// It is a partial copy that does not say where it omits messages.
    Lost,
}

impl Marks {
    /// Sees the comments of the file.
    pub fn see(&mut self, comments: &Comments) {
        if comments.announce_unmarked_omissions() {
            *self = Marks::Lost;
        } else if *self == Marks::Valid && comments.announce_marks() && !comments.is_as_written {
            *self = Marks::InDoubt;
        }
    }

    /// What a segment of the file says about omitted messages.
    #[inline]
    pub fn omission(
        &mut self,
        tcp: &TcpSegment<'_>,
        segment: &Segment<'_>,
        link_type: u16,
    ) -> Option<MarkedOmission> {
        let marked = tcp.omission(segment);
        // Real packets can have been merged into the file.
        let is_made_up =
            segment.has_invented_acks || link_type == LINKTYPE_RAW && segment.serial == Serial::Unknown;
        if *self == Marks::Valid || !is_made_up {
            return marked;
        }
        if *self == Marks::InDoubt && !segment.syn && !segment.rst {
            // Every connection of a copy begins with a handshake.
            *self = if segment.length == 0 { Marks::Rewritten } else { Marks::Lost };
        }
        if *self == Marks::Rewritten && marked.is_some_and(|marked| marked.is_shifted()) {
            *self = Marks::Lost;
        }
        if *self == Marks::Lost { Some(MarkedOmission::anywhere(segment)) } else { marked }
    }
}

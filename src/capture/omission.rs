//! The marks with which a partial copy says where it omits messages.
//!
//! A mark is a TCP option of the kind for experiments (RFC 6994), in a segment without data. Unlike a comment on the
//! file, it stays with its connection when captures are merged or converted. Unlike a gap in the sequence numbers, it
//! leaves no doubt about where the next message begins.

use nom::Parser;
use nom::bytes::complete::tag;
use nom::number::complete::{be_i64, be_u8};

use super::{Endpoint, GapKind, Period, Segment, Side, Time};

/// The kind, the length and the name of the option. Its scope, its sender and two times follow.
const START: &[u8] = b"\xfe\x18kd:O";
const LENGTH: usize = 24;
const OWN_CONNECTION: u8 = b'c';
const OTHER_CONNECTIONS: u8 = b'o';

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
}

impl Omission {
    /// Messages of the connection itself can be missing at any time.
    pub(super) const ANYWHERE: Omission =
        Omission { is_elsewhere: false, period: Period::new(Time(i64::MIN), Time(i64::MAX)) };

    pub(super) fn kind(self) -> GapKind {
        if self.is_elsewhere { GapKind::OmittedElsewhere } else { GapKind::Omitted }
    }

    /// The TCP option for a segment of this sender.
    pub(super) fn option(self, sender: Side) -> Vec<u8> {
        let scope = if self.is_elsewhere { OTHER_CONNECTIONS } else { OWN_CONNECTION };
        let Period { start, end } = self.period;
        [START, &[scope, sender as u8], &start.0.to_be_bytes(), &end.0.to_be_bytes()].concat()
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
        let sender = if sender == Side::Client as u8 { Side::Client } else { Side::Broker };
        Some(MarkedOmission::new(omission, segment, sender))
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
        MarkedOmission { omission, client, broker, time: segment.time }
    }
}

//! TCP segments and endpoints.

use std::fmt;
use std::net::{IpAddr, SocketAddr};

use super::tcp::{PacketRef, SeqNumber};
use super::{InFile, Time};
use crate::input::made_up::TlsMark;
use serde::{Deserialize, Serialize};

/// An endpoint of a connection.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Endpoint {
    /// The IP address.
    pub address: IpAddr,
    /// The TCP port.
    pub port: u16,
}

impl crate::support::budget::HeapSize for Endpoint {}

impl From<Endpoint> for SocketAddr {
    fn from(end: Endpoint) -> SocketAddr {
        SocketAddr::new(end.address, end.port)
    }
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // `SocketAddr` puts IPv6 addresses in brackets.
        SocketAddr::from(*self).fmt(f)
    }
}

/// A TCP segment of a packet (RFC 9293).
#[derive(Clone, Copy, Debug)]
pub struct Segment<'s> {
    /// The number of the packet in the capture, from 1. For a fragmented segment, that of the last fragment.
    pub packet: u64,
    /// The file of that packet, and its number there.
    pub in_file: InFile,
    /// The time of capture, if known.
    pub time: Option<Time>,
    /// The sender.
    pub source: Endpoint,
    /// The receiver.
    pub destination: Endpoint,
    /// The sequence number of the first byte, or of SYN.
    pub sequence: SeqNumber,
    /// The acknowledgment number, if ACK is set.
    pub acknowledgment: Option<SeqNumber>,
    /// The SYN flag: opens the connection.
    pub syn: bool,
    /// The FIN flag: the sender has no more data.
    pub fin: bool,
    /// The RST flag: aborts the connection.
    pub rst: bool,
    /// The receive window, without its scale. 0 means that the sender has no room for more data.
    pub window: u16,
    /// Whether it reports data that its sender received twice (D-SACK, RFC 2883).
    pub dsack: bool,
    /// What a made-up packet says about the TLS of its connection.
    pub tls_mark: Option<TlsMark>,
    /// Whether it shows that the acknowledgments of its connection are made up, so that their times are no evidence.
    pub has_invented_acks: bool,
    /// Whether it stands for a retransmission in a scrubbed copy, which lacks the segments that showed this.
    pub is_marked_retransmission: bool,
    /// What tells it from another transmission of the same data.
    pub serial: Serial,
    /// Identifies the place on its way where the packet was captured, by its hop limit and its interface. Copies of a
    /// packet from before and after a router differ in it.
    pub hop: u16,
    /// The number of bytes to which the capture tool truncated the packet, or 0 if it did not.
    pub snap_length: u32,
    /// The captured data.
    pub payload: &'s [u8],
    /// The length of the data on the wire. It exceeds that of [`Segment::payload`] if the packet was
    /// truncated.
    pub length: u32,
}

/// A number that most senders raise over time, and that two recordings of one packet have in common.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum Serial {
    /// The packet has neither of the two.
    #[default]
    Unknown,
    /// The sender's value in the timestamps option (RFC 7323).
    Timestamp(u32),
    /// The identification of IPv4, unless it is 0.
    IpId(u16),
}

impl Segment<'_> {
    /// The [`Segment::hop`] of a segment that the capture of its connection has missed, and another host's supplies. Its
    /// time does not fit those of its neighbors.
    pub(crate) const OTHER_POINT: u16 = u16::MAX;
    /// The [`Segment::hop`] of the segment with which another host's capture takes over its connection.
    pub(crate) const NEW_POINT: u16 = u16::MAX - 1;
    /// The [`Segment::hop`] of a reset that a gapless capture nearer to its apparent sender lacks.
    pub(crate) const FROM_NETWORK: u16 = u16::MAX - 2;

    /// A segment with a whole payload and an open window, and without flags or a time, for made-up traffic.
    pub(crate) fn between(source: Endpoint, destination: Endpoint, payload: &[u8]) -> Segment<'_> {
        Segment {
            packet: 1,
            in_file: InFile::default(),
            time: None,
            source,
            destination,
            sequence: SeqNumber(0),
            acknowledgment: None,
            syn: false,
            fin: false,
            rst: false,
            window: u16::MAX,
            dsack: false,
            tls_mark: None,
            has_invented_acks: false,
            is_marked_retransmission: false,
            serial: Serial::Unknown,
            hop: 0,
            snap_length: 0,
            payload,
            length: payload.len() as u32,
        }
    }

    /// The sequence number after it. SYN and FIN take one each.
    #[inline]
    pub fn end(&self) -> SeqNumber {
        self.sequence + self.length + u32::from(self.syn) + u32::from(self.fin)
    }

    /// Its packet.
    #[inline]
    pub fn packet_ref(&self) -> PacketRef {
        PacketRef { number: self.packet, time: self.time, in_file: self.in_file }
    }

    /// The same segment with its payload in another place.
    #[inline]
    pub fn with_payload<'p>(&self, payload: &'p [u8]) -> Segment<'p> {
        let Segment { packet, in_file, time, source, destination, sequence, acknowledgment, .. } = *self;
        let Segment { syn, fin, rst, window, dsack, tls_mark, hop, snap_length, length, .. } = *self;
        Segment {
            packet,
            in_file,
            time,
            source,
            destination,
            sequence,
            acknowledgment,
            syn,
            fin,
            rst,
            window,
            dsack,
            tls_mark,
            has_invented_acks: self.has_invented_acks,
            is_marked_retransmission: self.is_marked_retransmission,
            serial: self.serial,
            hop,
            snap_length,
            payload,
            length,
        }
    }
}

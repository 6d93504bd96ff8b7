//! TCP (RFC 9293).

use nom::bytes::complete::take;
use nom::number::complete::{be_u8, be_u16, be_u32};
use nom::{IResult, Parser};

use super::decapsulate::Addresses;
use super::note::{Header, LayerNoteKind};
use super::packet_slice::PacketSlice;
use super::{ip, link};
use crate::capture::file::Packet;
use crate::capture::tcp::SeqNumber;
use crate::capture::{Endpoint, InFile, MarkedOmission, Segment, Serial};
use crate::input::made_up::{RETRANSMISSION, TlsMark, has_invented_acks};

/// The length of the header without options.
const FIXED: usize = 20;
const FIN: u8 = 1;
const SYN: u8 = 1 << 1;
const RST: u8 = 1 << 2;
const ACK: u8 = 1 << 4;
const END_OF_OPTIONS: u8 = 0;
const NO_OPERATION: u8 = 1;
const SACK: u8 = 5;
const TIMESTAMPS: u8 = 8;

/// The header without its checksum, urgent pointer and options.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct TcpHeader {
    source_port: u16,
    destination_port: u16,
    sequence: SeqNumber,
    acknowledgment: SeqNumber,
    /// In bytes.
    data_offset: u8,
    flags: u8,
    window: u16,
}

#[inline]
fn seq_number(input: &[u8]) -> IResult<&[u8], SeqNumber, ()> {
    be_u32.map(SeqNumber).parse(input)
}

#[inline]
fn header(input: &[u8]) -> IResult<&[u8], TcpHeader, ()> {
    let (input, source_port) = be_u16(input)?;
    let (input, destination_port) = be_u16(input)?;
    let (input, sequence) = seq_number(input)?;
    let (input, acknowledgment) = seq_number(input)?;
    let (input, words) = be_u8(input)?;
    let (input, flags) = be_u8(input)?;
    let (input, window) = be_u16(input)?;
    let data_offset = (words >> 4) * 4;
    Ok((
        input,
        TcpHeader { source_port, destination_port, sequence, acknowledgment, data_offset, flags, window },
    ))
}

/// The kind and the data of an option.
#[inline]
fn option(input: &[u8]) -> IResult<&[u8], (u8, &[u8]), ()> {
    match be_u8(input)? {
        (_, END_OF_OPTIONS) => Ok((&[], (END_OF_OPTIONS, &[]))),
        (input, NO_OPERATION) => Ok((input, (NO_OPERATION, &[]))),
        (input, kind) => {
            be_u8.map_opt(|length| length.checked_sub(2)).flat_map(take).map(|data| (kind, data)).parse(input)
        }
    }
}

/// The edges of a block of a selective acknowledgment (RFC 2018).
fn block(input: &[u8]) -> IResult<&[u8], (SeqNumber, SeqNumber), ()> {
    (seq_number, seq_number).parse(input)
}

/// A TCP segment and its header.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::capture) struct TcpSegment<'d> {
    addresses: Addresses,
    ip: ip::Fields,
    head: TcpHeader,
    options: &'d [u8],
    payload: &'d [u8],
    length: u32,
}

impl<'d> TcpSegment<'d> {
    #[inline]
    pub(super) fn new(
        slice: PacketSlice<'d>,
        addresses: Addresses,
        ip: ip::Fields,
    ) -> Result<TcpSegment<'d>, LayerNoteKind> {
        let (head, rest) = slice.parse(Header::Tcp, FIXED, header)?;
        let offset = usize::from(head.data_offset);
        if offset < FIXED || offset > slice.wire {
            return Err(LayerNoteKind::DataOffset { offset, length: slice.wire });
        }
        // The options can be truncated.
        let options = rest.limit(offset - FIXED).data;
        let data = slice.after(offset);
        Ok(TcpSegment { addresses, ip, head, options, payload: data.data, length: data.wire as u32 })
    }

    /// Whether the sender reports data as received twice (D-SACK, RFC 2883): a first block that is
    /// acknowledged already, or lies within the second.
    #[inline]
    fn has_dsack(&self) -> bool {
        // Most segments have nothing but timestamps.
        if matches!(self.options, [] | [NO_OPERATION, NO_OPERATION, 8, 10, _, _, _, _, _, _, _, _]) {
            return false;
        }
        let sack = nom::combinator::iterator(self.options, option).find(|(kind, _)| *kind == SACK);
        let Some(Ok((rest, (left, right)))) = sack.map(|(_, blocks)| block(blocks)) else { return false };
        let is_within = block(rest).is_ok_and(|(_, second)| second.0 <= left && right <= second.1);
        right <= self.head.acknowledgment || is_within
    }

    /// The sender's value in the timestamps option (RFC 7323).
    #[inline]
    pub fn timestamp(&self) -> Option<u32> {
        // Nearly all senders put it first.
        if let [NO_OPERATION, NO_OPERATION, TIMESTAMPS, 10, values @ ..] = self.options {
            return values.first_chunk().copied().map(u32::from_be_bytes);
        }
        let (_, values) =
            nom::combinator::iterator(self.options, option).find(|(kind, _)| *kind == TIMESTAMPS)?;
        values.first_chunk().copied().map(u32::from_be_bytes)
    }

    /// What a partial copy says in the options of this `segment`.
    #[inline]
    pub fn omission(&self, segment: &Segment<'_>) -> Option<MarkedOmission> {
        MarkedOmission::find(self.options, segment)
    }

    #[inline]
    pub fn of<'p>(self, packet: &Packet<'_>) -> Segment<'p>
    where
        'd: 'p,
    {
        let head = self.head;
        let flags = head.flags;
        Segment {
            packet: packet.number,
            in_file: InFile::default(),
            time: packet.time,
            source: Endpoint { address: self.addresses.source, port: head.source_port },
            destination: Endpoint { address: self.addresses.destination, port: head.destination_port },
            sequence: head.sequence,
            acknowledgment: (flags & ACK != 0).then_some(head.acknowledgment),
            syn: flags & SYN != 0,
            fin: flags & FIN != 0,
            rst: flags & RST != 0,
            window: head.window,
            snap_length: if packet.original_length as usize > packet.data.len() {
                packet.data.len() as u32
            } else {
                0
            },
            dsack: self.has_dsack(),
            tls_mark: TlsMark::find(self.options),
            has_invented_acks: has_invented_acks(self.options, head.window, packet.link_type, packet.data),
            is_marked_retransmission: self.options.ends_with(RETRANSMISSION),
            serial: match (self.timestamp(), self.ip.id) {
                (Some(timestamp), _) => Serial::Timestamp(timestamp),
                (None, 0) => Serial::Unknown,
                (None, id) => Serial::IpId(id),
            },
            hop: u16::from(self.ip.hop_limit) | u16::from(link::interface(packet)) << 8,
            payload: self.payload,
            length: self.length,
        }
    }
}

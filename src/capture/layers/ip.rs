//! IPv4 (RFC 791), IPv6 (RFC 8200), and extension headers.

use etherparse::err::{ipv4, ipv6};
use etherparse::{IpNumber, Ipv4HeaderSlice, Ipv6HeaderSlice};
use nom::number::complete::{be_u8, be_u16, be_u32};

use super::decapsulate::{Addresses, Innermost, Layer, NOT_TCP, Step};
use super::fragments::{Fragment, Key};
use super::note::{Header, LayerNoteKind};
use super::packet_slice::PacketSlice;
use crate::capture::other_traffic::OtherKind;

/// The maximum length of an Ethernet frame that consists of headers and padding, including VLAN tags.
const MAX_PADDED_LEN: usize = 64;
const IPV6_HEADER: usize = 40;

/// What a segment keeps of its IP header, besides the addresses.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(super) struct Fields {
    pub hop_limit: u8,
    /// The identification of IPv4, or 0.
    pub id: u16,
}

/// IPv4 or IPv6.
pub(super) fn either(slice: PacketSlice<'_>) -> Result<Step<'_>, LayerNoteKind> {
    let [first] = *slice.head(Header::Link)?;
    match first >> 4 {
        4 => Ok(Step::Next(Layer::Ipv4, slice)),
        6 => Ok(Step::Next(Layer::Ipv6, slice)),
        _ => NOT_TCP,
    }
}

/// Whether bytes of an unknown type are an IP datagram with TCP or UDP, whose length is theirs.
pub(super) fn is_datagram(slice: PacketSlice<'_>) -> bool {
    let v4 = Ipv4HeaderSlice::from_slice(slice.data).map(|ip| (ip.protocol(), ip.total_len(), 0));
    let v6 = |_| {
        Ipv6HeaderSlice::from_slice(slice.data).map(|ip| (ip.next_header(), ip.payload_length(), IPV6_HEADER))
    };
    v4.or_else(v6).is_ok_and(|(protocol, length, header)| {
        let is_offloaded = length == 0 && slice.data[0] == 0x45;
        matches!(protocol, IpNumber::TCP | IpNumber::UDP)
            && (header + usize::from(length) == slice.wire || is_offloaded)
    })
}

#[inline]
pub(super) fn v4<'d>(
    slice: PacketSlice<'d>,
    offload: &mut bool,
    fields: &mut Fields,
) -> Result<Step<'d>, LayerNoteKind> {
    let header = Ipv4HeaderSlice::from_slice(slice.data).map_err(|error| match error {
        ipv4::HeaderSliceError::Len(error) => slice.too_short(Header::Ipv4, error.required_len),
        ipv4::HeaderSliceError::Content(ipv4::HeaderError::UnexpectedVersion { version_number }) => {
            LayerNoteKind::IpVersion { expected: 4, found: version_number }
        }
        ipv4::HeaderSliceError::Content(ipv4::HeaderError::HeaderLengthSmallerThanHeader { ihl }) => {
            LayerNoteKind::HeaderLength { length: usize::from(ihl) * 4 }
        }
    })?;
    let (length, total) = (header.slice().len(), usize::from(header.total_len()));
    *fields = Fields { hop_limit: header.ttl(), id: header.identification() };
    let protocol = header.protocol();
    let datagram = if total == 0 || total < length + 60 && is_offloaded(slice, length, total, protocol) {
        *offload = true;
        slice
    } else if total < length {
        return Err(LayerNoteKind::TotalLength { length: total, header: length });
    } else {
        slice.limit(total)
    };
    let inner = datagram.after(length);
    let addresses =
        Addresses { source: header.source_addr().into(), destination: header.destination_addr().into() };
    if header.is_fragmenting_payload() {
        return Ok(Step::Done(Innermost::Fragment(Fragment {
            key: Key { addresses, identification: u32::from(header.identification()), protocol },
            protocol,
            offset: usize::from(header.fragments_offset().value()) * 8,
            more: header.more_fragments(),
            slice: inner,
        })));
    }
    Ok(Step::Next(Layer::Protocol(protocol, addresses), inner))
}

/// Whether the total length was left to segmentation offload: it is too small for the headers, and more than
/// padding was captured.
fn is_offloaded(slice: PacketSlice<'_>, length: usize, total: usize, protocol: IpNumber) -> bool {
    if protocol != IpNumber::TCP || slice.data.len() <= MAX_PADDED_LEN {
        return false;
    }
    let headers = slice.data.get(length + 12).map_or(0, |byte| length + usize::from(byte >> 4) * 4);
    total < headers && headers <= slice.data.len()
}

#[inline]
pub(super) fn v6<'d>(
    slice: PacketSlice<'d>,
    offload: &mut bool,
    fields: &mut Fields,
) -> Result<Step<'d>, LayerNoteKind> {
    let header = Ipv6HeaderSlice::from_slice(slice.data).map_err(|error| match error {
        ipv6::HeaderSliceError::Len(error) => slice.too_short(Header::Ipv6, error.required_len),
        ipv6::HeaderSliceError::Content(ipv6::HeaderError::UnexpectedVersion { version_number }) => {
            LayerNoteKind::IpVersion { expected: 6, found: version_number }
        }
    })?;
    *fields = Fields { hop_limit: header.hop_limit(), id: 0 };
    let protocol = header.next_header();
    let mut inner = slice.after(IPV6_HEADER);
    match usize::from(header.payload_length()) {
        // Jumbograms have 0 here, too (RFC 2675). Linux uses them for batched segments (BIG TCP).
        0 => *offload |= protocol != IpNumber::IPV6_NO_NEXT_HEADER,
        length => inner = inner.limit(length),
    }
    let addresses =
        Addresses { source: header.source_addr().into(), destination: header.destination_addr().into() };
    Ok(Step::Next(Layer::Protocol(protocol, addresses), inner))
}

/// The layer of an IP protocol number other than TCP, UDP and GRE.
pub(super) fn protocol(
    protocol: IpNumber,
    addresses: Addresses,
    slice: PacketSlice<'_>,
) -> Result<Step<'_>, LayerNoteKind> {
    match protocol {
        IpNumber::IPV4 => Ok(Step::Next(Layer::Ipv4, slice)),
        IpNumber::IPV6 => Ok(Step::Next(Layer::Ipv6, slice)),
        IpNumber::MPLS_IN_IP => Ok(Step::Next(Layer::Mpls, slice)),
        IpNumber::IPV6_HEADER_HOP_BY_HOP
        | IpNumber::IPV6_ROUTE_HEADER
        | IpNumber::IPV6_DESTINATION_OPTIONS
        | IpNumber::MOBILITY_HEADER
        | IpNumber::HIP
        | IpNumber::SHIM6 => {
            let [next, length] = *slice.head(Header::Extension)?;
            extension(IpNumber(next), addresses, slice, (usize::from(length) + 1) * 8)
        }
        // The length is in units of 4 bytes, minus 2 (RFC 4302).
        IpNumber::AUTHENTICATION_HEADER => {
            let [next, length] = *slice.head(Header::Extension)?;
            extension(IpNumber(next), addresses, slice, (usize::from(length) + 2) * 4)
        }
        IpNumber::IPV6_FRAGMENTATION_HEADER => fragment(addresses, slice),
        _ => Ok(Step::Done(Innermost::Other(OtherKind::Ip(protocol.0)))),
    }
}

fn extension(
    next: IpNumber,
    addresses: Addresses,
    slice: PacketSlice<'_>,
    length: usize,
) -> Result<Step<'_>, LayerNoteKind> {
    if slice.data.len() < length {
        return Err(slice.too_short(Header::Extension, length));
    }
    Ok(Step::Next(Layer::Protocol(next, addresses), slice.after(length)))
}

fn fragment(addresses: Addresses, slice: PacketSlice<'_>) -> Result<Step<'_>, LayerNoteKind> {
    let ((next, _, place, identification), inner) =
        slice.parse(Header::Extension, 8, (be_u8, be_u8, be_u16, be_u32))?;
    let (offset, more) = (usize::from(place & !7), place & 1 == 1);
    if offset == 0 && !more {
        // An atomic fragment (RFC 6946).
        return Ok(Step::Next(Layer::Protocol(IpNumber(next), addresses), inner));
    }
    // The fragments can have different protocols, so it is not part of the key. That of the first fragment is
    // used.
    let key = Key { addresses, identification, protocol: IpNumber::IPV6_FRAGMENTATION_HEADER };
    Ok(Step::Done(Innermost::Fragment(Fragment {
        key,
        protocol: IpNumber(next),
        offset,
        more,
        slice: inner,
    })))
}

//! Link layers, and the tags between them and IP.

use etherparse::EtherType;
use nom::bytes::complete::take;
use nom::number::complete::{be_u16, be_u32, le_u32};
use nom::sequence::preceded;
use pcap_parser::Linktype;

use super::decapsulate::{Innermost, Layer, NOT_TCP, Step};
use super::note::{Header, LayerNoteKind};
use super::packet_slice::PacketSlice;
use super::{ppp, wireless};
use crate::capture::file::{Packet, nflog};
use crate::capture::other_traffic::OtherKind;

pub(super) const ETHERNET: Layer = Layer::Link(Linktype::ETHERNET);
/// Transparent Ethernet Bridging: an Ethernet frame inside another protocol.
const BRIDGED: EtherType = EtherType(0x6558);
const MPLS: EtherType = EtherType(0x8847);
/// MPLS with an upstream-assigned label (RFC 5332).
const MPLS_UPSTREAM: EtherType = EtherType(0x8848);

/// ARP, RARP, LACP, PPPoE discovery, 802.1X, LLDP and PTP.
const WITHOUT_IP: [u16; 7] = [0x0806, 0x8035, 0x8809, 0x8863, 0x888e, 0x88cc, 0x88f7];

// Link types that pcap-parser has no name for, as in <https://www.tcpdump.org/linktypes.html>.
const PPP: Linktype = Linktype(9);
const PPP_HDLC: Linktype = Linktype(50);
const PPP_ETHER: Linktype = Linktype(51);
const C_HDLC: Linktype = Linktype(104);
const IEEE802_11: Linktype = Linktype(105);
const PKTAP: Linktype = Linktype(258);
/// The number that macOS itself writes for PKTAP.
const PKTAP_DARWIN: Linktype = Linktype(149);
/// Raw IP in captures of BSD/OS and OpenBSD.
const RAW_BSD: Linktype = Linktype(12);
const RAW_OPENBSD: Linktype = Linktype(14);

/// Smaller numbers are lengths of 802.3 frames.
const MIN_ETHER_TYPE: u16 = 0x0600;

/// Decapsulates a packet of a link type.
#[inline]
pub(super) fn link(link_type: Linktype, slice: PacketSlice<'_>) -> Result<Step<'_>, LayerNoteKind> {
    Ok(match link_type {
        Linktype::ETHERNET => return ethernet(slice),
        IEEE802_11 => return wireless::data(slice).map_or(NOT_TCP, llc),
        PKTAP | PKTAP_DARWIN => {
            let ((length, _record_type, inner), _) =
                slice.parse(Header::Link, 12, (le_u32, le_u32, le_u32))?;
            let (_, rest) = slice.parse(Header::Link, length.max(12) as usize, le_u32)?;
            Step::Next(Layer::Link(Linktype(inner.cast_signed())), rest)
        }
        Linktype::NFLOG => return nflog(slice),
        // The address family, in the byte order of the capturing host or in network byte order.
        Linktype::NULL | Linktype::LOOP => {
            let (family, rest) = slice.parse(Header::Link, 4, be_u32)?;
            let layer = match family.min(family.swap_bytes()) {
                2 => Layer::Ipv4,
                // AF_INET6 of Linux, NetBSD, FreeBSD and Darwin.
                10 | 24 | 28 | 30 => Layer::Ipv6,
                _ => return NOT_TCP,
            };
            Step::Next(layer, rest)
        }
        Linktype::LINUX_SLL => {
            let (protocol, rest) = slice.parse(Header::Link, 16, preceded(take(14_usize), be_u16))?;
            return cooked(protocol, rest);
        }
        Linktype::LINUX_SLL2 => {
            let (protocol, rest) = slice.parse(Header::Link, 20, be_u16)?;
            return cooked(protocol, rest);
        }
        Linktype::RAW | RAW_BSD | RAW_OPENBSD => Step::Next(Layer::Ip, slice),
        Linktype::IPV4 => Step::Next(Layer::Ipv4, slice),
        Linktype::IPV6 => Step::Next(Layer::Ipv6, slice),
        PPP => Step::Next(Layer::Ppp, slice),
        // PPP in HDLC-like framing, or Cisco HDLC, which has other addresses.
        PPP_HDLC | C_HDLC => match slice.parse(Header::Link, 4, (be_u16, be_u16))? {
            ((0x0f00..=0x0fff | 0x8f00..=0x8fff, protocol), rest) => {
                Step::Next(Layer::EtherType(EtherType(protocol)), rest)
            }
            _ => Step::Next(Layer::Ppp, slice),
        },
        PPP_ETHER => Step::Next(Layer::EtherType(ppp::SESSION), slice),
        _ => return Err(LayerNoteKind::UnknownLinkType(link_type.0 as u16)),
    })
}

/// Ethernet, or what pktmon of Windows writes under its link type: raw IP of tunnels, and IEEE 802.11.
fn ethernet(slice: PacketSlice<'_>) -> Result<Step<'_>, LayerNoteKind> {
    let (kind, rest) = slice.parse(Header::Link, 14, preceded(take(12_usize), be_u16))?;
    let version = rest.data.first().map(|first| first >> 4);
    if !matches!((EtherType(kind), version), (EtherType::IPV4, Some(4)) | (EtherType::IPV6, Some(6))) {
        if super::ip::is_datagram(slice) {
            return Ok(Step::Next(Layer::Ip, slice));
        }
        if let Some(data) = wireless::data(slice) {
            return llc(data);
        }
    }
    Ok(Step::Next(length_or_type(kind), rest))
}

/// A packet that Netfilter has logged.
fn nflog(slice: PacketSlice<'_>) -> Result<Step<'_>, LayerNoteKind> {
    slice.parse(Header::Link, 4, be_u32)?;
    match nflog::payload(slice.data) {
        Ok(at) => Ok(Step::Next(Layer::Ip, slice.after(at))),
        Err(end) if end >= slice.wire => NOT_TCP,
        // The header of the next attribute is truncated.
        Err(end) => slice.after(end).parse(Header::Link, 4, be_u32).and(NOT_TCP),
    }
}

/// Stands for the direction and the interface of a packet, as far as Linux has recorded them.
#[inline]
pub(super) fn interface(packet: &Packet<'_>) -> u8 {
    match (Linktype(packet.link_type.into()), packet.data) {
        (Linktype::LINUX_SLL, [_, packet_type, ..]) => *packet_type,
        (Linktype::LINUX_SLL2, [_, _, _, _, _, _, _, index, _, _, packet_type, ..]) => {
            packet_type ^ index << 3
        }
        _ => 0,
    }
}

fn cooked(protocol: u16, slice: PacketSlice<'_>) -> Result<Step<'_>, LayerNoteKind> {
    match protocol {
        4 => Ok(Step::Next(Layer::Llc, slice)),
        // Protocol numbers below are specific to Linux.
        0..MIN_ETHER_TYPE => NOT_TCP,
        _ => Ok(Step::Next(Layer::EtherType(EtherType(protocol)), slice)),
    }
}

/// The layer after an Ethernet header or VLAN tag, whose last two bytes are an EtherType or a length.
fn length_or_type(number: u16) -> Layer {
    match number {
        0..MIN_ETHER_TYPE => Layer::Llc,
        ether_type => Layer::EtherType(EtherType(ether_type)),
    }
}

/// Decapsulates a payload with an EtherType.
#[inline]
pub(super) fn ether_type(ether_type: EtherType, slice: PacketSlice<'_>) -> Result<Step<'_>, LayerNoteKind> {
    Ok(match ether_type {
        EtherType::IPV4 => Step::Next(Layer::Ipv4, slice),
        EtherType::IPV6 => Step::Next(Layer::Ipv6, slice),
        EtherType::VLAN_TAGGED_FRAME | EtherType::PROVIDER_BRIDGING | EtherType::VLAN_DOUBLE_TAGGED_FRAME => {
            let ((_tag, kind), rest) = slice.parse(Header::Vlan, 4, (be_u16, be_u16))?;
            Step::Next(length_or_type(kind), rest)
        }
        MPLS | MPLS_UPSTREAM => Step::Next(Layer::Mpls, slice),
        ppp::SESSION => return ppp::session(slice),
        ppp::ETHER_TYPE => Step::Next(Layer::Ppp, slice),
        BRIDGED => Step::Next(ETHERNET, slice),
        EtherType(number) if WITHOUT_IP.contains(&number) => return NOT_TCP,
        EtherType(number) => Step::Done(Innermost::Other(OtherKind::EtherType(number))),
    })
}

/// The header of LLC with SNAP before an EtherType (RFC 1042).
pub(super) const SNAP: &[u8] = &[0xaa, 0xaa, 0x03, 0, 0, 0];

/// IEEE 802.2 LLC. Only SNAP carries IP.
pub(super) fn llc(slice: PacketSlice<'_>) -> Result<Step<'_>, LayerNoteKind> {
    match slice.parse(Header::Link, 8, (take(6_usize), be_u16)) {
        Ok(((SNAP, ether_type), rest)) => Ok(Step::Next(Layer::EtherType(EtherType(ether_type)), rest)),
        _ => NOT_TCP,
    }
}

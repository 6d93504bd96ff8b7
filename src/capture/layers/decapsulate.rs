//! Decapsulation: from a layer to the one inside, down to TCP.

use std::net::IpAddr;

use etherparse::{EtherType, IpNumber};
use pcap_parser::Linktype;

use super::fragments::Fragment;
use super::note::LayerNoteKind;
use super::packet_slice::PacketSlice;
use super::tcp::TcpSegment;
use super::{gre, ip, link, mpls, ppp, udp};
use crate::capture::other_traffic::OtherKind;

/// The maximum number of nested IP headers. A deeper packet is skipped with a note.
pub(super) const MAX_TUNNELS: usize = 8;
/// The maximum number of nested layers. Each VLAN tag counts.
const MAX_LAYERS: usize = 64;

/// The type of a layer.
#[derive(Clone, Copy)]
pub(super) enum Layer {
    /// The layer of a link type.
    Link(Linktype),
    /// The layer of an EtherType.
    EtherType(EtherType),
    /// IEEE 802.2 LLC.
    Llc,
    Mpls,
    Ppp,
    Ipv4,
    Ipv6,
    /// IPv4 or IPv6, depending on the version field.
    Ip,
    /// The layer of an IP protocol number.
    Protocol(IpNumber, Addresses),
}

/// The addresses of an IP datagram.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Addresses {
    pub source: IpAddr,
    pub destination: IpAddr,
}

/// The next layer, or the result.
pub(super) enum Step<'d> {
    Next(Layer, PacketSlice<'d>),
    Done(Innermost<'d>),
}

/// The content of the innermost layer.
pub(super) enum Innermost<'d> {
    Segment(TcpSegment<'d>),
    Fragment(Fragment<'d>),
    Datagram(udp::Datagram<'d>),
    /// Anything else.
    Other(OtherKind),
}

/// The result for packets that do not contain IP.
pub(super) const NOT_TCP: Result<Step<'static>, LayerNoteKind> =
    Ok(Step::Done(Innermost::Other(OtherKind::NotIp)));

/// Removes the headers around a TCP segment. Sets `offload` if an IP header has no length.
#[inline]
pub(super) fn decapsulate<'d>(
    mut layer: Layer,
    mut slice: PacketSlice<'d>,
    offload: &mut bool,
) -> Result<Innermost<'d>, LayerNoteKind> {
    let mut tunnels = 0;
    let mut fields = ip::Fields::default();
    for _ in 0..MAX_LAYERS {
        let step = match layer {
            Layer::Link(link_type) => link::link(link_type, slice)?,
            Layer::EtherType(ether_type) => link::ether_type(ether_type, slice)?,
            Layer::Llc => link::llc(slice)?,
            Layer::Mpls => mpls::labels(slice)?,
            Layer::Ppp => ppp::ppp(slice)?,
            Layer::Ip => ip::either(slice)?,
            Layer::Ipv4 | Layer::Ipv6 => {
                tunnels += 1;
                if tunnels > MAX_TUNNELS {
                    break;
                }
                match layer {
                    Layer::Ipv4 => ip::v4(slice, offload, &mut fields)?,
                    _ => ip::v6(slice, offload, &mut fields)?,
                }
            }
            Layer::Protocol(IpNumber::TCP, addresses) => {
                return Ok(Innermost::Segment(TcpSegment::new(slice, addresses, fields)?));
            }
            Layer::Protocol(IpNumber::GRE, _) => gre::gre(slice)?,
            Layer::Protocol(IpNumber::UDP, _) => udp::udp(slice),
            Layer::Protocol(protocol, addresses) => ip::protocol(protocol, addresses, slice)?,
        };
        match step {
            Step::Next(inner, rest) => (layer, slice) = (inner, rest),
            Step::Done(found) => return Ok(found),
        }
    }
    Err(LayerNoteKind::TooDeep)
}

//! Notes about the layers of packets.

use std::fmt;

use crate::capture::other_traffic::UdpTunnel;

/// A note about a packet.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LayerNote {
    /// The number of the packet.
    pub packet: u64,
    /// The kind of note.
    pub kind: LayerNoteKind,
}

/// The kinds of notes about the layers of packets.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum LayerNoteKind {
    /// The link type is not supported.
    UnknownLinkType(u16),
    /// The packet was truncated within a header.
    HeaderTruncated {
        /// The header.
        header: Header,
        /// Its length.
        wanted: usize,
        /// The number of captured bytes.
        found: usize,
    },
    /// A header is longer than the payload of the enclosing layer.
    HeaderTooLong {
        /// The header.
        header: Header,
        /// Its length.
        wanted: usize,
        /// The length of the payload.
        found: usize,
    },
    /// The version field of an IP header is not the expected one.
    IpVersion {
        /// The expected version.
        expected: u8,
        /// The version field.
        found: u8,
    },
    /// The IHL field of an IPv4 header is less than 5.
    HeaderLength {
        /// The header length, in bytes.
        length: usize,
    },
    /// The total length of an IPv4 datagram is less than its header length.
    TotalLength {
        /// The total length.
        length: usize,
        /// The header length.
        header: usize,
    },
    /// The TCP data offset is less than 5, or reaches beyond the end of the segment.
    DataOffset {
        /// The data offset, in bytes.
        offset: usize,
        /// The length of the segment.
        length: usize,
    },
    /// A UDP datagram looks like a tunnel with TCP, but has another port. This is reported once.
    UnknownTunnel {
        /// What it looks like.
        tunnel: UdpTunnel,
        /// The destination port.
        port: u16,
    },
    /// There are too many nested layers.
    TooDeep,
    /// The IP header has no length, so that the captured length is used. This is reported once.
    Offload,
    /// Fragments overlap. Since hosts differ in the bytes that they use, the datagram is dropped (RFC 5722).
    FragmentsOverlap,
    /// A fragment reaches beyond the maximum datagram length, or beyond the end of its datagram. The datagram
    /// is dropped.
    FragmentRange,
    /// A datagram is incomplete.
    FragmentsMissing {
        /// The number of captured fragments.
        fragments: usize,
    },
    /// An incomplete datagram was dropped, since there were too many.
    TooManyFragments {
        /// The number of captured fragments.
        fragments: usize,
    },
    /// More notes than are kept.
    Omitted {
        /// The number of omitted notes.
        notes: u64,
    },
}

/// Headers that can be truncated.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Header {
    /// Any link-layer header.
    Link,
    /// A VLAN tag.
    Vlan,
    /// An MPLS label stack.
    Mpls,
    /// PPP or PPPoE.
    Ppp,
    /// GRE.
    Gre,
    /// IPv4.
    Ipv4,
    /// IPv6.
    Ipv6,
    /// An IPv6 extension header, or an authentication header.
    Extension,
    /// TCP.
    Tcp,
}

impl fmt::Display for Header {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Header::Link => "link-layer header",
            Header::Vlan => "VLAN tag",
            Header::Mpls => "MPLS label stack",
            Header::Ppp => "PPP header",
            Header::Gre => "GRE header",
            Header::Ipv4 => "IPv4 header",
            Header::Ipv6 => "IPv6 header",
            Header::Extension => "extension header",
            Header::Tcp => "TCP header",
        })
    }
}

impl fmt::Display for LayerNote {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "packet {}: {}", self.packet, self.kind)
    }
}

impl fmt::Display for LayerNoteKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            LayerNoteKind::UnknownLinkType(number) => {
                let name = match number {
                    119 => " (802.11 with a Prism header)",
                    127 => " (802.11 with a radiotap header)",
                    163 => " (802.11 with an AVS header)",
                    192 => " (PPI)",
                    197 => " (ERF)",
                    _ => "",
                };
                write!(f, "link type {number}{name} is not supported")
            }
            LayerNoteKind::HeaderTruncated { header, wanted, found } => {
                write!(f, "{header} truncated: {found} of {wanted} bytes captured; packet skipped")
            }
            LayerNoteKind::HeaderTooLong { header, wanted, found } => {
                write!(
                    f,
                    "{header} of {wanted} bytes exceeds the {found} bytes of the enclosing layer; packet skipped"
                )
            }
            LayerNoteKind::IpVersion { expected, found } => {
                write!(f, "IPv{expected} header has version {found}; packet skipped")
            }
            LayerNoteKind::HeaderLength { length } => {
                write!(f, "invalid IPv4 header length {length} (minimum 20); packet skipped")
            }
            LayerNoteKind::TotalLength { length, header } => {
                write!(
                    f,
                    "IPv4 total length {length} is less than the header length {header}; packet skipped"
                )
            }
            LayerNoteKind::DataOffset { offset, length } => {
                write!(f, "invalid TCP data offset {offset} in a segment of {length} bytes; packet skipped")
            }
            LayerNoteKind::UnknownTunnel { tunnel, port } => {
                let ports = match tunnel {
                    UdpTunnel::Vxlan => "ports 4789 and 8472",
                    UdpTunnel::Geneve => "port 6081",
                };
                write!(
                    f,
                    "UDP to port {port} looks like TCP in a {tunnel} tunnel, which is only read on {ports}; all such \
                     packets are skipped"
                )
            }
            LayerNoteKind::TooDeep => f.write_str("too many nested layers; packet skipped"),
            LayerNoteKind::Offload => f.write_str(
                "no IP length (segmentation offload); using the captured length here and in similar packets",
            ),
            LayerNoteKind::FragmentsOverlap => f.write_str("overlapping IP fragments; datagram dropped"),
            LayerNoteKind::FragmentRange => {
                f.write_str("IP fragment beyond the end of its datagram; datagram dropped")
            }
            LayerNoteKind::FragmentsMissing { fragments } => {
                write!(f, "incomplete IP datagram: {} captured, others missing", count(fragments, "fragment"))
            }
            LayerNoteKind::TooManyFragments { fragments } => {
                let captured = count(fragments, "fragment");
                write!(f, "incomplete IP datagram dropped with {captured}: too many incomplete datagrams")
            }
            LayerNoteKind::Omitted { notes } => write!(f, "{notes} more notes omitted"),
        }
    }
}

fn count(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

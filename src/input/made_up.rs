//! TCP packets for traffic that was seen without any: in a log, by the proxy, or after decryption.

use std::io;
use std::net::{IpAddr, SocketAddr};

use etherparse::{IpNumber, Ipv4Header, Ipv6Header, TcpHeader};

/// The link type of the packets, which begin with their IP header.
pub(crate) const LINKTYPE_RAW: u16 = 101;
const HOP_LIMIT: u8 = 64;
/// Says that the times of acknowledgments were not observed. This TCP option follows the [`TlsMark`], if there is one.
const INVENTED_ACKS: &[u8; 8] = b"\xfe\x08kd:ACK";
/// Says that a segment stands for a retransmission. This TCP option is the last one.
pub(crate) const RETRANSMISSION: &[u8; 8] = b"\xfe\x08kd:RTX";
/// The options in the handshakes of proxy recordings that lack this mark: an MSS of 65,000 and a window scale of 14.
const UNMARKED_SYN_OPTIONS: &[u8; 8] = &[2, 4, 0xfd, 0xe8, 1, 3, 3, 14];

/// Whether a packet with these TCP options shows that the acknowledgments of its connection are made up.
#[inline]
pub(crate) fn has_invented_acks(options: &[u8], window: u16, link_type: u16, packet: &[u8]) -> bool {
    let options = &options[TlsMark::find(options).map_or(0, |mark| mark.option().len())..];
    if options != UNMARKED_SYN_OPTIONS {
        return options.starts_with(INVENTED_ACKS);
    }
    // IPv4 with the id 0, or IPv6 with the flow label 0.
    let has_fixed_id = matches!(packet, [0x45, _, _, _, 0, 0, ..] | [0x60, 0, 0, 0, ..]);
    link_type == LINKTYPE_RAW && has_fixed_id && window == u16::MAX
}

/// Says that the plain text of a connection was not what went over the network. It is the first TCP option of each
/// packet from the time that this is known, of the kind for experiments (RFC 6994). Unlike a comment, it stays with
/// the packet in all formats and excerpts.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TlsMark {
    /// The connection had TLS.
    Used,
    /// A log does not say whether it had.
    Possible,
}

impl TlsMark {
    /// The mark in the options of a segment.
    #[inline]
    pub(crate) fn find(options: &[u8]) -> Option<TlsMark> {
        [TlsMark::Used, TlsMark::Possible].into_iter().find(|mark| options.starts_with(mark.option()))
    }

    fn option(self) -> &'static [u8; 8] {
        match self {
            TlsMark::Used => b"\xfe\x08kd:TLS",
            TlsMark::Possible => b"\xfe\x08kd:???",
        }
    }
}

/// A TCP connection. Side 0 and side 1 are the indexes of its arrays.
#[derive(Clone, Copy)]
pub(crate) struct Connection {
    /// If one has IPv6, an IPv4 address of the other is mapped.
    pub ends: [SocketAddr; 2],
    /// The next sequence numbers.
    pub next: [u32; 2],
    pub tls_mark: Option<TlsMark>,
    /// False if acknowledgments have the times of real ones.
    pub has_invented_acks: bool,
    /// Whether TCP checksums are computed. Otherwise they are 0, as in captures with offloading.
    pub has_checksums: bool,
}

/// The flags of a segment. All but the first SYN have ACK.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum Flags {
    Syn,
    SynAck,
    #[default]
    Ack,
    Fin,
    Reset,
}

/// The content of a segment.
#[derive(Clone, Copy, Default)]
pub(crate) struct Content<'c> {
    pub flags: Flags,
    pub data: &'c [u8],
    /// The number of bytes after `data` that the packet is truncated by.
    pub missing: u16,
    /// Whether the sender has no room for more data.
    pub is_window_full: bool,
    pub options: &'c [u8],
    /// By default, it covers all that the other side has sent.
    pub acknowledgment: Option<u32>,
}

impl Connection {
    /// Replaces `out` with the next packet of a side.
    ///
    /// # Errors
    /// If the data or the options do not fit into a packet.
    pub fn send(&mut self, side: usize, content: Content<'_>, out: &mut Vec<u8>) -> io::Result<()> {
        let Content { flags, data, missing, is_window_full, options, acknowledgment } = content;
        let (from, to) = (self.ends[side], self.ends[1 - side]);
        let window = if is_window_full { 0 } else { u16::MAX };
        let mut tcp = TcpHeader::new(from.port(), to.port(), self.next[side], window);
        (tcp.syn, tcp.ack) = (matches!(flags, Flags::Syn | Flags::SynAck), flags != Flags::Syn);
        (tcp.fin, tcp.rst, tcp.psh) = (flags == Flags::Fin, flags == Flags::Reset, !data.is_empty());
        tcp.acknowledgment_number = if tcp.ack { acknowledgment.unwrap_or(self.next[1 - side]) } else { 0 };
        let mark = self.tls_mark.map_or(&[][..], |mark| mark.option());
        let invented = if self.has_invented_acks { &INVENTED_ACKS[..] } else { &[] };
        tcp.set_options_raw(&[mark, invented, options].concat()).map_err(io::Error::other)?;
        let sent = data.len() + usize::from(missing);
        self.skip(side, sent as u32 + u32::from(tcp.syn || tcp.fin));

        let length = u16::try_from(tcp.header_len() + sent).map_err(io::Error::other)?;
        out.clear();
        if let (IpAddr::V4(from), IpAddr::V4(to)) = (from.ip(), to.ip()) {
            let ip = Ipv4Header::new(length, HOP_LIMIT, IpNumber::TCP, from.octets(), to.octets())
                .map_err(io::Error::other)?;
            if self.has_checksums {
                tcp.checksum = tcp.calc_checksum_ipv4(&ip, data).map_err(io::Error::other)?;
            }
            ip.write(out)?;
        } else {
            let [source, destination] = [from, to].map(|end| match end.ip() {
                IpAddr::V4(address) => address.to_ipv6_mapped().octets(),
                IpAddr::V6(address) => address.octets(),
            });
            let ip = Ipv6Header {
                payload_length: length,
                next_header: IpNumber::TCP,
                hop_limit: HOP_LIMIT,
                source,
                destination,
                ..Ipv6Header::default()
            };
            if self.has_checksums {
                tcp.checksum = tcp.calc_checksum_ipv6(&ip, data).map_err(io::Error::other)?;
            }
            ip.write(out)?;
        }
        tcp.write(out)?;
        out.extend_from_slice(data);
        Ok(())
    }

    /// Leaves out bytes of a side. They are a gap once the other side acknowledges them.
    pub fn skip(&mut self, side: usize, bytes: u32) {
        self.next[side] = self.next[side].wrapping_add(bytes);
    }
}

//! What a capture has instead of Kafka, for the error about a capture without messages.

use std::cmp::Reverse;
use std::fmt;

/// A kind of packets or connections without Kafka messages.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum OtherKind {
    /// TCP connections, by the port of the server.
    Tcp { port: u16, content: TcpContent },
    /// UDP packets. `tunnel` is what they look like, on a port that is not known for it.
    Udp { port: u16, tunnel: Option<UdpTunnel> },
    /// IP packets, by their protocol number.
    Ip(u8),
    /// Packets without IP, such as those of ARP.
    NotIp,
    /// Packets of an EtherType that is not supported. They may have IP behind it.
    EtherType(u16),
}

/// What a TCP connection without Kafka messages has.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TcpContent {
    Nothing,
    Tls,
    /// Data, with what its first bytes look like.
    Data(Option<&'static str>),
}

/// A tunnel in UDP.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum UdpTunnel {
    /// RFC 7348.
    Vxlan,
    /// RFC 8926.
    Geneve,
}

/// The number of kinds that are counted. Further ones are only "other traffic".
const MAX_KINDS: usize = 32;
/// The number of kinds that are named.
const MAX_NAMED: usize = 3;

/// The number of packets or connections of each kind.
#[derive(Clone, Default, Debug)]
pub struct OtherTraffic {
    counts: Vec<(OtherKind, u64)>,
    has_uncounted: bool,
}

impl OtherTraffic {
    /// Counts a packet or a connection.
    pub fn add(&mut self, kind: OtherKind) {
        if let Some((_, count)) = self.counts.iter_mut().find(|(known, _)| *known == kind) {
            *count += 1;
        } else if self.counts.len() < MAX_KINDS {
            self.counts.push((kind, 1));
        } else {
            self.has_uncounted = true;
        }
    }

    /// Adds the counts of other kinds.
    pub fn append(&mut self, other: OtherTraffic) {
        self.counts.extend(other.counts);
        self.has_uncounted |= other.has_uncounted;
    }

    /// Names the kinds that are most likely what the user has wanted to capture. `None` if there is no traffic.
    pub fn phrase(&self) -> Option<String> {
        let mut counts = self.counts.clone();
        counts.sort_by_key(|(kind, count)| Reverse((kind.may_hide_kafka(), *count)));
        let mut parts =
            Vec::from_iter(counts.iter().take(MAX_NAMED).map(|(kind, count)| kind.phrase(*count)));
        if counts.len() > MAX_NAMED || self.has_uncounted {
            parts.push("other traffic".to_owned());
        }
        let last = parts.pop()?;
        Some(if parts.is_empty() { last } else { format!("{} and {last}", parts.join(", ")) })
    }
}

impl OtherKind {
    fn may_hide_kafka(self) -> bool {
        matches!(
            self,
            OtherKind::Tcp { .. } | OtherKind::Udp { tunnel: Some(_), .. } | OtherKind::EtherType(_)
        )
    }

    fn phrase(self, count: u64) -> String {
        let s = if count == 1 { "" } else { "s" };
        match self {
            OtherKind::Tcp { port, content } => {
                let content = match content {
                    TcpContent::Nothing => " (no data)".to_owned(),
                    TcpContent::Tls => " (TLS)".to_owned(),
                    TcpContent::Data(Some(name)) => format!(" (looks like {name})"),
                    TcpContent::Data(None) => String::new(),
                };
                format!("{count} TCP connection{s} on port {port}{content}")
            }
            OtherKind::Udp { port, tunnel: None } => format!("{count} UDP packet{s} on port {port}"),
            OtherKind::Udp { port, tunnel: Some(tunnel) } => {
                format!("{count} UDP packet{s} on port {port} (looks like {tunnel})")
            }
            OtherKind::Ip(1 | 58) => format!("{count} ICMP packet{s}"),
            OtherKind::Ip(50) => format!("{count} IPsec packet{s} (ESP)"),
            OtherKind::Ip(protocol) => format!("{count} packet{s} of IP protocol {protocol}"),
            OtherKind::NotIp => format!("{count} packet{s} without IP"),
            OtherKind::EtherType(number) => {
                let name = match number {
                    0x8926 => " (VN-Tag)",
                    0x893f => " (802.1BR E-Tag)",
                    0x88e5 => " (MACsec)",
                    0x88e7 => " (802.1ah I-Tag)",
                    0x894f => " (NSH)",
                    _ => "",
                };
                format!("{count} packet{s} of the unsupported EtherType {number:#06x}{name}")
            }
        }
    }
}

impl fmt::Display for UdpTunnel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            UdpTunnel::Vxlan => "VXLAN",
            UdpTunnel::Geneve => "Geneve",
        })
    }
}

//! Creates packets from TCP segments and the layers around them.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use kdissect::capture::{Layers, PacketReader, Segment, Time};

/// A TCP segment to wrap in layers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TcpSegment {
    pub source: SocketAddr,
    pub destination: SocketAddr,
    pub sequence: u32,
    pub acknowledgment: Option<u32>,
    pub syn: bool,
    pub fin: bool,
    pub rst: bool,
    pub options: Vec<u8>,
    pub payload: Vec<u8>,
}

impl TcpSegment {
    /// A segment from port 50000 to port 9092 over IPv4.
    pub fn v4(payload: &[u8]) -> TcpSegment {
        TcpSegment {
            source: "10.0.0.1:50000".parse().unwrap(),
            destination: "10.0.0.2:9092".parse().unwrap(),
            sequence: 0x0102_0304,
            acknowledgment: Some(0x0506_0708),
            syn: false,
            fin: false,
            rst: false,
            options: Vec::new(),
            payload: payload.to_vec(),
        }
    }

    /// The same segment over IPv6.
    pub fn v6(payload: &[u8]) -> TcpSegment {
        TcpSegment {
            source: "[fd00::1]:50000".parse().unwrap(),
            destination: "[fd00::2]:9092".parse().unwrap(),
            ..TcpSegment::v4(payload)
        }
    }

    /// Copies a segment that was read from a capture. Missing bytes are zero.
    pub fn read(segment: &Segment<'_>) -> TcpSegment {
        let mut payload = segment.payload.to_vec();
        payload.resize(segment.length as usize, 0);
        TcpSegment {
            source: SocketAddr::new(segment.source.address, segment.source.port),
            destination: SocketAddr::new(segment.destination.address, segment.destination.port),
            sequence: segment.sequence.0,
            acknowledgment: segment.acknowledgment.map(|number| number.0),
            syn: segment.syn,
            fin: segment.fin,
            rst: segment.rst,
            options: Vec::new(),
            payload,
        }
    }

    /// The header and the data. The checksum is 0, as with checksum offload.
    pub fn bytes(&self) -> Vec<u8> {
        assert!(self.options.len().is_multiple_of(4) && self.options.len() <= 40);
        let flags = u8::from(self.fin)
            | u8::from(self.syn) << 1
            | u8::from(self.rst) << 2
            | u8::from(self.acknowledgment.is_some()) << 4;
        let mut bytes = Vec::new();
        bytes.extend(self.source.port().to_be_bytes());
        bytes.extend(self.destination.port().to_be_bytes());
        bytes.extend(self.sequence.to_be_bytes());
        bytes.extend(self.acknowledgment.unwrap_or(0).to_be_bytes());
        bytes.extend([((20 + self.options.len()) as u8 / 4) << 4, flags, 0xff, 0xff, 0, 0, 0, 0]);
        bytes.extend(&self.options);
        bytes.extend(&self.payload);
        bytes
    }
}

/// A layer around a segment.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Layer {
    Ethernet,
    /// Padded to 60 bytes, the minimum length of a frame without its checksum.
    EthernetPadded,
    /// IEEE 802.3 with 802.2 and SNAP.
    Snap,
    /// A VLAN tag with this EtherType.
    Vlan(u16),
    Cooked,
    Cooked2,
    /// BSD loopback, in little-endian or network byte order.
    Loopback {
        network_order: bool,
    },
    /// No link layer.
    Raw,
    Ppp,
    /// With address and control fields.
    PppHdlc,
    /// With a protocol field of one byte.
    PppShort,
    CiscoHdlc,
    /// The header of a PPPoE session packet. PPP must follow.
    Pppoe,
    /// The number of MPLS labels.
    Mpls(usize),
    /// An MPLS control word. Ethernet must follow.
    ControlWord,
    /// GRE with flags for checksum, routing, key and sequence number.
    Gre(u16),
    /// The GRE variant of PPTP. PPP must follow.
    GrePptp,
    /// ERSPAN type II in GRE. Ethernet must follow.
    Erspan,
    /// VXLAN to a UDP port. Ethernet must follow.
    Vxlan(u16),
    /// Geneve, with the number of 4-byte words of options.
    Geneve(usize),
    /// IP with the addresses of the segment.
    Ip,
    /// The same with options, or with a hop-by-hop header in IPv6.
    IpOptions,
    /// The IPv4 header of a tunnel.
    Outer4,
    /// The IPv6 header of a tunnel.
    Outer6,
    Routing,
    DestinationOptions,
    Authentication,
    /// A fragment header of a packet that is not fragmented.
    AtomicFragment,
}

pub const GRE_CHECKSUM: u16 = 1 << 15;
pub const GRE_ROUTING: u16 = 1 << 14;
pub const GRE_KEY: u16 = 1 << 13;
pub const GRE_SEQUENCE: u16 = 1 << 12;

/// The type of a payload, as named by the enclosing layer.
#[derive(Clone, Copy, PartialEq, Eq)]
enum PayloadType {
    Protocol(u8),
    EtherType(u16),
    Ppp,
}

const IPV4: PayloadType = PayloadType::EtherType(0x0800);
const IPV6: PayloadType = PayloadType::EtherType(0x86dd);

impl PayloadType {
    fn ether_type(self) -> u16 {
        match self {
            PayloadType::EtherType(ether_type) => ether_type,
            PayloadType::Ppp => 0x880b,
            PayloadType::Protocol(_) => panic!("the layer must be in IP"),
        }
    }

    fn protocol(self) -> u8 {
        match self {
            PayloadType::Protocol(protocol) => protocol,
            IPV4 => 4,
            IPV6 => 41,
            PayloadType::EtherType(0x8847) => 137,
            _ => panic!("the layer has no IP protocol number"),
        }
    }

    fn ppp(self) -> u16 {
        match self {
            IPV4 => 0x21,
            IPV6 => 0x57,
            PayloadType::EtherType(0x8847) => 0x281,
            _ => panic!("the layer has no PPP protocol number"),
        }
    }
}

/// The link type of packets with this outermost layer.
pub fn link_type(outermost: Layer) -> u16 {
    match outermost {
        Layer::Ethernet | Layer::EthernetPadded | Layer::Snap => 1,
        Layer::Cooked => 113,
        Layer::Cooked2 => 276,
        Layer::Loopback { network_order: false } => 0,
        Layer::Loopback { network_order: true } => 108,
        Layer::Ppp | Layer::PppShort => 9,
        Layer::PppHdlc => 50,
        Layer::CiscoHdlc => 104,
        Layer::Pppoe => 51,
        _ => 101,
    }
}

/// Creates a packet from a segment and its layers, outermost first.
pub fn wrap(segment: &TcpSegment, layers: &[Layer]) -> Vec<u8> {
    wrap_with(segment, layers).0
}

fn wrap_with(segment: &TcpSegment, layers: &[Layer]) -> (Vec<u8>, PayloadType) {
    let Some((layer, inner)) = layers.split_first() else {
        return (segment.bytes(), PayloadType::Protocol(6));
    };
    let (bytes, payload_type) = wrap_with(segment, inner);
    let (head, outer) = match *layer {
        Layer::Ethernet | Layer::EthernetPadded => {
            let mut head = vec![2, 0, 0, 0, 0, 1, 2, 0, 0, 0, 0, 2];
            head.extend(payload_type.ether_type().to_be_bytes());
            (head, PayloadType::EtherType(0x6558))
        }
        Layer::Snap => {
            let mut head = vec![2, 0, 0, 0, 0, 1, 2, 0, 0, 0, 0, 2];
            head.extend((bytes.len() as u16 + 8).to_be_bytes());
            head.extend([0xaa, 0xaa, 3, 0, 0, 0]);
            head.extend(payload_type.ether_type().to_be_bytes());
            (head, PayloadType::EtherType(0x6558))
        }
        Layer::Vlan(ether_type) => {
            let mut head = vec![0x20, 100];
            head.extend(payload_type.ether_type().to_be_bytes());
            (head, PayloadType::EtherType(ether_type))
        }
        Layer::Cooked => {
            let mut head = vec![0, 0, 3, 4, 0, 6, 0, 0, 0, 0, 0, 0, 0, 0];
            head.extend(payload_type.ether_type().to_be_bytes());
            (head, PayloadType::Ppp)
        }
        Layer::Cooked2 => {
            let mut head = payload_type.ether_type().to_be_bytes().to_vec();
            head.extend([0, 0, 0, 0, 0, 1, 3, 4, 0, 6, 0, 0, 0, 0, 0, 0, 0, 0]);
            (head, PayloadType::Ppp)
        }
        Layer::Loopback { network_order } => {
            let family: u32 = if payload_type == IPV4 { 2 } else { 30 };
            let head = if network_order { family.to_be_bytes() } else { family.to_le_bytes() };
            (head.to_vec(), PayloadType::Ppp)
        }
        Layer::Raw => (Vec::new(), payload_type),
        Layer::Ppp => (payload_type.ppp().to_be_bytes().to_vec(), PayloadType::Ppp),
        Layer::PppHdlc => ([&[0xff, 3], &payload_type.ppp().to_be_bytes()[..]].concat(), PayloadType::Ppp),
        Layer::PppShort => (vec![payload_type.ppp() as u8], PayloadType::Ppp),
        Layer::CiscoHdlc => {
            ([&[0x0f, 0], &payload_type.ether_type().to_be_bytes()[..]].concat(), PayloadType::Ppp)
        }
        Layer::Pppoe => {
            let mut head = vec![0x11, 0, 0, 7];
            head.extend((bytes.len() as u16).to_be_bytes());
            (head, PayloadType::EtherType(0x8864))
        }
        Layer::Mpls(labels) => {
            let label = |index: usize| [0, 1, u8::from(index + 1 == labels) | 0x20, 64];
            ((0..labels).flat_map(label).collect(), PayloadType::EtherType(0x8847))
        }
        Layer::ControlWord => (vec![0, 0, 0, 1], payload_type),
        Layer::Gre(flags) => {
            let mut head = flags.to_be_bytes().to_vec();
            head.extend(payload_type.ether_type().to_be_bytes());
            if flags & (GRE_CHECKSUM | GRE_ROUTING) != 0 {
                head.extend([1, 2, 0, 0]);
            }
            if flags & GRE_KEY != 0 {
                head.extend([0, 0, 0, 9]);
            }
            if flags & GRE_SEQUENCE != 0 {
                head.extend([0, 0, 0, 8]);
            }
            if flags & GRE_ROUTING != 0 {
                head.extend([8, 0, 0, 4, 10, 9, 9, 9, 0, 0, 0, 0]);
            }
            (head, PayloadType::Protocol(47))
        }
        Layer::GrePptp => {
            let mut head = vec![0x30, 0x81, 0x88, 0x0b];
            head.extend((bytes.len() as u16).to_be_bytes());
            head.extend([0, 1, 0, 0, 0, 2, 0, 0, 0, 3]);
            (head, PayloadType::Protocol(47))
        }
        Layer::Erspan => {
            (vec![0x10, 0, 0x88, 0xbe, 0, 0, 0, 1, 0x10, 0, 0, 1, 0, 0, 0, 0], PayloadType::Protocol(47))
        }
        Layer::Vxlan(port) => {
            let mut head = udp(port, 8 + bytes.len());
            head.extend([8, 0, 0, 0, 0, 0, 42, 0]);
            (head, PayloadType::Protocol(17))
        }
        Layer::Geneve(words) => {
            let mut head = udp(6081, 8 + 4 * words + bytes.len());
            head.extend([words as u8, 0]);
            head.extend(payload_type.ether_type().to_be_bytes());
            head.extend([0, 0, 42, 0]);
            head.extend(vec![0; 4 * words]);
            (head, PayloadType::Protocol(17))
        }
        Layer::Ip | Layer::IpOptions => ip(
            segment.source.ip(),
            segment.destination.ip(),
            *layer == Layer::IpOptions,
            payload_type,
            &bytes,
        ),
        Layer::Outer4 => ip(
            Ipv4Addr::new(192, 0, 2, 1).into(),
            Ipv4Addr::new(192, 0, 2, 2).into(),
            false,
            payload_type,
            &bytes,
        ),
        Layer::Outer6 => {
            let [source, destination] = [1, 2].map(|last| Ipv6Addr::new(0x2001, 0xdb8, 0, 0, 0, 0, 0, last));
            ip(source.into(), destination.into(), false, payload_type, &bytes)
        }
        Layer::Routing => {
            let mut head = vec![payload_type.protocol(), 2, 4, 0, 0, 0, 0, 0];
            head.extend([0; 16]);
            (head, PayloadType::Protocol(43))
        }
        Layer::DestinationOptions => {
            (vec![payload_type.protocol(), 0, 1, 4, 0, 0, 0, 0], PayloadType::Protocol(60))
        }
        Layer::Authentication => {
            let mut head = vec![payload_type.protocol(), 4, 0, 0, 0, 0, 0, 7, 0, 0, 0, 1];
            head.extend([0xcc; 12]);
            (head, PayloadType::Protocol(51))
        }
        Layer::AtomicFragment => {
            (vec![payload_type.protocol(), 0, 0, 0, 0, 0, 0, 5], PayloadType::Protocol(44))
        }
    };
    let mut packet = [head, bytes].concat();
    if *layer == Layer::EthernetPadded && packet.len() < 60 {
        packet.resize(60, 0xee);
    }
    (packet, outer)
}

fn udp(port: u16, len: usize) -> Vec<u8> {
    let mut head = vec![0xc0, 0];
    head.extend(port.to_be_bytes());
    head.extend((8 + len as u16).to_be_bytes());
    head.extend([0, 0]);
    head
}

fn ip(
    source: IpAddr,
    destination: IpAddr,
    options: bool,
    payload_type: PayloadType,
    bytes: &[u8],
) -> (Vec<u8>, PayloadType) {
    let mut head = Vec::new();
    match (source, destination) {
        (IpAddr::V4(source), IpAddr::V4(destination)) => {
            let length = if options { 28 } else { 20 };
            head.extend([0x40 | (length / 4), 0]);
            head.extend((u16::from(length) + bytes.len() as u16).to_be_bytes());
            head.extend([0x12, 0x34, 0x40, 0, 64, payload_type.protocol(), 0, 0]);
            head.extend(source.octets());
            head.extend(destination.octets());
            if options {
                head.extend([7, 7, 4, 0, 0, 0, 0, 0]);
            }
            (head, IPV4)
        }
        (IpAddr::V6(source), IpAddr::V6(destination)) => {
            let length = if options { 8 } else { 0 };
            head.extend([0x60, 0, 0, 0]);
            head.extend((length + bytes.len() as u16).to_be_bytes());
            head.extend([if options { 0 } else { payload_type.protocol() }, 64]);
            head.extend(source.octets());
            head.extend(destination.octets());
            if options {
                head.extend([payload_type.protocol(), 0, 1, 4, 0, 0, 0, 0]);
            }
            (head, IPV6)
        }
        _ => panic!("IPv4 and IPv6 addresses mixed"),
    }
}

/// Divides a packet into fragments with `size` bytes of data, a multiple of 8. Its IP header begins at `ip`.
/// Extension headers count as data.
pub fn fragments(packet: &[u8], ip: usize, size: usize, identification: u16) -> Vec<Vec<u8>> {
    assert!(size > 0 && size.is_multiple_of(8));
    let is_v4 = packet[ip] >> 4 == 4;
    let header = if is_v4 { usize::from(packet[ip] & 15) * 4 } else { 40 };
    let (head, data) = packet.split_at(ip + header);
    let count = data.len().div_ceil(size);
    let fragment = |(index, data): (usize, &[u8])| {
        let place = (index * size) as u16;
        let more = index + 1 < count;
        let mut fragment = head.to_vec();
        if is_v4 {
            let place = (place / 8) | (u16::from(more) << 13);
            fragment[ip + 2..ip + 4].copy_from_slice(&((header + data.len()) as u16).to_be_bytes());
            fragment[ip + 4..ip + 6].copy_from_slice(&identification.to_be_bytes());
            fragment[ip + 6..ip + 8].copy_from_slice(&place.to_be_bytes());
        } else {
            fragment[ip + 4..ip + 6].copy_from_slice(&((8 + data.len()) as u16).to_be_bytes());
            let next = std::mem::replace(&mut fragment[ip + 6], 44);
            fragment.extend([next, 0]);
            fragment.extend((place | u16::from(more)).to_be_bytes());
            fragment.extend(u32::from(identification).to_be_bytes());
        }
        fragment.extend(data);
        fragment
    };
    data.chunks(size).enumerate().map(fragment).collect()
}

/// The source port and the time of each FIN and RST, and whether it is a RST.
pub fn fins_and_resets(capture: &[u8]) -> BTreeSet<(u16, Option<Time>, bool)> {
    let (mut reader, mut layers) = (PacketReader::new(capture), Layers::new());
    let mut ends = BTreeSet::new();
    while let Some(packet) = reader.next_packet().transpose().unwrap() {
        let end = layers.segment(&packet).unwrap().filter(|segment| segment.fin || segment.rst);
        ends.extend(end.map(|segment| (segment.source.port, segment.time, segment.rst)));
    }
    ends
}

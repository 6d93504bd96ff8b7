//! Packet captures.

use std::net::SocketAddr;

use super::measure::{Case, case};
use super::messages::{array, frame, request, string, uvarint};
use super::records::{batch, bytes, small_records};
use crate::capture_files::{Captured, Order, Pcap, pcap};
use crate::packets::{Layer, TcpSegment, fragments, wrap};

const LAYERS: &[Layer] = &[Layer::Ethernet, Layer::Ip];

/// A connection from a client.
struct Connection {
    client: SocketAddr,
    /// The next sequence numbers of client and broker.
    next: [u32; 2],
}

/// The sender.
#[derive(Clone, Copy)]
enum End {
    Client,
    Broker,
}

impl Connection {
    fn new(number: usize) -> Connection {
        let [_, a, b, c] = (number as u32 / 60_000 + 1).to_be_bytes();
        let port = 1024 + (number % 60_000) as u16;
        Connection { client: SocketAddr::from(([10, a, b, c], port)), next: [1, 1] }
    }

    /// Creates a segment with data.
    fn segment(&mut self, end: End, payload: &[u8]) -> TcpSegment {
        let broker = SocketAddr::from(([192, 168, 0, 1], 9092));
        let (source, destination) = match end {
            End::Client => (self.client, broker),
            End::Broker => (broker, self.client),
        };
        let [sequence, acknowledgment] = [self.next[end as usize], self.next[1 - end as usize]];
        self.next[end as usize] = sequence.wrapping_add(payload.len() as u32);
        TcpSegment {
            source,
            destination,
            sequence,
            acknowledgment: Some(acknowledgment),
            ..TcpSegment::v4(payload)
        }
    }

    fn packet(&mut self, end: End, payload: &[u8]) -> Vec<u8> {
        wrap(&self.segment(end, payload), LAYERS)
    }

    /// Creates the first segment of the connection.
    fn open(&mut self) -> Vec<u8> {
        let segment =
            TcpSegment { syn: true, sequence: 0, acknowledgment: None, ..self.segment(End::Client, b"") };
        wrap(&segment, LAYERS)
    }
}

/// Creates a capture with packets that are a microsecond apart.
fn capture(packets: impl IntoIterator<Item = Vec<u8>>) -> Vec<u8> {
    let packets = packets.into_iter().enumerate();
    let captured =
        packets.map(|(at, packet)| Captured::whole(1_700_000_000_000_000_000 + 1000 * at as i64, packet));
    pcap(&captured.collect::<Vec<_>>(), Order::Little, Pcap::Microseconds, 1)
}

fn heartbeat(id: usize) -> Vec<u8> {
    request(12, 0, id as i32, false, b"\0\x01g\0\0\0\x01\0\x01m")
}

fn heartbeat_response(id: usize) -> Vec<u8> {
    frame(&[&(id as u32).to_be_bytes()[..], &[0, 0]].concat())
}

fn connections(count: usize) -> Vec<u8> {
    capture((0..count).flat_map(|number| {
        let mut connection = Connection::new(number);
        [
            connection.open(),
            connection.packet(End::Client, &heartbeat(1)),
            connection.packet(End::Broker, &heartbeat_response(1)),
        ]
    }))
}

/// Creates requests that are each followed by their response.
fn answered(count: usize) -> Vec<u8> {
    let mut connection = Connection::new(0);
    let open = connection.open();
    let exchanges = (0..count).flat_map(|id| {
        [
            connection.packet(End::Client, &heartbeat(id)),
            connection.packet(End::Broker, &heartbeat_response(id)),
        ]
    });
    capture([open].into_iter().chain(exchanges))
}

/// Creates requests whose responses follow after the last one. Their number is the maximum in flight: of
/// more, the oldest are dropped, and identifying their responses takes longer.
fn in_flight(count: usize) -> Vec<u8> {
    const MAX_BATCH: usize = 8_000;
    let ids: Vec<usize> = (0..count).collect();
    capture(ids.chunks(MAX_BATCH).enumerate().flat_map(|(number, ids)| {
        let mut connection = Connection::new(number);
        let mut packets = vec![connection.open()];
        packets.extend(ids.iter().map(|id| connection.packet(End::Client, &heartbeat(*id))));
        packets.extend(ids.iter().map(|id| connection.packet(End::Broker, &heartbeat_response(*id))));
        packets
    }))
}

/// Creates Metadata responses v12 with one topic each.
fn topic_names(count: usize) -> Vec<u8> {
    let mut connection = Connection::new(0);
    let open = connection.open();
    let exchanges = (0..count).flat_map(|id| {
        let asked = request(3, 12, id as i32, true, b"\x01\0\0\0");
        let name = format!("orders-{id}");
        let mut answer = [&(id as u32).to_be_bytes()[..], &[0; 5], &[1, 0], &[0; 4], &[2, 0, 0]].concat();
        answer.extend([uvarint(name.len() + 1), name.into_bytes()].concat());
        answer.extend([&[9; 12][..], &(id as u32).to_be_bytes(), &[0, 1], &[0; 6]].concat());
        [connection.packet(End::Client, &asked), connection.packet(End::Broker, &frame(&answer))]
    });
    capture([open].into_iter().chain(exchanges))
}

/// Creates responses without captured requests.
fn lone_responses(count: usize) -> Vec<u8> {
    let mut connection = Connection::new(0);
    capture((0..count).map(|id| connection.packet(End::Broker, &heartbeat_response(id))))
}

pub fn exchanges() -> Vec<Case> {
    vec![
        case!("connections", [], "a.pcap", connections),
        case!("connections in a list", ["list"], "a.pcap", connections),
        case!("requests and responses", [], "a.pcap", answered),
        case!("requests and responses in a list", ["list"], "a.pcap", answered),
        case!("requests and responses as JSON", ["--format", "json"], "a.pcap", answered),
        case!("requests in flight", [], "a.pcap", in_flight),
        case!("requests in flight in a list", ["list"], "a.pcap", in_flight),
        case!("topic names", [], "a.pcap", topic_names),
        case!("topic names in a list", ["list"], "a.pcap", topic_names),
        case!("responses that were captured alone", ["list"], "a.pcap", lone_responses),
    ]
}

/// Splits a request for topics into segments of a size.
fn segments(count: usize, size: usize) -> Vec<Vec<u8>> {
    let mut connection = Connection::new(0);
    let open = connection.open();
    let bytes = request(3, 1, 7, false, &array(count, |_| string("orders")));
    let segments = bytes.chunks(size).map(|chunk| connection.packet(End::Client, chunk));
    [open].into_iter().chain(segments).collect()
}

/// Creates packets with a request each, and leaves out every third.
fn gaps(count: usize) -> Vec<u8> {
    let mut connection = Connection::new(0);
    let open = connection.open();
    let packets: Vec<_> = (0..3 * count).map(|id| connection.packet(End::Client, &heartbeat(id))).collect();
    let kept = packets.into_iter().enumerate().filter(|(at, _)| at % 3 != 1);
    capture([open].into_iter().chain(kept.map(|(_, packet)| packet)))
}

/// Swaps each pair of neighboring segments.
fn swapped(count: usize) -> Vec<u8> {
    let mut packets = segments(count, 8);
    packets[1..].chunks_mut(2).for_each(<[_]>::reverse);
    capture(packets)
}

/// Moves the first segment to the end.
fn late(count: usize) -> Vec<u8> {
    let mut packets = segments(count, 8);
    packets[1..].rotate_left(1);
    capture(packets)
}

/// Another protocol on Kafka's port.
fn foreign(count: usize) -> Vec<u8> {
    let mut connection = Connection::new(0);
    let open = connection.open();
    let line = b"GET / HTTP/1.1\r\nHost: example.com\r\n\r\n";
    capture([open].into_iter().chain((0..count).map(|_| connection.packet(End::Client, line))))
}

/// Creates a Metadata response v1 with partitions. They are full of numbers that look like the first correlation ids.
fn metadata_response(id: usize, partitions: usize) -> Vec<u8> {
    let int32 = |value: usize| (value as u32).to_be_bytes().to_vec();
    let partition = |index: usize| {
        let replicas = array(3, |replica| int32((index + replica) % 4));
        [vec![0, 0], int32(index), int32(index % 4), replicas.clone(), replicas].concat()
    };
    let broker = |node| [int32(node), string("kafka"), int32(9092), vec![0xff; 2]].concat();
    let topic = |_| [vec![0, 0], string("orders"), vec![0], array(partitions, partition)].concat();
    frame(&[int32(id), array(4, broker), int32(1), array(1, topic)].concat())
}

/// Creates requests with correlation ids, and then their large responses in small packets. `size` gives their size
/// fields.
fn large_responses(ids: &[usize], partitions: usize, size: fn(u32) -> u32) -> Vec<u8> {
    let mut connection = Connection::new(0);
    let mut packets = vec![connection.open()];
    for id in ids {
        packets.push(connection.packet(End::Client, &request(3, 1, *id as i32, false, &[0xff; 4])));
    }
    for id in ids {
        let mut response = metadata_response(*id, partitions / ids.len());
        let stated = size(response.len() as u32 - 4);
        response[..4].copy_from_slice(&stated.to_be_bytes());
        packets.extend(response.chunks(500).map(|chunk| connection.packet(End::Broker, chunk)));
    }
    capture(packets)
}

/// Creates a Produce request v3 with a batch without a producer id for each partition, and its response.
fn wide_produce(partitions: usize) -> Vec<u8> {
    let int32 = |value: usize| (value as u32).to_be_bytes().to_vec();
    let topic = |partitions: Vec<u8>| [int32(1), string("orders"), partitions].concat();
    let records = bytes([batch(0, 0, small_records(1))]);
    let sent = array(partitions, |index| [int32(index), int32(records.len()), records.clone()].concat());
    let request = request(0, 3, 7, false, &[vec![0xff, 0xff, 0, 1, 0, 0, 0, 9], topic(sent)].concat());
    let stored = array(partitions, |index| [int32(index), vec![0; 10], vec![0xff; 8]].concat());
    let response = frame(&[int32(7), topic(stored), int32(0)].concat());

    let mut connection = Connection::new(0);
    let mut packets = vec![connection.open()];
    for (end, message) in [(End::Client, request), (End::Broker, response)] {
        packets.extend(message.chunks(1400).map(|chunk| connection.packet(end, chunk)));
    }
    capture(packets)
}

pub fn large_messages() -> Vec<Case> {
    use std::convert::identity;
    vec![
        case!("partitions without a producer id", ["stats"], "a.pcap", wide_produce),
        case!("large responses with id 0", ["list"], "a.pcap", |n| large_responses(&[0], n, identity)),
        case!("large responses with id 1", ["list"], "a.pcap", |n| large_responses(&[1], n, identity)),
        case!("large responses with id 2", ["list"], "a.pcap", |n| large_responses(&[2], n, identity)),
        case!("large responses with id 3", ["list"], "a.pcap", |n| large_responses(&[3], n, identity)),
        case!("large responses in flight", ["list"], "a.pcap", |n| large_responses(
            &[0, 1, 2, 3],
            n,
            identity
        )),
        case!("large responses whose size includes itself", ["list"], "a.pcap", |n| {
            large_responses(&[0, 1, 2, 3], n, |size| size + 4)
        }),
        case!("large responses whose size is unset", ["list"], "a.pcap", |n| large_responses(
            &[70_000, 70_001],
            n,
            |_| 0
        )),
    ]
}

pub fn packets() -> Vec<Case> {
    vec![
        case!("gaps", [], "a.pcap", gaps),
        case!("gaps in a list", ["list"], "a.pcap", gaps),
        case!("segments of one byte", ["list"], "a.pcap", |n| capture(segments(n, 1))),
        case!("segments sent twice", ["list"], "a.pcap", |n| {
            capture(segments(n, 8).into_iter().flat_map(|packet| [packet.clone(), packet]))
        }),
        case!("segments out of order", ["list"], "a.pcap", swapped),
        case!("segments after a late one", ["list"], "a.pcap", late),
        case!("IP fragments", ["list"], "a.pcap", |n| {
            let mut connection = Connection::new(0);
            let open = connection.open();
            let packets = (0..n).map(|id| connection.packet(End::Client, &heartbeat(id)));
            let pieces = packets.enumerate().flat_map(|(id, packet)| fragments(&packet, 14, 16, id as u16));
            capture([open].into_iter().chain(pieces))
        }),
        case!("IP fragments without the rest", ["list"], "a.pcap", |n| {
            let mut connection = Connection::new(0);
            let packets = (0..n).map(|id| connection.packet(End::Client, &heartbeat(id)));
            let first = |(id, packet): (usize, Vec<u8>)| fragments(&packet, 14, 16, id as u16).swap_remove(0);
            capture(packets.enumerate().map(first))
        }),
        case!("another protocol", ["list"], "a.pcap", foreign),
        case!("bytes of no protocol", [], "a.pcap", |n| {
            let mut connection = Connection::new(0);
            capture((0..n).map(|at| connection.packet(End::Client, &[at as u8 | 0x80; 99])))
        }),
        case!("packets that are cut off", ["list"], "a.pcap", |n| {
            let mut connection = Connection::new(0);
            let packets = (0..n).map(|id| connection.packet(End::Client, &heartbeat(id)));
            capture(packets.map(|packet| packet[..30].to_vec()))
        }),
        case!("packets of unknown layers", ["list"], "a.pcap", |n| capture(
            (0..n).map(|at| vec![at as u8; 60])
        )),
    ]
}

//! No messages are found in captures of other protocols, even if they begin within connections or have only
//! one direction.

use crate::common;

use std::net::SocketAddr;

use common::cut_captures::{Sent, collect, connection, read};
use fastrand::Rng;
use kdissect::capture::Settings;
use kdissect::capture::Side::{Broker, Client};
use kdissect::protocol::layout::Catalogue;

use super::wire::{Wire, heartbeat};

/// The number of packets omitted at the beginning.
const SKIPPED: [usize; 3] = [0, 4, 10];

#[test]
#[ignore = "needs ../shared"]
fn other_protocols_are_not_kafka() {
    let folder = common::shared("corpus/foreign");
    let catalogue = Catalogue::embedded();
    let (mut captures, mut cuts, mut detected) = (0, 0, Vec::new());
    for path in [common::files(&folder, "pcap"), common::files(&folder, "pcapng")].concat() {
        captures += 1;
        let name = path.file_name().unwrap().to_string_lossy().into_owned();
        let sent = read(&path);
        let ends = |index: usize| -> (SocketAddr, SocketAddr) {
            (sent[index].segment.source, sent[index].segment.destination)
        };
        for skipped in SKIPPED.into_iter().filter(|skipped| *skipped < sent.len()) {
            // Both directions of each connection, or only the one to the lower or higher endpoint.
            for direction in [None, Some(true), Some(false)] {
                let found = collect(&catalogue, &sent, |index, _| {
                    let (from, to) = ends(index);
                    index >= skipped && direction.is_none_or(|is_up| is_up == (from < to))
                });
                cuts += 1;
                if !found.is_empty() {
                    println!(
                        "{name} without {skipped}, {direction:?}: {} messages: {:?}",
                        found.len(),
                        found[0]
                    );
                    detected.push((skipped, direction, found.len()));
                }
            }
        }
    }
    println!("{captures} captures, {cuts} cuts, {} with messages", detected.len());
    assert!(captures > 0);
    assert_eq!(
        detected.iter().filter(|(skipped, direction, _)| *skipped == 0 && direction.is_none()).count(),
        0
    );
    assert!(detected.is_empty());
}

/// The bytes with an int32 size field.
fn sized(parts: &[&[u8]]) -> Vec<u8> {
    let bytes = parts.concat();
    [&(bytes.len() as i32).to_be_bytes(), &bytes[..]].concat()
}

/// The data that both sides of a connection send in turns, starting with the client.
type Turns = Vec<Vec<u8>>;

/// Protocols with size fields like those of Kafka, or with many zeros.
fn conversations() -> Vec<(&'static str, Turns)> {
    let int = |number: i32| number.to_be_bytes();
    let text = |text: &str| [&(text.len() as i32).to_be_bytes(), text.as_bytes()].concat();
    let zeros = |count: usize| vec![0; count];

    let mut zookeeper = vec![
        sized(&[&zeros(12), &int(30_000), &zeros(8), &int(16), &zeros(16), &[0]]),
        sized(&[&zeros(4), &int(30_000), &[1, 0, 0x5a, 3, 7, 0, 0, 4], &int(16), &[0x5a; 16], &[0]]),
    ];
    for xid in 1..6 {
        zookeeper.push(sized(&[&int(xid), &int(4), &text("/brokers/ids/1001"), &[1]]));
        let stat = [&[0, 0, 0, 0, 0, 0, 1, 0x1c][..], &zeros(60)].concat();
        zookeeper.push(sized(&[
            &int(xid),
            &[0, 0, 0, 0, 0, 0, 1, 0x2b],
            &int(0),
            &text("{\"port\":9092}"),
            &stat,
        ]));
        zookeeper.push(sized(&[&int(-2), &int(11)]));
        zookeeper.push(sized(&[&int(-2), &[0, 0, 0, 0, 0, 0, 1, 0x2b], &int(0)]));
    }

    let mut thrift = Vec::new();
    let mut compact_thrift = Vec::new();
    let mut protobuf = Vec::new();
    let mut json = Vec::new();
    let mut pulsar = Vec::new();
    let mut rocketmq = Vec::new();
    let mut ids = Vec::new();
    let mut bittorrent = vec![
        [&b"\x13BitTorrent protocol"[..], &zeros(8), &[0xa7; 40]].concat(),
        [&b"\x13BitTorrent protocol"[..], &zeros(8), &[0x3c; 40]].concat(),
    ];
    let mut postgres = vec![
        [&int(41)[..], &int(196_608), b"user\0admin\0database\0orders\0\0\0\0\0\0\0"].concat(),
        b"R\0\0\0\x08\0\0\0\0Z\0\0\0\x05I".to_vec(),
    ];
    for id in 1..8 {
        thrift.push(sized(&[
            &int(0x8001_0001_u32 as i32),
            &text("getUser"),
            &int(id),
            &[8, 0, 1],
            &int(id * 7),
            &[0],
        ]));
        thrift.push(sized(&[
            &int(0x8001_0002_u32 as i32),
            &text("getUser"),
            &int(id),
            &[11, 0, 0],
            &text("alice"),
            &[0],
        ]));
        compact_thrift.push(sized(&[&[0x82, 0x21, id as u8, 4], b"ping", &[0x15, 2, 0]]));
        compact_thrift.push(sized(&[&[0x82, 0x41, id as u8, 4], b"ping", &[0]]));
        protobuf.push(sized(&[&[8, id as u8, 0x12, 6], b"orders", &[0x18, 5]]));
        protobuf.push(sized(&[&[8, id as u8, 0x10, 1]]));
        json.push(sized(&[format!("{{\"id\":{id},\"method\":\"get\"}}").as_bytes()]));
        json.push(sized(&[format!("{{\"id\":{id},\"result\":null}}").as_bytes()]));
        let command = [&[8, 6, 0x32, 14, 8, 0, 0x10, id as u8][..], &[0x1a; 8]].concat();
        pulsar.push(sized(&[&int(command.len() as i32), &command]));
        pulsar.push(sized(&[&int(6), &[8, 7, 0x3a, 2, 8, id as u8]]));
        let header =
            format!("{{\"code\":34,\"flag\":0,\"language\":\"JAVA\",\"opaque\":{id},\"version\":401}}");
        rocketmq.push(sized(&[&int(header.len() as i32), header.as_bytes(), b"{\"clientID\":\"10.0.0.1\"}"]));
        let header = format!("{{\"code\":0,\"flag\":1,\"language\":\"JAVA\",\"opaque\":{id}}}");
        rocketmq.push(sized(&[&int(header.len() as i32), header.as_bytes()]));
        // An id, a type and some numbers, as in many private protocols.
        ids.push(sized(&[&int(id), &int(3), &zeros(4), &int(id * 100), &zeros(8)]));
        ids.push(sized(&[&int(id), &zeros(4), &int(1), &text("ok")]));
        bittorrent.push([&int(13)[..], &[6], &int(id), &int(16_384), &int(16_384)].concat());
        bittorrent.push([&int(1)[..], &[1], &int(5), &[4], &int(id), &int(0)].concat());
        postgres.push([b"Q", &int(4 + 9)[..], b"SELECT 1\0"].concat());
        postgres.push(b"C\0\0\0\x0dSELECT 1\0Z\0\0\0\x05I".to_vec());
    }
    vec![
        ("ZooKeeper", zookeeper),
        ("framed Thrift", thrift),
        ("framed compact Thrift", compact_thrift),
        ("framed protobuf", protobuf),
        ("framed JSON", json),
        ("Pulsar", pulsar),
        ("RocketMQ", rocketmq),
        ("ids and numbers", ids),
        ("BitTorrent", bittorrent),
        ("PostgreSQL", postgres),
    ]
}

#[test]
#[ignore = "slow"]
fn other_protocols_with_frames_are_not_kafka() {
    let catalogue = Catalogue::embedded();
    let mut detected = 0;
    for (name, turns) in conversations() {
        for (with_handshake, port, skipped) in [
            (true, 2181, 0),
            (false, 2181, 0),
            (false, 2181, 5),
            (false, 2181, 8),
            (true, 9092, 0),
            (false, 9092, 0),
        ] {
            let sent = connection(&turns, port, with_handshake);
            for side in [None, Some(true), Some(false)] {
                // These look like responses of some APIs, and there are no requests that could disprove it.
                if side.is_some() && name == "ids and numbers" {
                    continue;
                }
                let is_there = |index: usize, to: u16| {
                    index >= skipped && side.is_none_or(|is_client| is_client == (to == port))
                };
                let found = collect(&catalogue, &sent, |index, each| {
                    is_there(index, each.segment.destination.port())
                });
                if !found.is_empty() {
                    detected += 1;
                    println!(
                        "{name} to port {port}, handshake {with_handshake}, without {skipped}, client {side:?}: {} messages: {:?}",
                        found.len(),
                        found[0]
                    );
                }
            }
        }
    }
    assert_eq!(detected, 0);
}

/// A port that suggests no broker.
const OTHER_PORT: u16 = 7000;

/// A session like those of ZooKeeper: ids that count up, small numbers, paths and many zeros.
fn coordination(random: &mut Rng) -> Turns {
    let mut turns = Vec::new();
    let first = random.i32(1..200);
    for id in first..first + 6 {
        let (id, change) = (id.to_be_bytes(), random.i64(1..400).to_be_bytes());
        let path = sized(&[random.choice(["/locks/elm", "/services/fir/leader", "/a"]).unwrap().as_bytes()]);
        let value = sized(&[format!("{{\"load\":{}}}", random.u16(..)).as_bytes()]);
        let state = [&change[..], &change, &1_700_000_000_000_i64.to_be_bytes(), &[0; 36], &change].concat();
        let (operation, arguments, result): (i32, _, _) = match random.u8(..5) {
            0 => (1, [&path[..], &value, &[0; 8]].concat(), path),
            1 => (3, [&path[..], &[1]].concat(), state),
            2 => (4, [&path[..], &[0]].concat(), [value, state].concat()),
            3 => (5, [&path[..], &value, &[0xff; 4]].concat(), state),
            _ => (11, Vec::new(), Vec::new()),
        };
        turns.push(sized(&[&id, &operation.to_be_bytes(), &arguments]));
        turns.push(sized(&[&id, &change, &[0; 4], &result]));
    }
    turns
}

/// Queries like those of RabbitMQ streams. They begin with a key, a version, an id and a name, as requests do.
fn stream_queries() -> Turns {
    let exchange = |id: i32| {
        let query = sized(&[&[0, 5, 0, 1], &id.to_be_bytes(), b"\0\x06writer\0\x0bpine-events"]);
        [query, sized(&[&[0x80, 5, 0, 1], &id.to_be_bytes(), &[0, 1], &[0; 8]])]
    };
    (1..7).flat_map(exchange).collect()
}

#[test]
fn generated_sessions_are_not_kafka_wherever_they_begin_and_end() {
    let mut random = Rng::with_seed(common::seed());
    let generated = [("coordination", coordination(&mut random)), ("streams", stream_queries())];
    for (name, turns) in conversations().into_iter().chain(generated) {
        let sent = connection(&turns, OTHER_PORT, true);
        // A single packet is judged like the bytes of a file.
        for start in 3..sent.len() - 1 {
            for range in [start..start + 2, start..sent.len()] {
                let found = collect(common::catalogue(), &sent, |index, _| range.contains(&index));
                assert_eq!(found, [], "{name}, packets {range:?}");
            }
        }
    }
}

/// The first packets of a sample, with its brokers on another port.
fn on_other_port(sample: &str) -> Vec<Sent> {
    let mut sent = read(&common::samples().join("captures").join(sample));
    let broker = sent.iter().find(|each| each.segment.syn).unwrap().segment.destination.port();
    for Sent { segment, .. } in &mut sent {
        for end in [&mut segment.source, &mut segment.destination] {
            if end.port() == broker {
                end.set_port(OTHER_PORT);
            }
        }
    }
    sent.truncate(60);
    sent
}

#[test]
fn short_parts_of_recordings_on_another_port_have_their_requests() {
    for sample in ["java_admin.pcap", "kafkajs_codecs.pcap", "librdkafka_consumer_group.pcap"] {
        let sent = on_other_port(sample);
        let mut requests = collect(common::catalogue(), &sent, |_, _| true);
        requests.retain(|message| message.is_request);
        assert!(requests.len() > 3, "{sample}");
        for request in requests {
            for range in [request.first..request.last + 2, request.first.saturating_sub(3)..request.last + 4]
            {
                let found = collect(common::catalogue(), &sent, |index, _| range.contains(&index));
                assert!(found.contains(&request), "{sample}, packets {range:?}");
            }
        }
    }
}

#[test]
fn recordings_of_tls_have_no_message_wherever_they_begin() {
    let sent = on_other_port("kafkajs_tls.pcap");
    for start in 0..sent.len() {
        assert_eq!(collect(common::catalogue(), &sent, |index, _| index >= start), [], "from {start}");
    }
}

#[test]
fn a_mistake_is_only_searched_for_where_something_suggests_a_broker() {
    // The client id has the length of a compact string.
    let [request, _] = heartbeat(1);
    let faulty = sized(&[&request[4..12], &[request[13] + 1], &request[14..]]);
    let refused = |wire: Wire| wire.client(&faulty).reset(Broker).read().malformed;
    assert_eq!(refused(Wire::joined(OTHER_PORT).syn(Client).syn(Broker)), [true]);
    assert_eq!(refused(Wire::joined(9092)), [true]);
    assert!(refused(Wire::joined(OTHER_PORT)).is_empty());
    assert_eq!(Wire::joined(OTHER_PORT).client(&faulty).read().malformed, [true], "a single packet");
}

#[test]
fn tls_that_offers_http_is_another_protocol_unless_it_goes_to_a_broker() {
    let short = |bytes: &[u8]| [&(bytes.len() as u16).to_be_bytes(), bytes].concat();
    for (protocols, port, is_web) in [
        (&b"\x02h2\x08http/1.1"[..], 443, true),
        (b"\x08http/1.1", OTHER_PORT, true),
        (b"\x05kafka", 443, false),
        (b"\x02h2", 9093, false),
        (b"\x02h2", 7003, false),
    ] {
        let extensions = short(&[&[0, 16][..], &short(&short(protocols))].concat());
        let hello = [&[3, 3][..], &[7; 32], &[0, 0, 2, 0x13, 1, 1, 0], &extensions].concat();
        let record = [&[22, 3, 1][..], &short(&[&[1, 0][..], &short(&hello)].concat())].concat();
        let data = [&[23, 3, 3][..], &short(&[9; 90])].concat();
        for piece in [30, 1000] {
            let wire = Wire::joined(port).syn(Client).syn(Broker).pieces(Client, &record, piece);
            let wire = wire.broker(&data).client(&data).client(&data).broker(&data);
            let found = wire.read_with(Settings { ports: vec![7003], ..Settings::default() });
            assert_eq!(found.closed[0].is_encrypted, !is_web, "{port}");
            assert_eq!(found.text().contains("ALPN"), !is_web, "{}", found.text());
        }
    }
}

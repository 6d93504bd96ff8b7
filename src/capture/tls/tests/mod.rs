//! Tests of TLS connections.

mod peer;

use fastrand::Rng;

use self::peer::Peer;
use super::{Decryption, Event, Reason, TlsConnection};
use crate::capture::tcp::{Flow, PacketRef};
use crate::support::testing::seed;

/// What a connection contained.
#[derive(Default, PartialEq, Debug)]
struct Found {
    /// The data of the client and of the server.
    data: [Vec<u8>; 2],
    /// Lost data: its side, its length if known, and the amount of data before it.
    gaps: Vec<(usize, Option<u64>, usize)>,
    /// Why parts were not decrypted.
    reasons: Vec<String>,
    parameters: Option<String>,
}

/// A part of a connection.
enum Part {
    Bytes(usize, Vec<u8>),
    Lost(usize, u64),
}

/// Reads a connection that the client begins.
fn read(is_joined: bool, key_log: &str, parts: &[Part]) -> Found {
    let mut shared = Decryption::default();
    shared.log.add_text("keys", key_log.as_bytes());
    let mut connection = TlsConnection::new(is_joined);
    let mut found = Found::default();
    let mut out = |event: Event<'_>| match event {
        Event::Data { flow, bytes, .. } => found.data[flow].extend(bytes),
        Event::Gap { flow, length } => {
            found.gaps.push((flow as usize, length, found.data[flow].len()));
        }
        Event::Established { parameters, reason, .. } => {
            found.parameters = Some(parameters.to_string());
            found.reasons.extend(reason.as_ref().map(Reason::to_string));
        }
        Event::Unreadable { reason, .. } => found.reasons.push(reason.to_string()),
    };
    let flow = |side: usize| if side == 0 { Flow::Forward } else { Flow::Backward };
    for (number, part) in parts.iter().enumerate() {
        let packet = PacketRef::new(number as u64 + 1, None);
        match part {
            Part::Bytes(side, bytes) => {
                connection.data(flow(*side), bytes, packet, false, &mut shared, &mut out);
            }
            Part::Lost(side, length) => connection.gap(flow(*side), *length),
        }
    }
    connection.finish(&mut shared, &mut out);
    found
}

fn parts(records: Records) -> Vec<Part> {
    records.into_iter().map(|(side, bytes)| Part::Bytes(side, bytes)).collect()
}

/// Versions and suites: each cipher and each kind of record.
const SUITES: [(u16, u16, bool); 22] = [
    (0x0304, 0x1301, false),
    (0x0304, 0x1302, false),
    (0x0304, 0x1303, false),
    (0x0304, 0x1304, false),
    (0x0304, 0x1305, false),
    (0x0303, 0xc02f, false),
    (0x0303, 0xc030, false),
    (0x0303, 0xcca8, false),
    (0x0303, 0xc0ac, false),
    (0x0303, 0xc0ad, false),
    (0x0303, 0xc0ae, false),
    (0x0303, 0xc0af, false),
    (0x0303, 0x002f, false),
    (0x0303, 0x0035, true),
    (0x0303, 0x003c, true),
    (0x0303, 0xc028, false),
    (0x0303, 0xc028, true),
    (0x0303, 0x003b, false),
    (0x0302, 0x002f, false),
    (0x0302, 0x0035, true),
    (0x0301, 0x002f, false),
    (0x0301, 0x0035, true),
];

fn peers() -> impl Iterator<Item = Peer> {
    let peer = |(version, suite, encrypt_then_mac)| Peer::with(version, suite, encrypt_then_mac);
    SUITES.into_iter().map(peer)
}

/// Records with their side.
type Records = Vec<(usize, Vec<u8>)>;

/// Writes a number of records with data of both sides. Returns the data, and the records.
fn exchange(peer: &mut Peer, count: usize, rng: &mut Rng) -> ([Vec<u8>; 2], Records) {
    let (mut data, mut records) = ([Vec::new(), Vec::new()], Vec::new());
    for _ in 0..count {
        let side = rng.usize(..2);
        let length = rng.usize(1..300);
        let content: Vec<u8> = std::iter::repeat_with(|| rng.u8(..)).take(length).collect();
        records.push((side, peer.record(side, 23, &content)));
        data[side].extend(content);
    }
    (data, records)
}

#[test]
fn records_of_every_suite_are_decrypted() {
    let mut rng = Rng::with_seed(seed());
    for mut peer in peers() {
        peer.padding = rng.usize(..40);
        let name = format!("{:#x} {} {}", peer.version, peer.suite, peer.encrypt_then_mac);
        let mut records = peer.handshake();
        let (data, more) = exchange(&mut peer, 20, &mut rng);
        records.extend(more);
        // Segments end anywhere.
        let mut segments: Vec<Part> = Vec::new();
        for (side, bytes) in records {
            match segments.last_mut() {
                Some(Part::Bytes(last, before)) if *last == side && rng.bool() => before.extend(bytes),
                _ => {
                    let (first, second) = bytes.split_at(rng.usize(..=bytes.len()));
                    segments.extend([first, second].map(|bytes| Part::Bytes(side, bytes.to_vec())));
                }
            }
        }
        let found = read(false, &peer.key_log(), &segments);
        assert!(found.data == data, "{name}: {:?}", found.reasons);
        assert_eq!((&found.gaps[..], &found.reasons[..]), (&[][..], &[][..]), "{name}");
        assert!(found.parameters.unwrap().contains(&peer.suite.to_string()), "{name}");
    }
}

#[test]
#[ignore = "takes seconds"]
fn without_the_right_secrets_the_reason_is_given() {
    let mut rng = Rng::with_seed(seed());
    for mut peer in peers() {
        let mut records = peer.handshake();
        records.extend(exchange(&mut peer, 60, &mut rng).1);
        let parts = parts(records);
        let none = read(false, "", &parts);
        assert_eq!(none.data, [[], []].map(|data: [u8; 0]| data.to_vec()));
        assert_eq!(none.reasons, ["no secrets for client random c1c1c1c1c1c1c1c1"]);
        // The last digit of each secret differs.
        let wrong: String =
            peer.key_log().lines().map(|line| format!("{}f\n", &line[..line.len() - 1])).collect();
        let other = read(false, &wrong, &parts);
        assert_eq!(other.data, none.data);
        let expected = "the secrets for client random c1c1c1c1c1c1c1c1 belong to another session";
        assert_eq!(other.reasons, [expected], "{:#x} {}", peer.version, peer.suite);
    }
}

#[test]
fn unsupported_suites_and_versions_are_named() {
    let reason = |version: u16, suite: u16| {
        let hello = |kind: u8, rest: &[u8]| {
            let body = [&version.to_be_bytes()[..], &[7; 32], &[0], rest].concat();
            let message = [vec![kind], peer::sized::<3>(&body)].concat();
            [vec![22, 3, 1], peer::sized::<2>(&message)].concat()
        };
        let suite = suite.to_be_bytes();
        let client = hello(1, &[0, 2, suite[0], suite[1], 1, 0]);
        let server = hello(2, &[suite[0], suite[1], 0]);
        let change = vec![20, 3, 3, 0, 1, 1];
        let records = vec![(0, client), (1, server), (0, change.clone()), (1, change)];
        read(false, "", &parts(records)).reasons.concat()
    };
    assert_eq!(reason(0x0303, 0x000a), "TLS_RSA_WITH_3DES_EDE_CBC_SHA is not supported");
    assert_eq!(reason(0x0303, 0xfafa), "cipher suite 0xfafa is not supported");
    assert_eq!(reason(0x0300, 0x002f), "SSL 3.0 is not supported");
}

#[test]
fn after_a_flipped_bit_the_next_records_are_read() {
    let mut rng = Rng::with_seed(seed());
    for mut peer in peers() {
        let name = format!("{:#x} {} {}", peer.version, peer.suite, peer.encrypt_then_mac);
        let mut records = peer.handshake();
        records.push((0, peer.record(0, 23, b"first")));
        let mut broken = peer.record(0, 23, b"second");
        let place = rng.usize(5..broken.len());
        broken[place] ^= 1 << rng.u8(..8);
        records.push((0, broken));
        for text in [&b"third"[..], b"fourth"] {
            records.push((0, peer.record(0, 23, text)));
        }
        let found = read(false, &peer.key_log(), &parts(records));
        // In TLS 1.0, a record needs the end of the one before it, which may be the damaged part.
        assert!(
            found.data[0].starts_with(b"first") && found.data[0].ends_with(b"fourth"),
            "{name}, byte {place}"
        );
        assert!(peer.version == 0x0301 || found.data[0] == b"firstthirdfourth", "{name}, byte {place}");
        assert_eq!((found.gaps.len(), found.reasons.len()), (1, 1), "{name}, byte {place}: {found:?}");
        assert!(found.reasons[0].contains(" of the client failed"), "{name}: {found:?}");
    }
}

#[test]
fn after_a_gap_the_next_record_is_found() {
    let mut rng = Rng::with_seed(seed());
    for mut peer in peers() {
        let name = format!("{:#x} {} {}", peer.version, peer.suite, peer.encrypt_then_mac);
        let handshake = peer.handshake();
        let contents: Vec<Vec<u8>> = (0..30u8).map(|number| vec![number; 40]).collect();
        let records: Vec<Vec<u8>> = contents.iter().map(|content| peer.record(1, 23, content)).collect();
        let stream = records.concat();
        // The gap begins and ends within records, none of which is the first or the last.
        let (from, to) = (records[0].len() + 1 + rng.usize(..300), stream.len() - records[0].len() * 3);
        let mut parts = parts(handshake);
        parts.push(Part::Bytes(1, stream[..from].to_vec()));
        parts.push(Part::Lost(1, (to - from) as u64));
        parts.push(Part::Bytes(1, stream[to..].to_vec()));
        let found = read(false, &peer.key_log(), &parts);
        assert_eq!(found.reasons, [""; 0], "{name}");
        let [(1, length, before)] = found.gaps[..] else { panic!("{name}: {found:?}") };
        let all = contents.concat();
        assert!(found.data[1].starts_with(&all[..before]) && before >= 40, "{name}");
        let after = &found.data[1][before..];
        assert!(all.ends_with(after) && after.len() >= 80, "{name}: {}", after.len());
        // The padding of AES-CBC varies.
        let lost = (all.len() - found.data[1].len()) as u64;
        let is_cbc = matches!(peer.suite.cipher(), Some(super::suites::Cipher::Cbc { .. }));
        assert_eq!(length, (!is_cbc).then_some(lost), "{name}");
    }
}

#[test]
fn connections_are_joined_after_the_handshake() {
    let mut rng = Rng::with_seed(seed());
    for suite in [0x1301, 0x1302, 0x1303] {
        let mut peer = Peer::new(0x0304, suite);
        peer.handshake();
        exchange(&mut peer, 40, &mut rng);
        // Before the capture, one side has updated its keys.
        if suite != 0x1303 {
            peer.key_update(1);
        }
        let (data, records) = exchange(&mut peer, 20, &mut rng);
        let (own, mut others) = (peer.key_log(), peer.key_log());
        for (from, to) in [("c1", "c2"), ("10", "a0"), ("11", "a1"), ("12", "a2"), ("13", "a3")] {
            others = others.replace(from, to);
        }
        let others = others + &own;
        let found = read(true, &others, &parts(records));
        assert!(found.data == data, "{}: {:?}", peer.suite, found.reasons);
        assert_eq!(found.reasons, [""; 0]);
    }
    let mut peer = Peer::new(0x0303, 0xc02f);
    peer.handshake();
    let records = exchange(&mut peer, 5, &mut rng).1;
    let found = read(true, &peer.key_log(), &parts(records));
    assert_eq!(found.reasons, ["the handshake is missing in the capture, and no secrets match"]);
}

#[test]
fn keys_are_updated() {
    let mut peer = Peer::new(0x0304, 0x1302);
    let mut records = peer.handshake();
    for text in ["one", "two", "three"] {
        records.push((1, peer.record(1, 23, text.as_bytes())));
        records.push((1, peer.key_update(1)));
    }
    records.push((1, peer.record(1, 23, b"four")));
    let found = read(false, &peer.key_log(), &parts(records));
    assert_eq!((found.data[1].as_slice(), found.reasons.len()), (&b"onetwothreefour"[..], 0));
}

#[test]
fn damaged_connections_do_not_panic() {
    let mut rng = Rng::with_seed(seed());
    for round in 0..66 {
        let (version, suite, encrypt_then_mac) = SUITES[round % SUITES.len()];
        let mut peer = Peer::with(version, suite, encrypt_then_mac);
        let mut records = peer.handshake();
        records.extend(exchange(&mut peer, 10, &mut rng).1);
        let mut parts = Vec::new();
        for (side, mut bytes) in records {
            match rng.u8(..12) {
                0 => bytes.truncate(rng.usize(..bytes.len())),
                1 => {
                    let place = rng.usize(..bytes.len());
                    bytes[place] = rng.u8(..);
                }
                // The length of the record.
                2 => bytes[3..5].fill_with(|| rng.u8(..)),
                3 => {
                    parts.push(Part::Lost(side, bytes.len() as u64));
                    continue;
                }
                _ => {}
            }
            parts.push(Part::Bytes(side, bytes));
        }
        let found = read(rng.u8(..10) == 0, &peer.key_log(), &parts);
        // Only authentic data is returned.
        assert!(found.data.iter().all(|data| data.len() < 10 * 300));
    }
}

#[test]
fn authentication_after_the_handshake_changes_no_keys() {
    let mut rng = Rng::with_seed(seed());
    for mut peer in peers().filter(|peer| peer.version == 0x0304) {
        let mut records = peer.handshake();
        records.extend([(0, peer.record(0, 23, b"before")), (0, peer.key_update(0))]);
        // CertificateRequest; Certificate, CertificateVerify and Finished.
        for (side, kind) in [(1, 13), (0, 11), (0, 15), (0, 20)] {
            records.push((side, peer.record(side, 22, &[kind, 0, 0, 4, 0, 0, 0, 0])));
        }
        let ([client, server], more) = exchange(&mut peer, 10, &mut rng);
        let found = read(false, &peer.key_log(), &parts([records, more].concat()));
        assert_eq!(found.data, [[b"before".to_vec(), client].concat(), server]);
        assert!(found.gaps.is_empty() && found.reasons.is_empty(), "{found:?}");
    }
}

#[test]
fn secrets_can_be_logged_at_any_time_of_a_live_connection() {
    use std::io::Write;
    for (version, suite) in [(0x0304, 0x1302), (0x0303, 0xc02f)] {
        let mut peer = Peer::new(version, suite);
        let mut records = peer.handshake();
        let (sent, more) = exchange(&mut peer, 20, &mut Rng::with_seed(seed()));
        records.extend(more);
        let lines = peer.key_log();
        for bytes_per_record in [lines.len(), lines.len() - 33, 200, 50] {
            let mut file = tempfile::NamedTempFile::new().unwrap();
            let mut shared = Decryption::default();
            shared.log.add("keys".to_owned(), Box::new(file.reopen().unwrap()));
            shared.log.is_growing = true;
            let mut pieces = lines.as_bytes().chunks(bytes_per_record);
            let mut connection = TlsConnection::new(false);
            let mut found = [Vec::new(), Vec::new()];
            for (side, record) in &records {
                connection.data(
                    Flow::BOTH[*side],
                    record,
                    PacketRef::new(1, None),
                    false,
                    &mut shared,
                    &mut |event| {
                        if let Event::Data { flow, bytes, .. } = event {
                            found[flow].extend_from_slice(bytes);
                        }
                    },
                );
                file.write_all(pieces.next().unwrap_or_default()).unwrap();
            }
            assert_eq!(found, sent, "{version:#x} {bytes_per_record}");
        }
    }
}

#[test]
fn a_shorter_key_log_is_advised_only_if_it_can_help() {
    let is_advised = |version, suite, label: &str| {
        let mut peer = Peer::new(version, suite);
        peer.handshake();
        let mut shared = Decryption::default();
        let others =
            String::from_iter((1..20).map(|number| format!("{label} {number:064x} {number:096x}\n")));
        shared.log.add_text("keys", others.as_bytes());
        let mut connection = TlsConnection::new(true);
        let record = peer.record(0, 23, b"a request");
        connection.data(Flow::Forward, &record, PacketRef::new(1, None), false, &mut shared, &mut |_| {});
        connection.finish(&mut shared, &mut |_| {});
        !shared.log.budget.incomplete().is_empty()
    };
    assert!(is_advised(0x0304, 0x1303, "CLIENT_TRAFFIC_SECRET_0"));
    assert!(!is_advised(0x0303, 0xc02f, "CLIENT_TRAFFIC_SECRET_0"));
    assert!(!is_advised(0x0303, 0xcca8, "CLIENT_RANDOM"));
}

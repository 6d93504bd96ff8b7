//! A fleet is not a relay: overlapping copies of a client that only reads count once each, with or without a relay.

use std::net::{Ipv4Addr, SocketAddr};

use fastrand::Rng;
use serde_json::json;

use crate::common::capture_files::Captured;
use crate::common::conversation::{file_of, frame};

use crate::common::packets::{Layer, TcpSegment, wrap};
use crate::common::program::{Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};

const BROKER: ([u8; 4], u16) = ([10, 0, 1, 1], 9092);
const OTHER_LISTENER: ([u8; 4], u16) = ([10, 0, 1, 1], 9093);
const RELAY: ([u8; 4], u16) = ([10, 0, 2, 1], 9092);
/// The time for which the broker holds a Fetch request. All times are in microseconds.
const POLL: i64 = 500_000;

/// The way of the clients to the broker.
#[derive(Clone, Copy, PartialEq, Debug)]
enum Way {
    Direct,
    /// Every other client uses another port.
    TwoListeners,
    /// Those clients also share one host, as the connections of a relay do.
    TwoListenersOneHost,
    /// Through a relay that connects from the address at which it listens.
    Relay,
    /// Through one that connects from another address.
    RelayWithTwoAddresses,
    Sidecar,
}

#[derive(Clone, Copy, PartialEq, Debug)]
enum Timing {
    /// Each client has its own rhythm.
    Staggered,
    /// The broker answers all clients at once, in random order.
    InStep,
    /// The client that asks last is always answered first, so that all exchanges nest.
    Nested,
}

#[derive(Clone, Copy, Debug)]
struct Fleet {
    clients: u32,
    polls: i32,
    way: Way,
    timing: Timing,
    /// Whether the capture begins while all clients wait for their first Fetch response.
    is_midstream: bool,
}

/// The packets of one connection.
struct Leg {
    ends: [SocketAddr; 2],
    sequences: [u32; 2],
    packets: Vec<Captured>,
}

impl Leg {
    fn new(client: SocketAddr, server: ([u8; 4], u16), random: &mut Rng) -> Leg {
        Leg {
            ends: [client, server.into()],
            sequences: [random.u32(..), random.u32(..)],
            packets: Vec::new(),
        }
    }

    /// Adds a packet of the client (0) or of the server (1).
    fn send(&mut self, sender: usize, time: i64, bytes: &[u8]) {
        let segment = TcpSegment {
            source: self.ends[sender],
            destination: self.ends[1 - sender],
            sequence: self.sequences[sender],
            acknowledgment: Some(self.sequences[1 - sender]),
            ..TcpSegment::v4(bytes)
        };
        self.sequences[sender] = self.sequences[sender].wrapping_add(bytes.len() as u32);
        self.packets
            .push(Captured::whole((1_700_000_000_000_000 + time) * 1000, wrap(&segment, &[Layer::Ip])));
    }
}

/// A Metadata exchange, and then Fetch exchanges without a session and without records.
fn exchanges(polls: i32) -> Vec<[Vec<u8>; 2]> {
    let exchange =
        |api, id, asked, answered| [frame("request", api, id, asked), frame("response", api, id, answered)];
    let poll = |id| {
        let asked =
            json!({"maxWaitMs": 500, "topics": [{"topic": "orders", "partitions": [{"partition": 0}]}]});
        exchange(
            "Fetch",
            id,
            asked,
            json!({"responses": [{"topic": "orders", "partitions": [{"partitionIndex": 0}]}]}),
        )
    };
    [exchange("Metadata", 0, json!({"topics": []}), json!({}))]
        .into_iter()
        .chain((1..=polls).map(poll))
        .collect()
}

impl Fleet {
    fn new(clients: u32, polls: i32, way: Way) -> Fleet {
        Fleet { clients, polls, way, timing: Timing::InStep, is_midstream: false }
    }

    fn packets(self, random: &mut Rng) -> Vec<Captured> {
        let exchanges = exchanges(self.polls);
        let mut packets = Vec::new();
        for client in 0..self.clients {
            let (mut first, mut second) = self.legs(client, random);
            let phase = if self.timing == Timing::Staggered { random.i64(0..POLL / 2) } else { 0 };
            for (round, [request, response]) in exchanges.iter().enumerate() {
                let [before, after] = match self.timing {
                    Timing::Nested => [i64::from(client); 2],
                    Timing::Staggered | Timing::InStep => [random.i64(0..20_000), random.i64(0..20_000)],
                };
                let asked = phase + round as i64 * POLL + before;
                let answered = phase + (round as i64 + 1) * POLL - 1 - after;
                first.send(0, asked, request);
                first.send(1, answered, response);
                if let Some(second) = &mut second {
                    second.send(0, asked + random.i64(1..5000), request);
                    second.send(1, answered - random.i64(1..5000), response);
                }
            }
            let skipped = if self.is_midstream { 3 } else { 0 };
            for leg in [Some(first), second].into_iter().flatten() {
                packets.extend(leg.packets.into_iter().skip(skipped));
            }
        }
        packets.sort_by_key(|packet| packet.time);
        packets
    }

    fn legs(self, client: u32, random: &mut Rng) -> (Leg, Option<Leg>) {
        let (front, source) = match self.way {
            Way::TwoListenersOneHost if client % 2 == 1 => {
                let host = ([10, 0, 3, 1], 30_000 + client as u16);
                return (Leg::new(host.into(), OTHER_LISTENER, random), None);
            }
            Way::TwoListeners if client % 2 == 1 => (OTHER_LISTENER, None),
            Way::Direct | Way::TwoListeners | Way::TwoListenersOneHost => (BROKER, None),
            Way::Relay => (RELAY, Some(RELAY.0)),
            Way::RelayWithTwoAddresses => (RELAY, Some([10, 0, 2, 9])),
            Way::Sidecar => (BROKER, Some([127, 0, 0, 6])),
        };
        let first = Leg::new((Ipv4Addr::from(0x0a40_0001 + client), 50_000).into(), front, random);
        (first, source.map(|source| Leg::new((source, 30_000 + client as u16).into(), BROKER, random)))
    }

    /// The number of requests that its clients send during the capture.
    fn requests(self) -> u64 {
        let each = if self.is_midstream { self.polls - 1 } else { self.polls + 1 };
        u64::from(self.clients) * each as u64
    }
}

/// The number of requests that `stats` counts, and its notes.
fn counted(packets: &[Captured], options: &[&str]) -> (u64, String) {
    let ran = kdissect([&["stats", "--by", "api", "--format", "json", "-"], options].concat())
        .run_with(&file_of(packets));
    let requests =
        ran.json()["apis"].as_array().unwrap().iter().map(|row| row["requests"].as_u64().unwrap()).sum();
    (requests, crate::common::folded(&ran.errors))
}

/// All fleets with some sizes and ways.
fn fleets(sizes: &[u32], polls: i32, ways: &[Way], timings: &[Timing]) -> Vec<Fleet> {
    let mut fleets = Vec::new();
    for &clients in sizes {
        for &way in ways {
            for &timing in timings {
                fleets.extend([false, true].map(|is_midstream| Fleet {
                    clients,
                    polls,
                    way,
                    timing,
                    is_midstream,
                }));
            }
        }
    }
    fleets
}

fn assert_exact(fleet: Fleet, requests: u64, notes: &str) {
    assert_eq!(requests, fleet.requests(), "{fleet:?}: {notes}");
    if matches!(fleet.way, Way::Direct | Way::TwoListeners | Way::TwoListenersOneHost) {
        assert!(!notes.contains("relay"), "{fleet:?}: {notes}");
    } else {
        assert!(notes.contains(&format!("forwards {} connections", fleet.clients)), "{fleet:?}: {notes}");
        assert!(!notes.contains("undecided"), "{fleet:?}: {notes}");
    }
}

const BY_CHANCE: [Timing; 2] = [Timing::Staggered, Timing::InStep];
const ALL_TIMINGS: [Timing; 3] = [Timing::Staggered, Timing::InStep, Timing::Nested];

sweep_tests!(
    #[ignore = "takes seconds"]
    each_copy_counts_once,
    one_in = 24
);
fn each_copy_counts_once(sweep: &Sweep) {
    let sizes = [20, 2, 9, 40];
    let mut all =
        fleets(&sizes, 12, &[Way::Direct, Way::Relay], &[Timing::Nested, Timing::InStep, Timing::Staggered]);
    all.extend(fleets(
        &sizes,
        24,
        &[Way::TwoListeners, Way::TwoListenersOneHost, Way::RelayWithTwoAddresses, Way::Sidecar],
        &BY_CHANCE,
    ));
    let mut random = sweep.generator();
    for fleet in sweep.of(all) {
        let (requests, notes) = counted(&fleet.packets(&mut random), &[]);
        assert_exact(fleet, requests, &notes);
    }
}

#[test]
#[ignore = "slow"]
fn each_of_thousands_of_copies_counts_once() {
    let mut all = fleets(&[300, 2000], 12, &[Way::Direct], &ALL_TIMINGS);
    all.extend(fleets(
        &[300, 2000],
        12,
        &[Way::TwoListeners, Way::TwoListenersOneHost, Way::Relay],
        &BY_CHANCE,
    ));
    let mut random = Rng::with_seed(crate::common::seed());
    let mut missed = Vec::new();
    let sweep = Sweep::whole().thinned_by(4);
    for fleet in sweep.of(all) {
        let (requests, notes) = counted(&fleet.packets(&mut random), &[]);
        // Behind a relay, the messages that wait can fill their memory before the route is proven.
        if fleet.way == Way::Relay && requests > fleet.requests() && notes.contains("undecided connections") {
            missed.push(format!("{fleet:?}"));
        } else {
            assert_exact(fleet, requests, &notes);
        }
    }
    assert!(missed.len() <= 4, "only the largest fleets may be missed: {missed:#?}");
    sweep.assert_known_for_default_seed("relayed_fleets", &missed);
}

#[test]
#[ignore = "slow"]
fn the_connections_of_a_route_prove_it_together() {
    // Alone, a connection in a fleet of 20 would need 16 exchanges.
    for way in [Way::RelayWithTwoAddresses, Way::Sidecar, Way::TwoListenersOneHost] {
        let fleet = Fleet { timing: Timing::Staggered, ..Fleet::new(20, 10, way) };
        let (requests, notes) = counted(&fleet.packets(&mut Rng::with_seed(1)), &[]);
        assert_exact(fleet, requests, &notes);
    }
}

#[test]
fn the_note_has_the_number_of_connections_that_were_undecided() {
    // The messages cannot wait until the route is proven.
    let fleet = Fleet::new(12, 24, Way::RelayWithTwoAddresses);
    let packets = fleet.packets(&mut Rng::with_seed(1));
    let (requests, notes) = counted(&packets, &["--max-memory", "16M"]);
    assert!(requests > fleet.requests() && requests < 2 * fleet.requests(), "{requests}: {notes}");
    assert!(notes.contains("forwards 12 connections"), "{notes}");
    assert!(notes.contains("except on 12 undecided connections"), "{notes}");
    assert!(notes.contains("incomplete: relayed exchanges"), "{notes}");
}

#[test]
fn a_copy_on_the_host_of_the_relay_still_counts() {
    let mut random = Rng::with_seed(1);
    let fleet = Fleet::new(12, 12, Way::Relay);
    let mut packets = fleet.packets(&mut random);
    let mut local = Leg::new((RELAY.0, 60_000).into(), BROKER, &mut random);
    for (round, [request, response]) in exchanges(fleet.polls).iter().enumerate() {
        local.send(0, round as i64 * POLL + 50_000, request);
        local.send(1, round as i64 * POLL + 60_000, response);
    }
    packets.extend(local.packets);
    packets.sort_by_key(|packet| packet.time);
    assert_eq!(counted(&packets, &[]).0, Fleet { clients: 13, ..fleet }.requests());
}

#[test]
fn different_brokers_are_not_the_ends_of_a_relay() {
    // One host asks two servers for the same, and the exchanges always nest.
    let requests = |first_answers: [serde_json::Value; 2]| {
        let mut packets = Vec::new();
        for ((delay, server), answer) in [(0, RELAY), (100, BROKER)].into_iter().zip(first_answers) {
            let mut leg =
                Leg::new(([10, 0, 3, 1], 40_000 + delay as u16).into(), server, &mut Rng::with_seed(1));
            let mut all = exchanges(11);
            all[0][1] = frame("response", "Metadata", 0, answer);
            for (round, [request, response]) in (0..).zip(all) {
                leg.send(0, round * POLL + delay, &request);
                leg.send(1, round * POLL + 1000 - delay, &response);
            }
            packets.extend(leg.packets);
        }
        packets.sort_by_key(|packet| packet.time);
        counted(&packets, &[]).0
    };
    let node = |id, host| json!({"brokers": [{"nodeId": id, "host": host, "port": 9092}]});
    assert_eq!(requests([node(1, "10.0.2.1"), node(2, "10.0.1.1")]), 24);
    assert_eq!(requests([node(1, "10.0.2.1"), node(1, "10.0.1.1")]), 12);
    let cluster = |id| json!({"clusterId": id});
    assert_eq!(requests(["east", "west"].map(cluster)), 24);
    assert_eq!(requests(["east", "east"].map(cluster)), 12);
}

sweep_tests!(
    #[ignore = "takes seconds"]
    with_any_memory_a_count_is_exact_or_incomplete,
    one_in = 24
);
fn with_any_memory_a_count_is_exact_or_incomplete(sweep: &Sweep) {
    let ways = [Way::Relay, Way::RelayWithTwoAddresses, Way::Sidecar, Way::Direct, Way::TwoListeners];
    let all = fleets(&[40], 14, &ways, &BY_CHANCE);
    let cases = all.iter().flat_map(|fleet| ["16M", "24M", "48M", "80M"].map(|memory| (fleet, memory)));
    let mut random = sweep.generator();
    for (fleet, memory) in sweep.thinned(4, cases) {
        let (requests, notes) = counted(&fleet.packets(&mut random), &["--max-memory", memory]);
        let is_incomplete = notes.contains("incomplete: relayed exchanges may have been counted twice");
        if matches!(fleet.way, Way::Direct | Way::TwoListeners) {
            assert_exact(*fleet, requests, &notes);
        } else {
            assert!(
                requests == fleet.requests() || is_incomplete,
                "{fleet:?} in {memory}: {requests}, {notes}"
            );
        }
    }
}

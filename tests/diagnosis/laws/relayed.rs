//! A relay changes nothing. If each connection with messages is forwarded on a second one, the tables and the findings
//! about messages stay the same. Neither a recording nor a replica of its clients is taken for a relay.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use kdissect::findings::Finding;
use kdissect::statistics::TableKind;
use kdissect::{Capture, Definitions};

use super::recording::{Packet, Recording, file, input, reader};
use super::{Verdicts, Violation};

/// The places in a packet with Ethernet, IPv4 without options, and TCP.
const SOURCE: usize = 26;
const PORTS: usize = 34;
const SEQUENCE: usize = 38;
const FLAGS: usize = 47;
const SYN: u8 = 0x02;

/// The second number in the addresses of clients, of their replicas, and of the brokers behind the relay.
const CLIENTS: u8 = 66;
const REPLICAS: u8 = 77;
const BACKENDS: u8 = 88;

#[test]
#[ignore = "takes seconds"]
fn holds_for_a_sample() {
    super::hold(law, super::SAMPLE);
}

#[test]
#[ignore = "slow"]
fn holds_for_all_recordings() {
    super::hold_for_all("relayed", law, 8);
}

fn law(recording: &Recording, verdicts: Verdicts<'_>) {
    let scene = Scene::of(recording);
    let direct = scene.with_remote_clients(&recording.packets);
    let truth = Results::of(&direct);
    let mistaken = |notes: &[String]| notes.iter().map(|note| violation("note", note.clone())).collect();
    verdicts("direct", &direct, mistaken(&truth.relay_notes));
    verdicts("as-recorded", &recording.packets, mistaken(&findings(&recording.packets).1));
    let replicated = scene.with_replicas(&direct);
    verdicts("replicas", &replicated, mistaken(&findings(&replicated).1));

    let relayed = scene.with_second_legs(&direct);
    let found = Results::of(&relayed);
    let mut violations = Vec::new();
    if found.relay_notes.len() != usize::from(relayed.len() > direct.len()) {
        violations.push(violation("note", format!("{:?}", found.relay_notes)));
    }
    for (word, own, other) in [("lost", &truth, &found), ("new", &found, &truth)] {
        violations.extend(own.lines.difference(&other.lines).map(|line| violation(word, line.clone())));
    }
    verdicts("relayed", &relayed, violations);
}

fn violation(id: &str, text: String) -> Violation {
    Violation { id: id.to_owned(), text }
}

/// The findings and the tables as lines, without the numbers of messages and connections.
struct Results {
    lines: BTreeSet<String>,
    relay_notes: Vec<String>,
}

impl Results {
    fn of(packets: &[Packet]) -> Results {
        use TableKind::{Api, Broker, Client, Group, Partition, ProducerId, Topic, TransactionalId};
        /// These are about packets and PROXY headers, which each leg has for itself.
        const OF_ONE_LEG: [&str; 6] = [
            "packet-loss",
            "zero-window",
            "delayed-ack",
            "link-saturated",
            "black-hole",
            "proxy-header-refused",
        ];
        let (mut found, relay_notes) = findings(packets);
        let is_behind_relay =
            |finding: &Finding| finding.subject.to_string().contains(&format!("127.{BACKENDS}."));
        found.retain(|finding| !(OF_ONE_LEG.contains(&finding.kind.id) && is_behind_relay(finding)));
        let mut lines: BTreeSet<String> = (found.iter())
            .map(|one| {
                format!(
                    "{:?} {} about {}, {} times",
                    one.severity, one.kind.id, one.subject, one.evidence.count
                )
            })
            .collect();
        let kinds = [Api, Client, Broker, Topic, Partition, Group, TransactionalId, ProducerId];
        let mut statistics = reader().statistics(&kinds, usize::MAX);
        reader().read(input(packets), &mut statistics).unwrap();
        lines.extend(statistics.finish().iter().take(kinds.len()).map(|table| format!("{table:?}")));
        Results { lines, relay_notes }
    }
}

/// The findings, and the notes about relays.
fn findings(packets: &[Packet]) -> (Vec<Finding>, Vec<String>) {
    let mut notes = Vec::new();
    let findings = reader().check(input(packets), |note| notes.push(note.text.clone())).list;
    notes.retain(|note| note.contains("relay"));
    (findings, notes)
}

struct Scene {
    servers: HashSet<SocketAddr>,
    /// The ports of the clients and the brokers of the connections with messages, each with a port for a copy.
    copied: HashMap<(u16, SocketAddr), u16>,
}

impl Scene {
    fn of(recording: &Recording) -> Scene {
        let syns = recording
            .packets
            .iter()
            .filter(|packet| packet.to.is_ipv4() && packet.captured.data[FLAGS] == SYN);
        let mut scene = Scene { servers: syns.map(|syn| syn.to).collect(), copied: HashMap::new() };
        let bytes = file(&recording.packets);
        for found in Capture::new(&bytes[..], Definitions::embedded()).map(Result::unwrap) {
            if found.message.name().ends_with("Request") && found.to.is_ipv4() {
                scene.servers.insert(found.to);
                let port = 20_000 + scene.copied.len() as u16;
                scene.copied.entry((found.from.port(), found.to)).or_insert(port);
            }
        }
        scene
    }

    /// The client and the server of a packet.
    fn ends(&self, packet: &Packet) -> Option<[SocketAddr; 2]> {
        let both = [[packet.from, packet.to], [packet.to, packet.from]];
        both.into_iter().find(|[_, server]| self.servers.contains(server))
    }

    /// Moves the clients to hosts of their own, since most recordings were made on one.
    fn with_remote_clients(&self, packets: &[Packet]) -> Vec<Packet> {
        let moved = |packet: &Packet| match self.ends(packet) {
            Some([client, server]) => readdressed(packet, server, [in_network(client, CLIENTS), server], 0),
            None => packet.clone(),
        };
        packets.iter().map(moved).collect()
    }

    /// Takes the brokers for a relay, which forwards to other addresses.
    fn with_second_legs(&self, packets: &[Packet]) -> Vec<Packet> {
        self.with_copies(
            packets,
            |[_, server], port| [(server.ip(), port).into(), in_network(server, BACKENDS)],
            true,
        )
    }

    /// Adds clients that send the same bytes, and get the same responses, right after the recorded ones.
    fn with_replicas(&self, packets: &[Packet]) -> Vec<Packet> {
        self.with_copies(packets, |[client, server], _| [in_network(client, REPLICAS), server], false)
    }

    /// Adds a copy of each packet between other ends. If they are `nested`, the broker's packets follow their copies.
    fn with_copies(
        &self,
        packets: &[Packet],
        new_ends: impl Fn([SocketAddr; 2], u16) -> [SocketAddr; 2],
        are_nested: bool,
    ) -> Vec<Packet> {
        let mut all = Vec::new();
        for packet in packets {
            all.push(packet.clone());
            if let Some(ends @ [client, server]) = self.ends(packet)
                && let Some(port) = self.copied.get(&(client.port(), server))
            {
                let place = if are_nested && packet.from == server { all.len() - 1 } else { all.len() };
                // With the same sequence numbers, it would be one connection before and after NAT.
                all.insert(place, readdressed(packet, server, new_ends(ends, *port), 0x1234_5678));
            }
        }
        all
    }
}

fn in_network(end: SocketAddr, network: u8) -> SocketAddr {
    let [first, _, third, last] = ipv4(end).octets();
    SocketAddr::from(([first, network, third, last], end.port()))
}

fn ipv4(end: SocketAddr) -> Ipv4Addr {
    let IpAddr::V4(address) = end.ip() else { panic!("{end} is not IPv4") };
    address
}

/// A packet from or to `server` with another client and server, and with its sequence numbers shifted.
fn readdressed(
    packet: &Packet,
    server: SocketAddr,
    [client, new_server]: [SocketAddr; 2],
    shift: u32,
) -> Packet {
    let (from, to) = if packet.from == server { (new_server, client) } else { (client, new_server) };
    let mut captured = packet.captured.clone();
    let data = &mut captured.data;
    data[SOURCE..PORTS].copy_from_slice(&[ipv4(from).octets(), ipv4(to).octets()].concat());
    data[PORTS..SEQUENCE].copy_from_slice(&[from.port().to_be_bytes(), to.port().to_be_bytes()].concat());
    for number in data[SEQUENCE..SEQUENCE + 8].as_chunks_mut::<4>().0 {
        *number = u32::from_be_bytes(*number).wrapping_add(shift).to_be_bytes();
    }
    Packet { captured, from, to, has_data: packet.has_data }
}

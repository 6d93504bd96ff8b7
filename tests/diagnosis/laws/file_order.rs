//! The order of a file is not that of events. If each direction is written in blocks, as `dumpcap` does with two
//! interfaces, no sender is accused. If some connections are written late, no log loses records.

use super::recording::{Packet, Recording, SECOND, file, input};
use super::{Verdicts, added};
use crate::common::program::{Run, kdissect};

const BLOCK: i64 = SECOND / 4;
/// The findings that blame a peer for what it has not sent.
const ABOUT_SILENCE: [&str; 3] = ["no-response", "request-timeout", "tls-handshake-failed"];

#[test]
fn holds_for_a_sample() {
    super::hold(law, "java_transactions,kafkajs_tls");
}

#[test]
#[ignore = "slow"]
fn holds_for_all_recordings() {
    super::hold_for_all("file order", law, 16);
}

fn law(recording: &Recording, verdicts: Verdicts<'_>) {
    let mut truth = recording.accusations(file(&recording.packets));
    truth.extend(recording.alarms(&recording.packets));
    for (name, is_second) in
        [("requests-first", is_of_broker as fn(&Packet) -> bool), ("responses-first", is_of_client)]
    {
        let packets = in_blocks(recording, BLOCK, is_second);
        let mut found = recording.alarms(&packets);
        found.retain(|finding| ABOUT_SILENCE.contains(&finding.kind.id));
        found.extend(recording.accusations(file(&packets)));
        verdicts(name, &packets, added(&truth, found));
    }
    let packets =
        in_blocks(recording, 8 * SECOND, |packet| packet.from.port().max(packet.to.port()) % 3 == 0);
    let mut found = recording.alarms(&packets);
    found.retain(|finding| finding.kind.id == "log-truncated");
    verdicts("late-connections", &packets, added(&truth, found));
}

fn is_of_broker(packet: &Packet) -> bool {
    packet.from.port() < packet.to.port()
}

fn is_of_client(packet: &Packet) -> bool {
    !is_of_broker(packet)
}

/// The packets as two interfaces write them, each once in a `block` of time.
fn in_blocks(recording: &Recording, block: i64, is_second: fn(&Packet) -> bool) -> Vec<Packet> {
    let mut packets = recording.packets.clone();
    packets.sort_by_key(|packet| (packet.captured.time / block, is_second(packet)));
    packets
}

#[test]
#[ignore = "takes seconds"]
fn only_directions_in_blocks_get_the_note() {
    let recording = Recording::selected("java_transactions").next().unwrap();
    let notes = |packets: &[Packet]| kdissect(["list", "-"]).run_with(&file(packets)).errors;
    for is_second in [is_of_broker, is_of_client] {
        let said = notes(&in_blocks(&recording, BLOCK, is_second));
        assert!(said.contains("reordercap") && !said.contains("missed packets"), "{said}");
        let listed = kdissect(["list", "-"]).run_with(&file(&in_blocks(&recording, BLOCK, is_second)));
        assert!(!listed.text().contains("is missing"), "{}", listed.text());
        let blocks = input(&in_blocks(&recording, BLOCK, is_second));
        assert!(recording.reader().check(blocks, |_| {}).not_judged[0].contains("reordercap"));
        assert!(!notes(&in_blocks(&recording, SECOND / 5000, is_second)).contains("reordercap"));
    }
    for start in [1, 2, 20, 21, 22] {
        let mut packets = recording.packets.clone();
        packets[start..].iter_mut().for_each(|packet| packet.captured.time -= BLOCK);
        assert!(!notes(&packets).contains("reordercap"), "the clock steps back at {start}");
    }
}

#[test]
fn a_connection_that_is_shorter_than_jitter_is_noticed_too() {
    let mut recording = Recording::selected("java_transactions").next().unwrap();
    let client = recording.packets[0].from;
    recording.packets.retain(|packet| packet.from == client || packet.to == client);
    for (packet, number) in recording.packets.iter_mut().zip(0..) {
        packet.captured.time = SECOND + 1000 * number;
    }
    let notes = |packets: &[Packet]| kdissect(["list", "-"]).run_with(&file(packets)).errors;
    assert!(notes(&in_blocks(&recording, BLOCK, is_of_client)).contains("reordercap"));
    recording.packets.swap(0, 1);
    assert!(!notes(&recording.packets).contains("reordercap"));
}

#[test]
fn the_order_of_encrypted_records_is_no_failed_handshake() {
    let mut recording = Recording::selected("java_mutual_tls").next().unwrap();
    recording.keys = None;
    for is_second in [is_of_broker, is_of_client] {
        let packets = in_blocks(&recording, BLOCK, is_second);
        assert!(recording.alarms(&packets).is_empty());
    }
}

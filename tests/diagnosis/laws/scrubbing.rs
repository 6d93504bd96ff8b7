//! Scrubbing adds no finding: for each one in a scrubbed recording, the original has one with the same id that is at least
//! as severe. It keeps the warnings and errors, except those that need names, keys, values or TLS itself. The copy
//! has no FIN or RST that the original lacks.
//!
//! No copy adds an accusation of a sender or `records-skipped`, whether it is made by `cut`, `decrypt --plain` or
//! `scrub`, and even if packets are missing or truncated. A copy of a whole recording adds no warning or error of any kind.

use std::collections::BTreeMap;
use std::fs;

use kdissect::CaptureInput;
use kdissect::capture::{Layers, PacketReader};
use kdissect::findings::Severity;

use super::recording::{Packet, Recording, SECOND, file, input, reader};
use super::vantage::Vantage::{Blackout, Requests, SnapLength};
use super::{Verdicts, added, missed_packets};
use crate::common::packets::fins_and_resets;
use crate::common::program::{Ran, Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};

/// Without a key, each run has other names.
const SCRUB: &[&str] = &["scrub", "--key", "key"];
const DECRYPT: &[&str] = &["decrypt", "--plain"];
/// The notes about missed, truncated and undecrypted packets all say this.
const INCOMPLETE: &str = "so messages can be missing";

/// The warnings and errors that can depend on names, keys, values, loopback addresses or the TLS handshake.
const ABOUT_CONTENT: [&str; 6] = [
    "partitioner-mismatch",
    "restart-loop",
    "retry-duplicates",
    "retry-reordered",
    "reconnect-loop",
    "slow-connect",
];

#[test]
#[ignore = "takes seconds"]
fn holds_for_a_sample() {
    // They have keys in several partitions, batches of equal size after a lost response, and quotas.
    super::hold(
        law,
        "slow/broker_crashed.kafkajs,slow/follower_slow.librdkafka,java_admin,java_transactions",
    );
}

#[test]
#[ignore = "slow"]
fn holds_for_all_recordings() {
    super::hold(law, "further/unclean_election");
    super::hold_for_all("scrubbing", law, 8);
}

#[test]
#[ignore = "takes seconds"]
fn copies_accuse_nobody_in_a_sample() {
    super::hold(accuse_nobody, "kafkajs_tls,java_sasl_scram");
}

#[test]
#[ignore = "slow"]
fn copies_accuse_nobody_in_any_recording() {
    super::hold(accuse_nobody, "java_mutual_tls,librdkafka_sasl_tls");
    super::hold_for_all("copies", accuse_nobody, 48);
}

#[test]
#[ignore = "takes seconds"]
fn copies_keep_the_signs_of_an_outage() {
    super::hold(add_no_alarm, "encrypted/blocked_broker,further/leader_port_blocked");
    super::hold_for_all("whole copies", add_no_alarm, 24);
}

sweep_tests!(decryption_adds_no_warning_whichever_packet_is_missing, one_in = 32);
fn decryption_adds_no_warning_whichever_packet_is_missing(sweep: &Sweep) {
    for recording in Recording::selected("kafkajs_tls,java_mutual_tls") {
        let truth = recording.alarms(&recording.packets);
        for dropped in
            sweep.of((0..recording.packets.len()).filter(|index| recording.packets[*index].has_data))
        {
            let mut packets = recording.packets.clone();
            packets.remove(dropped);
            let plain = copy(DECRYPT, &recording, &packets);
            assert!(plain.status < 2, "{}", plain.errors);
            let mut found = reader().check(vec![CaptureInput::from_bytes("plain", plain.bytes)], |_| {}).list;
            found.retain(|finding| finding.severity >= Severity::Warning);
            let ids = Vec::from_iter(added(&truth, found).into_iter().map(|violation| violation.id));
            assert!(ids.is_empty(), "{} without packet {dropped}: {ids:?}", recording.name);
        }
    }
}

sweep_tests!(scrubbing_keeps_the_gap_whichever_packet_is_missing, one_in = 64, thinned_by = 8);
fn scrubbing_keeps_the_gap_whichever_packet_is_missing(sweep: &Sweep) {
    for recording in Recording::selected("silent/queue_backoff.librdkafka,kafkajs_tls") {
        let truth = recording.accusations(file(&recording.packets));
        let with_data = (0..recording.packets.len()).filter(|index| recording.packets[*index].has_data);
        for dropped in sweep.of(with_data) {
            let case = format!("{} without packet {dropped}", recording.name);
            let mut packets = recording.packets.clone();
            packets.remove(dropped);
            let scrubbed = copy(SCRUB, &recording, &packets);
            assert_eq!(has_gap(&scrubbed.bytes), scrubbed.errors.contains(INCOMPLETE), "{case}");
            assert!(added(&truth, recording.accusations(scrubbed.bytes)).is_empty(), "{case}");
        }
    }
}

#[test]
#[ignore = "takes seconds"]
fn scrubbing_invents_no_gap() {
    let recording = Recording::selected("silent/queue_backoff.librdkafka").next().unwrap();
    // A capture that begins midway can begin with a response, which is left out.
    for start in [0, 126, 127, 128] {
        assert!(!has_gap(&copy(SCRUB, &recording, &recording.packets[start..]).bytes), "{start}");
    }
}

#[test]
fn one_missed_tls_packet_leaves_one_gap() {
    let recording = Recording::selected("librdkafka_sasl_tls").next().unwrap();
    let mut packets = recording.packets.clone();
    // More responses are captured before TCP stops waiting for this one.
    packets.remove(108);
    let scrubbed = copy(SCRUB, &recording, &packets).bytes;
    let (mut reader, mut layers) = (PacketReader::new(&scrubbed[..]), Layers::new());
    let (mut next, mut gaps) = (BTreeMap::new(), 0);
    while let Some(packet) = reader.next_packet().transpose().unwrap() {
        let Some(segment) = layers.segment(&packet).unwrap() else { continue };
        let end = segment.end();
        let expected = next.insert([segment.source, segment.destination], end);
        gaps += usize::from(expected.is_some_and(|expected| expected < segment.sequence));
    }
    assert_eq!(gaps, 1);
}

/// The number of messages in a capture.
fn message_count(capture: &[u8]) -> usize {
    let listed = kdissect(["list", "-"]).run_with(capture);
    listed.text().lines().filter(|line| line.contains(['→', '←'])).count()
}

#[test]
#[ignore = "slow"]
fn copies_keep_connections_that_reuse_their_ports() {
    for (name, command) in
        [("java_sasl_plain", SCRUB), ("java_sasl_plain", &["cut", "--messages"]), ("kafkajs_tls", DECRYPT)]
    {
        let recording = Recording::selected(name).next().unwrap();
        let [start, end] = recording.times();
        let mut again = recording.packets.clone();
        for packet in &mut again {
            packet.captured.time += end - start + SECOND;
            // The first bytes of the sequence and acknowledgment numbers, after Ethernet and IPv4.
            for at in [38, 42] {
                packet.captured.data[at] = packet.captured.data[at].wrapping_add(0x60);
            }
        }
        let once = message_count(&copy(command, &recording, &recording.packets).bytes);
        let twice =
            message_count(&copy(command, &recording, &[&recording.packets[..], &again].concat()).bytes);
        assert!(once > 0 && twice == 2 * once, "{command:?}: {once} and {twice}");
    }
}

#[test]
fn a_handshake_that_is_captured_late_accuses_nobody() {
    let recording = Recording::selected("librdkafka_sasl_plain").next().unwrap();
    let mut packets = recording.packets.clone();
    let first_data = packets.iter().position(|packet| packet.has_data).unwrap();
    packets[..=first_data].rotate_right(1);
    let scrubbed = copy(SCRUB, &recording, &packets).bytes;
    assert_eq!(message_count(&scrubbed), message_count(&file(&packets)));
    assert!(added(&recording.accusations(file(&packets)), recording.accusations(scrubbed)).is_empty());
}

#[test]
fn tokens_without_their_handshake_are_counted_as_left_out() {
    let recording = Recording::selected("java_0_10_sasl_tokens").next().unwrap();
    assert!(!copy(SCRUB, &recording, &recording.packets).errors.contains("left out"));
    let mut responses = recording.packets.clone();
    responses.retain(|packet| packet.from.port() < packet.to.port());
    let scrubbed = copy(SCRUB, &recording, &responses);
    let lost = message_count(&file(&responses)) - message_count(&scrubbed.bytes);
    assert!(scrubbed.errors.contains(&format!(" {lost} messages left out")), "{lost}: {}", scrubbed.errors);
}

fn has_gap(capture: &[u8]) -> bool {
    kdissect(["list", "-"]).run_with(capture).errors.contains(INCOMPLETE)
}

#[test]
fn decryption_ends_only_the_connections_that_ended() {
    let recording = Recording::selected("kafkajs_tls").next().unwrap();
    let has_end = |capture: &[u8]| !fins_and_resets(capture).is_empty();
    let mut open = recording.packets.clone();
    open.retain(|packet| !has_end(&file(std::slice::from_ref(packet))));
    open.truncate(open.len() / 3);
    assert!(has_end(&copy(DECRYPT, &recording, &recording.packets).bytes));
    let decrypted = copy(DECRYPT, &recording, &open);
    assert!(decrypted.status == 0 && !has_end(&decrypted.bytes), "{}", decrypted.errors);
}

#[test]
fn decryption_leaves_a_half_close_unanswered() {
    let recording = Recording::selected("kafkajs_tls").next().unwrap();
    let ends = |packets: &[Packet]| fins_and_resets(&file(packets));
    let first = recording.packets.chunks(1).position(|packet| !ends(packet).is_empty()).unwrap();
    let half_closed = &recording.packets[..=first];
    assert_eq!(fins_and_resets(&copy(DECRYPT, &recording, half_closed).bytes), ends(half_closed));

    let whole = fins_and_resets(&copy(DECRYPT, &recording, &recording.packets).bytes);
    let peer = recording.packets[first].to.port();
    assert!(whole.is_subset(&ends(&recording.packets)) && whole.iter().any(|(port, ..)| *port == peer));
}

#[test]
fn decryption_says_that_it_omits_unencrypted_connections() {
    let [encrypted, plain] =
        ["kafkajs_tls", "java_transactions"].map(|name| Recording::selected(name).next().unwrap());
    assert_eq!(copy(DECRYPT, &encrypted, &encrypted.packets).errors, "");
    let notes = copy(DECRYPT, &encrypted, &[&encrypted.packets[..], &plain.packets[..6]].concat()).errors;
    assert!(notes.contains("left out 1 unencrypted or empty connection;"), "{notes}");
}

fn law(recording: &Recording, verdicts: Verdicts<'_>) {
    let scrubbed = copy(SCRUB, recording, &recording.packets);
    assert!(!scrubbed.bytes.is_empty(), "{}: {}", recording.name, scrubbed.errors);
    let truth = recording.reader().check(input(&recording.packets), |_| {}).list;
    let original_ends = fins_and_resets(&file(&recording.packets));
    assert!(fins_and_resets(&scrubbed.bytes).is_subset(&original_ends), "{}", recording.name);
    let found = reader().check(vec![CaptureInput::from_bytes("scrubbed", scrubbed.bytes)], |_| {}).list;
    if !scrubbed.errors.contains("was not decrypted") {
        let mut alarms = recording.alarms(&recording.packets);
        alarms.retain(|alarm| !ABOUT_CONTENT.contains(&alarm.kind.id));
        verdicts("only_in_original", &recording.packets, added(&found, alarms));
    }
    verdicts("scrubbed", &recording.packets, added(&truth, found));
}

fn add_no_alarm(recording: &Recording, verdicts: Verdicts<'_>) {
    let truth = recording.alarms(&recording.packets);
    let commands: &[&[&str]] = if recording.keys.is_some() { &[&["cut"], DECRYPT] } else { &[&["cut"]] };
    for command in commands {
        let copied = copy(command, recording, &recording.packets).bytes;
        let mut found = reader().check(vec![CaptureInput::from_bytes("copy", copied)], |_| {}).list;
        found.retain(|finding| finding.severity >= Severity::Warning);
        verdicts(command[0], &recording.packets, added(&truth, found));
    }
}

fn accuse_nobody(recording: &Recording, verdicts: Verdicts<'_>) {
    let truth = recording.accusations(file(&recording.packets));
    let mut judge = |command: &[&str], name: &str, packets: &[Packet]| {
        let ran = copy(command, recording, packets);
        let is_empty =
            ["no message matches", "not decrypted", "no TLS"].iter().any(|text| ran.errors.contains(text));
        assert!(ran.status < 2 || is_empty, "{}: {}", recording.name, ran.errors);
        verdicts(&format!("{name}.{}", command[0]), packets, added(&truth, recording.accusations(ran.bytes)));
    };
    judge(&["cut"], "whole", &recording.packets);
    let mut variants = missed_packets::variants(recording);
    for vantage in [Blackout, Requests, SnapLength(96), SnapLength(160)] {
        variants.push((vantage.name(), vantage.packets(recording)));
    }
    variants.push(("whole".to_owned(), recording.packets.clone()));
    for (name, packets) in variants {
        judge(SCRUB, &name, &packets);
        if recording.keys.is_some() {
            judge(DECRYPT, &name, &packets);
        }
    }
}

/// Runs a command on a variant of a recording.
pub fn copy(arguments: &[&str], recording: &Recording, packets: &[Packet]) -> Ran {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("capture"), file(packets)).unwrap();
    fs::write(folder.path().join("key"), "a key that is always the same").unwrap();
    let mut command = kdissect(arguments);
    command.current_dir(&folder).arg("capture");
    if let Some(keys) = &recording.keys {
        fs::write(folder.path().join("keys"), keys).unwrap();
        command.args(["--keylog", "keys"]);
    }
    command.run()
}

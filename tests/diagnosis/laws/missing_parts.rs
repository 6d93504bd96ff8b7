//! What a capture lacks is nobody's error. With a snap length, a late start, dropped packets, or without one of its
//! rotated files, it has no warning or error whose id the whole lacks, and no more errors in a table by names.

use fastrand::Rng;
use kdissect::CaptureInput;
use kdissect::findings::{Finding, Severity};
use serde_json::json;

use super::recording::{Packet, Recording, describe, file};
use super::vantage::{Vantage, seed};
use super::{Verdicts, Violation};
use crate::common::capture_files::{Order, Pcap, pcap};
use crate::common::conversation::Conversation;
use crate::common::program::{Run, kdissect};

#[test]
#[ignore = "takes seconds"]
fn holds_for_a_sample() {
    super::hold(law, super::SAMPLE);
}

#[test]
#[ignore = "slow"]
fn holds_for_all_recordings() {
    super::hold_for_all("missing parts", law, 8);
}

#[test]
fn holds_for_generated_traffic() {
    for number in 0..2 {
        let recording = generated(&mut Rng::with_seed(seed() + number), Departure::Leaves);
        assert_eq!(Vec::from_iter(recording.alarms(&recording.packets).iter().map(describe)), [""; 0]);
        assert_eq!(super::violations(law, &recording), [""; 0]);
    }
}

#[test]
fn no_missing_file_makes_a_member_that_has_left_silent() {
    let recording = generated(&mut Rng::with_seed(seed()), Departure::Leaves);
    let packets = &recording.packets;
    let first_fin = packets.iter().position(|packet| packet.captured.data[FLAGS_AT] & FIN != 0).unwrap();
    // The shortest of these files takes milliseconds, and has only one request of another connection.
    for (before, after) in [(2, 3), (2, 4), (12, 2), (12, 30)] {
        let files = [&packets[..first_fin - before], &packets[first_fin + after..]];
        let found = Vec::from_iter(findings(&recording, &files).iter().map(|finding| finding.kind.id));
        assert!(!found.contains(&"session-expired"), "without {before} and {after} packets");
    }
}

#[test]
fn truncated_heartbeats_are_no_silence() {
    let recording = generated(&mut Rng::with_seed(seed()), Departure::Leaves);
    for length in [20, 24, 30, 36] {
        let mut packets = recording.packets.clone();
        let later = packets.iter_mut().skip(recording.packets.len() / 2);
        for packet in later.filter(|packet| packet.from.port() == 50002) {
            packet.captured.data.truncate(HEADERS + length);
        }
        assert_eq!(Vec::from_iter(recording.alarms(&packets).iter().map(describe)), [""; 0]);
    }
}

#[test]
fn a_member_that_hangs_is_found_in_rotated_files_and_before_a_missing_one() {
    let recording = generated(&mut Rng::with_seed(seed()), Departure::Hangs);
    let packets = &recording.packets;
    let late = packets.len() - 20;
    let rotated = Vec::from_iter(packets.chunks(packets.len() / 5));
    for files in [&rotated[..], &[&packets[..late], &packets[late + 10..]]] {
        assert!(findings(&recording, files).iter().any(|finding| finding.kind.id == "session-expired"));
    }
}

fn law(recording: &Recording, verdicts: Verdicts<'_>) {
    let packets = &recording.packets[..];
    let whole = findings(recording, &[packets]);
    let most_errors = errors_by_name(&[packets]);
    let mut judge = |name: &str, files: &[&[Packet]]| {
        let mut found = findings(recording, files);
        found.retain(|found| {
            found.severity >= Severity::Warning && whole.iter().all(|known| known.kind.id != found.kind.id)
        });
        let new = |found: &Finding| Violation {
            id: found.kind.id.to_owned(),
            text: format!("new {}", describe(found)),
        };
        let mut violations = Vec::from_iter(found.iter().map(new));
        for ((name, errors), most) in NAMES.iter().zip(errors_by_name(files)).zip(most_errors) {
            if errors > most {
                let text = format!("counts {errors} errors instead of {most}");
                violations.push(Violation { id: (*name).to_owned(), text });
            }
        }
        verdicts(name, &files.concat(), violations);
    };
    for vantage in [Vantage::SnapLength(256), Vantage::SnapLength(1500), Vantage::Drops(1)] {
        judge(&vantage.name(), &[&vantage.packets(recording)]);
    }
    let mut random = Rng::with_seed(seed() << 32 | u64::from(crc32c::crc32c(recording.name.as_bytes())));
    let start = random.usize(packets.len() / 5..=packets.len() * 3 / 5);
    let end = start + packets.len() / 8;
    judge(&format!("from-{start}"), &[&packets[start..]]);
    judge(&format!("without-{start}-to-{end}"), &[&packets[..start], &packets[end..]]);
}

fn findings(recording: &Recording, files: &[&[Packet]]) -> Vec<Finding> {
    let input = |(number, packets)| CaptureInput::from_bytes(&format!("part.pcap{number}"), file(packets));
    recording.reader().check(files.iter().copied().enumerate().map(input).collect::<Vec<_>>(), |_| {}).list
}

/// A name of whole messages, and one of their parts.
const NAMES: [&str; 2] = ["client_id", "batch.compression"];

/// The errors in the table by each of the [`NAMES`].
fn errors_by_name(files: &[&[Packet]]) -> [u64; 2] {
    let folder = tempfile::tempdir().unwrap();
    let mut command = kdissect(["stats", "--format", "json", "--by", NAMES[0], "--by", NAMES[1]]);
    for (number, packets) in files.iter().enumerate() {
        let path = folder.path().join(format!("part.pcap{number}"));
        std::fs::write(&path, file(packets)).unwrap();
        command.arg(path);
    }
    let ran = command.run();
    assert!(ran.status < 2, "{}", ran.errors);
    let tables = if ran.bytes.is_empty() { json!({}) } else { ran.json() };
    NAMES.map(|name| {
        let rows = tables["values"][name].as_array().into_iter().flatten();
        rows.map(|row| row["errors"].as_u64().unwrap()).sum()
    })
}

/// The place of the flags of TCP in a generated packet, and one of them.
const FLAGS_AT: usize = 14 + 20 + 13;
const FIN: u8 = 1;
/// The length of the headers of Ethernet, IP and TCP.
const HEADERS: usize = 14 + 20 + 20;

/// How a member stops.
#[derive(Clone, Copy, PartialEq)]
enum Departure {
    Leaves,
    Hangs,
}

/// A producer writes once a second. Two members send heartbeats, until one of them stops.
fn generated(random: &mut Rng, departure: Departure) -> Recording {
    const MEMBERS: [(u16, &str); 2] = [(50001, "kiln-1"), (50002, "kiln-2")];
    let mut talk = Conversation::default();
    let member = |name: &str| json!({"groupId": name, "memberId": name, "generationId": 1});
    for client @ (_, name) in MEMBERS {
        let request = json!({"groupId": name, "memberId": name, "sessionTimeoutMs": 6000,
            "protocolType": "kiln", "protocols": [{"name": "turns"}]});
        let response =
            json!({"memberId": name, "generationId": 1, "protocolName": "turns", "leader": "oven"});
        talk.exchange(client, ("JoinGroup", 5), request, response);
    }
    let last = random.i64(8..16);
    for second in 0..40 {
        let [stopping, staying] = MEMBERS;
        if second < last {
            talk.exchange(stopping, ("Heartbeat", 3), member(stopping.1), json!({}));
        } else if second == last && departure == Departure::Leaves {
            let request = json!({"groupId": stopping.1, "memberId": stopping.1});
            talk.exchange(stopping, ("LeaveGroup", 1), request, json!({}));
            talk.close(stopping.0);
        }
        talk.exchange(staying, ("Heartbeat", 3), member(staying.1), json!({}));
        let record =
            json!({"timestamp": 1_700_000_000_000 + talk.now, "value": "v".repeat(random.usize(..3000))});
        let topics = json!([{"name": "orders", "partitionData": [{"records": [{"records": [record]}]}]}]);
        let answers = json!([{"name": "orders", "partitionResponses": [{"baseOffset": second}]}]);
        let request = json!({"acks": -1, "timeoutMs": 30_000, "topicData": topics});
        talk.exchange((50003, "potter"), ("Produce", 9), request, json!({"responses": answers}));
        talk.now += 1000;
    }
    let ethernet = [&[0; 12][..], &[8, 0]].concat();
    for packet in &mut talk.packets {
        packet.data = [&ethernet[..], &packet.data].concat();
        packet.original_length += 14;
    }
    let saved = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&saved, pcap(&talk.packets, Order::Little, Pcap::Microseconds, 1)).unwrap();
    Recording::read("generated".to_owned(), saved.path())
}

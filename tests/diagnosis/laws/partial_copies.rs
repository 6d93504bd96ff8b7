//! A copy by `cut --messages` or `scrub --messages` lacks only what was left out. It has no warning or error of a kind
//! that its original lacks, and a copy of all messages has all those of its original.

use std::{fs, io};

use fastrand::Rng;
use kdissect::CaptureInput;
use kdissect::capture::file::PacketWriter;
use kdissect::capture::{ConnectionGap, Gap, GapKind, Layers, Message, PacketReader, Sink, Time, TopicNames};
use kdissect::findings::{Finding, Severity};

use super::recording::{Packet, Recording, SECOND, file, input, reader};
use super::scrubbing::copy;
use super::vantage::Vantage::Drops;
use super::{Verdicts, added};
use crate::common::conversation::{Conversation, file_of, produce, produced};
use crate::common::program::{Run, kdissect};
use crate::common::{samples, seed};

const CUT: &[&str] = &["cut", "--messages"];
const SCRUB: &[&str] = &["scrub", "--messages", "--key", "key"];
/// Findings that are true, each with one that says more about the same event if it has all evidence.
const STAND_INS: [(&str, &str); 3] = [
    ("replica-behind", "broker-down"),
    ("broker-unreachable", "broker-down"),
    ("log-truncated", "topic-recreated"),
];

#[test]
#[ignore = "takes seconds"]
fn holds_for_a_sample() {
    super::hold(law, "lost/offset_reset.kafkajs,slow/broker_crashed.kafkajs");
}

#[test]
#[ignore = "slow"]
fn holds_for_all_recordings() {
    super::hold_for_all("partial copies", law, 8);
}

#[test]
#[ignore = "takes seconds"]
fn a_period_keeps_the_findings_in_it() {
    let input = samples().join("walkthroughs/unclean_election.pcap.zst");
    for command in ["cut", "scrub"] {
        for (from, to, has_loss) in [("10s", "35s", true), ("0s", "15s", false)] {
            let copied =
                kdissect([command, "--messages", "--from", from, "--to", to]).arg(&input).run().bytes;
            assert_eq!(has(&check(&[&copied]), "log-truncated"), has_loss, "{command} from {from}");
            let listed = kdissect(["list", "-"]).run_with(&copied);
            assert!(listed.status == 0 && listed.errors.contains("partial copy"), "{}", listed.errors);
            assert!(!listed.errors.contains("missed"), "{}", listed.errors);
        }
    }
}

#[test]
fn a_connection_whose_responses_are_omitted_has_not_failed() {
    let recording = Recording::selected("connecting/sasl_missing.librdkafka").next().unwrap();
    let copied = copy(&[CUT, &["--api", "Metadata"]].concat(), &recording, &recording.packets).bytes;
    assert!(!copied.is_empty() && !has(&check(&[&copied]), "reconnect-loop"));
}

#[test]
fn ports_that_are_reused_without_a_handshake_lose_no_message() {
    let mut packets = Vec::new();
    for (start, shift) in [(0, 0), (900_000, 0x60)] {
        let mut talk = Conversation::default();
        talk.now = start;
        talk.connect(40_000);
        for id in 0..4 {
            talk.send(40_000, &produce(id, -1, &["v"]));
            talk.answer(40_000, &produced(id, &[0]));
        }
        for mut packet in talk.packets.drain(3..) {
            // The first bytes of the sequence and acknowledgment numbers.
            [24, 28].into_iter().for_each(|at| packet.data[at] += shift);
            packets.push(packet);
        }
    }
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("in"), file_of(&packets)).unwrap();
    let sizes =
        |capture: &[u8]| kdissect(["list", "--fields", "connection,size", "-"]).run_with(capture).ok();
    for command in [CUT, SCRUB] {
        let copied = kdissect(command).arg("in").current_dir(&folder).run().bytes;
        assert_eq!(sizes(&copied), sizes(&file_of(&packets)), "{command:?}");
    }
}

#[test]
fn a_copy_that_omits_nothing_is_not_partial() {
    let recording = Recording::selected("lost/offset_reset.kafkajs").next().unwrap();
    let copied = copy(&[CUT, &["--where", "size > 0"]].concat(), &recording, &recording.packets).bytes;
    assert!(!kdissect(["list", "-"]).run_with(&copied).errors.contains("partial copy"));
}

#[test]
#[ignore = "takes seconds"]
fn omissions_stay_with_their_connections() {
    let recording = Recording::selected("stuck/crash_loop.librdkafka").next().unwrap();
    let whole = file(&recording.packets);
    let truth = alarms(&[&whole]);
    assert!(!truth.is_empty());
    // Files that are years apart would have a gap between them.
    let [start, _] = recording.times();
    let mut talk = Conversation::default();
    talk.now = start / 1_000_000 - 1_700_000_000_000;
    talk.connect(40_000);
    for id in 0..3 {
        talk.send(40_000, &produce(id, -1, &["v"]));
        talk.answer(40_000, &produced(id, &[0]));
    }
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("in"), talk.file()).unwrap();
    let part = kdissect(CUT).args(["--message", "3", "in"]).current_dir(&folder).run().bytes;
    // This is what mergecap makes of the comment of version 2.0, whose packets had only made-up acknowledgments.
    let old_comment =
        "kdissect: this is a partial copy, with only selected messages\nFile created by merging:";
    let mut tls = Recording::selected("kafkajs_tls").next().unwrap();
    let shift = start - tls.times()[0];
    tls.packets.iter_mut().for_each(|packet| packet.captured.time += shift);
    let made_up = copy(&["decrypt", "--plain"], &tls, &tls.packets).bytes;
    for (part, comment) in [(&part, "another comment"), (&made_up, old_comment)] {
        let merged = merged(&[part, &whole], comment);
        assert!(kdissect(["list", "-"]).run_with(&merged).errors.contains("partial copy"), "{comment}");
        assert!(added(&alarms(&[&merged]), alarms(&[&whole])).is_empty(), "{comment}");
        assert!(added(&alarms(&[part, &whole]), alarms(&[&whole])).is_empty(), "{comment}");
    }
    assert!(
        !kdissect(["list", "-"]).run_with(&merged(&[&whole], old_comment)).errors.contains("partial copy")
    );
}

#[test]
fn marks_that_are_removed_or_shifted_leave_no_part_of_a_copy_certain() {
    const COMMENT: &str = "kdissect: a partial copy; TCP options mark where messages are omitted";
    // The broker answers the second client all the time, and the first one after 9 s.
    let mut talk = Conversation::default();
    [40_000, 40_001].into_iter().for_each(|port| talk.connect(port));
    for id in 0..40 {
        if id < 2 {
            talk.send(40_000, &produce(id, -1, &["v"]));
        }
        if id % 30 == 0 {
            talk.answer(40_000, &produced(id / 30, &[0]));
        }
        talk.send(40_001, &produce(id, -1, &["v"]));
        talk.answer(40_001, &produced(id, &[0]));
        talk.now += 300;
    }
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("in"), talk.file()).unwrap();
    let part = kdissect(CUT).args(["--connection", "1", "in"]).current_dir(&folder).run().bytes;
    let own_gaps = |capture: &[u8]| {
        let mut gaps = OwnOmissions(0);
        reader().read_bytes("copy", capture, &mut gaps).unwrap();
        gaps.0
    };
    assert_eq!([own_gaps(&part), own_gaps(&merged(&[&part], COMMENT))], [0, 0]);
    let filtered = rewritten(&[&part], COMMENT, |time, has_data| if has_data { time } else { None });
    let shifted = rewritten(&[&part], COMMENT, |time, _| Some(Time(time?.0 + 20 * SECOND)));
    for copy in [filtered, shifted] {
        assert!(own_gaps(&copy) > 0 && !has(&check(&[&copy]), "broker-frozen"));
    }
}

/// Counts the connections in which messages can be missing at any time.
struct OwnOmissions(u64);

impl Sink for OwnOmissions {
    fn message(&mut self, _: &mut Message<'_>, _: &TopicNames) -> io::Result<()> {
        Ok(())
    }

    fn see_gap(&mut self, gap: &Gap) {
        let is_anywhere =
            |gap: &ConnectionGap| gap.kind == GapKind::Omitted && gap.period.end == Time(i64::MAX);
        self.0 += u64::from(matches!(gap, Gap::Connection(gap) if is_anywhere(gap)));
    }
}

#[test]
fn a_capture_that_ends_before_the_one_it_is_merged_with_expires_no_session() {
    let recording = Recording::selected("healthy/idle.librdkafka").next().unwrap();
    let first_half = &recording.packets[..recording.packets.len() / 2];
    let mut other = Conversation::default();
    other.now = recording.times()[0] / 1_000_000 - 1_700_000_000_000;
    other.connect(40_000);
    for id in 0..200 {
        other.send(40_000, &produce(id, -1, &["v"]));
        other.answer(40_000, &produced(id, &[0]));
        other.now += 1000;
    }
    assert!(!has(&check(&[&merged(&[&file(first_half), &other.file()], "")]), "session-expired"));
}

/// The packets of captures in the order of time, with one comment on the file.
fn merged(captures: &[&[u8]], comment: &str) -> Vec<u8> {
    rewritten(captures, comment, |time, _| time)
}

/// The same with other times. A packet that gets none is left out.
fn rewritten(captures: &[&[u8]], comment: &str, new_time: fn(Option<Time>, bool) -> Option<Time>) -> Vec<u8> {
    let mut packets = Vec::new();
    for capture in captures {
        let mut reader = PacketReader::new(*capture);
        while let Some(packet) = reader.next_packet().transpose().unwrap() {
            let has_data = Layers::new().segment(&packet).unwrap().is_some_and(|segment| segment.length > 0);
            if let Some(time) = new_time(packet.time, has_data) {
                packets.push((Some(time), packet.link_type, packet.data.to_vec()));
            }
        }
    }
    packets.sort_by_key(|(time, ..)| *time);
    let mut writer = PacketWriter::new(Vec::new());
    writer.comment_on_capture(&[comment.into()]);
    for (time, link_type, data) in packets {
        let original_length = data.len() as u32;
        writer
            .packet(&kdissect::capture::Packet { number: 0, time, link_type, data: &data, original_length })
            .unwrap();
    }
    writer.finish().unwrap()
}

fn law(recording: &Recording, verdicts: Verdicts<'_>) {
    let mut random = Rng::with_seed(seed());
    let whole = &recording.packets[..];
    let copied = copy(CUT, recording, whole);
    if !copied.bytes.is_empty() && !copied.errors.contains("not decrypted") && recording.keys.is_none() {
        let mut truth = recording.alarms(whole);
        // The copy has only stand-ins for the bytes that are not Kafka.
        truth.retain(|alarm| !alarm.evidence.messages.is_empty());
        verdicts("only_in_original", whole, added(&check(&[&copied.bytes]), truth));
    }
    let mut judge = |name: &str, command: &[&str], filter: &[&str], packets: &[Packet]| {
        let mut truth = recording.reader().check(input(packets), |_| {}).list;
        // A finding can be rated higher without the traffic that excuses it.
        truth.iter_mut().for_each(|finding| finding.severity = Severity::Error);
        let copied = copy(&[command, filter].concat(), recording, packets).bytes;
        let mut violations = added(&truth, alarms(&[&copied]));
        violations.retain(|new| !STAND_INS.iter().any(|(id, better)| new.id == *id && has(&truth, better)));
        verdicts(name, packets, violations);
    };
    judge("late_start", CUT, &[], &whole[random.usize(..whole.len() / 2)..]);
    judge("drops", CUT, &[], &Drops(5).packets(recording));
    let [start, end] = recording.times();
    let [from, to] = [1, 2].map(|third| format!("{}ms", (end - start) * third / 3 * 1000 / SECOND));
    judge("period", SCRUB, &["--from", &from, "--to", &to], whole);
    let apis = ["Fetch", "Produce", "Metadata,Heartbeat", "JoinGroup,SyncGroup,Fetch", "OffsetCommit,Fetch"];
    judge("api", CUT, &["--api", random.choice(apis).unwrap()], whole);
    let numbers = Vec::from_iter((0..100).map(|_| random.u32(1..300).to_string())).join(",");
    judge("some", CUT, &["--message", &numbers], whole);
}

fn check(captures: &[&[u8]]) -> Vec<Finding> {
    let inputs = captures.iter().map(|bytes| CaptureInput::from_bytes("copy", bytes.to_vec()));
    reader().check(inputs.collect(), |_| {}).list
}

fn alarms(captures: &[&[u8]]) -> Vec<Finding> {
    let mut findings = check(captures);
    findings.retain(|finding| finding.severity >= Severity::Warning);
    findings
}

fn has(findings: &[Finding], id: &str) -> bool {
    findings.iter().any(|finding| finding.kind.id == id)
}

//! A packet that was recorded twice is no retransmission: a recording that is merged with a delayed copy of itself has no
//! other warnings than before.

use kdissect::findings::Finding;

use super::recording::{Recording, SECOND};
use super::{Verdicts, added};
use crate::common::capture_files::Captured;
use crate::common::conversation::{Conversation, file_of, produce, produced};
use crate::common::program::{Run, kdissect};

const MILLISECOND: i64 = SECOND / 1000;

#[test]
#[ignore = "takes seconds"]
fn holds_for_a_sample() {
    super::hold(law, "healthy/catching_up.librdkafka,slow/broker_crashed.kafkajs,java_transactions");
}

#[test]
#[ignore = "slow"]
fn holds_for_all_recordings() {
    super::hold_for_all("merged ends", law, 8);
}

#[test]
fn only_real_retransmissions_count() {
    for (has_ids, is_lossy, is_reported) in [(true, true, true), (true, false, false), (false, false, false)]
    {
        for delay in [20, 700] {
            let mut packets = traffic(has_ids, is_lossy);
            packets.extend(Vec::from_iter(packets.iter().map(|packet| later(packet, delay))));
            packets.sort_by_key(|packet| packet.time);
            let report = kdissect(["check", "-"]).run_with(&file_of(&packets)).ok();
            assert_eq!(report.contains("packet-loss"), is_reported, "{has_ids}, {delay} ms: {report}");
            assert_eq!(report.contains("retransmitted 20 TCP segments"), is_reported, "{report}");
        }
    }
}

/// Sixty exchanges without TCP timestamps. If they are lossy, each third request is sent again.
fn traffic(has_ids: bool, is_lossy: bool) -> Vec<Captured> {
    let mut talk = Conversation::default();
    talk.connect(40_000);
    for id in 0..60 {
        talk.now += 100;
        talk.send(40_000, &produce(id, -1, &["v"]));
        if is_lossy && id % 3 == 0 {
            talk.now += 200;
            talk.packets.push(later(talk.packets.last().unwrap(), 200));
        }
        talk.answer(40_000, &produced(id, &[0]));
    }
    for (packet, number) in talk.packets.iter_mut().zip(1_u16..) {
        packet.data[4..6].copy_from_slice(&if has_ids { number } else { 0 }.to_be_bytes());
    }
    talk.packets
}

fn later(packet: &Captured, milliseconds: i64) -> Captured {
    Captured { time: packet.time + milliseconds * MILLISECOND, ..packet.clone() }
}

fn law(recording: &Recording, verdicts: Verdicts<'_>) {
    let truth = recording.alarms(&recording.packets);
    for delay in [1, 20, 900] {
        let mut copies = recording.packets.clone();
        copies.iter_mut().for_each(|packet| packet.captured = later(&packet.captured, delay));
        let mut packets = [recording.packets.clone(), copies].concat();
        packets.sort_by_key(|packet| packet.captured.time);
        let found = recording.alarms(&packets);
        let attempts = |findings: &[Finding]| {
            let failures = findings.iter().filter(|finding| finding.kind.id == "broker-down");
            failures.map(|finding| finding.evidence.count).sum::<u64>()
        };
        assert_eq!(attempts(&found), attempts(&truth), "{} after {delay} ms", recording.name);
        verdicts(&format!("delayed_{delay}"), &packets, added(&truth, found));
    }
}

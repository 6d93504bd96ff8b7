//! People start a capture after the trouble has begun. The cause of an incident stays first then, and healthy traffic
//! gains no warning.

use std::time::UNIX_EPOCH;

use kdissect::findings::{Finding, Severity};

use super::recording::{Packet, Recording, SECOND, input};
use super::{Verdicts, Violation, added};

/// The time from the first evidence of the cause to the start of the capture, and the least that is left of it.
const DELAY: i64 = 5 * SECOND;
const REST: i64 = 10 * SECOND;

/// The incidents whose cause is lost, each with the evidence that is gone.
const MISSES: [(&str, &str); 17] = [
    ("connecting/advertised_localhost.aiokafka", "all messages; only refused connections are left"),
    ("connecting/advertised_refused.aiokafka", "the Metadata response with the address"),
    ("connecting/advertised_unanswered.kafka-python", "the Metadata response with the address"),
    ("habits/handler_delays_heartbeats.kafkajs", "the JoinGroup request with the session timeout"),
    ("habits/handler_hangs.librdkafka", "all commits"),
    ("habits/long_heartbeat_interval.kafka-python", "the JoinGroup request with the session timeout"),
    (
        "habits/pattern_matches_temporary_topics.librdkafka",
        "the first deleted topic; the storm is first then",
    ),
    ("habits/pauses_consumer_protocol.java", "all pauses but one"),
    ("habits/release_subscribes_twice.librdkafka", "the fetches of the dropped topic"),
    ("habits/second_subscribe.java", "the fetches of the dropped topic"),
    ("habits/second_subscribe_consumer_protocol.librdkafka", "the fetches of the dropped topic"),
    ("habits/worker_dies.java", "all commits"),
    ("silent/never_resumed.librdkafka", "the fetches of the partition before its pause"),
    ("slow/broker_fenced.aiokafka", "the requests that wait at the frozen broker"),
    ("slow/broker_fenced.librdkafka", "the requests that wait at the frozen broker"),
    ("stuck/idle_members.aiokafka", "the assignment"),
    ("stuck/idle_members.kafka-python", "the assignment"),
];

#[test]
fn holds_for_a_sample() {
    super::hold(law, "healthy/idle.librdkafka,stuck/open_transaction.kafkajs,stuck/idle_members.aiokafka");
}

#[test]
#[ignore = "slow"]
fn holds_for_all_recordings() {
    super::hold_for_all("late start", law, 4);
}

fn law(recording: &Recording, verdicts: Verdicts<'_>) {
    // The samples and the recordings for statistics stage no incident.
    if recording.keys.is_some()
        || ["captures/", "truth/", "encrypted/"].iter().any(|group| recording.name.starts_with(group))
    {
        return;
    }
    let from = |time: i64| {
        &recording.packets[recording.packets.partition_point(|packet| packet.captured.time < time)..]
    };
    if recording.name.contains("healthy") {
        let [start, end] = recording.times();
        for quarters in 1..4 {
            let packets = from(start + (end - start) / 4 * quarters);
            verdicts(&format!("after-{quarters}-quarters"), packets, added(&[], recording.alarms(packets)));
        }
        return;
    }
    let Some(cause) = first_finding(recording, &recording.packets) else { return };
    let Some((first, last)) = cause.evidence.period() else { return };
    let [first, last] = [first, last].map(|time| time.duration_since(UNIX_EPOCH).unwrap().as_nanos() as i64);
    if last - first < DELAY + REST {
        return;
    }
    let packets = from(first + DELAY);
    let is_found = first_finding(recording, packets).is_some_and(|found| {
        found.kind.id == cause.kind.id && found.severity >= cause.severity.min(Severity::Warning)
    });
    println!("{}: {}", recording.name, if is_found { "found" } else { "missed" });
    let text = match MISSES.iter().find(|(name, _)| *name == recording.name) {
        None if !is_found => "no longer the first finding".to_owned(),
        Some((_, evidence)) if is_found => format!("found without {evidence}; remove it from the misses"),
        _ => return,
    };
    verdicts("late", packets, vec![Violation { id: cause.kind.id.to_owned(), text }]);
}

fn first_finding(recording: &Recording, packets: &[Packet]) -> Option<Finding> {
    recording.reader().check(input(packets), |_| {}).list.into_iter().next()
}

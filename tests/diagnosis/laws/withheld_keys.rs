//! Keys only add detail. With those of some or all connections withheld, from the start or from midstream:
//!
//! - Each connection has the same client and the same broker.
//! - There is no new kind of warning or error.
//! - A broker's outage is still the first finding, and still only one.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use kdissect::Reader;
use kdissect::findings::{Finding, Severity};
use kdissect::statistics::{Table, TableKind};

use super::recording::{Packet, Recording, SECOND, describe, input, reader};
use super::{Verdicts, Violation};

const OUTAGES: [&str; 4] = ["broker-down", "broker-frozen", "broker-unreachable", "black-hole"];

// There is no sample: without optimization, the search for withheld secrets takes seconds in any recording.
#[test]
#[ignore = "slow"]
fn holds_for_all_recordings() {
    super::hold_for_all("withheld keys", law, 4);
}

fn law(recording: &Recording, verdicts: Verdicts<'_>) {
    let Some(keys) = &recording.keys else { return };
    let keys = String::from_utf8_lossy(keys);
    let truth = recording.alarms(&recording.packets);
    let true_ends = ends(recording.reader(), &recording.packets);
    let [first, last] = recording.times();
    let late = first + ((last - first) / 3).min(7 * SECOND);
    for (start, since) in [("whole", first), ("midstream", late)] {
        let packets =
            &recording.packets[recording.packets.partition_point(|packet| packet.captured.time < since)..];
        // Sessions are chosen by the last digit of their client random.
        for (share, digits) in
            [("no_log", None), ("empty_log", Some("")), ("low", Some("01234567")), ("high", Some("89abcdef"))]
        {
            let reader = || match digits {
                Some(digits) => reader().key_log("keys", std::io::Cursor::new(some_sessions(&keys, digits))),
                None => reader(),
            };
            let mut violations = compare(&truth, &reader().check(input(packets), |_| {}).list);
            for [client, broker] in ends(reader(), packets) {
                if true_ends.contains(&[broker, client]) {
                    violations
                        .push(Violation { id: "sides".to_owned(), text: format!("{client} is the broker") });
                }
            }
            verdicts(&format!("{start}_{share}"), packets, violations);
        }
    }
}

fn some_sessions(keys: &str, digits: &str) -> String {
    let is_kept = |random: &str| random.ends_with(|last: char| digits.contains(last.to_ascii_lowercase()));
    keys.split_inclusive('\n').filter(|line| line.split(' ').nth(1).is_some_and(is_kept)).collect()
}

fn ends(reader: Reader<'static>, packets: &[Packet]) -> BTreeSet<[SocketAddr; 2]> {
    let mut statistics = reader.statistics(&[TableKind::Connection], usize::MAX);
    reader.read(input(packets), &mut statistics).unwrap();
    let Table::Connections(rows) = statistics.finish().remove(0) else { panic!("another table") };
    assert!(!rows.is_empty());
    rows.iter().filter_map(|row| row.counts.ends).collect()
}

/// `truth` has the warnings and errors with all keys.
fn compare(truth: &[Finding], found: &[Finding]) -> Vec<Violation> {
    let is_alarm = |finding: &&Finding| finding.severity >= Severity::Warning;
    let is_outage = |finding: &&Finding| OUTAGES.contains(&finding.kind.id);
    let violation = |finding: &Finding, text| Violation { id: finding.kind.id.to_owned(), text };
    let is_new = |finding: &&Finding| truth.iter().all(|known| known.kind.id != finding.kind.id);
    let new = found.iter().filter(is_alarm).filter(is_new);
    let mut violations =
        Vec::from_iter(new.map(|finding| violation(finding, format!("new {}", describe(finding)))));
    if let Some(cause) = truth.first().filter(is_outage) {
        let is_first = found
            .first()
            .filter(is_alarm)
            .is_some_and(|first| first.kind.id == cause.kind.id && first.subject == cause.subject);
        if !is_first || found.iter().filter(is_outage).count() > 1 {
            violations
                .push(violation(cause, format!("became {:?}", Vec::from_iter(found.iter().map(describe)))));
        }
    }
    violations
}

//! Less evidence never accuses. With drops of 1 and 5 %, a blackout, a snap length, one direction, only one
//! broker or all but one:
//!
//! - For each warning or error, the whole recording has one with the same id and subject that is at least as severe.
//!   A client whose id was not captured is the same as any at its address, and an outage is about each of
//!   its listeners.
//! - The warnings and errors with one id do not count more occurrences than those of the whole recording.
//! - No total of messages, errors, records, commits, members, transactions or failed connections is higher.
//!
//! Missed packets also add no accusation of a sender and no `records-skipped`, even if only the last packet of each
//! message is left.

use std::collections::BTreeMap;

use kdissect::findings::{Fact, Finding, Subject};
use kdissect::statistics::{Row, Table, TableKind};

use super::recording::{Packet, Recording, describe, file, input};
use super::vantage::Vantage::{
    self, Blackout, Drops, OneBroker, OtherBrokers, Requests, Responses, SnapLength,
};
use super::{Verdicts, Violation, added, exceptions, missed_packets};

pub const VANTAGES: [Vantage; 9] = [
    Drops(1),
    Drops(5),
    Blackout,
    SnapLength(128),
    SnapLength(256),
    Requests,
    Responses,
    OneBroker,
    OtherBrokers,
];

#[test]
#[ignore = "takes seconds"]
fn holds_for_a_sample() {
    super::hold(law, super::SAMPLE);
}

#[test]
#[ignore = "slow"]
fn holds_for_all_recordings() {
    super::hold_for_all("less evidence", law, 8);
}

#[test]
fn missed_packets_accuse_nobody_in_a_sample() {
    super::hold(accuse_nobody, "kafkajs_codecs,java_mutual_tls");
}

#[test]
#[ignore = "slow"]
fn missed_packets_accuse_nobody_in_any_recording() {
    super::hold_for_all("missed packets", accuse_nobody, 24);
}

#[test]
fn a_consumer_that_joins_during_a_blackout_skips_nothing() {
    let recording = Recording::selected("healthy/scale_up.kafkajs").next().unwrap();
    let found = recording.accusations(file(&Blackout.packets(&recording)));
    assert!(found.is_empty(), "{found:?}");
}

fn accuse_nobody(recording: &Recording, verdicts: Verdicts<'_>) {
    let truth = recording.accusations(file(&recording.packets));
    for (name, packets) in missed_packets::variants(recording) {
        verdicts(&name, &packets, added(&truth, recording.accusations(file(&packets))));
    }
}

fn law(recording: &Recording, verdicts: Verdicts<'_>) {
    let truth = recording.alarms(&recording.packets);
    let true_counts = counts(recording, &recording.packets, &truth);
    for vantage in VANTAGES.into_iter().filter(|vantage| vantage.applies_to(recording)) {
        let packets = vantage.packets(recording);
        let (confirmed, untrue): (Vec<_>, Vec<_>) = recording
            .alarms(&packets)
            .into_iter()
            .partition(|found| truth.iter().any(|known| confirms(known, found)));
        let mut violations: Vec<_> = untrue
            .iter()
            .map(|found| Violation { id: found.kind.id.to_owned(), text: format!("new {}", describe(found)) })
            .collect();
        for (id, count) in counts(recording, &packets, &confirmed) {
            let most = true_counts.get(id).copied().unwrap_or(0);
            if count > most {
                violations
                    .push(Violation { id: id.to_owned(), text: format!("counts {count} instead of {most}") });
            }
        }
        exceptions::apply(&recording.name, vantage, &mut violations);
        verdicts(&vantage.name(), &packets, violations);
    }
}

fn confirms(known: &Finding, found: &Finding) -> bool {
    let is_same = match (&known.subject, &found.subject) {
        (Subject::Client { address, .. }, Subject::Client { id: None, address: unnamed }) => {
            address == unnamed
        }
        (_, Subject::Broker(listener)) if has_listener(known, listener) => true,
        (known, found) => known == found,
    };
    is_same && known.kind.id == found.kind.id && known.severity >= found.severity
}

fn has_listener(outage: &Finding, listener: &str) -> bool {
    outage
        .facts
        .iter()
        .any(|fact| matches!(fact, ("listeners", Fact::List(all)) if all.contains(&listener.into())))
}

/// The totals of the statistics by name, and the occurrences of findings by id.
fn counts(recording: &Recording, packets: &[Packet], findings: &[Finding]) -> BTreeMap<&'static str, u64> {
    let reader = recording.reader();
    let kinds =
        [TableKind::Api, TableKind::Broker, TableKind::Topic, TableKind::Group, TableKind::TransactionalId];
    let mut statistics = reader.statistics(&kinds, usize::MAX);
    reader.read(input(packets), &mut statistics).unwrap();
    let mut counts: BTreeMap<_, _> = statistics.finish().iter().flat_map(totals).collect();
    for finding in findings {
        *counts.entry(finding.kind.id).or_default() += finding.evidence.count;
    }
    counts
}

fn totals(table: &Table) -> Vec<(&'static str, u64)> {
    fn sum<K, C>(rows: &[Row<K, C>], count: impl Fn(&C) -> u64) -> u64 {
        rows.iter().map(|row| count(&row.counts)).sum()
    }
    match table {
        Table::Apis(rows) => vec![
            ("api.requests", sum(rows, |api| api.requests)),
            ("api.responses", sum(rows, |api| api.responses)),
            ("api.errors", sum(rows, |api| api.errors)),
        ],
        Table::Topics(rows) => vec![
            ("topic.produced", sum(rows, |topic| topic.produced.records)),
            ("topic.fetched", sum(rows, |topic| topic.fetched.records)),
            ("topic.errors", sum(rows, |topic| topic.errors)),
        ],
        Table::Groups(rows) => vec![
            ("group.members", sum(rows, |group| group.members)),
            ("group.commits", sum(rows, |group| group.commits)),
            ("group.errors", sum(rows, |group| group.errors)),
        ],
        Table::TransactionalIds(rows) => vec![
            ("transaction.committed", sum(rows, |id| id.committed)),
            ("transaction.aborted", sum(rows, |id| id.aborted)),
            ("transaction.errors", sum(rows, |id| id.errors)),
        ],
        Table::FailedConnections(rows) => vec![("connection.failed", sum(rows, |count| *count))],
        _ => Vec::new(),
    }
}

//! The first finding of `kdissect check` names the cause of each incident in `tests/kafka/incidents`, and healthy
//! workloads have no warning. The same holds if the capture begins midstream.
//!
//! `cargo test` tries one incident for each finding, and `cargo test -- --ignored` all of them.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::path::PathBuf;

use regex::bytes::RegexBuilder;
use serde::Deserialize;
use serde_json::Value as Json;

use crate::common::program::{Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};

const MANIFEST: &str = include_str!("../kafka/incidents/manifest.json");
const CAPTURES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/kafka/incidents/captures");

/// Returns the name of an incident for each id of a finding that comes first in any.
pub fn sample() -> BTreeMap<String, String> {
    serde_json::from_str(include_str!("../kafka/incidents/sample.json")).unwrap()
}

fn names_the_cause_of_one_incident_for_each_finding(sweep: &Sweep) {
    let labels = labels();
    for (id, name) in sweep.of(sample()) {
        let first = &super::checked::report(&path(&name))["findings"][0];
        assert_eq!(first["id"], id, "{name}");
        assert_eq!(states(first, &labels[&name].facts_of_the_whole()), Ok(()), "{name}");
    }
}
sweep_tests!(
    #[ignore = "takes seconds"]
    names_the_cause_of_one_incident_for_each_finding,
    one_in = 6
);

#[test]
#[ignore = "slow"]
fn the_sample_has_each_finding_that_names_a_cause() {
    let mut ids = BTreeSet::new();
    for (name, _) in labels().iter().filter(|(_, label)| !label.facts.is_empty()) {
        let report = super::checked::report(&path(name));
        ids.insert(report["findings"][0]["id"].as_str().unwrap().to_owned());
    }
    assert_eq!(ids, sample().into_keys().collect(), "update tests/kafka/incidents/sample.json");
}

#[test]
fn the_packets_of_a_real_producer_show_its_linger() {
    let first = &super::checked::report(&path("silent/long_linger.java"))["findings"][0];
    assert_eq!(first["action"], "Reduce linger.ms.");
}

#[test]
#[ignore = "slow"]
fn dropped_packets_are_part_of_an_outage_unless_the_broker_was_killed_later() {
    let has_black_hole = |name| {
        let report = super::checked::report(&path(name));
        report["findings"].as_array().unwrap().iter().any(|finding| finding["id"] == "black-hole")
    };
    assert!(!has_black_hole("further/leader_port_blocked.librdkafka"));
    assert!(has_black_hole("further/unclean_election.librdkafka"));
}

#[test]
#[ignore = "takes seconds"]
fn a_sample_of_healthy_workloads_has_no_warning() {
    for name in ["healthy/idle.aiokafka", "healthy/rolling_restart.kafkajs", "healthy/transactions.java"] {
        judge(name, |findings, _| is_healthy(findings));
    }
}

#[test]
#[ignore = "slow"]
fn names_why_clients_cannot_connect() {
    judge("connecting/", names_the_cause);
}

#[test]
#[ignore = "slow"]
fn names_why_requests_are_slow() {
    judge("slow/", names_the_cause);
}

#[test]
#[ignore = "slow"]
fn names_why_clients_are_stuck() {
    judge("stuck/", names_the_cause);
}

#[test]
#[ignore = "slow"]
fn names_why_records_are_lost_or_doubled() {
    judge("lost/", names_the_cause);
}

#[test]
#[ignore = "slow"]
fn names_the_causes_of_publicly_reported_incidents() {
    judge("reported/", names_the_cause);
}

#[test]
#[ignore = "slow"]
fn names_the_causes_of_further_incidents() {
    judge("further/", fits_the_label);
}

#[test]
#[ignore = "slow"]
fn names_the_outages_of_encrypted_brokers() {
    judge("encrypted/", fits_the_label);
}

#[test]
#[ignore = "slow"]
fn the_lost_records_are_those_that_real_producers_missed_afterwards() {
    let labels: BTreeMap<String, Json> = serde_json::from_str(MANIFEST).unwrap();
    for name in ["isolated_leader", "unclean_election", "healthy_maintenance"] {
        let name = format!("further/{name}.librdkafka");
        let tables = kdissect(["stats", "--by", "leader", "--format", "json"]).arg(path(&name)).run().json();
        let rows = tables["leaders"].as_array().unwrap().iter();
        let lost: u64 = rows.map(|row| row["lost"]["offsets"].as_u64().unwrap()).sum();
        assert_eq!(labels[&name]["records"]["lost"], lost, "{name}");
    }
}

/// These can be on purpose, so info counts.
#[test]
#[ignore = "slow"]
fn names_the_cause_when_every_request_succeeds() {
    let wrong =
        wrong_results("silent/", |findings, facts| states(findings.first().ok_or("no finding")?, facts));
    let missed = Vec::from_iter(wrong.iter().map(|line| line.split(':').next().unwrap()));
    let known = [
        // With a client id of its own, KafkaJS cannot be recognized, so the advice has Java's name for the setting.
        "silent/new_group_at_end.kafkajs, whole",
        "silent/new_group_at_end.kafkajs, midstream",
        // From midstream its library is unknown, and the pause can be that of the application.
        "silent/queue_backoff.librdkafka, midstream",
    ];
    assert_eq!(missed, known, "{}", wrong.join("\n"));
}

#[test]
#[ignore = "slow"]
fn the_ledger_has_the_records_that_real_consumers_counted() {
    let labels: BTreeMap<String, Json> = serde_json::from_str(MANIFEST).unwrap();
    let mut different = Vec::new();
    for (name, label) in labels.iter().filter(|(name, _)| name.starts_with("silent/")) {
        let tables =
            kdissect(["stats", "--by", "ledger", "--format", "json", "-"]).run_with(&capture(name)).json();
        for (group, counts) in label["reported"]["groups"].as_object().unwrap() {
            let rows = tables["ledger"]
                .as_array()
                .unwrap()
                .iter()
                .filter(|row| row["reader"] == format!("group {group}"));
            let sum = |key: &str| rows.clone().map(|row| row[key].as_i64().unwrap()).sum::<i64>();
            let [received, distinct] = ["received", "distinct"].map(|key| counts[key].as_i64().unwrap());
            let excess = [sum("deliveredRecords") - distinct, sum("repeatedRecords") - (received - distinct)];
            different.extend((excess != [0, 0]).then_some((name.as_str(), excess)));
        }
    }
    // A client drops what it has fetched ahead when it rebalances or ends.
    assert_eq!(
        different,
        [("silent/keys_move.librdkafka", [0, 1]), ("silent/small_fetches.kafka-python", [2, 0])]
    );
}

/// All findings of the incidents in `habits/`. The other recordings there are healthy.
const HABITS: [(&str, &[&str]); 17] = [
    ("batches_above_fetch_limit.java", &["fetch-size"]),
    ("fetch_per_record.librdkafka", &["small-fetches"]),
    ("handler_delays_heartbeats.kafkajs", &["late-heartbeats"]),
    ("handler_hangs.librdkafka", &["commits-stopped"]),
    ("long_heartbeat_interval.kafka-python", &["late-heartbeats"]),
    ("nagle_in_tunnel.kafka-python", &["delayed-ack"]),
    // The members fetch from the deleted topics. librdkafka's Metadata request for all topics has three extra bytes.
    (
        "pattern_matches_temporary_topics.librdkafka",
        &["unknown-topic", "error-burst", "rebalance-loop", "malformed-message", "malformed-message"],
    ),
    ("pauses_consumer_protocol.java", &["late-heartbeats"]),
    ("pipeline_transaction_per_record.librdkafka", &["small-transactions"]),
    ("release_subscribes_twice.librdkafka", &["topic-dropped"]),
    // After a rebalance, a member's OffsetForLeaderEpoch request waits behind its Fetch request.
    ("resubscribes.java", &["rebalance-loop", "behind-fetch"]),
    ("resubscribes_consumer_protocol.librdkafka", &["rebalance-loop", "records-late"]),
    ("second_subscribe.java", &["topic-dropped"]),
    ("second_subscribe_consumer_protocol.librdkafka", &["topic-dropped"]),
    ("slow_member_returns.librdkafka", &["poll-interval-exceeded", "records-repeated", "rebalance-loop"]),
    ("transaction_per_record.java", &["small-transactions"]),
    ("worker_dies.java", &["commits-stopped"]),
];

#[test]
#[ignore = "slow"]
fn names_the_habits_of_applications_and_nothing_else() {
    let mut incidents = BTreeMap::from(HABITS);
    for (name, label) in labels() {
        let Some(habit) = name.strip_prefix("habits/") else { continue };
        let report = super::checked::report(&path(&name));
        let findings = report["findings"].as_array().unwrap();
        let ids = Vec::from_iter(findings.iter().map(|finding| finding["id"].as_str().unwrap()));
        assert_eq!(ids, incidents.remove(habit).unwrap_or_default(), "{name}");
        let facts = label.facts_of_the_whole();
        assert!(facts.is_empty() || findings.iter().any(|finding| states(finding, &facts).is_ok()), "{name}");
    }
    assert!(incidents.is_empty(), "not recorded: {incidents:?}");
}

#[test]
#[ignore = "slow"]
fn healthy_workloads_have_no_warning() {
    judge("healthy/", |findings, _| is_healthy(findings));
}

fn fits_the_label(findings: &[Json], facts: &[String]) -> Result<(), String> {
    if facts.is_empty() { is_healthy(findings) } else { names_the_cause(findings, facts) }
}

fn is_healthy(findings: &[Json]) -> Result<(), String> {
    match findings.iter().find(|finding| finding["severity"] != "info") {
        Some(finding) => Err(format!("unexpected {}: {}", finding["id"], finding["detail"])),
        None => Ok(()),
    }
}

/// An entry of the manifest, which the README beside it describes.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Label {
    facts: Vec<String>,
    facts_from_start: Vec<String>,
    midstream: Option<u32>,
}

impl Label {
    fn facts_of_the_whole(&self) -> Vec<String> {
        [&self.facts[..], &self.facts_from_start].concat()
    }
}

fn labels() -> BTreeMap<String, Label> {
    serde_json::from_str(MANIFEST).unwrap()
}

/// Checks each capture whose name has a prefix, whole and from midstream, and reports all wrong results
/// together.
fn judge(prefix: &str, verdict: impl Fn(&[Json], &[String]) -> Result<(), String>) {
    let wrong = wrong_results(prefix, verdict);
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

pub fn path(name: &str) -> PathBuf {
    PathBuf::from(format!("{CAPTURES}/{name}.pcap.zst"))
}

fn capture(name: &str) -> Vec<u8> {
    zstd::decode_all(File::open(path(name)).unwrap()).unwrap()
}

fn wrong_results(prefix: &str, verdict: impl Fn(&[Json], &[String]) -> Result<(), String>) -> Vec<String> {
    let mut labels = labels();
    labels.retain(|name, _| name.starts_with(prefix));
    assert!(!labels.is_empty());

    let mut wrong = Vec::new();
    for (name, label) in labels {
        let mut check = |part: &str, report: Json, facts: &[String]| {
            if let Err(reason) = verdict(report["findings"].as_array().unwrap(), facts) {
                wrong.push(format!("{name}, {part}: {reason}"));
            }
        };
        let whole = super::checked::report(&path(&name));
        check("whole", whole, &label.facts_of_the_whole());
        if let Some(second) = label.midstream {
            let rest = beginning_at(second, &capture(&name));
            let report = kdissect(["check", "--format", "json", "-"]).run_with(&rest).json();
            check("midstream", report, &label.facts);
        }
    }
    wrong
}

fn names_the_cause(findings: &[Json], facts: &[String]) -> Result<(), String> {
    states(findings.first().filter(|first| first["severity"] != "info").ok_or("no warning or error")?, facts)
}

fn states(first: &Json, facts: &[String]) -> Result<(), String> {
    assert!(!facts.is_empty());
    // Times and message numbers are left out, since they could pass for an offset.
    let text = ["title", "subject", "detail", "why", "action"].map(|key| first[key].to_string()).join("\n");
    let is_stated = |fact: &str| {
        RegexBuilder::new(fact)
            .unicode(false)
            .case_insensitive(true)
            .build()
            .unwrap()
            .is_match(text.as_bytes())
    };
    match facts.iter().find(|fact| !is_stated(fact)) {
        Some(fact) => Err(format!("{} lacks {fact}: {}", first["id"], first["detail"])),
        None => Ok(()),
    }
}

/// A pcap file without the packets before a Unix time.
fn beginning_at(second: u32, capture: &[u8]) -> Vec<u8> {
    let (all, header) = pcap_parser::parse_pcap_header(capture).unwrap();
    let mut packets = all;
    while let Ok((rest, packet)) = pcap_parser::parse_pcap_frame(packets)
        && packet.ts_sec < second
    {
        packets = rest;
    }
    assert!((1..all.len()).contains(&packets.len()), "{second} is outside the capture");
    [&capture[..header.size()], packets].concat()
}

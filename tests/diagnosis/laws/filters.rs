//! A filter by content only selects findings. It makes none, and changes no evidence, cause or severity. One that matches
//! all messages keeps each finding that cites a message, and one that names the subject of such a finding keeps it.

use std::collections::BTreeSet;

use fastrand::Rng;
use serde_json::Value;

use super::recording::{Recording, file};
use super::{Verdicts, Violation};
use crate::common::program::{Run, kdissect};
use crate::common::{samples, seed};

#[test]
#[ignore = "takes seconds"]
fn holds_for_a_sample() {
    super::hold(law, "lost/offset_reset.kafkajs,stuck/open_transaction.kafkajs,slow/broker_crashed.kafkajs");
}

#[test]
#[ignore = "slow"]
fn holds_for_all_recordings() {
    super::hold_for_all("filters", law, 8);
}

#[test]
#[ignore = "takes seconds"]
fn a_finding_keeps_its_cause_and_only_shown_findings_fail() {
    let check = |filter: &[&str]| {
        let input = samples().join("walkthroughs/unclean_election.pcap.zst");
        kdissect(["check", "--fail-on", "error"]).args(filter).arg(input).run()
    };
    let of_producer = check(&["--client-id", "writer-5"]);
    assert!(of_producer.text().starts_with("filter: --client-id writer-5 ("), "{}", of_producer.text());
    assert!(of_producer.status == 1 && of_producer.text().contains("An unclean leader election."));
    let unrelated = check(&["--api", "InitProducerId,ApiVersions"]);
    assert!(unrelated.status == 0 && !unrelated.text().contains("log-truncated"), "{}", unrelated.text());
    let nothing = check(&["--topic", "none"]);
    assert!(nothing.status == 1 && nothing.text().contains("nothing was checked"), "{}", nothing.text());
}

fn law(recording: &Recording, verdicts: Verdicts<'_>) {
    let capture = file(&recording.packets);
    let mut random = Rng::with_seed(seed());
    let mut judge = |filter: &[&str], scope: &[&str], must_stay: &dyn Fn(&Value) -> bool| {
        let whole = findings(&capture, scope);
        let selected = findings(&capture, &[filter, scope].concat());
        let mut violations = Vec::new();
        let mut add = |word: &str, finding: &Value| {
            violations.push(Violation { id: finding["id"].to_string(), text: format!("{word} {finding}") });
        };
        selected.iter().filter(|finding| !whole.contains(finding)).for_each(|finding| add("new", finding));
        let cited = whole.iter().filter(|finding| finding["exampleMessages"][0].is_number());
        cited
            .filter(|finding| must_stay(finding) && !selected.contains(finding))
            .for_each(|finding| add("lost", finding));
        verdicts(&filter.concat(), &recording.packets, violations);
    };
    judge(&["--where", "size >= 0"], &[], &|_| true);
    let mut value_of = |name| {
        let listed = kdissect(["list", "--format", "json", "--fields", name, "-"]).run_with(&capture);
        let rows = listed.json_lines();
        let values = rows.iter().filter_map(|row| row[name].as_str().or(row[name][0].as_str()));
        random.choice(BTreeSet::from_iter(values.filter(|value| !value.is_empty()).map(str::to_owned)))
    };
    for (option, name, key) in [
        ("--client-id", "client_id", "clientId"),
        ("--topic", "topic", "topic"),
        ("--group", "group", "group"),
    ] {
        if let Some(value) = value_of(name) {
            judge(&[&format!("{option}={value}")], &[], &|finding| finding["subject"][key] == *value);
        }
    }
    if let Some(api) = value_of("api") {
        judge(&["--api", &api], &["--from", "1s"], &|_| false);
    }
}

/// The findings, each with the text of its cause in place of a position.
fn findings(capture: &[u8], filter: &[&str]) -> Vec<Value> {
    let report = kdissect(["check", "--format", "json", "-"]).args(filter).run_with(capture).json();
    let mut all = report["findings"].as_array().unwrap().clone();
    for finding in &mut all {
        if let Some(index) = finding["cause"]["index"].as_u64() {
            finding["cause"] = report["findings"][index as usize]["detail"].clone();
        }
    }
    all
}

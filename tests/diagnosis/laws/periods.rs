//! A period that omits nothing changes no finding. Any other has no finding outside of it, and gives healthy traffic no
//! warning.

use fastrand::Rng;
use serde_json::Value;

use super::recording::{Recording, file};
use super::{Verdicts, Violation};
use crate::common::conversation::{Conversation, produce, produced};
use crate::common::program::{Run, kdissect};
use crate::common::{samples, seed};
use crate::writing::production::make_capture::mixed;

#[test]
#[ignore = "takes seconds"]
fn holds_for_a_sample() {
    super::hold(
        law,
        "healthy/idle.librdkafka,connecting/bootstrap_refused.kafkajs,slow/broker_crashed.kafkajs",
    );
}

#[test]
#[ignore = "slow"]
fn holds_for_all_recordings() {
    super::hold_for_all("periods", law, 8);
}

#[test]
#[ignore = "takes seconds"]
fn holds_for_generated_traffic() {
    let capture = tempfile::NamedTempFile::new().unwrap();
    mixed::write(200 << 10, capture.path(), &mut Rng::with_seed(seed())).unwrap();
    let violations = super::violations(law, &Recording::read("generated".to_owned(), capture.path()));
    assert_eq!(violations, [""; 0]);
}

fn law(recording: &Recording, verdicts: Verdicts<'_>) {
    let capture = file(&recording.packets);
    let violation = |finding: &Value| Violation { id: finding["id"].to_string(), text: finding.to_string() };
    let whole = findings(&capture, &[]);
    let all = findings(&capture, &["--from", "0s", "--to", "1000000s"]);
    let changed =
        whole.iter().chain(&all).filter(|finding| !whole.contains(finding) || !all.contains(finding));
    verdicts("all", &recording.packets, changed.map(violation).collect());

    let listed =
        kdissect(["list", "--format", "json", "--fields", "time", "-"]).run_with(&capture).json_lines();
    let mut random = Rng::with_seed(seed());
    let mut ends = Vec::from_iter((0..2).filter_map(|_| random.choice(&listed)?["time"].as_str()));
    ends.sort_unstable();
    let [from, to] = ends[..] else { return };
    let is_wrong = |finding: &&Value| {
        finding["firstTime"].as_str().is_some_and(|first| first > to)
            || finding["lastTime"].as_str().is_some_and(|last| last < from)
            || recording.name.starts_with("healthy/") && finding["severity"] != "info"
    };
    let within = findings(&capture, &["--from", from, "--to", to]);
    verdicts(
        &format!("{from} {to}"),
        &recording.packets,
        within.iter().filter(is_wrong).map(violation).collect(),
    );
}

fn findings(capture: &[u8], filter: &[&str]) -> Vec<Value> {
    let report = kdissect(["check", "--format", "json", "-"]).args(filter).run_with(capture).json();
    report["findings"].as_array().unwrap().clone()
}

#[test]
#[ignore = "takes seconds"]
fn failed_connections_count_only_within_their_period() {
    let recording = Recording::selected("slow/broker_crashed.kafkajs").next().unwrap();
    let capture = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(capture.path(), file(&recording.packets)).unwrap();
    for (period, is_down) in [(["--from", "1s"], true), (["--to", "500ms"], false)] {
        let report = kdissect(["check"]).args(period).arg(capture.path()).run();
        assert_eq!(report.text().contains("broker-down"), is_down, "{}", report.text());
        for command in ["cut", "scrub"] {
            let copy = kdissect([command]).args(period).arg(capture.path()).run().bytes;
            let report = kdissect(["check", "-"]).run_with(&copy);
            assert_eq!(report.text().contains("broker-down"), is_down, "{command}: {}", report.text());
        }
    }
}

#[test]
fn a_summary_and_a_timeline_have_only_their_period() {
    let mut talk = Conversation::default();
    talk.connect(40_000);
    for id in 0..10 {
        talk.send(40_000, &produce(id, -1, &["v"]));
        talk.answer(40_000, &produced(id, &[0]));
        talk.now += 998;
    }
    let summary = kdissect(["check", "--from", "2500ms", "--to", "6500ms", "-"]).run_with(&talk.file()).ok();
    assert!(summary.contains("wrote 4 records"), "{summary}");

    let election = samples().join("walkthroughs/unclean_election.pcap.zst");
    let timeline = |period: [&str; 2]| {
        kdissect(["follow", "--client-id", "writer-5"]).args(period).arg(&election).run().text().to_owned()
    };
    let has_late_line = |text: &str| text.lines().any(|line| line.trim_start().starts_with("29."));
    assert!(has_late_line(&timeline(["--from", "20s"])));
    assert!(!has_late_line(&timeline(["--to", "20s"])));
}

#[test]
fn a_late_response_is_the_outcome_of_its_request() {
    let mut talk = Conversation::default();
    talk.connect(40_000);
    for id in 0..2 {
        talk.send(40_000, &produce(id, -1, &["v"]));
        talk.now += 50;
        talk.answer(40_000, &produced(id, &[if id == 0 { 29 } else { 10 }]));
    }
    let found = findings(&talk.file(), &["--to", "10ms"]);
    assert_eq!(Vec::from_iter(found.iter().map(|finding| &finding["id"])), ["not-authorized"]);
    assert!(found[0]["firstTime"].as_str().unwrap().starts_with("2023-11-14T22:13:20.004"), "{found:?}");
}

//! The command of a finding fits one screen, and shows what the finding states.

use std::collections::BTreeMap;
use std::path::Path;

use serde_json::Value as Json;

use super::incidents;
use crate::common::program::{Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};
use crate::common::{files_below, samples};

const SCREEN: usize = 40;
/// The number of findings of each id whose commands are run.
const EXAMPLES: usize = 3;

/// Facts that are values on the wire, as opposed to those that were measured or counted.
const STATED: [&str; 17] = [
    "error",
    "topic",
    "offset",
    "resetTo",
    "lastStableOffset",
    "maxWaitMs",
    "minBytes",
    "sessionTimeoutMs",
    "rebalanceTimeoutMs",
    "mechanism",
    "offered",
    "clusterIds",
    "oldTopicId",
    "newTopicId",
    "instanceId",
    "advertised",
    "replicas",
];

fn show(finding: &Json) -> String {
    let words = shlex::split(finding["command"].as_str().unwrap()).unwrap();
    let ran = kdissect(&words[1..]).run();
    assert!(ran.status < 2, "{words:?}: {}", ran.errors);
    ran.text().to_owned()
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty())
}

fn faults(finding: &Json, shown: &str) -> Vec<String> {
    let mut faults = Vec::new();
    if !(2..=SCREEN).contains(&shown.lines().count()) {
        faults.push(format!("{} lines", shown.lines().count()));
    }
    // Headings are full of numbers that could pass for a fact.
    let fields: Vec<&str> = shown.lines().filter(|line| !line.starts_with("-- ")).flat_map(words).collect();
    for (name, value) in
        STATED.iter().filter_map(|name| Some((name, finding["facts"].get(name)?.to_string())))
    {
        if !words(&value).all(|word| fields.contains(&word)) {
            faults.push(format!("lacks {name} {value}"));
        }
    }
    faults
}

fn the_command_of_each_cause_is_short_and_has_the_facts(sweep: &Sweep) {
    for name in sweep.of(incidents::sample().values()) {
        let first = &super::checked::report(&incidents::path(name))["findings"][0];
        assert_eq!(faults(first, &show(first)), [""; 0], "{name}");
    }
}
sweep_tests!(the_command_of_each_cause_is_short_and_has_the_facts);

#[test]
#[ignore = "slow"]
fn the_commands_of_recorded_incidents_are_short_and_have_the_facts() {
    let (mut seen, mut wrong) = (BTreeMap::<String, usize>::new(), Vec::new());
    let mut captures =
        files_below(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/kafka/incidents/captures"));
    captures.sort();
    for capture in captures {
        let report = super::checked::report(&capture);
        for finding in report["findings"].as_array().unwrap() {
            let count = seen.entry(finding["id"].to_string()).or_default();
            *count += 1;
            if *count <= EXAMPLES {
                let faults = faults(finding, &show(finding));
                wrong.extend(
                    faults.iter().map(|fault| format!("{} {fault}: {}", finding["id"], finding["command"])),
                );
            }
        }
    }
    assert!(wrong.is_empty() && seen.len() > 40, "{} ids\n{}", seen.len(), wrong.join("\n"));
}

fn the_line_to_type_is_short_and_shows_the_same_as_the_command(sweep: &Sweep) {
    let capture = "samples/captures/java_errors.pcap";
    for options in sweep.of([
        &[][..],
        &["--client-id", "order-service", "--time", "absolute"],
        &["--ignore", "acks-zero", "--errors"],
    ]) {
        let check = |format| kdissect(["check", "--format", format, capture]).args(options).run();
        let (text, report) = (check("text").ok(), check("json").json());
        let causes =
            report["findings"].as_array().unwrap().iter().filter(|finding| finding["cause"].is_null());
        let mut causes = Vec::from_iter(causes);
        causes.dedup_by_key(|finding| (finding["id"].clone(), finding["severity"].clone()));
        let lines = Vec::from_iter(text.lines().filter_map(|line| line.strip_prefix("  show: ")));
        assert!(!lines.is_empty() && lines.len() == causes.len(), "{text}");
        for (line, finding) in lines.into_iter().zip(causes) {
            assert!(line.len() <= 60 + capture.len() + options.join(" ").len(), "{line}");
            assert_eq!(show(&serde_json::json!({"command": line})), show(finding), "{line}");
        }
    }
    let searched = kdissect(["check", "--grep", "ountrie", capture]).run().ok();
    let below_filter = searched.strip_prefix("filter: --grep (not shown) (findings keep").unwrap();
    assert!(below_filter.contains("show: ") && !below_filter.contains("--grep"), "{searched}");
    for absent in ["throttled", "records-too-large:info", "records-too-large:grave", "records-too-big"] {
        assert_eq!(kdissect(["check", "--show", absent, capture]).run().status, 2, "{absent}");
    }
}
sweep_tests!(
    #[ignore = "takes seconds"]
    the_line_to_type_is_short_and_shows_the_same_as_the_command,
    one_in = 32
);

fn stuck(arguments: &[&str]) -> String {
    kdissect(arguments).arg(samples().join("walkthroughs/stuck.pcap.zst")).run().ok()
}

#[test]
fn a_command_has_the_record_and_keeps_the_schemas() {
    let directory = tempfile::tempdir().unwrap();
    let schema = directory.path().join("an order.avsc");
    std::fs::write(&schema, r#"{"type": "record", "name": "Order", "fields": [{"name": "orderKey", "type": {"type": "fixed", "name": "Key", "size": 8}}]}"#).unwrap();
    let first = |options: &[&str]| {
        let report: Json =
            serde_json::from_str(&stuck(&[&["check", "--format", "json"], options].concat())).unwrap();
        show(&report["findings"][0])
    };
    let plain = first(&[]);
    assert!(plain.contains("FetchOffset = 23") && plain.contains("order-23"), "{plain}");
    assert!(!plain.contains("order-22") && !plain.contains("orderKey"), "{plain}");
    let decoded = first(&["--key-schema", schema.to_str().unwrap()]);
    assert!(decoded.contains("orderKey"), "{decoded}");
}

#[test]
fn related_messages_are_added() {
    let numbers = |message: &str, with: &str| {
        let text = stuck(&["--message", message, "--with", with, "--fields", "error"]);
        text.lines().filter_map(|line| words(line.strip_prefix("-- #")?).next()).collect::<Vec<_>>().join(",")
    };
    assert_eq!([numbers("159", "pair"), numbers("160", "pair")], ["159,160"; 2]);
    assert_eq!(numbers("21", "next:SyncGroup"), "21,27,28");
    assert_eq!(numbers("21", "previous:SyncGroup"), "21");
    assert_eq!(numbers("29", "previous:SyncGroup"), "27,28,29");
    let capture = std::fs::read(samples().join("captures/java_errors.pcap")).unwrap();
    let piped = kdissect(["--message", "2", "--with", "pair", "-"]).run_with(&capture);
    assert!(piped.status == 2 && piped.errors.contains("twice"), "{}", piped.errors);
}

#[test]
fn conditions_and_limits_leave_out_fields() {
    let has = |fields: &str| stuck(&["--message", "160", "--fields", fields]).contains("HighWatermark = 30");
    assert!(has("high_watermark") && has("body") && has("topic=orders704466,partition=0"));
    assert!(!has("error") && !has("topic=other") && !has("partition=1"));
    let cut = stuck(&["--message", "160", "--fields", "key", "--max-lines", "3"]);
    assert!(cut.lines().count() == 5 && cut.ends_with("... 9 more (--max-lines)\n"), "{cut}");
}

#[test]
fn an_outline_hides_secrets() {
    // SaslAuthenticate with the PLAIN token of ann, whose password is hush42.
    let frame = "0000001a 0024 0001 00000002 0001 63 0000000b 00616e6e00 687573683432";
    let shown = |options: &[&str]| kdissect(["--fields", "body", "--hex", frame]).args(options).run().ok();
    assert!(shown(&["--show-secrets"]).contains("hush42"));
    assert!(!shown(&[]).contains("hush") && !shown(&[]).contains("68 75"));
}

#[test]
#[ignore = "slow"]
fn a_report_has_the_flow_and_links_to_the_record() {
    let html = stuck(&["check", "--format", "html"]);
    let link = html.split("href=\"#160:").nth(1).unwrap().split('"').next().unwrap();
    let path = link.replace("%5B", "[").replace("%5D", "]");
    assert!(stuck(&["--message", "160", "--at", &path]).contains("ef bb bf"), "{path}");
    for text in [
        "What happened",
        ">group billing704466<",
        ">fetched 30 records<",
        ">log end 30<",
        ">commit 23<",
        ">0.000 s<",
    ] {
        assert!(html.contains(text), "{text}");
    }
    assert!(!stuck(&["check", "--format", "html", "--time", "absolute"]).contains(">0.000 s<"));
}

#[test]
fn the_story_of_a_group_tells_where_it_reads() {
    let story = |options: &[&str]| stuck(&[&["follow", "--format", "json"], options].concat());
    let own = story(&["--group", "billing704466"]);
    for text in [
        "asked for the committed offsets: orders704466-0=none",
        "asked for offsets: orders704466-0 begins at 0",
        "had no committed offset and started at the beginning, 0 of orders704466-0",
        "went back to the committed offset, 23 of orders704466-0 (from 30)",
    ] {
        assert!(own.contains(text), "{text}: {own}");
    }
    assert!(story(&["--client-id", "reader"]).contains("orders704466 has 1 partition on broker 1"));
    assert_eq!(story(&["--group", "other"]), "");
    assert_eq!(story(&["--group", "billing704466", "--client-id", "other"]), "");
}

#[test]
fn only_fields_that_the_user_chose_get_a_note_if_they_are_missing() {
    let capture = incidents::path("reported/shared_instance_id.librdkafka");
    let has_note = |arguments: &[&str]| kdissect(arguments).arg(&capture).run().errors.contains("--fields");
    assert!(!has_note(&["check", "--show", "instance-fenced"]));
    assert!(has_note(&["--message", "1", "--fields", "InstanceId"]));
}

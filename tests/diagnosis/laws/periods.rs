//! A period only selects findings. It makes none, changes none, and keeps each finding that begins or ends in it.

use fastrand::Rng;
use serde_json::{Value, json};

use super::recording::{Recording, file};
use super::{Verdicts, Violation};
use crate::common::conversation::{Conversation, frame, produce, produced};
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
    let within = findings(&capture, &["--from", from, "--to", to]);
    let is_within = |time: &Value| time.as_str().is_some_and(|time| (from..=to).contains(&time));
    let is_counted =
        |finding: &Value| within.iter().any(|one| is_same(one, finding) && one["isOutsidePeriod"].is_null());
    let new = within.iter().filter(|finding| !whole.iter().any(|one| is_same(one, finding)));
    let lost = whole.iter().filter(|finding| {
        (is_within(&finding["firstTime"]) || is_within(&finding["lastTime"])) && !is_counted(finding)
    });
    verdicts(&format!("{from} {to}"), &recording.packets, new.chain(lost).map(violation).collect());
}

fn is_same(one: &Value, other: &Value) -> bool {
    let keys = ["id", "severity", "subject", "detail", "count", "firstTime", "lastTime", "action"];
    keys.iter().all(|key| one[key] == other[key]) && one["cause"]["id"] == other["cause"]["id"]
}

fn ids(capture: &[u8], filter: &str) -> Vec<String> {
    let found = findings(capture, &Vec::from_iter(filter.split(' ')));
    found.iter().map(|finding| finding["id"].as_str().unwrap().to_owned()).collect()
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
    let summary =
        kdissect("stats --format html --from 2500ms --to 6500ms -".split(' ')).run_with(&talk.file()).ok();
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
    assert_eq!(ids(&talk.file(), "--to 10ms"), ["not-authorized"]);
}

/// A producer writes once a second for 40 s. `outcome` gives the delay in milliseconds and the error code of each write.
fn writes(outcome: impl Fn(i32) -> (i64, i16)) -> Vec<u8> {
    let mut talk = Conversation::default();
    talk.connect(40_000);
    for id in 0..40 {
        let (delay, code) = outcome(id);
        talk.send(40_000, &produce(id, -1, &["v"]));
        talk.now += delay;
        talk.answer(40_000, &produced(id, &[code]));
        talk.now += 998;
    }
    talk.file()
}

#[test]
fn a_wait_lasts_from_its_request_to_its_end() {
    let capture = writes(|id| (if id == 10 { 8000 } else { 0 }, 0));
    let whole = ids(&capture, "--from 0s");
    assert!(!whole.is_empty());
    // No message lies in these periods.
    for filter in ["--from 13s --to 14s", "--from 13s --to 14s --api Produce"] {
        assert_eq!(ids(&capture, filter), whole, "{filter}");
    }
    for filter in ["--to 8s", "--from 21s", "--from 13s --to 14s --api Fetch"] {
        assert_eq!(ids(&capture, filter), [""; 0], "{filter}");
    }
}

/// The first and the last time of a finding, in whole seconds from the start of a [`Conversation`].
fn seconds(capture: &[u8], id: &str) -> [i64; 2] {
    let all = findings(capture, &[]);
    let finding = all.iter().find(|finding| finding["id"] == id).unwrap();
    ["firstTime", "lastTime"].map(|key| {
        let time = finding[key].as_str().unwrap();
        let number = |at: usize| time[at..at + 2].parse::<i64>().unwrap();
        // A conversation begins at 22:13:20.
        (number(14) - 13) * 60 + number(17) - 20
    })
}

#[test]
fn a_stray_delay_is_no_part_of_a_long_wait() {
    for (stray, long) in [(300, 8000), (2100, 8000), (300, 2500)] {
        let capture = writes(|id| match id {
            2 | 30 => (stray, 0),
            15 => (long, 0),
            _ => (0, 0),
        });
        assert_eq!(ids(&capture, "--to 10s"), [""; 0], "{stray} {long}");
        assert_eq!(ids(&capture, "--from 28s"), [""; 0], "{stray} {long}");
        assert_eq!(ids(&capture, "--from 10s --to 28s"), ["slow-responses"], "{stray} {long}");
        assert_eq!(seconds(&capture, "slow-responses"), [15 + stray / 1000, 15 + (stray + long) / 1000]);
    }
}

#[test]
fn small_delays_that_add_up_count_throughout() {
    let capture = writes(|id| (if id % 3 == 0 { 500 } else { 0 }, 0));
    for filter in ["--to 2s", "--from 20s --to 25s", "--from 44s"] {
        assert_eq!(ids(&capture, filter), ["slow-responses"], "{filter}");
    }
}

#[test]
fn a_late_retransmission_is_no_part_of_a_packet_loss() {
    let mut talk = Conversation::default();
    talk.connect(40_000);
    for id in 0..60 {
        talk.send(40_000, &produce(id, -1, &["v"]));
        if (10..25).contains(&id) || id == 50 {
            let mut copy = talk.packets.last().unwrap().clone();
            copy.time += 200_000_000;
            talk.packets.push(copy);
            talk.now += 200;
        }
        talk.answer(40_000, &produced(id, &[0]));
        talk.now = i64::from(id + 1) * 1000 + 10;
    }
    let capture = talk.file();
    assert_eq!(ids(&capture, "--from 15s --to 16s"), ["packet-loss"]);
    assert_eq!(ids(&capture, "--from 30s"), [""; 0]);
    assert_eq!(seconds(&capture, "packet-loss"), [10, 24]);
}

#[test]
fn a_loss_begins_with_its_first_lost_write() {
    // The broker acknowledges one offset per second. After a restart, it goes on at 20.
    let mut talk = Conversation::default();
    let write = |talk: &mut Conversation, port, id, offset: i32| {
        talk.send(port, &produce(id, -1, &[&id.to_string()]));
        let topics = json!([{"name": "orders", "partitionResponses": [{"index": 0, "baseOffset": offset}]}]);
        talk.answer(port, &frame("response", "Produce", id, json!({"responses": topics})));
        talk.now += 998;
    };
    talk.connect(40_000);
    (0..100).for_each(|id| write(&mut talk, 40_000, id, id));
    talk.close(40_000);
    talk.connect(40_001);
    (100..110).for_each(|id| write(&mut talk, 40_001, id, id - 80));
    let capture = talk.file();
    assert_eq!(seconds(&capture, "log-truncated"), [20, 100]);
    assert_eq!(ids(&capture, "--from 30s --to 40s"), ["log-truncated"]);
    for filter in ["--to 19s", "--from 102s"] {
        assert_eq!(ids(&capture, filter), [""; 0], "{filter}");
    }
}

#[test]
fn each_episode_has_its_own_severity() {
    // The list of brokers is empty while the cluster starts, and again from 20 s to the end.
    let mut talk = Conversation::default();
    for second in 0..25 {
        let broker = json!({"nodeId": 1, "host": "10.0.0.2", "port": 9092});
        let brokers = if (2..20).contains(&second) { json!([broker]) } else { json!([]) };
        talk.exchange((40_000, "kiln"), ("Metadata", 9), json!({}), json!({"brokers": brokers}));
        talk.now += 998;
    }
    let severities = |filter: [&str; 2]| {
        let mut found = findings(&talk.file(), &filter);
        found.retain(|finding| finding["id"] == "no-brokers");
        Vec::from_iter(found.iter().map(|finding| finding["severity"].clone()))
    };
    assert_eq!(severities(["--to", "10s"]), ["info"]);
    assert_eq!(severities(["--from", "10s"]), ["error"]);
}

#[test]
fn a_repeated_finding_needs_an_occurrence_in_the_period() {
    let capture = writes(|id| (0, if id == 5 || id == 30 { 10 } else { 0 }));
    assert_eq!(ids(&capture, "--from 10s --to 25s"), [""; 0]);
    let late = findings(&capture, &["--from", "25s"]);
    assert!(late.len() == 1 && late[0]["id"] == "records-too-large" && late[0]["count"] == 2, "{late:?}");
}

#[test]
#[ignore = "takes seconds"]
fn a_cause_outside_of_the_period_is_named_but_does_not_fail() {
    let capture = std::fs::read(samples().join("walkthroughs/unclean_election.pcap.zst")).unwrap();
    let mut causes = 0;
    for from in ["22s", "29.5s", "32s"] {
        let found = findings(&capture, &["--from", from]);
        let (outside, within): (Vec<_>, Vec<_>) =
            found.iter().partition(|one| one["isOutsidePeriod"] == true);
        assert!(outside.iter().all(|cause| within.iter().any(|one| one["cause"]["id"] == cause["id"])));
        let report = kdissect(["check", "--fail-on", "error", "--from", from, "-"]).run_with(&capture);
        assert_eq!(report.status, i32::from(within.iter().any(|one| one["severity"] == "error")), "{from}");
        assert_eq!(report.text().contains("lies outside the period"), !outside.is_empty(), "{from}");
        causes += outside.len();
    }
    assert!(causes > 0);
}

/// The sum of the numbers that follow a word in a text, where they count records.
fn records_after(word: &str, text: &str) -> u64 {
    let figures =
        text.split(word).skip(1).filter_map(|rest| rest.split_once(" record")?.0.parse::<u64>().ok());
    figures.sum()
}

#[test]
#[ignore = "takes seconds"]
fn the_summary_the_map_and_the_table_of_topics_count_the_same_records() {
    let mut totals = std::collections::BTreeSet::new();
    for filter in [
        "walkthroughs/stuck.pcap.zst --from 10s",
        "walkthroughs/stuck.pcap.zst --to 9s",
        "walkthroughs/stuck.pcap.zst --connection 8",
        "captures/java_transactions.pcap --from 0s",
        "captures/java_transactions.pcap --to 1s",
        "captures/java_transactions.pcap --api Produce",
        "captures/java_transactions.pcap --responses",
        "captures/java_transactions.pcap --message 1-40",
    ] {
        let run = |command: &[&str]| kdissect(command).args(filter.split(' ')).current_dir(samples()).run();
        let tables = run(&["stats", "--by", "topic", "--format", "json"]).json();
        let sum = |key: &str| -> u64 {
            tables["topics"].as_array().unwrap().iter().map(|row| row[key].as_u64().unwrap()).sum()
        };
        let page = run(&["stats", "--format", "html"]).ok();
        let part = |start: &str, end: &str| {
            page.split_once(start).map_or("", |(_, rest)| rest.split_once(end).unwrap().0)
        };
        let (summary, map) =
            (part("<section id=\"summary\"", "</section>"), part("id=\"map-data\"", "</table>"));
        let in_table = [sum("producedRecords"), sum("fetchedRecords")];
        assert_eq!(
            [records_after("wrote ", summary), records_after("received ", summary)],
            in_table,
            "{filter}"
        );
        assert_eq!([records_after("wrote ", map), records_after("fetched ", map)], in_table, "{filter}");
        totals.insert(in_table);
    }
    assert!(totals.len() > 3, "{totals:?}");
}

#[test]
fn a_table_of_the_whole_capture_says_so() {
    let capture = writes(|_| (0, 0));
    for (line, is_labeled) in
        [("ledger --from 5s", true), ("ledger --to 5s", false), ("topic --from 5s", false)]
    {
        let table = kdissect(["stats", "-", "--by"]).args(line.split(' ')).run_with(&capture).ok();
        assert_eq!(table.contains("cover the whole capture"), is_labeled, "{table}");
    }
}

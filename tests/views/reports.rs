//! The charts of a report agree with each other, and with its tables.

use regex::Regex;
use serde_json::json;

use crate::common::conversation::Conversation;
use crate::common::program::{self, Run};
use crate::common::samples;

fn report(options: &[&str]) -> String {
    let mut command = program::kdissect(["check", "--format=html", "captures/java_classic_group.pcap"]);
    command.args(options).current_dir(samples()).run().text().to_owned()
}

/// The places and labels of each axis that has labels of this form.
fn axes(report: &str, label: &str) -> Vec<Vec<(f64, String)>> {
    let axis =
        Regex::new(&format!(r#"<div class="places"[^>]*>(<span[^>]*>{label}</span>)+</div>"#)).unwrap();
    let tick = Regex::new(r#"left:([-0-9.]+)%">([^<]*)"#).unwrap();
    let ticks = |axis: &str| {
        tick.captures_iter(axis).map(|tick| (tick[1].parse().unwrap(), tick[2].to_owned())).collect()
    };
    axis.find_iter(report).map(|axis| ticks(axis.as_str())).collect()
}

#[test]
#[ignore = "slow"]
fn all_charts_have_one_time_axis_from_zero_with_ticks() {
    let seconds = axes(&report(&[]), r"[-0-9.]+ s");
    assert!(seconds.len() > 5 && seconds.iter().all(|axis| *axis == seconds[0]), "{seconds:?}");
    assert!(seconds[0].len() >= 3 && seconds[0][0] == (0.0, "0 s".to_owned()), "{seconds:?}");
    let times = axes(&report(&["--time", "absolute"]), r"[0-9][0-9]:[0-9][0-9]:[0-9.]+");
    assert!(times.len() == seconds.len() && times.iter().all(|axis| *axis == times[0]), "{times:?}");
    assert!(times[0].iter().all(|(place, _)| (0.0..=100.0).contains(place)), "{times:?}");
}

#[test]
#[ignore = "slow"]
fn a_time_axis_of_any_length_has_several_labels_with_room_between_them() {
    // From 12 microseconds to 74 days.
    for length in (3..15).flat_map(|power| [12, 16, 32, 64].map(|factor| factor * 10_i64.pow(power))) {
        let mut talk = Conversation::default();
        let request = json!({"GroupId": "ovens", "GenerationId": 1, "MemberId": "kiln-1"});
        talk.exchange((50000, "kiln"), ("Heartbeat", 3), request, json!({}));
        // The start is no round time, and only the response comes later.
        let start = 1_700_000_001_111_111_000;
        for packet in &mut talk.packets {
            packet.time = start;
        }
        talk.packets.last_mut().unwrap().time += length;
        for (form, label) in [("relative", r"[-0-9.]+ s"), ("absolute", r"[0-9]+[-:][-0-9:.]+")] {
            let arguments = ["check", "--format=html", "--time", form, "-"];
            let axes = axes(program::kdissect(arguments).run_with(&talk.file()).text(), label);
            let ticks = &axes[0];
            assert!((2..=6).contains(&ticks.len()), "{length} ns: {ticks:?}");
            let min_distance = if form == "absolute" { 33.0 } else { 19.9 };
            for pair in ticks.windows(2) {
                assert!(pair[1].0 - pair[0].0 >= min_distance, "{length} ns: {ticks:?}");
                assert_ne!(pair[0].1, pair[1].1, "{length} ns");
            }
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_chart_has_the_median_of_the_table() {
    let report = report(&[]);
    let heading = Regex::new(r#"<h4>([0-9a-zA-Z]+) <span class="when">(v[0-9]+): p50 ([^,]*),"#).unwrap();
    let headings = Vec::from_iter(heading.captures_iter(&report));
    assert!(headings.len() > 5);
    for found in headings {
        let row = report.split_once(&format!(">{} {}</td>", &found[1], &found[2])).unwrap().1;
        // It is the first duration in its row.
        let median = row.split("</td>").find(|cell| cell.ends_with('s')).unwrap();
        assert!(median.ends_with(&format!(">{}", &found[3])), "{}: {median}", &found[0]);
    }
}

#[test]
fn a_report_says_which_cited_messages_it_lacks() {
    let omitted = |arguments: &str| {
        let mut command = program::kdissect(arguments.split(' '));
        let ran = command.args(["--format=html", "captures/java_errors.pcap"]).current_dir(samples()).run();
        let reasons = Regex::new("These messages are left out because ([^:]*): [0-9]").unwrap();
        let reasons = Vec::from_iter(reasons.captures_iter(ran.text()).map(|found| found[1].to_owned()));
        (reasons, ran.text().contains("times and counts of the whole capture"))
    };
    assert_eq!(omitted("check"), (Vec::new(), false));
    assert_eq!(omitted("check --request"), (vec!["the filter does not select them".to_owned()], true));
}

#[test]
fn a_finding_about_a_producer_has_no_chart_of_a_consumer() {
    let mut talk = Conversation::default();
    let partitions = json!([{"partitionIndex": 0, "highWatermark": 9}]);
    for _ in 0..3 {
        let fetch =
            json!({"topics": [{"topic": "orders", "partitions": [{"partition": 0, "fetchOffset": 9}]}]});
        let fetched = json!({"responses": [{"topic": "orders", "partitions": partitions}]});
        talk.exchange((40_001, "reader"), ("Fetch", 11), fetch, fetched);
        talk.now += 500;
    }
    talk.connect(40_000);
    talk.send(40_000, &crate::common::conversation::produce(1, -1, &["large"]));
    talk.answer(40_000, &crate::common::conversation::produced(1, &[10]));
    let capture = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(capture.path(), talk.file()).unwrap();
    let ran = program::kdissect(["check", "--format=html"]).arg(capture.path()).run();
    let (finding, rest) =
        ran.text().split_once("<article class=\"finding").unwrap().1.split_once("</article>").unwrap();
    assert!(finding.contains("MESSAGE_TOO_LARGE") && !finding.contains("curve position"), "{finding}");
    assert!(rest.contains("curve position"));
}

//! The text of a comparison is short, fits 80 columns, and puts what matters first.

use kdissect::render::fit::columns;
use serde_json::{Value, json};

use super::records::produce;
use super::run;
use crate::common::conversation::frame;
use crate::common::program::{Run, kdissect};
use crate::common::{folded, seed};

const TIME: i64 = 1_700_000_000_000;

fn batch(time: i64, producer: i64, values: &[&str]) -> Value {
    let records = Vec::from_iter(values.iter().map(|value| json!({"timestamp": time, "value": value})));
    json!({"producerId": producer, "producerEpoch": 0, "baseSequence": 0, "records": records})
}

fn written(id: i32, acks: i16, batch: Value) -> Vec<u8> {
    let topics = json!([{"name": "t", "partitionData": [{"index": 1, "records": [batch]}]}]);
    frame("request", "Produce", id, json!({"acks": acks, "topicData": topics}))
}

#[test]
fn what_differs_in_any_two_runs_comes_last_and_still_counts() {
    let a = written(1, 1, batch(TIME, 7, &["p"]));
    let other_run = |acks, producer| written(2, acks, batch(TIME + 5, producer, &["p"]));
    let text = folded(run(&a, &other_run(-1, 8), &[]).text());
    let (changes, rest) = text.split_once("differ in any two runs:").unwrap();
    assert!(changes.contains("~ Acks") && changes.matches('~').count() == 1, "{text}");
    assert!(
        rest.contains("correlation_id 1 -> 2, baseTimestamp 17") && rest.contains("producerId 7 -> 8"),
        "{text}"
    );

    let alone = run(&a, &other_run(1, 8), &[]);
    assert!(alone.status == 1 && alone.text().contains("~ producerId = 7 -> 8"), "{}", alone.text());
    assert_eq!(run(&a, &other_run(1, 8), &["--ignore", "per-run"]).status, 0);
    let without_id = run(&a, &other_run(1, -1), &["--ignore", "per-run"]);
    assert!(without_id.status == 1 && without_id.text().contains("~ producerId = 7 -> -1"), "{without_id:?}");
    assert_eq!(without_id.errors, "");
}

#[test]
fn a_change_in_many_records_is_counted() {
    let text = |values: &[&str]| {
        run(&produce("none", &[&["x"; 100]]), &produce("none", &[values]), &[]).text().to_owned()
    };
    let same = text(&["y"; 100]);
    assert!(same.matches("~ value").count() == 1 && same.contains("and so in 99 more records"), "{same}");
    let numbers = Vec::from_iter((0..100).map(|number| number.to_string()));
    let varied = text(&Vec::from_iter(numbers.iter().map(String::as_str)));
    assert!(
        varied.matches("~ value").count() == 5 && varied.contains("and 95 more records with"),
        "{varied}"
    );
}

#[test]
fn a_long_text_shows_where_it_differs_and_a_moved_record_shows_itself() {
    let [a, b] =
        ["12.5", "12.50"].map(|total| format!("{} total {total} {}", "é".repeat(200), "z".repeat(200)));
    let ran = run(&produce("none", &[&[&a]]), &produce("none", &[&[&b]]), &[]);
    assert!(ran.text().contains("total 12.50 z") && !ran.text().contains(&"z".repeat(20)), "{}", ran.text());
    let ran = run(&produce("none", &[&["p", "q"]]), &produce("none", &[&["q", "p"]]), &[]);
    assert!(
        folded(ran.text()).contains(r#"[0] in a is [1] in b: record (key = "k", value = "p")"#),
        "{ran:?}"
    );
    assert!(!ran.text().contains(" a 00"), "{}", ran.text());
}

#[test]
fn no_line_of_a_comparison_is_wider_than_80_columns() {
    let mut rng = fastrand::Rng::with_seed(seed());
    for api in ["Produce", "Fetch", "JoinGroup", "CreateTopics", "OffsetCommit", "AlterClientQuotas"] {
        let [a, b] = [(); 2].map(|()| {
            kdissect(["sample", api, "--realistic", "--seed", &rng.u32(..).to_string()]).run().bytes
        });
        for sides in [[a.clone(), b.clone()], [a.repeat(2), b.repeat(3)]] {
            let ran = run(&sides[0], &sides[1], &[]);
            assert!(
                ran.status < 2 && ran.text().lines().all(|line| columns(line.as_bytes()) <= 80),
                "{}",
                ran.text()
            );
            assert!(!ran.text().contains("[0x"), "{}", ran.text());
        }
    }
}

#[test]
fn side_by_side_marks_nothing_that_is_ignored() {
    let (a, b) = (written(1, 1, batch(TIME, 7, &["p"])), written(2, -1, batch(TIME, 7, &["p"])));
    let marked = |options: &[&str]| {
        let ran = run(&a, &b, &[&["--view=annotated"], options].concat());
        let rows = ran.text().lines().filter_map(|line| line.strip_prefix('~')?.split_whitespace().next());
        Vec::from_iter(rows).join(" ")
    };
    assert_eq!(marked(&[]), "correlation_id Acks");
    assert_eq!(marked(&["--ignore", "per-run"]), "Acks");
    assert_eq!(marked(&["--ignore", "Acks,correlation_id"]), "");
}

#[test]
fn produced_records_are_found_among_the_fetched_ones() {
    let produced = written(1, 1, batch(TIME, 7, &["p", "q"]));
    let compared = |partition: i32, time: i64, values: &[&str]| {
        let batches =
            [batch(TIME - 9, 3, &["p", "old"]), batch(time, 7, values), batch(TIME + 9, 3, &["new"])];
        let topics =
            json!([{"topic": "t", "partitions": [{"partitionIndex": partition, "records": batches}]}]);
        let fetch = frame("request", "Fetch", 5, json!({}));
        let fetched = [fetch, frame("response", "Fetch", 5, json!({"responses": topics}))].concat();
        let (there, back) =
            (run(&produced, &fetched, &["--frame", "1,2"]), run(&fetched, &produced, &["--frame", "2,1"]));
        assert_eq!(there.status, back.status);
        (there.status, there.text().to_owned())
    };
    let (status, text) = compared(1, TIME, &["p", "q"]);
    assert!(status == 0 && text.contains("the records are equal: 2 in"), "{text}");
    for ((status, text), expected) in [
        (compared(1, TIME, &["p", "r"]), r#"~ value = "q" -> "r""#),
        (compared(1, TIME + 1, &["p", "q"]), "~ timestamp = 1700000000000 -> 1700000000001"),
        (compared(2, TIME, &["p", "q"]), "- Record[1]"),
    ] {
        assert!(
            status == 1 && text.contains(expected) && !text.contains("old") && !text.contains("are equal"),
            "{text}"
        );
    }
}

#[test]
#[ignore = "slow"]
fn messages_that_exceed_the_budget_are_refused_with_an_option_of_diff() {
    let many = |value| produce("none", &[&vec![value; 5000]]);
    let ran = run(&many("p"), &many("q"), &["--view=annotated", "--max-memory", "16M"]);
    assert!(ran.status == 2 && ran.errors.contains("fit into memory; use --view changes"), "{}", ran.errors);
    assert_eq!(run(&many("p"), &many("q"), &["--max-memory", "16M"]).status, 1);
}

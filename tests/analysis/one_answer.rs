//! All commands give the same figures for a capture, and say what their answer could not see.

use fastrand::Rng;
use serde_json::{Value, json};

use crate::common::conversation::{Conversation, frame, produce, produced};
use crate::common::program::{Run, kdissect};
use crate::common::{samples, seed};
use crate::writing::production::make_capture::mixed;

pub(super) fn assert_same_counts(capture: &[u8]) {
    let report =
        |line: &str| kdissect(line.split(' ')).args(["--format", "json", "-"]).run_with(capture).json();
    let sum = |rows: &Value, key: &str| -> u64 {
        rows.as_array().unwrap().iter().filter_map(|row| row[key].as_u64()).sum()
    };
    let sizes = report("--view sizes");
    let apis = &report("stats --by api")["apis"];
    assert_eq!(sizes["messages"], report("check")["messages"]);
    assert_eq!(sizes["messages"], sum(apis, "requests") + sum(apis, "responses"));
    assert_eq!(sizes["records"], sum(&report("stats --records --by api")["values"]["api"], "records"));
    assert!(sizes["records"].as_u64() > Some(0));
}

#[test]
#[ignore = "takes seconds"]
fn counts_agree_on_generated_traffic() {
    let capture = tempfile::NamedTempFile::new().unwrap();
    mixed::write(200 << 10, capture.path(), &mut Rng::with_seed(seed())).unwrap();
    assert_same_counts(&std::fs::read(capture.path()).unwrap());
}

#[test]
fn stats_and_check_give_one_duration() {
    let capture = samples().join("captures/java_transactions.pcap");
    assert!(kdissect(["stats"]).arg(&capture).run().ok().starts_with("2.92 s,"));
    assert!(kdissect(["check"]).arg(&capture).run().ok().contains("(2.92 s)"));
}

/// Standard error, and the notes below the tables of `stats`.
fn all_that_is_said(question: &str, capture: &[u8]) -> String {
    let ran = kdissect(question.split(' ')).arg("-").run_with(capture);
    let text = ran.text();
    format!("{}{}", text.split_once("\nNote: ").map_or("", |(_, notes)| notes), ran.errors)
}

/// An answered write, a request that gets no response for 2 s, and another answered write.
fn with_open_request(request: &[u8]) -> Vec<u8> {
    let mut talk = Conversation::default();
    for (port, id) in [(40_000, 0), (40_001, 1)] {
        talk.connect(port);
        talk.send(port, &produce(id, -1, &["v"]));
        talk.answer(port, &produced(id, &[0]));
        if port == 40_000 {
            talk.send(port, request);
            talk.now += 2000;
        }
    }
    talk.file()
}

#[test]
fn each_answer_about_latency_names_the_overdue_requests() {
    let overdue = with_open_request(&produce(7, -1, &["v"]));
    let long_poll = frame("request", "Fetch", 7, json!({"maxWaitMs": 5000}));
    let rebalance = frame("request", "JoinGroup", 7, json!({"rebalanceTimeoutMs": 60_000}));
    let patient = [produce(7, 0, &["v"]), long_poll, rebalance].map(|request| with_open_request(&request));
    for question in ["stats", "list --sort latency", "list --where latency>1s --fields number"] {
        let errors = |capture: &[u8]| all_that_is_said(question, capture);
        assert!(errors(&overdue).contains("Produce request #3 has no response after 2.0"), "{question}");
        for capture in &patient {
            assert!(!errors(capture).contains("no response"), "{question}");
        }
    }
    for question in ["stats --by client", "stats --api Metadata", "list --sort size"] {
        let errors = all_that_is_said(question, &overdue);
        assert!(!errors.contains("no response"), "{question}: {errors}");
    }
}

#[test]
fn a_message_that_is_cut_off_is_named_by_those_who_would_have_read_its_end() {
    let mut talk = Conversation::default();
    talk.connect(40_000);
    talk.send(40_000, &produce(0, -1, &["whole"]));
    talk.answer(40_000, &produced(0, &[0]));
    let request = produce(1, -1, &["early", "late"]);
    talk.send(40_000, &request[..request.len() - 20]);
    for (question, is_named) in [
        ("list --grep late", true),
        ("list --records", true),
        ("stats --records --by topic", true),
        ("--view sizes", true),
        ("list --grep late --api Metadata", false),
        ("list --fields client_id", false),
        ("list --where correlation_id==0", false),
    ] {
        let errors = all_that_is_said(question, &talk.file());
        assert_eq!(errors.contains("ends within some messages (1)"), is_named, "{question}: {errors}");
    }
}

//! Reports begin with their answer, and records can be read on a terminal.

#![cfg(target_os = "linux")]

use serde_json::json;

use crate::common::conversation::{Conversation, frame};
use crate::common::program::{Run, kdissect};
use crate::common::terminal::Terminal;

/// What a terminal of 80 columns gets, with both streams in their order.
fn on_terminal(arguments: &str) -> String {
    Terminal::run(&format!("\"$KDISSECT\" {arguments} --no-pager --color never"), 80).end().sent
}

/// A sample as it would have been captured with a snap length.
fn snapped(length: u32) -> Vec<u8> {
    let whole = std::fs::read("samples/captures/java_errors.pcap").unwrap();
    let (header, mut packets) = whole.split_at(24);
    let mut capture = header.to_vec();
    while !packets.is_empty() {
        let captured = u32::from_le_bytes(packets[8..12].try_into().unwrap());
        let kept = captured.min(length);
        capture.extend([&packets[..8], &kept.to_le_bytes(), &packets[12..16 + kept as usize]].concat());
        packets = &packets[16 + captured as usize..];
    }
    capture
}

#[test]
fn notes_follow_the_result_and_are_counted() {
    let question = "--slower-than 1us samples/walkthroughs/stuck.pcap.zst";
    let count = kdissect(["list"]).args(question.split(' ')).run().text().matches("has no response").count();
    let shown = on_terminal(&format!("stats {question}"));
    assert!(shown.lines().nth(3).unwrap().trim_end().ends_with("errors"), "{shown}");
    let words = crate::common::folded(&shown);
    assert_eq!(words.matches("has no response").count(), 1);
    assert!(
        words.ends_with(&format!("(the first of {count} similar notes; see `kdissect list`)")),
        "{shown}"
    );
}

#[test]
fn a_file_that_ends_within_a_packet_has_no_snap_length() {
    for (length, has_note) in [(u32::MAX, false), (160, true)] {
        let ran = kdissect(["list", "-"]).run_with(&snapped(length)[..1000]);
        let shown = format!("{}{}", ran.text(), ran.errors);
        assert!(shown.contains("truncated by the end of the file"), "{shown}");
        assert_eq!(shown.contains("snap length"), has_note, "{shown}");
    }
}

#[test]
fn a_snap_length_truncates_messages_and_explains_the_status() {
    let capture = snapped(160);
    let list = kdissect(["list", "-"]).run_with(&capture);
    assert!(!list.text().contains("malformed"), "{}", list.text());
    let count = list.text().lines().filter(|line| line.ends_with(", truncated")).count();
    for command in ["check", "stats"] {
        let ran = kdissect([command, "-"]).run_with(&capture);
        assert_eq!(ran.status, 1);
        assert!(ran.errors.contains(&format!("found {count} truncated messages")), "{}", ran.errors);
        assert!(!kdissect([command, "-"]).run_with(&snapped(u32::MAX)).errors.contains("truncated"));
    }
}

#[test]
fn text_has_no_hex_digits_unless_a_character_is_invisible() {
    let arguments = "--view tree --docs none --message 160 samples/walkthroughs/stuck.pcap.zst";
    for shown in [on_terminal(arguments), kdissect(arguments.split(' ')).run().ok()] {
        assert!(shown.contains(r#"= {"total": 122} "#) && shown.contains(r#"= "order-22" ("#), "{shown}");
        assert_eq!(shown.matches(" 7b 22 ").count(), 1, "{shown}");
        assert!(shown.contains("ef bb bf 7b 22 "), "{shown}");
    }
}

#[test]
fn fetch_requests_in_flight_share_one_note_if_they_are_overdue() {
    let notes_after = |milliseconds| {
        let mut talk = Conversation::default();
        for (port, max_wait_ms) in [(50000, 500), (50001, 500), (50002, 60_000)] {
            talk.connect(port);
            talk.send(port, &frame("request", "Fetch", 1, json!({"maxWaitMs": max_wait_ms})));
        }
        talk.now += milliseconds;
        talk.connect(50003);
        let ran = kdissect(["list", "-"]).run_with(&talk.file());
        ran.text().lines().skip(4).collect::<String>()
    };
    assert_eq!(notes_after(400), "");
    let expected = "note: 2 Fetch requests had no response when the capture ended; the oldest is #1";
    assert_eq!(notes_after(9000), expected);
}

#[test]
fn connections_with_tls_share_one_note() {
    let notes = |options: &[&str]| {
        let ran = kdissect(["list", "samples/captures/kafka_python_tls.pcap"]).args(options).run();
        format!("{}{}", ran.text(), ran.errors).matches(" -> ").count()
    };
    let keys = ["--keylog", "samples/captures/kafka_python_tls.keys"];
    assert_eq!([notes(&[]), notes(&keys)], [1, 1]);
    assert_eq!(notes(&[&keys[..], &["--connection", "1,2"]].concat()), 4);
}

#[test]
#[ignore = "slow"]
fn statistics_open_with_their_scale_and_count_the_other_rows() {
    let file = "samples/captures/java_errors.pcap";
    for filter in [&[][..], &["--api", "Metadata"]] {
        let sizes = kdissect(["list", file, "--fields", "size"]).args(filter).run().ok();
        let sizes = Vec::from_iter(sizes.lines().skip(1).map(|size| size.trim().parse::<u64>().unwrap()));
        let text = kdissect(["stats", file]).args(filter).run().ok();
        let first = text.lines().next().unwrap();
        assert!(first.contains(&format!(" s, {} messages (", sizes.len())), "{first}");
        assert!(first.contains(&format!(" {} bytes (", sizes.iter().sum::<u64>())), "{first}");
    }
    assert!(!on_terminal(&format!("stats {file}")).lines().next().unwrap().contains("bytes"));
    for table in ["api", "client", "connection", "client_id+api"] {
        let text = |options: &[&str]| kdissect(["stats", file, "--by", table]).args(options).run().ok();
        let all = text(&["--top", "1000"]);
        assert!(!all.contains("others"), "{all}");
        for options in [&["--top", "2"][..], &["--top", "2", "--reverse"]] {
            let short = text(options);
            let summed = all.lines().count() - short.lines().count() + 1;
            assert!(short.contains(&format!("others ({summed}) ")), "{short}");
        }
    }
}

#[test]
fn a_list_names_a_byte_order_mark_unless_it_has_a_format() {
    let list = || kdissect(["list", "--records", "samples/walkthroughs/stuck.pcap.zst"]);
    let lines = list().run().ok();
    assert!(lines.contains("byte order mark"), "{lines}");
    assert!(lines.lines().all(|line| line.contains("byte order mark") == line.contains(": 123}")), "{lines}");
    assert!(!list().args(["-f", "%s"]).run().ok().contains("byte order mark"));
}

#[test]
fn only_the_docs_of_the_documentation_page_are_truncated() {
    for (file, is_truncated) in [("produce_request_v11", false), ("describe_transactions_request_v0", true)] {
        let arguments = format!("--view tree samples/{file}.bin");
        assert_eq!(kdissect(arguments.split(' ')).run().ok().contains("..."), is_truncated);
        assert_eq!(on_terminal(&arguments).contains("..."), is_truncated);
    }
}

#[test]
fn encrypted_connections_are_counted_once_and_are_not_malformed() {
    let errors = kdissect(["stats", "samples/captures/java_tls_suites.pcap"]).run().errors;
    assert_eq!(errors.matches("not decrypted").count(), 1, "{errors}");
    assert!(errors.contains("--keylog") && !errors.contains("malformed"), "{errors}");
}

#[test]
fn a_table_by_names_drops_latencies_before_it_wraps() {
    let shown = |options: &str, width| {
        let command =
            "\"$KDISSECT\" stats --records --api Produce --by client_id+topic --no-pager --color never";
        Terminal::run(&format!("{command} {options} samples/captures/java_errors.pcap"), width).end().sent
    };
    for (options, width, last_titles, remark) in [
        ("", 130, "responses p50 p95 p99 max", "(p50, p95, p99 and max are latencies)"),
        ("", 105, "responses p50 max", "(p50 and max are latencies; a wider"),
        ("", 100, "responses p50", "(p50 is a latency; a wider"),
        ("", 90, "responses", "also shows latencies)"),
        ("--sort p99", 100, "responses p99", "(p99 is a latency;"),
    ] {
        let text = shown(options, width);
        let titles = Vec::from_iter(text.lines().filter(|line| line.starts_with("client_id")));
        assert!(titles.len() == 1 && crate::common::folded(titles[0]).ends_with(last_titles), "{text}");
        assert!(text.contains(remark), "{text}");
    }
}

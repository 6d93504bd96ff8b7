//! What a report says of the traffic, with a filter and without one.

use crate::common::conversation::{Conversation, produce, produced};
use crate::common::program::{Run, kdissect};

/// Ten writes, one a second, in turn on two connections.
fn writes(acks: i16) -> Vec<u8> {
    let mut talk = Conversation::default();
    for id in 0..10 {
        let port = 40_000 + id as u16 % 2;
        if id < 2 {
            talk.connect(port);
        }
        talk.send(port, &produce(id, acks, &["v"]));
        if acks != 0 {
            talk.answer(port, &produced(id, &[0]));
        }
        talk.now += 1000;
    }
    talk.file()
}

fn run(line: &str, capture: &[u8]) -> String {
    kdissect(line.split_whitespace()).arg("-").run_with(capture).ok()
}

#[test]
fn check_summarizes_the_traffic_unless_a_filter_removes_messages() {
    let capture = writes(-1);
    for (filter, removes) in [
        ("", false),
        ("--from 0s", false),
        ("--api Produce", false),
        ("--connection 1,2", false),
        ("--from 3s", true),
        ("--to 3s", true),
        ("--responses", true),
        ("--connection 2", true),
        ("--host :40000", true),
    ] {
        let text = run(&format!("check {filter}"), &capture);
        assert_eq!(text.contains("What happened"), !removes, "{filter}: {text}");
        assert_eq!(text.contains("with the same filter"), removes, "{filter}: {text}");
        let page = run(&format!("check --format html {filter}"), &capture);
        for part in ["What happened", "From producers to consumers", "Offsets by partition"] {
            assert_eq!(page.contains(part), !removes, "{filter}: {part}");
        }
        assert_eq!(page.contains("stats --by ledger"), removes, "{filter}");
    }
    let page = run("stats --format html --from 3s", &capture);
    assert!(page.contains("What happened") && page.contains("From producers to consumers"));
}

#[test]
fn the_command_for_the_ledger_has_the_same_filter() {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("in.pcap"), writes(-1)).unwrap();
    let output = |line: &str| kdissect(line.split(' ')).current_dir(folder.path()).run().ok();
    let text = output("check --to 3s --ignore acks-one in.pcap");
    assert!(text.ends_with("  kdissect stats --by ledger --to=3s in.pcap\n"), "{text}");
    assert!(output("stats --by ledger --to=3s in.pcap").contains("orders"));
}

#[test]
fn no_findings_says_that_connections_were_left_out() {
    let capture = writes(-1);
    for (filter, says_so) in
        [("--connection 1", true), ("--host :40001", true), ("--host :9092", false), ("--to 3s", false)]
    {
        for format in ["text", "html"] {
            let report = run(&format!("check --format {format} {filter}"), &capture);
            assert!(report.contains("o findings in "), "{filter}");
            assert_eq!(report.contains("the others were not analyzed"), says_so, "{format} {filter}");
        }
    }
}

#[test]
fn records_with_acks_0_are_only_sent() {
    for (acks, is_acknowledged) in [(-1, true), (0, false)] {
        let page = run("check --format html", &writes(acks));
        let has =
            ["received 10 records", "wrote 10 records", "sent 10 records"].map(|words| page.contains(words));
        assert_eq!(has, [is_acknowledged, is_acknowledged, !is_acknowledged]);
    }
}

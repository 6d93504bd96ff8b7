//! `diff` of inputs with several frames, and of connections.

use serde_json::json;

use super::run;
use crate::common::conversation::{Conversation, file_of, frame, produce, produced};
use crate::common::program::{Run, kdissect};
use crate::common::samples;

fn metadata(id: i32) -> Vec<u8> {
    frame("request", "Metadata", id, json!({"topics": []}))
}

/// Connections with a Produce request for each value. The correlation ids begin at `first_id`.
fn traffic(ports: &[u16], first_id: i32, acks: i16, values: &[&str]) -> Conversation {
    let mut traffic = Conversation::default();
    for port in ports {
        traffic.connect(*port);
        for (id, value) in (first_id..).zip(values) {
            traffic.send(*port, &produce(id, acks, &[value]));
            traffic.answer(*port, &produced(id, &[0]));
        }
    }
    traffic
}

#[test]
fn frames_are_paired_and_the_others_are_listed() {
    let a = [produce(1, 1, &["p"]), produced(1, &[0]), produce(2, 1, &["q"]), produced(2, &[0])].concat();
    let b = [produce(1, 1, &["p"]), metadata(7), produce(2, 1, &["q"]), produced(1, &[0]), produced(2, &[6])]
        .concat();
    let ran = run(&a, &b, &[]);
    let text = ran.text();
    assert!(
        ran.status == 1 && text.contains("ProduceResponse v9: frame 4 of a, frame 5 of b\nResponses"),
        "{text}"
    );
    assert!(text.contains("\n+ only in b: MetadataRequest v9, frame 2\n"), "{text}");
    assert!(text.ends_with("4 pairs compared: 3 equal, 1 different; 1 frame only in b\n"), "{text}");
    let objects = run(&a, &b, &["--format=json"]).json_lines();
    let [unpaired, pair] = &objects[..] else { panic!("{objects:?}") };
    assert!(unpaired["a"].is_null() && unpaired["b"]["message"] == "MetadataRequest");
    assert!(pair["a"]["input"] == "a, frame 4" && pair["changed"] == 1);
    assert_eq!(run(&a, &b, &["--frame", "1"]).status, 0);
    assert_eq!(run(&a, &a, &["--format=json"]).ok(), "");
}

#[test]
fn captures_are_compared_without_their_correlation_ids() {
    let a = traffic(&[4000], 1, 1, &["p", "q"]).file();
    assert!(run(&a, &traffic(&[5000], 70, 1, &["p", "q"]).file(), &[]).ok().ends_with("4 equal\n"));
    let ran = run(&a, &traffic(&[5000], 70, 1, &["p", "r"]).file(), &[]);
    assert!(ran.status == 1 && ran.text().contains("\"q\" -> \"r\""), "{}", ran.text());
    assert!(!ran.text().contains("correlation"));
}

#[test]
fn a_difference_that_repeats_is_shown_once() {
    let values = Vec::from_iter((0..8).map(|number| number.to_string()));
    let values = Vec::from_iter(values.iter().map(String::as_str));
    let ran = run(&traffic(&[4000], 1, 1, &values).file(), &traffic(&[4000], 1, -1, &["x"; 8]).file(), &[]);
    let text = ran.text();
    assert!(text.matches("~ Acks").count() == 1 && text.contains("8 times, in messages 1, 3, "), "{text}");
    assert!(text.matches("~ value").count() == 5 && text.contains("3 more with other values"), "{text}");
}

#[test]
fn connections_are_selected_by_their_numbers() {
    let (one, two) = (traffic(&[4000], 1, 1, &["p"]).file(), traffic(&[4000, 4001], 5, 1, &["p"]).file());
    assert_eq!(run(&one, &two, &["--connection", "1,2"]).status, 0);
    assert_eq!(kdissect(["diff", "--connection", "1,2", "-"]).run_with(&two).status, 0);
    let absent = run(&one, &two, &["--connection", "2"]);
    assert!(absent.status == 2 && absent.errors.contains("a: no connection 2"), "{}", absent.errors);
    assert!(run(&one, &two, &[]).text().ends_with("2 pairs compared: 2 equal; 2 messages only in b\n"));
}

#[test]
fn gaps_count_only_in_the_compared_connections() {
    let mut packets = traffic(&[4000, 4001], 1, 1, &["p", "q", "r"]).packets;
    // The second exchange of the first connection.
    packets.drain(5..7);
    let file = file_of(&packets);
    let ran = run(&file, &file, &["--connection", "1"]);
    assert!(ran.status == 1 && ran.errors.contains("has gaps"), "{}", ran.errors);
    assert_eq!(run(&file, &file, &["--connection", "2"]).status, 0);
}

#[test]
fn a_message_within_which_its_connection_ends_is_no_gap() {
    let ending_after = |len: usize| {
        let mut traffic = traffic(&[4000], 1, 1, &["p"]);
        traffic.send(4000, &produce(2, 1, &["q"])[..len]);
        traffic.close(4000);
        traffic.file()
    };
    let (short, long) = (ending_after(40), ending_after(50));
    let ran = run(&short, &short, &[]);
    assert_eq!((ran.status, &*ran.errors), (0, ""));
    assert_eq!(run(&short, &long, &[]).status, 1);
}

#[test]
fn undecrypted_data_and_no_pairs_are_not_equal() {
    let path = samples().join("captures/java_sasl_tls.pcap");
    let (file, keys) = (std::fs::read(&path).unwrap(), path.with_extension("keys"));
    assert_eq!(run(&file, &file, &["--connection", "1"]).status, 1);
    assert_eq!(run(&file, &file, &["--connection", "1", "--keylog", keys.to_str().unwrap()]).status, 0);
    let idle = traffic(&[4000], 1, 1, &[]).file();
    let ran = run(&idle, &idle, &[]);
    assert!(ran.status == 1 && ran.text().contains("nothing was compared"), "{ran:?}");
}

#[test]
fn the_annotated_view_has_the_pairs_that_differ_and_the_same_status() {
    let frames = |acks| [metadata(1), produce(2, acks, &["p"]), produce(3, acks, &["q"])].concat();
    let (a, b) = (frames(1), frames(-1));
    let ran = run(&a, &b, &["--view=annotated"]);
    assert!(ran.status == 1 && ran.text().matches("\n~ Acks").count() == 2, "{}", ran.text());
    assert!(!ran.text().contains("Metadata"));
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("slide.svg");
    for (options, status) in [(&[][..], 1), (&["--frame", "2"], 1), (&["--ignore", "Acks"], 0)] {
        let svg = ["--view=annotated", "--format=svg", "-o", path.to_str().unwrap()];
        assert_eq!(run(&a, &b, &[options, &svg].concat()).status, status);
        assert_eq!(std::fs::read_to_string(&path).unwrap().matches("<svg").count(), 1);
    }
    assert_eq!(run(&a, &b, &["--view=annotated", "--format=json"]).status, 2);
}

//! Responses of real brokers on terminals of the usual widths.

use std::fs;

use kdissect::render::fit::columns;
use serde_json::{Value, json};

use super::{folder, frames, in_terminal, kdissect, text};
use crate::common::samples;

const WIDTHS: [usize; 3] = [80, 120, 160];
const HINT: &str = "hint: --view compact or --view annotated";

const METADATA: [&str; 3] = ["--message", "16", "captures/java_admin.pcap"];
const FETCH: [&str; 3] = ["--message", "50", "captures/kafkajs_codecs.pcap"];
const API_VERSIONS: [&str; 3] = ["--message", "2", "captures/java_errors.pcap"];

fn shown(width: usize, arguments: &[&str]) -> String {
    in_terminal(&samples(), (width, 24), &[arguments, &["--no-pager"]].concat(), &[("NO_COLOR", "1")], "").0
}

fn piped(arguments: &[&str]) -> String {
    text(&kdissect(&samples()).args(arguments).output().unwrap())
}

/// How often a text has some words, however its lines are broken.
fn occurrences(text: &str, words: &str) -> usize {
    let letters = |text: &str| text.replace(['|', '#', ' ', '\n'], "");
    letters(text).matches(&letters(words)).count()
}

#[test]
#[ignore = "needs script"]
fn trees_fit_and_have_every_field() {
    for message in [METADATA, FETCH, API_VERSIONS] {
        let in_pipe = piped(&message);
        assert!(!in_pipe.contains(HINT));
        for width in WIDTHS {
            let tree = shown(width, &message);
            assert!(tree.lines().all(|line| columns(line.as_bytes()) <= width), "{tree}");
            assert_eq!(tree.matches("+-- ").count(), in_pipe.matches("+-- ").count(), "{tree}");
            assert_eq!(tree.matches(HINT).count(), 1, "{tree}");

            let compact = shown(width, &[&message[..], &["--view", "compact"]].concat());
            assert!(compact.lines().all(|line| columns(line.as_bytes()) <= width), "{compact}");
            assert!(
                3 * compact.lines().count() < tree.lines().count() && !compact.contains(HINT),
                "{compact}"
            );
        }
    }
}

#[test]
#[ignore = "needs script"]
fn a_large_metadata_tree_is_hardly_longer_than_in_a_pipe() {
    // The response of a real broker, with its topics repeated up to 2 KB.
    let captured: Value =
        serde_json::from_str(&piped(&[&METADATA[..], &["--format=json"]].concat())).unwrap();
    let message = &captured["message"];
    let mut body = message["body"].clone();
    let topics = body["topics"].as_array().unwrap().clone();
    body["topics"] = Value::from_iter(topics.iter().cycle().take(5 * topics.len()).cloned());
    let version = message["apiVersion"].to_string();
    let response = json!([{ "direction": "response", "apiName": "Metadata", "apiVersion": message["apiVersion"],
        "correlationId": 1, "body": body }]);
    let frame = frames(&response).concat();
    assert!(frame.len() > 2000, "{}", frame.len());
    let file = folder("large_metadata").join("metadata.bin");
    fs::write(&file, frame).unwrap();

    let file = file.to_str().unwrap();
    let arguments = ["--view", "tree", "--response", "--api", "Metadata", "--api-version", &version, file];
    let in_pipe = piped(&arguments).lines().count();
    for width in WIDTHS {
        let lines = shown(width, &arguments).lines().count();
        assert!(in_pipe <= lines && 10 * lines <= 13 * in_pipe, "{width} columns: {lines} for {in_pipe}");
    }
}

#[test]
#[ignore = "needs script"]
fn a_doc_with_its_own_lines_is_shown_once() {
    let long = "Counter that increases with every leader election";
    let partitions = occurrences(&piped(&METADATA), long);
    assert!(partitions > 5);
    for view in ["page", "tree"] {
        let message = [&METADATA[..], &["--view", view]].concat();
        assert_eq!(occurrences(&shown(80, &message), long), 1, "{view}");
        assert_eq!(occurrences(&shown(80, &[&message[..], &["--docs", "full"]].concat()), long), partitions);
    }
    // Here it fits beside its field.
    assert_eq!(occurrences(&shown(160, &METADATA), long), partitions);

    let responses =
        ["--view", "tree", "--api", "ApiVersions", "--responses", "--first", "3", API_VERSIONS[2]];
    let three = shown(80, &responses);
    assert_eq!(occurrences(&three, "Milliseconds to wait before the next request"), 3, "{three}");
    assert_eq!(occurrences(&three, "matches the correlation_id of the request"), 1, "{three}");
    assert_eq!(occurrences(&three, "patched after encoding"), 1, "{three}");

    let log = shown(80, &["payments-0/00000000000000000004.log"]);
    assert_eq!(occurrences(&log, "number of bytes that follow this field"), 1, "{log}");
}

#[test]
#[ignore = "needs script"]
fn only_a_long_message_suggests_the_compact_view() {
    assert!(!shown(80, &["end_txn_request_v4.bin"]).contains(HINT));
    assert!(!shown(80, &[&METADATA[..], &["--max-depth", "2"]].concat()).contains(HINT));
    let frame = fs::read(samples().join("metadata_response_v12.bin")).unwrap();
    let file = folder("long_malformed").join("frame.bin");
    fs::write(&file, &frame[..frame.len() - 3]).unwrap();
    let arguments = ["--response", "--api", "Metadata", "--api-version", "12", file.to_str().unwrap()];
    let malformed = shown(80, &arguments);
    let places = ["error:", HINT, "byte layout"].map(|part| malformed.find(part).expect(&malformed));
    assert!(places.is_sorted(), "{malformed}");
}

#[test]
#[ignore = "needs script"]
fn a_row_of_errors_keeps_its_latency_and_its_error() {
    let arguments = ["list", "--errors", "captures/java_errors.pcap"];
    let in_pipe = piped(&arguments);
    for width in WIDTHS {
        let list = shown(width, &arguments);
        assert!(list.lines().all(|line| columns(line.as_bytes()) <= width), "{list}");
        let rows = Vec::from_iter(list.lines().filter(|line| line.contains('←')));
        assert!(rows.len() == 13 && rows.iter().all(|row| row.contains(" ms")), "{list}");
        assert_eq!(list.matches("2026-12-01").count(), 1, "{list}");
        for row in in_pipe.lines().skip(1) {
            let is_error = |word: &&str| word.contains('_') && !word.contains(char::is_lowercase);
            let name = row.split(' ').find(is_error).unwrap();
            let error = &row[row.find(name).unwrap()..];
            assert!(list.contains(error), "{error}: {list}");
        }
    }
    let wide = shown(160, &arguments);
    assert_eq!(wide.lines().count(), 2 + 13, "{wide}");
    assert!(wide.contains("OFFSET_OUT_OF_RANGE for orders-0"), "{wide}");
    assert!(wide.contains("TOPIC_ALREADY_EXISTS for orders"), "{wide}");
    assert!(!shown(160, &[&arguments[..], &["--time", "relative"]].concat()).contains("2026"));
}

#[test]
#[ignore = "needs script"]
fn a_list_says_when_the_date_changes() {
    // Each packet of a pcap file begins with its seconds. The messages from the 12th on are a day later.
    let mut capture = fs::read(samples().join("captures/java_errors.pcap")).unwrap();
    let number = |capture: &[u8], at: usize| u32::from_le_bytes(capture[at..at + 4].try_into().unwrap());
    let mut at = 24;
    for packet in 1.. {
        if at == capture.len() {
            break;
        }
        if packet >= 23 {
            let later = number(&capture, at) + 86_400;
            capture[at..at + 4].copy_from_slice(&later.to_le_bytes());
        }
        at += 16 + number(&capture, at + 8) as usize;
    }
    let file = folder("two_days").join("capture.pcap");
    fs::write(&file, capture).unwrap();
    let starts = |options: &[&str]| {
        let list =
            shown(160, &[&["list", "--message", "10,12,14", file.to_str().unwrap()], options].concat());
        let lines = list.lines().skip(1).map(|line| line.trim_start().replace("on ", "on:"));
        Vec::from_iter(lines.map(|line| line.split(' ').next().unwrap().to_owned()))
    };
    assert_eq!(starts(&[]), ["2026-12-01", "10", "2026-12-02", "12", "14"]);
    assert_eq!(
        starts(&["--sort", "size"]),
        ["2026-12-01", "14", "on:2026-12-02", "12", "on:2026-12-02", "10"]
    );
}

#[test]
#[ignore = "needs script"]
fn a_change_takes_one_line_if_it_fits() {
    let folder = folder("api_versions");
    for (name, capture) in [("old.bin", "captures/kafkajs_codecs.pcap"), ("new.bin", API_VERSIONS[2])] {
        let arguments = ["--api", "ApiVersions", "--responses", "--first", "1", "--format=json", capture];
        let mut message =
            serde_json::from_str::<Value>(&piped(&arguments)).unwrap()["message"]["body"].take();
        let mut keys = message["apiKeys"].take();
        if name == "old.bin" {
            keys.as_array_mut().unwrap().iter_mut().for_each(|key| key["maxVersion"] = 99.into());
        }
        let response = json!([{ "direction": "response", "apiName": "ApiVersions", "apiVersion": 3,
            "correlationId": 1, "body": { "errorCode": 0, "apiKeys": keys, "throttleTimeMs": 0 } }]);
        fs::write(folder.join(name), frames(&response).concat()).unwrap();
    }
    let arguments =
        ["diff", "--no-pager", "--response", "--api=ApiVersions", "--api-version=3", "old.bin", "new.bin"];
    let in_pipe = text(&kdissect(&folder).args(arguments).output().unwrap());
    let changes = Vec::from_iter(in_pipe.lines().filter(|line| line.starts_with("  ~")));
    assert!(
        changes.len() == 5
            && changes[4].contains(" more places")
            && in_pipe.contains("ApiKeys[Produce]\n  ~ MaxVersion = 99 -> 13\n"),
        "{in_pipe}"
    );
    let unpadded = |line: &str| Vec::from_iter(line.split_whitespace()).join(" ");
    for width in WIDTHS {
        let diff = in_terminal(&folder, (width, 24), &arguments, &[("NO_COLOR", "1")], "").0;
        let lines = Vec::from_iter(diff.lines().map(unpadded));
        for change in changes.iter().map(|change| unpadded(change)) {
            assert_eq!(lines.contains(&change), change.len() <= width, "{change}: {diff}");
        }
    }
}

#[test]
#[ignore = "needs script"]
fn the_notes_of_statistics_are_broken_between_words() {
    let arguments = ["stats", "--by", "topic", "--slower-than", "1us", "walkthroughs/stuck.pcap.zst"];
    let in_pipe = piped(&arguments);
    let notes = Vec::from_iter(in_pipe.lines().filter(|line| line.starts_with("kdissect: note:")));
    assert!(notes.iter().any(|note| note.len() > 80), "{in_pipe}");
    let stats = shown(80, &arguments);
    assert!(stats.lines().all(|line| columns(line.as_bytes()) <= 80), "{stats}");
    assert!(notes.iter().all(|note| stats.replace('\n', " ").contains(note)), "{stats}");
}

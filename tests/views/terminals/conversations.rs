//! The room for the line of a message in a list, and the overview of a capture.

use std::fs;

use kdissect::render::fit::columns;
use serde_json::json;

use super::in_terminal;
use crate::common::conversation::{Conversation, frame};
use crate::common::program::{Run, kdissect};
use crate::common::samples;

fn shown(folder: &std::path::Path, width: usize, arguments: &[&str]) -> Vec<String> {
    let arguments = [arguments, &["--no-pager", "--color", "never"]].concat();
    in_terminal(folder, (width, 50), &arguments, &[], "")
        .0
        .lines()
        .map(|line| line.trim_end().to_owned())
        .collect()
}

#[test]
#[ignore = "needs script"]
fn the_line_gets_the_room_but_named_columns_stay() {
    let list = |width, options: &[&str]| {
        shown(&samples().join("captures"), width, &[&["list", "java_consumer_group.pcap"], options].concat())
    };
    for (width, least) in [(80, 28), (120, 50)] {
        let rows = list(width, &[]);
        let start = rows[0].find("about").unwrap();
        assert!(
            width - start >= least && !rows[0].contains("size") && !rows[0].contains("corr"),
            "{}",
            rows[0]
        );
        assert!(rows.iter().all(|row| columns(row.as_bytes()) <= width));
        // A long name takes the place of the latency that a request does not have.
        let join = rows.iter().find(|row| row.contains("ConsumerGroupHeartbeat v1")).unwrap();
        assert!(String::from_iter(join.chars().skip(start)).starts_with("join, group billing"), "{join}");
    }
    assert!(list(80, &["--sort", "size"])[0].contains("size"));
    assert!(list(60, &["--sort", "latency"])[0].contains("latency"));
    assert!(list(60, &["--columns", "client"])[0].contains("client"));
}

#[test]
fn wide_and_combining_letters_keep_the_columns_aligned() {
    let mut talk = Conversation::default();
    for (port, client) in [(50_000, "plain"), (50_001, "注文サービス"), (50_002, "cafe\u{301}")] {
        let request = json!({"direction": "request", "apiName": "ApiVersions", "apiVersion": 0, "correlationId": 1,
            "clientId": client, "body": {}});
        talk.connect(port);
        talk.send(port, &kdissect(["encode", "-"]).run_with(request.to_string().as_bytes()).bytes);
    }
    let list = kdissect(["list", "--columns", "client", "-"]).run_with(&talk.file());
    let arrows = Vec::from_iter(
        list.text().lines().filter_map(|row| Some(columns(row.split_once('→')?.0.as_bytes()))),
    );
    assert_eq!(arrows, [arrows[0]; 3]);
}

#[test]
#[ignore = "needs script"]
fn a_capture_opens_with_the_figures_of_stats() {
    let folder = tempfile::tempdir().unwrap();
    fs::copy(samples().join("captures/java_errors.pcap"), folder.path().join("my errors.pcap")).unwrap();
    let screen = shown(folder.path(), 200, &["my errors.pcap", "--port", "19092"]);
    let stats =
        kdissect(["stats", "--format", "json"]).arg(folder.path().join("my errors.pcap")).run().json();
    let apis = stats["apis"].as_array().unwrap();
    let messages = |name: Option<&str>| -> u64 {
        let rows = apis.iter().filter(|row| name.is_none_or(|name| row["apiName"] == name));
        rows.map(|row| row["requests"].as_u64().unwrap() + row["responses"].as_u64().unwrap()).sum()
    };
    assert!(screen[0].starts_with("my errors.pcap: "), "{}", screen[0]);
    assert!(screen[0].contains(&format!(" s, {} messages on ", messages(None))), "{}", screen[0]);
    assert_eq!(screen[1], "  brokers  127.0.0.1:19092, 127.0.0.1:19094");
    assert!(screen[3].contains(&format!("Metadata {}", messages(Some("Metadata")))), "{}", screen[3]);
    let (name, first) =
        (screen[4].split_whitespace().nth(1).unwrap(), screen[4].split("first in message ").nth(1).unwrap());
    let with_error =
        ["list", "--fields", "number", "--format", "csv", "--where", &format!("error == {name}")];
    let numbers = kdissect(with_error).arg(folder.path().join("my errors.pcap")).run().ok();
    assert_eq!(numbers.lines().nth(1), first.split(')').next());
    assert!(
        screen[5].starts_with("  next     kdissect list --port 19092 'my errors.pcap' "),
        "{}",
        screen[5]
    );
    assert!(screen[9].starts_with("-- #1 "), "{}", screen[9]);
}

#[test]
#[ignore = "needs script"]
fn filters_views_small_captures_and_pipes_get_no_overview() {
    let folder = tempfile::tempdir().unwrap();
    for (name, messages) in [("many.pcap", 21), ("few.pcap", 20)] {
        let mut talk = Conversation::default();
        talk.connect(50_000);
        (0..messages)
            .for_each(|id| talk.send(50_000, &frame("request", "OffsetCommit", id, json!({"groupId": "g"}))));
        fs::write(folder.path().join(name), talk.file()).unwrap();
    }
    let first = |arguments: &[&str]| shown(folder.path(), 100, arguments).remove(0);
    assert!(first(&["many.pcap"]).starts_with("many.pcap: "));
    assert!(first(&["few.pcap"]).starts_with("hint: "));
    assert!(first(&["many.pcap", "--view", "tree"]).starts_with("hint: "));
    assert!(first(&["many.pcap", "--api", "OffsetCommit"]).starts_with("-- #1 "));
    assert!(kdissect([folder.path().join("many.pcap")]).run().text().starts_with("-- #1 "));
}

#[test]
#[ignore = "needs script"]
fn a_short_capture_with_trouble_gets_an_overview_without_routine_codes() {
    let folder = tempfile::tempdir().unwrap();
    let mut talk = Conversation::default();
    for code in [79, 16] {
        talk.exchange((50_000, "till"), ("JoinGroup", 5), json!({}), json!({"errorCode": code}));
    }
    talk.send(50_000, &frame("request", "OffsetCommit", 9, json!({"groupId": "g"})));
    talk.close(50_000);
    fs::write(folder.path().join("short.pcap"), talk.file()).unwrap();
    let screen = shown(folder.path(), 120, &["short.pcap"]);
    assert_eq!(screen[4], "  errors   NOT_COORDINATOR 1 (first in message 4)");
    assert!(
        screen[5].starts_with("  trouble  1 request to ") && screen[5].ends_with("(message 5)"),
        "{screen:?}"
    );
}

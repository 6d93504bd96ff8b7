//! `kdissect list --format mermaid`.

use std::process::Command;

use kdissect::protocol::decode::Decoder;
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::layout::value::Struct;
use kdissect::protocol::schema::Direction;
use kdissect::render::capture::mermaid::MAX_TEXT_SIZE;
use kdissect::values;
use serde_json::{Value, json};

use crate::common::program::{Ran, Run, kdissect};
use crate::common::{make_frame, samples};

/// Names that would end a statement, add one, configure Mermaid, or be taken for HTML, a formula or an entity.
const HOSTILE: [&str; 16] = [
    "a;b1->>c1:forged",
    "x\nNote over c1: forged",
    "%%{init:{'theme':'dark'}}%%",
    "<br/><img src=x onerror=alert(1)>",
    "#59;&amp;&#60;",
    "$$x^2$$",
    "wrap:x",
    "nowrap:x",
    "style:#;",
    "classDef:#;",
    "\u{fb02}\u{b0}\u{b0}60\u{b6}\u{df}",
    "```",
    "end",
    "x@{\"type\":\"queue\"}",
    " ",
    "日本 🎉 \\ **as** b",
];

fn of_capture(arguments: &[&str]) -> Ran {
    kdissect(["list"]).args(arguments).arg(samples().join("captures/java_errors.pcap")).run()
}

/// Heartbeat requests with each name as the client id and as the group.
fn heartbeats<'n>(names: impl IntoIterator<Item = &'n str>) -> Vec<u8> {
    let catalogue = Catalogue::embedded();
    let mut decoder = Decoder::new(&catalogue);
    let frame = |name| {
        make_frame(&mut decoder, (Direction::Request, 12, 0), &Struct::from(values![name, 3, "m"]), 1, name)
    };
    names.into_iter().flat_map(frame).collect()
}

fn of_frames(frames: &[u8], arguments: &[&str]) -> Ran {
    kdissect(["list", "-"]).args(arguments).run_with(frames)
}

/// The texts in the picture that Mermaid draws.
fn drawn(diagram: &str) -> Value {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/views/mermaid.mjs");
    let ran = Command::new("node").arg(script).run_with(diagram.as_bytes());
    assert_eq!(ran.status, 0, "{}\n{diagram}", ran.errors);
    let picture = ran.json();
    assert_eq!((&picture["diagramType"], &picture["limit"]), (&json!("sequence"), &json!(MAX_TEXT_SIZE)));
    picture
}

fn assert_has_lines(picture: &Value, lines: &[Value]) {
    let arrows = picture["arrows"].as_array().unwrap();
    assert_eq!(arrows.len(), lines.len());
    for (arrow, line) in arrows.iter().map(|arrow| arrow.as_str().unwrap()).zip(lines) {
        assert!(arrow.starts_with(&format!("{}. ", line["number"])), "{arrow}");
        assert_eq!(
            arrow.split_once(": ").map_or("", |(_, about)| about),
            line["about"].as_str().unwrap_or("")
        );
    }
}

#[test]
fn the_selected_messages_are_arrows_between_their_client_and_broker() {
    let diagram = of_capture(&["--format=mermaid", "--message=31,32"]).ok();
    let lines = Vec::from_iter(diagram.lines().map(str::trim));
    assert_eq!(lines[..2], ["sequenceDiagram", "participant c1 as order-service"]);
    assert!(lines[2].starts_with("participant b1 as 127.0.0.1:"), "{diagram}");
    assert!(lines[3].starts_with("c1->>b1: 31. Produce v"), "{diagram}");
    assert!(
        lines[4].starts_with("b1-->>c1: 32. Produce v") && lines[4].contains("MESSAGE_TOO_LARGE"),
        "{diagram}"
    );
    assert_eq!(lines.len(), 5);
    assert_eq!(of_capture(&["--format=mermaid", "--top=3"]).ok().matches("->>").count(), 3);
}

#[test]
fn a_diagram_above_the_limit_is_refused_with_the_number_that_fits() {
    let frames = heartbeats(["billing"; 1000]);
    let refused = of_frames(&frames, &["--format=mermaid"]);
    assert_eq!((refused.status, refused.text()), (2, ""));
    assert!(
        refused.errors.contains("1000 messages") && refused.errors.contains("--api"),
        "{}",
        refused.errors
    );
    let fitting: usize = refused.errors.trim().rsplit(' ').next().unwrap().parse().unwrap();
    let first = |count: usize| of_frames(&frames, &["--format=mermaid", "--first", &count.to_string()]);
    assert!((MAX_TEXT_SIZE - 100..=MAX_TEXT_SIZE).contains(&first(fitting).ok().len()));
    assert_eq!(first(fitting + 1).status, 2);
}

#[test]
fn options_without_a_place_in_a_diagram_are_rejected() {
    for option in
        ["--records", "--partitions", "--sort=size", "--reverse", "--fields=api", "--columns=client"]
    {
        let ran = of_capture(&["--format=mermaid", option]);
        assert!(ran.status == 2 && ran.errors.contains("--format mermaid"), "{option}: {}", ran.errors);
    }
}

#[test]
#[ignore = "needs Node.js and Mermaid"]
fn mermaid_draws_the_lines_of_the_list() {
    let picture = drawn(&of_capture(&["--format=mermaid"]).ok());
    assert_has_lines(&picture, &of_capture(&["--format=json", "--fields=number,about"]).json_lines());
    assert_has_lines(&drawn(of_capture(&["--format=mermaid", "--topic=absent"]).text()), &[]);
}

#[test]
#[ignore = "needs Node.js and Mermaid"]
fn mermaid_draws_hostile_names_as_text() {
    let frames = heartbeats(HOSTILE);
    let diagram = of_frames(&frames, &["--format=mermaid"]).ok();
    assert!(!diagram.contains(['`', '<', '%', '$']), "{diagram}");
    let picture = drawn(&diagram);
    let lines = of_frames(&frames, &["--format=json", "--fields=number,about"]).json_lines();
    assert_has_lines(&picture, &lines);
    let lanes = picture["lanes"].as_array().unwrap();
    assert_eq!(lanes.len(), HOSTILE.len() + 1, "{lanes:?}");
    // Each client has the name of its group, as the list spells it.
    for line in lines {
        let is_named = |lane: &Value| {
            line["about"].as_str().unwrap().contains(&format!("group {},", lane.as_str().unwrap()))
        };
        assert!(lanes.iter().any(is_named), "{line}: {lanes:?}");
    }
}

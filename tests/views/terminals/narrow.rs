//! The tree in a terminal says what it says in a pipe, within the width and with each location beside its name.
//! Only record data that is text looks different.

use std::fs;

use fastrand::Rng;
use kdissect::protocol::decode::{Decoder, Frame};
use kdissect::protocol::encode::sample;
use kdissect::protocol::tree::Tree;
use kdissect::render::fit::columns;
use kdissect::render::message::tree::{parts, write_tree};
use kdissect::render::{Docs, Options, Theme, View};

use super::in_terminal;
use crate::common::sweep::{Sweep, sweep_tests};
use crate::common::{self, all_messages, catalogue, decode, files, make_frame, samples};

fn written(view: View<'_>, docs: Docs, width: Option<usize>) -> String {
    let usual = Options::default();
    let options = Options { docs, fit: width.is_some(), width: width.unwrap_or(usual.width), ..usual };
    let mut text = Vec::new();
    write_tree(&mut text, view, &options, &Theme::plain().fitted(width)).unwrap();
    String::from_utf8(text).unwrap()
}

/// The rows of each node, without the lines of the tree.
fn rows_of_nodes(text: &str) -> Vec<Vec<&str>> {
    let mut nodes = vec![Vec::new()];
    for row in text.lines() {
        let row = row.trim_start_matches(['|', ' ']);
        match row.strip_prefix("+-- ") {
            Some(first) => nodes.push(vec![first]),
            None => nodes.last_mut().unwrap().push(row),
        }
    }
    nodes
}

fn check(view: View<'_>, docs: Docs, width: usize) {
    let piped = written(view, docs, None);
    let shown = written(view, docs, Some(width));
    assert!(shown.lines().all(|row| columns(row.as_bytes()) <= width), "{width} columns:\n{shown}");
    let lines = parts::lines(view);
    let (piped_nodes, shown_nodes) = (rows_of_nodes(&piped), rows_of_nodes(&shown));
    assert_eq!((piped_nodes.len(), shown_nodes.len()), (lines.len(), lines.len()), "{shown}");
    let wide = written(view, docs, Some(10_000));
    let wide_nodes = rows_of_nodes(&wide);
    for (index, (line, rows)) in lines.iter().zip(shown_nodes).enumerate() {
        let letters = |rows: &[&str]| rows.concat().replacen(&line.location, "", 1).replace([' ', '|'], "");
        let whole = &wide_nodes[index];
        if !matches!(line.title().as_str(), "key bytes" | "value bytes") {
            assert_eq!(letters(whole), letters(&piped_nodes[index]));
        }
        assert_eq!(letters(&rows), letters(whole), "{width} columns");
        let Some((head, _)) = rows[0].split_once(&line.location) else {
            panic!("{width} columns: the location is not beside the name: {rows:#?}");
        };
        if head.contains(" = ") {
            let rest = whole[0].strip_prefix(head.trim_end()).unwrap().trim_start();
            assert!(rest.starts_with(['(', '=', '[']), "{width} columns: a value is split: {rows:#?}");
        }
    }
}

fn messages_of_all_apis(sweep: &Sweep) {
    let mut decoder = Decoder::new(catalogue());
    let mut random = Rng::with_seed(common::seed());
    let mut tree = Tree::new();
    for message in sweep.of(all_messages(catalogue())) {
        let body = sample::random(common::layouts(&mut decoder, message).1, &mut random);
        let frame = make_frame(&mut decoder, message, &body, 7, "narrow");
        let heading = decode(&mut decoder, message, &frame, &mut tree);
        let view = View::new(&tree, Frame { bytes: &frame, sized: true }, &heading, catalogue());
        let docs = [Docs::Short, Docs::Short, Docs::Full, Docs::None][random.usize(..4)];
        check(view, docs, random.usize(60..=120));
    }
}
sweep_tests!(messages_of_all_apis);

#[test]
#[ignore = "slow"]
fn requests_with_records_and_payloads() {
    let mut decoder = Decoder::new(catalogue());
    let mut tree = Tree::new();
    let mut requests = files(&samples(), "bin");
    requests.retain(|file| file.file_name().unwrap().to_str().unwrap().contains("_request_"));
    assert!(requests.len() > 10);
    for file in requests {
        let bytes = fs::read(file).unwrap();
        let frame = Frame { bytes: &bytes, sized: true };
        let heading = decoder.request(frame, &mut tree);
        for width in (60..=120).step_by(4) {
            check(View::new(&tree, frame, &heading, catalogue()), Docs::Short, width);
        }
    }
}

#[test]
fn a_wide_terminal_has_columns_that_cost_no_line() {
    let mut decoder = Decoder::new(catalogue());
    let mut tree = Tree::new();
    for name in ["offset_commit_request_v9.bin", "fetch_request_v17.bin", "create_topics_request_v7.bin"] {
        let bytes = fs::read(samples().join(name)).unwrap();
        let frame = Frame { bytes: &bytes, sized: true };
        let heading = decoder.request(frame, &mut tree);
        let view = View::new(&tree, frame, &heading, catalogue());
        let percent_in_column = |width| {
            let text = written(view, Docs::Short, width);
            let places = Vec::from_iter(text.lines().filter_map(|row| row.find("[0x")));
            let counts = places.iter().map(|place| places.iter().filter(|other| *other == place).count());
            100 * counts.max().unwrap() / places.len()
        };
        assert!(percent_in_column(Some(200)) >= 90, "{name}");
        assert!(percent_in_column(Some(159)) < 50 && percent_in_column(None) < 50, "{name}");
        let rows = |width| written(view, Docs::Short, Some(width)).lines().count();
        for width in [160, 175, 200] {
            check(view, Docs::Short, width);
            assert!(rows(width) <= rows(159), "{name}");
        }
    }
}

#[test]
#[ignore = "needs script"]
fn the_first_screen_says_what_a_message_holds() {
    for input in [&["offset_commit_response_v8_errors.bin"][..], &["produce_request_v11.bin"]] {
        let shown = on_terminal(120, input);
        let summary = shown.lines().skip_while(|row| !row.ends_with("on the wire")).nth(1).unwrap();
        let piped = |command: &[&str]| {
            super::text(&super::kdissect(&samples()).args(command).args(input).output().unwrap())
        };
        let size = samples().join(input[0]).metadata().unwrap().len();
        assert!(
            summary.len() > 10 && piped(&["list"]).contains(&format!(" {size} {summary}\n")),
            "{summary}"
        );
        assert!(!piped(&[]).contains(summary));
    }
    let large = ["--message", "2", "captures/java_errors.pcap"];
    let shown = on_terminal(80, &large);
    assert!(
        shown.lines().take(24).any(|row| row == "object tree") && shown.contains("--view bytes"),
        "{shown}"
    );
    assert!(!on_terminal(80, &[&large[..], &["--view", "bytes"]].concat()).contains("more bytes"));
}

#[test]
#[ignore = "needs script"]
fn a_narrow_terminal_explains_each_error_and_labels_each_element() {
    let shown = on_terminal(80, &["--view", "tree", "offset_commit_response_v8_errors.bin"]);
    let words = common::folded(&shown.replace('|', ""));
    for part in
        ["partition 0 +--", "partition 1, ILLEGAL_GENERATION", "is not the group's current generation"]
    {
        assert!(words.contains(part), "{part}: {shown}");
    }
}

fn on_terminal(width: usize, arguments: &[&str]) -> String {
    in_terminal(&samples(), (width, 24), &[arguments, &["--no-pager"]].concat(), &[("NO_COLOR", "1")], "").0
}

#[test]
#[ignore = "needs script"]
fn a_narrow_terminal_indents_less_except_in_a_page() {
    let (half, whole) = ("\n| +-- size int32", "\n|   +-- size int32");
    assert!(on_terminal(80, &["produce_request_v11.bin"]).contains(half));
    assert!(on_terminal(120, &["produce_request_v11.bin"]).contains(whole));
    assert!(on_terminal(80, &["page", "Produce"]).contains(whole));
}

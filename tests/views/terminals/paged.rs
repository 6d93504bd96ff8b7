//! Long output on a terminal goes through a pager.

use std::fs;
use std::path::{Path, PathBuf};

use super::{folder, in_terminal, kdissect, run_in_terminal, text};
use crate::common::program;

/// A request whose size field claims too much, in a folder with a capture.
fn prepared(name: &str) -> PathBuf {
    let folder = folder(name);
    let samples = crate::common::samples();
    fs::copy(samples.join("captures/java_errors.pcap"), folder.join("capture.pcap")).unwrap();
    fs::copy(samples.join("end_txn_request_v4.bin"), folder.join("frame.bin")).unwrap();
    let mut frame = fs::read(folder.join("frame.bin")).unwrap();
    frame[3] += 1;
    fs::write(folder.join("cut.bin"), frame).unwrap();
    folder
}

/// A pager that keeps what it gets.
const KEEPS: (&str, &str) = ("PAGER", "cat > paged.txt");

/// Runs the program with that pager. Returns what the terminal gets, what the pager gets, and the exit status.
fn run(folder: &Path, rows: usize, arguments: &[&str]) -> (String, String, i32) {
    _ = fs::remove_file(folder.join("paged.txt"));
    let environment = [KEEPS, ("NO_COLOR", "1")];
    let (shown, status) = in_terminal(folder, (120, rows), arguments, &environment, "");
    (shown, fs::read_to_string(folder.join("paged.txt")).unwrap_or_default(), status)
}

#[test]
#[ignore = "needs script"]
fn only_output_that_is_longer_than_the_terminal_is_paged() {
    let folder = prepared("paged");
    let arguments = ["--view", "tree", "--docs", "none", "frame.bin"];
    let piped = text(&kdissect(&folder).args(arguments).output().unwrap());
    let lines = piped.lines().count();
    for (rows, is_paged) in [(lines - 5, true), (lines, true), (lines + 1, false), (100, false)] {
        let (shown, paged, status) = run(&folder, rows, &arguments);
        let (expected, other) = if is_paged { (&paged, &shown) } else { (&shown, &paged) };
        assert_eq!((expected, other.as_str(), status), (&piped, "", 0), "{lines} lines in {rows} rows");
    }
    let (shown, paged, _) = run(&folder, 5, &[&["--no-pager"], &arguments[..]].concat());
    let hint = "hint: --view compact or --view annotated shows this message in fewer lines\n";
    assert_eq!((shown, paged.as_str()), (format!("{hint}{piped}"), ""));
}

#[test]
#[ignore = "needs script"]
fn a_tour_is_paged() {
    let folder = folder("paged_tour");
    let (shown, paged, status) = run(&folder, 24, &["tour", "first-messages"]);
    assert!(shown.is_empty() && paged.starts_with("First messages") && status == 0, "{shown}");
    assert_eq!(run(&folder, 24, &["tour", "first-messages", "--no-pager"]), (paged, String::new(), 0));
}

#[test]
#[ignore = "needs script"]
fn only_the_long_help_is_paged() {
    let folder = folder("paged_help");
    for arguments in [&["--help"][..], &["list", "--help"], &["help", "list"]] {
        let (shown, paged, status) = run(&folder, 24, arguments);
        assert!(shown.is_empty() && paged.contains("--max-memory") && status == 0, "{shown}");
    }
    for arguments in [&["-h"][..], &["--help", "--no-pager"]] {
        let (shown, paged, _) = run(&folder, 24, arguments);
        assert!(shown.contains("Usage:") && paged.is_empty(), "{paged}");
    }
}

#[test]
#[ignore = "needs script"]
fn the_cause_is_repeated_only_if_it_has_left_the_screen() {
    let folder = prepared("repeated");
    let arguments = ["--no-pager", "--view", "tree", "--docs", "none", "cut.bin"];
    let (whole, ..) = run(&folder, 100, &arguments);
    let lines = whole.lines().count();
    assert!(whole.starts_with("error: ") && !whole.contains("kdissect: "), "{whole}");
    for (rows, is_repeated) in [(lines + 1, false), (lines, true)] {
        let (shown, ..) = run(&folder, rows, &arguments);
        assert_eq!(shown.contains("kdissect: cut.bin: error: "), is_repeated, "{rows} rows: {shown}");
    }
}

#[test]
#[ignore = "needs script"]
fn the_exit_status_is_that_of_the_program() {
    let folder = prepared("status");
    let (shown, paged, status) = run(&folder, 10, &["cut.bin"]);
    assert_eq!(status, 1);
    // The pager has the diagnosis and the page, and the cause remains after it.
    assert!(paged.starts_with("error: ") && paged.contains("\nEndTxnRequest v4"), "{paged}");
    assert!(shown.starts_with("kdissect: cut.bin: error: ") && !paged.contains("kdissect: "), "{shown}");
    let (shown, paged, status) = run(&folder, 10, &["cut.bin", "missing.bin"]);
    assert_eq!((paged.as_str(), status), ("", 2), "{shown}");
    assert!(shown.contains("kdissect: missing.bin: "), "{shown}");
}

#[test]
#[ignore = "needs script"]
fn leaving_the_pager_early_is_no_error() {
    let folder = prepared("early");
    for pager in ["head -c 10 > /dev/null", "true"] {
        let environment = [("PAGER", pager)];
        let arguments = ["--full-values", "capture.pcap"];
        let (shown, status) = in_terminal(&folder, (80, 24), &arguments, &environment, "");
        assert_eq!((shown.as_str(), status), ("", 0), "{pager}");
    }
}

#[test]
#[ignore = "needs script"]
fn long_lists_of_the_reference_are_paged() {
    let folder = prepared("reference");
    for (command, word) in [("errors", "NOT_COORDINATOR"), ("types", "varint")] {
        let (shown, _) = in_terminal(&folder, (80, 5), &[command], &[KEEPS], "");
        let paged = std::fs::read_to_string(folder.join("paged.txt")).unwrap();
        assert!(paged.contains(word) && !shown.contains(word), "{command}");
        assert!(in_terminal(&folder, (80, 5), &[command, "--no-pager"], &[KEEPS], "").0.contains(word));
    }
}

#[test]
#[ignore = "needs script"]
fn without_a_pager_there_is_still_output() {
    let folder = prepared("missing");
    for (name, value) in [("PAGER", "no-such-pager"), ("PAGER", ""), ("PAGER", "cat"), ("TERM", "dumb")] {
        let (shown, status) = in_terminal(&folder, (80, 5), &["apis"], &[(name, value)], "");
        assert!(shown.contains("DescribeTransactions") && status == 0, "{name}={value}: {shown}");
    }
}

#[test]
#[ignore = "needs script"]
fn a_growing_capture_is_not_paged() {
    let folder = prepared("live");
    let line = format!("cat capture.pcap | '{}' list -", program::PATH);
    let (shown, status) = run_in_terminal(&folder, (120, 5), &line, &[KEEPS], "");
    assert!(shown.contains("DescribeCluster") && status == 0, "{shown}");
    assert!(!folder.join("paged.txt").exists());
}

#[test]
#[ignore = "needs script and less"]
fn less_shows_colors_until_it_is_left() {
    let folder = prepared("less");
    for less in [None, Some(("LESS", "-M"))] {
        let environment: Vec<_> = less.into_iter().chain([("COLORFGBG", "15;0")]).collect();
        let (shown, status) = in_terminal(&folder, (80, 20), &["frame.bin"], &environment, "q");
        assert_eq!(status, 0, "{shown}");
        assert!(shown.contains("\u{1b}[38;5;250m") && !shown.contains("ESC["), "{shown}");
        assert!(shown.contains("byte layout") && !shown.contains("tagged_fields uvarint"), "{shown}");
    }
}

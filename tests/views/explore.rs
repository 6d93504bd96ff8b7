//! `kdissect explore` in a terminal: keys go in, and an emulator shows what is on the screen.

use crate::common::{self, program};

use std::fs;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use common::samples;
use common::terminal::Terminal;

fn sample(name: &str) -> String {
    samples().join(name).display().to_string()
}

/// A folder for the files of these tests.
fn folder() -> PathBuf {
    let folder = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join("explore");
    fs::create_dir_all(&folder).unwrap();
    folder
}

#[test]
#[ignore = "needs script"]
fn a_frame() {
    let mut terminal =
        Terminal::run(&format!("\"$KDISSECT\" explore {}", sample("end_txn_request_v4.bin")), 80);
    terminal.wait_for("EndTxnRequest struct");
    terminal.press("/committed\r");
    // The byte after its value has the tagged fields.
    terminal.wait_for("byte 0x0032");
    terminal.press("y");
    terminal.wait_for("copied Committed");
    terminal.press("q");
    let end = terminal.end();
    assert_eq!(end.status, 0);
    // "Committed", as base64.
    assert!(end.sent.contains("\x1b]52;c;Q29tbWl0dGVk\x07"));
}

#[test]
#[ignore = "needs script"]
fn a_capture_on_standard_input() {
    let capture = sample("captures/java_errors.pcap");
    let mut terminal = Terminal::run(&format!("cat {capture} | \"$KDISSECT\" explore --errors"), 140);
    // Keys come from the terminal.
    terminal.wait_for("message 1 of 13, filtered from 142");
    terminal.press("\x1b[B\x1b[B");
    terminal.wait_for("message 3 of ");
    terminal.press("f\x15--topic nobody\r");
    terminal.wait_for("no message matches the filter");
    terminal.press("f\x15\r");
    terminal.wait_for(" of 142");
    terminal.press("g");
    terminal.wait_for("message 1 of 142");
    // A click on the third row.
    terminal.press("\x1b[<0;10;5M");
    terminal.wait_for("message 3 of 142");
    terminal.press("?");
    terminal.wait_for("from a request to its response, and back");
    terminal.press("qq");
    assert_eq!(terminal.end().status, 0);
}

#[test]
#[ignore = "needs script"]
fn sorting_and_filters_from_the_selection() {
    let capture = sample("captures/java_errors.pcap");
    let line = format!("\"$KDISSECT\" explore --api Produce --where 'number == 32' {capture}");
    let mut terminal = Terminal::run(&line, 140);
    terminal.wait_for("message 1 of 1, filtered from 142");
    terminal.wait_for("--api Produce --where 'number == 32'");
    terminal.press("=");
    terminal.wait_for("filter: error == MESSAGE_TOO_LARGE");
    terminal.press("\x15request || response\r");
    terminal.wait_for("message 32 of 142");
    terminal.press("c");
    terminal.wait_for("--where 'connection == 4'");
    terminal.press("s");
    terminal.wait_for("slowest first");
    terminal.press("q");
    assert_eq!(terminal.end().status, 0);
}

#[test]
#[ignore = "needs script"]
fn a_segment() {
    let segment = sample("payments-0/00000000000000000004.log");
    let mut terminal = Terminal::run(&format!("\"$KDISSECT\" explore {segment}"), 140);
    terminal.wait_for("message 1 of 24");
    terminal.press("\x1b[F");
    terminal.wait_for("message 24 of 24");
    terminal.wait_for("baseOffset int64 = 27");
    terminal.press("q");
    assert_eq!(terminal.end().status, 0);
}

#[test]
#[ignore = "needs script"]
fn the_terminal_is_restored_by_control_c_and_signals() {
    let file = sample("end_txn_request_v4.bin");
    let mut terminal = Terminal::run(&format!("\"$KDISSECT\" explore {file}"), 80);
    terminal.wait_for("EndTxnRequest");
    terminal.press("\x03");
    assert_eq!(terminal.end().status, 0);
    // The shell writes its number and becomes the program, which is then told to end.
    let number = folder().join("number");
    let line = format!("sh -c 'echo $$ >{}; exec \"$KDISSECT\" explore {file}'; stty -a", number.display());
    let mut terminal = Terminal::run(&line, 80);
    terminal.wait_for("EndTxnRequest");
    let number = fs::read_to_string(number).unwrap();
    assert!(Command::new("kill").arg(number.trim()).status().unwrap().success());
    let end = terminal.end();
    assert!(end.sent.contains(" echo ") && end.sent.contains(" icanon "), "{}", end.sent);
}

#[test]
#[ignore = "needs script"]
fn text_from_the_input_does_not_control_the_terminal() {
    let folder = folder();
    // A Heartbeat request v0 whose group sets the title of the terminal.
    let group = b"\x1b]0;evil\x07";
    let mut body = b"\0\x0c\0\0\0\0\0\x2a\0\x02me\0".to_vec();
    body.push(group.len() as u8);
    body.extend(group);
    body.extend(b"\0\0\0\x07\0\x03m-1");
    let frame = [&(body.len() as u32).to_be_bytes()[..], &body].concat();
    fs::write(folder.join("evil.bin"), frame).unwrap();
    let line = format!("\"$KDISSECT\" explore {}", folder.join("evil.bin").display());
    let mut terminal = Terminal::run(&line, 140);
    terminal.wait_for("\\u{1b}]0;evil\\u{7}");
    terminal.press("/evil\r");
    terminal.wait_for("path GroupId");
    terminal.press("/\x1b]0;evil\x07\r");
    terminal.press("qqq");
    let end = terminal.end();
    assert!(!end.sent.contains("\x1b]0;"), "{:?}", end.sent);
}

#[test]
fn errors_have_status_2() {
    let run = |file: &str| {
        let mut command = program::kdissect([""; 0]);
        let output = command.args(["explore", file]).stdin(Stdio::null()).output().unwrap();
        assert!(output.stdout.is_empty());
        (output.status.code(), String::from_utf8(output.stderr).unwrap())
    };
    let (status, errors) = run(&sample("end_txn_request_v4.bin"));
    assert_eq!(status, Some(2));
    assert!(errors.starts_with("kdissect: standard output is not a terminal"), "{errors}");
    let (status, errors) = run("missing.pcap");
    assert_eq!(status, Some(2));
    assert!(errors.starts_with("kdissect: missing.pcap: "), "{errors}");
    let (status, errors) = run("tests/cli/empty.bin");
    assert_eq!((status, errors.as_str()), (Some(2), "kdissect: tests/cli/empty.bin: empty input\n"));
}

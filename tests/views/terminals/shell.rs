//! The program behaves in a shell: it leaves the keyboard alone, and follows the conventions for variables.

use std::fs;
use std::thread;
use std::time::Duration;

use super::{folder, in_terminal};
use crate::common::samples;
use crate::common::terminal::Terminal;

const QUERY: &str = "\x1b]11;?";
const FRAME: &str = "samples/end_txn_request_v4.bin";

/// Runs a line in a terminal whose background is unknown.
fn shell(line: &str) -> Terminal {
    Terminal::run(&format!("unset COLORFGBG NO_COLOR CLICOLOR COLUMNS PAGER; {line}"), 80)
}

#[test]
#[ignore = "needs script"]
fn the_reply_of_the_terminal_chooses_the_colors() {
    let line = format!("\"$KDISSECT\" --no-pager {FRAME}");
    let with = |colors: &str| shell(&format!("COLORFGBG='{colors}' {line}")).end().sent;
    let light = "\x1b]10;rgb:0000/0000/0000\x07\x1b]11;rgb:ffff/ffff/ffff\x07\x1b[?62c";
    let mut terminal = shell(&line);
    terminal.wait_until_sent(QUERY);
    // Over a slow connection.
    thread::sleep(Duration::from_millis(1200));
    terminal.press(light);
    let sent = terminal.end().sent;
    assert!(
        sent.ends_with(&with("0;15")) && !sent.ends_with(&with("15;0")) && !sent.contains("rgb:"),
        "{sent}"
    );
}

#[test]
#[ignore = "needs script"]
fn only_views_of_messages_ask_for_the_background() {
    for arguments in ["apis", "list samples/conversation.bin", &format!("--format json {FRAME}")] {
        let sent = shell(&format!("\"$KDISSECT\" --no-pager {arguments}")).end().sent;
        assert!(sent.len() > 100 && !sent.contains(QUERY), "{arguments}: {sent}");
    }
}

#[test]
#[ignore = "needs script"]
fn what_is_typed_ahead_stays_for_the_shell() {
    for (ahead, later) in [("make test\n", ""), ("make t", "est\n")] {
        let line =
            format!("read start; \"$KDISSECT\" --no-pager {FRAME}; echo done; read next; echo \"<$next>\"");
        let mut terminal = shell(&line);
        terminal.press(&format!("\n{ahead}"));
        terminal.wait_until_sent("done");
        if !later.is_empty() {
            terminal.press(later);
        }
        let sent = terminal.end().sent;
        assert!(sent.contains("<make test>") && !sent.contains(QUERY), "{sent}");
    }
}

#[test]
#[ignore = "needs script and less"]
fn a_background_job_is_not_stopped() {
    let run = "\"$KDISSECT\" samples/conversation.bin";
    for line in [format!("timeout 100 {run}"), format!("set -m; {run} & wait $!")] {
        let sent = shell(&format!("{line}; echo \"status $?\"")).end().sent;
        assert!(sent.contains("status 0") && sent.lines().count() > 100 && !sent.contains(QUERY), "{sent}");
    }
}

#[test]
#[ignore = "needs script"]
fn variables_turn_colors_on_and_off() {
    for (variables, pipe, expected) in [
        ("", "", true),
        ("NO_COLOR=", "", true),
        ("NO_COLOR=0", "", false),
        ("CLICOLOR=0", "", false),
        ("CLICOLOR=1", "", true),
        ("TERM=dumb", "", false),
        ("NO_COLOR=1 FORCE_COLOR=", "", false),
        ("FORCE_COLOR=", "| cat", false),
        ("FORCE_COLOR=0", "| cat", false),
        ("FORCE_COLOR=1", "| cat", true),
        ("CLICOLOR_FORCE=1", "| cat", true),
    ] {
        let sent = shell(&format!("{variables} \"$KDISSECT\" --no-pager apis {pipe}")).end().sent;
        assert_eq!(sent.contains("\x1b["), expected, "{variables}");
    }
}

#[test]
#[ignore = "needs script"]
fn columns_sets_the_width() {
    for arguments in [&["--no-pager", "end_txn_request_v4.bin"][..], &["list", "--help", "--no-pager"]] {
        let shown = |width, columns| {
            // Bash would replace the variable with the width of the terminal.
            in_terminal(&samples(), (width, 24), arguments, &[("SHELL", "/bin/sh"), ("COLUMNS", columns)], "")
                .0
        };
        let (narrow, wide) = (shown(70, ""), shown(200, ""));
        assert_ne!(narrow, wide);
        assert_eq!(shown(200, "70"), narrow);
        assert_eq!(shown(200, "0"), wide);
    }
}

#[test]
#[ignore = "needs script"]
fn a_pager_that_fails_at_its_start_loses_nothing() {
    let run = |pager| {
        let arguments = ["--docs", "full", "conversation.bin"];
        in_terminal(&samples(), (80, 10), &arguments, &[("PAGER", pager), ("NO_COLOR", "1")], "")
    };
    let whole = run("cat | cat");
    assert!(whole.0.lines().count() > 100);
    for pager in ["false", "no-such-pager", "no-such-pager 2>/dev/null", "cat; exit 3"] {
        assert_eq!(run(pager), whole, "{pager}");
    }
    assert_eq!(run("head -c 10 >/dev/null; exit 2"), (String::new(), 0));
}

#[test]
#[ignore = "needs script and less"]
fn less_shows_arrows_without_a_locale() {
    let arguments = ["list", "captures/java_errors.pcap"];
    for (charset, expected) in [("", "→"), ("ascii", "<E2>")] {
        let environment = [("LC_ALL", "C"), ("LESSCHARSET", charset)];
        let (shown, _) = in_terminal(&samples(), (120, 10), &arguments, &environment, "q");
        assert!(shown.contains(expected), "{shown}");
    }
}

#[test]
#[ignore = "needs script"]
fn explore_ends_quietly_after_a_hangup() {
    let status = folder("hangup").join("status");
    let line =
        format!("trap : HUP; COLORFGBG=0 \"$KDISSECT\" explore {FRAME}; echo $? >'{}'", status.display());
    let mut terminal = shell(&line);
    terminal.wait_for("EndTxnRequest");
    terminal.hang_up();
    let written = (0..6000).find_map(|_| {
        thread::sleep(Duration::from_millis(20));
        fs::read_to_string(&status).ok().filter(|text| !text.is_empty())
    });
    assert_eq!(written.as_deref(), Some("2\n"));
}

#[test]
#[ignore = "needs script"]
fn sorted_rows_of_explore_are_aligned() {
    let mut terminal = shell("COLORFGBG=0 \"$KDISSECT\" explore --errors samples/captures/java_errors.pcap");
    terminal.wait_for("message 1 of 13, filtered from 142");
    terminal.press("s");
    terminal.wait_for("slowest first");
    terminal.press("q");
    let mut parser = vt100::Parser::new(40, 80, 0);
    let sent = terminal.end().sent;
    parser.process(sent.rsplit_once("\x1b[?1049l").unwrap().0.as_bytes());
    let screen = parser.screen().contents();
    let rows = screen.lines().skip(2).take_while(|line| !line.contains('─'));
    let arrows = Vec::from_iter(rows.filter_map(|row| row.chars().position(|c| c == '←' || c == '→')));
    assert!(arrows.len() > 3 && arrows.iter().all(|column| *column == arrows[0]), "{screen}");
}

//! Files that packages install with the program: shell completions and manual pages.

use crate::common::program::{Run, kdissect};
use crate::common::terminal::Terminal;

const COMMANDS: [&str; 17] = [
    "apis",
    "check",
    "completions",
    "diff",
    "encode",
    "errors",
    "exercise",
    "explore",
    "export",
    "follow",
    "list",
    "man",
    "page",
    "sample",
    "stats",
    "tour",
    "types",
];

fn printed(args: &[&str]) -> String {
    let output = kdissect(args).output().unwrap();
    assert!(output.status.success() && output.stderr.is_empty(), "{args:?}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn completions_know_every_command() {
    for shell in ["bash", "elvish", "fish", "powershell", "zsh"] {
        let script = printed(&["completions", shell]);
        for name in COMMANDS.into_iter().chain(["show-secrets"]) {
            assert!(script.contains(name), "{shell} lacks {name}");
        }
    }
    assert_eq!(kdissect(["completions", "tcsh"]).output().unwrap().status.code(), Some(2));
}

#[test]
fn completions_know_apis_errors_and_tours() {
    for shell in ["bash", "elvish", "fish", "powershell", "zsh"] {
        let script = printed(&["completions", shell]);
        for name in ["DescribeTransactions", "NOT_LEADER_OR_FOLLOWER", "sasl-scram"] {
            assert!(script.contains(name), "{shell} lacks {name}");
        }
    }
}

#[test]
#[cfg(unix)]
fn bash_offers_each_name_only_where_it_belongs() {
    let offered = |line: &str| {
        let call = format!(
            "source /dev/stdin; COMP_WORDS=({line}); COMP_CWORD=$((${{#COMP_WORDS[@]}} - 1)); \
             _kdissect kdissect \"${{COMP_WORDS[COMP_CWORD]}}\" \"${{COMP_WORDS[COMP_CWORD - 1]}}\"; echo \"${{COMPREPLY[@]}}\""
        );
        let script = printed(&["completions", "bash"]);
        std::process::Command::new("bash").args(["-c", &call]).run_with(script.as_bytes()).ok()
    };
    for (line, expected) in [
        ("kdissect page DescribeTr", "DescribeTransactions"),
        ("kdissect list --api Heartb", "Heartbeat"),
        ("kdissect errors NOT_LEADER", "NOT_LEADER_OR_FOLLOWER"),
        ("kdissect tour sa", "sasl-scram"),
        ("kdissect tour Heartb", ""),
    ] {
        assert_eq!(offered(line).trim(), expected, "{line}");
    }
}

#[test]
#[ignore = "needs script"]
fn a_terminal_gets_a_manual_page_that_is_readable() {
    for (command, expected) in [("", "Find the cause:"), ("list", "--slower-than <TIME>")] {
        let end = Terminal::run(&format!("NO_COLOR=1 PAGER=cat \"$KDISSECT\" man {command}"), 100).end();
        assert!(end.status == 0 && end.sent.contains(expected), "{}", end.sent);
        assert!(!end.sent.contains(".TH") && !end.sent.contains("\\-"), "{}", end.sent);
    }
}

#[test]
fn every_command_has_a_manual_page() {
    let page = printed(&["man"]);
    assert!(page.contains(".TH kdissect 1") && page.contains("\\-\\-show\\-secrets"), "{page}");
    for name in COMMANDS {
        assert!(page.contains(&format!("kdissect\\-{name}(1)")), "{name} is not in the page");
        assert!(printed(&["man", name]).contains(&format!(".TH kdissect-{name} 1")), "{name}");
    }
    let unknown = kdissect(["man", "lits"]).output().unwrap();
    assert_eq!(unknown.status.code(), Some(2));
    assert!(
        String::from_utf8_lossy(&unknown.stderr).contains("unknown command \"lits\"; did you mean list?")
    );
}

/// The names of all commands, from the manual page.
fn commands() -> Vec<String> {
    let manual = printed(&["man"]);
    let commands = manual.lines().filter_map(|line| line.strip_prefix("kdissect\\-")?.strip_suffix("(1)"));
    let commands: Vec<_> = commands.filter(|command| *command != "help").map(str::to_owned).collect();
    assert!(commands.len() >= 20);
    commands
}

#[test]
#[ignore = "slow"]
fn the_short_help_fits_on_a_screen_and_opens_with_the_main_uses() {
    for command in commands().iter().map(|name| Some(name.as_str())).chain([None]) {
        for columns in [80, 100] {
            let arguments = command.into_iter().chain(["-h"]);
            let help = kdissect(arguments).env("COLUMNS", columns.to_string()).run().ok();
            let limit = if command.is_some() { 50 } else { 40 };
            assert!(help.lines().count() <= limit, "{command:?} at {columns}:\n{help}");
            let is_wrapped = |line: &&str| line.chars().count() > columns;
            assert_eq!(help.lines().find(is_wrapped), None, "{command:?} at {columns}");
        }
    }
    let help = printed(&["-h"]);
    let (described, rest) = help.split_once("Share or export").unwrap();
    let named = Vec::from_iter(
        rest.split_once("Options:")
            .unwrap()
            .0
            .lines()
            .filter(|line| line.starts_with("  "))
            .flat_map(|line| line.split([' ', ','])),
    );
    for command in commands() {
        let lines = described.matches(&format!("\n  {command} ")).count();
        assert_eq!(lines + named.iter().filter(|name| **name == command).count(), 1, "{command}");
    }
    let uses = help.lines().skip(2).take(3).map(|line| line.split_whitespace().nth(1).unwrap());
    assert_eq!(Vec::from_iter(uses), ["frame.bin", "capture.pcap", "tour"]);
}

#[test]
fn only_the_short_help_leaves_options_out() {
    for (command, common) in [(&[][..], "--hex"), (&["list"], "--errors"), (&["check"], "--fail-on")] {
        let short = printed(&[command, &["-h"]].concat());
        assert!(short.contains(common) && short.contains("--help has all options"), "{short}");
        assert!(!short.contains("--max-memory"), "{short}");
        // An option that it leaves out can still precede it.
        assert_eq!(printed(&[command, &["--max-memory", "1G", "-h"]].concat()), short);
        for arguments in [[command, &["--help"]], [&["help"], command], [&["man"], command]] {
            let full = printed(&arguments.concat()).replace("\\-", "-");
            assert!(full.contains(common) && full.contains("--max-memory"), "{arguments:?}");
            assert!(full.contains("Exit status") && full.contains("incomplete"), "{arguments:?}");
        }
    }
}

#[test]
fn the_help_of_a_command_offers_only_what_it_supports() {
    for (command, unsupported) in [("check", "delta"), ("diff", "10-20"), ("diff", "for captures, only")] {
        assert!(!printed(&["help", command]).contains(unsupported), "{command}: {unsupported}");
        assert!(printed(&["--help"]).contains(unsupported), "{unsupported}");
    }
}

#[test]
fn the_help_has_every_command_once_and_stands_alone() {
    let help = printed(&["--help"]);
    assert!(help.contains("Find the cause:\n  check ") && !help.contains("Commands:"), "{help}");
    for command in commands() {
        assert_eq!(help.matches(&format!("\n  {command} ")).count(), 1, "{command}");
        // An installed program has no repository.
        assert!(!printed(&["help", &command]).contains("docs/"), "{command}");
    }
}

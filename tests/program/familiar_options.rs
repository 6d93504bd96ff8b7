//! The options of other programs work where they have a meaning, and get no misleading advice where they have none.

use crate::common::program::{Ran, Run, kdissect};

fn run(line: &str) -> Ran {
    let line = line.replace("FRAME", "samples/end_txn_request_v4.bin");
    kdissect(line.replace("CAPTURE", "samples/captures/java_sasl_plain.pcap").split(' ')).run()
}

#[test]
fn familiar_options_give_what_our_own_give() {
    for (familiar, own) in [
        ("-r FRAME --json", "FRAME --format json"),
        ("-r CAPTURE -Y api==Metadata -T json", "CAPTURE --where api==Metadata --format json"),
        ("list -Tjson -Yapi==Metadata -rCAPTURE", "list --format json --where api==Metadata CAPTURE"),
        ("stats --json -r CAPTURE", "stats --format json CAPTURE"),
        ("export -T json -r CAPTURE", "export --format ndjson CAPTURE"),
        ("diff -r FRAME -r FRAME -T text", "diff FRAME FRAME"),
        ("-s 0 -l 52 FRAME FRAME", "--skip 0 --length 52 FRAME FRAME"),
        ("list -l1KiB FRAME", "list --length 1024 FRAME"),
        ("errors 6 --json", "errors 6 --format json"),
        // The value of an option is no option.
        ("list --grep --json CAPTURE", "list --grep=--json CAPTURE"),
    ] {
        assert_eq!(run(familiar).ok(), run(own).ok(), "{familiar}");
    }
    for line in
        ["apis -r FRAME", "errors -Y request", "man --json", "FRAME -r", "-- -r FRAME", "-r list FRAME"]
    {
        assert_eq!(run(line).status, 2, "{line}");
    }
}

#[test]
fn a_number_that_other_programs_read_differently_is_refused() {
    for option in ["-s", "-l"] {
        for (number, advice) in
            [("2b", "0x2b"), ("2B", "0x2B"), ("1e3", "0x1e3"), ("1kB", "KiB"), ("1MB", "KiB")]
        {
            let ran = run(&format!("{option} {number} FRAME"));
            assert!(ran.status == 2 && ran.errors.contains(advice), "{ran:?}");
        }
    }
    for number in ["0x34", "1k", "1K", "1MiB"] {
        assert_eq!(run(&format!("-l {number} FRAME")).status, 0, "{number}");
    }
}

#[test]
fn only_close_spellings_are_suggested() {
    for (typed, meant) in [("--colour", "--color"), ("--max-dep", "--max-depth"), ("--format=jso", "json")] {
        assert!(run(&format!("FRAME {typed}")).errors.contains(&format!("exists: '{meant}'")), "{typed}");
    }
    for line in
        ["FRAME --verbose", "FRAME --pretty", "FRAME -x", "list FRAME -e", "exercise FRAME --count 30"]
    {
        let ran = run(line);
        assert!(ran.status == 2 && !ran.errors.contains("tip:"), "{line}: {}", ran.errors);
    }
}

#[test]
fn the_version_of_the_program_is_asked_for_alone() {
    for option in ["--version", "-V"] {
        assert!(run(option).ok().starts_with("kdissect "));
        for line in ["--api Metadata OPTION 3 FRAME", "OPTION FRAME", "page Fetch OPTION 4"] {
            let ran = run(&line.replace("OPTION", option));
            assert!(
                ran.status == 2 && ran.bytes.is_empty() && ran.errors.contains("--api-version"),
                "{ran:?}"
            );
        }
    }
}

#[test]
fn both_helps_group_the_commands_alike() {
    let groups = |option: &str| {
        let help = run(option).ok();
        let commands = help.split_once("<COMMAND>\n").unwrap().1.split_once("\nOptions:").unwrap().0;
        let commands = commands.split("\nArguments:").next().unwrap();
        let mut words = Vec::new();
        for line in commands.lines().filter(|line| !line.is_empty() && !line.starts_with("   ")) {
            let names = line.trim().split("  ").next().unwrap();
            words.extend(names.split(", ").map(str::to_owned));
        }
        words
    };
    assert_eq!(groups("-h"), groups("--help"));
    assert!(groups("-h").len() > 20);
}

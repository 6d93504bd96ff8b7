//! Every command that the program suggests works. The tests make mistakes, and run what they are told in a shell.

use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::process::{Command, Stdio};
use std::sync::LazyLock;

use regex::Regex;
use tempfile::TempDir;

use crate::common::program::{self, Ran, Run};
use crate::common::samples;
use crate::common::sweep::{Sweep, sweep_tests};

/// A directory with two samples, the program, and a `tcpdump` that only prints a sample.
struct Desk(TempDir);

impl Desk {
    fn new() -> Desk {
        let desk = Desk(tempfile::tempdir().unwrap());
        let path = |name: &str| desk.0.path().join(name);
        fs::create_dir(path("bin")).unwrap();
        symlink(program::PATH, path("bin/kdissect")).unwrap();
        fs::write(path("bin/tcpdump"), "#!/bin/sh\nexec /bin/cat c.pcap\n").unwrap();
        fs::set_permissions(path("bin/tcpdump"), fs::Permissions::from_mode(0o755)).unwrap();
        fs::copy(samples().join("captures/java_sasl_plain.pcap"), path("c.pcap")).unwrap();
        fs::copy(samples().join("metadata_request_v12.bin"), path("f.bin")).unwrap();
        desk
    }

    fn run(&self, line: &str) -> Ran {
        let mut shell = Command::new("/bin/sh");
        shell.args(["-c", line]).current_dir(self.0.path()).stdin(Stdio::null());
        shell.env_clear().env("PATH", self.0.path().join("bin")).run()
    }

    /// Makes a mistake, and runs the commands in the advice. Returns them.
    fn follow_tips(&self, mistake: &str) -> Vec<String> {
        static COMMAND: LazyLock<Regex> =
            LazyLock::new(|| Regex::new(r"(?:[a-z]: |`)((?:tcpdump .*\| )?kdissect(?: [^`\n]*)?)").unwrap());
        let errors = self.run(&format!("kdissect {mistake}")).errors;
        let advice = errors.lines().filter(|line| line.contains("tip: ") || line.contains("hint: "));
        let found = advice.flat_map(|line| COMMAND.captures_iter(line));
        let tips = Vec::from_iter(found.map(|found| found[1].to_owned()));
        for tip in &tips {
            // These wait for a terminal or for clients. With `--help`, the words before it are still checked.
            let waits =
                ["explore", "proxy", "send"].iter().any(|name| tip.starts_with(&format!("kdissect {name}")));
            let line = tip.replace("FILE", "c.pcap")
                + if waits && !tip.ends_with("--help") { " --help" } else { "" };
            let ran = self.run(&line);
            assert!(ran.status < 2, "kdissect {mistake}\n{errors}\n{line}\n{}", ran.errors);
        }
        tips
    }
}

#[test]
fn common_mistakes_get_the_command_that_was_meant() {
    let desk = Desk::new();
    for (mistake, tip) in [
        ("list --count c.pcap", "kdissect stats c.pcap"),
        ("list --count 3 c.pcap", "kdissect list --first 3 c.pcap"),
        ("list --limit c.pcap", "kdissect list --help"),
        ("show 12 c.pcap", "kdissect --message 12 c.pcap"),
        ("show 12", "kdissect --message 12 FILE"),
        ("list 3-5 c.pcap", "kdissect list --message 3-5 c.pcap"),
        ("Metadata f.bin", "kdissect --where 'api == Metadata' f.bin"),
        ("-i eth0", "tcpdump -i eth0 -U -w - port 9092 | kdissect -"),
        ("list -i any port 9093 --errors", "tcpdump -i any -U -w - port 9093 | kdissect list --errors -"),
        ("-i c.pcap", "kdissect c.pcap"),
        ("grep -i hello c.pcap", "kdissect list --grep hello c.pcap"),
        ("list hello c.pcap", "kdissect list --grep hello c.pcap"),
        ("--search hello c.pcap", "kdissect --grep hello c.pcap"),
        ("anonymize c.pcap", "kdissect scrub c.pcap -o OUTPUT"),
        ("--parquet c.pcap", "kdissect export --format parquet c.pcap -o DIR"),
        ("compare f.bin", "kdissect diff --help"),
        ("describe Produce", "kdissect page Produce"),
        ("describe c.pcap", "kdissect page --help"),
        ("Produce v99", "kdissect page Produce"),
    ] {
        assert_eq!(desk.follow_tips(mistake).first().map(String::as_str), Some(tip), "{mistake}");
    }
}

fn every_suggested_command_works(sweep: &Sweep) {
    const WORDS: &str = "show decode analyze ls grep count browse redact convert compare example doc learn lsit 12 \
                         Fetch NOT_COORDINATOR first errors json --count -n --limit --since --offset --filter --search \
                         -r -i --json --csv --parquet --html --stats --tree --by --partition --group-id";
    const AFTER: [&str; 6] = ["", "7", "hello", "Produce", "'size > 9'", "--unknown"];
    let mut mistakes = Vec::new();
    for command in ["", "list", "stats"] {
        for word in WORDS.split_whitespace() {
            for after in AFTER {
                mistakes.extend(["", "c.pcap"].map(|file| format!("{command} {word} {after} {file}")));
            }
        }
    }
    let (desk, mistakes) = (Desk::new(), sweep.of(mistakes));
    assert!(!desk.run("kdissect list missing.pcap c.pcap").errors.contains("try: "));
    let tips: usize = mistakes.iter().map(|mistake| desk.follow_tips(mistake).len()).sum();
    assert!(2 * tips > mistakes.len(), "{tips} tips for {} mistakes", mistakes.len());
}
sweep_tests!(every_suggested_command_works);

#[test]
fn a_part_of_a_name_gets_the_names_that_have_it() {
    let desk = Desk::new();
    for (mistake, expected) in [
        ("errors NOT_LEADER", "did you mean NOT_LEADER_OR_FOLLOWER?"),
        ("types crc32c", "did you mean CRC"),
        ("page Telemetry", "did you mean PushTelemetry or GetTelemetrySubscriptions?"),
        ("tour sasl", "did you mean sasl-scram?"),
        ("check --explain lag", "growing-lag"),
        ("--where 'error == TOO_LARGE' c.pcap", "MESSAGE_TOO_LARGE"),
        ("--at corr f.bin", "did you mean correlation_id?"),
    ] {
        let ran = desk.run(&format!("kdissect {mistake}"));
        assert!(ran.status == 2 && ran.errors.contains(expected), "{mistake}: {}", ran.errors);
    }
    assert!(!desk.run("kdissect errors XYZZY").errors.contains("did you mean"));
}

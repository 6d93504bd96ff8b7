//! Every command that the program suggests works. The tests make mistakes, and run what they are told in a
//! shell.

use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::process::{Command, Stdio};
use std::sync::LazyLock;

use regex::Regex;
use tempfile::TempDir;

use crate::common::program::{self, Ran, Run};
use crate::common::samples;
use crate::common::sweep::{Sweep, sweep_tests};

/// A directory with a sample of each kind, the program, and a `tcpdump` that only prints a sample.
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
        fs::create_dir(path("orders-0")).unwrap();
        let segment = "orders-0/00000000000000000000.log";
        fs::copy(samples().join(segment), path(segment)).unwrap();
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
            // Each tip is followed in a clean folder, since one export does not go on top of another.
            _ = fs::remove_dir_all(self.0.path().join("DIR"));
            assert!(ran.status < 2, "kdissect {mistake}\n{errors}\n{line}\n{}", ran.errors);
        }
        tips
    }
}

#[test]
#[ignore = "slow"]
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
        ("tour --list", "kdissect tour"),
        ("errors --list", "kdissect errors"),
        ("show 0 c.pcap", "kdissect --help"),
        ("--svg c.pcap", "kdissect --format svg c.pcap --first 1"),
        ("explain varint", "kdissect types varint"),
        ("--explain varint", "kdissect types varint"),
        ("what is a tombstone", "kdissect types tombstone"),
        ("explain Fetch v4", "kdissect page Fetch v4"),
        ("explain growing-lag", "kdissect check --explain growing-lag"),
        ("explain NOT_LEADER", "kdissect errors NOT_LEADER_OR_FOLLOWER"),
        ("UNKNOWN_TOPIC_OR", "kdissect errors UNKNOWN_TOPIC_OR_PARTITION"),
        ("explain c.pcap", "kdissect c.pcap"),
        ("list --api Metadata -w out.pcap c.pcap", "kdissect cut --api Metadata -o out.pcap c.pcap"),
        ("-r c.pcap -Y request -w out.pcap", "kdissect cut c.pcap --where request -o out.pcap"),
        ("scrub c.pcap -w new.pcap", "kdissect scrub c.pcap -o new.pcap"),
        ("list -w out.txt c.pcap", "kdissect list -o out.txt c.pcap"),
        ("list --latency 100ms c.pcap", "kdissect list --slower-than 100ms c.pcap"),
        // Only the words of a filter go to tcpdump.
        ("-i eth0 -w out.pcap", "tcpdump -i eth0 -U -w - port 9092 | kdissect -"),
        ("list -i eth0 -c 10", "tcpdump -i eth0 -U -w - port 9092 | kdissect list -"),
        ("-i eth0 -n port 9094 -w c.pcap", "tcpdump -i eth0 -U -w - port 9094 | kdissect -"),
        ("-i eth0 --port 9093", "tcpdump -i eth0 -U -w - port 9093 | kdissect --port 9093 -"),
    ] {
        assert_eq!(desk.follow_tips(mistake).first().map(String::as_str), Some(tip), "{mistake}");
    }
}

#[test]
#[ignore = "slow"]
fn a_tip_is_given_only_for_files_that_it_works_with() {
    let desk = Desk::new();
    for (mistake, tip, fitting, other) in [
        ("list --count", "kdissect stats", "f.bin", "orders-0"),
        ("show 1", "kdissect --message 1", "f.bin", "orders-0"),
        ("list Fetch", "kdissect list --api Fetch", "f.bin", "orders-0"),
        ("check 12", "kdissect check --message 12", "f.bin", "orders-0"),
        ("check Fetch", "kdissect check --api Fetch", "c.pcap", "f.bin"),
        ("check --search x", "kdissect check --grep x", "f.bin", "orders-0"),
        ("--since 1s", "kdissect --from 1s", "c.pcap", "f.bin"),
        ("anonymize", "kdissect scrub", "c.pcap", "f.bin"),
        ("--filter 'size > 9'", "kdissect --where 'size > 9'", "f.bin", "orders-0"),
    ] {
        let has_tip = |file: &str| {
            let tips = desk.follow_tips(&format!("{mistake} {file}"));
            tips.iter().any(|found| found.starts_with(&format!("{tip} {file}")))
        };
        assert!(has_tip(fitting) && !has_tip(other), "{mistake}");
    }
    assert_eq!(desk.follow_tips("grep x orders-0"), ["kdissect list --grep x orders-0"]);
}

#[test]
#[ignore = "takes seconds"]
fn a_suggested_command_succeeds_and_uses_each_of_its_options() {
    let desk = Desk::new();
    fs::copy(samples().join("captures/java_transactions.pcap"), desk.0.path().join("t.pcap")).unwrap();
    let frame = fs::read(desk.0.path().join("f.bin")).unwrap();
    fs::write(desk.0.path().join("two.bin"), frame.repeat(2)).unwrap();
    // The parts of a tip are separated by two spaces. Without any one of its options, the output must change.
    for (mistake, expected) in [
        ("records t.pcap", "list  --records  t.pcap"),
        ("show records t.pcap", "list  --records  t.pcap"),
        ("t.pcap --records", "list  --records  t.pcap"),
        ("--records t.pcap", "list  --records  t.pcap"),
        ("--records --first 1 t.pcap", "list  --records  --first 1  t.pcap"),
        ("partitions f.bin", "list  --partitions  f.bin"),
        ("records none f.bin --view tree", ""),
        ("list -t orders c.pcap", "list  --topic orders  c.pcap"),
        ("list -t r c.pcap", "list  --time relative  c.pcap"),
        ("-n 81 two.bin", "--length 81  two.bin"),
        ("-n81 two.bin", "--length 81  two.bin"),
        ("list -n1 two.bin", "list  --top 1  two.bin"),
        ("-n 1 c.pcap", "--first 1  c.pcap"),
        ("-r c.pcap -Y kafka -T fields -e kafka.client_id", "list  --fields kafka.client_id  c.pcap"),
        (
            "-n -r c.pcap -Y request -T fields -e time -e ip.src -e api -e size -e client_id -E separator=,",
            "list  --fields time,ip.src,api,size,client_id  c.pcap  --where request  --format csv",
        ),
        ("-T fields -e key orders-0", "list  --fields key  orders-0"),
        ("--by transaction t.pcap", "stats  --by transactional-id  t.pcap"),
    ] {
        let tips = desk.follow_tips(mistake);
        if expected.is_empty() {
            assert!(tips.len() == 1 && !tips[0].contains("list"), "{mistake}: {tips:?}");
            continue;
        }
        let parts = Vec::from_iter(expected.split("  "));
        assert_eq!(tips, [format!("kdissect {}", parts.join(" "))], "{mistake}");
        let output = desk.run(&tips[0]).ok();
        for option in parts.iter().filter(|part| part.starts_with('-')) {
            assert_ne!(desk.run(&tips[0].replace(option, "")).text(), output, "{mistake}: {option}");
        }
    }
}

#[test]
fn no_tip_leads_to_an_option_that_does_not_fit() {
    let desk = Desk::new();
    for (mistake, wrong) in [
        ("-c 8 f.bin", "--first"),
        ("check -n 8 f.bin", "--first"),
        ("-c 8 --hex 0000", "--first"),
        ("-n 8 c.pcap", "--length"),
        ("-n 8 -", "--first"),
        ("-n 8 orders-0", "--first"),
        ("--records ful c.pcap", "list"),
        ("partitions orders-0", "try:"),
        ("-T fields -e no.such.field c.pcap", "try:"),
        ("-s 4 --search x c.pcap", "try:"),
        ("stats --by api+ledg c.pcap", "ledger"),
    ] {
        let ran = desk.run(&format!("kdissect {mistake}"));
        assert!(ran.status == 2 && !ran.errors.contains(wrong), "{mistake}: {}", ran.errors);
    }
    for name in ["transaction", "transactions", "txn", "api+transaction"] {
        let errors = desk.run(&format!("kdissect stats --by {name} c.pcap")).errors;
        assert!(errors.contains("did you mean transactional-id?"), "{errors}");
    }
    assert_eq!(
        desk.follow_tips("-l -n -s 0 -i eth0 port 9093"),
        ["tcpdump -i eth0 -U -w - port 9093 | kdissect -"]
    );
}

#[test]
#[cfg(target_os = "linux")]
#[ignore = "needs script"]
fn a_terminal_gets_whole_words_and_a_command_that_can_be_copied() {
    use crate::common::terminal::Terminal;

    let desk = Desk::new();
    for mistake in [
        "records c.pcap --where 'size > 100' --client-id some-client-with-a-long-name",
        "-T fields -e client_id -e api c.pcap --where 'size > 100' --requests",
    ] {
        let line = format!("cd '{}' && NO_COLOR=1 \"$KDISSECT\" {mistake}", desk.0.path().display());
        let sent = Terminal::run(&line, 60).end().sent.replace('\r', "");
        let advice = sent.split_once(" try:").unwrap().1.split("\n\n").next().unwrap();
        assert!(sent.lines().all(|line| line.len() <= 60) && advice.contains("\\\n"), "{sent}");
        assert_eq!(desk.run(advice).ok(), desk.run(&desk.follow_tips(mistake)[0]).ok());
    }
    let sent = Terminal::run("\"$KDISSECT\" apis Fetch --no-pager --color never", 80).end().sent;
    assert!(sent.lines().all(|line| line.len() <= 80) && sent.contains("KIP-13"), "{sent}");
}

#[test]
fn a_tip_never_answers_another_question() {
    let desk = Desk::new();
    for mistake in [
        "diff f.bin f.bin --format html",
        "diff f.bin f.bin --docs full",
        "diff --count f.bin f.bin",
        "diff -w f.bin f.bin",
        "diff --list f.bin f.bin",
        "follow --group g --format svg c.pcap",
        "follow -i eth0",
        "check --format csv c.pcap",
        "stats --format mermaid c.pcap",
        "list --format svg c.pcap",
    ] {
        let command = format!("kdissect {} ", mistake.split(' ').next().unwrap());
        let tips = desk.follow_tips(mistake);
        assert!(tips.iter().all(|tip| tip.starts_with(&command)), "{mistake}: {tips:?}");
    }
    assert_eq!(desk.follow_tips("--format mermaid c.pcap"), ["kdissect list --format mermaid c.pcap"]);
    assert_eq!(desk.follow_tips("list --view tree c.pcap"), ["kdissect --view tree c.pcap"]);
}

#[test]
fn the_tip_for_a_page_as_svg_draws_a_message() {
    let desk = Desk::new();
    for (mistake, file, title) in [
        ("page Heartbeat v3 --format svg", "figure.svg", "HeartbeatRequest v3"),
        ("page Fetch --api-version 4 --format=svg -o fetch.svg", "fetch.svg", "FetchRequest v4"),
        ("page RecordBatch --svg", "figure.svg", "ProduceRequest"),
    ] {
        assert_eq!(desk.follow_tips(mistake).len(), 1, "{mistake}");
        assert!(fs::read_to_string(desk.0.path().join(file)).unwrap().contains(title), "{mistake}");
    }
}

#[test]
fn a_tip_has_no_hidden_word_and_gives_the_right_reason() {
    let desk = Desk::new();
    let errors = |mistake: &str| desk.run(&format!("kdissect {mistake}")).errors;
    let hidden = errors("--filter 'kafka.api_key == 3' c.pcap");
    assert!(hidden.contains("use --where") && !hidden.contains("hidden argument"), "{hidden}");
    assert!(errors("list --grep x -i c.pcap").contains("always ignores case"));
    assert!(errors("list -i c.pcap").contains("files need no option"));
}

fn every_suggested_command_works(sweep: &Sweep) {
    const WORDS: &str = "show decode analyze ls grep count browse redact convert compare example doc learn lsit 12 \
                         Fetch NOT_COORDINATOR first errors json --count -n --limit --since --offset --filter --search \
                         --read -i --tsv --csv --parquet --html --svg --stats --tree --by --partition --group-id";
    const AFTER: [&str; 6] = ["", "7", "hello", "Produce", "'size > 9'", "--unknown"];
    let mut mistakes = Vec::new();
    for command in ["", "list", "stats", "check"] {
        for word in WORDS.split_whitespace() {
            for after in AFTER {
                mistakes.extend(
                    ["", "c.pcap", "f.bin", "orders-0"]
                        .map(|file| format!("{command} {word} {after} {file}")),
                );
            }
        }
    }
    let (desk, mistakes) = (Desk::new(), sweep.of(mistakes));
    assert!(!desk.run("kdissect list missing.pcap c.pcap").errors.contains("try: "));
    let tips: usize = mistakes.iter().map(|mistake| desk.follow_tips(mistake).len()).sum();
    assert!(2 * tips > mistakes.len(), "{tips} tips for {} mistakes", mistakes.len());
}
sweep_tests!(
    #[ignore = "takes seconds"]
    every_suggested_command_works,
    one_in = 200,
    thinned_by = 16
);

#[test]
#[ignore = "slow"]
fn a_part_of_a_name_gets_the_names_that_have_it() {
    let desk = Desk::new();
    for (mistake, expected) in [
        ("errors NOT_LEADER", "did you mean NOT_LEADER_OR_FOLLOWER?"),
        ("errors UNKNOWN_TOPIC_OR", "did you mean UNKNOWN_TOPIC_OR_PARTITION?"),
        ("errors unknown_topic", "did you mean UNKNOWN_TOPIC_ID or UNKNOWN_TOPIC_OR_PARTITION?"),
        ("--where 'error == UNKNOWN_TOPIC_OR' c.pcap", "did you mean UNKNOWN_TOPIC_OR_PARTITION?"),
        ("types crc32", "did you mean CRC"),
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

#[test]
#[cfg(target_os = "linux")]
#[ignore = "needs script"]
fn the_name_of_an_output_leads_to_its_format() {
    use crate::common::terminal::Terminal;

    let desk = Desk::new();
    for (line, expected) in [
        ("-o x.json", ""),
        ("stats -o x.JSON", ""),
        ("list -o x.csv", ""),
        ("-o x.csv", "kdissect export --format csv"),
        ("list -o x.pcap", "kdissect cut"),
        ("check -o x.pcapng.gz", "kdissect cut"),
        ("list -o x.txt", ""),
        ("list --format json -o x.json", ""),
        ("list --format text -o x.json", ""),
        ("list -f %k,%s -o x.csv", ""),
        ("--literal rust --first 1 -o y.json", "--literal has no other format"),
        ("cut --requests -o x.pcap", ""),
    ] {
        let ran = desk.run(&format!("kdissect {line} c.pcap"));
        assert!(ran.status == 0 && !ran.errors.contains("hint:"), "{line}: {}", ran.errors);
        let end =
            Terminal::run(&format!("cd '{}' && \"$KDISSECT\" {line} c.pcap", desk.0.path().display()), 200)
                .end();
        assert_eq!(
            end.sent.contains("will contain plain text"),
            !expected.is_empty(),
            "{line}: {}",
            end.sent
        );
        assert!(end.status == 0 && end.sent.contains(expected), "{line}: {}", end.sent);
    }
}

#[test]
fn a_url_is_not_taken_for_a_file() {
    let desk = Desk::new();
    for (option, expected) in [
        ("--schema-registry http://127.0.0.1:1/", "curl 'http://127.0.0.1:1/schemas?"),
        ("--schema-registry 127.0.0.1:1", "curl '127.0.0.1:1/schemas?"),
        ("--schema-registry https://ann:hush@127.0.0.1:1", "curl 'URL/schemas?"),
        ("--value-schema orders=http://127.0.0.1:1/a.avsc", "does not read URLs"),
        ("--schema-registry absent.json", "absent.json: No such file"),
    ] {
        let ran = desk.run(&format!("kdissect list {option} c.pcap"));
        assert!(ran.status == 2 && ran.errors.contains(expected) && !ran.errors.contains("hush"), "{ran:?}");
    }
}

#[test]
fn a_key_log_without_secrets_is_called_that() {
    let desk = Desk::new();
    let secret = format!("CLIENT_RANDOM {} {}", "01".repeat(32), "02".repeat(48));
    for (text, expected) in [("", Some("it is empty")), ("# hush\n", Some("a key log has")), (&*secret, None)]
    {
        fs::write(desk.0.path().join("k.log"), text).unwrap();
        let errors = desk.run("kdissect list --keylog k.log c.pcap").errors;
        let reason = errors.split_once("k.log has no secrets: ").map(|(_, reason)| reason);
        assert_eq!(reason.is_some(), expected.is_some(), "{errors}");
        assert!(
            reason.unwrap_or("").starts_with(expected.unwrap_or("")) && !errors.contains("hush"),
            "{errors}"
        );
    }
}

#[test]
fn a_bad_property_is_given_with_its_line_unless_it_is_secret() {
    let desk = Desk::new();
    for (settings, expected) in [
        ("security.protocol=SASL-SSL", r#"(line 4 has "SASL-SSL")"#),
        ("security.protocol=SASL_PLAINTEXT\r\nsasl.mechanism=SCRAM", r#"(line 5 has "SCRAM")"#),
        ("security.protocol=SSL\nssl.endpoint.identification.algorithm=off", r#"(line 5 has "off")"#),
        ("bootstrap.servers=kafka:ninety", r#"(line 4 has "kafka:ninety")"#),
        ("bootstrap.servers=ann:hush@a:1", "(line 4)"),
        ("security.protocol=SSL\\\n  hush", "(line 4)"),
        ("security.protocol=SSL ssl.key.password=hush", "(line 4)"),
        ("security.protocol=SASL_PLAINTEXT\nsasl.jaas.config=M required password='hush", "(line 5)"),
    ] {
        let text = format!("# a client\n\nbootstrap.servers=127.0.0.1:1\n{settings}\n");
        fs::write(desk.0.path().join("p"), text).unwrap();
        let ran = desk.run("kdissect send -F p --api Metadata");
        assert!(
            ran.status == 2 && ran.errors.contains(expected) && !ran.errors.contains("hush"),
            "{settings}: {ran:?}"
        );
    }
}

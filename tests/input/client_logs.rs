//! The logs of real clients, compared with captures of the same runs. `tests/kafka/logs/record.sh` makes both.

use std::collections::BTreeMap;
use std::fs::File;
use std::path::{Path, PathBuf};

use flate2::read::GzDecoder;
use serde_json::{Value, json};

use crate::common::program::{Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};

const JAVA: [&str; 4] = ["java_tls13", "java_tls12", "java_cbc", "java_8"];

fn recorded(file: &str) -> PathBuf {
    Path::new("tests/kafka/logs/recorded").join(file)
}

fn log(name: &str) -> String {
    std::io::read_to_string(GzDecoder::new(File::open(recorded(&format!("{name}.log.gz"))).unwrap())).unwrap()
}

/// The lines of JSON for the messages of a log, and standard error.
fn read(log: &str) -> (Vec<Value>, String) {
    let ran = kdissect(["--format", "json", "--show-secrets", "-"]).run_with(log.as_bytes());
    (ran.json_lines(), ran.errors)
}

fn captured(name: &str) -> Vec<Value> {
    let mut command = kdissect(["--format", "json", "--show-secrets"]);
    if name.starts_with("java") {
        command.arg("--keylog").arg(recorded(&format!("{name}.keys")));
    }
    command.arg(recorded(&format!("{name}.pcap.gz"))).run().json_lines()
}

fn sorted<'v>(lines: impl IntoIterator<Item = &'v Value>) -> Vec<String> {
    let mut messages: Vec<String> = lines.into_iter().map(|line| line["message"].to_string()).collect();
    messages.sort();
    messages
}

/// The messages of each connection.
fn connections(lines: &[Value]) -> Vec<Vec<String>> {
    let mut by_number: BTreeMap<u64, Vec<&Value>> = BTreeMap::new();
    for line in lines {
        by_number.entry(line["connection"].as_u64().unwrap()).or_default().push(line);
    }
    let mut connections: Vec<_> = by_number.into_values().map(sorted).collect();
    connections.sort();
    connections
}

/// Whether all whole messages are in the capture.
fn are_real(lines: &[Value], name: &str) -> bool {
    let real = sorted(&captured(name));
    let whole = lines.iter().filter(|line| {
        line["missing"] == 0 && (line["message"]["direction"] == "request" || !line["answers"].is_null())
    });
    sorted(whole).iter().all(|message| real.contains(message))
}

#[test]
#[ignore = "slow"]
fn logs_with_sockets_have_the_connections_of_the_capture() {
    for name in ["python_all", "python_parser", "python_closed", "strace_prefixes", "strace_closed"] {
        let (lines, _) = read(&log(name));
        assert!(lines.len() > 10 && connections(&lines) == connections(&captured(name)), "{name}");
    }
}

#[test]
#[ignore = "slow"]
fn logs_of_java_have_the_messages_of_the_capture() {
    for name in JAVA {
        let (lines, errors) = read(&log(name));
        assert!(lines.len() > 40 && sorted(&lines) == sorted(&captured(name)), "{name}: {errors}");
        assert!(
            errors.contains("connections are inferred") && !errors.contains("skipped"),
            "{name}: {errors}"
        );
    }
}

#[test]
#[ignore = "slow"]
fn the_log_of_a_broker_has_the_directions_reversed() {
    let swap = |text: String| {
        text.replace("before EN", "\0").replace("after DE", "before EN").replace('\0', "after DE")
    };
    assert!(sorted(&read(&swap(log("java_8"))).0) == sorted(&captured("java_8")));
}

#[test]
fn the_log_of_kafkajs_has_the_responses_that_failed() {
    let (lines, errors) = read(&log("kafkajs"));
    let is_failed = |line: &&Value| {
        let message = &line["message"];
        message["direction"] == "response" && message["apiName"].as_str().unwrap().starts_with("Create")
    };
    assert_eq!(sorted(lines.iter().filter(is_failed)), sorted(captured("kafkajs").iter().filter(is_failed)));
    assert!(
        lines.len() == 4 && errors.contains("only the bodies") && !errors.contains("placeholder"),
        "{errors}"
    );
    assert!(!errors.contains("missed packets"), "{errors}");
    let strace = log("strace_closed");
    let damaged = Vec::from_iter(strace.lines().map(|line| line.get(..160).unwrap_or(line))).join("\n");
    assert!(kdissect(["list", "-"]).run_with(damaged.as_bytes()).errors.contains("missed packets"));

    let only =
        log("kafkajs").lines().find(|line| line.contains("payload")).unwrap().replace("127.0.0.1", "kafka-1");
    let (lines, errors) = read(&only);
    assert_eq!(
        (&lines[1]["message"]["apiName"], &lines[1]["message"]["apiVersion"]),
        (&json!("CreateTopics"), &json!(3))
    );
    assert!(
        errors.contains("size of this request") && errors.contains("addresses shown are placeholders"),
        "{errors}"
    );
}

#[test]
fn kafka_python_2_has_the_responses_that_it_cannot_decode() {
    let line = r"ERROR:kafka.protocol.parser:Response 7 [ResponseType: <class 'kafka.protocol.group.HeartbeatResponse_v1'> Request: HeartbeatRequest_v1(group='a')]: Unable to decode 10-byte buffer: b'\x00\x00\x00\x07\x00\x00\x00\x00\x00\x1b'";
    let ran = kdissect(["list", "-"]).run_with(line.as_bytes());
    assert!(
        ran.text().contains("← Heartbeat v1 ") && ran.text().contains("REBALANCE_IN_PROGRESS"),
        "{}",
        ran.text()
    );
}

#[test]
#[ignore = "slow"]
fn a_close_by_the_broker_is_diagnosed() {
    for name in ["python_closed", "strace_closed", "python_all"] {
        let ran = kdissect(["check", "-"]).run_with(log(name).as_bytes());
        assert_eq!(
            ran.text().contains("(sasl-expected)"),
            name.ends_with("closed"),
            "{name}: {}",
            ran.text()
        );
    }
}

fn the_wrapping_of_collectors_does_not_matter(sweep: &Sweep) {
    let wrappings: [fn(&str) -> String; 7] = [
        |line| format!("{}\n", line.replace("  ", " \u{a0}")),
        |line| {
            format!("shop-1  | {line}\nkafka-1  | [2026-01-05 10:00:03,500] INFO [RaftManager id=1] ready\n")
        },
        |line| format!("Jan 05 10:00:03 host shop[812]: {line}\n"),
        |line| format!("2026-01-05T10:00:03.5000000Z \x1b[36m{line}\x1b[0m\r\n"),
        |line| format!("{}\n", json!({ "log": format!("{line}\n"), "stream": "stdout" })),
        |line| format!("{}\n", json!({ "level": "DEBUG", "message": line })),
        |line| {
            let (start, end) = line.split_at(line.len() / 2);
            format!("2026-01-05T10:00:03.5Z stdout P {start}\n2026-01-05T10:00:03.5Z stdout F {end}\n")
        },
    ];
    for name in ["python_parser", "kafkajs", "java_tls13", "strace_closed"] {
        let expected = sorted(&read(&log(name)).0);
        for (index, wrap) in sweep.of(wrappings.iter().enumerate()) {
            let (lines, errors) = read(&log(name).lines().map(wrap).collect::<String>());
            assert!(sorted(&lines) == expected, "{name}, {index}: {errors}");
        }
    }
}
sweep_tests!(
    #[ignore = "takes seconds"]
    the_wrapping_of_collectors_does_not_matter
);

#[test]
#[ignore = "slow"]
fn two_containers_in_one_log_are_kept_apart() {
    for name in ["python_parser", "java_tls12"] {
        let both: String =
            log(name).lines().map(|line| format!("shop-1  | {line}\nshop-2  | {line}\n")).collect();
        let once = captured(name);
        assert!(sorted(&read(&both).0) == sorted(once.iter().chain(&once)), "{name}");
    }
}

fn parts_of_a_log_have_no_invented_messages(sweep: &Sweep) {
    let mut random = sweep.generator();
    for name in ["python_all", "python_parser", "java_tls13", "java_8"] {
        let text = log(name);
        for _ in sweep.of(0..4) {
            let (start, end) = (random.usize(..text.len() / 2), random.usize(text.len() * 3 / 4..text.len()));
            let (lines, errors) = read(&text[start..end]);
            assert!(!lines.is_empty() && are_real(&lines, name), "{name}, {start}..{end}: {errors}");
        }
    }
}
sweep_tests!(parts_of_a_log_have_no_invented_messages);

#[test]
#[ignore = "slow"]
fn missing_bytes_are_reported() {
    let cut: String =
        log("python_all").lines().map(|line| format!("{}\n", &line[..line.len().min(1000)])).collect();
    let without_row: String =
        log("java_tls12").split_inclusive('\n').filter(|line| !line.starts_with("  0100: ")).collect();
    for (name, text, note) in
        [("python_all", cut, "lines are truncated"), ("java_tls12", without_row, "are incomplete")]
    {
        let (lines, errors) = read(&text);
        assert!(errors.contains(note) && are_real(&lines, name), "{name}: {errors}");
        assert_eq!(lines.len(), captured(name).len(), "{name}");
    }
}

/// A record as Java logs it.
fn record(is_written: bool, bytes: &[u8]) -> String {
    let heading = if is_written { "before ENCRYPTION" } else { "after DECRYPTION" };
    let row = |(index, row): (usize, &[u8])| {
        format!(
            "  {:04X}:{}\n",
            index * 16,
            row.iter().map(|byte| format!(" {byte:02X}")).collect::<String>()
        )
    };
    let rows: String = bytes.chunks(16).enumerate().map(row).collect();
    format!(
        "javax.net.ssl|DEBUG|10|main|2026-01-05 10:00:03.500 UTC|SSLCipher.java:1|Plaintext {heading} (\n{rows})\n"
    )
}

#[test]
fn records_that_alternate_are_joined_only_where_that_is_certain() {
    let request =
        |id: u8| record(true, &[0, 0, 0, 15, 0, 16, 0, 0, 0, 0, 0, id, 0, 5, b'a', b'd', b'm', b'i', b'n']);
    // ListGroups v0 with a group of 40 letters.
    let response = |id: u8| {
        [&[0, 0, 0, 54, 0, 0, 0, id, 0, 0, 0, 0, 0, 1, 0, 40][..], &[b'a' + id; 40], &[0, 0]].concat()
    };
    let (one, two) = (response(1), response(2));
    for (second_start, is_certain) in [(30, true), (20, false)] {
        let parts = [&one[..20], &two[..second_start], b"\x01\x00", &one[20..], &two[second_start..]];
        let http = record(true, b"GET /schemas HTTP/1.1\r\nAuthorization: Basic c2VjcmV0\r\n\r\n");
        let text = [request(1), request(2), http].concat() + &parts.map(|part| record(false, part)).concat();
        let (lines, errors) = read(&text);
        let whole = lines.iter().filter(|line| line["missing"] == 0).count();
        assert_eq!((lines.len(), whole), (4, if is_certain { 4 } else { 2 }), "{errors}");
        assert!(errors.contains("skipped") && errors.contains("incomplete") != is_certain, "{errors}");
    }
}

#[test]
#[ignore = "takes seconds"]
fn secrets_stay_hidden() {
    for name in ["python_parser", "java_tls13"] {
        let shows = |arguments: &[&str]| {
            let ran = kdissect(arguments).args(["--view", "tree", "-"]).run_with(log(name).as_bytes());
            ran.text().contains("alice-secret") || ran.errors.contains("alice-secret")
        };
        assert!(shows(&["--show-secrets"]) && !shows(&[]), "{name}");
    }
}

fn logs_without_bytes_are_named(sweep: &Sweep) {
    let lines = |name: &str, keep: fn(&&str) -> bool| {
        log(name).split_inclusive('\n').filter(keep).collect::<String>()
    };
    let java = "[main] DEBUG NetworkClient - [Consumer clientId=a, groupId=b] Sending JOIN_GROUP request: \
                JoinGroupRequestProtocol(name='range', metadata=[0, 3, 0, 0, 0, 1, 0, 1, 97, -1, -1, -1, -1])\n";
    for (text, name) in [
        (
            "%7|1700000000.408|SEND|shop#producer-1| [thrd:main]: Sent MetadataRequest (v13, 46 bytes @ 0)"
                .into(),
            "librdkafka",
        ),
        (lines("kafkajs", |line| !line.contains("payload")), "KAFKAJS_DEBUG_PROTOCOL_BUFFERS"),
        (lines("python_all", |line| !line.contains("kafka.protocol.parser")), "kafka-python"),
        (lines("java_tls12", |line| !line.contains("Plaintext")), "ssl:record:plaintext"),
        (java.repeat(5), "Java client"),
        (
            "[sarama] 2026/01/05 10:00:03 Connected to broker at 192.0.2.1:9092 (unregistered)".into(),
            "sarama",
        ),
        ("[2026-01-05 10:00:03,500] INFO [BrokerServer id=1] Starting broker".into(), "Kafka broker"),
    ] {
        for arguments in sweep.of([&["-"][..], &["check", "-"], &["list", "-"]]) {
            let ran = kdissect(arguments).run_with(text.as_bytes());
            // The errors in these two logs have the broker's address.
            let counts = ["tcpdump", "kdissect proxy -w"].map(|command| ran.errors.matches(command).count());
            let expected =
                if name.starts_with("KAFKAJS") || name == "kafka-python" { [0, 1] } else { [1, 0] };
            assert!(
                ran.status != 0 && ran.errors.contains(name) && counts == expected,
                "{name}: {}",
                ran.errors
            );
        }
    }
    let with_frame = java.repeat(5) + "sent 0000000a0012000000000007ffff\n";
    assert!(kdissect(["-"]).run_with(with_frame.as_bytes()).text().contains("ApiVersionsRequest"));
}
sweep_tests!(logs_without_bytes_are_named);

fn messages_in_quotes_are_read(sweep: &Sweep) {
    let quotings: [fn(&str) -> String; 4] = [
        |line| format!("time=2026-01-05T10:00:03.5Z level=debug user=\"\" msg={} pod=shop\n", json!(line)),
        |line| format!("2026-01-05,\"shop\",\"{}\",1\n", line.replace('"', "\"\"")),
        |line| format!("{}\n", json!({ "record": { "level": "DEBUG", "text": line } })),
        |line| format!("  {{\n    \"message\": {},\n    \"timestamp\": 1\n  }},\n", json!(line)),
    ];
    for name in ["python_parser", "kafkajs", "java_tls13"] {
        let expected = sorted(&read(&log(name)).0);
        for (index, quote) in sweep.of(quotings.iter().enumerate()) {
            let (lines, errors) = read(&log(name).lines().map(quote).collect::<String>());
            assert!(sorted(&lines) == expected, "{name}, {index}: {errors}");
        }
    }
}
sweep_tests!(messages_in_quotes_are_read);

fn what_else_gets_into_a_log_does_not_matter(sweep: &Sweep) {
    let changes: [fn(String) -> String; 4] = [
        |text| text + "\x07\x1b(B done\x08\n",
        |text| "\0".repeat(500) + &text,
        |text| text.replace('\n', " (net.py:88)\n"),
        |text| text.replace('\n', "\n[2026-01-05 10:00:03,500] INFO ready (kafka.server.BrokerServer)\n"),
    ];
    for name in ["python_parser", "kafkajs", "java_tls13"] {
        let expected = sorted(&read(&log(name)).0);
        for (index, change) in sweep.of(changes.iter().enumerate()) {
            let (lines, errors) = read(&change(log(name)));
            assert!(sorted(&lines) == expected, "{name}, {index}: {errors}");
        }
    }
    // A frame whose content is a log is still a frame.
    let line = log("python_parser").lines().find(|line| line.contains("Send:")).unwrap().to_owned();
    let start = [0, 0, 0, 10 + line.len() as u8, 0, 16, 0, 0, 0, 0, 0, 7, 0, line.len() as u8];
    assert!(kdissect(["-"]).run_with(&[&start, line.as_bytes()].concat()).ok().contains("ListGroupsRequest"));
}
sweep_tests!(what_else_gets_into_a_log_does_not_matter);

#[test]
#[ignore = "slow"]
fn lines_of_two_handlers_count_once() {
    for name in ["python_all", "python_parser"] {
        let twice: String = log(name).lines().map(|line| format!("{line}\nDEBUG:{line}\n")).collect();
        let (lines, errors) = read(&twice);
        assert!(
            connections(&lines) == connections(&captured(name)) && errors.contains("duplicate"),
            "{name}"
        );
        assert!(!read(&log(name)).1.contains("duplicate"));
    }
}

#[test]
fn addresses_can_be_replaced_by_names() {
    let (lines, errors) = read(&log("python_all").replace("127.0.0.1:", "broker-1:"));
    assert!(
        connections(&lines) == connections(&captured("python_all")) && errors.contains("placeholder"),
        "{errors}"
    );
}

#[test]
#[ignore = "takes seconds"]
fn a_password_counts_as_unencrypted_only_without_tls() {
    let with = |transport| {
        format!("<{transport} [127.0.0.1:9092<-40000]>: Resumed reading\n") + &log("python_parser")
    };
    for (text, is_found, is_unknown) in [
        (log("java_tls13"), false, false),
        (log("python_parser"), false, true),
        (with("KafkaSSLTransport"), false, false),
        (with("KafkaTCPTransport"), true, false),
    ] {
        let scrubbed = kdissect(["scrub", "-"]).run_with(text.as_bytes()).bytes;
        for input in [text.into_bytes(), scrubbed] {
            let printed = kdissect(["check", "-"]).run_with(&input).text().to_owned();
            assert_eq!(printed.contains("(password-unencrypted)"), is_found, "{printed}");
            assert_eq!(printed.contains("whether credentials are encrypted"), is_unknown, "{printed}");
        }
    }
}

#[test]
fn single_lines_can_be_read_as_bytes() {
    let line = |name, mark| log(name).lines().find(|line| line.contains(mark)).unwrap().to_owned();
    let body = ["--body", "--response", "--api", "CreateTopics", "--api-version", "3"];
    for (line, arguments, title) in [
        (line("kafkajs", "payload"), &body[..], "CreateTopicsResponse message v3 [0x0000, 215B]"),
        (line("python_all", "Send:"), &[], "ApiVersionsRequest message v4 [0x0000, 59B]"),
    ] {
        let text = kdissect(["--view", "tree", "-"]).args(arguments).run_with(line.as_bytes()).ok();
        assert!(text.starts_with(title), "{text}");
    }
}

/// Asserts that a log is read completely with `limit`, and not with one more.
#[track_caller]
fn assert_limit(limit: usize, words: &str, log: impl Fn(usize) -> String) {
    for (count, is_beyond) in [(limit, false), (limit + 1, true)] {
        let ran = kdissect(["list", "-"]).run_with(log(count).as_bytes());
        assert_eq!((ran.status, ran.errors.contains(words)), (is_beyond.into(), is_beyond), "{}", ran.errors);
    }
}

/// ListGroups v0 from a client with a number, and the response without any group.
fn list_groups(client: usize, id: u8) -> [Vec<u8>; 2] {
    let request =
        [&[0, 0, 0, 15, 0, 16, 0, 0, 0, 0, 0, id, 0, 5], format!("c{client:04}").as_bytes()].concat();
    [request, vec![0, 0, 0, 10, 0, 0, 0, id, 0, 0, 0, 0, 0, 0]]
}

#[test]
#[ignore = "slow"]
fn a_line_with_too_long_a_prefix_is_reported() {
    for (name, mark) in [("python_parser", "] Recv: b'"), ("strace_closed", "recvfrom(6, \"\\0")] {
        let log = log(name);
        let last = log.lines().rfind(|line| line.contains(mark)).unwrap();
        assert_limit(0, "could not be parsed", |count| {
            log.replace(last, &format!("{}{last}", "context ".repeat(10 + 40 * count)))
        });
    }
}

#[test]
#[ignore = "slow"]
fn too_many_connections_of_python_are_reported_once_an_old_one_goes_on() {
    let send = |client, id| {
        let bytes = String::from_iter(list_groups(client, id)[0].iter().map(|byte| format!("\\x{byte:02x}")));
        format!("DEBUG kafka.protocol.parser node=1[192.0.2.1:9092] Send: b'{bytes}'\n")
    };
    let log = |count, last| String::from_iter((0..count).map(|client| send(client, 1))) + &send(last, 2);
    assert_limit(256, "too many connections", |count| log(count, 0));
    assert!(!read(&log(300, 299)).1.contains("too many connections"));
}

#[test]
fn too_many_requests_of_java_with_one_id_are_reported() {
    assert_limit(64, "too many in-flight requests", |count| {
        let requests = (0..count).map(|client| record(true, &list_groups(client, 1)[0]));
        String::from_iter(requests) + &record(false, &list_groups(0, 1)[1]).repeat(count)
    });
}

#[test]
#[ignore = "slow"]
fn an_empty_read_of_python_is_no_gap() {
    let whole = log("python_all");
    let with_reads = |length: usize| {
        String::from_iter(whole.split_inclusive('\n').map(|line| match line.split_once(">: received ") {
            Some((socket, _)) => format!("{socket}>: received {length} bytes\n{line}"),
            None => line.to_owned(),
        }))
    };
    let list = |text: &str| kdissect(["list", "-"]).run_with(text.as_bytes());
    assert_eq!(list(&with_reads(0)).text(), list(&whole).text());
    assert!(
        !list(&with_reads(0)).errors.contains("missing") && list(&with_reads(9)).errors.contains("missing")
    );
}

//! Control characters in all types of input.

use std::ffi::OsString;
use std::fs;
use std::path::Path;

use serde_json::json;

use super::{folder, frames, in_terminal, kdissect, text};
use crate::common::capture_files::{Captured, Order, Pcap, pcap};
use crate::common::commands::{Output, outputs};
use crate::common::packets::{Layer, TcpSegment, link_type, wrap};
use crate::common::sweep::{Sweep, sweep_tests};
use crate::common::terminal::explore;

/// Characters that change the colors or the title of a terminal, move the cursor back, begin a line that
/// looks like the program's output, reorder text, or are invisible. The word before them shows that the text
/// is in the output.
const HARMFUL: &str = "evil\u{1b}[5m\u{1b}]0;title\u{7}\u{8}\r\t\nforged\u{7f}\u{85}\u{9b}5m\u{ad}\u{61c}\u{200b}\u{200d}\u{200e}\u{200f}\
                       \u{2028}\u{2029}\u{202a}\u{202e}\u{2060}\u{2066}\u{2069}\u{feff}\u{e0041}end";

/// Returns the first harmful part of an output, if any. The program's own colors are allowed; it does not
/// use blinking text.
fn harmful(output: &str) -> Option<String> {
    let mut rest = output;
    while let Some(at) = rest.find(is_harmful) {
        let found = &rest[at..];
        let color = found.strip_prefix("\u{1b}[").and_then(|found| found.split_once('m'));
        match color {
            Some((codes, after))
                if codes != "5" && codes.bytes().all(|code| b"0123456789;".contains(&code)) =>
            {
                rest = after;
            }
            _ => return Some(format!("{:?}", found.chars().take(60).collect::<String>())),
        }
    }
    let forged = output.lines().find(|line| line.starts_with("forged"));
    forged.map(|line| format!("a line of its own: {line:?}"))
}

/// Determined independently of the program's own function.
fn is_harmful(letter: char) -> bool {
    let is_hidden = matches!(letter,
        '\u{ad}' | '\u{61c}' | '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{206f}' | '\u{feff}'
        | '\u{e0000}'..='\u{e007f}');
    is_hidden || letter.is_control() && letter != '\n'
}

/// Runs the program with and without colors. `is_shown` is whether the output must contain the text.
fn send(folder: &Path, arguments: &[&str], is_shown: bool) {
    let arguments: Vec<OsString> = arguments.iter().map(OsString::from).collect();
    send_bytes(folder, &arguments, is_shown);
}

fn send_bytes(folder: &Path, arguments: &[OsString], is_shown: bool) {
    for colors in ["NO_COLOR", "FORCE_COLOR"] {
        let output = kdissect(folder).args(arguments).env(colors, "1").output().unwrap();
        let text = text(&output);
        assert!(output.status.code().is_some_and(|code| code <= 2), "{arguments:?}: {text}");
        // In a page, tabs and line breaks are white space.
        let page = String::from_utf8_lossy(&output.stdout).replace(['\t', '\n'], " ")
            + &String::from_utf8_lossy(&output.stderr);
        let is_page = arguments.iter().any(|word| word == "html");
        let text =
            if arguments.iter().any(|word| word == "tsv") { without_separators(&output) } else { text };
        if let Some(harmful) = harmful(if is_page { &page } else { &text }) {
            panic!("{arguments:?} with {colors}: {harmful}");
        }
        assert!(!is_shown || text.contains("evil"), "{arguments:?}: {text}");
    }
}

/// Both streams without the tabs between the cells of TSV. A tab from the input would add a cell to its row.
fn without_separators(output: &std::process::Output) -> String {
    let table = String::from_utf8_lossy(&output.stdout);
    let mut counts = table.lines().map(|row| row.matches('\t').count());
    let header = counts.next().unwrap();
    assert!(counts.all(|count| count == header), "{table}");
    table.replace('\t', " ") + &String::from_utf8_lossy(&output.stderr)
}

const VIEWS: [&[&str]; 9] = [
    &["--view", "table", "--full-values"],
    &["--view", "compact"],
    &["--view", "tree"],
    &["--view", "annotated", "--full-values"],
    &["--view", "tree", "--full-values", "--docs", "full"],
    &["--view", "tree", "--color", "always"],
    &["--view", "page"],
    &["--format", "json"],
    &["--format", "json", "--color", "always"],
];

/// Views of messages only.
const MARKUP: [&[&str]; 2] = [&["--format", "markdown"], &["--format", "asciidoc"]];

#[test]
fn the_scan_finds_what_is_harmful() {
    for text in ["a\u{1b}[5mb", "\u{9b}1m", "a\rb", "\u{1b}]0;a\u{7}", "é\u{202e}", "a\nforged", "\t"] {
        assert!(harmful(text).is_some(), "{text:?}");
    }
    for text in ["\u{1b}[1;31mred\u{1b}[0m\n", "é 日本 🎉 \u{2192}", "evil\\nforged"] {
        assert_eq!(harmful(text), None);
    }
}

/// Returns messages with such text in client id, names, keys, values and headers.
fn messages() -> serde_json::Value {
    let id = "bZlUgAAAQACAAAAAAAAAAA";
    let records = json!([{ "records": [
        { "key": HARMFUL, "value": HARMFUL, "headers": [{ "key": HARMFUL, "value": HARMFUL }] },
        { "key": null, "value": format!("{{\"a\":\"{}\"}}", HARMFUL.replace(|letter| letter < ' ', "")) },
        { "key": { "base64": "ZXZpbP8bWzVtwps=" }, "value": { "base64": "ZXZpbP8bWzVtwps=" } },
    ] }]);
    json!([
        { "direction": "request", "apiName": "Metadata", "apiVersion": 10, "correlationId": 1, "clientId": HARMFUL,
          "body": { "topics": [{ "name": HARMFUL }] } },
        { "direction": "response", "apiName": "Metadata", "apiVersion": 10, "correlationId": 1,
          "body": { "clusterId": HARMFUL, "brokers": [{ "nodeId": 1, "host": HARMFUL, "port": 1, "rack": HARMFUL }],
                    "topics": [{ "errorCode": 3, "name": HARMFUL, "topicId": id, "partitions": [] }] } },
        { "direction": "request", "apiName": "Fetch", "apiVersion": 13, "correlationId": 2, "clientId": HARMFUL,
          "body": { "maxWaitMs": 1, "minBytes": 1, "topics": [{ "topicId": id, "partitions": [] }] } },
        { "direction": "response", "apiName": "Fetch", "apiVersion": 13, "correlationId": 2,
          "body": { "responses": [{ "topicId": id, "partitions": [{ "partitionIndex": 0, "highWatermark": 1, "records": records }] }] } },
        { "direction": "request", "apiName": "Heartbeat", "apiVersion": 4, "correlationId": 3, "clientId": "a",
          "body": { "groupId": HARMFUL, "generationId": 1, "memberId": HARMFUL, "groupInstanceId": HARMFUL } },
        { "direction": "request", "apiName": "Produce", "apiVersion": 9, "correlationId": 4, "clientId": HARMFUL,
          "body": { "acks": 1, "timeoutMs": 1, "topicData": [{ "name": HARMFUL, "partitionData": [{ "index": 0, "records": records }] }] } },
    ])
}

fn messages_and_the_names_of_their_files(sweep: &Sweep) {
    let folder = folder(&sweep.own_name("messages"));
    let messages = frames(&messages());
    // Names of files and folders cannot contain a slash.
    let name = format!("{HARMFUL}.bin");
    fs::write(folder.join(&name), messages.concat()).unwrap();
    fs::write(folder.join("heartbeat.bin"), &messages[4]).unwrap();
    // Truncated, so that there is output on standard error too.
    fs::write(folder.join(format!("{HARMFUL}.cut")), &messages[5][..messages[5].len() - 9]).unwrap();
    for view in sweep.of(VIEWS.into_iter().chain(MARKUP)) {
        send(&folder, &[view, &[name.as_str()]].concat(), true);
        send(&folder, &[view, &[&name, &format!("{HARMFUL}.cut")]].concat(), true);
    }
    for form in ["text", "json"] {
        for frame in sweep.of(["1,3", "2,4", "5,5", "6,6"]) {
            send(&folder, &["diff", "--format", form, "--frame", frame, &name, &name], true);
        }
        send(&folder, &["diff", "--format", form, "--ignore", HARMFUL, &name, "heartbeat.bin"], true);
    }
}
sweep_tests!(
    #[ignore = "takes seconds"]
    messages_and_the_names_of_their_files,
    one_in = 192
);

/// A capture of the messages, with the last one twice so that `diff` has two of a kind.
fn capture() -> Vec<u8> {
    let (mut client, mut broker) = (1000, 5000);
    let mut messages = frames(&messages());
    messages.push(messages[5].clone());
    let packets = messages.iter().enumerate().map(|(index, frame)| {
        let mut segment = TcpSegment::v4(frame);
        let is_response = matches!(index, 1 | 3);
        if is_response {
            std::mem::swap(&mut segment.source, &mut segment.destination);
        }
        let (sent, received) =
            if is_response { (&mut broker, &mut client) } else { (&mut client, &mut broker) };
        (segment.sequence, segment.acknowledgment) = (*sent, Some(*received));
        *sent += frame.len() as u32;
        Captured::whole(
            1_700_000_000_000_000_000 + index as i64,
            wrap(&segment, &[Layer::Ethernet, Layer::Ip]),
        )
    });
    // The start of the connection, so that the first message is recognized.
    let begin = TcpSegment { sequence: 999, acknowledgment: None, syn: true, ..TcpSegment::v4(b"") };
    let begin = Captured::whole(1_700_000_000_000_000_000, wrap(&begin, &[Layer::Ethernet, Layer::Ip]));
    let packets: Vec<Captured> = std::iter::once(begin).chain(packets).collect();
    pcap(&packets, Order::Little, Pcap::Nanoseconds, link_type(Layer::Ethernet))
}

/// Whether an output has the exact bytes of the input, so that it is only made safe for a terminal.
fn is_exact(output: &Output) -> bool {
    is_binary(output) || output.arguments.iter().any(|word| matches!(*word, "csv" | "--record-format"))
}

fn is_binary(output: &Output) -> bool {
    output.arguments.iter().any(|word| matches!(*word, "raw" | "cut" | "scrub" | "decrypt"))
}

fn captures(sweep: &Sweep) {
    let (folder, capture) = (folder(&sweep.own_name("captures")), capture());
    let name = format!("{HARMFUL}.pcap");
    fs::write(folder.join(&name), &capture).unwrap();
    fs::write(folder.join(format!("{HARMFUL}.cut")), &capture[..capture.len() - 5]).unwrap();
    fs::write(folder.join(format!("{HARMFUL}.none")), &capture[..24]).unwrap();
    for output in sweep.of(outputs().iter().filter(|output| !is_exact(output))) {
        // The later messages are too long for a sheet.
        let arguments = output.for_capture(&name, if output.command == "exercise" { "1" } else { "6,7" });
        // An error would show the text too, in the name of the file.
        let ran = kdissect(&folder).args(&arguments).output().unwrap();
        // The sizes have no text from the input.
        let has_text = String::from_utf8_lossy(&ran.stdout).contains("evil");
        assert_eq!(has_text, !arguments.contains(&"sizes"), "{arguments:?}: {}", text(&ran));
        send(&folder, &arguments, has_text);
    }
    send(&folder, &["--full-values", "--docs", "full", &name], true);
    send(&folder, &["list", &format!("{HARMFUL}.cut")], true);
    send(&folder, &["list", &format!("{HARMFUL}.none")], true);
    send(&folder, &["list", "--topic", HARMFUL, "--client-id", HARMFUL, &name], true);
    for form in ["text", "json"] {
        send(&folder, &["follow", "--format", form, "--client-id", HARMFUL, &name], true);
    }
    // The name of a topic is shown next to its id, if another message has both.
    let tree = text(&kdissect(&folder).args(["--view", "tree", "--api", "Fetch", &name]).output().unwrap());
    assert!(tree.contains("bZlUgAAAQACAAAAAAAAAAA (evil\\u{1b}"), "{tree}");
}
sweep_tests!(
    #[ignore = "takes seconds"]
    captures
);

#[test]
#[ignore = "needs script"]
fn a_capture_in_explore() {
    let file = folder("explore").join(format!("{HARMFUL}.pcap"));
    fs::write(&file, capture()).unwrap();
    let explored = explore(&file, "", 7);
    assert!(explored.screens.contains(r"evil\u{1b}[5m"), "{}", explored.screens);
    // It moves the cursor, and switches modes of the terminal.
    let own = regex::Regex::new(r"\x1b\[([0-9;]*H|\?[0-9]+[hl])").unwrap();
    // The terminal adds a carriage return to the note that the capture missed packets.
    let sent = explored.sent.strip_suffix("truncated\r\n").expect("a last note");
    assert_eq!(harmful(&own.replace_all(sent, "")), None);
}

#[test]
#[ignore = "needs script"]
fn exact_data_on_a_terminal() {
    let folder = &folder("exact");
    fs::write(folder.join("a.pcap"), capture()).unwrap();
    let capture = "a.pcap";
    let on_terminal = |arguments: &[&str], rows| {
        let (shown, status) =
            in_terminal(folder, (100, rows), arguments, &[("PAGER", "sed s/evil/paged/")], "");
        // A quoted field of CSV keeps its lines.
        let lines = if arguments.contains(&"csv") { shown.replace("\t\nforged", "") } else { shown.clone() };
        assert_eq!(harmful(&lines), None, "{arguments:?}");
        assert!(status < 2 || shown.contains("terminal"), "{arguments:?}: {shown}");
        shown
    };
    for output in outputs().iter().filter(|output| is_exact(output)) {
        let shown = on_terminal(&output.for_capture(capture, "6,7"), 1000);
        assert!(shown.contains(if is_binary(output) { "terminal" } else { "evil" }), "{output:?}: {shown}");
    }
    let csv = ["export", "--format", "csv", "--tables", "records", capture];
    assert!(on_terminal(&csv, 1000).contains(r"evil\u{1b}[5m"));
    assert!(text(&kdissect(folder).args(csv).output().unwrap()).contains(HARMFUL));
    // Nothing but the filter escapes the text of a format.
    let lines = ["list", "-f", "evil\u{1b}[2J", capture];
    assert!(on_terminal(&lines, 3).contains(r"paged\u{1b}[2J"));
    assert!(on_terminal(&[&lines[..], &["-o", "/dev/tty"]].concat(), 3).contains(r"evil\u{1b}[2J"));
}

fn files_of_a_log(sweep: &Sweep) {
    let folder = folder(&sweep.own_name("log"));
    let partition = folder.join(format!("{HARMFUL}-0"));
    fs::create_dir_all(&partition).unwrap();
    let line = HARMFUL.replace(['\n', '\r'], "");
    let produce = frames(&messages()).pop().unwrap();
    // The batch is the last field, except for the empty tagged fields of four structures.
    let batch = produce.windows(17).position(|bytes| bytes.starts_with(&[0; 8]) && bytes[16] == 2).unwrap();
    for (name, content) in [
        ("00000000000000000000.log", produce[batch..produce.len() - 4].to_vec()),
        ("partition.metadata", format!("version: 0\ntopic_id: {line}\n{line}\n").into_bytes()),
        ("meta.properties", format!("#{line}\nversion=1\n{line}={line}\ncluster.id={line}\n").into_bytes()),
        ("leader-epoch-checkpoint", format!("0\n1\n{line} {line}\n").into_bytes()),
        ("replication-offset-checkpoint", format!("0\n1\n{line} 0 5\n").into_bytes()),
        (
            "quorum-state",
            format!(
                "{{\"clusterId\":\"{0}\",\"leaderId\":1,\"{0}\":[\"{0}\"],\"data_version\":0}}",
                line.replace(|l| l < ' ', "")
            )
            .into_bytes(),
        ),
    ] {
        let path = partition.join(name);
        fs::write(&path, &content).unwrap();
        for view in sweep.of(VIEWS) {
            send(&folder, &[view, &[path.to_str().unwrap()]].concat(), true);
            send(&folder, &[view, &["--topic", HARMFUL, path.to_str().unwrap()]].concat(), true);
        }
    }
    send(&folder, &[partition.to_str().unwrap()], true);
}
sweep_tests!(files_of_a_log);

fn arguments(sweep: &Sweep) {
    let folder = folder(&sweep.own_name("arguments"));
    let flag = format!("--{HARMFUL}");
    let path = format!("missing/{HARMFUL}");
    for arguments in sweep.of([
        &[HARMFUL][..],
        &[&flag],
        &[&format!("{flag}={HARMFUL}")],
        &["help", HARMFUL],
        &["apis", HARMFUL, HARMFUL],
        &["apis", HARMFUL],
        &["apis", "--format", HARMFUL],
        &["apis", &flag],
        &["page", HARMFUL],
        &["page", "Fetch", "--api-version", HARMFUL],
        &["page", "Fetch", "--output", &path],
        &["sample", HARMFUL],
        &["sample", "Fetch", "--random", HARMFUL],
        &["sample", "Fetch", "--output", &path],
        &["encode", HARMFUL],
        &["list", HARMFUL],
        &["list", "--api", HARMFUL, HARMFUL],
        &["list", "--host", HARMFUL],
        &["list", "--slower-than", HARMFUL],
        &["list", "--from", HARMFUL],
        &["list", "--connection", HARMFUL],
        &["diff", HARMFUL, HARMFUL],
        &["diff", "--frame", HARMFUL, "a", "b"],
        &["--view", HARMFUL],
        &["--max-decompressed", HARMFUL],
        &["--response", "--api", HARMFUL, "--api-version", "1", "--hex", "00"],
        &["--schemas", HARMFUL, "--hex", "00"],
        &["apis", "--schemas", &path],
    ]) {
        send(&folder, arguments, true);
    }
    // Text that is not a notation for bytes is not quoted.
    send(&folder, &["--hex", HARMFUL], false);
    send(&folder, &["--base64", HARMFUL], false);
    send(&folder, &["diff", "--hex", HARMFUL, "--base64", HARMFUL], false);
}
sweep_tests!(arguments);

#[cfg(unix)]
fn bytes_that_are_not_utf8(sweep: &Sweep) {
    use std::os::unix::ffi::OsStringExt;
    let folder = folder(&sweep.own_name("bytes"));
    let name = OsString::from_vec(b"evil\xff\x1b[5m\x9b\xc2\x9b.bin".to_vec());
    send_bytes(&folder, std::slice::from_ref(&name), true);
    send_bytes(&folder, &["apis".into(), name.clone()], false);
    fs::write(folder.join(&name), &frames(&messages())[0]).unwrap();
    for view in sweep.of(VIEWS) {
        let mut arguments: Vec<OsString> = view.iter().map(OsString::from).collect();
        arguments.extend([name.clone(), name.clone()]);
        send_bytes(&folder, &arguments, true);
    }
}
#[cfg(unix)]
sweep_tests!(bytes_that_are_not_utf8);

#[test]
fn json_to_encode() {
    let folder = folder("json");
    let message = |api: &str, body: serde_json::Value| {
        json!({ "direction": "request", "apiName": api, "apiVersion": 1, "clientId": "a", "body": body })
            .to_string()
    };
    let name = format!("{HARMFUL}.json");
    let raw = HARMFUL.replace(|letter| letter < ' ', "");
    for json in [
        message(HARMFUL, json!({})),
        message("Metadata", json!({ HARMFUL: 1 })),
        message("Metadata", json!({ "topics": HARMFUL })),
        message("Metadata", json!({ "topics": [{ "name": "a", HARMFUL: [HARMFUL] }] })),
        message(
            "Produce",
            json!({ "topicData": [{ "name": "a", "partitionData": [{ "records": [{ HARMFUL: 1 }] }] }] }),
        ),
        format!("{{\"{raw}\":1,\"{raw}\":2}}"),
        format!("{{\"direction\":\"{raw}\"}}"),
        HARMFUL.to_owned(),
    ] {
        fs::write(folder.join(&name), json).unwrap();
        send(&folder, &["encode", "--hex", &name], true);
    }
}

/// Returns a definition with such text in its documentation, its listeners and a comment, and valid
/// otherwise.
fn definition(kind: &str, raw: &str) -> String {
    let listeners = if kind == "Request" { json!([HARMFUL]) } else { json!([]) };
    let definition = json!({
        "apiKey": 900, "type": kind.to_lowercase(), "name": format!("Thing{kind}"), "validVersions": "0-1", "flexibleVersions": "none",
        "about": HARMFUL, "listeners": listeners,
        "fields": [
            { "name": "Short", "type": "string", "versions": "0+", "about": HARMFUL, "default": HARMFUL },
            { "name": "Long", "type": "[]Part", "versions": "0+", "about": HARMFUL.repeat(5),
              "fields": [{ "name": "Number", "type": "int32", "versions": "0+", "about": HARMFUL }] },
        ],
    });
    format!("// {raw}\n/* {raw} */\n{definition}")
}

#[test]
fn definitions() {
    let folder = folder("definitions");
    let schemas = folder.join(HARMFUL);
    fs::create_dir_all(&schemas).unwrap();
    let raw = HARMFUL.replace(['\n', '\t'], "");
    let good = ["Request", "Response"].map(|kind| (format!("{HARMFUL}{kind}.json"), definition(kind, &raw)));
    for (name, definition) in &good {
        fs::write(schemas.join(name), definition).unwrap();
    }
    fs::write(
        folder.join("thing.bin"),
        b"\0\0\0\x16\x03\x84\0\x01\0\0\0\x07\0\x01a\0\x01b\0\0\0\x01\0\0\0\x05",
    )
    .unwrap();
    for arguments in [
        &["apis"][..],
        &["apis", "Thing"],
        &["apis", "Thing", "--format", "json"],
        &["apis", "--format", "json"],
        &["page", "Thing"],
        &["page", "Thing", "--format", "html"],
        &["--view", "tree", "thing.bin"],
        &["--view", "tree", "--docs", "full", "thing.bin"],
        &["--view", "page", "thing.bin"],
    ] {
        send(&folder, &[arguments, &["--schemas", HARMFUL]].concat(), true);
    }
    // Errors in a definition quote its content.
    let (name, request) = &good[0];
    let escaped = json!(HARMFUL).to_string();
    for (right, wrong) in [
        ("\"ThingRequest\"", &*escaped),
        ("\"Short\"", &escaped),
        ("\"int32\"", &escaped),
        ("\"0-1\"", &escaped),
        ("\"default\":", &format!("{escaped}:")),
        ("\"request\"", &escaped),
        ("\"apiKey\":900", &format!("\"apiKey\":{escaped}")),
        ("\"listeners\":[", &format!("\"listeners\":{escaped},\"about\":[")),
    ] {
        assert!(request.contains(right), "{right}");
        fs::write(schemas.join(name), request.replace(right, wrong)).unwrap();
        send(&folder, &["apis", "--schemas", HARMFUL], true);
    }
}

#[test]
#[ignore = "slow"]
fn hostile_client_id() {
    let folder = folder("client_id");
    fs::write(folder.join("client_id.bin"), crate::common::hostile::request(18, 0, HARMFUL, b"")).unwrap();
    for view in VIEWS {
        send(&folder, &[view, &["client_id.bin"]].concat(), false);
    }
}

//! HTML files of messages: they need nothing else, have every line of the tree and every byte, and nothing in
//! a message can become markup.

use crate::common::program::Run;
use crate::common::{self, program};

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;

use common::{catalogue, files, samples};
use kdissect::input::conversation::{Conversation, Wanted};
use kdissect::protocol::decode::{Decoder, Frame};
use kdissect::protocol::tree::Tree;
use kdissect::render::message::tree::write_tree;
use kdissect::render::printer::{AboutFrame, Form, Printer};
use kdissect::render::{Docs, Options, Theme, View};

/// What separates the JSON of messages from everything else.
const DATA: &str = "<script type=\"application/json\">";

fn kdissect(arguments: &[&str]) -> Output {
    let mut command = program::kdissect([""; 0]);
    command.current_dir(env!("CARGO_MANIFEST_DIR")).args(arguments).output().unwrap()
}

/// The page of some inputs.
fn page(arguments: &[&str]) -> String {
    let output = kdissect(&[&["--format", "html"], arguments].concat());
    assert_ne!(output.status.code(), Some(2), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// A message or a remark of a page.
struct PageItem {
    facts: Value,
    data: Value,
    explanations: Value,
}

/// A line of the object tree, put together as the script of the page does.
struct Line {
    /// With the whole doc.
    text: String,
    /// With only the label or the summary, as in a row of the tree.
    row: String,
    /// What it covers; empty for bits and diagnostics.
    bytes: std::ops::Range<usize>,
    depth: u64,
}

/// A page with its compressed entries appended as plain ones.
fn unpacked(html: &str) -> String {
    let mut plain = html.to_owned();
    for pack in html.split("<script type=\"application/zlib\">").skip(1) {
        let parts: [&str; 2] = pack.split_once("</script>").unwrap().0.split_once('\n').unwrap().into();
        let [data, index] = parts.map(|part| {
            std::io::read_to_string(flate2::read::ZlibDecoder::new(&*STANDARD.decode(part).unwrap())).unwrap()
        });
        assert_eq!(data.lines().count(), index.lines().count());
        for entry in index.lines().zip(data.lines()).collect::<Vec<_>>().chunks(2) {
            plain +=
                &format!("{DATA}{}\n{}\n{}\n{}</script>", entry[0].0, entry[0].1, entry[1].1, entry[1].0);
        }
    }
    plain
}

/// The entries of a page, and all its words.
fn entries(html: &str) -> (Vec<PageItem>, Vec<Value>) {
    let (mut entries, mut words) = (Vec::new(), Vec::new());
    for script in unpacked(html).split(DATA).skip(1) {
        let json: Vec<&str> = script.split_once("</script>").unwrap().0.split('\n').collect();
        let [facts, data, explanations, new] = json[..] else { panic!("{} lines", json.len()) };
        let parse = |text: &str| serde_json::from_str(if text.is_empty() { "null" } else { text }).unwrap();
        let Value::Array(new) = parse(new) else { panic!("no words") };
        words.extend(new);
        entries.push(PageItem { facts: parse(facts), data: parse(data), explanations: parse(explanations) });
    }
    (entries, words)
}

/// The bytes of each space.
fn spaces(entry: &PageItem) -> Vec<(String, u64, Vec<u8>)> {
    let spaces = entry.data["spaces"].as_array().unwrap().iter();
    spaces
        .map(|space| {
            let bytes = STANDARD.decode(space[2].as_str().unwrap()).unwrap();
            (space[0].as_str().unwrap().to_owned(), space[1].as_u64().unwrap(), bytes)
        })
        .collect()
}

fn lines(entry: &PageItem, words: &[Value]) -> Vec<Line> {
    let spaces = spaces(entry);
    let mut next = vec![0];
    let mut labels = std::collections::HashMap::new();
    let mut labeled = 0;
    for label in entry.data["labels"].as_array().unwrap() {
        labeled += label[0].as_u64().unwrap() as usize;
        labels.insert(labeled, label[3].as_str().or(label[1].as_str()).unwrap());
    }
    let lines = entry.data["lines"].as_array().unwrap().iter();
    lines
        .enumerate()
        .map(|(number, line)| {
            let word = line[0].as_u64().map_or(&line[0], |number| &words[number as usize]);
            let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
            let (kind, depth) = (word[3].as_u64().unwrap(), word[4].as_u64().unwrap());
            let len = line[1].as_u64().unwrap() as usize;
            next.truncate(depth as usize + 1);
            let position = line[4].as_u64().map_or(next[depth as usize], |position| position as usize);
            let covers = matches!(kind, 0 | 4);
            if covers {
                next[depth as usize] = position + len;
            }
            next.push(position);
            let value = text(&line[2]);
            let mut row = None;
            let shown = if kind > 1 {
                value
            } else {
                let (mut start, mut at) = (0, 0);
                while position >= start + spaces[at].2.len() && at + 1 < spaces.len() {
                    start += spaces[at].2.len();
                    at += 1;
                }
                let (codec, origin, _) = &spaces[at];
                let plus = if codec.is_empty() { "" } else { "+" };
                let offset = position - start + *origin as usize;
                let name = text(&word[0]).replace("[#]", &format!("[{}]", line[3]));
                let equals = if value.is_empty() { "" } else { "= " };
                let label = labels.get(&number).copied().unwrap_or_default();
                // The panel has the whole doc, and an action that the tree lacks.
                let doc = match word[1].as_array() {
                    Some(texts) => {
                        texts[1..].iter().map(text).filter(|text| !text.starts_with("Action: ")).collect()
                    }
                    None => text(&word[1]),
                };
                let field = format!("{name} {equals}{value} [{codec}{plus}0x{offset:04x}, {len}B]");
                let summary = text(word[1].get(0).unwrap_or(&word[1]));
                row = Some(format!("{field} {}", if label.is_empty() { &summary } else { label }));
                format!("{field} {label}{doc}")
            };
            let row = row.unwrap_or_else(|| shown.clone());
            Line { text: shown, row, bytes: position..position + if covers { len } else { 0 }, depth }
        })
        .collect()
}

/// Checks that each byte belongs to exactly one line without lines below it that cover it.
fn check_leaves(entry: &PageItem, lines: &[Line]) {
    let mut owners = vec![0; spaces(entry).iter().map(|space| space.2.len()).sum()];
    for (index, line) in lines.iter().enumerate() {
        let below = lines[index + 1..].iter().take_while(|below| below.depth > line.depth);
        let is_within = |below: &Line| {
            !below.bytes.is_empty()
                && line.bytes.start <= below.bytes.start
                && below.bytes.end <= line.bytes.end
        };
        if !below.into_iter().any(is_within) {
            owners[line.bytes.clone()].iter_mut().for_each(|owners| *owners += 1);
        }
    }
    let wrong = owners.iter().position(|owners| *owners != 1);
    assert_eq!(wrong, None, "{}: {} lines have the byte", entry.facts, owners[wrong.unwrap_or(0)]);
}

/// The object tree without its branches and without white space, which wrapped docs have elsewhere.
fn tree_text(view: View<'_>) -> String {
    let mut text = Vec::new();
    let options = Options { docs: Docs::Full, ..Options::default() };
    write_tree(&mut text, view, &options, &Theme::plain()).unwrap();
    let text = String::from_utf8(text).unwrap();
    let plain = text.lines().map(|mut line| {
        while let Some(rest) = line.strip_prefix("|   ").or_else(|| line.strip_prefix("    ")) {
            line = rest;
        }
        line.strip_prefix("+-- ").unwrap_or(line)
    });
    without_space(&plain.collect::<String>())
}

fn without_space(text: &str) -> String {
    text.split_whitespace().collect()
}

#[test]
#[ignore = "slow"]
fn each_line_of_the_tree_and_each_byte_is_in_the_page() {
    let mut inputs = files(&samples(), "bin");
    inputs.extend(files(&samples().join("clients"), "bin"));
    let mut decompressed = 0;
    for input in inputs {
        let bytes = fs::read(&input).unwrap();
        let printer = Printer::new(catalogue(), Form::Html, Options::default(), Theme::plain());
        let (mut conversation, mut decoder) = (Conversation::new(Wanted::Any), Decoder::new(catalogue()));
        let (mut rest, mut html, mut expected) = (&bytes[..], Vec::new(), Vec::new());
        let mut tree = Tree::new();
        printer.begin(&mut html, "frames").unwrap();
        while !rest.is_empty() {
            let (frame, after) = conversation.split(rest);
            let (heading, _) = conversation.decode(&mut decoder, frame, &mut tree);
            let view = printer.view(&tree, frame, &heading);
            printer.frame(&mut html, view, &AboutFrame::default()).unwrap();
            let is_secret = !tree.secret_ranges(frame.bytes).is_empty();
            expected.push((tree_text(view), frame.bytes.to_vec(), is_secret));
            rest = after;
        }
        printer.finish(&mut html).unwrap();
        let (entries, words) = entries(std::str::from_utf8(&html).unwrap());
        assert_eq!(entries.len(), expected.len(), "{}", input.display());
        for (entry, (text, bytes, is_secret)) in entries.iter().zip(expected) {
            let lines = lines(entry, &words);
            let found: String = lines.iter().map(|line| without_space(&line.text)).collect();
            assert_eq!(found, text, "{}", input.display());
            check_leaves(entry, &lines);
            assert_eq!(entry.explanations.as_array().unwrap().len(), lines.len());
            let spaces = spaces(entry);
            assert_eq!(spaces[0].2 == bytes, !is_secret, "{}", input.display());
            decompressed += spaces.len() - 1;
        }
    }
    assert!(decompressed > 10, "{decompressed}");
}

/// Whether a search of the page finds a text in lower case in the values of a message.
fn has_text(entry: &PageItem, words: &[Value], text: &str) -> bool {
    let bytes = Vec::from_iter(spaces(entry).into_iter().flat_map(|space| space.2));
    let (lines, searched) = (lines(entry, words), entry.data["searched"].as_array().unwrap());
    assert_eq!(searched.len(), lines.len());
    let mut texts = Vec::new();
    for (index, own) in searched.iter().enumerate() {
        if own.as_u64() == Some(1) {
            let value = entry.data["lines"][index][2].as_str().unwrap();
            texts.push(value.split(' ').next().unwrap().to_owned());
        }
        let end = lines[index].bytes.end;
        texts.extend(own.as_array().into_iter().flatten().map(|one| match one.as_u64() {
            Some(count) => String::from_utf8_lossy(&bytes[end - count as usize..end]).into_owned(),
            None => one.as_str().unwrap().to_owned(),
        }));
    }
    texts.iter().any(|one| one.to_lowercase().contains(text))
}

#[test]
#[ignore = "slow"]
fn the_page_has_the_texts_that_grep_compares() {
    let capture = "samples/captures/java_codecs.pcap";
    let (entries, words) = entries(&page(&[capture]));
    for (text, is_found) in [
        ("order-1002", true),
        ("a-103", true),
        ("30000", true),
        ("17", true),
        ("create", false),
        ("2023-11-14", false),
        ("len=", false),
    ] {
        let messages = entries.iter().filter(|entry| entry.data["lines"].is_array());
        let found = messages.filter(|entry| has_text(entry, &words, text));
        let found = Vec::from_iter(found.map(|entry| entry.facts["number"].clone()));
        let listed =
            program::kdissect(["list", "--format", "json", "--grep", text, capture]).run().json_lines();
        assert_eq!(found, Vec::from_iter(listed.iter().map(|line| line["number"].clone())), "{text}");
        assert_eq!(!found.is_empty(), is_found, "{text}");
    }
}

/// The messages within a page of prose: the bytes of each, with zeros for secrets. Checks that each byte has a field.
pub fn embedded_bytes(html: &str) -> Vec<Vec<u8>> {
    let mut words = Vec::new();
    let message = |script: &str| {
        let json = script.split_once("</script>").unwrap().0.lines();
        let json: Vec<Value> = json.map(|line| serde_json::from_str(line).unwrap()).collect();
        let [data, explanations, Value::Array(new)] = <[Value; 3]>::try_from(json).unwrap() else {
            panic!("no words")
        };
        words.extend(new);
        let entry = PageItem { facts: Value::Null, data, explanations };
        let lines = lines(&entry, &words);
        check_leaves(&entry, &lines);
        assert_eq!(entry.explanations.as_array().unwrap().len(), lines.len());
        spaces(&entry).remove(0).2
    };
    html.split(DATA).skip(1).map(message).collect()
}

/// Everything but the data of messages, which can have any text.
fn without_data(html: &str) -> String {
    let mut pieces = html.split(DATA);
    let first = pieces.next().unwrap().to_owned();
    pieces.fold(first, |text, piece| text + piece.split_once("</script>").unwrap().1)
}

#[test]
#[ignore = "slow"]
fn a_page_needs_nothing_else() {
    for input in [
        "samples/metadata_response_v12.bin",
        "samples/list_offsets_request_v5_cut.bin",
        "samples/captures/java_errors.pcap",
        "samples/payments-0",
    ] {
        let html = page(&[input]);
        assert!(html.contains(
            "content=\"default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'\""
        ));
        let mut rest = without_data(&html);
        // Text for browsers without JavaScript can have any address.
        while let Some(at) = rest.find("<noscript>") {
            let end = rest[at..].find("</noscript>").unwrap();
            rest.replace_range(at..at + end + "</noscript>".len(), "");
        }
        // The name of the elements of pictures is no address.
        let rest = rest.replace("http://www.w3.org/2000/svg", "");
        for resource in ["http:", "https:", "src=", "url(", "@import", "<link", "fetch(", "import("] {
            assert!(!rest.contains(resource), "{input}: {resource}");
        }
        assert_eq!(rest.matches("<script>").count(), 1, "{input}");
        assert!(rest.ends_with("</script>\n</body>\n</html>\n"), "{input}");
    }
}

#[test]
fn text_of_a_message_is_no_markup() {
    // A Heartbeat request whose client id and group would be scripts.
    let hostile = "</script><script>alert(1)</script><!--</noscript>";
    let mut frame = b"\0\0\0\0\0\x0c\0\0\0\0\0\x2a".to_vec();
    for text in [hostile, hostile] {
        frame.extend((text.len() as u16).to_be_bytes());
        frame.extend(text.as_bytes());
    }
    frame.extend(b"\0\0\0\x07\0\x03m-1");
    let size = frame.len() as u32 - 4;
    frame[..4].copy_from_slice(&size.to_be_bytes());
    let file = Path::new(env!("CARGO_TARGET_TMPDIR")).join("<img src=x onerror=alert(1)>.bin");
    fs::write(&file, frame).unwrap();
    let html = page(&[file.to_str().unwrap()]);
    for markup in ["alert(1)</script>", "<!--", "<img"] {
        assert!(!html.contains(markup), "{markup}");
    }
    assert_eq!((html.matches("<script").count(), html.matches("</script").count()), (2, 2));
    assert_eq!(html.matches("</noscript").count(), 1);
    let (entries, words) = entries(&html);
    let lines = lines(&entries[0], &words);
    assert_eq!(lines.iter().filter(|line| line.text.contains(hostile)).count(), 2);
}

#[test]
fn secrets_are_hidden_unless_they_are_asked_for() {
    let file = "samples/clients/java_sasl_plain.bin";
    let bytes = |html: &str| -> Vec<u8> {
        entries(html).0.iter().flat_map(|entry| spaces(entry).remove(0).2).collect()
    };
    let hidden = page(&[file]);
    let shown = page(&["--show-secrets", file]);
    let whole = fs::read(samples().join("clients/java_sasl_plain.bin")).unwrap();
    assert!(bytes(&shown) == whole);
    let hidden_bytes = bytes(&hidden);
    assert_eq!(hidden_bytes.len(), whole.len());
    let changed: Vec<u8> = whole
        .iter()
        .zip(&hidden_bytes)
        .filter(|(byte, hidden)| byte != hidden)
        .map(|(byte, _)| *byte)
        .collect();
    let secret = String::from_utf8(changed).unwrap();
    assert!(secret.len() >= 8, "{secret:?}");
    assert!(!hidden.contains(&secret) && shown.contains(&secret));
    let (entries, _) = entries(&hidden);
    let ranges: Vec<&Value> = entries.iter().filter_map(|entry| entry.data.get("hidden")).collect();
    assert!(!ranges.is_empty());
}

#[test]
#[ignore = "slow"]
fn the_list_has_every_message_of_a_capture_and_every_batch_of_a_log() {
    let (capture, _) = entries(&page(&["samples/captures/java_errors.pcap"]));
    let list = kdissect(&["list", "samples/captures/java_errors.pcap"]);
    let list = String::from_utf8(list.stdout).unwrap();
    let messages: Vec<&Value> = capture.iter().map(|entry| &entry.facts).collect();
    assert_eq!(messages.len(), list.lines().count() - 1);
    for (facts, line) in messages.iter().zip(list.lines().skip(1)) {
        for key in ["name", "time", "about"] {
            assert!(line.contains(facts[key].as_str().unwrap_or_default()), "{key}: {facts} and {line}");
        }
        assert_eq!(facts["response"] == true, line.contains('\u{2190}'), "{line}");
    }
    assert!(messages.iter().any(|facts| facts["errorName"] == "TOPIC_ALREADY_EXISTS"));
    assert!(messages.iter().all(|facts| facts["errorName"].is_string() == (facts["error"] == true)));
    assert!(messages.iter().any(|facts| facts["ends"][1] == "127.0.0.1:19092"));

    let (log, _) = entries(&page(&["samples/payments-0/00000000000000000004.log"]));
    let remarks: Vec<&str> = log.iter().filter_map(|entry| entry.facts["remark"].as_str()).collect();
    assert!(remarks[0].starts_with("LogSegment "), "{remarks:?}");
    assert!(remarks[1].starts_with("+-- summary = 24 batches, 24 records, 2038 bytes"), "{remarks:?}");
    assert_eq!(log.len(), 24 + remarks.len());
    assert_eq!(log[1].facts["about"], "offset 4, 1 record, transactional, control");
}

#[test]
fn a_page_goes_to_a_file() {
    let file = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join("frame.html");
    let (path, input) = (file.to_str().unwrap(), "samples/end_txn_request_v4.bin");
    let output = kdissect(&["--format", "html", "-o", path, input]);
    assert!(output.status.success() && output.stdout.is_empty() && output.stderr.is_empty(), "{output:?}");
    assert_eq!(fs::read_to_string(&file).unwrap(), page(&[input]));
    assert_eq!(page(&["-o", "-", input]), page(&[input]));
    let lost = file.join("no folder");
    let output = kdissect(&["-o", lost.to_str().unwrap(), input]);
    assert_eq!(output.status.code(), Some(2));
    let error = String::from_utf8(output.stderr).unwrap();
    assert!(error.starts_with(&format!("kdissect: {}: ", lost.display())), "{error}");
}

/// The document that Chromium makes of a file. `suffix` is the query or the fragment of its address.
pub fn in_browser(file: &Path, suffix: &str) -> String {
    let Some(browser) = ["chromium", "chromium-browser", "google-chrome"].into_iter().find(|name| {
        Command::new(name).arg("--version").output().is_ok_and(|output| output.status.success())
    }) else {
        panic!("no Chromium");
    };
    let profile = file.with_extension("profile");
    let is_root = Command::new("id").arg("-u").output().is_ok_and(|id| id.stdout == b"0\n");
    let output = Command::new(browser)
        .args(["--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-sync"])
        .args(["--disable-background-networking", "--disable-component-update"])
        .args(["--window-size=1366,768", "--virtual-time-budget=5000", "--dump-dom"])
        // It does not start as root otherwise.
        .args(is_root.then_some("--no-sandbox"))
        .arg(format!("--user-data-dir={}", profile.display()))
        .arg(format!("file://{}{suffix}", file.display()))
        .output()
        .unwrap();
    let _ = fs::remove_dir_all(profile);
    assert!(!output.stdout.is_empty(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// The cell of a message with an error begins with its name, and its column is as wide as that.
#[test]
#[ignore = "needs Chromium"]
fn the_list_shows_whole_names_of_errors() {
    let file = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join("error_names.html");
    let measure = r#"<script>setTimeout(() => {
        document.querySelector("[type=checkbox]").click();
        document.title = "measured " + [...document.querySelectorAll(".rows .about")].map((cell) => {
            const range = new Range(), [name] = /^[A-Z_]*/.exec(cell.textContent);
            range.setStart(cell.firstChild, 0);
            range.setEnd(cell.firstChild, name.length);
            const room = Math.min(cell.getBoundingClientRect().right, innerWidth) - range.getBoundingClientRect().right;
            return `${name}=${room > 10 ? "whole" : "cut"}`;
        }).join(" ");
    }, 1000)</script>"#;
    fs::write(&file, page(&["samples/captures/java_errors.pcap"]) + measure).unwrap();
    let dom = in_browser(&file, "");
    let title = dom.split_once("<title>").unwrap().1.split_once('<').unwrap().0;
    assert!(title.contains(" UNKNOWN_TOPIC_OR_PARTITION=whole") && !title.contains("=cut"), "{title}");
}

#[test]
#[ignore = "needs Chromium and Node.js"]
fn an_operator_browses_a_capture() {
    let file = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join("browsed.html");
    fs::write(&file, page(&["samples/captures/java_errors.pcap"])).unwrap();
    let steps = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/views/browsing.mjs");
    assert_eq!(Command::new("node").arg(steps).arg(file).run().ok(), "passed\n");
}

#[test]
#[ignore = "needs Chromium and Node.js"]
fn rows_have_the_numbers_of_their_frames_and_nothing_stays_out_of_view() {
    let folder = tempfile::tempdir().unwrap();
    let frame = fs::read(samples().join("metadata_request_v12.bin")).unwrap();
    let input = folder.path().join("frames.bin");
    fs::write(&input, [&b"no frame at all"[..], &frame, b"and none here either", &frame, &frame].concat())
        .unwrap();
    let input = input.to_str().unwrap();
    for (name, arguments) in [
        ("skipped", &[input][..]),
        ("filtered", &["--message", "2,3", input]),
        ("malformed", &["samples/metadata_response_v12_wrong_count.bin"]),
        ("long", &["samples/produce_request_v11.bin"]),
    ] {
        fs::write(folder.path().join(format!("{name}.html")), page(arguments)).unwrap();
    }
    let steps = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/views/frames.mjs");
    assert_eq!(Command::new("node").arg(steps).arg(folder.path()).run().ok(), "passed\n");
}

#[test]
#[ignore = "needs Chromium and Node.js"]
fn the_address_keeps_the_place_in_a_capture_and_in_a_report() {
    let (folder, capture) = (tempfile::tempdir().unwrap(), "samples/captures/java_errors.pcap");
    fs::write(folder.path().join("capture.html"), page(&[capture])).unwrap();
    fs::write(folder.path().join("frames.html"), page(&["samples/conversation.bin"])).unwrap();
    fs::write(folder.path().join("report.html"), kdissect(&["check", "--format", "html", capture]).stdout)
        .unwrap();
    let steps = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/views/address.mjs");
    assert_eq!(Command::new("node").arg(steps).arg(folder.path()).run().ok(), "passed\n");
}

#[test]
#[ignore = "needs Chromium and Node.js"]
fn the_sequence_diagram_fits_on_paper_and_on_a_projector() {
    let file = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join("diagram.html");
    fs::write(&file, page(&["samples/captures/java_errors.pcap"])).unwrap();
    let steps = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/views/diagram.mjs");
    assert_eq!(Command::new("node").arg(steps).arg(file).run().ok(), "passed\n");
}

#[test]
#[ignore = "slow"]
fn a_malformed_frame_has_the_bytes_to_write_and_a_repaired_one_is_not_called_wrong() {
    let facts = |arguments: &[&str]| entries(&page(arguments)).0.remove(0).facts;
    let input = "samples/metadata_response_v12_wrong_count.bin";
    let malformed = facts(&[input]);
    let diagnosis = malformed["diagnosis"].as_str().unwrap();
    let (wrong, right) = diagnosis.split_once("help: write 1").unwrap();
    assert!(wrong.contains("00 01 65 00 00") && right.contains("00 01 02 00 00"), "{diagnosis}");
    assert!(!diagnosis.contains("--repair") && diagnosis.contains("is a guess"), "{diagnosis}");
    assert!(!malformed["notes"].to_string().contains("should perhaps"), "{malformed}");
    let sure = facts(&["--hex", "0000001b 000c 0000 00000001 0001 63 0010 6f7264657273 00000007 0002 6d2d"]);
    let diagnosis = sure["diagnosis"].as_str().unwrap();
    assert!(diagnosis.contains("| 06 6f 72") && !diagnosis.contains("guess"), "{diagnosis}");

    let repaired = facts(&["--repair=guess", input]);
    let notes = repaired["notes"].to_string();
    assert!(
        notes.contains("repaired: ") && !notes.contains("should") && !notes.contains("note: no"),
        "{notes}"
    );
    assert!(repaired["diagnosis"].is_null());
    let sound = facts(&["--repair", "samples/metadata_response_v12.bin"]);
    assert!(sound["diagnosis"].is_null() && !sound["notes"].to_string().contains("repair"), "{sound}");
}

/// The script of the page makes the same lines of the data as the functions above.
#[test]
#[ignore = "needs Chromium"]
fn a_browser_shows_the_tree() {
    let file = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join("browser.html");
    let html = page(&["samples/fetch_response_v11_records.bin"]);
    fs::write(&file, &html).unwrap();
    let dom = in_browser(&file, "#correlation_id");
    let (entries, words) = entries(&html);
    let expected = lines(&entries[0], &words);
    let shown: Vec<String> = dom
        .split("role=\"treeitem\"")
        .skip(1)
        .map(|line| line.split("</div>").next().unwrap().to_owned())
        .collect();
    assert_eq!(shown.len(), expected.len());
    for (line, expected) in shown.iter().zip(&expected) {
        let text: String = line.split('<').skip(1).map(|piece| piece.split_once('>').unwrap().1).collect();
        let text =
            text.replace("&lt;", "<").replace("&gt;", ">").replace("&nbsp;", "\u{a0}").replace("&amp;", "&");
        assert_eq!(without_space(&text), without_space(&expected.row));
    }
    let selected: Vec<&String> =
        shown.iter().filter(|line| line.contains("aria-selected=\"true\"")).collect();
    assert!(selected.len() == 1 && selected[0].contains("correlation_id int32"), "{selected:?}");
}

/// A page of a frame without its size field, as the library's users make it.
#[test]
fn positions_are_right_without_a_size_field() {
    let bytes = fs::read(samples().join("end_txn_request_v4.bin")).unwrap();
    let (mut decoder, mut tree) = (Decoder::new(catalogue()), Tree::new());
    let frame = Frame::unsized_bytes(&bytes[4..]);
    let heading = decoder.request(frame, &mut tree);
    let printer = Printer::new(catalogue(), Form::Html, Options::default(), Theme::plain());
    let mut html = Vec::new();
    printer.frame(&mut html, printer.view(&tree, frame, &heading), &AboutFrame::default()).unwrap();
    let (entries, words) = entries(std::str::from_utf8(&html).unwrap());
    let lines = lines(&entries[0], &words);
    check_leaves(&entries[0], &lines);
    assert_eq!(lines[0].bytes, 0..bytes.len() - 4);
}

#[test]
#[ignore = "slow"]
fn a_large_page_is_compressed_and_says_what_it_lacks() {
    let inputs = ["samples/fetch_response_v11_records.bin"; 300];
    let (large, small) = (page(&inputs), page(&inputs[..1]));
    let (all, one) = (entries(&large).0, entries(&small).0);
    assert!(all.len() == inputs.len() && all.iter().all(|entry| entry.data == one[0].data));
    assert!(large.len() * 5 < unpacked(&large).len() && !large.contains("role=\"alert\""));
    for (arguments, option) in [(&inputs[..], "--max-memory=1M"), (&inputs[..1], "--max-nodes=20")] {
        let output = kdissect(&[&["--format", "html", option], arguments].concat());
        let (html, errors) =
            (String::from_utf8(output.stdout).unwrap(), String::from_utf8(output.stderr).unwrap());
        let notice = html.split_once("role=\"alert\">").expect(option).1.split_once('<').unwrap().0;
        assert!(notice.contains(option.split_once('=').unwrap().0) && errors.contains(notice), "{errors}");
        assert_eq!(output.status.code(), Some(1));
        assert!((1..inputs.len()).contains(&entries(&html).0.len()));
    }
}

#[test]
fn a_file_named_html_gets_html_unless_text_is_asked_for() {
    let (file, capture) =
        (concat!(env!("CARGO_TARGET_TMPDIR"), "/hint.html"), "samples/captures/java_sasl_plain.pcap");
    for command in [
        &[capture][..],
        &["check", capture],
        &["stats", capture],
        &["page", "Heartbeat"],
        &["tour", "sasl-scram"],
    ] {
        let is_html = |more: &[&str]| {
            _ = std::fs::remove_file(file);
            kdissect(&[command, &["-o", file], more].concat());
            std::fs::read(file).unwrap().starts_with(b"<!DOCTYPE html>")
        };
        assert!(is_html(&[]) && !is_html(&["--format=text"]), "{command:?}");
    }
}

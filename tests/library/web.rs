//! The dissector in the browser: its page in the site, and the WebAssembly module.

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::common;
use crate::common::conversation::{Conversation, produce};
use crate::common::program::{self, Run};
use kdissect::learn::render::playground::answer;
use kdissect::learn::render::site::{Page, Site};
use kdissect::render::message::html::without_options;
use kdissect::{to_html, to_html_with_findings};

fn text(site: &Site<'_>, page: Page) -> String {
    let mut out = Vec::new();
    site.write(&mut out, page).unwrap();
    String::from_utf8(out).unwrap()
}

#[test]
fn the_pages_of_the_module_say_so_if_it_is_missing() {
    let without = Site::new(common::catalogue());
    assert!(!without.pages().contains(&Page::Module));
    assert!([Page::Playground, Page::Dissector].iter().all(|page| without.pages().contains(page)));
    for page in [Page::Index, Page::Types, Page::Tours, Page::Tour(0), Page::Api(12), Page::Playground] {
        let html = text(&without, page);
        assert!(!html.contains("playground.html") && !html.contains("dissector.html"), "{page:?}");
    }
    let page = text(&without, Page::Dissector);
    assert!(
        page.contains("does not include it") && !page.contains("--wasm") && !page.contains("dissector.js")
    );
    let with = Site::new(common::catalogue()).with_module(b"\0asm".to_vec());
    assert!(with.pages().contains(&Page::Dissector) && with.pages().contains(&Page::Module));
    assert!(text(&with, Page::Index).contains("<a href=\"dissector.html\">"));
    assert!(text(&with, Page::Dissector).contains("<script src=\"dissector.js\" defer>"));
    assert!(text(&with, Page::Playground).contains("<script src=\"module.js\" defer>"));
    assert!(!text(&without, Page::Playground).contains("module.js"));
    assert!(text(&with, Page::Module).ends_with("start(\"AGFzbQ==\");\n"));
}

#[test]
fn the_licenses_in_a_module_become_a_file_of_the_site() {
    let site = |module: &[u8]| Site::new(common::catalogue()).with_module(module.to_vec());
    // A section of data that begins like the licenses, and a custom section with another name.
    let code: &[u8] = b"\0asm\x01\0\0\0\x0b\x09\x08licenses\0\x05\x04name";
    let licenses = "MIT\n".repeat(30);
    let module = [code, b"\0\x81\x01\x08licenses", licenses.as_bytes()].concat();
    let with = site(&module);
    assert!(with.pages().contains(&Page::Licenses));
    assert_eq!(text(&with, Page::Licenses), licenses);
    assert!(text(&with, Page::Index).contains("<a href=\"licenses.txt\">"));
    assert_eq!(text(&with, Page::Module), text(&site(code), Page::Module));
    for without in [site(code), site(&module[..module.len() - 1])] {
        assert!(!without.pages().contains(&Page::Licenses));
        assert!(!text(&without, Page::Index).contains("licenses.txt"));
    }
}

#[test]
#[ignore = "slow"]
fn every_kind_of_input_becomes_a_page() {
    let samples = Path::new(env!("CARGO_MANIFEST_DIR")).join("samples");
    for (name, expected) in [
        ("metadata_response_v12.bin", "MetadataResponse"),
        ("heartbeat_request_v4.hex", "HeartbeatRequest"),
        ("captures/java_errors.pcap", "TOPIC_ALREADY_EXISTS"),
        ("payments-0/00000000000000000004.log", "RecordBatch"),
    ] {
        let page = to_html(&fs::read(samples.join(name)).unwrap(), name).unwrap();
        assert!(page.starts_with("<!DOCTYPE html>") && page.contains(expected), "{name}");
    }
    let error = to_html(b"no bytes at all", "text").unwrap_err();
    assert!(error.to_string().contains("line 1"), "{error}");
}

#[test]
fn a_capture_is_not_read_as_the_text_in_its_packets() {
    let frame = fs::read(common::samples().join("end_txn_request_v4.bin")).unwrap();
    let line = format!("\nsent: {}\n", kdissect::protocol::codec::hex::pairs(&frame));
    assert!(to_html(line.as_bytes(), "log").unwrap().contains("EndTxnRequest"));
    let mut conversation = Conversation::default();
    conversation.connect(40_000);
    conversation.send(40_000, &produce(1, 0, &[&line]));
    let page = to_html(&conversation.file(), "capture").unwrap();
    assert!(page.contains("ProduceRequest") && !page.contains("EndTxnRequest"));
    let error = kdissect::learn::playground::frames(&conversation.file(), "").unwrap_err();
    assert!(error.contains("packet capture"), "{error}");
}

#[test]
#[ignore = "slow"]
fn a_broker_file_is_detected_by_its_name_as_in_the_program() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    for path in [
        "samples/payments-0/00000000000000000004.index",
        "samples/payments-0/00000000000000000004.timeindex",
        "samples/payments-0/00000000000000000004.txnindex",
        "samples/payments-0/00000000000000000028.snapshot",
        "samples/payments-0/leader-epoch-checkpoint",
        "samples/payments-0/partition.metadata",
        "tests/cli/damaged-0/replication-offset-checkpoint",
        "tests/kafka/recorded/__cluster_metadata-0/00000000000000000000-0000000000.checkpoint",
    ] {
        let (input, name) = (fs::read(root.join(path)).unwrap(), path.rsplit('/').next().unwrap());
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join(name), &input).unwrap();
        let ran = program::kdissect(["--format", "html", name]).current_dir(folder.path()).run();
        assert!(to_html(&input, name).unwrap() == ran.text(), "{name}");
    }
    let frame = fs::read(common::samples().join("metadata_response_v12.bin")).unwrap();
    assert!(to_html(&frame, "frames.index").unwrap().contains("MetadataResponse"));
}

#[test]
#[ignore = "slow"]
fn only_the_page_of_a_capture_has_findings() {
    let page =
        |name: &str| to_html_with_findings(&fs::read(common::samples().join(name)).unwrap(), name).unwrap();
    let stuck = page("walkthroughs/stuck.pcap.zst");
    let (_, findings) = stuck.split_once("<section class=\"findings\"").unwrap();
    let (first, _) = findings.split_once("</details>").unwrap();
    assert!(first.contains("(consumer-stuck)") && first.contains("<a href=\"#"), "{first}");
    assert!(!page("metadata_response_v12.bin").contains("<section class=\"findings\""));
}

#[test]
fn advice_about_options_is_removed_and_nothing_else() {
    for (text, expected) in [
        ("hidden (--show-secrets shows it)", "hidden"),
        ("shown as a (--body --api A), also possible: b (v1)", "shown as a, also possible: b (v1)"),
        ("it is 3 (a guess; --repair=guess applies this); then b", "it is 3; then b"),
        ("the bytes may be a batch; try --payload records", "the bytes may be a batch"),
        (
            "TLS 1.2; not decrypted: to decrypt it, pass a key log with --keylog FILE",
            "TLS 1.2; not decrypted",
        ),
    ] {
        assert_eq!(without_options(text), expected);
    }
    for text in ["", "a: b; c (d; e)", "topic a--b at 10:30;", "Name is \"a; b (--c) --d\"", "é; (: -- "] {
        assert_eq!(without_options(text), text);
    }
}

#[test]
#[ignore = "slow"]
fn only_pages_outside_of_the_site_name_options() {
    for (name, option) in [
        ("metadata_response_v12_wrong_count.bin", "--api-version"),
        ("captures/java_sasl_tls.pcap", "--keylog"),
    ] {
        let input = fs::read(common::samples().join(name)).unwrap();
        assert!(to_html(&input, name).unwrap().contains(option), "{name}");
        assert!(!to_html_with_findings(&input, name).unwrap().contains(option), "{name}");
    }
}

#[test]
fn the_module_encodes_what_is_typed() {
    let ask = |text: &str| {
        answer(serde_json::json!({ "ask": "encodings", "text": text }).to_string().as_bytes(), &[])
    };
    let number = ask("300").unwrap();
    assert!(number.contains(r#"{"name":"int16","bytes":[["01 2c","#) && !number.contains(r#""name":"int8""#));
    assert!(ask("hi").unwrap().contains("68 69"));
    assert!(ask("99999999999999999999").unwrap_err().contains("int64"));
    let without = Site::new(common::catalogue());
    assert!(!text(&without, Page::Types).contains("id=\"typed\""));
    assert!(text(&without.with_module(b"\0asm".to_vec()), Page::Types).contains("id=\"typed\""));
}

/// Writes the result for the file in `argv[3]`.
const SCRIPT: &str = r#"
const fs = require("fs");
WebAssembly.instantiate(fs.readFileSync(process.argv[1]), {}).then(({ instance: { exports } }) => {
  const pass = (bytes) => {
    const address = exports.allocate(bytes.length);
    new Uint8Array(exports.memory.buffer, address, bytes.length).set(bytes);
    return [address, bytes.length];
  };
  const name = Buffer.from(require("path").basename(process.argv[2]));
  const result = exports.dissect(...pass(fs.readFileSync(process.argv[2])), ...pass(name)) >>> 0;
  const length = new DataView(exports.memory.buffer, result).getUint32(0, true);
  process.stdout.write(Buffer.from(exports.memory.buffer, result + 5, length));
});
"#;

/// The path of the module: that in `KDISSECT_WASM`, or else of one that is built now.
fn module() -> String {
    if let Ok(path) = std::env::var("KDISSECT_WASM") {
        return path;
    }
    let built = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/web/build.sh")).arg("dev").run().ok();
    built.trim().to_owned()
}

/// Runs the steps of a script in a browser, on the files of the site whose paths begin with one of `prefixes`.
fn browse(script: &str, prefixes: &[&str]) {
    let site = Site::new(common::catalogue()).with_module(fs::read(module()).unwrap());
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("browse-{script}"));
    fs::create_dir_all(folder.join("api")).unwrap();
    for page in site.pages() {
        let path = site.path(page);
        if ["site.", "module.js"].iter().chain(prefixes).any(|prefix| path.starts_with(prefix)) {
            fs::write(folder.join(path), text(&site, page)).unwrap();
        }
    }
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let steps = root.join(format!("tests/library/{script}.mjs"));
    assert_eq!(Command::new("node").arg(steps).arg(&folder).arg(root.join("samples")).run().ok(), "passed\n");
}

#[test]
#[ignore = "needs Chromium, Node.js and a Rust for WebAssembly"]
fn a_student_uses_the_playground_in_a_browser() {
    browse("playground", &["playground.", "dissector."]);
}

#[test]
#[ignore = "needs Chromium, Node.js and a Rust for WebAssembly"]
fn a_student_sees_bytes_first_switches_the_version_and_drops_a_capture() {
    browse(
        "site",
        &[
            "index.",
            "types.",
            "playground.",
            "dissector.",
            "api/Fetch",
            "api/Produce.",
            "api/DescribeTransactions.",
        ],
    );
}

#[test]
#[ignore = "needs Chromium, Node.js and a Rust for WebAssembly"]
fn the_playground_takes_edits_back_and_keeps_its_frame() {
    browse("playground_edits", &["playground."]);
}

#[test]
#[ignore = "needs Firefox, Node.js and a Rust for WebAssembly"]
fn firefox_opens_a_frame_a_capture_and_the_playground() {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("browse-firefox");
    fs::create_dir_all(&folder).unwrap();
    for (file, sample) in
        [("frame.html", "metadata_response_v12.bin"), ("capture.html", "captures/java_errors.pcap")]
    {
        let input = fs::read(common::samples().join(sample)).unwrap();
        fs::write(folder.join(file), to_html(&input, sample).unwrap()).unwrap();
    }
    browse("firefox", &["playground."]);
}

#[test]
#[ignore = "needs Node.js and a Rust for WebAssembly"]
fn the_module_gives_the_same_pages() {
    let module = &module();
    let samples = Path::new(env!("CARGO_MANIFEST_DIR")).join("samples");
    for name in [
        "metadata_response_v12.bin",
        "captures/java_codecs.pcap",
        "payments-0/00000000000000000004.index",
        "../tests/compatibility/0.1.0-c56568f2/secrets.pcapng",
    ] {
        let path = samples.join(name);
        let output = Command::new("node").args(["-e", SCRIPT]).arg(module).arg(&path).output().unwrap();
        let file_name = name.rsplit('/').next().unwrap();
        let expected = to_html_with_findings(&fs::read(&path).unwrap(), file_name).unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        assert!(output.stdout == expected.as_bytes(), "{name}: {} bytes", output.stdout.len());
    }
}

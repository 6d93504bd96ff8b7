//! `--view annotated` on a terminal: the table of bytes and fields.

use std::fs;

use kdissect::input::text;
use kdissect::render::fit::columns;

use super::{in_terminal, kdissect};
use crate::common::{files, samples};

const PRODUCE: &str = "produce_request_v11.bin";

fn table(width: usize, arguments: &[&str]) -> String {
    let arguments = [&["--view", "annotated", "--no-pager"], arguments].concat();
    let (shown, _) = in_terminal(&samples(), (width, 24), &arguments, &[("NO_COLOR", "1")], "");
    assert!(shown.lines().all(|line| columns(line.as_bytes()) <= width), "{shown}");
    shown
}

/// The bytes of the frame in their column, without those that were decompressed.
fn bytes_of(table: &str) -> Vec<u8> {
    let margin = table.lines().find(|line| line.starts_with("0000 ")).unwrap()[4..].find('0').unwrap() + 4;
    let (mut bytes, mut is_in_frame) = (Vec::new(), false);
    for line in table.lines() {
        let offset = line.get(..margin).unwrap_or(line).trim();
        if !offset.is_empty() {
            is_in_frame = usize::from_str_radix(offset, 16) == Ok(bytes.len());
        }
        if is_in_frame {
            let cell: String = line.chars().skip(margin).take(24).collect();
            let words = cell.split([' ', '|']).filter(|word| !word.is_empty());
            bytes.extend(words.map(|word| u8::from_str_radix(word, 16).expect(line)));
        }
    }
    bytes
}

fn has_row(table: &str, words: &str) -> bool {
    table.lines().any(|line| Vec::from_iter(line.split_whitespace()).join(" ") == words)
}

#[test]
#[ignore = "needs script"]
fn a_produce_request_takes_at_most_75_rows() {
    let shown = table(80, &[PRODUCE]);
    assert!(shown.lines().count() <= 75, "{shown}");
    assert_eq!(bytes_of(&shown), fs::read(samples().join(PRODUCE)).unwrap());
    for row in [
        "001d ff ff Acks -1 (all in-sync replicas)",
        "0023 02 TopicData 1 element",
        "0024 07|6f 72 64 65 72 73 Name \"orders\"",
        "009f 08|00 01 02 03 value 4 bytes",
        "004d 00 00 01 8b cf e5 68 00 baseTimestamp 1700000000000 (2023-11-14…",
        "Record[1]",
    ] {
        assert!(has_row(&shown, row), "{row}: {shown}");
    }
    assert!(shown.contains(&format!("\n{:31}RecordBatch v2\n", "")), "{shown}");
    assert!(
        !shown.contains("TopicProduceData") && !shown.contains('#') && !shown.contains("int32"),
        "{shown}"
    );
}

#[test]
#[ignore = "needs script"]
fn wider_terminals_get_types_and_docs() {
    let (wide, wider) = (table(120, &[PRODUCE]), table(170, &[PRODUCE]));
    assert!(has_row(&wide, "0042 02 magic 2 int8") && !wide.contains("CRC-32C"), "{wide}");
    assert!(
        wider.contains("CRC-32C from attributes") && wider.lines().count() == wide.lines().count(),
        "{wider}"
    );
    assert!(!table(170, &[PRODUCE, "--docs", "none"]).contains("CRC-32C"));
    assert!(table(80, &[PRODUCE, "--docs", "full"]).contains("CRC-32C from attributes"));
}

#[test]
#[ignore = "needs script"]
fn full_values_have_each_byte_once() {
    for file in ["fetch_response_v11_records.bin", "metadata_response_v12.bin", "join_group_request_v5.bin"] {
        let whole = table(80, &[file, "--full-values"]);
        assert_eq!(bytes_of(&whole), fs::read(samples().join(file)).unwrap(), "{whole}");
        assert!(!whole.contains('…'), "{whole}");
    }
    let compressed =
        table(80, &["captures/java_codecs.pcap", "--where", "compression == gzip", "--first", "1"]);
    assert!(compressed.contains(" …\n") && compressed.contains("\ngzip+0000  "), "{compressed}");
}

#[test]
#[ignore = "needs script"]
fn elements_have_their_keys_and_mistakes_their_rows() {
    let shown = table(80, &["metadata_response_v12_wrong_count.bin"]);
    assert!(has_row(&shown, "MetadataResponsePartition[1] partition 1"), "{shown}");
    assert!(has_row(&shown, "[2] partition 2, LEADER_NOT_AVAILABLE"), "{shown}");
    let marked = Vec::from_iter(shown.lines().filter(|line| line.contains("<-- wrong")));
    assert!(matches!(marked[..], [row] if row.starts_with("0065 ") && row.contains("Topics")), "{shown}");
}

#[test]
#[ignore = "needs script"]
fn a_secret_stays_hidden() {
    let file = "clients/java_sasl_plain.bin";
    let (hidden, shown) = (table(80, &[file]), table(80, &[file, "--show-secrets"]));
    for form in ["alice-secret", "61 6c 69 63 65 2d 73 65"] {
        assert!(shown.contains(form) && !hidden.contains(form), "{hidden}");
    }
}

#[test]
#[ignore = "needs script"]
fn a_pasted_table_is_refused() {
    let is_refused = |pasted: &str| {
        text::read(pasted.as_bytes()).is_err_and(|error| error.to_string().contains("cannot be read back"))
    };
    for file in files(&samples(), "bin") {
        let shown = table(80, &[file.to_str().unwrap()]);
        assert!(is_refused(&shown), "{shown}");
    }
    let shown = table(120, &[PRODUCE]);
    let changed = |change: &dyn Fn(&str) -> String| Vec::from_iter(shown.lines().map(change)).join("\n");
    assert!(is_refused(&changed(&|line| format!("> {line}"))));
    assert!(is_refused(&changed(&|line| Vec::from_iter(line.split_whitespace()).join(" "))));
    assert!(is_refused(&Vec::from_iter(shown.lines().skip(9).take(2)).join("\n")));
    // Source code is for reading back, also on a terminal.
    let arguments = [PRODUCE, "--literal", "go", "--no-pager"];
    let (code, _) = in_terminal(&samples(), (120, 24), &arguments, &[("NO_COLOR", "1")], "");
    assert_eq!(crate::views::annotated::read_back(&code), fs::read(samples().join(PRODUCE)).unwrap());
    let piped = kdissect(&samples()).args(["--view", "annotated", PRODUCE]).output().unwrap();
    assert!(piped.stdout.starts_with(b"# ProduceRequest") && text::read(&piped.stdout).is_ok());
}

//! Tests of log files. The batches are assembled here, field by field, independently of the tested code.

use crate::common;
use crate::common::sweep::{Sweep, sweep_tests};

use std::fs;
use std::io::Write;
use std::path::Path;
use std::process::Stdio;
use std::sync::LazyLock;

use crate::common::program::{self, Ran, Run};
use kdissect::input::log::content::{HEAD, is_segment};
use kdissect::input::log::text::{Lines, TextPart, Value};
use kdissect::input::log::{
    EntryFacts, Index, LogFile, LogFileKind, Part, PartKind, Segment, Summary, TextKind,
};
use kdissect::protocol::decode::{Decoder, Frame};
use kdissect::protocol::encode::record_values::{Batch, Record, Records, RecordsEntry};
use kdissect::protocol::encode::records::encode;
use kdissect::protocol::layout::{Catalogue, Kind, builtin};
use kdissect::protocol::schema::Topic;
use kdissect::protocol::tree::{DiagnosticKind, Severity, Tree};
use kdissect::render::log::json::write_segment_part;
use kdissect::render::log::text::{HEADING, LogWriter};
use kdissect::render::{Options, Theme, View};

pub const TIME: i64 = 1_700_000_000_000;

/// Creates a batch with `records` records, each with a null key and a value of `size` bytes.
pub fn batch(base_offset: i64, attributes: i16, records: i32, size: usize) -> Vec<u8> {
    let mut covered = attributes.to_be_bytes().to_vec();
    covered.extend((records - 1).max(0).to_be_bytes());
    covered.extend(TIME.to_be_bytes());
    covered.extend((TIME + 9).to_be_bytes());
    covered.extend((-1i64).to_be_bytes());
    covered.extend((-1i16).to_be_bytes());
    covered.extend((-1i32).to_be_bytes());
    covered.extend(records.to_be_bytes());
    for offset in 0..records {
        let mut record = vec![0, 0];
        varint(&mut record, offset as usize);
        record.push(1);
        varint(&mut record, size);
        record.extend(vec![b'v'; size]);
        record.push(0);
        varint(&mut covered, record.len());
        covered.extend(record);
    }
    let mut out = base_offset.to_be_bytes().to_vec();
    out.extend((covered.len() as i32 + 9).to_be_bytes());
    out.extend([0, 0, 0, 5, 2]);
    out.extend(crc32c::crc32c(&covered).to_be_bytes());
    out.extend(covered);
    out
}

/// Appends a non-negative number as a zigzag varint.
fn varint(out: &mut Vec<u8>, value: usize) {
    let mut bits = value << 1;
    while bits >= 0x80 {
        out.push(bits as u8 | 0x80);
        bits >>= 7;
    }
    out.push(bits as u8);
}

/// Creates a message of magic 1.
pub fn message(offset: i64) -> Vec<u8> {
    let mut covered = vec![1, 0];
    covered.extend(TIME.to_be_bytes());
    covered.extend((-1i32).to_be_bytes());
    covered.extend(3i32.to_be_bytes());
    covered.extend(b"old");
    let mut out = offset.to_be_bytes().to_vec();
    out.extend((covered.len() as i32 + 4).to_be_bytes());
    out.extend(crc32fast::hash(&covered).to_be_bytes());
    out.extend(covered);
    out
}

/// Reads a segment. Returns its parts, which must cover it, all diagnostics, and the summary.
pub fn read(bytes: &[u8], base_offset: Option<i64>) -> (Vec<Part>, Vec<DiagnosticKind>, Summary) {
    let mut segment = Segment::new(bytes, base_offset);
    let (mut decoder, mut tree) = (Decoder::new(common::catalogue()), Tree::new());
    let (mut parts, mut diagnostics) = (Vec::new(), Vec::new());
    while let Some(part) = segment.next_part(&mut decoder, &mut tree).unwrap() {
        assert_eq!(tree.origin, part.start);
        if part.kind == PartKind::Tree {
            tree.check_tiling(part.len as usize).unwrap();
            assert_eq!(segment.bytes(), &bytes[part.start as usize..][..part.len as usize]);
        }
        diagnostics.extend(tree.diagnostics.iter().map(|diagnostic| diagnostic.kind.clone()));
        parts.push(part);
    }
    let mut next = 0;
    for part in &parts {
        assert_eq!(part.start, next);
        assert!(part.len > 0);
        next += part.len;
    }
    assert_eq!(next, bytes.len() as u64);
    (parts, diagnostics, segment.summary)
}

#[test]
fn batches_and_messages_follow_each_other() {
    let bytes = [batch(40, 0, 3, 10), batch(50, 0x30, 1, 0), message(51), batch(52, 0, 0, 0)].concat();
    let (parts, diagnostics, summary) = read(&bytes, Some(40));
    assert_eq!(diagnostics, []);
    let kinds: Vec<_> = parts.iter().map(|part| part.kind).collect();
    assert_eq!(kinds, [PartKind::Tree; 4]);
    let expected = Summary {
        batches: 4,
        messages: 1,
        records: 4,
        first_offset: Some(40),
        last_offset: Some(52),
        timestamps: Some((TIME, TIME + 9)),
        codecs: [4, 0, 0, 0, 0, 0, 0, 0],
        transactional: 1,
        control: 1,
        bytes: bytes.len() as u64,
        ..Summary::default()
    };
    assert_eq!(summary, expected);
    // A message may contain a compressed set.
    assert_eq!(summary.missing_offsets(), None);
    let (_, _, summary) = read(&[batch(40, 0, 3, 10), batch(50, 0, 1, 0)].concat(), None);
    assert_eq!(summary.missing_offsets(), Some(7));
}

#[test]
fn an_empty_segment_is_one() {
    let (parts, diagnostics, summary) = read(&[], Some(0));
    assert_eq!((parts.len(), diagnostics.len(), summary), (0, 0, Summary::default()));
}

#[test]
fn zeros_at_the_end_are_room_not_used_yet() {
    for zeros in [12, 17, 61, 200_000] {
        let whole = batch(0, 0, 2, 5);
        let bytes = [whole.clone(), vec![0; zeros]].concat();
        let (parts, diagnostics, summary) = read(&bytes, Some(0));
        assert_eq!(diagnostics, []);
        let padding = Part { kind: PartKind::Padding, start: whole.len() as u64, len: zeros as u64 };
        assert_eq!((parts.len(), parts[1]), (2, padding));
        assert_eq!((summary.batches, summary.padding), (1, zeros as u64));
    }
}

#[test]
fn zeros_before_something_else_are_none() {
    let bytes = [batch(0, 0, 2, 5), vec![0; 100_000], vec![7]].concat();
    let (parts, diagnostics, summary) = read(&bytes, Some(0));
    assert_eq!(parts[1].kind, PartKind::Undecoded);
    assert_eq!(diagnostics, [DiagnosticKind::BatchLength { length: 0, least: 14 }]);
    assert_eq!((parts.len(), summary.undecoded), (2, 100_001));
}

#[test]
fn offsets_that_go_back_are_worth_a_note() {
    let bytes = [batch(3, 0, 2, 1), batch(5, 0, 2, 1), batch(6, 0, 1, 1), batch(7, 0, 1, 1)].concat();
    let (_, diagnostics, _) = read(&bytes, Some(4));
    let before = DiagnosticKind::BeforeBaseOffset { offset: 3, file: 4 };
    assert_eq!(diagnostics, [before, DiagnosticKind::OffsetBack { offset: 6, before: 6 }]);
    assert!(diagnostics.iter().all(|diagnostic| diagnostic.severity() == Severity::Note));
}

#[test]
fn a_segment_may_be_cut_anywhere() {
    let first = batch(0, 0, 2, 5);
    let bytes = [first.clone(), batch(2, 0, 2, 5), message(4)].concat();
    let ends = [0, first.len(), 2 * first.len(), bytes.len()];
    let whole = read(&bytes, Some(0)).0;
    for cut in 0..bytes.len() {
        let (parts, diagnostics, summary) = read(&bytes[..cut], Some(0));
        let complete = ends.iter().filter(|end| **end <= cut).count() - 1;
        // The parts before the truncated one are unchanged.
        assert_eq!(parts[..complete], whole[..complete]);
        assert_eq!(summary.batches, complete as u64);
        let is_inside = cut > ends[complete];
        let malformed = diagnostics.iter().any(|diagnostic| diagnostic.severity() == Severity::Malformed);
        assert_eq!(malformed, is_inside, "{cut}");
        assert_eq!(summary.other, u64::from(is_inside), "{cut}");
    }
}

#[test]
fn lengths_may_lie() {
    let good = batch(0, 0, 2, 5);
    for length in [i32::MIN, -1, 0, 1, 13, 14, 48, 49, 50, 200, 128 << 20, (128 << 20) + 1, i32::MAX] {
        let mut bad = batch(2, 0, 2, 5);
        bad[8..12].copy_from_slice(&length.to_be_bytes());
        let bytes = [good.clone(), bad, good.clone()].concat();
        let (parts, diagnostics, _) = read(&bytes, Some(0));
        assert_eq!(parts[0].len, good.len() as u64);
        assert!(
            diagnostics.iter().any(|diagnostic| diagnostic.severity() == Severity::Malformed),
            "{length}"
        );
        let expected = match length {
            ..14 => Some(DiagnosticKind::BatchLength { length, least: 14 }),
            134_217_729.. => Some(DiagnosticKind::BatchTooLong { length, most: 128 << 20 }),
            _ => None,
        };
        assert!(expected.is_none_or(|expected| diagnostics[0] == expected), "{length}: {diagnostics:?}");
    }
}

fn no_bytes_make_it_panic(sweep: &Sweep) {
    let mut random = sweep.generator();
    let bytes = [batch(0, 0, 2, 5), message(2), batch(3, 0x30, 1, 9)].concat();
    let catalogue = Catalogue::embedded();
    for _ in sweep.of(0..20_000) {
        let mut bytes = bytes.clone();
        for _ in 0..random.usize(1..5) {
            let at = random.usize(..bytes.len());
            bytes[at] = random.u8(..);
        }
        let base_offset = Some(random.i64(0..3));
        read(&bytes, base_offset);
        is_segment(&bytes);
        // Only for some of the inputs, as this takes longer.
        if random.u8(..) < 8 {
            shown(&bytes, base_offset, &catalogue);
        }
    }
}
sweep_tests!(no_bytes_make_it_panic);

/// Renders a segment as text and as JSON.
fn shown(bytes: &[u8], base_offset: Option<i64>, catalogue: &Catalogue) {
    let file = LogFile::unnamed(LogFileKind::Segment);
    let (options, theme) = (Options::default(), Theme::plain());
    let mut writer = LogWriter::new(&options, &theme, false, file.kind);
    let (mut text, mut json, mut tree) = (Vec::new(), Vec::new(), Tree::new());
    let mut segment = Segment::new(bytes, base_offset);
    let (mut parts, mut decoder) = (0, Decoder::new(catalogue));
    while let Some(part) = segment.next_part(&mut decoder, &mut tree).unwrap() {
        let frame = Frame::unsized_bytes(segment.bytes());
        let view = View::new(&tree, frame, &HEADING, catalogue);
        writer.part(&mut text, part, view, base_offset).unwrap();
        write_segment_part(&mut json, "x", &file, part, view).unwrap();
        parts += 1;
    }
    writer.summary(&mut text, &segment.summary).unwrap();
    let is_json = |line: &[u8]| serde_json::from_slice::<serde_json::Value>(line).is_ok();
    let json: Vec<&[u8]> = json.split(|byte| *byte == b'\n').filter(|line| !line.is_empty()).collect();
    assert!(json.len() == parts && json.into_iter().all(is_json));
    assert!(
        text.split(|byte| *byte == b'\n').all(|line| line.is_empty() || !line[0].is_ascii_alphanumeric())
    );
}

/// Returns the peak memory of a process in KiB, if the system provides it.
fn most_memory(process: u32) -> Option<u64> {
    let status = fs::read_to_string(format!("/proc/{process}/status")).ok()?;
    let line = status.lines().find(|line| line.starts_with("VmHWM:"))?;
    line.split_whitespace().nth(1)?.parse().ok()
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn a_large_segment_needs_little_memory() {
    // In a separate process, as other tests run at the same time.
    let mut child = program::kdissect(["--records", "full", "--max-elements", "0"])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut stdin = child.stdin.take().unwrap();
    let bytes = batch(0, 0, 20, 50_000);
    let count = (200 << 20) / bytes.len() + 1;
    for _ in 0..count {
        stdin.write_all(&bytes).unwrap();
    }
    let memory = most_memory(child.id());
    drop(stdin);
    let output = child.wait_with_output().unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    assert!(text.contains(&format!("summary = {count} batches, {} records", 20 * count)), "{text}");
    // Batches that are not shown are decoded too. A descending offset is a note, not an error.
    assert!(output.status.success());
    assert!(memory.unwrap() < 64 << 10, "{memory:?} KiB");
}

#[test]
fn segments_are_detected_by_their_content_and_frames_are_not_segments() {
    for bytes in [batch(0, 0, 2, 5), batch(1 << 40, 0, 2, 5), message(7), batch(9, 0x30, 1, 90_000)] {
        assert!(is_segment(&bytes[..bytes.len().min(HEAD)]));
    }
    // A wrong checksum does not matter if the bytes cannot be the start of a frame …
    let mut bytes = batch(0, 0, 2, 5);
    bytes[70] ^= 1;
    assert!(is_segment(&bytes));
    // … but here they can be one.
    let mut bytes = batch(1 << 40, 0, 2, 5);
    bytes[70] ^= 1;
    assert!(!is_segment(&bytes));
    for bytes in [&b""[..], &[0; 100], b"0000000e 0041 0000 0000"] {
        assert!(!is_segment(bytes));
    }
    assert_no_segments(&common::samples());
}

#[test]
#[ignore = "needs ../shared"]
fn frames_of_the_corpus_are_not_segments() {
    assert_no_segments(&common::shared("corpus/frames"));
}

fn assert_no_segments(folder: &Path) {
    for file in common::files(folder, "bin") {
        let bytes = fs::read(&file).unwrap();
        assert!(!is_segment(&bytes[..bytes.len().min(HEAD)]), "{file:?}");
    }
}

#[test]
#[ignore = "needs ../shared"]
fn a_segment_of_a_real_broker() {
    let folder = common::shared("corpus/frames");
    let bytes = fs::read(folder.join("cluster_metadata_segment.log")).unwrap();
    assert!(is_segment(&bytes));
    let (parts, diagnostics, summary) = read(&bytes, None);
    assert_eq!(diagnostics, []);
    assert_eq!(summary.batches, parts.len() as u64);
    assert_eq!((summary.bytes, summary.undecoded, summary.other), (331, 0, 0));
}

/// Reads an index. Returns the number of entries, the values of the fields, and all diagnostics. The parts
/// must cover the file.
fn index(kind: LogFileKind, bytes: &[u8], most: usize) -> (u64, Vec<(String, i64)>, Vec<DiagnosticKind>) {
    static CATALOGUE: LazyLock<Catalogue> = LazyLock::new(Catalogue::embedded);
    let mut index = Index::new(bytes, kind, &CATALOGUE).unwrap();
    let mut tree = Tree::new();
    let (mut values, mut diagnostics, mut next) = (Vec::new(), Vec::new(), 0);
    while let Some(part) = index.next_part(most, &mut tree).unwrap() {
        assert_eq!(part.start, next);
        next += part.len;
        if part.kind == PartKind::Tree {
            tree.check_tiling(part.len as usize).unwrap();
            for node in tree.nodes.iter().filter(|node| matches!(node.kind(), Kind::Int | Kind::Uint)) {
                values.push((tree.field_of(node).name.to_string(), node.int(index.bytes())));
            }
        }
        for diagnostic in &tree.diagnostics {
            assert_eq!(tree.nodes[diagnostic.node as usize].kind(), Kind::Diagnostic);
            diagnostics.push(diagnostic.kind.clone());
        }
    }
    assert_eq!(next, bytes.len() as u64);
    (index.entries, values, diagnostics)
}

fn int32s(values: &[i32]) -> Vec<u8> {
    values.iter().flat_map(|value| value.to_be_bytes()).collect()
}

#[test]
fn indexes_have_entries_that_ascend() {
    let entries = int32s(&[3, 100, 9, 300, 20, 900]);
    for most in [1, 2, 3, 1000] {
        let (count, values, diagnostics) = index(LogFileKind::OffsetIndex, &entries, most);
        assert_eq!((count, diagnostics.len()), (3, 0));
        let offsets: Vec<_> =
            values.iter().filter(|(name, _)| name == "RelativeOffset").map(|(_, value)| *value).collect();
        assert_eq!(offsets, [3, 9, 20]);
        let padded = [entries.clone(), vec![0; 100_000]].concat();
        let (count, _, diagnostics) = index(LogFileKind::OffsetIndex, &padded, most);
        assert_eq!((count, diagnostics.len()), (3, 0));
        let (_, _, diagnostics) = index(LogFileKind::OffsetIndex, &int32s(&[3, 100, 3, 50]), most);
        let back = |value, before| DiagnosticKind::NotAscending { value, before };
        assert_eq!(diagnostics, [back(3, 3), back(50, 100)]);
        let (_, _, diagnostics) = index(LogFileKind::OffsetIndex, &int32s(&[3, 100, 0, 0, 9, 300]), most);
        assert_eq!(diagnostics, [back(0, 3)]);
    }
    assert_eq!(index(LogFileKind::OffsetIndex, &[], 10).0, 0);
    // The whole file is preallocated space.
    assert_eq!(index(LogFileKind::TimeIndex, &[0; 1200], 10).0, 0);
}

#[test]
#[ignore = "slow"]
fn indexes_may_be_cut_anywhere() {
    let files = Path::new("samples/payments-0");
    for (extension, size) in [("index", 8), ("timeindex", 12), ("txnindex", 34), ("snapshot", 102)] {
        let file = files.join(format!("00000000000000000004.{extension}"));
        let kind = LogFile::named(&file).unwrap().kind;
        let bytes = fs::read(file).unwrap();
        assert_eq!(index(kind, &bytes, 5).2, []);
        for cut in 1..bytes.len() {
            let (_, _, diagnostics) = index(kind, &bytes[..cut], 5);
            assert_eq!(diagnostics.is_empty(), cut % size == 0, "{extension} {cut}");
        }
        let mut random = fastrand::Rng::with_seed(common::seed());
        for _ in 0..2000 {
            let mut bytes = bytes.clone();
            let at = random.usize(..bytes.len());
            bytes[at] = random.u8(..);
            index(kind, &bytes, 5);
        }
    }
}

#[test]
fn the_state_of_producers_has_a_checksum() {
    let mut bytes = fs::read("samples/payments-0/00000000000000000004.snapshot").unwrap();
    let (_, values, diagnostics) = index(LogFileKind::ProducerSnapshot, &bytes, 1);
    assert_eq!(diagnostics, []);
    let ids: Vec<_> =
        values.iter().filter(|(name, _)| name == "ProducerId").map(|(_, value)| *value).collect();
    assert_eq!(ids, [10, 11]);
    bytes[20] ^= 1;
    let (_, _, diagnostics) = index(LogFileKind::ProducerSnapshot, &bytes, 1);
    assert!(matches!(diagnostics[..], [DiagnosticKind::Checksum { .. }]));
    bytes[1] = 7;
    let (_, _, diagnostics) = index(LogFileKind::ProducerSnapshot, &bytes, 1);
    assert_eq!(diagnostics, [DiagnosticKind::UnknownFileVersion { version: 7, known: 1 }]);
}

/// Reads a text file. The leaves and undecoded bytes must cover it.
fn lines(kind: TextKind, text: &str) -> Lines {
    let lines = Lines::read(kind, text.as_bytes());
    let mut next = 0;
    for field in &lines.parts {
        let places = match field {
            TextPart::Leaf(leaf) => vec![leaf.place.clone()],
            TextPart::Entry(leaves) => leaves.iter().map(|leaf| leaf.place.clone()).collect(),
            TextPart::Undecoded(place) => vec![place.clone()],
            TextPart::Diagnostic { .. } => vec![],
        };
        for place in places {
            assert_eq!(place.start, next, "{text:?}");
            next = place.end;
        }
    }
    assert_eq!(next, text.len(), "{text:?}");
    lines
}

fn values(lines: &Lines) -> Vec<(String, Value)> {
    lines.leaves().map(|leaf| (leaf.name.clone(), leaf.value.clone())).collect()
}

#[test]
fn text_files_tell_their_values() {
    let int = |name: &str, value| (name.to_owned(), Value::Int(value));
    let text = |name: &str, value: &str| (name.to_owned(), Value::Text(value.to_owned()));
    let found = lines(TextKind::LeaderEpochs, "0\n2\n0 0\n3 1042\n");
    let expected = [
        int("version", 0),
        int("count", 2),
        int("epoch", 0),
        int("startOffset", 0),
        int("epoch", 3),
        int("startOffset", 1042),
    ];
    assert_eq!((values(&found), found.diagnostics().count()), (expected.to_vec(), 0));
    let found = lines(TextKind::Offsets, "0\r\n1\r\norders 7 12\r\n");
    let expected =
        [int("version", 0), int("count", 1), text("topic", "orders"), int("partition", 7), int("offset", 12)];
    assert_eq!((values(&found), found.diagnostics().count()), (expected.to_vec(), 0));
    let found = lines(TextKind::PartitionMetadata, "version: 0\ntopic_id: jgSqZMhjTG6WQp5XIrWCLQ");
    let expected = [int("version", 0), text("topic_id", "jgSqZMhjTG6WQp5XIrWCLQ")];
    assert_eq!((values(&found), found.diagnostics().count()), (expected.to_vec(), 0));
    let found = lines(TextKind::MetaProperties, "#a comment\nversion=1\nnode.id=3\ncluster.id=12\n");
    let expected = [int("version", 1), int("node.id", 3), text("cluster.id", "12")];
    assert_eq!((values(&found)[1..].to_vec(), found.diagnostics().count()), (expected.to_vec(), 0));
    let found = lines(TextKind::CleanShutdown, r#"{"version":0,"brokerEpoch":285}"#);
    assert_eq!(values(&found), [int("version", 0), int("brokerEpoch", 285)]);
    assert_eq!(lines(TextKind::CleanShutdown, "").parts, []);
    assert_eq!(lines(TextKind::CleanShutdown, "{").diagnostics().count(), 1);
    assert_eq!(lines(TextKind::QuorumState, "").diagnostics().count(), 1);
    let json = r#" {"leaderId":1, "clusterId":"a,\"}b","currentVoters":[{"voterId":1},{"voterId":2}]} "#;
    let found = lines(TextKind::QuorumState, json);
    let voters = Value::Json(r#"[{"voterId":1},{"voterId":2}]"#.to_owned());
    let expected = [int("leaderId", 1), text("clusterId", "a,\"}b"), ("currentVoters".to_owned(), voters)];
    assert_eq!((values(&found), found.diagnostics().count()), (expected.to_vec(), 0));
}

#[test]
fn text_files_say_what_was_expected() {
    for (kind, text, at, expected) in [
        (TextKind::LeaderEpochs, "x\n1\n", 0, "expected a number (version), found \"x\""),
        (TextKind::LeaderEpochs, "1\n1\n", 0, "unknown version 1, expected 0; the rest is not decoded"),
        (TextKind::LeaderEpochs, "0\n", 2, "expected a number (count), found the end of the file"),
        (TextKind::LeaderEpochs, "0\n2\n0 0\n", 8, "expected 2 entries, found 1"),
        (
            TextKind::Offsets,
            "0\n0\na b\n",
            4,
            "expected a topic, a partition and an offset, as in \"orders 0 1042\"; found \"a b\"",
        ),
        (TextKind::PartitionMetadata, "topic_id: x", 11, "missing line with the version"),
        (TextKind::MetaProperties, "version=x\n", 0, "expected a number for version, found \"x\""),
        (TextKind::QuorumState, "[1]", 0, "expected a JSON object"),
    ] {
        let lines = lines(kind, text);
        assert_eq!(lines.diagnostics().next(), Some((at, expected)), "{text:?}");
    }
}

#[test]
fn names_of_any_length_are_escaped() {
    let (options, theme) = (Options::default(), Theme::plain());
    let file = LogFileKind::Text(TextKind::MetaProperties);
    for escaped in 1..200 {
        let properties = format!("node.id=3\nname{}=4\n", "\0".repeat(escaped));
        let mut out = Vec::new();
        LogWriter::new(&options, &theme, false, file)
            .lines(&mut out, &lines(TextKind::MetaProperties, &properties))
            .unwrap();
        let text = String::from_utf8(out).unwrap();
        assert!(text.starts_with("+-- node.id = 3 "), "{text}");
        assert!(text.contains("+-- \"name\\0") && !text.contains('\0'), "{escaped}: {text:?}");
    }
}

#[test]
#[ignore = "slow"]
fn no_text_makes_it_panic() {
    let mut random = fastrand::Rng::with_seed(common::seed());
    let kinds = [
        TextKind::LeaderEpochs,
        TextKind::Offsets,
        TextKind::PartitionMetadata,
        TextKind::MetaProperties,
        TextKind::QuorumState,
    ];
    for _ in 0..20_000 {
        let letters = [
            "0", "\n", " ", "é", ":", "=", "{", "}", "\"", "\\", ",", "[", "]", "#", "a", "\r\n", "\u{2028}",
        ];
        let text: String = (0..random.usize(..12)).map(|_| letters[random.usize(..letters.len())]).collect();
        for kind in kinds {
            lines(kind, &text);
        }
    }
    for bytes in [&b"\xff\xfe\n0"[..], b"{\"a\":\"\xff\"}", b"0\n1\n\xff 0 0\n"] {
        for kind in kinds {
            assert!(Lines::read(kind, bytes).diagnostics().next().is_some());
        }
    }
}

fn kdissect(arguments: &[&str], input: &[u8]) -> Ran {
    program::kdissect(arguments).run_with(input)
}

#[test]
fn a_segment_comes_by_standard_input_too() {
    let bytes = fs::read("samples/payments-0/00000000000000000004.log").unwrap();
    let from_file = kdissect(&["samples/payments-0/00000000000000000004.log"], b"");
    let from_input = kdissect(&[], &bytes);
    let after_root = |output: &Ran| {
        String::from_utf8(output.bytes.clone()).unwrap().split_once('\n').unwrap().1.to_owned()
    };
    assert!(from_input.bytes.starts_with(b"LogSegment standard input\n+-- RecordBatch v2 [0x0000, 78B]"));
    assert_eq!(after_root(&from_file), after_root(&from_input));
    let hex: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
    assert_eq!(after_root(&kdissect(&[], hex.as_bytes())), after_root(&from_file));
    // `--input frames` disables the detection of log files.
    let as_frames = kdissect(&["--input", "frames"], &bytes);
    assert!(as_frames.text().lines().any(|line| line.starts_with("UnknownMessage")), "{as_frames:?}");
}

#[test]
fn batches_are_found_by_their_records() {
    const SEGMENT: &str = "samples/payments-0/00000000000000000004.log";
    let found = |arguments: &[&str]| -> Vec<i64> {
        let printed = kdissect(&[&["--format", "json"], arguments].concat(), b"").bytes;
        let lines = serde_json::Deserializer::from_slice(&printed).into_iter::<serde_json::Value>();
        let batches = lines.map(Result::unwrap).filter(|line| line["type"] == "batch");
        batches.map(|batch| batch["batch"]["baseOffset"].as_i64().unwrap()).collect()
    };
    for (expression, expected) in [
        ("record.offset in (7, 20)", &[7, 20][..]),
        ("record.offset == 7 || record.offset == 20 && record.key == 'none'", &[7]),
        ("record.offset < 4", &[][..]),
    ] {
        // The other files of the directory have no records.
        for path in [SEGMENT, "samples/payments-0"] {
            assert_eq!(found(&["--where", expression, path]), expected, "{expression}");
        }
    }
    // Records that are not shown count, too.
    let orders = "samples/orders-0/00000000000000000000.log";
    let has_match = |arguments: &[&str]| {
        let ran = kdissect(arguments, b"");
        assert_eq!(ran.status, 0, "{}", ran.errors);
        !ran.errors.contains("no record matches")
    };
    for more in [&[][..], &["--max-elements", "1"], &["--records", "batches"]] {
        let found = |key: &str| {
            let expression = format!("record.key == '{key}'");
            has_match(&[&["--where", &expression, orders], more].concat())
        };
        assert!(found("customer-12") && !found("customer-13"), "{more:?}");
    }
    // Of a batch, only the records that match are shown.
    let offsets = |expression: &str| -> Vec<i64> {
        let printed = kdissect(&["--format", "json", "--where", expression, orders], b"").bytes;
        let line: serde_json::Value =
            serde_json::Deserializer::from_slice(&printed).into_iter().next().unwrap().unwrap();
        assert_eq!(line["batch"].get("recordCount"), None);
        let records = line["batch"]["records"].as_array().unwrap();
        records.iter().map(|record| record["offset"].as_i64().unwrap()).collect()
    };
    assert_eq!(offsets("record.key in ('customer-8', 'customer-12')"), [1, 5]);
    assert_eq!(offsets("record.key == 'customer-8' || !(record.key == 'x')"), [0, 1, 2, 3, 4, 5]);
    let few = ["--max-elements", "1", "--where", "record.offset > 1", orders];
    let text = String::from_utf8(kdissect(&few, b"").bytes).unwrap();
    let records = text.lines().filter_map(|line| line.strip_prefix("|       +-- ")).collect::<Vec<_>>();
    assert_eq!(records[0], "... 2 records, 122 bytes (--where)");
    assert!(records[1].starts_with("Record[2] "), "{text}");
    assert_eq!(records[2..], ["... 3 more elements, 179 bytes (--max-elements)"]);
    // Secrets match nothing, whether or not the records are shown.
    let metadata = "tests/kafka/recorded/__cluster_metadata-0/00000000000000000000.log";
    for records in ["full", "batches"] {
        let found = |name: &str| {
            let expression = format!("record.value ~ '{name}'");
            has_match(&["--records", records, "--where", &expression, metadata])
        };
        assert!(!found("keystore.password") && found("retention.ms"), "{records}");
    }
    let text = kdissect(&["--view", "tree", "--where", "record.offset == 7", SEGMENT], b"").bytes;
    let text = String::from_utf8(text).unwrap();
    let lines: Vec<&str> = text.lines().filter(|line| line.starts_with("+-- ")).collect();
    assert_eq!(lines[0], "+-- ... 3 batches, 246 bytes (--where)");
    assert!(lines[1].starts_with("+-- RecordBatch v2 [0x00f6, 89B]"), "{text}");
    assert_eq!(lines[2], "+-- ... 20 batches, 1703 bytes (--where)");
    let refused = kdissect(&["--where", "size > 7", SEGMENT], b"");
    assert_eq!((refused.status, &refused.bytes[..]), (2, &b""[..]));
}

#[test]
fn offsets_beyond_four_gigabytes_are_shown() {
    let (mut tree, bytes) = (Tree::new(), batch(0, 0, 2, 5));
    let mut decoder = Decoder::new(common::catalogue());
    Segment::new(bytes.as_slice(), None).next_part(&mut decoder, &mut tree).unwrap();
    tree.origin = 5 << 30;
    let crc = tree.nodes.iter().find(|node| node.is_builtin(builtin::CRC_32C)).unwrap();
    let mut text = Vec::new();
    kdissect::render::message::tree::location(&mut text, &tree, crc, &kdissect::render::Theme::plain());
    assert_eq!(text, b"[0x140000011, 4B]");
}

/// Returns the numbers after names in a line of Kafka's dump tool: `offset: 13 position: 209`.
fn numbers(line: &str, names: &[&str]) -> Option<Vec<i64>> {
    let words: Vec<&str> = line.split_whitespace().collect();
    let after = |name: &&str| {
        let at = words.iter().position(|word| word.strip_suffix(':') == Some(name))?;
        words.get(at + 1)?.parse().ok()
    };
    names.iter().map(after).collect()
}

/// Compares files written by a real broker with the output of Kafka's own dump tool.
#[test]
fn files_of_a_real_broker_are_read_as_kafka_reads_them() {
    let recorded = Path::new("tests/kafka/recorded");
    let mut compared = 0;
    for folder in fs::read_dir(recorded).unwrap().map(|entry| entry.unwrap().path()) {
        for dump in if folder.is_dir() { common::files(&folder, "dump") } else { Vec::new() } {
            let path = dump.with_extension("");
            let bytes = fs::read(&path).unwrap();
            let dump = fs::read_to_string(dump).unwrap();
            let theirs =
                |names: &[&str]| -> Vec<_> { dump.lines().filter_map(|line| numbers(line, names)).collect() };
            let file = LogFile::named(&path).unwrap();
            let (topic, partition) = folder.file_name().unwrap().to_str().unwrap().rsplit_once('-').unwrap();
            assert_eq!(file.topic.as_deref(), Some(topic));
            assert_eq!(file.partition, partition.parse().ok());
            let fields = match file.kind {
                LogFileKind::Segment | LogFileKind::MetadataSnapshot => {
                    let (parts, diagnostics, summary) = read(&bytes, file.base_offset());
                    assert_eq!(diagnostics, [], "{path:?}");
                    let ours: Vec<_> = parts
                        .iter()
                        .map(|part| {
                            let facts = EntryFacts::of(&bytes[part.start as usize..]).unwrap();
                            let count = i64::from(facts.records.unwrap());
                            let (start, len) = (part.start as i64, part.len as i64);
                            vec![facts.base_offset, facts.last_offset, count, start, len]
                        })
                        .collect();
                    assert_eq!(
                        ours,
                        theirs(&["baseOffset", "lastOffset", "count", "position", "size"]),
                        "{path:?}"
                    );
                    assert_eq!(summary.records as i64, ours.iter().map(|entry| entry[2]).sum::<i64>());
                    compared += 1;
                    continue;
                }
                LogFileKind::OffsetIndex => {
                    [("RelativeOffset", "offset"), ("Position", "position")].as_slice()
                }
                LogFileKind::TimeIndex => &[("Timestamp", "timestamp"), ("RelativeOffset", "offset")],
                LogFileKind::TransactionIndex => &[
                    ("ProducerId", "producerId"),
                    ("FirstOffset", "firstOffset"),
                    ("LastOffset", "lastOffset"),
                    ("LastStableOffset", "lastStableOffset"),
                ],
                // The tool omits the offsets of producers that have not written anything in their epoch.
                _ => &[
                    ("ProducerId", "producerId"),
                    ("Epoch", "producerEpoch"),
                    ("CoordinatorEpoch", "coordinatorEpoch"),
                    ("Timestamp", "lastTimestamp"),
                ],
            };
            let (_, values, diagnostics) = index(file.kind, &bytes, 7);
            assert_eq!(diagnostics, [], "{path:?}");
            let base = if fields.iter().any(|(name, _)| *name == "RelativeOffset") {
                file.offset.unwrap()
            } else {
                0
            };
            let column = |name: &str| {
                let base = if name == "RelativeOffset" { base } else { 0 };
                let named = values.iter().filter(move |(found, _)| found == name);
                named.map(|(_, value)| value + base).collect::<Vec<_>>()
            };
            let columns: Vec<Vec<i64>> = fields.iter().map(|(ours, _)| column(ours)).collect();
            let ours: Vec<Vec<i64>> =
                (0..columns[0].len()).map(|row| columns.iter().map(|column| column[row]).collect()).collect();
            let names: Vec<&str> = fields.iter().map(|(_, theirs)| *theirs).collect();
            assert_eq!(ours, theirs(&names), "{path:?}");
            compared += 1;
        }
    }
    assert!(compared > 60, "{compared}");
}

#[test]
fn a_topic_tells_what_its_records_are() {
    let path = "tests/kafka/recorded/__consumer_offsets-0/00000000000000000000.log";
    let by_folder = String::from_utf8(kdissect(&[path], b"").bytes).unwrap();
    assert!(by_folder.contains("OffsetCommitKey"), "{}", &by_folder[..2000]);
    let bytes = fs::read(path).unwrap();
    let by_name = String::from_utf8(kdissect(&["--topic", "__consumer_offsets"], &bytes).bytes).unwrap();
    assert_eq!(by_name.split_once('\n').unwrap().1, by_folder.split_once('\n').unwrap().1);
    let unknown = String::from_utf8(kdissect(&[], &bytes).bytes).unwrap();
    assert!(!unknown.contains("OffsetCommitKey"));
}

#[test]
fn every_part_of_a_real_segment_is_there_in_json() {
    let path = "tests/kafka/recorded/__cluster_metadata-0/00000000000000000000.log";
    let output = kdissect(&["--format", "json", path], b"");
    assert_eq!(output.status, 0);
    let lines: Vec<serde_json::Value> = output
        .bytes
        .split(|byte| *byte == b'\n')
        .filter(|line| !line.is_empty())
        .map(|line| serde_json::from_slice(line).unwrap())
        .collect();
    let (summary, batches) = lines.split_last().unwrap();
    assert_eq!(summary["batches"], batches.len());
    let records: usize =
        batches.iter().map(|batch| batch["batch"]["records"].as_array().unwrap().len()).sum();
    assert_eq!(summary["records"], records);
    assert_eq!((&summary["type"], &batches[0]["type"]), (&"summary".into(), &"batch".into()));
}

#[test]
fn the_metadata_log_is_known_by_its_records() {
    let topic = |values: &[&[u8]], is_nameless: bool| {
        let record = |value: &&[u8]| Record { value: Some(value.to_vec()), ..Record::default() };
        let batch = Batch {
            base_offset: 0,
            partition_leader_epoch: 0,
            crc: None,
            attributes: 0,
            last_offset_delta: 0,
            base_timestamp: TIME,
            max_timestamp: TIME,
            producer_id: -1,
            producer_epoch: -1,
            base_sequence: -1,
            record_count: None,
            records: Records::Values(values.iter().map(record).collect()),
        };
        let mut bytes = Vec::new();
        encode(&RecordsEntry::Batch(batch), &mut bytes).unwrap();
        let (mut decoder, mut tree) = (Decoder::new(common::catalogue()), Tree::new());
        let file = LogFile {
            topic: (!is_nameless).then(|| "orders".to_owned()),
            ..LogFile::unnamed(LogFileKind::Segment)
        };
        let mut segment = file.segment(&*bytes, &mut decoder);
        segment.next_part(&mut decoder, &mut tree).unwrap();
        tree.check_tiling(bytes.len()).unwrap();
        assert_eq!(segment.summary.batches, 1);
        decoder.topic
    };
    // A NoOpRecord, a BeginTransactionRecord and an EndTransactionRecord.
    let records: [&[u8]; 3] = [b"\x01\x14\0\0", b"\x01\x17\0\x01\0\x04\x04abc", b"\x01\x18\0\0"];
    assert_eq!(topic(&records, true), Some(Topic::ClusterMetadata));
    assert_eq!(topic(&records, false), None);
    // A four-byte number may look like a metadata record, a text does not. A single invalid value is
    // sufficient to rule it out.
    assert_eq!(topic(&records[..1], true), None);
    assert_eq!(topic(&[b"some text"], true), None);
    assert_eq!(topic(&[records[0], records[1], b"\x01\x18\0\0\0"], true), None);
}

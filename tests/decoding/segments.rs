//! The program decodes and formats the batches of a segment in several threads. The output must be the same as
//! that of the library, which does it one after another.

use crate::common;

use std::fs::{self, File};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use kdissect::capture::TopicNames;
use kdissect::input::log::{LogEnd, LogFile, PartKind, Segment};
use kdissect::inspect::diagnostics::malformed_texts;
use kdissect::protocol::compression::Codec;
use kdissect::protocol::decode::{Decoder, Frame};
use kdissect::protocol::encode::record_values::{Batch, Record, Records, RecordsEntry};
use kdissect::protocol::encode::records::encode;
use kdissect::protocol::schema::Direction;
use kdissect::protocol::tree::Tree;
use kdissect::query::expression::Query;
use kdissect::render::MessageView;
use kdissect::render::log::LogPrinter;
use kdissect::render::log::text::HEADING;
use kdissect::render::printer::{Form, Printer};
use kdissect::render::{Options, Theme};

/// Creates a batch of records with these values.
fn batch(base_offset: i64, codec: Option<Codec>, values: impl Iterator<Item = Vec<u8>>) -> Vec<u8> {
    let record = |(index, value)| Record {
        offset_delta: index as i32,
        timestamp_delta: index as i64,
        value: Some(value),
        ..Record::default()
    };
    let records: Vec<Record> = values.enumerate().map(record).collect();
    let batch = Batch {
        base_offset,
        partition_leader_epoch: 0,
        crc: None,
        attributes: codec.map_or(0, |codec| codec.number().into()),
        last_offset_delta: records.len() as i32 - 1,
        base_timestamp: 1_700_000_000_000,
        max_timestamp: 1_700_000_000_000 + records.len() as i64 - 1,
        producer_id: -1,
        producer_epoch: -1,
        base_sequence: -1,
        record_count: None,
        records: Records::Values(records),
    };
    let mut out = Vec::new();
    encode(&RecordsEntry::Batch(batch), &mut out).unwrap();
    out
}

/// Writes a segment of many small batches in all codecs, and of some that are malformed or large.
fn segment() -> PathBuf {
    let codecs: Vec<_> = std::iter::once(None).chain(Codec::ALL.map(Some)).collect();
    let mut bytes = Vec::new();
    for number in 0..300 {
        let codec = codecs[number % codecs.len()];
        let offset = number as i64 * 10;
        let value = |index| format!("{{\"order\":{}}}", offset + index).repeat(20).into_bytes();
        match number {
            // Decompressed, it is larger than what threads hold at the same time.
            203 => bytes.extend(batch(offset, Some(Codec::Zstd), std::iter::once(vec![b'x'; 9 << 20]))),
            // The offset goes back.
            _ if number % 50 == 7 => bytes.extend(batch(3, codec, (0..10).map(value))),
            _ => bytes.extend(batch(offset, codec, (0..10).map(value))),
        }
        if number % 40 == 11 {
            // A damaged record or compressed byte.
            let last = bytes.len() - 30;
            bytes[last] ^= 0x55;
        }
    }
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("segments/orders-0");
    fs::create_dir_all(&folder).unwrap();
    let path = folder.join("00000000000000000000.log");
    fs::write(&path, [&bytes[..], &[0; 100]].concat()).unwrap();
    path
}

/// The output of the library, with diagnostics after the batches that they are about.
fn one_after_another(
    path: &Path,
    (form, shown): (Form, MessageView),
    options: Options,
    max_nodes: usize,
    expression: Option<&str>,
) -> (Vec<u8>, usize) {
    let catalogue = common::catalogue();
    let query = expression.map(|expression| Query::parse(expression, catalogue).unwrap());
    let printer = Printer::new(catalogue, form, options, Theme::plain()).with_view(shown);
    let (bytes, file, name) =
        (fs::read(path).unwrap(), LogFile::named(path).unwrap(), path.to_str().unwrap());
    let mut writer = LogPrinter::new(&printer, name, &file);
    let (mut out, mut number, mut malformed) = (Vec::new(), 0, 0);
    writer.begin(&mut out, Some(bytes.len() as u64)).unwrap();
    let mut segment = Segment::new(&bytes[..], file.base_offset());
    let (mut decoder, mut tree) = (Decoder::new(catalogue), Tree::new());
    decoder.limits.nodes = max_nodes;
    while let Some(part) = segment.next_part(&mut decoder, &mut tree).unwrap() {
        number += u64::from(part.kind == PartKind::Tree);
        if let (PartKind::Tree, Some(query)) = (part.kind, &query) {
            let names = TopicNames::default();
            let (context, batch) =
                (common::rows::context(&names), common::rows::batch_alone(segment.bytes()));
            if !query.matches_batch(context, &tree, &batch) {
                writer.filter_out(part);
                continue;
            }
            query.keep_shown_records(context, &mut tree, segment.bytes(), Direction::Response);
        }
        let view = printer.view(&tree, Frame::unsized_bytes(segment.bytes()), &HEADING).with_number(number);
        writer.part(&mut out, part, view).unwrap();
        let diagnostics = malformed_texts(&tree);
        match &diagnostics[..] {
            [] => {}
            [only] => writeln!(out, "kdissect: {name}: {only}").unwrap(),
            [first, ..] => {
                let count = diagnostics.len();
                writeln!(out, "kdissect: {name}: {first} (the first of {count} malformed fields)").unwrap()
            }
        }
        malformed += diagnostics.len();
    }
    writer.end(&mut out, LogEnd::Segment(&segment.summary)).unwrap();
    (out, malformed)
}

#[test]
#[ignore = "slow"]
fn threads_write_the_same_as_one() {
    let path = segment();
    let tree = Options { has_bytes: false, ..Options::default() };
    let few = Options { max_elements: 250, ..tree };
    // The first and the last record, a few together, one in the middle of the largest batch, and many.
    let some = "record.offset in (0, 1201, 1203, 1222, 2030, 2999)";
    let many = "record.offset >= 100 && record.offset < 2900 && record.value ~ '[37]}$'";
    let all = Options::default();
    for (arguments, form, options, max_nodes, expression) in [
        (
            &["--view", "tree", "--max-elements", "250"][..],
            (Form::Page, MessageView::Tree),
            few,
            usize::MAX,
            None,
        ),
        // Many batches have more nodes.
        (&["--view", "tree", "--max-nodes", "100"], (Form::Page, MessageView::Tree), tree, 100, None),
        (&["--format", "json"], (Form::Json, MessageView::Page), all, usize::MAX, None),
        (&["--view", "tree"], (Form::Page, MessageView::Tree), tree, usize::MAX, Some(some)),
        (&["--view", "tree"], (Form::Page, MessageView::Tree), tree, usize::MAX, Some(many)),
        (
            &["--view", "tree", "--max-elements", "20"],
            (Form::Page, MessageView::Tree),
            Options { max_elements: 20, ..tree },
            usize::MAX,
            Some(many),
        ),
        (
            &["--view", "bytes"],
            (Form::Page, MessageView::Bytes),
            Options { all_rows: true, ..all },
            usize::MAX,
            Some(some),
        ),
        (&["--format", "json"], (Form::Json, MessageView::Page), all, usize::MAX, Some(many)),
    ] {
        // Both outputs go to one file, which shows their order.
        let both = path.with_extension("out");
        let file = File::create(&both).unwrap();
        let mut command = crate::common::program::kdissect(arguments);
        command.args(expression.iter().flat_map(|expression| ["--where", expression]));
        command.arg(&path).stdin(Stdio::null()).stderr(file.try_clone().unwrap());
        let status = command.stdout(file).status().unwrap();
        let (expected, malformed) = one_after_another(&path, form, options, max_nodes, expression);
        assert!(malformed > 10 || expression.is_some(), "{malformed}");
        assert_eq!(status.code(), Some(i32::from(malformed > 0)));
        let mut found = fs::read(&both).unwrap();
        if max_nodes == 100 {
            assert!(found.split_off(expected.len()).starts_with(b"kdissect: incomplete: "));
        }
        let different = found.iter().zip(&expected).position(|(found, expected)| found != expected);
        let near = different.map(|at| String::from_utf8_lossy(&found[at.saturating_sub(300)..][..400]));
        assert!(found == expected, "{arguments:?}, {} {}: {near:?}", found.len(), expected.len());
    }
}

//! Interprets any bytes as files of a broker's log. The parts must tile the file.

use std::path::Path;
use std::sync::LazyLock;

use kdissect::capture::TopicNames;
use kdissect::input::log::content::is_segment;
use kdissect::input::log::text::Lines;
use kdissect::input::log::{Index, LogFile, LogFileKind, Part, PartKind, Segment, TextKind};
use kdissect::protocol::decode::Frame;
use kdissect::protocol::tree::Tree;
use kdissect::query::expression::{Context, LoggedBatch, Query};
use kdissect::render::log::json::{write_index_part, write_lines, write_segment_part};
use kdissect::render::log::text::{HEADING, LogWriter};
use kdissect::render::{Options, Theme, View};
use kdissect::support::budget::Budget;

use super::{CATALOGUE, decoder, output};

/// An expression that looks at all parts of each record.
static QUERY: LazyLock<Query> = LazyLock::new(|| {
    let few =
        "record.key.a.b[1] == 7 || record.value.a ~ 'x' || record.headers.a == 'x' || record.offset in (1, 4, 5) ||
        record.timestamp == -7";
    Query::parse(few, &CATALOGUE).unwrap()
});

/// Writes a part in all output formats.
fn write(file: &LogFile, part: Part, tree: &Tree, bytes: &[u8]) {
    if part.kind == PartKind::Tree {
        tree.check_tiling(part.len as usize).unwrap();
    }
    let view = View::new(tree, Frame::unsized_bytes(bytes), &HEADING, &CATALOGUE);
    let (options, theme) = (Options::default(), Theme::plain());
    let mut out = Vec::new();
    LogWriter::new(&options, &theme, false, file.kind)
        .part(&mut out, part, view, file.base_offset())
        .unwrap();
    match file.kind {
        LogFileKind::Segment => write_segment_part(&mut out, "file", file, part, view).unwrap(),
        _ => write_index_part(&mut out, "file", file, part, view).unwrap(),
    }
    output::check(&out);
}

pub fn check(input: &[u8]) {
    is_segment(input);
    let (mut decoder, mut tree) = (decoder(), Tree::new());
    let file = |kind| LogFile::of_kind(kind, Path::new("orders-0/00000000000000000000"));
    let mut segment = Segment::new(input, Some(0));
    let mut next = 0;
    while let Some(part) = segment.next_part(&mut decoder, &mut tree).unwrap() {
        assert_eq!(part.start, next);
        next += part.len;
        write(&file(LogFileKind::Segment), part, &tree, segment.bytes());
        let context =
            Context { catalogue: &CATALOGUE, budget: &Budget::default(), names: &TopicNames::default() };
        let batch = LoggedBatch { bytes: segment.bytes(), topic: None, partition: None, is_aborted: None };
        QUERY.matches_batch(context, &tree, &batch);
        QUERY.keep_records_of_batch(context, &mut tree, &batch);
        write(&file(LogFileKind::Segment), part, &tree, segment.bytes());
    }
    assert_eq!(next, input.len() as u64);
    for kind in [
        LogFileKind::OffsetIndex,
        LogFileKind::TimeIndex,
        LogFileKind::TransactionIndex,
        LogFileKind::ProducerSnapshot,
    ] {
        let mut index = Index::new(input, kind, &CATALOGUE).unwrap();
        while let Some(part) = index.next_part(7, &mut tree).unwrap() {
            write(&file(kind), part, &tree, index.bytes());
        }
    }
    for kind in [
        TextKind::LeaderEpochs,
        TextKind::Offsets,
        TextKind::PartitionMetadata,
        TextKind::MetaProperties,
        TextKind::QuorumState,
    ] {
        let lines = Lines::read(kind, input);
        let (options, theme) = (Options::default(), Theme::plain());
        let mut out = Vec::new();
        let kind = LogFileKind::Text(kind);
        LogWriter::new(&options, &theme, false, kind).lines(&mut out, &lines).unwrap();
        write_lines(&mut out, "file", &file(kind), &lines).unwrap();
        output::check(&out);
    }
}

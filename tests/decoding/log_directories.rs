//! Damaged segments, indexes that disagree with their segment, and open transactions.

use std::fs;
use std::path::Path;

use super::log_files::{TIME, batch, message, read};
use crate::common::program::{Run, kdissect};
use crate::common::{batches, catalogue};
use kdissect::TopicNames;
use kdissect::input::log::{Found, LogBytes, LogFile, LogHistory, LogInput, Part, PartKind, files_in};
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::encode::record_values::{Batch, Record, RecordsEntry};
use kdissect::protocol::encode::records::encode;
use kdissect::protocol::tree::DiagnosticKind::{Damaged, WrongBatchLength};
use kdissect::support::budget::Budget;
use tempfile::TempDir;

fn check(folder: &Path) -> Vec<String> {
    let (mut history, mut names, mut all) = (LogHistory::default(), TopicNames::default(), Vec::new());
    let mut add = |found: Found<'_>| match found {
        Found::Tree(tree) if !tree.is_sound() => all.push("malformed".to_owned()),
        Found::Tree(tree) => all.extend(tree.violations().map(|(_, found)| found.rule.id.clone())),
        Found::Text(text) => all.push(text),
        Found::Open(open) => all.push(format!("{} from {}", open.producer_id, open.first_offset)),
    };
    for path in files_in(folder).unwrap() {
        let file = LogFile::named(&path).unwrap();
        let input = LogInput { name: String::new(), file, size: None, bytes: LogBytes::File(path) };
        let decoder = Decoder::new(catalogue());
        input.open(decoder, &mut history, &mut names, &Budget::default(), |log| log.check(&mut add)).unwrap();
    }
    all
}

fn directory(files: &[(i64, &str, &[u8])]) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    for (offset, extension, bytes) in files {
        fs::write(folder.path().join(format!("{offset:020}.{extension}")), bytes).unwrap();
    }
    folder
}

fn of_producer(producer_id: i64, base_offset: i64, attributes: i16, value: Vec<u8>) -> Vec<u8> {
    let (records, mut bytes) = (vec![Record { value: Some(value), ..Record::default() }], Vec::new());
    encode(
        &RecordsEntry::Batch(Batch { base_offset, producer_id, attributes, ..batches::batch(records) }),
        &mut bytes,
    )
    .unwrap();
    bytes
}

fn set_length(batch: &mut [u8], length: usize) {
    batch[8..12].copy_from_slice(&(length as u32).to_be_bytes());
}

#[test]
fn a_segment_damaged_at_each_batch_in_turn_shows_all_others() {
    let damages: [fn(&mut Vec<u8>, usize); _] = [
        |batch, _| batch.fill(0),
        |batch, _| *batch = vec![0; 70_000],
        |batch, _| batch[20..].fill(0),
        |batch, _| fastrand::Rng::with_seed(1).fill(&mut batch[..]),
        |batch, _| batch[16] = 9,
        |batch, _| batch.truncate(30),
        |batch, _| set_length(batch, 1 << 31),
        |batch, _| set_length(batch, 1 << 20),
        |batch, len| set_length(batch, len - 13),
        |batch, len| set_length(batch, len - 11),
        // This leads exactly to the batch after the next.
        |batch, len| set_length(batch, 2 * len - 12),
    ];
    for make in [|index| batch(3 * index, 0, 3, 20), message] {
        for (victim, kind) in (0..8).flat_map(|victim| (0..damages.len()).map(move |kind| (victim, kind))) {
            let mut all: Vec<Vec<u8>> = (0..8).map(make).collect();
            let len = all[victim].len();
            damages[kind](&mut all[victim], len);
            let (parts, diagnostics, _) = read(&all.concat(), Some(0));
            for other in (0..8).filter(|other| *other != victim) {
                let part =
                    Part { kind: PartKind::Tree, start: all[..other].concat().len() as u64, len: len as u64 };
                assert!(parts.contains(&part), "batch {other} after damage {kind} of {victim}: {parts:?}");
            }
            // Zeros at the end are preallocated space.
            assert_eq!(diagnostics.is_empty(), victim == 7 && kind < 2);
        }
    }
}

#[test]
fn zeros_that_can_begin_an_entry_are_a_cut_and_not_padding() {
    for first in [batch(0, 0, 3, 20), message(0)] {
        for zeros in 1..40 {
            let (parts, diagnostics, _) = read(&[first.clone(), vec![0; zeros]].concat(), Some(0));
            let is_padding = parts[1].kind == PartKind::Padding;
            assert_eq!((is_padding, diagnostics.is_empty()), (zeros >= 12, zeros >= 12), "{zeros}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn many_lengths_that_cover_much_of_the_file_lose_no_intact_batch() {
    let mut all: Vec<_> = (0..4000).map(|index| batch(3 * index, 0, 3, 200)).collect();
    let len = all[0].len();
    all.iter_mut().step_by(2).for_each(|batch| set_length(batch, 100 << 20));
    let (_, diagnostics, summary) = read(&all.concat(), Some(0));
    assert_eq!((summary.batches, summary.undecoded), (2000, 2000 * len as u64));
    let cause = WrongBatchLength { length: 100 << 20, right: Some(len as u32 - 12) };
    assert_eq!(diagnostics[2..4], [cause, Damaged { bytes: len as u64, first: Some(6), next: 9 }]);
}

#[test]
fn a_batch_in_the_value_of_a_torn_batch_is_not_part_of_the_log() {
    let outer = of_producer(-1, 0, 0, batch(0, 0, 1, 5));
    let (parts, _, summary) = read(&outer[..outer.len() - 1], Some(0));
    assert_eq!((parts.len(), summary.batches), (1, 0));
}

#[test]
fn indexes_are_compared_with_their_segment() {
    let log = [batch(10, 0, 2, 5), batch(12, 0, 2, 5), of_producer(7, 14, 0x30, vec![])];
    let (second, mut log) = (log[0].len() as i32, log.concat());
    let offset = |offset: i32, position: i32| ("index", [offset, position].map(i32::to_be_bytes).concat());
    let time =
        |time: i64, offset: i32| ("timeindex", [&time.to_be_bytes()[..], &offset.to_be_bytes()].concat());
    let aborted = |id: i64, last| {
        ("txnindex", [vec![0, 0], [id, 10, last, 15].map(i64::to_be_bytes).concat()].concat())
    };
    for (entries, expected) in [
        (vec![offset(3, second), offset(4, second), time(TIME + 9, 1), aborted(7, 14)], ""),
        (
            vec![offset(3, second + 1), offset(3, 5000), offset(3, -1), offset(1, second), offset(5, second)],
            "offset-index",
        ),
        (vec![time(TIME + 8, 1), time(TIME + 9, 5)], "time-index"),
        (vec![aborted(8, 14), aborted(7, 13), aborted(7, 15)], "transaction-index"),
    ] {
        for (extension, index) in entries {
            assert_eq!(
                check(directory(&[(10, "log", &log), (10, extension, &index)]).path()).concat(),
                expected,
                "{index:?}"
            );
            assert_eq!(check(directory(&[(10, extension, &index)]).path()).concat(), "");
        }
    }
    log[second as usize..][..30].fill(0);
    let damaged = directory(&[
        (10, "log", &log),
        (10, "index", &offset(3, second).1),
        (10, "timeindex", &time(TIME + 9, 3).1),
    ]);
    assert_eq!(check(damaged.path()), ["malformed"]);
}

#[test]
#[ignore = "takes seconds"]
fn old_entries_of_a_preallocated_index_get_one_note() {
    let log = Vec::from_iter((0..4).map(|index| batch(2 * index, 0, 2, 5)));
    let (len, log) = (log[0].len() as i32, log.concat());
    let offset = |offset: i32, position: i32| [offset, position].map(i32::to_be_bytes).concat();
    let time = |time: i64, offset: i32| [&time.to_be_bytes()[..], &offset.to_be_bytes()].concat();
    // More entries than are read at once.
    let many = (0..3000).flat_map(|index| offset(100 + index, 9000 + index));
    for (extension, current, old, count) in [
        ("index", offset(3, len), [offset(9, 4 * len), offset(11, 5 * len)].concat(), "2 old entries"),
        // The log has grown again, with batches of other sizes.
        ("index", offset(3, len), [offset(4, len + 7), offset(7, 3 * len + 7)].concat(), "2 old entries"),
        ("index", offset(7, 3 * len), offset(5, 2 * len), "1 old entry"),
        ("index", Vec::new(), many.collect(), "3000 old entries"),
        ("timeindex", time(TIME + 9, 1), [time(TIME + 4, 3), time(TIME + 20, 30)].concat(), "2 old entries"),
    ] {
        let shown = |parts: &[&[u8]]| {
            let folder = directory(&[(0, "log", &log), (0, extension, &parts.concat())]);
            let tree = kdissect([folder.path().join(format!("{:020}.{extension}", 0))]).run();
            let report = kdissect(["check"]).arg(folder.path()).run();
            (tree.text().matches("note: ").count(), report.text().to_owned())
        };
        let (notes, report) = shown(&[&current, &old, &[0; 48]]);
        assert!(
            notes == 1 && report.starts_with("no findings") && report.contains(count),
            "{notes}: {report}"
        );
        let (notes, report) = shown(&[&current, &[0; 48]]);
        assert!(notes == 0 && !report.contains("old entr"), "{report}");
        // The broker trims the indexes of a closed segment, and writes nothing after the zeros.
        for end in [&[][..], &[&[0; 24][..], &[1; 24]].concat()] {
            let (_, report) = shown(&[&current, &old, end]);
            assert!(report.contains("damaged-log") && !report.contains("old entr"), "{report}");
        }
    }
}

#[test]
fn a_transaction_marker_without_its_value_gets_a_note() {
    for (kind, value, has_note) in [
        (1, None, true),
        (0, Some(vec![]), true),
        (1, Some(vec![0; 2]), true),
        (1, Some(vec![0; 6]), false),
        (1, Some(vec![0; 7]), false),
        (9, None, false),
    ] {
        let record = Record { key: Some(vec![0, 0, 0, kind]), value: value.clone(), ..Record::default() };
        let marker = Batch { producer_id: 7, attributes: 0x30, ..batches::batch(vec![record]) };
        let mut bytes = Vec::new();
        encode(&RecordsEntry::Batch(marker), &mut bytes).unwrap();
        let text = kdissect(["--view", "tree", "-"]).run_with(&bytes).ok();
        assert_eq!(text.contains("marker lacks its value"), has_note, "{kind} {value:?}: {text}");
    }
}

#[test]
fn batches_must_fit_their_segment() {
    let most = i64::from(i32::MAX);
    let at = |offset| of_producer(-1, offset, 0, vec![]);
    let in_epoch = |offset, epoch: i32| [&at(offset)[..12], &epoch.to_be_bytes(), &at(offset)[16..]].concat();
    for (segments, expected) in [
        (vec![(10, [at(10), at(10 + most)].concat())], ""),
        (vec![(10, [at(10), at(11 + most)].concat())], "offset-overflow"),
        (vec![(10, at(11)), (12, at(12))], ""),
        (vec![(10, at(12)), (12, at(12))], "segment-overlap"),
        (vec![(10, [in_epoch(10, 3), in_epoch(11, -1), in_epoch(12, 3)].concat())], ""),
        (vec![(10, [in_epoch(10, 3), in_epoch(11, 2), in_epoch(12, 2)].concat())], "epoch-order"),
    ] {
        let folder = directory(&[]);
        let partition = folder.path().join("orders-0");
        fs::create_dir(&partition).unwrap();
        for (offset, bytes) in segments {
            fs::write(partition.join(format!("{offset:020}.log")), bytes).unwrap();
        }
        assert_eq!(check(&partition).concat(), expected);
    }
}

#[test]
fn a_transaction_is_open_if_no_later_segment_has_its_marker() {
    let first = [(7, 0), (8, 1), (8, 2)].map(|(id, offset)| of_producer(id, offset, 0x10, vec![])).concat();
    let folder =
        directory(&[(0, "log", &first), (3, "log", &of_producer(7, 3, 0x30, vec![])), (4, "log", &[])]);
    assert_eq!(check(folder.path()), ["8 from 1"]);
    let text = kdissect([folder.path()]).run().ok();
    assert_eq!(
        (text.matches("open transaction").count(), text.contains("producer 8 (epoch -1) from offset 1")),
        (1, true)
    );
    let lines = kdissect(["--format", "json"]).arg(folder.path()).run().json_lines();
    assert_eq!(lines.last().unwrap()["openTransactions"][0]["producerId"], 8);
    assert!(!kdissect([&files_in(folder.path()).unwrap()[0]]).run().ok().contains("open transaction"));
}

#[test]
fn the_files_of_real_brokers_violate_no_rule() {
    let folders = ["tests/kafka/recorded", "samples"].iter().flat_map(|root| fs::read_dir(root).unwrap());
    let folders: Vec<_> = folders.map(|entry| entry.unwrap().path()).filter(|path| path.is_dir()).collect();
    assert!(folders.len() > 10);
    for folder in folders {
        let found = check(&folder);
        assert!(found.iter().all(|found| found.contains(" from ")), "{folder:?}: {found:?}");
    }
}

#[test]
fn a_segment_of_redpanda_is_named() {
    let header = [&61_i32.to_le_bytes()[..], &5_i64.to_le_bytes(), &[1], &[0; 44]].concat();
    let is_named = |crc: u32| {
        kdissect(["-"]).run_with(&[&crc.to_le_bytes(), &header[..]].concat()).errors.contains("Redpanda")
    };
    assert!(is_named(crc32c::crc32c(&header)) && !is_named(7));
}

#[test]
fn a_directory_of_redpanda_is_neither_damaged_nor_repaired() {
    let folder = tempfile::tempdir().unwrap();
    let partition = folder.path().join("kafka/orders/0_12");
    std::fs::create_dir_all(&partition).unwrap();
    assert!(!kdissect(["check"]).arg(folder.path()).run().errors.contains("Redpanda"));
    let header = [&61_i32.to_le_bytes()[..], &[0; 8], &[1], &[0; 44]].concat();
    let segment = partition.join("0-1-v1.log");
    std::fs::write(&segment, [&crc32c::crc32c(&header).to_le_bytes(), &header[..]].concat()).unwrap();
    for path in [folder.path(), &partition, &segment] {
        for command in ["check", "--repair=guess", "--full-values"] {
            let ran = kdissect([command]).arg(path).run();
            let said = format!("{}{}", ran.text(), ran.errors);
            assert!(ran.status != 0 && said.contains("Redpanda"), "{said}");
            assert!(["damaged", "repaired:", "endian"].iter().all(|word| !said.contains(word)), "{said}");
        }
    }
}

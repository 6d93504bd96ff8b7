//! Compares the contents of log files with the output of Kafka's own dump tool: every batch and record of
//! segments and snapshots, and every entry of indexes, with all values that the tool prints. It does not
//! print the values of headers. Other values of records are not hidden, including configurations and
//! credentials.
//!
//! The recorded files are always compared. A new recording is made and compared with `--ignored`.

mod dump;
mod index;
mod internal;
mod lines;
mod ours;

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use dump::Counts;

use crate::common::report;
use kdissect::protocol::schema::Topic;

#[test]
fn recorded_files_are_as_the_dump_tool_prints_them() {
    let recorded = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/kafka/recorded");
    let counts = compare(&recorded);
    report(format_args!("compared with recordings of the dump tool: {counts}"));
}

#[test]
#[ignore = "needs Java and Maven"]
fn files_of_a_new_run_are_as_the_dump_tool_prints_them() {
    let folder = tempfile::tempdir().unwrap();
    let recorded = folder.path().join("recorded");
    assert!(Command::new("bash").arg("tests/kafka/record.sh").arg(&recorded).status().unwrap().success());
    report(format_args!("compared with the dump tool: {}", compare(&recorded)));
}

/// Compares all files below a folder that have a dump next to them.
fn compare(root: &Path) -> Counts {
    let mut counts = Counts::default();
    let mut topics = BTreeSet::new();
    for dump_path in files(root) {
        if dump_path.extension().is_none_or(|found| found != "dump") {
            continue;
        }
        let path = dump_path.with_extension("");
        let (bytes, dump) = (fs::read(&path).unwrap(), fs::read_to_string(dump_path).unwrap());
        if path.extension().is_some_and(|found| found == "log" || found == "checkpoint") {
            counts += compare_log(&path, &bytes, &dump);
            topics.insert(topic_name(&path));
        } else {
            assert!(index::is_index(&path), "{} is of no kind that is known", path.display());
            counts += index::compare(&path, &bytes, &dump);
        }
    }
    for internal in ["__cluster_metadata", "__consumer_offsets", "__share_group_state", "__transaction_state"]
    {
        assert!(topics.contains(internal), "no files of {internal}");
    }
    // Detects missing files and records. The numbers differ slightly between recordings.
    let Counts { files, batches, records, internal, control, entries } = counts;
    assert!(files >= 80 && batches > 200 && records > 550 && entries > 90, "{counts}");
    assert!(internal > 400 && control > 20, "{counts}");
    counts
}

/// Returns the files below a folder, sorted by path.
fn files(folder: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            found.extend(files(&path));
        } else {
            found.push(path);
        }
    }
    found.sort();
    found
}

/// Returns the topic in the name of a file's directory.
fn topic_name(path: &Path) -> String {
    let folder = path.parent().and_then(Path::file_name).unwrap().to_str().unwrap();
    let (topic, partition) = folder.rsplit_once('-').unwrap();
    assert!(partition.parse::<u32>().is_ok(), "{folder} is the folder of a partition");
    topic.to_owned()
}

fn compare_log(path: &Path, bytes: &[u8], dump: &str) -> Counts {
    let topic = Topic::named(topic_name(path).as_bytes());
    let kafkas = lines::log(dump, topic.is_some());
    compare_heading(path, &kafkas.heading);
    let ours = ours::batches(bytes, topic);
    let place = path.display();
    for (ours, kafkas) in ours.iter().zip(&kafkas.batches) {
        let offset = kafkas.base_offset;
        // Compared one by one, so that differences are easy to find.
        for (ours, kafkas) in ours.records.iter().zip(&kafkas.records) {
            assert_eq!(ours, kafkas, "record {} in the batch at {offset} of {place}", kafkas.offset);
        }
        assert_eq!(ours.records.len(), kafkas.records.len(), "records in the batch at {offset} of {place}");
        assert_eq!(ours, kafkas, "batch at {offset} of {place}");
        assert_eq!(kafkas.records.len() as i64, kafkas.count, "records in the batch at {offset} of {place}");
    }
    assert_eq!(ours.len(), kafkas.batches.len(), "batches of {place}");
    Counts::of(&ours)
}

/// The first lines are about the file name, which has the start of a segment or the end of a snapshot.
fn compare_heading(path: &Path, heading: &[String]) {
    let name = path.file_name().unwrap().to_str().unwrap();
    let [dumping, offset] = heading else { panic!("{heading:?}") };
    assert!(dumping.starts_with("Dumping ") && dumping.ends_with(name), "{dumping}");
    let (stem, extension) = name.rsplit_once('.').unwrap();
    let number = |text: &str| text.parse::<i64>().unwrap();
    let expected = match stem.split_once('-') {
        Some((end, epoch)) if extension == "checkpoint" => {
            format!("Snapshot end offset: {}, epoch: {}", number(end), number(epoch))
        }
        _ => format!("Log starting offset: {}", number(stem)),
    };
    assert_eq!(*offset, expected);
}

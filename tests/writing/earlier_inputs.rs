//! An export knows each earlier input: it neither loses nor doubles a row, and refuses no routine work.

use std::collections::BTreeSet;
use std::fs;
use std::ops::Range;
use std::path::PathBuf;

use kdissect::protocol::encode::record_values::{Batch, Record, Records, RecordsEntry};
use kdissect::protocol::encode::records::encode;
use serde_json::Value;

use crate::common::conversation::{Conversation, produce};
use crate::common::files_below;
use crate::common::program::{Ran, Run, kdissect};

/// Twenty minutes, so that a few messages fill the files of several hours.
pub(super) const STEP: i64 = 1_200_000;

pub(super) struct DataSet {
    folder: tempfile::TempDir,
}

impl DataSet {
    /// Has three rotated captures, their merged form, one that has grown, and one of a second listener.
    pub fn new() -> DataSet {
        let set = DataSet { folder: tempfile::tempdir().unwrap() };
        for (name, steps) in [("a", 1..5), ("b", 5..9), ("c", 9..13), ("abc", 1..13), ("c2", 9..15)] {
            set.capture(name, 9092, steps.map(|step| step * STEP));
        }
        set.capture("other", 9094, (1..14).map(|step| step * STEP));
        set
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// Writes a capture with a record at each time, in milliseconds. The requests still wait for their responses.
    pub fn capture(&self, name: &str, listener: u16, times: impl IntoIterator<Item = i64>) {
        let mut conversation = Conversation::default();
        let mut clients = Vec::new();
        for time in times {
            // Each has a connection of its own, which is the same in all files.
            let client = 20_000 + (time / 100 % 39_989) as u16;
            conversation.now = time;
            conversation.connect(client);
            conversation.send(client, &produce(time as i32, 1, &[&format!("{listener}-{time}")]));
            clients.push(client.to_be_bytes());
        }
        let mut file = conversation.file();
        let [usual, wanted] = [9092, listener].map(u16::to_be_bytes);
        for at in 2..file.len() - 4 {
            let is_port =
                clients.iter().any(|client| file[at - 2..at] == *client || file[at + 2..at + 4] == *client);
            if is_port && file[at..at + 2] == usual {
                file[at..at + 2].copy_from_slice(&wanted);
            }
        }
        fs::write(self.path(name), file).unwrap();
    }

    pub fn frames(&self, name: &str, ids: Range<i32>) {
        let frames = ids.flat_map(|id| produce(id, 0, &[&format!("frame-{id}")]));
        fs::write(self.path(name), Vec::from_iter(frames)).unwrap();
    }

    /// Writes a segment with a batch for each offset. The name ends with its base offset.
    pub fn segment(&self, name: &str, offsets: impl IntoIterator<Item = i64>) {
        let (folder, base) = name.rsplit_once('/').unwrap();
        let mut bytes = Vec::new();
        for offset in offsets {
            let record = Record {
                value: Some(format!("{}-{offset}", &folder[folder.len() - 3..]).into()),
                ..Record::default()
            };
            let batch = Batch {
                base_offset: offset,
                partition_leader_epoch: 0,
                crc: None,
                attributes: 0,
                last_offset_delta: 0,
                base_timestamp: 1000,
                max_timestamp: 1000,
                producer_id: -1,
                producer_epoch: -1,
                base_sequence: -1,
                record_count: None,
                records: Records::Values(vec![record]),
            };
            encode(&RecordsEntry::Batch(batch), &mut bytes).unwrap();
        }
        fs::create_dir_all(self.path(folder)).unwrap();
        fs::write(self.path(&format!("{folder}/{base:0>20}.log")), bytes).unwrap();
    }

    /// An input such as `<a` comes through a pipe.
    pub fn export(&self, line: &str) -> Ran {
        let mut command = kdissect(["export", "--format", "ndjson", "--tables", "records", "-o", "set"]);
        command.current_dir(&self.folder);
        let Some(line) = line.strip_prefix('<') else { return command.args(line.split(' ')).run() };
        let mut words = line.split(' ');
        let bytes = fs::read(self.path(words.next().unwrap())).unwrap();
        command.arg("-").args(words).run_with(&bytes)
    }

    /// The values of all records, none of which may be there twice.
    pub fn values(&self) -> BTreeSet<String> {
        let mut values = BTreeSet::new();
        if !self.path("set/records").exists() {
            return values;
        }
        for file in files_below(&self.path("set/records")) {
            for line in fs::read_to_string(file).unwrap().lines() {
                let value = serde_json::from_str::<Value>(line).unwrap()["value"].to_string();
                assert!(values.insert(value), "doubled: {line}");
            }
        }
        values
    }

    /// Runs exports, each with its status and the number of rows after it. Returns what the last one has said.
    pub fn expect(&self, steps: &[(&str, i32, usize)]) -> String {
        let mut errors = String::new();
        for (line, status, rows) in steps {
            let ran = self.export(line);
            assert_eq!((ran.status, self.values().len()), (*status, *rows), "{line}: {}", ran.errors);
            errors = ran.errors;
        }
        errors
    }

    pub fn edit_records(&self, edit: impl Fn(&mut serde_json::Map<String, Value>)) {
        for path in files_below(&self.path("set/_exports")) {
            let mut record: Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
            edit(record.as_object_mut().unwrap());
            fs::write(path, record.to_string()).unwrap();
        }
    }
}

#[test]
fn late_files_and_other_listeners_are_added_and_not_replaced() {
    DataSet::new().expect(&[
        ("a c", 0, 8),
        ("b", 0, 12),
        ("other --replace", 0, 25),
        ("a c2 --replace", 0, 27),
    ]);
    let set = DataSet::new();
    set.expect(&[
        ("a b", 0, 8),
        ("a c --replace", 2, 8),
        ("abc --replace", 2, 8),
        ("a b c --replace", 0, 12),
    ]);
}

#[test]
fn a_refusal_names_the_known_inputs_under_any_host_name() {
    let set = DataSet::new();
    let said = set.expect(&[("a b --host-name one", 0, 8), ("b c --host-name two", 2, 8)]);
    assert!(said.contains("by b: ") && said.contains("leave out") && !said.contains("--replace"), "{said}");
    let said = set.expect(&[("c", 0, 12), ("c2", 2, 12)]);
    assert!(said.contains("pass --replace") && !said.contains("leave out"), "{said}");
    let said = set.expect(&[("c2 --replace --topic typo", 2, 12)]);
    assert!(said.contains("has no rows"), "{said}");
    set.capture("late", 9092, [12 * STEP, 20 * STEP]);
    set.expect(&[("late --host-name three", 2, 12)]);
}

#[test]
fn captures_of_a_broker_may_overlap_by_a_second() {
    let set = DataSet::new();
    for (name, times) in [
        ("first", [10_000, 20_000]),
        ("within", [19_500, 19_600]),
        ("overlapping", [18_900, 30_000]),
        ("touching", [19_000, 30_000]),
    ] {
        set.capture(name, 9092, times);
    }
    set.expect(&[
        ("first", 0, 2),
        ("within", 2, 2),
        ("<within", 2, 2),
        ("overlapping", 2, 2),
        ("<overlapping", 2, 2),
    ]);
    set.expect(&[("<touching", 0, 4), ("within --host-name other", 0, 6), ("first", 0, 6)]);
}

#[test]
fn a_pipe_keeps_its_rows_only_before_a_first_message() {
    let set = DataSet::new();
    let said = set.expect(&[("b --host-name one", 0, 4), ("<abc", 2, 8)]);
    assert!(said.contains("kept the rows before it"), "{said}");
    set.expect(&[("a --host-name two", 2, 8), ("c", 0, 12)]);

    let set = DataSet::new();
    set.capture("tail", 9092, (2..15).map(|step| step * STEP));
    set.expect(&[("abc --host-name one", 0, 12), ("<tail", 2, 12)]);
    assert_eq!(files_below(&set.path("set/_exports")).len(), 1);
}

#[test]
fn files_of_frames_are_known_one_by_one() {
    let set = DataSet::new();
    for (name, ids) in [("x", 1..3), ("y", 3..5), ("y2", 3..6), ("z", 6..12)] {
        set.frames(name, ids);
    }
    set.expect(&[
        ("x y", 0, 4),
        ("y", 2, 4),
        ("x z --replace", 2, 4),
        ("x y2 --replace", 0, 5),
        ("z", 0, 11),
    ]);
}

#[test]
fn frames_replace_only_a_file_that_they_begin_with() {
    let set = DataSet::new();
    let frames =
        |ids: &[i32]| Vec::from_iter(ids.iter().flat_map(|id| produce(*id, 0, &[&format!("f{id}")])));
    let grown = frames(&[1, 2, 3]);
    fs::write(set.path("monday"), &grown[..frames(&[1, 2]).len() + 20]).unwrap();
    fs::write(set.path("tuesday"), frames(&[1, 7, 8, 9])).unwrap();
    fs::write(set.path("grown"), grown).unwrap();
    fs::write(set.path("longer"), frames(&[1, 2, 3, 4])).unwrap();
    let said = set.expect(&[("monday", 1, 2), ("tuesday --replace", 2, 2), ("tuesday", 2, 2)]);
    assert!(!said.contains("--replace"), "{said}");
    set.expect(&[("grown --replace", 0, 3)]);

    set.edit_records(|record| _ = record["inputExtents"][0].as_object_mut().unwrap().remove("frames"));
    let said = set.expect(&[("grown --replace", 0, 3), ("longer --replace", 2, 3)]);
    assert!(said.contains("without a checksum"), "{said}");
}

#[test]
fn advice_to_leave_out_an_input_says_what_that_loses() {
    let set = DataSet::new();
    let said = set.expect(&[("a c", 0, 8), ("a b", 2, 8)]);
    assert!(said.contains("leave out") && !said.contains("loses"), "{said}");
    let said = set.expect(&[("b c2", 2, 8)]);
    assert!(said.contains("leaving out c2 loses what is not exported yet: the messages from "), "{said}");

    let set = DataSet::new();
    for (name, offsets) in
        [("mon/t-0/0", 0..2), ("mon/t-0/2", 2..4), ("tue/t-0/2", 2..7), ("tue/t-0/7", 7..8)]
    {
        set.segment(name, offsets);
    }
    let said = set.expect(&[("mon/t-0", 0, 4), ("tue/t-0", 2, 4)]);
    assert!(said.trim_end().ends_with("not exported yet: offsets 4 to 6"), "{said}");
}

#[test]
fn two_replicas_are_refused_in_one_command_too() {
    let set = DataSet::new();
    for (name, offsets) in
        [("one/t-0/0", 0..4), ("one/t-0/4", 4..6), ("one/t-1/0", 0..4), ("two/t-0/2", 2..6)]
    {
        set.segment(name, offsets);
    }
    set.expect(&[("one/t-0 two/t-0", 2, 0), ("one/t-0 two/t-0 --replace", 2, 0), ("one/t-0 one/t-1", 0, 10)]);
}

#[test]
fn other_bytes_are_a_repeat_only_after_an_upgrade() {
    let set = DataSet::new();
    set.expect(&[("a", 0, 4)]);
    set.edit_records(|record| record["files"][0]["content"]["crc32"] = 0.into());
    set.expect(&[("a", 2, 4)]);
    set.edit_records(|record| record["release"] = "3.0.0".into());
    set.expect(&[("a", 0, 4), ("a --exact-values", 2, 4), ("abc", 2, 4)]);
    fs::remove_file(files_below(&set.path("set/records")).remove(0)).unwrap();
    set.expect(&[("a", 0, 4)]);
}

#[test]
fn records_without_a_version_go_by_their_spans_and_later_ones_are_refused() {
    let set = DataSet::new();
    set.expect(&[("a c", 0, 8)]);
    set.edit_records(|record| {
        record.retain(|key, _| key != "version" && key != "inputExtents");
        let kept = ["firstMessage", "messages", "times", "segments"];
        record["extent"].as_object_mut().unwrap().retain(|key, _| kept.contains(&key.as_str()));
    });
    set.expect(&[
        ("a c", 0, 8),
        ("b", 2, 8),
        ("b --host-name two", 2, 8),
        ("other --replace", 2, 8),
        ("a b --replace", 2, 8),
    ]);
    set.expect(&[("abc --replace", 0, 12)]);
    set.edit_records(|record| record["version"] = 3.into());
    assert!(set.expect(&[("other", 2, 12)]).contains("a later release"));
}

#[test]
fn a_failed_replacement_says_that_rows_are_doubled() {
    let set = DataSet::new();
    set.expect(&[("c", 0, 4)]);
    // No one can delete a directory as a file.
    let old = files_below(&set.path("set/records")).remove(0);
    fs::remove_file(&old).unwrap();
    fs::create_dir(&old).unwrap();
    let ran = set.export("c2 --replace --host-name other");
    assert!(ran.status == 2 && ran.errors.contains("rows are doubled until"), "{}", ran.errors);
    fs::remove_dir(&old).unwrap();
    set.expect(&[("c2 --replace --host-name other", 0, 6)]);
}

#[test]
fn the_files_of_a_killed_export_are_named() {
    let set = DataSet::new();
    assert!(!set.expect(&[("a", 0, 4)]).contains("temporary"));
    fs::write(set.path("set/records/.kdissect-left.tmp"), "").unwrap();
    assert!(set.expect(&[("b", 0, 8)]).contains(".kdissect-left.tmp"));
}

//! An export only adds files, and doubles no row.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use kdissect::capture::PacketReader;
use kdissect::capture::file::PacketWriter;
use parquet::file::reader::{FileReader, SerializedFileReader};

use super::data_sets::files;
use crate::common;
use crate::common::program::{Ran, Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};

/// The number of rows of each table.
fn counts(folder: &Path) -> [usize; 4] {
    let rows = |path: &Path| match path.extension().unwrap().to_str().unwrap() {
        "parquet" => {
            SerializedFileReader::try_from(path).unwrap().metadata().file_metadata().num_rows() as usize
        }
        _ => fs::read_to_string(path).unwrap().lines().filter(|line| !line.starts_with("capture_id")).count(),
    };
    ["messages", "partitions", "records", "errors"]
        .map(|table| files(&folder.join(table)).iter().map(|path| rows(path)).sum())
}

/// Three rotated files, `a`, `b` and `c`, and the capture `ab` that `a` has grown into.
struct Rotated {
    folder: tempfile::TempDir,
    format: &'static str,
}

impl Rotated {
    fn new(format: &'static str) -> Rotated {
        let capture = fs::read(common::samples().join("captures/java_transactions.pcap")).unwrap();
        let folder = tempfile::tempdir().unwrap();
        for (name, numbers) in [("a", 1..40), ("b", 40..90), ("c", 90..u64::MAX), ("ab", 1..90)] {
            let (mut reader, mut writer) = (PacketReader::new(&capture[..]), PacketWriter::new(Vec::new()));
            while let Some(Ok(packet)) = reader.next_packet() {
                if numbers.contains(&packet.number) {
                    writer.packet(&packet).unwrap();
                }
            }
            fs::write(folder.path().join(name), writer.finish().unwrap()).unwrap();
        }
        Rotated { folder, format }
    }

    /// Exports to a data set. An input such as `<a` comes through a pipe.
    fn export(&self, set: &str, line: &str) -> Ran {
        let mut command = kdissect(["export", "--format", self.format, "-o", set]);
        command.current_dir(&self.folder);
        match line.strip_prefix('<') {
            Some(name) => command.arg("-").run_with(&fs::read(self.folder.path().join(name)).unwrap()),
            None => command.args(line.split(' ')).run(),
        }
    }

    fn contents(&self, set: &str) -> BTreeMap<PathBuf, Vec<u8>> {
        let files = files(&self.folder.path().join(set));
        files.into_iter().map(|path| (path.clone(), fs::read(path).unwrap())).collect()
    }

    fn counts(&self, set: &str) -> [usize; 4] {
        counts(&self.folder.path().join(set))
    }
}

fn a_second_export_of_the_same_messages_changes_nothing(sweep: &Sweep) {
    let lines = [
        "ab",
        "a",
        "<ab",
        "ab --requests",
        "ab --host-name other",
        "ab --first 10",
        "ab --from 0.5s",
        "ab --api EndTxn --host-name third",
        "ab --slower-than 1ms --host-name fourth",
    ];
    let pairs = lines.into_iter().flat_map(|first| lines.map(|second| (first, second)));
    for (number, (first, second)) in sweep.of(pairs).into_iter().enumerate() {
        let files = Rotated::new(["parquet", "csv", "ndjson"][number % 3]);
        files.export("set", first).ok();
        let before = files.contents("set");
        let ran = files.export("set", second);
        let is_same = second == first.replace('<', "") && !second.starts_with('<');
        assert_eq!(ran.status, if is_same { 0 } else { 2 }, "{first}, {second}: {}", ran.errors);
        assert!(ran.errors.contains(if is_same { "already has" } else { "_exports" }), "{}", ran.errors);
        assert!(!before.is_empty() && files.contents("set") == before, "{first}, {second}");
    }
}
sweep_tests!(a_second_export_of_the_same_messages_changes_nothing);

#[test]
fn other_inputs_tables_and_hosts_are_added() {
    let files = Rotated::new("csv");
    for line in ["c", "<a", "b --tables messages", "b"] {
        let before = files.contents("set");
        assert!(files.export("set", line).status < 2, "{line}");
        let after = files.contents("set");
        assert!(
            after.len() > before.len() && before.iter().all(|(path, bytes)| after[path] == *bytes),
            "{line}"
        );
    }
    assert_eq!(files.counts("set")[0], 58);
}

#[test]
fn an_export_that_was_stopped_gets_its_missing_files() {
    let files = Rotated::new("parquet");
    files.export("set", "ab").ok();
    let whole = files.contents("set");
    fs::remove_file(whole.keys().last().unwrap()).unwrap();
    assert_eq!(files.export("set", "ab --host-name other").status, 2);
    assert!(files.export("set", "ab").ok().contains(" in 1 file"));
    assert!(files.contents("set") == whole);
}

#[test]
fn only_an_input_that_spans_an_export_replaces_it_and_only_in_its_tables() {
    let files = Rotated::new("ndjson");
    files.export("whole", "ab").ok();
    files.export("set", "a").ok();
    let (whole, before) = (files.counts("whole"), files.counts("set"));
    let report = files.export("set", "ab --replace --tables messages").ok();
    assert_eq!(report.matches("deleted    set/messages/").count(), 1, "{report}");
    assert_eq!(files.counts("set"), [whole[0], before[1], before[2], before[3]]);
    files.export("set", "ab --replace").ok();
    let grown = files.contents("set");
    for line in ["a --replace", "b c --replace", "ab --first 3 --replace"] {
        assert_eq!(files.export("set", line).status, 2, "{line}");
    }
    assert!(files.counts("set") == whole && files.contents("set") == grown);
}

#[test]
fn a_record_cannot_make_an_export_delete_other_files() {
    let files = Rotated::new("csv");
    files.export("set", "a --tables messages").ok();
    let (path, record) = files.contents("set").pop_first().unwrap();
    let mut record: serde_json::Value = serde_json::from_slice(&record).unwrap();
    record["files"][0]["path"] = "messages/../../c".into();
    fs::write(path, record.to_string()).unwrap();
    assert_eq!(files.export("set", "ab --replace").status, 2);
    assert!(files.folder.path().join("c").exists());
}

#[test]
fn segments_have_a_row_for_each_record_even_if_they_grow() {
    use kdissect::protocol::encode::record_values::{Batch, Record, Records, RecordsEntry};
    let batch = |base_offset: i64| {
        let record = |delta| Record {
            offset_delta: delta,
            key: Some(format!("k{delta}").into()),
            ..Record::default()
        };
        let batch = Batch {
            base_offset,
            partition_leader_epoch: 0,
            crc: None,
            attributes: 1,
            last_offset_delta: 1,
            base_timestamp: 1000,
            max_timestamp: 1000,
            producer_id: -1,
            producer_epoch: -1,
            base_sequence: -1,
            record_count: None,
            records: Records::Values(vec![record(0), record(1)]),
        };
        let mut bytes = Vec::new();
        kdissect::protocol::encode::records::encode(&RecordsEntry::Batch(batch), &mut bytes).unwrap();
        bytes
    };
    let folder = tempfile::tempdir().unwrap();
    let run = |line: &str| kdissect(["export"]).args(line.split(' ')).current_dir(&folder).run();
    let write = |partition: &str, bytes: &[u8]| {
        fs::create_dir_all(folder.path().join(partition)).unwrap();
        fs::write(folder.path().join(partition).join("00000000000000000000.log"), bytes).unwrap();
    };
    for (partition, offsets, rows) in
        [("users-3", &[0][..], 2), ("users-3", &[0, 2], 4), ("orders-3", &[0], 6)]
    {
        write(partition, &Vec::from_iter(offsets.iter().copied().flat_map(batch)));
        assert_eq!(run(&format!("{partition} -o set")).status, if offsets.len() > 1 { 2 } else { 0 });
        run(&format!("{partition} -o set --replace")).ok();
        assert_eq!(counts(&folder.path().join("set")), [0, 0, rows, 0]);
    }
    let listed = kdissect(["list", "orders-3", "-f", "%t %p %o %k"]).current_dir(&folder).run();
    assert_eq!(listed.ok(), "orders 3 0 k0\norders 3 1 k1\n");
    let rows = run("users-3 --format ndjson --where record.key==\"k1\"").json_lines();
    let text = |row: &serde_json::Value| {
        ["topic", "partition", "log_offset", "compression"].map(|name| row[name].to_string()).join(" ")
    };
    assert_eq!(Vec::from_iter(rows.iter().map(text)), [r#""users" 3 1 "gzip""#, r#""users" 3 3 "gzip""#]);
    assert_eq!(
        ["--errors", "--tables messages"].map(|option| run(&format!("users-3 --format csv {option}")).status),
        [2, 2]
    );
    write("users-3", &[&batch(0)[..], &batch(2)[..40]].concat());
    let damaged = run("users-3 --format ndjson");
    assert_eq!((damaged.status, damaged.json_lines().len()), (1, 2));
}

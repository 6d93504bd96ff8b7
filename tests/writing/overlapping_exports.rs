//! Whatever is exported to a data set, it loses no row and has none twice.

use std::fs;
use std::path::Path;

use kdissect::capture::PacketReader;
use kdissect::capture::file::PacketWriter;
use parquet::file::reader::{FileReader, SerializedFileReader};

use super::data_sets::files;
use crate::common;
use crate::common::program::{Run, kdissect};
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

fn excerpts_and_rotated_files_leave_each_row_once(sweep: &Sweep) {
    let capture = fs::read(common::samples().join("captures/java_transactions.pcap")).unwrap();
    for format in sweep.of(["parquet", "csv", "ndjson"]) {
        let folder = tempfile::tempdir().unwrap();
        for (name, numbers) in [("a", 1..40), ("b", 40..90), ("c", 90..u64::MAX)] {
            let (mut reader, mut writer) = (PacketReader::new(&capture[..]), PacketWriter::new(Vec::new()));
            while let Some(Ok(packet)) = reader.next_packet() {
                if numbers.contains(&packet.number) {
                    writer.packet(&packet).unwrap();
                }
            }
            fs::write(folder.path().join(name), writer.finish().unwrap()).unwrap();
        }
        let export = |set: &str, line: &str| {
            let ran = kdissect(["export", "--format", format, "-o", set])
                .args(line.split(' '))
                .current_dir(&folder)
                .run();
            (ran.status, counts(&folder.path().join(set)))
        };
        let whole = export("whole", "a b c");
        assert_eq!((whole.0, whole.1[0]), (0, 58));
        for excerpt in ["a", "b", "a b c --errors", "a b c --show-secrets --exact-values"] {
            assert_eq!(export("whole", excerpt), whole, "{format}: {excerpt}");
        }
        let singly = ["c", "a", "b"].map(|file| export("singly", file));
        assert_eq!((singly[2].1[0], export("singly", "a b c")), (58, whole), "{format}");
        let (_, before) = export("partly", "a b");
        assert_eq!(export("partly", "b c"), (2, before), "{format}");
        export("halves", "a b c --requests");
        assert_eq!(export("halves", "a b c --responses"), whole, "{format}");
    }
}
sweep_tests!(excerpts_and_rotated_files_leave_each_row_once);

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
        run(&format!("{partition} -o set")).ok();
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

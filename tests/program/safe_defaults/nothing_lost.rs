//! Nothing is destroyed that the run does not provably replace.

use std::collections::BTreeSet;

use parquet::file::reader::SerializedFileReader;

use super::*;
use crate::common::commands::outputs;
use crate::common::{copy_directory, samples};

#[test]
fn no_command_replaces_a_foreign_capture_or_a_segment() {
    let mut place = Workplace::new();
    let value = place.word();
    let original = capture(&[1, 2].map(|id| produce(id, &[("parcels", json!([{"value": value}]))])));
    place.write("in.pcap", &original);
    let mut runs = Vec::from_iter(outputs().iter().map(|output| output.for_capture("in.pcap", "1,2")));
    runs.retain(|arguments| arguments[0] != "export");
    runs.extend([vec!["sample", "Fetch"], vec!["page", "Fetch"], vec!["encode", "in.pcap"], vec!["tour"]]);
    for arguments in runs {
        let xz = b"\xfd7zXZ\0\0\x04".to_vec();
        for (name, content) in [("old", original.clone()), ("old.bin", segment(&[&value])), ("old.xz", xz)] {
            place.write(name, &content);
            let ran = place.run(&[&arguments[..], &["-o", name]].concat());
            assert!(ran.status == 2 && place.read(name) == content, "{arguments:?}: {}", ran.errors);
            assert!(ran.errors.contains("delete the file") || ran.errors.contains("'-o'"), "{}", ran.errors);
        }
    }
    for (command, other) in [("cut", "scrub"), ("scrub", "cut")] {
        let write = |writer| place.run(&[writer, "in.pcap", "-o", command]).status;
        assert_eq!([write(command), write(command), write(other)], [0, 0, 2]);
        assert!(contains(&place.read(command), &format!("kdissect {command}")));
    }
}

#[test]
fn a_segment_is_replaced_only_if_something_was_repaired() {
    let mut place = Workplace::new();
    let [old, new] = [(); 2].map(|()| segment(&[&place.word()]));
    let mut damaged = new.clone();
    // The checksum.
    damaged[17..21].fill(0);
    for (input, status, expected) in [(&new, 2, &old), (&damaged, 0, &new)] {
        place.write("mine.bin", input);
        place.write("other.log", &old);
        let arguments = ["--repair=guess", "--format", "raw", "mine.bin", "-o", "other.log"];
        let ran = place.run(&arguments);
        assert!(ran.status == status && place.read("other.log") == *expected, "{ran:?}");
    }
}

#[test]
fn exports_of_segments_keep_each_record_once_in_any_order() {
    let mut place = Workplace::new();
    let [a, b, c, d] = [(); 4].map(|()| place.word());
    let odd = format!("'@\"\n,{d}");
    let logs: [&[&str]; 4] = [&[&a, &b], &[&c, &odd], &[&a, &odd, &b], &[&a]];
    for (number, values) in logs.iter().enumerate() {
        place.write(&format!("{number}/parcels-0/00000000000000000000.log"), segment(values));
    }
    for format in ["csv", "ndjson", "parquet"] {
        let mut order = [0, 1, 2, 3, 0, 1, 2, 3];
        place.random.shuffle(&mut order);
        let mut expected = BTreeSet::new();
        for number in order {
            place.run(&["export", "--format", format, "-o", format, &format!("{number}/parcels-0")]).ok();
            expected.extend(logs[number].iter().enumerate());
            let text = if format == "parquet" {
                parquet_text(&place.path(format))
            } else {
                text_below(&place.path(format))
            };
            for word in [&a, &b, &c, &d] {
                let count = expected.iter().filter(|(_, value)| value.contains(word.as_str())).count();
                assert_eq!(text.matches(word.as_str()).count(), count, "{format} {order:?}: {text}");
            }
        }
    }
}

/// The keys, values and headers in Parquet files.
fn parquet_text(folder: &Path) -> String {
    let mut text = String::new();
    for file in files_below(folder) {
        for row in SerializedFileReader::new(fs::File::open(file).unwrap()).unwrap() {
            for (name, field) in row.unwrap().into_columns() {
                if let parquet::record::Field::Bytes(bytes) = &field {
                    text += &String::from_utf8_lossy(bytes.data());
                }
                assert!(name != "headers" || field.to_string().contains("\"h\""), "{field}");
            }
        }
    }
    text
}

#[test]
fn a_released_data_set_takes_its_segment_again_and_keeps_it_beside_another() {
    let place = Workplace::new();
    place.write("orders-0/00000000000000000000.log", segment(&["other"]));
    let stored = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/compatibility/1.7.0-b4b7ea2b");
    for format in ["csv", "parquet"] {
        fs::create_dir(place.path(format)).unwrap();
        copy_directory(&stored.join(format!("records_{format}")), &place.path(format));
        let export = |input: &str| {
            place.run(&["export", "--host-name", "sample", "--format", format, "-o", format, input]).ok();
            files_below(&place.path(format)).len()
        };
        assert_eq!([export(samples().join("orders-0").to_str().unwrap()), export("orders-0")], [1, 2]);
    }
}

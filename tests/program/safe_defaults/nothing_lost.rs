//! Nothing is destroyed that the run does not provably replace.

use super::*;
use crate::common::commands::outputs;
use crate::common::{copy_directory, samples};

#[test]
#[ignore = "takes seconds"]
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
fn a_copy_that_was_edited_is_not_replaced() {
    let mut place = Workplace::new();
    let value = place.word();
    place.write("in.pcap", capture(&[produce(1, &[("parcels", json!([{"value": value}]))])]));
    let cut = || place.run(&["cut", "in.pcap", "-o", "copy"]).status;
    assert_eq!([cut(), cut()], [0, 0]);

    // Like editcap, keep the application, and drop the unknown option that follows it.
    let mut edited = place.read("copy");
    let application = b"kdissect cut";
    let end =
        edited.windows(application.len()).position(|bytes| bytes == application).unwrap() + application.len();
    edited[end..end + 4].fill(0);
    place.write("copy", &edited);
    assert!(cut() == 2 && place.read("copy") == edited);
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
fn text_replaces_only_text_and_nothing_replaces_a_file_of_a_broker() {
    let mut place = Workplace::new();
    let value = place.word();
    let frame = produce(1, &[("parcels", json!([{"value": value}]))]);
    place.write("in.bin", &frame);
    let text: [&[&str]; 4] = [&["in.bin"], &["list", "in.bin"], &["check", "in.bin"], &["page", "Fetch"]];
    let binary: [&[&str]; 2] = [&["sample", "Fetch"], &["--format", "raw", "in.bin"]];
    for arguments in text.iter().chain(&binary) {
        let write = |name: &str, old: &[u8]| {
            place.write(name, old);
            let status = place.run(&[arguments, &["-o", name][..]].concat()).status;
            assert_eq!(status == 2, place.read(name) == old, "{arguments:?} {name}");
            status
        };
        assert_eq!(write("notes", b"earlier\r\n"), 0, "{arguments:?}");
        assert_eq!(place.run(&[arguments, &["-o", "notes"][..]].concat()).status, 0, "{arguments:?}");
        let recorded = produce(2, &[("parcels", json!([]))]);
        assert_eq!(write("a1.bin", &recorded), if text.contains(arguments) { 2 } else { 0 }, "{arguments:?}");
        assert_eq!(write("00000000000000000007.index", b""), 2, "{arguments:?}");
        assert_eq!(write("leader-epoch-checkpoint", b"0\n1\n0 0\n"), 2, "{arguments:?}");
        assert_eq!(write("00000000000000000007.txt", b"earlier\n"), 0, "{arguments:?}");
    }
}

#[test]
#[ignore = "takes seconds"]
fn text_does_not_replace_a_dump_with_the_extension_of_an_input() {
    let mut place = Workplace::new();
    let [first, second] = [1, 2].map(|id| produce(id, &[("parcels", json!([{"value": place.word()}]))]));
    let hex = |bytes: &[u8]| String::from_iter(bytes.iter().map(|byte| format!("{byte:02x} ")));
    let list = format!("{first:?}");
    let dumps = [hex(&first), hex(&first[4..]), hex(&first[..40]), hex(&segment(&["x"])), list];
    let commands: [&[&str]; 4] = [&[], &["list"], &["list", "-f", "%R%s"], &["check"]];
    for (command, dump) in commands.iter().flat_map(|command| dumps.iter().map(move |dump| (command, dump))) {
        place.write("a1.txt", dump);
        place.write("a2.txt", hex(&second));
        let ran = place.run(&[command, &["-o", "a1.txt", "a2.txt"][..]].concat());
        assert!(ran.status == 2 && place.read("a1.txt") == dump.as_bytes(), "{command:?} {dump}");
    }
    assert_eq!(place.run(&["--format", "raw", "-o", "a1.txt", "a2.txt"]).status, 2);
    place.write("payload.hex", hex(b"\0\x03\0\x08consumer"));
    place.write("frame.hex", hex(&second));
    assert_eq!(place.run(&["list", "-o", "payload.hex", "frame.hex"]).status, 2);
    for command in commands {
        place.write("a1.old", &dumps[0]);
        place.write("notes.txt", "earlier notes of 17 May\n");
        for output in ["a1.old", "notes.txt", "notes.txt"] {
            let ran = place.run(&[command, &["-o", output, "a2.txt"][..]].concat());
            assert_eq!(ran.status, 0, "{command:?} {output}: {}", ran.errors);
        }
    }
}

#[test]
#[ignore = "takes seconds"]
fn a_list_of_values_replaces_binary_values_only_under_the_name_of_a_text() {
    let place = Workplace::new();
    let [binary, plain] =
        ["\0\u{1}", "plain"].map(|value| produce(1, &[("parcels", json!([{"value": value}]))]));
    place.write("binary.bin", &binary);
    place.write("plain.bin", &plain);
    let formats: [&[&str]; 2] = [&["-f", "%s"], &["--records", "--format", "csv"]];
    for format in formats {
        let list = |input, output| place.run(&[&["list", input, "-o", output][..], format].concat()).status;
        for (output, status) in [("v.txt", 0), ("v.out", 0), ("v.csv", 0), ("v.tsv", 0), ("v.dat", 2)] {
            assert_eq!(
                [list("binary.bin", output), list("plain.bin", output)],
                [0, status],
                "{format:?} {output}"
            );
            assert_eq!(contains(&place.read(output), "plain"), status == 0);
        }
        place.write("a1.out", &plain);
        place.write("a2.out", &binary);
        assert!(list("a2.out", "a1.out") == 2 && place.read("a1.out") == plain, "{format:?}");
    }
    place.write("v.txt", b"\0\x01");
    assert_eq!(place.run(&["list", "plain.bin", "-o", "v.txt"]).status, 2);
}

#[test]
#[ignore = "takes seconds"]
fn the_names_of_tsv_and_of_repaired_bytes_choose_the_format() {
    let place = Workplace::new();
    let valid = produce(1, &[("parcels", json!([{"value": "x"}]))]);
    place.write("in.bin", &valid[4..]);
    place.run(&["list", "in.bin", "-o", "a.tsv"]);
    assert!(place.read("a.tsv").starts_with(b"number\ttime\t"));
    for _ in 0..2 {
        place.run(&["--repair", "in.bin", "-o", "fixed.bin"]).ok();
        assert_eq!(place.read("fixed.bin"), valid);
    }
    let text: [&[&str]; 2] = [&[], &["--repair", "--format", "text"]];
    for options in text {
        place.run(&[options, &["in.bin", "-o", "text.bin"][..]].concat());
        assert!(contains(&place.read("text.bin"), "ProduceRequest"), "{options:?}");
    }
}

#[test]
fn a_repair_replaces_another_frame_only_if_raw_bytes_are_asked_for() {
    let place = Workplace::new();
    let [first, second] = [1, 2].map(|id| produce(id, &[("parcels", json!([{"value": "x"}]))]));
    place.write("a2.bin", &second[4..]);
    for old in [&first[..], &first[4..], &first[..9]] {
        place.write("a1.bin", old);
        let ran = place.run(&["--repair", "-o", "a1.bin", "a2.bin"]);
        assert!(ran.status == 2 && place.read("a1.bin") == old, "{}", ran.errors);
    }
    place.run(&["--repair", "--format", "raw", "-o", "a1.bin", "a2.bin"]).ok();
    assert_eq!(place.read("a1.bin"), second);
}

#[test]
fn a_repaired_segment_does_not_replace_its_neighbor() {
    let mut place = Workplace::new();
    let [first, mut second] = [(); 2].map(|()| segment(&[&place.word()]));
    second[7] = 9;
    second[17..21].fill(0);
    place.write("00000000000000000000.log", &first);
    place.write("mine.bin", &second);
    let ran = place.run(&["--repair=guess", "--format", "raw", "mine.bin", "-o", "00000000000000000000.log"]);
    assert!(ran.status == 2 && place.read("00000000000000000000.log") == first, "{ran:?}");
}

#[test]
fn segments_with_common_offsets_are_refused_in_any_order() {
    let mut place = Workplace::new();
    let words = [(); 3].map(|()| place.word());
    let logs: [&[&str]; 3] = [&[&words[0]], &[&words[1]], &[&words[0], &words[2]]];
    for (number, values) in logs.iter().enumerate() {
        place.write(&format!("{number}/parcels-0/00000000000000000000.log"), segment(values));
    }
    let mut order = [0, 1, 2, 0, 1, 2];
    place.random.shuffle(&mut order);
    for number in order {
        let host = format!("broker-{number}");
        let input = format!("{number}/parcels-0");
        let ran = place.run(&["export", "--format", "csv", "--host-name", &host, "-o", "set", &input]);
        assert_eq!(ran.status, if number == order[0] { 0 } else { 2 }, "{order:?}: {}", ran.errors);
        let text = text_below(&place.path("set/records"));
        for word in &words {
            let count = usize::from(logs[order[0]].contains(&word.as_str()));
            assert_eq!(text.matches(word.as_str()).count(), count, "{order:?}: {text}");
        }
    }
}

#[test]
fn files_without_a_record_are_never_deleted() {
    ["1.7.0-b4b7ea2b", "2.0.0-1782904c"].into_iter().for_each(export_beside_files_of);
}

fn export_beside_files_of(release: &str) {
    let place = Workplace::new();
    let stored = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/compatibility").join(release);
    let input = samples().join("orders-0");
    for format in ["csv", "parquet"] {
        fs::create_dir(place.path(format)).unwrap();
        copy_directory(&stored.join(format!("records_{format}")), &place.path(format));
        let export = |host: &str| {
            let options = ["--replace", "--host-name", host, "--format", format, "-o", format];
            let ran = place.run(&[&["export", input.to_str().unwrap()][..], &options].concat());
            (ran.status, files_below(&place.path(format).join("records")).len())
        };
        assert_eq!([export("sample"), export("other")], [(2, 1), (0, 2)]);
    }
}

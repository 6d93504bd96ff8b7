//! Each command with each kind of input. It gives a result, or says what the input is not.

use std::fs;

use crate::common;
use crate::common::program::{Ran, Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};

fn sample(name: &str) -> Vec<u8> {
    fs::read(common::samples().join(name)).unwrap()
}

fn run(arguments: &str, input: &[u8]) -> Ran {
    kdissect(arguments.split_whitespace()).arg("-").run_with(input)
}

fn hex(bytes: &[u8]) -> Vec<u8> {
    kdissect::protocol::codec::hex::digits(bytes).into_bytes()
}

fn every_command_takes_every_input_that_makes_sense(sweep: &Sweep) {
    let (frames, segment) = (sample("produce_request_v11.bin"), sample("orders-0/00000000000000000000.log"));
    let field = [&(segment.len() as u32).to_be_bytes(), &segment[..]].concat();
    let kinds = [
        ("capture", sample("captures/java_codecs.pcap")),
        ("frames", frames.clone()),
        ("pasted frames", hex(&frames)),
        ("annotated text", run("--view annotated --full-values", &frames).bytes),
        ("segment", segment.clone()),
        ("pasted batch", hex(&segment)),
        ("records field", field),
    ];
    // What the result has for messages, and for records alone. An error begins with `!`.
    let not_capture = "!not a packet capture";
    let no_messages = "!log files have records but no messages";
    let commands = [
        ("--view tree", ["RecordBatch"; 3]),
        ("--format json", ["\"records\""; 3]),
        ("--at record.value", ["Record[0].value"; 3]),
        ("--where record.value_size>0", ["Record["; 3]),
        ("check --format json", ["\"findings\""; 3]),
        ("list", ["Produce v", "Produce v11", "customer-9"]),
        ("list -f size=%S", ["size="; 3]),
        ("export --format ndjson --tables records", ["\"value_size\""; 3]),
        ("stats", ["Produce", "Produce", no_messages]),
        ("follow --connection 1", ["", "", no_messages]),
        ("cut --connection 1", ["", not_capture, not_capture]),
        ("scrub", ["", not_capture, not_capture]),
    ];
    let folder = tempfile::tempdir().unwrap();
    for (index, (kind, bytes)) in kinds.iter().enumerate() {
        let path = folder.path().join(kind);
        fs::write(&path, bytes).unwrap();
        for (command, results) in sweep.of(commands) {
            let expected = results[[0, 1, 1, 1, 2, 2, 2][index]];
            let mut runs = vec![kdissect(command.split(' ')).arg(&path).run()];
            // Filters make cut read twice.
            runs.extend((!command.starts_with("cut")).then(|| run(command, bytes)));
            for ran in runs {
                let (status, text) = match expected.strip_prefix('!') {
                    Some(error) => (2, ran.errors.contains(error)),
                    None => (0, String::from_utf8_lossy(&ran.bytes).contains(expected)),
                };
                assert_eq!((ran.status, text), (status, true), "{command} of {kind}: {}", ran.errors);
            }
        }
    }
}
sweep_tests!(every_command_takes_every_input_that_makes_sense);

#[test]
fn frames_are_selected_alike_by_all_commands() {
    let frames = sample("conversation.bin");
    for (options, expected) in [
        ("--message 2,5", &[2, 5][..]),
        ("--first 2", &[1, 2]),
        ("--message 3- --where api==Metadata --first 1", &[4]),
        ("--message 9", &[]),
    ] {
        let rows = run(&format!("list --format json {options}"), &frames).json_lines();
        assert_eq!(
            Vec::from_iter(rows.iter().map(|row| row["number"].as_u64().unwrap())),
            expected,
            "{options}"
        );
        let messages = run(&format!("--format json {options}"), &frames).json_lines();
        let ids = |rows: &[serde_json::Value]| {
            Vec::from_iter(rows.iter().map(|row| (row["direction"].clone(), row["correlationId"].clone())))
        };
        assert_eq!(ids(&messages), ids(&rows), "{options}");
    }
}

#[test]
fn annotated_text_reads_back_as_its_title_says() {
    // These bytes are also a response of many other APIs.
    let frame = b"\0\0\0\x0c\0\0\0\x07\0\0\0\0\0\0\0\0";
    for (options, bytes) in [("", &frame[..]), ("--no-size", &frame[4..]), ("--body", &frame[9..])] {
        let options = format!("--response --api EndTxn --api-version 3 {options}");
        let text = run(&format!("--view annotated {options}"), bytes).bytes;
        assert_eq!(run("--format json", &text).ok(), run(&format!("--format json {options}"), bytes).ok());
    }
    let guess = run("--view annotated", frame).bytes;
    assert!(run("--view tree", &guess).ok().contains("the request is unknown"));
}

#[test]
#[ignore = "slow"]
fn hints_say_what_a_given_part_is_instead() {
    let frame = sample("metadata_response_v12.bin");
    let body = "--body --response --api Metadata --api-version";
    for (options, bytes, expected) in [
        (format!("{body} 9"), &frame[9..], "error: the body may be written as v11, not as v9"),
        (
            format!("{body} 12"),
            &frame[9..frame.len() - 1],
            "tagged_fields byte of MetadataResponse at 0x00d7 may be missing",
        ),
        (format!("{body} 12"), &frame[..], "a whole frame, with size field and header; omit --body"),
        (format!("{body} 12"), &frame[4..], "use --no-size instead of --body"),
        (
            "--body --api Metadata --api-version 12".to_owned(),
            &frame[9..],
            "try --body --response --api Metadata",
        ),
    ] {
        let ran = run(&options, bytes);
        let all = format!("{}{}", ran.text(), ran.errors);
        assert!(ran.status == 1 && all.contains(expected), "{options}: {all}");
    }
    assert_eq!(run(&format!("{body} 12"), &frame[9..]).errors, "");
}

#[test]
fn the_hint_for_a_guessed_part_names_no_option_to_omit() {
    // A short request, and six bytes after it. Together they are nearly the body of a Fetch request.
    let bytes = b"\0\0\0\x0a\0\x12\0\0\0\0\0\x07\xff\xff\xff\xff\xff\xff\xff\xff";
    let errors = run("", bytes).errors;
    assert!(
        errors.contains("begin with a whole frame; try --request") && !errors.contains("omit"),
        "{errors}"
    );
    assert!(run("--request", bytes).errors.contains("frame 2 at offset 0x000e"));
}

#[test]
fn internal_topics_are_listed_and_searched_by_their_fields() {
    let key = b"\0\x01\0\x04shop\0\x06orders\0\0\0\x02";
    let value = b"\0\x01\0\0\0\0\0\0\0\x2a\0\0\0\0\x01\x8b\xcf\xe5\x68\0\0\0\x01\x8b\xcf\xe5\x68\0";
    let field = |bytes: &[u8]| [&(bytes.len() as u32).to_be_bytes(), bytes].concat();
    let covered = [&[0, 0][..], &field(key), &field(value)].concat();
    let message = [&crc32fast::hash(&covered).to_be_bytes(), &covered[..]].concat();
    let folder = tempfile::tempdir().unwrap();
    let partition = folder.path().join("__consumer_offsets-0");
    fs::create_dir(&partition).unwrap();
    fs::write(partition.join("00000000000000000000.log"), [&[0; 8][..], &field(&message)].concat()).unwrap();
    let list = |options: &[&str]| kdissect(["list"]).args(options).arg(&partition).run().bytes;
    let line = String::from_utf8(list(&[])).unwrap();
    let expected =
        r#"OffsetCommitKey{"group":"shop","topic":"orders","partition":2} OffsetCommitValue{"offset":42,"#;
    assert!(line.contains(expected), "{line}");
    assert_eq!(list(&["--where", "record.key.group == 'shop' && record.value.offset > 41"]), line.as_bytes());
    assert!(list(&["--where", "record.key.group == 'orders' || record.value.offset > 42"]).is_empty());
    let pasted = |bytes: &[u8]| run("list", &hex(&[&[0; 8][..], &field(bytes)].concat())).bytes;
    assert!(String::from_utf8_lossy(&pasted(&message)).contains(expected));
    let with_schema = run("list --where record.value.id==1001", &sample("orders-0/00000000000000000000.log"));
    assert!(with_schema.errors.contains("--schema-registry"), "{}", with_schema.errors);
    assert_eq!(list(&["-f", "%k"]), [&key[..], b"\n"].concat());
}

#[test]
#[ignore = "slow"]
fn at_finds_the_end_of_a_path() {
    let paths = |place: &str| {
        let ran = run(&format!("--format json --at {place}"), &sample("metadata_response_v12.bin"));
        Vec::from_iter(ran.json_lines().iter().map(|node| node["path"].as_str().unwrap().to_owned()))
    };
    let (all, of_partitions) = (paths("error_code"), paths("Partitions.ErrorCode"));
    assert!(all.contains(&"Topics[0].ErrorCode".to_owned()) && all.len() > of_partitions.len(), "{all:?}");
    assert!(!of_partitions.is_empty() && of_partitions.iter().all(|path| path.contains(".Partitions[")));
    assert_eq!(paths("Topics[0].ErrorCode"), ["Topics[0].ErrorCode"]);
    assert!(paths("Brokers.ErrorCode").is_empty() && paths("Code").is_empty());
}

#[test]
fn diff_reads_the_titles_of_annotated_text() {
    let folder = tempfile::tempdir().unwrap();
    let frames = [0, 51].map(|error| [&b"\0\0\0\x0c\0\0\0\x07\0\0\0\0\0\0"[..], &[error, 0]].concat());
    for (options, start) in [("", 0), ("--no-size", 4), ("--body", 9)] {
        let options = format!("--view annotated --response --api EndTxn --api-version 3 {options}");
        let texts = frames.each_ref().map(|frame| run(&options, &frame[start..]).bytes);
        let path = folder.path().join("a.txt");
        fs::write(&path, &texts[0]).unwrap();
        let mut runs = vec![kdissect(["diff"]).arg(&path).arg("-").run_with(&texts[1])];
        runs.extend((start == 0).then(|| run("diff", &texts.concat())));
        for ran in runs {
            let text = String::from_utf8_lossy(&ran.bytes);
            assert!(text.contains("EndTxnResponse") && text.contains("CONCURRENT_TRANSACTIONS"), "{text}");
            assert!(ran.status == 1 && !text.contains("guess"), "{options}: {text}{}", ran.errors);
        }
    }
}

#[test]
fn frames_have_no_addresses() {
    for command in [
        "list --format json",
        "follow --connection 1",
        "stats --by client,profile,broker,connection",
        "stats --by broker,connection --format json",
        "export --format csv",
    ] {
        let text = |name| String::from_utf8(run(command, &sample(name)).bytes).unwrap();
        let (of_frames, of_capture) = (text("conversation.bin"), text("captures/java_codecs.pcap"));
        assert!(!of_frames.is_empty() && !of_frames.contains("0.0.0.0"), "{command}: {of_frames}");
        assert!(of_capture.contains("127.0.0.1"), "{command}");
    }
}

#[test]
fn a_dash_as_the_output_is_standard_output() {
    let capture = common::samples().join("captures/java_codecs.pcap");
    for command in ["cut --connection 1", "scrub", "export --format csv"] {
        let ran = kdissect(command.split(' ')).args(["-o", "-"]).arg(&capture).run();
        assert!(ran.status == 0 && ran.bytes.len() > 1000, "{command}: {}", ran.errors);
    }
    assert_eq!(
        kdissect(["sample", "Fetch", "-o", "-"]).run().bytes,
        kdissect(["sample", "Fetch"]).run().bytes
    );
}

#[test]
#[ignore = "slow"]
fn a_truncated_batch_after_its_length_is_no_response() {
    let segment = sample("orders-0/00000000000000000000.log");
    let size = 12 + u32::from_be_bytes(*segment[8..].first_chunk().unwrap());
    let ran = run("--view tree", &[&size.to_be_bytes(), &segment[..size as usize - 5]].concat());
    assert!(ran.status == 1 && ran.errors.contains("partial batch"), "{}", ran.errors);
    assert!(!run("--view tree", &sample("metadata_response_v12.bin")[..80]).errors.contains("batch"));
}

#[test]
#[ignore = "slow"]
fn a_large_stream_can_begin_with_private_apis() {
    let folder = tempfile::tempdir().unwrap();
    let (schemas, stream) = (folder.path().join("schemas"), folder.path().join("stream.bin"));
    fs::create_dir(&schemas).unwrap();
    for (name, kind) in [("UploadRequest", "request"), ("UploadResponse", "response")] {
        let definition = serde_json::json!({
            "apiKey": 900, "type": kind, "name": name, "validVersions": "0", "flexibleVersions": "none",
            "fields": [{ "name": "Content", "type": "bytes", "versions": "0+" }],
        });
        fs::write(schemas.join(format!("{name}.json")), definition.to_string()).unwrap();
    }
    let sized = |bytes: &[u8]| [&(bytes.len() as u32).to_be_bytes(), bytes].concat();
    let request = |id: u32| {
        let header = [&900_u16.to_be_bytes()[..], &[0, 0], &id.to_be_bytes(), b"\0\x02me"].concat();
        sized(&[header, sized(&[0xa5; 64 << 10])].concat())
    };
    fs::write(&stream, Vec::from_iter((1..=20).flat_map(request))).unwrap();

    for command in ["list", "stats", "stats --format html", "export --format ndjson --tables messages"] {
        let known = kdissect(command.split(' ')).arg("--schemas").args([&schemas, &stream]).run();
        assert!(known.ok().contains("Upload"), "{command}");
        let unknown = kdissect(command.split(' ')).arg(&stream).run();
        assert_eq!(unknown.status, 2, "{command}");
        assert!(unknown.errors.contains("does not begin with Kafka messages"), "{}", unknown.errors);
    }
}

//! Files that a release wrote are read completely.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use kdissect::learn::playground::link;
use parquet::file::reader::{FileReader, SerializedFileReader};

use crate::common::program::{Run, kdissect};
use crate::common::{copy_directory, files_below, samples};

fn stored(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/compatibility").join(name)
}

/// The files of this name that each release wrote.
fn of_each_release(name: &str) -> Vec<PathBuf> {
    let folders = fs::read_dir(stored("")).unwrap().map(|entry| entry.unwrap().path());
    let files = Vec::from_iter(folders.filter(|path| path.is_dir()).map(|folder| folder.join(name)));
    assert!(files.len() > 10);
    files
}

#[test]
fn json_is_encoded_to_the_same_bytes() {
    let frames = ["conversation.bin", "fetch_response_v11_records.bin"]
        .map(|name| fs::read(samples().join(name)).unwrap());
    for file in of_each_release("messages.json") {
        let ran = kdissect(["encode"]).arg(file).run();
        assert_eq!((ran.status, ran.bytes), (0, frames.concat()), "{}", ran.errors);
    }
}

#[test]
fn definitions_are_used() {
    let frame = ["--format", "json", "--request", "--hex", "0000000e 03e8 0000 00000001 0000 00000007"];
    let ran = kdissect(frame).arg("--schemas").arg(stored("0.1.0-c56568f2/definitions")).run();
    assert_eq!(ran.json()["body"]["sequence"], 7);
    assert!(!kdissect(frame).run().text().contains("sequence"));
}

#[test]
fn a_data_set_stays_whole_when_another_export_comes() {
    of_each_release("data_set").iter().for_each(|data_set| extend(data_set));
}

fn extend(data_set: &Path) {
    let folder = tempfile::tempdir().unwrap();
    copy_directory(data_set, folder.path());
    let rows = || -> i64 {
        let files = files_below(&folder.path().join("messages")).into_iter();
        let files = files.filter(|file| file.extension() == Some("parquet".as_ref()));
        files
            .map(|file| {
                SerializedFileReader::new(File::open(file).unwrap())
                    .unwrap()
                    .metadata()
                    .file_metadata()
                    .num_rows()
            })
            .sum()
    };
    let export = |name: &str, host: &str| {
        let mut command =
            kdissect(["export", "--tables", "messages", "--replace", "--host-name", host, "-o"]);
        command.arg(folder.path()).arg(samples().join("captures").join(name)).run()
    };
    // Without a record of the earlier export, the same one might double rows.
    let status = if data_set.join("_exports").exists() { 0 } else { 2 };
    assert_eq!((rows(), export("java_errors.pcap", "sample").status, rows()), (142, status, 142));
    let ran = export("java_codecs.pcap", "other");
    // The earliest releases have fewer columns.
    if ran.errors.contains("has other columns") {
        assert_eq!((ran.status, rows()), (2, 142));
    } else {
        let added =
            kdissect::Capture::open(samples().join("captures/java_codecs.pcap")).unwrap().count() as i64;
        assert_eq!((ran.status, rows()), (0, 142 + added), "{}", ran.errors);
    }
}

#[test]
fn an_export_of_an_earlier_release_can_be_repeated() {
    let releases = ["3.0.0-bdec66b1", "4.0.0-62d416f7", "4.1.0-7502ef03"];
    let exports = [
        ("data_set", "parquet", "captures/java_errors.pcap"),
        ("records_parquet", "parquet", "orders-0"),
        ("records_csv", "csv", "orders-0"),
    ];
    for (release, (name, format, input)) in
        releases.iter().flat_map(|release| exports.map(|one| (release, one)))
    {
        let folder = tempfile::tempdir().unwrap();
        copy_directory(&stored(release).join(name), folder.path());
        let before = files_below(folder.path());
        let mut command = kdissect(["export", "--host-name", "sample", "--format", format, "-o"]);
        let ran = command.arg(folder.path()).arg(samples().join(input)).run();
        assert_eq!((ran.status, files_below(folder.path())), (0, before), "{release}/{name}: {}", ran.errors);
    }
}

#[test]
fn a_grown_capture_replaces_an_export_of_an_earlier_release_but_a_grown_segment_does_not() {
    let inputs = tempfile::tempdir().unwrap();
    let mut capture = fs::read(samples().join("captures/java_errors.pcap")).unwrap();
    // The packets of another capture follow, an hour after their time.
    let other = fs::read(samples().join("captures/java_codecs.pcap")).unwrap();
    let mut packets = &other[24..];
    while !packets.is_empty() {
        let [seconds, len] = [0, 8].map(|at| u32::from_le_bytes(packets[at..at + 4].try_into().unwrap()));
        let (packet, rest) = packets.split_at(16 + len as usize);
        capture.extend((seconds + 3600).to_le_bytes());
        capture.extend(&packet[4..]);
        packets = rest;
    }
    fs::write(inputs.path().join("grown.pcap"), capture).unwrap();
    let name = "orders-0/00000000000000000000.log";
    let first = fs::read(samples().join(name)).unwrap();
    let second = [&6_i64.to_be_bytes(), &first[8..]].concat();
    fs::create_dir(inputs.path().join("orders-0")).unwrap();
    fs::write(inputs.path().join(name), [first, second].concat()).unwrap();
    for release in ["3.0.0-bdec66b1", "4.0.0-62d416f7", "4.1.0-7502ef03"] {
        for (name, input, status) in [("data_set", "grown.pcap", 0), ("records_parquet", "orders-0", 2)] {
            let folder = tempfile::tempdir().unwrap();
            copy_directory(&stored(release).join(name), folder.path());
            let before = files_below(folder.path());
            let mut command = kdissect(["export", "--host-name", "sample", "--replace", "-o"]);
            let ran = command.arg(folder.path()).arg(inputs.path().join(input)).run();
            assert_eq!(ran.status, status, "{release}/{name}: {}", ran.errors);
            assert_eq!(ran.errors.contains("without a checksum"), status == 2, "{}", ran.errors);
            assert_eq!(before.iter().all(|file| file.exists()), status == 2, "{release}/{name}");
        }
    }
}

/// The addresses, client ids, topics and ids of all messages of a capture.
fn names(capture: &Path) -> Vec<String> {
    let describe = |found: kdissect::CapturedMessage| {
        let ids = ["GroupId", "TransactionalId"]
            .map(|name| found.message.field(name).map(|id| id.value().to_string()));
        format!("{} {} {:?} {:?} {ids:?}", found.from, found.to, found.message.client_id(), found.topics)
    };
    kdissect::Capture::open(capture).unwrap().map(|found| describe(found.unwrap())).collect()
}

#[test]
fn a_scrub_key_gives_the_same_names() {
    let folder = tempfile::tempdir().unwrap();
    let (original, scrubbed) =
        (samples().join("captures/java_transactions.pcap"), folder.path().join("new.pcapng"));
    kdissect(["scrub", "--key"])
        .arg(stored("0.1.0-c56568f2/scrub.key"))
        .arg("-o")
        .args([&scrubbed, &original])
        .run()
        .ok();
    for released in of_each_release("scrubbed.pcapng").iter().map(|file| names(file)) {
        assert_eq!(names(&scrubbed), released);
        assert!(released.len() == names(&original).len() && released != names(&original));
    }
}

#[test]
fn a_capture_with_secrets_is_decrypted() {
    let with_log = kdissect([
        "list",
        "--keylog",
        "samples/captures/kafkajs_tls.keys",
        "samples/captures/kafkajs_tls.pcap",
    ])
    .run()
    .ok();
    assert!(with_log.contains("Produce"));
    for file in of_each_release("secrets.pcapng") {
        assert_eq!(kdissect(["list"]).arg(file).run().ok(), with_log);
    }
}

#[test]
fn links_to_the_playground_open() {
    let mut frames = Vec::new();
    for fragment in
        concat!(include_str!("0.1.0-b49c3fcb/links.txt"), include_str!("0.1.0-0be84552/links.txt")).lines()
    {
        let opened = link::open(fragment).unwrap();
        if let Some(id) = fragment.strip_prefix("exercise=") {
            assert_eq!(opened.exercise.unwrap().id, id);
            continue;
        }
        let decoded = opened.draft.decode().unwrap();
        assert!(decoded.tree.is_sound(), "{fragment}");
        let heading = decoded.heading;
        let has_hidden_secrets = !opened.notes.is_empty();
        frames.push((
            heading.direction.word(),
            heading.api_key.unwrap(),
            heading.api_version.unwrap(),
            opened.draft.bytes.len(),
            has_hidden_secrets,
        ));
    }
    let expected = [
        ("request", 56, 0, 50, false),
        ("response", 0, 9, 57, false),
        ("request", 39, 2, 57, true),
        ("response", 36, 2, 68, true),
    ];
    assert_eq!(frames, expected);
}

#[test]
fn a_recording_of_the_proxy_is_read_completely() {
    let mut messages = Vec::new();
    for found in kdissect::Capture::open(stored("0.1.0-b49c3fcb/recording.pcapng")).unwrap() {
        let found = found.unwrap();
        assert!(!found.message.is_malformed());
        assert_eq!(found.latency.is_some(), found.from.port() == 19192);
        messages.push(format!("{} v{}", found.message.name(), found.message.api_version().unwrap()));
    }
    let expected = [
        "ApiVersionsRequest v3",
        "ApiVersionsResponse v3",
        "ProduceRequest v9",
        "ProduceResponse v9",
        "HeartbeatRequest v4",
        "HeartbeatResponse v4",
    ];
    assert_eq!(messages, expected);
}

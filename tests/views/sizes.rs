//! `--view sizes`: each byte is in exactly one row.

use kdissect::capture::TopicNames;
use kdissect::inspect::sizes::{Purpose, Sizes};
use kdissect::protocol::decode::{Decoder, Frame};
use kdissect::protocol::encode::{realistic, sample};
use kdissect::protocol::schema::Direction;
use kdissect::protocol::tree::Tree;
use serde_json::Value;

use crate::common::program::{Ran, Run, kdissect};
use crate::common::{self, catalogue};

fn run(line: &str) -> Ran {
    kdissect(line.split(' ')).current_dir(common::samples()).run()
}

fn json(arguments: &str) -> Value {
    run(&format!("--view sizes --format json {arguments}")).json()
}

fn part(table: &Value, name: &str) -> u64 {
    table["parts"][name]["bytes"].as_u64().unwrap()
}

fn sum_of_parts(table: &Value) -> u64 {
    table["parts"].as_object().unwrap().keys().map(|name| part(table, name)).sum()
}

/// The sizes of a frame that is decoded in sections of at most `max_nodes`.
fn sizes_of(message: (Direction, i16, i16), bytes: &[u8], max_nodes: usize) -> Sizes {
    let (mut decoder, mut tree) = (Decoder::new(catalogue()), Tree::new());
    decoder.limits.nodes = max_nodes;
    common::decode(&mut decoder, message, bytes, &mut tree);
    let mut sizes = Sizes::default();
    loop {
        sizes.add_section(&tree, bytes, &[], &TopicNames::default());
        if !decoder.next_section(Frame { bytes, sized: true }, &mut tree) {
            return sizes;
        }
    }
}

#[test]
fn the_table_has_a_row_for_each_purpose() {
    let expected = "\
1 message, 215 bytes, 2 records
size and header   28  13 %  ████▌
names              7   3 %  █
other fields      15   7 %  ██▌
tagged fields      3   1 %  ▌
batch headers     61  28 %  █████████▌
record framing    14   7 %  ██
keys              14   7 %  ██
values            51  24 %  ████████
record headers    22  10 %  ███▌
Keys, values and record headers are 40 %. The rest is 64 bytes for each record.
";
    assert_eq!(run("--view sizes produce_request_v11.bin").ok(), expected);
    assert_eq!(
        run("--view sizes --format markdown produce_request_v11.bin").ok(),
        format!("```text\n{expected}```\n")
    );
    assert!(run("--view sizes --format svg produce_request_v11.bin").ok().contains("batch headers"));
}

#[test]
#[ignore = "takes seconds"]
fn the_parts_add_up_for_generated_messages_of_all_versions() {
    let seed = common::seed();
    let mut random = fastrand::Rng::with_seed(seed);
    let mut decoder = Decoder::new(catalogue());
    for message @ (direction, key, version) in common::all_messages(catalogue()) {
        let (_, layout) = catalogue().message_layout(direction, key, version).unwrap();
        let arbitrary =
            common::make_frame(&mut decoder, message, &sample::random(layout, &mut random), 1, "client");
        let lifelike = realistic::frame(catalogue(), direction, key, version, seed).unwrap().unwrap();
        assert_eq!(
            sizes_of(message, &lifelike, usize::MAX / 2).wire.bytes(Purpose::NotDecoded),
            0,
            "{message:?}"
        );
        for valid in [arbitrary, lifelike] {
            let truncated = valid[..random.usize(4..valid.len())].to_vec();
            let mut damaged = valid.clone();
            damaged[random.usize(4..valid.len())] = random.u8(..);
            for bytes in [valid, truncated, damaged] {
                let case = format!("seed {seed}, {message:?}: {bytes:02x?}");
                let sizes = sizes_of(message, &bytes, usize::MAX / 2);
                assert_eq!(sizes.wire.total(), bytes.len() as u64, "{case}");
                assert_eq!(sizes_of(message, &bytes, random.usize(5..40)), sizes, "in sections, {case}");
            }
        }
    }
}

#[test]
#[ignore = "takes seconds"]
fn a_capture_has_the_bytes_and_the_records_that_list_shows() {
    for file in ["captures/java_codecs.pcap", "clients/java_0_10_fetch_magic_0_snappy.bin"] {
        let table = json(file);
        let messages = run(&format!("list --format json {file}")).json_lines();
        assert_eq!(table["messages"], messages.len());
        assert_eq!(
            sum_of_parts(&table),
            messages.iter().map(|row| row["size"].as_u64().unwrap()).sum::<u64>()
        );
        assert_eq!(table["bytes"], sum_of_parts(&table));

        let nodes = run(&format!("--format nodes {file}")).json_lines();
        let size = |node: &Value| node["size"].as_u64().unwrap();
        let unpacked = nodes.iter().filter(|node| node["leaf"] == true && node["space"] != "frame");
        assert_eq!(sum_of_parts(&table["uncompressed"]), unpacked.map(size).sum::<u64>());
        let compressed = nodes.iter().filter(|node| node["name"] == "compressed");
        assert_eq!(part(&table, "compressedRecords"), compressed.map(size).sum::<u64>());
        assert_eq!(table["records"], run(&format!("list --records --format json {file}")).json_lines().len());
        assert_eq!(json(&format!("--max-nodes 25 {file}")), table, "in sections");
    }
}

#[test]
fn names_are_those_of_topics_groups_members_and_transactions() {
    let names = |fields: &str| {
        let frame = kdissect(["encode", "-"]).run_with(fields.as_bytes()).bytes;
        part(&kdissect(["--view", "sizes", "--format", "json", "-"]).run_with(&frame).json(), "names")
    };
    let request = |api: &str, version: i16, body: &str| {
        format!(r#"{{"direction":"request","apiName":"{api}","apiVersion":{version},"body":{body}}}"#)
    };
    assert_eq!(
        names(&request("Heartbeat", 4, r#"{"groupId":"shop","memberId":"m-1","groupInstanceId":"host"}"#)),
        5 + 4
    );
    assert_eq!(names(&request("DescribeTransactions", 0, r#"{"transactionalIds":["a","bc"]}"#)), 2 + 3);
    assert_eq!(names(&request("InitProducerId", 4, r#"{"transactionalId":null}"#)), 0);
    // The id of this topic is null.
    assert_eq!(names(&request("Metadata", 12, r#"{"topics":[{"name":"orders"}]}"#)), 7);
}

#[test]
fn other_topics_have_one_row() {
    let frames = run("sample Metadata --api-version 12 --realistic --pair").bytes;
    let table = |options: &[&str]| {
        kdissect(["--view", "sizes", "--format", "json", "-"]).args(options).run_with(&frames).json()
    };
    let (all, both) = (table(&[]), table(&["--topic", "orders,payments"]));
    assert_eq!((part(&all, "otherTopics"), &both), (0, &all));

    let nodes = kdissect(["--format", "nodes", "-"]).run_with(&frames).json_lines();
    let payments =
        nodes.iter().filter(|node| node["path"] == "Topics[1]").map(|node| node["size"].as_u64().unwrap());
    let orders = table(&["--topic", "orders"]);
    assert_eq!(part(&orders, "otherTopics"), payments.sum::<u64>());
    assert_eq!(orders["bytes"], all["bytes"]);
}

#[test]
fn filters_select_messages_and_stored_batches() {
    let produced = json("--api Produce --requests captures/java_codecs.pcap");
    assert_eq!((&produced["messages"], &produced["records"]), (&5.into(), &20.into()));

    let segment = common::samples().join("orders-0/00000000000000000000.log");
    let stored = json("orders-0");
    assert_eq!(
        (&stored["storedBatches"], &stored["bytes"]),
        (&1.into(), &segment.metadata().unwrap().len().into())
    );
    assert_eq!(json("--where record.offset==1 orders-0"), stored);
    assert_eq!(json("--where record.offset==1000 orders-0")["bytes"], 0);
}

#[test]
fn bytes_that_were_not_decoded_have_a_row_and_status_1() {
    let frame = std::fs::read(common::samples().join("produce_request_v11.bin")).unwrap();
    let ran = kdissect(["--view", "sizes", "-"]).run_with(&frame[..40]);
    assert_eq!(ran.status, 1);
    assert!(
        ran.text().starts_with("1 message, 40 bytes") && ran.text().contains("not decoded"),
        "{}",
        ran.text()
    );

    let limited = run("--view sizes --format json --max-decompressed 100 orders-0");
    assert_eq!(
        (limited.status, part(&limited.json(), "notDecoded")),
        (1, part(&json("orders-0"), "compressedRecords"))
    );
}

#[test]
fn options_that_it_cannot_follow_are_refused() {
    for option in [
        "--at 0x10",
        "--repair",
        "--max-depth 1",
        "--max-elements 1",
        "--records none",
        "--format html",
        "--format raw",
    ] {
        let ran = run(&format!("--view sizes {option} produce_request_v11.bin"));
        assert!(ran.status == 2 && ran.errors.contains("--view sizes"), "{option}: {}", ran.errors);
    }
}

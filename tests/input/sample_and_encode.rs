//! Tests of `kdissect sample`, `kdissect --format json` and `kdissect encode`, each with the output of the
//! previous one.

use std::fs;
use std::path::Path;

use crate::common::program::{self, Ran, Run};
use crate::common::sweep::{Sweep, sweep_tests};

/// Runs the program with data on standard input.
fn run(arguments: &[&str], input: &[u8]) -> Ran {
    program::kdissect(arguments).run_with(input)
}

/// Runs the program, which must succeed. Returns its standard output.
fn kdissect(arguments: &[&str], input: &[u8]) -> Vec<u8> {
    let output = run(arguments, input);
    let is_expected =
        |line: &str| arguments[0] == "sample" && line.contains("Kafka would reject this request");
    assert!(output.status == 0 && output.errors.lines().all(is_expected), "{arguments:?}: {output:?}");
    output.bytes
}

#[test]
fn the_smallest_instances_are_those_of_the_documentation() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/documentation");
    let file =
        |direction| fs::read(folder.join(format!("describe_transactions_{direction}_v0.bin"))).unwrap();
    assert_eq!(kdissect(&["sample", "DescribeTransactions"], b""), file("request"));
    assert_eq!(kdissect(&["sample", "DescribeTransactions", "--response"], b""), file("response"));
}

fn a_sample_becomes_json_and_the_same_bytes_again(sweep: &Sweep) {
    for (api, version) in [("Fetch", "4"), ("Fetch", "18"), ("ApiVersions", "0"), ("ControlledShutdown", "0")]
    {
        for random in [&[][..], &["--random", "7"]] {
            for response in sweep.of([false, true]) {
                let mut arguments = vec!["sample", api, "--api-version", version];
                arguments.extend(random);
                let mut reading = vec!["--format", "json", "-"];
                if response {
                    arguments.push("--response");
                    reading.extend(["--response", "--api", api, "--api-version", version]);
                }
                let bytes = kdissect(&arguments, b"");
                let json = kdissect(&reading, &bytes);
                assert_eq!(kdissect(&["encode", "-"], &json), bytes, "{arguments:?}");
                let hex = kdissect(&["encode", "-", "--hex"], &json);
                assert_eq!(kdissect(&reading, &hex), json, "{arguments:?}");
                arguments.push("--hex");
                assert_eq!(kdissect(&arguments, b""), hex);
            }
        }
    }
}
sweep_tests!(a_sample_becomes_json_and_the_same_bytes_again);

#[test]
fn frames_go_to_a_file() {
    let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join("metadata_sample.bin");
    let name = path.to_str().unwrap();
    assert_eq!(kdissect(&["sample", "Metadata", "--api-version", "1", "-o", name], b""), b"");
    assert_eq!(fs::read(&path).unwrap(), kdissect(&["sample", "Metadata", "--api-version", "1"], b""));
    let output = run(&["sample", "Metadata", "-o", "no/such/folder/x.bin"], b"");
    assert_eq!((output.status, output.bytes.len()), (2, 0));
}

#[test]
fn one_malformed_message_keeps_all_from_being_written() {
    let good = r#"{"direction":"request","apiName":"Heartbeat","apiVersion":0,"body":{}}"#;
    let text = format!("{good}\n{}\n{good}\n", good.replace("{}", r#"{"generationId":"one"}"#));
    let output = run(&["encode", "-"], text.as_bytes());
    assert_eq!((output.status, output.bytes.len()), (1, 0));
    assert_eq!(
        output.errors,
        "kdissect: standard input: line 2: body.generationId: expected int32, found \"one\"\n"
    );
    let output = run(&["encode", "-"], b" \n");
    assert_eq!(output.status, 2);
    assert_eq!(output.errors, "kdissect: standard input: expected JSON, found none\n");
    assert_eq!(run(&["encode", "no_such_file.json"], b"").status, 2);
}

#[test]
#[ignore = "slow"]
fn the_size_of_messages_follows_the_budget() {
    let message = |value: &str, count| {
        let batch = serde_json::json!({"records": vec![serde_json::json!({"value": value}); count]});
        let body = serde_json::json!({"topicData": [{"name": "t", "partitionData": [{"records": [batch]}]}]});
        serde_json::json!({"direction": "request", "apiKey": 0, "apiVersion": 8, "body": body})
            .to_string()
            .into_bytes()
    };
    let (encode, show) =
        (["encode", "--max-memory", "2M", "-"], ["--view", "tree", "--max-memory", "2M", "-"]);
    // Braces in strings are no objects.
    kdissect(&encode, &message(&"{".repeat(5000), 1));
    let frame = kdissect(&["encode", "-"], &message(&"x".repeat(600_000), 2));
    kdissect(&["--view", "tree", "-"], &frame);
    for ran in [run(&encode, &message("", 5000)), run(&show, &frame)] {
        assert!(ran.status == 1 && ran.errors.contains("raise --max-memory"), "{}", ran.errors);
    }
}

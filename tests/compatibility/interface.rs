//! Everything that a script could rely on in a release is still there.

use std::collections::BTreeSet;
use std::fs::{self, File};

use kdissect::findings::Kind;
use parquet::file::reader::{FileReader, SerializedFileReader};
use serde_json::Value;

use crate::common::program::{Ran, Run, kdissect};
use crate::common::{commands, files, files_below, samples};

const LISTING: &str = include_str!("interface.txt");

/// Runs the program with arguments that are separated by white space.
fn run(arguments: &str) -> Ran {
    kdissect(arguments.split_whitespace()).run()
}

/// Adds the options of each command and their possible values, from the completions for Bash.
fn options(facts: &mut BTreeSet<String>) {
    for (command, options) in commands::parse(run("completions bash").text()) {
        for (option, values) in options {
            let fact = format!("accepts {}", format!("{command} {option}").trim_start());
            facts.extend(values.iter().map(|value| format!("{fact} {value}")));
            facts.insert(fact);
        }
    }
}

/// Adds the keys of a JSON value with their types.
fn keys(path: &str, value: &Value, facts: &mut BTreeSet<String>) {
    let kind = match value {
        Value::Null => return,
        Value::Bool(_) => "bool",
        Value::Number(_) => "number",
        Value::String(_) => "string",
        Value::Array(elements) => {
            elements.iter().for_each(|element| keys(&format!("{path}[]"), element, facts));
            "array"
        }
        Value::Object(fields) => {
            for (key, field) in fields {
                // Names of error codes are data.
                let key = if key.starts_with(char::is_uppercase) { "*" } else { key };
                keys(&format!("{path}.{key}"), field, facts);
            }
            "object"
        }
    };
    facts.insert(format!("{path} {kind}"));
}

fn json(facts: &mut BTreeSet<String>) {
    let names = ["java_errors", "java_transactions", "java_classic_group", "java_0_9_unsupported_version"];
    let captures = names.map(|name| format!("samples/captures/{name}.pcap")).join(" ");
    let frames = files(&samples(), "bin")
        .into_iter()
        .map(|file| format!("samples/{} ", file.file_name().unwrap().display()));
    let tables = "api,client,broker,topic,partition,group,transactional-id,producer-id,connection,\
                  profile,ledger,flow";
    for (name, arguments) in [
        ("frames", format!("--format json {}", frames.collect::<String>())),
        ("frames", "--format json --input frames tests/cli/picture.jpg".to_owned()),
        ("frames", "--format json --request --hex 0000000c00120000000000010000abcd".to_owned()),
        ("captures", "--format json --api Heartbeat samples/captures/java_classic_group.pcap".to_owned()),
        ("logs", "--format json samples/payments-0".to_owned()),
        (
            "nodes",
            "--format nodes samples/produce_request_v11.bin samples/list_offsets_request_v5_cut.bin"
                .to_owned(),
        ),
        ("at", "--format json --at GroupId samples/heartbeat_request_v4.hex".to_owned()),
        (
            "diff",
            "diff --format json samples/fetch_request_v17.bin samples/fetch_request_v12_tagged.bin"
                .to_owned(),
        ),
        ("apis", "apis --format json".to_owned()),
        (
            "stats",
            format!("stats --format json --interval 10s --by {} {captures}", tables.replace(',', " --by ")),
        ),
        (
            "stats",
            "stats --format json --by leader,follower \
             tests/kafka/incidents/captures/further/unclean_election.librdkafka.pcap.zst"
                .to_owned(),
        ),
        ("check", format!("check --format json {captures}")),
        ("follow", format!("follow --format json --topic orders {captures}")),
    ] {
        let ran = run(&arguments);
        assert!(ran.status < 2 && !ran.bytes.is_empty(), "{arguments}: {}", ran.errors);
        for value in serde_json::Deserializer::from_slice(&ran.bytes).into_iter() {
            keys(&format!("json {name}"), &value.unwrap(), facts);
        }
    }
}

fn columns(facts: &mut BTreeSet<String>) {
    for table in ["messages", "partitions", "records", "errors"] {
        let export = format!("export samples/captures/java_errors.pcap --tables {table}");
        let csv = run(&format!("{export} --format csv")).ok();
        let names = csv.lines().next().unwrap().split(',').enumerate();
        facts.extend(names.map(|(index, name)| format!("csv {table} {index:02} {name}")));
        for row in run(&format!("{export} --format ndjson")).json_lines() {
            keys(&format!("ndjson {table}"), &row, facts);
        }
        let folder = tempfile::tempdir().unwrap();
        run(&format!("{export} -o {}", folder.path().display())).ok();
        let file =
            files_below(folder.path()).into_iter().find(|file| file.extension() == Some("parquet".as_ref()));
        let reader = SerializedFileReader::new(File::open(file.unwrap()).unwrap()).unwrap();
        for column in reader.metadata().file_metadata().schema_descr().columns() {
            let (path, physical, logical) =
                (column.path().string(), column.physical_type(), column.converted_type());
            facts.insert(format!("parquet {table} {path} {physical} {logical}"));
        }
    }
}

fn statuses(facts: &mut BTreeSet<String>) {
    for arguments in [
        "samples/conversation.bin",
        "samples/list_offsets_request_v5_cut.bin",
        "samples/payments-0",
        "samples/absent.bin",
        "--no-such-option",
        "--requests samples/captures/java_errors.pcap",
        "list samples/captures/java_errors.pcap",
        "list --topic absent samples/captures/java_errors.pcap",
        "list samples/captures/kafkajs_tls.pcap",
        "list tests/cli/cut.pcap",
        "check samples/captures/java_errors.pcap",
        "check --fail-on error samples/captures/java_errors.pcap",
        "diff samples/fetch_request_v17.bin samples/fetch_request_v17.bin",
        "diff samples/fetch_request_v17.bin samples/fetch_request_v12_tagged.bin",
        "encode --hex tests/cli/wrong.json",
    ] {
        facts.insert(format!("status {} {arguments}", run(arguments).status));
    }
}

fn findings(facts: &mut BTreeSet<String>) {
    facts.extend(Kind::all().map(|kind| format!("finding {}", kind.id)));
}

#[test]
fn options_statuses_keys_columns_and_findings_are_still_there() {
    let mut facts = BTreeSet::new();
    [options, json, columns, statuses, findings].iter().for_each(|add| add(&mut facts));
    let lost: Vec<&str> = LISTING.lines().filter(|fact| !facts.contains(*fact)).collect();
    assert!(lost.is_empty() && LISTING.lines().count() > 1000, "{lost:#?}");
    // Only after that check, so that no loss is accepted in passing.
    if std::env::var_os("KDISSECT_RELEASE").is_some() {
        let text: String = facts
            .iter()
            .flat_map(|fact| {
                [
                    fact, "
",
                ]
            })
            .collect();
        fs::write("tests/compatibility/interface.txt", text).unwrap();
    }
}

#[test]
fn lists_keep_their_columns_and_the_keys_of_their_summary() {
    let list =
        |format: &str, file: &str| kdissect(["list", "--format", format]).arg(samples().join(file)).run();
    let header = "number,time,connection,client_id,direction,api,version,correlation_id,size,latency,group,topic,records,error";
    for (format, separator) in [("csv", ","), ("tsv", "\t")] {
        let rows = list(format, "captures/java_errors.pcap").ok();
        assert_eq!(rows.lines().next().unwrap(), header.replace(',', separator));
    }
    let summary = |file: &str| list("json", file).json_lines().remove(0)["summary"].take();
    let known = summary("captures/java_errors.pcap");
    let keys = BTreeSet::from_iter(known.as_object().unwrap().keys().map(String::as_str));
    let released = "apiGuessed compressedMessageSets error groups malformed recordBytes records topics";
    assert!(released.split(' ').all(|key| keys.contains(key)), "{keys:?}");
    assert_eq!(known["apiGuessed"], false);
    assert_eq!(summary("fetch_response_v11_records.bin")["apiGuessed"], true);
}

//! `kdissect export`: the tables have the values of `--format json`, and DuckDB reads them.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use kdissect::query::rows::{ColumnType, Table};
use serde_json::{Value as Json, json};

use crate::common;
use crate::common::capture_files::{Captured, Order, Pcap, pcap};
use crate::common::packets::{Layer, TcpSegment, link_type, wrap};
use crate::common::program::{self, Run};

fn kdissect(arguments: &[&str]) -> String {
    program::kdissect(arguments).run().ok()
}

fn capture(name: &str) -> String {
    let path = common::samples().join("captures").join(name).with_extension("pcap");
    path.to_str().unwrap().to_owned()
}

/// An empty folder for a test.
fn folder(name: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("data_sets").join(name);
    _ = fs::remove_dir_all(&folder);
    folder
}

/// Exports a capture, given by its name or path, to a folder.
fn export(name: &str, folder: &Path, host: &str, more: &[&str]) -> String {
    let to = folder.to_str().unwrap();
    kdissect(&[&["export", &capture(name), "-o", to, "--host-name", host], more].concat())
}

/// The files in a folder and those below it.
pub(super) fn files(folder: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    // A table without rows has no folder.
    for entry in fs::read_dir(folder).into_iter().flatten() {
        let path = entry.unwrap().path();
        if path.is_dir() { found.extend(files(&path)) } else { found.push(path) }
    }
    found.sort();
    found
}

/// The rows of a table that was exported as lines of JSON.
fn rows(folder: &Path, table: &str) -> Vec<Json> {
    let text = |path: &PathBuf| fs::read_to_string(path).unwrap();
    let texts: Vec<String> = files(&folder.join(table)).iter().map(text).collect();
    texts.iter().flat_map(|text| text.lines()).map(|line| serde_json::from_str(line).unwrap()).collect()
}

/// Selects columns of all rows, in any order of the rows.
fn select(rows: &[Json], columns: &[&str]) -> Vec<String> {
    let value = |row: &Json| Json::from_iter(columns.iter().map(|column| row[*column].clone())).to_string();
    let mut values: Vec<String> = rows.iter().map(value).collect();
    values.sort();
    values
}

/// Whether a field has an error code.
fn is_error(name: &str) -> bool {
    name.to_ascii_lowercase().ends_with("errorcode")
}

/// What the tables should have of a message in JSON.
#[derive(Default)]
struct Expected {
    /// Number, path and code.
    errors: Vec<String>,
    /// Number, partition and error code.
    partitions: Vec<String>,
    /// Number, partition, offset, timestamp, key, value, headers and sequence number.
    records: Vec<String>,
}

impl Expected {
    fn add(&mut self, message: &Json) {
        let is_request = message["message"]["direction"] == "request";
        self.value(&message["number"], &message["message"]["body"], String::new(), is_request, &Json::Null);
        for rows in [&mut self.errors, &mut self.partitions, &mut self.records] {
            rows.sort();
        }
    }

    fn value(&mut self, number: &Json, value: &Json, path: String, is_request: bool, partition: &Json) {
        if let Json::Array(elements) = value {
            let is_partitions = path.ends_with("Partitions") || path.ends_with("PartitionIndexes");
            for (index, element) in elements.iter().enumerate() {
                if is_partitions && element.is_number() {
                    self.partitions.push(json!([number, element, null]).to_string());
                }
                self.value(number, element, format!("{path}[{index}]"), is_request, partition);
            }
        }
        let Json::Object(fields) = value else { return };
        let own =
            ["partitionIndex", "partition", "partitionId", "index"].iter().find_map(|name| fields.get(*name));
        if let Some(partition) = own {
            let error = fields.iter().find(|(name, _)| is_error(name)).map(|(_, code)| code);
            self.partitions.push(json!([number, partition, error]).to_string());
        }
        let partition = own.unwrap_or(partition);
        for (name, field) in fields {
            let name = format!("{}{}", name[..1].to_uppercase(), &name[1..]);
            let path = if path.is_empty() { name.clone() } else { format!("{path}.{name}") };
            if is_error(&name) && *field != 0 {
                self.errors.push(json!([number, path, field]).to_string());
            } else if name == "Records" {
                self.batches(number, field, is_request, partition);
            } else {
                self.value(number, field, path, is_request, partition);
            }
        }
    }

    fn batches(&mut self, number: &Json, batches: &Json, is_request: bool, partition: &Json) {
        for batch in batches.as_array().into_iter().flatten() {
            let inner = batch.get("records").or_else(|| batch.get("messages")).and_then(Json::as_array);
            for record in inner.map_or(std::slice::from_ref(batch), Vec::as_slice) {
                let offset = if is_request { &Json::Null } else { &record["offset"] };
                let headers = record.get("headers").cloned().unwrap_or(json!([]));
                let sequence = match batch["baseSequence"].as_i64() {
                    Some(base @ 0..) => base + record["offsetDelta"].as_i64().unwrap(),
                    _ => -1,
                };
                let time = record["timestamp"].as_i64().filter(|time| *time >= 0);
                let time =
                    time.map(|time| kdissect::protocol::codec::dates::nanoseconds(time * 1_000_000).unwrap());
                let time = time.map(|time| format!("{}Z", &time[..time.len() - 4]));
                let (key, value) = (&record["key"], &record["value"]);
                let row = json!([number, partition, offset, time, key, value, headers, sequence]);
                self.records.push(row.to_string());
            }
        }
    }
}

#[test]
#[ignore = "slow"]
fn rows_have_the_values_of_the_messages_in_json() {
    let mut counts = BTreeMap::new();
    for name in
        ["java_errors", "franz_go_codecs", "java_0_10_sasl_tokens", "java_transactions", "java_share_group"]
    {
        let folder = folder(name);
        export(name, &folder, "broker-1", &["--format", "ndjson"]);
        let text = kdissect(&["--format", "json", &capture(name)]);
        let messages: Vec<Json> = text.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
        let found = rows(&folder, "messages");
        assert_eq!(found.len(), messages.len(), "{name}");
        let mut expected = Expected::default();
        for (row, json) in found.iter().zip(&messages) {
            let message = &json["message"];
            let ends = match message["direction"] == "request" {
                true => ["client_address", "client_port", "broker_address", "broker_port"],
                false => ["broker_address", "broker_port", "client_address", "client_port"],
            };
            let [from, from_port, to, to_port] =
                ends.map(|end| row[end].as_str().map_or(row[end].to_string(), str::to_owned));
            let time = row["time"].as_str().unwrap();
            assert!(json["time"].as_str().unwrap().starts_with(&time[..time.len() - 1]), "{name}: {row}");
            let values = [
                (&row["message_number"], &json["number"]),
                (&row["connection"], &json["connection"]),
                (&row["request_number"], &json["answers"]),
                (&row["latency_ns"], &json["latencyNanoseconds"]),
                (&row["missing_bytes"], &json["missing"]),
                (&row["direction"], &message["direction"]),
                (&row["api_key"], &message["apiKey"]),
                (&row["api"], &message["apiName"]),
                (&row["api_version"], &message["apiVersion"]),
                (&row["correlation_id"], &message["correlationId"]),
                (&row["size"], &json!(message["size"].as_i64().unwrap() + 4)),
                (&json!(format!("{from}:{from_port}")), &json["from"]),
                (&json!(format!("{to}:{to_port}")), &json["to"]),
            ];
            for (found, expected) in values {
                assert_eq!(found, expected, "{name}: {row}");
            }
            expected.add(json);
        }
        let errors = select(&rows(&folder, "errors"), &["message_number", "path", "error_code"]);
        assert_eq!(errors, expected.errors, "{name}");
        // Subscriptions and assignments name partitions too, but are bytes in JSON.
        let (in_payloads, partitions): (Vec<Json>, Vec<Json>) = rows(&folder, "partitions")
            .into_iter()
            .partition(|row| ["JoinGroup", "SyncGroup"].iter().any(|api| row["api"] == *api));
        assert!(name != "java_errors" || in_payloads.len() == 4, "{in_payloads:?}");
        let partitions = select(&partitions, &["message_number", "partition", "error_code"]);
        assert_eq!(partitions, expected.partitions, "{name}");
        let columns =
            ["message_number", "partition", "log_offset", "timestamp", "key", "value", "headers", "sequence"];
        let records = rows(&folder, "records");
        assert_eq!(select(&records, &columns), expected.records, "{name}");
        // The tables have the same counts.
        let sum =
            |table: &str| rows(&folder, table).iter().filter_map(|row| row["records"].as_u64()).sum::<u64>();
        assert_eq!([sum("messages"), sum("partitions")], [records.len() as u64; 2], "{name}");
        for (table, count) in
            [("errors", errors.len()), ("partitions", partitions.len()), ("records", records.len())]
        {
            *counts.entry(table).or_insert(0) += count;
        }
    }
    assert!(counts.values().all(|count| *count >= 20), "{counts:?}");
}

#[test]
fn repeated_exports_keep_their_files_and_others_add_to_them() {
    let folder = folder("repeated");
    let report = export("java_errors", &folder, "a/b", &["--tables", "messages,errors"]);
    assert_eq!(report, "messages   142 rows in 1 file\nerrors     13 rows in 1 file\n");
    let first = files(&folder);
    let names: Vec<String> =
        first.iter().map(|file| file.strip_prefix(&folder).unwrap().display().to_string()).collect();
    assert_eq!(names.len(), 4);
    assert!(names[..2].iter().all(|name| name.starts_with("_exports/")), "{names:?}");
    assert!(names[3].starts_with("messages/date=2026-12-01/hour=2/host=a%2Fb/"), "{names:?}");
    assert!(names[2..].iter().all(|name| name.ends_with(".parquet")), "{names:?}");
    export("java_errors", &folder, "a/b", &["--tables", "messages,errors"]);
    assert_eq!(files(&folder), first);
    export("java_codecs", &folder, "a/b", &["--tables", "messages"]);
    assert_eq!(files(&folder.join("messages")).len(), 2);
}

/// A capture with one Produce request: records with quotes, line breaks, commas and bytes that are no text, and a
/// password in the config of a connector.
fn unusual_records() -> PathBuf {
    let record = |key: Json, value: Json| {
        json!({"timestamp": 1_700_000_000_000_i64, "key": key, "value": value,
        "headers": [{"key": "a,\"b\"", "value": {"base64": "/wA="}}, {"key": "a,\"b\"", "value": null}]})
    };
    let values =
        [json!("say \"hi\",\r\nthen go\n"), json!(""), json!(null), json!({"base64": "/wAB"}), json!(" ")];
    let records: Vec<Json> =
        values.iter().rev().zip(&values).map(|(key, value)| record(key.clone(), value.clone())).collect();
    let config = json!({"properties": {"connection.password": "alice-secret"}}).to_string();
    let topic = |name: &str, records: Vec<Json>| json!({"name": name, "partitionData": [{"records": [{"records": records}]}]});
    let topics = [
        topic("orders", records),
        topic("connect-configs", vec![record(json!("connector-a"), json!(config))]),
    ];
    let message = json!({"direction": "request", "apiName": "Produce", "apiVersion": 9, "clientId": "me",
        "body": {"acks": -1, "timeoutMs": 30000, "topicData": topics}});
    let frame = kdissect::Dissector::default().encode(&message.to_string()).unwrap();
    let packet = wrap(&TcpSegment::v4(&frame), &[Layer::Raw, Layer::Ip]);
    let packets = [Captured::whole(1_700_000_000_000_000_000, packet)];
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("data_sets");
    fs::create_dir_all(&folder).unwrap();
    let path = folder.join(format!("unusual_{:?}.pcap", std::thread::current().id()));
    fs::write(&path, pcap(&packets, Order::Little, Pcap::Nanoseconds, link_type(Layer::Raw))).unwrap();
    path
}

#[test]
fn passwords_in_records_are_null_unless_they_are_asked_for() {
    let path = unusual_records();
    let arguments = ["export", path.to_str().unwrap(), "--format", "ndjson", "--tables", "records"];
    let values = |more: &[&str]| -> Vec<Json> {
        let text = kdissect(&[&arguments, more].concat());
        let rows = text.lines().map(|line| serde_json::from_str::<Json>(line).unwrap());
        rows.map(|row| json!([row["topic"], row["key"], row["value"], row["value_size"]])).collect()
    };
    let (hidden, shown) = (values(&[]), values(&["--show-secrets"]));
    assert_eq!(hidden[..5], shown[..5]);
    assert_eq!(shown[0], json!(["orders", " ", "say \"hi\",\r\nthen go\n", 19]));
    assert_eq!(shown[3], json!(["orders", "", {"base64": "/wAB"}, 3]));
    assert_eq!(hidden[5], json!(["connect-configs", null, null, 53]));
    assert!(shown[5][2].as_str().unwrap().contains("alice-secret"));
}

/// Writes a capture with a Produce request for the topic `orders`, and returns its path.
fn produced(name: &str, records: Vec<Json>) -> PathBuf {
    let message = json!({"direction": "request", "apiName": "Produce", "apiVersion": 9, "clientId": "me", "body":
        {"topicData": [{"name": "orders", "partitionData": [{"records": [{"records": records}]}]}]}});
    let frame = kdissect::Dissector::default().encode(&message.to_string()).unwrap();
    let segments = frame.chunks(60_000).enumerate().map(|(index, part)| {
        let sequence = 1 + (index * 60_000) as u32;
        let packet = wrap(&TcpSegment { sequence, ..TcpSegment::v4(part) }, &[Layer::Raw, Layer::Ip]);
        Captured::whole(1_700_000_000_000_000_000, packet)
    });
    let packets: Vec<Captured> = segments.collect();
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("data_sets");
    fs::create_dir_all(&folder).unwrap();
    let path = folder.join(name);
    fs::write(&path, pcap(&packets, Order::Little, Pcap::Nanoseconds, link_type(Layer::Raw))).unwrap();
    path
}

#[test]
#[ignore = "slow"]
fn keys_and_values_are_decoded_if_there_are_schemas() {
    use base64::Engine;
    // In Avro, an array is a count, its elements and a zero, all as zigzag varints.
    let value = |first: u8| {
        let bytes: Vec<u8> =
            [60].into_iter().chain((0..30).map(|more| 2 * (first + more))).chain([0]).collect();
        json!({"base64": base64::engine::general_purpose::STANDARD.encode(bytes)})
    };
    let record = |value: Json| json!({"timestamp": 1, "key": "{\"id\": 7}", "value": value, "headers": []});
    // More nodes than are in memory, so that some are decoded again.
    let mut records: Vec<Json> = (0..9000).map(|number| record(value((number % 30) as u8))).collect();
    records.extend([json!(null), json!("no array")].map(record));
    let path = produced("values.pcap", records);
    let schema = path.with_extension("avsc");
    fs::write(&schema, r#"{"type":"array","items":"int"}"#).unwrap();
    let schema = format!("orders={}", schema.to_str().unwrap());
    let arguments = ["export", path.to_str().unwrap(), "--format", "ndjson", "--tables", "records"];
    let text = kdissect(&[&arguments[..], &["--value-schema", &schema]].concat());
    let rows: Vec<Json> = text.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert_eq!(rows.len(), 9002);
    for (number, row) in rows.iter().enumerate() {
        let first = number % 30;
        let expected: Vec<usize> = (first..first + 30).collect();
        let expected = if number < 9000 { json!(json!(expected).to_string()) } else { Json::Null };
        assert_eq!([&row["key_json"], &row["value_json"]], [&json!("{\"id\": 7}"), &expected], "{number}");
    }
    assert!(!kdissect(&arguments).contains("_json"));
    // All files have the same columns.
    let folder = folder("values");
    let to = folder.to_str().unwrap();
    for capture in [path.to_str().unwrap(), &capture("java_codecs")] {
        kdissect(&["export", capture, "-o", to, "--tables", "records", "--value-schema", &schema]);
    }
    let files: Vec<Vec<u8>> =
        files(&folder.join("records")).iter().map(|file| fs::read(file).unwrap()).collect();
    assert_eq!(files.len(), 2);
    assert!(files.iter().all(|file| file.windows(10).any(|part| part == b"value_json")));
}

#[test]
fn formulas_are_guarded_in_csv_only() {
    let keys = ["=1+1", "@SUM(A1)", "+A1", "-2+3", " =1", "\t1", "-1.5", "a=b"];
    let path =
        produced("formulas.pcap", keys.map(|key| json!({"timestamp": 1, "key": key, "value": "v"})).into());
    let text = |more: &[&str]| {
        kdissect(&[&["export", path.to_str().unwrap(), "--tables", "records", "--format"], more].concat())
    };
    let csv = |more| {
        Vec::from_iter(
            text(more).lines().skip(1).map(|line| line.split(',').nth(21).unwrap().replace('"', "")),
        )
    };
    assert_eq!(csv(&["csv"]), ["'=1+1", "'@SUM(A1)", "'+A1", "'-2+3", "' =1", "'\t1", "-1.5", "a=b"]);
    assert_eq!(csv(&["csv", "--exact-values"]), keys);
    assert!(!text(&["ndjson"]).contains('\''));
}

#[test]
fn records_are_listed_one_per_line_or_exactly_in_a_format() {
    let path = unusual_records();
    let list = |more: &[&str]| program::kdissect(["list"]).arg(&path).args(more).run();
    let text = list(&["--records"]).ok();
    let lines = Vec::from_iter(text.lines());
    assert_eq!(
        lines[3],
        r#"#1 2023-11-14T22:13:20.000Z orders-0 ? "" \xff\0\u{1} a,"b"=\xff\0,a,"b"=NULL (outcome unknown)"#
    );
    assert!(lines.len() == 6 && lines[5].contains("(hidden)") && !text.contains("alice"), "{text}");
    assert_eq!(
        list(&["--topic", "orders", "-f", "%S:%s"]).bytes,
        b"19:say \"hi\",\r\nthen go\n\n0:\n-1:\n3:\xff\0\x01\n1: \n"
    );
    let shown = list(&["--topic", "connect-configs", "--show-secrets", "-f", r"%t %p %o %k %T %c\t100%%\n"]);
    assert_eq!(shown.ok(), "connect-configs 0 -1 connector-a 1700000000000 me\t100%\n");
    let wrong = list(&["-f", "%x"]);
    assert!(wrong.status == 2 && wrong.errors.contains("found %x"), "{wrong:?}");
}

#[test]
fn the_documentation_has_every_column() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/reference/columns.md");
    let text = fs::read_to_string(path).unwrap();
    for table in Table::ALL {
        for column in table.columns(true) {
            let column_type = match column.column_type {
                ColumnType::Bool => "boolean",
                ColumnType::Int32 => "int32",
                ColumnType::Int64 | ColumnType::Counter => "int64",
                ColumnType::Time => "timestamp",
                ColumnType::Text => "string",
                ColumnType::Bytes => "binary",
                ColumnType::Headers => "list",
            };
            let line = format!("| `{}` | {column_type} | {} |", column.name, column.about);
            assert!(text.contains(&line), "{}: missing in docs/reference/columns.md:\n{line}", table.name());
        }
    }
}

#[test]
#[ignore = "needs DuckDB"]
fn duckdb_reads_the_same_rows_from_all_formats() {
    let python = |arguments: &[&str]| Command::new("python3").args(arguments).output();
    let (folder, unusual) = (folder("duckdb"), unusual_records());
    let unusual = unusual.to_str().unwrap();
    for format in ["parquet", "csv", "ndjson"] {
        for (host, name) in
            [("broker-1", "java_errors"), ("broker-2", "librdkafka_codecs"), ("broker 3", unusual)]
        {
            export(name, &folder.join(format), host, &["--format", format, "--exact-values"]);
        }
    }
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let (script, documentation) =
        (root.join("tests/data_sets/check.py"), root.join("docs/reference/columns.md"));
    let paths = [&script, &folder, &documentation].map(|path| path.to_str().unwrap());
    let output = python(&paths).unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

#[test]
#[ignore = "needs DuckDB and pandas"]
fn the_recipes_work_without_times_and_without_errors() {
    let folder = folder("pandas");
    let segment = "samples/payments-0/00000000000000000004.log";
    for (input, name) in [
        (segment, "segment"),
        ("samples/end_txn_request_v4.bin", "healthy"),
        (segment, "mixed"),
        (&capture("java_errors"), "mixed"),
    ] {
        kdissect(&["export", input, "-o", folder.join(name).to_str().unwrap(), "--host-name", "broker-1"]);
    }
    let mut python = Command::new("python3");
    python.arg("tests/data_sets/check_pandas.py").arg(&folder).arg("docs/reference/columns.md").run().ok();
}

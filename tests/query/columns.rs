//! Any name or path is a column.

use serde_json::json;

use super::{ERRORS, run};
use crate::common::conversation::{frame, produce};
use crate::common::program::{Run, kdissect};

#[test]
#[ignore = "slow"]
fn several_values_are_joined_or_an_array() {
    let request = produce(1, -1, &["a", "b,c"]);
    let printed =
        |format| run(&["list", "--fields", "api,acks,partition,value,latency", "--format", format], &request);
    assert_eq!(printed("csv").text(), "api,acks,partition,value,latency\nProduce,-1,\"0,1\",\"a,b,c\",\n");
    assert_eq!(printed("tsv").text(), "api\tacks\tpartition\tvalue\tlatency\nProduce\t-1\t0,1\ta,b,c\t\n");
    let expected =
        json!({"api": "Produce", "acks": -1, "partition": [0, 1], "value": ["a", "b,c"], "latency": null});
    assert_eq!(printed("json").json(), expected);
    assert!(printed("text").errors.contains("no value was found for latency"));

    let of_records =
        run(&["list", "--records", "--fields", "partition,value,acks", "--format", "json"], &request);
    let expected = [
        json!({"partition": 0, "value": "a", "acks": -1}),
        json!({"partition": 1, "value": "b,c", "acks": -1}),
    ];
    assert_eq!(of_records.json_lines(), expected);
    assert_eq!(
        run(&["list", "--columns", "acks", "--format", "json"], &request).json()["columns"],
        json!({"acks": -1})
    );
    assert_eq!(run(&["list", "--format", "json"], &request).json().get("columns"), None);
}

#[test]
fn a_truncated_value_is_no_tombstone() {
    let request = produce(1, -1, &["a value that is cut"]);
    let cut = &request[..request.len() - 10];
    let record = run(&["list", "--records", "--format", "json"], cut).json();
    assert!(!record["value"].is_null() && !record["value_size"].is_null(), "{record}");
    assert_eq!(run(&["list", "-f", "%S %s"], cut).text(), "19 a value that \n");
    assert_eq!(run(&["list", "--records", "--format", "json", "--where", "value is null"], cut).text(), "");
}

#[test]
fn text_from_the_input_stays_text() {
    let request = produce(1, 1, &["=1+1", "a\tb\n\u{1b}[2J", "-5"]);
    let printed =
        |format| run(&["list", "--records", "--fields", "value", "--format", format], &request).ok();
    assert_eq!(printed("csv"), "value\n'=1+1\n\"a\tb\n\u{1b}[2J\"\n-5\n");
    assert_eq!(printed("tsv"), "value\n'=1+1\na\\tb\\n\\u{1b}[2J\n-5\n");
    assert_eq!(printed("text"), "value\n=1+1\na\\tb\\n\\u{1b}[2J\n-5\n");
}

#[test]
fn secrets_are_neither_printed_nor_counted_unless_they_are_asked_for() {
    let shown =
        kdissect(["list", ERRORS, "--fields", "authBytes", "--show-secrets", "--api", "SaslAuthenticate"])
            .run()
            .ok();
    let (_, password) = shown.lines().find_map(|line| line.rsplit_once("\\0")).unwrap();
    let names = "authBytes,authBytes.token.passwd,request.authBytes";
    for format in ["text", "csv", "tsv", "json"] {
        let hidden = kdissect(["list", ERRORS, "--fields", names, "--sort", "authBytes", "--format", format])
            .run()
            .ok();
        assert!(hidden.contains("hidden") && !hidden.contains(password), "{hidden}");
    }
    let counted = kdissect(["stats", ERRORS, "--by", names]).run().ok();
    assert!(counted.contains("(hidden, ") && !counted.contains(password), "{counted}");
    let compared = format!("authBytes.token.passwd == '{password}'");
    assert_eq!(
        kdissect(["list", ERRORS, "--show-secrets", "--format", "json", "--where", &compared]).run().text(),
        ""
    );
}

#[test]
#[ignore = "slow"]
fn the_name_of_a_column_means_that_column_in_each_table() {
    let count = |table: &str, expression: &str| {
        let arguments = [
            "export",
            ERRORS,
            "--format",
            "ndjson",
            "--matching-rows",
            "--tables",
            table,
            "--where",
            expression,
        ];
        kdissect(arguments).run().json_lines()
    };
    for table in ["messages", "partitions", "records", "errors"] {
        let all = count(table, "number > 0");
        let last = all.last().unwrap().as_object().unwrap();
        // These mean something else in another table, or in none.
        let own = [
            "error",
            "error_code",
            "records",
            "log_offset",
            "topic",
            "partition",
            "path",
            "is_refused",
            "sequence",
        ];
        for (name, value) in last.iter().filter(|(name, _)| own.contains(&name.as_str())) {
            let expected = Vec::from_iter(
                all.iter().filter(|row| row[name] == *value).map(|row| &row["message_number"]),
            );
            let found = count(table, &format!("{name} == {value}"));
            assert_eq!(
                Vec::from_iter(found.iter().map(|row| &row["message_number"])),
                expected,
                "{table}: {name} == {value}"
            );
        }
    }
}

#[test]
fn json_has_the_names_of_topic_ids_and_encode_ignores_them() {
    let message = kdissect([ERRORS, "--message", "32", "--format", "json"]).run().json()["message"].take();
    assert_eq!(message["topicNames"], json!({"eaQsvaI_QlKO85lAd83EIw": "countries"}));
    let raw = kdissect([ERRORS, "--message", "32", "--format", "raw"]).run().bytes;
    assert_eq!(run(&["encode"], message.to_string().as_bytes()).bytes, raw);
    let by_name = frame("request", "Metadata", 1, json!({"topics": [{"name": "orders"}]}));
    assert_eq!(run(&["--format", "json"], &by_name).json().get("topicNames"), None);
}

#[test]
fn the_documentation_has_the_vocabulary() {
    let (path, table) = ("docs/reference/names.md", kdissect::query::expression::vocabulary::markdown());
    let text = std::fs::read_to_string(path).unwrap();
    let start = text.find("| Name | Also | Value |").unwrap();
    let end = start + text[start..].find("\n\n").unwrap() + 1;
    if std::env::var("TRYCMD").is_ok_and(|value| value == "overwrite") {
        return std::fs::write(path, [&text[..start], &table, &text[end..]].concat()).unwrap();
    }
    assert_eq!(text[start..end], table, "run this test with TRYCMD=overwrite");
}

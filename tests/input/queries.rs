//! Expressions for `--where` select the messages that have the same values in JSON.

use std::fs::File;
use std::path::PathBuf;

use kdissect::capture::{KeptSummaries, Message, PacketReader, Session, Settings, Sink, TopicNames};
use kdissect::protocol::tree::Limits;
use kdissect::query::Filter;
use kdissect::query::expression::Query;
use serde_json::Value as Json;

use crate::common;
use crate::common::program::kdissect;
use crate::common::sweep::{Sweep, sweep_tests};

fn capture(name: &str) -> PathBuf {
    common::samples().join("captures").join(name).with_extension("pcap")
}

fn shown(name: &str, arguments: &[&str]) -> String {
    String::from_utf8(kdissect(arguments).arg(capture(name)).output().unwrap().stdout).unwrap()
}

/// Returns the messages of a capture as `--format json` has them. Responses get the client id of their request.
fn messages(name: &str) -> Vec<Json> {
    let lines = shown(name, &["--format", "json"]);
    let mut messages: Vec<Json> = lines.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    for index in 0..messages.len() {
        if let Some(request) = messages[index]["answers"].as_u64() {
            let client_id = messages[request as usize - 1]["message"]["clientId"].clone();
            messages[index]["message"]["clientId"] = client_id;
        }
    }
    messages
}

/// The numbers of the messages that each filter selects.
struct Selected<'f> {
    filters: &'f [Filter],
    numbers: Vec<Vec<u64>>,
}

impl Sink for Selected<'_> {
    fn message(&mut self, message: &mut Message<'_>, names: &TopicNames) -> std::io::Result<()> {
        for (filter, numbers) in self.filters.iter().zip(&mut self.numbers) {
            if filter.wants(&filter.row(message, common::rows::context(names))) {
                numbers.push(message.number);
            }
        }
        Ok(())
    }
}

fn selected(name: &str, filters: &[Filter], nodes: usize) -> Vec<Vec<u64>> {
    let limits = Limits { records: false, nodes, ..Limits::default() };
    let settings = Settings { limits, kept_summaries: KeptSummaries::All, ..Settings::default() };
    let mut session = Session::new(common::catalogue(), settings);
    let mut selected = Selected { filters, numbers: vec![Vec::new(); filters.len()] };
    let mut packets = PacketReader::new(File::open(capture(name)).unwrap());
    while let Some(packet) = packets.next_packet() {
        session.packet(&packet.unwrap(), &mut selected);
    }
    session.finish(&mut selected);
    selected.numbers
}

fn filter(expression: &str) -> Filter {
    let query = Query::parse(expression, common::catalogue());
    Filter { query: Some(query.unwrap_or_else(|error| panic!("{expression}: {error}"))), ..Filter::default() }
}

/// Returns the values at a path in the body of a message. Arrays are passed through.
fn values<'m>(message: &'m Json, path: &str) -> Vec<&'m Json> {
    let each = |value: &'m Json| match value {
        Json::Array(elements) => elements.iter().collect(),
        value => vec![value],
    };
    path.split('.').fold(vec![&message["message"]["body"]], |values, name| {
        values.into_iter().filter_map(|value| value.get(name)).flat_map(each).collect()
    })
}

fn any(message: &Json, paths: &[&str], is_it: impl Fn(&Json) -> bool) -> bool {
    paths.iter().flat_map(|path| values(message, path)).any(is_it)
}

/// The error codes of partitions, by the names of their arrays.
const PARTITION_ERRORS: [&str; 7] = [
    "responses.partitionResponses.errorCode",
    "responses.partitions.errorCode",
    "topics.partitions.errorCode",
    "groups.topics.partitions.errorCode",
    "markers.topics.partitions.errorCode",
    "resultsByTransaction.topicResults.resultsByPartition.partitionErrorCode",
    "resultsByTopicV3AndBelow.resultsByPartition.partitionErrorCode",
];

/// The error codes in a body, at any depth.
fn error_codes(value: &Json) -> Vec<i64> {
    match value {
        Json::Array(elements) => elements.iter().flat_map(error_codes).collect(),
        Json::Object(fields) => {
            let own = fields.iter().filter(|(name, _)| name.ends_with("rrorCode"));
            let own = own.filter_map(|(_, code)| code.as_i64());
            own.chain(fields.values().flat_map(error_codes)).collect()
        }
        _ => Vec::new(),
    }
}

fn client_id(message: &Json) -> &str {
    message["message"]["clientId"].as_str().unwrap_or_default()
}

fn size(message: &Json) -> u64 {
    message["message"]["size"].as_u64().unwrap() + 4
}

fn is(message: &Json, name: &str, value: impl Into<Json>) -> bool {
    message["message"][name] == value.into()
}

type IsSelected = fn(&Json) -> bool;

const EXPRESSIONS: &[(&str, IsSelected)] = &[
    (
        r#"api == Produce && topics.partitions.errorCode != 0 && size > 60 && !(client_id ~ "admin.*")"#,
        |message| {
            is(message, "apiName", "Produce")
                && any(message, &PARTITION_ERRORS[..1], |code| *code != 0)
                && size(message) > 60
                && !client_id(message).contains("admin")
        },
    ),
    ("latency > 20ms", |message| message["latencyNanoseconds"].as_u64() > Some(20_000_000)),
    ("error == UNKNOWN_TOPIC_OR_PARTITION || error == 1", |message| {
        error_codes(&message["message"]["body"]).iter().any(|code| [1, 3].contains(code))
    }),
    ("error", |message| error_codes(&message["message"]["body"]).iter().any(|code| *code != 0)),
    ("any(topics.partitions.errorCode != 0)", |message| any(message, &PARTITION_ERRORS, |code| *code != 0)),
    ("all(topics.partitions.errorCode == NONE)", |message| {
        any(message, &PARTITION_ERRORS, |_| true) && !any(message, &PARTITION_ERRORS, |code| *code != 0)
    }),
    ("request and acks in (0, 1)", |message| any(message, &["acks"], |acks| *acks == 0 || *acks == 1)),
    (r#"responses.name in ("orders", "payments")"#, |message| {
        let is_wanted = |name: &Json| *name == "orders" || *name == "payments";
        let is_its_id = |id: &Json| is_wanted(&message["message"]["topicNames"][id.as_str().unwrap()]);
        any(message, &["responses.name", "responses.topic"], is_wanted)
            || any(message, &["responses.topicId"], is_its_id)
    }),
    ("topics[1].partitions[0].partitionIndex >= 0", |message| {
        let mut all = values(message, "markers").into_iter().chain([&message["message"]["body"]]);
        all.any(|one| {
            one["topics"][1]["partitions"][0]["partitionIndex"].as_i64().is_some_and(|index| index >= 0)
        })
    }),
    ("response && throttleTimeMs == 0s && version >= 12", |message| {
        is(message, "direction", "response")
            && any(message, &["throttleTimeMs"], |time| *time == 0)
            && message["message"]["apiVersion"].as_i64() >= Some(12)
    }),
    ("topics.partitions.records.compression != none", |message| {
        let codecs = "topicData.partitionData.records.attributes.compression";
        let fetched = "responses.partitions.records.attributes.compression";
        any(message, &[codecs, fetched], |codec| *codec != "none")
    }),
    ("request && !(connection == 1 or correlation_id < 5) && time >= 2026-01-01T00:00:00Z", |message| {
        is(message, "direction", "request")
            && message["connection"] != 1
            && message["message"]["correlationId"].as_i64() >= Some(5)
    }),
    ("transactionalId != null", |message| {
        let paths: [&[&str]; 4] = [
            &["transactionalId"],
            &["v3AndBelowTransactionalId"],
            &["transactions", "transactionalId"],
            &["resultsByTransaction", "transactionalId"],
        ];
        paths.iter().any(|path| any(message, path, |id| !id.is_null()))
    }),
    (r#"clientSoftwareName == "apache-kafka-java""#, |message| {
        any(message, &["clientSoftwareName"], |name| *name == "apache-kafka-java")
    }),
];

#[test]
#[ignore = "slow"]
fn expressions_select_the_messages_with_these_values() {
    let filters: Vec<Filter> = EXPRESSIONS.iter().map(|(text, _)| filter(text)).collect();
    let mut counts = vec![0; EXPRESSIONS.len()];
    for name in ["java_errors", "franz_go_codecs", "java_transactions"] {
        let messages = messages(name);
        let found = selected(name, &filters, Limits::default().nodes);
        for (index, (text, is_selected)) in EXPRESSIONS.iter().enumerate() {
            let expected = messages.iter().filter(|message| is_selected(message));
            let expected: Vec<u64> = expected.map(|message| message["number"].as_u64().unwrap()).collect();
            assert_eq!(found[index], expected, "{name}: {text}");
            assert!(expected.len() < messages.len(), "{name}: {text} selects everything");
            counts[index] += expected.len();
        }
        // If not all nodes are in memory, the message is decoded again.
        assert_eq!(selected(name, &filters, 12), found, "{name} in sections");
    }
    for (count, (text, _)) in counts.iter().zip(EXPRESSIONS) {
        assert!(*count > 0, "{text} selects nothing");
    }
}

#[test]
fn messages_have_only_the_records_that_match() {
    let whole = messages("java_codecs");
    let found = |message: &Json| -> Vec<Json> {
        let records = values(message, "responses.partitions.records.records").into_iter();
        records.filter(|record| record["value"].to_string().contains("FR")).cloned().collect()
    };
    let condition = ["--where", "record.value.country == 'FR' && response"];
    let lines = shown("java_codecs", &[&["--format", "json"], &condition[..]].concat());
    let mut count = 0;
    for line in lines.lines() {
        let message: Json = serde_json::from_str(line).unwrap();
        let records = values(&message, "responses.partitions.records.records");
        let expected = found(&whole[message["number"].as_u64().unwrap() as usize - 1]);
        assert!(!expected.is_empty() && records.into_iter().eq(&expected), "{line}");
        assert!(message["message"]["notes"].to_string().contains("--where"), "{line}");
        count += expected.len();
    }
    assert_eq!(count, whole.iter().map(|message| found(message).len()).sum::<usize>());
    // HTML has each line twice, for browsers with and without scripts.
    for (form, times) in [(["--view", "tree"], 1), (["--format", "markdown"], 1), (["--format", "html"], 2)] {
        let text = shown("java_codecs", &[form, condition].concat());
        let omissions = text.matches("bytes (-").count();
        // Each batch has others before and after those that match. Markdown escapes the second hyphen.
        assert_eq!(omissions, times * 2 * lines.lines().count(), "{form:?}");
    }
    let tree = shown("java_codecs", &[&["--view", "tree"], &condition[..]].concat());
    assert_eq!(tree.matches("+-- Record[").count(), count);
}

/// The parts of random expressions.
const WORDS: &[&str] = &[
    "api",
    "size",
    "latency",
    "error",
    "topics",
    ".",
    "partitions",
    "errorCode",
    "[0]",
    "[",
    "]",
    "(",
    ")",
    "!",
    "&&",
    "||",
    "and",
    "or",
    "not",
    "any(",
    "all(",
    "in",
    "==",
    "!=",
    "<",
    "<=",
    "~",
    ",",
    "1",
    "-1",
    "1.5MB",
    "100ms",
    "9999999999999999999999",
    "1e999GB",
    "2026-12-01T10:00:00Z",
    "'a'",
    "\"(\"",
    "'",
    "\\",
    "null",
    "true",
    "Produce",
    "é",
    "\0",
    "records",
    "name",
    " ",
];

fn random_expressions_do_not_panic(sweep: &Sweep) {
    let mut random = sweep.generator();
    let mut filters = Vec::new();
    for _ in sweep.of(0..400) {
        let mut text = random.choice(EXPRESSIONS).unwrap().0.to_owned();
        if random.bool() {
            text = format!("!({text}) || {}", random.choice(EXPRESSIONS).unwrap().0);
        }
        // The expressions are ASCII, but what is inserted may not be.
        for _ in 0..random.usize(0..4) {
            let at = random.usize(0..=text.len());
            let end = (at + random.usize(0..4)).min(text.len());
            if text.is_char_boundary(at) && text.is_char_boundary(end) {
                text.replace_range(at..end, random.choice(WORDS).unwrap());
            }
        }
        match Query::parse(&text, common::catalogue()) {
            Ok(query) => filters.push(Filter { query: Some(query), ..Filter::default() }),
            Err(error) => {
                assert!(text.get(error.place.clone()).is_some(), "{text}: {error:?}");
                assert!(error.column(&text) <= text.chars().count() + 1, "{text}: {error:?}");
            }
        }
    }
    assert!(!filters.is_empty());
    filters.truncate(sweep.of(0..50).len());
    selected("java_errors", &filters, 30);
}
sweep_tests!(random_expressions_do_not_panic);

#[test]
fn exports_have_only_the_records_that_match() {
    let condition = ["--where", "record.key == 'order-1'"];
    let options = [&["export", "--format", "csv", "--tables", "records"], &condition[..]].concat();
    let (rows, all) = (shown("java_admin", &options), shown("java_admin", &options[..5]));
    let has = |rows: &str, key: &str| rows.lines().any(|row| row.split(',').any(|cell| cell == key));
    assert!(has(&rows, "order-1") && !has(&rows, "order-0"), "{rows}");
    assert!(has(&all, "order-1") && has(&all, "order-0"), "{all}");
}

#[test]
fn names_in_quotes_can_have_any_characters() {
    let list = |condition: &str| shown("java_codecs", &["list", "--where", condition]);
    let expected = list("record.headers.source == 'web'");
    assert!(expected.lines().count() > 10, "{expected}");
    assert_eq!(list("record.headers.\"source\" == 'web'"), expected);
    assert_eq!(list("record.\"headers\".'source' == 'web'"), expected);
    assert_eq!(list("record.headers.\"x.source\" == 'web'").lines().count(), 1);
}

#[test]
fn a_message_without_all_of_its_records_cannot_be_encoded() {
    let sample = common::samples().join("clients/java_produce_gzip.bin");
    let run = |options: &[&str]| {
        let json = kdissect(options).arg(&sample).output().unwrap();
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), json.stdout).unwrap();
        kdissect(["encode"]).arg(file.path()).output().unwrap()
    };
    assert!(run(&["--format", "json"]).status.success());
    let output = run(&["--format", "json", "--where", "record.key == 'order-1002'"]);
    let error = String::from_utf8(output.stderr).unwrap();
    assert!(error.contains("records that do not match --where are omitted"), "{error}");
    assert!(output.stdout.is_empty() && !output.status.success());
}

#[test]
fn frames_have_no_filters_of_packets() {
    let run = |options: &[&str]| {
        let sample = common::samples().join("conversation.bin");
        kdissect(options).arg(sample).output().unwrap()
    };
    assert!(run(&["--where", "api == Fetch"]).status.success());
    for options in [["--host", ":9092"], ["--slower-than", "1s"], ["--connection", "9"]] {
        let output = run(&options);
        let error = String::from_utf8(output.stderr).unwrap();
        let expected = format!("kdissect: {} is for packet captures, and the input has none\n", options[0]);
        assert_eq!((error, output.status.code()), (expected, Some(2)));
    }
}

//! Whatever the tree shows can be asked for. The expected answers come from `--format nodes` alone.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use kdissect::protocol::encode::frame::{HeaderValues, assemble};
use kdissect::protocol::encode::{realistic, sample};
use kdissect::protocol::schema::spelling::bare;
use kdissect::protocol::schema::{Api, Direction};
use kdissect::query::expression::{Query, Row, vocabulary};
use kdissect::{MessageRef, Reader, Sink, TopicNames};
use serde_json::Value;

use super::{listed, numbers, run};
use crate::common::conversation::Conversation;
use crate::common::program::{Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};
use crate::common::{self, catalogue};

/// The same exchanges as a capture and as frames.
#[derive(Default)]
struct Traffic {
    capture: Conversation,
    frames: Vec<u8>,
    exchanges: u16,
}

impl Traffic {
    fn add(&mut self, mut request: Vec<u8>, mut response: Vec<u8>) {
        self.exchanges += 1;
        let (port, id) = (40_000 + self.exchanges, i32::from(self.exchanges).to_be_bytes());
        request[8..12].copy_from_slice(&id);
        response[4..8].copy_from_slice(&id);
        self.capture.connect(port);
        request.chunks(60_000).for_each(|part| self.capture.send(port, part));
        response.chunks(60_000).for_each(|part| self.capture.answer(port, part));
        self.frames.extend([request, response].concat());
    }

    fn add_realistic(&mut self, key: i16, version: i16) {
        let frame = |direction| realistic::frame(catalogue(), direction, key, version, 0).unwrap().unwrap();
        self.add(frame(Direction::Request), frame(Direction::Response));
    }

    fn add_random(&mut self, key: i16, version: i16, random: &mut fastrand::Rng) {
        let mut frame = |direction| {
            let (header, layout) = catalogue().message_layout(direction, key, version).unwrap();
            assemble(header, layout, &HeaderValues::new(0, "kiln"), &sample::random(layout, random)).unwrap()
        };
        let request = frame(Direction::Request);
        self.add(request, frame(Direction::Response));
    }

    /// Every version of some APIs, after a Metadata response that names the topic ids.
    fn realistic(apis: &[&Api]) -> Traffic {
        let mut traffic = Traffic::default();
        // A request for all topics. The realistic one has their names, which no id can match before the response.
        let request = b"\0\0\0\x0f\0\x03\0\x0c\0\0\0\0\0\0\0\0\0\0\0".to_vec();
        traffic.add(request, realistic::frame(catalogue(), Direction::Response, 3, 12, 0).unwrap().unwrap());
        for api in apis {
            api.versions.iter().for_each(|version| traffic.add_realistic(api.key, version));
        }
        traffic
    }
}

/// A value in the tree of a message.
struct Shown {
    message: u64,
    path: String,
    kind: String,
    value: Value,
    meaning: Option<String>,
}

impl Shown {
    /// The value as an expression has it.
    fn literal(&self) -> String {
        let quoted = |bytes: &[u8]| {
            format!("\"{}\"", String::from_iter(bytes.iter().map(|byte| format!("\\x{byte:02x}"))))
        };
        match &self.value {
            Value::String(text) if self.kind.contains("bytes") => quoted(&STANDARD.decode(text).unwrap()),
            Value::String(text) => quoted(text.as_bytes()),
            other => other.to_string(),
        }
    }

    /// The value as a column has it in JSON.
    fn as_cell(&self) -> Value {
        match &self.value {
            Value::String(text) if self.kind.contains("bytes") => {
                match String::from_utf8(STANDARD.decode(text).unwrap()) {
                    Ok(text) => text.into(),
                    Err(_) => serde_json::json!({"base64": text}),
                }
            }
            other => other.clone(),
        }
    }

    fn any_element(&self) -> String {
        let names = self.path.split('.').map(|part| part.split('[').next().unwrap());
        Vec::from_iter(names).join(".")
    }

    fn name(&self) -> String {
        self.any_element().rsplit('.').next().unwrap().to_owned()
    }

    /// Whether it stands in for a field that its message lacks: it is further down, or Kafka has renamed it.
    fn stands_in_for(&self, path: &str) -> bool {
        let own = self.any_element();
        own.ends_with(&format!(".{path}")) || own == format!("{path}Legacy")
    }

    fn is(&self, value: &Value) -> bool {
        self.value == *value || self.meaning.as_deref().is_some_and(|meaning| value == meaning)
    }
}

/// The values in the bodies of messages. Lengths, tags, secrets and the metrics of clients are not values.
fn shown_values(capture: &[u8]) -> Vec<Shown> {
    let nodes = run(&["--format", "nodes"], capture).json_lines();
    let text = |node: &Value, key: &str| node[key].as_str().unwrap_or_default().to_owned();
    let is_value = |node: &&Value| {
        let (name, path, kind) = (text(node, "name"), text(node, "path"), text(node, "type"));
        let is_plain = match node.get("value") {
            // Such as "NaN".
            Some(Value::String(_)) => kind != "float64",
            Some(value) => !value.is_object(),
            None => false,
        };
        is_plain
            && !["frame", "rpc header"].contains(&&*text(node, "region"))
            && ![
                "length",
                "messageSize",
                "present",
                "tagged_fields",
                "count",
                "tag",
                "size",
                "undecoded",
                "trailing",
            ]
            .contains(&&*name)
            && !path.starts_with("Metrics")
            && !path.contains("Header.")
            && !path.contains("tagged_fields")
    };
    let shown = |node: &Value| Shown {
        message: node["message"].as_u64().unwrap(),
        path: text(node, "path"),
        kind: text(node, "type"),
        value: node["value"].clone(),
        meaning: node["meaning"].as_str().map(str::to_owned),
    };
    nodes.iter().filter(is_value).map(shown).collect()
}

/// The numbers of the messages that each query selects.
struct Selected {
    queries: Vec<Query>,
    numbers: Vec<BTreeSet<u64>>,
}

impl Sink for Selected {
    fn message(&mut self, message: &mut MessageRef<'_>, names: &TopicNames) -> io::Result<()> {
        let row = Row::of(message, common::rows::context(names));
        for (query, numbers) in self.queries.iter().zip(&mut self.numbers) {
            if query.matches(&row) {
                numbers.insert(message.number);
            }
        }
        Ok(())
    }
}

fn selected(expressions: &[String], capture: &[u8]) -> Vec<BTreeSet<u64>> {
    let parse =
        |text: &String| Query::parse(text, catalogue()).unwrap_or_else(|error| panic!("{text}: {error}"));
    let mut sink = Selected {
        queries: expressions.iter().map(parse).collect(),
        numbers: vec![BTreeSet::new(); expressions.len()],
    };
    let reader = Reader::with_catalogue(catalogue()).keep_summaries(kdissect::capture::KeptSummaries::All);
    _ = reader.read_bytes("capture", capture, &mut sink).unwrap();
    sink.numbers
}

/// Whether a path has one of the names that also stand for other fields, in every API.
fn has_alias(path: &str) -> bool {
    let words = ["topics", "topic", "partitions", "name", "index", "errorcode", "clientid"];
    path != "ErrorCode" && path.to_lowercase().split(['.', '[']).any(|part| words.contains(&part))
}

sweep_tests!(
    #[ignore = "takes seconds"]
    each_value_selects_the_messages_that_have_it_and_is_printed,
    one_in = 48,
    thinned_by = 3
);
fn each_value_selects_the_messages_that_have_it_and_is_printed(sweep: &Sweep) {
    let mut random = sweep.generator();
    for api in sweep.of(catalogue().apis()) {
        let mut traffic = Traffic::default();
        for version in api.versions.iter() {
            traffic.add_realistic(api.key, version);
            traffic.add_random(api.key, version, &mut random);
        }
        let capture = traffic.capture.file();
        let mut values = shown_values(&capture);
        values.extend(omitted_defaults(api, &values));
        check_conditions(api, &values, &capture);
        check_columns(&values, &capture);
        check_names(api, &values, &capture);
    }
}

/// The values that a tree lacks, but queries have: those of a Fetch request since v15 without its `ReplicaState`.
fn omitted_defaults(api: &Api, values: &[Shown]) -> Vec<Shown> {
    let mut defaults = Vec::new();
    let versions =
        (0..).zip(api.versions.iter()).filter(|(_, version)| api.name == "Fetch" && *version >= 15);
    // Each version has two exchanges.
    for message in versions.flat_map(|(place, _)| [4 * place + 1, 4 * place + 3]) {
        if values.iter().any(|shown| shown.message == message && shown.path.starts_with("ReplicaState.")) {
            continue;
        }
        for (name, kind) in [("ReplicaId", "int32"), ("ReplicaEpoch", "int64")] {
            let path = format!("ReplicaState.{name}");
            defaults.push(Shown { message, path, kind: kind.to_owned(), value: (-1).into(), meaning: None });
        }
    }
    defaults
}

fn check_conditions(api: &Api, values: &[Shown], capture: &[u8]) {
    let mut expected: BTreeMap<(String, String), (&Shown, BTreeSet<u64>)> = BTreeMap::new();
    // An expression has at most 10,000 bytes.
    for shown in values.iter().filter(|shown| shown.literal().len() < 9000) {
        for path in [shown.path.clone(), shown.any_element()] {
            expected
                .entry((path, shown.literal()))
                .or_insert((shown, BTreeSet::new()))
                .1
                .insert(shown.message);
        }
    }
    let expressions = Vec::from_iter(
        expected.keys().map(|(path, value)| format!("api == {} && {path} == {value}", api.key)),
    );
    let all = expected.iter().zip(selected(&expressions, capture)).zip(&expressions);
    for ((((path, _), (shown, with_value)), mut selected), expression) in all {
        // Only a message without the field may match by another one.
        selected.retain(|number| {
            let own = || values.iter().filter(|other| other.message == *number);
            let field = shown.any_element();
            with_value.contains(number)
                || own().any(|other| other.any_element() == field)
                || !own().any(|other| other.stands_in_for(&field) && other.is(&shown.value))
        });
        // Without an index, a name is any element. The tree has none for the only batch of a field either.
        let has_any_batch = path.contains("RecordBatch.") || path.contains("Message.");
        if !has_alias(path) && !has_any_batch {
            assert_eq!(selected, *with_value, "{expression}");
            continue;
        }
        assert!(selected.is_superset(with_value), "{expression}: {selected:?} lacks some of {with_value:?}");
        for number in selected.difference(with_value) {
            // A response has the topics of its request.
            let is_in_exchange = |other: &&Shown| other.message.div_ceil(2) == number.div_ceil(2);
            assert!(
                values.iter().filter(is_in_exchange).any(|other| other.is(&shown.value)),
                "{expression}: {number}"
            );
        }
    }
}

/// The name of a field finds its message without a path, unless it is a property or a shallower field has it too.
fn check_names(api: &Api, values: &[Shown], capture: &[u8]) {
    let properties = BTreeSet::from_iter(vocabulary::names().chain(["topics", "partitions"]).map(bare));
    let nodes = run(&["--format", "nodes"], capture).json_lines();
    let depth = |path: &str| path.split('.').count();
    // Each version has two exchanges. An empty array in one of them hides the fields of its elements.
    let layout_of = |message: u64| ((message - 1) / 4, message % 2);
    let mut embedded = BTreeSet::new();
    let mut least_depths = BTreeMap::new();
    for node in &nodes {
        let (Some(message), Some(path), Some(kind)) =
            (node["message"].as_u64(), node["path"].as_str(), node["type"].as_str())
        else {
            continue;
        };
        if kind.contains("bytes") || kind.contains("records") {
            embedded.insert((message, path));
        }

        let name = path.rsplit('.').next().unwrap().split('[').next().unwrap();
        let least = least_depths.entry((layout_of(message), name.to_owned())).or_insert(usize::MAX);
        *least = depth(path).min(*least);
    }
    // An omitted default has no node.
    for shown in values {
        least_depths.entry((layout_of(shown.message), shown.name())).or_insert(depth(&shown.path));
    }
    let mut expected = BTreeMap::<String, Vec<&Shown>>::new();
    for shown in values.iter().filter(|shown| shown.literal().len() < 9000) {
        let is_embedded = shown
            .path
            .match_indices('.')
            .any(|(end, _)| embedded.contains(&(shown.message, &shown.path[..end])));
        if !is_embedded
            && !properties.contains(&bare(&shown.name()))
            && depth(&shown.path) == least_depths[&(layout_of(shown.message), shown.name())]
        {
            expected
                .entry(format!("api == {} && {} == {}", api.key, shown.name(), shown.literal()))
                .or_default()
                .push(shown);
        }
    }
    assert!(!expected.is_empty());
    let found = selected(&Vec::from_iter(expected.keys().cloned()), capture);
    for ((expression, with_value), selected) in expected.iter().zip(found) {
        for shown in with_value {
            assert!(
                selected.contains(&shown.message),
                "{expression} misses {} in {}",
                shown.path,
                shown.message
            );
        }
        for number in selected {
            let has_it = |other: &Shown| other.message == number && other.is(&with_value[0].value);
            assert!(has_alias(&with_value[0].name()) || values.iter().any(has_it), "{expression}: {number}");
        }
    }
}

fn check_columns(values: &[Shown], capture: &[u8]) {
    // Arrays, structures and batches can be null, but are no columns.
    let paths =
        BTreeSet::from_iter(values.iter().filter(|shown| !shown.value.is_null()).map(Shown::any_element));
    let fields = Vec::from_iter(paths.iter().map(String::as_str).chain(["number"])).join(",");
    let ran = run(&["list", "--format", "json", "--fields", &fields], capture);
    assert!(ran.status < 2, "{}", ran.errors);
    for row in ran.json_lines() {
        let own = Vec::from_iter(values.iter().filter(|shown| row["number"] == shown.message));
        // The same name can be a value in one message, and have fields in another.
        let has_fields =
            |path: &str| own.iter().any(|shown| shown.any_element().starts_with(&format!("{path}.")));
        for path in paths.iter().filter(|path| !has_fields(path)) {
            let at_path = own.iter().filter(|shown| shown.any_element() == *path);
            let mut expected = Vec::from_iter(at_path.map(|shown| shown.as_cell()));
            let lacks_field = expected.is_empty();
            let mut printed = row[path].as_array().cloned().unwrap_or_else(|| vec![row[path].clone()]);
            [&mut expected, &mut printed]
                .into_iter()
                .for_each(|values| values.retain(|value| !value.is_null()));
            printed.retain(|value| value.get("hidden").is_none() && value != "(structure)");
            if lacks_field {
                printed.retain(|value| {
                    !own.iter().any(|shown| shown.stands_in_for(path) && shown.as_cell() == *value)
                });
            }
            if has_alias(path) {
                assert!(
                    expected.iter().all(|value| value == "" || printed.contains(value)),
                    "{path} in {}",
                    row["number"]
                );
            } else {
                // Floats without a JSON number, and strings that are not UTF-8, have no plain value in the tree.
                printed.retain(|value| {
                    expected.contains(value) || !value.is_object() && !is_special_float(value)
                });
                assert_eq!(printed, expected, "{path} in {}", row["number"]);
            }
        }
    }
}

fn is_special_float(value: &Value) -> bool {
    ["NaN", "Infinity", "-Infinity"].iter().any(|text| value == text)
}

sweep_tests!(each_alias_of_topics_partitions_and_errors_selects_the_same_messages, one_in = 8);
fn each_alias_of_topics_partitions_and_errors_selects_the_same_messages(sweep: &Sweep) {
    let capture = Traffic::realistic(&sweep.of(catalogue().apis())).capture.file();
    let values = shown_values(&capture);
    let with = |is_it: &dyn Fn(&Shown) -> bool| {
        BTreeSet::from_iter(values.iter().filter(|shown| is_it(shown)).map(|shown| shown.message))
    };
    let check = |names: &[&str], value: &str, expected: BTreeSet<u64>| {
        let expressions = Vec::from_iter(names.iter().map(|name| format!("{name} == {value}")));
        for (selected, expression) in selected(&expressions, &capture).iter().zip(&expressions) {
            let wrong = selected.symmetric_difference(&expected);
            let paths = |number: &u64| {
                Vec::from_iter(
                    values.iter().filter(|shown| shown.message == *number).map(|shown| &shown.path),
                )
            };
            assert!(
                selected == &expected,
                "{expression}: {:?}",
                Vec::from_iter(wrong.map(|number| (number, paths(number))))
            );
        }
    };
    for topic in ["orders", "payments", "order"] {
        // The resources in ListConfigResources v0 are subscriptions to metrics.
        let has_type =
            |message| values.iter().any(|other| other.message == message && other.name() == "ResourceType");
        let is_other = |shown: &Shown| {
            shown.path.contains("Record[")
                || shown.path.starts_with("ConfigResources") && !has_type(shown.message)
        };
        let mut expected = with(&|shown| shown.is(&topic.into()) && !is_other(shown));
        // A response has the topics of its request.
        expected.extend(Vec::from_iter(expected.iter().map(|number| number.next_multiple_of(2))));
        assert_eq!(expected.is_empty(), topic == "order");
        check(&["topic", "topics.name", "kafka.topic_name"], &format!("'{topic}'"), expected.clone());
        if let Some(id) = values.iter().find(|shown| shown.kind == "uuid" && shown.is(&topic.into())) {
            check(&["topic", "topics.name"], &id.value.to_string(), expected);
        }
    }
    for number in [0, 1, 2, 77] {
        let is_partition = |shown: &Shown| {
            let name = shown.name();
            ["Partition", "PartitionIndex", "PartitionId", "Index", "PartitionIndexes"].contains(&&*name)
                || name.ends_with("Partitions") && shown.path.ends_with(']')
        };
        let expected = with(&|shown| is_partition(shown) && shown.value == number);
        check(&["partition", "topics.partitions.index", "kafka.partition_id"], &number.to_string(), expected);
    }
    check(
        &["error", "kafka.error_code"],
        "0",
        with(&|shown| shown.name().ends_with("ErrorCode") && shown.value == 0),
    );
}

/// Expressions about all that frames have too.
const EXPRESSIONS: [&str; 16] = [
    "topic == 'orders'",
    "topics.name == 'payments' && response",
    "topics.partitions.index == 1",
    "group is null",
    "group ~ 'ful'",
    "records > 0",
    "record_bytes > 0 && request",
    "client_id != '' && request",
    "number > 9 && size_field > 90",
    "request_number < 12",
    "record.key ~ 'A-104'",
    "batch.compression == none",
    "response && request.acks == all",
    "request && response.throttleTimeMs == 0",
    "unanswered",
    "text ~ 'payments' && !error",
];

sweep_tests!(
    #[ignore = "takes seconds"]
    all_commands_agree_on_a_capture_and_on_frames,
    one_in = 6
);
fn all_commands_agree_on_a_capture_and_on_frames(sweep: &Sweep) {
    let mut traffic = Traffic::default();
    // The names of the topic ids come last.
    for (key, version) in [(0, 9), (0, 13), (1, 11), (1, 17), (8, 9), (9, 8), (11, 9), (12, 4), (3, 12)] {
        traffic.add_realistic(key, version);
    }
    let last = realistic::frame(catalogue(), Direction::Request, 12, 4, 0).unwrap().unwrap();
    traffic.capture.send(40_001, &last);
    traffic.frames.extend(last);
    let folder = tempfile::tempdir().unwrap();
    let files =
        [("traffic.pcap", traffic.capture.file()), ("traffic.bin", traffic.frames)].map(|(name, bytes)| {
            std::fs::write(folder.path().join(name), bytes).unwrap();
            folder.path().join(name)
        });
    for expression in sweep.of(EXPRESSIONS) {
        let ask =
            |arguments: &[&str], file| kdissect(arguments).args(["--where", expression]).arg(file).run();
        let expected = numbers(&ask(&["list", "--format", "json"], &files[0]).json_lines(), "number");
        assert!((1..19).contains(&expected.len()), "{expression}: {expected:?}");
        for file in &files {
            let mut in_trees = numbers(&ask(&["--format", "nodes"], file).json_lines(), "message");
            in_trees.dedup();
            assert_eq!(in_trees, expected, "trees of {file:?}: {expression}");
            assert_eq!(
                numbers(&ask(&["list", "--format", "json"], file).json_lines(), "number"),
                expected,
                "{expression}"
            );
            let exported = ask(&["export", "--format", "ndjson"], file).json_lines();
            assert_eq!(numbers(&exported, "message_number"), expected, "export of {file:?}: {expression}");
            let apis = ask(&["stats", "--by", "api", "--format", "json"], file).json()["apis"].take();
            let apis = apis.as_array().unwrap();
            let counted: u64 = ["requests", "responses"].iter().flat_map(|key| numbers(apis, key)).sum();
            assert_eq!(counted, expected.len() as u64, "stats of {file:?}: {expression}");
        }
    }
    let topics = kdissect(["list", "--fields", "topic"]).arg(&files[0]).run();
    assert!(
        !topics.errors.contains("by their id") && topics.text().lines().all(|line| line.len() < 22),
        "{topics:?}"
    );
    // A pipe cannot be searched for names first, and says so.
    let capture = traffic.capture.file();
    assert!(listed("topic == 'orders'", &capture).len() < 14);
    let notes = run(&["list", "--where", "topic == 'orders'"], &capture).errors;
    assert!(notes.contains("earlier messages have only the id of topic \"orders\""), "{notes}");
}

#[test]
fn a_pipe_says_if_a_topic_id_was_named_too_late() {
    let path = "samples/captures/java_codecs.pcap";
    let capture = std::fs::read(path).unwrap();
    for filter in ["--topic=_XIMJNe_THCB3Am23E14Lg", "--where=topic == '_XIMJNe_THCB3Am23E14Lg'"] {
        let of_file = kdissect(["list", filter, path]).run();
        let of_pipe = run(&["list", filter], &capture);
        assert!(of_pipe.text().lines().count() < of_file.text().lines().count());
        assert!(of_pipe.errors.contains("earlier messages have only the name of topic"), "{of_pipe:?}");
        assert!(!of_file.errors.contains("earlier messages"), "{of_file:?}");
        let of_other_api = run(&["list", filter, "--api=Produce"], &capture);
        assert!(!of_other_api.errors.contains("earlier messages"), "{of_other_api:?}");
    }
}

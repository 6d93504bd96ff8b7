//! A file names its topics from the first message on, and is read no further than a question needs.

use std::io;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use fastrand::Rng;
use kdissect::capture::{NeededNames, Needs, Reach};
use kdissect::query::Filter;
use kdissect::{CaptureInput, MessageRef, Reader, Sink, TopicNames};
use serde_json::json;

use super::production::{TOPICS, Traffic, id_of, in_file};
use super::run;
use crate::common::program::{Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};
use crate::common::{catalogue, files_below, seed};

fn has_id(text: &str) -> bool {
    TOPICS.iter().any(|topic| text.contains(&id_of(topic)))
}

sweep_tests!(
    #[ignore = "takes seconds"]
    no_command_gives_a_topic_as_an_id_that_the_file_names,
    one_in = 8
);
fn no_command_gives_a_topic_as_an_id_that_the_file_names(sweep: &Sweep) {
    for round in sweep.of(0..8) {
        let traffic = Traffic::random(&mut Rng::with_seed(seed() + round));
        for bytes in [traffic.talk.file(), traffic.frames] {
            let file = in_file(&bytes);
            for command in [
                "list",
                "list --format json --responses",
                "list --fields request.topic,response.topics.name --responses",
                "list --partitions --errors",
                "list --records",
                "export --format csv --tables records",
                "export --format csv --tables errors",
                "stats --by topic",
            ] {
                let ran = kdissect(command.split(' ')).arg(file.path()).run();
                assert!(ran.text().contains("orders") && !has_id(ran.text()), "{command}: {}", ran.text());
                assert!(ran.status == 0 && !ran.errors.contains("by their id"), "{command}: {}", ran.errors);
            }
        }
    }
}

/// Produce requests by id before the names.
fn named_last() -> Traffic {
    let mut traffic = Traffic::new();
    traffic.produce(13, &TOPICS, &mut Rng::with_seed(seed()));
    traffic.metadata(&TOPICS);
    traffic
}

#[test]
fn a_tree_has_the_name_and_a_pipe_says_that_it_came_too_late() {
    let capture = named_last().talk.file();
    let file = in_file(&capture);
    let tree = kdissect(["--message", "1", "--format", "json"]).arg(file.path()).run().json();
    assert_eq!(tree["message"]["topicNames"][id_of("stock")], "stock");
    for command in ["list", "list --partitions", "export --format csv --tables records"] {
        let ran = run(&Vec::from_iter(command.split(' ')), &capture);
        assert!(
            has_id(ran.text()) && ran.errors.contains("some topics (4) are shown by their id"),
            "{ran:?}"
        );
    }
    assert_eq!(run(&["list", "--fields", "number"], &capture).errors, "");
}

#[test]
fn an_export_with_names_replaces_one_with_ids() {
    let capture = named_last().talk.file();
    let file = in_file(&capture);
    for options in ["", "--matching-rows --where partition!=1"] {
        let folder = tempfile::tempdir().unwrap();
        let export = || {
            let mut command = kdissect(format!("export --format csv {options} -o").split_whitespace());
            command.arg(folder.path());
            command
        };
        let rows = || {
            let tables = files_below(folder.path()).into_iter();
            let tables = tables.filter(|file| file.extension().is_some_and(|extension| extension == "csv"));
            String::from_iter(tables.map(|file| std::fs::read_to_string(file).unwrap()))
        };
        export().arg("-").run_with(&capture).ok();
        let with_ids = rows();
        export().arg("--replace").arg(file.path()).run().ok();
        assert!(has_id(&with_ids) && !has_id(&rows()), "{options}");
        assert_eq!(rows().lines().count(), with_ids.lines().count(), "{options}");
    }
}

/// Keeps the topics of the selected messages, as a list does.
#[derive(Default)]
struct Topics(Vec<String>);

impl Sink for Topics {
    fn message(&mut self, message: &mut MessageRef<'_>, _: &TopicNames) -> io::Result<()> {
        self.0.extend(message.summary.topics.iter().cloned());
        Ok(())
    }

    fn needs(&self) -> Needs {
        Needs { names: Some(NeededNames::of_rows(Reach::Near)), stops_early: true, ..Needs::default() }
    }
}

/// The bytes that all readings have taken. Only one test may use it.
static BYTES_READ: AtomicUsize = AtomicUsize::new(0);

struct Counted(Box<dyn io::Read + Send>);

impl io::Read for Counted {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.read(buffer).inspect(|len| _ = BYTES_READ.fetch_add(*len, Relaxed))
    }
}

#[test]
fn a_file_is_read_only_as_far_as_a_question_needs() {
    let mut random = Rng::with_seed(seed());
    let mut traffic = Traffic::new();
    let pad = |traffic: &mut Traffic| {
        let long = "x".repeat(30_000);
        for _ in 0..100 {
            traffic.exchange("Heartbeat", 0, json!({"groupId": long}), json!({}));
        }
    };
    // Messages 1 to 6: a name that looks like an id, and an id that was named before.
    traffic.produce(9, &[TOPICS[3]], &mut random);
    traffic.metadata(&["orders"]);
    traffic.produce(13, &["orders"], &mut random);
    // Messages 7 to 10: ids that are named after one and two thirds of the file.
    traffic.produce(13, &["stock"], &mut random);
    traffic.produce(13, &["pay.roll-2"], &mut random);
    for named in [&["stock"][..], &["pay.roll-2"], &[]] {
        pad(&mut traffic);
        traffic.metadata(named);
    }
    let capture = traffic.talk.file();
    // The topics, and the thirds of the file that were read.
    let ask = |filter: Filter| {
        BYTES_READ.store(0, Relaxed);
        let input =
            CaptureInput::from_bytes("capture", capture.clone()).wrap(|bytes, _| Box::new(Counted(bytes)));
        let mut topics = Topics::default();
        let reader = Reader::with_catalogue(catalogue()).without_records().threads(false).filter(&filter);
        reader.read(vec![input], &mut topics).unwrap();
        topics.0.dedup();
        (topics.0.join(" "), BYTES_READ.load(Relaxed) * 3 / capture.len())
    };
    let messages = |numbers| Filter { numbers: vec![numbers], ..Filter::default() };
    assert_eq!(ask(messages(1..=6)), ("orders-state-changelog orders".to_owned(), 0));
    assert_eq!(ask(messages(7..=7)), ("stock".to_owned(), 1));
    assert_eq!(ask(messages(7..=10)), ("stock pay.roll-2".to_owned(), 2));
    assert_eq!(ask(Filter { apis: vec![12], ..Filter::default() }), (String::new(), 3));
}

#[test]
fn the_schema_of_a_topic_applies_before_its_id_is_named() {
    let file = in_file(&named_last().talk.file());
    let folder = tempfile::tempdir().unwrap();
    let schema = folder.path().join("stock.avsc");
    let fields = json!([{"name": "onShelf", "type": "int"}]);
    std::fs::write(&schema, json!({"type": "record", "name": "Stock", "fields": fields}).to_string())
        .unwrap();
    let decoded = |topic: &str| {
        let option = format!("--value-schema={topic}={}", schema.display());
        kdissect(["--message", "1", "--view", "tree", &option])
            .arg(file.path())
            .run()
            .ok()
            .contains("onShelf")
    };
    assert_eq!(["stock", "other"].map(decoded), [true, false]);
}

//! `--grep` finds a text wherever a message has it, and marks it.

use std::fs;

use fastrand::Rng;
use kdissect::capture::{DetachedMessage, Identity, Summary, TopicNames};
use kdissect::protocol::compression::Codec;
use kdissect::protocol::decode::records::DecodedRecord;
use kdissect::protocol::decode::{Decoder, Frame};
use kdissect::protocol::encode::record_values::{self, Batch, Header, Record};
use kdissect::protocol::encode::records::encode;
use kdissect::protocol::schema::Direction;
use kdissect::protocol::tree::{Limits, Tree};
use kdissect::query::expression::{Query, Row, Search};

use crate::common::batches::{batch, produce_body};
use crate::common::program::{Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};
use crate::common::{self, catalogue};

const CODECS: &str = "samples/captures/java_codecs.pcap";
const ERRORS: &str = "samples/captures/java_errors.pcap";

fn record(number: usize, [key, value, name, header]: [Vec<u8>; 4]) -> Record {
    Record {
        attributes: 0,
        timestamp_delta: 0,
        offset_delta: number as i32,
        key: Some(key),
        value: Some(value),
        headers: vec![Header { key: name, value: Some(header) }],
    }
}

/// A Produce request (v3) with one batch.
fn request(records: Vec<Record>, attributes: i16) -> Vec<u8> {
    let mut bytes = Vec::new();
    encode(&record_values::RecordsEntry::Batch(Batch { attributes, ..batch(records) }), &mut bytes).unwrap();
    let content = [&b"\0\0\0\x03\0\0\0\x07\xff\xff"[..], &produce_body(&bytes)].concat();
    [&(content.len() as u32).to_be_bytes(), &content[..]].concat()
}

/// Whether a request matches, and the offsets of its records that are shown.
fn grep(text: &str, request: &[u8], limits: Limits) -> (bool, Vec<i64>) {
    let query = Query::parse(&Search::expression(text), catalogue()).unwrap();
    let (mut decoder, mut tree) = (Decoder::new(catalogue()), Tree::new());
    let frame = Frame { bytes: request, sized: true };
    decoder.limits = limits;
    let heading = decoder.request(frame, &mut tree);
    let facts = DetachedMessage::without_connection(heading, Summary::default(), request.len() as u64);
    let (message, names) = (facts.attach(&Identity::Request, frame, &mut tree), TopicNames::default());
    let row = Row::of(&message, common::rows::context(&names));
    let matches = query.matches(&row);
    assert_eq!(query.search().unwrap().in_message(&row).is_some(), matches, "{text}");
    query.keep_shown_records(common::rows::context(&names), &mut tree, request, Direction::Request);
    let shown = DecodedRecord::within(&tree, tree.data(request), 0..tree.nodes.len());
    (matches, shown.map(|record| record.offset().unwrap()).collect())
}

#[test]
#[ignore = "slow"]
fn any_text_is_found_in_the_one_record_that_has_it() {
    let mut random = Rng::with_seed(common::seed());
    let letters = Vec::from_iter("abÄé日 \"'\\.*+?()[]{}|^$#&-~%_\n".chars());
    for round in 0..60 {
        // The filler has no `Q`.
        let text =
            String::from_iter((0..random.usize(1..8)).map(|_| letters[random.usize(..letters.len())])) + "Q";
        let (chosen, part) = (random.usize(..20), round % 4);
        let records = (0..20).map(|number| {
            let mut filler = || Vec::from_iter((0..random.usize(..120)).map(|_| random.u8(..b'Q')));
            let mut parts = [filler(), filler(), b"name".to_vec(), filler()];
            if number == chosen {
                let at = random.usize(..=parts[part].len());
                parts[part].splice(at..at, text.bytes());
            }
            record(number, parts)
        });
        let codec = Codec::ALL.get(round % 5).map_or(0, |codec| codec.number() as i16);
        let request = request(records.collect(), codec);
        for typed in [text.to_lowercase(), text.to_uppercase()] {
            assert_eq!(grep(&typed, &request, Limits::default()), (true, vec![chosen as i64]), "{typed:?}");
        }
        // Without records in memory, and in sections.
        for limits in
            [Limits { records: false, ..Limits::default() }, Limits { nodes: 60, ..Limits::default() }]
        {
            assert!(grep(&text, &request, limits).0, "{text:?}");
            assert!(!grep(&format!("{text}Q"), &request, limits).0, "{text:?}");
        }
    }
}

#[test]
fn fields_match_by_their_values_and_not_by_their_names_or_lengths() {
    // The length of the value is 0x82 0x01, and that of the key is `A`.
    let request = request(vec![record(0, [vec![b'k'; 33], vec![b'v'; 65], Vec::new(), Vec::new()])], 0);
    for (text, expected) in [
        ("ORDERS", true),
        ("30000", true),
        ("kk", true),
        ("Bk", false),
        ("kv", false),
        ("Timeout", false),
        ("65", false),
    ] {
        assert_eq!(grep(text, &request, Limits::default()).0, expected, "{text}");
    }
}

fn numbers(arguments: &[&str]) -> Vec<u64> {
    let lines = kdissect(["list", "--format", "json"]).args(arguments).run().json_lines();
    lines.iter().map(|line| line["number"].as_u64().unwrap()).collect()
}

#[test]
#[ignore = "slow"]
fn it_is_short_for_an_expression_and_combines_like_other_filters() {
    for (grep, expression) in [
        (&["--grep", "too_large"][..], "error == MESSAGE_TOO_LARGE"),
        (&["--grep", "too_large"], "text matches 'too_large'"),
        (
            &["--grep", "too_large", "--grep", "illegal_gen"],
            "error in (MESSAGE_TOO_LARGE, ILLEGAL_GENERATION)",
        ),
        // These have only the id of their topic.
        (&["--grep", "countrie", "--where", "api == Produce"], "api == Produce && topic == 'countries'"),
        (&["--grep", "countrie", "--api", "Produce v13"], "api == Produce && topic == 'countries'"),
    ] {
        let found = numbers(&[grep, &[ERRORS]].concat());
        assert!(!found.is_empty(), "{grep:?}");
        assert_eq!(found, numbers(&["--where", expression, ERRORS]), "{grep:?}");
    }
    let none = kdissect(["list", "--grep", "-no such text", ERRORS]).run();
    assert!(none.status == 0 && none.errors.contains("no message matches"), "{none:?}");
    assert!(kdissect(["--where", "all(text ~ 'a')", ERRORS]).run().errors.contains("all(…) does not apply"));
}

#[test]
fn lists_of_records_have_those_with_the_text() {
    for (input, text) in [(CODECS, "order-1002"), ("samples/orders-0", "customer-1")] {
        let lines = |filter: &[&str]| kdissect(["list", "--records", input]).args(filter).run().ok();
        let all = lines(&[]);
        let expected = Vec::from_iter(all.lines().filter(|line| line.contains(text)));
        assert!((1..all.lines().count()).contains(&expected.len()), "{all}");
        assert_eq!(Vec::from_iter(lines(&["--grep", text]).lines()), expected);
    }
}

#[test]
fn records_that_lack_the_text_are_not_called_missing() {
    let export = |filter: [&str; 2]| {
        kdissect(["export", "--format", "csv", "--tables", "records", "--whole-messages", CODECS])
            .args(filter)
            .run()
            .errors
    };
    let rejected = export(["--grep", "orders"]);
    assert!(
        rejected.contains("have records (40), but no single one") && !rejected.contains("have no"),
        "{rejected}"
    );
    assert!(export(["--api", "Metadata"]).contains("have no records"));
}

#[test]
fn log_files_are_searched_for_the_values_that_they_show() {
    const PAYMENTS: &str = "samples/payments-0";
    const SEGMENT: &str = "samples/payments-0/00000000000000000004.log";
    let run =
        |command: &[&str], text: &str, input: &str| kdissect(command).args(["--grep", text, input]).run();
    let offsets = |text: &str| {
        let listed = run(&["list"], text, PAYMENTS);
        Vec::from_iter(listed.text().lines().map(|line| line.split(' ').nth(3).unwrap().to_owned()))
    };
    assert_eq!(offsets("ABORT"), ["4", "13", "18", "24", "27"]);
    // Neither is the base value of its batch.
    assert_eq!(offsets("1717203600001"), ["9", "10"]);
    assert!(offsets("21").contains(&"21".to_owned()) && !offsets("21").contains(&"22".to_owned()));

    // The base sequence of a marker is only in the header of its batch.
    let mut segment = fs::read(SEGMENT).unwrap();
    segment.truncate(78);
    let piped =
        |command: &[&str], text: &str| kdissect(command).args(["--grep", text, "-"]).run_with(&segment);
    assert!(piped(&[], "-1").text().contains("baseSequence"));
    assert!(!piped(&[], "-2").text().contains("baseSequence"));
    assert!(piped(&["list"], "-1").text().contains("ABORT"));
    assert!(!piped(&["list"], "-2").text().contains("ABORT"));

    assert!(run(&[], "north", PAYMENTS).errors.contains("without records"));
    assert!(!run(&[], "north", SEGMENT).errors.contains("without records"));
}

#[test]
fn an_error_names_the_option_that_was_typed() {
    let errors = |filter: &[&str]| kdissect(["list", CODECS]).args(filter).run().errors;
    assert!(errors(&["--grep", &"x".repeat(100_000)]).contains("--grep: the search is too long"));
    assert!(errors(&["--grep", "x", "--where", "size >"]).contains("--where, column"));
}

#[test]
fn the_name_of_a_topic_id_is_marked() {
    let list =
        |text| kdissect(["list", "--color", "always", "--api", "Produce", "--grep", text, CODECS]).run();
    assert!(list("orders").text().contains("topic = "));
    assert!(!list("order-1002").text().contains("topic = "));
}

/// The marked texts of an output.
fn marks(arguments: &[&str], input: &[u8]) -> Vec<String> {
    let shown = kdissect(arguments).args(["--color", "always", "-"]).run_with(input).ok();
    let marked = shown.split("48;5;220;1m").skip(1);
    marked.map(|rest| rest.split('\x1b').next().unwrap().to_owned()).collect()
}

fn a_match_is_marked_even_where_a_value_is_cut(sweep: &Sweep) {
    let long = format!("{}Needle{}", "x".repeat(200), "y".repeat(200)).into_bytes();
    for value in [b"a Needle".to_vec(), long, b"\0\xffNeedle\x1b[31m".to_vec()] {
        let request = request(vec![record(0, [b"key".to_vec(), value, Vec::new(), Vec::new()])], 1);
        for view in sweep.of([
            &[][..],
            &["--view", "annotated"],
            &["--fields", "value"],
            &["list"],
            &["list", "--records"],
        ]) {
            assert_eq!(marks(&[view, &["--grep", "needle"]].concat(), &request), ["Needle"], "{view:?}");
            assert!(marks(&[view, &["--where", "!(text contains 'thread')"]].concat(), &request).is_empty());
            let piped = |filter: &[&str]| kdissect(view).args(filter).arg("-").run_with(&request).ok();
            assert_eq!(piped(&["--grep", "needle"]), piped(&[]), "{view:?}");
        }
    }
    // Neither the size of a value nor its hex digits are marked.
    let request =
        request(vec![record(0, [b"h68 bytes".to_vec(), b"68".to_vec(), Vec::new(), Vec::new()])], 0);
    assert_eq!(marks(&["--grep", "68", "--grep", "bytes"], &request), ["68", "bytes", "68"]);
    let segment = fs::read("samples/orders-0/00000000000000000000.log").unwrap();
    assert_eq!(marks(&["--grep", "customer-9"], &segment), ["customer-9"]);
}
sweep_tests!(a_match_is_marked_even_where_a_value_is_cut, one_in = 8);

#[test]
fn the_type_of_a_metadata_record_is_found_as_it_is_listed() {
    let list = |options: &[&str]| {
        kdissect(["list", "--records", "tests/kafka/recorded/__cluster_metadata-0"]).args(options).run().ok()
    };
    let all = list(&[]);
    let topics = Vec::from_iter(all.lines().filter(|line| line.contains("TopicRecord{")));
    assert!(!topics.is_empty() && topics.len() < all.lines().count(), "{all}");
    assert_eq!(Vec::from_iter(list(&["--grep", "TopicRecord"]).lines()), topics);
}

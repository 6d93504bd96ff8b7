//! Conditions apply to each row, an empty or wider result says why, and aborted records are marked.

use std::fs;
use std::process::Stdio;

use fastrand::Rng;
use kdissect::protocol::encode::record_values::{Batch, Record, RecordsEntry};
use kdissect::protocol::encode::records::encode;
use serde_json::{Value as Json, json};

use crate::common::batches::batch;
use crate::common::capture_files::{Captured, Order, Pcap, pcap};
use crate::common::packets::{Layer, TcpSegment, link_type, wrap};
use crate::common::program::{Ran, Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};
use crate::common::{files_below, seed};

const ERRORS: &str = "samples/captures/java_errors.pcap";
const GZIP: i16 = 0x01;
const TRANSACTIONAL: i16 = 0x10;
const CONTROL: i16 = 0x30;
const ABORT: &[u8] = b"\0\0\0\0";
const COMMIT: &[u8] = b"\0\0\0\x01";

fn encoded(base_offset: i64, producer_id: i64, attributes: i16, keys: &[&[u8]]) -> Vec<u8> {
    let record = |(key, offset_delta): (&&[u8], i32)| Record {
        offset_delta,
        key: Some(key.to_vec()),
        value: Some(if attributes == CONTROL { vec![0; 6] } else { b"text".to_vec() }),
        ..Record::default()
    };
    let records = keys.iter().zip(0..).map(record).collect();
    let mut bytes = Vec::new();
    encode(
        &RecordsEntry::Batch(Batch { base_offset, producer_id, attributes, ..batch(records) }),
        &mut bytes,
    )
    .unwrap();
    bytes
}

fn sized(bytes: &[u8]) -> Vec<u8> {
    [&(bytes.len() as u32).to_be_bytes(), bytes].concat()
}

fn array(elements: &[Vec<u8>]) -> Vec<u8> {
    [(elements.len() as u32).to_be_bytes().to_vec(), elements.concat()].concat()
}

/// A partition of a Fetch v4 response. `aborted` has producer ids and first offsets.
fn partition(index: i32, error: i16, aborted: &[[i64; 2]], records: &[u8]) -> Vec<u8> {
    let aborted = array(&Vec::from_iter(aborted.iter().map(|pair| pair.map(i64::to_be_bytes).concat())));
    let end = i64::MAX.to_be_bytes();
    [&index.to_be_bytes()[..], &error.to_be_bytes(), &end, &end, &aborted, &sized(records)].concat()
}

fn topic(name: &str, partitions: &[Vec<u8>]) -> Vec<u8> {
    [&(name.len() as u16).to_be_bytes(), name.as_bytes(), &array(partitions)].concat()
}

/// A capture with a Fetch v4 exchange for each list of topics.
fn fetches(responses: &[Vec<Vec<u8>>]) -> Vec<u8> {
    let (mut packets, mut sent) = (Vec::new(), [0; 2]);
    let client = TcpSegment::v4(&[]);
    let ends = [client.source, client.destination];
    for (topics, id) in responses.iter().zip(0_u32..) {
        let request = [&b"\0\x01\0\x04"[..], &id.to_be_bytes(), b"\0\x04shop", &[0xff; 4], &[0; 17]].concat();
        let response = [&id.to_be_bytes()[..], &[0; 4], &array(topics)].concat();
        for (side, frame) in [request, response].iter().enumerate() {
            for payload in sized(frame).chunks(60_000) {
                let segment = TcpSegment {
                    source: ends[side],
                    destination: ends[1 - side],
                    sequence: sent[side],
                    acknowledgment: Some(sent[1 - side]),
                    ..TcpSegment::v4(payload)
                };
                sent[side] += payload.len() as u32;
                let time = 1_700_000_000_000_000_000 + 1000 * packets.len() as i64;
                packets.push(Captured::whole(time, wrap(&segment, &[Layer::Raw, Layer::Ip])));
            }
        }
    }
    pcap(&packets, Order::Little, Pcap::Microseconds, link_type(Layer::Raw))
}

fn run(arguments: &str, capture: &[u8]) -> Ran {
    kdissect(arguments.split(' ')).arg("-").run_with(capture)
}

/// A capture, and what is true for each of its records, in the order of their offsets.
fn random_records(random: &mut Rng) -> (Vec<u8>, Vec<Json>) {
    let mut facts = Vec::new();
    let responses = [2, 4, 6].map(|number| {
        let topics = random.choose_multiple(["orders", "payroll", "stock"], 2).into_iter().map(|name| {
            let partitions = random.choose_multiple(0..3, 2).into_iter().map(|index| {
                let (error, mut records) = (random.i16(0..2), Vec::new());
                for _ in 0..2 {
                    let (producer, codec) = (random.i64(1..4), random.i16(0..=GZIP));
                    let keys = [(); 2].map(|()| random.char('a'..='c').to_string());
                    records.extend(encoded(facts.len() as i64, producer, codec, &keys.each_ref().map(String::as_bytes)));
                    facts.extend(keys.map(|key| json!({
                        "number": number, "topic": name, "topics.name": name, "partition": index, "error": error,
                        "topics.partitions.errorCode": error, "topics.partitions.records.producerId": producer,
                        "compression": codec, "record.key": key, "throttleTimeMs": 0,
                    })));
                }
                partition(index, error, &[], &records)
            });
            topic(name, &Vec::from_iter(partitions))
        });
        Vec::from_iter(topics)
    });
    (fetches(&responses), facts)
}

/// An expression, and whether it is true for each record.
fn expression(random: &mut Rng, facts: &[Json], depth: u32) -> (String, Vec<bool>) {
    if depth == 0 {
        let record = random.choice(facts).unwrap();
        let ((name, value), is_equal) = (random.choice(record.as_object().unwrap()).unwrap(), random.bool());
        let text = format!("{name}{}{value}", if is_equal { "==" } else { "!=" });
        return (text, facts.iter().map(|other| (other[name] == *value) == is_equal).collect());
    }
    let [(left, of_left), (right, of_right)] =
        [depth - 1, random.u32(..depth)].map(|depth| expression(random, facts, depth));
    let both = of_left.into_iter().zip(of_right);
    match random.u8(..3) {
        0 => (format!("!({left})"), both.map(|(left, _)| !left).collect()),
        1 => (format!("({left}||{right})"), both.map(|(left, right)| left || right).collect()),
        _ => (format!("{left}&&{right}"), both.map(|(left, right)| left && right).collect()),
    }
}

fn the_rows_are_those_for_which_the_expression_is_true(sweep: &Sweep) {
    let mut random = Rng::with_seed(seed());
    let mut selective = 0;
    let tried = sweep.of(0..60);
    for round in 0..60 {
        let (capture, facts) = random_records(&mut random);
        let (text, truths) = expression(&mut random, &facts, round % 4);
        let offsets = Vec::from_iter((0..facts.len()).filter(|offset| truths[*offset]));
        selective += usize::from((1..facts.len()).contains(&offsets.len()));
        if !tried.contains(&round) {
            continue;
        }
        let listed = run(&format!("list -f %o --where {text}"), &capture);
        assert_eq!(
            listed.errors.contains(" matches: "),
            offsets.is_empty() && !listed.errors.contains("have no records"),
            "{text}: {}",
            listed.errors
        );
        assert_eq!(
            Vec::from_iter(listed.ok().lines().map(|line| line.parse::<usize>().unwrap())),
            offsets,
            "{text}"
        );
        // A partition matches if one of its four records does.
        let mut firsts = Vec::from_iter(offsets.iter().map(|offset| json!(offset / 4 * 4)));
        firsts.dedup();
        let rows = run(
            &format!("export --format ndjson --tables partitions --matching-rows --where {text}"),
            &capture,
        );
        let found = Vec::from_iter(rows.json_lines().iter().map(|row| row["first_record_offset"].clone()));
        assert_eq!(found, firsts, "{text}");
    }
    assert!(selective > 30, "{selective}");
}
sweep_tests!(the_rows_are_those_for_which_the_expression_is_true);

/// Fetch sessions, OffsetFetch and the assignments of groups have their partitions outside of `topics.partitions`.
#[test]
#[ignore = "slow"]
fn a_partition_is_found_wherever_a_message_names_it() {
    for name in ["java_classic_group", "java_share_group", "librdkafka_consumer_group"] {
        let capture = fs::read(format!("samples/captures/{name}.pcap")).unwrap();
        let rows = |options: &str| {
            let rows = run(&format!("export --format ndjson --tables {options}"), &capture).json_lines();
            Vec::from_iter(
                rows.iter().map(|row| ["message_number", "partition"].map(|key| row[key].as_i64())),
            )
        };
        let (own, others): (Vec<_>, Vec<_>) =
            rows("partitions").into_iter().partition(|row| row[1] == Some(3));
        assert!(!own.is_empty() && !others.is_empty(), "{name}");
        assert_eq!(rows("partitions --matching-rows --where partition==3"), own, "{name}");
        assert_eq!(rows("partitions --matching-rows --where !(partition==3)"), others, "{name}");
        let mut messages = Vec::from_iter(own.iter().map(|[number, _]| [*number, None]));
        messages.dedup();
        assert_eq!(rows("messages --where partition==3"), messages, "{name}");
    }
}

fn two_topics() -> Vec<u8> {
    let records = encoded(0, -1, 0, &[b"a"]);
    fetches(&[["orders", "payroll"].map(|name| topic(name, &[partition(0, 1, &[], &records)])).to_vec()])
}

#[test]
#[ignore = "slow"]
fn a_wider_result_is_noted() {
    let capture = two_topics();
    for table in ["records", "partitions", "errors"] {
        let export = |options| run(&format!("export --format csv --tables {table} {options}"), &capture);
        let wide = export("--topic orders --whole-messages");
        assert!(
            wide.text().contains("payroll") && wide.errors.contains("some rows (1 of 2)"),
            "{}",
            wide.errors
        );
        let exact = export("--topic orders");
        assert!(exact.text().contains("orders") && !exact.text().contains("payroll"));
        assert_eq!(exact.errors + &export("--topic orders,payroll").errors, "");
    }
    assert_eq!(run("list --records --format json --topic orders", &capture).json()["topic"], "orders");
    assert!(run("list --topic orders --errors", &capture).errors.contains("name several topics"));
    assert_eq!(run("list --topic orders", &capture).errors, "");
}

#[test]
#[ignore = "slow"]
fn summaries_and_copies_note_other_topics_and_partitions() {
    let folder = tempfile::tempdir().unwrap();
    let input = folder.path().join("in.pcap");
    let partitions = [partition(0, 1, &[], &[]), partition(1, 0, &[], &[])];
    let two_partitions = fetches(&[vec![topic("orders", &partitions)]]);
    for (capture, commands, some, all) in [
        (&two_topics(), &["stats", "check", "cut"][..], "--where=topic=='orders'", "--where=topic!='stock'"),
        (&two_topics(), &["check", "cut", "scrub"][..], "--topic=orders", "--topic=orders,payroll"),
        (&two_partitions, &["stats", "check", "scrub"][..], "--where=partition==1", "--where=partition<2"),
    ] {
        fs::write(&input, capture).unwrap();
        for command in commands {
            let output = folder.path().join(command);
            let errors = [some, all]
                .map(|filter| kdissect([*command, filter, "-o"]).arg(&output).arg(&input).run().errors);
            let are_noted = errors.each_ref().map(|text| text.contains("other topics or partitions"));
            // With --topic, `check` selects the findings about that topic.
            let is_exact = (*command, some) == ("check", "--topic=orders");
            assert_eq!(are_noted, [!is_exact, false], "{command} {some}: {errors:?}");
        }
    }
    let is_loose = |filter| {
        run(&format!("list --where {filter}"), &two_partitions).errors.contains("a different partition")
    };
    assert_eq!(["partition==1&&error", "partition==1&&topic=='orders'"].map(is_loose), [true, false]);
}

#[test]
#[ignore = "slow"]
fn a_condition_without_effect_is_noted() {
    for (noted, quiet, file, note) in [
        (
            "list --where acks==all&&!error",
            "list --responses --where !error",
            ERRORS,
            "the negated condition",
        ),
        ("list --where !error&&acks==all", "list --where !error", ERRORS, "the negated condition"),
        ("list --message 1,143", "list --message 1,142", ERRORS, "no message 14"),
        ("--message 1,143", "--message 1,142 --first 1", ERRORS, "no message 14"),
        ("list --records --errors --api Produce", "list --records --api Metadata", ERRORS, "to responses"),
    ] {
        let errors = [noted, quiet].map(|arguments| kdissect(arguments.split(' ')).arg(file).run().errors);
        assert_eq!(errors.each_ref().map(|text| text.contains(note)), [true, false], "{noted}: {errors:?}");
    }
}

#[test]
#[ignore = "slow"]
fn matching_rows_of_one_message_do_not_replace_each_other() {
    let folder = tempfile::tempdir().unwrap();
    let export = |filter: &str| {
        let options = format!("export --format ndjson --tables records,partitions,errors {filter} - -o");
        let status = kdissect(options.split_whitespace()).arg(folder.path()).run_with(&two_topics()).status;
        let tables =
            files_below(folder.path()).into_iter().filter(|file| file.extension().unwrap() == "ndjson");
        (status, tables.map(|file| fs::read_to_string(file).unwrap().lines().count()).sum::<usize>())
    };
    let filters = ["--matching-rows --topic orders", "--matching-rows --topic payroll", ""];
    assert_eq!(filters.map(export), [(0, 3), (2, 3), (2, 3)]);
}

#[test]
#[ignore = "slow"]
fn every_command_explains_an_empty_result() {
    let folder = tempfile::tempdir().unwrap();
    for command in [
        "",
        "list",
        "list --records",
        "stats",
        "check",
        "follow --connection 1",
        "export -o",
        "cut -o",
        "scrub -o",
    ] {
        let output = command.ends_with("-o").then(|| folder.path().join(command));
        let ran = kdissect(command.split_whitespace()).args(output).args(["--message", "999", ERRORS]).run();
        let expected = "no message matches: --message rejects all 142 messages; numbers: 1 to 142\n";
        assert!(ran.errors.contains(expected), "{command}: {}", ran.errors);
    }
}

#[test]
#[ignore = "slow"]
fn the_reason_fits_the_filter() {
    let errors = |arguments: &str, file| kdissect(arguments.split(' ')).arg(file).run().errors;
    for (arguments, file, reason) in [
        ("list --api Produce --topic order", ERRORS, "selected by --api; topics: "),
        ("list --to 2001-01-01", ERRORS, "times: 2026-"),
        ("list --where acks==all&&error", ERRORS, "separate messages"),
        ("list --errors --where acks==all", ERRORS, "separate messages"),
        ("list --requests --slower-than 1ms", ERRORS, "separate messages"),
        ("list --requests --where record.offset==0", ERRORS, "no offset yet"),
        ("list --records --first 1", ERRORS, "--first counts messages"),
        ("list --where record.value.id==1001", "samples/orders-0", "--schema-registry"),
        ("--where record.value.id==1001", "samples/orders-0", "--schema-registry"),
        ("list --where record.value.orderId==1001", "samples/shipments-0", "are not JSON"),
        ("--where latency>1ms", "samples/conversation.bin", "no value was found for latency"),
    ] {
        let found = errors(arguments, file);
        assert!(found.contains(reason), "{arguments}: {found}");
    }
    assert!(!errors("list --requests --where acks==7", ERRORS).contains("separate"));
    let known = "list --schema-registry samples/schemas/schemas.json --where record.value.id==1001";
    assert_eq!(errors(known, "samples/orders-0"), "");
}

/// Producer 1 aborts and then commits, producer 2 has no marker, and the last batch is not transactional.
fn transactions() -> [Vec<u8>; 6] {
    [
        encoded(0, 1, TRANSACTIONAL, &[b"lost"]),
        encoded(1, 2, TRANSACTIONAL, &[b"open"]),
        encoded(2, 1, CONTROL, &[ABORT]),
        encoded(3, 1, TRANSACTIONAL, &[b"kept"]),
        encoded(4, 1, CONTROL, &[COMMIT]),
        encoded(5, 1, 0, &[b"plain"]),
    ]
}

#[test]
#[ignore = "slow"]
fn aborted_records_of_responses_are_marked() {
    for (aborted, batches, expected) in [
        (&[][..], 6, "lost:aborted\nopen:unknown\nkept:\nplain:\n"),
        (&[[1, 0]], 4, "lost:aborted\nopen:\nkept:\n"),
        (&[[1, 0], [2, 9]], 2, "lost:aborted\nopen:\n"),
    ] {
        let capture = fetches(&[vec![topic(
            "orders",
            &[partition(0, 0, aborted, &transactions()[..batches].concat())],
        )]]);
        assert_eq!(run("list -f %k:%a", &capture).ok(), expected);
        assert!(run("list -f %k", &capture).errors.contains("(1) were aborted"));
        assert!(run("list -f %k --skip-aborted", &capture).ok().starts_with("open\n"));
        for (arguments, mark) in [
            ("list --records", "(aborted)"),
            ("export --format ndjson --tables records", r#""is_aborted":true"#),
            ("--responses", "aborted transaction: "),
            ("--format json", "aborted transaction: "),
        ] {
            assert_eq!(run(arguments, &capture).ok().matches(mark).count(), 1, "{arguments}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn rows_of_later_sections_know_their_partition_and_transaction() {
    let large = encoded(0, 2, 0, &vec![&b"a"[..]; 35_000]);
    let records = [large, encoded(35_000, 1, TRANSACTIONAL, &[b"lost"])].concat();
    let partitions = [partition(0, 0, &[[1, 35_000]], &records), partition(1, 0, &[], &transactions()[0])];
    let filter = "topic=='orders'&&partition==0&&topics.partitions.records.producerId==1";
    let listed =
        run(&format!("list -f %o:%a --where {filter}"), &fetches(&[vec![topic("orders", &partitions)]]));
    assert_eq!(listed.ok(), "35000:aborted\n");
}

#[test]
fn aborted_records_of_segments_are_marked_unless_a_marker_can_be_missing() {
    let (folder, batches) = (tempfile::tempdir().unwrap(), transactions());
    let path = |offset: usize| folder.path().join(format!("{offset:020}.log"));
    for range in [0..2, 2..3, 3..6] {
        fs::write(path(range.start), batches[range].concat()).unwrap();
    }
    let listed = || kdissect(["list", "-f", "%k:%a"]).arg(folder.path()).run();
    assert_eq!(listed().ok(), "lost:aborted\nopen:unknown\nkept:\nplain:\n");
    assert_eq!(kdissect([folder.path()]).run().ok().matches("aborted transaction: ").count(), 1);
    // The later commit must not be taken for the end of the first transaction.
    let unknown = "lost:unknown\nopen:unknown\nkept:\nplain:\n";
    fs::remove_file(path(2)).unwrap();
    assert_eq!(listed().ok(), unknown);
    fs::remove_file(path(3)).unwrap();
    let mut damaged = batches;
    damaged[2][30] ^= 1;
    fs::write(path(0), damaged.concat()).unwrap();
    assert_eq!(listed().text(), unknown);
}

#[test]
#[ignore = "slow"]
fn a_run_that_reads_nothing_keeps_its_output() {
    let file = tempfile::NamedTempFile::new().unwrap().into_temp_path();
    for command in ["", "--format html", "list", "list --records", "stats", "check", "check --format html"] {
        fs::write(&file, "old").unwrap();
        for (input, is_kept) in [(Vec::new(), true), (fetches(&[]), true), (two_topics(), false)] {
            kdissect(command.split_whitespace()).args(["-", "-o"]).arg(&file).run_with(&input);
            assert_eq!(fs::read(&file).unwrap() == b"old", is_kept, "{command}, {} bytes", input.len());
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_closed_pipe_keeps_the_status() {
    let file = tempfile::NamedTempFile::new().unwrap().into_temp_path();
    let mut records = encoded(0, -1, 0, &[b"a"]);
    for status in [0, 1] {
        fs::write(&file, fetches(&[vec![topic("orders", &[partition(0, 0, &[], &records)])]])).unwrap();
        for command in ["", "list", "list --records", "follow --connection 1", "export --format csv"] {
            let (_, closed) = std::io::pipe().unwrap();
            let ran = kdissect(command.split_whitespace()).arg(&file).stdout(Stdio::from(closed)).run();
            assert_eq!(ran.status, status, "{command}: {}", ran.errors);
        }
        // This breaks the checksum.
        records[30] ^= 1;
    }
}

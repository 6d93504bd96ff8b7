//! A value belongs to the row that holds it. Rows inherit from above, and never from their neighbors.

use fastrand::Rng;
use serde_json::{Value, json};

use super::production::{PORT, TOPICS, Traffic, Written, in_file};
use super::{listed, run};
use crate::common::conversation::{Conversation, produce, produced};
use crate::common::program::{Run, kdissect};
use crate::common::seed;
use crate::common::sweep::{Sweep, sweep_tests};

/// The names that have the same value for both halves of a partition's exchange, and for its records.
fn facts(written: &Written) -> Value {
    json!({
        "topic": written.topic,
        "partition": written.partition,
        "request.acks": written.acks,
        "request.topic": written.topic,
        "request.partition.records": written.records,
        "request.record.key": written.offset.to_string(),
        "response.partition": written.partition,
        "response.error": written.error,
        "response.topics.name": written.topic,
        "response.topics.partitions.errorCode": written.error,
        "response.responses.partitionResponses.baseOffset": written.offset,
        "response.partition.offset": written.offset,
        "response.throttleTimeMs": 0,
    })
}

/// An expression, and whether it is true for each partition.
fn expression(random: &mut Rng, all: &[Value], depth: u32) -> (String, Vec<bool>) {
    if depth == 0 {
        let facts = random.choice(all).unwrap().as_object().unwrap();
        let (name, value) = random.choice(facts).unwrap();
        let is_equal = random.bool();
        let text = format!("{name} {} {value}", if is_equal { "==" } else { "!=" });
        return (text, all.iter().map(|other| (other[name] == *value) == is_equal).collect());
    }
    let (left, of_left) = expression(random, all, depth - 1);
    let (right, of_right) = expression(random, all, depth - 1);
    let both = of_left.into_iter().zip(of_right);
    match random.u8(..3) {
        0 => (format!("!({left})"), both.map(|(left, _)| !left).collect()),
        1 => (format!("({left} || {right})"), both.map(|(left, right)| left || right).collect()),
        _ => (format!("{left} && {right}"), both.map(|(left, right)| left && right).collect()),
    }
}

fn sorted(rows: impl Iterator<Item = Value>) -> Vec<String> {
    let mut rows = Vec::from_iter(rows.map(|row| row.to_string()));
    rows.sort();
    rows
}

sweep_tests!(partitions_and_records_are_those_for_which_the_expression_is_true, one_in = 16);
fn partitions_and_records_are_those_for_which_the_expression_is_true(sweep: &Sweep) {
    for round in sweep.of(0..96_u32) {
        let mut random = Rng::with_seed(seed() + u64::from(round));
        let traffic = Traffic::random(&mut random);
        let file = in_file(&traffic.talk.file());
        let (text, truths) =
            expression(&mut random, &Vec::from_iter(traffic.written.iter().map(facts)), round % 3);
        let wanted =
            || traffic.written.iter().zip(&truths).filter(|(_, is_true)| **is_true).map(|(one, _)| one);
        let rows = |arguments: &str| {
            let ran = kdissect(arguments.split(' ')).args(["--where", &text]).arg(file.path()).run();
            assert_eq!(ran.status, 0, "{text}: {}", ran.errors);
            sorted(
                ran.json_lines()
                    .iter()
                    .map(|row| json!([row["message_number"], row["topic"], row["partition"]])),
            )
        };
        let partitions =
            sorted(wanted().flat_map(|one| one.messages.map(|own| json!([own, one.topic, one.partition]))));
        assert_eq!(rows("list --partitions --format json"), partitions, "{text}");
        assert_eq!(rows("export --format ndjson --tables partitions --matching-rows"), partitions, "{text}");
        let records =
            wanted().flat_map(|one| vec![json!([one.messages[0], one.topic, one.partition]); one.records]);
        assert_eq!(rows("list --records --format json"), sorted(records), "{text}");
    }
}

#[test]
fn the_columns_of_a_partition_have_its_own_values() {
    let traffic = Traffic::random(&mut Rng::with_seed(seed()));
    let file = in_file(&traffic.talk.file());
    let fields = "number,topic,partition,request.records,response.offset,response.error,request.record.key";
    let rows =
        kdissect(["list", "--partitions", "--format", "json", "--fields", fields]).arg(file.path()).run();
    let expected = traffic.written.iter().flat_map(|one| {
        let error = match one.error {
            0 => json!([]),
            6 => json!(["NOT_LEADER_OR_FOLLOWER"]),
            _ => json!(["INVALID_RECORD"]),
        };
        one.messages.map(|number| {
            json!({
                "number": number, "topic": one.topic, "partition": one.partition, "request.records": one.records,
                "response.offset": one.offset, "response.error": error,
                "request.record.key": vec![one.offset.to_string(); one.records],
            })
        })
    });
    assert_eq!(sorted(rows.json_lines().into_iter()), sorted(expected));
    assert_eq!(rows.errors, "");

    let top = [
        "list",
        "--partitions",
        "--responses",
        "--sort",
        "offset",
        "--reverse",
        "--top",
        "1",
        "--format",
        "csv",
    ];
    let last = traffic.written.last().unwrap();
    let text = kdissect(top).arg(file.path()).run().ok();
    assert!(text.starts_with("number,time,direction,api,topic,partition,offset,records,error\n"), "{text}");
    assert!(
        text.contains(&format!(",response,Produce,{},{},{},,", last.topic, last.partition, last.offset)),
        "{text}"
    );
    assert_eq!(text.lines().count(), 2);
}

#[test]
#[ignore = "slow"]
fn a_row_inherits_from_the_top_level_and_from_its_own_group() {
    let mut traffic = Traffic::new();
    // The response of a Fetch whose session is unknown has no partitions.
    let fetch = json!({"topics": [{"topic": "orders", "partitions": [{"partition": 0}, {"partition": 1}]}]});
    traffic.exchange("Fetch", 11, fetch.clone(), json!({"errorCode": 70}));
    let failed = json!({"topic": "orders", "partitions": [{"partitionIndex": 1, "errorCode": 1}]});
    traffic.exchange("Fetch", 11, fetch, json!({"responses": [failed]}));
    let asked = |group| json!({"groupId": group, "topics": [{"name": "orders", "partitionIndexes": [0]}]});
    let answered = |group, code: i64| {
        let partition = json!({"partitionIndex": 0, "committedOffset": 100 + code});
        let topics = json!([{"name": "orders", "partitions": [partition]}]);
        json!({"groupId": group, "errorCode": code, "topics": topics})
    };
    let groups = json!({"groups": [answered("b", 0), answered("a", 16)]});
    traffic.exchange("OffsetFetch", 8, json!({"groups": [asked("a"), asked("b")]}), groups);
    let capture = traffic.talk.file();
    let rows = |options: &str| {
        let arguments = format!("list --partitions --format csv {options}");
        run(&Vec::from_iter(arguments.split(' ')), &capture).ok().split_once('\n').unwrap().1.to_owned()
    };
    assert_eq!(
        rows("--requests --fields number,partition,response.error"),
        "1,0,FETCH_SESSION_ID_NOT_FOUND\n1,1,FETCH_SESSION_ID_NOT_FOUND\n3,0,\n3,1,OFFSET_OUT_OF_RANGE\n\
         5,0,NOT_COORDINATOR\n5,0,\n"
    );
    for filter in [
        "--group=a",
        "--where=group==a",
        "--where=request.group==a",
        "--where=response.group==a",
        "--where=api==OffsetFetch&&!(group==b)",
    ] {
        assert_eq!(rows(&format!("{filter} --fields number,group")), "5,a\n6,a\n");
    }
    assert_eq!(
        rows("--responses --api OffsetFetch --fields group,topics.partitions.committedOffset"),
        "b,100\na,116\n"
    );
    assert_eq!(rows("--where=error.topic==orders --fields number,error.partition"), "4,1\n");
    for filter in ["--errors", "--where=error"] {
        assert_eq!(
            rows(&format!("{filter} --fields number,error")),
            "4,OFFSET_OUT_OF_RANGE\n6,NOT_COORDINATOR\n"
        );
    }
}

/// A Produce exchange for each list of error codes.
fn with_codes(responses: &[&[i16]]) -> Vec<u8> {
    let mut talk = Conversation::default();
    talk.connect(PORT);
    for (codes, id) in responses.iter().zip(0..) {
        talk.send(PORT, &produce(id, 1, &vec!["x"; codes.len()]));
        talk.answer(PORT, &produced(id, codes));
    }
    talk.file()
}

#[test]
fn a_zero_differs_from_an_error_only_where_there_is_no_error() {
    let capture = with_codes(&[&[0, 0], &[6, 0], &[0, 10, 6], &[6]]);
    assert_eq!(listed("error && error != NOT_LEADER_OR_FOLLOWER", &capture), [6]);
    assert_eq!(listed("error != 6", &capture), [2, 6]);
    assert_eq!(listed("error not in (6, 10)", &capture), [2]);
    assert_eq!(listed("request && response.error != 6", &capture), [1, 5]);
    assert_eq!(listed("error != 0", &capture), [4, 6, 8]);
    // Paths and `all` keep their meaning.
    assert_eq!(listed("topics.partitions.errorCode != 6", &capture), [2, 4, 6]);
    assert_eq!(listed("all(error != 10)", &capture), [2, 4, 8]);
    assert_eq!(listed("error == 0", &capture), [2, 4, 6]);
}

#[test]
fn an_error_names_its_place_and_a_throttled_response_its_time() {
    let mut traffic = Traffic::new();
    let results = json!([{"index": 3}, {"index": 14, "errorCode": 87}]);
    let response =
        json!({"responses": [{"name": "payments", "partitionResponses": results}], "throttleTimeMs": 250});
    traffic.exchange("Produce", 9, json!({"acks": 1}), response);
    traffic.exchange("Metadata", 9, json!({}), json!({"topics": [{"name": "typo", "errorCode": 3}]}));
    traffic.exchange("DeleteGroups", 2, json!({}), json!({"results": [{"groupId": "a b", "errorCode": 68}]}));
    traffic.exchange("Heartbeat", 4, json!({}), json!({"errorCode": 27}));
    traffic.exchange("CreateAcls", 2, json!({}), json!({"results": [{}, {"errorCode": 31}]}));
    let capture = traffic.talk.file();
    let text = run(&["list", "--responses"], &capture).ok();
    let endings = [
        " payments-3@0, throttled for 250 ms, INVALID_RECORD for payments-14",
        " UNKNOWN_TOPIC_OR_PARTITION for typo",
        "NON_EMPTY_GROUP for group \"a b\"",
        " REBALANCE_IN_PROGRESS",
        " CLUSTER_AUTHORIZATION_FAILED for ACL 2 of 2",
    ];
    assert_eq!(text.lines().count(), 1 + endings.len());
    for (line, ending) in text.lines().skip(1).zip(endings) {
        assert!(line.ends_with(ending), "{line}");
    }
    assert_eq!(text.matches("throttled").count(), 1);
    let first = run(&["list", "--format", "json", "--message", "2"], &capture).json();
    assert_eq!(first["summary"]["error"]["path"], "Responses[0].PartitionResponses[1].ErrorCode");
}

#[test]
fn lists_that_do_not_line_up_get_the_note_once() {
    let capture = with_codes(&[&[0, 6, 0]]);
    let notes = |options: &str| {
        let arguments = format!("list {options}");
        run(&Vec::from_iter(arguments.split(' ')), &capture).errors.matches("--partitions").count()
    };
    assert_eq!(notes("--fields partition,error"), 1);
    assert_eq!(notes("--columns partition,error --format json"), 1);
    assert_eq!(notes("--fields partition,error --where partition==1&&error"), 1);
    assert_eq!(notes("--fields topic,partition,partition.error_code"), 0);
    assert_eq!(notes("--format csv"), 0);
    assert_eq!(notes("--partitions --fields partition,error --where partition==1&&error"), 0);
}

#[test]
#[ignore = "slow"]
fn a_word_without_quotes_is_a_string_unless_it_is_a_name() {
    let mut traffic = Traffic::new();
    for topic in TOPICS {
        traffic.produce(9, &[topic], &mut Rng::with_seed(seed()));
    }
    let capture = traffic.talk.file();
    assert_eq!(listed("topic == orders", &capture), [1, 2]);
    assert_eq!(listed("kafka.topic_name==pay.roll-2&&request", &capture), [3]);
    assert_eq!(listed("topic in {stock orders-state-changelog} && response", &capture), [6, 8]);
    for wrong in
        ["topic == group", "topic == request.topic", "client_id == acks", "topic == true", "topic == 7"]
    {
        let ran = run(&["list", "--where", wrong], &capture);
        assert!(ran.status == 2 && ran.errors.contains("in quotes"), "{wrong}: {}", ran.errors);
    }
    let is_noted = |name: &str| {
        run(&["list", "--where", &format!("{name} == 0")], &capture).errors.contains("Wireshark")
    };
    assert_eq!(["kafka.offset", "kafka.node_id"].map(is_noted), [true; 2]);
    assert_eq!(["kafka.partition_id", "kafka.correlation_id", "offset"].map(is_noted), [false; 3]);
}

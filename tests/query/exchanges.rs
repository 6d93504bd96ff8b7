//! Each half of an exchange sees the other.

use serde_json::{Value, json};

use super::{listed, numbers, run};
use crate::common;
use crate::common::conversation::{Conversation, produce, produced};

/// A Produce request of a generated capture.
struct Asked {
    number: u64,
    acks: i16,
    /// The number and the error code of its response.
    response: Option<(u64, i16)>,
}

/// Requests on several connections, which are answered in order but at any time, or never.
fn pipelined(random: &mut fastrand::Rng) -> (Vec<u8>, Vec<Asked>) {
    let (mut talk, mut all, mut number) = (Conversation::default(), Vec::<Asked>::new(), 0);
    let mut pending = [const { std::collections::VecDeque::<usize>::new() }; 4];
    (0..4).for_each(|client| talk.connect(40_000 + client));
    for _ in 0..120 {
        let client = random.usize(..4);
        let port = 40_000 + client as u16;
        number += 1;
        // The first client never gets a response.
        if client > 0
            && random.bool()
            && let Some(place) = pending[client].pop_front()
        {
            let code = [0, 0, 6, 10][random.usize(..4)];
            talk.answer(port, &produced(place as i32, &[code]));
            all[place].response = Some((number, code));
        } else {
            let acks = [-1, 0, 1][random.usize(..3)];
            talk.send(port, &produce(all.len() as i32, acks, &["x"]));
            if acks != 0 {
                pending[client].push_back(all.len());
            }
            all.push(Asked { number, acks, response: None });
        }
    }
    (talk.file(), all)
}

#[test]
#[ignore = "slow"]
fn conditions_and_columns_have_the_values_of_the_other_half() {
    let (capture, all) = pipelined(&mut fastrand::Rng::with_seed(common::seed()));
    let requests = |is_it: &dyn Fn(&Asked) -> bool| {
        Vec::from_iter(all.iter().filter(|one| is_it(one)).map(|one| one.number))
    };
    let has_code = |one: &Asked, code| one.response.is_some_and(|response| response.1 == code);
    assert_eq!(listed("unanswered", &capture), requests(&|one| one.acks != 0 && one.response.is_none()));
    assert_eq!(
        listed("request && !unanswered", &capture),
        requests(&|one| one.acks == 0 || one.response.is_some())
    );
    assert_eq!(listed("request && response.error == 6", &capture), requests(&|one| has_code(one, 6)));
    assert_eq!(
        listed("acks == 1 && !(response.error == 6)", &capture),
        requests(&|one| one.acks == 1 && !has_code(one, 6))
    );

    let failed = all.iter().filter(|one| one.acks == -1 && has_code(one, 10));
    let mut both = Vec::from_iter(failed.flat_map(|one| [one.number, one.response.unwrap().0]));
    both.sort_unstable();
    assert_eq!(listed("request.acks == all && response.error == MESSAGE_TOO_LARGE", &capture), both);

    let fields = ["list", "--format", "json", "--fields", "number,request.acks,response.number"];
    let rows = run(&fields, &capture).json_lines();
    assert_eq!(numbers(&rows, "number"), Vec::from_iter(1..=120));
    for Asked { number, acks, response } in &all {
        let response = response.map(|(number, _)| number);
        for own in [Some(*number), response].into_iter().flatten() {
            assert_eq!(
                rows[own as usize - 1],
                json!({"number": own, "request.acks": acks, "response.number": response})
            );
        }
    }
    // Records still learn their outcome.
    let records =
        run(&["list", "--records", "--format", "json", "--where", "response.error"], &capture).json_lines();
    assert_eq!(numbers(&records, "message_number"), requests(&|one| has_code(one, 6) || has_code(one, 10)));
    assert!(records.iter().all(|record| record["produce_error_code"].is_i64()));
}

#[test]
fn an_exchange_is_counted_under_the_values_of_both_halves() {
    let (capture, all) = pipelined(&mut fastrand::Rng::with_seed(common::seed()));
    let tables = run(&["stats", "--by", "acks,error", "--format", "json"], &capture).json();
    let check = |name: &str, value: Value, is_it: &dyn Fn(&&Asked) -> bool| {
        let row =
            tables["values"][name].as_array().unwrap().iter().find(|row| row["value"] == value).unwrap();
        assert_eq!(row["requests"], all.iter().filter(is_it).count(), "{value}");
        assert_eq!(
            row["responses"],
            all.iter().filter(is_it).filter_map(|one| one.response).count(),
            "{value}"
        );
    };
    for acks in [-1, 0, 1] {
        check("acks", acks.into(), &|one| one.acks == acks);
    }
    check("error", "MESSAGE_TOO_LARGE".into(), &|one| one.response.is_some_and(|(_, code)| code == 10));
    check("error", Value::Null, &|one| one.response.is_none_or(|(_, code)| code == 0));
}

#[test]
fn the_line_of_an_unanswered_request_says_why() {
    let mut talk = Conversation::default();
    (1..=3).for_each(|port| talk.connect(40_000 + port));
    talk.send(40_001, &produce(1, 1, &["a"]));
    talk.send(40_002, &produce(2, 1, &["b"]));
    talk.send(40_003, &produce(3, 1, &["c"]));
    talk.close(40_001);
    talk.answer(40_002, &produced(2, &[0]));
    talk.packets.pop();
    talk.send(40_002, &produce(4, 1, &["d"]));
    talk.answer(40_002, &produced(4, &[0]));
    let capture = talk.file();
    let fields = ["list", "--where", "unanswered", "--fields", "number,unanswered_reason", "--format", "csv"];
    let expected =
        "number,unanswered_reason\n1,the connection closed\n2,packets are missing\n3,the capture ended\n";
    assert_eq!(run(&fields, &capture).text(), expected);
    assert!(
        run(&["list", "--where", "unanswered"], &capture).text().contains("no response: the capture ended")
    );
}

#[test]
#[ignore = "slow"]
fn a_wait_beyond_the_budget_is_reported() {
    let mut talk = Conversation::default();
    (1..=2).for_each(|port| talk.connect(40_000 + port));
    talk.send(40_001, &produce(0, 1, &["first"]));
    let large = "x".repeat(50_000);
    for id in 1..300 {
        talk.send(40_002, &produce(id, 1, &[&large]));
        talk.answer(40_002, &produced(id, &[0]));
    }
    let capture = talk.file();
    // What does not match takes no memory.
    let few = run(&["list", "--max-memory", "32M", "--format", "json", "--where", "unanswered"], &capture);
    assert_eq!((few.status, numbers(&few.json_lines(), "number")), (0, vec![1]), "{}", few.errors);
    let all =
        run(&["list", "--max-memory", "32M", "--format", "json", "--fields", "number,unanswered"], &capture);
    assert!(
        all.status == 1 && all.errors.contains("were processed without their responses"),
        "{}",
        all.errors
    );
    let rows = all.json_lines();
    assert_eq!(
        (rows.len(), &rows[0]["unanswered"], &rows[1]["unanswered"]),
        (599, &Value::Null, &json!(false))
    );
}

#[test]
#[ignore = "slow"]
fn statistics_count_stuck_requests_however_much_follows_them() {
    let mut talk = Conversation::default();
    (1..=3).for_each(|port| talk.connect(40_000 + port));
    talk.send(40_001, &produce(0, 1, &["stuck"]));
    // The second request does not wait for a filter on acks=1, and overtakes the first.
    talk.send(40_003, &produce(0, 1, &["slow", "slow"]));
    talk.send(40_003, &produce(1, -1, &["behind"]));
    let large = "x".repeat(50_000);
    for id in 1..40 {
        talk.send(40_002, &produce(id, 1, &[&large]));
        talk.answer(40_002, &produced(id, &[0]));
    }
    talk.answer(40_003, &produced(0, &[6, 6]));
    talk.answer(40_003, &produced(1, &[0]));
    let capture = talk.file();
    for (options, counts) in [
        (["--where", "unanswered"], [1, 1, 0]),
        (["--where", "request && !unanswered"], [41, 40, 2]),
        (["--where", "acks == 1 && response.error"], [1, 0, 2]),
        (["--by", "topic,unanswered"], [42, 41, 2]),
    ] {
        let stats = |memory| {
            let ran = run(
                &[&["stats", "--format", "json", "--max-memory", memory], &options[..]].concat(),
                &capture,
            );
            assert_eq!(ran.status, 0, "{options:?}: {}", ran.errors);
            ran.json()
        };
        let tables = stats("32M");
        let found = ["produceRequests", "producedRecords", "unconfirmedProducedRecords"]
            .map(|key| &tables["topics"][0][key]);
        assert_eq!(found, counts.map(Value::from).each_ref(), "{options:?}");
        assert_eq!(tables, stats("1G"), "{options:?}");
    }
}

#[test]
fn statistics_report_more_stuck_requests_than_fit_the_budget() {
    let mut talk = Conversation::default();
    talk.connect(40_001);
    let large = "x".repeat(50_000);
    (1..40).for_each(|id| talk.send(40_001, &produce(id, 1, &[&large])));
    let ran = run(&["stats", "--max-memory", "32M", "--where", "unanswered"], &talk.file());
    assert!(
        ran.status == 1 && ran.errors.contains("were processed without their responses"),
        "{}",
        ran.errors
    );
}

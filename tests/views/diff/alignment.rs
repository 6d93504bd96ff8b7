//! Which messages of two conversations are partners.

use serde_json::json;

use super::run;
use crate::common::conversation::{Conversation, frame, produce, produced};
use crate::common::{folded, seed};

/// A request with its response.
#[derive(Clone, Copy, PartialEq, Debug)]
enum Step {
    /// A value, and the error code that it gets.
    Write(u32, i16),
    ListGroups,
    Metadata,
}

/// Connections that take turns at random. The correlation ids begin anywhere.
fn capture(connections: &[Vec<Step>], rng: &mut fastrand::Rng) -> Vec<u8> {
    let mut talk = Conversation::default();
    let mut waiting = Vec::from_iter((4000..).zip(connections.iter().map(|steps| steps.iter())));
    rng.shuffle(&mut waiting);
    waiting.iter().for_each(|(port, _)| talk.connect(*port));
    let mut id = rng.i32(1..1000);
    while !waiting.is_empty() {
        let turn = rng.usize(..waiting.len());
        let (port, steps) = &mut waiting[turn];
        id += 1;
        let header = |api: u8| [&[0, 0, 0, 14, 0, api, 0, 0][..], &id.to_be_bytes(), b"\0\x04kiln"].concat();
        let [request, response] = match steps.next() {
            Some(Step::Write(value, code)) => {
                [produce(id, 1, &[&format!("v{value}")]), produced(id, &[*code])]
            }
            Some(Step::ListGroups) => [header(16), [&[0, 0, 0, 10][..], &id.to_be_bytes(), &[0; 6]].concat()],
            Some(Step::Metadata) => {
                ["request", "response"].map(|direction| frame(direction, "Metadata", id, json!({})))
            }
            None => {
                _ = waiting.remove(turn);
                continue;
            }
        };
        talk.send(*port, &request);
        talk.answer(*port, &response);
    }
    talk.file()
}

fn last_line(a: &[Vec<Step>], b: &[Vec<Step>], rng: &mut fastrand::Rng) -> (i32, String) {
    let ran = run(&capture(a, rng), &capture(b, rng), &[]);
    (ran.status, ran.text().lines().last().unwrap().split_once(": ").unwrap().1.to_owned())
}

/// Three connections of writes with different values, and other requests between them.
fn connections(rng: &mut fastrand::Rng) -> Vec<Vec<Step>> {
    let steps =
        |first: u32| (first..first + 5).flat_map(|value| [Step::Write(value, 0), Step::ListGroups]).collect();
    let mut connections: Vec<Vec<Step>> = vec![steps(0), steps(10), steps(20)];
    connections.iter_mut().for_each(|steps| steps.insert(rng.usize(..steps.len()), Step::Metadata));
    connections
}

#[test]
fn the_order_of_connections_and_of_timers_does_not_count() {
    let mut rng = fastrand::Rng::with_seed(seed());
    for _ in 0..5 {
        let (a, b) = (connections(&mut rng), connections(&mut rng));
        assert_eq!(last_line(&a, &b, &mut rng), (0, "66 equal".to_owned()));
    }
}

#[test]
fn a_retry_or_a_missing_exchange_shifts_no_pair() {
    let mut rng = fastrand::Rng::with_seed(seed());
    for _ in 0..8 {
        let a = connections(&mut rng);
        let (mut retried, mut shorter) = (a.clone(), a.clone());
        let place = a[1].iter().position(|step| *step == Step::Write(12, 0)).unwrap();
        retried[1].insert(place, Step::Write(12, 6));
        assert_eq!(last_line(&a, &retried, &mut rng), (1, "66 equal; 2 messages only in b".to_owned()));
        shorter[rng.usize(..3)].remove(rng.usize(..11));
        assert_eq!(
            last_line(&a, &shorter, &mut rng),
            (1, "64 equal; 2 messages only in a".to_owned()),
            "{shorter:?}"
        );
    }
}

#[test]
fn the_order_of_requests_on_a_connection_counts() {
    let mut rng = fastrand::Rng::with_seed(seed());
    let [a, b] = [[Step::Write(1, 0), Step::ListGroups], [Step::ListGroups, Step::Write(1, 0)]]
        .map(|steps| capture(&[steps.to_vec()], &mut rng));
    let ran = run(&a, &b, &[]);
    let words = "ProduceRequest v9 comes before ListGroupsRequest v0 in a, and after it in b";
    assert!(ran.status == 1 && folded(ran.text()).contains(words), "{}", ran.text());
    assert_eq!(run(&a, &b, &["--format=json"]).json()["differences"][0]["change"], "order");
    assert_eq!(run(&a, &b, &["--api", "Produce"]).status, 0);
}

#[test]
fn filters_apply_to_frames_too() {
    let frames = |acks| [frame("request", "Metadata", 1, json!({})), produce(2, acks, &["p"])].concat();
    for (options, status) in
        [(["--api", "Metadata"], 0), (["--api", "Produce"], 1), (["--topic", "orders"], 1)]
    {
        let ran = run(&frames(1), &frames(0), &options);
        assert!(ran.status == status && ran.text().contains("1 pair compared"), "{options:?}: {ran:?}");
    }
}

#[test]
fn a_frame_finds_the_most_similar_message_of_a_capture() {
    let mut rng = fastrand::Rng::with_seed(seed());
    let capture = capture(&[Vec::from_iter((0..4).map(|value| Step::Write(value, 0)))], &mut rng);
    let mine = produce(9999, -1, &["v2"]);
    for ran in [run(&mine, &capture, &[]), run(&capture, &mine, &[])] {
        let text = ran.text();
        assert!(text.contains("message 5: the most similar of 4 Produce requests"), "{text}");
        assert!(text.contains("~ Acks") && !text.contains("~ value"), "{text}");
    }
    assert!(run(&mine, &capture, &["--message", "1,3"]).text().contains(r#"~ value = "v2" -> "v1""#));
    let ran = run(&frame("request", "Metadata", 1, json!({})), &capture, &[]);
    assert!(ran.status == 2 && ran.errors.contains("has no Metadata request"), "{}", ran.errors);
}

#[test]
fn equal_bytes_do_not_differ_even_if_they_are_malformed() {
    let mut damaged = produce(1, 1, &["paid"]);
    let value = damaged.windows(4).position(|bytes| bytes == b"paid").unwrap();
    damaged[value] ^= 1;
    let ran = run(&damaged.repeat(2), &damaged.repeat(2), &[]);
    assert!(ran.status == 1 && ran.text().ends_with("2 pairs compared: 2 equal\n"), "{}", ran.text());
    assert!(ran.text().contains("checksum mismatch"), "{}", ran.text());
}

#[test]
fn a_long_conversation_leaves_room_for_the_other() {
    let (long, short) = (produce(1, 1, &[&"p".repeat(100_000)]).repeat(40), produce(1, 0, &["p"]).repeat(2));
    let ran = run(&long, &short, &["--max-memory", "16M"]);
    assert!(ran.status == 1 && ran.text().contains("2 pairs compared"), "{}", ran.text());
    assert!(
        folded(&ran.errors).contains("MiB available for each input; raise --max-memory"),
        "{}",
        ran.errors
    );
}

#[test]
#[ignore = "slow"]
fn removing_messages_gives_only_messages_that_are_only_in_a() {
    let mut rng = fastrand::Rng::with_seed(seed());
    for round in 0..12 {
        let kinds = [Step::Write(1, 0), Step::Write(2, 0), Step::ListGroups, Step::Metadata];
        let steps = Vec::from_iter((0..rng.usize(5..40)).map(|_| kinds[rng.usize(..2 + round % 3)]));
        // Whole exchanges, with other correlation ids.
        let mut fewer = steps.clone();
        fewer.retain(|_| rng.bool());
        fewer.truncate(steps.len() - 1);
        if !fewer.is_empty() {
            let expected =
                format!("{} equal; {} messages only in a", 2 * fewer.len(), 2 * (steps.len() - fewer.len()));
            assert_eq!(
                last_line(std::slice::from_ref(&steps), &[fewer], &mut rng),
                (1, expected),
                "{steps:?}"
            );
        }
        // Requests and responses, each by itself. A response without its request would be a guess.
        let (mut all, mut kept) = (Vec::new(), Vec::new());
        for id in 1..=steps.len() as i32 {
            let exchange = [produce(id, 1, &[["x", "y"][rng.usize(..2)]]), produced(id, &[0])];
            kept.extend(exchange[..if id <= 2 { 3 - id as usize } else { rng.usize(..=2) }].concat());
            all.extend(exchange.concat());
        }
        let text = run(&all, &kept, &[]).text().to_owned();
        let last = text.lines().last().unwrap();
        assert!(last.ends_with("only in a") && !last.contains("different"), "{text}");
    }
}

#[test]
fn a_commit_keeps_its_order_only_against_commits_and_changes_of_membership() {
    let conversation = |steps: &str| {
        let mut talk = Conversation::default();
        for step in steps.chars() {
            let (api, request) = match step {
                'j' => (("JoinGroup", 2), json!({"groupId": "billing"})),
                'l' => (("LeaveGroup", 1), json!({"groupId": "billing"})),
                'f' => (("Fetch", 4), json!({})),
                offset => {
                    let partitions = json!([{"committedOffset": offset.to_digit(10)}]);
                    (("OffsetCommit", 2), json!({"topics": [{"name": "orders", "partitions": partitions}]}))
                }
            };
            talk.exchange((40_000, "kiln"), api, request, json!({}));
        }
        talk.file()
    };
    for (a, b, moved) in [
        ("123", "132", 1),
        ("1l", "l1", 1),
        ("j1", "1j", 1),
        ("1f2f", "f12f", 0),
        ("11j1", "1j11", 1),
        ("111j1", "1j1", 0),
    ] {
        let ran = run(&conversation(a), &conversation(b), &[]);
        assert_eq!(ran.text().matches("~ another order").count(), moved, "{a} {b}: {}", ran.text());
    }
}

#[test]
#[ignore = "takes seconds"]
fn per_run_skips_chance_but_no_setting_and_no_broken_rule() {
    let message = |api: &str, version: i16, body| {
        let message = json!({"direction": "request", "apiName": api, "apiVersion": version, "body": body});
        kdissect::Dissector::default().encode(&message.to_string()).unwrap()
    };
    let session = |id: i32| message("Fetch", 11, json!({"sessionId": id}));
    let reason = |text: &str| message("JoinGroup", 9, json!({"groupId": "billing", "reason": text}));
    let [first, second] =
        ["0a1b2c3d", "4e5f6a7b"].map(|id| format!("member-id: kiln-{id}-1111-2222-3333-444455556666"));
    let timeout = |ms: i32| message("CreateTopics", 5, json!({"timeoutMs": ms}));
    let write = |ms: i32, time: i64| {
        let partitions = json!([{"records": [{"records": [{"timestamp": time, "value": "v"}]}]}]);
        message(
            "Produce",
            9,
            json!({"acks": 1, "timeoutMs": ms, "topicData": [{"name": "orders", "partitionData": partitions}]}),
        )
    };
    let commit = |text: &str| {
        let topics = json!([{"name": "orders", "partitions": [{"committedMetadata": text}]}]);
        message("OffsetCommit", 8, json!({"groupId": "billing", "topics": topics}))
    };
    let end = |epoch: i16| message("EndTxn", 3, json!({"transactionalId": "pay", "producerEpoch": epoch}));
    let now = 1_700_000_000_000;
    for (a, b, status) in [
        (commit(&first), commit(&second), 0),
        (commit(&first), commit("by hand"), 1),
        (end(3), end(4), 0),
        (write(1500, now), write(1500, 900_000_000_000), 1),
        (session(81), session(92), 0),
        (session(81), session(0), 1),
        (reason(&first), reason(&second), 0),
        (reason(&first), reason("the subscription has changed"), 1),
        (timeout(29_998), timeout(29_950), 0),
        (timeout(30_000), timeout(25_000), 1),
        (timeout(29_998), timeout(59_998), 1),
        (write(1500, now), write(1500, now + 5), 0),
        (write(1500, now), write(1499, now), 1),
        (write(1500, now), write(1500, now / 1000), 1),
        (write(1500, now * 1000), write(1500, now), 1),
    ] {
        let ran = run(&a, &b, &["--ignore", "per-run"]);
        assert_eq!(ran.status, status, "{}{}", ran.text(), ran.errors);
    }
}

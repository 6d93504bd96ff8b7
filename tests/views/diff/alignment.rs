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
    assert!(folded(&ran.errors).contains("MiB for a side; raise --max-memory"), "{}", ran.errors);
}

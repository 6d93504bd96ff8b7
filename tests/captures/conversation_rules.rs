//! The rules of a conversation, each with the nearest conversation that is fine.

use std::path::Path;

use kdissect::capture::Side::{self, Broker, Client};
use kdissect::capture::{CaptureNote, ConversationRule};
use serde_json::{Value as Json, json};

use super::wire::{Wire, heartbeat, request, response};
use crate::common;
use crate::common::program::{Run, kdissect};

/// Checks the rule, the side at fault and a part of the text of each violation.
#[track_caller]
fn check(wire: &Wire, expected: &[(&str, Side, &str)]) {
    let found = wire.read();
    let violations: Vec<_> = found.notes.iter().filter_map(CaptureNote::violation).collect();
    assert_eq!(violations.len(), expected.len(), "{}", found.text());
    for (violation, (id, by, text)) in violations.iter().zip(expected) {
        assert_eq!((violation.rule.id(), violation.by), (*id, *by));
        assert!(violation.text.contains(text), "{}", violation.text);
    }
}

fn produce(id: i32, acks: i16, asked: &[i32], answered: &[i32]) -> [Vec<u8>; 2] {
    let records = json!([{"records": [{"value": "v".repeat(200)}]}]);
    let asked: Json = asked.iter().map(|index| json!({"index": index, "records": records})).collect();
    let answered: Json = answered.iter().map(|index| json!({"index": index})).collect();
    let asked = json!({"acks": acks, "topicData": [{"name": "orders", "partitionData": asked}]});
    let answered = json!({"responses": [{"name": "orders", "partitionResponses": answered}]});
    [request(("Produce", 9), id, asked), response(("Produce", 9), id, answered)]
}

#[test]
fn responses_out_of_order_are_paired() {
    let [[first, late], [second, early]] = [1, 2].map(heartbeat);
    let asked = Wire::open().client(&first).client(&second);
    let swapped = asked.clone().broker(&early).broker(&late);
    check(
        &swapped,
        &[("response-out-of-order", Broker, "request #1 out of order (#4), after the later request #2")],
    );
    assert_eq!(
        (swapped.read().requests, swapped.read().notes.len()),
        (vec![None, None, Some(2), Some(1)], 1)
    );
    // Only the packets are out of order.
    let mut reordered = asked.clone().broker(&late).broker(&early);
    reordered.segments.swap(4, 5);
    check(&reordered, &[]);
    assert_eq!(asked.broker(&early).read().text(), "connection 1: Heartbeat request #1 has no response\n");
}

#[test]
fn a_wrong_correlation_id_needs_all_requests() {
    let [[first, _], [second, other]] = [1, 2].map(heartbeat);
    check(
        &Wire::open().client(&first).broker(&other),
        &[(
            "wrong-correlation-id",
            Broker,
            "id 2, but the client expected 1, the id of Heartbeat request #1",
        )],
    );
    check(&Wire::open().client(&first).client(&second).lost().broker(&other), &[]);
    check(&Wire::joined(9092).client(&first).broker(&other), &[]);
}

#[test]
fn a_response_with_a_wrong_correlation_id_answers_the_request_in_turn() {
    let [[first, answer], [second, next], [_, other]] = [1, 2, 700].map(heartbeat);
    let wrong = Wire::open().client(&first).broker(&other).client(&second).broker(&next);
    check(
        &wrong,
        &[(
            "wrong-correlation-id",
            Broker,
            "id 700, but the client expected 1, the id of Heartbeat request #1",
        )],
    );
    assert_eq!(wrong.read().requests, [None, Some(1), None, Some(3)]);
    // A response that is sent twice, and one whose request may precede the capture, take no other's request.
    let twice = Wire::open().client(&first).client(&second).broker(&answer).broker(&answer).broker(&next);
    assert_eq!(twice.read().requests, [None, None, Some(1), None, Some(2)]);
    assert_eq!(
        Wire::joined(9092).client(&first).broker(&other).broker(&answer).read().requests.last(),
        Some(&Some(1))
    );
}

#[test]
fn acks_0_gets_no_response() {
    let answered = Wire::open().exchange(produce(1, 0, &[0], &[0]));
    check(&answered, &[("response-to-acks-0", Broker, "Produce request #1")]);
    assert_eq!(answered.read().requests, [None, Some(1)]);
    // Some clients always use the same correlation id.
    assert_eq!(Wire::open().client(&produce(1, 0, &[0], &[])[0]).exchange(heartbeat(1)).read().notes, []);
}

#[test]
fn responses_have_the_partitions_of_their_requests() {
    let text = "lacks partition 1 of orders and adds partition 3 of orders";
    check(&Wire::open().exchange(produce(1, 1, &[0, 1], &[0, 3])), &[("partitions-differ", Broker, text)]);
    check(&Wire::open().exchange(produce(1, 1, &[0, 1], &[1, 0])), &[]);

    let fetch = |epoch: i32, responses: Json| {
        let topics = json!([{"topic": "orders", "partitions": [{"partition": 0}, {"partition": 7}]}]);
        let asked = request(("Fetch", 12), 1, json!({"sessionEpoch": epoch, "topics": topics}));
        Wire::open().client(&asked).broker(&response(("Fetch", 12), 1, json!({"responses": responses})))
    };
    let one = json!([{"topic": "orders", "partitions": [{"partitionIndex": 0}]}]);
    check(&fetch(0, one.clone()), &[("partitions-differ", Broker, "lacks partition 7 of orders")]);
    check(&fetch(5, one), &[]);
    check(&fetch(-1, json!([])), &[]);

    let metadata = |topics: Json| {
        let answer = response(("Metadata", 12), 1, json!({"topics": [{"name": "orders"}]}));
        Wire::open().client(&request(("Metadata", 12), 1, json!({"topics": topics}))).broker(&answer)
    };
    check(
        &metadata(json!([{"name": "orders"}, {"name": "a\nb"}])),
        &[("partitions-differ", Broker, "lacks topic a\\nb")],
    );
    check(&metadata(Json::Null), &[]);
    check(&metadata(json!([{"name": "", "topicId": "AAAAAAAAAAAAAAAAAAAACQ"}])), &[]);
}

#[test]
fn offset_fetch_answers_each_partition_unless_it_fails_or_asks_for_all() {
    let exchange = |api, asked: Json, answered: Json| {
        Wire::open().client(&request(api, 1, asked)).broker(&response(api, 1, answered))
    };
    let asked = json!([{"name": "orders", "partitionIndexes": [0, 1]}]);
    let answered = |indexes: &[i32]| {
        let partitions: Json = indexes.iter().map(|index| json!({"partitionIndex": index})).collect();
        json!([{"name": "orders", "partitions": partitions}])
    };
    let lacks = [("partitions-differ", Broker, "lacks partition 1 of orders")];

    let single =
        |topics: &Json, answer: Json| exchange(("OffsetFetch", 5), json!({"topics": topics}), answer);
    check(&single(&asked, json!({"topics": answered(&[1, 0])})), &[]);
    check(&single(&asked, json!({"topics": answered(&[0])})), &lacks);
    check(&single(&asked, json!({})), &[("partitions-differ", Broker, "lacks partition 0")]);
    check(&single(&asked, json!({"errorCode": 16})), &[]);
    check(&single(&Json::Null, json!({"topics": answered(&[0])})), &[]);

    let groups = |second: Json, answer: Json| {
        let groups = json!([{"groupId": "a", "topics": asked}, {"groupId": "b", "topics": second}]);
        exchange(("OffsetFetch", 8), json!({"groups": groups}), json!({"groups": answer}))
    };
    check(&groups(json!([]), json!([{"groupId": "a", "topics": answered(&[0])}, {"groupId": "b"}])), &lacks);
    check(&groups(json!([]), json!([{"groupId": "a", "errorCode": 16}, {"groupId": "b"}])), &[]);
    let all =
        json!([{"groupId": "a", "topics": answered(&[0, 1])}, {"groupId": "b", "topics": answered(&[7])}]);
    check(&groups(Json::Null, all), &[]);
}

#[test]
fn other_apis_answer_partition_by_partition_too() {
    let elect = |index: i32| {
        let api = ("ElectLeaders", 2);
        let asked = json!({"topicPartitions": [{"topic": "orders", "partitions": [4]}]});
        let results = json!([{"topic": "orders", "partitionResult": [{"partitionId": index}]}]);
        Wire::open().client(&request(api, 1, asked)).broker(&response(
            api,
            1,
            json!({"replicaElectionResults": results}),
        ))
    };
    check(&elect(4), &[]);
    check(&elect(5), &[("partitions-differ", Broker, "lacks partition 4 of orders")]);
}

#[test]
fn responses_to_administrators_have_the_topics_of_their_requests() {
    let exchange = |api, asked: &Json, answered: Json| {
        Wire::open().client(&request(api, 1, asked.clone())).broker(&response(api, 1, answered))
    };
    let topics = |name: &str| json!([{"name": name, "partitions": [{"partitionIndex": 4}]}]);
    for (api, asked, array) in [
        (("DescribeTopicPartitions", 0), json!({"topics": [{"name": "orders"}]}), "topics"),
        (
            ("DescribeProducers", 0),
            json!({"topics": [{"name": "orders", "partitionIndexes": [4]}]}),
            "topics",
        ),
        (("OffsetDelete", 0), json!({"groupId": "billing", "topics": topics("orders")}), "topics"),
        (("AlterPartitionReassignments", 0), json!({"topics": topics("orders")}), "responses"),
    ] {
        check(&exchange(api, &asked, json!({array: topics("orders")})), &[]);
        check(
            &exchange(api, &asked, json!({array: topics("other")})),
            &[("partitions-differ", Broker, "adds")],
        );
    }
    let deleted = |asked: Json, name: &str| {
        exchange(("DeleteTopics", 6), &json!({"topics": [asked]}), json!({"responses": [{"name": name}]}))
    };
    check(
        &deleted(json!({"name": "orders"}), "other"),
        &[("partitions-differ", Broker, "lacks topic orders")],
    );
    check(&deleted(json!({"name": "orders"}), "orders"), &[]);
    check(&deleted(json!({"name": null, "topicId": "AAAAAAAAAAAAAAAAAAAACQ"}), "orders"), &[]);
    let refused = json!({"errorCode": 69});
    check(&exchange(("OffsetDelete", 0), &json!({"groupId": "g", "topics": topics("orders")}), refused), &[]);

    let (api, both) = (("DescribeTopicPartitions", 0), json!([{"name": "orders"}, {"name": "stock"}]));
    let cursor = json!({"topicName": "stock", "partitionIndex": 0});
    let lacks = [("partitions-differ", Broker, "lacks topic stock")];
    check(&exchange(api, &json!({"topics": both}), json!({"topics": topics("orders")})), &lacks);
    check(
        &exchange(api, &json!({"topics": both}), json!({"topics": topics("orders"), "nextCursor": cursor})),
        &[],
    );
    check(
        &exchange(api, &json!({"topics": both, "cursor": cursor}), json!({"topics": topics("stock")})),
        &[],
    );
    check(&exchange(api, &json!({"topics": both, "responsePartitionLimit": -1}), json!({})), &[]);
    check(&exchange(api, &json!({"topics": []}), json!({"topics": topics("orders")})), &[]);
}

#[test]
fn the_search_for_a_mistake_in_a_response_knows_what_was_asked() {
    let [asked, mut answer] = produce(7, 1, &[2, 5], &[2, 5]);
    assert_eq!(Wire::open().client(&asked).broker(&answer).read().asked, None);
    answer.pop();
    answer[3] -= 1;
    let found = Wire::open().client(&asked).broker(&answer).read().asked.unwrap();
    assert_eq!((found.correlation_id, &*found.topics[0], found.partitions), (7, &b"orders"[..], vec![2, 5]));
}

#[test]
fn requests_have_offered_versions() {
    let after = |error: i16, key: i16, highest: i16| {
        let offer =
            json!({"errorCode": error, "apiKeys": [{"apiKey": key, "minVersion": 3, "maxVersion": highest}]});
        let offer = [request(("ApiVersions", 0), 1, json!({})), response(("ApiVersions", 0), 1, offer)];
        Wire::open().exchange(offer).client(&produce(2, 1, &[0], &[])[0])
    };
    check(
        &after(0, 0, 8),
        &[("version-not-offered", Client, "Produce v9 (#3), but the broker offered v3 to v8")],
    );
    check(&after(0, 1, 9), &[("version-not-offered", Client, "did not offer this API")]);
    check(&after(0, 0, 9), &[]);
    check(&after(35, 18, 3), &[]);
}

#[test]
fn a_request_inside_an_abandoned_one_is_named() {
    let [[first, _], [long, _]] = [1, 2].map(|id| produce(id, 1, &[0], &[]));
    let begun = Wire::open().client(&first[..150]);
    for next in [&long, &heartbeat(2)[0]] {
        check(&begun.clone().client(next), &[("request-abandoned", Client, "stopped after 150 of")]);
        check(&begun.clone().client(&first[150..]).lost().client(next), &[]);
    }
    check(&begun.reset(Client), &[]);
}

#[test]
fn a_message_without_its_end_is_malformed_only_by_what_has_arrived() {
    let asked = Wire::open().client(&request(("ApiVersions", 3), 1, json!({})));
    let right = response(("ApiVersions", 3), 1, json!({"apiKeys": [{"apiKey": 18, "maxVersion": 4}]}));
    for end in 8..right.len() {
        let cut = asked.clone().broker(&right[..end]);
        assert_eq!(cut.read().malformed, [false, false]);
        assert_eq!(cut.reset(Client).read().malformed, [false, false]);
    }
    // The count is an int16, and the size is too large.
    let mut wrong = [&right[..10], &[0, 1], &right[11..]].concat();
    wrong[3] += 20;
    assert_eq!(asked.clone().broker(&wrong).read().malformed, [false, true]);
    assert_eq!(asked.broker(&wrong).reset(Client).read().malformed, [false, true]);
}

#[test]
fn wrong_sizes_are_named_and_lose_no_message() {
    let mistakes = [
        ((|size| size + 4) as fn(u32) -> u32, "must not include itself"),
        (u32::swap_bytes, "little-endian"),
    ];
    for (mistake, text) in mistakes {
        for (side, piece) in [(Client, 1000), (Broker, 1000), (Broker, 4), (Broker, 1)] {
            let mut wire = Wire::open();
            for mut pair in [produce(1, 1, &[0], &[0]), heartbeat(2)] {
                let frame = &mut pair[side as usize];
                let size = mistake(frame.len() as u32 - 4);
                frame[..4].copy_from_slice(&size.to_be_bytes());
                wire = wire.client(&pair[0]).pieces(Broker, &pair[1], piece);
            }
            check(&wire, &[("wrong-size", side, text); 2]);
            assert_eq!(wire.read().requests, [None, Some(1), None, Some(3)]);
        }
    }
    let [asked, answer] = produce(1, 1, &[0], &[0]);
    check(&Wire::open().client(&asked).broker(&answer[..answer.len() - 4]).reset(Broker), &[]);
}

#[test]
fn a_size_that_is_too_large_is_a_mistake_if_nothing_is_missing() {
    let enlarged = |frame: &[u8]| [&(frame.len() as u32 + 36).to_be_bytes(), &frame[4..]].concat();
    let begun = Wire::open().exchange(heartbeat(1));
    let [asked, answer] = produce(2, 1, &[0], &[0]);
    let text = format!("size field is {}, expected {}", asked.len() + 36, asked.len() - 4);
    let waiting = begun.clone().client(&enlarged(&asked));
    for wire in [waiting.clone(), waiting.clone().reset(Client), waiting.clone().client(&heartbeat(3)[0])] {
        check(&wire, &[("wrong-size", Client, &text)]);
    }
    check(
        &begun.clone().client(&asked).broker(&enlarged(&answer)),
        &[("wrong-size", Broker, "size field is")],
    );
    // The rest was sent, the message is not whole, or its layout is unknown.
    check(&waiting.client(&[0; 40]).lost().broker(&answer), &[]);
    check(&begun.clone().client(&asked[..asked.len() - 1]), &[]);
    let mut newer = enlarged(&asked);
    newer[7] = 19;
    check(&begun.client(&newer), &[]);
}

#[test]
fn a_size_that_is_too_small_zero_or_missing_is_named_and_loses_no_message() {
    fn resized(frame: &[u8], size: i32) -> Vec<u8> {
        [&size.to_be_bytes(), &frame[4..]].concat()
    }
    let mistakes = [
        ((|frame| resized(frame, frame.len() as i32 - 5)) as fn(&[u8]) -> Vec<u8>, "expected"),
        (|frame| resized(frame, frame.len() as i32 - 16), "expected"),
        (|frame| resized(frame, frame.len() as i32 + 5), "expected"),
        (|frame| resized(frame, 0), "size field is 0, expected"),
        (|frame| resized(frame, -1), "size field is -1, expected"),
        (|frame| frame[4..].to_vec(), "size field is missing"),
    ];
    for (mistake, text) in mistakes {
        // Many senders write the size field by itself.
        for first in [0, 4] {
            let [asked, answer] = produce(1, 1, &[0], &[0]);
            let wrong = mistake(&answer);
            let begun = Wire::open().client(&asked).pieces(Broker, &wrong[..first], 4);
            let wire = begun.broker(&wrong[first..]).exchange(heartbeat(2));
            check(&wire, &[("wrong-size", Broker, text)]);
            assert_eq!(Vec::from_iter(wire.read().requests.into_iter().flatten()).len(), 2);
        }
        let wire = Wire::open().client(&mistake(&produce(1, 1, &[0], &[0])[0])).exchange(heartbeat(2));
        check(&wire, &[("wrong-size", Client, text)]);
        assert_eq!(wire.read().requests, [None, None, Some(2)]);
    }
}

#[test]
fn a_size_that_is_too_small_is_named_if_the_rest_comes_in_later_packets() {
    let [asked, answer] = produce(1, 1, &[0], &[0]);
    let should = answer.len() - 4;
    for left_out in [1, 4, 12] {
        let size = (should - left_out) as u32;
        let (counted, rest) = answer[4..].split_at(should - left_out);
        let begun = Wire::open().client(&asked).broker(&size.to_be_bytes()).broker(counted);
        for piece in [1, 12] {
            let wire = begun.clone().pieces(Broker, rest, piece).exchange(heartbeat(2));
            check(&wire, &[("wrong-size", Broker, &format!("size field is {size}, expected {should}"))]);
            assert_eq!(wire.read().requests, [None, Some(1), None, Some(3)]);
        }
        // If the rest never comes, the size is right, and the next message is not taken for the rest.
        let [request, response] = heartbeat(2);
        let wire = Wire::open().client(&asked).client(&request).broker(&size.to_be_bytes()).broker(counted);
        let wire = wire.pieces(Broker, &response[..4], 4).broker(&response[4..]);
        check(&wire, &[]);
        assert_eq!(wire.read().malformed, [false, false, true, false], "{left_out}");
    }
}

#[test]
fn a_right_size_is_believed_wherever_packets_end() {
    let [[first, answer], [second, next]] = [1, 2].map(|id| produce(id, 1, &[0], &[0]));
    // A size can equal an awaited correlation id.
    let [third, last] = heartbeat(answer.len() as i32 - 4);
    let asked = Wire::open().client(&first).client(&second).client(&third);
    let answers = [answer, next, last].concat();
    for length in 1..answers.len() {
        let found = asked.clone().pieces(Broker, &answers, length).read();
        assert_eq!((found.text(), &found.requests[3..]), (String::new(), &[Some(1), Some(2), Some(3)][..]));
    }
}

#[test]
fn frames_that_never_end_are_no_evidence_of_kafka() {
    let mut random = fastrand::Rng::with_seed(common::seed());
    for _ in 0..40 {
        // Small little-endian numbers, as many protocols have them.
        let mut message = || {
            let mut bytes = vec![random.u8(1..6), 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, random.u8(..60)];
            bytes.extend((0..random.usize(100..600)).map(|_| [0, 0, 0, 1, 2, 3, 16][random.usize(..7)]));
            bytes
        };
        let found = Wire::joined(40000).to(7305).client(&message()).broker(&message()).read();
        assert_eq!(found.requests, [], "{}", found.text());
    }
}

fn has_no_violation(folder: &Path) {
    for path in common::files(folder, "pcap") {
        let ran = kdissect(["list"]).arg(&path).run();
        let is_violation = |line: &&str| ConversationRule::ALL.iter().any(|rule| line.contains(rule.id()));
        assert!(!ran.text().is_empty());
        assert_eq!(ran.text().lines().find(is_violation), None, "{}", path.display());
    }
}

#[test]
#[ignore = "slow"]
fn the_samples_violate_no_rule() {
    has_no_violation(&common::samples().join("captures"));
}

#[test]
#[ignore = "needs ../shared"]
fn real_clients_and_brokers_violate_no_rule() {
    has_no_violation(&common::shared("corpus/cases/incidents"));
}

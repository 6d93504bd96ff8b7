//! Stories of made-up conversations. `tests/cli/follow.md` has those of recorded ones.

use super::{Audience, Event, Selection, Story};
use crate::analysis::testing::{CATALOGUE, Conversation, Set, records};
use crate::capture::Time;
use crate::protocol::layout::value::Value;
use crate::query::Filter;

/// The client and the text of each event.
type Told = Vec<(String, String)>;
type Talk = Conversation<Story<'static, Told>>;

impl Audience for Told {
    fn event(&mut self, event: &Event, _: Option<Time>) -> std::io::Result<()> {
        self.push((event.client.clone(), event.text.clone()));
        Ok(())
    }
}

fn begin(selection: Selection) -> Talk {
    Conversation::new(Story::new(&CATALOGUE, &Filter::default(), selection, &Default::default(), Vec::new()))
}

fn told(selection: Selection, talk: impl Fn(&mut Talk)) -> Vec<String> {
    let mut conversation = begin(selection);
    talk(&mut conversation);
    let (events, _) = conversation.finish().finish();
    events.into_iter().map(|(client, text)| format!("{client} {text}")).collect()
}

#[test]
fn connections_and_requests_without_a_response() {
    let found = told(Selection { connections: true, ..Selection::default() }, |talk| {
        talk.exchange(50000, ("Metadata", 9), 1, &[], &[]);
        talk.request(50000, "Heartbeat", 4, &[("GroupId", Value::from("billing"))]);
        talk.wait(250);
        talk.reset(50000, false);
    });
    let expected = [
        "order-service opened connection 1 from 10.0.0.1:50000 to 10.0.0.2:9092",
        "order-service asked for metadata",
        "order-service got no response to Heartbeat: the broker side reset the connection (RST) after 250.0 ms",
        "order-service lost connection 1, which the broker side closed after 251.0 ms: TCP 2 us, 2 requests, 1 without a response",
    ];
    assert_eq!(found, expected);
    let selection = Selection { transactional_ids: vec!["payments".to_owned()], ..Selection::default() };
    assert!(told(selection, |talk| talk.exchange(50000, ("Metadata", 9), 1, &[], &[])).is_empty());
}

#[test]
fn producers_are_followed_by_either_of_their_ids() {
    let talk = |talk: &mut Talk| {
        for (id, producer) in [("payments", 7), ("refunds", 8)] {
            let request = [("TransactionalId", Value::from(id))];
            let response = [("ProducerId", Value::Int(producer)), ("ProducerEpoch", Value::Int(3))];
            talk.exchange(50000, ("InitProducerId", 4), 1, &request, &response);
            let records = records(2, 10, |batch| batch.producer_id = producer);
            let request = [
                ("Acks", Value::Int(-1)),
                ("TopicData.Name", Value::from(id)),
                ("TopicData.PartitionData.Records", records),
            ];
            talk.exchange(50000, ("Produce", 9), 1, &request, &[]);
        }
    };
    let expected = [
        "order-service initialized transactional id refunds with producer id 8 and epoch 3",
        "order-service wrote 2 records to refunds",
    ];
    let by_name = Selection { transactional_ids: vec!["refunds".to_owned()], ..Selection::default() };
    assert_eq!(told(by_name, talk), expected);
    assert_eq!(told(Selection { producer_ids: vec![8], ..Selection::default() }, talk), expected);
    assert_eq!(told(Selection::default(), talk).len(), 4);
}

#[test]
fn offsets_and_groups_are_named() {
    let commit = |has_one_group: bool| {
        let groups = Vec::from_iter(has_one_group.then(|| "billing".to_owned()));
        told(Selection { groups, ..Selection::default() }, |talk| {
            let request = [
                ("GroupId", Value::from("billing")),
                ("Topics.Name", Value::from("orders")),
                ("Topics.Partitions.CommittedOffset", Value::Int(17)),
            ];
            talk.exchange(50000, ("OffsetCommit", 8), 1, &request, &[]);
            let response = [("ErrorCode", Value::Int(25))];
            talk.exchange(50000, ("Heartbeat", 4), 1, &request[..1], &response);
        })
    };
    let expected = |group: &str| {
        let lost = format!("order-service is no longer a member of {group}: UNKNOWN_MEMBER_ID");
        ["order-service committed offsets: orders-0@17".to_owned(), lost]
    };
    assert_eq!(commit(false), expected("group billing"));
    assert_eq!(commit(true), expected("the group"));
}

/// The names of the clients in the order of the events.
fn names(talk: impl Fn(&mut Talk)) -> Vec<String> {
    let mut conversation = begin(Selection::default());
    talk(&mut conversation);
    let (events, _) = conversation.finish().finish();
    events.into_iter().map(|(client, _)| client).collect()
}

fn heartbeat(talk: &mut Talk, port: u16, member: &str) {
    let request = [("GroupId", Value::from("billing")), ("MemberId", Value::from(member))];
    // Errors are not folded.
    talk.exchange(port, ("Heartbeat", 4), 1, &request, &[("ErrorCode", Value::Int(27))]);
}

#[test]
fn clients_with_the_same_client_id_are_told_apart() {
    let [first, second, third] =
        ["order-service", "order-service at 10.0.0.1:50001", "order-service at 10.0.0.1:50002"];
    let members = names(|talk| {
        for (port, member) in [(50000, "a"), (50001, "b"), (50000, "a"), (50001, "b")] {
            heartbeat(talk, port, member);
        }
        // A producer commits the offsets of a member.
        let request = [("GroupId", Value::from("billing")), ("MemberId", Value::from("b"))];
        talk.exchange(50002, ("TxnOffsetCommit", 3), 1, &request, &[]);
        // Members keep their names.
        heartbeat(talk, 50003, "b");
        heartbeat(talk, 50004, "a");
    });
    assert_eq!(members, [first, second, first, second, third, second, first]);
    // The first response has the member id.
    let joined = names(|talk| {
        for (port, member) in [(50000, "a"), (50001, "b")] {
            let response = [("GenerationId", Value::Int(1)), ("MemberId", Value::from(member))];
            talk.exchange(port, ("JoinGroup", 5), 1, &[], &response);
        }
    });
    assert_eq!(joined, ["the coordinator", first, second]);
    for api in [("Produce", 9), ("Fetch", 11)] {
        let found =
            names(|talk| [50000, 50001].iter().for_each(|port| talk.exchange(*port, api, 1, &[], &[])));
        assert_eq!(found, [first, second]);
    }
}

#[test]
fn a_client_has_one_name_on_all_of_its_connections() {
    let found = names(|talk| {
        talk.exchange(50000, ("Metadata", 9), 1, &[], &[]);
        heartbeat(talk, 50001, "a");
        talk.exchange(50002, ("Fetch", 11), 1, &[], &[]);
        // It has another coordinator.
        heartbeat(talk, 50003, "a");
        // It is started again. A reset connection is closed after some segments.
        [50000, 50001, 50002, 50003].iter().for_each(|port| talk.reset(*port, true));
        talk.connect(50010);
        (0..100).for_each(|_| talk.acknowledge(50010, true, 512));
        talk.exchange(50004, ("Metadata", 9), 1, &[], &[]);
        heartbeat(talk, 50005, "b");
        talk.exchange(50006, ("Fetch", 11), 1, &[], &[]);
    });
    assert_eq!(found.len(), 5, "{found:?}");
    assert!(found.iter().all(|name| name == "order-service"), "{found:?}");
}

#[test]
fn a_long_poll_at_the_end_of_the_capture_is_only_told_if_it_is_overdue() {
    let after = |milliseconds| {
        told(Selection::default(), |talk| {
            talk.request(50000, "Fetch", 11, &[("MaxWaitMs", Value::Int(500))]);
            talk.wait(milliseconds);
            talk.exchange(50001, ("Metadata", 9), 0, &[], &[]);
        })
    };
    assert_eq!(after(400), ["order-service asked for metadata"]);
    assert_eq!(
        after(9000)[0],
        "order-service sent Fetch, and was still waiting at the end of the capture, 9.00 s later"
    );
}

#[test]
fn failed_connections_of_the_hosts_in_the_story_are_told() {
    let found = told(Selection::default(), |talk| {
        talk.exchange(50000, ("Metadata", 9), 1, &[], &[]);
        talk.broker.0 = 3;
        (50001..50004).for_each(|port| talk.refused(port));
        talk.client_host = 9;
        talk.refused(50004);
    });
    assert_eq!(found[1..], ["a client at 10.0.0.1 could not connect to 10.0.0.3:9092: refused, 3 times"]);
}

#[test]
fn an_outage_is_one_line_until_the_broker_is_back() {
    let outages = |is_back_between: bool| {
        let found = told(Selection::default(), |talk| {
            for round in 0..4 {
                talk.broker.0 = 2;
                heartbeat(talk, 50000, "a");
                talk.broker.0 = 3;
                talk.refused(50010 + round);
                talk.wait(1000);
                if is_back_between && round == 1 {
                    // A refused connection is closed after some segments.
                    (0..200).for_each(|_| talk.acknowledge(50000, true, 512));
                    talk.exchange(50020, ("Metadata", 9), 1, &[], &[]);
                }
            }
        });
        Vec::from_iter(found.iter().filter_map(|line| Some(line.split_once(": refused, ")?.1.to_owned())))
    };
    assert_eq!(outages(false), ["4 times"]);
    assert_eq!(outages(true), ["2 times", "2 times"]);
}

#[test]
fn requests_that_wait_for_one_broker_at_the_end_share_a_line() {
    let found = told(Selection::default(), |talk| {
        for (port, broker) in [(50000, 2), (50000, 2), (50001, 3)] {
            talk.broker.0 = broker;
            talk.request(port, "Produce", 9, &[("Acks", Value::Int(-1))]);
            talk.wait(1000);
        }
    });
    assert!(
        found[0].contains("sent 2 Produce requests to 10.0.0.2:9092, and was still waiting"),
        "{found:?}"
    );
    assert!(found.len() == 2 && found[1].contains("sent Produce, and was still waiting"), "{found:?}");
}

#[test]
fn a_wait_is_told_unless_it_is_short_or_asked_for() {
    let waits = |api, request: Set<'_>, milliseconds| {
        let mut found =
            told(Selection::default(), |talk| talk.exchange(50000, api, milliseconds, request, &[]));
        found.retain(|line| line.contains("waited"));
        found
    };
    let expected = ["order-service waited 12.00 s for a response from 10.0.0.2:9092"];
    let (write, poll) = ([("Acks", Value::Int(-1))], [("MaxWaitMs", Value::Int(10_000))]);
    assert_eq!(waits(("Produce", 9), &write, 12_000), expected);
    assert_eq!(waits(("Fetch", 11), &poll, 12_000), expected);
    assert!(waits(("Produce", 9), &write, 900).is_empty());
    assert!(waits(("Fetch", 11), &poll, 10_100).is_empty());
}

#[test]
fn a_client_that_leaves_during_its_login_has_not_failed() {
    let has_failed = |from_client| {
        let found = told(Selection { connections: true, ..Selection::default() }, |talk| {
            talk.exchange(50000, ("SaslHandshake", 1), 1, &[("Mechanism", Value::from("PLAIN"))], &[]);
            talk.close(50000, from_client);
        });
        found.last().unwrap().contains("authentication failed")
    };
    assert_eq!([true, false].map(has_failed), [false, true]);
}

#[test]
fn records_of_a_topic_id_without_a_name_are_noted() {
    let notes = |topic: &str| {
        let selection = Selection { topics: vec![topic.to_owned()], ..Selection::default() };
        let mut talk = begin(selection);
        let response = [
            ("Responses.TopicId", Value::Uuid([9; 16])),
            ("Responses.Partitions.Records", records(4, 1, |_| {})),
        ];
        talk.exchange(50000, ("Fetch", 13), 1, &[], &response);
        talk.finish().notes()
    };
    assert!(notes("orders")[0].contains("CQkJCQkJCQkJCQkJCQkJCQ: 4 records are left out"));
    assert!(notes("CQkJCQkJCQkJCQkJCQkJCQ").is_empty());
}

#[test]
fn a_truncation_that_grows_is_not_told_as_a_second_one() {
    let truncations = |last_offset: i64| {
        let steps = told(Selection::default(), |talk| {
            for (host, offsets, error) in [
                (2, 0..10, 0),
                (2, 10..11, 6),
                (3, 6..7, 0),
                (2, 11..14, 0),
                (2, 14..15, 6),
                (3, last_offset..13, 0),
            ] {
                talk.broker = (host, 9092);
                let request = [
                    ("Acks", Value::Int(1)),
                    ("TopicData.Name", Value::from("orders")),
                    ("TopicData.PartitionData.Records", records(offsets.clone().count(), 3, |_| {})),
                ];
                let response = [
                    ("Responses.Name", Value::from("orders")),
                    ("Responses.PartitionResponses.BaseOffset", Value::Int(offsets.start)),
                    ("Responses.PartitionResponses.ErrorCode", Value::Int(error)),
                ];
                talk.exchange(50000 + u16::from(host), ("Produce", 9), 1, &request, &response);
            }
        });
        let steps = steps.iter().filter(|step| step.contains("was truncated"));
        steps.map(|step| step.contains("the same truncation")).collect::<Vec<_>>()
    };
    assert_eq!(truncations(7), [false, true]);
    assert_eq!(truncations(12), [false, false]);
}

#[test]
fn throttling_is_folded_while_it_lasts() {
    let throttled = |times: &[i64]| {
        let mut found = told(Selection::default(), |talk| {
            for time in times {
                talk.exchange(50000, ("Metadata", 9), 1, &[], &[("ThrottleTimeMs", Value::Int(*time))]);
                talk.wait(*time);
            }
        });
        found.retain(|line| line.contains("throttled"));
        found
    };
    assert_eq!(
        throttled(&[15_000, 2000]),
        ["order-service was throttled by a quota 2 times, for up to 15.00 s, the longest by 10.0.0.2:9092"]
    );
    assert!(throttled(&[0, 0]).is_empty());
}

#[test]
fn the_rejoin_of_a_static_member_begins_no_generation() {
    let begins = |earlier: Option<i64>| {
        let found = told(Selection::default(), |talk| {
            let group = ("GroupId", Value::from("billing"));
            if let Some(generation) = earlier {
                let request = [group.clone(), ("GenerationId", Value::Int(generation))];
                talk.exchange(50000, ("Heartbeat", 4), 1, &request, &[]);
            }
            let request =
                [group, ("MemberId", Value::from("")), ("GroupInstanceId", Value::from("billing-0"))];
            talk.exchange(50001, ("JoinGroup", 5), 1, &request, &[("GenerationId", Value::Int(4))]);
        });
        found.iter().any(|line| line.contains("began generation 4"))
    };
    assert_eq!([Some(3), Some(4), None].map(begins), [true, false, false]);
}

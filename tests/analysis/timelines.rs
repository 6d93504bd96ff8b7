//! Whose exchanges the timeline of a group has, and what that of a topic says about its partitions.

use serde_json::json;

use super::sentences::timeline;
use crate::common::conversation::{Conversation, frame};
use crate::common::program::{Run, kdissect};

#[test]
fn reading_the_offsets_of_a_group_makes_no_member() {
    let has_lookup = |is_member: bool| {
        let topics = json!([{"name": "orders", "partitions": [{"partitionIndex": 0}]}]);
        let exchanges = [
            ("JoinGroup", json!({"groupId": "billing"}), json!({})),
            (
                "OffsetFetch",
                json!({"groups": [{"groupId": "billing", "topics": null}]}),
                json!({"groups": [{"groupId": "billing", "topics": topics}]}),
            ),
            ("ListOffsets", json!({"replicaId": -1, "topics": topics}), json!({"topics": topics})),
        ];
        let mut talk = Conversation::default();
        talk.connect(50000);
        for (id, (api, request, response)) in (1..).zip(exchanges).skip(usize::from(!is_member)) {
            talk.send(50000, &frame("request", api, id, request));
            talk.answer(50000, &frame("response", api, id, response));
        }
        kdissect(["follow", "--group", "billing", "-"]).run_with(&talk.file()).text().contains("ListOffsets")
    };
    assert_eq!([true, false].map(has_lookup), [true, false]);
}

#[test]
fn a_topic_has_the_isr_that_is_listed_after_its_new_leader_is_known() {
    let mut talk = Conversation::default();
    let list = |talk: &mut Conversation, leader: i32, in_sync: &[i32]| {
        let partition =
            json!({"leaderId": leader, "leaderEpoch": leader, "replicaNodes": [1, 2], "isrNodes": in_sync});
        let response = json!({"topics": [{"name": "orders", "partitions": [partition]}]});
        talk.exchange((50000, "till"), ("Metadata", 9), json!({}), response);
    };
    list(&mut talk, 1, &[1, 2]);
    let refused = json!({"index": 0, "errorCode": 6, "currentLeader": {"leaderId": 2, "leaderEpoch": 2}});
    talk.exchange(
        (50000, "till"),
        ("Produce", 10),
        json!({"acks": -1, "topicData": [{"name": "orders", "partitionData": [{"index": 0}]}]}),
        json!({"responses": [{"name": "orders", "partitionResponses": [refused]}]}),
    );
    list(&mut talk, 2, &[2]);
    list(&mut talk, 2, &[2]);
    let mut lines = timeline(&talk, &["--topic", "orders"]);
    lines.retain(|line| line.starts_with("partition "));
    let expected =
        ["partition orders-0 got broker 2 as its leader in epoch 2", "partition orders-0 had 2 in sync"];
    assert_eq!(lines, expected);
}

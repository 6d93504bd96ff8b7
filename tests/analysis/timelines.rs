//! Whose exchanges the timeline of a group has.

use serde_json::json;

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

//! The summary of a check.

use crate::analysis::findings::testing::*;
use crate::analysis::profiles::tests::batch;
use crate::protocol::layout::value::Value;

#[test]
fn the_summary_counts_partitions_without_any_commit() {
    let mut talk = checked();
    talk.heartbeat(0);
    talk.fetch(0, 5, 5, &[]);
    talk.commit(5);
    let request =
        [int("ReplicaId", -1), text("Topics.Topic", "orders"), int("Topics.Partitions.Partition", 1)];
    let response = [
        text("Responses.Topic", "orders"),
        int("Responses.Partitions.PartitionIndex", 1),
        ("Responses.Partitions.Records", records(7, 1, |_| {})),
    ];
    talk.exchange(50100, ("Fetch", 11), 1, &request, &response);
    let summary = talk.finish().findings().summary;
    assert!(summary[1].contains(", 7 offsets not committed yet"), "{summary:?}");
}

#[test]
fn the_summary_says_once_what_is_not_fetched_and_what_is_not_committed() {
    let line = |committed, high_watermark| {
        let mut talk = checked();
        talk.heartbeat(0);
        talk.fetch(0, 5, high_watermark, &[]);
        talk.commit(committed);
        talk.finish().findings().summary[1].clone()
    };
    for (line, end) in [
        (line(2, 5), ", 3 offsets not committed yet"),
        (line(2, 9), ", 3 offsets not committed yet, 4 offsets not fetched yet"),
        (line(5, 5), ", fetched to the end of the log"),
    ] {
        assert!(line.ends_with(end) && !line.contains("lag"), "{line}");
    }
    assert!(!line(5, 9).contains("not committed"));
}

#[test]
fn the_summary_says_that_writes_have_stopped() {
    let says_so = |interval, silence| {
        let mut talk = checked().repeat(25, interval, |talk, _| talk.produce(50000, 1, 0));
        talk.wait(silence);
        talk.ping(50000);
        talk.finish().findings().summary[0].contains("then no writes for")
    };
    assert_eq!([says_so(100, 20_000), says_so(100, 2000), says_so(15_000, 5000)], [true, false, false]);
}

#[test]
fn the_summary_says_that_most_values_are_null() {
    let says_so = |every: u16| {
        let talk = checked().repeat(20, 100, |talk, number| {
            talk.produce_to(50000, 0, batch(0, 0, Some(b"key"), (number % every == 0).then_some(b"value")));
        });
        talk.finish().findings().summary[0].contains("20 records (90% with a null value)")
    };
    assert_eq!([10, 1].map(says_so), [true, false]);
}

#[test]
fn missing_responses_are_not_summarized_as_no_records() {
    let mut talk = checked();
    talk.send_records(50000, &[]);
    talk.lose(50000, false, 60);
    for _ in 0..2 {
        talk.request(50100, "Fetch", 11, &[int("ReplicaId", -1), text("Topics.Topic", "orders")]);
        talk.lose(50100, false, 600);
    }
    let summary = talk.finish().findings().summary;
    assert!(
        summary[0].contains("order-service sent 1 record") && summary[1].contains("unknown"),
        "{summary:?}"
    );

    let mut talk = checked();
    talk.fetch(0, 0, 0, &[]);
    let summary = talk.finish().findings().summary;
    assert!(summary[0].contains("no producer") && summary[1].contains("received 0 records"), "{summary:?}");
}

#[test]
fn the_offsets_of_a_deleted_group_are_not_called_uncommitted() {
    let mut talk = checked();
    talk.heartbeat(0);
    talk.fetch(0, 5, 5, &[]);
    talk.commit(5);
    let request = [("GroupsNames", Value::Array(vec![Value::from("billing")]))];
    let response = [text("Results.GroupId", "billing")];
    talk.exchange(50200, ("DeleteGroups", 2), 1, &request, &response);
    let summary = talk.finish().findings().summary;
    assert!(summary[1].contains("group billing received 5 records"), "{summary:?}");
    assert!(!summary[1].contains("not committed"), "{summary:?}");
}

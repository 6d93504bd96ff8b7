//! The errors and waits that no finding explains.

use crate::analysis::findings::testing::*;

const UNKNOWN_TOPIC_OR_PARTITION: i64 = 3;

fn unexplained(talk: Talk, ignored: &[&str]) -> Vec<String> {
    let mut check = talk.finish();
    check.ignored = ignored.iter().map(|id| (*id).to_owned()).collect();
    check.findings().unexplained
}

fn rejected(count: u16) -> Talk {
    checked().repeat(count, 1000, |talk, _| talk.produce(50000, 1, UNKNOWN_TOPIC_OR_PARTITION))
}

#[test]
fn an_error_is_mentioned_unless_the_client_then_succeeds() {
    assert_eq!(rejected(1).found(), []);
    assert_eq!(
        unexplained(rejected(1), &[]),
        [
            "UNKNOWN_TOPIC_OR_PARTITION for client order-service, topic orders (message 2), with no later success in \
          the capture"
        ]
    );
    let recovered = rejected(1).repeat(1, 0, |talk, _| talk.produce(50000, 1, 0));
    assert!(unexplained(recovered, &[]).is_empty());
}

#[test]
fn an_error_is_not_mentioned_if_it_is_routine_or_its_outcome_was_missed() {
    const CONCURRENT_TRANSACTIONS: i64 = 51;
    let blocked =
        |pause| checked().repeat(2, pause, |talk, _| talk.produce(50000, 1, CONCURRENT_TRANSACTIONS));
    assert_eq!([20, 1500].map(|pause| unexplained(blocked(pause), &[]).len()), [0, 1]);

    let mut missed = rejected(1);
    missed.send_records(50000, &[]);
    missed.lose(50000, false, 60);
    missed.ping(50000);
    assert!(unexplained(missed, &[]).is_empty());
}

#[test]
fn what_a_finding_states_or_the_user_ignores_is_not_mentioned() {
    let slow = |latency| checked().repeat(1, 0, |talk, _| talk.produce(50000, latency, 0));
    for ignored in [&[][..], &["unknown-topic", "slow-responses"]] {
        assert!(unexplained(rejected(9), ignored).is_empty() && unexplained(slow(9000), ignored).is_empty());
    }
    assert!(unexplained(rejected(1), &["unknown-topic"]).is_empty());
    assert!(unexplained(slow(1500), &["slow-responses"]).is_empty());
    assert_eq!(unexplained(slow(1500), &["unknown-topic"]).len(), 1);
}

#[test]
fn only_the_longest_wait_of_a_second_or_more_is_mentioned() {
    let lines = |first, second| {
        let mut talk = checked();
        talk.produce(50000, first, 0);
        talk.exchange(50001, ("ListOffsets", 5), second, &[], &[]);
        talk.exchange(50002, ("Fetch", 11), 5000, &[int("MaxWaitMs", 5000)], &[]);
        unexplained(talk, &[])
    };
    assert_eq!(
        lines(1500, 1200),
        ["client order-service waited 1.50 s for a response to Produce from 10.0.0.2:9092 (message 1)"]
    );
    assert!(lines(900, 900).is_empty());
}

#[test]
fn three_lines_name_all_codes() {
    let mut talk = checked();
    for (partition, code) in [(0, 3), (1, 5), (2, 7), (3, 56)] {
        let id = talk.send_records(50000, &[int("TopicData.PartitionData.Index", partition)]);
        talk.confirm(
            50000,
            id,
            &[int("Responses.PartitionResponses.Index", partition), int(PRODUCE_ERROR, code)],
        );
    }
    talk.exchange(50001, ("ListOffsets", 5), 1200, &[], &[]);
    let lines = unexplained(talk, &[]);
    assert_eq!(lines.len(), 3, "{lines:?}");
    assert_eq!(lines[1], "also LEADER_NOT_AVAILABLE, REQUEST_TIMED_OUT, KAFKA_STORAGE_ERROR");
}

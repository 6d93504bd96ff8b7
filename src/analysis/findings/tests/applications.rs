//! The applications in the summary, and the readers that owe nothing.

use crate::analysis::findings::testing::*;

fn summary(talk: Talk) -> String {
    talk.finish().findings().summary.join("\n")
}

/// A member of the group reads orders, and a producer on a port writes to a topic.
fn pair(consumer: &'static str, producer: &'static str, port: u16, output: &str) -> Talk {
    let mut talk = checked();
    talk.client_id = consumer;
    talk.ping(50000);
    talk.group(50000, ("JoinGroup", 5), &[text("MemberId", "")], &[text("MemberId", "member-1")]);
    talk.read_from(50100, "orders");
    talk.client_id = producer;
    talk.ping(port);
    talk.write_to(port, output);
    talk
}

const LINE: &str = "application billing: reads orders and writes invoices";

#[test]
fn each_tie_makes_an_application() {
    assert!(summary(pair("pricer", "pricer", 50200, "invoices")).starts_with(LINE));
    assert!(summary(pair("sarama", "sarama", 50100, "invoices")).starts_with(LINE));
    let streams = pair("a-StreamThread-1-consumer", "a-StreamThread-2-producer", 50200, "invoices");
    assert!(summary(streams).starts_with(&format!("Streams {LINE}")));
    let mut talk = pair("in", "out", 50200, "invoices");
    let request = [text("Topics.Name", "orders"), text("TransactionalId", "out-0")];
    talk.group(50200, ("TxnOffsetCommit", 3), &request, &request[..1]);
    assert!(summary(talk).starts_with(&format!("{LINE} in transactions")));
}

#[test]
fn neighbors_and_probes_are_no_application() {
    for talk in [
        pair("sarama", "sarama", 50200, "invoices"),
        pair("in", "out", 50200, "invoices"),
        pair("a-StreamThread-1-consumer", "b-StreamThread-1-producer", 50200, "invoices"),
        pair("probe", "probe", 50100, "orders"),
    ] {
        assert!(!summary(talk).contains("application"));
    }
}

#[test]
fn a_common_start_and_end_is_a_guess() {
    let ended = |apart: i64, has_third: bool| {
        let mut talk = pair("in", "out", 50200, "invoices");
        if has_third {
            talk.client_id = "third";
            talk.ping(50300);
            talk.write_to(50300, "audit");
            talk.close(50300, true);
        }
        talk.close(50000, true);
        talk.close(50100, true);
        talk.wait(apart);
        talk.close(50200, true);
        summary(talk)
    };
    assert!(ended(10, false).starts_with(&format!("{LINE} (a guess")));
    assert!(!ended(5000, false).contains("application") && !ended(10, true).contains("application"));
}

/// A consumer gets five compressed records, and stops with fifteen left.
fn stopped(client_id: &'static str, then: impl Fn(&mut Talk)) -> Talk {
    let mut talk = checked();
    talk.client_id = client_id;
    talk.fetch(0, 5, 20, &[("Responses.Partitions.Records", records(5, 1, |batch| batch.attributes = 3))]);
    then(&mut talk);
    talk.wait(6000);
    talk.ping(50000);
    talk
}

#[test]
fn a_finished_restore_is_no_stopped_consumer() {
    let restore = "a-StateUpdater-1-restore-consumer";
    assert_eq!(stopped("cache", |_| {}).found(), [("consumer-stopped", 1)]);
    assert_eq!(stopped(restore, |_| {}).found(), []);
    assert!(!summary(stopped(restore, |_| {})).contains("fetched"));
}

#[test]
fn a_handover_leaves_nothing_but_another_reader_does() {
    let followed_by = |client_id: &'static str, offset: i64| {
        summary(stopped("store-2", |talk| {
            talk.client_id = client_id;
            let request = [
                int("ReplicaId", -1),
                text("Topics.Topic", "orders"),
                int("Topics.Partitions.FetchOffset", offset),
            ];
            let batch = records(20 - offset as usize, 1, |batch| batch.base_offset = offset);
            let response = [text("Responses.Topic", "orders"), ("Responses.Partitions.Records", batch)];
            talk.exchange(50101, ("Fetch", 11), 1, &request, &response);
        }))
    };
    let followed_at = |offset| followed_by("store-3", offset);
    assert!(followed_by("kcat", 4).contains("15 offsets not fetched yet"));
    let handover = followed_at(4);
    assert!(
        handover.contains("store-3 took over") && !handover.contains("15 offsets not fetched yet"),
        "{handover}"
    );
    assert!(
        followed_at(0).contains("15 offsets not fetched yet")
            && followed_at(9).contains("15 offsets not fetched yet")
    );
}

//! Each fixed limit of the analysis is reported when it loses something, and not before.

use crate::analysis::findings::testing::*;
use crate::analysis::testing::marker;

/// Asserts that a conversation is complete with `limit`, and incomplete with one more.
#[track_caller]
fn assert_limit(limit: u16, words: &str, converse: impl Fn(&mut Talk, u16)) {
    let [within, beyond] = [limit, limit + 1].map(|count| {
        let mut talk = checked();
        converse(&mut talk, count);
        talk.finish().findings().incomplete
    });
    assert_eq!(within, []);
    assert!(matches!(&beyond[..], [only] if only.what.contains(words)), "{beyond:?}");
}

/// Has one record acknowledged at an offset. A `producer` of -1 is not idempotent.
fn write(talk: &mut Talk, port: u16, producer: i64, offset: i64) {
    let batch = records(1, 3, |batch| {
        batch.producer_id = producer;
        batch.producer_epoch = 0;
        batch.base_sequence = 0;
        batch.base_timestamp += i64::from(port);
    });
    let id = talk.send_records(port, &[(RECORDS, batch)]);
    talk.confirm(port, id, &[int("Responses.PartitionResponses.BaseOffset", offset)]);
}

/// Fetches with read_uncommitted. A `replica` of -1 is a consumer.
fn fetch(talk: &mut Talk, port: u16, replica: i64, offset: i64, batch: Value) {
    let request = [
        int("ReplicaId", replica),
        text("Topics.Topic", "orders"),
        int("Topics.Partitions.FetchOffset", offset),
    ];
    let response = [
        text("Responses.Topic", "orders"),
        int("Responses.Partitions.HighWatermark", offset + 1),
        ("Responses.Partitions.Records", batch),
    ];
    talk.exchange(port, ("Fetch", 11), 1, &request, &response);
}

#[test]
fn addresses_of_a_broker() {
    assert_limit(32, "addresses", |talk, count| {
        for number in 0..count {
            talk.metadata(50000, &format!("broker-{number}"), &[]);
        }
    });
}

#[test]
fn periods_of_a_partition() {
    assert_limit(256, "leaders", |talk, count| {
        for epoch in 0..i64::from(count) {
            talk.replicas((1 + epoch % 2, epoch), &[1, 2], &[1, 2], &[]);
        }
    });
}

#[test]
#[ignore = "slow"]
fn followers_of_a_partition() {
    assert_limit(1024, "followers", |talk, count| {
        for node in 0..count {
            fetch(talk, 40000 + node, node.into(), 0, records(1, 1, |_| {}));
        }
    });
}

#[test]
#[ignore = "slow"]
fn producers_that_precede_a_retry() {
    let [within, beyond] = [1024, 1025].map(|count| {
        let mut talk = checked();
        for producer in 0..count {
            write(&mut talk, 50000, producer, producer + 1);
        }
        write(&mut talk, 50000, 0, 1);
        let mut limits = talk.finish().findings().incomplete;
        // The comparison of sequence numbers has a lower limit of its own.
        let lower = limits.iter().position(|limit| limit.what.contains("more than 16 producers"));
        limits.remove(lower.unwrap());
        limits
    });
    assert_eq!(within, []);
    assert!(matches!(&beyond[..], [only] if only.what.contains("too many producers")), "{beyond:?}");
}

#[test]
fn ranges_that_a_truncation_takes() {
    assert_limit(32, "lost records", |talk, count| {
        for step in 1..=100 {
            write(talk, 50000, -1, 2 * step);
        }
        write(talk, 50001, -1, 202 - 2 * i64::from(count));
    });
}

#[test]
fn leaders_whose_records_a_truncation_takes() {
    assert_limit(16, "lost records", |talk, count| {
        for epoch in 0..=count {
            let leader = 1 + epoch % 2;
            talk.replicas((leader.into(), epoch.into()), &[1, 2], &[1, 2], &[]);
            talk.broker = (1 + leader as u8, 9092);
            write(talk, 50000 + epoch, -1, if epoch == count { 1 } else { 1 + i64::from(epoch) });
        }
    });
}

#[test]
fn error_codes_of_an_operation() {
    assert_limit(6, "different errors", |talk, count| {
        for code in &[2, 3, 5, 6, 7, 19, 20][..count.into()] {
            talk.produce(50000, 1, *code);
        }
    });
}

#[test]
fn consumers_with_one_client_id() {
    assert_limit(256, "same client id", |talk, count| {
        for offset in 0..2 {
            for port in 40000..40000 + count {
                fetch(talk, port, -1, offset, records(1, 1, |batch| batch.base_offset = offset));
            }
        }
    });
}

#[test]
#[ignore = "slow"]
fn open_transactions_of_a_partition() {
    assert_limit(1024, "aborted records", |talk, count| {
        for producer in 0..i64::from(count) {
            let batch = records(1, 1, |batch| {
                batch.base_offset = producer;
                batch.attributes = 0x10;
                batch.producer_id = producer;
            });
            fetch(talk, 50000, -1, producer, batch);
        }
        fetch(talk, 50000, -1, count.into(), marker(count.into(), i64::from(count) - 1, false));
    });
}

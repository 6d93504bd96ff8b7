//! Numbers that follow from outcomes, and not from what was sent.

use crate::analysis::testing::{CATALOGUE, Conversation, Set, counted, records};
use crate::analysis::{GroupCounts, PartitionCounts, Statistics, Table, TableChoice, TableKind};
use crate::protocol::encode::record_values::{Batch, Record, Records};
use crate::protocol::layout::value::Value::{self, Int};
use crate::protocol::schema::Direction;
use crate::query::Filter;
use crate::support::budget::Budget;

type Talk = Conversation<Statistics<'static>>;

fn batch(base_offset: i64, count: usize, change: impl Fn(&mut Batch)) -> Vec<u8> {
    let change = |batch: &mut Batch| {
        batch.base_offset = base_offset;
        change(batch);
    };
    let Value::Bytes(bytes) = records(count, 10, change) else { panic!("not bytes") };
    bytes
}

fn plain(base_offset: i64, count: usize) -> Vec<u8> {
    batch(base_offset, count, |_| {})
}

fn transactional(base_offset: i64, count: usize) -> Vec<u8> {
    batch(base_offset, count, |batch| {
        (batch.attributes, batch.producer_id, batch.producer_epoch) = (0x10, 7, 0)
    })
}

fn marker(offset: i64, is_commit: bool) -> Vec<u8> {
    batch(offset, 1, |batch| {
        (batch.attributes, batch.producer_id) = (0x30, 7);
        let (key, value) = (Some(vec![0, 0, 0, is_commit.into()]), Some(vec![0; 6]));
        batch.records = Records::Values(vec![Record { key, value, ..Record::default() }]);
    })
}

/// Fetches from `orders-0`, whose high watermark is 100.
fn fetch_with(talk: &mut Talk, port: u16, offset: i64, batches: &[u8], [request, response]: [Set<'_>; 2]) {
    let asked = [
        ("ReplicaId", Int(-1)),
        ("Topics.Topic", "orders".into()),
        ("Topics.Partitions.FetchOffset", Int(offset)),
    ];
    let answer = [
        ("Responses.Topic", "orders".into()),
        ("Responses.Partitions.HighWatermark", Int(100)),
        ("Responses.Partitions.Records", Value::Bytes(batches.to_vec())),
    ];
    talk.exchange(port, ("Fetch", 11), 1, &[&asked, request].concat(), &[&answer, response].concat());
}

fn fetch(talk: &mut Talk, port: u16, offset: i64, batches: &[u8]) {
    fetch_with(talk, port, offset, batches, [&[]; 2]);
}

fn partition(converse: impl Fn(&mut Talk)) -> PartitionCounts {
    let mut talk = counted(TableKind::Partition);
    converse(&mut talk);
    let Table::Partitions(mut rows) = talk.table() else { panic!("another table") };
    assert_eq!(rows.len(), 1, "{rows:?}");
    rows.remove(0).counts
}

/// The records that consumers got for the first time, and again.
fn consumed(converse: impl Fn(&mut Talk)) -> [u64; 2] {
    let fetched = partition(converse).fetched;
    [fetched.records, fetched.repeated]
}

fn group(converse: impl Fn(&mut Talk)) -> GroupCounts {
    let mut talk = counted(TableKind::Group);
    converse(&mut talk);
    let Table::Groups(mut rows) = talk.table() else { panic!("another table") };
    assert_eq!(rows.len(), 1, "{rows:?}");
    rows.remove(0).counts
}

fn commit(talk: &mut Talk, api: &str, offset: i64, error: i64) {
    let mut request = vec![
        ("GroupId", "billing".into()),
        ("Topics.Name", "orders".into()),
        ("Topics.Partitions.CommittedOffset", Int(offset)),
    ];
    if api == "TxnOffsetCommit" {
        request.extend([("TransactionalId", "payments".into()), ("ProducerId", Int(7))]);
    }
    talk.exchange(
        50000,
        (api, 3),
        1,
        &request,
        &[("Topics.Name", "orders".into()), ("Topics.Partitions.ErrorCode", Int(error))],
    );
}

fn end(talk: &mut Talk, is_commit: bool, error: i64) {
    let request = [
        ("TransactionalId", "payments".into()),
        ("ProducerId", Int(7)),
        ("Committed", Value::Bool(is_commit)),
    ];
    talk.exchange(50000, ("EndTxn", 3), 1, &request, &[("ErrorCode", Int(error))]);
}

#[test]
fn a_partial_batch_and_records_before_the_offset_are_not_consumed() {
    let both = [plain(0, 4), plain(4, 6)].concat();
    assert_eq!(consumed(|talk| fetch(talk, 50000, 0, &both)), [10, 0]);
    assert_eq!(consumed(|talk| fetch(talk, 50000, 3, &both)), [7, 0]);
    assert_eq!(consumed(|talk| fetch(talk, 50000, 0, &both[..both.len() - 1])), [4, 0]);
}

#[test]
fn records_count_once_for_each_consumer() {
    let read = |fetches: &[(u16, i64)]| {
        consumed(|talk| fetches.iter().for_each(|(port, at)| fetch(talk, *port, *at, &plain(*at, 10))))
    };
    assert_eq!(read(&[(50000, 0), (50000, 10)]), [20, 0]);
    assert_eq!(read(&[(50000, 0), (50000, 7), (50000, 7)]), [17, 13]);
    assert_eq!(read(&[(50000, 0), (50000, 50), (50000, 20), (50000, 45)]), [35, 5]);
    // Two consumers have the same client id.
    assert_eq!(read(&[(50000, 0), (50001, 0)]), [20, 0]);
    let restarted = consumed(|talk| {
        fetch(talk, 50000, 0, &plain(0, 10));
        talk.close(50000, true);
        fetch(talk, 50001, 6, &plain(0, 10));
    });
    assert_eq!(restarted, [10, 4]);
    let follower =
        partition(|talk| fetch_with(talk, 50000, 0, &plain(0, 10), [&[("ReplicaId", Int(2))], &[]]));
    assert_eq!((follower.fetched.records, follower.fetched.replicated, follower.lag), (0, 10, None));
}

#[test]
fn markers_and_aborted_records_are_not_consumed() {
    let log = [transactional(0, 3), marker(3, false), transactional(4, 2), marker(6, true)].concat();
    let aborted = Value::Struct(crate::protocol::layout::value::Struct {
        fields: vec![Int(7), Int(0)],
        ..Default::default()
    });
    let response = [("Responses.Partitions.AbortedTransactions", Value::Array(vec![aborted]))];
    let read = |level| {
        consumed(|talk| fetch_with(talk, 50000, 0, &log, [&[("IsolationLevel", Int(level))], &response]))
    };
    assert_eq!([read(0), read(1)], [[5, 0], [2, 0]]);
}

#[test]
fn compaction_leaves_neither_records_nor_lag() {
    // Of the offsets 60 to 99, the first three are left.
    let compacted = batch(60, 3, |batch| batch.last_offset_delta = 39);
    for (offset, expected) in [(0, 3), (61, 2), (70, 0)] {
        let counts = partition(|talk| fetch(talk, 50000, offset, &compacted));
        assert_eq!((counts.fetched.records, counts.lag.unwrap().records), (expected, 0));
    }
}

#[test]
fn only_accepted_commits_count() {
    let after = |converse: &dyn Fn(&mut Talk)| {
        let counts = group(|talk| {
            commit(talk, "OffsetCommit", 10, 0);
            fetch(talk, 50001, 10, &[]);
            converse(talk);
        });
        (counts.commits, counts.lag.unwrap().records)
    };
    assert_eq!(after(&|talk| commit(talk, "OffsetCommit", 100, 0)), (2, 0));
    assert_eq!(after(&|talk| commit(talk, "OffsetCommit", 100, 22)), (1, 90));
    for (is_commit, error, expected) in [(true, 0, (2, 0)), (false, 0, (1, 90)), (true, 90, (1, 90))] {
        let found = after(&|talk| {
            commit(talk, "TxnOffsetCommit", 100, 0);
            end(talk, is_commit, error);
        });
        assert_eq!(found, expected);
    }
}

#[test]
fn a_negative_commit_replaces_the_committed_offset() {
    let after = |offsets: &[i64], error: i64| {
        let mut talk = counted(TableKind::Ledger);
        commit(&mut talk, "OffsetCommit", 10, 0);
        for offset in offsets {
            commit(&mut talk, "OffsetCommit", *offset, error);
        }
        let Table::Ledger(rows) = talk.table() else { panic!("another table") };
        assert_eq!(rows.len(), 1, "{rows:?}");
        (rows[0].counts.commits, rows[0].counts.committed)
    };
    assert_eq!(after(&[-2], 0), (2, None));
    assert_eq!(after(&[-2], 22), (1, Some(10)));
    assert_eq!(after(&[-2, 0], 0), (3, Some(0)));
}

#[test]
fn transactions_end_by_a_response_or_by_a_marker() {
    let after = |converse: &dyn Fn(&mut Talk)| {
        let mut talk = counted(TableKind::TransactionalId);
        let request = [
            ("TransactionalId", "payments".into()),
            ("Acks", Int(-1)),
            ("TopicData.Name", "orders".into()),
            ("TopicData.PartitionData.Records", Value::Bytes(transactional(0, 2))),
        ];
        talk.exchange(
            50000,
            ("Produce", 9),
            1,
            &request,
            &[("Responses.Name", "orders".into()), ("Responses.PartitionResponses.BaseOffset", Int(20))],
        );
        converse(&mut talk);
        let Table::TransactionalIds(rows) = talk.table() else { panic!("another table") };
        [rows[0].counts.committed, rows[0].counts.aborted, rows[0].counts.open]
    };
    assert_eq!(after(&|talk| [51, 51, 0].iter().for_each(|error| end(talk, true, *error))), [1, 0, 0]);
    assert_eq!(after(&|talk| end(talk, true, 51)), [0, 0, 1]);
    assert_eq!(after(&|talk| fetch(talk, 50001, 22, &marker(22, false))), [0, 1, 0]);
    // That of an earlier transaction.
    assert_eq!(after(&|talk| fetch(talk, 50001, 19, &marker(19, true))), [0, 0, 1]);
}

#[test]
fn a_high_watermark_is_old_unless_its_session_confirms_it() {
    let is_old = |epoch, throttle| {
        let counts = group(|talk| {
            commit(talk, "OffsetCommit", 10, 0);
            fetch(talk, 50001, 10, &[]);
            talk.wait(30_000);
            let request = [("SessionEpoch", Int(epoch)), ("Topics", Value::Array(vec![]))];
            let response = [("ThrottleTimeMs", Int(throttle)), ("Responses", Value::Array(vec![]))];
            talk.exchange(50001, ("Fetch", 11), 1, &request, &response);
        });
        counts.lag.unwrap().is_old
    };
    assert_eq!([is_old(1, 0), is_old(0, 0), is_old(1, 500)], [false, true, true]);
}

#[test]
fn members_that_join_again_are_not_counted_again() {
    let counts = group(|talk| {
        let group = ("GroupId", Value::from("billing"));
        for generation in 1..=4 {
            for port in [50000, 50001] {
                let id = Value::from(&*format!("{port}-{generation}"));
                let response =
                    [("GenerationId", Int(generation)), ("MemberId", id), ("Members", Value::Array(vec![]))];
                talk.exchange(
                    port,
                    ("JoinGroup", 5),
                    1,
                    &[group.clone(), ("MemberId", "".into()), ("SessionTimeoutMs", Int(9000))],
                    &response,
                );
            }
        }
        talk.exchange(50000, ("LeaveGroup", 1), 1, &[group, ("MemberId", "50000-4".into())], &[]);
    });
    assert_eq!((counts.members, counts.members_at_end), (2, 1));
}

#[test]
fn a_member_whose_partition_another_one_gets_is_gone() {
    let at_end = |second_partition: i64| {
        let counts = group(|talk| {
            for (port, member, partition) in [(50000, "member-1", 0), (50001, "member-2", second_partition)] {
                let request = [("GroupId", "billing".into()), ("MemberId", member.into())];
                let response = [
                    ("MemberEpoch", Int(1)),
                    ("Assignment.TopicPartitions.TopicId", Value::Uuid([9; 16])),
                    ("Assignment.TopicPartitions.Partitions", Value::Array(vec![Int(partition)])),
                ];
                talk.exchange(port, ("ConsumerGroupHeartbeat", 0), 1, &request, &response);
            }
        });
        counts.members_at_end
    };
    assert_eq!([0, 1].map(at_end), [1, 2]);
}

#[test]
fn the_records_of_a_partly_sent_request_are_unconfirmed() {
    for (acks, is_closed) in [(0, false), (0, true), (1, false), (1, true)] {
        let produced = |unsent: usize| {
            let counts = partition(|talk| {
                talk.exchange(50000, ("ApiVersions", 0), 1, &[], &[]);
                let request = [
                    ("Acks", Int(acks)),
                    ("TopicData.Name", "orders".into()),
                    ("TopicData.PartitionData.Records", Value::Bytes(plain(0, 10))),
                ];
                let frame = talk.frame(Direction::Request, "Produce", 9, &request, 2);
                talk.send(50000, true, &frame[..frame.len() - unsent]);
                if is_closed {
                    talk.close(50000, true);
                }
            });
            (counts.produced.records, counts.produced.unconfirmed)
        };
        assert_eq!([0, 50].map(produced), [(10, 0), (0, 10)], "acks={acks}, closed: {is_closed}");
    }
}

/// A response with ten records whose request precedes the capture, and then something else.
fn after_an_early_response(then: impl Fn(&mut Talk)) -> [u64; 3] {
    let fetched = partition(|talk| {
        talk.join_midway(50000);
        let response = [
            ("Responses.Topic", "orders".into()),
            ("Responses.Partitions.HighWatermark", Int(100)),
            ("Responses.Partitions.Records", Value::Bytes(plain(0, 10))),
        ];
        talk.response(50000, "Fetch", 11, &response, 77);
        then(talk);
    })
    .fetched;
    assert_eq!(fetched.unconfirmed, 0);
    [fetched.records, fetched.repeated, fetched.replicated]
}

#[test]
fn the_next_request_tells_who_got_an_early_response() {
    assert_eq!(after_an_early_response(|talk| fetch(talk, 50000, 6, &plain(6, 10))), [16, 4, 0]);
    let follower = [&[("ReplicaId", Int(2))][..], &[]];
    assert_eq!(
        after_an_early_response(|talk| fetch_with(talk, 50000, 10, &plain(10, 5), follower)),
        [0, 0, 15]
    );
    assert_eq!(after_an_early_response(|_| {}), [10, 0, 0]);
}

#[test]
fn a_reader_that_jumps_often_is_counted_exactly() {
    let jumps = consumed(|talk| {
        for offset in (0..40).chain([0]).map(|step| 2 * step) {
            fetch(talk, 50000, offset, &plain(offset, 1));
        }
    });
    assert_eq!(jumps, [40, 1]);
}

#[test]
fn a_topic_id_that_is_named_later_has_the_row_of_its_name() {
    let counts = partition(|talk| {
        let id = Value::Uuid([9; 16]);
        fetch(talk, 50001, 0, &plain(0, 1));
        for _ in 0..2 {
            let response = [
                ("Responses.TopicId", id.clone()),
                ("Responses.Partitions.Records", Value::Bytes(plain(0, 4))),
            ];
            talk.exchange(
                50000,
                ("Fetch", 13),
                1,
                &[("ReplicaId", Int(-1)), ("Topics.TopicId", id.clone())],
                &response,
            );
            talk.exchange(
                50000,
                ("Metadata", 12),
                1,
                &[],
                &[("Topics.Name", "orders".into()), ("Topics.TopicId", id.clone())],
            );
        }
    });
    assert_eq!([counts.fetched.records, counts.fetched.repeated, counts.fetched.clients.count], [5, 4, 1]);
}

#[test]
fn each_topic_has_its_own_outcome_in_sections_of_any_size() {
    let (mut request, mut response) = (vec![("Acks".to_owned(), Int(1))], Vec::new());
    for topic in 0..20 {
        let name = Value::from(&*format!("{topic}"));
        request.push((format!("TopicData.{topic}.Name"), name.clone()));
        request.push((format!("TopicData.{topic}.PartitionData.Records"), Value::Bytes(plain(0, topic + 1))));
        // The response has another order.
        response.push((format!("Responses.{}.Name", 19 - topic), name));
        response.push((
            format!("Responses.{}.PartitionResponses.ErrorCode", 19 - topic),
            Int([0, 10, 29][topic % 3]),
        ));
    }
    let [request, response] = [&request, &response]
        .map(|set| set.iter().map(|(path, value)| (&**path, value.clone())).collect::<Vec<_>>());
    for nodes in (20..50).chain([10_000]) {
        let kinds = [TableKind::Topic, TableKind::Api];
        let statistics = Statistics::with_catalogue(
            &CATALOGUE,
            &Filter::default(),
            &TableChoice::new(&kinds, 20),
            &Budget::default(),
        );
        let mut talk = Conversation::in_sections(statistics, nodes);
        talk.exchange(50000, ("Produce", 9), 1, &request, &response);
        let [Table::Topics(rows), Table::Apis(apis)] = &talk.finish().finish()[..] else {
            panic!("other tables")
        };
        assert_eq!(rows.len(), 20);
        for row in rows {
            let topic: u64 = row.key.as_ref().unwrap().parse().unwrap();
            let expected = if topic.is_multiple_of(3) { [topic + 1, 0, 0] } else { [0, topic + 1, 1] };
            assert_eq!(
                [row.counts.produced.records, row.counts.produced.refused, row.counts.errors],
                expected,
                "{nodes}"
            );
        }
        let codes = apis[0].counts.error_codes.iter().map(|error| (error.code, error.count));
        assert_eq!(codes.collect::<Vec<_>>(), [(10, 1), (29, 1)]);
    }
}

#[test]
fn a_retransmission_with_a_dsack_is_not_a_loss() {
    let mut talk = counted(TableKind::Connection);
    talk.exchange(50000, ("Metadata", 9), 1, &[], &[]);
    talk.wait(200);
    (0..3).for_each(|_| talk.send_again(50000, true, 20));
    talk.acknowledge_duplicate(50000, false, 20);
    let Table::Connections(rows) = talk.table() else { panic!("another table") };
    assert_eq!((rows[0].counts.retransmissions, rows[0].counts.spurious_retransmissions), ([3, 0], 1));
}

#[test]
fn failed_connections_to_brokers_have_a_table() {
    let tables = |port| {
        let mut talk = counted(TableKind::Client);
        talk.broker.1 = port;
        (50000..50003).for_each(|port| talk.refused(port));
        talk.finish().finish()
    };
    let [_, Table::FailedConnections(rows)] = &tables(9092)[..] else { panic!("other tables") };
    assert_eq!((&*rows[0].key.as_ref().unwrap().reason, rows[0].counts), ("refused", 3));
    assert_eq!(tables(80).len(), 1);
}

#[test]
fn memory_does_not_grow_with_the_length_of_the_capture() {
    let budget = Budget::default();
    let kinds = [
        TableKind::Api,
        TableKind::Client,
        TableKind::Partition,
        TableKind::Group,
        TableKind::TransactionalId,
        TableKind::Ledger,
    ];
    let mut talk = Conversation::new(Statistics::with_catalogue(
        &CATALOGUE,
        &Filter::default(),
        &TableChoice::new(&kinds, 20),
        &budget,
    ));
    let available: Vec<usize> = (0..60)
        .map(|round| {
            let (port, offset) = (50001 + round, i64::from(round) * 2);
            fetch(&mut talk, port, offset, &plain(offset, 2));
            commit(&mut talk, "TxnOffsetCommit", offset, 0);
            end(&mut talk, true, 0);
            talk.close(port, true);
            budget.available(crate::support::budget::Share::Tables)
        })
        .collect();
    assert_eq!(available[30], available[59]);
}

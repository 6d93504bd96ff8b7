//! A message that the capture has only in part, or without its request, gives only the facts that are
//! certain.

use crate::analysis::testing::{Conversation, counted, records};
use crate::analysis::{Api, Table, TableKind};
use crate::capture::{Message, Sink, TopicNames};
use crate::protocol::layout::value::Value;
use crate::protocol::schema::Direction;

/// The last message of a capture.
#[derive(Clone, Copy, PartialEq, Default, Debug)]
struct Last {
    is_unfinished: bool,
    is_malformed: bool,
}

impl Sink for Last {
    fn message(&mut self, message: &mut Message<'_>, _: &TopicNames) -> std::io::Result<()> {
        *self = Last { is_unfinished: message.is_unfinished, is_malformed: message.is_malformed() };
        Ok(())
    }
}

#[test]
fn a_message_that_is_still_arriving_is_not_malformed() {
    let unfinished = Last { is_unfinished: true, is_malformed: false };
    let last = |send: &dyn Fn(&mut Conversation<Last>, &[u8])| {
        let mut talk = Conversation::new(Last::default());
        talk.exchange(50000, ("Metadata", 9), 1, &[], &[]);
        let id = talk.request(50000, "Metadata", 9, &[]);
        let frame = talk.frame(Direction::Response, "Metadata", 9, &[], id);
        send(&mut talk, &frame);
        talk.finish()
    };
    for length in 8..40 {
        assert_eq!(last(&|talk, frame| talk.send(50000, false, &frame[..length])), unfinished, "{length}");
    }
    let awaits_retransmission = last(&|talk, frame| {
        talk.send(50000, false, &frame[..20]);
        talk.skip(50000, false, 10);
        talk.send(50000, false, &frame[30..]);
    });
    assert_eq!(awaits_retransmission, unfinished);

    assert_eq!(last(&|talk, frame| talk.send(50000, false, frame)), Last::default());
    let is_closed = last(&|talk, frame| {
        talk.send(50000, false, &frame[..20]);
        talk.close(50000, false);
    });
    assert_eq!(is_closed, Last::default());
    let is_too_short =
        last(&|talk, frame| talk.send(50000, false, &[&[0, 0, 0, 16], &frame[4..20]].concat()));
    assert_eq!(is_too_short, Last { is_unfinished: false, is_malformed: true });
}

#[test]
fn a_response_without_its_request_has_an_error_only_if_no_other_api_fits() {
    let lone = |api: &str, version: i16, values: &[(&str, Value)]| {
        let mut talk = counted(TableKind::Api);
        talk.exchange(50000, ("Metadata", 9), 1, &[], &[]);
        talk.response(50000, api, version, values, 2);
        let Table::Apis(rows) = talk.table() else { panic!("another table") };
        let row = rows.into_iter().find(|row| !matches!(row.key, Some(Api::Known { .. }))).unwrap();
        (row.key.unwrap(), row.counts.errors)
    };
    for end_offset in [3, 14, 52, 128, 5000] {
        let values = [
            ("Topics.Topic", Value::from("orders")),
            ("Topics.Partitions.EndOffset", Value::Int(end_offset)),
        ];
        assert_eq!(lone("OffsetForLeaderEpoch", 3, &values).1, 0, "{end_offset}");
    }
    let values = [("Topics.Topic", Value::from("orders")), ("Topics.Partitions.EndOffset", Value::Int(14))];
    assert_eq!(lone("OffsetForLeaderEpoch", 3, &values).0, Api::Unidentified);
    let values = [
        ("Responses.Name", Value::from("orders")),
        ("Responses.PartitionResponses.ErrorCode", Value::Int(6)),
    ];
    assert!(matches!(lone("Produce", 9, &values), (Api::Identified { key: 0, .. }, 1)));
}

#[test]
fn a_truncated_fetch_is_a_consumers_only_if_it_shows_that() {
    let delivered = |topic_id: u128, log_start: i64| {
        let topic_id = Value::Uuid(topic_id.to_be_bytes());
        let mut talk = counted(TableKind::Topic);
        talk.exchange(50000, ("Metadata", 9), 1, &[], &[]);
        let request = [
            ("Topics.TopicId", topic_id.clone()),
            ("Topics.Partitions.LogStartOffset", Value::Int(log_start)),
            ("Topics.Partitions.1.Partition", Value::Int(1)),
            ("Topics.Partitions.2.Partition", Value::Int(2)),
        ];
        talk.snap_length = 160;
        let id = talk.request(50000, "Fetch", 15, &request);
        talk.snap_length = usize::MAX;
        let response =
            [("Responses.TopicId", topic_id), ("Responses.Partitions.Records", records(3, 1, |_| {}))];
        talk.response(50000, "Fetch", 15, &response, id);
        let Table::Topics(rows) = talk.table() else { panic!("another table") };
        rows.iter().map(|row| row.counts.fetched.records).sum::<u64>()
    };
    assert_eq!(delivered(7, -1), 3);
    assert_eq!(delivered(7, 0), 0);
    // The id of the metadata log.
    assert_eq!(delivered(1, -1), 0);
}

//! Profiles as the statistics show them.

use super::{ClientEnd, ClientRole};
use crate::analysis::settings::KeyHash;
use crate::analysis::testing::{Conversation, counted, records};
use crate::analysis::{ClientProfile, Statistics, Table, TableKind};
use crate::protocol::encode::record_values::{Record, Records};
use crate::protocol::layout::value::Value;

const MILLISECOND: i64 = 1_000_000;

/// A batch with one record.
pub(in crate::analysis) fn batch(offset: i64, codec: i16, key: Option<&[u8]>, value: Option<&[u8]>) -> Value {
    records(1, 0, |batch| {
        let record = Record { key: key.map(Vec::from), value: value.map(Vec::from), ..Record::default() };
        (batch.base_offset, batch.attributes, batch.records) = (offset, codec, Records::Values(vec![record]));
    })
}

fn profile(talk: Conversation<Statistics<'_>>) -> ClientProfile {
    let Table::Profiles(mut rows) = talk.table() else { panic!("another table") };
    assert_eq!(rows.len(), 1);
    rows.remove(0).counts
}

#[test]
fn a_producer_in_the_terms_of_its_library() {
    let mut talk = counted(TableKind::Profile);
    talk.client_id = "sarama";
    let topic =
        [("Topics.Name", Value::from("orders")), ("Topics.Partitions.1.PartitionIndex", Value::Int(1))];
    talk.exchange(50000, ("Metadata", 9), 1, &topic[..1], &topic);
    for number in 0..40 {
        let key = format!("customer-{}", number % 20);
        let request = [
            ("Acks", Value::Int(-1)),
            ("TimeoutMs", Value::Int(10_000)),
            ("TopicData.Name", Value::from("orders")),
            ("TopicData.PartitionData.Index", Value::Int((KeyHash::Crc32.of(key.as_bytes()) % 2).into())),
            ("TopicData.PartitionData.Records", batch(0, 0, Some(key.as_bytes()), None)),
        ];
        talk.exchange(50000, ("Produce", 9), 1, &request, &[]);
    }
    talk.close(50000, true);
    let found = profile(talk);
    assert_eq!((found.role, found.end, found.sent_records), (ClientRole::Producer, ClientEnd::Closed, 40));
    let changed = found.settings.iter().filter(|one| one.is_default != Some(true));
    assert_eq!(
        changed.map(|one| (&*one.name, &*one.value)).collect::<Vec<_>>(),
        [("Producer.RequiredAcks", "WaitForAll")]
    );
    let keys = &found.keys[0];
    assert_eq!(
        (keys.keys, keys.records_with_top_key, keys.spread_keys, keys.partitioner),
        (20, 2, 0, Some("crc32"))
    );
}

#[test]
fn a_commit_during_a_long_poll_counts_once() {
    let mut talk = counted(TableKind::Profile);
    for _ in 0..30 {
        talk.wait(40);
        let fetch = talk.request(50001, "Fetch", 11, &[("ReplicaId", Value::Int(-1))]);
        talk.wait(20);
        talk.exchange(50000, ("OffsetCommit", 7), 10, &[], &[]);
        talk.wait(30);
        talk.response(50001, "Fetch", 11, &[], fetch);
    }
    let time = profile(talk).time.unwrap();
    let rounded =
        [time.commits, time.records, time.nothing].map(|time| (time + MILLISECOND / 2) / MILLISECOND);
    assert_eq!(rounded, [300, 1500, 1160]);
}

#[test]
fn a_capture_at_the_broker_shows_the_network() {
    let mut talk = counted(TableKind::Profile);
    talk.connect(50000);
    for _ in 0..10 {
        talk.wait(25);
        talk.exchange(50000, ("Metadata", 9), 2, &[], &[]);
    }
    let found = profile(talk);
    let time = found.time.unwrap();
    let rounded = [found.round_trip.unwrap(), time.network, time.broker, time.nothing]
        .map(|time| (time + MILLISECOND / 2) / MILLISECOND);
    assert_eq!(rounded, [25, 250, 20, 0]);
}

/// The settings of a client that sends one Fetch request.
fn fetch_settings(client_id: &'static str, version: i16, replica: i64) -> Vec<(String, String)> {
    let mut talk = counted(TableKind::Profile);
    talk.client_id = client_id;
    talk.exchange(
        50000,
        ("Fetch", version),
        1,
        &[("ReplicaId", Value::Int(replica)), ("MaxWaitMs", Value::Int(700))],
        &[],
    );
    profile(talk).settings.into_iter().map(|one| (one.name, one.value)).collect()
}

#[test]
fn only_what_a_request_declares_is_a_setting() {
    let has_isolation =
        |version| fetch_settings("rdkafka", version, -1).iter().any(|(name, _)| name == "isolation.level");
    assert_eq!([3, 4].map(has_isolation), [false, true]);
    let follower = fetch_settings("broker-2-fetcher-0", 11, 2);
    assert!(follower.contains(&("replica.fetch.wait.max.ms".to_owned(), "700".to_owned())));
    assert!(follower.iter().all(|(name, _)| name.starts_with("replica.")));
}

#[test]
fn the_software_tells_the_release_and_its_defaults() {
    let found = |version: &str| {
        let mut talk = counted(TableKind::Profile);
        let software = [
            ("ClientSoftwareName", Value::from("apache-kafka-java")),
            ("ClientSoftwareVersion", Value::from(version)),
        ];
        talk.exchange(50000, ("ApiVersions", 3), 1, &software, &[]);
        talk.exchange(50000, ("Produce", 8), 1, &[("Acks", Value::Int(1))], &[]);
        let found = profile(talk);
        assert_eq!(found.software.unwrap().version, version);
        (found.release, found.settings[0].is_default)
    };
    assert_eq!(found("2.8.1"), (Some("2.8.1".to_owned()), Some(true)));
    assert_eq!(found("3.9.0"), (Some("3.9.0".to_owned()), Some(false)));
    assert_eq!(found("unknown"), (None, None));
}

#[test]
fn the_time_of_a_transfer_is_the_networks_unless_the_receiver_holds_it_up() {
    let mut random = fastrand::Rng::with_seed(1);
    for _ in 0..12 {
        let [sending, waiting, receiving] = [(); 3].map(|()| random.i64(0..4) * 700);
        let mut talk = counted(TableKind::Profile);
        talk.exchange(50000, ("Metadata", 9), 0, &[], &[]);
        talk.request_transfer = sending;
        talk.response_transfer = receiving;
        talk.fills_window = random.bool();
        let expected = if talk.fills_window {
            [0, sending + waiting, receiving]
        } else {
            [sending + receiving, waiting, 0]
        };
        let id = talk.request(50000, "Metadata", 9, &[]);
        talk.acknowledge(50000, false, 512);
        talk.wait(waiting);
        talk.response(50000, "Metadata", 9, &[], id);
        let shares = profile(talk).time.unwrap();
        let found = [shares.network, shares.broker, shares.nothing];
        assert_eq!(found.map(|time| (time + MILLISECOND / 2) / MILLISECOND), expected);
    }
}

//! Identities do not depend on the order in which a capture reveals them.

use crate::analysis::testing::{CATALOGUE, Conversation, counted, records};
use crate::analysis::{Statistics, Table, TableChoice, TableKind};
use crate::protocol::layout::value::Value;
use crate::query::Filter;
use crate::support::budget::Budget;

/// An exchange with the broker at a host. Each cluster has ten hosts and a client of its own.
#[derive(Clone, Copy, Debug)]
enum Step {
    Metadata { host: u8 },
    ProduceByName { host: u8, topic: &'static str, count: usize },
    FetchById { host: u8, count: usize },
    WaitById { host: u8, end: i64 },
    Commit { host: u8, offset: i64 },
}
use Step::*;

impl Step {
    fn run(self, talk: &mut Conversation<Statistics<'_>>) {
        let (Metadata { host }
        | ProduceByName { host, .. }
        | FetchById { host, .. }
        | WaitById { host, .. }
        | Commit { host, .. }) = self;
        let (cluster, port) = (host / 10, 50000 + u16::from(host));
        (talk.broker, talk.client_host) = ((host, 9092), 100 + cluster);
        let (id, orders) = (Value::Uuid([cluster; 16]), ("Topics.Name", Value::from("orders")));
        match self {
            Metadata { .. } => {
                let response = [
                    ("ClusterId", Value::from(&*format!("c{cluster}"))),
                    ("Brokers.Host", Value::from("kafka")),
                    ("Topics.TopicId", id),
                    orders,
                ];
                talk.exchange(port, ("Metadata", 12), 1, &[], &response);
            }
            ProduceByName { topic, count, .. } => {
                let request = [
                    ("Acks", Value::Int(-1)),
                    ("TopicData.Name", Value::from(topic)),
                    ("TopicData.PartitionData.Records", records(count, 1, |_| {})),
                ];
                talk.exchange(port, ("Produce", 9), 1, &request, &[("Responses.Name", Value::from(topic))]);
            }
            FetchById { count, .. } => {
                let response = [
                    ("Responses.TopicId", id.clone()),
                    ("Responses.Partitions.Records", records(count, 1, |_| {})),
                ];
                talk.exchange(
                    port,
                    ("Fetch", 13),
                    1,
                    &[("ReplicaId", Value::Int(-1)), ("Topics.TopicId", id)],
                    &response,
                );
            }
            WaitById { end, .. } => {
                let request = [
                    ("ReplicaId", Value::Int(-1)),
                    ("SessionEpoch", Value::Int(7)),
                    ("Topics", Value::Array(Vec::new())),
                    ("ForgottenTopicsData", Value::Array(Vec::new())),
                ];
                let response = [
                    ("Responses.TopicId", id),
                    ("Responses.Partitions.HighWatermark", Value::Int(end)),
                    ("Responses.Partitions.Records", Value::Bytes(Vec::new())),
                ];
                talk.exchange(port, ("Fetch", 13), 1, &request, &response);
            }
            Commit { offset, .. } => {
                let request = [orders, ("Topics.Partitions.CommittedOffset", Value::Int(offset))];
                talk.exchange(port, ("OffsetCommit", 7), 1, &request, &request[..1]);
            }
        }
    }
}

/// The rows of topics, each with its cluster and its produced and fetched records. `?` marks an inferred name.
fn topics(steps: &[Step]) -> Vec<String> {
    topics_of(counted(TableKind::Topic), steps)
}

/// The same if no event can wait, followed by the notes.
fn impatient_topics(steps: &[Step]) -> Vec<String> {
    let mut notes = Vec::new();
    let budget = Budget::default();
    let mut statistics = Statistics::with_catalogue(
        &CATALOGUE,
        &Filter::default(),
        &TableChoice::new(&[TableKind::Topic], 9),
        &budget,
    )
    .on_note(|note| notes.push(note.to_string()));
    statistics.limit_backlog(0);
    let rows = topics_of(Conversation::new(statistics), steps);
    let is_wrong = notes.iter().any(|note| note.contains("may be wrong"));
    assert_eq!(budget.incomplete().len(), usize::from(is_wrong), "{notes:?}");
    [rows, notes].concat()
}

fn topics_of(mut talk: Conversation<Statistics<'_>>, steps: &[Step]) -> Vec<String> {
    steps.iter().for_each(|step| step.run(&mut talk));
    let Table::Topics(rows) = talk.table() else { panic!("another table") };
    let mut rows = Vec::from_iter(rows.into_iter().map(|row| {
        let (mark, cluster) =
            (if row.counts.is_name_inferred { "?" } else { "" }, row.counts.cluster.unwrap_or_default());
        format!(
            "{}{mark}@{cluster} {} {}",
            row.key.unwrap(),
            row.counts.produced.records,
            row.counts.fetched.records
        )
    }));
    rows.sort();
    rows
}

#[test]
fn two_clusters_stay_apart_in_any_order() {
    let mut steps = [
        Metadata { host: 11 },
        ProduceByName { host: 11, topic: "orders", count: 1 },
        ProduceByName { host: 12, topic: "orders", count: 2 },
        FetchById { host: 12, count: 4 },
        Metadata { host: 21 },
        ProduceByName { host: 22, topic: "orders", count: 8 },
        FetchById { host: 21, count: 16 },
    ];
    let mut random = fastrand::Rng::with_seed(1);
    for _ in 0..60 {
        assert_eq!(topics(&steps), ["orders@c1 3 4", "orders@c2 8 16"], "{steps:?}");
        random.shuffle(&mut steps);
    }
}

#[test]
fn brokers_without_metadata_are_one_cluster() {
    assert_eq!(
        topics(&[11, 21].map(|host| ProduceByName { host, topic: "orders", count: 1 })),
        ["orders@ 2 0"]
    );
}

#[test]
fn only_an_unambiguous_clue_names_a_topic_id() {
    const UNNAMED: &str = "AQEBAQEBAQEBAQEBAQEBAQ@ 0 3";
    let (fetch, produce) =
        (FetchById { host: 11, count: 3 }, |topic, count| ProduceByName { host: 11, topic, count });
    assert_eq!(topics(&[produce("orders", 3), produce("audit", 2), fetch]), ["audit@ 2 0", "orders?@ 3 3"]);
    assert_eq!(topics(&[fetch, produce("orders", 3)]), ["orders?@ 3 3"]);
    assert_eq!(topics(&[produce("orders", 2), fetch]), [UNNAMED, "orders@ 2 0"]);
    assert_eq!(
        topics(&[produce("orders", 3), produce("audit", 3), fetch]),
        [UNNAMED, "audit@ 3 0", "orders@ 3 0"]
    );
    assert_eq!(topics(&[fetch, Commit { host: 11, offset: 3 }]), ["orders?@ 0 3"]);
    assert_eq!(topics(&[fetch, Commit { host: 11, offset: 900 }]), [UNNAMED]);
}

#[test]
fn a_consumer_that_waits_in_a_session_is_at_the_end() {
    let steps = |offset| [WaitById { host: 11, end: 15 }, Commit { host: 11, offset }];
    assert_eq!(topics(&steps(15)), ["orders?@ 0 0"]);
    assert_eq!(topics(&steps(16)), ["AQEBAQEBAQEBAQEBAQEBAQ@ 0 0"]);
}

#[test]
fn a_name_that_comes_too_late_joins_the_rows_with_a_note() {
    // Each begins at offset 0, and a record counts once.
    let [fetch, more] = [3, 5].map(|count| FetchById { host: 11, count });
    let produce = ProduceByName { host: 11, topic: "orders", count: 2 };
    let metadata = Metadata { host: 11 };
    let note = "the tables may be wrong about the traffic of orders before its topic id was resolved; raise --max-memory";
    assert_eq!(impatient_topics(&[fetch, produce, metadata, more]), ["orders@ 2 5", note]);
    // Nothing is mixed up if the name was not in use before.
    assert_eq!(impatient_topics(&[fetch, metadata, produce, more]), ["orders@ 2 5"]);
}

#[test]
fn a_stated_name_replaces_an_inferred_one() {
    let fetch = |count| FetchById { host: 11, count };
    let produce = |topic| ProduceByName { host: 11, topic, count: 3 };
    let steps = |topic| [produce(topic), fetch(3), fetch(1), Metadata { host: 11 }, fetch(8)];
    assert_eq!(topics(&steps("audit")), ["audit@ 3 0", "orders@ 0 8"]);
    let wrong = impatient_topics(&steps("audit"));
    assert!(
        wrong[2].contains("wrong about the traffic of audit") && wrong[2].contains("orders"),
        "{wrong:?}"
    );
    assert_eq!(impatient_topics(&steps("orders"))[0], "orders@ 3 8");
}

#[test]
fn a_cluster_that_shows_too_late_has_a_note() {
    let produce = |host| ProduceByName { host, topic: "orders", count: 1 };
    let rows = impatient_topics(&[produce(11), produce(21), Metadata { host: 11 }, Metadata { host: 21 }]);
    assert!(rows.last().unwrap().contains("whose cluster was identified late"), "{rows:?}");
    let rows = impatient_topics(&[produce(11), produce(12), Metadata { host: 11 }, Metadata { host: 12 }]);
    assert_eq!(rows, ["orders@ 2 0"]);
}

#[test]
fn events_that_wait_count_for_lower_bounds() {
    for (snap_length, is_lower_bound) in [(usize::MAX, false), (100, true)] {
        let mut talk = counted(TableKind::Topic);
        talk.snap_length = snap_length;
        ProduceByName { host: 11, topic: "orders", count: 9 }.run(&mut talk);
        assert_eq!(talk.finish().is_lower_bound(), is_lower_bound);
    }
}

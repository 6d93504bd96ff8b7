//! Client sets up its work and does not finish it.

use super::prelude::*;
use crate::analysis::profiles::{ClientEnd, Life};

pub(super) static KIND: Kind = Kind {
    id: "unfinished-work",
    severity: Info,
    title: "Client leaves its work unfinished",
    when: when! {
        any_of: [
            "A producer disconnects during a transaction, or before receiving its last Produce response.",
            "A producer requests a producer id or looks up a topic, then disconnects without producing.",
            "A consumer is assigned partitions, then disconnects or idles for 10 s without ever fetching.",
            "A consumer looks up its coordinator or asks to join, then disconnects before getting \
             partitions.",
        ],
        severity: "Always info. Clients that received errors are not reported.",
    },
    why: "Clients work in the background. An application that does not wait for them can silently lose \
          records or receive none.",
    action: "Wait for flush() before the application closes a producer or exits, and check the result of \
             each send.",
    reference: "Kafka documentation, flush() of KafkaProducer and poll() of KafkaConsumer",
    explains: &[],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::tables(&[TableKind::Profile]),
};

const IDLE: Duration = Duration::from_secs(10);
const KEEP_POLLING: &str = "Give poll() more time before exiting: no records arrive while the consumer is \
                            joining. A new group also waits for the broker's \
                            group.initial.rebalance.delay.ms.";

struct Unfinished {
    detail: String,
    /// The observation that follows the detail.
    sequel: Option<String>,
    cause: Option<&'static str>,
    action: &'static str,
    /// The number of records that were not acknowledged or not committed.
    records: Option<u64>,
}

pub(super) fn report(report: &mut Report<'_>) {
    let Report { cluster, profiles, .. } = *report;
    if profiles.lacks_clients() {
        report.not_judged(
            "the startup and shutdown of some clients, because there are more than 1024".to_owned(),
        );
    }
    for (client, profile) in profiles.iter() {
        if profile.life.is_partial || !cluster.coverage().is_whole(client) {
            continue;
        }
        let mut found = judge(client, &profile.life, report).map(|unfinished| (&profile.life, unfinished));
        // A run that works hides one that does not.
        let is_run = found.is_none();
        if is_run && let Some(runs) = &profile.runs {
            // A consumer that follows a producer at once, with the same default id, does not look like a new run.
            let hindered = Some(&runs.latest).filter(|run| obstacle(client, run, report).is_some());
            found = runs.iter().chain(hindered).find_map(|run| Some((run, judge(client, run, report)?)));
        }
        let Some((life, Unfinished { detail, sequel, cause, action, records })) = found else { continue };
        let obstacle = obstacle(client, life, report);
        let finding = report
            .add(&KIND, client, &Evidence::of(life.last), detail)
            .may_begin_at(life.first.time)
            .advise(action)
            .involves(life.group.map(Key::Group))
            .known("topic", life.topic.map(|topic| cluster.topic_name(topic)))
            .known("records", records.map(|records| records as i64));
        finding.observations.extend(sequel);
        if let Some(cause) = cause {
            finding.infer(cause);
        }
        if let Some(OfferObstacle { observation, cause, action }) = obstacle {
            finding.and(observation).because(cause, action);
        }
        if is_run {
            finding.and("This was one of several runs with the same client id.");
        }
    }
}

/// What a broker's ApiVersions response lacks.
struct OfferObstacle {
    observation: &'static str,
    cause: &'static str,
    action: &'static str,
}

/// What can have kept a client from working at all of its brokers.
fn obstacle(client: ClientKey, life: &Life, report: &Report<'_>) -> Option<OfferObstacle> {
    let is_still_joining = life.has_asked_to_join && life.assignment.is_none();
    if life.has_worked() || is_still_joining {
        return None;
    }
    let brokers = report.availability.reached_by(report.cluster.client(client).address);
    let offers = Vec::from_iter(brokers.filter_map(|broker| report.cluster.offer(broker)));
    let are_too_new = if report.accepts_later_versions(client) {
        offers.iter().all(|offer| offer.may_be_too_new_for_librdkafka())
    } else {
        offers.iter().all(|offer| offer.skips_first_batch_versions())
    };
    if offers.is_empty() {
        None
    } else if !life.has_producer_id && offers.iter().all(|offer| offer.list_offsets.is_none()) {
        Some(OfferObstacle {
            observation: "The broker does not offer ListOffsets.",
            cause: "If this client is a consumer, it could not look up the beginning or the end of its partitions.",
            action: "Implement ListOffsets in the broker, or let the consumer start at an explicit offset.",
        })
    } else if are_too_new {
        Some(OfferObstacle {
            observation: "The broker's versions of Produce or Fetch begin after Produce v3 or Fetch v4.",
            cause: "The client may support none of the offered versions.",
            action: "Check the client's log for an unsupported version, and let the broker offer Produce v3 and Fetch v4.",
        })
    } else if !life.has_producer_id
        && !life.has_asked_to_join
        && life.coordinator.is_none()
        && offers.iter().all(|offer| offer.find_coordinator.is_none())
    {
        Some(OfferObstacle {
            observation: "The broker does not offer FindCoordinator.",
            cause: "If this client is a consumer with a group, it could not find the group's coordinator.",
            action: "Implement FindCoordinator and the group APIs in the broker, or assign partitions to the \
                     consumer manually, without a group.",
        })
    } else {
        None
    }
}

fn judge(client: ClientKey, life: &Life, report: &Report<'_>) -> Option<Unfinished> {
    if life.is_partial || life.was_refused || life.end() == ClientEnd::ClosedByBroker {
        None
    } else if life.has_worked() {
        unconfirmed(life)
    } else if !report.cluster.coverage().has_beginning(client) {
        None
    } else if life.has_asked_to_join || life.coordinator.is_some() {
        unfetched(life, report)
    } else {
        unsent(client, life, report)
    }
}

/// A producer that ends in the middle of sending.
fn unconfirmed(life: &Life) -> Option<Unfinished> {
    life.ended_at()?;
    if life.records_in_transaction > 0 {
        return Some(Unfinished {
            detail: format!(
                "Disconnected without committing a transaction that held {}.",
                counted(life.records_in_transaction, "record")
            ),
            sequel: None,
            cause: Some("The application exited or crashed in the middle of a transaction."),
            action: "Commit or abort the transaction before the application exits. Otherwise it blocks \
                     read_committed consumers until transaction.timeout.ms expires and its records are \
                     aborted.",
            records: Some(life.records_in_transaction),
        });
    }
    let records = life.abandoned()?.records;
    Some(Unfinished {
        detail: format!(
            "Disconnected without waiting for the broker to acknowledge {}.",
            counted(records, "record")
        ),
        sequel: None,
        cause: Some(
            "The application exited or crashed without flushing the producer, losing any records \
             that were still buffered.",
        ),
        action: KIND.action,
        records: Some(records),
    })
}

/// A sentence on the end of a client that has ended, or has had enough time since a step.
fn ending(life: &Life, since: Stamp, report: &Report<'_>) -> Option<String> {
    let Some(end) = life.ended_at() else {
        let idle = elapsed(since.time, report.end())?;
        return (idle >= IDLE).then(|| format!("The client stayed connected for {idle}."));
    };
    Some(format!(
        "The client disconnected {} after its first request.",
        elapsed(life.first.time, end).unwrap_or_default()
    ))
}

/// Whether a client can have worked with other brokers than the only one that the capture shows for its host.
fn may_work_elsewhere(client: ClientKey, report: &Report<'_>) -> bool {
    let cluster = report.cluster;
    let mut nodes = cluster.advertised().map(|known| known.key());
    let has_several = nodes.next().is_some_and(|first| nodes.any(|other| other != first));
    has_several && report.availability.reached_by(cluster.client(client).address).nth(1).is_none()
}

fn unsent(client: ClientKey, life: &Life, report: &Report<'_>) -> Option<Unfinished> {
    if life.has_other_requests || life.group.is_some() || life.transactions > 0 {
        return None;
    }
    let has_ended = life.ended_at().is_some();
    let step = match life.topic {
        Some(topic) if report.shows_leaders(topic) && (has_ended || life.has_producer_id) => {
            format!("Looked up topic {}", report.cluster.topic_name(topic))
        }
        None if has_ended && life.has_producer_id && !may_work_elsewhere(client, report) => {
            "Requested a producer id".to_owned()
        }
        _ => return None,
    };
    let action = match (has_ended, life.has_producer_id) {
        (true, true) => KIND.action,
        (true, false) => {
            "If this client is a producer, wait for flush() before exiting, or buffered \
             records are lost. If it is a tool or a health check, ignore this finding."
        }
        (false, _) => {
            "If the application did send records, check whether linger.ms is holding them in the \
             producer's buffer. Wait for flush() before exiting."
        }
    };
    let detail = format!("{step} but never sent a record.");
    let sequel = Some(ending(life, life.first, report)?);
    Some(Unfinished { detail, sequel, cause: None, action, records: None })
}

fn unfetched(life: &Life, report: &Report<'_>) -> Option<Unfinished> {
    let cluster = report.cluster;
    let group = life
        .group
        .map_or("a group".to_owned(), |group| format!("group {}", short(cluster.group_name(group))));
    if let Some(assigned) = life.assignment.filter(|assigned| report.shows_leader(assigned.first)) {
        let ending = ending(life, assigned.response, report)?;
        let action = "Check that the application keeps consuming with poll() and resumes paused \
                      partitions. No other member can consume the partitions that this member holds.";
        return Some(Unfinished {
            detail: format!(
                "As a member of {group}, the consumer was assigned {} but never fetched.",
                assigned.name(cluster)
            ),
            sequel: Some(ending),
            cause: None,
            action: if life.ended_at().is_some() { KEEP_POLLING } else { action },
            records: None,
        });
    }
    // Tools look for coordinators too, and a member that still waits for its group is not at fault.
    let is_excused = if life.has_asked_to_join {
        life.ended_at().is_none()
    } else {
        life.has_other_requests
            || life.group.is_some()
            || life.topic.is_none()
            || !life.coordinator.is_some_and(|node| report.shows_clients_of(node))
    };
    let is_standby = life.has_joined
        && (life.ended_at().is_none()
            || elapsed(life.first.time, life.ended_at()).is_some_and(|time| time >= IDLE));
    if is_excused || is_standby || life.assignment.is_some() {
        return None;
    }
    let step = if life.has_asked_to_join { "Asked to join" } else { "Looked up the coordinator of" };
    let ending = ending(life, life.first, report)?;
    Some(Unfinished {
        detail: format!("{step} {group} but got no partitions and never fetched."),
        sequel: Some(ending),
        cause: None,
        action: KEEP_POLLING,
        records: None,
    })
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    /// A client looks up its topic, does something, and closes.
    fn short_lived(work: impl Fn(&mut Talk)) -> Talk {
        let mut talk = checked();
        talk.metadata(50000, "10.0.0.2", &[]);
        work(&mut talk);
        talk.close(50000, true);
        talk
    }

    #[test]
    fn a_consumer_cannot_start_without_list_offsets() {
        let action = |second_api| {
            let offer = [
                int("ApiKeys.ApiKey", 3),
                int("ApiKeys.1.ApiKey", second_api),
                int("ApiKeys.2.ApiKey", 10),
                int("ApiKeys.MaxVersion", 12),
            ];
            let mut talk = checked();
            talk.connect(50000);
            talk.exchange(50000, ("ApiVersions", 3), 1, &[], &offer);
            talk.metadata(50000, "10.0.0.2", &[]);
            talk.close(50000, true);
            talk.action("unfinished-work")
        };
        assert!(action(1).contains("ListOffsets") && !action(1).contains("flush()"));
        assert!(!action(2).contains("ListOffsets") && action(2).contains("flush()"));
    }

    #[test]
    fn a_group_cannot_start_without_find_coordinator() {
        let action = |last_api| {
            let offer = [
                int("ApiKeys.ApiKey", 0),
                int("ApiKeys.1.ApiKey", 1),
                int("ApiKeys.2.ApiKey", 2),
                int("ApiKeys.3.ApiKey", 8),
                int("ApiKeys.4.ApiKey", last_api),
            ];
            short_lived(|talk| talk.exchange(50000, ("ApiVersions", 3), 1, &[], &offer))
                .action("unfinished-work")
        };
        assert!(action(18).contains("FindCoordinator") && !action(18).contains("flush()"));
        assert!(!action(10).contains("FindCoordinator") && action(10).contains("flush()"));
    }

    #[test]
    fn a_producer_cannot_start_if_all_versions_are_too_new() {
        let action = |lowest| {
            let offer = [
                int("ApiKeys.ApiKey", 0),
                int("ApiKeys.MinVersion", lowest),
                int("ApiKeys.MaxVersion", 12),
                int("ApiKeys.1.ApiKey", 2),
                int("ApiKeys.2.ApiKey", 10),
            ];
            let mut talk = checked();
            talk.connect(50000);
            talk.exchange(50000, ("ApiVersions", 3), 1, &[], &offer);
            talk.metadata(50000, "10.0.0.2", &[]);
            talk.close(50000, true);
            talk.action("unfinished-work")
        };
        assert_eq!([3, 11].map(|lowest| action(lowest).contains("flush()")), [true, false]);
    }

    #[test]
    fn producers_that_exit_without_a_flush() {
        short_lived(|_| {}).assert_cause("unfinished-work", Info, "never sent a record");
        short_lived(|talk| _ = talk.send_records(50000, &[])).assert_cause(
            "unfinished-work",
            Info,
            "acknowledge 1 record.",
        );
        assert_eq!(short_lived(|talk| talk.produce(50000, 1, 0)).found(), []);
        assert_eq!(short_lived(|talk| talk.lose(50000, true, 200)).found(), []);
    }

    #[test]
    fn consumers_that_never_fetch() {
        short_lived(|talk| _ = talk.request(50000, "JoinGroup", 5, &[text("GroupId", "billing")]))
            .assert_cause("unfinished-work", Info, "Asked to join group billing");
        let assigned = |fetches: bool| {
            short_lived(|talk| {
                talk.assign(Some("orders"));
                if fetches {
                    talk.fetch(0, 0, 0, &[]);
                }
            })
        };
        assigned(false).assert_cause("unfinished-work", Info, "was assigned orders-0");
        assert_eq!(assigned(true).found(), []);
    }

    #[test]
    fn a_run_that_works_does_not_hide_one_that_does_not() {
        let twice = |id_of_second: &str| {
            let mut talk = short_lived(|talk| {
                talk.request(50000, "JoinGroup", 5, &[text("GroupId", "billing"), text("MemberId", "")]);
            });
            talk.group(50001, ("JoinGroup", 5), &[text("MemberId", id_of_second)], &[]);
            talk.fetch(0, 1, 1, &[]);
            talk
        };
        for text in ["never fetched.", "This was one of several runs"] {
            twice("").assert_cause("unfinished-work", Info, text);
        }
        // The same process has connected again.
        assert_eq!(twice("member-1").found(), []);
    }

    #[test]
    fn a_producer_without_an_id_is_another_run_after_a_pause() {
        let is_found = |pause: i64| {
            let mut talk = short_lived(|talk| _ = talk.send_records(50000, &[]));
            talk.wait(pause);
            talk.produce_to(50001, 0, records(2, 5, |_| {}));
            talk.found().iter().any(|(id, _)| *id == "unfinished-work")
        };
        assert_eq!([100, 5000].map(is_found), [false, true]);
    }

    #[test]
    fn the_advice_names_the_call_that_delivers_in_the_library() {
        let action = |client_id| {
            let mut talk = checked();
            talk.client_id = client_id;
            talk.send_records(50000, &[]);
            talk.close(50000, true);
            talk.action("unfinished-work")
        };
        assert!(
            action("kgo").starts_with("Wait for Flush()") && action("kgo").contains("Close() does not flush")
        );
        assert!(action("sarama").starts_with("Wait for Close()") && !action("sarama").contains("flush"));
    }

    #[test]
    fn a_consumer_can_work_with_a_broker_that_is_not_captured() {
        let is_found = |node: i64| {
            let mut talk = checked();
            talk.replicas((1, 0), &[1, 2], &[1, 2], &[int("Brokers.1.Port", 9092)]);
            let coordinator =
                [int("NodeId", node), text("Host", &format!("10.0.0.{}", node + 1)), int("Port", 9092)];
            talk.exchange(
                50900,
                ("FindCoordinator", 2),
                1,
                &[text("Key", "billing"), int("KeyType", 0)],
                &coordinator,
            );
            talk.close(50900, true);
            // A capture on broker 1 also has its own requests to broker 2.
            talk.client_host = 2;
            talk.broker = (3, 9092);
            talk.exchange(50001, ("Fetch", 11), 1, &[int("ReplicaId", 1)], &[]);
            talk.found().contains(&("unfinished-work", 1))
        };
        assert!(is_found(1) && !is_found(2));
    }

    #[test]
    fn a_producer_id_can_be_used_at_another_broker() {
        let found = |has_other_broker: bool| {
            let mut talk = checked();
            talk.metadata(50001, "10.0.0.2", &[]);
            if has_other_broker {
                talk.metadata(50001, "10.0.0.3", &[int("Brokers.NodeId", 2)]);
            }
            talk.client_id = "writer";
            talk.exchange(50000, ("InitProducerId", 1), 1, &[], &[]);
            talk.close(50000, true);
            talk.details().iter().any(|(_, detail)| detail.contains("Requested a producer id"))
        };
        assert_eq!([false, true].map(found), [true, false]);
    }
}

//! Requests sent to the wrong broker repeatedly.

mod addresses;

use super::prelude::*;
use crate::analysis::findings::Finding;
use crate::analysis::findings::views::failures::{Ending, Failure, combined};
use crate::protocol::schema::Topic;
pub(super) use addresses::State;

pub(super) static KIND: Kind = Kind {
    id: "wrong-broker",
    severity: Warning,
    title: "Requests repeatedly reach the wrong broker",
    when: when! {
        any_of: [
            "A client gets five errors such as NOT_LEADER_OR_FOLLOWER or NOT_COORDINATOR over at least 1 s.",
            "The error occurs three times over 3 s and the client never recovers. A recovery that takes at least \
             10 s is also reported.",
        ],
        severity: "Error if the rejections last 3 s and the client never finds the right broker. Info if the \
                   client always finds the right broker within 10 s. Otherwise a warning. The election \
                   of a KRaft controller counts only if the errors last until the capture ends.",
    },
    why: "Requests fail until the client reaches the current partition leader or coordinator.",
    action: "Check that each address in advertised.listeners reaches the right broker, and that leadership \
             is stable.",
    reference: "KIP-951",
    explains: &[(Link::Client, &[Id::MetadataStorm, Id::ConnectionChurn, Id::ErrorBurst])],
    harm: Harm::Passing,
    role: Role::Symptom,
    codes: Codes::All(&[NOT_LEADER_OR_FOLLOWER, NOT_COORDINATOR, FENCED_LEADER_EPOCH, REBOOTSTRAP_REQUIRED]),
    proof: Proof::EXCHANGE,
};

/// Clients learn of a new leader or coordinator by one such error for each connection, and need a metadata
/// update, which takes less than a second.
const REPEATED: u64 = 5;

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let is_repeated = |evidence: &Evidence| evidence.count >= REPEATED && evidence.duration() >= SECOND;
    let (elections, mut failures): (Vec<_>, Vec<_>) =
        report.refused(&KIND).cloned().partition(|failure| is_of_metadata_log(failure, report.cluster));
    // An election ends without a success for the node that wins it, and for those that then ask another voter.
    for failure in elections.iter().filter(|failure| failure.persists()) {
        if elapsed(failure.evidence.last(), report.end()) < Some(SECOND) {
            report.add_failure(&KIND, failure).lacks_cause(
                "Check with kafka-metadata-quorum.sh describe --status that the controllers have a leader.",
            );
        }
    }
    for failure in &mut failures {
        if failure.ending >= Ending::Open && state.may_have_left(failure, report) {
            failure.ending = Ending::Unknown;
        }
    }
    // The last attempt of a client can fail just before it stops, or loses the partition to another member.
    let (harmful, passing): (Vec<_>, Vec<_>) = failures.iter().partition(|failure| {
        failure.is_lasting()
            || failure.ending == Ending::Open
                && failure.attempts >= REPEATED
                && is_repeated(&failure.evidence)
    });
    let harmful = combined(harmful)
        .into_iter()
        .map(|failure| (if failure.persists() { Error } else { Warning }, failure));
    // Followers get these errors at each new leader epoch, until the controller has told them of it.
    let passing = combined(passing)
        .into_iter()
        .filter(|failure| !failure.request.is_follower && is_repeated(&failure.evidence));
    for (severity, failure) in harmful.chain(passing.map(|failure| (Info, failure))) {
        let cluster = report.cluster;
        let finding = report
            .add_failure(&KIND, &failure)
            .and(format!("The first rejection came from {}.", failure.broker));
        finding.severity = severity;
        let misleading = state.misleading(&failure, cluster);
        if !misleading.is_empty() {
            let addresses = listed(
                misleading.iter().map(|(id, address)| format!("{address} (advertised by broker {id})")),
            );
            finding
                .and(format!("The client refreshed its metadata and still got this error at {addresses}."))
                .because(
                    "An advertised address leads to a different broker than the one that advertises it.",
                    "Check the load balancer, port forwarding and DNS: each address in \
                     advertised.listeners must reach only its own broker. If the routing is correct, check \
                     the log of the rejecting broker.",
                )
                .fact("misleadingAddresses", Vec::from_iter(misleading.into_values()));
            continue;
        }
        // A commit names partitions too, but goes to the coordinator of its group.
        if let Some(partition) = failure.partition
            && failure.code != NOT_COORDINATOR
        {
            explain(finding, &failure, partition, cluster);
        }
        if severity == Info {
            finding.advise(
                "If there was no restart or reassignment, find out why leaders or coordinators \
                 moved. These errors are normal during a move.",
            );
        }
    }
}

/// Whether it is about the log of the KRaft controllers, whose leader is not found through Metadata.
fn is_of_metadata_log(failure: &Failure, cluster: &Cluster) -> bool {
    failure.topic.is_some_and(|topic| cluster.topic_name(topic) == Topic::ClusterMetadata.name())
}

/// Holds the refusals against the history of a partition.
fn explain(finding: &mut Finding, failure: &Failure, partition: PartitionKey, cluster: &Cluster) {
    let Some(history) = cluster.history(partition) else { return };
    let Some(current) = history.periods().last() else { return };
    let Some((leader, refusing)) = current.replicas.leader.zip(cluster.node_at(failure.broker)) else {
        return;
    };
    let name = cluster.partition_name(partition);
    // Without epochs, brokers that disagree about the leader look like elections.
    let dated = history.periods().iter().filter(|period| period.replicas.leader_epoch.is_some());
    let mut leaders = Vec::from_iter(dated.filter_map(|period| period.replicas.leader));
    leaders.dedup();
    let changes = leaders.len().saturating_sub(1);
    if changes as u64 >= REPEATED {
        finding
            .and(format!("The leader of {name} changed {changes} times."))
            .fact("partitionName", name)
            .fact("leaderChanges", changes as i64)
            .advise(
                "Check the controller log for the cause of the leader changes, such as missed broker \
                 heartbeats.",
            );
    } else if leader != refusing && current.first.time < failure.evidence.last() && failure.persists() {
        finding
            .and(format!("The errors continued after broker {leader} was reported as leader of {name}."))
            .fact("partitionName", name)
            .fact("leaderId", leader);
        if history.periods().iter().any(|period| period.replicas.leader == Some(refusing)) {
            finding.because(
                "The client has stale metadata or cannot reach the new leader.",
                "Check that the client refreshes its metadata after this error, and that it can reach the \
                 new leader's address in advertised.listeners.",
            );
        } else {
            finding.advise(
                "Check that the leader's address in advertised.listeners reaches the leader, \
                 and not another broker behind a load balancer. Then check that the client \
                 refreshes its metadata after this error.",
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn the_leader_of_a_partition_does_not_explain_a_refused_commit() {
        let names_leader = |ask: fn(&mut Talk)| {
            let mut talk = checked();
            talk.replicas((2, 0), &[1, 2], &[1, 2], &[]);
            let details = talk.repeat(12, 1000, |talk, _| ask(talk)).details();
            details
                .iter()
                .find(|(id, _)| *id == "wrong-broker")
                .unwrap()
                .1
                .contains("was reported as leader of orders-0")
        };
        assert!(names_leader(|talk| talk.produce(50000, 1, 6)));
        assert!(!names_leader(|talk| {
            let topic = text("Topics.Name", "orders");
            let request = [topic.clone(), text("MemberId", "member-1")];
            talk.group(
                50000,
                ("OffsetCommit", 7),
                &request,
                &[topic, int("Topics.Partitions.ErrorCode", 16)],
            );
        }));
    }

    #[test]
    fn these_errors_matter_only_if_they_are_repeated() {
        let found = |count, interval| refused(("Produce", 9), PRODUCE_ERROR, 6, count, interval).found();
        assert_eq!(found(5, 300), [("wrong-broker", 5)]);
        assert_eq!(found(4, 300), []);
        assert_eq!(found(5, 100), []);
        let moving = checked()
            .repeat(12, 1000, |talk, number| talk.produce(50000, 1, if number % 2 == 0 { 6 } else { 0 }));
        assert_eq!(moving.causes(), [("wrong-broker", Info)]);
    }

    const FOLLOWS: &str = "at 10.0.0.3:9092 (advertised by broker 2). Likely cause: An advertised address";

    /// Broker 2 leads the partition, and a request to a host is refused each second. Returns the detail.
    fn refused_at(host: u8, mut round: impl FnMut(&mut Talk, u16)) -> String {
        let mut talk = checked();
        talk.replicas((2, 0), &[1, 2], &[1, 2], &[]);
        talk.broker = (host, 9092);
        let details = talk.repeat(8, 1000, |talk, number| round(talk, number)).details();
        details.into_iter().find(|(id, _)| *id == "wrong-broker").unwrap().1
    }

    fn write_and_ask(talk: &mut Talk, _: u16) {
        talk.produce(50000, 1, 6);
        talk.replicas((2, 0), &[1, 2], &[1, 2], &[]);
    }

    #[test]
    fn a_client_that_follows_its_metadata_is_misled_by_the_address() {
        assert!(refused_at(3, write_and_ask).contains(FOLLOWS));
        // It sends to broker 1, or never asks again.
        assert!(!refused_at(2, write_and_ask).contains("refreshed its metadata"));
        assert!(!refused_at(3, |talk, _| talk.produce(50000, 1, 6)).contains("refreshed its metadata"));
    }

    #[test]
    fn a_broker_that_takes_up_its_role_late_is_at_its_address() {
        let detail = refused_at(3, |talk, number| {
            talk.produce(50000, 1, if number < 7 { 6 } else { 0 });
            talk.replicas((2, 0), &[1, 2], &[1, 2], &[]);
        });
        assert!(!detail.contains("refreshed its metadata"), "{detail}");
    }

    #[test]
    fn the_address_of_a_coordinator_can_mislead_too() {
        let detail = |host: u8| {
            refused_at(host, |talk, _| {
                let found = [int("NodeId", 2), text("Host", "10.0.0.3"), int("Port", 9092)];
                talk.exchange(50900, ("FindCoordinator", 3), 1, &[text("Key", "billing")], &found);
                talk.heartbeat(16);
            })
        };
        assert!(detail(3).contains(FOLLOWS) && !detail(2).contains("refreshed its metadata"));
    }

    #[test]
    fn errors_on_connections_long_apart_are_separate_moves() {
        let causes = |later_port: u16| {
            let mut talk = checked();
            talk.produce(50000, 1, 6);
            talk.wait(8000);
            talk.repeat(2, 300, |talk, _| talk.produce(later_port, 1, 6)).causes()
        };
        assert_eq!(causes(50000), [("wrong-broker", Error)]);
        assert_eq!(causes(50001), []);
    }

    #[test]
    fn the_recovery_can_be_at_a_broker_that_is_not_captured() {
        fn look_up(talk: &mut Talk) {
            let found = [int("NodeId", 2), text("Host", "10.0.0.3"), int("Port", 9092)];
            talk.exchange(50900, ("FindCoordinator", 3), 1, &[text("Key", "billing")], &found);
        }
        let severity = |then: fn(&mut Talk)| {
            let mut talk = checked();
            talk.replicas((1, 0), &[1, 2], &[1, 2], &[]);
            talk.produce(50000, 1, 0);
            let mut talk = talk.repeat(6, 1000, |talk, _| {
                talk.heartbeat(16);
            });
            then(&mut talk);
            talk.findings().iter().find(|found| found.kind.id == "wrong-broker").unwrap().severity
        };
        let stays_away = |talk: &mut Talk| {
            talk.wait(4000);
            talk.produce(50000, 1, 0);
        };
        let comes_back = |talk: &mut Talk| {
            look_up(talk);
            talk.heartbeat(16);
        };
        assert_eq!([severity(look_up), severity(stays_away)], [Info, Info]);
        assert_eq!([severity(|_| {}), severity(comes_back)], [Error, Error]);
    }

    #[test]
    fn a_truncated_request_can_be_the_recovery() {
        let causes = |is_retried: bool| {
            let mut talk = checked().repeat(6, 300, |talk, _| talk.produce(50000, 1, 6));
            if is_retried {
                talk.snap_length = 70;
                talk.produce(50000, 1, 0);
            }
            talk.causes()
        };
        assert_eq!(causes(false), [("wrong-broker", Warning)]);
        assert_eq!(causes(true), [("wrong-broker", Info)]);
    }

    #[test]
    fn the_election_of_a_controller_is_no_wrong_address() {
        let actions = |topic: &str, rest: i64| {
            let request = [int("ReplicaId", 2), text("Topics.Topic", topic)];
            let response = [text("Responses.Topic", topic), int("Responses.Partitions.ErrorCode", 6)];
            let mut talk = checked()
                .repeat(10, 500, |talk, _| talk.exchange(50000, ("Fetch", 12), 1, &request, &response));
            talk.wait(rest);
            talk.ping(50001);
            Vec::from_iter(talk.findings().into_iter().map(|found| found.action))
        };
        assert!(actions("orders", 2000)[0].contains("advertised.listeners"));
        assert!(actions("__cluster_metadata", 2000).is_empty());
        assert!(actions("__cluster_metadata", 0)[0].starts_with("Check with kafka-metadata-quorum.sh"));
    }
}

//! Partition without a leader.

use super::prelude::*;
use super::replica_behind::disks::{
    FailedDisks, StorageErrors, check_disks, is_unreachable, offline_on_running_broker,
};
use crate::analysis::cluster::{ClusterMode, LeaderPeriod};
use crate::analysis::findings::Finding;
use crate::analysis::findings::views::failures::Failure;

pub(super) static KIND: Kind = Kind {
    id: "no-leader",
    severity: Error,
    title: "Partition without a leader",
    when: when! {
        any_of: [
            "A client gets LEADER_NOT_AVAILABLE three times over 3 s and never recovers.",
            "The client recovers, but only after 10 s or more.",
        ],
        severity: "Error. Warning if the client finally succeeds or the outcome is unknown.",
    },
    why: "Clients cannot produce to or consume from an offline partition.",
    action: "Start the partition's brokers, beginning with the last in-sync replica. An unclean leader \
             election is a last resort: it loses records the new leader lacks.",
    reference: "Kafka documentation, replication",
    explains: &[
        (Link::Client, &[Id::MetadataStorm, Id::ErrorBurst]),
        (Link::Topic, &[Id::WrongBroker]),
        (Link::Disk, &[Id::KeepsFailing, Id::ErrorBurst]),
    ],
    harm: Harm::Own,
    role: Role::Symptom,
    codes: Codes::All(&[LEADER_NOT_AVAILABLE]),
    proof: Proof::fields("Acks,LeaderId,ReplicaNodes,IsrNodes,OfflineReplicas")
        .with(&[Pair, Previous("Metadata")]),
};

static BROKER_DOWN: Kind = KIND.titled("Partition without a leader, as its broker is down");

/// From this version of Metadata on, a live leader without the client's listener gets LISTENER_NOT_FOUND. In any
/// version, it is missing from the list of brokers.
const REPORTS_MISSING_LISTENER: i16 = 6;
/// The first version of Metadata that has OfflineReplicas.
const LISTS_OFFLINE_REPLICAS: i16 = 5;
/// A broker that starts or stops is listed for less time than this while its partitions have no leader.
const TRANSITION: Duration = Duration::from_secs(5);

const ADD_REPLICAS: &str = "Add replicas: with a replication factor of 1, the partition goes offline whenever its broker or its disk fails.";

/// A broker that should lead the partition, and that has not simply stopped.
enum Culprit<'d> {
    FailedDisk(NodeKey, Option<&'d StorageErrors>),
    Running(NodeKey),
}

pub(super) fn report(report: &mut Report<'_>) {
    let cluster = report.cluster;
    let disks = FailedDisks::find(report);
    for failure in report.refused(&KIND).filter(|failure| failure.is_lasting()) {
        let culprit = find_culprit(failure, &disks, report);
        let finding = report.add_failure(&KIND, failure);
        if failure.partitions.is_empty() {
            finding.because(
                "The topic was still being created and had no partitions yet.",
                "Check the controller log for what delayed the topic's creation.",
            );
        } else if failure.success.is_some() && culprit.is_none() {
            finding.because(
                "All in-sync replicas were unavailable at the same time.",
                "Check the broker logs for the cause of the outage. The partition has a leader again.",
            );
        }
        if let Some(&partition) = failure.partitions.first()
            && let Some(replicas) = cluster.replicas(partition)
        {
            let nodes = listed_with_and(
                replicas.all.iter().map(|id| node_name(cluster, cluster.node_of(partition, *id))),
            );
            finding.and(format!("Partition {} was hosted on {nodes}.", cluster.partition_name(partition)));
            finding.involves(replicas.all.iter().map(|id| Key::Node(cluster.node_of(partition, *id))));
            finding.fact("replicas", replicas.all.clone()).fact("offline", replicas.offline.clone());
            let in_sync = last_in_sync(partition, cluster);
            if let Some(in_sync) = in_sync
                && replicas.all.len() > 1
            {
                finding
                    .and(format!("The last known ISR was {}.", listed(in_sync)))
                    .fact("inSync", in_sync.clone());
            }
            if let Some(culprit) = culprit {
                explain_culprit(finding, culprit, failure);
                if replicas.all.len() == 1 {
                    finding.action = format!("{} {ADD_REPLICAS}", finding.action);
                }
                continue;
            }
            if replicas.all.len() == 1 {
                let start =
                    if failure.success.is_none() { "Start that broker with its data intact. " } else { "" };
                finding.advise(format!("{start}{ADD_REPLICAS}"));
            }
            if failure.success.is_none()
                && let Some(id) = in_sync.unwrap_or(&replicas.all).first()
            {
                let node = cluster.node_of(partition, *id);
                if !explain_replacement(finding, node, cluster) {
                    explain_absence(finding, failure, node, cluster);
                }
            }
        }
    }
}

/// The last ISR that was not empty.
fn last_in_sync(partition: PartitionKey, cluster: &Cluster) -> Option<&Vec<i32>> {
    let listings = cluster.history(partition)?.listings().rev();
    listings.map(|period| &period.replicas.in_sync).find(|nodes| !nodes.is_empty())
}

fn find_culprit<'d>(
    failure: &Failure,
    disks: &'d FailedDisks<'_>,
    report: &Report<'_>,
) -> Option<Culprit<'d>> {
    let cluster = report.cluster;
    let partition = *failure.partitions.first()?;
    let candidates = last_in_sync(partition, cluster).unwrap_or(&cluster.replicas(partition)?.all);
    candidates.iter().find_map(|id| {
        let node = cluster.node_of(partition, *id);
        if let Some(errors) = disks.behind(node, &failure.evidence) {
            return Some(Culprit::FailedDisk(node, Some(errors)));
        }
        if failure.success.is_some() || is_unreachable(node, report) {
            return None;
        }
        let is_offline =
            |period: &LeaderPeriod| period.replicas.leader.is_none() && period.replicas.offline.contains(id);
        if offline_on_running_broker(partition, node, is_offline, cluster).is_some() {
            return Some(Culprit::FailedDisk(node, None));
        }
        // Of several candidates, the one that runs can have left the ISR since.
        let is_running = candidates.len() == 1
            && failure.api == METADATA
            && failure.evidence.duration() >= TRANSITION
            && cluster.is_listed_since(node, *failure.evidence.messages.first()?);
        if !is_running {
            None
        } else if failure.request.version < LISTS_OFFLINE_REPLICAS {
            // The controller would have elected the replica if it were online.
            Some(Culprit::FailedDisk(node, None))
        } else {
            Some(Culprit::Running(node))
        }
    })
}

fn explain_culprit(finding: &mut Finding, culprit: Culprit<'_>, failure: &Failure) {
    let (Culprit::FailedDisk(node, _) | Culprit::Running(node)) = culprit;
    let id = node.id;
    if let Culprit::FailedDisk(_, Some(errors)) = culprit {
        errors.state(finding, node);
    } else {
        finding.and(format!("Broker {id} stayed in the broker list in Metadata."));
    }
    if let Culprit::Running(_) = culprit {
        finding
            .lacks_cause(&format!("Check the controller log and the log of broker {id} for the partition."));
        return;
    }
    let remedy = if failure.success.is_some() {
        "The partition has a leader again."
    } else {
        "Repair the disk or free space on it, and then restart the broker. Keep the directory, since it can hold the \
         only copy of the records."
    };
    finding
        .because(
            format!("A log directory on broker {id} has failed."),
            format!("{} {remedy}", check_disks(node)),
        )
        .fact("failedDiskBroker", id);
}

/// Says why the broker of a partition is missing, if Metadata has left it out since the first error.
fn explain_absence(finding: &mut Finding, failure: &Failure, node: NodeKey, cluster: &Cluster) {
    let has_list =
        finding.evidence.messages.first().is_some_and(|first| cluster.has_list_since(node.cluster, *first));
    if !has_list || cluster.listed_nodes(node.cluster).any(|listed| listed == node) {
        return;
    }
    let id = node.id;
    finding
        .and(format!("Broker {id} was missing from the broker list in Metadata."))
        .fact("missingBroker", id);
    if failure.api == METADATA && failure.request.version >= REPORTS_MISSING_LISTENER {
        finding.kind = &BROKER_DOWN;
        finding.infer(format!("Broker {id} is down, or cut off from the cluster."));
    } else {
        let action = format!(
            "Check whether broker {id} is running. If so, give it the same listeners as the other brokers, and \
             check its connection to the controller. If not: {}",
            finding.action
        );
        finding.because(
            format!(
                "Either broker {id} lacks the listener that this client uses, or it is offline. Before Metadata v6, \
                 both get this error."
            ),
            action,
        );
    }
}

/// States the cause and the advice if a missing broker seems to run under another id. Returns whether it does.
pub(super) fn explain_replacement(finding: &mut Finding, missing: NodeKey, cluster: &Cluster) -> bool {
    let Some(NodeKey { id: new, .. }) = cluster.replacement_of(missing) else { return false };
    let old = missing.id;
    let setting = match cluster.mode(missing.cluster) {
        Some(ClusterMode::ZooKeeper) => "broker.id",
        Some(ClusterMode::KRaft) => "node.id",
        None => "broker.id or node.id",
    };
    finding
        .infer(format!("Broker {old} was recreated without its id and data, and is now broker {new}."))
        .and(format!("Metadata does not list broker {old}, and broker {new} has no replica of any captured topic."))
        .fact("newBrokerId", new)
        .advise(format!(
            "If broker {new} really replaced broker {old}, restart it with {setting} set to {old} and the original \
             log.dirs. Without that data, records that only broker {old} had are lost."
        ));
    true
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn an_election_takes_a_moment() {
        let talk = |interval| refused(("Metadata", 9), "Topics.Partitions.ErrorCode", 5, 5, interval);
        assert_eq!(talk(1000).causes(), [("no-leader", Error)]);
        assert_eq!(talk(100).found(), []);
    }

    #[test]
    fn a_broker_is_called_down_only_if_metadata_lacks_it() {
        let words = |third: i64| {
            let more = [int("Brokers.2.NodeId", third), int("Topics.Partitions.ErrorCode", 5)];
            let talk = checked().repeat(5, 1000, |talk, _| talk.replicas((-1, 1), &[3], &[3], &more));
            let found = talk.findings().remove(0);
            format!("{}. {}", found.kind.title, found.detail)
        };
        assert!(words(4).contains("as its broker is down") && words(4).contains("Broker 3 is down"));
        assert!(!words(3).contains("down"));
    }

    #[test]
    fn a_broker_can_come_back_with_a_generated_id() {
        let action = |id: i64| {
            let more = [int("Brokers.2.NodeId", id), int("Topics.Partitions.ErrorCode", 5)];
            checked().repeat(5, 1000, |talk, _| talk.replicas((-1, 1), &[3], &[3], &more)).action("no-leader")
        };
        assert!(action(1001).starts_with("If broker 1001 really replaced"));
        assert!(action(4).starts_with("Start that broker"));
    }

    #[test]
    fn an_old_version_does_not_tell_a_missing_listener_from_a_missing_broker() {
        let finding = |version| {
            let response = [
                int("Brokers.NodeId", 1),
                text("Topics.Name", "orders"),
                int("Topics.Partitions.ErrorCode", 5),
                int("Topics.Partitions.LeaderId", -1),
                ints("Topics.Partitions.ReplicaNodes", &[3]),
                ints("Topics.Partitions.IsrNodes", &[3]),
            ];
            let talk = checked()
                .repeat(5, 1000, |talk, _| talk.exchange(50000, ("Metadata", version), 1, &[], &response));
            let found = talk.findings().into_iter().find(|found| found.kind.id == "no-leader").unwrap();
            format!("{}. {}", found.kind.title, found.detail)
        };
        assert!(finding(5).contains("lacks the listener") && !finding(5).contains("down"));
        assert!(finding(6).contains("is down") && !finding(6).contains("listener"));
    }

    #[test]
    fn a_listed_broker_is_never_to_be_started() {
        let action = |version| {
            let response = [
                int("Brokers.NodeId", 3),
                text("Topics.Name", "orders"),
                int("Topics.Partitions.ErrorCode", 5),
                int("Topics.Partitions.LeaderId", -1),
                ints("Topics.Partitions.ReplicaNodes", &[3]),
                ints("Topics.Partitions.IsrNodes", &[3]),
            ];
            checked()
                .repeat(8, 1000, |talk, _| talk.exchange(50000, ("Metadata", version), 1, &[], &response))
                .action("no-leader")
        };
        assert!(action(4).starts_with("Check the disks of broker 3"), "{}", action(4));
        assert!(action(9).contains("Check the controller log"), "{}", action(9));
    }
}

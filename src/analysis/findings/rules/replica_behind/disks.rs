//! The signs of a failed log directory: its broker returns KAFKA_STORAGE_ERROR, or keeps running while replicas are
//! offline.

use std::collections::{BTreeMap, BTreeSet};

use super::super::prelude::*;
use super::LASTING;
use super::listings::last_run;
use crate::analysis::cluster::LeaderPeriod;
use crate::analysis::findings::Finding;

/// The number of partitions of a topic that are searched for one that a broker leads.
const MAX_SIBLINGS: i32 = 256;
/// A broker exits within this time of losing its last log directory.
const EXIT: Duration = Duration::from_secs(10);

/// The brokers that have returned KAFKA_STORAGE_ERROR.
pub struct FailedDisks<'r> {
    brokers: BTreeMap<NodeKey, StorageErrors>,
    cluster: &'r Cluster,
}

/// The responses of one broker with that error.
#[derive(Default)]
pub struct StorageErrors {
    evidence: Evidence,
    endpoints: BTreeSet<Endpoint>,
    partitions: BTreeSet<PartitionKey>,
}

impl<'r> FailedDisks<'r> {
    pub fn find(report: &Report<'r>) -> FailedDisks<'r> {
        let cluster = report.cluster;
        let mut brokers: BTreeMap<NodeKey, StorageErrors> = BTreeMap::new();
        for failure in report.failures.iter().filter(|failure| failure.code == KAFKA_STORAGE_ERROR) {
            for endpoint in &failure.brokers {
                let Some(node) = cluster.node_key_at(*endpoint) else { continue };
                let errors = brokers.entry(node).or_default();
                errors.evidence.merge(&failure.evidence);
                errors.endpoints.insert(*endpoint);
                errors.partitions.extend(failure.partitions.iter().map(|partition| report.named(*partition)));
            }
        }
        FailedDisks { brokers, cluster }
    }

    /// The errors of a broker, unless they began after a symptom, or the broker has restarted in between.
    pub fn behind(&self, node: NodeKey, symptom: &Evidence) -> Option<&StorageErrors> {
        let errors = self.brokers.get(&node)?;
        let back = self.cluster.returned_at(node);
        let has_restarted = errors.evidence.last() < back && back <= symptom.first();
        (errors.evidence.first() <= symptom.last() && !has_restarted).then_some(errors)
    }

    /// States the cause of an outage that began right after such errors.
    pub fn explain_exit(&self, finding: &mut Finding, node: NodeKey) {
        let Some(errors) = self.behind(node, &finding.evidence) else { return };
        if elapsed(errors.evidence.last(), finding.evidence.first()).is_some_and(|time| time <= EXIT) {
            errors.state(finding, node);
            finding.likely_cause = None;
            finding.because(
                "A log directory has failed. A broker exits when it has no working directory left.",
                format!(
                    "{} Repair the disk or free space on it before you start the broker.",
                    check_disks(node)
                ),
            );
        }
    }
}

impl StorageErrors {
    pub fn include(&self, partition: PartitionKey) -> bool {
        self.partitions.contains(&partition)
    }

    /// Adds them to a finding, which then explains them.
    pub fn state(&self, finding: &mut Finding, node: NodeKey) {
        finding
            .and(format!("Broker {} returned KAFKA_STORAGE_ERROR.", node.id))
            .involves(self.endpoints.iter().copied().map(Key::Disk))
            .may_begin_at(self.evidence.first());
    }
}

pub fn check_disks(node: NodeKey) -> String {
    format!("Check the disks of broker {}, and look for a KafkaStorageException in the broker log.", node.id)
}

/// Whether clients have failed to connect to a broker.
pub fn is_unreachable(node: NodeKey, report: &Report<'_>) -> bool {
    let mut uptimes = report.cluster.endpoints_of(node).filter_map(|at| report.availability.at(at));
    uptimes.any(|uptime| !uptime.failed_connects.is_empty())
}

/// The last listings of a partition, if they have a replica offline although its broker runs.
pub fn offline_on_running_broker(
    partition: PartitionKey,
    node: NodeKey,
    is_offline: impl Fn(&LeaderPeriod) -> bool,
    cluster: &Cluster,
) -> Option<Evidence> {
    let listings = Vec::from_iter(cluster.history(partition)?.listings());
    let evidence = last_run(&listings, &is_offline)?;
    // With ZooKeeper, a broker stays listed during its controlled shutdown, while its replicas are offline.
    if evidence.duration() < LASTING && may_be_stopping(partition, node, &listings, cluster) {
        return None;
    }
    // All replicas of a broker that stops are offline too, but then it is not listed.
    // Only Metadata shows both at the same moment.
    let mut run = listings.iter().rev().take_while(|period| is_offline(period));
    let is_running =
        cluster.is_listed_since(node, evidence.messages[0]) && run.any(|period| period.is_in_metadata);
    is_running.then_some(evidence)
}

/// Whether a replica was in sync earlier, and its broker leads no partition of the topic in the end.
fn may_be_stopping(
    partition: PartitionKey,
    node: NodeKey,
    listings: &[&LeaderPeriod],
    cluster: &Cluster,
) -> bool {
    let indices = (0..MAX_SIBLINGS).map(|index| PartitionKey { topic: partition.topic, index });
    let mut siblings = indices.map_while(|partition| cluster.replicas(partition));
    listings.iter().any(|period| period.replicas.in_sync.contains(&node.id))
        && !siblings.any(|replicas| replicas.leader == Some(node.id))
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    const STORAGE_ERROR: i64 = 56;

    /// Broker 3 leads the partition, and answers a write.
    fn written(replicas: &[i64], error: i64) -> Talk {
        let mut talk = checked();
        talk.replicas((3, 0), replicas, replicas, &[]);
        talk.broker = (4, 9092);
        talk.produce(50000, 1, error);
        talk.broker = (2, 9092);
        talk
    }

    /// Metadata has the only replica offline, once a second. `third` is the id of the last broker in the list.
    fn leaderless(talk: Talk, seconds: u16, third: i64) -> Talk {
        let more = [
            int("Topics.Partitions.ErrorCode", 5),
            ints("Topics.Partitions.OfflineReplicas", &[3]),
            int("Brokers.2.NodeId", third),
            text("Brokers.2.Host", &format!("10.0.0.{}", third + 1)),
        ];
        talk.repeat(seconds, 1000, |talk, _| talk.replicas((-1, 1), &[3], &[], &more))
    }

    fn blames_disk(talk: Talk) -> bool {
        talk.details().iter().any(|(_, detail)| detail.contains("A log directory"))
    }

    #[test]
    fn a_running_broker_with_the_only_replica_needs_no_start() {
        for error in [0, STORAGE_ERROR] {
            let talk = || leaderless(written(&[3], error), 8, 3);
            talk().assert_cause("no-leader", Error, "A log directory on broker 3 has failed");
            assert!(talk().action("no-leader").starts_with("Check the disks of broker 3"));
            assert!(talk().finish().findings().unexplained.is_empty());
        }
    }

    #[test]
    fn a_shutdown_is_no_failed_disk_without_a_storage_error() {
        let is_blamed = |error, seconds, third| blames_disk(leaderless(written(&[3], error), seconds, third));
        assert!(!is_blamed(0, 5, 3) && !is_blamed(0, 8, 4));
        assert!(is_blamed(STORAGE_ERROR, 5, 3) && is_blamed(STORAGE_ERROR, 8, 4));
    }

    #[test]
    fn a_storage_error_tells_a_failover_from_a_handover() {
        const NOT_LEADER_OR_FOLLOWER: i64 = 6;
        let talk = |error| {
            let mut talk = written(&[3, 1], error);
            talk.replicas((1, 1), &[3, 1], &[1], &[]);
            talk.produce(50001, 1, 0);
            talk
        };
        talk(STORAGE_ERROR).assert_cause("replica-behind", Warning, "Broker 3 returned KAFKA_STORAGE_ERROR");
        assert_eq!(talk(NOT_LEADER_OR_FOLLOWER).found(), []);
    }

    #[test]
    fn a_broker_exits_with_its_last_directory() {
        let is_blamed = |error, pause| {
            let mut talk = written(&[3, 1], error);
            talk.broker = (4, 9092);
            talk.wait(pause);
            talk.produce(50000, 1, 0);
            talk.close(50000, false);
            blames_disk(talk.repeat(8, 1000, |talk, number| talk.refused(50010 + number)))
        };
        assert!(is_blamed(STORAGE_ERROR, 10));
        assert!(!is_blamed(0, 10) && !is_blamed(STORAGE_ERROR, 60_000));
    }
}

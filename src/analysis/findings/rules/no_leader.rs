//! Partition without a leader.

use super::prelude::*;

pub(super) static KIND: Kind = Kind {
    id: "no-leader",
    severity: Error,
    title: "Partition without a leader",
    when: when! {
        any_of: [
            "A client gets LEADER_NOT_AVAILABLE at least three times over 3 s, and does not succeed \
             afterwards.",
            "A client gets that code for 10 s or more before it succeeds.",
        ],
        severity: "It is an error if the client does not succeed, and a warning if it does or if the \
                   capture can lack that.",
    },
    why: "Nobody can write to the partition or read from it.",
    action: "Start the brokers with its replicas, the last in sync first. An unclean election is the last \
             resort: it loses the records that the new leader lacks.",
    reference: "Kafka documentation, replication",
    explains: &[(Link::Client, &[Id::MetadataStorm, Id::ErrorBurst]), (Link::Topic, &[Id::WrongBroker])],
    harm: Harm::Own,
    codes: Codes::All(&[LEADER_NOT_AVAILABLE]),
    proof: Proof::fields("Acks,LeaderId,ReplicaNodes,IsrNodes,OfflineReplicas")
        .with("pair,previous:Metadata"),
};

pub(super) fn report(report: &mut Report<'_>) {
    let cluster = report.cluster;
    for failure in report.refused(&KIND).filter(|failure| failure.is_lasting()) {
        let finding = report.add_failure(&KIND, failure);
        if failure.partitions.is_empty() {
            finding.advise(
                "The topic has no partitions yet. Look in the controller's log for why its creation \
                 takes so long.",
            );
        } else if failure.success.is_some() {
            finding.advise(
                "The partition has a leader again. Check why all its in-sync replicas were down at once.",
            );
        }
        if let Some(&partition) = failure.partitions.first()
            && let Some(replicas) = cluster.replicas(partition)
        {
            let nodes =
                listed(replicas.all.iter().map(|id| node_name(cluster, cluster.node_of(partition, *id))));
            finding.and(format!("{} has its replicas on {nodes}", cluster.partition_name(partition)));
            finding.fact("replicas", replicas.all.clone()).fact("offline", replicas.offline.clone());
            let listings =
                cluster.history(partition).into_iter().flat_map(|history| history.listings().rev());
            let in_sync = listings.map(|period| &period.replicas.in_sync).find(|nodes| !nodes.is_empty());
            if let Some(in_sync) = in_sync
                && replicas.all.len() > 1
            {
                finding.and(format!("the last known ISR was {}", listed(in_sync)));
            }
            if replicas.all.len() == 1 {
                let start = if failure.success.is_none() { "Start that broker with its data. " } else { "" };
                finding.advise(format!(
                    "{start}Add replicas: with a replication factor of 1, every stop of a broker has this effect."
                ));
            }
        }
    }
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
}

//! Consumers that fetch with a replica id. The broker takes them for followers, so its error code misleads.

use super::{Failure, Meaning};
use crate::analysis::cluster::{Cluster, NodeKey};
use crate::analysis::events::{Details, Exchange};
use crate::protocol::error_codes::{
    NOT_LEADER_OR_FOLLOWER, TOPIC_AUTHORIZATION_FAILED, UNKNOWN_LEADER_EPOCH,
};
use crate::protocol::schema::Topic;

/// Kafka's answers to an unknown follower: without a leader epoch, with one, and without the right ClusterAction.
const CODES: [i16; 3] = [NOT_LEADER_OR_FOLLOWER, UNKNOWN_LEADER_EPOCH, TOPIC_AUTHORIZATION_FAILED];

/// The replica id in a fetch, if its sender has no log or does what only consumers do.
pub(super) fn replica_of_consumer(exchange: &Exchange, cluster: &Cluster) -> Option<i32> {
    let Details::Fetch(fetch) = &exchange.details else { return None };
    let id = fetch.replica?;
    if is_known(NodeKey { cluster: exchange.cluster, id }, cluster) {
        return None;
    }
    let is_member = || cluster.present_members().any(|(_, member)| member.client == exchange.client);
    (fetch.lacks_own_log || fetch.is_read_committed || is_member()).then_some(id)
}

/// Marks a failure that a replica id explains. Metadata can come after the errors, so this waits for the end.
pub(super) fn mark(failure: &mut Failure, cluster: &Cluster) {
    let Some((id, topic)) = failure.request.replica_of_consumer.zip(failure.topic) else { return };
    let node = NodeKey { cluster: cluster.cluster_of_topic(topic), id };
    // Metadata lists neither the controllers nor other observers of their log.
    if CODES.contains(&failure.code)
        && cluster.topic_name(topic) != Topic::ClusterMetadata.name()
        && cluster.listed_count(node.cluster).is_some()
        && !is_known(node, cluster)
        && failure.partitions.iter().all(|partition| cluster.has_replica(node, *partition) != Some(true))
    {
        failure.false_replica = Some(id);
        failure.request.is_follower = false;
        failure.meaning = Meaning::Final;
    }
}

fn is_known(node: NodeKey, cluster: &Cluster) -> bool {
    !cluster.addresses_of(node).is_empty()
}

//! Brokers that have come back under another id, and so without their replicas.

use super::{Cluster, ClusterMode, NodeKey};

/// The default of `reserved.broker.max.id`. With ZooKeeper, a broker that has no id gets the next one above it.
const MAX_CONFIGURED_ID: i32 = 1000;

impl Cluster {
    /// The broker that seems to have taken the place of one that is no longer listed.
    ///
    /// Clients ask only for their own topics, so a broker without known replicas is common. It must also have the
    /// address of the missing one, or an id that stands out.
    pub fn replacement_of(&self, missing: NodeKey) -> Option<NodeKey> {
        if self.listed_nodes(missing.cluster).any(|node| node == missing) {
            return None;
        }
        self.listed_nodes(missing.cluster).find(|node| {
            (self.share_address(*node, missing) || self.has_new_generated_id(*node, missing))
                && !self.histories().any(|(partition, _)| self.has_replica(*node, partition) == Some(true))
        })
    }

    fn share_address(&self, one: NodeKey, other: NodeKey) -> bool {
        let addresses =
            |node| self.addresses_of(node).iter().map(|known| (&known.node.host, known.node.port));
        addresses(one).any(|own| addresses(other).any(|address| address == own))
    }

    fn has_new_generated_id(&self, node: NodeKey, missing: NodeKey) -> bool {
        if node.id <= MAX_CONFIGURED_ID.max(missing.id) || self.mode(node.cluster) == Some(ClusterMode::KRaft)
        {
            return false;
        }
        // Where all ids are generated, only its arrival tells a new broker from the others.
        missing.id <= MAX_CONFIGURED_ID
            || self.start().is_some_and(|start| self.has_returned_since(node, start))
    }
}

//! How each cluster is controlled, and which of its clients are brokers.

use super::{ClientKey, Cluster, ClusterKey, table};
use crate::analysis::events::{Details, Exchange};
use crate::protocol::api_keys::{
    ALTER_PARTITION, CONTROLLED_SHUTDOWN, LEADER_AND_ISR, STOP_REPLICA, UPDATE_METADATA,
};
use crate::support::budget::{Budget, Table};

/// Where a cluster keeps its metadata. Settings and tools differ between the two.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ClusterMode {
    ZooKeeper,
    KRaft,
}

pub(super) struct Control {
    modes: Table<ClusterKey, ClusterMode>,
    /// The clients that have sent a control request.
    peers: Table<ClientKey, ()>,
}

impl Control {
    pub fn new(budget: &Budget) -> Control {
        Control { modes: table(budget), peers: table(budget) }
    }

    pub fn add(&mut self, exchange: &Exchange) {
        if is_control_request(exchange.api) {
            self.peers.insert(exchange.client, ());
        }
        let mode = match &exchange.details {
            Details::Versions(versions) if versions.offers_leader_and_isr => ClusterMode::ZooKeeper,
            Details::Versions(versions) if versions.lists_features => ClusterMode::KRaft,
            _ if needs_zookeeper(exchange.api) && exchange.response.is_some() => ClusterMode::ZooKeeper,
            _ => return,
        };
        self.modes.insert(exchange.cluster, mode);
    }
}

impl Cluster {
    /// The mode that a cluster has shown last, if any.
    pub fn mode(&self, cluster: ClusterKey) -> Option<ClusterMode> {
        self.control.modes.get(&cluster).copied()
    }

    /// Whether a client is a broker or a controller, and not an application.
    pub fn is_peer(&self, client: ClientKey) -> bool {
        // Some consumers send a replica id by mistake, so a follower must also have the client id of one.
        let is_named_as_follower =
            self.client(client).id.as_deref().is_some_and(|id| id.contains("-fetcher-"));
        self.control.peers.get(&client).is_some()
            || is_named_as_follower && self.fetchers().any(|(key, _)| key.client == client)
    }
}

/// Whether an API is one by which a controller and its brokers agree on leaders and replicas.
pub fn is_control_request(api: i16) -> bool {
    needs_zookeeper(api) || api == ALTER_PARTITION
}

fn needs_zookeeper(api: i16) -> bool {
    matches!(api, LEADER_AND_ISR | STOP_REPLICA | UPDATE_METADATA | CONTROLLED_SHUTDOWN)
}

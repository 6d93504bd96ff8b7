//! The things that findings involve, and which of them link a cause to its consequence.

use std::net::IpAddr;

use foldhash::HashSet;

use super::Span;
use crate::analysis::cluster::{
    ClientKey, Cluster, ClusterKey, GroupKey, NodeKey, PartitionKey, TopicKey, TransactionKey,
};
use crate::analysis::findings::Finding;
use crate::analysis::findings::views::availability::identified;
use crate::capture::Endpoint;

/// Something that a finding involves.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Key {
    Client(ClientKey),
    Host(IpAddr),
    Broker(Endpoint),
    Topic(TopicKey),
    /// A partition, and with it its topic.
    Partition(PartitionKey),
    Group(GroupKey),
    Transaction(TransactionKey),
    /// A cluster with an id. It links nothing, but findings of different clusters are never linked.
    Cluster(ClusterKey),
    /// A broker as the holder of its replicas.
    Node(NodeKey),
    /// The log directories of the broker at an endpoint, if one of them has failed.
    Disk(Endpoint),
}

impl Key {
    /// The topic that it is, or that it is a partition of.
    pub fn topic(self) -> Option<TopicKey> {
        match self {
            Key::Topic(topic) | Key::Partition(PartitionKey { topic, .. }) => Some(topic),
            _ => None,
        }
    }
}

/// What a cause and its consequence must have in common, besides their time.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Link {
    Client,
    /// The address of a client. Connections that fail have no client id. If several clients have that address, the
    /// consequence must also involve the broker.
    Host,
    Broker,
    /// Both a host and a broker.
    Route,
    /// A topic, and one of its partitions if both findings name any.
    Topic,
    Partition,
    /// The cause is about a broker that has a replica of a partition of the consequence.
    Replica,
    /// The cause is a failed log directory, and the consequence has the storage errors of its broker.
    Disk,
    Group,
    Transaction,
}

impl Finding {
    /// Adds the clusters and the replicas that follow from what it involves.
    pub(crate) fn locate(&mut self, cluster: &Cluster) {
        self.span.names_nodes = self.keys.iter().any(|key| matches!(key, Key::Node(_)));
        // A finding that names a node is about that one, and not about the other replicas of its partitions.
        let wants_replicas =
            !self.span.names_nodes && !self.kind.explains.iter().any(|(link, _)| *link == Link::Replica);
        let mut more = HashSet::default();
        for key in &self.keys {
            let scope = match *key {
                Key::Broker(endpoint) => identified(cluster, endpoint),
                Key::Topic(topic) | Key::Partition(PartitionKey { topic, .. }) => {
                    Some(cluster.cluster_of_topic(topic))
                }
                Key::Group(group) => Some(cluster.cluster_of_group(group)),
                Key::Node(node) => Some(node.cluster),
                _ => None,
            };
            more.extend(scope.filter(|scope| cluster.cluster_id(*scope).is_some()).map(Key::Cluster));
            if let Key::Partition(partition) = *key
                && wants_replicas
                && let Some(replicas) = cluster.replicas(partition)
            {
                more.extend(replicas.all.iter().map(|id| Key::Node(cluster.node_of(partition, *id))));
            }
        }
        self.span.is_cluster_unknown =
            cluster.has_several_clusters() && !more.iter().any(|key| matches!(key, Key::Cluster(_)));
        self.keys.extend(more);
    }
}

/// The things that a finding involves, for look-up.
pub(super) struct Involved {
    keys: HashSet<Key>,
    /// The topics of which it names partitions.
    narrowed: HashSet<TopicKey>,
    clusters: Vec<Key>,
    names_nodes: bool,
    shares_address: bool,
}

impl Involved {
    pub fn new(finding: &Finding) -> Involved {
        let topic =
            |key: &Key| if let Key::Partition(partition) = key { Some(partition.topic) } else { None };
        let narrowed: HashSet<TopicKey> = finding.keys.iter().filter_map(topic).collect();
        let keys = finding.keys.iter().copied().chain(narrowed.iter().copied().map(Key::Topic)).collect();
        let clusters = finding.keys.iter().copied().filter(|key| matches!(key, Key::Cluster(_))).collect();
        let Span { names_nodes, shares_address, .. } = finding.span;
        Involved { keys, narrowed, clusters, names_nodes, shares_address }
    }

    /// The keys by which a link can be made.
    pub fn by(&self, link: Link) -> impl Iterator<Item = Key> {
        self.keys.iter().copied().filter(move |key| match key {
            Key::Client(client) => link == Link::Client && *client != ClientKey::OTHERS,
            Key::Host(_) => link == Link::Host,
            Key::Broker(_) => matches!(link, Link::Broker | Link::Route),
            Key::Topic(_) => link == Link::Topic,
            Key::Partition(_) => matches!(link, Link::Partition | Link::Topic),
            Key::Group(_) => link == Link::Group,
            Key::Transaction(_) => link == Link::Transaction,
            Key::Node(_) => link == Link::Replica,
            Key::Disk(_) => link == Link::Disk,
            Key::Cluster(_) => false,
        })
    }

    /// Whether a key that two findings have in common is enough for a link. `other` is the cause.
    pub fn is_linked(&self, other: &Involved, link: Link, common: Key) -> bool {
        if self.is_in_other_cluster(other) {
            return false;
        }
        match (link, common) {
            (Link::Host, _) => !self.shares_address || self.shares(Link::Broker, other),
            (Link::Route, _) => self.shares(Link::Host, other) && !self.is_about_other_clients(other),
            (Link::Partition, _) => !self.is_about_other_brokers(other),
            (_, Key::Topic(topic)) => !self.narrowed.contains(&topic) || !other.narrowed.contains(&topic),
            _ => true,
        }
    }

    pub fn has(&self, key: Key) -> bool {
        self.keys.contains(&key)
    }

    pub fn is_in_other_cluster(&self, other: &Involved) -> bool {
        let are_located = !self.clusters.is_empty() && !other.clusters.is_empty();
        are_located && !self.clusters.iter().any(|cluster| other.has(*cluster))
    }

    fn shares(&self, link: Link, other: &Involved) -> bool {
        self.by(link).any(|key| other.has(key))
    }

    /// Whether a cause names only other clients at the address of this one.
    fn is_about_other_clients(&self, cause: &Involved) -> bool {
        self.shares_address && cause.by(Link::Client).next().is_some() && !self.shares(Link::Client, cause)
    }

    /// Whether both findings say which brokers they concern, and have none in common. Two followers of one partition
    /// fail independently.
    fn is_about_other_brokers(&self, other: &Involved) -> bool {
        let mut brokers = self.by(Link::Replica).chain(self.by(Link::Broker));
        self.names_nodes && other.names_nodes && !brokers.any(|broker| other.keys.contains(&broker))
    }
}

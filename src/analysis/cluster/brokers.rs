//! Brokers: their advertised addresses, and the endpoints at which they were seen.
//!
//! Brokers are mostly advertised by host names, which a capture does not resolve. Their endpoints then follow
//! from what they do: only the leader of a partition accepts records, and only a coordinator accepts members.

use std::net::IpAddr;

use foldhash::HashSet;

use super::{Cluster, ClusterKey, NodeKey, PartitionKey, account, replace, table};
use crate::analysis::events::{BrokerOffer, Details, Exchange, Metadata, Node, Stamp, Status};
use crate::analysis::intervals::Periods;
use crate::analysis::names::short;
use crate::capture::{Endpoint, Time};
use crate::support::budget::{Account, Budget, HeapSize, Table};

/// The memory that a [`Listing`] is charged for its periods, in bytes.
const LISTING_MEMORY: usize = 1024;
/// The number of addresses that are kept of a node. It has one for each listener. Newer ones replace the oldest.
const ADDRESSES: usize = 32;
/// The number of departures that are kept of a node. Brokers with stale metadata can make it come and go.
const DEPARTURES: usize = 8;

pub(super) struct Brokers {
    nodes: Table<NodeKey, Listing>,
    endpoints: Table<Endpoint, Occupant>,
    /// The last complete Metadata response of each cluster.
    lists: Table<ClusterKey, List>,
    /// Whether the cluster at an endpoint elects eligible leader replicas, by its last ApiVersions response.
    eligibility: Table<Endpoint, bool>,
    offers: Table<Endpoint, BrokerOffer>,
    owned: Account,
}

/// What responses said about a node.
#[derive(Default)]
struct Listing {
    addresses: Vec<Advertised>,
    /// The number of the last complete Metadata response that has it.
    listed_in: Option<u64>,
    /// The number of the first one since which all have had it.
    listed_since: u64,
    /// The time at which it was last listed again, after a response without it.
    returned: Option<Time>,
    /// The times for which responses have left it out after they had listed it.
    departures: Vec<Departure>,
    /// The times at which Metadata has listed it.
    listed: Periods,
    /// The times at which it was named as the leader of a partition.
    leading: Periods,
    rack: Option<String>,
}

/// A time in which Metadata did not list a node.
#[derive(Clone, Copy)]
pub struct Departure {
    /// The first response without it.
    pub noticed: Stamp,
    /// The first one that has it again.
    pub back: Option<Time>,
}

struct List {
    message: u64,
    /// The ids of the brokers.
    brokers: Vec<i32>,
}

/// An address of a node, and where it came from.
pub struct Advertised {
    pub cluster: ClusterKey,
    pub node: Node,
    /// Metadata if any such response has the address.
    pub source: AddressSource,
    /// The number of the first response of that source.
    pub message: u64,
}

/// The part of the protocol that tells a client the address of a broker.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum AddressSource {
    Metadata,
    FindCoordinator,
    /// The new leaders in a Produce or Fetch response (KIP-951).
    NodeEndpoints,
}

/// The node at an endpoint.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
enum Occupant {
    #[default]
    Unknown,
    /// The node whose work it does. Stale metadata can suggest another, so `lead` counts the majority for this one.
    Observed {
        node: NodeKey,
        lead: u8,
    },
    Advertised(NodeKey),
    /// Several nodes advertise the endpoint.
    Ambiguous,
}

impl Occupant {
    fn observe(&mut self, seen: NodeKey) {
        match self {
            Occupant::Unknown | Occupant::Observed { lead: 0, .. } => {
                *self = Occupant::Observed { node: seen, lead: 1 }
            }
            Occupant::Observed { node, lead } if *node == seen => *lead = lead.saturating_add(1),
            Occupant::Observed { lead, .. } => *lead -= 1,
            Occupant::Advertised(_) | Occupant::Ambiguous => {}
        }
    }
}

impl Advertised {
    pub fn key(&self) -> NodeKey {
        NodeKey { cluster: self.cluster, id: self.node.id }
    }
}

impl AddressSource {
    pub fn name(self) -> &'static str {
        match self {
            AddressSource::Metadata => "Metadata",
            AddressSource::FindCoordinator => "FindCoordinator",
            AddressSource::NodeEndpoints => "NodeEndpoints",
        }
    }

    /// Visits each address that a response advertises.
    pub fn visit(exchange: &Exchange, mut visit: impl FnMut(AddressSource, &Node)) {
        match &exchange.details {
            Details::Metadata(all) => all.brokers.iter().for_each(|node| visit(Self::Metadata, node)),
            Details::Coordinators(all) => {
                let found = all.iter().filter(|one| one.status == Status::Succeeded);
                found.for_each(|one| visit(Self::FindCoordinator, &one.node));
            }
            _ => exchange.node_endpoints.iter().for_each(|node| visit(Self::NodeEndpoints, node)),
        }
    }
}

impl HeapSize for Node {
    fn heap_size(&self) -> usize {
        self.host.heap_size()
    }
}

impl Node {
    /// The endpoint, if the host is an IP address or `localhost`.
    pub fn endpoint(&self) -> Option<Endpoint> {
        let address = match &*self.host {
            "localhost" => IpAddr::from([127, 0, 0, 1]),
            host => host.trim_matches(['[', ']']).parse().ok()?,
        };
        Some(Endpoint { address, port: self.port })
    }
}

impl Brokers {
    pub fn new(budget: &Budget) -> Brokers {
        Brokers {
            nodes: table(budget),
            endpoints: table(budget),
            lists: table(budget),
            eligibility: table(budget),
            offers: table(budget),
            owned: account(budget),
        }
    }

    fn advertise(&mut self, exchange: &Exchange, source: AddressSource, node: &Node) {
        let (cluster, message) = (exchange.cluster, exchange.last().number);
        let key = NodeKey { cluster, id: node.id };
        if node.id < 0 || self.nodes.get(&key).is_none() && !self.owned.take(LISTING_MEMORY) {
            return;
        }
        let Some(Listing { addresses, .. }) = self.nodes.get_or_default(&key) else {
            return self.owned.release(LISTING_MEMORY);
        };
        if let Some(known) = addresses.iter_mut().find(|known| known.node == *node) {
            if source == AddressSource::Metadata && known.source != source {
                (known.source, known.message) = (source, message);
            }
            return;
        }
        let memory = |node: &Node| size_of::<Advertised>() + node.host.heap_size();
        let new = Advertised { cluster, node: node.clone(), source, message };
        if !self.owned.take(memory(&new.node)) {
            return;
        }
        if addresses.len() == ADDRESSES {
            self.owned.release(memory(&addresses.remove(0).node));
            self.owned.budget().report_fixed_limit("the oldest addresses of a broker were forgotten");
        }
        addresses.push(new);
        if let Some(known) = node.endpoint().and_then(|endpoint| self.endpoints.get_or_default(&endpoint)) {
            *known = match *known {
                Occupant::Advertised(other) if other.id != node.id => Occupant::Ambiguous,
                Occupant::Ambiguous => Occupant::Ambiguous,
                _ => Occupant::Advertised(key),
            };
        }
    }

    fn add_list(&mut self, exchange: &Exchange, metadata: &Metadata) {
        let Some(response) = exchange.response.filter(|response| response.is_whole) else { return };
        if metadata.brokers.is_empty() {
            return;
        }
        let partitions = metadata.topics.iter().flat_map(|topic| &topic.partitions);
        let leaders: HashSet<i32> = partitions.filter_map(|(_, replicas)| replicas.leader).collect();
        let ids = Vec::from_iter(metadata.brokers.iter().map(|node| node.id));
        let last = self.lists.get(&exchange.cluster);
        let before = last.map(|list| list.message);
        for id in last.iter().filter(|last| last.brokers != ids).flat_map(|last| &last.brokers) {
            if !ids.contains(id)
                && let Some(listing) = self.nodes.get_mut(&NodeKey { cluster: exchange.cluster, id: *id })
                && listing.departures.len() < DEPARTURES
            {
                listing.departures.push(Departure { noticed: response, back: None });
            }
        }
        self.lists.insert(exchange.cluster, List { message: response.number, brokers: ids });
        for &Node { id, .. } in &metadata.brokers {
            if let Some(listing) = self.nodes.get_mut(&NodeKey { cluster: exchange.cluster, id }) {
                if listing.listed_in.is_none() || listing.listed_in != before {
                    listing.listed_since = response.number;
                    listing.returned = response.time.filter(|_| before.is_some());
                    if let Some(last) = listing.departures.last_mut() {
                        last.back = last.back.or(response.time);
                    }
                }
                listing.listed_in = Some(response.number);
                listing.listed.add(response.time);
                listing.leading.add(response.time.filter(|_| leaders.contains(&id)));
            }
        }
        for rack in &metadata.racks {
            if let Some(listing) = self.nodes.get_mut(&NodeKey { cluster: exchange.cluster, id: rack.node })
                && listing.rack.as_ref() != Some(&rack.name)
            {
                let memory = |name: &Option<String>| name.as_ref().map_or(0, HeapSize::heap_size);
                replace(&mut self.owned, &mut listing.rack, Some(short(&rack.name)), memory);
            }
        }
    }
}

impl Cluster {
    /// The addresses of the nodes of all clusters.
    pub fn advertised(&self) -> impl Iterator<Item = &Advertised> {
        self.brokers.nodes.iter().flat_map(|(_, listing)| &listing.addresses)
    }

    /// The addresses of a node, in the order of their appearance.
    pub fn addresses_of(&self, node: NodeKey) -> &[Advertised] {
        self.brokers.nodes.get(&node).map_or(&[], |listing| &listing.addresses)
    }

    /// The `broker.rack` of a node.
    pub fn rack_of(&self, node: NodeKey) -> Option<&str> {
        self.brokers.nodes.get(&node)?.rack.as_deref()
    }

    /// The nodes in the last Metadata response of a cluster.
    pub fn listed_nodes(&self, cluster: ClusterKey) -> impl Iterator<Item = NodeKey> {
        let last = self.brokers.lists.get(&cluster).map(|list| list.message);
        let nodes = self.brokers.nodes.iter().filter(move |(node, _)| node.cluster == cluster);
        nodes.filter(move |(_, listing)| last.is_some() && listing.listed_in == last).map(|(node, _)| *node)
    }

    /// The node at an endpoint, unless it is unknown or ambiguous.
    pub fn node_key_at(&self, endpoint: Endpoint) -> Option<NodeKey> {
        match self.brokers.endpoints.get(&endpoint)? {
            Occupant::Observed { node, .. } | Occupant::Advertised(node) => Some(*node),
            Occupant::Unknown | Occupant::Ambiguous => None,
        }
    }

    /// The id of the node at an endpoint.
    pub fn node_at(&self, endpoint: Endpoint) -> Option<i32> {
        self.node_key_at(endpoint).map(|node| node.id)
    }

    /// A node of the cluster that has a partition.
    pub fn node_of(&self, partition: PartitionKey, id: i32) -> NodeKey {
        NodeKey { cluster: self.cluster_of_topic(partition.topic), id }
    }

    /// The endpoints of a node.
    pub fn endpoints_of(&self, node: NodeKey) -> impl Iterator<Item = Endpoint> {
        let all = self.brokers.endpoints.iter().map(|(endpoint, _)| *endpoint);
        all.filter(move |endpoint| self.node_key_at(*endpoint) == Some(node))
    }

    /// Whether a node has a replica of a partition. `None` if the replicas are unknown.
    pub fn has_replica(&self, node: NodeKey, partition: PartitionKey) -> Option<bool> {
        if self.node_of(partition, node.id) != node {
            return Some(false);
        }
        self.replicas(partition)
            .map(|replicas| replicas.all.contains(&node.id) || replicas.leader == Some(node.id))
    }

    /// The number of brokers in the last Metadata response of a cluster that has any.
    pub fn listed_count(&self, cluster: ClusterKey) -> Option<usize> {
        self.brokers.lists.get(&cluster).map(|list| list.brokers.len())
    }

    /// Whether all Metadata responses of its cluster from a message on have listed a node.
    pub fn is_listed_since(&self, node: NodeKey, message: u64) -> bool {
        let listing = self.brokers.nodes.get(&node).filter(|listing| listing.listed_in.is_some());
        listing.is_some_and(|listing| listing.listed_since <= message) && !self.has_left(node)
    }

    /// Whether a node is listed again after a time, having been left out.
    pub fn has_returned_since(&self, node: NodeKey, time: Time) -> bool {
        self.returned_at(node) >= Some(time)
    }

    /// The last time at which a node was listed again, having been left out.
    pub fn returned_at(&self, node: NodeKey) -> Option<Time> {
        self.brokers.nodes.get(&node)?.returned
    }

    /// The times in which Metadata did not list nodes that it had listed before.
    pub fn departures(&self) -> impl Iterator<Item = (NodeKey, Departure)> {
        self.brokers
            .nodes
            .iter()
            .flat_map(|(node, listing)| listing.departures.iter().map(|departure| (*node, *departure)))
    }

    /// Whether a message or a later one lists the brokers of a cluster.
    pub fn has_list_since(&self, cluster: ClusterKey, message: u64) -> bool {
        self.brokers.lists.get(&cluster).is_some_and(|list| list.message >= message)
    }

    /// Whether a node was listed, but not in the last Metadata response of its cluster.
    pub fn has_left(&self, node: NodeKey) -> bool {
        let listed_in = self.brokers.nodes.get(&node).and_then(|listing| listing.listed_in);
        listed_in.zip(self.brokers.lists.get(&node.cluster)).is_some_and(|(own, last)| own != last.message)
    }

    /// The last time up to `time` at which Metadata listed a node among the brokers.
    pub fn last_listed(&self, node: NodeKey, time: Time) -> Option<Time> {
        self.brokers.nodes.get(&node)?.listed.previous(time)
    }

    /// The last time up to `time` at which Metadata named a node as a leader.
    pub fn last_led(&self, node: NodeKey, time: Time) -> Option<Time> {
        self.brokers.nodes.get(&node)?.leading.previous(time)
    }

    /// Whether the cluster at an endpoint elects eligible leader replicas (KIP-966), if the capture shows
    /// that.
    pub(super) fn has_eligible_replicas(&self, endpoint: Endpoint) -> Option<bool> {
        self.brokers.eligibility.get(&endpoint).copied()
    }

    /// Whether an endpoint is advertised, or was the broker in a connection with Kafka messages.
    pub fn is_broker(&self, endpoint: Endpoint) -> bool {
        self.brokers.endpoints.get(&endpoint).is_some()
    }

    pub(in crate::analysis) fn add_broker(&mut self, endpoint: Endpoint) {
        self.brokers.endpoints.get_or_default(&endpoint);
    }

    /// What a broker has offered in its last successful ApiVersions response.
    pub(in crate::analysis) fn offer(&self, broker: Endpoint) -> Option<&BrokerOffer> {
        self.brokers.offers.get(&broker)
    }

    pub(super) fn add_to_brokers(&mut self, exchange: &Exchange) {
        AddressSource::visit(exchange, |source, node| self.brokers.advertise(exchange, source, node));
        if let Details::Versions(versions) = &exchange.details
            && exchange.succeeded()
        {
            if let Some(has_eligible) = versions.has_eligible_replicas() {
                self.brokers.eligibility.insert(exchange.broker, has_eligible);
            }
            if exchange.last().is_whole && !versions.is_controller {
                self.brokers.offers.insert(exchange.broker, versions.offer);
            }
        }
        let id = match &exchange.details {
            Details::Metadata(metadata) => return self.brokers.add_list(exchange, metadata),
            _ if self.brokers.nodes.is_empty() || !exchange.succeeded() => None,
            Details::Produce(produce) => {
                produce.partitions.first().and_then(|sent| self.replicas(sent.partition)?.leader)
            }
            // Followers mostly use a listener that no client is told of.
            Details::Fetch(fetch) if fetch.replica.is_some() => {
                let served = fetch.partitions.iter().filter(|row| row.status == Status::Succeeded);
                served.take(1).find_map(|row| self.replicas(row.partition)?.leader)
            }
            Details::Membership(_) => exchange.group().and_then(|group| self.group(group)?.coordinator),
            _ => None,
        };
        if let Some(id) = id
            && let Some(known) = self.brokers.endpoints.get_mut(&exchange.broker)
        {
            known.observe(NodeKey { cluster: exchange.cluster, id });
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::testing::{Conversation, counted};
    use crate::analysis::{Statistics, Table, TableKind};
    use crate::protocol::layout::value::Value;

    /// The node id of the broker in a conversation.
    fn id(converse: impl Fn(&mut Conversation<Statistics<'_>>)) -> Option<i64> {
        let mut talk = counted(TableKind::Broker);
        converse(&mut talk);
        let Table::Brokers(rows) = talk.table() else { panic!("another table") };
        assert_eq!(rows.len(), 1);
        rows[0].counts.node_id
    }

    fn metadata(host: &str, leader: i64) -> [(&'static str, Value); 6] {
        [
            ("Brokers.NodeId", Value::Int(4)),
            ("Brokers.Host", Value::from(host)),
            ("Brokers.Port", Value::Int(9092)),
            ("Topics.Name", Value::from("orders")),
            ("Topics.Partitions.PartitionIndex", Value::Int(2)),
            ("Topics.Partitions.LeaderId", Value::Int(leader)),
        ]
    }

    #[test]
    fn brokers_are_named_by_their_addresses() {
        let named = |host| id(|talk| talk.exchange(50000, ("Metadata", 9), 1, &[], &metadata(host, 7)));
        assert_eq!([named("10.0.0.2"), named("10.0.0.3"), named("kafka-7")], [Some(4), None, None]);
    }

    #[test]
    fn leaders_accept_records() {
        let leader = |index: i64, error: i64| {
            id(|talk| {
                talk.exchange(50000, ("Metadata", 9), 1, &[], &metadata("kafka-7", 7));
                let response = [
                    ("Responses.Name", Value::from("orders")),
                    ("Responses.PartitionResponses.Index", Value::Int(index)),
                    ("Responses.PartitionResponses.ErrorCode", Value::Int(error)),
                ];
                talk.exchange(
                    50001,
                    ("Produce", 9),
                    1,
                    &[
                        ("Acks", Value::Int(-1)),
                        ("TopicData.Name", Value::from("orders")),
                        ("TopicData.PartitionData.Index", Value::Int(index)),
                    ],
                    &response,
                );
            })
        };
        assert_eq!([leader(2, 0), leader(3, 0), leader(2, 6)], [Some(7), None, None]);
    }

    #[test]
    fn stale_metadata_is_outvoted() {
        let named = |leaders: [i64; 3]| {
            id(|talk| {
                let (topic, index) = (Value::from("orders"), Value::Int(2));
                let request = [
                    ("Acks", Value::Int(-1)),
                    ("TopicData.Name", topic.clone()),
                    ("TopicData.PartitionData.Index", index.clone()),
                ];
                let response = [("Responses.Name", topic), ("Responses.PartitionResponses.Index", index)];
                for leader in leaders {
                    talk.exchange(50000, ("Metadata", 5), 1, &[], &metadata("kafka-7", leader));
                    talk.exchange(50001, ("Produce", 9), 1, &request, &response);
                }
            })
        };
        assert_eq!([named([8, 7, 7]), named([7, 7, 8])], [Some(7), Some(7)]);
    }

    #[test]
    fn coordinators_accept_members() {
        let coordinator = |version: i16, key_type: i64, error: i64| {
            id(|talk| {
                let (key, id, host) = match version {
                    4.. => ("CoordinatorKeys", "Coordinators.NodeId", "Coordinators.Host"),
                    _ => ("Key", "NodeId", "Host"),
                };
                let group = Value::from("billing");
                let keys = if version >= 4 { Value::Array(vec![group.clone()]) } else { group.clone() };
                let request = [(key, keys), ("KeyType", Value::Int(key_type))];
                let mut response = vec![(id, Value::Int(7)), (host, Value::from("kafka-7"))];
                response.extend((version >= 4).then(|| ("Coordinators.Key", group.clone())));
                talk.exchange(50000, ("FindCoordinator", version), 1, &request, &response);
                let request = [("GroupId", group)];
                talk.exchange(50001, ("Heartbeat", 4), 1, &request, &[("ErrorCode", Value::Int(error))]);
            })
        };
        assert_eq!([coordinator(3, 0, 0), coordinator(4, 0, 0)], [Some(7); 2]);
        assert_eq!([coordinator(3, 1, 0), coordinator(4, 0, 16)], [None; 2]);
    }
}

//! Advertised addresses that lead to another broker, as behind a load balancer.
//!
//! A client with old metadata sends a request to the address of a former leader or coordinator. This one sends it to
//! the address of the current one, is refused, asks again, and is told the same.

use std::collections::BTreeMap;

use super::super::prelude::*;
use crate::analysis::events::{Node, Refusal};
use crate::analysis::findings::views::failures::Failure;

/// A broker can learn of its new role later than others, but not by this much.
const CONFIRMED: Duration = Duration::from_secs(3);
/// Clients retry at once, so one that is not refused for this long has stopped asking that broker.
const QUIET: Duration = Duration::from_secs(3);

pub(in super::super) struct State {
    runs: Rows<(ClientKey, Role), Run, 0>,
    /// The last connection of a client on which an address has refused the role of its broker.
    connections: Rows<(ClientKey, Endpoint), Refusing, 0>,
    /// The node that was known to have a role at the last refusal.
    holders: Rows<(ClientKey, Role), Option<NodeKey>, 0>,
}

/// What a request needs its broker to be.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Role {
    Leader(PartitionKey),
    Coordinator(GroupKey),
    /// The node that ApiVersions names (KIP-1242).
    Node(NodeKey),
}

/// The refusals at the address of a node, as long as that has the role.
struct Run {
    broker: Endpoint,
    node: NodeKey,
    first: Option<Time>,
    last: Option<Time>,
    /// The last refusal after which the client was sent to the same node again.
    confirmed: Option<Time>,
}

struct Refusing {
    connection: u64,
    /// Whether it has also served what only the advertised broker can.
    is_genuine: bool,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State { runs: Rows::new(budget), connections: Rows::new(budget), holders: Rows::new(budget) }
    }

    fn completed(&mut self, exchange: &Exchange, _: &Turn, cluster: &Cluster) {
        for role in exchange.errors.iter().filter_map(|error| Role::refused(exchange, error)) {
            self.add_refusal(role, exchange, cluster);
        }
        if self.runs.is_empty() {
            return;
        }
        for role in Role::looked_up(exchange) {
            if let Some(run) = self.runs.get_mut((exchange.client, role))
                && role.holder(exchange.cluster, cluster) == Some(run.node)
            {
                run.confirmed = run.last;
            }
        }
        if let Some(refusing) = self.connections.get_mut((exchange.client, exchange.broker))
            && refusing.connection == exchange.connection
        {
            refusing.is_genuine |=
                Role::served(exchange).is_some_and(|role| role.holder_at(exchange, cluster).is_some());
        }
    }
}

impl State {
    fn add_refusal(&mut self, role: Role, exchange: &Exchange, cluster: &Cluster) {
        let Exchange { client, broker, connection, .. } = *exchange;
        self.holders.set((client, role), role.holder(exchange.cluster, cluster));
        let Some(node) = role.holder_at(exchange, cluster) else {
            self.runs.remove((client, role));
            return;
        };
        let now = exchange.last().time;
        match self.runs.get_mut((client, role)) {
            Some(run)
                if (run.broker, run.node) == (broker, node) && !role.has_moved_since(run.first, cluster) =>
            {
                run.last = now;
            }
            _ => self.runs.set((client, role), Run { broker, node, first: now, last: now, confirmed: None }),
        }
        if self.connections.get((client, broker)).is_none_or(|known| known.connection != connection) {
            self.connections.set((client, broker), Refusing { connection, is_genuine: false });
        }
    }

    /// Whether the client of a failure can have gone on to a broker that the capture does not show.
    pub(super) fn may_have_left(&self, failure: &Failure, report: &Report<'_>) -> bool {
        let cluster = report.cluster;
        if failure.request.is_follower
            || failure.code == REBOOTSTRAP_REQUIRED
            || !self.misleading(failure, cluster).is_empty()
        {
            return false;
        }
        if elapsed(failure.evidence.last(), report.end()) >= Some(QUIET) {
            // The lookup of the right broker can be outside the capture too.
            let has = |is_shown: bool| {
                cluster.advertised().any(|known| {
                    known.cluster == failure.cluster && report.shows_clients_of(known.key()) == is_shown
                })
            };
            return has(true) && has(false);
        }
        let roles = Role::needed(failure, cluster);
        !roles.is_empty()
            && roles.into_iter().all(|role| {
                role.holder(failure.cluster, cluster).is_some_and(|node| {
                    self.holders.get((failure.client, role)).is_some_and(|earlier| *earlier != Some(node))
                        && !report.shows_clients_of(node)
                })
            })
    }

    /// The advertised addresses that have kept refusing the client of a failure, by the ids of their nodes.
    pub(super) fn misleading(&self, failure: &Failure, cluster: &Cluster) -> BTreeMap<i32, String> {
        let roles = Role::needed(failure, cluster);
        let mut found = BTreeMap::new();
        for run in roles.into_iter().filter_map(|role| self.runs.get((failure.client, role))) {
            let connection = self.connections.get((failure.client, run.broker));
            if elapsed(run.first, run.confirmed) >= Some(CONFIRMED)
                && failure.brokers.contains(&run.broker)
                && connection.is_some_and(|connection| !connection.is_genuine)
                && let Some(node) = address_at(run.node, run.broker, cluster)
            {
                found.insert(node.id, address(node));
            }
        }
        found
    }
}

impl Role {
    fn needed(failure: &Failure, cluster: &Cluster) -> Vec<Role> {
        match failure.code {
            NOT_LEADER_OR_FOLLOWER => failure.partitions.iter().copied().map(Role::Leader).collect(),
            NOT_COORDINATOR => Vec::from_iter(failure.group.map(Role::Coordinator)),
            REBOOTSTRAP_REQUIRED => cluster.advertised().map(|known| Role::Node(known.key())).collect(),
            _ => Vec::new(),
        }
    }

    fn refused(exchange: &Exchange, error: &Refusal) -> Option<Role> {
        match (error.code, &exchange.details) {
            (NOT_LEADER_OR_FOLLOWER, _) => {
                Some(Role::Leader(PartitionKey { topic: error.topic?, index: error.partition? }))
            }
            (NOT_COORDINATOR, Details::Membership(_) | Details::Commit(_) | Details::CommittedOffsets(_)) => {
                error.group.or(exchange.group()).map(Role::Coordinator)
            }
            (REBOOTSTRAP_REQUIRED, Details::Versions(versions)) => {
                Some(Role::Node(NodeKey { cluster: exchange.cluster, id: versions.node? }))
            }
            _ => None,
        }
    }

    /// The roles whose holders a response names.
    fn looked_up(exchange: &Exchange) -> Vec<Role> {
        let mut roles = Vec::new();
        match &exchange.details {
            Details::Metadata(metadata) => {
                for node in &metadata.brokers {
                    roles.push(Role::Node(NodeKey { cluster: exchange.cluster, id: node.id }));
                }
                for topic in &metadata.topics {
                    let indexes = topic.partitions.iter().map(|(index, _)| *index);
                    roles.extend(
                        indexes.map(|index| Role::Leader(PartitionKey { topic: topic.topic, index })),
                    );
                }
            }
            Details::Coordinators(_) if exchange.succeeded() => {
                roles.extend(exchange.groups.iter().copied().map(Role::Coordinator));
            }
            _ => {}
        }
        roles
    }

    /// A role in which the broker has served a request.
    fn served(exchange: &Exchange) -> Option<Role> {
        match &exchange.details {
            Details::Produce(produce) => {
                let row = produce.partitions.iter().find(|row| row.status == Status::Succeeded)?;
                Some(Role::Leader(row.partition))
            }
            Details::Fetch(fetch) => {
                let row = fetch.partitions.iter().find(|row| row.status == Status::Succeeded)?;
                Some(Role::Leader(row.partition))
            }
            Details::Membership(_) | Details::Commit(_) if exchange.succeeded() => {
                exchange.group().map(Role::Coordinator)
            }
            _ => None,
        }
    }

    /// The node that has it, by the latest messages.
    fn holder(self, scope: ClusterKey, cluster: &Cluster) -> Option<NodeKey> {
        let id = match self {
            Role::Leader(partition) => cluster.history(partition)?.periods().last()?.replicas.leader?,
            Role::Coordinator(group) => cluster.group(group)?.coordinator?,
            Role::Node(node) => node.id,
        };
        Some(NodeKey { cluster: scope, id })
    }

    /// The node that has it, if the request went to its advertised address.
    fn holder_at(self, exchange: &Exchange, cluster: &Cluster) -> Option<NodeKey> {
        let node = self.holder(exchange.cluster, cluster)?;
        address_at(node, exchange.broker, cluster).map(|_| node)
    }

    /// Whether a partition has had an election. Each can bring a refusal by a leader that has yet to learn of it.
    fn has_moved_since(self, time: Option<Time>, cluster: &Cluster) -> bool {
        let Role::Leader(partition) = self else { return false };
        let Some(periods) = cluster.history(partition).map(|history| history.periods()) else { return false };
        let mut later = periods.windows(2).rev().take_while(|pair| pair[1].first.time > time);
        later.any(|pair| pair[0].replicas.leader != pair[1].replicas.leader)
    }
}

/// The address of a node that stands for an endpoint, unless that of another node does too. A capture does not show what
/// a name resolves to, but a port of its own identifies it.
fn address_at(node: NodeKey, endpoint: Endpoint, cluster: &Cluster) -> Option<&Node> {
    let fits = |address: &Node| match address.endpoint() {
        Some(own) => own == endpoint,
        None => address.port == endpoint.port,
    };
    let own = cluster.addresses_of(node).iter().find(|known| fits(&known.node))?;
    let mut others =
        cluster.advertised().filter(|known| known.cluster == node.cluster && known.key() != node);
    (!others.any(|known| fits(&known.node))).then_some(&own.node)
}

//! What rules know at the end of the input, and where they put their findings.

use std::net::{IpAddr, SocketAddr};

use super::advice;
use super::availability::{Availability, address};
use super::diagnosis::Key;
use super::failures::Failure;
use super::not_judged::NotJudged;
use super::{Evidence, Finding, Kind, Subject};
use crate::analysis::cluster::{
    ClientKey, Cluster, GroupKey, NodeKey, PartitionKey, TopicKey, TransactionKey,
};
use crate::analysis::ledger::Ledger;
use crate::analysis::names::short;
pub(super) use crate::analysis::names::{counted, listed};
use crate::analysis::profiles::Profiles;
use crate::budget::Account;
use crate::capture::{Endpoint, Time};
use crate::layout::Catalogue;

/// The bytes that a finding takes with its texts.
const FINDING_SIZE: usize = 1 << 10;

pub(super) struct Report<'r> {
    pub catalogue: &'r Catalogue,
    pub profiles: &'r Profiles,
    pub cluster: &'r Cluster,
    pub ledger: &'r Ledger,
    pub availability: &'r Availability,
    pub failures: &'r [Failure],
    pub findings: Vec<Finding>,
    pub account: Account,
    /// The last finding that the budget had no room for.
    pub dropped: Option<Finding>,
    pub not_judged: NotJudged,
}

/// Something that a finding can be about.
pub(super) trait About {
    fn describe(self, cluster: &Cluster) -> (Subject, Vec<Key>);
}

impl Report<'_> {
    /// Adds a finding, and returns it for its facts.
    pub fn add(
        &mut self,
        kind: &'static Kind,
        about: impl About,
        evidence: &Evidence,
        detail: impl Into<String>,
    ) -> &mut Finding {
        let (subject, keys) = about.describe(self.cluster);
        let mut finding = Finding::new(kind, subject, evidence.clone(), detail.into());
        finding.involves(keys);
        if !self.account.take(FINDING_SIZE) {
            return self.dropped.insert(finding);
        }
        let index = self.findings.len();
        self.findings.push(finding);
        &mut self.findings[index]
    }

    /// The one key of a partition; see [`Cluster::canonical`].
    pub fn named(&self, key: PartitionKey) -> PartitionKey {
        self.cluster.canonical_partition(key)
    }

    /// The time of the last packet.
    pub fn end(&self) -> Option<Time> {
        self.cluster.times().map(|[_, end]| end)
    }

    /// The findings, with advice for the library of their clients.
    pub fn finish(mut self) -> Vec<Finding> {
        let cluster = self.cluster;
        for finding in &mut self.findings {
            finding.locate(cluster);
            for key in &mut finding.keys {
                if let Key::Topic(topic) = key {
                    *topic = cluster.canonical(*topic);
                }
            }
            advice::adapt(finding, cluster);
        }
        self.findings
    }
}

pub(super) fn client_name(cluster: &Cluster, client: ClientKey) -> String {
    cluster.client_name(client)
}

/// A node id with the advertised address, if that is known.
pub(super) fn node_name(cluster: &Cluster, key @ NodeKey { id, .. }: NodeKey) -> String {
    let node = cluster.addresses_of(key).first().map(|known| &known.node);
    node.map_or_else(|| format!("broker {id}"), |node| format!("broker {id} ({})", address(node)))
}

impl About for Subject {
    fn describe(self, _: &Cluster) -> (Subject, Vec<Key>) {
        (self, Vec::new())
    }
}

impl About for ClientKey {
    fn describe(self, cluster: &Cluster) -> (Subject, Vec<Key>) {
        let client = cluster.client(self);
        let subject = match self == ClientKey::OTHERS {
            true => Subject::Clients,
            false => Subject::Client { id: client.id.as_deref().map(short), address: client.address },
        };
        (subject, vec![Key::Client(self), Key::Host(client.address)])
    }
}

impl About for Endpoint {
    fn describe(self, _: &Cluster) -> (Subject, Vec<Key>) {
        (Subject::Broker(self.to_string()), vec![Key::Broker(self)])
    }
}

/// The connections of a host to a broker.
pub(super) type Route = (IpAddr, Endpoint);

impl About for Route {
    fn describe(self, _: &Cluster) -> (Subject, Vec<Key>) {
        let (host, broker) = self;
        (
            Subject::Connections(host, SocketAddr::new(broker.address, broker.port)),
            vec![Key::Host(host), Key::Broker(broker)],
        )
    }
}

impl About for TopicKey {
    fn describe(self, cluster: &Cluster) -> (Subject, Vec<Key>) {
        (Subject::Topic(short(cluster.topic_name(self))), vec![Key::Topic(self)])
    }
}

impl About for GroupKey {
    fn describe(self, cluster: &Cluster) -> (Subject, Vec<Key>) {
        (Subject::Group(short(cluster.group_name(self))), vec![Key::Group(self)])
    }
}

impl About for TransactionKey {
    fn describe(self, cluster: &Cluster) -> (Subject, Vec<Key>) {
        (Subject::TransactionalId(short(cluster.transactional_id(self))), vec![Key::Transaction(self)])
    }
}

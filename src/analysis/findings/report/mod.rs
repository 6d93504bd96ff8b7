//! What rules know at the end of the input, and where they put their findings.

pub mod advice;
pub mod contrast;
pub mod evidence;
pub mod finding;
pub mod not_judged;
pub mod outage;

use std::cell::OnceCell;
use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};

use foldhash::HashSet;

use crate::analysis::applications::Applications;
use crate::analysis::cluster::{
    AddressSource, ClientKey, Cluster, GroupKey, NodeKey, PartitionKey, TopicKey, TransactionKey,
};
use crate::analysis::findings::diagnosis::Key;
use crate::analysis::findings::focus::Focus;
use crate::analysis::findings::views::absences::{Absence, Absences};
use crate::analysis::findings::views::availability::{Availability, ZooKeeperOutage, address};
use crate::analysis::findings::views::cohorts::Cohorts;
use crate::analysis::findings::views::failures::Failure;
use crate::analysis::findings::views::outages::Outage;
use crate::analysis::findings::views::outages::cut_offs::CutOff;
use crate::analysis::findings::views::outages::drops::Drops;
use crate::analysis::findings::views::relays::Relays;
use crate::analysis::findings::views::stalls::{Stall, Stalls};
use crate::analysis::findings::views::timers::Lifetimes;
use crate::analysis::findings::{Evidence, Finding, Id, Kind, Subject};
use crate::analysis::intervals::Periods;
use crate::analysis::ledger::Ledger;
use crate::analysis::names::short;
use crate::analysis::profiles::Profiles;
use crate::capture::{Endpoint, Period, Time};
use crate::protocol::layout::Catalogue;
use crate::support::budget::Account;
use not_judged::NotJudged;

/// The bytes that a finding takes with its texts.
const FINDING_SIZE: usize = 1 << 10;

pub struct Report<'r> {
    pub catalogue: &'r Catalogue,
    pub profiles: &'r Profiles,
    pub applications: &'r Applications,
    pub cluster: &'r Cluster,
    pub ledger: &'r Ledger,
    pub availability: &'r Availability,
    pub outages: &'r [Outage],
    pub absences: &'r Absences,
    /// Those that have ended with the return of the broker.
    pub past_absences: &'r [(NodeKey, Absence)],
    pub replication: &'r Stalls,
    pub stalls: &'r [Stall],
    pub cut_offs: &'r [CutOff],
    pub drops: &'r Drops,
    pub zookeeper_outages: &'r [ZooKeeperOutage],
    pub cohorts: &'r Cohorts,
    pub lifetimes: &'r Lifetimes,
    pub relays: &'r Relays,
    pub failures: &'r [Failure],
    /// What a filter by content selects. It must not change any finding.
    pub(super) focus: Option<&'r Focus>,
    pub findings: Vec<Finding>,
    pub account: Account,
    /// The last finding that the budget had no room for.
    pub dropped: Option<Finding>,
    pub not_judged: NotJudged,
    /// The endpoints that have answered the hosts of applications, once a rule has asked.
    pub application_endpoints: OnceCell<HashSet<Endpoint>>,
    /// The times at which stopping or returning brokers handed over leaders, once a rule has asked.
    pub handovers: OnceCell<Periods>,
}

/// Something that a finding can be about.
pub trait About {
    fn describe(self, cluster: &Cluster) -> (Subject, Vec<Key>);
}

impl Report<'_> {
    /// Adds a finding, and returns it for its facts.
    pub fn add(
        &mut self,
        kind: &'static Kind,
        about: impl About,
        evidence: &Evidence,
        symptom: impl Into<String>,
    ) -> &mut Finding {
        let (subject, keys) = about.describe(self.cluster);
        let mut finding = Finding::new(kind, subject, evidence.clone(), symptom.into());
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

    /// The time up to the last evidence in which all requests of a client succeeded.
    pub fn success_of(&self, client: ClientKey, evidence: &Evidence) -> Option<Period> {
        self.profiles.of(client)?.life.success_until(evidence.last())
    }

    /// The time of the last packet.
    pub fn end(&self) -> Option<Time> {
        self.cluster.last_packet()
    }

    /// The findings, with advice for the library of their clients.
    pub fn finish(mut self) -> Vec<Finding> {
        let cluster = self.cluster;
        self.findings.retain(|finding| !rests_on_mix_up(finding, cluster));
        contrast::add(&mut self.findings, self.cohorts, cluster);
        let mut clients_at = foldhash::HashMap::<IpAddr, u32>::default();
        for client in cluster.clients().filter(|client| client.id.is_some()) {
            *clients_at.entry(client.address).or_default() += 1;
        }
        for finding in &mut self.findings {
            // That rule is about all clients of a host.
            if let Subject::Client { address, .. } = finding.subject
                && finding.kind != Id::AdvertisedUnused.kind()
            {
                finding.span.shares_address = clients_at.get(&address) > Some(&1);
            }
            finding.locate(cluster);
            finding.date(cluster);
            for key in &mut finding.keys {
                if let Key::Topic(topic) = key {
                    *topic = cluster.canonical(*topic);
                }
            }
            qualify(finding, cluster);
            advice::adapt(finding, cluster);
        }
        self.findings
    }
}

/// Whether a finding is about something that events had the wrong key for. An error code is a fact under any key.
fn rests_on_mix_up(finding: &Finding, cluster: &Cluster) -> bool {
    let is_mixed = |key: &Key| match *key {
        Key::Topic(topic) | Key::Partition(PartitionKey { topic, .. }) => {
            cluster.is_topic_mixed(topic, finding.evidence.first())
                || cluster.clusters.is_mixed(cluster.cluster_of_topic(topic))
        }
        Key::Group(group) => cluster.clusters.is_mixed(cluster.cluster_of_group(group)),
        Key::Transaction(id) => cluster.clusters.is_mixed(cluster.cluster_of_transaction(id)),
        _ => false,
    };
    finding.keys.iter().any(is_mixed) && finding.facts.iter().all(|(name, _)| *name != "error")
}

/// Says which of several clusters the names in a finding belong to, and which names of topics are inferred.
fn qualify(finding: &mut Finding, cluster: &Cluster) {
    let (mut scopes, mut inferred) = (BTreeSet::new(), BTreeSet::new());
    for key in &finding.keys {
        scopes.insert(match *key {
            Key::Topic(topic) | Key::Partition(PartitionKey { topic, .. }) => {
                if cluster.topic(cluster.canonical(topic)).is_some_and(|topic| topic.is_inferred) {
                    inferred.insert(short(cluster.topic_name(topic)));
                }
                cluster.cluster_of_topic(topic)
            }
            Key::Group(group) => cluster.cluster_of_group(group),
            Key::Transaction(id) => cluster.cluster_of_transaction(id),
            _ => continue,
        });
    }
    if let Some(label) =
        scopes.first().filter(|_| scopes.len() == 1).and_then(|only| cluster.cluster_label(*only))
    {
        finding.and(format!("The cluster is {label}.")).fact("cluster", label);
    }
    if !inferred.is_empty() {
        finding.brief = finding.brief.as_deref().map(|brief| mark_inferred(brief, &inferred));
        // They are shown with the subject, which must not name a topic that the evidence is not about.
        let text = format!("{} {}", finding.subject, finding.observations.join(" "));
        finding.inferred_topics = inferred.iter().filter(|topic| mentions(&text, topic)).cloned().collect();
        finding.fact("inferredTopics", Vec::from_iter(inferred));
    }
}

/// Whether a text names a topic, or one of its partitions.
fn mentions(text: &str, topic: &str) -> bool {
    let mut words = text.split(|letter: char| !letter.is_alphanumeric() && !"._-".contains(letter));
    words.any(|word| is_name_of(word.trim_end_matches('.'), topic.trim_end_matches('.')))
}

/// Whether a word is the name of a topic, or of one of its partitions.
fn is_name_of(word: &str, topic: &str) -> bool {
    let partition = word.rsplit_once('-').filter(|(_, index)| index.parse::<u32>().is_ok());
    word == topic || partition.is_some_and(|(own, _)| own == topic)
}

/// Marks the words of a text that are one of these topics, or a partition of one.
fn mark_inferred(text: &str, topics: &BTreeSet<String>) -> String {
    let mark = |word: &str| {
        let is_inferred = topics.iter().any(|topic| is_name_of(word, topic));
        if is_inferred { format!("{word} (inferred)") } else { word.to_owned() }
    };
    Vec::from_iter(text.split(' ').map(mark)).join(" ")
}

/// A node id with the advertised address, if that is known. Only Metadata shows which listener clients use, so the port
/// is left out unless Metadata has exactly one.
pub fn node_name(cluster: &Cluster, key @ NodeKey { id, .. }: NodeKey) -> String {
    let all = cluster.addresses_of(key);
    let listed = Vec::from_iter(all.iter().filter(|known| known.source == AddressSource::Metadata));
    match (&listed[..], all) {
        ([only], _) => format!("broker {id} ({})", address(&only.node)),
        (_, [first, others @ ..]) if others.iter().all(|other| other.node.host == first.node.host) => {
            format!("broker {id} ({})", short(&first.node.host))
        }
        _ => format!("broker {id}"),
    }
}

/// The node at an endpoint. A capture does not show what a name resolves to, so for a name, only the port can tell.
pub fn node_by_port(cluster: &Cluster, endpoint: Endpoint) -> Option<NodeKey> {
    cluster.node_key_at(endpoint).or_else(|| {
        let mut with_port = cluster.advertised().filter(|known| known.node.port == endpoint.port);
        let first = with_port.next().filter(|known| known.node.endpoint().is_none())?.key();
        with_port.all(|known| known.key() == first).then_some(first)
    })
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
pub type Route = (IpAddr, Endpoint);

impl About for Route {
    fn describe(self, _: &Cluster) -> (Subject, Vec<Key>) {
        let (host, broker) = self;
        (Subject::Connections(host, SocketAddr::from(broker)), vec![Key::Host(host), Key::Broker(broker)])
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

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn a_cluster_is_named_if_there_are_several() {
        for (other, is_named) in [("east", true), ("west", false)] {
            let mut talk = checked();
            talk.metadata(50000, "10.0.0.2", &[text("ClusterId", "west")]);
            talk.produce(50000, 1, 87);
            (talk.broker, talk.client_host) = ((3, 9092), 9);
            talk.metadata(50001, "10.0.0.3", &[text("ClusterId", other)]);
            assert_eq!(
                talk.details().iter().any(|(_, detail)| detail.contains("The cluster is west.")),
                is_named
            );
        }
    }

    #[test]
    fn only_whole_names_are_marked() {
        let marked =
            super::mark_inferred("lost in orders-0 of orders and orders-eu", &["orders".into()].into());
        assert_eq!(marked, "lost in orders-0 (inferred) of orders (inferred) and orders-eu");
    }

    #[test]
    fn a_subject_names_no_other_topic_than_the_evidence() {
        let subject = |slowest: &str| {
            let mut talk = checked();
            talk.produce(50000, 1, 0);
            let id = |path| (path, Value::Uuid([7; 16]));
            let response =
                [id("Responses.TopicId"), ("Responses.Partitions.Records", records(1, 10, |_| {}))];
            talk.exchange(50001, ("Fetch", 13), 1, &[int("ReplicaId", -1), id("Topics.TopicId")], &response);
            talk.produce(50000, 3000, 0);
            let id = talk.send_records(50000, &[text("TopicData.Name", slowest)]);
            talk.wait(6000);
            talk.confirm(50000, id, &[text("Responses.Name", slowest)]);
            let found = talk.findings().into_iter().find(|found| found.kind.id == "slow-responses").unwrap();
            assert!(found.detail.contains(&format!("a write to {slowest}-0")), "{found:?}");
            found.marked_subject()
        };
        assert_eq!(subject("orders"), "broker at 10.0.0.2:9092, topic orders (inferred)");
        assert_eq!(subject("orders-eu"), "broker at 10.0.0.2:9092");
    }

    #[test]
    fn an_inferred_name_is_marked() {
        for (size, is_marked) in [(10, true), (11, false)] {
            let mut talk = checked();
            talk.produce(50000, 1, 0);
            let id = |path| (path, Value::Uuid([7; 16]));
            let response =
                [id("Responses.TopicId"), ("Responses.Partitions.Records", records(1, size, |_| {}))];
            talk.exchange(50001, ("Fetch", 13), 1, &[int("ReplicaId", -1), id("Topics.TopicId")], &response);
            talk.produce(50000, 1, 87);
            let finding = talk.findings().remove(0);
            assert_eq!(finding.marked_subject().ends_with(", topic orders (inferred)"), is_marked);
            assert!(!finding.detail.contains("inferred"));
        }
    }
}

//! Clients reach two different clusters.

use std::collections::BTreeMap;
use std::net::IpAddr;

use super::prelude::*;
use crate::analysis::findings::tools::episode_log::note;

pub(super) static KIND: Kind = Kind {
    id: "two-clusters",
    severity: Warning,
    title: "Clients reach two different clusters",
    when: when! {
        any_of: [
            "One client gets Metadata with two different cluster ids.",
            "A host uses the same topic name in two clusters. Internal topics do not count.",
        ],
        severity: "Warning if a client looks up or writes to the same topic in both clusters. Otherwise \
                   info.",
    },
    why: "Records and offsets can end up split between the clusters. Mirroring tools use two clusters by \
          design.",
    action: "Check that every entry in bootstrap.servers resolves only to brokers of the same cluster.",
    reference: "KIP-78",
    explains: &[
        (Link::Client, &[Id::MetadataStorm]),
        (Link::Topic, &[Id::WrongBroker, Id::UnknownTopic, Id::LogTruncated, Id::OffsetOutOfRange]),
    ],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("ClusterId").examples(3),
};

pub(super) struct State {
    /// The first Metadata response of each cluster to each client.
    reached: Rows<(ClientKey, ClusterKey), Reached, 0>,
    topics: Rows<(IpAddr, TopicKey), Use>,
}

struct Reached {
    response: Stamp,
    broker: Endpoint,
    /// The time of the last such response.
    last: Option<Time>,
}

#[derive(Default)]
struct Use {
    /// The clients that asked for the topic by name.
    asked_by: Vec<ClientKey>,
    is_written: bool,
    last_write: Option<Time>,
}

/// What a host has used two clusters for. The strongest sign of a mistake is the greatest value.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
struct Mixed {
    is_written: bool,
    is_asked_by_one: bool,
    client: Option<ClientKey>,
    topics: Option<[TopicKey; 2]>,
}

/// One use of two clusters by a host. They can turn out to be the same.
struct Sign {
    host: IpAddr,
    clusters: [ClusterKey; 2],
    mixed: Mixed,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State { reached: Rows::new(budget), topics: Rows::new(budget) }
    }

    fn advertised(&mut self, exchange: &Exchange, metadata: &Metadata) {
        if metadata.cluster_id.as_ref().is_none_or(String::is_empty) {
            return;
        }
        let Exchange { client, cluster, broker, .. } = *exchange;
        let new = || Reached { response: exchange.last(), broker, last: None };
        if let Some(reached) = self.reached.at_or((client, cluster), new) {
            reached.last = exchange.last().time;
        }
        if exchange.request.is_whole && !metadata.is_for_all_topics {
            for asked in &metadata.topics {
                self.topics
                    .update((exchange.from.address, asked.topic), |used| note(&mut used.asked_by, client));
            }
        }
    }

    fn produced(&mut self, exchange: &Exchange, produce: &Produce, _: &Cluster) {
        for same in produce.partitions.chunk_by(|a, b| a.partition.topic == b.partition.topic) {
            self.topics.update((exchange.from.address, same[0].partition.topic), |used| {
                used.is_written = true;
                used.last_write = exchange.request.time;
            });
        }
    }
}

impl State {
    /// The strongest sign for each host and pair of clusters.
    fn mixed(&self, cluster: &Cluster) -> BTreeMap<(IpAddr, [ClusterKey; 2]), Mixed> {
        let mut all = BTreeMap::new();
        let signs = self.find_clients_in_both(cluster).chain(self.find_topics_in_both(cluster));
        for Sign { host, clusters: [a, b], mixed } in signs {
            if a != b {
                let known: &mut Mixed = all.entry((host, [a.min(b), a.max(b)])).or_default();
                *known = mixed.max(*known);
            }
        }
        all
    }

    /// Pairs each cluster that has answered a client with the first one that did.
    fn find_clients_in_both(&self, cluster: &Cluster) -> impl Iterator<Item = Sign> {
        let mut firsts = foldhash::HashMap::default();
        self.reached.iter().map(move |((client, scope), _)| Sign {
            host: cluster.client(client).address,
            clusters: [*firsts.entry(client).or_insert(scope), scope],
            mixed: Mixed { client: Some(client), ..Mixed::default() },
        })
    }

    /// Pairs each topic that a host uses with its first one of the same name.
    fn find_topics_in_both(&self, cluster: &Cluster) -> impl Iterator<Item = Sign> {
        let mut firsts = foldhash::HashMap::default();
        let all = self.topics.iter().filter(|((_, topic), _)| !is_internal(cluster.topic_name(*topic)));
        all.map(move |((host, topic), used)| {
            let (first, other) = *firsts.entry((host, cluster.topic_name(topic))).or_insert((topic, used));
            let client = used.asked_by.iter().copied().find(|client| other.asked_by.contains(client));
            let topics = [first, topic];
            let mixed = Mixed {
                is_written: used.is_written && other.is_written,
                is_asked_by_one: client.is_some(),
                client,
                topics: Some(topics),
            };
            Sign { host, clusters: topics.map(|topic| cluster.cluster_of_topic(topic)), mixed }
        })
    }
}

/// Whether Kafka or MirrorMaker keeps a topic of this name in every cluster.
fn is_internal(topic: &str) -> bool {
    topic.starts_with("__") || topic.ends_with(".internal") || topic == "heartbeats"
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let cluster = report.cluster;
    let mut by_host = foldhash::HashMap::default();
    let mut last_responses = foldhash::HashMap::<_, Option<Time>>::default();
    for ((client, scope), reached) in state.reached.iter() {
        let key = (cluster.client(client).address, scope);
        by_host.entry(key).or_insert(reached);
        let last = last_responses.entry(key).or_default();
        *last = reached.last.max(*last);
    }
    for ((host, scopes), mixed) in state.mixed(cluster) {
        let both =
            scopes.map(|scope| Some((short(cluster.cluster_id(scope)?), *by_host.get(&(host, scope))?)));
        let [Some(one), Some(other)] = both else { continue };
        let mut both = [one, other];
        both.sort_by_key(|(_, reached)| reached.response.number);
        let mut evidence = Evidence::default();
        both.iter().for_each(|(_, reached)| evidence.add(reached.response));
        let [first, second] = both
            .each_ref()
            .map(|(id, reached)| format!("The broker at {} belongs to cluster {id}.", reached.broker));
        let last_response = scopes.iter().filter_map(|scope| *last_responses.get(&(host, *scope))?).max();
        let topics = mixed.topics.into_iter().flatten();
        let last_write = topics.filter_map(|topic| state.topics.get((host, topic))?.last_write).max();
        let subject =
            Subject::Client { id: mixed.client.map(|client| cluster.client_name(client)), address: host };
        let finding = report
            .add(&KIND, subject, &evidence, "Received metadata from two different clusters.")
            .and(first)
            .and(second)
            .involves(mixed.client.map(Key::Client))
            .involves(mixed.topics.into_iter().flatten().map(Key::Topic))
            .confirmed_at(last_response.max(last_write))
            .standing()
            .rate(Info, !mixed.is_written && !mixed.is_asked_by_one)
            .fact("clusterIds", Vec::from_iter(both.iter().map(|(id, _)| &**id)));
        if let Some([topic, _]) = mixed.topics {
            let verb = if mixed.is_written { "Produced to" } else { "Looked up" };
            finding.and(format!("{verb} topic {} in both clusters.", short(cluster.topic_name(topic))));
        }
        if mixed.is_written {
            finding.action += " Records that went to the wrong cluster stay there until you copy them.";
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn a_topic_in_two_clusters() {
        let talk = |ids: [&str; 2], hosts: [u8; 2]| {
            checked().repeat(2, 0, |talk, number| {
                (talk.broker, talk.client_host) = ((2 + number as u8, 9092), hosts[usize::from(number)]);
                talk.metadata(50000 + number, "kafka", &[text("ClusterId", ids[usize::from(number)])]);
                talk.produce(50000 + number, 1, 0);
            })
        };
        talk(["live", "test"], [1, 1]).assert_cause(
            "two-clusters",
            Warning,
            "to cluster test. Produced to topic orders in both clusters.",
        );
        assert_eq!(talk(["live", "live"], [1, 1]).found(), []);
        assert_eq!(talk(["live", "test"], [1, 9]).found(), []);
    }
}

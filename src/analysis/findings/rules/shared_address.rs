//! Several brokers advertise the same address.

use super::prelude::*;
use crate::analysis::findings::tools::episode_log::note;

pub(super) static KIND: Kind = Kind {
    id: "shared-address",
    severity: Error,
    title: "Several brokers advertise the same address",
    when: when! {
        any_of: [
            "Metadata lists the same host and port for different brokers.",
        ],
        severity: "Error if a client then gets three leader or coordinator errors over at least 1 s. \
                   Otherwise info, because a Kafka-aware proxy can route requests.",
    },
    why: "Clients must reach each partition's leader, which a TCP load balancer cannot identify.",
    action: "Give each broker its own host or port in advertised.listeners. Use a load balancer only in \
             bootstrap.servers.",
    reference: "Kafka documentation, advertised.listeners",
    explains: &[(Link::Broker, &[Id::WrongBroker, Id::MetadataStorm, Id::ConnectionChurn, Id::ErrorBurst])],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("Host,Port,NodeId,BrokerId"),
};

/// More errors than a change of leaders brings.
const MISROUTED: Threshold = Threshold::times(3).lasting(SECOND).pause(Duration::from_secs(15));

pub(super) struct State {
    /// By the node with the lowest id.
    shared: Rows<NodeKey, Shared, 256>,
    /// The errors about leaders and coordinators, with the name of the last.
    misrouted: Rows<(ClusterKey, Endpoint, ClientKey), Episodes<&'static str>>,
}

struct Shared {
    evidence: Evidence,
    address: String,
    port: u16,
    nodes: Vec<i32>,
    /// The endpoints that the responses came from.
    sources: Vec<Endpoint>,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State { shared: Rows::new(budget), misrouted: Rows::new(budget) }
    }

    fn completed(&mut self, exchange: &Exchange, _: &Turn, _: &Cluster) {
        let mut codes = exchange.errors.iter().map(|error| error.code);
        if let Some(name) =
            codes.find(|code| super::wrong_broker::KIND.codes.contains(*code)).and_then(error_name)
        {
            let key = (exchange.cluster, exchange.broker, exchange.client);
            self.misrouted.update(key, |episodes| *episodes.add(exchange.last(), &MISROUTED) = name);
        }
    }

    fn advertised(&mut self, exchange: &Exchange, metadata: &Metadata) {
        let mut nodes: Vec<_> = metadata.brokers.iter().collect();
        nodes.sort_by_key(|node| (node.port, &node.host, node.id));
        nodes.dedup();
        for same in
            nodes.chunk_by(|a, b| (a.port, &a.host) == (b.port, &b.host)).filter(|same| same.len() > 1)
        {
            let new = || Shared {
                evidence: Evidence::default(),
                address: address(same[0]),
                port: same[0].port,
                nodes: same.iter().map(|node| node.id).collect(),
                sources: Vec::new(),
            };
            if let Some(shared) =
                self.shared.at_or(NodeKey { cluster: exchange.cluster, id: same[0].id }, new)
            {
                shared.evidence.add(exchange.last());
                note(&mut shared.sources, exchange.broker);
            }
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    for (node, Shared { evidence, address, port, nodes, sources }) in state.shared.iter() {
        let detail = format!("Brokers {} all advertised {address}.", listed(nodes));
        let finding = report
            .add(&KIND, Subject::Broker(address.clone()), evidence, detail)
            .configured()
            .involves(sources.iter().copied().map(Key::Broker))
            .fact("nodeIds", nodes.clone());
        let mut error = None;
        for ((cluster, broker, _), episodes) in state.misrouted.iter() {
            if cluster == node.cluster
                && (broker.port == *port || sources.contains(&broker))
                && let Some(episode) = episodes.worst()
            {
                error = error.or(Some(episode.facts));
                finding.involves([Key::Broker(broker)]);
            }
        }
        match error {
            Some(error) => finding.and(format!("Requests were repeatedly rejected with {error}.")).infer(
                "The address leads to a load balancer or to just one of the brokers, so requests \
                 reach the wrong broker.",
            ),
            None => finding.rate(Info, true).advise(
                "Unless this address is a Kafka-aware proxy, give each broker its own host or port \
                 in advertised.listeners.",
            ),
        };
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn one_address_for_two_nodes() {
        let talk = |port: i64, errors: u16| {
            let mut talk = checked();
            talk.metadata(
                50000,
                "lb",
                &[int("Brokers.1.NodeId", 2), text("Brokers.1.Host", "lb"), int("Brokers.1.Port", port)],
            );
            talk.repeat(5, 600, |talk, number| talk.produce(50000, 1, if number < errors { 6 } else { 0 }))
        };
        talk(9092, 4).assert_cause("shared-address", Error, "Brokers 1, 2 all advertised lb:9092");
        assert_eq!(talk(9092, 0).causes(), [("shared-address", Info)]);
        assert_eq!(talk(9092, 1).causes(), [("shared-address", Info)]);
        assert_eq!(talk(9093, 4).found(), []);
    }
}

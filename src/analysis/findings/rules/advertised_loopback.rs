//! Broker advertises a loopback address.

mod among_routable;

use std::collections::BTreeSet;

use among_routable::AmongRoutable;

use super::prelude::*;

pub(super) static KIND: Kind = Kind {
    id: "advertised-loopback",
    severity: Error,
    title: "Broker advertises a loopback address",
    when: when! {
        any_of: [
            "Metadata advertises only loopback or wildcard addresses to a remote client. No client on the remote \
             host produces, fetches or joins a group.",
            "Metadata advertises such an address for one broker, and routable ones for others. A remote host is not \
             seen to work with that broker.",
        ],
        severity: "Always an error.",
    },
    why: "After bootstrapping, clients connect to the advertised address, which points to their own host.",
    action: "Set the broker's advertised.listeners to an address that clients can reach.",
    reference: "Kafka documentation, advertised.listeners",
    explains: &[
        (
            Link::Client,
            &[Id::MetadataStorm, Id::ConnectionChurn, Id::AdvertisedUnused, Id::StableOffsetStuck],
        ),
        (Link::Replica, &[Id::AdvertisedUnreachable]),
    ],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("Host,Port,NodeId,BrokerId"),
};

pub(super) struct State {
    /// The responses that have no routable address.
    all_local: Rows<(ClientKey, Endpoint), Told>,
    among_routable: AmongRoutable,
}

/// The responses to a client, with a node that has a local address.
struct Told {
    evidence: Evidence,
    node: NodeKey,
    advertised: String,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State { all_local: Rows::new(budget), among_routable: AmongRoutable::new(budget) }
    }

    fn completed(&mut self, exchange: &Exchange, _: &Turn, _: &Cluster) {
        self.among_routable.completed(exchange);
    }

    fn advertised(&mut self, exchange: &Exchange, metadata: &Metadata) {
        let host = exchange.from.address;
        let is_remote = !host.is_loopback() && host != exchange.broker.address;
        let Some(local) = metadata.brokers.iter().find(|node| is_remote && is_local(node)) else { return };
        if metadata.brokers.iter().any(|node| !is_local(node) && !node.host.is_empty()) {
            return self.among_routable.advertised(exchange, metadata);
        }
        let node = NodeKey { cluster: exchange.cluster, id: local.id };
        let new = || Told { evidence: Evidence::default(), node, advertised: address(local) };
        if let Some(told) = self.all_local.at_or((exchange.client, exchange.broker), new) {
            told.evidence.add(exchange.last());
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let cluster = report.cluster;
    state.among_routable.report(report);
    for ((client, broker), Told { evidence, node, advertised }) in state.all_local.iter() {
        // A port that is forwarded to a container makes localhost work, although the client looks remote.
        if !report.availability.is_working(cluster.client(client).address, node.cluster, cluster)
            && cluster.coverage().longest_observed(client, evidence.first(), report.end()) >= SECOND
        {
            // Brokers are mostly configured alike, so it is one mistake however many have it.
            let local =
                cluster.advertised().filter(|known| known.cluster == node.cluster && is_local(&known.node));
            let others = BTreeSet::from_iter(local.map(|known| known.node.id).filter(|id| *id != node.id));
            let detail = format!("Metadata from {broker} advertised broker {} as {advertised}.", node.id);
            let finding = report
                .add(&KIND, client, evidence, detail)
                .and("No client on this client's host produced, fetched or joined a group.")
                .involves([Key::Node(*node)])
                .involves(others.iter().map(|id| Key::Node(NodeKey { id: *id, ..*node })))
                .configured()
                .fact("nodeId", node.id)
                .fact("advertised", &**advertised);
            if !others.is_empty() {
                let names = listed(others.iter().map(|id| format!("broker {id}")));
                finding
                    .and(format!("The cluster also advertised a local address for {names}."))
                    .fact("otherNodeIds", Vec::from_iter(others));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;
    use crate::analysis::testing::LOCALHOST;

    #[test]
    fn localhost_is_wrong_unless_the_port_is_forwarded() {
        let told = |host: &str| checked().repeat(2, 2000, |talk, _| talk.metadata(50000, host, &[]));
        told("localhost").assert_cause("advertised-loopback", Error, "broker 1 as localhost:9092");
        assert_eq!(told("10.0.0.2").found(), []);
        assert_eq!(told("localhost").repeat(1, 0, |talk, _| talk.produce(50001, 1, 0)).found(), []);
    }

    #[test]
    fn all_local_addresses_are_one_mistake() {
        let causes = |second: &str, host: u8| {
            let mut talk = checked();
            talk.metadata(50000, "localhost", &[]);
            talk.metadata(50000, second, &[int("Brokers.NodeId", 2), int("Brokers.Port", 9093)]);
            talk.broker = (host, 9093);
            talk.repeat(4, 500, |talk, number| talk.refused(50001 + number)).causes()
        };
        assert_eq!(causes("localhost", LOCALHOST), [("advertised-loopback", Error)]);
        assert_eq!(causes("10.0.0.3", 3).len(), 2);
    }
}

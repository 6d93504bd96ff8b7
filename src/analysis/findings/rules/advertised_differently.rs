//! Responses disagree on the address of a broker.

use std::net::IpAddr;

use super::prelude::*;
use crate::analysis::cluster::AddressSource;
use crate::analysis::events::Node;

pub(super) static KIND: Kind = Kind {
    id: "advertised-differently",
    severity: Warning,
    title: "Broker is advertised at conflicting addresses",
    when: when! {
        any_of: [
            "FindCoordinator or NodeEndpoints advertises a broker at a different address than Metadata \
             does.",
        ],
        severity: "Error if connections to that address fail. Info if the address works or the broker may \
                   have moved. Otherwise a warning.",
    },
    why: "Clients use the latest address they received. A proxy that rewrites only Metadata leaks internal \
          addresses.",
    action: "If there is a proxy, make it rewrite FindCoordinator and NodeEndpoints too, or put its \
             addresses in advertised.listeners.",
    reference: "KIP-951",
    explains: &[(
        Link::Route,
        &[
            Id::AdvertisedUnreachable,
            Id::BrokerUnreachable,
            Id::TlsExpected,
            Id::TlsRefused,
            Id::TlsHandshakeFailed,
            Id::SaslExpected,
            Id::AuthenticationFailed,
            Id::NoResponse,
            Id::ReconnectLoop,
        ],
    )],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("Host,Port,NodeId,BrokerId").with(&[Previous("Metadata")]),
};

pub(super) struct State {
    told: Rows<(IpAddr, NodeKey, AddressSource), Told, 128>,
    /// The start of the last connection that failed or that the broker ended.
    ended: Rows<Route, Option<Time>, 0>,
}

/// The last address that a host was given for a node, and the responses that have it.
#[derive(Default)]
struct Told {
    node: Node,
    client: ClientKey,
    evidence: Evidence,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State { told: Rows::new(budget), ended: Rows::new(budget) }
    }

    fn completed(&mut self, exchange: &Exchange, _: &Turn, _: &Cluster) {
        /// The longest name in DNS.
        const HOST_LENGTH: usize = 253;
        AddressSource::visit(exchange, |source, node| {
            let key = NodeKey { cluster: exchange.cluster, id: node.id };
            if exchange.last().is_whole
                && (1..=HOST_LENGTH).contains(&node.host.len())
                && let Some(told) = self.told.at((exchange.from.address, key, source))
            {
                if told.node != *node {
                    *told = Told { node: node.clone(), ..Told::default() };
                }
                told.client = exchange.client;
                told.evidence.add(exchange.last());
            }
        });
    }

    fn closed(&mut self, closed: &Closed<'_>, _: &Cluster) {
        let connection = closed.connection;
        let is_ended = connection.end.is_some_and(|end| end.by == Side::Broker) && connection.has_data[0];
        if connection.failure.is_some() || connection.failed_handshake.is_some() || is_ended {
            self.ended.set(route(closed), connection.first.time);
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let Report { cluster, availability, .. } = *report;
    for ((host, node, source), told) in state.told.iter() {
        let Some(usual) = state.told.get((host, node, AddressSource::Metadata)) else { continue };
        // An address that Metadata has too is an earlier one, or that of another listener.
        let known = cluster.addresses_of(node).iter().find(|known| known.node == told.node);
        if known.is_none_or(|known| known.source == AddressSource::Metadata) {
            continue;
        }
        // A capture does not show what a name resolves to, but a port of its own identifies it.
        let is_it = |at: Endpoint| match told.node.endpoint() {
            Some(endpoint) => endpoint == at,
            None => at.port == told.node.port && at.port != usual.node.port,
        };
        let failed = state.ended.iter().find_map(|(route @ (from, at), time)| {
            (from == host && is_it(at) && *time >= told.evidence.first() && !availability.has_worked(route))
                .then_some(at)
        });
        // Two clients on one host can use different listeners.
        if failed.is_none() && usual.client != told.client {
            continue;
        }
        let source = source.name();
        let other = address(&told.node);
        let listed = address(&usual.node);
        let detail = format!("{source} advertised broker {} as {other}.", node.id);
        let works = told.node.endpoint().is_some_and(|endpoint| availability.has_worked((host, endpoint)));
        let may_have_moved =
            usual.evidence.last() < told.evidence.first() || told.evidence.last() < usual.evidence.first();
        let finding = report
            .add(&KIND, told.client, &told.evidence, detail)
            .and(format!("Metadata advertised the same broker as {listed}."))
            .configured()
            .rate(Info, works || may_have_moved)
            .fact("nodeId", node.id)
            .fact("source", source)
            .fact("advertised", other)
            .fact("inMetadata", listed);
        if let Some(endpoint) = failed {
            finding
                .and(format!("Connections to {endpoint} failed."))
                .involves([Key::Broker(endpoint)])
                .rate(Error, true);
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn a_coordinator_at_an_internal_address() {
        let talk = |host: &str| {
            let mut talk = checked();
            talk.metadata(50000, "10.0.0.2", &[]);
            let node = [int("NodeId", 1), text("Host", host), int("Port", 9092)];
            talk.exchange(50000, ("FindCoordinator", 3), 1, &[text("Key", "billing")], &node);
            talk.broker = (3, 9092);
            talk
        };
        let refused = talk("10.0.0.3").repeat(3, 500, |talk, number| talk.refused(50001 + number));
        refused.assert_cause(
            "advertised-differently",
            Error,
            "as 10.0.0.3:9092. Metadata advertised the same broker as 10.0.0.2:9092",
        );
        let then_listed = |host| talk("10.0.0.3").repeat(1, 0, |talk, _| talk.metadata(50000, host, &[]));
        assert_eq!(then_listed("10.0.0.2").causes(), [("advertised-differently", Warning)]);
        assert_eq!(then_listed("10.0.0.3").found(), []);
        assert_eq!(talk("10.0.0.2").found(), []);
    }
}

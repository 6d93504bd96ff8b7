//! Client never gets past the bootstrap server.

use super::prelude::*;

pub(super) static KIND: Kind = Kind {
    id: "advertised-unused",
    severity: Warning,
    title: "Client never gets past the bootstrap server",
    when: when! {
        any_of: [
            "A client keeps requesting metadata (at least 5 times over 3 s). The advertised addresses differ \
             from its bootstrap address. Nothing on the client's host produces, fetches or joins a group.",
        ],
        severity: "Always a warning.",
    },
    why: "The client may be unable to resolve or reach the advertised address. A tool that only polls \
          metadata looks the same.",
    action: "From the client's host, resolve the advertised name and connect to its port. If that fails, \
             fix DNS or advertised.listeners.",
    reference: "Kafka documentation, advertised.listeners",
    explains: &[(Link::Client, &[Id::MetadataStorm, Id::ConnectionChurn])],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("Host,Port,NodeId,BrokerId"),
};

const ASKED: Threshold = Threshold::times(5).within(Duration::from_secs(8)).lasting(Duration::from_secs(3));

/// The responses to each client, and the addresses in the first.
pub(super) struct State(Rows<(ClientKey, ClusterKey), Episodes<String>, 256>);

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(Rows::new(budget))
    }

    fn advertised(&mut self, exchange: &Exchange, metadata: &Metadata) {
        let is_elsewhere = metadata
            .brokers
            .iter()
            .all(|node| !node.host.is_empty() && node.endpoint() != Some(exchange.broker));
        if is_elsewhere
            && !metadata.brokers.is_empty()
            && exchange.succeeded()
            && let Some(episodes) = self.0.at((exchange.client, exchange.cluster))
        {
            let advertised = episodes.add(exchange.last(), &ASKED);
            if advertised.is_empty() {
                *advertised = listed(metadata.brokers.iter().map(address));
            }
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let cluster = report.cluster;
    for ((client, scope), episodes) in state.0.iter() {
        let Some(Episode { evidence, facts: advertised, .. }) = episodes.worst() else { continue };
        let observed = cluster.coverage().observed(client, evidence.first(), evidence.last());
        if observed >= evidence.duration() / 2
            && !report.availability.is_working(cluster.client(client).address, scope, cluster)
        {
            let detail = format!(
                "Requested metadata {} times, but never produced, fetched or joined a group.",
                evidence.count
            );
            // The first requests are those of any bootstrap.
            report
                .add(&KIND, client, evidence, detail)
                .recurred(episodes.total())
                .and(format!("The cluster advertised {advertised}."))
                .may_begin_at(evidence.last())
                .fact("advertised", &**advertised);
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn a_name_that_is_never_used() {
        let asked = |interval| checked().repeat(6, interval, |talk, _| talk.metadata(50000, "kafka", &[]));
        asked(1000).assert_cause("advertised-unused", Warning, "kafka:9092");
        assert_eq!(asked(15_000).found(), []);
        assert_eq!(asked(1000).repeat(1, 0, |talk, _| talk.produce(50001, 1, 0)).found(), []);
    }
}

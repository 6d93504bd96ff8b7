//! Metadata lists no brokers.

use super::prelude::*;
use crate::analysis::findings::tools::episode_log::EpisodeLog;

pub(super) static KIND: Kind = Kind {
    id: "no-brokers",
    severity: Error,
    title: "Metadata lists no brokers",
    when: when! {
        any_of: [
            "A Metadata response lists no brokers, and no error explains why.",
        ],
        severity: "Error if the list stays empty in repeated responses. Info if brokers appear within 10 \
                   s. Otherwise a warning.",
    },
    why: "The client has no broker to connect to. Metadata lists only unfenced brokers that have the \
          client's listener.",
    action: "Check that the brokers are registered with the controller and have this listener in \
             advertised.listeners. Check that no proxy empties the list.",
    reference: "KIP-631",
    explains: &[(
        Link::Client,
        &[Id::MetadataStorm, Id::ConnectionChurn, Id::NoLeader, Id::UnknownTopic, Id::NoCoordinator],
    )],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("Brokers"),
};

const EMPTY: Threshold = Threshold::times(1);
/// The time that a cluster may take to start.
const STARTUP: Duration = Duration::from_secs(10);

/// The episodes of each client, with the broker that answered last.
pub(super) struct State(EpisodeLog<(ClientKey, ClusterKey), Option<Endpoint>>);

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(EpisodeLog::new(budget))
    }

    fn advertised(&mut self, exchange: &Exchange, metadata: &Metadata) {
        let key = (exchange.client, exchange.cluster);
        if !metadata.brokers.is_empty() {
            self.0.end(key, End::Recovered(exchange.last().time));
        // An error of the whole response explains its empty list.
        } else if exchange.api == METADATA && exchange.errors.iter().all(|error| error.topic.is_some()) {
            self.0.update(key, |episodes| *episodes.add(exchange.last(), &EMPTY) = Some(exchange.broker));
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    for ((client, _), episode) in state.0.iter() {
        let Episode { evidence, facts: Some(broker), .. } = episode else { continue };
        let is_final =
            !episode.has_recovered() && report.cluster.coverage().is_complete_since(client, evidence.last());
        let finding = report
            .add(&KIND, client, evidence, format!("Metadata from {broker} listed no brokers."))
            .episode(episode.has_recovered(), evidence.duration().as_nanos())
            .involves([Key::Broker(*broker)])
            .fact("broker", broker.to_string())
            .rate(Warning, !is_final || evidence.count == 1)
            .rate(Info, !is_final && evidence.duration() < STARTUP);
        if episode.has_recovered() {
            finding.and("A later Metadata response did list brokers.");
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn an_empty_list_is_harmless_while_a_cluster_starts() {
        let empty = [("Brokers", Value::Array(Vec::new()))];
        let asked = |count| {
            checked().repeat(count, 1000, |talk, _| talk.exchange(50000, ("Metadata", 9), 1, &[], &empty))
        };
        asked(3).assert_cause("no-brokers", Error, "10.0.0.2:9092 listed no brokers");
        let started = |count| asked(count).repeat(1, 0, |talk, _| talk.metadata(50000, "10.0.0.2", &[]));
        assert_eq!(started(20).causes(), [("no-brokers", Warning)]);
        assert_eq!(started(3).causes(), [("no-brokers", Info)]);
        assert_eq!(started(0).causes(), []);
    }
}

//! Connections that end without any response.

use super::prelude::*;
use crate::analysis::findings::tools::episode_log::EpisodeLog;
use crate::capture::ConnectFailure;

pub(super) static KIND: Kind = Kind {
    id: "reconnect-loop",
    severity: Warning,
    title: "Client is in a reconnect loop",
    when: when! {
        any_of: [
            "Five consecutive connections from a client to a broker end without a response. The connections are \
             at most 2 minutes apart.",
            "A known broker refuses five consecutive connection attempts from a host. The attempts are at most 2 \
             minutes apart.",
        ],
        severity: "Always a warning.",
    },
    why: "The client keeps reconnecting, but gets no response from this broker.",
    action: "Check that security.protocol matches the listener, and look for errors in the broker log.",
    reference: "Kafka documentation, reconnect.backoff.max.ms",
    explains: &[(Link::Route, &[Id::ConnectionChurn])],
    harm: Harm::Passing,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::EXCHANGE,
};

/// The number of connections in a row without a response.
const FAILED: Threshold = Threshold::times(5).pause(Duration::from_secs(120));

/// By route and client, with the end of the first connection. Refused connections have no client.
pub(super) struct State(EpisodeLog<(Route, Option<ClientKey>), Option<Time>>);

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(EpisodeLog::new(budget))
    }

    fn completed(&mut self, exchange: &Exchange, turn: &Turn, _: &Cluster) {
        if !turn.is_served
            && let Some(response) = exchange.response
        {
            self.recover((exchange.from.address, exchange.broker), Some(exchange.client), response.time);
        }
    }

    fn closed(&mut self, closed: &Closed<'_>, cluster: &Cluster) {
        let connection = closed.connection;
        // Load balancers open connections without data, to see whether a broker is there.
        let is_refused =
            connection.failure == Some(ConnectFailure::Refused) && cluster.is_broker(connection.broker);
        if connection.end.is_none() || !connection.has_handshake {
            return;
        }
        if connection.has_data[1] || connection.may_lack_response {
            self.recover(route(closed), closed.client, connection.first.time);
        } else if closed.client.is_some() || is_refused {
            self.0.update((route(closed), closed.client), |episodes| {
                let first_end = &mut episodes.add_time(connection.first.time, &FAILED).facts;
                *first_end = first_end.or(closed.time());
            });
        }
    }
}

impl State {
    /// Ends the episodes that began before a connection that worked.
    fn recover(&mut self, route: Route, client: Option<ClientKey>, time: Option<Time>) {
        for key in [(route, client), (route, None)] {
            if self.0.current(key).is_some_and(|episode| episode.evidence.first() <= time) {
                self.0.end(key, End::Recovered(time));
            }
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    for ((route, client), Episode { evidence, facts: first_end, .. }) in state.0.iter() {
        let is_plaintext = report.availability.at(route.1).is_some_and(|uptime| uptime.is_plaintext);
        let outcome = if client.is_some() { "ended without a response" } else { "were refused" };
        let finding = report
            .add(&KIND, route, evidence, format!("{} consecutive connections {outcome}.", evidence.count))
            .in_brief(format!("{} connections {outcome}", evidence.count))
            .involves(client.map(Key::Client))
            .may_begin_at(*first_end)
            .episode(client.is_some(), evidence.duration().as_nanos());
        if client.is_none() {
            finding.because(
                "Nothing was listening on this port.",
                "Check that the broker is running and listening on this address.",
            );
        } else if is_plaintext {
            finding.advise(super::no_response::KIND.action);
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn connections_without_a_response() {
        let found = |answered: bool, count: u16| {
            let mut talk = checked();
            for port in 50000..50000 + count {
                let id = talk.request(port, "ApiVersions", 3, &[]);
                if answered {
                    talk.response(port, "ApiVersions", 3, &[], id);
                }
                talk.reset(port, false);
                talk.wait(1000);
            }
            talk.found()
        };
        assert_eq!(found(false, 6), [("no-response", 6), ("reconnect-loop", 6)]);
        assert_eq!(found(false, 4), [("no-response", 4)]);
        assert_eq!(found(true, 6), []);
    }

    #[test]
    fn refused_connections_matter_if_the_port_is_a_brokers() {
        let found = |is_broker: bool| {
            let mut talk = checked();
            if is_broker {
                talk.exchange(50000, ("ApiVersions", 3), 1, &[], &[]);
                talk.reset(50000, false);
            } else {
                talk.broker = (2, 5432);
            }
            (50001..50007).for_each(|port| talk.refused(port));
            talk.found()
        };
        assert_eq!(found(true), [("reconnect-loop", 6)]);
        assert_eq!(found(false), []);
    }

    #[test]
    fn load_balancers_connect_without_data() {
        let mut talk = checked();
        talk.exchange(50000, ("ApiVersions", 3), 1, &[], &[]);
        talk.reset(50000, false);
        for port in 50001..50009 {
            talk.connect(port);
            talk.reset(port, true);
        }
        assert_eq!(talk.found(), []);
    }
}

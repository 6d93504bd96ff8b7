//! Client connects to a controller.

use super::prelude::*;

pub(super) static KIND: Kind = Kind {
    id: "controller-listener",
    severity: Error,
    title: "Client connects to a controller listener",
    when: when! {
        any_of: [
            "A client connects to a KRaft controller listener and gets no further than requesting metadata.",
        ],
        severity: "Always an error.",
    },
    why: "Controllers serve neither metadata nor records, so the client reports an unsupported API or times \
          out.",
    action: "Use a broker listener's port in bootstrap.servers and advertised.listeners, not a listener \
             from controller.listener.names.",
    reference: "KIP-631 and KIP-919",
    explains: &[(
        Link::Route,
        &[
            Id::SaslExpected,
            Id::NoResponse,
            Id::ReconnectLoop,
            Id::ConnectionChurn,
            Id::VersionNotOffered,
            Id::RequestTimeout,
        ],
    )],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("ApiKey"),
};

/// The responses of controllers to each client.
pub(super) struct State(Rows<(ClientKey, Endpoint), Visits>);

#[derive(Default)]
struct Visits {
    responses: Evidence,
    /// Whether the client went on to use the controller, as brokers and tools do.
    is_served: bool,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(Rows::new(budget))
    }

    fn completed(&mut self, exchange: &Exchange, _: &Turn, _: &Cluster) {
        let key = (exchange.client, exchange.broker);
        match &exchange.details {
            Details::Versions(versions) if versions.is_controller => {
                self.0.update(key, |found| found.responses.add(exchange.last()))
            }
            Details::Versions(_) | Details::Metadata(_) | Details::Handshake(_) => {}
            _ => {
                if let Some(found) = self.0.get_mut(key) {
                    found.is_served |= exchange.api != SASL_AUTHENTICATE && exchange.response.is_some();
                }
            }
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    for ((client, listener), Visits { responses: evidence, is_served }) in state.0.iter() {
        // The voters of a quorum keep connections to each other that they do not use.
        let is_voter = report.cluster.client_name(client).starts_with("raft-client");
        let is_observed = report.cluster.coverage().has_all_messages(client, evidence.last(), None);
        if !is_served && !is_voter && is_observed {
            report
                .add(
                    &KIND,
                    client,
                    evidence,
                    format!("Connected to {listener}, which is a KRaft controller listener."),
                )
                .involves([Key::Broker(listener)])
                .configured()
                .fact("listener", listener.to_string());
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn brokers_use_a_controller_and_clients_cannot() {
        let offered = [int("ApiKeys.ApiKey", 62)];
        let talk = || {
            checked().repeat(2, 2000, |talk, number| {
                talk.exchange(50000 + number, ("ApiVersions", 3), 1, &[], &offered)
            })
        };
        talk().assert_cause("controller-listener", Error, "10.0.0.2:9092");
        assert_eq!(
            talk()
                .repeat(1, 0, |talk, _| talk.exchange(50000, ("BrokerRegistration", 0), 1, &[], &[]))
                .found(),
            []
        );
    }
}

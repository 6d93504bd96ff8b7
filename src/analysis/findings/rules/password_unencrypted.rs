//! Credentials sent without encryption.

use super::prelude::*;

pub(super) static KIND: Kind = Kind {
    id: "password-unencrypted",
    severity: Warning,
    title: "Credentials sent without encryption",
    when: when! {
        any_of: [
            "A broker accepts the SASL mechanism PLAIN or OAUTHBEARER on a connection without TLS.",
        ],
        severity: "Always a warning.",
    },
    why: "Anyone who can capture the traffic can read the password or token.",
    action: "Connect to a TLS listener and set security.protocol=SASL_SSL. Then rotate the exposed credentials.",
    reference: "Kafka documentation, SASL/PLAIN",
    explains: &[],
    harm: Harm::Risk,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("Mechanism,Mechanisms,AuthBytes").with(&[Pair, Previous("SaslHandshake")]),
};

/// SASL mechanisms that send a password or a token as it is.
const READABLE: [&str; 2] = ["PLAIN", "OAUTHBEARER"];

pub(super) struct State {
    /// By client and mechanism.
    logins: Rows<(ClientKey, &'static str), Evidence>,
    /// Those on the second legs of relays.
    of_relays: Rows<(ClientKey, &'static str), RelayLogins>,
    /// Whether others are in a log that does not show TLS.
    has_unjudged: bool,
}

struct RelayLogins {
    route: Route,
    evidence: Evidence,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State { logins: Rows::new(budget), of_relays: Rows::new(budget), has_unjudged: false }
    }

    fn completed(&mut self, exchange: &Exchange, _: &Turn, _: &Cluster) {
        if let Some(mechanism) = readable_mechanism(exchange) {
            self.has_unjudged |= exchange.may_be_encrypted;
            if !exchange.may_be_encrypted {
                self.logins.update((exchange.client, mechanism), |evidence| evidence.add(exchange.last()));
            }
        }
    }

    fn relayed(&mut self, exchange: &Exchange) {
        let new =
            || RelayLogins { route: (exchange.from.address, exchange.broker), evidence: Evidence::default() };
        if let Some(mechanism) = readable_mechanism(exchange)
            && !exchange.may_be_encrypted
            && let Some(logins) = self.of_relays.at_or((exchange.client, mechanism), new)
        {
            logins.evidence.add(exchange.last());
        }
    }
}

/// The mechanism that a handshake without TLS has agreed on, if it is readable.
fn readable_mechanism(exchange: &Exchange) -> Option<&'static str> {
    let Details::Handshake(handshake) = &exchange.details else { return None };
    // If the mechanism is refused, the client does not send its credentials.
    if exchange.is_encrypted || !exchange.succeeded() {
        return None;
    }
    READABLE.into_iter().find(|known| *known == handshake.mechanism)
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    if state.has_unjudged {
        report.not_judged("whether credentials are encrypted (the log does not show whether TLS is used)");
    }
    for ((client, mechanism), evidence) in state.logins.iter() {
        report
            .add(&KIND, client, evidence, format!("Used SASL/{mechanism} on a connection without TLS."))
            .fact("mechanism", mechanism);
    }
    // A relay that passes on the login of its client exposes nothing more.
    for ((client, mechanism), logins) in
        state.of_relays.iter().filter(|(key, _)| state.logins.get(*key).is_none())
    {
        let (relay, broker) = logins.route;
        let symptom =
            format!("The relay at {relay} used SASL/{mechanism} on a connection to {broker} without TLS.");
        report.add(&KIND, client, &logins.evidence, symptom).fact("mechanism", mechanism).advise(
            "Let the relay connect to a TLS listener of the broker. Then rotate the exposed credentials.",
        );
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn credentials_that_can_be_read() {
        let found = |mechanism: &str, error: i64| {
            let mut talk = checked();
            let request = [("Mechanism", Value::from(mechanism))];
            talk.exchange(50000, ("SaslHandshake", 1), 1, &request, &[("ErrorCode", Value::Int(error))]);
            talk.found()
        };
        assert_eq!(found("PLAIN", 0), [("password-unencrypted", 1)]);
        assert_eq!(found("SCRAM-SHA-256", 0), []);
        // The broker refuses the mechanism.
        assert_eq!(found("PLAIN", 33), [("authentication-failed", 1)]);
    }
}

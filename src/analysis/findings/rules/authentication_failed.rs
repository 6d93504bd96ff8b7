//! Authentication failed.

use super::prelude::*;
use crate::analysis::Api;
use crate::analysis::periods::Periods;
use crate::protocol::schema::Direction;

pub(super) static KIND: Kind = Kind {
    id: "authentication-failed",
    severity: Error,
    title: "Authentication failed",
    when: "A broker refuses the mechanism or the credentials, does not expect SASL, or closes the \
           connection after a token. It is info if the client logs in within 10 s.",
    why: "The broker closes the connection, and the client cannot send any other request.",
    action: "Compare sasl.mechanism and the credentials of the client with those that the broker knows.",
    reference: "KIP-152",
    explains: &[(Link::Client, &["connection-churn", "reconnect-loop", "no-response"])],
};

pub(super) const CODES: &[&str] =
    &["UNSUPPORTED_SASL_MECHANISM", "ILLEGAL_SASL_STATE", "SASL_AUTHENTICATION_FAILED"];

pub(super) struct State {
    /// The handshake of each connection.
    handshakes: Rows<u64, Mechanisms, 128>,
    /// The handshake before the first refusal with each code.
    refused: Rows<(ClientKey, Endpoint, i16), Mechanisms, 256>,
    /// The last token of each connection, until there is another message.
    tokens: Rows<u64, Stamp, 0>,
    closed: Rows<ClientKey, Dropped, 256>,
    /// The times at which a client was first served after a login, by the port of the listener.
    logins: Rows<(ClientKey, u16), Periods, 256>,
}

/// The time within which a login makes the failures before it a short disturbance.
const SOON: i64 = 10 * SECOND;

#[derive(Clone)]
struct Mechanisms {
    asked: String,
    offered: String,
}

/// The connections that were closed after a token, with the broker and the mechanism of the first.
struct Dropped {
    evidence: Evidence,
    broker: Endpoint,
    mechanism: String,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State {
            handshakes: Rows::new(budget),
            refused: Rows::new(budget),
            tokens: Rows::new(budget),
            closed: Rows::new(budget),
            logins: Rows::new(budget),
        }
    }

    fn sent(&mut self, sent: &Sent) {
        match (sent.api, sent.direction) {
            (Api::Token, Direction::Request) => self.tokens.set(sent.connection, sent.stamp),
            _ => _ = self.tokens.remove(sent.connection),
        }
    }

    fn completed(&mut self, exchange: &Exchange, _: &Turn, _: &Cluster) {
        if let Details::Handshake(handshake) = &exchange.details {
            let mechanisms =
                Mechanisms { asked: short(&handshake.mechanism), offered: listed(&handshake.offered) };
            self.handshakes.set(exchange.connection, mechanisms);
        }
        if exchange.outcome == Outcome::Answered
            && !matches!(exchange.api, API_VERSIONS | SASL_HANDSHAKE | SASL_AUTHENTICATE)
            && self.handshakes.remove(exchange.connection).is_some()
        {
            self.logins
                .update((exchange.client, exchange.broker.port), |times| times.add(exchange.last().time));
        }
        if let Some(error) = exchange.errors.first()
            && matches!(exchange.api, SASL_HANDSHAKE | SASL_AUTHENTICATE)
            && let Some(mechanisms) = self.handshakes.get(exchange.connection)
        {
            self.refused.at_or((exchange.client, exchange.broker, error.code), || mechanisms.clone());
        }
    }

    fn closed(&mut self, closed: &Closed<'_>, cluster: &Cluster) {
        let connection = closed.connection;
        let mechanism =
            self.handshakes.remove(connection.number).map(|known| known.asked).unwrap_or_default();
        let new = || Dropped { evidence: Evidence::default(), broker: connection.broker, mechanism };
        // After a wrong password in a raw token, brokers close the connection without a response.
        if let Some((token, client)) = self.tokens.remove(connection.number).zip(closed.client)
            && connection.end.is_some_and(|end| end.by == Side::Broker)
            && cluster.coverage().has_all_messages(connection.number, token.time, closed.time())
            && let Some(dropped) = self.closed.at_or(client, new)
        {
            dropped.evidence.add(token);
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    for failure in report.refused(CODES) {
        let may_be_older = report.may_lack_earlier(failure.client, &failure.evidence);
        let (finding, broker) = (report.add_failure(&KIND, failure), failure.broker);
        if failure.success.is_none() && may_be_older {
            finding.standing();
        }
        let Some(Mechanisms { asked, offered }) = state.refused.get((failure.client, broker, failure.code))
        else {
            continue;
        };
        match failure.name() {
            "UNSUPPORTED_SASL_MECHANISM" => finding
                .and(format!("the client asks for {asked}, and {broker} offers {offered}"))
                .advise(
                    "Set sasl.mechanism to one that the broker offers (PLAIN without TLS exposes the \
                     password), or add the client's to sasl.enabled.mechanisms.",
                )
                .fact("offered", &**offered),
            "ILLEGAL_SASL_STATE" if failure.api == SASL_HANDSHAKE => {
                finding.and(format!("the client asks for {asked}, and {broker} does not expect SASL")).advise(
                    "Connect to a listener with SASL. Or remove SASL from security.protocol, but then \
                     the client has no user name, and without TLS its data is unencrypted.",
                )
            }
            "ILLEGAL_SASL_STATE" => finding
                .and(format!("{broker} does not expect a token for {asked} at this point"))
                .advise("Send SaslHandshake once, and then SaslAuthenticate until the login is complete."),
            _ => finding.and(format!("{broker} refuses the credentials for {asked}")).advise(advice(asked)),
        };
        finding.fact("mechanism", &**asked);
    }
    for (client, Dropped { evidence, broker, mechanism }) in state.closed.iter() {
        let login = evidence.first().and_then(|first| state.logins.get((client, broker.port))?.next(first));
        // With logins between the failures, several processes share the client id, and one of them still fails.
        let login = login.filter(|login| Some(*login) > evidence.last());
        let (may_be_older, end) = (report.may_lack_earlier(client, evidence), report.end());
        let finding = report
            .add(&KIND, client, evidence, "connections closed by the broker after a SASL token")
            .involves([Key::Broker(*broker)])
            .lasts_until(login.or(end))
            .advise(advice(mechanism));
        if login.is_some() {
            let is_soon = between(evidence.first(), login) < SOON;
            finding.and("a later login succeeded").rate(Warning, true).rate(Info, is_soon);
        } else if may_be_older {
            finding.standing();
        }
    }
}

/// What to check if the credentials for a mechanism are refused.
fn advice(mechanism: &str) -> &'static str {
    match mechanism {
        "PLAIN" => "Check the user name and the password in sasl.jaas.config.",
        "SCRAM-SHA-256" | "SCRAM-SHA-512" => {
            "Check the user name and the password in sasl.jaas.config, and that the user has credentials \
             for this mechanism (kafka-configs.sh --describe --entity-type users)."
        }
        "OAUTHBEARER" => {
            "Compare the expiry, issuer, audience, scope and signature of the token with what the broker \
             expects, and check the clocks."
        }
        "GSSAPI" => {
            "Check the Kerberos principal and keytab, the service name and host name of the broker, and the \
             clocks."
        }
        "AWS_MSK_IAM" => {
            "Check the AWS credentials, their IAM policy, and the region and host name that the client signs."
        }
        _ => KIND.action,
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn credentials_that_are_refused() {
        assert_reported(("SaslAuthenticate", 1), "ErrorCode", 58, "authentication-failed");
    }

    #[test]
    fn the_settings_of_both_sides() {
        for (code, detail) in
            [(33, "asks for PLAIN, and 10.0.0.2:9092 offers GSSAPI"), (34, "does not expect SASL")]
        {
            let mut talk = checked();
            let response = [int("ErrorCode", code), ("Mechanisms", Value::Array(vec!["GSSAPI".into()]))];
            talk.exchange(50000, ("SaslHandshake", 1), 1, &[text("Mechanism", "PLAIN")], &response);
            talk.assert_cause("authentication-failed", Error, detail);
        }
    }

    #[test]
    fn only_some_mechanisms_have_a_password() {
        for (mechanism, has_password) in
            [("PLAIN", true), ("SCRAM-SHA-512", true), ("OAUTHBEARER", false), ("GSSAPI", false)]
        {
            let mut talk = checked();
            talk.exchange(50000, ("SaslHandshake", 1), 1, &[text("Mechanism", mechanism)], &[]);
            talk.exchange(50000, ("SaslAuthenticate", 1), 1, &[], &[int("ErrorCode", 58)]);
            assert_eq!(talk.findings()[0].action.contains("password"), has_password, "{mechanism}");
        }
    }

    #[test]
    fn the_first_round_of_a_login_is_no_success() {
        let causes = |is_served| {
            let mut talk = checked();
            talk.exchange(50000, ("SaslAuthenticate", 1), 1, &[], &[int("ErrorCode", 58)]);
            talk.exchange(50001, ("SaslAuthenticate", 1), 1, &[], &[]);
            if is_served {
                talk.produce(50001, 1, 0);
            }
            talk.causes()
        };
        assert_eq!(causes(false), [("authentication-failed", Error)]);
        assert_eq!(causes(true), [("authentication-failed", Info)]);
    }

    #[test]
    fn a_raw_token_that_is_accepted_later() {
        let severity = |pause: Option<i64>| {
            let mut talk = checked();
            let send_token = |talk: &mut Talk, port| {
                talk.exchange(port, ("SaslHandshake", 0), 1, &[text("Mechanism", "PLAIN")], &[]);
                talk.send(port, true, b"\0\0\0\x04\0a\0b");
            };
            send_token(&mut talk, 50000);
            talk.close(50000, false);
            if let Some(pause) = pause {
                talk.wait(pause);
                send_token(&mut talk, 50001);
                talk.send(50001, false, &[0; 4]);
                talk.produce(50001, 1, 0);
            }
            talk.findings().iter().find(|found| found.kind.id == "authentication-failed").unwrap().severity
        };
        assert_eq!([None, Some(1500), Some(30_000)].map(severity), [Error, Info, Warning]);
    }
}

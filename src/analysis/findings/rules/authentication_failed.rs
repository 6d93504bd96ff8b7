//! Authentication failed.

use super::prelude::*;
use crate::analysis::events::WrongNonce;
use crate::analysis::findings::Finding;

pub(super) static KIND: Kind = Kind {
    id: "authentication-failed",
    severity: Error,
    title: "Authentication failed",
    when: when! {
        any_of: [
            "A broker rejects the SASL mechanism or credentials, or does not expect SASL.",
            "A broker closes the connection after a raw (headerless) SASL token.",
        ],
        severity: "Error if the client never authenticates afterwards. Info if it authenticates within 10 s. \
                   Otherwise a warning.",
    },
    why: "The client cannot produce or consume until it authenticates.",
    action: "Check the client's sasl.mechanism and credentials against the broker's configuration.",
    reference: "KIP-152",
    explains: &[(Link::Client, &[Id::ConnectionChurn, Id::ReconnectLoop, Id::NoResponse])],
    harm: Harm::Own,
    codes: Codes::All(&[UNSUPPORTED_SASL_MECHANISM, ILLEGAL_SASL_STATE, SASL_AUTHENTICATION_FAILED]),
    proof: Proof::fields("Mechanism,Mechanisms,AuthBytes").with("pair,previous:SaslHandshake"),
};

/// The time within which a login makes the failures before it a short disturbance.
const SOON: Duration = Duration::from_secs(10);

pub(super) fn report(report: &mut Report<'_>) {
    report_refusals(report);
    report_raw_tokens(report);
}

fn report_refusals(report: &mut Report<'_>) {
    let refused = report.cohorts.gather(|traits| match traits.fate {
        Fate::LoginRefused { code, .. } => Some((traits.client?, traits.route.1, code)),
        _ => None,
    });
    let refused: foldhash::HashMap<_, _> =
        refused.iter().map(|found| (found.key, found.cohorts[0])).collect();
    for failure in report.refused(&KIND) {
        let may_be_older = report.may_lack_earlier(failure.client, &failure.evidence);
        let finding = report.add_failure(&KIND, failure).contrasted();
        let broker = failure.broker;
        if failure.success.is_none() && may_be_older {
            finding.standing();
        }
        let Some((traits, cohort)) = refused.get(&(failure.client, broker, failure.code)) else { continue };
        if let Fate::LoginRefused { wrong_nonce: Some(nonce), .. } = traits.fate {
            explain_nonce(finding, nonce);
            finding.known("mechanism", traits.identity.mechanism.as_deref());
            continue;
        }
        let Some(asked) = &traits.identity.mechanism else { continue };
        let offered = &cohort.offered;
        match failure.code {
            UNSUPPORTED_SASL_MECHANISM => finding
                .and(format!("The client requested the SASL mechanism {asked}."))
                .and(format!("The broker at {broker} offered {offered}."))
                .advise(
                    "Set sasl.mechanism to a mechanism that the broker offers (PLAIN without TLS exposes \
                     the password), or add the client's mechanism to sasl.enabled.mechanisms.",
                )
                .fact("offered", &**offered),
            ILLEGAL_SASL_STATE if failure.api == SASL_HANDSHAKE => finding
                .and(format!(
                    "The client requested {asked}, but the broker at {broker} did not expect a SASL \
                     handshake."
                ))
                .because(
                    "The listener is not configured for SASL.",
                    "Connect to a SASL listener, or remove SASL from security.protocol. Without SASL the \
                     client has no user name, and without TLS its data is unencrypted.",
                ),
            ILLEGAL_SASL_STATE => finding
                .and(format!("The broker at {broker} did not expect the {asked} token at this point."))
                .advise("Send SaslHandshake once, then SaslAuthenticate until authentication completes."),
            _ => finding
                .and(format!("The broker at {broker} rejected the {asked} credentials."))
                .advise(advice(asked)),
        };
        finding.fact("mechanism", &**asked);
    }
}

/// A broker that checks the nonce does so before it looks at the password. Its answer is the same for both.
fn explain_nonce(finding: &mut Finding, nonce: WrongNonce) {
    match nonce {
        WrongNonce::Prefixed => {
            finding.and("The client's final SCRAM message had extra text before the broker's nonce.").because(
                "A bug in librdkafka before 2.6.1, which sends its own nonce twice. Since Kafka 4.0, \
                 brokers reject this even if the password is correct.",
                "Upgrade the client to librdkafka 2.6.1 or later. Brokers before Kafka 4.0 accept this \
                 nonce, so with those, check the user name and the password.",
            )
        }
        WrongNonce::Different => {
            finding.and("The client's final SCRAM message did not echo the broker's nonce.").advise(
                "Fix the client, or any proxy that alters its SCRAM messages (RFC 5802). Brokers before \
                 Kafka 3.7.2 ignore the nonce, so with those, check the user name and the password.",
            )
        }
    };
}

/// After a wrong password in a token without a header, brokers close the connection without a response.
fn report_raw_tokens(report: &mut Report<'_>) {
    let cohorts = report.cohorts;
    let logins = cohorts.gather(|traits| Some((traits.client?, traits.route.1.port)));
    let logins: foldhash::HashMap<_, _> =
        logins.into_iter().map(|found| (found.key, found.cohorts)).collect();
    let closed = cohorts.gather(|traits| match traits.fate {
        Fate::ClosedAfterToken => traits.client,
        _ => None,
    });
    for found in closed {
        let client = found.key;
        let evidence = &found.evidence;
        let first = found.cohorts[0].0;
        let broker = first.route.1;
        let later = logins.get(&(client, broker.port)).into_iter().flatten();
        let login = later.filter_map(|(_, cohort)| cohort.served.next(evidence.first()?)).min();
        // With logins between the failures, several processes share the client id, and one of them still fails.
        let login = login.filter(|login| Some(*login) > evidence.last());
        let may_be_older = report.may_lack_earlier(client, evidence);
        let end = report.end();
        let connections = counted(evidence.count, "connection");
        let detail = format!("The broker closed {connections} right after a SASL token.");
        let finding = report
            .add(&KIND, client, evidence, detail)
            .infer("The broker rejected the token. Raw SASL tokens get no error response.")
            .contrasted()
            .involves([Key::Broker(broker)])
            .lasts_until(login.or(end))
            .advise(advice(first.identity.mechanism.as_deref().unwrap_or_default()));
        if login.is_some() {
            let is_soon = elapsed(evidence.first(), login).is_none_or(|wait| wait < SOON);
            finding
                .and("The client later authenticated successfully.")
                .rate(Warning, true)
                .rate(Info, is_soon);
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
            "Check the token's expiry, issuer, audience, scope and signature against what the broker \
             expects, and check for clock skew."
        }
        "GSSAPI" => {
            "Check the Kerberos principal and keytab, and the broker's service name and host name. Also \
             check for clock skew."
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
        for (code, detail) in [
            (33, "PLAIN. The broker at 10.0.0.2:9092 offered GSSAPI"),
            (34, "did not expect a SASL handshake"),
        ] {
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
    fn a_wrong_nonce_is_not_a_wrong_password() {
        let action = |nonce: &str| {
            let token = |text: &str| [("AuthBytes", Value::Bytes(text.into()))];
            let mut talk = checked();
            talk.exchange(50000, ("SaslHandshake", 1), 1, &[text("Mechanism", "SCRAM-SHA-256")], &[]);
            let challenge = token("r=abcXYZ,s=c2FsdA==,i=4096");
            talk.exchange(50000, ("SaslAuthenticate", 1), 1, &token("n,,n=ada,r=abc"), &challenge);
            let proof = token(&format!("c=biws,r={nonce},p=cHJvb2Y="));
            talk.exchange(50000, ("SaslAuthenticate", 1), 1, &proof, &[int("ErrorCode", 58)]);
            talk.findings().remove(0).action
        };
        assert!(action("abcXYZ").starts_with("Check the user name and the password"));
        assert!(action("abcabcXYZ").contains("Brokers before Kafka 4.0 accept"));
        assert!(action("abcabcXYZ").contains("2.6.1") && action("abc").starts_with("Fix the client"));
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

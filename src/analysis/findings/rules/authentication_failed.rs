//! Authentication failed.

use std::collections::BTreeSet;

use super::prelude::*;
use crate::analysis::events::WrongNonce;
use crate::analysis::findings::Finding;
use crate::analysis::findings::views::cohorts::{Cohort, Traits};
use crate::analysis::findings::views::failures::{Ending, combined};

pub(super) static KIND: Kind = Kind {
    id: "authentication-failed",
    severity: Error,
    title: "Authentication failed",
    when: when! {
        any_of: [
            "A broker rejects the SASL mechanism or credentials, or does not expect SASL.",
            "A broker closes the connection after a raw (headerless) SASL token.",
        ],
        severity: "Error if the user never authenticates after the last failure. Info if the failures end and the \
                   user authenticates within 10 s. Otherwise a warning.",
    },
    why: "The client cannot produce or consume until it authenticates.",
    action: "Check the client's sasl.mechanism and credentials against the broker's configuration.",
    reference: "KIP-152",
    explains: &[(Link::Client, &[Id::ConnectionChurn, Id::ReconnectLoop, Id::NoResponse])],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::All(&[UNSUPPORTED_SASL_MECHANISM, ILLEGAL_SASL_STATE, SASL_AUTHENTICATION_FAILED]),
    proof: Proof::fields("Mechanism,Mechanisms,AuthBytes").with(&[Pair, Previous("SaslHandshake")]),
};

/// The time within which a login makes the failures before it a short disturbance.
const SOON: Duration = Duration::from_secs(10);

/// The connections of each client to each port.
type Logins<'c> = foldhash::HashMap<(ClientKey, u16), Vec<(&'c Traits, &'c Cohort)>>;

pub(super) fn report(report: &mut Report<'_>) {
    let mut logins = Logins::default();
    for (traits, cohort) in report.cohorts.iter() {
        if let Some(client) = traits.client {
            logins.entry((client, traits.route.1.port)).or_default().push((traits, cohort));
        }
    }
    report_refusals(&logins, report);
    report_raw_tokens(&logins, report);
}

fn report_refusals(logins: &Logins<'_>, report: &mut Report<'_>) {
    let refused = report.cohorts.gather(|traits| match traits.fate {
        Fate::LoginRefused { code, .. } => Some((traits.client?, traits.route.1, code)),
        _ => None,
    });
    let refused: foldhash::HashMap<_, _> =
        refused.iter().map(|found| (found.key, &found.cohorts[..])).collect();
    for mut failure in combined(report.refused(&KIND)) {
        // The request that succeeded can be that of another process, so only logins count.
        if failure.success.take().is_some() {
            failure.ending = Ending::Open;
        }
        let may_be_older =
            failure.earlier_success.is_none() && report.may_lack_earlier(failure.client, &failure.evidence);
        let finding = report.add_failure(&KIND, &failure).contrasted();
        let broker = failure.broker;
        let failed = refused.get(&(failure.client, broker, failure.code)).copied().unwrap_or_default();
        let own_logins = logins.get(&(failure.client, broker.port));
        add_outcome(finding, failed, own_logins, may_be_older);
        let Some((traits, cohort)) = failed.first() else { continue };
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
        if let Some(success) = failure.earlier_success
            && finding.severity == Error
            && !has_other_credentials(traits, own_logins)
        {
            finding.worked_until("The client had authenticated earlier, and worked at least", success);
            explain_change(finding, asked);
        }
    }
}

/// Whether a connection with the same client id was served as another user, or with another mechanism.
fn has_other_credentials(failed: &Traits, logins: Option<&Vec<(&Traits, &Cohort)>>) -> bool {
    let mut served = logins.into_iter().flatten().filter(|(_, cohort)| cohort.served.last().is_some());
    served.any(|(other, _)| {
        other.identity.user != failed.identity.user || other.identity.mechanism != failed.identity.mechanism
    })
}

fn explain_change(finding: &mut Finding, mechanism: &str) {
    if mechanism == "PLAIN" || mechanism.starts_with("SCRAM-") {
        finding.because(
            "The password was changed, or the user was removed.",
            "Find out who changed the user's credentials, on the brokers or in the client. If the password was \
             rotated, put the new one in sasl.jaas.config and restart the client.",
        );
    } else {
        finding.because(
            "The credentials have expired, or were changed or revoked.",
            format!("Find out what changed at that time. {}", advice(mechanism)),
        );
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
fn report_raw_tokens(logins: &Logins<'_>, report: &mut Report<'_>) {
    let closed = report.cohorts.gather(|traits| match traits.fate {
        Fate::ClosedAfterToken => traits.client,
        _ => None,
    });
    for found in closed {
        let client = found.key;
        let evidence = &found.evidence;
        let first = found.cohorts[0].0;
        let broker = first.route.1;
        let may_be_older = report.may_lack_earlier(client, evidence);
        let end = report.end();
        let connections = counted(evidence.count, "connection");
        let detail = format!("The broker closed {connections} right after a SASL token.");
        let finding = report
            .add(&KIND, client, evidence, detail)
            .infer("The broker rejected the token. Raw SASL tokens get no error response.")
            .contrasted()
            .involves([Key::Broker(broker)])
            .lasts_until(end)
            .advise(advice(first.identity.mechanism.as_deref().unwrap_or_default()));
        add_outcome(finding, &found.cohorts, logins.get(&(client, broker.port)), may_be_older);
    }
}

/// Names the users of the `failed` connections, and rates a finding by their logins among `all` of that client.
fn add_outcome(
    finding: &mut Finding,
    failed: &[(&Traits, &Cohort)],
    all: Option<&Vec<(&Traits, &Cohort)>>,
    may_be_older: bool,
) {
    let users = BTreeSet::from_iter(failed.iter().filter_map(|(traits, _)| traits.identity.user.as_deref()));
    if !users.is_empty() {
        let names = Vec::from_iter(users.iter().map(|user| short(user)));
        let noun = if names.len() == 1 { "user" } else { "users" };
        finding
            .and(format!("The client tried to authenticate as {noun} {}.", listed(&names)))
            .fact("users", names);
    }
    let is_same_user = |traits: &Traits| {
        users.is_empty() || traits.identity.user.as_deref().is_some_and(|user| users.contains(user))
    };
    let login_after = |time: Option<Time>| {
        let own = all.into_iter().flatten().filter(|(traits, _)| is_same_user(traits));
        own.filter_map(|(_, cohort)| cohort.served.next(time?)).min()
    };
    let (first, last) = (finding.evidence.first(), finding.evidence.last());
    match login_after(last) {
        // With logins between the failures, several processes can share the client id, and one can still fail.
        Some(login) if login_after(first) < Some(login) => _ = finding.rate(Warning, true),
        Some(login) => {
            finding
                .and("A later connection with the same client id authenticated successfully.")
                .rate(Warning, true)
                .rate(Info, elapsed(first, login) < Some(SOON))
                .ends_at(login);
        }
        None if may_be_older => _ = finding.standing(),
        None => {}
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
    fn only_a_later_login_of_the_same_user_is_a_recovery() {
        let outcome = |logins: &[(&str, i64)]| {
            let mut talk = checked();
            for (port, (user, error)) in (50000..).zip(logins) {
                let token = [("AuthBytes", Value::Bytes(format!("\0{user}\0secret").into()))];
                talk.exchange(port, ("SaslHandshake", 1), 1, &[text("Mechanism", "PLAIN")], &[]);
                talk.exchange(port, ("SaslAuthenticate", 1), 1, &token, &[int("ErrorCode", *error)]);
                if *error == 0 {
                    talk.produce(port, 1, 0);
                }
                talk.wait(1500);
            }
            // A replica that logged in before the capture.
            talk.join_midway(51000);
            talk.produce(51000, 1, 0);
            let mut findings = talk.findings();
            findings.retain(|found| found.kind.id == "authentication-failed");
            let [found] = &findings[..] else { panic!("{findings:?}") };
            assert!(
                found.detail.contains("as user ada.") && !found.detail.contains("secret"),
                "{}",
                found.detail
            );
            (found.severity, found.detail.contains("success"))
        };
        assert_eq!(outcome(&[("ada", 58), ("ada", 0)]), (Info, true));
        assert_eq!(outcome(&[("ada", 58)]), (Error, false));
        assert_eq!(outcome(&[("ada", 58), ("bob", 0)]), (Error, false));
        assert_eq!(outcome(&[("ada", 58), ("ada", 0), ("ada", 58)]), (Error, false));
        assert_eq!(outcome(&[("ada", 58), ("ada", 0), ("ada", 58), ("ada", 0)]), (Warning, false));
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

    #[test]
    fn a_password_that_has_worked_was_changed() {
        let detail = |earlier_user: Option<&str>| {
            let mut talk = checked();
            let log_in = |talk: &mut Talk, port, user: &str, error| {
                let token = [("AuthBytes", Value::Bytes(format!("\0{user}\0secret").into()))];
                talk.exchange(port, ("SaslHandshake", 1), 1, &[text("Mechanism", "PLAIN")], &[]);
                talk.exchange(port, ("SaslAuthenticate", 1), 1, &token, &[int("ErrorCode", error)]);
            };
            if let Some(user) = earlier_user {
                log_in(&mut talk, 50000, user, 0);
                talk.produce(50000, 1, 0);
            }
            talk.wait(3000);
            log_in(&mut talk, 50001, "ada", 58);
            talk.findings().remove(0).detail
        };
        let changed = detail(Some("ada"));
        assert!(
            changed.contains("until 3.00 s before") && changed.contains("password was changed"),
            "{changed}"
        );
        assert!(!detail(Some("bob")).contains("changed") && !detail(None).contains("changed"));
    }
}

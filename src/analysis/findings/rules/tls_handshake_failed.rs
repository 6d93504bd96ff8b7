//! TLS handshake failed.

use super::prelude::*;
use crate::analysis::events::ClientCertificate;
use crate::analysis::findings::views::cohorts::Traits;

pub(super) static KIND: Kind = Kind {
    id: "tls-handshake-failed",
    severity: Error,
    title: "TLS handshake failed",
    when: when! {
        any_of: [
            "The client or the broker ends a TLS handshake with a fatal alert. No key log is needed, and \
             the ports of well-known other services are skipped.",
        ],
        severity: "It is an error. It is a warning if a handshake of the same host succeeds within 10 s \
                   after the last failure, and none did between the failures.",
    },
    why: "The client cannot send any request.",
    action: "Look at the log of the side that sent the alert. Check the issuer, the host names and the \
             validity period of the certificates.",
    reference: "RFC 8446, section 6.2",
    explains: &[(Link::Route, &[Id::ReconnectLoop, Id::ConnectionChurn, Id::NoResponse, Id::TlsRefused])],
    harm: Harm::Own,
    codes: Codes::NONE,
    proof: Proof::EXCHANGE,
};

/// Clients try again within this time. A later success can be that of another process.
const BACKOFF: Duration = Duration::from_secs(10);

pub(super) fn report(report: &mut Report<'_>) {
    let cohorts = report.cohorts;
    let has_failed = |traits: &Traits| matches!(traits.fate, Fate::HandshakeFailed { .. });
    let succeeded = cohorts.gather(|traits| {
        (traits.identity.has_tls == Some(true) && !has_failed(traits)).then_some(traits.route)
    });
    let succeeded: foldhash::HashMap<_, _> =
        succeeded.into_iter().map(|found| (found.key, found.cohorts)).collect();
    let failed = cohorts.gather(|traits| match traits.fate {
        Fate::HandshakeFailed { by, alert } => Some((traits.route, by, alert)),
        _ => None,
    });
    for found in failed {
        let (route, by, alert) = found.key;
        let evidence = &found.evidence;
        let side = by.word();
        let by_client = by == Side::Client;
        let expiry = found.cohorts.iter().find_map(|(_, cohort)| cohort.expiry);
        let name = alert.map_or("an encrypted alert".to_owned(), |name| format!("the alert {name}"));
        let finding = report
            .add(&KIND, route, evidence, format!("the {side} ends the handshake with {name}"))
            .contrasted();
        let expired = expiry.filter(|expiry| Some(*expiry) < evidence.last());
        let expired = expired
            .and_then(|time| jiff::Timestamp::from_second(time.as_secs()).ok())
            .map(|time| time.to_string());
        if let Some(time) = &expired {
            finding.and(format!("the certificate of the broker expired at {time}"));
        }
        finding.advise(advice(
            by_client,
            if by_client && expired.is_some() { Some("certificate_expired") } else { alert },
        ));
        // With a key log, the handshake shows which certificate the broker rejects.
        let subject = found.cohorts[0].0.identity.subject();
        if !by_client && found.all(|identity| identity.certificate == Some(ClientCertificate::Missing)) {
            finding.and("the broker asks for a client certificate, and the client shows none").advise(
                "Set ssl.keystore.location of the client. If it has a certificate, the broker does not list its \
                 issuer as trusted, so the client keeps it back.",
            );
        } else if let Some(subject) = subject
            && !by_client
            && found.all(|identity| matches!(identity.certificate, Some(ClientCertificate::Expired(_))))
        {
            finding.because(
                format!("the client certificate {subject} has expired"),
                "Renew the certificate of the client. If that is done, restart the client, which has loaded the old one.",
            );
        } else if let Some(subject) = subject
            && !by_client
        {
            finding.and(format!("the client shows the certificate {subject}")).advise(
                "The broker rejects the certificate of the client. Check that it has not expired, that its usage allows \
                 clientAuth, and that the broker's ssl.truststore.location has its CA.",
            );
        }
        // Without a name, a router refuses the handshake or presents its default certificate.
        let name_matters = match alert {
            Some("protocol_version" | "insufficient_security" | "certificate_expired") => false,
            Some("unrecognized_name" | "handshake_failure" | "internal_error" | "access_denied") => true,
            _ => by_client && expired.is_none(),
        };
        if name_matters && subject.is_none() && found.lacks_server_name() {
            finding.and("the ClientHello has no server name (SNI)").action += super::tls_refused::SERVER_NAME;
        }
        // With successes between the failures, the host has several clients, and one of them still fails.
        let successes = succeeded.get(&route).into_iter().flatten();
        let success = successes.filter_map(|(_, cohort)| cohort.answered.next(evidence.first()?)).min();
        if elapsed(evidence.last(), success).is_some_and(|pause| pause > Duration::ZERO && pause <= BACKOFF) {
            finding.and("then a handshake of this host succeeded").rate(Warning, true).lasts_until(success);
        } else {
            finding.configured();
        }
        finding.fact("sender", side).known("alert", alert).known("certificateExpired", expired);
    }
}

fn advice(by_client: bool, alert: Option<&str>) -> &'static str {
    match (by_client, alert) {
        (true, Some("certificate_expired")) => {
            "Renew the expired certificate of the broker, or correct the clock of the client."
        }
        (true, Some("unknown_ca")) => {
            "The client does not trust the certificate of the broker. If you trust its CA, add that to ssl.truststore.location, and let the broker send the whole chain."
        }
        (_, Some("protocol_version" | "insufficient_security")) => {
            "Compare the TLS versions of the client with the broker's ssl.enabled.protocols. Upgrade the older side, since versions before TLS 1.2 are unsafe."
        }
        (false, Some("unrecognized_name")) => {
            "Compare the host names in bootstrap.servers and advertised.listeners with those that the router or the broker serves."
        }
        (true, _) => {
            "The client probably rejects the certificate of the broker: its CA is not in ssl.truststore.location, it lacks the host name, or it has expired. The log of the client says which."
        }
        (false, Some("handshake_failure")) => {
            "Either the sides share no cipher suite (ssl.cipher.suites), or the broker requires a client certificate (ssl.client.auth). The log of the broker says which."
        }
        (
            false,
            None
            | Some(
                "bad_certificate"
                | "certificate_required"
                | "certificate_unknown"
                | "certificate_expired"
                | "unknown_ca",
            ),
        ) => {
            "The broker probably requires a client certificate (ssl.client.auth), and did not get a valid, \
             trusted one. Check ssl.keystore.location of the client."
        }
        _ => KIND.action,
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    fn handshake(talk: &mut Talk, port: u16, succeeds: bool) {
        let hello = |start: &[u8], end: &[u8]| [start, &[7; 32], end].concat();
        talk.send(port, true, &hello(b"\x16\x03\x01\0\x2d\x01\0\0\x29\x03\x03", b"\0\0\x02\xc0\x2f\x01\0"));
        if succeeds {
            talk.send(port, false, &hello(b"\x16\x03\x03\0\x2a\x02\0\0\x26\x03\x03", b"\0\xc0\x2f\0"));
        } else {
            talk.send(port, false, b"\x15\x03\x03\0\x02\x02\x46");
            talk.reset(port, false);
        }
    }

    #[test]
    fn an_alert_to_a_hello() {
        let talk = |port: u16| {
            let mut talk = checked();
            talk.broker = (2, port);
            handshake(&mut talk, 50000, false);
            talk
        };
        talk(9092).assert_cause(
            "tls-handshake-failed",
            Error,
            "broker ends the handshake with the alert protocol_version",
        );
        assert_eq!(talk(443).found(), []);
    }

    #[test]
    fn only_a_success_that_ends_the_failures_is_a_recovery() {
        for (successes, pause, severity) in
            [(0b1100, 1500, Warning), (0b1010, 1500, Error), (0b1100, 60_000, Error)]
        {
            let talk = checked().repeat(4, pause, |talk, round| {
                handshake(talk, 50000 + round, (successes >> round) & 1 == 1)
            });
            assert_eq!(talk.causes(), [("tls-handshake-failed", severity)]);
        }
    }

    #[test]
    fn a_handshake_that_the_client_gives_up_is_no_success() {
        let severity = |goes_on: bool| {
            let mut talk = checked();
            handshake(&mut talk, 50000, false);
            talk.wait(500);
            handshake(&mut talk, 50001, true);
            talk.wait(10);
            if goes_on {
                talk.send(50001, true, b"\x14\x03\x03\0\x01\x01");
            }
            talk.close(50001, true);
            talk.causes()[0].1
        };
        assert_eq!([severity(false), severity(true)], [Error, Warning]);
    }
}

//! TLS handshake failed.

use super::prelude::*;
use crate::analysis::events::ClientCertificate;
use crate::analysis::findings::Finding;
use crate::analysis::findings::views::cohorts::{Cohort, Traits};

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
    let Report { cohorts, cluster, .. } = *report;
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
        let names = if by_client { CertifiedNames::of(&found.cohorts, cluster) } else { None };
        if let Some(names) = &names {
            names.explain(
                finding,
                expired.is_some() || matches!(alert, Some("unknown_ca" | "certificate_expired")),
            );
        }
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

/// The names in the certificate of a broker, beside the one that a client wanted.
struct CertifiedNames {
    certified: Vec<String>,
    wanted: WantedName,
}

struct WantedName {
    host: String,
    source: NameSource,
    /// Whether the certificate is valid for it, unless that depends on the client.
    is_covered: Option<bool>,
}

/// What shows the name that a client wanted.
#[derive(Clone, Copy, PartialEq, Eq)]
enum NameSource {
    /// Its ClientHello (SNI).
    Hello,
    Metadata,
    /// Clients send no server name for an IP address, but Java sends none for a name without a dot either.
    Address,
}

impl CertifiedNames {
    /// Prefers connections whose name the certificate lacks.
    fn of(cohorts: &[(&Traits, &Cohort)], cluster: &Cluster) -> Option<CertifiedNames> {
        let all = cohorts.iter().filter_map(|(traits, _)| {
            let names = traits.certificate_names.as_deref()?;
            let broker = traits.route.1;
            let sent = traits.identity.server_name.clone().filter(|name| !name.is_empty());
            let (source, host) = match (sent, advertised_host(broker, cluster)) {
                (Some(name), _) => (NameSource::Hello, name),
                (None, Some(host)) => (NameSource::Metadata, host),
                (None, None) => (NameSource::Address, broker.address.to_string()),
            };
            let wanted = WantedName { is_covered: names.covers(&host), source, host };
            Some(CertifiedNames { certified: names.iter().map(str::to_owned).collect(), wanted })
        });
        all.min_by_key(|names| names.wanted.is_covered != Some(false))
    }

    /// `has_other_cause` is whether the client is known to reject the issuer or the dates.
    fn explain(&self, finding: &mut Finding, has_other_cause: bool) {
        const REMEDY: &str = "Connect by a name that the certificate has, in bootstrap.servers and advertised.listeners, \
                              or issue a certificate with this one among its subject alternative names.";
        let certified =
            if self.certified.is_empty() { "no host".to_owned() } else { listed(&self.certified) };
        finding.fact("certificateNames", self.certified.clone());
        let WantedName { host, source, is_covered } = &self.wanted;
        finding.fact("hostName", short(host));
        let wish = match source {
            NameSource::Hello => "the client asks for",
            NameSource::Metadata => "the broker is advertised as",
            NameSource::Address => "the client connects to",
        };
        let link =
            if *is_covered == Some(false) { "but the certificate is only" } else { "and the certificate is" };
        finding.and(format!("{wish} {}, {link} for {certified}", short(host)));
        match is_covered {
            Some(false) if *source == NameSource::Address => {
                finding.action +=
                    " If the client uses that address instead of a name, the certificate must have it.";
            }
            Some(false) if has_other_cause => finding.action += &format!(" The name must fit too. {REMEDY}"),
            Some(false) => {
                finding.advise(format!("{REMEDY} If it still fails, the log of the client says why."));
            }
            // A client without a server name can have used another one, from its bootstrap servers.
            Some(true) if *source == NameSource::Hello && !has_other_cause => {
                finding.advise(
                    "The name fits, so check that the CA of the certificate is in ssl.truststore.location, and that \
                     the broker sends the whole chain. The log of the client has the reason.",
                );
            }
            _ => {}
        }
    }
}

/// The host by which a broker is advertised at an endpoint.
fn advertised_host(endpoint: Endpoint, cluster: &Cluster) -> Option<String> {
    let addresses = cluster.addresses_of(cluster.node_key_at(endpoint)?);
    Some(addresses.iter().find(|known| known.node.port == endpoint.port)?.node.host.clone())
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

    /// A client asks for a name in TLS 1.2, and answers the certificate with an alert.
    fn rejected(name: &str, alert: u8) -> (String, String) {
        use base64::Engine;
        let pem = include_str!("../../../../tests/captures/certificates/alternative_names.pem");
        let encoded: String = pem.lines().filter(|line| !line.starts_with('-')).collect();
        let certificate = base64::engine::general_purpose::STANDARD.decode(encoded).unwrap();
        let sized =
            |width: usize, bytes: &[u8]| [&(bytes.len() as u32).to_be_bytes()[4 - width..], bytes].concat();
        let record = |kind: u8, body: &[u8]| {
            [&b"\x16\x03\x03"[..], &sized(2, &[&[kind][..], &sized(3, body)].concat())].concat()
        };
        let list = sized(2, &[&[0][..], &sized(2, name.as_bytes())].concat());
        let extensions = if name.is_empty() { Vec::new() } else { [&[0, 0][..], &sized(2, &list)].concat() };
        let hello = [&[3, 3][..], &[7; 32], b"\0\0\x02\xc0\x2f\x01\0", &sized(2, &extensions)].concat();
        let mut talk = checked();
        talk.metadata(50001, "10.0.0.2", &[]);
        talk.send(50000, true, &record(1, &hello));
        talk.send(50000, false, &record(2, &[&[3, 3][..], &[7; 32], b"\0\xc0\x2f\0"].concat()));
        talk.send(50000, false, &record(11, &sized(3, &sized(3, &certificate))));
        talk.send(50000, true, &[0x15, 3, 3, 0, 2, 2, alert]);
        talk.close(50000, true);
        let found = talk.findings().remove(0);
        (found.detail, found.action)
    }

    #[test]
    fn the_names_of_the_certificate_stand_beside_the_one_that_was_wanted() {
        const CERTIFICATE_UNKNOWN: u8 = 46;
        const UNKNOWN_CA: u8 = 48;
        let (detail, action) = rejected("b2.kafka.example", CERTIFICATE_UNKNOWN);
        let names = "b2.kafka.example, but the certificate is only for b1.kafka.example, *.internal.example, 10.0.0.9";
        assert!(detail.contains(names) && action.starts_with("Connect by a name"), "{detail} {action}");

        let (detail, action) = rejected("b2.internal.example", CERTIFICATE_UNKNOWN);
        assert!(
            detail.contains("and the certificate is for") && action.starts_with("The name fits"),
            "{detail}"
        );
        assert!(rejected("b2.kafka.example", UNKNOWN_CA).1.starts_with("The client does not trust"));
        assert!(
            rejected("", CERTIFICATE_UNKNOWN)
                .0
                .contains("advertised as 10.0.0.2, but the certificate is only")
        );
    }
}

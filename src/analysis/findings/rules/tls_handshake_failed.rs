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
            "Either side aborts a TLS handshake with a fatal alert. No key log is needed.",
            "A client gets an expired certificate, and closes its connections without sending any data. TLS 1.3 \
             needs a key log for this.",
        ],
        severity: "Error. Warning if the failures stop and a handshake succeeds within 10 s.",
    },
    why: "The connection cannot carry any requests.",
    action: "Check the log of the side that sent the alert. Check each certificate's issuer, host names \
             and expiry date.",
    reference: "RFC 8446, section 6.2",
    explains: &[(Link::Route, &[Id::ReconnectLoop, Id::ConnectionChurn, Id::NoResponse, Id::TlsRefused])],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::EXCHANGE,
};

/// Clients try again within this time. A later success can be that of another process.
const BACKOFF: Duration = Duration::from_secs(10);
/// The number of connections that a client can abandon for each one that it uses.
const SPARE_CONNECTIONS: u64 = 2;

pub(super) fn report(report: &mut Report<'_>) {
    let Report { cohorts, cluster, .. } = *report;
    let has_failed = |traits: &Traits| {
        matches!(traits.fate, Fate::HandshakeFailed { .. } | Fate::ClosedAtExpiredCertificate)
    };
    let succeeded = cohorts.gather(|traits| {
        (traits.identity.has_tls == Some(true) && !has_failed(traits)).then_some(traits.route)
    });
    let succeeded: foldhash::HashMap<_, _> =
        succeeded.into_iter().map(|found| (found.key, found.cohorts)).collect();
    let failed = cohorts.gather(|traits| match traits.fate {
        Fate::HandshakeFailed { by, alert } => Some((traits.route, by, alert)),
        Fate::ClosedAtExpiredCertificate => Some((traits.route, Side::Client, None)),
        _ => None,
    });
    for found in failed {
        let (route, by, alert) = found.key;
        let evidence = &found.evidence;
        let side = by.word();
        let by_client = by == Side::Client;
        let expiry = found.cohorts.iter().find_map(|(_, cohort)| cohort.expiry);
        let name = alert.map_or("an encrypted alert".to_owned(), |name| format!("the alert {name}"));
        let successes = succeeded.get(&route).map_or(&[][..], Vec::as_slice);
        let has_alert =
            found.cohorts.iter().any(|(traits, _)| traits.fate != Fate::ClosedAtExpiredCertificate);
        // A client that accepts the certificate also drops a spare connection now and then.
        let accepted = successes.iter().filter(|(_, cohort)| cohort.expiry == expiry);
        if !has_alert
            && evidence.count
                <= SPARE_CONNECTIONS * accepted.map(|(_, cohort)| cohort.evidence.count).sum::<u64>()
        {
            continue;
        }
        let symptom = if has_alert {
            format!("The {side} aborted the TLS handshake with {name}.")
        } else {
            let connections = counted(evidence.count, "connection");
            format!(
                "The client closed {connections} after it got the certificate, without sending a request."
            )
        };
        let finding = report.add(&KIND, route, evidence, symptom).contrasted();
        let expired = expiry.filter(|expiry| Some(*expiry) < evidence.last());
        let expired = expired
            .and_then(|time| jiff::Timestamp::from_second(time.as_secs()).ok())
            .map(|time| time.to_string());
        if let Some(time) = &expired {
            finding.and(format!("The broker's certificate expired at {time}."));
        }
        let reason = if by_client && expired.is_some() { Some("certificate_expired") } else { alert };
        let has_other_cause =
            expired.is_some() || matches!(alert, Some("unknown_ca" | "certificate_expired"));
        let names = if by_client { BrokerCertificate::of(&found.cohorts, cluster) } else { None };
        // With a key log, the handshake shows which certificate the broker rejects.
        let subject = found.cohorts[0].0.identity.subject();
        let issuer = found.cohorts[0]
            .1
            .client_issuer
            .as_deref()
            .map_or(String::new(), |name| format!(", issued by {name}"));
        let from_certificate = if let Some(names) = &names {
            names.describe(finding, expired.is_some());
            if reason == Some("certificate_expired") {
                None
            } else {
                Some(names.advice(alert == Some("unknown_ca")))
            }
        } else if !by_client && found.all(|identity| identity.certificate == Some(ClientCertificate::Missing))
        {
            finding.and("The broker requested a client certificate, but the client sent none.");
            Some((
                "The client has no certificate, or withholds it because the broker does not list its CA as \
                 trusted."
                    .to_owned(),
                "Set ssl.keystore.location on the client. If that is already set, check that the broker \
                 trusts the certificate's CA.",
            ))
        } else if let Some(subject) = subject
            && !by_client
            && found.all(|identity| matches!(identity.certificate, Some(ClientCertificate::Expired(_))))
        {
            finding.and(format!("The client presented the expired certificate {subject}{issuer}."));
            Some((
                "The broker rejects the expired client certificate.".to_owned(),
                "Renew the client certificate. If it is already renewed, restart the client to load it.",
            ))
        } else if let Some(subject) = subject
            && !by_client
        {
            finding.and(format!("The client presented the certificate {subject}{issuer}."));
            Some((
                "The broker rejects the client certificate.".to_owned(),
                "Check that the issuer of the client certificate is in the broker's ssl.truststore.location, and \
                 that its key usage allows clientAuth.",
            ))
        } else {
            None
        };
        if let Some((cause, remedy)) = from_certificate {
            finding.because(cause, remedy);
        } else if let Some((cause, remedy)) = advice(by_client, reason) {
            finding.because(cause, remedy);
        }
        if let Some(names) = &names {
            names.extend_action(&mut finding.action, has_other_cause);
        }
        // Without a name, a router refuses the handshake or presents its default certificate.
        let name_matters = match alert {
            Some("protocol_version" | "insufficient_security" | "certificate_expired" | "unknown_ca") => {
                false
            }
            Some("unrecognized_name" | "handshake_failure" | "internal_error" | "access_denied") => true,
            _ => {
                by_client
                    && expired.is_none()
                    && names.as_ref().is_none_or(|names| names.wanted.is_covered != Some(true))
            }
        };
        if name_matters && subject.is_none() && found.lacks_server_name() {
            finding.and("The ClientHello had no server name (SNI).").action +=
                super::tls_refused::SERVER_NAME;
        }
        // With successes between the failures, the host has several clients, and one of them still fails.
        let success =
            successes.iter().filter_map(|(_, cohort)| cohort.answered.next(evidence.first()?)).min();
        if elapsed(evidence.last(), success).is_some_and(|pause| pause > Duration::ZERO && pause <= BACKOFF) {
            finding
                .and("A later handshake from this host succeeded.")
                .rate(Warning, true)
                .lasts_until(success);
        } else {
            finding.configured();
        }
        finding.fact("sender", side).known("alert", alert).known("certificateExpired", expired);
    }
}

const TRUST_CA: &str = "If you trust the CA, add it to ssl.truststore.location. Make sure that the broker sends the \
                        full certificate chain.";
const NAME_REMEDY: &str = "Use a host name from the certificate in bootstrap.servers and advertised.listeners, or \
                           reissue the certificate with the missing subject alternative name (SAN).";

/// The certificate of a broker, beside the name that a client wanted.
struct BrokerCertificate {
    certified: Vec<String>,
    issuer: String,
    /// The start of its validity, if a client rejected it before that.
    valid_from: Option<jiff::Timestamp>,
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

impl BrokerCertificate {
    /// Prefers connections whose name the certificate lacks.
    fn of(cohorts: &[(&Traits, &Cohort)], cluster: &Cluster) -> Option<BrokerCertificate> {
        let all = cohorts.iter().filter_map(|(traits, cohort)| {
            let certificate = traits.certificate.as_deref()?;
            let names = &certificate.names;
            let broker = traits.route.1;
            let sent = traits.identity.server_name.clone().filter(|name| !name.is_empty());
            let (source, host) = match (sent, advertised_host(broker, cluster)) {
                (Some(name), _) => (NameSource::Hello, name),
                (None, Some(host)) => (NameSource::Metadata, host),
                (None, None) => (NameSource::Address, broker.address.to_string()),
            };
            let wanted = WantedName { is_covered: names.covers(&host), source, host };
            let is_early = cohort
                .evidence
                .last()
                .and_then(Time::dated)
                .is_some_and(|time| time.as_secs() < certificate.not_before.as_second());
            Some(BrokerCertificate {
                certified: names.iter().map(str::to_owned).collect(),
                issuer: short(&certificate.issuer),
                valid_from: is_early.then_some(certificate.not_before),
                wanted,
            })
        });
        all.min_by_key(|names| names.wanted.is_covered != Some(false))
    }

    /// Adds the names, the issuer and the validity to the evidence.
    fn describe(&self, finding: &mut Finding, is_expired: bool) {
        finding.fact("certificateNames", self.certified.clone());
        let WantedName { host, source, is_covered } = &self.wanted;
        finding.fact("hostName", short(host));
        let wish = match source {
            NameSource::Hello => "The client requested server name",
            NameSource::Metadata => "The broker is advertised as",
            NameSource::Address => "The client connected to",
        };
        finding.and(format!("{wish} {}.", short(host)));
        if self.certified.is_empty() {
            finding.and("The broker's certificate lists no host names.");
        } else {
            let only = if *is_covered == Some(false) { " only" } else { "" };
            finding.and(format!("The broker's certificate covers{only} {}.", listed(&self.certified)));
        }
        let validity = match self.valid_from {
            Some(start) => format!(", and is not valid before {start}"),
            None if is_expired => String::new(),
            None => ", and was within its validity period".to_owned(),
        };
        finding
            .and(format!("The certificate was issued by {}{validity}.", self.issuer))
            .fact("certificateIssuer", &*self.issuer);
    }

    /// The likely cause and its remedy, if the certificate has not expired. `is_untrusted` is whether the alert says
    /// that the CA is unknown.
    fn advice(&self, is_untrusted: bool) -> (String, &'static str) {
        let issuer = &self.issuer;
        match (self.wanted.is_covered, self.wanted.source) {
            _ if is_untrusted => {
                (format!("The client does not trust the CA of the broker's certificate, {issuer}."), TRUST_CA)
            }
            (Some(false), NameSource::Hello | NameSource::Metadata) => {
                ("Host name verification fails on the client.".to_owned(), NAME_REMEDY)
            }
            _ if self.valid_from.is_some() => (
                "The broker's certificate is not valid yet.".to_owned(),
                "Check the clocks of the client and the CA, or use a certificate that is already valid.",
            ),
            (Some(true), NameSource::Hello) => (
                format!("The host name matches, so the client probably does not trust the issuer, {issuer}."),
                "Check that the CA is in ssl.truststore.location and that the broker sends the full \
                 chain. The client log has the exact reason.",
            ),
            // A client without a server name can have used another one, from its bootstrap servers.
            (Some(true), _) => (
                format!(
                    "The certificate covers this address, so the client probably does not trust the issuer, {issuer}."
                ),
                "Check that the CA is in ssl.truststore.location and that the broker sends the full chain. If \
                 the client connects by another host name, the certificate must cover that too.",
            ),
            _ => (
                format!("The client does not trust the issuer, {issuer}, or expects another host name."),
                "Find the reason in the client log. Check that the certificate covers the host name, and that \
                 its CA is in ssl.truststore.location.",
            ),
        }
    }

    /// Extends the action if the certificate lacks the name.
    fn extend_action(&self, action: &mut String, has_other_cause: bool) {
        if self.wanted.is_covered != Some(false) {
            return;
        }
        if self.wanted.source == NameSource::Address {
            *action += " If the client connects by IP address, the certificate must also cover that address.";
        } else if has_other_cause {
            *action += " Fix the host name mismatch too. ";
            *action += NAME_REMEDY;
        } else {
            *action += " If the handshake still fails, check the client log.";
        }
    }
}

/// The host by which a broker is advertised at an endpoint.
fn advertised_host(endpoint: Endpoint, cluster: &Cluster) -> Option<String> {
    let addresses = cluster.addresses_of(cluster.node_key_at(endpoint)?);
    Some(addresses.iter().find(|known| known.node.port == endpoint.port)?.node.host.clone())
}

/// The likely cause that an alert suggests, and its remedy.
fn advice(by_client: bool, alert: Option<&str>) -> Option<(&'static str, &'static str)> {
    Some(match (by_client, alert) {
        (true, Some("certificate_expired")) => (
            "The broker's certificate has expired, according to the client's clock.",
            "Renew the broker's certificate, or correct the client's clock if it is wrong.",
        ),
        (true, Some("unknown_ca")) => {
            ("The client does not trust the CA of the broker's certificate.", TRUST_CA)
        }
        (_, Some("protocol_version" | "insufficient_security")) => (
            "The client and the broker have no TLS version or cipher suite in common.",
            "Compare the client's TLS versions with the broker's ssl.enabled.protocols. Upgrade the older \
             side, because versions before TLS 1.2 are insecure.",
        ),
        (false, Some("unrecognized_name")) => (
            "The broker, or a proxy in front of it, expects a different server name.",
            "Check that the broker or proxy serves the host names in bootstrap.servers and \
             advertised.listeners.",
        ),
        (true, _) => (
            "The client rejects the broker's certificate because of an untrusted CA, a host name mismatch \
             or expiry.",
            "Find the reason in the client log. Check that the certificate is current, that it covers the \
             host name, and that its CA is in ssl.truststore.location.",
        ),
        (false, Some("handshake_failure")) => (
            "The two sides have no cipher suite in common, or the broker requires a client certificate.",
            "Find the reason in the broker log. Check ssl.cipher.suites and the broker's ssl.client.auth.",
        ),
        (false, None) => (
            "The alert cannot be read. The usual reason is that the broker requires mutual TLS \
             (ssl.client.auth) and did not get a trusted client certificate.",
            "Find the reason in the broker log. Check ssl.keystore.location on the client.",
        ),
        (
            false,
            Some(
                "bad_certificate"
                | "certificate_required"
                | "certificate_unknown"
                | "certificate_expired"
                | "unknown_ca",
            ),
        ) => (
            "The broker requires mutual TLS (ssl.client.auth) and did not get a valid, trusted client \
             certificate.",
            "Check ssl.keystore.location on the client.",
        ),
        _ => return None,
    })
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
            "broker aborted the TLS handshake with the alert protocol_version",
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

    /// A client asks for a name in TLS 1.2, and gets the certificate.
    fn certify(talk: &mut Talk, port: u16, name: &str) {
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
        talk.send(port, true, &record(1, &hello));
        talk.send(port, false, &record(2, &[&[3, 3][..], &[7; 32], b"\0\xc0\x2f\0"].concat()));
        talk.send(port, false, &record(11, &sized(3, &sized(3, &certificate))));
    }

    #[test]
    fn closing_each_connection_at_an_expired_certificate_needs_no_alert() {
        let talk = |years: i64, used: u16, is_by_client: bool| {
            let mut talk = checked();
            talk.wait(years * 365 * 86_400_000);
            talk.repeat(3, 2000, |talk, round| {
                certify(talk, 50000 + round, "b1.kafka.example");
                if round < used {
                    talk.send_encrypted(50000 + round, true);
                }
                talk.close(50000 + round, is_by_client);
            })
        };
        talk(150, 0, true).assert_cause("tls-handshake-failed", Error, "certificate has expired");
        for harmless in [talk(0, 0, true), talk(150, 1, true), talk(150, 0, false)] {
            assert_eq!(harmless.found(), []);
        }
    }

    /// The detail and the action if a client answers the certificate with an alert.
    fn rejected(name: &str, alert: u8) -> (String, String) {
        rejected_after(5, name, alert)
    }

    fn rejected_after(years: i64, name: &str, alert: u8) -> (String, String) {
        let mut talk = checked();
        talk.wait(years * 365 * 86_400_000);
        talk.metadata(50001, "10.0.0.2", &[]);
        certify(&mut talk, 50000, name);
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
        let names = "b2.kafka.example. The broker's certificate covers only b1.kafka.example, \
                     *.internal.example, 10.0.0.9";
        assert!(detail.contains(names) && action.starts_with("Use a host name"), "{detail} {action}");

        let (detail, action) = rejected("b2.internal.example", CERTIFICATE_UNKNOWN);
        assert!(
            detail.contains("certificate covers b1.kafka.example") && action.starts_with("Check that the CA"),
            "{detail}"
        );
        assert!(rejected("b2.kafka.example", UNKNOWN_CA).1.starts_with("If you trust the CA"));
        assert!(
            rejected("", CERTIFICATE_UNKNOWN)
                .0
                .contains("advertised as 10.0.0.2. The broker's certificate covers only")
        );
    }

    #[test]
    fn only_causes_that_the_certificate_allows_are_offered() {
        const BAD_CERTIFICATE: u8 = 42;
        let detail = |years| rejected_after(years, "b1.kafka.example", BAD_CERTIFICATE).0;
        let current = detail(5);
        assert!(
            current.contains("does not trust the issuer, CN=") && !current.contains("expir"),
            "{current}"
        );
        assert!(detail(0).contains("not valid yet") && detail(150).contains("has expired"));
    }
}

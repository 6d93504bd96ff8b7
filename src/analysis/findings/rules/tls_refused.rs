//! TLS connection not accepted.

use super::prelude::*;
use crate::analysis::findings::views::admissions::ConnectionLimit;

pub(super) static KIND: Kind = Kind {
    id: "tls-refused",
    severity: Error,
    title: "TLS handshake gets no response",
    when: when! {
        any_of: [
            "A client starts a TLS handshake, and its ClientHello gets no response.",
        ],
        severity: "Error if the port never answers a handshake. Warning if the port answers some handshakes, but \
                   those without a server name (SNI) keep failing for 3 s, or the host seems to be at a connection \
                   limit. Otherwise info.",
    },
    why: "The client cannot send requests until the handshake completes.",
    action: "Check that this listener uses TLS: compare security.protocol on the client with the broker's \
             listener.security.protocol.map.",
    reference: "Kafka documentation, listener.security.protocol.map",
    explains: &[(Link::Route, &[Id::ReconnectLoop, Id::ConnectionChurn])],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::EXCHANGE,
};

static AT_LIMIT: Kind = KIND.titled(ConnectionLimit::TITLE);

/// The advice if a ClientHello that failed had no server name.
pub(super) const SERVER_NAME: &str = " If a proxy routes by server name, connect by host name instead of \
                                      IP address, and enable SNI in the client.";

/// Hellos that fail for this long, at a listener that is up, are refused on purpose.
const LASTING: Duration = Duration::from_secs(3);

/// What the other connections show about a listener.
#[derive(Clone, Copy)]
enum Cause {
    Plaintext,
    Limit(ConnectionLimit),
    /// It completes other handshakes.
    Selective,
    Unknown,
}

pub(super) fn report(report: &mut Report<'_>) {
    let unanswered = report
        .cohorts
        .gather(|traits| matches!(traits.fate, Fate::HelloUnanswered { .. }).then_some(traits.route));
    for found in unanswered {
        let route = found.key;
        let evidence = &found.evidence;
        let has_ended =
            found.cohorts.iter().any(|(traits, _)| traits.fate == Fate::HelloUnanswered { has_ended: true });
        let is_plaintext = report.availability.at(route.1).is_some_and(|uptime| uptime.is_plaintext);
        // A listener that completes other handshakes does use TLS. It was stopped, or the capture was.
        let has_tls = report.availability.has_answered(route.1) && !is_plaintext;
        if has_tls && !has_ended {
            continue;
        }
        let is_shut_out = evidence.count > 1
            && report.availability.at(route.1).is_some_and(|uptime| uptime.failed_connects.is_empty())
            && found.lacks_server_name()
            && evidence.duration() >= LASTING;
        let cause = match report.cohorts.admissions.limit(route, true, evidence) {
            _ if is_plaintext => Cause::Plaintext,
            Some(limit) => Cause::Limit(limit),
            None if has_tls => Cause::Selective,
            None => Cause::Unknown,
        };
        let kind = if matches!(cause, Cause::Limit(_)) { &AT_LIMIT } else { &KIND };
        let connections = counted(evidence.count, "connection");
        let detail = format!("The TLS ClientHello got no response on {connections}.");
        let finding = report
            .add(kind, route, evidence, detail)
            .contrasted()
            .in_brief(format!("TLS handshake unanswered on {connections}"));
        match cause {
            Cause::Plaintext => finding.configured().and("The same port answered plaintext Kafka requests.").because(
                "The client is configured for TLS, but the listener is plaintext.",
                "Connect to a listener that uses SSL in listener.security.protocol.map. Or turn off TLS in \
                 security.protocol, which sends records and passwords unencrypted.",
            ),
            Cause::Limit(limit) => limit.explain(finding).rate(Warning, true),
            // The silence can have a cause that begins during the capture.
            Cause::Selective => finding
                .and("The same port answered other TLS handshakes.")
                .advise(super::no_response::KIND.action)
                .rate(if is_shut_out { Warning } else { Info }, true),
            Cause::Unknown => finding.configured(),
        };
        if found.lacks_server_name() && !matches!(cause, Cause::Plaintext) {
            finding.and("The ClientHello had no server name (SNI).").action += SERVER_NAME;
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    /// A ClientHello with an extension of a type, which has a name in it.
    fn hello(extension: u8) -> Vec<u8> {
        let start = b"\x16\x03\x01\0\x39\x01\0\0\x35\x03\x03";
        let extensions = [0, 10, 0, extension, 0, 6, 0, 4, 0, 0, 1, b'k'];
        [&start[..], &[7; 32], b"\0\0\x02\xc0\x2f\x01\0", &extensions].concat()
    }

    #[test]
    fn only_one_side_uses_tls() {
        let found = |talk: Talk| {
            talk.findings()
                .iter()
                .map(|found| format!("{}: {}", found.kind.id, found.subject))
                .collect::<Vec<_>>()
        };
        let mut talk = checked();
        talk.send(50000, true, &hello(0));
        assert_eq!(found(talk), ["tls-refused: connections from 10.0.0.1 to 10.0.0.2:9092"]);
        let answer = |bytes: &[u8]| {
            let mut talk = checked();
            talk.request(50000, "ApiVersions", 3, &[]);
            talk.send(50000, false, bytes);
            talk
        };
        let alert = answer(b"\x15\x03\x03\0\x02\x02\x46");
        assert_eq!(found(alert), ["tls-expected: connections from 10.0.0.1 to 10.0.0.2:9092"]);
        let page = answer(b"HTTP/1.1 400 Bad Request\r\n\r\n");
        assert_eq!(found(page), ["other-protocol: connections from 10.0.0.1 to 10.0.0.2:9092"]);
    }

    #[test]
    fn a_missing_server_name_is_a_possible_cause() {
        let is_named = |extension: u8| {
            let mut talk = checked();
            talk.send(50000, true, &hello(extension));
            talk.close(50000, false);
            talk.findings()[0].action.contains("SNI")
        };
        // The extensions server_name and padding.
        assert_eq!([0, 21].map(is_named), [false, true]);
    }

    #[test]
    fn a_limit_leaves_older_connections_alone() {
        let is_limit = |is_served: bool| {
            let mut talk = checked();
            talk.join_midway(50000);
            let talk = talk.repeat(6, 1000, |talk, round| {
                if is_served || round == 0 {
                    talk.send_encrypted(50000, true);
                    talk.send_encrypted(50000, false);
                }
                talk.wait(10);
                talk.send(51000 + round, true, &hello(0));
                talk.reset(51000 + round, false);
            });
            talk.findings().iter().any(|found| found.kind.title.contains("connection limit"))
        };
        assert_eq!([true, false].map(is_limit), [true, false]);
    }
}

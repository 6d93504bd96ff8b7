//! TLS connection not accepted.

use super::prelude::*;

pub(super) static KIND: Kind = Kind {
    id: "tls-refused",
    severity: Error,
    title: "TLS connection not accepted",
    when: "A ClientHello has no answer. If the port answers other handshakes it is info, or a warning if \
           those without a server name keep failing for 3 s.",
    why: "The client begins with TLS, and the broker does not answer. The port may expect Kafka without \
          TLS.",
    action: "Compare security.protocol of the client with listener.security.protocol.map of the broker.",
    reference: "Kafka documentation, listener.security.protocol.map",
    explains: &[(Link::Route, &["reconnect-loop", "connection-churn"])],
};

/// The advice if a ClientHello that failed had no server name.
pub(super) const SERVER_NAME: &str = " If a router selects the broker by its name, connect by that name instead of \
                                      an IP address, and let the client send it (SNI).";

/// Hellos that fail for this long, at a listener that is up, are refused on purpose.
const LASTING: i64 = 3 * SECOND;

pub(super) struct State {
    found: Rows<Route, Hellos>,
    /// The connection of the last hello. Its end is reported next.
    last: Option<u64>,
}

#[derive(Default)]
struct Hellos {
    evidence: Evidence,
    /// Whether any of their connections ended before the capture did.
    has_ended: bool,
    without_name: u64,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State { found: Rows::new(budget), last: None }
    }

    fn note(&mut self, note: &CaptureNote) {
        if let CaptureNote::HelloUnanswered { connection, from, to, ended } = note {
            self.last = Some(*connection);
            self.found.update((from.address, *to), |hellos| {
                hellos.evidence.add_time(None);
                hellos.has_ended |= ended.is_some();
            });
        }
    }

    fn closed(&mut self, closed: &Closed<'_>, _: &Cluster) {
        let connection = closed.connection;
        if self.last == Some(connection.number)
            && let Some(hellos) = self.found.get_mut(route(closed))
        {
            hellos.evidence.extend_to(connection.first.time);
            hellos.without_name += u64::from(connection.has_server_name == Some(false));
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    for (route, Hellos { evidence, has_ended, without_name }) in state.found.iter() {
        let is_plaintext = report.availability.at(route.1).is_some_and(|history| history.is_plaintext);
        // A listener that completes other handshakes does use TLS. It was stopped, or the capture was.
        let has_tls = report.availability.has_answered(route.1) && !is_plaintext;
        if has_tls && !has_ended {
            continue;
        }
        let is_shut_out = evidence.count > 1
            && report.availability.at(route.1).is_some_and(|history| history.outages.is_empty())
            && *without_name == evidence.count
            && evidence.duration() >= LASTING;
        let finding = report.add(&KIND, route, evidence, "ClientHello without a response").configured();
        if is_plaintext {
            finding.and("the port answers Kafka without TLS").advise(
                "Connect to a listener that has SSL in listener.security.protocol.map. This one needs a \
                 security.protocol without TLS, which sends records and passwords unencrypted.",
            );
            continue;
        }
        if has_tls {
            finding.and("other handshakes are answered").advise(super::no_response::KIND.action);
            finding.rate(Info, true).rate(Warning, is_shut_out);
        }
        if *without_name == evidence.count {
            finding.and("it has no server name (SNI)").action += SERVER_NAME;
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;
    use crate::capture::Sink;
    use crate::capture::{CaptureNote, Endpoint, ForeignResponse};

    #[test]
    fn only_one_side_uses_tls() {
        let [client, broker] =
            [(1, 50000), (2, 9092)].map(|(host, port)| Endpoint { address: [10, 0, 0, host].into(), port });
        let found = |note: CaptureNote| {
            let mut check = checked().output;
            check.see_note(&note);
            let findings = check.findings().list;
            findings.iter().map(|found| format!("{}: {}", found.kind.id, found.subject)).collect::<Vec<_>>()
        };
        let hello = CaptureNote::HelloUnanswered { connection: 1, from: client, to: broker, ended: None };
        assert_eq!(found(hello), ["tls-refused: connections from 10.0.0.1 to 10.0.0.2:9092"]);
        let answer = |bytes: &[u8]| CaptureNote::ForeignResponse {
            connection: 1,
            from: broker,
            to: client,
            response: ForeignResponse::read(bytes).unwrap(),
            packet: 7,
        };
        let alert = answer(b"\x15\x03\x03\0\x02\x02\x46");
        assert_eq!(found(alert), ["tls-expected: connections from 10.0.0.1 to 10.0.0.2:9092"]);
        assert_eq!(found(answer(b"HTTP/1.1 400 Bad Request\r\n\r\n")), [""; 0]);
    }

    #[test]
    fn a_missing_server_name_is_a_possible_cause() {
        let is_named = |extension: u8| {
            let mut talk = checked();
            let start = b"\x16\x03\x01\0\x39\x01\0\0\x35\x03\x03";
            let extensions = [0, 10, 0, extension, 0, 6, 0, 4, 0, 0, 1, b'k'];
            talk.send(50000, true, &[&start[..], &[7; 32], b"\0\0\x02\xc0\x2f\x01\0", &extensions].concat());
            talk.close(50000, false);
            talk.findings()[0].action.contains("SNI")
        };
        // The extensions server_name and padding.
        assert_eq!([0, 21].map(is_named), [false, true]);
    }
}

//! Something other than a broker answers.

use super::prelude::*;
use crate::analysis::events::ForeignAnswer;

pub(super) static KIND: Kind = Kind {
    id: "other-protocol",
    severity: Error,
    title: "Server is not a Kafka broker",
    when: when! {
        any_of: [
            "A Kafka request is answered in another protocol, such as HTTP. For TLS alerts, see \
             tls-expected.",
        ],
        severity: "Always an error.",
    },
    why: "Clients misread the first bytes as a huge response size, and fail or run out of memory.",
    action: "Compare the port in bootstrap.servers and advertised.listeners with the broker's listeners.",
    reference: "Kafka documentation, listeners",
    explains: &[(Link::Route, &[Id::ReconnectLoop, Id::ConnectionChurn, Id::RequestTimeout])],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::tables(&[TableKind::Connection]),
};

pub(super) fn report(report: &mut Report<'_>) {
    let answers = report.cohorts.gather(|traits| match traits.fate {
        Fate::Foreign(ForeignAnswer::Other(protocol)) => Some((traits.route, protocol)),
        _ => None,
    });
    for found in answers {
        let (route, protocol) = found.key;
        let finding = report
            .add(&KIND, route, &found.evidence, format!("A Kafka request was answered with {protocol}."))
            .involves(found.clients().map(Key::Client))
            .standing()
            .fact("protocol", protocol);
        if found.all(|identity| identity.has_tls == Some(true)) {
            finding.and("The same server had completed the TLS handshake.").advise(
                "If the server is an ingress or a load balancer, configure TLS passthrough or \
                         plain TCP forwarding. Otherwise, correct the address in bootstrap.servers or \
                         advertised.listeners.",
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn a_web_server_answers() {
        let mut talk = checked();
        talk.request(50000, "ApiVersions", 3, &[]);
        talk.send(50000, false, b"HTTP/1.1 400 Bad Request\r\n\r\n");
        talk.assert_cause("other-protocol", Error, "answered with HTTP");
        assert_eq!(checked().repeat(1, 0, |talk, _| talk.ping(50000)).found(), []);
    }
}

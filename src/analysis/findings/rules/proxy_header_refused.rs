//! Broker does not accept the PROXY protocol.

use super::prelude::*;

pub(super) static KIND: Kind = Kind {
    id: "proxy-header-refused",
    severity: Error,
    title: "Broker does not accept the PROXY protocol",
    when: when! {
        any_of: [
            "A host's connections start with a PROXY header, and the broker closes them without responding.",
        ],
        severity: "Always an error.",
    },
    why: "Kafka mistakes the header for an oversized request and closes the connection.",
    action: "Turn off the PROXY protocol in the load balancer, such as send-proxy in HAProxy.",
    reference: "HAProxy documentation, the PROXY protocol",
    explains: &[(
        Link::Route,
        &[Id::NoResponse, Id::ReconnectLoop, Id::ConnectionChurn, Id::TlsRefused, Id::SaslExpected],
    )],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::EXCHANGE,
};

pub(super) fn report(report: &mut Report<'_>) {
    for found in report.cohorts.gather(|traits| traits.identity.has_proxy_header.then_some(traits.route)) {
        let mut refused = Evidence::default();
        found.cohorts.iter().for_each(|(_, cohort)| refused.merge(&cohort.dropped));
        if refused.count > 0 && !found.cohorts.iter().any(|(_, cohort)| cohort.has_answer) {
            let detail = format!(
                "The broker side closed {} that started with a PROXY header, without responding.",
                counted(refused.count, "connection")
            );
            report
                .add(&KIND, found.key, &refused, detail)
                .infer("A load balancer uses the PROXY protocol, which Kafka does not support.")
                .contrasted()
                .configured();
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn a_header_matters_if_it_is_refused() {
        let talk = |is_answered: bool| {
            checked().repeat(2, 100, |talk, number| {
                talk.send(50000 + number, true, b"PROXY TCP4 192.0.2.7 10.0.0.2 41000 9092\r\n");
                if is_answered {
                    talk.ping(50000 + number);
                }
                talk.close(50000 + number, false);
            })
        };
        talk(false).assert_cause("proxy-header-refused", Error, "PROXY");
        assert_eq!(talk(true).found(), []);
    }
}

//! Broker expects TLS.

use super::prelude::*;
use crate::analysis::events::ForeignAnswer;

pub(super) static KIND: Kind = Kind {
    id: "tls-expected",
    severity: Error,
    title: "Broker expects TLS",
    when: when! {
        any_of: [
            "A broker answers a plaintext request with a TLS alert.",
        ],
        severity: "Always an error.",
    },
    why: "A TLS listener does not serve plaintext clients.",
    action: "Set security.protocol=SSL, or SASL_SSL if the listener also requires SASL.",
    reference: "Kafka documentation, security.protocol",
    explains: &[(Link::Route, &[Id::ReconnectLoop, Id::ConnectionChurn, Id::RequestTimeout])],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::EXCHANGE,
};

pub(super) fn report(report: &mut Report<'_>) {
    let alert = Fate::Foreign(ForeignAnswer::TlsAlert);
    for found in report.cohorts.gather(|traits| (traits.fate == alert).then_some(traits.route)) {
        let requests = counted(found.evidence.count, "plaintext request");
        report
            .add(
                &KIND,
                found.key,
                &found.evidence,
                format!("The broker answered {requests} with a TLS alert."),
            )
            .infer("The listener requires TLS, and the client is not configured for it.")
            .involves(found.clients().map(Key::Client))
            .contrasted()
            .standing();
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn answers_of_another_protocol_are_not_missing_responses() {
        let found = |answer: &[u8]| {
            let mut talk = checked();
            talk.request(50000, "ApiVersions", 3, &[]);
            if !answer.is_empty() {
                talk.send(50000, false, answer);
            }
            talk.reset(50000, false);
            talk.found()
        };
        assert_eq!(found(b"\x15\x03\x03\0\x02\x02\x46"), [("tls-expected", 1)]);
        assert_eq!(found(b""), [("no-response", 1)]);
    }

    #[test]
    fn the_setting_is_that_of_the_library() {
        let mut talk = checked();
        talk.client_id = "sarama";
        talk.request(50000, "ApiVersions", 3, &[]);
        talk.send(50000, false, b"\x15\x03\x03\0\x02\x02\x46");
        talk.reset(50000, false);
        assert!(talk.findings()[0].action.contains("Net.TLS.Enable"));
    }
}

//! Broker expects TLS.

use super::prelude::*;
use crate::capture::ForeignResponse;

pub(super) static KIND: Kind = Kind {
    id: "tls-expected",
    severity: Error,
    title: "Broker expects TLS",
    when: "A broker answers a request in plain text with a TLS alert.",
    why: "The client sends requests without TLS. The broker answers with an alert and closes the \
          connection.",
    action: "Set security.protocol=SSL, or SASL_SSL if the listener also needs a login.",
    reference: "Kafka documentation, security.protocol",
    explains: &[(Link::Route, &["reconnect-loop", "connection-churn", "request-timeout"])],
};

pub(super) struct State(Rows<Route, Evidence>);

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(Rows::new(budget))
    }

    fn note(&mut self, note: &CaptureNote) {
        if let CaptureNote::ForeignResponse { from, to, response: ForeignResponse::Alert(_), .. } = note {
            self.0.update((to.address, *from), |evidence| evidence.add_time(None));
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    for (route, evidence) in state.0.iter() {
        report.add(&KIND, route, evidence, "TLS alert to a request");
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
}

//! Broker probably expects SASL.

use super::prelude::*;

pub(super) static KIND: Kind = Kind {
    id: "sasl-expected",
    severity: Error,
    title: "Broker probably expects SASL",
    when: when! {
        any_of: [
            "A client skips the SASL handshake, and the broker disconnects at the first request after \
             ApiVersions. This happens at least twice, and more often than a disconnect before that request. No \
             connection works without SASL.",
        ],
        severity: "Always an error.",
    },
    why: "A SASL listener disconnects clients that do not authenticate.",
    action: "Set security.protocol=SASL_SSL, then sasl.mechanism and the credentials. If the listener lacks \
             TLS, use SASL_PLAINTEXT, which leaves credentials unencrypted.",
    reference: "KIP-43",
    explains: &[(Link::Route, &[Id::NoResponse, Id::ReconnectLoop, Id::ConnectionChurn])],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("request_api_key").with(&[Pair]).examples(3),
};

/// The number of connections. A single one can have met a broker that was stopping.
const CLOSED: u64 = 2;

pub(super) fn report(report: &mut Report<'_>) {
    let cohorts = report.cohorts;
    let open = cohorts
        .iter()
        .filter(|(traits, cohort)| cohort.needs_no_login || matches!(traits.fate, Fate::Foreign(_)));
    let open: foldhash::HashSet<Endpoint> = open.map(|(traits, _)| traits.route.1).collect();
    // A SASL listener waits for the next request.
    let unprompted = cohorts.closed_after_versions();
    for found in
        cohorts.gather(|traits| matches!(traits.fate, Fate::ClosedBeforeLogin { .. }).then_some(traits.route))
    {
        let route = found.key;
        let evidence = &found.evidence;
        let first = found.cohorts[0].0;
        if let Fate::ClosedBeforeLogin { api } = first.fate
            && let Some(client) = first.client
            && evidence.count >= CLOSED
            && unprompted.get(&route.1).is_none_or(|count| *count < evidence.count)
            && !open.contains(&route.1)
            && !report.relays.is_cut_off(route.1, report.availability)
        {
            let api = report.catalogue.api_name(api);
            let name = report.cluster.client_name(client);
            let detail = format!("Client {name} sent {api} without a SaslHandshake.");
            let action = match report
                .availability
                .at(route.1)
                .filter(|uptime| uptime.answers.last().is_some())
            {
                Some(uptime) if uptime.is_plaintext => {
                    "Prefer a SASL_SSL listener if there is one. To use this listener, set \
                         security.protocol=SASL_PLAINTEXT. Then set sasl.mechanism and the credentials. A PLAIN \
                         password or a token is then sent unencrypted."
                }
                Some(uptime) if !uptime.may_be_plaintext => {
                    "Set security.protocol=SASL_SSL. Then set sasl.mechanism and the credentials."
                }
                _ => KIND.action,
            };
            report
                .add(&KIND, route, evidence, detail)
                .and(format!(
                    "The broker side closed {} without responding.",
                    counted(evidence.count, "such connection")
                ))
                .infer(
                    "The listener requires SASL, and the client is not configured for it. A broker also \
                     disconnects if it cannot parse a request, which the broker log would show.",
                )
                .involves(found.clients().map(Key::Client))
                .contrasted()
                .configured()
                .advise(action)
                .fact("clientId", name);
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn closed_at_the_first_request_that_needs_authentication() {
        let closed = || {
            checked().repeat(3, 500, |talk, number| {
                talk.ping(50000 + number);
                talk.request(50000 + number, "Metadata", 9, &[]);
                talk.close(50000 + number, false);
            })
        };
        closed().assert_cause("sasl-expected", Error, "Metadata without a SaslHandshake");
        assert_eq!(closed().repeat(1, 0, |talk, _| talk.produce(50100, 1, 0)).found(), [("no-response", 3)]);
    }

    #[test]
    fn most_connections_must_end_at_a_request() {
        let talk = |with_request: u16| {
            checked().repeat(8, 100, |talk, number| {
                talk.ping(50000 + number);
                if number < with_request {
                    talk.request(50000 + number, "Metadata", 9, &[]);
                }
                talk.close(50000 + number, false);
            })
        };
        talk(7).assert_cause("sasl-expected", Error, "closed 7 such connections");
        talk(3).assert_cause("no-response", Error, "closed 5 connections right after");
        assert_eq!(talk(3).found(), [("no-response", 3)]);
    }
}

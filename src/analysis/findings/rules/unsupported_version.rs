//! API version not supported by the broker.

use foldhash::HashSet;

use super::prelude::*;
use crate::analysis::Protocol;
use crate::analysis::api_versions::is_removed;

pub(super) static KIND: Kind = Kind {
    id: "unsupported-version",
    severity: Error,
    title: "API version not supported by the broker",
    when: when! {
        any_of: [
            "A request is rejected with UNSUPPORTED_VERSION. ApiVersions, GetTelemetrySubscriptions and \
             ConsumerGroupDescribe are exempt because clients fall back.",
            "ApiVersions gets that error three times over 15 s, with no later success.",
            "A broker never accepts ApiVersions, and rejects v0 or a version that it lists itself.",
        ],
        severity: "Error if the operation never succeeds. Info if it succeeds within 10 s. Otherwise a \
                   warning.",
    },
    why: "The client cannot use this version of the API.",
    action: "Upgrade the client or the broker. Let the client negotiate versions with ApiVersions.",
    reference: "KIP-35",
    explains: &[(Link::Client, &[Id::ConnectionChurn])],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::All(&[UNSUPPORTED_VERSION]),
    proof: Proof::fields("request_api_version,request_api_key").with(&[Pair]),
};

/// By client and broker, the rejections of ApiVersions that leave no version to try.
pub(super) struct State(Rows<(ClientKey, Endpoint), DeadEnd>);

#[derive(Default)]
struct DeadEnd {
    evidence: Evidence,
    version: i16,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(Rows::new(budget))
    }

    fn completed(&mut self, exchange: &Exchange, _: &Turn, _: &Cluster) {
        let Details::Versions(versions) = &exchange.details else { return };
        let is_listed = versions.offer.api_versions.is_some_and(|listed| listed.contains(exchange.version));
        if (exchange.version == 0 || is_listed)
            && exchange.errors.iter().any(|error| error.code == UNSUPPORTED_VERSION)
        {
            self.0.update((exchange.client, exchange.broker), |dead_end| {
                dead_end.evidence.add(exchange.last());
                dead_end.version = exchange.version;
            });
        }
    }
}

/// Reports the brokers that reject every ApiVersions request. Returns them with their clients.
fn report_dead_ends(state: &State, report: &mut Report<'_>) -> HashSet<(ClientKey, Endpoint)> {
    let mut reported = HashSet::default();
    for ((client, broker), DeadEnd { evidence, version }) in state.0.iter() {
        if report.cluster.offer(broker).is_some() {
            continue;
        }
        reported.insert((client, broker));
        let detail = format!("The broker {broker} rejected ApiVersions v{version} with UNSUPPORTED_VERSION.");
        report
            .add(&KIND, client, evidence, detail)
            .and("The broker accepted no ApiVersions request in the capture.")
            .advise("Fix the broker: it must accept ApiVersions v0, and each version that it lists.")
            .involves([Key::Broker(broker)])
            .is_refusal(API_VERSIONS, UNSUPPORTED_VERSION)
            .fact("error", error_text(UNSUPPORTED_VERSION))
            .fact("api", "ApiVersions")
            .fact("broker", broker.to_string())
            .standing();
    }
    reported
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let catalogue = report.catalogue;
    let reported = report_dead_ends(state, report);
    for failure in report.refused(&KIND) {
        if failure.api == API_VERSIONS && reported.contains(&(failure.client, failure.broker)) {
            continue;
        }
        let request =
            format!("The client sent {} v{}.", catalogue.api_name(failure.api), failure.request.version);
        let finding = report.add_failure(&KIND, failure).and(request);
        if let Some(protocol) = failure.request.protocol.filter(|protocol| *protocol != Protocol::Classic) {
            finding.advise(format!(
                "Check with kafka-features.sh describe that the cluster has enabled the {} group protocol.",
                protocol.name()
            ));
        } else if failure.api == API_VERSIONS {
            finding.advise(
                "Configure the client for this broker's release, or upgrade the broker. The \
                 client must retry ApiVersions with a version that the response lists.",
            );
        } else if is_removed(failure.api, failure.request.version) {
            finding.because("Kafka 4 removed this version of the API.", super::removed_version::REFUSED);
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn versions_are_negotiated_by_this_error() {
        assert_reported(("Metadata", 9), "Topics.ErrorCode", 35, "unsupported-version");
        let mut talk = checked();
        let id = talk.request(50000, "ApiVersions", 4, &[]);
        talk.response(50000, "ApiVersions", 0, &[int("ErrorCode", 35)], id);
        assert_eq!(talk.found(), []);
    }

    #[test]
    fn a_rejection_must_leave_a_version_to_try() {
        let rejected = |version, lowest| {
            let listed =
                [int("ApiKeys.ApiKey", 18), int("ApiKeys.MinVersion", lowest), int("ApiKeys.MaxVersion", 3)];
            let mut talk = checked();
            let id = talk.request(50000, "ApiVersions", version, &[]);
            talk.response(50000, "ApiVersions", 0, &[&listed[..], &[int("ErrorCode", 35)]].concat(), id);
            talk
        };
        rejected(0, 3).assert_cause("unsupported-version", Error, "rejected ApiVersions v0");
        rejected(3, 0).assert_cause("unsupported-version", Error, "rejected ApiVersions v3");
        assert_eq!(rejected(4, 0).found(), []);
        assert_eq!(rejected(0, 3).repeat(1, 0, |talk, _| talk.features(false)).found(), []);
    }
}

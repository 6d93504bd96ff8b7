//! API version not supported by the broker.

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
        ],
        severity: "Error if the operation never succeeds. Info if it succeeds within 10 s. Otherwise a \
                   warning.",
    },
    why: "The client cannot use this version of the API.",
    action: "Upgrade the client or the broker. Let the client negotiate versions with ApiVersions.",
    reference: "KIP-35",
    explains: &[(Link::Client, &[Id::ConnectionChurn])],
    harm: Harm::Own,
    codes: Codes::All(&[UNSUPPORTED_VERSION]),
    proof: Proof::fields("request_api_version,request_api_key").with("pair"),
};

pub(super) fn report(report: &mut Report<'_>) {
    let catalogue = report.catalogue;
    for failure in report.refused(&KIND) {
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
}

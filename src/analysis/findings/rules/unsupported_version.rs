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
            "A broker refuses a request with UNSUPPORTED_VERSION. ApiVersions, GetTelemetrySubscriptions and \
             ConsumerGroupDescribe do not count, since clients have a fallback for them.",
            "A broker refuses ApiVersions with that code at least three times over 15 s, and the client does \
             not succeed afterwards.",
        ],
        severity: "It is an error if the operation does not succeed afterwards. It is info if it succeeds \
                   within 10 s, and a warning if it succeeds later, if such refusals recur over 10 s, or if \
                   the capture does not show their outcome.",
    },
    why: "The broker rejects the request, and the client cannot use the API.",
    action: "Upgrade the client or the broker. Clients that send ApiVersions first select a common version.",
    reference: "KIP-35",
    explains: &[(Link::Client, &[Id::ConnectionChurn])],
    harm: Harm::Own,
    codes: Codes::All(&[UNSUPPORTED_VERSION]),
    proof: Proof::fields("request_api_version,request_api_key").with("pair"),
};

pub(super) fn report(report: &mut Report<'_>) {
    let catalogue = report.catalogue;
    for failure in report.refused(&KIND) {
        let request = format!("it sent {} v{}", catalogue.api_name(failure.api), failure.request.version);
        let finding = report.add_failure(&KIND, failure).and(request);
        if let Some(protocol) = failure.request.protocol.filter(|protocol| *protocol != Protocol::Classic) {
            finding.advise(format!(
                "Check with kafka-features.sh describe that the cluster has enabled the {} group protocol.",
                protocol.name()
            ));
        } else if failure.api == API_VERSIONS {
            finding.advise(
                "The client must repeat ApiVersions with a version that the response lists. Configure \
                 it for this broker's release, or upgrade the broker.",
            );
        } else if is_removed(failure.api, failure.request.version) {
            finding.because("Kafka 4 removed this version", super::removed_version::REFUSED);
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

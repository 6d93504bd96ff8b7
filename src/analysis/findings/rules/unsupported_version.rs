//! API version not supported by the broker.

use super::prelude::*;
use crate::analysis::Protocol;
use crate::analysis::api_versions::is_removed;

pub(super) static KIND: Kind = Kind {
    id: "unsupported-version",
    severity: Error,
    title: "API version not supported by the broker",
    when: "A response has UNSUPPORTED_VERSION. For ApiVersions it counts if the client gets no further for \
           15 s. It is info if the client succeeds within 10 s.",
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

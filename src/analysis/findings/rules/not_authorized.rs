//! Access denied.

use super::prelude::*;
use crate::analysis::events::ClientCertificate;
use crate::analysis::findings::views::failures::Failure;

pub(super) static KIND: Kind = Kind {
    id: "not-authorized",
    severity: Error,
    title: "Access denied",
    when: when! {
        any_of: [
            "A request fails with an authorization error, such as TOPIC_AUTHORIZATION_FAILED.",
        ],
        severity: "Error if no retry succeeds. Info if one succeeds within 10 s. Otherwise a warning.",
    },
    why: "Requests fail until the client's principal is authorized for the operation.",
    action: "If the client should have this access, add an ACL with kafka-acls.sh. The broker's authorizer \
             log names the operation.",
    reference: "KIP-11",
    explains: &[(
        Link::Client,
        &[Id::MetadataStorm, Id::ConnectionChurn, Id::ErrorBurst, Id::IdleMembers, Id::RestartLoop],
    )],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::All(&AUTHORIZATION_ERRORS),
    proof: Proof::EXCHANGE,
};

const REVOKED: &str = "Access was revoked: an ACL was removed or changed, or one that denies it was added.";

pub(super) fn report(report: &mut Report<'_>) {
    let Report { cluster, catalogue, .. } = *report;
    let denied = report.cohorts.gather(|traits| match traits.fate {
        Fate::Denied => traits.client,
        _ => None,
    });
    let denied: foldhash::HashMap<_, _> = denied.iter().map(|found| (found.key, found)).collect();
    for failure in report.refused(&KIND) {
        let principal = cluster.principal(failure.client);
        let user = principal.map_or(String::new(), |name| format!(", sent as principal {name}"));
        let api = catalogue.api_name(failure.api);
        let may_be_older = report.may_lack_earlier(failure.client, &failure.evidence);
        let finding = report
            .add_failure(&KIND, failure)
            .contrasted()
            .and(format!("The denied request was {api}{user}."))
            .known("principal", principal);
        if let Some(success) = failure.earlier_success {
            finding.worked_until("This client's access worked", success);
        }
        if failure.success.is_some() && failure.earlier_success.is_some() {
            finding.because(
                "Access was revoked for a while, as when an ACL is deleted and added again.",
                "Find out who changed the ACLs at that time. Check that the application retried the rejected requests.",
            );
            continue;
        }
        if failure.success.is_some() {
            finding.because(
                "Access was granted only after the client had started.",
                "Create ACLs before starting their clients. Check that the application retried the \
                 rejected requests.",
            );
            continue;
        }
        if may_be_older && failure.earlier_success.is_none() {
            finding.standing();
        }
        let anonymous =
            denied.get(&failure.client).filter(|found| found.all(|identity| identity.is_anonymous()));
        if let Some(found) = anonymous {
            // An ACL for that principal would give the access to everybody.
            let (lack, action) =
                if found.all(|identity| identity.certificate == Some(ClientCertificate::Missing)) {
                    (
                        "The broker requested a client certificate, but the client sent none.",
                        "Set ssl.keystore.location in the client. If the client already has a certificate, \
                         check that the broker trusts its issuer, because clients withhold it otherwise.",
                    )
                } else if found.all(|identity| identity.has_tls == Some(true)) {
                    (
                        "The listener required neither a client certificate nor SASL authentication.",
                        "Use a listener that authenticates clients, or set the broker's ssl.client.auth to \
                         required, which locks out all clients without a certificate.",
                    )
                } else {
                    (
                        "The client used neither TLS nor SASL.",
                        "Use a listener that authenticates clients, with SASL or TLS.",
                    )
                };
            if failure.earlier_success.is_some() {
                finding.infer(REVOKED);
            }
            finding
                .and(lack)
                .infer("The client is not authenticated, so its principal is ANONYMOUS.")
                .advise(format!(
                    "{action} Do not add an ACL for ANONYMOUS, which would give everyone access."
                ))
                .fact("principal", "ANONYMOUS");
        } else if failure.earlier_success.is_some() {
            let access = needed(failure, &api).unwrap_or("this operation");
            finding.because(
                REVOKED,
                format!(
                    "Find out who changed the ACLs (kafka-acls.sh --list). If the client should still have access, \
                     restore its ACL for {access}."
                ),
            );
        } else if let Some(access) = needed(failure, &api) {
            finding.advise(format!(
                "If the resource name is correct and the client should have access, add an ACL for \
                 {access} with kafka-acls.sh."
            ));
        }
    }
}

/// The operation and the resource that a request needs an ACL for.
fn needed(failure: &Failure, api: &str) -> Option<&'static str> {
    let is_member = failure.request.protocol.is_some();
    Some(match (failure.code, api) {
        (TOPIC_AUTHORIZATION_FAILED, "Produce" | "AddPartitionsToTxn") => "Write on the topic",
        (TOPIC_AUTHORIZATION_FAILED, "Fetch" | "ShareFetch" | "OffsetCommit" | "TxnOffsetCommit") => {
            "Read on the topic"
        }
        (TOPIC_AUTHORIZATION_FAILED, "Metadata" | "ListOffsets" | "OffsetFetch") => {
            "Describe on the topic (Read and Write include it)"
        }
        (TOPIC_AUTHORIZATION_FAILED, "CreateTopics") => "Create on the topic",
        (TOPIC_AUTHORIZATION_FAILED, "DescribeConfigs") => "DescribeConfigs on the topic",
        (TOPIC_AUTHORIZATION_FAILED, _) if is_member => "Read on the subscribed topics",
        (GROUP_AUTHORIZATION_FAILED, "FindCoordinator" | "OffsetFetch") => {
            "Read on the group (Describe for a monitoring tool)"
        }
        (GROUP_AUTHORIZATION_FAILED, "DescribeGroups" | "ConsumerGroupDescribe") => "Describe on the group",
        (
            GROUP_AUTHORIZATION_FAILED,
            "OffsetCommit" | "TxnOffsetCommit" | "AddOffsetsToTxn" | "ShareFetch",
        ) => "Read on the group",
        (GROUP_AUTHORIZATION_FAILED, _) if is_member => "Read on the group",
        (TRANSACTIONAL_ID_AUTHORIZATION_FAILED, "DescribeTransactions") => "Describe on the transactional id",
        (TRANSACTIONAL_ID_AUTHORIZATION_FAILED, _) => "Write on the transactional id",
        (CLUSTER_AUTHORIZATION_FAILED, "InitProducerId") => {
            "Write on its topics (before Kafka 2.8, IdempotentWrite on the cluster)"
        }
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn topics_and_groups() {
        assert_reported(("Produce", 9), PRODUCE_ERROR, 29, "not-authorized");
        assert_reported(("FindCoordinator", 3), "ErrorCode", 30, "not-authorized");
    }

    #[test]
    fn the_advice_names_the_operation() {
        let action = |api: (&str, i16), path, code| {
            let mut talk = checked();
            talk.log_in(50000, "GSSAPI", &[]);
            let request = if api.0 == "Produce" { vec![int("Acks", -1)] } else { Vec::new() };
            talk.exchange(50000, api, 1, &request, &[int(path, code)]);
            talk.findings().remove(0).action
        };
        assert!(action(("Produce", 9), PRODUCE_ERROR, 29).contains("Write on the topic"));
        assert!(action(("ShareGroupHeartbeat", 1), "ErrorCode", 30).contains("Read on the group"));
    }

    #[test]
    fn an_anonymous_client_gets_no_acl() {
        let action = |is_missed: bool| {
            let mut talk = checked();
            talk.connect(50000);
            if is_missed {
                talk.lose(50000, true, 90);
            }
            talk.repeat(3, 10, |talk, _| talk.produce(50000, 1, 29)).findings().remove(0).action
        };
        assert!(action(false).contains("Do not add an ACL for ANONYMOUS"));
        assert!(action(true).contains("add an ACL for Write"));
    }

    #[test]
    fn a_refusal_does_not_explain_an_earlier_storm() {
        let causes = |is_refused_first: bool| {
            let refuse = |talk: &mut Talk, _| talk.produce(50000, 1, 29);
            checked()
                .repeat(is_refused_first.into(), 100, refuse)
                .repeat(40, 100, |talk, _| talk.metadata(50000, "10.0.0.2", &[]))
                .repeat(1, 60_000, |_, _| {})
                .repeat(1, 0, refuse)
                .causes()
        };
        assert_eq!(causes(true), [("not-authorized", Error)]);
        assert_eq!(causes(false), [("not-authorized", Error), ("metadata-storm", Warning)]);
    }

    #[test]
    fn access_was_revoked_only_if_the_same_operation_had_worked() {
        let detail = |earlier: fn(&mut Talk)| {
            let mut talk = checked();
            talk.log_in(50000, "GSSAPI", &[]);
            earlier(&mut talk);
            talk.wait(2000);
            talk.produce(50000, 1, 29);
            talk.findings().remove(0).detail
        };
        let revoked = detail(|talk| talk.produce(50000, 1, 0));
        assert!(
            revoked.contains("worked until 2.00 s before") && revoked.contains("was revoked"),
            "{revoked}"
        );
        assert!(!detail(|talk| talk.fetch(0, 1, 1, &[])).contains("revoked"));
        assert!(!detail(|talk| talk.write_to(50000, "stock")).contains("revoked"));
        assert!(!detail(|talk| talk.metadata(50000, "10.0.0.2", &[])).contains("revoked"));
    }
}

//! Requests rejected.

use super::prelude::*;
use crate::analysis::Protocol;
use crate::analysis::cluster::{ClusterMode, codec_name, is_control_request};
use crate::analysis::findings::Finding;
use crate::analysis::findings::views::failures::{Ending, Failure, Meaning};
use crate::protocol::compression::Codec;
use crate::protocol::schema::error_codes::described;

pub(super) static KIND: Kind = Kind {
    id: "request-refused",
    severity: Error,
    title: "Requests rejected",
    when: when! {
        any_of: [
            "A response has a non-retriable error code that no other rule covers. Routine results such as \
             TOPIC_ALREADY_EXISTS, or SECURITY_DISABLED for DescribeAcls, do not count.",
            "An admin operation gets a retriable error and is never retried, although the capture continues \
             for 10 s.",
            "A consumer's Fetch request is rejected, and has a ReplicaId of 0 or more that Metadata does not list.",
        ],
        severity: "Error if the operation never succeeds. Info if it succeeds within 10 s or the error is \
                   harmless, as when deleting a missing topic. Otherwise a warning.",
    },
    why: "The operation fails, and the application has to handle the error.",
    action: "Look up the error code with `kdissect errors`.",
    reference: "Kafka protocol guide, error codes",
    explains: &[
        (Link::Client, &[Id::ConnectionChurn, Id::ErrorBurst, Id::RestartLoop, Id::MetadataStorm]),
        (Link::Topic, &[Id::InvalidSequence]),
        (Link::Transaction, &[Id::TransactionsAborted]),
    ],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::EXCHANGE,
};

static FALSE_REPLICA: Kind = Kind {
    title: "Consumer fetches with a replica id",
    why: "The consumer gets no records, and neither retries nor new metadata change that.",
    action: "Fix the client: a consumer must send -1 as its ReplicaId, in both Fetch and ListOffsets.",
    proof: Proof::fields("ReplicaId,LogStartOffset,ErrorCode").with(&[Pair]),
    ..KIND
};

/// The silence after which a client has given up a request.
const GIVEN_UP: Duration = Duration::from_secs(10);

pub(super) fn report(report: &mut Report<'_>) {
    report_final_errors(report);
    report_abandoned_changes(report);
}

/// The codes after which clients do not try again.
fn report_final_errors(report: &mut Report<'_>) {
    for failure in
        report.failures.iter().filter(|failure| failure.meaning == Meaning::Final && !failure.has_own_rule())
    {
        if let Some(id) = failure.false_replica {
            report
                .add_failure(&FALSE_REPLICA, failure)
                .and(format!("The Fetch request had ReplicaId {id}, but Metadata lists no broker {id}."))
                .infer("The client is a consumer, but the broker takes it for a follower because of its ReplicaId.")
                .fact("replicaId", id);
            continue;
        }
        // Scripts delete what may be left of an earlier run.
        let is_gone = matches!(
            (&*report.catalogue.api_name(failure.api), failure.code),
            ("DeleteTopics", UNKNOWN_TOPIC_OR_PARTITION | UNKNOWN_TOPIC_ID)
                | ("DeleteGroups", GROUP_ID_NOT_FOUND)
        );
        let finding = add(report, &KIND, failure).rate(Info, is_gone).does_not_explain(&[Id::MetadataStorm]);
        if failure.code == INVALID_RECORD_STATE {
            // The lock of the records is gone, so the group gets them again.
            finding.severity = finding.severity.min(Warning);
        }
    }
}

/// Not every admin client repeats a request after a retriable error.
fn report_abandoned_changes(report: &mut Report<'_>) {
    for failure in
        report.failures.iter().filter(|failure| failure.request.is_admin && !failure.has_own_rule())
    {
        if failure.meaning == Meaning::Retriable
            && failure.ending == Ending::Open
            && !failure.is_lasting()
            && elapsed(failure.evidence.last(), report.end()).is_some_and(|silence| silence > GIVEN_UP)
        {
            // Some clients send a timeout of 0 so as not to wait for the change.
            let may_be_done = failure.code == REQUEST_TIMED_OUT;
            add(report, &KIND, failure)
                .and("The client did not retry.")
                .does_not_explain(&[Id::MetadataStorm])
                .rate(Warning, true)
                .rate(Info, may_be_done);
        }
    }
}

/// Adds a finding about any error code, with the advice for that code.
pub(super) fn add<'r>(report: &'r mut Report<'_>, kind: &'static Kind, failure: &Failure) -> &'r mut Finding {
    let codecs = failure.request.sent.map_or(0, |sent| sent.codecs);
    let codecs = listed(
        Codec::ALL.iter().filter(|codec| codecs & (1 << codec.number()) != 0).map(|codec| codec.name()),
    );
    let compression = if codecs.is_empty() { codecs } else { format!(" with {codecs} batches") };
    let cluster = report.cluster;
    let peer = sending_broker(failure, cluster);
    let sender = match peer {
        Some((node, _)) => format!("Broker {}", node.id),
        None if is_control_request(failure.api) => "A broker or controller".to_owned(),
        None => "The client".to_owned(),
    };
    let request = format!(
        "{sender} had sent {}{compression} to {}.",
        report.catalogue.api_name(failure.api),
        failure.broker
    );
    // A member that was removed from its group commits without a member id, as a tool does.
    let is_outsider =
        failure.code == UNKNOWN_MEMBER_ID && failure.api == OFFSET_COMMIT && failure.request.is_admin;
    let is_consumer =
        is_outsider && failure.topic.is_some_and(|topic| report.profiles.reads(failure.client, topic));
    let finding = report.add_failure(kind, failure).and(request);
    if failure.code != INVALID_RECORD_STATE {
        finding.refutes(&[Id::RecordsRepeated]);
    }
    if failure.code == UNSUPPORTED_COMPRESSION_TYPE
        && let Some(change) = failure.topic.and_then(|topic| cluster.recompression(topic))
    {
        finding.and(capitalized(format!("{change}."))).fact("storedCodec", codec_name(change.stored));
    }
    if is_consumer {
        finding.severity = finding.severity.min(Warning);
        return finding.and("The consumer tried to commit without a member id.").advise(
            "Check whether the consumer lost its membership, or assigns partitions manually while using the \
             group.id of an active group. Until a commit succeeds, its records can be redelivered.",
        );
    }
    if let Some(timeout) = failure.request.timeout_ms
        && matches!(failure.code, INVALID_SESSION_TIMEOUT | INVALID_TRANSACTION_TIMEOUT)
    {
        finding.and(format!("The client requested a timeout of {timeout} ms.")).fact("timeoutMs", timeout);
    }
    let mode = cluster.cluster_at(failure.broker).and_then(|key| cluster.mode(key));
    if let Some((node, endpoint)) = peer {
        finding.subject = Subject::Broker(endpoint.to_string());
        finding.fact("nodeId", node.id);
        // AlterPartition has the sender's epoch, which ends with its ZooKeeper session. KRaft fences a broker
        // without ending its epoch.
        if (failure.api, failure.code, mode)
            == (ALTER_PARTITION, STALE_BROKER_EPOCH, Some(ClusterMode::ZooKeeper))
        {
            super::replica_behind::explain_lost_session(finding, node, cluster);
            return finding;
        }
    }
    if failure.code == DUPLICATE_BROKER_REGISTRATION && failure.success.is_some() {
        return finding.rate(Info, true).because(
            "The broker restarted before the session of its previous run had expired.",
            "Stop brokers with SIGTERM. After a controlled shutdown, a broker can register again at once.",
        );
    }
    if let Some(cause) = likely_cause(failure) {
        finding.infer(cause);
    }
    if let Some(action) = advice(failure, mode) {
        finding.advise(action);
    } else if let Some(code) = described(failure.code) {
        let code = code.in_api(Some(failure.api));
        // Some codes need no action from a client, and their text says what happens next.
        let lead = if code.action.starts_with("The ") { "Check the broker log. " } else { "" };
        finding.infer(code.about.replace("; ", ", and ")).advise(format!("{lead}{}", code.action));
    }
    finding
}

/// The broker that sent a control request, and its listener. Brokers use their node id as the client id.
fn sending_broker(failure: &Failure, cluster: &Cluster) -> Option<(NodeKey, Endpoint)> {
    if !is_control_request(failure.api) {
        return None;
    }
    let client = cluster.client(failure.client);
    let node =
        NodeKey { cluster: cluster.cluster_at(failure.broker)?, id: client.id.as_deref()?.parse().ok()? };
    let listener = cluster.endpoints_of(node).find(|listener| listener.address == client.address)?;
    Some((node, listener))
}

/// What a code implies, for those whose [`advice`] builds on it.
fn likely_cause(failure: &Failure) -> Option<&'static str> {
    let request = &failure.request;
    Some(match failure.code {
        GROUP_ID_NOT_FOUND if request.protocol.is_some() => {
            "The group was deleted or is of a different type."
        }
        UNKNOWN_MEMBER_ID if request.is_admin && failure.api == LEAVE_GROUP => {
            "The group has no member with this instance id."
        }
        UNKNOWN_MEMBER_ID | ILLEGAL_GENERATION | STALE_MEMBER_EPOCH if request.is_admin => {
            "The group has active members, and this client is not one of them."
        }
        NON_EMPTY_GROUP | GROUP_SUBSCRIBED_TO_TOPIC => "The group is still in use.",
        OFFSET_OUT_OF_RANGE if request.is_admin => "The offset is beyond the high watermark.",
        UNKNOWN_TOPIC_OR_PARTITION | UNKNOWN_TOPIC_ID => "The topic or partition does not exist.",
        MEMBER_ID_REQUIRED => "The client does not retry JoinGroup with the member id from the response.",
        REPLICA_NOT_AVAILABLE => "The broker has no usable replica of the partition.",
        UNSTABLE_OFFSET_COMMIT => "A transaction that includes this group's offsets is still open.",
        CONCURRENT_TRANSACTIONS => "The coordinator cannot complete the previous transaction.",
        COORDINATOR_LOAD_IN_PROGRESS => "The coordinator is slow to load its internal topic.",
        STALE_BROKER_EPOCH => "The broker and the controller disagree about the broker's registration.",
        UNKNOWN_LEADER_EPOCH => "The broker's metadata is older than the client's.",
        OFFSET_NOT_AVAILABLE => "The new leader's high watermark is not advancing.",
        POLICY_VIOLATION if failure.api == DELETE_RECORDS => {
            "The topic is compact-only, and Kafka rejects DeleteRecords for such topics."
        }
        INVALID_RECORD if failure.says("without key") => {
            "A record without a key was sent to a compacted topic."
        }
        _ => return None,
    })
}

/// The advice for a code whose remedy depends on the request, or has a risk.
fn advice(failure: &Failure, mode: Option<ClusterMode>) -> Option<&'static str> {
    let request = &failure.request;
    Some(match failure.code {
        GROUP_MAX_SIZE_REACHED => match request.protocol? {
            Protocol::Classic => "Run fewer members, or increase the broker's group.max.size.",
            Protocol::Consumer => "Run fewer members, or increase the broker's group.consumer.max.size.",
            Protocol::Share => "Run fewer members, or increase the broker's group.share.max.size.",
            Protocol::Streams => "Run fewer members, or increase the broker's group.streams.max.size.",
        },
        GROUP_ID_NOT_FOUND if request.protocol.is_some() => {
            "Check the group with kafka-groups.sh --list. A different group.id starts without committed \
             offsets, so switching skips or redelivers records."
        }
        UNKNOWN_MEMBER_ID if request.is_admin && failure.api == LEAVE_GROUP => {
            "List the members with kafka-consumer-groups.sh --describe --members."
        }
        UNKNOWN_MEMBER_ID | ILLEGAL_GENERATION | STALE_MEMBER_EPOCH if request.is_admin => {
            "Stop all members of the group before you reset its offsets. The records between the old and new \
             offsets will be skipped or redelivered."
        }
        NON_EMPTY_GROUP | GROUP_SUBSCRIBED_TO_TOPIC => {
            "If this is the right group, stop its members and retry. Without their committed offsets, they \
             will skip or reprocess records."
        }
        OFFSET_OUT_OF_RANGE if request.is_admin => {
            "Check the partition and offset before retrying: all records before that offset are deleted for \
             good."
        }
        OFFSET_OUT_OF_RANGE => {
            "Check the broker log for why the fetcher does not reset to an offset that the leader has."
        }
        UNKNOWN_TOPIC_OR_PARTITION | UNKNOWN_TOPIC_ID => {
            "Check the topic name, the partition number, and that this is the right cluster."
        }
        MEMBER_ID_REQUIRED => {
            "Check that the client is not restarting between attempts. Otherwise, fix or upgrade its library: it \
             must send the member id from the response in its next JoinGroup request."
        }
        REBALANCE_IN_PROGRESS if failure.api == HEARTBEAT => {
            "Poll more often. The member must rejoin the group, which most clients do on their next poll."
        }
        REPLICA_NOT_AVAILABLE => {
            "Check the broker's log directories and any ongoing reassignment. Also check that the client \
             refreshes its metadata."
        }
        UNKNOWN_SERVER_ERROR => "Look for the exception in the broker log. Retrying is unlikely to help.",
        LISTENER_NOT_FOUND => {
            "Configure the same listeners on all brokers. The leader lacks the listener that this client uses."
        }
        UNSUPPORTED_FOR_MESSAGE_FORMAT => {
            "Check that the broker and the topic's message format support the features that the client \
             uses, such as idempotence or its compression codec."
        }
        UNKNOWN_MEMBER_ID => {
            "Check the coordinator log for why the member was removed, such as a session timeout. The \
             client must rejoin the group."
        }
        // The general advice for the next codes is to try again, which their client has done in vain.
        UNSTABLE_OFFSET_COMMIT => {
            "Find the transaction with kafka-transactions.sh list, and have its producer commit. A timeout \
             or an abort discards its records."
        }
        CONCURRENT_TRANSACTIONS => {
            "Check that the partitions of the previous transaction and of __transaction_state have leaders \
             and enough in-sync replicas."
        }
        COORDINATOR_LOAD_IN_PROGRESS => {
            "Check the size of the coordinator's internal topic, and that the log cleaner is compacting it."
        }
        UNKNOWN_LEADER_EPOCH => {
            "Check the broker's connection to the controller, and that the client is not talking to two \
             clusters."
        }
        STALE_BROKER_EPOCH => {
            "Check the broker and controller logs for a lost session, or for a second broker with the same id."
        }
        OFFSET_NOT_AVAILABLE => "Check that the in-sync followers are fetching from the new leader.",
        NOT_CONTROLLER if mode == Some(ClusterMode::ZooKeeper) => {
            "Check that exactly one broker reports an ActiveControllerCount of 1, and that it can reach ZooKeeper."
        }
        NOT_CONTROLLER if mode == Some(ClusterMode::KRaft) => {
            "Check with kafka-metadata-quorum.sh describe --status that the controllers have a stable leader."
        }
        NOT_CONTROLLER => {
            "Check that the cluster has exactly one active controller, and that it does not keep changing."
        }
        SHARE_SESSION_LIMIT_REACHED => {
            "Run fewer share consumers, or increase the broker's group.share.max.share.sessions."
        }
        INVALID_TXN_STATE => {
            "Check whether the transaction exceeded transaction.timeout.ms or had already ended. Resend its \
             records only if it was aborted: resending after a commit duplicates them."
        }
        TRANSACTION_ABORTABLE => {
            "Abort the transaction, which discards its records, and send them again in a new one."
        }
        INVALID_TRANSACTION_TIMEOUT => {
            "Lower transaction.timeout.ms, which aborts transactions that take longer. Or increase the \
             broker's transaction.max.timeout.ms, which lets a crashed producer block read_committed \
             consumers for longer."
        }
        INVALID_REPLICATION_FACTOR => {
            "Start or add brokers. A lower replication factor also works, but with fewer copies a failed \
             disk can lose records."
        }
        TOPIC_DELETION_DISABLED => {
            "Keep the topic, or set the broker's delete.topic.enable to true. Deleting a topic loses all its \
             records for good."
        }
        REQUEST_TIMED_OUT if failure.api == PRODUCE => {
            "Look for a slow follower. The leader may have the records, so a retry without idempotence \
             duplicates them."
        }
        REQUEST_TIMED_OUT if request.is_admin => {
            "Check whether the change was applied before you retry. It can still take effect after the timeout."
        }
        POLICY_VIOLATION if failure.api == DELETE_RECORDS => {
            "To allow DeleteRecords, add delete to the topic's cleanup.policy. Beware that retention also \
             deletes the latest record of each key once that record expires."
        }
        INVALID_RECORD if failure.says("without key") => {
            "Give each record a key. Note that compaction deletes all but the latest record of each key."
        }
        INVALID_RECORD if failure.message.is_none() => {
            "Check the broker log for the reason. The most common one is a record without a key in a \
             compacted topic."
        }
        CORRUPT_MESSAGE if failure.api == PRODUCE && failure.message.is_none() => {
            "Check the broker log for the reason: a corrupt batch or, before Kafka 2.4, a record without a \
             key in a compacted topic."
        }
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn a_consumer_that_commits_without_a_member_id_resets_nothing() {
        let action = |is_reading: bool| {
            let mut talk = checked();
            if is_reading {
                talk.fetch(0, 3, 3, &[]);
            }
            let topic = text("Topics.Name", "orders");
            let request = [topic.clone(), int("GenerationIdOrMemberEpoch", -1)];
            talk.group(
                50000,
                ("OffsetCommit", 7),
                &request,
                &[topic, int("Topics.Partitions.ErrorCode", 25)],
            );
            talk.action("request-refused")
        };
        assert_eq!(
            [false, true].map(|is_reading| action(is_reading).contains("reset its offsets")),
            [true, false]
        );
    }

    #[test]
    fn any_final_error_but_no_regular_answer() {
        assert_reported(("Produce", 9), PRODUCE_ERROR, 87, "request-refused");
        assert_eq!(refused(("JoinGroup", 5), "ErrorCode", 79, 1, 0).found(), []);
        assert_eq!(refused(("CreateTopics", 5), "Topics.ErrorCode", 36, 1, 0).found(), []);
        assert_eq!(refused(("OffsetCommit", 7), "Topics.Partitions.ErrorCode", 27, 1, 0).found(), []);
    }

    #[test]
    fn each_group_protocol_has_its_limit() {
        for (api, config) in [
            (("JoinGroup", 5), "group.max.size"),
            (("ConsumerGroupHeartbeat", 0), "group.consumer.max.size"),
            (("ShareGroupHeartbeat", 1), "group.share.max.size"),
        ] {
            assert!(refused(api, "ErrorCode", 81, 1, 0).findings()[0].action.contains(config), "{config}");
        }
    }

    #[test]
    fn a_client_that_keeps_trying_is_not_told_to_try_again() {
        for code in [14, 41, 51, 75, 78, 88, 133] {
            let finding = refused(("InitProducerId", 3), "ErrorCode", code, 5, 1000).findings().remove(0);
            assert_eq!(finding.kind.id, "keeps-failing");
            assert!(
                !finding.action.contains("Back off") && !finding.action.contains("send the request"),
                "{code}"
            );
        }
    }

    #[test]
    fn a_change_that_is_not_repeated_after_a_retriable_error() {
        let causes = |code, is_repeated| {
            let mut talk = refused(("CreateTopics", 5), "Topics.ErrorCode", code, 1, 100);
            if is_repeated {
                talk.exchange(50000, ("CreateTopics", 5), 1, &[], &[]);
            }
            talk.wait(30_000);
            talk.ping(50000);
            talk.causes()
        };
        assert_eq!(causes(41, false), [("request-refused", Warning)]);
        assert_eq!(causes(7, false), [("request-refused", Info)]);
        assert_eq!(causes(41, true), []);
    }

    #[test]
    fn records_of_a_compacted_topic_cannot_be_deleted() {
        let action = |api, path| refused(api, path, 44, 1, 0).findings().remove(0).action;
        assert!(
            action(("DeleteRecords", 1), "Topics.Partitions.ErrorCode").contains("retention also deletes")
        );
        assert!(!action(("CreateTopics", 5), "Topics.ErrorCode").contains("cleanup.policy"));
    }

    #[test]
    fn stale_epochs_between_brokers_matter_only_if_they_last() {
        let causes = |path: &str, count: u16| {
            let request = [text("TopicStates.TopicName", "orders")];
            let response = [text("PartitionErrors.TopicName", "orders"), int(path, 11)];
            checked()
                .repeat(count, 1000, |talk, _| {
                    talk.exchange(50000, ("LeaderAndIsr", 4), 1, &request, &response)
                })
                .causes()
        };
        assert_eq!(causes("PartitionErrors.ErrorCode", 6), []);
        assert_eq!(causes("ErrorCode", 1), []);
        assert_eq!(causes("ErrorCode", 6), [("keeps-failing", Error)]);
    }

    #[test]
    fn a_broker_with_a_stale_epoch_is_not_called_a_client() {
        let finding = |host: u8, has_zookeeper: bool| {
            let mut talk = checked();
            talk.replicas((1, 0), &[1, 2], &[1, 2], &[]);
            if has_zookeeper {
                talk.exchange(50001, ("UpdateMetadata", 6), 1, &[], &[]);
            }
            talk.client_id = "2";
            talk.client_host = host;
            let stale = [int("ErrorCode", 77)];
            let talk =
                talk.repeat(6, 1000, |talk, _| talk.exchange(50000, ("AlterPartition", 2), 1, &[], &stale));
            talk.findings().remove(0)
        };
        let cut_off = finding(3, true);
        assert_eq!(cut_off.subject.to_string(), "broker at 10.0.0.3:9092");
        assert!(cut_off.detail.ends_with("Broker 2 was running, but had lost its session with ZooKeeper."));
        for (other, sender) in
            [(finding(3, false), "Broker 2 had"), (finding(9, true), "A broker or controller had")]
        {
            assert!(other.detail.contains(sender) && !other.detail.contains("ZooKeeper"), "{}", other.detail);
            assert!(other.action.contains("a second broker with the same id"));
        }
    }

    #[test]
    fn a_registration_that_then_succeeds_is_no_duplicate_id() {
        let finding = |count, succeeds: bool| {
            let mut talk = refused(("BrokerRegistration", 1), "ErrorCode", 101, count, 2000);
            if succeeds {
                talk.exchange(50000, ("BrokerRegistration", 1), 1, &[], &[]);
            }
            let found = talk.findings().remove(0);
            (found.severity, found.action.contains("unique id"))
        };
        assert_eq!([finding(1, true), finding(9, true)], [(Info, false); 2]);
        assert_eq!(finding(9, false), (Error, true));
    }

    #[test]
    fn a_consumer_with_a_replica_id_is_told_from_a_follower() {
        let is_named = |topic: &str, replica: i64, log_start: i64, error: i64| {
            let mut talk = checked();
            talk.replicas((1, 0), &[1, 4], &[1], &[]);
            let request = [
                int("ReplicaId", replica),
                text("Topics.Topic", topic),
                int("Topics.Partitions.LogStartOffset", log_start),
            ];
            let response = [text("Responses.Topic", topic), int("Responses.Partitions.ErrorCode", error)];
            let talk =
                talk.repeat(6, 1000, |talk, _| talk.exchange(50000, ("Fetch", 12), 1, &request, &response));
            let findings = talk.findings();
            let is_named = findings.iter().any(|found| found.kind.title == super::FALSE_REPLICA.title);
            let serious = findings.iter().filter(|found| found.severity > Info).count();
            assert!(!is_named || serious == 1 && findings[0].severity == Error, "{findings:?}");
            is_named
        };
        assert!([6, 75, 29].iter().all(|error| is_named("orders", 0, -1, *error)));
        // Broker 2 is listed, and broker 4 has a replica.
        assert!([-1, 2, 4].iter().all(|replica| !is_named("orders", *replica, -1, 6)));
        assert!(!is_named("orders", 0, 0, 6) && !is_named("orders", 0, -1, 0));
        assert!(!is_named("__cluster_metadata", 0, -1, 6));
    }
}

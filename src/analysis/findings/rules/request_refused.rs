//! Requests rejected.

use super::prelude::*;
use crate::analysis::Protocol;
use crate::analysis::cluster::codec_name;
use crate::analysis::findings::Finding;
use crate::analysis::findings::views::failures::{Ending, Failure, Meaning, described};
use crate::protocol::compression::Codec;

pub(super) static KIND: Kind = Kind {
    id: "request-refused",
    severity: Error,
    title: "Requests rejected",
    when: when! {
        any_of: [
            "A response has an error code that clients do not retry, and that has no rule of its own. \
             Answers such as TOPIC_ALREADY_EXISTS, or SECURITY_DISABLED for DescribeAcls, do not count.",
            "An admin operation gets a retriable code, and the client does not try again in the remaining \
             10 s or more of the capture.",
        ],
        severity: "It is an error if the operation does not succeed afterwards. It is a warning if it \
                   succeeds late, if only a different request succeeds, if it is given up after a retriable \
                   code, if the capture does not show its outcome, or if a consumer commits without a member \
                   id or acknowledges without a lock. It is info if it succeeds within 10 s and that does not recur, if it deletes \
                   something that is already gone, or if it only timed out.",
    },
    why: "The operation fails, and the application gets the error. Refused records are lost unless it \
          handles that.",
    action: "See `kdissect errors` for the meaning of the code.",
    reference: "Kafka protocol guide, error codes",
    explains: &[
        (Link::Client, &[Id::ConnectionChurn, Id::ErrorBurst, Id::RestartLoop]),
        (Link::Topic, &[Id::InvalidSequence]),
        (Link::Transaction, &[Id::TransactionsAborted]),
    ],
    harm: Harm::Own,
    codes: Codes::NONE,
    proof: Proof::EXCHANGE,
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
        // Scripts delete what may be left of an earlier run.
        let is_gone = matches!(
            (&*report.catalogue.api_name(failure.api), failure.code),
            ("DeleteTopics", UNKNOWN_TOPIC_OR_PARTITION | UNKNOWN_TOPIC_ID)
                | ("DeleteGroups", GROUP_ID_NOT_FOUND)
        );
        let finding = add(report, &KIND, failure).rate(Info, is_gone);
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
                .and("it did not try again")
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
    let request =
        format!("it sent {}{compression} to {}", report.catalogue.api_name(failure.api), failure.broker);
    // A member that was removed from its group commits without a member id, as a tool does.
    let is_outsider =
        failure.code == UNKNOWN_MEMBER_ID && failure.api == OFFSET_COMMIT && failure.request.is_admin;
    let is_consumer =
        is_outsider && failure.topic.is_some_and(|topic| report.profiles.reads(failure.client, topic));
    let cluster = report.cluster;
    let finding = report.add_failure(kind, failure).and(request);
    if failure.code != INVALID_RECORD_STATE {
        finding.refutes(&[Id::RecordsRepeated]);
    }
    if failure.code == UNSUPPORTED_COMPRESSION_TYPE
        && let Some(change) = failure.topic.and_then(|topic| cluster.recompression(topic))
    {
        finding.and(change.to_string()).fact("storedCodec", codec_name(change.stored));
    }
    if is_consumer {
        finding.severity = finding.severity.min(Warning);
        return finding.advise(
            "The consumer commits without a member id, so its records can be delivered again. Check whether \
             it has lost its membership, or assigns itself partitions with the group.id of a group that has \
             members.",
        );
    }
    if let Some(timeout) = failure.request.timeout_ms
        && matches!(failure.code, INVALID_SESSION_TIMEOUT | INVALID_TRANSACTION_TIMEOUT)
    {
        finding.and(format!("it asks for {timeout} ms")).fact("timeoutMs", timeout);
    }
    if let Some(action) = advice(failure) {
        finding.advise(action);
    } else if let Some(code) = described(failure.code) {
        finding.advise(format!("{} {}", code.about, code.action));
    }
    finding
}

/// The advice for a code whose remedy depends on the request, or has a risk.
fn advice(failure: &Failure) -> Option<&'static str> {
    let request = &failure.request;
    Some(match failure.code {
        GROUP_MAX_SIZE_REACHED => match request.protocol? {
            Protocol::Classic => "Run fewer members, or increase the broker's group.max.size.",
            Protocol::Consumer => "Run fewer members, or increase the broker's group.consumer.max.size.",
            Protocol::Share => "Run fewer members, or increase the broker's group.share.max.size.",
            Protocol::Streams => "Run fewer members, or increase the broker's group.streams.max.size.",
        },
        GROUP_ID_NOT_FOUND if request.protocol.is_some() => {
            "The group was deleted, or has another type: check with kafka-groups.sh --list. Another \
             group.id has no offsets, so it skips or repeats records."
        }
        UNKNOWN_MEMBER_ID if request.is_admin && failure.api == LEAVE_GROUP => {
            "The group has no member with this instance id. List them with kafka-consumer-groups.sh \
             --describe --members."
        }
        UNKNOWN_MEMBER_ID | ILLEGAL_GENERATION | STALE_MEMBER_EPOCH if request.is_admin => {
            "The group has members, and the sender is not one of them. To reset its offsets, stop all \
             members first; they will then skip or repeat the records between the old and the new offsets."
        }
        NON_EMPTY_GROUP | GROUP_SUBSCRIBED_TO_TOPIC => {
            "The group is in use. If it is the right one, stop its members and try again; without their \
             offsets they will skip or repeat records."
        }
        OFFSET_OUT_OF_RANGE if request.is_admin => {
            "The offset is beyond the high watermark. Check the partition and the offset before trying \
             again: all records before it are deleted for good."
        }
        OFFSET_OUT_OF_RANGE => {
            "The fetcher should move to an offset that the leader has. Look for the reason in the broker's \
             log."
        }
        UNKNOWN_TOPIC_OR_PARTITION | UNKNOWN_TOPIC_ID => {
            "The topic or the partition does not exist. Check the name, the number and the cluster."
        }
        MEMBER_ID_REQUIRED => {
            "The client must repeat JoinGroup with the member id of the response. Upgrade its library, and \
             check that it is not restarted in between."
        }
        REBALANCE_IN_PROGRESS if failure.api == HEARTBEAT => {
            "The member must join again, which most clients do at their next poll. Let it poll sooner."
        }
        REPLICA_NOT_AVAILABLE => {
            "The broker has no usable replica of the partition. Check its log directories and any \
             reassignment, and that the client refreshes its metadata."
        }
        // The general advice for the next codes is to try again, which their client has done in vain.
        UNSTABLE_OFFSET_COMMIT => {
            "A transaction with offsets of this group stays open. Find it with kafka-transactions.sh list, and let \
             its producer commit; its timeout or an abort discards its records."
        }
        CONCURRENT_TRANSACTIONS => {
            "The coordinator cannot finish the last transaction. Check that the partitions of that transaction and \
             of __transaction_state have leaders and enough in-sync replicas."
        }
        COORDINATOR_LOAD_IN_PROGRESS => {
            "The coordinator takes a long time to read its internal topic. Check the size of that topic, and \
             that the log cleaner compacts it."
        }
        UNKNOWN_LEADER_EPOCH => {
            "The broker's metadata stays behind that of the client. Check its connection to the controller, and \
             that the client does not reach two clusters."
        }
        OFFSET_NOT_AVAILABLE => {
            "The high watermark of the new leader does not advance. Check that its in-sync followers fetch from it."
        }
        NOT_CONTROLLER => {
            "Check with kafka-metadata-quorum.sh describe --status that the controllers have a stable leader."
        }
        SHARE_SESSION_LIMIT_REACHED => {
            "Run fewer share consumers, or increase the broker's group.share.max.share.sessions."
        }
        INVALID_TXN_STATE => {
            "Check whether the transaction outlasted transaction.timeout.ms, or had ended already. Send its \
             records again only if it was aborted: after a commit, that duplicates them."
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
            "Keep the topic, or set the broker's delete.topic.enable, after which a deletion loses all its \
             records for good."
        }
        REQUEST_TIMED_OUT if failure.api == PRODUCE => {
            "Look for a slow follower. The leader may have the records, so a retry without idempotence \
             duplicates them."
        }
        REQUEST_TIMED_OUT if request.is_admin => {
            "The change can still take effect. Check whether it has before you repeat it."
        }
        POLICY_VIOLATION if failure.api == DELETE_RECORDS => {
            "Kafka refuses this for a topic that is only compacted. Adding delete to its cleanup.policy allows it, \
             but then retention also deletes the last records of keys."
        }
        INVALID_RECORD if failure.says("without key") => {
            "The topic is compacted, so give each record a key; of the records with the same key, \
             compaction deletes all but the last."
        }
        INVALID_RECORD if failure.message.is_none() => {
            "Look for the reason in the broker's log. The usual one is a record without a key for a \
             compacted topic."
        }
        CORRUPT_MESSAGE if failure.api == PRODUCE && failure.message.is_none() => {
            "Look for the reason in the broker's log: a damaged batch or, before Kafka 2.4, a record \
             without a key for a compacted topic."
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
                !finding.action.contains("Wait a little") && !finding.action.contains("send the request"),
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
}

//! The kinds of findings about the bytes themselves.

use std::sync::LazyLock;

use crate::analysis::findings::diagnosis::Link;
use crate::analysis::findings::{Kind, Severity};
use crate::capture::ConversationRule;

/// What a receiver does with bytes that it cannot read.
const DISCONNECTS: &[&str] = &[
    "no-response",
    "reconnect-loop",
    "connection-churn",
    "sasl-expected",
    "request-timeout",
    "slow-responses",
    "broker-frozen",
];

pub(super) static MALFORMED: Kind = Kind {
    id: "malformed-message",
    severity: Severity::Error,
    title: "Malformed message",
    when: "A message that was captured completely does not have the layout of its API and version. Extra bytes \
           after a request are info, since Kafka ignores them, unless the body is that of another version. It is \
           also reported if a subscription, an assignment or a record of an internal topic lacks a field.",
    why: "The receiver gets wrong values, or cannot read it and usually closes the connection. Its values are not used \
          for other findings, unless only the content of a fetched batch is wrong.",
    action: "Correct the sender. If it has newer or private messages, pass their definitions with --schemas.",
    reference: "Kafka protocol guide",
    explains: &[(Link::Broker, DISCONNECTS), (Link::Client, &["request-refused", "keeps-failing"])],
};

/// A malformed request that does no harm.
pub(super) static PADDED: Kind = Kind {
    severity: Severity::Info,
    why: "Kafka answers as if the extra bytes were not there. Other brokers and proxies may be stricter.",
    action: "If the fields have the values that the sender meant, nothing needs to change.",
    explains: &[],
    ..MALFORMED
};

/// A message with extra bytes that may be a sign of another layout.
pub(super) static OVERLONG: Kind = Kind {
    why: "Kafka and its Java client ignore the extra bytes. If the sender meant another layout, they get wrong values or \
          miss some. Other receivers may be stricter. Its values are not used for other findings.",
    ..MALFORMED
};

/// A sound message with a payload that is not.
pub(super) static MALFORMED_PAYLOAD: Kind = Kind {
    why: "The broker passes such bytes on without reading them. Other members, and tools such as \
          kafka-consumer-groups.sh, fail when they do.",
    action: "Correct the client that wrote them. In a response, that is a member of the group, not the broker.",
    explains: &[],
    ..MALFORMED
};

pub(super) static INVALID: Kind = Kind {
    id: "invalid-message",
    severity: Severity::Error,
    title: "Message violates a rule of Kafka",
    when: "A well-formed message breaks a rule that does not depend on the state of the broker. It is a warning if \
           Kafka tolerates that.",
    why: "Sending it again gives the same result.",
    action: "Correct the field in the sender.",
    reference: "Kafka protocol guide",
    explains: &[(Link::Client, &["request-refused", "keeps-failing", "no-response", "sasl-expected"])],
};

pub(super) static DAMAGED: Kind = Kind {
    id: "damaged-log",
    severity: Severity::Error,
    title: "Damaged file in a log directory",
    when: "A segment, an index or another file of a broker is malformed, or contradicts the others.",
    why: "Consumers fail at a damaged batch, and a broker that recovers the log truncates it there.",
    action: "Stop the broker and copy the directory. The finding has the repair for its kind of file; deleting \
             the wrong one loses records, or shows aborted ones to consumers.",
    reference: "Kafka documentation, log",
    explains: &[],
};

pub(super) static UNFINISHED: Kind = Kind {
    id: "log-transaction-open",
    severity: Severity::Info,
    title: "Transaction without a marker in the log",
    when: "A partition has transactional records that no commit or abort marker follows.",
    why: "That is normal while a producer is working. If it stays so, read_committed consumers wait at its first offset.",
    action: "If the records are older than transaction.max.timeout.ms, run kafka-transactions.sh find-hanging. \
             Abort only what it lists, since read_committed consumers never get the records of an aborted transaction.",
    reference: "KIP-664",
    explains: &[],
};

/// The kinds of the rules of a conversation, in their order.
pub(super) static CONVERSATION: LazyLock<Vec<Kind>> = LazyLock::new(|| {
    let kind = |rule: ConversationRule| {
        let (title, when) = match rule {
            ConversationRule::ResponseOutOfOrder => {
                ("Responses out of order", "A response overtakes an earlier one.")
            }
            ConversationRule::WrongCorrelationId => (
                "Response with a wrong correlation id",
                "A response has a correlation id that no unanswered request of its connection has.",
            ),
            ConversationRule::ResponseToAcks0 => {
                ("Response to acks=0", "A broker answers a request with acks=0.")
            }
            ConversationRule::PartitionsDiffer => (
                "Response about other partitions",
                "A response leaves out a topic or partition of its request, or has one that was not requested.",
            ),
            ConversationRule::VersionNotOffered => {
                ("Version that the broker did not offer", "A request ignores ApiVersions.")
            }
            ConversationRule::RequestAbandoned => {
                ("Request inside an unfinished one", "A request begins before the last has ended.")
            }
            ConversationRule::WrongSize => (
                "Wrong size field",
                "A size field is missing, little-endian, smaller than its message, or larger than a message of which \
                 nothing is missing. Among frames, a missing one counts only for a response whose request has one.",
            ),
        };
        let explains: &[(Link, &[&str])] = match rule {
            ConversationRule::RequestAbandoned | ConversationRule::WrongSize => {
                &[(Link::Broker, DISCONNECTS), (Link::Broker, &["malformed-message"])]
            }
            ConversationRule::ResponseToAcks0 | ConversationRule::PartitionsDiffer => &[],
            _ => &[(Link::Broker, DISCONNECTS)],
        };
        Kind {
            id: rule.id(),
            title,
            when,
            why: rule.consequence(),
            action: rule.requirement(),
            explains,
            ..MALFORMED
        }
    };
    ConversationRule::ALL.map(kind).into()
});

pub fn kinds() -> impl Iterator<Item = &'static Kind> {
    CONVERSATION.iter().chain([&MALFORMED, &INVALID, &DAMAGED, &UNFINISHED])
}

//! The kinds of findings about the bytes themselves.

use crate::analysis::findings::diagnosis::Link;
use crate::analysis::findings::kind::{Codes, Harm, Proof, when};
use crate::analysis::findings::{Id, Kind, Severity};
use crate::capture::ConversationRule;

/// What a receiver does with bytes that it cannot read.
const DISCONNECTS: &[Id] = &[
    Id::NoResponse,
    Id::ReconnectLoop,
    Id::ConnectionChurn,
    Id::SaslExpected,
    Id::RequestTimeout,
    Id::SlowResponses,
    Id::BrokerFrozen,
];

pub static MALFORMED: Kind = Kind {
    id: "malformed-message",
    severity: Severity::Error,
    title: "Malformed message",
    when: when! {
        any_of: [
            "A message that was captured completely does not have the layout of its API and version.",
            "A subscription, an assignment or a record of an internal topic lacks a field.",
        ],
        severity: "It is an error. Extra bytes after a request are info, since Kafka ignores them, unless \
                   it then misreads the body. A faulty assignment is a warning if its message \
                   does not state the protocol type.",
    },
    why: "The receiver gets wrong values, or cannot read it and usually closes the connection. Its values are not used \
          for other findings, unless only the content of a fetched batch is wrong.",
    action: "Correct the sender. If it has newer or private messages, pass their definitions with --schemas.",
    reference: "Kafka protocol guide",
    explains: &[(Link::Broker, DISCONNECTS), (Link::Client, &[Id::RequestRefused, Id::KeepsFailing])],
    harm: Harm::Own,
    codes: Codes::NONE,
    proof: Proof::fields("error"),
};

/// A malformed request that does no harm.
pub static PADDED: Kind = Kind {
    severity: Severity::Info,
    why: "Kafka answers as if the extra bytes were not there. Other brokers and proxies may be stricter.",
    action: "If the fields have the values that the sender meant, nothing needs to change.",
    explains: &[],
    ..MALFORMED
};

/// A message with extra bytes that may be a sign of another layout.
pub static OVERLONG: Kind = Kind {
    why: "Kafka and its Java client ignore the extra bytes. If the sender meant another layout, they get wrong values or \
          miss some. Other receivers may be stricter. Its values are not used for other findings.",
    ..MALFORMED
};

/// A sound message with a payload that is not.
pub static MALFORMED_PAYLOAD: Kind = Kind {
    why: "The broker passes such bytes on without reading them. Other members, and tools such as \
          kafka-consumer-groups.sh, fail when they do.",
    action: "Correct the client that wrote them. In a response, that is a member of the group, not the broker.",
    explains: &[],
    ..MALFORMED
};

pub static INVALID: Kind = Kind {
    id: "invalid-message",
    severity: Severity::Error,
    title: "Message violates a rule of Kafka",
    when: when! {
        any_of: [
            "A well-formed message breaks a rule that does not depend on the state of the broker.",
        ],
        severity: "It is an error, or a warning if Kafka tolerates it.",
    },
    why: "Sending it again gives the same result.",
    action: "Correct the field in the sender.",
    reference: "Kafka protocol guide",
    explains: &[(Link::Client, &[Id::RequestRefused, Id::KeepsFailing, Id::NoResponse, Id::SaslExpected])],
    harm: Harm::Own,
    codes: Codes::NONE,
    proof: Proof::fields("error"),
};

pub static DAMAGED: Kind = Kind {
    id: "damaged-log",
    severity: Severity::Error,
    title: "Damaged file in a log directory",
    when: when! {
        any_of: [
            "A segment, an index or another file of a broker is malformed, or contradicts the others.",
        ],
        severity: "It is an error, or a warning if the broker can still read the file.",
    },
    why: "Consumers fail at a damaged batch, and a broker that recovers the log truncates it there.",
    action: "Stop the broker and copy the directory. The finding has the repair for its kind of file; deleting \
             the wrong one loses records, or shows aborted ones to consumers.",
    reference: "Kafka documentation, log",
    explains: &[],
    harm: Harm::Own,
    codes: Codes::NONE,
    proof: Proof::fields("error"),
};

pub static UNFINISHED: Kind = Kind {
    id: "log-transaction-open",
    severity: Severity::Info,
    title: "Transaction without a marker in the log",
    when: when! {
        any_of: [
            "A partition in a log directory has transactional records that no commit or abort marker \
             follows.",
        ],
        severity: "It is always info.",
    },
    why: "That is normal while a producer is working. If it stays so, read_committed consumers wait at its first offset.",
    action: "If the records are older than transaction.max.timeout.ms, run kafka-transactions.sh find-hanging. \
             Abort only what it lists, since read_committed consumers never get the records of an aborted transaction.",
    reference: "KIP-664",
    explains: &[],
    harm: Harm::Own,
    codes: Codes::NONE,
    proof: Proof::fields("error"),
};

/// The messages that break the order of a conversation, each with its counterpart.
const OUT_OF_STEP: Proof = Proof::fields("correlation_id,size,Acks").with("pair").examples(2);

pub static RESPONSE_OUT_OF_ORDER: Kind = Kind {
    title: "Responses out of order",
    when: when! {
        any_of: [
            "A response overtakes that of an earlier request on its connection.",
        ],
        severity: "It is always an error.",
    },
    explains: &[(Link::Broker, DISCONNECTS)],
    proof: OUT_OF_STEP,
    ..described(ConversationRule::ResponseOutOfOrder)
};

pub static WRONG_CORRELATION_ID: Kind = Kind {
    title: "Response with a wrong correlation id",
    when: when! {
        any_of: [
            "A response has a correlation id that no unanswered request of its connection has.",
        ],
        severity: "It is an error in a capture. Among frames it is a warning, since the request may just be \
                   missing.",
    },
    explains: &[(Link::Broker, DISCONNECTS)],
    proof: OUT_OF_STEP,
    ..described(ConversationRule::WrongCorrelationId)
};

pub static RESPONSE_TO_ACKS_0: Kind = Kind {
    title: "Response to acks=0",
    when: when! {
        any_of: [
            "A broker answers a Produce request with acks=0.",
        ],
        severity: "It is always an error.",
    },
    explains: &[],
    proof: OUT_OF_STEP,
    ..described(ConversationRule::ResponseToAcks0)
};

pub static PARTITIONS_DIFFER: Kind = Kind {
    title: "Response about other partitions",
    when: when! {
        any_of: [
            "A response leaves out a topic or partition of its request.",
            "A response has a topic or partition that was not requested.",
        ],
        severity: "It is always an error.",
    },
    explains: &[],
    proof: Proof::EXCHANGE,
    ..described(ConversationRule::PartitionsDiffer)
};

pub static VERSION_NOT_OFFERED: Kind = Kind {
    title: "Version that the broker did not offer",
    when: when! {
        any_of: [
            "A request has a version that the ApiVersions response of the broker does not list.",
        ],
        severity: "It is always an error.",
    },
    explains: &[(Link::Broker, DISCONNECTS)],
    proof: Proof::fields("request_api_version,request_api_key").with("pair"),
    ..described(ConversationRule::VersionNotOffered)
};

pub static REQUEST_ABANDONED: Kind = Kind {
    title: "Request inside an unfinished one",
    when: when! {
        any_of: [
            "A request begins before the one before it has ended.",
        ],
        severity: "It is always an error.",
    },
    explains: &[(Link::Broker, DISCONNECTS), (Link::Broker, &[Id::MalformedMessage])],
    proof: OUT_OF_STEP,
    ..described(ConversationRule::RequestAbandoned)
};

pub static WRONG_SIZE: Kind = Kind {
    title: "Wrong size field",
    when: when! {
        any_of: [
            "The size field of a message is missing. Among frames, this counts only for a response whose \
             request has one.",
            "A size field is little-endian.",
            "A size field is smaller than its message, or larger than a message of which nothing is \
             missing.",
        ],
        severity: "It is always an error.",
    },
    explains: &[(Link::Broker, DISCONNECTS), (Link::Broker, &[Id::MalformedMessage])],
    proof: OUT_OF_STEP,
    ..described(ConversationRule::WrongSize)
};

/// A kind with the texts that a rule of a conversation has itself.
const fn described(rule: ConversationRule) -> Kind {
    Kind { id: rule.id(), why: rule.consequence(), action: rule.requirement(), ..MALFORMED }
}

/// The kind of the violations of a rule.
pub(super) fn of_violation(rule: ConversationRule) -> &'static Kind {
    match rule {
        ConversationRule::ResponseOutOfOrder => &RESPONSE_OUT_OF_ORDER,
        ConversationRule::WrongCorrelationId => &WRONG_CORRELATION_ID,
        ConversationRule::ResponseToAcks0 => &RESPONSE_TO_ACKS_0,
        ConversationRule::PartitionsDiffer => &PARTITIONS_DIFFER,
        ConversationRule::VersionNotOffered => &VERSION_NOT_OFFERED,
        ConversationRule::RequestAbandoned => &REQUEST_ABANDONED,
        ConversationRule::WrongSize => &WRONG_SIZE,
    }
}

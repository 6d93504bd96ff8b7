//! The kinds of findings about the bytes themselves.

use crate::analysis::TableKind;
use crate::analysis::findings::diagnosis::Link;
use crate::analysis::findings::kind::{Codes, Harm, Proof, Related, Role, when};
use crate::analysis::findings::tools::breaches::REACTIONS;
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

/// The findings about the error codes with which Kafka answers some invalid values, and which have other causes too.
pub(super) const REJECTIONS: &[Id] = &[
    Id::InvalidTimestamp,
    Id::NotAuthorized,
    Id::UnsupportedVersion,
    Id::ProducerFenced,
    Id::NoCommonAssignor,
    Id::OffsetOutOfRange,
    Id::UnknownTopic,
    Id::WrongBroker,
];

pub static MALFORMED: Kind = Kind {
    id: "malformed-message",
    severity: Severity::Error,
    title: "Malformed message",
    when: when! {
        any_of: [
            "A fully captured message does not match the schema of its API version.",
            "A subscription, assignment or internal topic record lacks a field.",
            "A client or a broker sends zeros outside of its messages on a TCP connection.",
        ],
        severity: "Error. Info for extra bytes that Kafka ignores after a request. Warning for a malformed \
                   assignment of an unknown protocol type.",
    },
    why: "The receiver reads wrong values, or fails and usually disconnects. Other checks usually skip \
          this message.",
    action: "Fix the sender. If it uses newer or custom messages, pass their definitions with --schemas.",
    reference: "Kafka protocol guide",
    explains: &[
        (Link::Broker, DISCONNECTS),
        (Link::Client, &[Id::RequestRefused, Id::KeepsFailing, Id::ConsumerStuck]),
    ],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("error"),
};

/// A malformed request that does no harm.
pub static PADDED: Kind = Kind {
    severity: Severity::Info,
    why: "Kafka answers as if the extra bytes were not there. Other brokers and proxies may be stricter.",
    action: "Check that the fields have the intended values. If so, nothing needs to change.",
    explains: &[],
    ..MALFORMED
};

/// Zeros on a connection that belong to no message.
pub static ZEROS: Kind = Kind {
    title: "Zeros sent outside of a message",
    why: "The receiver reads the zeros as a message of size 0, cannot parse it, and usually disconnects.",
    action: "Fix the sender: it must write only the bytes of its message, not its whole buffer.",
    proof: Proof::tables(&[TableKind::Connection]),
    ..MALFORMED
};

/// A message with extra bytes that may be a sign of another layout.
pub static OVERLONG: Kind = Kind {
    why: "Kafka and its Java client ignore extra bytes, but misread the message if the sender meant another layout. \
          Other receivers may be stricter. Other findings ignore this message.",
    ..MALFORMED
};

/// A message with a malformed record batch. No definition describes batches, so other definitions cannot help.
pub static MALFORMED_BATCH: Kind =
    Kind { action: "Fix the code that encodes the record batch in the sender.", ..MALFORMED };

/// A sound message with a payload that is not.
pub static MALFORMED_PAYLOAD: Kind = Kind {
    why: "The broker forwards these bytes without parsing them. Other group members and tools such as \
          kafka-consumer-groups.sh cannot parse them.",
    action: "Fix the client that wrote these bytes. In a response, they come from a group member, not the broker.",
    explains: &[],
    ..MALFORMED
};

pub static INVALID: Kind = Kind {
    id: "invalid-message",
    severity: Severity::Error,
    title: "Message violates a protocol rule",
    when: when! {
        any_of: [
            "A well-formed message has a value that the protocol forbids, such as an illegal topic name.",
        ],
        severity: "Error. Warning if Kafka tolerates the violation.",
    },
    why: "Retrying the same message does not help.",
    action: "Fix the field in the sender.",
    reference: "Kafka protocol guide",
    explains: &[
        (Link::Client, &[Id::RequestRefused, Id::KeepsFailing, Id::NoResponse, Id::SaslExpected]),
        (Link::Client, REJECTIONS),
    ],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("error"),
};

pub static DAMAGED: Kind = Kind {
    id: "damaged-log",
    severity: Severity::Error,
    title: "Damaged file in a log directory",
    when: when! {
        any_of: [
            "A segment, index or other broker file is malformed or contradicts another file.",
        ],
        severity: "Error. Warning if the broker can still read the file.",
    },
    why: "Damaged files can cause data loss: log recovery truncates a segment at its first corrupt batch.",
    action: "Stop the broker, back up the directory, and follow the finding's advice. Deleting the wrong file loses \
             records or exposes aborted records.",
    reference: "Kafka documentation, log",
    explains: &[],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("error"),
};

pub static UNFINISHED: Kind = Kind {
    id: "log-transaction-open",
    severity: Severity::Info,
    title: "Open transaction in the log",
    when: when! {
        any_of: [
            "Transactional records in a log directory have no commit or abort marker.",
        ],
        severity: "Always info.",
    },
    why: "This is normal for an active producer, but a hanging transaction blocks read_committed consumers.",
    action: "If the records are older than transaction.max.timeout.ms, run `kafka-transactions.sh \
             --bootstrap-server HOST:PORT find-hanging --topic NAME`. Abort only what it lists, because \
             read_committed consumers never receive aborted records.",
    reference: "KIP-664",
    explains: &[],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("error"),
};

/// A message on both legs of a relay.
const BOTH_LEGS: Proof = Proof::fields("Acks,crc,error").examples(3);

pub static RELAY_DAMAGE: Kind = Kind {
    id: "relay-damage",
    severity: Severity::Error,
    title: "Relay damages messages",
    when: when! {
        any_of: [
            "A message is well-formed when it reaches a relay, and malformed when it leaves it.",
            "A relay clears the transactional flag or the producer id of a batch.",
            "A relay acknowledges a write or a commit although the broker has rejected every attempt.",
            "A relay turns read_committed into read_uncommitted.",
        ],
        severity: "Always an error.",
    },
    why: "The receiver rejects the message or reads wrong values.",
    action: "Fix the relay. `kdissect diff` with only this capture shows what it changes.",
    reference: "Kafka protocol guide",
    explains: &[
        (Link::Client, DISCONNECTS),
        (Link::Client, &[Id::RequestRefused, Id::KeepsFailing, Id::ConsumerStuck]),
    ],
    harm: Harm::Records,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: BOTH_LEGS,
};

pub static RELAY_DUPLICATE: Kind = Kind {
    id: "relay-duplicate",
    title: "Relay sends requests twice",
    when: when! {
        any_of: [
            "A relay sends a request to the broker again on the same connection, although the first copy has \
             not failed. Requests that only read do not count.",
        ],
        severity: "Error if it has records. Otherwise a warning.",
    },
    why: "The broker carries out both copies. Unless the producer is idempotent, its records are stored twice.",
    action: "Fix the relay: it must forward each request once.",
    explains: &[(Link::Client, &[Id::RequestRefused, Id::InvalidSequence, Id::DuplicateWrites])],
    ..RELAY_DAMAGE
};

pub static RELAY_LOWERS_ACKS: Kind = Kind {
    id: "relay-lowers-acks",
    title: "Relay lowers acks",
    when: when! {
        any_of: [
            "A relay forwards a Produce request with weaker acks than the client has asked for.",
        ],
        severity: "Always an error.",
    },
    why: "The client is told that its records are safe before they are, and a change of leader can lose them.",
    action: "Fix the relay: it must forward acks unchanged.",
    explains: &[],
    ..RELAY_DAMAGE
};

pub static RELAY_DROP: Kind = Kind {
    id: "relay-drop",
    severity: Severity::Warning,
    title: "Relay drops messages",
    when: when! {
        any_of: [
            "A relay neither passes on nor answers a request, or keeps a response from the client. It then closes \
             the connection, or the client waits for 1 s. The capture has no gap on either leg, and the broker has \
             not disconnected before a request could be passed on.",
        ],
        severity: "Always a warning.",
    },
    why: "A client that expects a response runs into its timeout, and a retry can reorder or duplicate records. A write with \
          acks=0 is lost unnoticed.",
    action: "Check the access rules of the relay, which can drop a write with acks=0 on purpose. Otherwise it must pass \
             on or answer each request, and pass on each response.",
    explains: &[
        (Link::Client, DISCONNECTS),
        (Link::Client, &[Id::RetryDuplicates, Id::RetryReordered, Id::InvalidSequence]),
    ],
    ..RELAY_DAMAGE
};

/// The messages that break the order of a conversation, each with its counterpart.
const OUT_OF_STEP: Proof = Proof::fields("correlation_id,size,Acks").with(&[Related::Pair]).examples(2);

pub static RESPONSE_OUT_OF_ORDER: Kind = Kind {
    title: "Responses out of order",
    when: when! {
        any_of: [
            "A broker answers a connection's requests out of order.",
        ],
        severity: "Always an error.",
    },
    explains: &[(Link::Broker, DISCONNECTS), (Link::Client, REACTIONS)],
    proof: OUT_OF_STEP,
    action: "Fix the broker or proxy: it must answer each connection's requests in the order they were \
             sent.",
    ..described(ConversationRule::ResponseOutOfOrder)
};

pub static WRONG_CORRELATION_ID: Kind = Kind {
    title: "Response with a wrong correlation id",
    when: when! {
        any_of: [
            "A response's correlation id matches no pending request on its connection.",
        ],
        severity: "Error. Warning if the input is not a packet capture, because the request may just be \
                   missing.",
    },
    explains: &[(Link::Broker, DISCONNECTS), (Link::Client, REACTIONS)],
    proof: OUT_OF_STEP,
    action: "Fix the broker or proxy: it must copy each request's correlation id into the response.",
    ..described(ConversationRule::WrongCorrelationId)
};

pub static RESPONSE_TO_ACKS_0: Kind = Kind {
    title: "Response to acks=0",
    when: when! {
        any_of: [
            "A broker answers a Produce request with acks=0.",
        ],
        severity: "Always an error.",
    },
    explains: &[(Link::Client, REACTIONS)],
    proof: OUT_OF_STEP,
    action: "Fix the broker or proxy: it must not answer a Produce request with acks=0.",
    ..described(ConversationRule::ResponseToAcks0)
};

pub static PARTITIONS_DIFFER: Kind = Kind {
    title: "Response does not match the requested partitions",
    when: when! {
        any_of: [
            "A response omits a requested topic or partition.",
            "A response has a topic or partition that was not requested.",
        ],
        severity: "Always an error.",
    },
    explains: &[(Link::Client, REACTIONS)],
    proof: Proof::EXCHANGE,
    action: "Fix the broker or proxy: it must return a result for exactly the requested topics and \
             partitions.",
    ..described(ConversationRule::PartitionsDiffer)
};

pub static VERSION_NOT_OFFERED: Kind = Kind {
    title: "Client uses a version the broker did not offer",
    when: when! {
        any_of: [
            "A request uses a version that the broker's ApiVersions response does not list.",
        ],
        severity: "Always an error.",
    },
    explains: &[(Link::Broker, DISCONNECTS)],
    proof: Proof::fields("request_api_version,request_api_key").with(&[Related::Pair]),
    action: "Fix the client: it must use only the APIs and versions in the broker's ApiVersions response.",
    ..described(ConversationRule::VersionNotOffered)
};

pub static REQUEST_ABANDONED: Kind = Kind {
    title: "New request after a partial write",
    when: when! {
        any_of: [
            "A request starts before the previous request is complete.",
        ],
        severity: "Always an error.",
    },
    explains: &[(Link::Broker, DISCONNECTS), (Link::Broker, &[Id::MalformedMessage])],
    proof: OUT_OF_STEP,
    why: "Kafka reads the new request as the rest of the incomplete one, and misreads everything after it.",
    action: "Fix the client: after a partial write, it must reconnect before sending again.",
    ..described(ConversationRule::RequestAbandoned)
};

pub static WRONG_SIZE: Kind = Kind {
    title: "Wrong size field",
    when: when! {
        any_of: [
            "A size field is missing.",
            "A size field is little-endian.",
            "A size field does not match the length of its message.",
        ],
        severity: "Always an error.",
    },
    explains: &[(Link::Broker, DISCONNECTS), (Link::Broker, &[Id::MalformedMessage])],
    proof: OUT_OF_STEP,
    action: "Fix the sender: it must start each message with the number of bytes that follow, as a \
             big-endian int32.",
    ..described(ConversationRule::WrongSize)
};

/// A kind with the texts that a rule of a conversation has itself.
const fn described(rule: ConversationRule) -> Kind {
    Kind { id: rule.id(), why: rule.consequence(), ..MALFORMED }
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

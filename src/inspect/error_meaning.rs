//! The meaning of an error code for its client, which also depends on the request.

use crate::protocol::api_keys::{
    API_VERSIONS, CONSUMER_GROUP_DESCRIBE, GET_TELEMETRY_SUBSCRIPTIONS, HEARTBEAT, METADATA,
};
use crate::protocol::error_codes::{
    DELEGATION_TOKEN_AUTH_DISABLED, DELEGATION_TOKEN_REQUEST_NOT_ALLOWED, ELECTION_NOT_NEEDED,
    ELIGIBLE_LEADERS_NOT_AVAILABLE, FENCED_MEMBER_EPOCH, GROUP_ID_NOT_FOUND, ILLEGAL_GENERATION,
    KAFKA_STORAGE_ERROR, MEMBER_ID_REQUIRED, NEW_LEADER_ELECTED, NO_REASSIGNMENT_IN_PROGRESS,
    OFFSET_MOVED_TO_TIERED_STORAGE, OFFSET_OUT_OF_RANGE, OPERATION_NOT_ATTEMPTED,
    PREFERRED_LEADER_NOT_AVAILABLE, REBALANCE_IN_PROGRESS, REPLICA_NOT_AVAILABLE, RESOURCE_NOT_FOUND,
    SECURITY_DISABLED, STALE_MEMBER_EPOCH, TOPIC_ALREADY_EXISTS, TRANSACTIONAL_ID_NOT_FOUND,
    UNKNOWN_MEMBER_ID, UNKNOWN_SUBSCRIPTION_ID, UNKNOWN_TOPIC_ID, UNKNOWN_TOPIC_OR_PARTITION,
    UNSUPPORTED_VERSION,
};
use crate::protocol::schema::Effect;
use crate::protocol::schema::error_codes::described;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Meaning {
    /// The answer to a question, or the news that nothing is left to do. It is never a failure.
    Answer,
    /// A regular step of the protocol. It is a failure if the client never gets past it.
    Step,
    /// The client library tries again by itself.
    Retriable,
    /// The application gets the error.
    Final,
}

/// What a request is for, as far as that changes the meaning of an error code.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Purpose {
    /// Only its API is known.
    Unknown,
    /// It asks for information.
    Question,
    Fetch,
    ShareFetch,
    /// A member leaves its group.
    Leave,
    Other,
}

impl Meaning {
    /// The meaning of an error code in a response of which only the API is known.
    pub fn of_response(api: i16, code: i16) -> Meaning {
        Meaning::of_code(api, code, Purpose::Unknown, Effect::of_key(api) == Effect::Administers)
    }

    /// The meaning of an error code for a request. `is_admin` is whether that changes the cluster, or a group from outside.
    pub fn of_code(api: i16, code: i16, purpose: Purpose, is_admin: bool) -> Meaning {
        let Some(description) = described(code) else { return Meaning::Final };
        let is_question = !is_admin && matches!(purpose, Purpose::Unknown | Purpose::Question);
        match code {
            ELECTION_NOT_NEEDED | NO_REASSIGNMENT_IN_PROGRESS | NEW_LEADER_ELECTED => Meaning::Answer,
            // Another part of the response has the reason.
            OPERATION_NOT_ATTEMPTED => Meaning::Answer,
            // Applications create their topics at each start.
            TOPIC_ALREADY_EXISTS => Meaning::Answer,
            // A follower is down, and the leader serves the partition.
            REPLICA_NOT_AVAILABLE if api == METADATA => Meaning::Answer,
            GROUP_ID_NOT_FOUND
            | TRANSACTIONAL_ID_NOT_FOUND
            | RESOURCE_NOT_FOUND
            | SECURITY_DISABLED
            | DELEGATION_TOKEN_AUTH_DISABLED
            | DELEGATION_TOKEN_REQUEST_NOT_ALLOWED
                if is_question =>
            {
                Meaning::Answer
            }
            UNSUPPORTED_VERSION => match api {
                // The broker names its versions, and the client continues with one of them.
                API_VERSIONS => Meaning::Step,
                // Clients do without telemetry, and admin clients fall back to DescribeGroups.
                GET_TELEMETRY_SUBSCRIPTIONS | CONSUMER_GROUP_DESCRIBE => Meaning::Answer,
                _ => Meaning::Final,
            },
            MEMBER_ID_REQUIRED | OFFSET_MOVED_TO_TIERED_STORAGE | UNKNOWN_SUBSCRIPTION_ID => Meaning::Step,
            OFFSET_OUT_OF_RANGE => match purpose {
                _ if is_admin => Meaning::Final,
                Purpose::ShareFetch => Meaning::Step,
                Purpose::Fetch | Purpose::Unknown => Meaning::Retriable,
                _ => Meaning::Answer,
            },
            REBALANCE_IN_PROGRESS
            | UNKNOWN_MEMBER_ID
            | ILLEGAL_GENERATION
            | FENCED_MEMBER_EPOCH
            | STALE_MEMBER_EPOCH => match purpose {
                _ if is_admin && code != REBALANCE_IN_PROGRESS => Meaning::Final,
                Purpose::Leave => Meaning::Answer,
                // This is how a member learns that it must join again.
                _ if api == HEARTBEAT => Meaning::Step,
                _ => Meaning::Retriable,
            },
            // Producers and consumers would retry these.
            UNKNOWN_TOPIC_OR_PARTITION
            | UNKNOWN_TOPIC_ID
            | PREFERRED_LEADER_NOT_AVAILABLE
            | ELIGIBLE_LEADERS_NOT_AVAILABLE
            | KAFKA_STORAGE_ERROR
                if is_admin =>
            {
                Meaning::Final
            }
            _ if description.retriable => Meaning::Retriable,
            _ => Meaning::Final,
        }
    }
}

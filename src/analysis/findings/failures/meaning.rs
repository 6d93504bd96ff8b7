//! The meaning of an error code for its client, which also depends on the request.

use crate::analysis::events::{Details, Exchange, MemberAction, Refusal};
use crate::protocol::api_keys::{
    API_VERSIONS, GET_TELEMETRY_SUBSCRIPTIONS, HEARTBEAT, LEAVE_GROUP, METADATA, OFFSET_COMMIT,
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
use crate::protocol::schema::error_codes::ErrorCode;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(in crate::analysis::findings) enum Meaning {
    /// The answer to a question, or the news that nothing is left to do. It is never a failure.
    Answer,
    /// A regular step of the protocol. It is a failure if the client never gets past it.
    Step,
    /// The client library tries again by itself.
    Retriable,
    /// The application gets the error.
    Final,
}

/// The APIs with which administrators change something, by their keys.
const CHANGES: [(i16, &str); 24] = [
    (19, "CreateTopics"),
    (20, "DeleteTopics"),
    (21, "DeleteRecords"),
    (30, "CreateAcls"),
    (31, "DeleteAcls"),
    (33, "AlterConfigs"),
    (34, "AlterReplicaLogDirs"),
    (37, "CreatePartitions"),
    (38, "CreateDelegationToken"),
    (39, "RenewDelegationToken"),
    (40, "ExpireDelegationToken"),
    (42, "DeleteGroups"),
    (43, "ElectLeaders"),
    (44, "IncrementalAlterConfigs"),
    (45, "AlterPartitionReassignments"),
    (47, "OffsetDelete"),
    (49, "AlterClientQuotas"),
    (51, "AlterUserScramCredentials"),
    (57, "UpdateFeatures"),
    (64, "UnregisterBroker"),
    (80, "AddRaftVoter"),
    (81, "RemoveRaftVoter"),
    (91, "AlterShareGroupOffsets"),
    (92, "DeleteShareGroupOffsets"),
];
/// Admin clients try this first, and fall back to DescribeGroups.
const CONSUMER_GROUP_DESCRIBE: i16 = 69;

impl Meaning {
    /// Whether an error code is an [answer](Meaning::Answer).
    pub fn is_answer(exchange: &Exchange, error: &Refusal) -> bool {
        Meaning::of(exchange, error, is_admin(exchange)) == Meaning::Answer
    }

    pub(super) fn of(exchange: &Exchange, error: &Refusal, is_admin: bool) -> Meaning {
        Meaning::of_code(exchange.api, error.code, Some(&exchange.details), is_admin)
    }

    /// The meaning of an error code in a response of which only the API is known.
    pub fn of_response(api: i16, code: i16) -> Meaning {
        Meaning::of_code(api, code, None, CHANGES.iter().any(|(key, _)| *key == api))
    }

    fn of_code(api: i16, code: i16, details: Option<&Details>, is_admin: bool) -> Meaning {
        let Some(description) = described(code) else { return Meaning::Final };
        let is_question =
            !is_admin && matches!(details, None | Some(Details::Other(_) | Details::CommittedOffsets(_)));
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
                GET_TELEMETRY_SUBSCRIPTIONS | CONSUMER_GROUP_DESCRIBE => Meaning::Answer,
                _ => Meaning::Final,
            },
            MEMBER_ID_REQUIRED | OFFSET_MOVED_TO_TIERED_STORAGE | UNKNOWN_SUBSCRIPTION_ID => Meaning::Step,
            OFFSET_OUT_OF_RANGE => match details {
                _ if is_admin => Meaning::Final,
                Some(Details::Fetch(fetch)) if fetch.is_share => Meaning::Step,
                Some(Details::Fetch(_)) | None => Meaning::Retriable,
                _ => Meaning::Answer,
            },
            REBALANCE_IN_PROGRESS
            | UNKNOWN_MEMBER_ID
            | ILLEGAL_GENERATION
            | FENCED_MEMBER_EPOCH
            | STALE_MEMBER_EPOCH => match details {
                _ if is_admin && code != REBALANCE_IN_PROGRESS => Meaning::Final,
                Some(Details::Membership(member)) if member.action == MemberAction::Leaves => Meaning::Answer,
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

/// Whether a request changes the cluster, or changes a group from outside.
pub(super) fn is_admin(exchange: &Exchange) -> bool {
    match &exchange.details {
        Details::Commit(offsets) => {
            exchange.api == OFFSET_COMMIT && offsets.member_id.is_empty() && !offsets.partitions.is_empty()
        }
        Details::Membership(member) if exchange.api == LEAVE_GROUP => {
            member.members.iter().take(1).any(|one| one.id.is_empty() && one.instance_id.is_some())
        }
        _ => CHANGES.iter().any(|(key, _)| *key == exchange.api),
    }
}

/// The description of an error code, if it is known.
pub(in crate::analysis::findings) fn described(code: i16) -> Option<&'static ErrorCode> {
    ErrorCode::all().iter().find(|known| known.code == code)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::analysis::testing::CATALOGUE;

    #[test]
    fn keys_have_the_names_of_their_apis() {
        for (key, name) in CHANGES.into_iter().chain([(CONSUMER_GROUP_DESCRIBE, "ConsumerGroupDescribe")]) {
            assert_eq!(CATALOGUE.api_name(key), name);
        }
    }
}

//! The meaning of an error code in an exchange.

use crate::analysis::cluster::is_control_request;
use crate::analysis::events::{Details, Exchange, MemberAction, Refusal};
pub(in crate::analysis::findings) use crate::inspect::error_meaning::Meaning;
use crate::inspect::error_meaning::Purpose;
use crate::protocol::api_keys::{LEAVE_GROUP, OFFSET_COMMIT};
use crate::protocol::error_codes::{
    FENCED_LEADER_EPOCH, INELIGIBLE_REPLICA, INVALID_UPDATE_VERSION, STALE_BROKER_EPOCH,
    STALE_CONTROLLER_EPOCH,
};
use crate::protocol::schema::Effect;

impl Meaning {
    /// Whether an error code is an [answer](Meaning::Answer).
    pub(in crate::analysis::findings) fn is_answer(exchange: &Exchange, error: &Refusal) -> bool {
        Meaning::of(exchange, error, is_admin(exchange)) == Meaning::Answer
    }

    pub(super) fn of(exchange: &Exchange, error: &Refusal, is_admin: bool) -> Meaning {
        if is_control_request(exchange.api) {
            match error.code {
                // For a partition, these say that the receiver already has this leader epoch or a later one.
                STALE_CONTROLLER_EPOCH | FENCED_LEADER_EPOCH if error.topic.is_some() => {
                    return Meaning::Answer;
                }
                // The follower is starting or stopping, and joins the ISR later.
                INELIGIBLE_REPLICA => return Meaning::Answer,
                // The sender resigns or catches up by itself, and no application gets the error.
                STALE_CONTROLLER_EPOCH | STALE_BROKER_EPOCH | INVALID_UPDATE_VERSION => {
                    return Meaning::Retriable;
                }
                _ => {}
            }
        }
        let purpose = match &exchange.details {
            Details::Other(_) | Details::CommittedOffsets(_) => Purpose::Question,
            Details::Fetch(fetch) if fetch.is_share => Purpose::ShareFetch,
            Details::Fetch(_) => Purpose::Fetch,
            Details::Membership(member) if member.action == MemberAction::Leaves => Purpose::Leave,
            _ => Purpose::Other,
        };
        Meaning::of_code(exchange.api, error.code, purpose, is_admin)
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
        _ => Effect::of_key(exchange.api) == Effect::Administers && !is_control_request(exchange.api),
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn a_refused_unregister_controller_is_a_finding() {
        const NOT_CONTROLLER: i16 = 41;
        let causes = |api, is_repeated| {
            let mut talk = refused((api, 0), "ErrorCode", NOT_CONTROLLER.into(), 1, 100);
            if is_repeated {
                talk.exchange(50000, (api, 0), 1, &[], &[]);
            }
            talk.wait(30_000);
            talk.ping(50000);
            talk.causes()
        };
        assert_eq!(causes("UnregisterController", false), [("request-refused", Warning)]);
        assert_eq!(causes("UnregisterController", true), []);
        // A controller repeats its registration by itself.
        assert_eq!(causes("ControllerRegistration", false), []);
    }
}

//! The last sign of life of each group member. A member is known by its id: it can change its connection, and
//! several can share one, or a client id.

use std::hash::BuildHasher;

use super::failures::view_since;
use super::rows::Rows;
use crate::analysis::Protocol;
use crate::analysis::cluster::{ClientKey, Cluster, GroupKey};
use crate::analysis::events::{Exchange, MemberAction, Membership, Stamp};
use crate::protocol::error_codes::REBALANCE_IN_PROGRESS;
use crate::support::budget::Budget;

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct MemberKey {
    pub group: GroupKey,
    /// A hash of the member id.
    id: u64,
}

impl MemberKey {
    pub fn new(group: GroupKey, id: &str) -> MemberKey {
        MemberKey { group, id: foldhash::quality::FixedState::default().hash_one(id) }
    }
}

/// The members that have neither left nor learned of their removal.
pub(super) struct Members(pub Rows<MemberKey, Presence, 0>);

#[derive(Clone, Copy, Default)]
pub(super) struct Presence {
    pub client: ClientKey,
    pub connection: u64,
    pub protocol: Protocol,
    /// Its last message.
    pub seen: Stamp,
    /// Only members of the classic protocol state it.
    pub session_timeout_ms: Option<i32>,
    /// Whether it has an instance id, with which it stays a member after it is closed (KIP-345).
    pub is_static: bool,
}

impl Presence {
    /// The longest time before a request in which the member certainly sent no heartbeat.
    pub fn silence_before(&self, exchange: &Exchange, cluster: &Cluster) -> i64 {
        let view = view_since(self.connection, exchange);
        cluster.coverage().longest_observed(view.requests(), self.seen.time, exchange.request.time)
    }
}

impl Members {
    pub fn new(budget: &Budget) -> Members {
        Members(Rows::new(budget))
    }

    pub fn add(&mut self, exchange: &Exchange, group: GroupKey, member: &Membership) {
        let key = MemberKey::new(group, &member.member.id);
        let error = exchange.status().code();
        // A member that waits for a response is not silent, and one that is sent elsewhere can be out of sight.
        let is_waiting = exchange.response.is_none() && member.action != MemberAction::Heartbeat;
        if member.action == MemberAction::Leaves
            || is_waiting
            || error.is_some_and(|code| code != REBALANCE_IN_PROGRESS)
        {
            self.0.remove(key);
        } else if !member.member.id.is_empty()
            && let Some(known) = self.0.at(key).filter(|known| known.seen.number <= exchange.last().number)
        {
            *known = Presence {
                client: exchange.client,
                connection: exchange.connection,
                protocol: member.protocol,
                seen: exchange.last(),
                is_static: known.is_static || member.member.instance_id.is_some(),
                session_timeout_ms: member.session_timeout_ms.or(known.session_timeout_ms),
            };
        }
    }
}

/// The config for the session timeout. Since KIP-848 it belongs to the broker, and clients refuse their own.
pub(super) fn session_timeout_config(protocol: Protocol) -> &'static str {
    match protocol {
        Protocol::Classic => "session.timeout.ms",
        Protocol::Consumer => "the broker's group.consumer.session.timeout.ms",
        Protocol::Share => "the broker's group.share.session.timeout.ms",
        Protocol::Streams => "the broker's group.streams.session.timeout.ms",
    }
}

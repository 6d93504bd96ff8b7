//! When each kind of access last worked. An error after a success shows a change, and not a mistake in the setup.

use crate::analysis::cluster::{ClientKey, Cluster, GroupKey, TopicKey, TransactionKey};
use crate::analysis::events::{Details, Exchange, Outcome, Refusal, Status};
use crate::analysis::findings::tools::rows::Rows;
use crate::capture::{Duration, Time};
use crate::protocol::api_keys::{
    ADD_PARTITIONS_TO_TXN, API_VERSIONS, FETCH, LIST_OFFSETS, METADATA, OFFSET_COMMIT, OFFSET_FETCH, PRODUCE,
    SASL_AUTHENTICATE, SASL_HANDSHAKE, SHARE_FETCH, TXN_OFFSET_COMMIT,
};
use crate::protocol::error_codes::{
    GROUP_AUTHORIZATION_FAILED, SASL_AUTHENTICATION_FAILED, TOPIC_AUTHORIZATION_FAILED,
    TRANSACTIONAL_ID_AUTHORIZATION_FAILED, UNKNOWN_TOPIC_ID, UNKNOWN_TOPIC_OR_PARTITION,
};
use crate::support::budget::Budget;

/// The time within which a client asks some broker for the name of a topic whose id has failed.
const REFRESH: Duration = Duration::from_secs(10);

pub(super) struct Successes {
    last: Rows<(ClientKey, Access), Time, 0>,
    /// The last topic id without a name that stopped working for each client.
    failed_ids: Rows<ClientKey, FailedId, 0>,
}

/// The last success of an access that was refused later.
#[derive(Clone, Copy)]
pub(in crate::analysis::findings) struct EarlierSuccess {
    pub time: Time,
    /// Whether it was for a topic id, which only the time of its error ties to the name that was refused.
    pub is_inferred: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Access {
    /// Any request after the login, by the port.
    Listener(u16),
    Write(TopicKey),
    Read(TopicKey),
    Group(GroupKey),
    Transaction(TransactionKey),
}

struct FailedId {
    is_denied: bool,
    success: Time,
    error: Time,
}

impl Successes {
    pub fn new(budget: &Budget) -> Successes {
        Successes { last: Rows::new(budget), failed_ids: Rows::new(budget) }
    }

    pub fn completed(&mut self, exchange: &Exchange) {
        let Some(time) = exchange.last().time else { return };
        if exchange.outcome != Outcome::Answered
            || matches!(exchange.api, API_VERSIONS | SASL_HANDSHAKE | SASL_AUTHENTICATE)
        {
            return;
        }
        // The partitions of a topic follow each other, and need one look-up.
        let mut previous = None;
        let mut add = |access: Access| {
            if previous.replace(access) != Some(access) {
                self.last.set((exchange.client, access), time);
            }
        };
        add(Access::Listener(exchange.broker.port));
        match &exchange.details {
            Details::Produce(produce) => {
                for row in produce.partitions.iter().filter(|row| row.status == Status::Succeeded) {
                    add(Access::Write(row.partition.topic));
                }
            }
            Details::Fetch(fetch) if fetch.replica.is_none() => {
                for row in fetch.partitions.iter().filter(|row| row.status == Status::Succeeded) {
                    add(Access::Read(row.partition.topic));
                }
            }
            Details::Membership(_) | Details::Commit(_) if exchange.succeeded() => {
                exchange.group().map(Access::Group).into_iter().for_each(add);
            }
            Details::Transaction(_) if exchange.succeeded() => {
                exchange.transactional_id.map(Access::Transaction).into_iter().for_each(add);
            }
            _ => {}
        }
    }

    /// Adds an error. Returns the last success that shows that its cause is new.
    pub fn refused(
        &mut self,
        exchange: &Exchange,
        error: &Refusal,
        cluster: &Cluster,
    ) -> Option<EarlierSuccess> {
        let client = exchange.client;
        let last = |access| self.last.get((client, access)).copied();
        let of_topic = |topic| last(Access::Write(topic)).max(last(Access::Read(topic)));
        let success = match (error.code, exchange.api) {
            (SASL_AUTHENTICATION_FAILED, _) => last(Access::Listener(exchange.broker.port)),
            (GROUP_AUTHORIZATION_FAILED, _) => last(Access::Group(error.group.or(exchange.group())?)),
            (TRANSACTIONAL_ID_AUTHORIZATION_FAILED, _) => {
                last(Access::Transaction(exchange.transactional_id?))
            }
            (TOPIC_AUTHORIZATION_FAILED, PRODUCE | ADD_PARTITIONS_TO_TXN) => {
                last(Access::Write(error.topic?))
            }
            (TOPIC_AUTHORIZATION_FAILED, FETCH | SHARE_FETCH | OFFSET_COMMIT | TXN_OFFSET_COMMIT) => {
                last(Access::Read(error.topic?))
            }
            // These need the right to describe the topic, which both of the others include.
            (TOPIC_AUTHORIZATION_FAILED, METADATA | LIST_OFFSETS | OFFSET_FETCH)
            | (UNKNOWN_TOPIC_OR_PARTITION | UNKNOWN_TOPIC_ID, _) => of_topic(error.topic?),
            _ => return None,
        };
        let now = exchange.last().time?;
        let is_denied = error.code == TOPIC_AUTHORIZATION_FAILED;
        if let Some(time) = success {
            if error.topic.and_then(|topic| cluster.topic(topic)).is_some_and(|topic| !topic.is_named) {
                self.failed_ids.set(client, FailedId { is_denied, success: time, error: now });
            }
            return Some(EarlierSuccess { time, is_inferred: false });
        }
        // Only a successful Metadata response ties a name to its id, and a capture can lack that.
        let id = self.failed_ids.get(client)?;
        let is_same = exchange.api == METADATA && id.is_denied == is_denied && now - id.error <= REFRESH;
        is_same.then_some(EarlierSuccess { time: id.success, is_inferred: true })
    }
}

//! The rules. Each file has the description (`KIND`), the thresholds, the `State` that it keeps while it observes
//! events, `report`, which judges at the end, and tests with the nearest healthy case.
//!
//! Rules about error codes, leaders, followers and failing connections need no state: they judge the histories in the
//! [`Report`].

mod aborted_records;
mod acks_one;
mod acks_zero;
mod advertised_differently;
mod advertised_loopback;
mod advertised_unreachable;
mod advertised_unused;
mod authentication_failed;
mod behind_fetch;
mod black_hole;
mod broker_down;
mod broker_frozen;
mod broker_unreachable;
mod commit_mismatch;
mod commits_stopped;
mod connection_churn;
mod connection_timer;
mod consumer_stopped;
mod consumer_stuck;
mod controller_listener;
mod delayed_ack;
mod duplicate_writes;
mod empty_fetches;
mod error_burst;
mod fetch_limited;
mod fetch_size;
mod future_timestamps;
mod growing_lag;
mod hot_partition;
mod idle_connection_dropped;
mod idle_members;
mod instance_fenced;
mod invalid_sequence;
mod invalid_timestamp;
mod keeps_failing;
mod keys_spread;
mod late_heartbeats;
mod leaders_not_preferred;
mod log_truncated;
mod many_commits;
mod metadata_storm;
mod no_brokers;
mod no_commits;
mod no_common_assignor;
mod no_coordinator;
mod no_keys;
mod no_leader;
mod no_response;
mod no_timestamps;
mod not_authorized;
mod not_enough_replicas;
mod offset_out_of_range;
mod other_protocol;
mod packet_loss;
mod partition_paused;
mod partitioner_mismatch;
mod password_unencrypted;
mod poll_interval_exceeded;
mod producer_fenced;
mod producer_waits;
mod proxy_header_refused;
mod rack_mismatch;
mod rebalance_loop;
mod reconnect_loop;
mod records_deleted;
mod records_late;
mod records_repeated;
mod records_skipped;
mod records_too_large;
mod records_unread;
mod removed_version;
mod replica_behind;
mod request_refused;
mod request_timeout;
mod retry_duplicates;
mod retry_reordered;
mod sasl_expected;
mod secrets_unencrypted;
mod separate_groups;
mod session_expired;
mod shared_address;
mod slow_connect;
mod slow_follower;
mod slow_rebalance;
mod slow_responses;
mod small_batches;
mod small_fetches;
mod small_transactions;
mod stable_offset_stuck;
mod throttled;
mod tls_expected;
mod tls_handshake_failed;
mod tls_refused;
mod topic_dropped;
mod topic_recreated;
mod transaction_open;
mod transactions_aborted;
mod tunnel_refused;
mod two_clusters;
mod unclean_election;
mod uncompressed;
mod unfinished_work;
mod unknown_topic;
mod unsubscribed_assignment;
mod unsupported_version;
mod unusual_records;
mod wrong_broker;
mod wrong_topic;
mod zero_window;

/// What most rules use.
mod prelude {
    pub(super) use super::{Observer, route};
    pub(super) use crate::analysis::cluster::{
        ClientKey, Cluster, ClusterKey, GroupKey, MemberKey, NodeKey, PartitionKey, Presence, Sender,
        Standing, TopicKey, TransactionKey,
    };
    pub(super) use crate::analysis::connections::Fate;
    pub(super) use crate::analysis::coverage::View;
    pub(super) use crate::analysis::events::{
        Closed, Details, Exchange, Fetch, Fetched, MemberAction, Membership, Metadata, Outcome, Produce,
        Sent, Stamp, Status, error_name, error_text,
    };
    pub(super) use crate::analysis::findings::Severity::{Error, Info, Warning};
    pub(super) use crate::analysis::findings::availability::{address, is_local};
    pub(super) use crate::analysis::findings::diagnosis::{Key, Link};
    pub(super) use crate::analysis::findings::episodes::{End, Episode, Episodes, Threshold};
    pub(super) use crate::analysis::findings::report::{Report, Route, counted, listed, node_name};
    pub(super) use crate::analysis::findings::rows::Rows;
    pub(super) use crate::analysis::findings::time::{MILLISECOND, SECOND, Samples, after, between};
    pub(super) use crate::analysis::findings::turns::Turn;
    pub(super) use crate::analysis::findings::{Evidence, Kind, Subject};
    pub(super) use crate::analysis::ledger::{
        AccountKey, Commit, Delivery, Entry, Ledger, Move, Reader, ReaderAccount, StartReason,
    };
    pub(super) use crate::analysis::names::short;
    pub(super) use crate::capture::{CaptureNote, Endpoint, Segment, Side, Time, duration};
    pub(super) use crate::protocol::api_keys::*;
    pub(super) use crate::protocol::error_codes::*;
    pub(super) use crate::support::budget::Budget;
}

use prelude::*;

/// The state of a rule. It gets the events that match the filter.
///
/// A request without a response is completed when its connection is closed, which can be long after the events
/// that followed it. So rules compare times, and do not rely on the order of these events.
pub(super) trait Observer {
    fn new(budget: &Budget) -> Self;

    /// Any message.
    fn sent(&mut self, _: &Sent) {}

    /// A request with its frame, at the time that it is sent.
    fn requested(&mut self, _: &Exchange, _: &[u8], _: &Cluster) {}

    /// A request of any API with its outcome. The following methods get those of their APIs afterwards.
    fn completed(&mut self, _: &Exchange, _: &Turn, _: &Cluster) {}

    /// A complete Metadata response.
    fn advertised(&mut self, _: &Exchange, _: &Metadata) {}

    fn produced(&mut self, _: &Exchange, _: &Produce, _: &Cluster) {}

    /// An answered Fetch request of a consumer that is not in a share group.
    fn fetched(&mut self, _: &Exchange, _: &Fetch, _: &Cluster) {}

    /// Each partition of such a request, with the account of its reader, which already reflects it.
    fn read(&mut self, _: &Exchange, _: &Fetch, _: &Fetched, _: &ReaderAccount) {}

    fn member(&mut self, _: &Exchange, _: GroupKey, _: &Membership, _: &Cluster) {}

    /// A change in the ledger, with the exchange that made it.
    fn booked(&mut self, _: &Entry, _: &Exchange, _: &Ledger) {}

    fn closed(&mut self, _: &Closed<'_>, _: &Cluster) {}

    /// A segment of any connection that announces a full receive window.
    fn full_window(&mut self, _: &Segment<'_>) {}

    fn note(&mut self, _: &CaptureNote) {}
}

impl Rules {
    /// Lets each rule judge. Their order does not matter.
    pub fn report(self, report: &mut Report<'_>) {
        #[cfg(test)]
        self.assert_any_order(report);
        JUDGES.iter().for_each(|judge| judge(&self, report));
    }

    /// Makes the input of every unit test a test of the reverse order too.
    #[cfg(test)]
    fn assert_any_order(&self, report: &mut Report<'_>) {
        let known = report.findings.len();
        let [backward, forward] = [JUDGES.iter().rev().copied().collect(), JUDGES.to_vec()].map(|judges| {
            judges.iter().for_each(|judge| judge(self, report));
            let found = report.findings.drain(known..);
            let mut found: Vec<_> =
                found.map(|one| (one.kind.id, one.severity, one.detail, one.action)).collect();
            found.sort();
            found
        });
        if report.dropped.is_none() {
            assert_eq!(backward, forward, "a rule depends on the order of rules");
        }
    }
}

fn route(closed: &Closed<'_>) -> Route {
    (closed.connection.client.address, closed.connection.broker)
}

/// Defines [`Rules`] with a field for each state. Calls are static, so a rule costs nothing for the events that it
/// does not observe.
macro_rules! rules {
    ($($rule:ident $(($state:ident))?,)*) => {
        /// The kinds of all rules, the more fundamental causes first.
        pub(super) static KINDS: &[&Kind] = &[$(&$rule::KIND),*];

        /// The states of all rules.
        pub(super) struct Rules {
            $($($rule: $rule::$state,)?)*
        }

        /// The `report` function of each rule.
        const JUDGES: &[fn(&Rules, &mut Report<'_>)] = &[
            $(|_rules, report| $rule::report($(&_rules.$rule as &$rule::$state,)? report)),*
        ];

        impl Observer for Rules {
            fn new(budget: &Budget) -> Rules {
                Rules { $($($rule: $rule::$state::new(budget),)?)* }
            }

            rules!(@forward [$($($rule $state)?)*]
                sent(sent: &Sent)
                requested(exchange: &Exchange, frame: &[u8], cluster: &Cluster)
                completed(exchange: &Exchange, turn: &Turn, cluster: &Cluster)
                advertised(exchange: &Exchange, metadata: &Metadata)
                produced(exchange: &Exchange, produce: &Produce, cluster: &Cluster)
                fetched(exchange: &Exchange, fetch: &Fetch, cluster: &Cluster)
                read(exchange: &Exchange, fetch: &Fetch, row: &Fetched, account: &ReaderAccount)
                member(exchange: &Exchange, group: GroupKey, member: &Membership, cluster: &Cluster)
                booked(entry: &Entry, exchange: &Exchange, ledger: &Ledger)
                closed(closed: &Closed<'_>, cluster: &Cluster)
                full_window(segment: &Segment<'_>)
                note(note: &CaptureNote));
        }
    };
    (@forward $rules:tt $($method:ident($($name:ident: $type:ty),*))*) => {
        $(fn $method(&mut self, $($name: $type),*) {
            rules!(@call self $rules $method ($($name),*));
        })*
    };
    (@call $self:ident [$($rule:ident $state:ident)*] $method:ident $arguments:tt) => {
        $($self.$rule.$method $arguments;)*
    };
}

rules! {
    // Cannot connect.
    advertised_loopback(State),
    advertised_differently(State),
    advertised_unreachable,
    no_brokers(State),
    shared_address(State),
    two_clusters(State),
    tunnel_refused(State),
    proxy_header_refused,
    tls_handshake_failed,
    tls_refused,
    tls_expected,
    other_protocol,
    controller_listener(State),
    sasl_expected,
    authentication_failed,
    connection_timer,
    idle_connection_dropped(State),
    // Refused for a known reason.
    not_authorized,
    unsupported_version,
    records_too_large,
    not_enough_replicas,
    invalid_sequence,
    producer_fenced(State),
    instance_fenced(State),
    invalid_timestamp,
    no_common_assignor(State),
    // Down or slow.
    broker_down,
    no_leader,
    no_coordinator,
    broker_unreachable(State),
    advertised_unused(State),
    black_hole(State),
    throttled(State),
    broker_frozen(State),
    replica_behind,
    slow_follower(State),
    slow_connect(State),
    // Lost or doubled.
    topic_recreated(State),
    log_truncated,
    unclean_election,
    records_deleted,
    offset_out_of_range(State),
    retry_duplicates(State),
    retry_reordered(State),
    partitioner_mismatch(State),
    keys_spread,
    // Stuck.
    unsubscribed_assignment(State),
    poll_interval_exceeded(State),
    session_expired(State),
    consumer_stuck(State),
    consumer_stopped,
    stable_offset_stuck(State),
    // Imbalances of the ledger.
    commit_mismatch(State),
    wrong_topic,
    records_unread(State),
    partition_paused,
    topic_dropped,
    aborted_records(State),
    separate_groups,
    records_late(State),
    records_skipped(State),
    records_repeated(State),
    commits_stopped(State),
    duplicate_writes,
    unusual_records,
    // Stuck for other reasons.
    unknown_topic,
    slow_rebalance(State),
    idle_members(State),
    growing_lag(State),
    wrong_broker,
    // The error codes without a rule of their own.
    request_refused,
    keeps_failing,
    // Symptoms.
    no_response(State),
    slow_responses(State),
    request_timeout(State),
    reconnect_loop(State),
    connection_churn(State),
    metadata_storm(State),
    rebalance_loop(State),
    late_heartbeats(State),
    transaction_open(State),
    transactions_aborted(State),
    error_burst(State),
    packet_loss(State),
    zero_window(State),
    // Risks.
    rack_mismatch(State),
    leaders_not_preferred,
    acks_zero(State),
    future_timestamps(State),
    no_timestamps(State),
    password_unencrypted(State),
    secrets_unencrypted(State),
    removed_version(State),
    // Efficiency.
    delayed_ack(State),
    small_transactions,
    producer_waits,
    many_commits,
    fetch_limited,
    hot_partition(State),
    unfinished_work,
    small_batches(State),
    uncompressed(State),
    empty_fetches(State),
    fetch_size(State),
    small_fetches(State),
    no_keys,
    no_commits,
    behind_fetch(State),
    acks_one(State),
}

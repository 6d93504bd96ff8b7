//! The rules. Each file has the description (`KIND`), the thresholds, the `State` that it keeps while it observes
//! events, `report`, which judges at the end, and tests with the nearest healthy case. A rule with several triggers has
//! a function for each.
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
mod batch_before_offset;
mod behind_fetch;
mod black_hole;
mod broker_down;
mod broker_frozen;
mod broker_unreachable;
mod commit_mismatch;
mod commits_outside_transaction;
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
mod high_watermark_too_low;
mod hot_partition;
mod idle_connection_dropped;
mod idle_members;
mod instance_fenced;
mod invalid_sequence;
mod invalid_timestamp;
mod keeps_failing;
mod keys_spread;
mod late_heartbeats;
mod leader_not_listed;
mod leaders_not_preferred;
mod link_saturated;
mod log_truncated;
mod many_commits;
mod member_vanished;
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
mod offset_beyond_end;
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
mod replication_stalled;
mod request_refused;
mod request_timeout;
mod restart_loop;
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
mod zookeeper_unreachable;

/// What most rules use.
mod prelude {
    pub(super) use super::{Id, Observer, route};
    pub(super) use crate::analysis::TableKind;
    pub(super) use crate::analysis::cluster::{
        ClientKey, Cluster, ClusterKey, GroupKey, MemberKey, NodeKey, PartitionKey, Presence, Sender,
        Standing, TopicKey, TransactionKey,
    };
    pub(super) use crate::analysis::connections::Fate;
    pub(super) use crate::analysis::coverage::View;
    pub(super) use crate::analysis::events::{
        Closed, Details, Exchange, Fetch, Fetched, MemberAction, Membership, Metadata, Outcome, Produce,
        Sent, SlowAck, Stamp, Status, error_name, error_text,
    };
    pub(super) use crate::analysis::findings::Related::{Next, Pair, Previous};
    pub(super) use crate::analysis::findings::Severity::{Error, Info, Warning};
    pub(super) use crate::analysis::findings::diagnosis::{Key, Link, Reach};
    pub(super) use crate::analysis::findings::kind::{Codes, Harm, Proof, Role, when};
    pub(super) use crate::analysis::findings::report::{Report, Route, node_name};
    pub(super) use crate::analysis::findings::tools::episodes::{End, Episode, Episodes, Threshold};
    pub(super) use crate::analysis::findings::tools::rows::Rows;
    pub(super) use crate::analysis::findings::views::availability::{address, is_local};
    pub(super) use crate::analysis::findings::{Evidence, Kind, Subject};
    pub(super) use crate::analysis::intervals::Samples;
    pub(super) use crate::analysis::ledger::{
        AccountKey, Commit, Delivery, Ledger, LedgerEntry, Move, Reader, ReaderAccount, StartReason,
    };
    pub(super) use crate::analysis::names::{
        capitalized, counted, listed, listed_as, listed_with_and, short,
    };
    pub(super) use crate::analysis::waits::Turn;
    pub(super) use crate::capture::{
        CaptureNote, Duration, Endpoint, Period, SECOND, Segment, Side, Time, elapsed,
    };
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

    /// A request with its outcome that counts on the other leg of a relay. Only the key of its client is valid.
    fn relayed(&mut self, _: &Exchange) {}

    /// A complete Metadata response.
    fn advertised(&mut self, _: &Exchange, _: &Metadata) {}

    fn produced(&mut self, _: &Exchange, _: &Produce, _: &Cluster) {}

    /// An answered Fetch request of a consumer that is not in a share group.
    fn fetched(&mut self, _: &Exchange, _: &Fetch, _: &Cluster) {}

    /// Each partition of such a request, with the account of its reader, which already reflects it.
    fn read(&mut self, _: &Exchange, _: &Fetch, _: &Fetched, _: &ReaderAccount) {}

    fn member(&mut self, _: &Exchange, _: GroupKey, _: &Membership, _: &Cluster) {}

    /// A change in the ledger, with the exchange that made it.
    fn booked(&mut self, _: &LedgerEntry, _: &Exchange, _: &Ledger) {}

    fn closed(&mut self, _: &Closed<'_>, _: &Cluster) {}

    /// A segment of any connection that announces a full receive window.
    fn full_window(&mut self, _: &Segment<'_>) {}

    /// A late TCP acknowledgment on any connection.
    fn slow_ack(&mut self, _: &SlowAck, _: &Cluster) {}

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

/// Defines [`Id`], and [`Rules`] with a field for each state. Calls are static, so a rule costs nothing for the
/// events that it does not observe.
macro_rules! rules {
    (conformance { $($fault:ident: $kind:ident,)* } $($id:ident: $rule:ident $(($state:ident))?,)*) => {
        /// A kind of finding, as rules name each other.
        #[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
        #[expect(clippy::enum_variant_names, reason = "the variants are the ids of findings, such as wrong-correlation-id")]
        pub(crate) enum Id {
            $($fault,)*
            $($id,)*
        }

        impl Id {
            /// All ids, in the order of the list.
            pub const ALL: &[Id] = &[$(Id::$fault,)* $(Id::$id,)*];

            /// The ids of findings about bytes that break the protocol.
            pub const CONFORMANCE: &[Id] = &[$(Id::$fault,)*];

            pub fn kind(self) -> &'static Kind {
                match self {
                    $(Id::$fault => &super::conformance::kinds::$kind,)*
                    $(Id::$id => &$rule::KIND,)*
                }
            }
        }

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
                relayed(exchange: &Exchange)
                advertised(exchange: &Exchange, metadata: &Metadata)
                produced(exchange: &Exchange, produce: &Produce, cluster: &Cluster)
                fetched(exchange: &Exchange, fetch: &Fetch, cluster: &Cluster)
                read(exchange: &Exchange, fetch: &Fetch, row: &Fetched, account: &ReaderAccount)
                member(exchange: &Exchange, group: GroupKey, member: &Membership, cluster: &Cluster)
                booked(entry: &LedgerEntry, exchange: &Exchange, ledger: &Ledger)
                closed(closed: &Closed<'_>, cluster: &Cluster)
                full_window(segment: &Segment<'_>)
                slow_ack(slow: &SlowAck, cluster: &Cluster)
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

impl Id {
    /// Up to here, the list has the causes that stop or throttle requests outright.
    pub const LAST_OUTAGE: Id = Id::BrokerFrozen;
    /// From here on, the list has symptoms, risks and inefficiencies.
    pub const FIRST_SYMPTOM: Id = Id::NoResponse;
}

// The more fundamental causes come first.
rules! {
    conformance {
        RelayDamage: RELAY_DAMAGE,
        RelayDuplicate: RELAY_DUPLICATE,
        RelayLowersAcks: RELAY_LOWERS_ACKS,
        RelayDrop: RELAY_DROP,
        ResponseOutOfOrder: RESPONSE_OUT_OF_ORDER,
        WrongCorrelationId: WRONG_CORRELATION_ID,
        ResponseToAcks0: RESPONSE_TO_ACKS_0,
        PartitionsDiffer: PARTITIONS_DIFFER,
        VersionNotOffered: VERSION_NOT_OFFERED,
        RequestAbandoned: REQUEST_ABANDONED,
        WrongSize: WRONG_SIZE,
        MalformedMessage: MALFORMED,
        InvalidMessage: INVALID,
        DamagedLog: DAMAGED,
        LogTransactionOpen: UNFINISHED,
    }
    // Rules of the protocol that need the state of the cluster.
    LeaderNotListed: leader_not_listed(State),
    BatchBeforeOffset: batch_before_offset(State),
    HighWatermarkTooLow: high_watermark_too_low(State),
    // Cannot connect.
    AdvertisedLoopback: advertised_loopback(State),
    AdvertisedDifferently: advertised_differently(State),
    AdvertisedUnreachable: advertised_unreachable,
    NoBrokers: no_brokers(State),
    SharedAddress: shared_address(State),
    TwoClusters: two_clusters(State),
    TunnelRefused: tunnel_refused(State),
    ProxyHeaderRefused: proxy_header_refused,
    TlsHandshakeFailed: tls_handshake_failed,
    TlsRefused: tls_refused,
    TlsExpected: tls_expected,
    OtherProtocol: other_protocol,
    ControllerListener: controller_listener(State),
    SaslExpected: sasl_expected,
    AuthenticationFailed: authentication_failed,
    ConnectionTimer: connection_timer,
    IdleConnectionDropped: idle_connection_dropped(State),
    // Refused for a known reason.
    NotAuthorized: not_authorized,
    UnsupportedVersion: unsupported_version(State),
    RecordsTooLarge: records_too_large(State),
    NotEnoughReplicas: not_enough_replicas,
    InvalidSequence: invalid_sequence(State),
    ProducerFenced: producer_fenced(State),
    InstanceFenced: instance_fenced(State),
    InvalidTimestamp: invalid_timestamp,
    NoCommonAssignor: no_common_assignor(State),
    // Down or slow.
    ZookeeperUnreachable: zookeeper_unreachable,
    BrokerDown: broker_down,
    NoLeader: no_leader,
    NoCoordinator: no_coordinator,
    BrokerUnreachable: broker_unreachable(State),
    AdvertisedUnused: advertised_unused(State),
    LinkSaturated: link_saturated(State),
    BlackHole: black_hole,
    Throttled: throttled(State),
    BrokerFrozen: broker_frozen(State),
    PacketLoss: packet_loss(State),
    ReplicaBehind: replica_behind(State),
    SlowFollower: slow_follower(State),
    ReplicationStalled: replication_stalled,
    SlowConnect: slow_connect(State),
    // Lost or doubled.
    TopicRecreated: topic_recreated(State),
    LogTruncated: log_truncated,
    OffsetBeyondEnd: offset_beyond_end,
    UncleanElection: unclean_election,
    RecordsDeleted: records_deleted(State),
    OffsetOutOfRange: offset_out_of_range(State),
    RetryDuplicates: retry_duplicates(State),
    RetryReordered: retry_reordered(State),
    CommitsOutsideTransaction: commits_outside_transaction(State),
    PartitionerMismatch: partitioner_mismatch(State),
    KeysSpread: keys_spread,
    // Stuck.
    UnsubscribedAssignment: unsubscribed_assignment(State),
    PollIntervalExceeded: poll_interval_exceeded(State),
    SessionExpired: session_expired(State),
    ConsumerStuck: consumer_stuck(State),
    RestartLoop: restart_loop,
    ConsumerStopped: consumer_stopped,
    StableOffsetStuck: stable_offset_stuck(State),
    // Imbalances of the ledger.
    CommitMismatch: commit_mismatch(State),
    WrongTopic: wrong_topic,
    RecordsUnread: records_unread(State),
    PartitionPaused: partition_paused,
    TopicDropped: topic_dropped,
    SeparateGroups: separate_groups,
    RecordsLate: records_late(State),
    RecordsSkipped: records_skipped(State),
    RecordsRepeated: records_repeated(State),
    CommitsStopped: commits_stopped(State),
    DuplicateWrites: duplicate_writes,
    UnusualRecords: unusual_records,
    // Stuck for other reasons.
    UnknownTopic: unknown_topic(State),
    MemberVanished: member_vanished(State),
    // After a kill, the abort is only a symptom.
    AbortedRecords: aborted_records(State),
    SlowRebalance: slow_rebalance(State),
    IdleMembers: idle_members(State),
    GrowingLag: growing_lag(State),
    WrongBroker: wrong_broker(State),
    // The error codes without a rule of their own.
    RequestRefused: request_refused,
    KeepsFailing: keeps_failing,
    // Symptoms.
    NoResponse: no_response(State),
    SlowResponses: slow_responses(State),
    RequestTimeout: request_timeout(State),
    ReconnectLoop: reconnect_loop(State),
    ConnectionChurn: connection_churn(State),
    MetadataStorm: metadata_storm(State),
    RebalanceLoop: rebalance_loop(State),
    LateHeartbeats: late_heartbeats(State),
    TransactionOpen: transaction_open(State),
    TransactionsAborted: transactions_aborted(State),
    ErrorBurst: error_burst(State),
    ZeroWindow: zero_window(State),
    // Risks.
    RackMismatch: rack_mismatch(State),
    LeadersNotPreferred: leaders_not_preferred,
    AcksZero: acks_zero(State),
    FutureTimestamps: future_timestamps(State),
    NoTimestamps: no_timestamps(State),
    PasswordUnencrypted: password_unencrypted(State),
    SecretsUnencrypted: secrets_unencrypted(State),
    RemovedVersion: removed_version(State),
    // Efficiency.
    DelayedAck: delayed_ack(State),
    SmallTransactions: small_transactions,
    ProducerWaits: producer_waits,
    ManyCommits: many_commits,
    FetchLimited: fetch_limited,
    HotPartition: hot_partition(State),
    UnfinishedWork: unfinished_work,
    SmallBatches: small_batches(State),
    Uncompressed: uncompressed(State),
    EmptyFetches: empty_fetches(State),
    FetchSize: fetch_size(State),
    SmallFetches: small_fetches(State),
    NoKeys: no_keys,
    NoCommits: no_commits,
    BehindFetch: behind_fetch(State),
    AcksOne: acks_one(State),
}

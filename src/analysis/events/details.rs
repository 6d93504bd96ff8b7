//! What an exchange says, in the same terms for all versions of its API.

use crate::protocol::batches::{Marker, Producer};
use std::ops::Range;

use super::{Batch, Batches, BrokerOffer, CutRecords, Status};
use crate::analysis::Protocol;
use crate::analysis::keys::{AccountKey, GroupKey, PartitionKey, TopicKey};

/// The content of a request and its response.
#[derive(Clone, Debug)]
pub enum Details {
    /// ApiVersions.
    Versions(Box<Versions>),
    /// SaslHandshake.
    Handshake(Box<Handshake>),
    /// Metadata and DescribeCluster.
    Metadata(Box<Metadata>),
    /// FindCoordinator.
    Coordinators(Vec<Coordinator>),
    Produce(Box<Produce>),
    /// Fetch, ShareFetch and ShareAcknowledge.
    Fetch(Box<Fetch>),
    ListOffsets(Box<ListOffsets>),
    /// OffsetCommit, and TxnOffsetCommit if the exchange has a transactional id.
    Commit(Box<Offsets>),
    /// OffsetFetch.
    CommittedOffsets(Box<Offsets>),
    /// JoinGroup, SyncGroup, LeaveGroup and the heartbeats of all four group protocols.
    Membership(Box<Membership>),
    /// InitProducerId, AddPartitionsToTxn, AddOffsetsToTxn, EndTxn and WriteTxnMarkers. Only brokers send
    /// several steps at once.
    Transaction(Vec<TransactionStep>),
    /// Any other API, with the topics that its request names. Also a malformed request, without topics, and a
    /// Fetch request that is truncated before it shows whether a follower has sent it.
    Other(Vec<TopicKey>),
}

#[derive(Clone, Default, Debug)]
pub struct Versions {
    pub software_name: String,
    pub software_version: String,
    /// The cluster and the node that the client means to reach.
    pub cluster_id: Option<String>,
    pub node: Option<i32>,
    /// Whether the listener is that of a controller: it offers BrokerRegistration, but not Produce.
    pub is_controller: bool,
    pub offer: BrokerOffer,
    /// The API whose versions come next in the response.
    pub(super) last_api: i16,
    /// Whether it offers LeaderAndIsr, which Kafka 4 has removed.
    pub offers_leader_and_isr: bool,
    /// Whether the finalized features have `metadata.version`, as each such list of a KRaft broker has, and
    /// whether they have `eligible.leader.replicas.version`.
    pub lists_features: bool,
    pub(super) lists_eligible_replicas: bool,
}

impl Versions {
    /// Whether the cluster elects eligible leader replicas (KIP-966), if a complete response shows that.
    pub fn has_eligible_replicas(&self) -> Option<bool> {
        if self.lists_eligible_replicas {
            Some(true)
        } else if self.lists_features || self.offers_leader_and_isr {
            Some(false)
        } else {
            None
        }
    }
}

#[derive(Clone, Default, Debug)]
pub struct Handshake {
    /// The SASL mechanism of the client.
    pub mechanism: String,
    /// Those of the broker.
    pub offered: Vec<String>,
}

/// A broker as it is advertised.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Node {
    pub id: i32,
    pub host: String,
    pub port: u16,
}

#[derive(Clone, Default, Debug)]
pub struct Metadata {
    /// Whether the request asks for all topics.
    pub is_for_all_topics: bool,
    /// Whether the request forbids the broker to create missing topics.
    pub forbids_creation: bool,
    pub cluster_id: Option<String>,
    pub brokers: Vec<Node>,
    /// The racks of the brokers that have one.
    pub racks: Vec<Rack>,
    pub topics: Vec<TopicMetadata>,
}

/// The `broker.rack` of a node.
#[derive(Clone, Debug)]
pub struct Rack {
    pub node: i32,
    pub name: String,
}

#[derive(Clone, Debug)]
pub struct TopicMetadata {
    pub topic: TopicKey,
    pub id: Option<[u8; 16]>,
    pub status: Status,
    /// By their index.
    pub partitions: Vec<(i32, Replicas)>,
}

/// The node ids of the replicas of a partition.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Replicas {
    pub leader: Option<i32>,
    pub leader_epoch: Option<i32>,
    pub all: Vec<i32>,
    pub in_sync: Vec<i32>,
    pub offline: Vec<i32>,
}

#[derive(Clone, Default, Debug)]
pub struct Coordinator {
    /// The type of the key: 0 for a group, 1 for a transactional id, 2 for a share partition.
    pub key_type: i8,
    pub key: String,
    pub status: Status,
    /// Only meaningful if it succeeded.
    pub node: Node,
}

#[derive(Clone, Default, Debug)]
pub struct Produce {
    /// `None` if the request is truncated before it.
    pub acks: Option<i16>,
    pub timeout_ms: i32,
    pub partitions: Vec<Produced>,
}

#[derive(Clone, Default, Debug)]
pub struct Produced {
    pub partition: PartitionKey,
    /// The topic id as it was sent.
    pub topic_id: Option<[u8; 16]>,
    pub status: Status,
    pub base_offset: Option<i64>,
    /// The first batch. Since version 3 it is the only one.
    pub batch: Option<Batch>,
    pub sent: Batches,
    /// The place of the batches in the frame of the request.
    pub place: Range<usize>,
}

#[derive(Clone, Default, Debug)]
pub struct Fetch {
    /// The node id of a follower; `None` for a consumer.
    pub replica: Option<i32>,
    /// Whether the request shows that its sender has no log, and so is a consumer.
    pub lacks_own_log: bool,
    /// Whether it is from a tool that may read beyond the high watermark, with the replica id -2.
    pub is_debugging: bool,
    pub is_share: bool,
    pub is_read_committed: bool,
    /// Whether the request only names the changes to a fetch session (KIP-227).
    pub is_incremental: bool,
    /// Whether it opens or continues a session.
    pub has_session: bool,
    pub max_wait_ms: i32,
    pub min_bytes: i32,
    pub max_bytes: Option<i32>,
    /// The `client.rack` of a consumer; empty if it has none.
    pub rack: String,
    /// The time for which the broker locks the records that a share consumer has acquired.
    pub lock_timeout_ms: Option<i32>,
    /// The partitions that the request or the response names.
    pub partitions: Vec<Fetched>,
    /// Those that the request removes from the session.
    pub forgotten: Vec<PartitionKey>,
    /// The numbers of records that a share consumer skipped, accepted, released, rejected and renewed.
    pub acknowledged: [u64; 5],
    /// Those numbers for each partition that has any.
    pub acknowledgments: Vec<Acknowledgments>,
}

/// What a share consumer did with the records of one partition.
#[derive(Clone, Default, Debug)]
pub struct Acknowledgments {
    /// The place of the partition in [`Fetch::partitions`].
    pub row: usize,
    /// As in [`Fetch::acknowledged`].
    pub counts: [u64; 5],
}

#[derive(Clone, Default, Debug)]
pub struct Fetched {
    pub partition: PartitionKey,
    /// Whether the request names it.
    pub is_requested: bool,
    /// Unknown if the response omits it, which in a session means that nothing has changed.
    pub status: Status,
    /// The account in the ledger to which a consumer's records are booked.
    pub account: Option<AccountKey>,
    /// The fetch offset and the limit, from this request or, for a consumer, an earlier one of the session.
    pub offset: Option<i64>,
    pub max_bytes: Option<i32>,
    /// The epoch of the leader, as the request has it.
    pub leader_epoch: Option<i32>,
    /// The node id of the follower to which the leader sends the consumer (KIP-392).
    pub read_replica: Option<i32>,
    pub high_watermark: Option<i64>,
    pub last_stable_offset: Option<i64>,
    pub log_start_offset: Option<i64>,
    /// The whole batches. Most clients drop a partial one at the end.
    pub received: Batches,
    /// The size of the first batch, even if it is partial.
    pub first_batch_size: u32,
    /// The offset of the last record of the first batch, if that is whole and has magic 2.
    pub first_batch_last_offset: Option<i64>,
    /// The producer id of that batch.
    pub first_batch_producer: Option<i64>,
    /// The offset after the last whole batch.
    pub next_offset: Option<i64>,
    /// The whole records of the partial batch after it.
    pub cut: Option<CutRecords>,
    /// The number of records for the application: without markers, records before the fetch offset, and for
    /// read_committed those of aborted transactions.
    pub delivered: u64,
    /// The number of those that this consumer or its group has received before.
    pub repeated: u64,
    pub markers: Vec<Marker>,
    /// The place of the batches in the frame of the response.
    pub place: Range<usize>,
    /// The first offsets and the producer ids of aborted transactions.
    pub(in crate::analysis) aborted: Vec<(i64, i64)>,
    /// The offsets that a share consumer may process, and whether they were delivered before.
    pub(in crate::analysis) acquired: Vec<(Range<i64>, bool)>,
}

#[derive(Clone, Default, Debug)]
pub struct ListOffsets {
    pub is_replica: bool,
    pub is_read_committed: bool,
    pub partitions: Vec<Listed>,
}

#[derive(Clone, Default, Debug)]
pub struct Listed {
    pub partition: PartitionKey,
    /// The timestamp in the request: -1 for the latest offset, -2 for the earliest.
    pub timestamp: i64,
    pub status: Status,
    pub offset: Option<i64>,
}

impl Listed {
    /// The timestamps that ask for the end and for the beginning of a log.
    pub const LATEST: i64 = -1;
    pub const EARLIEST: i64 = -2;
}

#[derive(Clone, Default, Debug)]
pub struct Offsets {
    /// The member that commits; empty if there is none.
    pub member_id: String,
    pub producer: Option<Producer>,
    pub partitions: Vec<Committed>,
}

#[derive(Clone, Default, Debug)]
pub struct Committed {
    pub group: GroupKey,
    pub partition: PartitionKey,
    pub status: Status,
    /// `None` if the group has none.
    pub offset: Option<i64>,
}

/// What a member does with a request.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum MemberAction {
    /// It joins, for the first time or again.
    Joins,
    /// It asks for its assignment, and the leader sends those of all members.
    Syncs,
    #[default]
    Heartbeat,
    Leaves,
}

/// A request of a group member. Texts are empty, and options `None`, if the exchange does not state them.
#[derive(Clone, Default, Debug)]
pub struct Membership {
    pub protocol: Protocol,
    pub action: MemberAction,
    /// The member that sent it. Its id is that of the response if the request has none.
    pub member: MemberFacts,
    /// Whether it joins without a member id, or with member epoch 0.
    pub is_new: bool,
    /// Whether the members that leave are not the sender, which then is an administrator.
    pub is_removal: bool,
    /// The generation or member epoch in the request.
    pub sent_generation: Option<i32>,
    /// That in the response.
    pub generation: Option<i32>,
    /// `consumer`, `connect` and so on.
    pub protocol_type: String,
    /// The assignors that the member offers.
    pub assignors: Vec<String>,
    /// The one that the coordinator has chosen.
    pub assignor: String,
    pub session_timeout_ms: Option<i32>,
    /// Consumers send their `max.poll.interval.ms`.
    pub rebalance_timeout_ms: Option<i32>,
    /// The time between heartbeats that the coordinator asks for.
    pub heartbeat_interval_ms: Option<i32>,
    /// What the coordinator says holds up a streams group, such as a missing source topic.
    pub status: String,
    /// The reason for joining or leaving (KIP-800).
    pub reason: String,
    /// The active tasks that a member of a streams group is assigned, such as `0_2`.
    pub tasks: Option<Vec<String>>,
    /// The number of partitions or tasks that the member had before.
    pub assigned_before: Option<usize>,
    /// All members in the JoinGroup response and the SyncGroup request of the leader, or those that leave.
    pub members: Vec<MemberFacts>,
}

/// What an exchange says about a member.
#[derive(Clone, Default, Debug)]
pub struct MemberFacts {
    pub id: String,
    pub instance_id: Option<String>,
    pub subscription: Option<Vec<TopicKey>>,
    /// Whether it also subscribes by a regular expression that the broker evaluates.
    pub has_pattern: bool,
    pub assignment: Option<Vec<PartitionKey>>,
    /// Its own result in a LeaveGroup response.
    pub departure: Status,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TransactionAction {
    /// A producer starts, and the coordinator aborts its open transaction.
    Initializes,
    AddsPartitions,
    /// A broker checks that partitions were added (KIP-890).
    Verifies,
    AddsOffsets,
    Ends,
    /// The coordinator writes the markers.
    Marks,
}

#[derive(Clone, Debug)]
pub struct TransactionStep {
    pub action: TransactionAction,
    /// The transactional id if a broker acts for a producer. Otherwise the exchange has it.
    pub on_behalf_of: Option<crate::analysis::keys::TransactionKey>,
    /// That of the response, or else of the request.
    pub producer: Option<Producer>,
    pub timeout_ms: Option<i32>,
    /// Whether it ends by a commit.
    pub is_commit: bool,
    pub partitions: Vec<PartitionKey>,
}

impl Fetched {
    /// Whether the first batch ends before the fetch offset, which Kafka never lets happen.
    pub fn begins_too_early(&self) -> bool {
        self.first_batch_last_offset.zip(self.offset).is_some_and(|(last, offset)| last < offset)
    }
}

impl Membership {
    /// Whether a static member stops for a while, and keeps its place and its partitions (KIP-848).
    pub fn is_pause(&self) -> bool {
        self.action == MemberAction::Leaves && self.sent_generation == Some(-2)
    }

    /// The number of partitions or tasks that the response assigns.
    pub fn assigned(&self) -> Option<usize> {
        self.member.assignment.as_ref().map(Vec::len).or(self.tasks.as_ref().map(Vec::len))
    }
}

impl Details {
    /// The producer that sends a request.
    pub fn producer(&self) -> Option<Producer> {
        match self {
            Details::Produce(produce) => produce.partitions.iter().find_map(|sent| sent.batch?.producer),
            Details::Commit(offsets) => offsets.producer,
            Details::Transaction(steps) => steps.first()?.producer,
            _ => None,
        }
    }
}

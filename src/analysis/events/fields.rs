//! The fields that events are made of. No other part of the analysis knows their names.
//!
//! Groups, error codes and throttle times are found in all messages by the roles of their fields. `unread` has the
//! reason for each field that is left out.

use crate::protocol::layout::Layout;
use crate::protocol::layout::compiled::{Op, Step};
use crate::protocol::schema::Role;

/// The meaning of a field, whatever its name and place are in a version.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(in crate::analysis) enum Fact {
    AbortedOffset,
    Acknowledgment,
    Acks,
    AddingReplica,
    AllowsCreation,
    ApiKey,
    AskedEpoch,
    AskedPartition,
    AskedTopic,
    AskedTopics,
    AssignedReplica,
    Assignment,
    AssignmentBytes,
    Assignor,
    ClusterId,
    Code,
    Commits,
    CurrentEpoch,
    Deliveries,
    DepartedInstance,
    DepartedMember,
    ElectedPartition,
    ElectionType,
    EligibleReplica,
    EligibleReplicas,
    EndEpoch,
    EndOffset,
    Feature,
    FirstOffset,
    Forgotten,
    Generation,
    Group,
    HeartbeatInterval,
    HighWatermark,
    Host,
    InSyncReplica,
    InstanceId,
    Isolation,
    Key,
    KeyType,
    LastOffset,
    LastStableOffset,
    Leader,
    LeaderEpoch,
    LockTimeout,
    LogStartOffset,
    MaxBytes,
    MaxVersion,
    Mechanism,
    MemberId,
    MinBytes,
    MinVersion,
    NodeId,
    OfferedAssignor,
    OfflineReplica,
    Offset,
    OnBehalfOf,
    OtherMember,
    Partition,
    Partitions,
    Pattern,
    Port,
    ProducerEpoch,
    ProducerId,
    ProtocolType,
    Rack,
    ReadReplica,
    Reason,
    ReassignedPartition,
    RecordError,
    Records,
    Recovery,
    RemovingReplica,
    Replica,
    SessionEpoch,
    SessionLifetime,
    SessionTimeout,
    SoftwareName,
    SoftwareVersion,
    StatusDetail,
    Step,
    Subscribed,
    Subscription,
    Subtopology,
    TargetReplica,
    Task,
    Tasks,
    Throttle,
    Timeout,
    Timestamp,
    TopicCode,
    TopicId,
    TopicName,
    TotalMaxBytes,
    TransactionalId,
    VerifyOnly,
}

/// The path of a field, the versions that must have it, and its meaning. `[]` stands for each element of an
/// array.
pub(super) type Use = (&'static str, &'static str, Fact);

#[rustfmt::skip]
pub(super) static FIELDS: &[(&str, &[Use])] = &[
    ("ApiVersionsRequest", &[
        ("ClientSoftwareName", "3+", Fact::SoftwareName),
        ("ClientSoftwareVersion", "3+", Fact::SoftwareVersion),
        ("ClusterId", "5+", Fact::ClusterId),
        ("NodeId", "5+", Fact::NodeId),
    ]),
    ("ApiVersionsResponse", &[
        ("ApiKeys.ApiKey", "0+", Fact::ApiKey),
        ("ApiKeys.MinVersion", "0+", Fact::MinVersion),
        ("ApiKeys.MaxVersion", "0+", Fact::MaxVersion),
        ("FinalizedFeatures.Name", "3+", Fact::Feature),
    ]),
    ("SaslHandshakeRequest", &[
        ("Mechanism", "0+", Fact::Mechanism),
    ]),
    ("SaslHandshakeResponse", &[
        ("Mechanisms[]", "0+", Fact::Mechanism),
    ]),
    ("MetadataRequest", &[
        ("Topics", "0+", Fact::AskedTopics),
        ("Topics[]", "0+", Fact::AskedTopic),
        ("AllowAutoTopicCreation", "4+", Fact::AllowsCreation),
    ]),
    ("MetadataResponse", &[
        ("Brokers.NodeId", "0+", Fact::NodeId),
        ("Brokers.Host", "0+", Fact::Host),
        ("Brokers.Port", "0+", Fact::Port),
        ("ClusterId", "2+", Fact::ClusterId),
        ("Topics.ErrorCode", "0+", Fact::TopicCode),
        ("Topics.Name", "0+", Fact::TopicName),
        ("Topics.TopicId", "10+", Fact::TopicId),
        ("Topics.Partitions", "0+", Fact::Partitions),
        ("Topics.Partitions.PartitionIndex", "0+", Fact::Partition),
        ("Topics.Partitions.LeaderId", "0+", Fact::Leader),
        ("Topics.Partitions.LeaderEpoch", "7+", Fact::LeaderEpoch),
        ("Topics.Partitions.ReplicaNodes[]", "0+", Fact::AssignedReplica),
        ("Topics.Partitions.IsrNodes[]", "0+", Fact::InSyncReplica),
        ("Topics.Partitions.OfflineReplicas[]", "5+", Fact::OfflineReplica),
        ("Brokers.Rack", "1+", Fact::Rack),
    ]),
    ("DescribeClusterResponse", &[
        ("ClusterId", "0+", Fact::ClusterId),
        ("Brokers.BrokerId", "0+", Fact::NodeId),
        ("Brokers.Host", "0+", Fact::Host),
        ("Brokers.Port", "0+", Fact::Port),
        ("Brokers.Rack", "0+", Fact::Rack),
    ]),
    ("FindCoordinatorRequest", &[
        ("Key", "0-3", Fact::Key),
        ("KeyType", "1+", Fact::KeyType),
        ("CoordinatorKeys[]", "4+", Fact::Key),
    ]),
    ("FindCoordinatorResponse", &[
        ("ErrorCode", "0-3", Fact::Code),
        ("NodeId", "0-3", Fact::NodeId),
        ("Host", "0-3", Fact::Host),
        ("Port", "0-3", Fact::Port),
        ("Coordinators.Key", "4+", Fact::Key),
        ("Coordinators.NodeId", "4+", Fact::NodeId),
        ("Coordinators.Host", "4+", Fact::Host),
        ("Coordinators.Port", "4+", Fact::Port),
        ("Coordinators.ErrorCode", "4+", Fact::Code),
    ]),
    ("ProduceRequest", &[
        ("TransactionalId", "3+", Fact::TransactionalId),
        ("Acks", "0+", Fact::Acks),
        ("TimeoutMs", "0+", Fact::Timeout),
        ("TopicData.Name", "0-12", Fact::TopicName),
        ("TopicData.TopicId", "13+", Fact::TopicId),
        ("TopicData.PartitionData.Index", "0+", Fact::Partition),
        ("TopicData.PartitionData.Records", "0+", Fact::Records),
    ]),
    ("ProduceResponse", &[
        ("Responses.Name", "0-12", Fact::TopicName),
        ("Responses.TopicId", "13+", Fact::TopicId),
        ("Responses.PartitionResponses.Index", "0+", Fact::Partition),
        ("Responses.PartitionResponses.ErrorCode", "0+", Fact::Code),
        ("Responses.PartitionResponses.BaseOffset", "0+", Fact::Offset),
        ("Responses.PartitionResponses.RecordErrors.BatchIndexErrorMessage", "8+", Fact::RecordError),
        ("NodeEndpoints.NodeId", "10+", Fact::NodeId),
        ("NodeEndpoints.Host", "10+", Fact::Host),
        ("NodeEndpoints.Port", "10+", Fact::Port),
        ("Responses.PartitionResponses.CurrentLeader.LeaderId", "10+", Fact::Leader),
        ("Responses.PartitionResponses.CurrentLeader.LeaderEpoch", "10+", Fact::LeaderEpoch),
    ]),
    ("FetchRequest", &[
        ("ReplicaId", "0-14", Fact::Replica),
        ("ReplicaState.ReplicaId", "15+", Fact::Replica),
        ("MaxWaitMs", "0+", Fact::Timeout),
        ("MinBytes", "0+", Fact::MinBytes),
        ("MaxBytes", "3+", Fact::TotalMaxBytes),
        ("IsolationLevel", "4+", Fact::Isolation),
        ("SessionEpoch", "7+", Fact::SessionEpoch),
        ("Topics.Topic", "0-12", Fact::TopicName),
        ("Topics.TopicId", "13+", Fact::TopicId),
        ("Topics.Partitions.Partition", "0+", Fact::Partition),
        ("Topics.Partitions.FetchOffset", "0+", Fact::Offset),
        ("Topics.Partitions.PartitionMaxBytes", "0+", Fact::MaxBytes),
        ("ForgottenTopicsData.Topic", "7-12", Fact::TopicName),
        ("ForgottenTopicsData.TopicId", "13+", Fact::TopicId),
        ("ForgottenTopicsData.Partitions[]", "7+", Fact::Forgotten),
        ("Topics.Partitions.CurrentLeaderEpoch", "9+", Fact::CurrentEpoch),
        ("Topics.Partitions.LogStartOffset", "5+", Fact::LogStartOffset),
        ("RackId", "11+", Fact::Rack),
    ]),
    ("FetchResponse", &[
        ("Responses.Topic", "0-12", Fact::TopicName),
        ("Responses.TopicId", "13+", Fact::TopicId),
        ("Responses.Partitions.PartitionIndex", "0+", Fact::Partition),
        ("Responses.Partitions.ErrorCode", "0+", Fact::Code),
        ("Responses.Partitions.HighWatermark", "0+", Fact::HighWatermark),
        ("Responses.Partitions.LastStableOffset", "4+", Fact::LastStableOffset),
        ("Responses.Partitions.LogStartOffset", "5+", Fact::LogStartOffset),
        ("Responses.Partitions.AbortedTransactions.ProducerId", "4+", Fact::ProducerId),
        ("Responses.Partitions.AbortedTransactions.FirstOffset", "4+", Fact::AbortedOffset),
        ("Responses.Partitions.Records", "0+", Fact::Records),
        ("NodeEndpoints.NodeId", "16+", Fact::NodeId),
        ("NodeEndpoints.Host", "16+", Fact::Host),
        ("NodeEndpoints.Port", "16+", Fact::Port),
        ("Responses.Partitions.PreferredReadReplica", "11+", Fact::ReadReplica),
        ("Responses.Partitions.DivergingEpoch.Epoch", "12+", Fact::EndEpoch),
        ("Responses.Partitions.DivergingEpoch.EndOffset", "12+", Fact::EndOffset),
        ("Responses.Partitions.CurrentLeader.LeaderId", "12+", Fact::Leader),
        ("Responses.Partitions.CurrentLeader.LeaderEpoch", "12+", Fact::LeaderEpoch),
    ]),
    ("ShareFetchRequest", &[
        ("ShareSessionEpoch", "0+", Fact::SessionEpoch),
        ("MaxWaitMs", "0+", Fact::Timeout),
        ("MinBytes", "0+", Fact::MinBytes),
        ("Topics.TopicId", "0+", Fact::TopicId),
        ("Topics.Partitions.PartitionIndex", "0+", Fact::Partition),
        ("Topics.Partitions.AcknowledgementBatches.FirstOffset", "0+", Fact::FirstOffset),
        ("Topics.Partitions.AcknowledgementBatches.LastOffset", "0+", Fact::LastOffset),
        ("Topics.Partitions.AcknowledgementBatches.AcknowledgeTypes[]", "0+", Fact::Acknowledgment),
    ]),
    ("ShareFetchResponse", &[
        ("Responses.TopicId", "0+", Fact::TopicId),
        ("Responses.Partitions.PartitionIndex", "0+", Fact::Partition),
        ("Responses.Partitions.ErrorCode", "0+", Fact::Code),
        ("Responses.Partitions.Records", "0+", Fact::Records),
        ("Responses.Partitions.AcquiredRecords.FirstOffset", "0+", Fact::FirstOffset),
        ("Responses.Partitions.AcquiredRecords.LastOffset", "0+", Fact::LastOffset),
        ("Responses.Partitions.AcquiredRecords.DeliveryCount", "0+", Fact::Deliveries),
        ("NodeEndpoints.NodeId", "0+", Fact::NodeId),
        ("NodeEndpoints.Host", "0+", Fact::Host),
        ("NodeEndpoints.Port", "0+", Fact::Port),
        ("AcquisitionLockTimeoutMs", "1+", Fact::LockTimeout),
    ]),
    ("ShareAcknowledgeRequest", &[
        ("Topics.TopicId", "0+", Fact::TopicId),
        ("Topics.Partitions.PartitionIndex", "0+", Fact::Partition),
        ("Topics.Partitions.AcknowledgementBatches.FirstOffset", "0+", Fact::FirstOffset),
        ("Topics.Partitions.AcknowledgementBatches.LastOffset", "0+", Fact::LastOffset),
        ("Topics.Partitions.AcknowledgementBatches.AcknowledgeTypes[]", "0+", Fact::Acknowledgment),
    ]),
    ("ShareAcknowledgeResponse", &[
        ("Responses.TopicId", "0+", Fact::TopicId),
        ("Responses.Partitions.PartitionIndex", "0+", Fact::Partition),
        ("Responses.Partitions.ErrorCode", "0+", Fact::Code),
        ("NodeEndpoints.NodeId", "0+", Fact::NodeId),
        ("NodeEndpoints.Host", "0+", Fact::Host),
        ("NodeEndpoints.Port", "0+", Fact::Port),
        ("AcquisitionLockTimeoutMs", "2+", Fact::LockTimeout),
    ]),
    ("ListOffsetsRequest", &[
        ("ReplicaId", "0+", Fact::Replica),
        ("IsolationLevel", "2+", Fact::Isolation),
        ("Topics.Name", "0+", Fact::TopicName),
        ("Topics.Partitions.PartitionIndex", "0+", Fact::Partition),
        ("Topics.Partitions.Timestamp", "0+", Fact::Timestamp),
    ]),
    ("ListOffsetsResponse", &[
        ("Topics.Name", "0+", Fact::TopicName),
        ("Topics.Partitions.PartitionIndex", "0+", Fact::Partition),
        ("Topics.Partitions.ErrorCode", "0+", Fact::Code),
        ("Topics.Partitions.OldStyleOffsets[]", "0", Fact::Offset),
        ("Topics.Partitions.Offset", "1+", Fact::Offset),
    ]),
    ("OffsetCommitRequest", &[
        ("MemberId", "1+", Fact::MemberId),
        ("Topics.Name", "0-9", Fact::TopicName),
        ("Topics.TopicId", "10+", Fact::TopicId),
        ("Topics.Partitions.PartitionIndex", "0+", Fact::Partition),
        ("Topics.Partitions.CommittedOffset", "0+", Fact::Offset),
    ]),
    ("OffsetCommitResponse", &[
        ("Topics.Name", "0-9", Fact::TopicName),
        ("Topics.TopicId", "10+", Fact::TopicId),
        ("Topics.Partitions.PartitionIndex", "0+", Fact::Partition),
        ("Topics.Partitions.ErrorCode", "0+", Fact::Code),
    ]),
    ("TxnOffsetCommitRequest", &[
        ("TransactionalId", "0+", Fact::TransactionalId),
        ("ProducerId", "0+", Fact::ProducerId),
        ("ProducerEpoch", "0+", Fact::ProducerEpoch),
        ("MemberId", "3+", Fact::MemberId),
        ("Topics.Name", "0-5", Fact::TopicName),
        ("Topics.TopicId", "6+", Fact::TopicId),
        ("Topics.Partitions.PartitionIndex", "0+", Fact::Partition),
        ("Topics.Partitions.CommittedOffset", "0+", Fact::Offset),
    ]),
    ("TxnOffsetCommitResponse", &[
        ("Topics.Name", "0-5", Fact::TopicName),
        ("Topics.TopicId", "6+", Fact::TopicId),
        ("Topics.Partitions.PartitionIndex", "0+", Fact::Partition),
        ("Topics.Partitions.ErrorCode", "0+", Fact::Code),
    ]),
    ("OffsetFetchResponse", &[
        ("Topics.Name", "0-7", Fact::TopicName),
        ("Topics.Partitions.PartitionIndex", "0-7", Fact::Partition),
        ("Topics.Partitions.CommittedOffset", "0-7", Fact::Offset),
        ("Topics.Partitions.ErrorCode", "0-7", Fact::Code),
        ("Groups.GroupId", "8+", Fact::Group),
        ("Groups.Topics.Name", "8-9", Fact::TopicName),
        ("Groups.Topics.TopicId", "10+", Fact::TopicId),
        ("Groups.Topics.Partitions.PartitionIndex", "8+", Fact::Partition),
        ("Groups.Topics.Partitions.CommittedOffset", "8+", Fact::Offset),
        ("Groups.Topics.Partitions.ErrorCode", "8+", Fact::Code),
    ]),
    ("JoinGroupRequest", &[
        ("SessionTimeoutMs", "0+", Fact::SessionTimeout),
        ("RebalanceTimeoutMs", "1+", Fact::Timeout),
        ("MemberId", "0+", Fact::MemberId),
        ("GroupInstanceId", "5+", Fact::InstanceId),
        ("ProtocolType", "0+", Fact::ProtocolType),
        ("Protocols.Name", "0+", Fact::OfferedAssignor),
        ("Reason", "8+", Fact::Reason),
    ]),
    ("JoinGroupResponse", &[
        ("GenerationId", "0+", Fact::Generation),
        ("ProtocolName", "0+", Fact::Assignor),
        ("MemberId", "0+", Fact::MemberId),
        ("Members.MemberId", "0+", Fact::OtherMember),
        ("Members.GroupInstanceId", "5+", Fact::InstanceId),
    ]),
    ("SyncGroupRequest", &[
        ("GenerationId", "0+", Fact::Generation),
        ("MemberId", "0+", Fact::MemberId),
        ("GroupInstanceId", "3+", Fact::InstanceId),
        ("ProtocolType", "5+", Fact::ProtocolType),
        ("ProtocolName", "5+", Fact::Assignor),
        ("Assignments.MemberId", "0+", Fact::OtherMember),
        ("Assignments.Assignment", "0+", Fact::AssignmentBytes),
    ]),
    ("SyncGroupResponse", &[
        ("Assignment", "0+", Fact::AssignmentBytes),
    ]),
    ("HeartbeatRequest", &[
        ("GenerationId", "0+", Fact::Generation),
        ("MemberId", "0+", Fact::MemberId),
        ("GroupInstanceId", "3+", Fact::InstanceId),
    ]),
    ("LeaveGroupRequest", &[
        ("MemberId", "0-2", Fact::MemberId),
        ("Members.MemberId", "3+", Fact::OtherMember),
        ("Members.GroupInstanceId", "3+", Fact::InstanceId),
        ("Members.Reason", "5+", Fact::Reason),
    ]),
    ("LeaveGroupResponse", &[
        ("Members.MemberId", "3+", Fact::DepartedMember),
        ("Members.GroupInstanceId", "3+", Fact::DepartedInstance),
        ("Members.ErrorCode", "3+", Fact::Code),
    ]),
    ("OffsetDeleteRequest", &[
        ("Topics.Name", "0+", Fact::TopicName),
        ("Topics.Partitions.PartitionIndex", "0+", Fact::AskedPartition),
    ]),
    ("ConsumerProtocolSubscription", &[
        ("Topics", "0+", Fact::Subscription),
        ("Topics[]", "0+", Fact::Subscribed),
    ]),
    ("ConsumerProtocolAssignment", &[
        ("AssignedPartitions", "0+", Fact::Assignment),
        ("AssignedPartitions.Topic", "0+", Fact::TopicName),
        ("AssignedPartitions.Partitions[]", "0+", Fact::Partition),
    ]),
    ("ConsumerGroupHeartbeatRequest", &[
        ("MemberId", "0+", Fact::MemberId),
        ("MemberEpoch", "0+", Fact::Generation),
        ("InstanceId", "0+", Fact::InstanceId),
        ("RebalanceTimeoutMs", "0+", Fact::Timeout),
        ("SubscribedTopicNames", "0+", Fact::Subscription),
        ("SubscribedTopicNames[]", "0+", Fact::Subscribed),
        ("SubscribedTopicRegex", "1+", Fact::Pattern),
        ("ServerAssignor", "0+", Fact::OfferedAssignor),
    ]),
    ("ConsumerGroupHeartbeatResponse", &[
        ("MemberId", "0+", Fact::MemberId),
        ("MemberEpoch", "0+", Fact::Generation),
        ("Assignment.TopicPartitions", "0+", Fact::Assignment),
        ("Assignment.TopicPartitions.TopicId", "0+", Fact::TopicId),
        ("Assignment.TopicPartitions.Partitions[]", "0+", Fact::Partition),
        ("HeartbeatIntervalMs", "0+", Fact::HeartbeatInterval),
    ]),
    ("ShareGroupHeartbeatRequest", &[
        ("MemberId", "0+", Fact::MemberId),
        ("MemberEpoch", "0+", Fact::Generation),
        ("SubscribedTopicNames", "0+", Fact::Subscription),
        ("SubscribedTopicNames[]", "0+", Fact::Subscribed),
    ]),
    ("ShareGroupHeartbeatResponse", &[
        ("MemberId", "0+", Fact::MemberId),
        ("MemberEpoch", "0+", Fact::Generation),
        ("Assignment.TopicPartitions", "0+", Fact::Assignment),
        ("Assignment.TopicPartitions.TopicId", "0+", Fact::TopicId),
        ("Assignment.TopicPartitions.Partitions[]", "0+", Fact::Partition),
        ("HeartbeatIntervalMs", "0+", Fact::HeartbeatInterval),
    ]),
    ("StreamsGroupHeartbeatRequest", &[
        ("MemberId", "0+", Fact::MemberId),
        ("MemberEpoch", "0+", Fact::Generation),
        ("InstanceId", "0+", Fact::InstanceId),
        ("RebalanceTimeoutMs", "0+", Fact::Timeout),
    ]),
    ("StreamsGroupHeartbeatResponse", &[
        ("MemberId", "0+", Fact::MemberId),
        ("MemberEpoch", "0+", Fact::Generation),
        ("ActiveTasks", "0+", Fact::Tasks),
        ("ActiveTasks.SubtopologyId", "0+", Fact::Subtopology),
        ("ActiveTasks.Partitions[]", "0+", Fact::Task),
        ("HeartbeatIntervalMs", "0+", Fact::HeartbeatInterval),
        ("Status.StatusDetail", "0+", Fact::StatusDetail),
    ]),
    ("InitProducerIdRequest", &[
        ("TransactionalId", "0+", Fact::TransactionalId),
        ("TransactionTimeoutMs", "0+", Fact::Timeout),
        ("ProducerId", "3+", Fact::ProducerId),
        ("ProducerEpoch", "3+", Fact::ProducerEpoch),
    ]),
    ("InitProducerIdResponse", &[
        ("ProducerId", "0+", Fact::ProducerId),
        ("ProducerEpoch", "0+", Fact::ProducerEpoch),
    ]),
    ("AddPartitionsToTxnRequest", &[
        ("Transactions[]", "4+", Fact::Step),
        ("Transactions.TransactionalId", "4+", Fact::OnBehalfOf),
        ("Transactions.ProducerId", "4+", Fact::ProducerId),
        ("Transactions.ProducerEpoch", "4+", Fact::ProducerEpoch),
        ("Transactions.VerifyOnly", "4+", Fact::VerifyOnly),
        ("Transactions.Topics.Name", "4+", Fact::TopicName),
        ("Transactions.Topics.Partitions[]", "4+", Fact::Partition),
        ("V3AndBelowTransactionalId", "0-3", Fact::TransactionalId),
        ("V3AndBelowProducerId", "0-3", Fact::ProducerId),
        ("V3AndBelowProducerEpoch", "0-3", Fact::ProducerEpoch),
        ("V3AndBelowTopics.Name", "0-3", Fact::TopicName),
        ("V3AndBelowTopics.Partitions[]", "0-3", Fact::Partition),
    ]),
    ("AddOffsetsToTxnRequest", &[
        ("TransactionalId", "0+", Fact::TransactionalId),
        ("ProducerId", "0+", Fact::ProducerId),
        ("ProducerEpoch", "0+", Fact::ProducerEpoch),
    ]),
    ("EndTxnRequest", &[
        ("TransactionalId", "0+", Fact::TransactionalId),
        ("ProducerId", "0+", Fact::ProducerId),
        ("ProducerEpoch", "0+", Fact::ProducerEpoch),
        ("Committed", "0+", Fact::Commits),
    ]),
    ("EndTxnResponse", &[
        ("ProducerId", "5+", Fact::ProducerId),
        ("ProducerEpoch", "5+", Fact::ProducerEpoch),
    ]),
    ("WriteTxnMarkersRequest", &[
        ("Markers[]", "0+", Fact::Step),
        ("Markers.ProducerId", "0+", Fact::ProducerId),
        ("Markers.ProducerEpoch", "0+", Fact::ProducerEpoch),
        ("Markers.TransactionResult", "0+", Fact::Commits),
        ("Markers.Topics.Name", "0+", Fact::TopicName),
        ("Markers.Topics.PartitionIndexes[]", "0+", Fact::Partition),
    ]),
    ("SaslAuthenticateResponse", &[
        ("SessionLifetimeMs", "1+", Fact::SessionLifetime),
    ]),
    ("OffsetForLeaderEpochRequest", &[
        ("Topics.Topic", "0+", Fact::TopicName),
        ("Topics.Partitions.Partition", "0+", Fact::Partition),
        ("Topics.Partitions.CurrentLeaderEpoch", "2+", Fact::CurrentEpoch),
        ("Topics.Partitions.LeaderEpoch", "0+", Fact::AskedEpoch),
    ]),
    ("OffsetForLeaderEpochResponse", &[
        ("Topics.Topic", "0+", Fact::TopicName),
        ("Topics.Partitions.Partition", "0+", Fact::Partition),
        ("Topics.Partitions.LeaderEpoch", "1+", Fact::EndEpoch),
        ("Topics.Partitions.EndOffset", "0+", Fact::EndOffset),
    ]),
    ("DescribeTopicPartitionsResponse", &[
        ("Topics.Name", "0+", Fact::TopicName),
        ("Topics.Partitions.PartitionIndex", "0+", Fact::Partition),
        ("Topics.Partitions.LeaderId", "0+", Fact::Leader),
        ("Topics.Partitions.LeaderEpoch", "0+", Fact::LeaderEpoch),
        ("Topics.Partitions.ReplicaNodes[]", "0+", Fact::AssignedReplica),
        ("Topics.Partitions.IsrNodes[]", "0+", Fact::InSyncReplica),
        ("Topics.Partitions.EligibleLeaderReplicas", "0+", Fact::EligibleReplicas),
        ("Topics.Partitions.EligibleLeaderReplicas[]", "0+", Fact::EligibleReplica),
        ("Topics.Partitions.OfflineReplicas[]", "0+", Fact::OfflineReplica),
    ]),
    ("AlterPartitionResponse", &[
        ("Topics.TopicName", "0-1", Fact::TopicName),
        ("Topics.TopicId", "2+", Fact::TopicId),
        ("Topics.Partitions.PartitionIndex", "0+", Fact::Partition),
        ("Topics.Partitions.LeaderId", "0+", Fact::Leader),
        ("Topics.Partitions.LeaderEpoch", "0+", Fact::LeaderEpoch),
        ("Topics.Partitions.Isr[]", "0+", Fact::InSyncReplica),
        ("Topics.Partitions.LeaderRecoveryState", "1+", Fact::Recovery),
    ]),
    ("LeaderAndIsrRequest", &[
        ("TopicStates.TopicName", "2+", Fact::TopicName),
        ("TopicStates.PartitionStates.PartitionIndex", "2+", Fact::Partition),
        ("TopicStates.PartitionStates.Leader", "2+", Fact::Leader),
        ("TopicStates.PartitionStates.LeaderEpoch", "2+", Fact::LeaderEpoch),
        ("TopicStates.PartitionStates.Isr[]", "2+", Fact::InSyncReplica),
        ("TopicStates.PartitionStates.Replicas[]", "2+", Fact::AssignedReplica),
        ("TopicStates.PartitionStates.AddingReplicas[]", "3+", Fact::AddingReplica),
        ("TopicStates.PartitionStates.RemovingReplicas[]", "3+", Fact::RemovingReplica),
        ("TopicStates.PartitionStates.LeaderRecoveryState", "6+", Fact::Recovery),
        ("UngroupedPartitionStates.TopicName", "0-1", Fact::TopicName),
        ("UngroupedPartitionStates.PartitionIndex", "0-1", Fact::Partition),
        ("UngroupedPartitionStates.Leader", "0-1", Fact::Leader),
        ("UngroupedPartitionStates.LeaderEpoch", "0-1", Fact::LeaderEpoch),
        ("UngroupedPartitionStates.Isr[]", "0-1", Fact::InSyncReplica),
        ("UngroupedPartitionStates.Replicas[]", "0-1", Fact::AssignedReplica),
    ]),
    ("AlterPartitionReassignmentsRequest", &[
        ("Topics.Name", "0+", Fact::TopicName),
        ("Topics.Partitions.PartitionIndex", "0+", Fact::ReassignedPartition),
        ("Topics.Partitions.Replicas[]", "0+", Fact::TargetReplica),
    ]),
    ("ListPartitionReassignmentsRequest", &[
        ("Topics", "0+", Fact::AskedTopics),
        ("Topics.Name", "0+", Fact::TopicName),
        ("Topics.PartitionIndexes[]", "0+", Fact::AskedPartition),
    ]),
    ("ListPartitionReassignmentsResponse", &[
        ("Topics.Name", "0+", Fact::TopicName),
        ("Topics.Partitions.PartitionIndex", "0+", Fact::Partition),
        ("Topics.Partitions.Replicas[]", "0+", Fact::AssignedReplica),
        ("Topics.Partitions.AddingReplicas[]", "0+", Fact::AddingReplica),
        ("Topics.Partitions.RemovingReplicas[]", "0+", Fact::RemovingReplica),
    ]),
    ("ElectLeadersRequest", &[
        ("ElectionType", "1+", Fact::ElectionType),
        ("TopicPartitions.Topic", "0+", Fact::TopicName),
        ("TopicPartitions.Partitions[]", "0+", Fact::ElectedPartition),
    ]),
];

/// The layouts of the payloads that name the topics of a member.
pub(super) const MEMBER_PAYLOADS: [&str; 2] = ["ConsumerProtocolSubscription", "ConsumerProtocolAssignment"];

/// The user names in the first messages of PLAIN (RFC 4616) and SCRAM (RFC 5802).
pub(super) const USER_NAMES: [&str; 2] = ["authcid", "username"];
/// The field with a SASL token.
pub(super) const TOKEN: &str = "AuthBytes";
/// The nonce in the messages of SCRAM.
pub(super) const NONCE: &str = "nonce";

/// The meaning of each field of a layout, by its index.
pub(super) fn resolve(layout: &Layout) -> Box<[Option<Fact>]> {
    let roles = layout.fields.iter().map(|field| field.role);
    let mut facts: Box<[_]> =
        roles.map(|role| (role == Some(Role::ThrottleTime)).then_some(Fact::Throttle)).collect();
    let uses = FIELDS.iter().filter(|(message, _)| *message == layout.name).flat_map(|(_, uses)| *uses);
    for (path, _, fact) in uses {
        if let Some(step) = find(layout, path) {
            facts[usize::from(step.field)] = Some(*fact);
        }
    }
    facts
}

fn find(layout: &Layout, path: &str) -> Option<Step> {
    let element = |step: Step| match step.op {
        Op::Array => layout.arrays[usize::from(step.target)].element,
        _ => step,
    };
    let mut found: Option<Step> = None;
    for name in path.trim_end_matches("[]").split('.') {
        let body = match found.map(element) {
            None => layout.bodies.first()?,
            Some(Step { op: Op::Struct, target, .. }) => &layout.bodies[usize::from(target)],
            Some(_) => return None,
        };
        let mut steps = layout.all_steps_of(body);
        found = Some(*steps.find(|step| &*layout.fields[usize::from(step.field)].name == name)?);
    }
    if path.ends_with("[]") { found.map(element) } else { found }
}

#[cfg(test)]
mod tests {
    use std::collections::HashMap;

    use super::*;
    use crate::analysis::testing::CATALOGUE;
    use crate::protocol::schema::Versions;

    /// Fails if a new version renames, moves or retypes a field.
    #[test]
    fn each_field_is_in_exactly_its_versions_and_has_one_type() {
        let mut types = HashMap::new();
        for (message, uses) in FIELDS {
            let layouts: Vec<_> = (0..100).filter_map(|version| CATALOGUE.layout(message, version)).collect();
            for (path, versions, fact) in *uses {
                let versions = Versions::parse(versions).unwrap();
                assert!(layouts.iter().any(|layout| versions.contains(layout.version)), "{message} {path}");
                for layout in &layouts {
                    let place = format!("{message} v{} {path}", layout.version);
                    let step = find(layout, path);
                    assert_eq!(step.is_some(), versions.contains(layout.version), "{place}");
                    let Some(step) = step else { continue };
                    assert_eq!(*types.entry(fact).or_insert(step.op), step.op, "{place}");
                    assert_eq!(resolve(layout)[usize::from(step.field)], Some(*fact), "{place}");
                }
            }
        }
    }

    #[test]
    fn partitions_have_a_topic_in_every_version() {
        for (message, _) in FIELDS {
            for layout in (0..100).filter_map(|version| CATALOGUE.layout(message, version)) {
                let has = |fact| resolve(layout).contains(&Some(fact));
                let has_topic = has(Fact::TopicName) || has(Fact::TopicId);
                let has_partition = [
                    Fact::Partition,
                    Fact::ElectedPartition,
                    Fact::ReassignedPartition,
                    Fact::AskedPartition,
                ]
                .into_iter()
                .any(has);
                assert_eq!(has_partition, has_topic, "{message} v{}", layout.version);
            }
        }
    }
}

//! The API keys that the code refers to.

pub(crate) const PRODUCE: i16 = 0;
pub(crate) const FETCH: i16 = 1;
pub(crate) const LIST_OFFSETS: i16 = 2;
pub(crate) const METADATA: i16 = 3;
pub(crate) const LEADER_AND_ISR: i16 = 4;
pub(crate) const STOP_REPLICA: i16 = 5;
pub(crate) const UPDATE_METADATA: i16 = 6;
pub(crate) const CONTROLLED_SHUTDOWN: i16 = 7;
pub(crate) const OFFSET_COMMIT: i16 = 8;
pub(crate) const OFFSET_FETCH: i16 = 9;
pub(crate) const FIND_COORDINATOR: i16 = 10;
pub(crate) const JOIN_GROUP: i16 = 11;
pub(crate) const HEARTBEAT: i16 = 12;
pub(crate) const LEAVE_GROUP: i16 = 13;
pub(crate) const SYNC_GROUP: i16 = 14;
pub(crate) const SASL_HANDSHAKE: i16 = 17;
pub(crate) const API_VERSIONS: i16 = 18;
pub(crate) const CREATE_TOPICS: i16 = 19;
pub(crate) const DELETE_TOPICS: i16 = 20;
pub(crate) const DELETE_RECORDS: i16 = 21;
pub(crate) const INIT_PRODUCER_ID: i16 = 22;
pub(crate) const OFFSET_FOR_LEADER_EPOCH: i16 = 23;
pub(crate) const ADD_PARTITIONS_TO_TXN: i16 = 24;
pub(crate) const ADD_OFFSETS_TO_TXN: i16 = 25;
pub(crate) const END_TXN: i16 = 26;
pub(crate) const WRITE_TXN_MARKERS: i16 = 27;
pub(crate) const TXN_OFFSET_COMMIT: i16 = 28;
pub(crate) const ALTER_REPLICA_LOG_DIRS: i16 = 34;
pub(crate) const SASL_AUTHENTICATE: i16 = 36;
pub(crate) const CREATE_PARTITIONS: i16 = 37;
pub(crate) const DELETE_GROUPS: i16 = 42;
pub(crate) const ELECT_LEADERS: i16 = 43;
pub(crate) const ALTER_PARTITION_REASSIGNMENTS: i16 = 45;
pub(crate) const LIST_PARTITION_REASSIGNMENTS: i16 = 46;
pub(crate) const OFFSET_DELETE: i16 = 47;
pub(crate) const VOTE: i16 = 52;
pub(crate) const BEGIN_QUORUM_EPOCH: i16 = 53;
pub(crate) const END_QUORUM_EPOCH: i16 = 54;
pub(crate) const DESCRIBE_QUORUM: i16 = 55;
pub(crate) const ALTER_PARTITION: i16 = 56;
pub(crate) const ENVELOPE: i16 = 58;
pub(crate) const FETCH_SNAPSHOT: i16 = 59;
pub(crate) const DESCRIBE_CLUSTER: i16 = 60;
pub(crate) const DESCRIBE_PRODUCERS: i16 = 61;
pub(crate) const BROKER_REGISTRATION: i16 = 62;
pub(crate) const CONSUMER_GROUP_HEARTBEAT: i16 = 68;
pub(crate) const CONSUMER_GROUP_DESCRIBE: i16 = 69;
pub(crate) const BROKER_HEARTBEAT: i16 = 63;
pub(crate) const GET_TELEMETRY_SUBSCRIPTIONS: i16 = 71;
pub(crate) const PUSH_TELEMETRY: i16 = 72;
pub(crate) const ASSIGN_REPLICAS_TO_DIRS: i16 = 73;
pub(crate) const DESCRIBE_TOPIC_PARTITIONS: i16 = 75;
pub(crate) const SHARE_GROUP_HEARTBEAT: i16 = 76;
pub(crate) const SHARE_FETCH: i16 = 78;
pub(crate) const SHARE_ACKNOWLEDGE: i16 = 79;
pub(crate) const INITIALIZE_SHARE_GROUP_STATE: i16 = 83;
pub(crate) const READ_SHARE_GROUP_STATE: i16 = 84;
pub(crate) const WRITE_SHARE_GROUP_STATE: i16 = 85;
pub(crate) const DELETE_SHARE_GROUP_STATE: i16 = 86;
pub(crate) const READ_SHARE_GROUP_STATE_SUMMARY: i16 = 87;
pub(crate) const STREAMS_GROUP_HEARTBEAT: i16 = 88;
pub(crate) const DESCRIBE_SHARE_GROUP_OFFSETS: i16 = 90;
pub(crate) const ALTER_SHARE_GROUP_OFFSETS: i16 = 91;

#[cfg(test)]
mod tests {
    use crate::protocol::layout::Catalogue;

    #[test]
    fn keys_have_the_names_of_their_apis() {
        let catalogue = Catalogue::embedded();
        for (key, name) in [
            (super::PRODUCE, "Produce"),
            (super::FETCH, "Fetch"),
            (super::LIST_OFFSETS, "ListOffsets"),
            (super::METADATA, "Metadata"),
            (super::LEADER_AND_ISR, "LeaderAndIsr"),
            (super::STOP_REPLICA, "StopReplica"),
            (super::UPDATE_METADATA, "UpdateMetadata"),
            (super::CONTROLLED_SHUTDOWN, "ControlledShutdown"),
            (super::OFFSET_COMMIT, "OffsetCommit"),
            (super::OFFSET_FETCH, "OffsetFetch"),
            (super::FIND_COORDINATOR, "FindCoordinator"),
            (super::JOIN_GROUP, "JoinGroup"),
            (super::HEARTBEAT, "Heartbeat"),
            (super::LEAVE_GROUP, "LeaveGroup"),
            (super::SYNC_GROUP, "SyncGroup"),
            (super::SASL_HANDSHAKE, "SaslHandshake"),
            (super::API_VERSIONS, "ApiVersions"),
            (super::CREATE_TOPICS, "CreateTopics"),
            (super::DELETE_TOPICS, "DeleteTopics"),
            (super::DELETE_RECORDS, "DeleteRecords"),
            (super::INIT_PRODUCER_ID, "InitProducerId"),
            (super::OFFSET_FOR_LEADER_EPOCH, "OffsetForLeaderEpoch"),
            (super::ADD_PARTITIONS_TO_TXN, "AddPartitionsToTxn"),
            (super::ADD_OFFSETS_TO_TXN, "AddOffsetsToTxn"),
            (super::END_TXN, "EndTxn"),
            (super::WRITE_TXN_MARKERS, "WriteTxnMarkers"),
            (super::TXN_OFFSET_COMMIT, "TxnOffsetCommit"),
            (super::SASL_AUTHENTICATE, "SaslAuthenticate"),
            (super::CREATE_PARTITIONS, "CreatePartitions"),
            (super::ALTER_PARTITION_REASSIGNMENTS, "AlterPartitionReassignments"),
            (super::LIST_PARTITION_REASSIGNMENTS, "ListPartitionReassignments"),
            (super::DELETE_GROUPS, "DeleteGroups"),
            (super::OFFSET_DELETE, "OffsetDelete"),
            (super::ALTER_PARTITION, "AlterPartition"),
            (super::DESCRIBE_CLUSTER, "DescribeCluster"),
            (super::DESCRIBE_PRODUCERS, "DescribeProducers"),
            (super::BROKER_REGISTRATION, "BrokerRegistration"),
            (super::CONSUMER_GROUP_HEARTBEAT, "ConsumerGroupHeartbeat"),
            (super::CONSUMER_GROUP_DESCRIBE, "ConsumerGroupDescribe"),
            (super::BROKER_HEARTBEAT, "BrokerHeartbeat"),
            (super::GET_TELEMETRY_SUBSCRIPTIONS, "GetTelemetrySubscriptions"),
            (super::PUSH_TELEMETRY, "PushTelemetry"),
            (super::DESCRIBE_TOPIC_PARTITIONS, "DescribeTopicPartitions"),
            (super::SHARE_GROUP_HEARTBEAT, "ShareGroupHeartbeat"),
            (super::SHARE_FETCH, "ShareFetch"),
            (super::SHARE_ACKNOWLEDGE, "ShareAcknowledge"),
            (super::STREAMS_GROUP_HEARTBEAT, "StreamsGroupHeartbeat"),
            (super::DESCRIBE_SHARE_GROUP_OFFSETS, "DescribeShareGroupOffsets"),
            (super::ALTER_REPLICA_LOG_DIRS, "AlterReplicaLogDirs"),
            (super::ELECT_LEADERS, "ElectLeaders"),
            (super::VOTE, "Vote"),
            (super::BEGIN_QUORUM_EPOCH, "BeginQuorumEpoch"),
            (super::END_QUORUM_EPOCH, "EndQuorumEpoch"),
            (super::DESCRIBE_QUORUM, "DescribeQuorum"),
            (super::FETCH_SNAPSHOT, "FetchSnapshot"),
            (super::ASSIGN_REPLICAS_TO_DIRS, "AssignReplicasToDirs"),
            (super::INITIALIZE_SHARE_GROUP_STATE, "InitializeShareGroupState"),
            (super::READ_SHARE_GROUP_STATE, "ReadShareGroupState"),
            (super::WRITE_SHARE_GROUP_STATE, "WriteShareGroupState"),
            (super::DELETE_SHARE_GROUP_STATE, "DeleteShareGroupState"),
            (super::READ_SHARE_GROUP_STATE_SUMMARY, "ReadShareGroupStateSummary"),
            (super::ALTER_SHARE_GROUP_OFFSETS, "AlterShareGroupOffsets"),
        ] {
            assert_eq!(catalogue.api_name(key), name);
        }
    }
}

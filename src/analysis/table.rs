//! The tables and their rows.

use std::net::SocketAddr;

use super::counts::{
    ApiCounts, BrokerCounts, ClientCounts, ClientProfile, ConnectionCounts, FailedConnection, GroupCounts,
    Partition, PartitionCounts, ProducerCounts, TopicCounts, TransactionCounts,
};
use super::{
    Api, Client, CommitCounts, FlowCounts, FollowerCounts, GroupPartition, LeaderCounts, LedgerCounts,
    Reading, RecordFlow,
};

/// A kind of table. The docs of the variants are also the help of `stats --by`.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[cfg_attr(feature = "cli", derive(clap::ValueEnum))]
#[non_exhaustive]
pub enum TableKind {
    /// API and version
    Api,
    /// Client id and address
    Client,
    /// Clients with their settings, keys, wait times and how they ended
    Profile,
    /// Address and port of the broker
    Broker,
    /// Topics of produce and fetch requests
    Topic,
    /// Partitions of produce and fetch requests; with --group, their committed offsets and lag
    Partition,
    /// Leaders, replicas, the ISR and lost records of each partition over time
    Leader,
    /// Position and rate of each follower, in a capture at a broker
    Follower,
    /// Groups
    Group,
    /// Offsets of each partition and consumer: written, delivered, repeated, skipped, committed, left
    Ledger,
    /// End-to-end latency from each producer to each consumer
    Flow,
    /// Transactional ids
    TransactionalId,
    /// Producer ids
    ProducerId,
    /// Connections with their phases, identities and how they were closed
    Connection,
    /// Failed connection attempts; also shown with client, broker and connection
    FailedConnection,
}

/// A table. Its rows are sorted by their traffic. If there are too many, some of those with errors are kept.
#[derive(Debug)]
#[non_exhaustive]
pub enum Table {
    /// By API and version.
    Apis(Vec<Row<Api, ApiCounts>>),
    /// By client id and address.
    Clients(Vec<Row<Client, ClientCounts>>),
    /// The profile of each client.
    Profiles(Vec<Row<Client, ClientProfile>>),
    /// By the endpoint of the broker.
    Brokers(Vec<Row<SocketAddr, BrokerCounts>>),
    /// By topic.
    Topics(Vec<Row<String, TopicCounts>>),
    /// By partition.
    Partitions(Vec<Row<Partition, PartitionCounts>>),
    /// By group and partition. It takes the place of [`Table::Partitions`] if the filter names groups, except share groups.
    Commits(Vec<Row<GroupPartition, CommitCounts>>),
    /// By group.
    Groups(Vec<Row<String, GroupCounts>>),
    /// By transactional id.
    TransactionalIds(Vec<Row<String, TransactionCounts>>),
    /// By producer id.
    ProducerIds(Vec<Row<i64, ProducerCounts>>),
    /// By the number of the connection.
    Connections(Vec<Row<u64, ConnectionCounts>>),
    /// The number of attempts by client, broker and reason.
    FailedConnections(Vec<Row<FailedConnection, u64>>),
    /// By partition and reader, in the order of their names.
    Ledger(Vec<Row<Reading, LedgerCounts>>),
    /// By topic, producer and reader, in the order of their names.
    Flows(Vec<Row<RecordFlow, FlowCounts>>),
    /// By partition, with a row for each of its periods in their order.
    Leaders(Vec<Row<Partition, LeaderCounts>>),
    /// By partition, with a row for each of its followers.
    Followers(Vec<Row<Partition, FollowerCounts>>),
    /// By the values of a name or a path. Only the program asks for it.
    #[doc(hidden)]
    Values(super::ValueTable),
}

impl Table {
    /// Whether it has no rows.
    pub fn is_empty(&self) -> bool {
        match self {
            Table::Apis(rows) => rows.is_empty(),
            Table::Clients(rows) => rows.is_empty(),
            Table::Profiles(rows) => rows.is_empty(),
            Table::Brokers(rows) => rows.is_empty(),
            Table::Ledger(rows) => rows.is_empty(),
            Table::Flows(rows) => rows.is_empty(),
            Table::Leaders(rows) => rows.is_empty(),
            Table::Followers(rows) => rows.is_empty(),
            Table::Topics(rows) => rows.is_empty(),
            Table::Partitions(rows) => rows.is_empty(),
            Table::Commits(rows) => rows.is_empty(),
            Table::Groups(rows) => rows.is_empty(),
            Table::TransactionalIds(rows) => rows.is_empty(),
            Table::ProducerIds(rows) => rows.is_empty(),
            Table::FailedConnections(rows) => rows.is_empty(),
            Table::Connections(rows) => rows.is_empty(),
            Table::Values(table) => table.rows.is_empty(),
        }
    }
}

/// A row of a table.
#[derive(Debug)]
pub struct Row<K, C> {
    /// The key; `None` for the sum of all other rows, which is the last.
    pub key: Option<K>,
    /// The counts.
    pub counts: C,
}

//! The keys by which events and the state refer to things. A key never changes; a name is a fact about it.

use crate::support::budget::HeapSize;

macro_rules! keys {
    ($($(#[$doc:meta])* $name:ident,)*) => {$(
        $(#[$doc])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        pub struct $name(pub(super) u32);

        impl $name {
            /// All those that have no name, or for whose names the budget had no room.
            pub const OTHERS: $name = $name(u32::MAX);
        }

        impl Default for $name {
            fn default() -> $name {
                $name::OTHERS
            }
        }

        impl HeapSize for $name {}
    )*};
}

keys! {
    /// A cluster.
    ClusterKey,
    /// A client id at an address. It can use several clusters, and stand for several processes.
    ClientKey,
    /// A topic of a cluster, whether messages refer to it by name or by id.
    TopicKey,
    /// A group of a cluster.
    GroupKey,
    /// A transactional id of a cluster.
    TransactionKey,
}

impl ClusterKey {
    /// The first cluster that is described, and the only one of a capture without Metadata.
    pub(super) const FIRST: ClusterKey = ClusterKey(0);
}

/// A partition of a topic.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug)]
pub struct PartitionKey {
    pub topic: TopicKey,
    pub index: i32,
}

impl HeapSize for PartitionKey {}

/// A reader of a partition, by the index of its account in the ledger.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct AccountKey(pub(super) u32);

impl AccountKey {
    pub(super) fn index(self) -> usize {
        self.0 as usize
    }
}

impl HeapSize for AccountKey {}

/// A broker of a cluster.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct NodeKey {
    pub cluster: ClusterKey,
    pub id: i32,
}

impl HeapSize for NodeKey {}

/// The cluster of a message, as far as it was known when the message was sent.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Placement {
    /// That of the endpoint with this index, which had not stated its own yet.
    Endpoint(u32),
    Cluster(ClusterKey),
}

impl Default for Placement {
    fn default() -> Placement {
        Placement::Cluster(ClusterKey::FIRST)
    }
}

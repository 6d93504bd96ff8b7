//! Kafka's internal topics, whose records have definitions.

use super::Bindings;

/// A topic whose records have definitions.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Topic {
    /// `__consumer_offsets`: committed offsets and the members of groups.
    ConsumerOffsets,
    /// `__transaction_state`: the state of transactions.
    TransactionState,
    /// `__share_group_state`: the delivery state of share groups (KIP-932).
    ShareGroupState,
    /// `__cluster_metadata`: the metadata of a KRaft cluster (KIP-631).
    ClusterMetadata,
    /// `connect-configs`: connectors, their tasks, and the session key of the workers. Its records are JSON.
    ConnectConfigs,
    /// `__remote_log_metadata`: the segments in tiered storage (KIP-405).
    RemoteLogMetadata,
}

impl Topic {
    /// All topics, in the order of `bindings.json`.
    pub(crate) const ALL: [Topic; 6] = [
        Topic::ConsumerOffsets,
        Topic::TransactionState,
        Topic::ShareGroupState,
        Topic::ClusterMetadata,
        Topic::ConnectConfigs,
        Topic::RemoteLogMetadata,
    ];

    /// Returns the topic with this name, or `None` for a user topic.
    pub fn named(name: &[u8]) -> Option<Topic> {
        // Fast path for user topics.
        if !name.starts_with(b"__") && name != b"connect-configs" {
            return None;
        }
        let index = Bindings::get().topics.iter().position(|topic| topic.name.as_bytes() == name)?;
        Topic::ALL.get(index).copied()
    }

    /// Whether its records can carry secrets.
    pub(crate) fn is_sensitive(self) -> bool {
        matches!(self, Topic::ClusterMetadata | Topic::ConnectConfigs)
    }

    /// Its name.
    pub fn name(self) -> &'static str {
        &Bindings::get().topics[self as usize].name
    }

    /// Returns the topic with this id, if it is the same in every cluster.
    pub(crate) fn of_id(id: &[u8]) -> Option<Topic> {
        // The id of `__cluster_metadata` consists of zeros except for the last byte.
        let is_metadata = id.len() == 16 && id[..15].iter().all(|byte| *byte == 0) && id[15] == 1;
        is_metadata.then_some(Topic::ClusterMetadata)
    }

    /// The base names of its records. Each has one definition for the key and one for the value.
    pub(crate) fn records(self) -> &'static [String] {
        &Bindings::get().topics[self as usize].records
    }

    /// The definitions of its records without keys. Those of the metadata log are not listed.
    pub(crate) fn values(self) -> &'static [String] {
        &Bindings::get().topics[self as usize].values
    }

    /// Whether each value begins with its own type and version, and needs no key.
    pub(crate) fn has_typed_values(self) -> bool {
        matches!(self, Topic::ClusterMetadata | Topic::RemoteLogMetadata)
    }

    /// Returns the topic of a definition of the kind `metadata`. Both topics number their records from 0.
    pub(crate) fn of_typed_value(definition: &str) -> Topic {
        let is_remote = Topic::RemoteLogMetadata.values().iter().any(|record| record == definition);
        if is_remote { Topic::RemoteLogMetadata } else { Topic::ClusterMetadata }
    }

    /// Returns the topic whose records have keys with this definition.
    pub(crate) fn of_key(definition: &str) -> Option<Topic> {
        let name = definition.strip_suffix("Key")?;
        Topic::ALL.into_iter().find(|topic| topic.records().iter().any(|record| record == name))
    }

    /// Whether its records have values with this definition.
    pub(crate) fn has_value(self, definition: &str) -> bool {
        let name = definition.strip_suffix("Value");
        name.is_some_and(|name| self.records().iter().any(|record| record == name))
    }
}

//! From names and topic ids to keys.
//!
//! A capture that begins midstream can use a broker, a topic id and a name long before it shows how they belong
//! together. Keys that were handed out by then cannot be taken back, so such a capture is read again.

use hashbrown::Equivalent;

use super::{Cluster, ClusterKey, GroupKey, Named, PartitionKey, Topic, TopicKey, TransactionKey};
use crate::analysis::events::reading::Naming;
use crate::analysis::events::{Details, Exchange, Metadata};
use crate::analysis::names::short;
use crate::capture::{Note, TopicNames};
use crate::support::budget::HeapSize;
use crate::support::escape;

/// A name within a cluster.
#[derive(PartialEq, Eq, Hash)]
pub(super) struct Scoped<Name = String> {
    pub cluster: ClusterKey,
    pub name: Name,
}

impl HeapSize for Scoped {
    fn heap_size(&self) -> usize {
        self.name.heap_size()
    }
}

impl Equivalent<Scoped> for Scoped<&str> {
    fn equivalent(&self, other: &Scoped) -> bool {
        self.cluster == other.cluster && self.name == other.name
    }
}

#[derive(Clone)]
pub(super) struct LateName {
    pub name: String,
    pub is_inferred: bool,
}

impl<V> Named<Scoped, V> {
    pub(super) fn scoped_key(&mut self, cluster: ClusterKey, name: &str, new: impl FnOnce() -> V) -> u32 {
        self.key(&Scoped { cluster, name }, || (Scoped { cluster, name: name.to_owned() }, new()))
    }

    fn cluster(&self, key: u32) -> ClusterKey {
        self.name(key).map_or(ClusterKey::OTHERS, |scoped| scoped.cluster)
    }
}

impl Naming for Cluster {
    fn cluster_described(&mut self, exchange: &Exchange, metadata: &Metadata) -> ClusterKey {
        self.clusters.describe(exchange, metadata)
    }

    fn topic_named(&mut self, cluster: ClusterKey, name: &str) -> TopicKey {
        TopicKey(self.topics.named.scoped_key(cluster, name, || Topic { is_named: true, ..Topic::default() }))
    }

    fn topic_with_id(&mut self, cluster: ClusterKey, id: [u8; 16], names: &TopicNames) -> TopicKey {
        if let Some(key) = self.topics.ids.get(&(cluster, id)) {
            return *key;
        }
        let late = self.topics.late_names.get(&id).cloned();
        let key = match &late {
            Some(late) => self.topic_named(cluster, &late.name),
            None => self.topic_named(cluster, &names.name_or_id(&id)),
        };
        if let Some(topic) = self.topics.named.get_mut(key.0)
            && self.topics.ids.insert((cluster, id), key)
        {
            topic.incarnation += u32::from(topic.id.replace(id).is_some());
            topic.is_named = late.is_some() || names.name(&id).is_some();
            topic.is_inferred = late.is_some_and(|late| late.is_inferred);
            self.topics.unnamed += usize::from(!topic.is_named);
        }
        key
    }

    fn group_named(&mut self, cluster: ClusterKey, name: &str) -> GroupKey {
        Cluster::group_named(self, cluster, name)
    }

    fn transaction_named(&mut self, cluster: ClusterKey, id: &str) -> TransactionKey {
        Cluster::transaction_named(self, cluster, id)
    }
}

impl Cluster {
    pub fn cluster_of_topic(&self, key: TopicKey) -> ClusterKey {
        self.topics.named.cluster(key.0)
    }

    pub fn cluster_of_group(&self, key: GroupKey) -> ClusterKey {
        self.groups.cluster(key.0)
    }

    pub fn cluster_of_transaction(&self, key: TransactionKey) -> ClusterKey {
        self.transactions.cluster(key.0)
    }

    /// Notes about the identities that are not certain.
    pub(in crate::analysis) fn doubts(&self) -> Vec<Note> {
        let mut notes = Vec::new();
        let mut inferred = self.topics.named.iter().filter(|(_, topic)| topic.is_inferred);
        if let Some((key, Topic { id: Some(id), .. })) = inferred.next() {
            let more = match inferred.count() {
                0 => String::new(),
                count => format!(", as are {count} more"),
            };
            notes.push(Note::new(format!(
                "no message names topic id {}; the name {} is inferred from its records or offsets{more}",
                TopicNames::default().name_or_id(id),
                escape::line(&short(self.topic_name(TopicKey(key))))
            )));
        }
        if self.clusters.is_mixed {
            let text = "the capture has several clusters, and some messages were counted for the wrong one before \
                        that was known; save it to a file, which can be read twice";
            notes.push(Note::new(text.to_owned()));
        }
        notes
    }

    pub(in crate::analysis) fn has_unnamed_topics(&self) -> bool {
        self.topics.unnamed > 0
    }

    /// Gives a topic id its name, if that has become known.
    pub(in crate::analysis) fn learn_name(&mut self, cluster: ClusterKey, id: [u8; 16], names: &TopicNames) {
        if let Some(&key) = self.topics.ids.get(&(cluster, id))
            && self.topic(key).is_some_and(|topic| !topic.is_named)
            && let Some(name) = names.name(&id)
        {
            self.name_topic(key, LateName { name: name.to_owned(), is_inferred: false });
        }
    }

    /// Names a topic that was known by its id. It keeps its key unless the name has one already.
    pub(super) fn name_topic(&mut self, key: TopicKey, late: LateName) {
        let Some(id) = self.topic(key).and_then(|topic| topic.id) else { return };
        let (cluster, topics) = (self.cluster_of_topic(key), &mut self.topics);
        let scoped = Scoped { cluster, name: late.name.clone() };
        topics.unnamed = topics.unnamed.saturating_sub(1);
        let Some(index) = topics.named.0.index(&scoped) else {
            topics.named.0.at_mut(key.0 as usize).is_named = topics.named.0.rename(key.0 as usize, scoped);
            return;
        };
        let (named, topic) = (TopicKey(index as u32), topics.named.0.at_mut(index));
        topic.incarnation += u32::from(topic.id.replace(id).is_some());
        (topic.former, topic.is_inferred) = (Some(key), late.is_inferred);
        topics.named.0.at_mut(key.0 as usize).renamed = Some(named);
        topics.ids.insert((cluster, id), named);
        if self.clues.are_wanted && topics.late_names.account().take(late.name.heap_size()) {
            topics.late_names.insert(id, late);
        }
    }

    /// Updates the partitions of a request, whose topic ids can have been tied to other keys since.
    pub(in crate::analysis) fn rename(&self, details: &mut Details) {
        let rename = |partition: &mut PartitionKey| partition.topic = self.canonical(partition.topic);
        match details {
            Details::Produce(sent) => sent.partitions.iter_mut().for_each(|row| rename(&mut row.partition)),
            Details::Fetch(sent) => sent.partitions.iter_mut().for_each(|row| rename(&mut row.partition)),
            Details::Commit(sent) => sent.partitions.iter_mut().for_each(|row| rename(&mut row.partition)),
            _ => {}
        }
    }

    pub(in crate::analysis) fn keep_topic_ids(&mut self) {
        self.clues.are_wanted = false;
    }

    /// Decides which things are the same, once. Returns whether another reading would give other keys.
    pub(in crate::analysis) fn settle(&mut self) -> bool {
        if std::mem::replace(&mut self.is_settled, true) {
            return false;
        }
        self.infer_names();
        self.clusters.settle(|client| self.clients.name(client.0).map(|client| client.address));
        self.clusters.is_mixed || self.has_wrong_keys()
    }

    /// Whether a message has shown that earlier ones got the wrong keys.
    pub(in crate::analysis) fn has_wrong_keys(&self) -> bool {
        let is_split =
            self.clues.are_wanted && self.topics.named.iter().any(|(_, topic)| topic.renamed.is_some());
        !self.topics.late_names.is_empty() && is_split || self.clusters.has_misplaced()
    }

    /// Takes over what an earlier reading has learned. Clients keep their keys.
    pub(in crate::analysis) fn foresee(&mut self, earlier: Cluster) {
        (self.clients, self.clusters) = (earlier.clients, earlier.clusters);
        self.clients.0.iter_mut().for_each(|(_, identity)| *identity = None);
        self.clusters.rewind();
        self.topics.late_names = earlier.topics.late_names;
        (self.is_settled, self.clues.are_wanted) =
            (earlier.is_settled, earlier.clues.are_wanted && !earlier.is_settled);
    }
}

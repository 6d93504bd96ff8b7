//! From names and topic ids to keys, and what was mixed up since an identity came too late.

use hashbrown::Equivalent;

use super::{Cluster, ClusterKey, GroupKey, Named, Topic, TopicKey, TransactionKey};
use crate::analysis::names::{listed, short};
use crate::capture::{Note, Time, TopicNames};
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

/// The name of a topic id.
#[derive(Clone, Copy)]
pub(in crate::analysis) struct NameOfId<'n> {
    pub name: &'n str,
    pub is_inferred: bool,
}

/// A name with its kind.
#[derive(Clone, Copy)]
pub(in crate::analysis) enum Name<'n> {
    Topic(&'n str),
    Group(&'n str),
    Transaction(&'n str),
}

/// The key of something that has a [`Name`].
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(in crate::analysis) enum NamedKey {
    Topic(TopicKey),
    Group(GroupKey),
    Transaction(TransactionKey),
}

impl HeapSize for NamedKey {}

impl<V> Named<Scoped, V> {
    fn has(&self, cluster: ClusterKey, name: &str) -> bool {
        self.0.index(&Scoped { cluster, name }).is_some()
    }

    /// Gives a key another name, unless that is taken.
    fn change(&mut self, cluster: ClusterKey, old: &str, new: &str) {
        if let Some(index) = self.0.index(&Scoped { cluster, name: old })
            && !self.has(cluster, new)
        {
            self.0.rename(index, Scoped { cluster, name: new.to_owned() });
        }
    }

    pub(super) fn scoped_key(&mut self, cluster: ClusterKey, name: &str, new: impl FnOnce() -> V) -> u32 {
        self.key(&Scoped { cluster, name }, || (Scoped { cluster, name: name.to_owned() }, new()))
    }

    fn cluster(&self, key: u32) -> ClusterKey {
        self.name(key).map_or(ClusterKey::OTHERS, |scoped| scoped.cluster)
    }
}

impl Cluster {
    pub fn cluster_of_topic(&self, key: TopicKey) -> ClusterKey {
        self.topics.named.cluster(key.0)
    }

    /// The topics of the same name in the clusters that may be other listeners of this topic's cluster.
    pub(in crate::analysis) fn namesakes(&self, key: TopicKey) -> impl Iterator<Item = TopicKey> {
        self.clusters.alike(self.cluster_of_topic(key)).filter_map(move |cluster| {
            let index = self.topics.named.0.index(&Scoped { cluster, name: self.topic_name(key) })?;
            Some(TopicKey(index as u32))
        })
    }

    pub fn cluster_of_group(&self, key: GroupKey) -> ClusterKey {
        self.groups.cluster(key.0)
    }

    pub fn cluster_of_transaction(&self, key: TransactionKey) -> ClusterKey {
        self.transactions.cluster(key.0)
    }

    pub(in crate::analysis) fn topic_named(&mut self, cluster: ClusterKey, name: &str) -> TopicKey {
        TopicKey(self.topics.named.scoped_key(cluster, name, || Topic { is_named: true, ..Topic::default() }))
    }

    pub(in crate::analysis) fn has_name(&self, cluster: ClusterKey, name: Name<'_>) -> bool {
        match name {
            Name::Topic(name) => self.topics.named.has(cluster, name),
            Name::Group(name) => self.groups.has(cluster, name),
            Name::Transaction(name) => self.transactions.has(cluster, name),
        }
    }

    /// Adds the name that something has on the other side of a relay. A filter finds it by either.
    pub(in crate::analysis) fn add_other_name(&mut self, cluster: ClusterKey, name: Name<'_>, other: &str) {
        let key = match name {
            Name::Topic(name) => NamedKey::Topic(self.topic_named(cluster, name)),
            Name::Group(name) => NamedKey::Group(self.group_named(cluster, name)),
            Name::Transaction(name) => NamedKey::Transaction(self.transaction_named(cluster, name)),
        };
        self.other_names.insert(key, other.to_owned());
    }

    /// Lets something go by its name on the other side of a relay.
    pub(in crate::analysis) fn change_name(&mut self, cluster: ClusterKey, name: Name<'_>, new: &str) {
        let (Name::Topic(old) | Name::Group(old) | Name::Transaction(old)) = name;
        self.add_other_name(cluster, name, old);
        match name {
            Name::Topic(_) => self.topics.named.change(cluster, old, new),
            Name::Group(_) => self.groups.change(cluster, old, new),
            Name::Transaction(_) => self.transactions.change(cluster, old, new),
        }
    }

    /// The keys of all that a relay renames.
    pub(in crate::analysis) fn renamed_keys(&self) -> impl Iterator<Item = NamedKey> {
        self.other_names.iter().map(|(key, _)| *key)
    }

    /// Whether a name is that of a key on the other side of a relay.
    pub(super) fn is_other_name(&self, key: NamedKey, name: &str) -> bool {
        self.other_names.get(&key).is_some_and(|other| other == name)
    }

    /// Whether a group has one of some names.
    pub fn is_group_among(&self, names: &[String], key: GroupKey) -> bool {
        names
            .iter()
            .any(|name| name == self.group_name(key) || self.is_other_name(NamedKey::Group(key), name))
    }

    /// Whether a transactional id is one of some.
    pub fn is_transaction_among(&self, ids: &[String], key: TransactionKey) -> bool {
        let own = self.transactions.name(key.0).map(|scoped| &scoped.name);
        ids.iter().any(|id| Some(id) == own || self.is_other_name(NamedKey::Transaction(key), id))
    }

    /// The key of a topic id. If the id had no name so far or another one, it can get another key.
    pub(in crate::analysis) fn topic_with_id(
        &mut self,
        cluster: ClusterKey,
        id: [u8; 16],
        name: Option<NameOfId<'_>>,
    ) -> TopicKey {
        let earlier = self.topics.ids.get(&(cluster, id)).copied();
        let key = match (earlier, name) {
            (Some(key), None) => return key,
            (Some(key), Some(name)) => self.rename(key, name.name),
            (None, Some(name)) => self.topic_named(cluster, name.name),
            (None, None) => self.topic_named(cluster, &TopicNames::default().name_or_id(&id)),
        };
        if let Some(topic) = self.topics.named.get_mut(key.0)
            && self.topics.ids.insert((cluster, id), key)
        {
            if earlier != Some(key) {
                topic.incarnation += u32::from(topic.id.replace(id).is_some());
            }
            topic.is_named = name.is_some();
            topic.is_inferred = name.is_some_and(|name| name.is_inferred);
        }
        key
    }

    /// Names the topic of an id that has been in use. It keeps its key if nothing else has had that or the name.
    fn rename(&mut self, key: TopicKey, name: &str) -> TopicKey {
        if self.topic_name(key) == name {
            return key;
        }
        let cluster = self.cluster_of_topic(key);
        let had_name = self.topic(key).is_some_and(|topic| topic.is_named);
        let topics = &mut self.topics.named.0;
        let scoped = Scoped { cluster, name: name.to_owned() };
        if !had_name && topics.index(&scoped).is_none() && topics.rename(key.0 as usize, scoped) {
            return key;
        }
        let named = self.topic_named(cluster, name);
        let now = self.last_packet().unwrap_or(Time(i64::MAX));
        if let Some(topic) = self.topics.named.get_mut(named.0) {
            topic.mixed_until = Some(now);
            topic.former = if had_name { topic.former } else { Some(key) };
        }
        if let Some(topic) = self.topics.named.get_mut(key.0) {
            if had_name {
                // The name was inferred, and wrongly.
                *topic = Topic { id: None, is_inferred: false, mixed_until: Some(now), ..*topic };
            } else {
                topic.renamed = Some(named);
            }
        }
        named
    }

    /// Whether messages of a topic up to a time, or at an unknown one, can be under another key or be another's.
    pub(in crate::analysis) fn is_topic_mixed(&self, key: TopicKey, time: Option<Time>) -> bool {
        let until = self.topic(key).and_then(|topic| topic.mixed_until);
        self.canonical(key) != key || until.is_some() && time <= until
    }

    /// What is mixed up since its identity came too late, each as a phrase. The flag includes topics. If there
    /// is any, the result is reported as incomplete.
    pub(in crate::analysis) fn report_mix_ups(&self, with_topics: bool) -> Vec<String> {
        let mut phrases = Vec::new();
        let topics = self.topics.named.iter().filter(|(_, topic)| topic.mixed_until.is_some());
        let names = listed(topics.map(|(key, _)| short(self.topic_name(TopicKey(key)))));
        if with_topics && !names.is_empty() {
            phrases.push(format!("the traffic of {names} before its topic id was resolved"));
        }
        if self.clusters.is_any_mixed() {
            phrases.push(
                "the topics, groups and transactions of brokers whose cluster was identified late".to_owned(),
            );
        }
        if !phrases.is_empty() {
            self.budget.report("some messages were analyzed before their topic or cluster was known");
        }
        phrases
    }

    /// A note about the names that are inferred, if any.
    pub(in crate::analysis) fn inference_note(&self) -> Option<Note> {
        let mut inferred = self.topics.named.iter().filter(|(_, topic)| topic.is_inferred);
        let (key, topic) = inferred.next()?;
        let more = match inferred.count() {
            0 => String::new(),
            count => format!(", and so are the names of {count} more"),
        };
        Some(Note::new(format!(
            "no message names topic id {}; the name {} is inferred from its records or offsets{more}",
            TopicNames::default().name_or_id(&topic.id?),
            escape::line(&short(self.topic_name(TopicKey(key))))
        )))
    }
}

//! Labels: numbers for the names and topic ids in messages, as they are written.
//!
//! A label says nothing about the cluster, and a topic has one for its name and one for each of its ids. An
//! [`Exchange`] that was just read has labels in the places of its keys. They are replaced before it becomes an event.

use hashbrown::Equivalent;

use super::{Details, Exchange, MemberFacts};
use crate::analysis::keys::{ClusterKey, GroupKey, Placement, TopicKey, TransactionKey};
use crate::capture::{Endpoint, TopicNames};
use crate::support::budget::{Budget, HeapSize, Table};

/// All labels so far. Each is the index of its row.
pub(in crate::analysis) struct Labels {
    pub topics: Table<Spelling, TopicLabel>,
    pub groups: Table<String, LastKey<GroupKey>>,
    pub transactions: Table<String, LastKey<TransactionKey>>,
    /// The number of topic ids whose names no message has stated.
    unnamed: usize,
}

/// The key that a label got last, with the cluster for which it holds.
pub(in crate::analysis) type LastKey<Key> = Option<(ClusterKey, Key)>;

/// How a message refers to a topic.
#[derive(PartialEq, Eq, Hash)]
pub(in crate::analysis) enum Spelling<Name = String> {
    Name(Name),
    Id([u8; 16]),
}

#[derive(Default)]
pub(in crate::analysis) struct TopicLabel {
    pub last_key: LastKey<TopicKey>,
    /// For an id, the label of its name.
    pub name: Option<TopicKey>,
    /// Whether that name is inferred. One that a message states replaces it.
    pub is_inferred: bool,
    /// For an id, where it was first used.
    pub placement: Placement,
    /// The endpoint of the first exchange that has got its key.
    pub first_server: Option<Endpoint>,
}

/// The labels of a topic id and of its name.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::analysis) struct Tie {
    pub id: TopicKey,
    pub name: TopicKey,
}

/// A place in an exchange that has a label or a key.
pub(in crate::analysis) enum Slot<'e> {
    Topic(&'e mut TopicKey),
    Group(&'e mut GroupKey),
    Transaction(&'e mut TransactionKey),
}

impl Labels {
    pub fn new(budget: &Budget) -> Labels {
        Labels {
            topics: budget.table("some topics are counted together"),
            groups: budget.table("some groups are counted together"),
            transactions: budget.table("some transactional ids are counted together"),
            unnamed: 0,
        }
    }

    pub fn topic_named(&mut self, name: &str) -> TopicKey {
        let new = || (Spelling::Name(name.to_owned()), TopicLabel::default());
        TopicKey(label(self.topics.index_or_insert_with(&Spelling::Name(name), new)))
    }

    pub fn topic_with_id(&mut self, id: [u8; 16], placement: Placement, names: &TopicNames) -> TopicKey {
        if let Some(index) = self.topics.index(&Spelling::<&str>::Id(id)) {
            return TopicKey(label(Some(index)));
        }
        let name = names.name(&id).map(|name| self.topic_named(name));
        if !self.topics.insert(Spelling::Id(id), TopicLabel { name, placement, ..TopicLabel::default() }) {
            return TopicKey::OTHERS;
        }
        self.unnamed += usize::from(name.is_none());
        TopicKey(label(Some(self.topics.len() - 1)))
    }

    pub fn group_named(&mut self, name: &str) -> GroupKey {
        GroupKey(label(self.groups.index_or_insert_with(name, || (name.to_owned(), None))))
    }

    pub fn transaction_named(&mut self, id: &str) -> TransactionKey {
        TransactionKey(label(self.transactions.index_or_insert_with(id, || (id.to_owned(), None))))
    }

    /// The row of a topic's label. `None` for [`TopicKey::OTHERS`].
    pub fn topic(&self, label: TopicKey) -> Option<(&Spelling, &TopicLabel)> {
        (label != TopicKey::OTHERS).then(|| self.topics.at(label.0 as usize))
    }

    /// The row of a label other than [`TopicKey::OTHERS`].
    pub fn topic_mut(&mut self, label: TopicKey) -> &mut TopicLabel {
        self.topics.at_mut(label.0 as usize)
    }

    pub fn is_name(&self, label: TopicKey) -> bool {
        matches!(self.topic(label), Some((Spelling::Name(_), _)))
    }

    /// Whether it is an id without any name, stated or inferred.
    pub fn lacks_name(&self, label: TopicKey) -> bool {
        matches!(self.topic(label), Some((Spelling::Id(_), TopicLabel { name: None, .. })))
    }

    /// Whether it is an id whose name no message has stated.
    pub fn lacks_stated_name(&self, label: TopicKey) -> bool {
        self.lacks_name(label) || self.topic(label).is_some_and(|(_, topic)| topic.is_inferred)
    }

    /// Whether any id [lacks a stated name](Self::lacks_stated_name).
    pub fn has_unnamed_ids(&self) -> bool {
        self.unnamed > 0
    }

    /// The tie of an id that was used before its name was stated, once `names` has it.
    pub fn late_tie(&mut self, id: [u8; 16], names: &TopicNames) -> Option<Tie> {
        let label = TopicKey(label(self.topics.index(&Spelling::<&str>::Id(id))));
        if !self.lacks_stated_name(label) {
            return None;
        }
        Some(Tie { id: label, name: self.topic_named(names.name(&id)?) })
    }

    /// Gives an id the name that a message states.
    pub fn state(&mut self, tie: Tie) {
        if self.lacks_stated_name(tie.id) {
            let topic = self.topic_mut(tie.id);
            topic.name = Some(tie.name);
            topic.is_inferred = false;
            self.unnamed -= 1;
        }
    }

    /// Gives an id without a name the one that its records or offsets suggest.
    pub fn infer(&mut self, tie: Tie) {
        let topic = self.topic_mut(tie.id);
        topic.name = Some(tie.name);
        topic.is_inferred = true;
    }
}

/// The label of a row, or the number of the keys `OTHERS` if there is no row.
fn label(index: Option<usize>) -> u32 {
    index.and_then(|index| index.try_into().ok()).unwrap_or(u32::MAX)
}

impl HeapSize for Spelling {
    fn heap_size(&self) -> usize {
        match self {
            Spelling::Name(name) => name.heap_size(),
            Spelling::Id(_) => 0,
        }
    }
}

impl Equivalent<Spelling> for Spelling<&str> {
    fn equivalent(&self, other: &Spelling) -> bool {
        match (self, other) {
            (Spelling::Name(own), Spelling::Name(other)) => own == other,
            (Spelling::Id(own), Spelling::Id(other)) => own == other,
            _ => false,
        }
    }
}

impl Exchange {
    /// Visits each place that has a label or a key of a topic, a group or a transactional id.
    pub(in crate::analysis) fn visit_slots(&mut self, visit: &mut impl FnMut(Slot<'_>)) {
        for group in &mut self.groups {
            visit(Slot::Group(group));
        }
        if let Some(id) = &mut self.transactional_id {
            visit(Slot::Transaction(id));
        }
        self.details.visit_slots(visit);
        for statement in &mut self.statements {
            visit(Slot::Topic(&mut statement.partition.topic));
        }
        for error in &mut self.errors {
            if let Some(topic) = &mut error.topic {
                visit(Slot::Topic(topic));
            }
            if let Some(group) = &mut error.group {
                visit(Slot::Group(group));
            }
            if let Some(id) = &mut error.transaction {
                visit(Slot::Transaction(id));
            }
        }
    }
}

impl Details {
    fn visit_slots(&mut self, visit: &mut impl FnMut(Slot<'_>)) {
        let mut topic = |topic: &mut TopicKey| visit(Slot::Topic(topic));
        match self {
            Details::Versions(_) | Details::Handshake(_) | Details::Coordinators(_) => {}
            Details::Other(topics) => topics.iter_mut().for_each(topic),
            Details::Metadata(metadata) => metadata.topics.iter_mut().for_each(|row| topic(&mut row.topic)),
            Details::Produce(sent) => {
                sent.partitions.iter_mut().for_each(|row| topic(&mut row.partition.topic))
            }
            Details::ListOffsets(list) => {
                list.partitions.iter_mut().for_each(|row| topic(&mut row.partition.topic));
            }
            Details::Fetch(fetch) => {
                fetch.partitions.iter_mut().for_each(|row| topic(&mut row.partition.topic));
                fetch.forgotten.iter_mut().for_each(|partition| topic(&mut partition.topic));
            }
            Details::Membership(membership) => {
                membership.member.visit_topics(&mut topic);
                membership.members.iter_mut().for_each(|member| member.visit_topics(&mut topic));
            }
            Details::Commit(offsets) | Details::CommittedOffsets(offsets) => {
                for row in &mut offsets.partitions {
                    visit(Slot::Group(&mut row.group));
                    visit(Slot::Topic(&mut row.partition.topic));
                }
            }
            Details::Transaction(steps) => {
                for step in steps {
                    if let Some(id) = &mut step.on_behalf_of {
                        visit(Slot::Transaction(id));
                    }
                    step.partitions.iter_mut().for_each(|partition| visit(Slot::Topic(&mut partition.topic)));
                }
            }
        }
    }
}

impl MemberFacts {
    fn visit_topics(&mut self, visit: &mut impl FnMut(&mut TopicKey)) {
        self.subscription.iter_mut().flatten().for_each(&mut *visit);
        self.assignment.iter_mut().flatten().for_each(|partition| visit(&mut partition.topic));
    }
}

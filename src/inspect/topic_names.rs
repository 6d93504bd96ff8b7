//! Topic names by topic id. Fetch and Produce use only ids since v13 (KIP-516). Metadata responses and some
//! other messages have both.

use std::borrow::Cow;
use std::collections::HashMap;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Mutex, PoisonError};

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use foldhash::fast::RandomState;

use super::walk::{Walk, named_ids};
use crate::protocol::layout::{Catalogue, GivenTopicNames, Marks};
use crate::protocol::schema::Topic;
use crate::protocol::tree::{Data, ReadAs, Tree};
use crate::support::budget::{Budget, Share};

/// The end of a note on ids without a name.
pub(crate) const GIVE_NAMES: &str =
    "to supply the names, pass the output of kafka-topics.sh --describe with --topic-names";

/// The UUID of a topic.
pub(crate) type TopicId = [u8; 16];

/// The id that a text stands for, if it has the form in which Kafka writes ids.
pub(crate) fn parse_topic_id(text: &str) -> Option<TopicId> {
    // Nearly all names have another length, and this is asked for each message.
    if text.len() != 22 {
        return None;
    }
    URL_SAFE_NO_PAD.decode(text).ok()?.try_into().ok()
}

/// An id as Kafka writes it.
pub(crate) fn topic_id_text(id: &[u8]) -> String {
    URL_SAFE_NO_PAD.encode(id)
}

/// Known topic names.
#[derive(Clone, Debug)]
pub struct TopicNames {
    /// Recently used names.
    names: Names,
    /// Names that have not been used recently.
    older: Names,
    /// The memory limit, in bytes.
    max_memory: usize,
    /// The number of names dropped.
    forgotten: u64,
    /// Where it is reported if these names or those of a summary do not fit.
    budget: Option<Budget>,
    /// The names that later messages have, if the input is searched for them, and the edition that was taken last.
    later: Option<Arc<LaterNames>>,
    edition: usize,
    /// The names that the user has given. Those in the input override them.
    given: Option<Arc<GivenTopicNames>>,
    has_overridden: bool,
}

/// The names that a search ahead of the reader has found. All copies of the reader's [`TopicNames`] share it, and take its
/// news with their next message.
#[derive(Default, Debug)]
pub struct LaterNames {
    names: Mutex<Vec<(TopicId, String)>>,
    /// The number of times that they were replaced. It spares each message the lock.
    edition: AtomicUsize,
}

impl LaterNames {
    /// Replaces the names with all that the search has by now.
    pub(crate) fn publish(&self, found: &TopicNames) {
        let all = found.older.by_id.iter().chain(&found.names.by_id);
        let mut names = self.names.lock().unwrap_or_else(PoisonError::into_inner);
        *names = all.map(|(id, name)| (*id, name.to_string())).collect();
        self.edition.fetch_add(1, Relaxed);
    }
}

#[derive(Clone, Default, Debug)]
struct Names {
    by_id: HashMap<[u8; 16], Box<str>, RandomState>,
    memory: usize,
}

/// The memory for a name in addition to its text: the id, its entry in the table, and the allocation.
const NAME_COST: usize = 80;

impl Default for TopicNames {
    fn default() -> TopicNames {
        TopicNames::with_memory(16 << 20)
    }
}

impl TopicNames {
    /// Creates an empty list with a memory limit in bytes.
    #[doc(hidden)]
    pub fn with_memory(max_memory: usize) -> TopicNames {
        TopicNames {
            names: Names::default(),
            older: Names::default(),
            max_memory,
            forgotten: 0,
            budget: None,
            later: None,
            edition: 0,
            given: None,
            has_overridden: false,
        }
    }

    /// Creates an empty list that takes half of the share for names, since two threads can each have one.
    #[doc(hidden)]
    pub fn within(budget: &Budget) -> TopicNames {
        TopicNames { budget: Some(budget.clone()), ..TopicNames::with_memory(budget.limit(Share::Names) / 2) }
    }

    /// Also uses the names that the user has given.
    #[doc(hidden)]
    pub fn use_given(&mut self, catalogue: &Catalogue) {
        self.given.clone_from(&catalogue.topic_names);
    }

    /// Whether the user has given any names.
    pub(crate) fn has_given(&self) -> bool {
        self.given.is_some()
    }

    /// Whether the input has another name for an id than the user.
    pub(crate) fn has_overridden(&self) -> bool {
        self.has_overridden
    }

    /// The given and the stated name of an id, if they differ.
    pub(crate) fn overridden(&self, id: &TopicId) -> Option<(&str, &str)> {
        Some((self.given_name(id)?, self.stated_name(id)?)).filter(|(given, stated)| given != stated)
    }

    fn given_name(&self, id: &[u8]) -> Option<&str> {
        self.given.as_ref()?.get(id).map(String::as_str)
    }

    /// Also gets the names that a search finds.
    pub(crate) fn with_later(self, later: Option<Arc<LaterNames>>) -> TopicNames {
        TopicNames { later, ..self }
    }

    /// Gets the names that the search of another list finds, from the next message on.
    #[doc(hidden)]
    pub fn share_search(&mut self, other: &TopicNames) {
        if self.later.is_none() {
            self.later.clone_from(&other.later);
        }
    }

    /// Whether the search has found names since they were last [taken](TopicNames::catch_up).
    #[inline]
    pub(crate) fn is_behind(&self) -> bool {
        self.later.as_ref().is_some_and(|later| later.edition.load(Relaxed) != self.edition)
    }

    /// Takes the names that the search has found.
    #[cold]
    pub(crate) fn catch_up(&mut self) {
        let Some(later) = self.later.clone() else { return };
        let names = later.names.lock().unwrap_or_else(PoisonError::into_inner);
        self.edition = later.edition.load(Relaxed);
        for (id, name) in names.iter() {
            self.insert(*id, name);
        }
    }

    /// The memory for the topics or the groups of one message, in bytes.
    pub(crate) fn summary_memory(&self) -> usize {
        self.max_memory.saturating_mul(2)
    }

    /// Reports that names did not fit.
    pub(crate) fn report(&self, what: &'static str) {
        if let Some(budget) = &self.budget {
            budget.report(what);
        }
    }

    /// The name of a topic, if it is known or the same in every cluster.
    pub fn name(&self, id: &[u8]) -> Option<&str> {
        self.stated_name(id).or_else(|| self.given_name(id))
    }

    /// The name of a topic without the user's help.
    pub(crate) fn stated_name(&self, id: &[u8]) -> Option<&str> {
        let id: [u8; 16] = id.try_into().ok()?;
        let name = self.names.by_id.get(&id).or_else(|| self.older.by_id.get(&id));
        name.map(|name| &**name).or_else(|| Topic::of_id(&id).map(Topic::name))
    }

    /// The name of a topic, or its id if the name is unknown.
    #[doc(hidden)]
    pub fn name_or_id(&self, id: &[u8]) -> Cow<'_, str> {
        self.name(id).map_or_else(|| Cow::Owned(topic_id_text(id)), Cow::Borrowed)
    }

    /// The number of known names.
    #[doc(hidden)]
    pub fn len(&self) -> usize {
        self.names.by_id.len() + self.older.by_id.len()
    }

    /// Whether no names are known.
    pub fn is_empty(&self) -> bool {
        self.len() == 0 && self.given.is_none()
    }

    /// The number of names dropped to stay within the memory limit.
    #[doc(hidden)]
    pub fn forgotten(&self) -> u64 {
        self.forgotten
    }

    /// A number that changes whenever a name is added.
    pub(crate) fn learned(&self) -> u64 {
        self.len() as u64 + self.forgotten
    }

    /// Adds the names of a message that has both ids and names.
    #[doc(hidden)]
    pub fn learn(&mut self, tree: &Tree, data: Data<'_>) {
        named_ids(tree, data, |id, name| self.insert(id, name));
    }

    /// Adds the names of a request or a response, if it has any. Returns whether it can have some.
    #[doc(hidden)]
    #[inline]
    pub fn learn_from_message(&mut self, tree: &Tree, data: Data<'_>) -> bool {
        if self.is_behind() {
            self.catch_up();
        }
        // The first name of an id stays, so it must not come from a client whose fields are out of place.
        let has_names = tree.names_topics() && (tree.read_as != ReadAs::Request || tree.is_sound());
        if has_names {
            self.learn(tree, data);
        }
        has_names
    }

    /// The same as [`TopicNames::learn_from_message`], and also passes the names to the user's schemas for topics.
    #[inline]
    pub(crate) fn learn_with_schemas(&mut self, tree: &Tree, data: Data<'_>, catalogue: &Catalogue) {
        if self.learn_from_message(tree, data)
            && let Some(schemas) = catalogue.record_schemas()
        {
            named_ids(tree, data, |id, name| schemas.add_topic(id, name));
        }
    }

    /// Keeps up with the names that another list has after a message, without a copy for each message.
    pub(crate) fn follow(&mut self, other: &TopicNames, tree: &Tree, data: Data<'_>) {
        // Other sections have names too.
        if self.learn_from_message(tree, data) && !tree.is_only_section() {
            self.clone_from(other);
        }
    }

    /// The names of the topic ids in a message, as needed to display it.
    #[doc(hidden)]
    pub fn of_message(&self, tree: &Tree, data: Data<'_>) -> TopicNames {
        let mut found = TopicNames::with_memory(usize::MAX);
        if !self.is_empty() {
            for id in Walk::new(tree, data, Marks::TOPIC_ID).with_records() {
                if let (Ok(key), Some(name)) = (id.bytes.try_into(), self.name(id.bytes)) {
                    found.names.by_id.entry(key).or_insert_with(|| name.into());
                }
            }
        }
        found
    }

    /// Replaces the name of an id.
    pub(crate) fn rename(&mut self, id: TopicId, name: &str) {
        for names in [&mut self.names, &mut self.older] {
            if let Some(known) = names.by_id.remove(&id) {
                names.memory -= NAME_COST + known.len();
            }
        }
        self.insert(id, name);
    }

    /// The name of a topic that is given by its name or by its id. An id stands for itself until its name is known.
    pub(crate) fn resolve<'t>(&'t self, topic: &'t str) -> &'t str {
        parse_topic_id(topic).and_then(|id| self.name(&id)).unwrap_or(topic)
    }

    /// Whether a topic is one of several. Each can be given by its name or by its id.
    pub(crate) fn is_among(&self, topic: &str, wanted: &[String]) -> bool {
        let topic = self.resolve(topic);
        wanted.iter().any(|wanted| self.resolve(wanted) == topic)
    }

    pub(crate) fn insert(&mut self, id: [u8; 16], name: &str) {
        if self.names.by_id.contains_key(&id) {
            return;
        }
        let older = self.older.by_id.remove(&id);
        if let Some(older) = &older {
            self.older.memory -= NAME_COST + older.len();
        }
        // The first name found is kept.
        let name = older.unwrap_or_else(|| name.into());
        self.has_overridden |= self.given_name(&id).is_some_and(|given| *given != *name);
        self.names.memory += NAME_COST + name.len();
        self.names.by_id.insert(id, name);
        if self.names.memory > self.max_memory / 2 {
            if !self.older.by_id.is_empty() {
                self.report("the names of some topic ids were forgotten");
            }
            // Names that are still in use will be added again.
            self.forgotten += self.older.by_id.len() as u64;
            self.older = std::mem::take(&mut self.names);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recently_used_names_are_kept() {
        let mut names = TopicNames::with_memory(10_000);
        let id = |number: u32| {
            let mut id = [1; 16];
            id[..4].copy_from_slice(&number.to_be_bytes());
            id
        };
        for number in 0..1000 {
            names.insert(id(number), &number.to_string());
            // A name that is used regularly.
            names.insert(id(0), "other");
            assert_eq!(names.name(&id(0)), Some("0"));
            assert_eq!(names.name(&id(number)), Some(&*number.to_string()));
            assert!(names.names.memory + names.older.memory <= 10_000);
        }
        assert!(names.len() > 50 && names.len() < 125, "{}", names.len());
        assert_eq!(names.forgotten() as usize + names.len(), 1000);
    }
}

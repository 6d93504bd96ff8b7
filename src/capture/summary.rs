//! Summaries of messages: topics, groups, records, first error.

use serde::{Deserialize, Serialize};

use super::Identity;
use super::names::Names;
use crate::inspect::point::Point;
use crate::inspect::topic_names::{TopicId, TopicNames, topic_id_text};
use crate::inspect::walk::{Found, Place, Places, Walk};

use crate::inspect::error_meaning::Meaning;
use crate::protocol::codec::record_batch::{
    ATTRIBUTES_OFFSET, CONTROL_FLAG_MASK, MAGIC_OFFSET, TRANSACTIONAL_FLAG_MASK, entry,
};
use crate::protocol::decode::records::messages_in;
use crate::protocol::error_codes::OPERATION_NOT_ATTEMPTED;
use crate::protocol::layout::{Kind, Marks, builtin};
use crate::protocol::tree::{Data, Tree};
use crate::support::text::string;

/// The summary of a message.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Summary {
    /// The topics in order, without duplicates. If the name is unknown, the topic id is used.
    pub topics: Names,
    /// Whether there are more topics than fit in the budget.
    pub more_topics: bool,
    /// The ids among the topics. A name can look like an id.
    pub unnamed_ids: Vec<TopicId>,
    /// All topic ids, named or not. A name can have several: a recreated topic, or one in another cluster.
    pub ids: Vec<TopicId>,
    /// The groups in order, without duplicates.
    pub groups: Names,
    /// Whether there are more groups than fit in the budget.
    pub more_groups: bool,
    /// The number of records.
    pub records: u64,
    /// The number of transaction markers among them.
    pub markers: u64,
    /// The number of other control records among them.
    pub control_records: u64,
    /// The number of compressed message sets whose records were not counted.
    pub sets: u64,
    /// The size of the record batches, in bytes.
    pub record_bytes: u64,
    /// The first error code other than 0.
    pub error: Option<FirstError>,
    /// The time for which the broker throttles the client, in milliseconds.
    pub throttle_ms: u64,
}

/// An error code other than 0.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct FirstError {
    /// The error code.
    pub code: i64,
    /// The name, if the code is known.
    pub name: Option<String>,
    /// The path of the field in the message.
    pub path: String,
    /// The topic, the partition and the group that the structures around it name.
    pub topic: Option<String>,
    pub partition: Option<i64>,
    pub group: Option<String>,
    /// What else it is for, such as a user, or the words before its topic. It is safe to print.
    pub subject: Option<String>,
}

impl Summary {
    /// Whether its error code is a failure, as opposed to a regular answer or step of its API, such as
    /// MEMBER_ID_REQUIRED. `false` without an error code.
    pub fn has_failure(&self, api_key: Option<i16>) -> bool {
        let Some(error) = &self.error else { return false };
        let (Some(api), Ok(code)) = (api_key, i16::try_from(error.code)) else { return true };
        // This code stands for a failure in a later part of the response.
        code == OPERATION_NOT_ATTEMPTED
            || matches!(Meaning::of_response(api, code), Meaning::Retriable | Meaning::Final)
    }

    /// The group, if there is one and nothing else.
    #[inline]
    pub(super) fn only_group(&self) -> Option<&str> {
        match self {
            Summary {
                topics,
                more_topics: false,
                unnamed_ids: _,
                ids: _,
                groups,
                more_groups: false,
                records: 0,
                markers: _,
                control_records: _,
                sets: 0,
                record_bytes: 0,
                error: None,
                throttle_ms: 0,
            } if topics.is_empty() => match &**groups {
                [group] => Some(group),
                _ => None,
            },
            _ => None,
        }
    }

    /// Makes this the summary of a message that only names a group.
    #[inline]
    pub(super) fn set_group(&mut self, group: &str) {
        self.clear();
        self.groups.push(group);
    }

    /// Clears everything but the groups.
    pub(super) fn keep_groups(&mut self) {
        let groups = (std::mem::take(&mut self.groups), self.more_groups);
        self.clear();
        (self.groups, self.more_groups) = groups;
    }

    /// Clears the summary but keeps its allocations.
    pub(super) fn clear(&mut self) {
        let Summary {
            topics,
            more_topics,
            unnamed_ids,
            ids,
            groups,
            more_groups,
            records,
            markers,
            control_records,
            sets,
            record_bytes,
            error,
            throttle_ms,
        } = self;
        topics.clear();
        unnamed_ids.clear();
        ids.clear();
        groups.clear();
        (*more_topics, *more_groups) = (false, false);
        (*records, *sets, *record_bytes) = (0, 0, 0);
        (*markers, *control_records) = (0, 0);
        *error = None;
        *throttle_ms = 0;
    }

    /// The memory that it takes, in bytes.
    pub(super) fn memory(&self) -> usize {
        let names = self.topics.iter().chain(self.groups.iter());
        let names: usize = names.map(|name| name.capacity() + size_of::<String>() + 16).sum();
        let error = self.error.as_ref().map_or(0, FirstError::memory);
        size_of::<Summary>() + names + size_of_val(&self.unnamed_ids[..]) + size_of_val(&self.ids[..]) + error
    }

    /// Summarizes a message, or its first section.
    pub fn take(&mut self, tree: &Tree, data: Data<'_>, names: &TopicNames) {
        self.clear();
        self.add_section(tree, data, names);
    }

    /// Removes an error code or a throttle time that is only a guess.
    #[inline]
    pub(crate) fn drop_doubtful_error<T>(&mut self, identity: &Identity<T>) {
        if identity.has_doubtful_error() {
            self.error = None;
        }
        if identity.fits_other_api() {
            self.throttle_ms = 0;
        }
    }

    /// Adds another section of the same message.
    pub(super) fn add_section(&mut self, tree: &Tree, data: Data<'_>, names: &TopicNames) {
        for found in Walk::new(tree, data, Marks::SUMMARIZED) {
            match found.mark {
                Marks::TOPIC => add(&mut self.topics, &mut self.more_topics, &found.text(), names),
                Marks::TOPIC_ID if !found.is_zero() => self.add_topic_id(found.bytes, names),
                Marks::GROUP => add(&mut self.groups, &mut self.more_groups, &found.text(), names),
                Marks::BATCH => self.batch(tree, found.index, data),
                Marks::THROTTLE_TIME if tree.is_sound() => {
                    self.throttle_ms = self.throttle_ms.max(tree.nodes[found.index].int(data).max(0) as u64);
                }
                Marks::ERROR_CODE if self.error.is_none() => {
                    self.error = Some(FirstError::of(&found, tree, data, names));
                }
                _ => {}
            }
        }
    }

    fn add_topic_id(&mut self, id: &[u8], names: &TopicNames) {
        if let Ok(id) = id.try_into()
            && !self.more_topics
            && self.ids.last() != Some(&id)
        {
            self.ids.push(id);
        }
        if let Some(name) = names.name(id) {
            return add(&mut self.topics, &mut self.more_topics, name, names);
        }
        let before = self.topics.len();
        add(&mut self.topics, &mut self.more_topics, &topic_id_text(id), names);
        if self.topics.len() > before
            && let Ok(id) = id.try_into()
        {
            self.unnamed_ids.push(id);
        }
    }

    /// The summary with the names that have become known since it was made.
    pub(crate) fn renamed(&self, names: &TopicNames) -> Summary {
        let overridden = Vec::from_iter(
            self.ids
                .iter()
                .filter_map(|id| names.overridden(id))
                .filter(|(_, stated)| !self.topics.iter().any(|topic| topic == stated)),
        );
        let name_of = |topic: &str| {
            overridden
                .iter()
                .find(|(given, _)| *given == topic)
                .map_or_else(|| names.resolve(topic), |(_, stated)| stated)
                .to_owned()
        };
        let mut renamed = self.clone();
        renamed.topics.clear();
        for topic in self.topics.iter() {
            add(&mut renamed.topics, &mut renamed.more_topics, &name_of(topic), names);
        }
        renamed.unnamed_ids.retain(|id| names.name(id).is_none());
        if let Some(FirstError { topic: Some(topic), .. }) = &mut renamed.error {
            *topic = name_of(topic);
        }
        renamed
    }

    fn batch(&mut self, tree: &Tree, index: usize, data: Data<'_>) {
        let node = &tree.nodes[index];
        if !node.is_in_frame() {
            // A message in a compressed set. The size is that of the set.
            self.records += 1;
            return;
        }
        let mut fields = tree.nodes[index + 1..tree.end(index)].iter();
        let count = fields.find(|node| node.is_builtin(builtin::RECORD_COUNT) && node.kind() == Kind::Int);
        let count = count.map(|node| node.int(data).max(0) as u64);
        let bytes = node.bytes(data);
        if entry(bytes).is_err() {
            // Consumers discard the partial batch at the end of a Fetch response. Of a batch that is cut off
            // within its header, nothing is known.
            if tree.is_sound()
                || count.is_none() && !matches!(bytes.get(MAGIC_OFFSET..), Some([0 | 1, _, ..]))
            {
                return;
            }
        }
        // A message is one record, unless it contains a compressed set. If that was decoded, its records are
        // counted with it.
        let is_decoded = || (index..tree.end(index)).any(|inner| tree.buffer_of(inner).is_some());
        let records = match count {
            Some(count) => Some(count),
            None if is_decoded() => Some(0),
            None => messages_in(bytes),
        };
        if let Some(count) = count
            && let Some(attributes) = bytes.get(ATTRIBUTES_OFFSET..).and_then(<[u8]>::first_chunk)
        {
            let attributes = i16::from_be_bytes(*attributes);
            match (attributes & CONTROL_FLAG_MASK != 0, attributes & TRANSACTIONAL_FLAG_MASK != 0) {
                (true, true) => self.markers += count,
                (true, false) => self.control_records += count,
                (false, _) => {}
            }
        }
        self.sets += u64::from(records.is_none());
        self.records += records.unwrap_or(0);
        self.record_bytes += u64::from(node.len());
    }
}

impl FirstError {
    #[cold]
    fn of(found: &Found<'_>, tree: &Tree, data: Data<'_>, names: &TopicNames) -> FirstError {
        let mut places = Places::new(tree, data, names);
        let place = places.of(found);
        FirstError::at(tree, data, found.index, places.path(found).as_str(), &place)
    }

    /// The error code at a node with this path and place.
    pub(crate) fn at(tree: &Tree, data: Data<'_>, index: usize, path: &str, place: &Place<'_>) -> FirstError {
        let node = &tree.nodes[index];
        let code = node.int(data);
        let names = &TopicNames::default();
        let is_whole = tree.is_sound() && !tree.hides_on_suspicion();
        let point = Point { tree, data, names, records: &[], is_whole, has_error: false };
        let subject = string(|out| point.write_subject(out, place.structure, index));
        FirstError {
            subject: if subject.is_empty() { None } else { Some(subject) },
            code,
            name: tree.field_of(node).meaning.and_then(|meaning| meaning.name(code)).map(str::to_owned),
            path: path.to_owned(),
            topic: place.topic.as_deref().filter(|topic| !topic.is_empty()).map(str::to_owned),
            partition: place.partition,
            group: place.group.as_deref().filter(|group| !group.is_empty()).map(str::to_owned),
        }
    }

    /// The memory that its texts take, in bytes.
    fn memory(&self) -> usize {
        let texts =
            [&self.name, &self.topic, &self.group, &self.subject].into_iter().flatten().chain([&self.path]);
        texts.map(|text| text.capacity() + 16).sum()
    }
}

/// Adds a name unless it is empty or a duplicate.
fn add(list: &mut Names, has_more: &mut bool, name: &str, names: &TopicNames) {
    if !name.is_empty()
        && list.add(name, names.summary_memory()).is_none()
        && !std::mem::replace(has_more, true)
    {
        names.report("filters and counts miss some topics or groups of very large messages");
    }
}

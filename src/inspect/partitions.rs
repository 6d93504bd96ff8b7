//! The topics and partitions of a request, which its response must repeat.

use std::collections::BTreeSet;

use nom::Parser;
use nom::bytes::complete::take;
use nom::combinator::iterator;

use crate::inspect::matching::repair::Asked;
use crate::inspect::topic_names::TopicNames;
use crate::inspect::walk::Walk;
use crate::protocol::api_keys as api;
use crate::protocol::codec::primitive::{int8, int32, uint16};
use crate::protocol::codec::text;
use crate::protocol::decode::{Frame, Heading};
use crate::protocol::layout::{Kind, Marks};
use crate::protocol::schema::Direction;
use crate::protocol::tree::{Data, Tree};
use crate::support::budget::{Budget, Share};
use crate::support::escape;

/// What the responses of an API repeat.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Repeated {
    Topics,
    Partitions,
    /// Partitions too, but they do not guide a repair, which expects each topic once and in one array.
    PartitionsOnlyCompared,
}

impl Repeated {
    /// ShareFetch, DescribeLogDirs and ListPartitionReassignments answer only for some of the requested partitions.
    fn of(api_key: i16) -> Option<Repeated> {
        match api_key {
            api::PRODUCE
            | api::FETCH
            | api::LIST_OFFSETS
            | api::OFFSET_COMMIT
            | api::DELETE_RECORDS
            | api::OFFSET_FOR_LEADER_EPOCH
            | api::TXN_OFFSET_COMMIT
            | api::ALTER_PARTITION_REASSIGNMENTS
            | api::OFFSET_DELETE
            | api::DESCRIBE_PRODUCERS => Some(Repeated::Partitions),
            api::OFFSET_FETCH
            | api::ADD_PARTITIONS_TO_TXN
            | api::WRITE_TXN_MARKERS
            | api::LEADER_AND_ISR
            | api::STOP_REPLICA
            | api::ALTER_PARTITION
            | api::SHARE_ACKNOWLEDGE
            | api::DESCRIBE_SHARE_GROUP_OFFSETS
            | api::ALTER_REPLICA_LOG_DIRS
            | api::ELECT_LEADERS
            | api::VOTE
            | api::BEGIN_QUORUM_EPOCH
            | api::END_QUORUM_EPOCH
            | api::DESCRIBE_QUORUM
            | api::FETCH_SNAPSHOT
            | api::ASSIGN_REPLICAS_TO_DIRS
            | api::INITIALIZE_SHARE_GROUP_STATE
            | api::READ_SHARE_GROUP_STATE
            | api::WRITE_SHARE_GROUP_STATE
            | api::DELETE_SHARE_GROUP_STATE
            | api::READ_SHARE_GROUP_STATE_SUMMARY
            | api::ALTER_SHARE_GROUP_OFFSETS => Some(Repeated::PartitionsOnlyCompared),
            api::METADATA
            | api::CREATE_TOPICS
            | api::DELETE_TOPICS
            | api::CREATE_PARTITIONS
            | api::DESCRIBE_TOPIC_PARTITIONS => Some(Repeated::Topics),
            _ => None,
        }
    }
}

/// The kinds of entries.
const NAME: i8 = 0;
const ID: i8 = 1;
const PARTITION: i8 = 2;

/// The number of differences that are named. The others are counted.
const NAMED: usize = 3;

/// The topics and partitions of the current message.
pub struct Partitions {
    budget: Budget,
    /// `None` if the message is not compared.
    repeated: Option<Repeated>,
    is_request: bool,
    /// Whether a response can have nothing at all without an error, like that to a throttled Fetch.
    may_be_empty: bool,
    /// In the order of the message, each with its kind and its length. Most responses have the same bytes here as their
    /// requests.
    entries: Vec<u8>,
}

impl Partitions {
    pub fn new(budget: &Budget) -> Partitions {
        Partitions {
            budget: budget.clone(),
            repeated: None,
            is_request: false,
            may_be_empty: false,
            entries: Vec::new(),
        }
    }

    /// Begins with another message. `is_wanted` is whether it is well-formed, and has or will have a counterpart.
    #[inline]
    pub fn start(&mut self, heading: &Heading, is_wanted: bool) {
        self.entries.clear();
        self.is_request = heading.direction == Direction::Request;
        self.may_be_empty = heading.api_key == Some(api::FETCH);
        self.repeated = if is_wanted { heading.api_key.and_then(Repeated::of) } else { None };
    }

    /// Adds the section of the message that is in the tree.
    #[inline]
    pub fn add_section(&mut self, tree: &Tree, data: Data<'_>) {
        self.repeated = self.repeated.and_then(|repeated| self.collect(repeated, tree, data));
    }

    /// Returns `None` if the message turns out to be exempt.
    fn collect(&mut self, repeated: Repeated, tree: &Tree, data: Data<'_>) -> Option<Repeated> {
        let layout = tree.root_layout()?;
        let has_partitions = repeated != Repeated::Topics;
        let partitions = match layout.api_key {
            Some(api::FETCH) if self.is_request && is_incremental(tree, data) => return None,
            Some(api::METADATA) if !self.is_request && has_top_level_error(tree, data) => return None,
            Some(api::DESCRIBE_TOPIC_PARTITIONS) if is_paged(tree, data) => return None,
            Some(api::OFFSET_FETCH | api::DESCRIBE_SHARE_GROUP_OFFSETS) if has_exempt_group(tree, data) => {
                return None;
            }
            // Its lists of numbers are not what is asked for, but what to forget.
            Some(api::FETCH) => Marks::PARTITION,
            _ if has_partitions => Marks::PARTITION | Marks::LISTED_PARTITION,
            _ => Marks::empty(),
        };
        // These responses add ids to the names that were asked for.
        let adds_ids = matches!(
            layout.api_key,
            Some(api::DESCRIBE_SHARE_GROUP_OFFSETS | api::ALTER_SHARE_GROUP_OFFSETS)
        );
        for found in Walk::new(tree, data, Marks::TOPIC | Marks::TOPIC_ID | Marks::HIDDEN | partitions) {
            match found.mark {
                Marks::TOPIC => self.add(NAME, found.bytes)?,
                Marks::TOPIC_ID if adds_ids => {}
                Marks::TOPIC_ID if has_partitions => self.add(ID, found.bytes)?,
                // The request asks for the name.
                Marks::TOPIC_ID if self.is_request && !found.is_zero() => return None,
                Marks::PARTITION | Marks::LISTED_PARTITION => self.add(PARTITION, found.bytes)?,
                Marks::HIDDEN => return None,
                _ => {}
            }
        }
        let is_refused = !self.is_request && self.entries.is_empty() && has_top_level_error(tree, data);
        (!is_refused).then_some(repeated)
    }

    #[inline]
    fn add(&mut self, kind: i8, bytes: &[u8]) -> Option<()> {
        // A comparison takes several times the memory of the entries.
        if self.entries.len() > self.budget.limit(Share::Names) / 4 {
            self.budget.report("the partitions of very large requests and responses were not compared");
            return None;
        }
        let [high, low] = u16::try_from(bytes.len()).ok()?.to_be_bytes();
        self.entries.extend_from_slice(&[kind as u8, high, low]);
        self.entries.extend_from_slice(bytes);
        Some(())
    }

    /// What to keep of a request. Empty if its response is not to be compared.
    #[inline]
    pub fn asked(&self) -> Box<[u8]> {
        if self.repeated.is_some() { self.entries[..].into() } else { Box::default() }
    }

    /// Whether a response has other bytes than its request. That can be due to their order.
    #[inline]
    pub fn may_differ(&self, asked: &[u8]) -> bool {
        self.repeated.is_some() && self.entries != asked && !(self.may_be_empty && self.entries.is_empty())
    }

    /// Describes how a response differs from its request: "lacks partition 7 of orders".
    pub fn difference(&self, asked: &[u8], names: &TopicNames) -> Option<String> {
        let (asked, answered) = (self.items(asked), self.items(&self.entries));
        let lacks = list(asked.difference(&answered), names).map(|list| format!("lacks {list}"));
        let adds = list(answered.difference(&asked), names).map(|list| format!("adds {list}"));
        lacks.into_iter().chain(adds).reduce(|lacks, adds| format!("{lacks} and {adds}"))
    }

    fn items<'e>(&self, entries: &'e [u8]) -> BTreeSet<Item<'e>> {
        let (mut items, mut topic) = (Vec::new(), (NAME, &[][..]));
        for (kind, bytes) in each_entry(entries) {
            if kind == PARTITION {
                items.push((topic, int32(bytes).ok().map(|(_, index)| index)));
            } else if self.repeated == Some(Repeated::Topics) {
                items.push(((kind, bytes), None));
            } else {
                topic = (kind, bytes);
            }
        }
        BTreeSet::from_iter(items)
    }
}

impl Asked {
    /// The values of the request that was decoded from `frame` into `tree`, as a capture keeps them. Those of a request
    /// that is malformed or has further sections are unknown.
    pub(crate) fn of_request(correlation_id: i32, frame: Frame<'_>, heading: &Heading, tree: &Tree) -> Asked {
        let mut partitions = Partitions::new(&Budget::default());
        partitions.start(heading, tree.is_sound() && !tree.has_next_section());
        partitions.add_section(tree, tree.data(frame.bytes));
        asked_values(heading.api_key.unwrap_or_default(), correlation_id, &partitions.asked())
    }
}

/// The values in the entries that were [kept](Partitions::asked) of a request, each once.
pub fn asked_values(api_key: i16, correlation_id: i32, entries: &[u8]) -> Asked {
    let mut asked = Asked { correlation_id, ..Asked::default() };
    if Repeated::of(api_key) == Some(Repeated::PartitionsOnlyCompared) {
        return asked;
    }
    let mut seen = BTreeSet::new();
    for (kind, bytes) in each_entry(entries).filter(|entry| seen.insert(*entry)) {
        match kind {
            NAME => asked.topics.push(bytes.into()),
            ID => asked.topic_ids.extend(<[u8; 16]>::try_from(bytes).ok().filter(|id| *id != [0; 16])),
            _ => asked.partitions.extend(int32(bytes).ok().map(|(_, index)| index)),
        }
    }
    asked
}

/// The kind and the bytes of each entry.
fn each_entry(entries: &[u8]) -> impl Iterator<Item = (i8, &[u8])> {
    iterator(entries, (int8, uint16.flat_map(take)))
}

fn has_top_level_error(tree: &Tree, data: Data<'_>) -> bool {
    tree.find("ErrorCode").is_some_and(|index| tree.nodes[index].int(data) != 0)
}

/// Whether a request asks for all topics of some group, or a response has an error for a whole group.
fn has_exempt_group(tree: &Tree, data: Data<'_>) -> bool {
    let groups = tree.find("Groups").into_iter().flat_map(|groups| tree.children(groups));
    groups.flat_map(|group| tree.children(group)).any(|index| {
        let node = &tree.nodes[index];
        node.kind() == Kind::NullArray
            || node.kind() == Kind::Int && tree.marks(node) == Some(Marks::ERROR_CODE) && node.int(data) != 0
    })
}

/// Whether a Fetch request continues a session. It and its response then only have what changed.
fn is_incremental(tree: &Tree, data: Data<'_>) -> bool {
    let mut before_topics = tree.nodes.iter().take_while(|node| node.kind() != Kind::Array);
    before_topics.any(|node| {
        node.kind() == Kind::Int && &*tree.field_of(node).name == "SessionEpoch" && node.int(data) > 0
    })
}

/// Whether a message of DescribeTopicPartitions has a cursor, or leaves no room for partitions. The response then has only
/// a part of the topics.
fn is_paged(tree: &Tree, data: Data<'_>) -> bool {
    tree.nodes.iter().any(|node| match node.kind() {
        Kind::String => &*tree.field_of(node).name == "TopicName",
        Kind::Int => &*tree.field_of(node).name == "ResponsePartitionLimit" && node.int(data) <= 0,
        _ => false,
    })
}

/// The entry of a topic, and the index of a partition.
type Item<'e> = ((i8, &'e [u8]), Option<i32>);

fn list<'i, 'e: 'i>(mut items: impl Iterator<Item = &'i Item<'e>>, names: &TopicNames) -> Option<String> {
    let describe = |&((kind, topic), partition): &Item<'_>| {
        let topic = if kind == ID { names.name_or_id(topic) } else { text::utf8_lossy(topic) };
        match partition {
            Some(index) => format!("partition {index} of {}", escape::line(&topic)),
            None => format!("topic {}", escape::line(&topic)),
        }
    };
    let named = items.by_ref().take(NAMED).map(describe).reduce(|all, next| format!("{all}, {next}"))?;
    Some(match items.count() {
        0 => named,
        more => format!("{named} and {more} more"),
    })
}

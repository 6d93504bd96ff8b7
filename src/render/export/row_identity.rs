//! When two rows of a data set are the same.

use std::hash::{DefaultHasher, Hash, Hasher};

use super::FileFormat;
use crate::capture::TopicNames;
use crate::inspect::topic_names::parse_topic_id;
use crate::query::rows::Table;

/// The columns that are compared. A table lacks some of them.
pub(super) const COLUMNS: [&str; 17] = [
    "time",
    "client_address",
    "client_port",
    "broker_address",
    "broker_port",
    "direction",
    "correlation_id",
    "group_id",
    "path",
    "topic",
    "partition",
    "log_offset",
    "timestamp",
    "key",
    "value",
    "key_size",
    "value_size",
];

/// Stands for a row, whatever part of an input it was exported with.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct RowIdentity {
    /// The hash of what every export knows about the row.
    pub key: u64,
    /// The hashes of what an export may not know or show: the key, the value, a distant timestamp and the group.
    details: [Option<u64>; 4],
    /// The hash of the topic, if that tells the row from others of its message.
    topic: Option<u64>,
    /// Whether that topic is known only by its id.
    has_topic_id: bool,
}

impl RowIdentity {
    /// Whether nothing that both rows state differs. A hidden value equals its shown one.
    pub fn is_same(&self, other: &RowIdentity) -> bool {
        self.topic == other.topic && self.is_same_but_for_topic(other)
    }

    /// Whether it may be another row, which has the name of its topic id.
    pub fn may_be_named(&self, named: &RowIdentity) -> bool {
        self.has_topic_id && !named.has_topic_id && self.is_same_but_for_topic(named)
    }

    fn is_same_but_for_topic(&self, other: &RowIdentity) -> bool {
        let mut details = self.details.iter().zip(&other.details);
        self.key == other.key && details.all(|(own, other)| own == other || own.is_none() || other.is_none())
    }
}

/// How the rows of a table are identified.
#[derive(Clone, Copy)]
pub(super) struct Identifier<'n> {
    pub table: Table,
    pub format: FileFormat,
    /// Whether the new rows can be only some of those of their messages. Counting the rows of a message then does
    /// not identify them.
    pub has_selected_rows: bool,
    /// The names of the topic ids in the new rows.
    pub names: &'n TopicNames,
}

impl Identifier<'_> {
    /// `cells` are those of [`COLUMNS`].
    pub fn identify(&self, cells: &[Vec<u8>]) -> RowIdentity {
        let (time, client, broker) = (&cells[0], &cells[1..3], &cells[3..5]);
        let [direction, correlation_id, group, path, topic, partition, record @ ..] = &cells[5..] else {
            unreachable!("there is a cell for each column")
        };
        let mut identity = RowIdentity { key: 0, details: [None; 4], topic: None, has_topic_id: false };
        let mut hasher = DefaultHasher::new();
        match &direction[..] {
            // A record of a log segment.
            b"" => topic.hash(&mut hasher),
            // A part of a capture can lack what identifies the client, and the name of a topic id.
            b"request" => (time, client, broker, correlation_id).hash(&mut hasher),
            _ => (time, broker, client, correlation_id).hash(&mut hasher),
        }
        if let (Table::Records, [offset, timestamp, key, value, key_size, value_size]) = (self.table, record)
        {
            (partition, offset, key_size, value_size).hash(&mut hasher);
            identity.details[0] = stated(key);
            identity.details[1] = stated(value);
            if self.is_distant(timestamp) {
                identity.details[2] = stated(timestamp);
            } else {
                timestamp.hash(&mut hasher);
            }
        }
        if self.has_selected_rows && self.table != Table::Messages {
            (path, partition).hash(&mut hasher);
            let topic = String::from_utf8_lossy(topic);
            let topic = self.names.resolve(&topic);
            identity.topic = stated(topic.as_bytes());
            identity.has_topic_id = parse_topic_id(topic).is_some();
            identity.details[3] = stated(group);
        }
        RowIdentity { key: hasher.finish(), ..identity }
    }

    /// Whether a timestamp is null, or so far from 1970 that it is null in the files of release 1.7.
    fn is_distant(&self, timestamp: &[u8]) -> bool {
        match self.format {
            FileFormat::Parquet => timestamp
                .try_into()
                .ok()
                .and_then(|bytes| i64::from_le_bytes(bytes).checked_mul(1000))
                .is_none(),
            FileFormat::Text(_) => {
                timestamp.get(4) != Some(&b'-') || !(&b"1678"[..]..b"2262").contains(&timestamp)
            }
        }
    }
}

fn stated(cell: &[u8]) -> Option<u64> {
    if cell.is_empty() {
        return None;
    }
    let mut hasher = DefaultHasher::new();
    cell.hash(&mut hasher);
    Some(hasher.finish())
}

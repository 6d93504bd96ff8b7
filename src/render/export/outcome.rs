//! What the broker has made of the records of a Produce request.

use std::collections::HashMap;

use super::table::Cell;
use crate::capture::TopicNames;
use crate::capture::walk::{Place, Places, Walk};
use crate::protocol::layout::Marks;
use crate::protocol::schema::error_codes::{Appended, described};
use crate::protocol::tree::{Data, Tree};

/// The outcome for the records of a partition.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Outcome {
    /// They were acknowledged, fetched, or read from a log.
    Stored,
    /// The response has this error code for them.
    Failed(i16),
    /// There is no response, or the part about them cannot be read.
    Unknown,
}

impl Outcome {
    /// Whether the broker has refused the records, if that is known.
    pub fn is_refused(self) -> Option<bool> {
        match self {
            Outcome::Stored => Some(false),
            Outcome::Failed(code) if Appended::despite(code) == Appended::Never => Some(true),
            Outcome::Failed(_) | Outcome::Unknown => None,
        }
    }

    /// The columns `is_refused`, `produce_error_code` and `produce_error`.
    pub fn cells(self) -> [Cell<'static>; 3] {
        let code = if let Outcome::Failed(code) = self { Some(code) } else { None };
        let name = code.and_then(described).map(|error| error.name);
        [self.is_refused().map_or(Cell::Null, Cell::Bool), Cell::int(code), Cell::text(name)]
    }
}

/// The outcomes for all partitions of a message.
pub(super) struct Outcomes {
    errors: HashMap<PartitionKey, i16>,
    /// The outcome for the partitions without an error.
    others: Outcome,
}

/// A partition as a request and its response name it. The name of an id can become known between them.
#[derive(PartialEq, Eq, Hash)]
struct PartitionKey {
    topic: Vec<u8>,
    index: Option<i64>,
}

impl PartitionKey {
    fn of(place: &Place<'_>) -> PartitionKey {
        let topic = match place.topic_id {
            Some(id) => id.to_vec(),
            None => place.topic.as_deref().unwrap_or_default().into(),
        };
        PartitionKey { topic, index: place.partition }
    }
}

impl Outcomes {
    /// The same outcome for all partitions.
    pub fn all(outcome: Outcome) -> Outcomes {
        Outcomes { errors: HashMap::new(), others: outcome }
    }

    /// Adds the error codes in a Produce response, or in a section of one.
    pub fn add_errors(&mut self, tree: &Tree, data: Data<'_>, names: &TopicNames) {
        let mut places = Places::new(tree, data, names);
        for error in Walk::new(tree, data, Marks::ERROR_CODE) {
            let key = PartitionKey::of(&places.of(&error));
            self.errors.insert(key, places.int(&error) as i16);
        }
    }

    /// The outcome for the records at a place of the request.
    pub fn at(&self, place: &Place<'_>) -> Outcome {
        if self.errors.is_empty() {
            return self.others;
        }
        self.errors.get(&PartitionKey::of(place)).map_or(self.others, |code| Outcome::Failed(*code))
    }
}

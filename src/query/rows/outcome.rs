//! What the broker has made of the records of a Produce request.

use std::collections::HashMap;

use crate::capture::{Message, TopicNames};
use crate::inspect::walk::{Place, Places, Walk};
use crate::protocol::layout::Marks;
use crate::protocol::schema::Direction;
use crate::protocol::tree::{Data, Tree};
use crate::query::expression::row::{Outcome, Row};

/// The outcomes for all partitions of a message.
pub(crate) struct Outcomes {
    errors: HashMap<PartitionKey, i16>,
    /// The outcome for the partitions without an error.
    others: Outcome,
}

/// A partition as a request and its response name it.
#[derive(PartialEq, Eq, Hash)]
struct PartitionKey {
    topic: Vec<u8>,
    index: Option<i64>,
}

impl PartitionKey {
    fn of(place: &Place<'_>) -> PartitionKey {
        PartitionKey { topic: place.topic_key().unwrap_or_default().to_vec(), index: place.partition }
    }
}

impl Outcomes {
    /// The same outcome for all partitions.
    pub fn all(outcome: Outcome) -> Outcomes {
        Outcomes { errors: HashMap::new(), others: outcome }
    }

    /// The outcomes as far as a message itself shows them.
    pub fn without_response(message: &Message<'_>) -> Outcomes {
        Outcomes::all(if message.direction == Direction::Request {
            Outcome::Unknown
        } else {
            Outcome::Stored
        })
    }

    /// What a Produce response says about the records of its request.
    pub fn in_response(response: &Row<'_>) -> Outcomes {
        let Some(message) = response.message else { return Outcomes::all(Outcome::Unknown) };
        let mut outcomes =
            Outcomes::all(if message.is_intact() { Outcome::Stored } else { Outcome::Unknown });
        // The error codes of a malformed response can be any bytes.
        if message.summary.error.is_some() && !message.is_malformed() {
            response.any_section(false, &mut |tree, data| {
                outcomes.add_errors(tree, data, response.context.names);
                false
            });
        }
        outcomes
    }

    /// Adds the error codes in a Produce response, or in a section of one.
    fn add_errors(&mut self, tree: &Tree, data: Data<'_>, names: &TopicNames) {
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

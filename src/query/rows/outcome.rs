//! What the broker has made of the records of a Produce request.

use foldhash::HashMap;

use crate::capture::Message;
use crate::inspect::walk::Place;
use crate::protocol::layout::Marks;
use crate::protocol::schema::Direction;
use crate::query::expression::row::{Outcome, Row};

/// The outcomes for all partitions of a message.
pub(crate) struct Outcomes {
    /// By the topic as a request and its response name it, and by the index of the partition.
    topics: HashMap<Vec<u8>, Partitions>,
    /// The outcome for the other partitions.
    others: Outcome,
}

type Partitions = HashMap<Option<i64>, Outcome>;

impl Outcomes {
    /// The same outcome for all partitions.
    pub fn all(outcome: Outcome) -> Outcomes {
        Outcomes { topics: HashMap::default(), others: outcome }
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
    pub fn in_response(response: &Row<'_>, needs_offsets: bool) -> Outcomes {
        let Some(message) = response.message else { return Outcomes::all(Outcome::Unknown) };
        let mut outcomes =
            Outcomes::all(if message.is_intact() { Outcome::Stored } else { Outcome::Unknown });
        let has_offsets = needs_offsets && message.is_intact();
        // The error codes of a malformed response can be any bytes.
        if message.is_malformed() || message.summary.error.is_none() && !has_offsets {
            return outcomes;
        }
        response.any_place(Marks::PARTITION, &mut |row| {
            let Some(at) = row.place else { return false };
            match (at.partition().error, at.partition().offset) {
                (Some(code), _) if code != 0 => outcomes.add(&at.place, Outcome::Failed(code as i16)),
                (_, Some(offset @ 0..)) if has_offsets => {
                    outcomes.add(&at.place, Outcome::StoredFrom(offset))
                }
                _ => {}
            }
            false
        });
        outcomes
    }

    fn add(&mut self, place: &Place<'_>, outcome: Outcome) {
        let topic = place.topic_key().unwrap_or_default();
        self.topics.entry(topic.to_vec()).or_default().insert(place.partition, outcome);
    }

    /// The outcome for the records at a place of the request.
    pub fn at(&self, place: &Place<'_>) -> Outcome {
        let partitions = self.topics.get(place.topic_key().unwrap_or_default());
        partitions.and_then(|all| all.get(&place.partition)).copied().unwrap_or(self.others)
    }

    /// An upper estimate of its memory on the heap, in bytes.
    pub fn memory(&self) -> usize {
        let of_topic = |(name, partitions): (&Vec<u8>, &Partitions)| {
            size_of::<(Vec<u8>, Partitions)>()
                + name.len()
                + partitions.capacity() * size_of::<(Option<i64>, Outcome)>()
        };
        2 * self.topics.iter().map(of_topic).sum::<usize>()
    }
}

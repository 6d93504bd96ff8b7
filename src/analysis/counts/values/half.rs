//! What one message of an exchange contributes to the table of a name.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::capture::{Message, TopicNames};
use crate::inspect::walk::Place;
use crate::protocol::layout::Marks;
use crate::protocol::schema::Direction;
use crate::query::expression::vocabulary::Level;
use crate::query::expression::{Column, Datum, Portion, Row, Values, shared_name};
use crate::render::lists::value_as_json;
use crate::support::budget::HeapSize;

/// A request or a response, without the topics that the filter leaves out. Values are JSON text.
#[derive(Default)]
pub(super) struct Half {
    /// The values that belong to no topic or partition.
    pub values: Vec<String>,
    pub parts: Vec<Part>,
    /// The places of its errors.
    pub errors: BTreeSet<Location>,
    /// `None` if the filter leaves it out.
    pub counted: Option<Counted>,
}

/// A topic, a partition, or adjacent batches or records of a partition that have the same values.
pub(super) struct Part {
    pub location: Location,
    pub values: Vec<String>,
    pub records: u64,
    pub bytes: u64,
}

/// A partition, a topic, a group, or by default the whole message. Both halves of an exchange spell it alike.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Default)]
pub(super) struct Location {
    /// Only in a message with several groups. A single one is often missing from the response.
    group: Option<Arc<[u8]>>,
    topic: Option<Arc<[u8]>>,
    partition: Option<i64>,
}

#[derive(Clone, Copy)]
pub(super) struct Counted {
    pub direction: Direction,
    pub bytes: u64,
    pub latency: Option<i64>,
}

/// Reads a column from a message.
pub(super) struct HalfReader<'r> {
    pub column: &'r Column,
    pub row: &'r Row<'r>,
    /// The topics of the filter.
    pub topics: &'r [String],
}

impl HalfReader<'_> {
    pub fn read(&self, message: &Message<'_>, is_selected: bool) -> Half {
        let mut half = Half::default();
        if is_selected {
            let latency = message.latency.map(|latency| latency.last);
            half.counted = Some(Counted { direction: message.direction, bytes: message.size, latency });
            half.errors = self.errors(message);
        }
        let shares_values = self.column.portion_level() <= Level::Partition;
        self.column.portions(self.row, &mut |portion| {
            let location = Location::of(portion.place, message, half.parts.last().map(|last| &last.location));
            let mut values = self.texts(portion.values);
            if shares_values && location == Location::default() {
                half.values.append(&mut values);
            } else {
                self.add_part(&mut half.parts, &portion, location, values);
            }
        });
        half
    }

    fn add_part(
        &self,
        parts: &mut Vec<Part>,
        portion: &Portion<'_>,
        location: Location,
        values: Vec<String>,
    ) {
        let Portion { place, records, bytes, .. } = *portion;
        match parts.last_mut() {
            Some(last) if last.location == location && last.values == values => {
                last.records += records;
                last.bytes += bytes;
            }
            _ if !place.is_among(self.topics, self.row.context.names) => {}
            _ => parts.push(Part { location, values, records, bytes }),
        }
    }

    fn texts(&self, values: &Values) -> Vec<String> {
        let present = values.present().filter(|value| value.datum != Datum::Null);
        present.map(|value| value_as_json(value, self.column, self.row.context.catalogue)).collect()
    }

    fn errors(&self, message: &Message<'_>) -> BTreeSet<Location> {
        let mut errors = BTreeSet::new();
        if message.is_malformed() {
            errors.insert(Location::default());
        } else if message.summary.error.is_some() {
            self.row.any_place(Marks::ERROR_CODE, &mut |row| {
                if let Some(at) = row.place
                    && at.place.is_among(self.topics, row.context.names)
                {
                    errors.insert(Location::of(&at.place, message, None));
                }
                false
            });
        }
        errors
    }
}

impl Half {
    /// Replaces topic ids among its values by their names.
    pub fn name_topics(&mut self, names: &TopicNames) {
        let of_parts = self.parts.iter_mut().flat_map(|part| &mut part.values);
        for value in of_parts.chain(&mut self.values) {
            *value = named(value, names);
        }
    }

    /// An estimate of the bytes that it has on the heap.
    pub fn memory(&self) -> usize {
        let of_values = |values: &Vec<String>| {
            values.capacity() * size_of::<String>() + values.iter().map(String::heap_size).sum::<usize>()
        };
        let of_parts: usize = self.parts.iter().map(|part| of_values(&part.values)).sum();
        of_values(&self.values) + self.parts.capacity() * size_of::<Part>() + of_parts
    }
}

/// A value as JSON text, with the name of a topic in the place of its id.
pub(super) fn named(value: &str, names: &TopicNames) -> String {
    let id = value.trim_matches('"');
    match names.resolve(id) {
        name if name != id => serde_json::Value::from(name).to_string(),
        _ => value.to_owned(),
    }
}

impl Location {
    /// Shares its names with `previous`, if they are the same.
    fn of(place: &Place<'_>, message: &Message<'_>, previous: Option<&Location>) -> Location {
        let group = place.group.as_deref().filter(|_| message.summary.groups.len() > 1);
        Location {
            group: shared_name(
                group.map(str::as_bytes),
                previous.and_then(|previous| previous.group.as_ref()),
            ),
            topic: shared_name(place.topic_key(), previous.and_then(|previous| previous.topic.as_ref())),
            partition: place.partition,
        }
    }

    /// Itself, its whole topic, its whole group and its whole message.
    pub fn and_around(&self) -> [Location; 4] {
        let topic = Location { partition: None, ..self.clone() };
        let group = Location { group: self.group.clone(), ..Location::default() };
        [self.clone(), topic, group, Location::default()]
    }
}

//! The values of a column together with what each is about, so that a row of another message can take its own.

use std::sync::Arc;

use super::{Accept, Value, Values};
use crate::inspect::walk::Place;

/// Copies of values, which can be looked up by topic and partition.
#[derive(Clone, Default, Debug)]
pub(crate) struct PlacedValues {
    values: Values,
    /// Sorted once all values are there.
    places: Vec<ValuePlace>,
}

/// What a value is about. A topic's own values precede those of its partitions, and the top level precedes all.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct ValuePlace {
    topic: Option<Arc<[u8]>>,
    partition: Option<i64>,
    /// The index of the value.
    index: usize,
    group: Option<Arc<[u8]>>,
    transaction: Option<Arc<[u8]>>,
}

impl PlacedValues {
    /// Collects the values that `read` passes on.
    pub fn collect(read: impl FnOnce(&mut dyn FnMut(&Place<'_>, Value<'_>))) -> PlacedValues {
        let mut values = Values::default();
        let mut places = Vec::<ValuePlace>::new();
        read(&mut |place, value| {
            let last = places.last();
            let topic = shared_name(place.topic_key(), last.and_then(|last| last.topic.as_ref()));
            let group = place.group.as_deref().map(str::as_bytes);
            let group = shared_name(group, last.and_then(|last| last.group.as_ref()));
            let transaction = shared_name(place.transaction, last.and_then(|last| last.transaction.as_ref()));
            places.push(ValuePlace {
                topic,
                partition: place.partition,
                index: places.len(),
                group,
                transaction,
            });
            values.push(value);
        });
        places.sort_unstable();
        PlacedValues { values, places }
    }

    /// Passes the values of the top level, of a row's topic, and of its partition, until `accept` returns `true`. A row
    /// without a partition has all those of its topic, and one without a topic has all.
    pub fn any_for(&self, row: &Place<'_>, accept: Accept<'_>) -> bool {
        self.places_for(row).any(|place| accept(self.values.get(place.index)))
    }

    fn places_for(&self, row: &Place<'_>) -> impl Iterator<Item = &ValuePlace> {
        let topic = row.topic_key();
        let applicable: [&[ValuePlace]; 3] = match (topic, row.partition) {
            (None, _) => [&self.places, &[], &[]],
            (Some(_), None) => [self.of_topic(None), self.of_topic(topic), &[]],
            (Some(_), partition) => {
                let of_topic = self.of_topic(topic);
                [self.of_topic(None), of_partition(of_topic, None), of_partition(of_topic, partition)]
            }
        };
        // Several groups or transactions of one message can have the same partition.
        let agree =
            |other: Option<&[u8]>, own: Option<&[u8]>| other.is_none() || own.is_none() || other == own;
        let is_of_row = move |place: &&ValuePlace| {
            agree(place.group.as_deref(), row.group.as_deref().map(str::as_bytes))
                && agree(place.transaction.as_deref(), row.transaction)
        };
        applicable.into_iter().flatten().filter(is_of_row)
    }

    /// Passes only the values of a row's own place and of what encloses it. `group` is that of the row or its message.
    pub fn any_around(&self, row: &Place<'_>, group: Option<&str>, accept: Accept<'_>) -> bool {
        let encloses = |place: &&ValuePlace| {
            place.topic.as_deref().is_none_or(|topic| Some(topic) == row.topic_key())
                && place.partition.is_none_or(|partition| Some(partition) == row.partition)
                && place.group.as_deref().is_none_or(|other| Some(other) == group.map(str::as_bytes))
        };
        self.places_for(row).filter(encloses).any(|place| accept(self.values.get(place.index)))
    }

    fn of_topic(&self, topic: Option<&[u8]>) -> &[ValuePlace] {
        let start = self.places.partition_point(|place| place.topic.as_deref() < topic);
        let end = self.places.partition_point(|place| place.topic.as_deref() <= topic);
        &self.places[start..end]
    }

    /// The memory that it takes, in bytes. The names that its values share are left out.
    pub fn memory(&self) -> usize {
        self.values.memory() + size_of_val(&self.places[..])
    }
}

fn of_partition(of_topic: &[ValuePlace], partition: Option<i64>) -> &[ValuePlace] {
    let start = of_topic.partition_point(|place| place.partition < partition);
    let end = of_topic.partition_point(|place| place.partition <= partition);
    &of_topic[start..end]
}

/// A copy of a name, which is shared with the value before if that has the same.
fn shared_name(name: Option<&[u8]>, before: Option<&Arc<[u8]>>) -> Option<Arc<[u8]>> {
    match (name?, before) {
        (name, Some(before)) if *name == **before => Some(Arc::clone(before)),
        (name, _) => Some(name.into()),
    }
}

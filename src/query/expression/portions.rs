//! A message in portions of the size that a column has values for: its partitions, batches or records.
//!
//! Statistics charge each value only with the records of its own portions.

use super::column::Column;
use super::row::Row;
use super::vocabulary::Level;
use crate::inspect::values::Values;
use crate::inspect::walk::Place;
use crate::protocol::batches::Batches;
use crate::protocol::layout::Marks;

/// A part of a message, or all of it.
pub(crate) struct Portion<'p> {
    pub place: &'p Place<'p>,
    pub values: &'p Values,
    pub records: u64,
    /// The size of its batches, or that of a single record without compression.
    pub bytes: u64,
}

type Receive<'r> = &'r mut dyn FnMut(Portion<'_>);

impl Column {
    /// The level of its portions. All that a message has is one text.
    pub(crate) fn portion_level(&self) -> Level {
        if self.is_text() { Level::Message } else { self.level() }
    }

    /// Passes the portions of a message. At the level of partitions, the records of a place and each of its values are
    /// separate portions, and a value can also belong to a topic or to the whole message.
    pub(crate) fn portions(&self, message: &Row<'_>, receive: Receive<'_>) {
        let mut values = Values::default();
        let mut pass = |row: &Row<'_>, place: &Place<'_>, records: u64, bytes: u64| {
            self.collect(row, &mut values);
            receive(Portion { place, values: &values, records, bytes });
        };
        match self.portion_level() {
            Level::Message => pass(message, &Place::default(), 0, 0),
            Level::Partition => self.partition_portions(message, receive),
            Level::Batch => {
                // A path can lead to the key or the value of a message of magic 0 or 1.
                message.any_batch(!self.is_property(), &mut |row| {
                    let Some(batch) = row.batch else { return false };
                    let Batches { records, bytes, .. } = batch.place.batches_in(batch.node);
                    pass(row, &batch.place.place, records, bytes);
                    false
                });
            }
            Level::Record => {
                message.any_record(&mut |row| {
                    let Some(record) = row.record else { return false };
                    let bytes = record.decoded.tree.nodes[record.decoded.index].len();
                    pass(row, &record.batch.place.place, 1, bytes.into());
                    false
                });
            }
        }
    }

    fn partition_portions(&self, message: &Row<'_>, receive: Receive<'_>) {
        let mut values = Values::default();
        message.any_place(Marks::PARTITION, &mut |row| {
            let Some(at) = row.place else { return false };
            let Batches { records, bytes, .. } = at.partition().batches.unwrap_or_default();
            receive(Portion { place: &at.place, values: &values, records, bytes });
            false
        });
        self.observed().begin();
        if self.excludes(message) {
            return;
        }
        self.read_with_places(message, &mut |place, value| {
            self.observed().see(value.datum);
            values.clear();
            values.push(value);
            receive(Portion { place, values: &values, records: 0, bytes: 0 });
        });
    }
}

//! Reads what a question needs of a message for the other message of its exchange.

use super::column::Column;
use super::row::Row;
use crate::capture::{KeptColumn, OtherHalf};
use crate::inspect::values::{PlacedValues, Values};

impl Row<'_> {
    /// Copies the values of some columns.
    pub fn as_other_half(&self, columns: &[Column]) -> OtherHalf {
        OtherHalf::new(columns.iter().map(|column| self.keep(column)).collect())
    }

    /// Also keeps which partition each value belongs to, for the partitions and records of the other message.
    pub(crate) fn as_other_half_of_rows(&self, columns: &[Column]) -> OtherHalf {
        let keep = |column: &Column| {
            let mut kept = self.keep(column);
            if column.differs_by_partition() {
                kept.by_place = Some(PlacedValues::collect(|add| column.read_with_places(self, add)));
            }
            kept
        };
        OtherHalf::new(columns.iter().map(keep).collect())
    }

    fn keep(&self, column: &Column) -> KeptColumn {
        let mut all = Values::default();
        column.collect(self, &mut all);
        KeptColumn { key: column.key(), all, by_place: None }
    }
}

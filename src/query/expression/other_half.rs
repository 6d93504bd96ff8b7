//! Reads what a question needs of a message for the other message of its exchange.

use super::column::Column;
use super::row::Row;
use crate::capture::{KeptColumn, OtherHalf};
use crate::inspect::values::{PlacedValues, Values};

impl Row<'_> {
    /// Copies the values of some columns.
    pub fn as_other_half(&self, columns: &[Column]) -> OtherHalf {
        OtherHalf::new(columns.iter().map(|column| self.keep(column, column.is_of_rows())).collect())
    }

    /// Also keeps which partition each value belongs to, for the partitions and records of the other message.
    pub(crate) fn as_other_half_of_rows(&self, columns: &[Column]) -> OtherHalf {
        OtherHalf::new(columns.iter().map(|column| self.keep(column, true)).collect())
    }

    /// Copies the values of one column.
    pub(crate) fn keep(&self, column: &Column, is_for_rows: bool) -> KeptColumn {
        let mut kept = KeptColumn { key: column.key(), all: Values::default(), by_place: None };
        column.collect(self, &mut kept.all);
        if is_for_rows && (column.differs_by_partition() || column.can_be_nested_in(self)) {
            kept.by_place = Some(PlacedValues::collect(|add| column.read_with_places(self, add)));
        }
        kept
    }
}

//! Tables by names for log segments, which have records but no messages.

use std::io;

use super::sums::Sums;
use crate::analysis::{ArrangedTable, TableChoice};
use crate::capture::TopicNames;
use crate::query::expression::{Basis, Row};
use crate::query::rows::{EachRow, RowReceiver};
use crate::support::budget::Budget;

/// Counts the records that it receives.
pub struct SegmentTables(Vec<Sums>);

impl SegmentTables {
    /// Creates a table for each grouping.
    pub fn new(choice: &TableChoice, budget: &Budget) -> SegmentTables {
        SegmentTables(choice.groupings.iter().map(|grouping| Sums::new(grouping, choice, budget)).collect())
    }

    /// Returns the tables.
    pub fn finish(self, choice: &TableChoice, basis: &Basis<'_>) -> Vec<ArrangedTable> {
        let names = TopicNames::default();
        self.0.into_iter().map(|sums| sums.finish(choice, basis.with(&names))).collect()
    }
}

impl RowReceiver for SegmentTables {
    fn rows(&mut self, _: &Row<'_>, each: EachRow<'_>) -> io::Result<()> {
        each(&mut |_, record| {
            for sums in &mut self.0 {
                for (place, key) in sums.grouping.keys.iter().enumerate() {
                    sums.values.add(place, key, record.context, |accept| key.read(record, accept));
                }
                sums.find_keys(record.context);
                sums.add_records(record);
            }
            Ok(())
        })
    }
}

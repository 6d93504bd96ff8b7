//! The rows of a selected message that match the filter themselves.

use super::filter::RowFilter;
use super::table::Table;
use crate::capture::Message;
use crate::protocol::decode::records::DecodedRecord;
use crate::query::Filter;
use crate::query::expression::row::RowPlace;
use crate::query::expression::{Context, Query, Row};

/// Converts the key and the value of a record of a topic to JSON, with or without secrets.
type RecordToJson = fn(Context<'_>, &DecodedRecord<'_>, Option<&str>, bool) -> [Option<String>; 2];

/// Options that select rows.
#[derive(Clone, Default, Debug)]
pub struct RowSelection {
    /// The filter that has selected the messages.
    pub filter: Filter,
    /// Whether rows that do not match it themselves are left out. Otherwise they are only counted.
    pub is_strict: bool,
    /// Whether aborted records are left out.
    pub skips_aborted: bool,
    /// Whether the receiver reads the records of a partition from its row.
    pub has_records_in_partitions: bool,
    /// Whether the receiver reads the offsets that responses have given to written records.
    pub needs_assigned_offsets: bool,
    /// Whether keys and values as JSON can have secrets.
    pub shows_secrets: bool,
    /// Without it, records have no values as JSON.
    pub to_json: Option<RecordToJson>,
}

impl RowSelection {
    /// What converts the records at a place to JSON.
    pub(super) fn json_of_records(
        &self,
        context: Context<'_>,
    ) -> impl Fn(&RowPlace<'_>, &DecodedRecord<'_>) -> [Option<String>; 2] {
        move |at, record| match self.to_json {
            Some(convert) => convert(context, record, at.place.topic.as_deref(), self.shows_secrets),
            None => [None, None],
        }
    }

    /// The expression as a table understands it.
    pub(super) fn query(&self, table: Table) -> Option<&Query> {
        self.filter.query.as_ref().map(|query| query.in_table(table.name()))
    }

    /// The filter for the rows that a message has in a table.
    pub(super) fn rows_of(&self, table: Table, message: &Message<'_>) -> RowFilter<'_> {
        RowFilter::new(&self.filter, self.query(table), message)
    }
}

/// The numbers of rows by what has become of them.
#[derive(Clone, Copy, Default, Debug)]
pub struct RowCounts {
    /// The messages or batches that were looked at.
    pub messages: u64,
    /// The rows that were passed on.
    pub written: u64,
    /// The rows that do not match the filter themselves.
    pub unmatched: u64,
    /// The records that conditions for records leave out, even if the selection is not strict.
    pub rejected: u64,
    /// The selected records of aborted transactions.
    pub aborted: u64,
    /// The selected records of transactions whose outcome is not known.
    pub undecided: u64,
    /// The records that were passed on, and that the broker has refused.
    pub refused: u64,
    /// The Produce requests whose responses were not waited for any longer, because of a limit.
    pub given_up: u64,
    /// The messages whose records are malformed, so that rows can be missing.
    pub damaged: u64,
    /// The messages with records that a limit has kept from being decoded.
    pub limited: u64,
}

impl RowCounts {
    /// Counts a row, and returns whether it is to be passed on.
    pub(super) fn admit(&mut self, selection: &RowSelection, row: &Row<'_>, matches: bool) -> bool {
        self.unmatched += u64::from(!matches);
        if !matches && selection.is_strict {
            return false;
        }
        let is_aborted = row.record.map_or(Some(false), |record| record.batch.is_aborted());
        self.aborted += u64::from(is_aborted == Some(true));
        self.undecided += u64::from(is_aborted.is_none());
        let is_written = !(selection.skips_aborted && is_aborted == Some(true));
        self.written += u64::from(is_written);
        is_written
    }
}

//! The columns of statistics, for text, JSON and HTML.
//!
//! Each table has one function that adds the columns of a row to a [`Columns`]. A column has a title for people, a
//! key for JSON, and a [`Datum`], which knows how it is written in both.

mod datum;
mod figure;
mod groups;
mod history;
mod ledger;
mod profiles;
mod records;
mod row;
mod traffic;
mod values;

pub(super) use datum::{count, nonzero, percentiles, time};
pub(in crate::analysis) use figure::Figure;
pub(super) use row::{Columns, Member};
pub(super) use values::{bytes_in, key_title, values_in};

use crate::analysis::{ArrangedTable, Row, Table as Statistics};
use crate::protocol::layout::Catalogue;
use crate::render::table::Table;

/// The key in JSON of the object that has the tables of names and paths.
pub(super) const VALUES: &str = "values";

/// A table of statistics, ready for any output format.
pub struct Described<'t> {
    /// The heading in text and HTML.
    pub heading: String,
    /// The key in JSON.
    pub key: &'static str,
    /// The rows. They are made one at a time, since JSON can have hundreds of thousands.
    pub rows: Box<dyn Iterator<Item = Columns> + 't>,
}

impl ArrangedTable {
    /// The line below the table, on rows that are only kept for their errors and on figures beyond the selection.
    pub fn remark(&self, catalogue: &Catalogue) -> Option<String> {
        let figures =
            if matches!(self.table, Statistics::Groups(_)) { "members and lag" } else { "the figures" };
        let scope =
            self.scope.map(|scope| format!("{figures} cover {scope}, not only the selected messages"));
        let remarks = Vec::from_iter(self.remark_on_errors(catalogue).into_iter().chain(scope));
        (!remarks.is_empty()).then(|| remarks.join("; "))
    }

    fn remark_on_errors(&self, catalogue: &Catalogue) -> Option<String> {
        if self.for_errors.is_empty() {
            return None;
        }
        let rows =
            Described::of(&self.table, catalogue).rows.take(self.for_errors.end).skip(self.for_errors.start);
        let labels = Vec::from_iter(rows.map(|row| row.label()));
        let its = if labels.len() == 1 { "its" } else { "their" };
        Some(format!("shown only for {its} errors: {}", labels.join(", ")))
    }
}

impl<'t> Described<'t> {
    /// Describes a table.
    pub fn of(table: &'t Statistics, catalogue: &'t Catalogue) -> Self {
        match table {
            Statistics::Apis(rows) => {
                let all_are_answered = rows.iter().all(|row| row.counts.requests == row.counts.responses);
                Self::new("By API and version", "apis", rows, move |row, api, counts| {
                    traffic::api(row, api, counts, catalogue, all_are_answered);
                })
            }
            Statistics::Clients(rows) => {
                Self::new("By client", "clients", rows, move |row, client, counts| {
                    traffic::client(row, client, counts, catalogue);
                })
            }
            Statistics::Profiles(rows) => Self::new("Client profiles", "profiles", rows, profiles::profile),
            Statistics::Brokers(rows) => Self::new("By broker", "brokers", rows, traffic::broker),
            Statistics::Topics(rows) => Self::new("By topic", "topics", rows, records::topic),
            Statistics::Partitions(rows) => Self::new("By partition", "partitions", rows, records::partition),
            Statistics::Commits(rows) => Self::new(
                "By partition (lag counts from the committed offset)",
                "partitions",
                rows,
                groups::commit,
            ),
            Statistics::Ledger(rows) => {
                Self::new("Offsets by partition and consumer", "ledger", rows, ledger::reading)
            }
            Statistics::Flows(rows) => Self::new(
                "Average times from producer to consumer (~ marks an estimate)",
                "flows",
                rows,
                ledger::flow,
            ),
            Statistics::Leaders(rows) => {
                Self::new("Leaders and replicas over time", "leaders", rows, history::leader)
            }
            Statistics::Followers(rows) => Self::new("By follower", "followers", rows, history::follower),
            Statistics::Groups(rows) => Self::new("By group", "groups", rows, groups::group),
            Statistics::TransactionalIds(rows) => {
                Self::new("By transactional id", "transactionalIds", rows, records::transactional_id)
            }
            Statistics::ProducerIds(rows) => {
                Self::new("By producer id", "producerIds", rows, records::producer_id)
            }
            Statistics::Connections(rows) => {
                Self::new("By connection", "connections", rows, traffic::connection)
            }
            Statistics::FailedConnections(rows) => {
                Self::new("Failed connections", "failedConnections", rows, traffic::failed_connection)
            }
            Statistics::Values(table) => {
                Self::new(&values::heading(table), VALUES, &table.rows, move |row, key, counts| {
                    values::value(row, key, counts, table)
                })
            }
        }
    }

    /// The cells of all rows, for text and HTML. `summed` is the number of rows in the sum of the others.
    pub fn into_table(self, summed: Option<usize>) -> Table {
        let mut rows = self.rows.peekable();
        let mut table =
            rows.peek().map_or_else(|| Table::new([]), |first| Table::with_keys(first.titles(), first.keys));
        for mut row in rows {
            if let Some(summed) = summed {
                row.count_others(summed);
            }
            row.add_to(&mut table);
        }
        table
    }

    fn new<K, C>(
        heading: &str,
        key: &'static str,
        rows: &'t [Row<K, C>],
        describe: impl Fn(&mut Columns, Option<&K>, &C) + 't,
    ) -> Self {
        let rows = rows.iter().map(move |row| {
            let mut columns = Columns::new(row.key.is_none());
            describe(&mut columns, row.key.as_ref(), &row.counts);
            columns
        });
        Described { heading: heading.to_owned(), key, rows: Box::new(rows) }
    }
}

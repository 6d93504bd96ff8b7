//! Which tables are wanted, and in which order their rows are to be.

use std::borrow::Cow;
use std::cmp::Ordering;
use std::ops::Range;

use super::counts::{ValueTable, merge_error_codes};
use super::render::columns::{Described, Figure};
use super::rows::{Counts, RowLimit};
use super::{Row, Table, TableKind};
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::spelling::bare;
use crate::query::Filter;
use crate::query::rows::Grouping;

/// The tables of `kdissect stats`.
#[derive(Clone, Default, Debug)]
pub struct TableChoice {
    /// The tables with a name of their own.
    pub kinds: Vec<TableKind>,
    /// The names and paths whose values get a table.
    pub groupings: Vec<Grouping>,
    /// The maximum number of rows in each table. One more sums up the rest.
    pub top: usize,
    /// The heading to sort by. Numbers descend, and texts ascend. Tables without it keep their usual order.
    pub sort: Option<String>,
    /// Whether the order is turned around.
    pub is_reversed: bool,
}

/// A table with its final rows.
pub struct ArrangedTable {
    /// The table.
    pub table: Table,
    /// The number of rows that its last row stands for, if that is the sum of the others and the number is known.
    pub summed: Option<usize>,
    /// The places of the rows that are only kept for their errors.
    pub for_errors: Range<usize>,
    /// The heading that was given for its order.
    pub sort: Option<String>,
    /// What the figures from the state of the cluster cover, if that is more than the selected messages.
    pub scope: Option<&'static str>,
}

impl TableChoice {
    /// Tables in their usual order.
    pub fn new(kinds: &[TableKind], top: usize) -> TableChoice {
        TableChoice { kinds: kinds.to_vec(), top, ..TableChoice::default() }
    }

    /// Whether a table counts parts of messages. The reader's expression must then be one
    /// [for rows](crate::query::expression::Query::for_rows).
    pub fn counts_parts(&self) -> bool {
        self.groupings.iter().any(Grouping::is_of_parts)
    }

    /// Whether a table counts whole messages.
    pub fn counts_messages(&self) -> bool {
        !self.kinds.is_empty() || !self.groupings.iter().all(Grouping::is_of_parts)
    }

    /// The headings that the tables can have, without duplicates.
    pub fn headings(&self, catalogue: &Catalogue, filter: &Filter) -> Vec<Cow<'static, str>> {
        let of_values =
            self.groupings.iter().map(|grouping| Table::Values(ValueTable::new(grouping, blank())));
        let mut tables = Vec::new();
        if !filter.groups.is_empty() && self.kinds.contains(&TableKind::Partition) {
            tables.push(Table::Commits(blank()));
        }
        tables.extend(self.kinds.iter().map(|kind| blank_table(*kind)).chain(of_values));
        let mut headings = Vec::new();
        for table in tables {
            for title in Described::of(&table, catalogue).rows.flat_map(|row| row.sortable_titles()) {
                if !headings.contains(&title) {
                    headings.push(title);
                }
            }
        }
        headings
    }

    /// The number of rows to collect. Which are the first ones in another order is only known at the end.
    pub(super) fn collected(&self) -> usize {
        if self.sort.is_some() || self.is_reversed { usize::MAX } else { self.top }
    }

    /// Sorts the collected rows of a table, and sums up those beyond the top.
    pub(super) fn arrange(
        &self,
        mut table: Table,
        mut limit: RowLimit,
        catalogue: &Catalogue,
    ) -> ArrangedTable {
        if self.sort.is_none() && !self.is_reversed {
            return ArrangedTable {
                table,
                summed: limit.summed,
                for_errors: limit.for_errors,
                sort: None,
                scope: None,
            };
        }
        let places = self.places(&table, catalogue);
        limit.kept = self.top;
        let top = &mut limit;
        match &mut table {
            Table::Apis(rows) => {
                keep(rows, &places, top);
                rows.iter_mut().for_each(|row| merge_error_codes(&mut row.counts.error_codes));
            }
            Table::Clients(rows) => keep(rows, &places, top),
            Table::Profiles(rows) => keep(rows, &places, top),
            Table::Brokers(rows) => keep(rows, &places, top),
            Table::Topics(rows) => keep(rows, &places, top),
            Table::Partitions(rows) => keep(rows, &places, top),
            Table::Commits(rows) => keep(rows, &places, top),
            Table::Groups(rows) => keep(rows, &places, top),
            Table::TransactionalIds(rows) => keep(rows, &places, top),
            Table::ProducerIds(rows) => keep(rows, &places, top),
            Table::Connections(rows) => keep(rows, &places, top),
            Table::FailedConnections(rows) => keep(rows, &places, top),
            Table::Ledger(rows) => keep(rows, &places, top),
            Table::Flows(rows) => keep(rows, &places, top),
            Table::Leaders(rows) => keep(rows, &places, top),
            Table::Followers(rows) => keep(rows, &places, top),
            Table::Values(table) => keep(&mut table.rows, &places, top),
        }
        ArrangedTable { table, summed: limit.summed, for_errors: 0..0, sort: self.sort.clone(), scope: None }
    }

    /// The indexes of the rows of a table in the wanted order. Rows without a figure are always last.
    fn places(&self, table: &Table, catalogue: &Catalogue) -> Vec<usize> {
        let heading = self.sort.as_deref().map(bare);
        let rows = Described::of(table, catalogue).rows;
        let mut figures = Vec::from_iter(rows.map(|row| row.figure(heading.as_deref()?)).enumerate());
        if figures.iter().all(|(_, figure)| figure.is_none()) && self.is_reversed {
            figures.reverse();
        }
        figures.sort_by(|(_, one), (_, other)| match (one, other) {
            (Some(Figure::Missing), Some(Figure::Missing)) | (None, _) | (_, None) => Ordering::Equal,
            (Some(Figure::Missing), _) => Ordering::Greater,
            (_, Some(Figure::Missing)) => Ordering::Less,
            (Some(one), Some(other)) if self.is_reversed => other.usual_order(one),
            (Some(one), Some(other)) => one.usual_order(other),
        });
        figures.into_iter().map(|(place, _)| place).collect()
    }
}

/// Keeps the first rows at some places, and one for the sum of the others.
fn keep<K, C: Counts>(rows: &mut Vec<Row<K, C>>, places: &[usize], limit: &mut RowLimit) {
    let mut all = Vec::from_iter(rows.drain(..).map(Some));
    let mut others: Option<C> = None;
    for row in places.iter().filter_map(|place| all[*place].take()) {
        if row.key.is_some() && rows.len() < limit.kept {
            rows.push(row);
        } else {
            limit.add_summed(Some(row.key.is_some().into()));
            others.get_or_insert_default().merge(&row.counts);
        }
    }
    rows.extend(others.map(|counts| Row { key: None, counts }));
}

fn blank<K, C: Default>() -> Vec<Row<K, C>> {
    vec![Row { key: None, counts: C::default() }]
}

/// A table with one row, for its headings.
fn blank_table(kind: TableKind) -> Table {
    match kind {
        TableKind::Api => Table::Apis(blank()),
        TableKind::Client => Table::Clients(blank()),
        TableKind::Broker => Table::Brokers(blank()),
        TableKind::Topic => Table::Topics(blank()),
        TableKind::Partition => Table::Partitions(blank()),
        TableKind::Group => Table::Groups(blank()),
        TableKind::TransactionalId => Table::TransactionalIds(blank()),
        TableKind::ProducerId => Table::ProducerIds(blank()),
        TableKind::Connection => Table::Connections(blank()),
        TableKind::FailedConnection => Table::FailedConnections(blank()),
        TableKind::Ledger => Table::Ledger(blank()),
        TableKind::Flow => Table::Flows(blank()),
        TableKind::Profile => Table::Profiles(blank()),
        TableKind::Leader => Table::Leaders(blank()),
        TableKind::Follower => Table::Followers(blank()),
    }
}

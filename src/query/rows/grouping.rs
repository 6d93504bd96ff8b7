//! Which rows a table by names counts.

use super::table::Table;
use crate::query::Filter;
use crate::query::expression::vocabulary::Level;
use crate::query::expression::{Column, Query};

/// What a message is divided into.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Grain {
    Messages,
    Errors,
    /// Partitions, and whatever has none: a missing topic, a group, or the whole message. Each error applies to one.
    Subjects,
    Partitions,
    Batches,
    Records,
}

impl Grain {
    pub(super) fn of(table: Table) -> Grain {
        match table {
            Table::Messages => Grain::Messages,
            Table::Errors => Grain::Errors,
            Table::Partitions => Grain::Partitions,
            Table::Records => Grain::Records,
        }
    }
}

/// The keys by which rows are counted, as in SQL's GROUP BY.
#[derive(Clone, Debug)]
pub struct Grouping {
    /// The keys as they were written, such as `client_id+topic`.
    pub name: String,
    /// The keys, each [in its own half](Column::in_own_half).
    pub keys: Vec<Column>,
    pub(crate) grain: Grain,
    /// Whether the rows are exactly those of a list. Otherwise they take missing values from the other half of their exchange.
    pub(crate) is_listed: bool,
}

impl Grouping {
    /// Counts the rows of a list, or else those at the finest level among the keys and the filter.
    pub fn new(name: &str, keys: &[Column], list: Option<Table>, filter: &Filter) -> Grouping {
        let keys = Vec::from_iter(keys.iter().map(Column::in_own_half));
        let grain = list.map_or_else(|| finest_grain(&keys, filter), Grain::of);
        Grouping { name: name.to_owned(), keys, grain, is_listed: list.is_some() }
    }

    /// The rows of a list with these columns.
    pub fn of_list(table: Table, columns: &[Column]) -> Grouping {
        Grouping { name: String::new(), keys: columns.to_vec(), grain: Grain::of(table), is_listed: true }
    }

    /// Whether it counts parts of messages, and not whole exchanges.
    pub fn is_of_parts(&self) -> bool {
        self.grain != Grain::Messages
    }

    /// Whether its rows are batches or records.
    pub fn is_of_records(&self) -> bool {
        matches!(self.grain, Grain::Batches | Grain::Records)
    }

    /// Whether its rows are those of `list --partitions`.
    pub(crate) fn lists_partitions(&self) -> bool {
        self.is_listed && self.grain == Grain::Partitions
    }

    /// The finest level among the keys.
    pub(crate) fn level(&self) -> Level {
        finest_level(&self.keys)
    }
}

fn finest_level(keys: &[Column]) -> Level {
    keys.iter().map(Column::level).max().unwrap_or(Level::Message)
}

fn finest_grain(keys: &[Column], filter: &Filter) -> Grain {
    let of_keys = finest_level(keys);
    if of_keys == Level::Message {
        return Grain::Messages;
    }
    let is_of_partitions =
        |key: &Column| key.property().is_some_and(|property| property.name().starts_with("partition"));
    match filter.query.as_ref().map_or(of_keys, Query::level).max(of_keys) {
        Level::Record => Grain::Records,
        Level::Batch if filter.searches_text() => Grain::Records,
        Level::Batch => Grain::Batches,
        _ if keys.iter().any(is_of_partitions) => Grain::Partitions,
        _ => Grain::Subjects,
    }
}

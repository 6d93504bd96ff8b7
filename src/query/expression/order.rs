//! Sorting rows by a column, within a memory limit.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use super::column::Column;
use super::row::Row;
use crate::inspect::values::{Datum, Number, Type, Value};
use crate::protocol::layout::Catalogue;
use crate::support::budget::{Budget, Share};

/// An estimate of the memory for a row in addition to its text and its key, in bytes.
const OVERHEAD: usize = 192;

/// The order of the rows of a list, and their number.
#[derive(Clone, Default, Debug)]
pub struct Order {
    /// `None` for the order of the input.
    pub by: Option<Column>,
    /// Whether the usual order is turned around. Usually, sizes, durations and counts descend, and the rest ascends.
    pub is_reversed: bool,
    /// The number of rows that are wanted; `None` for all.
    pub top: Option<u64>,
}

/// A value as it is sorted. Numbers come before texts.
#[derive(Clone, Debug)]
pub(crate) enum SortKey {
    Number(Number),
    Address(std::net::SocketAddr),
    Text(Box<[u8]>),
}

/// The place of a row in the result.
#[derive(PartialEq, Eq)]
pub struct Rank {
    /// Rows without a value are always last.
    key: Option<SortKey>,
    is_descending: bool,
    /// Rows with the same value stay in the order of the input.
    arrival: u64,
}

/// Keeps the first rows of a result. If they do not all fit, those that it keeps are still exactly the first.
pub struct Sorter<T> {
    order: Order,
    rows: BTreeMap<Rank, (T, usize)>,
    /// The first row that was dropped for lack of memory. Later ones would leave a gap.
    first_dropped: Option<Rank>,
    arrived: u64,
    memory: usize,
    budget: Budget,
}

impl Order {
    /// Whether rows have to wait for the end of the input.
    pub fn holds_rows(&self) -> bool {
        self.by.is_some() || self.is_reversed
    }
}

impl<T> Sorter<T> {
    /// Starts without rows.
    pub fn new(order: Order, budget: &Budget) -> Sorter<T> {
        Sorter {
            order,
            rows: BTreeMap::new(),
            first_dropped: None,
            arrived: 0,
            memory: 0,
            budget: budget.clone(),
        }
    }

    /// The place of the next row, unless it cannot be part of the result. Of several values, the one that sorts first
    /// counts.
    pub fn rank(&mut self, row: &Row<'_>) -> Option<Rank> {
        let Order { by, is_reversed, top } = &self.order;
        let is_descending = by.as_ref().is_some_and(Column::is_quantity) != *is_reversed;
        self.arrived += 1;
        let mut rank = Rank { key: None, is_descending, arrival: self.arrived };
        match by {
            Some(column) => {
                _ = column.read(row, &mut |value| {
                    let other = Rank { key: SortKey::of(value, row.context.catalogue), ..rank };
                    if other < rank {
                        rank = other;
                    }
                    false
                });
            }
            None => rank.key = Some(SortKey::Number(Number::Integer(self.arrived.cast_signed()))),
        }
        let is_full = *top == Some(self.rows.len() as u64);
        let is_too_late = is_full && self.rows.last_key_value().is_none_or(|(last, _)| *last < rank)
            || self.first_dropped.as_ref().is_some_and(|dropped| *dropped < rank);
        if is_too_late { None } else { Some(rank) }
    }

    /// Adds a row that takes `size` bytes.
    pub fn push(&mut self, rank: Rank, row: T, size: usize) {
        let key_size = if let Some(SortKey::Text(text)) = &rank.key { text.len() } else { 0 };
        let size = size + key_size + OVERHEAD;
        self.memory += size;
        self.rows.insert(rank, (row, size));
        if self.order.top.is_some_and(|top| self.rows.len() as u64 > top) {
            self.drop_last();
        }
        while self.memory > self.budget.limit(Share::Tables) {
            self.first_dropped = self.drop_last();
        }
    }

    fn drop_last(&mut self) -> Option<Rank> {
        let (rank, (_, size)) = self.rows.pop_last()?;
        self.memory -= size;
        Some(rank)
    }

    /// Takes the rows in order.
    pub fn take(&mut self) -> impl Iterator<Item = T> + use<T> {
        if self.first_dropped.take().is_some() && self.order.top != Some(self.rows.len() as u64) {
            self.budget.report("only the first rows of the sorted list fit in memory");
        }
        if let Order { by: Some(column), is_reversed: false, top: Some(top) } = &self.order
            && self.arrived > *top
            && let Some((Rank { key: Some(SortKey::Number(_)), .. }, _)) = self.rows.last_key_value()
        {
            column.set_cut_off();
        }
        self.memory = 0;
        std::mem::take(&mut self.rows).into_values().map(|(row, _)| row)
    }
}

impl SortKey {
    /// `None` if there is no value to sort by. An integer that is shown as a name is sorted by that.
    pub fn of(Value { datum, value_type }: Value<'_>, catalogue: &Catalogue) -> Option<SortKey> {
        if let (Datum::Integer(number), Type::Symbol(symbols)) = (datum, value_type)
            && let Some(name) = symbols.name(catalogue, number)
        {
            return Some(SortKey::Text(name.as_bytes().into()));
        }
        Some(match datum {
            Datum::Bool(value) => SortKey::Number(Number::Integer(value.into())),
            Datum::Integer(number) => SortKey::Number(Number::Integer(number)),
            Datum::Float(number) => SortKey::Number(Number::Float(number)),
            Datum::Logical(number, _) => SortKey::Number(number),
            Datum::Endpoint(mut end) => {
                if value_type == Type::Address {
                    end.set_port(0);
                }
                SortKey::Address(end)
            }
            Datum::Bytes(bytes) => SortKey::Text(bytes.into()),
            Datum::Structure(text) => SortKey::Text(text.as_bytes().into()),
            // The order of secrets would reveal something about them.
            Datum::Absent | Datum::Null | Datum::Hidden { .. } | Datum::Undecoded { .. } => return None,
        })
    }
}

impl Ord for SortKey {
    fn cmp(&self, other: &SortKey) -> Ordering {
        // A float stands for many large integers, so these also decide between those.
        let parts = |number: Number| (number.rounded(), number.whole().unwrap_or(number.rounded() as i128));
        match (self, other) {
            (SortKey::Number(own), SortKey::Number(other)) => {
                let [own, other] = [*own, *other].map(parts);
                own.0.total_cmp(&other.0).then(own.1.cmp(&other.1))
            }
            (SortKey::Address(own), SortKey::Address(other)) => own.cmp(other),
            (SortKey::Text(own), SortKey::Text(other)) => own.cmp(other),
            (SortKey::Number(_), _) | (_, SortKey::Text(_)) => Ordering::Less,
            _ => Ordering::Greater,
        }
    }
}

impl PartialOrd for SortKey {
    fn partial_cmp(&self, other: &SortKey) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for SortKey {
    fn eq(&self, other: &SortKey) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for SortKey {}

impl Ord for Rank {
    fn cmp(&self, other: &Rank) -> Ordering {
        let by_key = match (&self.key, &other.key) {
            (Some(own), Some(other)) if self.is_descending => other.cmp(own),
            (Some(own), Some(other)) => own.cmp(other),
            (own, other) => other.is_some().cmp(&own.is_some()),
        };
        by_key.then(self.arrival.cmp(&other.arrival))
    }
}

impl PartialOrd for Rank {
    fn partial_cmp(&self, other: &Rank) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

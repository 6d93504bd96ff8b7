//! The columns of statistics. Tables as text and in reports are made from them.

mod groups;
mod ledger;
mod profiles;
mod records;
mod traffic;

use crate::analysis::{Lag, Table as Statistics};
use crate::capture::duration;
use crate::protocol::layout::Catalogue;
use crate::render::capture::list::plain;
use crate::render::quoted::{STRING_WHOLE, quoted};
use crate::render::table::{AnyTable, Cell};
use crate::render::theme::Role;
use groups::groups;
use records::{partitions, producer_ids, topics, transactional_ids};
use traffic::{apis, brokers, clients, connections, failures};

/// The key of the last row.
const OTHERS: &str = "others";

/// The heading, the columns and the rows of a table. Text and HTML are made from them.
pub fn described(table: &Statistics, catalogue: &Catalogue) -> (&'static str, Box<dyn AnyTable>) {
    match table {
        Statistics::Apis(rows) => ("By API and version", Box::new(apis(rows, catalogue))),
        Statistics::Clients(rows) => ("By client", Box::new(clients(rows, catalogue))),
        Statistics::Profiles(rows) => ("Profiles of clients", Box::new(profiles::profiles(rows))),
        Statistics::Brokers(rows) => ("By broker", Box::new(brokers(rows))),
        Statistics::Topics(rows) => ("By topic", Box::new(topics(rows))),
        Statistics::Partitions(rows) => ("By partition", Box::new(partitions(rows))),
        Statistics::Ledger(rows) => ("Offsets by partition and reader", Box::new(ledger::ledger(rows))),
        Statistics::Flows(rows) => ("Average times from producer to reader", Box::new(ledger::flows(rows))),
        Statistics::Groups(rows) => ("By group", Box::new(groups(rows))),
        Statistics::TransactionalIds(rows) => ("By transactional id", Box::new(transactional_ids(rows))),
        Statistics::ProducerIds(rows) => ("By producer id", Box::new(producer_ids(rows))),
        Statistics::Connections(rows) => ("By connection", Box::new(connections(rows))),
        Statistics::FailedConnections(rows) => ("Failed connections", Box::new(failures(rows))),
    }
}

/// The cell with the key of a row.
pub(super) fn key<K>(key: Option<&K>, text: impl FnOnce(&K) -> String) -> Cell {
    key.map_or_else(|| Cell::of(Role::Note, OTHERS), |key| Cell::plain(text(key)))
}

/// A name, quoted if necessary. A long one is cut, as it would widen the column for all rows.
pub(super) fn short(name: &str) -> String {
    if name.len() <= STRING_WHOLE {
        return plain(name);
    }
    let mut text = Vec::new();
    quoted(&mut text, name.as_bytes(), false);
    String::from_utf8_lossy(&text).into_owned()
}

pub(super) fn cluster(label: &Option<String>) -> Cell {
    Cell::plain(label.as_deref().map(short).unwrap_or_default())
}

pub(super) fn number(number: u64) -> Cell {
    Cell::right(number.to_string())
}

/// A number that is left out if it is 0.
pub(super) fn some(number: u64) -> Cell {
    Cell::right(if number == 0 { String::new() } else { number.to_string() })
}

pub(super) fn time(nanoseconds: Option<u64>) -> Cell {
    match nanoseconds {
        Some(time) => Cell::measured(duration(i64::try_from(time).unwrap_or(i64::MAX)), time),
        None => Cell::right(String::new()),
    }
}

/// A lag. One that can be higher is marked, with the age of its high watermark.
pub(super) fn lag(lag: Option<Lag>) -> Cell {
    let Some(Lag { records, age, is_old, partitions, uncovered }) = lag else {
        return Cell::right(String::new());
    };
    match age.unwrap_or(0) / 1_000_000_000 {
        _ if uncovered > 0 => Cell::measured(
            format!(">={records} ({partitions} of {} partitions)", partitions + uncovered),
            records,
        ),
        _ if !is_old => number(records),
        ..=0 => Cell::measured(format!(">={records}"), records),
        seconds => Cell::measured(format!(">={records} ({seconds} s old)"), records),
    }
}

//! The tables of statistics. Each has a file with its counts and the events that change them.

mod api;
mod broker;
mod client;
mod commits;
mod connection;
mod failure;
mod group;
mod history;
mod ledger;
mod partition;
mod producer;
mod profile;
mod records;
#[cfg(test)]
mod tests;
mod topic;
mod traffic;
mod transaction;
mod values;

pub(super) use api::merge_error_codes;
pub use api::{ApiCounts, ErrorCount};
pub use broker::BrokerCounts;
pub use client::ClientCounts;
pub use commits::{CommitCounts, GroupPartition};
pub use connection::ConnectionCounts;
pub use failure::FailedConnection;
pub use group::{CommittedOffset, GroupCounts};
pub use history::{FollowerCounts, LeaderCounts, Replica};
pub use ledger::{FlowCounts, LedgerCounts, Reading, RecordFlow};
pub use partition::{Partition, PartitionCounts};
pub use producer::ProducerCounts;
pub use profile::{ClientProfile, KeySpread};
pub use records::{Codecs, RecordCounts};
pub use topic::TopicCounts;
use traffic::TrafficCounter;
pub use transaction::TransactionCounts;
pub(super) use values::KEY_SEPARATOR;
use values::ValueTables;
pub use values::{Amount, MessageCounts, SegmentTables, ValueCounts, ValueTable};

use super::cluster::Cluster;
use super::events::{Event, Sent};
use super::ledger::{Ledger, LedgerEntry, Recount};
use super::{ArrangedTable, Table, TableChoice, TableKind};
use crate::analysis::rows::RowLimit;
use crate::protocol::layout::Catalogue;
use crate::query::Filter;
use crate::query::expression::{Basis, Row};

/// Collects one table.
trait Counter: Send {
    /// Receives each message that names groups and topics, whether it matches the filter or not.
    fn see_groups(&mut self, _message: &Row<'_>) {}

    /// Receives a message that matches the filter.
    fn sent(&mut self, _sent: &Sent) {}

    /// Whether [`Counter::event`] also gets all messages, and the connections that the filter leaves out.
    fn wants_all_events(&self) -> bool {
        false
    }

    /// Receives any other event.
    fn event(&mut self, _event: &Event<'_>, _cluster: &Cluster) {}

    /// Receives a correction of the records in earlier Fetch responses that match the filter.
    fn recount(&mut self, _recount: &Recount, _cluster: &Cluster) {}

    fn finish(&mut self, top: &mut RowLimit, cluster: &Cluster, ledger: &Ledger) -> Table;
}

/// What the state of the ledger and the cluster covers, if a filter selects less than that of its topics.
pub(super) fn whole_capture(filter: &Filter) -> Option<&'static str> {
    let others = Filter { topics: Vec::new(), to: None, ..filter.clone() };
    if others == Filter::default() {
        None
    } else if filter.to.is_some() {
        Some("the whole capture up to the end of the period")
    } else {
        Some("the whole capture")
    }
}

/// Collects tables from events.
pub struct Tables<'c> {
    choice: TableChoice,
    /// One for each kind, and possibly one for failed connections.
    counters: Vec<Box<dyn Counter>>,
    values: ValueTables<'c>,
    filter: Filter,
}

impl<'c> Tables<'c> {
    /// Creates the tables. Those of topics and groups only have the ones that the filter names, if it names any.
    pub fn new(filter: &Filter, choice: &TableChoice, basis: &Basis<'c>) -> Tables<'c> {
        let budget = &basis.budget;
        let kinds = &choice.kinds;
        let top = choice.collected();
        let counter = |kind: &TableKind| -> Box<dyn Counter> {
            match kind {
                TableKind::Api => Box::new(api::Apis::new(filter, budget)),
                TableKind::Client => Box::new(client::Clients::new(budget)),
                TableKind::Profile => Box::new(profile::ProfileRows::new(budget)),
                TableKind::Broker => Box::new(broker::BrokerRows::new(budget)),
                TableKind::Topic => Box::new(TrafficCounter::<topic::TopicRow>::new(filter, budget)),
                TableKind::Partition if !filter.groups.is_empty() => {
                    Box::new(commits::Commits::new(filter, budget))
                }
                TableKind::Partition => {
                    Box::new(TrafficCounter::<partition::PartitionRow>::new(filter, budget))
                }
                TableKind::Ledger | TableKind::Flow => {
                    Box::new(ledger::Books::new(*kind == TableKind::Flow, filter))
                }
                TableKind::Leader => Box::new(history::Leaders::new(filter)),
                TableKind::Follower => Box::new(history::Followers::new(filter)),
                TableKind::Group => Box::new(group::Groups::new(filter, budget)),
                TableKind::TransactionalId => Box::new(transaction::Transactions::new(budget)),
                TableKind::ProducerId => Box::new(producer::Producers::new(budget)),
                TableKind::Connection => Box::new(connection::Connections::new(filter, top, budget)),
                TableKind::FailedConnection => Box::new(failure::Failures::new(filter, budget)),
            }
        };
        let has = |kind| kinds.contains(&kind);
        let is_implied = has(TableKind::Client) || has(TableKind::Broker) || has(TableKind::Connection);
        let implied = Some(TableKind::FailedConnection).filter(|kind| is_implied && !has(*kind));
        Tables {
            choice: choice.clone(),
            counters: kinds.iter().chain(&implied).map(counter).collect(),
            values: ValueTables::new(filter, choice, basis),
            filter: filter.clone(),
        }
    }

    /// Whether there are tables other than those by names.
    pub(super) fn has_kinds(&self) -> bool {
        !self.counters.is_empty()
    }

    /// Whether a table has things that belong to a cluster.
    pub(super) fn are_scoped(&self) -> bool {
        use TableKind::{Api, Client, Connection, FailedConnection};
        self.choice.kinds.iter().any(|kind| !matches!(kind, Api | Client | Connection | FailedConnection))
    }

    /// Whether a table has the names of topics.
    pub(super) fn name_topics(&self) -> bool {
        use TableKind::{Flow, Follower, Leader, Ledger, Partition, Profile, Topic};
        self.choice
            .kinds
            .iter()
            .any(|kind| matches!(kind, Topic | Partition | Leader | Follower | Ledger | Flow | Profile))
    }

    /// Whether a table needs the TCP segments.
    pub fn needs_segments(&self) -> bool {
        self.choice.kinds.contains(&TableKind::Connection) || self.choice.kinds.contains(&TableKind::Profile)
    }

    /// Whether a table has latencies.
    pub(super) fn has_latencies(&self) -> bool {
        let kinds = &self.choice.kinds;
        !self.choice.groupings.is_empty()
            || kinds.contains(&TableKind::Api)
            || kinds.contains(&TableKind::Broker)
    }

    /// Whether a table has what consumers got.
    pub(super) fn needs_ledger(&self) -> bool {
        use TableKind::{Flow, Ledger, Partition, Profile, Topic};
        self.choice.kinds.iter().any(|kind| matches!(kind, Topic | Partition | Profile | Ledger | Flow))
    }

    /// Adds a message to the tables of values, whether it is selected or not.
    #[inline]
    pub fn message(&mut self, row: &Row<'_>, is_selected: bool) {
        self.values.message(row, is_selected);
        if row.message.is_some_and(|message| !message.summary.topics.is_empty()) && row.group().is_some() {
            self.counters.iter_mut().for_each(|counter| counter.see_groups(row));
        }
    }

    /// Adds an event.
    pub fn event(&mut self, event: &Event<'_>, cluster: &Cluster, ledger: &Ledger) {
        for entry in ledger.news() {
            if let LedgerEntry::Recounted(recount) = entry
                && recount.is_selected
            {
                self.counters.iter_mut().for_each(|counter| counter.recount(recount, cluster));
            }
        }
        let is_usual = !matches!(
            event,
            Event::Sent(_)
                | Event::Skipped(_)
                | Event::Repeated(_)
                | Event::Noted(_)
                | Event::FullWindow(_)
                | Event::SlowAck(_)
        );
        for counter in &mut self.counters {
            if let Event::Sent(sent) = event
                && sent.stamp.is_selected
            {
                counter.sent(sent);
            }
            if is_usual || counter.wants_all_events() {
                counter.event(event, cluster);
            }
        }
    }

    /// Returns the tables.
    pub fn finish(self, cluster: &Cluster, ledger: &Ledger, catalogue: &Catalogue) -> Vec<ArrangedTable> {
        let Tables { choice, counters, values, filter } = self;
        let mut tables = Vec::new();
        for mut counter in counters {
            let mut limit = RowLimit::new(choice.collected());
            let table = counter.finish(&mut limit, cluster, ledger);
            let is_implied = tables.len() == choice.kinds.len();
            if !(is_implied && table.is_empty()) {
                let scope = match table {
                    Table::Ledger(_) | Table::Flows(_) | Table::Leaders(_) | Table::Followers(_) => {
                        whole_capture(&filter)
                    }
                    Table::Groups(_) | Table::Commits(_) => {
                        whole_capture(&Filter { groups: Vec::new(), ..filter.clone() })
                    }
                    _ => None,
                };
                tables.push(ArrangedTable { scope, ..choice.arrange(table, limit, catalogue) });
            }
        }
        tables.extend(values.finish(&choice));
        tables
    }
}

//! Attempts to connect that failed.

use std::net::{IpAddr, SocketAddr};

use super::Counter;
use crate::analysis::Table;
use crate::analysis::cluster::Cluster;
use crate::analysis::events::Event;
use crate::analysis::ledger::Ledger;
use crate::analysis::rows::{RowLimit, Rows};
use crate::capture::Endpoint;
use crate::query::Filter;
use crate::support::budget::{Budget, HeapSize};

/// Connections from a host to a broker that failed in the same way.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[non_exhaustive]
pub struct FailedConnection {
    /// The address of the client.
    pub client: IpAddr,
    /// The endpoint that it tried to reach.
    pub broker: SocketAddr,
    /// What happened, such as `refused`. The wording can change in any release.
    pub reason: String,
}

impl HeapSize for FailedConnection {
    fn heap_size(&self) -> usize {
        self.reason.heap_size()
    }
}

pub(super) struct Failures {
    rows: Rows<FailedConnection, u64>,
    /// The failures at endpoints that can still turn out to be brokers.
    undecided: Rows<FailedConnection, u64>,
    /// `None` if the filter has conditions that only messages can meet.
    filter: Option<Filter>,
}

impl Failures {
    pub fn new(filter: &Filter, budget: &Budget) -> Failures {
        let filter = Filter { errors: false, ..filter.clone() };
        Failures {
            rows: Rows::new(budget),
            undecided: Rows::new(budget),
            filter: Some(filter).filter(|filter| !filter.selects_by_content()),
        }
    }
}

impl Counter for Failures {
    fn event(&mut self, event: &Event<'_>, cluster: &Cluster) {
        let Event::Closed(closed) = event else { return };
        let connection = closed.connection;
        if self.filter.as_ref().is_some_and(|filter| filter.wants_time(connection.first.time))
            && let Some(reason) = closed.failure(true)
        {
            let key = FailedConnection {
                client: connection.client.address,
                broker: connection.broker.into(),
                reason,
            };
            let is_certain = closed.failure(cluster.is_broker(connection.broker)).is_some();
            let rows = if is_certain { &mut self.rows } else { &mut self.undecided };
            *rows.counts(&key) += 1;
        }
    }

    fn finish(&mut self, top: &mut RowLimit, cluster: &Cluster, _: &Ledger) -> Table {
        for (key, count) in self.undecided.table.take() {
            if cluster.is_broker(Endpoint { address: key.broker.ip(), port: key.broker.port() }) {
                *self.rows.counts(&key) += count;
            }
        }
        Table::FailedConnections(self.rows.take(top, |key, _| Some(key.clone())))
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::testing::counted;
    use crate::analysis::{Table, TableKind};

    #[test]
    fn refusals_count_if_their_port_turns_out_to_be_a_broker() {
        let mut talk = counted(TableKind::FailedConnection);
        for port in [5432, 7000] {
            talk.broker = (2, port);
            talk.refused(50000);
            talk.refused(50001);
        }
        talk.exchange(50002, ("Metadata", 9), 1, &[], &[]);
        let Table::FailedConnections(rows) = talk.table() else { panic!("another table") };
        let found = Vec::from_iter(rows.into_iter().map(|row| (row.key.unwrap().broker.port(), row.counts)));
        assert_eq!(found, [(7000, 2)]);
    }
}

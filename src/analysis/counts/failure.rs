//! Attempts to connect that failed.

use std::net::{IpAddr, SocketAddr};

use super::Counter;
use crate::analysis::Table;
use crate::analysis::cluster::Cluster;
use crate::analysis::events::Event;
use crate::analysis::ledger::Ledger;
use crate::analysis::rows::Rows;
use crate::questions::Filter;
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
    /// `None` if the filter has conditions that only messages can meet.
    filter: Option<Filter>,
}

impl Failures {
    pub fn new(filter: &Filter, budget: &Budget) -> Failures {
        let filter = Filter { errors: false, ..filter.clone() };
        Failures { rows: Rows::new(budget), filter: Some(filter).filter(Filter::wants_encrypted) }
    }
}

impl Counter for Failures {
    fn event(&mut self, event: &Event<'_>, cluster: &Cluster) {
        if let Event::Closed(closed) = event
            && self.filter.as_ref().is_some_and(|filter| filter.wants_time(closed.connection.first.time))
            && let Some(reason) = closed.failure(cluster.is_broker(closed.connection.broker))
        {
            let (client, broker) = (closed.connection.client.address, closed.connection.broker);
            *self.rows.counts(&FailedConnection {
                client,
                broker: (broker.address, broker.port).into(),
                reason,
            }) += 1;
        }
    }

    fn finish(&mut self, top: usize, _: &Cluster, _: &Ledger) -> Table {
        Table::FailedConnections(self.rows.take(top, |key, _| Some(key.clone())))
    }
}

//! The counts of a broker.

use super::Counter;
use crate::analysis::cluster::Cluster;
use crate::analysis::events::Sent;
use crate::analysis::ledger::Ledger;
use crate::analysis::rows::{Counts, RowLimit, Rows, account};
use crate::analysis::{Api, Latencies, Table};
use crate::capture::Endpoint;
use crate::protocol::api_keys::{FETCH, JOIN_GROUP, SHARE_FETCH, SYNC_GROUP};
use crate::protocol::schema::Direction;
use crate::support::budget::{Account, Budget};

/// The counts of a broker.
#[derive(Default, Debug)]
#[non_exhaustive]
pub struct BrokerCounts {
    /// The cluster, if the capture has several: its id, or else the address of a broker.
    pub cluster: Option<String>,
    /// The node id, if it is known.
    pub node_id: Option<i64>,
    /// The number of connections.
    pub connections: u64,
    /// The number of requests.
    pub requests: u64,
    /// The size of all messages, in bytes.
    pub bytes: u64,
    /// The number of malformed messages and of messages with an error code.
    pub errors: u64,
    /// The latencies of responses up to their last byte, without APIs whose responses wait for records or for
    /// other members of a group.
    pub latencies: Latencies,
}

/// The APIs whose responses wait for something else than the broker.
const WAITING: [i16; 4] = [FETCH, SHARE_FETCH, JOIN_GROUP, SYNC_GROUP];

impl Counts for BrokerCounts {
    fn merge(&mut self, other: &BrokerCounts) {
        self.connections += other.connections;
        self.requests += other.requests;
        self.bytes += other.bytes;
        self.errors += other.errors;
        self.latencies.merge(&other.latencies);
    }

    fn rank(&self) -> impl Ord {
        [self.requests, self.bytes]
    }

    fn errors(&self) -> u64 {
        self.errors
    }
}

pub(super) struct BrokerRows {
    rows: Rows<Endpoint, BrokerCounts>,
    histograms: Account,
}

impl BrokerRows {
    pub fn new(budget: &Budget) -> BrokerRows {
        BrokerRows { rows: Rows::new(budget), histograms: account(budget) }
    }
}

impl Counter for BrokerRows {
    fn sent(&mut self, sent: &Sent) {
        let counts = self.rows.counts(&sent.ends[1]);
        counts.connections += u64::from(sent.is_first);
        counts.requests += u64::from(sent.direction == Direction::Request);
        counts.bytes += u64::from(sent.stamp.size);
        counts.errors += u64::from(sent.stamp.has_error);
        let waits = matches!(sent.api, Api::Known { key, .. } if WAITING.contains(&key));
        if let Some(latency) = sent.latency.filter(|_| !waits) {
            counts.latencies.add_within(latency.last, &mut self.histograms);
        }
    }

    fn finish(&mut self, top: &mut RowLimit, cluster: &Cluster, _: &Ledger) -> Table {
        Table::Brokers(self.rows.take(top, |broker, counts| {
            counts.cluster = cluster.cluster_at(*broker).and_then(|key| cluster.cluster_label(key));
            counts.node_id = cluster.node_at(*broker).map(i64::from);
            Some((broker.address, broker.port).into())
        }))
    }
}

//! Fetch sessions (KIP-227). A response omits the partitions in which nothing has changed, and so confirms their
//! high watermarks.

use super::{Cluster, Known, PartitionKey, TopicKey, table};
use crate::analysis::events::{Details, Exchange};
use crate::capture::Time;
use crate::support::budget::{Budget, Table};

pub(super) struct Sessions {
    by_connection: Table<u64, Session>,
    /// The partitions that the session of a connection lists.
    listed: Table<(u64, PartitionKey), ()>,
}

#[derive(Default)]
struct Session {
    partitions: Vec<PartitionKey>,
    /// The time of the last incremental response.
    confirmed: Option<Time>,
}

impl Sessions {
    pub fn new(budget: &Budget) -> Sessions {
        Sessions { by_connection: table(budget), listed: table(budget) }
    }

    fn add(&mut self, connection: u64, partition: PartitionKey) {
        if partition.topic == TopicKey::OTHERS || self.listed.get(&(connection, partition)).is_some() {
            return;
        }
        if let Some(session) = self.by_connection.get_or_default(&connection)
            && self.listed.insert((connection, partition), ())
        {
            session.partitions.push(partition);
        }
    }
}

impl Cluster {
    /// An offset with the time at which a fetch session last said that it had not changed.
    pub(super) fn confirmed(&self, known: Known<i64>, watcher: u64) -> Known<i64> {
        let confirmed = self.sessions.by_connection.get(&watcher).and_then(|session| session.confirmed);
        Known { time: known.time.max(confirmed), ..known }
    }

    /// Takes a partition out of the fetch session of a connection.
    fn unwatch(&mut self, partition: PartitionKey, connection: u64, confirmed: Option<Time>) {
        for key in [Some(partition), self.former(partition)].into_iter().flatten() {
            let state = self.topics.partitions.get_mut(&key);
            let Some(state) = state.filter(|state| state.watcher == connection) else { continue };
            state.watcher = 0;
            for known in state.high_watermark.iter_mut().chain(&mut state.last_stable_offset) {
                known.time = known.time.max(confirmed);
            }
        }
    }

    pub(super) fn end_session(&mut self, connection: u64) {
        let Some(session) = self.sessions.by_connection.remove(&connection) else { return };
        for partition in session.partitions {
            self.unwatch(partition, connection, session.confirmed);
            self.sessions.listed.remove(&(connection, partition));
        }
    }

    pub(super) fn add_to_sessions(&mut self, exchange: &Exchange) {
        let Details::Fetch(fetch) = &exchange.details else { return };
        if fetch.is_share {
            return;
        }
        let connection = exchange.connection;
        if let Some(session) = self.sessions.by_connection.get_mut(&connection) {
            let before = session.confirmed;
            // A full request replaces the session.
            let is_replaced = !fetch.is_incremental && session.confirmed.take().is_some();
            let ended = if is_replaced { &session.partitions.clone() } else { &fetch.forgotten };
            // A broker that throttles a consumer omits all partitions, whether or not they have changed.
            let is_withheld =
                exchange.throttle_ms > 0 && fetch.partitions.iter().all(|row| row.high_watermark.is_none());
            if fetch.is_incremental && exchange.succeeded() && !is_withheld {
                session.confirmed = exchange.last().time;
            }
            ended.iter().for_each(|partition| self.unwatch(*partition, connection, before));
        }
        if fetch.has_session {
            fetch.partitions.iter().for_each(|row| self.sessions.add(connection, row.partition));
        }
    }
}

//! The connections of each client over time.

use std::cmp::Reverse;
use std::net::IpAddr;

use crate::analysis::cluster::{ClientKey, Cluster};
use crate::analysis::events::Closed;
use crate::analysis::names::short;
use crate::capture::tcp::EndFlag;
use crate::capture::{Duration, Endpoint, Period, Side};
use crate::support::budget::{Account, Budget, Table};

/// The maximum number of connections of a client that are drawn. Further ones are counted.
const MAX_CONNECTIONS: usize = 200;

/// The connections of a client to a broker.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Client {
    /// The client id, or an empty text.
    pub id: String,
    /// Its address.
    pub address: IpAddr,
    /// The broker.
    pub broker: Endpoint,
    /// The number of connections.
    pub count: u64,
    /// The first ones.
    pub connections: Vec<Connection>,
}

/// A connection with messages.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Connection {
    /// Its number.
    pub number: u64,
    /// The times of its first packet and of its end, or that of the capture.
    pub times: Period,
    /// The side that ended it, if it ended.
    pub ended_by: Option<Side>,
    /// Whether it ended by a reset.
    pub is_reset: bool,
}

/// Collects connections.
pub(super) struct Connections {
    /// The number of connections, and the first ones.
    clients: Table<(ClientKey, Endpoint), (u64, Vec<Connection>)>,
    account: Account,
    /// The number of all connections.
    pub count: u64,
}

impl Connections {
    pub fn new(budget: &Budget) -> Connections {
        Connections { clients: Table::new(super::account(budget)), account: super::account(budget), count: 0 }
    }

    pub fn add(&mut self, Closed { connection: closed, client, .. }: &Closed<'_>, cluster: &Cluster) {
        self.count += 1;
        let Some((client, start)) = client.zip(closed.first.time) else { return };
        let Some((count, connections)) = self.clients.get_or_default(&(client, closed.broker)) else {
            return;
        };
        *count += 1;
        if connections.len() < MAX_CONNECTIONS && self.account.take(size_of::<Connection>()) {
            let duration = closed.duration(cluster.last_packet()).unwrap_or(0);
            connections.reserve_exact(1);
            connections.push(Connection {
                number: closed.number,
                times: Period::new(start, start + Duration::from_nanos(duration)),
                ended_by: closed.end.map(|end| end.by),
                is_reset: closed.end.is_some_and(|end| end.flag == EndFlag::Reset),
            });
        }
    }

    /// Returns the clients, those with the most connections first.
    pub fn finish(mut self, cluster: &Cluster) -> Vec<Client> {
        let mut clients = self.clients.take();
        clients.sort_by_key(|(_, (count, connections))| {
            (Reverse(*count), connections.first().map(|first| first.number))
        });
        let clients = clients.into_iter().map(|((key, broker), (count, connections))| {
            let client = cluster.client(key);
            let id = client.id.as_deref().map(short).unwrap_or_default();
            Client { id, address: client.address, broker, count, connections }
        });
        clients.collect()
    }
}

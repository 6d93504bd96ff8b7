//! Which side of a TLS connection is the server, if neither a handshake nor a message shows it.

use std::cmp::Reverse;

use crate::capture::Endpoint;
use crate::capture::brokers::Brokers;
use crate::capture::tcp::{Flow, Opening};
use crate::support::budget::{Budget, Share, Table};

/// The lowest port that Linux gives to outgoing connections. From here on, a client can have one such as 39092.
const EPHEMERAL: u16 = 32768;

/// The endpoints of TLS connections whose ports leave a doubt.
pub(super) struct TlsServers(Table<Endpoint, Sightings>);

#[derive(Clone, Copy, Default)]
struct Sightings {
    has_accepted: bool,
    /// The number of its connections that began before the capture.
    joined: u32,
}

/// The evidence that an endpoint is a server. Its fields decide in their order.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct ServerRank {
    is_proven: bool,
    has_broker_port: bool,
    joined: u32,
    has_fixed_port: bool,
    is_expected: bool,
    port: Reverse<u16>,
}

impl TlsServers {
    pub fn new(budget: &Budget) -> TlsServers {
        let account = budget.account(Share::Connections, "the sides of some TLS connections may be swapped");
        TlsServers(Table::new(account))
    }

    /// Adds a connection that has turned out to use TLS.
    pub fn add(&mut self, opening: &Opening, brokers: &Brokers) {
        if has_broker_port(opening.from, brokers) != has_broker_port(opening.to, brokers) {
            return;
        }
        if opening.client_is_known {
            self.0.insert(opening.to, Sightings { has_accepted: true, joined: 0 });
            return;
        }
        for end in [opening.from, opening.to] {
            if let Some(seen) = self.0.get_or_default(&end) {
                seen.joined = seen.joined.saturating_add(1);
            }
        }
    }

    /// The likely direction of the client, by the connections so far.
    pub fn client_of(&self, opening: &Opening, brokers: &Brokers) -> Flow {
        if opening.client_is_known || self.rank(opening.to, brokers) >= self.rank(opening.from, brokers) {
            Flow::Forward
        } else {
            Flow::Backward
        }
    }

    fn rank(&self, end: Endpoint, brokers: &Brokers) -> ServerRank {
        let seen = self.0.get(&end).copied().unwrap_or_default();
        ServerRank {
            is_proven: seen.has_accepted || brokers.contains(&end),
            has_broker_port: has_broker_port(end, brokers),
            joined: seen.joined,
            has_fixed_port: end.port < EPHEMERAL,
            is_expected: brokers.is_expected_at(end),
            port: Reverse(end.port),
        }
    }
}

fn has_broker_port(end: Endpoint, brokers: &Brokers) -> bool {
    end.port < EPHEMERAL && brokers.is_expected_at(end)
}

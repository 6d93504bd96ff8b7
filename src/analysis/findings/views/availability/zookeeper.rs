//! When hosts had no working connection to ZooKeeper, as far as TCP shows that.
//!
//! A ZooKeeper client has one connection to any server of the ensemble, and pings it. So failed attempts only
//! count while no server sends data to that host.

use std::net::IpAddr;

use crate::analysis::events::Closed;
use crate::analysis::findings::Evidence;
use crate::analysis::findings::tools::episode_log::note;
use crate::analysis::findings::tools::rows::Rows;
use crate::capture::{Duration, Endpoint, Period, Time};
use crate::support::budget::Budget;

/// The usual `clientPort`. The protocol is not decoded, so nothing else identifies a server.
const PORT: u16 = 2181;
/// The number of transmissions of a segment that are more than the loss of a packet or two.
const INSISTENT: u32 = 3;
/// A client needs less than this to move on from a server that refuses it.
const FAILOVER: Duration = Duration::from_secs(2);

/// The connections to ZooKeeper by their number.
pub struct ZooKeeperConnections(Rows<u64, Contact, 0>);

/// What came of one connection.
struct Contact {
    host: IpAddr,
    server: Endpoint,
    start: Time,
    /// Whether the server refused it, ignored it at least for a while, or left its first request unanswered.
    has_failed: bool,
    /// From the handshake to the last data of the server.
    served: Option<Period>,
    /// The time of the data that the host then retransmitted in vain.
    stalled: Option<Time>,
}

/// A time in which a host tried to reach ZooKeeper, and no server sent it data.
pub struct ZooKeeperOutage {
    pub host: IpAddr,
    pub servers: Vec<Endpoint>,
    pub attempts: Evidence,
    /// From the first sign to the next working connection, or else to the end of the capture.
    pub period: Period,
    /// Whether the first sign is an established connection that stalled.
    pub has_stalled: bool,
    pub has_ended: bool,
}

impl ZooKeeperConnections {
    pub fn new(budget: &Budget) -> ZooKeeperConnections {
        ZooKeeperConnections(Rows::new(budget))
    }

    pub fn closed(&mut self, closed: &Closed<'_>) {
        let connection = closed.connection;
        if connection.broker.port != PORT || connection.is_kafka {
            return;
        }
        let Some(start) = connection.first.time else { return };
        let [sent, received] = &closed.flows;
        // A server that hangs or has no quorum still accepts connections.
        let is_ignored = connection.has_handshake
            && connection.has_data == [true, false]
            && sent.is_acknowledged
            && !connection.may_lack_response;
        let is_stalled = !sent.is_acknowledged && sent.trailing_retransmissions >= INSISTENT;
        let contact = Contact {
            host: connection.client.address,
            server: connection.broker,
            start,
            has_failed: connection.failure.is_some() || sent.syns >= INSISTENT || is_ignored,
            served: received.last_data.map(|last| Period::new(sent.established.unwrap_or(start), last)),
            stalled: if is_stalled { sent.last_data } else { None },
        };
        self.0.set(connection.number, contact);
    }

    /// The outages of all hosts in a capture that ends at `end`.
    pub fn outages(&self, end: Option<Time>) -> Vec<ZooKeeperOutage> {
        let Some(end) = end else { return Vec::new() };
        let mut contacts: Vec<&Contact> = self.0.iter().map(|(_, contact)| contact).collect();
        contacts.sort_by_key(|contact| (contact.host, contact.start));
        let hosts = contacts.chunk_by(|a, b| a.host == b.host);
        hosts.flat_map(|own| outages_of_host(own, end)).filter(ZooKeeperOutage::is_lasting).collect()
    }
}

impl ZooKeeperOutage {
    fn is_lasting(&self) -> bool {
        let Some(attempts) = self.attempts.times else { return false };
        // Without a connection before or after them, the attempts can be those of a tool that has given up.
        let end = if self.has_stalled || self.has_ended { self.period.end } else { attempts.end };
        end - attempts.start >= FAILOVER
    }
}

fn outages_of_host(contacts: &[&Contact], end: Time) -> Vec<ZooKeeperOutage> {
    let mut outages = Vec::new();
    let mut open = None;
    let mut served_until: Option<Time> = None;
    let mut stalled: Option<Time> = None;
    for contact in contacts {
        if contact.has_failed && served_until.is_none_or(|time| time <= contact.start) {
            let stall = stalled.filter(|time| served_until <= Some(*time) && *time <= contact.start);
            let outage = open.get_or_insert_with(|| ZooKeeperOutage {
                host: contact.host,
                servers: Vec::new(),
                attempts: Evidence::default(),
                period: Period::new(stall.unwrap_or(contact.start), end),
                has_stalled: stall.is_some(),
                has_ended: false,
            });
            outage.attempts.add_time(Some(contact.start));
            note(&mut outage.servers, contact.server);
        }
        if let Some(served) = contact.served {
            served_until = served_until.max(Some(served.end));
            if let Some(mut outage) = open.take() {
                outage.period.end = served.start;
                outage.has_ended = true;
                outages.push(outage);
            }
        }
        stalled = contact.stalled.or(stalled);
    }
    outages.extend(open);
    outages
}

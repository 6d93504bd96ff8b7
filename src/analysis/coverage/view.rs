//! The traffic that a question about coverage refers to.

use std::net::IpAddr;

use crate::analysis::keys::ClientKey;
use crate::capture::{Endpoint, Side};

/// A connection, or those of a client, of a client's host, of a broker or of the capture, in one or both directions.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct View {
    pub(super) scope: Scope,
    pub(super) sender: Option<Side>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Scope {
    Capture,
    Connection(u64),
    Client(ClientKey),
    Host(IpAddr),
    Broker(Endpoint),
}

impl View {
    /// All Kafka connections.
    pub const CAPTURE: View = View { scope: Scope::Capture, sender: None };

    /// Only what clients send.
    pub fn requests(self) -> View {
        View { sender: Some(Side::Client), ..self }
    }

    /// Only what brokers send.
    pub fn responses(self) -> View {
        View { sender: Some(Side::Broker), ..self }
    }
}

/// A connection by its number. It is forgotten after its `Closed` event.
impl From<u64> for View {
    fn from(connection: u64) -> View {
        View { scope: Scope::Connection(connection), sender: None }
    }
}

impl From<ClientKey> for View {
    fn from(client: ClientKey) -> View {
        View { scope: Scope::Client(client), sender: None }
    }
}

impl From<IpAddr> for View {
    fn from(host: IpAddr) -> View {
        View { scope: Scope::Host(host), sender: None }
    }
}

impl From<Endpoint> for View {
    fn from(broker: Endpoint) -> View {
        View { scope: Scope::Broker(broker), sender: None }
    }
}

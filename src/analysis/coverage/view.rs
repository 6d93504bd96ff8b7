//! The traffic that a question about coverage refers to.

use std::net::IpAddr;

use crate::analysis::keys::ClientKey;
use crate::capture::{Endpoint, Side};

/// A connection, or those of a client, of a client's host, of a broker or of the capture, in one or both directions.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct View {
    pub(super) scope: Scope,
    pub(super) sender: Option<Side>,
    pub(super) needs_content: bool,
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
    pub const CAPTURE: View = View { scope: Scope::Capture, sender: None, needs_content: true };

    /// Only the times at which data was sent, which TLS does not hide.
    pub fn timing(self) -> View {
        View { needs_content: false, ..self }
    }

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
        View { scope: Scope::Connection(connection), ..View::CAPTURE }
    }
}

impl From<ClientKey> for View {
    fn from(client: ClientKey) -> View {
        View { scope: Scope::Client(client), ..View::CAPTURE }
    }
}

impl From<IpAddr> for View {
    fn from(host: IpAddr) -> View {
        View { scope: Scope::Host(host), ..View::CAPTURE }
    }
}

impl From<Endpoint> for View {
    fn from(broker: Endpoint) -> View {
        View { scope: Scope::Broker(broker), ..View::CAPTURE }
    }
}

//! Connections that have ended.

use super::tcp::PacketRef;
use super::tls::Certificate;
use super::{ConnectFailure, ConnectionEnd, Endpoint, FailedHandshake, ProxyRefusal, Time};

/// A connection at its end, or at the end of the capture.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ClosedConnection {
    /// The number of the connection, from 1.
    pub number: u64,
    /// The client.
    pub client: Endpoint,
    /// The broker.
    pub broker: Endpoint,
    /// The first packet.
    pub first: PacketRef,
    /// Whether the handshake was captured.
    pub has_handshake: bool,
    /// Whether the client and the broker have sent data.
    pub has_data: [bool; 2],
    /// Whether it had Kafka messages.
    pub is_kafka: bool,
    /// Whether it used TLS, and none of its data was decrypted.
    pub is_encrypted: bool,
    /// Whether it had a TLS handshake or the alerts that close a connection, and no application data.
    pub has_only_tls_handshake: bool,
    /// The side that ended it, with the time since the first packet. `None` if it was open at the end of the
    /// capture.
    pub end: Option<ConnectionEnd>,
    /// The end of the captures that have it, if others went on for longer.
    pub(crate) watched_until: Option<Time>,
    /// The number of bytes that were sent but not captured, in both directions.
    pub missing: u64,
    /// Whether the broker can have sent a last response that is not in the capture.
    pub may_lack_response: bool,
    /// Whether the file has its directions out of time order.
    pub is_out_of_order: bool,
    /// Why it was never established.
    pub failure: Option<ConnectFailure>,
    /// Whether a broker is expected at the endpoint: its port is a usual one or was specified, or the capture has shown or
    /// advertised a broker there.
    pub is_kafka_port: bool,
    /// Whether it began with a header of the PROXY protocol.
    pub has_proxy_header: bool,
    /// The real client according to that header.
    pub proxied_client: Option<Endpoint>,
    /// The reply with which a SOCKS5 or HTTP proxy refused the tunnel.
    pub proxy_refusal: Option<ProxyRefusal>,
    /// Whether its ClientHello has a server name (SNI). `None` unless a whole one was captured.
    pub has_server_name: Option<bool>,
    /// How its TLS handshake failed.
    pub failed_handshake: Option<FailedHandshake>,
    /// The end of the validity of the broker's certificate, if that could be read.
    pub certificate_expiry: Option<Time>,
    /// That certificate, if the handshake failed.
    pub certificate: Option<Box<Certificate>>,
}

impl ClosedConnection {
    /// Whether it can have had messages in TLS records that were not decrypted.
    pub fn hides_messages(&self) -> bool {
        let is_established = self.has_data == [true; 2] || !self.has_handshake;
        self.is_encrypted && is_established && self.failed_handshake.is_none() && !self.has_only_tls_handshake
    }

    /// Whether it is an idle TLS connection of which the capture has only the end.
    pub(crate) fn only_closes_tls(&self) -> bool {
        self.is_encrypted && self.has_only_tls_handshake && !self.has_handshake
    }

    /// The time of the first FIN or RST.
    pub fn ended_at(&self) -> Option<Time> {
        self.first.time?.0.checked_add(self.end?.after?).map(Time)
    }

    /// The time from the first packet to FIN or RST, in nanoseconds. If the connection was open at the end of the
    /// capture, it is that to `last`, the time of the last packet in the capture.
    pub fn duration(&self, last: Option<Time>) -> Option<i64> {
        match self.end {
            // A FIN can precede the first packet with data.
            Some(end) => Some(end.after?.max(0)),
            None => last?.0.checked_sub(self.first.time?.0),
        }
    }
}

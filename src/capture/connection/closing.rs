//! The end of a connection, and the description of it that sinks get.

use super::SessionConnection;
use crate::capture::missing::{Lack, Lacks};
use crate::capture::other_traffic::{OtherKind, TcpContent};
use crate::capture::tcp::{EndFlag, Flow, PacketRef};
use crate::capture::{ClosedConnection, ConnectionEnd, ProxyRefusal, Time};

/// A FIN or RST of a connection.
#[derive(Clone, Copy)]
pub struct FinOrRst {
    /// Its direction.
    pub flow: Flow,
    /// Which of the two it is.
    pub flag: EndFlag,
    /// The packet that shows it.
    pub packet: PacketRef,
}

impl FinOrRst {
    /// Adds it to the earlier ones of its connection, unless it repeats one of them.
    pub(crate) fn add_to(self, ends: &mut Vec<FinOrRst>) {
        if !ends.iter().any(|end| (end.flow, end.flag) == (self.flow, self.flag)) {
            ends.push(self);
        }
    }
}

impl SessionConnection {
    /// Returns the side that ended the connection, with the time since `since`.
    pub fn ended(&self, since: Option<Time>) -> Option<ConnectionEnd> {
        let FinOrRst { flow, flag, packet } = self.end?;
        let after = packet.time.zip(since).and_then(|(end, since)| end.0.checked_sub(since.0));
        Some(ConnectionEnd { by: self.side(flow), flag, after })
    }

    /// The reply with which a proxy has refused the tunnel. Later traffic shows that it was no refusal.
    pub fn proxy_refusal(&self) -> Option<ProxyRefusal> {
        if self.has_frames || self.encryption.is_used { None } else { self.proxy.refusal() }
    }

    /// Whether it had data, but neither Kafka messages nor a TLS hello.
    pub fn had_only_other_data(&self) -> bool {
        let has_only_preamble =
            self.proxy.has_begun() && !self.flows.any_has_data() && !self.encryption.is_used;
        (self.is_foreign || has_only_preamble) && !self.encryption.has_hello && !self.has_frames
    }

    /// Describes the connection at its end. `is_broker_expected` is whether anything else in the capture suggests a
    /// broker at its server's address.
    pub fn closed(&self, is_broker_expected: bool) -> ClosedConnection {
        let (client, broker) = self.endpoints(self.client_flow());
        let has_client_sent = self.has_sent_data(self.client_flow()) || self.proxy.is_header();
        let has_broker_sent = self.has_sent_data(self.broker_flow())
            || self.flows[self.broker_flow()].has_gap
            || self.doubts.has_omissions;
        let was_decrypted = self.encryption.tls.as_ref().is_some_and(|tls| tls.has_data());
        // An encrypted alert is only known by its place among the records of both sides.
        let failed_handshake = self
            .encryption
            .failed_handshake(self.end.is_some())
            .filter(|failure| failure.alert.is_some() || !self.doubts.is_out_of_order);
        ClosedConnection {
            number: self.number,
            client,
            broker,
            first: self.opening.packet,
            has_handshake: self.opening.client_is_known,
            has_data: [has_client_sent, has_broker_sent],
            is_kafka: self.has_frames,
            is_encrypted: self.encryption.is_used && !was_decrypted,
            has_only_tls_handshake: self.encryption.has_only_handshake() || self.only_closes_tls(),
            end: self.ended(self.opening.packet.time),
            watched_until: None,
            missing: self.missing,
            may_lack_response: self.may_lack_response(),
            is_out_of_order: self.doubts.is_out_of_order,
            failure: self.failure,
            is_kafka_port: is_broker_expected || self.is_forced || self.has_frames,
            has_proxy_header: self.proxy.is_header(),
            proxied_client: self.proxy.real_client(),
            failed_handshake,
            certificate: failed_handshake.and(self.encryption.certificate()).cloned().map(Box::new),
            certificate_expiry: self.encryption.certificate_expiry,
            has_server_name: self.encryption.has_server_name,
            proxy_refusal: self.proxy_refusal(),
        }
    }

    /// The reasons why messages can be missing so far.
    pub fn lacks_so_far(&self) -> Lacks {
        let mut lacks = self.lacks;
        for flow in Flow::BOTH {
            let flow = &self.flows[flow];
            if flow.has_unseen {
                lacks.add(if flow.has_begun { Lack::Missed } else { Lack::OneWay });
            }
        }
        if self.closed(false).hides_messages() {
            lacks.add(Lack::Encrypted);
        }
        lacks
    }

    /// Whether it was idle from the start of the capture until it was closed.
    pub fn only_closes_tls(&self) -> bool {
        self.encryption.has_only_alerts() && self.end.is_some() && !self.opening.client_is_known
    }

    /// Describes a connection without messages.
    pub fn other_kind(&self) -> OtherKind {
        let (client, server) = self.endpoints(self.client_flow());
        let knows_server = self.opening.client_is_known || self.encryption.is_used;
        let port = if knows_server { server.port } else { server.port.min(client.port) };
        let content = if self.encryption.is_used {
            TcpContent::Tls
        } else if self.flows.any_has_data() || self.proxy.has_begun() {
            TcpContent::Data(self.other_format)
        } else {
            TcpContent::Nothing
        };
        OtherKind::Tcp { port, content }
    }

    /// Whether a direction has had data, plain or in TLS records.
    fn has_sent_data(&self, flow: Flow) -> bool {
        self.flows[flow].has_data || self.encryption.tls.as_ref().is_some_and(|tls| tls.received(flow) > 0)
    }
}

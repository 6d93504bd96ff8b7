//! What is known about the TLS of a connection. Its hellos and the outcome of its handshake can be read without secrets.

use super::SessionConnection;
use super::record_packets::RecordPackets;
use crate::capture::Time;
use crate::capture::handshake::{ALERT_LENGTHS, FailedHandshake, Handshake};
use crate::capture::tcp::{Flow, PacketRef};
use crate::capture::tls::content_type::{ALERT, APPLICATION_DATA, HANDSHAKE};
use crate::capture::tls::handshake::CLIENT_HELLO;
use crate::capture::tls::{self, Certificate, Hello, TlsConnection};

/// The length of the header of a TLS record, in bytes.
const RECORD_HEADER: usize = 5;
/// The length of the longest unencrypted TLS record with its header, in bytes.
const MAX_HELLO_LEN: usize = RECORD_HEADER + (16 << 10);

/// The TLS of a connection.
#[derive(Default)]
pub struct Encryption {
    /// Whether the data is encrypted.
    pub is_used: bool,
    /// The state of decryption, if there are any secrets. It is taken out while its data is processed.
    pub tls: Option<Box<TlsConnection>>,
    /// Whether the hello of either side was found.
    pub has_hello: bool,
    pub client_hello: Option<ClientHello>,
    /// Whether the ClientHello has a server name, if that is known.
    pub has_server_name: Option<bool>,
    /// The end of the validity of the broker's certificate.
    pub certificate_expiry: Option<Time>,
    /// The packets of the records of each direction, once a record has had several.
    pub record_packets: Option<Box<[RecordPackets; 2]>>,
    /// The first record of each direction, while it is incomplete.
    partial_hellos: [Vec<u8>; 2],
    has_undecrypted_data: bool,
    /// Whether each direction has had data, and whether any was more than a single alert.
    has_sent: [bool; 2],
    has_more_than_alerts: bool,
    /// The handshake, until it has succeeded.
    handshake: Option<Box<Handshake>>,
}

/// Where a ClientHello was found.
#[derive(Clone, Copy)]
pub struct ClientHello {
    pub flow: Flow,
    pub packet: PacketRef,
}

impl Encryption {
    /// Drops the bytes of incomplete hellos.
    pub fn forget_partial_hellos(&mut self) {
        self.partial_hellos = Default::default();
    }

    /// Whether the rest of a hello is still to come.
    pub(super) fn has_partial_hello(&self) -> bool {
        self.partial_hellos.iter().any(|hello| !hello.is_empty())
    }

    /// Starts following a handshake if the first bytes of the connection begin one. Returns whether they do.
    pub(super) fn detect_handshake(&mut self, flow: Flow, first_bytes: &[u8]) -> bool {
        // The type, the version and the length of a record, and the type of its message.
        let is_client_hello = matches!(first_bytes, [HANDSHAKE, 3, 0..=4, _, _, CLIENT_HELLO, ..]);
        if self.handshake.is_some() || !is_client_hello {
            return false;
        }
        self.handshake = Some(Box::new(Handshake::new(flow)));
        true
    }

    /// Passes the next bytes of a direction to the handshake, if one is in progress.
    pub(super) fn follow_handshake(&mut self, flow: Flow, bytes: &[u8]) {
        if !self.has_more_than_alerts {
            let is_first = !std::mem::replace(&mut self.has_sent[flow], true);
            self.has_more_than_alerts = !is_first || !may_be_alert(bytes);
        }

        let Some(handshake) = &mut self.handshake else { return };
        handshake.data(flow, bytes);
        self.has_server_name = handshake.has_server_name;
        self.certificate_expiry = self.certificate_expiry.or(handshake.certificate_expiry);
        if handshake.has_succeeded() {
            self.handshake = None;
        }
    }

    /// Stops following the handshake, since bytes are missing.
    pub(super) fn stop_handshake(&mut self) {
        self.has_more_than_alerts = true;
        if let Some(handshake) = &mut self.handshake {
            handshake.stop();
        }
    }

    /// Returns `true` once, when the ClientHello is whole and offers HTTP.
    pub fn take_http_offer(&mut self) -> bool {
        self.handshake.as_mut().is_some_and(|handshake| std::mem::take(&mut handshake.offers_http))
    }

    /// Whether no application data has followed the handshake so far.
    pub fn has_only_handshake(&self) -> bool {
        match &self.tls {
            Some(tls) if tls.has_data() => false,
            // Without secrets, a client's certificate looks like data.
            Some(tls) if tls.has_read_all() => true,
            _ => self.handshake.as_ref().is_some_and(|handshake| !handshake.may_have_data),
        }
    }

    /// Whether all of its data so far can be the close_notify alerts of an idle connection.
    pub fn has_only_alerts(&self) -> bool {
        self.is_used && !self.has_more_than_alerts
    }

    /// Returns `true` once, when there is application data that cannot be decrypted.
    #[inline]
    pub fn begins_undecrypted_data(&mut self) -> bool {
        let begins = self.is_used
            && !self.has_undecrypted_data
            && self.tls.as_deref().is_none_or(TlsConnection::lacks_secrets)
            && !self.has_only_handshake()
            && !self.has_only_alerts();
        self.has_undecrypted_data |= begins;
        begins
    }

    /// How the handshake has failed, if it has. `has_ended` is whether a side has ended the connection.
    pub(super) fn failed_handshake(&self, has_ended: bool) -> Option<FailedHandshake> {
        self.handshake.as_ref()?.failure(self.tls.as_deref(), has_ended)
    }

    /// The certificate of the broker, if it could be read and the handshake has not succeeded.
    pub(super) fn certificate(&self) -> Option<&Certificate> {
        self.handshake.as_ref()?.certificate.as_deref().or_else(|| self.tls.as_ref()?.server_certificate())
    }

    /// The memory that it takes, in bytes.
    #[inline]
    pub(super) fn memory(&self) -> usize {
        self.partial_hellos.iter().map(Vec::capacity).sum::<usize>()
            + self.handshake.as_deref().map_or(0, Handshake::memory)
            + self.tls.as_deref().map_or(0, TlsConnection::memory)
            + self.record_packets.iter().flat_map(|both| &**both).map(RecordPackets::memory).sum::<usize>()
    }

    /// Adds bytes to the first record of a direction. Returns its hello once it is complete.
    fn gather_hello(&mut self, flow: Flow, bytes: &[u8]) -> Option<Hello> {
        let record = &mut self.partial_hellos[flow];
        let room = MAX_HELLO_LEN - record.len();
        record.extend_from_slice(&bytes[..bytes.len().min(room)]);
        let length = tls::record::header(record).map_or(0, |(_, header)| header.length);
        if record.len() < MAX_HELLO_LEN.min(RECORD_HEADER + length) {
            return None;
        }
        let hello = Hello::read(&std::mem::take(record))?;
        self.has_hello = true;
        Some(hello)
    }
}

/// Whether bytes are one record with an alert. In TLS 1.3, only its length shows that.
fn may_be_alert(bytes: &[u8]) -> bool {
    let Ok((content, header)) = tls::record::header(bytes) else { return false };
    let is_short = header.content_type == APPLICATION_DATA && ALERT_LENGTHS.contains(&header.length);
    content.len() == header.length && (header.content_type == ALERT || is_short)
}

impl SessionConnection {
    /// Detects TLS that is not decrypted. Returns the hello of a side once it is complete.
    pub fn read_hello(&mut self, flow: Flow, bytes: &[u8], packet: PacketRef) -> Option<Hello> {
        let is_continued = !self.encryption.partial_hellos[flow].is_empty();
        if !is_continued && !self.begins_with_tls(flow, bytes) {
            return None;
        }
        self.encryption.is_used = true;
        self.set_foreign();
        let hello = self.encryption.gather_hello(flow, bytes)?;
        self.assume_client(if hello.is_client { flow } else { !flow });
        if hello.is_client {
            self.encryption.client_hello = Some(ClientHello { flow, packet });
        }
        Some(hello)
    }

    /// Recognizes the connection as web traffic. Its TLS hides no messages, so nothing is kept of it.
    pub fn set_https(&mut self) {
        self.encryption = Encryption::default();
        self.other_format = Some("HTTPS");
        self.set_foreign();
    }

    /// The ClientHello, if the other side was captured but has not sent data.
    pub fn unanswered_hello(&self) -> Option<ClientHello> {
        let hello = self.encryption.client_hello?;
        let server = &self.flows[!hello.flow];
        (server.has_begun && !server.has_data && !server.has_gap).then_some(hello)
    }

    /// Whether bytes are the first TLS record of a direction.
    fn begins_with_tls(&self, flow: Flow, bytes: &[u8]) -> bool {
        if !tls::is_tls(bytes) {
            return false;
        }
        if !self.opening.client_is_known && !self.has_frames && !self.encryption.is_used {
            // A capture can begin within a record, but also within megabytes of compressed batches. So later segments
            // must have the usual version and length.
            return !self.flows[flow].has_data || matches!(bytes, [APPLICATION_DATA, 3, 3, 0..=0x40, ..]);
        }
        // On a port that the user has declared to be Kafka's, a new connection must begin with a handshake.
        !self.flows[flow].has_data && (!self.is_forced || bytes[0] == HANDSHAKE)
    }
}

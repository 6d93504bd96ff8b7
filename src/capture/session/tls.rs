//! TLS between reassembly and framing: decrypted data is processed like that of other connections.

use super::{Session, SessionState, Sink, StreamHandler};
use crate::capture::connection::{ClientHello, SessionConnection};
use crate::capture::handshake::expiry;
use crate::capture::missing::Lack;
use crate::capture::note::{CaptureNote, TlsNote};
use crate::capture::tcp::{ConnectionId, Flow, PacketRef, StreamPosition};
use crate::capture::tls::content_type::{APPLICATION_DATA, CHANGE_CIPHER_SPEC, HANDSHAKE};
use crate::capture::tls::handshake::CLIENT_HELLO;
use crate::capture::tls::{Decryption, Event, KeyLog, TlsConnection, is_tls};
use crate::capture::{ConnectionEnd, Side, Time};
use crate::capture::{GapKind, Period};

/// The reported length of a gap whose length is unknown. It is longer than any message, so that the next one
/// is searched for.
pub(super) const UNKNOWN_LENGTH: u64 = 1 << 33;

/// Creates the note about the end of a TLS connection whose parameters were reported.
pub(super) fn tls_end(conn: &SessionConnection) -> Option<CaptureNote> {
    let tls = conn.encryption.tls.as_ref().filter(|tls| tls.is_established())?;
    let client = tls.client().unwrap_or(conn.client_flow());
    let flows = [client, !client];
    // The connection may not be Kafka, so that its sides are only known by TLS.
    let by = |flow: Flow| if flow == client { Side::Client } else { Side::Broker };
    let ended = conn.ended(conn.opening.packet.time);
    let ended = ended.zip(conn.end).map(|(ended, end)| ConnectionEnd { by: by(end.flow), ..ended });
    let note = TlsNote::Ended {
        bytes: flows.map(|flow| tls.received(flow)),
        alerts: flows.map(|flow| tls.alert(flow)),
        ended,
    };
    let (from, to) = conn.endpoints(client);
    Some(CaptureNote::Decryption { connection: conn.number, from, to, note: Box::new(note) })
}

impl Session<'_> {
    /// Decrypts TLS with the secrets of key logs.
    pub(crate) fn set_key_log(&mut self, log: KeyLog, output: &mut dyn Sink) {
        self.state.tls.get_or_insert_default().log = log;
        self.state.report_key_log(output);
    }

    /// Adds secrets in the format of key logs, such as those in pcapng files. `name` is the name for notes.
    pub fn add_secrets(&mut self, name: &str, text: &[u8], output: &mut dyn Sink) {
        if self.state.tls.is_none() {
            self.set_key_log(KeyLog::new(&self.state.settings.budget), output);
        }
        self.state.tls.get_or_insert_default().log.add_text(name, text);
        self.state.report_key_log(output);
    }
}

impl SessionState<'_> {
    /// Detects TLS that is not decrypted. Returns a note once a hello is complete.
    pub(super) fn read_hello(
        &mut self,
        conn: &mut SessionConnection,
        flow: Flow,
        bytes: &[u8],
        packet: PacketRef,
    ) -> Option<CaptureNote> {
        let was_known = conn.encryption.is_used;
        let hello = conn.read_hello(flow, bytes, packet);
        if conn.encryption.is_used && !was_known {
            self.add_tls_connection(conn);
        }
        let hello = hello?;
        self.flaws.missing.lacks_key_log |= hello.is_client;
        let (from, to) = conn.endpoints(flow);
        Some(CaptureNote::Tls { connection: conn.number, from, to, hello })
    }

    fn add_tls_connection(&mut self, conn: &mut SessionConnection) {
        if !conn.is_forced {
            self.tls_servers.add(&conn.opening, &self.brokers);
        }
        self.presume_sides(conn);
    }

    /// Chooses the client of a TLS connection by all that is known so far.
    fn presume_sides(&self, conn: &mut SessionConnection) {
        let by_secrets = conn.encryption.tls.as_ref().and_then(|tls| tls.client());
        conn.presumed_client =
            by_secrets.unwrap_or_else(|| self.tls_servers.client_of(&conn.opening, &self.brokers));
    }

    /// Passes on the notes about key logs.
    pub(super) fn report_key_log(&mut self, output: &mut dyn Sink) {
        for note in self.tls.iter_mut().flat_map(|tls| tls.log.take_notes()) {
            output.see_note(&CaptureNote::KeyLog(note));
        }
    }
}

impl StreamHandler<'_, '_> {
    /// Processes data if the connection uses TLS and secrets were given. Otherwise returns `false`.
    pub(super) fn tls_data(
        &mut self,
        conn: &mut SessionConnection,
        position: StreamPosition,
        bytes: &[u8],
        packet: PacketRef,
    ) -> bool {
        if self.state.tls.is_none()
            || conn.encryption.tls.is_none() && !self.begins_tls(conn, position.flow, bytes, packet)
        {
            return false;
        }
        let flow = position.flow;
        // The server has responded.
        conn.encryption.client_hello.take_if(|hello| hello.flow != flow);
        self.with_tls(conn, position, packet.time, |tls, shared, out| {
            tls.data(flow, bytes, packet, position.is_ahead, shared, out);
        });
        if conn.encryption.tls.as_ref().is_some_and(|tls| tls.is_incomplete(flow)) {
            conn.lacks.add(Lack::Encrypted);
            self.state.report_gap(
                conn,
                flow,
                GapKind::Messages,
                Period::covering(packet.time, packet.time),
                self.output,
            );
        }
        true
    }

    /// Detects TLS by the first record, or by the next one if the connection was joined midway.
    fn begins_tls(
        &mut self,
        conn: &mut SessionConnection,
        flow: Flow,
        bytes: &[u8],
        packet: PacketRef,
    ) -> bool {
        let is_first = !conn.flows[flow].has_data;
        let is_joined = !conn.opening.client_is_known || conn.flows.any_has_gap();
        let is_tls = is_tls(bytes)
            && match bytes[0] {
                HANDSHAKE => is_first,
                CHANGE_CIPHER_SPEC | APPLICATION_DATA => is_joined,
                _ => false,
            };
        if !is_tls || conn.has_frames || conn.is_foreign() {
            return false;
        }
        // The end of a record that began before the capture.
        self.forget(conn);
        // The message follows the header of the record.
        if !conn.flows.any_has_data() && bytes[0] == HANDSHAKE && bytes.get(5) == Some(&CLIENT_HELLO) {
            conn.encryption.client_hello = Some(ClientHello { flow, packet });
        }
        conn.encryption.tls = Some(Box::new(TlsConnection::new(bytes[0] != HANDSHAKE)));
        conn.encryption.is_used = true;
        self.state.add_tls_connection(conn);
        true
    }

    /// Works with the TLS state of a connection, and processes the events. `time` is that of the data, which is
    /// earlier than the current packet if TCP has waited for a missing one.
    pub(super) fn with_tls(
        &mut self,
        conn: &mut SessionConnection,
        position: StreamPosition,
        time: Option<Time>,
        work: impl FnOnce(&mut TlsConnection, &mut Decryption, &mut dyn FnMut(Event<'_>)),
    ) {
        let Some(mut tls) = conn.encryption.tls.take() else { return };
        let Some(mut shared) = self.state.tls.take() else { return };
        tls.presumed_client = conn.client_flow();
        work(&mut tls, &mut shared, &mut |event| self.tls_event(conn, position, time, event));
        // The gap itself is reported when its length is known.
        conn.flows[position.flow].has_gap |= tls.is_incomplete(position.flow);
        conn.encryption.tls = Some(tls);
        self.state.tls = Some(shared);
        self.state.report_key_log(self.output);
    }

    /// Processes the end of a direction. Data after it would be ignored.
    pub(super) fn end_tls(&mut self, position: StreamPosition) {
        let has_tls = |conn: &&mut SessionConnection| conn.encryption.tls.is_some();
        if self.state.connections.get_mut(position.connection).filter(has_tls).is_none() {
            return;
        }
        let Some(mut conn) = self.state.connections.take(position.connection) else { return };
        self.with_tls(&mut conn, position, self.state.progress.time, |tls, shared, out| {
            tls.end(position.flow, shared, out)
        });
        self.state.put(position.connection, conn);
    }

    /// Processes the end of a connection.
    pub(super) fn finish_tls(&mut self, conn: &mut SessionConnection, connection: ConnectionId) {
        if conn.encryption.is_used {
            self.state.presume_sides(conn);
        }
        let position = StreamPosition { connection, flow: Flow::Forward, offset: 0, is_ahead: false };
        self.with_tls(conn, position, self.state.progress.time, |tls, shared, out| tls.finish(shared, out));
    }

    fn tls_event(
        &mut self,
        conn: &mut SessionConnection,
        position: StreamPosition,
        time: Option<Time>,
        event: Event<'_>,
    ) {
        let (client, note) = match event {
            Event::Data { flow, bytes, packet, earlier, is_aligned } => {
                if !earlier.is_empty() {
                    conn.encryption.record_packets.get_or_insert_default()[flow].add(earlier, packet.number);
                }
                if conn.flows[flow].is_midway() && is_aligned {
                    // The handshake was captured, but not SYN.
                    conn.align(flow);
                    self.with_framer(conn, flow, |framer, frames| framer.align(frames));
                }
                let is_ahead = position.is_ahead && position.flow == flow;
                let position = StreamPosition { flow, is_ahead, ..position };
                return self.plain_data(conn, position, bytes, packet);
            }
            Event::Gap { flow, length } => {
                let position = StreamPosition { flow, ..position };
                return self.plain_gap(
                    conn,
                    position,
                    length.unwrap_or(UNKNOWN_LENGTH),
                    Period::covering(time, time),
                );
            }
            // There was nothing to decrypt.
            Event::Established { reason: Some(_), .. } if conn.only_closes_tls() => return,
            Event::Established { client, parameters, reason } => {
                conn.encryption.certificate_expiry = parameters.certificate.as_ref().and_then(expiry);
                if parameters.server_hello.is_some() {
                    conn.assume_client(client);
                }
                (client, TlsNote::Established(parameters.clone(), reason))
            }
            Event::Unreadable { client, reason } => (client, TlsNote::Unreadable(reason)),
        };
        let (from, to) = conn.endpoints(client);
        self.report(CaptureNote::Decryption { connection: conn.number, from, to, note: Box::new(note) });
    }
}

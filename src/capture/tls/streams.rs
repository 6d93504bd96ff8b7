//! The decrypted streams of all TLS connections in a capture, whatever protocol they contain.

use std::collections::HashMap;

use super::connection::{Decryption, Event, TlsConnection};
use super::content_type::HANDSHAKE;
use super::held_data::{HeldData, PlainPiece};
use super::key_log::{KeyLog, KeyLogNote};
use super::parameters::Reason;
use super::record::is_tls;
use crate::capture::connection::FinOrRst;
use crate::capture::tcp::{
    CloseReason, ConnectionId, EndFlag, Flow, GapReason, Limits, Opening, PacketRef, Receiver,
    StreamPosition, Tcp,
};
use crate::capture::{Endpoint, Packet, Period, Segment};
use crate::input::made_up::TlsMark;
use crate::support::budget::{Share, Table};

const NOT_DECRYPTED: &str = "parts of connections were not decrypted";
/// The memory for data that waits for gaps, in bytes. Beyond it, data is passed on out of order, but none is lost.
const MAX_HELD: usize = 4 << 20;

/// Receives decrypted streams.
pub trait PlainReceiver {
    /// A new connection. Its first data follows.
    fn open(&mut self, connection: ConnectionId, opening: &Opening);

    /// The next data of a direction. `is_aligned` is whether the stream was captured from its beginning.
    fn data(
        &mut self,
        connection: ConnectionId,
        flow: Flow,
        bytes: &[u8],
        packet: PacketRef,
        is_aligned: bool,
    );

    /// The next bytes of a direction are missing. Their number is `None` if it is unknown.
    fn gap(&mut self, connection: ConnectionId, flow: Flow, length: Option<u64>);

    /// No more data follows. `last` is the packet with the first of the `ends`, or else the current one.
    fn close(&mut self, connection: ConnectionId, ends: &[FinOrRst], last: PacketRef);

    /// An attempt to connect to the server of a decrypted connection has failed. `refusal` is the packet with
    /// the RST, if there was one.
    fn failed_attempt(&mut self, _connection: ConnectionId, _opening: &Opening, _refusal: Option<PacketRef>) {
    }

    /// Whether the secrets of a connection are needed.
    fn wants_secrets(&self, _opening: &Opening) -> bool {
        true
    }
}

/// Ignores the streams.
#[derive(Clone, Copy, Debug)]
pub struct NoReceiver;

impl PlainReceiver for NoReceiver {
    fn open(&mut self, _: ConnectionId, _: &Opening) {}
    fn data(&mut self, _: ConnectionId, _: Flow, _: &[u8], _: PacketRef, _: bool) {}
    fn gap(&mut self, _: ConnectionId, _: Flow, _: Option<u64>) {}
    fn close(&mut self, _: ConnectionId, _: &[FinOrRst], _: PacketRef) {}
}

/// Decrypts the TLS connections of a capture.
pub struct TlsStreams {
    tcp: Tcp,
    state: State,
}

/// The state of the connections.
struct State {
    shared: Decryption,
    connections: HashMap<ConnectionId, Connection>,
    /// The endpoints that may be the servers of decrypted connections.
    servers: Table<Endpoint, ()>,
    counts: TlsCounts,
    /// The secrets of closed connections.
    secrets: String,
    /// The memory for the held data of all connections, in bytes.
    held: usize,
    last: PacketRef,
}

/// The numbers of TLS connections.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct TlsCounts {
    /// Those that were decrypted, at least in part.
    pub decrypted: u64,
    /// Those that were not.
    pub unreadable: u64,
    /// Why the first one was not.
    pub reason: Option<Reason>,
    /// The remaining TCP connections: those without TLS, or without application data.
    pub others: u64,
}

struct Connection {
    opening: Opening,
    has_data: [bool; 2],
    has_gap: bool,
    tls: Option<Box<TlsConnection>>,
    is_decrypted: bool,
    /// The directions in which TCP waits for missing data.
    is_waiting: [bool; 2],
    held: HeldData,
    ends: Vec<FinOrRst>,
    /// The reason why it is not decrypted.
    reason: Option<Reason>,
}

impl Connection {
    /// Whether data is missing whose length is not known yet.
    fn has_open_gap(&self) -> bool {
        let lacks_records = |flow| self.tls.as_ref().is_some_and(|tls| tls.is_incomplete(flow));
        self.is_waiting.contains(&true) || Flow::BOTH.into_iter().any(lacks_records)
    }
}

impl TlsStreams {
    /// Creates a decrypter with the secrets of `log`.
    pub fn new(log: KeyLog) -> TlsStreams {
        let limits = Limits::within(log.budget.available(Share::Connections) / 2);
        // Each connection also has its keys and the beginning of a record.
        let limits = Limits { connections: limits.connections / 32, ..limits };
        let servers = log.budget.table("failed attempts to connect may have been left out");
        let mut shared = Decryption::default();
        shared.log = log;
        let last = PacketRef::new(0, None);
        let state = State {
            shared,
            connections: HashMap::new(),
            servers,
            counts: TlsCounts::default(),
            secrets: String::new(),
            held: 0,
            last,
        };
        TlsStreams { tcp: Tcp::new(limits), state }
    }

    /// Adds secrets in the format of key logs, such as those in pcapng files.
    pub fn add_secrets(&mut self, text: &[u8]) {
        self.state.shared.log.add_text("", text);
    }

    /// The secrets of the connections that were closed, as a key log. It can be emptied at any time.
    pub fn secrets(&mut self) -> &mut String {
        &mut self.state.secrets
    }

    /// The numbers of connections. Complete after [`TlsStreams::finish`].
    pub fn counts(&self) -> &TlsCounts {
        &self.state.counts
    }

    /// Takes the notes about the key log since the last call.
    pub fn take_notes(&mut self) -> Vec<KeyLogNote> {
        self.state.shared.log.take_notes()
    }

    /// Processes the next TCP segment.
    pub fn segment(&mut self, segment: &Segment<'_>, output: &mut impl PlainReceiver) {
        self.state.last = segment.packet_ref();
        self.tcp.segment(segment, &mut Handler { state: &mut self.state, output });
    }

    /// Sees any packet. Connections that stay open end with the last one.
    pub fn packet(&mut self, packet: &Packet<'_>) {
        self.state.last = PacketRef::new(packet.number, packet.time);
    }

    /// Processes the end of the capture.
    pub fn finish(&mut self, output: &mut impl PlainReceiver) {
        self.tcp.finish(&mut Handler { state: &mut self.state, output });
    }
}

struct Handler<'h, O> {
    state: &'h mut State,
    output: &'h mut O,
}

impl<O: PlainReceiver> Handler<'_, O> {
    fn with(
        &mut self,
        id: ConnectionId,
        work: impl FnOnce(&mut TlsConnection, &mut Decryption, &mut dyn FnMut(Event<'_>)),
    ) {
        let Some(connection) = self.state.connections.get_mut(&id) else { return };
        let has_open_gap = connection.has_open_gap();
        let Connection { opening, tls: Some(tls), is_decrypted, held, reason, .. } = connection else {
            return;
        };
        let session = tls.client_random().copied();
        self.state.held -= held.memory;
        work(tls, &mut self.state.shared, &mut |event| match event {
            Event::Data { flow, bytes, packet, is_aligned, .. } => {
                if !std::mem::replace(is_decrypted, true) {
                    self.state.servers.insert(opening.to, ());
                    if !opening.client_is_known {
                        self.state.servers.insert(opening.from, ());
                    }
                    self.output.open(id, &Opening { tls_mark: Some(TlsMark::Used), ..*opening });
                }
                if has_open_gap || !held.is_empty() {
                    held.push(flow, PlainPiece::Data { bytes: bytes.to_vec(), packet, is_aligned });
                } else {
                    self.output.data(id, flow, bytes, packet, is_aligned);
                }
            }
            Event::Gap { flow, length } if *is_decrypted || opening.client_is_known => {
                held.push(flow, PlainPiece::Gap(length));
            }
            Event::Gap { .. } => {}
            Event::Established { reason: found, .. } => *reason = found,
            Event::Unreadable { reason: found, .. } => *reason = Some(found),
        });
        self.state.held += held.memory;
        if let Some(session) = session.filter(|session| tls.client_random() != Some(session))
            && self.output.wants_secrets(opening)
        {
            // Renegotiated.
            self.state.secrets.push_str(&self.state.shared.log.session(&session));
        }
        self.release(id);
    }

    /// Passes on the held data of a connection, unless it has to wait longer.
    fn release(&mut self, id: ConnectionId) {
        if let Some(connection) = self.state.connections.get_mut(&id)
            && connection.is_decrypted
            && (!connection.has_open_gap() || self.state.held > MAX_HELD)
        {
            self.state.held -= connection.held.memory;
            std::mem::take(&mut connection.held).release(id, self.output);
        }
    }
}

impl<O: PlainReceiver> Receiver for Handler<'_, O> {
    fn open(&mut self, connection: ConnectionId, opening: &Opening) {
        let new = Connection {
            opening: *opening,
            has_data: [false; 2],
            has_gap: !opening.client_is_known,
            tls: None,
            is_decrypted: false,
            is_waiting: [false; 2],
            held: HeldData::default(),
            ends: Vec::new(),
            reason: None,
        };
        self.state.connections.insert(connection, new);
    }

    fn data(&mut self, position: StreamPosition, bytes: &[u8], packet: PacketRef) {
        let Some(connection) = self.state.connections.get_mut(&position.connection) else { return };
        let is_first = !std::mem::replace(&mut connection.has_data[position.flow], true);
        if connection.tls.is_none() && is_tls(bytes) {
            let is_joined = bytes[0] != HANDSHAKE;
            if is_joined && connection.has_gap || !is_joined && is_first {
                connection.tls = Some(Box::new(TlsConnection::new(is_joined)));
            }
        }
        self.with(position.connection, |tls, shared, out| {
            tls.data(position.flow, bytes, packet, position.is_ahead, shared, out);
        });
    }

    fn gap(&mut self, position: StreamPosition, length: u64, reason: GapReason, _: Period) {
        if reason == GapReason::Limit {
            self.state.shared.log.budget.report(NOT_DECRYPTED);
        }
        let Some(connection) = self.state.connections.get_mut(&position.connection) else { return };
        connection.has_gap = true;
        if let Some(tls) = &mut connection.tls {
            tls.gap(position.flow, length);
        }
    }

    fn waiting(&mut self, id: ConnectionId, flow: Flow, is_waiting: bool) {
        if let Some(connection) = self.state.connections.get_mut(&id) {
            connection.is_waiting[flow] = is_waiting;
        }
        self.release(id);
    }

    fn fin_or_rst(&mut self, connection: ConnectionId, flow: Flow, flag: EndFlag, packet: PacketRef) {
        if let Some(connection) = self.state.connections.get_mut(&connection) {
            FinOrRst { flow, flag, packet }.add_to(&mut connection.ends);
        }
    }

    fn reset_ignored(&mut self, connection: ConnectionId) {
        if let Some(connection) = self.state.connections.get_mut(&connection) {
            connection.ends.retain(|end| end.flag == EndFlag::Fin);
        }
    }

    fn end(&mut self, position: StreamPosition) {
        self.with(position.connection, |tls, shared, out| tls.end(position.flow, shared, out));
    }

    fn never_established(&mut self, id: ConnectionId, is_refused: bool) {
        let Some(&Connection { opening, .. }) = self.state.connections.get(&id) else { return };
        // Without these attempts, a broker that is down would seem to be frozen. Attempts to other servers are left
        // out, since those would seem never to have worked.
        if self.state.servers.get(&opening.to).is_some() {
            self.state.connections.remove(&id);
            self.output.failed_attempt(id, &opening, is_refused.then_some(self.state.last));
        }
    }

    fn close(&mut self, connection: ConnectionId, reason: CloseReason) {
        if reason == CloseReason::Dropped {
            self.state.shared.log.budget.report(NOT_DECRYPTED);
        }
        self.with(connection, |tls, shared, out| tls.finish(shared, out));
        let Some(closed) = self.state.connections.remove(&connection) else { return };
        self.state.held -= closed.held.memory;
        let is_wanted = closed.is_decrypted || closed.reason.is_none();
        if let Some(tls) = closed.tls.filter(|_| is_wanted && self.output.wants_secrets(&closed.opening)) {
            self.state.secrets.push_str(&tls.secrets(&self.state.shared.log));
        }
        if closed.is_decrypted {
            self.state.counts.decrypted += 1;
            closed.held.release(connection, self.output);
            let last = closed.ends.first().map_or(self.state.last, |end| end.packet);
            self.output.close(connection, &closed.ends, last);
        } else if closed.reason.is_some() {
            self.state.counts.unreadable += 1;
            self.state.counts.reason = self.state.counts.reason.take().or(closed.reason);
        } else {
            self.state.counts.others += 1;
        }
    }
}

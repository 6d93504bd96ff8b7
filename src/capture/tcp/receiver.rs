//! The interface between reassembly and its receiver.

use std::ops::{Index, IndexMut, Not};

use serde::{Deserialize, Serialize};

use crate::capture::{Endpoint, InFile, Period, Segment, Time};
use crate::input::made_up::TlsMark;

/// The number of a connection, from 1 in order of appearance.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct ConnectionId(pub u64);

/// A direction of a connection.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Flow {
    /// From [`Opening::from`] to [`Opening::to`].
    Forward,
    /// From [`Opening::to`] to [`Opening::from`].
    Backward,
}

impl Flow {
    /// Both directions.
    pub const BOTH: [Flow; 2] = [Flow::Forward, Flow::Backward];
}

impl Not for Flow {
    type Output = Flow;

    #[inline]
    fn not(self) -> Flow {
        match self {
            Flow::Forward => Flow::Backward,
            Flow::Backward => Flow::Forward,
        }
    }
}

impl<T> Index<Flow> for [T; 2] {
    type Output = T;

    #[inline]
    fn index(&self, flow: Flow) -> &T {
        &self[flow as usize]
    }
}

impl<T> IndexMut<Flow> for [T; 2] {
    #[inline]
    fn index_mut(&mut self, flow: Flow) -> &mut T {
        &mut self[flow as usize]
    }
}

/// The number and time of a packet.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct PacketRef {
    /// The number in the capture, from 1.
    pub number: u64,
    /// The time of capture, if known.
    pub time: Option<Time>,
    /// Its file, and its number there.
    pub in_file: InFile,
}

impl PacketRef {
    /// A packet whose file is unknown.
    pub fn new(number: u64, time: Option<Time>) -> PacketRef {
        PacketRef { number, time, in_file: InFile::default() }
    }
}

/// A new connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Opening {
    /// The client, if the handshake was captured; otherwise the sender of the first segment.
    pub from: Endpoint,
    /// The other endpoint.
    pub to: Endpoint,
    /// Whether the handshake was captured, so that [`Opening::from`] is the client.
    pub client_is_known: bool,
    /// What its first packet says about TLS, if it is made up.
    pub tls_mark: Option<TlsMark>,
    /// The first packet.
    pub packet: PacketRef,
}

/// A position in the stream of one direction.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct StreamPosition {
    /// The connection.
    pub connection: ConnectionId,
    /// The direction.
    pub flow: Flow,
    /// The number of bytes before it in the stream, including gaps.
    pub offset: u64,
    /// Whether the sender had already received data of the other direction that has not been delivered yet.
    pub is_ahead: bool,
}

/// The reason why bytes are missing.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum GapReason {
    /// Their packet was truncated by the snapshot length.
    Truncated(PacketRef),
    /// They were acknowledged by the other side, but not captured.
    Lost,
    /// A limit was exceeded while waiting for them ([`Limits`](super::Limits)).
    Limit,
    /// The connection or the capture ended before they arrived.
    End,
}

/// How the beginning of a stream was determined.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Beginning {
    /// By SYN.
    Handshake,
    /// By the first captured bytes, since SYN is missing. The stream can begin within a message.
    Midway,
}

/// The reason why a connection was closed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CloseReason {
    /// Both sides sent FIN, or one did and the other was not captured.
    Finished,
    /// The sender of this direction sent RST.
    Reset(Flow),
    /// The same endpoints opened a new connection.
    Reused,
    /// It was dropped to stay within the limits.
    Dropped,
    /// The capture ended.
    EndOfCapture,
}

/// Why a connection was never established.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum ConnectFailure {
    /// The reply to SYN was RST.
    Refused,
    /// Nothing followed SYN for a second, the time after which it is repeated (RFC 6298).
    Unanswered,
}

/// The flag with which a side ended a connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum EndFlag {
    /// FIN: the sender has no more data.
    Fin,
    /// RST: the sender aborted the connection.
    Reset,
}

/// Notes about the segments of a stream.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TcpNote {
    /// A retransmission has different data. The first copy is used. The range is the overlap, in which at
    /// least one byte differs.
    Conflict {
        /// The offset in the stream.
        offset: u64,
        /// The length of the overlap.
        length: u64,
    },
    /// Data arrived after it had been skipped as a gap. It is ignored.
    Late {
        /// The offset in the stream.
        offset: u64,
        /// The number of bytes.
        length: u64,
    },
    /// Data arrived after FIN, or after the connection was closed. It is ignored.
    AfterEnd {
        /// The number of bytes.
        length: u64,
    },
    /// Data from before the start of the stream arrived too late. SYN was not captured. The data is ignored.
    BeforeStart {
        /// The number of bytes.
        length: u64,
    },
    /// The sequence number is out of the window. The segment is ignored. If the next one of its direction continues it,
    /// that one begins a new connection.
    OutOfWindow {
        /// The number of bytes of data.
        length: u64,
    },
}

/// Receives the results of reassembly.
pub trait Receiver {
    /// A new connection.
    fn open(&mut self, connection: ConnectionId, opening: &Opening);

    /// A later packet of a connection has a mark, which its first one may have lacked.
    fn marked(&mut self, connection: ConnectionId, mark: TlsMark) {
        _ = (connection, mark);
    }

    /// The first segment of a direction whose SYN is missing. Its data is delivered once no earlier segment
    /// is expected.
    fn joined(&mut self, connection: ConnectionId, flow: Flow) {
        _ = (connection, flow);
    }

    /// The start of a stream is known. Data or a gap follows.
    fn begin(&mut self, connection: ConnectionId, flow: Flow, beginning: Beginning) {
        _ = (connection, flow, beginning);
    }

    /// Whether the first data of a stream without SYN can be delivered without waiting for earlier segments.
    fn is_beginning(&self, data: &[u8]) -> bool {
        _ = data;
        false
    }

    /// The next bytes of a stream. The data of a segment in order is not copied.
    fn data(&mut self, position: StreamPosition, bytes: &[u8], packet: PacketRef);

    /// The next `length` bytes of a stream are missing. They were sent within `period`.
    fn gap(&mut self, position: StreamPosition, length: u64, reason: GapReason, period: Period);

    /// A stream begins or ceases to wait for data that has been sent.
    fn waiting(&mut self, connection: ConnectionId, flow: Flow, is_waiting: bool) {
        _ = (connection, flow, is_waiting);
    }

    /// Data that is buffered, and delivered once the data before it has arrived or is skipped.
    fn buffered(&mut self, connection: ConnectionId, flow: Flow, bytes: &[u8]) {
        _ = (connection, flow, bytes);
    }

    /// No segment of a direction has been captured so far, although the other side acknowledges some. This is
    /// repeated with each segment, and before the connection is closed.
    fn not_captured(&mut self, connection: ConnectionId, flow: Flow) {
        _ = (connection, flow);
    }

    /// The connection is about to be closed, and a direction that was joined midway is known to have delivered no data.
    fn silent(&mut self, connection: ConnectionId, flow: Flow) {
        _ = (connection, flow);
    }

    /// The connection is about to be closed, and the last data of a direction was neither acknowledged nor repeated.
    fn unacknowledged(&mut self, connection: ConnectionId, flow: Flow, sent: Time) {
        _ = (connection, flow, sent);
    }

    /// A segment of a closed connection has `length` new bytes, which are ignored. It has the endpoints, which the
    /// receiver may have forgotten by now.
    fn after_close(&mut self, connection: ConnectionId, flow: Flow, segment: &Segment<'_>, length: u64) {
        self.note(connection, flow, TcpNote::AfterEnd { length }, segment.packet_ref());
    }

    /// All data up to FIN has been delivered.
    fn end(&mut self, position: StreamPosition) {
        _ = position;
    }

    /// A segment with FIN or RST. Earlier segments can still be missing, and the segment can be repeated.
    fn fin_or_rst(&mut self, connection: ConnectionId, flow: Flow, flag: EndFlag, packet: PacketRef) {
        _ = (connection, flow, flag, packet);
    }

    /// The file has a segment after one of the other direction with a `later` time. Its connection can be closed already.
    fn out_of_time_order(&mut self, connection: ConnectionId, segment: &Segment<'_>, later: Option<Time>) {
        _ = (connection, segment, later);
    }

    /// The peers have ignored the RST of a connection, which goes on.
    fn reset_ignored(&mut self, connection: ConnectionId) {
        _ = connection;
    }

    /// The connection is about to be closed, and had nothing but SYN and possibly the RST that refused it.
    fn never_established(&mut self, connection: ConnectionId, is_refused: bool) {
        _ = (connection, is_refused);
    }

    /// The connection is closed. Streams without FIN end here.
    fn close(&mut self, connection: ConnectionId, reason: CloseReason);

    /// A note about a segment.
    fn note(&mut self, connection: ConnectionId, flow: Flow, note: TcpNote, packet: PacketRef) {
        _ = (connection, flow, note, packet);
    }
}

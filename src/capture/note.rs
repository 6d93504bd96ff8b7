//! Notes about a capture.

use std::fmt;
use std::mem::{Discriminant, discriminant};

use super::dropped::Dropped;
use super::file::{FileNote, FileNoteKind};
use super::framing::SkipReason;
use super::layers::{LayerNote, LayerNoteKind};
use super::tcp::{CloseReason, EndFlag, PacketRef, TcpNote};
use super::tls::{Alert, Hello, KeyLogNote, Parameters, Reason};
use super::{
    ConnectFailure, ConversationRule, Duration, Endpoint, FailedHandshake, ForeignResponse, Lack,
    PendingRequest, PointsNote, Preamble, RefusedTunnel, RequestInfo, Side, Time, Violation, duration,
};

/// The time that the response to a long poll may take beyond the wait that its request allows.
pub(crate) const LONG_POLL_GRACE: Duration = Duration::from_secs(1);

/// The advice for TLS without any secrets.
pub(super) const PROVIDE_KEY_LOG: &str = "to decrypt it, pass a key log with --keylog FILE";

/// The first end of a connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ConnectionEnd {
    /// The side that ended the connection.
    pub by: Side,
    /// The TCP flag.
    pub flag: EndFlag,
    /// The time since an earlier event, in nanoseconds, if both times are known.
    pub after: Option<i64>,
}

/// A note about a TLS connection for which there is a key log.
#[derive(Clone, PartialEq, Eq, Debug)]
#[allow(clippy::large_enum_variant, reason = "a note has it in a box")]
pub enum TlsNote {
    /// The handshake is over. The reason is set if the connection is not decrypted.
    Established(Parameters, Option<Reason>),
    /// A part of the connection is not decrypted.
    Unreadable(Reason),
    /// The end of the connection.
    Ended {
        /// The number of bytes that the client and the server sent, encrypted.
        bytes: [u64; 2],
        /// The last alert of the client and of the server.
        alerts: [Option<Alert>; 2],
        /// The end of the connection, with the time since its first packet. `None` if the capture ended first.
        ended: Option<ConnectionEnd>,
    },
}

/// A note about the beginning or the conversation of a connection.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ConnectionNote {
    /// An attempt to connect to a broker failed.
    Failed(ConnectFailure),
    /// The TLS handshake failed.
    HandshakeFailed(FailedHandshake),
    /// A proxy refused the tunnel.
    TunnelRefused(RefusedTunnel),
    /// It passes through a proxy.
    Preamble(Preamble),
    /// The previous message violates a rule of the conversation.
    Violation(Violation),
}

/// A note about a capture: a diagnostic that does not belong to a message.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum CaptureNote {
    /// A note about a capture file.
    File {
        /// The index of the file.
        file: usize,
        /// The note.
        note: FileNote,
    },
    /// A note about the layers of a packet.
    Layer(LayerNote),
    /// A note about a TCP segment.
    Tcp {
        /// The number of the connection.
        connection: u64,
        /// The sender.
        from: Endpoint,
        /// The receiver.
        to: Endpoint,
        /// The note.
        note: TcpNote,
        /// The packet.
        packet: PacketRef,
    },
    /// Bytes that do not belong to a message were skipped.
    Skipped {
        /// The number of the connection.
        connection: u64,
        /// The sender.
        from: Endpoint,
        /// The receiver.
        to: Endpoint,
        /// The number of bytes.
        length: u64,
        /// The reason.
        reason: SkipReason,
        /// The packet with the first byte.
        packet: PacketRef,
    },
    /// A connection uses TLS.
    Tls {
        /// The number of the connection.
        connection: u64,
        /// The sender of the hello.
        from: Endpoint,
        /// The receiver.
        to: Endpoint,
        /// The contents of the hello.
        hello: Hello,
    },
    /// A note about a TLS connection for which there is a key log.
    Decryption {
        /// The number of the connection.
        connection: u64,
        /// The client.
        from: Endpoint,
        /// The server.
        to: Endpoint,
        /// The note.
        note: Box<TlsNote>,
    },
    /// A note about a key log.
    KeyLog(KeyLogNote),
    /// A connection uses another protocol.
    Foreign {
        /// The number of the connection.
        connection: u64,
        /// The sender.
        from: Endpoint,
        /// The receiver.
        to: Endpoint,
        /// The name of the protocol, if it was identified.
        name: Option<&'static str>,
        /// Whether it has had Kafka messages.
        was_kafka: bool,
        /// The packet.
        packet: u64,
    },
    /// A request without a response.
    Unanswered {
        /// The number of the connection.
        connection: u64,
        /// The client.
        from: Endpoint,
        /// The broker.
        to: Endpoint,
        /// The request.
        request: Box<PendingRequest<RequestInfo>>,
        /// The name of the API.
        api: String,
        /// The reason why the connection was closed.
        reason: CloseReason,
        /// The end of the connection, with the time since the request.
        ended: Option<ConnectionEnd>,
        /// Whether the capture lacks data of the broker that can have the response.
        may_be_missing: bool,
        /// Whether the directions are out of time order, so that the response can be earlier in the file.
        is_out_of_order: bool,
        /// The end of the captures that have the connection, if others went on for longer.
        watched_until: Option<Time>,
        /// The time from the request to the end of the connection, or else to the latest packet.
        waited: Option<Duration>,
        /// Whether the broker could still hold it on purpose when the capture ended.
        is_held: bool,
    },
    /// The response to a Kafka request belongs to another protocol.
    ForeignResponse {
        /// The number of the connection.
        connection: u64,
        /// The sender of the response.
        from: Endpoint,
        /// The client.
        to: Endpoint,
        /// The response.
        response: ForeignResponse,
        /// The packet.
        packet: u64,
    },
    /// A ClientHello without a response.
    HelloUnanswered {
        /// The number of the connection.
        connection: u64,
        /// The client.
        from: Endpoint,
        /// The receiver.
        to: Endpoint,
        /// The end of the connection, with the time since the ClientHello.
        ended: Option<ConnectionEnd>,
    },
    /// Connections without Kafka messages.
    ForeignConnections {
        /// The number of connections.
        connections: u64,
        /// The number of messages in other connections.
        messages: u64,
        /// Whether the search for a malformed first request was skipped or given up for some of them.
        is_limited: bool,
    },
    /// Data was dropped to stay within the memory limit.
    Dropped(Dropped),
    /// A note about the beginning or the conversation of a connection.
    Connection {
        /// The number of the connection.
        connection: u64,
        /// The client.
        from: Endpoint,
        /// The broker.
        to: Endpoint,
        /// The note.
        note: Box<ConnectionNote>,
    },
    /// The capture tool truncated packets. Only the first is reported.
    SnapLength {
        /// The packet.
        packet: u64,
        /// The number of bytes that it kept.
        length: u32,
    },
    /// Connections were captured both before and after NAT.
    Translated {
        /// The number of copies.
        connections: u64,
        /// The endpoints with which the first is shown.
        shown: [Endpoint; 2],
        /// Those of its copy.
        copy: [Endpoint; 2],
    },
    /// A note about captures that have the same traffic.
    Points(Box<PointsNote>),
}

/// What a note is about, which decides where it is shown.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NoteSubject {
    /// Any result can be incomplete, guessed or counted twice.
    Answer,
    /// One of the places that [`Missing`](super::Missing) sums up.
    Loss(Lack),
    /// Something that happened on the wire. It takes nothing from a result.
    Traffic,
}

/// The kind of a note. Notes of the same kind differ only in places and numbers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct CaptureNoteKind(Discriminant<CaptureNote>, Option<Detail>);

impl CaptureNoteKind {
    /// Whether each note of this kind is a result of its own, such as the offset of one host's clock.
    pub fn is_measurement(self) -> bool {
        matches!(self.1, Some(Detail::Points(_)))
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Detail {
    File(Discriminant<FileNoteKind>),
    Layer(Discriminant<LayerNoteKind>),
    Tcp(Discriminant<TcpNote>),
    Foreign { was_kafka: bool },
    Skipped(Discriminant<SkipReason>),
    Unanswered(Discriminant<CloseReason>),
    Hello { is_client: bool },
    Tls(Discriminant<TlsNote>, Option<Discriminant<Reason>>),
    Points(Discriminant<PointsNote>),
    Connection(Discriminant<ConnectionNote>, Option<ConversationRule>),
}

impl CaptureNote {
    /// The kind of the note.
    pub fn kind(&self) -> CaptureNoteKind {
        let detail = match self {
            CaptureNote::File { note, .. } => Detail::File(discriminant(&note.kind)),
            CaptureNote::Layer(note) => Detail::Layer(discriminant(&note.kind)),
            CaptureNote::Tcp { note, .. } => Detail::Tcp(discriminant(note)),
            CaptureNote::Foreign { was_kafka, .. } => Detail::Foreign { was_kafka: *was_kafka },
            CaptureNote::Skipped { reason, .. } => Detail::Skipped(discriminant(reason)),
            CaptureNote::Unanswered { reason, .. } => Detail::Unanswered(discriminant(reason)),
            CaptureNote::Tls { hello, .. } => Detail::Hello { is_client: hello.is_client },
            CaptureNote::Decryption { note, .. } => {
                let reason = match &**note {
                    TlsNote::Established(_, reason) => reason.as_ref(),
                    TlsNote::Unreadable(reason) => Some(reason),
                    TlsNote::Ended { .. } => None,
                };
                Detail::Tls(discriminant(&**note), reason.map(discriminant))
            }
            CaptureNote::Connection { note, .. } => {
                Detail::Connection(discriminant(&**note), self.violation().map(|violation| violation.rule))
            }
            CaptureNote::Points(note) => Detail::Points(discriminant(&**note)),
            _ => return CaptureNoteKind(discriminant(self), None),
        };
        CaptureNoteKind(discriminant(self), Some(detail))
    }

    /// What the note is about.
    pub fn subject(&self) -> NoteSubject {
        match self {
            CaptureNote::Tcp { note, .. } => match note {
                TcpNote::Conflict { .. } | TcpNote::Late { .. } => NoteSubject::Answer,
                _ => NoteSubject::Loss(Lack::Ignored),
            },
            CaptureNote::Skipped { reason: SkipReason::Gap, .. } => NoteSubject::Loss(Lack::Missed),
            CaptureNote::Tls { hello, .. } if hello.is_client => NoteSubject::Loss(Lack::Encrypted),
            CaptureNote::Decryption { note, .. } => match **note {
                TlsNote::Established(_, Some(_)) | TlsNote::Unreadable(_) => NoteSubject::Answer,
                TlsNote::Established(_, None) | TlsNote::Ended { .. } => NoteSubject::Traffic,
            },
            CaptureNote::Points(note) if matches!(**note, PointsNote::Path(_)) => NoteSubject::Traffic,
            CaptureNote::File { note, .. } if !note.kind.is_error() => NoteSubject::Traffic,
            CaptureNote::Tls { .. }
            | CaptureNote::Foreign { was_kafka: false, .. }
            | CaptureNote::ForeignConnections { messages: 1.., is_limited: false, .. }
            | CaptureNote::Unanswered { .. }
            | CaptureNote::ForeignResponse { .. }
            | CaptureNote::HelloUnanswered { .. }
            | CaptureNote::Connection { .. } => NoteSubject::Traffic,
            _ => NoteSubject::Answer,
        }
    }

    /// The violation of a rule, if it reports one.
    pub fn violation(&self) -> Option<&Violation> {
        let CaptureNote::Connection { note, .. } = self else { return None };
        if let ConnectionNote::Violation(violation) = &**note { Some(violation) } else { None }
    }

    /// For a note about omitted notes, their number.
    pub fn omitted(&self) -> Option<u64> {
        match self {
            CaptureNote::File { note: FileNote { kind: FileNoteKind::Omitted { notes }, .. }, .. }
            | CaptureNote::Layer(LayerNote { kind: LayerNoteKind::Omitted { notes }, .. }) => Some(*notes),
            _ => None,
        }
    }

    /// The number of the connection, if the note is about one.
    pub fn connection(&self) -> Option<u64> {
        match self {
            CaptureNote::File { .. }
            | CaptureNote::Layer(_)
            | CaptureNote::KeyLog(_)
            | CaptureNote::ForeignConnections { .. }
            | CaptureNote::SnapLength { .. }
            | CaptureNote::Translated { .. }
            | CaptureNote::Points(_)
            | CaptureNote::Dropped(_) => None,
            CaptureNote::Tcp { connection, .. }
            | CaptureNote::Skipped { connection, .. }
            | CaptureNote::Tls { connection, .. }
            | CaptureNote::Decryption { connection, .. }
            | CaptureNote::Connection { connection, .. }
            | CaptureNote::Foreign { connection, .. }
            | CaptureNote::Unanswered { connection, .. }
            | CaptureNote::ForeignResponse { connection, .. }
            | CaptureNote::HelloUnanswered { connection, .. } => Some(*connection),
        }
    }

    /// Whether it describes a regular TLS connection, about which there is nothing to be done.
    pub fn is_regular_tls(&self) -> bool {
        let CaptureNote::Decryption { note, .. } = self else { return false };
        match &**note {
            TlsNote::Established(_, reason) => reason.is_none(),
            TlsNote::Unreadable(_) => false,
            TlsNote::Ended { alerts, .. } => alerts.iter().flatten().all(|alert| alert.is_close()),
        }
    }

    /// Advice that applies to all notes of this kind.
    pub(crate) fn advice(&self) -> Option<&'static str> {
        match self {
            CaptureNote::Tls { hello, .. } if hello.is_client => Some(PROVIDE_KEY_LOG),
            _ => None,
        }
    }

    /// The endpoints of the connection, if the note is about one.
    pub(crate) fn endpoints(&self) -> Option<[Endpoint; 2]> {
        match self {
            CaptureNote::File { .. }
            | CaptureNote::Layer(_)
            | CaptureNote::KeyLog(_)
            | CaptureNote::ForeignConnections { .. }
            | CaptureNote::SnapLength { .. }
            | CaptureNote::Translated { .. }
            | CaptureNote::Points(_)
            | CaptureNote::Dropped(_) => None,
            CaptureNote::Tcp { from, to, .. }
            | CaptureNote::Skipped { from, to, .. }
            | CaptureNote::Tls { from, to, .. }
            | CaptureNote::Decryption { from, to, .. }
            | CaptureNote::Connection { from, to, .. }
            | CaptureNote::Foreign { from, to, .. }
            | CaptureNote::Unanswered { from, to, .. }
            | CaptureNote::ForeignResponse { from, to, .. }
            | CaptureNote::HelloUnanswered { from, to, .. } => Some([*from, *to]),
        }
    }

    /// Whether the capture is malformed or truncated, or a packet exceeded a limit.
    pub fn is_error(&self) -> bool {
        match self {
            CaptureNote::Skipped { reason, .. } => {
                matches!(reason, SkipReason::BadSize | SkipReason::Padding)
            }
            CaptureNote::File { note, .. } => note.kind.is_error(),
            // The rest of this direction is not read.
            CaptureNote::Decryption { note, .. } => {
                matches!(**note, TlsNote::Unreadable(Reason::Authentication { count: None, .. }))
            }
            CaptureNote::Layer(note) => {
                matches!(note.kind, LayerNoteKind::TooManyFragments { .. } | LayerNoteKind::TooDeep)
            }
            _ => false,
        }
    }
}

impl fmt::Display for ConnectionEnd {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let how = match self.flag {
            EndFlag::Fin => "closed the connection (FIN)",
            EndFlag::Reset => "reset the connection (RST)",
        };
        // The peer at the address of a broker can be a load balancer.
        let who = if self.by == Side::Broker { "the broker side" } else { "the client" };
        match self.after {
            Some(after @ ..0) => write!(f, "{who} had {how} {} earlier", duration(after.saturating_neg())),
            Some(after) => write!(f, "{who} {how} after {}", duration(after)),
            None => write!(f, "{who} {how}"),
        }
    }
}

impl fmt::Display for CaptureNote {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            CaptureNote::File { note, .. } => note.fmt(f),
            CaptureNote::Layer(note) => note.fmt(f),
            CaptureNote::Tcp { connection, from, to, note, packet } => {
                write!(f, "packet {}: connection {connection}, {from} -> {to}: ", packet.number)?;
                match note {
                    TcpNote::Conflict { length, .. } => {
                        write!(f, "retransmission of {length} bytes has different data; using the first copy")
                    }
                    TcpNote::Late { length, .. } => {
                        write!(f, "ignored {length} bytes that arrived after their gap had been skipped")
                    }
                    TcpNote::AfterEnd { length } => {
                        write!(f, "ignored {length} bytes after the end of the connection")
                    }
                    TcpNote::BeforeStart { length } => {
                        write!(f, "ignored {length} bytes from before the start of the stream")
                    }
                    TcpNote::OutOfWindow { .. } => {
                        write!(f, "ignored a segment whose sequence number is out of the window")
                    }
                }
            }
            CaptureNote::Skipped { connection, from, to, length, reason, packet } => {
                let reason = match reason {
                    SkipReason::Midway => "the capture starts in the middle of a message",
                    SkipReason::Gap => "the beginning of a message is missing",
                    SkipReason::BadSize => "invalid message size or header",
                    SkipReason::Padding => "they are padding, zeros that belong to no frame",
                };
                write!(
                    f,
                    "packet {}: connection {connection}, {from} -> {to}: skipped {length} bytes: {reason}",
                    packet.number
                )
            }
            CaptureNote::Tls { connection, from, to, hello } => {
                write!(f, "connection {connection}, {from} -> {to}: ")?;
                match hello.is_client {
                    true => write!(f, "{hello}; not decrypted"),
                    false => write!(f, "the server selected {hello}"),
                }
            }
            CaptureNote::Decryption { connection, from, to, note } => {
                write!(f, "connection {connection}, {from} -> {to}: ")?;
                match &**note {
                    TlsNote::Established(parameters, None) => parameters.fmt(f),
                    TlsNote::Established(parameters, Some(reason)) => {
                        write!(f, "{parameters}; not decrypted: {reason}")
                    }
                    TlsNote::Unreadable(reason) => write!(f, "not decrypted: {reason}"),
                    TlsNote::Ended { bytes: [client, server], alerts, ended } => {
                        write!(f, "TLS with {client} bytes from the client and {server} from the broker")?;
                        for (side, alert) in ["client", "broker"].into_iter().zip(alerts) {
                            // Sent before every regular end.
                            if let Some(alert) = alert.filter(|alert| !alert.is_close()) {
                                write!(f, "; the {side} sent an alert ({alert})")?;
                            }
                        }
                        match ended {
                            Some(ended) => write!(f, "; {ended}"),
                            None => write!(f, "; still open at the end of the capture"),
                        }
                    }
                }
            }
            CaptureNote::KeyLog(note) => note.fmt(f),
            CaptureNote::Points(note) => note.fmt(f),
            CaptureNote::Foreign { connection, from, to, name, packet, .. } => {
                let protocol = name.map(|name| format!(" ({name})")).unwrap_or_default();
                write!(
                    f,
                    "packet {packet}: connection {connection}, {from} -> {to}: not Kafka{protocol}; ignoring the connection"
                )
            }
            CaptureNote::Unanswered { connection, request, api, is_out_of_order: true, .. } => write!(
                f,
                "connection {connection}: no response is paired with {api} request #{}: the file is out of time order",
                request.number
            ),
            CaptureNote::Unanswered { connection, request, api, may_be_missing: true, .. } => write!(
                f,
                "connection {connection}: the response to {api} request #{} was not captured: some data from the \
                 broker is missing",
                request.number
            ),
            CaptureNote::Unanswered { connection, request, api, reason, ended, .. } => {
                let request = request.number;
                write!(f, "connection {connection}: {api} request #{request} has no response")?;
                match (ended, reason) {
                    (Some(ended), _) => write!(f, ": {ended}"),
                    (None, CloseReason::EndOfCapture) => write!(f, " before the end of the capture"),
                    _ => Ok(()),
                }
            }
            CaptureNote::ForeignResponse { connection, from, to, response, packet } => {
                write!(f, "packet {packet}: connection {connection}, {from} -> {to}: {response}")
            }
            CaptureNote::HelloUnanswered { connection, from, to, ended } => {
                write!(f, "connection {connection}, {from} -> {to}: TLS ClientHello has no response")?;
                if let Some(ended) = ended {
                    write!(f, ": {ended}")?;
                }
                write!(f, "; the port may expect Kafka without TLS")
            }
            CaptureNote::Dropped(dropped) => dropped.fmt(f),
            CaptureNote::Connection { connection, from, to, note } => {
                write!(f, "connection {connection}, {from} -> {to}: ")?;
                match &**note {
                    ConnectionNote::Failed(ConnectFailure::Refused) => {
                        f.write_str("refused (RST in reply to SYN)")
                    }
                    ConnectionNote::Failed(ConnectFailure::Unanswered) => {
                        f.write_str("the connection attempt (SYN) is unanswered")
                    }
                    ConnectionNote::HandshakeFailed(failure) => failure.fmt(f),
                    ConnectionNote::TunnelRefused(tunnel) => tunnel.fmt(f),
                    ConnectionNote::Preamble(preamble) => preamble.fmt(f),
                    ConnectionNote::Violation(Violation { rule, text, .. }) => {
                        write!(f, "{text} [{}]", rule.id())
                    }
                }
            }
            CaptureNote::SnapLength { packet, length } => write!(
                f,
                "packet {packet}: the capture has a snap length of {length} bytes, so longer packets are truncated; \
                 `tcpdump -s 0` captures all bytes"
            ),
            CaptureNote::Translated { connections, shown: [from, to], copy: [other_from, other_to] } => {
                match connections {
                    1 => f.write_str("1 connection was")?,
                    _ => write!(f, "{connections} connections were")?,
                }
                write!(
                    f,
                    " captured twice, before and after NAT, and counted once: {other_from} -> {other_to} is \
                     shown as {from} -> {to}"
                )
            }
            CaptureNote::ForeignConnections { connections, messages, is_limited } => {
                let plural = if *connections == 1 { "" } else { "s" };
                write!(f, "{connections} connection{plural} without Kafka messages")?;
                if *is_limited {
                    write!(f, " (the search for malformed requests in them reached its limit)")?;
                }
                if *messages == 0 || *is_limited {
                    write!(f, "; use --port N to treat connections to port N as Kafka")?;
                }
                Ok(())
            }
        }
    }
}

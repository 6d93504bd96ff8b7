//! What a session knows about a connection: whether it is Kafka, which side is the client, and what it waits for.
//!
//! | Module | State |
//! |---|---|
//! | `flows` | the two directions, each with its framer |
//! | `proxy`, `encryption` | what can precede the first message: the preamble of a proxy, a TLS handshake |
//! | `pairing` | the reasons to doubt that each response has its request |
//! | `request_infos` | what is kept about requests for their responses |
//! | `deferred` | responses that wait for their requests |
//! | `closing` | how the connection ended |

mod closing;
mod deferred;
mod encryption;
mod flows;
mod pairing;
mod proxy;
mod record_packets;
mod request_infos;

pub use closing::FinOrRst;
pub(crate) use deferred::{MAX_RESPONSE_WAIT, RESPONSE_WAIT, ReleaseCondition};
pub(crate) use encryption::ClientHello;

use std::borrow::Cow;
use std::ops::Range;
use std::sync::Arc;

use self::deferred::DeferredResponses;
use self::encryption::Encryption;
use self::flows::{Flows, JudgeAllowance};
use self::pairing::PairingDoubts;
use self::proxy::ProxyPreamble;
use self::request_infos::{MAX_SHARED_SUMMARY, RequestInfos};
use super::missing::Lacks;
use super::recognition::{Backlog, Recognition};
use super::rules::offers::Offer;
pub use super::side::Side;
use super::tcp::{Flow, Opening, PacketRef, StreamPosition};
use super::{CaptureNote, ConnectFailure, ConnectionNote, Endpoint, Exchange, ForeignResponse, RequestInfo};
use crate::input::conversation::split::Splitter;
use crate::protocol::decode::Placement;
use crate::protocol::decode::frame::other_format;

/// How much of a frame the capture has, and in which packets.
#[derive(Clone)]
pub struct FrameExtent {
    /// The size on the wire, in bytes.
    pub size: u64,
    pub placement: Placement,
    /// The number of bytes that were not captured.
    pub missing: u64,
    /// The number of bytes that were captured but not kept.
    pub not_kept: u64,
    /// Whether the stream ended within the frame, and no other bytes are missing.
    pub is_cut: bool,
    pub first: PacketRef,
    pub last: PacketRef,
    /// The numbers of the other packets with its bytes.
    pub other_packets: Box<[Range<u64>]>,
}

/// A TCP connection as a session sees it, above the reassembly of its streams.
// With thousands of connections, one is seldom in the processor's cache. So the fields that each message needs are
// first, and `repr(C)` keeps them there.
#[repr(C)]
pub struct SessionConnection {
    /// The number of the connection, from 1.
    pub number: u64,
    pub flows: Flows,

    /// The buffered data, until it is known whether the connection is Kafka and which side is the client.
    pub recognition: Option<Box<Recognition>>,
    /// The direction of requests, if known.
    client: Option<Flow>,
    /// The direction that stands for it until then. At first, it is that of the first segment.
    pub presumed_client: Flow,
    /// Whether the user declared the port to be Kafka's.
    pub is_forced: bool,
    /// Whether a frame has been found.
    pub has_frames: bool,
    /// Whether its data is not Kafka, or cannot be decrypted.
    is_foreign: bool,

    pub doubts: PairingDoubts,
    /// The pending requests.
    pub exchange: Exchange<RequestInfo>,
    pub request_infos: RequestInfos,
    /// The client id of the first request. Clients do not change it.
    pub client_id: Option<Arc<str>>,
    /// The versions that the broker offered.
    pub offer: Option<Offer>,
    pub judging: JudgeAllowance,
    pub(crate) splitter: Splitter,
    /// The result of [`SessionConnection::memory`] when it was last added to the session's total.
    pub counted_memory: usize,

    pub opening: Opening,
    pub deferred: DeferredResponses,
    /// Data that was buffered for recognition and has not been processed yet.
    pub backlog: Backlog,
    pub proxy: ProxyPreamble,
    pub encryption: Encryption,

    /// The number of bytes that were sent but not captured, in both directions.
    pub missing: u64,
    /// The reasons why messages can be missing, as far as they do not depend on how it ends.
    pub lacks: Lacks,
    /// What its first bytes look like, if that is not Kafka.
    pub other_format: Option<&'static str>,
    pub end: Option<FinOrRst>,
    /// Why it was never established.
    pub failure: Option<ConnectFailure>,
}

/// The memory for a connection without its contents: itself, its allocation and its entry in the table.
const EMPTY_CONNECTION: usize = size_of::<SessionConnection>() + MAX_SHARED_SUMMARY + 48;

impl SessionConnection {
    /// A connection without data. `is_broker` returns whether an endpoint was a broker in another connection.
    pub fn new(number: u64, opening: Opening, is_broker: impl Fn(&Endpoint) -> bool) -> SessionConnection {
        SessionConnection {
            number,
            flows: Flows::default(),
            recognition: Some(Box::new(Recognition::new(&opening, is_broker))),
            client: None,
            presumed_client: Flow::Forward,
            is_forced: false,
            has_frames: false,
            is_foreign: false,
            doubts: PairingDoubts::default(),
            exchange: Exchange::default(),
            splitter: Splitter::default(),
            request_infos: RequestInfos::default(),
            client_id: None,
            offer: None,
            judging: JudgeAllowance::default(),
            counted_memory: 0,
            opening,
            deferred: DeferredResponses::default(),
            backlog: Backlog::default(),
            proxy: ProxyPreamble::default(),
            encryption: Encryption::default(),
            missing: 0,
            lacks: Lacks::default(),
            other_format: None,
            end: None,
            failure: None,
        }
    }

    /// Whether it is known that the connection is Kafka or that it is not.
    pub fn is_recognized(&self) -> bool {
        self.recognition.is_none()
    }

    /// Recognizes the connection as Kafka. `client` is the direction of requests.
    pub fn set_client(&mut self, client: Flow) {
        self.client = Some(client);
        self.recognition = None;
    }

    /// Recognizes the connection as another protocol.
    pub fn set_foreign(&mut self) {
        self.is_foreign = true;
        self.recognition = None;
        self.backlog = Backlog::default();
        for flow in Flow::BOTH {
            self.flows[flow].stop_framing();
        }
    }

    pub fn is_foreign(&self) -> bool {
        self.is_foreign
    }

    /// Takes the client of a TLS handshake for the client, unless that is known.
    pub fn assume_client(&mut self, client: Flow) {
        self.client.get_or_insert(client);
    }

    /// The direction of requests, known or presumed.
    #[inline]
    pub fn client_flow(&self) -> Flow {
        self.client.unwrap_or(self.presumed_client)
    }

    /// The direction of responses.
    #[inline]
    pub fn broker_flow(&self) -> Flow {
        !self.client_flow()
    }

    /// The side that sends in a direction.
    #[inline]
    pub fn side(&self, flow: Flow) -> Side {
        if flow == self.client_flow() { Side::Client } else { Side::Broker }
    }

    /// The sender and the receiver of a direction.
    pub fn endpoints(&self, flow: Flow) -> (Endpoint, Endpoint) {
        let Opening { from, to, .. } = self.opening;
        match flow {
            Flow::Forward => (from, to),
            Flow::Backward => (to, from),
        }
    }

    /// The endpoint of the broker.
    pub fn broker(&self) -> Endpoint {
        self.endpoints(self.client_flow()).1
    }

    /// Creates a note about the connection.
    pub fn note(&self, note: ConnectionNote) -> CaptureNote {
        let (from, to) = self.endpoints(self.client_flow());
        CaptureNote::Connection { connection: self.number, from, to, note: Box::new(note) }
    }

    /// The note about the preamble of a proxy, if it had one.
    pub fn preamble_note(&self) -> Option<CaptureNote> {
        Some(self.note(ConnectionNote::Preamble(self.proxy.preamble()?.clone())))
    }

    /// Returns the next bytes of a stream without those of a preamble, and follows a TLS handshake in them.
    pub fn read_beginning<'b>(&mut self, position: StreamPosition, bytes: &'b [u8]) -> Cow<'b, [u8]> {
        let is_new = !self.flows.any_has_data();
        if is_new && position.offset == 0 && position.flow == Flow::Forward {
            self.proxy.detect(bytes);
        }
        let bytes = self.proxy.strip(position.flow, bytes);
        if is_new {
            self.other_format = other_format(&bytes);
        }
        if is_new && self.encryption.detect_handshake(position.flow, &bytes) {
            self.client.get_or_insert(position.flow);
        }
        self.encryption.follow_handshake(position.flow, &bytes);
        bytes
    }

    /// Stops reading a preamble or a handshake, since bytes are missing.
    pub fn lose_beginning(&mut self) {
        self.proxy.stop();
        self.encryption.stop_handshake();
    }

    /// If the first data of the broker is known to be of another protocol, returns which one and stops framing it.
    pub fn foreign_response(&mut self, flow: Flow, bytes: &[u8]) -> Option<ForeignResponse> {
        let is_first_answer =
            self.side(flow) == Side::Broker && self.has_frames && !self.flows[flow].has_data;
        if !is_first_answer {
            return None;
        }
        let response = ForeignResponse::read(bytes)?;
        self.flows[flow].stop_framing();
        Some(response)
    }

    /// Whether further data is needed.
    pub fn wants_data(&self) -> bool {
        // The ServerHello has the TLS version that is used.
        let awaits_hello = self.encryption.has_hello && !self.flows.both_have_data();
        !self.is_foreign || awaits_hello || self.encryption.has_partial_hello()
    }

    /// Whether the connection is plain Kafka, both sides have sent data, and nothing is buffered apart from frames.
    #[inline]
    pub fn is_undisturbed(&self) -> bool {
        self.has_frames
            && self.flows.both_have_data()
            && self.is_recognized()
            && !self.is_foreign
            && !self.encryption.is_used
            && self.deferred.is_empty()
            && !self.backlog.has_next()
    }

    /// The memory that the connection takes, in bytes.
    #[inline]
    pub fn memory(&self) -> usize {
        EMPTY_CONNECTION
            + self.flows.memory()
            + self.client_id.as_deref().map_or(0, str::len)
            + self.request_infos.shared_memory()
            + self.request_memory()
            + self.recognition.as_ref().map_or(0, |recognition| recognition.memory())
            + self.backlog.memory()
            + self.deferred.memory()
            + self.proxy.memory()
            + self.encryption.memory()
    }

    /// The part of the memory that is for the pending requests, in bytes.
    #[inline]
    pub fn request_memory(&self) -> usize {
        self.exchange.memory() + self.request_infos.memory()
    }
}

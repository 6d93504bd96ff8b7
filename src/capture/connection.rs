//! The state of a connection: whether it is Kafka, which side is the client, and the pending requests.

mod beginning;
mod suspended;

pub(crate) use suspended::SuspendedConnection;

use std::cell::Cell;
use std::collections::VecDeque;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::framing::{FrameLimits, Framer};
use super::handshake::Handshake;
use super::preamble::PreambleReader;
use super::recognition::{Backlog, Recognition};
use super::rules::offers::Offer;
use super::tcp::{Beginning, EndFlag, Flow, Opening, PacketRef};
use super::tls::TlsConnection;
use super::{
    CaptureNote, ClosedConnection, ConnectFailure, ConnectionEnd, ConnectionNote, Endpoint, Exchange,
    Preamble, RequestInfo, Summary, Time,
};
use crate::input::conversation::response_id;
use crate::input::made_up::TlsMark;
use crate::protocol::decode::Frame;
use crate::protocol::decode::frame::{MIN_REQUEST_SIZE, MIN_RESPONSE_SIZE};

/// A side of a connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Side {
    /// It sends requests.
    Client,
    /// It sends responses.
    Broker,
}

impl Side {
    /// The name of the side, for messages.
    pub fn word(self) -> &'static str {
        match self {
            Side::Client => "client",
            Side::Broker => "broker",
        }
    }
}

/// The first FIN or RST of a connection.
#[derive(Clone, Copy)]
pub struct FinOrRst {
    pub flow: Flow,
    pub flag: EndFlag,
    pub packet: PacketRef,
}

/// A frame, possibly with missing bytes.
pub struct FrameData<'p> {
    /// The bytes up to the first gap.
    pub bytes: &'p [u8],
    /// The size on the wire, in bytes.
    pub size: u64,
    /// The number of bytes that were not captured.
    pub missing: u64,
    /// The number of bytes that were captured but not kept.
    pub not_kept: u64,
    /// Whether the stream ended within the frame, and no other bytes are missing.
    pub is_cut: bool,
    pub first: PacketRef,
    pub last: PacketRef,
}

/// A response that waits for its request. The fields are those of [`FrameData`].
pub struct DeferredResponse {
    pub bytes: Vec<u8>,
    pub size: u64,
    pub missing: u64,
    pub not_kept: u64,
    pub is_cut: bool,
    pub first: PacketRef,
    pub last: PacketRef,
    /// The number of the packet that was current when it was deferred.
    since: u64,
}

/// The summary to keep of a request.
#[derive(Clone, Copy)]
pub enum KeptSummary<'s> {
    None,
    /// The same as that of the last short one of the connection.
    Last,
    Own(&'s Summary),
}

/// Which deferred responses are released although their requests have not arrived.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum ReleaseCondition {
    /// Those deferred at this packet or earlier.
    DeferredUntil(u64),
    /// Those with lower correlation ids.
    IdsBelow(i32),
    All,
}

/// The number of packets that a response waits for its request. Captures can have the packets of both
/// directions slightly out of order.
pub const RESPONSE_WAIT: u64 = 16;
/// The same if data of the client is missing that can still arrive. After that, the response is shown as one
/// without a request.
pub const MAX_RESPONSE_WAIT: u64 = 1024;

/// The state of a connection.
// What is needed for each message is first, so that it takes few lines of the processor's cache.
#[repr(C)]
pub struct Connection {
    /// The number of the connection, from 1.
    pub number: u64,
    framers: [Option<Box<Framer>>; 2],
    /// The buffered data, until it is known whether the connection is Kafka and which side is the client.
    pub recognition: Option<Box<Recognition>>,
    /// The direction of requests, if known.
    client: Option<Flow>,
    /// Whether the user declared the port to be Kafka's.
    pub is_forced: bool,
    /// Whether a frame has been found.
    pub has_frames: bool,
    is_foreign: bool,
    has_hello: bool,
    /// Whether the data is encrypted by TLS. `tls` is empty while its data is processed.
    pub is_encrypted: bool,
    /// Whether a direction has had data.
    pub has_data: [bool; 2],
    /// Whether a direction has had gaps.
    pub has_gap: [bool; 2],
    /// Whether segments of a direction were captured, with or without data.
    has_begun: [bool; 2],
    /// Whether data of the broker after its last response is missing in the capture.
    pub lacks_response: bool,
    /// Whether requests that precede the broker's current data can still arrive.
    pub has_late_requests: bool,
    /// Whether bytes between two messages were skipped, or a request had no usable header.
    pub is_garbled: bool,
    /// Whether pending requests were given up, since there were too many.
    pub has_given_up: bool,
    /// Whether a gap was skipped at a limit while the other direction had not been captured.
    pub has_skipped_early: bool,
    /// The versions that the broker offered.
    pub offer: Option<Offer>,
    /// The pending requests.
    pub exchange: Exchange<RequestInfo>,
    /// The memory for the data kept about pending requests, in bytes.
    info_memory: usize,
    /// The client id of the last request, shared with the next one if it is the same.
    last_client_id: Option<Arc<str>>,
    /// The last short summary of a request, shared with the next one if it is the same.
    last_summary: Option<Arc<Summary>>,
    /// The result of [`Connection::memory`] when it was last added to the total.
    pub counted: usize,
    /// The number of bytes passed to the framers.
    pub received: usize,
    /// The client id of the first request. Clients do not change it.
    pub client_id: Option<Arc<str>>,
    opening: Opening,
    /// Responses that wait for their requests, in order.
    deferred: VecDeque<DeferredResponse>,
    /// Data that was buffered and has not been processed yet.
    pub backlog: Backlog,
    pub end: Option<FinOrRst>,
    /// The number of bytes that were sent but not captured, in both directions.
    pub missing: u64,
    /// For each direction, the packet since which it waits for missing data, or 0.
    pub waits_since: [u64; 2],
    /// For each direction, the packet at which its last gap was skipped, or 0.
    pub skipped_at: [u64; 2],
    /// Whether its ClientHello has a server name, if that is known.
    pub has_server_name: Option<bool>,
    deferred_bytes: usize,
    /// The state of TLS, if it is decrypted.
    pub tls: Option<Box<TlsConnection>>,
    /// The first bytes of TLS streams. If there are any, the connection is encrypted.
    hellos: [Vec<u8>; 2],
    /// The direction and the packet of the ClientHello.
    pub hello: Option<(Flow, PacketRef)>,
    /// The number of bytes decoded to verify possible messages.
    judged: Cell<usize>,
    /// Why it was never established.
    pub failure: Option<ConnectFailure>,
    preamble_reader: Option<Box<PreambleReader>>,
    preamble: Option<Box<Preamble>>,
    /// The TLS handshake, until it has succeeded.
    handshake: Option<Box<Handshake>>,
    /// The end of the validity of the broker's certificate.
    pub certificate_expiry: Option<Time>,
}

/// The fixed cost of decoding, in bytes.
const JUDGE_COST: usize = 64;
/// The average number of times that each byte can be decoded, and the initial budget in bytes.
const JUDGE_FACTOR: usize = 8;
const MIN_JUDGE_BUDGET: usize = 64 << 10;

/// The memory for a connection without its contents: itself, its allocation and its entry in the table.
const CONNECTION: usize = size_of::<Connection>() + MAX_SHARED_SUMMARY + 48;
/// The maximum size of a summary that is kept without a pending request, in bytes.
const MAX_SHARED_SUMMARY: usize = 400;

impl Connection {
    pub fn new(number: u64, opening: Opening, is_broker: impl Fn(&Endpoint) -> bool) -> Connection {
        Connection {
            number,
            opening,
            client: None,
            is_forced: false,
            has_frames: false,
            client_id: None,
            last_client_id: None,
            last_summary: None,
            is_foreign: false,
            has_hello: false,
            exchange: Exchange::default(),
            framers: [None, None],
            recognition: Some(Box::new(Recognition::new(&opening, is_broker))),
            backlog: Backlog::default(),
            deferred: VecDeque::new(),
            deferred_bytes: 0,
            tls: None,
            is_encrypted: false,
            hellos: [Vec::new(), Vec::new()],
            has_data: [false; 2],
            has_gap: [false; 2],
            has_begun: [false; 2],
            lacks_response: false,
            missing: 0,
            waits_since: [0; 2],
            skipped_at: [0; 2],
            has_server_name: None,
            has_late_requests: false,
            end: None,
            hello: None,
            received: 0,
            judged: Cell::new(0),
            info_memory: 0,
            counted: 0,
            is_garbled: false,
            has_given_up: false,
            has_skipped_early: false,
            offer: None,
            failure: None,
            preamble_reader: None,
            preamble: None,
            handshake: None,
            certificate_expiry: None,
        }
    }

    /// Whether `length` more bytes may be decoded to verify a possible message. If long messages seem to
    /// begin at many positions, the time would otherwise grow with the square of their length.
    pub fn may_judge(&self, length: usize) -> bool {
        let judged = self.judged.get() + length + JUDGE_COST;
        let may = judged <= MIN_JUDGE_BUDGET + JUDGE_FACTOR * self.received;
        if may {
            self.judged.set(judged);
        }
        may
    }

    /// The memory that the connection takes, in bytes.
    #[inline]
    pub fn memory(&self) -> usize {
        let framers = self.framers.iter().flatten().map(|framer| size_of::<Framer>() + framer.held());
        let ids = [&self.client_id, &self.last_client_id].into_iter().flatten().map(|id| id.len());
        CONNECTION
            + framers.sum::<usize>()
            + ids.sum::<usize>()
            + self.beginning_memory()
            + self.recognition.as_ref().map_or(0, |recognition| recognition.memory())
            + self.backlog.memory()
            + self.deferred_bytes
            + self.deferred.capacity() * size_of::<DeferredResponse>()
            + self.request_memory()
            + self.tls.as_ref().map_or(0, |tls| tls.memory())
    }

    /// Whether the last short summary of a request has this group and nothing else.
    #[inline]
    pub fn is_last_group(&self, group: &[u8]) -> bool {
        let last = self.last_summary.as_ref().and_then(|last| last.only_group());
        last.is_some_and(|last| last.as_bytes() == group)
    }

    /// Returns the data to keep about a request.
    pub fn remember_request(
        &mut self,
        client_id: Option<&str>,
        summary: KeptSummary<'_>,
        partitions: Box<[u8]>,
    ) -> RequestInfo {
        let is_same = self.last_client_id.as_deref() == client_id;
        if !is_same {
            self.last_client_id = client_id.map(Into::into);
        }
        let own = if is_same { 0 } else { client_id.map_or(0, str::len) };
        let summary = match (summary, &self.last_summary) {
            (KeptSummary::None, _) => None,
            (KeptSummary::Last, last) => last.clone(),
            (KeptSummary::Own(summary), Some(last)) if **last == *summary => Some(last.clone()),
            (KeptSummary::Own(summary), _) => {
                let summary = Arc::new(summary.clone());
                self.last_summary =
                    Some(summary.clone()).filter(|summary| summary.memory() <= MAX_SHARED_SUMMARY);
                Some(summary)
            }
        };
        let memory = own + partitions.len() + summary.as_ref().map_or(0, |summary| summary.memory());
        self.info_memory += memory;
        RequestInfo { client_id: self.last_client_id.clone(), summary, partitions, memory }
    }

    /// Accounts for a request that is no longer pending.
    pub fn forget(&mut self, info: &RequestInfo) {
        self.info_memory -= info.memory;
    }

    /// Drops the client ids and summaries of pending requests. Their responses can still be decoded. Returns
    /// the number of requests.
    pub fn forget_infos(&mut self) -> u64 {
        // That of a few usual requests is not worth the loss.
        if self.info_memory <= MAX_SHARED_SUMMARY {
            return 0;
        }
        self.info_memory = 0;
        self.last_client_id = None;
        let infos = self.exchange.infos().map(std::mem::take);
        infos.filter(|info| *info != RequestInfo::default()).count() as u64
    }

    /// Sets the direction of requests, once it is known.
    pub fn set_client(&mut self, client: Flow, is_forced: bool) {
        (self.client, self.is_forced) = (Some(client), is_forced);
        self.recognition = None;
    }

    /// How the connection was opened.
    pub fn opening(&self) -> &Opening {
        &self.opening
    }

    /// Adds what a later packet says about TLS.
    pub fn mark(&mut self, mark: TlsMark) {
        self.opening.tls_mark = Some(mark);
    }

    /// Whether it is known that the connection is Kafka or that it is not.
    pub fn is_recognized(&self) -> bool {
        self.recognition.is_none()
    }

    /// Whether all data that the client sent was captured.
    pub fn has_all_requests(&self) -> bool {
        self.opening.client_is_known
            && self.has_frames
            && self.has_data[Flow::Forward.index()]
            && !self.has_gap[Flow::Forward.index()]
            && !self.has_late_requests
            && !self.has_given_up
    }

    /// Whether messages can be missing, so that a response can seem to answer another request than it does.
    pub fn may_be_mispaired(&self) -> bool {
        self.has_gap.contains(&true) || self.is_garbled || self.has_late_requests
    }

    /// Creates a note about the connection.
    pub fn note(&self, note: ConnectionNote) -> CaptureNote {
        let (from, to) = self.endpoints(self.client.unwrap_or(Flow::Forward));
        CaptureNote::Connection { connection: self.number, from, to, note: Box::new(note) }
    }

    /// Returns the side that ended the connection, with the time since `since`.
    pub fn ended(&self, since: Option<Time>) -> Option<ConnectionEnd> {
        let FinOrRst { flow, flag, packet } = self.end?;
        let after = packet.time.zip(since).and_then(|(end, since)| end.0.checked_sub(since.0));
        Some(ConnectionEnd { by: self.side(flow), flag, after })
    }

    /// Whether the broker can have sent a response that is not in the capture. `broker` is its direction.
    pub fn may_lack_response(&self, broker: Flow) -> bool {
        let is_one_sided = !self.has_begun(broker) && self.end.is_none_or(|end| end.flow != broker);
        self.lacks_response || is_one_sided
    }

    /// Describes the connection at its end. `broker` is the direction of responses.
    pub fn closed(&self, broker: Flow, is_broker_expected: bool) -> ClosedConnection {
        let proxied = self.proxy_header();
        let has_data = |flow: Flow| {
            self.has_data[flow.index()] || self.tls.as_ref().is_some_and(|tls| tls.received(flow) > 0)
        };
        let ((client, server), first) = (self.endpoints(broker.other()), self.opening.packet);
        ClosedConnection {
            number: self.number,
            client,
            broker: server,
            first,
            has_handshake: self.opening.client_is_known,
            has_data: [
                has_data(broker.other()) || proxied.is_some(),
                has_data(broker) || self.has_gap[broker.index()],
            ],
            is_kafka: self.has_frames,
            is_encrypted: self.is_encrypted && !self.tls.as_ref().is_some_and(|tls| tls.has_data()),
            end: self.ended(first.time),
            missing: self.missing,
            may_lack_response: self.may_lack_response(broker),
            failure: self.failure,
            is_kafka_port: is_broker_expected || self.is_forced || self.has_frames,
            has_proxy_header: proxied.is_some(),
            proxied_client: proxied.flatten(),
            failed_handshake: self
                .handshake
                .as_ref()
                .and_then(|own| own.failure(self.tls.as_deref(), self.end.is_some())),
            certificate_expiry: self.certificate_expiry,
            has_server_name: self.has_server_name,
            proxy_refusal: self.proxy_refusal(),
        }
    }

    /// The endpoint of the broker.
    pub fn broker(&self) -> Endpoint {
        self.endpoints(self.client.unwrap_or(Flow::Forward)).1
    }

    /// The side that sends in a direction.
    pub fn side(&self, flow: Flow) -> Side {
        if self.client.unwrap_or(Flow::Forward) == flow { Side::Client } else { Side::Broker }
    }

    /// The sender and the receiver of a direction.
    pub fn endpoints(&self, flow: Flow) -> (Endpoint, Endpoint) {
        let Opening { from, to, .. } = self.opening;
        match flow {
            Flow::Forward => (from, to),
            Flow::Backward => (to, from),
        }
    }

    /// Prepares for the data of a direction.
    pub fn begin(&mut self, flow: Flow, beginning: Beginning, limits: FrameLimits) {
        if let Some(recognition) = self.recognition.as_mut().filter(|_| beginning == Beginning::Handshake) {
            recognition.align(flow);
        }
        self.has_begun[flow.index()] = true;
        self.framers[flow.index()] = Some(Box::new(Framer::new(limits, beginning)));
    }

    /// Records that the next data of a direction begins with a message.
    pub fn align(&mut self, flow: Flow) {
        if let Some(recognition) = &mut self.recognition {
            recognition.align(flow);
        }
    }

    /// Whether [`Connection::begin`] has been called for a direction.
    pub fn has_begun(&self, flow: Flow) -> bool {
        self.has_begun[flow.index()]
    }

    /// Whether a direction without data so far can begin within a message.
    pub fn is_midway(&self, flow: Flow) -> bool {
        self.framers[flow.index()]
            .as_ref()
            .is_some_and(|framer| framer.position() == 0 && framer.is_searching())
    }

    pub fn take_framer(&mut self, flow: Flow) -> Option<Box<Framer>> {
        self.framers[flow.index()].take().filter(|_| !self.is_foreign)
    }

    /// Whether the direction searches for its next frame.
    pub fn is_searching(&self, flow: Flow) -> bool {
        self.framers[flow.index()].as_ref().is_some_and(|framer| framer.is_searching())
    }

    /// Whether it is uncertain where the next frame of a direction begins.
    pub fn is_unsure(&self, flow: Flow) -> bool {
        self.framers[flow.index()].as_ref().is_some_and(|framer| framer.is_unsure())
    }

    /// Whether the next `length` bytes of a direction all belong to a message that can be paired without them.
    pub fn is_within_body(&self, flow: Flow, length: u64) -> bool {
        let header = 4 + if self.side(flow) == Side::Client { MIN_REQUEST_SIZE } else { MIN_RESPONSE_SIZE };
        self.framers[flow.index()]
            .as_ref()
            .is_some_and(|framer| framer.is_within_frame(header as usize, length))
    }

    /// Prepares for data. `is_ahead` says whether its sender had received data that was missing at the time.
    pub fn before_data(&mut self, flow: Flow, is_ahead: bool, packet: PacketRef) {
        let is_broker = self.side(flow) == Side::Broker;
        self.has_late_requests =
            is_broker && is_ahead && packet.number > self.skipped_at[flow.other().index()];
        // The first response in the capture need not be the first since it began.
        self.lacks_response |= is_broker && self.is_midway(flow);
    }

    /// Whether the framer of a direction [takes](Framer::take_whole) the data.
    #[inline]
    pub fn framer_takes_whole(&mut self, flow: Flow, bytes: &[u8]) -> bool {
        self.framers[flow.index()].as_mut().is_some_and(|framer| framer.take_whole(bytes))
    }

    /// Whether the connection is known to be Kafka, both sides have sent data, and nothing is buffered apart from
    /// frames.
    #[inline]
    pub fn is_undisturbed(&self) -> bool {
        self.has_frames
            && self.has_data == [true; 2]
            && self.recognition.is_none()
            && !self.is_foreign
            && !self.is_encrypted
            && self.deferred.is_empty()
            && !self.backlog.has_next()
    }

    /// The memory for the pending requests, in bytes.
    #[inline]
    pub fn request_memory(&self) -> usize {
        self.exchange.memory() + self.info_memory
    }

    pub fn put_framer(&mut self, flow: Flow, framer: Box<Framer>) {
        self.framers[flow.index()] = Some(framer).filter(|_| !self.is_foreign);
    }

    pub fn is_foreign(&self) -> bool {
        self.is_foreign
    }

    /// Whether a TLS hello was found.
    pub fn has_hello(&self) -> bool {
        self.has_hello
    }

    /// Marks the connection as another protocol.
    pub fn set_foreign(&mut self) {
        self.is_foreign = true;
        self.recognition = None;
        self.backlog = Backlog::default();
        self.framers = [None, None];
    }

    /// Whether a response must wait for its request or for earlier responses.
    pub fn must_wait(&self, frame: Frame<'_>) -> bool {
        !self.deferred.is_empty() || !self.is_expected(frame)
    }

    fn is_expected(&self, frame: Frame<'_>) -> bool {
        self.exchange.has_unanswered_token() || response_id(frame).is_some_and(|id| self.exchange.expects(id))
    }

    /// Whether requests that precede the broker's current data can still arrive.
    pub fn may_have_late_requests(&self, client: Flow) -> bool {
        self.has_late_requests
            || self.framers[client.index()].as_ref().is_some_and(|framer| framer.is_holding())
    }

    /// The bytes of a direction that are buffered during a search for the next frame.
    pub fn searched(&self, flow: Flow) -> &[u8] {
        self.framers[flow.index()].as_ref().map_or(&[], |framer| framer.searched())
    }

    /// Stores a response until its request arrives. `since` is the number of the current packet.
    pub fn defer(&mut self, data: &FrameData<'_>, since: u64) {
        let FrameData { bytes, size, missing, not_kept, is_cut, first, last } = *data;
        self.deferred_bytes += bytes.len();
        let bytes = bytes.to_vec();
        self.deferred.push_back(DeferredResponse {
            bytes,
            size,
            missing,
            not_kept,
            is_cut,
            first,
            last,
            since,
        });
    }

    /// Whether responses wait for their requests.
    pub fn has_deferred(&self) -> bool {
        !self.deferred.is_empty()
    }

    /// Removes the next response whose request has arrived, or that meets the condition.
    pub fn next_deferred(&mut self, condition: ReleaseCondition) -> Option<DeferredResponse> {
        let next = self.deferred.front()?;
        let frame = Frame { bytes: &next.bytes, sized: true };
        let is_due = match condition {
            ReleaseCondition::DeferredUntil(packet) => next.since <= packet,
            ReleaseCondition::IdsBelow(id) => response_id(frame).is_some_and(|own| id.wrapping_sub(own) > 0),
            ReleaseCondition::All => true,
        };
        let is_due = is_due || self.is_expected(frame);
        if !is_due {
            return None;
        }
        self.deferred_bytes -= next.bytes.len();
        self.deferred.pop_front()
    }
}

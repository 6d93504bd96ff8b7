//! Recognition: detects whether a connection is Kafka, and which side is the client.
//!
//! Other protocols have frames with a size field, too, and a capture can begin within a connection, with a
//! response as well as with a request. So data is buffered until there is enough evidence: the frames of each
//! side are evaluated as requests and as responses, and the evidence is added up. Ports matter only if the
//! data is inconclusive. Before data is given up, `first_request` looks for a mistake in it.
//!
//! Without a handshake or a likely broker's port, nothing but the data speaks for Kafka, and most such connections
//! are of other protocols. An id and some small numbers are a valid response of some API, so there it is the requests
//! that decide.

mod backlog;
mod first_request;
mod half_connection;
mod weight;

pub(crate) use backlog::{Backlog, ReleasedSegment};
pub(crate) use first_request::FirstRequests;
use first_request::{may_answer, may_name_api};
use half_connection::{HalfConnection, MAX_FRAME_SIZE};
use weight::BIT;

use super::Endpoint;
use super::framing::{Plausibility, are_frames, boundary};
use super::tcp::{Flow, Opening, PacketRef, StreamPosition};
use crate::inspect::matching::repair::Repairer;
use crate::inspect::matching::{Candidate, Grade, request};
use crate::protocol::api_keys::PRODUCE;
use crate::protocol::codec::frame::client_id;
use crate::protocol::decode::frame::{MIN_REQUEST_SIZE, other_format};
use crate::protocol::decode::{Decoder, Frame};
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::Direction;

/// The result of recognition.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// Not enough evidence.
    Undecided,
    /// Kafka, with requests in this direction.
    Kafka(Flow),
    /// Another protocol.
    Foreign,
}

/// The reason to decide before all data has arrived.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Urgency {
    /// No data has arrived for a while.
    Idle,
    /// Messages of other connections are waiting.
    Blocking,
}

/// The evidence required for Kafka while more data can arrive.
const CERTAIN: i32 = 40 * BIT;
/// The same if no data has arrived for a while.
const LIKELY_WHEN_IDLE: i32 = 24 * BIT;
/// The same if no more data can arrive or be waited for.
const LIKELY: i32 = 16 * BIT;
/// The further evidence required without a handshake, a likely broker's port and a client id. It is more than a single
/// frame of another protocol gets by chance.
const WITHOUT_SUPPORT: i32 = 64 * BIT;
/// The minimum difference in evidence between the two sides being the client.
const MIN_MARGIN: i32 = 8 * BIT;
/// The number of bytes after which a decision is made with what there is. If they show nothing, they are skipped, and
/// a note says so once the connection turns out to be Kafka.
const MAX_HELD: usize = 128 << 10;

/// The position of a buffered segment.
struct Held {
    flow: Flow,
    length: usize,
    packet: PacketRef,
    is_ahead: bool,
}

/// The data of a connection that is buffered during recognition.
pub struct Recognition {
    /// The direction of the client, if the handshake was captured.
    client: Option<Flow>,
    /// The evidence of the endpoints for requests in each direction.
    prior: [i32; 2],
    halves: [HalfConnection; 2],
    held: Vec<Held>,
    /// Whether the capture has only one packet. Somebody has picked it, so it is judged like the bytes of a file.
    pub is_picked: bool,
    /// Whether each direction has had data, including discarded data.
    has_sent: [bool; 2],
    /// Whether the buffered data of a side has weighed as requests.
    has_requests: bool,
    /// Whether buffered frames have not been weighed as responses.
    lacks_response_weights: bool,
    /// Whether the first bytes of the connection have been discarded.
    has_forgotten: bool,
    /// The direction whose first bytes are a malformed request.
    faulty_client: Option<Flow>,
}

/// The weight of an endpoint that was a broker in another connection.
const KNOWN_BROKER: i32 = 64 * BIT;
/// The weight of a port commonly used by brokers.
const USUAL_PORT: i32 = 14 * BIT;
/// The weight of such a port that a client can get too, like 39092. It counts only against another such port.
const USUAL_CLIENT_PORT: i32 = USUAL_PORT - 1;
/// The first port that Linux gives to clients.
const FIRST_CLIENT_PORT: u16 = 32768;

/// Whether brokers commonly use a port: 9092 by default, and similar ones in most examples.
pub fn is_usual_port(port: u16) -> bool {
    matches!(port % 10_000, 9090..=9099)
}

/// The evidence of the endpoints for requests in forward and in backward direction.
fn prior(opening: &Opening, is_broker: impl Fn(&Endpoint) -> bool) -> [i32; 2] {
    let are_client_ports = opening.to.port.min(opening.from.port) >= FIRST_CLIENT_PORT;
    [&opening.to, &opening.from].map(|end| match is_broker(end) {
        true => KNOWN_BROKER,
        false if is_usual_port(end.port) && end.port < FIRST_CLIENT_PORT => USUAL_PORT,
        false if is_usual_port(end.port) && are_client_ports => USUAL_CLIENT_PORT,
        false => 0,
    })
}

/// Whether bytes are exactly one request whose size field is little-endian. Its other integers can be, too.
pub fn is_little_endian_request(catalogue: &Catalogue, bytes: &[u8]) -> bool {
    let frame = Frame { bytes, sized: true };
    let is_sound = |found: Candidate| found.fit.grade == Grade::Sound && found.fit.is_significant();
    frame.size().is_some_and(|size| usize::try_from(size.swap_bytes()) == Ok(frame.content().len()))
        && (request(catalogue, Frame::unsized_bytes(frame.content())).is_some_and(is_sound)
            || Repairer::new(catalogue).little_endian(frame).is_some())
}

/// Whether a complete frame can be a request or a response.
pub fn is_plausible(decoder: &mut Decoder<'_>, frame: Frame<'_>, is_response: bool) -> bool {
    let weight = match is_response {
        true if weight::is_fetch_response(decoder, frame) => return true,
        true => weight::as_response(decoder, frame, std::iter::empty()),
        false => weight::as_request(decoder, frame).0,
    };
    weight >= 0
}

impl Recognition {
    /// Creates an empty buffer. `is_broker` returns whether an endpoint was a broker in another connection.
    pub fn new(opening: &Opening, is_broker: impl Fn(&Endpoint) -> bool) -> Recognition {
        Recognition {
            client: opening.client_is_known.then_some(Flow::Forward),
            prior: prior(opening, is_broker),
            halves: Default::default(),
            held: Vec::new(),
            is_picked: false,
            has_sent: [false; 2],
            has_requests: false,
            lacks_response_weights: false,
            has_forgotten: false,
            faulty_client: None,
        }
    }

    /// Whether the receiver of each direction was a broker in another connection.
    fn are_known_brokers(&self) -> [bool; 2] {
        self.prior.map(|weight| weight == KNOWN_BROKER)
    }

    /// Whether nothing but its data can suggest that a direction has requests.
    fn is_unsupported(&self, client: Flow) -> bool {
        self.client.is_none() && self.prior[client] == 0 && !self.is_picked
    }

    /// Records that a direction begins with a message.
    pub fn align(&mut self, flow: Flow) {
        self.halves[flow].is_aligned = true;
    }

    /// Records a gap in a direction. The data after it can begin within a message.
    pub fn lose_alignment(&mut self, flow: Flow) {
        self.halves[flow].is_aligned = false;
    }

    /// Whether data does not need buffering, since it begins with a request beyond doubt.
    pub fn is_certain(&self, flow: Flow, bytes: &[u8], decoder: &Decoder<'_>) -> bool {
        let is_first = self.client == Some(flow) && self.halves[flow].is_aligned;
        // With more connections than fit in memory, many are joined midway again and again.
        let asks_broker = || self.client.is_none() && self.prior[flow] == KNOWN_BROKER && are_frames(bytes);
        self.held.is_empty()
            && (is_first || asks_broker())
            && (boundary::request(decoder.catalogue(), None, bytes) == Plausibility::Certain
                || is_little_endian_request(decoder.catalogue(), bytes)
                || is_first && self.is_faulty_request(flow, bytes, decoder.catalogue()))
    }

    /// Whether the first bytes of a client are a request, whatever its size field says and even without one. For a
    /// likely broker, the header suffices.
    fn is_faulty_request(&self, flow: Flow, bytes: &[u8], catalogue: &Catalogue) -> bool {
        let is_for_broker = self.prior[flow] > 0;
        let is_request = |content: &[u8]| {
            let is_named = boundary::request_header(catalogue, None, content) == Plausibility::Certain;
            let is_possible =
                boundary::request_header(catalogue, Some(b""), content) == Plausibility::Possible;
            if !is_named && !is_possible {
                return false;
            }
            let Some(found) =
                request(catalogue, Frame::unsized_bytes(content)).filter(|found| found.is_known)
            else {
                return false;
            };
            if is_for_broker {
                // Any small int32 is the key and a version of Produce.
                is_named || found.api_key != PRODUCE || found.fit.is_significant()
            } else {
                is_named && found.fit.grade == Grade::Sound && found.fit.is_significant()
            }
        };
        is_request(bytes) || bytes.get(4..).is_some_and(is_request)
    }

    /// Whether the first bytes of a client, which fit no request, are meant as one. A broker that `is_known` takes any
    /// frame for a request, and so does this. Where a broker is merely expected, the frame must be whole, and have a
    /// client id after its key and version.
    pub fn has_absurd_request(&self, is_known: bool) -> bool {
        let half = &self.halves[Flow::Forward];
        let frame = Frame::split(&half.bytes).0;
        let is_size = frame
            .size()
            .is_some_and(|size| (MIN_REQUEST_SIZE..=MAX_FRAME_SIZE).contains(&size.cast_unsigned()));
        if self.client.is_none() || !half.is_aligned || !is_size || other_format(&half.bytes).is_some() {
            return false;
        }
        let has_client_id = match client_id(frame.content()) {
            Ok((_, Some(name))) => !name.is_empty() && name.iter().all(|byte| matches!(byte, b' '..=b'~')),
            Ok((_, None)) => true,
            Err(_) => false,
        };
        is_known || frame.is_whole() && has_client_id
    }

    /// Whether the first bytes of a direction can be those of a malformed request.
    fn may_begin_request(&self, flow: Flow, catalogue: &Catalogue) -> bool {
        let may_be_client = self.client.map_or(!self.is_from_likely_broker(flow), |client| client == flow);
        may_be_client
            && !self.is_unsupported(flow)
            && !self.has_forgotten
            && self.holds(flow)
            && may_name_api(catalogue, &self.halves[flow].bytes)
    }

    /// Whether the rest of a malformed first request can still arrive. A client may write it field by field, and only
    /// the server's turn shows that it is done.
    pub fn awaits_rest_of_request(&self, catalogue: &Catalogue) -> bool {
        self.client.is_some_and(|client| !self.holds(!client) && self.may_begin_request(client, catalogue))
    }

    /// Finds the direction whose first bytes `is_request` accepts. It gets them when the server answers or the connection
    /// `has_ended`. Bytes for a likely broker are also tried once they fill their size field, so that they keep their
    /// place among the other messages.
    pub fn find_faulty_client(
        &mut self,
        has_ended: bool,
        catalogue: &Catalogue,
        mut is_request: impl FnMut(Flow, &[u8]) -> bool,
    ) -> Option<Flow> {
        for flow in Flow::BOTH {
            let is_for_broker = self.prior[flow] > 0;
            let is_other_server = !may_answer(&self.halves[flow].bytes, &self.halves[!flow].bytes);
            if !self.may_begin_request(flow, catalogue) || is_other_server && !is_for_broker {
                continue;
            }
            let is_over = has_ended || self.client.is_some() && self.holds(!flow);
            let half = &mut self.halves[flow];
            let is_due =
                is_over || is_for_broker && half.diagnosed == 0 && Frame::split(&half.bytes).0.is_whole();
            if is_due && half.bytes.len() > half.diagnosed.max(MIN_REQUEST_SIZE as usize) {
                half.diagnosed = half.bytes.len();
                if is_request(flow, &half.bytes) {
                    self.faulty_client = Some(flow);
                    break;
                }
            }
        }
        self.faulty_client
    }

    /// Whether the endpoints suggest that the sender of a direction is the broker.
    fn is_from_likely_broker(&self, flow: Flow) -> bool {
        self.prior[!flow] > self.prior[flow]
    }

    /// Whether the only evidence for a client would be responses that are sent to a broker. Many malformed requests are
    /// valid as some response. A series of responses shows that a client has got such a port by chance.
    fn would_answer_broker(&self, client: Flow) -> bool {
        let is_chance =
            self.prior[!client] == USUAL_CLIENT_PORT && self.halves[!client].frames(Direction::Response) >= 2;
        self.is_from_likely_broker(client)
            && self.halves[client].weight(Direction::Request) <= 0
            && !is_chance
    }

    /// Whether data does not need buffering, since it consists of frames from a known broker.
    pub fn is_from_broker(&self, flow: Flow, bytes: &[u8]) -> bool {
        self.held.is_empty()
            && self.client.is_none()
            && self.prior[!flow] == KNOWN_BROKER
            && self.prior[flow] != KNOWN_BROKER
            && are_frames(bytes)
    }

    /// Whether one side has sent complete frames and the other nothing yet, so that its first data probably decides.
    pub fn awaits_other_side(&self) -> bool {
        match self.halves.each_ref().map(|half| &half.bytes[..]) {
            [[], sent] | [sent, []] => are_frames(sent),
            _ => false,
        }
    }

    /// Adds data and evaluates it.
    pub fn data(
        &mut self,
        position: StreamPosition,
        bytes: &[u8],
        packet: PacketRef,
        decoder: &mut Decoder<'_>,
    ) -> Verdict {
        let StreamPosition { flow, is_ahead, .. } = position;
        self.held.push(Held { flow, length: bytes.len(), packet, is_ahead });
        self.has_sent[flow] = true;
        self.halves[flow].push(bytes);
        self.weigh(decoder, self.held.len() > 1, false);
        self.verdict(CERTAIN)
    }

    /// The memory that it takes, in bytes.
    pub fn memory(&self) -> usize {
        let halves: usize = self.halves.iter().map(HalfConnection::memory).sum();
        size_of::<Recognition>() + halves + self.held.capacity() * size_of::<Held>()
    }

    /// Whether data is buffered.
    pub fn is_holding(&self) -> bool {
        !self.held.is_empty()
    }

    /// Whether data of a direction is buffered.
    pub fn holds(&self, flow: Flow) -> bool {
        !self.halves[flow].bytes.is_empty()
    }

    /// Whether the limit is exceeded.
    pub fn is_full(&self) -> bool {
        self.halves.iter().map(|half| half.bytes.len()).sum::<usize>() > MAX_HELD
    }

    /// Returns the buffered segments in order, once the direction of requests is known.
    pub fn release(&self, client: Flow) -> Vec<ReleasedSegment> {
        let direction = |flow| if flow == client { Direction::Request } else { Direction::Response };
        let mut starts = [Flow::Forward, Flow::Backward].map(|flow| self.start(flow, direction(flow)));
        let mut rests = [0, 1].map(|flow: usize| &self.halves[flow].bytes[..]);
        let release = |held: &Held| {
            let Held { flow, length, packet, is_ahead } = *held;
            let (bytes, after) = rests[flow].split_at(length);
            rests[flow] = after;
            let start = &mut starts[flow];
            let skipped = start.map(|start| start.min(length));
            *start = start.filter(|start| *start >= length).map(|start| start - length);
            ReleasedSegment { flow, packet, is_ahead, skipped, bytes: bytes[skipped.unwrap_or(0)..].into() }
        };
        self.held.iter().map(release).collect()
    }

    /// Discards the buffered data. Returns the segments without their bytes.
    pub fn forget(&mut self) -> Vec<ReleasedSegment> {
        self.halves = Default::default();
        self.has_requests = false;
        self.lacks_response_weights = false;
        self.has_forgotten = true;
        let skip = |Held { flow, length, packet, is_ahead }| ReleasedSegment {
            flow,
            packet,
            is_ahead,
            skipped: Some(length),
            bytes: Box::default(),
        };
        std::mem::take(&mut self.held).into_iter().map(skip).collect()
    }

    /// The offset of the first message in a direction, if it is known.
    fn start(&self, flow: Flow, direction: Direction) -> Option<usize> {
        let half = &self.halves[flow];
        if half.is_aligned {
            None
        } else if self.faulty_client == Some(flow) {
            Some(0)
        } else {
            half.start(direction)
        }
    }

    /// Weighs the data that has arrived. Comparing a frame with all responses takes long, so that waits until the result
    /// can matter. `is_due` is whether the other side has had its time to answer.
    fn weigh(&mut self, decoder: &mut Decoder<'_>, is_due: bool, ended: bool) {
        let is_supported = !Flow::BOTH.into_iter().all(|flow| self.is_unsupported(flow));
        let is_one_way = is_due && self.has_sent != [true; 2];
        if !is_supported && !is_one_way && !self.has_requests {
            self.lacks_response_weights = true;
            self.follow(decoder, ended);
            self.has_requests = self.halves.iter().any(HalfConnection::has_requests);
            if !self.has_requests {
                return;
            }
        }
        if std::mem::take(&mut self.lacks_response_weights) {
            self.follow_again(decoder);
        }
        self.follow(decoder, ended);
    }

    /// Follows the buffered segments from the first one.
    fn follow_again(&mut self, decoder: &mut Decoder<'_>) {
        let sent = self.halves.each_mut().map(HalfConnection::restart);
        for index in 0..self.held.len() {
            let Held { flow, length, .. } = self.held[index];
            let half = &mut self.halves[flow];
            half.push(&sent[flow][half.bytes.len()..][..length]);
            self.follow(decoder, false);
        }
    }

    fn follow(&mut self, decoder: &mut Decoder<'_>, ended: bool) {
        // Further data is only kept for a diagnosis.
        if self.has_misfit_client() {
            return;
        }
        // A known client sends no responses.
        let [to_broker, from_broker] = self.are_known_brokers();
        let [forward, backward] = &mut self.halves;
        forward.skips_responses =
            self.lacks_response_weights || self.client.is_some() || to_broker && !from_broker;
        backward.skips_responses =
            self.lacks_response_weights || self.client.is_none() && from_broker && !to_broker;
        forward.follow(decoder, backward, ended);
        backward.follow(decoder, forward, ended);
    }

    fn weight(&self, client: Flow) -> i32 {
        let (requests, responses) = (&self.halves[client], &self.halves[!client]);
        let is_something =
            requests.has_messages(Direction::Request) || responses.has_messages(Direction::Response);
        let prior = if is_something { self.prior[client] } else { 0 };
        prior + requests.weight(Direction::Request) + responses.weight(Direction::Response)
    }

    /// Whether the client is known, and its data does not begin with requests.
    fn has_misfit_client(&self) -> bool {
        let half = self.client.map(|client| &self.halves[client]);
        half.is_some_and(|half| half.is_aligned && half.weight(Direction::Request) < 0)
    }

    /// Whether the data of a direction, if there is any, lets its sender be the client.
    fn may_be_client(&self, client: Flow) -> bool {
        let half = &self.halves[client];
        if self.is_unsupported(client) && self.has_sent[client] {
            let is_ignored = self.has_sent[!client] && !self.halves[!client].has_answer;
            half.has_requests() && (half.names_client || !is_ignored)
        } else {
            half.weight(Direction::Request) >= 0
        }
    }

    fn verdict(&self, least: i32) -> Verdict {
        if self.has_misfit_client() {
            return Verdict::Foreign;
        }
        let [forward, backward] = [Flow::Forward, Flow::Backward].map(|client| match self.client {
            Some(known) if known != client => i32::MIN / 2,
            None if self.would_answer_broker(client) => i32::MIN / 2,
            // Responses alone are not enough if the other side sends no requests.
            _ if !self.may_be_client(client) => i32::MIN / 2,
            _ => self.weight(client),
        });
        let (client, weight, other) = if forward >= backward {
            (Flow::Forward, forward, backward)
        } else {
            (Flow::Backward, backward, forward)
        };
        // The client's next data can be more conclusive than the first responses.
        let (requests, responses) = (&self.halves[client], &self.halves[!client]);
        let is_early = least == CERTAIN
            && self.prior[client] == 0
            && requests.bytes.is_empty()
            && (self.client.is_none() || responses.frames(Direction::Response) < 2);
        let lacks_support = self.is_unsupported(client) && !requests.names_client;
        let least = if lacks_support { least + WITHOUT_SUPPORT } else { least };
        if !is_early && weight >= least && weight - other >= MIN_MARGIN {
            Verdict::Kafka(client)
        } else {
            Verdict::Undecided
        }
    }

    /// Decides with less evidence than usual, since no data has arrived for a while.
    pub fn verdict_so_far(
        &mut self,
        opening: &Opening,
        is_broker: impl Fn(&Endpoint) -> bool,
        urgency: Urgency,
        decoder: &mut Decoder<'_>,
    ) -> Verdict {
        self.prior = prior(opening, is_broker);
        if self.lacks_response_weights {
            self.weigh(decoder, true, false);
        }
        self.verdict(match urgency {
            Urgency::Idle => LIKELY_WHEN_IDLE,
            Urgency::Blocking => LIKELY,
        })
    }

    /// Decides with all data, since no more arrives.
    pub fn conclude(
        &mut self,
        opening: &Opening,
        is_broker: impl Fn(&Endpoint) -> bool,
        decoder: &mut Decoder<'_>,
    ) -> Verdict {
        self.prior = prior(opening, is_broker);
        self.weigh(decoder, true, true);
        self.verdict(LIKELY)
    }
}

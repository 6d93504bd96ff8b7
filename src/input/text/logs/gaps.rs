//! Turns what a log has lost into gaps, so that neither the client nor the broker is blamed for it.
//!
//! A reader knows where a line is cut, but often not how many bytes it had. Of a line that is missing it
//! knows nothing. Both show when the frames of each socket are followed from their size fields.

use std::collections::{HashMap, HashSet, VecDeque};

use super::exchange::{Request, length, response_id};
use super::traffic::{Data, Event, Kind, MISSING, Moment, SMALLEST_GAP, Traffic};
use crate::protocol::api_keys::PRODUCE;
use crate::protocol::codec::frame::request_header;

/// The maximum number of requests of a socket that are remembered.
const MAX_WAITING: usize = 256;

/// The lengths of a size field and a header up to its correlation id.
const REQUEST_START: usize = 12;
const RESPONSE_START: usize = 8;

/// Adds gaps where lines are missing, and gives each gap a length.
pub(super) fn mark(traffic: &mut Traffic) {
    let mut conversations = conversations(traffic);
    let unread = std::mem::take(&mut traffic.unread);
    let mut events = Vec::with_capacity(traffic.events.len());
    for (index, mut event) in std::mem::take(&mut traffic.events).into_iter().enumerate() {
        let conversation = &mut conversations[event.socket];
        let is_request = event.is_local == conversation.is_client_local.unwrap_or(true);
        // A line that could not be read may be of any socket that was in use.
        let unread_before = unread.partition_point(|line| *line < event.moment.line);
        let is_affected =
            conversation.unread.replace(unread_before).is_some_and(|count| count < unread_before);
        let mut lost = Lost { requests: is_affected, responses: is_affected };
        match &event.kind {
            Kind::Open => conversation.has_start = true,
            Kind::Data(data) if !is_affected && conversation.is_client_local.is_some() => {
                lost = conversation.lost_before(index, is_request, data);
                if lost.requests || lost.responses {
                    traffic.note_loss(event.moment.line, MISSING);
                }
            }
            _ => {}
        }
        for (is_lost, is_request) in [(lost.requests, true), (lost.responses, false)] {
            if is_lost {
                events.push(conversation.gap(event.moment, event.socket, is_request));
            }
        }
        if let Kind::Data(data) = &mut event.kind {
            conversation.add(is_request, data);
        }
        events.push(event);
    }
    traffic.events = events;
}

/// The directions that lack lines.
#[derive(Default)]
struct Lost {
    requests: bool,
    responses: bool,
}

/// The requests and responses of a socket.
#[derive(Default)]
struct Conversation {
    /// `None` if the socket has no requests, as with TLS or another protocol.
    is_client_local: Option<bool>,
    /// Whether the log has the start of the connection.
    has_start: bool,
    requests: Frames,
    responses: Frames,
    /// The correlation ids and API keys of the requests without a response.
    waiting: VecDeque<Waiting>,
    last_id: Option<i32>,
    /// With acks=0, Produce requests are never answered.
    has_produce_responses: bool,
    /// The indexes of the events that begin with a request, and their correlation ids.
    all_requests: Vec<(usize, i32)>,
    /// The correlation ids that the broker's events begin with, and the index of the last such event.
    all_responses: HashMap<i32, usize>,
    /// The correlation ids of all requests so far.
    sent: HashSet<i32>,
    /// The number of lines that could not be read before the last event.
    unread: Option<usize>,
}

#[derive(Clone, Copy)]
struct Waiting {
    id: i32,
    api_key: i16,
}

impl Waiting {
    /// Whether it is a token of SASL, which has no header.
    fn is_token(&self) -> bool {
        u8::try_from(self.api_key).is_err()
    }
}

/// The position of a direction within its frames.
#[derive(Default)]
struct Frames {
    /// The start of a frame, until it has the correlation id.
    begun: Vec<u8>,
    /// The number of bytes that the frame lacks after that.
    missing: usize,
    /// Whether the position is unknown since a gap.
    is_lost: bool,
}

/// Finds the client of each socket, and the messages that begin with an event.
fn conversations(traffic: &Traffic) -> Vec<Conversation> {
    let mut conversations: Vec<Conversation> =
        traffic.sockets.iter().map(|_| Conversation::default()).collect();
    let data = || {
        traffic.events.iter().enumerate().filter_map(|(index, event)| match &event.kind {
            Kind::Data(data) => Some((index, event, &data.bytes)),
            _ => None,
        })
    };
    for (index, event, bytes) in data() {
        let conversation = &mut conversations[event.socket];
        // Zeros in a response can look like a header without a client id.
        if let Some(request) = Request::of(bytes).filter(|request| !request.client_id.is_empty())
            && *conversation.is_client_local.get_or_insert(event.is_local) == event.is_local
        {
            conversation.all_requests.push((index, request.correlation_id));
        }
    }
    for (index, event, bytes) in data() {
        let conversation = &mut conversations[event.socket];
        if conversation.is_client_local == Some(!event.is_local) {
            conversation.all_responses.extend(response_id(bytes).map(|id| (id, index)));
        }
    }
    conversations
}

impl Conversation {
    /// What must be missing before the event with an index.
    ///
    /// Only what a lost line explains counts. A wrong correlation id while a request waits, or a response
    /// that comes late, can be the broker's mistake and is left to the analysis.
    fn lost_before(&mut self, index: usize, is_request: bool, data: &Data) -> Lost {
        if is_request || data.bytes.is_empty() {
            return Lost::default();
        }
        let next_request = self.all_requests.get(self.all_requests.partition_point(|(at, _)| *at < index));
        let next_id = next_request.map(|(_, id)| *id);
        let frames = &self.responses;
        let place = |id: i32| self.waiting.iter().position(|request| request.id == id);
        if frames.missing > 0 {
            // Clients read the header of a response alone, or all of it.
            let is_start = length(&data.bytes) == Some(data.len())
                || (data.len() == RESPONSE_START && frames.missing > RESPONSE_START);
            let is_new = is_start && response_id(&data.bytes).and_then(place).is_some();
            return Lost { requests: false, responses: is_new };
        }
        let start: Vec<u8> = frames.begun.iter().chain(&data.bytes).take(RESPONSE_START).copied().collect();
        let first_request = self.all_requests.first().copied();
        let is_midway = !self.has_start && first_request.is_some_and(|(at, _)| at > index);
        if start.len() < RESPONSE_START || is_midway {
            return Lost::default();
        }
        let id = response_id(&start);
        if let Some(place) = id.and_then(place) {
            let is_unfinished = place + 1 == self.waiting.len() && self.requests.missing > 0;
            return Lost { requests: is_unfinished, responses: self.lacks_response_before(place, index) };
        }
        // The answer to a token has no correlation id.
        let is_after_token = self.waiting.back().is_some_and(Waiting::is_token);
        if frames.is_lost || self.requests.is_lost || is_after_token {
            return Lost::default();
        }
        let Some(id) = id else { return Lost { requests: false, responses: next_id.is_some() } };
        let first_id = first_request.map(|(_, id)| id);
        if !self.has_start && Some(id) < first_id {
            // Its request precedes the log.
            return Lost::default();
        }
        // Clients count their requests.
        let is_skipped = !self.sent.contains(&id) && Some(id) <= next_id.max(self.last_id);
        Lost { requests: self.waiting.is_empty() || is_skipped, responses: false }
    }

    /// Forgets those of the first waiting requests that are not answered after the event with an index.
    /// Returns whether any of them must have had a response.
    fn lacks_response_before(&mut self, count: usize, index: usize) -> bool {
        let mut is_lacking = false;
        for place in (0..count).rev() {
            let request = self.waiting[place];
            if self.all_responses.get(&request.id).is_none_or(|at| *at < index) {
                is_lacking |=
                    !request.is_token() && (request.api_key != PRODUCE || self.has_produce_responses);
                self.waiting.remove(place);
            }
        }
        is_lacking && !self.responses.is_lost
    }

    /// An event for lost lines.
    fn gap(&mut self, moment: Moment, socket: usize, is_request: bool) -> Event {
        let mut data = Data::cut(Vec::new());
        self.add(is_request, &mut data);
        let is_local = is_request == self.is_client_local.unwrap_or(true);
        Event { moment, socket, is_local, kind: Kind::Data(data) }
    }

    /// Follows data, and gives it a length if it is cut.
    fn add(&mut self, is_request: bool, data: &mut Data) {
        if is_request {
            for start in self.requests.follow(data, REQUEST_START) {
                let Ok((_, header)) = request_header(&start[4..]) else { continue };
                if self.waiting.len() == MAX_WAITING {
                    self.waiting.pop_front();
                }
                self.waiting.push_back(Waiting { id: header.correlation_id, api_key: header.api_key });
                self.sent.insert(header.correlation_id);
                self.last_id = Some(header.correlation_id);
            }
        } else {
            let is_waiting = |id: i32| self.waiting.iter().any(|request| request.id == id);
            if self.responses.is_lost
                && data.bytes.len() >= RESPONSE_START
                && !response_id(&data.bytes).is_some_and(is_waiting)
            {
                if std::mem::take(&mut data.is_cut) {
                    data.omitted = SMALLEST_GAP;
                }
                return;
            }
            for id in
                self.responses.follow(data, RESPONSE_START).iter().filter_map(|start| response_id(start))
            {
                if let Some(place) = self.waiting.iter().position(|request| request.id == id) {
                    self.has_produce_responses |= self.waiting[place].api_key == PRODUCE;
                    self.waiting.remove(place);
                }
            }
        }
    }
}

impl Frames {
    /// Returns the first `start` bytes of each frame that begins in data. Gives the data a length if it is
    /// cut.
    fn follow(&mut self, data: &mut Data, start: usize) -> Vec<Vec<u8>> {
        let mut starts = Vec::new();
        let mut bytes = &data.bytes[..];
        // After a gap, each line may be the one that begins with a frame.
        self.is_lost &= length(bytes).is_none();
        while !bytes.is_empty() && !self.is_lost {
            let skipped = self.missing.min(bytes.len());
            self.missing -= skipped;
            bytes = &bytes[skipped..];
            let whole = length(&self.begun);
            let wanted = if self.begun.len() < 4 { 4 } else { whole.unwrap_or(0).min(start) };
            let (taken, rest) = bytes.split_at(wanted.saturating_sub(self.begun.len()).min(bytes.len()));
            self.begun.extend_from_slice(taken);
            bytes = rest;
            match length(&self.begun) {
                Some(whole) if self.begun.len() >= whole.min(start) => {
                    self.missing = whole - self.begun.len();
                    starts.push(std::mem::take(&mut self.begun));
                }
                // An empty token of SASL.
                None if self.begun == [0; 4] && bytes.is_empty() => self.begun.clear(),
                None if self.begun.len() >= 4 => self.lose(),
                _ => {}
            }
        }
        if std::mem::take(&mut data.is_cut) {
            // With more bytes than the frame lacks, the next frame is searched for instead of being assumed.
            let rest = length(&self.begun).map_or(self.missing, |whole| whole - self.begun.len());
            data.omitted = rest + SMALLEST_GAP;
        }
        if data.omitted > self.missing {
            self.lose();
        } else {
            self.missing -= data.omitted;
        }
        starts
    }

    fn lose(&mut self) {
        *self = Frames { is_lost: true, ..Frames::default() };
    }
}

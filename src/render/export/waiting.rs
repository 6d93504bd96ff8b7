//! Messages whose records are not passed on yet: Produce requests until their responses have come, and the messages
//! after them, so that the order stays the same.

use std::collections::{BTreeSet, VecDeque};
use std::ops::Range;

use super::outcome::{Outcome, Outcomes};
use crate::capture::tcp::PacketRef;
use crate::capture::{
    Duration, Endpoint, Identity, Latency, Message, RequestInfo, Side, Summary, Time, TopicNames, elapsed,
};
use crate::protocol::decode::{Frame, Heading, Interpretation};
use crate::protocol::schema::Direction;
use crate::protocol::tree::{Limits, Tree};

/// The maximum wait for a response, in the time of the capture. Clients give up after 30 seconds by default.
const MAX_WAIT: Duration = Duration::from_secs(60);
/// An estimate of the memory for the small allocations of a message, and for each of its topics, in bytes.
const OVERHEAD: usize = 256;

/// The waiting messages, in the order of their numbers.
#[derive(Default)]
pub(super) struct Waiting {
    messages: VecDeque<WaitingMessage>,
    /// The requests among them whose responses can still come.
    unanswered: BTreeSet<Request>,
    /// The memory that they take, in bytes.
    memory: usize,
}

/// A request, ordered so that those of a connection follow each other.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Request {
    connection: u64,
    number: u64,
}

/// A copy of a message without its tree.
pub(super) struct WaitingMessage {
    /// `None` while a response can still come.
    pub outcomes: Option<Outcomes>,
    pub decoding: Decoding,
    /// The names of its topic ids.
    pub names: TopicNames,
    memory: usize,
    bytes: Vec<u8>,
    is_sized: bool,
    number: u64,
    connection: u64,
    from: Endpoint,
    to: Endpoint,
    direction: Direction,
    first: PacketRef,
    last: PacketRef,
    other_packets: Vec<Range<u64>>,
    size: u64,
    missing: u64,
    not_kept: u64,
    interrupted_by: Option<Side>,
    is_unfinished: bool,
    heading: Heading,
    identity: Identity<RequestInfo>,
    response_to: Option<u64>,
    is_encrypted: bool,
    client_id: Option<String>,
    latency: Option<Latency>,
    summary: Summary,
}

/// How a message was decoded, so that it can be decoded again.
pub(super) struct Decoding {
    pub interpretation: Interpretation,
    pub limits: Limits,
    pub was_sound: bool,
}

impl Decoding {
    pub fn of(message: &Message<'_>) -> Decoding {
        Decoding {
            interpretation: Interpretation::of(message.frame, message.heading, message.tree),
            limits: *message.tree.limits(),
            was_sound: message.tree.is_sound(),
        }
    }
}

impl Waiting {
    pub fn is_empty(&self) -> bool {
        self.messages.is_empty()
    }

    /// The memory that the messages take, in bytes.
    pub fn memory(&self) -> usize {
        self.memory
    }

    /// The memory that a copy of a message takes, in bytes.
    pub fn memory_for(message: &Message<'_>) -> usize {
        let topics: usize = message.summary.topics.iter().map(|name| 2 * name.len() + OVERHEAD).sum();
        // The queue can have twice the room that it needs.
        let fixed = 2 * size_of::<WaitingMessage>() + OVERHEAD;
        fixed + topics + message.frame.bytes.len() + size_of_val(message.other_packets)
    }

    /// Adds a copy of a message. Without `outcomes`, it waits for its response.
    pub fn push(&mut self, message: &Message<'_>, names: &TopicNames, outcomes: Option<Outcomes>) {
        let tree = &*message.tree;
        let mut memory = Waiting::memory_for(message);
        let names = if tree.folds().is_empty() {
            names.of_message(tree, tree.data(message.frame.bytes))
        } else {
            // The tree lacks some of the ids.
            memory += names.len() * OVERHEAD;
            names.clone()
        };
        self.memory += memory;
        if outcomes.is_none() {
            self.unanswered.insert(Request { connection: message.connection, number: message.number });
        }
        self.messages.push_back(WaitingMessage {
            outcomes,
            decoding: Decoding::of(message),
            names,
            memory,
            bytes: message.frame.bytes.to_vec(),
            is_sized: message.frame.sized,
            number: message.number,
            connection: message.connection,
            from: message.from,
            to: message.to,
            direction: message.direction,
            first: message.first,
            last: message.last,
            other_packets: message.other_packets.to_vec(),
            size: message.size,
            missing: message.missing,
            not_kept: message.not_kept,
            interrupted_by: message.interrupted_by,
            is_unfinished: message.is_unfinished,
            heading: message.heading.clone(),
            identity: message.identity.clone(),
            response_to: message.response_to,
            is_encrypted: message.is_encrypted,
            client_id: message.client_id.map(str::to_owned),
            latency: message.latency,
            summary: message.summary.clone(),
        });
    }

    /// Whether a request waits for its response.
    pub fn awaits(&self, connection: u64, number: u64) -> bool {
        self.unanswered.contains(&Request { connection, number })
    }

    /// Ends the wait of a request.
    pub fn decide(&mut self, connection: u64, number: u64, outcomes: Outcomes) {
        self.unanswered.remove(&Request { connection, number });
        if let Ok(index) = self.messages.binary_search_by_key(&number, |message| message.number) {
            self.messages[index].outcomes = Some(outcomes);
        }
    }

    /// Ends the waits of the requests of a connection that has ended.
    pub fn close(&mut self, connection: u64) {
        let all = Request { connection, number: 0 }..=Request { connection, number: u64::MAX };
        while let Some(request) = self.unanswered.range(all.clone()).next().copied() {
            self.decide(connection, request.number, Outcomes::all(Outcome::Unknown));
        }
    }

    /// Removes the first message if its outcomes are known, or it has waited too long.
    pub fn pop_ready(&mut self, now: Option<Time>) -> Option<WaitingMessage> {
        let first = self.messages.front()?;
        let is_ready = first.outcomes.is_some() || elapsed(first.last.time, now) > Some(MAX_WAIT);
        if is_ready { self.pop() } else { None }
    }

    /// Removes the first message.
    pub fn pop(&mut self) -> Option<WaitingMessage> {
        let first = self.messages.pop_front()?;
        self.memory -= first.memory;
        if first.outcomes.is_none() {
            self.unanswered.remove(&Request { connection: first.connection, number: first.number });
        }
        Some(first)
    }
}

impl WaitingMessage {
    pub fn frame(&self) -> Frame<'_> {
        Frame { bytes: &self.bytes, sized: self.is_sized }
    }

    /// The message with a tree, as far as rows and filters look at it.
    pub fn with_tree<'m>(&'m self, tree: &'m mut Tree) -> Message<'m> {
        Message {
            number: self.number,
            connection: self.connection,
            from: self.from,
            to: self.to,
            proxied_client: None,
            direction: self.direction,
            first: self.first,
            last: self.last,
            other_packets: &self.other_packets,
            files: &[],
            frame: self.frame(),
            input: &self.bytes,
            size: self.size,
            missing: self.missing,
            not_kept: self.not_kept,
            interrupted_by: self.interrupted_by,
            is_unfinished: self.is_unfinished,
            heading: &self.heading,
            identity: &self.identity,
            response_to: self.response_to,
            is_unsolicited: false,
            is_encrypted: self.is_encrypted,
            may_be_encrypted: false,
            client_id: self.client_id.as_deref(),
            latency: self.latency,
            tree,
            summary: &self.summary,
        }
    }
}

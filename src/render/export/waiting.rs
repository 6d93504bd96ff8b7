//! Messages whose records are not passed on yet: Produce requests until their responses have come, and the messages
//! after them, so that the order stays the same.

use std::collections::{BTreeSet, VecDeque};

use super::outcome::{Outcome, Outcomes};
use crate::capture::{DetachedMessage, Duration, Identity, Message, RequestInfo, Time, TopicNames, elapsed};
use crate::protocol::decode::{Frame, Interpretation};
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
    identity: Identity<RequestInfo>,
    message: DetachedMessage,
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
            identity: message.identity.clone(),
            message: DetachedMessage::of(message),
        });
    }

    /// Whether a request waits for its response.
    pub fn awaits(&self, connection: u64, number: u64) -> bool {
        self.unanswered.contains(&Request { connection, number })
    }

    /// Ends the wait of a request.
    pub fn decide(&mut self, connection: u64, number: u64, outcomes: Outcomes) {
        self.unanswered.remove(&Request { connection, number });
        if let Ok(index) = self.messages.binary_search_by_key(&number, |waiting| waiting.message.number) {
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
        let is_ready = first.outcomes.is_some() || elapsed(first.message.last.time, now) > Some(MAX_WAIT);
        if is_ready { self.pop() } else { None }
    }

    /// Removes the first message.
    pub fn pop(&mut self) -> Option<WaitingMessage> {
        let first = self.messages.pop_front()?;
        self.memory -= first.memory;
        if first.outcomes.is_none() {
            self.unanswered
                .remove(&Request { connection: first.message.connection, number: first.message.number });
        }
        Some(first)
    }
}

impl WaitingMessage {
    pub fn frame(&self) -> Frame<'_> {
        Frame { bytes: &self.bytes, sized: self.is_sized }
    }

    /// The message with a tree.
    pub fn with_tree<'m>(&'m self, tree: &'m mut Tree) -> Message<'m> {
        self.message.attach(&self.identity, self.frame(), tree)
    }
}

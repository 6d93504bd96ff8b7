//! Messages whose records are not passed on yet: Produce requests until their responses have come, and the messages
//! after them, so that the order stays the same.

use std::collections::{BTreeSet, VecDeque};

use super::outcome::Outcomes;
use crate::capture::{Duration, HeldMessage, Message, Time, TopicNames, elapsed};
use crate::query::expression::row::Outcome;

/// The maximum wait for a response in a stream, in the time of the capture. Clients give up after 30 seconds by default.
const MAX_WAIT: Duration = Duration::from_secs(60);
/// An estimate of the memory for the small allocations of a message, in bytes.
const OVERHEAD: usize = 256;

/// The waiting messages, in the order of their numbers.
#[derive(Default)]
pub(super) struct Waiting {
    messages: VecDeque<WaitingMessage>,
    /// Whether the input is a stream, whose output must not stall.
    is_live: bool,
    /// The requests among them whose responses can still come.
    unanswered: BTreeSet<Request>,
    /// The memory that they take, in bytes.
    memory: usize,
    /// The number of the last message that [`Waiting::drop_unwanted`] has kept.
    last_kept: u64,
    /// The names of topic ids so far, once a message has had to wait.
    pub names: Option<TopicNames>,
}

/// A request, ordered so that those of a connection follow each other.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Request {
    connection: u64,
    number: u64,
}

pub(super) struct WaitingMessage {
    /// `None` while a response can still come.
    pub outcomes: Option<Outcomes>,
    pub held: HeldMessage,
    memory: usize,
}

impl Waiting {
    pub fn new(is_live: bool) -> Waiting {
        Waiting { is_live, ..Waiting::default() }
    }

    pub fn is_empty(&self) -> bool {
        self.messages.is_empty()
    }

    /// The memory that the messages take, in bytes.
    pub fn memory(&self) -> usize {
        self.memory
    }

    /// The memory that a copy of a message takes, in bytes.
    pub fn memory_for(message: &Message<'_>) -> usize {
        // The queue can have twice the room that it needs.
        HeldMessage::memory_for(message) + size_of::<WaitingMessage>() + OVERHEAD
    }

    /// Keeps up with the names of topic ids. Called for every message.
    pub fn see(&mut self, message: &Message<'_>, names: &TopicNames) {
        if let Some(known) = &mut self.names {
            known.follow(names, message.tree, message.tree.data(message.frame.bytes));
        }
    }

    /// Adds a copy of a message. Without `outcomes`, it waits for its response.
    pub fn push(&mut self, message: &Message<'_>, names: &TopicNames, outcomes: Option<Outcomes>) {
        self.names.get_or_insert_with(|| names.clone());
        let memory = Waiting::memory_for(message);
        self.memory += memory;
        if outcomes.is_none() {
            self.unanswered.insert(Request { connection: message.connection, number: message.number });
        }
        self.messages.push_back(WaitingMessage { outcomes, held: HeldMessage::of(message), memory });
    }

    /// Whether a request waits for its response.
    pub fn awaits(&self, connection: u64, number: u64) -> bool {
        self.unanswered.contains(&Request { connection, number })
    }

    /// Ends the wait of a request.
    pub fn decide(&mut self, connection: u64, number: u64, outcomes: Outcomes) {
        self.unanswered.remove(&Request { connection, number });
        if let Ok(index) = self.messages.binary_search_by_key(&number, |waiting| waiting.held.facts().number)
        {
            let (waiting, memory) = (&mut self.messages[index], outcomes.memory());
            self.memory += memory;
            waiting.memory += memory;
            waiting.outcomes = Some(outcomes);
        }
    }

    /// Ends the waits of the requests of a connection that has ended.
    pub fn close(&mut self, connection: u64) {
        let all = Request { connection, number: 0 }..=Request { connection, number: u64::MAX };
        while let Some(request) = self.unanswered.range(all.clone()).next().copied() {
            self.decide(connection, request.number, Outcomes::all(Outcome::Unknown));
        }
    }

    /// Removes the messages with known outcomes that are not wanted. None is asked about twice.
    pub fn drop_unwanted(&mut self, mut is_wanted: impl FnMut(&Message<'_>, &Outcomes, &TopicNames) -> bool) {
        let Some(names) = &self.names else { return };
        let start = self.messages.partition_point(|waiting| waiting.held.facts().number <= self.last_kept);
        for mut waiting in self.messages.split_off(start) {
            if let Some(outcomes) = &waiting.outcomes
                && !is_wanted(&waiting.held.message(), outcomes, names)
            {
                self.memory -= waiting.memory;
                continue;
            }
            self.last_kept = waiting.held.facts().number;
            self.messages.push_back(waiting);
        }
    }

    /// Removes the first message if its outcomes are known, or it has waited too long.
    pub fn pop_ready(&mut self, now: Option<Time>) -> Option<WaitingMessage> {
        let first = self.messages.front()?;
        let is_ready = first.outcomes.is_some()
            || self.is_live && elapsed(first.held.facts().last.time, now) > Some(MAX_WAIT);
        if is_ready { self.pop() } else { None }
    }

    /// Removes the first message.
    pub fn pop(&mut self) -> Option<WaitingMessage> {
        let first = self.messages.pop_front()?;
        self.memory -= first.memory;
        if first.outcomes.is_none() {
            self.unanswered.remove(&Request {
                connection: first.held.facts().connection,
                number: first.held.facts().number,
            });
        }
        Some(first)
    }
}

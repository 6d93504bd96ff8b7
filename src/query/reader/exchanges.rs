//! Gives each half of an exchange what a question needs of the other one.
//!
//! A response gets the values that were kept of its request. A request that needs its response waits in a queue,
//! together with what must not overtake it. If the sink allows it, a request that holds up too much steps aside.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use crate::capture::tcp::Opening;
use crate::capture::{
    CaptureNote, ClosedConnection, Gap, HeldMessage, Message, OtherHalf, TopicNames, Unanswered,
};
use crate::protocol::schema::Direction;
use crate::query::expression::{Column, Row};
use crate::support::budget::{Budget, Share};

/// An estimate of the memory for the small allocations of an event, in bytes.
pub(super) const OVERHEAD: usize = 512;
/// A request steps aside when the queue takes this part of the memory. The rest is for the requests that have done so.
const QUEUE_DIVISOR: usize = 8;

/// A request. Those of a connection follow each other.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct RequestId {
    pub connection: u64,
    pub number: u64,
}

impl RequestId {
    pub fn of(request: &Message<'_>) -> RequestId {
        RequestId { connection: request.connection, number: request.number }
    }

    fn of_held(request: &HeldMessage) -> RequestId {
        RequestId { connection: request.facts().connection, number: request.facts().number }
    }

    /// The request of a response.
    pub fn answered_by(response: &Message<'_>) -> Option<RequestId> {
        Some(RequestId { connection: response.connection, number: response.response_to? })
    }

    /// The request that a note is about.
    pub fn in_note(note: &CaptureNote) -> Option<RequestId> {
        let CaptureNote::Unanswered { connection, request, .. } = note else { return None };
        Some(RequestId { connection: *connection, number: request.number })
    }

    pub fn all_of(connection: u64) -> RangeInclusive<RequestId> {
        RequestId { connection, number: 0 }..=RequestId { connection, number: u64::MAX }
    }
}

/// What a session has reported.
pub(super) enum Event {
    Message(Box<HeldMessage>),
    Note(Box<CaptureNote>),
    Opened(u64, Box<Opening>),
    Gap(Box<Gap>),
    Closed(Box<ClosedConnection>),
}

struct Queued {
    event: Event,
    connection: Option<u64>,
    /// Whether it is a request of which it is not known yet what has become of it.
    is_waiting: bool,
    memory: usize,
}

/// The exchanges that are in progress.
pub(super) struct Exchanges {
    /// The columns that are read from requests for their responses, and the other way round.
    of_requests: Vec<Column>,
    of_responses: Vec<Column>,
    /// Whether the partitions and records of a message ask for their own values in the other half.
    pub is_for_rows: bool,
    /// Whether requests wait.
    pub waits: bool,
    /// The values of the requests that have no response yet.
    asked: BTreeMap<RequestId, OtherHalf>,
    /// The events that wait, by the order of their arrival.
    queue: BTreeMap<u64, Queued>,
    arrived: u64,
    /// The requests that have stepped aside, and their memory. Each returns to its place when its wait ends.
    aside: BTreeMap<u64, Queued>,
    aside_memory: usize,
    /// The places of the messages in the queue.
    places: BTreeMap<RequestId, u64>,
    /// The connection and the place of each event in the queue that has a connection.
    by_connection: BTreeSet<(u64, u64)>,
    /// The names of topic ids, for the messages that have waited.
    pub names: Option<TopicNames>,
    memory: usize,
    budget: Budget,
}

impl Exchanges {
    /// Returns `None` if no column looks at the other half.
    pub fn of(columns: &[Column], budget: &Budget) -> Option<Exchanges> {
        let taken_from = |direction| {
            Vec::from_iter(columns.iter().filter(|column| column.is_taken_from(direction)).cloned())
        };
        let of_requests = taken_from(Direction::Request);
        let waits = columns.iter().any(Column::waits_for_response);
        (waits || !of_requests.is_empty()).then(|| Exchanges {
            of_requests,
            of_responses: taken_from(Direction::Response),
            is_for_rows: false,
            waits,
            asked: BTreeMap::new(),
            queue: BTreeMap::new(),
            arrived: 0,
            aside: BTreeMap::new(),
            aside_memory: 0,
            places: BTreeMap::new(),
            by_connection: BTreeSet::new(),
            names: None,
            memory: 0,
            budget: budget.clone(),
        })
    }

    fn limit(&self) -> usize {
        self.budget.limit(Share::Buffers)
    }

    fn read(&self, row: &Row<'_>, columns: &[Column]) -> OtherHalf {
        if self.is_for_rows { row.as_other_half_of_rows(columns) } else { row.as_other_half(columns) }
    }

    /// Keeps the values of a request for its response.
    pub fn ask(&mut self, request: RequestId, row: &Row<'_>) {
        if self.of_requests.is_empty() {
            return;
        }
        let values = self.read(row, &self.of_requests);
        if self.queue.is_empty() && self.memory + values.memory() > self.limit() {
            return self.budget.report("some responses lack the values of their requests");
        }
        self.memory += values.memory();
        self.asked.insert(request, values);
    }

    /// Takes the values that were kept of a request.
    pub fn take_asked(&mut self, request: RequestId) -> Option<OtherHalf> {
        let values = self.asked.remove(&request)?;
        self.memory -= values.memory();
        Some(values)
    }

    /// Ends the wait of a request, if it waits, with the values of its response.
    pub fn answer(&mut self, request: RequestId, response: &Row<'_>) {
        if self.holds(request) {
            self.settle(request, Some(self.read(response, &self.of_responses)));
        }
    }

    /// Ends the wait of a request that has no response. Without a reason, it is unknown whether it has one.
    pub fn give_up(&mut self, request: RequestId, reason: Option<Unanswered>) {
        self.take_asked(request);
        self.settle(request, reason.map(OtherHalf::missing));
    }

    /// The same for all requests in a range.
    pub fn give_up_all(&mut self, requests: RangeInclusive<RequestId>, reason: Option<Unanswered>) {
        let held = self.places.range(requests.clone()).map(|(request, _)| *request);
        for request in Vec::from_iter(held.chain(self.asked.range(requests).map(|(request, _)| *request))) {
            self.give_up(request, reason);
        }
    }

    fn settle(&mut self, request: RequestId, response: Option<OtherHalf>) {
        if let Some((place, queued)) =
            self.places.get(&request).and_then(|place| self.aside.remove_entry(place))
        {
            self.aside_memory -= queued.memory;
            self.queue.insert(place, queued);
        }
        let queued = self.places.get(&request).and_then(|place| self.queue.get_mut(place));
        let Some(Queued { event: Event::Message(held), is_waiting: is_waiting @ true, memory, .. }) = queued
        else {
            return;
        };
        *is_waiting = false;
        match &response {
            Some(response) => {
                *memory += response.memory();
                self.memory += response.memory();
            }
            None => self.budget.report("some requests could not wait for their responses"),
        }
        held.other_half = response;
    }

    pub fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }

    /// Whether a request is in the queue.
    pub fn holds(&self, request: RequestId) -> bool {
        self.places.contains_key(&request)
    }

    /// Whether anything of a connection is in the queue.
    pub fn holds_connection(&self, connection: u64) -> bool {
        self.by_connection.range((connection, 0)..=(connection, u64::MAX)).next().is_some()
    }

    /// A request in the queue.
    pub fn held(&mut self, request: RequestId) -> Option<&mut HeldMessage> {
        match &mut self.queue.get_mut(self.places.get(&request)?)?.event {
            Event::Message(held) => Some(held),
            _ => None,
        }
    }

    /// Adds an event to the queue.
    pub fn push(&mut self, mut event: Event, connection: Option<u64>, is_waiting: bool) {
        self.arrived += 1;
        let mut memory = OVERHEAD;
        if let Event::Message(held) = &mut event {
            memory += HeldMessage::memory_for(&held.message());
            let id = RequestId::of_held(held);
            self.places.insert(id, self.arrived);
        }
        self.by_connection.extend(connection.map(|connection| (connection, self.arrived)));
        self.memory += memory;
        self.queue.insert(self.arrived, Queued { event, connection, is_waiting, memory });
    }

    /// Takes a request out of the queue, ahead of its turn.
    pub fn take(&mut self, request: RequestId) -> Option<Event> {
        self.remove(*self.places.get(&request)?)
    }

    /// Lets the requests at the head of a long queue step aside, so that the events behind them can go on.
    pub fn make_way(&mut self) {
        while self.memory - self.aside_memory > self.limit() / QUEUE_DIVISOR
            && let Some(first) = self.queue.first_entry()
            && first.get().is_waiting
        {
            let (place, queued) = first.remove_entry();
            self.aside_memory += queued.memory;
            self.aside.insert(place, queued);
        }
        if self.aside_memory > self.limit() - self.limit() / QUEUE_DIVISOR
            && let Some((_, Queued { event: Event::Message(oldest), .. })) = self.aside.first_key_value()
        {
            self.settle(RequestId::of_held(oldest), None);
        }
    }

    /// Takes the first event, if it need not wait any longer or the queue is too large.
    pub fn pop(&mut self) -> Option<Event> {
        let (place, first) = self.queue.first_key_value()?;
        let place = *place;
        if let (Event::Message(held), true) = (&first.event, first.is_waiting) {
            if self.memory <= self.limit() {
                return None;
            }
            self.settle(RequestId::of_held(held), None);
        }
        self.remove(place)
    }

    fn remove(&mut self, place: u64) -> Option<Event> {
        let Queued { event, connection, memory, .. } = self.queue.remove(&place)?;
        self.memory -= memory;
        if let Some(connection) = connection {
            self.by_connection.remove(&(connection, place));
        }
        if let Event::Message(held) = &event {
            self.places.remove(&RequestId::of_held(held));
        }
        Some(event)
    }
}

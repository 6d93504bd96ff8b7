//! Gives each half of an exchange what a question needs of the other one.
//!
//! A response gets the values that were kept of its request. A request that needs its response waits in a queue,
//! together with what must not overtake it. If the sink allows it, a request that holds up too much steps aside.

use std::collections::BTreeMap;
use std::collections::hash_map::Entry;
use std::ops::RangeInclusive;

use foldhash::HashMap;

use crate::capture::tcp::Opening;
use crate::capture::{
    CaptureNote, ClosedConnection, Gap, OtherHalf, OwnedMessage, QUEUE_OVERHEAD, RequestId, RequestQueue,
    Unanswered, queued_memory,
};
use crate::protocol::schema::Direction;
use crate::query::expression::{Column, Row};
use crate::support::budget::{Budget, Share};

/// A request steps aside when the queue takes this part of the memory. The rest is for the requests that have done so.
const QUEUE_DIVISOR: usize = 8;

/// What a session has reported.
pub(super) enum Event {
    Message(Box<OwnedMessage>),
    Note(Box<CaptureNote>),
    Opened(u64, Box<Opening>),
    Gap(Box<Gap>),
    Closed(Box<ClosedConnection>),
}

pub(super) struct Queued {
    event: Event,
    connection: Option<u64>,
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
    /// The values of the requests that have no response yet, and their memory.
    asked: BTreeMap<RequestId, OtherHalf>,
    asked_memory: usize,
    pub queue: RequestQueue<Queued>,
    /// The requests that have stepped aside. Each returns to its place when its wait ends.
    aside: RequestQueue<Queued>,
    /// The number of events in both queues, for each connection that has any.
    by_connection: HashMap<u64, usize>,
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
            asked_memory: 0,
            queue: RequestQueue::default(),
            aside: RequestQueue::default(),
            by_connection: HashMap::default(),
            budget: budget.clone(),
        })
    }

    fn limit(&self) -> usize {
        self.budget.limit(Share::Buffers)
    }

    fn memory(&self) -> usize {
        self.asked_memory + self.queue.memory() + self.aside.memory()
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
        if self.queue.is_empty() && self.memory() + values.memory() > self.limit() {
            return self.budget.report("some responses lack the values of their requests");
        }
        self.asked_memory += values.memory();
        self.asked.insert(request, values);
    }

    /// Takes the values that were kept of a request.
    pub fn take_asked(&mut self, request: RequestId) -> Option<OtherHalf> {
        let values = self.asked.remove(&request)?;
        self.asked_memory -= values.memory();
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
        let mut all = self.queue.held_among(requests.clone());
        all.extend(self.aside.held_among(requests.clone()));
        all.extend(self.asked.range(requests).map(|(request, _)| *request));
        for request in all {
            self.give_up(request, reason);
        }
    }

    fn settle(&mut self, request: RequestId, response: Option<OtherHalf>) {
        self.aside.move_to(request, &mut self.queue);
        let queued = self.queue.settle(request, response.as_ref().map_or(0, OtherHalf::memory));
        let Some(Queued { event: Event::Message(held), .. }) = queued else { return };
        if response.is_none() {
            self.budget.report("some requests were processed without their responses");
        }
        held.set_other_half(response);
    }

    pub fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }

    /// Whether a request is in the queue, or has stepped aside.
    pub fn holds(&self, request: RequestId) -> bool {
        self.queue.holds(request) || self.aside.holds(request)
    }

    /// Whether anything of a connection is in the queue.
    pub fn holds_connection(&self, connection: u64) -> bool {
        self.by_connection.contains_key(&connection)
    }

    /// A request in the queue.
    pub fn held(&mut self, request: RequestId) -> Option<&mut OwnedMessage> {
        match &mut self.queue.get_mut(request)?.event {
            Event::Message(held) => Some(held),
            _ => None,
        }
    }

    /// Adds an event to the queue.
    pub fn push(&mut self, mut event: Event, connection: Option<u64>, is_waiting: bool) {
        let (memory, request) = match &mut event {
            Event::Message(held) => {
                let message = held.message();
                (queued_memory(&message), Some(RequestId::of(&message)))
            }
            _ => (QUEUE_OVERHEAD, None),
        };
        if let Some(connection) = connection {
            *self.by_connection.entry(connection).or_default() += 1;
        }
        self.queue.push(Queued { event, connection }, memory, request);
        // A request that only stays behind others must still be found, so that its response does not overtake it.
        if !is_waiting && let Some(request) = request {
            self.queue.settle(request, 0);
        }
    }

    /// Takes a request out of the queue, ahead of its turn.
    pub fn take(&mut self, request: RequestId) -> Option<Event> {
        let queued = self.queue.take(request)?;
        Some(self.leave(queued))
    }

    /// Lets the requests at the head of a long queue step aside, so that the events behind them can go on.
    pub fn make_way(&mut self) {
        while self.asked_memory + self.queue.memory() > self.limit() / QUEUE_DIVISOR
            && let Some((first, _)) = self.queue.first_waiting()
        {
            self.queue.move_to(first, &mut self.aside);
        }
        if self.aside.memory() > self.limit() - self.limit() / QUEUE_DIVISOR
            && let Some((oldest, _)) = self.aside.first_waiting()
        {
            self.settle(oldest, None);
        }
    }

    /// Takes the first event, if it need not wait any longer or the queue is too large.
    pub fn pop(&mut self) -> Option<Event> {
        if let Some((first, _)) = self.queue.first_waiting() {
            if self.memory() <= self.limit() {
                return None;
            }
            self.settle(first, None);
        }
        let queued = self.queue.pop()?;
        Some(self.leave(queued))
    }

    fn leave(&mut self, queued: Queued) -> Event {
        if let Some(connection) = queued.connection
            && let Entry::Occupied(mut count) = self.by_connection.entry(connection)
        {
            *count.get_mut() -= 1;
            if *count.get() == 0 {
                count.remove();
            }
        }
        queued.event
    }
}

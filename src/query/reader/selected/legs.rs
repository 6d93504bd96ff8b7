//! The way into the selection for a sink that needs to know about relays.
//!
//! If it counts relayed exchanges once, the messages of a connection wait here while that may be a second leg. All that
//! follows them waits too, so the sink sees the same order as without a relay. If it keeps both legs, nothing waits.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use super::Selected;
use crate::capture::relays::{Leg, Pairing};
use crate::capture::tcp::Opening;
use crate::capture::{
    CaptureNote, ClosedConnection, Gap, LegUse, Message, Note, OwnedMessage, PointsNote, QUEUE_OVERHEAD,
    Segment, Sink, TopicNames, queued_memory,
};
use crate::inspect::walk::named_ids;
use crate::support::budget::{Budget, Share};

/// How long a prompt sink waits for a doubt in a live capture, whose own clock stands still without packets.
const LIVE_WAIT: Duration = Duration::from_secs(1);

/// The legs of the connections, and what waits for them.
pub(super) struct Legs {
    pub pairing: Pairing,
    purpose: LegUse,
    queue: VecDeque<Waiting>,
    /// When the first of the queue was found waiting in a live capture.
    stuck_since: Option<Instant>,
    /// The names of topic ids, for the messages that have waited.
    names: Option<TopicNames>,
    /// Whether any message has been on a second leg.
    has_relay: bool,
    /// The names that clients know, once a relay has given a topic id another one than the broker.
    client_names: Option<TopicNames>,
    /// The memory of the queue, and its limit, in bytes.
    memory: usize,
    limit: usize,
}

struct Waiting {
    arrival: Arrival,
    memory: usize,
}

/// What waits in the queue.
pub(super) enum Arrival {
    /// A message, with what its connection was when it arrived.
    Message(Box<OwnedMessage>, Leg),
    Segment(Segment<'static>),
    Text(Box<Note>),
    Note(Box<CaptureNote>),
    Opened(u64, Box<Opening>),
    Gap(Box<Gap>),
    Closed(Box<ClosedConnection>),
}

impl Legs {
    pub fn new(purpose: LegUse, budget: &Budget) -> Legs {
        let pairing = match purpose {
            LegUse::CountOnce | LegUse::ClientOnly => Pairing::new(budget),
            // The rows are complete even if pairing runs out of memory, so that must not be reported.
            LegUse::KeepBoth => Pairing::new(&Budget::new(budget.bytes() / 4)),
        };
        // The analysis has a queue of its own behind this one.
        let limit = budget.limit(Share::Buffers) / 2;
        Legs {
            pairing,
            purpose,
            queue: VecDeque::new(),
            stuck_since: None,
            names: None,
            has_relay: false,
            client_names: None,
            memory: 0,
            limit,
        }
    }

    /// Takes the names for a message on a client's leg, if they differ from the usual `names`. Those are the broker's,
    /// since its response comes first.
    fn take_client_names(&mut self, message: &Message<'_>, names: &TopicNames) -> Option<TopicNames> {
        if !self.has_relay {
            return None;
        }
        let data = message.tree.data(message.frame.bytes);
        if let Some(client_names) = &mut self.client_names {
            client_names.learn_from_message(message.tree, data);
        }
        if message.tree.names_topics() && message.tree.is_sound() {
            named_ids(message.tree, data, |id, name| {
                if names.stated_name(&id).is_some_and(|known| known != name) {
                    self.client_names.get_or_insert_with(|| names.clone()).rename(id, name);
                }
            });
        }
        self.client_names.take()
    }

    fn push(&mut self, arrival: Arrival, heap: usize) {
        // The queue can be half empty.
        let memory = 2 * size_of::<Waiting>() + heap;
        self.memory += memory;
        self.queue.push_back(Waiting { arrival, memory });
    }

    /// Takes what comes first, unless it is a message in doubt that can still wait.
    fn pop(&mut self, is_at_end: bool) -> Option<Arrival> {
        if let Arrival::Message(held, leg @ Leg::InDoubt) = &mut self.queue.front_mut()?.arrival {
            let connection = held.facts().connection;
            *leg = match self.pairing.leg(connection) {
                Leg::InDoubt if is_at_end => self.pairing.decide(connection),
                Leg::InDoubt if self.memory > self.limit => self.pairing.decide_early(connection),
                Leg::InDoubt => return None,
                decided => decided,
            };
        }
        let first = self.queue.pop_front()?;
        self.memory -= first.memory;
        self.stuck_since = None;
        Some(first.arrival)
    }
}

impl Selected<'_, '_> {
    /// Passes on a message with its leg, now or later.
    pub(super) fn enter_with_leg(&mut self, message: &mut Message<'_>, names: &TopicNames) {
        let Some(legs) = &mut self.state.legs else { return self.enter(message, names) };
        let leg = legs.pairing.add_message(message);
        if legs.purpose == LegUse::KeepBoth {
            return self.enter(message, names);
        }
        let known = legs.names.get_or_insert_with(|| names.clone());
        known.follow(names, message.tree, message.tree.data(message.frame.bytes));
        if legs.queue.is_empty() && leg != Leg::InDoubt {
            return self.enter_as(leg, message, names);
        }
        let heap = queued_memory(message);
        legs.push(Arrival::Message(Box::new(OwnedMessage::of(message)), leg), heap);
        self.release_legs(false);
    }

    /// Puts something in the queue if a message waits there. Returns whether it did.
    #[inline]
    pub(super) fn waits_for_legs(&mut self, arrival: impl FnOnce() -> Arrival) -> bool {
        let Some(legs) = self.state.legs.as_mut().filter(|legs| !legs.queue.is_empty()) else { return false };
        let arrival = arrival();
        let heap = if matches!(arrival, Arrival::Segment(_)) { 0 } else { QUEUE_OVERHEAD };
        legs.push(arrival, heap);
        if legs.memory > legs.limit {
            self.release_legs(false);
        }
        true
    }

    /// Decides the remaining doubts, and names the relays.
    pub(super) fn finish_legs(&mut self) {
        self.release_legs(true);
        let Some(legs) = &mut self.state.legs else { return };
        if let Some(text) = legs.pairing.finish(legs.purpose) {
            self.enter_note(&CaptureNote::Points(Box::new(PointsNote::Relays(text))));
        }
    }

    /// Decides the doubts that have kept a prompt sink waiting for too long.
    pub(super) fn release_stuck_legs(&mut self) {
        if self.state.needs.is_prompt
            && let Some(legs) = self.state.legs.as_mut().filter(|legs| !legs.queue.is_empty())
            && legs.stuck_since.get_or_insert_with(Instant::now).elapsed() >= LIVE_WAIT
        {
            self.release_legs(true);
        }
    }

    fn release_legs(&mut self, is_at_end: bool) {
        while !self.is_done()
            && let Some(legs) = &mut self.state.legs
            && let Some(arrival) = legs.pop(is_at_end)
        {
            match arrival {
                Arrival::Message(mut held, leg) => {
                    let Some(names) = legs.names.take() else { return };
                    self.enter_as(leg, &mut held.message(), &names);
                    if let Some(legs) = &mut self.state.legs {
                        legs.names = Some(names);
                    }
                }
                Arrival::Segment(segment) => self.sink.see_segment(&segment),
                Arrival::Text(note) => self.tell(&note),
                Arrival::Note(note) => self.enter_note(&note),
                Arrival::Opened(number, opening) => self.enter_opened(number, &opening),
                Arrival::Gap(gap) => self.enter_gap(&gap),
                Arrival::Closed(connection) => self.enter_closed(&connection),
            }
        }
    }

    fn enter_as(&mut self, leg: Leg, message: &mut Message<'_>, names: &TopicNames) {
        let Some(legs) = &mut self.state.legs else { return };
        if let Leg::Second(first) = leg {
            legs.has_relay = true;
            return self.enter(
                &mut Message { first_leg: Some(&first), tree: &mut *message.tree, ..*message },
                names,
            );
        }
        let Some(names) = legs.take_client_names(message, names) else { return self.enter(message, names) };
        let mut summary = message.summary.clone();
        if message.tree.is_only_section() {
            summary.take(message.tree, message.tree.data(message.frame.bytes), &names);
            summary.drop_doubtful_error(message.identity);
        }
        self.enter(&mut Message { summary: &summary, tree: &mut *message.tree, ..*message }, &names);
        if let Some(legs) = &mut self.state.legs {
            legs.client_names = Some(names);
        }
    }
}

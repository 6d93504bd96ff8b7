//! The queue in which requests wait for their responses, together with what must not overtake them.
//!
//! It knows the order, which requests still wait, and the memory. Its users decide when a wait ends.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use super::{CaptureNote, Message, OwnedMessage, TopicNames};

/// An estimate of the memory for the small allocations of an item in a queue, in bytes.
pub(crate) const QUEUE_OVERHEAD: usize = 512;

/// A request. Those of a connection follow each other.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct RequestId {
    pub connection: u64,
    pub number: u64,
}

impl RequestId {
    pub fn of(request: &Message<'_>) -> RequestId {
        RequestId { connection: request.connection, number: request.number }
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

/// Items in the order of their arrival.
pub(crate) struct RequestQueue<T> {
    /// By their places, which count the arrivals from 1.
    entries: BTreeMap<u64, QueueEntry<T>>,
    arrived: u64,
    /// The places of the items that were pushed as waiting requests.
    places: BTreeMap<RequestId, u64>,
    memory: usize,
    /// The names of topic ids so far, for the messages that have waited.
    pub names: Option<TopicNames>,
}

struct QueueEntry<T> {
    item: T,
    request: Option<RequestId>,
    is_waiting: bool,
    memory: usize,
}

impl<T> Default for RequestQueue<T> {
    fn default() -> Self {
        RequestQueue { entries: BTreeMap::new(), arrived: 0, places: BTreeMap::new(), memory: 0, names: None }
    }
}

/// The memory that an item with a copy of a message takes in a queue, in bytes.
pub(crate) fn queued_memory(message: &Message<'_>) -> usize {
    OwnedMessage::memory_for(message) + QUEUE_OVERHEAD
}

impl<T> RequestQueue<T> {
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// The memory that the items take, in bytes.
    pub fn memory(&self) -> usize {
        self.memory
    }

    /// Keeps up with the names of topic ids. Called for every message, queued or not.
    pub fn follow_names(&mut self, message: &Message<'_>, names: &TopicNames) {
        let known = self.names.get_or_insert_with(|| names.clone());
        known.follow(names, message.tree, message.tree.data(message.frame.bytes));
    }

    /// Adds an item that takes this number of bytes. If it is a `request`, it waits.
    pub fn push(&mut self, item: T, memory: usize, request: Option<RequestId>) {
        self.arrived += 1;
        self.insert(self.arrived, QueueEntry { item, request, is_waiting: request.is_some(), memory });
    }

    /// Whether a request is in the queue, still waiting or not.
    pub fn holds(&self, request: RequestId) -> bool {
        self.places.contains_key(&request)
    }

    /// Whether a request still waits.
    pub fn awaits(&self, request: RequestId) -> bool {
        self.places.get(&request).is_some_and(|place| self.entries[place].is_waiting)
    }

    /// The requests in a range that are in the queue.
    pub fn held_among(&self, requests: RangeInclusive<RequestId>) -> Vec<RequestId> {
        self.places.range(requests).map(|(request, _)| *request).collect()
    }

    pub fn get_mut(&mut self, request: RequestId) -> Option<&mut T> {
        Some(&mut self.entries.get_mut(self.places.get(&request)?)?.item)
    }

    /// Ends the wait of a request, if it waits. Returns its item, to which the caller adds this number of bytes.
    pub fn settle(&mut self, request: RequestId, added_memory: usize) -> Option<&mut T> {
        let entry = self.entries.get_mut(self.places.get(&request)?).filter(|entry| entry.is_waiting)?;
        entry.is_waiting = false;
        entry.memory += added_memory;
        self.memory += added_memory;
        Some(&mut entry.item)
    }

    /// The first item, if it is a request that still waits.
    pub fn first_waiting(&self) -> Option<(RequestId, &T)> {
        let (_, first) = self.entries.first_key_value().filter(|(_, first)| first.is_waiting)?;
        Some((first.request?, &first.item))
    }

    /// Removes the first item, whether it waits or not.
    pub fn pop(&mut self) -> Option<T> {
        Some(self.remove(*self.entries.first_key_value()?.0)?.item)
    }

    /// Removes a request ahead of its turn.
    pub fn take(&mut self, request: RequestId) -> Option<T> {
        Some(self.remove(*self.places.get(&request)?)?.item)
    }

    /// Moves a request to a queue that gets no other items, or back. It keeps its place in the order.
    pub fn move_to(&mut self, request: RequestId, other: &mut RequestQueue<T>) {
        if let Some(&place) = self.places.get(&request)
            && let Some(entry) = self.remove(place)
        {
            other.insert(place, entry);
        }
    }

    /// Removes the items after a place that are not wanted. Returns the last place, after which a later call can go on.
    pub fn retain_after(&mut self, start: u64, mut is_wanted: impl FnMut(&mut T) -> bool) -> u64 {
        let mut unwanted = Vec::new();
        for (place, entry) in self.entries.range_mut(start + 1..) {
            if !is_wanted(&mut entry.item) {
                unwanted.push(*place);
            }
        }
        for place in unwanted {
            self.remove(place);
        }
        self.arrived
    }

    fn insert(&mut self, place: u64, entry: QueueEntry<T>) {
        if let Some(request) = entry.request {
            self.places.insert(request, place);
        }
        self.memory += entry.memory;
        self.entries.insert(place, entry);
    }

    fn remove(&mut self, place: u64) -> Option<QueueEntry<T>> {
        let entry = self.entries.remove(&place)?;
        if let Some(request) = entry.request {
            self.places.remove(&request);
        }
        self.memory -= entry.memory;
        Some(entry)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FIRST: RequestId = RequestId { connection: 2, number: 1 };
    const SECOND: RequestId = RequestId { connection: 1, number: 3 };

    fn queue() -> RequestQueue<&'static str> {
        let mut queue = RequestQueue::default();
        queue.push("first", 10, Some(FIRST));
        queue.push("note", 1, None);
        queue.push("second", 20, Some(SECOND));
        queue
    }

    #[test]
    fn a_wait_ends_once_and_changes_no_order() {
        let mut queue = queue();
        assert_eq!(queue.held_among(RequestId::all_of(1)), [SECOND]);
        assert_eq!(queue.settle(SECOND, 5), Some(&mut "second"));
        assert_eq!(queue.settle(SECOND, 5), None);
        assert!(queue.holds(SECOND) && !queue.awaits(SECOND) && queue.awaits(FIRST));
        assert_eq!((queue.first_waiting(), queue.memory()), (Some((FIRST, &"first")), 36));
        assert_eq!(Vec::from_iter(std::iter::from_fn(|| queue.pop())), ["first", "note", "second"]);
        assert!(queue.memory() == 0 && !queue.holds(FIRST));
    }

    #[test]
    fn a_request_returns_to_its_place() {
        let mut queue = queue();
        let mut aside = RequestQueue::default();
        queue.move_to(FIRST, &mut aside);
        assert_eq!((queue.first_waiting(), queue.memory(), aside.memory()), (None, 21, 10));
        aside.move_to(FIRST, &mut queue);
        assert_eq!((queue.pop(), aside.is_empty()), (Some("first"), true));
    }

    #[test]
    fn no_item_is_asked_about_twice() {
        let mut queue = queue();
        let last = queue.retain_after(0, |item| *item != "note");
        queue.push("third", 1, None);
        queue.retain_after(last, |_| false);
        assert_eq!(Vec::from_iter(std::iter::from_fn(|| queue.pop())), ["first", "second"]);
    }
}

//! The order of the list.
//!
//! Messages are ranked in steps, while the input is read and keys are pressed. Until its turn, a message keeps its place
//! behind the ranked ones, so the list is complete at all times.

use super::entry::IndexedMessage;

/// The memory for each ranked message, in bytes. A merge needs room too.
pub const RANK_MEMORY: usize = 2 * size_of::<Rank>();

/// A column to sort by.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SortKey {
    /// The slowest first.
    Latency,
    /// The largest first.
    Size,
    /// By the first byte. The numbers of messages go by their last byte.
    Time,
}

impl SortKey {
    /// The heading of its column.
    pub fn name(self) -> &'static str {
        match self {
            SortKey::Latency => "latency",
            SortKey::Size => "size",
            SortKey::Time => "time",
        }
    }

    /// A word for the message at the top.
    pub fn top(self) -> &'static str {
        match self {
            SortKey::Latency => "slowest",
            SortKey::Size => "largest",
            SortKey::Time => "earliest",
        }
    }

    /// A number that is lower for an earlier place.
    fn value(self, entry: &IndexedMessage) -> Option<i64> {
        match self {
            SortKey::Latency => entry.message.facts.latency.map(|latency| latency.last.saturating_neg()),
            SortKey::Size => i64::try_from(entry.message.facts.size).ok().map(|size| -size),
            SortKey::Time => entry.time().map(|time| time.0),
        }
    }
}

/// Maps the places in the sorted list to positions in the unsorted one.
#[derive(Default)]
pub struct Ranking {
    /// `None` for the order of the input.
    pub key: Option<SortKey>,
    ranks: Vec<Rank>,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    value: i64,
    position: usize,
}

impl Ranking {
    /// A ranking without messages.
    pub fn new(key: Option<SortKey>) -> Ranking {
        Ranking { key, ranks: Vec::new() }
    }

    /// The position of the first message without a rank.
    pub fn next_position(&self) -> usize {
        self.ranks.len()
    }

    /// Adds that message. It will come last if it has no value, or could not be read.
    pub fn add(&mut self, entry: Option<&IndexedMessage>) {
        let value = self.key.zip(entry).and_then(|(key, entry)| key.value(entry));
        self.ranks.push(Rank { value: value.unwrap_or(i64::MAX), position: self.ranks.len() });
    }

    /// Moves the added messages to their places.
    pub fn merge(&mut self) {
        // Unlike the unstable sort, this one takes linear time for the part that is in order.
        self.ranks.sort();
    }

    /// The position of the message at a place.
    pub fn position(&self, place: usize) -> usize {
        self.ranks.get(place).map_or(place, |rank| rank.position)
    }

    /// The place of the message at a position.
    pub fn place(&self, position: usize) -> usize {
        self.ranks.iter().position(|rank| rank.position == position).unwrap_or(position)
    }
}

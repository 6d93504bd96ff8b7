//! Finds requests of any connection by a hash of their content.

use std::collections::{BTreeSet, VecDeque};

use crate::support::budget::{Budget, Share};

/// The most entries that are kept, and the memory for buffers that a budget must have for each, in bytes.
const MAX_ENTRIES: usize = 1 << 15;
const MIN_ENTRIES: usize = 64;
const BUFFERS_PER_ENTRY: usize = 4096;
/// The number of usable entries among which the best one is looked for.
const SEARCHED: usize = 32;

/// A request of a first leg.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct RequestPlace {
    pub number: u64,
    pub connection: u64,
}

/// What an entry is worth to a search.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Fit {
    /// It is of no use to any search, and is removed.
    Stale,
    Unfit,
    Possible,
    Best,
}

/// The latest entries. Each is removed once, so searches take constant time on average.
pub struct Lookup {
    entries: BTreeSet<(u64, RequestPlace)>,
    order: VecDeque<(u64, RequestPlace)>,
    capacity: usize,
}

impl Lookup {
    pub fn new(budget: &Budget) -> Lookup {
        let capacity = (budget.limit(Share::Buffers) / BUFFERS_PER_ENTRY).clamp(MIN_ENTRIES, MAX_ENTRIES);
        Lookup { entries: BTreeSet::new(), order: VecDeque::new(), capacity }
    }

    pub fn add(&mut self, key: u64, place: RequestPlace) {
        if self.order.len() == self.capacity
            && let Some(oldest) = self.order.pop_front()
        {
            self.entries.remove(&oldest);
        }
        self.entries.insert((key, place));
        self.order.push_back((key, place));
    }

    /// The oldest of the requests with a key that fit best.
    pub fn find(&mut self, key: u64, fit: impl Fn(RequestPlace) -> Fit) -> Option<RequestPlace> {
        let [first, last] =
            [0, u64::MAX].map(|bound| (key, RequestPlace { number: bound, connection: bound }));
        let mut stale = Vec::new();
        let mut found = None;
        for (seen, &(_, place)) in self.entries.range(first..=last).enumerate() {
            match fit(place) {
                Fit::Stale => stale.push((key, place)),
                Fit::Unfit => {}
                Fit::Possible => found = found.or(Some(place)),
                Fit::Best => {
                    found = Some(place);
                    break;
                }
            }
            if seen >= stale.len() + SEARCHED {
                break;
            }
        }
        for entry in &stale {
            self.entries.remove(entry);
        }
        found
    }
}

//! The messages of the row `others`. Adding up the rows beyond the top would count a message once for each of its keys,
//! and which keys those are is only known at the end. So messages are also counted by their whole sets of keys.

use foldhash::HashSet;

use super::MessageCounts;
use super::sums::{Addition, KeyId};
use crate::analysis::rows::{Counts, account};
use crate::support::budget::{self, Account, Budget, HeapSize};

impl HeapSize for Vec<KeyId> {
    fn heap_size(&self) -> usize {
        size_of::<Self>() + size_of_val(&self[..])
    }
}

pub(super) struct Overlaps {
    by_keys: budget::Table<Vec<KeyId>, MessageCounts>,
    /// The messages with so many keys that one must be beyond the top.
    beyond_top: MessageCounts,
    all: MessageCounts,
    top: usize,
    has_shared_messages: bool,
    latencies: Account,
    /// A budget of its own: if it runs out, the rows are still complete.
    budget: Budget,
}

impl Overlaps {
    /// `budget` is only for these counts.
    pub fn new(top: usize, budget: Budget) -> Overlaps {
        Overlaps {
            by_keys: budget::Table::new(account(&budget)),
            beyond_top: MessageCounts::default(),
            all: MessageCounts::default(),
            top,
            has_shared_messages: false,
            latencies: account(&budget),
            budget,
        }
    }

    /// Adds something that counts under each of these keys, which are sorted and distinct.
    pub fn add(&mut self, keys: &[KeyId], addition: Addition) {
        self.has_shared_messages |= keys.len() > 1;
        addition.apply(&mut self.all, &mut self.latencies);
        // Two keys can still become one, when a topic id gets its name.
        let counts = if keys.len() / 2 > self.top {
            Some(&mut self.beyond_top)
        } else {
            self.by_keys.get_or_default(keys)
        };
        if let Some(counts) = counts {
            addition.apply(counts, &mut self.latencies);
        }
    }

    /// Corrects the plain sum of the rows that are not `shown`. Returns whether it is exact.
    pub fn correct(self, sum: &mut MessageCounts, shown: &HashSet<KeyId>) -> bool {
        if !self.has_shared_messages {
            return true;
        }
        if !self.budget.incomplete().is_empty() {
            *sum = MessageCounts {
                requests: sum.requests.min(self.all.requests),
                responses: sum.responses.min(self.all.responses),
                bytes: sum.bytes.min(self.all.bytes),
                errors: sum.errors.min(self.all.errors),
                ..MessageCounts::default()
            };
            return false;
        }
        *sum = self.beyond_top;
        for (keys, counts) in self.by_keys.iter() {
            if !keys.iter().all(|key| shown.contains(key)) {
                sum.merge(counts);
            }
        }
        true
    }
}

//! The figures of the row `others`. Adding up the rows beyond the top would count a message once for each of its keys,
//! and which keys those are is only known at the end. So messages are also counted by their whole sets of keys.

use foldhash::HashSet;

use super::sums::{Addition, KeyId};
use super::{Amount, MessageCounts, ValueCounts};
use crate::analysis::rows::{Counts, account};
use crate::support::budget::{self, Account, Budget, HeapSize};

impl HeapSize for Vec<KeyId> {
    fn heap_size(&self) -> usize {
        size_of::<Self>() + size_of_val(&self[..])
    }
}

pub(super) struct Overlaps {
    by_keys: budget::Table<Vec<KeyId>, MessageCounts>,
    /// The rows with several keys. Most have one.
    shared_amounts: budget::Table<Vec<KeyId>, Amount>,
    /// The messages with so many keys that one must be beyond the top.
    beyond_top: MessageCounts,
    all: MessageCounts,
    top: usize,
    has_any: bool,
    latencies: Account,
    /// A budget of its own: if it runs out, the rows are still complete.
    budget: Budget,
}

impl Overlaps {
    /// `budget` is only for these counts.
    pub fn new(top: usize, budget: Budget) -> Overlaps {
        Overlaps {
            by_keys: budget::Table::new(account(&budget)),
            shared_amounts: budget::Table::new(account(&budget)),
            beyond_top: MessageCounts::default(),
            all: MessageCounts::default(),
            top,
            has_any: false,
            latencies: account(&budget),
            budget,
        }
    }

    /// Adds something that counts under each of these keys, which are sorted and distinct.
    pub fn add(&mut self, keys: &[KeyId], addition: Addition) {
        self.has_any |= keys.len() > 1;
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

    /// Adds a row that counts under each of these keys.
    pub fn add_amount(&mut self, keys: &[KeyId], amount: Amount) {
        if keys.len() > 1 && amount != Amount::default() {
            self.has_any = true;
            if let Some(shared) = self.shared_amounts.get_or_default(keys) {
                shared.merge(&amount);
            }
        }
    }

    /// Corrects the plain sum of the rows that are not `shown`. Returns whether it is exact.
    pub fn correct(self, others: &mut ValueCounts, shown: &HashSet<KeyId>) -> bool {
        if !self.has_any {
            return true;
        }
        for (keys, shared) in self.shared_amounts.iter() {
            let repeats = keys.iter().filter(|key| !shown.contains(key)).skip(1).count() as u64;
            others.amount.rows -= repeats * shared.rows;
            others.amount.records -= repeats * shared.records;
            others.amount.bytes -= repeats * shared.bytes;
        }
        let sum = &mut others.messages;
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

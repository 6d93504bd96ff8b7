//! The tables in which rules keep their state.

use std::hash::Hash;

use crate::support::budget::{Account, Budget, HeapSize, Share, Table};

pub const MISSING: &str = "findings may be missing";

/// The account for the findings themselves. The tables can be full, but at the end the buffers are free.
pub fn report_account(budget: &Budget) -> Account {
    budget.account(Share::Buffers, MISSING)
}

/// A [`Table`] with plain keys. Each row is also charged `HEAP` bytes for what its value owns, so rules need no
/// bookkeeping for their examples and samples.
pub struct Rows<K, V, const HEAP: usize = 64>(Table<Plain<K>, V>);

/// A key that can be copied, and so owns no memory.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Plain<K>(K);

impl<K: Copy> HeapSize for Plain<K> {}

impl<K: Copy + Eq + Hash, V, const HEAP: usize> Rows<K, V, HEAP> {
    pub fn new(budget: &Budget) -> Self {
        Rows(budget.table(MISSING).with_value_heap(HEAP))
    }

    /// The value of a key, which is added if it is new. `None` if the budget has no room, which is reported.
    pub fn at(&mut self, key: K) -> Option<&mut V>
    where
        V: Default,
    {
        self.at_or(key, V::default)
    }

    /// The same with a function that makes a new value.
    pub(crate) fn at_or(&mut self, key: K, new: impl FnOnce() -> V) -> Option<&mut V> {
        self.0.get_or_insert_with(&Plain(key), || (Plain(key), new()))
    }

    /// Changes the value of a key, which is added if it is new.
    pub fn update(&mut self, key: K, change: impl FnOnce(&mut V))
    where
        V: Default,
    {
        if let Some(value) = self.at(key) {
            change(value);
        }
    }

    /// Takes memory for what a value owns beyond `HEAP`. Returns `false` if the budget has no room, which is reported.
    pub fn charge(&mut self, bytes: usize) -> bool {
        self.0.account().take(bytes)
    }

    pub fn set(&mut self, key: K, value: V) {
        self.0.insert(Plain(key), value);
    }

    // In healthy traffic most tables stay empty, and then no key is hashed.
    pub fn get(&self, key: K) -> Option<&V> {
        if self.is_empty() { None } else { self.0.get(&Plain(key)) }
    }

    pub fn get_mut(&mut self, key: K) -> Option<&mut V> {
        if self.is_empty() { None } else { self.0.get_mut(&Plain(key)) }
    }

    pub fn remove(&mut self, key: K) -> Option<V> {
        if self.is_empty() { None } else { self.0.remove(&Plain(key)) }
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn iter(&self) -> impl Iterator<Item = (K, &V)> + Clone {
        self.0.iter().map(|(key, value)| (key.0, value))
    }
}

//! A hash table that grows within the budget, and reports the keys that it has to refuse.

use std::hash::{BuildHasher, Hash};
use std::sync::Arc;

use foldhash::fast::RandomState;
use hashbrown::{Equivalent, HashTable};

use super::Account;

/// A key that can own memory.
pub trait HeapSize {
    /// The bytes that it has on the heap.
    fn heap_size(&self) -> usize {
        0
    }
}

/// The bytes that an allocator needs for a block besides its content.
const OVERHEAD: usize = 24;

macro_rules! heap_size {
    ($($plain:ty),*; $($owning:ty),*) => {
        $(impl HeapSize for $plain {})*
        $(impl HeapSize for $owning {
            fn heap_size(&self) -> usize {
                self.len() + OVERHEAD
            }
        })*
    };
}
heap_size!(i16, i32, i64, u16, u32, u64, u128, usize, std::net::IpAddr; String, Box<str>, Arc<str>, Vec<u8>);

impl<const N: usize> HeapSize for [u8; N] {}

impl<T: HeapSize> HeapSize for Option<T> {
    fn heap_size(&self) -> usize {
        self.as_ref().map_or(0, T::heap_size)
    }
}

impl<A: HeapSize, B: HeapSize> HeapSize for (A, B) {
    fn heap_size(&self) -> usize {
        self.0.heap_size() + self.1.heap_size()
    }
}

/// A map whose rows are charged to an account. They are in the order of insertion until one is removed, and in
/// the same order in every run.
#[derive(Debug)]
pub struct Table<K, V> {
    rows: Vec<(K, V)>,
    indexes: Indexes,
    hasher: RandomState,
    account: Account,
    /// What each row pays for the memory that its value owns.
    value_heap: usize,
}

impl<K: Hash + Eq + HeapSize, V> Table<K, V> {
    /// An empty table.
    pub fn new(account: Account) -> Self {
        Table {
            rows: Vec::new(),
            indexes: Indexes::default(),
            hasher: RandomState::default(),
            account,
            value_heap: 0,
        }
    }

    /// Lets each row also pay this many bytes for what its value owns. That suits values of a bounded size, which
    /// then need no bookkeeping.
    pub fn with_value_heap(self, bytes: usize) -> Self {
        Table { value_heap: bytes, ..self }
    }

    /// The account, for memory that the values own.
    pub fn account(&mut self) -> &mut Account {
        &mut self.account
    }

    /// The number of rows.
    pub fn len(&self) -> usize {
        self.rows.len()
    }

    /// Whether there are no rows.
    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    /// The value of a key.
    pub fn get<Q: Hash + Equivalent<K> + ?Sized>(&self, key: &Q) -> Option<&V> {
        self.index(key).map(|index| &self.rows[index].1)
    }

    /// The value of a key.
    pub fn get_mut<Q: Hash + Equivalent<K> + ?Sized>(&mut self, key: &Q) -> Option<&mut V> {
        self.index(key).map(|index| &mut self.rows[index].1)
    }

    /// The value of a key. `new` makes its row if there is none. Returns `None` if the budget has no room for
    /// it, which is reported.
    pub fn get_or_insert_with<Q>(&mut self, key: &Q, new: impl FnOnce() -> (K, V)) -> Option<&mut V>
    where
        Q: Hash + Equivalent<K> + ?Sized,
    {
        self.index_or_insert_with(key, new).map(|index| self.at_mut(index))
    }

    /// The same for the index of the row, which is valid until a row is removed.
    pub fn index_or_insert_with<Q>(&mut self, key: &Q, new: impl FnOnce() -> (K, V)) -> Option<usize>
    where
        Q: Hash + Equivalent<K> + ?Sized,
    {
        self.index(key).or_else(|| self.push(new()).is_some().then(|| self.rows.len() - 1))
    }

    /// The row with an index. Panics if there is none.
    pub fn at(&self, index: usize) -> (&K, &V) {
        let (key, value) = &self.rows[index];
        (key, value)
    }

    /// The value of the row with an index. Panics if there is none.
    pub fn at_mut(&mut self, index: usize) -> &mut V {
        &mut self.rows[index].1
    }

    /// The same with a default value.
    pub fn get_or_default<Q>(&mut self, key: &Q) -> Option<&mut V>
    where
        Q: Hash + Equivalent<K> + ToOwned<Owned = K> + ?Sized,
        V: Default,
    {
        self.get_or_insert_with(key, || (key.to_owned(), V::default()))
    }

    /// Sets the value of a key. Returns `false` if the budget has no room for it, which is reported.
    pub fn insert(&mut self, key: K, value: V) -> bool {
        let Some(index) = self.index(&key) else { return self.push((key, value)).is_some() };
        self.rows[index].1 = value;
        true
    }

    /// Gives the row with an index a key that no row has. Returns `false` if the budget has no room, which is reported.
    pub fn rename(&mut self, index: usize, key: K) -> bool {
        if !self.account.take(self.cost(&key)) {
            return false;
        }
        let old = std::mem::replace(&mut self.rows[index].0, key);
        self.account.release(self.cost(&old));
        let Table { rows, indexes, hasher, .. } = self;
        indexes.remove(hasher.hash_one(&old), index);
        indexes.insert(index, &|index| hasher.hash_one(&rows[index].0));
        true
    }

    /// Removes a row. The last row takes its place.
    pub fn remove<Q: Hash + Equivalent<K> + ?Sized>(&mut self, key: &Q) -> Option<V> {
        self.index(key).map(|index| self.remove_at(index))
    }

    /// Removes the rows for which `keep` is false.
    pub fn retain(&mut self, mut keep: impl FnMut(&K, &mut V) -> bool) {
        for index in (0..self.rows.len()).rev() {
            let (key, value) = &mut self.rows[index];
            if !keep(key, value) {
                self.remove_at(index);
            }
        }
    }

    /// The rows.
    pub fn iter(&self) -> impl Iterator<Item = (&K, &V)> + Clone {
        self.rows.iter().map(|(key, value)| (key, value))
    }

    /// The rows.
    pub fn iter_mut(&mut self) -> impl Iterator<Item = (&K, &mut V)> {
        self.rows.iter_mut().map(|(key, value)| (&*key, value))
    }

    /// Takes all rows out of the table.
    pub fn take(&mut self) -> Vec<(K, V)> {
        self.indexes = Indexes::default();
        self.account.release(usize::MAX);
        std::mem::take(&mut self.rows)
    }

    /// The index of the row of a key.
    pub fn index<Q: Hash + Equivalent<K> + ?Sized>(&self, key: &Q) -> Option<usize> {
        let is_it = |&index: &u32| key.equivalent(&self.rows[index as usize].0);
        self.indexes.0.find(self.hasher.hash_one(key), is_it).map(|&index| index as usize)
    }

    /// The memory of a row, with its part of the spare capacity of rows and indexes.
    fn cost(&self, key: &K) -> usize {
        size_of::<(K, V)>() * 5 / 4 + 3 * size_of::<usize>() + key.heap_size() + self.value_heap
    }

    fn push(&mut self, row: (K, V)) -> Option<&mut V> {
        // No budget has room for a row that has no index.
        let cost = if self.rows.len() < u32::MAX as usize { self.cost(&row.0) } else { usize::MAX };
        if !self.account.take(cost) {
            return None;
        }
        let Table { rows, indexes, hasher, .. } = self;
        if rows.len() == rows.capacity() {
            rows.reserve_exact(rows.len() / 4 + 1);
        }
        rows.push(row);
        indexes.insert(rows.len() - 1, &|index| hasher.hash_one(&rows[index].0));
        rows.last_mut().map(|(_, value)| value)
    }

    fn remove_at(&mut self, index: usize) -> V {
        let (key, value) = self.rows.swap_remove(index);
        self.account.release(self.cost(&key));
        let Table { rows, indexes, hasher, .. } = self;
        indexes.remove(hasher.hash_one(&key), index);
        if let Some((moved, _)) = rows.get(index) {
            indexes.replace(hasher.hash_one(moved), rows.len(), index);
        }
        value
    }
}

/// The indexes of the rows, by the hashes of their keys.
///
/// There are over a hundred types of tables. This type is not generic, so that the code that changes a hash table is
/// compiled once for all of them. A lookup mostly waits for memory, so the indexes are small.
#[derive(Default, Debug)]
struct Indexes(HashTable<u32>);

impl Indexes {
    /// Adds the index of a row. `hash_of` returns the hash of any row, which is needed when the table grows.
    fn insert(&mut self, index: usize, hash_of: &dyn Fn(usize) -> u64) {
        self.0.insert_unique(hash_of(index), index as u32, |&index| hash_of(index as usize));
    }

    fn remove(&mut self, hash: u64, index: usize) {
        if let Ok(entry) = self.0.find_entry(hash, |&known| known as usize == index) {
            entry.remove();
        }
    }

    fn replace(&mut self, hash: u64, old: usize, new: usize) {
        if let Some(known) = self.0.find_mut(hash, |&known| known as usize == old) {
            *known = new as u32;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::support::budget::{Budget, Share};

    #[test]
    fn a_table_with_room_is_a_map_and_reports_nothing() {
        let budget = Budget::default();
        let (mut table, mut model) = (Table::new(budget.account(Share::Tables, "rows")), BTreeMap::new());
        let mut random = fastrand::Rng::with_seed(1);
        for value in 0..5000 {
            let key = random.u32(..100);
            if random.bool() {
                assert!(table.insert(key, value));
                model.insert(key, value);
            } else {
                assert_eq!(table.remove(&key), model.remove(&key));
            }
        }
        table.retain(|key, _| key % 2 == 0);
        model.retain(|key, _| key % 2 == 0);
        assert_eq!(BTreeMap::from_iter(table.take()), model);
        assert_eq!(budget.available(Share::Tables), budget.limit(Share::Tables));
        assert_eq!(budget.incomplete(), []);
    }

    #[test]
    fn a_full_table_keeps_its_rows_and_reports_the_others() {
        let budget = Budget::new(1 << 16);
        let mut table = Table::new(budget.account(Share::Tables, "rows are missing"));
        let refused = (0..1000_u32).filter(|&key| !table.insert(key, key)).count();
        assert_eq!((table.len() + refused, table.get(&0), table.get(&999)), (1000, Some(&0), None));
        assert_eq!(budget.incomplete()[0].count, refused as u64);
        assert_eq!(budget.incomplete()[0].to_string(), "incomplete: rows are missing (raise --max-memory)");
    }
}

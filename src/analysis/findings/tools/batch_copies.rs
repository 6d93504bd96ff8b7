//! Copies of compressed batches that wait for their response. A copy is cheaper than decompressing each batch in
//! case its outcome calls for that.

use std::collections::VecDeque;

use super::rows::MISSING;
use crate::support::budget::{Account, Budget, Share};

/// The number of copies. With one more, the oldest is dropped. Its retry is then recognized only if it has
/// the same bytes.
const MAX_COUNT: usize = 64;

pub struct BatchCopies<K> {
    /// The oldest first.
    waiting: VecDeque<(K, Box<[u8]>)>,
    /// The size of the largest copy, and the bytes that are left for all.
    max_size: usize,
    room: usize,
    account: Account,
}

impl<K: Copy + Eq> BatchCopies<K> {
    pub fn new(budget: &Budget, max_size: usize) -> Self {
        BatchCopies {
            waiting: VecDeque::new(),
            max_size,
            room: budget.limit(Share::Tables) / 32,
            account: budget.account(Share::Tables, MISSING),
        }
    }

    pub fn add(&mut self, key: K, bytes: &[u8]) {
        if bytes.len() > self.max_size {
            return;
        }
        while (self.waiting.len() == MAX_COUNT || self.room < bytes.len())
            && let Some((oldest, _)) = self.waiting.front()
        {
            self.remove(*oldest);
        }
        if bytes.len() <= self.room && self.account.take(bytes.len()) {
            self.room -= bytes.len();
            self.waiting.push_back((key, bytes.into()));
        }
    }

    pub fn get(&self, key: K) -> Option<&[u8]> {
        Some(&self.waiting[self.place(key)?].1)
    }

    pub fn remove(&mut self, key: K) -> Option<Box<[u8]>> {
        let (_, copy) = self.waiting.remove(self.place(key)?)?;
        self.room += copy.len();
        self.account.release(copy.len());
        Some(copy)
    }

    fn place(&self, key: K) -> Option<usize> {
        self.waiting.iter().position(|(known, _)| *known == key)
    }
}

//! Every episode of each key, for symptoms whose episodes can have different causes.

use std::hash::Hash;

use super::episodes::{End, Episode, Episodes};
use super::rows::Rows;
use crate::support::budget::Budget;

pub struct EpisodeLog<K, T = ()> {
    open: Rows<K, Episodes<T>, 128>,
    /// By their key and a serial number.
    ended: Rows<(K, u64), Episode<T>, 128>,
    serial: u64,
    matters: fn(&Episode<T>) -> bool,
}

impl<K: Copy + Eq + Hash, T: Default> EpisodeLog<K, T> {
    pub fn new(budget: &Budget) -> Self {
        Self::keeping(budget, |_| true)
    }

    /// A log of the episodes that meet a condition besides their threshold.
    pub fn keeping(budget: &Budget, matters: fn(&Episode<T>) -> bool) -> Self {
        EpisodeLog { open: Rows::new(budget), ended: Rows::new(budget), serial: 0, matters }
    }

    /// Adds one observation to the episodes of a key.
    pub fn update(&mut self, key: K, observe: impl FnOnce(&mut Episodes<T>)) {
        let Some(episodes) = self.open.at(key) else { return };
        observe(episodes);
        if let Some(episode) = episodes.take_ended().filter(self.matters) {
            self.serial += 1;
            self.ended.set((key, self.serial), episode);
        }
    }

    /// The occurrences of a key since its last episode ended.
    pub fn current(&self, key: K) -> Option<&Episode<T>> {
        self.open.get(key)?.current()
    }

    /// Ends the current episode of a key, and frees its row.
    pub fn end(&mut self, key: K, end: End) {
        if self.open.get(key).is_some() {
            self.update(key, |episodes| episodes.end(end));
            self.open.remove(key);
        }
    }

    /// All episodes. Those of one key are in order.
    pub fn iter(&self) -> impl Iterator<Item = (K, &Episode<T>)> {
        let ongoing = self.open.iter().filter_map(|(key, episodes)| Some((key, episodes.ongoing()?)));
        let ended = self.ended.iter().map(|((key, _), episode)| (key, episode));
        ended.chain(ongoing.filter(|(_, episode)| (self.matters)(episode)))
    }
}

/// Notes a party to an episode. Beyond the first ones, a finding is not linked by them.
pub fn note<T: PartialEq>(parties: &mut Vec<T>, party: T) {
    const KEPT: usize = 16;
    if parties.len() < KEPT && !parties.contains(&party) {
        parties.push(party);
    }
}

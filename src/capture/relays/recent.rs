//! The latest messages that can have a twin: an equal message on another connection.

use std::collections::{BTreeMap, VecDeque};
use std::hash::BuildHasher;

use foldhash::fast::FixedState;

use super::FirstLeg;
use super::content::COMPARED;
use crate::capture::{Endpoint, Message, Time};
use crate::support::budget::{Budget, Share};

/// The most messages that are remembered. A relay forwards a message long before so many others have passed.
const MAX_REMEMBERED: usize = 8192;
const MIN_REMEMBERED: usize = 32;
/// The memory for buffers that a budget must have for each of them, in bytes. They take about a twentieth of that.
const BUFFERS_PER_MESSAGE: usize = 4096;
/// The number of equal messages of a [`Group`] that are looked at, on each side of a connection's number.
const SEARCHED: usize = 10;
/// The number of groups that are searched for twins.
const MAX_GROUPS: usize = 32;

/// What is compared of a message.
#[derive(Clone, Copy, Debug)]
pub struct Fingerprint {
    /// A hash of what even a truncated message shows: its size, and the next bytes with the correlation id.
    head: u64,
    /// A hash of the compared bytes. `None` if the capture lacks some of them.
    content: Option<u64>,
}

impl Fingerprint {
    pub fn of(message: &Message<'_>) -> Fingerprint {
        let bytes = message.frame.bytes;
        let start =
            bytes.get(4..).and_then(<[u8]>::first_chunk).map_or(0, |start| u64::from_be_bytes(*start));
        let compared = bytes.get(..message.size.min(COMPARED as u64) as usize);
        Fingerprint {
            head: FixedState::default().hash_one((message.size, start)),
            content: compared.map(|bytes| FixedState::default().hash_one(bytes)),
        }
    }

    /// Whether the messages are equal as far as both were captured.
    pub fn matches(self, other: Fingerprint) -> bool {
        self.head == other.head && self.content.zip(other.content).is_none_or(|(own, other)| own == other)
    }
}

/// The connections to one endpoint, either those from loopback or the others.
///
/// The legs of a relay are nearly always in different groups, and the replicas of a client in the same one. So a search
/// skips a whole fleet in one step.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Group(u64);

impl Group {
    fn new(server: Endpoint, is_from_loopback: bool) -> Group {
        Group(FixedState::default().hash_one((server, is_from_loopback)))
    }

    fn of(leg: FirstLeg) -> Group {
        Group::new(leg.relay, leg.client.address.is_loopback())
    }
}

/// The place of a message in the index. Equal messages are next to each other, by group and connection.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Key {
    head: u64,
    group: Group,
    content: Option<u64>,
    connection: u64,
}

impl Key {
    fn new(fingerprint: Fingerprint, group: Group, connection: u64) -> Key {
        Key { head: fingerprint.head, group, content: fingerprint.content, connection }
    }

    fn of(fingerprint: Fingerprint, leg: FirstLeg) -> Key {
        Key::new(fingerprint, Group::of(leg), leg.connection)
    }

    /// A hash that the equal messages of a group share.
    fn kind(self) -> u64 {
        self.content.unwrap_or(self.head) ^ self.group.0
    }
}

/// A request, or a response whose request is not in the capture.
#[derive(Clone, Copy)]
pub struct RecentMessage {
    pub number: u64,
    /// Its connection, as it would be if it were a first leg.
    pub leg: FirstLeg,
    pub time: Option<Time>,
    key: Key,
}

/// The number of equal messages that a group has had.
#[derive(Clone, Copy, Default)]
struct Tally {
    kind: u64,
    count: u32,
}

/// Messages of one direction. The place of a message is the number of those that were added before it.
pub struct RecentMessages {
    capacity: usize,
    messages: VecDeque<RecentMessage>,
    /// Their numbers, which are searched for each response, and take less of the processor's cache.
    numbers: VecDeque<u64>,
    /// Whether each of them is in the index.
    are_open: VecDeque<bool>,
    first_place: usize,
    /// The places of the messages that can still have a twin.
    index: BTreeMap<Key, usize>,
    /// A kind of message replaces another one with the same slot. Those of a fleet recur too often to be lost.
    tallies: Vec<Tally>,
}

impl RecentMessages {
    pub fn new(budget: &Budget) -> RecentMessages {
        let affordable = budget.limit(Share::Buffers) / BUFFERS_PER_MESSAGE;
        let capacity = affordable.clamp(MIN_REMEMBERED, MAX_REMEMBERED);
        RecentMessages {
            capacity,
            messages: VecDeque::new(),
            numbers: VecDeque::new(),
            are_open: VecDeque::new(),
            first_place: 0,
            index: BTreeMap::new(),
            tallies: vec![Tally::default(); (capacity / 2).next_power_of_two()],
        }
    }

    /// Whether no message can have a twin.
    pub fn is_empty(&self) -> bool {
        self.index.is_empty()
    }

    pub fn add(&mut self, message: &Message<'_>, fingerprint: Fingerprint) {
        if self.messages.len() == self.capacity {
            self.forget_first();
        }
        let leg = as_first_leg(message);
        let key = Key::of(fingerprint, leg);
        if let Some(replaced) = self.index.insert(key, self.first_place + self.messages.len()) {
            self.are_open[replaced - self.first_place] = false;
        }
        self.numbers.push_back(message.number);
        self.are_open.push_back(true);
        self.messages.push_back(RecentMessage { number: message.number, leg, time: message.last.time, key });

        let count = self.count(key).saturating_add(1);
        let slot = self.slot(key);
        self.tallies[slot] = Tally { kind: key.kind(), count };
    }

    /// Notes that a message can have no more twins, as when a request has its response.
    pub fn close(&mut self, number: u64) {
        if let Ok(index) = self.numbers.binary_search(&number) {
            self.close_at(index);
        }
        // Most requests are answered at once, so the queue stays short enough for the processor's cache.
        while self.are_open.front() == Some(&false) {
            self.forget_first();
        }
    }

    /// Drops the messages before a time.
    pub fn forget_before(&mut self, time: Option<Time>) {
        while self.messages.front().is_some_and(|first| first.time < time) {
            self.forget_first();
        }
    }

    /// The number of messages with a fingerprint that the group of a connection has had lately.
    pub fn copies(&self, leg: FirstLeg, fingerprint: Fingerprint) -> u32 {
        self.count(Key::of(fingerprint, leg))
    }

    /// The twins of a message of a connection. Those in its own group are left out unless `is_own_group_wanted`.
    ///
    /// A relay opens a second leg right after the first one, so the connections with the nearest numbers come first.
    pub fn twins(
        &self,
        own: FirstLeg,
        fingerprint: Fingerprint,
        is_own_group_wanted: bool,
    ) -> Vec<RecentMessage> {
        let mut twins = Vec::new();
        let own_group = Group::of(own);
        for group in self.groups_with(fingerprint.head).take(MAX_GROUPS) {
            if group != own_group || is_own_group_wanted {
                twins.extend(self.near(Key::new(fingerprint, group, own.connection)));
            }
        }
        twins.retain(|twin| twin.leg.connection != own.connection);
        twins.sort_by_key(|twin| (twin.leg.connection.abs_diff(own.connection), twin.number));
        twins
    }

    /// The twin on one connection.
    pub fn twin_on(&self, leg: FirstLeg, fingerprint: Fingerprint) -> Option<RecentMessage> {
        self.near(Key::of(fingerprint, leg)).find(|twin| twin.leg == leg)
    }

    /// The connection with a twin for the second leg `own`: `likely` if it has one, or else another to the same endpoint.
    pub fn leg_with_twin(&self, own: u64, likely: FirstLeg, fingerprint: Fingerprint) -> Option<FirstLeg> {
        let is_from_loopback = likely.client.address.is_loopback();
        [is_from_loopback, !is_from_loopback].into_iter().find_map(|is_from_loopback| {
            let key = Key::new(fingerprint, Group::new(likely.relay, is_from_loopback), likely.connection);
            self.near(key).map(|twin| twin.leg).find(|leg| leg.connection != own)
        })
    }

    /// The groups that have a message with a head.
    fn groups_with(&self, head: u64) -> impl Iterator<Item = Group> {
        let first_from = move |group: u64| {
            let start = Key { head, group: Group(group), content: None, connection: 0 };
            let (key, _) = self.index.range(start..).next()?;
            (key.head == head).then_some(key.group)
        };
        std::iter::successors(first_from(0), move |group| first_from(group.0.checked_add(1)?))
    }

    /// Some messages of a key's group that match it, beginning with that of its connection.
    fn near(&self, key: Key) -> impl Iterator<Item = RecentMessage> {
        let first = Key { connection: 0, ..key };
        let last = Key { connection: u64::MAX, ..key };
        // A message that is truncated matches all with its head.
        let other_contents = match key.content {
            Some(_) => Key { content: None, ..first }..=Key { content: None, ..last },
            None => Key { content: Some(0), ..first }..=Key { content: Some(u64::MAX), ..last },
        };
        (self.index.range(key..=last).take(SEARCHED))
            .chain(self.index.range(first..key).rev().take(SEARCHED))
            .chain(self.index.range(other_contents).take(2 * SEARCHED))
            .map(|(_, place)| self.messages[place - self.first_place])
    }

    fn count(&self, key: Key) -> u32 {
        let tally = self.tallies[self.slot(key)];
        if tally.kind == key.kind() { tally.count } else { 0 }
    }

    fn slot(&self, key: Key) -> usize {
        key.kind() as usize & (self.tallies.len() - 1)
    }

    fn close_at(&mut self, index: usize) {
        if std::mem::take(&mut self.are_open[index]) {
            self.index.remove(&self.messages[index].key);
        }
    }

    fn forget_first(&mut self) {
        self.close_at(0);
        self.messages.pop_front();
        self.numbers.pop_front();
        self.are_open.pop_front();
        self.first_place += 1;
    }
}

/// The connection of a message, as it would be if it were a first leg.
pub fn as_first_leg(message: &Message<'_>) -> FirstLeg {
    let [client, relay] = message.ends();
    FirstLeg { connection: message.connection, client, relay }
}

//! What a capture shows about clusters: their brokers, topics, clients, groups and transactions.
//!
//! Only successful operations change it. Names are stored once, and everything else refers to them by keys.

mod brokers;
mod clusters;
mod controller;
mod deletions;
mod groups;
mod history;
mod identities;
mod listeners;
mod members;
mod naming;
mod replacements;
mod sessions;
#[cfg(test)]
mod tests;
mod topics;
mod transactions;

use std::hash::Hash;
use std::net::Ipv4Addr;

use hashbrown::Equivalent;

pub(super) use super::keys::Placement;
pub use super::keys::{ClientKey, ClusterKey, GroupKey, NodeKey, PartitionKey, TopicKey, TransactionKey};
pub use brokers::{AddressSource, Advertised, Departure};
pub(super) use clusters::Clusters;
pub use controller::{ClusterMode, is_control_request};
pub use groups::{Group, Lag};
pub use history::{
    Behind, Change, FetchSilence, Fetcher, FetcherKey, Follower, LeaderChange, LeaderPeriod,
    PartitionHistory, Reassignment, Sign, Truncation, Verdict, codec_name,
};
use identities::Identity;
pub use members::{MemberKey, Presence, Sender, Standing};
use naming::Scoped;
pub(super) use naming::{Name, NameOfId, NamedKey};
pub use topics::Topic;
pub(crate) use transactions::{Fate, Transaction, TransactionActivity};

use super::Client;
use super::coverage::Coverage;
use super::events::{Closed, Details, Exchange, Stamp};
use super::names::short;
use super::terms::ClientRef;
use crate::capture::{Period, Time};
use crate::support::budget::{Account, Budget, HeapSize, Share, Table};

/// A fact, and when it was last seen.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Known<T> {
    pub value: T,
    pub time: Option<Time>,
    /// The number of the message that states it.
    pub message: u64,
}

impl<T> Known<T> {
    fn new(value: T, stamp: Stamp) -> Known<T> {
        Known { value, time: stamp.time, message: stamp.number }
    }
}

/// The name for the keys `OTHERS`.
const UNKNOWN: &str = "(unknown)";

/// The state of the clusters in a capture. Keys tell them apart.
pub struct Cluster {
    pub(super) budget: Budget,
    /// The memory that the values in its tables own.
    owned: Account,
    pub(super) coverage: Coverage,
    start: Option<Time>,
    /// The time of the last message. Unlike `times`, it does not depend on whether segments are added.
    now: Option<Time>,
    clients: Named<Client, Option<Box<Identity>>>,
    brokers: brokers::Brokers,
    pub(super) clusters: Clusters,
    control: controller::Control,
    topics: topics::Topics,
    /// What the last outcome has added to the histories of partitions.
    changes: Vec<(PartitionKey, Change)>,
    fetchers: Table<FetcherKey, Fetcher>,
    sessions: sessions::Sessions,
    groups: Named<Scoped, Group>,
    deleted_offsets: Vec<(GroupKey, PartitionKey)>,
    members: members::Members,
    transactions: Named<Scoped, Transaction>,
    /// The transactional id of each producer id.
    producers: Table<(ClusterKey, i64), TransactionKey>,
    ended: Vec<transactions::Ended>,
    /// The name on the other side of a relay, for what the relay renames.
    other_names: Table<NamedKey, String>,
}

impl Cluster {
    pub(super) fn new(budget: &Budget) -> Cluster {
        Cluster {
            budget: budget.clone(),
            owned: account(budget),
            coverage: Coverage::new(budget),
            start: None,
            now: None,
            clients: Named::new(budget, "some clients are counted together"),
            brokers: brokers::Brokers::new(budget),
            clusters: Clusters::new(budget),
            control: controller::Control::new(budget),
            topics: topics::Topics::new(budget),
            changes: Vec::new(),
            fetchers: table(budget),
            sessions: sessions::Sessions::new(budget),
            groups: Named::new(budget, "some groups are counted together"),
            deleted_offsets: Vec::new(),
            members: members::Members::new(budget),
            transactions: Named::new(budget, "some transactional ids are counted together"),
            producers: table(budget),
            ended: Vec::new(),
            other_names: table(budget),
        }
    }

    /// The times of the first and of the last packet so far.
    pub fn times(&self) -> Option<Period> {
        self.coverage.times()
    }

    /// The time of the last packet so far.
    pub fn last_packet(&self) -> Option<Time> {
        self.times().map(|times| times.end)
    }

    /// When each connection was observed completely.
    pub fn coverage(&self) -> &Coverage {
        &self.coverage
    }

    /// The time of the first message.
    pub fn start(&self) -> Option<Time> {
        self.start
    }

    pub fn client(&self, key: ClientKey) -> &Client {
        static OTHERS: Client = Client { id: None, address: std::net::IpAddr::V4(Ipv4Addr::UNSPECIFIED) };
        self.clients.name(key.0).unwrap_or(&OTHERS)
    }

    pub fn clients(&self) -> impl Iterator<Item = &Client> {
        self.clients.0.iter().map(|(client, _)| client)
    }

    /// The client id, or else the address.
    pub fn client_name(&self, key: ClientKey) -> String {
        let client = self.client(key);
        client.id.as_deref().filter(|id| !id.is_empty()).map_or_else(|| client.address.to_string(), short)
    }

    /// Sets the times of the first and of the last packet so far.
    #[inline]
    pub(super) fn advance(&mut self, times: Option<Period>) {
        if let Some(times) = times {
            self.coverage.advance(Some(times.start));
            self.coverage.advance(Some(times.end));
        }
    }

    pub(super) fn add_message(&mut self, first: Option<Time>, last: Option<Time>) {
        self.start = self.start.or(first);
        self.now = self.now.max(last);
    }

    /// The key of a client, which probably is `guess`.
    pub(super) fn client_key(&mut self, client: ClientRef<'_>, guess: ClientKey) -> ClientKey {
        match self.clients.name(guess.0) {
            Some(known) if client.equivalent(known) => guess,
            _ => ClientKey(self.clients.key(&client, || (client.to_client(), None))),
        }
    }

    /// Adds what a request says about its client.
    pub(super) fn add_request(&mut self, exchange: &mut Exchange) {
        self.add_follower_request(exchange);
        self.members.add_request(exchange);
        self.mark_removal(exchange);
        if exchange.api == crate::protocol::api_keys::INIT_PRODUCER_ID
            && let Some(state) = exchange.transactional_id.and_then(|key| self.transactions.get_mut(key.0))
        {
            state.is_restarting = true;
        }
        if let Details::Versions(versions) = &exchange.details {
            self.add_software(exchange.client, &versions.software_name, &versions.software_version);
        }
    }

    /// Adds a completed exchange, and fills in what follows from earlier ones. `frame` is the response.
    pub(super) fn add_outcome(&mut self, exchange: &mut Exchange, frame: &[u8]) {
        self.add_to_histories(exchange, frame);
        if let Details::Fetch(fetch) = &mut exchange.details {
            fetch.read_batches(frame, &self.budget);
        }
        self.add_to_sessions(exchange);
        self.add_to_followers(exchange);
        self.add_to_topics(exchange);
        self.members.add_outcome(exchange);
        self.mark_removal(exchange);
        self.add_to_groups(exchange);
        self.add_deletions(exchange);
        self.add_to_brokers(exchange);
        self.control.add(exchange);
        self.add_to_transactions(exchange);
    }

    /// Adds the end of a connection.
    pub(super) fn close(&mut self, closed: &Closed<'_>) {
        self.end_session(closed.connection.number);
        self.members.close(closed);
    }
}

fn account(budget: &Budget) -> Account {
    budget.account(Share::Tables, "some brokers, offsets, members or transactions are unknown")
}

fn table<K: Hash + Eq + HeapSize, V>(budget: &Budget) -> Table<K, V> {
    Table::new(account(budget))
}

/// Replaces a value whose memory is charged to an account, if there is room.
fn replace<T>(account: &mut Account, old: &mut T, new: T, memory: impl Fn(&T) -> usize) -> bool {
    let fits = account.take(memory(&new));
    if fits {
        account.release(memory(old));
        *old = new;
    }
    fits
}

/// Names, numbered in the order of their first use, each with a value.
struct Named<K, V>(Table<K, V>);

impl<K: Hash + Eq + HeapSize, V> Named<K, V> {
    fn new(budget: &Budget, what: &'static str) -> Self {
        Named(budget.table(what))
    }

    fn key<Q: Hash + Equivalent<K> + ?Sized>(&mut self, name: &Q, new: impl FnOnce() -> (K, V)) -> u32 {
        self.0.index_or_insert_with(name, new).and_then(|index| index.try_into().ok()).unwrap_or(u32::MAX)
    }

    fn name(&self, key: u32) -> Option<&K> {
        (key != u32::MAX).then(|| self.0.at(key as usize).0)
    }

    fn get(&self, key: u32) -> Option<&V> {
        (key != u32::MAX).then(|| self.0.at(key as usize).1)
    }

    fn get_mut(&mut self, key: u32) -> Option<&mut V> {
        (key != u32::MAX).then(|| self.0.at_mut(key as usize))
    }

    fn iter(&self) -> impl Iterator<Item = (u32, &V)> {
        (0..).zip(self.0.iter().map(|(_, value)| value))
    }
}

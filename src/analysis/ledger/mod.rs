//! The ledger: what became of the offsets of each partition, for each of its readers.
//!
//! A [`Log`] has what was written to a partition, and an [`ReaderAccount`] what one reader was given, skipped and
//! committed there. Both keep ranges of offsets and a few samples of times, so memory follows the partitions and the
//! readers, not the records. Rules, stories and charts follow the changes as [`LedgerEntry`] values.
//!
//! This is the only model of readers. It sees each exchange before any table does, and writes into a Fetch response
//! which records were new, so all of them agree.
//!
//! - Most clients drop a batch that the broker has cut off. Its complete records count only if the next fetch continues
//!   right after them, as with kafka-go.
//! - A response whose request precedes the capture is attributed to the client that sends the next Fetch
//!   request on the connection. All its batches count, since the fetch offset is unknown.
//! - After a truncation, the ranges describe the new records at those offsets.
//!   `records` still includes the lost records that the reader had already received.

mod account;
mod commits;
mod cut_batches;
mod delays;
mod deletions;
mod deliveries;
mod early_responses;
mod handover;
mod log;
mod moves;
mod readers;
pub(super) mod summary;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::hash::Hash;
use std::ops::Range;

pub use account::{MatchedRecords, Reader, ReaderAccount, Tally};
pub use delays::Delays;
pub use deletions::Deletion;
pub use log::{Log, Sending};
pub use moves::{Move, StartReason};

pub use super::intervals::OffsetRanges;
pub use super::keys::AccountKey;

use super::cluster::{ClientKey, Cluster, MemberKey, PartitionKey, TopicKey, TransactionKey};
use super::events::{Closed, Details, Exchange, Fetch};
use crate::capture::{Duration, Time};
use crate::support::budget::{Account, Budget, HeapSize, Share, Table};

/// The accounts of all partitions.
pub struct Ledger {
    logs: Table<PartitionKey, Log>,
    accounts: Table<(Reader, PartitionKey), ReaderAccount>,
    readers: readers::Readers,
    deletions: Table<TopicKey, Deletion>,
    sendings: Table<(TopicKey, ClientKey), Sending>,
    /// The number of records in matching requests that have no acknowledgment in the capture.
    unconfirmed: Table<(TopicKey, ClientKey), u64>,
    transits: Table<(Reader, (TopicKey, ClientKey)), Transit>,
    /// The accounts with a commit in each open transaction.
    uncommitted: Table<TransactionKey, Vec<AccountKey>>,
    /// By connection. `None` if it has had several.
    early_responses: Table<u64, Option<early_responses::EarlyResponse>>,
    /// What those own, and the ranges and samples of accounts.
    memory: Account,
    news: Vec<LedgerEntry>,
    /// Whether any Fetch response had records, also one to a follower or to an unknown client.
    has_fetched_records: bool,
    budget: Budget,
}

const INCOMPLETE: &str = "the offsets of some partitions or consumers were not tracked";

/// The memory for the ranges and samples of a log or an account. They are bounded, and mostly far from their bounds.
const BOOKS_MEMORY: usize = 384;

/// The times from the acknowledgments of one producer to the deliveries to one reader.
struct Transit {
    /// An account of the reader, which can turn out to be that of a group.
    account: AccountKey,
    delays: Delays,
}

/// A change in the ledger.
#[derive(Clone, Debug)]
pub enum LedgerEntry {
    Written(Write),
    /// A reader starts, or continues somewhere else than where it was.
    Moved(AccountKey, Move),
    Delivered(AccountKey, Delivery),
    Committed(AccountKey, Commit),
    Recounted(Recount),
}

/// A correction of the counts in earlier Fetch responses.
#[derive(Clone, Copy, Default, Debug)]
pub struct Recount {
    pub partition: PartitionKey,
    pub client: ClientKey,
    /// The records of a response without a request that turn out to be those of a consumer, or of a follower.
    pub confirmed: u64,
    pub replicated: u64,
    /// The records that seemed new, but that the reader had got before.
    pub repeated: u64,
    /// Whether those responses match the filter.
    pub is_selected: bool,
}

/// A batch that a broker accepted, or that was sent with acks=0.
#[derive(Clone, Copy, Debug)]
pub struct Write {
    pub partition: PartitionKey,
    /// The ages of its oldest and its newest record when it was sent.
    pub ages: Option<(Duration, Duration)>,
    pub records: u64,
    pub bytes: u64,
}

/// The batches of one partition in a response.
#[derive(Clone, Default, Debug)]
pub struct Delivery {
    pub offsets: Range<i64>,
    /// Those of them without a record. Empty unless the capture has writes to the partition.
    pub holes: OffsetRanges,
    /// The records that the reader got for the first time, and those that it had got before.
    pub records: u64,
    pub repeated: u64,
    /// The records that it has got and that a marker in this response aborts.
    pub aborted: u64,
    /// The time since the first new record was acknowledged, if that was captured, and since its timestamp.
    pub waited: Option<Duration>,
    pub age: Option<Duration>,
    /// The time since the response before, if that left nothing to get.
    pub since_end: Option<Duration>,
    /// The time before the request in which the connection had no Fetch request waiting; 0 if it is unknown.
    pub pause: Duration,
    pub is_transactional: bool,
    /// Whether nothing is left that the reader could get.
    pub reaches_end: bool,
}

/// A commit that took effect.
#[derive(Clone, Copy, Debug)]
pub struct Commit {
    pub offset: i64,
    pub before: Option<i64>,
    /// The offset after all that the reader was given, if the capture shows it.
    pub given: Option<i64>,
    pub member: Option<MemberKey>,
}

fn table<K: Hash + Eq + HeapSize, V>(budget: &Budget) -> Table<K, V> {
    budget.table(INCOMPLETE)
}

impl Ledger {
    pub fn new(budget: &Budget) -> Ledger {
        Ledger {
            logs: table(budget).with_value_heap(BOOKS_MEMORY),
            accounts: table(budget),
            readers: readers::Readers::new(budget),
            deletions: table(budget),
            sendings: table(budget),
            unconfirmed: table(budget),
            transits: table(budget),
            uncommitted: table(budget),
            early_responses: table(budget),
            memory: budget.account(Share::Tables, INCOMPLETE),
            news: Vec::new(),
            has_fetched_records: false,
            budget: budget.clone(),
        }
    }

    /// Whether another log or account may be opened. They are large, and would leave no room for the exchanges and the
    /// rows from which all tables are made.
    fn has_room(&self) -> bool {
        let has_room = self.budget.available(Share::Tables) > self.budget.limit(Share::Tables) / 8;
        if !has_room {
            self.budget.report(INCOMPLETE);
        }
        has_room
    }

    /// Charges the ranges and samples of an account before its first fetch, and returns whether there was room. At a
    /// coordinator, most accounts have only commits, and need none.
    fn pay_for_books(&mut self, key: AccountKey) -> bool {
        self.account(key).has_fetched() || self.has_room() && self.memory.take(BOOKS_MEMORY)
    }

    /// Forgets the changes by the last event.
    pub(super) fn clear_news(&mut self) {
        self.news.clear();
    }

    /// Adds a request, whether or not it matches the filter: the books would not balance otherwise.
    pub(super) fn add_request(&mut self, exchange: &Exchange, cluster: &Cluster) {
        let Details::Fetch(fetch) = &exchange.details else { return };
        if fetch.replica.is_some() {
            self.recount_for_follower(exchange);
        } else if consumer_fetch(exchange).is_some() {
            self.book_early_response(exchange.connection, exchange.client, exchange.group(), cluster);
            if !fetch.is_share {
                self.add_fetch_request(exchange, fetch, cluster);
            }
        }
    }

    /// Adds a completed exchange, and fills in what a Fetch response means to its reader.
    pub(super) fn add_outcome(&mut self, exchange: &mut Exchange, frame: &[u8], cluster: &Cluster) {
        self.truncate_logs(cluster);
        self.end_transactions(exchange, cluster);
        self.add_to_logs(exchange, cluster);
        self.add_deletions(exchange);
        self.erase_commits(cluster);
        self.readers.add(exchange, cluster);
        if consumer_fetch(exchange).is_some() {
            self.add_fetch_response(exchange, frame, cluster);
        } else if let Details::Commit(offsets) = &exchange.details {
            self.add_commits(exchange, offsets, cluster);
        }
    }

    /// Adds a response whose request is not in the capture.
    pub(super) fn add_unmatched(&mut self, exchange: &Exchange, frame: &[u8], cluster: &Cluster) {
        self.end_transactions(exchange, cluster);
        self.add_to_logs(exchange, cluster);
        self.keep_early_response(exchange, frame, cluster);
    }

    pub(super) fn add_closed(&mut self, closed: &Closed<'_>, cluster: &Cluster) {
        let connection = closed.connection.number;
        self.book_early_response(connection, closed.client.unwrap_or_default(), None, cluster);
        self.close(connection, closed.hung_up_at());
    }

    /// The changes by the last event.
    pub fn news(&self) -> &[LedgerEntry] {
        &self.news
    }

    pub fn log(&self, partition: PartitionKey) -> Option<&Log> {
        self.logs.get(&partition)
    }

    pub fn logs(&self) -> impl Iterator<Item = (PartitionKey, &Log)> {
        self.logs.iter().map(|(key, log)| (*key, log))
    }

    pub fn account(&self, key: AccountKey) -> &ReaderAccount {
        self.accounts.at(key.index()).1
    }

    pub fn accounts(&self) -> impl Iterator<Item = &ReaderAccount> {
        self.accounts.iter().map(|(_, account)| account).filter(|account| !account.is_vacant())
    }

    pub fn sending(&self, topic: TopicKey, producer: ClientKey) -> Option<&Sending> {
        self.sendings.get(&(topic, producer))
    }

    /// The accounts of each topic and reader, in the order of their partitions.
    pub fn readings(&self) -> BTreeMap<(TopicKey, Reader), Vec<&ReaderAccount>> {
        let mut readings: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for account in self.accounts() {
            readings.entry((account.partition.topic, self.reader_of(account))).or_default().push(account);
        }
        readings.values_mut().for_each(|accounts| accounts.sort_by_key(|account| account.partition));
        readings
    }

    /// The producers of each topic.
    pub fn producers(&self) -> BTreeMap<TopicKey, Vec<(ClientKey, &Sending)>> {
        let mut topics: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for ((topic, client), sending) in self.sendings.iter() {
            topics.entry(*topic).or_default().push((*client, sending));
        }
        topics
    }

    /// The times from acknowledgment to delivery for each topic and reader, by producer.
    pub fn transits(&self) -> BTreeMap<(TopicKey, Reader), BTreeMap<ClientKey, Delays>> {
        let mut all: BTreeMap<_, BTreeMap<_, Delays>> = BTreeMap::new();
        for ((_, (topic, producer)), Transit { account, delays }) in self.transits.iter() {
            let reader = self.reader_of(self.account(*account));
            all.entry((*topic, reader)).or_default().entry(*producer).or_default().merge(delays);
        }
        all
    }

    /// Whether a partition of this name has a reader at a listener that may belong to the same cluster.
    pub fn may_be_read_elsewhere(&self, partition: PartitionKey, cluster: &Cluster) -> bool {
        let topics = cluster.namesakes(partition.topic);
        topics
            .filter_map(|topic| self.log(PartitionKey { topic, ..partition }))
            .any(|log| !log.accounts.is_empty())
    }

    /// The offsets that arrived during the capture, and that no reader in it has passed.
    pub fn unread(&self, partition: PartitionKey, cluster: &Cluster) -> OffsetRanges {
        let Some(log) = self.log(partition) else { return OffsetRanges::default() };
        if self.may_be_read_elsewhere(partition, cluster) {
            return OffsetRanges::default();
        }
        let mut unread = OffsetRanges::of(log.arrived());
        for account in log.accounts.iter().map(|key| self.account(*key)) {
            // It has read what precedes the first of its requests or commits that the capture has.
            let before = match account.start {
                Some(start) => (start.reason == StartReason::Unknown).then_some(start.to),
                None => account.committed,
            };
            unread.remove(i64::MIN..before.unwrap_or(0));
            unread.subtract(&account.passed);
            unread.subtract(&account.exceptions().unobserved);
        }
        unread
    }

    /// The last sign that a reader fetches. A session does not list the partitions in which nothing happens.
    pub fn last_fetch(&self, account: &ReaderAccount) -> Option<Time> {
        let open = self.readers.connections.get(&account.connection).and_then(|fetcher| fetcher.answered);
        account.last.time.max(open).max(account.closed)
    }

    /// The time since which records wait for a reader that no Fetch request or response mentions any more.
    pub fn neglected_since(&self, account: &ReaderAccount) -> Option<Time> {
        let position = account.position.filter(|_| account.is_exact)?;
        let oldest = self.log(account.partition)?.writes.within(position..i64::MAX).next()?;
        Some(oldest.time).max(account.last.time).max(account.at_end)
    }

    /// The number of offsets that a reader was given beyond its commit. It is negative if the commit is ahead, unless a
    /// consumer with the same client id can have fetched the rest.
    pub fn uncommitted_offsets(&self, account: &ReaderAccount) -> Option<i64> {
        // What a follower outside of the capture has given it is unknown.
        if account.read_replica.is_some() {
            return None;
        }
        let count = account.given()?.saturating_sub(account.stored_offset()?);
        let is_replica = |other: &ReaderAccount| other.key != account.key && other.client == account.client;
        let is_doubtful =
            count < 0 && (account.is_mixed || self.recent_accounts(account.partition).any(is_replica));
        (!is_doubtful).then_some(count)
    }

    /// The number of offsets from the position of a reader to the end of the log, if it is known that they are for
    /// this reader.
    pub fn left(&self, account: &ReaderAccount) -> Option<u64> {
        if account.read_replica.is_some() || account.is_restoring {
            return None;
        }
        let left = self.log(account.partition)?.end?.saturating_sub(account.position?).max(0) as u64;
        (left == 0 || self.successor(account).is_none()).then_some(left)
    }
}

/// Clients that the budget has no room for would look like one reader.
fn consumer_fetch(exchange: &Exchange) -> Option<&Fetch> {
    match &exchange.details {
        Details::Fetch(fetch) if fetch.replica.is_none() && exchange.client != ClientKey::OTHERS => {
            Some(fetch)
        }
        _ => None,
    }
}

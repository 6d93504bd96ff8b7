//! A profile of each client: what it set up, what it then did, what held it up, and how it ended.
//!
//! A client is a client id at an address, and can have several runs. Profiles describe healthy clients too. Rules look for imbalances in them,
//! and the statistics show them.

mod content;
mod life;
mod pace;
mod reading;
mod runs;
mod sample;
mod sent_settings;
#[cfg(test)]
pub(super) mod tests;
mod time_shares;
mod writing;

pub(super) use content::Marked;
pub(super) use life::Life;
pub use life::{ClientEnd, ClientRole};
pub(super) use pace::{Activity, Rounds};
pub(super) use reading::{Change, Novelty, TopicRead};
pub(super) use runs::RunOutline;
pub use sent_settings::ClientSetting;
pub use time_shares::TimeShares;
pub(super) use writing::{Skew, TopicWritten};

use super::cluster::{ClientKey, Cluster, GroupKey, PartitionKey, TopicKey};
use super::events::{Details, Event, Exchange, RoundTrip, Sent};
use super::processes::{Exits, can_be_one};
use crate::capture::Duration;
use crate::support::budget::{Account, Budget, Share, Table};
use content::{COMPARED_TOPICS, Recent};
use pace::Paces;
use runs::Runs;
use sample::{Allowance, Sampler};
use sent_settings::SentSettings;
use time_shares::Waits;

/// The number of clients that a check follows from their first request.
const FOLLOWED: usize = 1024;
/// Further clients get a profile after this many exchanges with records or commits. Until then they take a byte.
const BUSY: u8 = 16;

/// The reason for collecting profiles.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    /// Findings, which need neither settings nor shares of time.
    Check,
    Statistics,
}

/// The profiles of all clients.
pub(super) struct Profiles {
    purpose: Purpose,
    clients: Table<ClientKey, Profile>,
    /// For each client without a profile, by its key, the number of exchanges that count towards [`BUSY`].
    candidates: Vec<u8>,
    written: Table<(ClientKey, TopicKey), TopicWritten>,
    read: Table<(ClientKey, TopicKey), TopicRead>,
    recent: Table<TopicKey, Recent>,
    /// The offsets in the last commits. Their steps are the records that were processed.
    offsets: Table<(GroupKey, PartitionKey), i64>,
    allowance: Allowance,
    /// The memory that the values in the tables own.
    account: Account,
}

#[derive(Default)]
pub(super) struct Profile {
    /// All its runs together.
    pub life: Life,
    pub runs: Option<Box<Runs>>,
    /// Empty unless it uses a group.
    pub exits: Exits,
    pub paces: Paces,
    /// The shortest of its connections.
    pub round_trip: RoundTrip,
    /// Empty in a check.
    pub settings: SentSettings,
    pub waits: Option<Box<Waits>>,
    allowance: Allowance,
}

impl Profiles {
    /// Whether a producer can write the output of a consumer. One that also consumes has an input of its own.
    pub fn can_write_for(&self, producer: ClientKey, consumer: ClientKey, cluster: &Cluster) -> bool {
        let has_own_consumer =
            self.of(producer).is_some_and(|profile| profile.life.role() == ClientRole::ProducerAndConsumer);
        producer == consumer || !has_own_consumer && can_be_one(producer, consumer, cluster)
    }

    pub fn new(purpose: Purpose, budget: &Budget) -> Profiles {
        let account = || budget.account(Share::Tables, "the profiles of some clients are incomplete");
        Profiles {
            purpose,
            clients: Table::new(account()),
            candidates: Vec::new(),
            written: Table::new(account()),
            read: Table::new(account()),
            recent: Table::new(account()),
            offsets: Table::new(account()),
            allowance: Allowance::default(),
            account: account(),
        }
    }

    /// Keeps findings from quoting the keys of records.
    pub fn forget_key_texts(&mut self) {
        self.written.iter_mut().for_each(|(_, written)| written.forget_key_texts());
    }

    pub fn iter(&self) -> impl Iterator<Item = (ClientKey, &Profile)> {
        self.clients.iter().map(|(client, profile)| (*client, profile))
    }

    pub fn of(&self, client: ClientKey) -> Option<&Profile> {
        self.clients.get(&client)
    }

    /// Each client with each topic that it sent records to.
    pub fn written(&self) -> impl Iterator<Item = (ClientKey, TopicKey, &TopicWritten)> {
        self.written.iter().map(|((client, topic), written)| (*client, *topic, written))
    }

    pub fn written_by(&self, client: ClientKey, topic: TopicKey) -> Option<&TopicWritten> {
        self.written.get(&(client, topic))
    }

    /// Each client with each topic that it got records from.
    pub fn read(&self) -> impl Iterator<Item = (ClientKey, TopicKey, &TopicRead)> {
        self.read.iter().map(|((client, topic), read)| (*client, *topic, read))
    }

    /// Whether a client got records from a topic.
    pub fn reads(&self, client: ClientKey, topic: TopicKey) -> bool {
        self.read.get(&(client, topic)).is_some()
    }

    /// The first thing that was new to a client in a partition, in the batch at an offset.
    pub fn novelty_at(&self, client: ClientKey, partition: PartitionKey, offset: i64) -> Option<&Novelty> {
        let mut all = self.read.get(&(client, partition.topic))?.novelties.iter();
        all.find(|one| one.partition == partition && (one.batch_offset..=one.offset).contains(&offset))
    }

    /// The clients whose pace is set by an activity, each with the longest stretch of it.
    pub fn paced_by(&self, activity: Activity) -> impl Iterator<Item = (ClientKey, Rounds)> {
        self.iter().filter_map(move |(client, profile)| Some((client, profile.paces.longest(activity)?)))
    }

    /// Whether there were too many clients to follow all from their first request.
    pub fn lacks_clients(&self) -> bool {
        self.clients.len() >= FOLLOWED && !self.candidates.is_empty()
    }

    pub fn sent(&mut self, sent: &Sent) {
        if sent.stamp.is_selected && !sent.is_first_of_client
            || sent.is_unnamed
            || sent.client == ClientKey::OTHERS
        {
            return;
        }
        let has_room = self.purpose == Purpose::Statistics || self.clients.len() < FOLLOWED;
        let clients = &mut self.clients;
        let profile =
            if has_room { clients.get_or_default(&sent.client) } else { clients.get_mut(&sent.client) };
        match profile {
            Some(profile) if sent.stamp.is_selected => {
                Runs::connect(&mut profile.runs, &profile.life, sent, &mut self.account);
                profile.life.connected(sent);
            }
            Some(profile) => profile.life.is_partial = true,
            None => {}
        }
    }

    /// Adds the records of a response whose request precedes the capture, once their client is known.
    pub fn confirm(&mut self, client: ClientKey, records: u64) {
        if let Some(profile) = self.clients.get_mut(&client) {
            profile.life.fetched.records += records;
        }
    }

    pub fn event(&mut self, event: &Event<'_>, cluster: &Cluster) {
        match *event {
            Event::Sent(sent) => self.sent(sent),
            Event::Requested(exchange, frame) if exchange.is_selected() => {
                self.requested(exchange, frame, cluster)
            }
            Event::Completed(exchange, frame) if exchange.is_selected() => {
                self.completed(exchange, frame, cluster)
            }
            Event::Closed(closed) if closed.is_selected => {
                if let Some(profile) = closed.client.and_then(|client| self.clients.get_mut(&client)) {
                    profile.life.closed(closed);
                    if let Some(runs) = &mut profile.runs {
                        runs.closed(closed);
                    }
                    if profile.life.group.is_some() {
                        let member = cluster.sender().map(|sender| sender.key);
                        profile.exits.add(closed, member, &mut self.account);
                    }
                    profile.paces.close(closed.connection.number);
                }
            }
            _ => {}
        }
    }

    fn requested(&mut self, exchange: &Exchange, frame: &[u8], cluster: &Cluster) {
        let Details::Produce(produce) = &exchange.details else { return };
        let Some(profile) = self.clients.get_mut(&exchange.client) else { return };
        let mut sampler = Sampler::new(&mut profile.allowance, &mut self.allowance, exchange.request);
        for sent in produce.partitions.iter().filter(|sent| sent.partition.topic != TopicKey::OTHERS) {
            let topic = sent.partition.topic;
            let Some(written) = self.written.get_or_default(&(exchange.client, topic)) else { continue };
            written.count(exchange, sent, &mut self.account);
            if sampler.takes(&sent.sent) {
                let partition_count = cluster.topic(topic).and_then(|topic| topic.partition_count);
                let has_room = self.recent.len() < COMPARED_TOPICS;
                let recent =
                    if has_room { self.recent.get_or_default(&topic) } else { self.recent.get_mut(&topic) };
                written.sample(exchange, sent, frame, partition_count, recent, &mut self.account);
            }
        }
    }

    fn completed(&mut self, exchange: &Exchange, frame: &[u8], cluster: &Cluster) {
        let records = self.records(exchange);
        if exchange.transactional_id.is_some() && matches!(exchange.details, Details::Commit(_)) {
            self.credit_member(exchange, cluster);
        }
        let Some(profile) = self.clients.get_mut(&exchange.client) else {
            return self.consider(exchange, records);
        };
        profile.life.completed(exchange, records);
        if let Some(runs) = &mut profile.runs {
            runs.completed(exchange, records);
        }
        let rank = |trip: RoundTrip| trip.total().unwrap_or(Duration::MAX);
        if rank(exchange.round_trip) < rank(profile.round_trip) {
            profile.round_trip = exchange.round_trip;
        }
        // Late acknowledgments on one connection must not make a client seem far away.
        let round_trip = if exchange.round_trip.is_exact { exchange.round_trip } else { profile.round_trip };
        profile.paces.add(exchange, records, round_trip, &mut self.account);
        if self.purpose == Purpose::Statistics {
            profile.settings.add(exchange, cluster, &mut self.account);
            if profile.waits.is_some() || self.account.take(size_of::<Waits>()) {
                profile.waits.get_or_insert_default().add(exchange, round_trip, &mut self.account);
            }
        }
        let Details::Fetch(fetch) = &exchange.details else { return };
        if records == 0 || fetch.replica.is_some() || fetch.is_share {
            return;
        }
        let mut sampler = Sampler::new(&mut profile.allowance, &mut self.allowance, exchange.last());
        for fetched in fetch.partitions.iter().filter(|one| one.delivered > 0) {
            if let Some(read) = self.read.get_or_default(&(exchange.client, fetched.partition.topic)) {
                read.add(
                    exchange.last(),
                    fetched,
                    frame,
                    sampler.takes(&fetched.received),
                    &mut self.account,
                );
            }
        }
    }

    /// Notes a commit in a transaction for the member that it names.
    fn credit_member(&mut self, exchange: &Exchange, cluster: &Cluster) {
        let Some(profile) = self.clients.get_mut(&cluster.consumer_of_commit(exchange)) else {
            return;
        };
        profile.life.committed_in_transaction = exchange.request.time;
        if let Some(runs) = &mut profile.runs {
            runs.latest.committed_in_transaction = exchange.request.time;
        }
    }

    /// The number of records that an exchange sends, delivers or commits.
    fn records(&mut self, exchange: &Exchange) -> u64 {
        match &exchange.details {
            Details::Produce(produce) => produce.partitions.iter().map(|one| one.sent.records).sum(),
            Details::Fetch(fetch) => fetch.partitions.iter().map(|one| one.delivered).sum(),
            Details::Commit(commit) if commit.producer.is_none() => {
                let steps = commit.partitions.iter().filter_map(|one| {
                    let (key, offset) = ((one.group, one.partition), one.offset?);
                    let before =
                        std::mem::replace(self.offsets.get_or_insert_with(&key, || (key, offset))?, offset);
                    u32::try_from(offset.saturating_sub(before)).ok().map(u64::from)
                });
                steps.sum()
            }
            _ => 0,
        }
    }

    /// Gives a client a profile once it turns out to be busy.
    fn consider(&mut self, exchange: &Exchange, records: u64) {
        let index = exchange.client.0 as usize;
        if exchange.client == ClientKey::OTHERS
            || !self.account.take((index + 1).saturating_sub(self.candidates.len()))
        {
            return;
        }
        self.candidates.resize(self.candidates.len().max(index + 1), 0);
        self.candidates[index] = self.candidates[index].saturating_add((records > 0).into());
        if self.candidates[index] >= BUSY
            && let Some(profile) = self.clients.get_or_default(&exchange.client)
        {
            profile.life.is_partial = true;
        }
    }
}

/// Inserts an item if the budget has room. Most lists stay short, so they get no spare capacity.
fn insert<T>(list: &mut Vec<T>, place: usize, item: T, account: &mut Account) -> bool {
    let fits = list.len() < list.capacity() || account.take(size_of::<T>());
    if fits {
        list.reserve_exact(1);
        list.insert(place, item);
    }
    fits
}

fn push<T>(list: &mut Vec<T>, item: T, account: &mut Account) -> bool {
    insert(list, list.len(), item, account)
}

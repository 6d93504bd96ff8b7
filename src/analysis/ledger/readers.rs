//! Which reader a Fetch request belongs to.
//!
//! A Fetch request does not name its group. It belongs to the group whose offset its client has just looked up, or
//! whose offset it goes on to commit. A new connection continues the account that its client has left.

use std::hash::BuildHasher;

use super::{AccountKey, Ledger, Reader, ReaderAccount, table};
use crate::analysis::cluster::{ClientKey, Cluster, GroupKey, MemberKey, PartitionKey};
use crate::analysis::events::{CutRecords, Details, Exchange, Listed, Status};
use crate::analysis::names::{short, stem};
use crate::analysis::processes::Channel;
use crate::analysis::settings::streams::is_restore_consumer;
use crate::capture::{Endpoint, Time};
use crate::support::budget::{Budget, Table};

/// A client that reconnects continues its old account. Only this many of a partition's newest accounts are
/// searched, which bounds the time. If its account is older, the client gets a second row in the ledger.
pub(super) const SEARCHED: usize = 32;
/// The number of consumers of a partition with the same client id and address that are told apart. Further
/// ones share a row, and the result is incomplete.
const TWINS: u32 = 256;

pub(super) struct Readers {
    pub tracks: Table<(u64, PartitionKey), Track>,
    pub connections: Table<u64, Fetcher>,
    pub lookups: Table<(ClientKey, PartitionKey), Lookup>,
    /// The group of which a client is a member; `OTHERS` if there are several.
    groups: Table<ClientKey, GroupKey>,
}

/// A partition on a connection.
#[derive(Clone, Copy)]
pub(super) struct Track {
    pub account: AccountKey,
    /// The last fetch offset, which a session does not repeat, and the number of its request.
    pub asked: i64,
    pub request: u64,
    /// The last fetch offset and limit that a request in the capture has.
    pub stated: Option<i64>,
    pub max_bytes: Option<i32>,
    /// The offset after the last response.
    pub next: i64,
    /// The whole records of a batch that the last response has cut off.
    pub cut: Option<CutRecords>,
    /// What the reader turned out to have used of such a batch. It counts as a part of the next response.
    pub used: Used,
}

#[derive(Clone, Copy, Default)]
pub(super) struct Used {
    pub records: u64,
    pub repeated: u64,
}

/// A connection with Fetch requests.
pub(super) struct Fetcher {
    pub broker: Endpoint,
    /// The time by which a consumer that is still there has sent its next request.
    pub due: Option<Time>,
    /// The time of the last response.
    pub answered: Option<Time>,
    /// Whether the capture has no response since its last request.
    pub lacks_response: bool,
    pub partitions: Vec<PartitionKey>,
}

/// What a client has asked about a partition since it last moved there.
#[derive(Clone, Copy, Default)]
pub(super) struct Lookup {
    pub group: Option<GroupKey>,
    pub member: Option<MemberKey>,
    /// Whether it has asked for several groups, as consumers with the same client id do.
    is_contested: bool,
    /// The answer for the group, whose offset is `None` if it has none.
    pub committed: Answer,
    pub beginning: Answer,
    pub end: Answer,
    pub by_time: Answer,
}

#[derive(Clone, Copy, Default)]
pub(super) struct Answer {
    /// The number of the response; 0 if there is none.
    pub message: u64,
    pub offset: Option<i64>,
}

impl Readers {
    pub fn new(budget: &Budget) -> Readers {
        Readers {
            tracks: table(budget),
            connections: table(budget),
            lookups: table(budget),
            groups: table(budget),
        }
    }

    pub fn add(&mut self, exchange: &Exchange, cluster: &Cluster) {
        let (client, message) = (exchange.client, exchange.last().number);
        match &exchange.details {
            Details::Membership(_) => {
                if let Some(group) = exchange.group()
                    && let Some(known) = self.groups.get_or_insert_with(&client, || (client, group))
                    && *known != group
                {
                    *known = GroupKey::OTHERS;
                }
            }
            Details::CommittedOffsets(offsets) => {
                for row in offsets.partitions.iter().filter(|row| row.status == Status::Succeeded) {
                    let Some(lookup) = self.lookups.get_or_default(&(client, row.partition)) else { return };
                    lookup.is_contested |= lookup.group.is_some_and(|other| other != row.group);
                    lookup.group = Some(row.group).filter(|_| !lookup.is_contested);
                    lookup.member = cluster.sender().map(|sender| sender.key);
                    lookup.committed =
                        lookup.group.map(|_| Answer { message, offset: row.offset }).unwrap_or_default();
                }
            }
            Details::ListOffsets(list) => {
                for row in list.partitions.iter().filter(|row| row.status == Status::Succeeded) {
                    let Some(lookup) = self.lookups.get_or_default(&(client, row.partition)) else { return };
                    let answer = match row.timestamp {
                        Listed::EARLIEST => &mut lookup.beginning,
                        Listed::LATEST => &mut lookup.end,
                        _ => &mut lookup.by_time,
                    };
                    *answer = Answer { message, offset: row.offset };
                }
            }
            _ => {}
        }
    }

    /// The state of the connection of a Fetch request, if the budget has room.
    pub fn fetcher(&mut self, exchange: &Exchange) -> Option<&mut Fetcher> {
        let Exchange { connection, broker, .. } = *exchange;
        let new = || {
            (
                connection,
                Fetcher { broker, due: None, answered: None, lacks_response: false, partitions: Vec::new() },
            )
        };
        self.connections.get_or_insert_with(&connection, new)
    }

    fn group_of(&self, client: ClientKey) -> Option<GroupKey> {
        self.groups.get(&client).copied().filter(|group| *group != GroupKey::OTHERS)
    }

    pub fn has_several_groups(&self, client: ClientKey) -> bool {
        self.groups.get(&client) == Some(&GroupKey::OTHERS)
    }

    /// Whether the capture has all that a reader fetched before `client` continues on a new connection.
    pub fn is_takeover_observed(
        &self,
        account: &ReaderAccount,
        client: ClientKey,
        now: Option<Time>,
        cluster: &Cluster,
    ) -> bool {
        // After a blackout, a new connection can appear before the old one shows a gap.
        let is_overdue = self
            .connections
            .get(&account.connection)
            .is_some_and(|fetcher| fetcher.lacks_response && fetcher.due < now);
        !is_overdue
            && [account.client, client]
                .iter()
                .all(|one| cluster.coverage().is_complete_since(*one, account.last.time))
    }

    /// Whether another connection to the same broker still fetches for an account.
    pub fn is_busy(&self, account: &ReaderAccount, exchange: &Exchange) -> bool {
        let connection = account.connection;
        self.connections.get(&connection).is_some_and(|other| {
            Channel::of(exchange).excludes(Channel { connection, broker: other.broker })
                && other.due >= exchange.request.time
        })
    }
}

impl Ledger {
    /// The reader of an account. A member whose offsets the capture does not show is known by its heartbeats.
    pub fn reader_of(&self, account: &ReaderAccount) -> Reader {
        let Reader::Client { client, instance: 0 } = account.reader else { return account.reader };
        let group = self.readers.group_of(client).map(Reader::Group);
        group.filter(|_| !self.has_twin(client, account.partition)).unwrap_or(account.reader)
    }

    /// The group of which a client is a member, unless there are several.
    pub fn group_of(&self, client: ClientKey) -> Option<GroupKey> {
        self.readers.group_of(client)
    }

    pub fn has_several_groups(&self, client: ClientKey) -> bool {
        self.readers.has_several_groups(client)
    }

    /// Whether a consumer fetches on a connection.
    pub fn has_fetches_on(&self, connection: u64) -> bool {
        !self.readers.connections.is_empty() && self.readers.connections.get(&connection).is_some()
    }

    /// Whether the commits of a member go to another account than its fetches, as after a topic got its name late.
    pub fn has_commits_elsewhere(&self, account: &ReaderAccount) -> bool {
        let of_group = self.find(self.reader_of(account), account.partition);
        of_group.is_some_and(|key| key != account.key && self.account(key).commits > 0)
    }

    pub(super) fn find(&self, reader: Reader, partition: PartitionKey) -> Option<AccountKey> {
        self.accounts.get(&(reader, partition)).map(|account| account.key)
    }

    pub(super) fn has_twin(&self, client: ClientKey, partition: PartitionKey) -> bool {
        self.find(Reader::Client { client, instance: 1 }, partition).is_some()
    }

    pub(super) fn recent_accounts(&self, partition: PartitionKey) -> impl Iterator<Item = &ReaderAccount> {
        let keys = self.log(partition).into_iter().flat_map(|log| log.accounts.iter().rev());
        keys.take(SEARCHED).map(|key| self.account(*key)).filter(|account| !account.is_vacant())
    }

    fn open(
        &mut self,
        reader: Reader,
        partition: PartitionKey,
        client: ClientKey,
        cluster: &Cluster,
    ) -> Option<AccountKey> {
        let log = self.open_log(partition, cluster)?;
        if !self.has_room() {
            return None;
        }
        let key = AccountKey(self.accounts.len().try_into().ok()?);
        let mut account = ReaderAccount::new(key, reader, partition, client);
        account.is_restoring = is_restore_consumer(cluster.client(client));
        let id = cluster.client(client).id.as_deref().unwrap_or_default();
        account.family = foldhash::quality::FixedState::default().hash_one(stem(&short(id)));
        let is_added = self.accounts.insert((reader, partition), account);
        self.logs.at_mut(log).accounts.extend(is_added.then_some(key));
        is_added.then_some(key)
    }

    /// The account of a group. It takes over what a member has read before its group was known.
    pub(super) fn group_account(
        &mut self,
        group: GroupKey,
        partition: PartitionKey,
        by: ClientKey,
        cluster: &Cluster,
    ) -> Option<AccountKey> {
        let reader = Some(Reader::Group(group)).filter(|_| group != GroupKey::OTHERS)?;
        if let Some(key) = self.find(reader, partition) {
            return Some(key);
        }
        let own = self
            .find(Reader::Client { client: by, instance: 0 }, partition)
            .filter(|_| !self.has_twin(by, partition));
        let earlier = own
            .or_else(|| Some(self.recent_accounts(partition).find(|one| self.reader_of(one) == reader)?.key));
        let Some(key) = earlier else { return self.open(reader, partition, by, cluster) };
        if self.accounts.rename(key.index(), (reader, partition)) {
            self.accounts.at_mut(key.index()).reader = reader;
        }
        Some(key)
    }

    /// The account for a connection that fetches a partition for the first time, and has looked up no group.
    pub(super) fn client_account(
        &mut self,
        exchange: &Exchange,
        partition: PartitionKey,
        offset: i64,
        cluster: &Cluster,
    ) -> Option<AccountKey> {
        let client = exchange.client;
        let group = self.readers.group_of(client).map(Reader::Group);
        let is_free = |account: &&ReaderAccount| match account.client == client {
            true => !self.readers.is_busy(account, exchange),
            false => Some(account.reader) == group,
        };
        let free = self.recent_accounts(partition).filter(is_free);
        if let Some(nearest) =
            free.min_by_key(|account| account.position.or(account.committed).map(|at| at.abs_diff(offset)))
        {
            return Some(nearest.key);
        }
        for instance in 0..TWINS {
            let reader = Reader::Client { client, instance };
            match self.find(reader, partition) {
                Some(key) if self.readers.is_busy(self.account(key), exchange) => {}
                Some(key) => return Some(key),
                None => return self.open(reader, partition, client, cluster),
            }
        }
        let key = self.find(Reader::Client { client, instance: 1 }, partition)?;
        self.accounts.at_mut(key.index()).is_mixed = true;
        self.budget.report_fixed_limit("some consumers with the same client id are counted together");
        Some(key)
    }

    /// Lets a connection go on with the account that it had before the id of a topic got its name. That only happens if
    /// events could not wait for the name.
    pub(super) fn follow_name(
        &mut self,
        connection: u64,
        partition: PartitionKey,
        cluster: &Cluster,
    ) -> Option<()> {
        let former = cluster.former(partition)?;
        let track = self.readers.tracks.remove(&(connection, former))?;
        let reader = self.account(track.account).reader;
        let log = self.open_log(partition, cluster)?;
        if self.find(reader, partition).is_some()
            || !self.accounts.rename(track.account.index(), (reader, partition))
        {
            return None;
        }
        self.accounts.at_mut(track.account.index()).partition = partition;
        self.logs.at_mut(log).accounts.push(track.account);
        self.logs.get_mut(&former)?.accounts.retain(|key| *key != track.account);
        if self.readers.tracks.insert((connection, partition), track) {
            self.readers.connections.get_mut(&connection)?.partitions.push(partition);
        }
        Some(())
    }

    pub(super) fn close(&mut self, connection: u64, hung_up: Option<Time>) {
        let Some(closed) = self.readers.connections.remove(&connection) else { return };
        for partition in closed.partitions {
            let Some(track) = self.readers.tracks.remove(&(connection, partition)) else { continue };
            let account = self.accounts.at_mut(track.account.index());
            if account.connection == connection {
                account.closed = closed.answered;
                account.hung_up = hung_up;
            }
        }
    }
}

//! The plan of a copy that has only some messages: its connections, and the periods in which it omits others.

use std::net::IpAddr;

use foldhash::HashMap;

use crate::capture::{ClosedConnection, Duration, Message, Omission, Period, Time};
use crate::support::budget::{Account, Budget, Share};

/// The maximum number of periods of one kind that a connection announces. Each takes a packet.
const MAX_PERIODS: usize = 8;
/// A shorter time between two omitted messages shows nothing that is worth a packet.
const MIN_DISTANCE: Duration = Duration::from_secs(1);
/// The memory for a connection or a client, in bytes.
const ENTRY: usize = 2 * size_of::<(u64, PlannedConnection)>() + 2 * MAX_PERIODS * size_of::<Period>();

/// What a copy keeps and omits. It needs all messages and connections before the copy is written, since the analysis must
/// know of an omission when it begins.
pub struct CopyPlan {
    /// The open connections, and the closed ones that are kept.
    connections: HashMap<u64, PlannedConnection>,
    /// The omitted connections of each client, and those of all.
    of_clients: HashMap<ClientName, Periods>,
    elsewhere: Periods,
    last_kept: Option<Time>,
    last_omitted: Option<Time>,
    account: Account,
}

#[derive(Clone, PartialEq, Eq, Hash)]
struct ClientName {
    address: IpAddr,
    id: Option<String>,
}

#[derive(Default)]
struct PlannedConnection {
    is_kept: bool,
    client: Option<ClientName>,
    omitted: Periods,
}

/// A few periods in ascending order, which cover all that were added.
#[derive(Clone, Default)]
struct Periods(Vec<Period>);

impl CopyPlan {
    /// A plan without messages.
    pub fn new(budget: &Budget) -> CopyPlan {
        CopyPlan {
            connections: HashMap::default(),
            of_clients: HashMap::default(),
            elsewhere: Periods::default(),
            last_kept: None,
            last_omitted: None,
            account: budget.account(Share::Tables, "the copy lacks some connections"),
        }
    }

    /// Adds a message of the original.
    pub fn add_message(&mut self, message: &Message<'_>, is_kept: bool) {
        let period = Period::covering(message.first.time, message.last.time);
        let last = if is_kept { &mut self.last_kept } else { &mut self.last_omitted };
        *last = message.last.time.max(*last);
        if !self.connections.contains_key(&message.connection) && !self.account.take(ENTRY) {
            return self.elsewhere.add(period);
        }
        let connection = self.connections.entry(message.connection).or_default();
        if connection.client.as_ref().is_none_or(|client| client.id.is_none()) {
            let (address, id) = (message.ends()[0].address, message.client_id.map(str::to_owned));
            connection.client = Some(ClientName { address, id });
        }
        if is_kept {
            connection.is_kept = true;
        } else {
            connection.omitted.add(period);
        }
    }

    /// Adds the end of a connection. `is_wanted` says whether to keep it if it has no messages, as a failed attempt
    /// to connect tells a broker that is down from a frozen one.
    pub fn add_closed(&mut self, closed: &ClosedConnection, is_wanted: bool) {
        match self.connections.get(&closed.number) {
            Some(connection) if connection.is_kept => {}
            Some(_) => self.omit_connection(closed.number),
            None if !closed.is_kafka_port => {}
            None if is_wanted && !closed.is_kafka && self.account.take(ENTRY) => {
                self.last_kept = self.last_kept.max(closed.first.time);
                self.connections
                    .insert(closed.number, PlannedConnection { is_kept: true, ..Default::default() });
            }
            None => {
                let end = if closed.failure.is_some() { closed.first.time } else { closed.ended_at() };
                self.last_omitted = self.last_omitted.max(closed.first.time);
                self.elsewhere.add(Period::covering(closed.first.time, end));
            }
        }
    }

    /// Whether the copy has a connection.
    pub(super) fn has_connection(&self, number: u64) -> bool {
        self.connections.get(&number).is_some_and(|connection| connection.is_kept)
    }

    /// Whether anything is omitted.
    pub(super) fn is_partial(&self) -> bool {
        !self.elsewhere.0.is_empty() || self.connections.values().any(|one| !one.omitted.0.is_empty())
    }

    /// The time at which the copy ends, if the original goes on with omitted messages.
    pub(super) fn end(&self) -> Option<Time> {
        if self.last_omitted > self.last_kept { self.last_kept } else { None }
    }

    /// What a connection of the copy announces. Its client's omitted connections count as its own omissions, since
    /// the copy has no trace of them.
    pub(super) fn omissions(&self, number: u64) -> Vec<Omission> {
        let Some(connection) = self.connections.get(&number) else { return Vec::new() };
        let mut own = connection.omitted.clone();
        if let Some(others) = connection.client.as_ref().and_then(|client| self.of_clients.get(client)) {
            own.add_all(others);
        }
        let own = own.0.into_iter().map(|period| Omission { is_elsewhere: false, period });
        own.chain(self.elsewhere.0.iter().map(|period| Omission { is_elsewhere: true, period: *period }))
            .collect()
    }

    fn omit_connection(&mut self, number: u64) {
        let Some(PlannedConnection { client: Some(client), omitted, .. }) = self.connections.remove(&number)
        else {
            return;
        };
        self.elsewhere.add_all(&omitted);
        // The first connection of a client leaves its memory to that client.
        if self.of_clients.contains_key(&client) {
            self.account.release(ENTRY);
        }
        self.of_clients.entry(client).or_default().add_all(&omitted);
    }
}

impl Periods {
    fn add(&mut self, period: Period) {
        let all = &mut self.0;
        all.insert(all.partition_point(|known| known.start <= period.start), period);
        let distance = |all: &[Period], next: usize| all[next].start - all[next - 1].end;
        while let Some(next) = (1..all.len()).min_by_key(|next| distance(all, *next))
            && (all.len() > MAX_PERIODS || distance(all, next) < MIN_DISTANCE)
        {
            let later = all.remove(next);
            all[next - 1] = all[next - 1].hull(later);
        }
    }

    fn add_all(&mut self, others: &Periods) {
        others.0.iter().for_each(|period| self.add(*period));
    }
}

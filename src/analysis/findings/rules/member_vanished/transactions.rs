//! The transactions that were open when their producer closed a connection.

use super::super::prelude::*;
use crate::analysis::cluster::Fate;
use crate::analysis::findings::Finding;

/// An older transaction was holding up its readers before, so the end of its producer does not explain their wait.
const YOUNG: Duration = Duration::from_secs(5);

pub(super) struct Transactions {
    /// All transactional ids so far, each with the member whose offsets it commits.
    members: Rows<TransactionKey, Option<MemberKey>, 0>,
    /// The id that writes on each open connection.
    writers: Rows<u64, TransactionKey, 0>,
    abandoned: Rows<TransactionKey, Abandoned, 0>,
    /// The last time at which each client began with an id that the capture had not shown before.
    new_ids: Rows<ClientKey, Option<Time>, 0>,
}

pub(super) struct Abandoned {
    pub id: TransactionKey,
    pub producer: ClientKey,
    pub member: Option<MemberKey>,
    pub closed: Time,
    first: Stamp,
    first_offsets: Vec<(PartitionKey, i64)>,
    sequel: Sequel,
}

/// The next use of a transactional id.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Sequel {
    Unused,
    /// Its producer has only changed its connection.
    Continued,
    /// A new producer has started, which aborts the transaction.
    Restarted,
}

impl Transactions {
    pub fn new(budget: &Budget) -> Transactions {
        Transactions {
            members: Rows::new(budget),
            writers: Rows::new(budget),
            abandoned: Rows::new(budget),
            new_ids: Rows::new(budget),
        }
    }

    pub fn completed(&mut self, exchange: &Exchange, cluster: &Cluster) {
        let Some(id) = exchange.transactional_id else { return };
        let is_start = exchange.api == INIT_PRODUCER_ID;
        if let Some(known) = self.abandoned.get_mut(id)
            && known.sequel == Sequel::Unused
            && exchange.request.time > Some(known.closed)
        {
            known.sequel = if is_start { Sequel::Restarted } else { Sequel::Continued };
        }
        if is_start && self.members.get(id).is_none() {
            self.new_ids.set(exchange.client, exchange.request.time);
        }
        let Some(member) = self.members.at(id) else { return };
        match exchange.details {
            Details::Produce(_) => self.writers.set(exchange.connection, id),
            Details::Commit(_) => *member = cluster.sender().map(|sender| sender.key),
            _ if is_start => *member = None,
            _ => {}
        }
    }

    pub fn closed(&mut self, closed: &Closed<'_>, cluster: &Cluster) {
        let Some(id) = self.writers.remove(closed.connection.number) else { return };
        let Some(new) = self.find_open(id, closed, cluster) else { return };
        let charged = self.abandoned.get(id).map_or(0, |known| size_of_val(&*known.first_offsets));
        if self.abandoned.charge(size_of_val(&*new.first_offsets).saturating_sub(charged)) {
            self.abandoned.set(id, new);
        }
    }

    fn find_open(&self, id: TransactionKey, closed: &Closed<'_>, cluster: &Cluster) -> Option<Abandoned> {
        let time = closed.hung_up_at()?;
        let transaction = cluster.transaction(id)?;
        let first = transaction.open?;
        let timeout =
            transaction.timeout_ms.map_or(Duration::MAX, |timeout| Duration::from_millis(timeout.into()));
        // The end of a connection can be reported after the successor has begun a transaction.
        let was_open = (Duration::ZERO..timeout).contains(&elapsed(first.time, time)?);
        if !was_open || transaction.fate(cluster) != Some(Fate::Open) {
            return None;
        }
        Some(Abandoned {
            id,
            producer: closed.client?,
            member: self.members.get(id).copied().flatten(),
            closed: time,
            first,
            first_offsets: transaction.first_offsets.iter().map(|(key, offset)| (*key, *offset)).collect(),
            sequel: Sequel::Unused,
        })
    }

    pub fn abandoned(&self) -> impl Iterator<Item = &Abandoned> {
        self.abandoned.iter().map(|(_, one)| one).filter(|one| one.sequel != Sequel::Continued)
    }

    /// Whether the client of a transaction has gone on with a new id instead of its own.
    pub fn has_changed_id(&self, transaction: &Abandoned) -> bool {
        let new_id = self.new_ids.get(transaction.producer).copied().flatten();
        transaction.sequel == Sequel::Unused && new_id > Some(transaction.closed)
    }
}

impl Abandoned {
    pub fn add_to(&self, finding: &mut Finding, cluster: &Cluster) {
        let timeout_ms = cluster.transaction(self.id).and_then(|known| known.timeout_ms);
        let timeout = timeout_ms.map_or(String::new(), |timeout| format!(", timeout {timeout} ms"));
        finding.evidence.cite(self.first.number);
        finding
            .and(format!(
                "The application left a transaction open (transactional id {}{timeout}).",
                short(cluster.transactional_id(self.id))
            ))
            .involves([Key::Client(self.producer)]);
        if !self.first_offsets.is_empty() {
            let places = self
                .first_offsets
                .iter()
                .map(|(key, offset)| format!("offset {offset} of {}", cluster.partition_name(*key)));
            finding.and(format!(
                "While open, the transaction blocks read_committed consumers at {}.",
                listed(places)
            ));
        }
        if elapsed(self.first.time, self.closed) <= Some(YOUNG) {
            let partitions = self.first_offsets.iter().map(|(key, _)| cluster.canonical_partition(*key));
            finding
                .may_begin_at(self.first.time)
                .involves([Key::Transaction(self.id)])
                .involves(partitions.map(Key::Partition));
        }
    }
}

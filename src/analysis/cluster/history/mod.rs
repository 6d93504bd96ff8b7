//! The history of each partition: its leaders and replicas, what its log has lost, and its followers.
//!
//! It is part of the state, and not a view on top of it, because an offset means a record only together with its
//! leader epoch. Whatever counts records must learn of a truncation before it counts those that replace them.

mod codecs;
mod elections;
mod followers;
mod leaders;
mod log;
mod reassignments;
mod retries;
#[cfg(test)]
mod tests;
mod truncation;
mod write_times;

use std::ops::Range;

use foldhash::HashSet;

pub use codecs::codec_name;
pub use elections::{LeaderChange, Verdict};
pub use followers::{Behind, FetchSilence, Fetcher, FetcherKey, Follower};
pub use leaders::LeaderPeriod;
pub use reassignments::Reassignment;
pub use truncation::{Cut, Sign, Truncation};

use super::{Cluster, PartitionKey, TopicKey};
use crate::analysis::events::{
    Details, Election, Exchange, Fetch, Listed, Replicas, Stamp, Statement, Status, TopicMetadata,
};
use crate::capture::Time;
use crate::protocol::api_keys::{DESCRIBE_TOPIC_PARTITIONS, LIST_PARTITION_REASSIGNMENTS};
use crate::protocol::error_codes::{
    LISTENER_NOT_FOUND, NOT_ENOUGH_REPLICAS, NOT_ENOUGH_REPLICAS_AFTER_APPEND, OFFSET_OUT_OF_RANGE,
    UNKNOWN_TOPIC_ID, UNKNOWN_TOPIC_OR_PARTITION,
};
use crate::support::budget::Account;
use codecs::Codecs;
use leaders::Leaders;
use log::{EpochEnd, Log, Witness};

/// The first version of Fetch that a follower answers.
const FOLLOWER_FETCHING: i16 = 11;
/// The memory that a partition with records is charged, with the overhead of the allocations of its lists.
const LOG_MEMORY: usize = size_of::<Traffic>() + 128;

#[derive(Default)]
pub struct PartitionHistory {
    leaders: Leaders,
    /// `None` for the many partitions that only Metadata names.
    traffic: Option<Box<Traffic>>,
    incarnation: u32,
}

#[derive(Default)]
struct Traffic {
    log: Log,
    followers: Vec<Follower>,
    codecs: Codecs,
}

/// What an exchange has added to the history of a partition.
#[derive(Clone, Debug)]
pub enum Change {
    /// It has a new period.
    Replicas,
    /// Its current period, of which only the leader was known, has got its replicas and its ISR.
    Listed,
    /// A reassignment has begun, or a message has said that it is over.
    Reassignment,
    /// These offsets have other records from now on, if any.
    Truncated(Cut),
}

impl PartitionHistory {
    /// The periods in their order. Only the latest ones are kept.
    pub fn periods(&self) -> &[LeaderPeriod] {
        &self.leaders.periods
    }

    /// The brokers that led between two times, in order: the last one shown up to `from`, and then each successor.
    /// An election shows only in the next message about the partition, which can be much later.
    pub fn leaders_between(&self, from: Option<Time>, to: Option<Time>) -> Vec<i32> {
        let periods = self.periods();
        let first = periods.iter().rposition(|period| period.first.time <= from).unwrap_or(0);
        let shown = periods[first..].iter().take_while(|period| period.first.time <= to);
        let mut leaders: Vec<i32> = shown.filter_map(|period| period.replicas.leader).collect();
        leaders.dedup();
        leaders
    }

    /// The periods that have the replicas and the ISR.
    pub fn listings(&self) -> impl DoubleEndedIterator<Item = &LeaderPeriod> + Clone {
        self.periods().iter().filter(|period| period.is_listed)
    }

    /// The number of earlier periods that are no longer kept.
    pub fn forgotten_periods(&self) -> u32 {
        self.leaders.forgotten
    }

    pub fn elections(&self) -> impl Iterator<Item = LeaderChange<'_>> {
        self.leaders.elections()
    }

    /// The message that first showed the current leader or its epoch, if the capture has an earlier one.
    pub fn last_election(&self) -> Option<Stamp> {
        self.leaders.last_election()
    }

    /// The elections that another broker than the old leader has won.
    pub fn leader_changes(&self) -> impl Iterator<Item = LeaderChange<'_>> {
        self.elections().filter(|election| !election.is_return())
    }

    /// Whether one of its periods began with an unclean election.
    pub fn begins_unclean(&self, period: &LeaderPeriod) -> bool {
        self.elections().any(|election| std::ptr::eq(election.new, period) && election.is_unclean())
    }

    /// Whether another replica can have been the leader after a message, in an epoch that the capture does
    /// not show.
    pub fn may_lack_leader_since(&self, message: Stamp) -> bool {
        let mut steps = self.periods().windows(2).filter(|pair| message.is_before(pair[1].first));
        steps.any(|pair| {
            pair[0].replicas.all.len() != 1
                && elections::may_lack_epoch(&pair[0], &pair[1].replicas, pair[1].first)
        })
    }

    /// The last reassignment that was asked for or listed. It can have ended.
    pub fn reassignment(&self) -> Option<&Reassignment> {
        self.leaders.reassignment.as_deref()
    }

    /// Whether a reassignment adds a replica on a node.
    pub fn is_adding(&self, node: i32) -> bool {
        self.leaders.ongoing_reassignment().is_some_and(|reassignment| reassignment.adding.contains(&node))
    }

    pub fn truncations(&self) -> &[Truncation] {
        self.traffic.as_ref().map_or(&[], |traffic| &traffic.log.truncations)
    }

    /// Whether the latest Produce response came from a deposed leader, so that its records are not in the log.
    pub fn has_lost_write(&self, response: Stamp) -> bool {
        self.traffic.as_ref().is_some_and(|traffic| traffic.log.has_lost_write(response))
    }

    /// The number of acknowledged records that are gone.
    pub fn lost_records(&self) -> u64 {
        self.truncations()
            .iter()
            .map(|truncation| truncation.acknowledged.count())
            .fold(0, u64::saturating_add)
    }

    /// The number of these offsets that were acknowledged to any producer, as far as that is still known.
    pub fn acknowledged_within(&self, offsets: Range<i64>) -> u64 {
        self.traffic.as_ref().map_or(0, |traffic| traffic.log.acknowledged_within(&offsets))
    }

    pub fn followers(&self) -> &[Follower] {
        self.traffic.as_ref().map_or(&[], |traffic| &traffic.followers)
    }

    fn traffic(&mut self, account: &mut Account) -> Option<(&mut Traffic, &Leaders)> {
        if self.traffic.is_none() && !account.take(LOG_MEMORY) {
            return None;
        }
        Some((self.traffic.get_or_insert_default(), &self.leaders))
    }

    /// Notes that the topic is gone. If it comes back, its epochs begin again.
    fn delete(&mut self) {
        self.leaders.highest_epoch = None;
        if let Some(traffic) = &mut self.traffic {
            traffic.log.was_missing = true;
        }
    }
}

/// A history, with what is needed to change it.
struct HistoryEditor<'c> {
    partition: PartitionKey,
    history: &'c mut PartitionHistory,
    account: &'c mut Account,
    changes: &'c mut Vec<(PartitionKey, Change)>,
}

impl HistoryEditor<'_> {
    fn add_period(&mut self, replicas: &Replicas, is_listed: bool, exchange: &Exchange) {
        if self.history.leaders.observe(replicas, is_listed, exchange.last(), self.account) {
            self.changes.push((self.partition, Change::Replicas));
        } else if self.history.periods().last().is_some_and(|last| last.late_listing == Some(exchange.last()))
        {
            self.changes.push((self.partition, Change::Listed));
        }
    }

    /// Lets the log learn something, and passes on what it has lost by that.
    fn add_to_log(&mut self, add: impl FnOnce(&mut Log, &Leaders, &mut Account)) {
        let Some((Traffic { log, .. }, leaders)) = self.history.traffic(self.account) else { return };
        add(log, leaders, self.account);
        log.settle(self.account);
        for cut in std::mem::take(&mut log.cuts) {
            self.changes.push((self.partition, Change::Truncated(cut)));
        }
    }

    fn add_refusal(&mut self, code: i16, exchange: &Exchange) {
        let is_missing = matches!(code, UNKNOWN_TOPIC_OR_PARTITION | UNKNOWN_TOPIC_ID);
        if is_missing {
            self.history.delete();
        }
        // The ISR has become too small, so the replica that left it last is eligible, whatever was committed
        // before.
        if matches!(code, NOT_ENOUGH_REPLICAS | NOT_ENOUGH_REPLICAS_AFTER_APPEND) {
            self.history.leaders.eligibility.commit = None;
        }
        if let Some(traffic) = &mut self.history.traffic {
            traffic.log.refuse(exchange, is_missing || code == OFFSET_OUT_OF_RANGE);
        }
    }
}

impl Cluster {
    pub fn history(&self, key: PartitionKey) -> Option<&PartitionHistory> {
        self.states(key).next().map(|state| &state.history)
    }

    pub fn histories(&self) -> impl Iterator<Item = (PartitionKey, &PartitionHistory)> {
        self.topics.partitions.iter().map(|(key, state)| (*key, &state.history))
    }

    /// What the last outcome of a request has added to the histories.
    pub fn changes(&self) -> &[(PartitionKey, Change)] {
        &self.changes
    }

    fn entry(&mut self, partition: PartitionKey) -> Option<HistoryEditor<'_>> {
        let incarnation = self.topics.named.get(partition.topic.0)?.incarnation;
        let history = &mut self.topics.partitions.get_or_default(&partition)?.history;
        if std::mem::replace(&mut history.incarnation, incarnation) != incarnation {
            // A topic with another id has another log. The rule about that says what became of the old one.
            history.leaders.highest_epoch = None;
            if let Some(traffic) = &mut history.traffic {
                traffic.log.begin_again();
                traffic.codecs = Codecs::default();
            }
        }
        Some(HistoryEditor { partition, history, account: &mut self.owned, changes: &mut self.changes })
    }

    /// Adds what an exchange shows of leaders and logs. `frame` is the response.
    pub(super) fn add_to_histories(&mut self, exchange: &Exchange, frame: &[u8]) {
        self.changes.clear();
        if let Details::Metadata(metadata) = &exchange.details {
            let partial = partial_listings(exchange);
            return metadata.topics.iter().for_each(|topic| self.add_listing(topic, &partial, exchange));
        }
        // Without its request, nothing says what a response came after.
        if exchange.response.is_none_or(|response| response.number == exchange.request.number) {
            return;
        }
        let witness = |cluster: &Cluster| Witness { exchange, node: cluster.node_at(exchange.broker) };
        match &exchange.details {
            Details::Produce(produce) => {
                let witness = witness(self);
                for row in &produce.partitions {
                    let Some(mut entry) = self.entry(row.partition) else { continue };
                    match row.status {
                        Status::Succeeded => {
                            let is_replicated = produce.acks == Some(-1);
                            if is_replicated {
                                entry.history.leaders.commit(exchange.request, exchange.last());
                            }
                            entry.add_to_log(|log, leaders, account| {
                                log.acknowledge(row, is_replicated, &witness, leaders, account);
                            });
                            if let Some(traffic) = &mut entry.history.traffic {
                                traffic.codecs.acknowledge(row);
                            }
                        }
                        Status::Refused(code) => entry.add_refusal(code, exchange),
                        Status::Unknown => {}
                    }
                }
            }
            Details::Fetch(fetch) => self.add_fetched(fetch, frame, &witness(self)),
            Details::ListOffsets(list) if !list.is_replica && !list.is_read_committed => {
                let witness = witness(self);
                for row in list.partitions.iter().filter(|row| row.timestamp == Listed::LATEST) {
                    if let Some(end) = row.offset.filter(|_| row.status == Status::Succeeded)
                        && let Some(mut entry) = self.entry(row.partition)
                    {
                        entry.add_to_log(|log, leaders, account| {
                            log.list_end(end, &witness, leaders, account)
                        });
                    }
                }
            }
            _ => {}
        }
        for statement in exchange.statements.iter().filter(|statement| !statement.is_asked_about) {
            self.add_statement(statement, &witness(self));
        }
        if exchange.api == LIST_PARTITION_REASSIGNMENTS && exchange.request.is_whole && exchange.succeeded() {
            self.end_unlisted_reassignments(exchange);
        }
    }

    fn add_listing(
        &mut self,
        metadata: &TopicMetadata,
        partial: &HashSet<PartitionKey>,
        exchange: &Exchange,
    ) {
        let topic = metadata.topic;
        if metadata.status == Status::Succeeded {
            let has_eligible = self.has_eligible_replicas(exchange.broker);
            for (index, replicas) in &metadata.partitions {
                if let Some(mut entry) = self.entry(PartitionKey { topic, index: *index }) {
                    if let Some(has_eligible) = has_eligible {
                        entry.history.leaders.eligibility.is_off = !has_eligible;
                    }
                    if partial.contains(&entry.partition) {
                        if replicas.leader.is_some() || exchange.version == 0 {
                            let leader = Replicas { leader: replicas.leader, ..Replicas::default() };
                            entry.add_period(&leader, false, exchange);
                        }
                        continue;
                    }
                    entry.add_period(replicas, true, exchange);
                    if let Some(period) = entry.history.leaders.periods.last_mut() {
                        period.is_in_metadata |= period.last == exchange.last();
                    }
                }
            }
        } else if metadata.status.code() == Some(UNKNOWN_TOPIC_OR_PARTITION) {
            self.delete_topic(topic);
        }
    }

    fn delete_topic(&mut self, topic: TopicKey) {
        let count = self.topic(topic).and_then(|known| known.partition_count).unwrap_or(0);
        for index in 0..count as i32 {
            if let Some(state) = self.topics.partitions.get_mut(&PartitionKey { topic, index }) {
                state.history.delete();
            }
        }
    }

    fn add_fetched(&mut self, fetch: &Fetch, frame: &[u8], witness: &Witness<'_>) {
        // Any replica answers a consumer, with or without a rack, and checks its epoch as the leader does
        // (KIP-392).
        let needs_leader =
            fetch.replica.is_some() || fetch.is_share || witness.exchange.version < FOLLOWER_FETCHING;
        for row in fetch.partitions.iter().filter(|row| row.status != Status::Unknown) {
            let Some(mut entry) = self.entry(row.partition) else { continue };
            if let Status::Refused(code) = row.status {
                entry.add_refusal(code, witness.exchange);
                continue;
            }
            // The broker has checked the epoch in the request.
            if needs_leader
                && witness.node.is_some()
                && row.leader_epoch > entry.history.leaders.highest_epoch
            {
                let replicas =
                    Replicas { leader: witness.node, leader_epoch: row.leader_epoch, ..Replicas::default() };
                entry.add_period(&replicas, false, witness.exchange);
            }
            entry.add_to_log(|log, leaders, account| {
                log.fetch(row, frame, fetch.replica.is_none(), witness, leaders, account);
                let Some(high_watermark) = row.high_watermark else { return };
                let is_leader = witness.node.zip(leaders.leader()).map(|(node, leader)| node == leader);
                log.fetch_end(
                    high_watermark,
                    if needs_leader { Some(true) } else { is_leader },
                    witness,
                    leaders,
                    account,
                );
            });
            if let Some(traffic) = &mut entry.history.traffic {
                traffic.codecs.fetch(row, frame);
            }
        }
    }

    fn add_statement(&mut self, statement: &Statement, witness: &Witness<'_>) {
        let exchange = witness.exchange;
        let is_about_it = |topic: Option<TopicKey>, index: Option<i32>| {
            topic.is_none_or(|topic| topic == statement.partition.topic)
                && index.is_none_or(|index| index == statement.partition.index)
        };
        // Produce and Fetch name the new leader along with their error.
        let is_refused = matches!(exchange.details, Details::Other(_))
            && exchange
                .errors
                .iter()
                .take(SEARCHED_ERRORS)
                .any(|error| is_about_it(error.topic, error.partition));
        if is_refused || !exchange.last().is_whole {
            return;
        }
        let Some(mut entry) = self.entry(statement.partition) else { return };
        // The other APIs leave out a leader that they do not state.
        let is_description = exchange.api == DESCRIBE_TOPIC_PARTITIONS && !statement.replicas.all.is_empty();
        if statement.replicas.leader.is_some() || is_description {
            let (replicas, is_listed) = entry.history.leaders.complete(&statement.replicas);
            entry.add_period(&replicas, is_listed, exchange);
            if let Some(eligible) = &statement.eligible {
                entry.history.leaders.list_eligible(eligible, exchange.last());
            }
            if statement.election == Some(Election::Unclean) {
                entry.history.leaders.mark_unclean(replicas.leader_epoch);
            }
        } else if statement.election.is_some() {
            entry.history.leaders.requested_election = statement.election;
        }
        if entry.history.leaders.reassign(statement, exchange.last(), entry.account) {
            entry.changes.push((entry.partition, Change::Reassignment));
        }
        if let Some(offset) = statement.end_offset
            && let Some(epoch) = statement.asked_epoch.or(statement.end_epoch)
        {
            let end = EpochEnd { epoch, offset, current_epoch: statement.current_epoch };
            entry.add_to_log(|log, leaders, account| log.end_epoch(end, witness, leaders, account));
        }
    }
}

/// The partitions that Metadata does not list as the controller has them. Version 0 has an error instead of
/// the replicas that are down. With LISTENER_NOT_FOUND, a leader that lacks the listener of the client is given
/// as none, and its replica as offline.
fn partial_listings(exchange: &Exchange) -> HashSet<PartitionKey> {
    exchange
        .errors
        .iter()
        .filter(|error| exchange.version == 0 || error.code == LISTENER_NOT_FOUND)
        .filter_map(|error| Some(PartitionKey { topic: error.topic?, index: error.partition? }))
        .collect()
}

/// The number of errors of a response that are searched for each of its partitions, which bounds the time. A refused
/// partition has -1 for most of what it would state.
const SEARCHED_ERRORS: usize = 1024;

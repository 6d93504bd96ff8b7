//! The times in which a leader waited for its followers, as its clients see them: writes with acks=all and commits take
//! seconds, while it answers other requests at once.

use super::absences::is_out;
use crate::analysis::cluster::{ClientKey, Cluster, NodeKey, PartitionKey};
use crate::analysis::events::{Details, Exchange, Stamp};
use crate::analysis::findings::Evidence;
use crate::analysis::findings::tools::episode_log::note;
use crate::analysis::findings::tools::rows::Rows;
use crate::analysis::intervals::Periods;
use crate::analysis::waits::Turn;
use crate::capture::{Duration, Endpoint, Period, SECOND, Time};
use crate::protocol::error_codes::REQUEST_TIMED_OUT;
use crate::support::budget::Budget;

/// The wait that keeps a client from working.
pub const STALLED: Duration = Duration::from_secs(3);
/// A healthy broker answers within milliseconds.
const PROMPT: Duration = Duration::from_millis(250);
/// The longest time without a waiting write within one stall.
const PAUSE: Duration = Duration::from_secs(10);
/// The time after a stall within which clients see the smaller ISR. They ask for Metadata after an error.
const NOTICED: Duration = Duration::from_secs(30);
/// The number of stalls that are kept of one leader.
const KEPT: usize = 32;

pub struct Stalls(Rows<Endpoint, Leader, 1024>);

#[derive(Default)]
struct Leader {
    /// The times of prompt responses that need no follower.
    prompt: Periods,
    /// The times at which a write that needs no follower was late too.
    slow_writes: Periods,
    stalls: Vec<Stall>,
}

#[derive(Clone)]
pub struct Stall {
    pub leader: Endpoint,
    pub period: Period,
    /// The requests that waited.
    pub requests: Evidence,
    pub writes: u64,
    pub longest: Duration,
    pub clients: Vec<ClientKey>,
    /// The partitions of the writes.
    pub partitions: Vec<PartitionKey>,
    /// The follower that has left an ISR of the leader since it began.
    pub dropout: Option<Dropout>,
}

#[derive(Clone, Copy)]
pub struct Dropout {
    pub node: NodeKey,
    pub partition: PartitionKey,
    /// The first listing without it, and the first one that has it again.
    pub noticed: Stamp,
    pub back: Option<Time>,
}

impl Stalls {
    pub fn new(budget: &Budget) -> Stalls {
        Stalls(Rows::new(budget))
    }

    pub fn completed(&mut self, exchange: &Exchange, turn: &Turn) {
        let Some((delay, times)) = turn.delay.zip(turn.times) else { return };
        let produce = if let Details::Produce(produce) = &exchange.details { Some(produce) } else { None };
        let needs_followers =
            produce.map_or(exchange.writes_internal_topic(), |produce| produce.acks != Some(1));
        if needs_followers && delay < STALLED {
            return;
        }
        let Some(leader) = self.0.at(exchange.broker) else { return };
        if !needs_followers {
            if delay >= STALLED && produce.is_some() {
                leader.slow_writes.add(Some(times.end - delay / 2));
            } else if delay < PROMPT
                && exchange.response.is_some()
                && leader.prompt.last() < Some(times.end - PROMPT)
            {
                leader.prompt.add(Some(times.end));
            }
            return;
        }
        // A transactional write can also wait for its coordinator, which is elsewhere.
        let is_for_coordinator = produce.is_some()
            && exchange.transactional_id.is_some()
            && exchange.status().code() != Some(REQUEST_TIMED_OUT);
        let is_write_or_commit = produce.is_some() || matches!(exchange.details, Details::Commit(_));
        let period = Period::new(times.end - delay, times.end);
        let is_in_network = exchange.timing().is_some_and(|timing| timing.unacknowledged >= delay / 2);
        let answers_others = leader.prompt.longest_pause(period).duration() <= delay / 2;
        if is_write_or_commit && answers_others && !is_for_coordinator && !is_in_network {
            let partitions =
                produce.iter().flat_map(|produce| &produce.partitions).map(|sent| sent.partition);
            leader.add(exchange, period, partitions);
        }
    }

    /// The stalls of leaders that have followers, with what Metadata says about those.
    pub fn finish(&self, cluster: &Cluster) -> Vec<Stall> {
        let mut all = Vec::new();
        for (endpoint, leader) in self.0.iter() {
            let is_alone = cluster.cluster_at(endpoint).is_some_and(|scope| {
                cluster.listed_count(scope) == Some(1)
                    && cluster.advertised().all(|known| Some(known.key()) == cluster.node_key_at(endpoint))
            });
            for stall in
                leader.stalls.iter().filter(|stall| !is_alone && !leader.slow_writes.overlaps(stall.period))
            {
                let is_unreplicated = |partition: &PartitionKey| {
                    cluster.replicas(*partition).is_some_and(|replicas| replicas.all.len() < 2)
                };
                let dropout = dropout(stall, cluster);
                // One slow write can have any cause.
                if (stall.requests.count > 1 || dropout.is_some())
                    && !stall.partitions.iter().any(is_unreplicated)
                {
                    all.push(Stall { dropout, ..stall.clone() });
                }
            }
        }
        all
    }
}

impl Leader {
    fn add(&mut self, exchange: &Exchange, period: Period, partitions: impl Iterator<Item = PartitionKey>) {
        let continues = |last: &Stall| period.start - last.period.end <= PAUSE || self.stalls.len() == KEPT;
        if !self.stalls.last().is_some_and(continues) {
            self.stalls.push(Stall {
                leader: exchange.broker,
                period,
                requests: Evidence::default(),
                writes: 0,
                longest: Duration::ZERO,
                clients: Vec::new(),
                partitions: Vec::new(),
                dropout: None,
            });
        }
        let Some(stall) = self.stalls.last_mut() else { return };
        stall.period = stall.period.hull(period);
        stall.requests.add(exchange.request);
        stall.writes += u64::from(matches!(exchange.details, Details::Produce(_)));
        stall.longest = stall.longest.max(period.duration());
        note(&mut stall.clients, exchange.client);
        partitions.for_each(|partition| note(&mut stall.partitions, partition));
    }
}

/// The first replica that a listing has outside of an ISR of the leader, and that was not known to be out before.
fn dropout(stall: &Stall, cluster: &Cluster) -> Option<Dropout> {
    let own = cluster.node_key_at(stall.leader)?;
    let during = Period::new(stall.period.start + SECOND, stall.period.end + NOTICED);
    let mut found = Vec::new();
    for (partition, history) in
        cluster.histories().filter(|(partition, _)| cluster.node_of(*partition, own.id) == own)
    {
        let Some(replicas) = cluster.replicas(partition) else { continue };
        for id in &replicas.all {
            let mut listings =
                history.listings().filter(|listing| listing.last.time >= Some(stall.period.start - NOTICED));
            let Some(first) = listings.find(|listing| is_out(listing, *id)) else { continue };
            if first.replicas.leader == Some(own.id)
                && first.first.time.is_some_and(|time| during.contains(time))
            {
                let back = listings
                    .find(|listing| listing.replicas.in_sync.contains(id))
                    .and_then(|listing| listing.first.time);
                found.push(Dropout {
                    node: cluster.node_of(partition, *id),
                    partition,
                    noticed: first.first,
                    back,
                });
            }
        }
    }
    found.into_iter().min_by_key(|dropout| (dropout.noticed.number, dropout.partition.index))
}

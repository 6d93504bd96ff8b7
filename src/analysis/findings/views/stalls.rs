//! The times in which a leader waited for its followers, as its clients see them: writes with acks=all and commits are
//! slow, while it answers other requests at once. A wait of seconds is a stall.

use super::absences::is_out;
use crate::analysis::cluster::{ClientKey, Cluster, NodeKey, PartitionKey};
use crate::analysis::events::{Details, Exchange, MemberAction, Stamp};
use crate::analysis::findings::Evidence;
use crate::analysis::findings::tools::episode_log::note;
use crate::analysis::findings::tools::rows::Rows;
use crate::analysis::intervals::Periods;
use crate::analysis::waits::Turn;
use crate::capture::{Duration, Endpoint, Period, SECOND, Time};
use crate::protocol::api_keys::FETCH;
use crate::protocol::error_codes::REQUEST_TIMED_OUT;
use crate::support::budget::Budget;

/// The wait that keeps a client from working.
pub const STALLED: Duration = Duration::from_secs(3);
/// A healthy broker answers within milliseconds, and pauses for less than this to collect garbage.
pub const SLOW: Duration = Duration::from_millis(250);
/// The time between the prompt responses that are noted. It lets them show within the shortest slow wait.
const RESOLUTION: Duration = Duration::from_millis(100);
/// The longest time without a waiting write within one stall.
const PAUSE: Duration = Duration::from_secs(10);
/// The time after a stall within which clients see the smaller ISR. They ask for Metadata after an error.
const NOTICED: Duration = Duration::from_secs(30);
/// The number of stalls that are kept of one leader.
const KEPT: usize = 32;

pub struct Stalls(Rows<Endpoint, Leader, 2048>);

#[derive(Default)]
struct Leader {
    /// The times of prompt responses that need no follower.
    prompt: Periods,
    /// The times at which a request that needs no follower was slow too, and those at which such a write stalled.
    slow_others: Periods,
    stalled_writes: Periods,
    /// The times at which a wait for followers ended.
    waits: Periods,
    /// The times of truncated messages that can have shown why writes wait.
    truncated_signs: Periods,
    stalls: Vec<Stall>,
}

#[derive(Clone)]
pub struct Stall {
    pub leader: Endpoint,
    pub period: Period,
    /// The requests that waited.
    pub requests: Evidence,
    pub writes: u64,
    /// The longest wait of a client, including its time behind earlier requests.
    pub longest: Duration,
    pub clients: Vec<ClientKey>,
    /// The partitions of the writes.
    pub partitions: Vec<PartitionKey>,
    /// The follower that has left an ISR of the leader since it began.
    pub dropout: Option<Dropout>,
    /// Whether the capture has missed or cut off a message that can have shown its cause.
    pub may_lack_cause: bool,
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
        if can_hide_cause(exchange) {
            self.0.update(exchange.broker, |leader| leader.truncated_signs.add(exchange.last().time));
        }
        let Some((delay, times)) = turn.delay.zip(turn.times) else { return };
        // A request waits at the broker only once the broker has it.
        if exchange.is_request_undelivered {
            return;
        }
        let produce = if let Details::Produce(produce) = &exchange.details { Some(produce) } else { None };
        let needs_followers =
            produce.map_or(exchange.writes_internal_topic(), |produce| produce.acks != Some(1));
        let is_heartbeat = match &exchange.details {
            Details::Membership(member) => member.action == MemberAction::Heartbeat,
            _ => false,
        };
        // A coordinator can hold a heartbeat until earlier commits are replicated. A prompt one shows that it is alive.
        if needs_followers && !is_heartbeat && delay < SLOW {
            return;
        }
        let Some(leader) = self.0.at(exchange.broker) else { return };
        if delay < SLOW {
            if exchange.response.is_some() && leader.prompt.last() < Some(times.end - RESOLUTION) {
                leader.prompt.add_within(Some(times.end), RESOLUTION * 2);
            }
            return;
        }
        if !needs_followers {
            leader.slow_others.add(Some(times.end - delay / 2));
            if produce.is_some() && delay >= STALLED {
                leader.stalled_writes.add(Some(times.end - delay / 2));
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
        // A short wait has room for only few other responses.
        let longest_pause = if delay < STALLED { delay * 3 / 4 } else { delay / 2 };
        let answers_others = leader.prompt.longest_pause(period).duration() <= longest_pause;
        if !is_write_or_commit || !answers_others || is_for_coordinator || is_in_network {
            return;
        }
        leader.waits.add(Some(times.end));
        if delay >= STALLED {
            let partitions =
                produce.iter().flat_map(|produce| &produce.partitions).map(|sent| sent.partition);
            leader.add(exchange, period, turn.wait.map_or(delay, |wait| wait.excess), partitions);
        }
    }

    /// Whether a broker repeatedly waited for its followers in a period, however briefly.
    pub fn has_waited(&self, broker: Endpoint, period: Period, cluster: &Cluster) -> bool {
        let Some(leader) = self.0.get(broker) else { return false };
        let first_and_last = leader.waits.next(period.start).zip(leader.waits.previous(period.end));
        // A hiccup of the leader does not refute a series of waits, but slow requests throughout do.
        first_and_last.is_some_and(|(first, last)| first < last)
            && leader.slow_others.longest_pause(period).duration() >= period.duration() / 2
            && !is_alone(broker, cluster)
    }

    /// The stalls of leaders that have followers, with what Metadata says about those.
    pub fn finish(&self, cluster: &Cluster) -> Vec<Stall> {
        let mut all = Vec::new();
        for (_, leader) in self.0.iter().filter(|(endpoint, _)| !is_alone(*endpoint, cluster)) {
            for stall in leader.stalls.iter().filter(|stall| !leader.stalled_writes.overlaps(stall.period)) {
                let is_unreplicated = |partition: &PartitionKey| {
                    cluster.replicas(*partition).is_some_and(|replicas| replicas.all.len() < 2)
                };
                let dropout = dropout(stall, cluster);
                // One slow write can have any cause.
                if (stall.requests.count > 1 || dropout.is_some())
                    && !stall.partitions.iter().any(is_unreplicated)
                {
                    let during = Period::new(stall.period.start, stall.period.end + NOTICED);
                    let is_cut = self.0.iter().any(|(_, broker)| broker.truncated_signs.overlaps(during));
                    let is_interrupted =
                        cluster.coverage().blackouts().iter().any(|gap| gap.overlaps(during));
                    let may_lack_cause = is_interrupted || is_cut && dropout.is_none();
                    all.push(Stall { dropout, may_lack_cause, ..stall.clone() });
                }
            }
        }
        all
    }
}

/// Whether an exchange is truncated where it can show that a broker has left, or that it is a follower's.
fn can_hide_cause(exchange: &Exchange) -> bool {
    match exchange.details {
        Details::Metadata(_) => exchange.response.is_some_and(|response| !response.is_whole),
        Details::Other(_) => exchange.api == FETCH,
        _ => false,
    }
}

/// Whether a broker is the only one of its cluster, and so has no followers.
fn is_alone(broker: Endpoint, cluster: &Cluster) -> bool {
    cluster.cluster_at(broker).is_some_and(|scope| {
        cluster.listed_count(scope) == Some(1)
            && cluster.advertised().all(|known| Some(known.key()) == cluster.node_key_at(broker))
    })
}

impl Leader {
    fn add(
        &mut self,
        exchange: &Exchange,
        period: Period,
        wait: Duration,
        partitions: impl Iterator<Item = PartitionKey>,
    ) {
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
                may_lack_cause: false,
            });
        }
        let Some(stall) = self.stalls.last_mut() else { return };
        stall.period = stall.period.hull(period);
        stall.requests.add(exchange.request);
        stall.writes += u64::from(matches!(exchange.details, Details::Produce(_)));
        stall.longest = stall.longest.max(wait);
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

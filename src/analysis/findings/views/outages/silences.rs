//! The times in which a listener sent nothing while its clients waited.

use std::net::IpAddr;

use crate::analysis::cluster::{ClientKey, Cluster};
use crate::analysis::events::wakeup::IDLE;
use crate::analysis::events::{Closed, Details, Exchange, SegmentCounts, UndecryptedWait};
use crate::analysis::findings::Evidence;
use crate::analysis::findings::tools::episode_log::note;
use crate::analysis::findings::tools::rows::Rows;
use crate::analysis::findings::views::availability::{Availability, identified};
use crate::analysis::waits::Turn;
use crate::capture::Side;
use crate::capture::{Duration, Endpoint, Period, SECOND, Time};
use crate::protocol::api_keys::{API_VERSIONS, HEARTBEAT};
use crate::support::budget::Budget;

/// The silence that is an outage.
const SILENT: Duration = Duration::from_secs(2);
/// A shorter silence that counts, and the total delay that it takes for that. Without it, the late responses would
/// be reported without their cause.
pub const BRIEF: Duration = SECOND;
const COSTLY: Duration = Duration::from_secs(3);
/// The silence that is an outage if the requests are unknown. A new group waits 3 s for further members.
const SILENT_UNDECRYPTED: Duration = Duration::from_secs(4);
/// The number of silences without a prompt response between them that make a broker slow rather than frozen.
const ALWAYS: usize = 3;
/// The time within which two silences end in the same moment.
pub const TOGETHER: Duration = Duration::from_millis(100);
/// The default of `replica.lag.time.max.ms`, after which no leader waits for a follower.
pub(super) const REPLICA_LAG: Duration = Duration::from_secs(30);
/// The retransmissions on a connection that are more than one lost packet.
const RETRANSMISSIONS: u64 = 2;
/// In a fleet, some Metadata request is always queued behind a long poll. So one in this many waits must be insistent.
const WAITS_PER_INSISTENT: u64 = 5;

pub struct Silences {
    /// The listeners that have answered promptly.
    fast: Rows<Endpoint, (), 0>,
    /// The listeners with a connection that the filter selects.
    selected: Rows<Endpoint, (), 0>,
    /// By listener, client and API key: the first late request since the last prompt response.
    runs: Rows<(Endpoint, ClientKey, i16), u64, 0>,
    /// By their listener and their end.
    found: Rows<(Endpoint, Time), Silence, 384>,
    /// The number of requests that waited in a silence, but maybe for followers. By listener and the second of its end.
    replicated: Rows<(Endpoint, i64), u64, 0>,
    /// The first and the last retransmission of a client, by listener and connection.
    retransmissions: Rows<(Endpoint, u64), Period, 0>,
}

#[derive(Clone)]
pub struct Silence {
    pub listener: Endpoint,
    pub period: Period,
    /// The requests that waited.
    pub requests: Evidence,
    pub undecrypted: UndecryptedWaits,
    pub clients: Vec<ClientKey>,
    pub hosts: Vec<IpAddr>,
    /// Whether TCP has acknowledged a request only after most of its delay.
    pub is_acknowledged_late: bool,
    pub is_retransmitted: bool,
    /// The part in which a request or a TCP ACK is known to have been overdue.
    certain: Option<Period>,
    /// The sum of the delays of the requests.
    cost: Duration,
    has_only_heartbeats: bool,
    /// The run of late responses that it belongs to. `None` if no late one came.
    run: Option<u64>,
    /// Whether a late response ended it, and the broker is prompt at other times.
    is_pause: bool,
}

/// The numbers of connections that waited and were not decrypted; see [`UndecryptedWait`].
#[derive(Clone, Copy, Default)]
pub struct UndecryptedWaits {
    pub all: u64,
    insistent: u64,
    unacknowledged: u64,
    /// Whether they fall into the outage of another broker, which would explain them.
    pub may_be_for_follower: bool,
}

impl UndecryptedWaits {
    fn are_insistent(self) -> bool {
        !self.may_be_for_follower && self.insistent > 1 && self.insistent * WAITS_PER_INSISTENT >= self.all
    }
}

impl Silences {
    pub fn new(budget: &Budget) -> Silences {
        Silences {
            fast: Rows::new(budget),
            selected: Rows::new(budget),
            runs: Rows::new(budget),
            found: Rows::new(budget),
            replicated: Rows::new(budget),
            retransmissions: Rows::new(budget),
        }
    }

    pub fn closed(&mut self, closed: &Closed<'_>) {
        let connection = closed.connection;
        if connection.is_kafka_port && connection.failure.is_none() {
            self.selected.at(connection.broker);
        }
        let SegmentCounts { retransmissions, .. } = closed.flows[Side::Client];
        if let Some(times) = retransmissions.times
            && retransmissions.count >= RETRANSMISSIONS
        {
            self.retransmissions.set((connection.broker, connection.number), times);
        }
    }

    pub fn completed(&mut self, exchange: &Exchange, turn: &Turn, availability: &Availability) {
        let Some(delay) = turn.delay else { return };
        let listener = exchange.broker;
        let operation = (listener, exchange.client, exchange.api);
        if delay < BRIEF {
            if exchange.api != API_VERSIONS {
                self.fast.at(listener);
            }
            self.runs.remove(operation);
            return;
        }
        let Some(Period { end, .. }) = turn.times else { return };
        let due = Period::new(end - delay, end);
        let period = availability.at(listener).map_or(due, |uptime| uptime.answers.longest_pause(due));
        // The network can have dropped an idle connection.
        if period.duration() < BRIEF || exchange.response.is_none() && turn.idle >= Some(IDLE) {
            return;
        }
        if may_wait_for_followers(exchange) {
            if period.duration() >= SILENT {
                self.replicated.update((listener, period.end.as_secs()), |count| *count += 1);
            }
            return;
        }
        let mut silence = Silence::new(listener, period, exchange.from.address);
        silence.cost = period.duration();
        silence.certain = Some(period);
        silence.requests.add(exchange.request);
        silence.clients.push(exchange.client);
        silence.has_only_heartbeats = exchange.api == HEARTBEAT;
        silence.is_acknowledged_late =
            exchange.timing().is_some_and(|timing| timing.unacknowledged >= delay / 2);
        if exchange.response.is_some() {
            silence.run = self.runs.at_or(operation, || exchange.request.number).copied();
        }
        self.add(silence);
    }

    pub fn waited(&mut self, wait: &UndecryptedWait, availability: &Availability) {
        let Some(uptime) = availability.at(wait.broker) else { return };
        if !wait.was_responsive && !wait.is_unacknowledged {
            return;
        }
        let period = uptime.answers.longest_pause(wait.period);
        // A client that already waited while others got answers has a reason of its own.
        if period.duration() < SILENT || period.start - wait.period.start > SECOND {
            return;
        }
        let mut silence = Silence::new(wait.broker, period, wait.client.address);
        silence.is_retransmitted = wait.is_unacknowledged;
        silence.certain = wait.is_unacknowledged.then_some(period);
        silence.undecrypted = UndecryptedWaits {
            all: 1,
            insistent: wait.is_insistent.into(),
            unacknowledged: wait.is_unacknowledged.into(),
            may_be_for_follower: false,
        };
        self.add(silence);
    }

    fn add(&mut self, silence: Silence) {
        let key = (silence.listener, silence.period.end);
        match self.found.get_mut(key) {
            Some(known) => known.merge(&silence),
            None => self.found.set(key, silence),
        }
    }

    /// The silences of each listener, also those that prove nothing by themselves.
    pub(super) fn finish(&self, cluster: &Cluster) -> Vec<Silence> {
        let mut all = self.joined();
        all.retain(|silence| silence.requests.count > 0 || self.selected.get(silence.listener).is_some());
        let mut run_lengths = foldhash::HashMap::<_, usize>::default();
        // Brief silences around a long one do not make it usual.
        let run_of = |silence: &Silence| (silence.run, silence.period.duration() >= SILENT);
        all.iter().for_each(|silence| *run_lengths.entry(run_of(silence)).or_default() += 1);
        for silence in &mut all {
            silence.is_pause = silence.run.is_some()
                && run_lengths[&run_of(silence)] < ALWAYS
                && self.fast.get(silence.listener).is_some();
            silence.is_retransmitted |= silence.is_overdue() && self.is_retransmitted_in(silence);
        }
        discount_waits_for_followers(&mut all, cluster);
        all
    }

    /// Weighs the undecrypted waits of a silence, once it has those of all its listeners.
    pub(super) fn weigh(&self, silence: &mut Silence, listeners: &[Endpoint]) {
        if silence.undecrypted.all == 0 {
            return;
        }
        // These writes would count without their keys, so they must not prove less with them.
        let second = silence.period.end.as_secs();
        let ends = listeners.iter().flat_map(|at| (second - 1..=second + 1).map(|second| (*at, second)));
        silence.undecrypted.insistent += ends.filter_map(|end| self.replicated.get(end)).sum::<u64>();
        // Long polls must not make a hiccup long.
        if let Some(certain) = silence.certain
            && !silence.undecrypted.are_insistent()
        {
            silence.period = certain;
        }
    }

    /// Joins the silences of a listener that overlap.
    fn joined(&self) -> Vec<Silence> {
        let mut all: Vec<Silence> = self.found.iter().map(|(_, silence)| silence.clone()).collect();
        all.sort_by_key(|silence| (silence.listener, silence.period.start));
        all.dedup_by(|next, known| {
            // A client that gives up waiting needs a moment for its next request.
            let reach = if known.unanswered() > 0 { SECOND } else { Duration::ZERO };
            let is_same = known.listener == next.listener && next.period.start - known.period.end < reach;
            if is_same {
                known.merge(next);
            }
            is_same
        });
        all
    }

    /// Whether a client began or ceased to retransmit to the listener during a silence.
    fn is_retransmitted_in(&self, silence: &Silence) -> bool {
        let during = silence.period;
        self.retransmissions.iter().any(|((listener, _), times)| {
            listener == silence.listener && (during.contains(times.start) || during.contains(times.end))
        })
    }
}

impl Silence {
    fn new(listener: Endpoint, period: Period, host: IpAddr) -> Silence {
        Silence {
            listener,
            period,
            requests: Evidence::default(),
            undecrypted: UndecryptedWaits::default(),
            clients: Vec::new(),
            hosts: vec![host],
            is_acknowledged_late: false,
            is_retransmitted: false,
            certain: None,
            cost: Duration::ZERO,
            has_only_heartbeats: true,
            run: None,
            is_pause: false,
        }
    }

    pub(super) fn merge(&mut self, other: &Silence) {
        self.period = self.period.hull(other.period);
        self.requests.merge(&other.requests);
        self.undecrypted.all += other.undecrypted.all;
        self.undecrypted.insistent += other.undecrypted.insistent;
        self.undecrypted.unacknowledged += other.undecrypted.unacknowledged;
        self.undecrypted.may_be_for_follower |= other.undecrypted.may_be_for_follower;
        other.clients.iter().for_each(|client| note(&mut self.clients, *client));
        other.hosts.iter().for_each(|host| note(&mut self.hosts, *host));
        self.is_acknowledged_late |= other.is_acknowledged_late;
        self.is_retransmitted |= other.is_retransmitted;
        self.certain = self.certain.into_iter().chain(other.certain).reduce(Period::hull);
        self.cost += other.cost;
        self.has_only_heartbeats &= other.has_only_heartbeats;
        self.run = self.run.or(other.run);
        self.is_pause |= other.is_pause;
    }

    /// The length from which on it is an outage.
    pub fn minimum(&self) -> Duration {
        match self.requests.count {
            0 => SILENT_UNDECRYPTED,
            _ if self.cost >= COSTLY && self.run.is_some() => BRIEF,
            _ => SILENT,
        }
    }

    /// Whether the waits in it rule out a healthy broker. One response can just get lost. Without the requests, long
    /// polls and a rebalance are silent too, on any number of connections.
    pub fn is_proven(&self) -> bool {
        let UndecryptedWaits { insistent, unacknowledged, .. } = self.undecrypted;
        let are_unanswered = self.unanswered() + unacknowledged > 1 || self.unanswered() > 0 && insistent > 0;
        self.period.duration() >= self.minimum()
            && (self.is_pause || are_unanswered || self.undecrypted.are_insistent())
    }

    /// Whether the broker owed any answer. That dates an outage which has other proof.
    pub(super) fn is_overdue(&self) -> bool {
        self.is_proven() || self.unanswered() + self.undecrypted.unacknowledged > 0
    }

    /// The number of requests that waited, if none of them was answered.
    fn unanswered(&self) -> u64 {
        if self.run.is_none() { self.requests.count } else { 0 }
    }
}

/// Whether a late response says nothing about the broker itself.
fn may_wait_for_followers(exchange: &Exchange) -> bool {
    match &exchange.details {
        Details::Produce(produce) => produce.acks != Some(1),
        // Heartbeats wait for followers only while another broker pauses, which is checked at the end.
        _ => exchange.writes_internal_topic() && exchange.api != HEARTBEAT,
    }
}

/// In Kafka 4, a coordinator answers a heartbeat only after its earlier writes are replicated. So if a follower pauses,
/// heartbeats wait until it leaves the ISR. Any request that was not decrypted can be such a heartbeat, or a write.
fn discount_waits_for_followers(silences: &mut Vec<Silence>, cluster: &Cluster) {
    let may_be_follower =
        |one: &&Silence| one.is_proven() && (!one.has_only_heartbeats || one.requests.count == 0);
    let mut pauses: Vec<Silence> = silences.iter().filter(may_be_follower).cloned().collect();
    pauses.sort_by_key(|pause| pause.period.start);
    let waits_for_follower = |silence: &Silence| {
        let Period { start, end } = silence.period;
        let first = pauses.partition_point(|pause| end - pause.period.start > REPLICA_LAG);
        // The first request to the follower can be a little later than the heartbeat.
        let mut begun = pauses[first..].iter().take_while(|pause| pause.period.start - start < SECOND);
        begun.any(|pause| {
            let clusters = identified(cluster, pause.listener).zip(identified(cluster, silence.listener));
            pause.period.end - end > TOGETHER
                && clusters.is_none_or(|(other, own)| other == own)
                && !super::may_be_one_broker(pause.listener, silence.listener, cluster)
        })
    };
    silences.retain_mut(|silence| {
        if !silence.has_only_heartbeats || silence.is_retransmitted || !waits_for_follower(silence) {
            return true;
        }
        // Late heartbeats are reported as slow responses. Nothing else would mention undecrypted waits.
        silence.undecrypted.may_be_for_follower = true;
        silence.requests.count == 0
    });
}

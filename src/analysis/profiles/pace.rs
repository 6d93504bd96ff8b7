//! Stretches in which a client works in rounds: a request, its response, and only then the next request.
//!
//! Rounds are judged in blocks, so healthy time before or after a stretch cannot dilute it.

use super::push;
use crate::analysis::events::{Details, Exchange, Fetch, RoundTrip, Stamp};
use crate::capture::{Duration, Endpoint, Period, Time};
use crate::protocol::api_keys::{END_TXN, OFFSET_COMMIT};
use crate::support::budget::Account;

/// The number of rounds that are judged together.
const BLOCK: u64 = 20;
/// The number of connections of a client that are followed at the same time.
const LANES: usize = 32;
/// Waiting for faster responses costs a producer or a fetcher little.
const SLOW: Duration = Duration::from_millis(5);

/// The work of a round.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::analysis) enum Activity {
    Producing,
    Committing,
    /// All requests of a transaction.
    Transacting,
    /// A fetch that is filled to its limit and leaves records behind.
    Fetching,
}

/// The setting that limits the size of Fetch responses.
#[derive(Clone, Copy, Debug)]
pub(in crate::analysis) struct FetchLimit {
    pub setting: &'static str,
    pub bytes: i32,
}

/// Consecutive rounds. Durations are as the client sees them.
#[derive(Clone, Copy, Default, Debug)]
pub(in crate::analysis) struct Rounds {
    pub count: u64,
    pub records: u64,
    /// The size of the requests.
    pub bytes: u64,
    /// The first request, and the time of the last one.
    pub first: Stamp,
    pub last: Option<Time>,
    pub broker: Option<Endpoint>,
    pub round_trip: RoundTrip,
    pub is_idempotent: bool,
    pub limit: Option<FetchLimit>,
    elapsed: Duration,
    waited: Duration,
    /// The number of requests that were sent before the previous response had arrived.
    overlapping: u64,
    /// The sums for a regression of the changes of pauses on the changes of the latencies before them.
    covariance: f64,
    variance: f64,
}

impl Rounds {
    pub fn per_second(&self) -> f64 {
        self.elapsed.per_second(self.count as f64)
    }

    pub fn records_each(&self) -> f64 {
        self.records as f64 / self.count.max(1) as f64
    }

    fn wait_each(&self) -> Duration {
        self.waited / self.count.max(1) as i64
    }

    fn waits(&self, percent: i64) -> bool {
        self.overlapping * 10 <= self.count && self.waited >= self.elapsed / 100 * percent
    }

    /// Whether the client spends at least half of the time waiting for one response after the other.
    pub fn is_limiting(&self) -> bool {
        // A timer can pass for a round trip. But it makes up for a late response by a shorter pause.
        let follows_timer = self.covariance < -self.variance / 2.0;
        self.waits(50) && !follows_timer
    }

    /// A clause on what the waiting costs.
    pub fn cost(&self) -> String {
        let is_doubtful =
            !self.round_trip.is_exact && self.round_trip.client_leg() > Some(Duration::from_millis(1));
        let bound = if self.round_trip.is_exact { "" } else { "up to " };
        let doubt = if is_doubtful { ", may include client time" } else { "" };
        let trip = self.round_trip.total().map(|trip| format!(" (round trip {bound}{trip}{doubt})"));
        format!(
            "each request took {}{}, and the client handled {:.0} records per second",
            self.wait_each(),
            trip.unwrap_or_default(),
            self.per_second() * self.records_each()
        )
    }

    /// Whether a block is part of a stretch.
    fn stands_out(&self, activity: Activity) -> bool {
        let is_small = self.records <= 2 * self.count;
        match activity {
            Activity::Producing => self.wait_each() >= SLOW && self.waits(if is_small { 50 } else { 90 }),
            Activity::Fetching => self.wait_each() >= SLOW && self.waits(50),
            Activity::Committing => self.waits(50) || is_small && self.per_second() >= 10.0,
            Activity::Transacting => {
                is_small && self.records > 0 && (self.waits(50) || self.per_second() >= 4.0)
            }
        }
    }

    fn followed_by(&self, later: &Rounds) -> Rounds {
        Rounds {
            count: self.count + later.count,
            records: self.records.saturating_add(later.records),
            bytes: self.bytes + later.bytes,
            first: if self.count == 0 { later.first } else { self.first },
            elapsed: self.elapsed + later.elapsed,
            waited: self.waited + later.waited,
            overlapping: self.overlapping + later.overlapping,
            covariance: self.covariance + later.covariance,
            variance: self.variance + later.variance,
            ..*later
        }
    }
}

/// The rounds of a client.
#[derive(Default)]
pub(in crate::analysis) struct Paces {
    lanes: Vec<Lane>,
    /// The longest stretch of each activity that has ended.
    ended: Vec<(Activity, Rounds)>,
}

struct Lane {
    activity: Activity,
    /// `None` for records and transactions, whose rounds go to one broker after the other.
    connection: Option<u64>,
    previous: Option<Previous>,
    block: Rounds,
    stretch: Rounds,
    /// Whether the last block was ordinary. A single one, such as with a garbage collection, ends no stretch.
    has_paused: bool,
}

#[derive(Clone, Copy)]
struct Previous {
    response: Time,
    pause: Duration,
    latency: Duration,
    latency_change: Duration,
}

impl Paces {
    /// The longest stretch of an activity.
    pub fn longest(&self, activity: Activity) -> Option<Rounds> {
        let all =
            self.ended.iter().copied().chain(self.lanes.iter().map(|lane| (lane.activity, lane.current())));
        let own = all.filter(|(of, rounds)| *of == activity && rounds.count > 0);
        own.map(|(_, rounds)| rounds).max_by_key(|rounds| rounds.count)
    }

    pub(super) fn add(
        &mut self,
        exchange: &Exchange,
        records: u64,
        round_trip: RoundTrip,
        account: &mut Account,
    ) {
        let Some(times) = exchange.times().filter(|_| exchange.request.is_whole) else { return };
        let (activity, limit) = match &exchange.details {
            _ if exchange.transactional_id.is_some() => (Activity::Transacting, None),
            Details::Produce(_) => (Activity::Producing, None),
            Details::Commit(_) if exchange.api == OFFSET_COMMIT => (Activity::Committing, None),
            Details::Fetch(fetch) if records > 0 => (Activity::Fetching, reached_limit(fetch)),
            _ => return,
        };
        if activity == Activity::Fetching && limit.is_none() || !exchange.errors.is_empty() {
            return;
        }
        let connection =
            matches!(activity, Activity::Committing | Activity::Fetching).then_some(exchange.connection);
        let Some(lane) = self.lane(activity, connection, account) else { return };
        lane.add(exchange, times, round_trip);
        lane.block.records = lane.block.records.saturating_add(records);
        lane.block.limit = limit;
        if lane.block.count == BLOCK
            && let Some(stretch) = lane.end_block()
        {
            self.keep(activity, stretch);
        }
    }

    pub(super) fn close(&mut self, connection: u64) {
        while let Some(place) = self.lanes.iter().position(|lane| lane.connection == Some(connection)) {
            let lane = self.lanes.swap_remove(place);
            self.keep(lane.activity, lane.current());
        }
    }

    fn lane(
        &mut self,
        activity: Activity,
        connection: Option<u64>,
        account: &mut Account,
    ) -> Option<&mut Lane> {
        let is_it = |lane: &Lane| (lane.activity, lane.connection) == (activity, connection);
        if let Some(place) = self.lanes.iter().position(is_it) {
            return self.lanes.get_mut(place);
        }
        let (previous, block, stretch) = Default::default();
        let lane = Lane { activity, connection, previous, block, stretch, has_paused: false };
        if self.lanes.len() < LANES && push(&mut self.lanes, lane, account) {
            self.lanes.last_mut()
        } else {
            None
        }
    }

    fn keep(&mut self, activity: Activity, stretch: Rounds) {
        match self.ended.iter_mut().find(|(of, _)| *of == activity) {
            Some((_, longest)) if longest.count < stretch.count => *longest = stretch,
            None if stretch.count > 0 => self.ended.push((activity, stretch)),
            _ => {}
        }
    }
}

impl Lane {
    fn add(
        &mut self,
        exchange: &Exchange,
        Period { start: request, end: response }: Period,
        round_trip: RoundTrip,
    ) {
        let (block, latency) = (&mut self.block, response - request);
        // At the broker, the way to the client and back lies between a response and the next request.
        let leg = round_trip.client_leg().unwrap_or_default();
        let pause = self.previous.map_or(leg, |previous| request - previous.response);
        if block.count == 0 {
            block.first = exchange.request;
        }
        block.count += u64::from(self.activity != Activity::Transacting || exchange.api == END_TXN);
        block.bytes += u64::from(exchange.request.size);
        block.overlapping += u64::from(pause < leg / 4 * 3);
        block.elapsed += (latency + pause).max(Duration::ZERO);
        // A transfer grows with its data, so fewer and larger rounds do not shorten it.
        let waiting = latency - exchange.response_transfer.duration.min(latency);
        block.waited += (waiting + pause.min(leg)).max(Duration::ZERO);
        (block.last, block.broker, block.round_trip) = (Some(request), Some(exchange.broker), round_trip);
        block.is_idempotent = exchange.details.producer().is_some();
        let mut latency_change = Duration::ZERO;
        if let Some(previous) = self.previous {
            let change = previous.latency_change.as_nanos() as f64;
            block.covariance += change * (pause - previous.pause).as_nanos() as f64;
            block.variance += change * change;
            latency_change = latency - previous.latency;
        }
        self.previous = Some(Previous { response, pause, latency, latency_change });
    }

    /// Returns the stretch that the block ends.
    fn end_block(&mut self) -> Option<Rounds> {
        let block = std::mem::take(&mut self.block);
        let had_paused = std::mem::replace(&mut self.has_paused, !block.stands_out(self.activity));
        if !self.has_paused {
            self.stretch = self.stretch.followed_by(&block);
        }
        (had_paused && self.has_paused).then(|| std::mem::take(&mut self.stretch))
    }

    fn current(&self) -> Rounds {
        let continues =
            self.stretch.count > 0 && self.block.count > 0 && self.block.stands_out(self.activity);
        if continues { self.stretch.followed_by(&self.block) } else { self.stretch }
    }
}

/// The limit that kept a consumer from getting all available records.
fn reached_limit(fetch: &Fetch) -> Option<FetchLimit> {
    let reached = |setting, limit: Option<i32>, used: usize| {
        limit
            .filter(|bytes| *bytes > 0 && used >= *bytes as usize / 2)
            .map(|bytes| FetchLimit { setting, bytes })
    };
    let mut rows = fetch.partitions.iter().filter(|_| fetch.replica.is_none());
    let cut = rows.find(|one| one.next_offset.is_some() && one.next_offset < one.high_watermark)?;
    let total = fetch.partitions.iter().map(|one| one.place.len()).sum();
    reached("max.partition.fetch.bytes", cut.max_bytes, cut.place.len()).or(reached(
        "fetch.max.bytes",
        fetch.max_bytes,
        total,
    ))
}

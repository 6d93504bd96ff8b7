//! The followers of a partition, as their Fetch requests show them. Only a capture at a broker has those.

use crate::analysis::cluster::{ClientKey, Cluster};
use crate::analysis::coverage::Coverage;
use crate::analysis::events::{Details, Exchange, Fetch, Fetched, SlowAck, Stamp, Status};
use crate::capture::{Duration, Endpoint, Period, SECOND, Time, elapsed};
use crate::support::budget::HeapSize;

/// The number of followers that are kept of a partition. Every broker of a cluster follows its metadata log.
/// Further ones make the result incomplete.
const FOLLOWERS: usize = 1024;
/// The time between a response and the next request that is more than a follower needs.
const ABSENT: Duration = Duration::from_millis(125);

/// A replica that copies a partition from its leader.
#[derive(Clone, Debug)]
pub struct Follower {
    pub fetcher: FetcherKey,
    /// The offset that it fetches next.
    pub position: Option<i64>,
    pub high_watermark: Option<i64>,
    pub records: u64,
    pub bytes: u64,
    /// Its `replica.fetch.max.bytes`.
    pub max_bytes: Option<i32>,
    /// The first and the last response with the partition.
    pub first: Stamp,
    pub last: Stamp,
    /// The last stretch in which it lacked committed records.
    pub behind: Option<Behind>,
    /// Whether it has taken the partition out of its fetch session.
    is_paused: bool,
    /// The counts of its fetcher at the last response.
    seen: Responses,
}

/// A stretch in which a follower lacks committed records, and so is not in the ISR.
#[derive(Clone, Copy, Default, Debug)]
pub struct Behind {
    pub first: Stamp,
    pub last: Stamp,
    /// The offsets from its position to the high watermark then, if the position is known.
    pub first_lag: Option<u64>,
    pub lag: Option<u64>,
    /// What it got meanwhile, the responses with records, and those of them that reached its limit.
    pub records: u64,
    pub bytes: u64,
    pub responses: u64,
    pub full_responses: u64,
    /// The time that the network took to transfer its responses.
    pub on_wire: Duration,
    /// The time in which the leader answered without records for it, though there was room.
    pub withheld: Duration,
    /// The time in which other partitions filled the responses.
    pub crowded: Duration,
    /// The time in which it did not ask for the partition.
    pub paused: Duration,
    /// Whether it has caught up, or the leader has changed.
    pub has_ended: bool,
}

/// The thread of a broker that fetches from one leader.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct FetcherKey {
    pub node: i32,
    pub client: ClientKey,
    pub leader: Endpoint,
}

impl HeapSize for FetcherKey {}

#[derive(Default, Debug)]
pub struct Fetcher {
    /// Its `replica.fetch.min.bytes` and `replica.fetch.wait.max.ms`.
    pub min_bytes: i32,
    pub max_wait_ms: i32,
    /// The last response, and whether it has fetched again since.
    pub answered: Option<Stamp>,
    pub is_waiting: bool,
    /// Whether that exchange had an error or gave up partitions. The follower then backs off, or turns to
    /// another leader.
    pub may_back_off: bool,
    /// The last long time from a response to the next request, other than for backing off.
    pub absence: Option<Period>,
    /// The last silence of a second or more that has ended.
    pub last_silence: Option<FetchSilence>,
    longest_silence: Option<Duration>,
    /// The requests since the last response.
    requests: u32,
    /// The last time at which it held back the high watermark of a partition, after a second without that partition.
    awaited: Option<Time>,
    /// The last time from a request to a response with fewer bytes of records than it asks for at least.
    pub held: Option<Period>,
    responses: Responses,
    /// Its end of the connection, once the capture is known to have the segments without data.
    endpoint: Option<Endpoint>,
    /// The longest time that a response has waited for its TCP acknowledgment.
    slowest_ack: Option<Period>,
}

/// The time from a response to a follower until its next request that is answered.
#[derive(Clone, Copy, Debug)]
pub struct FetchSilence {
    pub response: Stamp,
    pub period: Period,
    pub has_ended: bool,
    /// Whether it sent requests meanwhile. Then the leader or the network was silent.
    pub has_asked: bool,
    /// The time for which it is known to have held back a high watermark.
    pub awaited: Duration,
}

#[derive(Clone, Copy, Default, Debug)]
struct Responses {
    all: u64,
    /// Those that reached the limit for a whole response.
    full: u64,
}

impl Fetcher {
    /// Its silence since the last response, unless that gave it a reason to back off.
    pub fn silence_until(&self, end: Time) -> Option<FetchSilence> {
        let response = self.answered?;
        let start = response.time?;
        let awaited = elapsed(start, self.awaited).unwrap_or_default();
        if end - start < SECOND || (self.may_back_off && awaited < SECOND) {
            return None;
        }
        Some(FetchSilence {
            response,
            period: Period::new(start, end),
            has_ended: false,
            has_asked: self.requests > 0,
            awaited,
        })
    }

    /// The longest time for which TCP left a response unacknowledged, if that was during a period. The follower
    /// has no share in it: its host acknowledges data even while the process is paused.
    pub fn network_delay(&self, during: Period) -> Option<Duration> {
        self.slowest_ack.filter(|wait| wait.overlaps(during)).map(Period::duration)
    }
}

impl FetchSilence {
    /// Its longest part without a gap in the capture.
    pub fn observed(&self, fetcher: FetcherKey, coverage: &Coverage) -> Duration {
        coverage.silences(fetcher.client, self.period.start, self.period.end).max().unwrap_or_default()
    }

    fn without_requests(&self, fetcher: FetcherKey, coverage: &Coverage) -> Option<Duration> {
        let length = self.observed(fetcher, coverage);
        (!self.has_asked && length >= SECOND).then_some(length)
    }
}

impl Behind {
    pub fn duration(&self) -> Duration {
        elapsed(self.first.time, self.last.time).unwrap_or_default()
    }

    /// The time in which it got nothing.
    pub fn stalled(&self) -> Duration {
        self.withheld + self.crowded + self.paused
    }
}

impl Follower {
    /// The offsets from its position to the high watermark.
    pub fn lag(&self) -> Option<u64> {
        Some(self.high_watermark?.saturating_sub(self.position?).max(0) as u64)
    }

    /// Whether the response to another follower, which had reached `position`, shows that the leader waits for this one.
    fn holds_back(&self, position: Option<i64>, row: &Fetched, response: Stamp) -> bool {
        let Some((own, high_watermark)) = self.position.zip(row.high_watermark) else { return false };
        high_watermark <= own
            && Some(own) < position
            && elapsed(self.last.time, response.time) >= Some(SECOND)
    }

    /// Adds a response with the partition. `is_observed` is whether the capture has all messages since the last one.
    fn add(
        &mut self,
        row: &Fetched,
        fetch: &Fetch,
        exchange: &Exchange,
        responses: Responses,
        is_observed: bool,
    ) {
        let response = exchange.last();
        let has_records = row.received.count > 0;
        let known = if is_observed { self.position } else { None };
        let position = row.next_offset.or(if row.is_requested { row.offset } else { known });
        let was_behind = self.behind.is_some_and(|behind| !behind.has_ended);
        let is_behind = match position {
            Some(position) => row.high_watermark > Some(position),
            // A session does not repeat the fetch offset. But a follower in the ISR gets a record before it is committed.
            None => {
                was_behind
                    || is_observed && self.high_watermark.is_some_and(|old| row.high_watermark > Some(old))
            }
        };
        if is_observed {
            // A request without a session has all partitions that the follower wants.
            self.is_paused |= !fetch.is_incremental && responses.all > self.seen.all + 1;
            let unserved = Responses { all: responses.all - u64::from(has_records), ..responses };
            self.behind = self.stalled_until(response, unserved);
        }
        self.position = position;
        self.high_watermark = row.high_watermark;
        self.records += row.received.records;
        self.bytes += row.received.bytes;
        self.max_bytes = row.max_bytes.or(self.max_bytes);
        self.last = response;
        self.is_paused = false;
        self.seen = responses;

        let lag = self.lag();
        if is_behind && !was_behind {
            self.behind =
                Some(Behind { first: response, last: response, first_lag: lag, lag, ..Behind::default() });
        } else if was_behind && let Some(behind) = &mut self.behind {
            let is_full = self.max_bytes.is_some_and(|limit| is_nearly(row.place.len() as u64, limit));
            behind.last = response;
            behind.lag = lag;
            behind.first_lag = behind.first_lag.or(lag);
            behind.records += row.received.records;
            behind.bytes += row.received.bytes;
            behind.responses += u64::from(has_records);
            behind.full_responses += u64::from(is_full);
            behind.on_wire += exchange.response_transfer.on_wire();
            behind.has_ended = !is_behind;
        }
    }

    /// Its stretch, continued to a response. `responses` counts those of its fetcher without records for it.
    fn stalled_until(&self, response: Stamp, responses: Responses) -> Option<Behind> {
        let mut behind = self.behind?;
        if behind.has_ended || responses.all <= self.seen.all {
            return Some(behind);
        }
        let cause = if self.is_paused {
            &mut behind.paused
        } else if responses.full > self.seen.full {
            &mut behind.crowded
        } else {
            &mut behind.withheld
        };
        if let Some(time) = elapsed(self.last.time, response.time) {
            *cause += time.max(Duration::ZERO);
        }
        behind.last = response;
        Some(behind)
    }

    fn end_stretch(&mut self) {
        if let Some(behind) = &mut self.behind {
            behind.has_ended = true;
        }
        self.position = None;
        self.high_watermark = None;
    }
}

/// Whether the size of records is close to a limit. A broker cuts them there, or sends one larger batch.
fn is_nearly(bytes: u64, limit: i32) -> bool {
    bytes >= u64::try_from(limit).unwrap_or(u64::MAX) / 10 * 9
}

impl FetcherKey {
    pub(in crate::analysis) fn of(exchange: &Exchange) -> Option<(FetcherKey, &Fetch)> {
        let Details::Fetch(fetch) = &exchange.details else { return None };
        Some((FetcherKey { node: fetch.replica?, client: exchange.client, leader: exchange.broker }, fetch))
    }
}

impl Cluster {
    pub fn fetcher(&self, key: FetcherKey) -> Option<&Fetcher> {
        self.fetchers.get(&key)
    }

    pub fn fetchers(&self) -> impl Iterator<Item = (FetcherKey, &Fetcher)> {
        self.fetchers.iter().map(|(key, fetcher)| (*key, fetcher))
    }

    /// The last stretch in which a follower was behind, up to now. A session does not list a partition in which
    /// nothing changes.
    pub fn behind(&self, follower: &Follower) -> Option<Behind> {
        let fetcher = self.fetcher(follower.fetcher)?;
        let response = fetcher.answered?;
        // One that has stopped asking can have been reassigned.
        let is_certain = follower.position.is_some()
            && !follower.is_paused
            && self.coverage.is_complete(follower.fetcher.client, follower.last.time, response.time);
        if is_certain { follower.stalled_until(response, fetcher.responses) } else { follower.behind }
    }

    /// The longest time of a second or more for which a follower sent no Fetch request to its leader.
    pub fn longest_silence(&self, key: FetcherKey) -> Option<Duration> {
        let fetcher = self.fetcher(key)?;
        let ongoing = fetcher.silence_until(self.last_packet()?);
        fetcher.longest_silence.max(ongoing.and_then(|silence| silence.without_requests(key, &self.coverage)))
    }

    pub(in crate::analysis::cluster) fn add_follower_request(&mut self, exchange: &Exchange) {
        let Some((key, fetch)) = FetcherKey::of(exchange) else { return };
        let Some(fetcher) = self.fetchers.get_or_default(&key) else { return };
        fetcher.min_bytes = fetch.min_bytes;
        fetcher.max_wait_ms = fetch.max_wait_ms;
        fetcher.requests = fetcher.requests.saturating_add(1);
        if !std::mem::replace(&mut fetcher.is_waiting, true)
            && let Some((from, to)) =
                fetcher.answered.and_then(|response| response.time).zip(exchange.request.time)
            && to - from >= ABSENT
            && !fetcher.may_back_off
        {
            fetcher.absence = Some(Period::new(from, to));
        }
    }

    pub(in crate::analysis) fn add_slow_ack(&mut self, slow: &SlowAck) {
        for (key, fetcher) in self.fetchers.iter_mut() {
            let is_own = key.leader == slow.sender && fetcher.endpoint == Some(slow.receiver);
            if is_own && fetcher.slowest_ack.is_none_or(|known| known.duration() < slow.waited) {
                fetcher.slowest_ack = Some(Period::new(slow.time - slow.waited, slow.time));
            }
        }
    }

    /// Adds the response to a follower, once its rows have their offsets.
    pub(in crate::analysis::cluster) fn add_to_followers(&mut self, exchange: &Exchange) {
        let Some(((key, fetch), response)) = FetcherKey::of(exchange).zip(exchange.response) else { return };
        let Some(fetcher) = self.fetchers.get_mut(&key) else { return };
        let bytes: u64 = fetch.partitions.iter().map(|row| row.place.len() as u64).sum();
        if let Some(silence) = exchange.request.time.and_then(|time| fetcher.silence_until(time)) {
            let ended = FetchSilence { has_ended: true, has_asked: fetcher.requests > 1, ..silence };
            fetcher.last_silence = Some(ended);
            fetcher.longest_silence =
                fetcher.longest_silence.max(ended.without_requests(key, &self.coverage));
        }
        fetcher.requests = 0;
        fetcher.answered = Some(response);
        fetcher.is_waiting = false;
        fetcher.may_back_off =
            !exchange.errors.is_empty() || (fetch.is_incremental && !fetch.forgotten.is_empty());
        if exchange.round_trip.latest_broker_leg().is_some() {
            fetcher.endpoint = Some(exchange.from);
        }
        fetcher.responses.all += 1;
        fetcher.responses.full += u64::from(fetch.max_bytes.is_some_and(|limit| is_nearly(bytes, limit)));
        if (1..u64::try_from(fetch.min_bytes).unwrap_or(0)).contains(&bytes) {
            fetcher.held = exchange.waiting_times();
        }
        let responses = fetcher.responses;
        for partition in &fetch.forgotten {
            let traffic =
                self.topics.partitions.get_mut(partition).and_then(|one| one.history.traffic.as_mut());
            for follower in traffic.into_iter().flat_map(|traffic| &mut traffic.followers) {
                follower.is_paused |= follower.fetcher == key;
            }
        }
        for row in fetch.partitions.iter().filter(|row| row.status != Status::Unknown) {
            let Some(state) = self.topics.partitions.get_mut(&row.partition) else { continue };
            let Some(traffic) = &mut state.history.traffic else { continue };
            let followers = &mut traffic.followers;
            let index = match followers.iter().position(|follower| follower.fetcher.node == key.node) {
                Some(index) => index,
                None if followers.len() == FOLLOWERS => {
                    self.budget.report_fixed_limit("some followers of a partition are left out");
                    continue;
                }
                None if self.owned.take(size_of::<Follower>()) => {
                    followers.reserve_exact(1);
                    followers.push(Follower::new(key, response, responses));
                    followers.len() - 1
                }
                None => continue,
            };
            let position = followers[index].position;
            for other in followers.iter().filter(|other| other.fetcher.leader == key.leader) {
                if other.holds_back(position, row, response)
                    && let Some(fetcher) = self.fetchers.get_mut(&other.fetcher)
                {
                    fetcher.awaited = response.time;
                }
            }
            let follower = &mut followers[index];
            if row.status != Status::Succeeded || follower.fetcher != key {
                follower.end_stretch();
                follower.fetcher = key;
            }
            if row.status == Status::Succeeded {
                let is_observed = self.coverage.is_complete(key.client, follower.last.time, response.time);
                follower.add(row, fetch, exchange, responses, is_observed);
            }
        }
    }
}

impl Follower {
    fn new(fetcher: FetcherKey, response: Stamp, seen: Responses) -> Follower {
        Follower {
            fetcher,
            position: None,
            high_watermark: None,
            records: 0,
            bytes: 0,
            max_bytes: None,
            first: response,
            last: response,
            behind: None,
            is_paused: false,
            seen,
        }
    }
}

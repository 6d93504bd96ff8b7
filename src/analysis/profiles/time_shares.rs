//! What a client waits for.

use super::push;
use crate::analysis::events::{Details, Exchange, MemberAction, RoundTrip};
use crate::capture::{Duration, Period, Time};
use crate::support::budget::Account;

/// The number of separate busy periods that are kept. Older ones are merged.
const KEPT: usize = 16;

/// The time of a client from its first answered request to its end, in nanoseconds. While several requests are in
/// flight, the time counts for the one that is answered first.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub struct TimeShares {
    /// The transfer of messages, and round trips other than those of commits and rebalances.
    pub network: i64,
    /// The work of brokers, up to the first byte of their responses.
    pub broker: i64,
    /// Commits of offsets, and the steps of transactions.
    pub commits: i64,
    /// Joining a group.
    pub rebalance: i64,
    /// Fetch requests that reach the end of their partitions, where brokers wait for new records.
    pub records: i64,
    /// No request is in flight, or the client does not read the response: it works, or does nothing.
    pub nothing: i64,
}

impl TimeShares {
    /// The parts with their names.
    pub fn parts(&self) -> [(&'static str, i64); 6] {
        [
            ("network", self.network),
            ("broker", self.broker),
            ("commits", self.commits),
            ("rebalance", self.rebalance),
            ("records", self.records),
            ("nothing", self.nothing),
        ]
    }

    /// The sum of the parts.
    pub fn total(&self) -> i64 {
        self.parts().iter().fold(0, |sum, (_, time)| sum.saturating_add(*time))
    }
}

#[derive(Default)]
pub(in crate::analysis) struct Waits {
    shares: TimeShares,
    /// In order, without overlaps.
    periods: Vec<BusyPeriod>,
}

#[derive(Clone, Copy)]
struct BusyPeriod {
    times: Period,
    /// The part of it that has been counted.
    busy: Duration,
}

impl Waits {
    /// The shares up to a time.
    pub fn until(&self, end: Option<Time>) -> Option<TimeShares> {
        let mut span = Period::new(self.periods.first()?.times.start, self.periods.last()?.times.end);
        if let Some(end) = end {
            span.end = span.end.max(end);
        }
        let nothing = span.duration().as_nanos().saturating_sub(self.shares.total()).max(0);
        Some(TimeShares { nothing, ..self.shares })
    }

    pub(super) fn add(&mut self, exchange: &Exchange, round_trip: RoundTrip, account: &mut Account) {
        let Some((waiting, timing)) = exchange.waiting_times().zip(exchange.timing()) else {
            return;
        };
        let way = round_trip.client_leg().unwrap_or_default() / 2;
        let start = waiting.start - (timing.request.duration + way);
        let end = waiting.end + (timing.response.on_wire() + way);
        let time = self.cover(Period { start, end }, account);
        let TimeShares { network, broker, commits, rebalance, records, .. } = &mut self.shares;
        let trip = round_trip.total().unwrap_or_default();
        let (share, trip) = match &exchange.details {
            Details::Commit(_) | Details::Transaction(_) => (commits, Duration::ZERO),
            Details::Membership(member)
                if matches!(member.action, MemberAction::Joins | MemberAction::Syncs) =>
            {
                (rebalance, Duration::ZERO)
            }
            Details::Fetch(fetch)
                if fetch
                    .partitions
                    .iter()
                    .all(|one| one.next_offset.is_none() || one.next_offset >= one.high_watermark) =>
            {
                (records, trip)
            }
            _ => (broker, trip),
        };
        let on_network = (timing.on_wire() + trip.max(timing.unacknowledged)).min(time);
        *network = network.saturating_add(on_network.as_nanos());
        *share = share.saturating_add((time - on_network).as_nanos());
    }

    /// Adds a busy period. Returns the part of it that has not been counted yet.
    fn cover(&mut self, times: Period, account: &mut Account) -> Duration {
        let mut all = BusyPeriod { times, busy: Duration::ZERO };
        let mut new = times.duration();
        while let Some(last) = self.periods.pop_if(|last| last.times.end >= times.start) {
            let overlap = last.times.intersection(times).duration().max(Duration::ZERO);
            let density = last.busy.share_of(last.times.duration());
            new = (new - overlap.scaled(density)).max(Duration::ZERO);
            all = all.with(last);
        }
        if self.periods.len() == KEPT {
            let oldest = self.periods.remove(0);
            self.periods[0] = self.periods[0].with(oldest);
        }
        push(&mut self.periods, BusyPeriod { busy: all.busy + new, ..all }, account);
        new
    }
}

impl BusyPeriod {
    fn with(self, other: BusyPeriod) -> BusyPeriod {
        BusyPeriod { times: self.times.hull(other.times), busy: self.busy + other.busy }
    }
}

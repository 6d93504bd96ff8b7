//! What a client waits for.

use super::push;
use crate::analysis::events::{Details, Exchange, MemberAction, RoundTrip};
use crate::analysis::periods::{after, between};
use crate::capture::Time;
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
    periods: Vec<Period>,
}

#[derive(Clone, Copy)]
struct Period {
    start: Time,
    end: Time,
    /// The part of it that has been counted.
    busy: i64,
}

impl Waits {
    /// The shares up to a time.
    pub fn until(&self, end: Option<Time>) -> Option<TimeShares> {
        let span = between(self.periods.first()?.start, end.max(Some(self.periods.last()?.end)));
        Some(TimeShares { nothing: span.saturating_sub(self.shares.total()).max(0), ..self.shares })
    }

    pub(super) fn add(&mut self, exchange: &Exchange, round_trip: RoundTrip, account: &mut Account) {
        let Some(([sent, answered], timing)) = exchange.waiting_times().zip(exchange.timing()) else {
            return;
        };
        let way = round_trip.client_leg().unwrap_or(0) / 2;
        let start = after(sent, -timing.request.duration.saturating_add(way));
        let end = after(answered, timing.response.on_wire().saturating_add(way));
        let time = self.cover(start, end, account);
        let TimeShares { network, broker, commits, rebalance, records, .. } = &mut self.shares;
        let trip = round_trip.total().unwrap_or(0);
        let (share, trip) = match &exchange.details {
            Details::Commit(_) | Details::Transaction(_) => (commits, 0),
            Details::Membership(member)
                if matches!(member.action, MemberAction::Joins | MemberAction::Syncs) =>
            {
                (rebalance, 0)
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
        let on_network = timing.on_wire().saturating_add(trip.max(timing.unacknowledged)).min(time);
        *network = network.saturating_add(on_network);
        *share = share.saturating_add(time - on_network);
    }

    /// Adds a busy period. Returns the part of it that has not been counted yet.
    fn cover(&mut self, start: Time, end: Time, account: &mut Account) -> i64 {
        let (mut all, mut new) = (Period { start, end, busy: 0 }, between(start, end));
        while let Some(last) = self.periods.pop_if(|last| last.end >= start) {
            let overlap = between(last.start.max(start), last.end.min(end)).max(0);
            let density = last.busy as f64 / between(last.start, last.end).max(1) as f64;
            new = (new - (overlap as f64 * density) as i64).max(0);
            all = all.with(last);
        }
        if self.periods.len() == KEPT {
            let oldest = self.periods.remove(0);
            self.periods[0] = self.periods[0].with(oldest);
        }
        push(&mut self.periods, Period { busy: all.busy.saturating_add(new), ..all }, account);
        new
    }
}

impl Period {
    fn with(self, other: Period) -> Period {
        Period {
            start: self.start.min(other.start),
            end: self.end.max(other.end),
            busy: self.busy.saturating_add(other.busy),
        }
    }
}

//! How long clients waited for a broker that had no reason to let them wait.

use super::events::{Event, Exchange, Outcome};
use crate::capture::{Duration, Period, Time};
use crate::support::budget::{Budget, Table};

/// A request that the broker did not answer as soon as it could have.
#[derive(Clone, Copy)]
pub(super) struct Wait {
    /// From the request to the first byte of its response, or to the end of its connection or of the capture.
    pub period: Period,
    /// The part of it that no long poll or quota explains.
    pub excess: Duration,
}

/// A broker answers the requests of a connection in order, so a long poll also holds up those behind it.
pub(super) struct Waits {
    /// The time until which the broker may keep each connection waiting.
    held_until: Table<u64, Time>,
}

impl Waits {
    pub fn new(budget: &Budget) -> Waits {
        Waits { held_until: budget.table("some waits behind a long poll may count as overdue") }
    }

    /// Adds an event. Returns the wait of a request that it completes. `now` is the time of the latest packet.
    pub fn event(&mut self, event: &Event<'_>, now: Option<Time>) -> Option<Wait> {
        match event {
            Event::Completed(exchange, _) => self.add(exchange, now),
            Event::Closed(closed) | Event::Skipped(closed) => {
                self.held_until.remove(&closed.connection.number);
                None
            }
            _ => None,
        }
    }

    fn add(&mut self, exchange: &Exchange, now: Option<Time>) -> Option<Wait> {
        let sent = exchange.request.time?;
        let end = match exchange.outcome {
            Outcome::Answered | Outcome::Malformed => exchange.waiting_times()?.end,
            Outcome::Unanswered(end) => sent + Duration::from_nanos(end?.after?),
            Outcome::Pending => exchange.watched_until.or(now)?,
            Outcome::NotExpected | Outcome::Unknown => return None,
        };
        let turn = self.held_until.get(&exchange.connection).map_or(sent, |until| sent.max(*until));
        let due = turn + exchange.longest_hold().unwrap_or_default();
        // After a throttled response, the broker does not read the connection for that time.
        let throttle = Duration::from_millis(exchange.throttle_ms.max(0).into());
        if due > turn || throttle > Duration::ZERO {
            let until = if throttle > Duration::ZERO { end + throttle } else { due.min(end) };
            self.held_until.insert(exchange.connection, until);
        }
        // Before version 2.0, it delayed the response instead.
        let excess = end - (due + throttle);
        (excess > Duration::ZERO).then(|| Wait { period: Period::new(sent, end), excess })
    }
}

//! How long a broker let each request wait, beyond what a long poll or a quota explains.
//!
//! A broker processes the requests of a connection one after the other, so a request can also wait behind others.

use super::cluster::Cluster;
use super::events::{Details, Event, Exchange, MemberAction, Outcome, Sent};
use crate::capture::{Duration, Period, Time};
use crate::protocol::api_keys::API_VERSIONS;
use crate::protocol::schema::Direction;
use crate::support::budget::{Budget, Table};

/// The time that a broker had for a request.
#[derive(Clone, Copy, Default)]
pub struct Turn {
    /// From the response before it, or from the request, to the first byte of its response or to the end of the
    /// connection. `None` if it never had its turn, or if the capture does not show it.
    pub times: Option<Period>,
    /// The part of that time that nothing explains. `None` for APIs that may take long.
    pub delay: Option<Duration>,
    /// The same for the client, with the delays of the requests before it. `None` if there is none.
    pub wait: Option<Wait>,
    /// The silence on the connection before the request. `None` unless the capture shows all of it.
    pub idle: Option<Duration>,
    /// Whether the connection had an answer to anything but ApiVersions before.
    pub is_served: bool,
    /// Whether it is the first request of its connection that goes beyond the bootstrap.
    pub is_first_work: bool,
}

/// A request that the broker did not answer as soon as it could have.
#[derive(Clone, Copy)]
pub struct Wait {
    /// From the request to the first byte of its response, or to the end of its connection or of the capture.
    pub period: Period,
    /// The part of it that nothing explains.
    pub excess: Duration,
}

/// Follows the open connections.
pub struct Waits {
    connections: Table<u64, Connection>,
}

#[derive(Default)]
struct Connection {
    /// The ends of the last response and of the one before.
    last: Option<Time>,
    before: Option<Time>,
    /// The first byte of the last response.
    began: Option<Time>,
    /// The time until which a long poll or a quota lets the broker leave further requests unread.
    held_until: Option<Time>,
    is_answered: bool,
    is_served: bool,
    is_working: bool,
    is_blocked: bool,
}

impl Waits {
    pub fn new(budget: &Budget) -> Waits {
        Waits { connections: budget.table("some late responses were not noticed") }
    }

    /// Adds an event. Returns the wait of a request that it completes.
    pub fn event(&mut self, event: &Event<'_>, cluster: &Cluster) -> Option<Wait> {
        match event {
            Event::Sent(sent) => _ = self.sent(sent),
            Event::Completed(exchange, _) => return self.completed(exchange, cluster).wait,
            Event::Closed(closed) | Event::Skipped(closed) => self.closed(closed.connection.number),
            _ => {}
        }
        None
    }

    /// Adds a message. Returns whether it is the first response of its connection.
    pub fn sent(&mut self, sent: &Sent) -> bool {
        if sent.direction != Direction::Response {
            return false;
        }
        let Some(state) = self.connections.get_or_default(&sent.connection) else { return true };
        (state.before, state.last, state.began) = (state.last, sent.stamp.time, sent.began);
        !std::mem::replace(&mut state.is_answered, true)
    }

    pub fn completed(&mut self, exchange: &Exchange, cluster: &Cluster) -> Turn {
        let Some(state) = self.connections.get_or_default(&exchange.connection) else {
            return Turn::default();
        };
        let sent = exchange.request.time;
        let end = match exchange.outcome {
            Outcome::Answered | Outcome::Malformed => state.began,
            Outcome::Unanswered(end) => {
                sent.zip(end.and_then(|end| end.after)).map(|(sent, time)| sent + Duration::from_nanos(time))
            }
            Outcome::Pending => exchange.watched_until.or(cluster.last_packet()),
            Outcome::NotExpected | Outcome::Unknown => None,
        };
        let (before, has_turn) = match exchange.outcome {
            Outcome::Answered => (state.before, true),
            Outcome::NotExpected => (std::mem::replace(&mut state.last, sent), false),
            Outcome::Unanswered(Some(_)) | Outcome::Pending
                if !std::mem::replace(&mut state.is_blocked, true) =>
            {
                (state.last, true)
            }
            _ => (None, false),
        };
        // A message that the capturer missed can be the response, or a long poll that came first.
        let is_observed =
            |from: Time, to: Time| cluster.coverage().has_all_messages(exchange.connection, from, to);
        let since = |start: Option<Time>| {
            let times = start.zip(end).map(|(start, end)| Period::new(start, end.max(start)));
            times.filter(|times| is_observed(times.start, times.end))
        };
        let hold = exchange.longest_hold().unwrap_or_default();
        // Before version 2.0, a broker delayed a throttled response. Since then, it does not read the next request.
        let throttle = Duration::from_millis(exchange.throttle_ms.max(0).into());
        let held_until = state.held_until;
        let due = |start: Time| held_until.map_or(start, |until| start.max(until)) + hold;
        let excess = |times: Period| times.end - (due(times.start) + throttle);
        if let Some((sent, end)) = sent.zip(end) {
            if throttle > Duration::ZERO {
                state.held_until = Some(end + throttle);
            } else if hold > Duration::ZERO {
                state.held_until = Some(due(sent).min(end));
            }
        }
        let times = if has_turn { since(sent.max(before)) } else { None };
        let is_late =
            sent.zip(end).is_some_and(|(sent, end)| excess(Period::new(sent, end)) > Duration::ZERO);
        let idle = before.zip(sent).filter(|(before, sent)| before >= sent || is_observed(*before, *sent));
        let turn = Turn {
            times,
            delay: times.filter(|_| is_answered_at_once(exchange)).map(excess),
            wait: if is_late {
                since(sent).map(|period| Wait { period, excess: excess(period) })
            } else {
                None
            },
            idle: idle.map(|(before, sent)| sent - before),
            is_served: state.is_served,
            is_first_work: is_work(exchange) && !std::mem::replace(&mut state.is_working, true),
        };
        state.is_served |= exchange.response.is_some() && exchange.api != API_VERSIONS;
        turn
    }

    pub fn closed(&mut self, connection: u64) {
        self.connections.remove(&connection);
    }
}

/// Whether a healthy broker answers within milliseconds, once the wait that the request asks for is over.
fn is_answered_at_once(exchange: &Exchange) -> bool {
    match &exchange.details {
        Details::Fetch(_) => exchange.request.is_whole,
        Details::Membership(member) => member.action == MemberAction::Heartbeat,
        // Brokers delay the refusal of an authentication on purpose.
        Details::Other(_) | Details::Handshake(_) => false,
        _ => true,
    }
}

fn is_work(exchange: &Exchange) -> bool {
    use Details::{Commit, CommittedOffsets, Fetch, ListOffsets, Membership, Produce};
    matches!(
        exchange.details,
        Fetch(_) | Membership(_) | Produce(_) | Commit(_) | ListOffsets(_) | CommittedOffsets(_)
    )
}

//! The time that a broker had for each request.

use super::availability::Availability;
use crate::analysis::cluster::Cluster;
use crate::analysis::events::{Details, Exchange, MemberAction, Outcome, Sent};
use crate::analysis::findings::tools::rows::Rows;
use crate::capture::{Duration, Period, SECOND, Time};
use crate::protocol::api_keys::API_VERSIONS;
use crate::protocol::schema::Direction;
use crate::support::budget::Budget;

/// The time that a broker had for a request. Brokers process the requests of a connection one after the other.
#[derive(Clone, Copy, Default)]
pub struct Turn {
    /// From the response before it, or from the request, to the first byte of its response or to the end of the
    /// connection. `None` if it never had its turn, or if the capture does not show it.
    pub times: Option<Period>,
    /// The part of that time that the request did not ask the broker to wait. `None` for APIs that may take long.
    pub delay: Option<Duration>,
    /// The silence on the connection before the request. `None` unless the capture shows all of it.
    pub idle: Option<Duration>,
    /// Whether the connection had an answer to anything but ApiVersions before.
    pub is_served: bool,
    /// The longest part of a delay of 1 s or more in which the broker answered on no connection.
    pub silence: Option<Period>,
}

/// Follows the open connections, and tells [`Availability`] what they show.
pub struct Turns {
    connections: Rows<u64, Connection, 0>,
}

#[derive(Default)]
struct Connection {
    /// The ends of the last response and of the one before.
    last: Option<Time>,
    before: Option<Time>,
    /// The first byte of the last response.
    began: Option<Time>,
    is_answered: bool,
    is_served: bool,
    is_working: bool,
    is_blocked: bool,
}

impl Turns {
    pub fn new(budget: &Budget) -> Turns {
        Turns { connections: Rows::new(budget) }
    }

    pub fn sent(&mut self, sent: &Sent, availability: &mut Availability, cluster: &Cluster) {
        if sent.direction == Direction::Response {
            let mut is_first = true;
            self.connections.update(sent.connection, |state| {
                is_first = !std::mem::replace(&mut state.is_answered, true);
                (state.before, state.last, state.began) = (state.last, sent.stamp.time, sent.began);
            });
            // A broker retransmits its last response for minutes if a firewall drops the acknowledgment. That shows
            // only that it worked before the capture.
            let mut sent = *sent;
            let coverage = cluster.coverage();
            if is_first
                && sent.latency.is_none()
                && !coverage.has_beginning(sent.connection)
                && let Some(capture) = cluster.times()
                && sent.began > Some(capture.start + SECOND)
            {
                sent.began = Some(capture.start);
                sent.stamp.time = sent.began;
            }
            availability.answered(&sent);
            if is_first {
                availability.connected((sent.ends[0].address, sent.ends[1]), sent.began);
            }
        }
    }

    pub fn completed(
        &mut self,
        exchange: &Exchange,
        cluster: &Cluster,
        availability: &mut Availability,
    ) -> Turn {
        availability.completed(exchange);
        let (is_work, wait) = match &exchange.details {
            Details::Fetch(fetch) => (true, exchange.request.is_whole.then_some(fetch.max_wait_ms.max(0))),
            Details::Membership(member) => (true, (member.action == MemberAction::Heartbeat).then_some(0)),
            Details::Produce(_)
            | Details::Commit(_)
            | Details::ListOffsets(_)
            | Details::CommittedOffsets(_) => (true, Some(0)),
            // Brokers delay the refusal of an authentication on purpose.
            Details::Other(_) | Details::Handshake(_) => (false, None),
            _ => (false, Some(0)),
        };
        let Some(state) = self.connections.at(exchange.connection) else { return Turn::default() };
        if is_work && !std::mem::replace(&mut state.is_working, true) {
            availability.worked((exchange.from.address, exchange.broker));
        }
        let sent = exchange.request.time;
        let (before, end) = match exchange.outcome {
            Outcome::Answered => (state.before, state.began),
            Outcome::NotExpected => (std::mem::replace(&mut state.last, sent), None),
            Outcome::Unanswered(Some(_)) | Outcome::Pending
                if std::mem::replace(&mut state.is_blocked, true) =>
            {
                (None, None)
            }
            Outcome::Unanswered(Some(end)) => {
                (state.last, sent.zip(end.after).map(|(sent, time)| sent + Duration::from_nanos(time)))
            }
            Outcome::Pending => (state.last, exchange.watched_until.or(cluster.last_packet())),
            _ => (None, None),
        };
        // A message that the capturer missed can be the response, or a long poll that came first.
        let is_observed =
            |from: Time, to: Time| cluster.coverage().has_all_messages(exchange.connection, from, to);
        let times = sent.max(before).zip(end).map(|(start, end)| Period::new(start, end.max(start)));
        let times = times.filter(|times| is_observed(times.start, times.end));
        let delay =
            times.zip(wait).map(|(times, wait)| times.duration() - Duration::from_millis(wait.into()));
        let silence = delay.filter(|delay| *delay >= SECOND).zip(times).map(|(delay, times)| {
            let due = Period::new(times.end - delay, times.end);
            availability.at(exchange.broker).map_or(due, |uptime| uptime.answers.longest_pause(due))
        });
        let idle = before.zip(sent).filter(|(before, sent)| before >= sent || is_observed(*before, *sent));
        let turn = Turn {
            times,
            delay,
            silence,
            idle: idle.map(|(before, sent)| sent - before),
            is_served: state.is_served,
        };
        state.is_served |= exchange.response.is_some() && exchange.api != API_VERSIONS;
        turn
    }

    pub fn closed(&mut self, connection: u64) {
        self.connections.remove(connection);
    }
}

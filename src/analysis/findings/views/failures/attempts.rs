//! One episode: the attempts at an operation that get the same error code, up to its success.
//!
//! Replicas of a service can share a client id and an address, so a success on another connection can be that of
//! another process. And a capture can lack the success, so only the time that it shows completely counts.

use super::{Ending, Failure, Meaning};
use crate::analysis::cluster::Cluster;
use crate::analysis::coverage::View;
use crate::analysis::events::{Exchange, Produced, Stamp};
use crate::analysis::processes::{Channel, Continuity, LastUse};
use crate::capture::{Duration, SECOND, elapsed};
use crate::protocol::api_keys::METADATA;
use crate::protocol::error_codes::{
    COORDINATOR_NOT_AVAILABLE, MEMBER_ID_REQUIRED, NOT_COORDINATOR, NOT_LEADER_OR_FOLLOWER,
};

/// The attempts in a row, and their duration, from which on an operation keeps failing.
const ATTEMPTS: u64 = 3;
const PERSISTENT: Duration = Duration::from_secs(3);
/// The duration from which on a regular step of the protocol does not end.
const ENDLESS: Duration = Duration::from_secs(15);
/// The duration from which on a success is late.
pub(super) const LONG: Duration = Duration::from_secs(10);
/// Clients that try again do so within this time.
const BACKOFF: Duration = Duration::from_secs(5);

pub(super) struct Attempts {
    pub failure: Failure,
    last: Option<Attempt>,
    /// The time between attempts in which no success can be missing from the capture.
    observed: Duration,
    /// The attempts within that time that followed a refusal on their own connection.
    retries: u64,
    /// The number of times that a connection was refused again after another one had succeeded.
    relapses: u64,
    /// Whether the connection that was refused last has succeeded since.
    has_recovered: bool,
}

#[derive(Clone, Copy)]
struct Attempt {
    response: Stamp,
    used: LastUse,
}

impl Attempts {
    pub fn new(failure: Failure) -> Attempts {
        Attempts {
            failure,
            last: None,
            observed: Duration::ZERO,
            retries: 0,
            relapses: 0,
            has_recovered: false,
        }
    }

    /// Whether a refusal belongs to this episode rather than to a new one.
    pub fn continues_with(&self, exchange: &Exchange) -> bool {
        if self.is_another_move(exchange) {
            return false;
        }
        self.failure.success.is_none()
            || self.last.is_some_and(|last| {
                !self.has_recovered
                    && last.used.channel.connection == exchange.connection
                    && elapsed(last.response.time, exchange.last().time).is_none_or(|pause| pause <= BACKOFF)
            })
    }

    /// Whether a client is at the wrong broker anew. Clients retry at once after such an error, so one that stays away
    /// and then reconnects was not being rejected meanwhile.
    fn is_another_move(&self, exchange: &Exchange) -> bool {
        matches!(self.failure.code, NOT_COORDINATOR | NOT_LEADER_OR_FOLLOWER)
            && self.has_reconnected(exchange)
            && elapsed(self.failure.evidence.last(), exchange.request.time) >= Some(PERSISTENT)
    }

    /// Whether a request uses a connection to the same listener that is newer than the last refusal.
    pub fn has_reconnected(&self, exchange: &Exchange) -> bool {
        self.last.is_some_and(|last| {
            exchange.connection > last.used.newest_connection
                && exchange.broker.port == last.used.channel.broker.port
        })
    }

    /// Adds a refusal. `unclear` is the number of the client's last request that may have succeeded.
    pub fn refused(&mut self, exchange: &Exchange, newest: u64, unclear: u64, cluster: &Cluster) {
        let response = exchange.last();
        if let Some(last) = self.last {
            if last.response.number == response.number {
                return;
            }
            let view = view_since(last.used.channel.connection, exchange);
            if unclear < last.response.number
                && cluster.coverage().has_all_messages(view, last.response.time, response.time)
            {
                self.observed += elapsed(last.response.time, response.time).unwrap_or_default();
                self.retries += u64::from(
                    last.used.channel.connection == exchange.connection
                        && last.response.number < exchange.request.number,
                );
            }
        }
        let used = LastUse { channel: Channel::of(exchange), newest_connection: newest };
        self.last = Some(Attempt { response, used });
        self.relapses += u64::from(self.failure.success.take().is_some());
        self.failure.ending = Ending::Unknown;
        self.failure.evidence.add(response);
        self.failure.evidence.lasted(exchange.request.time, response.time);
        self.failure.attempts += 1;
        self.failure.is_long = self.lasts(LONG);
    }

    /// Adds a success of the operation. Returns whether the episode is certainly over.
    pub fn succeeded(&mut self, exchange: &Exchange, sent: Option<&Produced>, cluster: &Cluster) -> bool {
        let Some(last) = self.last else { return true };
        let (failure, now) = (&mut self.failure, exchange.last().time);
        let is_final = failure.meaning == Meaning::Final;
        let mut used = last.used;
        // A connection from before the capture was open at the refusal, however late its first message is.
        if !cluster.coverage().has_beginning(exchange.connection) {
            used.newest_connection = u64::MAX;
        }
        let continuity = used.continuity(Channel::of(exchange));
        let is_elsewhere = continuity != Continuity::SameConnection;
        // A process sends Metadata over any of its connections.
        if is_final && continuity == Continuity::OtherProcess && exchange.api != METADATA {
            return false;
        }
        if failure.success.is_none() {
            failure.success = Some(exchange.last());
            // After a final error, the application has failed until it succeeds, however seldom it tries.
            failure.is_long |= is_final
                && cluster.coverage().longest_observed(failure.client, failure.evidence.first(), now) >= LONG;
            failure.ending = Ending::Replaced;
        }
        if !is_final || failure.is_repeated_by(exchange, sent) {
            failure.ending = if failure.is_long { Ending::Late } else { Ending::Soon };
        }
        // Other batches can be in flight before the refused one is sent again.
        let may_change = is_elsewhere || failure.ending == Ending::Replaced;
        self.has_recovered |= !is_elsewhere;
        !may_change || elapsed(last.response.time, now).is_some_and(|pause| pause > BACKOFF)
    }

    /// The episode with its outcome at the end of the capture.
    pub fn at_end(&self, unclear: u64, cluster: &Cluster) -> Failure {
        let mut failure = self.failure.clone();
        let (last, end) = (failure.evidence.last(), cluster.last_packet());
        // The next attempt is due within twice the usual pause.
        let pauses = failure.evidence.count.saturating_sub(1).max(1) as i64;
        let due = failure.evidence.duration() / pauses * 2;
        let goes_on = elapsed(last, end).is_none_or(|rest| rest <= due);
        if failure.success.is_some() && !(goes_on && self.relapses >= ATTEMPTS) {
            return failure;
        }
        let until = last.map(|last| last + due.max(BACKOFF)).min(end);
        let may_have_succeeded = self.last.is_none_or(|attempt| unclear >= attempt.response.number);
        let is_observed =
            !may_have_succeeded && cluster.coverage().has_all_messages(failure.client, last, until);
        // If a topic id got its name too late, the success can come under the key of that name.
        let is_renamed = failure.topic.is_some_and(|topic| cluster.canonical(topic) != topic);
        failure.success = None;
        failure.ending = if is_renamed || !goes_on && !is_observed {
            Ending::Unknown
        } else if self.ignores_member_id()
            || self.lasts(if failure.meaning == Meaning::Step { ENDLESS } else { PERSISTENT })
        {
            Ending::Persists
        } else if may_have_succeeded && failure.meaning != Meaning::Final {
            Ending::Unknown
        } else {
            Ending::Open
        };
        failure
    }

    /// Whether a client keeps joining without the member id that it was given. Members that start together each get
    /// this error once, on their own connections, and use their ids at once.
    fn ignores_member_id(&self) -> bool {
        self.failure.code == MEMBER_ID_REQUIRED && (self.retries + 1 >= ATTEMPTS || self.lasts(SECOND))
    }

    /// Whether enough attempts in a row failed for a time. Short episodes whose successes are missing do not add up.
    fn lasts(&self, duration: Duration) -> bool {
        let evidence = &self.failure.evidence;
        // Some clients wait for seconds before they look for a coordinator again.
        let attempts = if self.failure.code == COORDINATOR_NOT_AVAILABLE { 2 } else { ATTEMPTS };
        evidence.count >= attempts && self.observed >= duration.max(evidence.duration() / 2)
    }
}

/// The part of the capture that has what the sender of a request did since it used a connection.
pub(in crate::analysis::findings) fn view_since(connection: u64, exchange: &Exchange) -> View {
    if exchange.connection == connection { connection.into() } else { exchange.client.into() }
}

//! The events, and what the exchanges of all APIs have in common.

use super::{
    Details, Greeting, MemberAction, Node, RoundTrip, SegmentCounts, SlowAck, Statement, Transfer,
    Undecrypted,
};
use crate::analysis::Api;
use crate::analysis::keys::{ClientKey, ClusterKey, GroupKey, TopicKey, TransactionKey};
use crate::capture::tcp::SeqNumber;
use crate::capture::{
    CaptureNote, ClosedConnection, ConnectFailure, ConnectionEnd, DEFAULT_REBALANCE_TIMEOUT_MS, Duration,
    Endpoint, FailedHandshake, FirstLeg, LONG_POLL_GRACE, Latency, Period, Segment, Side, Time, elapsed,
};
use crate::protocol::schema::{Direction, Meanings};

/// Something that happened in a capture. The [`Cluster`](crate::analysis::cluster::Cluster) that comes with
/// it already reflects it. Of the bytes of a frame, only those of records are certain to be there.
#[derive(Clone, Copy, Debug)]
pub enum Event<'e> {
    /// A message of any kind was sent. This precedes the other events of the message.
    Sent(&'e Sent),
    /// A request was sent, with the bytes of its frame. The exchange has nothing of the response yet.
    Requested(&'e Exchange, &'e [u8]),
    /// A request has its outcome, with the bytes of the response, if any. This happens once for each request.
    Completed(&'e Exchange, &'e [u8]),
    /// A Fetch or Metadata response whose request is not in the capture, and whose content leaves no doubt
    /// about its API. [`Exchange::request`] repeats the stamp of the response.
    Unmatched(&'e Exchange, &'e [u8]),
    /// A TCP connection has ended, or the capture has. It need not be Kafka's.
    Closed(&'e Closed<'e>),
    /// A connection that the filter leaves out has ended. The requests that it leaves unanswered have no event.
    Skipped(&'e Closed<'e>),
    /// A [`Event::Sent`] or [`Event::Completed`] that is counted on the other leg of a relay. It has not changed the
    /// cluster, so its exchange has no valid keys but that of the client.
    Repeated(&'e Event<'e>),
    /// A note about the capture.
    Noted(&'e CaptureNote),
    /// A segment without its data that announces a full receive window, for those who need segments.
    FullWindow(&'e Segment<'e>),
    /// TCP has acknowledged data after a long time, for those who need segments.
    SlowAck(&'e SlowAck),
    /// Activity on a connection that is not decrypted, for those who need it, whatever the filter.
    Undecrypted(&'e Undecrypted),
}

/// The place of a message in the capture.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Stamp {
    /// The number of the message.
    pub number: u64,
    /// The time of its last byte.
    pub time: Option<Time>,
    /// Its size on the wire, in bytes.
    pub size: u32,
    /// Whether it matches the filter. A check disregards the period and the conditions for content here.
    pub is_selected: bool,
    /// Whether it matches those too.
    pub matches_filter: bool,
    /// Whether it does apart from the period. Once an exchange is complete, it is enough that either of its messages does.
    pub matches_content: bool,
    /// Whether it was captured completely and is well-formed. If not, facts can be missing.
    pub is_whole: bool,
    /// Whether it is malformed or has an error code. Those of topics that `--topic` leaves out do not count.
    pub has_error: bool,
    /// Whether it has hidden values other than those of an authentication, and whether one is certainly a secret.
    pub has_secrets: bool,
    pub exposes_secret: bool,
}

impl Stamp {
    /// Whether it is known to have happened before another message. The default stamp is before all others.
    ///
    /// A number is not enough, since a connection can be written or decoded late. Nor is a time, since a clock can step
    /// back. If the two disagree, neither message is before the other.
    #[inline]
    pub fn is_before(self, other: Stamp) -> bool {
        self.number < other.number && (other.time.is_none() || self.time <= other.time)
    }
}

/// A message, regardless of its content.
#[derive(Clone, Copy, Debug)]
pub struct Sent {
    pub connection: u64,
    pub client: ClientKey,
    /// The client and the broker.
    pub ends: [Endpoint; 2],
    pub api: Api,
    pub direction: Direction,
    pub stamp: Stamp,
    /// The time of its first byte.
    pub began: Option<Time>,
    pub latency: Option<Latency>,
    /// Its first error code, of those that count for [`Stamp::has_error`].
    pub error: Option<i16>,
    pub is_encrypted: bool,
    /// Whether it is from a log that does not say if it was encrypted afterwards.
    pub may_be_encrypted: bool,
    /// Whether the client is only known by its address, since no request has been captured yet.
    pub is_unnamed: bool,
    /// Whether it is the first selected message of its connection.
    pub is_first: bool,
    /// The same for this client. Proxies send the requests of several clients over one connection.
    pub is_first_of_client: bool,
    /// In that case, the connections that the client is closing. There are none unless segments are added.
    pub closing: Closing,
}

/// Connections that a client has ended, but whose [`Closed`] still waits for the broker's side or for late segments.
#[derive(Clone, Copy, Default, Debug)]
pub struct Closing {
    pub count: u64,
    /// The time of the last FIN or RST.
    pub last: Option<Time>,
}

/// A request and what came of it.
#[derive(Clone, Debug)]
pub struct Exchange {
    pub connection: u64,
    pub client: ClientKey,
    pub cluster: ClusterKey,
    /// The endpoint of the client.
    pub from: Endpoint,
    pub broker: Endpoint,
    /// The API key.
    pub api: i16,
    pub version: i16,
    pub is_encrypted: bool,
    /// As in [`Sent`].
    pub may_be_encrypted: bool,
    /// The number of earlier requests of the connection that had no response when this one was sent.
    pub in_flight: u32,
    /// That of the connection, up to the response. Unknown unless segments are added.
    pub round_trip: RoundTrip,
    pub request: Stamp,
    pub response: Option<Stamp>,
    /// Whether only a response would show that the broker got all of the request.
    pub is_request_partial: bool,
    /// Whether the capture shows that the last bytes of a request without a response were never sent, or that TCP
    /// never acknowledged them.
    pub is_request_undelivered: bool,
    /// The sequence number after the request. Unknown unless segments are added.
    pub request_end: Option<SeqNumber>,
    /// The ways of the two messages. [`Exchange::timing`] adds the wait between them.
    pub request_transfer: Transfer,
    pub response_transfer: Transfer,
    pub outcome: Outcome,
    /// For a pending request, the end of the captures that have its connection, if others went on for longer.
    pub watched_until: Option<Time>,
    /// The time that a quota imposes, in milliseconds.
    pub throttle_ms: i32,
    /// The time after which the client must log in again, in milliseconds (KIP-368).
    pub session_lifetime_ms: Option<i64>,
    /// The broker's token in a SaslAuthenticate response.
    pub challenge: Challenge,
    /// All error codes of the response.
    pub errors: Vec<Refusal>,
    /// The addresses of new leaders in the response (KIP-951).
    pub node_endpoints: Vec<Node>,
    /// What it says about leaders and replicas, unless it is Metadata.
    pub statements: Vec<Statement>,
    /// Whether it is a ListPartitionReassignments request for all partitions.
    pub asks_for_all_reassignments: bool,
    /// The groups that the request names, or else those of the response.
    pub groups: Vec<GroupKey>,
    /// Whether the request names them.
    pub names_groups: bool,
    pub transactional_id: Option<TransactionKey>,
    pub details: Details,
}

/// What came of a request as a whole. Partitions have their own [`Status`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Outcome {
    /// It has a response, with or without errors.
    Answered,
    /// It has a malformed response, whose values are not used.
    Malformed,
    /// It needs no response: Produce with acks=0.
    NotExpected,
    /// The connection ended first, with the time since the request. `None` if the broker answered a later
    /// request instead.
    Unanswered(Option<ConnectionEnd>),
    /// It is still waiting. In [`Event::Completed`], the capture ended first.
    Pending,
    /// The capture lacks data that can have the response.
    Unknown,
}

/// What came of an operation.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum Status {
    Succeeded,
    /// The broker answered with this error code.
    Refused(i16),
    /// No response in the capture says so.
    #[default]
    Unknown,
}

/// An error code, and what it is about.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Refusal {
    pub code: i16,
    pub topic: Option<TopicKey>,
    pub partition: Option<i32>,
    /// The group, if the response names it next to the code.
    pub group: Option<GroupKey>,
    /// The transaction, in a response that can have several: by its transactional id, or by its producer id.
    pub transaction: Option<TransactionKey>,
    pub producer_id: Option<i64>,
    /// The broker's explanation.
    pub message: Option<Box<str>>,
}

/// The SASL token with which a broker answers that of a client.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum Challenge {
    #[default]
    Empty,
    Data,
    /// It rejects the client, even without an error code (RFC 7628, section 3.2.2; RFC 5802, section 7).
    Error,
}

/// A connection at its end.
#[derive(Debug)]
pub struct Closed<'e> {
    pub connection: &'e ClosedConnection,
    /// The client of its last message. `None` if its messages are repeated.
    pub client: Option<ClientKey>,
    pub legs: Legs,
    /// Whether any of its messages matched the filter.
    pub is_selected: bool,
    /// The segments of the client and of the broker. Empty unless segments were added.
    pub flows: &'e [SegmentCounts; 2],
    /// The time from the last SYN to the ACK of the client. Without a handshake, an upper bound.
    pub round_trip: Option<Duration>,
    /// The version of TLS and the cipher suite, if a handshake was captured.
    pub tls: Option<crate::analysis::TlsParameters>,
    pub greeting: &'e Greeting,
}

/// The part of a connection in a relay.
#[derive(Clone, Copy, Default, Debug)]
pub struct Legs {
    /// The client's connection, if this is a second leg.
    pub first: Option<FirstLeg>,
    /// Whether a relay has forwarded its messages on another connection.
    pub has_second: bool,
    /// Whether its messages are counted on the other leg.
    pub is_repeated: bool,
    /// Whether that is so because the filter selects only its second leg.
    pub is_replaced: bool,
}

impl Exchange {
    /// The first group.
    pub fn group(&self) -> Option<GroupKey> {
        self.groups.first().copied()
    }

    /// The response, or else the request.
    pub fn last(&self) -> Stamp {
        self.response.unwrap_or(self.request)
    }

    /// Whether the request or the response matches the filter.
    pub fn is_selected(&self) -> bool {
        self.request.is_selected || self.last().is_selected
    }

    /// The times of the request and of the response. The clocks of two interfaces can differ, so they are
    /// put in order.
    pub fn times(&self) -> Option<Period> {
        let end = self.response?.time?;
        Some(Period::new(self.request.time?.min(end), end))
    }

    /// The time from the last byte of the request to that of the response. It includes the transfer
    /// of the response, so what is booked to a broker comes from [`Exchange::timing`].
    pub fn latency(&self) -> Option<Duration> {
        self.times().map(Period::duration)
    }

    /// Whether the capture has no response to it, although the client waited for at least this long.
    pub fn is_overdue(&self, patience: Duration, capture: Option<Period>) -> bool {
        let waited = match self.outcome {
            Outcome::Unanswered(end) => end.and_then(|end| end.after).map(Duration::from_nanos),
            Outcome::Pending | Outcome::Unknown if !self.is_waiting(capture) => {
                elapsed(self.request.time, self.watched_until.or(capture.map(|capture| capture.end)))
            }
            _ => None,
        };
        waited >= Some(patience)
    }

    /// The time for which a broker may hold it on purpose, if it is a long poll.
    pub fn longest_hold(&self) -> Option<Duration> {
        let milliseconds = match &self.details {
            Details::Fetch(fetch) => fetch.max_wait_ms,
            Details::Membership(member)
                if self.api == crate::protocol::api_keys::JOIN_GROUP
                    || member.action == MemberAction::Syncs =>
            {
                member
                    .rebalance_timeout_ms
                    .or(member.session_timeout_ms)
                    .unwrap_or(DEFAULT_REBALANCE_TIMEOUT_MS)
            }
            _ => return None,
        };
        Some(Duration::from_millis(milliseconds.into()))
    }

    /// Whether it is a request that brokers hold on purpose, and the capture ended before it was overdue.
    pub fn is_waiting(&self, capture: Option<Period>) -> bool {
        let Some(hold) = self.longest_hold() else { return false };
        let waited = elapsed(self.request.time, self.watched_until.or(capture.map(|capture| capture.end)));
        self.outcome == Outcome::Pending && waited.is_none_or(|waited| waited <= hold + LONG_POLL_GRACE)
    }

    /// Whether the capture lacks the response or a part of it, so that an operation may have been refused, or
    /// has only the beginning of a request that may never have arrived.
    pub fn lacks_outcome(&self) -> bool {
        match self.outcome {
            Outcome::Unknown => true,
            Outcome::Answered => !self.last().is_whole,
            Outcome::Malformed => false,
            Outcome::NotExpected | Outcome::Unanswered(_) | Outcome::Pending => self.is_request_partial,
        }
    }

    /// Whether a partition of a Produce request was not refused, as far as a complete capture would show.
    pub fn may_have_written(&self, row: &super::Produced) -> bool {
        row.status == Status::Succeeded || row.status == Status::Unknown && !self.lacks_outcome()
    }

    /// Whether the response has an error code that counts for [`Stamp::has_error`].
    pub fn has_counted_error(&self) -> bool {
        !self.errors.is_empty() && self.last().has_error
    }

    /// Whether a coordinator can have to wait for its followers before it answers.
    pub fn writes_internal_topic(&self) -> bool {
        matches!(self.details, Details::Commit(_) | Details::Membership(_) | Details::Transaction(_))
    }

    /// The status by the first error code.
    pub fn status(&self) -> Status {
        match self.errors.first() {
            Some(error) => Status::Refused(error.code),
            None if self.response.is_some_and(|response| response.is_whole) => Status::Succeeded,
            None => Status::Unknown,
        }
    }

    /// Whether it has a complete response without any error code.
    pub fn succeeded(&self) -> bool {
        self.status() == Status::Succeeded
    }
}

impl Status {
    pub(super) fn of(code: i64) -> Status {
        if code == 0 { Status::Succeeded } else { Status::Refused(code as i16) }
    }

    /// The error code, if it was refused.
    pub fn code(self) -> Option<i16> {
        if let Status::Refused(code) = self { Some(code) } else { None }
    }
}

impl Closed<'_> {
    /// The time of the first FIN or RST.
    pub fn time(&self) -> Option<Time> {
        self.connection.ended_at()
    }

    /// The time of its end, if the client has ended it.
    pub fn hung_up_at(&self) -> Option<Time> {
        if self.connection.end?.by == crate::capture::Side::Client { self.time() } else { None }
    }

    /// The alert that ended its TLS handshake, or that came instead of the first response.
    pub fn failed_handshake(&self) -> Option<FailedHandshake> {
        let late = if self.connection.is_kafka { None } else { self.greeting.late_alert };
        self.connection.failed_handshake.or(late)
    }

    /// Whether the client got an expired certificate, and closed the connection instead of using it. Node.js
    /// verifies a certificate only after the handshake, and sends no alert.
    pub fn ends_at_expired_certificate(&self) -> bool {
        /// A client that stays longer has waited for something else.
        const VERIFICATION: Duration = Duration::from_secs(5);
        let ClosedConnection { has_only_tls_handshake, certificate_expiry, first, .. } = *self.connection;
        has_only_tls_handshake
            && certificate_expiry.is_some_and(|expiry| Some(expiry) < first.time)
            && elapsed(first.time, self.hung_up_at()).is_some_and(|age| age < VERIFICATION)
    }

    /// Why a connection to a broker failed before it could carry a request, in a few words. `is_broker` is
    /// whether its destination is known to be one.
    pub fn failure(&self, is_broker: bool) -> Option<String> {
        let connection = self.connection;
        if let Some(handshake) = self.failed_handshake() {
            let alert = handshake.alert.map_or("encrypted".to_owned(), |alert| alert.to_string());
            return Some(format!("TLS alert of the {} ({alert})", handshake.by.word()));
        }
        let is_dropped = !connection.has_data[1] && connection.end.is_some_and(|end| end.by == Side::Broker);
        // A connection that was joined midstream, or has carried a request, was established.
        let has_hello = connection.has_handshake || self.greeting.is_hello_unanswered;
        let is_in_handshake = self.tls.is_some() && has_hello && !connection.is_kafka;
        let reason = match connection.failure {
            _ if !connection.is_kafka_port && !is_broker => return None,
            Some(ConnectFailure::Refused) => "refused",
            Some(ConnectFailure::Unanswered) => "no answer",
            None if self.ends_at_expired_certificate() => "closed after an expired certificate",
            None if connection.proxy_refusal.is_some() => "tunnel refused by the proxy",
            None if is_dropped && connection.has_proxy_header => "closed after a PROXY header",
            None if is_dropped && is_in_handshake => "closed after the TLS ClientHello",
            None => return None,
        };
        Some(reason.to_owned())
    }
}

/// The name of an error code, if it is known.
pub fn error_name(code: i16) -> Option<&'static str> {
    Meanings::get().named("error")?.name(code.into())
}

/// The name of an error code, or `error 500`.
pub fn error_text(code: i16) -> String {
    error_name(code).map_or_else(|| format!("error {code}"), str::to_owned)
}

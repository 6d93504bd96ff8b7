//! Trouble that no error code shows: connections that ended badly or cannot be read, and requests that were held
//! up. Attempts to connect that failed have a [table](super::Table::FailedConnections) of their own.

use super::cluster::{ClientKey, Cluster, TransactionKey};
use super::connections::{ConnectionHistories, ConnectionHistory, Fate};
use super::events::{Event, Exchange, Outcome};
use super::waits::{Wait, Waits};
use crate::capture::tcp::EndFlag;
use crate::capture::{Duration, Endpoint, Side, Time, elapsed};
use crate::protocol::error_codes::CONCURRENT_TRANSACTIONS;
use crate::support::budget::{Budget, HeapSize, Table};

/// The wait from which a response is overdue. `check` calls a silence of this length an outage.
const OVERDUE: Duration = Duration::from_secs(2);

/// The kinds of trouble, in the order in which they are shown.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) enum TroubleKind {
    /// A request was overdue when the client gave up, or when the capture ended.
    Overdue,
    /// The broker closed the connection instead of answering a request.
    Dropped,
    /// The broker answered a later request instead.
    Overtaken,
    /// A request was answered after it was overdue.
    Late,
    /// A response had a throttle time.
    Throttled,
    /// A request was still refused with CONCURRENT_TRANSACTIONS when its success was overdue.
    TransactionBlocked,
    /// A ClientHello was overdue.
    HelloUnanswered,
    /// The broker closed a connection after a SASL token without a header, which has no room for an error code.
    ClosedAfterToken,
    /// The broker side reset a connection that had carried data.
    Reset,
    /// A connection was not decrypted.
    Encrypted,
}

impl HeapSize for TroubleKind {}

/// The requests or connections with one kind of trouble at one broker.
#[derive(Clone, Copy, Default, Debug)]
pub(super) struct Occurrences {
    pub count: u64,
    /// The number of the first request.
    pub first_message: Option<u64>,
    pub longest_wait: Option<Duration>,
}

/// The trouble of a capture, by its kind and its broker.
#[derive(Default)]
pub struct Trouble(pub(super) Vec<((TroubleKind, Endpoint), Occurrences)>);

impl Trouble {
    pub(super) fn has(&self, kind: TroubleKind) -> bool {
        self.0.iter().any(|((own, _), _)| *own == kind)
    }
}

/// A request that a client repeats while the coordinator completes its previous transaction.
#[derive(PartialEq, Eq, Hash, Clone, Copy)]
struct Retried {
    client: ClientKey,
    transaction: Option<TransactionKey>,
    api: i16,
}

impl HeapSize for Retried {}

impl Occurrences {
    pub fn merge(&mut self, other: Occurrences) {
        self.count += other.count;
        self.first_message = self.first_message.into_iter().chain(other.first_message).min();
        self.longest_wait = self.longest_wait.max(other.longest_wait);
    }
}

/// Collects the trouble of all connections, whatever the filter.
pub(super) struct Troubles {
    found: Table<(TroubleKind, Endpoint), Occurrences>,
    waits: Waits,
    histories: ConnectionHistories,
    /// The first of the refusals with CONCURRENT_TRANSACTIONS that nothing else has followed yet.
    blocked: Table<Retried, Option<Time>>,
}

impl Troubles {
    pub fn new(budget: &Budget) -> Troubles {
        Troubles {
            found: budget.table("the problems of some brokers were not counted"),
            waits: Waits::new(budget),
            histories: ConnectionHistories::new(budget),
            blocked: budget.table("some blocked transactions were not counted"),
        }
    }

    pub fn event(&mut self, event: &Event<'_>, cluster: &Cluster) {
        let wait = self.waits.event(event, cluster);
        if let Event::Completed(exchange, _) = event
            && let Some(kind) = trouble_of_request(exchange, wait)
        {
            let first_message = Some(exchange.request.number);
            let longest_wait = wait.map(|wait| wait.period.duration());
            self.add(kind, exchange.broker, Occurrences { count: 1, first_message, longest_wait });
        }
        if let Event::Completed(exchange, _) | Event::Unmatched(exchange, _) = event {
            self.add_delays(exchange);
        }
        if let Some(history) = self.histories.event(event, cluster) {
            for kind in trouble_of_connection(&history, cluster) {
                self.add(
                    kind,
                    history.closed.connection.broker,
                    Occurrences { count: 1, ..Default::default() },
                );
            }
        }
    }

    pub fn finish(mut self) -> Trouble {
        Trouble(self.found.take())
    }

    /// Adds the delays that a response imposes on its client.
    fn add_delays(&mut self, exchange: &Exchange) {
        let Some(response) = exchange.response else { return };
        let once =
            |wait| Occurrences { count: 1, first_message: Some(response.number), longest_wait: Some(wait) };
        if exchange.throttle_ms > 0 {
            let throttle = Duration::from_millis(exchange.throttle_ms.into());
            self.add(TroubleKind::Throttled, exchange.broker, once(throttle));
        }
        let key =
            Retried { client: exchange.client, transaction: exchange.transactional_id, api: exchange.api };
        if !exchange.errors.iter().any(|error| error.code == CONCURRENT_TRANSACTIONS) {
            self.blocked.remove(&key);
        } else if let Some(since) = self.blocked.get_or_insert_with(&key, || (key, response.time))
            && let Some(wait) = elapsed(*since, response.time)
            && wait >= OVERDUE
        {
            self.add(TroubleKind::TransactionBlocked, exchange.broker, once(wait));
        }
    }

    fn add(&mut self, kind: TroubleKind, broker: Endpoint, occurrences: Occurrences) {
        if let Some(known) = self.found.get_or_default(&(kind, broker)) {
            known.merge(occurrences);
        }
    }
}

fn trouble_of_request(exchange: &Exchange, wait: Option<Wait>) -> Option<TroubleKind> {
    let is_overdue = wait.is_some_and(|wait| wait.excess >= OVERDUE);
    match exchange.outcome {
        Outcome::Answered | Outcome::Malformed if is_overdue => Some(TroubleKind::Late),
        _ if is_overdue => Some(TroubleKind::Overdue),
        Outcome::Unanswered(Some(end)) if end.by == Side::Broker => Some(TroubleKind::Dropped),
        Outcome::Unanswered(None) => Some(TroubleKind::Overtaken),
        _ => None,
    }
}

fn trouble_of_connection(history: &ConnectionHistory<'_>, cluster: &Cluster) -> Vec<TroubleKind> {
    let connection = history.closed.connection;
    let is_broker = connection.is_kafka || connection.is_kafka_port || cluster.is_broker(connection.broker);
    let mut kinds = Vec::new();
    if !is_broker || history.closed.failure(true).is_some() {
        return kinds;
    }
    let is_reset = connection.end.is_some_and(|end| end.by == Side::Broker && end.flag == EndFlag::Reset);
    let is_tls_overdue = history.tls.is_some_and(|phase| phase.length >= OVERDUE.as_nanos());
    match history.fate {
        Fate::HelloUnanswered { .. } if is_tls_overdue => kinds.push(TroubleKind::HelloUnanswered),
        Fate::ClosedAfterToken => kinds.push(TroubleKind::ClosedAfterToken),
        // Health checks open connections without using them.
        _ if is_reset && connection.has_data != [false; 2] => kinds.push(TroubleKind::Reset),
        _ => {}
    }
    if connection.hides_messages() {
        kinds.push(TroubleKind::Encrypted);
    }
    kinds
}

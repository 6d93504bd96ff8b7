//! The history of a connection that has ended.

use super::{Login, OpenConnection, Progress, Unanswered, is_greeting};
use crate::analysis::api_versions::is_removed;
use crate::analysis::cluster::Cluster;
use crate::analysis::events::{ClientCertificate, Closed, Details, Exchange, ForeignAnswer, WrongNonce};
use crate::capture::{Duration, SECOND, Side, Time, elapsed};
use crate::protocol::api_keys::{FETCH, PRODUCE};
use crate::support::budget::HeapSize;

/// A phase of a connection. Times are in nanoseconds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Phase {
    /// The time from the first packet of the connection to the start of the phase.
    pub start: i64,
    /// Its length. If it is not complete, that is up to the end of the connection.
    pub length: i64,
    /// The part of it in which the client waited for the broker, if the capture shows that.
    pub at_broker: Option<i64>,
    /// Whether it succeeded.
    pub is_complete: bool,
    /// Whether it failed. If it is neither complete nor failed, the capture does not show its outcome.
    pub has_failed: bool,
}

/// What a client showed of itself on a connection. `None` is what the capture does not show.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
#[non_exhaustive]
pub struct ConnectionIdentity {
    /// Whether it used TLS.
    pub has_tls: Option<bool>,
    /// The highest version of TLS that it offered, such as 0x0304 for TLS 1.3.
    pub offered_tls_version: Option<u16>,
    /// The name in its ClientHello (SNI); empty if there is none.
    pub server_name: Option<String>,
    /// Its certificate.
    pub certificate: Option<ClientCertificate>,
    /// Its SASL mechanism; empty if it did not log in.
    pub mechanism: Option<String>,
    /// Its user name, which only PLAIN and SCRAM have.
    pub user: Option<String>,
    /// The name and the version of its software.
    pub software: Option<String>,
    /// Whether the connection began with a header of the PROXY protocol.
    pub has_proxy_header: bool,
}

/// How far a connection got.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(in crate::analysis) enum Fate {
    /// The broker served it.
    Worked,
    /// It did so, but refused a request for lack of an ACL.
    Denied,
    /// A side ended the TLS handshake with an alert, whose name is known unless it is encrypted.
    HandshakeFailed {
        by: Side,
        alert: Option<&'static str>,
    },
    /// The client closed it without an alert and without data, after it had got an expired certificate.
    ClosedAtExpiredCertificate,
    HelloUnanswered {
        has_ended: bool,
    },
    /// A request was answered in another protocol.
    Foreign(ForeignAnswer),
    LoginRefused {
        code: i16,
        wrong_nonce: Option<WrongNonce>,
    },
    /// The broker closed it after a SASL token without a header, as it does for a wrong password.
    ClosedAfterToken,
    /// The broker closed it at the first request that a listener with SASL does not answer before a login.
    ClosedBeforeLogin {
        api: i16,
    },
    /// The broker closed it at some other request, before it had served any.
    ClosedAtRequest,
    /// The broker closed it right after its ApiVersions response, before any further request.
    ClosedAfterVersions,
    Unknown,
}

/// A time that a message states, and that can therefore be the age at which connections end.
#[derive(Clone, Copy, Debug)]
pub(in crate::analysis) struct Timer {
    pub name: &'static str,
    pub milliseconds: i32,
}

pub(in crate::analysis) struct ConnectionHistory<'e> {
    pub closed: &'e Closed<'e>,
    pub identity: ConnectionIdentity,
    pub fate: Fate,
    pub tcp: Option<Phase>,
    pub tls: Option<Phase>,
    pub login_phase: Option<Phase>,
    pub work: Option<Phase>,
    pub login: Option<Box<Login>>,
    /// The first response to a request that is not part of the greeting.
    pub served: Option<Time>,
    pub requests: u64,
    pub most_in_flight: u32,
    pub unanswered: Option<Unanswered>,
    /// Whether the unanswered requests were written after its end.
    pub is_written_late: bool,
    /// The time from the last message before its end to the end, and the longest time between two messages.
    pub final_silence: Option<Duration>,
    pub longest_silence: Duration,
    /// Whether the capture has all of its messages, from its start if it has that.
    pub is_observed: bool,
    timers: [i32; Timer::NAMES.len()],
}

impl Timer {
    pub(super) const NAMES: [&str; 5] =
        ["TimeoutMs", "MaxWaitMs", "SessionTimeoutMs", "RebalanceTimeoutMs", "TransactionTimeoutMs"];

    /// Notes the times that a request states.
    pub(super) fn note(timers: &mut [i32; Timer::NAMES.len()], exchange: &Exchange) {
        let [produce, fetch, session, rebalance, transaction] = timers;
        match &exchange.details {
            Details::Produce(sent) => *produce = sent.timeout_ms,
            Details::Fetch(sent) => *fetch = sent.max_wait_ms,
            Details::Membership(sent) => {
                *session = sent.session_timeout_ms.unwrap_or(*session);
                *rebalance = sent.rebalance_timeout_ms.unwrap_or(*rebalance);
            }
            Details::Transaction(steps) => {
                *transaction = steps.first().and_then(|step| step.timeout_ms).unwrap_or(*transaction);
            }
            _ => {}
        }
    }
}

impl ConnectionIdentity {
    /// Whether the client is known to show neither a certificate nor a login, so that its principal is ANONYMOUS.
    pub fn is_anonymous(&self) -> bool {
        let lacks_certificate = self.has_tls == Some(false)
            || matches!(self.certificate, Some(ClientCertificate::Missing | ClientCertificate::NotRequested));
        lacks_certificate && self.mechanism.as_deref() == Some("")
    }

    /// The subject of its certificate.
    pub fn subject(&self) -> Option<&str> {
        self.certificate.as_ref()?.subject()
    }
}

impl HeapSize for ConnectionIdentity {
    fn heap_size(&self) -> usize {
        let texts = [&self.server_name, &self.mechanism, &self.user, &self.software];
        texts.into_iter().flatten().map(String::heap_size).sum::<usize>() + self.subject().map_or(0, str::len)
    }
}

impl<'e> ConnectionHistory<'e> {
    pub(super) fn new(closed: &'e Closed<'e>, open: OpenConnection, cluster: &Cluster) -> Self {
        let connection = closed.connection;
        let end = closed.time().or(cluster.last_packet());
        // Without keys, a request shows as data of the client. The broker's last data can be its farewell.
        let last_activity = if connection.is_kafka { open.last_message } else { closed.flows[0].last_data };
        // A client that has not noticed a FIN writes its next request, but the silence ended with the FIN.
        let delay = open.unanswered.as_ref().and_then(|lost| elapsed(closed.time(), lost.request.time));
        let late_by = delay.filter(|delay| *delay > Duration::ZERO);
        let silence = open.silence - late_by.unwrap_or_default();
        let final_silence = if late_by.is_some() { Some(silence) } else { elapsed(last_activity, end) };
        let mut history = ConnectionHistory {
            closed,
            identity: ConnectionIdentity::default(),
            fate: Fate::Unknown,
            tcp: None,
            tls: None,
            login_phase: None,
            work: None,
            served: open.served.flatten(),
            requests: open.requests,
            most_in_flight: open.most_in_flight,
            unanswered: open.unanswered.as_deref().copied(),
            is_written_late: late_by.is_some(),
            final_silence: final_silence.filter(|time| *time >= Duration::ZERO),
            longest_silence: open.longest_silence.max(silence),
            is_observed: connection.missing == 0
                && cluster.coverage().has_all_messages(connection.number, connection.first.time, end),
            timers: open.timers,
            login: None,
        };
        history.add_phases(&open, end);
        history.fate = history.find_fate(&open, cluster);
        history.identity = history.find_identity(&open, cluster);
        history.login = open.login;
        history
    }

    /// The time from the first SYN to the end of the connection.
    pub fn age(&self) -> Option<Duration> {
        let connection = self.closed.connection;
        if connection.has_handshake { connection.end?.after.map(Duration::from_nanos) } else { None }
    }

    pub fn is_ended_by(&self, side: Side) -> bool {
        self.closed.connection.end.is_some_and(|end| end.by == side)
    }

    /// The times that its requests state.
    pub fn timers(&self) -> impl Iterator<Item = Timer> {
        let all = Timer::NAMES
            .into_iter()
            .zip(self.timers)
            .map(|(name, milliseconds)| Timer { name, milliseconds });
        all.filter(|timer| timer.milliseconds > 0)
    }

    fn add_phases(&mut self, open: &OpenConnection, end: Option<Time>) {
        let Closed { connection, flows, greeting, .. } = self.closed;
        let first = connection.first.time;
        let phase = |start: Option<Time>, done: Option<Time>, at_broker: Option<Duration>| {
            Some(Phase {
                start: elapsed(first, start)?.as_nanos().max(0),
                length: elapsed(start, done.or(end))?.as_nanos().max(0),
                at_broker: at_broker.map(Duration::as_nanos),
                is_complete: done.is_some(),
                has_failed: done.is_none() && connection.end.is_some(),
            })
        };
        if flows[0].established.is_some() {
            self.tcp = phase(first, flows[0].established, None);
        }
        let hello_wait =
            elapsed(greeting.client_hello, greeting.server_hello).map(|wait| wait.max(Duration::ZERO));
        let has_failed = self.closed.failed_handshake().is_some() || greeting.is_hello_unanswered;
        // Without keys, the end of a handshake looks like any other data. Its first round trip is most of it.
        let secured = if has_failed { None } else { greeting.secured.or(greeting.server_hello) };
        if has_failed || secured.is_some() {
            // With a key log, a ClientHello has no time of its own unless it is answered.
            let before_end = self.closed.time().zip(greeting.vain_wait);
            let unanswered = before_end.map(|(end, wait)| end - wait);
            self.tls =
                phase(greeting.client_hello.or(unanswered).or(flows[0].established), secured, hello_wait);
            if let Some(tls) = &mut self.tls {
                tls.has_failed |= self.closed.failed_handshake().is_some();
            }
        }
        if let Some(login) = &open.login {
            let is_complete = !login.is_rejected && (login.is_over || open.work > login.start);
            let done = if is_complete { login.end } else { None };
            let may_have_succeeded = is_complete
                || !self.is_observed
                || login.progress == Progress::Unknown
                    && self.unanswered.is_none()
                    && login.last_raw_token.is_none();
            // A client that leaves has not been rejected.
            let has_failed = login.is_rejected || self.is_ended_by(Side::Broker) && !may_have_succeeded;
            self.login_phase =
                phase(login.start, done, Some(login.at_broker)).map(|phase| Phase { has_failed, ..phase });
        }
        self.work = phase(open.work, end, None);
    }

    fn find_fate(&self, open: &OpenConnection, cluster: &Cluster) -> Fate {
        let Closed { connection, greeting, .. } = self.closed;
        if let Some(failed) = self.closed.failed_handshake() {
            let alert = failed.alert.map(|alert| alert.name().unwrap_or("of an unknown kind"));
            return Fate::HandshakeFailed { by: failed.by, alert };
        }
        if self.closed.ends_at_expired_certificate() {
            return Fate::ClosedAtExpiredCertificate;
        }
        if greeting.is_hello_unanswered {
            return Fate::HelloUnanswered { has_ended: connection.end.is_some() };
        }
        match greeting.foreign_answer {
            // The first bytes of a connection that is joined midstream can be those of a record.
            Some(ForeignAnswer::Other(_)) if !connection.has_handshake => return Fate::Unknown,
            Some(answer) => return Fate::Foreign(answer),
            None => {}
        }
        let login = open.login.as_deref();
        if let Some(code) = login.and_then(|login| login.refusal) {
            return Fate::LoginRefused { code, wrong_nonce: greeting.wrong_nonce };
        }
        if let Some(token) = login.and_then(|login| login.last_raw_token)
            && self.is_ended_by(Side::Broker)
            && cluster.coverage().has_all_messages(connection.number, token.time, self.closed.time())
        {
            return Fate::ClosedAfterToken;
        }
        if open.served.is_some() {
            return if open.is_denied { Fate::Denied } else { Fate::Worked };
        }
        let was_answered = open.requests > self.unanswered.map_or(0, |lost| lost.count);
        let has_asked_more = (open.work.is_some() || self.unanswered.is_some()) && !self.is_written_late;
        if was_answered
            && !has_asked_more
            && login.is_none()
            && self.is_observed
            && self.is_ended_by(Side::Broker)
            && self.final_silence.is_some_and(|silence| silence < SECOND)
        {
            return Fate::ClosedAfterVersions;
        }
        let Some(lost) = self.unanswered.filter(|_| self.is_ended_by(Side::Broker)) else {
            return Fate::Unknown;
        };
        // A client that sends records has got metadata from a listener with the same security.
        let needs_login = !is_greeting(lost.api) && !matches!(lost.api, PRODUCE | FETCH);
        let is_readable = lost.request.is_whole && !is_removed(lost.api, lost.version);
        if login.is_none() && needs_login && is_readable && connection.has_handshake && self.is_observed {
            Fate::ClosedBeforeLogin { api: lost.api }
        } else {
            Fate::ClosedAtRequest
        }
    }

    fn find_identity(&self, open: &OpenConnection, cluster: &Cluster) -> ConnectionIdentity {
        let Closed { connection, greeting, tls, .. } = self.closed;
        let has_start = connection.has_handshake && self.is_observed;
        let mechanism = match &open.login {
            Some(login) if !login.mechanism.is_empty() => Some(login.mechanism.clone()),
            None if has_start && open.work.is_some() => Some(String::new()),
            _ => None,
        };
        let has_tls = if tls.is_some() || connection.is_encrypted {
            Some(true)
        } else if connection.is_kafka && !open.may_be_encrypted {
            Some(false)
        } else {
            None
        };
        let has_hello = connection.has_server_name.is_some() || greeting.offered_version.is_some();
        let lacks_server_name = has_hello && connection.has_server_name != Some(true);
        let software = open.client.and_then(|client| cluster.software(client));
        ConnectionIdentity {
            has_tls,
            offered_tls_version: greeting.offered_version,
            server_name: greeting.server_name.clone().or(lacks_server_name.then(String::new)),
            certificate: greeting.certificate.clone(),
            mechanism,
            user: greeting.user.clone(),
            software: software.map(|software| format!("{} {}", software.name, software.version)),
            has_proxy_header: connection.has_proxy_header,
        }
    }
}

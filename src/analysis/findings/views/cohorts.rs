//! The connections that have ended, sorted into cohorts: those of one client that showed the same identity to the
//! same listener, and had the same fate. The rules about failing connections read these.

use super::admissions::Admissions;
use crate::analysis::cluster::ClientKey;
use crate::analysis::connections::{ConnectionHistory, ConnectionIdentity, Fate, Phase};
use crate::analysis::findings::Evidence;
use crate::analysis::findings::report::Route;
use crate::analysis::findings::tools::rows::Rows;
use crate::analysis::intervals::Periods;
use crate::capture::tls::Certificate;
use crate::capture::{Duration, Endpoint, Side, Time};
use crate::support::budget::{Budget, HeapSize, Table};

/// The length from which on a phase is slow. Each has a few round trips and little work.
pub const SLOW_PHASE: Duration = Duration::from_secs(1);
/// The memory that a cohort is charged for its evidence and its periods.
const COHORT_MEMORY: usize = 128;

pub struct Cohorts {
    all: Table<Traits, Cohort>,
    slow: Rows<(Route, PhaseKind), SlowPhases>,
    pub admissions: Admissions,
    /// The routes to the usual ports of other services on which a TLS handshake has failed.
    pub failed_elsewhere: Rows<Route, (), 0>,
}

/// What the connections of a cohort have in common.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Traits {
    /// The address is unspecified, and the client `None`, for the many that simply work without TLS and login.
    pub route: Route,
    pub client: Option<ClientKey>,
    pub identity: ConnectionIdentity,
    pub fate: Fate,
    /// The certificate of the broker, if the handshake failed.
    pub certificate: Option<Box<Certificate>>,
    /// Whether the filter selects them. Others only serve for comparison.
    pub is_selected: bool,
}

#[derive(Default)]
pub struct Cohort {
    /// Its connections, each by the message at which it failed, or else by its start.
    pub evidence: Evidence,
    /// The starts of those on which both sides sent data, unless the client left instead of answering a ServerHello.
    pub answered: Periods,
    /// Whether the broker sent any data.
    pub has_answer: bool,
    /// The first responses after a login.
    pub served: Periods,
    /// Those that the broker closed without sending anything.
    pub dropped: Evidence,
    /// Whether the broker served one from its start without a login.
    pub needs_no_login: bool,
    /// The SASL mechanisms that the broker offers.
    pub offered: String,
    /// The time at which the certificate of the broker expires.
    pub expiry: Option<Time>,
    /// The issuer of the client's certificate, if the handshake failed.
    pub client_issuer: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub enum PhaseKind {
    Tcp,
    Tls,
    Login,
}

/// The connections of a route in which one phase was slow. Times are sums.
#[derive(Default)]
pub struct SlowPhases {
    pub evidence: Evidence,
    pub length: Duration,
    pub at_broker: Duration,
    /// Those that the client gave up.
    pub abandoned: u64,
    /// The connections that were quick. For TCP, they count from the first slow one on.
    pub quick: u64,
    pub client: Option<ClientKey>,
    pub mechanism: Option<String>,
    pub last_end: Option<Time>,
}

impl HeapSize for Traits {
    fn heap_size(&self) -> usize {
        self.identity.heap_size() + self.certificate.as_deref().map_or(0, Certificate::memory)
    }
}

impl Cohorts {
    pub fn new(budget: &Budget) -> Cohorts {
        Cohorts {
            all: budget.table(crate::analysis::findings::tools::rows::MISSING).with_value_heap(COHORT_MEMORY),
            slow: Rows::new(budget),
            admissions: Admissions::new(budget),
            failed_elsewhere: Rows::new(budget),
        }
    }

    pub fn add(&mut self, history: &ConnectionHistory<'_>, is_selected: bool) {
        let connection = history.closed.connection;
        let is_other_service = matches!(connection.broker.port, ..1024 | 4433 | 8443);
        let may_be_kafka = connection.is_kafka
            || connection.is_kafka_port && connection.failure.is_none()
            || history.identity.has_tls == Some(true) && !is_other_service
            || matches!(history.fate, Fate::HelloUnanswered { .. } | Fate::Foreign(_));
        if !may_be_kafka && is_selected && matches!(history.fate, Fate::HandshakeFailed { .. }) {
            self.failed_elsewhere.set((connection.client.address, connection.broker), ());
        }
        // The client's leg has the same fate, but a PROXY header is the relay's own.
        if !may_be_kafka || history.closed.legs.is_repeated && !connection.has_proxy_header {
            return;
        }
        self.admissions.add(history);
        if is_selected {
            self.add_phases(history);
        }
        let identity = &history.identity;
        let is_plain =
            identity.has_tls != Some(true) && history.login.is_none() && !identity.has_proxy_header;
        let mut traits = Traits {
            route: (connection.client.address, connection.broker),
            client: history.closed.client,
            identity: identity.clone(),
            fate: history.fate,
            certificate: connection.certificate.clone(),
            is_selected,
        };
        match history.fate {
            Fate::Unknown if is_plain => return,
            Fate::Worked if is_plain => {
                traits.route.0 = std::net::Ipv4Addr::UNSPECIFIED.into();
                traits.client = None;
            }
            _ => {}
        }
        if let Some(cohort) = self.all.get_or_default(&traits) {
            cohort.add(history);
        }
    }

    /// The cohorts that the filter selects.
    pub fn selected(&self) -> impl Iterator<Item = (&Traits, &Cohort)> + Clone {
        self.iter().filter(|(traits, _)| traits.is_selected)
    }

    pub fn iter(&self) -> impl Iterator<Item = (&Traits, &Cohort)> + Clone {
        self.all.iter()
    }

    /// For each listener, the number of connections that it closed right after its ApiVersions response.
    pub fn closed_after_versions(&self) -> foldhash::HashMap<Endpoint, u64> {
        let mut counts = foldhash::HashMap::default();
        for (traits, cohort) in self.iter().filter(|(traits, _)| traits.fate == Fate::ClosedAfterVersions) {
            *counts.entry(traits.route.1).or_default() += cohort.evidence.count;
        }
        counts
    }

    pub fn slow_phases(&self) -> impl Iterator<Item = ((Route, PhaseKind), &SlowPhases)> {
        self.slow.iter().filter(|(_, slow)| slow.evidence.count > 0)
    }

    fn add_phases(&mut self, history: &ConnectionHistory<'_>) {
        let connection = history.closed.connection;
        let route = (connection.client.address, connection.broker);
        let is_waiting = matches!(history.fate, Fate::HelloUnanswered { .. })
            || history.fate == Fate::Unknown && history.unanswered.is_some();
        let is_abandoned = is_waiting && history.is_ended_by(Side::Client);
        let phases = [
            (PhaseKind::Tcp, history.tcp),
            (PhaseKind::Tls, history.tls),
            (PhaseKind::Login, history.login_phase),
        ];
        for (kind, phase) in phases {
            // A refusal is delayed on purpose, and a missed packet can be the one that ends a phase.
            let Some(phase) = phase.filter(|phase| phase.is_complete || is_abandoned) else {
                continue;
            };
            // Some clients give up after 1 s, which they count from before the phase.
            let limit = if phase.is_complete { SLOW_PHASE } else { SLOW_PHASE / 2 };
            if Duration::from_nanos(phase.length) < limit {
                // A row for each plain route would cost too much memory.
                let key = (route, kind);
                let row = if kind == PhaseKind::Tcp { self.slow.get_mut(key) } else { self.slow.at(key) };
                if let Some(slow) = row {
                    slow.quick += 1;
                }
            } else if history.is_observed || connection.missing == 0 && !connection.is_kafka {
                self.slow.update((route, kind), |slow| slow.add(phase, history));
            }
        }
    }
}

impl Cohort {
    fn add(&mut self, history: &ConnectionHistory<'_>) {
        let connection = history.closed.connection;
        let start = connection.first.time;
        let failed_at = match history.fate {
            Fate::ClosedAfterToken => history.login.as_ref().and_then(|login| login.last_raw_token),
            Fate::ClosedBeforeLogin { .. } | Fate::ClosedAtRequest => {
                history.unanswered.map(|lost| lost.request)
            }
            _ => None,
        };
        match failed_at {
            Some(message) => self.evidence.add(message),
            None => self.evidence.add_time(start),
        }
        // The many that work need no record of their times.
        if history.fate != Fate::Worked {
            self.evidence.lasted(start, connection.ended_at());
        }
        let last_data = history.closed.flows[0].last_data;
        let has_given_up = history.is_ended_by(Side::Client)
            && last_data.zip(history.closed.greeting.server_hello).is_some_and(|(last, hello)| last <= hello);
        if connection.has_data == [true; 2] && !has_given_up {
            self.answered.add(start);
        }
        self.has_answer |= connection.has_data[1];
        if !connection.has_data[1] && !connection.may_lack_response && history.is_ended_by(Side::Broker) {
            self.dropped.add_time(start);
        }
        match &history.login {
            Some(login) => {
                self.served.add(history.served);
                self.offered.clone_from(&login.offered);
            }
            None => {
                self.needs_no_login |=
                    connection.has_handshake && matches!(history.fate, Fate::Worked | Fate::Denied)
            }
        }
        if matches!(history.fate, Fate::HandshakeFailed { .. }) {
            self.client_issuer.clone_from(&history.closed.greeting.certificate_issuer);
        }
        self.expiry = connection.certificate_expiry.or(self.expiry);
    }
}

impl SlowPhases {
    fn add(&mut self, phase: Phase, history: &ConnectionHistory<'_>) {
        let start =
            history.closed.connection.first.time.map(|first| first + Duration::from_nanos(phase.start));
        let length = Duration::from_nanos(phase.length);
        self.evidence.add_time(start);
        self.evidence.lasted(start, start.map(|start| start + length));
        self.last_end = self.last_end.max(start.map(|start| start + length));
        self.length += length;
        // A client that gives up has waited for the broker all the time.
        self.at_broker += match phase.at_broker {
            Some(wait) if phase.is_complete => Duration::from_nanos(wait),
            _ => length,
        };
        self.abandoned += u64::from(!phase.is_complete);
        self.client = self.client.or(history.closed.client);
        self.mechanism.clone_from(&history.identity.mechanism);
    }
}

/// Cohorts with something in common, in the order of their first appearance, and with the sum of their evidence.
pub struct Gathered<'c, K> {
    pub key: K,
    pub evidence: Evidence,
    pub cohorts: Vec<(&'c Traits, &'c Cohort)>,
}

impl Cohorts {
    /// Gathers the selected cohorts for which `key` gives the same value.
    pub fn gather<K: Copy + Eq + std::hash::Hash>(
        &self,
        key: impl Fn(&Traits) -> Option<K>,
    ) -> Vec<Gathered<'_, K>> {
        let mut places = foldhash::HashMap::default();
        let mut all: Vec<Gathered<'_, K>> = Vec::new();
        for (traits, cohort) in self.selected() {
            let Some(key) = key(traits) else { continue };
            let place = *places.entry(key).or_insert(all.len());
            if place == all.len() {
                all.push(Gathered { key, evidence: Evidence::default(), cohorts: Vec::new() });
            }
            all[place].evidence.merge(&cohort.evidence);
            all[place].cohorts.push((traits, cohort));
        }
        all
    }
}

impl<K> Gathered<'_, K> {
    /// Whether all of its connections showed such an identity.
    pub fn all(&self, condition: impl Fn(&ConnectionIdentity) -> bool) -> bool {
        self.cohorts.iter().all(|(traits, _)| condition(&traits.identity))
    }

    pub fn lacks_server_name(&self) -> bool {
        self.all(|identity| identity.server_name.as_deref() == Some(""))
    }

    pub fn clients(&self) -> impl Iterator<Item = ClientKey> {
        self.cohorts.iter().filter_map(|(traits, _)| traits.client)
    }
}

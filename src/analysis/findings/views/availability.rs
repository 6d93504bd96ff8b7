//! When each endpoint answered and when it could not be reached. Several rules judge this.

mod zookeeper;

use std::net::IpAddr;

use foldhash::HashMap;
use zookeeper::ZooKeeperConnections;
pub use zookeeper::ZooKeeperOutage;

use crate::analysis::cluster::{Cluster, ClusterKey};
use crate::analysis::events::{Closed, Details, Exchange, Node, Sent};
use crate::analysis::findings::Evidence;
use crate::analysis::findings::tools::episode_log::note;
use crate::analysis::findings::tools::rows::Rows;
use crate::analysis::intervals::Periods;
use crate::capture::{ConnectFailure, Duration, Endpoint, Period, SECOND, Side, Time, elapsed};
use crate::protocol::api_keys::STOP_REPLICA;
use crate::protocol::error_codes::{FENCED_LEADER_EPOCH, NOT_COORDINATOR, NOT_LEADER_OR_FOLLOWER};
use crate::protocol::schema::Direction;
use crate::support::budget::{Account, Budget, Share};

/// The longest time that clients wait between attempts to connect, by default.
const BACKOFF: Duration = Duration::from_secs(10);
/// The longest time from a handover to the stop of a broker that counts as one shutdown.
const SHUTDOWN: Duration = Duration::from_secs(60);
/// The longest time from the close_notify alert of a broker to its FIN.
const CLOSE_NOTIFY: Duration = Duration::from_millis(200);
/// The number of the latest episodes that a connection can belong to. Connections are reported when they end.
const RECENT: usize = 8;
/// The failed attempts that one connection to the same port with the other IP version accounts for.
const TWIN_ATTEMPTS: u64 = 4;
/// The memory of an episode with its callers, in bytes.
const EPISODE_MEMORY: usize = 2 * size_of::<FailedConnects>() + 128;

/// The connections of a host to a broker.
type Route = (IpAddr, Endpoint);

/// The uptime of endpoints, regardless of a filter.
pub struct Availability {
    endpoints: Rows<Endpoint, Uptime, 512>,
    routes: Rows<Route, Use, 64>,
    /// The endpoints in `routes` by their host.
    hosts: Rows<IpAddr, Vec<Endpoint>, 0>,
    /// By endpoint and second.
    tls_closings: Rows<(Endpoint, i64), TlsClosings, 0>,
    failed_connects: Account,
    pub zookeeper: ZooKeeperConnections,
}

/// The undecrypted connections that a broker has ended.
#[derive(Default)]
struct TlsClosings {
    all: u64,
    /// Those on which it sent nothing just before.
    abrupt: u64,
}

#[derive(Default)]
struct Use {
    is_answered: bool,
    /// Whether the host got beyond the bootstrap: it produced, fetched or took part in a group.
    is_working: bool,
}

#[derive(Default)]
pub struct Uptime {
    pub answers: Periods,
    pub failed_connects: Vec<FailedConnects>,
    pub is_kafka_port: bool,
    /// The number of connections that were answered or failed.
    connections: u64,
    /// Whether it answered a request without TLS.
    pub is_plaintext: bool,
    /// Whether it answered one in a log that does not say so.
    pub may_be_plaintext: bool,
    /// The times at which it ended connections.
    closings: Periods,
    /// The times at which it said that it is no longer a leader or a coordinator.
    pub resignations: Periods,
    /// The first resignation since it last acted as a leader or a coordinator.
    handover: Option<Time>,
    /// The last resignation that was not the answer to a retry with an old epoch.
    last_step: Option<Time>,
    /// The last time at which it refused an old leader epoch.
    last_fenced: Option<Time>,
}

/// An episode of failed attempts to connect.
#[derive(Clone, Default)]
pub struct FailedConnects {
    pub attempts: Evidence,
    refused: u64,
    /// The first hosts that failed to connect.
    pub callers: Vec<IpAddr>,
    /// The last answer before the first attempt, and the first one after the last attempt.
    pub last_answer: Option<Time>,
    pub back: Option<Time>,
    /// The start of the handover of a controlled shutdown.
    pub handover: Option<Time>,
    /// Whether other connections were answered between the attempts.
    pub is_partial: bool,
    /// The time at which a caller connected again, which ends the episode.
    reconnected: Option<Time>,
}

impl Availability {
    pub fn new(budget: &Budget) -> Availability {
        Availability {
            endpoints: Rows::new(budget),
            routes: Rows::new(budget),
            hosts: Rows::new(budget),
            tls_closings: Rows::new(budget),
            failed_connects: budget.account(Share::Tables, "some broker outages are missing"),
            zookeeper: ZooKeeperConnections::new(budget),
        }
    }

    /// Adds a message. `is_first` is whether it is the first response of its connection.
    pub fn sent(&mut self, sent: &Sent, is_first: bool, cluster: &Cluster) {
        if sent.direction != Direction::Response {
            return;
        }
        // A broker retransmits its last response for minutes if a firewall drops the acknowledgment. That shows
        // only that it worked before the capture.
        let mut sent = *sent;
        if is_first
            && sent.latency.is_none()
            && !cluster.coverage().has_beginning(sent.connection)
            && let Some(capture) = cluster.times()
            && sent.began > Some(capture.start + SECOND)
        {
            sent.began = Some(capture.start);
            sent.stamp.time = sent.began;
        }
        self.answered(&sent);
        if is_first {
            self.connected((sent.ends[0].address, sent.ends[1]), sent.began);
        }
    }

    fn answered(&mut self, sent: &Sent) {
        self.endpoints.update(sent.ends[1], |uptime| {
            uptime.answered(sent.began);
            // On a slow link, a response takes long, and the broker is not silent meanwhile.
            if sent.stamp.time != sent.began {
                uptime.answers.add(sent.stamp.time);
            }
            uptime.is_plaintext |= !sent.is_encrypted && !sent.may_be_encrypted;
            uptime.may_be_plaintext |= sent.may_be_encrypted;
        });
    }

    /// Adds TLS data of an endpoint that was not decrypted.
    pub fn sent_data(&mut self, endpoint: Endpoint, time: Option<Time>) {
        self.endpoints.update(endpoint, |uptime| uptime.answered(time));
    }

    /// Adds the first response of a connection.
    pub fn connected(&mut self, route @ (host, endpoint): Route, time: Option<Time>) {
        self.update_route(route, |used| used.is_answered = true);
        let Some(uptime) = self.endpoints.get_mut(endpoint) else { return };
        uptime.connections += 1;
        for failed in uptime.recent() {
            if failed.attempts.last() <= time && failed.callers.contains(&host) {
                failed.reconnected = failed.reconnected.or(time);
            }
        }
    }

    /// Notes that a host got beyond the bootstrap.
    pub fn worked(&mut self, route: Route) {
        self.update_route(route, |used| used.is_working = true);
    }

    fn update_route(&mut self, route @ (host, endpoint): Route, change: impl FnOnce(&mut Use)) {
        let Some(used) = self.routes.at(route) else { return };
        if !used.is_answered && !used.is_working {
            self.hosts.update(host, |endpoints| endpoints.push(endpoint));
        }
        change(used);
    }

    /// Follows the roles of a broker, to find the start of a controlled shutdown.
    pub fn completed(&mut self, exchange: &Exchange) {
        // With ZooKeeper, the controller also stops the replicas of a broker that has only followed.
        let lacks_role = exchange.api == STOP_REPLICA
            || exchange
                .errors
                .iter()
                .any(|error| matches!(error.code, NOT_LEADER_OR_FOLLOWER | NOT_COORDINATOR));
        let is_fenced = exchange.errors.iter().any(|error| error.code == FENCED_LEADER_EPOCH);
        let resigns = lacks_role || is_fenced;
        let leads = match &exchange.details {
            Details::Produce(_) | Details::Membership(_) => exchange.succeeded(),
            // A capture at another broker shows only that broker's replication.
            Details::Fetch(fetch) => {
                fetch.replica.is_some() && fetch.partitions.iter().any(|row| !row.place.is_empty())
            }
            _ => false,
        };
        if (resigns || leads)
            && let Some(uptime) = self.endpoints.get_mut(exchange.broker)
        {
            let time = exchange.last().time;
            // Partitions move one after the other, so a success right after a resignation does not undo it.
            let limit = if resigns { SHUTDOWN } else { SECOND };
            if elapsed(uptime.last_step, time).is_some_and(|pause| pause > limit) {
                uptime.handover = None;
            }
            if resigns {
                uptime.resignations.add(time);
            }
            // A broker that still leads also refuses an old epoch, for as long as a client retries with it.
            let is_retry = elapsed(uptime.last_fenced, time).is_some_and(|pause| pause < SECOND);
            if is_fenced {
                uptime.last_fenced = time;
            }
            if lacks_role || is_fenced && !is_retry {
                uptime.last_step = uptime.last_step.max(time);
                uptime.handover = uptime.handover.or(exchange.request.time);
            }
        }
    }

    /// Adds a connection. A failure only counts if it `is_selected`.
    pub fn closed(&mut self, closed: &Closed<'_>, is_selected: bool) {
        if is_selected {
            self.zookeeper.closed(closed);
        }
        let connection = closed.connection;
        let (host, endpoint, start) = (connection.client.address, connection.broker, connection.first.time);
        if let Some(failure) = connection.failure {
            if is_selected && let Some(uptime) = self.endpoints.at(endpoint) {
                uptime.connections += 1;
                uptime.is_kafka_port |= connection.is_kafka_port;
                if let Some(failed) = uptime.add_attempt(start, &mut self.failed_connects) {
                    failed.refused += u64::from(failure != ConnectFailure::Unanswered);
                    note(&mut failed.callers, host);
                }
            }
            return;
        }
        if connection.is_encrypted && connection.has_data[1] {
            // The host of a frozen broker still accepts connections, so their starts prove nothing.
            for time in [closed.greeting.server_hello, closed.flows[1].last_data] {
                self.sent_data(endpoint, time);
            }
            if connection.is_kafka_port {
                self.endpoints.update(endpoint, |uptime| uptime.is_kafka_port = true);
                self.connected((host, endpoint), start);
            }
        }
        if connection.end.is_some_and(|end| end.by == Side::Broker)
            && let Some(uptime) = self.endpoints.get_mut(endpoint)
        {
            uptime.closings.add(closed.time());
            if (connection.hides_messages() || connection.only_closes_tls())
                && connection.missing == 0
                && let Some((last_data, end)) = closed.flows[1].last_data.zip(closed.time())
                && let Some(closings) = self.tls_closings.at((endpoint, end.as_secs()))
            {
                closings.all += 1;
                closings.abrupt += u64::from(end - last_data > CLOSE_NOTIFY);
            }
        }
    }

    /// Whether listeners ended their undecrypted connections without close_notify alerts, just before a time. On a
    /// busy connection, the last response passes for one, so a quarter of the connections is enough.
    pub fn has_closed_abruptly(&self, listeners: &[Endpoint], time: Time) -> bool {
        let seconds = time.as_secs() - 2..=time.as_secs() + 1;
        let keys = listeners.iter().flat_map(|at| seconds.clone().map(|second| (*at, second)));
        let closings = keys.filter_map(|key| self.tls_closings.get(key));
        let abrupt: u64 = closings.clone().map(|closings| closings.abrupt).sum();
        abrupt > 0 && 4 * abrupt >= closings.map(|closings| closings.all).sum()
    }

    pub fn at(&self, endpoint: Endpoint) -> Option<&Uptime> {
        self.endpoints.get(endpoint)
    }

    pub fn iter(&self) -> impl Iterator<Item = (Endpoint, &Uptime)> {
        self.endpoints.iter()
    }

    pub fn has_answered(&self, endpoint: Endpoint) -> bool {
        self.last_answer(endpoint).is_some()
    }

    pub fn last_answer(&self, endpoint: Endpoint) -> Option<Time> {
        self.at(endpoint)?.answers.last()
    }

    fn used_by(&self, host: IpAddr) -> impl Iterator<Item = (Endpoint, &Use)> {
        let endpoints = self.hosts.get(host).into_iter().flatten();
        endpoints.filter_map(move |endpoint| Some((*endpoint, self.routes.get((host, *endpoint))?)))
    }

    /// The brokers that have answered a host.
    pub fn reached_by(&self, host: IpAddr) -> impl Iterator<Item = Endpoint> {
        self.used_by(host).filter(|(_, used)| used.is_answered).map(|(endpoint, _)| endpoint)
    }

    /// Whether a host got beyond the bootstrap at an endpoint.
    pub fn has_worked(&self, route: Route) -> bool {
        self.routes.get(route).is_some_and(|used| used.is_working)
    }

    /// Whether any host got beyond the bootstrap at an endpoint.
    pub fn has_served(&self, endpoint: Endpoint) -> bool {
        self.routes.iter().any(|((_, to), used)| to == endpoint && used.is_working)
    }

    /// Whether a host got beyond the bootstrap at a broker that can belong to a cluster.
    pub fn is_working(&self, host: IpAddr, scope: ClusterKey, cluster: &Cluster) -> bool {
        self.used_by(host).any(|(endpoint, used)| {
            used.is_working && identified(cluster, endpoint).is_none_or(|known| known == scope)
        })
    }

    /// The other brokers of the cluster of some listeners that have answered. Without cluster ids, these are the
    /// brokers that `hosts` use.
    pub fn peers(
        &self,
        listeners: &[Endpoint],
        hosts: &[IpAddr],
        cluster: &Cluster,
    ) -> Vec<(Endpoint, &Uptime)> {
        let own = listeners.iter().find_map(|at| identified(cluster, *at));
        let is_peer = |other: Endpoint| match own.zip(identified(cluster, other)) {
            Some((own, other)) => own == other,
            None => hosts.iter().any(|host| self.routes.get((*host, other)).is_some()),
        };
        let others =
            self.iter().filter(|(at, uptime)| !listeners.contains(at) && uptime.answers.last().is_some());
        others.filter(|(at, _)| is_peer(*at)).collect()
    }

    /// Whether the capture shows how an endpoint serves other hosts than `host`.
    pub fn is_seen_beyond(&self, endpoint: Endpoint, host: IpAddr) -> bool {
        let Some(uptime) = self.at(endpoint) else { return false };
        let failed = uptime.failed_connects.iter().flat_map(|failed| failed.callers.iter().copied());
        let served = self.routes.iter().filter(|((_, to), _)| *to == endpoint).map(|((from, _), _)| from);
        failed.chain(served).any(|caller| caller != host)
    }

    /// The endpoints that clients failed to connect to, and that never answered.
    pub fn unreachable(&self) -> impl Iterator<Item = (Endpoint, &FailedConnects)> {
        // A name can have an address of each IP version, and clients try both.
        let answering = self.iter().filter(|(_, uptime)| uptime.answers.last().is_some());
        let mut ports: HashMap<_, u64> = HashMap::default();
        for (at, uptime) in answering {
            *ports.entry((at.port, at.address.is_ipv4(), at.address.is_loopback())).or_default() +=
                uptime.connections.max(1);
        }
        self.iter().filter_map(move |(at, uptime)| {
            let failed = uptime.failed_connects.first().filter(|_| uptime.answers.last().is_none())?;
            let is_cut_off = || failed.callers.iter().any(|host| self.reached_by(*host).next().is_none());
            let twins = ports.get(&(at.port, !at.address.is_ipv4(), at.address.is_loopback()));
            let has_twin = twins.is_some_and(|connections| uptime.connections <= connections * TWIN_ATTEMPTS);
            ((failed.is_lasting() || is_cut_off()) && !has_twin).then_some((at, failed))
        })
    }
}

impl Uptime {
    fn recent(&mut self) -> impl Iterator<Item = &mut FailedConnects> {
        self.failed_connects.iter_mut().rev().take(RECENT)
    }

    fn answered(&mut self, time: Option<Time>) {
        self.answers.add(time);
        for failed in self.recent().filter(|failed| failed.attempts.last() <= time) {
            failed.back = failed.back.into_iter().chain(time).min();
        }
    }

    /// Adds a failed attempt to connect, and returns its episode.
    fn add_attempt(&mut self, time: Option<Time>, account: &mut Account) -> Option<&mut FailedConnects> {
        let last_answer = time.and_then(|time| self.answers.previous(time));
        let age = self.recent().position(|failed| failed.includes(time));
        if age.is_none() {
            if !account.take(EPISODE_MEMORY) {
                return None;
            }
            let handover = self.handover_before(time);
            self.failed_connects.push(FailedConnects { last_answer, handover, ..FailedConnects::default() });
        }
        let failed = self.failed_connects.iter_mut().nth_back(age.unwrap_or(0))?;
        if failed.attempts.last() <= time {
            failed.back = time.and_then(|time| self.answers.next(time + Duration::from_nanos(1)));
            // A broker that stops closes its listener before it sends its last responses.
            failed.is_partial |=
                elapsed(failed.attempts.first(), last_answer).is_some_and(|lead| lead > SECOND);
        }
        failed.attempts.add_time(time);
        Some(failed)
    }

    /// The start of a handover that a stop at `time` would complete.
    fn handover_before(&self, time: Option<Time>) -> Option<Time> {
        self.handover.filter(|start| {
            elapsed(*start, time).is_none_or(|age| (Duration::ZERO..=SHUTDOWN).contains(&age))
        })
    }

    /// Whether it gave up its roles shortly before a time, and fell silent then.
    pub fn stops_at(&self, time: Time) -> bool {
        self.resignations.overlaps(Period::new(time - BACKOFF, time))
            && !self.answers.overlaps(Period::new(time + SECOND, time + Duration::from_secs(2)))
    }

    /// Whether it stops at a time, and no outage shows that it has kept its roles until then.
    pub fn has_handed_over(&self, time: Time) -> bool {
        let around = Period::new(time - SECOND, time + SECOND);
        let is_sudden = |failed: &FailedConnects| {
            failed.handover.is_none() && failed.attempts.first().is_some_and(|first| around.contains(first))
        };
        self.stops_at(time) && !self.failed_connects.iter().any(is_sudden)
    }

    /// The first sign of an outage: the handover, or the end of the connections after the last answer.
    pub fn first_sign(&self, failed: &FailedConnects) -> Option<Time> {
        let closing = failed.last_answer.and_then(|last| self.closings.next(last - SECOND));
        // A host that vanishes closes nothing.
        let vanished = failed.last_answer.filter(|_| failed.refused < failed.attempts.count);
        [failed.handover, closing, vanished, failed.attempts.first()].into_iter().flatten().min()
    }

    /// The last time before an episode at which it closed a connection, if it has sent nothing since.
    pub fn last_closing(&self, failed: &FailedConnects) -> Option<Time> {
        let closing = self.closings.previous(failed.attempts.first()?)?;
        (closing + SECOND >= failed.last_answer?).then_some(closing)
    }

    /// The time at which it closed a connection right after its last answer before a time.
    pub fn closing_before(&self, time: Time) -> Option<Time> {
        let last_answer = self.answers.previous(time)?;
        self.closings
            .next(last_answer - SECOND)
            .filter(|closing| *closing - last_answer < BACKOFF && *closing < time)
    }

    /// Whether an attempt to connect failed between two times.
    pub fn was_down(&self, period: Period) -> bool {
        self.failed_connects
            .iter()
            .filter_map(|failed| failed.attempts.times)
            .any(|times| times.overlaps(period))
    }
}

impl FailedConnects {
    /// Joins the episodes at several listeners of a broker.
    pub fn sum<'f>(episodes: impl Iterator<Item = &'f FailedConnects>) -> FailedConnects {
        let mut sum = FailedConnects::default();
        for failed in episodes {
            sum.attempts.merge(&failed.attempts);
            sum.refused += failed.refused;
            failed.callers.iter().for_each(|host| note(&mut sum.callers, *host));
            sum.last_answer = sum.last_answer.max(failed.last_answer);
            sum.back = sum.back.into_iter().chain(failed.back).min();
            sum.handover = sum.handover.into_iter().chain(failed.handover).min();
            sum.is_partial |= failed.is_partial;
        }
        sum
    }

    /// Whether it is lasting, and more than one SYN that got lost.
    pub fn is_outage(&self) -> bool {
        let is_back_at_once = elapsed(self.attempts.first(), self.back).is_some_and(|time| time < SECOND);
        self.is_lasting() && (self.attempts.count > 1 || !is_back_at_once)
    }

    fn includes(&self, time: Option<Time>) -> bool {
        let has_passed = |end: Option<Time>| end.is_some() && end < time;
        let has_ended = has_passed(self.reconnected)
            || has_passed(self.back)
                && elapsed(self.attempts.last(), time).is_some_and(|pause| pause > BACKOFF);
        self.last_answer <= time && !has_ended
    }

    /// Whether connections failed for more than an instant. An unanswered attempt takes seconds by itself.
    fn is_lasting(&self) -> bool {
        self.refused < self.attempts.count || self.attempts.duration() >= Duration::from_millis(20)
    }

    /// Whether the host refused every attempt, which shows that it was reachable.
    pub fn is_refused(&self) -> bool {
        self.refused == self.attempts.count
    }

    pub fn is_unanswered(&self) -> bool {
        self.refused == 0
    }

    /// How the attempts to connect failed.
    pub fn failure(&self) -> &'static str {
        match self.refused {
            0 => "connection attempts went unanswered",
            _ if self.is_refused() => "connections were refused",
            _ => "connection attempts were refused or went unanswered",
        }
    }
}

/// The advertised address of a node.
pub fn address(node: &Node) -> String {
    let Node { host, port, .. } = node;
    let host = crate::analysis::names::short(host);
    if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}

/// Whether a node advertises an address that only works on its own host.
pub fn is_local(node: &Node) -> bool {
    node.host == "localhost"
        || node.host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback() || ip.is_unspecified())
}

/// The cluster of an endpoint, if it has an id. Only ids prove that two clusters are different.
pub fn identified(cluster: &Cluster, endpoint: Endpoint) -> Option<ClusterKey> {
    cluster.cluster_at(endpoint).filter(|key| cluster.cluster_id(*key).is_some())
}

//! Slow responses.

use std::collections::BTreeSet;
use std::net::IpAddr;

use super::prelude::*;
use crate::analysis::events::RoundTrip;
use crate::analysis::findings::Finding;
use crate::analysis::findings::tools::episode_log::{EpisodeLog, note};
use crate::analysis::findings::views::outages::may_be_one_broker;
use crate::analysis::findings::views::stalls::{SLOW, STALLED};
use crate::analysis::intervals::{Burst, Bursts, Periods};
use crate::analysis::waits::Wait;

pub(super) static KIND: Kind = Kind {
    id: "slow-responses",
    severity: Warning,
    title: "Slow responses",
    when: when! {
        any_of: [
            "One response is at least 2 s late. Any wait that the client asked for, as in a long poll, is \
             subtracted.",
            "At least 5 % of a broker's responses for one API are late by 250 ms or more. These delays total \
             at least 3 s.",
            "When the capture ends, a response is 5 s overdue on an open connection.",
        ],
        severity: "Warning if a client waits 3 s, including its time behind earlier requests, or the delays total \
                   5 s. Otherwise info, as are delays under 1 s around a controlled shutdown.",
    },
    why: "Later requests on the connection also wait, and clients may time out.",
    action: "Check the load on the broker and any proxy, and the network path to the client.",
    reference: "Kafka documentation, monitoring, TotalTimeMs",
    explains: &[
        (Link::Broker, &[Id::RequestTimeout, Id::ProducerWaits]),
        (Link::Route, &[Id::RetryDuplicates]),
    ],
    harm: Harm::Passing,
    role: Role::Symptom,
    codes: Codes::NONE,
    proof: Proof::fields("TimeoutMs,MaxWaitMs,Acks,request_api_key").with(&[Pair]).examples(3),
};

/// A link of 1 Gbit/s carries the largest Fetch response that clients allow by default in half of this time.
const SLOW_TRANSFER: Duration = Duration::from_secs(1);
/// A single long transfer can be a pause of its sender.
const TRANSFERS: u64 = 2;
/// A capture without any message for longer than the usual interval of heartbeats can have been interrupted.
const SILENCE: Duration = Duration::from_secs(4);
/// The causes of a late first byte, which cannot delay the packets of the network.
const AT_BROKER: &[Id] = &[Id::Throttled, Id::SmallBatches];
/// The delay of a single response that is reported.
const VERY_SLOW: Duration = Duration::from_secs(2);
/// The total delays that are reported, and that are a warning.
const NOTABLE: Duration = Duration::from_secs(3);
const SERIOUS: Duration = Duration::from_secs(5);
/// The total delay that healthy brokers have now and then.
const HICCUP: Duration = Duration::from_secs(1);
/// The number of prompt writes with acks=1 that show that a leader itself is not slow.
const PROMPT_WRITES: u64 = 3;
const LATE: Threshold = Threshold::times(1).percent(5).pause(Duration::from_secs(300));

pub(super) struct State {
    /// By broker and API key.
    late: EpisodeLog<(Endpoint, i16), Delays>,
    /// The last time that a client began to use a connection to a broker.
    connected: Rows<(ClientKey, Endpoint), Option<Time>, 0>,
    /// The times of all messages.
    activity: Periods,
    /// The time of the last message to or from each host of clients.
    last_of_host: Rows<IpAddr, Option<Time>, 0>,
    /// The number of overdue requests whose connection can have ended unseen.
    left_behind: u64,
}

#[derive(Default)]
struct Delays {
    /// The time at which the first response was due.
    start: Option<Time>,
    /// The time at which the delays became more than a hiccup.
    onset: Option<Time>,
    /// The cluster, if the requests wait for the replicas of an internal topic.
    internal: Option<ClusterKey>,
    total: Duration,
    /// The delays over time, with the waits of clients as their peaks. In nanoseconds.
    bursts: Bursts,
    longest: Duration,
    /// The longest wait of a client, including its time behind earlier requests.
    longest_wait: Duration,
    /// The prompt writes with acks=1 so far, and up to the last late response.
    prompt_so_far: u64,
    prompt_meanwhile: u64,
    /// Whether a request other than a write with acks=all was late.
    has_unreplicated: bool,
    /// The part of the total in which TCP had not acknowledged the requests.
    unacknowledged: Duration,
    transfers: Transfers,
    clients: Vec<ClientKey>,
    /// The partitions of the writes, and those of the writes with acks=all.
    written: Vec<PartitionKey>,
    replicated: Vec<PartitionKey>,
    /// The partition of the slowest request, if that is a write with acks=all.
    slowest: Option<PartitionKey>,
    /// Whether the slowest request was unanswered at the end of the capture, and whether any late one was answered.
    is_pending: bool,
    has_response: bool,
    /// Whether a leader had to verify a write with a transaction coordinator.
    is_transactional: bool,
    /// That of the connection of the slowest request.
    round_trip: RoundTrip,
}

/// The slow transfers among the delays.
#[derive(Default)]
struct Transfers {
    count: u64,
    time: Duration,
    /// The size of the complete ones, and their time.
    bytes: u64,
    time_of_bytes: Duration,
}

impl Transfers {
    fn add(&mut self, exchange: &Exchange, time: Duration) {
        self.count += 1;
        self.time += time;
        if exchange.request.is_whole && exchange.last().is_whole {
            self.bytes += u64::from(exchange.request.size) + u64::from(exchange.last().size);
            self.time_of_bytes += time;
        }
    }

    fn bytes_per_second(&self) -> Option<i64> {
        (self.time_of_bytes > Duration::ZERO).then(|| self.time_of_bytes.per_second(self.bytes as f64) as i64)
    }
}

impl State {
    /// Whether the response to a pending request, and the end of its connection, can have fallen into a
    /// blackout.
    fn may_have_ended(&self, exchange: &Exchange, due: Time) -> bool {
        let has_reconnected =
            self.connected.get((exchange.client, exchange.broker)) > Some(&exchange.request.time);
        let next = self.activity.next(due + Duration::from_nanos(1));
        // If all traffic of the client's host ends then, its route can have left the capture point.
        let has_vanished = self.last_of_host.get(exchange.from.address) <= Some(&Some(due + HICCUP));
        has_reconnected
            || has_vanished
            || next.is_none()
            || elapsed(self.activity.previous(due), next).is_some_and(|silence| silence >= SILENCE)
    }

    /// Adds the wait of a request that slow responses had kept in the queue until its connection or the capture ended.
    fn add_queued(&mut self, exchange: &Exchange, wait: Wait) {
        let key = (exchange.broker, exchange.api);
        let is_behind_them = self.late.current(key).is_some_and(|Episode { evidence, facts, .. }| {
            facts.clients.contains(&exchange.client)
                && evidence
                    .last()
                    .is_some_and(|last| wait.period.contains(last) && wait.period.end - last < SERIOUS)
        });
        if is_behind_them {
            self.late.update(key, |episodes| {
                if let Some(delays) = episodes.current_facts() {
                    delays.longest_wait = delays.longest_wait.max(wait.excess);
                    delays.bursts.add(Burst::new(wait.period, 0, wait.excess.as_nanos()));
                }
            });
        }
    }
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        let late = EpisodeLog::keeping(budget, |Episode { facts, .. }: &Episode<Delays>| {
            facts.longest >= VERY_SLOW || facts.total >= NOTABLE
        });
        State {
            late,
            connected: Rows::new(budget),
            activity: Periods::default(),
            last_of_host: Rows::new(budget),
            left_behind: 0,
        }
    }

    fn sent(&mut self, sent: &Sent) {
        // Most messages would only extend the last period by microseconds.
        if self
            .activity
            .last()
            .is_none_or(|last| elapsed(last, sent.stamp.time).is_some_and(|pause| pause >= SLOW))
        {
            self.activity.add(sent.stamp.time);
        }
        self.last_of_host.set(sent.ends[0].address, sent.stamp.time);
        if sent.is_first_of_client {
            self.connected.set((sent.client, sent.ends[1]), sent.stamp.time);
        }
    }

    fn completed(&mut self, exchange: &Exchange, turn: &Turn, cluster: &Cluster) {
        if let (None, Some(wait)) = (exchange.response, turn.wait) {
            self.add_queued(exchange, wait);
        }
        // If the capturer misses packets, it can have missed the last ones of a connection, which leaves no trace.
        let is_pending = exchange.outcome == Outcome::Pending
            && turn.delay >= Some(SERIOUS)
            && cluster.coverage().has_all_messages(View::from(exchange.broker).timing(), None, None);
        let Some((overdue, Period { end, .. })) = turn.delay.zip(turn.times) else { return };
        let waiting = overdue.max(Duration::ZERO);
        let due = end - waiting;
        if is_pending && self.may_have_ended(exchange, due) {
            self.left_behind += 1;
            return;
        }
        if exchange.response.is_none() && !is_pending {
            return;
        }
        let timing = exchange.timing().unwrap_or_default();
        let transfer = if timing.on_wire() >= SLOW_TRANSFER { timing.on_wire() } else { Duration::ZERO };
        let delay = waiting + transfer;
        let key = (exchange.broker, exchange.api);
        let (written, is_replicated) = match &exchange.details {
            Details::Produce(produce) => (&produce.partitions[..], produce.acks == Some(-1)),
            _ => (&[][..], false),
        };
        if delay < SLOW {
            if !written.is_empty() && !is_replicated && self.late.current(key).is_some() {
                self.late.update(key, |episodes| {
                    if let Some(delays) = episodes.current_facts() {
                        delays.prompt_so_far += 1;
                    }
                });
            }
            // Prompt responses to other clients or for other partitions say nothing about the slow ones.
            if let Some(Episode { facts: delays, .. }) = self.late.current(key)
                && delays.clients.contains(&exchange.client)
                && (written.is_empty() || written.iter().any(|sent| delays.written.contains(&sent.partition)))
            {
                self.late.update(key, |episodes| episodes.healthy(exchange.last().time, 1));
            }
            return;
        }
        self.late.update(key, |episodes| {
            let delays = episodes.add_wait(exchange.last(), exchange.request.time, end, &LATE);
            delays.start = delays.start.or(Some(due));
            if delays.total < HICCUP {
                delays.onset = exchange.last().time;
            }
            if exchange.writes_internal_topic() {
                delays.internal = Some(exchange.cluster);
            }
            delays.total += delay;
            delays.has_response |= exchange.response.is_some();
            let wait = turn.wait.map_or(waiting, |wait| wait.excess);
            delays.longest_wait = delays.longest_wait.max(wait);
            let period = Period::new(
                exchange.request.time.unwrap_or(due),
                exchange.last().time.map_or(end, |last| last.max(end)),
            );
            delays.bursts.add(Burst::new(period, delay.as_nanos(), wait.max(delay).as_nanos()));
            delays.prompt_meanwhile = delays.prompt_so_far;
            delays.has_unreplicated |= !is_replicated;
            delays.is_transactional |= exchange.transactional_id.is_some();
            delays.unacknowledged += timing.unacknowledged.min(waiting);
            if transfer > Duration::ZERO {
                delays.transfers.add(exchange, transfer);
            }
            note(&mut delays.clients, exchange.client);
            for sent in written {
                note(&mut delays.written, sent.partition);
                if is_replicated {
                    note(&mut delays.replicated, sent.partition);
                }
            }
            if delay > delays.longest {
                delays.longest = delay;
                delays.is_pending = is_pending;
                delays.round_trip = exchange.round_trip;
                delays.slowest =
                    if is_replicated { written.first().map(|sent| sent.partition) } else { None };
            }
        });
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    if state.left_behind > 0 {
        let requests = counted(state.left_behind, "request");
        report.not_judged(format!(
            "{requests} without a response, because the capture may have missed a disconnect"
        ));
    }
    for ((broker, api), episode) in state.late.iter() {
        report_episode(broker, api, episode, report);
    }
}

fn report_episode(broker: Endpoint, api: i16, episode: &Episode<Delays>, report: &mut Report<'_>) {
    let cluster = report.cluster;
    let Episode { evidence, facts: delays, .. } = episode;
    let name = report.catalogue.api_name(api).into_owned();
    let internal = delays.internal.map(|scope| internal_replicas(scope, report));
    let period = Period::covering(delays.start, evidence.last());
    let is_for_followers = report.replication.has_waited(broker, period, cluster);
    let is_handover = report.is_brief_handover(evidence, delays.longest);

    let finding = report.add(&KIND, broker, evidence, symptom(&name, episode));
    rate(finding, delays);
    describe(finding, name, episode);
    let is_network = explain_by_network(finding, delays, evidence.count);
    link(finding, api, delays, cluster);
    if is_network {
        finding.local();
        return;
    }
    // Only the time at the broker can be spent waiting for replicas.
    link_to_replicas(finding, api, delays, cluster);
    finding.involves(internal.into_iter().flatten()).lacks_cause(KIND.action);
    if is_handover {
        finding.excuse_by_handover();
        return;
    }
    if let Some(partition) = delays.slowest {
        describe_slowest(finding, partition, broker, cluster);
    }
    let has_replication = cluster.fetchers().any(|(key, _)| may_be_one_broker(key.leader, broker, cluster));
    let is_write = delays.slowest.is_some_and(|partition| may_have_followers(partition, cluster));
    let is_for_coordinator = delays.internal.is_some() && api != PRODUCE;
    if is_for_followers && (is_write || is_for_coordinator) && finding.severity > Info {
        explain_by_replication(finding, has_replication);
    } else if is_for_coordinator {
        finding
            .action
            .push_str(" These requests also wait for the followers of an internal topic, if it has any.");
    } else if is_write {
        finding.lacks_cause(search_for_slow_write(has_replication));
    }
}

impl Delays {
    /// Whether only writes with acks=all were late, while others were answered promptly.
    fn is_only_replicated(&self) -> bool {
        !self.has_unreplicated && self.prompt_meanwhile >= PROMPT_WRITES
    }

    /// The longest wait of a client. Its time behind earlier requests counts if that is noticeable.
    fn worst_wait(&self) -> Duration {
        if self.longest_wait >= self.longest + SLOW { self.longest_wait } else { self.longest }
    }
}

/// The first sentence about the late responses of the API with this name.
fn symptom(name: &str, episode: &Episode<Delays>) -> String {
    let delays = &episode.facts;
    let late = episode.evidence.count;
    let all = late + episode.others;
    let longest = delays.longest;
    let kind = if delays.is_only_replicated() { " with acks=all" } else { "" };
    match late {
        1 if delays.is_pending => format!("1 {name} request got no response for {longest}."),
        _ if !delays.has_response => format!("{late} {name} requests got no response for up to {longest}."),
        _ if delays.is_pending => {
            format!("{late} of {all} {name} requests{kind} waited for up to {longest}.")
        }
        1 => format!("1 {name} response was delayed by {longest}."),
        _ => format!("{late} of {all} {name} responses{kind} were delayed by up to {longest}."),
    }
}

/// Adds the figures, and the sentences that follow the symptom.
fn describe(finding: &mut Finding, name: String, episode: &Episode<Delays>) {
    let delays = &episode.facts;
    let late = episode.evidence.count;
    let wait = delays.worst_wait();
    finding
        .in_brief(if delays.is_pending {
            format!("{name} requests unanswered for up to {wait}")
        } else {
            format!("{name} responses delayed up to {wait}")
        })
        .with_figure(wait.as_nanos())
        .fact("api", name)
        .fact("longestMs", delays.longest.as_millis())
        .fact("lateResponses", late as i64)
        .fact("responses", (late + episode.others) as i64);
    if wait > delays.longest {
        finding
            .and(format!("Including the wait behind earlier requests, clients waited up to {wait}."))
            .fact("longestLatencyMs", wait.as_millis());
    }
    if delays.is_only_replicated() {
        let prompt = delays.prompt_meanwhile;
        finding
            .and(format!("Meanwhile, {prompt} writes with acks=1 were answered promptly."))
            .fact("promptWrites", prompt as i64);
    }
    if delays.is_pending {
        finding.and("The slowest request was still unanswered when the capture ended.");
    }
}

/// Sets the severity, and the times in which the delays were enough for it.
fn rate(finding: &mut Finding, delays: &Delays) {
    let is_minor = delays.total < SERIOUS && delays.worst_wait() < STALLED;
    let (total, peak) = if is_minor { (NOTABLE, VERY_SLOW) } else { (SERIOUS, STALLED) };
    let is_enough = |burst: &Burst| burst.total >= total.as_nanos() || burst.peak >= peak.as_nanos();
    finding.only_in(&delays.bursts.sufficient(is_enough)).rate(Info, is_minor);
}

/// States what links it to other findings, wherever the time was spent.
fn link(finding: &mut Finding, api: i16, delays: &Delays, cluster: &Cluster) {
    let clients = delays.clients.iter().copied();
    finding
        .involves(clients.flat_map(|client| [Key::Client(client), Key::Host(cluster.client(client).address)]))
        .disrupts()
        .may_begin_at(delays.start)
        .may_begin_at(delays.onset)
        .episode(api, delays.total.as_nanos());
    // A delay without a known cause would hide the remedy for the duplicates, and offer none of its own.
    if api != PRODUCE || delays.longest < super::retry_duplicates::PATIENCE || finding.likely_cause.is_none()
    {
        finding.does_not_explain(&[Id::RetryDuplicates]);
    }
}

fn link_to_replicas(finding: &mut Finding, api: i16, delays: &Delays, cluster: &Cluster) {
    let has_followers = delays.replicated.iter().any(|partition| may_have_followers(*partition, cluster));
    if api == PRODUCE && !delays.is_transactional && !has_followers {
        // These writes wait for no other broker.
        finding.local();
    }
    finding.involves(delays.replicated.iter().copied().map(Key::Partition));
}

fn may_have_followers(partition: PartitionKey, cluster: &Cluster) -> bool {
    cluster.replicas(partition).is_none_or(|replicas| replicas.all.len() > 1)
}

/// Where to look for the cause of a slow write with acks=all.
fn search_for_slow_write(has_replication: bool) -> &'static str {
    if has_replication {
        "Compare the leader's LocalTimeMs and RemoteTimeMs metrics to tell a slow leader from a slow \
         follower. `kdissect stats --by follower` shows the followers' fetches."
    } else {
        "Check the leader's RemoteTimeMs metric, or capture its replication traffic, to \
         tell a slow follower from a slow leader or network."
    }
}

fn describe_slowest(finding: &mut Finding, partition: PartitionKey, broker: Endpoint, cluster: &Cluster) {
    let name = cluster.partition_name(partition);
    finding
        .and(format!("The slowest request was a write to {name} with acks=all."))
        .fact("slowestPartition", name);
    // A broker without a known id can be a former leader, which is not its own follower.
    let Some((replicas, leader)) = cluster.replicas(partition).zip(cluster.node_at(broker)) else { return };
    let ids = Vec::from_iter(replicas.all.iter().copied().filter(|id| *id != leader));
    if !ids.is_empty() {
        let followers =
            listed_with_and(ids.iter().map(|id| node_name(cluster, cluster.node_of(partition, *id))));
        finding.and(format!("The partition is replicated to {followers}.")).fact("followers", ids);
    }
}

fn explain_by_replication(finding: &mut Finding, has_replication: bool) {
    let search = if has_replication {
        "Find the slow follower with `kdissect stats --by follower`"
    } else {
        "To find the slow follower, capture the leader's replication traffic"
    };
    finding
        .and("The broker answered other kinds of requests at once.")
        .because(
            "Slow or stalled replication: these requests wait for all in-sync followers. Less likely, the leader's \
             own disk is slow.",
            format!(
                "{search}. Check that follower's disk and network path. The leader's RemoteTimeMs metric is the \
                 wait for followers."
            ),
        )
        .unless_explained();
}

/// Returns whether the network has taken at least half of the time of `late` responses, and says so in that
/// case.
fn explain_by_network(finding: &mut Finding, delays: &Delays, late: u64) -> bool {
    let Delays { total, unacknowledged, ref transfers, round_trip, .. } = *delays;
    // Without the handshake, an acknowledgment can have waited for the response.
    if let Some(trip) = round_trip.broker_leg()
        && round_trip.is_exact
        && trip >= total / late as i64 / 2
    {
        finding.refutes(AT_BROKER).and(format!("The network round trip to the broker took {trip}.")).because(
            "Network latency accounts for most of the delay.",
            "Move the client closer to the broker, or send more data per request.",
        );
        return true;
    }
    if unacknowledged + transfers.time < total / 2 {
        return false;
    }
    finding.refutes(AT_BROKER);
    if unacknowledged > transfers.time {
        finding.and("Most of the delay came before TCP acknowledged the requests.").because(
            "A network problem. A host acknowledges data immediately, even if its broker is busy.",
            "Look for latency, packet loss or a saturated link between the client and the broker.",
        );
        return true;
    }
    let rate = transfers.bytes_per_second();
    finding
        .and("Most of the delay was transfer time, from a message's first byte to its last.")
        .fact("transferMs", transfers.time.as_millis())
        .known("bytesPerSecond", rate);
    if let Some(bytes) = rate {
        finding.and(format!("The throughput was {:.2} Mbit/s per connection.", bytes as f64 * 8.0 / 1e6));
    }
    if transfers.count >= TRANSFERS {
        finding.because(
            "Network throughput is the bottleneck.",
            "Check the link's bandwidth and competing traffic. On a high-latency link, check the socket \
             buffer sizes too. If the network is fine, check whether the broker reads old records from a \
             slow disk.",
        );
    } else {
        finding.lacks_cause("Look for a network problem at that time, or a sender that paused mid-message.");
    }
    true
}

/// The replicas of the coordinators' topics. Clients do not look them up, but by default there are three, which in a
/// small cluster are all brokers.
pub(super) fn internal_replicas(scope: ClusterKey, report: &Report<'_>) -> Vec<Key> {
    const REPLICATION_FACTOR: usize = 3;
    let known = report.cluster.advertised().map(|known| known.key()).chain(report.absences.keys().copied());
    let nodes = BTreeSet::from_iter(known.filter(|node| node.cluster == scope));
    if nodes.len() <= REPLICATION_FACTOR { nodes.into_iter().map(Key::Node).collect() } else { Vec::new() }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn the_severity_follows_the_waiting_time() {
        let talk = |count, latency| checked().repeat(count, 100, |talk, _| talk.produce(50000, latency, 0));
        talk(1, 11_000).assert_cause("slow-responses", Warning, "by 11.00 s");
        assert_eq!(talk(1, 2500).causes(), [("slow-responses", Info)]);
        assert_eq!(talk(20, 400).causes(), [("slow-responses", Warning)]);
        assert_eq!(talk(2, 400).found(), []);
    }

    #[test]
    fn followers_are_named_only_for_a_broker_with_a_known_id() {
        let detail = |host: u8| {
            let mut talk = checked();
            talk.replicas((1, 0), &[1, 2], &[1, 2], &[]);
            talk.broker = (host, 9092);
            // A successful write would identify the broker as the leader.
            talk.produce(50000, 11_000, crate::protocol::error_codes::REQUEST_TIMED_OUT.into());
            talk.details().into_iter().find(|(id, _)| *id == "slow-responses").unwrap().1
        };
        let [known, unknown] = [2, 9].map(detail);
        assert!(known.contains("The partition is replicated to broker 2"), "{known}");
        assert!(unknown.ends_with("a write to orders-0 with acks=all."), "{unknown}");
    }

    #[test]
    fn a_pending_request_counts_only_while_its_host_is_seen() {
        let is_slow = |other_host: u8| {
            let mut talk = checked();
            talk.client_host = 7;
            talk.exchange(50000, ("ListOffsets", 5), 1, &[], &[]);
            talk.request(50000, "ListOffsets", 5, &[]);
            talk.client_host = other_host;
            talk.client_id = "search";
            let talk = talk.repeat(20, 1000, |talk, _| talk.exchange(50001, ("ListOffsets", 5), 1, &[], &[]));
            talk.causes().contains(&("slow-responses", Warning))
        };
        assert!(is_slow(7));
        assert!(!is_slow(8));
    }

    #[test]
    fn a_join_may_wait() {
        let mut talk = checked();
        talk.exchange(50000, ("JoinGroup", 5), 6000, &[], &[]);
        assert_eq!(talk.found(), []);
    }

    #[test]
    fn prompt_responses_dilute_only_those_of_the_same_client_and_time() {
        let causes = |other: &'static str| {
            let ask =
                |talk: &mut Talk, port, latency| talk.exchange(port, ("ListOffsets", 5), latency, &[], &[]);
            let mut talk = checked();
            talk.client_id = "billing";
            let talk = talk.repeat(600, 1000, |talk, _| ask(talk, 50000, 1)).repeat(20, 100, |talk, _| {
                talk.client_id = "billing";
                ask(talk, 50000, 400);
                talk.client_id = other;
                (0..30).for_each(|_| ask(talk, 50001, 1));
            });
            talk.causes()
        };
        assert_eq!(causes("search"), [("slow-responses", Warning)]);
        assert_eq!(causes("billing"), []);
    }

    #[test]
    fn a_restart_explains_only_the_partitions_of_its_replicas() {
        let is_explained = |replicas: &[i64], acknowledgment: i64| {
            let mut talk = checked();
            let more = [
                int("Brokers.1.NodeId", 2),
                text("Brokers.1.Host", "10.0.0.3"),
                int("Brokers.1.Port", 9092),
                ints("Topics.Partitions.ReplicaNodes", replicas),
            ];
            talk.metadata(50000, "10.0.0.2", &more);
            talk.broker = (3, 9092);
            talk = talk.repeat(4, 0, |talk, number| {
                talk.refused(50001 + number);
                let id = talk.send_records(50000, &[]);
                talk.wait(acknowledgment);
                talk.acknowledge(50000, false, 512);
                talk.wait(1500 - acknowledgment);
                talk.confirm(50000, id, &[]);
            });
            talk.ping(50100);
            talk.causes() == [("broker-down", Info)]
        };
        assert_eq!([is_explained(&[1, 2], 0), is_explained(&[1], 0)], [true, false]);
        assert!(!is_explained(&[1, 2], 900), "the time passes on the network");
    }

    #[test]
    fn a_missing_last_response_counts_only_if_the_capturer_misses_nothing() {
        let found = |misses_packets: bool| {
            let mut talk = checked();
            talk.ping(50001);
            talk.ping(50000);
            talk.request(50000, "Metadata", 9, &[]);
            talk.acknowledge(50000, false, 512);
            talk.repeat(9, 1000, |talk, number| {
                if misses_packets && number == 3 {
                    talk.lose(50001, false, 100);
                }
                talk.ping(50001);
            })
            .found()
        };
        assert_eq!(found(false), [("slow-responses", 1)]);
        assert_eq!(found(true), []);
    }

    #[test]
    fn a_connection_can_have_ended_unseen_before_its_client_opens_another_or_in_a_silence() {
        let found = |next: &'static str, silence: i64| {
            let mut talk = checked();
            talk.exchange(50000, ("Heartbeat", 0), 1, &[], &[]);
            talk.send_records(50000, &[]);
            talk.acknowledge(50000, false, 512);
            talk.client_id = next;
            talk.wait(silence);
            talk.repeat(9, 1000, |talk, _| talk.ping(50001)).found()
        };
        assert_eq!([found("order-service", 1000), found("search", 9000)].concat(), []);
        assert_eq!(found("search", 1000), [("slow-responses", 1)]);
    }

    #[test]
    fn a_transfer_is_the_networks_unless_the_receiver_does_not_read() {
        let talk = |count: u16, [sending, waiting, receiving]: [i64; 3], fills_window: bool| {
            let mut talk = checked();
            talk.request_transfer = sending;
            talk.response_transfer = receiving;
            talk.fills_window = fills_window;
            talk.repeat(count, 100, |talk, _| talk.exchange(50000, ("ListOffsets", 5), waiting, &[], &[]))
        };
        for times in [[0, 100, 2900], [2900, 100, 0]] {
            talk(3, times, false).assert_cause(
                "slow-responses",
                Warning,
                "Most of the delay was transfer time",
            );
            assert!(talk(3, times, false).action("slow-responses").starts_with("Check the link's bandwidth"));
            assert!(talk(1, times, false).action("slow-responses").starts_with("The capture does not show"));
            assert_eq!(talk(3, times, true).found(), []);
        }
        assert!(
            talk(9, [0, 1800, 1100], false).action("slow-responses").starts_with("The capture does not show")
        );
        assert_eq!(talk(20, [0, 100, 600], false).found(), []);
    }

    #[test]
    fn a_request_that_tcp_acknowledges_late_has_not_waited_for_the_broker() {
        let action = |acknowledgment: Option<i64>| {
            let mut talk = checked();
            talk.produce(50000, 1, 0);
            let talk = talk.repeat(20, 100, |talk, _| {
                let id = talk.request(50000, "ListOffsets", 5, &[]);
                talk.wait(acknowledgment.unwrap_or(0));
                if acknowledgment.is_some() {
                    talk.acknowledge(50000, false, 512);
                }
                talk.wait(600 - acknowledgment.unwrap_or(0));
                talk.response(50000, "ListOffsets", 5, &[], id);
            });
            talk.action("slow-responses")
        };
        assert!(action(Some(590)).starts_with("Look for latency, packet loss or a saturated link"));
        // Some captures have only the segments with data.
        for acknowledgment in [Some(40), Some(200), None] {
            assert!(action(acknowledgment).starts_with("The capture does not show the cause"));
        }
    }

    #[test]
    fn the_network_is_blamed_only_for_a_long_round_trip() {
        let action = |round_trip| {
            let mut talk = checked();
            talk.connect_over(50000, round_trip);
            talk.repeat(20, 100, |talk, _| talk.exchange(50000, ("ListOffsets", 5), 400, &[], &[]))
                .action("slow-responses")
        };
        assert!(action(380).starts_with("Move the client closer"));
        assert!(action(5).starts_with("The capture does not show the cause"));
    }

    #[test]
    fn a_cause_replaces_the_search_for_one() {
        let asked = |throttle| {
            let ask = |talk: &mut Talk, _| {
                talk.exchange(50000, ("ListOffsets", 5), 400, &[], &[int("ThrottleTimeMs", throttle)])
            };
            checked().repeat(20, 100, ask)
        };
        assert_eq!(asked(100).action("slow-responses"), "Fix the cause first: see throttled.");
        assert!(asked(0).action("slow-responses").starts_with("The capture does not show the cause"));
        // A quota that explains all of the delay leaves no slow response.
        assert_eq!(asked(400).found(), [("throttled", 20)]);
    }

    #[test]
    fn queued_writes_have_their_whole_latency_and_the_contrast_with_acks_1() {
        let detail = |queued: u16, latency: i64| {
            let mut talk = checked();
            let ids = Vec::from_iter((0..queued).map(|_| talk.send_records(50000, &[int("Acks", -1)])));
            for id in ids {
                talk = talk.repeat(4, 500 - latency, |talk, _| {
                    let id = talk.send_records(50001, &[int("Acks", 1)]);
                    talk.wait(latency);
                    talk.confirm(50001, id, &[]);
                });
                talk.confirm(50000, id, &[]);
            }
            talk.details().into_iter().find(|(id, _)| *id == "slow-responses").unwrap().1
        };
        let both = detail(3, 1);
        assert!(both.contains("clients waited up to 6.0") && both.contains("8 writes with acks=1"), "{both}");
        assert!(!detail(1, 1).contains("clients waited") && !detail(3, 400).contains("acks=1"));
    }

    #[test]
    fn a_request_that_is_still_queued_at_the_end_has_waited_longest() {
        let mut talk = checked();
        let ids = Vec::from_iter((0..9).map(|_| talk.send_records(50000, &[])));
        for id in &ids[..4] {
            talk.wait(900);
            talk.confirm(50000, *id, &[]);
        }
        talk.wait(800);
        talk.ping(50001);
        let found = talk.findings().remove(0);
        assert!(found.severity == Warning && found.detail.contains("clients waited up to 4.4"), "{found:?}");
        assert!(found.brief.unwrap().contains("up to 4.4"));
    }

    #[test]
    fn slow_writes_beside_prompt_requests_point_to_replication() {
        // Each write waits 400 ms, and another request is sent halfway.
        let is_blamed = |count: u16, acks: i64, replicas: &[i64], meanwhile: fn(&mut Talk)| {
            let mut talk = checked();
            talk.replicas((1, 0), replicas, replicas, &[]);
            let talk = talk.repeat(count, 100, |talk, _| {
                let id = talk.send_records(50001, &[int("Acks", acks)]);
                talk.wait(200);
                meanwhile(talk);
                talk.wait(200);
                talk.confirm(50001, id, &[]);
                talk.ping(50002);
            });
            let details = talk.details();
            assert!(details.iter().any(|(id, _)| *id == "slow-responses"));
            details.iter().any(|(_, detail)| detail.contains("stalled replication"))
        };
        let heartbeat = |talk: &mut Talk| talk.heartbeat(0);
        assert!(is_blamed(20, -1, &[1, 2], heartbeat) && is_blamed(20, -1, &[1, 2], |talk| talk.ping(50002)));
        assert!(!is_blamed(20, -1, &[1, 2], |_| {}), "the whole broker can have paused");
        assert!(!is_blamed(20, 1, &[1, 2], heartbeat) && !is_blamed(20, -1, &[1], heartbeat));
        let mixed = |talk: &mut Talk| {
            talk.heartbeat(0);
            talk.exchange(50003, ("ListOffsets", 5), 300, &[], &[]);
            talk.heartbeat(0);
        };
        assert!(!is_blamed(20, -1, &[1, 2], mixed), "requests without replication are slow too");
        assert!(!is_blamed(9, -1, &[1, 2], heartbeat), "the delays are only info");
    }

    #[test]
    fn a_request_without_a_response_is_not_called_a_delayed_response() {
        let words = |is_answered: bool| {
            let mut talk = checked();
            talk.exchange(50000, ("ListOffsets", 5), 1, &[], &[]);
            let id = talk.request(50000, "ListOffsets", 5, &[]);
            talk.client_id = "search";
            let mut talk = talk.repeat(9, 1000, |talk, _| talk.ping(50001));
            if is_answered {
                talk.response(50000, "ListOffsets", 5, &[], id);
            }
            let found = talk.findings().remove(0);
            format!("{} {}", found.detail, found.brief.unwrap())
        };
        assert!(words(true).contains("response was delayed") && !words(true).contains("unanswered"));
        assert!(words(false).contains("got no response") && !words(false).contains("delayed"));
    }
}

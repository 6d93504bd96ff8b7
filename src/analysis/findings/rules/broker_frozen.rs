//! Broker stops answering.

use std::net::IpAddr;

use super::prelude::*;
use super::slow_responses::writes_internal_topic;
use crate::analysis::events::Flow;
use crate::analysis::findings::Finding;
use crate::analysis::findings::tools::episode_log::note;
use crate::analysis::findings::views::availability::Uptime;
use crate::analysis::findings::views::availability::identified;
use crate::support::sort::IndexSort;

pub(super) static KIND: Kind = Kind {
    id: "broker-frozen",
    severity: Warning,
    title: "Broker stops responding",
    when: when! {
        any_of: [
            "A normally fast broker is silent on all connections for 2 s while a request waits. Requests \
             that may be waiting for another broker, such as acks=all writes, do not count.",
            "A broker is silent for 1 s, and the resulting delays total at least 3 s.",
            "A broker is silent for 2 s and leaves at least two overdue requests unanswered.",
        ],
        severity: "Warning. Info for an isolated silence under 3 s. Error if the broker is silent for 10 s \
                   and never responds again.",
    },
    why: "A stalled broker blocks its own clients. It also delays acks=all writes to the partitions that \
          it replicates.",
    action: "Check the broker and any proxy for a GC pause, swapping or a stalled disk at that time.",
    reference: "Kafka documentation, broker.session.timeout.ms (KRaft) or zookeeper.session.timeout.ms",
    explains: &[
        (Link::Topic, &[Id::RecordsLate]),
        (
            Link::Broker,
            &[
                Id::ReconnectLoop,
                Id::PacketLoss,
                Id::ZeroWindow,
                Id::NoResponse,
                Id::SlowResponses,
                Id::RequestTimeout,
                Id::WrongBroker,
                Id::ErrorBurst,
                Id::LateHeartbeats,
                Id::SlowConnect,
            ],
        ),
        (
            Link::Replica,
            &[
                Id::SlowResponses,
                Id::SlowFollower,
                Id::RequestTimeout,
                Id::WrongBroker,
                Id::ErrorBurst,
                Id::ReplicaBehind,
                Id::RetryDuplicates,
                Id::RetryReordered,
            ],
        ),
        (Link::Partition, &[Id::SlowResponses, Id::SlowFollower, Id::RequestTimeout, Id::RetryDuplicates]),
        (Link::Client, &[Id::MetadataStorm]),
    ],
    harm: Harm::Passing,
    codes: Codes::NONE,
    proof: Proof::fields("TimeoutMs,MaxWaitMs,Acks,request_api_key").with("pair").examples(3),
};

/// The silences that are reported, that are a warning, and that are an error if they do not end.
const SILENT: Duration = Duration::from_secs(2);
const LONG: Duration = Duration::from_secs(3);
const ENDLESS: Duration = Duration::from_secs(10);
/// A shorter silence that is reported, and the total delay that it takes for that. Without it, the late responses would
/// be reported without their cause.
const BRIEF: Duration = SECOND;
const COSTLY: Duration = Duration::from_secs(3);
/// The time within which a second pause shows that they recur.
const RECURRING: Duration = Duration::from_secs(60);
/// The number of silences without a prompt response between them that make a broker slow rather than frozen.
const ALWAYS: usize = 3;
/// The time within which two silences end in the same moment.
const TOGETHER: Duration = Duration::from_millis(100);
/// The default of `replica.lag.time.max.ms`, after which no leader waits for a follower.
const REPLICA_LAG: Duration = Duration::from_secs(30);
/// The retransmissions on a connection that are more than one lost packet.
const RETRANSMISSIONS: u64 = 2;

pub(super) struct State {
    /// The brokers that have answered promptly.
    fast: Rows<Endpoint, (), 0>,
    /// By broker, client and API key: the first late request since the last prompt response.
    runs: Rows<(Endpoint, ClientKey, i16), u64, 0>,
    /// By their broker and their end.
    silences: Rows<(Endpoint, Time), Silence, 256>,
    /// The slow acks=all writes, by their partition and the second in which they ended.
    waiting: Rows<(PartitionKey, i64), Write, 0>,
    /// The first and the last retransmission of a client, by broker and connection.
    retransmissions: Rows<(Endpoint, u64), Period, 0>,
}

struct Write {
    partition: PartitionKey,
    times: Period,
    host: IpAddr,
}

#[derive(Clone)]
struct Silence {
    broker: Endpoint,
    start: Time,
    end: Time,
    /// The requests that waited.
    evidence: Evidence,
    /// The sum of their delays in it.
    cost: Duration,
    clients: Vec<ClientKey>,
    /// Whether TCP has acknowledged a request only after most of its delay.
    is_unacknowledged: bool,
    /// Whether only heartbeats waited.
    has_only_heartbeats: bool,
    /// The run of late responses that it belongs to. `None` if no late one came.
    run: Option<u64>,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State {
            fast: Rows::new(budget),
            runs: Rows::new(budget),
            silences: Rows::new(budget),
            waiting: Rows::new(budget),
            retransmissions: Rows::new(budget),
        }
    }

    fn closed(&mut self, closed: &Closed<'_>, _: &Cluster) {
        let Flow { retransmissions, .. } = closed.flows[0];
        if let Some(times) = retransmissions.times
            && retransmissions.count >= RETRANSMISSIONS
        {
            self.retransmissions.set((closed.connection.broker, closed.connection.number), times);
        }
    }

    fn completed(&mut self, exchange: &Exchange, turn: &Turn, _: &Cluster) {
        let (Some(delay), Some(times)) = (turn.delay, turn.times) else { return };
        let broker = exchange.broker;
        let operation = (broker, exchange.client, exchange.api);
        if delay < BRIEF {
            if exchange.api != API_VERSIONS {
                self.fast.at(broker);
            }
            self.runs.remove(operation);
            return;
        }
        if let Details::Produce(produce) = &exchange.details
            && produce.acks != Some(1)
        {
            for sent in &produce.partitions {
                let write = Write { partition: sent.partition, times, host: exchange.from.address };
                self.waiting.set((sent.partition, times.end.as_secs()), write);
            }
            return;
        }
        if has_other_reason_to_wait(exchange, turn) {
            return;
        }
        let Some(Period { start, end }) = turn.silence.filter(|silence| silence.duration() >= BRIEF) else {
            return;
        };
        let new = || Silence {
            broker,
            start,
            end,
            evidence: Evidence::default(),
            cost: Duration::ZERO,
            clients: Vec::new(),
            is_unacknowledged: false,
            has_only_heartbeats: true,
            run: None,
        };
        let Some(silence) = self.silences.at_or((broker, end), new) else { return };
        silence.start = silence.start.min(start);
        silence.cost += end - start;
        silence.evidence.add(exchange.request);
        silence.evidence.extend_to(Some(end));
        note(&mut silence.clients, exchange.client);
        silence.has_only_heartbeats &= exchange.api == HEARTBEAT;
        silence.is_unacknowledged |=
            exchange.timing().is_some_and(|timing| timing.unacknowledged >= delay / 2);
        if exchange.response.is_some() {
            silence.run = silence.run.or(self.runs.at_or(operation, || exchange.request.number).copied());
        }
    }
}

/// Whether a late response says nothing about the broker itself.
fn has_other_reason_to_wait(exchange: &Exchange, turn: &Turn) -> bool {
    // Heartbeats wait for followers only while another broker pauses, which is checked at the end.
    if writes_internal_topic(exchange) && exchange.api != HEARTBEAT {
        return true;
    }
    // The network can have dropped an idle connection.
    exchange.response.is_none() && turn.idle.is_some_and(|idle| idle >= super::idle_connection_dropped::IDLE)
}

impl State {
    /// The silences of each broker in order. Those that overlap are joined.
    fn joined_silences(&self) -> Vec<Silence> {
        let mut all: Vec<Silence> = self.silences.iter().map(|(_, silence)| silence.clone()).collect();
        all.index_sort_by_key(|silence| (silence.broker, silence.start));
        all.dedup_by(|next, known| {
            // A client that gives up waiting needs a moment for its next request.
            let reach = if known.run.is_some() { Duration::ZERO } else { SECOND };
            let is_same = known.broker == next.broker && next.start - known.end < reach;
            if is_same {
                known.end = known.end.max(next.end);
                known.evidence.merge(&next.evidence);
                known.cost += next.cost;
                known.clients.append(&mut next.clients);
                known.is_unacknowledged |= next.is_unacknowledged;
                known.has_only_heartbeats &= next.has_only_heartbeats;
                known.run = known.run.or(next.run);
            }
            is_same
        });
        all
    }

    /// The silences in which a broker was frozen, by broker and in order.
    fn find_freezes(&self, cluster: &Cluster) -> Vec<Silence> {
        let mut all = self.joined_silences();
        let mut run_lengths = foldhash::HashMap::<_, usize>::default();
        // Brief silences around a long one do not make it usual.
        let run_of = |silence: &Silence| (silence.run, silence.end - silence.start >= SILENT);
        all.iter().for_each(|silence| *run_lengths.entry(run_of(silence)).or_default() += 1);
        all.retain(|silence| silence.end - silence.start >= silence.minimum());
        all.retain(|silence| {
            self.is_pause_of_fast_broker(silence, run_lengths[&run_of(silence)])
                || silence.leaves_several_unanswered()
        });
        remove_waits_for_followers(&mut all, cluster);
        all
    }

    /// Whether a late response ended a silence, and the broker is prompt at other times.
    fn is_pause_of_fast_broker(&self, silence: &Silence, run_length: usize) -> bool {
        silence.run.is_some() && run_length < ALWAYS && self.fast.get(silence.broker).is_some()
    }

    /// Whether a client began or ceased to retransmit to the broker during a silence.
    fn is_retransmitted_in(&self, silence: &Silence) -> bool {
        let during = Period::new(silence.start, silence.end);
        self.retransmissions.iter().any(|((broker, _), times)| {
            broker == silence.broker && (during.contains(times.start) || during.contains(times.end))
        })
    }
}

impl Silence {
    /// The length from which on it is reported.
    fn minimum(&self) -> Duration {
        if self.cost >= COSTLY && self.run.is_some() { BRIEF } else { SILENT }
    }

    /// Whether several requests waited, and none was answered. One response can just get lost.
    fn leaves_several_unanswered(&self) -> bool {
        self.run.is_none() && self.evidence.count > 1
    }
}

/// In Kafka 4, a coordinator answers a heartbeat only after its earlier writes are replicated. So if a follower pauses,
/// heartbeats wait until it leaves the ISR.
fn remove_waits_for_followers(silences: &mut Vec<Silence>, cluster: &Cluster) {
    let mut pauses: Vec<Silence> = silences.iter().filter(|one| !one.has_only_heartbeats).cloned().collect();
    pauses.index_sort_by_key(|pause| pause.start);
    let waits_for_follower = |silence: &Silence| {
        let first = pauses.partition_point(|pause| silence.end - pause.start > REPLICA_LAG);
        // The first request to the follower can be a little later than the heartbeat.
        let mut begun = pauses[first..].iter().take_while(|pause| pause.start - silence.start < SECOND);
        begun.any(|pause| {
            let clusters = identified(cluster, pause.broker).zip(identified(cluster, silence.broker));
            pause.end - silence.end > TOGETHER && clusters.is_none_or(|(other, own)| other == own)
        })
    };
    silences.retain(|silence| !(silence.has_only_heartbeats && waits_for_follower(silence)));
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let pauses = state.find_freezes(report.cluster);
    let mut writes: Vec<&Write> = state.waiting.iter().map(|(_, write)| write).collect();
    writes.index_sort_by_key(|write| write.times.end);
    let mut by_end: Vec<&Silence> = pauses.iter().collect();
    by_end.index_sort_by_key(|pause| pause.end);
    for near in pauses.chunk_by(|a, b| a.broker == b.broker && b.start - a.end < RECURRING) {
        for pause in near {
            let context = Context {
                recurs: near.len() > 1,
                is_shared: is_shared(pause, &by_end, report.cluster),
                is_retransmitted: state.is_retransmitted_in(pause),
                writes: &writes,
            };
            describe(pause, &context, report);
        }
    }
}

/// What else happened around a pause.
struct Context<'s> {
    /// Whether the broker has another one soon before or after.
    recurs: bool,
    is_shared: bool,
    is_retransmitted: bool,
    /// All slow writes, in the order of their ends.
    writes: &'s [&'s Write],
}

/// Whether the pause of another broker ends together with this one. Two processes hardly wake up in the same
/// moment.
fn is_shared(pause: &Silence, by_end: &[&Silence], cluster: &Cluster) -> bool {
    let is_other_broker =
        |other: Endpoint| match cluster.node_key_at(other).zip(cluster.node_key_at(pause.broker)) {
            Some((other, own)) => other != own,
            None => other.address != pause.broker.address,
        };
    let first = by_end.partition_point(|other| pause.end - other.end > TOGETHER);
    let mut near = by_end[first..].iter().take_while(|other| other.end - pause.end <= TOGETHER);
    near.any(|other| is_other_broker(other.broker))
}

fn describe(pause: &Silence, context: &Context<'_>, report: &mut Report<'_>) {
    let Report { cluster, availability, .. } = *report;
    let Silence { broker, start, end, .. } = *pause;
    let responses = View::from(broker).responses().timing();
    let length = cluster.coverage().longest_observed(responses, start, end);
    if length < pause.minimum() {
        return;
    }
    let node = cluster.node_key_at(broker);
    let uptime = availability.at(broker);
    let back = uptime.and_then(|uptime| uptime.answers.next(end));
    let until = match uptime.zip(back) {
        Some((uptime, back)) => Some(end_of_freeze(uptime, back)),
        None => report.end(),
    };
    let name = node.map_or_else(|| "The broker".to_owned(), |node| format!("Broker {} ({broker})", node.id));
    let detail = format!("{name} did not respond to any request for at least {length}.");
    let finding = report
        .add(&KIND, broker, &pause.evidence, detail)
        .in_brief(format!("No response for at least {length}"))
        .with_figure(length.as_nanos())
        .involves(node.map(Key::Node))
        .involves(pause.clients.iter().copied().map(Key::Client))
        .may_begin_at(uptime.and_then(|uptime| uptime.answers.previous(start)))
        .may_begin_at(start + pause.minimum())
        .lasts_until(until)
        .disrupts()
        .episode(back.is_some(), length.as_nanos())
        .known("nodeId", node.map(|node| node.id))
        .fact("silenceMs", length.as_millis())
        .rate(Info, length < LONG && !context.recurs);
    // A quota holds up only its own client.
    if pause.clients.iter().any(|client| Some(client) != pause.clients.first()) {
        finding.refutes(&[Id::Throttled]);
    }
    let hosts: Vec<_> = pause.clients.iter().map(|client| cluster.client(*client).address).collect();
    let middle = Period::new(start + SECOND / 2, end - SECOND / 2);
    if availability.peers(broker, &hosts, cluster).iter().any(|peer| peer.answers.overlaps(middle)) {
        finding.and("Other brokers kept responding.");
    }
    explain(finding, pause, context);
    add_waiting_writes(finding, pause, context.writes, &hosts, cluster);
    if back.is_none() && cluster.coverage().has_all_messages(responses, end, None) {
        finding
            .and("The broker did not respond again before the capture ended.")
            .rate(Error, length >= ENDLESS);
    }
}

/// The time until which a pause has effects, if the broker answers again at `back`.
fn end_of_freeze(uptime: &Uptime, back: Time) -> Time {
    match uptime.resignations.period_before(back + SECOND) {
        // A broker that wakes up finds that others have taken over, and refuses what was sent to it meanwhile.
        Some(refusals) if refusals.end > back => refusals.end,
        _ => back,
    }
}

/// Adds the signs that the broker is not the one that pauses.
fn explain(finding: &mut Finding, pause: &Silence, context: &Context<'_>) {
    const CAUSE: &str = "A network or host problem. A paused broker's host would still send TCP ACKs.";
    const NETWORK: &str = "Check the network and the broker's host at that time.";
    if context.is_retransmitted {
        finding.and("TCP retransmitted requests during the silence.").because(CAUSE, NETWORK);
    } else if pause.is_unacknowledged {
        finding.and("TCP ACKs for the requests were delayed too.").because(CAUSE, NETWORK);
    } else if context.is_shared {
        finding.and("Another broker was silent until the same moment.").lacks_cause(
            "Check what the brokers share: a host, storage, a proxy or the network to the client.",
        );
    }
}

/// Adds the acks=all writes that needed the broker as a replica. `hosts` are those of the clients that waited for it.
fn add_waiting_writes(
    finding: &mut Finding,
    pause: &Silence,
    writes: &[&Write],
    hosts: &[IpAddr],
    cluster: &Cluster,
) {
    let node = cluster.node_key_at(pause.broker);
    let mut topics = Vec::new();
    let later = &writes[writes.partition_point(|write| write.times.end < pause.start)..];
    for write in later.iter().take_while(|write| write.times.end - pause.end < SECOND) {
        let has_replica = node.and_then(|node| cluster.has_replica(node, write.partition));
        // Without Metadata, a write of the same host that waits just then is taken to need this broker.
        if write.times.start < pause.end && has_replica.unwrap_or(hosts.contains(&write.host)) {
            finding.involves([Key::Partition(write.partition)]);
            topics.push(cluster.topic_name(write.partition.topic));
        }
    }
    topics.sort_unstable();
    topics.dedup();
    if !topics.is_empty() {
        finding.and(format!(
            "Writes to {} with acks=all were delayed at the same time.",
            listed_as("topic", topics)
        ));
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn silence_is_no_long_poll() {
        let talk = |max_wait: i64| {
            let mut talk = checked().repeat(3, 100, |talk, _| talk.produce(50000, 1, 0));
            let fetch = talk.request(50000, "Fetch", 11, &[int("MaxWaitMs", max_wait)]);
            let metadata = talk.request(50000, "Metadata", 9, &[]);
            talk.wait(6000);
            talk.response(50000, "Fetch", 11, &[], fetch);
            talk.response(50000, "Metadata", 9, &[], metadata);
            talk
        };
        talk(500).assert_cause("broker-frozen", Warning, "for at least 5.50 s");
        assert_eq!(talk(6000).found(), []);
    }

    #[test]
    fn a_broker_that_turns_slow_is_not_frozen() {
        let causes = |slow: u16| {
            let ask = |talk: &mut Talk, latency| talk.exchange(50000, ("ListOffsets", 5), latency, &[], &[]);
            let healthy = checked().repeat(50, 1000, |talk, _| ask(talk, 1));
            healthy.repeat(slow, 100, |talk, _| ask(talk, 4000)).causes()
        };
        assert_eq!(causes(1), [("broker-frozen", Warning)]);
        assert_eq!(causes(5), [("slow-responses", Warning)]);
    }

    #[test]
    fn a_late_acknowledgment_points_to_the_network() {
        let action = |acknowledgment: i64| {
            let mut talk = checked().repeat(3, 100, |talk, _| talk.produce(50000, 1, 0));
            let id = talk.request(50000, "Metadata", 9, &[]);
            talk.wait(acknowledgment);
            talk.acknowledge(50000, false, 512);
            talk.wait(4000 - acknowledgment);
            talk.response(50000, "Metadata", 9, &[], id);
            talk.action("broker-frozen")
        };
        assert!(action(3900).starts_with("Check the network"));
        assert!(action(40).starts_with("Check the broker and any proxy"));
    }

    #[test]
    fn two_brokers_do_not_pause_together_by_themselves() {
        let action = |second_latency: i64| {
            let mut talk = checked();
            let ids = [2, 3].map(|host| {
                talk.broker = (host, 9092);
                talk.produce(50000 + u16::from(host), 1, 0);
                talk.request(50000 + u16::from(host), "Metadata", 9, &[])
            });
            talk.wait(second_latency);
            talk.response(50003, "Metadata", 9, &[], ids[1]);
            talk.wait(4000 - second_latency);
            talk.response(50002, "Metadata", 9, &[], ids[0]);
            talk.action("broker-frozen")
        };
        assert!(action(3990).starts_with("The capture does not show the cause"));
        assert!(action(1).starts_with("Check the broker and any proxy"));
    }

    #[test]
    fn a_heartbeat_can_wait_for_a_frozen_follower() {
        // The request to the coordinator waits from 50 s to 54 s, and the other broker pauses between two seconds.
        let is_frozen = |api: &'static str, [from, to]: [i64; 2]| {
            let mut talk = checked();
            let ask = |talk: &mut Talk, host: u8, api| {
                talk.broker = (host, 9092);
                talk.produce(50000 + u16::from(host), 1, 0);
                talk.request(50000 + u16::from(host), api, 3, &[])
            };
            let (mut own, mut other) = (0, 0);
            for second in 0..60 {
                if second == from {
                    other = ask(&mut talk, 2, "Metadata");
                } else if second == to {
                    talk.response(50002, "Metadata", 3, &[], other);
                }
                if second == 50 {
                    own = ask(&mut talk, 3, api);
                } else if second == 54 {
                    talk.response(50003, api, 3, &[], own);
                }
                talk.wait(1000);
            }
            let is_about_coordinator = |subject: String| subject.contains("10.0.0.3");
            talk.findings().iter().any(|found| {
                found.kind.id == "broker-frozen" && is_about_coordinator(found.subject.to_string())
            })
        };
        assert!(!is_frozen("Heartbeat", [49, 58]));
        assert!(is_frozen("Metadata", [49, 58]));
        // The other pause ends too early, begins too late, or is so old that the follower has left the ISR.
        for other in [[49, 52], [53, 58], [5, 58]] {
            assert!(is_frozen("Heartbeat", other), "{other:?}");
        }
    }

    #[test]
    fn a_quota_does_not_explain_the_wait_of_other_clients() {
        let is_explained = |other: &'static str| {
            let mut talk = checked();
            talk.exchange(50000, ("Metadata", 9), 1, &[], &[int("ThrottleTimeMs", 4000)]);
            let own = talk.request(50000, "Metadata", 9, &[]);
            talk.client_id = other;
            let second = talk.request(50001, "Metadata", 9, &[]);
            talk.wait(4000);
            talk.response(50000, "Metadata", 9, &[], own);
            talk.response(50001, "Metadata", 9, &[], second);
            talk.findings().iter().find(|found| found.kind.id == "broker-frozen").unwrap().cause.is_some()
        };
        assert!(is_explained("order-service") && !is_explained("search"));
    }

    #[test]
    fn retransmissions_point_to_the_network() {
        let action = |retransmissions| {
            let mut talk = checked().repeat(3, 100, |talk, _| talk.produce(50000, 1, 0));
            let id = talk.request(50000, "Metadata", 9, &[]);
            let mut talk = talk.repeat(4, 1000, |talk, round| {
                if (1..=retransmissions).contains(&round) {
                    talk.send_again(50000, true, 20);
                }
            });
            talk.response(50000, "Metadata", 9, &[], id);
            talk.action("broker-frozen")
        };
        assert!(action(3).starts_with("Check the network"));
        assert!(action(0).starts_with("Check the broker and any proxy"));
    }

    #[test]
    fn a_brief_pause_counts_if_it_holds_up_several_requests() {
        let causes = |waiting: u16| {
            let mut talk = checked().repeat(3, 100, |talk, _| talk.produce(50000, 1, 0));
            let ports = 50000..50000 + waiting;
            let ids: Vec<_> = ports.clone().map(|port| talk.request(port, "ListOffsets", 5, &[])).collect();
            talk.wait(1400);
            ports.zip(ids).for_each(|(port, id)| talk.response(port, "ListOffsets", 5, &[], id));
            talk.causes()
        };
        assert_eq!(causes(3), [("broker-frozen", Info)]);
        assert_eq!(causes(2), []);
    }
}

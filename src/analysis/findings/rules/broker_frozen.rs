//! Broker stops answering.

use std::net::IpAddr;

use super::prelude::*;
use crate::analysis::findings::Finding;
use crate::analysis::findings::report::outage::{Leadership, Silent};
use crate::analysis::findings::views::availability::Uptime;
use crate::analysis::findings::views::outages::silences::{BRIEF, Silence, TOGETHER};
use crate::analysis::findings::views::outages::{Outage, Symptom, may_be_one_broker};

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
            "Without decryption: a broker sends no data for 4 s. On at least two connections that it used to \
             answer promptly, clients send further data or get no TCP ACKs.",
        ],
        severity: "Warning. Info for an isolated silence under 3 s. Error if the broker is silent for 10 s \
                   and never responds again.",
    },
    why: "A stalled broker blocks its own clients. It also delays acks=all writes to the partitions that \
          it replicates.",
    action: "Check the broker and any proxy for a GC pause, swapping or a stalled disk at that time.",
    reference: "Kafka documentation, broker.session.timeout.ms (KRaft) or zookeeper.session.timeout.ms",
    explains: &[
        (Link::Broker, &[Id::ReconnectLoop, Id::PacketLoss, Id::NoResponse, Id::SlowConnect]),
        (Link::Partition, &[Id::SlowFollower]),
    ],
    harm: Harm::Passing,
    role: Role::Outage,
    codes: Codes::NONE,
    proof: Proof::fields("TimeoutMs,MaxWaitMs,Acks,request_api_key").with(&[Pair]).examples(3),
};

/// The silence that is a warning.
const LONG: Duration = Duration::from_secs(3);
/// The time within which a second pause shows that they recur.
const RECURRING: Duration = Duration::from_secs(60);

/// The slow acks=all writes, by their partition and the second in which they ended.
pub(super) struct State(Rows<(PartitionKey, i64), Write, 0>);

struct Write {
    partition: PartitionKey,
    times: Period,
    host: IpAddr,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(Rows::new(budget))
    }

    fn completed(&mut self, exchange: &Exchange, turn: &Turn, _: &Cluster) {
        if let Some((delay, times)) = turn.delay.zip(turn.times)
            && delay >= BRIEF
            && let Details::Produce(produce) = &exchange.details
            && produce.acks != Some(1)
        {
            for sent in &produce.partitions {
                let write = Write { partition: sent.partition, times, host: exchange.from.address };
                self.0.set((sent.partition, times.end.as_secs()), write);
            }
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let mut pauses = Vec::new();
    for outage in report.outages {
        let Some(silence) = &outage.silence else { continue };
        if silence.is_proven() {
            pauses.push((outage, silence));
        } else if outage.symptom() == Symptom::Silence
            && silence.undecrypted.all > 1
            && silence.period.duration() >= silence.minimum()
        {
            let reason = if silence.undecrypted.may_be_for_follower {
                "a wait for another broker that was silent then looks"
            } else {
                "long polls, a rebalance or acks=0 look"
            };
            let listener = outage.listeners[0];
            report
                .not_judged(format!("a silence of {listener}, because {reason} the same without decryption"));
        }
    }
    pauses.sort_by_key(|(outage, pause)| (outage.listeners[0], pause.period.start));
    let mut writes: Vec<&Write> = state.0.iter().map(|(_, write)| write).collect();
    writes.sort_by_key(|write| write.times.end);
    let mut by_end: Vec<&Silence> = pauses.iter().map(|(_, pause)| *pause).collect();
    by_end.sort_by_key(|pause| pause.period.end);
    let series = pauses.chunk_by(|(one, earlier), (other, later)| {
        one.listeners[0] == other.listeners[0] && later.period.start - earlier.period.end < RECURRING
    });
    for near in series {
        for (outage, pause) in near.iter().filter(|(outage, _)| outage.symptom() == Symptom::Silence) {
            let context = Context {
                recurs: near.len() > 1,
                is_shared: is_shared(pause, &by_end, report.cluster),
                writes: &writes,
            };
            describe(outage, pause, &context, report);
        }
    }
}

/// What else happened around a pause.
struct Context<'s> {
    /// Whether the broker has another one soon before or after.
    recurs: bool,
    is_shared: bool,
    /// All slow writes, in the order of their ends.
    writes: &'s [&'s Write],
}

/// Whether the pause of another broker ends together with this one. Two processes hardly wake up in the same
/// moment.
fn is_shared(pause: &Silence, by_end: &[&Silence], cluster: &Cluster) -> bool {
    let end = pause.period.end;
    let first = by_end.partition_point(|other| end - other.period.end > TOGETHER);
    let mut near = by_end[first..].iter().take_while(|other| other.period.end - end <= TOGETHER);
    near.any(|other| !may_be_one_broker(other.listener, pause.listener, cluster))
}

fn describe(outage: &Outage, pause: &Silence, context: &Context<'_>, report: &mut Report<'_>) {
    let Report { cluster, availability, .. } = *report;
    let Some(silent @ Silent { length, back, .. }) = Silent::of(outage, report) else { return };
    let Period { start, end } = pause.period;
    let broker = outage.listeners[0];
    let uptimes = || outage.listeners.iter().filter_map(|listener| availability.at(*listener));
    let until = match back {
        Some(back) => uptimes().map(|uptime| end_of_freeze(uptime, back)).max(),
        None => report.end(),
    };
    let mut evidence = pause.requests.clone();
    evidence.count += pause.undecrypted.all;
    evidence.extend_to(Some(start));
    evidence.extend_to(Some(end));
    evidence.lasted(start, end);
    let name =
        outage.node.map_or_else(|| "The broker".to_owned(), |node| format!("Broker {} ({broker})", node.id));
    let finding = report
        .add(&KIND, broker, &evidence, silent.sentence(&name))
        .affects(&outage.listeners)
        .outage_of(outage.keys(), Reach::Cluster)
        .in_brief(format!("No response for at least {length}"))
        .with_figure(length.as_nanos())
        .involves(outage.node.map(Key::Node))
        .involves(pause.clients.iter().copied().map(Key::Client))
        .may_begin_at(uptimes().filter_map(|uptime| uptime.answers.previous(start)).max())
        .may_begin_at(start + pause.minimum())
        .lasts_until(until)
        .episode(back.is_some(), length.as_nanos())
        .known("nodeId", outage.node.map(|node| node.id))
        .rate(Info, length < LONG && !context.recurs);
    // A quota holds up only its own client.
    if pause.clients.len() > 1 {
        finding.refutes(&[Id::Throttled]);
    }
    if pause.undecrypted.all > 0 {
        let connections = counted(pause.undecrypted.all, "undecrypted connection");
        finding.and(format!("Clients sent data on {connections} and got none back."));
    }
    silent.add_context(finding);
    explain(finding, outage, pause, context, cluster);
    add_waiting_writes(finding, pause, outage.node, context.writes, cluster);
    silent.add_outcome(finding);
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
fn explain(
    finding: &mut Finding,
    outage: &Outage,
    pause: &Silence,
    context: &Context<'_>,
    cluster: &Cluster,
) {
    if pause.is_retransmitted {
        finding.and("TCP retransmitted requests during the silence.");
    } else if pause.is_acknowledged_late {
        finding.and("TCP ACKs for the requests were delayed too.");
    }
    // A broker that wakes up still names itself as a leader.
    let asleep = Period::new(pause.period.start, pause.period.end - TOGETHER);
    let leadership = Leadership::during(Some(asleep), outage.node, cluster);
    if leadership.outlasts_session() {
        leadership.state(finding);
    }
    if outage.has_lost_packets() && leadership.outlasts_session() {
        leadership.explain(finding);
    } else if let Some(node) = outage.node
        && outage.is_missing
        && outage.has_lost_packets()
    {
        finding.blame_missing(node);
    } else if outage.has_lost_packets() {
        finding.because(
            "A network or host problem. A paused broker's host would still send TCP ACKs.",
            "Check the network and the broker's host at that time.",
        );
    } else if context.is_shared {
        finding.and("Another broker was silent until the same moment.").lacks_cause(
            "Check what the brokers share: a host, storage, a proxy or the network to the client.",
        );
    } else if pause.requests.count == 0 {
        finding.lacks_cause(&format!(
            "{} The requests can also have waited for a follower or a quota.",
            KIND.action
        ));
    } else if leadership.outlasts_session() {
        finding.action += " If the broker itself was paused, check why the controller did not fence it.";
    }
}

/// Adds the acks=all writes that needed the broker as a replica.
fn add_waiting_writes(
    finding: &mut Finding,
    pause: &Silence,
    node: Option<NodeKey>,
    writes: &[&Write],
    cluster: &Cluster,
) {
    let Period { start, end } = pause.period;
    let mut topics = Vec::new();
    let later = &writes[writes.partition_point(|write| write.times.end < start)..];
    for write in later.iter().take_while(|write| write.times.end - end < SECOND) {
        let has_replica = node.and_then(|node| cluster.has_replica(node, write.partition));
        // Without Metadata, a write of the same host that waits just then is taken to need this broker.
        if write.times.start < end && has_replica.unwrap_or(pause.hosts.contains(&write.host)) {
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

    #[test]
    fn a_broker_that_froze_before_the_capture_only_acknowledges() {
        let is_frozen = |is_acknowledged: bool, missed_bytes: u32| {
            let mut talk = checked();
            (50000..50003).for_each(|port| talk.join_midway(port));
            let talk = talk.repeat(12, 1000, |talk, _| {
                for port in 50000..50003 {
                    talk.request(port, "Metadata", 4, &[]);
                    talk.skip(port, false, missed_bytes);
                    if is_acknowledged {
                        talk.acknowledge(port, false, 512);
                    }
                }
            });
            talk.found().iter().any(|(id, _)| *id == "broker-frozen")
        };
        assert_eq!([is_frozen(true, 0), is_frozen(true, 40), is_frozen(false, 0)], [true, false, false]);
    }
}

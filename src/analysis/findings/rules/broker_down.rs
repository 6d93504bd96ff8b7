//! Broker down.

use super::prelude::*;
use super::replica_behind::disks::FailedDisks;
use crate::analysis::findings::Finding;
use crate::analysis::findings::report::outage::{BLOCKED_TITLE, FENCED, Leadership, Silent};
use crate::analysis::findings::views::availability::{FailedConnects, Uptime};
use crate::analysis::findings::views::outages::Outage;

pub(super) static KIND: Kind = Kind {
    id: "broker-down",
    severity: Error,
    title: "Broker is down or not accepting connections",
    when: when! {
        any_of: [
            "Connections to a broker are refused or go unanswered. The broker either responds at another \
             time in the capture, or disappears from the metadata.",
        ],
        severity: "Error if clients have no leader for at least 3 s and still cannot connect when the \
                   capture ends. Info if clients recover within 3 s, or if TLS hides how they fared after an \
                   orderly close. Otherwise a warning. Times count from the start of the broker's silence.",
    },
    why: "Clients that cannot connect lose access to the broker's partitions until leadership moves. After \
          a crash, that takes the broker's session timeout.",
    action: "Unless this was a planned restart, check the broker log and host. Stop brokers with SIGTERM to \
             allow a controlled shutdown.",
    reference: "Kafka documentation, graceful shutdown",
    explains: &[
        (
            Link::Broker,
            &[
                Id::ReconnectLoop,
                Id::NoResponse,
                Id::BlackHole,
                Id::BrokerFrozen,
                Id::PacketLoss,
                Id::SlowConnect,
                Id::BrokerUnreachable,
            ],
        ),
        // Clients ask for Metadata after each failed attempt, even if the broker was gone long before.
        (Link::Host, &[Id::MetadataStorm]),
    ],
    harm: Harm::Own,
    role: Role::Outage,
    codes: Codes::NONE,
    proof: Proof::EXCHANGE,
};

static BLOCKED: Kind = Kind { title: BLOCKED_TITLE, ..KIND };

/// The time without a leader that is more than a short disturbance.
const OUTAGE: Duration = Duration::from_secs(3);
/// The default of `broker.session.timeout.ms`. Metadata can be too rare to show when a broker was fenced.
const SESSION: Duration = Duration::from_secs(9);

pub(super) fn report(report: &mut Report<'_>) {
    for outage in report.outages {
        let failed = FailedConnects::sum(outage.connects.iter().map(|(_, failed)| failed));
        if let Some(down) = find_broker(report, outage, &failed) {
            describe(&down, report);
        }
    }
}

/// An outage of an endpoint that is known to be a broker.
#[derive(Clone, Copy)]
struct Down<'r> {
    endpoint: Endpoint,
    node: Option<NodeKey>,
    uptime: &'r Uptime,
    outage: &'r Outage,
    /// The attempts at all listeners.
    failed: &'r FailedConnects,
    /// From the first failed attempt to the last.
    attempts: Period,
    /// From the first sign to the last.
    period: Period,
    /// Whether it has disappeared from the metadata.
    has_left: bool,
}

/// What an outage meant to the clients.
struct Impact {
    leadership: Leadership,
    silent: Option<Silent>,
    /// Whether it began with undecrypted connections that the broker did not close in order.
    is_abrupt: bool,
    /// Whether it handed over its partitions and left the cluster.
    is_controlled: bool,
    /// Whether the cluster has other brokers, whose traffic with clients is not in the capture.
    has_unseen_peers: bool,
    /// Whether no broker answered for long.
    is_total: bool,
}

/// `None` unless the endpoint has been a working broker. One that never answers has other rules.
fn find_broker<'r>(report: &Report<'r>, outage: &'r Outage, failed: &'r FailedConnects) -> Option<Down<'r>> {
    let Report { availability, cluster, .. } = *report;
    let &(endpoint, _) = outage.connects.iter().find(|(_, failed)| failed.is_outage())?;
    let uptime = availability.at(endpoint)?;
    let attempts = failed.attempts.times?;
    let period = outage.period()?;
    let node = outage
        .node
        .or_else(|| Some(super::advertised_unreachable::advertised_at(report, endpoint, failed)?.key()))
        .or_else(|| fenced_node_at(endpoint, attempts, cluster));
    let has_left = node.is_some_and(|node| cluster.has_left(node));
    let is_broker = uptime.is_kafka_port || cluster.is_broker(endpoint);
    let has_worked = node.is_some_and(|node| was_dropped(node, failed, cluster))
        || is_broker && outage.has_worked(availability);
    has_worked.then_some(Down { endpoint, node, uptime, outage, failed, attempts, period, has_left })
}

/// The only node at the address of an endpoint, if it led partitions during failed attempts and then left the cluster.
/// Clients are not told the port for replication, so a capture that begins after a crash has only that address.
fn fenced_node_at(endpoint: Endpoint, attempts: Period, cluster: &Cluster) -> Option<NodeKey> {
    let mut nodes = cluster
        .advertised()
        .filter(|known| known.node.endpoint().is_some_and(|at| at.address == endpoint.address));
    let node = nodes.next()?.key();
    let is_replication_port = cluster.fetchers().any(|(key, _)| key.leader.port == endpoint.port);
    let is_fenced = cluster.has_left(node) && cluster.last_led(node, attempts.end) >= Some(attempts.start);
    (is_replication_port && is_fenced && nodes.all(|other| other.key() == node)).then_some(node)
}

/// Whether the cluster has dropped a broker, for good or until after an outage. Its address is not at fault then.
pub(super) fn was_dropped(node: NodeKey, failed: &FailedConnects, cluster: &Cluster) -> bool {
    cluster.has_left(node)
        || failed.attempts.last().is_some_and(|last| cluster.has_returned_since(node, last))
}

fn describe(down: &Down<'_>, report: &mut Report<'_>) {
    let Down { endpoint, node, uptime, outage, failed, .. } = *down;
    let cluster = report.cluster;
    let impact = Impact::of(down, report);
    let disks = FailedDisks::find(report);
    let has_offline_partitions = takes_partitions_offline(down, report);
    let length = down.attempts.duration();
    let tried = listed_with_and(outage.connects.iter().map(|(listener, _)| listener));
    let name = node.map_or_else(|| tried.clone(), |node| format!("broker {} ({tried})", node.id));
    let time = if length > Duration::ZERO { format!(" over {length}") } else { String::new() };
    let detail = format!("{} to connect to {name} failed{time}.", counted(failed.attempts.count, "attempt"));
    let mut evidence = failed.attempts.clone();
    evidence.times = Some(down.period);
    evidence.extend_to(failed.back);
    evidence.lasted(evidence.first(), evidence.last());
    if let Some(silence) = &outage.silence {
        evidence.messages.clone_from(&silence.requests.messages);
    }
    let until = failed.back.or(report.end());
    let fronts = report.relays.fronts_of(endpoint, failed, report.availability);
    let were_callers_served = failed.is_partial && were_callers_served(down, report);
    let finding = report
        .add(&KIND, endpoint, &evidence, detail)
        .and(format!("The {}.", failed.failure()))
        .affects(&outage.listeners)
        .involves(outage.hosts().into_iter().map(Key::Host))
        .episode((failed.is_partial, failed.back.is_some()), length.as_nanos())
        .known("nodeId", node.map(|node| node.id))
        .fact("durationMs", length.as_millis());
    let may_be_blocked = failed.is_unanswered() && failed.callers.len() == 1 && !impact.leadership.was_fenced;
    if failed.is_partial || may_be_blocked {
        finding.name_callers(failed);
    }
    if failed.is_partial {
        finding
            .and(if were_callers_served {
                "Established connections still worked."
            } else {
                "The broker kept responding on other connections."
            })
            .rate(Warning, true)
            .outage_of(outage.keys(), Reach::Broker)
            .advise(if were_callers_served || !failed.is_unanswered() {
                "Check the broker's max.connections and open file limit, and firewalls along the path."
            } else {
                "Look for a firewall rule that drops these clients, on the broker's host and along the path. Also \
                 check the broker's max.connections and open file limit."
            });
        return;
    }
    let was_in_service = failed.last_answer.is_some()
        || outage.waiting().is_some()
        || impact.leadership.kept > Duration::ZERO
        || node.is_some_and(|node| cluster.last_listed(node, down.period.end).is_some());
    let reach = if was_in_service { Reach::Cluster } else { Reach::Broker };
    finding.outage_of(outage.keys().chain(node.map(Key::Node)), reach).refutes(&[Id::SlowFollower]);
    finding.involves(node.map(Key::Node)).may_begin_at(uptime.first_sign(failed)).lasts_until(until);
    finding.may_begin_at(outage.drops.iter().filter_map(|dropped| dropped.began).min());

    if let Some(silent) = impact.silent {
        silent.add_context(finding.and(silent.sentence("The broker")));
    }
    for sender in [Side::Client, Side::Broker] {
        let connections = outage.dropped_from(sender).map(|dropped| dropped.connections.count).sum();
        if connections > 0 {
            finding.and(super::black_hole::sentence(sender, connections));
        }
    }
    explain_impact(finding, down, &impact);
    if let Some(node) = node {
        disks.explain_exit(finding, node);
    }
    rate_by_outcome(finding, down, &impact, has_offline_partitions, until, cluster);
    super::broker_unreachable::link_relay(finding, endpoint, &fronts, cluster);
}

/// Whether the hosts that failed to connect got the responses that the broker sent meanwhile.
fn were_callers_served(down: &Down<'_>, report: &Report<'_>) -> bool {
    let Down { endpoint, attempts, failed, .. } = *down;
    failed.callers.iter().all(|host| {
        let contact = report.drops.next_contact((*host, endpoint), attempts.start + SECOND);
        contact.is_some_and(|time| time <= attempts.end)
            || !report.availability.is_seen_beyond(endpoint, *host)
    })
}

impl Impact {
    fn of(down: &Down<'_>, report: &Report<'_>) -> Impact {
        let Report { availability, cluster, .. } = *report;
        let Down { node, outage, failed, attempts, period, .. } = *down;
        let Period { start, end } = period;
        let leadership = Leadership::during(Some(period), node, cluster);
        // A broker that shuts down leaves the cluster at once. An election or a reassignment can precede a crash
        // too.
        let last_listed = node.and_then(|node| cluster.last_listed(node, end));
        let is_controlled = failed.handover.is_some()
            && leadership.kept < SECOND
            && last_listed.is_none_or(|last| last - start < OUTAGE);
        let peers = availability.peers(&outage.listeners, &failed.callers, cluster);
        let has_unseen_peers = lacks_peers(down, !peers.is_empty(), report);
        // Followers keep calling a broker only while it is their leader.
        let is_missed = !is_controlled
            && cluster.fetchers().any(|(key, _)| {
                outage.listeners.contains(&key.leader)
                    && failed.callers.contains(&cluster.client(key.client).address)
            });
        // Attempts to connect show even where messages do not, as with TLS.
        let blackouts = cluster.coverage().blackouts().iter();
        let unseen: Duration =
            blackouts.map(|gap| gap.intersection(period).duration().max(Duration::ZERO)).sum();
        let is_total = period.duration() - unseen >= OUTAGE
            && (!has_unseen_peers || is_missed)
            && !peers.iter().any(|(_, peer)| peer.answers.overlaps(Period::new(start + SECOND, end)));
        let is_abrupt = !is_controlled
            && attempts.duration() >= OUTAGE
            && availability.has_closed_abruptly(&outage.listeners, attempts.start);
        Impact {
            leadership,
            silent: Silent::of(outage, report),
            is_abrupt,
            is_controlled,
            has_unseen_peers,
            is_total,
        }
    }
}

/// Whether one of its partitions lost its leader during the outage, and clients waited long for another.
fn takes_partitions_offline(down: &Down<'_>, report: &Report<'_>) -> bool {
    let Some(node) = down.node else { return false };
    let cluster = report.cluster;
    let is_own = |partition: &PartitionKey| {
        cluster.node_of(*partition, node.id) == node
            && cluster.replicas(*partition).is_some_and(|replicas| replicas.all.contains(&node.id))
    };
    let start = down.period.start;
    let aftermath = Period::new(start, down.failed.back.unwrap_or(start + FENCED));
    report.failures.iter().any(|failure| {
        failure.code == LEADER_NOT_AVAILABLE
            && failure.is_lasting()
            && failure.evidence.first().is_some_and(|first| aftermath.contains(first))
            && failure.partitions.iter().any(is_own)
    })
}

/// Whether the cluster has other brokers, and the capture does not show how clients fared with them.
fn lacks_peers(down: &Down<'_>, has_answering_peers: bool, report: &Report<'_>) -> bool {
    let Report { availability, cluster, .. } = *report;
    let host = down.endpoint.address;
    // A capture at a broker has the others only through its own connections, which end when it stops.
    let called = Vec::from_iter(availability.reached_by(host).filter(|peer| peer.address != host));
    if !called.is_empty() && !down.failed.callers.contains(&host) {
        return !called.iter().any(|peer| availability.is_seen_beyond(*peer, host));
    }
    let Some(node) = down.node else { return false };
    let mut others =
        cluster.advertised().filter(|other| other.cluster == node.cluster && other.key() != node);
    !has_answering_peers
        && others.any(|other| other.node.endpoint().and_then(|at| availability.at(at)).is_none())
}

fn explain_impact(finding: &mut Finding, down: &Down<'_>, impact: &Impact) {
    let Impact { leadership, is_controlled, has_unseen_peers, is_total, is_abrupt, .. } = *impact;
    let outage = down.outage;
    if leadership.kept >= OUTAGE || leadership.outlasts_session() {
        leadership.state(finding);
    }
    if is_abrupt {
        finding.and("The broker side closed TLS connections without a close_notify alert.");
    }
    let has_stalled = impact.silent.is_some() && !outage.has_lost_packets();
    let is_host_up = down.failed.is_refused() && !outage.has_lost_packets();
    // Clients can stay attached to a frozen broker long after its failover.
    if !has_stalled && !is_total {
        let fenced = leadership.was_fenced.then(|| down.period.start + leadership.kept.max(SESSION));
        finding.fails_over_at(fenced.into_iter().chain(down.failed.back).min());
    }
    if leadership.outlasts_session() && !is_total {
        finding.kind = &BLOCKED;
        leadership.explain(finding);
    } else if has_stalled {
        finding.lacks_cause(
            "Check the broker log and host for why the broker stalled before connections failed.",
        );
    } else if leadership.kept >= OUTAGE && is_host_up {
        finding.infer("The broker process crashed or was killed. Its host is still reachable.");
    } else if is_abrupt && is_host_up {
        finding.infer(
            "The broker process crashed or was killed, unless TLS ends at a proxy that never sends this alert.",
        );
    } else if leadership.kept >= OUTAGE && leadership.was_fenced {
        finding.infer("The broker crashed, was killed or lost its network.");
    } else if leadership.kept >= OUTAGE {
        finding.because(
            "Either the broker or its host is down, or a firewall or a route keeps clients from reaching it.",
            "If the broker is running, check firewalls and routes to this address. Otherwise, check the broker \
             log and host.",
        );
    } else if let Some(node) = down.node
        && outage.is_missing
        && !is_controlled
    {
        finding.blame_missing(node);
    } else if outage.has_lost_packets() {
        finding.because(
            "The broker's host was down or unreachable.",
            "Check that the host is up, and check firewalls and routes to this address.",
        );
    } else if has_unseen_peers && !is_controlled {
        finding.and("The capture does not show whether clients reached the other brokers.");
    } else if is_total {
        finding.and("No other broker responded during the outage.");
    } else if is_controlled {
        finding.and("The broker had handed over leadership before the outage.").because(
            "A controlled shutdown.",
            "Unless this was a planned restart, check the broker log for what stopped it.",
        );
    }
}

/// `until` is the time of its return, or else the end of the capture.
fn rate_by_outcome(
    finding: &mut Finding,
    down: &Down<'_>,
    impact: &Impact,
    has_offline_partitions: bool,
    until: Option<Time>,
    cluster: &Cluster,
) {
    let Down { endpoint, outage, failed, period, has_left, .. } = *down;
    let end = period.end;
    let has_kept_waiting = impact.silent.is_some_and(|silent| silent.length >= OUTAGE)
        || outage.dropped_from(Side::Client).next().is_some();
    let has_lacked_leader = impact.leadership.kept >= OUTAGE || impact.is_total || has_offline_partitions;
    let is_short = !has_kept_waiting && !has_lacked_leader && !impact.is_abrupt;
    let untried = until.unwrap_or(end) - end;
    // Its return, or the Metadata that drops it, can be in what the capture lacks.
    let fails_to_the_end = !is_short && untried < period.duration();
    let is_open =
        !fails_to_the_end && !cluster.coverage().has_all_messages(View::from(endpoint).timing(), end, None);
    // Clients stop connecting to a broker that leads nothing, and then would not notice its return.
    let is_given_up = untried >= period.duration().max(OUTAGE);
    let listed_again =
        down.node.and_then(|node| cluster.returned_at(node)).filter(|time| !has_left && *time > end);
    match (failed.back, listed_again) {
        (Some(back), _) => state_return(finding, down, back),
        (None, Some(time)) => finding
            .and(format!("The broker came back: Metadata listed it again after {}.", time - period.start)),
        _ if has_left => finding.and("The broker left the cluster and no longer leads any partitions."),
        _ if is_open => finding.and("The capture does not show whether the broker came back."),
        _ if is_given_up => finding
            .and(format!("No client tried to reconnect in the last {untried} of the capture."))
            .fact("untriedMs", untried.as_millis()),
        _ => finding.and("The broker did not respond again before the capture ended."),
    };
    let is_planned = is_short && impact.is_controlled;
    let is_settled =
        failed.back.or(listed_again).is_some() || has_left || is_open || is_given_up || is_planned;
    // Without the metadata, other brokers can have taken over.
    let is_lasting = has_lacked_leader || has_kept_waiting;
    // The capture has only the end of this failover, which makes it look short.
    let was_under_way = impact.leadership.kept > Duration::ZERO
        && !is_planned
        && has_left
        && failed.last_answer.is_none()
        && failed.back.is_none()
        && cluster.times().is_some_and(|capture| period.start - capture.start < SECOND);
    finding.rate(Warning, is_settled || !is_lasting).rate(Info, is_settled && is_short && !was_under_way);
    if is_planned {
        finding.planned();
    } else {
        finding.disrupts();
    }
    if !is_short {
        finding.may_begin_at(failed.last_answer);
    }
}

fn state_return<'f>(finding: &'f mut Finding, down: &Down<'_>, back: Time) -> &'f mut Finding {
    let start = down.period.start;
    let length = back - start;
    finding.fact("backAfterMs", length.as_millis());
    // A broker also closes idle connections, so the close does not prove that the outage began then.
    match down.uptime.last_closing(down.failed) {
        Some(closing) if start - closing >= OUTAGE && start == down.attempts.start => finding
            .and(format!("The broker responded again after {length}, counted from the first failed attempt."))
            .and(format!(
                "The broker had been silent for {} by then, since it last closed a connection.",
                back - closing
            ))
            .fact("sinceCloseMs", (back - closing).as_millis()),
        _ => finding.and(format!("The broker responded again after {length}.")),
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    /// Broker 1 refuses connections for 8 s, while another one names `leader`.
    fn stopped(leader: i64) -> Talk {
        let mut talk = checked();
        talk.produce(50000, 1, 0);
        talk.metadata(50000, "10.0.0.2", &[]);
        talk.repeat(9, 1000, |talk, number| {
            talk.refused(50001 + number);
            talk.broker = (3, 9092);
            let node = [int("Brokers.NodeId", leader), int("Topics.Partitions.LeaderId", leader)];
            talk.metadata(50100, &format!("10.0.0.{}", leader + 1), &node);
            talk.broker = (2, 9092);
        })
    }

    #[test]
    fn a_broker_that_is_fenced_later_has_not_been_running() {
        let detail = |later: &[i64]| {
            let mut talk = checked();
            talk.produce(50000, 1, 0);
            talk.metadata(50000, "10.0.0.2", &[]);
            let leaders = [&[1; 21], later].concat();
            let talk = talk.repeat(leaders.len() as u16, 1000, |talk, number| {
                let leader = leaders[usize::from(number)];
                talk.refused(50001 + number);
                talk.broker = (3, 9092);
                let node = [int("Brokers.NodeId", leader), int("Topics.Partitions.LeaderId", leader)];
                talk.metadata(50100, &format!("10.0.0.{}", leader + 1), &node);
                talk.broker = (2, 9092);
            });
            talk.findings().remove(0).detail
        };
        assert!(detail(&[]).contains("running but unreachable"));
        assert!(detail(&[2, 2, 1]).contains("The broker process crashed"));
    }

    #[test]
    fn a_crash_differs_from_a_restart() {
        stopped(1).assert_cause("broker-down", Error, "did not respond again");
        stopped(1).repeat(1, 0, |talk, _| talk.ping(50200)).assert_cause(
            "broker-down",
            Warning,
            "still listed as a leader",
        );
        stopped(2).repeat(1, 0, |talk, _| talk.ping(50200)).assert_cause(
            "broker-down",
            Info,
            "responded again",
        );
    }

    #[test]
    fn a_broker_that_nobody_asks_can_be_back() {
        let after = |seconds: u16| {
            stopped(1).repeat(seconds, 1000, |talk, _| {
                talk.broker = (3, 9092);
                talk.ping(50100);
            })
        };
        after(2).assert_cause("broker-down", Error, "did not respond again");
        after(12).assert_cause("broker-down", Warning, "No client tried to reconnect in the last");
    }

    #[test]
    fn a_broker_that_stays_leader_for_long_is_alive() {
        let action = |seconds| {
            let mut talk = checked();
            talk.produce(50000, 1, 0);
            talk.replicas((1, 0), &[1, 2], &[1, 2], &[]);
            let talk = talk.repeat(seconds, 1000, |talk, number| {
                talk.broker = (2, 9092);
                talk.refused(50001 + number);
                talk.broker = (3, 9092);
                talk.metadata(50100, "10.0.0.2", &[]);
            });
            talk.findings().remove(0).action
        };
        assert_eq!([9, 25].map(|seconds| action(seconds).contains("firewalls")), [false, true]);
    }

    #[test]
    fn each_outage_has_its_own_outcome() {
        let mut talk = checked();
        for (port, seconds) in [(50000, 20), (50100, 2), (50200, 2), (50300, 6)] {
            talk.ping(port);
            talk.wait(2000);
            talk = talk.repeat(seconds, 1000, |talk, number| talk.refused(port + 1 + number));
        }
        assert_eq!(talk.causes(), [Error, Warning, Info].map(|severity| ("broker-down", severity)));
    }

    #[test]
    fn only_its_own_cluster_can_drop_a_broker() {
        let causes = |other: &str| {
            let mut talk = checked();
            talk.metadata(50000, "10.0.0.2", &[text("ClusterId", "live")]);
            let talk = talk.repeat(9, 1000, |talk, number| {
                (talk.broker, talk.client_host) = ((2, 9092), 1);
                talk.refused(50001 + number);
                (talk.broker, talk.client_host) = ((3, 9092), 9);
                let leader = int("Topics.Partitions.LeaderId", 2);
                talk.metadata(
                    50100,
                    "10.0.0.3",
                    &[text("ClusterId", other), int("Brokers.NodeId", 2), leader],
                );
            });
            talk.causes()
        };
        assert_eq!(causes("live"), [("broker-down", Info)]);
        assert_eq!(causes("test"), [("broker-down", Error)]);
    }

    #[test]
    fn a_broker_that_stays_listed_was_not_shut_down() {
        let detail = |is_listed: bool| {
            let mut talk = checked();
            talk.replicas((1, 0), &[1, 2], &[1, 2], &[]);
            talk.produce(50000, 1, 6);
            let talk = talk.repeat(6, 1000, |talk, number| {
                talk.broker = (2, 9092);
                talk.refused(50001 + number);
                talk.broker = (3, 9092);
                let mut nodes = vec![int("Brokers.NodeId", 2), int("Topics.Partitions.LeaderId", 2)];
                if is_listed {
                    nodes.extend([int("Brokers.1.NodeId", 1), text("Brokers.1.Host", "10.0.0.2")]);
                }
                talk.metadata(50100, "10.0.0.3", &nodes);
            });
            talk.details().into_iter().find(|(id, _)| *id == "broker-down").unwrap().1
        };
        assert_eq!(
            [false, true].map(|is_listed| detail(is_listed).contains("controlled shutdown")),
            [true, false]
        );
    }

    #[test]
    fn a_shutdown_begins_with_its_handover() {
        let is_cause = |leads_again: bool| {
            let talk = checked().repeat(6, 300, |talk, _| talk.produce(50000, 1, 6));
            let mut talk = talk.repeat(3, 1000, |talk, _| {
                if leads_again {
                    talk.produce(50000, 1, 0)
                }
            });
            talk = talk.repeat(2, 500, |talk, number| talk.refused(50001 + number));
            talk.produce(50100, 1, 0);
            talk.findings().iter().find(|found| found.kind.id == "wrong-broker").unwrap().cause.is_some()
        };
        assert_eq!([false, true].map(is_cause), [true, false]);
    }

    #[test]
    fn a_capture_at_one_broker_does_not_show_that_all_were_down() {
        let severity = |callers_of_peer: &[u8]| {
            let mut talk = checked();
            talk.replicas((2, 0), &[2, 1], &[2, 1], &[]);
            talk.broker = (3, 9092);
            for host in callers_of_peer {
                talk.client_host = *host;
                talk.metadata(50100 + u16::from(*host), "10.0.0.2", &[]);
            }
            talk.broker = (2, 9092);
            talk.client_host = 1;
            talk.wait(2000);
            talk = talk.repeat(6, 1000, |talk, number| talk.refused(50001 + number));
            talk.ping(50200);
            talk.findings().iter().find(|found| found.kind.id == "broker-down").unwrap().severity
        };
        assert_eq!([severity(&[]), severity(&[2]), severity(&[2, 1])], [Info, Info, Warning]);
    }

    #[test]
    fn a_broker_that_still_leads_has_not_handed_over() {
        let is_controlled = |leader: i64| {
            let mut talk = checked();
            talk.produce(50000, 1, 6);
            let talk = talk.repeat(3, 1200, |talk, number| {
                talk.broker = (2, 9092);
                talk.refused(50001 + number);
                talk.broker = (3, 9092);
                talk.replicas((leader, 1), &[1, 2], &[1, 2], &[]);
            });
            talk.details().iter().any(|(_, detail)| detail.contains("A controlled shutdown"))
        };
        assert!(is_controlled(2) && !is_controlled(1));
    }

    #[test]
    fn retries_with_an_old_epoch_are_no_handover() {
        let is_controlled = |still_leads: bool| {
            let talk = checked().repeat(8, 300, |talk, _| {
                if still_leads {
                    talk.produce(50000, 1, 0);
                }
                talk.produce(50000, 1, 74);
            });
            let talk = talk.repeat(3, 1200, |talk, number| {
                talk.broker = (2, 9092);
                talk.refused(50001 + number);
                talk.broker = (3, 9092);
                talk.replicas((2, 1), &[1, 2], &[1, 2], &[]);
            });
            talk.details().iter().any(|(_, detail)| detail.contains("A controlled shutdown"))
        };
        assert_eq!([false, true].map(is_controlled), [true, false]);
    }

    #[test]
    fn an_outage_is_the_cause_of_its_own_offline_partitions() {
        let causes = |replica: i64| {
            let mut talk = checked();
            talk.produce(50000, 1, 0);
            talk.metadata(
                50000,
                "10.0.0.2",
                &[text("ClusterId", "one"), ints("Topics.Partitions.ReplicaNodes", &[replica])],
            );
            let talk = talk.repeat(6, 1000, |talk, number| {
                talk.broker = (2, 9092);
                talk.refused(50001 + number);
                talk.broker = (3, 9092);
                let more = [
                    text("ClusterId", "one"),
                    int("Brokers.NodeId", 2),
                    int("Topics.Partitions.ErrorCode", 5),
                    int("Topics.Partitions.LeaderId", -1),
                    ints("Topics.Partitions.ReplicaNodes", &[replica]),
                ];
                talk.metadata(50100, "10.0.0.3", &more);
            });
            talk.causes()
        };
        assert_eq!(causes(1), [("broker-down", Error)]);
        assert_eq!(causes(3), [("no-leader", Error), ("broker-down", Info)]);
    }

    #[test]
    fn a_broker_that_sends_records_to_a_follower_still_leads() {
        let is_cause = |replica: i64| {
            let talk = checked().repeat(6, 300, |talk, _| talk.produce(50000, 1, 6));
            let mut talk = talk.repeat(3, 1000, |talk, _| {
                let response = [("Responses.Partitions.Records", records(1, 1, |_| {}))];
                talk.exchange(50200, ("Fetch", 11), 1, &[int("ReplicaId", replica)], &response);
            });
            talk = talk.repeat(2, 500, |talk, number| talk.refused(50001 + number));
            talk.produce(50100, 1, 0);
            talk.findings().iter().find(|found| found.kind.id == "wrong-broker").unwrap().cause.is_some()
        };
        assert_eq!([-1, 3].map(is_cause), [true, false]);
    }

    /// Attempts go unanswered for 8 s, while another broker names this one as the leader.
    fn blocked() -> Talk {
        let mut talk = checked();
        talk.produce(50000, 1, 0);
        talk.repeat(8, 1000, |talk, number| {
            talk.syn(50001 + number);
            talk.broker = (3, 9092);
            talk.metadata(50100, "10.0.0.2", &[]);
            talk.broker = (2, 9092);
        })
    }

    #[test]
    fn unanswered_attempts_do_not_show_a_crash() {
        let detail = blocked().findings().remove(0).detail;
        assert!(detail.contains("firewall") && !detail.contains("crashed"), "{detail}");
    }

    #[test]
    fn a_response_to_a_request_from_before_the_capture_is_no_recovery() {
        for has_request in [false, true] {
            let mut talk = blocked();
            talk.join_midway(50200);
            let id = if has_request { talk.send_records(50200, &[]) } else { 77 };
            talk.confirm(50200, id, &[]);
            let detail = talk.findings().remove(0).detail;
            assert_eq!(detail.contains("responded again"), has_request, "{detail}");
        }
    }

    #[test]
    fn a_lag_that_outlasts_the_failover_is_a_fault_of_its_own() {
        let stands_alone = |seconds: u16, error: i64| {
            let mut talk = checked();
            talk.produce(50500, 1, 0);
            talk.metadata(50500, "10.0.0.2", &[]);
            let talk = talk.repeat(seconds, 1000, |talk, second| {
                let leader = if second < 8 { 1 } else { 2 };
                if leader == 1 {
                    talk.broker = (2, 9092);
                    talk.refused(50001 + second);
                }
                talk.broker = (3, 9092);
                if second < 10 {
                    let node = [int("Brokers.NodeId", leader), int("Topics.Partitions.LeaderId", leader)];
                    talk.metadata(50600, &format!("10.0.0.{}", leader + 1), &node);
                }
                let second = i64::from(second);
                talk.fetch(second, 1, 1 + 20 * second, &[]);
                talk.heartbeat(error);
            });
            let findings = talk.findings();
            findings.iter().find(|finding| finding.kind.id == "growing-lag").unwrap().cause.is_none()
        };
        assert!(stands_alone(35, 0));
        assert!(!stands_alone(25, 0));
        assert!(!stands_alone(35, 16));
    }

    #[test]
    fn a_broker_that_stays_in_the_metadata_is_not_called_down() {
        let title = |seconds, leader| {
            let mut talk = checked();
            talk.produce(50000, 1, 0);
            let talk = talk.repeat(seconds, 1000, |talk, number| {
                talk.broker = (2, 9092);
                talk.syn(50001 + number);
                talk.broker = (3, 9092);
                talk.metadata(50100, "10.0.0.2", &[int("Topics.Partitions.LeaderId", leader)]);
            });
            talk.findings().iter().find(|found| found.kind.id == "broker-down").unwrap().kind.title
        };
        assert_eq!([title(25, 1), title(25, 2)], ["Broker is unreachable from this host"; 2]);
        assert!(title(17, 1).contains("is down"));
    }
}

//! Data never arrives.

use super::prelude::*;
use crate::analysis::findings::Finding;
use crate::analysis::findings::report::outage::{BLOCKED_TITLE, Leadership, MISSING_TITLE, Silent};
use crate::analysis::findings::views::outages::cut_offs::CutOff;
use crate::analysis::findings::views::outages::drops::DroppedData;
use crate::analysis::findings::views::outages::{Outage, Symptom};

pub(super) static KIND: Kind = Kind {
    id: "black-hole",
    severity: Warning,
    title: "Packets are silently dropped",
    when: when! {
        any_of: [
            "TCP retransmits data at least three times and never gets an ACK. On a lossy link, the threshold is \
             seven retransmissions.",
            "One host loses its connections to several brokers, or loses them and cannot reconnect, while other \
             hosts are served.",
        ],
        severity: "Warning. Error if several connections lose only large messages (1200 bytes or more), \
                   which suggests an MTU problem, or if the broker is silent for 10 s and never responds again.",
    },
    why: "The sender gets no error, so it waits until it times out.",
    action: "Check that the other host is up, and check firewalls and routes along the path.",
    reference: "RFC 2923",
    explains: &[
        (
            Link::Route,
            &[
                Id::SlowResponses,
                Id::RequestTimeout,
                Id::PacketLoss,
                Id::ReconnectLoop,
                Id::NoResponse,
                Id::SlowConnect,
                Id::SlowFollower,
            ],
        ),
        (Link::Broker, &[Id::BrokerFrozen]),
        (Link::Host, OF_CUT_OFF_HOST),
    ],
    harm: Harm::Own,
    role: Role::Outage,
    codes: Codes::NONE,
    proof: Proof::fields("request_api_key").with(&[Pair]).examples(3),
};

static MISSING: Kind = Kind { title: MISSING_TITLE, ..KIND };
static BLOCKED: Kind = Kind { title: BLOCKED_TITLE, ..KIND };

/// The consequences that need more than a few lost connections.
const OF_CUT_OFF_HOST: &[Id] = &[
    Id::MetadataStorm,
    Id::LateHeartbeats,
    Id::SessionExpired,
    Id::RecordsLate,
    Id::ZeroWindow,
    Id::StableOffsetStuck,
];

pub(super) fn report(report: &mut Report<'_>) {
    for cut_off in report.cut_offs {
        describe_cut_off(cut_off, report);
    }

    for outage in report.outages.iter().filter(|outage| outage.symptom() == Symptom::DroppedData) {
        let requests = Vec::from_iter(outage.dropped_from(Side::Client));
        let silent = Silent::of(outage, report);
        if requests.is_empty() && silent.is_none() {
            // Nobody waited for the broker, so each of these clients has vanished by itself.
            for dropped in &outage.drops {
                explain(add_finding(&[dropped], report), &[dropped]);
            }
        } else if requests.is_empty() {
            describe(outage, &Vec::from_iter(&outage.drops), silent, report);
        } else {
            describe(outage, &requests, silent, report);
        }
    }
}

fn describe(outage: &Outage, drops: &[&DroppedData], silent: Option<Silent>, report: &mut Report<'_>) {
    let leadership = Leadership::during(time_without_contact(outage, report), outage.node, report.cluster);
    let is_selective = drops.iter().any(|dropped| dropped.is_partial || dropped.may_be_mtu());
    let is_blocked = leadership.outlasts_session() && !is_selective;
    let is_inferred = outage.listeners.iter().all(|at| report.cluster.node_key_at(*at).is_none());
    let end = report.end();
    let finding = add_finding(drops, report)
        .affects(&outage.listeners)
        .involves(outage.hosts().into_iter().map(Key::Host));
    if silent.is_some() || outage.is_missing || is_blocked {
        finding
            .involves(outage.node.map(Key::Node))
            .may_begin_at(outage.period().map(|period| period.start - SECOND))
            .outage_of(outage.keys(), Reach::Cluster)
            .does_not_explain(&[])
            .disrupts();
        // The stop of a follower is another sign of a missing broker, but does not explain one that is still listed.
        if !outage.is_missing {
            finding.refutes(&[Id::SlowFollower]);
        }
    }
    if let Some(silent) = silent {
        finding.and(silent.sentence("The broker")).lasts_until(silent.back.or(end));
        finding.lasted(finding.evidence.first(), silent.back.or(end));
        silent.add_context(finding);
        silent.add_outcome(finding);
    }
    if let Some(node) = outage.node
        && outage.is_missing
    {
        finding.kind = &MISSING;
        finding.blame_missing(node).lasts_until(end).fact("nodeId", node.id);
        if is_inferred {
            finding.infer(format!("Broker {} is probably at {}.", node.id, outage.listeners[0]));
        }
    } else if is_blocked {
        finding.kind = &BLOCKED;
        leadership.state(finding);
        leadership.explain(finding);
    } else {
        explain(finding, drops);
    }
}

/// The period of an outage, with the time in which clients still waited after their last retransmissions.
fn time_without_contact(outage: &Outage, report: &Report<'_>) -> Option<Period> {
    let mut period = outage.period();
    if outage.final_silence(report.availability).is_some() {
        for dropped in outage.dropped_from(Side::Client) {
            Period::extend(&mut period, dropped.lost.end.or(report.end()));
        }
    }
    period
}

fn describe_cut_off(cut_off: &CutOff, report: &mut Report<'_>) {
    let CutOff { host, listeners, drops, failed, .. } = cut_off;
    let mut evidence = failed.attempts.clone();
    drops.iter().for_each(|dropped| evidence.merge(&dropped.connections));
    let until = cut_off.back.or(report.end());
    let detail = format!("Host {host} lost contact with {}.", listed_with_and(listeners));
    let finding = report
        .add(&KIND, Subject::Client { id: None, address: *host }, &evidence, detail)
        .in_brief_with_subject(format!("Host {host} was cut off"))
        .involves([Key::Host(*host)])
        .involves(listeners.iter().copied().map(Key::Broker))
        .fact("listeners", Vec::from_iter(listeners.iter().map(Endpoint::to_string)))
        .fact(
            "retransmissions",
            drops.iter().map(|dropped| i64::from(dropped.lost.retransmissions)).sum::<i64>(),
        )
        .disrupts()
        .lasted(cut_off.period.start, until)
        .may_begin_at(cut_off.period.start + SECOND)
        .lasts_until(until);
    for sender in [Side::Client, Side::Broker] {
        let own = drops.iter().filter(|dropped| dropped.sender == sender);
        let connections = own.map(|dropped| dropped.connections.count).sum();
        if connections > 0 {
            finding.and(sentence(sender, connections));
        }
    }
    if drops.is_empty() && cut_off.has_stuck_connections {
        finding.and("Requests on its established connections got no TCP ACK.");
    }
    if failed.attempts.count > 0 {
        finding.and(format!("{} to connect went unanswered.", counted(failed.attempts.count, "attempt")));
    }
    finding.and("Other hosts kept getting responses.");
    if cut_off.has_reached_capture_point() {
        finding.and("The packets of this host reached the capture point.").because(
            "A firewall drops the packets of this host, or the broker has no route back to it. If the capture was \
             taken at the broker, the fault is on the broker's host.",
            format!("Check the firewall rules and the routes for {host} on the broker's host, and then those along the path."),
        );
    } else {
        finding.because(
            "A problem with this host or its network, not with the brokers.",
            "Check the host, its network interface, and the firewalls and routes between it and the brokers.",
        );
    }
}

/// Adds a finding about what one side has sent in vain. There is at least one episode.
fn add_finding<'r>(drops: &[&DroppedData], report: &'r mut Report<'_>) -> &'r mut Finding {
    let DroppedData { route, sender, .. } = *drops[0];
    let mut evidence = Evidence::default();
    drops.iter().for_each(|dropped| evidence.merge(&dropped.connections));
    let detail = sentence(sender, evidence.count);
    let finding = if drops.iter().all(|dropped| dropped.route.0 == route.0) {
        report.add(&KIND, route, &evidence, detail)
    } else {
        report.add(&KIND, route.1, &evidence, detail)
    };
    let losses = || drops.iter().map(|dropped| dropped.lost);
    finding
        .in_brief(format!(
            "{} unacknowledged on {}",
            messages_of(sender),
            counted(evidence.count, "connection")
        ))
        .fact("retransmissions", losses().map(|lost| i64::from(lost.retransmissions)).sum::<i64>())
        .may_begin_at(losses().filter_map(|lost| lost.certain).min())
        .lasts_until(losses().filter_map(|lost| lost.end).max())
        .lasted(evidence.first(), losses().filter_map(|lost| lost.end).max().max(evidence.last()))
        .does_not_explain(OF_CUT_OFF_HOST)
        .episode((sender, smallest_if_large(drops).is_some()), evidence.duration().as_nanos())
}

pub(super) fn sentence(sender: Side, connections: u64) -> String {
    let connections = counted(connections, "connection");
    format!("{} on {connections} were retransmitted but never got a TCP ACK.", messages_of(sender))
}

fn messages_of(sender: Side) -> &'static str {
    if sender == Side::Client { "Requests" } else { "Responses" }
}

fn smallest_if_large(drops: &[&DroppedData]) -> Option<u32> {
    drops.iter().try_fold(u32::MAX, |smallest, dropped| Some(smallest.min(dropped.large?)))
}

/// Adds the signs that the path drops only some packets.
fn explain(finding: &mut Finding, drops: &[&DroppedData]) {
    let DroppedData { route, sender, is_partial, passes_small, ref connections, .. } = *drops[0];
    let large = smallest_if_large(drops);
    if let Some(smallest) = large {
        finding
            .and(format!("Every affected message was {smallest} bytes or larger."))
            .fact("smallestBytes", i64::from(smallest))
            .rate(Error, passes_small && connections.count > 1);
        if passes_small {
            finding
                .refutes(&[Id::SlowFollower])
                .and(if is_partial {
                    "The broker answered other requests during that time."
                } else {
                    "TCP handshakes between the same hosts succeeded during that time."
                })
                .infer("An MTU black hole. The network path drops large packets.");
        }
        let payload = if route.0.is_ipv4() { 1472 } else { 1452 };
        let otherwise =
            if passes_small { "" } else { " If no packets get through, check the host and the route." };
        finding.advise(format!(
            "Run `ping -M do -s {payload}` against the other host. If only smaller packets get through, \
             lower the interface MTU or clamp the TCP MSS.{otherwise}"
        ));
    } else if is_partial && sender == Side::Client {
        finding.and("The broker answered other requests during that time.").because(
            "A network device is dropping packets between the client and the broker.",
            "Check firewalls, NAT gateways and routes along the path.",
        );
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn a_path_that_carries_full_packets_has_no_small_mtu() {
        let action = |other_size: usize| {
            let mut talk = checked();
            talk.send_records(50000, &[(RECORDS, records(1, 1600, |batch| batch.producer_id = 7))]);
            let mut talk = talk.repeat(3, 0, |talk, _| {
                talk.wait(800);
                talk.produce_to(50001, 1, records(1, other_size, |_| {}));
                talk.send_again(50000, true, 1400);
            });
            talk.reset(50000, true);
            talk.action("black-hole")
        };
        assert!(action(100).contains("MTU") && !action(1600).contains("MTU"));
    }

    #[test]
    fn large_requests_that_are_never_acknowledged() {
        let talk = |arrives: bool| {
            checked().repeat(2, 100, |talk, number| {
                let port = 50000 + number;
                talk.produce(port, 1, 0);
                let id =
                    talk.send_records(port, &[(RECORDS, records(1, 1300, |batch| batch.producer_id = 7))]);
                for _ in 0..3 {
                    talk.wait(400);
                    talk.send_again(port, true, 1300);
                }
                if arrives {
                    talk.confirm(port, id, &[]);
                }
                talk.reset(port, true);
            })
        };
        talk(false).assert_cause("black-hole", Error, "bytes or larger. The broker answered other requests");
        assert_eq!(talk(true).found(), []);
    }

    #[test]
    fn a_host_that_was_gone_before_the_capture_is_not_a_missing_direction() {
        let is_outage = |pause: i64, missed_bytes: u32| {
            let mut talk = checked();
            for port in 50000..50003 {
                talk.join_midway(port);
                talk.request(port, "Metadata", 4, &[]);
            }
            let mut talk = talk.repeat(4, pause, |talk, _| {
                for port in 50000..50003 {
                    talk.skip(port, false, missed_bytes);
                    talk.send_again(port, true, 10);
                }
            });
            talk.wait(12_000);
            talk.broker = (3, 9092);
            talk.ping(50100);
            talk.details()
                .iter()
                .any(|(id, detail)| *id == "black-hole" && detail.contains("did not respond"))
        };
        assert!(is_outage(800, 0));
        // The client acknowledges responses that were not captured, or the capture only has its packets several times.
        assert!(!is_outage(800, 40) && !is_outage(1, 0));
    }

    #[test]
    fn a_response_to_a_closed_socket_is_no_black_hole() {
        let is_found = |has_hung_up: bool| {
            let mut talk = checked();
            let id = talk.send_records(50000, &[]);
            if has_hung_up {
                talk.half_close(50000, true);
            }
            talk.wait(100);
            talk.confirm(50000, id, &[]);
            let talk = talk.repeat(4, 0, |talk, _| {
                talk.wait(500);
                talk.send_again(50000, false, 20);
            });
            talk.found().iter().any(|(id, _)| *id == "black-hole")
        };
        assert_eq!([false, true].map(is_found), [true, false]);
    }

    #[test]
    fn a_lossy_link_is_no_black_hole() {
        let causes = |losses: u16, in_vain: u16| {
            let mut talk = checked().repeat(losses, 10, |talk, _| {
                let id = talk.send_records(50000, &[]);
                talk.wait(200);
                talk.send_again(50000, true, 20);
                talk.confirm(50000, id, &[]);
            });
            talk.send_records(50000, &[]);
            let talk = talk.repeat(in_vain, 0, |talk, _| {
                talk.wait(500);
                talk.produce(50001, 1, 0);
                talk.send_again(50000, true, 20);
            });
            talk.causes()
        };
        assert_eq!(causes(12, 3), [("packet-loss", Warning)]);
        assert_eq!(causes(1, 3), [("black-hole", Warning)]);
        assert_eq!(causes(12, 7)[0], ("black-hole", Warning));
    }

    #[test]
    fn a_connection_that_gets_new_bytes_acknowledged_is_no_black_hole() {
        let is_found = |progress: u32| {
            let mut talk = checked();
            talk.send_records(50000, &[(RECORDS, records(1, 1000, |_| {}))]);
            let talk = talk.repeat(4, 0, |talk, number| {
                talk.wait(500);
                talk.acknowledge_all_but(50000, 900 - progress * u32::from(number));
                talk.send_again(50000, true, 100);
            });
            talk.found().iter().any(|(id, _)| *id == "black-hole")
        };
        assert_eq!([0, 100].map(is_found), [true, false]);
    }

    #[test]
    fn an_ack_is_not_lost_while_others_took_longer() {
        let is_found = |delay: i64| {
            let mut talk = checked();
            talk.produce(50001, 1, 0);
            talk.produce(50001, delay, 0);
            talk.send_records(50000, &[]);
            let talk = talk.repeat(4, 0, |talk, _| {
                talk.wait(500);
                talk.send_again(50000, true, 20);
            });
            talk.found().iter().any(|(id, _)| *id == "black-hole")
        };
        assert_eq!([1000, 5000].map(is_found), [true, false]);
    }

    #[test]
    fn an_mtu_is_blamed_only_if_small_packets_pass_between_the_same_hosts() {
        let is_mtu = |host: u8, small: fn(&mut Talk, u16)| {
            let mut talk = checked();
            talk.send_records(50000, &[(RECORDS, records(1, 1600, |_| {}))]);
            talk.client_host = host;
            let talk = talk.repeat(3, 0, |talk, number| {
                talk.wait(800);
                small(talk, 50001 + number);
                talk.send_again(50000, true, 1400);
            });
            talk.details().iter().find(|(id, _)| *id == "black-hole").unwrap().1.contains("MTU black hole")
        };
        let handshake = |talk: &mut Talk, port| {
            talk.connect(port);
            talk.acknowledge(port, true, 512);
        };
        assert!(is_mtu(1, Talk::ping));
        assert!(is_mtu(1, handshake));
        assert!(!is_mtu(9, Talk::ping) && !is_mtu(1, |_, _| {}));
    }

    #[test]
    fn a_host_that_one_broker_drops_is_named() {
        // Host 9 cannot connect, while host 8 is served.
        let blocked = |own_connection: fn(&mut Talk, u16)| {
            let talk = checked().repeat(8, 1000, |talk, second| {
                talk.client_host = 8;
                talk.ping(50000);
                talk.client_host = 9;
                own_connection(talk, second);
                talk.syn(50100 + second);
            });
            talk.findings().remove(0)
        };
        let stuck = blocked(|talk, second| {
            if second == 0 {
                talk.join_midway(50001);
                talk.request(50001, "Metadata", 4, &[]);
            }
        });
        assert!(
            stuck.detail.starts_with("Host 10.0.0.9 lost") && stuck.detail.contains("A firewall"),
            "{stuck:?}"
        );
        assert!(!stuck.detail.contains("not with the brokers"));

        let without = blocked(|_, _| {});
        assert!(
            without.detail.contains("host 10.0.0.9") && !without.detail.contains("Established"),
            "{without:?}"
        );
        assert!(blocked(|talk, _| talk.ping(50001)).detail.contains("Established connections still worked"));
    }

    #[test]
    fn the_metadata_tells_a_dead_broker_from_a_blocked_one() {
        // Broker 3 stops acknowledging. Some seconds later, broker 1 lists it or another one.
        let first = |seconds: u16, third: i64, in_sync: &[i64]| {
            let mut talk = checked();
            talk.broker = (4, 9092);
            talk.produce(50000, 1, 0);
            talk.send_records(50000, &[]);
            talk.broker = (2, 9092);
            let mut talk = talk.repeat(seconds, 1000, |talk, second| {
                talk.ping(50100);
                if (1..5).contains(&second) {
                    talk.send_again(50000, true, 20);
                }
            });
            let host = format!("10.0.0.{}", third + 1);
            talk.replicas(
                (1, 0),
                &[1, 3],
                in_sync,
                &[int("Brokers.2.NodeId", third), text("Brokers.2.Host", &host)],
            );
            talk.findings().remove(0)
        };
        let dead = first(25, 7, &[1]);
        assert_eq!(dead.kind.title, "Broker is missing from the cluster");
        assert!(dead.detail.contains("Broker 3 is probably at 10.0.0.4:9092"), "{dead:?}");
        assert_eq!(first(25, 3, &[1, 3]).kind.title, "Broker is unreachable from this host");
        assert_eq!(first(12, 3, &[1, 3]).kind.title, "Packets are silently dropped");
    }
}

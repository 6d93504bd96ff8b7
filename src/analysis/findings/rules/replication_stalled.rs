//! A leader waits for a follower, in a capture without their replication.

use super::prelude::*;
use crate::analysis::findings::views::outages::may_be_one_broker;
use crate::analysis::findings::views::stalls::{Dropout, STALLED, Stall};

pub(super) static KIND: Kind = Kind {
    id: "replication-stalled",
    severity: Warning,
    title: "Replication has stalled",
    when: when! {
        any_of: [
            "At one leader, at least two writes with acks=all or commits wait 3 s or more, while it answers other \
             requests at once. One is enough if a follower then leaves the ISR. The capture has neither the \
             leader's replication traffic nor an outage that explains the wait. Requests that never reached the \
             leader do not count.",
        ],
        severity: "Warning, or as serious as its consequences.",
    },
    why: "These requests need all in-sync replicas. A follower leaves the ISR after replica.lag.time.max.ms, or \
          when the controller fences its dead broker.",
    action: "Find the follower: the leader logs when it shrinks the ISR, and the controller when it fences a \
             broker. Check that broker and its network path to the leader.",
    reference: "Kafka documentation, replica.lag.time.max.ms",
    explains: &[
        (Link::Broker, &[Id::SlowResponses, Id::RequestTimeout]),
        (Link::Client, &[Id::SlowRebalance]),
    ],
    harm: Harm::Own,
    role: Role::Outage,
    codes: Codes::NONE,
    proof: Proof::fields("Acks,TimeoutMs,request_api_key").with(&[Pair]).examples(3),
};

pub(super) fn report(report: &mut Report<'_>) {
    let cluster = report.cluster;
    for stall in report.stalls {
        let has_replication =
            cluster.fetchers().any(|(key, _)| may_be_one_broker(key.leader, stall.leader, cluster));
        let beginning = Period::new(stall.period.start, stall.period.start + STALLED);
        let is_explained =
            report.findings.iter().any(|other| other.kind != &KIND && other.is_serious_outage_in(beginning));
        if !has_replication && !is_explained && !stall.may_lack_cause {
            describe(stall, report);
        }
    }
}

fn describe(stall: &Stall, report: &mut Report<'_>) {
    let Stall { leader, period, writes, longest, dropout, .. } = *stall;
    let cluster = report.cluster;
    let name = cluster
        .node_key_at(leader)
        .map_or_else(|| format!("the broker at {leader}"), |node| node_name(cluster, node));
    let kinds = [(writes, "acks=all write"), (stall.requests.count - writes, "commit")];
    let waiting = listed_with_and(
        kinds.iter().filter(|(count, _)| *count > 0).map(|(count, noun)| counted(*count, noun)),
    );
    let mut evidence = stall.requests.clone();
    evidence.extend_to(Some(period.end));
    evidence.lasted(period.start, period.end);
    let end = report.end();
    let finding = report
        .add(&KIND, leader, &evidence, format!("At {name}, {waiting} waited for up to {longest}."))
        .and("Meanwhile, the broker answered other requests at once.")
        .outage_of(
            [Key::Broker(leader)].into_iter().chain(dropout.map(|found| Key::Node(found.node))),
            Reach::Cluster,
        )
        .involves(stall.clients.iter().copied().map(Key::Client))
        .disrupts()
        .may_begin_at(period.start - SECOND)
        .with_figure(longest.as_nanos())
        .episode(dropout.map(|found| found.node), period.duration().as_nanos())
        .fact("longestMs", longest.as_millis());
    match dropout {
        Some(Dropout { node, partition, noticed, back }) => {
            let follower = node_name(cluster, node);
            finding.evidence.cite(noticed.number);
            finding
                .and(format!("Metadata then showed {follower} outside of the ISR of {}.", cluster.partition_name(partition)))
                .in_brief(format!("Broker {} stopped replicating", node.id))
                .because(
                    format!("The follower on broker {} stopped replicating from this leader.", node.id),
                    format!("Check the log of {follower}, and its network path to the leader's replication listener."),
                )
                .involves([Key::Node(node)])
                // The partitions lack a replica for as long as it is out.
                .lasts_until(back.or(end))
                .fact("follower", node.id)
        }
        None => finding.in_brief(format!("Writes wait up to {longest} for a follower")).infer(
            "An in-sync follower stopped replicating, or is very slow. The capture does not show which one.",
        ),
    };
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    /// Two writes to broker 1 that each wait 4 s. `meanwhile` is called every half second.
    fn waiting(acks: i64, replicas: &[i64], meanwhile: fn(&mut Talk)) -> Talk {
        let mut talk = checked();
        talk.replicas((1, 0), replicas, replicas, &[]);
        for _ in 0..2 {
            let id = talk.send_records(50001, &[int("Acks", acks)]);
            talk.acknowledge(50001, false, 512);
            talk = talk.repeat(8, 500, |talk, _| meanwhile(talk));
            talk.confirm(50001, id, &[]);
        }
        talk
    }

    fn is_stalled(talk: Talk) -> bool {
        talk.found().iter().any(|(id, _)| *id == "replication-stalled")
    }

    #[test]
    fn a_write_waits_only_once_the_broker_has_it() {
        // Two clients give up their writes after 4 s.
        let is_stalled_after = |fate: fn(&mut Talk, u16)| {
            let mut talk = checked();
            talk.replicas((1, 0), &[1, 2, 3], &[1, 2, 3], &[]);
            is_stalled(talk.repeat(2, 0, |talk, number| {
                let port = 50010 + number;
                talk.produce(port, 1, 0);
                talk.send_records(port, &[]);
                fate(talk, port);
                for _ in 0..8 {
                    talk.wait(500);
                    talk.ping(50002);
                }
                talk.reset(port, true);
            }))
        };
        assert!(is_stalled_after(|talk, port| talk.acknowledge(port, false, 512)));
        assert!(is_stalled_after(|_, _| {}), "the capture can have only the segments with data");
        assert!(is_stalled_after(|talk, port| {
            talk.acknowledge(port, false, 512);
            talk.send_records(port, &[]);
            talk.acknowledge_all_but(port, 20);
        }));
        assert!(!is_stalled_after(|talk, port| talk.acknowledge_all_but(port, 20)));
        assert!(!is_stalled_after(|talk, port| {
            talk.wait(200);
            talk.send_again(port, true, 20);
        }));
    }

    #[test]
    fn a_truncated_listing_can_hide_the_cause() {
        let is_stalled_with = |snap_length| {
            let mut talk = waiting(-1, &[1, 2, 3], |talk| talk.ping(50002));
            talk.snap_length = snap_length;
            talk.replicas((1, 0), &[1, 2, 3], &[1, 2, 3], &[]);
            is_stalled(talk)
        };
        assert!(is_stalled_with(1500) && !is_stalled_with(90));
    }

    #[test]
    fn an_interruption_can_hide_the_cause() {
        let is_stalled_before = |milliseconds| {
            let mut talk = waiting(-1, &[1, 2, 3], |talk| talk.ping(50002));
            talk.wait(milliseconds);
            talk.interrupt(2000);
            talk.ping(50002);
            is_stalled(talk)
        };
        assert!(is_stalled_before(40_000) && !is_stalled_before(100));
    }

    #[test]
    fn only_replicated_writes_wait_while_others_are_answered() {
        let ping = |talk: &mut Talk| talk.ping(50002);
        waiting(-1, &[1, 2, 3], ping).assert_cause("replication-stalled", Warning, "does not show which one");
        assert!(!is_stalled(waiting(1, &[1, 2, 3], ping)));
        assert!(!is_stalled(waiting(-1, &[1], ping)));
        assert!(!is_stalled(waiting(-1, &[1, 2, 3], |_| {})));

        let mut talk = waiting(-1, &[1, 2, 3], ping);
        talk.replicas((1, 0), &[1, 2, 3], &[1, 2], &[]);
        talk.assert_cause("replication-stalled", Warning, "on broker 3 stopped replicating");
    }
}

//! Preferred leaders are not restored.

use std::collections::BTreeMap;

use super::prelude::*;
use crate::analysis::cluster::PartitionHistory;

pub(super) static KIND: Kind = Kind {
    id: "leaders-not-preferred",
    severity: Info,
    title: "Preferred leaders are not restored",
    when: when! {
        any_of: [
            "An in-sync broker leads at most half of the partitions for which it is the preferred leader. \
             After a restart or partition change, this must last 10 minutes.",
        ],
        severity: "Warning if the imbalance lasts 10 minutes, otherwise info.",
    },
    why: "Other brokers carry this broker's load. By default, the controller restores preferred leaders \
          every 5 minutes.",
    action: "Run `kafka-leader-election.sh --bootstrap-server HOST:PORT --election-type preferred \
             --all-topic-partitions`, and check auto.leader.rebalance.enable.",
    reference: "Kafka documentation, balancing leadership",
    explains: &[],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::tables(&[TableKind::Leader]).and_fields("LeaderId,ReplicaNodes,IsrNodes"),
};

/// Twice the default of `leader.imbalance.check.interval.seconds`.
const OVERDUE: Duration = Duration::from_secs(600);

#[derive(Default)]
struct Share {
    /// The number of partitions that prefer a broker, and of all that it leads.
    preferring: usize,
    led: usize,
    /// Those of the first that another broker leads although it is in sync.
    displaced: Vec<PartitionKey>,
    evidence: Evidence,
}

pub(super) fn report(report: &mut Report<'_>) {
    let cluster = report.cluster;
    let mut shares: BTreeMap<NodeKey, Share> = BTreeMap::new();
    for (partition, history) in cluster.histories() {
        let Some(period) = history.periods().last().filter(|period| period.is_listed) else { continue };
        let Some((&preferred, leader)) = period.replicas.all.first().zip(period.replicas.leader) else {
            continue;
        };
        let leading = cluster.node_of(partition, leader);
        // A leader that was never among the brokers carries no load.
        if cluster.addresses_of(leading).is_empty() {
            continue;
        }
        shares.entry(leading).or_default().led += 1;
        let share = shares.entry(cluster.node_of(partition, preferred)).or_default();
        share.preferring += 1;
        if leader != preferred && period.replicas.in_sync.contains(&preferred) && is_settled(history) {
            share.displaced.push(partition);
            share.evidence.add(period.first);
            share.evidence.extend_to(period.last.time);
        }
    }
    for (node, Share { preferring, led, displaced, evidence }) in shares {
        let has_restarted = cluster.endpoints_of(node).any(|endpoint| {
            report.availability.at(endpoint).is_some_and(|uptime| !uptime.failed_connects.is_empty())
        });
        let is_overdue = evidence.duration() >= OVERDUE;
        if displaced.is_empty() || displaced.len() * 2 < preferring || has_restarted && !is_overdue {
            continue;
        }
        let Some(address) = cluster.addresses_of(node).first().map(|known| address(&known.node)) else {
            continue;
        };
        let detail = format!(
            "Broker {} did not lead {}, although it was the preferred leader and in sync.",
            node.id,
            listed(displaced.iter().map(|partition| cluster.partition_name(*partition))),
        );
        let count = if led == 0 { "none".to_owned() } else { led.to_string() };
        report
            .add(&KIND, Subject::Broker(address), &evidence, detail)
            .and(format!("Broker {} led {count} of the partitions in the capture.", node.id))
            .involves([Key::Node(node)])
            .rate(Warning, is_overdue)
            .fact("nodeId", node.id)
            .fact("displacedPartitions", displaced.len() as i64)
            .fact("ledPartitions", led as i64);
    }
}

/// Whether a partition has not changed lately, so that the controller is not simply yet to act.
fn is_settled(history: &PartitionHistory) -> bool {
    match history.periods() {
        [_, .., last] => elapsed(last.first.time, last.last.time).is_some_and(|time| time >= OVERDUE),
        _ => history.reassignment().is_none(),
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn a_broker_that_could_lead() {
        let causes = |states: &[(i64, &[i64])], pause: i64| {
            let talk = checked().repeat(states.len() as u16, pause, |talk, round| {
                let (leader, in_sync) = states[usize::from(round)];
                talk.replicas((leader, 1), &[2, 1], in_sync, &[]);
            });
            talk.causes()
        };
        let displaced = (1, &[1, 2][..]);
        assert_eq!(causes(&[displaced], 0), [("leaders-not-preferred", Info)]);
        assert_eq!(causes(&[displaced, displaced], 700_000), [("leaders-not-preferred", Warning)]);
        assert_eq!(causes(&[(2, &[1, 2])], 0), []);
        assert_eq!(causes(&[(7, &[1, 2])], 0), []);
        assert_eq!(causes(&[(1, &[1]), displaced], 1000), [], "it has only just caught up");
    }
}

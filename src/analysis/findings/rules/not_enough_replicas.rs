//! Too few in-sync replicas to write.

use super::prelude::*;
use crate::analysis::cluster::PartitionHistory;
use crate::analysis::events::Replicas;
use crate::protocol::schema::error_codes::Appended;

pub(super) static KIND: Kind = Kind {
    id: "not-enough-replicas",
    severity: Error,
    title: "Too few in-sync replicas to write",
    when: when! {
        any_of: [
            "A request is rejected with NOT_ENOUGH_REPLICAS or NOT_ENOUGH_REPLICAS_AFTER_APPEND.",
        ],
        severity: "Error if no retry succeeds. Warning if a retry succeeds but the rejections last 10 s. \
                   Otherwise info.",
    },
    why: "Writes with acks=all fail while a partition has fewer in-sync replicas than min.insync.replicas.",
    action: "Bring the replicas back in sync. A lower min.insync.replicas lets writes through, but can \
             lose acknowledged records.",
    reference: "Kafka documentation, min.insync.replicas",
    explains: &[(Link::Client, &[Id::MetadataStorm, Id::ErrorBurst]), (Link::Topic, &[Id::InvalidSequence])],
    harm: Harm::Own,
    role: Role::Symptom,
    codes: Codes::All(&[NOT_ENOUGH_REPLICAS, NOT_ENOUGH_REPLICAS_AFTER_APPEND]),
    proof: Proof::fields("Acks,LeaderId,ReplicaNodes,IsrNodes,OfflineReplicas")
        .with(&[Pair, Previous("Metadata")]),
};

pub(super) fn report(report: &mut Report<'_>) {
    let cluster = report.cluster;
    for failure in report.refused(&KIND) {
        let finding = report.add_failure(&KIND, failure).disrupts();
        // Since KIP-890, a leader also uses this code to make a transactional producer try again.
        if failure.says("verify the partition") {
            finding.because(
                "The leader could not verify the transaction with its coordinator.",
                "Check the transaction coordinator rather than this partition's replicas.",
            );
            continue;
        }
        if Appended::despite(failure.code) == Appended::Always {
            finding.and(
                "The leader had already appended the records, so a retry without idempotence \
                         duplicates them.",
            );
        }
        if failure.success.is_some() {
            finding.advise(
                "Check the broker logs for a restart, a lagging replica or a change to \
                 the topic's configuration. Writes have since recovered.",
            );
        }
        let Some(&partition) = failure.partitions.first() else { continue };
        let Some(Replicas { all, in_sync, offline, .. }) =
            cluster.history(partition).and_then(|history| replicas_during(history, &failure.evidence))
        else {
            continue;
        };
        let nodes = listed_with_and(all.iter().map(|id| format!("broker {id}")));
        finding.and(format!("Partition {} was hosted on {nodes}.", cluster.partition_name(partition)));
        let missing = listed(all.iter().filter(|id| !in_sync.contains(id)).map(|id| {
            format!(
                "{} was {}",
                node_name(cluster, cluster.node_of(partition, *id)),
                if offline.contains(id) { "offline" } else { "not in sync" }
            )
        }));
        finding.and(if missing.is_empty() {
            "The last Metadata response showed all replicas in sync.".to_owned()
        } else {
            format!("The partition was under-replicated: {missing}.")
        });
        if missing.is_empty() && failure.success.is_none() {
            finding.advise(format!(
                "If min.insync.replicas exceeds the replication factor of {}, add replicas. Lowering the \
                 setting instead can lose acknowledged records. If the setting is not too high, look for a \
                 replica that has since fallen behind.",
                all.len()
            ));
        }
        finding
            .involves(
                all.iter()
                    .filter(|id| !in_sync.contains(id))
                    .map(|id| Key::Node(cluster.node_of(partition, *id))),
            )
            .fact("replicas", all.clone())
            .fact("inSync", in_sync.clone())
            .fact("offline", offline.clone());
    }
}

/// The smallest ISR that Metadata shows during the refusals. An ISR of another time does not explain them.
fn replicas_during<'h>(history: &'h PartitionHistory, refusals: &Evidence) -> Option<&'h Replicas> {
    /// Clients ask for Metadata right after the error.
    const REFRESH: Duration = Duration::from_secs(3);
    let mut during = Vec::new();
    for period in history.listings().filter(|period| period.replicas.leader.is_some()) {
        if period.first.time <= refusals.first() {
            during.clear();
        }
        if elapsed(refusals.last(), period.first.time).is_none_or(|delay| delay <= REFRESH) {
            during.push(&period.replicas);
        }
    }
    during.into_iter().min_by_key(|replicas| replicas.in_sync.len())
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn the_missing_replica_is_named() {
        assert_reported(("Produce", 9), PRODUCE_ERROR, 19, "not-enough-replicas");
        for (then, severity) in [(19, Error), (0, Info)] {
            let mut talk = checked();
            talk.metadata(
                50000,
                "10.0.0.2",
                &[ints("Topics.Partitions.ReplicaNodes", &[1, 3]), ints("Topics.Partitions.IsrNodes", &[1])],
            );
            talk.produce(50000, 1, 19);
            talk.produce(50000, 1, then);
            // The metadata does not list broker 3, which is a finding of its own.
            let (absent, refused): (Vec<_>, Vec<_>) =
                talk.findings().into_iter().partition(|found| found.kind.id == "replica-behind");
            assert!(matches!(&absent[..], [found] if found.detail.contains("The broker is down")));
            let [refused] = &refused[..] else { panic!("expected one finding about the refusal") };
            assert_eq!((refused.kind.id, refused.severity), ("not-enough-replicas", severity));
            assert!(refused.detail.contains("broker 3 was not in sync"));
        }
    }

    #[test]
    fn a_replica_that_was_away_at_another_time_is_not_named() {
        let is_named = |before: &[i64], pause: i64| {
            let mut talk = checked();
            talk.replicas((1, 0), &[1, 2], &[1], &[]);
            talk.wait(60_000);
            talk.replicas((1, 0), &[1, 2], before, &[]);
            talk.produce(50000, 1, 19);
            talk.wait(pause);
            talk.replicas((1, 0), &[1, 2], &[1], &[]);
            talk.details()
                .iter()
                .any(|(id, detail)| *id == "not-enough-replicas" && detail.contains("was not in sync"))
        };
        assert!(is_named(&[1], 60_000) && is_named(&[1, 2], 100));
        assert!(!is_named(&[1, 2], 60_000));
    }

    #[test]
    fn nothing_is_weakened_after_a_recovery() {
        let action = |last| {
            let talk = checked()
                .repeat(2, 100, |talk, round| talk.produce(50000, 1, if round == 0 { 19 } else { last }));
            talk.findings().remove(0).action
        };
        assert_eq!([19, 0].map(|last| action(last).contains("min.insync.replicas")), [true, false]);
    }

    #[test]
    fn a_failed_check_of_a_transaction_is_not_about_replicas() {
        let action = |message| {
            let mut talk = checked();
            let id = talk.send_records(50000, &[]);
            talk.confirm(
                50000,
                id,
                &[int(PRODUCE_ERROR, 19), text("Responses.PartitionResponses.ErrorMessage", message)],
            );
            talk.action("not-enough-replicas")
        };
        assert!(action("Unable to verify the partition").starts_with("Check the transaction coordinator"));
        assert!(action("The ISR is too small").starts_with("Bring the replicas"));
    }
}

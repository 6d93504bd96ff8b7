//! No coordinator.

use super::prelude::*;
use crate::analysis::findings::views::failures::Failure;

pub(super) static KIND: Kind = Kind {
    id: "no-coordinator",
    severity: Error,
    title: "Coordinator not available",
    when: when! {
        any_of: [
            "A client gets COORDINATOR_NOT_AVAILABLE twice over 3 s and never recovers.",
            "The client recovers, but only after 10 s or more.",
        ],
        severity: "Error. Warning if the client finally succeeds or the outcome is unknown.",
    },
    why: "Without their coordinator, consumers cannot join or commit, and producers cannot run transactions.",
    action: "Describe the coordinator's internal topic. If it is missing, compare its replication factor \
             with the broker count. Otherwise, check its replicas.",
    reference: "KIP-115",
    explains: &[
        (Link::Client, &[Id::MetadataStorm, Id::ConnectionChurn, Id::ErrorBurst, Id::AdvertisedUnused]),
        (Link::Group, &[Id::IdleMembers]),
    ],
    harm: Harm::Own,
    role: Role::Symptom,
    codes: Codes::All(&[COORDINATOR_NOT_AVAILABLE]),
    proof: Proof::fields("Key,CoordinatorKeys,Brokers").with(&[Pair, Previous("Metadata")]),
};

/// The topic in which a coordinator keeps its state, and the configs for it.
struct Log {
    topic: &'static str,
    replication_factor: &'static str,
    min_in_sync: &'static str,
}

const GROUPS: Log = Log {
    topic: "__consumer_offsets",
    replication_factor: "offsets.topic.replication.factor",
    // The config of the broker is the default of every topic, and lowering it would weaken them all.
    min_in_sync: "that topic's own min.insync.replicas",
};
const TRANSACTIONS: Log = Log {
    topic: "__transaction_state",
    replication_factor: "transaction.state.log.replication.factor",
    min_in_sync: "transaction.state.log.min.isr",
};
const SHARES: Log = Log {
    topic: "__share_group_state",
    replication_factor: "share.coordinator.state.topic.replication.factor",
    min_in_sync: "share.coordinator.state.topic.min.isr",
};

/// The key types of FindCoordinator besides that of groups.
const TRANSACTION_KEY: i8 = 1;
const SHARE_KEY: i8 = 2;

pub(super) fn report(report: &mut Report<'_>) {
    for failure in report.refused(&KIND).filter(|failure| failure.is_lasting()) {
        let scope = report.cluster.cluster_at(failure.broker);
        let brokers = scope.and_then(|key| report.cluster.listed_count(key)).map(|count| count as i64);
        let Log { topic, replication_factor, min_in_sync } =
            log_of(failure, &report.catalogue.api_name(failure.api));
        let may_be_older = report.may_lack_earlier(failure.client, &failure.evidence);
        let cause = Cause::of(failure, report);
        let finding = report.add_failure(&KIND, failure).known("brokers", brokers);
        if failure.success.is_none() && failure.api == FIND_COORDINATOR && may_be_older {
            finding.standing();
        }
        if let Some(count) = brokers {
            finding.and(format!("Metadata listed {} in the cluster.", counted(count, "broker")));
        }
        match cause {
            Cause::Replication => finding.because(
                format!("The coordinator's writes to {topic} timed out while they waited for an in-sync follower."),
                "Find the follower that has stopped replicating from this broker.",
            ),
            Cause::Passing => finding.because(
                format!("A partition of {topic} temporarily had no leader or too few in-sync replicas."),
                format!("Check the broker logs for leader and ISR changes in {topic} at that time."),
            ),
            Cause::NoLog => finding.because(
                format!("Either the replicas of {topic} are down, or there are too few brokers to create that topic."),
                format!(
                    "Describe {topic}. If it exists, start the brokers that host its replicas. If it is \
                     missing, add brokers or lower {replication_factor}. With fewer replicas, a single disk \
                     failure can lose the topic, and {min_in_sync} must not exceed the replica count."
                ),
            ),
            Cause::TooFewReplicas => finding.because(
                format!("The coordinator cannot write to {topic}."),
                format!("Bring enough replicas of {topic} back in sync to satisfy {min_in_sync}."),
            ),
        };
    }
}

enum Cause {
    Replication,
    Passing,
    NoLog,
    TooFewReplicas,
}

impl Cause {
    fn of(failure: &Failure, report: &Report<'_>) -> Cause {
        let times = failure.evidence.times;
        let mut stalls = report.stalls.iter().filter(|stall| stall.leader == failure.broker);
        if stalls.any(|stall| times.is_some_and(|times| times.overlaps(stall.period))) {
            Cause::Replication
        } else if failure.success.is_some() {
            Cause::Passing
        } else if matches!(failure.api, FIND_COORDINATOR | SHARE_FETCH) {
            Cause::NoLog
        } else {
            Cause::TooFewReplicas
        }
    }
}

fn log_of(failure: &Failure, api_name: &str) -> Log {
    match (failure.request.key_type, failure.api) {
        (Some(TRANSACTION_KEY), _)
        | (_, PRODUCE | INIT_PRODUCER_ID | ADD_PARTITIONS_TO_TXN | ADD_OFFSETS_TO_TXN | END_TXN) => {
            TRANSACTIONS
        }
        (Some(SHARE_KEY), _) | (_, SHARE_FETCH | SHARE_ACKNOWLEDGE) => SHARES,
        _ if api_name.contains("ShareGroupState") => SHARES,
        _ if api_name.ends_with("Transactions") => TRANSACTIONS,
        _ => GROUPS,
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn the_first_group_waits_for_the_offsets_topic() {
        let talk = || refused(("FindCoordinator", 3), "ErrorCode", 15, 5, 1000);
        assert_eq!(talk().causes(), [("no-coordinator", Error)]);
        assert_eq!(
            talk().repeat(1, 0, |talk, _| talk.exchange(50000, ("FindCoordinator", 3), 1, &[], &[])).found(),
            []
        );
    }

    #[test]
    fn each_coordinator_has_its_topic() {
        let topics = ["__consumer_offsets", "__transaction_state", "__share_group_state"];
        for (key_type, wanted) in (0..).zip(topics) {
            let request = [text("Key", "billing"), int("KeyType", key_type)];
            let talk = checked().repeat(5, 1000, |talk, _| {
                talk.exchange(50000, ("FindCoordinator", 3), 1, &request, &[int("ErrorCode", 15)])
            });
            let action = talk.findings().remove(0).action;
            assert!(topics.iter().all(|topic| action.contains(topic) == (*topic == wanted)), "{action}");
        }
    }

    #[test]
    fn other_topics_are_not_weakened() {
        let action = refused(("FindCoordinator", 3), "ErrorCode", 15, 5, 1000).findings().remove(0).action;
        assert!(action.contains("topic's own min.insync.replicas"), "{action}");
    }
}

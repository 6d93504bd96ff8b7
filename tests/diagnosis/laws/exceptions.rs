//! The variants of recordings for which the law of `less_evidence` cannot hold. The other laws have no
//! exceptions.

use super::Violation;
use super::less_evidence::VANTAGES;
use super::recording::Recording;
use super::vantage::Vantage::{Blackout, Drops, OneBroker, SnapLength};
use super::vantage::{self, Vantage};

struct Exception {
    recording: &'static str,
    vantage: Vantage,
    id: &'static str,
}

/// Each has its reason in a comment.
const EXCEPTIONS: &[Exception] = &[
    // This finding is true. With all packets, one with another id says more about the same event.
    Exception {
        recording: "lost/topic_recreated.kafka-python",
        vantage: SnapLength(128),
        id: "log-truncated",
    },
    // So are these. With all packets, `broker-frozen` names the follower that the writes wait for.
    Exception { recording: "slow/broker_fenced.librdkafka", vantage: Drops(5), id: "replication-stalled" },
    Exception { recording: "slow/broker_fenced.librdkafka", vantage: OneBroker, id: "replication-stalled" },
    // These are true too. With the broker's own traffic, `broker-down` reports the same crash.
    gone("encrypted/killed_broker.librdkafka"),
    gone("further/unclean_election.librdkafka"),
    gone("slow/broker_crashed.kafka-python"),
    gone("slow/broker_crashed.kafkajs"),
    gone("slow/broker_crashed.librdkafka"),
    // These lack the handover of a restart and the return, so they cannot be told from those above.
    gone("healthy/rolling_restart.aiokafka"),
    gone("healthy/rolling_restart.kafka-python"),
];

/// Only the Metadata responses of another broker show that one has left.
const fn gone(recording: &'static str) -> Exception {
    Exception { recording, vantage: OneBroker, id: "replica-behind" }
}

/// Removes the expected violations of a variant, and adds one for each exception that is no longer needed.
pub fn apply(recording: &str, vantage: Vantage, violations: &mut Vec<Violation>) {
    for known in EXCEPTIONS.iter().filter(|known| known.recording == recording && known.vantage == vantage) {
        let is_needed = violations.iter().any(|violation| violation.id == known.id);
        violations.retain(|violation| violation.id != known.id);
        // With another seed, other packets are missing.
        if !is_needed && vantage::seed() == vantage::DEFAULT_SEED {
            let text = "the exception is no longer needed".to_owned();
            violations.push(Violation { id: known.id.to_owned(), text });
        }
    }
}

#[test]
fn each_exception_is_for_a_variant_that_is_tried() {
    for known in EXCEPTIONS {
        let mut recordings = Recording::selected(known.recording);
        assert!(recordings.any(|recording| recording.name == known.recording), "{}", known.recording);
        assert!(VANTAGES.contains(&known.vantage), "{}", known.vantage.name());
    }
}

#[test]
fn an_exception_excuses_only_its_own_violation() {
    let remaining = |vantage, ids: &[&str]| {
        let violation = |id: &&str| Violation { id: (*id).to_owned(), text: "found".to_owned() };
        let mut violations = ids.iter().map(violation).collect();
        apply("lost/topic_recreated.kafka-python", vantage, &mut violations);
        Vec::from_iter(violations.iter().map(|Violation { id, text }| format!("{id}: {text}")))
    };
    let truncated = SnapLength(128);
    assert_eq!(remaining(truncated, &["log-truncated", "api.requests"]), ["api.requests: found"]);
    assert_eq!(remaining(Blackout, &["log-truncated"]), ["log-truncated: found"]);
    if vantage::seed() == vantage::DEFAULT_SEED {
        assert_eq!(remaining(truncated, &[]), ["log-truncated: the exception is no longer needed"]);
    }
}

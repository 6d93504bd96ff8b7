//! Operation keeps failing.

use super::prelude::*;
use crate::analysis::findings::views::failures::Meaning;

pub(super) static KIND: Kind = Kind {
    id: "keeps-failing",
    severity: Error,
    title: "Operation keeps failing",
    when: when! {
        any_of: [
            "A retriable error occurs three times over 3 s, and the client never recovers. Errors with \
             their own finding do not count.",
            "The client recovers, but only after 10 s or more.",
            "An error that a client normally gets only once, such as REBALANCE_IN_PROGRESS, occurs three times over \
             15 s. The client never recovers.",
            "A client gets MEMBER_ID_REQUIRED three times, on one connection or over 1 s, and never joins with a \
             member id.",
        ],
        severity: "Error. Warning if the operation finally succeeds, the outcome is unknown, or a member \
                   is repeatedly told to rejoin.",
    },
    why: "Clients usually retry silently, so the application sees only a timeout or no progress.",
    action: "Look up the error code with `kdissect errors`.",
    reference: "Kafka protocol guide, error codes",
    explains: &[(Link::Client, &[Id::MetadataStorm, Id::ConnectionChurn, Id::ErrorBurst])],
    harm: Harm::Own,
    role: Role::Symptom,
    codes: Codes::NONE,
    proof: Proof::EXCHANGE,
};

pub(super) fn report(report: &mut Report<'_>) {
    for failure in report.failures.iter().filter(|failure| !failure.has_own_rule()) {
        if failure.meaning != Meaning::Final && failure.is_lasting() {
            let finding = super::request_refused::add(report, &KIND, failure);
            if failure.code != UNSTABLE_OFFSET_COMMIT {
                finding.refutes(&[Id::TransactionOpen]);
            }
            if failure.meaning == Meaning::Step {
                finding.and("This error is normal once, but the client kept receiving it.");
                if failure.code == MEMBER_ID_REQUIRED {
                    finding.and("Each of these JoinGroup requests had an empty member id.");
                }
                // A busy member has until its rebalance timeout to join.
                finding.rate(Warning, failure.code == REBALANCE_IN_PROGRESS);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn only_a_success_of_the_same_partition_is_a_recovery() {
        let talk = |partition| {
            let mut talk = checked().repeat(5, 1000, |talk, _| talk.produce(50000, 1, 56));
            talk.produce_to(50000, partition, records(1, 10, |_| {}));
            talk
        };
        talk(1).assert_cause("keeps-failing", Error, "KAFKA_STORAGE_ERROR for topic orders");
        assert_eq!(talk(0).found(), []);
    }

    #[test]
    fn a_member_id_must_be_used() {
        let joins = |count, pause, ports: u16| {
            checked().repeat(count, pause, |talk, number| {
                talk.group(50000 + number % ports, ("JoinGroup", 5), &[], &[int("ErrorCode", 79)]);
            })
        };
        joins(3, 0, 1).assert_cause("keeps-failing", Error, "had an empty member id");
        joins(6, 300, 6).assert_cause("keeps-failing", Error, "had an empty member id");
        assert_eq!(joins(2, 0, 1).found(), []);
        assert_eq!(joins(6, 10, 6).found(), []);
        // The coordinator holds the response until the rebalance ends.
        let mut waiting = joins(6, 300, 6);
        waiting.request(50005, "JoinGroup", 5, &[text("GroupId", "billing"), text("MemberId", "member-1")]);
        assert_eq!(waiting.found(), []);
    }
}

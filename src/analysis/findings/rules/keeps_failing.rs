//! Operation keeps failing.

use super::prelude::*;
use crate::analysis::findings::views::failures::Meaning;

pub(super) static KIND: Kind = Kind {
    id: "keeps-failing",
    severity: Error,
    title: "Operation keeps failing",
    when: when! {
        any_of: [
            "An operation gets a retriable error code that has no rule of its own at least three times over \
             3 s, and does not succeed afterwards.",
            "An operation gets such a code for 10 s or more before it succeeds.",
            "An operation gets a code that is normal once, such as MEMBER_ID_REQUIRED, at least three times \
             over 15 s, and does not succeed afterwards.",
        ],
        severity: "It is an error if the operation does not succeed. It is a warning if it does, if the \
                   capture can lack that, or if a member keeps being told to join again.",
    },
    why: "Clients retry without telling the application, which only sees a timeout or no progress.",
    action: "See `kdissect errors` for the meaning of the code.",
    reference: "Kafka protocol guide, error codes",
    explains: &[(Link::Client, &[Id::MetadataStorm, Id::ConnectionChurn, Id::ErrorBurst])],
    harm: Harm::Own,
    codes: Codes::NONE,
    proof: Proof::EXCHANGE,
};

pub(super) fn report(report: &mut Report<'_>) {
    for failure in report.failures.iter().filter(|failure| !failure.has_own_rule()) {
        if failure.meaning != Meaning::Final && failure.is_lasting() {
            let finding = super::request_refused::add(report, &KIND, failure);
            if failure.meaning == Meaning::Step {
                finding.and("this code is normal once, but the client never gets past it");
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
}

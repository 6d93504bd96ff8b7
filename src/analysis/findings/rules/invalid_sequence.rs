//! Batches out of order or duplicated.

use super::prelude::*;
use crate::analysis::findings::views::failures::{Ending, Failure};

pub(super) static KIND: Kind = Kind {
    id: "invalid-sequence",
    severity: Error,
    title: "Batches out of order or duplicated",
    when: when! {
        any_of: [
            "A broker refuses a batch with OUT_OF_ORDER_SEQUENCE_NUMBER, DUPLICATE_SEQUENCE_NUMBER or \
             UNKNOWN_PRODUCER_ID.",
        ],
        severity: "It is an error if the producer does not recover, and a warning if it does. It is info if \
                   the batch was a duplicate or only followed a refused one, unless the refusals last. A \
                   recovery within 10 s is also info after UNKNOWN_PRODUCER_ID, or if the capture can lack \
                   an earlier refusal.",
    },
    why: "The broker rejects the batches of an idempotent producer, since earlier ones are missing, or it \
          has them already.",
    action: "Check for an unclean leader election, which loses acknowledged records.",
    reference: "KIP-98 and KIP-360",
    explains: &[],
    harm: Harm::Own,
    codes: Codes::All(&[OUT_OF_ORDER_SEQUENCE_NUMBER, DUPLICATE_SEQUENCE_NUMBER, UNKNOWN_PRODUCER_ID]),
    proof: Proof::fields("baseSequence,producerId,producerEpoch,recordCount").with("pair,previous:Produce"),
};

/// A broker remembers this many batches of a producer in each partition.
const REMEMBERED: u32 = 5;

pub(super) fn report(report: &mut Report<'_>) {
    let coverage = report.cluster.coverage();
    let start = report.cluster.start();
    let mut others: foldhash::HashMap<_, Vec<&Failure>> = Default::default();
    for other in
        report.failures.iter().filter(|other| other.api == PRODUCE && !KIND.codes.contains(other.code))
    {
        others.entry((other.client, other.topic)).or_default().push(other);
    }
    for failure in report.refused(&KIND) {
        let earlier = others
            .get(&(failure.client, failure.topic))
            .into_iter()
            .flatten()
            .find(|other| precedes(other, failure));
        let in_flight = report.profiles.of(failure.client).map_or(0, |profile| profile.life.most_in_flight);
        let finding = report.add_failure(&KIND, failure);
        match (failure.code, earlier) {
            (DUPLICATE_SEQUENCE_NUMBER, _) => finding.rate(Info, !failure.persists()).advise(
                "The records are in the log already. Treat this as a success: sending them again duplicates \
                 them.",
            ),
            (UNKNOWN_PRODUCER_ID, _) => finding.advise(
                "The broker has forgotten the producer. Compare the broker's producer.id.expiration.ms \
                 and the topic's retention.ms with the longest pause between writes.",
            ),
            (_, Some(earlier)) => finding
                .and(format!("an earlier batch got {}", error_text(earlier.code)))
                .rate(Info, failure.ending <= Ending::Unknown && !failure.is_lasting())
                .advise(
                    "Look at the error of the earlier batch. The broker refuses those behind it to \
                     keep their order.",
                ),
            // A gap without a refused batch means that the broker has lost records.
            (_, None) => {
                if in_flight > REMEMBERED {
                    finding.because(
                        format!("it has up to {in_flight} requests in flight"),
                        format!(
                            "Keep max.in.flight.requests.per.connection at {REMEMBERED} or less, since the broker recognizes no \
                             older retry. {}", KIND.action
                        ),
                    );
                } else {
                    finding.lacks_cause(KIND.action);
                }
                let first = failure.evidence.first();
                let before = failure.request.time.map(|time| time - SECOND).max(start);
                finding.rate(
                    Warning,
                    failure.is_transient() && coverage.has_all_messages(failure.client, before, first),
                )
            }
        };
    }
}

/// Whether a batch for the same partition was refused for another reason, and was still outstanding.
fn precedes(other: &Failure, failure: &Failure) -> bool {
    !other.partitions.is_disjoint(&failure.partitions) && other.overlaps(&failure.evidence)
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn batches_in_flight_follow_a_refused_one() {
        assert_reported(("Produce", 9), PRODUCE_ERROR, 45, "invalid-sequence");
        let talk =
            checked().repeat(3, 10, |talk, number| talk.produce(50000, 1, [6, 45, 0][usize::from(number)]));
        assert_eq!(talk.causes(), [("invalid-sequence", Info)]);
    }

    #[test]
    fn a_refusal_that_is_long_over_explains_no_gap() {
        let talk = checked()
            .repeat(4, 2000, |talk, number| talk.produce(50000, 1, [6, 0, 45, 0][usize::from(number)]));
        assert_eq!(talk.causes(), [("invalid-sequence", Warning)]);
    }

    #[test]
    fn requests_in_flight_are_blamed_only_if_there_are_too_many() {
        let is_blamed = |count| {
            let mut talk = checked();
            let ids = Vec::from_iter((0..count).map(|_| talk.send_records(50000, &[])));
            ids.into_iter().for_each(|id| talk.confirm(50000, id, &[int(PRODUCE_ERROR, 45)]));
            talk.action("invalid-sequence").contains("max.in.flight")
        };
        assert_eq!([5, 6].map(is_blamed), [false, true]);
    }
}

//! Batches out of order or duplicated.

use super::prelude::*;
use crate::analysis::findings::views::failures::{Ending, Failure};
use crate::protocol::batches::{Batch, Producer};

pub(super) static KIND: Kind = Kind {
    id: "invalid-sequence",
    severity: Error,
    title: "Batches rejected for their sequence numbers",
    when: when! {
        any_of: [
            "A batch is rejected with OUT_OF_ORDER_SEQUENCE_NUMBER, DUPLICATE_SEQUENCE_NUMBER or \
             UNKNOWN_PRODUCER_ID.",
        ],
        severity: "Error. Warning if the producer recovers. Info for brief, harmless rejections, such as \
                   those of duplicate batches.",
    },
    why: "The broker expected another sequence number from this idempotent producer. A gap can mean lost \
          records.",
    action: "Check the producer log for an earlier batch that failed or timed out. After a failover, it can still \
             have been waiting at the old leader.",
    reference: "KIP-98 and KIP-360",
    explains: &[],
    harm: Harm::Own,
    role: Role::Damage,
    codes: Codes::All(&[OUT_OF_ORDER_SEQUENCE_NUMBER, DUPLICATE_SEQUENCE_NUMBER, UNKNOWN_PRODUCER_ID]),
    proof: Proof::fields("baseSequence,producerId,producerEpoch,recordCount")
        .with(&[Pair, Previous("Produce")]),
};

/// A broker remembers this many batches of a producer in each partition.
const REMEMBERED: u32 = 5;

const AFTER_LOSS: &str = "Check for an unclean leader election, which loses acknowledged records.";

pub(super) struct State {
    /// The last rejection of each producer and partition for a gap in the sequence numbers.
    rejections: Rows<(ClientKey, PartitionKey), Rejection, 0>,
    /// The sequence number that follows the last acknowledged batch.
    expected: Rows<(ClientKey, PartitionKey), (Producer, i32), 0>,
    /// Where a broker has rejected that very number, and so lacks the acknowledged batch.
    losses: Rows<(ClientKey, PartitionKey), (), 0>,
}

struct Rejection {
    broker: Endpoint,
    request: Stamp,
    batch: Batch,
    held: Option<HeldBatch>,
}

/// An earlier batch that another broker has not acknowledged in the capture.
struct HeldBatch {
    broker: Endpoint,
    sent: Option<Time>,
    may_lack_response: bool,
}

impl Rejection {
    /// The broker at which an earlier batch was still waiting.
    fn held_at(&self, report: &Report<'_>) -> Option<Endpoint> {
        let held = self.held.as_ref()?;
        // A capture that begins after a host has failed has no packet of it, as if they had all been missed.
        let meanwhile = Period::covering(held.sent, self.request.time);
        let was_up =
            report.availability.at(held.broker).is_some_and(|uptime| uptime.answers.overlaps(meanwhile));
        (!(held.may_lack_response && was_up)).then_some(held.broker)
    }
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State { rejections: Rows::new(budget), expected: Rows::new(budget), losses: Rows::new(budget) }
    }

    fn completed(&mut self, exchange: &Exchange, _: &Turn, _: &Cluster) {
        let Details::Produce(produce) = &exchange.details else { return };
        let Exchange { client, broker, request, .. } = *exchange;
        for row in &produce.partitions {
            let Some(batch) = row.batch else { continue };
            let key = (client, row.partition);
            if row.status == Status::Succeeded {
                if let Some(producer) = batch.producer {
                    self.expected
                        .set(key, (producer, batch.base_sequence.wrapping_add_unsigned(batch.records)));
                }
            } else if row.status == Status::Refused(OUT_OF_ORDER_SEQUENCE_NUMBER) {
                if batch
                    .producer
                    .is_some_and(|own| self.expected.get(key) == Some(&(own, batch.base_sequence)))
                {
                    self.losses.at(key);
                }
                self.rejections.set(key, Rejection { broker, request, batch, held: None });
            } else if let Some(rejection) = self.rejections.get_mut(key)
                && broker != rejection.broker
                && batch.producer == rejection.batch.producer
                && batch.base_sequence < rejection.batch.base_sequence
            {
                let may_lack_response = exchange.outcome == Outcome::Unknown;
                rejection.held = Some(HeldBatch { broker, sent: request.time, may_lack_response });
            }
        }
    }
}

impl State {
    /// The broker at which an earlier batch waited, if that explains the rejections in all partitions.
    fn held_at(&self, failure: &Failure, report: &Report<'_>) -> Option<Endpoint> {
        let brokers = failure
            .partitions
            .iter()
            .map(|partition| self.rejections.get((failure.client, *partition))?.held_at(report));
        brokers.min().flatten()
    }

    /// Whether an acknowledged record is seen to be missing from a partition of a failure.
    fn shows_loss(&self, failure: &Failure, cluster: &Cluster) -> bool {
        failure.partitions.iter().any(|partition| {
            self.losses.get((failure.client, *partition)).is_some()
                || cluster.history(*partition).is_some_and(|history| history.lost_records() > 0)
        })
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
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
        let held_at = state.held_at(failure, report);
        let action = if state.shows_loss(failure, report.cluster) { AFTER_LOSS } else { KIND.action };
        let finding = report.add_failure(&KIND, failure);
        if failure.code == OUT_OF_ORDER_SEQUENCE_NUMBER
            && earlier.is_none()
            && let Some(broker) = held_at
        {
            finding
                .and(format!("An earlier batch was still waiting for a response from {broker}."))
                .involves([Key::Broker(broker)])
                .because(
                    "The batch overtook one that was stuck at the old leader. Producers resend both.",
                    "Find out why the old leader did not respond.",
                );
            if !failure.persists() {
                finding.with_role(Role::Symptom);
            }
            continue;
        }
        match (failure.code, earlier) {
            (DUPLICATE_SEQUENCE_NUMBER, _) => finding.rate(Info, !failure.persists()).advise(
                "Treat this error as a success. The records are already in the log, and sending \
                         them again would duplicate them.",
            ),
            (UNKNOWN_PRODUCER_ID, _) => finding.because(
                "The producer's state has expired on the broker.",
                "Compare the broker's producer.id.expiration.ms and the topic's retention.ms with the \
                 longest pause between writes.",
            ),
            (_, Some(earlier)) => finding
                .and(format!("An earlier batch was rejected with {}.", error_text(earlier.code)))
                .fact("earlierError", error_text(earlier.code))
                .rate(Info, failure.ending <= Ending::Unknown && !failure.is_lasting())
                .because(
                    "To preserve the order, the broker also rejects the batches in flight behind a failed \
                     one.",
                    "Investigate the earlier batch's error.",
                ),
            (_, None) => {
                if in_flight > REMEMBERED {
                    finding.and(format!("The producer had up to {in_flight} requests in flight.")).advise(
                        format!(
                            "Keep max.in.flight.requests.per.connection at {REMEMBERED} or less, because \
                             the broker recognizes retries of only that many batches. {action}"
                        ),
                    );
                } else {
                    finding.lacks_cause(action);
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

    #[test]
    fn a_batch_that_waits_at_the_old_leader_is_not_lost() {
        for is_acknowledged in [false, true] {
            let mut talk = checked();
            let send = |talk: &mut Talk, port, sequence| {
                let batch = records(1, 1, |batch| {
                    batch.producer_id = 7;
                    batch.producer_epoch = 0;
                    batch.base_sequence = sequence;
                });
                talk.send_records(port, &[("TopicData.PartitionData.Records", batch)])
            };
            let id = send(&mut talk, 50000, 4);
            if is_acknowledged {
                talk.confirm(50000, id, &[]);
            }
            talk.broker = (3, 9092);
            let id = send(&mut talk, 50001, 5);
            talk.confirm(50001, id, &[int(PRODUCE_ERROR, 45)]);
            assert_eq!(talk.action("invalid-sequence").contains("unclean"), is_acknowledged);
        }
    }

    #[test]
    fn a_batch_that_is_not_in_the_capture_is_not_lost() {
        let blames_election = |next: i32| {
            let mut talk = checked();
            for (sequence, error) in [(4, 0), (next, 45)] {
                let batch = records(1, 1, |batch| {
                    batch.producer_id = 7;
                    batch.producer_epoch = 0;
                    batch.base_sequence = sequence;
                });
                let id = talk.send_records(50000, &[(RECORDS, batch)]);
                talk.confirm(50000, id, &[int(PRODUCE_ERROR, error)]);
            }
            talk.action("invalid-sequence").contains("unclean")
        };
        assert_eq!([5, 6].map(blames_election), [true, false]);
    }
}

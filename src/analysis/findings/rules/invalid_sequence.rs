//! Batches out of order, duplicated, or taken for duplicates.

mod acknowledged;
mod contents;

use std::collections::VecDeque;

use super::prelude::*;
use super::retry_duplicates::hash;
use crate::analysis::findings::views::failures::{Ending, Failure};
use crate::protocol::batches::Batch;
use acknowledged::{Acknowledged, Stored};
use contents::Contents;

pub(super) static KIND: Kind = Kind {
    id: "invalid-sequence",
    severity: Error,
    title: "Batches rejected for their sequence numbers",
    when: when! {
        any_of: [
            "A batch is rejected with OUT_OF_ORDER_SEQUENCE_NUMBER, DUPLICATE_SEQUENCE_NUMBER or \
             UNKNOWN_PRODUCER_ID.",
            "A batch is acknowledged with the producer, sequence number and offset of an earlier one, but has \
             another record count, or other keys, values or headers. The broker took it for a retry, and its \
             records are lost.",
        ],
        severity: "Error. Warning if the producer recovers from a rejection. Info for brief, harmless \
                   rejections, such as those of duplicate batches.",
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

static REUSED: Kind = Kind {
    title: "Records lost to a reused sequence number",
    why: "The broker discards a retry but acknowledges it, so the application gets no error.",
    action: "Fix the producer: for each partition, add the record count of each batch to baseSequence. Start again \
             at 0 only with a new producer id or epoch.",
    harm: Harm::Records,
    role: Role::Independent,
    proof: Proof::fields("baseSequence,producerId,producerEpoch,crc,recordCount,BaseOffset")
        .with(&[Pair])
        .examples(2),
    ..KIND
};

/// A broker remembers this many batches of a producer in each partition.
const REMEMBERED: usize = 5;

/// The number of lost batches of a client and topic whose retries are recognized.
const RECENT_LOSSES: usize = 32;

const AFTER_LOSS: &str = "Check for an unclean leader election, which loses acknowledged records.";

pub(super) struct State {
    /// The last rejection of each producer and partition for a gap in the sequence numbers.
    rejections: Rows<(ClientKey, PartitionKey), Rejection, 0>,
    acknowledged: Acknowledged,
    contents: Contents,
    /// Where a broker has rejected the number that follows an acknowledged batch, and so lacks that batch.
    losses: Rows<(ClientKey, PartitionKey), (), 0>,
    /// The first batch after which a rejected sequence number went up by one, although the batch had more records.
    miscounts: Rows<(ClientKey, PartitionKey), Miscount, 0>,
    reuses: Rows<(ClientKey, TopicKey), Reuse, 512>,
}

#[derive(Clone, Copy)]
struct Miscount {
    sequence: i32,
    records: u32,
}

/// The new batches that a broker took for retries.
struct Reuse {
    evidence: Evidence,
    records: u64,
    /// The first batch that was taken for the original, and its partition.
    original: Stored,
    partition: PartitionKey,
    /// Hashes of the last lost batches, so that their retries do not count again.
    recent: VecDeque<u64>,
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
        State {
            rejections: Rows::new(budget),
            acknowledged: Acknowledged::new(budget),
            contents: Contents::new(budget),
            losses: Rows::new(budget),
            miscounts: Rows::new(budget),
            reuses: Rows::new(budget),
        }
    }

    fn requested(&mut self, exchange: &Exchange, frame: &[u8], _: &Cluster) {
        let Details::Produce(produce) = &exchange.details else { return };
        for row in &produce.partitions {
            if let Some(batch) = row.batch.filter(|batch| batch.producer.is_some())
                && let Some(bytes) = frame.get(row.place.clone())
            {
                self.contents.add(exchange.request, &batch, bytes);
            }
        }
    }

    fn completed(&mut self, exchange: &Exchange, _: &Turn, _: &Cluster) {
        let Details::Produce(produce) = &exchange.details else { return };
        let Exchange { client, broker, request, .. } = *exchange;
        for row in &produce.partitions {
            let Some(batch) = row.batch else { continue };
            let key = (client, row.partition);
            let digest = self.contents.take(request, &batch);
            if row.status == Status::Succeeded {
                if let Some(mut new) = Stored::of(exchange, &batch, row.base_offset, digest)
                    && let Some(original) = self.acknowledged.add(key, &mut new, &self.contents)
                    // The topics that the budget has no room for look like one.
                    && row.partition.topic != TopicKey::OTHERS
                {
                    self.add_reuse(exchange, row.partition, original, &new);
                }
            } else if row.status == Status::Refused(UNKNOWN_PRODUCER_ID) {
                // Before KIP-360, a producer starts again at 0 in the same epoch, and so do the offsets of a new topic.
                if let Some(producer) = batch.producer {
                    self.acknowledged.forget(key, producer);
                }
            } else if row.status == Status::Refused(OUT_OF_ORDER_SEQUENCE_NUMBER) {
                self.compare_rejected(key, &batch);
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
    #[cold]
    fn add_reuse(&mut self, exchange: &Exchange, partition: PartitionKey, original: Stored, lost: &Stored) {
        let new = || Reuse {
            evidence: Evidence::default(),
            records: 0,
            original,
            partition,
            recent: VecDeque::new(),
        };
        let Some(reuse) = self.reuses.at_or((exchange.client, partition.topic), new) else { return };
        let content = lost.digest.ok_or(lost.crc);
        let identity = hash((original.message, partition, content));
        if reuse.recent.contains(&identity) {
            return;
        }
        reuse.recent.truncate(RECENT_LOSSES - 1);
        reuse.recent.push_front(identity);
        reuse.evidence.cite(reuse.original.message);
        reuse.evidence.add_occurrence(exchange.last());
        reuse.records += u64::from(lost.records);
    }

    /// Compares a batch that was out of order with the batch before it.
    #[cold]
    fn compare_rejected(&mut self, key: (ClientKey, PartitionKey), batch: &Batch) {
        let Some(producer) = batch.producer else { return };
        let (sequence, records) = if let Some(last) = self.acknowledged.last(key, producer) {
            if batch.base_sequence == following(last.sequence, last.records) {
                self.losses.at(key);
            }
            (last.sequence, last.records)
        } else if let Some(Rejection { batch: last, .. }) = self.rejections.get(key)
            && last.producer == batch.producer
        {
            (last.base_sequence, last.records)
        } else {
            return;
        };
        if records > 1 && batch.base_sequence == following(sequence, 1) {
            self.miscounts.at_or(key, || Miscount { sequence, records });
        }
    }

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

/// The sequence number after some records. It goes on at 0 after the highest int32.
fn following(sequence: i32, records: u32) -> i32 {
    sequence.wrapping_add_unsigned(records) & i32::MAX
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    report_reuses(state, report);
    report_rejections(state, report);
}

fn report_reuses(state: &State, report: &mut Report<'_>) {
    let cluster = report.cluster;
    for ((client, topic), Reuse { evidence, records, original, partition, .. }) in state.reuses.iter() {
        let Stored { producer, sequence, offset: Some(offset), .. } = *original else { continue };
        let name = short(cluster.topic_name(topic));
        let symptom = format!(
            "The broker acknowledged {} for topic {name} with the offsets of earlier records.",
            counted(*records, "record")
        );
        report
            .add(&REUSED, client, evidence, symptom)
            .and(format!(
                "Producer {} (epoch {}) sent sequence {sequence} to {} more than once, and got offset {offset} each time.",
                producer.id,
                producer.epoch,
                short(&cluster.partition_name(*partition))
            ))
            .and("The batches have different records.")
            .infer("The producer reuses sequence numbers, so the broker took new batches for retries and did not store them.")
            .involves([Key::Topic(topic)])
            .in_brief(format!("{} lost", counted(*records, "record")))
            .with_figure(*records)
            .with_toll(*records, "lost")
            .fact("topic", name)
            .fact("producerId", producer.id)
            .fact("sequence", sequence)
            .known("lostRecords", i64::try_from(*records).ok());
    }
}

fn report_rejections(state: &State, report: &mut Report<'_>) {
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
        let miscount = failure.partitions.iter().find_map(|key| state.miscounts.get((failure.client, *key)));
        let finding = report.add_failure(&KIND, failure);
        if failure.code == OUT_OF_ORDER_SEQUENCE_NUMBER
            && let Some(&Miscount { sequence, records }) = miscount
        {
            finding
                .and(format!(
                    "After a batch of {records} records with sequence {sequence}, the producer sent sequence {} instead of {}.",
                    following(sequence, 1),
                    following(sequence, records)
                ))
                .with_role(Role::Independent)
                .because(
                    "The producer increases the sequence number by one for each batch, instead of by one for each record.",
                    REUSED.action,
                );
            continue;
        }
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
                if in_flight as usize > REMEMBERED {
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
    use crate::protocol::encode::record_values::{Header, Record, Records};
    use crate::support::budget::Budget;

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

    type Change = fn(&mut Record);

    /// A batch of an idempotent producer.
    #[derive(Clone, Copy)]
    struct Sent {
        producer: i64,
        epoch: i16,
        sequence: i32,
        count: usize,
        /// The size of each value.
        size: usize,
        /// The age of its timestamps, in milliseconds.
        age: i64,
        codec: i16,
        /// Changes its last record.
        change: Change,
    }

    const FIRST: Sent =
        Sent { producer: 7, epoch: 0, sequence: 0, count: 3, size: 1, age: 0, codec: 0, change: |_| {} };

    impl Sent {
        /// Sends it, and answers with an offset or an error code.
        fn send(self, talk: &mut Talk, port: u16, answer: Result<i64, i64>) {
            let batch = records(self.count, self.size, |batch| {
                batch.producer_id = self.producer;
                batch.producer_epoch = self.epoch;
                batch.base_sequence = self.sequence;
                batch.base_timestamp -= self.age;
                batch.max_timestamp -= self.age;
                batch.attributes = self.codec;
                if let Records::Values(all) = &mut batch.records {
                    (self.change)(all.last_mut().unwrap());
                }
            });
            let id = talk.send_records(port, &[(RECORDS, batch)]);
            let offset = int("Responses.PartitionResponses.BaseOffset", answer.unwrap_or(-1));
            talk.confirm(port, id, &[offset, int(PRODUCE_ERROR, answer.err().unwrap_or(0))]);
        }
    }

    fn lost_records(talk: Talk) -> u64 {
        let reuses = talk.findings().into_iter().filter(|found| found.kind.title == super::REUSED.title);
        reuses.map(|found| found.toll.unwrap().records).sum()
    }

    #[test]
    fn only_other_records_with_the_same_sequence_and_offset_are_lost() {
        let lost = |second: Sent, port, offset| {
            let mut talk = checked();
            FIRST.send(&mut talk, 50000, Ok(40));
            second.send(&mut talk, port, Ok(offset));
            lost_records(talk)
        };
        let other = Sent { size: 2, age: 5, ..FIRST };
        assert_eq!([lost(other, 50000, 40), lost(other, 50001, 40), lost(other, 50000, 43)], [3, 3, 0]);
        for harmless in [FIRST, Sent { epoch: 1, ..other }, Sent { producer: 8, ..other }] {
            assert_eq!(lost(harmless, 50000, 40), 0);
        }
    }

    /// The records that are lost if all batches get the same offset.
    fn lost_of(batches: &[Sent], mut talk: Talk) -> u64 {
        batches.iter().for_each(|batch| batch.send(&mut talk, 50000, Ok(40)));
        lost_records(talk)
    }

    #[test]
    fn a_retry_has_the_same_records_whatever_its_timestamps_and_codec() {
        let changes: [(Change, u64); 6] = [
            (|_| {}, 0),
            (|record| record.timestamp_delta = -70_000, 0),
            (|record| record.value = Some(b"w".to_vec()), 3),
            (|record| record.value = None, 3),
            (|record| record.key = Some(Vec::new()), 3),
            (|record| record.headers.push(Header::default()), 3),
        ];
        for (index, (change, lost)) in changes.into_iter().enumerate() {
            for (first, second, age) in [(0, 0, 0), (0, 0, 5), (1, 1, 0), (1, 1, 5), (0, 3, 5), (3, 0, 0)] {
                let batches = [Sent { codec: first, ..FIRST }, Sent { codec: second, age, change, ..FIRST }];
                assert_eq!(lost_of(&batches, checked()), lost, "change {index}, {first} {second} {age}");
            }
        }
    }

    #[test]
    fn the_retry_of_a_lost_batch_does_not_count_again() {
        let [second, third] = [2, 3].map(|size| Sent { size, ..FIRST });
        let batches = [FIRST, second, third, Sent { age: 5, ..second }, Sent { age: 5, ..third }];
        assert_eq!(lost_of(&batches, checked()), 6);
    }

    #[test]
    fn a_truncated_batch_is_lost_only_by_its_count() {
        let lost = |second: Sent| {
            let mut talk = checked();
            talk.snap_length = 400;
            lost_of(&[Sent { size: 200, ..FIRST }, Sent { size: 200, age: 5, ..second }], talk)
        };
        assert_eq!([lost(FIRST), lost(Sent { count: 4, ..FIRST })], [0, 4]);
    }

    #[test]
    fn without_the_first_batch_only_a_difference_between_later_ones_is_a_loss() {
        let lost = |sizes: [usize; 2]| {
            let mut talk = checked();
            let first = Sent { codec: 1, ..FIRST };
            first.send(&mut talk, 50000, Ok(40));
            for sequence in 0..70 {
                Sent { producer: 8, sequence, count: 1, ..first }.send(
                    &mut talk,
                    50000,
                    Ok(43 + i64::from(sequence)),
                );
            }
            lost_of(
                &[Sent { size: sizes[0], age: 5, ..first }, Sent { size: sizes[1], age: 9, ..first }],
                talk,
            )
        };
        assert_eq!([[1, 1], [2, 2], [2, 3]].map(lost), [0, 0, 3]);
    }

    #[test]
    fn the_limit_of_producers_is_reported() {
        let limits = |producers: i64| {
            let budget = Budget::default();
            let mut talk = checked_within(&budget);
            for index in 0..6 * producers {
                let sent =
                    Sent { producer: index % producers, sequence: 3 * (index / producers) as i32, ..FIRST };
                sent.send(&mut talk, 50000, Ok(3 * index));
            }
            assert_eq!(lost_records(talk), 0);
            Vec::from_iter(budget.incomplete().iter().map(|limit| limit.what.contains("16 producers")))
        };
        assert_eq!([16, 17].map(limits), [vec![], vec![true]]);
    }

    #[test]
    fn a_producer_that_the_broker_has_forgotten_starts_again() {
        let mut talk = checked();
        FIRST.send(&mut talk, 50000, Ok(0));
        Sent { sequence: 3, size: 2, age: 5, ..FIRST }.send(&mut talk, 50000, Err(59));
        Sent { size: 2, age: 5, ..FIRST }.send(&mut talk, 50000, Ok(0));
        assert_eq!(lost_records(talk), 0);
    }

    /// Three producers share a client id. They retry, get new epochs and leaders, and the capture misses some batches.
    #[test]
    fn exactly_the_records_that_a_broker_discards_are_lost() {
        let mut total = 0;
        for seed in 0..12 {
            let mut random = fastrand::Rng::with_seed(seed);
            let has_bug = seed % 2 == 1;
            let mut talk = checked();
            talk.replicas((1, 0), &[1, 2, 3], &[1, 2, 3], &[]);
            let mut next = [7, 8, 9].map(|producer| Sent { producer, sequence: i32::MAX - 9, ..FIRST });
            // The batches that the broker remembers, with their offsets, if the capture has them.
            let mut remembered: [Vec<Option<(Sent, i64)>>; 3] = Default::default();
            let mut port = 50000;
            let mut end = 100;
            let mut discarded = 0;
            for step in 1..60 {
                let index = random.usize(..3);
                let earlier = random.choice(remembered[index].iter().rev().take(5)).copied().flatten();
                match (random.u8(..10), earlier) {
                    (0, _) => {
                        next[index].epoch += 1;
                        next[index].sequence = 0;
                        remembered[index].clear();
                    }
                    (1, _) => {
                        next[index].send(&mut talk, port, Err(6));
                        talk.broker = (random.u8(2..5), 9092);
                        port += 1;
                    }
                    (2 | 3, Some((batch, offset))) => batch.send(&mut talk, port, Ok(offset)),
                    (4, Some((batch, offset))) if has_bug => {
                        Sent { size: step, age: 1000 + step as i64, ..batch }.send(
                            &mut talk,
                            port,
                            Ok(offset),
                        );
                        discarded += batch.count as u64;
                    }
                    (choice, _) => {
                        let batch = Sent { count: random.usize(1..4), age: 100 - step as i64, ..next[index] };
                        if choice == 5 {
                            remembered[index].push(None);
                        } else {
                            batch.send(&mut talk, port, Ok(end));
                            remembered[index].push(Some((batch, end)));
                        }
                        next[index].sequence = super::following(batch.sequence, batch.count as u32);
                        end += batch.count as i64;
                    }
                }
            }
            total += discarded;
            assert_eq!(lost_records(talk), discarded, "seed {seed}");
        }
        assert!(total > 0);
    }

    #[test]
    fn a_sequence_that_counts_batches_is_named() {
        let is_named = |first: Sent, answer, sequence| {
            let mut talk = checked();
            first.send(&mut talk, 50000, answer);
            Sent { sequence, ..FIRST }.send(&mut talk, 50000, Err(45));
            talk.details().iter().any(|(_, detail)| detail.contains("by one for each batch"))
        };
        assert!(is_named(FIRST, Ok(0), 1) && is_named(FIRST, Err(45), 1));
        assert!(is_named(Sent { sequence: i32::MAX, ..FIRST }, Ok(0), 0));
        assert!(!is_named(FIRST, Ok(0), 3) && !is_named(FIRST, Ok(0), 4));
        assert!(!is_named(Sent { count: 1, ..FIRST }, Ok(0), 1));
        assert!(!is_named(Sent { epoch: 1, ..FIRST }, Ok(0), 1));
    }
}

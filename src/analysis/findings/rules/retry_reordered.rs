//! Retries reorder batches.

use super::prelude::*;
use super::retry_duplicates::{hash, is_scrubbed, records_of};
use crate::analysis::events::Batch;
use crate::analysis::processes::must_be_one;

pub(super) static KIND: Kind = Kind {
    id: "retry-reordered",
    severity: Warning,
    title: "Retries reorder batches",
    when: when! {
        any_of: [
            "A non-idempotent producer's batch fails, and a later batch is written to the same partition \
             before the retry succeeds.",
        ],
        severity: "Always a warning.",
    },
    why: "Consumers see the records in a different order than they were sent.",
    action: "Set enable.idempotence=true and acks=all. Or set max.in.flight.requests.per.connection=1, which \
             lowers throughput.",
    reference: "Kafka documentation, max.in.flight.requests.per.connection",
    explains: &[],
    harm: Harm::Records,
    role: Role::Damage,
    codes: Codes::NONE,
    proof: Proof::fields("crc,BaseOffset").with(&[Pair]).examples(3),
};

/// The number of failed batches that are kept for each producer and partition.
const WINDOW: usize = 8;

/// Equal records that are created later than this are taken for a value that recurs. It is KafkaJS's `maxRetryTime`.
const LONGEST_BACKOFF_MS: i64 = 30_000;

pub(super) struct State {
    failed: Rows<(ClientKey, PartitionKey), Vec<Failed>, { WINDOW * size_of::<Failed>() }>,
    found: Rows<(ClientKey, TopicKey), Reordered>,
    /// The hashes of the records in the requests that wait for a response, by their numbers.
    contents: Rows<(u64, PartitionKey), u64, 0>,
}

struct Failed {
    request: u64,
    time: Option<Time>,
    connection: u64,
    crc: u32,
    content: Option<u64>,
    timestamp: i64,
    overtaker: Option<Overtaker>,
}

#[derive(Clone, Copy)]
struct Overtaker {
    request: u64,
    connection: u64,
    offset: i64,
}

/// The batches of a topic, and the offsets of the first one and of the batch that overtook it.
struct Reordered {
    evidence: Evidence,
    partition: PartitionKey,
    offset: i64,
    overtaker: i64,
    /// The time of the first failed attempt, whose cause can be over by the retry.
    onset: Option<Time>,
}

impl Failed {
    /// Whether a batch can be its retry. librdkafka appends newer records to one, and KafkaJS gives it a new time.
    fn is_like(&self, batch: &Batch, content: Option<u64>) -> bool {
        let is_soon = batch.base_timestamp.saturating_sub(self.timestamp) <= LONGEST_BACKOFF_MS;
        self.crc == batch.crc
            || self.timestamp == batch.base_timestamp
            || is_soon && content.is_some() && self.content == content
    }
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State { failed: Rows::new(budget), found: Rows::new(budget), contents: Rows::new(budget) }
    }

    fn requested(&mut self, exchange: &Exchange, frame: &[u8], cluster: &Cluster) {
        // Equal records can also be a value that recurs. Only KafkaJS needs them compared, and it names no software.
        if cluster.software(exchange.client).is_some() {
            return;
        }
        let Details::Produce(produce) = &exchange.details else { return };
        for sent in &produce.partitions {
            let bytes = frame.get(sent.place.clone());
            // Looking for filler means decompressing, so it is left to the batches that can be retries.
            let may_be_retry =
                self.failed.get((exchange.client, sent.partition)).is_some_and(|all| !all.is_empty());
            if let Some(batch) = sent.batch.filter(|batch| batch.producer.is_none())
                && let Some(records) = bytes.and_then(|bytes| records_of(&batch, bytes))
                && !(may_be_retry && is_scrubbed(&batch, bytes))
            {
                self.contents.set((exchange.request.number, sent.partition), hash(records));
            }
        }
    }

    fn produced(&mut self, exchange: &Exchange, produce: &Produce, _: &Cluster) {
        let Exchange { client, connection, request: Stamp { number: request, .. }, .. } = *exchange;
        for sent in &produce.partitions {
            let Some(batch) = sent.batch.as_ref().filter(|batch| batch.producer.is_none()) else { continue };
            let content = self.contents.remove((request, sent.partition));
            if sent.status.code().is_some() || matches!(exchange.outcome, Outcome::Unanswered(_)) {
                let Some(all) = self.failed.at((client, sent.partition)) else { continue };
                if !all.iter().any(|one| one.is_like(batch, content)) {
                    all.drain(..all.len().saturating_sub(WINDOW - 1));
                    all.push(Failed {
                        request,
                        time: exchange.request.time,
                        connection,
                        crc: batch.crc,
                        content,
                        timestamp: batch.base_timestamp,
                        overtaker: None,
                    });
                }
            } else if let Some(offset) = sent.base_offset {
                self.written(exchange, sent.partition, batch, content, offset);
            }
        }
    }
}

impl State {
    fn written(
        &mut self,
        exchange: &Exchange,
        partition: PartitionKey,
        batch: &Batch,
        content: Option<u64>,
        offset: i64,
    ) {
        let Exchange { client, connection, request, .. } = *exchange;
        let Some(all) = self.failed.get_mut((client, partition)) else { return };
        let retried = all.iter().position(|one| one.is_like(batch, content)).map(|place| all.remove(place));
        for earlier in
            all.iter_mut().filter(|one| one.request < request.number && one.timestamp < batch.base_timestamp)
        {
            earlier.overtaker.get_or_insert(Overtaker { request: request.number, connection, offset });
        }
        let Some(failed @ Failed { overtaker: Some(later), .. }) = retried else { return };
        let is_own =
            must_be_one(later.connection, failed.connection) || must_be_one(later.connection, connection);
        if later.offset >= offset || !is_own {
            return;
        }
        let new = || Reordered {
            evidence: Evidence::default(),
            partition,
            offset,
            overtaker: later.offset,
            onset: failed.time,
        };
        if let Some(Reordered { evidence, .. }) = self.found.at_or((client, partition.topic), new) {
            evidence.cite(failed.request);
            evidence.cite(later.request);
            evidence.add_occurrence(request);
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let cluster = report.cluster;
    for ((client, topic), Reordered { evidence, partition, offset, overtaker, onset }) in state.found.iter() {
        let detail = format!("A retry wrote records to {} out of order.", cluster.partition_name(*partition));
        let action = if report.library(client).has("enable.idempotence") {
            KIND.action
        } else {
            "Wait for each acknowledgment before sending more records to the same partition. A retry can \
             still write records twice."
        };
        // Duplicates have the same remedy, which need not be given twice.
        let mut duplicates =
            report.findings.iter().filter(|other| other.kind.is_among(&[Id::RetryDuplicates]));
        let role = if duplicates.any(|other| other.keys.contains(&Key::Client(client))) {
            Role::Symptom
        } else {
            KIND.role
        };
        report
            .add(&KIND, client, evidence, detail)
            .with_role(role)
            .and(format!(
                "The batch at offset {offset} was first sent before the batch at offset {overtaker}."
            ))
            .and("The producer is not idempotent.")
            .advise(action)
            .may_begin_at(*onset)
            .involves([Key::Partition(*partition)])
            .fact("topic", cluster.topic_name(topic))
            .fact("offsets", vec![*overtaker, *offset])
            .fact("examplePartition", partition.index);
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn the_retry_must_come_after_a_later_batch() {
        const NOT_LEADER_OR_FOLLOWER: i64 = 6;
        // The records of the batches are told apart by their sizes.
        let is_found = |sizes: [usize; 3], times: [i64; 3]| {
            let mut talk = checked();
            for (offset, (size, created)) in (-1..).zip(sizes.into_iter().zip(times)) {
                let id = talk.send_records(
                    50000,
                    &[(RECORDS, records(1, size, |batch| batch.base_timestamp += created))],
                );
                let error = if offset < 0 { NOT_LEADER_OR_FOLLOWER } else { 0 };
                talk.confirm(
                    50000,
                    id,
                    &[int(PRODUCE_ERROR, error), int("Responses.PartitionResponses.BaseOffset", offset)],
                );
            }
            talk.found().contains(&("retry-reordered", 1))
        };
        assert!(is_found([1, 2, 1], [1, 2, 1]));
        assert!(is_found([1, 2, 1], [1, 2, 3]), "a retry with a new time");
        assert!(is_found([1, 2, 3], [1, 2, 1]), "a retry with more records");
        assert!(!is_found([1, 2, 1], [1, 2, 600_000]), "a value that recurs");
        assert!(!is_found([1, 1, 2], [1, 1, 2]));
        assert!(!is_found([1, 1, 2], [1, 2, 3]));
        assert!(!is_found([1, 2, 3], [1, 2, 3]));
    }

    #[test]
    fn a_pause_explains_a_late_retry_only_if_the_first_attempt_failed_during_it() {
        const NOT_ENOUGH_REPLICAS: i64 = 19;
        let is_explained = |fails_during_pause: bool| {
            let mut talk = checked();
            talk.replicas((1, 0), &[1, 2], &[1, 2], &[]);
            talk.broker = (3, 9092);
            talk.exchange(50001, ("ListOffsets", 5), 1, &[], &[]);
            let id = talk.request(50001, "ListOffsets", 5, &[]);
            talk.broker = (2, 9092);
            talk.wait(5000);
            if fails_during_pause {
                talk.produce(50000, 1, NOT_ENOUGH_REPLICAS);
            }
            talk.response(50001, "ListOffsets", 5, &[], id);
            // This is beyond the aftermath of the pause.
            talk.wait(11_000);
            talk.produce(50000, 1, NOT_ENOUGH_REPLICAS);
            talk.produce_to(50000, 0, records(1, 2, |batch| batch.base_timestamp += 1));
            let id = talk.send_records(50000, &[]);
            talk.confirm(50000, id, &[int("Responses.PartitionResponses.BaseOffset", 1)]);
            talk.findings().iter().find(|found| found.kind.id == "retry-reordered").unwrap().cause.is_some()
        };
        assert_eq!([true, false].map(is_explained), [true, false]);
    }
}

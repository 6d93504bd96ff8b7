//! Retries without idempotence duplicate records.

use std::{collections::VecDeque, hash::BuildHasher, ops::Range};

use super::prelude::*;
use crate::analysis::events::Batch;
use crate::analysis::findings::Finding;
use crate::analysis::findings::tools::batch_copies::BatchCopies;
use crate::analysis::findings::tools::episode_log::note;
use crate::analysis::processes::{Channel, Continuity, LastUse};
use crate::capture::tcp::EndFlag;
use crate::inspect::scrub::is_filler;
use crate::protocol::codec::record::record;
use crate::protocol::codec::record_batch::RECORD_BATCH_OVERHEAD;
use crate::protocol::compression::Codec;
use crate::protocol::schema::error_codes::{Appended, described};

pub(super) static KIND: Kind = Kind {
    id: "retry-duplicates",
    severity: Error,
    title: "Retries without idempotence can duplicate records",
    when: when! {
        any_of: [
            "A non-idempotent producer gets no response and successfully resends the records. The first \
             attempt may also have been written.",
            "The producer resends records after REQUEST_TIMED_OUT or NOT_ENOUGH_REPLICAS_AFTER_APPEND.",
            "The producer resends records after an error such as NOT_LEADER_OR_FOLLOWER. The failed \
             response has a base offset, or the offsets have a gap that could hold the first attempt.",
        ],
        severity: "Error if the responses show that both attempts were written. Info if the first attempt \
                   got only a TCP reset. Otherwise a warning.",
    },
    why: "The broker cannot deduplicate the retry. If the first attempt was written, consumers receive the \
          records twice.",
    action: "Set enable.idempotence=true and acks=all, and find out why the first attempt failed or timed out.",
    reference: "KIP-98",
    explains: &[],
    harm: Harm::Records,
    role: Role::Damage,
    codes: Codes::NONE,
    proof: Proof::fields("crc,producerId,recordCount,BaseOffset").with(&[Pair]).examples(2),
};

/// The number of batches that can wait for a retry, for each producer and partition. Five are in flight by
/// default. With more, a retry can be missed, so the count of duplicates is a lower bound.
const WINDOW: usize = 8;
/// The time after which the same records on a new connection are a retry.
const RECONNECT: Duration = Duration::from_millis(20);
/// The shortest time that a client waits for a response on a connection that works.
pub(super) const PATIENCE: Duration = Duration::from_secs(1);
/// The bytes before the key of a message with magic 0. With magic 1, a timestamp follows.
const MESSAGE_OVERHEAD: usize = 18;
/// The largest compressed records that are kept until their response, and their largest decompressed size. Larger
/// ones are recognized only if the retry has the same bytes.
const MAX_COPY: usize = 16 << 10;
const MAX_DECOMPRESSED: usize = 1 << 20;

/// The last version of Produce that KafkaJS sends.
const LAST_OF_KAFKAJS: i16 = 7;

const UNPROVEN: &str = "No Produce response shows whether both attempts were written.";

pub(super) struct State {
    writers: Rows<(ClientKey, PartitionKey), Writer, 768>,
    /// The compressed records of the latest requests, by [`Content::hash`]. For a retry, librdkafka appends newer
    /// records to the batch, which changes all compressed bytes.
    copies: BatchCopies<u64>,
    found: Rows<(ClientKey, TopicKey), Duplicates, 448>,
    /// The last connection that the broker's side reset while a batch had no response. Its end is reported next.
    reset: Option<u64>,
    /// Those of them whose last data was never acknowledged.
    rejected: Rows<u64, (), 0>,
}

#[derive(Default)]
struct Writer {
    /// The batches without a certain outcome.
    doubtful: VecDeque<Attempt>,
    /// The offset after the last acknowledged batch, and the time of that response.
    end: Option<i64>,
    end_time: Option<Time>,
    /// The hash of that batch. If the application sends equal records anyway, a retry must also have their time.
    last_hash: u64,
    newest_connection: u64,
    /// Whether offsets have gone to writes that are not in the capture, so that a gap is no sign of a duplicate.
    has_unseen_rivals: bool,
}

#[derive(Clone, Copy)]
struct Attempt {
    request: u64,
    time: Option<Time>,
    /// Only connections that have written to the partition count as in use.
    used: LastUse,
    records: u32,
    content: Content,
    /// The earlier request with the same records.
    repeats: Option<u64>,
    /// Whether that has another timestamp, and neither an error nor a new connection lies between the two.
    may_be_chance: bool,
    failure: Option<FailedWrite>,
    /// Whether its connection has ended without a response.
    is_unanswered: bool,
    /// The attempt with the same records that has been acknowledged.
    twin: Option<Twin>,
}

#[derive(Clone, Copy)]
struct FailedWrite {
    code: i16,
    appended: Appended,
    /// The base offset in the response. It proves the append, but not that the records survived.
    offset: Option<i64>,
    /// Whether that offset is not from the response, but from the gap before the next one.
    is_located: bool,
}

/// A retry at an offset that leaves room for the first attempt. A producer outside the capture can leave such a gap too.
#[derive(Clone, Copy)]
struct Suspicion {
    partition: PartitionKey,
    /// `None` if the first attempt got no response.
    failure: Option<FailedWrite>,
    /// The offset of the retry.
    offset: i64,
    gap: Gap,
}

/// The other one of two attempts with the same records.
#[derive(Clone, Copy)]
struct Twin {
    connection: u64,
    request: u64,
    records: u32,
    /// `None` if it may not have been written.
    offset: Option<i64>,
}

/// The offsets before a retry where the first attempt would be: those that its response has named, or else all since the
/// last acknowledged batch of the producer.
#[derive(Clone, Copy)]
struct Gap {
    start: i64,
    length: i64,
    /// The number of them that were acknowledged to other producers.
    taken: u64,
}

/// The identity of the records of a batch.
#[derive(Clone, Copy)]
struct Content {
    /// The hash of the bytes after the header, in which some clients set new times for a retry.
    hash: u64,
    length: usize,
    timestamp: i64,
}

#[derive(Default)]
struct Duplicates {
    evidence: Evidence,
    records: i64,
    involved: Vec<Key>,
    /// The time of the first attempt of the first duplicate. After a long backoff, its cause is over by the retry.
    onset: Option<Time>,
    /// Whether any retry is not known to follow a timeout.
    has_other_failure: bool,
    /// Whether any retry is more than two records that can be equal by chance.
    has_clear_retry: bool,
    /// The connections of the first attempts.
    connections: Vec<u64>,
    /// The partition and the two offsets of the first duplicate.
    offsets: Option<(PartitionKey, i64, i64)>,
    suspicion: Option<Suspicion>,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State {
            writers: Rows::new(budget),
            copies: BatchCopies::new(budget, MAX_COPY),
            found: Rows::new(budget),
            reset: None,
            rejected: Rows::new(budget),
        }
    }

    fn requested(&mut self, exchange: &Exchange, frame: &[u8], _: &Cluster) {
        let Details::Produce(produce) = &exchange.details else { return };
        if produce.acks == Some(0) {
            return;
        }
        for sent in &produce.partitions {
            let Some(batch) = sent.batch.filter(|batch| batch.producer.is_none()) else { continue };
            let Some(writer) = self.writers.at((exchange.client, sent.partition)) else { return };
            let records = frame.get(sent.place.clone()).and_then(|bytes| records_of(&batch, bytes));
            let content = Content {
                // The checksum stands in for records that the capturer cut off.
                hash: records.map_or_else(|| hash((batch.crc, batch.size)), hash),
                length: records.map_or(0, <[u8]>::len),
                timestamp: batch.base_timestamp,
            };
            let is_repeated = |attempt: &Attempt| {
                let earlier = attempt.content;
                let has_same_time = earlier.timestamp == content.timestamp && content.timestamp > 0;
                if earlier.hash == content.hash {
                    let is_real = || !is_scrubbed(&batch, frame.get(sent.place.clone()));
                    if has_same_time {
                        // Two instances of an application can write at the same time.
                        return attempt.has_failed(exchange.request.time) || is_real();
                    }
                    // KafkaJS sets a new time for a retry. After a timeout of its own, it keeps the connection.
                    let may_be_kafkajs = exchange.version <= LAST_OF_KAFKAJS
                        && writer.doubtful.back().is_some_and(|last| last.request == attempt.request);
                    return (attempt.is_interrupted_before(exchange) || may_be_kafkajs)
                        && content.hash != writer.last_hash
                        && is_real();
                }
                has_same_time
                    && records.is_some_and(|records| match batch.codec {
                        0 => earlier.is_start_of(records),
                        codec => earlier.is_start_of_compressed(codec, records, &self.copies),
                    })
            };
            let find = |is_unlikely: bool| {
                writer.doubtful.iter().find(|earlier| {
                    earlier.is_unlikely() == is_unlikely
                        && earlier.is_given_up_by(exchange)
                        && is_repeated(earlier)
                })
            };
            let first = find(false).or_else(|| find(true));
            let repeats = first.map(|first| first.request);
            let may_be_chance = first.is_some_and(|first| {
                first.content.timestamp != content.timestamp && !first.is_interrupted_before(exchange)
            });
            writer.newest_connection = writer.newest_connection.max(exchange.connection);
            let attempt = Attempt {
                request: exchange.request.number,
                time: exchange.request.time,
                used: LastUse { channel: Channel::of(exchange), newest_connection: writer.newest_connection },
                records: batch.records,
                content,
                repeats,
                may_be_chance,
                failure: None,
                is_unanswered: false,
                twin: None,
            };
            if let Some(records) = records
                && batch.codec != 0
                && batch.magic == 2
            {
                self.copies.add(content.hash, records);
            }
            // The oldest batch is retried first, so it is the one to keep.
            if writer.doubtful.len() == WINDOW {
                let unlikely =
                    writer.doubtful.iter().rposition(|one| one.is_unlikely() && Some(one.request) != repeats);
                // A failed attempt and its retry can be any number of requests apart.
                let mut later =
                    writer.doubtful.iter().enumerate().skip(if repeats.is_some() { WINDOW / 2 } else { 1 });
                let ordinary = later
                    .find(|(_, one)| one.repeats.is_none() && one.failure.is_none())
                    .map(|(index, _)| index);
                writer.doubtful.remove(unlikely.or(ordinary).unwrap_or(WINDOW / 2));
            }
            writer.doubtful.reserve_exact(1);
            writer.doubtful.push_back(attempt);
        }
    }

    fn closed(&mut self, closed: &Closed<'_>, _: &Cluster) {
        if self.reset == Some(closed.connection.number) && !closed.flows[0].is_acknowledged {
            self.rejected.at(closed.connection.number);
        }
    }

    fn produced(&mut self, exchange: &Exchange, produce: &Produce, cluster: &Cluster) {
        if let Outcome::Unanswered(Some(end)) = exchange.outcome
            && (end.by, end.flag) == (Side::Broker, EndFlag::Reset)
        {
            self.reset = Some(exchange.connection);
        }
        if exchange.response.is_none() && exchange.outcome != Outcome::Unknown {
            for sent in &produce.partitions {
                let Some(writer) = self.writers.get_mut((exchange.client, sent.partition)) else { continue };
                for attempt in &mut writer.doubtful {
                    attempt.is_unanswered |= attempt.request == exchange.request.number;
                }
            }
            return;
        }
        let now = exchange.last().time;
        for sent in &produce.partitions {
            let Some(writer) = self.writers.get_mut((exchange.client, sent.partition)) else { continue };
            let end = writer.end;
            let end_time = writer.end_time;
            let base = if sent.status == Status::Succeeded { sent.base_offset } else { None };
            if let Some(base) = base {
                writer.end = sent.batch.map(|_| base.saturating_add_unsigned(sent.sent.records));
                writer.end_time = now;
                writer.locate_timed_out(exchange, end.unwrap_or(base)..base);
            }
            let Some(attempt) = writer.take(exchange.request.number) else { continue };
            if let Some(code) = sent.status.code()
                && writer.keep_failed(attempt, code, sent.base_offset)
            {
                continue;
            }
            if sent.batch.is_some_and(|batch| batch.codec != 0) {
                self.copies.remove(attempt.content.hash);
            }
            let Some(base) = base else { continue };
            let first = writer.first_of(&attempt);
            let failure = first.and_then(|first| first.failure);
            let room = match first.zip(failure.and_then(|failure| failure.offset)) {
                Some((first, offset)) => Some(offset..base.min(offset.saturating_add(first.records.into()))),
                None => end.map(|end| end..base),
            };
            let gap = room.map(|Range { start, end }| {
                let offsets = start..end.max(start);
                let is_needed = attempt.repeats.is_some() || !offsets.is_empty() && !writer.has_unseen_rivals;
                let history = if is_needed { cluster.history(sent.partition) } else { None };
                let taken = history.map_or(0, |history| history.acknowledged_within(offsets));
                Gap { start, length: end.saturating_sub(start), taken }
            });
            let Some(twin) = writer.acknowledged(&attempt, now, base, gap) else { continue };
            // Two leaders have acknowledged the same offset, so no log has both attempts.
            if twin.offset.is_some_and(|offset| offset.abs_diff(base) < u64::from(twin.records)) {
                continue;
            }
            // A batch that the capturer missed leaves the same gap in the offsets.
            let is_certain =
                attempt.twin.is_some() || cluster.coverage().has_all_messages(exchange.client, end_time, now);
            if first.is_some_and(|first| first.is_unlikely()) && !is_certain {
                continue;
            }
            self.found.update((exchange.client, sent.partition.topic), |found| {
                note(&mut found.connections, twin.connection);
                found.evidence.cite(twin.request);
                found.evidence.add_occurrence(exchange.request);
                found.has_clear_retry |= !attempt.may_be_chance;
                found.records += i64::from(twin.records);
                found.has_other_failure |= !first.is_some_and(|first| first.has_timed_out(attempt.time));
                if found.involved.is_empty() {
                    let Attempt { time, used, .. } = first.unwrap_or(attempt);
                    found.involved = vec![Key::Partition(sent.partition), Key::Broker(used.channel.broker)];
                    found.onset = time;
                }
                let offset = if is_certain { twin.offset } else { None };
                let is_unproven = match first {
                    Some(first) if failure.is_some() => !first.is_still_at(exchange.broker),
                    _ => attempt.twin.is_none() && offset.is_some(),
                };
                if is_unproven && let Some(gap) = gap {
                    let suspicion = Suspicion { partition: sent.partition, failure, offset: base, gap };
                    if found.suspicion.is_none_or(|known| !known.was_appended() && suspicion.was_appended()) {
                        found.suspicion = Some(suspicion);
                    }
                } else if let Some(offset) = offset
                    && found.offsets.is_none()
                {
                    found.offsets = Some((sent.partition, offset.min(base), offset.max(base)));
                }
            });
        }
    }
}

pub(super) fn hash(value: impl std::hash::Hash) -> u64 {
    foldhash::fast::FixedState::default().hash_one(value)
}

/// Whether the first value of a batch is filler, so that only its time can tell it from other batches of its size.
pub(super) fn is_scrubbed(batch: &Batch, bytes: Option<&[u8]>) -> bool {
    let Some(content) = bytes.and_then(|bytes| batch.content(bytes, MAX_DECOMPRESSED)) else { return false };
    record(&content).is_ok_and(|(_, first)| first.value.is_some_and(is_filler))
}

/// The bytes of a batch after its header, if all were captured.
pub(super) fn records_of<'b>(batch: &Batch, bytes: &'b [u8]) -> Option<&'b [u8]> {
    let header = match batch.magic {
        0 => MESSAGE_OVERHEAD,
        1 => MESSAGE_OVERHEAD + size_of::<i64>(),
        _ => RECORD_BATCH_OVERHEAD,
    };
    if bytes.len() < batch.size as usize { None } else { bytes.get(header..) }
}

impl Attempt {
    /// Whether its producer can have given it up and sent this request instead.
    fn is_given_up_by(&self, exchange: &Exchange) -> bool {
        let waited = elapsed(self.time, exchange.request.time).unwrap_or_default();
        let is_overdue = match self.used.continuity(Channel::of(exchange)) {
            Continuity::SameConnection => waited >= PATIENCE,
            Continuity::Moved => waited >= RECONNECT,
            Continuity::OtherProcess => false,
        };
        self.twin.is_none() && (self.failure.is_some() || is_overdue)
    }

    /// Whether it got an error, or a later request uses another connection.
    fn is_interrupted_before(&self, later: &Exchange) -> bool {
        self.failure.is_some() || self.used.channel.connection != later.connection
    }

    /// Whether it shows a reason for a retry at this time.
    fn has_failed(&self, retry: Option<Time>) -> bool {
        self.failure.is_some() || self.is_unanswered || self.has_timed_out(retry)
    }

    /// Whether the broker or the producer had stopped waiting by the time of the retry.
    fn has_timed_out(&self, retry: Option<Time>) -> bool {
        match self.failure {
            Some(failure) => failure.code == REQUEST_TIMED_OUT,
            None => elapsed(self.time, retry).is_some_and(|waited| waited >= PATIENCE),
        }
    }

    /// Whether it counts as not written unless the offsets say otherwise. Each change of leaders causes such errors.
    fn is_unlikely(&self) -> bool {
        self.failure.is_some_and(|failure| failure.appended == Appended::Possibly && failure.offset.is_none())
    }

    /// Whether this broker has appended it, and then has only missed its replicas.
    fn is_still_at(&self, broker: Endpoint) -> bool {
        self.used.channel.broker == broker
            && self.failure.is_some_and(|failure| {
                failure.offset.is_some()
                    && !failure.is_located
                    && matches!(failure.appended, Appended::Probably | Appended::Always)
            })
    }
}

impl Gap {
    /// The number of its offsets that were not acknowledged to anyone.
    fn unclaimed(self) -> i64 {
        self.length.saturating_sub_unsigned(self.taken)
    }
}

impl Content {
    fn is_start_of(&self, records: &[u8]) -> bool {
        records.get(..self.length).map(hash) == Some(self.hash)
    }

    fn is_start_of_compressed(&self, codec: u8, records: &[u8], copies: &BatchCopies<u64>) -> bool {
        let decompress = |compressed: &[u8]| {
            let mut plain = Vec::new();
            let outcome = Codec::numbered(codec)?.decompress(compressed, MAX_DECOMPRESSED, &mut plain);
            outcome.error.is_none().then_some(plain)
        };
        let Some(plain) = decompress(records) else { return false };
        match copies.get(self.hash) {
            Some(copy) => decompress(copy).is_some_and(|first| plain.starts_with(&first)),
            // librdkafka sends a batch uncompressed while it is too small to shrink.
            None => self.is_start_of(&plain),
        }
    }
}

impl Writer {
    /// Notes that an attempt was written at `base`. Returns the other attempt, if that may have been written
    /// too.
    fn acknowledged(
        &mut self,
        attempt: &Attempt,
        now: Option<Time>,
        base: i64,
        gap: Option<Gap>,
    ) -> Option<Twin> {
        self.last_hash = attempt.content.hash;
        let unclaimed = gap.map_or(0, Gap::unclaimed);
        let in_doubt = self.doubtful.iter().filter(|other| other.request < attempt.request);
        self.has_unseen_rivals |= unclaimed > in_doubt.map(|other| i64::from(other.records)).sum::<i64>();
        let is_late = elapsed(attempt.time, now).is_some_and(|wait| wait >= PATIENCE);
        for other in &mut self.doubtful {
            // After a prompt response, equal records with another time are those of another producer.
            let is_retry = other.repeats == Some(attempt.request)
                && (is_late || other.content.timestamp == attempt.content.timestamp);
            if is_retry || attempt.repeats == Some(other.request) {
                let records = other.records.min(attempt.records);
                other.twin = Some(Twin {
                    connection: attempt.used.channel.connection,
                    request: attempt.request,
                    records,
                    offset: Some(base),
                });
            }
        }
        if attempt.twin.is_some() {
            return attempt.twin;
        }
        let first = self.first_of(attempt)?;
        let records = i64::from(first.records);
        if first.is_unlikely() && (self.has_unseen_rivals || unclaimed < records) {
            self.take(first.request);
            return None;
        }
        // Without room for it among the offsets, the first attempt has not been written so far.
        if gap.is_some() && unclaimed < records {
            return None;
        }
        self.take(first.request);
        // A broker writes the requests of a connection in order, so the gap can hold an earlier one instead.
        let is_queued = self.doubtful.iter().any(|other| {
            other.used.channel.connection == first.used.channel.connection
                && other.request < first.request
                && other.failure.is_none()
                && other.twin.is_none()
        });
        Some(Twin {
            connection: first.used.channel.connection,
            request: first.request,
            records: first.records,
            offset: gap.filter(|gap| gap.length == records && !is_queued).map(|gap| gap.start),
        })
    }

    /// Gives an attempt that the leader has appended before its error the offsets that a later request of its connection
    /// has skipped, if those are exactly its size. Its retry can come long after that request.
    fn locate_timed_out(&mut self, later: &Exchange, skipped: Range<i64>) {
        if self.doubtful.iter().any(|one| one.request == later.request.number && one.repeats.is_some()) {
            return;
        }
        let fits = |attempt: &&mut Attempt| {
            attempt.request < later.request.number
                && attempt.used.channel.connection == later.connection
                && skipped.end.checked_sub(skipped.start) == Some(attempt.records.into())
        };
        let mut failures =
            self.doubtful.iter_mut().filter(fits).filter_map(|attempt| attempt.failure.as_mut());
        if let Some(failure) =
            failures.find(|failure| failure.code == REQUEST_TIMED_OUT && failure.offset.is_none())
        {
            failure.offset = Some(skipped.start);
            failure.is_located = true;
        }
    }

    /// Keeps an attempt that may have been written despite its error. Returns whether it did.
    fn keep_failed(&mut self, attempt: Attempt, code: i16, offset: Option<i64>) -> bool {
        let appended = Appended::despite(code);
        // Some other brokers leave the field at 0 instead of -1.
        let offset = offset.filter(|offset| *offset > 0);
        let is_kept = match appended {
            _ if offset.is_some() => true,
            Appended::Never => false,
            // The first attempt stands for all that a producer makes until it finds the leader.
            Appended::Possibly => attempt.repeats.is_none(),
            Appended::Probably | Appended::Always => true,
        };
        if is_kept {
            self.doubtful.push_back(Attempt {
                failure: Some(FailedWrite { code, appended, offset, is_located: false }),
                ..attempt
            });
        }
        is_kept
    }

    fn first_of(&self, retry: &Attempt) -> Option<Attempt> {
        let request = retry.repeats?;
        self.doubtful.iter().find(|first| first.request == request).copied()
    }

    fn take(&mut self, request: u64) -> Option<Attempt> {
        self.doubtful.remove(self.doubtful.iter().position(|attempt| attempt.request == request)?)
    }
}

/// Whether a truncation can have removed one of two copies.
fn is_lost(partition: PartitionKey, offsets: [i64; 2], cluster: &Cluster) -> bool {
    let mut truncations = cluster.history(partition).into_iter().flat_map(|history| history.truncations());
    truncations.any(|lost| offsets.iter().any(|offset| (lost.offset..lost.end).contains(offset)))
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let cluster = report.cluster;
    for ((client, topic), found) in state.found.iter() {
        // Chance does not keep repeating the very records that wait for a late response.
        if !found.has_clear_retry && found.evidence.count == 1 {
            continue;
        }
        let name = cluster.topic_name(topic);
        let detail = format!(
            "Resent at least {} to topic {name} without idempotence.",
            counted(found.records, "record")
        );
        let has_idempotence = report.library(client).has("enable.idempotence");
        let finding = report
            .add(&KIND, client, &found.evidence, detail)
            .in_brief(format!("{} resent without idempotence", counted(found.records, "record")))
            .with_figure(found.records)
            .with_toll(found.records, "resent")
            .involves(found.involved.iter().copied())
            .may_begin_at(found.onset)
            .fact("topic", name)
            .fact("records", found.records);
        // Of the faults of a replica, only a failed disk is known to have forced the retry.
        let failure = found.suspicion.and_then(|suspicion| suspicion.failure);
        if failure.is_none_or(|failure| failure.code != KAFKA_STORAGE_ERROR) {
            finding.refutes(&[Id::ReplicaBehind]);
        }
        if found.has_other_failure {
            finding.refutes(&[Id::SlowResponses]);
        }
        if !has_idempotence {
            finding.advise(
                "Make consumers tolerate duplicates, or switch to a client library that supports \
                 idempotence. Find out why the first attempt failed or timed out.",
            );
        }
        let offsets = found
            .offsets
            .filter(|(partition, first, second)| !is_lost(*partition, [*first, *second], cluster));
        let suspicion =
            found.suspicion.filter(|one| !is_lost(one.partition, [one.gap.start, one.offset], cluster));
        if let (None, Some(suspicion)) = (offsets, suspicion) {
            suspicion.add_to(finding, cluster);
            continue;
        }
        match offsets {
            Some((partition, first, second)) => finding
                .and(format!(
                    "The first duplicated record is at both offsets {first} and {second} of {}.",
                    cluster.partition_name(partition)
                ))
                .fact("offsets", vec![first, second])
                .fact("examplePartition", partition.index),
            None if found.connections.iter().all(|number| state.rejected.get(*number).is_some()) => finding
                .and("The only reply to the first attempt was a TCP reset.")
                .infer(
                    "The reset forced the retry. The first attempt was probably not written, so duplicates \
                     are unlikely.",
                )
                .rate(Info, true),
            None => finding.and(UNPROVEN).rate(Warning, true),
        };
    }
}

impl Suspicion {
    fn was_appended(self) -> bool {
        self.failure.is_some_and(|failure| failure.offset.is_some())
    }

    fn add_to(self, finding: &mut Finding, cluster: &Cluster) {
        let Suspicion { partition, failure, offset, gap } = self;
        let error = match failure {
            Some(failure) => described(failure.code).map_or("an error", |error| error.name),
            None => "no response",
        };
        let retry =
            format!("The retry was written at offset {offset} of {}", cluster.partition_name(partition));
        finding
            .and(format!("The first attempt got {error}."))
            .fact("examplePartition", partition.index)
            .rate(Warning, true);
        match failure.and_then(|failure| Some((failure.offset?, failure.is_located))) {
            Some((first, true)) => finding
                .and(format!("{retry}. The next request after the first attempt had skipped offset {first}."))
                .infer("The leader had appended the first attempt before it timed out, so the records are stored twice."),
            Some((first, false)) => finding
                .and(format!("{retry}, and the failed response has base offset {first}."))
                .infer("The error came after the append, so the records are duplicated if the first attempt survived."),
            None => finding
                .and(format!(
                    "{retry}, after {} that no captured response acknowledges.",
                    counted(gap.unclaimed(), "offset")
                ))
                .and(UNPROVEN),
        };
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn a_retry_duplicates_what_was_written_without_a_producer_id() {
        let talk = |producer_id: i64, offset: i64| {
            let mut talk = checked();
            let batch = [(RECORDS, records(2, 20, |batch| batch.producer_id = producer_id))];
            talk.produce(50000, 1, 0);
            talk.send_records(50000, &batch);
            talk.acknowledge(50000, false, 512);
            talk.wait(3000);
            talk.reset(50000, true);
            let id = talk.send_records(50001, &batch);
            talk.confirm(50001, id, &[int("Responses.PartitionResponses.BaseOffset", offset)]);
            talk
        };
        // Another producer can have written the two records in between.
        let findings = talk(-1, 3).findings();
        let found = findings.iter().find(|found| found.kind.id == "retry-duplicates").unwrap();
        assert_eq!((found.severity, found.likely_cause.is_some()), (Warning, false));
        assert!(found.detail.contains("at offset 3 of orders-0, after 2 offsets that no captured response"));
        assert_eq!(talk(-1, 1).found(), [("request-timeout", 1)]);
        assert_eq!(talk(7, 3).found(), [("request-timeout", 1)]);
    }

    #[test]
    fn a_retry_behind_many_requests_is_still_a_duplicate() {
        let severity = |first_of_queue: i64| {
            let mut talk = checked();
            let batch = |size: usize| [(RECORDS, records(1, size, |batch| batch.producer_id = -1))];
            talk.produce(50000, 1, 0);
            let first = talk.send_records(50000, &batch(20));
            let mut ids = Vec::from_iter((21..40).map(|size| talk.send_records(50000, &batch(size))));
            talk.wait(2000);
            talk.confirm(
                50000,
                first,
                &[int(PRODUCE_ERROR, 7), int("Responses.PartitionResponses.BaseOffset", -1)],
            );
            ids.extend([20].into_iter().chain(40..60).map(|size| talk.send_records(50000, &batch(size))));
            for (id, offset) in ids.into_iter().zip(first_of_queue..) {
                talk.confirm(50000, id, &[int("Responses.PartitionResponses.BaseOffset", offset)]);
            }
            talk.findings()
                .iter()
                .find(|found| found.kind.id == "retry-duplicates")
                .map(|found| found.severity)
        };
        assert_eq!([severity(2), severity(1)], [Some(Warning), None]);
    }

    #[test]
    fn a_gap_can_hold_an_earlier_request_of_the_connection() {
        let has_offsets = |sizes: [usize; 2]| {
            let mut talk = checked();
            talk.produce(50000, 1, 0);
            for size in sizes {
                talk.send_records(50000, &[(RECORDS, records(2, size, |_| {}))]);
            }
            talk.acknowledge(50000, false, 512);
            talk.wait(3000);
            talk.reset(50000, true);
            let id = talk.send_records(50001, &[(RECORDS, records(2, 20, |_| {}))]);
            talk.confirm(50001, id, &[int("Responses.PartitionResponses.BaseOffset", 3)]);
            talk.details().iter().any(|(_, detail)| detail.contains("The retry was written at offset 3"))
        };
        assert_eq!([[20, 7], [7, 20]].map(has_offsets), [true, false]);
    }

    #[test]
    fn offsets_that_another_producer_got_are_no_duplicates() {
        let is_found = |offset: i64| {
            let mut talk = checked();
            let batch = [(RECORDS, records(2, 20, |_| {}))];
            talk.produce(50000, 1, 0);
            talk.send_records(50000, &batch);
            talk.client_id = "stock-service";
            let id = talk.send_records(50002, &[(RECORDS, records(2, 7, |_| {}))]);
            talk.confirm(50002, id, &[int("Responses.PartitionResponses.BaseOffset", 1)]);
            talk.client_id = "order-service";
            talk.wait(3000);
            talk.reset(50000, true);
            let id = talk.send_records(50001, &batch);
            talk.confirm(50001, id, &[int("Responses.PartitionResponses.BaseOffset", offset)]);
            talk.found().contains(&("retry-duplicates", 1))
        };
        assert!(is_found(5) && !is_found(3));
    }

    #[test]
    fn two_attempts_at_one_offset_are_not_in_one_log() {
        let is_found = |offset: i64| {
            let mut talk = checked();
            let batch = [(RECORDS, records(2, 20, |_| {}))];
            let first = talk.send_records(50000, &batch);
            talk.wait(3000);
            talk.broker = (3, 9092);
            let retry = talk.send_records(50001, &batch);
            talk.confirm(50000, first, &[int("Responses.PartitionResponses.BaseOffset", offset)]);
            talk.confirm(50001, retry, &[int("Responses.PartitionResponses.BaseOffset", 41)]);
            talk.details().iter().any(|(_, detail)| detail.contains("at both offsets"))
        };
        assert!(is_found(39) && !is_found(41));
    }

    #[test]
    fn a_retry_begins_with_the_same_records_in_any_codec() {
        let is_found = |codecs: [i16; 2], count, size| {
            let mut talk = checked();
            talk.send_records(50000, &[(RECORDS, records(2, 20, |batch| batch.attributes = codecs[0]))]);
            talk.wait(3000);
            talk.produce_to(50001, 0, records(count, size, |batch| batch.attributes = codecs[1]));
            talk.found().contains(&("retry-duplicates", 1))
        };
        for codecs in [[0, 0], [1, 1], [2, 2], [3, 3], [0, 3]] {
            assert!(is_found(codecs, 2, 20) && is_found(codecs, 5, 20), "{codecs:?}");
            assert!(!is_found(codecs, 2, 21), "{codecs:?}");
        }
    }

    #[test]
    fn replicas_that_send_equal_records_do_not_retry() {
        let talk = checked().repeat(4, 500, |talk, round| {
            let sent = [50000, 50001].map(|port| {
                let batch = records(1, round.into(), |batch| batch.base_timestamp -= i64::from(port));
                let id = talk.send_records(port, &[(RECORDS, batch)]);
                talk.wait(30);
                (port, id)
            });
            sent.into_iter().for_each(|(port, id)| talk.confirm(port, id, &[]));
        });
        assert_eq!(talk.found(), []);
    }

    #[test]
    fn an_attempt_that_only_gets_rst_was_probably_not_written() {
        for (has_arrived, severity) in [(true, Warning), (false, Info)] {
            let mut talk = checked();
            talk.ping(50000);
            talk.send_records(50000, &[]);
            if has_arrived {
                talk.acknowledge(50000, false, 512);
            }
            talk.reset(50000, false);
            talk.wait(100);
            talk.produce(50001, 1, 0);
            assert!(talk.causes().contains(&("retry-duplicates", severity)));
        }
    }

    #[test]
    fn after_a_change_of_leaders_only_the_offsets_show_a_duplicate() {
        const NOT_LEADER_OR_FOLLOWER: i64 = 6;
        const NOT_ENOUGH_REPLICAS: i64 = 19;
        let severity = |error: i64, offsets: [i64; 3]| {
            let mut talk = checked();
            let [first, second, retry] = offsets;
            for (size, error, offset) in
                [(1, 0, first), (2, 0, second), (3, error, -1), (3, error, -1), (3, 0, retry)]
            {
                let id = talk.send_records(50000, &[(RECORDS, records(1, size, |_| {}))]);
                talk.confirm(
                    50000,
                    id,
                    &[int(PRODUCE_ERROR, error), int("Responses.PartitionResponses.BaseOffset", offset)],
                );
            }
            talk.findings()
                .iter()
                .find(|found| found.kind.id == "retry-duplicates")
                .map(|found| found.severity)
        };
        assert_eq!(severity(NOT_LEADER_OR_FOLLOWER, [4, 5, 7]), Some(Warning));
        assert_eq!(severity(NOT_ENOUGH_REPLICAS, [4, 5, 7]), None);
        // No gap, a gap that the batch cannot fill, and a partition with another producer.
        for offsets in [[4, 5, 6], [4, 5, 20], [3, 5, 7]] {
            assert_eq!(severity(NOT_LEADER_OR_FOLLOWER, offsets), None, "{offsets:?}");
        }
    }

    #[test]
    fn only_the_base_offset_of_a_failed_response_proves_an_append() {
        const NOT_LEADER_OR_FOLLOWER: i64 = 6;
        const REQUEST_TIMED_OUT: i64 = 7;
        // Offset 4 is acknowledged before the two attempts.
        let outcome = |error: i64, failed: i64, retry: i64| {
            let mut talk = checked();
            for (size, error, offset) in [(1, 0, 4), (2, error, failed), (2, 0, retry)] {
                let id = talk.send_records(50000, &[(RECORDS, records(1, size, |_| {}))]);
                let offset = int("Responses.PartitionResponses.BaseOffset", offset);
                talk.confirm(50000, id, &[int(PRODUCE_ERROR, error), offset]);
            }
            let found = talk.findings().into_iter().find(|found| found.kind.id == "retry-duplicates")?;
            Some((found.severity, found.likely_cause.is_some()))
        };
        assert_eq!(outcome(NOT_LEADER_OR_FOLLOWER, 9, 20), Some((Warning, true)));
        assert_eq!(outcome(REQUEST_TIMED_OUT, 9, 20), Some((Error, false)));
        for error in [NOT_LEADER_OR_FOLLOWER, REQUEST_TIMED_OUT] {
            assert_eq!(outcome(error, -1, 6), Some((Warning, false)));
            // The retry has taken the place of the first attempt.
            assert_eq!([outcome(error, 9, 9), outcome(error, 9, 6)], [None, None]);
        }
    }

    /// The id of the cause of the duplicates.
    fn cause(talk: Talk) -> Option<&'static str> {
        let findings = talk.findings();
        let duplicates = findings.iter().find(|found| found.kind.id == "retry-duplicates").unwrap();
        duplicates.cause.map(|index| findings[index].kind.id)
    }

    #[test]
    fn a_pause_explains_a_late_retry_only_if_it_held_up_the_first_attempt() {
        const REQUEST_TIMED_OUT: i64 = 7;
        const NOT_ENOUGH_REPLICAS: i64 = 19;
        let talk = |during: i64, after: i64| {
            let mut talk = checked();
            talk.broker = (3, 9092);
            talk.exchange(50001, ("ListOffsets", 5), 1, &[], &[]);
            let id = talk.request(50001, "ListOffsets", 5, &[]);
            talk.broker = (2, 9092);
            talk.produce(50000, 3000, during);
            talk.wait(2000);
            talk.response(50001, "ListOffsets", 5, &[], id);
            // This is beyond the aftermath of the pause.
            talk.wait(11_000);
            if after != 0 {
                talk.produce(50000, 1, after);
            }
            talk.produce(50000, 1, 0);
            talk
        };
        assert_eq!(cause(talk(REQUEST_TIMED_OUT, 0)), Some("broker-frozen"));
        assert_eq!(cause(talk(NOT_ENOUGH_REPLICAS, REQUEST_TIMED_OUT)), None);
    }

    #[test]
    fn a_slow_network_explains_only_the_retries_after_a_timeout() {
        const REQUEST_TIMED_OUT: i64 = 7;
        const NOT_ENOUGH_REPLICAS_AFTER_APPEND: i64 = 20;
        let talk = |acknowledgment: i64, error: i64| {
            checked().repeat(2, 100, |talk, round| {
                let id = talk.send_records(50000, &[]);
                talk.wait(acknowledgment);
                talk.acknowledge(50000, false, 512);
                talk.wait(3000 - acknowledgment);
                talk.confirm(50000, id, &[int(PRODUCE_ERROR, if round == 0 { error } else { 0 })]);
            })
        };
        assert_eq!(cause(talk(2900, REQUEST_TIMED_OUT)), Some("slow-responses"));
        assert_eq!(cause(talk(10, REQUEST_TIMED_OUT)), None);
        assert_eq!(cause(talk(2900, NOT_ENOUGH_REPLICAS_AFTER_APPEND)), None);
    }

    #[test]
    fn equal_records_of_another_time_are_a_retry_only_after_an_error_or_on_a_new_connection() {
        const REQUEST_TIMED_OUT: i64 = 7;
        let is_found = |later: i64, error: i64, port: u16| {
            let mut talk = checked();
            let offset = |value| int("Responses.PartitionResponses.BaseOffset", value);
            let first = talk.send_records(50000, &[]);
            talk.wait(9000);
            if error != 0 {
                talk.confirm(50000, first, &[int(PRODUCE_ERROR, error), offset(5)]);
            }
            let second =
                talk.send_records(port, &[(RECORDS, records(1, 10, |batch| batch.base_timestamp += later))]);
            if error == 0 {
                talk.confirm(50000, first, &[offset(5)]);
            }
            talk.confirm(port, second, &[offset(6)]);
            talk.found().contains(&("retry-duplicates", 1))
        };
        assert!(!is_found(9000, 0, 50000));
        assert!(
            is_found(0, 0, 50000) && is_found(9000, REQUEST_TIMED_OUT, 50000) && is_found(9000, 0, 50001)
        );
    }

    #[test]
    fn kafkajs_shows_its_retries_on_one_connection_by_repeating_them() {
        let is_found = |version: i16, stalls: u16| {
            let talk = checked().repeat(stalls, 100, |talk, stall| {
                let ids = [0, 2000].map(|later| {
                    let batch = records(1, 10 + usize::from(stall), |batch| batch.base_timestamp += later);
                    let id = talk.request(50000, "Produce", version, &[int("Acks", -1), (RECORDS, batch)]);
                    talk.wait(2000);
                    id
                });
                for (offset, id) in (2 * i64::from(stall)..).zip(ids) {
                    let response = [int("Responses.PartitionResponses.BaseOffset", offset)];
                    talk.response(50000, "Produce", version, &response, id);
                }
            });
            talk.found().iter().any(|(id, _)| *id == "retry-duplicates")
        };
        assert!(is_found(7, 2) && !is_found(7, 1) && !is_found(9, 2));
    }
}

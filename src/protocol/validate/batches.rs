//! The rules for record batches. A broker expects more of a producer than a consumer can expect of a broker, whose
//! batches may be compacted or in an old format.

use super::member;
use crate::protocol::codec::legacy_message::message;
use crate::protocol::codec::record::record;
use crate::protocol::codec::record_batch::{
    BatchHeader, CONTROL_FLAG_MASK, LIKELY_TIMES, MAGIC_OFFSET, TIMESTAMP_TYPE_MASK, TRANSACTIONAL_FLAG_MASK,
    batch_header, entry, is_absolute_timestamp,
};
use crate::protocol::compression::{
    Codec, Compression, DecompressError, Lz4Refusal, Oddity, lz4_refusal, lz4_refusal_in_message,
};
use crate::protocol::layout::{Kind, Layout, builtin};
use crate::protocol::tree::{Diagnostic, DiagnosticKind, Severity, Tree, Violation};

/// The year 5138 in milliseconds, and 1973 in microseconds.
const FAR_FUTURE: i64 = 100_000_000_000_000;

/// Before this, the age of a record overflows in any broker whose clock is past February 2026.
const FAR_PAST: i64 = i64::MIN + 1_770_000_000_000;

/// An average year in milliseconds.
const YEAR: i64 = 31_556_952_000;

/// The message that has the batches, with its version.
#[derive(Clone, Copy)]
pub(super) enum Context {
    Produced(i16),
    /// A Produce request of the versions before batches.
    ProducedMessages,
    Fetched(i16),
}

impl Context {
    pub fn of(body: &Layout) -> Option<Context> {
        match &*body.name {
            "ProduceRequest" if body.version >= 3 => Some(Context::Produced(body.version)),
            // Only brokers before 4.0 have older versions, and they convert most of what they get.
            "ProduceRequest" => Some(Context::ProducedMessages),
            "FetchResponse" => Some(Context::Fetched(body.version)),
            _ => None,
        }
    }
}

/// Checks the batches below the node `body`.
pub(super) fn check(
    context: Context,
    tree: &mut Tree,
    body: usize,
    frame: &[u8],
    notes: &mut Vec<Diagnostic>,
) {
    let (mut index, end) = (body, tree.end(body));
    let mut batches = Batches { tree, body, frame, notes };
    while let Some(records) = (index..end).find(|index| batches.tree.nodes[*index].kind() == Kind::Records) {
        match context {
            Context::Produced(version) => batches.produced(records, version),
            Context::ProducedMessages => batches.produced_messages(records),
            Context::Fetched(version) => batches.fetched(records, version),
        }
        index = batches.tree.end(records);
    }
}

struct Batches<'b> {
    tree: &'b mut Tree,
    body: usize,
    frame: &'b [u8],
    notes: &'b mut Vec<Diagnostic>,
}

/// A violation in a record: its index in the batch, the field and the violation.
type InRecord = (usize, u16, Violation);

impl Batches<'_> {
    /// The node of a field of a batch or record.
    fn field(&self, parent: usize, field: u16) -> Option<usize> {
        self.tree.children(parent).find(|child| self.tree.nodes[*child].is_builtin(field))
    }

    /// Adds a note at a field of a batch or record.
    fn note(&mut self, parent: usize, field: u16, kind: DiagnosticKind) {
        let found = self.field(parent, field);
        self.notes.extend(found.map(|index| self.tree.about(index, kind)));
    }

    fn report(&mut self, batch: usize, field: u16, rule: &str, found: impl ToString) {
        self.note(batch, field, DiagnosticKind::Violation(Violation::of(rule, found)));
    }

    fn fetched(&mut self, records: usize, version: i16) {
        let (mut next, mut last_offset) = (records + 1, None);
        while next < self.tree.end(records) {
            let (batch, node) = (next, self.tree.nodes[next]);
            next = self.tree.end(batch);
            let (Kind::Batch, Ok((_, bytes))) = (node.kind(), entry(node.bytes(self.frame))) else {
                continue;
            };
            if let Some(magic) = bytes.get(MAGIC_OFFSET).filter(|magic| version < 2 * i16::from(**magic)) {
                self.report(
                    batch,
                    builtin::MAGIC,
                    "fetched-magic",
                    format_args!("magic {magic} in v{version}"),
                );
            }
            if let Some(violation) = lz4_of_message(bytes) {
                self.note(batch, builtin::MESSAGE_ATTRIBUTES, for_consumer(violation));
            }
            let Ok((records, header)) = batch_header(bytes) else { continue };
            let BatchHeader { base_offset, last_offset_delta, record_count, .. } = header;
            if let Some(last) = last_offset.filter(|last| base_offset <= *last) {
                self.report(
                    batch,
                    builtin::BASE_OFFSET,
                    "offset-order",
                    format_args!("{base_offset} after {last}"),
                );
            }
            last_offset = base_offset.checked_add(last_offset_delta.into());
            if last_offset_delta < record_count.saturating_sub(1) {
                self.report(batch, builtin::LAST_OFFSET_DELTA, "fetched-offsets", delta_and_count(&header));
            }
            if let Some(violation) = self.lz4(batch, &header, records) {
                self.note(batch, builtin::ATTRIBUTES, for_consumer(violation));
            }
        }
    }

    fn produced(&mut self, records: usize, version: i16) {
        let content = &self.frame[self.tree.content_after_length(records)];
        let batch = self.tree.children(records).find(|child| self.tree.nodes[*child].kind() == Kind::Batch);
        if let (Some(batch), Some(magic @ (0 | 1))) = (batch, content.get(MAGIC_OFFSET)) {
            return self.report(batch, builtin::MAGIC, "magic", format_args!("magic {magic}"));
        }
        // The note goes with the start of the field, so its later sections need not count again.
        if self.tree.section().contains(&records) {
            let count = nom::combinator::iterator(content, entry)
                .take_while(|entry| entry.len() > MAGIC_OFFSET)
                .count();
            if count > 1 || self.tree.count(records, self.frame) == Some(0) {
                let violation = Violation::of("one-batch", format_args!("{count} batches"));
                self.notes.push(self.tree.about(records, DiagnosticKind::Violation(violation)));
            }
        }
        let Some(batch) = batch else { return };
        let bytes = self.tree.nodes[batch].bytes(self.frame);
        let Ok((records, header)) = batch_header(bytes) else { return };
        self.header(batch, &header, version);
        if let Some(violation) = self.lz4(batch, &header, records) {
            self.note(batch, builtin::ATTRIBUTES, DiagnosticKind::Violation(violation));
        } else if entry(bytes).is_ok() && !self.has_undecoded(batch) {
            self.records(batch, &header, records);
        }
    }

    /// Checks the framing of compressed messages, and the offsets in those of magic 1 whose content was decoded.
    fn produced_messages(&mut self, records: usize) {
        for wrapper in Vec::from_iter(self.tree.children(records)) {
            let node = self.tree.nodes[wrapper];
            if node.kind() == Kind::Batch
                && let Some(violation) = lz4_of_message(node.bytes(self.frame))
            {
                self.note(wrapper, builtin::MESSAGE_ATTRIBUTES, DiagnosticKind::Violation(violation));
            }
            if node.kind() == Kind::Batch
                && let Some(violation) = time_of_message(node.bytes(self.frame))
            {
                self.note(wrapper, builtin::MESSAGE_TIMESTAMP, DiagnosticKind::Violation(violation));
            }
            let mut nodes = wrapper..self.tree.end(wrapper);
            let Some(set) = nodes.find_map(|index| self.tree.buffer_of(index)) else { continue };
            let inner = nom::combinator::iterator(&set.bytes[..], message).map(|inner| inner.header);
            let wrong = inner.zip(0..).find(|(header, place)| header.magic == 1 && header.offset != *place);
            if let Some((header, place)) = wrong {
                let found = format!("{} in message {place}", header.offset);
                self.report(wrapper, builtin::MESSAGE_OFFSET, "inner-offsets", found);
            }
        }
    }

    /// Whether the decoder has already reported that the records of a batch cannot be read.
    fn has_undecoded(&self, batch: usize) -> bool {
        let all = &self.tree.diagnostics;
        let later = &all[all.partition_point(|diagnostic| (diagnostic.node as usize) < batch)..];
        let mut own = later.iter().take_while(|diagnostic| (diagnostic.node as usize) < self.tree.end(batch));
        own.any(|diagnostic| diagnostic.severity() == Severity::Malformed || diagnostic.kind.is_limit())
    }

    fn header(&mut self, batch: usize, header: &BatchHeader, version: i16) {
        let has = |flag: i16| header.attributes & flag != 0;
        if header.base_offset != 0 {
            self.report(batch, builtin::BASE_OFFSET, "base-offset", header.base_offset);
        }
        if version < 7 && Compression::of(header.attributes) == Compression::With(Codec::Zstd) {
            self.report(batch, builtin::ATTRIBUTES, "zstd-version", format_args!("v{version}"));
        }
        if has(CONTROL_FLAG_MASK) {
            self.report(batch, builtin::ATTRIBUTES, "control-batch", "the control flag");
        }
        if has(TRANSACTIONAL_FLAG_MASK)
            && member(self.tree, self.body, "TransactionalId")
                .is_some_and(|id| self.tree.nodes[id].kind() == Kind::NullString)
        {
            self.report(batch, builtin::ATTRIBUTES, "transactional-batch", "null");
        }
        if has(TIMESTAMP_TYPE_MASK) && header.max_timestamp == -1 {
            self.report(batch, builtin::ATTRIBUTES, "timestamp-type", "LogAppendTime");
        }
        if header.producer_id >= 0 && header.base_sequence < 0 {
            self.report(batch, builtin::BASE_SEQUENCE, "base-sequence", header.base_sequence);
        }
        // Kafka takes -1 for the epoch of a producer that it does not know yet.
        if header.producer_id >= 0 && header.producer_epoch < -1 {
            self.report(batch, builtin::PRODUCER_EPOCH, "producer-id", header.producer_epoch);
        }
        if header.record_count <= 0 {
            self.report(
                batch,
                builtin::RECORD_COUNT,
                "empty-batch",
                format_args!("a count of {}", header.record_count),
            );
        } else if header.last_offset_delta != header.record_count - 1 {
            self.report(batch, builtin::LAST_OFFSET_DELTA, "last-offset-delta", delta_and_count(header));
        }
    }

    /// Checks the records of a batch from their bytes, since the tree may not have their nodes.
    fn records(&mut self, batch: usize, header: &BatchHeader, bytes: &[u8]) {
        // The section with the record count has checked all records. Doing so in each section takes quadratic time; see
        // "records in small sections" in `benches/growth`.
        let count = self.field(batch, builtin::RECORD_COUNT);
        if count.is_some_and(|count| count < self.tree.section().start) {
            return;
        }
        let buffer = || self.tree.children(batch).find_map(|child| self.tree.buffer_of(child));
        let found = match Compression::of(header.attributes) {
            Compression::With(codec) => match buffer().filter(|buffer| !buffer.bytes.is_empty()) {
                Some(buffer) => first_violation(header, &buffer.bytes),
                None => self.compressed(batch, header, codec, bytes),
            },
            _ => first_violation(header, bytes),
        };
        let Some((place, field, violation)) = found else { return };
        let kind = |index: &usize| self.tree.nodes[*index].kind();
        let nodes = (batch..self.tree.end(batch)).take_while(|index| kind(index) != Kind::Folded);
        let record = nodes.filter(|index| kind(index) == Kind::Record).nth(place);
        let record = record.filter(|record| {
            ![builtin::RECORD_COUNT, builtin::BASE_TIMESTAMP].contains(&field)
                && self.tree.end(*record) <= self.tree.section().end
        });
        let (parent, field) = match (record, field) {
            (Some(record), _) => (record, field),
            (None, builtin::BASE_TIMESTAMP | builtin::TIMESTAMP_DELTA) => (batch, builtin::BASE_TIMESTAMP),
            (None, _) => (batch, builtin::RECORD_COUNT),
        };
        self.note(parent, field, DiagnosticKind::Violation(violation));
    }

    fn compressed(
        &mut self,
        batch: usize,
        header: &BatchHeader,
        codec: Codec,
        bytes: &[u8],
    ) -> Option<InRecord> {
        let (mut plain, limit) = self.tree.expansion(self.tree.nodes[batch].start() as usize);
        let outcome = codec.decompress(bytes, limit, &mut plain);
        let (error, codec) = (outcome.error, codec.name());
        if let Some(bytes) = outcome.padding() {
            self.note(batch, builtin::ATTRIBUTES, Oddity::Padding { bytes }.into());
        }
        let found = if error.is_none() { first_violation(header, &plain) } else { None };
        self.tree.count_expanded(plain.len());
        self.tree.keep_spare(plain);
        match error {
            Some(DecompressError::TooLarge) => {
                let kind =
                    DiagnosticKind::TooLarge { codec, compressed: bytes.len() as u64, limit: limit as u64 };
                self.note(batch, builtin::ATTRIBUTES, kind);
            }
            Some(_) => self.report(
                batch,
                builtin::ATTRIBUTES,
                "compressed-data",
                format_args!("invalid {codec} data"),
            ),
            None => {}
        }
        found
    }

    fn lz4(&mut self, batch: usize, header: &BatchHeader, records: &[u8]) -> Option<Violation> {
        if Compression::of(header.attributes) != Compression::With(Codec::Lz4) {
            return None;
        }
        let end = match lz4_refusal(records)? {
            Lz4Refusal::Header(found) => return Some(Violation::of("lz4-header", found)),
            Lz4Refusal::SecondFrame(end) => end,
        };
        let (mut plain, limit) = self.tree.expansion(self.tree.nodes[batch].start() as usize);
        Codec::Lz4.decompress(&records[..end], limit, &mut plain);
        let has_all_records = first_violation(header, &plain).is_none();
        self.tree.count_expanded(plain.len());
        self.tree.keep_spare(plain);
        Some(Violation::of(
            if has_all_records { "compressed-padding" } else { "lz4-frames" },
            "a second frame",
        ))
    }
}

/// Checks the LZ4 header of an entry, if it is a message of magic 0 or 1.
fn lz4_of_message(entry: &[u8]) -> Option<Violation> {
    let (_, wrapper) = message(entry).ok()?;
    if Compression::of(wrapper.header.attributes.into()) != Compression::With(Codec::Lz4) {
        return None;
    }
    let found = lz4_refusal_in_message(wrapper.value?, wrapper.header.magic)?;
    Some(Violation::of("lz4-header", found))
}

/// Checks the unit of the timestamp of an entry, if it is a message of magic 1.
fn time_of_message(entry: &[u8]) -> Option<Violation> {
    let timestamp = message(entry).ok()?.1.header.timestamp?;
    match timestamp {
        FAR_FUTURE.. => {
            // Kafka 4 rejects this format before it looks at a timestamp.
            let outcome = "by default, the brokers that accept this format store that time".into();
            Some(Violation { outcome, ..Violation::of("timestamp-unit", with_unit(timestamp)) })
        }
        _ if is_in_seconds(timestamp) => Some(Violation::of("timestamp-seconds", with_unit(timestamp))),
        _ => None,
    }
}

/// The note on fetched data that violates a rule for produced data.
fn for_consumer(mut violation: Violation) -> DiagnosticKind {
    if !violation.rule.is_tolerated {
        violation.outcome = "the Java client fails with an exception".into();
    }
    DiagnosticKind::Violation(violation)
}

fn delta_and_count(header: &BatchHeader) -> String {
    format!("lastOffsetDelta {} with a count of {}", header.last_offset_delta, header.record_count)
}

/// Whether a timestamp, which falls into the first weeks of 1970, would be a likely time in seconds.
fn is_in_seconds(timestamp: i64) -> bool {
    LIKELY_TIMES.contains(&timestamp.saturating_mul(1000))
}

/// A timestamp with the unit that it seems to have.
fn with_unit(timestamp: i64) -> String {
    let unit = match timestamp {
        _ if is_in_seconds(timestamp) => "seconds",
        _ if LIKELY_TIMES.contains(&(timestamp / 1000)) => "microseconds",
        _ if LIKELY_TIMES.contains(&(timestamp / 1_000_000)) => "nanoseconds",
        _ => return timestamp.to_string(),
    };
    format!("{timestamp}, which looks like {unit}")
}

/// The violation by the timestamp of a record. It is at the field of the batch if that has the timestamp itself.
fn of_time(header: &BatchHeader, place: i32, timestamp: i64, rule: &str) -> Option<InRecord> {
    let found = with_unit(timestamp);
    Some(if timestamp == header.base_timestamp {
        (0, builtin::BASE_TIMESTAMP, Violation::of(rule, found))
    } else {
        (
            place as usize,
            builtin::TIMESTAMP_DELTA,
            Violation::of(rule, format_args!("{found} in record {place}")),
        )
    })
}

/// The first violation in records for which Kafka refuses them, or else the first that it tolerates.
fn first_violation(header: &BatchHeader, mut rest: &[u8]) -> Option<InRecord> {
    let mut tolerated = None;
    for place in 0..header.record_count {
        let violation = |field, rule, found: &str| {
            Some((place as usize, field, Violation::of(rule, format_args!("{found} in record {place}"))))
        };
        let Ok((after, record)) = record(rest) else {
            return violation(builtin::RECORD_COUNT, "record-format", "a missing or malformed field");
        };
        rest = after;
        let timestamp = match header.attributes & TIMESTAMP_TYPE_MASK {
            0 => header.base_timestamp.saturating_add(record.timestamp_delta),
            _ => header.max_timestamp,
        };
        if !(FAR_PAST..FAR_FUTURE).contains(&timestamp) {
            return of_time(header, place, timestamp, "timestamp-unit");
        }
        if tolerated.is_none() && is_in_seconds(timestamp) {
            tolerated = of_time(header, place, timestamp, "timestamp-seconds");
        }
        if timestamp != header.max_timestamp
            && is_absolute_timestamp(header.base_timestamp, header.max_timestamp, record.timestamp_delta)
        {
            let years = timestamp.saturating_sub(header.max_timestamp.max(header.base_timestamp)) / YEAR;
            let found = format!("{}, a time {years} years after maxTimestamp,", record.timestamp_delta);
            return violation(builtin::TIMESTAMP_DELTA, "timestamp-delta", &found);
        }
        // The search for a mistake starts from this violation, so it comes before a timestamp in seconds.
        if record.offset_delta != place
            && tolerated.as_ref().is_none_or(|(_, field, _)| *field != builtin::OFFSET_DELTA)
        {
            let found = record.offset_delta.to_string();
            if Compression::of(header.attributes) != Compression::None {
                return violation(builtin::OFFSET_DELTA, "compressed-offset-delta", &found);
            }
            tolerated = violation(builtin::OFFSET_DELTA, "offset-delta", &found);
        }
    }
    match rest {
        [] => tolerated,
        _ => Some((0, builtin::RECORD_COUNT, Violation::of("record-format", "bytes after the last record"))),
    }
}

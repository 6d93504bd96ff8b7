//! Who writes and reads records: topics, partitions, and producers.

use serde_json::Value;

use super::datum::{Datum, average, codecs, count, elapsed, known, name, nonzero, nonzero_size, short, size};
use super::{Columns, Figure};
use crate::analysis::{
    Partition, PartitionCounts, ProducerCounts, RecordCounts, TopicCounts, TransactionCounts,
};
use crate::render::table::Cell;

pub(super) fn topic(row: &mut Columns, topic: Option<&String>, counts: &TopicCounts) {
    let TopicCounts { produced, fetched, .. } = counts;
    row.name("topic", topic.map(|topic| short(topic)));
    row.single_json("topic", topic.cloned());
    row.mark("nameIsInferred", topic.is_some() && counts.is_name_inferred);

    row.users("produced by", ["producers", "firstProducer"], &produced.clients);
    row.json("produceRequests", produced.requests);
    row.add("records in", "producedRecords", nonzero(produced.records));
    unwritten_records(row, produced);
    short_headings(row, produced);
    row.json("producedBatches", produced.batches);
    row.shown("per batch", average(produced.transferred, produced.batches));
    row.add("bytes in", "producedBytes", nonzero_size(produced.bytes));
    row.text("compression", codecs(as_sent(produced, fetched).codecs).cell);
    row.json("producedCompression", codecs(produced.codecs).json);
    row.json("fetchedCompression", codecs(fetched.codecs).json);

    row.users("fetched by", ["consumers", "firstConsumer"], &fetched.clients);
    row.json("fetchRequests", fetched.requests);
    row.add("records out", "fetchedRecords", nonzero(fetched.records));
    other_fetched_records(row, fetched);
    row.add("bytes out", "fetchedBytes", nonzero_size(fetched.bytes));

    row.add("errors", "errors", nonzero(counts.errors));
    row.cluster(counts.cluster.as_deref());
}

pub(super) fn partition(row: &mut Columns, partition: Option<&Partition>, counts: &PartitionCounts) {
    let PartitionCounts { produced, fetched, .. } = counts;
    partition_name(row, partition);
    row.mark("nameIsInferred", partition.is_some() && counts.is_name_inferred);

    let sent = as_sent(produced, fetched);
    let ratio = sent.compression_ratio().map(|ratio| format!(" {ratio:.1}x")).unwrap_or_default();
    row.users("produced by", ["produced.clients", "produced.firstClient"], &produced.clients);
    row.add("acks", "acks", acks(counts));
    row.add("records in", "produced.records", nonzero(produced.records));
    unwritten_records(row, produced);
    short_headings(row, produced);
    row.shown("per batch", average(sent.transferred, sent.batches));
    row.add("bytes in", "produced.bytes", nonzero_size(produced.bytes));
    row.text("compression", Cell::plain(format!("{}{ratio}", codecs(sent.codecs).cell.text())));
    describe_batches(row.object("produced"), produced);

    row.users("fetched by", ["fetched.clients", "fetched.firstClient"], &fetched.clients);
    row.add("records out", "fetched.records", nonzero(fetched.records));
    other_fetched_records(row, fetched);
    row.json("fetched.bytes", fetched.bytes);
    describe_batches(row.object("fetched"), fetched);

    row.single_json("highWatermark", counts.high_watermark);
    row.lag(counts.lag);
    row.add("errors", "errors", nonzero(counts.errors));
    row.cluster(counts.cluster.as_deref());
}

pub(super) fn transactional_id(row: &mut Columns, id: Option<&String>, counts: &TransactionCounts) {
    row.name("transactional id", id.map(|id| short(id)));
    row.single_json("transactionalId", id.cloned());
    row.single("producer id", "producerId", known(counts.producer.map(|[id, _]| id)));
    row.single("epoch", "producerEpoch", known(counts.producer.map(|[_, epoch]| epoch)));
    row.json("starts", counts.starts);
    row.add("committed", "committed", nonzero(counts.committed));
    row.add("aborted", "aborted", nonzero(counts.aborted));
    row.add("open", "open", nonzero(counts.open));
    row.add("unknown", "unknown", nonzero(counts.unknown));
    row.add("longest", "longestNanoseconds", elapsed(counts.longest));
    row.add("records", "records", count(counts.records));
    row.add("bytes", "bytes", size(counts.bytes));
    row.add("errors", "errors", nonzero(counts.errors));
    row.cluster(counts.cluster.as_deref());
}

pub(super) fn producer_id(row: &mut Columns, id: Option<&i64>, counts: &ProducerCounts) {
    row.name("producer id", id.map(i64::to_string));
    row.single_json("producerId", id.copied());
    row.single("epoch", "producerEpoch", known(Some(counts.epoch)));
    row.users("client", ["clients", "firstClient"], &counts.clients);
    row.single("transactional id", "transactionalId", name(counts.transactional_id.as_deref()));
    row.add("batches", "batches", count(counts.batches));
    row.add("records", "records", count(counts.records));
    row.shown("per batch", average(counts.records, counts.batches));
    row.add("bytes", "bytes", size(counts.bytes));
    row.add("errors", "errors", nonzero(counts.errors));
    row.cluster(counts.cluster.as_deref());
}

/// Adds the first column of a row about a partition.
pub(super) fn partition_name(row: &mut Columns, partition: Option<&Partition>) {
    row.name("partition", partition.map(|Partition { topic, index }| format!("{}-{index}", short(topic))));
    if let Some(Partition { topic, index }) = partition {
        row.sort_by(Figure::numbered(topic, *index));
    }
    row.single_json("topic", partition.map(|partition| partition.topic.as_str()));
    row.single_json("partition", partition.map(|partition| partition.index));
}

/// The batches that show best what producers sent. Fetched ones include the markers of transactions, and a topic can
/// have a codec of its own.
fn as_sent<'c>(produced: &'c RecordCounts, fetched: &'c RecordCounts) -> &'c RecordCounts {
    if produced.batches > 0 { produced } else { fetched }
}

/// Lets `--sort` take the headings of produced records without their `in`.
fn short_headings(row: &mut Columns, produced: &RecordCounts) {
    for (title, figure) in
        [("records", produced.records), ("bytes", produced.bytes), ("unconfirmed", produced.unconfirmed)]
    {
        row.sort_key(title, Figure::Quantity(figure as f64));
    }
}

/// Adds the records that were sent, but are not known to be written.
fn unwritten_records(row: &mut Columns, produced: &RecordCounts) {
    row.add("refused", "refusedRecords", nonzero(produced.refused));
    row.add("unconfirmed in", "unconfirmedProducedRecords", nonzero(produced.unconfirmed));
}

/// Adds the records in Fetch responses that were not new to a consumer.
fn other_fetched_records(row: &mut Columns, fetched: &RecordCounts) {
    row.add("again", "repeatedRecords", nonzero(fetched.repeated));
    row.add("replicated", "replicatedRecords", nonzero(fetched.replicated));
    row.add("unconfirmed out", "unconfirmedFetchedRecords", nonzero(fetched.unconfirmed));
    let counted = fetched.records + fetched.repeated + fetched.replicated + fetched.unconfirmed;
    row.json("skippedRecords", fetched.transferred.saturating_sub(counted));
}

fn acks(counts: &PartitionCounts) -> Datum {
    let words: Vec<String> =
        counts.acks().map(|acks| if acks < 0 { "all".to_owned() } else { acks.to_string() }).collect();
    Datum { cell: Cell::plain(words.join(", ")), json: counts.acks().collect() }
}

fn describe_batches(object: &mut Value, counts: &RecordCounts) {
    object["requests"] = counts.requests.into();
    object["batches"] = counts.batches.into();
    object["largestBatchBytes"] = counts.largest_batch.into();
    object["magic"] = counts.magics().collect();
    object["compression"] = codecs(counts.codecs).json;
    object["compressionRatio"] =
        counts.compression_ratio().map(|ratio| (ratio * 100.0).round() / 100.0).into();
}

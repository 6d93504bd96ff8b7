//! The ledger of offsets, and the flow of records. `docs/reference/statistics.md` describes the columns.

use serde_json::{Value, json};

use super::Columns;
use super::datum::{Datum, known, nonzero, short, time};
use super::records::partition_name;
use crate::analysis::{Delays, FlowCounts, LedgerCounts, OffsetRanges, Reading, RecordFlow};
use crate::render::table::Cell;

pub(super) fn reading(row: &mut Columns, reading: Option<&Reading>, counts: &LedgerCounts) {
    let tally = counts.tally;
    partition_name(row, reading.map(|reading| &reading.partition));
    row.mark("nameIsInferred", reading.is_some_and(|reading| reading.is_name_inferred));
    row.single("reader", "reader", party(reading.and_then(|reading| reading.reader.as_deref())));
    row.single_json("group", reading.and_then(|reading| reading.group.as_deref()));
    row.mark("hasSeveralConsumers", reading.is_some() && counts.is_mixed);
    row.single_json("logStartOffset", counts.log_start);
    row.single("written", "written", offsets(&counts.written));
    row.single("lost", "lostRecords", nonzero(counts.lost));
    row.single("start", "startOffset", start(counts));
    row.single_json("startReason", counts.start.map(|(_, reason)| reason.name()));
    row.mark("hadNoCommittedOffset", reading.is_some() && counts.had_no_commit);
    row.add("delivered", "delivered", offsets(&counts.delivered));
    row.add("records", "deliveredRecords", nonzero(tally.delivered));
    row.add("markers", "markers", nonzero(tally.markers));
    row.add("aborted", "abortedRecords", aborted(counts));
    row.json("abortedRecordsDelivered", tally.aborted_delivered);
    row.add("no record", "compactedOffsets", nonzero(tally.compacted));
    row.add("again", "repeated", repeated(counts));
    row.json("repeatedRecords", tally.repeated);
    row.add("skipped", "skipped", offsets(&counts.skipped));
    row.add("deleted", "deleted", offsets(&counts.deleted));
    row.add("not captured", "notCaptured", offsets(&counts.unobserved));
    row.single_json("position", counts.position);
    row.single("committed", "committedOffset", known(counts.committed));
    row.json("commits", counts.commits);
    let uncommitted = known(counts.uncommitted).hidden_if(counts.uncommitted == Some(0));
    row.single("uncommitted", "uncommittedOffsets", uncommitted);
    row.single("log end", "logEndOffset", known(counts.log_end));
    row.add("left", "leftOffsets", known(counts.left));
    row.single("read by nobody", "unread", offsets(&counts.unread));
    row.cluster(reading.and_then(|reading| reading.cluster.as_deref()));
}

pub(super) fn flow(row: &mut Columns, flow: Option<&RecordFlow>, counts: &FlowCounts) {
    row.name("topic", flow.map(|flow| short(&flow.topic)));
    row.single_json("topic", flow.map(|flow| flow.topic.as_str()));
    row.single("producer", "producer", party(flow.and_then(|flow| flow.producer.as_deref())));
    row.single("written", "writtenRecords", known(counts.written));
    row.add("age when sent", "ageWhenSentNanoseconds", ages(counts.age_when_sent));
    row.add("to ack", "acknowledgmentNanoseconds", delays(counts.until_acknowledgment));
    row.single("reader", "reader", party(flow.and_then(|flow| flow.reader.as_deref())));
    row.single("delivered", "deliveredRecords", known(counts.delivered));
    row.add("to delivery", "deliveryNanoseconds", delays(counts.until_delivery));
    row.shown("longest", time(counts.until_delivery.max()));
    row.add("to commit", "commitNanoseconds", delays(counts.until_commit));
    row.add("age when delivered", "ageWhenDeliveredNanoseconds", ages(counts.age_when_delivered));
    row.cluster(flow.and_then(|flow| flow.cluster.as_deref()));
}

/// A producer or a reader, if the capture has one.
fn party(name: Option<&str>) -> Datum {
    Datum { cell: Cell::plain(name.unwrap_or("-").to_owned()), json: name.into() }
}

pub(super) fn offsets(offsets: &OffsetRanges) -> Datum {
    let ranges = Value::from_iter(offsets.ranges().iter().map(|range| [range.start, range.end - 1]));
    Datum {
        cell: Cell::measured(offsets.to_string(), offsets.count()),
        json: json!({"offsets": offsets.count(), "unlisted": offsets.unlisted(), "ranges": ranges}),
    }
}

fn start(counts: &LedgerCounts) -> Datum {
    let cause = if counts.had_no_commit { ", no commit" } else { "" };
    let text = counts.start.map(|(offset, reason)| format!("{offset} ({}{cause})", reason.name()));
    Datum { cell: Cell::plain(text.unwrap_or_default()), json: counts.start.map(|(offset, _)| offset).into() }
}

fn aborted(counts: &LedgerCounts) -> Datum {
    let aborted = nonzero(counts.tally.aborted);
    match counts.tally.aborted_delivered {
        0 => aborted,
        delivered => aborted.shown_as(Cell::measured(format!("{delivered} delivered"), delivered)),
    }
}

fn repeated(counts: &LedgerCounts) -> Datum {
    let records = counts.tally.repeated;
    let repeated = offsets(&counts.repeated);
    if records <= counts.repeated.count() {
        return repeated;
    }
    // Some offsets were delivered more than twice.
    repeated.shown_as(Cell::measured(format!("{} ({records} records)", counts.repeated), records))
}

/// The ages of records. They are estimates, since a batch header has only the first and the highest timestamp.
fn ages(ages: Delays) -> Datum {
    let mut datum = delays(ages);
    if let Some(mean) = ages.mean() {
        datum.cell = Cell::measured(format!("~{}", datum.cell.text()), mean);
        datum.json["isEstimate"] = true.into();
    }
    datum
}

/// The mean of delays, and in JSON their maximum too.
fn delays(delays: Delays) -> Datum {
    let json = match delays.mean().zip(delays.max()) {
        Some((mean, max)) => json!({"mean": mean, "max": max}),
        None => Value::Null,
    };
    Datum { cell: time(delays.mean()).cell, json }
}

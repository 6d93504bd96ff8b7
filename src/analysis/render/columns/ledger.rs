//! What became of offsets, and where the time of records goes.

use super::{cluster, key, short, some, time};
use crate::analysis::{Delays, FlowCounts, LedgerCounts, OffsetRanges, Reading, RecordFlow, Row};
use crate::render::table::{Cell, Table};

fn known(number: Option<impl ToString>) -> Cell {
    Cell::right(number.map(|number| number.to_string()).unwrap_or_default())
}

/// A producer or a reader. The row of the others has neither.
fn party(name: Option<&Option<String>>) -> Cell {
    Cell::plain(name.map(|name| name.as_deref().unwrap_or("-").to_owned()).unwrap_or_default())
}

pub(super) fn ledger(rows: &[Row<Reading, LedgerCounts>]) -> Table<19> {
    let mut table = Table::new([
        "partition",
        "reader",
        "written",
        "start",
        "delivered",
        "records",
        "markers",
        "aborted",
        "compacted",
        "again",
        "skipped",
        "deleted",
        "not captured",
        "committed",
        "uncommitted",
        "log end",
        "left",
        "read by nobody",
        "cluster",
    ]);
    let offsets = |ranges: &OffsetRanges| Cell::measured(ranges.to_string(), ranges.count());
    table.rows.extend(rows.iter().map(|Row { key: reading, counts }| {
        let (reading, tally) = (reading.as_ref(), counts.tally);
        let cause = if counts.had_no_commit { ", no commit" } else { "" };
        let again = match tally.repeated > counts.repeated.count() {
            true => {
                Cell::measured(format!("{} ({} records)", counts.repeated, tally.repeated), tally.repeated)
            }
            false => offsets(&counts.repeated),
        };
        [
            key(reading, |Reading { partition, .. }| {
                format!("{}-{}", short(&partition.topic), partition.index)
            }),
            party(reading.map(|reading| &reading.reader)),
            offsets(&counts.written),
            Cell::plain(
                counts
                    .start
                    .map(|(offset, why)| format!("{offset} ({}{cause})", why.name()))
                    .unwrap_or_default(),
            ),
            offsets(&counts.delivered),
            some(tally.delivered),
            some(tally.markers),
            if tally.aborted_delivered > 0 {
                known(Some(format!("{} delivered", tally.aborted_delivered)))
            } else {
                some(tally.aborted)
            },
            some(tally.compacted),
            again,
            offsets(&counts.skipped),
            offsets(&counts.deleted),
            offsets(&counts.unobserved),
            known(counts.committed),
            known(counts.uncommitted.filter(|offsets| *offsets != 0)),
            known(counts.log_end),
            known(counts.left),
            offsets(&counts.unread),
            cluster(reading.map_or(&None, |reading| &reading.cluster)),
        ]
    }));
    table
}

pub(super) fn flows(rows: &[Row<RecordFlow, FlowCounts>]) -> Table<12> {
    let mut table = Table::new([
        "topic",
        "producer",
        "written",
        "age when sent",
        "to ack",
        "reader",
        "delivered",
        "to delivery",
        "longest",
        "to commit",
        "age when delivered",
        "cluster",
    ]);
    let mean = |delays: Delays| time(delays.mean());
    table.rows.extend(rows.iter().map(|Row { key: flow, counts }| {
        let flow = flow.as_ref();
        [
            key(flow, |flow| short(&flow.topic)),
            party(flow.map(|flow| &flow.producer)),
            known(counts.written),
            mean(counts.age_when_sent),
            mean(counts.until_acknowledgment),
            party(flow.map(|flow| &flow.reader)),
            known(counts.delivered),
            mean(counts.until_delivery),
            time(counts.until_delivery.max()),
            mean(counts.until_commit),
            mean(counts.age_when_delivered),
            cluster(flow.map_or(&None, |flow| &flow.cluster)),
        ]
    }));
    table
}

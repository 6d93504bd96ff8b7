//! The ledger and the flows of records. `docs/ledger.md` describes the keys.

use std::io;

use super::Json;
use crate::analysis::{Delays, FlowCounts, LedgerCounts, OffsetRanges, Reading, RecordFlow};

impl Json<'_> {
    pub(super) fn reading(&mut self, reading: Option<&Reading>, counts: &LedgerCounts) -> io::Result<()> {
        if let Some(reading) = reading {
            self.text("topic", Some(&reading.partition.topic))?;
            self.int("partition", Some(reading.partition.index))?;
            self.text("reader", reading.reader.as_deref())?;
            self.text("group", reading.group.as_deref())?;
            self.cluster(&reading.cluster)?;
            self.mark("nameIsInferred", reading.is_name_inferred)?;
            self.mark("hasSeveralConsumers", counts.is_mixed)?;
            self.int("logStartOffset", counts.log_start)?;
            self.int("logEndOffset", counts.log_end)?;
            self.int("startOffset", counts.start.map(|(offset, _)| offset))?;
            self.text("startReason", counts.start.map(|(_, reason)| reason.name()))?;
            self.mark("hadNoCommittedOffset", counts.had_no_commit)?;
            self.int("position", counts.position)?;
            self.int("committedOffset", counts.committed)?;
            self.int("uncommittedOffsets", counts.uncommitted)?;
            self.offsets("written", &counts.written)?;
            self.offsets("unread", &counts.unread)?;
        }
        self.offsets("delivered", &counts.delivered)?;
        self.offsets("repeated", &counts.repeated)?;
        self.offsets("skipped", &counts.skipped)?;
        self.offsets("deleted", &counts.deleted)?;
        self.offsets("notCaptured", &counts.unobserved)?;
        self.known_count("leftOffsets", counts.left)?;
        self.numbers([
            ("deliveredRecords", counts.tally.delivered),
            ("repeatedRecords", counts.tally.repeated),
            ("markers", counts.tally.markers),
            ("abortedRecords", counts.tally.aborted),
            ("abortedRecordsDelivered", counts.tally.aborted_delivered),
            ("compactedOffsets", counts.tally.compacted),
            ("commits", counts.commits),
        ])
    }

    pub(super) fn flow(&mut self, flow: Option<&RecordFlow>, counts: &FlowCounts) -> io::Result<()> {
        if let Some(flow) = flow {
            self.text("topic", Some(&flow.topic))?;
            self.text("producer", flow.producer.as_deref())?;
            self.text("reader", flow.reader.as_deref())?;
            self.cluster(&flow.cluster)?;
            self.known_count("writtenRecords", counts.written)?;
            self.known_count("deliveredRecords", counts.delivered)?;
        }
        self.delays("ageWhenSentNanoseconds", counts.age_when_sent)?;
        self.delays("acknowledgmentNanoseconds", counts.until_acknowledgment)?;
        self.delays("deliveryNanoseconds", counts.until_delivery)?;
        self.delays("commitNanoseconds", counts.until_commit)?;
        self.delays("ageWhenDeliveredNanoseconds", counts.age_when_delivered)
    }

    fn known_count(&mut self, name: &str, count: Option<u64>) -> io::Result<()> {
        self.int(name, count.and_then(|count| count.try_into().ok()))
    }

    fn offsets(&mut self, name: &str, offsets: &OffsetRanges) -> io::Result<()> {
        self.0.key(name)?;
        self.0.open(b'{')?;
        self.numbers([("offsets", offsets.count()), ("unlisted", offsets.unlisted())])?;
        self.0.key("ranges")?;
        let ranges = Vec::from_iter(offsets.ranges().iter().map(|range| [range.start, range.end - 1]));
        serde_json::to_writer(self.0.value()?, &ranges)?;
        self.0.close(b'}')
    }

    fn delays(&mut self, name: &str, delays: Delays) -> io::Result<()> {
        self.0.key(name)?;
        let Some((mean, max)) = delays.mean().zip(delays.max()) else { return self.0.null() };
        self.0.open(b'{')?;
        self.numbers([("mean", mean), ("max", max)])?;
        self.0.close(b'}')
    }
}

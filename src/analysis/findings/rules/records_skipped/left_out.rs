//! Records that a broker has acknowledged, and then leaves out of a Fetch response.
//!
//! Offsets without a record are normal after compaction, which only removes records with keys and those of aborted
//! transactions.

use std::ops::Range;

use nom::combinator::iterator;

use super::super::prelude::*;
use super::KIND;
use crate::analysis::events::{Batch, batches, keys};
use crate::analysis::ledger::OffsetRanges;
use crate::protocol::batches::MAX_SAMPLE;
use crate::protocol::codec::record::record;

/// The bytes that are decompressed on the chance that a record will be left out.
const ALLOWANCE: usize = 16 << 20;
/// The number of writes of an open transaction that are kept.
const UNDECIDED: usize = 32;

pub(super) struct LeftOut {
    /// The writes without keys that await their response, by the number of their request.
    pending: Rows<(u64, PartitionKey), (), 0>,
    /// The acknowledged ones that await the end of their transaction.
    undecided: Rows<TransactionKey, Vec<(PartitionKey, Range<i64>)>, 768>,
    keyless: Rows<PartitionKey, Keyless, 128>,
    holes: Rows<AccountKey, Holes, 512>,
    decompressed: usize,
}

/// The offsets of a partition that must have a record.
#[derive(Default)]
struct Keyless {
    offsets: OffsetRanges,
    since: Option<Time>,
    /// Whether a response has lacked any record since.
    has_holes: bool,
}

/// The offsets for which the responses to a reader had no record.
#[derive(Default)]
struct Holes {
    offsets: OffsetRanges,
    responses: Evidence,
}

impl LeftOut {
    pub fn new(budget: &Budget) -> LeftOut {
        LeftOut {
            pending: Rows::new(budget),
            undecided: Rows::new(budget),
            keyless: Rows::new(budget),
            holes: Rows::new(budget),
            decompressed: 0,
        }
    }

    pub fn requested(&mut self, exchange: &Exchange, frame: &[u8]) {
        let Details::Produce(produce) = &exchange.details else { return };
        if produce.acks == Some(0) || !exchange.request.is_whole {
            return;
        }
        for sent in produce.partitions.iter().filter(|sent| sent.sent.records > 0) {
            let Some(bytes) = frame.get(sent.place.clone()) else { continue };
            if batches(bytes).all(|(batch, bytes)| self.lacks_keys(sent.partition, &batch, bytes)) {
                self.pending.at((exchange.request.number, sent.partition));
            }
        }
    }

    /// Whether a batch is known to have no record with a key.
    fn lacks_keys(&mut self, partition: PartitionKey, batch: &Batch, bytes: &[u8]) -> bool {
        if batch.magic < 2 {
            let mut has_key = false;
            keys(bytes, |_| has_key = true);
            return batch.codec == 0 && !has_key;
        }
        if batch.codec != 0
            && self.decompressed >= ALLOWANCE
            && !self.keyless.get(partition).is_some_and(|known| known.has_holes)
        {
            return false;
        }
        let content = batch.content(bytes, MAX_SAMPLE);
        if batch.codec != 0 {
            let size = content.as_ref().map_or(MAX_SAMPLE, |content| content.len());
            self.decompressed = self.decompressed.saturating_add(size);
        }
        content.is_some_and(|content| {
            iterator(&*content, record).take_while(|record| record.key.is_none()).count()
                == batch.records as usize
        })
    }

    pub fn produced(&mut self, exchange: &Exchange, produce: &Produce) {
        for sent in &produce.partitions {
            let is_keyless = self.pending.remove((exchange.request.number, sent.partition)).is_some();
            if !is_keyless || sent.status != Status::Succeeded {
                continue;
            }
            let Some(base) = sent.base_offset else { continue };
            let Some(keyless) = self.keyless.at(sent.partition) else { continue };
            let offsets = base..base.saturating_add_unsigned(sent.sent.records);
            keyless.since = keyless.since.or(exchange.request.time);
            if !sent.batch.is_some_and(|batch| batch.is_transactional) {
                keyless.offsets.insert(offsets);
            } else if let Some(writes) = exchange.transactional_id.and_then(|id| self.undecided.at(id))
                && writes.len() < UNDECIDED
            {
                writes.push((sent.partition, offsets));
            }
        }
    }

    pub fn end_transactions(&mut self, cluster: &Cluster) {
        for ended in cluster.ended() {
            let writes = self.undecided.remove(ended.key).unwrap_or_default();
            if ended.is_commit == Some(true) {
                for (partition, offsets) in writes {
                    self.keyless.update(partition, |keyless| keyless.offsets.insert(offsets));
                }
            }
        }
    }

    pub fn delivered(&mut self, account: &ReaderAccount, delivery: &Delivery, exchange: &Exchange) {
        if let Some(holes) = self.holes.get_mut(account.key) {
            holes.offsets.remove(delivery.offsets.clone());
        }
        if delivery.holes.count() == 0 {
            return;
        }
        let Some(keyless) = self.keyless.get_mut(account.partition) else { return };
        keyless.has_holes = true;
        self.holes.update(account.key, |holes| {
            delivery.holes.ranges().iter().for_each(|hole| holes.offsets.insert(hole.clone()));
            holes.responses.add(exchange.last());
        });
    }

    /// The holes of an account that nothing explains.
    fn missing(&self, account: &ReaderAccount, holes: &Holes, report: &Report<'_>) -> Option<OffsetRanges> {
        let Report { cluster, ledger, .. } = *report;
        let partition = account.partition;
        let keyless = self.keyless.get(partition)?;
        let start = ledger.log(partition)?.start;
        let may_be_deleted = start.is_none() && ledger.deletion(partition.topic).is_some();
        let is_rewritten = cluster.topic(partition.topic)?.incarnation > 0
            || cluster.history(partition).is_some_and(|history| !history.truncations().is_empty());
        let is_observed =
            cluster.coverage().is_complete(account.client, keyless.since, holes.responses.last());
        if may_be_deleted || is_rewritten || !is_observed {
            return None;
        }
        let mut missing = OffsetRanges::default();
        for hole in holes.offsets.within(start.unwrap_or(0)..i64::MAX) {
            keyless.offsets.within(hole).for_each(|offsets| missing.insert(offsets));
        }
        (missing.count() > 0).then_some(missing)
    }

    pub fn report(&self, report: &mut Report<'_>) {
        let Report { cluster, ledger, .. } = *report;
        let accounts = Vec::from_iter(self.holes.iter().filter_map(|(key, holes)| {
            Some((key, (), (self.missing(ledger.account(key), holes, report)?, &holes.responses)))
        }));
        for ((), found) in report.imbalances(accounts) {
            let count = found.sum(|_, (missing, _)| missing.count());
            let records = counted(count, "acknowledged record");
            let ranges = found
                .parts
                .iter()
                .map(|(one, (missing, _))| format!("{missing} of partition {}", one.partition.index));
            let detail = format!(
                "Fetch responses left out at least {records} in {} ({}).",
                found.place(cluster),
                listed(ranges)
            );
            let evidence = found.evidence(|(_, responses)| Evidence::clone(responses));
            let finding = report
                .add_imbalance(&KIND, &found, &evidence, detail)
                .and("The consumer asked for these offsets, and got later ones.")
                .and("The records have no keys, so compaction cannot have removed them.")
                .because(
                    "The broker, or a proxy in front of it, lost the records or failed to return them.",
                    "Check whether the broker's log has these offsets, with `kdissect FILE.log` or \
                     kafka-dump-log.sh. Look for errors in the broker log, and for a proxy that filters records.",
                )
                .in_brief(format!("{records} left out by the broker"))
                .with_figure(count)
                .explains_nothing()
                .fact("skipped", count as i64)
                .known("offset", found.parts[0].1.0.ranges().first().map(|first| first.start));
            finding.proof = Proof::fields("FetchOffset,baseOffset,recordCount").with(&[Pair]);
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;
    use crate::analysis::profiles::tests::batch;

    /// Offsets 0 to 2 are acknowledged. A consumer asks for offset 0, and gets the last record.
    fn served(written: Value, log_start: i64) -> Talk {
        let mut talk = checked().repeat(3, 10, |talk, offset| {
            let id =
                talk.send_records(50000, &[(RECORDS, written.clone()), text("TransactionalId", "shop-1")]);
            talk.confirm(50000, id, &[int("Responses.PartitionResponses.BaseOffset", offset.into())]);
        });
        let last = ("Responses.Partitions.Records", records(1, 10, |batch| batch.base_offset = 2));
        talk.fetch(0, 0, 3, &[last, int("Responses.Partitions.LogStartOffset", log_start)]);
        talk
    }

    fn is_reported(talk: Talk) -> bool {
        talk.found().iter().any(|(id, _)| *id == "records-skipped")
    }

    #[test]
    fn records_without_keys_must_be_served() {
        for codec in [0, 1] {
            let talk = || served(records(1, 10, |batch| batch.attributes = codec), 0);
            talk().assert_cause("records-skipped", Warning, "2 acknowledged records in orders-0 (0-1 of");
            assert!(!talk().action("records-skipped").contains("seek"));
        }
    }

    #[test]
    fn compaction_deletion_and_a_later_delivery_are_no_loss() {
        assert!(!is_reported(served(batch(0, 0, Some(b"key"), Some(b"value")), 0)));
        assert!(!is_reported(served(records(1, 10, |_| {}), 2)));
        assert!(!is_reported(served(records(1, 10, |_| {}), 0).repeat(1, 0, |talk, _| talk.fetch(
            0,
            3,
            3,
            &[]
        ))));
    }

    #[test]
    fn only_committed_transactions_must_be_served() {
        let ended = |is_commit| {
            let written = records(1, 10, |batch| {
                batch.attributes = 0x10;
                batch.producer_id = 7;
                batch.producer_epoch = 0;
            });
            let mut talk = served(written, 0);
            let end = [
                text("TransactionalId", "shop-1"),
                int("ProducerId", 7),
                ("Committed", Value::Bool(is_commit)),
            ];
            talk.exchange(50000, ("EndTxn", 3), 1, &end, &[]);
            talk
        };
        assert!(is_reported(ended(true)) && !is_reported(ended(false)));
    }

    #[test]
    fn without_writes_only_the_summary_counts_the_offsets() {
        let mut talk = checked();
        talk.fetch(
            0,
            0,
            3,
            &[("Responses.Partitions.Records", records(1, 10, |batch| batch.base_offset = 2))],
        );
        let findings = talk.finish().findings();
        assert!(findings.list.is_empty() && findings.summary[1].contains(", 2 offsets without a record"));
    }
}

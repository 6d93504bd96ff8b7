//! What was written to a partition, and where its log starts and ends.

use std::ops::Range;

use super::delays::{Mark, Marks, age};
use super::readers::SEARCHED;
use super::{AccountKey, Delays, Ledger, LedgerEntry, OffsetRanges, Transit, Write};
use crate::analysis::cluster::{Change, ClientKey, Cluster, PartitionKey, TopicKey};
use crate::analysis::events::{Details, Exchange, Listed, Outcome, Produced, Stamp, Status};
use crate::capture::{Duration, Time, elapsed};

#[derive(Default, Debug)]
pub struct Log {
    pub start: Option<i64>,
    pub end: Option<i64>,
    /// The offsets that were acknowledged to producers in the capture.
    pub written: OffsetRanges,
    /// The number of their records, and of those sent with acks=0.
    pub records: u64,
    /// The first and the last message that show it grow.
    pub growth: Option<[Stamp; 2]>,
    /// The client that wrote last.
    pub producer: Option<ClientKey>,
    /// Whether a write matches the filter.
    pub is_selected: bool,
    pub accounts: Vec<AccountKey>,
    /// The lowest end that was seen.
    first_end: i64,
    /// Only then can a write be lost at once, which saves other logs a lookup for each write.
    was_truncated: bool,
    incarnation: u32,
    pub(super) writes: Marks,
}

/// What a producer wrote to a topic.
#[derive(Default, Debug)]
pub struct Sending {
    pub records: u64,
    /// Those in requests that match the filter.
    pub matched: u64,
    /// Whether some were sent with acks=0, so that nothing shows whether the broker has them.
    pub has_unacknowledged: bool,
    pub is_selected: bool,
    /// The times from the timestamps of records to their request, and from there to its response.
    pub age: Delays,
    pub until_acknowledgment: Delays,
    /// The time of the last write, and the longest time between two.
    pub last: Option<Time>,
    pub longest_pause: Duration,
}

impl Log {
    /// The offsets that were added during the capture, by any producer.
    pub fn arrived(&self) -> Range<i64> {
        self.first_end..self.end.unwrap_or(self.first_end)
    }

    fn reach(&mut self, end: i64, message: Stamp) {
        self.first_end = if self.end.is_some() { self.first_end.min(end) } else { end };
        if self.end.is_some_and(|known| end > known) {
            self.grow(message);
        }
        self.end = self.end.max(Some(end));
    }

    fn grow(&mut self, message: Stamp) {
        self.growth.get_or_insert([message; 2])[1] = message;
    }
}

impl Ledger {
    /// The index of a log. A topic that was created again starts with empty books.
    pub(super) fn open_log(&mut self, partition: PartitionKey, cluster: &Cluster) -> Option<usize> {
        let incarnation = cluster.topic(partition.topic)?.incarnation;
        let index = match self.logs.index(&partition) {
            Some(index) => index,
            None if !self.has_room() => return None,
            None => self
                .logs
                .index_or_insert_with(&partition, || (partition, Log { incarnation, ..Log::default() }))?,
        };
        let log = self.logs.at_mut(index);
        if std::mem::replace(&mut log.incarnation, incarnation) != incarnation {
            (log.start, log.end, log.written, log.writes) = Default::default();
            for key in &log.accounts {
                let account = self.accounts.at_mut(key.index());
                account.forget(0..i64::MAX);
                // A coordinator deletes the offsets of a deleted topic.
                account.committed_by = None;
            }
        }
        Some(index)
    }

    /// Forgets the offsets that have just lost their records. What is written or delivered there is new.
    pub(super) fn truncate_logs(&mut self, cluster: &Cluster) {
        for (partition, change) in cluster.changes() {
            let Change::Truncated(cut) = change else { continue };
            let Some(log) = self.logs.get_mut(partition) else { continue };
            log.was_truncated = true;
            cut.without(&cut.rewritten).ranges().iter().for_each(|gone| log.written.remove(gone.clone()));
            log.writes = Marks::default();
            if log.end.is_some_and(|end| cut.offsets.contains(&end)) {
                log.end = Some(cut.log_end());
                log.first_end = log.first_end.min(cut.offsets.start);
            }
            let undelivered = cut.without(&cut.redelivered);
            for key in &log.accounts {
                let account = self.accounts.at_mut(key.index());
                undelivered.ranges().iter().for_each(|gone| account.forget(gone.clone()));
                account.is_truncated = true;
                account.refused_by = None;
            }
        }
    }

    pub(super) fn add_to_logs(&mut self, exchange: &Exchange, cluster: &Cluster) {
        if let Details::Fetch(fetch) = &exchange.details {
            self.has_fetched_records |= fetch.partitions.iter().any(|row| row.received.count > 0);
        }
        let mut bound = |partition, start: Option<i64>, end: Option<i64>| {
            let Some(log) = self.open_log(partition, cluster).map(|index| self.logs.at_mut(index)) else {
                return;
            };
            log.start = start.or(log.start);
            if let Some(end) = end {
                log.reach(end, exchange.last());
            }
        };
        match &exchange.details {
            Details::Fetch(fetch) => {
                for row in fetch.partitions.iter().filter(|row| row.status == Status::Succeeded) {
                    bound(row.partition, row.log_start_offset, row.high_watermark);
                }
            }
            Details::ListOffsets(list) => {
                for row in list.partitions.iter().filter(|row| row.status == Status::Succeeded) {
                    match row.timestamp {
                        Listed::EARLIEST => bound(row.partition, row.offset, None),
                        Listed::LATEST if !list.is_read_committed => bound(row.partition, None, row.offset),
                        _ => {}
                    }
                }
            }
            Details::Produce(produce) => {
                let needs_no_response = exchange.outcome == Outcome::NotExpected && !exchange.lacks_outcome();
                // This looks at all partitions, so it is not asked for each of them.
                let is_idempotent = exchange.details.producer().is_some();
                for row in produce.partitions.iter().filter(|row| row.sent.records > 0) {
                    if row.status == Status::Succeeded || needs_no_response {
                        self.add_write(exchange, row, is_idempotent, cluster);
                    } else if exchange.request.matches_filter
                        && let Some(records) =
                            self.unconfirmed.get_or_default(&(row.partition.topic, exchange.client))
                    {
                        *records += row.sent.records;
                    }
                }
            }
            _ => {}
        }
    }

    fn add_write(&mut self, exchange: &Exchange, row: &Produced, is_idempotent: bool, cluster: &Cluster) {
        let (partition, client, records) = (row.partition, exchange.client, row.sent.records);
        let Some(index) = self.open_log(partition, cluster) else { return };
        let log = self.logs.at_mut(index);
        let is_lost = log.was_truncated
            && cluster.history(partition).is_some_and(|history| history.has_lost_write(exchange.last()));
        match row.base_offset.map(|base| base..base.saturating_add_unsigned(records)) {
            // The offsets of a deposed leader say nothing about the log that consumers read.
            Some(_) if is_lost => {}
            // The retry of an idempotent producer is answered with the offset of the first attempt.
            Some(offsets) if is_idempotent && log.written.count_within(offsets.clone()) == records => {
                return;
            }
            Some(offsets) => {
                log.reach(offsets.start, exchange.last());
                log.reach(offsets.end, exchange.last());
                log.written.insert(offsets);
            }
            None => log.grow(exchange.request),
        }
        log.records += records;
        log.producer = Some(client);
        log.is_selected |= exchange.is_selected();

        let sent = exchange.request.time;
        let ages = row.batch.and_then(|batch| {
            let oldest = age(batch.base_timestamp, sent)?;
            Some((oldest, age(batch.max_timestamp, sent).unwrap_or(oldest)))
        });
        if let Some(sending) = self.sendings.get_or_default(&(partition.topic, client)) {
            sending.records += records;
            sending.has_unacknowledged |= row.status != Status::Succeeded;
            if exchange.request.matches_filter {
                sending.matched += records;
            }
            sending.longest_pause =
                sending.longest_pause.max(elapsed(sending.last, sent).unwrap_or_default());
            sending.last = sending.last.max(sent);
            sending.is_selected |= exchange.is_selected();
            if let Some((oldest, newest)) = ages {
                sending.age.add_spread(oldest, newest, records);
            }
            if let Some(latency) = exchange.latency() {
                sending.until_acknowledgment.add(latency, records);
            }
        }
        if let Some((offset, time)) = row.base_offset.zip(exchange.last().time)
            && !is_lost
        {
            self.mark_write(index, partition.topic, Mark { offset, time, client, records: records as u32 });
        }
        self.news.push(LedgerEntry::Written(Write { partition, ages, records, bytes: row.sent.bytes }));
    }

    fn mark_write(&mut self, log: usize, topic: TopicKey, mark: Mark) {
        let Log { accounts, writes, .. } = self.logs.at_mut(log);
        let readers = || accounts.iter().rev().take(SEARCHED).map(|key| self.accounts.at(key.index()).1);
        // A waiting consumer can get a record before its producer gets the acknowledgment.
        for account in readers().filter(|account| account.passed.end() > Some(mark.offset)) {
            Transit::add(&mut self.transits, account, topic, &mark, Duration::ZERO);
        }
        if writes.is_full()
            && let Some(slowest) = readers().filter_map(|account| account.given()).min()
        {
            writes.remove_before(slowest);
        }
        writes.push(mark);
    }
}

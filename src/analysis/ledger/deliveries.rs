//! What a Fetch response gives a reader.

use std::ops::Range;

use super::delays::{Mark, age};
use super::readers::Track;
use super::{AccountKey, Delays, Delivery, Ledger, LedgerEntry, Reader, ReaderAccount, Transit};
use crate::analysis::cluster::{ClientKey, Cluster, TopicKey};
use crate::analysis::events::{Details, Exchange, Fetch, Fetched, Handling, Status, batches};
use crate::analysis::intervals::length;
use crate::capture::{Duration, elapsed};
use crate::protocol::error_codes::OFFSET_OUT_OF_RANGE;
use crate::support::budget::{Account, Table};

/// The number of open transactions of a partition whose delivered records are counted. Beyond it, the count
/// of aborted records that a `read_uncommitted` consumer got is incomplete.
const UNDECIDED: usize = 1024;

impl Transit {
    pub(super) fn add(
        all: &mut Table<(Reader, (TopicKey, ClientKey)), Transit>,
        account: &ReaderAccount,
        topic: TopicKey,
        write: &Mark,
        delay: Duration,
    ) {
        let key = (account.reader, (topic, write.client));
        if let Some(transit) = all
            .get_or_insert_with(&key, || (key, Transit { account: account.key, delays: Delays::default() }))
        {
            transit.delays.add(delay, write.records.into());
        }
    }
}

impl Ledger {
    /// Books the rows of a response, and writes into each what it meant to its reader.
    pub(super) fn add_fetch_response(&mut self, exchange: &mut Exchange, frame: &[u8], cluster: &Cluster) {
        let Details::Fetch(fetch) = &mut exchange.details else { return };
        // The rows are changed while the rest of the exchange is read.
        let mut rows = std::mem::take(&mut fetch.partitions);
        if let Details::Fetch(fetch) = &exchange.details {
            self.add_rows(exchange, fetch, &mut rows, frame, cluster);
        }
        if let Details::Fetch(fetch) = &mut exchange.details {
            fetch.partitions = rows;
        }
    }

    fn add_rows(
        &mut self,
        exchange: &Exchange,
        fetch: &Fetch,
        rows: &mut [Fetched],
        frame: &[u8],
        cluster: &Cluster,
    ) {
        let mut before = None;
        if let Some(fetcher) = self.readers.connections.get_mut(&exchange.connection) {
            before = std::mem::replace(&mut fetcher.answered, exchange.last().time);
            fetcher.lacks_response &= exchange.response.is_none();
        }
        let pause = match elapsed(before, exchange.request.time) {
            Some(pause) if cluster.coverage().has_all_messages(exchange.connection, before, None) => pause,
            _ => Duration::ZERO,
        };
        for row in rows {
            let is_answered = row.status != Status::Unknown;
            if fetch.is_share {
                if is_answered {
                    self.add_acquired(exchange, row, frame, cluster);
                }
                continue;
            }
            self.follow_name(exchange.connection, row.partition, cluster);
            let booked =
                if is_answered { self.add_fetched(exchange, fetch, row, frame, cluster) } else { None };
            // Without a track, the budget had no room, and all records count as new.
            let Some(track) = self.readers.tracks.get_mut(&(exchange.connection, row.partition)) else {
                continue;
            };
            let used = std::mem::take(&mut track.used);
            row.account = Some(track.account);
            row.delivered = used.records + used.repeated;
            row.repeated = used.repeated;
            if !row.is_requested && fetch.is_incremental && exchange.request.is_whole {
                row.max_bytes = track.max_bytes;
                if track.request <= exchange.request.number {
                    row.offset = track.stated;
                }
            }
            if let Some((key, delivery)) = booked {
                row.delivered += delivery.records + delivery.repeated;
                row.repeated += delivery.repeated;
                self.news.push(LedgerEntry::Delivered(key, Delivery { pause, ..delivery }));
            }
        }
    }

    fn add_fetched(
        &mut self,
        exchange: &Exchange,
        fetch: &Fetch,
        row: &Fetched,
        frame: &[u8],
        cluster: &Cluster,
    ) -> Option<(AccountKey, Delivery)> {
        let (place, response) = ((exchange.connection, row.partition), exchange.last());
        let mut track = self.readers.tracks.get(&place).copied();
        // A session does not repeat the fetch offset, and the capture can lack the request that changed it.
        if row.next_offset.is_some()
            && track.is_none_or(|known| {
                known.request < exchange.request.number
                    && !cluster.coverage().is_complete_since(place.0, self.account(known.account).last.time)
            })
        {
            let (first, _) = batches(frame.get(row.place.clone())?).next()?;
            let within = track
                .map(|known| known.next)
                .filter(|next| (first.base_offset..first.end_offset).contains(next));
            track =
                self.add_move(exchange, row.partition, within.unwrap_or(first.base_offset), false, cluster);
        }
        let Track { account: key, asked, request, .. } = track?;
        // The next request can be captured before this response.
        let is_latest = request <= exchange.request.number;
        let asked = match row.offset {
            _ if is_latest => asked,
            Some(offset) => offset,
            None => batches(frame.get(row.place.clone())?).next()?.0.base_offset,
        };
        let account = self.accounts.at_mut(key.index());
        // A member can get a response after another has taken over.
        let is_current = is_latest && account.connection == exchange.connection;
        account.is_selected |= response.is_selected;
        account.add_records(response, 0, 0);
        if let Status::Refused(code) = row.status {
            account.is_out_of_range = code == OFFSET_OUT_OF_RANGE;
            if account.is_exact && !account.is_out_of_range {
                account.is_exact = false;
                account.refused_by = Some(exchange.broker);
            }
            return None;
        }
        account.settle_reset();
        if let Some(log_start) = row.log_start_offset {
            account.learn_log_start(log_start, exchange.request);
        }
        account.high_watermark = row.high_watermark;
        account.read_replica = row.read_replica;
        account.is_exact &= row.read_replica.is_none();
        let readable = row.last_stable_offset.filter(|_| fetch.is_read_committed).or(row.high_watermark);
        let reaches_end = row.next_offset.or(Some(asked)) >= readable;
        let was_at_end = std::mem::replace(&mut account.at_end, response.time.filter(|_| reaches_end));
        let since_end = elapsed(was_at_end, response.time);
        let offsets = Some(asked..row.next_offset?).filter(|offsets| !offsets.is_empty())?;
        let waited = if row.aborted.is_empty() {
            self.add_transits(key.index(), offsets.clone(), exchange)
        } else {
            // Nobody has waited for aborted records.
            let all = row.handled(frame, fetch.is_read_committed);
            let delivered = all.filter(|(_, _, handling)| matches!(handling, Handling::Delivered));
            let ranges = delivered.map(|(batch, ..)| batch.base_offset.max(asked)..batch.end_offset);
            ranges.filter_map(|range| self.add_transits(key.index(), range, exchange)).max()
        };
        let account = self.accounts.at_mut(key.index());
        let mut delivery = Delivery { waited, since_end, reaches_end, offsets, ..Delivery::default() };
        if response.is_whole && self.logs.get(&row.partition).is_some_and(|log| log.records > 0) {
            delivery.holes = row.holes(delivery.offsets.clone(), frame);
        }
        account.count(&mut delivery, exchange, fetch, row, frame, &mut self.memory);
        account.is_truncated = false;
        account.refused_by = None;
        account.passed.make_room(&mut self.memory);
        account.pass(delivery.offsets.clone());
        if is_current {
            (account.position, account.last, account.is_exact) =
                (Some(delivery.offsets.end), response, response.is_whole);
        }
        if let Some(time) = response.time.filter(|_| delivery.records > 0 && account.reader.group().is_some())
        {
            let offset = delivery.offsets.start.midpoint(delivery.offsets.end - 1);
            account.deliveries.push(Mark {
                offset,
                time,
                client: exchange.client,
                records: delivery.records as u32,
            });
        }
        let track = self.readers.tracks.get_mut(&place)?;
        track.next = delivery.offsets.end;
        track.cut = row.cut;
        Some((key, delivery))
    }

    /// The broker keeps the position of a share group, and says which records were delivered before.
    fn add_acquired(
        &mut self,
        exchange: &Exchange,
        row: &mut Fetched,
        frame: &[u8],
        cluster: &Cluster,
    ) -> Option<()> {
        let key = self.group_account(exchange.group()?, row.partition, exchange.client, cluster)?;
        if !self.pay_for_books(key) {
            return None;
        }
        let index = key.index();
        row.account = Some(key);
        row.recount_acquired(&self.accounts.at(index).1.passed, frame, self.memory.budget());
        for (offsets, _) in &row.acquired {
            self.add_transits(index, offsets.clone(), exchange);
            self.accounts.at_mut(index).pass(offsets.clone());
        }
        let account = self.accounts.at_mut(index);
        (account.client, account.last) = (exchange.client, exchange.last());
        account.is_selected |= exchange.is_selected();
        account.add_records(exchange.last(), row.delivered - row.repeated, row.repeated);
        Some(())
    }

    /// Measures the sampled writes that an account gets for the first time. Returns the longest delay.
    fn add_transits(&mut self, account: usize, offsets: Range<i64>, exchange: &Exchange) -> Option<Duration> {
        let now = exchange.last().time?;
        let account = self.accounts.at(account).1;
        let mut longest = None;
        let new = account.passed.end().map_or(offsets.start, |end| end.max(offsets.start))..offsets.end;
        for write in self.logs.get(&account.partition)?.writes.within(new) {
            let delay = now - write.time;
            Transit::add(&mut self.transits, account, account.partition.topic, write, delay);
            longest = longest.max(Some(delay));
        }
        longest
    }
}

impl ReaderAccount {
    fn count(
        &mut self,
        delivery: &mut Delivery,
        exchange: &Exchange,
        fetch: &Fetch,
        row: &Fetched,
        frame: &[u8],
        memory: &mut Account,
    ) {
        let (offsets, now) = (delivery.offsets.clone(), exchange.last().time);
        let known = self.passed.count_within(offsets.clone());
        let mut without_record = length(&offsets) - known;
        for (batch, bytes, handling) in row.handled(frame, fetch.is_read_committed) {
            let all = batch.records_in(bytes, offsets.start, std::slice::from_ref(&offsets), memory.budget());
            let old = if known == 0 {
                0
            } else {
                batch.records_in(bytes, offsets.start, self.passed.ranges(), memory.budget()).min(all)
            };
            let new = all - old;
            without_record = without_record.saturating_sub(new);
            match handling {
                Handling::Marker(marker) => {
                    self.tally.markers += new;
                    if let Some((marker, exceptions)) = marker.zip(self.exceptions.as_mut()) {
                        let decided =
                            exceptions.undecided.extract_if(.., |(id, _)| *id == marker.producer_id);
                        delivery.aborted += decided
                            .map(|(_, records)| if marker.is_commit { 0 } else { records })
                            .sum::<u64>();
                    }
                }
                Handling::Aborted => self.tally.aborted += new,
                Handling::Delivered if new == 0 => delivery.repeated += old,
                Handling::Delivered => {
                    delivery.records += new;
                    delivery.repeated += old;
                    delivery.is_transactional |= batch.is_transactional;
                    if let Some((oldest, newest)) =
                        age(batch.base_timestamp, now).zip(age(batch.max_timestamp, now))
                    {
                        self.age.add_spread(oldest, newest, new);
                        delivery.age = delivery.age.or(Some(oldest));
                    }
                    if let Some(producer) =
                        batch.producer.filter(|_| batch.is_transactional && !fetch.is_read_committed)
                    {
                        self.await_marker(producer.id, new, memory);
                    }
                }
            }
        }
        self.add_records(exchange.last(), delivery.records, delivery.repeated);
        self.tally.aborted_delivered += delivery.aborted;
        self.tally.compacted = self.tally.compacted.saturating_add(without_record);
    }

    fn await_marker(&mut self, producer: i64, records: u64, memory: &mut Account) {
        let undecided = &mut self.exceptions_mut().undecided;
        if let Some((_, known)) = undecided.iter_mut().find(|(id, _)| *id == producer) {
            *known += records;
        } else if undecided.len() == UNDECIDED {
            memory.budget().report_fixed_limit("the aborted records of some transactions are not counted");
        } else if undecided.len() < undecided.capacity() || memory.take(size_of::<(i64, u64)>()) {
            undecided.reserve_exact(1);
            undecided.push((producer, records));
        }
    }

    pub(super) fn pass(&mut self, offsets: Range<i64>) {
        for again in Vec::from_iter(self.passed.within(offsets.clone())) {
            self.exceptions_mut().repeated.insert(again);
        }
        if let Some(exceptions) = &mut self.exceptions {
            exceptions.skipped.remove(offsets.clone());
            exceptions.unobserved.remove(offsets.clone());
        }
        self.passed.insert(offsets);
    }
}

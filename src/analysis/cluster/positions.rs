//! Where consumers are in their partitions, and which records they get.
//!
//! Different consumers can have the same client id, so a consumer is a connection. When it ends, the next
//! connection of its client that fetches a partition continues it. Members of a group also continue each other.

use std::ops::Range;

use super::{ClientKey, Cluster, GroupKey, Known, PartitionKey, TopicKey, table};
use crate::analysis::events::{CutRecords, Details, Exchange, Fetched, Handling, Status, batches};
use crate::capture::Time;
use crate::protocol::error_codes::OFFSET_OUT_OF_RANGE;
use crate::support::budget::{Account, Budget, Table};

pub(super) struct Positions {
    sessions: Table<u64, Session>,
    open: Table<(u64, PartitionKey), Position>,
    left: Table<(ClientKey, PartitionKey), Position>,
    groups: Table<(GroupKey, PartitionKey), Position>,
    /// The group of each client, or `OTHERS` if it has several, and whether it was seen to get an assignment.
    members: Table<ClientKey, (GroupKey, bool)>,
}

/// The fetches of a connection.
#[derive(Default)]
struct Session {
    /// Its keys in [`Positions::open`].
    partitions: Vec<PartitionKey>,
    /// The time of the last incremental response.
    confirmed: Option<Time>,
}

#[derive(Default)]
struct Position {
    offset: Option<i64>,
    max_bytes: Option<i32>,
    /// The whole records of a batch that the last response has cut off.
    cut: Option<CutRecords>,
    incarnation: u32,
    /// The number of the partition's truncations that `passed` reflects.
    cuts: usize,
    /// The offsets that the consumer has passed, sorted and disjoint. Only a seek adds a range.
    passed: Vec<Range<i64>>,
}

/// The memory of a range, with spare capacity.
const RANGE: usize = 2 * size_of::<Range<i64>>();

impl Positions {
    pub fn new(budget: &Budget) -> Positions {
        Positions {
            sessions: table(budget),
            open: table(budget),
            left: table(budget),
            groups: table(budget),
            members: table(budget),
        }
    }

    /// The index of a position in `open`.
    fn of(
        &mut self,
        (connection, client): (u64, ClientKey),
        partition: PartitionKey,
        former: Option<PartitionKey>,
    ) -> Option<usize> {
        let key = (connection, partition);
        if let Some(index) = self.open.index(&key) {
            return Some(index);
        }
        let session =
            self.sessions.get_or_default(&connection).filter(|_| partition.topic != TopicKey::OTHERS)?;
        let earlier = former.and_then(|former| self.open.remove(&(connection, former))).or_else(|| {
            [Some(partition), former].into_iter().find_map(|key| self.left.remove(&(client, key?)))
        });
        let index = self.open.index_or_insert_with(&key, || (key, earlier.unwrap_or_default()))?;
        session.partitions.reserve_exact(usize::from(session.partitions.is_empty()));
        session.partitions.push(partition);
        Some(index)
    }
}

impl Position {
    /// Adds offsets. Returns the range of which they are a part.
    fn pass(&mut self, new: Range<i64>, account: &mut Account) -> Range<i64> {
        let first = self.passed.partition_point(|range| range.end < new.start);
        let end = self.passed.partition_point(|range| range.start <= new.end);
        if first < end {
            self.passed[first] =
                self.passed[first].start.min(new.start)..self.passed[end - 1].end.max(new.end);
            if first + 1 < end {
                account.release(self.passed.drain(first + 1..end).len() * RANGE);
            }
            return self.passed[first].clone();
        }
        if account.take(RANGE) {
            self.passed.reserve_exact(usize::from(self.passed.is_empty()));
            self.passed.insert(first, new.clone());
        }
        new
    }

    /// Removes the offsets that have lost their records since the last call, so that others there count as new.
    fn truncate(&mut self, cuts: &[Range<i64>], account: &mut Account) {
        for cut in cuts.get(self.cuts..).unwrap_or_default() {
            let old = std::mem::take(&mut self.passed);
            account.release(old.len() * RANGE);
            for range in old {
                for part in [range.start..range.end.min(cut.start), range.start.max(cut.end)..range.end] {
                    if !part.is_empty() {
                        self.pass(part, account);
                    }
                }
            }
        }
        self.cuts = cuts.len();
    }

    fn forget(&mut self, account: &mut Account) {
        account.release(std::mem::take(&mut self.passed).len() * RANGE);
    }
}

impl Cluster {
    /// An offset with the time at which a fetch session last said that it had not changed.
    pub(super) fn confirmed(&self, known: Known<i64>, watcher: u64) -> Known<i64> {
        let confirmed = self.positions.sessions.get(&watcher).and_then(|session| session.confirmed);
        Known { time: known.time.max(confirmed), ..known }
    }

    /// Takes a partition out of the fetch session of a connection.
    fn unwatch(&mut self, partition: PartitionKey, connection: u64, confirmed: Option<Time>) {
        for key in [Some(partition), self.former(partition)].into_iter().flatten() {
            let state = self.topics.partitions.get_mut(&key);
            let Some(state) = state.filter(|state| state.watcher == connection) else { continue };
            state.watcher = 0;
            for known in state.high_watermark.iter_mut().chain(&mut state.last_stable_offset) {
                known.time = known.time.max(confirmed);
            }
        }
    }

    pub(in crate::analysis) fn close(&mut self, connection: u64, client: Option<ClientKey>) {
        let Some(session) = self.positions.sessions.remove(&connection) else { return };
        for partition in session.partitions {
            self.unwatch(partition, connection, session.confirmed);
            if let Some(position) = self.positions.open.remove(&(connection, partition))
                && !position.passed.is_empty()
                && let Some(left) =
                    self.positions.left.get_or_default(&(client.unwrap_or_default(), partition))
            {
                left.forget(&mut self.owned);
                *left = Position { offset: None, max_bytes: None, cut: None, ..position };
            }
        }
    }

    pub(super) fn add_positions(&mut self, exchange: &mut Exchange, frame: &[u8]) {
        let (connection, succeeded, time) = (exchange.connection, exchange.succeeded(), exchange.last().time);
        if let (Details::Membership(facts), Some(group), true) =
            (&exchange.details, exchange.group(), succeeded)
            && let Some(known) = self
                .positions
                .members
                .get_or_insert_with(&exchange.client, || (exchange.client, (group, false)))
        {
            *known = (
                if known.0 == group { group } else { GroupKey::OTHERS },
                known.1 || facts.assigned().is_some(),
            );
        }
        let Details::Fetch(fetch) = &mut exchange.details else { return };
        let (group, was_assigned) = self.positions.members.get(&exchange.client).copied().unwrap_or_default();
        if fetch.is_share {
            return fetch.partitions.iter_mut().for_each(|row| row.count_acquired(frame, &self.budget));
        }
        if let Some(session) = self.positions.sessions.get_mut(&connection) {
            let before = session.confirmed;
            let ended = if !fetch.is_incremental && session.confirmed.take().is_some() {
                &session.partitions.clone()
            } else {
                &fetch.forgotten
            };
            if fetch.is_incremental && succeeded {
                session.confirmed = time;
            }
            ended.iter().for_each(|partition| self.unwatch(*partition, connection, before));
        }
        // Without a session, an empty response leaves nothing to remember.
        let has_news =
            |row: &&mut Fetched| fetch.has_session || row.received.count > 0 || row.status.code().is_some();
        for row in fetch.partitions.iter_mut().filter(has_news) {
            let incarnation = self.topic(row.partition.topic).map_or(0, |topic| topic.incarnation);
            let former = self.former(row.partition);
            let Some(index) = self.positions.of((connection, exchange.client), row.partition, former) else {
                row.count(frame, fetch.is_read_committed, &[], &self.budget);
                continue;
            };
            let position = self.positions.open.at_mut(index);
            let mut shared = (group != GroupKey::OTHERS)
                .then(|| self.positions.groups.get_or_default(&(group, row.partition)))
                .flatten();
            let cuts =
                self.topics.partitions.get(&row.partition).map_or(&[][..], |state| state.history.cuts());
            for position in [Some(&mut *position), shared.as_deref_mut()].into_iter().flatten() {
                position.truncate(cuts, &mut self.owned);
                if position.incarnation != incarnation || row.status == Status::Refused(OFFSET_OUT_OF_RANGE) {
                    position.incarnation = incarnation;
                    position.forget(&mut self.owned);
                }
            }
            if row.is_requested {
                (position.offset, position.max_bytes) = (row.offset, row.max_bytes);
            } else if fetch.is_incremental && exchange.request.is_whole {
                (row.offset, row.max_bytes) = (position.offset, position.max_bytes);
            }
            // At the start of a capture, a client id can also be in groups whose heartbeats are still to come.
            let before = shared
                .as_deref()
                .filter(|shared| was_assigned && !shared.passed.is_empty())
                .unwrap_or(position);
            let passed = row.count(frame, fetch.is_read_committed, &before.passed, &self.budget);
            // A consumer that continues after the whole records of a cut batch has used them.
            if let Some(cut) = std::mem::replace(&mut position.cut, row.cut)
                && row.offset == Some(cut.end_offset)
            {
                row.delivered += cut.records;
            }
            if let Some(passed) = passed {
                let passed = position.pass(passed, &mut self.owned);
                if let Some(shared) = shared {
                    shared.pass(passed, &mut self.owned);
                }
            }
        }
    }
}

impl Fetched {
    /// Counts the records as a consumer does. Returns the offsets that it passes.
    fn count(
        &mut self,
        frame: &[u8],
        is_read_committed: bool,
        passed: &[Range<i64>],
        budget: &Budget,
    ) -> Option<Range<i64>> {
        const ALL: Range<i64> = i64::MIN..i64::MAX;
        if self.place.is_empty() {
            return None;
        }
        self.aborted.sort_unstable();
        let (mut start, mut next, mut markers, mut delivered, mut repeated) =
            (self.offset, None, Vec::new(), 0, 0);
        for (batch, bytes, handling) in self.handled(frame, is_read_committed) {
            let from = *start.get_or_insert(batch.base_offset);
            next = Some(batch.end_offset);
            match handling {
                Handling::Marker(marker) => markers.extend(marker),
                Handling::Aborted => {}
                Handling::Delivered => {
                    let records = batch.records_in(bytes, from, &[ALL], budget);
                    delivered += records;
                    repeated += batch.records_in(bytes, from, passed, budget).min(records);
                }
            }
        }
        (self.next_offset, self.markers, self.delivered, self.repeated) =
            (next, markers, delivered, repeated);
        self.cut = frame
            .get(self.place.clone())
            .and_then(|field| CutRecords::of(field.get(self.received.bytes as usize..)?));
        Some(start?..self.next_offset?).filter(|range| !range.is_empty())
    }

    /// Counts the records of a share consumer. Batches are sent whole, even if it has acquired only a part.
    fn count_acquired(&mut self, frame: &[u8], budget: &Budget) {
        self.acquired.sort_unstable_by_key(|(range, _)| range.start);
        self.acquired.dedup_by(|(next, _), (before, _)| next.start < before.end);
        let [new, again] = [false, true].map(|wanted| -> Vec<_> {
            let ranges = self.acquired.iter().filter(|(range, again)| *again == wanted && !range.is_empty());
            ranges.map(|(range, _)| range.clone()).collect()
        });
        let whole =
            batches(frame.get(self.place.clone()).unwrap_or_default()).take(self.received.count as usize);
        for (batch, bytes) in whole.filter(|(batch, _)| !batch.is_control) {
            let [new, again] = [&new, &again].map(|ranges| batch.records_in(bytes, 0, ranges, budget));
            self.delivered += new + again;
            self.repeated += again;
            self.next_offset = Some(batch.end_offset);
        }
    }
}

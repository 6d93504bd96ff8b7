//! Where a reader starts or jumps to, and why.

use std::ops::Range;

use super::account::Exceptions;
use super::readers::{Answer, Lookup, Track, Used};
use super::{Ledger, LedgerEntry, ReaderAccount};
use crate::analysis::cluster::{Cluster, MemberKey, PartitionKey};
use crate::analysis::events::{Exchange, Fetch, Fetched, Stamp};
use crate::capture::{Duration, SECOND};

/// The reason for the offset at which a reader starts or continues.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum StartReason {
    /// It is the committed offset of its group.
    Committed,
    /// It has asked for the beginning of the log.
    Beginning,
    /// It has asked for the end of the log.
    End,
    /// It has asked for the offset of a time.
    Timestamp,
    /// The client has chosen it, or has asked a broker that is not in the capture.
    Chosen,
    /// The capture lacks what came before.
    Unknown,
}

impl StartReason {
    /// The name in lower case.
    pub fn name(self) -> &'static str {
        match self {
            StartReason::Committed => "committed",
            StartReason::Beginning => "beginning",
            StartReason::End => "end",
            StartReason::Timestamp => "timestamp",
            StartReason::Chosen => "chosen",
            StartReason::Unknown => "unknown",
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub struct Move {
    /// The position before it; `None` for the start.
    pub from: Option<i64>,
    pub to: i64,
    /// The number of offsets after its position or its commit that it is seen to leave out.
    pub skipped: u64,
    pub reason: StartReason,
    /// Whether the client has looked up the offset of its group first, as after a start or a rebalance.
    pub has_resumed: bool,
    /// The member that has resumed, if it had the partition before too. It then was no restart.
    pub same_member: Option<MemberKey>,
    /// Whether the group had none.
    pub lacks_commit: bool,
    /// The committed offset that it was told.
    pub committed: Option<i64>,
    /// Whether the broker had refused the former position.
    pub was_out_of_range: bool,
    pub is_new_connection: bool,
    /// The Fetch request.
    pub request: Stamp,
    /// The numbers of the OffsetFetch and ListOffsets responses that it follows; 0 for none.
    lookups: [u64; 2],
}

impl Move {
    /// The start of one consumer as a move from where another has stopped.
    pub(super) fn following(start: Move, from: Option<i64>) -> Move {
        Move { from, ..start }
    }

    /// The offsets after its commit and its position that it has left out, if it went to an end of the log instead of
    /// asking for them. Sarama and kafka-go do so if the commit lies below the start of the log.
    pub fn unrequested(&self) -> Option<Range<i64>> {
        let first = self.from.map_or(self.committed, |from| Some(from.max(self.committed?)))?;
        let is_reset = matches!(self.reason, StartReason::Beginning | StartReason::End);
        (is_reset && !self.was_out_of_range && first < self.to).then_some(first..self.to)
    }

    /// The numbers of the responses that it follows.
    pub fn lookups(&self) -> impl Iterator<Item = u64> {
        self.lookups.into_iter().filter(|number| *number > 0)
    }
}

impl Lookup {
    /// Without a committed offset that precedes a request. An application can keep the others for a later seek.
    fn since(mut self, request: u64) -> Lookup {
        if self.committed.message < request {
            self.committed = Answer::default();
        }
        self
    }

    fn reason(&self, offset: i64) -> Option<(StartReason, u64)> {
        let answers = [
            (StartReason::Committed, self.committed),
            (StartReason::Beginning, self.beginning),
            (StartReason::Timestamp, self.by_time),
            (StartReason::End, self.end),
        ];
        let (reason, answer) = answers.into_iter().find(|(_, answer)| answer.offset == Some(offset))?;
        Some((reason, if reason == StartReason::Committed { 0 } else { answer.message }))
    }
}

impl Ledger {
    pub(super) fn add_fetch_request(&mut self, exchange: &Exchange, fetch: &Fetch, cluster: &Cluster) {
        let connection = exchange.connection;
        let Some(fetcher) = self.readers.fetcher(exchange) else { return };
        fetcher.due =
            exchange.request.time.map(|sent| sent + Duration::from_millis(fetch.max_wait_ms.into()) + SECOND);
        for row in &fetch.partitions {
            let Some(offset) = row.offset else { continue };
            let place = (connection, row.partition);
            self.follow_name(connection, row.partition, cluster);
            let mut track = self.readers.tracks.get_mut(&place);
            if let Some(known) = &mut track
                && let Some(cut) = known.cut.take().filter(|cut| cut.end_offset == offset)
            {
                known.next = offset;
                let key = known.account;
                let used = self.add_cut_records(exchange, key, cut);
                track = self.readers.tracks.get_mut(&place);
                if let Some(known) = &mut track {
                    known.used = used;
                }
            }
            if let Some(track) = track {
                let account = self.accounts.at_mut(track.account.index());
                if account.connection == connection && account.position == Some(offset) {
                    track.asked = offset;
                    track.request = exchange.request.number;
                    track.state(row);
                    account.stand_at(offset, exchange);
                    continue;
                }
            }
            self.add_move(exchange, row.partition, offset, true, cluster);
            if let Some(track) = self.readers.tracks.get_mut(&place) {
                track.state(row);
            }
        }
        if let Some(fetcher) = self.readers.connections.get_mut(&connection) {
            fetcher.lacks_response = true;
        }
    }

    /// Puts the reader of a connection at an offset, which its request states or else its response implies.
    pub(super) fn add_move(
        &mut self,
        exchange: &Exchange,
        partition: PartitionKey,
        to: i64,
        is_stated: bool,
        cluster: &Cluster,
    ) -> Option<Track> {
        let Exchange { connection, client, request, .. } = *exchange;
        let track = self.readers.tracks.get(&(connection, partition)).copied();
        let lookup = self.readers.lookups.remove(&(client, partition)).unwrap_or_default();
        let lookup = lookup.since(track.map_or(0, |track| track.request));
        let has_resumed = lookup.committed.message > 0;
        let key = match (track, lookup.group.filter(|_| has_resumed)) {
            (Some(track), _) if self.account(track.account).reader.group().is_some() => track.account,
            (_, Some(group)) => self.group_account(group, partition, client, cluster)?,
            (Some(track), None) => track.account,
            (None, None) => self.client_account(exchange, partition, to, cluster)?,
        };
        if !self.pay_for_books(key) {
            return None;
        }
        let new = Track {
            account: key,
            asked: to,
            request: request.number,
            stated: None,
            max_bytes: track.and_then(|track| track.max_bytes),
            next: to,
            cut: None,
            used: track.map_or(Used::default(), |track| track.used),
        };
        let fetcher = self.readers.connections.get_mut(&connection)?;
        // A consumer waits for each response. If it fetches again, it got one, even if TCP shows no gap yet.
        let has_missed_response = fetcher.lacks_response;
        if !self.readers.tracks.insert((connection, partition), new) {
            return None;
        }
        if track.is_none() {
            fetcher.partitions.push(partition);
        }

        let is_contested = self.readers.is_busy(self.account(key), exchange);
        let (account, coverage) = (self.accounts.at_mut(key.index()), cluster.coverage());
        let is_new_connection = account.connection != connection;
        if is_contested && !has_resumed && track.is_some_and(|track| track.next == to) {
            // Two connections take turns, each at its own position.
            account.is_mixed |= account.client == client && self.readers.has_several_groups(client);
            account.exceptions_mut().rival = Some([account.client, client]);
        } else if account.position != Some(to) {
            // One change of the leader is what takes a consumer to a new connection.
            let may_have_read_on = account.position.is_some_and(|position| position < to)
                && lookup.reason(to).is_none()
                && account.may_have_read_elsewhere(usize::from(is_new_connection), request, cluster);
            let is_observed = is_stated
                && !may_have_read_on
                && match (account.position, is_new_connection) {
                    (None, _) => coverage.has_beginning(connection) && coverage.is_whole(connection),
                    (Some(_), false) => {
                        account.is_exact
                            && !has_missed_response
                            && coverage.is_complete_since(connection, account.last.time)
                    }
                    (Some(_), true) => {
                        // After a refusal it goes to another broker, which a capture at one broker would lack.
                        let is_followed = account.refused_by.is_some_and(|broker| broker != exchange.broker);
                        (account.is_exact || is_followed)
                            && self.readers.is_takeover_observed(account, client, request.time, cluster)
                    }
                };
            // A consumer that ran before the capture takes its position along to a new leader.
            let may_continue = account.position.is_none() && !coverage.has_beginning(client);
            let unasked =
                if is_observed && !may_continue { StartReason::Chosen } else { StartReason::Unknown };
            let (reason, listed) = lookup.reason(to).unwrap_or((unasked, 0));
            let mut step = Move {
                skipped: 0,
                from: account.position,
                to,
                reason,
                has_resumed,
                same_member: if has_resumed && lookup.member == account.member {
                    lookup.member
                } else {
                    None
                },
                lacks_commit: has_resumed && lookup.committed.offset.is_none(),
                committed: lookup.committed.offset,
                was_out_of_range: account.is_out_of_range,
                is_new_connection,
                request,
                lookups: [lookup.committed.message, listed],
            };
            account.book(&mut step, lookup.committed.offset, is_observed);
            // Before Fetch v5, no response says where the log starts.
            if let Some(log_start) = lookup.beginning.offset
                && let Some(offsets) = step.unrequested()
            {
                account.exceptions_mut().count_as_deleted(offsets.start..offsets.end.min(log_start));
            }
            self.news.push(LedgerEntry::Moved(key, step));
        }
        account.committed = lookup.committed.offset.or(account.committed);
        if has_resumed {
            account.resumed = request.number;
            account.member = lookup.member;
        }
        if let Some(offset) = lookup.committed.offset {
            account.is_commit_erased = false;
            account.claim(offset, request.time);
        }
        account.stand_at(to, exchange);
        Some(new)
    }
}

impl Track {
    fn state(&mut self, row: &Fetched) {
        self.stated = row.offset;
        self.max_bytes = row.max_bytes;
    }
}

impl ReaderAccount {
    /// Whether the partition has had more than `followed` new leaders since the last fetch in the capture. A consumer
    /// can learn of them from Metadata, without any refusal, and a capture at one broker lacks what it got there.
    pub(super) fn may_have_read_elsewhere(&self, followed: usize, now: Stamp, cluster: &Cluster) -> bool {
        cluster.history(self.partition).is_some_and(|history| {
            history.leaders_between(self.last.time, now.time).len() > followed + 1
                || history.may_lack_leader_since(self.last)
        })
    }

    fn stand_at(&mut self, offset: i64, exchange: &Exchange) {
        (self.client, self.connection, self.last) = (exchange.client, exchange.connection, exchange.request);
        (self.position, self.is_exact, self.is_out_of_range) = (Some(offset), true, false);
        self.refused_by = None;
        self.is_selected |= exchange.request.is_selected;
        self.add_records(exchange.request, 0, 0);
    }

    /// Books the offsets that a move leaves out. `committed` is what the client has just been told.
    pub(super) fn book(&mut self, step: &mut Move, committed: Option<i64>, is_observed: bool) {
        self.start.get_or_insert(*step);
        if let Some(exceptions) = &mut self.exceptions {
            // The next marker can be that of another transaction.
            exceptions.undecided.clear();
            exceptions.rival = None;
        }
        if step.was_out_of_range && step.from > Some(step.to) {
            self.reset_to = Some(step.to);
            // A jump beyond the end of the log has left out nothing.
            if let Some(exceptions) = &mut self.exceptions {
                exceptions.skipped.remove(step.to..i64::MAX);
                exceptions.unobserved.remove(step.to..i64::MAX);
            }
            return;
        }
        let from = step.from.or(committed).unwrap_or(step.to);
        // A member that is not in the capture can have read up to the committed offset.
        let resumed = committed.map_or(from, |committed| committed.min(step.to).max(from));
        step.skipped =
            self.leave_out(from..resumed, is_observed && self.is_own_commit && self.committed == committed);
        let is_skipped = match step.reason {
            // It can have fetched from a broker that is not in the capture.
            StartReason::Chosen => !step.is_new_connection,
            _ => is_observed,
        };
        step.skipped += self.leave_out(resumed..step.to, is_skipped);
        if from < step.to {
            self.exceptions_mut().jump = from..step.to;
        }
    }

    /// Books what follows from a reset to a lower offset. The response after it can be the one that shows a truncation,
    /// which has then taken its offsets already. Otherwise any of them can have another record now.
    pub(super) fn settle_reset(&mut self) {
        if let Some(offset) = self.reset_to.take()
            && !self.is_truncated
        {
            self.forget(offset..i64::MAX);
        }
    }

    /// Books what follows from the start of the log, which only the response after a move tells.
    pub(super) fn learn_log_start(&mut self, log_start: i64, request: Stamp) {
        if let Some(start) = self.start.filter(|start| start.request.number == request.number)
            && start.lacks_commit
            && start.reason == StartReason::End
        {
            self.leave_out(log_start..start.to, true);
        }
        let Some(exceptions) = self.exceptions.as_mut().filter(|all| !all.jump.is_empty()) else { return };
        let jump = std::mem::take(&mut exceptions.jump);
        exceptions.count_as_deleted(jump.start..jump.end.min(log_start));
    }
}

impl Exceptions {
    /// Books the skipped offsets in a range as deleted.
    fn count_as_deleted(&mut self, gone: Range<i64>) {
        self.skipped.within(gone.clone()).for_each(|range| self.deleted.insert(range));
        self.skipped.remove(gone);
    }
}

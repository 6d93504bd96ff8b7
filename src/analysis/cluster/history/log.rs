//! The invariant of a log: an offset that was acknowledged or delivered keeps its record.
//!
//! Acknowledgments are kept by the broker that gave them, and batches by their leader epoch. A later message can
//! contradict them, which proves a truncation. Responses overtake each other, so a message is only later than another
//! if its request is.

use std::ops::Range;

use super::leaders::Leaders;
use super::retries::{Novelty, Sequences};
use super::truncation::{Cut, Server, Sign, Truncation, note_client};
use super::write_times::WriteTimes;
use crate::analysis::cluster::ClientKey;
use crate::analysis::events::{Details, Exchange, Fetched, Produced, Stamp, batches};
use crate::analysis::intervals::OffsetRanges;
use crate::capture::{Endpoint, Period, Time};
use crate::support::budget::Account;

/// The numbers of stints, writers and epochs that are kept. A truncation takes the latest records. If it
/// reaches further back, the count of lost records is too low, and the result is incomplete.
const KEPT: usize = 16;
/// The memory that is charged for a truncation with its ranges.
const TRUNCATION_MEMORY: usize = 2 * size_of::<Truncation>() + 256;
/// The bit of magic 2 in [`Batches::magics`](crate::analysis::events::Batches::magics).
const MAGIC_2: u8 = 1 << 2;

/// An exchange with the node id of its broker.
pub(super) struct Witness<'e> {
    pub exchange: &'e Exchange,
    pub node: Option<i32>,
}

/// The answer to OffsetForLeaderEpoch, or the diverging epoch in a Fetch response.
pub(super) struct EpochEnd {
    /// The leader has no records of this epoch or an earlier one from `offset` on.
    pub epoch: i32,
    pub offset: i64,
    pub current_epoch: Option<i32>,
}

#[derive(Default)]
pub(super) struct Log {
    stints: Vec<Stint>,
    epochs: Vec<EpochSpan>,
    /// The highest end of the stints and epochs that had to make room.
    forgotten_end: Option<i64>,
    sequences: Sequences,
    high_watermark: Option<Watermark>,
    /// The last response with an error for the partition.
    last_refusal: Stamp,
    /// The broker whose error has suggested that offsets are gone, until something shows them.
    doubted_by: Option<Endpoint>,
    /// The memory that is charged for the lists above.
    charged: usize,
    pub was_missing: bool,
    pub truncations: Vec<Truncation>,
    /// The cuts that have not been passed on yet.
    pub cuts: Vec<Cut>,
}

/// What one broker acknowledged as the leader.
struct Stint {
    server: Server,
    /// The epoch as far as it was known. Producers do not learn of a new one while the leader stays.
    epoch: Option<i32>,
    acknowledged: OffsetRanges,
    times: WriteTimes,
    /// The first offset at which it certainly appended a batch, and the end of the last one with acks=all.
    start: Option<i64>,
    replicated_end: i64,
    /// The clients that wrote last, in that order.
    writers: Vec<Writer>,
    first: Stamp,
    last: LastWrite,
    /// The offset from which on its records are gone.
    cut: Option<i64>,
}

/// A client, and the end of its last batch.
struct Writer {
    client: ClientKey,
    end: i64,
}

#[derive(Clone, Copy)]
struct LastWrite {
    stamp: Stamp,
    connection: u64,
    base: i64,
    end: i64,
    crc: u32,
}

/// The fetched batches of one leader epoch.
struct EpochSpan {
    epoch: i32,
    offsets: Range<i64>,
    delivered: OffsetRanges,
    /// The response that raised its end last.
    grown: Stamp,
    server: Server,
    /// The offset from which on its records are gone. A replica that has not learned of that can still serve them.
    cut: Option<i64>,
}

#[derive(Clone, Copy)]
struct Watermark {
    offset: i64,
    stamp: Stamp,
    connection: u64,
    server: Server,
}

/// What a message contradicts: bit N is set for the stint or the epoch at index N.
#[derive(Clone, Copy, Default)]
struct Contradicted {
    stints: u32,
    epochs: u32,
    has_watermark: bool,
}

impl Witness<'_> {
    fn server(&self) -> Server {
        Server { endpoint: self.exchange.broker, node: self.node }
    }

    /// Whether the request is a Fetch that a broker has sent as a follower.
    fn is_fetch_of(&self, server: Server) -> bool {
        let Exchange { details: Details::Fetch(fetch), from, broker, .. } = self.exchange else {
            return false;
        };
        let Some(follower) = fetch.replica else { return false };
        match server.node {
            Some(node) => node == follower,
            // An address identifies a broker only where brokers have hosts of their own.
            None => {
                server.endpoint.address == from.address
                    && from.address != broker.address
                    && !from.address.is_loopback()
            }
        }
    }

    fn leads(&self, leaders: &Leaders) -> bool {
        self.node.is_some() && self.node == leaders.leader()
    }

    fn follows(&self, earlier: Stamp) -> bool {
        earlier.is_before(self.exchange.request)
    }
}

impl Stint {
    /// The times of its first and its last write from an offset on.
    fn writes_from(&self, offset: i64) -> Option<[Option<Time>; 2]> {
        let listed = self.acknowledged.within(offset..i64::MAX).next()?.start;
        let first = if self.acknowledged.may_have_unlisted_from(offset) { offset } else { listed };
        Some([self.times.at(first), self.times.at(i64::MAX)])
    }

    fn add_writer(&mut self, client: ClientKey, mut end: i64) {
        if let Some(index) = self.writers.iter().position(|writer| writer.client == client) {
            end = end.max(self.writers.remove(index).end);
        }
        push_latest(&mut self.writers, Writer { client, end });
    }
}

impl Log {
    pub fn refuse(&mut self, exchange: &Exchange, suggests_loss: bool) {
        self.last_refusal = exchange.last();
        if suggests_loss {
            self.doubted_by = Some(exchange.broker);
        }
    }

    pub fn acknowledged_within(&self, offsets: &Range<i64>) -> u64 {
        self.stints
            .iter()
            .map(|stint| stint.acknowledged.count_within(offsets.clone()))
            .fold(0, u64::saturating_add)
    }

    pub fn begin_again(&mut self) {
        let truncations = std::mem::take(&mut self.truncations);
        let cuts = std::mem::take(&mut self.cuts);
        *self = Log { truncations, cuts, charged: self.charged, ..Log::default() };
    }

    /// Charges what the lists have grown by. Without room for them, only the known truncations are kept.
    pub fn settle(&mut self, account: &mut Account) {
        let stints = self.stints.iter().map(|stint| {
            size_of::<Stint>()
                + size_of_val(stint.acknowledged.ranges())
                + size_of_val(&stint.writers[..])
                + stint.times.memory()
        });
        let epochs =
            self.epochs.iter().map(|span| size_of::<EpochSpan>() + size_of_val(span.delivered.ranges()));
        let memory = stints.chain(epochs).sum::<usize>() + self.sequences.memory();
        if memory <= self.charged {
            return;
        }
        if account.take(memory - self.charged) {
            self.charged = memory;
        } else {
            self.begin_again();
        }
    }

    /// Whether the service of the partition was interrupted after a message. No log changes without that.
    fn is_interrupted(&self, since: Stamp, leaders: &Leaders) -> bool {
        since.is_before(self.last_refusal) || leaders.last_election().is_some_and(|one| since.is_before(one))
    }

    /// Whether what a broker said in a message is about the log that a witness speaks of. Without Metadata, topics of
    /// two clusters can have one name, so another broker only counts after a sign of a failover.
    fn is_same_log(&self, earlier: Server, since: Stamp, witness: &Witness<'_>, leaders: &Leaders) -> bool {
        earlier.endpoint == witness.exchange.broker
            || earlier.node.is_some() && witness.node.is_some()
            || self.is_interrupted(since, leaders)
            || leaders.lacks_replica()
    }

    /// Adds a batch that a broker has accepted.
    pub fn acknowledge(
        &mut self,
        row: &Produced,
        is_replicated: bool,
        witness: &Witness<'_>,
        leaders: &Leaders,
        account: &mut Account,
    ) {
        let Some((base, batch)) = row.base_offset.zip(row.batch).filter(|_| row.sent.records > 0) else {
            return;
        };
        let offsets = base..base.saturating_add_unsigned(row.sent.records);
        let exchange = witness.exchange;
        let write = LastWrite {
            stamp: exchange.last(),
            connection: exchange.connection,
            base,
            end: offsets.end,
            crc: batch.crc,
        };
        // The retry of an idempotent producer is answered with the offset of the first attempt.
        let novelty = self.sequences.add(&batch);
        let is_taken = self.stints.iter().any(|stint| stint.acknowledged.count_within(offsets.clone()) > 0);
        if is_taken && novelty != Novelty::New {
            if novelty == Novelty::Unknown {
                let what = "a partition has too many producers to tell a retry from a truncation";
                account.budget().report_fixed_limit(what);
            }
            return;
        }
        let is_appended = batch.producer.is_none() || is_taken;
        let own = self.stints.iter().rposition(|stint| stint.server.endpoint == exchange.broker);
        // A stub of a broker answers each write with offset 0.
        if base == 0 && own.is_some_and(|own| own + 1 == self.stints.len() && self.stints[own].last.base == 0)
        {
            return;
        }
        let deposed_at = own.and_then(|own| self.deposed_at(own, &offsets, witness, leaders));
        if deposed_at.is_none() && is_appended {
            let contradicted = self.contradicted_by_write(&write, row, witness, leaders);
            // Two leaders can have been at work for a while, and then the loss begins with the first write of the new one.
            let newest = self.stints.len().saturating_sub(1);
            let is_successor = own == Some(newest) && contradicted.stints >> newest == 0;
            let start = self.stints.last().and_then(|stint| stint.start).filter(|_| is_successor);
            let offset = start.map_or(base, |start| start.min(base));
            self.truncate(offset, contradicted, Sign::Acknowledgment, witness, account);
        }
        let index = match own {
            Some(own) if deposed_at.is_some() || self.continues(own, &write, leaders) => own,
            _ => self.begin_stint(write, witness, leaders),
        };
        let stint = &mut self.stints[index];
        if stint.acknowledged.end().is_some_and(|end| base >= end) && base >= stint.last.end {
            // The log goes on, so a broker that did not know the partition had old metadata.
            self.was_missing = false;
        }
        stint.acknowledged.insert(offsets.clone());
        stint.times.add(base, exchange.request.time);
        // A write that is decoded late must not hide that higher offsets were acknowledged after it.
        if write.end > stint.last.end || stint.last.stamp.is_before(write.stamp) {
            stint.last = write;
        }
        if is_appended {
            stint.start = Some(stint.start.map_or(base, |start| start.min(base)));
        }
        if is_replicated {
            stint.replicated_end = stint.replicated_end.max(offsets.end);
        }
        stint.add_writer(exchange.client, offsets.end);
        if let Some(offset) = deposed_at {
            let contradicted = Contradicted { stints: 1 << index, ..Contradicted::default() };
            self.truncate(offset, contradicted, Sign::Acknowledgment, witness, account);
            if let Some(truncation) = self.truncations.last_mut() {
                truncation.has_two_leaders = true;
            }
        } else if is_replicated {
            self.raise_watermark(offsets.end, witness);
        }
    }

    /// Whether the batch that a response has just acknowledged already counts as lost.
    pub fn has_lost_write(&self, response: Stamp) -> bool {
        self.stints.iter().any(|stint| {
            stint.last.stamp.number == response.number && stint.acknowledged.end() < Some(stint.last.end)
        })
    }

    /// For a broker that goes on as the leader after another has taken over, the offset at which that one began.
    fn deposed_at(
        &self,
        own: usize,
        offsets: &Range<i64>,
        witness: &Witness<'_>,
        leaders: &Leaders,
    ) -> Option<i64> {
        let stint = &self.stints[own];
        if witness.node? == leaders.leader()? || offsets.start < stint.last.end {
            return None;
        }
        if stint.cut.is_some() && offsets.start == stint.last.end {
            return stint.cut;
        }
        let mut successors = self.stints[own + 1..].iter().filter(|other| witness.follows(other.last.stamp));
        let successor = successors.find(|other| other.acknowledged.count_within(offsets.clone()) > 0)?;
        successor.start.or(Some(offsets.start))
    }

    fn contradicted_by_write(
        &self,
        write: &LastWrite,
        row: &Produced,
        witness: &Witness<'_>,
        leaders: &Leaders,
    ) -> Contradicted {
        let is_lost = |stint: &Stint| {
            stint.acknowledged.end() > Some(write.base)
                && witness.follows(stint.last.stamp)
                && (stint.last.base, stint.last.crc) != (write.base, write.crc)
                && (row.topic_id.is_some()
                    || self.is_same_log(stint.server, stint.last.stamp, witness, leaders))
                && (stint.last.connection != write.connection
                    || self.is_interrupted(stint.last.stamp, leaders))
        };
        let is_gone = |end: i64, since: Stamp| {
            end > write.base && witness.follows(since) && self.is_interrupted(since, leaders)
        };
        Contradicted {
            stints: mask(&self.stints, is_lost),
            epochs: mask(&self.epochs, |span| is_gone(span.offsets.end, span.grown)),
            has_watermark: self.high_watermark.is_some_and(|known| is_gone(known.offset, known.stamp)),
        }
    }

    fn continues(&self, own: usize, write: &LastWrite, leaders: &Leaders) -> bool {
        let stint = &self.stints[own];
        let is_elected_again = leaders.leader() == stint.server.node
            && leaders.last_election().is_some_and(|election| stint.first.is_before(election));
        let is_next = own + 1 == self.stints.len() || write.base == stint.last.end;
        stint.cut.is_none() && is_next && !is_elected_again
    }

    fn begin_stint(&mut self, write: LastWrite, witness: &Witness<'_>, leaders: &Leaders) -> usize {
        let stint = Stint {
            server: witness.server(),
            epoch: if witness.leads(leaders) { leaders.highest_epoch } else { None },
            acknowledged: OffsetRanges::EMPTY,
            times: WriteTimes::default(),
            start: None,
            replicated_end: 0,
            writers: Vec::new(),
            first: write.stamp,
            last: write,
            cut: None,
        };
        if let Some(oldest) = push_latest(&mut self.stints, stint) {
            self.forgotten_end = self.forgotten_end.max(oldest.acknowledged.end());
        }
        self.stints.len() - 1
    }

    /// Adds the batches of a Fetch response.
    pub fn fetch(
        &mut self,
        row: &Fetched,
        frame: &[u8],
        is_consumer: bool,
        witness: &Witness<'_>,
        leaders: &Leaders,
        account: &mut Account,
    ) {
        // Older formats have no epoch.
        if row.received.magics != MAGIC_2 {
            return;
        }
        let whole =
            batches(frame.get(row.place.clone()).unwrap_or_default()).take(row.received.count as usize);
        let mut run: Option<(i32, Range<i64>)> = None;
        for (batch, _) in whole {
            let Some(epoch) = batch.leader_epoch else { continue };
            match &mut run {
                Some((known, offsets)) if *known == epoch => offsets.end = offsets.end.max(batch.end_offset),
                _ => {
                    if let Some((epoch, offsets)) = run.replace((epoch, batch.base_offset..batch.end_offset))
                    {
                        self.add_epoch(epoch, offsets, is_consumer, witness, leaders, account);
                    }
                }
            }
        }
        if let Some((epoch, offsets)) = run {
            self.add_epoch(epoch, offsets, is_consumer, witness, leaders, account);
        }
    }

    fn add_epoch(
        &mut self,
        epoch: i32,
        mut offsets: Range<i64>,
        is_consumer: bool,
        witness: &Witness<'_>,
        leaders: &Leaders,
        account: &mut Account,
    ) {
        // The epochs of a log ascend with its offsets.
        let is_replaced = |span: &EpochSpan| {
            span.epoch < epoch
                && span.offsets.end > offsets.start
                && self.is_same_log(span.server, span.grown, witness, leaders)
        };
        let epochs = mask(&self.epochs, is_replaced);
        let is_of_other_leader = |stint: &Stint| {
            // Node ids and epochs of stints can come from stale metadata. A broker that delivers the offsets
            // which it has acknowledged still has those records, unless there was another election since.
            let can_have_lost =
                stint.server.endpoint != witness.exchange.broker || leaders.highest_epoch > Some(epoch);
            can_have_lost
                && stint.epoch.is_some_and(|own| own < epoch)
                && stint.acknowledged.count_within(offsets.clone()) > 0
                && leaders.of_epoch(epoch).is_some_and(|period| {
                    period.replicas.leader.is_some() && period.replicas.leader != stint.server.node
                })
        };
        let stints =
            mask(&self.stints, is_of_other_leader) | self.stints_within(epochs, offsets.start, witness);
        let contradicted = Contradicted { stints, epochs, has_watermark: false };
        self.truncate(offsets.start, contradicted, Sign::Batch, witness, account);
        self.undo_later_epochs(epoch, offsets.end, witness, leaders, account);

        let index = self.epochs.iter().rposition(|span| span.epoch == epoch).unwrap_or_else(|| {
            let span = EpochSpan {
                epoch,
                offsets: offsets.start..offsets.start,
                delivered: OffsetRanges::EMPTY,
                grown: Stamp::default(),
                server: witness.server(),
                cut: None,
            };
            if let Some(oldest) = push_latest(&mut self.epochs, span) {
                self.forgotten_end = self.forgotten_end.max(oldest.delivered.end());
            }
            self.epochs.len() - 1
        });
        let span = &mut self.epochs[index];
        offsets.end = offsets.end.min(span.cut.unwrap_or(i64::MAX));
        if offsets.is_empty() {
            return;
        }
        span.offsets.start = span.offsets.start.min(offsets.start);
        if offsets.end > span.offsets.end {
            span.offsets.end = offsets.end;
            span.grown = witness.exchange.last();
            span.server = witness.server();
        }
        if is_consumer {
            span.delivered.insert(offsets);
        }
    }

    /// Truncates the later epochs that begin before `end`, where the leader has a batch of `epoch`. The winner of an
    /// unclean election brings back the records that it had never replicated.
    fn undo_later_epochs(
        &mut self,
        epoch: i32,
        end: i64,
        witness: &Witness<'_>,
        leaders: &Leaders,
        account: &mut Account,
    ) {
        let is_undone = |span: &EpochSpan| {
            span.epoch > epoch
                && span.offsets.start < end.min(span.offsets.end)
                && leaders.highest_epoch > Some(span.epoch)
                && witness.leads(leaders)
                && witness.follows(span.grown)
        };
        let starts = self.epochs.iter().filter(|span| is_undone(span)).map(|span| span.offsets.start);
        let Some(offset) = starts.min() else { return };
        let epochs = mask(&self.epochs, is_undone);
        let stints = self.stints_within(epochs, offset, witness);
        let contradicted = Contradicted { stints, epochs, has_watermark: false };
        self.truncate(offset, contradicted, Sign::Batch, witness, account);
    }

    /// The stints that acknowledged what some epochs have lost from an offset on.
    fn stints_within(&self, epochs: u32, offset: i64, witness: &Witness<'_>) -> u32 {
        if epochs == 0 {
            return 0;
        }
        mask(&self.stints, |stint| {
            let is_source = |span: &EpochSpan| {
                stint.epoch.is_none_or(|own| own <= span.epoch)
                    && stint.acknowledged.count_within(offset.max(span.offsets.start)..span.offsets.end) > 0
                    && (stint.first.is_before(span.grown) || stint.server == span.server)
            };
            let is_earlier = stint.server != witness.server() || witness.follows(stint.last.stamp);
            is_earlier && mask(&self.epochs, is_source) & epochs != 0
        })
    }

    /// Adds the end of an epoch in the log of the leader.
    pub fn end_epoch(
        &mut self,
        end: EpochEnd,
        witness: &Witness<'_>,
        leaders: &Leaders,
        account: &mut Account,
    ) {
        let is_beyond = |span: &EpochSpan| {
            span.epoch <= end.epoch && span.offsets.end > end.offset && witness.follows(span.grown)
        };
        let epochs = mask(&self.epochs, is_beyond);
        let current = end.current_epoch.or(if witness.leads(leaders) { leaders.highest_epoch } else { None });
        let is_of_earlier_leader = |stint: &Stint| {
            let Some((own, current)) = stint.server.node.zip(current) else { return false };
            // An epoch in between can have been its own too, with records that the leader has.
            let is_of_other =
                |epoch| leaders.of_epoch(epoch).is_some_and(|one| one.replicas.leader != Some(own));
            stint.acknowledged.end() > Some(end.offset)
                && stint.server.endpoint != witness.exchange.broker
                && witness.node.is_some_and(|node| node != own)
                && stint.first.is_before(witness.exchange.last())
                && current > end.epoch
                && (end.epoch + 1..current).all(is_of_other)
        };
        // A follower drops its log from the diverging offset on, whichever epochs the capture has missed.
        let is_of_follower = |stint: &Stint| {
            stint.acknowledged.end() > Some(end.offset)
                && witness.follows(stint.last.stamp)
                && witness.is_fetch_of(stint.server)
        };
        let stints = mask(&self.stints, is_of_earlier_leader)
            | mask(&self.stints, is_of_follower)
            | self.stints_within(epochs, end.offset, witness);
        let contradicted = Contradicted { stints, epochs, has_watermark: false };
        self.truncate(end.offset, contradicted, Sign::EpochEnd, witness, account);
    }

    /// Adds the high watermark in a Fetch response. That of a new leader can be a little behind, and that of
    /// a follower by any amount. `is_leader` is `None` if the capture does not show which the broker is.
    pub fn fetch_end(
        &mut self,
        offset: i64,
        is_leader: Option<bool>,
        witness: &Witness<'_>,
        leaders: &Leaders,
        account: &mut Account,
    ) {
        let is_same =
            self.high_watermark.is_some_and(|known| known.connection == witness.exchange.connection);
        let is_own =
            self.high_watermark.is_some_and(|known| known.server.endpoint == witness.exchange.broker);
        let is_comparable = is_leader.unwrap_or(is_own);
        if is_comparable && (self.doubted_by == Some(witness.exchange.broker) || is_same) {
            self.list_end(offset, witness, leaders, account);
        } else {
            self.raise_watermark(offset, witness);
        }
    }

    /// Adds a high watermark that cannot be behind, as that of ListOffsets (KIP-207).
    pub fn list_end(&mut self, offset: i64, witness: &Witness<'_>, leaders: &Leaders, account: &mut Account) {
        if let Some(known) = self.high_watermark
            && offset < known.offset
            && witness.follows(known.stamp)
            && self.is_interrupted(known.stamp, leaders)
        {
            let is_old = |end: Option<i64>, first: Stamp| {
                end > Some(offset) && (first == known.stamp || first.is_before(known.stamp))
            };
            let contradicted = Contradicted {
                stints: mask(&self.stints, |stint| is_old(stint.acknowledged.end(), stint.first)),
                epochs: mask(&self.epochs, |span| {
                    span.offsets.end > offset && span.offsets.start < known.offset
                }),
                has_watermark: true,
            };
            self.truncate(offset, contradicted, Sign::LowerEnd, witness, account);
        }
        self.raise_watermark(offset, witness);
    }

    fn raise_watermark(&mut self, offset: i64, witness: &Witness<'_>) {
        if self.high_watermark.is_none_or(|known| known.offset <= offset) {
            let Exchange { connection, .. } = *witness.exchange;
            let stamp = witness.exchange.last();
            self.high_watermark = Some(Watermark { offset, stamp, connection, server: witness.server() });
            self.doubted_by = None;
            self.was_missing = false;
        }
    }

    /// Moves what is contradicted from an offset on into a truncation.
    fn truncate(
        &mut self,
        offset: i64,
        contradicted: Contradicted,
        sign: Sign,
        witness: &Witness<'_>,
        account: &mut Account,
    ) {
        if contradicted.stints == 0 && contradicted.epochs == 0 && !contradicted.has_watermark {
            return;
        }
        let mut lost = Truncation {
            offset,
            end: offset,
            acknowledged: OffsetRanges::EMPTY,
            delivered: OffsetRanges::EMPTY,
            writes: None,
            has_uncounted: self.forgotten_end > Some(offset),
            was_committed: false,
            had_acks_all: false,
            producers: Vec::new(),
            old: witness.server(),
            new: witness.server(),
            has_two_leaders: false,
            was_missing: self.was_missing,
            before: Stamp::default(),
            shown: witness.exchange.last(),
            sign,
        };
        self.forgotten_end = self.forgotten_end.min(Some(offset));
        // Further signs of a known truncation are about records from before it, or from the deposed leader.
        let known_since = self.truncations.last().map(|known| known.shown);
        let may_predate_known =
            |message: Stamp| known_since.is_some_and(|shown| shown != message && !shown.is_before(message));
        let mut is_known = true;
        for (_, stint) in
            self.stints.iter_mut().enumerate().filter(|(at, _)| contradicted.stints >> at & 1 == 1)
        {
            is_known &= stint.cut.is_some() || may_predate_known(stint.last.stamp);
            lost.had_acks_all |= stint.replicated_end > offset;
            lost.include(stint.acknowledged.end().unwrap_or(offset), stint.last.stamp, stint.server);
            lost.has_uncounted |= stint.acknowledged.may_have_unlisted_from(offset);
            for time in stint.writes_from(offset).into_iter().flatten() {
                Period::extend(&mut lost.writes, time);
            }
            lost.acknowledged.take_from(&mut stint.acknowledged, offset);
            for writer in stint.writers.iter().filter(|writer| writer.end > offset) {
                note_client(&mut lost.producers, writer.client);
            }
            stint.cut = Some(stint.cut.map_or(offset, |cut| cut.min(offset)));
        }
        for (_, span) in
            self.epochs.iter_mut().enumerate().filter(|(at, _)| contradicted.epochs >> at & 1 == 1)
        {
            is_known &= may_predate_known(span.grown);
            lost.include(span.offsets.end, span.grown, span.server);
            lost.has_uncounted |= span.delivered.may_have_unlisted_from(offset);
            lost.delivered.take_from(&mut span.delivered, offset);
            span.offsets = span.offsets.start.min(offset)..offset;
            span.cut = Some(offset);
        }
        if sign == Sign::LowerEnd || self.was_missing {
            // The epochs of a topic that is created again are the same.
            self.epochs.iter_mut().for_each(|span| span.cut = None);
        }
        // A later high watermark is that of the new records. So is that of a deposed leader's successor.
        let is_deposed = sign == Sign::Acknowledgment && lost.before.number == lost.shown.number;
        let is_old = |known: &Watermark| {
            contradicted.has_watermark
                || known.server == lost.old && lost.old != lost.new
                || (known.stamp == lost.before || known.stamp.is_before(lost.before))
                    && (!is_deposed || known.server == lost.old)
        };
        if let Some(known) = self.high_watermark.filter(|known| known.offset > offset && is_old(known)) {
            is_known &= may_predate_known(known.stamp);
            lost.was_committed = true;
            lost.include(known.offset, known.stamp, known.server);
            self.high_watermark = Some(Watermark { offset, ..known });
        }
        lost.was_committed |= lost.had_acks_all || lost.delivered.count() > 0;
        let old = lost.old.endpoint;
        let Some(offsets) = self.add_truncation(lost, is_known, account) else { return };
        let first_lost = self.stints.get(contradicted.stints.trailing_zeros() as usize);
        let cut = self.cut(offsets, |server, message| {
            server.endpoint != old
                && (is_deposed || server.endpoint == witness.exchange.broker)
                && first_lost.is_some_and(|stint| stint.first.is_before(message))
        });
        self.cuts.push(cut);
    }

    /// A loss can show long after the successor has begun. `is_successor` gets a broker and its message.
    fn cut(&self, offsets: Range<i64>, is_successor: impl Fn(Server, Stamp) -> bool) -> Cut {
        let mut rewritten = OffsetRanges::EMPTY;
        for stint in self.stints.iter().filter(|stint| is_successor(stint.server, stint.first)) {
            stint.acknowledged.within(offsets.clone()).for_each(|range| rewritten.insert(range));
        }
        let mut redelivered = OffsetRanges::EMPTY;
        for span in self.epochs.iter().filter(|span| is_successor(span.server, span.grown)) {
            span.delivered.within(offsets.clone()).for_each(|range| redelivered.insert(range));
        }
        Cut { offsets, rewritten, redelivered }
    }

    /// Whether the successor in the last truncation writes on where it had stopped, over more records of the same
    /// old leader. It has taken nothing from that one in between, so their logs have diverged only once.
    fn extends_last_truncation(&self, lost: &Truncation) -> bool {
        let Some(known) = self.truncations.last() else { return false };
        // A capture that begins midstream can show the node id of a broker only in between.
        let brokers = |one: &Truncation| (one.old.endpoint, one.new.endpoint);
        let writes_on = |stint: &Stint| {
            stint.server.endpoint == lost.new.endpoint
                && stint.cut.is_none()
                && !known.shown.is_before(stint.first)
                && stint.last.end == lost.offset
        };
        lost.sign == Sign::Acknowledgment
            && lost.old.endpoint != lost.new.endpoint
            && brokers(known) == brokers(lost)
            && self.stints.iter().any(writes_on)
    }

    /// Returns the offsets that are newly cut.
    fn add_truncation(
        &mut self,
        lost: Truncation,
        is_known: bool,
        account: &mut Account,
    ) -> Option<Range<i64>> {
        // A follower drops what the old leader had not committed. Nobody was promised those records.
        if lost.acknowledged.count() == 0 && !lost.was_committed {
            return None;
        }
        if lost.has_uncounted {
            account.budget().report_limit(
                "a truncation reaches back too far for all lost records to be counted",
                "kdissect check shows its offsets",
            );
        }
        let is_extension = self.extends_last_truncation(&lost);
        let mut offsets = lost.offset..i64::MAX;
        match self.truncations.last_mut() {
            Some(known) if is_known => {
                offsets.end = known.offset;
                known.merge(lost);
            }
            Some(known) if is_extension => known.merge(lost),
            _ if account.take(TRUNCATION_MEMORY) => self.truncations.push(lost),
            _ => return None,
        }
        if offsets.is_empty() { None } else { Some(offsets) }
    }
}

/// A number with bit N set if the item at index N meets a condition.
fn mask<T>(items: &[T], condition: impl Fn(&T) -> bool) -> u32 {
    items.iter().enumerate().map(|(index, item)| u32::from(condition(item)) << index).sum()
}

/// Appends an item. Returns the oldest one if it has to go for that.
fn push_latest<T>(items: &mut Vec<T>, item: T) -> Option<T> {
    let oldest = if items.len() == KEPT { Some(items.remove(0)) } else { None };
    items.reserve_exact(1);
    items.push(item);
    oldest
}

//! The books of one reader in one partition.

use std::ops::Range;

use super::delays::Marks;
use super::{AccountKey, Delays, Move, OffsetRanges};
use crate::analysis::cluster::{ClientKey, Cluster, GroupKey, MemberKey, PartitionKey, TransactionKey};
use crate::analysis::events::Stamp;
use crate::analysis::names::short;
use crate::capture::{Endpoint, Time};
use crate::support::budget::HeapSize;

/// Whoever is meant to get each record once.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Reader {
    Group(GroupKey),
    /// A consumer whose group is unknown, if it has one. Those with the same client id and address that read a
    /// partition at the same time are numbered.
    Client {
        client: ClientKey,
        instance: u32,
    },
}

impl HeapSize for Reader {}

impl Reader {
    pub fn group(self) -> Option<GroupKey> {
        if let Reader::Group(group) = self { Some(group) } else { None }
    }

    /// `group billing`, or the name of the client.
    pub fn name(self, cluster: &Cluster) -> String {
        match self {
            Reader::Group(group) => format!("group {}", short(cluster.group_name(group))),
            Reader::Client { client, instance: 0 } => cluster.client_name(client),
            Reader::Client { client, instance } => {
                format!("{} ({})", cluster.client_name(client), instance + 1)
            }
        }
    }
}

/// What the offsets that a reader has passed were. `delivered`, `markers`, `aborted` and `compacted` add up to them.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub struct Tally {
    /// The records that the reader got, each counted once.
    pub delivered: u64,
    /// The markers of transactions.
    pub markers: u64,
    /// The aborted records that a reader with `read_committed` leaves out.
    pub aborted: u64,
    /// The offsets without a record, as after compaction.
    pub compacted: u64,
    /// The further deliveries of records.
    pub repeated: u64,
    /// The delivered records that were aborted, for a reader with `read_uncommitted`.
    pub aborted_delivered: u64,
}

impl Tally {
    pub(in crate::analysis) fn merge(&mut self, other: &Tally) {
        self.delivered += other.delivered;
        self.markers += other.markers;
        self.aborted += other.aborted;
        self.compacted = self.compacted.saturating_add(other.compacted);
        self.repeated += other.repeated;
        self.aborted_delivered += other.aborted_delivered;
    }
}

/// The records in the Fetch responses that match the filter.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct MatchedRecords {
    /// Those that the reader got for the first time.
    pub delivered: u64,
    pub repeated: u64,
}

impl MatchedRecords {
    /// The sum for some accounts. `None` if none of their Fetch requests and responses matches.
    pub fn of(accounts: &[&ReaderAccount]) -> Option<MatchedRecords> {
        accounts.iter().filter_map(|account| account.matched).reduce(|sum, more| MatchedRecords {
            delivered: sum.delivered + more.delivered,
            repeated: sum.repeated + more.repeated,
        })
    }
}

#[derive(Debug)]
pub struct ReaderAccount {
    pub key: AccountKey,
    pub partition: PartitionKey,
    pub(super) reader: Reader,
    /// The client that fetched last, or else the first that committed.
    pub client: ClientKey,
    /// The member that has looked up or committed its offset last.
    pub member: Option<MemberKey>,
    /// Whether any of its messages matches the filter.
    pub is_selected: bool,
    /// Whether consumers that the capture cannot tell apart share it. Its imbalances then mean nothing.
    pub is_mixed: bool,
    /// Whether Kafka Streams restores a state store with it. It reads as much as it needs, and as often.
    pub is_restoring: bool,
    /// A hash of the id of its first client, without the parts that tell instances apart.
    pub(super) family: u64,
    /// `None` if the capture has only its commits.
    pub start: Option<Move>,
    /// The offset that it reads next.
    pub position: Option<i64>,
    /// The last request or response with the partition.
    pub last: Stamp,
    /// The offsets that responses have covered.
    pub passed: OffsetRanges,
    pub tally: Tally,
    /// `None` unless one of its Fetch requests or responses matches the filter.
    pub matched: Option<MatchedRecords>,
    pub committed: Option<i64>,
    /// The first request that has committed this offset for the present log.
    pub committed_by: Option<Stamp>,
    /// Whether a negative offset has replaced `committed`, which still tells how far the group has read.
    pub(super) is_commit_erased: bool,
    /// The last offset that its group was told or has sent without a refusal, and since when. Unlike `committed`, it
    /// does not wait for a response or for the end of a transaction.
    pub claimed: Option<Claim>,
    pub commits: u64,
    /// The number of those that were for all that it had been given.
    pub exact_commits: u64,
    /// Whether it has sent a commit, whatever came of it.
    pub has_tried_to_commit: bool,
    /// The times from the timestamps of records to their delivery, and from there to their commit.
    pub age: Delays,
    pub until_commit: Delays,

    /// The high watermark in the last response.
    pub high_watermark: Option<i64>,
    /// The follower to which that response sends it (KIP-392). What it gets there can be outside of the capture.
    pub read_replica: Option<i32>,

    pub connection: u64,
    /// The number of the last Fetch request that followed a lookup of the committed offset.
    pub resumed: u64,
    /// The last response of its connection, once that is closed.
    pub(super) closed: Option<Time>,
    /// The time at which its client last closed such a connection.
    pub(super) hung_up: Option<Time>,
    /// Whether the position is certain: no response was cut, and none sent the reader to another broker.
    pub(super) is_exact: bool,
    pub(super) is_out_of_range: bool,
    /// Whether the log is known to have been truncated since the reader last got records.
    pub(super) is_truncated: bool,
    /// The lower offset to which it was reset for being out of range, until it gets a response there.
    pub(super) reset_to: Option<i64>,
    /// The broker that has just refused it, while its position was certain.
    pub(super) refused_by: Option<Endpoint>,
    /// Whether the last commit was by the client that fetches.
    pub(super) is_own_commit: bool,
    /// The time of the last response, if that left nothing to get.
    pub(super) at_end: Option<Time>,
    pub(super) deliveries: Marks,
    /// The offset that an open transaction will commit.
    pub(super) uncommitted: Option<(TransactionKey, i64)>,
    pub(super) exceptions: Option<Box<Exceptions>>,
}

/// An offset up to which an application says that it has processed records.
#[derive(Clone, Copy, Debug)]
pub struct Claim {
    pub offset: i64,
    pub since: Option<Time>,
}

/// What most accounts never need.
#[derive(Debug)]
pub struct Exceptions {
    pub repeated: OffsetRanges,
    /// The offsets that the reader jumped over and never came back to.
    pub skipped: OffsetRanges,
    /// Those that were deleted before it could get them.
    pub deleted: OffsetRanges,
    /// Those that it passed where the capture was not looking.
    pub unobserved: OffsetRanges,
    /// Two clients that read the partition for the same group at the same time.
    pub rival: Option<[ClientKey; 2]>,
    /// The last jump, until a response says where the log starts.
    pub(super) jump: Range<i64>,
    /// The delivered records of open transactions, by producer id.
    pub(super) undecided: Vec<(i64, u64)>,
}

impl Exceptions {
    const NONE: Exceptions = Exceptions {
        repeated: OffsetRanges::EMPTY,
        skipped: OffsetRanges::EMPTY,
        deleted: OffsetRanges::EMPTY,
        unobserved: OffsetRanges::EMPTY,
        rival: None,
        jump: 0..0,
        undecided: Vec::new(),
    };
}

impl ReaderAccount {
    pub(super) fn new(
        key: AccountKey,
        reader: Reader,
        partition: PartitionKey,
        client: ClientKey,
    ) -> ReaderAccount {
        ReaderAccount {
            key,
            partition,
            reader,
            client,
            member: None,
            is_selected: false,
            is_mixed: false,
            is_restoring: false,
            family: 0,
            start: None,
            position: None,
            last: Stamp::default(),
            passed: OffsetRanges::EMPTY,
            tally: Tally::default(),
            matched: None,
            committed: None,
            committed_by: None,
            is_commit_erased: false,
            claimed: None,
            commits: 0,
            exact_commits: 0,
            has_tried_to_commit: false,
            at_end: None,
            age: Delays::default(),
            until_commit: Delays::default(),
            high_watermark: None,
            read_replica: None,
            connection: 0,
            resumed: 0,
            closed: None,
            hung_up: None,
            is_exact: false,
            is_out_of_range: false,
            is_truncated: false,
            reset_to: None,
            refused_by: None,
            is_own_commit: false,
            deliveries: Marks::default(),
            uncommitted: None,
            exceptions: None,
        }
    }

    pub fn exceptions(&self) -> &Exceptions {
        static NONE: Exceptions = Exceptions::NONE;
        self.exceptions.as_deref().unwrap_or(&NONE)
    }

    pub(super) fn exceptions_mut(&mut self) -> &mut Exceptions {
        self.exceptions.get_or_insert_with(|| Box::new(Exceptions::NONE))
    }

    /// Counts the new and the repeated records of a Fetch request or response.
    pub(super) fn add_records(&mut self, message: Stamp, delivered: u64, repeated: u64) {
        self.tally.delivered += delivered;
        self.tally.repeated += repeated;
        if message.matches_filter {
            self.add_matched(MatchedRecords { delivered, repeated });
        }
    }

    pub(super) fn add_matched(&mut self, more: MatchedRecords) {
        let matched = self.matched.get_or_insert_default();
        matched.delivered += more.delivered;
        matched.repeated += more.repeated;
    }

    /// Whether the capture has its Fetch requests.
    pub fn has_fetched(&self) -> bool {
        self.last.number > 0
    }

    /// Whether all that it had went to the account of a group.
    pub fn is_vacant(&self) -> bool {
        !self.has_fetched() && self.reader.group().is_none()
    }

    /// The offset after all that it was given or has sought past.
    pub fn given(&self) -> Option<i64> {
        self.passed.end().max(self.position)
    }

    /// The offset at which a member that joins now would resume.
    pub fn stored_offset(&self) -> Option<i64> {
        self.committed.filter(|_| !self.is_commit_erased)
    }

    pub(super) fn claim(&mut self, offset: i64, time: Option<Time>) {
        if self.claimed.is_none_or(|known| known.offset != offset) {
            self.claimed = Some(Claim { offset, since: time });
        }
    }

    /// Books offsets that the reader has left behind without a response for them. Returns how many it has skipped.
    pub(super) fn leave_out(&mut self, offsets: Range<i64>, is_observed: bool) -> u64 {
        if offsets.is_empty() {
            return 0;
        }
        let mut new = OffsetRanges::of(offsets);
        let Exceptions { unobserved, deleted, .. } = self.exceptions();
        [&self.passed, unobserved, deleted].into_iter().for_each(|known| new.subtract(known));
        let Exceptions { skipped, unobserved, .. } = self.exceptions_mut();
        for range in new.ranges() {
            if is_observed {
                skipped.insert(range.clone());
            } else {
                skipped.remove(range.clone());
                unobserved.insert(range.clone());
            }
        }
        if is_observed { new.count() } else { 0 }
    }

    /// Forgets offsets, since the log has other records there from now on.
    pub(super) fn forget(&mut self, offsets: Range<i64>) {
        self.passed.remove(offsets);
        (self.is_exact, self.deliveries) = (false, Marks::default());
    }
}

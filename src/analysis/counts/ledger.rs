//! The ledger as tables: the offsets of each partition and reader, and the times of each flow of records.

use super::{Counter, Partition};
use crate::analysis::Table;
use crate::analysis::cluster::{ClientKey, Cluster, PartitionHistory, PartitionKey, TopicKey};
use crate::analysis::ledger::{Delays, Ledger, OffsetRanges, Reader, ReaderAccount, StartReason, Tally};
use crate::analysis::rows::{Counts, RowLimit, Top};
use crate::query::Filter;

/// A partition and one of its readers.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub struct Reading {
    /// The partition.
    pub partition: Partition,
    /// `group billing`, or the client id of a consumer whose group is unknown; `None` if the capture has no reader.
    pub reader: Option<String>,
    /// The group of the reader.
    pub group: Option<String>,
    /// The cluster, if the capture has several.
    pub cluster: Option<String>,
    /// Whether the topic id was tied to the name by inference.
    pub is_name_inferred: bool,
}

/// What became of the offsets of a partition for one reader. The sum of several rows has only what their readers did.
#[derive(Default, Debug)]
#[non_exhaustive]
pub struct LedgerCounts {
    /// The first offset of the log.
    pub log_start: Option<i64>,
    /// The offset after the last record.
    pub log_end: Option<i64>,
    /// The offsets that were acknowledged to producers in the capture.
    pub written: OffsetRanges,
    /// The number of acknowledged records that a truncation of the log took.
    pub lost: u64,
    /// The offsets that arrived during the capture, and that none of its readers got.
    pub unread: OffsetRanges,
    /// The offset of the first fetch, and the reason for it.
    pub start: Option<(i64, StartReason)>,
    /// Whether the group was told that it had no committed offset.
    pub had_no_commit: bool,
    /// The offsets that responses covered.
    pub delivered: OffsetRanges,
    /// What was at those offsets.
    pub tally: Tally,
    /// The offsets that responses covered more than once.
    pub repeated: OffsetRanges,
    /// The offsets that the reader jumped over.
    pub skipped: OffsetRanges,
    /// The offsets that were deleted before it got them.
    pub deleted: OffsetRanges,
    /// The offsets that it passed where the capture was not looking.
    pub unobserved: OffsetRanges,
    /// The offset that it reads next.
    pub position: Option<i64>,
    /// The number of offsets from there to the end of the log.
    pub left: Option<u64>,
    /// The last committed offset.
    pub committed: Option<i64>,
    /// The offsets that it was given beyond that; negative if it has committed more than it was given.
    pub uncommitted: Option<i64>,
    /// The number of commits that took effect.
    pub commits: u64,
    /// Whether the row has several consumers that cannot be told apart.
    pub is_mixed: bool,
}

/// The way of records from a producer through a topic to a reader.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub struct RecordFlow {
    /// The topic.
    pub topic: String,
    /// The client id or the address of the producer; `None` if the capture has none.
    pub producer: Option<String>,
    /// The reader, as in [`Reading`].
    pub reader: Option<String>,
    /// The cluster, if the capture has several.
    pub cluster: Option<String>,
}

/// Where the time of records goes.
#[derive(Default, Debug)]
#[non_exhaustive]
pub struct FlowCounts {
    /// The records that the producer wrote to the topic. Not known for the sum of several rows.
    pub written: Option<u64>,
    /// The records that the reader got from the topic, by any producer. Not known for the sum of several rows.
    pub delivered: Option<u64>,
    /// From the timestamp of a record to its Produce request, estimated from the batch headers.
    pub age_when_sent: Delays,
    /// From there to the response.
    pub until_acknowledgment: Delays,
    /// From there to the Fetch response.
    pub until_delivery: Delays,
    /// From there to the commit, for the records of any producer.
    pub until_commit: Delays,
    /// From the timestamp to the Fetch response, for the records of any producer. It is estimated too.
    pub age_when_delivered: Delays,
}

impl Counts for LedgerCounts {
    fn merge(&mut self, other: &LedgerCounts) {
        self.tally.merge(&other.tally);
        self.commits += other.commits;
        self.left = [self.left, other.left].into_iter().flatten().reduce(u64::saturating_add);
        self.delivered.add_count(&other.delivered);
        self.repeated.add_count(&other.repeated);
        self.skipped.add_count(&other.skipped);
        self.deleted.add_count(&other.deleted);
        self.unobserved.add_count(&other.unobserved);
    }

    /// Imbalances come first.
    fn rank(&self) -> impl Ord {
        let unsettled =
            [self.skipped.count(), self.deleted.count(), self.left.unwrap_or(self.unread.count())];
        [unsettled.into_iter().fold(self.tally.repeated, u64::saturating_add), self.tally.delivered]
    }
}

impl Counts for FlowCounts {
    fn merge(&mut self, other: &FlowCounts) {
        self.age_when_sent.merge(&other.age_when_sent);
        self.until_acknowledgment.merge(&other.until_acknowledgment);
        self.until_delivery.merge(&other.until_delivery);
        self.until_commit.merge(&other.until_commit);
        self.age_when_delivered.merge(&other.age_when_delivered);
    }

    fn rank(&self) -> impl Ord {
        [self.written.or(self.delivered), self.delivered].map(Option::unwrap_or_default)
    }
}

pub(super) struct Books {
    is_by_flow: bool,
    topics: Vec<String>,
}

impl Counter for Books {
    fn finish(&mut self, top: &mut RowLimit, cluster: &Cluster, ledger: &Ledger) -> Table {
        if self.is_by_flow { self.flows(top, cluster, ledger) } else { self.accounts(top, cluster, ledger) }
    }
}

impl Books {
    pub fn new(is_by_flow: bool, filter: &Filter) -> Books {
        Books { is_by_flow, topics: filter.topics.clone() }
    }

    fn wants(&self, topic: TopicKey, cluster: &Cluster) -> bool {
        cluster.is_topic_selected(&self.topics, topic)
    }

    fn accounts(&self, top: &mut RowLimit, cluster: &Cluster, ledger: &Ledger) -> Table {
        let mut rows = Top::new(top);
        for (partition, log) in ledger.logs().filter(|(partition, _)| self.wants(partition.topic, cluster)) {
            let unread = ledger.unread(partition, cluster);
            let of_log = || LedgerCounts {
                log_start: log.start,
                log_end: log.end,
                written: log.written.clone(),
                lost: cluster.history(partition).map_or(0, PartitionHistory::lost_records),
                unread: unread.clone(),
                ..LedgerCounts::default()
            };
            for account in log
                .accounts
                .iter()
                .map(|key| ledger.account(*key))
                .filter(|one| one.is_selected || log.is_selected)
            {
                rows.add(
                    reading(partition, Some(ledger.reader_of(account)), cluster),
                    Books::counts(account, of_log(), ledger),
                );
            }
            if log.accounts.is_empty() && log.is_selected {
                let mut counts = of_log();
                unread.within(i64::MIN..log.start.unwrap_or(0)).for_each(|gone| counts.deleted.insert(gone));
                rows.add(reading(partition, None, cluster), counts);
            }
        }
        Table::Ledger(rows.finish())
    }

    fn counts(account: &ReaderAccount, of_log: LedgerCounts, ledger: &Ledger) -> LedgerCounts {
        let exceptions = account.exceptions();
        LedgerCounts {
            start: account.start.map(|start| (start.to, start.reason)),
            had_no_commit: account.start.is_some_and(|start| start.lacks_commit),
            delivered: account.passed.abridged(),
            tally: account.tally,
            repeated: exceptions.repeated.clone(),
            skipped: exceptions.skipped.clone(),
            deleted: exceptions.deleted.clone(),
            unobserved: exceptions.unobserved.clone(),
            position: account.position,
            left: ledger.left(account),
            committed: account.stored_offset(),
            uncommitted: ledger.uncommitted_offsets(account),
            commits: account.commits,
            is_mixed: account.is_mixed,
            ..of_log
        }
    }

    fn flows(&self, top: &mut RowLimit, cluster: &Cluster, ledger: &Ledger) -> Table {
        let mut rows = Top::new(top);
        let mut add = |topic,
                       producer: Option<ClientKey>,
                       reader: Option<Reader>,
                       is_selected: bool,
                       mut counts: FlowCounts| {
            let sending = producer.and_then(|client| ledger.sending(topic, client));
            if let Some(sending) = sending {
                counts.written = Some(sending.records);
                (counts.age_when_sent, counts.until_acknowledgment) =
                    (sending.age, sending.until_acknowledgment);
            }
            if self.wants(topic, cluster)
                && (is_selected || sending.is_some_and(|sending| sending.is_selected))
            {
                let flow = RecordFlow {
                    topic: cluster.topic_name(topic).to_owned(),
                    producer: producer.map(|client| cluster.client_name(client)),
                    reader: reader.map(|reader| reader.name(cluster)),
                    cluster: cluster.cluster_label(cluster.cluster_of_topic(topic)),
                };
                rows.add(flow, counts);
            }
        };
        let (mut transits, mut linked) = (ledger.transits(), foldhash::HashSet::default());
        for (key @ (topic, reader), accounts) in ledger.readings() {
            let is_selected = accounts.iter().any(|account| account.is_selected);
            let read = FlowCounts {
                delivered: accounts
                    .iter()
                    .filter(|one| one.has_fetched())
                    .map(|one| one.tally.delivered)
                    .reduce(u64::saturating_add),
                until_commit: accounts.iter().map(|account| &account.until_commit).sum(),
                age_when_delivered: accounts.iter().map(|account| &account.age).sum(),
                ..FlowCounts::default()
            };
            let Some(producers) = transits.remove(&key) else {
                add(topic, None, Some(reader), is_selected, read);
                continue;
            };
            for (producer, until_delivery) in producers {
                linked.insert((topic, producer));
                add(topic, Some(producer), Some(reader), is_selected, FlowCounts { until_delivery, ..read });
            }
        }
        for (topic, producers) in ledger.producers() {
            for (producer, _) in
                producers.into_iter().filter(|(producer, _)| !linked.contains(&(topic, *producer)))
            {
                add(topic, Some(producer), None, false, FlowCounts::default());
            }
        }
        Table::Flows(rows.finish())
    }
}

fn reading(partition: PartitionKey, reader: Option<Reader>, cluster: &Cluster) -> Reading {
    Reading {
        partition: Partition::of(partition, cluster),
        reader: reader.map(|reader| reader.name(cluster)),
        group: reader.and_then(Reader::group).map(|group| cluster.group_name(group).to_owned()),
        cluster: cluster.cluster_label(cluster.cluster_of_topic(partition.topic)),
        is_name_inferred: cluster.topic(partition.topic).is_some_and(|topic| topic.is_inferred),
    }
}

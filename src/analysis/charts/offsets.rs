//! The offsets of partitions over time, by the ledger.

use std::cmp::Reverse;
use std::sync::Arc;

use crate::analysis::cluster::{Cluster, PartitionKey, TopicKey};
use crate::analysis::events::{Details, Exchange, Listed};
use crate::analysis::ledger::{AccountKey, Ledger, LedgerEntry};
use crate::analysis::timeline::{Interval, Series};
use crate::capture::Time;
use crate::support::budget::{Budget, HeapSize, Table};

/// The values of an offset within an interval. The extremes keep a short seek visible.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Level {
    /// The time of the last value.
    pub time: Time,
    pub last: i64,
    pub lowest: i64,
    pub highest: i64,
}

impl Level {
    fn at(time: Time, offset: i64) -> Level {
        Level { time, last: offset, lowest: offset, highest: offset }
    }

    /// Both this interval and a later one.
    pub fn then(self, later: Level) -> Level {
        Level { lowest: self.lowest.min(later.lowest), highest: self.highest.max(later.highest), ..later }
    }
}

impl Interval for Option<Level> {
    fn merge(&mut self, later: &Option<Level>) {
        *self = self.iter().chain(later).copied().reduce(Level::then);
    }
}

/// A partition as one reader saw it.
pub struct Progress {
    pub topic: String,
    pub partition: i32,
    /// The partition and the reader in words.
    pub name: String,
    pub group: Option<String>,
    /// The client that fetched last.
    pub client_id: Option<String>,
    /// The end of the log, which all of its readers share.
    pub end: Arc<[Level]>,
    pub position: Vec<Level>,
    pub commit: Vec<Level>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Curve {
    End(PartitionKey),
    Position(AccountKey),
    Commit(AccountKey),
}

impl HeapSize for Curve {}

/// Collects the offsets.
pub(super) struct Offsets {
    series: Series<Option<Level>>,
    /// The index of a curve is its key in the series.
    curves: Table<Curve, ()>,
}

impl Offsets {
    pub fn new(interval: i64, max_memory: usize, budget: &Budget) -> Offsets {
        // A curve also pays for the result.
        let curves = Table::new(super::account(budget)).with_value_heap(size_of::<Progress>());
        Offsets { series: Series::new(interval, max_memory), curves }
    }

    /// Adds what a request or its response has changed in the ledger.
    pub fn add(&mut self, exchange: &Exchange, ledger: &Ledger) {
        let Some(time) = exchange.last().time else { return };
        let mut set = |curve: Curve| {
            let offset = match curve {
                Curve::End(partition) => ledger.log(partition).and_then(|log| log.end),
                Curve::Position(key) => ledger.account(key).position,
                Curve::Commit(key) => ledger.account(key).committed,
            };
            if let Some(offset) = offset
                && let Some(key) = self.curves.index_or_insert_with(&curve, || (curve, ()))
            {
                self.series.change(time, key as u32, |level| level.merge(&Some(Level::at(time, offset))));
            }
        };
        for entry in ledger.news() {
            match entry {
                LedgerEntry::Written(_) if exchange.response.is_none() => {}
                LedgerEntry::Written(write) => set(Curve::End(write.partition)),
                LedgerEntry::Moved(key, _) => {
                    set(Curve::Position(*key));
                    set(Curve::Commit(*key));
                }
                LedgerEntry::Delivered(key, _) => set(Curve::Position(*key)),
                LedgerEntry::Committed(key, _) => set(Curve::Commit(*key)),
                LedgerEntry::Recounted(_) => {}
            }
        }
        match &exchange.details {
            Details::Fetch(fetch) => {
                let rows = fetch.partitions.iter().filter(|row| row.high_watermark.is_some());
                rows.for_each(|row| set(Curve::End(row.partition)));
            }
            Details::ListOffsets(list) if !list.is_read_committed => {
                let rows = list
                    .partitions
                    .iter()
                    .filter(|row| row.timestamp == Listed::LATEST && row.offset.is_some());
                rows.for_each(|row| set(Curve::End(row.partition)));
            }
            _ => {}
        }
    }

    /// All partitions with each of their readers, those whose offsets differ most first. If the filter `has_end`, later
    /// readers are unknown.
    pub fn finish(
        mut self,
        ledger: &Ledger,
        cluster: &Cluster,
        has_end: bool,
        is_wanted: impl Fn(TopicKey) -> bool,
    ) -> Vec<Progress> {
        let seen = if has_end { "up to the end of the period" } else { "in the capture" };
        let mut tracks = self.series.take();
        // An offset that does not change has no entries, but holds for as long as the reader is seen.
        let mut levels = |curve: Curve, until: Option<Time>| {
            let track = self.curves.index(&curve).and_then(|key| tracks.remove(&(key as u32)));
            let mut levels: Vec<Level> = track.into_iter().flatten().filter_map(|(_, level)| level).collect();
            let held = levels.last().zip(until).filter(|(level, until)| level.time < *until);
            levels.extend(held.map(|(level, until)| Level::at(until, level.last)));
            levels
        };
        let mut all = Vec::new();
        for (partition, log) in ledger.logs().filter(|(partition, _)| is_wanted(partition.topic)) {
            let name = cluster
                .qualified(&cluster.partition_name(partition), cluster.cluster_of_topic(partition.topic));
            let end: Arc<[Level]> = levels(Curve::End(partition), None).into();
            let may_be_read = ledger.may_be_read_elsewhere(partition, cluster);
            let unread = || Progress {
                topic: cluster.topic_name(partition.topic).to_owned(),
                partition: partition.index,
                name: if may_be_read { name.clone() } else { format!("{name}, no consumer {seen}") },
                group: None,
                client_id: None,
                end: Arc::clone(&end),
                position: Vec::new(),
                commit: Vec::new(),
            };
            all.extend((log.is_selected && log.accounts.is_empty()).then(unread));
            let accounts =
                log.accounts.iter().map(|key| ledger.account(*key)).filter(|account| !account.is_vacant());
            for account in accounts.filter(|account| account.is_selected) {
                let reader = ledger.reader_of(account);
                all.push(Progress {
                    name: format!("{name}, {}", reader.name(cluster)),
                    group: reader.group().map(|group| cluster.group_name(group).to_owned()),
                    client_id: cluster.client(account.client).id.as_deref().map(str::to_owned),
                    position: levels(Curve::Position(account.key), account.last.time),
                    commit: levels(Curve::Commit(account.key), account.last.time),
                    ..unread()
                });
            }
        }
        all.retain(|progress| progress.bounds().is_some());
        all.sort_by_cached_key(|progress| {
            Reverse(progress.bounds().map(|[lowest, highest]| highest.abs_diff(lowest)))
        });
        all
    }
}

impl Progress {
    /// The lowest and the highest offset.
    pub fn bounds(&self) -> Option<[i64; 2]> {
        let all = self.end.iter().chain(&self.position).chain(&self.commit).copied().reduce(Level::then)?;
        Some([all.lowest, all.highest])
    }
}

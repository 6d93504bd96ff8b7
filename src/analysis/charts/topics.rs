//! The data of topics over time.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use crate::analysis::cluster::{Cluster, TopicKey};
use crate::analysis::events::{Details, Exchange, Stamp};
use crate::analysis::timeline::{Interval, Series, Track};
use crate::support::budget::{Budget, Table};

/// The size of the record batches of an interval, in bytes.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Throughput {
    /// In requests, as Produce.
    pub produced: u64,
    /// In responses, as Fetch.
    pub fetched: u64,
}

impl Interval for Throughput {
    fn merge(&mut self, other: &Throughput) {
        self.produced += other.produced;
        self.fetched += other.fetched;
    }
}

/// Collects the data of topics.
pub(super) struct Topics {
    series: Series<Throughput>,
    /// The index of a topic is its key in the series.
    keys: Table<TopicKey, ()>,
}

impl Topics {
    pub fn new(interval: i64, max_memory: usize, budget: &Budget) -> Topics {
        Topics { series: Series::new(interval, max_memory), keys: Table::new(super::account(budget)) }
    }

    pub fn add(&mut self, exchange: &Exchange) {
        match &exchange.details {
            Details::Produce(produce) => {
                for row in &produce.partitions {
                    self.count(
                        row.partition.topic,
                        exchange.request,
                        Throughput { produced: row.sent.bytes, fetched: 0 },
                    );
                }
            }
            Details::Fetch(fetch) => {
                for row in &fetch.partitions {
                    self.count(
                        row.partition.topic,
                        exchange.last(),
                        Throughput { produced: 0, fetched: row.received.bytes },
                    );
                }
            }
            _ => {}
        }
    }

    fn count(&mut self, topic: TopicKey, stamp: Stamp, more: Throughput) {
        if let Some(time) = stamp.time.filter(|_| stamp.is_selected && more != Throughput::default())
            && let Some(key) = self.keys.index_or_insert_with(&topic, || (topic, ()))
        {
            self.series.change(time, key as u32, |data| data.merge(&more));
        }
    }

    pub fn finish(
        mut self,
        cluster: &Cluster,
        is_wanted: impl Fn(TopicKey) -> bool,
    ) -> Vec<(String, Track<Throughput>)> {
        let mut named: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for (key, track) in self.series.take() {
            let topic = *self.keys.at(key as usize).0;
            if !is_wanted(topic) {
                continue;
            }
            named
                .entry((cluster.topic_name(topic), cluster.cluster_of_topic(topic)))
                .or_default()
                .push(track);
        }
        let mut topics: Vec<_> = named
            .into_iter()
            .map(|((name, scope), tracks)| {
                (cluster.qualified(name, scope), Track::sum(self.series.interval, tracks.iter()))
            })
            .collect();
        topics.sort_by_cached_key(|(_, track)| {
            let all = track.all();
            Reverse(all.produced + all.fetched)
        });
        topics
    }
}
